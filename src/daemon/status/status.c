#include "daemon/status/status.h"

#include <stdio.h>

#include "core/companion.h"
#include "core/maintenance.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/patch.h"
#include "daemon/status/remedy.h"
#include "daemon/status/said.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/promotion.h"
#include "daemon/words/reply.h"

bool hf_status_current(const struct hf_status_input *input)
{
    return input->view.condition == HF_CORE_MEMBER;
}

json_t *hf_status_self_json(const struct hf_status_input *input)
{
    static const char *const words[] = {
        [HF_CORE_NO_GROUP] = "no corosync",
        [HF_CORE_NO_QUORUM] = "no quorum",
        [HF_CORE_JOINING] = "joining",
        [HF_CORE_MEMBER] = "up",
    };
    return json_pack("{s:o, s:s}", "name", hf_control_text(input->self_name), "state",
                     words[input->view.condition]);
}

static const char *node_word(const struct hf_status_input *input, uint8_t node)
{
    bool seen = input->view.members >> node & 1;
    if (!hf_status_current(input))
        return seen ? "up" : "not seen";
    if (input->state->nodes[node].up)
        return "up";
    return seen ? "joining" : "down";
}

static json_t *carried_json(const struct hf_state *state, uint8_t node, bool replicas)
{
    json_t *list = json_array();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (state->spec.instances[i].name[0] && state->instances[i].owner == node &&
            hf_is_replica_member(state, i) == replicas)
            (void)json_array_append_new(list,
                                        hf_json_instance(&state->spec, hf_group_served(state, i)));
    return list;
}

/* 0 = not known: without the cluster's state it may have changed since. */
static json_int_t since_json(const struct hf_status_input *input, uint64_t since_ms)
{
    return hf_status_current(input) ? (json_int_t)since_ms : 0;
}

const char *hf_status_network(unsigned network)
{
    return network == HF_STATUS_PRIVATE ? "private" : "public";
}

/* By network: true, false; null = not known. */
static json_t *links_json(const struct hf_status_input *input, uint8_t node)
{
    json_t *json = json_object();
    for (unsigned network = 0; network < HF_STATUS_NETWORKS; network++) {
        bool known = input->links && input->links->known[network] >> node & 1;
        json_t *up = known ? json_boolean(input->links->up[network] >> node & 1) : json_null();
        (void)json_object_set_new(json, hf_status_network(network), up);
    }
    return json;
}

static json_t *node_json(const struct hf_status_input *input, uint8_t node)
{
    const struct hf_state *state = input->state;
    const struct hf_node_spec *spec = &state->spec.nodes[node];
    const struct hf_node_state *now = &state->nodes[node];
    return json_pack(
        "{s:o, s:s, s:s, s:o, s:o, s:o, s:b, s:b, s:b, s:i, s:I, s:o, s:o, s:o, s:o, s:o}", "name",
        hf_json_node(&state->spec, node), "state", node_word(input, node), "role",
        spec->role == HF_ROLE_PASSIVE ? "passive" : "active", "site",
        hf_control_text(spec->site[0] ? spec->site : NULL), "public",
        hf_control_text(spec->public_address), "private", hf_control_text(spec->private_address),
        "drained", now->drained, "quarantined", now->quarantined, "fenced", now->fenced, "failures",
        (int)now->failure_count, "since_ms", since_json(input, hf_status_up_since(input, node)),
        "reason", hf_json_reason(&now->reason, &state->spec), "instances",
        carried_json(state, node, false), "replicas", carried_json(state, node, true), "links",
        links_json(input, node), "capacity", hf_status_capacity_json(input, node));
}

const char *hf_status_phase(const struct hf_status_input *input, uint16_t instance)
{
    instance = hf_group_server(input->state, instance);
    const struct hf_instance_state *now = &input->state->instances[instance];
    if (hf_status_current(input) && hf_is_group(input->state, instance))
        return hf_phase_word(hf_group_wanted(input->state, instance) ? HF_RECOVERING : HF_OFFLINE);
    if (hf_status_current(input))
        return hf_phase_word(hf_phase_of(now));
    if (now->owner != input->self || !input->local)
        return "unknown";
    struct hf_local_view here;
    input->local(input->local_user, instance, &here);
    return here.inspected ? hf_phase_word(here.phase) : "unknown";
}

static const char *priority_word(const struct hf_instance_spec *spec)
{
    if (spec->priority_stated || spec->database_count == 0)
        return NULL;
    for (unsigned d = 0; d < spec->database_count; d++)
        if (spec->databases[d].written_by == HF_WRITER_RUNTIME)
            return "runtime";
    return "tools";
}

/* What this node itself has of it; null when nothing. */
static json_t *here_json(const struct hf_status_input *input, uint16_t instance)
{
    if (!input->local)
        return json_null();
    struct hf_local_view here;
    input->local(input->local_user, instance, &here);
    if (here.inspected && here.phase == HF_OFFLINE && !here.unclean)
        return json_null();
    return json_pack("{s:s, s:I, s:b, s:b, s:b, s:b, s:b, s:b}", "phase",
                     here.inspected ? hf_phase_word(here.phase) : "unknown", "generation",
                     (json_int_t)here.generation, "inspected", here.inspected, "acquired",
                     here.acquired, "mounted", here.mounted, "address_up", here.address_up,
                     "engine_up", here.engine_up, "unclean", here.unclean);
}

static json_t *next_json(const struct hf_status_input *input, uint16_t instance)
{
    if (!hf_status_current(input) || input->state->instances[instance].owner == HF_NODE_NONE ||
        hf_in_maintenance(input->state, instance))
        return json_null();
    return hf_json_node(&input->state->spec, hf_status_next(input, instance));
}

/* Null while the question does not arise. */
static json_t *can_fail_over_json(const struct hf_status_input *input, uint16_t i,
                                  const json_t *next)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[i];
    if (!hf_status_current(input) || now->phase != HF_ONLINE || now->owner == HF_NODE_NONE ||
        !state->nodes[now->owner].up || hf_in_maintenance(state, i) ||
        hf_is_replica_member(state, i))
        return json_null();
    const struct hf_assessment a = hf_status_assess(input, i);
    return json_boolean(json_is_string(next) && hf_owner_can_be_fenced(state, i) &&
                        hf_successor_is_reachable(&a));
}

static json_t *calculation_json(const struct hf_recovery_estimate *expected)
{
    if (!expected->calculated_rate)
        return json_null();
    return json_pack(
        "{s:I, s:I, s:I, s:i, s:i, s:I, s:I, s:I, s:I}", "records",
        (json_int_t)expected->work.records, "read_bytes", (json_int_t)expected->work.read_bytes,
        "write_bytes", (json_int_t)expected->work.write_bytes, "scattered_percent",
        (int)(100 * expected->spread), "correction_percent",
        expected->correction_percent ? (int)expected->correction_percent : 100, "read_bytes_per_s",
        (json_int_t)expected->speed.read, "write_bytes_per_s", (json_int_t)expected->speed.write,
        "scattered_read_bytes_per_s", (json_int_t)expected->speed.scattered_read,
        "scattered_write_bytes_per_s", (json_int_t)expected->speed.scattered_write);
}

/* What would follow if its node failed now, and what that comes from; null = not known. */
static json_t *recovery_json(const struct hf_status_input *input, uint16_t instance)
{
    struct hf_recovery_estimate expected;
    if (!hf_status_current(input) || !input->recovery ||
        !input->recovery(input->local_user, instance, &expected))
        return json_null();
    return json_pack(
        "{s:I, s:I, s:I, s:I, s:I, s:I, s:i, s:i, s:i, s:o}", "total_ms",
        (json_int_t)expected.total_ms, "log_bytes", (json_int_t)expected.log_bytes, "bytes_per_s",
        (json_int_t)expected.rate, "detect_ms", (json_int_t)expected.detect_ms, "takeover_ms",
        (json_int_t)expected.takeover_ms, "start_ms", (json_int_t)expected.start_ms, "rate_samples",
        (int)expected.rate_samples, "takeover_samples", (int)expected.takeover_samples,
        "start_samples", (int)expected.start_samples, "calculation", calculation_json(&expected));
}

void hf_status_add_times(const struct hf_status_input *input, uint16_t instance, json_t *json)
{
    bool assumed;
    uint64_t ms = hf_status_expected_ms(input, instance, &assumed);
    const struct hf_state *state = input->state;
    if (ms && hf_is_member(state, instance)) {
        const struct hf_assessment a = hf_status_assess(input, instance);
        ms = hf_status_next(input, instance) != HF_NODE_NONE && hf_successor_is_reachable(&a) ? ms
                                                                                              : 0;
    }
    const json_t *report = ms ? hf_status_notes_of(input, state->instances[instance].owner) : NULL;
    json_t *detection =
        json_object_get(json_object_get(report, "detection"), state->spec.instances[instance].name);
    (void)json_object_set(json, "recovery_detect_ms",
                          json_is_integer(detection) ? detection : json_null());
    (void)json_object_update_new(
        json, json_pack("{s:o, s:b, s:o, s:o, s:o, s:o}", "recovery_ms",
                        ms ? json_integer((json_int_t)ms) : json_null(), "recovery_assumed",
                        assumed, "recovery_target", hf_status_target_json(input, instance),
                        "patience_ms", hf_status_patience_ms(input, instance), "patience",
                        hf_status_patience_json(input, instance), "awaited",
                        hf_status_awaited_json(input, instance)));
}

/* [{"unit","failover","up"}]; up null: it does not run anywhere, or that is not known. */
static json_t *companions_json(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_companion_spec *companions = hf_companions_of(input->state, i);
    const struct hf_instance_state *now = &input->state->instances[i];
    bool known =
        hf_status_current(input) && now->phase == HF_ONLINE && !hf_companions_wait(input->state, i);
    json_t *list = json_array();
    for (unsigned c = 0; c < hf_companion_count(input->state, i); c++) {
        json_t *up = known ? json_boolean(!(now->companions_down >> c & 1)) : json_null();
        (void)json_array_append_new(list, json_pack("{s:o, s:b, s:o}", "unit",
                                                    hf_control_text(companions[c].unit), "failover",
                                                    companions[c].failover, "up", up));
    }
    return list;
}

/* From the owner's report (modules/settings). */
static void add_pending_restart(const struct hf_status_input *input, uint16_t i, json_t *json)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    const json_t *report = now->phase == HF_ONLINE ? hf_status_notes_of(input, now->owner) : NULL;
    json_t *check = json_copy(
        json_object_get(json_object_get(report, "settings"), input->state->spec.instances[i].name));
    json_t *pending = json_object_get(check, "pending");
    (void)json_object_set_new(json, "pending_restart",
                              json_is_array(pending) ? json_copy(pending) : json_array());
    (void)json_object_update_new(json,
                                 json_pack("{s:O?}", "server", json_object_get(check, "server")));
    (void)json_object_del(check, "server");
    (void)json_object_del(check, "pending");
    (void)json_object_set_new(json, "settings_check", check ? check : json_null());
}

static const char *tls_word(const struct hf_spec *spec, const struct hf_instance_spec *one)
{
    uint8_t mode = hf_spec_tls(spec, one)->mode;
    if (!(hf_engine(one->engine.type)->is & HF_HAS_TLS))
        return NULL;
    return mode == HF_TLS_REQUIRED ? "required" : mode == HF_TLS_ON ? "on" : "off";
}

bool hf_status_fails_over(const struct hf_instance_state *now)
{
    uint16_t cause = now->takeover.cause.code;
    return now->phase != HF_ONLINE && !now->takeover.online_ms &&
           now->takeover.from != now->owner && now->copy.role != HF_COPY_FOLLOWS &&
           cause != HF_REASON_NONE && !hf_reason_planned(cause) && !hf_reason_was_down(cause);
}

/* A replicated instance has its own configuration and the state of its primary. */
static json_t *instance_json(const struct hf_status_input *input, uint16_t named)
{
    const struct hf_state *state = input->state;
    uint16_t i = hf_group_server(state, named);
    const struct hf_instance_spec *spec = &state->spec.instances[named];
    const struct hf_instance_state *now = &state->instances[i];
    const char *address = hf_is_group(state, named) ? spec->address : hf_family_address(state, i);
    json_t *json = json_pack(
        "{s:o, s:s, s:o, s:o, s:o, s:I, s:b, s:I, s:s, s:i, s:o, s:o, s:o}", "name",
        hf_json_instance(&state->spec, named), "phase", hf_status_phase(input, i), "owner",
        hf_json_node(&state->spec, now->owner), "target", hf_json_node(&state->spec, now->target),
        "last_owner", hf_json_node(&state->spec, now->last_owner), "generation",
        (json_int_t)now->generation, "wanted", now->wanted, "since_ms",
        since_json(input, now->since_ms), "engine", hf_engine(spec->engine.type)->word, "priority",
        (int)hf_spec_priority(spec), "priority_word", hf_control_text(priority_word(spec)),
        "address", hf_control_text(address[0] ? address : NULL), "next", next_json(input, i));
    json_t *more = json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:i, s:i, s:I, s:b, s:o}", "recovery", recovery_json(input, i),
        "network_name", hf_control_text(spec->network_name[0] ? spec->network_name : NULL),
        "reason", hf_own_reason_json(&now->reason, &state->spec, i), "detail",
        hf_control_text(now->detail[0] ? hf_said_detail(input, i) : NULL), "here",
        here_json(input, i), "restarts", (int)now->restart_count, "failovers",
        (int)now->failover_count, "retry_ms", (json_int_t)now->retry_ms, "priority_stated",
        spec->priority_stated, "demand", hf_status_demand_json(input, i));
    (void)json_object_set_new(more, "attempt", json_integer(now->attempt));
    (void)json_object_set_new(more, "addresses", hf_family_addresses(state, i));
    hf_status_add_times(input, i, more);
    json_t *size = hf_status_size_json(input, i);
    if (json && more)
        (void)json_object_update(json, more);
    if (json && size)
        (void)json_object_update(json, size);
    if (json)
        (void)json_object_set_new(json, "companions", companions_json(input, i));
    if (json)
        (void)json_object_set_new(json, "could_not", hf_status_could_not_json(input, i));
    (void)json_object_set_new(json, "copy", hf_copies_json(input, i));
    (void)json_object_set_new(json, "space", hf_status_instance_room_json(input, i));
    (void)json_object_set_new(
        json, "storage", json_string(hf_copy_is_replicated(state, i) ? "replicated" : "shared"));
    (void)json_object_set_new(json, "maintenance", json_boolean(hf_in_maintenance(state, i)));
    (void)json_object_update_new(
        json, json_pack("{s:s?, s:b}", "tls", tls_word(&state->spec, spec), "failing_over",
                        hf_group_wanted(state, named) && hf_status_fails_over(now)));
    (void)json_object_set_new(json, "can_fail_over",
                              can_fail_over_json(input, i, json_object_get(json, "next")));
    add_pending_restart(input, i, json);
    json_decref(size);
    json_decref(more);
    return json;
}

static json_t *group_json(const struct hf_status_input *input, uint16_t group)
{
    const struct hf_state *state = input->state;
    const struct hf_takeover *vacancy = &state->instances[group].takeover;
    uint16_t members[HF_MEMBERS_MAX], server = hf_group_server(state, group);
    const struct hf_copy_state *copy = &state->instances[server].copy;
    json_t *json = instance_json(input, group), *list = json_array();
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++) {
        json_t *member = instance_json(input, members[k]);
        (void)json_object_update_new(member, hf_member_json(input, members[k]));
        json_t *all = json_object_get(json, "pending_restart");
        const json_t *own = json_object_get(member, "pending_restart");
        for (size_t n = 0; n < json_array_size(own); n++) {
            json_t *name = json_array_get(own, n);
            if (json_is_string(name) && !hf_json_contains(all, json_string_value(name)))
                (void)json_array_append(all, name);
        }
        (void)json_array_append_new(list, member);
    }
    (void)json_object_update_new(
        json, json_pack("{s:b, s:o}", "wanted", hf_group_wanted(state, group), "members", list));
    (void)json_object_update_new(json, hf_group_roles_json(state, group));
    /* Clients such as holdfast-guard look the leader up in "instances". */
    (void)json_object_set(json_object_get(json, "copy"), "leader", json_object_get(json, "name"));
    if (copy->turn == HF_TURN_GIVES_WAY && copy->successor != server)
        (void)json_object_set_new(
            json, "target",
            hf_json_node(&state->spec, hf_member_node(&state->spec.instances[copy->successor])));
    if (server == group && copy->standby)
        (void)json_object_set_new(
            json, "since_ms",
            json_integer(
                since_json(input, state->instances[hf_copy_leader(state, group)].since_ms)));
    else if (server == group && copy->term)
        (void)json_object_update_new(json,
                                     json_pack("{s:o, s:o, s:I}", "last_owner",
                                               hf_json_node(&state->spec, vacancy->from), "reason",
                                               hf_json_reason(&vacancy->cause, &state->spec),
                                               "since_ms", since_json(input, vacancy->noticed_ms)));
    return json;
}

/* The witness as this node sees it; null = there is none of this kind. */
static json_t *witness_json(const struct hf_status_input *input, const char *kind, const char *name)
{
    const struct hf_status_witness *seen = input->witness;
    if (!name[0] || !seen)
        return json_null();
    return json_pack("{s:o, s:b, s:b, s:o}", kind, hf_control_text(name), "answers", seen->answers,
                     "votes", seen->votes, "text",
                     hf_control_text(seen->text[0] ? seen->text : NULL));
}

static json_t *cluster_json(const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    const struct hf_cluster_spec *spec = &state->spec.cluster;
    bool quorate = input->view.condition >= HF_CORE_JOINING;
    return json_pack("{s:o, s:b, s:b, s:I, s:I, s:b, s:o, s:o, s:i, s:o, s:I, s:I, s:I}", "name",
                     hf_control_text(spec->name[0] ? spec->name : NULL), "quorate", quorate,
                     "current", hf_status_current(input), "votes", (json_int_t)input->view.votes,
                     "expected", (json_int_t)input->view.expected, "witness",
                     spec->witness_disk[0] || spec->witness_host[0], "witness_disk",
                     witness_json(input, "disk", spec->witness_disk), "witness_host",
                     witness_json(input, "host", spec->witness_host), "nodes",
                     __builtin_popcountll(hf_spec_nodes(&state->spec)), "coordinator",
                     hf_json_node(&state->spec, state->coordinator), "config_version",
                     (json_int_t)state->config_version, "decisions", (json_int_t)state->index,
                     "decided_ms", (json_int_t)state->wall_ms);
}

static json_t *with(json_t *json, const char *key, json_t *value)
{
    (void)json_object_set_new(json, key, value);
    return json;
}

/* Which format is in use, and which each node speaks: what an upgrade goes by. */
static json_t *with_format(json_t *json, const char *key, uint16_t format)
{
    if (json)
        (void)json_object_set_new(json, key, json_integer(format));
    return json;
}

json_t *hf_status_json(const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    json_t *nodes = json_array();
    json_t *instances = json_array();
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        if (state->spec.nodes[n].name[0])
            (void)json_array_append_new(
                nodes, with(with_format(node_json(input, n), "speaks", state->nodes[n].speaks),
                            "space", hf_status_node_room_json(input, n)));
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (state->spec.instances[i].name[0] && !hf_is_member(state, i))
            (void)json_array_append_new(instances, hf_is_group(state, i) ? group_json(input, i)
                                                                         : instance_json(input, i));
    json_t *status = json_pack(
        "{s:I, s:o, s:o, s:o, s:o, s:o, s:o, s:o*}", "time_ms", (json_int_t)input->wall_ms,
        "cluster", with_format(cluster_json(input), "format", state->format), "self",
        hf_status_self_json(input), "nodes", nodes, "instances", instances, "last",
        hf_status_last_json(state), "warnings", hf_status_warnings_json(input), "patch",
        hf_status_patch_json(input));
    (void)json_object_set_new(json_object_get(status, "cluster"), "maintenance",
                              json_boolean(hf_cluster_in_maintenance(state)));
    hf_status_add_shipping(input, status);
    hf_status_add_set_aside(input, status);
    return status;
}

json_t *hf_status_reply(const struct hf_status_input *input)
{
    return json_pack("{s:b, s:o, s:o}", "ok", 1, "self", hf_status_self_json(input), "data",
                     hf_status_json(input));
}
