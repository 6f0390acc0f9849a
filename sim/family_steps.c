/*
 * family_steps.c - what the drivers do for a member of a family, beyond driver.c; and what must
 * hold when one begins to take writes, or loses its data.
 */
#include "family.h"

#include "core/replication/history.h"
#include "core/replication/local.h"

static const struct hf_copy_state *copy_at(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return &hf_core_state(world->node[n].core)->instances[i].copy;
}

/* The moments at which a decision is half done. */
static void strike(struct sim_world *world)
{
    if (world->family->strike_in && !--world->family->strike_in)
        sim_at(world, world->now + sim_between(&world->rng, 1, 2500), SIM_EV_FAULT, 0, 0,
               SIM_STRIKE, 0);
}

static uint16_t source_at(const struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    return hf_copy_is_vacant(state, i) || hf_copy_leader(state, i) == i ? 0
                                                                        : hf_copy_leader(state, i);
}

/* Returns true for a survey. */
static bool member_begins(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    uint16_t i = action->instance;
    struct sim_server *server = &world->family->server[n][i];
    server->source = server->next_source = source_at(world, n, i);
    if (server->data == HF_DATA_SURVEY) {
        server->survey_id = action->id;
        server->incarnation = world->node[n].incarnation;
        return true;
    }
    if (server->main.role == HF_COPY_FOLLOWS)
        sim_data_begin(world, n, i);
    return false;
}

static void enforce(struct sim_world *world, struct sim_server *server, uint8_t awaited,
                    uint8_t slack)
{
    if (server->unmanaged || (server->awaited == awaited && server->slack == slack))
        return;
    server->awaited = awaited;
    server->slack = slack;
    sim_check_stored_rules(world);
}

static void stream_begins(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    struct sim_server *server = &world->family->server[n][action->instance];
    if (server->incarnation != world->node[n].incarnation)
        server->id = server->source_id = server->watch.id = 0;
    server->incarnation = world->node[n].incarnation;
    if (action->step == HF_STEP_SOURCE_DISK) {
        server->source_id = action->id;
        return;
    }
    if (action->step == HF_STEP_SITE) {
        server->watch = (struct sim_site_watch){
            .id = action->id,
            .asked_us = world->now + sim_delay(world, 50, 2000) * SIM_MS,
            .own = hf_site_stated(hf_core_state(world->node[n].core), action->instance)};
        return;
    }
    if (!action->renews || action->renews != server->id)
        sim_observer_begin(world, server);
    server->id = action->id;
    server->passive = !action->interval_ms;
    if (server->passive) {
        server->said = UINT32_MAX;
        return;
    }
    server->told = sim_member_slots(hf_core_state(world->node[n].core), action->copy.awaited);
    server->told_slack = action->copy.slack;
    server->next_source = source_at(world, n, action->instance);
    server->said = UINT32_MAX;
    if (world->family->drift.row)
        server->applies_us = world->now + sim_between(&world->rng, 0, 1000) * SIM_MS;
    if (action->copy.role == HF_COPY_FOLLOWS && server->role == HF_COPY_PRIMARY &&
        sim_server_runs(world, n, action->instance))
        sim_violation(world, "I2: the primary server on %s gets a replica's settings",
                      sim_node_name(world, n));
    if (action->copy.role != HF_COPY_PRIMARY)
        return;
    if (sim_chance(&world->rng, 600)) {
        enforce(world, server, server->told, server->told_slack);
        sim_family_work(world);
    }
    strike(world);
}

bool sim_family_begin(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    uint16_t i = action->instance;
    if (!sim_is_member(world, i))
        return false;
    struct sim_server *server = &world->family->server[n][i];
    if (action->step == HF_STEP_ENGINE_START || action->step == HF_STEP_PROMOTE) {
        server->edition = copy_at(world, n, i)->edition;
        server->data = copy_at(world, n, i)->data;
        server->made = copy_at(world, n, i)->made;
        server->forked = copy_at(world, n, i)->forked;
        server->contested = hf_history_is_contested(hf_core_state(world->node[n].core), i);
    }
    if (action->step == HF_STEP_ENGINE_STOP || action->step == HF_STEP_ENGINE_KILL)
        sim_sentry_release(world, n, action);
    if (sim_site_begin(world, n, action))
        return true;
    if (action->step == HF_STEP_COPIES || action->step == HF_STEP_SOURCE_DISK ||
        action->step == HF_STEP_SITE) {
        stream_begins(world, n, action);
        return true;
    }
    if (action->step == HF_STEP_ADDRESS_UP || action->step == HF_STEP_ADDRESS_DOWN)
        server->side = action->copy;
    if (action->step != HF_STEP_ENGINE_START && action->step != HF_STEP_PROMOTE)
        return false;
    server->main = action->copy;
    server->main.awaited =
        sim_member_slots(hf_core_state(world->node[n].core), action->copy.awaited);
    server->survey_id = 0;
    server->term = copy_at(world, n, 0)->term;
    if (action->step == HF_STEP_PROMOTE && !sim_chance(&world->rng, 500))
        strike(world);
    return world->family->replicated && action->step == HF_STEP_ENGINE_START &&
           member_begins(world, n, action);
}

/* Whoever could have stopped it has. */
static void check_source_stopped(struct sim_world *world, uint16_t i)
{
    const struct sim_family *family = world->family;
    for (uint8_t m = 0; m < world->nodes; m++) {
        const struct sim_node *node = &world->node[m];
        bool able = node->daemon && world->now > node->boot_us + 15 * SIM_S && !node->slow &&
                    world->now > world->thawed_us + 10 * SIM_S && !world->mood.hang &&
                    !world->mood.fail && !world->mood.slow &&
                    node->core->now_ms > node->core->started_ms + 10000;
        for (uint16_t k = 0; k < family->count && able; k++) {
            if (k != i && family->server[m][k].role == HF_COPY_PRIMARY &&
                sim_server_runs(world, m, k) && node->real[k].address)
                sim_violation(world, "I8: member %u is promoted while %u serves on %s", i, k,
                              sim_node_name(world, m));
        }
    }
}

static uint16_t promotion_reason(const struct hf_state *state, uint16_t i)
{
    for (uint64_t k = state->history_count; k > 0 && k + HF_HISTORY_MAX > state->history_count;
         k--) {
        const struct hf_history_record *record = &state->history[(k - 1) % HF_HISTORY_MAX];
        uint16_t why = record->reason.code;
        if (record->type == HF_CHANGE_COPY && record->instance == i &&
            (why == HF_REASON_PROMOTED || why == HF_REASON_PROMOTED_UNSAFE ||
             why == HF_REASON_PROMOTED_UNPROVED || why == HF_REASON_PROMOTED_CONFLICT ||
             why == HF_REASON_SITE_PROMOTED))
            return why;
    }
    return HF_REASON_PROMOTED;
}

static void take_writes(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_family *family = world->family;
    struct sim_member *member = &family->member[i];
    struct sim_server *server = &family->server[n][i];
    server->role = HF_COPY_PRIMARY;
    server->unmanaged = member->unmanaged = false;
    enforce(world, server, server->main.awaited, server->main.slack);
    if (member->edition || server->term > family->term)
        member->writer = ++family->writers;
    member->edition = 0;
    sim_site_serve(world, n, i);
    sim_drift_promote(world, i, promotion_reason(hf_core_state(world->node[n].core), i));
    /* Without a voter, nothing reveals a recent snapshot of the primary. I16 still applies. */
    if (member->restored && server->term == family->term &&
        !sim_log_within(&family->acknowledged, &member->log) && world->disk[i].stamp > 1 &&
        !sim_stored_rule(world, hf_core_state(world->node[n].core)).voters)
        family->acknowledged = member->log;
    if (server->term <= family->term)
        return;
    family->term = server->term;
    for (uint16_t k = 0; k < family->count; k++)
        family->member[k].precious = false;
    if (!family->replicated)
        check_source_stopped(world, i);
    uint16_t why = promotion_reason(hf_core_state(world->node[n].core), i);
    if (why != HF_REASON_PROMOTED)
        sim_doubt_members(world);
    bool automatic = why == HF_REASON_PROMOTED_UNPROVED || why == HF_REASON_PROMOTED_CONFLICT;
    if (automatic ? family->damaged : member->accepted && why != HF_REASON_PROMOTED) {
        family->acknowledged = member->log;
        family->excused = server->term;
    } else if (!sim_log_within(&family->acknowledged, &member->log)) {
        sim_violation(world, "I2: member %u is promoted with %u of %u acknowledged rows", i,
                      sim_log_rows(&member->log), sim_log_rows(&family->acknowledged));
    }
}

static void refuse(struct sim_world *world, struct sim_pending *pending, uint64_t said)
{
    sim_engine_set(&world->node[pending->node], pending->instance, 0);
    pending->status = HF_STEP_ENGINE_EXIT;
    pending->key = said;
}

static void start_replica(struct sim_world *world, struct sim_pending *pending)
{
    struct sim_family *family = world->family;
    uint16_t i = pending->instance;
    uint64_t said = family->start_says;
    bool leads = hf_copy_leader(hf_core_state(world->node[pending->node].core), i) == i;
    if (!said && leads && !family->replicated) /* it follows the other site, which has all rows */
        family->member[i].edition = family->server[pending->node][i].edition;
    else if (said || !sim_data_end(world, pending->node, i, &said))
        refuse(world, pending, said);
}

/* Returns true if the data keeps a primary from starting. */
static bool fails_as_primary(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_member *member = &world->family->member[i];
    if (member->start_fault == SIM_COMMITS_ONCE) {
        take_writes(world, n, i);
        world->node[n].real[i].ready = true;
        sim_family_work(world);
        member->start_fault = SIM_NEVER_STARTS;
    }
    return member->start_fault != SIM_STARTS;
}

static void start(struct sim_world *world, struct sim_pending *pending)
{
    struct sim_family *family = world->family;
    struct sim_server *server = &family->server[pending->node][pending->instance];
    server->pending = 0;
    server->role = HF_COPY_FOLLOWS;
    if (family->member[pending->instance].start_fault == SIM_NEVER_STARTS)
        refuse(world, pending, 0);
    else if (server->main.role == HF_COPY_FOLLOWS)
        start_replica(world, pending);
    else if (family->member[pending->instance].half ||
             fails_as_primary(world, pending->node, pending->instance))
        refuse(world, pending, 0);
    else
        take_writes(world, pending->node, pending->instance);
}

uint64_t sim_family_position(const struct sim_world *world, uint16_t i)
{
    return sim_is_member(world, i) ? sim_log_rows(&world->family->member[i].log) + 1u : 0;
}

/* A clean shutdown sends the rest of the log to the connected replicas. */
static void send_rest(struct sim_family *family, const struct sim_server *server, uint16_t i)
{
    for (unsigned k = 0; k < family->count; k++) {
        struct sim_member *replica = &family->member[k];
        if (server->connected >> k & 1 && replica->edition && !replica->cut &&
            sim_log_within(&replica->log, &family->member[i].log))
            sim_receive(replica, &family->member[i].log);
    }
}

void sim_family_effect(struct sim_world *world, struct sim_pending *pending)
{
    uint8_t n = pending->node;
    uint16_t i = pending->instance;
    if (!sim_is_member(world, i))
        return;
    struct sim_server *server = &world->family->server[n][i];
    struct sim_real *real = &world->node[n].real[i];
    if (pending->step == HF_STEP_ADDRESS_UP)
        server->writes = server->side.role == HF_COPY_PRIMARY ||
                         hf_copy_leader(hf_core_state(world->node[n].core), i) == i;
    if (pending->step == HF_STEP_ADDRESS_DOWN && server->side.silence)
        real->ready = false;
    if (pending->step == HF_STEP_ENGINE_STOP)
        send_rest(world->family, server, i);
    if (pending->step == HF_STEP_ENGINE_START && real->engine)
        start(world, pending);
    if (pending->step == HF_STEP_PROMOTE &&
        (!real->engine || !sim_disk_works(world, n, i) || fails_as_primary(world, n, i)))
        pending->status = HF_STEP_FAILED;
    else if (pending->step == HF_STEP_PROMOTE && server->role != HF_COPY_PRIMARY)
        take_writes(world, n, i);
    if (pending->step == HF_STEP_ADDRESS_UP)
        sim_family_work(world);
}

static uint64_t of_copy(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_member *copy = &world->family->member[i];
    uint16_t of = 0;
    uint8_t m = sim_source_of(world, n, i, &of);
    uint64_t vote = HF_SAID_DETACHED | (copy->no_replay ? HF_SAID_NO_REPLAY : 0) |
                    (copy->lost_log ? HF_SAID_LOST_LOG : 0);
    if (copy->relay_lost)
        return HF_SAID_NO_REPLAY;
    if (world->family->replicated ? !world->family->server[n][i].source
                                  : hf_copy_is_candidate(hf_core_state(world->node[n].core), i))
        return copy->slow_to_detach ? 0 : vote | sim_drift_vote(world, n, i);
    if (m == HF_NODE_NONE && copy->cut)
        return sim_drift_observe_alone(world, i);
    if (m == HF_NODE_NONE || world->family->server[m][of].term < world->family->term ||
        (world->family->replicated && world->family->server[m][of].role != HF_COPY_PRIMARY))
        return 0;
    uint64_t drift = sim_drift_observe(world, i, of);
    if (drift == HF_SAID_UNMANAGED)
        return drift;
    if (!sim_log_within(&copy->log, &world->family->member[of].log))
        return copy->precious ? HF_SAID_AHEAD : HF_SAID_FORKED;
    if (copy->no_replay)
        return HF_SAID_NO_REPLAY;
    if (copy->log_gone)
        return HF_SAID_LOG_GONE;
    if (drift)
        return drift;
    return world->family->has_slots >> i & 1 ? HF_SAID_HAS_SLOTS : 0;
}

static void answer(struct sim_world *world, uint8_t n, uint64_t id, uint8_t status, uint64_t said,
                   uint64_t position)
{
    struct hf_event event = {.type = HF_EVENT_STEP};
    event.step = (struct hf_event_step){
        .id = id, .more = true, .status = status, .found = said, .position = position};
    sim_step(world, n, &event);
}

static void observe_passively(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_server *server = &world->family->server[n][i];
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(hf_core_state(world->node[n].core), i, members);
    uint64_t said = 0;
    if (server->role != HF_COPY_PRIMARY && server->source == source_at(world, n, i))
        said = sim_observe_primary(world, n, i);
    for (unsigned k = 1; server->role == HF_COPY_PRIMARY && k < count; k++)
        said |= server->connected >> members[k] & 1 ? HF_SAID_ATTACHED(k) : 0;
    if (said == server->said)
        return;
    server->said = said;
    answer(world, n, server->id, HF_STEP_OK, said, 0);
}

static void streams_of(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_server *server = &world->family->server[n][i];
    const struct hf_core *core = world->node[n].core;
    uint16_t leader = hf_copy_leader(&core->state, i);
    if (leader == i && hf_copy_rejoiner(&core->state, i) != HF_INSTANCE_NONE)
        leader = hf_copy_rejoiner(&core->state, i);
    if (server->watch.id && server->watch.id == core->local[i].site.id)
        sim_site_watch(world, n, i);
    if (server->survey_id && server->survey_id == core->local[i].main.id &&
        sim_chance(&world->rng, 300))
        answer(world, n, server->survey_id, HF_STEP_OK,
               world->family->member[i].log.count ? HF_SAID_HOLDS_PRIMARY : HF_SAID_HOLDS_NOTHING,
               0);
    if (server->source_id && server->source_id == core->local[i].copy.source_id &&
        !sim_disk_hangs(world, n, leader))
        answer(world, n, server->source_id,
               sim_disk_seen(world, n, leader) ? HF_STEP_OK : HF_STEP_DISK_IO, 0, 0);
    if (!world->node[n].daemon || !server->id || server->id != core->local[i].copy.id)
        return;
    if (!sim_server_runs(world, n, i) || (server->unmanaged && server->role == HF_COPY_PRIMARY)) {
        if (core->local[i].copy.said & HF_SAID_IN_FORCE && core->state.instances[i].maintenance) {
            server->said = 0;
            answer(world, n, server->id, HF_STEP_OK, 0, 0);
        }
        return;
    }
    if (server->passive) {
        observe_passively(world, n, i);
        return;
    }
    server->source = server->next_source;
    if (server->role == HF_COPY_PRIMARY && !server->sentry.facts.suspended)
        enforce(world, server, server->told, server->told_slack);
    uint64_t said =
        server->role == HF_COPY_PRIMARY ? sim_observe_replicas(world, n, i) : of_copy(world, n, i);
    if (world->family->replicated && server->role != HF_COPY_PRIMARY)
        said |= sim_observe_primary(world, n, i);
    if (world->family->site.exists)
        said = sim_site_observe(world, n, i, said);
    if (world->family->replicated && server->role == HF_COPY_PRIMARY &&
        core->local[i].copy.role == HF_COPY_FOLLOWS)
        said = HF_SAID_FORKED;
    uint64_t position = hf_copy_switchover(&core->state, i) || said & HF_SAID_DETACHED
                            ? sim_family_position(world, i)
                            : 0;
    const struct sim_log *log = &world->family->member[i].log;
    if (position && !(said & HF_SAID_DETACHED) && sim_drift_lacks_change(world->family, log)) {
        if (log->drift == SIM_CONFLICTS) /* a switchover compares the applied position */
            position = world->family->drift.row;
        else if (log->drift == SIM_SKIPS) /* its target checks that without the primary */
            said |= HF_SAID_SKIPPED;
    }
    uint32_t backlog_ms = world->family->member[i].backlog_ms;
    if (said == server->said && position == server->position && !(said & HF_SAID_UNTESTED) &&
        backlog_ms == server->backlog_ms)
        return;
    server->position = position;
    server->said = said;
    server->backlog_ms = backlog_ms;
    struct hf_event event = {.type = HF_EVENT_STEP};
    event.step = (struct hf_event_step){.id = server->id,
                                        .more = true,
                                        .found = said,
                                        .position = position,
                                        .backlog_ms = backlog_ms};
    sim_step(world, n, &event);
}

void sim_family_streams(struct sim_world *world)
{
    for (uint8_t n = 0; n < world->nodes; n++) {
        const struct sim_node *node = &world->node[n];
        for (uint16_t i = 0; i < world->family->count; i++) {
            if (node->daemon && sim_reachable(world, n) &&
                world->family->server[n][i].incarnation == node->incarnation)
                streams_of(world, n, i);
        }
    }
}
