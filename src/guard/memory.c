/*
 * memory.c - what the guard holds and owes, in a file that a power cut leaves whole.
 *
 * It is enough to resume all without guard.yaml, which may have a slip by then, or other units.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/json.h"
#include "guard/guard.h"

static const char *const holds[] = {"none", "begun", "done"};

static void path_of(const struct hf_guard *g, char ret[static PATH_MAX])
{
    (void)snprintf(ret, PATH_MAX, "%.4000s/memory.json", g->options->state);
}

/* A stamp counts only for the instances that it was made of. */
static json_int_t needs_of(const struct hf_guard_rule *rule)
{
    uint64_t sum = 0;
    for (unsigned n = 0; n < rule->need_count; n++)
        sum += hf_guard_stamp(0, rule->needs[n]);
    return (json_int_t)sum;
}

static json_t *unit_json(const struct hf_guard *g, unsigned u)
{
    const struct hf_guard_rule *rule = &g->settings.rules[u];
    const struct hf_guard_debt *debt = &g->world.units[u].debt;
    const struct hf_guard_work *work = &g->work[u];
    /* Read without the file, it keeps what it knew. */
    const json_t *old = hf_json_named(json_object_get(g->remembered, "units"), rule->unit);
    return json_pack("{s:s, s:I, s:I, s:I, s:s, s:I, s:b, s:O?, s:s, s:I, s:s, s:I}", //
                     "name", rule->unit, "needs",
                     rule->need_count ? needs_of(rule) : (json_int_t)hf_json_int(old, "needs"),
                     "stamp", (json_int_t)debt->stamp, "restarted", (json_int_t)debt->restarted,
                     "hold", holds[debt->hold], "invocation", (json_int_t)debt->invocation,
                     "reviving", debt->reviving, "resume", debt->by_command ? work->resume : NULL,
                     "user", work->user, "timeout_ms", (json_int_t)rule->timeout_ms, "last",
                     work->last, "last_ms", (json_int_t)work->last_ms);
}

int hf_guard_remember(struct hf_guard *g)
{
    char path[PATH_MAX];
    json_t *units = json_array();
    bool whole = true;
    for (unsigned u = 0; u < g->settings.count; u++)
        whole &= json_array_append_new(units, unit_json(g, u)) == 0;
    json_t *all =
        json_pack("{s:I, s:I, s:I, s:o}", "token_stamp", (json_int_t)g->follow.token_stamp,
                  "identity", (json_int_t)g->follow.identity, "decisions",
                  (json_int_t)g->follow.decisions, "units", units);
    int r = 0;
    if (!whole || !json_equal(all, g->remembered)) {
        char *text = whole && all ? json_dumps(all, JSON_INDENT(1)) : NULL;
        path_of(g, path);
        r = text ? hf_durable_file_write(path, text, strlen(text), 0600) : -ENOMEM;
        free(text);
    }
    json_decref(r == 0 ? g->remembered : all);
    g->remembered = r == 0 ? all : g->remembered;
    return r;
}

static enum hf_guard_hold hold_of(const json_t *one)
{
    const char *word = hf_json_text(one, "hold");
    return strcmp(word, holds[HF_HOLD_NONE]) == 0   ? HF_HOLD_NONE
           : strcmp(word, holds[HF_HOLD_DONE]) == 0 ? HF_HOLD_DONE
                                                    : HF_HOLD_BEGUN;
}

static bool is_sound(const json_t *all)
{
    const json_t *units = json_object_get(all, "units");
    bool sound = json_is_array(units);
    for (size_t u = 0; u < json_array_size(units); u++) {
        const json_t *one = json_array_get(units, u), *resume = json_object_get(one, "resume");
        sound &= hf_json_text(one, "name")[0] && hf_json_int(one, "timeout_ms") > 0 &&
                 hf_json_int(one, "timeout_ms") <= INT32_MAX;
        for (size_t w = 0; w < json_array_size(resume); w++)
            sound &= json_is_string(json_array_get(resume, w));
    }
    return sound;
}

static void take_unit(struct hf_guard *g, unsigned u, const json_t *one)
{
    const struct hf_guard_rule *rule = &g->settings.rules[u];
    struct hf_guard_work *work = &g->work[u];
    json_t *resume = json_object_get(one, "resume");
    uint64_t stamp = hf_json_uint(one, "stamp");
    bool counts =
        !rule->need_count || stamp == HF_GUARD_DOWN || hf_json_int(one, "needs") == needs_of(rule);
    g->world.units[u].debt = (struct hf_guard_debt){.stamp = counts ? stamp : HF_GUARD_UNSEEN,
                                                    .restarted = hf_json_uint(one, "restarted"),
                                                    .hold = hold_of(one),
                                                    .by_command = json_array_size(resume) > 0,
                                                    .invocation = hf_json_uint(one, "invocation"),
                                                    .reviving = hf_json_bool(one, "reviving")};
    work->resume = json_incref(resume);
    work->last_ms = hf_json_int(one, "last_ms");
    (void)snprintf(work->user, sizeof(work->user), "%.255s", hf_json_text(one, "user"));
    (void)snprintf(work->last, sizeof(work->last), "%.1023s", hf_json_text(one, "last"));
}

static int take_all(struct hf_guard *g, const json_t *units)
{
    struct hf_guard_settings *s = &g->settings;
    unsigned stated = s->count + s->route_count;
    for (size_t m = 0; m < json_array_size(units); m++) {
        const json_t *one = json_array_get(units, m);
        unsigned u = 0;
        while (u < s->count && strcmp(s->rules[u].unit, hf_json_text(one, "name")) != 0)
            u++;
        if (u == s->count && stated && hold_of(one) == HF_HOLD_NONE)
            continue;
        if (u == HF_GUARD_UNITS_MAX)
            return -E2BIG;
        if (u == s->count) {
            s->rules[s->count++] =
                (struct hf_guard_rule){.timeout_ms = hf_json_int(one, "timeout_ms")};
            (void)snprintf(s->rules[u].unit, HF_GUARD_TEXT_MAX, "%.255s",
                           hf_json_text(one, "name"));
        }
        take_unit(g, u, one);
    }
    return 0;
}

int hf_guard_recall(struct hf_guard *g)
{
    char path[PATH_MAX];
    path_of(g, path);
    if (access(path, R_OK) < 0)
        return errno == ENOENT ? 0 : -errno;
    json_t *all = json_load_file(path, 0, NULL);
    if (!is_sound(all)) {
        json_decref(all);
        return -EBADMSG;
    }
    g->remembered = all;
    g->follow.token_stamp = hf_json_uint(all, "token_stamp");
    g->follow.identity = hf_json_int(all, "identity");
    g->follow.decisions = hf_json_int(all, "decisions");
    return take_all(g, json_object_get(all, "units"));
}
