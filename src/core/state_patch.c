/* state_patch.c - HF_CHANGE_PATCH, and what other changes mean for a patch run that is open. */
#include <string.h>

#include "core/hash.h"
#include "core/node_set.h"
#include "core/state.h"

#define DAY_MIN 1440u

void hf_patch_init(struct hf_patch_run *run)
{
    memset(run, 0, sizeof(*run));
    run->node = HF_NODE_NONE;
    run->canary = HF_INSTANCE_NONE;
    run->reason = hf_reason_make(HF_REASON_NONE);
}

bool hf_patch_terms_valid(const struct hf_patch_terms *terms)
{
    return terms->reboot < HF_REBOOTS && terms->despite < HF_DESPITES &&
           terms->from_min < DAY_MIN && terms->to_min < DAY_MIN;
}

bool hf_patch_valid(const struct hf_patch_run *run)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (run->steps[n] >= HF_PATCH_STEPS || run->served[n] > HF_INSTANCES_MAX)
            return false;
    }
    return run->state < HF_PATCH_STATES && run->outcome < HF_PATCH_OUTCOMES &&
           (run->node < HF_NODES_MAX || run->node == HF_NODE_NONE) &&
           (run->canary < HF_INSTANCES_MAX || run->canary == HF_INSTANCE_NONE) &&
           hf_patch_terms_valid(&run->terms);
}

static uint64_t absent_now(const struct hf_state *state)
{
    uint64_t down = 0;
    for (uint8_t n = 0; n < state->node_end && state->patch.terms.despite; n++)
        down |= state->spec.nodes[n].name[0] && !state->nodes[n].up ? hf_bit(n) : 0;
    return down;
}

static void note_homes(struct hf_state *state)
{
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_instance_state *now = &state->instances[i];
        uint8_t home = now->goal == HF_GOAL_STOP ? now->target : now->owner;
        state->hash ^= hf_hash_instance(state, i);
        now->patch_home = now->owner == HF_NODE_NONE || home == HF_NODE_NONE ? 0 : home + 1u;
        uint8_t primary = state->instances[hf_copy_leader(state, i)].owner;
        if (now->copy.role == HF_COPY_GROUP && primary != HF_NODE_NONE)
            now->patch_home = primary + 1u;
        now->patch_outages = 0;
        now->patch_outage_ms = now->patch_longest_ms = 0;
        state->hash ^= hf_hash_instance(state, i);
    }
}

static bool start(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_patch_run *run = &state->patch;
    const uint32_t *given = change->timings;
    struct hf_patch_terms terms = {(uint8_t)given[0],  (uint8_t)given[1], (uint16_t)given[2],
                                   (uint16_t)given[3], given[4],          given[5]};
    if (hf_patch_is_open(run) || !hf_patch_terms_valid(&terms))
        return false;
    hf_patch_init(run);
    run->state = HF_PATCH_RUNNING;
    run->begun_ms = run->since_ms = wall_ms;
    run->order = state->index;
    run->terms.reboot = terms.reboot; /* one by one: images are compared with their padding */
    run->terms.despite = terms.despite;
    run->terms.from_min = terms.from_min;
    run->terms.to_min = terms.to_min;
    run->terms.reboot_s = terms.reboot_s;
    run->terms.update_s = terms.update_s;
    run->absent = absent_now(state);
    memcpy(run->who, change->text, HF_NAME_MAX - 1);
    for (uint8_t n = 0; n < state->node_end && n < HF_NODES_MAX; n++)
        run->steps[n] = hf_state_voters(state) & hf_bit(n) ? HF_PATCH_WAITING : HF_PATCH_OUTSIDE;
    note_homes(state);
    return true;
}

static bool put_words(char *to, size_t room, const struct hf_change *change)
{
    size_t length = strlen(change->text), at = strlen(to);
    if (change->number != at || length >= room - at)
        return false;
    memcpy(to + at, change->text, length);
    return true;
}

static void enter(struct hf_state *state, uint8_t step, uint64_t wall_ms)
{
    struct hf_patch_run *run = &state->patch;
    run->steps[run->node] = step;
    run->order = state->index;
    run->since_ms = wall_ms;
    run->outcome = HF_PATCH_UNDER_WAY;
    memset(run->detail, 0, sizeof(run->detail));
    if (step == HF_PATCH_SERVING)
        return;
    run->canary = HF_INSTANCE_NONE;
    run->arrived = false;
}

static void let_go(struct hf_patch_run *run)
{
    run->node = HF_NODE_NONE;
    run->drained = run->touched = false;
}

static bool take_step(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_patch_run *run = &state->patch;
    uint8_t node = change->node;
    if (node >= HF_NODES_MAX || change->number >= HF_PATCH_STEPS ||
        (run->node != node && run->node != HF_NODE_NONE))
        return false;
    if (run->steps[node] == HF_PATCH_REBOOTING)
        run->rebooted |= hf_bit(node);
    if (run->steps[node] == HF_PATCH_SERVING && change->number == HF_PATCH_RETURNING)
        run->served[node] = (uint16_t)(run->canary + 1u);
    run->node = node;
    run->absent &= ~hf_bit(node);
    run->touched |= change->number == HF_PATCH_UPDATING;
    enter(state, (uint8_t)change->number, wall_ms);
    if (change->number == HF_PATCH_PATCHED)
        let_go(run);
    return true;
}

/* After a failure the node begins anew, with its verdict. */
static bool resume(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_patch_run *run = &state->patch;
    if (change->number >= HF_DESPITES)
        return false;
    if (change->number > run->terms.despite)
        run->terms.despite = (uint8_t)change->number;
    if (change->number)
        run->absent = absent_now(state);
    if (run->state == HF_PATCH_FAILED && run->node != HF_NODE_NONE) {
        enter(state, HF_PATCH_WAITING, wall_ms);
        if (!run->touched && !run->drained)
            let_go(run);
    }
    run->state = HF_PATCH_RUNNING;
    run->paused = false;
    run->ended_ms = 0;
    run->reason = hf_reason_make(HF_REASON_NONE);
    return true;
}

static bool end(struct hf_patch_run *run, enum hf_patch_state how, uint64_t wall_ms)
{
    run->state = (uint8_t)how;
    run->paused = false;
    run->ended_ms = wall_ms;
    return true;
}

static bool apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_patch_run *run = &state->patch;
    if (change->key >= HF_PATCH_OPS || (change->key != HF_PATCH_OP_START && !hf_patch_is_open(run)))
        return false;
    switch ((enum hf_patch_op)change->key) {
    case HF_PATCH_OP_START:
        return start(state, change, wall_ms);
    case HF_PATCH_OP_PAUSE:
        run->paused = true;
        return true;
    case HF_PATCH_OP_RESUME:
        return resume(state, change, wall_ms);
    case HF_PATCH_OP_ABORT:
        return end(run, HF_PATCH_ABORTED, wall_ms);
    case HF_PATCH_OP_SAY:
        if (change->number < HF_PATCH_OUTCOMES)
            run->outcome = (uint8_t)change->number;
        return change->number < HF_PATCH_OUTCOMES;
    case HF_PATCH_OP_COMMANDS:
        return put_words(run->commands, sizeof(run->commands), change);
    case HF_PATCH_OP_DETAIL:
        return put_words(run->detail, sizeof(run->detail), change);
    case HF_PATCH_OP_STEP:
        return take_step(state, change, wall_ms);
    case HF_PATCH_OP_CANARY:
        if (change->instance >= HF_INSTANCES_MAX)
            return false;
        run->canary = change->instance;
        run->arrived = state->instances[change->instance].owner == run->node;
        return true;
    case HF_PATCH_OP_KEEP:
        run->drained = false;
        return true;
    case HF_PATCH_OP_FAIL:
        run->reason = change->reason;
        return end(run, HF_PATCH_FAILED, wall_ms);
    case HF_PATCH_OP_END:
        return end(run, HF_PATCH_DONE, wall_ms);
    case HF_PATCH_OPS:
        break;
    }
    return false;
}

/* The number in history: the operation, and 8 bits further up what it is given. */
bool hf_patch_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    if (state->format < HF_FORMAT_SECOND)
        return false;
    uint64_t before = hf_hash_patch(state);
    bool meant = apply(state, change, wall_ms);
    state->hash ^= before ^ hf_hash_patch(state);
    bool news = change->key != HF_PATCH_OP_SAY && change->key != HF_PATCH_OP_COMMANDS &&
                change->key != HF_PATCH_OP_DETAIL && change->key != HF_PATCH_OP_CANARY;
    if (meant && news)
        hf_state_remember(state, change, wall_ms, HF_NODE_NONE, change->key | change->number << 8);
    return meant;
}

/* ---- Other changes ---- */

static void count_outage(struct hf_instance_state *now, const struct hf_history_record *online)
{
    uint32_t ms = online->number < UINT32_MAX ? (uint32_t)online->number : UINT32_MAX;
    if (!ms)
        return;
    if (now->patch_outages < UINT16_MAX)
        now->patch_outages++;
    now->patch_outage_ms =
        ms > UINT32_MAX - now->patch_outage_ms ? UINT32_MAX : now->patch_outage_ms + ms;
    now->patch_longest_ms = ms > now->patch_longest_ms ? ms : now->patch_longest_ms;
}

/* Where people or its own failback send it, alone or along with another one, is its home. */
static bool is_sent(const struct hf_state *state, const struct hf_reason *reason)
{
    uint16_t code = reason->code;
    if (code == HF_REASON_MOVES_ALONG && reason->instance < HF_INSTANCES_MAX)
        code = state->instances[reason->instance].reason.code;
    return code == HF_REASON_REQUESTED_MOVE || code == HF_REASON_FAILBACK;
}

static void follow_instance(struct hf_state *state, const struct hf_change *change)
{
    struct hf_patch_run *run = &state->patch;
    uint16_t i = change->instance;
    struct hf_instance_state *now = &state->instances[i];
    enum hf_patch_step step = hf_patch_step_now(run);
    uint8_t failed_on = change->type == HF_CHANGE_EXCLUDE   ? change->node
                        : change->type == HF_CHANGE_RESTART ? now->owner
                                                            : (uint8_t)HF_NODE_NONE;
    if (change->type == HF_CHANGE_PHASE && change->phase == HF_ONLINE) {
        count_outage(now, &state->history[(state->history_count - 1) % HF_HISTORY_MAX]);
        if (!now->patch_home && now->owner != HF_NODE_NONE)
            now->patch_home = (uint8_t)(now->owner + 1u);
    } else if (change->type == HF_CHANGE_GOAL_STOP && is_sent(state, &change->reason)) {
        now->patch_home = (uint8_t)(change->node + 1u);
        if (run->canary == i && !run->outcome)
            run->canary = HF_INSTANCE_NONE;
    } else if (change->type == HF_CHANGE_ASSIGN) {
        run->arrived |= run->canary == i && change->node == run->node;
    } else if (failed_on != HF_NODE_NONE && failed_on == run->node) {
        if (step >= HF_PATCH_TRYING && run->state == HF_PATCH_RUNNING && !run->outcome) {
            run->outcome = HF_PATCH_WENT_WRONG;
            run->canary = i;
        }
    } else if (change->type == HF_CHANGE_EXCLUDE && now->patch_home == failed_on + 1u) {
        now->patch_home = 0; /* not there again and again */
    }
}

void hf_patch_follow(struct hf_state *state, const struct hf_change *change)
{
    struct hf_patch_run *run = &state->patch;
    uint16_t i = change->instance;
    uint64_t before = hf_hash_patch(state);
    if (change->type == HF_CHANGE_NODE_REMOVE || change->type == HF_CHANGE_FORCE) {
        for (uint8_t n = 0; n < state->node_end; n++)
            run->steps[n] =
                state->spec.nodes[n].name[0] ? run->steps[n] : (uint8_t)HF_PATCH_OUTSIDE;
        if (hf_patch_step_now(run) == HF_PATCH_OUTSIDE)
            let_go(run);
        run->paused |= change->type == HF_CHANGE_FORCE && run->state == HF_PATCH_RUNNING;
    } else if (change->type == HF_CHANGE_NODE_FLAGS && change->node == run->node) {
        bool ours = change->key == HF_PATCH_OP_STEP;
        run->drained = (run->drained || ours) && change->flags & HF_FLAG_DRAINED;
    } else if (i < HF_INSTANCES_MAX && state->spec.instances[i].name[0]) {
        before ^= hf_hash_instance(state, i);
        follow_instance(state, change);
        before ^= hf_hash_instance(state, i);
    }
    state->hash ^= before ^ hf_hash_patch(state);
}
