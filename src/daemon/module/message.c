/* message.c - frames, splits and dispatches the messages of modules.
 *
 *   whole: tag (4 bytes), version 1, JSON
 *   part:  tag (4 bytes), version 2 (1 with always_split), FIRST | LAST, a piece of the JSON
 *
 * A node ignores versions that it does not know, and its core ignores unknown tags.
 */
#include "daemon/module/message.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "daemon/module/module.h"

#define TAG 4U
#define WHOLE_MAX (60000U - TAG - 1)
#define PART_MAX 16384U
#define TOTAL_MAX (4U << 20)

enum { FIRST = 1, LAST = 2 };

static char split_version(const struct hf_module *module)
{
    return module->always_split ? 1 : 2;
}

int hf_message_send_binary(struct hf_host *host, const void *data, size_t length)
{
    int rc = hf_host_send(host, data, length);
    if (rc < 0 && rc != -ENOTCONN)
        hf_log_warning("cannot send a message to the other nodes (type %.4s): %s",
                       (const char *)data, strerror(-rc));
    return rc;
}

bool hf_message_fits(const json_t *json)
{
    return json_dumpb(json, NULL, 0, JSON_COMPACT) <= WHOLE_MAX;
}

bool hf_message_send(struct hf_host *host, const struct hf_module *module, json_t *json)
{
    static char frame[TAG + 1 + WHOLE_MAX];
    HF_ASSERT(module->tag);
    char *text = json_dumps(json, JSON_COMPACT);
    size_t length = text ? strlen(text) : 0;
    bool split = module->always_split || length > WHOLE_MAX;
    size_t header = split ? TAG + 2 : TAG + 1;
    size_t most = split ? PART_MAX : WHOLE_MAX;
    bool sent = length > 0 && length <= TOTAL_MAX;
    if (!sent)
        hf_log_warning("cannot send a message to the other nodes (type %.4s): it is %s",
                       module->tag, length ? "too large" : "invalid");
    memcpy(frame, module->tag, TAG);
    frame[TAG] = (char)(split ? split_version(module) : 1);
    for (size_t at = 0; sent && at < length; at += most) {
        size_t bytes = length - at < most ? length - at : most;
        if (split)
            frame[TAG + 1] = (char)((at ? 0 : FIRST) | (at + bytes < length ? 0 : LAST));
        memcpy(frame + header, text + at, bytes);
        sent = hf_message_send_binary(host, frame, header + bytes) == 0;
    }
    free(text);
    json_decref(json);
    return sent;
}

/* A sender's parts are consecutive. Returns the message after its last part. */
static json_t *reassemble(struct hf_strbuf *parts, char flags, const char *piece, size_t length)
{
    if (flags & FIRST)
        hf_strbuf_clear(parts);
    else if (!parts->length)
        return NULL; /* this node joined after the first part */
    hf_strbuf_add_bytes(parts, piece, length);
    bool fits = hf_strbuf_ok(parts) && parts->length <= TOTAL_MAX;
    if (fits && !(flags & LAST))
        return NULL;
    json_t *json = fits ? json_loadb(parts->data, parts->length, 0, NULL) : NULL;
    hf_strbuf_release(parts);
    hf_strbuf_init(parts);
    return json;
}

bool hf_message_dispatch(struct hf_host *host, unsigned node, const void *data, size_t length)
{
    const char *frame = data;
    for (const struct hf_module *const *each = host->modules; *each && length >= TAG; each++) {
        const struct hf_module *module = *each;
        if (!module->tag || memcmp(frame, module->tag, TAG) != 0)
            continue;
        if (node >= HF_NODES_MAX || length < TAG + 2)
            return true;
        json_t *json = NULL;
        if (module->binary)
            module->binary(host, node, data, length);
        else if (frame[TAG] == split_version(module))
            json =
                reassemble(&host->parts[node], frame[TAG + 1], frame + TAG + 2, length - TAG - 2);
        else if (frame[TAG] == 1)
            json = json_loadb(frame + TAG + 1, length - TAG - 1, 0, NULL);
        if (json)
            module->message(host, node, json);
        json_decref(json);
        return true;
    }
    return false;
}
