/*
 * outages.h - finds the outages of a running primary that ended before an alert could report them.
 *
 * A message needs quorum and the agreement of the nodes, and a short outage can be over by then.
 * History has no record of it, because the server kept running. The primary's node therefore
 * measures each outage, and tells the other nodes afterwards. Pure.
 */
#ifndef HF_DAEMON_MODULES_ALERTS_OUTAGES_H
#define HF_DAEMON_MODULES_ALERTS_OUTAGES_H

#include "daemon/modules/alerts/book.h"
#include "daemon/status/status.h"

struct hf_ended_outage {
    uint64_t since_ms;  /* wall clock */
    uint64_t length_ms; /* without the short breaks; 0 = no outage */
    bool lost_quorum;
};

/* Starts zeroed. */
struct hf_outage_watch {
    uint64_t checked_ms;
    struct hf_primary_outages {
        bool served;         /* in this role, since its start */
        bool reported;       /* an incident was open during the current outage */
        uint64_t stopped_ms; /* when it was last unavailable */
        struct hf_ended_outage current, unreported;
        uint64_t mark_ms; /* of the book that lacks `unreported` */
    } of[HF_INSTANCES_MAX];
};

/* Call once a second. `no_quorum` is the book of the losses of quorum. Returns whether the result
 * of hf_outages_warn has changed. */
bool hf_outages_check(struct hf_outage_watch *watch, const struct hf_status_input *input,
                      const struct hf_book *book, const struct hf_book *no_quorum);

/* Appends an HF_SIGN_PAST_OUTAGE for each outage that the book lacks. */
void hf_outages_warn(const struct hf_outage_watch *watch, const struct hf_status_input *input,
                     json_t *warnings);

#endif
