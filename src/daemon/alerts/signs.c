#include "daemon/alerts/signs.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "daemon/alerts/voice.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define OWN_MAX 32u /* warnings in a node's word */
#define NOT_SERVED "not-served"
#define RESTARTED "restarted"

/* A code that is not here is a sign of its own name, which a node has seen. */
static const struct row {
    const char *code;
    const char *sign; /* NULL = the code; several codes of one sign are one trouble going on */
    unsigned traits;
} rows[] = {
    {"stranded", NOT_SERVED, HF_SIGN_GRAVE | HF_SIGN_EXPLAINS},
    {"failed", NOT_SERVED, HF_SIGN_GRAVE | HF_SIGN_EXPLAINS},
    {"offline", NOT_SERVED, HF_SIGN_GRAVE | HF_SIGN_EXPLAINS},
    {"address-lost", NULL, HF_SIGN_GRAVE | HF_SIGN_SEEN},
    {"node-down", HF_SIGN_NODE_DOWN, HF_SIGN_EXPLAINS},
    {"node-stops", HF_SIGN_NODE_DOWN, HF_SIGN_EXPLAINS},
    {"not-synced", HF_SIGN_NODE_DOWN, HF_SIGN_EXPLAINS},
    {"node-drained", NULL, HF_SIGN_EXPLAINS},
    {"node-quarantined", NULL, HF_SIGN_EXPLAINS},
    {"no-disk", NULL, HF_SIGN_EXPLAINS | HF_SIGN_SEEN},
    {"no-server", NULL, HF_SIGN_EXPLAINS | HF_SIGN_SEEN},
    {"last-vote", NULL, HF_SIGN_FOLLOWS},
    {"no-next", NULL, HF_SIGN_FOLLOWS},
    {"path-shut", NULL, HF_SIGN_FOLLOWS},
    {"size-waits", NULL, HF_SIGN_FOLLOWS | HF_SIGN_SEEN},
    {HF_SIGN_NOT_CARRIED, NULL, HF_SIGN_FOLLOWS | HF_SIGN_SEEN},
    {"companion-down", NULL, 0},
    {"engine-ended", RESTARTED, 0},
    {RESTARTED, NULL, 0},
    {HF_SIGN_FAILOVER, NULL, HF_SIGN_EVENT},
    {"cold-start", NULL, HF_SIGN_EVENT | HF_SIGN_AFTER_STOP},
};

static const char *text_of(const json_t *warning, const char *key)
{
    const char *text = json_string_value(json_object_get(warning, key));
    return text ? text : "";
}

static bool is_own(const json_t *warning)
{
    const char *code = text_of(warning, "code");
    if (strcmp(code, "unclean") == 0 || strcmp(code, "size-waits") == 0)
        return true;
    return !json_object_get(warning, "node") && !json_object_get(warning, "instance") &&
           strcmp(code, "last-vote") != 0 && strncmp(code, "roles-", 6) != 0;
}

json_t *hf_signs_own(json_t *warnings)
{
    json_t *own = json_array();
    for (size_t at = 0; at < json_array_size(warnings);) {
        json_t *warning = json_array_get(warnings, at);
        if (!is_own(warning)) {
            at++;
            continue;
        }
        if (json_array_size(own) < OWN_MAX)
            (void)json_array_append(own, warning);
        (void)json_array_remove(warnings, at);
    }
    return own;
}

static void add(struct hf_sight *sight, json_t *warning, unsigned subject)
{
    struct row row = {text_of(warning, "code"), NULL, HF_SIGN_SEEN};
    for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++)
        if (strcmp(rows[r].code, row.code) == 0)
            row = rows[r];
    const char *sign = row.sign ? row.sign : row.code;
    json_t *item = sign[0] ? json_copy(warning) : NULL;
    if (!item)
        return;
    hf_scene_add(&sight->scene, sign, row.traits, subject);
    (void)json_object_update_new(item, json_pack("{s:s, s:i}", "sign", sign, "subject", subject));
    (void)json_array_append_new(sight->items, item);
}

/* What a node without the state says of quorum is for the other book. */
static bool is_of_quorum(const json_t *warning)
{
    const char *code = text_of(warning, "code");
    return strcmp(code, "no-quorum") == 0 || strcmp(code, "no-corosync") == 0 ||
           strcmp(code, "witness-elsewhere") == 0;
}

void hf_sight_add(struct hf_sight *sight, const struct hf_state *state, const json_t *warnings,
                  uint8_t node)
{
    for (size_t at = 0; at < json_array_size(warnings); at++) {
        json_t *warning = json_array_get(warnings, at);
        const char *instance = text_of(warning, "instance"), *named = text_of(warning, "node");
        uint16_t i = instance[0] ? hf_spec_find_instance(&state->spec, instance) : HF_INSTANCE_NONE;
        uint8_t n = named[0] ? hf_spec_find_node(&state->spec, named) : node;
        if (strcmp(text_of(warning, "code"), HF_SIGN_NOT_CARRIED) == 0)
            n = HF_NODE_NONE; /* whoever has worked it out */
        if (!is_of_quorum(warning))
            add(sight, warning,
                i != HF_INSTANCE_NONE ? i
                : n != HF_NODE_NONE   ? HF_SUBJECT_NODE(n)
                                      : HF_SUBJECT_CLUSTER);
    }
}

/* ---- Takeovers ---- */

static bool is_after_stop(uint16_t cause)
{
    return cause == HF_REASON_COLD_START || cause == HF_REASON_QUORUM_LOST;
}

static bool is_news(uint16_t cause)
{
    return is_after_stop(cause) ||
           (cause != HF_REASON_NONE && !hf_reason_planned(cause) && !hf_reason_was_down(cause));
}

static json_t *done_json(const struct hf_state *state, uint16_t i)
{
    char what[HF_NAME_MAX * 4], text[HF_ERROR_TEXT_MAX];
    uint64_t outage_ms = hf_takeover_outage(state, i).ms;
    hf_takeover_text(state, i, what, sizeof(what));
    if (state->instances[i].takeover.to == HF_NODE_NONE)
        return NULL;
    if (state->instances[i].phase != HF_ONLINE)
        (void)snprintf(text, sizeof(text), "%s, and is not served yet: %s", what,
                       hf_phase_word(hf_phase_of(&state->instances[i])));
    else if (outage_ms)
        (void)snprintf(text, sizeof(text), "%s, and was served again after %.2f s", what,
                       (double)outage_ms / 1000);
    else
        (void)snprintf(text, sizeof(text), "%s, and is served", what);
    return hf_control_text(text);
}

static void add_takeover(struct hf_sight *sight, const struct hf_state *state, uint16_t i,
                         const char *code, const struct hf_reason *cause, uint64_t since_ms)
{
    const char *name = state->spec.instances[i].name;
    char why[HF_ERROR_TEXT_MAX], hint[HF_NAME_MAX + 64];
    json_t *list = json_array();
    hf_cause_text(cause, &state->spec, why, sizeof(why));
    json_t *warning = hf_warning(list, code, "%s was interrupted: %s", name, why);
    (void)snprintf(hint, sizeof(hint), "What happened, step by step: holdfast why %s", name);
    hf_warning_hint(warning, hint);
    (void)json_object_update_new(warning,
                                 json_pack("{s:s, s:I, s:o*}", "instance", name, "since_ms",
                                           (json_int_t)since_ms, "done", done_json(state, i)));
    add(sight, warning, i);
    json_decref(list);
}

static void add_event(struct hf_sight *sight, const struct hf_state *state, uint16_t i,
                      const struct hf_reason *cause, uint64_t decided_ms, struct hf_subjects *added)
{
    if (i >= HF_INSTANCES_MAX || !state->spec.instances[i].name[0] || hf_subjects_has(added, i) ||
        !is_news(cause->code))
        return;
    const struct hf_instance_state *now = &state->instances[i];
    uint64_t noticed_ms = now->takeover.noticed_ms;
    hf_subjects_add(added, i);
    add_takeover(sight, state, i, is_after_stop(cause->code) ? "cold-start" : HF_SIGN_FAILOVER,
                 cause, noticed_ms && noticed_ms < decided_ms ? noticed_ms : decided_ms);
    sight->scene.busy |=
        now->phase == HF_ACQUIRING || now->phase == HF_MOUNTING || now->phase == HF_RECOVERING;
}

/* History has them in order; what it has no more, each instance has of its newest one. */
static void add_events(struct hf_sight *sight, const struct hf_state *state,
                       const struct hf_book *book)
{
    struct hf_subjects added = {{0}};
    if (!book->mark || book->mark >= state->history_count)
        return;
    bool all = state->history_count - book->mark <= HF_HISTORY_MAX;
    for (uint64_t n = all ? book->mark : state->history_count - HF_HISTORY_MAX;
         n < state->history_count; n++) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        if (record->type == HF_CHANGE_ASSIGN)
            add_event(sight, state, record->instance, &record->reason, record->wall_ms, &added);
    }
    for (uint16_t i = 0; !all && i < state->instance_end; i++) {
        const struct hf_takeover *takeover = &state->instances[i].takeover;
        if (takeover->decided_ms > book->mark_ms && takeover->from != takeover->to)
            add_event(sight, state, i, &takeover->cause, takeover->decided_ms, &added);
    }
}

/* For as long as `status` tells of an engine that ended: one that does so again is no news. */
static void add_restart(struct hf_sight *sight, const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *now = &state->instances[i];
    uint64_t at_ms = now->restart_count ? now->restarts[now->restart_count - 1] : 0;
    if (!now->attempt || !at_ms || sight->scene.wall_ms >= at_ms + HF_STATUS_ENDED_MS)
        return;
    add_takeover(sight, state, i, RESTARTED, &now->takeover.cause, at_ms);
}

void hf_sight_begin(struct hf_sight *sight, const struct hf_state *state,
                    const struct hf_book *book, uint64_t wall_ms)
{
    struct hf_scene *scene = &sight->scene;
    scene->count = 0;
    scene->unsure = (struct hf_subjects){{0}};
    scene->busy = false;
    scene->mark = state->history_count;
    scene->wall_ms = wall_ms;
    sight->items = json_array();
    for (unsigned n = 0; n < state->node_end; n++)
        if (state->spec.nodes[n].name[0] && !state->nodes[n].up)
            hf_subjects_add(&scene->unsure, HF_SUBJECT_NODE(n));
    add_events(sight, state, book);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (!state->spec.instances[i].name[0])
            continue;
        if (state->instances[i].wanted && state->instances[i].phase != HF_ONLINE)
            hf_subjects_add(&scene->unsure, i);
        add_restart(sight, state, i);
    }
}

void hf_sight_end(struct hf_sight *sight)
{
    json_decref(sight->items);
    sight->items = NULL;
}
