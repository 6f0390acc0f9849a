/*
 * decide_patch_request.c - what is asked of a patch run, by people and by the node under work; and
 * what other commands may do to that node.
 */
#include <string.h>

#include "base/planted.h"
#include "core/asked.h"
#include "core/decide_patch.h"
#include "core/decision.h"
#include "core/inside.h"

static void propose_words(struct hf_proposal *proposal, enum hf_patch_op op, const char *words,
                          size_t room)
{
    struct hf_change change = hf_change_make(HF_CHANGE_PATCH, HF_REASON_NONE);
    change.key = op;
    hf_propose_words(proposal, &change, words, room);
}

static enum hf_reason_code start(const struct hf_asked *asked, const struct hf_head *head,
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
static enum hf_reason_code against(const struct hf_state *state, const struct hf_asked *asked)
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
    const struct hf_asked *asked = hf_asked_find(core, queued);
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
