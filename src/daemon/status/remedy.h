/* remedy.h - the command that gives a replication group a working primary again. */
#ifndef HF_DAEMON_STATUS_REMEDY_H
#define HF_DAEMON_STATUS_REMEDY_H

#include "base/strbuf.h"
#include "daemon/status/status.h"

/* The obstacle of a member whose promotion would fail, after retaining the other members. */
#define HF_REMEDY_STUCK "it cannot apply its relay log"
#define HF_REMEDY_FULL "its disk is full"
#define HF_REMEDY_FULL_BYTES (UINT64_C(1) << 20)

/* The hint for a replica with an apply error. It takes the replica's name. */
#define HF_REMEDY_APPLY                                                                            \
    "Fix the error on the replica (see Apply errors in docs/concepts/replication.md), or erase "   \
    "and rebuild the replica: holdfast recopy %s"

/* Whether enough nodes are up to record a decision. Otherwise a command needs --force. */
bool hf_remedy_has_majority(const struct hf_state *state);

/* Whether the member is known to have every acknowledged commit, so that it needs no --lose. */
bool hf_remedy_is_lossless(const struct hf_state *state, uint16_t member);

/* Whether the member is a former primary whose data is unchanged since it lost that role. */
bool hf_remedy_is_superseded(const struct hf_state *state, uint16_t member);

/* Whether the member of a replicated instance runs, or will start without an administrator. */
bool hf_remedy_can_run(const struct hf_state *state, uint16_t member);

/* Why the member's data could not start as a primary, as its node reports; or NULL. */
const char *hf_remedy_obstacle(const struct hf_status_input *input, uint16_t member);

/* Whether a member of the instance has that obstacle. */
bool hf_remedy_any_has(const struct hf_status_input *input, uint16_t instance, const char *cause);

/* A replica that a forced failover can promote now, or HF_INSTANCE_NONE. The name of the group's
 * root stands for any replica. */
uint16_t hf_remedy_failover_target(const struct hf_state *state, uint16_t named);

/* Whether the member's data is more complete than the other's, as far as the cluster knows. */
bool hf_remedy_is_ahead(const struct hf_status_input *input, uint16_t member, uint16_t other);

/* The best member to promote while no primary serves, or HF_INSTANCE_NONE. */
uint16_t hf_remedy_candidate(const struct hf_status_input *input, uint16_t instance);

/* Appends the next step for a group whose primary does not serve, and any loss that it accepts. */
void hf_remedy_advise(const struct hf_status_input *input, uint16_t instance,
                      struct hf_strbuf *hint);

/* Sets the warning's "command" to that step, if it is a command. */
void hf_remedy_attach(const struct hf_status_input *input, uint16_t instance, json_t *warning);

/* Sets the warning's "command" to `holdfast ARGUMENTS`, with --force if that is needed. */
__attribute__((format(printf, 3, 4))) void hf_remedy_set(const struct hf_state *state,
                                                         json_t *warning, const char *format, ...);

/* Sets the "command" that starts a stranded or failed instance, if no replica can replace it. */
void hf_remedy_attach_start(const struct hf_status_input *input, uint16_t instance,
                            json_t *warning);

/* Sets the "command" that replaces a running primary without loss. Returns false if none can. */
bool hf_remedy_attach_failover(const struct hf_state *state, uint16_t primary, json_t *warning);

/* Whether the replicas will depose a stalled primary within seconds. A forced failover could then
 * hit its successor. */
bool hf_remedy_failover_is_due(const struct hf_status_input *input, uint16_t primary);

#endif
