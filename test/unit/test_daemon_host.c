/* Timers, tasks and file writes of holdfastd's host, with a real event loop and real processes. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/file.h"
#include "daemon/host/daemon.h"

#define DEADLINE_S 60U
#define RUN(...) hf_host_run(host, &task, &(struct hf_task_options){.done = done, __VA_ARGS__})

static struct hf_daemon node;
static struct hf_host *const host = &node.host;
static struct hf_task *task;
static char directory[64], path[80];
static char a[] = "a", b[] = "b", c[] = "c";

static struct {
    char order[16]; /* one letter for each callback */
    char output[64];
    int status;
    bool slot_set;
    pid_t pid;
    unsigned ticks;
} seen;

/* Shared with the processes that write files. */
static struct {
    atomic_bool stalled;
    atomic_uint syncs;
} * disk;

/* The linker substitutes this for fsync. */
int stalling_fsync(int fd) __asm__("__wrap_fsync");
int stalling_fsync(int fd)
{
    disk->syncs++;
    while (disk->stalled)
        (void)usleep(1000);
    return fdatasync(fd);
}

static int set_up(void **unused)
{
    (void)unused;
    (void)signal(SIGPIPE, SIG_IGN);
    (void)alarm(DEADLINE_S);
    memset(&node, 0, sizeof(node));
    memset(&seen, 0, sizeof(seen));
    disk = mmap(NULL, sizeof(*disk), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(disk != MAP_FAILED);
    (void)snprintf(directory, sizeof(directory), "/tmp/holdfast-host-XXXXXX");
    assert_non_null(mkdtemp(directory));
    (void)snprintf(path, sizeof(path), "%s/file", directory);
    return uv_loop_init(&node.loop);
}

static int tear_down(void **unused)
{
    (void)unused;
    (void)unlink(path);
    assert_int_equal(rmdir(directory), 0);
    assert_int_equal(munmap(disk, sizeof(*disk)), 0);
    assert_false(task || node.tasks || node.timers || node.writes);
    return uv_loop_close(&node.loop);
}

/* Runs the loop until it is empty. No callback may have come before. */
static void expect_callbacks(const char *order)
{
    assert_string_equal(seen.order, "");
    assert_int_equal(uv_run(&node.loop, UV_RUN_DEFAULT), 0);
    assert_string_equal(seen.order, order);
    memset(seen.order, 0, sizeof(seen.order));
}

static void record(void *letter)
{
    assert_true(strlen(seen.order) + 1 < sizeof(seen.order));
    seen.order[strlen(seen.order)] = *(char *)letter;
}

/* ---- Timers ---- */

static void timers_fire_once_in_order_and_not_early(void **unused)
{
    (void)unused;
    uint64_t start_ms = hf_host_now_ms(host);
    hf_host_timer(host, record, a, 0);
    hf_host_timer(host, record, b, 50);
    expect_callbacks("ab");
    assert_true(hf_host_now_ms(host) - start_ms >= 45);
}

static void a_timer_can_be_replaced_or_cancelled(void **unused)
{
    (void)unused;
    hf_host_timer(host, record, a, 0);
    hf_host_timer(host, record, b, 0);
    hf_host_timer(host, record, c, 5);
    hf_host_timer(host, record, a, 10);
    hf_host_timer(host, record, b, HF_TIMER_OFF);
    expect_callbacks("ca");
}

static void repeat(void *letter)
{
    record(letter);
    hf_host_timer(host, record, b, HF_TIMER_OFF);
    if (++seen.ticks < 3)
        hf_host_timer(host, repeat, letter, 1);
}

static void a_timer_can_restart_itself_and_cancel_another(void **unused)
{
    (void)unused;
    hf_host_timer(host, repeat, a, 0);
    hf_host_timer(host, record, b, 0);
    expect_callbacks("aaa");
}

/* ---- Tasks ---- */

static void done(void *user, int status, const char *output)
{
    (void)user;
    record("d");
    seen.status = status;
    seen.slot_set = task != NULL;
    (void)snprintf(seen.output, sizeof(seen.output), "%s", output);
}

static void a_program_gets_input_and_returns_output_and_status(void **unused)
{
    (void)unused;
    RUN(.argv = HF_ARGV("sh", "-c", "cat; exit 3"), .input = json_pack("[i]", 7));
    assert_non_null(task);
    expect_callbacks("d");
    assert_int_equal(seen.status, 3);
    assert_string_equal(seen.output, "[7]");
    assert_false(seen.slot_set);
}

static int in_child(void *letter)
{
    record(letter);
    return *(char *)letter;
}

static void a_function_runs_in_another_process(void **unused)
{
    (void)unused;
    RUN(.function = in_child, .user = a);
    expect_callbacks("d");
    assert_int_equal(seen.status, 'a');
}

static void a_missing_program_is_reported_from_the_loop(void **unused)
{
    (void)unused;
    RUN(.argv = HF_ARGV(path));
    expect_callbacks("d");
    assert_int_equal(seen.status, HF_CHILD_NOT_RUN);
    assert_string_equal(seen.output, "");
}

static void a_timeout_is_reported_once_before_the_process_has_gone(void **unused)
{
    (void)unused;
    RUN(.argv = HF_ARGV("sleep", "100"), .timeout_ms = 20);
    expect_callbacks("d");
    assert_int_equal(seen.status, -ETIMEDOUT);
    assert_true(seen.slot_set);
}

static void a_new_task_cancels_the_one_in_its_slot(void **unused)
{
    (void)unused;
    RUN(.argv = HF_ARGV("sleep", "100"));
    RUN(.argv = HF_ARGV("printf", "new"));
    expect_callbacks("d");
    assert_string_equal(seen.output, "new");
}

static void run_another(void *user, int status, const char *output)
{
    done(user, status, output);
    RUN(.argv = HF_ARGV("printf", "next"));
}

static void a_slot_can_be_reused_inside_done(void **unused)
{
    (void)unused;
    struct hf_task_options options = {.argv = HF_ARGV("true"), .done = run_another};
    hf_host_run(host, &task, &options);
    expect_callbacks("dd");
    options.argv = HF_ARGV("sleep", "100");
    options.timeout_ms = 20;
    hf_host_run(host, &task, &options);
    expect_callbacks("dd");
    assert_string_equal(seen.output, "next");
}

static void converse(void *user, json_t *line)
{
    char letter = hf_json_text(line, "n")[0];
    (void)user;
    record(&letter);
    if (letter == 'a')
        hf_task_write(task, "not JSON\n{\"n\":\"b\"}\n{\"n\":");
    if (letter == 'b')
        hf_task_write(task, "\"c\"}\n");
}

static void json_lines_flow_in_both_directions(void **unused)
{
    (void)unused;
    RUN(.argv = HF_ARGV("sed", "-u", "4q"), .input = json_pack("{s:s}", "n", "a"),
        .line = converse);
    expect_callbacks("abcd");
    assert_int_equal(seen.status, 0);
}

static void a_task_with_lines_times_out_after_the_process_has_gone(void **unused)
{
    (void)unused;
    RUN(.argv = HF_ARGV("cat"), .line = converse, .timeout_ms = 20);
    expect_callbacks("d");
    assert_int_equal(seen.status, -ETIMEDOUT);
    assert_false(seen.slot_set);
}

static void cancel(void *letter, json_t *line)
{
    record(letter);
    seen.pid = (pid_t)json_integer_value(json_array_get(line, 0));
    hf_task_cancel(&task);
    assert_null(task);
}

static void a_task_can_be_cancelled_inside_its_line_callback(void **unused)
{
    (void)unused;
    RUN(.argv = HF_ARGV("sh", "-c", "printf '[%s]\\n' $$ $$; exec sleep 100"), .line = cancel,
        .user = a);
    expect_callbacks("a");
    assert_true(seen.pid > 0 && kill(seen.pid, 0) < 0 && errno == ESRCH);
}

/* ---- Files ---- */

static void expect_file(const char *expected)
{
    char text[16] = "";
    assert_true(hf_file_text(path, text, sizeof(text)) > 0);
    assert_string_equal(text, expected);
}

static void written(void *text, int rc)
{
    assert_int_equal(rc, 0);
    expect_file(text);
    record(text);
}

static void finished(void *user, int rc)
{
    done(user, rc, "");
    assert_int_equal(access(path, F_OK), -1);
}

static void writes_and_removals_complete_in_order(void **unused)
{
    (void)unused;
    char text[] = "b";
    struct stat file;
    hf_host_persist(host, path, a, 0600, written, a);
    hf_host_persist(host, path, text, 0600, written, b);
    text[0] = 'x'; /* the host has its own copy */
    hf_host_persist(host, path, NULL, 0, finished, NULL);
    hf_host_persist(host, path, c, 0640, written, c);
    expect_callbacks("abdc");
    assert_int_equal(seen.status, 0);
    assert_int_equal(stat(path, &file), 0);
    assert_int_equal(file.st_mode & 0777, 0640);
}

static void a_failed_write_reports_its_error_and_the_next_one_runs(void **unused)
{
    (void)unused;
    char missing[96];
    (void)snprintf(missing, sizeof(missing), "%s/missing/file", directory);
    hf_host_persist(host, missing, a, 0600, finished, NULL);
    hf_host_persist(host, path, b, 0600, written, b);
    expect_callbacks("db");
    assert_int_equal(seen.status, -ENOENT);
}

static void write_again(void *text, int rc)
{
    written(text, rc);
    hf_host_persist(host, path, c, 0600, written, c);
}

static void a_write_from_a_callback_joins_the_end_of_the_queue(void **unused)
{
    (void)unused;
    hf_host_persist(host, path, a, 0600, write_again, a);
    hf_host_persist(host, path, b, 0600, written, b);
    expect_callbacks("abc");
}

static void tick_while_stalled(void *letter)
{
    seen.ticks += disk->syncs > 0;
    if (seen.ticks < 20) {
        hf_host_timer(host, tick_while_stalled, letter, 2);
        return;
    }
    assert_int_equal(disk->syncs, 1); /* the second write has not started */
    assert_int_equal(access(path, F_OK), -1);
    record(letter);
    disk->stalled = false;
}

static void timers_keep_running_while_a_write_is_stalled(void **unused)
{
    (void)unused;
    disk->stalled = true;
    hf_host_persist(host, path, a, 0600, written, a);
    hf_host_persist(host, path, b, 0600, written, b);
    hf_host_timer(host, tick_while_stalled, c, 0);
    expect_callbacks("cab");
}

static void exit_completes_writes_and_cancels_everything_else(void **unused)
{
    (void)unused;
    disk->stalled = true;
    hf_host_persist(host, path, a, 0600, written, a);
    hf_host_persist(host, path, b, 0600, written, b);
    hf_host_timer(host, record, c, 100000);
    RUN(.argv = HF_ARGV("sleep", "100"));
    hf_host_stop(host);
    assert_int_not_equal(uv_run(&node.loop, UV_RUN_DEFAULT), 0);
    hf_tasks_close(&node);
    hf_timers_close(&node);
    disk->stalled = false;
    expect_callbacks("");
    expect_file(b);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(timers_fire_once_in_order_and_not_early),
        TEST(a_timer_can_be_replaced_or_cancelled),
        TEST(a_timer_can_restart_itself_and_cancel_another),
        TEST(a_program_gets_input_and_returns_output_and_status),
        TEST(a_function_runs_in_another_process),
        TEST(a_missing_program_is_reported_from_the_loop),
        TEST(a_timeout_is_reported_once_before_the_process_has_gone),
        TEST(a_new_task_cancels_the_one_in_its_slot),
        TEST(a_slot_can_be_reused_inside_done),
        TEST(json_lines_flow_in_both_directions),
        TEST(a_task_with_lines_times_out_after_the_process_has_gone),
        TEST(a_task_can_be_cancelled_inside_its_line_callback),
        TEST(writes_and_removals_complete_in_order),
        TEST(a_failed_write_reports_its_error_and_the_next_one_runs),
        TEST(a_write_from_a_callback_joins_the_end_of_the_queue),
        TEST(timers_keep_running_while_a_write_is_stalled),
        TEST(exit_completes_writes_and_cancels_everything_else),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
