/*
 * preparation.h - does the slow work of a planned stop while the server still serves (I20).
 *
 * The coordinator holds back a move, a switchover or a restart, and asks the owner in its reports.
 * The owner writes a checkpoint and reports that it is prepared. The target of a switchover is then
 * asked in the same way, and applies the log that it has received. Nothing of this is in the
 * replicated state: a new coordinator asks again, and a node of an earlier release takes no part.
 */
#ifndef HF_CORE_PREPARATION_H
#define HF_CORE_PREPARATION_H

#include "core/case.h"
#include "core/inside.h"

/* A replica that needs this long to apply its log is no target of a switchover. */
#define HF_BACKLOG_LONG_MS 4000U

/* ---- On the coordinator ---- */

/* Whether the stop may be decided now. Call at every decision for as long as the stop is wanted.
 * `successor` is the target of a switchover, or HF_INSTANCE_NONE. */
bool hf_stop_is_prepared(struct hf_core *core, uint16_t i, uint16_t successor);

/* The same for a move, which takes the colocated instances along. */
bool hf_move_is_prepared(const struct hf_case *v);

/* Whether the change that answers a command has to wait. It becomes a refusal if the instance has
 * failed over during that wait. */
bool hf_command_is_held(struct hf_core *core, const struct hf_queued *queued,
                        struct hf_change *change);

/* ---- On every node ---- */

/* Whether a preparation or a stop of the instance is making progress. */
bool hf_stop_advances(const struct hf_core *core, uint16_t i);

void hf_preparation_run(struct hf_core *core, uint16_t i);
void hf_preparation_replied(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
uint32_t hf_preparation_flags(const struct hf_core *core, uint16_t i);
void hf_preparation_told(struct hf_core *core, uint8_t node, const struct hf_report *report);

#endif
