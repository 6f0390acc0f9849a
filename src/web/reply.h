/* reply.h - an answer to a visit, with the headers that every one has. */
#ifndef HF_WEB_REPLY_H
#define HF_WEB_REPLY_H

#include "web/visit.h"

#define HF_WEB_JSON "application/json"

const char *hf_visit_header(const struct hf_visit *visit, const char *name); /* NULL = none */
void hf_reply_header(struct hf_visit *visit, const char *name, const char *value);

/* Those of every answer; a content policy that was set before stays. */
void hf_reply_headers(struct hf_visit *visit, const char *type);

/* Where the body is put before hf_reply. */
struct evbuffer *hf_reply_body(struct hf_visit *visit);
void hf_reply(struct hf_visit *visit, int status, const char *type);

/* These take over json. The second: an answer as the control socket's, with the status of its code.
 */
void hf_reply_json(struct hf_visit *visit, int status, json_t *json);
void hf_reply_answer(struct hf_visit *visit, json_t *json);

#endif
