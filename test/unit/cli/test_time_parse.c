/* Times on the command line, in a zone with daylight saving time. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/json.h"
#include "cli/diagnose/diagnose.h"
#include "cli/time_parse.h"

#define NOW_MS INT64_C(1782907200000) /* 2026-07-01 12:00:00 UTC */
#define HOUR_MS INT64_C(3600000)
#define EACH(text, ...)                                                                            \
    for (const char *const *(text) = (const char *const[]){__VA_ARGS__, NULL}; *(text); (text)++)

static int64_t parse(const char *text, unsigned flags)
{
    struct hf_error error;
    int64_t ms = 0;
    int rc = hf_time_parse(text, NOW_MS, flags, &ms, &error);
    return rc ? rc : ms;
}

static void spellings_agree(void **state)
{
    (void)state;
    EACH(text, "2026-07-01 13:00", " 2026-07-01t11:00:00z\r\n", "2026-07-01 11:00 UTC",
         "2026-07-01 13:00:00.0004+02", "2026-07-01T16:30+0530", "2026-7-1 7:30 -03:30",
         "2026-07-01 07:00 America/New_York", "2026-07-01 13:00:00", "1h ago", "60 minutes AGO",
         "@1782903600")
    assert_int_equal(parse(*text, 0), NOW_MS - HOUR_MS);
    assert_int_equal(parse("2026-07-01 14:00:00.25", 0), NOW_MS + 250);
}

static void incomplete_times_need_the_flag(void **state)
{
    (void)state;
    EACH(text, "2026-07-01", "Today", "00:00", "22:00 UTC", "14h", "-14H", "840m",
         "yesterday 22:00Z")
    {
        assert_int_equal(parse(*text, HF_TIME_LOOSE), NOW_MS - 14 * HOUR_MS);
        assert_int_equal(parse(*text, 0), -EINVAL);
    }
    assert_int_equal(parse("30d", HF_TIME_LOOSE), NOW_MS - 720 * HOUR_MS);
}

static void ambiguous_and_invalid_times_are_rejected(void **state)
{
    (void)state;
    EACH(text, "2026-10-25 02:30", "2026-03-29 02:30", "2026-11-01 01:30 America/New_York",
         "2026-07-01 13:00 CST", "2026-07-01 1:00 PM", "2026-07-01 13:00 UTC+2", "03/04/2026",
         "2026-02-30", "2026-00-01", "25:00", "30", "", "@", "soon ago", "2026-07-01 13:00+02:")
    assert_int_equal(parse(*text, HF_TIME_LOOSE), -EINVAL);
    assert_int_equal(parse("2026-10-25 03:00", 0) - parse("2026-10-25 01:00", 0), 3 * HOUR_MS);
}

static json_t *log_since(const char *text, int64_t since_ms)
{
    json_t *log = json_pack("{s:s, s:b}", "text", text, "truncated", true);
    hf_log_keep_since(log, since_ms);
    return log;
}

static void log_lines_are_selected_by_time(void **state)
{
    (void)state;
    EACH(text, "2026-07-01 04:00:00.123 UTC [7] LOG: a\n\tmore\n", "2026-07-01 06:00:00 CEST a\n",
         "2026-07-01 07:00:00.123 +03 [7] a\n", "2026-07-01  6:00:00 0 [Note] a\n",
         "2026-07-01 06:00:00.12 Server a\n", "2026-07-01T09:30:00.123456+05:30 db1 a\n",
         "2026-07-01 04:00:00 UTC:app:[7]: a\n", "2026-07-01 06:00:00\n")
    {
        json_auto_t *kept = log_since(*text, NOW_MS - 8 * HOUR_MS);
        json_auto_t *dropped = log_since(*text, NOW_MS - 8 * HOUR_MS + 1000);
        assert_string_equal(hf_json_text(kept, "text"), *text);
        assert_string_equal(hf_json_text(dropped, "text"), "");
        assert_true(hf_json_bool(kept, "truncated") && !hf_json_bool(dropped, "truncated"));
    }
    json_auto_t *undated = log_since("a\n\n2026-07-01\n", NOW_MS);
    assert_string_equal(hf_json_text(undated, "text"), "a\n\n2026-07-01\n");
    assert_true(hf_json_bool(undated, "undated"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spellings_agree),
        cmocka_unit_test(log_lines_are_selected_by_time),
        cmocka_unit_test(incomplete_times_need_the_flag),
        cmocka_unit_test(ambiguous_and_invalid_times_are_rejected),
    };
    (void)setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
