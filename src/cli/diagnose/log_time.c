/* log_time.c - selects the lines of a log file by their timestamps. */
#include <stdio.h>

#include "base/json.h"
#include "cli/diagnose/diagnose.h"
#include "cli/time_parse.h"

#define STAMP_MAX 64

/* Reads "2026-11-23 14:03:07.912 UTC", MariaDB's "2026-11-23  4:03:07" or MySQL's
 * "2026-11-23T14:03:07.912345Z". If no unambiguous zone
 * follows, as with CET, the time is local. */
static bool read_stamp(const char *line, int64_t *ret_ms)
{
    char stamp[STAMP_MAX];
    struct hf_error error;
    (void)snprintf(stamp, sizeof(stamp), "%.*s", (int)strcspn(line, "\n"), line);
    size_t clock = strspn(stamp, "0123456789-");
    if (clock != strlen("2026-11-23"))
        return false;
    clock += strspn(stamp + clock, " T");
    size_t end = clock + strspn(stamp + clock, "0123456789:.");
    size_t zone = end + strspn(stamp + end, " ");
    stamp[zone + strcspn(stamp + zone, strchr("+-", stamp[zone]) ? " ,[" : " ,[:")] = '\0';
    if (hf_time_parse(stamp, 0, 0, ret_ms, &error) == 0)
        return true;
    stamp[end] = '\0';
    return hf_time_parse(stamp, 0, 0, ret_ms, &error) == 0;
}

void hf_log_keep_since(json_t *log, int64_t since_ms)
{
    const char *text = hf_json_text(log, "text"), *line = text;
    bool has_older = false;
    for (const char *end = NULL; (end = strchr(line, '\n')); line = end + 1) {
        int64_t ms = 0;
        if (!read_stamp(line, &ms))
            continue;
        if (ms / 1000 >= since_ms / 1000) /* some logs have no fractions of a second */
            break;
        has_older = true;
    }
    if (has_older)
        (void)json_object_update_new(log,
                                     json_pack("{s:s, s:b}", "text", line, "truncated", false));
    else if (text[0] && !line[0])
        (void)json_object_set_new(log, "undated", json_true());
}
