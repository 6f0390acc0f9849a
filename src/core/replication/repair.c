/*
 * repair.c - decides when a drifted replica is rebuilt.
 *
 * Such a replica can still acknowledge commits, and can have rows that the primary lacks. It is
 * therefore stopped only if that blocks no commit, and only if the gate would set its data aside.
 */
#include "core/replication/repair.h"

#include "base/planted.h"
#include "core/assess/assess.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/replication/gate.h"

/* A build that is blocked or has failed keeps its turn, because the next one would fare no better.
 */
static bool another_is_built(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    bool any = false;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        any |= members[k] != i && one->copy.role == HF_COPY_FOLLOWS && one->wanted &&
               !one->copy.made && !hf_member_is_down(state, members[k]) &&
               (one->owner != HF_NODE_NONE || one->reason.code == HF_REASON_COPY_DRIFTED);
    }
    return any && !HF_PLANTED(REPAIRS_TOGETHER);
}

static enum hf_data_action ask_gate(const struct hf_state *state, uint16_t i, uint64_t said)
{
    const struct hf_data_case data = {.contents = HF_CONTENTS_EARLIER,
                                      .order = HF_DATA_SET_ASIDE,
                                      .space = said & HF_SAID_NO_SPACE ? HF_SPACE_INSTEAD
                                                                       : HF_SPACE_BESIDE,
                                      .queued = another_is_built(state, i)};
    return hf_data_judge(&data).action;
}

/* If commits are blocked already, only a copy can release them. That copy must then be possible
 * while they wait. */
static bool is_useless(uint64_t said, uint64_t primary_said)
{
    return (said & HF_SAID_CANNOT_RECEIVE && !(primary_said & HF_SAID_NO_DUMP)) ||
           HF_PLANTED(REPAIR_BLOCKS_COMMITS);
}

enum hf_repair hf_repair_judge(const struct hf_state *state, uint16_t i, uint64_t said,
                               uint64_t primary_said)
{
    const struct hf_copy_state *copy = &state->instances[i].copy;
    if (!(said & HF_SAID_NO_REPLAY) || !(said & HF_SAID_DRIFTED) || !copy->made ||
        copy->role != HF_COPY_FOLLOWS || hf_copy_leader(state, i) == i)
        return HF_REPAIR_NONE;
    if (said & HF_SAID_RELAPSED && !HF_PLANTED(REPAIR_REPEATS))
        return HF_REPAIR_RELAPSED;
    enum hf_data_action action = ask_gate(state, i, said);
    if (action == HF_VERDICT_RETAIN) /* a running replica is more useful than a retained one */
        return HF_REPAIR_NO_SPACE;
    if (state->format < HF_FORMAT_FIFTH)
        return HF_REPAIR_OLD_FORMAT;
    if (hf_in_maintenance(state, i))
        return HF_REPAIR_MAINTENANCE;
    if (action == HF_VERDICT_WAIT)
        return HF_REPAIR_QUEUED;
    return copy->stand == HF_STAND_NAMED && !is_useless(said, primary_said) ? HF_REPAIR_NEEDED
                                                                            : HF_REPAIR_DUE;
}

/* Otherwise the replica may be about to replace one of the others. One that cannot apply its log
 * acknowledges commits without ever being proved. */
static bool others_meet_rule(const struct hf_replication *g)
{
    uint64_t said = hf_primary_observed(g);
    unsigned working = 0;
    for (unsigned k = 0; k < g->count; k++) {
        uint64_t own = hf_replica_observed(g, g->members[k]);
        bool acknowledges = said & HF_SAID_PROVED(k) || own & HF_SAID_NO_REPLAY;
        working |= (unsigned)(acknowledges && !(said & HF_SAID_SILENT(k)) &&
                              hf_member_runs(g->core, g->members[k]))
                   << k;
    }
    return hf_rule_is_met(hf_rule_for_commits(&g->core->state, g->leader), (uint8_t)working);
}

static bool may_stop(const struct hf_replication *g, const struct hf_blame *blame, unsigned k)
{
    uint16_t i = g->members[k];
    uint8_t stand = g->core->state.instances[i].copy.stand;
    bool useless = is_useless(hf_replica_observed(g, i), hf_primary_observed(g));
    if (stand == HF_STAND_NAMED || stand == HF_STAND_SAFE)
        return useless && (blame->lasting >> k & 1 || HF_PLANTED(REPAIR_BLOCKS_COMMITS));
    /* It has not replaced the silent ones by now, so commits resume only after its rebuild. */
    bool overdue = blame->lasting && !(hf_primary_observed(g) & HF_SAID_NO_DUMP);
    return stand == HF_STAND_OUT && (useless || overdue || others_meet_rule(g));
}

bool hf_decide_repair(const struct hf_replication *g, const struct hf_blame *blame)
{
    uint64_t said = hf_primary_observed(g);
    if (!(said & HF_SAID_IN_FORCE) || blame->primary != HF_BLAME_NONE ||
        HF_PLANTED(REPAIR_NEVER_BEGINS))
        return false;
    for (unsigned k = 0; k < g->count; k++) {
        uint16_t i = g->members[k];
        if (hf_repair_judge(&g->core->state, i, hf_replica_observed(g, i), said) != HF_REPAIR_DUE ||
            !hf_member_runs(g->core, i) || !may_stop(g, blame, k))
            continue;
        struct hf_change change =
            hf_replication_change(i, HF_COPY_SET_ASIDE, HF_REASON_COPY_DRIFTED, g->leader);
        return hf_replication_propose(g, &change, true);
    }
    return false;
}

/* The replica may have the only remaining data. An administrator can fix its error, and an election
 * can use its vote, only while its server runs. */
bool hf_decide_put_back(const struct hf_replication *g)
{
    bool lost = g->lead->owner == HF_NODE_NONE &&
                (g->lead->phase == HF_STRANDED || g->lead->phase == HF_FAILED);
    for (unsigned k = 0; lost && k < g->count; k++) {
        const struct hf_instance_state *one = &g->core->state.instances[g->members[k]];
        if (one->copy.role != HF_COPY_FOLLOWS || one->copy.data != HF_DATA_SET_ASIDE ||
            one->copy.made || !one->wanted || hf_election_is_possible(g))
            continue;
        struct hf_change change =
            hf_replication_change(g->members[k], HF_COPY_PUT_BACK, HF_REASON_WAITS_FOR, g->leader);
        return hf_replication_propose(g, &change, true);
    }
    return false;
}
