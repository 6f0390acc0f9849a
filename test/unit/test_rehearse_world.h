/* test_rehearse_world.h - one daemon, db3, with notes and looks at engines; the rest is played. */
#ifndef HF_TEST_REHEARSE_WORLD_H
#define HF_TEST_REHEARSE_WORLD_H

#include "daemon/daemon.h"
#include "test_control_world.h"

#define QUEUED_MAX 16u

struct rehearse_world {
    struct hf_daemon daemon;
    struct hf_state *state;
    unsigned queued;
    size_t lengths[QUEUED_MAX];
    char queue[QUEUED_MAX][60000];
    struct hf_driver_request looks[HF_INSTANCES_MAX];
    unsigned look_count, gone_on;
    bool starts; /* its settings could be asked */
    bool whole;  /* nothing of it is elsewhere */
    bool stays;  /* something is */
    json_t *refusal;
    bool stopped; /* history has it */
    unsigned noted;
};

extern struct rehearse_world world;

#endif
