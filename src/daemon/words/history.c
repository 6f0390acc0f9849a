#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/json.h"
#include "daemon/words/group.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "daemon/words/promotion.h"
#include "daemon/words/reply.h"

/* What happened, without its reason. */
static void flags_text(const char *node, uint64_t flags, char *text, size_t room)
{
    if (flags & HF_FLAG_QUARANTINED)
        (void)snprintf(text, room, "%s quarantined", node);
    else if (flags & HF_FLAG_DRAINED)
        (void)snprintf(text, room, "%s drained", node);
    else if (flags & HF_FLAG_FENCED)
        (void)snprintf(text, room, "%s confirmed fenced", node);
    else
        (void)snprintf(text, room, "%s in service", node);
}

static void assign_text(const struct hf_spec *spec, const struct hf_history_record *record,
                        char *text, size_t room)
{
    const char *node = hf_name_node(spec, record->node);
    bool same = record->node2 == HF_NODE_NONE || record->node2 == record->node ||
                hf_reason_was_down(record->reason.code);
    if (same)
        (void)snprintf(text, room, "started on %s (generation %u)", node, record->generation);
    else
        (void)snprintf(text, room, "%s takes over from %s (generation %u)", node,
                       hf_name_node(spec, record->node2), record->generation);
}

static void stop_text(const struct hf_spec *spec, const struct hf_history_record *record,
                      char *text, size_t room)
{
    if (record->node == HF_NODE_NONE)
        (void)snprintf(text, room, "stopping on %s", hf_name_node(spec, record->node2));
    else
        (void)snprintf(text, room, "stopping on %s to move to %s",
                       hf_name_node(spec, record->node2), hf_name_node(spec, record->node));
}

static void power_text(const char *node, const struct hf_history_record *record, char *text,
                       size_t room)
{
    if (record->number & HF_FLAG_FENCED)
        (void)snprintf(text, room, "%s is fenced (powered off)", node);
    else if (record->reason.code == HF_REASON_PATH_IS_SHUT)
        (void)snprintf(text, room, "%s is fenced from the disks", node);
    else if (record->reason.code >= HF_REASON_PATH_BEGINS &&
             record->reason.code <= HF_REASON_PATH_LEFT_SHUT)
        (void)snprintf(text, room, "storage fencing of %s", node);
    else if (record->phase == HF_POWER_OFF)
        (void)snprintf(text, room, "power-off of %s requested", node);
    else if (record->phase == HF_POWER_ON)
        (void)snprintf(text, room, "power-on of %s requested", node);
    else
        (void)snprintf(text, room, "power state of %s left unchanged", node);
}

static void patch_text(const char *node, uint64_t number, char *text, size_t room)
{
    static const char *const words[HF_PATCH_OPS] = {
        [HF_PATCH_OP_START] = "started",  [HF_PATCH_OP_PAUSE] = "paused",
        [HF_PATCH_OP_RESUME] = "resumed", [HF_PATCH_OP_ABORT] = "aborted",
        [HF_PATCH_OP_FAIL] = "stopped",   [HF_PATCH_OP_END] = "finished"};
    uint8_t op = (uint8_t)number;
    if (op < HF_PATCH_OPS && words[op])
        (void)snprintf(text, room, "patch run %s", words[op]);
    else
        (void)snprintf(text, room, "patch run: %s %s", node,
                       op == HF_PATCH_OP_STEP ? hf_patch_step_word((uint8_t)(number >> 8))
                                              : "stays drained");
}

static const char *copy_text(const struct hf_history_record *record)
{
    static const char *const texts[HF_COPY_CHANGES] = {
        [HF_COPY_STAND] = "is no longer synchronized",
        [HF_COPY_GIVE_WAY] = "is stepping down as primary",
        [HF_COPY_STAY] = "remains the primary",
        [HF_COPY_PROMOTE] = "promoted",
        [HF_COPY_ANEW] = "is being rebuilt",
        [HF_COPY_SET_ASIDE] = "is being rebuilt",
        [HF_COPY_PUT_BACK] = "restarts with its previous data",
        [HF_COPY_KEEP] = "stopped with its data retained",
        [HF_COPY_DEMOTE] = "demoted",
        [HF_COPY_VACATE] = "is no longer the primary",
        [HF_COPY_ADOPT] = "is the first primary",
        [HF_COPY_RECHECK] = "is being checked to confirm that it is still synchronized",
        [HF_COPY_COMPARE] = "is being checked for commits that the primary lacks",
        [HF_COPY_REWIND] = "is being rewound",
        [HF_COPY_FOLLOWED] = "has caught up with the new primary",
        [HF_COPY_LEAD] = "replicates from the other site",
        [HF_COPY_REJOIN] = "is rejoining the other site",
        [HF_COPY_SURE] = "runs as primary without confirmation from the other site"};
    if (record->phase == HF_COPY_STAND && record->number == HF_STAND_SAFE)
        return "is synchronized";
    return record->phase < HF_COPY_CHANGES && texts[record->phase] ? texts[record->phase]
                                                                   : "changed";
}

static const char *wanted_text(uint16_t code)
{
    switch (code) {
    case HF_REASON_REQUESTED_ONLINE:
        return "start requested";
    case HF_REASON_REQUESTED_OFFLINE:
        return "stop requested";
    default:
        return "retrying";
    }
}

void hf_record_text(const struct hf_state *state, const struct hf_history_record *record,
                    char *text, size_t room)
{
    const struct hf_spec *spec = &state->spec;
    const char *node = hf_name_node(spec, record->node);
    switch ((enum hf_change_type)record->type) {
    case HF_CHANGE_REGIME:
        (void)snprintf(text, room, "%d %s the cluster, with %s as coordinator",
                       __builtin_popcountll(record->number),
                       __builtin_popcountll(record->number) == 1 ? "node forms" : "nodes form",
                       node);
        return;
    case HF_CHANGE_CLUSTER:
        (void)snprintf(text, room, "the cluster was created");
        return;
    case HF_CHANGE_NODE_ADD:
        (void)snprintf(text, room, "%s joined the cluster", node);
        return;
    case HF_CHANGE_NODE_REMOVE:
        (void)snprintf(text, room, "%s left the cluster", node);
        return;
    case HF_CHANGE_FORCE:
        (void)snprintf(text, room, "the surviving nodes continue with forced quorum");
        return;
    case HF_CHANGE_NODE_UP:
        (void)snprintf(text, room, "%s is up", node);
        return;
    case HF_CHANGE_NODE_LOST:
        (void)snprintf(text, room, "%s is lost", node);
        return;
    case HF_CHANGE_NODE_FLAGS:
        flags_text(node, record->number, text, room);
        return;
    case HF_CHANGE_ASSIGN:
        assign_text(spec, record, text, room);
        return;
    case HF_CHANGE_GOAL_STOP:
        stop_text(spec, record, text, room);
        return;
    case HF_CHANGE_CLEARED:
        (void)snprintf(text, room, "stopped on %s", hf_name_node(spec, record->node2));
        return;
    case HF_CHANGE_PHASE:
        if (record->phase == HF_STRANDED && hf_is_member(state, record->instance))
            (void)snprintf(text, room, "waiting to start");
        else
            (void)snprintf(text, room, "%s",
                           record->phase < HF_PHASE_COUNT
                               ? hf_phase_word((enum hf_phase)record->phase)
                               : "unknown");
        return;
    case HF_CHANGE_RESTART:
        (void)snprintf(text, room, "server restarted on %s", hf_name_node(spec, record->node2));
        return;
    case HF_CHANGE_EXCLUDE:
        (void)snprintf(text, room, "will not be retried on %s", node);
        return;
    case HF_CHANGE_WANTED:
        (void)snprintf(text, room, "%s", wanted_text(record->reason.code));
        return;
    case HF_CHANGE_CONFIG:
        (void)snprintf(text, room, "the configuration was changed");
        return;
    case HF_CHANGE_REFUSED:
        (void)snprintf(text, room, "a command was refused");
        return;
    case HF_CHANGE_NOTED:
        (void)snprintf(text, room, "a command made no changes");
        return;
    case HF_CHANGE_FORMAT:
        (void)snprintf(text, room, "cluster state format %u is in use", (unsigned)record->number);
        return;
    case HF_CHANGE_COMPANION:
        (void)snprintf(text, room, "a companion service %s",
                       record->reason.code == HF_REASON_COMPANION_BACK ? "is running again"
                                                                       : "is down");
        return;
    case HF_CHANGE_POWER:
        power_text(node, record, text, room);
        return;
    case HF_CHANGE_PATCH:
        patch_text(node, record->number, text, room);
        return;
    case HF_CHANGE_COPY:
        (void)snprintf(text, room, "%s", copy_text(record));
        return;
    case HF_CHANGE_STAMP:
        (void)snprintf(text, room, "allowed to start on older or replaced data");
        return;
    case HF_CHANGE_MAINTENANCE:
        (void)snprintf(text, room, "supervision %s%s",
                       record->phase == HF_MAINTENANCE_ON ? "suspended" : "resumed",
                       record->instance == HF_INSTANCE_NONE ? " for all instances" : "");
        return;
    case HF_CHANGE_OPERATION:
        (void)snprintf(
            text, room, "%s (operation %u) %s",
            hf_operation_types[record->phase < HF_OPERATION_KINDS ? record->phase : 0].word,
            record->generation,
            record->number ? hf_operation_state_word((uint8_t)record->number) : "started");
        return;
    case HF_CHANGE_MEASURED: /* stand in no history */
    case HF_CHANGE_HEIR:
    case HF_CHANGE_NONE:
    case HF_CHANGE_TYPES:
        break;
    }
    (void)snprintf(text, room, "unknown change (recorded by a newer Holdfast version)");
}

/* Whether an instance came online because people wanted it to: then nothing had failed. Also when
 * it had never run. */
static bool was_planned(const struct hf_state *state, uint64_t n, uint64_t oldest)
{
    const struct hf_history_record *online = &state->history[n % HF_HISTORY_MAX];
    struct hf_promotion promotion;
    if (hf_promotion_before(state, online->instance, n, &promotion))
        return promotion.planned;
    while (n-- > oldest) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        bool cause = record->type == HF_CHANGE_ASSIGN || record->type == HF_CHANGE_RESTART;
        if (cause && record->instance == online->instance)
            return hf_reason_planned(record->reason.code);
    }
    return false;
}

static void add_outage(const struct hf_state *state, uint64_t n, uint64_t oldest, json_t *json)
{
    const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
    struct hf_outage outage = hf_history_outage(state, n);
    bool planned = !outage.failed && was_planned(state, n, oldest);
    (void)json_object_set_new(json, "outage_ms", json_integer((json_int_t)outage.ms));
    (void)json_object_set_new(json, "phases", hf_phases_json(record->timings, &outage));
    (void)json_object_set_new(json, "blocked_ms", json_integer((json_int_t)outage.blocked_ms));
    (void)json_object_set_new(json, "planned", json_boolean(planned));
}

/* What the time of the n-th record does not say. */
static const char *time_text(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
    bool online = record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE;
    if (hf_history_late(state, n))
        return " (recorded late: this happened while the cluster could not make decisions)";
    if (record->type == HF_CHANGE_CLEARED && hf_history_undated(state, n))
        return " (exact time unknown)";
    if (online && !hf_record_is_of_replica(state, n) && hf_history_outage(state, n).undated)
        return "; the length of the outage is unknown";
    return "";
}

static json_t *choice_json(const struct hf_history_record *record, const struct hf_spec *spec)
{
    char text[HF_ERROR_TEXT_MAX];
    json_t *json = hf_json_reason(&record->choice, spec);
    hf_choice_text(&record->choice, &record->reason, spec, text, sizeof(text));
    if (json_is_object(json))
        (void)json_object_set_new(json, "text", hf_control_text(text));
    return json;
}

static json_t *record_json(const struct hf_state *state, uint64_t n, uint64_t oldest)
{
    const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
    const struct hf_spec *spec = &state->spec;
    char text[HF_ERROR_TEXT_MAX];
    hf_record_text(state, record, text, sizeof(text));
    size_t used = strlen(text);
    (void)snprintf(text + used, sizeof(text) - used, "%s", time_text(state, n));
    bool online = record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE;
    json_t *json = json_pack(
        "{s:I, s:I, s:s, s:o, s:o, s:o, s:I, s:o, s:o, s:o}", "index", (json_int_t)record->index,
        "time_ms", (json_int_t)record->wall_ms, "kind",
        hf_change_word((enum hf_change_type)record->type), "instance",
        hf_json_instance(spec, record->instance), "node", hf_json_node(spec, record->node), "from",
        hf_json_node(spec, record->node2), "generation", (json_int_t)record->generation, "text",
        hf_control_text(text), "reason",
        record->type == HF_CHANGE_ASSIGN
            ? hf_own_cause_json(&record->reason, spec, record->instance)
            : hf_own_reason_json(&record->reason, spec, record->instance),
        "choice", choice_json(record, spec));
    struct hf_promotion promotion;
    if (hf_promotion_at(state, n, &promotion))
        (void)json_object_set_new(json, "promotion",
                                  json_pack("{s:b, s:o, s:o, s:o}", "planned", promotion.planned,
                                            "replaces", hf_json_instance(spec, promotion.former),
                                            "from", hf_json_node(spec, promotion.from), "node",
                                            hf_json_node(spec, record->node2)));
    bool starts = record->type == HF_CHANGE_ASSIGN || record->type == HF_CHANGE_RESTART;
    if ((online || starts) && hf_record_is_of_replica(state, n))
        (void)json_object_set_new(json, "replica", json_true());
    else if (json && online)
        add_outage(state, n, oldest, json);
    if (json && starts)
        (void)json_object_set_new(json, "planned",
                                  json_boolean(hf_reason_planned(record->reason.code)));
    return json;
}

/* Records about nodes and the cluster carry no instance; a change's unused field may be 0. */
static bool concerns(const struct hf_state *state, const struct hf_history_record *record,
                     uint16_t instance)
{
    if (instance == HF_INSTANCE_NONE)
        return true;
    switch ((enum hf_change_type)record->type) {
    case HF_CHANGE_ASSIGN:
    case HF_CHANGE_GOAL_STOP:
    case HF_CHANGE_CLEARED:
    case HF_CHANGE_PHASE:
    case HF_CHANGE_RESTART:
    case HF_CHANGE_EXCLUDE:
    case HF_CHANGE_WANTED:
    case HF_CHANGE_COMPANION:
    case HF_CHANGE_REFUSED:
    case HF_CHANGE_COPY:
    case HF_CHANGE_STAMP:
    case HF_CHANGE_NOTED:
        return record->instance == instance || hf_group_of(state, record->instance) == instance;
    case HF_CHANGE_OPERATION:
        return record->instance < HF_INSTANCES_MAX &&
               hf_copy_root(state, record->instance) == hf_copy_root(state, instance);
    case HF_CHANGE_MAINTENANCE:
        return record->instance >= HF_INSTANCES_MAX ||
               hf_copy_root(state, record->instance) == hf_copy_root(state, instance);
    default:
        return false;
    }
}

const char *hf_history_subject(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
    return record->instance < HF_INSTANCES_MAX && concerns(state, record, record->instance)
               ? state->spec.instances[record->instance].name
               : "";
}

json_t *hf_history_json(const struct hf_state *state, uint16_t instance, uint32_t count)
{
    json_t *records = json_array();
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    uint64_t oldest = state->history_count - kept;
    for (uint64_t n = state->history_count; n > oldest && json_array_size(records) < count; n--) {
        const struct hf_history_record *record = &state->history[(n - 1) % HF_HISTORY_MAX];
        if (concerns(state, record, instance))
            (void)json_array_insert_new(records, 0, record_json(state, n - 1, oldest));
    }
    return json_pack("{s:o, s:o, s:I, s:I}", "cluster", hf_control_text(state->spec.cluster.name),
                     "records", records, "kept", (json_int_t)kept, "ever",
                     (json_int_t)state->history_count);
}

/* instance, node: "" = none. */
static json_t *undecided_json(const json_t *kept, const char *instance, const char *node,
                              const char *text)
{
    return json_pack("{s:I, s:I, s:O, s:o, s:o, s:n, s:I, s:o, s:n, s:n}", "index",
                     (json_int_t)hf_json_int(kept, "index"), "time_ms",
                     (json_int_t)hf_json_int(kept, "time_ms"), "kind",
                     json_object_get(kept, "code"), "instance",
                     hf_control_text(instance[0] ? instance : NULL), "node",
                     hf_control_text(node[0] ? node : NULL), "from", "generation", (json_int_t)0,
                     "text", hf_control_text(text), "reason", "choice");
}

/* Takes over record. */
static void put_in(json_t *history, json_t *record, uint32_t count)
{
    json_t *records = json_object_get(history, "records");
    size_t all = json_array_size(records), at = all;
    while (at > 0 &&
           hf_json_int(json_array_get(records, at - 1), "time_ms") > hf_json_int(record, "time_ms"))
        at--;
    if (all >= count && at == 0) { /* before the oldest that was asked for */
        json_decref(record);
        return;
    }
    if (json_array_insert_new(records, at, record) == 0 && all >= count)
        (void)json_array_remove(records, 0);
}

void hf_history_add_address(json_t *history, const json_t *kept, const char *instance,
                            uint32_t count)
{
    const char *by = json_string_value(json_object_get(kept, "by"));
    char whose[HF_NAME_MAX], node[HF_NAME_MAX], text[HF_ERROR_TEXT_MAX];
    if (!by || sscanf(by, "%63s %63s", whose, node) != 2 ||
        (instance[0] && strcmp(instance, whose) != 0))
        return;
    (void)snprintf(text, sizeof(text),
                   "the virtual IP address disappeared from %s and was restored", node);
    put_in(history, undecided_json(kept, whose, node, text), count);
}

static const char *deed_text(const char *code)
{
    static const char *const deeds[][2] = {
        {HF_DEED_TOKEN, "a join token was created for one node"},
        {HF_DEED_TRIAL, "disk reservation test started"},
        {HF_DEED_PATH_DOWN, "a node lost a path to the storage array"},
        {HF_DEED_PATH_BACK, "a node recovered all its paths to the storage array"},
        {HF_DEED_KEY, "the cluster key is being renewed"},
        {HF_DEED_KEY_NEW, "all nodes are using the new cluster key"},
        {HF_DEED_KEY_OLD,
         "the old cluster key remains in use because some nodes did not receive the new one"},
    };
    for (size_t d = 0; code && d < sizeof(deeds) / sizeof(deeds[0]); d++)
        if (strcmp(code, deeds[d][0]) == 0)
            return deeds[d][1];
    return NULL;
}

/* It begins with the dash that stands for no instance. */
void hf_history_token_about(const char *node, uint32_t ttl_s, char ret[HF_NAME_MAX])
{
    (void)snprintf(ret, HF_NAME_MAX, "-%u:%.51s", ttl_s, node);
}

static const char *token_text(const char *about, char *ret, size_t room)
{
    char *end = NULL;
    unsigned long ttl_s = strtoul(about + 1, &end, 10);
    bool minutes = ttl_s % 60 == 0;
    (void)snprintf(ret, room, "a join token was created for %s, valid for %lu %s",
                   end[0] && end[1] ? end + 1 : "one node", minutes ? ttl_s / 60 : ttl_s,
                   minutes ? "min" : "s");
    return ret;
}

void hf_history_add_deed(json_t *history, const json_t *kept, const char *instance, uint32_t count)
{
    const char *text = deed_text(json_string_value(json_object_get(kept, "code")));
    const char *both = json_string_value(json_object_get(kept, "by"));
    char whose[HF_NAME_MAX], by[HF_NAME_MAX] = "", token[160];
    if (!text || !both || sscanf(both, "%63s %63[^\n]", whose, by) < 1 ||
        (instance[0] && strcmp(instance, whose) != 0))
        return;
    if (whose[0] == '-' && whose[1])
        text = token_text(whose, token, sizeof(token));
    json_t *record = undecided_json(kept, whose[0] == '-' ? "" : whose, "", text);
    if (by[0])
        (void)json_object_set_new(record, "by", hf_control_text(by));
    put_in(history, record, count);
}
