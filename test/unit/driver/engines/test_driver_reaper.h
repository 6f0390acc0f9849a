/* test_driver_reaper.h - for tests whose servers outlive who started them: somebody must wait for
 * them, and pid 1 of a container may not. */
#ifndef HF_TEST_DRIVER_REAPER_H
#define HF_TEST_DRIVER_REAPER_H

#include <errno.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Returns in a child that runs the tests; the caller itself waits for all that end, and ends with
 * the child's status. */
static inline void reap_orphans(void)
{
    int status = 0;
    pid_t ended;
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t tests = fork();
    if (tests == 0)
        return;
    while ((ended = wait(&status)) != tests) {
        if (ended < 0 && errno != EINTR)
            _exit(1);
    }
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 1);
}

#endif
