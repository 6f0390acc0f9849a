/* remedy.h - puts the core's advice (core/assess) into words and commands. */
#ifndef HF_DAEMON_STATUS_REMEDY_H
#define HF_DAEMON_STATUS_REMEDY_H

#include "base/strbuf.h"
#include "core/assess/advice.h"
#include "daemon/status/status.h"

/* The obstacle of a member whose promotion would fail, after retaining the other members. */
#define HF_REMEDY_STUCK "it cannot apply its relay log"
#define HF_REMEDY_FULL "its disk is full"
#define HF_REMEDY_FULL_BYTES (UINT64_C(1) << 20)

#define HF_REMEDY_UNRECORDED                                                                       \
    "too few nodes can write the cluster state. Start more nodes, or check the disk of "           \
    "/var/lib/holdfast on each node."
#define HF_REMEDY_APPLY "Fix the error on the replica (see Apply errors in docs/how-to/mysql.md)."

/* evidence.c */
struct hf_assessment hf_status_assess(const struct hf_status_input *input, uint16_t instance);
/* Whether its node reports that clients cannot use the running server. */
bool hf_status_is_unusable(const struct hf_status_input *input, uint16_t i);

/* Why the member's data could not start as a primary, as its node reports; or NULL. */
const char *hf_remedy_obstacle(const struct hf_status_input *input, uint16_t member);

/* Whether a member of the instance has that obstacle. */
bool hf_remedy_any_has(const struct hf_status_input *input, uint16_t instance, const char *cause);

/* Adds to the warning whether a drifted replica is rebuilt automatically. If not, the hint offers a
 * rebuild that the core advises and accepts. */
void hf_remedy_offer_rebuild(const struct hf_status_input *input, uint16_t replica,
                             json_t *warning);

/* Appends what to do while the advice is to wait for a majority. */
void hf_remedy_say_absent(const struct hf_assessment *a, struct hf_strbuf *hint);

/* Appends a sentence if instance i is waiting for capacity and nothing else prevents its start. */
void hf_remedy_say_room(const struct hf_state *state, uint16_t i, struct hf_strbuf *out);

/* Appends the next step for a group whose primary does not serve, and any loss that it accepts. */
void hf_remedy_advise(const struct hf_status_input *input, uint16_t instance,
                      struct hf_strbuf *hint);

/* Sets the warning's "command" to that step, if it is a command. */
void hf_remedy_attach(const struct hf_status_input *input, uint16_t instance, json_t *warning);

/* Sets the warning's "command", if the advice has one that the core accepts. */
bool hf_remedy_set(const struct hf_status_input *input, json_t *warning, struct hf_advice advice);

/* Appends what a starting or lagging member is doing: "orders@db2 is being copied (21 of 22 MiB)".
 */
void hf_remedy_say_progress(const struct hf_status_input *input, uint16_t member,
                            struct hf_strbuf *out);

/* Sets the "command" that starts a stranded or failed instance, if no replica can replace it. */
void hf_remedy_attach_start(const struct hf_status_input *input, uint16_t instance,
                            json_t *warning);

/* Whether the core accepts the advice in a dry run. */
bool hf_remedy_is_accepted(const struct hf_status_input *input, struct hf_advice advice);

#endif
