/* time_parse.c - parses a point in time, and rejects text that could mean more than one. */
#include "cli/time_parse.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <time.h>

#include "config/duration.h"

#define TEXT_MAX 96
#define DAY_S 86400

/* Functions that return a string return NULL, or what is wrong with the text. */
static const char invalid[] =
    "is not a valid time. Use a form such as '2026-11-23 14:03:07+01:00' or '10min ago'";
static const char unknown_zone[] = "has an unknown time zone. Use the 24-hour clock with UTC, an "
                                   "offset such as +01:00, or a name such as Europe/Berlin";

static bool skip(const char **at, const char *word)
{
    bool found = strncasecmp(*at, word, strlen(word)) == 0;
    *at += found ? strlen(word) : 0;
    return found;
}

static bool number(const char **at, int digits_min, int digits_max, int max, int *ret)
{
    int digits = 0;
    for (*ret = 0; digits < digits_max && isdigit((unsigned char)**at); digits++)
        *ret = *ret * 10 + (*(*at)++ - '0');
    return digits >= digits_min && *ret <= max;
}

static bool read_date(const char **text, struct tm *ret)
{
    const char *at = *text;
    int year = 0, month = 0, day = 0;
    if (!number(&at, 4, 4, 9999, &year) || !skip(&at, "-") || !number(&at, 1, 2, 12, &month) ||
        !skip(&at, "-") || !number(&at, 1, 2, 31, &day))
        return false;
    struct tm date = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day};
    if (timegm(&date) < 0 || date.tm_mon != month - 1)
        return false;
    (void)skip(&at, "T");
    *text = at;
    *ret = date;
    return true;
}

static bool read_clock(const char **at, struct tm *time, int *ret_ms)
{
    if (!number(at, 1, 2, 23, &time->tm_hour) || !skip(at, ":") ||
        !number(at, 2, 2, 59, &time->tm_min))
        return false;
    if (!skip(at, ":"))
        return true;
    if (!number(at, 2, 2, 59, &time->tm_sec))
        return false;
    if (skip(at, ".") || skip(at, ","))
        for (int unit = 100; isdigit((unsigned char)**at); unit /= 10)
            *ret_ms += unit * (*(*at)++ - '0');
    return true;
}

/* Tries the UTC offsets of the previous and the next day. mktime() would pick one silently.
 * An abbreviation, unless it is NULL, selects one of them. */
static const char *from_local(const char *abbreviation, time_t *seconds)
{
    time_t found[2];
    unsigned count = 0;
    for (time_t near = *seconds - DAY_S; near <= *seconds + DAY_S; near += (time_t)2 * DAY_S) {
        struct tm assumed = {0}, actual = {0};
        (void)localtime_r(&near, &assumed);
        time_t candidate = *seconds - assumed.tm_gmtoff;
        if (localtime_r(&candidate, &actual) && actual.tm_gmtoff == assumed.tm_gmtoff &&
            (!abbreviation || strcasecmp(abbreviation, actual.tm_zone) == 0))
            found[count++] = candidate;
    }
    if (count == 0 && abbreviation)
        return "is ambiguous: this node's time zone had another abbreviation at that time, because "
               "of daylight saving. Use a UTC offset such as +01:00";
    if (count == 0)
        return "does not exist, because the clocks were set forward. Add a UTC offset such as "
               "+01:00";
    if (count == 2 && found[0] != found[1])
        return "is ambiguous: it occurs twice, because the clocks were set back. Add a UTC offset "
               "such as +01:00";
    *seconds = found[0];
    return NULL;
}

/* The node's own time zone takes precedence, because its logs and `date` use it. */
static const char *from_abbreviation(const char *zone, time_t *seconds)
{
    static const struct {
        const char *name;
        int minutes;
    } offsets[] = {{"HST", -600}, {"AKST", -540}, {"AKDT", -480}, {"PDT", -420}, {"MST", -420},
                   {"MDT", -360}, {"EST", -300},  {"EDT", -240},  {"WET", 0},    {"WEST", 60},
                   {"CET", 60},   {"WAT", 60},    {"CEST", 120},  {"EET", 120},  {"CAT", 120},
                   {"SAST", 120}, {"EEST", 180},  {"EAT", 180},   {"MSK", 180},  {"PKT", 300},
                   {"WIB", 420},  {"HKT", 480},   {"AWST", 480},  {"JST", 540},  {"KST", 540},
                   {"ACST", 570}, {"AEST", 600},  {"ACDT", 630},  {"AEDT", 660}, {"NZST", 720},
                   {"NZDT", 780}};
    const char *problem = from_local(zone, seconds);
    tzset();
    if (!problem || strcasecmp(zone, tzname[0]) == 0 || strcasecmp(zone, tzname[1]) == 0)
        return problem;
    for (size_t n = 0; n < sizeof(offsets) / sizeof(offsets[0]); n++)
        if (strcasecmp(zone, offsets[n].name) == 0) {
            *seconds -= (time_t)offsets[n].minutes * 60;
            return NULL;
        }
    if (strlen(zone) != 3 || !strcasestr("AST BST CDT CST IST PST SST", zone))
        return unknown_zone;
    return "is ambiguous: several time zones use that abbreviation, and this node's does not. Use "
           "a UTC offset such as -06:00, or a name such as America/Chicago";
}

static const char *from_named_zone(const char *zone, time_t *seconds)
{
    char path[TEXT_MAX + 32];
    struct stat file;
    (void)snprintf(path, sizeof(path), "/usr/share/zoneinfo/%s", zone);
    if (strchr(zone, '.') || stat(path, &file) < 0 || !S_ISREG(file.st_mode))
        return unknown_zone;
    const char *current = getenv("TZ");
    char *saved = current ? strdup(current) : NULL;
    (void)setenv("TZ", zone, 1);
    tzset();
    const char *problem = from_local(NULL, seconds);
    (void)(saved ? setenv("TZ", saved, 1) : unsetenv("TZ"));
    tzset();
    free(saved);
    return problem;
}

/* Converts a clock reading in this zone to Unix time. */
static const char *from_zone(const char *zone, time_t *seconds)
{
    int hours = 0, minutes = 0, sign = *zone == '-' ? -1 : 1;
    if (!*zone)
        return from_local(NULL, seconds);
    if (strcasecmp(zone, "Z") == 0 || strcasecmp(zone, "UTC") == 0 || strcasecmp(zone, "GMT") == 0)
        return NULL;
    if (isalpha((unsigned char)*zone))
        return strchr(zone, '/') ? from_named_zone(zone, seconds)
                                 : from_abbreviation(zone, seconds);
    if (!(skip(&zone, "+") || skip(&zone, "-")) || !number(&zone, 1, 2, 14, &hours))
        return invalid;
    if ((skip(&zone, ":") || *zone) && (!number(&zone, 2, 2, 59, &minutes) || *zone))
        return invalid;
    *seconds -= (time_t)sign * (hours * 3600 + minutes * 60);
    return NULL;
}

static const char *read_absolute(const char *at, time_t now, bool loose, int64_t *ret_ms)
{
    struct tm today = {0};
    int ms = 0;
    tzset();
    (void)localtime_r(&now, &today);
    struct tm time = {.tm_year = today.tm_year, .tm_mon = today.tm_mon, .tm_mday = today.tm_mday};
    bool yesterday = loose && skip(&at, "yesterday");
    bool dated = yesterday || (loose && skip(&at, "today")) || read_date(&at, &time);
    size_t digits = strspn(at, "0123456789");
    if (!dated && digits && (at[digits] == '/' || at[digits] == '.'))
        return "is ambiguous: the order of day and month is not known. Write the date as "
               "YYYY-MM-DD";
    at += strspn(at, " \t");
    bool timed = isdigit((unsigned char)*at);
    if (timed ? !read_clock(&at, &time, &ms) : !dated)
        return invalid;
    if (!loose && !(dated && timed))
        return "is ambiguous: both a date and a time of day are required, such as '2026-11-23 "
               "14:03:07'";
    at += strspn(at, " \t");
    /* Without a date, search backwards from tomorrow, which can be today in another zone. */
    time_t reading = timegm(&time) - (yesterday ? DAY_S : 0) + (!dated && *at ? DAY_S : 0);
    for (;; reading -= DAY_S) {
        time_t seconds = reading;
        const char *problem = from_zone(at, &seconds);
        *ret_ms = (int64_t)seconds * 1000 + ms;
        if (problem || dated || seconds <= now)
            return problem;
    }
}

/* Here "30m" means minutes, as in journalctl. cluster.yaml rejects it as possibly milliseconds. */
static bool read_duration(const char *text, uint64_t *ret_ms)
{
    char spelled[TEXT_MAX + 2];
    bool minutes = strcmp(text + strspn(text, "0123456789. "), "m") == 0;
    (void)snprintf(spelled, sizeof(spelled), "%s%s", text, minutes ? "in" : "");
    return hf_duration_parse(spelled, ret_ms);
}

/* Rewrites the English output of date(1) or systemd, such as "Mon Dec 28 14:03:07 CET 2026", as
 * "2026-12-28 14:03:07 CET". Leaves other text, and a date with the wrong weekday, unchanged. */
static void rewrite_date_output(char text[TEXT_MAX])
{
    static const char *const formats[] = {
        "%a %b %d %I:%M:%S %p", "%a %b %d %T", "%a %d %b %Y %I:%M:%S %p", "%a %d %b %Y %T",
        "%a %d %b %I:%M:%S %p", "%a %d %b %T", "%a, %d %b %Y %T",         "%a %Y-%m-%d %T"};
    for (size_t n = 0; n < sizeof(formats) / sizeof(formats[0]); n++) {
        char zone[16] = "";
        int length = 0;
        struct tm time = {0};
        const char *rest = strptime(text, formats[n], &time);
        int weekday = time.tm_wday;
        if (!rest || *rest != ' ' || sscanf(rest, "%15s%n", zone, &length) != 1)
            continue;
        rest = strstr(formats[n], "%Y") ? rest + length : strptime(rest + length, " %Y", &time);
        struct tm checked = time;
        if (!rest || *rest || timegm(&checked) < 0 || checked.tm_wday != weekday)
            continue;
        size_t used = strftime(text, TEXT_MAX, "%F %T ", &time);
        (void)snprintf(text + used, TEXT_MAX - used, "%s", zone);
        return;
    }
}

static const char *read_time(char *text, int64_t now_ms, bool loose, int64_t *ret_ms)
{
    size_t length = strlen(text);
    uint64_t ms = 0;
    if (text[0] == '@' && length > 1 && length <= 11 &&
        strspn(text + 1, "0123456789") == length - 1) {
        *ret_ms = strtoll(text + 1, NULL, 10) * 1000;
        return NULL;
    }
    bool ago = length > 4 && strcasecmp(text + length - 4, " ago") == 0;
    if (ago)
        text[length - 4] = '\0';
    if ((ago || (loose && !strchr(text, ':'))) && read_duration(text + (*text == '-'), &ms)) {
        *ret_ms = ms < (uint64_t)now_ms ? now_ms - (int64_t)ms : 0;
        return NULL;
    }
    return ago ? invalid : read_absolute(text, (time_t)(now_ms / 1000), loose, ret_ms);
}

int hf_time_parse(const char *text, int64_t now_ms, unsigned flags, int64_t *ret_ms,
                  struct hf_error *error)
{
    char trimmed[TEXT_MAX];
    text += strspn(text, " \t");
    size_t length = strlen(text);
    while (length && isspace((unsigned char)text[length - 1]))
        length--;
    (void)snprintf(trimmed, sizeof(trimmed), "%.*s", (int)length, text);
    rewrite_date_output(trimmed);
    const char *problem =
        length < TEXT_MAX ? read_time(trimmed, now_ms, flags & HF_TIME_LOOSE, ret_ms) : invalid;
    if (problem)
        hf_error_set(error, "'%.*s' %s", length < TEXT_MAX ? (int)length : TEXT_MAX, text, problem);
    return problem ? -EINVAL : 0;
}
