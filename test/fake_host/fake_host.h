/* fake_host.h - runs daemon modules without an event loop, Corosync, workers or a core.
 *
 * meson.build redirects the core's accessors, the clocks and hf_control_reply to this host. */
#ifndef HF_TEST_FAKE_HOST_H
#define HF_TEST_FAKE_HOST_H

#include "daemon/module/module.h"

#define FAKE_FRAME_MAX 60000U /* the longest message that version 0.1.0 sends */

/* Shared by all hosts. A callback can be NULL if the modules under test do not need it. */
struct fake_world {
    const struct hf_state *state;
    struct hf_core_view view;
    uint64_t now_ms, wall_ms;
    uv_loop_t *loop; /* only for modules that create handles */
    int send_error;
    bool driver_hangs;
    void (*local_view)(uint8_t node, uint16_t instance, struct hf_local_view *ret);
    void (*submit)(struct hf_host *host, const struct hf_event *event);
    void (*driver_start)(const struct hf_driver_request *request);
    void (*driver_cancel)(uint64_t id);
    void (*run)(const struct hf_task_options *options);
    void (*answer)(uint64_t connection, json_t *message, bool last);

    json_t *sent; /* the frames not yet delivered, as binary strings */
    unsigned log_count;
    char log[1024]; /* the latest line */
};

extern struct fake_world fake;

/* fake_begin resets the world; state can be NULL for an empty one. fake_end closes all hosts. */
void fake_begin(const struct hf_state *state);
void fake_end(void);

/* Starts a node with these modules, or restarts it if it is running. */
#define FAKE_HOST(node, ...) fake_host(node, (const struct hf_module *const[]){__VA_ARGS__, NULL})
struct hf_host *fake_host(uint8_t node, const struct hf_module *const *modules);

void fake_tick(struct hf_host *host);
void fake_members(struct hf_host *host, uint64_t members);

/* Passes a frame to one host. Returns whether a module has its tag. */
bool fake_receive(struct hf_host *host, unsigned from, const json_t *frame);

/* Delivers the sent frames, and any that they cause, to all hosts. Returns their number. */
unsigned fake_deliver(unsigned from);

/* What the modules would report now. Valid until the next call. */
json_t *fake_report(struct hf_host *host);

#endif
