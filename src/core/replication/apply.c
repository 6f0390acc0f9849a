/* apply.c - applies decisions to a replication group. Every effect is part of a state format. */
#include "core/replication/apply.h"

#include <string.h>

#include "base/planted.h"
#include "core/hash.h"
#include "core/replication/history.h"
#include "core/replication/rule.h"

#define RELAPSE_MS 20000U /* a failure within this time after the delay doubles it */
#define BACKOFF_FACTOR_MAX 32U

void hf_update_want(const struct hf_group_update *g, struct hf_instance_state *instance,
                    bool wanted)
{
    instance->wanted = wanted;
    instance->excluded = instance->retry_ms = 0;
    instance->failover_count = instance->restart_count = 0;
    instance->target = HF_NODE_NONE;
    instance->reason = g->change->reason;
    if (instance->owner == HF_NODE_NONE && instance->phase != HF_OFFLINE) {
        instance->phase = HF_OFFLINE;
        instance->since_ms = g->wall_ms;
    }
}

void hf_update_stand(const struct hf_group_update *g, struct hf_copy_state *copy, uint8_t to)
{
    if (to == HF_STAND_SAFE || copy->stand == HF_STAND_SAFE)
        copy->since_ms = g->wall_ms;
    copy->was_safe |= to == HF_STAND_SAFE;
    copy->stand = to;
    if (to == HF_STAND_SAFE)
        copy->proof = HF_PROOF_HOLDS;
}

void hf_update_follow(const struct hf_group_update *g, struct hf_instance_state *instance,
                      enum hf_copy_data data)
{
    struct hf_copy_state *copy = &instance->copy;
    if (g->root->standby && instance == &g->state->instances[g->members[g->root->lead]])
        hf_update_end_proofs(g);
    copy->role = HF_COPY_FOLLOWS;
    copy->data = (uint8_t)data;
    copy->edition = g->wall_ms << 16 | (g->state->index & 0xffff);
    copy->since_ms = g->wall_ms;
    bool had_data = copy->history.had_data || copy->made;
    copy->made = data == HF_DATA_ADOPT;
    copy->was_safe = copy->history.lacks_space = false;
    if (g->state->format < HF_FORMAT_FOURTH || data == HF_DATA_DISCARD)
        hf_history_clear(copy);
    /* The primary can fail before anything is erased, and this may then be the only copy. */
    copy->history.had_data = had_data && g->state->format >= HF_FORMAT_FOURTH;
}

void hf_update_keep(const struct hf_group_update *g, struct hf_instance_state *instance)
{
    instance->copy.role = HF_COPY_KEPT;
    instance->copy.history.lacks_space = false;
    if (instance->copy.data == HF_DATA_REWIND)
        instance->copy.data = HF_DATA_SPARE;
    instance->copy.since_ms = g->wall_ms;
    hf_update_want(g, instance, false);
}

void hf_update_empty_set(const struct hf_group_update *g)
{
    for (unsigned k = 0; k < g->count; k++)
        hf_update_stand(g, &g->state->instances[g->members[k]].copy, HF_STAND_OUT);
}

void hf_update_backoff(const struct hf_group_update *g, struct hf_backoff *backoff,
                       uint32_t first_ms)
{
    if (g->state->format < HF_FORMAT_FOURTH)
        return;
    if (!backoff->delay_ms || g->wall_ms > backoff->since_ms + backoff->delay_ms + RELAPSE_MS ||
        HF_PLANTED(NO_BACKOFF))
        backoff->delay_ms = first_ms;
    else if (backoff->delay_ms < first_ms * BACKOFF_FACTOR_MAX)
        backoff->delay_ms *= 2;
    backoff->since_ms = g->wall_ms;
}

/* ---- The commit rule ---- */

void hf_update_revoke_votes(const struct hf_group_update *g, uint8_t to)
{
    g->root->slack = 0;
    for (unsigned k = 0; k < g->count; k++) {
        struct hf_copy_state *copy = &g->state->instances[g->members[k]].copy;
        if (hf_stand_votes(copy->stand))
            hf_update_stand(g, copy, to);
    }
}

/* An added voter promises nothing about earlier commits, so it raises the slack and needs no proof.
 * A voter that goes without being released might have the only replicated copy of a commit. */
static void change_stand(const struct hf_group_update *g, uint8_t to)
{
    struct hf_copy_state *copy = &g->one->copy;
    uint8_t from = copy->stand, proof = copy->proof;
    hf_update_stand(g, copy, to);
    if (from == HF_STAND_OUT && to == HF_STAND_ADDED) {
        g->root->slack++;
        copy->proof = HF_PROOF_HOLDS;
    } else if (from == HF_STAND_ADDED) {
        copy->proof = proof;
    } else if (from == HF_STAND_RELEASED && to == HF_STAND_OUT && g->root->slack &&
               !(g->change->flags & HF_FLAG_FORCED)) {
        g->root->slack--;
    }
    if (g->root->slack && !hf_rule_for_elections(g->state, g->members[0]).needed)
        hf_update_revoke_votes(g, HF_STAND_LEAVING);
}

/* The member stops replicating. Returns false unless it is a voter under quorum commit. */
static bool withdraw_voter(const struct hf_group_update *g)
{
    if (!g->root->slack || !hf_stand_votes(g->one->copy.stand))
        return false;
    bool awaited_by_all = g->one->copy.stand == HF_STAND_SAFE &&
                          !hf_rule_slack(hf_rule_for_commits(g->state, g->members[0]));
    change_stand(g, awaited_by_all ? HF_STAND_LEAVING : HF_STAND_RELEASED);
    return true;
}

/* ---- A member's data ---- */

static bool rebuild(const struct hf_group_update *g)
{
    struct hf_copy_state *copy = &g->one->copy;
    if (copy->role == HF_COPY_PRIMARY)
        return false;
    hf_update_follow(g, g->one, g->change->flags & HF_FLAG_ON ? HF_DATA_DISCARD : HF_DATA_SPARE);
    if (g->change->phase == HF_COPY_REWIND)
        copy->data = HF_DATA_REWIND;
    if (g->change->phase == HF_COPY_COMPARE || g->change->phase == HF_COPY_SET_ASIDE) {
        copy->data = g->change->phase == HF_COPY_COMPARE ? HF_DATA_COMPARE : HF_DATA_SET_ASIDE;
        hf_history_doubt(g->state, copy);
    }
    if (!withdraw_voter(g) && copy->stand == HF_STAND_SAFE)
        copy->stand = HF_STAND_LEAVING;
    hf_update_want(g, g->one, true);
    g->one->detail[0] = '\0';
    return true;
}

static bool put_back(const struct hf_group_update *g)
{
    if (g->one->copy.data != HF_DATA_SET_ASIDE)
        return false;
    g->one->copy.made = true;
    hf_update_want(g, g->one, true);
    return true;
}

static bool retain(const struct hf_group_update *g)
{
    struct hf_copy_state *copy = &g->one->copy;
    g->root->site_followed &= copy->role != HF_COPY_PRIMARY;
    if (copy->role == HF_COPY_PRIMARY)
        hf_update_empty_set(g);
    else if (!withdraw_voter(g) && copy->stand != HF_STAND_OUT)
        hf_update_stand(g, copy, HF_STAND_LEAVING);
    if (g->root->role == HF_COPY_GROUP && g->change->reason.code == HF_REASON_OTHER_SITE_SERVES)
        hf_update_supersede_site(g);
    hf_update_keep(g, g->one);
    if (g->state->format >= HF_FORMAT_FOURTH) {
        hf_history_doubt(g->state, copy);
        copy->history.had_data |= g->change->reason.code == HF_REASON_COPY_FORKED;
    }
    copy->history.lacks_space =
        g->state->format >= HF_FORMAT_FIFTH && g->change->flags & HF_FLAG_ON;
    memcpy(g->one->detail, g->change->text, sizeof(g->one->detail));
    return true;
}

/* ---- Changes ---- */

static bool fits_format(const struct hf_state *state, const struct hf_change *change)
{
    if (change->phase >= HF_COPY_SITE_STATE)
        return state->format >= HF_FORMAT_FIFTH;
    return state->format >= HF_FORMAT_FOURTH ||
           (change->phase < HF_COPY_COMPARE &&
            (change->phase != HF_COPY_STAND || change->number < HF_STAND_ADDED));
}

static bool apply(const struct hf_group_update *g)
{
    struct hf_copy_state *copy = &g->one->copy;
    switch ((enum hf_copy_change)g->change->phase) {
    case HF_COPY_STAND:
        if (g->change->number >= HF_STANDS)
            return false;
        change_stand(g, (uint8_t)g->change->number);
        if (g->change->flags & HF_FLAG_ON)
            hf_update_backoff(g, &copy->backoff, HF_REPLICA_BACKOFF_MS);
        if (g->change->number == HF_STAND_SAFE)
            hf_update_settle_loss(g);
        return true;
    case HF_COPY_GIVE_WAY:
        return hf_update_give_way(g);
    case HF_COPY_STAY:
        hf_update_stay(g);
        return true;
    case HF_COPY_PROMOTE:
        return hf_update_promote(g);
    case HF_COPY_GO:
        hf_update_end_turn(copy);
        return true;
    case HF_COPY_ANEW:
    case HF_COPY_REWIND:
    case HF_COPY_COMPARE:
    case HF_COPY_SET_ASIDE:
        return rebuild(g);
    case HF_COPY_PUT_BACK:
        return put_back(g);
    case HF_COPY_KEEP:
        return retain(g);
    case HF_COPY_DEMOTE:
        return hf_update_demote(g);
    case HF_COPY_DOUBT:
        hf_update_doubt(g);
        return true;
    case HF_COPY_SURE:
        hf_update_sure(g);
        return true;
    case HF_COPY_ALONE:
        memset(copy, 0, sizeof(*copy));
        return true;
    case HF_COPY_VACATE:
        return hf_update_vacate(g);
    case HF_COPY_ADOPT:
        return hf_update_adopt(g);
    case HF_COPY_RECHECK:
        copy->proof = HF_PROOF_REQUESTED;
        return true;
    case HF_COPY_FOLLOWED:
        hf_history_clear(copy);
        hf_update_settle_loss(g);
        return true;
    case HF_COPY_DISTRUST:
        hf_update_revoke_votes(g, HF_STAND_NAMED);
        return true;
    case HF_COPY_LEAD:
        return hf_update_lead(g);
    case HF_COPY_REJOIN:
        return hf_update_rejoin(g);
    case HF_COPY_SITE_STATE:
        hf_update_site_state(g);
        return true;
    case HF_COPY_CHANGES:
        break;
    }
    return false;
}

static uint64_t hash_of(const struct hf_group_update *g)
{
    uint64_t hash = 0;
    for (unsigned k = 0; k < g->count; k++)
        hash ^= hf_hash_instance(g->state, g->members[k]);
    return hash;
}

bool hf_copy_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    uint16_t i = change->instance;
    if (i >= HF_INSTANCES_MAX || state->instances[i].copy.role == HF_COPY_NONE ||
        !fits_format(state, change))
        return false;
    struct hf_group_update g = {.state = state, .change = change, .wall_ms = wall_ms};
    g.count = hf_copy_members(state, i, g.members);
    g.root = &state->instances[g.members[0]].copy;
    g.one = &state->instances[i];
    state->hash ^= hash_of(&g);
    bool valid = apply(&g);
    if (valid && g.root->role != HF_COPY_NONE && change->phase != HF_COPY_FOLLOWED &&
        change->phase != HF_COPY_SITE_STATE)
        g.root->order = state->index;
    state->hash ^= hash_of(&g);
    if (valid && change->reason.code != HF_REASON_NONE)
        hf_state_remember(state, change, wall_ms, g.one->owner, change->number);
    return valid;
}

static bool is_of_disk(uint16_t code)
{
    return code == HF_REASON_DISK_LOST || code == HF_REASON_DISK_MISSING ||
           code == HF_REASON_FILESYSTEM_WRONG || code == HF_REASON_FILESYSTEM_CORRUPT ||
           code == HF_REASON_READ_ONLY;
}

static bool stopped_cleanly(const struct hf_copy_state *copy, const struct hf_change *change)
{
    uint16_t why = change->reason.code;
    bool planned = copy->planned || why == HF_REASON_REQUESTED_OFFLINE ||
                   why == HF_REASON_REQUESTED_ONLINE || why == HF_REASON_PROMOTION_OFF ||
                   why == HF_REASON_DRAINED || why == HF_REASON_ASKS_SITE;
    return change->type == HF_CHANGE_CLEARED && planned && change->timings[HF_TIMING_STOP];
}

void hf_copy_changed(struct hf_state *state, const struct hf_change *change)
{
    struct hf_copy_state *copy = &state->instances[change->instance].copy;
    if (hf_copy_is_replicated(state, change->instance) &&
        (change->type == HF_CHANGE_ASSIGN || change->type == HF_CHANGE_CLEARED ||
         change->type == HF_CHANGE_RESTART))
        copy->proof = copy->role == HF_COPY_PRIMARY && stopped_cleanly(copy, change)
                          ? HF_PROOF_HOLDS
                          : HF_PROOF_LAPSED;
    if (copy->role == HF_COPY_NONE || change->type != HF_CHANGE_PHASE)
        return;
    if (change->phase == HF_FAILED && change->reason.code != HF_REASON_TOO_MANY_FAILOVERS)
        copy->disk_bad = is_of_disk(change->reason.code);
    if (change->phase != HF_ONLINE)
        return;
    copy->disk_bad = false;
    copy->made = true;
    copy->data = HF_DATA_SPARE;
}

bool hf_copy_in_doubt(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].copy.role == HF_COPY_PRIMARY &&
           state->instances[hf_copy_root(state, i)].copy.count;
}

void hf_copy_forced(struct hf_state *state, uint16_t i)
{
    struct hf_instance_state *one = &state->instances[i];
    if (one->copy.role == HF_COPY_NONE)
        return;
    hf_update_end_turn(&one->copy);
    one->copy.stand = one->copy.stand == HF_STAND_OUT ? HF_STAND_OUT : HF_STAND_NAMED;
    one->copy.slack = 0;
    one->copy.lossy = one->copy.role == HF_COPY_GROUP && state->format >= HF_FORMAT_FOURTH;
    one->copy.offered = false; /* the other site may have accepted it long ago */
    if (one->copy.role != HF_COPY_PRIMARY)
        hf_history_doubt(state, &one->copy);
    if (!hf_copy_in_doubt(state, i))
        return;
    one->wanted = false;
    one->reason = hf_reason_make(HF_REASON_COPY_IN_DOUBT);
    one->reason.instance = i;
}

bool hf_copy_state_valid(const struct hf_copy_state *copy)
{
    for (unsigned c = 0; c < copy->count && c < HF_COPIES_MAX; c++) {
        if (copy->copies[c] >= HF_INSTANCES_MAX)
            return false;
    }
    return copy->role < HF_COPY_ROLES && copy->stand < HF_STANDS && copy->turn < HF_TURNS &&
           copy->data < HF_DATA_WAYS && copy->proof < HF_PROOFS && copy->count <= HF_COPIES_MAX &&
           copy->lead <= copy->count && copy->slack < HF_MEMBERS_MAX &&
           copy->successor < HF_INSTANCES_MAX && (!copy->offered || copy->demoted_at) &&
           (copy->role == HF_COPY_GROUP || !(copy->standby || copy->lossy));
}
