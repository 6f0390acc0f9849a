/* copies.c - who is what in a family, how far it is, and why it is not safe. */
#include "daemon/status/copies.h"
#include "base/finding_wire.h"

#include <string.h>

#include "core/replication/rule.h"
#include "core/replication/zones.h"
#include "daemon/status/commit_rule.h"
#include "daemon/status/other_site.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define STARTED_MS 3000u
#define STALE_MS (3u * HF_FIGURES_AGAIN_MS)

const json_t *hf_copies_last(const struct hf_status_input *input, uint16_t i)
{
    const json_t *figures = json_object_get(input->figures, input->state->spec.instances[i].name);
    const struct hf_copy_state *copy = &input->state->instances[i].copy;
    bool role = hf_json_uint(figures, "role") == copy->role || copy->role == HF_COPY_KEPT;
    return role && hf_json_uint(figures, "edition") == copy->edition ? figures : NULL;
}

bool hf_copies_are_current(const struct hf_status_input *input, uint16_t i, const json_t *figures)
{
    uint64_t arrived_ms = hf_json_uint(figures, "arrived_ms"); /* the sender's clock may differ */
    return hf_status_current(input) &&
           hf_json_uint(figures, "generation") == input->state->instances[i].generation &&
           (arrived_ms ? arrived_ms : hf_json_uint(figures, "at_ms")) + STALE_MS > input->wall_ms;
}

const json_t *hf_copies_now(const struct hf_status_input *input, uint16_t i)
{
    const json_t *figures = hf_copies_last(input, i);
    return input->state->instances[i].phase == HF_ONLINE && hf_copies_are_current(input, i, figures)
               ? figures
               : NULL;
}

const char *hf_copies_amiss(const struct hf_status_input *input, uint16_t i)
{
    const char *text = json_string_value(json_object_get(hf_copies_now(input, i), "text"));
    return text ? text : "";
}

const char *hf_copies_differences(const struct hf_status_input *input, uint16_t i)
{
    return json_string_value(json_object_get(hf_copies_now(input, i), "differences"));
}

/* A replica can take long to notice a dead connection, so the primary's view counts too. */
bool hf_copies_streaming(const struct hf_status_input *input, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    uint16_t leader = hf_copy_leader(input->state, i);
    const json_t *primary = input->state->instances[leader].copy.role == HF_COPY_PRIMARY
                                ? hf_copies_now(input, leader)
                                : NULL;
    uint64_t said = hf_json_uint(primary, "said");
    if (leader != i && input->state->instances[leader].owner == HF_NODE_NONE)
        return false;
    for (unsigned k = 0, count = hf_copy_members(input->state, i, members); k < count; k++) {
        bool connected = hf_json_bool(json_array_get(json_object_get(primary, "of"), k), "streams");
        bool silent = said & HF_SAID_SILENT(k) && !(said & HF_SAID_UNTESTED);
        if (members[k] == i && (silent || (said & HF_SAID_IN_FORCE && !connected)))
            return false;
    }
    return hf_json_bool(hf_copies_now(input, i), "streams");
}

bool hf_copies_catching_up(const struct hf_status_input *input, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    const json_t *primary = hf_copies_now(input, hf_copy_leader(input->state, i));
    for (unsigned k = 0, count = hf_copy_members(input->state, i, members); k < count; k++) {
        if (members[k] == i && hf_json_uint(primary, "said") & HF_SAID_LAGS(k))
            return !hf_json_bool(json_array_get(json_object_get(primary, "of"), k), "streams");
    }
    return false;
}

bool hf_copies_applies_first(const struct hf_status_input *input, uint16_t i)
{
    uint64_t said = hf_json_uint(hf_copies_now(input, i), "said");
    return input->state->instances[i].copy.role == HF_COPY_FOLLOWS &&
           (said & (HF_SAID_APPLYING | HF_SAID_DETACHED)) == HF_SAID_APPLYING;
}

bool hf_copies_just_started(const struct hf_status_input *input, uint16_t i)
{
    return input->wall_ms < input->state->instances[i].since_ms + STARTED_MS;
}

unsigned hf_copies_to_be_safe(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX], leader = hf_copy_leader(state, i);
    unsigned count = hf_copy_members(state, i, members), wanted = hf_zones_wanted(state, i),
             suitable = 0;
    bool replicated = hf_copy_is_replicated(state, i), limited = replicated || count == 1;
    if (hf_copy_is_standby(state, i))
        return 0;
    for (unsigned k = replicated; k < count; k++) {
        const struct hf_copies_spec *role = &state->spec.instances[members[k]].copies;
        suitable += members[k] != leader && hf_copy_may_vote(state, members[k]);
        limited |= role->asynchronous || role->never_promoted;
    }
    if (suitable && hf_is_group(state, leader))
        suitable--; /* one of them becomes the primary */
    return limited && suitable < wanted ? suitable : wanted;
}

unsigned hf_copies_safe(const struct hf_state *state, uint16_t i, uint16_t *ret_first)
{
    uint16_t members[HF_MEMBERS_MAX], first = HF_INSTANCE_NONE;
    unsigned safe = 0;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        if (state->instances[members[k]].copy.stand != HF_STAND_SAFE)
            continue;
        if (!safe++ || state->instances[first].phase != HF_ONLINE)
            first = members[k];
    }
    if (ret_first)
        *ret_first = first;
    return safe;
}

bool hf_copies_wanted(const struct hf_instance_state *instance)
{
    return instance->wanted ||
           (instance->copy.turn == HF_TURN_GIVES_WAY && instance->copy.was_wanted);
}

/* What no commit will wait for, however well it is. */
static bool say_never(const struct hf_state *state, uint16_t i, struct hf_strbuf *out)
{
    uint16_t leader = hf_copy_leader(state, i);
    if (hf_copy_is_vacant(state, i) && !hf_copy_is_standby(state, i))
        hf_strbuf_add(out, "there is no primary");
    else if (state->instances[leader].copy.role != HF_COPY_PRIMARY)
        hf_strbuf_add(out, "replication from the other site is asynchronous");
    else if (state->spec.instances[i].copies.delay_ms)
        hf_strbuf_add(out, "a delayed replica is always asynchronous");
    else if (state->spec.instances[i].copies.asynchronous)
        hf_strbuf_add(out, "the replica is asynchronous (`synchronous: false`)");
    else if (state->spec.instances[i].copies.never_promoted)
        hf_strbuf_add(out, "the replica is not a failover candidate (`promote: false`)");
    else if (!hf_copy_wanted(state, i))
        hf_strbuf_addf(out,
                       "replication is asynchronous (%s sets neither replicas.required nor "
                       "replicas.preferred)",
                       state->spec.instances[hf_copy_root(state, i)].name);
    else
        return false;
    return true;
}

void hf_copies_say_unsafe(const struct hf_status_input *input, uint16_t i, struct hf_strbuf *out)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[i];
    uint16_t leader = hf_copy_leader(state, i);
    const char *source = state->spec.instances[leader].name;
    const json_t *own = hf_copies_now(input, i);
    if (say_never(state, i, out))
        return;
    if (!now->wanted)
        hf_strbuf_add(out, "the replica was taken offline");
    else if (hf_member_is_excused(state, i))
        hf_strbuf_add(out, "its node is down or out of service");
    else if (now->copy.data == HF_DATA_REWIND)
        hf_strbuf_add(out, "the former primary has not been rewound yet");
    else if (now->copy.data == HF_DATA_COMPARE && now->copy.history.had_data)
        hf_strbuf_add(out, "its data has not been compared with the primary's yet");
    else if (now->copy.data == HF_DATA_SET_ASIDE && !now->copy.made)
        hf_strbuf_add(out, "the replica had drifted, and is being rebuilt");
    else if (!now->copy.made)
        hf_strbuf_add(out, "the initial copy of the data has not finished");
    else if (now->phase != HF_ONLINE)
        hf_strbuf_add(out, "the replica is not running");
    else if (state->instances[leader].phase != HF_ONLINE)
        hf_strbuf_addf(out, "the replica was not synchronized when %s stopped", source);
    else if (hf_json_uint(hf_copies_now(input, leader), "said") & HF_SAID_DEFIED)
        hf_strbuf_addf(out, "a setting on %s prevents commits from waiting for replicas", source);
    else if (hf_copies_catching_up(input, i))
        hf_strbuf_addf(out, "the replica is catching up with %s", source);
    else if (own && !hf_json_bool(own, "streams"))
        hf_strbuf_addf(out, "the replica is not receiving changes from %s", source);
    else if (now->copy.stand == HF_STAND_NAMED || now->copy.stand == HF_STAND_ADDED)
        hf_strbuf_add(out, "synchronous replication is being enabled and is not yet confirmed by a "
                           "majority of nodes");
    else if (now->copy.stand == HF_STAND_LEAVING)
        hf_strbuf_add(out, "the replica is being switched to asynchronous replication, which a "
                           "majority of nodes must record first");
    else if (now->copy.stand == HF_STAND_RELEASED)
        hf_strbuf_add(out, "commits no longer wait for the replica, but a failover needs it until "
                           "the other replicas have caught up");
    else if (hf_zones_in_rule(state, i) &&
             hf_same_site(hf_zones_site(state, i), hf_zones_site(state, leader)))
        hf_strbuf_add(out, "commits wait for a replica at another site instead");
    else if (hf_copies_safe(state, i, NULL) >= hf_copy_wanted(state, i))
        hf_strbuf_add(out, "enough other replicas are synchronized");
    else
        hf_strbuf_addf(out, "the replica has not caught up with %s yet", source);
}

/* The source knows best how many bytes are missing; that of another site tells only the copy. */
static json_t *behind_json(const struct hf_status_input *input, uint16_t i, const json_t *own)
{
    uint16_t members[HF_MEMBERS_MAX], leader = hf_copy_leader(input->state, i);
    const json_t *primary = leader != i ? hf_copies_now(input, leader) : NULL;
    for (unsigned k = 0, count = hf_copy_members(input->state, i, members); k < count; k++) {
        const json_t *of = json_array_get(json_object_get(primary, "of"), k);
        /* With MariaDB, either side may know that the replica lags, but not by how much. */
        bool lags =
            hf_json_uint(primary, "said") & HF_SAID_LAGS(k) || hf_json_bool(own, "lacks_log");
        if (members[k] == i && lags && !hf_json_uint(of, "behind"))
            break;
        if (members[k] == i && (hf_json_bool(of, "streams") || hf_json_uint(of, "behind")))
            return json_integer((json_int_t)hf_json_uint(of, "behind"));
    }
    uint64_t has = hf_json_uint(own, "position"), source = hf_json_uint(own, "source_position");
    if (!source || !(hf_json_bool(own, "streams") || hf_json_bool(own, "source_rests") ||
                     hf_json_bool(own, "source_serves")))
        return json_null();
    return json_integer((json_int_t)(source > has ? source - has : 0));
}

/* A member of a standby also lacks what its leader lacks. */
static json_t *total_behind_json(const struct hf_status_input *input, uint16_t i, const json_t *own)
{
    uint16_t leader = hf_copy_leader(input->state, i);
    if (!hf_copy_is_standby(input->state, i) || leader == i)
        return behind_json(input, i, own);
    json_auto_t *near = behind_json(input, i, own);
    json_auto_t *far = behind_json(input, leader, hf_other_site_view(input, i));
    return json_is_integer(near) && json_is_integer(far)
               ? json_integer(json_integer_value(near) + json_integer_value(far))
               : json_null();
}

/* ms: since it last had all that its source had. */
json_t *hf_copies_lag_json(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_copy_state *copy = &input->state->instances[i].copy;
    const json_t *own = hf_copies_now(input, i);
    if (copy->role != HF_COPY_FOLLOWS || !copy->made || !hf_status_current(input))
        return json_null();
    uint64_t heard_ms =
        hf_json_uint(hf_copies_last(input, i),
                     hf_copy_is_standby(input->state, i) ? "site_heard_ms" : "heard_ms");
    uint64_t at_ms = hf_json_bool(own, "streams") ? hf_json_uint(own, "at_ms") : input->wall_ms;
    json_t *bytes = total_behind_json(input, i, own);
    bool level =
        hf_json_bool(own, "streams") && json_is_integer(bytes) && !json_integer_value(bytes);
    json_t *ms = hf_rule_guarantees(input->state, i) || level ? json_integer(0)
                 : heard_ms ? json_integer((json_int_t)(at_ms > heard_ms ? at_ms - heard_ms : 0))
                            : json_null();
    return json_pack("{s:o, s:o, s:O?, s:O?, s:O*, s:O*}", "bytes", bytes, "ms", ms, "apply_bytes",
                     json_object_get(own, "unapplied"), "apply_ms",
                     json_object_get(own, "apply_lag_ms"), "apply_paused",
                     json_object_get(own, "replay_paused"), "apply_fails",
                     json_object_get(own, "apply_fails"));
}

bool hf_copies_differ(const struct hf_status_input *input, uint16_t i, const char *key)
{
    uint64_t own = hf_json_uint(hf_copies_last(input, i), key);
    uint64_t primary = hf_json_uint(hf_copies_last(input, hf_copy_leader(input->state, i)), key);
    return own && primary && own != primary;
}

static void add_caveat(json_t *list, const char *code, const char *text, const char *what)
{
    if (what)
        (void)json_array_append_new(list, json_pack("{s:s, s:o}", "code", code, "text",
                                                    json_sprintf("%s %s.", text, what)));
}

json_t *hf_copies_caveats(const struct hf_status_input *input, uint16_t i)
{
    uint16_t leader = hf_copy_leader(input->state, i);
    const json_t *primary = hf_copies_last(input, leader);
    const char *name = input->state->spec.instances[leader].name;
    json_t *list = json_array();
    if (input->state->instances[i].copy.role != HF_COPY_FOLLOWS)
        return list;
    add_caveat(list, "unprotected", "Not protected by the replica:",
               json_string_value(json_object_get(primary, "unprotected")));
    add_caveat(list, "not-replicated", "A promotion does not carry over:",
               json_string_value(json_object_get(primary, "not_replicated")));
    const json_t *own = hf_copies_last(input, i);
    add_caveat(list, "replica-lacks", "Missing on the replica:",
               json_string_value(json_object_get(own, "not_replicated")));
    add_caveat(list, "config-not-copied", "Configuration changes do not reach the replica:",
               json_string_value(json_object_get(own, "sync_error")));
    if (hf_copies_differ(input, i, "rules_sum"))
        add_caveat(list, "rules-differ", "The replica's access rules differ from those of", name);
    if (hf_copies_differ(input, i, "settings_sum"))
        add_caveat(list, "settings-differ", "The replica's settings differ from those of", name);
    add_caveat(list, "settings-differ",
               "A promotion changes these settings:", hf_copies_differences(input, i));
    return list;
}

/* Just after a promotion, the primary's latest figures are still those of a replica. */
const char *hf_copies_missing_slots(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_state *state = input->state;
    const json_t *own = hf_copies_now(input, i);
    const json_t *primary =
        json_object_get(input->figures, state->spec.instances[hf_copy_leader(state, i)].name);
    if (state->instances[i].copy.role != HF_COPY_FOLLOWS || hf_copy_is_standby(state, i) ||
        state->instances[i].phase != HF_ONLINE || hf_json_bool(own, "slots_ready"))
        return "";
    const char *names =
        hf_json_text(json_object_get(own, "failover_slots") ? own : primary, "failover_slots");
    return names[0] || !hf_json_bool(primary, "slots_ready") ? names : "(names not reported yet)";
}

struct hf_finding hf_copies_start_progress(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    const json_t *start =
        json_object_get(json_object_get(hf_status_notes_of(input, now->owner), "conditions"),
                        input->state->spec.instances[i].name);
    bool starts = now->phase == HF_RECOVERING && hf_json_bool(start, "starts");
    return hf_finding_get(starts ? start : NULL, "text", 0);
}

const char *hf_copies_start_text(const struct hf_status_input *input, uint16_t i)
{
    return hf_copies_start_progress(input, i).text;
}

static json_t *start_json(const struct hf_status_input *input, uint16_t i)
{
    struct hf_finding progress = hf_copies_start_progress(input, i);
    return hf_control_text(!progress.text[0]                           ? NULL
                           : progress.code == HF_FINDING_CONNECTING    ? "connecting"
                           : progress.code == HF_FINDING_START_BLOCKED ? "blocked"
                                                                       : "running");
}

/* What is amiss, or how far the making of it is. */
static json_t *text_json(const struct hf_status_input *input, uint16_t i)
{
    const char *start = hf_copies_start_text(input, i);
    const char *text = start[0] ? start : hf_copies_amiss(input, i);
    return hf_control_text(text[0] ? text : NULL);
}

static json_t *unsafe_json(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_copy_state *copy = &input->state->instances[i].copy;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (copy->role != HF_COPY_FOLLOWS || copy->stand == HF_STAND_SAFE || !hf_status_current(input))
        return json_null();
    hf_copies_say_unsafe(input, i, &text);
    return hf_control_text(text.data);
}

static json_t *history_json(const struct hf_data_history *history)
{
    if (!history->term)
        return json_null();
    return json_pack("{s:I, s:o?, s:b}", "term", (json_int_t)history->term, "position",
                     history->position ? json_integer((json_int_t)history->position) : NULL,
                     "unproved", history->unproved);
}

/* Whether commits would wait for another running member if this one went offline. */
static bool has_substitute(const struct hf_state *state, uint16_t i)
{
    if (!hf_copy_is_replicated(state, i))
        return false;
    uint8_t among =
        hf_zones_needs(state, i) ? hf_zones_remote(state, hf_copy_leader(state, i)) : UINT8_MAX;
    uint16_t other = hf_copy_substitute_among(state, i, among);
    return other != HF_INSTANCE_NONE && state->instances[other].phase == HF_ONLINE;
}

json_t *hf_copies_json(const struct hf_status_input *input, uint16_t i)
{
    static const char *const turns[HF_TURNS] = {NULL, "gives-way", "promoted"};
    const struct hf_state *state = input->state;
    const struct hf_copy_state *copy = &state->instances[i].copy;
    if (copy->role == HF_COPY_NONE)
        return json_null();
    uint16_t root = hf_copy_root(state, i), leader = hf_copy_leader(state, i);
    const struct hf_copies_spec *spec = &state->spec.instances[root].copies;
    const json_t *own = copy->role == HF_COPY_FOLLOWS ? hf_copies_now(input, i) : NULL;
    json_t *json = json_pack(
        "{s:s, s:s, s:b, s:o, s:o, s:b, s:o, s:o, s:o, s:o}", "role", hf_copy_role_word(copy->role),
        "stand", hf_copy_stand_word(copy->stand), "safe", copy->stand == HF_STAND_SAFE, "source",
        hf_json_instance(&state->spec, root), "leader", hf_json_instance(&state->spec, leader),
        "made", copy->made, "lag", hf_copies_lag_json(input, i), "text", text_json(input, i),
        "streams", own ? json_boolean(hf_json_bool(own, "streams")) : json_null(), "not_safe",
        unsafe_json(input, i));
    (void)json_object_set_new(
        json, "reader_address",
        hf_control_text(hf_family_reader(state, i) == i ? spec->reader : NULL));
    (void)json_object_update_new(
        json, json_pack("{s:I, s:s?, s:b, s:i, s:i, s:i, s:o, s:b, s:I}", "since_ms",
                        (json_int_t)copy->since_ms, "turn", turns[copy->turn % HF_TURNS], "needed",
                        hf_member_is_needed(state, i) && !has_substitute(state, i), "required",
                        (int)spec->required, "wanted", (int)hf_copies_to_be_safe(state, i),
                        "safe_copies", (int)hf_copies_safe(state, i, NULL), "site",
                        hf_control_text(spec->site[0] ? spec->site : NULL), "unsure",
                        state->instances[root].copy.unsure, "promotions",
                        (json_int_t)state->instances[root].copy.term));
    (void)json_object_update_new(json, hf_member_role_json(state, i));
    (void)json_object_set_new(json, "standby", json_boolean(hf_copy_is_standby(state, i)));
    (void)json_object_set_new(
        json, "other_site",
        i == leader || copy->role == HF_COPY_GROUP ? hf_other_site_json(input, i) : json_null());
    (void)json_object_set_new(
        json, "rule", copy->role == HF_COPY_PRIMARY ? hf_commit_rule_json(state, i) : json_null());
    json_t *prepared = json_object_get(hf_copies_now(input, i), "prepared_ms");
    (void)json_object_set(json, "prepared_ms", prepared ? prepared : json_null());
    (void)json_object_set_new(json, "own_settings", hf_own_settings_json(state, i));
    (void)json_object_set_new(json, "history", history_json(&copy->history));
    (void)json_object_set_new(json, "start", start_json(input, i));
    (void)json_object_set_new(json, "caveats", hf_copies_caveats(input, i));
    const char *slots = hf_copies_missing_slots(input, i);
    if (slots[0])
        (void)json_object_set_new(json, "missing_slots", hf_control_text(slots));
    return json;
}

json_t *hf_copies_tell_leader(const struct hf_state *state, uint16_t i, json_t *answer)
{
    if (i >= HF_INSTANCES_MAX || hf_copy_meant(state, i) == i || hf_is_group(state, i))
        return answer;
    json_t *error = json_object_get(answer, "error");
    json_t *part = error ? error : json_object_get(answer, "data");
    const char *text = json_string_value(json_object_get(part, "text"));
    const char *leader = state->spec.instances[hf_copy_leader(state, i)].name;
    (void)json_object_set_new(part, "text",
                              json_sprintf("%s (since a promotion, the clients of %s are served by "
                                           "%s, which this command does not affect)",
                                           text ? text : "done", state->spec.instances[i].name,
                                           leader));
    const char *code = json_string_value(json_object_get(error, "code"));
    if (code && strcmp(code, hf_reason_word(HF_REASON_IS_OFFLINE)) == 0)
        (void)json_object_set_new(
            error, "hint",
            json_sprintf("To move the current primary, run: holdfast move %s", leader));
    (void)json_object_set_new(part, "leader", json_string(leader));
    return answer;
}
