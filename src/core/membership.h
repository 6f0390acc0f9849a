/* membership.h - the group: who is in it, who holds the newest state, who coordinates. */
#ifndef HF_CORE_MEMBERSHIP_H
#define HF_CORE_MEMBERSHIP_H

#include "core/event.h"
#include "core/message.h"

struct hf_core;

void hf_membership_event(struct hf_core *core, const struct hf_event_membership *membership);
void hf_quorum_event(struct hf_core *core, const struct hf_event_quorum *quorum);
void hf_group_down(struct hf_core *core);
void hf_hello_message(struct hf_core *core, uint8_t node, const struct hf_head *head);
void hf_synced_message(struct hf_core *core, uint8_t node, const struct hf_head *head);
void hf_hello_again(struct hf_core *core);
void hf_go_message(struct hf_core *core, uint8_t node, const struct hf_head *head);
/* Whether a message was sent in the ring that this node is in. */
bool hf_of_this_ring(const struct hf_core *core, const struct hf_head *head);
/* Half of the configured nodes or more: two such groups share a node with every majority. */
bool hf_enough_nodes(uint64_t nodes, uint64_t configured);
/* These nodes are in the regime: when they leave it again, their time of grace begins anew. */
void hf_not_away(struct hf_core *core, uint64_t nodes);
void hf_membership_tick(struct hf_core *core);

/* Who takes part in a regime has seen who is in it. */
bool hf_sync_holds(const struct hf_core *core);
bool hf_has_quorum(const struct hf_core *core);
/* Quorum without regard to what the witness disk may know. */
bool hf_in_quorate_ring(const struct hf_core *core);
/* With quorum and the state, and its clock did not just jump: it may begin something. */
bool hf_may_act(const struct hf_core *core);
/* With what was begun: also while the ring forms anew. */
bool hf_may_go_on(const struct hf_core *core);
/* The most senior of the nodes that are up; HF_NODE_NONE outside of a regime. */
uint8_t hf_coordinator(const struct hf_core *core);
/* Members that hold the state. */
uint64_t hf_up_nodes(const struct hf_core *core);
/* Whether a node that is not up is to be taken for lost now; if not yet, when. */
bool hf_node_lost(struct hf_core *core, uint8_t node);

/* HELLO was heard of fewer than two nodes that hold a state and count. */
bool hf_hello_lacks_nodes(const struct hf_core *core);
/* HELLO was heard of more than half of those who vote, and they are here. */
bool hf_most_heard(const struct hf_core *core);
/* Says HELLO again, if the others may still wait for it. */
void hf_hello_repeat(struct hf_core *core);

#endif
