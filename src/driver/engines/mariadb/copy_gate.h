/*
 * copy_gate.h - lets only the replicas of the commit rule acknowledge.
 *
 * The server counts acknowledgements from any replica. With three or more members, each replica
 * therefore has a login of its own, and acknowledges only with that. The primary locks the logins
 * of the replicas outside the rule, and ends their sessions. Those replicas continue
 * asynchronously with the common login. The locks outlast holdfastd on either side.
 *
 * The two sides signal through named locks on the primary:
 *   "admit"     held by the primary's stream: this member's login is unlocked
 *   "rule"      the same: the primary is promoted
 *   "proved"    the same: a commit has met the current rule; the holder's session id is the token
 *   "near"      the same: every replica keeps up, so no member needs older binary logs
 *   "donor"     held by a replica from whose binary log another one can catch up
 *   "has"       with that token, held by a replica that has synced all log up to then
 *   "progress"  held briefly by a replica that is receiving
 *   "level"     with the session id of "rule", held briefly by a MySQL replica that has everything
 */
#ifndef HF_DRIVER_MARIADB_COPY_GATE_H
#define HF_DRIVER_MARIADB_COPY_GATE_H

#include "driver/engines/mariadb/copy.h"

#define HF_GATE_LOGIN "sync"
#define HF_GATE_LOGINS "'holdfast\\_sync\\_%'" /* a pattern for LIKE */
#define HF_GATE_RULE "'holdfast_rule'"
#define HF_GATE_NEAR "'holdfast_near'"
#define HF_GATE_PROVED "'holdfast_proved'"

/* Member 0 is the group. */
static inline bool hf_gate_applies(const struct hf_driver_copy *copy)
{
    return copy->replicated && copy->count > 3;
}

/* How many acknowledgements a commit needs. */
unsigned hf_gate_needed(const struct hf_driver_copy *copy);

/* The members that may acknowledge. None may if the server cannot count as many as are needed. */
uint8_t hf_gate_admitted(const struct hf_driver_request *request);

/* The login or the lock of member k, such as holdfast_admit_3. It needs no quoting. */
struct hf_gate_name {
    char text[48];
};
struct hf_gate_name hf_gate_name(const struct hf_driver_copy *copy, unsigned k, const char *what);

/* The common login, or this member's own if it acknowledges. The caller wipes *ret. */
int hf_gate_login(const struct hf_driver_request *request, bool acknowledges,
                  struct hf_credentials *ret, struct hf_error *error);

/* Appends the lines of an init_file that set up the logins before the server admits anybody. */
void hf_gate_add_init(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Does that on a running server, and ends the sessions of locked logins. Every member has all
 * logins, so that a statement about one of them replicates. `own` must be open. */
bool hf_gate_apply(struct hf_mariadb *own, const struct hf_driver_request *request);

/* On a replica: whether it should acknowledge. Also ends its old senders, where that is needed.
 * `source` is a session with the common login, or NULL if the primary does not answer. */
bool hf_gate_enter(const struct hf_driver_request *request, MYSQL *source);

/* Whether a replica is set up with the login that must not acknowledge. */
bool hf_gate_bars(const struct hf_driver_request *request, const struct hf_replica *replica);

#endif
