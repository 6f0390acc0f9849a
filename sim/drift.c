/*
 * drift.c - replicas whose rows differ from the primary's, so that they cannot apply one change.
 *
 * Such a replica still receives and acknowledges every row. A run has at most one such change, but
 * any number of replicas can lack it. check_rows.c does not count it as present on their disks.
 */
#include "family.h"

#define NOTICED_US (5 * SIM_S) /* before an apply error counts while the primary runs */
#define CHECKED_US (2 * SIM_S) /* between two checks for skipped changes */

bool sim_drift_has_change(const struct sim_family *family, const struct sim_log *log)
{
    for (unsigned p = 0; family->drift.row && p < log->count; p++) {
        if (log->part[p].writer == family->drift.writer && log->part[p].end >= family->drift.row)
            return true;
    }
    return false;
}

bool sim_drift_lacks_change(const struct sim_family *family, const struct sim_log *log)
{
    return log->drift != SIM_INTACT && sim_drift_has_change(family, log);
}

void sim_drift_begin(struct sim_world *world, uint16_t i, enum sim_drift_kind kind)
{
    struct sim_family *family = world->family;
    struct sim_member *member = &family->member[i];
    if (sim_member(world) == HF_NODE_NONE || !family->has_history || !member->edition ||
        member->log.drift != SIM_INTACT || sim_drift_has_change(family, &member->log))
        return;
    const struct sim_member *primary = &family->member[hf_copy_leader(sim_state_of(world), 0)];
    if (primary->edition || primary->half)
        return;
    if (!family->drift.row)
        family->drift = (struct sim_drift){.writer = primary->writer,
                                           .row = sim_log_rows(&primary->log) + 1,
                                           .since_us = world->now};
    sim_trace(world, "FAULT member %u does not apply row %u", i, family->drift.row);
    member->log.drift = (uint8_t)kind;
}

void sim_receive(struct sim_member *replica, const struct sim_log *log)
{
    uint8_t drift = replica->log.drift;
    replica->log = *log;
    replica->log.drift = drift;
}

static void record_difference(struct sim_world *world, uint16_t i)
{
    world->family->member[i].incomparable = true;
    world->family->doubted |= (uint8_t)sim_bit(i);
}

uint64_t sim_drift_vote(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_family *family = world->family;
    const struct sim_log *log = &family->member[i].log;
    bool lacks = sim_drift_lacks_change(family, log);
    if (lacks && log->drift == SIM_SKIPS)
        return HF_SAID_SKIPPED;
    if (world->now < family->server[n][i].applies_us)
        return HF_SAID_APPLYING;
    if (!lacks || log->drift != SIM_CONFLICTS)
        return 0;
    record_difference(world, i);
    return HF_SAID_CONFLICT;
}

static uint64_t describe_drift(const struct sim_family *family, uint16_t i)
{
    const struct sim_member *member = &family->member[i];
    return HF_SAID_NO_REPLAY | HF_SAID_DRIFTED | (member->repaired ? HF_SAID_RELAPSED : 0) |
           (member->tight || family->asides == SIM_ASIDES_MAX ? HF_SAID_NO_SPACE : 0) |
           (member->disconnected ? HF_SAID_CANNOT_RECEIVE : 0);
}

uint64_t sim_drift_observe_alone(const struct sim_world *world, uint16_t i)
{
    const struct sim_family *family = world->family;
    const struct sim_log *log = &family->member[i].log;
    uint64_t age_us = world->now - family->drift.since_us;
    if (family->member[i].relapses)
        return describe_drift(family, i);
    if (!sim_drift_lacks_change(family, log) || log->drift == SIM_OVERRIDDEN)
        return 0;
    if (log->drift == SIM_CONFLICTS)
        return age_us > NOTICED_US ? describe_drift(family, i) : 0;
    return age_us > CHECKED_US ? HF_SAID_SKIPPED | describe_drift(family, i) : 0;
}

uint64_t sim_drift_observe(struct sim_world *world, uint16_t i, uint16_t source)
{
    const struct sim_family *family = world->family;
    const struct sim_log *log = &family->member[i].log;
    if ((log->drift == SIM_OVERRIDDEN) != (family->member[source].log.drift == SIM_OVERRIDDEN))
        record_difference(world, i);
    return family->member[i].incomparable ? HF_SAID_UNMANAGED : sim_drift_observe_alone(world, i);
}

/* An administrator can promote a replica before it has reached its conflict. */
void sim_drift_promote(struct sim_world *world, uint16_t i, uint16_t why)
{
    struct sim_member *member = &world->family->member[i];
    member->incomparable = false;
    if (member->log.drift == SIM_OVERRIDDEN)
        return;
    bool skips = sim_drift_lacks_change(world->family, &member->log);
    if (skips && !member->accepted && (why == HF_REASON_PROMOTED || member->log.drift == SIM_SKIPS))
        sim_violation(world, "I2: member %u is promoted without row %u (%s)", i,
                      world->family->drift.row, hf_reason_word(why));
    member->log.drift = skips ? SIM_OVERRIDDEN : SIM_INTACT;
    /* The later commits of this member do not acknowledge a row that it has skipped. */
    struct sim_family *family = world->family;
    family->drift.excused |=
        skips && family->acknowledged_of[family->drift.writer % SIM_WRITERS] < family->drift.row;
}
