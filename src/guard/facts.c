/* facts.c - systemd's many states, as the few that decide.c tells apart. */
#include "guard/facts.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "guard/trust.h"

/* Up to the end of its line; "" when there is none. */
static const char *value_of(const char *paragraph, const char *key)
{
    size_t length = strlen(key);
    for (const char *line = paragraph; *line; line += *line == '\n') {
        if (strncmp(line, key, length) == 0 && line[length] == '=')
            return line + length + 1;
        line += strcspn(line, "\n");
    }
    return "";
}

static bool has(const char *paragraph, const char *key, const char *word)
{
    const char *at = value_of(paragraph, key);
    for (size_t length; (length = strcspn(at, " \n")) > 0; at += length + (at[length] == ' '))
        if (length == strlen(word) && strncmp(at, word, length) == 0)
            return true;
    return false;
}

static void copy(const char *paragraph, const char *key, char ret[static HF_GUARD_TEXT_MAX])
{
    const char *value = value_of(paragraph, key);
    (void)snprintf(ret, HF_GUARD_TEXT_MAX, "%.*s", (int)strcspn(value, "\n"), value);
}

static int64_t number_of(const char *paragraph, const char *key)
{
    const char *value = value_of(paragraph, key);
    return *value >= '0' && *value <= '9' ? strtoll(value, NULL, 10) : 0;
}

/* A stop leaves a unit failed, too: when it answers SIGTERM as Java and shells do, or not at all.
 */
static bool failed_of_a_stop(const char *p)
{
    int64_t status = number_of(p, "ExecMainStatus");
    return (has(p, "Result", "exit-code") && status == 128 + SIGTERM) ||
           (has(p, "Result", "timeout") && status == SIGKILL);
}

static enum hf_guard_state state_of(const char *p)
{
    bool job = number_of(p, "Job") > 0;
    if (has(p, "ActiveState", "activating"))
        return job ? HF_UNIT_STARTING : HF_UNIT_LOOPING;
    if (job || has(p, "ActiveState", "reloading"))
        return HF_UNIT_CHANGING;
    if (has(p, "ActiveState", "active"))
        return HF_UNIT_RUNNING;
    if (has(p, "ActiveState", "deactivating"))
        return HF_UNIT_LOOPING;
    if (has(p, "LoadState", "not-found"))
        return HF_UNIT_MISSING;
    bool failed = has(p, "ActiveState", "failed") && !has(p, "LoadState", "masked");
    return failed && !failed_of_a_stop(p) ? HF_UNIT_FAILED : HF_UNIT_STOPPED;
}

static void take(const char *p, struct hf_guard_shown *ret)
{
    char invocation[HF_GUARD_TEXT_MAX], watchdog[HF_GUARD_TEXT_MAX];
    int64_t main_us = number_of(p, "ExecMainStartTimestampMonotonic");
    int64_t unit_us = number_of(p, "InactiveExitTimestampMonotonic");
    copy(p, "Id", ret->id);
    copy(p, "User", ret->user);
    copy(p, "InvocationID", invocation);
    copy(p, "WatchdogUSec", watchdog);
    ret->facts = (struct hf_guard_facts){
        .state = state_of(p),
        .frozen = !has(p, "ActiveState", "inactive") && !has(p, "ActiveState", "failed") &&
                  (has(p, "FreezerState", "frozen") || has(p, "FreezerState", "freezing") ||
                   has(p, "FreezerState", "thawing")),
        .watchdog = watchdog[0] >= '1' && watchdog[0] <= '9',
        .started_ms = (main_us > unit_us ? main_us : unit_us) / 1000,
        .ended_ms = number_of(p, "InactiveEnterTimestampMonotonic") / 1000,
        .invocation = hf_guard_stamp(0, invocation)};
}

bool hf_guard_facts_parse(char *text, unsigned count, struct hf_guard_shown *ret)
{
    const char *paragraphs[HF_GUARD_UNITS_MAX];
    for (unsigned u = 0; u < count; u++) {
        char *end = strstr(text, "\n\n");
        paragraphs[u] = text;
        text = end ? end + 2 : text + strlen(text);
        if (end)
            *end = '\0';
        if (!*value_of(paragraphs[u], "ActiveState"))
            return false;
        take(paragraphs[u], &ret[u]);
    }
    for (unsigned u = 0; u < count; u++)
        for (unsigned v = 0; v < count; v++) {
            const char *p = paragraphs[u], *other = ret[v].id;
            if (has(p, "After", other))
                ret[u].facts.after |= hf_guard_bit(v);
            if (has(p, "RequiredBy", other) || has(p, "BoundBy", other) ||
                has(p, "ConsistsOf", other))
                ret[u].facts.tied |= hf_guard_bit(v);
        }
    return !*text;
}
