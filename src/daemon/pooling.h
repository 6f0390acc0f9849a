/*
 * pooling.h - poolers hold the clients of an instance while it moves, and never for good.
 *
 * The owner holds (pooling_hold.c): the engine makes its checkpoint, the poolers are looked at, all
 * nodes get a note of what will be paused, and it is. For a command that happens before the core
 * hears of it (pooling_ask.c), so that an obstacle refuses it; for any other planned stop while the
 * engine's stop waits, which goes on whatever is found. The node on which the instance's address
 * comes to be served releases (pooling.c); any node does where that one cannot, where nobody will
 * serve it, or after a time. The core knows nothing of it, and no start waits for it.
 */
#ifndef HF_DAEMON_POOLING_H
#define HF_DAEMON_POOLING_H

#include <jansson.h>

#include "core/event.h"
#include "daemon/control/parse.h"
#include "driver/driver.h"

struct hf_command;
struct hf_daemon;
struct hf_pooling;

/* NULL when memory ran out. */
struct hf_pooling *hf_pooling_new(struct hf_daemon *daemon);
void hf_pooling_free(struct hf_pooling *pooling);

void hf_pooling_stepped(struct hf_pooling *pooling); /* after each step of the core */
void hf_pooling_follow(struct hf_pooling *pooling);  /* once a second */
void hf_pooling_members(struct hf_pooling *pooling);
/* False: it is none of ours. */
bool hf_pooling_message(struct hf_pooling *pooling, unsigned node, const void *data, size_t length);
bool hf_pooling_replied(struct hf_pooling *pooling, const struct hf_driver_reply *reply);

/* A step that the core asks for. True: it is a stop, and is submitted when the clients are held. */
bool hf_pooling_step(struct hf_pooling *pooling, const struct hf_action *action,
                     struct hf_driver_request *request);
void hf_pooling_cancelled(struct hf_pooling *pooling, uint64_t id);

/* Submits a command to the core: at once, or when the clients of what it stops are held. Else it
 * refuses it. */
void hf_pooling_submit(struct hf_pooling *pooling, struct hf_command *command,
                       const struct hf_control_request *request,
                       const struct hf_event_request *event);
/* Answers whether the poolers would refuse a patch run. */
void hf_pooling_foresee(struct hf_pooling *pooling, uint64_t connection,
                        const struct hf_control_request *request);
void hf_pooling_decided(struct hf_pooling *pooling, uint64_t command, bool ok);
/* Adds to the end of a command how long clients waited. False: that is not known yet. */
bool hf_pooling_end(struct hf_pooling *pooling, const struct hf_command *command, json_t *end);

void hf_pooling_why(struct hf_pooling *pooling, uint16_t instance, json_t *why);
/* Adds whose clients were not all held during the newest patch run. */
void hf_pooling_report(const struct hf_pooling *pooling, json_t *report);
void hf_pooling_warn(const struct hf_pooling *pooling, json_t *warnings);

#endif
