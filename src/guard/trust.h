/*
 * trust.h - whether a node's status is believed, and what it says of instances. Pure.
 */
#ifndef HF_GUARD_TRUST_H
#define HF_GUARD_TRUST_H

#include "guard/decide.h"
#include "guard/settings.h"

enum hf_guard_trust { HF_TRUST_YES, HF_TRUST_BEHIND, HF_TRUST_NO };

/* status: the data of the answer. cluster: "" = any. *decisions: the most that a believed node has
 * had; it grows. */
enum hf_guard_trust hf_guard_trust(const json_t *status, const char *cluster, int64_t *decisions,
                                   struct hf_error *why_not);

/* The same for the field "routes" alone, which only a node with the current state sends. */
bool hf_guard_trust_routes(const json_t *routes, const char *cluster, int64_t *decisions);

/* Whether something serves under this name: the stamp of its incarnation, which is another one
 * after each start; else HF_GUARD_DOWN, or HF_GUARD_UNKNOWN when the cluster has no such instance.
 * ret_instance: its part of status, or NULL. */
uint64_t hf_guard_serves(const json_t *status, const char *name, const json_t **ret_instance);

struct hf_guard_need hf_guard_need(const json_t *status, const struct hf_guard_rule *rule,
                                   int64_t now_ms);

/* Of texts, one after the other, beginning with 0. Never less than HF_GUARD_FIRST_STAMP, and it
 * fits a number of JSON. */
uint64_t hf_guard_stamp(uint64_t stamp, const char *text);

#endif
