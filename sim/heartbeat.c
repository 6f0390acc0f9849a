/*
 * heartbeat.c - whoever watches the heartbeats on the simulated disks (beats.c), and what must
 * hold: no takeover begins early while the owner was alive and could be reached, or wrote.
 *
 * The verdict is that of the real rules; what they are fed is what such a disk and such a network
 * would show. The checker goes by the world alone.
 */
#include "base/planted.h"
#include "core/early.h"
#include "core/node_set.h"
#include "patience.h"

#define PLACE 4096u
#define REACHED_US (350 * SIM_MS) /* whoever could be reached for so long has answered */
#define LOST_US (250 * SIM_MS)

static void begin(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    struct sim_real *real = &world->node[n].real[action->instance];
    if (action->step == HF_STEP_HEARTBEAT_WATCH) {
        real->heir_id = action->id;
        real->heir_of = action->node;
        real->heir_generation = action->generation;
        real->away_us = world->now;
        hf_heartbeat_begin(&real->judge, action->interval_ms);
        world->node[n].heirs |= 1ull << action->instance;
        if (action->place != PLACE || action->node == n)
            sim_violation(world, "heartbeat: %s watches a wrong place", sim_node_name(world, n));
        return;
    }
    real->beat_id = action->id;
    real->beat_generation = action->generation;
    bool reserves = hf_spec_reserves(&world->node[n].core->state.spec, action->instance);
    real->beat =
        (struct sim_beat){.pace = {.interval_ms = action->interval_ms, .rests_long = !reserves}};
    world->node[n].beats |= 1ull << action->instance;
    sim_at(world, world->now + 20 * SIM_MS, SIM_EV_STREAM, n, world->node[n].incarnation,
           action->id, 0);
}

/* Until it does what it has seen. */
static uint64_t acts_within(const struct sim_world *world, uint8_t n)
{
    return world->node[n].slow ? 5 * REACHED_US : REACHED_US;
}

/* It has written the heartbeat of that disk just now, or could have all the time, and rested. */
static bool writes(const struct sim_world *world, uint8_t watcher, uint8_t n, uint16_t i)
{
    const struct sim_disk *disk = &world->disk[i];
    bool rests = disk->beat_rest_ms && world->now - disk->able_us <= 100 * SIM_MS &&
                 world->now - disk->able_since_us > acts_within(world, watcher);
    return disk->beat_node == n && (rests || world->now - disk->beat_us < SIM_WROTE_US);
}

/* A node has another one switched off. Before that is decided, it must be dead to all that this
 * node could know: nothing that it runs may write, and it may not answer. */
void sim_check_shot(struct sim_world *world, uint8_t n, uint8_t target, uint64_t id)
{
    const struct sim_node *node = &world->node[n];
    if (node->core->shot[target].id != id)
        return;
    world->coverage->shots++;
    bool heard = false;
    uint64_t since = 0;
    for (uint16_t i = 0; i < world->instance_end; i++) {
        const struct sim_disk *disk = &world->disk[i];
        if (node->real[i].heir_id && node->real[i].heir_of == target &&
            node->real[i].away_us > since)
            since = node->real[i].away_us;
        bool seen = world->now - disk->beat_again_us > acts_within(world, n);
        if (writes(world, n, target, i) && seen && world->node[target].real[i].engine)
            sim_violation(world, "early: %s switches off %s, which writes the heartbeat of %u",
                          sim_node_name(world, n), sim_node_name(world, target), i);
    }
    heard = sim_hear_each_other(world, n, target) && world->now - since > acts_within(world, n);
    if (heard)
        sim_violation(world, "early: %s switches off %s, which is alive and answers",
                      sim_node_name(world, n), sim_node_name(world, target));
}

/* Its path to the disks answered nothing for a while, until now or just before. */
static bool was_silent(const struct sim_world *world, uint64_t from, uint64_t until,
                       uint64_t within)
{
    return until - from >= LOST_US && world->now - until < within;
}

/* It may live, and cannot write; or could not until just now, and may have lost its path again. */
static bool lost_path(const struct sim_world *world, uint8_t n, uint64_t within)
{
    const struct sim_node *node = &world->node[n];
    uint64_t until = sim_path_works(world, n) ? node->mended_us : world->now;
    return was_silent(world, node->path_us, until, within) ||
           was_silent(world, node->path_before_us, node->mended_before_us, within);
}

/* A node asks for a reservation, or would if there were any. */
static void check_early(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct hf_core *core = world->node[n].core;
    if (!hf_early(core, i))
        return;
    uint8_t from = core->local[i].early.from;
    if (!hf_spec_reserves(&core->state.spec, i) && !world->node[from].powered)
        return; /* it was switched off, perhaps just when it was back */
    const struct sim_disk *disk = &world->disk[i];
    world->coverage->early++;
    if (world->node[from].real[i].failed)
        return; /* it has given it up itself, and its word is on its way */
    if (!world->node[from].real[i].mounted && world->node[from].boot_us > disk->beat_us)
        return; /* who answers has booted since, and has nothing of it */
    if (world->node[from].real[i].sick == SIM_SICK_HANGS && core->local[i].early.no_path)
        return; /* its writes do not end, and it has said that the disk does not answer */
    if (core->local[i].early.no_path && core->reports[i].flags & HF_REPORT_NO_PATH &&
        !world->node[from].real[i].beat_id)
        return; /* that was the last word of its daemon, which has ended with its heartbeat */
    uint64_t within = acts_within(world, n);
    if (sim_hear_each_other(world, n, from) && !lost_path(world, from, within) &&
        world->now - world->node[n].real[i].away_us > within)
        sim_violation(world, "early: %s takes instance %u from %s, which is alive and answers",
                      sim_node_name(world, n), i, sim_node_name(world, from));
    if (writes(world, n, from, i))
        sim_violation(world, "early: %s takes instance %u from %s, which writes its heartbeat",
                      sim_node_name(world, n), i, sim_node_name(world, from));
}

bool sim_heartbeat_begin(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    if (action->step == HF_STEP_ACQUIRE)
        check_early(world, n, action->instance);
    if (action->step != HF_STEP_HEARTBEAT && action->step != HF_STEP_HEARTBEAT_WATCH)
        return false;
    begin(world, n, action);
    return true;
}

void sim_heartbeat_cancel(struct sim_real *real, uint64_t id)
{
    if (real->beat_id == id)
        real->beat_id = 0;
    if (real->heir_id == id)
        real->heir_id = 0;
}

/* The writer says where its heartbeat stands. */
void sim_heartbeat_place(struct sim_world *world, uint8_t n, uint64_t id)
{
    struct hf_event answer = {.type = HF_EVENT_STEP};
    answer.step = (struct hf_event_step){.id = id, .more = true, .place = PLACE};
    world->coverage->statuses[HF_STEP_OK]++;
    sim_step(world, n, &answer);
}

/* As the daemon has it looked at: one that the core writes without a reservation. */
static void look_beside(struct sim_world *world, uint8_t n, struct hf_heartbeat_judge *judge)
{
    uint16_t beside;
    uint64_t place;
    if (!hf_core_beside(world->node[n].core, &beside, &place))
        return;
    const struct sim_disk *disk = &world->disk[beside];
    bool ours = world->node[n].disk_path && disk->beat_node == n;
    hf_heartbeat_look_beside(judge, sim_mono_ms(world, n), ours ? disk->beat_counter : 0);
}

static void look(struct sim_world *world, uint8_t n, uint16_t i, uint64_t now_ms)
{
    struct sim_node *node = &world->node[n];
    struct sim_real *real = &node->real[i];
    struct hf_heartbeat_judge *judge = &real->judge;
    struct hf_heartbeat_lead *lead = &node->paces.leads[real->heir_of];
    const struct sim_disk *disk = &world->disk[i];
    bool reads = hf_heartbeat_follow(judge, now_ms, lead);
    if (hf_heartbeat_is_late(judge, now_ms))
        look_beside(world, n, judge);
    bool found = node->disk_path && disk->beat_node == real->heir_of &&
                 disk->beat_generation == real->heir_generation;
    bool blind = !reads || (HF_PLANTED(CUT_OFF_IS_DEATH) && judge->beats);
    if (found && reads)
        hf_heartbeat_told(judge, disk->beat_pause_ms);
    hf_heartbeat_look(judge, now_ms, found || !reads, blind ? judge->counter : disk->beat_counter);
    hf_heartbeat_lead(judge, reads ? disk->beat_rest_ms : judge->rest_ms, i, lead);
}

static void watch(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_node *node = &world->node[n];
    struct sim_real *real = &node->real[i];
    uint64_t now_ms = sim_mono_ms(world, n);
    if (!real->heir_id) {
        node->heirs &= ~(1ull << i);
        return;
    }
    bool reached = sim_hear_each_other(world, n, real->heir_of);
    if (!reached)
        real->away_us = world->now;
    bool gone = world->node[n].disk_path && !sim_disk_seen(world, n, i);
    if (!sim_reachable(world, n) || world->now < node->silent_us || gone)
        return;
    if (node->silent_us && now_ms - real->judge.looked_ms >= HF_HEARTBEAT_STALL_MS)
        hf_heartbeat_waited(&real->judge, now_ms,
                            (node->silent_us - node->silent_from_us) / SIM_MS);
    look(world, n, i, now_ms);
    if (hf_heartbeat_to_ask(&real->judge, now_ms)) {
        hf_heartbeat_asked(&real->judge, now_ms);
        if (reached && !(HF_PLANTED(STALL_IS_DEATH) && real->judge.unheard))
            hf_heartbeat_answered(&real->judge, now_ms);
        for (uint8_t m = 0; m < world->nodes; m++) {
            if (m != n && m != real->heir_of && sim_hear_each_other(world, n, m))
                hf_heartbeat_heard(&real->judge, m);
        }
    }
    uint32_t silent_ms = hf_heartbeat_dead(&real->judge, now_ms);
    uint32_t still_ms = hf_heartbeat_still(&real->judge, now_ms);
    if (!silent_ms && !still_ms)
        return;
    struct hf_event answer = {.type = HF_EVENT_STEP};
    answer.step = (struct hf_event_step){.id = real->heir_id,
                                         .more = true,
                                         .status = silent_ms ? HF_STEP_NO_ANSWER : HF_STEP_SLOW,
                                         .silent_ms = silent_ms ? silent_ms : still_ms,
                                         .generation = hf_count_bits(real->judge.others)};
    sim_step(world, n, &answer);
}

/* Each 100 ms, like the clients. */
void sim_heartbeats(struct sim_world *world)
{
    sim_patience_tell(world);
    for (uint8_t n = 0; n < world->nodes; n++) {
        if (world->node[n].beats)
            sim_beats_write(world, n);
    }
    for (uint8_t n = 0; n < world->nodes; n++) {
        for (uint64_t left = world->node[n].heirs; left; left &= left - 1)
            watch(world, n, (uint16_t)__builtin_ctzll(left));
    }
}

void sim_heartbeat_end(struct sim_node *node)
{
    node->beats = node->heirs = 0;
    node->paces = (struct sim_beats){0};
    for (unsigned i = 0; i < SIM_INSTANCES; i++)
        node->real[i].beat_id = node->real[i].heir_id = 0;
}
