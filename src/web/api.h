/* api.h - what takes a session: holdfastd says whose it is, each time. */
#ifndef HF_WEB_API_H
#define HF_WEB_API_H

#include "web/visit.h"

/* Calls go_on when the visit's session is good; else it gets the refusal. */
void hf_web_logged_in(struct hf_visit *visit, void (*go_on)(struct hf_visit *visit));

/* Answers a route of the kind HF_WEB_CALL. */
void hf_web_call(struct hf_visit *visit);

#endif
