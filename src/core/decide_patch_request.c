/*
 * decide_patch_request.c - what is asked of a patch run, by people and by the node under work; and
 * what other commands may do to that node.
 *
 * What does not fit into the head of a REQUEST follows it as an item, which every member keeps.
 */
#include <string.h>

#include "base/planted.h"
#include "core/actions.h"
#include "core/decide_patch.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/tables.h"

void hf_patch_send(struct hf_core *core, const struct hf_head *head,
                   const struct hf_event_request *request)
{
    struct hf_patch_asked asked = {.wish = request->patch};
    size_t length = request->words ? strlen(request->words) : 0;
    uint8_t bytes[2 * HF_PATCH_WORDS_MAX];
    struct hf_writer_buf out;
    if (length)
        memcpy(asked.words, request->words,
               length < HF_PATCH_WORDS_MAX ? length : HF_PATCH_WORDS_MAX - 1);
    hf_message_begin(&out, bytes, sizeof(bytes), HF_MESSAGE_REQUEST, head);
    hf_message_item(&out, &hf_table_patch_asked, &asked);
    hf_emit_multicast(core, bytes, hf_message_end(&out));
}

void hf_patch_message(struct hf_core *core, uint8_t node, struct hf_message *message)
{
    struct hf_reader_buf item;
    if (message->head.verb != HF_VERB_PATCH || !hf_message_next(message, &item))
        return;
    struct hf_patch_asked *asked = core->patch_asked;
    memmove(asked + 1, asked, (HF_PATCH_ASKED_MAX - 1) * sizeof(*asked));
    if (!hf_message_read(&item, &hf_table_patch_asked, asked)) {
        memset(asked, 0, sizeof(*asked));
        return;
    }
    asked->origin = node;
    asked->id = message->head.id;
}

static const struct hf_patch_asked *asked_by(const struct hf_core *core,
                                             const struct hf_queued *queued)
{
    for (unsigned a = 0; a < HF_PATCH_ASKED_MAX; a++) {
        const struct hf_patch_asked *asked = &core->patch_asked[a];
        if (asked->id == queued->head.id && asked->origin == queued->origin)
            return asked;
    }
    return NULL;
}

static void propose_words(struct hf_proposal *proposal, enum hf_patch_op op, const char *words,
                          size_t room)
{
    size_t length = strlen(words) < room ? strlen(words) : room - 1;
    for (size_t at = 0; at < length; at += HF_PATH_MAX - 1) {
        struct hf_change change = hf_change_make(HF_CHANGE_PATCH, HF_REASON_NONE);
        change.key = op;
        change.number = at;
        memcpy(change.text, words + at, length - at < HF_PATH_MAX ? length - at : HF_PATH_MAX - 1);
        hf_propose(proposal, &change);
    }
}

static enum hf_reason_code start(const struct hf_patch_asked *asked, const struct hf_head *head,
                                 struct hf_change *change)
{
    const struct hf_patch_terms *terms = &asked->wish.terms;
    const uint32_t given[HF_TIMINGS] = {terms->reboot, terms->despite,  terms->from_min,
                                        terms->to_min, terms->reboot_s, terms->update_s};
    memcpy(change->timings, given, sizeof(given));
    memcpy(change->text, head->text, sizeof(head->text));
    return HF_REASON_PATCH_BEGUN;
}

/* HF_REASON_NONE: nothing speaks against it. */
static enum hf_reason_code against(const struct hf_state *state, const struct hf_patch_asked *asked)
{
    const struct hf_patch_run *run = &state->patch;
    if (!asked)
        return HF_REASON_TOO_MANY_REQUESTS;
    const struct hf_patch_wish *wish = &asked->wish;
    if (state->format < HF_FORMAT_SECOND)
        return HF_REASON_PATCH_FORMAT;
    if (wish->op > HF_PATCH_OP_SAY || !hf_patch_terms_valid(&wish->terms))
        return HF_REASON_UNKNOWN_COMMAND;
    if (wish->op == HF_PATCH_OP_START)
        return hf_patch_is_open(run) ? HF_REASON_PATCH_OPEN : HF_REASON_NONE;
    if (wish->op == HF_PATCH_OP_SAY)
        return hf_patch_awaits(state, asked->origin) && wish->order == run->order && wish->outcome
                   ? HF_REASON_NONE
                   : HF_REASON_UNCHANGED;
    if (!hf_patch_is_open(run))
        return HF_REASON_PATCH_NONE;
    bool goes = run->state == HF_PATCH_RUNNING && !run->paused;
    bool same = wish->op == HF_PATCH_OP_PAUSE
                    ? !goes
                    : wish->op == HF_PATCH_OP_RESUME && goes && !wish->terms.despite;
    return same ? HF_REASON_UNCHANGED : HF_REASON_NONE;
}

void hf_decide_patch(struct hf_core *core, const struct hf_queued *queued,
                     struct hf_proposal *proposal, struct hf_change *change)
{
    static const uint16_t reasons[] = {[HF_PATCH_OP_PAUSE] = HF_REASON_PATCH_PAUSED,
                                       [HF_PATCH_OP_RESUME] = HF_REASON_PATCH_RESUMED,
                                       [HF_PATCH_OP_ABORT] = HF_REASON_PATCH_ABORTED,
                                       [HF_PATCH_OP_SAY] = HF_REASON_PATCH_SAID};
    const struct hf_patch_asked *asked = asked_by(core, queued);
    enum hf_reason_code code = against(&core->state, asked);
    change->origin = queued->origin;
    change->request = queued->head.id;
    if (code != HF_REASON_NONE || !asked) {
        change->type = code == HF_REASON_UNCHANGED ? HF_CHANGE_NOTED : HF_CHANGE_REFUSED;
        change->reason = hf_reason_node(code, core->config.node);
        hf_propose(proposal, change);
        return;
    }
    uint8_t op = asked->wish.op;
    change->type = HF_CHANGE_PATCH;
    change->key = op;
    change->number = op == HF_PATCH_OP_SAY ? asked->wish.outcome : asked->wish.terms.despite;
    change->reason.code =
        op == HF_PATCH_OP_START ? (uint16_t)start(asked, &queued->head, change) : reasons[op];
    if (op == HF_PATCH_OP_ABORT)
        hf_patch_leave_node(core, proposal);
    hf_propose(proposal, change);
    if (op == HF_PATCH_OP_START)
        propose_words(proposal, HF_PATCH_OP_COMMANDS, asked->words, HF_PATCH_WORDS_MAX);
    if (op == HF_PATCH_OP_SAY)
        propose_words(proposal, HF_PATCH_OP_DETAIL, asked->words, HF_PATCH_DETAIL_MAX);
}

bool hf_patch_answers(const struct hf_state *state, const struct hf_head *head,
                      struct hf_change *change)
{
    const struct hf_patch_run *run = &state->patch;
    enum hf_patch_step step = hf_patch_step_now(run);
    if (!hf_patch_is_open(run) || run->node == HF_NODE_NONE || head->node != run->node)
        return false;
    if (head->verb == HF_VERB_DRAIN && run->drained) {
        change->type = HF_CHANGE_PATCH;
        change->key = HF_PATCH_OP_KEEP;
        change->node = run->node;
        change->reason = hf_reason_node(HF_REASON_PATCH_KEPT, run->node);
        return true;
    }
    bool out = step >= HF_PATCH_DRAINING && step <= HF_PATCH_CHECKING;
    bool takes = head->verb == HF_VERB_REMOVE ||
                 (head->verb == HF_VERB_RESUME && !HF_PLANTED(PATCH_RESUMED_EARLY));
    if (run->state != HF_PATCH_RUNNING || !out || !takes)
        return false;
    change->type = HF_CHANGE_REFUSED;
    change->reason = hf_reason_node(HF_REASON_PATCH_HOLDS, run->node);
    return true;
}
