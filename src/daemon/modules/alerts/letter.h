/*
 * letter.h - what a letter says (holdfast-alerts(1) has its fields). Pure, and bounded: of a
 * thousand instances a few are named, and the others counted.
 */
#ifndef HF_DAEMON_MODULES_ALERTS_LETTER_H
#define HF_DAEMON_MODULES_ALERTS_LETTER_H

#include "daemon/modules/alerts/signs.h"

/* What letters are written from. */
struct hf_desk {
    const struct hf_state *state;
    const char *cluster, *node; /* names; of this one */
    uint64_t wall_ms;
    const json_t *items; /* of the sight; for the quorum's book: this node's warnings */
};

/* For struct hf_pen, whose user is a desk: of the cluster's book, and of the quorum's. */
json_t *hf_letter_head(void *desk, const struct hf_watch *watch, uint64_t number);
json_t *hf_letter_body(void *desk, enum hf_letter_kind kind, const struct hf_trouble *trouble,
                       const struct hf_watch *watch, const struct hf_book *book);
json_t *hf_letter_quorum_head(void *desk, const struct hf_watch *watch, uint64_t number);
json_t *hf_letter_quorum_body(void *desk, enum hf_letter_kind kind,
                              const struct hf_trouble *trouble, const struct hf_watch *watch,
                              const struct hf_book *book);

/* What people are shown of a head; and of each sign that is not told yet, a list. The caller's. */
json_t *hf_letter_shown(const json_t *head);
json_t *hf_letter_untold(const struct hf_desk *desk, const struct hf_watch *watch);

/* That of `holdfast alerts test`, which this person gave. */
json_t *hf_letter_test(const struct hf_desk *desk, const char *who);

#endif
