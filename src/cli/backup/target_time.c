/* target_time.c - a restore must not guess, so an ambiguous time is an error. */
#include "cli/backup/target_time.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define BLANKS " \t\r\n"
#define DAY_S 86400

static const char *skip_blanks(const char *text)
{
    return text + strspn(text, BLANKS);
}

static long offset_at(time_t moment)
{
    struct tm local;
    return localtime_r(&moment, &local) ? local.tm_gmtoff : 0;
}

/* `clock` is the local time, counted as if it were UTC. */
static const char *local_offset(time_t clock, long *ret)
{
    tzset();
    long before = offset_at(clock - DAY_S);
    long after = offset_at(clock + DAY_S);
    bool fits_before = offset_at(clock - before) == before;
    bool fits_after = offset_at(clock - after) == after;
    if (fits_before && fits_after && before != after)
        return "this local time is ambiguous: it occurred twice, because the clocks were set back";
    *ret = fits_before ? before : after;
    return fits_before || fits_after
               ? NULL
               : "this local time does not exist, because the clocks were set forward";
}

static const char *zone_offset(const char *zone, long *ret)
{
    struct tm parsed = {0};
    const char *end = NULL;
    if (strncasecmp(zone, "UTC", 3) == 0 || strncasecmp(zone, "GMT", 3) == 0)
        end = zone + 3;
    else if (toupper((unsigned char)*zone) == 'Z')
        end = zone + 1;
    else
        end = strptime(zone, "%z", &parsed);
    *ret = parsed.tm_gmtoff;
    if (end && !*skip_blanks(end) && *ret > -DAY_S && *ret < DAY_S)
        return NULL;
    return "the time zone must be UTC or a numeric offset, because names such as CST are ambiguous";
}

const char *hf_target_time_parse(const char *text, int64_t *ret_ms)
{
    struct tm given = {0};
    int fraction_ms = 0;
    long offset = 0;
    if (strptime(text, " %H:%M", &(struct tm){0}))
        return "a time without a date is ambiguous";
    const char *at = strptime(text, " %Y-%m-%d", &given);
    if (!at || given.tm_year <= 70)
        return "the date must be YYYY-MM-DD, because other orders of day and month are ambiguous";
    if (!*skip_blanks(at))
        return "a date without a time of day is ambiguous";
    at = strptime(at + (toupper((unsigned char)*at) == 'T'), " %H:%M", &given);
    bool seconds = at && *at == ':';
    if (seconds)
        at = strptime(at, ":%S", &given);
    if (!at || isdigit((unsigned char)*at))
        return "the time of day is invalid";
    if (seconds && (*at == '.' || *at == ','))
        for (int scale = 100; isdigit((unsigned char)*++at); scale /= 10)
            fraction_ms += (*at - '0') * scale;
    int day = given.tm_mday;
    time_t clock = timegm(&given);
    if (given.tm_mday != day)
        return "this date does not exist";
    at = skip_blanks(at);
    const char *problem = *at ? zone_offset(at, &offset) : local_offset(clock, &offset);
    *ret_ms = (int64_t)(clock - offset) * 1000 + fraction_ms;
    return problem;
}

struct hf_time_text hf_target_time_text(int64_t time_ms)
{
    struct hf_time_text stamp = hf_time_stamp(time_ms);
    struct tm local;
    size_t used = strlen(stamp.text);
    if (localtime_r(&(time_t){(time_t)(time_ms / 1000)}, &local))
        (void)strftime(stamp.text + used, sizeof(stamp.text) - used, "%z", &local);
    return stamp;
}
