/* request.h - administrators' commands, from the control socket to the durable decision. */
#ifndef HF_CORE_REQUEST_H
#define HF_CORE_REQUEST_H

#include "core/event.h"
#include "core/message.h"

#define HF_RECORD_MS 3000u /* a working disk has stored a decision by then */

struct hf_core;

struct hf_proposal;
struct hf_queued;

void hf_request_event(struct hf_core *core, const struct hf_event_request *request);
void hf_request_message(struct hf_core *core, uint8_t node, const struct hf_head *head);
/* It was decided, or is not to be. */
void hf_request_unqueue(struct hf_core *core, uint8_t origin, uint64_t id);
void hf_request_decided(struct hf_core *core, const struct hf_change *change, uint64_t index);
void hf_requests_check(struct hf_core *core);
/* Voters among the members that have everything up to index on their disks, */
unsigned hf_nodes_holding(const struct hf_core *core, uint64_t index);
/* and with them the witness disk, where it holds the state. */
unsigned hf_holders(const struct hf_core *core, uint64_t index);
/* Whether that is a majority; whether those who are up could be one. */
bool hf_is_durable(const struct hf_core *core, uint64_t index);
bool hf_can_be_durable(const struct hf_core *core);
/* Whether a decision has long been on too few disks, although enough nodes are up. */
bool hf_is_unrecorded(const struct hf_core *core);
void hf_requests_refuse(struct hf_core *core, enum hf_reason_code code);
void hf_requests_interrupted(struct hf_core *core, bool decided);

/* decide_request.c: the coordinator decides one. */
void hf_decide_request(struct hf_core *core, const struct hf_queued *queued,
                       struct hf_proposal *proposal);
uint32_t hf_node_flags(const struct hf_node_state *node);

/* A dry run: whether the command would be accepted now, and change something. It works on any
 * member, for the commands that core/assess advises, and for `demote` and `confirm-fenced`. */
bool hf_request_would_act(const struct hf_core *core, const struct hf_event_request *request);
/* The same dry run. Returns why the command would be refused, or HF_REASON_NONE. */
struct hf_reason hf_request_refusal(const struct hf_core *core,
                                    const struct hf_event_request *request);
/* decide_request.c: the change that the coordinator would propose for such a command. */
struct hf_change hf_request_foresee(const struct hf_core *core, const struct hf_head *head);

#endif
