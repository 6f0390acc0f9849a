/*
 * asked.h - the part of a request that does not fit into its head. It follows the head as an item,
 * and every member keeps it until the request is decided.
 */
#ifndef HF_CORE_ASKED_H
#define HF_CORE_ASKED_H

#include "core/message.h"
#include "core/operation/operation.h"
#include "core/patch.h"

#define HF_ASKED_MAX 16U /* requests that wait to be decided */

struct hf_core;
struct hf_event_request;
struct hf_proposal;
struct hf_queued;

struct hf_asked {
    uint8_t origin;
    uint64_t id;
    struct hf_patch_wish wish;
    struct hf_operation_wish operation;
    char words[HF_PATCH_WORDS_MAX]; /* commands, arguments or an error */
};

void hf_asked_send(struct hf_core *core, const struct hf_head *head,
                   const struct hf_event_request *request);
void hf_asked_message(struct hf_core *core, uint8_t node, struct hf_message *message);
/* NULL if newer requests have displaced it. */
const struct hf_asked *hf_asked_find(const struct hf_core *core, const struct hf_queued *queued);
/* Proposes copies of the change, each with a piece of the words and its offset in `number`. */
void hf_propose_words(struct hf_proposal *proposal, const struct hf_change *pattern,
                      const char *words, size_t room);

#endif
