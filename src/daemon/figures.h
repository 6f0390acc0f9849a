/*
 * figures.h - how far each member of a family is (struct hf_driver_copies), as its owner told last.
 * Unlike other notes they outlive the node that told them: what a promotion would lose is asked
 * when that is dead. status/copies.c reads them.
 */
#ifndef HF_DAEMON_FIGURES_H
#define HF_DAEMON_FIGURES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "core/state.h"
#include "driver/reply.h"
#include "group/group.h"

/* All zero at first, and as long as there is no family. Each is an object by instance. */
struct hf_figures {
    json_t *told; /* by any node */
    json_t *news; /* of this one, to be told */
    unsigned repeat_in_s;
};

/* A reply of HF_OP_ENGINE_COPIES. Returns whether its text is another one than before. */
bool hf_figures_note(struct hf_figures *figures, const struct hf_state *state, uint16_t instance,
                     const struct hf_driver_reply *reply, uint64_t wall_ms);

/* Once a second. */
void hf_figures_follow(struct hf_figures *figures, const struct hf_state *state,
                       struct hf_group *group);

/* Somebody may be new in the group. */
void hf_figures_members(struct hf_figures *figures);

/* False: the message is another one's. */
bool hf_figures_hear(struct hf_figures *figures, const void *data, size_t length);

void hf_figures_end(struct hf_figures *figures);

#endif
