/*
 * group.h - presents a replicated instance as one instance.
 *
 * The group has the name that users know but never runs. Its state is that of its primary member.
 * Each function accepts any instance, and treats one on shared disks as itself.
 */
#ifndef HF_DAEMON_WORDS_GROUP_H
#define HF_DAEMON_WORDS_GROUP_H

#include <jansson.h>

#include "core/state.h"

static inline bool hf_is_group(const struct hf_state *state, uint16_t i)
{
    return i < HF_INSTANCES_MAX && hf_spec_is_group(&state->spec.instances[i]);
}

static inline bool hf_is_member(const struct hf_state *state, uint16_t i)
{
    return i < HF_INSTANCES_MAX && hf_spec_is_member(&state->spec.instances[i]);
}

/* Whether it is a member other than the primary. */
static inline bool hf_is_replica_member(const struct hf_state *state, uint16_t i)
{
    return hf_is_member(state, i) && state->instances[i].copy.role != HF_COPY_PRIMARY;
}

/* Whether it is the member that replicates from the other site. */
static inline bool hf_is_standby_leader(const struct hf_state *state, uint16_t i)
{
    return hf_is_member(state, i) && hf_copy_is_standby(state, i) &&
           hf_copy_leader(state, i) == i && !hf_copy_is_vacant(state, i);
}

/* The group of a member. */
static inline uint16_t hf_group_of(const struct hf_state *state, uint16_t i)
{
    return hf_is_member(state, i) ? hf_copy_root(state, i) : i;
}

/* The primary of a group or the leader of a standby, or the group itself while it has none. */
static inline uint16_t hf_group_server(const struct hf_state *state, uint16_t i)
{
    return hf_is_group(state, i) && !hf_copy_is_vacant(state, i) ? hf_copy_leader(state, i) : i;
}

/* The instance that clients of this server name: the group, for a primary member. */
static inline uint16_t hf_group_served(const struct hf_state *state, uint16_t i)
{
    return hf_is_replica_member(state, i) ? i : hf_group_of(state, i);
}

/* Whether clients should be able to write, which includes the time of a switchover or failover. */
bool hf_group_wanted(const struct hf_state *state, uint16_t instance);

/* Whether it is a replica member whose node is down, drained or quarantined. */
bool hf_member_is_excused(const struct hf_state *state, uint16_t instance);

/* Whether the n-th history record concerns a member that was not the primary at that time. */
bool hf_record_is_of_replica(const struct hf_state *state, uint64_t n);

/* Returns a new object with "primary" and "leader". A standby has only a leader. */
json_t *hf_group_roles_json(const struct hf_state *state, uint16_t group);

/* If "instance" in json names a member, moves that name to "member" and names the group instead. */
void hf_group_rename(const struct hf_state *state, json_t *json);

#endif
