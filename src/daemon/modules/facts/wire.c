#include "daemon/modules/facts/wire.h"

#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "core/limits.h"

static const uint8_t magic[4] = {'H', 'F', 'S', 'F'};
#define VERSION 1
#define HEARD_BYTES 16u
#define MEMBERS_BYTES 8u

bool hf_gather_is_ours(const void *data, size_t length)
{
    return length >= sizeof(magic) && memcmp(data, magic, sizeof(magic)) == 0;
}

static bool is_sound(const struct hf_gather_message *message)
{
    switch ((enum hf_gather_type)message->type) {
    case HF_GATHER_ASK:
        return message->id != 0 && message->length <= HF_GATHER_ASK_BYTES;
    case HF_GATHER_ASK_PART:
        return message->id != 0 && message->length <= HF_GATHER_ASK_BYTES &&
               message->part < message->parts && message->parts <= HF_GATHER_PARTS_MAX;
    case HF_GATHER_HEARD:
        return message->id != 0 && message->reading != 0;
    case HF_GATHER_PART:
        return message->id != 0 && message->parts <= HF_GATHER_PARTS_MAX &&
               message->length <= HF_GATHER_PART_BYTES &&
               (message->parts == 0 ? message->part == 0 : message->part < message->parts);
    case HF_GATHER_TRY:
        return message->id != 0 && message->members != 0 && message->length > 0 &&
               message->length < HF_NAME_MAX && !memchr(message->bytes, 0, message->length);
    }
    return false;
}

bool hf_gather_read(const void *data, size_t length, struct hf_gather_message *ret)
{
    const uint8_t *bytes = data;
    if (!hf_gather_is_ours(data, length) || length < HF_GATHER_HEADER || bytes[4] != VERSION)
        return false;
    const uint8_t *body = bytes + HF_GATHER_HEADER;
    *ret = (struct hf_gather_message){.type = bytes[5], .id = hf_little_get(bytes + 12, 8)};
    length -= HF_GATHER_HEADER;
    if (ret->type == HF_GATHER_ASK) {
        ret->bytes = body;
        ret->length = length;
    } else if (ret->type == HF_GATHER_HEARD && length >= HEARD_BYTES) {
        ret->clock_ms = hf_little_get(body, 8);
        ret->reading = hf_little_get(body + 8, 8);
    } else if (ret->type == HF_GATHER_PART || ret->type == HF_GATHER_ASK_PART) {
        ret->part = (uint16_t)hf_little_get(bytes + 6, 2);
        ret->parts = (uint16_t)hf_little_get(bytes + 8, 2);
        ret->bytes = body;
        ret->length = length;
    } else if (ret->type == HF_GATHER_TRY && length >= MEMBERS_BYTES) {
        ret->members = hf_little_get(body, 8);
        ret->bytes = body + MEMBERS_BYTES;
        ret->length = length - MEMBERS_BYTES;
    }
    return is_sound(ret);
}

size_t hf_gather_write(const struct hf_gather_message *message, uint8_t *data)
{
    HF_ASSERT(is_sound(message));
    memset(data, 0, HF_GATHER_HEADER);
    memcpy(data, magic, sizeof(magic));
    data[4] = VERSION;
    data[5] = message->type;
    hf_little_put(data + 6, 2, message->part);
    hf_little_put(data + 8, 2, message->parts);
    hf_little_put(data + 12, 8, message->id);
    if (message->type == HF_GATHER_HEARD) {
        hf_little_put(data + HF_GATHER_HEADER, 8, message->clock_ms);
        hf_little_put(data + HF_GATHER_HEADER + 8, 8, message->reading);
        return HF_GATHER_HEADER + HEARD_BYTES;
    }
    size_t at = HF_GATHER_HEADER;
    if (message->type == HF_GATHER_TRY) {
        hf_little_put(data + at, 8, message->members);
        at += MEMBERS_BYTES;
    }
    if (message->length)
        memcpy(data + at, message->bytes, message->length);
    return at + message->length;
}
