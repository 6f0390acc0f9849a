/* other_site.c - reads the figures about the other site (daemon/modules/replica_stats). */
#include "daemon/status/other_site.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "config/config.h"
#include "core/owners.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "driver/copy.h"

struct hf_site_text hf_other_site_addresses(const struct hf_state *state, uint16_t instance)
{
    const struct hf_copies_spec *spec =
        &state->spec.instances[hf_copy_root(state, instance)].copies;
    struct hf_site_text ret;
    char more[sizeof(spec->site_more)];
    memcpy(more, spec->site_more, sizeof(more));
    (void)snprintf(ret.text, sizeof(ret.text), "%s", spec->site);
    for (char *rest = more[0] ? more : NULL; rest;) {
        size_t used = strlen(ret.text);
        (void)snprintf(ret.text + used, sizeof(ret.text) - used, ", %s", strsep(&rest, ","));
    }
    return ret;
}

static const json_t *leader_figures(const struct hf_status_input *input, uint16_t instance,
                                    enum hf_copy_role role)
{
    const struct hf_state *state = input->state;
    uint16_t leader = hf_copy_leader(state, instance);
    bool leads = state->spec.instances[hf_copy_root(state, instance)].copies.site[0] &&
                 state->instances[leader].copy.role == role && !hf_copy_is_vacant(state, instance);
    return leads ? hf_copies_now(input, leader) : NULL;
}

const json_t *hf_other_site_follower(const struct hf_status_input *input, uint16_t instance)
{
    return json_array_get(json_object_get(leader_figures(input, instance, HF_COPY_PRIMARY), "of"),
                          HF_SITE_INDEX(hf_copy_is_replicated(input->state, instance)));
}

const json_t *hf_other_site_view(const struct hf_status_input *input, uint16_t instance)
{
    const json_t *figures = leader_figures(input, instance, HF_COPY_FOLLOWS);
    /* Until a new leader has attached, its figures can describe the previous leader. */
    bool outdated = hf_copy_is_standby(input->state, instance) &&
                    hf_json_bool(figures, "source_rests") && !hf_json_uint(figures, "rested_ms");
    return outdated ? NULL : figures;
}

struct hf_contact_key hf_other_site_contact_key(const struct hf_state *state, uint16_t member)
{
    struct hf_contact_key key;
    (void)snprintf(key.text, sizeof(key.text), "%s/site", state->spec.instances[member].name);
    return key;
}

struct hf_site_contact hf_other_site_contact(const struct hf_status_input *input, uint16_t instance)
{
    return hf_other_site_contact_of(input, hf_copy_leader(input->state, instance));
}

struct hf_site_contact hf_other_site_contact_of(const struct hf_status_input *input,
                                                uint16_t member)
{
    const struct hf_state *state = input->state;
    const json_t *json =
        json_object_get(input->figures, hf_other_site_contact_key(state, member).text);
    if (!state->spec.instances[hf_copy_root(state, member)].copies.site[0] ||
        state->instances[member].owner == HF_NODE_NONE ||
        hf_json_uint(json, "own_term") != hf_copy_site(state, member).term ||
        !hf_copies_are_current(input, member, json))
        json = NULL;
    const struct hf_site site = {hf_json_uint(json, "id"), hf_json_uint(json, "term"),
                                 (uint8_t)hf_json_uint(json, "role"), 0};
    return (struct hf_site_contact){{site, (uint8_t)hf_json_uint(json, "facts")},
                                    hf_json_text(json, "text"),
                                    hf_json_uint(json, "failed_ms"),
                                    hf_json_uint(json, "untold_ms"),
                                    hf_json_bool(json, "started"),
                                    hf_json_uint(json, "config") != state->config_version};
}

static bool can_watch(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    return one->copy.role == HF_COPY_KEPT && one->last_owner != HF_NODE_NONE &&
           state->nodes[one->last_owner].up;
}

uint16_t hf_other_site_watcher(const struct hf_state *state, uint16_t instance)
{
    uint16_t members[HF_MEMBERS_MAX], leader = hf_copy_leader(state, instance);
    const struct hf_instance_state *lead = &state->instances[leader];
    if (lead->copy.role != HF_COPY_KEPT ||
        !state->spec.instances[hf_copy_root(state, instance)].copies.site[0])
        return HF_INSTANCE_NONE;
    if (can_watch(state, leader))
        return leader;
    for (unsigned k = 0, count = hf_copy_members(state, instance, members); k < count; k++) {
        if (can_watch(state, members[k]))
            return members[k];
    }
    return HF_INSTANCE_NONE;
}

const json_t *hf_other_site_successor(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_state *state = input->state;
    uint16_t i = hf_other_site_watcher(state, instance);
    if (i == HF_INSTANCE_NONE)
        return NULL;
    const json_t *notes = hf_status_notes_of(input, state->instances[i].last_owner);
    return json_object_get(json_object_get(notes, "superseded"), state->spec.instances[i].name);
}

bool hf_other_site_is_mute(const struct hf_state *state, uint16_t instance,
                           const struct hf_site_view *view)
{
    struct hf_site own = hf_copy_site(state, instance);
    return view->facts & HF_SITE_REACHED && !hf_site_works_both_ways(&own, view);
}

bool hf_other_site_permits_start(const struct hf_status_input *input, uint16_t primary)
{
    struct hf_site own = hf_copy_site(input->state, primary);
    struct hf_site_contact contact = hf_other_site_contact(input, primary);
    return contact.started || hf_site_judge(&own, &contact.view, HF_SITE_UNSURE) == HF_SITE_SERVE;
}

bool hf_other_site_is_awaited(const struct hf_status_input *input, uint16_t leader)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[leader];
    struct hf_site own = hf_copy_site(state, leader);
    struct hf_site_contact contact = hf_other_site_contact(input, leader);
    return now->copy.role == HF_COPY_PRIMARY && now->phase == HF_RECOVERING &&
           state->instances[hf_copy_root(state, leader)].copy.unsure && !contact.started &&
           contact.view.facts & HF_SITE_ASKED &&
           hf_site_judge(&own, &contact.view, HF_SITE_UNSURE) == HF_SITE_WAIT;
}

static const json_t *figures_of_follower(const struct hf_status_input *input, uint16_t member)
{
    return input->state->instances[member].copy.role == HF_COPY_FOLLOWS
               ? hf_copies_last(input, member)
               : NULL;
}

/* A member's own "heard_ms" is about its upstream server, which can be the leader. */
struct hf_site_gap hf_other_site_gap(const struct hf_status_input *input, uint16_t member)
{
    uint16_t members[HF_MEMBERS_MAX];
    struct hf_site_gap gap = {0};
    uint64_t end = 0;
    for (unsigned k = 1, count = hf_copy_members(input->state, member, members); k < count; k++) {
        const json_t *figures = figures_of_follower(input, members[k]);
        if (hf_json_uint(figures, "site_seen_ms") <= gap.seen_ms)
            continue;
        gap.seen_ms = hf_json_uint(figures, "site_seen_ms");
        end = hf_json_uint(figures, "site_position");
    }
    const json_t *own = figures_of_follower(input, member);
    uint64_t position = hf_json_uint(own, "position");
    if (input->state->instances[member].stamp.refused)
        return gap;
    gap.after_ms = hf_json_uint(own, "site_heard_ms");
    gap.measured = position && end;
    gap.bytes = gap.measured && end > position ? end - position : 0;
    return gap;
}

static bool is_candidate(const struct hf_status_input *input, uint16_t member)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *one = &state->instances[member];
    const struct hf_copies_spec *role = &state->spec.instances[member].copies;
    return one->copy.role == HF_COPY_FOLLOWS && hf_copy_has_data(state, member) &&
           !one->stamp.refused && !role->never_promoted && !role->delay_ms &&
           !hf_member_is_excused(state, member) && !hf_gave_up(one) &&
           !hf_remedy_obstacle(input, member);
}

uint16_t hf_other_site_candidate(const struct hf_status_input *input, uint16_t instance)
{
    uint16_t members[HF_MEMBERS_MAX], best = HF_INSTANCE_NONE;
    uint16_t leader = hf_copy_leader(input->state, instance);
    uint64_t most = 0;
    for (unsigned k = 1, count = hf_copy_members(input->state, instance, members); k < count; k++) {
        uint64_t position = hf_json_uint(hf_copies_last(input, members[k]), "position");
        if (input->state->instances[members[k]].copy.made && is_candidate(input, members[k]) &&
            (best == HF_INSTANCE_NONE || position > most ||
             (position == most && members[k] == leader))) {
            best = members[k];
            most = position;
        }
    }
    /* A rebuild waits minutes for a lost site. A promotion brings the previous data back. */
    if (best == HF_INSTANCE_NONE && is_candidate(input, leader) &&
        input->state->instances[leader].copy.data == HF_DATA_SPARE &&
        !(hf_other_site_contact(input, instance).view.facts & HF_SITE_REACHED))
        return leader;
    return best;
}

uint16_t hf_other_site_retained(const struct hf_state *state, uint16_t instance)
{
    uint16_t members[HF_MEMBERS_MAX], found = HF_INSTANCE_NONE;
    for (unsigned k = 1, count = hf_copy_members(state, instance, members); k < count; k++) {
        if (state->instances[members[k]].copy.role == HF_COPY_KEPT &&
            (found == HF_INSTANCE_NONE || members[k] == hf_copy_leader(state, instance)))
            found = members[k];
    }
    return found;
}

static json_t *addresses_json(const struct hf_state *state, uint16_t instance)
{
    struct hf_site_text all = hf_other_site_addresses(state, instance);
    json_t *list = json_array();
    char *rest = NULL;
    for (char *one = strtok_r(all.text, ", ", &rest); one; one = strtok_r(NULL, ", ", &rest))
        (void)json_array_append_new(list, json_string(one));
    return list;
}

/* Until the other site has connected once, the primary has no position of it. */
static json_t *follower_lag_json(const json_t *follower, const json_t *primary)
{
    if (!hf_json_bool(follower, "streams") && !hf_json_uint(follower, "behind"))
        return json_pack("{s:n, s:n}", "bytes", "ms");
    return json_pack("{s:O?, s:O?}", "bytes", json_object_get(follower, "behind"), "ms",
                     json_object_get(primary, "site_lag_ms"));
}

json_t *hf_other_site_json(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_state *state = input->state;
    uint16_t root = hf_copy_root(state, instance), leader = hf_copy_leader(state, instance);
    const struct hf_instance_spec *spec = &state->spec.instances[root];
    if (!spec->copies.site[0])
        return json_null();
    const json_t *view = hf_other_site_view(input, root), *own = hf_copies_now(input, leader);
    const json_t *follower = hf_other_site_follower(input, root);
    json_auto_t *lag = view ? hf_copies_lag_json(input, leader) : follower_lag_json(follower, own);
    const char *role = hf_json_bool(view, "source_serves") ||
                               hf_json_bool(hf_other_site_successor(input, root), "serves")
                           ? "primary"
                       : hf_json_bool(view, "source_rests") || hf_json_bool(follower, "streams")
                           ? "replica"
                           : NULL;
    return json_pack("{s:o, s:i, s:s?, s:O?, s:{s:O?, s:O?}, s:b, s:b}", "addresses",
                     addresses_json(state, root), "port",
                     (int)(spec->copies.site_port ? spec->copies.site_port
                                                  : hf_config_engine_port(&spec->engine)),
                     "role", role, "streams", json_object_get(view ? view : follower, "streams"),
                     "lag", "bytes", json_object_get(lag, "bytes"), "ms",
                     json_object_get(lag, "ms"), "ready",
                     follower && hf_json_bool(own, "site_ready"), "switchover",
                     state->instances[root].copy.offered);
}

static void say_retained(const struct hf_state *state, uint16_t member, struct hf_strbuf *text)
{
    const struct hf_reason *reason = &state->instances[member].reason;
    char why[HF_ERROR_TEXT_MAX] = "the other site was promoted, or this one demoted";
    if (reason->code != HF_REASON_OTHER_SITE_SERVES)
        (void)hf_reason_text(reason, &state->spec, why, sizeof(why));
    hf_strbuf_addf(text, "%s is stopped: %s. Members:",
                   state->spec.instances[hf_copy_root(state, member)].name, why);
}

static const char *first_step(const struct hf_status_input *input, uint16_t retained)
{
    uint16_t code = input->state->instances[retained].reason.code;
    if (code == HF_REASON_COPY_FOREIGN)
        return "If the other site was upgraded, first set the same engine.version here. ";
    return code == HF_REASON_OTHER_SITE_SERVES &&
                   !hf_json_bool(hf_other_site_successor(input, retained), "serves")
               ? "If the other site was not promoted, promote this one again to keep every commit. "
               : "";
}

bool hf_other_site_explain_vacancy(const struct hf_status_input *input, uint16_t group,
                                   struct hf_strbuf *text, struct hf_strbuf *hint)
{
    const struct hf_state *state = input->state;
    const char *name = state->spec.instances[group].name;
    uint16_t members[HF_MEMBERS_MAX];
    uint16_t retained = hf_other_site_retained(state, group);
    bool automatic = false;
    if (retained != HF_INSTANCE_NONE)
        say_retained(state, retained, text);
    else
        hf_strbuf_addf(text, "no member of %s replicates from the other site:", name);
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++) {
        const struct hf_instance_spec *spec = &state->spec.instances[members[k]];
        const struct hf_instance_state *one = &state->instances[members[k]];
        bool kept = one->copy.role == HF_COPY_KEPT;
        hf_strbuf_addf(text, "%s %s (%s)", k > 1 ? "," : "",
                       state->spec.nodes[hf_member_node(spec)].name,
                       kept ? "data retained" : hf_member_state(input, members[k]));
        automatic |= !kept && one->wanted && !spec->copies.delay_ms &&
                     !hf_member_is_excused(state, members[k]) &&
                     (!hf_gave_up(one) || one->reason.code == HF_REASON_WAITS_FOR);
    }
    if (automatic)
        return false;
    if (retained != HF_INSTANCE_NONE)
        hf_strbuf_addf(
            hint,
            "%sSave any commits that the other site lacks (docs/how-to/retained-data.md). To "
            "discard them and replicate from that site, run: holdfast rebuild %s",
            first_step(input, retained), name);
    else
        hf_strbuf_addf(hint,
                       "Start or repair a member that has no delay. For details, run: "
                       "holdfast why %s",
                       name);
    return true;
}
