/* decide_patch.h - the coordinator's part in a patch run (patch.h). */
#ifndef HF_CORE_DECIDE_PATCH_H
#define HF_CORE_DECIDE_PATCH_H

#include "core/message.h"

struct hf_core;
struct hf_proposal;
struct hf_queued;

/* decide_patch.c: its next step, when nothing else is to be decided. */
void hf_propose_patch(struct hf_core *core, struct hf_proposal *proposal);
/* The run stops: a node that it has drained and not touched is in service again. */
void hf_patch_leave_node(const struct hf_core *core, struct hf_proposal *proposal);
/* While a node is under work the run alone moves what runs well. */
bool hf_patch_moves_alone(const struct hf_state *state);

/* decide_patch_request.c */
void hf_decide_patch(struct hf_core *core, const struct hf_queued *queued,
                     struct hf_proposal *proposal, struct hf_change *change);
/* drain, resume or remove of the node under work. True: change is the answer. */
bool hf_patch_answers(const struct hf_state *state, const struct hf_head *head,
                      struct hf_change *change);

#endif
