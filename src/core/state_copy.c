/* state_copy.c - what a decision changes of a family: the safe set, roles, a promotion. */
#include <string.h>

#include "core/hash.h"
#include "core/state.h"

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
    turn_ends(&old->copy);
    if (follows) {
        follow(f, old, HF_DATA_ADOPT);
        want(f, old, true);
    } else {
        keep(f, old);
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

static bool anew(const struct family *f)
{
    struct hf_copy_state *copy = &f->one->copy;
    if (copy->role == HF_COPY_PRIMARY)
        return false;
    follow(f, f->one, f->change->flags & HF_FLAG_ON ? HF_DATA_DISCARD : HF_DATA_SPARE);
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
        want(f, f->one, copy->was_wanted);
        turn_ends(copy);
        return true;
    case HF_COPY_PROMOTE:
        return promote(f);
    case HF_COPY_GO:
        turn_ends(copy);
        return true;
    case HF_COPY_ANEW:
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
    case HF_COPY_ADOPT:
    case HF_COPY_RECHECK:
    case HF_COPY_REWIND:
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

void hf_copy_changed(struct hf_state *state, const struct hf_change *change)
{
    struct hf_copy_state *copy = &state->instances[change->instance].copy;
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
           copy->data < HF_DATA_WAYS && copy->count <= HF_COPIES_MAX && copy->lead <= copy->count &&
           copy->successor < HF_INSTANCES_MAX;
}
