/* hooks.h - lets daemon/host.c run the daemon's modules around each simulated core. */
#ifndef HF_SIM_HOOKS_H
#define HF_SIM_HOOKS_H

#include "core/event.h"

struct sim_hooks {
    void (*started)(uint8_t node);
    void (*ended)(uint8_t node); /* also called if no daemon was running */
    /* These two return true if they have handled the event or action. */
    bool (*event)(uint8_t node, struct hf_event *event);
    bool (*action)(uint8_t node, const struct hf_action *action);
    void (*stepped)(uint8_t node);
    void (*wake)(uint8_t node, uint64_t id);
    uint64_t (*checkpoint_us)(void); /* how long a preparation takes that begins now */
};

#endif
