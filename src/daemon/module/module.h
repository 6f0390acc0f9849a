/*
 * module.h - the interface that every feature of holdfastd implements.
 *
 * A module is one directory in modules/ and one row in modules.def. Hooks are optional, run on the
 * event loop in the order of that table, and must not block.
 */
#ifndef HF_DAEMON_MODULE_MODULE_H
#define HF_DAEMON_MODULE_MODULE_H

#include "base/json.h"
#include "daemon/control/parse.h"
#include "daemon/module/host.h"
#include "daemon/module/message.h"
#include "daemon/status/status.h"
#include "group/group.h"

struct hf_group_links;

#define HF_COMMAND(verb) (UINT64_C(1) << HF_CONTROL_##verb)
_Static_assert(HF_CONTROL_VERBS <= 64, "each command has a bit");

struct hf_module {
    /* Size of the module's state, or 0. The state starts with a `struct hf_host *`, which is set
     * before open. The rest is zeroed. It outlives the closing of libuv handles in it. */
    size_t size;
    int (*open)(struct hf_host *host);       /* a negative errno stops the daemon */
    void (*close)(struct hf_host *host);     /* the host has already cancelled all tasks */
    void (*tick)(struct hf_host *host);      /* once a second */
    void (*terminate)(struct hf_host *host); /* SIGTERM or SIGINT arrived */

    /* For each step of the core: decided, then each action, each new history record, and stepped.
     * Of these, only stepped may submit an event. */
    void (*decided)(struct hf_host *host);
    void (*action)(struct hf_host *host, const struct hf_action *action);
    void (*history)(struct hf_host *host, const struct hf_history_record *record);
    void (*stepped)(struct hf_host *host);

    /* Adds to any driver request for an instance. */
    void (*prepare)(struct hf_host *host, const struct hf_action *action,
                    struct hf_driver_request *request);
    /* Returns true to delay a step of the core. The module must then start it later. */
    bool (*delay)(struct hf_host *host, const struct hf_action *action,
                  struct hf_driver_request *request);
    /* Sees a driver's reply to the core about an instance, before the core does. */
    void (*observe)(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply);
    /* Receives the replies to this module's own driver requests (hf_module_id). */
    void (*reply)(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply);
    void (*exited)(struct hf_host *host, uint16_t instance); /* an online server has died */

    /* Corosync events, before the core gets them. */
    void (*members)(struct hf_host *host);
    void (*disconnected)(struct hf_host *host);
    void (*quorum)(struct hf_host *host, struct hf_event_quorum *quorum);
    void (*links)(struct hf_host *host, const struct hf_group_links *links, const char *why);
    void (*reloaded)(struct hf_host *host, int rc);

    /* Four characters that identify this module's messages (message.h). json is borrowed. */
    const char *tag;
    bool always_split; /* released nodes expect the split framing even for short messages */
    void (*message)(struct hf_host *host, unsigned node, json_t *json);
    void (*binary)(struct hf_host *host, unsigned node, const void *data, size_t length);

    /* Adds to this node's report, and receives the report of any node (modules/node_report). */
    void (*report)(struct hf_host *host, json_t *report);
    void (*reported)(struct hf_host *host, uint8_t node, const json_t *report);

    /* Add to the input of `status`, its warnings, and its finished data. Alerts ignore the last. */
    void (*describe)(struct hf_host *host, struct hf_status_input *input);
    void (*warn)(struct hf_host *host, json_t *warnings);
    void (*status)(struct hf_host *host, json_t *status);

    /* Sees every command first. Returns true if it has answered the command, or will call
     * hf_modules_command to continue with it. */
    bool (*intercept)(struct hf_host *host, uint64_t connection, const json_t *json,
                      const struct hf_control_request *request);
    uint64_t commands; /* the HF_COMMAND bits that `command` handles */
    void (*command)(struct hf_host *host, uint64_t connection,
                    const struct hf_control_request *request);
    void (*hangup)(struct hf_host *host, uint64_t connection);
};

#define HF_MODULE(name) extern const struct hf_module hf_##name##_module;
#include "daemon/modules.def"
#undef HF_MODULE

/* The state of the calling module. Other modules use the functions in its header. */
#define HF_STATE(host, name) hf_module_state(host, &hf_##name##_module)
void *hf_module_state(const struct hf_host *host, const struct hf_module *module);

/* The top byte of the ID of a module's driver requests. The lowest 16 bits are the instance. */
uint64_t hf_module_id(const struct hf_host *host, const struct hf_module *module);

/* Calls a hook of every module that has it: HF_NOTIFY(host, warn, host, warnings). */
#define HF_NOTIFY(host, hook, ...)                                                                 \
    do {                                                                                           \
        for (const struct hf_module *const *each = (host)->modules; *each; each++)                 \
            if ((*each)->hook)                                                                     \
                (*each)->hook(__VA_ARGS__);                                                        \
    } while (0)

static inline bool hf_action_stops_server(const struct hf_action *action)
{
    return action->type == HF_ACTION_STEP &&
           (action->step == HF_STEP_ENGINE_STOP || action->step == HF_STEP_ENGINE_KILL);
}

/* Collects the input of `status` from the core and all modules. */
void hf_modules_describe(struct hf_host *host, struct hf_status_input *ret);

/* Offers a command to the modules that follow `after` (NULL: to all), then to its handler. */
void hf_modules_command(struct hf_host *host, const struct hf_module *after, uint64_t connection,
                        const json_t *json);

/* For implementations of the host. The table ends with NULL. */
int hf_modules_open(struct hf_host *host, const struct hf_module *const *table);
void hf_modules_free(struct hf_host *host);    /* after the close hooks */
void hf_modules_stepped(struct hf_host *host); /* calls history and stepped */
void hf_modules_start_step(struct hf_host *host, const struct hf_action *action);
bool hf_modules_reply(struct hf_host *host,
                      const struct hf_driver_reply *reply); /* false: for the core */

#endif
