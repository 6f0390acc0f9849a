/* The rate, the estimate and the stall limit of long work. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/advance.h"

#define MIB (UINT64_C(1) << 20)

static void expect_text(const struct hf_advance *advance, const char *expected)
{
    char text[96];
    hf_advance_text(advance, text, sizeof(text));
    assert_string_equal(text, expected);
}

static void only_a_standstill_ends_the_work(void **unused)
{
    struct hf_advance advance = {0};
    (void)unused;
    for (uint64_t hour = 0; hour < 100; hour++)
        hf_advance_note(&advance, hour, 0, 1000 + hour * 3600000);
    assert_int_equal(hf_advance_due_ms(&advance, 5000), 99 * 3600000 + 6000);
    hf_advance_note(&advance, 99, 0, 100 * 3600000);
    assert_int_equal(hf_advance_due_ms(&advance, 5000), 99 * 3600000 + 6000);
}

static void the_estimate_follows_the_recent_rate(void **unused)
{
    struct hf_advance advance = {0};
    (void)unused;
    hf_advance_note(&advance, 0, 1024 * MIB, 0);
    assert_true(hf_advance_rate(&advance) == HF_ADVANCE_UNKNOWN);
    expect_text(&advance, "0 B of 1 GiB");
    for (uint64_t s = 1; s <= 50; s++)
        hf_advance_note(&advance, 10 * s * MIB, 1024 * MIB, 1000 * s);
    expect_text(&advance, "500 MiB of 1 GiB, about 53 s left");
    for (uint64_t s = 1; s <= 24; s++)
        hf_advance_note(&advance, (500 + s) * MIB, 1024 * MIB, 50000 + 1000 * s);
    assert_in_range(hf_advance_rate(&advance), MIB - 1, MIB);
    expect_text(&advance, "524 MiB of 1 GiB, about 8 min left");
    for (uint64_t s = 1; s <= 21; s++)
        hf_advance_note(&advance, 524 * MIB, 1024 * MIB, 74000 + 1000 * s);
    expect_text(&advance, "524 MiB of 1 GiB");
}

static void work_that_begins_again_has_no_estimate_yet(void **unused)
{
    struct hf_advance advance = {0};
    (void)unused;
    hf_advance_note(&advance, 0, 100, 1000);
    hf_advance_note(&advance, 90, 100, 2000);
    hf_advance_note(&advance, 5, 100, 3000);
    assert_true(hf_advance_left_ms(&advance) == HF_ADVANCE_UNKNOWN);
    hf_advance_note(&advance, 120, 100, 4000);
    assert_int_equal(hf_advance_left_ms(&advance), 0);
    expect_text(&advance, "120 B");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_standstill_ends_the_work),
        cmocka_unit_test(the_estimate_follows_the_recent_rate),
        cmocka_unit_test(work_that_begins_again_has_no_estimate_yet),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
