/* --since understands the timestamps of each server's log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "base/json.h"
#include "cli/diagnose/diagnose.h"

#define SINCE_MS 1795442587000 /* 2026-11-23 14:03:07 UTC */

static void older_lines_are_dropped(void **state)
{
    static const char *const lines[][2] = {
        {"2026-11-23 14:03:06.912 UTC [7] LOG: a\n", "2026-11-23 14:03:07.001 UTC [7] LOG: b\n"},
        {"2026-11-23  9:03:06 0 [Note] a\n", "2026-11-23  9:03:07 0 [Note] b\n"},
        {"2026-11-23T14:03:06.912345Z 0 [System] [MY-010116] [Server] a\n",
         "2026-11-23T14:03:07.000001Z 0 [System] [MY-010931] [Server] b\n"},
        {"2026-11-23T15:03:06.912345+01:00 0 [System] a\n",
         "2026-11-23T15:03:07.000001+01:00 0 [System] b\n"},
    };
    (void)state;
    assert_int_equal(setenv("TZ", "EST5", 1), 0);
    tzset();
    for (size_t k = 0; k < sizeof(lines) / sizeof(lines[0]); k++) {
        json_auto_t *log = json_pack("{s:s+}", "text", lines[k][0], lines[k][1]);
        hf_log_keep_since(log, SINCE_MS);
        assert_string_equal(hf_json_text(log, "text"), lines[k][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(older_lines_are_dropped)};
    return cmocka_run_group_tests_name("log time", tests, NULL, NULL);
}
