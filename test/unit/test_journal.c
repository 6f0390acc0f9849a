/*
 * The journal's writer: whatever goes wrong while it is started, there is one or none, never two.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>
#include <dlfcn.h>
#include <sys/wait.h>

#include "daemon/journal/journal.h"

#define WRITERS_MAX 8u

static char folder[64];
static pid_t writers[WRITERS_MAX];
static unsigned count;
static bool deaf; /* the next one cannot be listened to */
static unsigned lost;

static unsigned hangs; /* so many looks find that the dead one has not ended */

/* These stand before those of the libraries. */
pid_t waitpid(pid_t pid, int *status, int options)
{
    pid_t (*real)(pid_t, int *, int) = (pid_t(*)(pid_t, int *, int))dlsym(RTLD_NEXT, "waitpid");
    if (hangs == 0)
        return real(pid, status, options);
    assert_true(options & WNOHANG); /* the daemon does not hang with it */
    hangs--;
    return 0;
}

pid_t fork(void)
{
    pid_t (*real)(void) = (pid_t(*)(void))dlsym(RTLD_NEXT, "fork");
    pid_t pid = real();
    if (pid > 0 && count < WRITERS_MAX)
        writers[count++] = pid;
    return pid;
}

int uv_poll_init(uv_loop_t *loop, uv_poll_t *poll, int fd)
{
    int (*real)(uv_loop_t *, uv_poll_t *, int) =
        (int (*)(uv_loop_t *, uv_poll_t *, int))dlsym(RTLD_NEXT, "uv_poll_init");
    if (!deaf || uv_guess_handle(fd) != UV_NAMED_PIPE)
        return real(loop, poll, fd);
    deaf = false;
    return UV_ENOTCONN;
}

static void on_synced(void *user, uint64_t mark)
{
    (void)user;
    (void)mark;
}

static void on_problem(void *user, const char *text)
{
    (void)user;
    (void)text;
}

static void on_lost(void *user)
{
    lost++;
    uv_stop(user);
}

/* It runs, or nobody has waited for it. */
static bool is_there(pid_t pid)
{
    return waitpid(pid, NULL, WNOHANG) >= 0;
}

static void test_one_writer(void **state)
{
    static const struct hf_journal_callbacks callbacks = {
        .synced = on_synced, .lost = on_lost, .problem = on_problem};
    struct hf_journal *journal = NULL;
    uv_loop_t loop;
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(hf_journal_new(&loop, folder, &callbacks, &loop, &journal), 0);
    assert_int_equal(count, 1);

    hangs = 1;
    deaf = true;
    assert_int_equal(kill(writers[0], SIGKILL), 0);
    (void)uv_run(&loop, UV_RUN_DEFAULT); /* each restart stops the loop */
    assert_false(is_there(writers[0]));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(lost, 2);
    assert_int_equal(count, 3);
    assert_false(is_there(writers[0]));
    assert_false(is_there(writers[1]));
    assert_true(is_there(writers[2]));

    hf_journal_free(journal);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_false(is_there(writers[2]));
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof(folder), "/tmp/holdfast-journal-XXXXXX");
    return mkdtemp(folder) ? 0 : -1;
}

static int teardown(void **state)
{
    static const char *const names[] = {"journal.db", "journal.db-wal", "journal.db-shm",
                                        "journal.ballast"};
    char path[128];
    (void)state;
    for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder, names[n]);
        (void)unlink(path);
    }
    return rmdir(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_one_writer)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
