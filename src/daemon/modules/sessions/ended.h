/*
 * ended.h - sessions that were ended before their time: a JSON list, as it is stored and told.
 *
 *     {"name":"anna","id":"...","round":...,"until_ms":...}   that one, which expires then anyway
 *     {"name":"anna","id":"","round":...,"until_ms":0}        all of hers up to that round
 *     {"name":"","id":"",...}                                 everybody's
 *
 * Rounds order sessions and logouts whatever the nodes' clocks say: a session begins in the round
 * after the last logout that its node knows of. The list is bounded, and never by forgetting: too
 * many entries of a person become one that ends all her sessions, too many in all one that ends
 * everybody's.
 */
#ifndef HF_DAEMON_MODULES_SESSIONS_ENDED_H
#define HF_DAEMON_MODULES_SESSIONS_ENDED_H

#include <jansson.h>

#include "daemon/modules/sessions/ticket.h"

#define HF_ENDED_EACH_MAX 32u
#define HF_ENDED_MAX 256u

/* Of a session that begins now. */
uint64_t hf_ended_round(const json_t *list);

json_t *hf_ended_one(const struct hf_ticket *ticket);

/* name: a person, in any capitals, also as "NAME as root"; "" = everybody. The round is at least
 * the time, so that it is later than those which this node has not heard of. */
json_t *hf_ended_all(const json_t *list, const char *name, uint64_t now_ms);

/* Takes in what is sound of more, any JSON value. Whether it was news. */
bool hf_ended_add(json_t *list, const json_t *more, uint64_t now_ms);

bool hf_ended_has(const json_t *list, const struct hf_ticket *ticket);

#endif
