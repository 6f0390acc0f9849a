/*
 * child.h - starts child processes and waits for them. child_uv.h is the event-driven front end.
 *
 * By default a child has default signal handling, the parent's standard streams and environment,
 * and no other descriptors. Deadlines are hf_monotonic_ms times.
 *
 * A status is the exit status or a negative errno. A program that was killed has 128 plus the
 * signal number; a function that was killed has -EIO.
 */
#ifndef HF_BASE_CHILD_H
#define HF_BASE_CHILD_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/strbuf.h"

#define HF_CHILD_FD 3 /* the number of hf_child_spec.fd in the child */
#define HF_CHILD_FOREVER UINT64_MAX
#define HF_CHILD_NOT_RUN 127 /* the exit status if setup or exec fails */
#define HF_ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})
#define HF_CHILD_C_ENVIRONMENT HF_ARGV("LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin")

/* Alternatives to a descriptor. All but HF_CHILD_NULL create a channel to the parent. A child has
 * at most one channel, which several of its streams may share. */
enum {
    HF_CHILD_NULL = -10000, /* /dev/null */
    HF_CHILD_PIPE,          /* a pipe that the child writes to */
    HF_CHILD_MEMORY,        /* an in-memory file: never blocks the child or its descendants */
    HF_CHILD_STREAM,        /* a SOCK_STREAM socket pair */
    HF_CHILD_PACKETS,       /* a SOCK_SEQPACKET socket pair */
};

enum {
    HF_CHILD_TIED = 1 << 0,       /* gets SIGKILL when the parent exits */
    HF_CHILD_GROUP = 1 << 1,      /* leads a process group, which is killed with it */
    HF_CHILD_SESSION = 1 << 2,    /* the same, in a new session */
    HF_CHILD_DETACH = 1 << 3,     /* an orphan in a new session; cannot be waited for */
    HF_CHILD_INHERIT = 1 << 4,    /* keeps all descriptors and signal settings, as after fork(2) */
    HF_CHILD_NO_SIGPIPE = 1 << 5, /* ignores SIGPIPE */
    HF_CHILD_PIDFD = 1 << 6,      /* opens hf_child.pidfd */
    /* The start blocks until the program has been executed, and returns any error. Otherwise the
     * child prints the error and exits with HF_CHILD_NOT_RUN. Excludes run and fd. */
    HF_CHILD_CONFIRM = 1 << 7,
};

/* Runs in the child and returns its exit status. fd is hf_child_spec.fd, or -1. */
typedef int (*hf_child_fn)(void *user, int fd);

struct hf_child_spec {
    hf_child_fn run;                /* either a function, */
    const char *const *argv;        /* or a program, which is looked up in the child's PATH */
    const char *program;            /* NULL: argv[0] */
    const char *const *environment; /* NULL: inherited */
    /* Optional last setup step in the child, such as switching the user. Returns NULL, or a
     * description of the failure with errno set. */
    const char *(*prepare)(void *user);
    void *user;            /* passed to all callbacks */
    const char *name;      /* process name of a function, at most 15 bytes */
    const char *directory; /* NULL: inherited */
    const char *input;     /* contents of standard input; replaces in */
    size_t input_length;   /* 0: strlen(input) */
    int in, out, err;      /* standard streams; 0: inherited */
    int fd;                /* one more descriptor; 0: none */
    size_t output_max;     /* limit for captured output; 0: none */
    int cgroup;            /* with HF_CHILD_DETACH: the cgroup directory to start in; 0: ours */
    unsigned flags;
};

struct hf_child {
    pid_t pid;  /* 0: not started, or reaped */
    int fd;     /* the parent's end of the channel, or -1; the caller closes it */
    int pidfd;  /* or -1; the caller closes it */
    int signal; /* that killed it, or 0 */
    bool group, function, memory;
    size_t output_max;
    char failure[48]; /* the step at which HF_CHILD_CONFIRM failed; "" if the child never ran */
};

/* Returns 0 or a negative errno. */
int hf_child_spawn(const struct hf_child_spec *spec, struct hf_child *ret);

/* Reaps the child and returns its status; -ETIMEDOUT if it is still running, -ECHILD if there is
 * none. Does not block if until_ms is 0. */
int hf_child_wait(struct hf_child *child, uint64_t until_ms);

/* Sends SIGKILL, if there is a child. Does not wait: the child may be stuck in the kernel. */
void hf_child_kill(const struct hf_child *child);

/* Kills the child, waits without a deadline and returns its status. */
int hf_child_stop(struct hf_child *child);

/* Appends the contents of an HF_CHILD_MEMORY channel to out (may be NULL). Closes any channel. */
void hf_child_collect(struct hf_child *child, struct hf_strbuf *out);

/* Appends the channel's output to out (may be NULL), closes it and returns the status. At the
 * deadline it stops the child and returns -ETIMEDOUT. */
int hf_child_finish(struct hf_child *child, uint64_t until_ms, struct hf_strbuf *out);

/* hf_child_spawn followed by hf_child_finish. */
int hf_child_run(const struct hf_child_spec *spec, uint64_t until_ms, struct hf_strbuf *out);

/* The same, with the output truncated to fit text. */
int hf_child_read(const struct hf_child_spec *spec, uint64_t until_ms, char *text, size_t size);

/* Returns 0 when fd (a channel or pidfd) is readable, -ETIMEDOUT or another negative errno. */
int hf_child_poll(int fd, uint64_t until_ms);

#endif
