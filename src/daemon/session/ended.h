/*
 * ended.h - sessions that were ended before their time: a JSON list, as it is stored and told.
 *
 *     {"name":"anna","id":"...","at_ms":...,"until_ms":...}    that one; it was begun at at_ms
 *     {"name":"anna","id":"","at_ms":...,"until_ms":...}       all of hers that were begun until
 * then
 *     {"name":"","id":"",...}                                  everybody's
 *
 * An entry goes at until_ms, when what it ends is over anyway. The list is bounded, and never by
 * forgetting: too many entries of a person become one that ends all her older sessions, too many in
 * all one that ends everybody's.
 */
#ifndef HF_DAEMON_SESSION_ENDED_H
#define HF_DAEMON_SESSION_ENDED_H

#include <jansson.h>

#include "daemon/session/ticket.h"

#define HF_ENDED_EACH_MAX 32u
#define HF_ENDED_MAX 256u

json_t *hf_ended_one(const struct hf_ticket *ticket);

/* name: a person, also as "NAME as root"; "" = everybody. */
json_t *hf_ended_all(const char *name, uint64_t now_ms, uint64_t longest_ms);

/* Takes in what is sound of more, any JSON value. Whether it was news. */
bool hf_ended_add(json_t *list, const json_t *more, uint64_t now_ms);

bool hf_ended_has(const json_t *list, const struct hf_ticket *ticket);

#endif
