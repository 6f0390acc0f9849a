/* members.h - the members of a replicated instance in `status` and `why`. */
#ifndef HF_DAEMON_STATUS_MEMBERS_H
#define HF_DAEMON_STATUS_MEMBERS_H

#include "base/strbuf.h"
#include "daemon/status/status.h"
#include "daemon/words/group.h"

/* ---- members.c ---- */

/* What a member found in its data directory before the first primary was chosen. */
enum hf_holds {
    HF_HOLDS_UNKNOWN,
    HF_HOLDS_NOTHING,
    HF_HOLDS_PRIMARY,
    HF_HOLDS_REPLICA,
    HF_HOLDS_OTHER
};

enum hf_holds hf_member_holds(const struct hf_status_input *input, uint16_t member);

/* "streaming", "building", ...; docs/reference/control-protocol.md lists the words. */
const char *hf_member_state(const struct hf_status_input *input, uint16_t member);

/* Returns a new object with the fields that only members have. */
json_t *hf_member_json(const struct hf_status_input *input, uint16_t member);

/* How many replicas can be synchronized with the nodes that are in service now. */
unsigned hf_members_expected(const struct hf_state *state, uint16_t instance);

/* ---- members_vacant.c ---- */

/* Explains why a group has no primary. Returns whether that needs an administrator. */
bool hf_vacancy_explain(const struct hf_status_input *input, uint16_t group, struct hf_strbuf *text,
                        struct hf_strbuf *hint);
void hf_warn_vacancy(const struct hf_status_input *input, json_t *list, uint16_t group);

/* ---- members_why.c ---- */

/* Turns the answer of `why` for hf_group_server(group) into the answer for the group. */
void hf_members_why(const struct hf_status_input *input, uint16_t group, json_t *why);

#endif
