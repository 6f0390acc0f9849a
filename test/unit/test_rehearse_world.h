/* test_rehearse_world.h - one daemon, db3, with notes and looks at engines; the rest is played. */
#ifndef HF_TEST_REHEARSE_WORLD_H
#define HF_TEST_REHEARSE_WORLD_H

#include "fake_host.h"
#include "test_control_world.h"

struct rehearse_world {
    struct hf_host *host;
    struct hf_state *state;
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

/* Resets the world and starts db3. */
void rehearse_begin(void);

#endif
