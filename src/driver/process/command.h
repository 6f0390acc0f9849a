/*
 * command.h - run a program that ends by itself, and wait for it no longer than until a deadline.
 *
 * Happy path: hf_command_run; or begin, and wait as often as one likes. The program is a child of
 * the calling worker, in a session of its own, with a clean environment; when the worker dies, so
 * does the program. What it leaves running (an agent's server) lives on.
 * Failure modes (negative errno): no such program -ENOENT; -ETIMEDOUT from a wait: it still runs;
 * from hf_command_run: it was killed, and what it had started in its session with it.
 *
 * Times are milliseconds of hf_monotonic_ms.
 */
#ifndef HF_DRIVER_COMMAND_H
#define HF_DRIVER_COMMAND_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct hf_command {
    const char *const *argv;        /* argv[0] is the path of the program */
    const char *const *environment; /* "NAME=value", or NULL: PATH and LANG only */
    const char *instance;           /* it runs in this cgroup, which must exist; NULL: in ours */
    int output;                     /* its standard output and error; -1: nobody reads them */
    int reads, writes; /* its standard input; its standard output alone. 0: none; as above */
};

struct hf_command_child {
    pid_t pid; /* 0 = none */
    int pidfd;
};

int hf_command_begin(const struct hf_command *command, struct hf_command_child *ret);

/* Its exit status (128 and the signal, when one ended it); the child is then gone. */
int hf_command_wait(struct hf_command_child *child, uint64_t until_ms);

/* Ends the program and its session at once. Also of a child that is gone. */
void hf_command_kill(struct hf_command_child *child);

int hf_command_run(const struct hf_command *command, uint64_t until_ms);

/* The same; what it printed, cut to size - 1 bytes, is in text. */
int hf_command_read(const struct hf_command *command, uint64_t until_ms, char *text, size_t size);

#endif
