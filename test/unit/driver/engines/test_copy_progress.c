/* How a slow replica is distinguished from one that has stopped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "driver/engines/server/replication/progress.h"

#define POLL_MS 50U
#define BEGIN_MS 10000U

/* The primary writes one byte a millisecond. */
static void a_constant_lag_is_progress_and_never_looks_small(void **unused)
{
    (void)unused;
    struct hf_copy_progress p = {0};
    for (uint64_t now_ms = BEGIN_MS; now_ms < 2 * (uint64_t)BEGIN_MS; now_ms += POLL_MS) {
        hf_copy_progress_note(&p, now_ms, now_ms - 2000, now_ms - 2000, now_ms);
        assert_int_equal(p.moved_ms, now_ms);
        assert_true(!p.measured || p.lag_ms >= 2000 - POLL_MS);
    }
    assert_true(p.measured);
    hf_copy_progress_note(&p, 20000, 20000, 20000, 20000);
    assert_int_equal(p.lag_ms, 0);
}

static void a_stall_begins_when_there_is_log_to_receive(void **unused)
{
    (void)unused;
    struct hf_copy_progress p = {0};
    hf_copy_progress_note(&p, 7, 7, 7, 1000);
    hf_copy_progress_note(&p, 9, 7, 7, 5000);
    assert_int_equal(p.lag_ms, 0);
    hf_copy_progress_note(&p, 9, 7, 7, 5600);
    assert_int_equal(p.moved_ms, 5000);
    assert_int_equal(p.lag_ms, 600);
}

static bool is_slow_after_20_s(struct hf_copy_slowness *s, unsigned delayed_of_ten)
{
    for (unsigned n = 0; n < 20000 / POLL_MS; n++)
        (void)hf_copy_slowness_note(s, n % 10 < delayed_of_ten, s->polled_ms + POLL_MS);
    return s->slow;
}

static void only_lasting_delays_are_reported(void **unused)
{
    (void)unused;
    struct hf_copy_slowness s = {0};
    assert_false(hf_copy_slowness_note(&s, true, BEGIN_MS));
    assert_false(is_slow_after_20_s(&s, 4));
    assert_true(is_slow_after_20_s(&s, 8));
    assert_true(is_slow_after_20_s(&s, 5));
    assert_false(is_slow_after_20_s(&s, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_constant_lag_is_progress_and_never_looks_small),
        cmocka_unit_test(a_stall_begins_when_there_is_log_to_receive),
        cmocka_unit_test(only_lasting_delays_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
