/* parts.h - a JSON message of any size as side messages of the group (README.md), and back. */
#ifndef HF_DAEMON_ALERTS_PARTS_H
#define HF_DAEMON_ALERTS_PARTS_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#include "base/strbuf.h"

#define HF_PARTS_BYTES_MAX (2u << 20) /* of a whole message */

/* send: 0 or a negative errno. False: not all of it was sent. */
bool hf_parts_send(const json_t *message, int (*send)(void *user, const void *data, size_t length),
                   void *user);

bool hf_parts_are_ours(const void *data, size_t length);

/* begun: what has come of that sender's message; an initialised buffer. Returns the message, the
 * caller's, when this was its last part; else NULL. */
json_t *hf_parts_take(struct hf_strbuf *begun, const void *data, size_t length);

#endif
