/* When hf:sentry suspends a server whose replication connection has closed. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/modules/commit_stall/sentry.h"

static struct hf_sentry_server server;
static struct hf_sentry_polls polls;
static uint64_t now_ms;

static void poll_after(uint64_t ms)
{
    now_ms += ms;
    assert_true(hf_sentry_poll(&server, &polls, now_ms));
}

static void attend_for(unsigned count)
{
    while (count--) {
        server.attended_ms = now_ms;
        poll_after(HF_SENTRY_POLL_MS);
    }
}

static int begin(void **state)
{
    static const struct hf_instance_spec spec = {.engine.user = "nobody"};
    (void)state;
    pid_t pid = fork();
    if (pid == 0) {
        (void)pause();
        _exit(0);
    }
    memset(&server, 0, sizeof(server));
    polls = (struct hf_sentry_polls){0};
    now_ms = 10000;
    hf_sentry_identify(&server, pid, &spec);
    server.watched = true;
    return pid < 0;
}

static int end(void **state)
{
    (void)state;
    return kill(server.pid, SIGKILL) < 0 || waitpid(server.pid, NULL, 0) < 0;
}

static void test_daemon_hangs(void **state)
{
    (void)state;
    attend_for(10);
    for (unsigned count = 0; count < 4; count++) {
        assert_false(server.suspended);
        poll_after(HF_SENTRY_POLL_MS);
    }
    assert_true(server.suspended);
}

static void test_host_pauses(void **state)
{
    (void)state;
    attend_for(10);
    poll_after(1400);
    poll_after(HF_SENTRY_POLL_MS);
    attend_for(10);
    assert_false(server.suspended);
}

static void test_slow_sentry_still_suspends(void **state)
{
    (void)state;
    attend_for(10);
    for (unsigned count = 0; count < 4; count++)
        poll_after(1400);
    assert_true(server.suspended);
}

static void test_new_sentry_grants_no_more_time(void **state)
{
    (void)state;
    attend_for(10);
    polls = (struct hf_sentry_polls){0};
    poll_after(1400);
    assert_true(server.suspended);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_daemon_hangs, begin, end),
        cmocka_unit_test_setup_teardown(test_host_pauses, begin, end),
        cmocka_unit_test_setup_teardown(test_slow_sentry_still_suspends, begin, end),
        cmocka_unit_test_setup_teardown(test_new_sentry_grants_no_more_time, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
