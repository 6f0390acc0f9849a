/* asked.c - sends and keeps the long part of a request. */
#include "core/asked.h"

#include <string.h>

#include "core/actions.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/tables.h"

void hf_asked_send(struct hf_core *core, const struct hf_head *head,
                   const struct hf_event_request *request)
{
    struct hf_asked asked = {.wish = request->patch, .operation = request->operation};
    size_t length = request->words ? strlen(request->words) : 0;
    uint8_t bytes[3 * HF_PATCH_WORDS_MAX];
    struct hf_writer_buf out;
    if (length)
        memcpy(asked.words, request->words,
               length < HF_PATCH_WORDS_MAX ? length : HF_PATCH_WORDS_MAX - 1);
    hf_message_begin(&out, bytes, sizeof(bytes), HF_MESSAGE_REQUEST, head);
    hf_message_item(&out, &hf_table_asked, &asked);
    hf_emit_multicast(core, bytes, hf_message_end(&out));
}

void hf_asked_message(struct hf_core *core, uint8_t node, struct hf_message *message)
{
    struct hf_reader_buf item;
    if (!hf_verb_has_words(message->head.verb) || !hf_message_next(message, &item))
        return;
    struct hf_asked *asked = core->asked;
    memmove(asked + 1, asked, (HF_ASKED_MAX - 1) * sizeof(*asked));
    if (!hf_message_read(&item, &hf_table_asked, asked)) {
        memset(asked, 0, sizeof(*asked));
        return;
    }
    asked->origin = node;
    asked->id = message->head.id;
}

const struct hf_asked *hf_asked_find(const struct hf_core *core, const struct hf_queued *queued)
{
    for (unsigned a = 0; a < HF_ASKED_MAX; a++) {
        const struct hf_asked *asked = &core->asked[a];
        if (asked->id == queued->head.id && asked->origin == queued->origin)
            return asked;
    }
    return NULL;
}

void hf_propose_words(struct hf_proposal *proposal, const struct hf_change *pattern,
                      const char *words, size_t room)
{
    size_t length = strlen(words) < room ? strlen(words) : room - 1;
    for (size_t at = 0; at < length; at += HF_PATH_MAX - 1) {
        struct hf_change change = *pattern;
        change.number = at;
        memcpy(change.text, words + at, length - at < HF_PATH_MAX ? length - at : HF_PATH_MAX - 1);
        hf_propose(proposal, &change);
    }
}
