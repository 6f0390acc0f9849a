#include "daemon/modules/alerts/signs.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/json.h"
#include "core/maintenance.h"
#include "daemon/modules/alerts/actions.h"
#include "daemon/modules/alerts/voice.h"
#include "daemon/status/said.h"
#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/promotion.h"
#include "daemon/words/reply.h"

#define OWN_MAX 32u          /* warnings in a node's word */
#define OFTEN 3u             /* restarts, or failovers */
#define TELLERS_MAX 3u       /* of one cable */
#define SWITCHOVER_MS 60000u /* for the former primary to return as a replica */
#define RESTARTED HF_SIGN_RESTARTED
#define HF_SIGN_SELF NULL

/* The traits in warnings.def. Those from OWN on are not stored in the book. */
enum {
    EXPLAINS = HF_SIGN_EXPLAINS,
    FOLLOWS = HF_SIGN_FOLLOWS,
    SEEN = HF_SIGN_SEEN,
    PLANNED = HF_SIGN_PLANNED,
    APART = HF_SIGN_APART,
    OWN = 1 << 16,        /* only the reporting node knows it, although it names an instance */
    SHARED = 1 << 17,     /* every node knows it, although it names no node or instance */
    QUORUM = 1 << 18,     /* covered by the alert about quorum */
    SWITCHOVER = 1 << 19, /* expected for a short time after a switchover or `holdfast restart` */
    HEALTH = 1 << 20,     /* expected in maintenance mode */
};

/* The warnings, then the codes that only alerts use. */
static const struct row {
    const char *code;
    const char *sign; /* NULL = the code; several codes of one sign are one trouble going on */
    unsigned traits;
} rows[] = {
#define HF_WARNING(id, name, severity, sign, traits, resolved) {name, HF_SIGN_##sign, traits},
#include "base/warnings.def"
#undef HF_WARNING
    {RESTARTED, NULL, 0},
    {RESTARTED ":often", NULL, HF_SIGN_WORSE},
    {HF_SIGN_FAILOVER, NULL, HF_SIGN_EVENT},
    {HF_SIGN_PROMOTED, NULL, HF_SIGN_EVENT | HF_SIGN_ALWAYS},
    {HF_SIGN_PAST_OUTAGE, NULL, HF_SIGN_EVENT | HF_SIGN_GRAVE},
    {HF_SIGN_WANDERS, NULL, HF_SIGN_WORSE},
    {"cold-start", NULL, HF_SIGN_EVENT},
    {HF_SIGN_QUORUM_BACK, NULL, HF_SIGN_EVENT | HF_SIGN_AFTER_STOP},
};

static struct row row_of(const char *code)
{
    for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++)
        if (strcmp(rows[r].code, code) == 0)
            return rows[r];
    return (struct row){code, NULL, HF_SIGN_SEEN};
}

static bool is_own(const json_t *warning)
{
    unsigned traits = row_of(hf_json_text(warning, "code")).traits;
    return traits & OWN || (!json_object_get(warning, "node") &&
                            !json_object_get(warning, "instance") && !(traits & SHARED));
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

/* Each network, and each way for alerts, is a sign of its own. */
static void name_sign(struct row row, const json_t *warning, char ret[HF_CODE_MAX])
{
    const char *which = hf_json_text(warning, json_object_get(warning, "way") ? "way" : "network");
    (void)snprintf(ret, HF_CODE_MAX, "%s%s%s", row.sign ? row.sign : row.code, which[0] ? ":" : "",
                   which);
}

/* Returns the item, borrowed, or NULL. */
static json_t *add_as(struct hf_sight *sight, struct row row, json_t *warning, unsigned subject)
{
    char sign[HF_CODE_MAX];
    name_sign(row, warning, sign);
    json_t *item = row.code[0] ? json_copy(warning) : NULL;
    if (!item)
        return NULL;
    hf_scene_add(&sight->scene, sign, row.traits & (OWN - 1), subject);
    (void)json_object_update_new(item, json_pack("{s:s, s:i}", "sign", sign, "subject", subject));
    return json_array_append_new(sight->items, item) == 0 ? item : NULL;
}

static void add(struct hf_sight *sight, json_t *warning, unsigned subject)
{
    (void)add_as(sight, row_of(hf_json_text(warning, "code")), warning, subject);
}

/* ---- Planned work ---- */

const struct hf_history_record *hf_signs_drain(const struct hf_state *state, uint8_t node)
{
    const struct hf_history_record *record;
    for (uint64_t n = 0; (record = hf_history_at(state, n)) != NULL; n++)
        if (record->type == HF_CHANGE_NODE_FLAGS && record->node == node &&
            record->reason.code == HF_REASON_DRAINED)
            break;
    return record;
}

/* That a drained node goes down, and comes back, is what it was drained for. */
static bool is_planned(const struct hf_state *state, const char *code, uint8_t node)
{
    struct row row = row_of(code);
    return row.traits & HF_SIGN_PLANNED ||
           (state->nodes[node].drained && (hf_warning_find(code) == HF_WARNING_NODE_AWAITED ||
                                           (row.sign && strcmp(row.sign, HF_SIGN_NODE_DOWN) == 0)));
}

static void add_planned(struct hf_sight *sight, const struct hf_state *state, json_t *warning,
                        uint8_t node)
{
    json_t *item = add_as(sight, row_of(HF_SIGN_DRAINED), warning, HF_SUBJECT_NODE(node));
    const struct hf_history_record *drain = hf_signs_drain(state, node), *record;
    const char *by = hf_json_text(warning, "by");
    char done[HF_ERROR_TEXT_MAX], moved[64] = "";
    unsigned count = 0;
    for (uint64_t n = 0; (record = hf_history_at(state, n)) != drain; n++)
        count += (record->type == HF_CHANGE_ASSIGN ||
                  (record->type == HF_CHANGE_COPY && record->phase == HF_COPY_GIVE_WAY)) &&
                 record->node2 == node && record->reason.code == HF_REASON_DRAINED;
    if (count)
        (void)snprintf(moved, sizeof(moved), "; %s%u instance%s moved away",
                       drain ? "" : "at least ", count, count == 1 ? "" : "s");
    (void)snprintf(done, sizeof(done), "%s was drained%s%s%s", state->spec.nodes[node].name,
                   by[0] ? " by " : "", by, moved);
    if (state->nodes[node].drained)
        (void)json_object_set_new(item, "done", hf_control_text(done));
    if (by[0] && hf_warning_is(warning, HF_WARNING_NODE_DRAINED))
        (void)json_object_set_new(
            item, "text", json_sprintf("%s (requested by %s)", hf_json_text(warning, "text"), by));
}

/* ---- Cables ---- */

/* The other ends of the links that a warning tells of. */
static uint64_t ends_of(const struct hf_state *state, const json_t *warning)
{
    const json_t *nodes = json_object_get(warning, "nodes");
    uint64_t ends = 0;
    for (size_t at = 0; at < json_array_size(nodes); at++) {
        const char *name = json_string_value(json_array_get(nodes, at));
        uint8_t n = name && name[0] ? hf_spec_find_node(&state->spec, name) : HF_NODE_NONE;
        ends |= n != HF_NODE_NONE ? UINT64_C(1) << n : 0;
    }
    return ends;
}

static unsigned teller_of(const json_t *warning)
{
    return (unsigned)hf_json_int(warning, "teller");
}

/* What that node says itself comes first. */
static void add_cable(struct hf_sight *sight, const struct hf_state *state, const char *network,
                      unsigned node)
{
    unsigned added = 0;
    for (unsigned others = 0; others < 2; others++)
        for (size_t at = 0; at < json_array_size(sight->links) && added < TELLERS_MAX; at++) {
            json_t *warning = json_array_get(sight->links, at);
            if (!hf_json_is(warning, "network", network) ||
                !(others ? ends_of(state, warning) >> node & 1 : teller_of(warning) == node))
                continue;
            add(sight, warning, HF_SUBJECT_NODE(node));
            added++;
        }
}

static uint64_t held_nodes(const struct hf_book *book, const char *sign)
{
    uint64_t nodes = 0;
    for (const struct hf_hold *hold = book->holds; hold < book->holds + book->hold_count; hold++)
        for (unsigned n = 0; n < HF_NODES_MAX && strcmp(hold->sign.code, sign) == 0; n++)
            nodes |= (uint64_t)hf_subjects_has(&hold->sign.of, HF_SUBJECT_NODE(n)) << n;
    return nodes;
}

/* A link is down for the sake of an end that was told already, else of the one with more of them.
 */
static void add_cables(struct hf_sight *sight, const struct hf_state *state,
                       const struct hf_book *book, const char *network)
{
    char sign[HF_CODE_MAX];
    (void)snprintf(sign, sizeof(sign), "%s:%s", hf_warning_name(HF_WARNING_LINK_DOWN), network);
    uint64_t down[HF_NODES_MAX] = {0}, held = held_nodes(book, sign), taken = 0;
    unsigned up = 0;
    for (size_t at = 0; at < json_array_size(sight->links); at++) {
        const json_t *warning = json_array_get(sight->links, at);
        uint64_t ends =
            strcmp(hf_json_text(warning, "network"), network) ? 0 : ends_of(state, warning);
        down[teller_of(warning)] |= ends;
        for (; ends; ends &= ends - 1)
            down[__builtin_ctzll(ends)] |= UINT64_C(1) << teller_of(warning);
    }
    for (;;) {
        unsigned best = 0, most = 0;
        for (unsigned n = 0; n < HF_NODES_MAX; n++) {
            unsigned links = taken >> n & 1 ? 0 : (unsigned)__builtin_popcountll(down[n] & ~taken);
            links += links && held >> n & 1 ? HF_NODES_MAX : 0;
            best = links >= most ? n : best;
            most = links >= most ? links : most;
        }
        if (!most)
            break;
        taken |= UINT64_C(1) << best;
        add_cable(sight, state, network, best);
    }
    for (unsigned n = 0; n < state->node_end; n++)
        up += state->nodes[n].up;
    for (; up < 2 && held; held &= held - 1) /* a node that is alone cannot know */
        hf_scene_add(&sight->scene, sign, 0, HF_SUBJECT_NODE(__builtin_ctzll(held)));
}

void hf_sight_close(struct hf_sight *sight, const struct hf_state *state,
                    const struct hf_book *book)
{
    for (unsigned network = 0; network < HF_STATUS_NETWORKS; network++)
        add_cables(sight, state, book, hf_status_network(network));
}

/* ---- Warnings ---- */

static bool follows_switchover(const struct hf_state *state, const char *code, uint16_t i,
                               uint64_t wall_ms)
{
    struct hf_promotion promotion;
    uint16_t members[HF_MEMBERS_MAX];
    if (!(row_of(code).traits & SWITCHOVER))
        return false;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_takeover *start = &state->instances[members[k]].takeover;
        if (hf_restart_is_requested(start->cause.code) &&
            wall_ms - start->decided_ms < SWITCHOVER_MS)
            return true;
    }
    return hf_promotion_before(state, hf_copy_leader(state, i), state->history_count, &promotion) &&
           promotion.planned && wall_ms - promotion.lost_ms < SWITCHOVER_MS;
}

/* A sign has one severity, so the outage of a replica is a separate sign. A node that is joining is
 * critical only in its own view. */
static void add_warning(struct hf_sight *sight, const struct hf_state *state, json_t *warning,
                        unsigned subject)
{
    struct row row = row_of(hf_json_text(warning, "code"));
    char sign[HF_CODE_MAX];
    if (subject < HF_INSTANCES_MAX &&
        ((row.traits & HEALTH && hf_in_maintenance(state, (uint16_t)subject)) ||
         hf_json_bool(warning, "expected") ||
         follows_switchover(state, row.code, (uint16_t)subject, sight->scene.wall_ms))) {
        hf_subjects_add(&sight->scene.unsure, subject);
        return;
    }
    if (hf_warning_severity(state, warning) == HF_SEVERITY_CRITICAL) {
        row.traits |= !hf_warning_is(warning, HF_WARNING_NOT_SYNCED) ? HF_SIGN_GRAVE : 0;
    } else if (hf_code_severity(row.code) == HF_SEVERITY_CRITICAL) {
        (void)snprintf(sign, sizeof(sign), "%s:replica", row.code);
        row.sign = sign;
    }
    (void)add_as(sight, row, warning, subject);
}

void hf_sight_add(struct hf_sight *sight, const struct hf_state *state, const json_t *warnings,
                  uint8_t node)
{
    for (size_t at = 0; at < json_array_size(warnings); at++) {
        json_t *warning = json_array_get(warnings, at);
        const char *instance = hf_json_text(warning, "instance"),
                   *named = hf_json_text(warning, "node");
        uint16_t i = instance[0] ? hf_spec_find_instance(&state->spec, instance) : HF_INSTANCE_NONE;
        uint8_t n = named[0] ? hf_spec_find_node(&state->spec, named) : node;
        if (hf_warning_is(warning, HF_WARNING_ENGINE_STARTS))
            continue; /* why it starts is told, if that is news */
        if (hf_json_is(warning, "code", HF_SIGN_PAST_OUTAGE) &&
            hf_json_uint(warning, "mark_ms") != sight->mark_ms)
            continue; /* the book has it, and its node is about to withdraw it */
        if (hf_warning_is(warning, HF_WARNING_NOT_CARRIED))
            n = HF_NODE_NONE; /* whoever has worked it out */
        bool of_node = i == HF_INSTANCE_NONE && n != HF_NODE_NONE;
        if (of_node && hf_warning_is(warning, HF_WARNING_LINK_DOWN)) {
            json_t *link = json_copy(warning);
            (void)json_object_set_new(link, "teller", json_integer(n));
            (void)json_array_append_new(sight->links, link);
        } else if (of_node && is_planned(state, hf_json_text(warning, "code"), n))
            add_planned(sight, state, warning, n);
        else if (!(row_of(hf_json_text(warning, "code")).traits & QUORUM))
            add_warning(sight, state, warning,
                        i != HF_INSTANCE_NONE ? hf_group_served(state, i)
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
        (void)snprintf(text, sizeof(text), "%s and is not available yet: %s", what,
                       hf_phase_word(hf_phase_of(&state->instances[i])));
    else if (outage_ms)
        (void)snprintf(text, sizeof(text), "%s and was available again after %.2f s", what,
                       (double)outage_ms / 1000);
    else
        (void)snprintf(text, sizeof(text), "%s and is available", what);
    return hf_control_text(text);
}

static void add_takeover(struct hf_sight *sight, const struct hf_state *state, uint16_t i,
                         const char *code, const struct hf_reason *cause, uint64_t since_ms)
{
    uint16_t subject = hf_group_served(state, i);
    const char *name = state->spec.instances[subject].name;
    char why[HF_ERROR_TEXT_MAX], hint[HF_NAME_MAX + 64];
    json_t *list = json_array();
    bool promoted = hf_reason_is_promotion(cause->code);
    if (promoted)
        hf_own_reason_text(cause, &state->spec, i, why, sizeof(why));
    else
        hf_cause_text(cause, &state->spec, why, sizeof(why));
    json_t *warning = hf_warning_named(list, code, "%s was %s: %s", name,
                                       promoted && subject == i ? "promoted" : "interrupted", why);
    (void)snprintf(hint, sizeof(hint), "For a timeline, run: holdfast why %s", name);
    hf_warning_hint(warning, hint);
    (void)json_object_update_new(warning,
                                 json_pack("{s:s, s:I, s:o*}", "instance", name, "since_ms",
                                           (json_int_t)since_ms, "done", done_json(state, i)));
    if (cause->code == HF_REASON_COLD_START && strcmp(code, RESTARTED) != 0)
        (void)json_object_set_new(warning, "headline",
                                  json_string("the whole cluster was down and has restarted"));
    add(sight, warning, subject);
    json_decref(list);
}

static bool is_starting(const struct hf_instance_state *now)
{
    return now->phase == HF_ACQUIRING || now->phase == HF_MOUNTING || now->phase == HF_RECOVERING;
}

static bool add_promotion(struct hf_sight *sight, const struct hf_state *state, uint64_t n,
                          struct hf_subjects *added)
{
    uint16_t i = state->history[n % HF_HISTORY_MAX].instance;
    json_auto_t *item = hf_actions_promotion(state, n);
    if (!item)
        return false;
    hf_subjects_add(added, i);
    add(sight, item, hf_group_of(state, i));
    sight->scene.busy |= is_starting(&state->instances[hf_copy_leader(state, i)]);
    return true;
}

static void add_event(struct hf_sight *sight, const struct hf_state *state, uint16_t i,
                      const struct hf_reason *cause, uint64_t decided_ms, struct hf_subjects *added)
{
    if (i >= HF_INSTANCES_MAX || !state->spec.instances[i].name[0] || hf_subjects_has(added, i) ||
        !is_news(cause->code))
        return;
    const struct hf_instance_state *now = &state->instances[i];
    uint64_t noticed_ms = now->takeover.noticed_ms;
    if (now->copy.role == HF_COPY_FOLLOWS || now->copy.role == HF_COPY_KEPT)
        return; /* nobody's commits waited for its start, or status has told so */
    hf_subjects_add(added, i);
    add_takeover(sight, state, i,
                 cause->code == HF_REASON_COLD_START    ? "cold-start"
                 : cause->code == HF_REASON_QUORUM_LOST ? HF_SIGN_QUORUM_BACK
                                                        : HF_SIGN_FAILOVER,
                 cause, noticed_ms && noticed_ms < decided_ms ? noticed_ms : decided_ms);
    sight->scene.busy |= is_starting(now);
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
        bool promotes = record->type == HF_CHANGE_COPY && record->phase == HF_COPY_PROMOTE &&
                        record->choice.code != HF_REASON_FOLLOWS_NOW; /* that is a planned swap */
        struct hf_promotion again; /* the former primary has won the election */
        if (add_promotion(sight, state, n, &added))
            continue;
        if (promotes || (record->type == HF_CHANGE_ASSIGN && !hf_record_is_of_replica(state, n)))
            add_event(sight, state, record->instance,
                      hf_promotion_at(state, n, &again) &&
                              record->reason.code == HF_REASON_PROMOTED && is_news(again.cause.code)
                          ? &again.cause
                          : &record->reason,
                      record->wall_ms, &added);
    }
    for (uint16_t i = 0; !all && i < state->instance_end; i++) {
        const struct hf_takeover *takeover = &state->instances[i].takeover;
        if (takeover->decided_ms > book->mark_ms && takeover->from != takeover->to)
            add_event(sight, state, i, &takeover->cause, takeover->decided_ms, &added);
    }
}

/* History may have lost them, and the instance keeps only its latest. */
unsigned hf_signs_restarts(const struct hf_state *state, uint16_t instance, uint64_t since_ms)
{
    const struct hf_instance_state *now = &state->instances[instance];
    const struct hf_history_record *record;
    unsigned kept = 0, recorded = 0;
    for (unsigned r = 0; r < now->restart_count; r++)
        kept += now->restarts[r] >= since_ms;
    for (uint64_t n = 0; (record = hf_history_at(state, n)) && record->wall_ms >= since_ms; n++)
        recorded += record->type == HF_CHANGE_RESTART && record->instance == instance &&
                    !hf_reason_planned(record->reason.code);
    return kept > recorded ? kept : recorded;
}

/* For as long as `status` tells of an engine that ended; that it does so often is news once more.
 */
static void add_restart(struct hf_sight *sight, const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *now = &state->instances[i];
    uint64_t at_ms = now->restart_count ? now->restarts[now->restart_count - 1] : 0;
    if (!now->attempt || !at_ms || sight->scene.wall_ms >= at_ms + HF_STATUS_ENDED_MS)
        return;
    add_takeover(sight, state, i, RESTARTED, &now->takeover.cause, at_ms);
    unsigned times = hf_signs_restarts(state, i, sight->scene.wall_ms - HF_STATUS_ENDED_MS);
    if (times < OFTEN)
        return;
    json_t *list = json_array();
    add(sight,
        hf_warning_named(
            list, RESTARTED ":often", "%s keeps failing: %u restarts within %u minutes",
            state->spec.instances[i].name, times, (unsigned)(HF_STATUS_ENDED_MS / 60000)),
        i);
    json_decref(list);
}

/* An engine that fails wherever it runs is one trouble, which holds its further failovers. */
static void add_wandering(struct hf_sight *sight, const struct hf_state *state)
{
    uint16_t times[HF_INSTANCES_MAX] = {0};
    struct hf_subjects asked = {{0}}; /* people have said what they want since */
    const struct hf_history_record *record;
    json_t *list = json_array();
    for (uint64_t n = 0; (record = hf_history_at(state, n)) != NULL &&
                         record->wall_ms + HF_STATUS_ENDED_MS > sight->scene.wall_ms;
         n++) {
        uint16_t i = record->instance;
        if (i < HF_INSTANCES_MAX && record->type == HF_CHANGE_WANTED)
            hf_subjects_add(&asked, i);
        bool leaves = hf_is_member(state, i)
                          ? record->type == HF_CHANGE_COPY && record->phase == HF_COPY_VACATE
                          : record->type == HF_CHANGE_ASSIGN;
        if (i < HF_INSTANCES_MAX && leaves && !hf_subjects_has(&asked, i))
            times[hf_group_of(state, i)] += hf_said_is_engines(record->reason.code);
    }
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (times[i] >= OFTEN && state->spec.instances[i].name[0])
            add(sight,
                hf_warning_named(list, HF_SIGN_WANDERS,
                                 "%s keeps failing: %u failovers within %u minutes",
                                 state->spec.instances[i].name, times[i],
                                 (unsigned)(HF_STATUS_ENDED_MS / 60000)),
                i);
    json_decref(list);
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
    sight->mark_ms = book->mark_ms;
    sight->items = json_array();
    sight->links = json_array();
    for (unsigned n = 0; n < state->node_end; n++)
        if (state->spec.nodes[n].name[0] && !state->nodes[n].up)
            hf_subjects_add(&scene->unsure, HF_SUBJECT_NODE(n));
    add_events(sight, state, book);
    add_wandering(sight, state);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (!state->spec.instances[i].name[0])
            continue;
        bool wanted = hf_spec_is_group(&state->spec.instances[i]) ? hf_group_wanted(state, i)
                                                                  : state->instances[i].wanted;
        const struct hf_instance_state *server = &state->instances[hf_group_server(state, i)];
        bool observed = server->owner < HF_NODES_MAX && state->members >> server->owner & 1;
        if (wanted && (server->phase != HF_ONLINE || !observed))
            hf_subjects_add(&scene->unsure, i);
        add_restart(sight, state, i);
    }
}

const char *hf_signs_outage(const struct hf_state *state, const json_t *items, const char *name)
{
    uint16_t named = hf_spec_find_instance(&state->spec, name);
    for (size_t at = 0; named != HF_INSTANCE_NONE && at < json_array_size(items); at++) {
        const json_t *item = json_array_get(items, at);
        const char *instance = hf_json_text(item, "instance");
        uint16_t i = instance[0] ? hf_spec_find_instance(&state->spec, instance) : HF_INSTANCE_NONE;
        if (i != HF_INSTANCE_NONE && hf_copy_root(state, i) == hf_copy_root(state, named) &&
            hf_warning_severity(state, item) == HF_SEVERITY_CRITICAL)
            return hf_json_text(item, "text");
    }
    return NULL;
}

void hf_sight_end(struct hf_sight *sight)
{
    json_decref(sight->items);
    json_decref(sight->links);
    sight->items = sight->links = NULL;
}
