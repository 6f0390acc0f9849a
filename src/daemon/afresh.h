/*
 * afresh.h - before an administrator's start: the nodes forget that one has failed, and look
 * whether somebody still writes to the disks, whose work would be lost when another node takes
 * them.
 */
#ifndef HF_DAEMON_AFRESH_H
#define HF_DAEMON_AFRESH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "driver/reply.h"

struct hf_afresh;
struct hf_daemon;

/* Carries out a command that has waited. */
typedef void (*hf_afresh_fn)(struct hf_daemon *daemon, uint64_t connection, const json_t *command);

/* NULL when memory ran out. */
struct hf_afresh *hf_afresh_new(struct hf_daemon *daemon, hf_afresh_fn go_on);
void hf_afresh_free(struct hf_afresh *afresh);

/* True: the command is `online`, or a move to a node that is unfit, and waits for the nodes; then
 * it is refused, or goes on. */
bool hf_afresh_first(struct hf_afresh *afresh, uint64_t connection, const json_t *command);

/* Once a second; a connection has gone. */
void hf_afresh_follow(struct hf_afresh *afresh);
void hf_afresh_closed(struct hf_afresh *afresh, uint64_t connection);

/* A message of the group, an answer of a driver: false when it is none of ours. */
bool hf_afresh_message(struct hf_afresh *afresh, unsigned node, const void *data, size_t length);
bool hf_afresh_replied(struct hf_afresh *afresh, const struct hf_driver_reply *reply);

#endif
