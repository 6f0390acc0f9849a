/* A core and room for what it asks for: what the white-box tests of the core begin with. */
#ifndef HF_TEST_CORE_ROOM_H
#define HF_TEST_CORE_ROOM_H

#include <stdlib.h>

#include "core/inside.h"

struct room {
    struct hf_core *core;
    struct hf_actions *actions;
};

static inline struct room *room_make(uint8_t node)
{
    const struct hf_core_config config = {.node = node, .incarnation = 7};
    struct room *room = calloc(1, sizeof(*room));
    room->core = calloc(1, hf_core_size());
    room->actions = calloc(1, sizeof(*room->actions));
    hf_core_init(room->core, &config, 1000, 2000);
    return room;
}

static inline int room_drop(void **state)
{
    struct room *room = *state;
    free(room->core);
    free(room->actions);
    free(room);
    return 0;
}

#endif
