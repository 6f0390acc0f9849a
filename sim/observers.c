/*
 * observers.c - what a primary measures of its replicas, and a replica of its primary.
 *
 * A replica's measurements go through the production rule for stalls.
 */
#include "family.h"

#define SILENT_US (HF_SILENT_MS * SIM_MS)

void sim_observer_begin(const struct sim_world *world, struct sim_server *server)
{
    server->observer = (struct sim_observer){0};
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        server->observer.kept_up_us[k] = world->now;
}

static bool disk_answers(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return !world->family->member[i].hung && sim_disk_works(world, n, i);
}

static uint64_t measure_replica(struct sim_world *world, uint8_t n, uint16_t i, unsigned k,
                                uint16_t slot)
{
    const struct sim_family *family = world->family;
    struct sim_server *server = &world->family->server[n][i];
    uint64_t *kept_up_us = &server->observer.kept_up_us[k], said = 0;
    uint32_t rows = sim_log_rows(&family->member[i].log);
    uint32_t has = sim_log_rows(&family->member[slot].log);
    bool streams = server->connected >> slot & 1, awaited = server->awaited >> slot & 1;
    bool admits = !sim_admits_none(family, server);
    bool progresses = family->replicated && family->member[slot].slow && slot % 2;
    /* The replicas are not behind a log that does not get flushed. */
    bool stalled = family->replicated && !disk_answers(world, n, i);
    /* MariaDB's driver needs a second poll to see that a replica keeps up. */
    bool sees_near = !family->single.enabled || server->observer.has_polled;
    if ((!server->pending && !server->slack) || (streams && (has >= rows || !admits)) || stalled ||
        !awaited || (family->member[slot].frozen_unseen && server->slack))
        *kept_up_us = world->now;
    if (streams && family->replicated)
        said |= HF_SAID_ATTACHED(k);
    if (sees_near && (streams || family->single.lingering >> slot & 1) && has + 5 >= rows)
        said |= HF_SAID_NEAR(k);
    if (awaited && admits &&
        ((streams && has == rows) ||
         (server->said != UINT32_MAX && server->said & HF_SAID_PROVED(k))))
        said |= HF_SAID_PROVED(k);
    if (world->now < *kept_up_us + SILENT_US)
        return said;
    return (said | (streams && progresses ? HF_SAID_LAGS(k) : HF_SAID_SILENT(k))) &
           ~HF_SAID_NEAR(k);
}

static uint64_t test_self(struct sim_world *world, uint8_t n, uint16_t i, uint64_t silent)
{
    const struct sim_member *member = &world->family->member[i];
    struct sim_observer *observer = &world->family->server[n][i].observer;
    bool passes = disk_answers(world, n, i) && (!member->blocked || member->blocked_unseen);
    observer->tested = passes ? silent : observer->tested & silent;
    return silent & ~observer->tested ? HF_SAID_UNTESTED : 0;
}

uint64_t sim_observe_replicas(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_family *family = world->family;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(hf_core_state(world->node[n].core), i, members);
    uint64_t silent = 0, said = HF_SAID_IN_FORCE | family->primary_says;
    if (family->server[n][i].sentry.facts.suspended)
        return 0;
    said |= family->has_slots >> i & 1 ? HF_SAID_HAS_SLOTS : 0;
    for (unsigned k = 0; k < count; k++) {
        said |= measure_replica(world, n, i, k, members[k]);
        silent |= said & HF_SAID_SILENT(k);
    }
    bool reaches = !family->replicated || count <= 2;
    for (unsigned k = 1; k < count; k++)
        reaches |= members[k] != i && !family->member[members[k]].blocked;
    said |= reaches ? 0 : HF_SAID_REACHES_NONE;
    family->server[n][i].observer.has_polled = true;
    return said | (family->replicated ? test_self(world, n, i, silent) : 0);
}

/* m is the primary's node, or HF_NODE_NONE if it does not answer. */
static uint64_t observe_stall(struct sim_world *world, uint8_t n, uint16_t i, uint8_t m,
                              uint16_t primary)
{
    struct sim_observer *observer = &world->family->server[n][i].observer;
    struct hf_stall *stall = &observer->stall;
    struct hf_log_sample sample = {0};
    uint64_t now_ms = world->now / SIM_MS + 1;
    uint32_t rows = sim_log_rows(&world->family->member[i].log);
    if (observer->has_polled && rows != observer->rows)
        stall->commit_ms = now_ms;
    observer->has_polled = true;
    observer->rows = rows;
    bool refused = m != HF_NODE_NONE &&
                   (world->family->member[primary].refuses || world->family->member[i].locked_out ||
                    world->family->member[i].no_session);
    if (!refused || !stall->refused_ms)
        stall->refused_ms = refused ? now_ms : 0;
    if (m != HF_NODE_NONE && !refused) {
        sample.waits = !disk_answers(world, m, primary);
        sample.position = sim_log_rows(&world->family->member[primary].log);
    }
    hf_stall_note_log(stall, &sample, now_ms);
    if (m != HF_NODE_NONE || !stall->unreached_ms)
        stall->unreached_ms = m != HF_NODE_NONE ? 0 : now_ms;
    bool tests = refused || hf_stall_is_suspected(stall, now_ms),
         fails = !disk_answers(world, n, i) || world->node[n].real[i].sick == SIM_SICK_FULL;
    if (tests && !fails)
        stall->tested_ms = now_ms;
    if (!tests || !fails || !stall->testing_ms)
        stall->testing_ms = tests && fails ? now_ms : 0;
    return hf_stall_said(hf_stall_judge(stall, now_ms), false);
}

uint64_t sim_observe_primary(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_family *family = world->family;
    uint16_t of = 0, source = family->server[n][i].source;
    uint8_t m = sim_source_of(world, n, i, &of);
    if (m != HF_NODE_NONE && family->server[m][of].role != HF_COPY_PRIMARY)
        m = HF_NODE_NONE;
    bool attached =
        m != HF_NODE_NONE && (family->server[m][of].connected | family->single.lingering) >> i & 1;
    uint64_t said = attached && !family->member[i].locked_out ? HF_SAID_PRIMARY_ANSWERS : 0;
    said |= family->member[i].frozen_unseen ? HF_SAID_HANGS : 0;
    for (unsigned k = 1; source && k < family->count; k++)
        said |= k != i && k != source && family->member[k].blocked ? HF_SAID_CANNOT_REACH(k) : 0;
    said |= source ? observe_stall(world, n, i, m, of) : 0;
    return said |
           hf_stall_said_refused(&family->server[n][i].observer.stall, world->now / SIM_MS + 1);
}
