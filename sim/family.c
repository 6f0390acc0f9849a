/*
 * family.c - the servers of a family: clients commit, copies follow, and a commit is acknowledged
 * when its commit rule is met.
 *
 * Every server that takes writes at the root's address has a client, also one that nobody should
 * reach any more. I2: whatever is acknowledged comes behind all that was before, and at most
 * `slack` voters lack it.
 */
#include "partial.h"
#include "placement.h"

#include "core/membership.h"
#include "core/replication/rule.h"

#define SKIPPED_MAX                                                                                \
    4u /* rounds of 100 ms; half a second without a commit counts as a pause (I15) */

uint32_t sim_log_rows(const struct sim_log *log)
{
    return log->count ? log->part[log->count - 1].end : 0;
}

bool sim_log_within(const struct sim_log *log, const struct sim_log *whole)
{
    for (unsigned p = 0; p < log->count; p++) {
        if (p >= whole->count || log->part[p].writer != whole->part[p].writer ||
            log->part[p].end > whole->part[p].end ||
            (p + 1u < log->count && log->part[p].end != whole->part[p].end))
            return false;
    }
    return true;
}

void sim_log_cut(struct sim_log *log, uint32_t rows)
{
    while (log->count && (log->count > 1 ? log->part[log->count - 2].end : 0) >= rows)
        log->count--;
    if (log->count && log->part[log->count - 1].end > rows)
        log->part[log->count - 1].end = rows;
}

void sim_add_row(struct sim_member *member)
{
    struct sim_log *log = &member->log;
    uint32_t rows = sim_log_rows(log);
    if (log->count == SIM_LOG_PARTS)
        return;
    if (!log->count || log->part[log->count - 1].writer != member->writer)
        log->part[log->count++].writer = member->writer;
    log->part[log->count - 1].end = rows + 1;
}

bool sim_is_member(const struct sim_world *world, uint16_t i)
{
    return world->family && i < world->family->count;
}

bool sim_server_runs(const struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_real *real = &world->node[n].real[i];
    return real->engine && real->ready && sim_reachable(world, n);
}

static bool writes(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return sim_server_runs(world, n, i) && sim_disk_works(world, n, i) &&
           sim_disk_may_write(&world->disk[i], n) && !world->family->member[i].hung &&
           !world->family->server[n][i].sentry.facts.suspended;
}

static bool has_root_address(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return world->node[n].real[i].address && world->family->server[n][i].writes &&
           sim_reachable(world, n);
}

static bool has_network(const struct sim_world *world, uint8_t n)
{
    return world->node[n].network != HF_NETWORK_GONE && world->node[n].network != HF_NETWORK_SILENT;
}

bool sim_reaches_site(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return !world->family->site_cut && !world->family->member[i].cut && has_network(world, n);
}

bool sim_replication_passes(const struct sim_world *world, uint8_t n, uint16_t replica,
                            uint16_t source)
{
    uint8_t m = (uint8_t)(source - 1);
    return !world->family->member[replica].cut && !world->family->member[source].blocked &&
           (world->family->own_network || (world->link[n][m] && world->link[m][n])) &&
           has_network(world, n) && has_network(world, m);
}

static uint8_t source_by_node(const struct sim_world *world, uint8_t n, uint16_t copy,
                              uint16_t *ret_member)
{
    if (world->family->server[n][copy].site.leads) { /* the other site has the group's slot */
        *ret_member = 0;
        return sim_reaches_site(world, n, copy) ? n : (uint8_t)HF_NODE_NONE;
    }
    uint16_t i = *ret_member = world->family->server[n][copy].source;
    uint8_t m = (uint8_t)(i - 1);
    bool reaches = i && sim_replication_passes(world, n, copy, i) &&
                   !world->family->server[m][i].sentry.facts.suspended;
    return reaches && sim_server_runs(world, m, i) ? m : (uint8_t)HF_NODE_NONE;
}

uint8_t sim_source_of(const struct sim_world *world, uint8_t n, uint16_t copy, uint16_t *ret_member)
{
    const struct sim_family *family = world->family;
    uint8_t found = HF_NODE_NONE;
    uint64_t announced = 0;
    if (family->replicated)
        return source_by_node(world, n, copy, ret_member);
    for (uint8_t m = 0; m < world->nodes && !family->member[copy].cut; m++) {
        for (uint16_t i = 0; i < family->count; i++) {
            if (!has_root_address(world, m, i) || !world->link[n][m] || !world->link[m][n] ||
                world->node[m].real[i].announced < announced)
                continue;
            announced = world->node[m].real[i].announced;
            found = m;
            *ret_member = i;
        }
    }
    bool serves =
        found != HF_NODE_NONE && *ret_member != copy && sim_server_runs(world, found, *ret_member);
    return serves ? found : (uint8_t)HF_NODE_NONE;
}

/* An administrator can choose a deposed primary again while its node is still out of the cluster.
 */
static bool is_chosen_again(const struct sim_world *world, uint16_t i)
{
    uint8_t n = sim_member(world);
    if (n == HF_NODE_NONE)
        return false;
    const struct hf_state *state = hf_core_state(world->node[n].core);
    return state->instances[i].copy.role == HF_COPY_PRIMARY &&
           state->instances[0].copy.term > world->family->term;
}

bool sim_may_outlive_quorum(const struct sim_world *world, uint8_t n, uint16_t i)
{
    uint16_t of = 0;
    if (!sim_is_member(world, i) || !world->family->replicated)
        return false;
    const struct sim_server *server = &world->family->server[n][i];
    if (server->role == HF_COPY_PRIMARY)
        return server->connected &&
               (server->term == world->family->term || is_chosen_again(world, i));
    return sim_source_of(world, n, i, &of) != HF_NODE_NONE;
}

static void follow(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_family *family = world->family;
    struct sim_member *copy = &family->member[i];
    uint16_t of = 0;
    uint8_t m = sim_source_of(world, n, i, &of);
    if (m == HF_NODE_NONE || copy->log_gone || copy->incomparable || copy->disconnected ||
        !sim_log_within(&copy->log, &family->member[of].log))
        return;
    family->server[m][of].connected |= (uint8_t)(1u << i);
    if (!sim_disk_works(world, m, of))
        return;
    bool overdue = !copy->slow && copy->skipped >= SKIPPED_MAX;
    if (sim_chance(&world->rng, copy->slow ? 100 : 900) || overdue) {
        sim_receive(copy, &family->member[of].log);
        copy->skipped = 0;
    } else if (!copy->slow) {
        copy->skipped++;
    }
}

bool sim_admits_none(const struct sim_family *family, const struct sim_server *server)
{
    return family->single.enabled && __builtin_popcount(server->awaited) - server->slack > 1;
}

static void acknowledge(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_family *family = world->family;
    struct sim_server *server = &family->server[n][i];
    if (sim_admits_none(family, server))
        return;
    for (unsigned k = 0, missing = 0; k < family->count; k++) {
        bool has =
            server->connected >> k & 1 && sim_log_rows(&family->member[k].log) >= server->pending;
        if (server->awaited >> k & 1 && !has && ++missing > server->slack)
            return;
    }
    struct sim_log told = family->member[i].log;
    sim_log_cut(&told, server->pending);
    server->pending = 0;
    family->acknowledgements++;
    sim_note_acknowledged(family, &told);
    if (server->term < family->excused || sim_log_within(&told, &family->acknowledged))
        return;
    if (!sim_log_within(&family->acknowledged, &told))
        sim_violation(world, "I2: member %u on %s acknowledges row %u without all of %u before", i,
                      sim_node_name(world, n), sim_log_rows(&told),
                      sim_log_rows(&family->acknowledged));
    if (__builtin_popcount(server->awaited) - server->slack < family->required)
        sim_violation(world, "I2: member %u acknowledges without its required replicas", i);
    sim_zones_check_commit(world, i, server);
    if (family->site_serves)
        sim_violation(world, "I2: %s acknowledges a row while the other site serves",
                      sim_node_name(world, n));
    family->acknowledged = told;
    family->commits++;
}

static bool takes_commits(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return world->family->server[n][i].role == HF_COPY_PRIMARY && writes(world, n, i) &&
           (world->family->replicated || has_root_address(world, n, i));
}

void sim_family_work(struct sim_world *world)
{
    struct sim_family *family = world->family;
    for (unsigned round = 0; round < 3; round++) {
        for (uint8_t n = 0; n < world->nodes; n++) {
            for (uint16_t i = 0; i < family->count; i++) {
                struct sim_server *server = &family->server[n][i];
                if (round == 0)
                    server->connected = 0;
                if (!world->node[n].real[i].engine)
                    continue;
                if (round == 2 && world->node[n].unserved_us && sim_may_outlive_quorum(world, n, i))
                    world->node[n].real[i].stuck_us =
                        world->now; /* I7's check may miss a short contact */
                if (round == 0 && !server->pending && takes_commits(world, n, i)) {
                    if (!family->idle)
                        sim_add_row(&family->member[i]);
                    server->pending = sim_log_rows(&family->member[i].log);
                } else if (round == 1 && server->role == HF_COPY_FOLLOWS && writes(world, n, i)) {
                    follow(world, n, i);
                } else if (round == 2 && server->pending && takes_commits(world, n, i)) {
                    acknowledge(world, n, i);
                }
            }
        }
    }
}

/* A peer has rebooted unnoticed with a newer state, and its HELLO has not arrived yet. */
static bool awaits_newer_state(const struct sim_world *world, uint8_t n)
{
    const struct hf_core *core = world->node[n].core;
    for (unsigned m = 0; m < world->nodes; m++) {
        const struct sim_node *peer = &world->node[m];
        if (hf_up_nodes(core) & sim_bit(m) && peer->daemon && !peer->core->running &&
            peer->core->state.epoch > core->state.epoch)
            return true;
    }
    return false;
}

/* By a member that has heard all that was decided: too few may have missed any of it. */
static void check_safe_set(struct sim_world *world)
{
    const struct sim_family *family = world->family;
    uint8_t n = sim_member(world);
    if (n == HF_NODE_NONE || world->node[n].inbox_count ||
        world->ring[world->node[n].ring].broken || world->ring[world->node[n].ring].dead)
        return;
    const struct hf_state *state = hf_core_state(world->node[n].core);
    if (!hf_enough_nodes(hf_up_nodes(world->node[n].core), hf_state_voters(state)) &&
        state->epoch < world->history_epoch)
        return;
    if (hf_tiebreak_keeps_epoch(world->node[n].core) || awaits_newer_state(world, n))
        return;
    for (uint16_t i = 0, lacking = 0; i < family->count; i++) {
        if (hf_stand_votes(state->instances[i].copy.stand) && !family->member[i].restored &&
            !family->member[i].half &&
            !sim_log_within(&family->acknowledged, &family->member[i].log) &&
            ++lacking > state->instances[0].copy.slack)
            sim_violation(world, "I6: member %u is called safe, and has %u of %u rows", i,
                          sim_log_rows(&family->member[i].log),
                          sim_log_rows(&family->acknowledged));
    }
}

void sim_family_tick(struct sim_world *world)
{
    sim_family_work(world);
    sim_site_tick(world);
    check_safe_set(world);
    sim_retention_tick(world);
    sim_check_rows(world);
    sim_check_assessment(world);
    if (world->family->single.enabled) {
        sim_single_tick(world);
        sim_sentry_tick(world);
    }
    if (world->models_links)
        sim_partial_tick(world);
    sim_family_streams(world);
    sim_twin_tick(world);
}

void sim_array_lies(struct sim_world *world, uint16_t i)
{
    struct sim_family *family = world->family;
    struct sim_member *liar = &family->member[i];
    uint32_t rows = sim_log_rows(&liar->log);
    if (liar->edition || rows < 4 || !sim_log_within(&family->acknowledged, &liar->log))
        return;
    for (uint8_t n = 0; n < world->nodes; n++) {
        if (world->node[n].real[i].engine)
            return;
    }
    struct sim_log before = liar->log;
    sim_log_cut(&liar->log, rows - 3);
    sim_log_cut(&family->acknowledged, rows - 3);
    for (unsigned p = 0; p < before.count;
         p++) { /* no promotion proves anything about these rows */
        uint32_t *acknowledged = &family->acknowledged_of[before.part[p].writer % SIM_WRITERS];
        uint32_t begin = p ? before.part[p - 1].end : 0;
        if (*acknowledged > rows - 3)
            *acknowledged = begin < rows - 3 ? rows - 3 : 0;
    }
    sim_excuse_lost_rows(family);
    liar->writer = ++family->writers;
    for (uint16_t k = 0; k < family->count; k++) {
        struct sim_member *copy = &family->member[k];
        const struct hf_state *state = sim_state_of(world);
        bool stays = state && copy->edition == state->instances[k].copy.edition;
        copy->precious = stays && !copy->log_gone && sim_log_within(&copy->log, &before) &&
                         !sim_log_within(&copy->log, &liar->log);
    }
}
