/*
 * test_driver_postgresql_recovery.c - PostgreSQL after a crash: a recovery that advances, one that
 * stands still, and a file system that takes nothing any more. With real servers.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cmocka.h>

#include <libpq-fe.h>

#include "base/clock.h"
#include "base/file.h"
#include "driver/engines/server/recovery.h"
#include "test_driver_postgresql_server.h"

static int end_server(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    (void)server_stop(&request, HF_STOP_KILL);
    if (server_has(&request, "recovery.signal"))
        server_remove(&request, "recovery.signal");
    return 0;
}

static void set_settings(struct hf_driver_request *request, const char *settings)
{
    (void)snprintf(request->engine.settings, sizeof(request->engine.settings), "%s", settings);
}

static void test_recovery_that_stands_still(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    server_write(&request, "recovery.signal", "");
    set_settings(&request, "restore_command = 'sleep 1000'");
    request.deadline_ms = 800;
    struct server_start start = server_start(&request);
    assert_int_equal(start.last.status, HF_DRV_ENGINE_STUCK);
    assert_non_null(strstr(start.last.text, "recovery made no progress for 800 ms: postgres:"));
    assert_false(server_runs(&request));
}

/* Each restore works for longer than the deadline. */
static void test_recovery_that_advances(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    server_write(&request, "recovery.signal", "");
    set_settings(&request, "restore_command = 'timeout 2.5 sh -c \"while :; do :; done\"; false'");
    request.deadline_ms = 1000; /* long enough to get some of a busy processor */
    struct server_start start = server_start(&request);
    assert_string_equal(start.last.text, "");
    assert_int_equal(start.last.status, HF_DRV_OK);
    assert_true(start.last.took_ms > 2000);
    request.deadline_ms = 30000;
    server_must_stop(&request);
}

static void test_prepared_transactions_above_the_limit(void **state)
{
    struct hf_driver_request request = server_request('a');
    char value[16];
    (void)state;
    set_settings(&request, "max_prepared_transactions = 5");
    (void)server_must_start(&request);
    server_query(&request, "BEGIN; PREPARE TRANSACTION 'p'; SELECT 1", value, sizeof(value));
    server_must_stop(&request);
    set_settings(&request, "max_prepared_transactions = 0");
    assert_int_equal(server_start(&request).last.status, HF_DRV_OK);
    server_query(&request, "SELECT gid FROM pg_prepared_xacts", value, sizeof(value));
    assert_string_equal(value, "p");
    server_query(&request, "ROLLBACK PREPARED 'p'", value, sizeof(value));
    server_must_stop(&request);
}

/* ---- In place: the postmaster lives on ---- */

static pid_t wait_process(const struct hf_driver_request *request, const char *word)
{
    pid_t pids[64];
    char path[64], title[128];
    for (uint64_t until_ms = hf_monotonic_ms() + 30000; hf_monotonic_ms() < until_ms;) {
        for (int i = hf_server_processes(request->instance, pids, 64); i-- > 0;) {
            (void)snprintf(path, sizeof(path), "/proc/%d/cmdline", pids[i]);
            if (hf_file_text(path, title, sizeof(title)) > 0 && strstr(title, word))
                return pids[i];
        }
        (void)usleep(1000);
    }
    fail_msg("no process is called %s", word);
    return 0;
}

/* Clients that are turned away make the server work, and write its log. */
static void expect_standstill(const struct hf_driver_request *request,
                              const struct server_probe *probe)
{
    char text[128];
    (void)snprintf(text, sizeof(text), "host=%s user=postgres dbname=postgres", request->address);
    for (unsigned turns = 0, in_a_row = 0; in_a_row < 5; turns++) {
        assert_true(turns < 200);
        for (unsigned client = 0; client < 5; client++)
            assert_int_equal(PQping(text), PQPING_REJECT);
        struct hf_driver_reply reply = server_probe_next(probe);
        if (reply.status == HF_DRV_SLOW) /* a busy machine */
            continue;
        bool still = reply.status == HF_DRV_NO_ANSWER &&
                     strstr(reply.text, "crash recovery has stalled: startup");
        in_a_row = still ? in_a_row + 1 : 0;
    }
}

static void assumption_16_recovery_in_place(void **state)
{
    struct hf_driver_request request = server_request('a');
    char rows[16];
    (void)state;
    set_settings(&request, "cluster_name = 'startup one'");
    (void)server_must_start(&request);
    server_query(&request, "CREATE TABLE crash AS SELECT generate_series(1, 1000000)", NULL, 0);
    assert_int_equal(kill(wait_process(&request, ": walwriter"), SIGKILL), 0);
    pid_t startup = wait_process(&request, "one: startup");
    assert_int_equal(kill(startup, SIGSTOP), 0);
    struct server_probe probe = server_probe(&request);
    server_recover_slowly(&probe, startup, 5);
    expect_standstill(&request, &probe);
    server_recover_slowly(&probe, startup, 2);
    assert_int_equal(kill(startup, SIGCONT), 0);
    assert_false(server_probe_expect(&probe, HF_DRV_OK).probe.recovers);
    server_probe_end(&probe);
    server_query(&request, "SELECT count(*) FROM crash", rows, sizeof(rows));
    assert_string_equal(rows, "1000000");
    server_must_stop(&request);
}

/* As on a full disk, where the checkpoint at its end crashes again. */
static void assumption_16_recovery_that_begins_again_and_again(void **state)
{
    const struct hf_driver_request request = server_request('a');
    struct hf_server_recovery recovery = {0};
    char text[HF_DRIVER_TEXT_MAX];
    (void)state;
    for (unsigned n = 1; n <= HF_RECOVERY_BEGINNINGS + 1; n++) {
        struct hf_recoverers who = {.replays = n % 2 ? getpid() : getppid()};
        for (char step = 'a'; step <= 'c'; step++) {
            who.says[0] = step;
            assert_int_equal(
                hf_server_recovery_look(&recovery, &request.engine, &who, text, sizeof(text)),
                n <= HF_RECOVERY_BEGINNINGS ? HF_DRV_RECOVERS : HF_DRV_NO_ANSWER);
        }
    }
    assert_string_equal(text, "crash recovery keeps restarting: c");
}

static void test_progress(void **state)
{
    const struct hf_server_progress before = {.cpu_ms = 1000, .io_bytes = 8192};
    struct hf_server_progress after = before;
    (void)state;
    assert_false(hf_server_progress_made(&before, &after, 10000));
    after.cpu_ms += 100;
    assert_false(hf_server_progress_made(&before, &after, 10000));
    after.cpu_ms += 100;
    assert_true(hf_server_progress_made(&before, &after, 10000));
    after = before;
    after.io_bytes += 8192;
    assert_true(hf_server_progress_made(&before, &after, 10000));
    after = before;
    after.disk_bytes += 1u << 20;
    assert_false(hf_server_progress_made(&before, &after, 10000));
    after.disk_bytes += 8u << 20;
    assert_true(hf_server_progress_made(&before, &after, 10000));
    after = before;
    after.title[0] = 'x';
    assert_true(hf_server_progress_made(&before, &after, 10000));
}

/* An error made the file system read-only, and the server ended of it. */
static void test_read_only_file_system(void **state)
{
    struct hf_driver_request request = server_request('a');
    const char *data = request.engine.data;
    (void)state;
    (void)server_must_start(&request);
    assert_int_equal(server_stop(&request, HF_STOP_KILL).status, HF_DRV_OK);
    assert_int_equal(mount(data, data, NULL, MS_BIND, NULL), 0);
    int r = mount(NULL, data, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL);
    struct server_start start = server_start(&request);
    assert_int_equal(umount2(data, MNT_DETACH), 0);
    assert_int_equal(r, 0);
    assert_int_equal(start.last.status, HF_DRV_READ_ONLY);
    (void)server_must_start(&request);
    server_must_stop(&request);
}

#define SERVER(test) cmocka_unit_test_teardown(test, end_server)

static int tests(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test(test_progress),
        SERVER(test_recovery_that_stands_still),
        SERVER(test_recovery_that_advances),
        SERVER(test_prepared_transactions_above_the_limit),
        SERVER(assumption_16_recovery_in_place),
        cmocka_unit_test(assumption_16_recovery_that_begins_again_and_again),
        SERVER(test_read_only_file_system),
    };
    return cmocka_run_group_tests_name("driver_postgresql_recovery", all, NULL, NULL);
}

int main(void)
{
    if (geteuid() != 0) {
        (void)fprintf(stderr, "servers with users and cgroups need root: skipped\n");
        return 77;
    }
    return servers_supervise(tests);
}
