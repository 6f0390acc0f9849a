/* The calculated replay time, from a server's counters and the speed of its storage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/measure/replays.h"
#include "daemon/modules/recovery_work/recovery_work.h"
#include "fake_host.h"

#define MB UINT64_C(1000000)
#define PAGE UINT64_C(8192)

static struct {
    struct hf_host *host;
    struct hf_recovery_work totals;
    uint64_t log_bytes, running, cancelled;
    unsigned measurements;
} w;

static void local_view(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    (void)node, (void)instance;
    *ret = (struct hf_local_view){.phase = HF_ONLINE};
}

static void driver_start(const struct hf_driver_request *request)
{
    assert_int_equal(request->op, HF_OP_STORAGE_SPEED);
    assert_int_equal(w.running, 0);
    w.running = request->id;
    w.measurements++;
}

static void driver_cancel(uint64_t id)
{
    w.cancelled = id;
}

/* 0 makes the measurement fail. */
static void finish_measurement(uint64_t scattered)
{
    struct hf_driver_reply reply = {.id = w.running,
                                    .op = HF_OP_STORAGE_SPEED,
                                    .status = scattered ? HF_DRV_OK : HF_DRV_FAILED,
                                    .speed = {500 * MB, 500 * MB, scattered, scattered}};
    w.running = 0;
    if (reply.id)
        (void)hf_modules_reply(w.host, &reply);
}

/* Each second adds 2 MB of log with images of so many pages. */
static void write_log(unsigned seconds, uint64_t pages)
{
    while (seconds-- > 0) {
        fake.now_ms += 1000;
        w.log_bytes += 2 * MB;
        w.totals.log_bytes += 2 * MB;
        w.totals.records += 10000;
        w.totals.write_bytes += pages * PAGE;
        struct hf_driver_reply reply = {.op = HF_OP_ENGINE_PROBE,
                                        .log_bytes = w.log_bytes,
                                        .probe = {.is_sample = true, .totals = w.totals}};
        (void)hf_modules_reply(w.host, &reply);
    }
}

static struct hf_recovery_estimate estimate(void)
{
    struct hf_recovery_estimate ret = {.log_bytes = w.log_bytes};
    hf_recovery_work_apply(w.host, 0, &ret);
    return ret;
}

static int begin(void **unused)
{
    (void)unused;
    memset(&w, 0, sizeof(w));
    fake_begin(NULL);
    fake.local_view = local_view;
    fake.driver_start = driver_start;
    fake.driver_cancel = driver_cancel;
    w.host = FAKE_HOST(0, &hf_recovery_work_module);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    fake_end();
    return 0;
}

static void time_follows_pages_and_storage(void **unused)
{
    (void)unused;
    write_log(10, 1000);
    struct hf_recovery_estimate unmeasured = estimate();
    assert_true(hf_recovery_is_assumed(&unmeasured));
    finish_measurement(1000 * PAGE);
    struct hf_recovery_estimate slow = estimate();
    assert_false(hf_recovery_is_assumed(&slow));
    assert_in_range(slow.work.write_bytes / PAGE, 9999, 10000);
    assert_in_range(slow.total_ms, 10000, 11000);

    w.log_bytes = 0; /* a checkpoint */
    write_log(10, 1000);
    finish_measurement(10000 * PAGE);
    assert_in_range(estimate().total_ms, 1000, 2000);

    w.log_bytes = 0;
    write_log(10, 0);
    assert_int_equal(estimate().work.write_bytes, 0);
    assert_in_range(estimate().total_ms, 100, 500);
}

static void long_log_keeps_its_early_pages(void **unused)
{
    (void)unused;
    write_log(1, 0);
    write_log(20, 1000);
    write_log(3000, 0);
    finish_measurement(100 * MB);
    assert_in_range(estimate().work.write_bytes / PAGE, 19900, 20100);
    assert_true(estimate().spread < 0.01);
}

static void reset_counters_are_sampled_again(void **unused)
{
    (void)unused;
    write_log(10, 1000);
    finish_measurement(100 * MB);
    w.totals = (struct hf_recovery_work){0};
    write_log(1, 1000);
    assert_int_equal(estimate().calculated_rate, 0);
    write_log(1, 1000);
    assert_in_range(estimate().work.write_bytes / PAGE, 11999, 12000);
}

static void measurements_are_rare_and_fail_quietly(void **unused)
{
    (void)unused;
    write_log(5, 10);
    assert_int_equal(w.measurements, 0);
    for (unsigned s = 0; s < 86400; s++) {
        write_log(1, 1000);
        finish_measurement(0);
    }
    assert_in_range(w.measurements, 24, 32);
    assert_int_equal(fake.log_count, 1);
    assert_int_equal(estimate().calculated_rate, 0);
}

static const char *engine_of(const void *unused, const char *instance)
{
    (void)unused, (void)instance;
    return "engine";
}

static void recovery_on_another_node_corrects_the_time(void **unused)
{
    (void)unused;
    write_log(10, 1000);
    finish_measurement(100 * MB);
    const struct hf_recovery_sample twice = {.instance = "pg",
                                             .log_bytes = 5 * MB,
                                             .engine_ms = HF_RECOVERY_START_MS + 2000,
                                             .calculated_ms = 1000};
    const struct hf_recovery_past past = {.samples = &twice, .count = 1};
    json_auto_t *report = json_pack("{s:o}", HF_REPLAYS_NOTE, hf_replays_json(&past, engine_of));
    json_t *reports[HF_NODES_MAX] = {[1] = report};
    struct hf_recovery_estimate corrected = {.log_bytes = w.log_bytes};
    hf_replays_choose(reports, 1, "pg", "engine", &corrected);
    hf_recovery_work_apply(w.host, 0, &corrected);
    assert_in_range(corrected.total_ms, 2 * estimate().total_ms - 2, 2 * estimate().total_ms + 2);
}

static void stop_cancels_the_measurement(void **unused)
{
    (void)unused;
    write_log(10, 1000);
    assert_int_not_equal(w.running, 0);
    hf_recovery_work_module.action(
        w.host, &(struct hf_action){.type = HF_ACTION_STEP, .step = HF_STEP_ENGINE_STOP});
    assert_int_equal(w.cancelled, w.running);
    finish_measurement(100 * MB);
    assert_int_equal(estimate().calculated_rate, 0);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(time_follows_pages_and_storage),
        TEST(long_log_keeps_its_early_pages),
        TEST(reset_counters_are_sampled_again),
        TEST(measurements_are_rare_and_fail_quietly),
        TEST(recovery_on_another_node_corrects_the_time),
        TEST(stop_cancels_the_measurement),
    };
    return cmocka_run_group_tests_name("recovery_work", tests, NULL, NULL);
}
