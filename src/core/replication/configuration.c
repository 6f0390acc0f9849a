/*
 * configuration.c - checks and applies changes to the members of replication groups.
 *
 * cluster.yaml names the original primary, and stays valid after any promotion. A new
 * configuration can therefore neither bypass the commit rule nor start a former primary.
 */
#include <string.h>

#include "base/planted.h"
#include "core/hash.h"
#include "core/replication/history.h"
#include "core/replication/rule.h"
#include "core/state.h"

static struct hf_reason because_of(enum hf_reason_code code, uint16_t i)
{
    struct hf_reason reason = hf_reason_make(code);
    reason.instance = i;
    return reason;
}

static bool stays(const struct hf_spec *from, const struct hf_spec *to, uint16_t i)
{
    return !strcmp(from->instances[i].name, to->instances[i].name);
}

static bool stays_member(const struct hf_state *state, const struct hf_spec *to, uint16_t i)
{
    return stays(&state->spec, to, i) && stays(&state->spec, to, hf_copy_root(state, i)) &&
           state->spec.instances[i].copies.follows == to->instances[i].copies.follows;
}

static bool same_place(const struct hf_instance_spec *from, const struct hf_instance_spec *to)
{
    bool same = from->disk_count == to->disk_count && !strcmp(from->engine.data, to->engine.data);
    for (unsigned d = 0; same && d < from->disk_count; d++)
        same = !strcmp(from->disks[d].device, to->disks[d].device);
    return same;
}

/* The voter may be the only member with every commit, and only a primary can change that. */
static bool bars_voter(const struct hf_state *state, const struct hf_spec *to, uint16_t i)
{
    return hf_copy_is_vacant(state, i) && hf_stand_votes(state->instances[i].copy.stand) &&
           to->instances[i].copies.never_promoted &&
           !state->spec.instances[i].copies.never_promoted && !HF_PLANTED(VOTER_BARRED);
}

/* i is a member of a group now. */
static enum hf_reason_code against_member(const struct hf_state *state, const struct hf_spec *to,
                                          uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    uint16_t root = hf_copy_root(state, i), leader = hf_copy_leader(state, i);
    const struct hf_instance_spec *was = &state->spec.instances[root], *is = &to->instances[root];
    bool member = stays_member(state, to, i), runs = one->owner != HF_NODE_NONE;
    if (one->copy.turn != HF_TURN_NONE)
        return HF_REASON_CONFIG_BUSY;
    if (runs && (!member || !hf_spec_same_addresses(was, is)))
        return HF_REASON_CONFIG_RUNNING;
    /* A server listens on the reader address from its start. A primary restarts before it needs it.
     */
    if (runs && one->copy.role != HF_COPY_PRIMARY &&
        strcmp(was->copies.reader, is->copies.reader) != 0)
        return HF_REASON_CONFIG_RUNNING;
    if (hf_spec_is_group(was)) {
        if (member && hf_copy_is_standby(state, i) && !is->copies.site[0])
            return HF_REASON_CONFIG_NO_PRIMARY;
        if (member && bars_voter(state, to, i))
            return HF_REASON_PROMOTION_BUSY;
        if (member || !stays(&state->spec, to, root) || !hf_spec_is_group(is))
            return HF_REASON_NONE;
        if (i == leader)
            return HF_REASON_CONFIG_LEADER;
    }
    if (one->copy.stand != HF_STAND_OUT &&
        (!member || !same_place(&state->spec.instances[i], &to->instances[i])))
        return HF_REASON_CONFIG_RUNNING;
    if (i == leader && one->copy.role != HF_COPY_PRIMARY && member && !is->copies.site[0])
        return HF_REASON_CONFIG_NO_PRIMARY;
    for (uint16_t other = 0; i == leader && !member && other < state->instance_end; other++) {
        if (other != i && state->instances[other].copy.role != HF_COPY_NONE &&
            hf_copy_root(state, other) == root && stays(&state->spec, to, other))
            return HF_REASON_CONFIG_LEADER;
    }
    return HF_REASON_NONE;
}

static bool is_source(const struct hf_spec *to, uint16_t i, uint16_t root)
{
    unsigned count = 0;
    for (uint16_t other = 0; other < HF_INSTANCES_MAX; other++)
        count += to->instances[other].name[0] && to->instances[other].copies.follows == root + 1;
    return root != i && to->instances[root].name[0] && !to->instances[root].copies.follows &&
           count <= HF_COPIES_MAX;
}

struct hf_reason hf_replication_check_config(const struct hf_state *state, const struct hf_spec *to)
{
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_state *one = &state->instances[i];
        const struct hf_copies_spec *copies = &to->instances[i].copies;
        enum hf_reason_code code = HF_REASON_NONE;
        bool named = to->instances[i].name[0];
        if (one->copy.role != HF_COPY_NONE)
            code = against_member(state, to, i);
        else if (named && one->owner != HF_NODE_NONE && (copies->follows || copies->site_copy))
            code = HF_REASON_CONFIG_RUNNING;
        if (named && copies->follows && !is_source(to, i, (uint16_t)(copies->follows - 1)))
            code = HF_REASON_NO_COPY;
        if (code != HF_REASON_NONE)
            return because_of(code, i);
    }
    return hf_reason_make(HF_REASON_NONE);
}

static void begin(struct hf_state *state, uint16_t i, enum hf_copy_role role, uint64_t wall_ms)
{
    state->instances[i].copy =
        (struct hf_copy_state){.role = (uint8_t)role,
                               .edition = wall_ms << 16 | (state->index & 0xffff),
                               .since_ms = wall_ms,
                               .made = role == HF_COPY_PRIMARY};
}

static void begin_replica(struct hf_state *state, uint16_t i, uint64_t wall_ms)
{
    begin(state, i, HF_COPY_FOLLOWS, wall_ms);
    if (!hf_copy_is_replicated(state, i))
        return;
    struct hf_instance_state *one = &state->instances[i];
    if (!state->instances[hf_copy_root(state, i)].copy.term) {
        one->copy.data = hf_copy_is_standby(state, i) ? HF_DATA_COMPARE : HF_DATA_SURVEY;
        return;
    }
    one->wanted = state->instances[hf_copy_leader(state, i)].wanted;
    if (state->format < HF_FORMAT_FOURTH)
        return;
    /* A node that returns, for example after a forced quorum, can have the only copy of a commit.
     * Without a running primary, an administrator may promote that copy. */
    one->copy.data = HF_DATA_COMPARE;
    one->copy.history.had_data =
        HF_PLANTED(ADDED_NOT_PROMOTABLE)
            ? hf_copy_leader(state, i) == hf_copy_root(state, i)
            : state->instances[hf_copy_leader(state, i)].phase != HF_ONLINE;
    hf_history_doubt(state, &one->copy);
    one->wanted |= hf_copy_leader(state, i) == hf_copy_root(state, i);
}

/* The instance is new, or its `storage` has changed while it was offline. */
static void change_storage(struct hf_state *state, uint16_t i)
{
    struct hf_instance_state *one = &state->instances[i];
    bool group = hf_spec_is_group(&state->spec.instances[i]);
    if (group == (one->copy.role == HF_COPY_GROUP))
        return;
    one->copy =
        (struct hf_copy_state){.role = group ? HF_COPY_GROUP : HF_COPY_NONE,
                               .standby = group && state->spec.instances[i].copies.site_copy};
    memset(&one->stamp, 0, sizeof(one->stamp));
    one->wanted = false;
    one->phase = HF_OFFLINE;
}

static bool is_listed(const struct hf_copy_state *root, uint16_t i)
{
    for (unsigned c = 0; c < root->count; c++) {
        if (root->copies[c] == i)
            return true;
    }
    return false;
}

/* A primary without replicas keeps its role until its server has stopped waiting for them. */
static void gather(struct hf_state *state, uint16_t r, uint64_t wall_ms)
{
    const struct hf_copies_spec *spec = &state->spec.instances[r].copies;
    struct hf_copy_state *root = &state->instances[r].copy, before = *root;
    uint16_t copies[HF_COPIES_MAX] = {0}, leader = hf_copy_leader(state, r);
    uint8_t count = 0, lead = 0;
    for (uint16_t i = 0; i < state->instance_end && count < HF_COPIES_MAX; i++) {
        if (!state->spec.instances[i].name[0] || state->spec.instances[i].copies.follows != r + 1)
            continue;
        if (!is_listed(&before, i) || state->instances[i].copy.role == HF_COPY_NONE)
            begin_replica(state, i, wall_ms);
        copies[count++] = i;
        lead = i == leader ? count : lead;
    }
    if (root->role == HF_COPY_NONE && !count && !spec->site[0])
        return;
    if (root->role == HF_COPY_NONE)
        begin(state, r, spec->site_copy ? HF_COPY_FOLLOWS : HF_COPY_PRIMARY, wall_ms);
    memcpy(root->copies, copies, sizeof(copies));
    root->count = count;
    root->lead = lead;
    root->order = state->index;
    root->unsure &= spec->site[0] != '\0';
}

/* A replica without engine.follows becomes an ordinary instance. */
static void leave(struct hf_state *state, uint16_t i)
{
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    struct hf_copy_state *copy = &state->instances[i].copy;
    bool was_copy = !copy->order;
    bool serves = copy->role == HF_COPY_PRIMARY;
    if (spec->name[0] && !spec->copies.follows && was_copy && !serves)
        memset(copy, 0, sizeof(*copy));
}

static uint64_t hash_all(const struct hf_state *state)
{
    uint64_t hash = 0;
    for (uint16_t i = 0; i < state->instance_end; i++)
        hash ^= hf_hash_instance(state, i);
    return hash;
}

void hf_replication_reconfigure(struct hf_state *state, uint64_t wall_ms)
{
    bool any = false;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_copies_spec *spec = &state->spec.instances[i].copies;
        any |= spec->follows || spec->site[0] || state->instances[i].copy.role != HF_COPY_NONE;
    }
    if (!any)
        return;
    state->hash ^= hash_all(state);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        leave(state, i);
        change_storage(state, i);
    }
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (state->spec.instances[i].name[0] && !state->spec.instances[i].copies.follows)
            gather(state, i, wall_ms);
    }
    state->hash ^= hash_all(state);
}
