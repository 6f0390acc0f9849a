/*
 * force.c - the twin of `holdfast force-quorum` (src/cli/force) and of
 * src/daemon/modules/forced_quorum.
 *
 * The person is honest but may be wrong later: nodes that are called lost are off when the command
 * is given, and any of them may be switched on again at any time after.
 */
#include "world.h"

#include <string.h>

#include "base/mark.h"
#include "core/node_set.h"

static void learn(struct sim_world *world, uint8_t n, uint16_t mark, uint64_t survivors)
{
    struct sim_forced *note = &world->node[n].forced;
    if (note->stage == HF_FORCE_BEGUN ||
        (note->stage == HF_FORCE_FENCED && (note->survivors || !survivors)))
        return;
    *note = (struct sim_forced){.stage = HF_FORCE_FENCED, .mark = mark, .survivors = survivors};
    sim_trace(world, "%s learns %s that the quorum was forced", sim_node_name(world, n),
              survivors ? "from a survivor" : "from a disk");
    sim_tell_quorum(world, n, 0);
}

void sim_force_ask(struct sim_world *world, uint8_t n)
{
    for (uint8_t m = 0; m < world->nodes && world->node[n].daemon; m++) {
        const struct sim_node *other = &world->node[m];
        if (other->forced.stage == HF_FORCE_DONE && other->daemon && !other->frozen &&
            world->link[n][m] && world->link[m][n] && other->forced.key == world->node[n].file.key)
            learn(world, n, other->forced.mark, other->forced.survivors);
    }
}

void sim_force_seen(struct sim_world *world, uint8_t n, uint16_t i)
{
    uint16_t mark = hf_core_state(world->node[n].core)->forced;
    uint64_t key = world->disk[i].holder;
    if (world->node[n].daemon && world->node[n].disk_path &&
        hf_mark_after(key, hf_mark_tag(SIM_TAG, mark), mark))
        learn(world, n, hf_mark_of_key(key), 0);
}

void sim_force_forget(struct sim_world *world, uint8_t n)
{
    sim_burn(world, n);
    world->node[n].forced = (struct sim_forced){0};
}

static void take_disks(struct sim_world *world, uint8_t n, uint16_t mark)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    for (uint16_t i = 0; i < state->instance_end && world->node[n].disk_path; i++) {
        uint32_t found = 0;
        uint64_t key = 0, fenced = 0;
        if (hf_force_takes(state, i))
            (void)sim_disk_acquire(&world->disk[i], n, mark, hf_mark_generation(mark), &found, &key,
                                   &fenced);
    }
}

static void write_journal(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    hf_core_init(node->core, &node->config, sim_mono_ms(world, n), sim_wall_ms(world, n));
    sim_journal_restore(world, n);
    hf_core_force(node->core, node->forced.survivors, node->forced.mark, "root",
                  sim_wall_ms(world, n));
    sim_journal_snapshot(world, n, &(struct hf_action){0});
    node->journal.synced = node->journal.count;
}

static void do_step(struct sim_world *world, uint8_t n, enum hf_force_step step,
                    const struct sim_forced *note)
{
    struct sim_node *node = &world->node[n];
    switch (step) {
    case HF_FORCE_NOTE:
        node->forced = *note;
        return;
    case HF_FORCE_STOP:
        node->journal.synced = node->journal.count; /* an orderly end */
        sim_daemon_kill(world, n);
        node->armed = false;
        sim_group_stop(world, n);
        return;
    case HF_FORCE_LIST:
        node->file = (struct sim_conf){note->survivors, note->survivors, .key = node->file.key};
        return;
    case HF_FORCE_KEY:
        node->file.key = note->mark;
        return;
    case HF_FORCE_DISKS:
        take_disks(world, n, note->mark);
        return;
    case HF_FORCE_JOURNAL:
        write_journal(world, n);
        return;
    case HF_FORCE_FINISH:
        node->forced.stage = HF_FORCE_DONE;
        return;
    case HF_FORCE_START:
        sim_services_anew(world, n);
        return;
    case HF_FORCE_STEPS:
        return;
    }
}

static bool refuse(struct sim_world *world, uint8_t n, const char *why, uint8_t about)
{
    sim_trace(world, "%s refuses to force the quorum: %s%s%s", sim_node_name(world, n),
              about < SIM_NODES ? sim_node_name(world, about) : "", about < SIM_NODES ? " " : "",
              why);
    return false;
}

bool sim_force(struct sim_world *world, uint8_t n, uint64_t lost, unsigned steps)
{
    static const char *const words[] = {
        [HF_FORCE_HAS_QUORUM] = "it has one",        [HF_FORCE_ANSWERS] = "is in the ring",
        [HF_FORCE_NO_VOTE] = "has no vote",          [HF_FORCE_UNHEARD] = "is not here",
        [HF_FORCE_MAJORITY] = "they are a majority", [HF_FORCE_TOO_OLD] = "is too old",
        [HF_FORCE_NEWER] = "has a newer state",      [HF_FORCE_HOLDS] = "something runs here"};
    struct sim_node *node = &world->node[n];
    const struct hf_state *state = hf_core_state(node->core);
    struct hf_force_view view;
    uint8_t about;
    if (!node->daemon)
        return refuse(world, n, "no daemon", HF_NODE_NONE);
    sim_force_ask(world, n);
    struct sim_forced note = node->forced;
    bool follows = note.stage == HF_FORCE_BEGUN || note.stage == HF_FORCE_FENCED;
    if (follows && !(note.survivors & sim_bit(n)))
        return refuse(world, n, "it is fenced", HF_NODE_NONE);
    if (!follows) {
        note.survivors = hf_spec_nodes(&state->spec) & ~lost;
        note.mark = hf_force_mark(state, note.survivors);
    }
    if (note.stage != HF_FORCE_BEGUN)
        note.key = node->file.key;
    note.stage = HF_FORCE_BEGUN;
    hf_core_force_view(node->core, &view);
    enum hf_force_obstacle obstacle =
        hf_force_hindered(state, &view, note.survivors, follows, &about);
    if (obstacle != HF_FORCE_MAY)
        return refuse(world, n, words[obstacle], about);
    for (uint8_t m = 0; m < world->nodes; m++) {
        if (lost & sim_bit(m) && sim_reachable(world, m) && world->link[n][m])
            return refuse(world, n, "answers", m);
    }
    for (unsigned step = 0; step < steps; step++)
        do_step(world, n, (enum hf_force_step)step, &note);
    return true;
}

bool sim_force_story(struct sim_world *world, char *const *words, unsigned count)
{
    uint64_t lost = 0;
    uint8_t first = HF_NODE_NONE;
    for (unsigned k = 1; k < count; k++) {
        for (uint8_t n = 0; n < SIM_NODES; n++) {
            if (strcmp(sim_node_name(world, n), words[k]))
                continue;
            first = k == 1 ? n : first;
            lost |= k == 1 ? 0 : sim_bit(n);
        }
    }
    if (first != HF_NODE_NONE && !strcmp(words[0], "force-quorum"))
        (void)sim_force(world, first, lost, HF_FORCE_STEPS);
    else if (first != HF_NODE_NONE && !strcmp(words[0], "forget"))
        sim_force_forget(world, first);
    else
        return false;
    return true;
}
