/* check_replication.c - checks the commit rule against the stored states (I2), and that no
 * acknowledged commit is discarded (I16). Sets in the simulator have one bit per instance slot. */
#include "core/node_set.h"
#include "core/replication/rule.h"
#include "standby.h"

uint8_t sim_member_slots(const struct hf_state *state, uint8_t set)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned slots = 0;
    for (unsigned k = 0, count = hf_copy_members(state, 0, members); k < count; k++)
        slots |= (set >> k & 1U) << members[k];
    return (uint8_t)slots;
}

struct sim_stored_rule sim_stored_rule(const struct sim_world *world, const struct hf_state *state)
{
    if (!world->family || !world->family->replicated || hf_copy_is_vacant(state, 0))
        return (struct sim_stored_rule){0};
    return (struct sim_stored_rule){
        .term = state->instances[0].copy.term,
        .primary = (uint8_t)hf_copy_leader(state, 0),
        .voters = sim_member_slots(state, hf_rule_for_elections(state, 0).members),
        .slack = state->instances[0].copy.slack};
}

/* Whether a majority has synced a newer state, so that the cluster cannot restart with this one. */
static bool is_superseded(const struct sim_world *world, const struct sim_record *record)
{
    unsigned newer = 0;
    for (unsigned n = 0; n < world->nodes; n++) {
        const struct sim_journal *journal = &world->node[n].journal;
        const struct sim_record *synced =
            journal->synced ? &journal->records[journal->synced - 1] : NULL;
        newer += synced && (synced->epoch != record->epoch ? synced->epoch > record->epoch
                                                           : synced->index > record->index);
    }
    return 2 * newer > world->nodes;
}

static void check_record(struct sim_world *world, uint8_t holder, struct sim_stored_rule rule)
{
    if (!rule.primary)
        return;
    uint8_t n = (uint8_t)(rule.primary - 1);
    const struct sim_server *server = &world->family->server[n][rule.primary];
    if (server->role != HF_COPY_PRIMARY || server->term != rule.term || server->unmanaged ||
        !sim_server_runs(world, n, rule.primary))
        return;
    unsigned awaited = hf_count_bits(rule.voters & server->awaited);
    unsigned may_lack =
        hf_count_bits(rule.voters) - (awaited > server->slack ? awaited - server->slack : 0);
    if (may_lack > rule.slack)
        sim_violation(world, "I2: a commit can miss %u voters, but a state on %s allows only %u",
                      may_lack, sim_node_name(world, holder), rule.slack);
}

/* A witness, a removed node or a forced quorum changes what a majority is. */
void sim_check_stored_rules(struct sim_world *world)
{
    if (!world->family || !world->family->replicated || world->nodes < 3 || world->removals)
        return;
    for (unsigned n = 0; n < world->nodes; n++) {
        const struct sim_journal *journal = &world->node[n].journal;
        for (uint32_t r = journal->count; journal->records && r && r >= journal->synced; r--) {
            if (!is_superseded(world, &journal->records[r - 1]))
                check_record(world, (uint8_t)n, journal->records[r - 1].rule);
        }
    }
}

void sim_note_acknowledged(struct sim_family *family, const struct sim_log *log)
{
    for (unsigned p = 0; p < log->count; p++) {
        uint32_t *rows = &family->acknowledged_of[log->part[p].writer % SIM_WRITERS];
        *rows = log->part[p].end > *rows ? log->part[p].end : *rows;
    }
}

/* A site that was promoted by mistake may have built on rows that this site never acknowledged. */
static bool only_other_site_needs(struct sim_family *family, const struct sim_log *log,
                                  const struct sim_log *primary)
{
    const struct sim_family *peer = family->site.peer;
    bool there = family->site.split && sim_log_within(log, &sim_other_site(family)->log);
    for (unsigned k = 1; peer && k < peer->count; k++)
        there |= peer->site.chosen_us && sim_log_within(log, &peer->member[k].log);
    for (unsigned n = 0; peer && n < peer->asides; n++)
        there |= peer->site.chosen_us && sim_log_within(log, &peer->aside[n]);
    return there && sim_log_within(&family->acknowledged, primary);
}

/* The same after `recopy` there. Nothing depends on those rows any more. */
static bool excuse_given_up(struct sim_family *family, const struct sim_log *log,
                            const struct sim_log *primary)
{
    const struct sim_family *peer = family->site.peer;
    if (!peer || !peer->site.chosen_us || !sim_log_within(log, &peer->site.given_up) ||
        !sim_log_within(&family->acknowledged, primary))
        return false;
    unsigned writer = log->part[log->count - 1].writer % SIM_WRITERS;
    family->excused_of[writer] = family->acknowledged_of[writer];
    return true;
}

void sim_check_discard(struct sim_world *world, uint16_t i, uint16_t primary)
{
    const struct sim_family *family = world->family;
    struct sim_log log = family->member[i].log;
    uint32_t rows = 0;
    for (unsigned p = 0; p < log.count; p++) {
        uint32_t acknowledged = family->acknowledged_of[log.part[p].writer % SIM_WRITERS];
        if (acknowledged)
            rows = acknowledged < log.part[p].end ? acknowledged : log.part[p].end;
    }
    sim_log_cut(&log, rows);
    if (family->has_history && !sim_log_within(&log, &family->member[primary].log) &&
        !excuse_given_up(world->family, &log, &family->member[primary].log) &&
        !only_other_site_needs(world->family, &log, &family->member[primary].log))
        sim_violation(world, "I16: member %u discards acknowledged rows that member %u lacks", i,
                      primary);
}
