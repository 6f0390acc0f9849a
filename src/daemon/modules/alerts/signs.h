/* signs.h - the scene (rule.h) as the warnings of `status` and the cluster's state have it. Pure.
 */
#ifndef HF_DAEMON_MODULES_ALERTS_SIGNS_H
#define HF_DAEMON_MODULES_ALERTS_SIGNS_H

#include "core/state.h"
#include "daemon/modules/alerts/rule.h"

#define HF_SIGN_FAILOVER "failover"
#define HF_SIGN_PROMOTED HF_SIGN_FAILOVER ":promotion"
#define HF_SIGN_NOT_SERVED "not-served"
#define HF_SIGN_PAST_OUTAGE HF_SIGN_NOT_SERVED ":past" /* see outages.h */
#define HF_SIGN_RESTARTED "restarted"
#define HF_SIGN_WANDERS HF_SIGN_RESTARTED ":" HF_SIGN_FAILOVER /* it fails wherever it runs */
#define HF_SIGN_QUORUM_BACK "cold-start:quorum" /* a start after a stop for lack of quorum */
#define HF_SIGN_DRAINED "node-drained"

struct hf_sight {
    struct hf_scene scene;
    uint64_t mark_ms; /* of the book */
    /* What there is to say of each subject of each sign: warnings, with "sign", "subject", and
     * perhaps "done", and a "headline" for all subjects. */
    json_t *items;
    json_t *links; /* warnings of links, with the "teller", until it is known whose cable it is */
};

/* Takes out of a node's warnings those that no other node has, and returns them; the caller's. */
json_t *hf_signs_own(json_t *warnings);

/* Begins with what the state says; events are those since the mark of the book. */
void hf_sight_begin(struct hf_sight *sight, const struct hf_state *state,
                    const struct hf_book *book, uint64_t wall_ms);

/* Adds warnings. Those that name nobody are about the node that told of them, or, with
 * HF_NODE_NONE, about the cluster. */
void hf_sight_add(struct hf_sight *sight, const struct hf_state *state, const json_t *warnings,
                  uint8_t node);

/* All warnings are added: the scene is whole after this. */
void hf_sight_close(struct hf_sight *sight, const struct hf_state *state,
                    const struct hf_book *book);

/* The record of history by which the node was drained last; NULL = history has none. */
const struct hf_history_record *hf_signs_drain(const struct hf_state *state, uint8_t node);

/* How often an instance was started again in place since then. */
unsigned hf_signs_restarts(const struct hf_state *state, uint16_t instance, uint64_t since_ms);

/* The text of an item that makes the named instance unavailable, or NULL. */
const char *hf_signs_outage(const struct hf_state *state, const json_t *items, const char *name);

void hf_sight_end(struct hf_sight *sight);

#endif
