/*
 * audit.c - records who ran the commands in history.
 *
 * The node that received a command finds its history record and sends the user name to all nodes.
 * Each keeps the latest entries in memory and in its journal. Without an entry, history shows "an
 * administrator". Entries are matched by decision index, time and reason, so that they cannot
 * attach to another command or another cluster's record.
 */
#include "daemon/modules/audit/audit.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/finding_wire.h"
#include "core/parts.h"
#include "daemon/journal/journal.h"
#include "daemon/module/system.h"
#include "daemon/status/said.h"
#include "daemon/words/group.h"
#include "daemon/words/history.h"
#include "daemon/words/reply.h"

#define RESTORES_MAX 8u     /* maximum restores of one address to record ... */
#define RESTORES_MS 3600000 /* ... in this period */
#define BATCH 32u
#define SETTLE_S 5u /* other messages are more urgent after a membership change */

#define ENDED "ended %.40s" /* the code names the instance: one decision can stop several */

struct audit {
    struct hf_host *host;
    json_t *list; /* [{"index","time_ms","code","by"}], the newest last */
    uint64_t members;
    unsigned send_in_s;
};

static bool same(const json_t *one, const json_t *other, const char *other_code)
{
    return hf_json_int(one, "index") == hf_json_int(other, "index") &&
           hf_json_int(one, "time_ms") == hf_json_int(other, "time_ms") &&
           hf_json_is(one, "code", other_code);
}

static bool is_address(const json_t *row)
{
    return hf_json_is(row, "code", HF_ASKED_ADDRESS);
}

/* Several addresses can be restored in the same millisecond. */
static bool is_known(const struct audit *audit, const json_t *row)
{
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(audit->list, i, one)
    {
        if (same(one, row, hf_json_text(row, "code")) &&
            (!is_address(row) || hf_json_is(one, "by", hf_json_text(row, "by"))))
            return true;
    }
    return false;
}

static const json_t *find(const struct audit *audit, const json_t *record, const char *code)
{
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(audit->list, i, one)
    {
        if (same(one, record, code))
            return one;
    }
    return NULL;
}

static void drop_oldest(struct audit *audit, bool address)
{
    size_t left = address ? HF_ASKED_ADDRESSES_KEPT : HF_ASKED_KEPT;
    for (size_t i = json_array_size(audit->list); i > 0; i--) {
        if (is_address(json_array_get(audit->list, i - 1)) != address)
            continue;
        if (left == 0)
            (void)json_array_remove(audit->list, i - 1);
        else
            left--;
    }
}

/* Returns whether the entry is new. */
static bool add_row(struct audit *audit, json_t *one)
{
    if (!hf_json_text(one, "by")[0] || !hf_json_text(one, "code")[0] || is_known(audit, one))
        return false;
    (void)json_array_append(audit->list, one);
    drop_oldest(audit, is_address(one));
    return true;
}

static void save_row(struct audit *audit, const json_t *one)
{
    struct hf_journal_asked row = {.index = hf_json_uint(one, "index"),
                                   .wall_ms = hf_json_uint(one, "time_ms")};
    (void)snprintf(row.code, sizeof(row.code), "%s", hf_json_text(one, "code"));
    (void)snprintf(row.by, sizeof(row.by), "%s", hf_json_text(one, "by"));
    hf_journal_asked(hf_host_journal(audit->host), &row);
}

static void add_rows(struct audit *audit, const json_t *list)
{
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach((json_t *)list, i, one)
    {
        if (add_row(audit, one))
            save_row(audit, one);
    }
}

/* ---- Replication ---- */

/* Sends the rows in batches that need no splitting, so that every version reads them. */
static void send_rows(struct audit *audit, const json_t *list)
{
    for (size_t at = 0; at < json_array_size(list);) {
        json_t *batch = json_array();
        for (size_t end = at + BATCH; at < end; at++)
            (void)json_array_append(batch, json_array_get(list, at));
        (void)hf_message_send(audit->host, &hf_audit_module, batch);
    }
}

/* The existing member with the lowest ID sends all entries to new members. */
static void on_members(struct hf_host *host)
{
    struct audit *audit = HF_STATE(host, audit);
    uint64_t stayed = host->members & audit->members, joined = host->members & ~audit->members;
    uint64_t self = UINT64_C(1) << hf_core_self(host->core);
    if (joined && (stayed & -stayed) == self && json_array_size(audit->list) > 0)
        audit->send_in_s = SETTLE_S;
    audit->members = host->members;
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    (void)node;
    struct audit *audit = HF_STATE(host, audit);
    add_rows(audit, json);
}

static void on_tick(struct hf_host *host)
{
    struct audit *audit = HF_STATE(host, audit);
    if (audit->send_in_s && --audit->send_in_s == 0)
        send_rows(audit, audit->list);
}

/* ---- Annotations ---- */

static json_t *row_json(const struct hf_journal_asked *row)
{
    return json_pack("{s:I, s:I, s:o, s:o}", "index", (json_int_t)row->index, "time_ms",
                     (json_int_t)row->wall_ms, "code", hf_control_text(row->code), "by",
                     hf_control_text(row->by));
}

static void publish(struct audit *audit, const struct hf_journal_asked *row)
{
    json_auto_t *list = json_pack("[o]", row_json(row));
    add_rows(audit, list);
    send_rows(audit, list);
}

/* The first record of the command's decision. */
static const struct hf_history_record *record_of(const struct hf_state *state,
                                                 const struct hf_reason *reason, uint16_t instance,
                                                 uint64_t after)
{
    const struct hf_history_record *found = NULL;
    uint64_t available =
        state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    for (uint64_t n = 1; n <= available; n++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - n) % HF_HISTORY_MAX];
        if (record->index <= after)
            break;
        bool about = instance == HF_INSTANCE_NONE || record->instance == instance ||
                     hf_group_of(state, record->instance) == instance;
        if (about && record->reason.code == reason->code && record->reason.node == reason->node)
            found = record;
    }
    return found;
}

void hf_audit_decided(struct hf_host *host, const struct hf_reason *reason, uint16_t instance,
                      uint64_t after, const char *by)
{
    const struct hf_history_record *record =
        record_of(hf_core_state(host->core), reason, instance, after);
    if (record && by[0])
        hf_audit_annotate(host, record, by);
}

void hf_audit_annotate(struct hf_host *host, const struct hf_history_record *record, const char *by)
{
    struct audit *audit = HF_STATE(host, audit);
    struct hf_journal_asked row = {.index = record->index, .wall_ms = record->wall_ms};
    (void)snprintf(row.code, sizeof(row.code), "%s", hf_reason_word(record->reason.code));
    (void)snprintf(row.by, sizeof(row.by), "%s", by);
    publish(audit, &row);
}

bool hf_audit_note_stop(struct hf_host *host, uint16_t instance, uint64_t after)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t available =
        state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    char by[HF_NAME_MAX + 32];
    (void)snprintf(by, sizeof(by), "%.40s would not start again", /* fits the stored field */
                   state->spec.instances[instance].name);
    for (uint64_t n = 1; n <= available; n++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - n) % HF_HISTORY_MAX];
        if (record->index <= after)
            break;
        if (record->type != HF_CHANGE_GOAL_STOP || record->instance != instance)
            continue;
        hf_audit_annotate(host, record, by);
        return true;
    }
    return false;
}

static const struct hf_history_record *newest_of(const struct hf_state *state, uint16_t instance,
                                                 bool stop)
{
    uint64_t available =
        state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    for (uint64_t n = 1; n <= available; n++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - n) % HF_HISTORY_MAX];
        if (record->instance != instance)
            continue;
        if (!stop || record->type == HF_CHANGE_GOAL_STOP || record->type == HF_CHANGE_RESTART)
            return record;
        if (record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE)
            break;
    }
    return NULL;
}

enum remark { CAUSE, FORCED, KILLED, REMARKS };

static void remark_code(enum remark kind, const char *instance, char *ret, size_t size)
{
    (void)snprintf(ret, size,
                   kind == CAUSE    ? HF_SAID_CAUSE
                   : kind == FORCED ? HF_SAID_FORCED
                                    : ENDED,
                   instance);
}

static void remark(struct audit *audit, const struct hf_history_record *record, enum remark kind,
                   const char *text)
{
    const struct hf_spec *spec = &hf_core_state(audit->host->core)->spec;
    if (!record)
        return;
    struct hf_journal_asked row = {.index = record->index, .wall_ms = record->wall_ms};
    remark_code(kind, spec->instances[record->instance].name, row.code, sizeof(row.code));
    hf_cut(row.by, sizeof(row.by), "%s", text);
    publish(audit, &row);
}

void hf_audit_ended(struct hf_host *host, uint16_t instance, const char *text)
{
    struct audit *audit = HF_STATE(host, audit);
    char all[HF_NAME_MAX + HF_DRIVER_TEXT_MAX];
    hf_cut(all, sizeof(all), "%s %s", host->node.name, text);
    remark(audit, newest_of(hf_core_state(host->core), instance, false), KILLED, all);
}

void hf_audit_cause(struct hf_host *host, const struct hf_history_record *record, const char *text)
{
    struct audit *audit = HF_STATE(host, audit);
    remark(audit, record, CAUSE, text);
}

void hf_audit_forced(struct hf_host *host, uint16_t instance, const char *text)
{
    struct audit *audit = HF_STATE(host, audit);
    remark(audit, newest_of(hf_core_state(host->core), instance, true), FORCED, text);
}

/* A decision can have several records for an instance. Each remark belongs to one kind. */
static void add_remarks(const struct audit *audit, json_t *record)
{
    const char *is = hf_json_text(record, "kind");
    bool restart = strcmp(is, hf_change_word(HF_CHANGE_RESTART)) == 0;
    bool phase = strcmp(is, hf_change_word(HF_CHANGE_PHASE)) == 0;
    const bool takes[REMARKS] = {[CAUSE] = restart || phase,
                                 [FORCED] = restart ||
                                            strcmp(is, hf_change_word(HF_CHANGE_GOAL_STOP)) == 0,
                                 [KILLED] = strcmp(is, hf_change_word(HF_CHANGE_WANTED)) != 0};
    for (enum remark kind = CAUSE; kind < REMARKS; kind++) {
        char code[48];
        remark_code(kind, hf_json_text(record, "instance"), code, sizeof(code));
        const json_t *one = takes[kind] ? find(audit, record, code) : NULL;
        if (one)
            (void)json_object_set_new(
                record, "text",
                json_sprintf("%s [%s]", hf_json_text(record, "text"), hf_json_text(one, "by")));
    }
}

/* Rewords the offline and online requests that a node shutdown made. */
static void reword_shutdown(json_t *record)
{
    json_t *reason = json_object_get(record, "reason");
    bool off = hf_json_is(reason, "code", hf_reason_word(HF_REASON_REQUESTED_OFFLINE));
    (void)json_object_set_new(record, "text",
                              json_string(off ? "stopped for a node shutdown"
                                              : "will start as soon as a node can run it"));
    (void)json_object_set_new(reason, "text",
                              json_string(off ? "no other node could take over" : ""));
}

/*
 * Attributes the loss of a node to the shutdown that drained it. stopped maps the names of such
 * nodes to their annotation.
 */
static void attribute_shutdown(json_t *stopped, json_t *record, const char *kind, const char *by)
{
    const char *node = hf_json_text(record, "node");
    if (strcmp(kind, "wanted") == 0 && hf_finding_stored_is(by, HF_FINDING_NODE_SHUTDOWN))
        reword_shutdown(record);
    if (strcmp(kind, "node-lost") == 0 && json_object_get(stopped, node))
        (void)json_object_set(record, "by", json_object_get(stopped, node));
    else if (strcmp(kind, "node-flags") == 0 && hf_finding_stored_is(by, HF_FINDING_NODE_SHUTDOWN))
        (void)json_object_set_new(stopped, node, json_string(by));
    else if (strcmp(kind, "node-flags") == 0 || strcmp(kind, "node-up") == 0)
        (void)json_object_del(stopped, node);
}

void hf_audit_sign(struct hf_host *host, json_t *history)
{
    struct audit *audit = HF_STATE(host, audit);
    size_t i = 0;
    json_t *record = NULL, *stopped = json_object();
    json_array_foreach(json_object_get(history, "records"), i, record)
    {
        const json_t *one =
            find(audit, record, hf_json_text(json_object_get(record, "reason"), "code"));
        if (one)
            (void)json_object_set(record, "by", json_object_get(one, "by"));
        attribute_shutdown(stopped, record, hf_json_text(record, "kind"),
                           hf_json_text(record, "by"));
        add_remarks(audit, record);
    }
    json_decref(stopped);
}

/* ---- Events without a decision ---- */

void hf_audit_deed(struct hf_host *host, const char *deed, const char *instance, const char *by)
{
    struct audit *audit = HF_STATE(host, audit);
    struct hf_journal_asked row = {.index = hf_core_state(host->core)->index,
                                   .wall_ms = hf_wall_ms()};
    (void)snprintf(row.code, sizeof(row.code), "%s", deed);
    (void)snprintf(row.by, sizeof(row.by), "%s %.63s", instance[0] ? instance : "-", by);
    publish(audit, &row);
}

void hf_audit_address(struct hf_host *host, uint16_t instance)
{
    struct audit *audit = HF_STATE(host, audit);
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_journal_asked row = {.index = state->index, .wall_ms = hf_wall_ms()};
    unsigned before = 0;
    size_t i = 0;
    json_t *one = NULL;
    (void)snprintf(row.code, sizeof(row.code), "%s", HF_ASKED_ADDRESS);
    (void)snprintf(row.by, sizeof(row.by), "%s %s", state->spec.instances[instance].name,
                   host->node.name);
    json_array_foreach(audit->list, i, one)
    {
        before += hf_json_is(one, "by", row.by) &&
                  hf_json_int(one, "time_ms") + RESTORES_MS > (json_int_t)row.wall_ms;
    }
    if (before >= RESTORES_MAX)
        return; /* the daemon's log still has every restore */
    publish(audit, &row);
}

void hf_audit_add_undecided(struct hf_host *host, json_t *history,
                            const struct hf_control_request *request)
{
    struct audit *audit = HF_STATE(host, audit);
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(audit->list, i, one)
    {
        if (is_address(one))
            hf_history_add_address(history, one, request->instance, request->count);
        else
            hf_history_add_deed(history, one, request->instance, request->count);
    }
}

/* Examines the node's latest drain. */
bool hf_audit_stopped(struct hf_host *host, uint8_t node)
{
    struct audit *audit = HF_STATE(host, audit);
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t available =
        state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    for (uint64_t n = 1; n <= available && state->nodes[node].drained; n++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - n) % HF_HISTORY_MAX];
        if (record->type != HF_CHANGE_NODE_FLAGS || record->node != node ||
            record->reason.code != HF_REASON_DRAINED)
            continue;
        json_t *same = json_pack("{s:I, s:I}", "index", (json_int_t)record->index, "time_ms",
                                 (json_int_t)record->wall_ms);
        const json_t *one = find(audit, same, hf_reason_word(record->reason.code));
        json_decref(same);
        return one && hf_finding_stored_is(hf_json_text(one, "by"), HF_FINDING_NODE_SHUTDOWN);
    }
    return false;
}

static void loaded(void *user, const struct hf_journal_asked *row)
{
    json_t *one = row_json(row);
    (void)add_row(user, one);
    json_decref(one);
}

static int on_open(struct hf_host *host)
{
    struct audit *audit = HF_STATE(host, audit);
    struct hf_error error = {""};

    audit->list = json_array();
    if (hf_journal_load_asked(host->state_dir, loaded, audit, &error) < 0)
        hf_log_warning("%s; older history entries will not show who ran the command", error.text);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct audit *audit = HF_STATE(host, audit);
    json_decref(audit->list);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct audit *audit = HF_STATE(host, audit);
    input->said = audit->list;
    for (uint8_t n = 0; n < input->state->node_end; n++)
        input->stopped |= (uint64_t)hf_audit_stopped(host, n) << n;
}

const struct hf_module hf_audit_module = {
    .size = sizeof(struct audit),
    .tag = "HFSB",
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .members = on_members,
    .message = on_message,
    .describe = on_describe,
};
