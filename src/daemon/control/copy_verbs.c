/*
 * copy_verbs.c - promote, demote and recopy, as people hear of them.
 *
 * The core decides (core/replication/request.c). What it would refuse is foreseen here, so that
 * nobody types a loss in vain; what it cannot know is judged only here: how much would be lost, and
 * how the other site is.
 */
#include "daemon/control/copy_verbs.h"
#include "core/request.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "core/replication/history.h"
#include "daemon/control/promote.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/other_site.h"
#include "daemon/status/remedy.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

/* ---- recopy ---- */

static json_t *refuse_blocked_rebuild(const struct hf_copy_ask *ask)
{
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint),
                   "Run `holdfast offline %s` to release the commits, then `holdfast rebuild %s`.",
                   ask->name, ask->name);
    return hf_control_errorf(
        hf_reason_word(HF_REASON_CONFIG_RUNNING), hint,
        "cannot rebuild %s while commits wait for it (replicas.required): they would block a "
        "physical backup of %s, and a dump cannot copy all of its tables",
        ask->name, ask->lead_name);
}

static json_t *refuse_without_leader(const struct hf_copy_ask *ask)
{
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint),
                   "To let all members with retained data rejoin the other site, run: "
                   "holdfast rebuild %s",
                   ask->state->spec.instances[hf_copy_root(ask->state, ask->i)].name);
    return hf_control_errorf(hf_reason_word(HF_REASON_WAITS_FOR), hint,
                             "cannot rebuild %s: no member replicates from the other site",
                             ask->name);
}

static bool rejoins_all(const struct hf_copy_ask *ask)
{
    return ask->request->verb == HF_CONTROL_RECOPY && hf_is_group(ask->state, ask->i) &&
           !hf_json_bool(hf_other_site_view(ask->input, ask->i), "streams");
}

/* The name of a standby stands for all members with retained data. Unless the leader replicates, it
 * also stands for those that have not been compared yet. */
static json_t *rejoin(struct hf_copy_ask *ask)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned retained = 0, count = hf_copy_members(ask->state, ask->i, members);
    for (unsigned k = 1; k < count; k++) {
        bool kept = ask->state->instances[members[k]].copy.role == HF_COPY_KEPT;
        retained += kept;
        if (kept || (rejoins_all(ask) && hf_rejoins_with_all(ask->state, members[k])))
            hf_strbuf_addf(&ask->text, "%s%s", ask->text.length ? ", " : "The data of ",
                           ask->state->spec.instances[members[k]].name);
    }
    if (!retained || !ask->one->copy.standby)
        return hf_ask_refuse(ask, HF_REASON_IS_GROUP, ask->i);
    hf_strbuf_addf(&ask->text,
                   " will be rewound to match the other site (%s), or copied again if that is "
                   "impossible. COMMITS THAT THE OTHER SITE LACKS WILL BE PERMANENTLY LOST. To "
                   "save them first, see docs/how-to/retained-data.md.",
                   ask->site);
    (void)snprintf(ask->loss.typed, sizeof(ask->loss.typed), "%s", ask->name);
    return NULL;
}

static json_t *recopy(struct hf_copy_ask *ask)
{
    const struct hf_copy_state *copy = &ask->one->copy;
    const struct hf_instance_spec *spec = &ask->state->spec.instances[ask->i];
    bool site = ask->i == ask->leader, needed = hf_member_is_needed(ask->state, ask->i);
    bool unheard = site && !hf_json_bool(hf_copies_now(ask->input, ask->i), "source_serves");
    if (copy->role == HF_COPY_PRIMARY)
        return hf_ask_refuse(ask, HF_REASON_IS_PRIMARY, ask->i);
    if (hf_copy_is_vacant(ask->state, ask->i) && hf_copy_is_standby(ask->state, ask->i) && !site)
        return refuse_without_leader(ask);
    if (hf_copy_is_vacant(ask->state, ask->i) && !hf_copy_is_standby(ask->state, ask->i))
        return hf_ask_refuse(ask, HF_REASON_WAITS_FOR, hf_copy_root(ask->state, ask->i));
    if (!site && ask->lead->phase != HF_ONLINE)
        return hf_ask_refuse(ask, HF_REASON_WAITS_FOR, ask->leader);
    if (needed && hf_json_uint(hf_copies_now(ask->input, ask->leader), "said") & HF_SAID_NO_DUMP)
        return refuse_blocked_rebuild(ask);
    hf_strbuf_addf(&ask->text, "The data of %s (%s) will be discarded and copied again from %s.",
                   ask->name, spec->engine.data[0] ? spec->engine.data : spec->disks[0].mount,
                   site ? "the other site" : ask->lead_name);
    if (copy->role == HF_COPY_KEPT)
        hf_strbuf_add(&ask->text, " The data was retained because it might hold commits that exist "
                                  "nowhere else. THOSE COMMITS WILL BE PERMANENTLY LOST.");
    if (unheard)
        hf_strbuf_add(&ask->text, " The other site is not known to be running, so this might be "
                                  "the only remaining data.");
    if (needed)
        hf_strbuf_addf(&ask->text,
                       " Because of replicas.required, COMMITS ON %s WILL BLOCK until the rebuild "
                       "finishes, unless you take the replica offline first.",
                       ask->lead_name);
    bool last = copy->stand == HF_STAND_SAFE && hf_copies_safe(ask->state, ask->i, NULL) == 1;
    if (last)
        hf_strbuf_add(&ask->text, " This is the only synchronized replica, so automatic promotion "
                                  "is unavailable until the rebuild finishes.");
    if (copy->role == HF_COPY_KEPT || unheard || needed || last)
        (void)snprintf(ask->loss.typed, sizeof(ask->loss.typed), "%s", ask->name);
    return NULL;
}

/* ---- The answer ---- */

static json_t *foresee(struct hf_copy_ask *ask)
{
    if (!hf_status_current(ask->input))
        return hf_ask_refuse(ask,
                             ask->input->view.condition == HF_CORE_JOINING ? HF_REASON_NOT_SYNCED
                                                                           : HF_REASON_NO_QUORUM,
                             ask->i);
    if (ask->one->copy.role == HF_COPY_NONE)
        return hf_ask_refuse(ask, HF_REASON_NO_COPY, ask->i);
    if (hf_is_group(ask->state, ask->i) && ask->request->verb == HF_CONTROL_RECOPY)
        return rejoin(ask);
    if (ask->lead->copy.turn != HF_TURN_NONE)
        return hf_ask_refuse(ask, HF_REASON_PROMOTION_BUSY, hf_copy_root(ask->state, ask->i));
    if (ask->request->verb == HF_CONTROL_PROMOTE)
        return hf_promote_check(ask);
    return ask->request->verb == HF_CONTROL_DEMOTE ? hf_demote_check(ask) : recopy(ask);
}

static json_t *known(uint64_t number)
{
    return number ? json_integer((json_int_t)number) : json_null();
}

static json_t *with_loss(const struct hf_copy_ask *ask, json_t *answer)
{
    json_t *error = json_object_get(answer, "error");
    json_t *part = error ? error : json_object_get(answer, "data");
    if (ask->request->verb == HF_CONTROL_PROMOTE)
        hf_promote_describe(ask, part);
    if (ask->rested_ms)
        (void)json_object_set_new(
            part, "rested_ago_ms",
            json_integer((json_int_t)ask->input->wall_ms - (json_int_t)ask->rested_ms));
    (void)json_object_update_new(
        part, json_pack("{s:o, s:o, s:o, s:o, s:b}", "lose",
                        hf_control_text(ask->loss.typed[0] ? ask->loss.typed : NULL), "seconds",
                        known(ask->loss.seconds), "transactions", known(ask->loss.transactions),
                        "after_ms", known(ask->loss.after_ms), "settles", ask->settles));
    return answer;
}

static json_t *refuse_unaccepted(struct hf_copy_ask *ask)
{
    const char *given = ask->request->lose;
    char hint[HF_ERROR_TEXT_MAX];
    if (ask->request->verb == HF_CONTROL_RECOPY)
        (void)snprintf(hint, sizeof(hint), "To confirm, run: holdfast rebuild %s --yes", ask->name);
    else if (ask->source_stopped)
        (void)snprintf(hint, sizeof(hint), "To confirm, run: holdfast promote %s%s --yes",
                       ask->name, hf_state_has_majority(ask->state) ? "" : " --force");
    else if (ask->loss.typed[0])
        (void)snprintf(hint, sizeof(hint),
                       "To accept the loss, run: holdfast promote %s%s --lose '%s'", ask->name,
                       hf_state_has_majority(ask->state) ? "" : " --force", ask->loss.typed);
    else
        (void)snprintf(hint, sizeof(hint),
                       "To promote without data loss, run: holdfast promote %s%s",
                       ask->state->spec.instances[ask->event->instance].name,
                       ask->event->verb == HF_VERB_FAILOVER ? " --failover" : "");
    if (given[0])
        hf_strbuf_addf(&ask->text, " This differs from the loss that you accepted ('%s').", given);
    hf_strbuf_add(&ask->text, " Nothing was changed.");
    return hf_control_error("not-accepted", ask->text.data, hint);
}

static void set_text(const struct hf_copy_ask *ask)
{
    struct hf_event_request *event = ask->event;
    (void)snprintf(event->text, sizeof(event->text), "%s",
                   ask->swaps_sites                                        ? "nothing"
                   : rejoins_all(ask)                                      ? HF_REJOIN_ALL
                   : event->verb == HF_VERB_DEMOTE && ask->request->anyway ? "anyway"
                                                                           : ask->loss.typed);
}

/* A dry run fails where the command would. */
static json_t *refusal_of_core(struct hf_copy_ask *ask)
{
    if (!ask->input->core || ask->unchanged)
        return NULL;
    struct hf_reason reason = hf_request_refusal(ask->input->core, ask->event);
    if (reason.code == HF_REASON_NONE)
        return NULL;
    ask->settles |= reason.code == HF_REASON_NO_REPLICA_READY;
    return hf_control_refusal(&reason, &ask->state->spec, ask->i);
}

static json_t *judge(struct hf_copy_ask *ask)
{
    const struct hf_control_request *request = ask->request;
    json_t *refusal = foresee(ask);
    set_text(ask);
    if (!refusal && request->dry_run)
        refusal = refusal_of_core(ask);
    if (refusal)
        return refusal;
    bool spare = request->verb == HF_CONTROL_RECOPY && !ask->loss.typed[0];
    bool accepted = spare || ask->unchanged || strcmp(request->lose, ask->loss.typed) == 0 ||
                    (ask->estimated && hf_loss_is_covered(&ask->loss, request->lose));
    if (!accepted && (!request->dry_run || request->lose[0]))
        return refuse_unaccepted(ask);
    if (!request->dry_run && !ask->unchanged)
        return NULL;
    return hf_control_ok(json_pack("{s:o}", "text", hf_control_text(ask->text.data)));
}

json_t *hf_copy_verb_judge(const struct hf_status_input *input,
                           const struct hf_control_request *request, struct hf_event_request *event)
{
    const struct hf_state *state = input->state;
    uint16_t i = event->instance, leader = hf_copy_leader(state, i);
    struct hf_site_text site = hf_other_site_addresses(state, i);
    struct hf_copy_ask ask = {.input = input,
                              .state = state,
                              .request = request,
                              .event = event,
                              .i = i,
                              .leader = leader,
                              .one = &state->instances[i],
                              .lead = &state->instances[leader],
                              .name = state->spec.instances[i].name,
                              .lead_name = state->spec.instances[leader].name,
                              .assessment = hf_status_assess(input, i),
                              .site = site.text};
    hf_strbuf_init(&ask.text);
    json_t *answer = judge(&ask);
    hf_strbuf_release(&ask.text);
    return answer ? with_loss(&ask, answer) : NULL;
}
