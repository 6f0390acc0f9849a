#include "config/duration.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/match.h"
#include "config/unit.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DAY_MS INT64_C(86400000)
#define TERM_MAX 16u /* of a number, and of its unit */

static bool term(const char *number, size_t length, const char *unit, uint64_t *ret_ms)
{
    char text[2 * TERM_MAX + 1];
    (void)snprintf(text, sizeof(text), "%.*s%s", (int)length, number, unit);
    return length <= TERM_MAX && hf_unit_parse(HF_KIND_DURATION, text, ret_ms);
}

/* Each unit is smaller than the one before; among others, m can only be minutes. */
static bool sum(const char *text, unsigned least, uint64_t *ret_ms)
{
    uint64_t before = UINT64_MAX, factor, ms;
    unsigned count = 0;
    for (*ret_ms = 0; *text; count++) {
        char unit[TERM_MAX];
        size_t length = strspn(text, DIGITS ".,");
        const char *word = text + length + strspn(text + length, " ");
        size_t letters = strspn(word, LETTERS);
        (void)snprintf(unit, sizeof(unit), "%.*s", (int)letters, word);
        const char *name = strcasecmp(unit, "m") == 0 ? "min" : unit;
        if (!term("1", 1, name, &factor) || factor >= before || !term(text, length, name, &ms) ||
            __builtin_add_overflow(*ret_ms, ms, ret_ms))
            return false;
        before = factor;
        text = word + letters + strspn(word + letters, " ");
    }
    return count >= least;
}

/* "1:30:00" in these units, which end with NULL. Only the last part may have a fraction. */
static bool clock_parts(const char *text, const char *const *units, uint64_t *ret_ms)
{
    *ret_ms = 0;
    for (size_t u = 0; units[u]; u++) {
        uint64_t ms;
        size_t whole = strspn(text, DIGITS), length = units[u + 1] ? whole : strlen(text);
        if ((u > 0 && (whole != 2 || text[0] > '5')) || (units[u + 1] && text[length] != ':') ||
            strspn(text, DIGITS ".,") < length || !term(text, length, units[u], &ms))
            return false;
        *ret_ms += ms;
        text += length + (units[u + 1] != NULL);
    }
    return true;
}

bool hf_duration_parse(const char *text, uint64_t *ret_ms)
{
    if (strncasecmp(text, "PT", 2) == 0) /* ISO 8601 */
        return sum(text + 2, 1, ret_ms);
    return hf_unit_parse(HF_KIND_DURATION, text, ret_ms) || sum(text, 2, ret_ms) ||
           clock_parts(text, (const char *const[]){"h", "min", "s", NULL}, ret_ms);
}

bool hf_duration_is_off(const char *text)
{
    return hf_word_in(strcasecmp, text,
                      (const char *const[]){"off", "disabled", "false", "no", NULL});
}

static bool advise_word(const struct hf_key *key, const char *text, struct hf_strbuf *out)
{
    bool none =
        hf_duration_is_off(text) ||
        hf_word_in(strcasecmp, text, (const char *const[]){"none", "never", "infinite", NULL});
    if (none && key->stated_offset)
        hf_strbuf_add(out, "Use 0s (no delay) or auto (chosen automatically).");
    else if (none && key->unlimited)
        hf_strbuf_add(out, "Use unlimited, or remove the key to use the default.");
    else if (none && key->min == 0 && strcasecmp(text, "infinite") != 0)
        hf_strbuf_addf(out, "Did you mean 0s? Description of this key: %s.", key->doc);
    else if (hf_word_in(strcasecmp, text,
                        (const char *const[]){"auto", "default", "on", "true", "yes", NULL}))
        hf_strbuf_addf(out, "%s, or set a duration such as `%s: %s`.",
                       key->stated_offset ? "Use auto" : "Remove the key to use the default",
                       key->name, key->example);
    else
        return false;
    return true;
}

static bool advise_clock(const char *text, struct hf_strbuf *out)
{
    uint64_t ms;
    if (!clock_parts(text, (const char *const[]){"min", "s", NULL}, &ms))
        return false;
    hf_strbuf_add(out, "Use ");
    hf_unit_format(HF_KIND_DURATION, ms, out);
    hf_strbuf_add(out, " (minutes and seconds) or ");
    hf_unit_format(HF_KIND_DURATION, ms * 60, out);
    hf_strbuf_add(out, " (hours and minutes).");
    return true;
}

/* A number alone: only the units with which the key would take it. */
static bool advise_unit(const struct hf_key *key, const char *text, struct hf_strbuf *out)
{
    static const char *const units[] = {"ms", "s", "min", "h", "d"};
    const char *fits[5];
    size_t count = 0, length = strspn(text, DIGITS ".,");
    uint64_t ms;
    for (size_t u = 0; u < (key->max > DAY_MS ? 5U : 4U) && !text[length]; u++)
        if (term(text, length, units[u], &ms) && ms >= (uint64_t)key->min &&
            ms <= (uint64_t)key->max)
            fits[count++] = units[u];
    for (size_t f = 0; f < count; f++) {
        const char *before = f + 1 == count ? " or " : ", ";
        hf_strbuf_addf(out, "%s%s%s%s", f ? before : "Use ", text, fits[f],
                       f + 1 == count ? "." : "");
    }
    return count > 0;
}

/* "3M", "6 months", "1y": only where the key allows that long a time. */
static bool advise_calendar(const struct hf_key *key, const char *text, struct hf_strbuf *out)
{
    size_t length = strspn(text, DIGITS);
    const char *unit = text + length + strspn(text + length, " ");
    bool months = hf_word_in(strcasecmp, unit,
                             (const char *const[]){"m", "mo", "mon", "month", "months", NULL});
    bool years =
        hf_word_in(strcasecmp, unit, (const char *const[]){"y", "yr", "year", "years", NULL});
    long long count = length <= 4 ? strtoll(text, NULL, 10) : 0;
    long long days = count * (months ? 30 : 365);
    if ((!months && !years) || days <= 0 || days * DAY_MS > key->max)
        return false;
    hf_strbuf_addf(out, "Use %lldd (%s)", days, months ? "months of 30 days" : "years of 365 days");
    if (strcasecmp(unit, "m") == 0)
        hf_strbuf_addf(out, " or %lldmin (minutes)", count);
    hf_strbuf_add(out, ".");
    return true;
}

bool hf_duration_advise(const struct hf_key *key, const char *text, struct hf_strbuf *out)
{
    return advise_word(key, text, out) || advise_clock(text, out) || advise_unit(key, text, out) ||
           advise_calendar(key, text, out);
}
