/* copies.h - what people are told of families (core/replication/group.h), by the state and
 * daemon/modules/replica_stats. */
#ifndef HF_DAEMON_STATUS_COPIES_H
#define HF_DAEMON_STATUS_COPIES_H

#include "base/finding_wire.h"
#include "base/json.h"
#include "base/strbuf.h"
#include "core/assess/assess.h"
#include "daemon/status/status.h"

#define HF_FIGURES_AGAIN_MS 5000u /* figures that stay as they are are told again then */

/* ---- copies.c ---- */

/* The figures of a member's data and role, however old; those that hold now. Borrowed; NULL = none.
 */
const json_t *hf_copies_last(const struct hf_status_input *input, uint16_t instance);
/* Whether the figures are recent, and from the instance's current assignment. */
bool hf_copies_are_current(const struct hf_status_input *input, uint16_t instance,
                           const json_t *figures);
const json_t *hf_copies_now(const struct hf_status_input *input, uint16_t instance);

/* What its driver says is amiss now; "" = nothing. */
const char *hf_copies_amiss(const struct hf_status_input *input, uint16_t instance);

/* The settings in which a MariaDB or MySQL replica differs from its primary, or NULL. */
const char *hf_copies_differences(const struct hf_status_input *input, uint16_t instance);

/* Whether a replica is connected to its primary, as far as both know. */
bool hf_copies_streaming(const struct hf_status_input *input, uint16_t instance);

/* Whether a replica receives old log after connecting. It confirms no commit until it streams. */
bool hf_copies_catching_up(const struct hf_status_input *input, uint16_t instance);
/* The replica advances through its relay log, and connects to the primary afterwards. */
bool hf_copies_applies_first(const struct hf_status_input *input, uint16_t instance);

/* Whether the server has come online so recently that the statistics might not show it yet. */
bool hf_copies_just_started(const struct hf_status_input *input, uint16_t instance);

/* What its start waits for, or how far it is; "" = nothing is told. */
const char *hf_copies_start_text(const struct hf_status_input *input, uint16_t instance);
struct hf_finding hf_copies_start_progress(const struct hf_status_input *input, uint16_t instance);

/* How many are to be safe: none where only another site follows. */
unsigned hf_copies_to_be_safe(const struct hf_state *state, uint16_t instance);
/* How many of its family are safe, and the first of them, one that runs if there is one. */
unsigned hf_copies_safe(const struct hf_state *state, uint16_t instance, uint16_t *ret_first);

/* Whether a leader's server is meant to run, also while it gives way. */
bool hf_copies_wanted(const struct hf_instance_state *instance);

/* Appends why a copy is not safe. */
void hf_copies_say_unsafe(const struct hf_status_input *input, uint16_t instance,
                          struct hf_strbuf *out);

/* What a promotion of this replica would lose or change: an array of {code, text}. */
json_t *hf_copies_caveats(const struct hf_status_input *input, uint16_t instance);

/* The primary's failover slots that this running replica is not known to have; "" = none. */
const char *hf_copies_missing_slots(const struct hf_status_input *input, uint16_t instance);

/* Whether the replica and its primary both report this checksum, with different values. */
bool hf_copies_differ(const struct hf_status_input *input, uint16_t instance, const char *key);

/* "copy.lag" of a replica. At a standby, it is the lag behind the other site. */
json_t *hf_copies_lag_json(const struct hf_status_input *input, uint16_t instance);

/* "copy" of an instance in status and why; null: it is in no family. */
json_t *hf_copies_json(const struct hf_status_input *input, uint16_t instance);

/* Adds who serves in its place to the answer of a command that named a root which does not lead. */
json_t *hf_copies_tell_leader(const struct hf_state *state, uint16_t instance, json_t *answer);

/* ---- copies_loss.c ---- */

/* What may be missing if a member that is not safe serves from now on. */
struct hf_loss {
    uint64_t after_ms;       /* it has all that was acknowledged until then; 0 = not known */
    uint64_t seconds;        /* at most; 0 = not known */
    uint64_t transactions;   /* as far as they were counted; 0 = not known */
    char typed[HF_NAME_MAX]; /* all that in words, which stay the same while its source is down */
};

/* ret->typed is empty if nothing can be missing. */
void hf_copies_loss(const struct hf_status_input *input, uint16_t instance, struct hf_loss *ret);

/* Whether an earlier text accepts at least this loss. The estimate improves when a member starts.
 */
bool hf_loss_is_covered(const struct hf_loss *loss, const char *accepted);

/* If both servers crash, the replica counts as synchronized until it tries to restart. Returns the
 * kind of tables that may have lost rows, or NULL if the primary is known to have none. */
const char *hf_copies_tables_at_risk(const struct hf_status_input *input, uint16_t instance);

/* ---- copies_warn.c ---- */

void hf_warn_copies(const struct hf_status_input *input, json_t *list, uint16_t instance);

/* ---- commits_wait.c ---- */

/* Returns whether it added a warning. */
bool hf_warn_commits_wait(const struct hf_status_input *input, json_t *list, uint16_t primary);

/* ---- copies_why.c ---- */

/* Adds "copy", with a "story" of sentences, to the answer of why. */
void hf_copies_why(const struct hf_status_input *input, uint16_t instance, json_t *why);

/* Of a primary that is not served: why no copy takes its place, and the way on. False: that is not
 * the question. */
bool hf_copies_say_unpromoted(const struct hf_status_input *input, uint16_t instance,
                              struct hf_strbuf *text, struct hf_strbuf *hint);

#endif
