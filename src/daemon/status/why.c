#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "core/maintenance.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/placement.h"
#include "daemon/status/remedy.h"
#include "daemon/status/said.h"
#include "daemon/status/stale.h"
#include "daemon/status/status.h"
#include "daemon/status/warning.h"
#include "daemon/words/hint.h"
#include "daemon/words/json.h"
#include "daemon/words/promotion.h"
#include "daemon/words/reply.h"

struct hf_reason hf_status_obstacle(const struct hf_state *state, uint16_t instance, uint8_t node)
{
    const struct hf_node_state *now = &state->nodes[node];
    if (!(hf_spec_possible(&state->spec, &state->spec.instances[instance]) >> node & 1))
        return hf_reason_node(HF_REASON_NOT_POSSIBLE, node);
    if (!now->up)
        return hf_reason_node(HF_REASON_NODE_DOWN, node);
    if (now->drained)
        return hf_reason_node(HF_REASON_NODE_DRAINED, node);
    if (now->quarantined)
        return hf_reason_node(HF_REASON_NODE_QUARANTINED, node);
    if (state->instances[instance].excluded >> node & 1)
        return hf_reason_node(HF_REASON_NODE_FAILED_HERE, node);
    return hf_status_rule_obstacle(state, instance, node);
}

/* What the decision said of node, when the present state has nothing against it. */
static struct hf_reason rejected_then(const struct hf_instance_state *now, uint8_t node)
{
    for (unsigned r = 0; r < now->takeover.rejection_count && r < HF_REJECTIONS_MAX; r++)
        if (now->takeover.rejections[r].node == node)
            return now->takeover.rejections[r].reason;
    return hf_reason_make(HF_REASON_NONE);
}

/* Why node does not run it; for one that is not served, what was found when it was tried. */
static struct hf_reason against(const struct hf_state *state, uint16_t instance, uint8_t node)
{
    const struct hf_instance_state *now = &state->instances[instance];
    struct hf_reason reason = hf_status_obstacle(state, instance, node);
    bool out = now->phase == HF_STRANDED || now->phase == HF_FAILED;
    bool vague = reason.code == HF_REASON_NONE || reason.code == HF_REASON_NODE_FAILED_HERE;
    struct hf_reason then =
        out && vague ? rejected_then(now, node) : hf_reason_make(HF_REASON_NONE);
    return then.code == HF_REASON_NONE ? reason : then;
}

/* Why node does not run it, as JSON: also what only that node itself can know. */
static json_t *against_json(const struct hf_status_input *input, uint16_t instance, uint8_t node,
                            const struct hf_reason *reason)
{
    const struct hf_spec *spec = &input->state->spec;
    json_t *use =
        reason->code == HF_REASON_NONE ? hf_status_in_use_json(input, instance, node) : NULL;
    return use ? use : hf_json_reason(reason, spec);
}

static json_t *candidate_json(const struct hf_status_input *input, uint16_t instance, uint8_t node,
                              uint8_t next)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[instance];
    bool owner = node == now->owner;
    struct hf_reason reason =
        owner ? hf_reason_make(HF_REASON_NONE) : against(state, instance, node);
    if (!owner && reason.code == HF_REASON_NONE && input->lacks)
        reason = hf_reason_node(input->lacks(input->local_user, instance, node), node);
    json_t *why = against_json(input, instance, node, &reason);
    const char *role = owner                ? "owner"
                       : !json_is_null(why) ? "not"
                       : node == next       ? "next"
                                            : "could";
    json_t *json = json_pack("{s:o, s:s, s:o}", "node", hf_json_node(&state->spec, node), "role",
                             role, "reason", why);
    if (now->phase != HF_ONLINE && now->wanted)
        hf_warning_advise(input, json, &reason, instance);
    return json;
}

static json_t *candidates_json(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_state *state = input->state;
    json_t *list = json_array();
    bool owned = state->instances[instance].owner != HF_NODE_NONE;
    uint8_t next = owned ? hf_status_next(input, instance) : HF_NODE_NONE;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        if (state->spec.nodes[n].name[0] && (!hf_is_member(state, instance) ||
                                             n == hf_member_node(&state->spec.instances[instance])))
            (void)json_array_append_new(list, candidate_json(input, instance, n, next));
    return list;
}

/* Appends {"time_ms","kind","text"} and returns it, borrowed. */
__attribute__((format(printf, 4, 5))) static json_t *
entry(json_t *list, uint64_t time_ms, const char *kind, const char *format, ...)
{
    char text[HF_ERROR_TEXT_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    json_t *json = json_pack("{s:I, s:s, s:o}", "time_ms", (json_int_t)time_ms, "kind", kind,
                             "text", hf_control_text(text));
    (void)json_array_append_new(list, json);
    return json;
}

static void took(json_t *json, uint64_t ms)
{
    (void)json_object_set_new(json, "took_ms", json_integer((json_int_t)ms));
}

/* The last parts of a stable device path: enough to know it by. */
static const char *short_device(const char *device)
{
    const char *slash = strrchr(device, '/');
    return slash && slash[1] ? slash + 1 : device;
}

/* While a start is under way no outage tells when people asked for it. 0 = they did not. */
static uint64_t asked_online_ms(const struct hf_state *state, uint16_t i)
{
    const struct hf_takeover *takeover = &state->instances[i].takeover;
    const struct hf_history_record *record;
    for (uint64_t age = 0; (record = hf_history_at(state, age)) != NULL; age++) {
        if (record->instance == i && record->type == HF_CHANGE_WANTED &&
            record->reason.code == HF_REASON_REQUESTED_ONLINE &&
            record->wall_ms <= takeover->decided_ms)
            return record->wall_ms;
    }
    return 0;
}

static void tell_cause(const struct hf_state *state, uint16_t i, json_t *list)
{
    const struct hf_takeover *takeover = &state->instances[i].takeover;
    char text[HF_ERROR_TEXT_MAX];
    hf_cause_text(&takeover->cause, &state->spec, text, sizeof(text));
    struct hf_outage outage = hf_takeover_outage(state, i);
    uint64_t wanted_ms = takeover->online_ms ? outage.wanted_ms : asked_online_ms(state, i);
    bool undated = outage.undated || (!outage.ms && hf_reason_undated(takeover->cause.code));
    bool was_offline = wanted_ms > takeover->noticed_ms; /* that stop is no part of this start */
    if (takeover->noticed_ms && text[0])
        (void)entry(list, was_offline ? wanted_ms : takeover->noticed_ms, "noticed", "%s%s", text,
                    undated ? " (time of detection; the start of the outage is unknown)" : "");
    uint32_t stop_ms = takeover->timings[HF_TIMING_STOP];
    if (stop_ms && !was_offline && !undated)
        took(entry(list, takeover->decided_ms, "stopped",
                   "stopped on %s and released all resources",
                   hf_name_node(&state->spec, takeover->from)),
             stop_ms);
}

static void tell_choice(const struct hf_state *state, uint16_t i, json_t *list)
{
    const struct hf_takeover *takeover = &state->instances[i].takeover;
    char text[HF_ERROR_TEXT_MAX];
    hf_choice_text(&takeover->choice, &takeover->cause, &state->spec, text, sizeof(text));
    if (!text[0])
        (void)snprintf(text, sizeof(text), "%s was selected",
                       hf_name_node(&state->spec, takeover->to));
    struct hf_promotion promotion;
    bool skips = hf_promotion_before(state, i, state->history_count, &promotion) &&
                 state->history[promotion.record % HF_HISTORY_MAX].reason.code ==
                     HF_REASON_PROMOTED_CONFLICT;
    json_t *json = entry(list, takeover->decided_ms, "decided", "%s%s", text,
                         skips ? " although its rows conflict with the log, so it might lack "
                                 "acknowledged changes"
                               : "");
    (void)json_object_set_new(json, "rejected", hf_json_rejections(takeover, &state->spec));
}

static void tell_reservation(const struct hf_state *state, uint16_t i, json_t *list, uint64_t at_ms)
{
    const struct hf_instance_state *now = &state->instances[i];
    const struct hf_takeover *takeover = &now->takeover;
    const char *from = hf_name_node(&state->spec, takeover->from);
    uint32_t before = now->generation > 0 ? now->generation - 1 : 0;
    json_t *json = NULL;
    if (takeover->preempted_key && takeover->from != HF_NODE_NONE && takeover->from != takeover->to)
        json = entry(list, at_ms, "reservation", "reservation taken from %s (generation %u -> %u)",
                     from, before, now->generation);
    else
        json = entry(list, at_ms, "reservation", "reservation taken (generation %u -> %u); %s",
                     before, now->generation,
                     takeover->preempted_key ? "a previous owner had reserved the disk"
                                             : "the disk was not reserved");
    took(json, takeover->timings[HF_TIMING_ACQUIRE]);
    if (!takeover->preempted_key)
        return;
    char key[32];
    (void)snprintf(key, sizeof(key), "0x%016" PRIx64, takeover->preempted_key);
    (void)json_object_set_new(json, "preempted_key", json_string(key));
}

static void tell_mounts(const struct hf_instance_spec *spec, json_t *list, uint64_t at_ms,
                        uint32_t mount_ms)
{
    for (unsigned d = 0; d < spec->disk_count && d < HF_DISKS_MAX; d++) {
        const struct hf_disk_spec *disk = &spec->disks[d];
        if (disk->mount[0])
            took(entry(list, at_ms, "mounted", "%s mounted (%s)", disk->mount,
                       short_device(disk->device)),
                 mount_ms);
    }
}

/* The steps of the takeover with the times at which they ended. Disks and address come up side by
 * side; the engine starts when both are there. A restart in place has the last step only. */
static void tell_steps(const struct hf_state *state, uint16_t i, json_t *list)
{
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    const struct hf_takeover *takeover = &state->instances[i].takeover;
    const uint32_t *timings = takeover->timings;
    bool ended = takeover->online_ms != 0;
    bool promoted = takeover->choice.code == HF_REASON_PROMOTED_IN_PLACE;
    bool in_place = (promoted || takeover->from == takeover->to) && timings[HF_TIMING_ACQUIRE] == 0;
    const char *own = hf_family_address(state, i);
    uint64_t at_ms = takeover->decided_ms;
    if (!in_place && spec->disk_count > 0 && (ended || timings[HF_TIMING_ACQUIRE])) {
        at_ms += timings[HF_TIMING_ACQUIRE];
        if (hf_spec_keyed(&state->spec, i))
            tell_reservation(state, i, list, at_ms);
    }
    uint64_t mounted_ms = at_ms + timings[HF_TIMING_MOUNT];
    uint64_t address_ms = at_ms + timings[HF_TIMING_ADDRESS];
    bool address = !in_place && own[0] && (ended || timings[HF_TIMING_ADDRESS]);
    if (address && address_ms < mounted_ms)
        took(entry(list, address_ms, "address", "address %s up", own), timings[HF_TIMING_ADDRESS]);
    if (!in_place && (ended || timings[HF_TIMING_MOUNT]))
        tell_mounts(spec, list, mounted_ms, timings[HF_TIMING_MOUNT]);
    if (address && address_ms >= mounted_ms)
        took(entry(list, address_ms, "address", "address %s up", own), timings[HF_TIMING_ADDRESS]);
    at_ms = mounted_ms > address_ms ? mounted_ms : address_ms;
    if (ended || timings[HF_TIMING_ENGINE])
        took(entry(list, at_ms + timings[HF_TIMING_ENGINE], "recovered",
                   promoted ? "the server accepts writes" : "server started and finished recovery"),
             timings[HF_TIMING_ENGINE]);
    if (ended)
        took(entry(list, takeover->online_ms, "online", "online: %s is serving clients",
                   hf_name_node(&state->spec, takeover->to)),
             timings[HF_TIMING_TOTAL]);
}

static void tell_failed_takeover(const struct hf_state *state, uint16_t i, json_t *list)
{
    const struct hf_history_record *first = hf_history_failed_takeover(state, i);
    char text[HF_ERROR_TEXT_MAX];
    if (!first)
        return;
    hf_cause_text(&first->reason, &state->spec, text, sizeof(text));
    (void)entry(list, first->wall_ms, "tried", "%s; %s was selected to take over", text,
                hf_name_node(&state->spec, first->node));
}

/* An administrator can promote a replica long after the primary was lost. */
static void tell_beginning(const struct hf_state *state, uint16_t i, const struct hf_outage *outage,
                           json_t *list)
{
    const struct hf_takeover *takeover = &state->instances[i].takeover;
    struct hf_promotion promotion;
    char text[HF_ERROR_TEXT_MAX];
    if (outage->detect_ms)
        (void)entry(list, takeover->online_ms + outage->blocked_ms - outage->ms, "silent",
                    "last sign of life");
    if (!hf_promotion_before(state, i, state->history_count, &promotion) || promotion.planned ||
        promotion.lost_ms >= takeover->noticed_ms || promotion.cause.code == takeover->cause.code)
        return;
    hf_cause_text(&promotion.cause, &state->spec, text, sizeof(text));
    (void)entry(list, promotion.lost_ms, "lost", "the primary stopped serving: %s", text);
}

static json_t *timeline_json(const struct hf_state *state, uint16_t i)
{
    json_t *list = json_array();
    const struct hf_instance_state *now = &state->instances[i];
    struct hf_outage outage = hf_takeover_outage(state, i);
    if (now->takeover.to != HF_NODE_NONE)
        tell_beginning(state, i, &outage, list);
    tell_failed_takeover(state, i, list);
    if (now->takeover.to == HF_NODE_NONE || now->takeover.decided_ms == 0)
        return list;
    tell_cause(state, i, list);
    tell_choice(state, i, list);
    tell_steps(state, i, list);
    if (outage.blocked_ms)
        took(entry(list, now->takeover.online_ms + outage.blocked_ms, "commits",
                   "commits stopped waiting for a replica to catch up"),
             outage.blocked_ms);
    return list;
}

/* Why a node cannot say how things are. */
static const char *what_is_missing(const struct hf_status_input *input)
{
    switch (input->view.condition) {
    case HF_CORE_NO_GROUP:
        return "has no connection to corosync";
    case HF_CORE_NO_QUORUM:
        return "has no quorum";
    case HF_CORE_JOINING:
        return "has not joined the cluster yet";
    case HF_CORE_MEMBER:
        break;
    }
    return "is a member";
}

/* "msgbox runs on db3": what is the case, without time and reason. */
static json_t *what_json(const struct hf_status_input *input, uint16_t named)
{
    uint16_t i = hf_group_server(input->state, named);
    const struct hf_spec *spec = &input->state->spec;
    const struct hf_instance_state *now = &input->state->instances[i];
    const char *name = spec->instances[named].name;
    const char *owner = hf_name_node(spec, now->owner);
    char text[HF_ERROR_TEXT_MAX];
    if (!hf_status_current(input))
        (void)snprintf(text, sizeof(text),
                       "%s: %s %s and cannot determine where the instance is running; its last "
                       "known owner was %s",
                       name, input->self_name, what_is_missing(input), owner);
    else if (now->phase == HF_ONLINE && i != named && hf_is_standby_leader(input->state, i))
        (void)snprintf(text, sizeof(text), "%s is a standby with its leader on %s", name, owner);
    else if (now->phase == HF_ONLINE)
        (void)snprintf(text, sizeof(text), "%s runs on %s", name, owner);
    else if (now->owner != HF_NODE_NONE && now->phase != HF_STRANDED)
        (void)snprintf(text, sizeof(text), "%s is %s on %s", name, hf_phase_word(hf_phase_of(now)),
                       owner);
    else
        (void)snprintf(text, sizeof(text), "%s is %s", name, hf_phase_word(hf_phase_of(now)));
    return hf_control_text(text);
}

/* Why it is so. Online, that is the cause of the last takeover; otherwise the reason of the phase.
 * Where the first one to take over failed, what it all began with comes first. */
static json_t *because_json(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *now = &state->instances[i];
    bool online = now->phase == HF_ONLINE && now->takeover.cause.code != HF_REASON_NONE;
    json_t *last = online ? hf_own_cause_json(&now->takeover.cause, &state->spec, i)
                          : hf_own_reason_json(&now->reason, &state->spec, i);
    const struct hf_history_record *first = hf_history_failed_takeover(state, i);
    const char *then = json_string_value(json_object_get(last, "text"));
    char began[HF_ERROR_TEXT_MAX], text[2 * HF_ERROR_TEXT_MAX];
    if (!first || !then)
        return last;
    hf_cause_text(&first->reason, &state->spec, began, sizeof(began));
    (void)snprintf(text, sizeof(text), "%.400s; %.64s failed to take over; %.400s", began,
                   hf_name_node(&state->spec, first->node), then);
    (void)json_object_set_new(last, "text", hf_control_text(text));
    if (online)
        (void)json_object_set_new(last, "code", json_string(hf_reason_word(first->reason.code)));
    return last;
}

/* Where a person can work on the disk of what is offline, and how it can be elsewhere. */
static void add_reserved(const struct hf_status_input *input, uint16_t i, char *hint, size_t room)
{
    const struct hf_state *state = input->state;
    const char *device = state->spec.instances[i].disks[0].device;
    uint8_t node = hf_reservation_node(input, i);
    size_t used = strlen(hint);
    if (node == HF_NODE_NONE)
        return;
    const char *name = hf_name_node(&state->spec, node);
    if (state->nodes[node].up)
        (void)snprintf(
            hint + used, room - used,
            "%sThe disk stays reserved for %s and can be mounted or repaired only on that node.",
            used ? ". " : "", name);
    else
        (void)snprintf(
            hint + used, room - used,
            "%sThe disk stays reserved for %s, which is down. To work on the disk from another "
            "node, first make sure that the failed node is powered off, then run on the other "
            "node: sg_turs --number=9 %s; sg_persist -n --out --register-ignore --param-sark=0x1 "
            "%s; sg_persist -n --out --clear --param-rk=0x1 %s",
            used ? ". " : "", name, device, device, device);
}

static json_t *hint_json(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[hf_group_server(state, i)];
    char hint[HF_ERROR_TEXT_MAX] = "";
    if (now->phase == HF_ONLINE)
        return json_null();
    struct hf_strbuf HF_STRBUF_CLEANUP wait;
    hf_strbuf_init(&wait);
    hf_remedy_say_room(state, hf_group_server(state, i), &wait);
    if (wait.length)
        return hf_control_text(wait.data);
    struct hf_reason reason =
        now->stamp.refused ? hf_reason_node(HF_REASON_DATA_OLDER, now->last_owner) : now->reason;
    if (hf_copy_is_replicated(state, i) && reason.code == HF_REASON_NO_OWNER_LEFT) {
        i = hf_group_server(state, i);
        reason = hf_status_to_mend(state, i);
    }
    (void)hf_hint_text(&reason, &state->spec, i, hint, sizeof(hint));
    if (!now->wanted)
        add_reserved(input, i, hint, sizeof(hint));
    if (!hint[0])
        return json_null();
    json_auto_t *checked = json_pack("{s:o}", "hint", hf_control_text(hint));
    hf_warning_check(input, checked, hf_hint_command(&reason, i));
    return json_incref(json_object_get(checked, "hint"));
}

/* Whether the node it left was cut off from the disks, and how; null when it was not in question: a
 * node that stopped it as asked has only left its key there, and one that starts it again replaces
 * its own. */
static json_t *fenced_json(const struct hf_state *state, uint16_t i)
{
    const struct hf_takeover *takeover = &state->instances[i].takeover;
    bool left = takeover->from < HF_NODES_MAX && takeover->from != takeover->to;
    if (takeover->preempted_key == 0 || state->spec.cluster.preempt || !left ||
        takeover->timings[HF_TIMING_STOP] || hf_takeover_planned(takeover))
        return json_null();
    return json_pack("{s:o, s:s}", "node", hf_json_node(&state->spec, takeover->from), "by",
                     "reservation");
}

json_t *hf_why_json(const struct hf_status_input *input, uint16_t named)
{
    const struct hf_state *state = input->state;
    uint16_t instance = hf_group_server(state, named);
    const struct hf_instance_state *now = &state->instances[instance];
    bool current = hf_status_current(input);
    struct hf_outage outage = hf_takeover_outage(state, instance);
    json_t *size = hf_status_size_json(input, instance);
    json_t *json = json_pack(
        "{s:I, s:o, s:s, s:b, s:o, s:o, s:o, s:I, s:I, s:o, s:b, s:I, s:o, s:o, s:o, s:I, s:o}",
        "time_ms", (json_int_t)input->wall_ms, "instance", hf_json_instance(&state->spec, instance),
        "phase", hf_status_phase(input, instance), "wanted", now->wanted, "what",
        what_json(input, named), "because", because_json(state, instance), "owner",
        hf_json_node(&state->spec, now->owner), "generation", (json_int_t)now->generation,
        "since_ms", (json_int_t)now->since_ms, "timeline", timeline_json(state, instance),
        "planned", hf_outage_was_planned(state, instance), "outage_ms",
        (json_int_t)(outage.blocked ? 0 : outage.ms), "fenced", fenced_json(state, instance),
        "detail", hf_control_text(now->detail[0] ? now->detail : NULL), "nodes",
        current ? candidates_json(input, instance) : json_array(), "retry_ms",
        (json_int_t)now->retry_ms, "hint", hint_json(input, now->wanted ? instance : named));
    if (json && size)
        (void)json_object_update(json, size);
    json_decref(size);
    if (json)
        (void)json_object_set_new(json, "fence_attempts", hf_status_attempts_json(state, instance));
    (void)json_object_set_new(json, "failures", hf_status_failures_json(input, instance));
    (void)json_object_set_new(json, "failover", hf_status_failover_json(input, instance));
    hf_status_add_times(input, instance, json);
    (void)json_object_set_new(json, "last_vote", json_boolean(hf_status_last_vote(input)));
    hf_status_add_said(input, instance, json);
    hf_status_add_condition(input, instance, json);
    hf_copies_why(input, instance, json);
    char forced[HF_ERROR_TEXT_MAX];
    if (hf_said_forced(input, instance, 0, forced, sizeof(forced)))
        (void)json_object_set_new(json, "forced_stop", hf_control_text(forced));
    if (hf_is_group(state, named))
        hf_members_why(input, named, json);
    (void)json_object_set_new(json, "maintenance", json_boolean(hf_in_maintenance(state, named)));
    if (hf_in_maintenance(state, named))
        (void)json_object_set_new(
            json, "hint",
            json_sprintf("To resume supervision, run: holdfast maintenance off %s",
                         state->spec.instances[hf_copy_root(state, named)].name));
    return json;
}
