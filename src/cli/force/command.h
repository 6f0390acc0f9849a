/* command.h - `holdfast force-quorum`, for the table of verbs, whose names the core's would meet.
 */
#ifndef HF_CLI_FORCE_COMMAND_H
#define HF_CLI_FORCE_COMMAND_H

/* An exit code; told. */
int hf_force_command(int argc, char **argv);

#endif
