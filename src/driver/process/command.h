/*
 * command.h - how drivers run programs with base/child.h: in a new session, with a clean
 * environment and normal priority. The program dies with the worker; servers that it has started
 * keep running. A missing program is -ENOENT.
 */
#ifndef HF_DRIVER_COMMAND_H
#define HF_DRIVER_COMMAND_H

#include "base/child.h"

struct hf_command {
    const char *const *argv;        /* argv[0] is the path of the program */
    const char *const *environment; /* "NAME=value", or NULL: PATH and LANG only */
    const char *instance;           /* it runs in this cgroup, which must exist; NULL: in ours */
    int output;                     /* its standard output and error; -1: nobody reads them */
    int reads, writes; /* its standard input; its standard output alone. 0: none; as above */
};

int hf_command_begin(const struct hf_command *command, struct hf_child *ret);

/* Runs the program and captures its output, as hf_child_read does. */
int hf_command_read(const struct hf_command *command, uint64_t until_ms, char *text, size_t size);

#endif
