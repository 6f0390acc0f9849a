/*
 * poolers.c - keeps the pause records, which all nodes share, and resumes the poolers.
 *
 * The node on which an instance comes online resumes its poolers. All nodes try if that fails, if
 * the instance will not come online, or after HELD_MS_MAX. The node that pauses also has the record
 * on its disk, so the record survives a restart of all nodes.
 */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/planted.h"
#include "daemon/modules/poolers/internal.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

#define RELEASE_MS 5000u
#define HELD_MS_MAX 90000u /* less than PgBouncer's query_wait_timeout */
#define RETRY_MS 1000u     /* multiplied by the number of failures */
#define RETRY_FACTOR_MAX 5u
#define READ_MS 3000u /* time for peers to correct an outdated record from the disk */
#define AWAIT_MS 8000u
#define RUNS_MAX 32u

uint16_t hf_poolers_address_owner(const struct hf_state *state, uint16_t instance)
{
    if (instance >= HF_INSTANCES_MAX || hf_is_replica_member(state, instance))
        return HF_INSTANCE_NONE;
    bool leads = hf_copy_leader(state, instance) == instance;
    uint16_t address_owner = leads ? hf_copy_root(state, instance) : instance;
    const struct hf_instance_spec *spec = &state->spec.instances[address_owner];
    /* A former primary has handed its address and its routes to the current one. */
    bool replaced = !leads && hf_copy_root(state, instance) == instance;
    if (replaced && !hf_family_address(state, instance)[0])
        return HF_INSTANCE_NONE;
    return hf_pooler_may_lead(&state->spec.cluster, spec) ? address_owner : HF_INSTANCE_NONE;
}

/* The instance that serves the address of the named one. */
static uint16_t server_of(const struct hf_state *state, const char *address_owner)
{
    uint16_t i = hf_spec_find_instance(&state->spec, address_owner);
    return i == HF_INSTANCE_NONE ? i : hf_copy_meant(state, i);
}

static struct hf_pooler_target *find_target(const struct hf_poolers *poolers, const char *name)
{
    struct hf_pooler_target *target = poolers->targets;
    while (target && strcmp(target->name, name) != 0)
        target = target->next;
    return target;
}

struct hf_pooler_target *hf_poolers_get(struct hf_poolers *poolers, const char *name)
{
    struct hf_pooler_target *target = find_target(poolers, name);
    if (target || strlen(name) >= HF_NAME_MAX || !(target = calloc(1, sizeof(*target))))
        return target;
    (void)snprintf(target->name, sizeof(target->name), "%s", name);
    target->poolers = poolers;
    target->next = poolers->targets;
    return poolers->targets = target;
}

bool hf_poolers_send(struct hf_poolers *poolers, json_t *message)
{
    return hf_message_send(poolers->host, &hf_poolers_module, message);
}

/* ---- Records ---- */

void hf_poolers_record_path(const struct hf_pooler_target *target, char *ret, size_t size)
{
    (void)snprintf(ret, size, "%.300s/" HF_PAUSE_DIRECTORY "/%s", target->poolers->host->state_dir,
                   target->name);
}

static bool in_patch_run(const struct hf_poolers *poolers, const json_t *record)
{
    const struct hf_patch_run *run = &hf_poolers_state(poolers)->patch;
    uint64_t stamp = hf_json_uint(record, "stamp");
    return record && run->state != HF_PATCH_NEVER && stamp >= run->begun_ms &&
           (hf_patch_is_open(run) || stamp <= run->ended_ms);
}

static void store_missed(struct hf_pooler_target *target, json_t *record)
{
    if (!hf_pause_has_missed(record) || !hf_pause_is_newer(record, target->missed))
        return;
    json_decref(target->missed);
    target->missed = json_incref(record);
}

static void written(void *user, int rc)
{
    struct hf_poolers *poolers = user;
    (void)rc; /* the nodes still have the current record in memory */
    poolers->writes--;
    for (struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        if (target->hold.announced)
            hf_hold_announced(target);
}

/* Removes the file if record is NULL. */
static void write_file(struct hf_pooler_target *target, const json_t *record)
{
    char path[400], *text = json_dumps(record, JSON_COMPACT);
    hf_poolers_record_path(target, path, sizeof(path));
    target->on_disk = text != NULL;
    target->poolers->writes++;
    hf_host_persist(target->poolers->host, path, text, 0600, written, target->poolers);
    free(text);
}

static void store(struct hf_pooler_target *target, json_t *record)
{
    if (!hf_pause_is_same_pause(record, target->record)) {
        target->received_ms = hf_host_now_ms(target->poolers->host);
        target->due_ms = target->awaited_ms = target->failures = 0;
    }
    if (target->on_disk && !hf_pause_needs_resume(record))
        write_file(target, NULL);
    json_decref(target->record);
    target->record = record;
    target->poolers->records_stored++;
    if (target->poolers->following && in_patch_run(target->poolers, record))
        store_missed(target, record);
}

bool hf_poolers_publish(struct hf_pooler_target *target, json_t *record)
{
    if (!record)
        return false;
    store(target, record);
    return hf_poolers_send(target->poolers, json_pack("{s:O}", "note", record));
}

static void receive_record(struct hf_poolers *poolers, unsigned node, json_t *record)
{
    const char *name = hf_pause_instance(record);
    struct hf_pooler_target *target = name ? hf_poolers_get(poolers, name) : NULL;
    if (!target)
        return;
    bool own = node == hf_core_self(poolers->host->core),
         same = hf_pause_is_same_pause(record, target->record);
    bool newer = !own && hf_pause_is_newer(record, target->record);
    json_t *merged =
        own || HF_PLANTED(UNSEEN_PAUSE_DROPPED) ? NULL : hf_pause_merge(record, target->record);
    if ((merged || (newer && !same)) && !target->hold.stage)
        hf_pooler_cancel(&target->run); /* its RESUME is based on the previous record */
    if (own) {
        if (same)
            hf_hold_announced(target);
    } else if (merged) {
        (void)hf_poolers_publish(target, merged);
    } else if (newer) {
        store(target, json_incref(record));
    } else if (hf_pause_needs_resume(record) && hf_pause_is_newer(target->record, record)) {
        (void)hf_poolers_send(poolers, json_pack("{s:O}", "note", target->record));
    }
    hf_poolers_resume_if_due(target);
    hf_requests_poll(poolers->host);
}

static int read_records(struct hf_host *host)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    char path[400];
    (void)snprintf(path, sizeof(path), "%.300s/" HF_PAUSE_DIRECTORY, poolers->host->state_dir);
    struct dirent **files = NULL;
    int count = scandir(path, &files, NULL, alphasort);
    for (int f = 0; f < count; f++) {
        struct hf_pooler_target *target =
            strchr(files[f]->d_name, '.') ? NULL : hf_poolers_get(poolers, files[f]->d_name);
        free(files[f]);
        if (!target)
            continue;
        hf_poolers_record_path(target, path, sizeof(path));
        json_t *record = json_load_file(path, 0, NULL);
        if (hf_pause_instance(record) && !HF_PLANTED(PAUSE_RECORD_UNREAD))
            store(target, json_incref(record));
        target->on_disk = true;
        target->due_ms = hf_host_now_ms(poolers->host) + READ_MS;
        json_decref(record);
    }
    free(files);
    return 0;
}

/* ---- Resuming ---- */

json_t *hf_poolers_task(const struct hf_pooler_target *target, const char *what, uint64_t within_ms,
                        json_t *instance)
{
    json_t *task =
        hf_pooler_task(&hf_poolers_state(target->poolers)->spec.cluster, what, within_ms);
    (void)json_array_append_new(
        json_object_get(task, "instances"),
        instance ? instance : json_deep_copy(json_object_get(target->record, "instance")));
    hf_pause_into_task(target->record, task, strcmp(what, "pause") == 0);
    return task;
}

static void announce_fast_retry(struct hf_poolers *poolers, const json_t *answers)
{
    json_int_t most_ms = 0;
    for (size_t a = 0; a < json_array_size(answers); a++) {
        json_int_t ms = json_integer_value(json_object_get(json_array_get(answers, a), "lent_ms"));
        most_ms = ms > most_ms ? ms : most_ms;
    }
    if (most_ms)
        (void)hf_poolers_send(poolers, json_pack("{s:I}", "lent_ms", most_ms));
}

static void receive_fast_retry(struct hf_poolers *poolers, unsigned node, json_int_t ms)
{
    uint64_t until_ms = hf_host_now_ms(poolers->host) + (uint64_t)ms;
    poolers->fast_retry_ms = until_ms > poolers->fast_retry_ms ? until_ms : poolers->fast_retry_ms;
    if (node == hf_core_self(poolers->host->core) && poolers->watch_ms > poolers->fast_retry_ms)
        poolers->watch_ms = poolers->fast_retry_ms;
}

static void log_record(const struct hf_pooler_target *target)
{
    json_t *summary = hf_pause_summary(target->record);
    const json_t *findings = json_object_get(summary, "findings");
    if (summary)
        hf_log("%s: %s", target->name, json_string_value(json_object_get(summary, "text")));
    for (size_t f = 0; f < json_array_size(findings); f++)
        hf_log_warning("%s: %s", target->name,
                       json_string_value(json_object_get(json_array_get(findings, f), "text")));
    json_decref(summary);
}

/* After an early failover, the instance is online before the state shows it. */
static uint32_t generation_of(const struct hf_pooler_target *target)
{
    const struct hf_state *state = hf_poolers_state(target->poolers);
    uint16_t i = server_of(state, target->name);
    struct hf_local_view here;
    if (i == HF_INSTANCE_NONE)
        return 0;
    hf_core_local_view(target->poolers->host->core, i, &here);
    return here.phase == HF_ONLINE ? here.generation : state->instances[i].generation;
}

static void released(void *user, const json_t *answers)
{
    struct hf_pooler_target *target = user;
    json_t *record = hf_pause_released(target->record, answers, generation_of(target));
    bool news =
        hf_pause_is_open(target->record) ||
        !json_equal(json_object_get(record, "held"), json_object_get(target->record, "held"));
    target->new_server = false;
    target->failures += target->failures < RETRY_FACTOR_MAX;
    target->due_ms = hf_host_now_ms(target->poolers->host) + (uint64_t)RETRY_MS * target->failures;
    if (news && record) {
        (void)hf_poolers_publish(target, json_incref(record));
        log_record(target);
    }
    json_decref(record);
    announce_fast_retry(target->poolers, answers);
}

static bool is_due(const struct hf_pooler_target *target)
{
    const struct hf_core *core = target->poolers->host->core;
    const struct hf_state *state = hf_core_state(core);
    if (target->new_server ||
        hf_host_now_ms(target->poolers->host) > target->received_ms + HELD_MS_MAX)
        return true;
    if (hf_core_condition(core) != HF_CORE_MEMBER)
        return false;
    uint16_t i = server_of(state, target->name);
    if (i != HF_INSTANCE_NONE && state->instances[i].copy.turn != HF_TURN_NONE)
        return false; /* the new primary will resume the poolers */
    if (i != HF_INSTANCE_NONE && hf_copy_is_vacant(state, i))
        return !hf_group_wanted(state, hf_copy_root(state, i));
    if (i == HF_INSTANCE_NONE || !state->instances[i].wanted || hf_gave_up(&state->instances[i]))
        return true;
    const struct hf_instance_state *now = &state->instances[i];
    return now->phase == HF_ONLINE && now->goal == HF_GOAL_RUN &&
           (now->owner == hf_core_self(core) || !hf_pause_is_open(target->record));
}

static unsigned count_runs(const struct hf_poolers *poolers)
{
    unsigned count = 0;
    for (const struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        count += target->run.task != NULL;
    return count;
}

/* This node's PAUSE can arrive after another node's RESUME, if this node stalls or the instance
 * goes offline meanwhile. The poolers are then resumed once more. */
static void review_own_pause(struct hf_pooler_target *target)
{
    const struct hf_instance_state *now =
        &hf_poolers_state(target->poolers)->instances[target->hold.instance];
    if (target->hold.stage == HF_HOLD_ANNOUNCING || target->hold.stage == HF_HOLD_PAUSING)
        target->interrupted |= (!now->wanted && now->copy.turn == HF_TURN_NONE) ||
                               hf_gave_up(now) || !hf_pause_is_open(target->record);
    if (target->hold.stage && target->hold.stage != HF_HOLD_PAUSED)
        return;
    if (target->own_pause && target->interrupted) {
        hf_pooler_cancel(&target->run);
        (void)hf_poolers_publish(target, hf_pause_combine(target->record, target->own_pause));
        write_file(target, target->record);
    } else if (hf_pause_needs_resume(target->record)) {
        return;
    }
    json_decref(target->own_pause);
    target->own_pause = NULL;
    target->interrupted = false;
}

void hf_poolers_resume_if_due(struct hf_pooler_target *target)
{
    review_own_pause(target);
    if (!hf_pause_needs_resume(target->record) || target->run.task || target->hold.stage ||
        hf_host_now_ms(target->poolers->host) < target->due_ms || !is_due(target) ||
        count_runs(target->poolers) >= RUNS_MAX)
        return;
    json_t *task = hf_poolers_task(target, "release", RELEASE_MS, NULL);
    (void)json_object_set_new(task, "anew", json_boolean(target->new_server));
    hf_pooler_run(target->poolers, &target->run, task, released, target);
}

static void server_started(struct hf_poolers *poolers, const struct hf_instance_spec *spec)
{
    struct hf_pooler_target *target = hf_poolers_get(poolers, spec->name);
    if (!target)
        return;
    hf_hold_end(target);
    hf_pooler_cancel(&target->run);
    if (!hf_pause_needs_resume(target->record)) {
        json_t *record = hf_pause_unplanned(target->record, hf_pooler_instance(spec),
                                            hf_host_wall_ms(poolers->host));
        if (record)
            store(target, record);
    }
    /* Announce this now, because one hung pooler would delay the results of the others. */
    (void)hf_poolers_send(poolers, json_pack("{s:i}", "lent_ms", (int)AWAIT_MS));
    target->new_server = true;
    target->due_ms = 0;
}

/* A replica stays online during its promotion. Only the state shows when it accepts writes. */
static bool is_being_promoted(const struct hf_instance_state *now, const struct hf_local_view *here)
{
    return now->copy.turn == HF_TURN_PROMOTED ||
           (now->copy.role == HF_COPY_PRIMARY && now->phase != HF_ONLINE &&
            now->generation == here->generation);
}

/* Ignores servers that were running before this daemon started or poolers were configured. */
static void track_servers(struct hf_poolers *poolers)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_local_view here;
        hf_core_local_view(poolers->host->core, i, &here);
        uint16_t address_owner =
            here.phase == HF_ONLINE && (here.address_up || !hf_family_address(state, i)[0])
                ? hf_poolers_address_owner(state, i)
                : HF_INSTANCE_NONE;
        uint16_t served = (uint16_t)(address_owner + 1);
        if (served != poolers->served[i] && is_being_promoted(&state->instances[i], &here))
            served = 0;
        if (served && served != poolers->served[i] && poolers->seen[i] && poolers->following)
            server_started(poolers, &state->spec.instances[address_owner]);
        poolers->served[i] = served;
        poolers->seen[i] |= here.phase == HF_ONLINE;
        poolers->starts[i] &= here.phase != HF_ONLINE;
    }
}

static void stepped(struct hf_host *host)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    bool configured = hf_poolers_state(poolers)->spec.cluster.pooler_count > 0;
    if (configured)
        track_servers(poolers);
    poolers->following = configured;
    for (struct hf_pooler_target *target = poolers->targets; target; target = target->next) {
        if (target->hold.announced)
            hf_hold_announced(target);
        hf_poolers_resume_if_due(target);
    }
}

static void tick(struct hf_host *host)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    bool awaited = false;
    for (struct hf_pooler_target *target = poolers->targets; target; target = target->next) {
        hf_hold_tick(target);
        hf_poolers_resume_if_due(target);
        awaited |= target->awaited_ms && hf_pause_is_open(target->record);
    }
    hf_pooler_commands_tick(poolers);
    hf_pooler_monitor_tick(poolers);
    if (awaited)
        hf_requests_poll(poolers->host);
}

/* ---- Messages ---- */

static void members_changed(struct hf_host *host)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    for (const struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        if (hf_pause_needs_resume(target->record) && !target->new_server)
            (void)hf_poolers_send(poolers, json_pack("{s:O}", "note", target->record));
    /* A patch run reboots every node, so the nodes pass these records on. */
    for (const struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        if (in_patch_run(poolers, target->missed))
            (void)hf_poolers_send(poolers, json_pack("{s:O}", "missed", target->missed));
    for (struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        target->interrupted |= target->own_pause && poolers->members & ~host->members;
    poolers->members = host->members;
    hf_pooler_commands_members(poolers);
    hf_pooler_monitor_members(poolers);
}

static void disconnected(struct hf_host *host)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    for (struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        target->interrupted = target->own_pause != NULL;
}

static void receive(struct hf_host *host, unsigned sender, json_t *message)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    uint8_t node = (uint8_t)sender;
    json_t *problems = json_object_get(message, "troubles");
    json_int_t fast_retry_ms = hf_json_int(message, "lent_ms");
    if (json_object_get(message, "note"))
        receive_record(poolers, node, json_object_get(message, "note"));
    json_t *missed = json_object_get(message, "missed");
    struct hf_pooler_target *target =
        hf_pause_instance(missed) ? hf_poolers_get(poolers, hf_pause_instance(missed)) : NULL;
    if (target)
        store_missed(target, missed);
    if (json_object_get(message, "ask") && hf_json_bool(message, "watch"))
        hf_pooler_monitor_requested(poolers, node, message);
    else if (json_object_get(message, "ask"))
        hf_hold_requested(poolers, node, message);
    if (json_object_get(message, "answer"))
        hf_pooler_commands_answered(poolers, node, message);
    if (json_object_get(message, "advances"))
        hf_pooler_commands_advanced(poolers, message);
    if (json_object_get(message, "decided"))
        hf_hold_decided(poolers, node, message);
    if (fast_retry_ms > 0)
        receive_fast_retry(poolers, node, fast_retry_ms);
    if (problems) {
        json_decref(poolers->problems[node]);
        poolers->problems[node] = json_incref(problems);
    }
}

static void on_action(struct hf_host *host, const struct hf_action *action)
{
    if (action->type == HF_ACTION_CANCEL)
        hf_hold_cancelled(HF_STATE(host, poolers), action->id);
    else if (action->type == HF_ACTION_REPLY)
        hf_pooler_commands_decided(HF_STATE(host, poolers), action->id, action->ok);
}

/* Describes the current pause, or the one that preceded the instance's last start. */
static json_t *summary_of(const struct hf_poolers *poolers, uint16_t i)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    uint16_t address_owner = hf_poolers_address_owner(state, i);
    const struct hf_pooler_target *target =
        address_owner == HF_INSTANCE_NONE
            ? NULL
            : find_target(poolers, state->spec.instances[address_owner].name);
    const json_t *record = target ? target->record : NULL;
    json_int_t generation = hf_json_int(record, "generation");
    return hf_pause_needs_resume(record) || generation == state->instances[i].generation
               ? hf_pause_summary(record)
               : NULL;
}

void hf_poolers_why(struct hf_host *host, uint16_t instance, json_t *why)
{
    const struct hf_poolers *poolers = HF_STATE(host, poolers);
    json_t *summary = summary_of(poolers, instance);
    if (summary)
        (void)json_object_set_new(why, "poolers", summary);
}

void hf_poolers_report(struct hf_host *host, json_t *report)
{
    const struct hf_poolers *poolers = HF_STATE(host, poolers);
    json_t *all = json_array();
    for (const struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        if (in_patch_run(poolers, target->missed))
            (void)json_array_append_new(all, hf_pause_summary(target->missed));
    if (json_array_size(all))
        (void)json_object_set(report, "poolers", all);
    json_decref(all);
}

bool hf_poolers_finish(struct hf_host *host, const struct hf_command *command, json_t *end)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    const struct hf_control_follow *follow = &command->follow;
    json_t *data = json_object_get(end, "data"), *all = NULL;
    bool known = true;
    if (!data || (follow->verb != HF_CONTROL_MOVE && follow->verb != HF_CONTROL_DRAIN))
        return true;
    for (struct hf_pooler_target *target = poolers->targets; target; target = target->next) {
        uint16_t i = server_of(hf_poolers_state(poolers), target->name);
        if (!hf_control_follow_wants(follow, i))
            continue;
        if (!target->awaited_ms)
            target->awaited_ms = hf_host_now_ms(poolers->host);
        known &= !hf_pause_is_open(target->record) ||
                 hf_poolers_left_ms(poolers, target->awaited_ms + AWAIT_MS) == 0;
        json_t *summary = summary_of(poolers, i);
        if (summary && !all)
            all = json_array();
        (void)json_array_append_new(all, summary);
    }
    if (all)
        (void)json_object_set_new(data, "poolers", all);
    return known;
}

static void close_module(struct hf_host *host)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    hf_pooler_cancel(&poolers->watch);
    hf_pooler_commands_free(poolers);
    while (poolers->targets) {
        struct hf_pooler_target *target = poolers->targets;
        poolers->targets = target->next;
        hf_pooler_cancel(&target->run);
        json_decref(target->record);
        json_decref(target->missed);
        json_decref(target->own_pause);
        json_decref(target->hold.checked);
        free(target->hold.stop);
        free(target);
    }
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        json_decref(poolers->problems[n]);
    json_decref(poolers->wait_next);
    json_decref(poolers->wait_now);
}

const struct hf_module hf_poolers_module = {
    .size = sizeof(struct hf_poolers),
    .open = read_records,
    .close = close_module,
    .tick = tick,
    .action = on_action,
    .stepped = stepped,
    .delay = hf_hold_delay_stop,
    .reply = hf_hold_checkpointed,
    .members = members_changed,
    .disconnected = disconnected,
    .tag = "HFSZ",
    .message = receive,
    .warn = hf_poolers_warn,
};
