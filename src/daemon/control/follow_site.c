/* follow_site.c - the end conditions of `demote`, and of commands on a standby. */
#include "daemon/control/follow_site.h"

#include <stdio.h>

#include "base/error.h"
#include "base/warning_code.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/other_site.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define ANSWER_MS 30000U /* the command ends then, but the instance keeps waiting for the site */

static const char *name_of(const struct hf_state *state, uint16_t i)
{
    return state->spec.instances[hf_group_of(state, i)].name;
}

/* Takes over the text. */
static json_t *done(const struct hf_state *state, uint16_t leader, json_t *text)
{
    return hf_control_ok(json_pack("{s:o, s:s, s:o}", "text", text, "instance",
                                   name_of(state, leader), "node",
                                   hf_json_node(&state->spec, state->instances[leader].owner)));
}

static bool runs(const struct hf_instance_state *now)
{
    return now->phase == HF_ONLINE && now->goal == HF_GOAL_RUN;
}

static json_t *not_demoted(const struct hf_control_follow *follow, const struct hf_state *state)
{
    const struct hf_history_record *stayed = hf_copies_newest(state, follow->leader, HF_COPY_STAY);
    const char *name = name_of(state, follow->leader);
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint), "For details, run: holdfast why %s", name);
    return hf_control_errorf("not-demoted", hint,
                             "%s was not demoted, and this site is still the primary site: %s",
                             name,
                             stayed && stayed->index > follow->decisions
                                 ? "the demotion was rolled back because the primary did not "
                                   "confirm a clean shutdown"
                                 : "it was promoted again in the meantime");
}

static json_t *not_taken_over(const struct hf_state *state, uint16_t leader)
{
    const char *name = name_of(state, leader);
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint),
                   "The switchover still finishes if that site can. Run `holdfast status` there. "
                   "Only if that site is off, cancel the switchover here: holdfast promote %s",
                   name);
    return hf_control_errorf(hf_warning_name(HF_WARNING_NO_PRIMARY), hint,
                             "%s is demoted, but the other site (%s) is not known to accept writes",
                             name, hf_other_site_addresses(state, leader).text);
}

/* A failed member starts again only with the decision that follows the command. */
static json_t *failure_of(const struct hf_control_follow *follow,
                          const struct hf_status_input *input, uint16_t leader)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[leader];
    bool retries = state->index <= follow->decisions + 1;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&text);
    hf_strbuf_init(&hint);
    if (hf_copy_is_standby(state, leader) &&
        !hf_other_site_explain_vacancy(input, hf_copy_root(state, leader), &text, &hint))
        return NULL; /* this or another member will lead */
    if (hf_copy_is_vacant(state, leader))
        return hf_control_error(hf_warning_name(HF_WARNING_COPY_DOWN), text.data, hint.data);
    return !now->wanted || (hf_gave_up(now) && !retries) ? hf_control_follow_failed(state, leader)
                                                         : NULL;
}

static json_t *end_of_retention(const struct hf_state *state, uint16_t root, uint16_t leader)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(state, root, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        if (one->copy.role == HF_COPY_KEPT && one->owner != HF_NODE_NONE)
            return NULL;
    }
    return done(state, leader,
                json_sprintf("%s is stopped and keeps its data. If neither site accepts writes, "
                             "promote one of them. To replicate from the other site once it "
                             "does, run: holdfast rebuild %s",
                             name_of(state, leader), state->spec.instances[root].name));
}

json_t *hf_follow_demote_end(const struct hf_control_follow *follow,
                             const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    uint16_t root = hf_copy_root(state, follow->instance), leader = hf_copy_leader(state, root);
    const struct hf_instance_state *now = &state->instances[leader];
    const char *name = name_of(state, leader);
    bool primary_site = hf_copy_is_replicated(state, root) ? !hf_copy_is_standby(state, root)
                                                           : now->copy.role == HF_COPY_PRIMARY;
    if (now->copy.turn != HF_TURN_NONE)
        return NULL;
    if (now->copy.role == HF_COPY_KEPT && now->reason.code == HF_REASON_OTHER_SITE_SERVES)
        return end_of_retention(state, root, leader);
    if (primary_site)
        return runs(now) || !now->wanted || hf_gave_up(now) ? not_demoted(follow, state) : NULL;
    /* The offer outlasts the failure of this server or its node. */
    bool offers = follow->hands_over && state->instances[root].copy.offered;
    if (offers && input->wall_ms < now->since_ms + ANSWER_MS)
        return NULL;
    if (!runs(now) || hf_copy_is_vacant(state, root))
        return failure_of(follow, input, leader);
    if (!follow->hands_over)
        return done(state, leader,
                    json_sprintf("%s is now a read-only replica of the other site. Next, run at "
                                 "that site: holdfast promote %s",
                                 name, state->spec.instances[root].name));
    if (offers)
        return not_taken_over(state, leader);
    return done(state, leader,
                json_sprintf("%s switched over to the other site (%s), which now accepts writes; "
                             "this site is its read-only replica",
                             name, hf_other_site_addresses(state, root).text));
}

json_t *hf_follow_site_unheard(const struct hf_control_follow *follow,
                               const struct hf_status_input *input)
{
    if ((follow->verb != HF_CONTROL_ONLINE && follow->verb != HF_CONTROL_MOVE) ||
        input->state->instances[follow->instance].copy.role == HF_COPY_NONE)
        return NULL;
    uint16_t leader = hf_copy_leader(input->state, follow->instance);
    if ((follow->instance != leader && !hf_is_group(input->state, follow->instance)) ||
        !hf_other_site_is_awaited(input, leader) ||
        input->wall_ms < input->state->instances[leader].since_ms + ANSWER_MS ||
        input->wall_ms < hf_other_site_contact(input, leader).failed_ms + ANSWER_MS)
        return NULL;
    json_t *list = json_array();
    hf_warn_site_unheard(input, list, leader);
    const json_t *warning = json_array_get(list, 0);
    json_t *error = hf_control_error(hf_warning_name(HF_WARNING_SITE_UNHEARD),
                                     hf_json_text(warning, "text"), hf_json_text(warning, "hint"));
    json_decref(list);
    return error;
}

/* A member that cannot run now rejoins when it can. */
static json_t *end_of_rejoin(const struct hf_control_follow *follow,
                             const struct hf_status_input *input, uint16_t leader)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned absent = 0;
    bool pending = false;
    for (unsigned k = 1, count = hf_copy_members(state, leader, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        bool failed = hf_gave_up(one) && one->reason.code != HF_REASON_WAITS_FOR &&
                      state->index > follow->decisions + 1;
        if (one->copy.role == HF_COPY_KEPT)
            return hf_control_follow_failed(state, members[k]);
        if (!one->wanted || hf_member_is_excused(state, members[k]))
            absent++;
        else if (failed)
            return hf_control_follow_failed(state, members[k]);
        else /* a delayed member connects only after it has applied the log that it has */
            pending |= !runs(one) || !(hf_copies_streaming(input, members[k]) ||
                                       state->spec.instances[members[k]].copies.delay_ms);
    }
    return pending ? NULL
                   : done(state, leader,
                          json_sprintf("%s is replicating from the other site%s",
                                       name_of(state, leader),
                                       absent ? "; members that are down or offline will rejoin "
                                                "when they start"
                                              : ""));
}

json_t *hf_follow_standby_end(const struct hf_control_follow *follow,
                              const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    uint16_t leader = hf_copy_leader(state, follow->instance);
    const struct hf_instance_state *now = &state->instances[leader];
    const char *name = name_of(state, leader), *node = hf_name_node(&state->spec, now->owner);
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint), "For details, run: holdfast why %s", name);
    if (follow->verb == HF_CONTROL_PROMOTE)
        return hf_control_errorf("not-promoted", hint,
                                 "%s has no primary at this site: it is a standby of the other "
                                 "site",
                                 name);
    if (!runs(now) || hf_copy_is_vacant(state, leader))
        return failure_of(follow, input, leader);
    if (follow->verb == HF_CONTROL_RECOPY)
        return end_of_rejoin(follow, input, leader);
    if (follow->verb == HF_CONTROL_MOVE &&
        (leader == follow->leader || (follow->node != HF_NODE_NONE && now->owner != follow->node)))
        return hf_control_errorf("not-moved", hint,
                                 "%s did not move as requested; its standby leader is on %s", name,
                                 node);
    return done(state, leader,
                json_sprintf("%s is online as a standby, with its leader on %s", name, node));
}
