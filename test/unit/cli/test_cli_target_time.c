/* The times that `holdfast restore --to` accepts, in a zone with daylight saving. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "base/child.h"
#include "cli/output/time_text.h"
#include "cli/time_parse.h"

#define NOON_MS INT64_C(1767268800000) /* 2026-01-01 12:00 UTC */

static int64_t parsed(const char *text)
{
    int64_t time_ms = 0;
    struct hf_error error;
    if (hf_time_parse(text, NOON_MS, 0, &time_ms, &error) < 0)
        fail_msg("%s", error.text);
    return time_ms;
}

static void spellings_agree(void **state)
{
    (void)state;
    for (const char *const *text =
             HF_ARGV("2026-01-01 13:00", "2026-01-01T12:00:00Z", " 2026-01-01t12:00z\r\n",
                     "2026-01-01  12:00:00 utc", "2026-01-01 17:30:00+05:30",
                     "2026-01-01 07:00:00.000 -0500", "2026-01-01 13:00:00+01");
         *text; text++)
        assert_int_equal(parsed(*text), NOON_MS);
    assert_int_equal(parsed("2026-01-01 12:00:00.123456+00"), NOON_MS + 123);
    assert_int_equal(parsed(hf_time_zoned(NOON_MS + 7).text), NOON_MS + 7);
    assert_int_equal(parsed("2026-10-25 01:59"), parsed("2026-10-25 01:59+02"));
    assert_int_equal(parsed("2026-10-25 03:00"), parsed("2026-10-25 03:00+01"));
}

static void times_from_logs_and_date(void **state)
{
    (void)state;
    for (const char *const *text =
             HF_ARGV("2026-01-01 13:00:00.000 CET", "2026-01-01 07:00:00 EST",
                     "2026-01-01 21:00 jst", "Thu Jan  1 13:00:00 CET 2026",
                     "Thu Jan  1 01:00:00 PM CET 2026", "Thu 01 Jan 2026 12:00:00 PM UTC",
                     "Thu  1 Jan 12:00:00 GMT 2026", "Thu Jan  1 15:00:00 +03 2026",
                     "Thu, 01 Jan 2026 07:00:00 -0500", "Thu 2026-01-01 13:00:00 CET");
         *text; text++)
        assert_int_equal(parsed(*text), NOON_MS);
    assert_int_equal(parsed("2026-10-25 02:30 CEST"), parsed("2026-10-25 02:30+02"));
    assert_int_equal(parsed("2026-10-25 02:30 CET"), parsed("2026-10-25 02:30+01"));
}

static void expect_refused(const char *text, const char *cause)
{
    struct hf_error error = {""};
    assert_int_not_equal(hf_time_parse(text, NOON_MS, 0, &(int64_t){0}, &error), 0);
    assert_non_null(strstr(error.text, cause));
}

static void abbreviations_depend_on_the_zone(void **state)
{
    (void)state;
    expect_refused("Thu Jan  1 06:00:00 CST 2026", "several time zones use that abbreviation");
    expect_refused("2026-07-01 13:00 CET", "daylight saving");
    expect_refused("2026-01-01 13:00 XYZ", "unknown time zone");
    expect_refused("Fri Jan  1 13:00:00 CET 2026", "not a valid time");
    (void)setenv("TZ", "CST-8", 1);
    assert_int_equal(parsed("Thu Jan  1 20:00:00 CST 2026"), NOON_MS);
    assert_int_equal(parsed("2026-01-01 13:00 CET"), NOON_MS);
}

static void doubtful_times_are_refused(void **state)
{
    int64_t time_ms = 0;
    (void)state;
    for (const char *const *text =
             HF_ARGV("2026-10-25 02:30", "2026-03-29 02:30", "14:03", "2026-01-01",
                     "01/02/2026 12:00", "26-01-02 12:00", "2026-01-01 12:00 CST",
                     "2026-01-01 12:00 UTC+1", "2026-01-01 02:00 pm", "2026-02-30 12:00",
                     "2026-01-01 25:00", "2026-01-01 12:75", "2026-01-01 12:00+99", "");
         *text; text++)
        if (hf_time_parse(*text, NOON_MS, 0, &time_ms, &(struct hf_error){""}) == 0)
            fail_msg("'%s' was accepted", *text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(spellings_agree),
                                       cmocka_unit_test(times_from_logs_and_date),
                                       cmocka_unit_test(doubtful_times_are_refused),
                                       cmocka_unit_test(abbreviations_depend_on_the_zone)};
    (void)setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
