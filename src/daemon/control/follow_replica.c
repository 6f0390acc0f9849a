/* follow_replica.c - the end conditions of promote and recopy. */
#include <stdio.h>

#include "base/error.h"
#include "daemon/control/copy_verbs.h"
#include "daemon/status/copies.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

static json_t *done(const struct hf_state *state, uint16_t i, const char *text)
{
    return hf_control_ok(json_pack("{s:o, s:o, s:o}", "text", hf_control_text(text), "instance",
                                   hf_json_instance(&state->spec, i), "node",
                                   hf_json_node(&state->spec, state->instances[i].owner)));
}

static json_t *promoted(const struct hf_control_follow *follow, const struct hf_state *state)
{
    uint16_t i = follow->instance;
    const char *former = state->spec.instances[follow->leader].name;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "%s is the primary, on %s at %s", state->spec.instances[i].name,
                   hf_name_node(&state->spec, state->instances[i].owner),
                   hf_family_address(state, i));
    if (follow->leader != i && state->instances[follow->leader].copy.role == HF_COPY_KEPT)
        hf_strbuf_addf(
            &text,
            "; the data of %s is retained; run 'holdfast rebuild %s' to rebuild it as a replica",
            former, former);
    else if (follow->leader != i)
        hf_strbuf_addf(&text,
                       "; %s is now a replica, and holdfast status shows when it is synchronized",
                       former);
    return done(state, i, text.data);
}

json_t *hf_copy_verb_end(const struct hf_control_follow *follow, const struct hf_state *state)
{
    bool promotes = follow->verb == HF_CONTROL_PROMOTE;
    uint16_t i = follow->instance;
    uint16_t leader = hf_copy_leader(state, i);
    const struct hf_instance_state *now = &state->instances[i];
    const char *name = state->spec.instances[i].name;
    char text[HF_ERROR_TEXT_MAX];
    if (state->instances[leader].copy.turn != HF_TURN_NONE)
        return NULL;
    if (promotes && leader != i) {
        const struct hf_history_record *stayed = hf_copies_newest(state, leader, HF_COPY_STAY);
        char why[HF_ERROR_TEXT_MAX] = "";
        if (stayed)
            (void)hf_reason_text(&stayed->reason, &state->spec, why, sizeof(why));
        (void)snprintf(text, sizeof(text),
                       "For details, run `holdfast why %s`. If the primary is hung or unreachable, "
                       "run: holdfast promote %s --failover",
                       name, name);
        return hf_control_errorf("not-promoted", text, "%s was not promoted; %s is the primary%s%s",
                                 name, state->spec.instances[leader].name, why[0] ? "; " : "", why);
    }
    if (!now->wanted || (hf_gave_up(now) && state->index > follow->decisions + 1))
        return hf_control_follow_failed(state, i);
    if (now->phase != HF_ONLINE || now->goal != HF_GOAL_RUN)
        return NULL;
    if (promotes)
        return promoted(follow, state);
    (void)snprintf(text, sizeof(text), "%s was rebuilt and is replicating from %s", name,
                   leader == i ? "the other site" : state->spec.instances[leader].name);
    return done(state, i, text);
}
