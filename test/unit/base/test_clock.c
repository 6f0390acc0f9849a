/* Times of base/clock.h, and what is left until them. */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"

static void left_fits_poll(void **state)
{
    (void)state;
    assert_int_equal(hf_left_ms(0), 0);
    assert_int_equal(hf_left_ms(hf_monotonic_ms()), 0);
    assert_int_equal(hf_left_ms(UINT64_MAX), INT_MAX);
    int left = hf_left_ms(hf_monotonic_ms() + 1000000);
    assert_in_range(left, 1, 1000000);
}

static void clocks_agree(void **state)
{
    (void)state;
    uint64_t ms = hf_monotonic_ms(), us = hf_monotonic_us();
    assert_true(us / 1000 >= ms);
    assert_true(hf_monotonic_ms() >= us / 1000);
    assert_true(hf_boottime_ms() >= ms); /* it has what the computer slept as well */
    assert_true(hf_wall_ms() > UINT64_C(1600000000000));
}

static void a_clock_that_is_set(void **state)
{
    const uint64_t hour = 3600000, wall = UINT64_C(1800000000000);
    struct hf_kept_clock kept = {0};
    (void)state;
    assert_int_equal(hf_kept_wall_ms(&kept, 0, wall), wall);
    assert_int_equal(hf_kept_wall_ms(&kept, 1000, wall + 2500), wall + 2500); /* by NTP */
    assert_int_equal(hf_kept_wall_ms(&kept, 2000, wall + hour), wall + 3500);
    assert_int_equal(hf_kept_wall_ms(&kept, 60000, wall + 58000 + hour), wall + 61500);
    assert_int_equal(hf_kept_wall_ms(&kept, 61000, wall + 61000), wall + 61000); /* and back */
    assert_int_equal(hf_kept_wall_ms(&kept, 62000, wall - hour), wall + 62000);
    assert_int_equal(hf_kept_wall_ms(&kept, 361000, wall - hour + 299000), wall + 361000);
    assert_int_equal(hf_kept_wall_ms(&kept, 362000, wall - hour + 300000), wall - hour + 300000);
    assert_int_equal(hf_kept_wall_ms(&kept, 363000, wall - hour + 301000), wall - hour + 301000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(left_fits_poll),
        cmocka_unit_test(clocks_agree),
        cmocka_unit_test(a_clock_that_is_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
