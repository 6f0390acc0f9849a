/* serve.h - a port, and who answers each kind of request on it. */
#ifndef HF_WEB_SERVE_H
#define HF_WEB_SERVE_H

#include "web/web.h"

/* instance: what health checks without a name refer to, or NULL; it must stay valid. Returns 0, or
 * a negative errno with a text. */
int hf_web_listen(struct hf_web *web, uint16_t port, bool tls, const char *instance,
                  struct hf_error *error);

#endif
