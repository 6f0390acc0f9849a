/* promote.h - the checks of `promote` and `demote`, for copy_verbs.c. */
#ifndef HF_DAEMON_CONTROL_PROMOTE_H
#define HF_DAEMON_CONTROL_PROMOTE_H

#include "daemon/control/parse.h"
#include "daemon/status/copies.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

/* A promote, demote or recopy request while it is being checked. */
struct hf_copy_ask {
    const struct hf_status_input *input;
    const struct hf_state *state;
    const struct hf_control_request *request;
    struct hf_event_request *event;
    uint16_t i, leader;
    const struct hf_instance_state *one, *lead;
    const char *name, *lead_name, *site;
    struct hf_strbuf text; /* what it would do */
    struct hf_loss loss;   /* typed: what has to be said back; "" = nothing */
    bool swaps_sites;      /* without a loss, which the core cannot know */
    struct hf_assessment assessment;
    bool settles;        /* in a moment the other site may be heard otherwise */
    uint64_t rested_ms;  /* of a swap: the other site said then that it takes no writes */
    bool estimated;      /* any text that covers the loss is accepted */
    bool source_stopped; /* the other site has shut down cleanly, and all its log is here */
    bool unchanged;
};

static inline json_t *hf_ask_refuse(const struct hf_copy_ask *ask, enum hf_reason_code code,
                                    uint16_t other)
{
    struct hf_reason reason = hf_reason_make(code);
    reason.instance = other;
    return hf_control_refusal(&reason, &ask->state->spec, ask->i);
}

/* Returns a refusal, or NULL after setting the text, the loss and the event. */
json_t *hf_promote_check(struct hf_copy_ask *ask);

/* Adds "caveats" and "failover" to the data or the error of the answer. */
void hf_promote_describe(const struct hf_copy_ask *ask, json_t *part);

/* Append to the text: the possible loss, which also sets it; what is wrong with the data. */
void hf_promote_say_loss(struct hf_copy_ask *ask);
void hf_promote_say_condition(struct hf_copy_ask *ask);

/* promote_site.c: hf_promote_check for a promotion that replaces the other site. */
json_t *hf_promote_site(struct hf_copy_ask *ask);
/* Replaces the name of a standby, or of an instance that waits for the other site, with a member.
 * Returns a refusal or NULL. */
json_t *hf_promote_choose_member(struct hf_copy_ask *ask);

/* demote.c: returns a refusal, or NULL after setting the text and the event. */
json_t *hf_demote_check(struct hf_copy_ask *ask);

#endif
