/* check_placement.c - checks rules and companions against the primary, and runs the twin. */
#include "placement.h"

#define SETTLE_S 90U

void sim_placement_configure(struct hf_spec *spec, uint16_t app, bool together)
{
    sim_spec_companions(&spec->instances[0], 2);
    sim_spec_instance(spec, app, "app");
    struct hf_instance_spec *one = &spec->instances[app];
    one->failure.retry_ms = 60000;
    one->together_count = together;
    one->apart_count = !together;
}

/* ---- The twin ---- */

bool sim_is_twin(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return world->family && !sim_is_member(world, i) &&
           hf_spec_is_member(&hf_core_state(world->node[n].core)->spec.instances[i]);
}

static bool is_surveyed(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return hf_core_state(world->node[n].core)->instances[i].copy.data == HF_DATA_SURVEY;
}

bool sim_twin_begin(const struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    return sim_is_twin(world, n, action->instance) &&
           (action->step == HF_STEP_COPIES ||
            (action->step == HF_STEP_ENGINE_START && is_surveyed(world, n, action->instance)));
}

static uint64_t twin_observes(const struct sim_world *world, const struct hf_core *core, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX], leader = hf_copy_leader(&core->state, i);
    uint64_t said = HF_SAID_IN_FORCE;
    if (hf_copy_is_vacant(&core->state, i))
        return HF_SAID_DETACHED;
    if (leader != i)
        return sim_server_runs(world, hf_member_node(&core->state.spec.instances[leader]), leader)
                   ? HF_SAID_PRIMARY_ANSWERS
                   : 0;
    for (unsigned k = 1, count = hf_copy_members(&core->state, i, members); k < count; k++) {
        uint8_t node = hf_member_node(&core->state.spec.instances[members[k]]);
        if (members[k] != i)
            said |= sim_server_runs(world, node, members[k])
                        ? HF_SAID_ATTACHED(k) | HF_SAID_NEAR(k) | HF_SAID_PROVED(k)
                        : HF_SAID_SILENT(k);
    }
    return said;
}

static void twin_answers(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct hf_core *core = world->node[n].core;
    const struct hf_local *local = &core->local[i];
    bool surveys =
        local->main.id && local->main.step == HF_STEP_ENGINE_START && is_surveyed(world, n, i);
    struct hf_event event = {.type = HF_EVENT_STEP};
    event.step = (struct hf_event_step){.id = surveys ? local->main.id : local->copy.id,
                                        .more = true,
                                        .status = HF_STEP_OK,
                                        .found = surveys ? HF_SAID_HOLDS_NOTHING
                                                         : twin_observes(world, core, i),
                                        .position = 1};
    if (event.step.id && event.step.found != local->copy.said)
        sim_step(world, n, &event);
}

void sim_twin_tick(struct sim_world *world)
{
    for (uint16_t i = (uint16_t)world->family->count; i < world->instance_end; i++) {
        for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
            if (world->node[n].daemon && sim_reachable(world, n) && sim_is_twin(world, n, i))
                twin_answers(world, n, i);
        }
    }
}

/* ---- Checks ---- */

static bool means_primary(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    return hf_spec_is_group(spec) || spec->copies.rules_follow;
}

uint8_t sim_serving_node(const struct hf_state *state, uint16_t i)
{
    for (uint16_t j = 0; j < state->instance_end; j++) {
        const struct hf_instance_state *one = &state->instances[j];
        bool meant = means_primary(state, i)
                         ? hf_copy_root(state, j) == i && one->copy.role == HF_COPY_PRIMARY
                         : j == i;
        if (meant && one->owner != HF_NODE_NONE && one->goal == HF_GOAL_RUN &&
            state->nodes[one->owner].up)
            return one->owner;
    }
    return HF_NODE_NONE;
}

uint16_t sim_offended_primary(const struct hf_state *state, uint16_t i, uint8_t node)
{
    for (uint16_t j = 0; node != HF_NODE_NONE && j < state->instance_end; j++) {
        uint8_t at = means_primary(state, j) ? sim_serving_node(state, j) : (uint8_t)HF_NODE_NONE;
        if (hf_copy_root(state, i) != j && at != HF_NODE_NONE &&
            (at == node ? sim_apart(&state->spec, i, j) : sim_together(&state->spec, i, j)))
            return j;
    }
    return HF_INSTANCE_NONE;
}

static uint16_t offended(const struct hf_state *state, uint16_t i)
{
    return sim_offended_primary(state, i, sim_serving_node(state, i));
}

/* One primary of a group can have moved before the others. */
static bool joins_primary(const struct hf_state *state, uint16_t i)
{
    for (uint16_t j = 0; j < state->instance_end; j++) {
        if (means_primary(state, j) && sim_together(&state->spec, i, j) &&
            sim_serving_node(state, j) == state->instances[i].owner)
            return true;
    }
    return false;
}

/* An early failover begins before the election, and a node can return in the same decision. */
void sim_check_primary_rules(struct sim_world *world, const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    uint16_t other = state->instances[0].copy.count ? offended(state, i) : HF_INSTANCE_NONE;
    if (other == HF_INSTANCE_NONE ||
        (sim_together(&state->spec, i, other) && joins_primary(state, i)) ||
        world->node[one->owner].core->local[i].early.generation == one->generation ||
        state->nodes[sim_serving_node(state, other)].since_ms == one->since_ms)
        return;
    sim_violation(world, "placement: %s is given to %s, against its rule with the primary of %s",
                  state->spec.instances[i].name, sim_node_name(world, one->owner),
                  state->spec.instances[other].name);
}

/* What is not as it should be, or NULL. */
static const char *unsettled(const struct sim_world *world)
{
    const struct hf_state *state = sim_state_of(world);
    for (uint16_t i = 0; state && i < state->instance_end; i++) {
        const struct hf_instance_state *one = &state->instances[i];
        bool any = state->spec.instances[hf_copy_root(state, i)].companion_count;
        for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
            bool wanted = any && one->copy.role == HF_COPY_PRIMARY && one->owner == n;
            if (world->node[n].real[i].companions != wanted)
                return wanted ? "the primary's companions do not run" : "companions are left";
        }
        if (one->wanted && !sim_is_twin(world, 0, i) && !sim_is_member(world, i) &&
            one->phase != HF_ONLINE)
            return "an instance does not start";
        if (offended(state, i) != HF_INSTANCE_NONE)
            return "a rule stays broken";
    }
    return state ? NULL : "no node is in the cluster";
}

void sim_placement_settles(struct sim_world *world)
{
    for (unsigned second = 0; second < SETTLE_S && unsettled(world) && !world->violation[0];
         second++)
        sim_run(world, world->now + SIM_S);
    if (unsettled(world))
        sim_violation(world, "placement: %s", unsettled(world));
}
