/* state_copy.c - what a decision changes of a family: the safe set, roles, a promotion. */
#include <string.h>

#include "base/planted.h"
#include "core/case.h"
#include "core/hash.h"
#include "core/node_set.h"
#include "core/state.h"
#include "core/times.h"

struct family {
    struct hf_state *state;
    const struct hf_change *change;
    uint64_t wall_ms;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count;
    struct hf_copy_state *root;
    struct hf_instance_state *one; /* whom the change is of */
};

/* As `online` and `offline` do. */
static void want(const struct family *f, struct hf_instance_state *instance, bool wanted)
{
    instance->wanted = wanted;
    instance->excluded = instance->retry_ms = 0;
    instance->failover_count = instance->restart_count = 0;
    instance->target = HF_NODE_NONE;
    instance->reason = f->change->reason;
    if (instance->owner == HF_NODE_NONE && instance->phase != HF_OFFLINE) {
        instance->phase = HF_OFFLINE;
        instance->since_ms = f->wall_ms;
    }
}

static void stand(const struct family *f, struct hf_copy_state *copy, uint8_t to)
{
    if (to == HF_STAND_SAFE || copy->stand == HF_STAND_SAFE)
        copy->since_ms = f->wall_ms;
    copy->was_safe |= to == HF_STAND_SAFE;
    copy->stand = to;
    if (to == HF_STAND_SAFE)
        copy->proof = HF_PROOF_HOLDS;
}

static void follow(const struct family *f, struct hf_instance_state *instance,
                   enum hf_copy_data data)
{
    struct hf_copy_state *copy = &instance->copy;
    copy->role = HF_COPY_FOLLOWS;
    copy->data = (uint8_t)data;
    copy->edition = f->wall_ms << 16 | (f->state->index & 0xffff);
    copy->since_ms = f->wall_ms;
    copy->made = data == HF_DATA_ADOPT;
    copy->was_safe = copy->forked = false;
}

static void keep(const struct family *f, struct hf_instance_state *instance)
{
    instance->copy.role = HF_COPY_KEPT;
    if (instance->copy.data == HF_DATA_REWIND)
        instance->copy.data = HF_DATA_SPARE;
    instance->copy.since_ms = f->wall_ms;
    want(f, instance, false);
}

/* Nobody is the primary at this moment: nothing can be acknowledged that they lack. */
static void empty_safe_set(const struct family *f)
{
    for (unsigned k = 0; k < f->count; k++)
        stand(f, &f->state->instances[f->members[k]].copy, HF_STAND_OUT);
}

/* A person has said that this site is to serve, whatever the other one does. */
static void take_from_site(const struct family *f)
{
    f->root->site_ms = f->wall_ms;
    f->root->unsure = false;
}

static bool is_replicated(const struct family *f)
{
    return f->root->role == HF_COPY_GROUP;
}

/* The group remembers why its primary went, for the next primary's takeover record. */
static void note_cause(const struct family *f)
{
    struct hf_instance_state *group = &f->state->instances[f->members[0]];
    uint16_t code = f->change->reason.code;
    group->takeover.cause = f->change->reason;
    group->takeover.noticed_ms = f->change->noticed_ms ? f->change->noticed_ms : f->wall_ms;
    group->takeover.from = hf_member_node(&f->state->spec.instances[f->change->instance]);
    if (hf_reason_is_failure(code) || code == HF_REASON_SWITCHOVER_UNDONE) /* delays a failback */
        hf_push_time(group->failovers, &group->failover_count, HF_FAILOVERS_KEPT, f->wall_ms);
}

static bool give_way(const struct family *f)
{
    struct hf_copy_state *copy = &f->one->copy;
    bool member = false;
    for (unsigned k = 0; k < f->count; k++)
        member |= f->members[k] == f->change->number && f->members[k] != f->change->instance;
    if (!member || copy->turn != HF_TURN_NONE)
        return false;
    if (copy->role != HF_COPY_PRIMARY)
        take_from_site(f);
    copy->turn = HF_TURN_GIVES_WAY;
    copy->turn_order = f->state->index;
    copy->successor = (uint16_t)f->change->number;
    copy->planned = f->change->flags & HF_FLAG_PLANNED;
    copy->asked = f->change->flags & HF_FLAG_ON;
    copy->forced = f->change->flags & HF_FLAG_FORCED;
    copy->was_wanted = f->one->wanted;
    want(f, f->one, false);
    if (!is_replicated(f))
        return true;
    note_cause(f);
    if (copy->planned && f->state->instances[copy->successor].copy.stand != HF_STAND_SAFE)
        f->state->instances[copy->successor].copy.stand = HF_STAND_NAMED;
    return true;
}

static void turn_ends(struct hf_copy_state *copy)
{
    copy->turn = HF_TURN_NONE;
    copy->turn_order = copy->successor = 0;
    copy->planned = copy->asked = copy->was_wanted = copy->forced = false;
}

static void supersede(const struct family *f, struct hf_instance_state *old)
{
    bool follows = old->copy.planned;
    bool rejoins = old->copy.forked && !old->copy.asked && f->state->format >= HF_FORMAT_THIRD;
    turn_ends(&old->copy);
    if (follows) {
        follow(f, old, HF_DATA_ADOPT);
        want(f, old, true);
    } else {
        keep(f, old);
        old->copy.data = rejoins ? HF_DATA_REWIND : old->copy.data;
    }
    old->reason = f->change->choice;
}

/* Its server is told in place, which counts as another attempt. */
static void serve(const struct family *f, uint16_t from, uint64_t noticed_ms)
{
    struct hf_instance_state *one = f->one;
    one->copy.role = HF_COPY_PRIMARY;
    one->copy.turn = f->change->flags & HF_FLAG_FORCED ? HF_TURN_NONE : HF_TURN_PROMOTED;
    one->copy.data = HF_DATA_SPARE;
    one->copy.since_ms = f->wall_ms;
    one->copy.made = true;
    one->copy.disk_bad = false;
    want(f, one, true);
    if (one->owner == HF_NODE_NONE || one->goal != HF_GOAL_RUN)
        return;
    struct hf_change change = *f->change;
    change.noticed_ms = noticed_ms;
    change.choice = hf_reason_node(HF_REASON_PROMOTED_IN_PLACE, one->owner);
    change.choice.instance = from;
    hf_takeover_start(&one->takeover, &change, one->owner, f->wall_ms);
    one->takeover.to = one->owner;
    one->attempt++;
    one->phase = one->phase == HF_ONLINE ? HF_RECOVERING : one->phase;
    one->since_ms = f->wall_ms;
}

static bool promote(const struct family *f)
{
    uint16_t i = f->change->instance, leader = hf_copy_leader(f->state, i);
    struct hf_instance_state *old = &f->state->instances[leader];
    bool safe = f->one->copy.stand == HF_STAND_SAFE;
    if (f->one->copy.role == HF_COPY_PRIMARY)
        return false;
    if (leader == i)
        take_from_site(f);
    uint64_t noticed_ms = leader != i ? old->takeover.noticed_ms : 0;
    empty_safe_set(f);
    for (unsigned k = 0; k < f->count; k++) {
        f->state->instances[f->members[k]].copy.forked = safe && f->members[k] != i;
        if (f->members[k] == i)
            f->root->lead = (uint8_t)k;
    }
    if (leader != i)
        supersede(f, old);
    f->root->term++;
    serve(f, leader, noticed_ms >= f->wall_ms - 3600000 ? noticed_ms : f->wall_ms);
    return true;
}

/* ---- Replicated instances ---- */

static bool vacate(const struct family *f)
{
    if (!is_replicated(f) || f->one->copy.role != HF_COPY_PRIMARY)
        return false;
    note_cause(f);
    follow(f, f->one, HF_DATA_ADOPT);
    stand(f, &f->one->copy, HF_STAND_SAFE);
    f->one->copy.proof = HF_PROOF_LAPSED;
    f->root->term++;
    return true;
}

/* After a promotion with possible loss, members that had every commit retain their data. */
static void follow_elected(const struct family *f, unsigned k, uint16_t former)
{
    struct hf_instance_state *one = &f->state->instances[f->members[k]];
    bool led = f->members[k] == former, planned = one->copy.planned;
    bool synchronized = one->copy.stand == HF_STAND_SAFE;
    bool wanted = one->copy.turn == HF_TURN_GIVES_WAY ? one->copy.was_wanted : one->wanted;
    one->stamp.older_ms = 0;
    one->stamp.accept_older = false;
    if (synchronized && f->change->number >> k & 1)
        return;
    stand(f, &one->copy, HF_STAND_OUT);
    turn_ends(&one->copy);
    struct hf_reason why = hf_reason_make(planned ? HF_REASON_FOLLOWS_NOW : HF_REASON_COPY_REWIND);
    why.instance = f->change->instance;
    if ((led || synchronized) && f->change->reason.code == HF_REASON_PROMOTED_UNSAFE) {
        keep(f, one);
        why.code = HF_REASON_SUPERSEDED;
        one->reason = why;
    } else if (led && (one->owner == HF_NODE_NONE || one->goal == HF_GOAL_STOP)) {
        follow(f, one, planned ? HF_DATA_ADOPT : HF_DATA_REWIND);
        want(f, one, wanted);
        one->reason = why;
    }
}

static void require_replicas(const struct family *f)
{
    unsigned awaited = hf_count_bits(hf_copy_awaited(f->state, f->members[0]));
    for (; awaited < f->state->spec.instances[f->members[0]].copies.required; awaited++) {
        uint16_t i = hf_copy_substitute(f->state, f->members[0]);
        if (i != HF_INSTANCE_NONE && !HF_PLANTED(NEW_PRIMARY_ALONE))
            f->state->instances[i].copy.stand = HF_STAND_NAMED;
    }
}

static bool elect(const struct family *f)
{
    uint16_t former = hf_copy_leader(f->state, f->members[0]);
    const struct hf_takeover *vacancy = &f->state->instances[f->members[0]].takeover;
    if (f->one->copy.role == HF_COPY_PRIMARY || f->one->copy.role == HF_COPY_GROUP)
        return false;
    for (uint8_t k = 1; k < f->count; k++) {
        if (f->members[k] == f->change->instance)
            f->root->lead = k;
        else
            follow_elected(f, k, former);
    }
    stand(f, &f->one->copy, HF_STAND_OUT);
    f->one->copy.proof = HF_PROOF_LAPSED;
    f->root->term++;
    serve(f, former, vacancy->noticed_ms);
    f->one->takeover.cause = vacancy->cause;
    f->one->takeover.from = vacancy->from;
    require_replicas(f);
    return true;
}

static bool adopt(const struct family *f)
{
    if (!is_replicated(f) || f->root->term || f->one->copy.role != HF_COPY_FOLLOWS)
        return false;
    for (uint8_t k = 1; k < f->count; k++) {
        f->state->instances[f->members[k]].copy.data = HF_DATA_SPARE;
        f->root->lead = f->members[k] == f->change->instance ? k : f->root->lead;
    }
    f->root->term++;
    f->one->copy.role = HF_COPY_PRIMARY;
    f->one->copy.turn = HF_TURN_PROMOTED;
    f->one->copy.made = true;
    f->one->copy.data = f->change->flags & HF_FLAG_ON ? HF_DATA_CREATE : HF_DATA_SPARE;
    return true;
}

/* ---- All groups ---- */

static bool anew(const struct family *f)
{
    struct hf_copy_state *copy = &f->one->copy;
    if (copy->role == HF_COPY_PRIMARY)
        return false;
    follow(f, f->one, f->change->flags & HF_FLAG_ON ? HF_DATA_DISCARD : HF_DATA_SPARE);
    if (f->change->phase == HF_COPY_REWIND)
        copy->data = HF_DATA_REWIND;
    if (copy->stand == HF_STAND_SAFE)
        copy->stand = HF_STAND_LEAVING;
    want(f, f->one, true);
    f->one->detail[0] = '\0';
    return true;
}

static bool set_aside(const struct family *f)
{
    struct hf_copy_state *copy = &f->one->copy;
    if (copy->role == HF_COPY_PRIMARY)
        empty_safe_set(f);
    else if (copy->stand != HF_STAND_OUT)
        stand(f, copy, HF_STAND_LEAVING);
    keep(f, f->one);
    memcpy(f->one->detail, f->change->text, sizeof(f->one->detail));
    return true;
}

static bool apply(const struct family *f)
{
    struct hf_copy_state *copy = &f->one->copy;
    switch ((enum hf_copy_change)f->change->phase) {
    case HF_COPY_STAND:
        if (f->change->number >= HF_STANDS)
            return false;
        stand(f, copy, (uint8_t)f->change->number);
        return true;
    case HF_COPY_GIVE_WAY:
        return give_way(f);
    case HF_COPY_STAY:
        if (is_replicated(f))
            note_cause(f);
        want(f, f->one, copy->was_wanted);
        turn_ends(copy);
        return true;
    case HF_COPY_PROMOTE:
        return is_replicated(f) ? elect(f) : promote(f);
    case HF_COPY_GO:
        turn_ends(copy);
        return true;
    case HF_COPY_ANEW:
    case HF_COPY_REWIND:
        return anew(f);
    case HF_COPY_KEEP:
        return set_aside(f);
    case HF_COPY_DEMOTE:
        empty_safe_set(f);
        follow(f, f->one, HF_DATA_ADOPT);
        want(f, f->one, true);
        f->root->unsure = false;
        return true;
    case HF_COPY_DOUBT:
        f->root->cold_ms = f->change->number;
        f->root->unsure = copy->role == HF_COPY_PRIMARY || copy->turn != HF_TURN_NONE;
        return true;
    case HF_COPY_SURE:
        f->root->unsure = false;
        return true;
    case HF_COPY_ALONE:
        memset(copy, 0, sizeof(*copy));
        return true;
    case HF_COPY_VACATE:
        return vacate(f);
    case HF_COPY_ADOPT:
        return adopt(f);
    case HF_COPY_RECHECK:
        copy->proof = HF_PROOF_REQUESTED;
        return true;
    case HF_COPY_CHANGES:
        break;
    }
    return false;
}

static uint64_t hash_of(const struct family *f)
{
    uint64_t hash = 0;
    for (unsigned k = 0; k < f->count; k++)
        hash ^= hf_hash_instance(f->state, f->members[k]);
    return hash;
}

bool hf_copy_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    uint16_t i = change->instance;
    if (i >= HF_INSTANCES_MAX || state->instances[i].copy.role == HF_COPY_NONE)
        return false;
    struct family f = {.state = state, .change = change, .wall_ms = wall_ms};
    f.count = hf_copy_members(state, i, f.members);
    f.root = &state->instances[f.members[0]].copy;
    f.one = &state->instances[i];
    state->hash ^= hash_of(&f);
    bool meant = apply(&f);
    if (meant && f.root->role != HF_COPY_NONE)
        f.root->order = state->index;
    state->hash ^= hash_of(&f);
    if (meant && change->reason.code != HF_REASON_NONE)
        hf_state_remember(state, change, wall_ms, f.one->owner, change->number);
    return meant;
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
                   why == HF_REASON_DRAINED;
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
    turn_ends(&one->copy);
    one->copy.stand = one->copy.stand == HF_STAND_OUT ? HF_STAND_OUT : HF_STAND_NAMED;
    one->copy.forked = false;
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
           copy->lead <= copy->count && copy->successor < HF_INSTANCES_MAX;
}
