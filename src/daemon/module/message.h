/*
 * message.h - messages between the copies of a module on different nodes.
 *
 * Every member receives a message, including its sender, in the same order as the core's messages.
 */
#ifndef HF_DAEMON_MODULE_MESSAGE_H
#define HF_DAEMON_MODULE_MESSAGE_H

#include "daemon/module/host.h"

/* Sends json and consumes it. A long message is split. Returns false if it was not sent, and logs
 * why unless Corosync is disconnected. */
bool hf_message_send(struct hf_host *host, const struct hf_module *module, json_t *json);

/* Sends a message in the module's own encoding, which starts with its tag. Returns 0 or a negative
 * errno. */
int hf_message_send_binary(struct hf_host *host, const void *data, size_t length);

/* Whether json needs no splitting. Version 0.1.0 ignores split messages of most modules. */
bool hf_message_fits(const json_t *json);

/* Passes a received message to its module. Returns false if no module has its tag. */
bool hf_message_dispatch(struct hf_host *host, unsigned node, const void *data, size_t length);

#endif
