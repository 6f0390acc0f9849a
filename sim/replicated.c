/* replicated.c - builds a cluster with a replicated instance, and checks how a run ends. */
#include "replicated.h"

#include <string.h>

#include "core/hash.h"
#include "core/maintenance.h"
#include "core/replication/rule.h"
#include "placement.h"

void sim_replicated_describe_cluster(struct sim_case *c, struct sim_replicated_plan *plan)
{
    static const char *const rules[] = {NULL, "apart", "together"};
    static const char *const modes[] = {
        [HF_CROSS_SITE_PREFERRED] = "preferred", [HF_CROSS_SITE_REQUIRED] = "required"};
    struct sim_layout *layout = &plan->layout;
    sim_case_required_line(c, "cluster");
    SIM_CASE_RANGE(c, "nodes", layout->nodes, 2, HF_MEMBERS_MAX - 1);
    SIM_CASE_RANGE(c, "members", layout->members, 0, layout->nodes);
    SIM_CASE_FIELD(c, "required", layout->required);
    SIM_CASE_FIELD(c, "preferred", layout->preferred);
    SIM_CASE_FIELD(c, "quorum", layout->quorum);
    SIM_CASE_FIELD(c, "single-ack", layout->single_ack);
    SIM_CASE_RANGE(c, "member-with-data", layout->holder, 0, layout->members);
    SIM_CASE_RANGE(c, "asynchronous", layout->asynchronous, 0, layout->members);
    SIM_CASE_RANGE(c, "never-promoted", layout->never_promoted, 0, layout->members);
    if (layout->sites && layout->sites != plan->sites)
        (void)snprintf(plan->sites, sizeof(plan->sites), "%s", layout->sites);
    sim_case_text(c, "sites", plan->sites, sizeof(plan->sites));
    layout->sites = plan->sites[0] ? plan->sites : NULL;
    if (layout->sites &&
        (strlen(plan->sites) != layout->nodes || strspn(plan->sites, "abcdefg") != layout->nodes))
        sim_case_error(c, "'sites' needs one letter from a to g for each node");
    SIM_CASE_NAME(c, "cross-site", layout->cross_site, modes);
    SIM_CASE_FIELD(c, "witness-host", layout->witness_host);
    SIM_CASE_FIELD(c, "prepares", layout->prepares);
    SIM_CASE_FIELD(c, "watchdog", layout->watchdog);
    SIM_CASE_FIELD(c, "format-4", layout->fourth_format);
    SIM_CASE_FIELD(c, "full-disks", layout->full_disks);
    SIM_CASE_FIELD(c, "failback", layout->failback);
    SIM_CASE_FIELD(c, "dependent-instance", layout->neighbour);
    SIM_CASE_NAME(c, "placement-rule", layout->rule, rules);
    SIM_CASE_FIELD(c, "format-3", layout->old_format);
    SIM_CASE_FIELD(c, "seed", plan->cluster);
}

void sim_replicated_member(struct hf_spec *spec, uint16_t i)
{
    struct hf_instance_spec *one = &spec->instances[i];
    char name[16];
    (void)snprintf(name, sizeof(name), i ? "pg@db%u" : "pg", i);
    sim_spec_instance(spec, i, name);
    memset(&one->disks[0], 0, sizeof(one->disks[0]));
    one->disk_count = 0;
    one->storage = HF_STORAGE_REPLICATED;
    one->copies.follows = i > 0;
    one->possible = sim_bit(i) >> 1;
    one->failure.retry_ms = 60000;
}

static void configure(struct hf_spec *spec, const struct sim_layout *layout)
{
    for (uint16_t i = 0; i <= layout->members; i++) {
        sim_replicated_member(spec, i);
        spec->instances[i].copies.asynchronous = i && i == layout->asynchronous;
        spec->instances[i].copies.never_promoted = i && i == layout->never_promoted;
    }
    struct hf_instance_spec *group = &spec->instances[0];
    group->possible = sim_bit(layout->members) - 1;
    group->copies.quorum = layout->quorum;
    group->copies.single_ack = layout->single_ack;
    group->copies.required = layout->required;
    group->copies.preferred = layout->preferred;
    group->copies.cross_site = layout->cross_site;
    for (unsigned n = 0; layout->sites && n < layout->nodes; n++)
        spec->nodes[n].site[0] = layout->sites[n];
    group->preferred_count = 1;
    group->failback = layout->failback ? HF_FAILBACK_IMMEDIATE : HF_FAILBACK_NEVER;
    if (layout->neighbour) {
        sim_spec_instance(spec, layout->members + 1U, "app");
        spec->instances[layout->members + 1].after_count = 1;
        spec->instances[layout->members + 1].failure.retry_ms = 60000;
    }
    if (layout->rule)
        sim_placement_configure(spec, layout->members + 1U, layout->rule == 2);
    if (layout->witness_host)
        (void)snprintf(spec->cluster.witness_host, HF_PATH_MAX, "qnetd");
    else if (layout->nodes == 2)
        (void)snprintf(spec->cluster.witness_disk, HF_PATH_MAX, "/dev/disk/by-id/witness");
}

void sim_replicated_boot(struct sim_world *world, const struct sim_layout *layout, uint64_t seed)
{
    static struct sim_family family;
    sim_world_reset(world, seed + 1, layout->nodes, false);
    family = (struct sim_family){
        .replicated = true, .count = layout->members + 1U, .has_history = !layout->old_format};
    family.single.enabled = layout->single_ack;
    family.on_record = layout->single_ack ? sim_single_check_decision : NULL;
    world->family = &family;
    for (unsigned i = 1; i < family.count; i++)
        family.member[i].tight = layout->full_disks || hf_hash(seed, &i, sizeof(i)) % 3 == 0;
    if (layout->holder) {
        family.acknowledged = (struct sim_log){.count = 1, .part = {{.end = 5}}};
        family.member[layout->holder].log = family.acknowledged;
    }
    for (uint8_t n = 0; n < SIM_NODES; n++) {
        world->node[n].config.speaks = layout->old_format      ? HF_FORMAT_THIRD
                                       : layout->fourth_format ? HF_FORMAT_FOURTH
                                                               : HF_FORMAT_NEWEST;
        world->node[n].watchdog = layout->watchdog;
        world->node[n].config.prepares = layout->prepares;
    }
    world->first = sim_bit(layout->nodes) - 1;
    world->aimed = world->slots = (uint16_t)family.count;
    if (!sim_bootstrap(world, layout->nodes))
        sim_violation(world, "setup: the cluster did not form");
    *world->spec = hf_core_state(world->node[0].core)->spec;
    configure(world->spec, layout);
}

static unsigned least(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

/* The rule in force must be the configured one, as far as the members' roles allow. */
bool sim_replicated_is_whole(struct sim_world *world)
{
    if (sim_member(world) == HF_NODE_NONE)
        return false;
    const struct hf_state *state = sim_state_of(world);
    unsigned safe = 0, candidates = 0, required = state->spec.instances[0].copies.required;
    for (uint16_t i = 1; i < state->instance_end; i++) {
        const struct hf_instance_state *one = &state->instances[i];
        if (sim_is_twin(world, sim_member(world), i) || hf_spec_is_group(&state->spec.instances[i]))
            continue;
        if (one->phase != HF_ONLINE || !sim_server_runs(world, one->owner, i))
            return false;
        safe += one->copy.stand == HF_STAND_SAFE && one->copy.proof == HF_PROOF_HOLDS;
        candidates += one->copy.role == HF_COPY_FOLLOWS && hf_copy_may_vote(state, i);
    }
    unsigned needed = least(hf_rule_configured(state, 0), candidates);
    unsigned voters = least(hf_copy_wanted(state, 0), candidates);
    return sim_zones_adjust(state, &voters, &needed) && !hf_copy_is_vacant(state, 0) &&
           !hf_in_maintenance(state, 0) && state->patch.state != HF_PATCH_RUNNING &&
           safe == voters &&
           hf_rule_for_commits(state, 0).needed == (needed > required ? needed : required);
}

void sim_replicated_give_up(struct sim_world *world, const char *what)
{
    const struct hf_state *state = sim_state_of(world);
    for (uint16_t i = 1; state && i < (uint16_t)world->family->count; i++) {
        const struct hf_instance_state *one = &state->instances[i];
        if (sim_wrongly_retained(world, state) >> i & 1)
            sim_violation(world, "%s: no cause to retain member %u (%s)", what, i,
                          hf_reason_word(one->reason.code));
        else if (one->phase != HF_ONLINE && !sim_wrongly_retained(world, state))
            sim_violation(world, "%s: no server on member %u (%s)", what, i,
                          hf_reason_word(one->reason.code));
    }
    sim_violation(world, "%s", what);
}

static void expect_whole(struct sim_world *world)
{
    for (unsigned second = 0; second < 300 && !world->violation[0]; second++) {
        uint64_t commits = world->family->commits;
        if (second % 5 == 0)
            sim_replicated_administer(world, second >= 100 && second % 50 == 0);
        sim_replicated_pass(world, SIM_S);
        if (sim_replicated_is_whole(world) && world->family->commits > commits)
            return;
    }
    sim_replicated_give_up(world, "I4: the replicated instance does not recover by itself");
}

void sim_replicated_build(struct sim_world *world)
{
    if (!sim_apply(world, world->spec))
        sim_violation(world, "setup: the configuration was refused");
    expect_whole(world);
    sim_run(world, world->now + 3 * SIM_S);
    world->family->required = world->spec->instances[0].copies.required;
    sim_zones_note(world);
}

void sim_replicated_heal(struct sim_world *world)
{
    sim_heal(world);
    for (uint16_t i = 0; i < (uint16_t)world->family->count; i++) {
        struct sim_member *member = &world->family->member[i];
        member->cut = member->slow = member->gone = member->blocked = member->hung = false;
    }
}

void sim_replicated_finish(struct sim_world *world)
{
    sim_replicated_heal(world);
    expect_whole(world);
    if (!world->violation[0] && sim_state_of(world)->spec.instances[0].companion_count)
        sim_placement_settles(world);
}

void sim_replicated_restore(struct sim_world *world, uint16_t i, bool old)
{
    struct sim_member *member = &world->family->member[i];
    sim_trace(world, "FAULT member %u is restored from a snapshot", i);
    sim_power_off(world, (uint8_t)(i - 1));
    sim_log_cut(&member->log, sim_log_rows(&member->log) / 2);
    sim_excuse_lost_rows(world->family);
    member->writer = ++world->family->writers;
    member->restored = world->family->damaged = true;
    sim_doubt_members(world);
    world->disk[i].stamp = old ? 1 : world->disk[i].stamp;
}

void sim_replicated_promote_by_hand(struct sim_world *world, uint16_t i)
{
    struct sim_member *member = &world->family->member[i];
    sim_trace(world, "FAULT member %u is promoted by hand", i);
    sim_power_off(world, (uint8_t)(i - 1));
    member->writer = ++world->family->writers;
    member->edition = 0;
    member->unmanaged = world->family->damaged = true;
    sim_doubt_members(world);
    sim_add_row(member);
    world->family->acknowledged_of[member->writer % SIM_WRITERS] = sim_log_rows(&member->log);
}
