/*
 * result.h - gives the --json output of every command the fields `changed` and `error`.
 *
 * A command prints its result as usual, writes messages to stderr and returns an exit code. Between
 * hf_result_begin and hf_result_end, standard output is held back. The missing fields are then
 * added to it, or plain text is wrapped in an object.
 */
#ifndef HF_CLI_RESULT_H
#define HF_CLI_RESULT_H

#include <stdbool.h>

#include <jansson.h>

/* Returns 0 or a negative errno. */
int hf_result_begin(void);

/* Stops holding output back. Call it before the first output of a stream, and before exec. */
void hf_result_pass_through(void);

/* Prints the result of a command that returned code. Returns the exit code for the process. */
int hf_result_end(int code);

/* Records a change that was made without holdfastd. control_client.c records the others. */
void hf_result_changed(void);

/* Records the prediction of a dry run, for the field `would_change`. */
void hf_result_would_change(bool would_change);

/* Records a structured error. It is reported if the command exits with code. */
void hf_result_error(const json_t *error, int code);
json_t *hf_result_recorded_error(int code); /* borrowed; NULL if there is none for that code */

#endif
