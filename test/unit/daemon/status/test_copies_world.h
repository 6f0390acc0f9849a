/* test_copies_world.h - the world of test_control_world.h with a family: msgbox on db3, and its
 * safe copy standby on db2. All nodes are up, and nothing else is wanted. */
#ifndef TEST_COPIES_WORLD_H
#define TEST_COPIES_WORLD_H

#include <stdio.h>

#include "test_control_world.h"

enum { COPY = MAIN };

static inline void world_family(struct hf_state *state)
{
    struct hf_instance_state *copy = &state->instances[COPY];
    state->format = HF_FORMAT_NEWEST;
    state->node_end = 3;
    state->nodes[DB1].up = true;
    state->members |= 1u << DB1;
    (void)snprintf(state->spec.instances[COPY].name, HF_NAME_MAX, "standby");
    state->spec.instances[COPY].copies.follows = MSGBOX + 1;
    state->spec.instances[MSGBOX].copies.preferred = 1;
    *copy = state->instances[MSGBOX];
    copy->owner = copy->takeover.to = DB2;
    hf_replication_reconfigure(state, WORLD_NOW_MS - 500000);
    copy->copy.made = copy->copy.was_safe = true;
    copy->copy.stand = HF_STAND_SAFE;
}

#endif
