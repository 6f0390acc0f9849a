/* node.c - a computer: power, freezing, its daemon, and what the core's actions do. */
#include "world.h"

#include "core/local.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/assert.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/replication/history.h"
#include "partial.h"

#define WALL_2026_MS 1767225600000ull
#define UNAWARE_US (10 * SIM_S) /* after a pause: until its duty without quorum is over */
#define WATCHDOG_US (15 * SIM_S)

uint64_t sim_mono_ms(const struct sim_world *world, uint8_t n)
{
    const struct sim_node *node = &world->node[n];
    int64_t up_ms = (int64_t)((world->now - node->boot_us) / SIM_MS);
    return node->mono_base_ms + (uint64_t)(up_ms + up_ms * node->drift_ppm / 1000000);
}

void sim_mono_back(struct sim_world *world, uint8_t n, uint64_t ms)
{
    struct sim_node *node = &world->node[n];
    node->mono_base_ms -= ms < node->mono_base_ms ? ms : node->mono_base_ms;
}

uint64_t sim_wall_ms(const struct sim_world *world, uint8_t n)
{
    return WALL_2026_MS + (uint64_t)((int64_t)(world->now / SIM_MS) + world->node[n].wall_shift_ms);
}

static void say_less(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    uint8_t bytes[HF_MESSAGE_MAX];
    struct hf_message message;
    struct hf_writer_buf out;
    if (!hf_message_open(&message, world->actions->arena + action->offset, action->length))
        return;
    message.head.flags &= ~HF_HEAD_OUT;
    hf_message_begin(&out, bytes, sizeof(bytes), HF_MESSAGE_HELLO, &message.head);
    sim_group_send(world, n, bytes, hf_message_end(&out));
}

static void multicast(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    if (action->length < HF_MESSAGE_HEADER) {
        sim_violation(world, "%s multicasts an empty message", sim_node_name(world, n));
        return;
    }
    const uint8_t *bytes = world->actions->arena + action->offset;
    uint8_t type = bytes[HF_MESSAGE_TYPE_AT];
    if (type == HF_MESSAGE_DECISION && !world->node[n].told_quorate)
        sim_violation(world, "quorum: %s decides without it", sim_node_name(world, n));
    if (type == HF_MESSAGE_DECISION)
        world->node[n].decided_us = world->now;
    sim_journal_check_ack(world, n, action);
    if (world->node[n].released && type == HF_MESSAGE_HELLO)
        say_less(world, n, action);
    else
        sim_group_send(world, n, bytes, action->length);
}

/*
 * A daemon that is too old takes no part until another version is installed. It closes the watchdog
 * when nothing runs here, and one that could not read its journal has not opened it.
 */
static void halted(struct sim_world *world, uint8_t n, const struct hf_reason *reason)
{
    struct sim_node *node = &world->node[n];
    if (reason->code == HF_REASON_NODE_REMOVED) {
        world->coverage->reasons[reason->code]++;
        if (node->engines || node->addresses)
            sim_violation(world, "remove: %s still runs something", sim_node_name(world, n));
        node->armed = false;
        sim_daemon_kill(world, n);
        sim_left(world, n);
        return;
    }
    if (reason->code != HF_REASON_FORMAT_TOO_NEW) {
        sim_violation(world, "I3: %s halts: its state differs", sim_node_name(world, n));
        return;
    }
    if (node->core->config.speaks >= reason->number)
        sim_violation(world, "versions: %s halts for a format that it speaks",
                      sim_node_name(world, n));
    world->coverage->reasons[reason->code]++;
    node->shut_out = true;
    if (!node->engines)
        node->armed = false;
    sim_daemon_kill(world, n);
}

static void carry_out(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    sim_trace_action(world, n, action);
    if (world->hooks && world->hooks->action(n, action))
        return;
    switch ((enum hf_action_type)action->type) {
    case HF_ACTION_MULTICAST:
        multicast(world, n, action);
        return;
    case HF_ACTION_STEP:
        sim_driver_begin(world, n, action);
        return;
    case HF_ACTION_CANCEL:
        sim_driver_cancel(world, n, action->id);
        return;
    case HF_ACTION_REPLY:
        sim_replied(world, n, action);
        return;
    case HF_ACTION_PERSIST:
        sim_journal_append(world, n, action);
        return;
    case HF_ACTION_SNAPSHOT:
        sim_journal_snapshot(world, n, action);
        return;
    case HF_ACTION_WITNESS_READ:
        sim_witness_read(world, n, action);
        return;
    case HF_ACTION_WITNESS_WRITE:
        sim_witness_write(world, n, action);
        return;
    case HF_ACTION_HALT:
        halted(world, n, &action->reason);
        return;
    case HF_ACTION_TYPES:
        return;
    }
}

static uint64_t wake_time(struct sim_world *world, uint8_t n, uint64_t now_ms)
{
    uint64_t due = world->actions->wake_ms;
    if (due == UINT64_MAX)
        return SIM_NEVER;
    uint64_t in_ms = due > now_ms ? due - now_ms : 0;
    return world->now + in_ms * SIM_MS + (in_ms ? sim_work(world, n, 0, 2000) : 100);
}

static void step(struct sim_world *world, uint8_t n, struct hf_event *event)
{
    struct sim_node *node = &world->node[n];
    if (world->violation[0])
        return;
    event->now_ms = sim_mono_ms(world, n);
    event->wall_ms = sim_wall_ms(world, n);
    event->utc_offset_s = world->utc_offset_s;
    uint64_t incarnation = node->incarnation;
    sim_record_event(world, n, event);
    if (!sim_core_step(world, n, event))
        return;
    sim_record_result(world, n, event);
    if (world->fingerprinted)
        sim_fingerprint_step(world, n);
    sim_trace_history(world, n);
    bool acted = false;
    for (uint32_t a = 0; a < world->actions->count && !world->violation[0]; a++) {
        if (node->incarnation != incarnation)
            break; /* it halted */
        acted |= world->actions->list[a].type == HF_ACTION_MULTICAST;
        carry_out(world, n, &world->actions->list[a]);
    }
    if (node->incarnation != incarnation || !node->daemon)
        return;
    sim_check_step(world, n, acted);
    sim_check_health(world, n);
    sim_check_left(world, n);
    sim_conf_follow(world, n);
    sim_witness_follow(world, n);
    sim_wake_at(world, n, wake_time(world, n, event->now_ms));
}

/* One buffer takes the actions of all cores: what a step causes at another node comes after it. */
void sim_step(struct sim_world *world, uint8_t n, struct hf_event *event)
{
    HF_ASSERT(!world->stepping);
    if (world->hooks && world->hooks->event(n, event))
        return;
    if (event->type == HF_EVENT_QUORUM && world->models_links)
        sim_partial_quorum(world, n, &event->quorum);
    world->stepping = true;
    step(world, n, event);
    world->stepping = false;
    if (world->hooks && world->node[n].daemon)
        world->hooks->stepped(n);
}

void sim_wake(struct sim_world *world, const struct sim_event *event)
{
    const struct sim_node *node = &world->node[event->node];
    if (!node->daemon || node->incarnation != event->a || node->wake_guard != event->guard)
        return;
    struct hf_event tick = {.type = HF_EVENT_TICK};
    sim_step(world, event->node, &tick);
}

void sim_daemon_start(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (!node->powered || node->daemon || !node->exists) /* removed: its service is disabled */
        return;
    node->daemon = true;
    node->voter.running = node->shut_out = false;
    bool armed = node->armed;
    node->config.node = n;
    node->config.incarnation = ++node->incarnation;
    node->config.watchdog = node->watchdog;
    node->config.watchdog_s = node->watchdog_s;
    uint64_t unfed_us = node->unfed_us;
    node->unfed_us = node->conf_seen = node->unserved_us = 0;
    node->reload_due = false;
    if (node->watchdog && node->promised_us && world->now > node->promised_us)
        node->unfed_us = node->promised_us; /* it is opened with the time that is left */
    node->lacking = 0;
    node->armed = node->watchdog;
    hf_core_init(node->core, &node->config, sim_mono_ms(world, n), sim_wall_ms(world, n));
    sim_record_start(world, n);
    sim_journal_restore(world, n);
    sim_record_ready(world, n);
    if (world->hooks)
        world->hooks->started(n);
    /* Too old for its own journal: it never opened the watchdog, whose time runs on. */
    if (node->core->too_new) {
        node->armed = armed;
        node->unfed_us = unfed_us;
    }
    sim_force_ask(world, n);
    struct hf_event tick = {.type = HF_EVENT_TICK};
    sim_step(world, n, &tick);
    sim_check_quorate(world); /* it knows now whether it has to ask the witness first */
    if (node->daemon && node->corosync)
        sim_at(world, world->now + sim_delay(world, 20, 200) * SIM_MS, SIM_EV_CONNECT, n,
               node->incarnation, 0, 0);
}

/* They end with their daemon, and the next one numbers its own anew. */
static void end_streams(struct sim_node *node)
{
    node->network_id = 0;
    for (unsigned i = 0; i < SIM_INSTANCES; i++) {
        struct sim_real *real = &node->real[i];
        real->watch_id = real->probe_id = real->disk_id = real->companion_id = 0;
    }
    sim_heartbeat_end(node);
}

void sim_daemon_kill(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (!node->daemon)
        return;
    node->daemon = false;
    if (world->hooks)
        world->hooks->ended(n);
    sim_driver_orphans(world, n);
    sim_group_disconnect(world, n);
    node->incarnation++;
    sim_journal_lose(world, n, false);
    end_streams(node);
}

void sim_version(struct sim_world *world, uint8_t n, uint16_t speaks)
{
    struct sim_node *node = &world->node[n];
    node->released = !speaks;
    if (!speaks)
        return;
    if (node->config.speaks != speaks)
        sim_trace(world, "%s: the version that speaks format %u is installed",
                  sim_node_name(world, n), speaks);
    node->put_back |= speaks < node->config.speaks;
    node->config.speaks = speaks;
}

void sim_power_on(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (node->powered || !node->exists)
        return;
    node->powered = true;
    node->boot_us = world->now;
    node->frozen = false;
    uint64_t boot = sim_delay(world, 300, 3000) * SIM_MS;
    sim_at(world, world->now + boot, SIM_EV_COROSYNC, n, node->life, 0, 0);
    sim_at(world, world->now + boot + sim_delay(world, 10, 1000) * SIM_MS, SIM_EV_DAEMON, n,
           node->life, 0, 0);
    sim_at(world, world->now + SIM_S, SIM_EV_WATCHDOG, n, node->life, 0, 0);
}

void sim_power_off(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (!node->powered)
        return;
    node->powered = false;
    node->hung_mounts = 0;
    node->frozen = node->armed = false; /* a reset disarms the watchdog */
    if (node->blind == SIM_BLIND_NUMB)
        node->blind = SIM_BLIND_NOT; /* what hung in its kernel is gone with that */
    node->unfed_us = node->promised_ms = node->promised_us = node->stood_us = 0;
    node->daemon = false;
    if (world->hooks)
        world->hooks->ended(n);
    node->life++;
    node->incarnation++;
    sim_group_stop(world, n);
    node->ring = 0;
    sim_journal_lose(world, n, true);
    sim_driver_power_off(world, n);
    end_streams(node);
    node->deferred_count = 0;
    sim_group_changed(world);
}

/* With its disk. It is not switched on again, unless another one is let in in its place. */
void sim_burn(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    sim_power_off(world, n);
    node->journal.count = node->journal.synced = 0;
    node->ring_seq = node->conf_seen = 0;
    node->exists = false;
}

void sim_freeze(struct sim_world *world, uint8_t n)
{
    if (!world->node[n].powered || world->node[n].frozen)
        return;
    world->node[n].frozen = true;
    world->node[n].paused = false;
    world->node[n].frozen_us = world->now;
    sim_group_changed(world);
}

static void lose_time(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    uint64_t us = world->now - node->frozen_us;
    sim_mono_back(world, n, us / SIM_MS);
    node->stood_us = us + (node->frozen_us < node->woke_us + UNAWARE_US ? node->stood_us : 0);
    node->woke_us = world->now;
}

/* The first thing after a thaw is what was already on its way to the disk. */
void sim_thaw(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (!node->frozen)
        return;
    node->frozen = false;
    world->thawed_us = world->now;
    if (node->paused)
        lose_time(world, n);
    for (uint16_t i = 0; i < SIM_INSTANCES; i++)
        sim_engine_write(world, n, i);
    for (uint32_t k = 0; k < node->deferred_count; k++) {
        const struct sim_event *event = &node->deferred[k];
        sim_at(world, world->now + 100 + k, (enum sim_event_type)event->type, n, event->guard,
               event->a, event->b);
    }
    node->deferred_count = 0;
    sim_group_changed(world);
}

/* A promise that is kept by serving nothing is over. */
static bool feed(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    uint64_t now_ms = sim_mono_ms(world, n);
    if (!node->daemon || node->frozen ||
        !hf_core_may_feed_watchdog(node->core, now_ms, node->promised_ms))
        return false;
    uint64_t promise_ms = hf_core_promise_ms(node->core, now_ms);
    if (promise_ms && node->armed) {
        node->promised_ms = promise_ms;
        node->promised_us = world->now + (promise_ms - now_ms) * SIM_MS;
    } else if (!node->armed || !hf_local_may_hold(node->core)) {
        node->promised_ms = node->promised_us = 0;
    }
    return true;
}

/* Nothing on a node knows of time in which its clock stood still, and no watchdog fences it then
 * (docs/how-to/fencing.md). The world keeps to what is assumed: that time does not put the reset
 * off. */
static uint64_t starved_us(const struct sim_world *world, const struct sim_node *node)
{
    bool after = node->unfed_us >= node->woke_us && node->unfed_us < node->woke_us + UNAWARE_US;
    return world->now - node->unfed_us + (after ? node->stood_us : 0);
}

/* Once a second; a node that is not fed for the watchdog's time is reset. */
void sim_watchdog(struct sim_world *world, const struct sim_event *event)
{
    uint8_t n = event->node;
    struct sim_node *node = &world->node[n];
    if (!node->powered || node->life != event->guard)
        return;
    bool fed = feed(world, n);
    if (fed || !node->watchdog || !node->armed)
        node->unfed_us = 0;
    else if (!node->unfed_us)
        node->unfed_us = world->now;
    if (node->unfed_us &&
        starved_us(world, node) >= (node->watchdog_s ? node->watchdog_s * SIM_S : WATCHDOG_US)) {
        sim_trace(world, "%s: the watchdog resets it", sim_node_name(world, n));
        sim_power_off(world, n);
        sim_power_on(world, n);
        return;
    }
    sim_check_i7(world);
    sim_check_sets(world, n);
    sim_force_ask(world, n);
    sim_look_for_disks(world, n);
    sim_at(world, world->now + SIM_S, SIM_EV_WATCHDOG, n, node->life, 0, 0);
}

/* In its own place it has the name and the addresses that it has there. */
static void name_joiner(struct hf_event_request *request, const struct hf_node_spec *known,
                        uint8_t n)
{
    (void)snprintf(request->text, HF_NAME_MAX, "db%u", n + 1u);
    (void)snprintf(request->address, HF_ADDRESS_MAX, "10.77.0.%u", n + 1u);
    (void)snprintf(request->address2, HF_ADDRESS_MAX, "10.78.0.%u", n + 1u);
    if (!known->name[0])
        return;
    memcpy(request->text, known->name, HF_NAME_MAX);
    memcpy(request->address, known->public_address, HF_ADDRESS_MAX);
    memcpy(request->address2, known->private_address, HF_ADDRESS_MAX);
}

/* An administrator at a node asks for something. Returns its number, 0 = the daemon is not there.
 */
uint64_t sim_ask(struct sim_world *world, uint8_t n, enum hf_verb verb, uint16_t instance,
                 uint8_t target, const struct hf_spec *spec)
{
    struct sim_node *node = &world->node[n];
    if (!node->daemon || node->frozen || world->request_count == SIM_REQUESTS)
        return 0;
    struct sim_request *request = &world->request[world->request_count++];
    *request = (struct sim_request){.used = true,
                                    .node = n,
                                    .verb = (uint8_t)verb,
                                    .target = target,
                                    .instance = instance,
                                    .id = world->request_count,
                                    .at = world->now,
                                    .asked = world->order,
                                    .marker = world->marker,
                                    .forced = world->force,
                                    .incarnation = node->incarnation};
    struct hf_event event = {.type = HF_EVENT_REQUEST};
    event.request = (struct hf_event_request){
        .id = request->id, .verb = (uint8_t)verb, .instance = instance, .node = target};
    if (verb == HF_VERB_APPLY) {
        request->format = hf_spec_format(spec);
        event.request.spec = spec;
        event.request.config_version =
            hf_core_state(node->core)->config_version - (world->stale ? 1 : 0);
        world->stale = false;
    }
    event.request.force = world->force;
    world->force = false;
    event.request.text[0] = verb == HF_VERB_PROMOTE ? '!' : '\0'; /* any loss is accepted */
    if (verb == HF_VERB_DEMOTE && event.request.force)
        strcpy(event.request.text, "anyway");
    if (verb == HF_VERB_RECOPY && world->request_count % 2)
        strcpy(event.request.text, HF_REJOIN_ALL);
    if (verb == HF_VERB_REMOVE && target < SIM_NODES)
        world->removals |= sim_bit(target);
    if (verb == HF_VERB_JOIN) {
        name_joiner(&event.request, &hf_core_state(node->core)->spec.nodes[target], target);
        event.request.node = HF_NODE_NONE;
    }
    uint64_t id = request->id;
    sim_step(world, n, &event);
    return id;
}

static bool few_up(const struct hf_core *core)
{
    uint64_t voters = hf_state_voters(&core->state);
    return 2 * hf_count_bits(hf_up_nodes(core) & voters) <= hf_count_bits(voters);
}

void sim_replied(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    if (!action->id || action->id > world->request_count)
        return;
    struct sim_request *request = &world->request[action->id - 1];
    if (request->done)
        sim_violation(world, "command %u was answered twice", (unsigned)action->id);
    if (action->reason.code < HF_REASON_COUNT)
        world->coverage->reasons[action->reason.code]++;
    request->done = true;
    request->ok = action->ok;
    request->reason = action->reason.code;
    request->order = ++world->order;
    request->forced &= few_up(world->node[n].core);
    sim_check_applied(world, request);
    if (request->ok && request->verb == HF_VERB_JOIN)
        sim_joined(world, n, request->target);
    /* It may be let in once more, and that may be answered first. */
    const struct hf_spec *spec = &hf_core_state(world->node[n].core)->spec;
    bool gone = request->target < SIM_NODES && !spec->nodes[request->target].name[0];
    if (request->ok && request->verb == HF_VERB_REMOVE && gone) {
        world->joined &= ~sim_bit(request->target);
        world->first &= ~sim_bit(request->target);
    }
    if (request->ok && request->verb == HF_VERB_APPLY && request->marker && world->cut_on_ack &&
        !world->calm) {
        world->cut_on_ack = false;
        sim_at(world, world->now + sim_between(&world->rng, 1, 3000), SIM_EV_FAULT, 0, 0,
               SIM_FAULTS_MAX, 0);
        sim_at(world, world->now + 4 * SIM_S, SIM_EV_FAULT, 0, 0, SIM_FAULTS_MAX, 1);
    }
    if (request->ok && request->verb == HF_VERB_APPLY && request->marker &&
        world->marker_acked_count < 64)
        world->marker_acked[world->marker_acked_count++] = request->marker;
}
