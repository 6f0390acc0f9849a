/* When a replica concludes that its primary cannot serve commits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/family.h"
#include "driver/engines/server/replication/stall.h"

#define POLL_MS 250U
#define LONG_MS 60000U
#define ALMOST_MS (HF_STALL_MS - POLL_MS)

static struct world {
    struct hf_stall stall;
    struct hf_log_sample log;
    uint64_t now_ms;
    bool commits, own_disk_hangs;
    unsigned tests;
} w;

/* Returns the first verdict within that time. */
static enum hf_stall_cause pass(uint64_t ms)
{
    enum hf_stall_cause cause = HF_STALL_NONE;
    for (uint64_t until_ms = w.now_ms + ms; cause == HF_STALL_NONE && w.now_ms < until_ms;) {
        w.now_ms += POLL_MS;
        if (w.commits)
            w.stall.commit_ms = w.now_ms;
        hf_stall_note_log(&w.stall, &w.log, w.now_ms);
        if (hf_stall_is_suspected(&w.stall, w.now_ms) && !w.stall.testing_ms) {
            w.stall.testing_ms = w.now_ms;
            w.tests++;
        }
        if (w.stall.testing_ms && !w.own_disk_hangs) {
            w.stall.tested_ms = w.stall.testing_ms;
            w.stall.testing_ms = 0;
        }
        cause = hf_stall_judge(&w.stall, w.now_ms);
    }
    return cause;
}

static int reset(void **unused)
{
    (void)unused;
    w = (struct world){.now_ms = LONG_MS};
    return (int)pass(LONG_MS);
}

static void expect_after_stall_time(enum hf_stall_cause cause)
{
    assert_int_equal(pass(ALMOST_MS), HF_STALL_NONE);
    assert_int_equal(pass(UINT64_C(2) * POLL_MS), cause);
}

/* Twenty log writes of that duration and size, each followed by a time without waits. */
static enum hf_stall_cause write_slowly(uint64_t wait_ms, uint64_t bytes, uint64_t rest_ms)
{
    enum hf_stall_cause cause = HF_STALL_NONE;
    for (unsigned n = 0; n < 40 && cause == HF_STALL_NONE; n++) {
        w.log.waits = n % 2 == 0;
        w.commits = !w.log.waits;
        w.log.position += w.commits ? bytes : 0;
        cause = pass(w.log.waits ? wait_ms : rest_ms);
    }
    return cause;
}

static void each_symptom_counts_until_it_ends(void **unused)
{
    (void)unused;
    w.stall.unreached_ms = w.now_ms;
    expect_after_stall_time(HF_STALL_PORT);
    w.stall.unreached_ms = 0;
    w.stall.unanswered_ms = w.now_ms;
    expect_after_stall_time(HF_STALL_QUERIES);
    w.stall.unanswered_ms = 0;
    w.log.waits = true;
    expect_after_stall_time(HF_STALL_LOG);
    w.log.waits = false;
    w.log.reported = HF_STALL_REFUSES;
    expect_after_stall_time(HF_STALL_REFUSES);
    w.log.reported = HF_STALL_NONE;
    assert_int_equal(pass(LONG_MS), HF_STALL_NONE);
}

static void a_full_disk_counts_unless_the_replica_is_no_better(void **unused)
{
    (void)unused;
    w.log.reported = HF_STALL_FULL;
    w.commits = w.own_disk_hangs = true;
    assert_int_equal(pass(LONG_MS), HF_STALL_NONE);
    w.own_disk_hangs = false;
    expect_after_stall_time(HF_STALL_FULL);
}

static void an_idle_or_busy_primary_causes_no_test_write(void **unused)
{
    (void)unused;
    assert_int_equal(write_slowly(POLL_MS, 100, 0), HF_STALL_NONE);
    assert_int_equal(w.tests, 0);
}

static void arriving_commits_outweigh_symptoms(void **unused)
{
    (void)unused;
    w.stall.unreached_ms = w.stall.unanswered_ms = w.now_ms;
    w.commits = w.log.waits = true;
    assert_int_equal(pass(LONG_MS), HF_STALL_NONE);
    assert_false(w.stall.slowness.slow);
    w.commits = false;
    expect_after_stall_time(HF_STALL_PORT);
}

static void the_time_starts_again_after_a_shared_freeze(void **unused)
{
    (void)unused;
    w.log.waits = w.own_disk_hangs = true;
    assert_int_equal(pass(LONG_MS), HF_STALL_NONE);
    w.own_disk_hangs = false;
    expect_after_stall_time(HF_STALL_LOG);
}

static void the_time_starts_again_after_a_pause_of_the_replica(void **unused)
{
    (void)unused;
    w.stall.unreached_ms = w.now_ms;
    w.now_ms += LONG_MS;
    expect_after_stall_time(HF_STALL_PORT);
}

static void a_replica_with_a_failed_disk_still_sees_a_blocked_port(void **unused)
{
    (void)unused;
    w.stall.unreached_ms = w.now_ms;
    w.commits = w.own_disk_hangs = true;
    (void)pass(LONG_MS);
    assert_false(hf_stall_is_unreached(&w.stall, w.now_ms));
    w.commits = false;
    (void)pass(ALMOST_MS);
    assert_false(hf_stall_is_unreached(&w.stall, w.now_ms));
    assert_int_equal(pass(POLL_MS), HF_STALL_NONE);
    assert_true(hf_stall_is_unreached(&w.stall, w.now_ms));
    w.now_ms += LONG_MS; /* a pause */
    (void)pass(ALMOST_MS);
    assert_false(hf_stall_is_unreached(&w.stall, w.now_ms));
}

static void a_large_transaction_gets_its_time(void **unused)
{
    (void)unused;
    w.log = (struct hf_log_sample){.waits = true, .needed_ms = LONG_MS};
    assert_int_equal(pass(LONG_MS), HF_STALL_NONE);
    assert_int_equal(pass(POLL_MS), HF_STALL_LOG);
}

static void one_long_wait_is_no_stall_once_it_has_ended(void **unused)
{
    (void)unused;
    w.log.waits = true;
    for (unsigned ms = 0; ms < LONG_MS; ms += POLL_MS)
        (void)pass(POLL_MS);
    w.log.waits = false;
    assert_int_equal(pass(LONG_MS), HF_STALL_NONE);
}

static void only_long_small_consecutive_writes_are_a_stall(void **unused)
{
    (void)unused;
    assert_int_equal(write_slowly(1500, 100, POLL_MS), HF_STALL_NONE);
    assert_true(w.stall.slowness.slow);
    assert_int_equal(write_slowly(3000, 16U << 20U, 0), HF_STALL_NONE);
    assert_int_equal(write_slowly(3000, 100, 2000), HF_STALL_NONE);
    w.own_disk_hangs = true;
    assert_int_equal(write_slowly(3000, 100, POLL_MS), HF_STALL_NONE);
    w.own_disk_hangs = false;
    assert_int_equal(write_slowly(3000, 100, POLL_MS), HF_STALL_REPEATED);
}

static void a_wait_continues_the_report_before_it(void **unused)
{
    (void)unused;
    w.log.reported = HF_STALL_FULL;
    expect_after_stall_time(HF_STALL_FULL);
    w.log = (struct hf_log_sample){.waits = true, .needed_ms = LONG_MS};
    assert_int_equal(pass(POLL_MS), HF_STALL_LOG);
    w.commits = true;
    assert_int_equal(pass(POLL_MS), HF_STALL_NONE);
}

static void a_full_disk_continues_the_wait_before_it(void **unused)
{
    (void)unused;
    w.log.waits = true;
    assert_int_equal(pass(ALMOST_MS), HF_STALL_NONE);
    w.log = (struct hf_log_sample){.reported = HF_STALL_FULL};
    assert_int_equal(pass(UINT64_C(2) * POLL_MS), HF_STALL_FULL);
    /* The primary's report pauses while its driver reconnects for a new commit rule. */
    w.log = (struct hf_log_sample){.waits = true};
    assert_int_equal(pass(POLL_MS), HF_STALL_LOG);
    w.log = (struct hf_log_sample){.reported = HF_STALL_FULL};
    assert_int_equal(pass(POLL_MS), HF_STALL_FULL);
}

static void a_full_disk_does_not_continue_a_harmless_wait(void **unused)
{
    (void)unused;
    w.log = (struct hf_log_sample){.waits = true, .needed_ms = LONG_MS};
    assert_int_equal(pass(LONG_MS / 2), HF_STALL_NONE);
    w.log = (struct hf_log_sample){.reported = HF_STALL_FULL};
    expect_after_stall_time(HF_STALL_FULL);
    w.log = (struct hf_log_sample){.waits = true};
    w.commits = true;
    assert_int_equal(pass(LONG_MS), HF_STALL_NONE);
    w.log = (struct hf_log_sample){.reported = HF_STALL_FULL};
    assert_int_equal(pass(ALMOST_MS), HF_STALL_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_symptom_counts_until_it_ends, reset),
        cmocka_unit_test_setup(a_wait_continues_the_report_before_it, reset),
        cmocka_unit_test_setup(a_full_disk_continues_the_wait_before_it, reset),
        cmocka_unit_test_setup(a_full_disk_does_not_continue_a_harmless_wait, reset),
        cmocka_unit_test_setup(a_full_disk_counts_unless_the_replica_is_no_better, reset),
        cmocka_unit_test_setup(an_idle_or_busy_primary_causes_no_test_write, reset),
        cmocka_unit_test_setup(arriving_commits_outweigh_symptoms, reset),
        cmocka_unit_test_setup(the_time_starts_again_after_a_shared_freeze, reset),
        cmocka_unit_test_setup(the_time_starts_again_after_a_pause_of_the_replica, reset),
        cmocka_unit_test_setup(a_replica_with_a_failed_disk_still_sees_a_blocked_port, reset),
        cmocka_unit_test_setup(a_large_transaction_gets_its_time, reset),
        cmocka_unit_test_setup(one_long_wait_is_no_stall_once_it_has_ended, reset),
        cmocka_unit_test_setup(only_long_small_consecutive_writes_are_a_stall, reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
