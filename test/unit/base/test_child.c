/* The blocking and event-driven child process runners, with real processes. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/child_uv.h"
#include "base/clock.h"

#define SPEC(...) (&(struct hf_child_spec){__VA_ARGS__})
#define SHELL(command) .argv = HF_ARGV("sh", "-c", command)

static char text[256];
static char large[1 << 20];

static uint64_t deadline(void)
{
    return hf_monotonic_ms() + 60000;
}

static int run(const struct hf_child_spec *spec)
{
    return hf_child_read(spec, deadline(), text, sizeof(text));
}

static void expect_bytes(int fd, ssize_t count)
{
    assert_int_equal(hf_child_poll(fd, deadline()), 0);
    assert_int_equal(read(fd, text, sizeof(text)), count);
}

static void passes_input_environment_and_directory(void **state)
{
    (void)state;
    for (int kind = HF_CHILD_PIPE; kind <= HF_CHILD_PACKETS; kind++) {
        assert_int_equal(
            run(SPEC(SHELL("cat; echo $A$HOME; pwd >&2; exit 7"), .input = "in ",
                     .environment = HF_ARGV("A=b"), .directory = "/", .out = kind, .err = kind)),
            7);
        assert_string_equal(text, "in b\n/\n");
    }
}

static void limits_output(void **state)
{
    (void)state;
    for (int kind = HF_CHILD_PIPE; kind <= HF_CHILD_MEMORY; kind++) {
        (void)run(
            SPEC(SHELL("echo abc; echo def"), .out = kind, .err = HF_CHILD_NULL, .output_max = 4));
        assert_string_equal(text, "abc\n");
    }
}

static const char *refuse(void *user)
{
    errno = EPERM;
    return user;
}

static int crash(void *user, int fd)
{
    (void)user, (void)fd;
    return raise(SIGKILL);
}

static void reports_failures(void **state)
{
    struct hf_child child;
    (void)state;
    assert_int_equal(run(SPEC(.argv = HF_ARGV("/missing"), .flags = HF_CHILD_CONFIRM)), -ENOENT);
    assert_int_equal(run(SPEC(.argv = HF_ARGV("/missing"), .err = HF_CHILD_PIPE)), 127);
    assert_non_null(strstr(text, "/missing"));
    assert_int_equal(run(SPEC(SHELL("true"), .out = -1)), -EBADF);
    assert_int_equal(run(SPEC(SHELL("kill $$"))), 128 + SIGTERM);
    assert_int_equal(run(SPEC(.run = crash)), -EIO);
    struct hf_child_spec spec = {SHELL("true"), .prepare = refuse, .user = "step",
                                 .flags = HF_CHILD_CONFIRM};
    assert_int_equal(hf_child_spawn(&spec, &child), -EPERM);
    assert_string_equal(child.failure, "step");
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
}

static int describe(void *user, int fd)
{
    char name[16] = "";
    int death = 0;
    sigset_t mask;
    (void)prctl(PR_GET_NAME, name);
    (void)prctl(PR_GET_PDEATHSIG, &death);
    (void)sigprocmask(SIG_BLOCK, NULL, &mask);
    return dprintf(fd, "%s death=%d session=%d open=%d ignored=%d blocked=%d", name, death,
                   getsid(0) == getpid(), fcntl(*(int *)user, F_GETFD) >= 0,
                   signal(SIGUSR1, SIG_DFL) == SIG_IGN, sigismember(&mask, SIGUSR2)) < 0;
}

static void resets_or_inherits_process_state(void **state)
{
    int other = fcntl(STDERR_FILENO, F_DUPFD, 50);
    struct hf_child_spec spec = {.run = describe, .user = &other, .name = "a", .fd = HF_CHILD_PIPE};
    sigset_t mask;
    (void)state;
    (void)sigemptyset(&mask);
    (void)sigaddset(&mask, SIGUSR2);
    (void)sigprocmask(SIG_BLOCK, &mask, NULL);
    (void)signal(SIGUSR1, SIG_IGN);
    spec.flags = HF_CHILD_TIED | HF_CHILD_SESSION;
    assert_int_equal(run(&spec), 0);
    assert_string_equal(text, "a death=9 session=1 open=0 ignored=0 blocked=0");
    spec.flags = HF_CHILD_INHERIT;
    assert_int_equal(run(&spec), 0);
    assert_string_equal(text, "a death=0 session=0 open=1 ignored=1 blocked=1");
    assert_int_equal(run(SPEC(SHELL("test -e /proc/self/fd/50"))), 1);
    (void)close(other);
}

static void deadline_kills_the_process_group(void **state)
{
    struct hf_child child;
    struct hf_child_spec spec = {SHELL("sleep 100 & echo; wait"), .out = HF_CHILD_PIPE,
                                 .flags = HF_CHILD_GROUP};
    (void)state;
    assert_int_equal(hf_child_spawn(&spec, &child), 0);
    int output = dup(child.fd);
    expect_bytes(output, 1);
    assert_int_equal(hf_child_wait(&child, 0), -ETIMEDOUT);
    assert_int_equal(hf_child_finish(&child, hf_monotonic_ms() + 10, NULL), -ETIMEDOUT);
    assert_int_equal(hf_child_wait(&child, 0), -ECHILD);
    expect_bytes(output, 0);
    (void)close(output);
}

static void detached_process_is_not_a_child(void **state)
{
    struct hf_child child;
    struct hf_child_spec spec = {SHELL("cat"), .in = HF_CHILD_STREAM,
                                 .flags = HF_CHILD_DETACH | HF_CHILD_CONFIRM | HF_CHILD_PIDFD};
    (void)state;
    assert_int_equal(hf_child_spawn(&spec, &child), 0);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    assert_int_not_equal(getsid(child.pid), getsid(0));
    assert_int_equal(hf_child_poll(child.pidfd, 0), -ETIMEDOUT);
    (void)close(child.fd);
    assert_int_equal(hf_child_poll(child.pidfd, deadline()), 0);
    (void)close(child.pidfd);
}

struct seen {
    struct hf_uv_child *child;
    int status, done, late, lines;
    size_t rest;
};

static size_t on_line(void *user, const char *data, size_t length)
{
    struct seen *seen = user;
    const char *end = memchr(data, '\n', length);
    if (!end)
        return 0;
    seen->lines++;
    if (data[0] == 'c')
        hf_uv_child_cancel(seen->child);
    if (data[0] == 'a')
        hf_uv_child_abandon(seen->child);
    if (data[0] == 'k')
        hf_uv_child_kill(seen->child);
    return (size_t)(end - data) + 1;
}

static void on_late(void *user)
{
    ((struct seen *)user)->late++;
}

static void on_done(void *user, int status, const struct hf_strbuf *out)
{
    struct seen *seen = user;
    seen->done++;
    seen->status = status;
    seen->rest = out->length;
}

/* Sends more input than a socket holds, and runs the loop until it has no handles. */
static struct seen run_in_loop(const char *command, uint64_t timeout_ms)
{
    struct seen seen = {0};
    const struct hf_uv_child_options options = {
        .spec = {SHELL(command), .user = &seen, .in = HF_CHILD_STREAM, .out = HF_CHILD_STREAM,
                 .output_max = sizeof(large), .flags = HF_CHILD_SESSION},
        .timeout_ms = timeout_ms,
        .output = on_line,
        .late = on_late,
        .done = on_done};
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(hf_uv_child_start(&loop, &options, &seen.child), 0);
    hf_uv_child_send(seen.child, large, sizeof(large));
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    return seen;
}

static void loop_delivers_all_output(void **state)
{
    (void)state;
    struct seen seen = run_in_loop("echo 1; head -c 1048576; exit 3", 0);
    assert_true(seen.done == 1 && seen.lines == 1 && seen.status == 3);
    assert_int_equal(seen.rest, sizeof(large));
    seen = run_in_loop("seq 50000", 0); /* exits with unread input */
    assert_true(seen.done == 1 && seen.status == 0 && seen.rest == 0);
    assert_int_equal(seen.lines, 50000);
}

static void loop_enforces_limits(void **state)
{
    (void)state;
    struct seen seen = run_in_loop("sleep 100", 10);
    assert_true(seen.late == 1 && seen.done == 1 && seen.status == -ETIMEDOUT);
    assert_int_equal(run_in_loop("cat /dev/zero", 0).status, -EFBIG);
}

static void loop_kills_cancels_and_abandons(void **state)
{
    (void)state;
    assert_int_equal(run_in_loop("echo kill; sleep 100", 0).status, 128 + SIGKILL);
    struct seen seen = run_in_loop("printf 'cancel\\n2\\n'; sleep 100", 0);
    assert_true(seen.lines == 1 && seen.done == 0);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    seen = run_in_loop("printf 'abandon\\n2\\n'; sleep 100", 0);
    assert_true(seen.lines == 1 && seen.done == 0);
    (void)wait(NULL);
}

static void *keep_allocating(void *user)
{
    for (;;) {
        void *volatile block = calloc(1, 50000);
        free(block);
    }
    return user;
}

static int succeed(void *user, int fd)
{
    (void)user;
    (void)fd;
    return 0;
}

static int spawn_beside_a_thread(void *user, int fd)
{
    pthread_t thread;
    (void)user;
    (void)fd;
    int r = pthread_create(&thread, NULL, keep_allocating, NULL);
    for (int n = 0; r == 0 && n < 100; n++)
        r = hf_child_run(SPEC(.run = succeed, .name = "named", .flags = HF_CHILD_TIED),
                         hf_monotonic_ms() + 10000, NULL);
    return r != 0;
}

static void child_of_a_threaded_child_does_not_deadlock(void **state)
{
    (void)state;
    assert_int_equal(run(SPEC(.run = spawn_beside_a_thread)), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(passes_input_environment_and_directory),
        cmocka_unit_test(limits_output),
        cmocka_unit_test(reports_failures),
        cmocka_unit_test(resets_or_inherits_process_state),
        cmocka_unit_test(deadline_kills_the_process_group),
        cmocka_unit_test(detached_process_is_not_a_child),
        cmocka_unit_test(loop_delivers_all_output),
        cmocka_unit_test(loop_enforces_limits),
        cmocka_unit_test(loop_kills_cancels_and_abandons),
        cmocka_unit_test(child_of_a_threaded_child_does_not_deadlock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
