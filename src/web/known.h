/*
 * known.h - what this node serves, and which nodes there are: the answer to `serving`, kept for a
 * fifth of a second. So any number of balancers costs holdfastd ten questions a second at most, and
 * none costs it nothing.
 */
#ifndef HF_WEB_KNOWN_H
#define HF_WEB_KNOWN_H

#include "web/visit.h"

/* Calls go_on, now or within a second, when the following are as fresh as can be. */
void hf_known_then(struct hf_visit *visit, void (*go_on)(struct hf_visit *visit));

/* NULL: holdfastd does not answer. */
const json_t *hf_known_serving(void);

/* The last answer of the previous holdfastd, while the other nodes still wait for its restart
 * (timings.daemon_grace). Otherwise NULL. */
const json_t *hf_known_before_restart(void);

/* [{"name","url","self"}], as it was last heard; the caller's. */
json_t *hf_known_peers(const struct hf_web *web);

/* Whether that is a page of one of the nodes. */
bool hf_known_origin(const struct hf_web *web, const char *origin);

#endif
