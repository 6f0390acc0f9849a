/* health.h - the answers for balancers and monitors. Pure. */
#ifndef HF_WEB_HEALTH_H
#define HF_WEB_HEALTH_H

#include "web/route.h"

/* serving: the data of that verb; NULL = holdfastd does not answer. Returns the HTTP status;
 * *ret_body is the caller's. */
int hf_web_health(const struct hf_web_route *route, const json_t *serving, json_t **ret_body);

/* Chooses the data for hf_web_health. The members of a replicated instance keep their roles while
 * holdfastd restarts, until the new daemon knows of a change. before: hf_known_before_restart. */
const json_t *hf_web_health_basis(const struct hf_web_route *route, const json_t *serving,
                                  const json_t *before);

#endif
