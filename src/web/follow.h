/* follow.h - API requests that follow a long operation, such as a backup, until it ends. */
#ifndef HF_WEB_FOLLOW_H
#define HF_WEB_FOLLOW_H

#include "web/ask.h"
#include "web/visit.h"

/* Removes `follow` from such a request, so that holdfastd answers it at once. Returns false if it
 * has refused the request because too many clients are following. */
bool hf_follow_admit(struct hf_visit *visit);

/* Takes holdfastd's successful answer to that request. Returns false if there is no operation to
 * follow; the caller then sends the answer. */
bool hf_follow_begin(struct hf_visit *visit, struct hf_line answer);

#endif
