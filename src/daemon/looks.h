/*
 * looks.h - what of databases a failover would lose, or end at, looked at every so often while
 * nothing has failed: what they keep elsewhere than on their disks, what they read of the node that
 * runs them, and what of that the other nodes lack (driver/look.c).
 */
#ifndef HF_DAEMON_LOOKS_H
#define HF_DAEMON_LOOKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "driver/reply.h"

struct hf_daemon;
struct hf_looks;

/* NULL when memory ran out. */
struct hf_looks *hf_looks_new(struct hf_daemon *daemon);
void hf_looks_free(struct hf_looks *looks);

/* Once a second. told: what the nodes told of themselves, by node (daemon/notes.h). */
void hf_looks_follow(struct hf_looks *looks, json_t *const *told);

/* Whether the answer was of such a look; *ret_news: it differs from the last one. */
bool hf_looks_replied(struct hf_looks *looks, const struct hf_driver_reply *reply, bool *ret_news);

/* For the other nodes, {"msgbox":{"elsewhere":["..."],"needs":["hba_file /etc/..."]}} of what runs
 * here, {"orders":{"lacks":["..."]}} of what could. brief: 1 = what is wrong, no more; 2 = nothing.
 */
json_t *hf_looks_json(const struct hf_looks *looks, int brief);

/* Whether the last look found something that a start on this node would end at. */
bool hf_looks_unfit(const struct hf_looks *looks, uint16_t instance);

/* What the server of an instance reads of the other node that runs it, or ran it last: "setting
 * path" lines; "" = nothing is known, or it ran here since. */
void hf_looks_needs(const struct hf_looks *looks, uint16_t instance, char *ret, size_t size);

#endif
