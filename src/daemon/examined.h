/*
 * examined.h - whether the engines that run on this node would start again as their files are now,
 * looked at before it matters: a slip in a settings file shows at the next start, on every node.
 */
#ifndef HF_DAEMON_EXAMINED_H
#define HF_DAEMON_EXAMINED_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "driver/reply.h"

struct hf_daemon;
struct hf_examined;

/* NULL when memory ran out. */
struct hf_examined *hf_examined_new(struct hf_daemon *daemon);
void hf_examined_free(struct hf_examined *examined);

/* Once a second. */
void hf_examined_follow(struct hf_examined *examined);

/* Whether the answer was of such a look; *ret_news: it differs from the last one. */
bool hf_examined_looked(struct hf_examined *examined, const struct hf_driver_reply *reply,
                        bool *ret_news);

/* An answer of its probe: where that has new doubts, all of it is looked at. */
void hf_examined_probed(struct hf_examined *examined, uint16_t instance, uint32_t doubts);

/* Somebody waits for a look at all of it, which hf_examined_looked ends. False: it does not run
 * here. */
bool hf_examined_ask(struct hf_examined *examined, uint16_t instance);

/* Why it is not to be moved, as far as is known: it would not start again, or leave data behind.
 * "" = nothing speaks against it. */
struct hf_finding hf_examined_slip(const struct hf_examined *examined, uint16_t instance);

/* The same by what its owner told last (notes.h); the text is of those notes. */
struct hf_finding hf_examined_told(const json_t *notes, const char *name);

/* What runs here will be stopped whatever is found: then that stands in the log, and in history. */
void hf_examined_stop(struct hf_examined *examined);
/* The daemon ends, perhaps within the second in which that began. */
void hf_examined_leave(struct hf_examined *examined);

/* {"msgbox":{"loses":false,"text":"..."}}, for the other nodes; "in_part" in place of "text" where
 * it would start again, and serves only in part. */
json_t *hf_examined_json(const struct hf_examined *examined);

#endif
