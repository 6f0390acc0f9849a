/*
 * notes.c - what the nodes told of themselves (daemon/modules/node_report), as `status` and `why`
 * have it.
 *
 * It comes from other nodes, perhaps of another version: every field may be missing or strange.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/finding_wire.h"
#include "base/json.h"
#include "base/size.h"
#include "daemon/status/said.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define LOW_FILES 100000
#define LOW_PERCENT 10                     /* free: less than this share ... */
#define LOW_BYTES (INT64_C(20) << 30)      /* ... and than this amount */
#define FAILED_MS (UINT64_C(3600) * 1000u) /* so long a failed start is told while it is served */

const json_t *hf_status_notes_of(const struct hf_status_input *input, uint8_t node)
{
    return input->notes && node < HF_NODES_MAX ? input->notes[node] : NULL;
}

uint64_t hf_status_up_since(const struct hf_status_input *input, uint8_t node)
{
    uint64_t since_ms = input->state->nodes[node].since_ms;
    int64_t boot_ms = hf_json_int(hf_status_notes_of(input, node), "boot_ms");
    bool later = input->state->nodes[node].up && boot_ms > 0 && (uint64_t)boot_ms > since_ms;
    return later ? (uint64_t)boot_ms : since_ms;
}

json_t *hf_status_recovery_ms(const struct hf_status_input *input, uint16_t instance)
{
    const json_t *notes = hf_status_notes_of(input, input->state->instances[instance].owner);
    int64_t ms = hf_json_int(json_object_get(notes, "recovery"),
                             input->state->spec.instances[instance].name);
    return ms > 0 && hf_status_current(input) ? json_integer((json_int_t)ms) : json_null();
}

/* ---- Room ---- */

static bool is_room(const json_t *room)
{
    return hf_json_int(room, "bytes") > 0 && hf_json_int(room, "free") >= 0;
}

static json_t *room_json(const json_t *room, const char *key)
{
    return json_pack("{s:o, s:I, s:I}", key, hf_control_text(hf_json_text(room, key)), "size_bytes",
                     (json_int_t)hf_json_int(room, "bytes"), "free_bytes",
                     (json_int_t)hf_json_int(room, "free"));
}

static json_t *rooms_of(const struct hf_status_input *input, uint16_t instance)
{
    const json_t *notes = hf_status_notes_of(input, input->state->instances[instance].owner);
    return json_object_get(json_object_get(notes, "rooms"),
                           input->state->spec.instances[instance].name);
}

json_t *hf_status_instance_room_json(const struct hf_status_input *input, uint16_t instance)
{
    json_t *list = json_array(), *room = NULL;
    size_t i = 0;
    json_array_foreach(rooms_of(input, instance), i, room)
    {
        if (is_room(room))
            (void)json_array_append_new(list, room_json(room, "mount"));
    }
    return list;
}

json_t *hf_status_node_room_json(const struct hf_status_input *input, uint8_t node)
{
    const json_t *room = json_object_get(hf_status_notes_of(input, node), "room");
    return is_room(room) ? room_json(room, "path") : json_null();
}

static bool is_low(const json_t *room)
{
    int64_t free = hf_json_int(room, "free");
    return is_room(room) && free < LOW_BYTES &&
           free < hf_json_int(room, "bytes") / 100 * LOW_PERCENT;
}

static bool has_few_files(const json_t *room)
{
    int64_t free = hf_json_int(room, "files_free");
    return free < LOW_FILES && free * 100 < hf_json_int(room, "files") * LOW_PERCENT;
}

static json_t *warn_room(json_t *list, const char *whose, const json_t *room, const char *path)
{
    if (!is_low(room))
        return hf_warning(list, HF_WARNING_DISK_FILLS,
                          "%s: %s has only %" PRId64 " free inodes out of %" PRId64 " (df -i)",
                          whose, path, hf_json_int(room, "files_free"), hf_json_int(room, "files"));
    double size = (double)hf_json_int(room, "bytes"), free = (double)hf_json_int(room, "free");
    return hf_warning(list, HF_WARNING_DISK_FILLS, "%s: %s has %s free of %s (%.0f %%)", whose,
                      path, hf_size(free).text, hf_size(size).text, 100 * free / size);
}

static void warn_rooms(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const char *name = input->state->spec.instances[i].name;
    size_t at = 0;
    json_t *room = NULL;
    json_array_foreach(rooms_of(input, i), at, room)
    {
        if (!is_low(room) && !has_few_files(room))
            continue;
        json_t *warning = warn_room(list, name, room, hf_json_text(room, "mount"));
        hf_warning_hint(warning,
                        "A full disk causes an outage. Drop or truncate "
                        "unneeded data with SQL; never delete database files. Or enlarge the disk, "
                        "which needs no downtime (docs/how-to/storage-layouts.md).");
        (void)json_object_set_new(warning, "instance", hf_json_instance(&input->state->spec, i));
    }
}

static void warn_stops(const struct hf_status_input *input, json_t *list, uint8_t node)
{
    if (!hf_json_bool(hf_status_notes_of(input, node), "stops"))
        return;
    const struct hf_spec *spec = &input->state->spec;
    json_t *warning = hf_warning(list, HF_WARNING_NODE_STOPS,
                                 "%s is shutting down and is moving its instances to other nodes",
                                 spec->nodes[node].name);
    (void)json_object_set_new(warning, "node", hf_json_node(spec, node));
}

static void warn_outlets(const struct hf_status_input *input, json_t *list, uint8_t node)
{
    const struct hf_spec *spec = &input->state->spec;
    const char *text = hf_json_text(hf_status_notes_of(input, node), "outlets");
    if (!text[0])
        return;
    json_t *warning =
        hf_warning(list, HF_WARNING_FENCE_OPTIONS, "on %s: %s", spec->nodes[node].name, text);
    hf_warning_hint(warning,
                    "Fix the file on that node, then run: holdfast validate --only quorum");
    (void)json_object_set_new(warning, "node", hf_json_node(spec, node));
}

static void warn_read_only(json_t *list, const struct hf_spec *spec, uint8_t node, const char *path)
{
    json_t *warning = hf_warning(list, HF_WARNING_NODE_READ_ONLY,
                                 "%s: %s is read-only, so the node's quorum vote is unreliable",
                                 spec->nodes[node].name, path);
    hf_warning_hint(warning,
                    "The node cannot record cluster changes, and its corosync will exit at the "
                    "next membership change. Check dmesg on the node, then drain and repair it.");
    (void)json_object_set_new(warning, "node", hf_json_node(spec, node));
}

/* What a restart of a node's daemon would meet; an older version does not tell. */
static const char *start_on_full(const json_t *room)
{
    return hf_json_bool(room, "ballast")
               ? "Holdfast's reserved disk space is only enough to restart holdfastd"
               : "holdfastd might fail to restart";
}

void hf_warn_node_notes(const struct hf_status_input *input, json_t *list, uint8_t node)
{
    const struct hf_spec *spec = &input->state->spec;
    warn_stops(input, list, node);
    warn_outlets(input, list, node);
    const json_t *room = json_object_get(hf_status_notes_of(input, node), "room");
    char hint[HF_ERROR_TEXT_MAX];
    const char *path = hf_json_text(room, "path");
    if (hf_json_bool(room, "read_only"))
        warn_read_only(list, spec, node, path);
    if (!is_low(room) && !has_few_files(room))
        return;
    json_t *warning = warn_room(list, spec->nodes[node].name, room, path);
    (void)snprintf(
        hint, sizeof(hint),
        "If the disk fills up, the node cannot record cluster changes, and %s. On %s, run: df -h "
        "%.100s; du -xh -d 2 /var | sort -h | tail. Do not delete Holdfast's state files.",
        start_on_full(room), spec->nodes[node].name, path);
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "node", hf_json_node(spec, node));
}

/* ---- Failures ---- */

static const json_t *failure_on(const struct hf_status_input *input, uint16_t instance,
                                uint8_t node)
{
    const char *name = input->state->spec.instances[instance].name;
    size_t i = 0;
    json_t *failure = NULL;
    json_array_foreach(json_object_get(hf_status_notes_of(input, node), "failures"), i, failure)
    {
        if (hf_json_is(failure, "instance", name) && hf_json_text(failure, "what")[0])
            return failure;
    }
    return NULL;
}

static const char *failure_text(const json_t *failure)
{
    return hf_finding_get(failure, "text", 0).text;
}

json_t *hf_status_failures_json(const struct hf_status_input *input, uint16_t instance)
{
    json_t *list = json_array();
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        const json_t *failure = failure_on(input, instance, n);
        if (failure)
            (void)json_array_append_new(list,
                                        json_pack("{s:o, s:I, s:s, s:o, s:s}", "node",
                                                  hf_json_node(&input->state->spec, n), "time_ms",
                                                  (json_int_t)hf_json_int(failure, "time_ms"),
                                                  "what", hf_json_text(failure, "what"), "text",
                                                  hf_control_text(failure_text(failure)), "log",
                                                  hf_json_text(failure, "log")));
    }
    return list;
}

json_t *hf_status_rejections_json(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_takeover *takeover = &input->state->instances[instance].takeover;
    json_t *list = hf_json_rejections(takeover, &input->state->spec), *one = NULL;
    size_t i = 0;
    json_array_foreach(list, i, one)
    {
        uint8_t node = hf_spec_find_node(&input->state->spec, hf_json_text(one, "node"));
        const char *text = failure_text(failure_on(input, instance, node));
        if (text[0])
            (void)json_object_set_new(one, "detail", hf_control_text(text));
    }
    return list;
}

static bool is_of_version(const json_t *failure)
{
    return hf_finding_get(failure, "text", 0).code == HF_FINDING_OTHER_VERSION;
}

/* The node whose report has the failure that the cluster state quotes, or HF_NODE_NONE. */
static uint8_t failed_last(const struct hf_status_input *input, uint16_t instance)
{
    const char *begin = input->state->instances[instance].detail;
    for (uint8_t n = 0; begin[0] && n < HF_NODES_MAX; n++)
        if (strncmp(failure_text(failure_on(input, instance, n)), begin, strlen(begin)) == 0)
            return n;
    return HF_NODE_NONE;
}

/* A node with another version is tried last, and its refusal is not why the instance is down. The
 * node whose failure is told in its place; HF_NODE_NONE = none is. */
static uint8_t failed_before(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_instance_state *now = &input->state->instances[instance];
    const json_t *newest = NULL;
    uint8_t node = HF_NODE_NONE;
    const json_t *last = failure_on(input, instance, failed_last(input, instance));
    bool version =
        last ? is_of_version(last) : hf_finding_stored_is(now->detail, HF_FINDING_OTHER_VERSION);
    for (uint8_t n = 0; version && n < HF_NODES_MAX; n++) {
        const json_t *failure = failure_on(input, instance, n);
        if (!failure || !(now->excluded >> n & 1) || is_of_version(failure) ||
            hf_json_int(failure, "time_ms") < hf_json_int(newest, "time_ms"))
            continue;
        newest = failure;
        node = n;
    }
    return node;
}

const char *hf_said_detail(const struct hf_status_input *input, uint16_t instance)
{
    uint8_t node = failed_before(input, instance);
    if (node == HF_NODE_NONE)
        return input->state->instances[instance].detail;
    const json_t *failure = failure_on(input, instance, node);
    return hf_json_text(failure, failure_text(failure)[0] ? "text" : "what");
}

/* The state keeps the beginning of what was said last, and not where; the node that said it has
 * all of it. */
static const char *said_last(const struct hf_status_input *input, uint16_t instance,
                             const char **ret_log, uint8_t *ret_node)
{
    const char *begin = input->state->instances[instance].detail;
    *ret_node = failed_before(input, instance);
    if (*ret_node != HF_NODE_NONE) {
        *ret_log = hf_json_text(failure_on(input, instance, *ret_node), "log");
        return hf_said_detail(input, instance);
    }
    *ret_node = failed_last(input, instance);
    const json_t *failure = failure_on(input, instance, *ret_node);
    *ret_log = hf_json_text(failure, "log");
    if (failure)
        return failure_text(failure);
    const char *cause = hf_said_cause(input, instance);
    return strncmp(cause, begin, strlen(begin)) == 0 ? cause : begin;
}

void hf_status_add_said(const struct hf_status_input *input, uint16_t instance, json_t *json)
{
    const char *log;
    uint8_t node;
    const char *said = said_last(input, instance, &log, &node);
    if (said[0])
        (void)json_object_set_new(json, "detail", hf_control_text(said));
    if (log[0])
        (void)json_object_set_new(
            json, "log",
            json_pack("{s:o, s:s}", "node", hf_json_node(&input->state->spec, node), "path", log));
}

static void add_failure(const struct hf_spec *spec, uint8_t node, const json_t *failure,
                        json_t *json)
{
    const char *text = failure_text(failure);
    (void)json_object_set_new(json, "detail",
                              hf_control_text(text[0] ? text : hf_json_text(failure, "what")));
    (void)json_object_set_new(json, "log",
                              json_pack("{s:o, s:s}", "node", hf_json_node(spec, node), "path",
                                        hf_json_text(failure, "log")));
}

void hf_warning_failure(const struct hf_status_input *input, uint16_t instance, uint8_t node,
                        json_t *warning)
{
    const json_t *failure = failure_on(input, instance, node);
    if (failure)
        add_failure(&input->state->spec, node, failure, warning);
}

#define SKEW_MS 5000 /* between the clocks of two nodes */

void hf_status_add_newest(const struct hf_status_input *input, uint16_t instance, uint64_t since_ms,
                          json_t *error)
{
    const json_t *newest = NULL;
    uint8_t node = HF_NODE_NONE;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        const json_t *failure = failure_on(input, instance, n);
        int64_t at_ms = hf_json_int(failure, "time_ms");
        if (!failure || (at_ms < INT64_MAX - SKEW_MS && at_ms + SKEW_MS < (int64_t)since_ms))
            continue;
        bool alike = is_of_version(failure) == is_of_version(newest);
        if (newest && (alike ? at_ms < hf_json_int(newest, "time_ms") : is_of_version(failure)))
            continue;
        newest = failure;
        node = n;
    }
    if (newest)
        add_failure(&input->state->spec, node, newest, error);
}

/* That its engine ended was why something was done; else it followed from what was. */
static bool ended_by_itself(const struct hf_state *state, uint16_t i, uint8_t node, int64_t at_ms)
{
    const struct hf_history_record *record;
    for (uint64_t age = 0; (record = hf_history_at(state, age)) != NULL; age++) {
        if ((int64_t)record->wall_ms + SKEW_MS < at_ms)
            return false;
        if (record->instance == i && record->reason.node == node &&
            record->reason.code == HF_REASON_ENGINE_EXITED)
            return true;
    }
    return false;
}

/* Who puts it online again has mended it, or sees what becomes of it. */
static bool put_online_since(const struct hf_state *state, uint16_t i, int64_t at_ms)
{
    const struct hf_history_record *record;
    for (uint64_t age = 0; (record = hf_history_at(state, age)) != NULL; age++) {
        if ((int64_t)record->wall_ms <= at_ms + SKEW_MS)
            return false;
        if (record->instance == i && record->type == HF_CHANGE_WANTED &&
            record->reason.code == HF_REASON_REQUESTED_ONLINE)
            return true;
    }
    return false;
}

/* Where it went on. */
static json_t *warn_ended(const struct hf_status_input *input, json_t *list, uint16_t i, uint8_t n,
                          int64_t times)
{
    const struct hf_spec *spec = &input->state->spec;
    uint8_t owner = input->state->instances[i].owner;
    char often[32] = "", then[HF_NAME_MAX + 32];
    if (times > 1)
        (void)snprintf(often, sizeof(often), " %" PRId64 " times", times);
    if (input->state->instances[i].copy.role == HF_COPY_FOLLOWS)
        (void)snprintf(then, sizeof(then), "and now runs as a replica");
    else if (owner == n)
        (void)snprintf(then, sizeof(then), "and was restarted%s", times > 1 ? " each time" : "");
    else
        (void)snprintf(then, sizeof(then), "and now runs on %s", hf_name_node(spec, owner));
    return hf_warning(list, HF_WARNING_ENGINE_ENDED,
                      "%s: the server on %s exited unexpectedly%s %s", spec->instances[i].name,
                      spec->nodes[n].name, often, then);
}

static void warn_failure(const struct hf_status_input *input, json_t *list, uint16_t i, uint8_t n)
{
    const struct hf_spec *spec = &input->state->spec;
    const json_t *failure = failure_on(input, i, n);
    const char *name = spec->instances[i].name, *node = spec->nodes[n].name;
    const char *owner = hf_name_node(spec, input->state->instances[i].owner);
    int64_t ended = hf_json_int(failure, "ended"), at_ms = hf_json_int(failure, "time_ms");
    uint64_t most_ms = ended > 0 ? HF_STATUS_ENDED_MS : FAILED_MS;
    if (!failure || input->wall_ms > (uint64_t)at_ms + most_ms ||
        (ended > 0 ? !ended_by_itself(input->state, i, n, at_ms)
                   : put_online_since(input->state, i, at_ms)))
        return;
    json_t *warning = ended > 0 ? warn_ended(input, list, i, n, ended)
                                : hf_warning(list, HF_WARNING_START_FAILED,
                                             "%s failed on %s: %s; it is now running on %s", name,
                                             node, hf_json_text(failure, "what"), owner);
    if (ended > 0)
        (void)json_object_set_new(
            warning, "log",
            json_pack("{s:s, s:s}", "node", node, "path", hf_json_text(failure, "log")));
    else
        add_failure(spec, n, failure, warning);
    if (ended <= 0)
        hf_warning_hint(warning,
                        "For up to ten minutes, failovers avoid the node where the instance "
                        "failed. After fixing the cause, clear this warning by moving the instance "
                        "there or by running `holdfast online`, which causes no downtime. "
                        "Otherwise the warning expires after an hour.");
    (void)json_object_set_new(warning, "time_ms", json_integer((json_int_t)at_ms));
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
}

void hf_warn_instance_notes(const struct hf_status_input *input, json_t *list, uint16_t instance)
{
    hf_warn_condition(input, list, instance);
    hf_warn_engine_failed(input, list, instance);
    warn_rooms(input, list, instance);
    hf_warn_target(input, list, instance);
    hf_warn_in_use(input, list, instance);
    hf_warn_examined(input, list, instance);
    hf_warn_engine(input, list, instance);
    /* What is not served has a warning of its own, which says why. */
    for (uint8_t n = 0; input->state->instances[instance].phase == HF_ONLINE && n < HF_NODES_MAX;
         n++)
        if (input->state->spec.nodes[n].name[0])
            warn_failure(input, list, instance, n);
}
