/* apply.h - shared by the files that apply HF_CHANGE_COPY. */
#ifndef HF_CORE_REPLICATION_APPLY_H
#define HF_CORE_REPLICATION_APPLY_H

#include "core/state.h"

struct hf_group_update {
    struct hf_state *state;
    const struct hf_change *change;
    uint64_t wall_ms;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count;
    struct hf_copy_state *root;
    struct hf_instance_state *one; /* the member that the change names */
};

/* apply.c */
/* Has the effect of `online` or `offline`. */
void hf_update_want(const struct hf_group_update *g, struct hf_instance_state *instance,
                    bool wanted);
/* The caller adjusts the slack. */
void hf_update_stand(const struct hf_group_update *g, struct hf_copy_state *copy, uint8_t to);
void hf_update_follow(const struct hf_group_update *g, struct hf_instance_state *instance,
                      enum hf_copy_data data);
void hf_update_keep(const struct hf_group_update *g, struct hf_instance_state *instance);
/* Records a failure. The delay starts at first_ms, and doubles if the failure recurs soon. */
void hf_update_backoff(const struct hf_group_update *g, struct hf_backoff *backoff,
                       uint32_t first_ms);
/* Takes the vote from every replica. Commits then wait for all of them. */
void hf_update_revoke_votes(const struct hf_group_update *g, uint8_t to);
/* Only for a moment without a primary, when no commit can be acknowledged. */
void hf_update_empty_set(const struct hf_group_update *g);

/* apply_promotion.c. Those that return a value return false for an invalid change. */
void hf_update_end_turn(struct hf_copy_state *copy);
bool hf_update_give_way(const struct hf_group_update *g);
void hf_update_stay(const struct hf_group_update *g);
bool hf_update_promote(const struct hf_group_update *g);
bool hf_update_vacate(const struct hf_group_update *g);
bool hf_update_adopt(const struct hf_group_update *g);
/* Extends a new primary's first rule, so that it satisfies replicas.cross_site. */
void hf_update_await_remote(const struct hf_group_update *g);

/* apply_site.c. Those that return a value return false for an invalid change. */
bool hf_update_demote(const struct hf_group_update *g);
/* Ends the turn of a primary that was stopped for a demotion, whether or not it is demoted. */
void hf_update_end_demotion(struct hf_copy_state *copy);
/* The other site serves, so every member of a replicated instance stops and retains its data. */
void hf_update_supersede_site(const struct hf_group_update *g);
/* A standby's leader may no longer have this site's acknowledged commits. */
void hf_update_end_proofs(const struct hf_group_update *g);
void hf_update_doubt(const struct hf_group_update *g);
void hf_update_site_state(const struct hf_group_update *g);
void hf_update_sure(const struct hf_group_update *g);
/* This site becomes the primary site, whatever the other site does. */
void hf_update_take_from_site(const struct hf_group_update *g);
/* A replica has been seen to follow the primary. */
void hf_update_settle_loss(const struct hf_group_update *g);
bool hf_update_lead(const struct hf_group_update *g);
/* Starts the retained members again, except for the one that the change names. */
void hf_update_resume_retained(const struct hf_group_update *g, enum hf_copy_data data);
bool hf_update_rejoin(const struct hf_group_update *g);

/* apply_replace.c: applies HF_OPERATION_SWITCH to a group. Unless their data is `identical` to
 * the primary's, the replicas are compared with it. With `lifted`, commits do not wait for required
 * replicas that have to be rebuilt. The caller updates the hash. */
void hf_replication_replace(struct hf_state *state, const struct hf_change *change,
                            uint64_t wall_ms, bool identical, bool lifted);

#endif
