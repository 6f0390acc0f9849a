/*
 * shipping.h - log shipping, marks and the restore drill, as far as the daemon has a part in them:
 * it runs holdfast-ship (src/cli/ship) when it is time, and lets the nodes know what came of it.
 * Nothing of it is in the replicated state, and nothing exists until the configuration asks for it.
 */
#ifndef HF_DAEMON_SHIPPING_H
#define HF_DAEMON_SHIPPING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

struct hf_control_request;
struct hf_daemon;
struct hf_shipping;

void hf_shipping_follow(struct hf_daemon *daemon); /* once a second */
void hf_shipping_free(struct hf_daemon *daemon);

/* A message of the group: false when it is none of ours. */
bool hf_shipping_message(struct hf_daemon *daemon, const void *data, size_t length);

/* The verbs mark and marks. */
void hf_shipping_answer(struct hf_daemon *daemon, uint64_t connection,
                        const struct hf_control_request *request);

/* What the nodes told last, for status/shipping.c; borrowed, NULL = nothing. */
const json_t *hf_shipping_told(const struct hf_daemon *daemon);

/* What the instance's server is started with (struct hf_driver_engine). */
void hf_shipping_command(const struct hf_daemon *daemon, uint16_t instance, char *ret, size_t size);

#endif
