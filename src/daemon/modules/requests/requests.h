/* requests.h - tracks requests to the core until they are answered or have taken effect. */
#ifndef HF_DAEMON_MODULES_REQUESTS_REQUESTS_H
#define HF_DAEMON_MODULES_REQUESTS_REQUESTS_H

#include "daemon/control/follow.h"
#include "daemon/module/module.h"

#define HF_COMMANDS_MAX 64U

struct hf_command {
    uint64_t id;         /* of the core's request; 0 = free */
    uint64_t connection; /* 0 = no client is waiting */
    uint64_t after;      /* index of the last decision before it */
    uint64_t begun_ms;   /* wall clock */
    /* Replaces the answer to a client. It gets a copy of the command, which has ended. */
    void (*answered)(struct hf_host *host, const struct hf_command *command,
                     const struct hf_action *action);
    /* Adds to the final answer of a command that follows. Returns false to delay the answer. */
    bool (*finish)(struct hf_host *host, const struct hf_command *command, json_t *end);
    void *user;
    /* Draining a node that its shutdown drained takes two requests: resume, then drain. Otherwise
     * nothing would change, and the node would resume when it starts. */
    enum { HF_REDRAIN_NO, HF_REDRAIN_RESUMES, HF_REDRAIN_DRAINS } redrain;
    bool accepted, follows, subscribed;
    json_t *result; /* data for a successful answer; owned */
    struct hf_control_follow follow;
};

/* Returns NULL if too many are in progress, and then answers the connection unless it is 0. */
struct hf_command *hf_command_new(struct hf_host *host, uint64_t connection);
struct hf_command *hf_command_find(struct hf_host *host, uint64_t id);

/* These look up a name. If it does not exist, they answer the connection and return HF_*_NONE. */
uint16_t hf_command_instance(struct hf_host *host, uint64_t connection, const char *name);
uint8_t hf_command_node(struct hf_host *host, uint64_t connection, const char *name);

/* The answer can arrive before this returns. command is NULL if nobody needs the answer. */
void hf_command_submit(struct hf_host *host, struct hf_command *command,
                       const struct hf_event_request *request);

/* Sends progress to clients and answers the commands that have finished. */
void hf_requests_poll(struct hf_host *host);

#endif
