#include "daemon/modules/facts/gather.h"

#include <errno.h>
#include <stdlib.h>

#include "base/assert.h"
#include "daemon/modules/facts/impl.h"

static int send_one(struct hf_gather *gather, const struct hf_gather_message *message)
{
    uint8_t data[HF_GATHER_MESSAGE_MAX];
    return gather->options.send(gather->options.user, data, hf_gather_write(message, data));
}

int hf_gather_send(struct hf_gather *gather, const struct hf_gather_message *message)
{
    if (message->type != HF_GATHER_ASK || message->length <= HF_GATHER_ASK_BYTES)
        return send_one(gather, message);
    struct hf_gather_message part = {.type = HF_GATHER_ASK_PART, .id = message->id};
    int r = 0;
    part.parts = (uint16_t)((message->length - 1) / HF_GATHER_ASK_BYTES + 1);
    for (size_t at = 0; r >= 0 && part.part < part.parts; at += part.length, part.part++) {
        part.bytes = message->bytes + at;
        part.length = part.part + 1 < part.parts ? HF_GATHER_ASK_BYTES : message->length - at;
        r = send_one(gather, &part);
    }
    return r;
}

static void reset_question(struct hf_gather_question *question, uint64_t id)
{
    if (question->id)
        hf_strbuf_release(&question->text);
    *question = (struct hf_gather_question){.id = id};
    hf_strbuf_init(&question->text);
}

static void take_ask_part(struct hf_gather *gather, unsigned node,
                          const struct hf_gather_message *part)
{
    struct hf_gather_question *question = &gather->questions[node];
    if (part->part == 0)
        reset_question(question, part->id);
    if (part->id != question->id || part->part != question->next)
        return;
    hf_strbuf_add_bytes(&question->text, (const char *)part->bytes, part->length);
    if (++question->next < part->parts)
        return;
    struct hf_gather_message whole = {.type = HF_GATHER_ASK,
                                      .id = part->id,
                                      .bytes = (const uint8_t *)question->text.data,
                                      .length = question->text.length};
    if (hf_strbuf_ok(&question->text))
        hf_gather_be_asked(gather, &whole);
    reset_question(question, 0);
}

bool hf_gather_message(struct hf_gather *gather, unsigned node, const void *data, size_t length)
{
    struct hf_gather_message message;
    if (!hf_gather_is_ours(data, length))
        return false;
    if (node >= HF_NODES_MAX || !hf_gather_read(data, length, &message))
        return true; /* of a version to come: not for us */
    switch ((enum hf_gather_type)message.type) {
    case HF_GATHER_ASK:
        hf_gather_be_asked(gather, &message);
        return true;
    case HF_GATHER_ASK_PART:
        take_ask_part(gather, node, &message);
        return true;
    case HF_GATHER_TRY:
        hf_gather_be_asked_to_try(gather, &message);
        return true;
    case HF_GATHER_HEARD:
        hf_gather_take_heard(gather, node, &message);
        return true;
    case HF_GATHER_PART:
        hf_gather_take_part(gather, node, &message);
        if (node == gather->options.self)
            hf_gather_was_sent(gather, &message);
        return true;
    }
    return true;
}

void hf_gather_members(struct hf_gather *gather, uint64_t members)
{
    hf_gather_asks_members(gather, members);
    if (!members)
        hf_gather_answer_drop(gather);
}

static void set_unless(uint32_t *value, uint32_t otherwise)
{
    if (*value == 0)
        *value = otherwise;
}

int hf_gather_new(uv_loop_t *loop, const struct hf_gather_options *options, struct hf_gather **ret)
{
    HF_ASSERT(options->send && options->answer && options->name && options->self < HF_NODES_MAX);
    struct hf_gather *gather = calloc(1, sizeof(*gather));
    if (!gather)
        return -ENOMEM;
    gather->loop = loop;
    gather->options = *options;
    set_unless(&gather->options.wait_ms, HF_GATHER_WAIT_MS);
    set_unless(&gather->options.heard_ms, HF_GATHER_HEARD_MS);
    set_unless(&gather->options.tell_ms, HF_GATHER_TELL_MS);
    set_unless(&gather->options.program_ms, HF_GATHER_PROGRAM_MS);
    hf_gather_answer_init(gather);
    hf_gather_asks_init(gather);
    *ret = gather;
    return 0;
}

static void timer_closed(uv_handle_t *handle)
{
    struct hf_gather_ask *ask = handle->data;
    struct hf_gather *gather = ask->gather;
    HF_ASSERT(gather->closing > 0);
    if (--gather->closing == 0)
        free(gather);
}

void hf_gather_free(struct hf_gather *gather)
{
    if (!gather)
        return;
    hf_gather_answer_end(gather);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        reset_question(&gather->questions[n], 0);
    gather->closing = HF_GATHER_ASKS;
    for (unsigned k = 0; k < HF_GATHER_ASKS; k++) {
        hf_gather_forget(&gather->asks[k]);
        uv_close((uv_handle_t *)&gather->asks[k].timer, timer_closed);
    }
}
