/*
 * pause.c - the owner of an instance pauses its poolers before a planned stop.
 *
 * The sequence is: checkpoint, check the poolers, send the record to all nodes, PAUSE, stop. An
 * obstacle refuses a command. A stop that is already decided retries instead, and proceeds after
 * half of its timeout. The poolers are resumed if a command is never decided or stops nothing.
 */
#include <stdlib.h>
#include <string.h>

#include "base/planted.h"
#include "core/case.h"
#include "core/maintenance.h"
#include "daemon/modules/poolers/internal.h"

#define QUERY_MS 3000u        /* to log in and run a query */
#define LONG_COMMAND_MS 3000u /* for a long transaction to end, before a command */
#define LONG_MS 10000u        /* the same, before a stop that cannot be refused */
#define PAUSE_MS 3000u        /* for transactions that are open at the PAUSE */
#define HURRY_MS 500u         /* replaces the limits above when the stop is urgent */
#define ANNOUNCE_MS 1000u
#define HELD_MS 8000u   /* for the command's other pauses and its decision */
#define DECIDED_MS 500u /* from the decision to the stop */
#define STAGE_MS 900000u
#define CHECKPOINT_FRESH_MS 5000u
#define TRIES 3u

static void checkpoint(struct hf_pooler_target *target);
static void announce(struct hf_pooler_target *target);

static const struct hf_instance_spec *spec_of(const struct hf_pooler_target *target)
{
    return &hf_poolers_state(target->poolers)->spec.instances[target->hold.instance];
}

static json_t *address_json(const struct hf_pooler_target *target)
{
    return hf_pooler_instance(
        &hf_poolers_state(target->poolers)->spec.instances[target->hold.address_owner]);
}

/* A delayed stop has one deadline for all stages. */
static void enter(struct hf_pooler_target *target, enum hf_hold_stage stage, uint64_t for_ms)
{
    struct hf_hold *hold = &target->hold;
    hold->announced = false;
    hold->stage = stage;
    if (!hold->stop)
        hold->until_ms = hf_host_now_ms(target->poolers->host) + for_ms;
}

void hf_poolers_answer(struct hf_poolers *poolers, const char *name, uint8_t to, uint64_t command,
                       bool paused, const json_t *obstacle)
{
    (void)hf_poolers_send(poolers,
                          json_pack("{s:I, s:i, s:s, s:s, s:o*}", "answer", (json_int_t)command,
                                    "to", to, "step", paused ? "pause" : "look", "instance", name,
                                    "obstacle", json_deep_copy(obstacle)));
}

/* Answers the command that waits for the current stage, if any. */
static void answer_asker(const struct hf_pooler_target *target, const json_t *obstacle)
{
    const struct hf_hold *hold = &target->hold;
    if (hold->command && hold->stage != HF_HOLD_CHECKED && hold->stage != HF_HOLD_PAUSED)
        hf_poolers_answer(target->poolers, spec_of(target)->name, hold->asker, hold->command,
                          hold->stage > HF_HOLD_CHECKED, obstacle);
}

static void forget(struct hf_pooler_target *target)
{
    struct hf_hold *hold = &target->hold;
    if (hold->checkpoint_id)
        hf_host_driver_cancel(target->poolers->host, hold->checkpoint_id);
    hf_pooler_cancel(&target->run);
    json_decref(hold->checked);
    free(hold->stop);
    memset(hold, 0, sizeof(*hold));
}

void hf_hold_end(struct hf_pooler_target *target)
{
    struct hf_hold *hold = &target->hold;
    if (!hold->stage)
        return;
    answer_asker(target, NULL);
    if (hold->stop) {
        uint64_t now_ms = hf_host_now_ms(target->poolers->host), spent_ms = now_ms - hold->stop_ms;
        uint32_t most_ms = hold->stop->deadline_ms * 3 / 4;
        hold->stop->deadline_ms -= spent_ms < most_ms ? (uint32_t)spent_ms : most_ms;
        hold->stop->settled =
            hold->checkpoint_ms && now_ms < hold->checkpoint_ms + CHECKPOINT_FRESH_MS;
        hf_host_driver_start(target->poolers->host, hold->stop);
    }
    forget(target);
}

static void refuse(struct hf_pooler_target *target, const json_t *obstacle)
{
    answer_asker(target, obstacle);
    forget(target);
    hf_poolers_resume_if_due(target);
}

/* ---- Stages ---- */

static void run(struct hf_pooler_target *target, json_t *task, uint64_t wait_ms,
                hf_pooler_done_fn *done)
{
    const struct hf_hold *hold = &target->hold;
    uint64_t within_ms = wait_ms + (hold->stop && hold->hurry ? HURRY_MS : QUERY_MS);
    (void)json_object_update_new(task, json_pack("{s:I, s:I}", "wait_ms", (json_int_t)wait_ms,
                                                 "within_ms", (json_int_t)within_ms));
    hf_pooler_run(target->poolers, &target->run, task, done, target);
}

static void backed_off(void *user, const json_t *answers)
{
    struct hf_pooler_target *target = user;
    (void)hf_poolers_publish(target, hf_pause_updated(target->record, answers));
    checkpoint(target);
}

static void paused(void *user, const json_t *answers)
{
    struct hf_pooler_target *target = user;
    struct hf_hold *hold = &target->hold;
    const json_t *obstacle = hf_pause_obstacle(answers);
    json_t *record = hf_pause_updated(target->record, answers);
    if (!json_equal(json_object_get(record, "findings"),
                    json_object_get(target->record, "findings")))
        (void)hf_poolers_publish(target, json_incref(record));
    json_decref(record);
    if (obstacle && hold->strict) {
        refuse(target, obstacle);
    } else if (obstacle && hold->stop && !hold->hurry && !hf_pause_obstacle(hold->checked) &&
               ++hold->tries < TRIES &&
               hf_poolers_left_ms(target->poolers, hold->until_ms) > LONG_MS + PAUSE_MS) {
        enter(target, HF_HOLD_BACKING_OFF, 0);
        run(target, hf_poolers_task(target, "release", 0, NULL), 0, backed_off);
    } else if (hold->stop) {
        hf_hold_end(target);
    } else {
        answer_asker(target, NULL);
        enter(target, HF_HOLD_PAUSED, HELD_MS);
    }
}

void hf_hold_announced(struct hf_pooler_target *target)
{
    struct hf_hold *hold = &target->hold;
    char path[400];
    if (hold->stage != HF_HOLD_ANNOUNCING)
        return;
    hold->announced = true;
    /* Without quorum, the nodes that take over might not have the record and would not resume. */
    enum hf_core_condition condition = hf_core_condition(target->poolers->host->core);
    if (condition == HF_CORE_NO_QUORUM || !target->poolers->host->members)
        hf_hold_end(target);
    /* A queued write could replace the new record file. */
    if (!hold->stage || condition != HF_CORE_MEMBER || target->poolers->writes)
        return;
    target->on_disk = true;
    json_decref(target->own_pause);
    target->own_pause = json_incref(target->record);
    json_t *task = hf_poolers_task(target, "pause", 0, NULL);
    hf_poolers_record_path(target, path, sizeof(path));
    (void)json_object_update_new(task,
                                 json_pack("{s:s, s:O}", "file", path, "note", target->record));
    enter(target, HF_HOLD_PAUSING, STAGE_MS);
    run(target, task, hold->hurry || hf_pause_obstacle(hold->checked) ? HURRY_MS : PAUSE_MS,
        paused);
}

static void announce(struct hf_pooler_target *target)
{
    struct hf_hold *hold = &target->hold;
    enter(target, HF_HOLD_ANNOUNCING, ANNOUNCE_MS);
    if (!hf_pause_is_needed(hold->checked) || (hold->stop && HF_PLANTED(POOLERS_NOT_PAUSED)))
        paused(target, NULL);
    else if (!hf_poolers_publish(target,
                                 hf_pause_begin(target->record, address_json(target), hold->checked,
                                                hf_host_wall_ms(target->poolers->host))))
        hf_hold_announced(target);
}

static void checked(void *user, const json_t *answers)
{
    struct hf_pooler_target *target = user;
    struct hf_hold *hold = &target->hold;
    json_decref(hold->checked);
    hold->checked = json_deep_copy(answers);
    if (hold->strict && hf_pause_obstacle(answers)) {
        refuse(target, hf_pause_obstacle(answers));
    } else if (hold->stop) {
        announce(target);
    } else {
        answer_asker(target, NULL);
        enter(target, HF_HOLD_CHECKED, STAGE_MS);
    }
}

/* "PROCESS:SECONDS " (driver/engines/kind.h) */
static json_t *long_transactions(const char *text)
{
    json_t *all = json_object();
    for (char *end; *text; text = end + strspn(end, " ")) {
        size_t length = strspn(text, "0123456789");
        if (!length || text[length] != ':')
            break;
        char key[24];
        (void)snprintf(key, sizeof(key), "%.*s", (int)length, text);
        (void)json_object_set_new(all, key, json_integer(strtol(text + length + 1, &end, 10)));
    }
    return all;
}

void hf_hold_checkpointed(struct hf_host *host, uint16_t instance,
                          const struct hf_driver_reply *reply)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    struct hf_pooler_target *target = poolers->targets;
    (void)instance;
    while (target && target->hold.checkpoint_id != reply->id)
        target = target->next;
    if (!target)
        return;
    struct hf_hold *hold = &target->hold;
    if (reply->more) {
        enter(target, HF_HOLD_CHECKPOINTING, STAGE_MS);
        if (hold->command)
            (void)hf_poolers_send(poolers, json_pack("{s:I, s:i}", "advances",
                                                     (json_int_t)hold->command, "to", hold->asker));
        return;
    }
    json_t *task = hf_poolers_task(target, "look", 0, address_json(target));
    uint64_t wait_ms = hold->hurry ? 0 : hold->strict ? LONG_COMMAND_MS : LONG_MS;
    uint64_t left_ms = hf_poolers_left_ms(poolers, hold->until_ms) / 2;
    hold->checkpoint_id = 0;
    if (reply->status == HF_DRV_OK) {
        hold->checkpoint_ms = hf_host_now_ms(poolers->host);
        (void)json_object_set_new(task, "long", long_transactions(reply->text));
    }
    enter(target, HF_HOLD_CHECKING, STAGE_MS);
    run(target, task, wait_ms < left_ms ? wait_ms : left_ms, checked);
}

static void checkpoint(struct hf_pooler_target *target)
{
    struct hf_poolers *poolers = target->poolers;
    struct hf_hold *hold = &target->hold;
    struct hf_driver_request request;
    const struct hf_action action = {
        .step = HF_STEP_ENGINE_STOP,
        .instance = hold->instance,
        .node = HF_NODE_NONE,
        .id = hf_module_id(poolers->host, &hf_poolers_module) | ++poolers->checkpoints << 16 |
              hold->instance,
        .deadline_ms = hold->stop ? (uint32_t)hf_poolers_left_ms(poolers, hold->until_ms) / 2 + 1
                                  : spec_of(target)->stop_timeout_ms};
    hf_pooler_cancel(&target->run);
    target->new_server = false;
    hf_host_request(poolers->host, &action, &request);
    request.op = HF_OP_ENGINE_SETTLE;
    request.urgent = hold->stop != NULL;
    hold->checkpoint_id = action.id;
    enter(target, HF_HOLD_CHECKPOINTING, action.deadline_ms + STAGE_MS);
    hf_host_driver_start(poolers->host, &request);
}

void hf_hold_tick(struct hf_pooler_target *target)
{
    const struct hf_hold *hold = &target->hold;
    bool orphan = hold->command && !(target->poolers->host->members >> hold->asker & 1) &&
                  hold->stage != HF_HOLD_PAUSED;
    if (!hold->stage || (!orphan && hf_poolers_left_ms(target->poolers, hold->until_ms) > 0))
        return;
    if (hold->stage == HF_HOLD_ANNOUNCING && !hold->stop && !orphan) {
        hf_hold_announced(target);
        return;
    }
    if (hold->stop)
        hf_log_warning(
            "%s: stopping without waiting any longer for the connection poolers to pause",
            target->name);
    hf_hold_end(target);
}

/* ---- Stops that the core requests ---- */

/* Whether a healthy instance stops in order to move, to restart or to be replaced by its replica.
 */
static bool is_planned(const struct hf_poolers *poolers, uint16_t i)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    const struct hf_instance_state *now = &state->instances[i];
    bool goes_on =
        now->target != HF_NODE_NONE || (now->copy.turn == HF_TURN_GIVES_WAY && now->copy.planned);
    bool moves = now->goal == HF_GOAL_STOP && goes_on && !hf_reason_is_failure(now->reason.code);
    bool restarts = now->goal == HF_GOAL_RUN && now->phase == HF_RECOVERING &&
                    hf_restart_is_requested(now->reason.code) && !hf_in_maintenance(state, i);
    return state->spec.cluster.pooler_count &&
           hf_poolers_address_owner(state, i) != HF_INSTANCE_NONE && !poolers->starts[i] &&
           (moves || restarts) && hf_core_condition(poolers->host->core) == HF_CORE_MEMBER;
}

/* Whether the stop makes room for an instance that is down. */
static bool is_awaited(const struct hf_state *state, const struct hf_reason *reason)
{
    bool for_other = reason->code == HF_REASON_MAKES_ROOM || reason->code == HF_REASON_MOVES_ALONG;
    return for_other && reason->instance < HF_INSTANCES_MAX &&
           state->instances[reason->instance].phase != HF_ONLINE &&
           state->instances[reason->instance].phase != HF_STOPPING;
}

bool hf_hold_delay_stop(struct hf_host *host, const struct hf_action *action,
                        struct hf_driver_request *request)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    const struct hf_state *state = hf_poolers_state(poolers);
    uint16_t i = action->instance;
    if (action->step == HF_STEP_ENGINE_START)
        poolers->seen[i] = poolers->starts[i] = true;
    for (const struct hf_pooler_target *one = poolers->targets; one; one = one->next)
        request->settled |= action->step == HF_STEP_PREPARE && one->hold.instance == i &&
                            one->hold.stage == HF_HOLD_PAUSED;
    if (action->step != HF_STEP_ENGINE_STOP || !is_planned(poolers, i))
        return false;
    uint16_t address_owner = hf_poolers_address_owner(state, i);
    struct hf_pooler_target *target =
        hf_poolers_get(poolers, state->spec.instances[address_owner].name);
    struct hf_driver_request *stop = target && !target->hold.stop ? malloc(sizeof(*stop)) : NULL;
    if (!stop)
        return false;
    struct hf_hold *hold = &target->hold;
    answer_asker(target, NULL);
    *stop = *request;
    hold->stop = stop;
    hold->stop_ms = hf_host_now_ms(poolers->host);
    hold->until_ms = hold->stop_ms + request->deadline_ms / 2;
    hold->instance = i;
    hold->address_owner = address_owner;
    hold->command = 0;
    hold->strict = false;
    hold->hurry |= is_awaited(state, &state->instances[i].reason);
    if (hold->stage == HF_HOLD_PAUSED)
        hf_hold_end(target);
    else if (hold->stage == HF_HOLD_NONE || hold->stage == HF_HOLD_CHECKED)
        checkpoint(target);
    return true;
}

void hf_hold_cancelled(struct hf_poolers *poolers, uint64_t id)
{
    for (struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        if (target->hold.stop && target->hold.stop->id == id)
            forget(target);
}

/* ---- Requests from commands ---- */

static void handle_request(struct hf_poolers *poolers, const char *name, uint8_t node,
                           const json_t *message)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    uint64_t command = hf_json_uint(message, "ask");
    bool pause = hf_json_is(message, "step", "pause");
    uint16_t i = hf_spec_find_instance(&state->spec, name),
             address_owner = hf_poolers_address_owner(state, i);
    struct hf_local_view here = {0};
    if (address_owner != HF_INSTANCE_NONE)
        hf_core_local_view(poolers->host->core, i, &here);
    struct hf_pooler_target *target =
        here.phase == HF_ONLINE ? hf_poolers_get(poolers, state->spec.instances[address_owner].name)
                                : NULL;
    struct hf_hold *hold = target ? &target->hold : NULL;
    if (hold && !pause && (!hold->stage || hold->stage == HF_HOLD_CHECKED)) {
        bool anyway = hf_json_bool(message, "anyway");
        json_decref(hold->checked);
        *hold = (struct hf_hold){.instance = i,
                                 .address_owner = address_owner,
                                 .command = command,
                                 .asker = node,
                                 .strict = !anyway,
                                 .hurry = anyway};
        checkpoint(target);
    } else if (hold && pause && hold->stage == HF_HOLD_CHECKED &&
               !state->spec.instances[hf_copy_root(state, i)]
                    .companion_count) { /* companions stop first and might need the pooler */
        hold->command = command;
        hold->asker = node;
        announce(target);
    } else {
        hf_poolers_answer(poolers, name, node, command, pause, NULL);
    }
}

void hf_hold_requested(struct hf_poolers *poolers, uint8_t node, const json_t *message)
{
    const char *name = NULL;
    json_t *owner = NULL;
    json_object_foreach(json_object_get(message, "of"), name, owner)
    {
        if (json_integer_value(owner) == hf_core_self(poolers->host->core))
            handle_request(poolers, name, node, message);
    }
}

void hf_hold_decided(struct hf_poolers *poolers, uint8_t node, const json_t *message)
{
    uint64_t command = hf_json_uint(message, "decided");
    for (struct hf_pooler_target *target = poolers->targets; target; target = target->next) {
        struct hf_hold *hold = &target->hold;
        if (!hold->stage || hold->command != command || hold->asker != node)
            continue;
        if (!hf_json_bool(message, "ok"))
            refuse(target, NULL);
        else if (hold->stage == HF_HOLD_PAUSED)
            hold->until_ms = hf_host_now_ms(poolers->host) + DECIDED_MS;
        else
            hold->until_ms = hf_host_now_ms(poolers->host) + spec_of(target)->stop_timeout_ms;
    }
}
