/*
 * process.h - start a process that outlives its starter, and wait for the end of one.
 *
 * Happy path: the caller vforks, the child forks again in a new session and ends; the grandchild
 * is born into the instance's cgroup, becomes the engine's user with a clean environment, /dev/null
 * and the log as its standard streams, and executes the program. Exec closes a pipe to the caller,
 * so that the call returns as soon as the program runs and no earlier.
 * Failure modes (negative errno, with a text): the log, the cgroup or a step in the grandchild
 * fails -> its errno, the text names the step and the thing.
 *
 * Everything that may need memory or locks is done before the first fork.
 */
#ifndef HF_DRIVER_PROCESS_H
#define HF_DRIVER_PROCESS_H

#include <stdint.h>
#include <sys/types.h>

#include "base/engine.h"
#include "base/error.h"
#include "driver/process/view.h"

#define HF_PROCESS_GROUPS_MAX 64
#define HF_PROCESS_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* A user of this node, looked up. */
struct hf_process_user {
    uid_t uid;
    gid_t gid;
    gid_t groups[HF_PROCESS_GROUPS_MAX];
    int group_count;
    char name[64];
    char home[256];
};

struct hf_process_spec {
    const char *instance;               /* the process runs in its cgroup, which must exist */
    const struct hf_process_user *user; /* and becomes this user with all its groups */
    const char *log;                    /* standard output and error are appended here */
    char *const *argv;                  /* argv[0] is the path of the program */
    const char *const *more; /* "NAME=value" for its environment, besides LANG, PATH, HOME, USER */
    const struct hf_view *view; /* where it works; NULL = in / */
    int oom_score_adj;
    struct hf_engine_rlimits rlimits;
};

/* Returns 0, -ENOENT or another negative errno. */
int hf_process_find_user(const char *name, struct hf_process_user *ret);

/* Starts it. Returns 0 with pid and pidfd (owned by the caller: close). */
int hf_process_start(const struct hf_process_spec *spec, pid_t *ret_pid, int *ret_pidfd,
                     struct hf_error *error);

/* Opens a log for appending, its folder and the file made when missing, the file owned by that
 * user. Returns a descriptor or a negative errno. */
int hf_process_open_log(const char *path, const struct hf_process_user *user);

/* pidfd (close-on-exec) of a process. Returns a descriptor or a negative errno. */
int hf_process_pidfd(pid_t pid);
int hf_process_signal(int pidfd, int signal);

/* Waits until the process has ended, at most until that time of hf_monotonic_ms. Returns 0,
 * -ETIMEDOUT or another negative errno. */
int hf_process_wait(int pidfd, uint64_t until_ms);

/* Sleeps until then. */
void hf_process_sleep(uint64_t until_ms);

/* How long what looks at an engine that has just said that it is ready waits before its first look:
 * the clients come first. */
uint32_t hf_process_first_ms(uint32_t interval_ms);

/* In a child that becomes another program: it does not run before others, as the daemon does. */
void hf_process_be_ordinary(int oom_score_adj);

/* Is the user, with its groups and no others, until it gives that back, as a server's socket asks
 * for; or for good. The signal that the kernel sends when the parent ends survives, which
 * credentials otherwise clear. Work on files is base/theirs.h's. */
int hf_process_borrow(const struct hf_process_user *user);
void hf_process_give_back(void);
int hf_process_become(const struct hf_process_user *user);
/* The same, but it keeps a second group for hf_process_conceal. */
int hf_process_become_with_secret(const struct hf_process_user *user);
/* An hf_child_spec.prepare for a program that gets the secret. The user's
 * other processes can then read neither its memory nor its descriptors. */
const char *hf_process_conceal(void *unused);

/* For good, and the calling thread alone. Its real id stays, so that the user can neither signal
 * nor trace it. */
int hf_process_thread_become(const struct hf_process_user *user);

#endif
