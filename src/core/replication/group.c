/* group.c - queries about a replication group. */
#include "core/replication/group.h"

#include <string.h>

#include "base/planted.h"
#include "core/codec.h"
#include "core/replication/zones.h"
#include "core/state.h"

uint16_t hf_copy_root(const struct hf_state *state, uint16_t i)
{
    uint16_t follows = state->spec.instances[i].copies.follows;
    return follows ? (uint16_t)(follows - 1) : i;
}

uint16_t hf_copy_leader(const struct hf_state *state, uint16_t i)
{
    uint16_t root = hf_copy_root(state, i);
    const struct hf_copy_state *group = &state->instances[root].copy;
    return group->lead ? group->copies[group->lead - 1] : root;
}

uint16_t hf_copy_meant(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].copy.lead ? hf_copy_leader(state, i) : i;
}

unsigned hf_copy_members(const struct hf_state *state, uint16_t i, uint16_t ret[HF_MEMBERS_MAX])
{
    ret[0] = hf_copy_root(state, i);
    const struct hf_copy_state *group = &state->instances[ret[0]].copy;
    for (unsigned c = 0; c < group->count; c++)
        ret[c + 1] = group->copies[c];
    return group->count + 1U;
}

enum hf_copy_role hf_copy_acts_as(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *copy = &state->instances[i].copy;
    bool waits = copy->turn == HF_TURN_PROMOTED && !HF_PLANTED(PROMOTED_BEFORE_DURABLE) &&
                 !HF_PLANTED(ELECTED_BEFORE_DURABLE);
    return waits ? HF_COPY_FOLLOWS : (enum hf_copy_role)copy->role;
}

uint64_t hf_copy_switchover(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *lead = &state->instances[hf_copy_leader(state, i)].copy;
    bool target = lead->turn == HF_TURN_GIVES_WAY && lead->planned && lead->successor == i &&
                  lead != &state->instances[i].copy;
    return target ? lead->turn_order : 0;
}

bool hf_copy_checks_relay_log(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *lead = &state->instances[hf_copy_leader(state, i)].copy;
    return lead->turn == HF_TURN_GIVES_WAY && !lead->planned && !lead->asked &&
           state->format >= HF_FORMAT_FIFTH && !hf_copy_is_replicated(state, i) &&
           hf_engine(state->spec.instances[i].engine.type)->is & HF_HAS_RELAY_LOG;
}

bool hf_copy_is_candidate(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].copy.stand == HF_STAND_SAFE && hf_copy_checks_relay_log(state, i);
}

bool hf_copy_is_replicated(const struct hf_state *state, uint16_t i)
{
    return state->spec.instances[i].storage == HF_STORAGE_REPLICATED;
}

bool hf_copy_is_standby(const struct hf_state *state, uint16_t i)
{
    return state->instances[hf_copy_root(state, i)].copy.standby;
}

bool hf_copy_is_vacant(const struct hf_state *state, uint16_t i)
{
    return hf_copy_is_replicated(state, i) &&
           state->instances[hf_copy_leader(state, i)].copy.role !=
               (hf_copy_is_standby(state, i) ? HF_COPY_FOLLOWS : HF_COPY_PRIMARY);
}

struct hf_site hf_copy_site(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *root = &state->instances[hf_copy_root(state, i)].copy;
    bool primary = root->role == HF_COPY_GROUP
                       ? !root->standby
                       : state->instances[hf_copy_leader(state, i)].copy.role == HF_COPY_PRIMARY;
    enum hf_site_role standby = root->site_followed ? HF_SITE_STANDBY : HF_SITE_DEMOTED;
    return (struct hf_site){root->site_id, root->site_term,
                            (uint8_t)(primary ? HF_SITE_PRIMARY : standby), root->site_replaced};
}

/* A forced quorum can go back to an earlier term. */
uint64_t hf_copy_leadership(const struct hf_state *state, uint16_t i)
{
    return (uint64_t)state->forced << 32 | state->instances[hf_copy_root(state, i)].copy.term;
}

bool hf_copy_may_take_over(const struct hf_state *state, uint16_t i)
{
    const struct hf_copies_spec *spec = &state->spec.instances[i].copies;
    return state->format >= HF_FORMAT_FOURTH && !spec->delay_ms && !spec->never_promoted &&
           state->instances[i].maintenance == HF_MAINTENANCE_OFF &&
           !state->instances[hf_copy_root(state, i)].part.operation;
}

uint16_t hf_copy_member_on(const struct hf_state *state, uint16_t i, uint8_t node)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 1, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_instance_spec *member = &state->spec.instances[members[k]];
        if (hf_spec_is_member(member) && hf_member_node(member) == node)
            return members[k];
    }
    return HF_INSTANCE_NONE;
}

/* A leader's stream restarts when the other site's addresses change. A build does too, but not when
 * the leader begins or ceases to accept the primary role. */
static uint64_t site_subject(const struct hf_state *state, uint16_t i)
{
    const struct hf_copies_spec *spec = &state->spec.instances[hf_copy_root(state, i)].copies;
    if (!spec->site[0])
        return 0;
    bool accepts = state->instances[i].copy.made && hf_copy_may_take_over(state, i);
    uint64_t hash = hf_hash(2U * spec->site_port + accepts, spec->site, strlen(spec->site));
    return hf_hash(hash, spec->site_more, strlen(spec->site_more));
}

uint64_t hf_copy_subject(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *root = &state->instances[hf_copy_root(state, i)].copy;
    bool by_node = hf_copy_is_replicated(state, i) && !hf_copy_is_vacant(state, i);
    uint64_t source = by_node ? (hf_copy_leader(state, i) + UINT64_C(1)) << 48 : 0;
    /* A new delay takes effect when the replica is observed again. */
    if (state->format >= HF_FORMAT_FOURTH && state->instances[i].copy.data != HF_DATA_SURVEY)
        source += (uint64_t)state->spec.instances[i].copies.delay_ms << 16;
    if (state->format >= HF_FORMAT_FOURTH && hf_copy_leader(state, i) == i)
        source += site_subject(state, i);
    if (hf_copy_is_candidate(state, i))
        source += state->instances[hf_copy_leader(state, i)].copy.turn_order << 24;
    return state->instances[i].copy.edition + root->term + source;
}

uint16_t hf_copy_substitute(const struct hf_state *state, uint16_t i)
{
    return hf_copy_substitute_among(state, i, UINT8_MAX);
}

uint16_t hf_copy_substitute_among(const struct hf_state *state, uint16_t i, uint8_t set)
{
    uint16_t members[HF_MEMBERS_MAX], best = HF_INSTANCE_NONE;
    unsigned best_rank = 0, remote = hf_zones_remote(state, hf_copy_leader(state, i));
    for (unsigned k = 1, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        const struct hf_node_state *node =
            &state->nodes[hf_member_node(&state->spec.instances[members[k]])];
        bool outside = one->copy.stand == HF_STAND_OUT || one->copy.stand == HF_STAND_LEAVING;
        bool counts =
            one->copy.role == HF_COPY_KEPT || (one->copy.role == HF_COPY_FOLLOWS && one->wanted);
        bool may_start = one->wanted && node->up && !node->drained &&
                         (!one->stamp.refused || HF_PLANTED(OLDER_SUBSTITUTES));
        unsigned rank = 1U + may_start + (one->phase == HF_ONLINE);
        rank = 4 * rank + 2U * hf_copy_may_vote(state, members[k]) + (remote >> k & 1);
        if (set >> k & 1 && outside && counts && hf_copy_may_be_awaited(state, members[k]) &&
            rank > best_rank) {
            best = members[k];
            best_rank = rank;
        }
    }
    return best;
}

uint16_t hf_copy_rejoiner(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_copy_state *copy = &state->instances[members[k]].copy;
        if (copy->role == HF_COPY_KEPT && copy->data == HF_DATA_REWIND &&
            (copy->forked || state->format >= HF_FORMAT_FIFTH))
            return members[k];
    }
    return HF_INSTANCE_NONE;
}

uint8_t hf_copy_awaited(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned awaited = 0;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        uint8_t stand = state->instances[members[k]].copy.stand;
        if (stand == HF_STAND_NAMED || stand == HF_STAND_SAFE ||
            (stand == HF_STAND_LEAVING && !HF_PLANTED(OUT_BEFORE_DURABLE)))
            awaited |= 1U << k;
    }
    return (uint8_t)awaited;
}

unsigned hf_copy_wanted(const struct hf_state *state, uint16_t i)
{
    const struct hf_copies_spec *spec = &state->spec.instances[hf_copy_root(state, i)].copies;
    return spec->required > spec->preferred ? spec->required : spec->preferred;
}

bool hf_copy_may_be_awaited(const struct hf_state *state, uint16_t i)
{
    const struct hf_copies_spec *spec = &state->spec.instances[i].copies;
    return !spec->delay_ms && (!spec->asynchronous || HF_PLANTED(ASYNCHRONOUS_AWAITED));
}

bool hf_copy_may_vote(const struct hf_state *state, uint16_t i)
{
    return hf_copy_may_be_awaited(state, i) && !state->spec.instances[i].copies.never_promoted;
}

bool hf_copy_has_data(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].copy.made || state->instances[i].copy.history.had_data;
}

bool hf_copy_has_address(const struct hf_state *state, uint16_t i)
{
    return state->spec.instances[i].address[0] || state->spec.instances[i].copies.follows;
}

/* Members share no node, and commits may be waiting for one that has no delay. */
static void weigh_delayed(const struct hf_state *state, uint16_t leader,
                          int32_t weight[HF_INSTANCES_MAX])
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, leader, members);
    int32_t least = weight[leader];
    for (unsigned k = 0; k < count; k++) {
        if (!state->spec.instances[members[k]].copies.delay_ms && weight[members[k]] < least)
            least = weight[members[k]];
    }
    for (unsigned k = 0; k < count && least > INT32_MIN; k++) {
        uint16_t i = members[k];
        if (i != leader && state->spec.instances[i].copies.delay_ms && weight[i] >= least)
            weight[i] = least - 1;
    }
}

void hf_copy_weigh(const struct hf_state *state, int32_t weight[HF_INSTANCES_MAX])
{
    for (uint16_t root = 0; root < state->instance_end; root++) {
        uint16_t members[HF_MEMBERS_MAX];
        if (!state->instances[root].copy.count || hf_copy_is_replicated(state, root))
            continue;
        uint16_t leader = hf_copy_leader(state, root);
        int32_t most = weight[root] > INT32_MIN ? weight[root] : INT32_MIN + 1;
        weight[root] = weight[leader];
        weight[leader] = most;
        for (unsigned k = 0, count = hf_copy_members(state, root, members); k < count; k++) {
            if (members[k] != leader && weight[members[k]] >= most)
                weight[members[k]] = most - 1;
        }
        if (!HF_PLANTED(DELAYED_KEEPS_NODE))
            weigh_delayed(state, leader, weight);
    }
}

uint64_t hf_copy_terms(const struct hf_state *state)
{
    uint64_t terms = 0;
    for (uint16_t i = 0; i < state->instance_end; i++)
        terms += state->instances[i].copy.term;
    return terms;
}

const char *hf_copy_role_word(uint8_t role)
{
    static const char *const words[HF_COPY_ROLES] = {"none", "primary", "copy", "kept", "group"};
    return role < HF_COPY_ROLES ? words[role] : "unknown";
}

/* JSON has one word for a replica that joins, and one for a replica that leaves. */
const char *hf_copy_stand_word(uint8_t stand)
{
    static const char *const words[HF_STANDS] = {"out",     "named", "safe",
                                                 "leaving", "named", "leaving"};
    return stand < HF_STANDS ? words[stand] : "unknown";
}

const struct hf_history_record *hf_copies_newest(const struct hf_state *state, uint16_t i,
                                                 enum hf_copy_change what)
{
    const struct hf_history_record *record;
    for (uint64_t age = 0; (record = hf_history_at(state, age)) != NULL; age++) {
        if (record->type == HF_CHANGE_COPY && record->phase == what && record->instance == i)
            return record;
    }
    return NULL;
}
