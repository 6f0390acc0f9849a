/*
 * replicated_admin.c - the administrator of a replicated instance: commands at any moment, the
 * procedure for a lost majority, and the steps that end a run.
 */
#include "core/maintenance.h"
#include "core/node_set.h"
#include "core/replication/repair.h"
#include "hurried.h"
#include "patch_work.h"

static struct sim_patch patch;

static void ask(struct sim_world *world, enum hf_verb verb, uint16_t i, uint8_t node)
{
    uint8_t n = sim_member(world);
    if (n == HF_NODE_NONE)
        return;
    sim_trace(world, "%s is asked: verb %u of %u, node %u", sim_node_name(world, n), verb, i, node);
    if (verb == HF_VERB_PROMOTE)
        world->family->member[i].accepted = true;
    (void)sim_ask(world, n, verb, i, node, verb == HF_VERB_APPLY ? world->spec : NULL);
}

static void pass(struct sim_world *world, uint64_t us)
{
    if (world->family->patching)
        sim_patch_run(&patch, us);
    else
        sim_run(world, world->now + us);
}

void sim_replicated_pass(struct sim_world *world, uint64_t us)
{
    if (world->family->hurry)
        sim_hurry_pass(world, us, pass);
    else
        pass(world, us);
}

static void reconfigure(struct sim_world *world, enum sim_command command, uint16_t i,
                        uint64_t which)
{
    struct sim_family *family = world->family;
    *world->spec = sim_state_of(world)->spec;
    struct hf_copies_spec *rule = &world->spec->instances[0].copies;
    struct hf_instance_spec *member = &world->spec->instances[i];
    if (command == SIM_CHANGE_RULE && family->label[0] && which >> 12 & 1) {
        sim_zones_reconfigure(world, which >> 13);
    } else if (command == SIM_CHANGE_RULE && which & 3) {
        rule->quorum = !rule->quorum;
    } else if (command == SIM_CHANGE_RULE) {
        rule->preferred = (uint8_t)(1 + (which >> 2) % (family->count - 2));
        rule->required = (uint8_t)((which >> 8) % (rule->preferred + 1U));
        family->required = rule->required < family->required ? rule->required : family->required;
    } else if (command == SIM_CHANGE_ROLE && member->name[0]) {
        member->copies.asynchronous = which & 1;
        member->copies.never_promoted = !(which & 1);
        family->required = which & 1 ? 0 : family->required;
        family->must_cross &= (uint8_t) ~((which & 1) << i);
    } else {
        *member = (struct hf_instance_spec){0};
        family->required = 0;
        family->must_cross &= (uint8_t)~sim_bit(i);
        sim_doubt_members(world);
    }
    sim_single_limit(rule);
    family->reconfigured = true;
    ask(world, HF_VERB_APPLY, HF_INSTANCE_NONE, HF_NODE_NONE);
}

static void take_offline(struct sim_world *world, uint16_t i)
{
    if (world->family->damaged) /* `online` would then accept restored data */
        return;
    world->family->taken_offline = true;
    world->family->required = i || !world->family->has_history ? 0 : world->family->required;
    world->family->must_cross &= (uint8_t)~sim_bit(i);
    ask(world, HF_VERB_OFFLINE, i, HF_NODE_NONE);
}

static void start_patching(struct sim_world *world)
{
    if (world->family->patching)
        return;
    patch = (struct sim_patch){.world = world, .unchecked = true};
    world->family->patching = true;
    sim_patch_ask(&patch, sim_member(world), HF_PATCH_OP_START);
}

void sim_replicated_command(struct sim_world *world, enum sim_command command, uint16_t i,
                            uint64_t which, bool begins)
{
    uint8_t node = (uint8_t)(i - 1);
    if (sim_member(world) == HF_NODE_NONE ||
        (!begins && command != SIM_MAINTENANCE && command != SIM_REMOVE_MEMBER))
        return;
    switch (command) {
    case SIM_MOVE:
        ask(world, HF_VERB_MOVE, 0, node);
        break;
    case SIM_DRAIN:
        ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, node);
        break;
    case SIM_RECOPY:
        ask(world, HF_VERB_RECOPY, i, node);
        break;
    case SIM_OFFLINE:
        take_offline(world, which & 1 ? i : 0);
        break;
    case SIM_ONLINE:
        ask(world, HF_VERB_ONLINE, 0, node);
        break;
    case SIM_RESTART:
        ask(world, HF_VERB_RESTART, i, node);
        break;
    case SIM_PROMOTE:
        world->family->damaged |= world->family->member[i].half;
        ask(world, HF_VERB_PROMOTE, i, node);
        break;
    case SIM_FAILOVER:
        ask(world, HF_VERB_FAILOVER, which & 1 ? i : 0, node);
        break;
    case SIM_MAINTENANCE:
        ask(world, begins ? HF_VERB_MAINTENANCE_ON : HF_VERB_MAINTENANCE_OFF, 0, node);
        break;
    case SIM_PATCH:
        start_patching(world);
        break;
    case SIM_REMOVE_MEMBER:
    case SIM_CHANGE_RULE:
    case SIM_CHANGE_ROLE:
        if (command == SIM_REMOVE_MEMBER && begins)
            take_offline(world, i);
        else
            reconfigure(world, command, i, which);
        break;
    case SIM_COMMANDS:
        break;
    }
}

/* ---- The end of a run ---- */

/* Brings removed members back. The rule stays, and so do the roles if they can satisfy it. */
static void restore_members(struct sim_world *world, const struct hf_state *state)
{
    unsigned awaitable = 0, promotable = 0, members = world->family->count - 1;
    for (unsigned i = 1; i <= members; i++) {
        awaitable += hf_copy_may_be_awaited(state, (uint16_t)i);
        promotable += hf_copy_may_vote(state, (uint16_t)i);
    }
    if (state->instances[0].copy.count == members && promotable &&
        awaitable > state->spec.instances[0].copies.required)
        return;
    *world->spec = state->spec;
    world->spec->instances[0].possible = sim_bit(members) - 1;
    for (unsigned i = 1; i <= members; i++)
        sim_replicated_member(world->spec, (uint16_t)i);
    ask(world, HF_VERB_APPLY, HF_INSTANCE_NONE, HF_NODE_NONE);
}

static uint16_t longest_intact(const struct sim_world *world, const struct hf_state *state)
{
    const struct sim_member *members = world->family->member;
    uint16_t best = 0;
    for (uint16_t i = 1; i < (uint16_t)world->family->count; i++) {
        if (state->spec.instances[i].name[0] && !members[i].half && hf_copy_has_data(state, i) &&
            state->instances[i].copy.role != HF_COPY_PRIMARY &&
            (!best || sim_log_rows(&members[i].log) > sim_log_rows(&members[best].log)))
            best = i;
    }
    return best;
}

static bool is_repaired_unaided(const struct sim_world *world, const struct hf_state *state,
                                uint16_t i)
{
    uint64_t said = world->family->server[i - 1][i].said;
    enum hf_repair repair = hf_repair_judge(state, i, said, 0);
    return repair == HF_REPAIR_DUE || repair == HF_REPAIR_QUEUED;
}

/* Retained data and a missing primary are failures unless the run gave a reason for them. */
void sim_replicated_administer(struct sim_world *world, bool overdue)
{
    const struct sim_family *family = world->family;
    if (sim_member(world) == HF_NODE_NONE)
        return;
    const struct hf_state *state = sim_state_of(world);
    bool offline = false, serves = !hf_copy_is_vacant(state, 0) &&
                                   state->instances[hf_copy_leader(state, 0)].phase == HF_ONLINE;
    if (family->patching && (overdue || state->patch.state != HF_PATCH_RUNNING))
        sim_patch_ask(&patch, sim_member(world), HF_PATCH_OP_ABORT);
    if (hf_in_maintenance(state, 0))
        ask(world, HF_VERB_MAINTENANCE_OFF, 0, HF_NODE_NONE);
    if (family->reconfigured)
        restore_members(world, state);
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        if (state->nodes[n].drained)
            ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, n);
    }
    for (uint16_t i = 1; i < (uint16_t)family->count; i++) {
        const struct sim_log *log = &family->member[i].log;
        if (serves && sim_drift_lacks_change(family, log) && log->drift != SIM_OVERRIDDEN &&
            !family->member[i].incomparable && state->instances[i].phase == HF_ONLINE &&
            !is_repaired_unaided(world, state, i))
            ask(world, HF_VERB_RECOPY, i, HF_NODE_NONE); /* as `status` advises */
        if (state->instances[i].copy.role != HF_COPY_KEPT)
            offline |= !state->instances[i].wanted;
        else if (serves && family->doubted >> i & 1)
            ask(world, HF_VERB_RECOPY, i, HF_NODE_NONE);
    }
    if (offline && (family->taken_offline || family->reconfigured))
        ask(world, HF_VERB_ONLINE, 0, HF_NODE_NONE);
    if (overdue && !serves && family->damaged && longest_intact(world, state))
        ask(world, HF_VERB_PROMOTE, longest_intact(world, state), HF_NODE_NONE);
    /* In format 3 a promotion does not accept older data. That takes `offline` and `online`, which
     * are also the only way out if the other members are being rebuilt. */
    uint16_t leader = hf_copy_leader(state, 0);
    bool alone = family->member[leader].restored && !family->member[leader].accepted &&
                 !longest_intact(world, state);
    if (overdue && !family->has_history && (family->member[leader].accepted || alone) &&
        state->instances[leader].stamp.refused &&
        state->instances[leader].copy.role == HF_COPY_PRIMARY) {
        if (alone)
            world->family->acknowledged = family->member[leader].log;
        ask(world, HF_VERB_OFFLINE, leader, HF_NODE_NONE);
        sim_replicated_pass(world, SIM_S);
        ask(world, HF_VERB_ONLINE, leader, HF_NODE_NONE);
    }
}

/* ---- A lost majority ---- */

static void serve_alone(struct sim_world *world, uint16_t i)
{
    uint64_t commits = world->family->commits;
    for (unsigned second = 0; second < 90 && world->family->commits == commits; second += 3) {
        sim_run(world, world->now + 3 * SIM_S);
        const struct hf_state *state = sim_state_of(world);
        if (!state)
            continue;
        sim_replicated_administer(world, false);
        if (state->instances[i].copy.role != HF_COPY_PRIMARY || state->instances[0].copy.unsure)
            ask(world, HF_VERB_PROMOTE, i, HF_NODE_NONE);
    }
    if (world->family->commits == commits)
        sim_violation(world, "I17: the intact member %u cannot serve after a forced quorum", i);
}

static bool force(struct sim_world *world, uint16_t i, uint64_t lost)
{
    uint8_t survivor = (uint8_t)(i - 1);
    const struct hf_instance_state *one = &hf_core_state(world->node[survivor].core)->instances[i];
    const struct sim_member *member = &world->family->member[i];
    bool given_up = one->copy.role == HF_COPY_NONE || one->copy.data == HF_DATA_DISCARD;
    return !member->half && !given_up && sim_force(world, survivor, lost, HF_FORCE_STEPS);
}

void sim_replicated_lose_majority(struct sim_world *world, uint16_t i)
{
    struct sim_family *family = world->family;
    uint64_t lost = (sim_bit(world->nodes) - 1) & ~sim_bit(i - 1U);
    sim_replicated_heal(world);
    for (uint64_t left = lost; left; left &= left - 1)
        sim_power_off(world, (uint8_t)__builtin_ctzll(left));
    sim_run(world, world->now + 12 * SIM_S);
    if (world->violation[0] || !force(world, i, lost))
        return;
    world->removals |= lost;
    family->acknowledged.count = 0;
    family->term = family->excused = family->required = family->must_cross = 0;
    family->member[i].writer = ++family->writers;
    family->taken_offline = true;
    sim_doubt_members(world);
    family->reconfigured = false;
    serve_alone(world, i);
    for (; lost && !world->violation[0]; lost &= lost - 1) {
        sim_force_forget(world, (uint8_t)__builtin_ctzll(lost));
        if (!sim_join(world, (uint8_t)__builtin_ctzll(lost)))
            sim_violation(world, "I17: a lost node cannot join again");
        sim_run(world, world->now + 5 * SIM_S);
    }
    family->reconfigured = true;
}
