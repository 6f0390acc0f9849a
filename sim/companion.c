/*
 * companion.c - the services beside the instances of a simulated world, and what must hold of them:
 * they run where their instance is online and, once all is quiet, nowhere else; they begin after
 * the engine and are asked to end before it; only one that the file names moves an instance.
 */
#include "core/companion.h"
#include "family.h"

static void say(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_node *node = &world->node[n];
    if (node->real[i].companion_id)
        sim_at(world, world->now + sim_delay(world, 30, 900) * SIM_MS, SIM_EV_STREAM, n,
               node->incarnation, node->real[i].companion_id, 0);
}

void sim_companions_begin(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    struct sim_real *real = &world->node[n].real[action->instance];
    if (world->node[n].core->local[action->instance].phase != HF_ONLINE)
        sim_violation(world, "companions of %u begin on %s while it is not online",
                      action->instance, sim_node_name(world, n));
    real->companion_id = action->id;
    real->companions = hf_companion_count(hf_core_state(world->node[n].core), action->instance);
    if (real->companions && sim_is_member(world, action->instance) &&
        world->family->server[n][action->instance].role != HF_COPY_PRIMARY)
        sim_violation(world, "companions begin on %s beside a replica", sim_node_name(world, n));
    say(world, n, action->instance);
}

/* True: the event was of their stream. */
bool sim_companions_stream(struct sim_world *world, const struct sim_event *event)
{
    struct sim_node *node = &world->node[event->node];
    struct sim_real *real = &node->real[event->a & 0xffff];
    if (real->companion_id != event->a)
        return false;
    if (!node->daemon || node->incarnation != event->guard)
        return true;
    struct hf_event answer = {.type = HF_EVENT_STEP};
    answer.step = (struct hf_event_step){.id = event->a,
                                         .status = HF_STEP_OK,
                                         .more = real->companions,
                                         .companions_bad = real->companions_bad};
    if (!real->companions) /* an empty list */
        real->companion_id = 0;
    sim_step(world, event->node, &answer);
    return true;
}

/* bad: those that are down, and 8 bits further up those that keep failing. */
void sim_companions_set(struct sim_world *world, uint8_t n, uint16_t i, uint16_t bad)
{
    if (world->node[n].real[i].companions_bad == bad)
        return;
    world->node[n].real[i].companions_bad = bad;
    say(world, n, i);
}

/* One fails for a moment, or for good; on one node, or wherever it runs. */
void sim_companions_fault(struct sim_world *world, const struct sim_fault *fault, bool set)
{
    uint16_t i = (uint16_t)(fault->b % world->aimed);
    uint16_t one = (uint16_t)(1u << (fault->b >> 8 & 1));
    uint16_t bad = fault->b >> 9 & 1 ? one : (uint16_t)(one << 8 | one);
    for (uint8_t n = 0; n < world->nodes; n++) {
        bool here = fault->b >> 10 & 1 || n == fault->a % world->nodes;
        if (here || !set)
            sim_companions_set(world, n, i, set ? bad : 0);
    }
}

void sim_check_companions_order(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    const struct sim_real *real = &world->node[n].real[action->instance];
    const struct hf_local *local = &world->node[n].core->local[action->instance];
    if (action->step == HF_STEP_ENGINE_STOP && real->companions && !local->companions_asked &&
        local->phase == HF_STOPPING)
        sim_violation(world, "the engine of %u on %s is stopped before its companions",
                      action->instance, sim_node_name(world, n));
}

/* Some time after the faults. */
void sim_check_companions(struct sim_world *world, const struct hf_state *state, uint16_t i)
{
    bool any = state->spec.instances[i].companion_count;
    for (uint8_t n = 0; n < world->nodes; n++) {
        bool wanted = any && n == state->instances[i].owner;
        if (world->node[n].real[i].companions != wanted)
            sim_violation(world, "companions of %s %s on %s", state->spec.instances[i].name,
                          wanted ? "do not run" : "are left", sim_node_name(world, n));
    }
    if (state->instances[i].companions_down)
        sim_violation(world, "companions of %s are said to be down, and run",
                      state->spec.instances[i].name);
}

/* Only of the newest record is the configuration known. */
void sim_check_companion_moves(struct sim_world *world, uint8_t n,
                               const struct hf_history_record *record)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    if (record->index != state->index || record->type != HF_CHANGE_GOAL_STOP ||
        record->reason.code != HF_REASON_COMPANION_FAILS)
        return;
    const struct hf_instance_spec *spec =
        &state->spec.instances[hf_copy_root(state, record->instance)];
    uint64_t number = record->reason.number;
    if (number >= spec->companion_count || !spec->companions[number].failover)
        sim_violation(world, "%s leaves its node for a companion that does not matter", spec->name);
}
