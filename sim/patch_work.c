#include "patch_work.h"

#include <string.h>

#define LOOK_US (20 * SIM_MS)
#define WORK_US (400 * SIM_MS)
#define NOTICED_US (3 * SIM_S) /* a loss is known to all by then */
#define OWN_IDS (1ull << 32)   /* above those whose answers the world looks at */

const struct hf_state *sim_patch_state(const struct sim_patch *patch)
{
    uint8_t member = sim_member(patch->world);
    return member == HF_NODE_NONE ? NULL : hf_core_state(patch->world->node[member].core);
}

static void ask(struct sim_patch *patch, uint8_t n, struct hf_patch_wish wish, const char *words)
{
    struct hf_event event = {.type = HF_EVENT_REQUEST};
    event.request = (struct hf_event_request){.id = OWN_IDS + ++patch->last_id,
                                              .verb = HF_VERB_PATCH,
                                              .instance = HF_INSTANCE_NONE,
                                              .node = HF_NODE_NONE,
                                              .patch = wish,
                                              .words = words};
    if (n != HF_NODE_NONE && patch->world->node[n].daemon)
        sim_step(patch->world, n, &event);
}

void sim_patch_ask(struct sim_patch *patch, uint8_t node, enum hf_patch_op op)
{
    char commands[3 * HF_PATH_MAX] = ""; /* longer than one change can say */
    memset(commands, 'x', sizeof(commands) - 1);
    for (unsigned n = 0; n < SIM_NODES && op == HF_PATCH_OP_RESUME; n++)
        patch->node[n].spoiled = false;
    ask(patch, node,
        (struct hf_patch_wish){
            .op = (uint8_t)op,
            .terms = {.reboot_s = SIM_PATCH_LIMIT_S, .update_s = SIM_PATCH_LIMIT_S}},
        op == HF_PATCH_OP_START ? commands : NULL);
}

/* ---- The checkers ---- */

static void check_alone(struct sim_patch *patch, uint8_t n)
{
    struct sim_world *world = patch->world;
    for (uint8_t m = 0; m < world->nodes; m++) {
        const struct sim_patch_node *other = &patch->node[m];
        if (m == n)
            continue;
        if (patch->down_us[m] && world->now > patch->down_us[m] + NOTICED_US)
            sim_violation(world, "patch: db%u is taken out while db%u is down", n + 1u, m + 1u);
        if (other->changed)
            sim_violation(world, "patch: db%u is taken out before db%u has served", n + 1u, m + 1u);
    }
    if (patch->node[n].seen.running)
        sim_violation(world, "patch: work begins on db%u while other work runs", n + 1u);
    if (patch->node[n].spoiled)
        sim_violation(world, "patch: db%u goes on unasked after its update went wrong", n + 1u);
}

/* Nothing runs on a node from the start of its update until it has passed its check. */
static void check_node(struct sim_patch *patch, uint8_t n)
{
    struct sim_world *world = patch->world;
    struct sim_patch_node *own = &patch->node[n];
    const struct sim_node *node = &world->node[n];
    bool unchecked = own->changed && (own->step != HF_PATCH_CHECKING || own->spoiled ||
                                      own->seen.outcome != HF_PATCH_WENT_WELL);
    bool serves = false;
    for (uint16_t i = 0; i < world->instance_end && node->powered; i++) {
        serves |= node->real[i].engine && node->real[i].ready;
        if (unchecked && (node->real[i].engine || node->real[i].mounted))
            sim_violation(world, "patch: instance %u is on db%u amid its update", i, n + 1u);
    }
    if (!unchecked && (serves || own->excused))
        own->changed = false;
    if (node->powered && node->daemon)
        patch->down_us[n] = 0;
    else if (!patch->down_us[n])
        patch->down_us[n] = world->now;
}

/* ---- The work ---- */

static void begin(struct sim_patch *patch, uint8_t n)
{
    struct sim_world *world = patch->world;
    struct sim_patch_node *own = &patch->node[n];
    const struct hf_state *state = hf_core_state(world->node[n].core);
    own->step = (uint8_t)hf_patch_step_now(&state->patch);
    if (!patch->unchecked &&
        (own->step == HF_PATCH_UPDATING || own->step == HF_PATCH_REBOOTING || own->seen.running))
        check_alone(patch, n);
    own->seen = (struct hf_patch_seen){.run = state->patch.begun_ms,
                                       .order = state->patch.order,
                                       .epoch = state->epoch,
                                       .running = true};
    own->life = world->node[n].life;
    own->ends_us = world->now + WORK_US;
    if (own->step != HF_PATCH_UPDATING)
        return;
    own->changed = true;
    own->updates++;
    own->package = patch->package;
    if (own->package == SIM_PACKAGE_HANGS)
        own->ends_us += (SIM_PATCH_LIMIT_S + 15) * SIM_S;
    for (uint8_t m = 0; m < world->nodes && patch->cut_at_update; m++) {
        sim_power_off(world, m);
        patch->node[m].on_us = world->now + 4 * SIM_S;
    }
    patch->cut_at_update = false;
}

static void finish(struct sim_patch *patch, uint8_t n)
{
    struct sim_world *world = patch->world;
    struct sim_patch_node *own = &patch->node[n];
    own->seen.running = false;
    own->seen.outcome = HF_PATCH_WENT_WELL;
    if (own->step == HF_PATCH_UPDATING) {
        own->spoiled = own->package == SIM_PACKAGE_FAILS;
        own->seen.outcome = own->spoiled ? HF_PATCH_WENT_WRONG : HF_PATCH_WANTS_REBOOT;
        for (uint16_t i = 0; i < SIM_INSTANCES; i++)
            world->node[n].real[i].broken =
                own->package == SIM_PACKAGE_BREAKS ? SIM_BROKEN_START : 0;
    } else if (own->step == HF_PATCH_REBOOTING) {
        own->reboots++;
        sim_power_off(world, n);
        own->on_us = own->package == SIM_PACKAGE_NO_BOOT ? 0 : world->now + 2 * SIM_S;
    } else if (own->step == HF_PATCH_CHECKING && own->package == SIM_PACKAGE_INVALID) {
        own->seen.outcome = HF_PATCH_WENT_WRONG;
    }
}

static void look(struct sim_patch *patch, uint8_t n)
{
    struct sim_world *world = patch->world;
    struct sim_patch_node *own = &patch->node[n];
    struct sim_node *node = &world->node[n];
    uint8_t outcome = 0;
    if (own->on_us && world->now >= own->on_us) {
        own->on_us = 0;
        if (!node->powered)
            sim_power_on(world, n);
    }
    if (own->seen.order && (own->life != node->life || !node->powered)) {
        own->spoiled |= own->seen.running && own->step == HF_PATCH_UPDATING;
        own->seen.running = false;
        own->seen.rebooted = true;
    }
    if (own->seen.running && world->now >= own->ends_us)
        finish(patch, n);
    if (!node->daemon || node->frozen)
        return;
    enum hf_patch_deed deed = hf_core_patch_deed(node->core, &own->seen, &outcome);
    if (deed == HF_PATCH_BEGIN)
        begin(patch, n);
    if (deed != HF_PATCH_TELL || world->now < own->told_us + 300 * SIM_MS)
        return;
    own->told_us = world->now;
    ask(patch, n,
        (struct hf_patch_wish){.op = HF_PATCH_OP_SAY, .outcome = outcome, .order = own->seen.order},
        outcome == HF_PATCH_WENT_WRONG ? "it said no" : NULL);
}

void sim_patch_run(struct sim_patch *patch, uint64_t for_us)
{
    struct sim_world *world = patch->world;
    uint64_t until = world->now + for_us;
    do {
        uint64_t slice = patch->cut_at_update ? 200 : LOOK_US;
        sim_run(world, world->now + (for_us < slice ? for_us : slice));
        for (uint8_t n = 0; n < world->nodes && !world->violation[0]; n++) {
            look(patch, n);
            if (!patch->unchecked)
                check_node(patch, n);
        }
    } while (world->now < until && !world->violation[0]);
}

/* ---- Stories ---- */

static void until(struct sim_patch *patch, const char *word)
{
    struct sim_world *world = patch->world;
    bool quiet = !strcmp(word, "quiet");
    for (uint64_t end = world->now + 120 * SIM_S; world->now < end && !world->violation[0];) {
        sim_patch_run(patch, LOOK_US);
        const struct hf_state *state = sim_patch_state(patch);
        if (state && (quiet ? state->patch.node == HF_NODE_NONE
                            : !strcmp(word, hf_patch_state_word(state->patch.state)) ||
                                  !strcmp(word, hf_patch_step_word(
                                                    (uint8_t)hf_patch_step_now(&state->patch)))))
            return;
    }
    sim_violation(world, "patch: never %s", word);
}

bool sim_patch_story(struct sim_world *world, char *const *words, unsigned count)
{
    static const char *const ops[] = {"start", "pause", "resume", "abort"};
    static const char *const packages[SIM_PACKAGES] = {"good",    "fails",   "hangs",
                                                       "no-boot", "invalid", "breaks"};
    static struct sim_patch patch;
    if (count < 2 || strcmp(words[0], "patch") != 0)
        return false;
    const struct hf_state *state = sim_state_of(world);
    if (!patch.world || (state && state->patch.state == HF_PATCH_NEVER))
        patch = (struct sim_patch){.world = world, .last_id = patch.last_id};
    for (const struct sim_request *r = world->request; r < world->request + world->request_count;
         r++) {
        if (r->ok && (r->verb == HF_VERB_DRAIN || r->verb == HF_VERB_RESUME))
            patch.node[r->target].excused = r->verb == HF_VERB_DRAIN;
    }
    for (unsigned op = 0; op < 4; op++) {
        if (strcmp(words[1], ops[op]) != 0)
            continue;
        sim_patch_ask(&patch, sim_member(world), (enum hf_patch_op)op);
        sim_patch_run(&patch, 100 * SIM_MS);
        return true;
    }
    for (uint8_t p = 0; p < SIM_PACKAGES && count == 3 && !strcmp(words[1], "package"); p++) {
        patch.package = p;
        if (!strcmp(words[2], packages[p]))
            return true;
    }
    if (count != 3 || strcmp(words[1], "until") != 0)
        return false;
    until(&patch, words[2]);
    return true;
}
