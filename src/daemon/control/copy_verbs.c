/*
 * copy_verbs.c - promote, demote and recopy, as people hear of them.
 *
 * The core decides (core/replication/request.c). What it would refuse is foreseen here, so that
 * nobody types a loss in vain; what it cannot know is judged only here: how much would be lost, and
 * how the other site is.
 */
#include "daemon/control/copy_verbs.h"

#include <stdio.h>
#include <string.h>

#include "base/engine.h"
#include "base/error.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"
#include "driver/copy.h"

#define FIGURES_LATE_MS 3000u /* figures can be this much older than the state */
#define APPLY_LAG_MAX_MS 3000u
#define BLOCKED_MAX (UINT64_C(64) << 20) /* log that is applied quickly once readers are ended */

struct ask {
    const struct hf_status_input *input;
    const struct hf_state *state;
    const struct hf_control_request *request;
    uint16_t i, leader;
    const struct hf_instance_state *one, *lead;
    const char *name, *lead_name, *site;
    struct hf_strbuf text; /* what it would do */
    struct hf_loss loss;   /* typed: what has to be said back; "" = nothing */
    bool swaps_sites;      /* without a loss, which the core cannot know */
    bool settles;          /* in a moment the other site may be heard otherwise */
    uint64_t rested_ms;    /* of a swap: the other site said then that it takes no writes */
    bool unchanged;
};

static json_t *refuse(const struct ask *ask, enum hf_reason_code code, uint16_t other)
{
    struct hf_reason reason = hf_reason_make(code);
    reason.instance = other;
    return hf_control_refusal(&reason, &ask->state->spec, ask->i);
}

/* ---- promote ---- */

static void say_loss(struct ask *ask)
{
    hf_copies_loss(ask->input, ask->i, &ask->loss);
    hf_strbuf_addf(&ask->text, "%s might be missing acknowledged commits: %s.", ask->name,
                   ask->loss.typed);
    if (!ask->loss.seconds && ask->loss.after_ms && ask->loss.after_ms < ask->input->wall_ms)
        hf_strbuf_addf(&ask->text, " That was %llu s ago.",
                       (unsigned long long)((ask->input->wall_ms - ask->loss.after_ms) / 1000 + 1));
    if (ask->loss.transactions)
        hf_strbuf_addf(&ask->text, " The transaction count is from the last contact with %s.",
                       ask->lead_name);
}

static json_t *promote_site(struct ask *ask)
{
    const json_t *heard =
        ask->lead->copy.role == HF_COPY_FOLLOWS ? hf_copies_now(ask->input, ask->leader) : NULL;
    uint64_t end = hf_json_uint(heard, "source_position");
    char hint[HF_ERROR_TEXT_MAX];
    ask->settles = heard != NULL || (ask->lead->copy.role == HF_COPY_FOLLOWS && ask->lead->wanted);
    (void)snprintf(
        hint, sizeof(hint),
        "To switch over without data loss, first run at the other site: holdfast demote %s",
        ask->state->spec.instances[hf_copy_root(ask->state, ask->i)].name);
    if (hf_json_bool(heard, "source_serves"))
        return hf_control_errorf("other-site-serves", hint,
                                 "cannot promote %s: the other site (%s) is still the primary, so "
                                 "both would accept writes",
                                 ask->name, ask->site);
    ask->swaps_sites = ask->i == ask->leader && hf_json_bool(heard, "source_rests") && end &&
                       hf_json_uint(heard, "position") >= end;
    if (ask->swaps_sites) {
        ask->settles = false;
        ask->rested_ms = hf_json_uint(heard, "rested_ms");
        hf_strbuf_addf(&ask->text,
                       "%s will replace the demoted site as primary. It has received the whole "
                       "transaction log, so nothing is lost.",
                       ask->name);
        return NULL;
    }
    say_loss(ask);
    if (ask->i != ask->leader && ask->lead->copy.role == HF_COPY_FOLLOWS)
        hf_strbuf_addf(&ask->text,
                       " %s, which replicates from the other site, would be stopped. To swap the "
                       "sites instead, run `holdfast promote %s`.",
                       ask->lead_name, ask->lead_name);
    if (ask->i == ask->leader && hf_json_bool(heard, "source_rests"))
        hf_strbuf_addf(
            &ask->text,
            " The other site is also a replica and has newer transactions; promote it instead.%s",
            ask->state->spec.instances[ask->i].copies.delay_ms
                ? " This replica will fetch them if you restart it without copies.delay."
                : "");
    hf_strbuf_addf(&ask->text,
                   " THE OTHER SITE (%s) MUST BE OFF or demoted. If it is only unreachable, both "
                   "sites will accept writes (split brain) and one site's writes will be lost.",
                   ask->site);
    return NULL;
}

static json_t *promote_unsafe(struct ask *ask)
{
    uint16_t better = HF_INSTANCE_NONE;
    if (ask->lead->phase == HF_ONLINE)
        return refuse(ask, HF_REASON_SOURCE_SERVES, ask->leader);
    say_loss(ask);
    hf_strbuf_addf(&ask->text, " %s will stay stopped with its data retained.", ask->lead_name);
    if (hf_copies_safe(ask->state, ask->i, &better))
        hf_strbuf_addf(&ask->text, " %s is synchronized and can be promoted without data loss.",
                       ask->state->spec.instances[better].name);
    return NULL;
}

static bool is_recent(const struct ask *ask, uint64_t since_ms)
{
    return ask->input->wall_ms < since_ms + FIGURES_LATE_MS;
}

/* A replica whose receiver hangs still reports that it streams. */
static bool primary_finds_it_silent(const struct ask *ask)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(ask->state, ask->i, members); k < count; k++) {
        if (members[k] == ask->i)
            return hf_json_uint(hf_copies_now(ask->input, ask->leader), "said") & HF_SAID_SILENT(k);
    }
    return false;
}

/* Avoids the outage of a switchover that would be rolled back. Without current figures the
 * switchover starts: the core verifies it in any case. */
static json_t *check_switchover(struct ask *ask)
{
    const json_t *replica = hf_copies_now(ask->input, ask->i);
    uint64_t lag_ms = hf_json_uint(replica, "apply_lag_ms");
    bool connecting = is_recent(ask, ask->one->copy.since_ms) ||
                      is_recent(ask, ask->one->since_ms) || is_recent(ask, ask->lead->since_ms);
    bool disconnected = replica && !connecting &&
                        (!hf_json_bool(replica, "streams") || primary_finds_it_silent(ask));
    bool only_blocked =
        hf_json_bool(replica, "readers_block") && hf_json_uint(replica, "unapplied") <= BLOCKED_MAX;
    const char *hint = "The primary was not stopped. Run holdfast status to see the cause.";
    ask->settles = disconnected || (lag_ms > APPLY_LAG_MAX_MS && !only_blocked);
    if (!ask->settles)
        return NULL;
    if (disconnected)
        return hf_control_errorf("copy-cut-off", hint,
                                 "cannot switch over: %s is not replicating from %s", ask->name,
                                 ask->lead_name);
    return hf_control_errorf("copy-apply-lag", hint,
                             "cannot switch over: %s is %llu s behind in applying the log",
                             ask->name, (unsigned long long)(lag_ms / 1000));
}

/* If both servers crash, the replica counts as synchronized until it tries to restart. Returns the
 * kind of tables that may have lost rows, or NULL if the primary is known to have none. */
static const char *tables_at_risk(const struct ask *ask)
{
    const json_t *primary = hf_copies_last(ask->input, ask->leader);
    if (ask->one->phase == HF_ONLINE ||
        (primary && !json_string_value(json_object_get(primary, "unprotected"))))
        return NULL;
    return hf_engine(ask->state->spec.instances[ask->i].engine.type)->crash_unsafe;
}

static json_t *promote_crashed(struct ask *ask)
{
    (void)snprintf(ask->loss.typed, sizeof(ask->loss.typed), "rows of %s", tables_at_risk(ask));
    hf_strbuf_addf(
        &ask->text,
        "%s is not running and might be missing %s. %s will stay stopped with its data retained.",
        ask->name, ask->loss.typed, ask->lead_name);
    return NULL;
}

/* Only a verified switchover proves that a synchronized replica also has the commits that did not
 * wait for it (finish_switchover in core/replication/promotion.c). */
static json_t *promotion_caveats(const struct ask *ask)
{
    json_t *list = hf_copies_caveats(ask->input, ask->i);
    bool running = ask->lead->phase == HF_ONLINE;
    if (ask->i == ask->leader || ask->one->copy.stand != HF_STAND_SAFE ||
        (running && ask->state->format >= HF_FORMAT_THIRD))
        return list;
    json_t *text = json_sprintf(
        "Holdfast cannot guarantee that %s has every commit, because %s. Commits that did not wait "
        "for replication may be missing.",
        ask->name, running ? "some nodes have not been upgraded" : "the primary is not running");
    (void)json_array_append_new(list, json_pack("{s:s, s:o}", "code", "unverified", "text", text));
    if (tables_at_risk(ask)) {
        text = json_sprintf(
            "If %s crashed, any %s may have lost rows. Check them after the promotion.", ask->name,
            tables_at_risk(ask));
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:o}", "code", "crash-unsafe", "text", text));
    }
    return list;
}

static json_t *adopt(struct ask *ask)
{
    enum hf_holds holds = hf_member_holds(ask->input, ask->i);
    const char *data = ask->state->spec.instances[ask->i].engine.data;
    ask->settles = holds == HF_HOLDS_UNKNOWN || holds == HF_HOLDS_OTHER;
    if (holds != HF_HOLDS_PRIMARY && holds != HF_HOLDS_REPLICA)
        return hf_control_errorf(
            hf_reason_word(HF_REASON_COPY_NOT_MADE), "`holdfast status` shows what each node has.",
            "cannot promote %s: no stopped database was found in %s", ask->name, data);
    hf_strbuf_addf(&ask->text,
                   "The database of %s (%s) will become the primary. Other databases are retained "
                   "until you run `holdfast recopy`.",
                   ask->name, data);
    return NULL;
}

static json_t *promote_vacant(struct ask *ask)
{
    if (ask->one->copy.stand != HF_STAND_SAFE || ask->one->stamp.refused) {
        say_loss(ask);
        hf_strbuf_add(
            &ask->text,
            " Members that have those commits will stay stopped with their data retained.");
    } else {
        hf_strbuf_addf(&ask->text,
                       "%s is synchronized and will become the primary without being compared with "
                       "the other members. If its node was restored from a snapshot, or another "
                       "member continued without it, the commits since then will be lost.",
                       ask->name);
    }
    return NULL;
}

/* Any member that keeps up can be the target, because the switchover verifies its position. */
static json_t *switch_to_member(struct ask *ask)
{
    hf_strbuf_addf(&ask->text,
                   "%s will stop, which disconnects its clients. %s will become the primary once "
                   "it has every commit.",
                   ask->lead_name, ask->name);
    if (ask->one->phase != HF_ONLINE)
        return refuse(ask, HF_REASON_NO_REPLICA_READY, hf_copy_root(ask->state, ask->i));
    json_t *refusal = ask->request->force
                          ? NULL
                          : hf_status_refuse_move(ask->input, ask->leader, ask->one->owner);
    return refusal ? refusal : check_switchover(ask);
}

static json_t *promote(struct ask *ask)
{
    const struct hf_copy_state *copy = &ask->one->copy;
    bool unsure = ask->state->instances[hf_copy_root(ask->state, ask->i)].copy.unsure;
    bool serves = ask->lead->phase == HF_ONLINE;
    ask->unchanged = copy->role == HF_COPY_PRIMARY && !unsure;
    if (ask->unchanged) {
        hf_strbuf_addf(&ask->text, "%s is already the primary.", ask->name);
        return NULL;
    }
    if (hf_is_group(ask->state, ask->leader))
        return adopt(ask);
    if (!copy->made)
        return refuse(ask, HF_REASON_COPY_NOT_MADE, ask->i);
    if (hf_copy_is_vacant(ask->state, ask->i))
        return promote_vacant(ask);
    if (serves && hf_is_member(ask->state, ask->i))
        return switch_to_member(ask);
    if (ask->i == ask->leader || ask->lead->copy.role != HF_COPY_PRIMARY)
        return promote_site(ask);
    if (copy->stand != HF_STAND_SAFE)
        return promote_unsafe(ask);
    if (serves && ask->one->phase != HF_ONLINE)
        return refuse(ask, HF_REASON_IN_TRANSITION, ask->i);
    if (tables_at_risk(ask) && hf_copies_last(ask->input, ask->leader))
        return promote_crashed(ask);
    json_t *refusal = serves ? check_switchover(ask) : NULL;
    if (refusal)
        return refusal;
    json_auto_t *caveats = promotion_caveats(ask);
    hf_strbuf_addf(
        &ask->text, "%s is synchronized and will replace %s as primary%s. %s %s.", ask->name,
        ask->lead_name, json_array_size(caveats) ? "" : ": nothing is lost", ask->lead_name,
        serves ? "will stop first, which disconnects its clients, and will then become a replica"
               : "will stay stopped with its data retained");
    if (ask->request->force)
        hf_strbuf_add(
            &ask->text,
            " The replica's synchronized state is known only from the nodes that are up. If they "
            "were isolated from the other nodes, the replica might be missing commits.");
    return NULL;
}

/* ---- demote, recopy ---- */

static json_t *demote(struct ask *ask)
{
    const json_t *all = json_object_get(hf_copies_now(ask->input, ask->leader), "of");
    bool followed = hf_json_bool(json_array_get(all, HF_SITE_INDEX), "streams");
    if (!ask->site[0])
        return refuse(ask, HF_REASON_NO_SITE, hf_copy_root(ask->state, ask->i));
    ask->unchanged = ask->lead->copy.role == HF_COPY_FOLLOWS;
    if (ask->unchanged) {
        hf_strbuf_addf(&ask->text, "%s is already a replica of the other site.", ask->lead_name);
        return NULL;
    }
    if (ask->lead->copy.role == HF_COPY_KEPT)
        return refuse(ask, HF_REASON_IS_KEPT, ask->leader);
    if (ask->lead->phase != HF_ONLINE)
        return refuse(ask, ask->lead->wanted ? HF_REASON_IN_TRANSITION : HF_REASON_IS_OFFLINE,
                      ask->leader);
    ask->settles = !followed && !ask->request->anyway;
    if (ask->settles)
        return hf_control_errorf("site-behind",
                                 "Run `holdfast status` at the other site to see the cause. To "
                                 "stop accepting writes regardless, use --anyway.",
                                 "cannot demote %s: the other site (%s) is not replicating from it "
                                 "and could not take over",
                                 ask->lead_name, ask->site);
    hf_strbuf_addf(&ask->text,
                   "%s will restart as a replica of the other site (%s). Neither site will accept "
                   "writes until you promote that site.%s",
                   ask->lead_name, ask->site,
                   !followed ? " That site is not replicating at the moment." : "");
    return NULL;
}

static json_t *refuse_blocked_rebuild(const struct ask *ask)
{
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint),
                   "Run `holdfast offline %s` to release the commits, then `holdfast recopy %s`.",
                   ask->name, ask->name);
    return hf_control_errorf(
        hf_reason_word(HF_REASON_CONFIG_RUNNING), hint,
        "cannot rebuild %s while commits wait for it (copies.required): they would block a "
        "physical backup of %s, and a dump cannot copy its FLOAT columns or non-InnoDB tables",
        ask->name, ask->lead_name);
}

static json_t *recopy(struct ask *ask)
{
    const struct hf_copy_state *copy = &ask->one->copy;
    const struct hf_instance_spec *spec = &ask->state->spec.instances[ask->i];
    bool site = ask->i == ask->leader, needed = hf_copies_needed(ask->state, ask->i);
    bool unheard = site && !hf_json_bool(hf_copies_now(ask->input, ask->i), "source_serves");
    if (copy->role == HF_COPY_PRIMARY)
        return refuse(ask, HF_REASON_IS_PRIMARY, ask->i);
    if (hf_copy_is_vacant(ask->state, ask->i))
        return refuse(ask, HF_REASON_WAITS_FOR, hf_copy_root(ask->state, ask->i));
    if (!site && ask->lead->phase != HF_ONLINE)
        return refuse(ask, HF_REASON_WAITS_FOR, ask->leader);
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
                       " Because of copies.required, COMMITS ON %s WILL BLOCK until the rebuild "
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

static json_t *foresee(struct ask *ask)
{
    if (!hf_status_current(ask->input))
        return refuse(ask,
                      ask->input->view.condition == HF_CORE_JOINING ? HF_REASON_NOT_SYNCED
                                                                    : HF_REASON_NO_QUORUM,
                      ask->i);
    if (ask->one->copy.role == HF_COPY_NONE)
        return refuse(ask, HF_REASON_NO_COPY, ask->i);
    if (hf_is_group(ask->state, ask->i) && ask->request->verb != HF_CONTROL_DEMOTE)
        return refuse(ask, HF_REASON_IS_GROUP, ask->i);
    if (ask->lead->copy.turn != HF_TURN_NONE)
        return refuse(ask, HF_REASON_PROMOTION_BUSY, hf_copy_root(ask->state, ask->i));
    if (ask->request->verb == HF_CONTROL_PROMOTE)
        return promote(ask);
    return ask->request->verb == HF_CONTROL_DEMOTE ? demote(ask) : recopy(ask);
}

static json_t *known(uint64_t number)
{
    return number ? json_integer((json_int_t)number) : json_null();
}

static json_t *with_loss(const struct ask *ask, json_t *answer)
{
    json_t *error = json_object_get(answer, "error");
    json_t *part = error ? error : json_object_get(answer, "data");
    if (ask->request->verb == HF_CONTROL_PROMOTE)
        (void)json_object_set_new(part, "caveats", promotion_caveats(ask));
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

static json_t *refuse_unaccepted(struct ask *ask)
{
    const char *given = ask->request->lose;
    char hint[HF_ERROR_TEXT_MAX];
    if (ask->request->verb == HF_CONTROL_RECOPY)
        (void)snprintf(hint, sizeof(hint), "To confirm, run: holdfast recopy %s --yes", ask->name);
    else if (ask->loss.typed[0])
        (void)snprintf(hint, sizeof(hint),
                       "To accept the loss, run: holdfast promote %s --lose '%s'", ask->name,
                       ask->loss.typed);
    else
        (void)snprintf(hint, sizeof(hint), "To promote without data loss, run: holdfast promote %s",
                       ask->name);
    if (given[0])
        hf_strbuf_addf(&ask->text, " This differs from the loss that you accepted ('%s').", given);
    hf_strbuf_add(&ask->text, " Nothing was changed.");
    return hf_control_error("not-accepted", ask->text.data, hint);
}

static json_t *judge(struct ask *ask)
{
    const struct hf_control_request *request = ask->request;
    json_t *refusal = foresee(ask);
    if (refusal)
        return refusal;
    bool spare = request->verb == HF_CONTROL_RECOPY && !ask->loss.typed[0];
    bool accepted = spare || ask->unchanged || strcmp(request->lose, ask->loss.typed) == 0;
    if (!accepted && (!request->dry_run || request->lose[0]))
        return refuse_unaccepted(ask);
    if (!request->dry_run && !ask->unchanged)
        return NULL;
    return hf_control_ok(json_pack("{s:o}", "text", hf_control_text(ask->text.data)));
}

json_t *hf_copy_verb_judge(const struct hf_status_input *input,
                           const struct hf_control_request *request, uint16_t i,
                           char ret_loss[HF_NAME_MAX])
{
    const struct hf_state *state = input->state;
    uint16_t leader = hf_copy_leader(state, i);
    struct ask ask = {.input = input,
                      .state = state,
                      .request = request,
                      .i = i,
                      .leader = leader,
                      .one = &state->instances[i],
                      .lead = &state->instances[leader],
                      .name = state->spec.instances[i].name,
                      .lead_name = state->spec.instances[leader].name,
                      .site = state->spec.instances[hf_copy_root(state, i)].copies.site};
    hf_strbuf_init(&ask.text);
    json_t *answer = judge(&ask);
    hf_strbuf_release(&ask.text);
    (void)snprintf(ret_loss, HF_NAME_MAX, "%s", ask.swaps_sites ? "nothing" : ask.loss.typed);
    return answer ? with_loss(&ask, answer) : NULL;
}

/* ---- Their ends ---- */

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
            "; the data of %s is retained; run 'holdfast recopy %s' to rebuild it as a replica",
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
    uint16_t i = follow->verb == HF_CONTROL_DEMOTE ? follow->leader : follow->instance;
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
        (void)snprintf(text, sizeof(text), "For details, run: holdfast why %s", name);
        return hf_control_errorf("not-promoted", text, "%s was not promoted; %s is the primary%s%s",
                                 name, state->spec.instances[leader].name, why[0] ? "; " : "", why);
    }
    if (!now->wanted || (hf_gave_up(now) && state->index > follow->decisions + 1))
        return hf_control_follow_failed(state, i);
    if (now->phase != HF_ONLINE || now->goal != HF_GOAL_RUN)
        return NULL;
    if (promotes)
        return promoted(follow, state);
    if (follow->verb == HF_CONTROL_DEMOTE)
        (void)snprintf(text, sizeof(text),
                       "%s is now a read-only replica of the other site. Next, run at that site: "
                       "holdfast promote %s",
                       name, state->spec.instances[hf_copy_root(state, i)].name);
    else
        (void)snprintf(text, sizeof(text), "%s was rebuilt and is replicating from %s", name,
                       leader == i ? "the other site" : state->spec.instances[leader].name);
    return done(state, i, text);
}
