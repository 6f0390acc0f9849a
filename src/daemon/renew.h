/*
 * renew.h - `holdfast key renew`, and the end of a renewal that was interrupted.
 */
#ifndef HF_DAEMON_RENEW_H
#define HF_DAEMON_RENEW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

struct hf_daemon;
struct hf_renew;

/* NULL when memory ran out. */
struct hf_renew *hf_renew_new(struct hf_daemon *daemon);
void hf_renew_free(struct hf_renew *renew);

/* Answers the connection when all nodes run with the new key, or when that is not to be. */
void hf_renew_begin(struct hf_renew *renew, uint64_t connection);

void hf_renew_follow(struct hf_renew *renew); /* once a second */
void hf_renew_reloaded(struct hf_renew *renew, int rc);

/* False: it is none of ours. */
bool hf_renew_message(struct hf_renew *renew, unsigned node, const void *data, size_t length);

/* Whether Corosync is about to switch keys, or is doing so. Each node drops the old key without
 * waiting for the others, so a node that reloads a few milliseconds late loses its membership
 * until it has switched too. That must not cause a failover. */
bool hf_renew_switching(const struct hf_renew *renew);

/* This node has two keys. */
bool hf_renew_unfinished(const struct hf_renew *renew);
void hf_renew_warn(const struct hf_renew *renew, json_t *warnings);

#endif
