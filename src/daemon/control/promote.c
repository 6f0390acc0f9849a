/* promote.c - decides whether `promote` is a switchover, a forced failover or a promotion with
 * possible loss, and describes its effect before the core acts. */
#include "daemon/control/promote.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "core/replication/rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/remedy.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"
#include "driver/copy.h"

#define FIGURES_LATE_MS 3000U /* figures can be this much older than the state */
#define APPLY_LAG_MAX_MS 3000U

static bool primary_serves(const struct hf_copy_ask *ask)
{
    return ask->lead->copy.role == HF_COPY_PRIMARY && ask->lead->phase == HF_ONLINE;
}

void hf_promote_say_loss(struct hf_copy_ask *ask)
{
    hf_copies_loss(ask->input, ask->i, &ask->loss);
    hf_strbuf_addf(&ask->text, "%s might be missing acknowledged commits: %s.", ask->name,
                   ask->loss.typed);
    if (!ask->loss.seconds && ask->loss.after_ms && ask->loss.after_ms < ask->input->wall_ms)
        hf_strbuf_addf(&ask->text, " That was %llu s ago.",
                       (ask->input->wall_ms - ask->loss.after_ms) / 1000ULL + 1);
    if (ask->loss.transactions)
        hf_strbuf_addf(&ask->text, " The transaction count is from the last contact with %s.",
                       ask->lead_name);
}

void hf_promote_say_condition(struct hf_copy_ask *ask)
{
    const struct hf_copy_state *copy = &ask->one->copy;
    if (ask->one->stamp.refused)
        hf_strbuf_add(&ask->text, " Its data is older than the data that it last ran with.");
    else if (copy->role == HF_COPY_KEPT)
        hf_strbuf_add(&ask->text, " Its retained data lacks everything that other members "
                                  "committed since it stopped replicating.");
    else if (!copy->made)
        hf_strbuf_add(&ask->text, " Its pending rewind or rebuild is cancelled. If its data "
                                  "directory is incomplete, the server will not start.");
    else if (hf_json_uint(hf_copies_now(ask->input, ask->i), "said") & HF_SAID_NO_REPLAY)
        hf_strbuf_add(&ask->text, " It cannot apply all the log that it has confirmed.");
    else if (copy->stand == HF_STAND_SAFE)
        hf_strbuf_add(&ask->text, " It is synchronized, but with quorum commit the latest commits "
                                  "might have reached only another replica.");
    if (copy->proof != HF_PROOF_HOLDS && ask->loss.after_ms && hf_is_member(ask->state, ask->i))
        hf_strbuf_add(&ask->text, " More is missing if its node was restored from a snapshot.");
    if (ask->state->spec.instances[ask->i].copies.delay_ms)
        hf_strbuf_add(&ask->text, " It first applies all the log that it has delayed.");
}

static void say_blocked_commits(struct hf_copy_ask *ask)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned awaited = 0, running = 0, ahead = 0;
    for (unsigned k = 1, count = hf_copy_members(ask->state, ask->i, members); k < count; k++) {
        uint16_t i = members[k];
        if (i == ask->i || !hf_is_member(ask->state, i) || !hf_copy_may_be_awaited(ask->state, i))
            continue;
        awaited++;
        if (i == ask->leader || !hf_member_can_run(ask->state, i))
            continue;
        running++;
        ahead += hf_member_is_ahead(&ask->assessment, i, ask->i);
    }
    unsigned required = ask->state->spec.instances[members[0]].copies.required;
    if (running < awaited && running < required)
        hf_strbuf_add(&ask->text, " New commits will wait until enough replicas are running, or "
                                  "until you lower replicas.required.");
    else if (ahead && running - ahead < required)
        hf_strbuf_add(&ask->text, " If the members with newer data are retained, new commits will "
                                  "block until you rebuild them or lower replicas.required.");
}

/* What happens to a primary that is replaced while it does not serve. */
static const char *former_fate(const struct hf_copy_ask *ask)
{
    return ask->state->format >= HF_FORMAT_FIFTH && ask->lead->wanted
               ? "will rejoin as a replica, and set aside any data that cannot be proved expendable"
               : "will stay stopped with its data retained";
}

static json_t *promote_unsafe(struct hf_copy_ask *ask)
{
    uint16_t better = hf_promotion_candidate(&ask->assessment);
    hf_promote_say_loss(ask);
    hf_promote_say_condition(ask);
    ask->estimated = true;
    if (hf_is_member(ask->state, ask->i))
        hf_strbuf_addf(&ask->text, " Members that have those commits will %s.",
                       ask->state->format >= HF_FORMAT_FIFTH
                           ? "set their data aside and be rebuilt"
                           : "stay stopped with their data retained");
    else
        hf_strbuf_addf(&ask->text, " %s %s.", ask->lead_name, former_fate(ask));
    if (better != HF_INSTANCE_NONE && hf_member_is_lossless(ask->state, better))
        hf_strbuf_addf(&ask->text, " %s is synchronized and can be promoted without data loss.",
                       ask->state->spec.instances[better].name);
    else if (better != HF_INSTANCE_NONE && hf_member_is_ahead(&ask->assessment, better, ask->i))
        hf_strbuf_addf(&ask->text, " %s has more complete data; promote that member instead.",
                       ask->state->spec.instances[better].name);
    say_blocked_commits(ask);
    hf_remedy_say_room(ask->state, ask->leader, &ask->text);
    return NULL;
}

static json_t *refuse_failover(const struct hf_copy_ask *ask)
{
    uint16_t root = hf_copy_root(ask->state, ask->i);
    uint16_t other = hf_failover_target(&ask->assessment, root);
    char hint[HF_ERROR_TEXT_MAX];
    if (ask->state->format < HF_FORMAT_FOURTH)
        return hf_ask_refuse(ask, HF_REASON_UPGRADE_UNFINISHED, ask->i);
    if (other != HF_INSTANCE_NONE)
        (void)snprintf(hint, sizeof(hint),
                       "To use another replica, run: holdfast promote %s --failover",
                       ask->state->spec.instances[other].name);
    else
        (void)snprintf(
            hint, sizeof(hint),
            "To accept a possible loss, run `holdfast offline %s`, and then promote a replica.",
            ask->lead_name);
    return hf_control_errorf(
        hf_reason_word(HF_REASON_NO_REPLICA_READY), hint, "cannot fail over without data loss: %s",
        other != HF_INSTANCE_NONE ? "this replica is not running or not synchronized"
                                  : "too few synchronized replicas are running");
}

static json_t *fail_over(struct hf_copy_ask *ask)
{
    uint16_t target = hf_failover_target(&ask->assessment, ask->i);
    bool any = hf_is_group(ask->state, ask->i);
    if (target == HF_INSTANCE_NONE)
        return refuse_failover(ask);
    ask->event->verb = HF_VERB_FAILOVER;
    ask->event->instance = any ? ask->i : target;
    ask->i = target;
    ask->one = &ask->state->instances[target];
    ask->name = any ? "the new primary" : ask->state->spec.instances[target].name;
    hf_strbuf_clear(&ask->text);
    hf_strbuf_addf(
        &ask->text,
        "%s will be killed, which disconnects its clients. %s will become the primary%s. No commit "
        "that waited for replication is lost. %s will %s.",
        ask->lead_name, any ? "The synchronized replica with the newest data" : ask->name,
        any || hf_rule_guarantees(ask->state, target) ? ""
                                                      : ", unless another replica has newer data",
        ask->lead_name,
        hf_is_member(ask->state, target) ? "rejoin as a replica"
                                         : "stay stopped with its data retained");
    return NULL;
}

static bool is_failover(const struct hf_copy_ask *ask)
{
    return ask->event->verb == HF_VERB_FAILOVER;
}

static bool is_recent(const struct hf_copy_ask *ask, uint64_t since_ms)
{
    return ask->input->wall_ms < since_ms + FIGURES_LATE_MS;
}

/* A replica whose receiver hangs still reports that it streams. */
static bool primary_finds_it_silent(const struct hf_copy_ask *ask)
{
    uint16_t members[HF_MEMBERS_MAX];
    uint64_t said = hf_json_uint(hf_copies_now(ask->input, ask->leader), "said");
    for (unsigned k = 0, count = hf_copy_members(ask->state, ask->i, members); k < count; k++) {
        if (members[k] == ask->i)
            return said & HF_SAID_SILENT(k) && !(said & HF_SAID_UNTESTED);
    }
    return false;
}

/* Avoids the outage of a switchover that would be rolled back. Without current figures the
 * switchover starts: the core verifies it in any case. */
static json_t *check_switchover(struct hf_copy_ask *ask)
{
    const json_t *replica = hf_copies_now(ask->input, ask->i);
    uint64_t lag_ms = hf_json_uint(replica, "apply_lag_ms");
    bool connecting = is_recent(ask, ask->one->copy.since_ms) ||
                      is_recent(ask, ask->one->since_ms) || is_recent(ask, ask->lead->since_ms);
    bool disconnected = replica && !connecting &&
                        (!hf_json_bool(replica, "streams") || primary_finds_it_silent(ask));
    bool only_blocked = hf_json_bool(replica, "readers_block") &&
                        hf_json_uint(replica, "unapplied") <= HF_COPY_BLOCKED_BYTES;
    char hint[HF_ERROR_TEXT_MAX] =
        "The primary was not stopped. Run holdfast status to see the cause.";
    if (hf_json_bool(replica, ask->request->force ? "apply_stuck" : "apply_fails")) {
        ask->settles = true;
        return hf_control_apply_fails(ask->name);
    }
    ask->settles = disconnected || (lag_ms > APPLY_LAG_MAX_MS && !only_blocked);
    if (!ask->settles)
        return NULL;
    if (disconnected && hf_failover_target(&ask->assessment, ask->i) == ask->i) {
        if (ask->request->force)
            return fail_over(ask);
        (void)snprintf(
            hint + strlen(hint), sizeof(hint) - strlen(hint),
            " If the primary is hung or unreachable, run: holdfast promote %s --failover",
            ask->name);
    }
    if (disconnected)
        return hf_control_errorf("copy-cut-off", hint,
                                 "cannot switch over: %s is not replicating from %s", ask->name,
                                 ask->lead_name);
    return hf_control_errorf("copy-apply-lag", hint,
                             "cannot switch over: %s is %llu s behind in applying the log",
                             ask->name, (unsigned long long)(lag_ms / 1000));
}

static json_t *check_slots(struct hf_copy_ask *ask)
{
    const char *slots = ask->request->force ? "" : hf_copies_missing_slots(ask->input, ask->i);
    ask->settles |= slots[0] != '\0';
    return hf_control_slots_missing(ask->name, slots);
}

static json_t *promote_crashed(struct hf_copy_ask *ask)
{
    hf_strbuf_addf(&ask->text, "%s is not running and might be missing %s. %s %s.", ask->name,
                   ask->loss.typed, ask->lead_name, former_fate(ask));
    hf_remedy_say_room(ask->state, ask->leader, &ask->text);
    return NULL;
}

/* Only a verified switchover proves that a synchronized replica also has the commits that did not
 * wait for it (finish_switchover in core/replication/promotion.c). */
static json_t *promotion_caveats(const struct hf_copy_ask *ask)
{
    json_t *list = hf_copies_caveats(ask->input, ask->i);
    bool running = primary_serves(ask) && !is_failover(ask);
    const char *stopped =
        is_failover(ask) ? "the primary is not shut down cleanly" : "the primary is not running";
    if (ask->i == ask->leader || ask->one->copy.stand != HF_STAND_SAFE ||
        (running && ask->state->format >= HF_FORMAT_THIRD))
        return list;
    json_t *text = json_sprintf(
        "Holdfast cannot guarantee that %s has every commit, because %s. Commits that did not wait "
        "for replication may be missing.",
        ask->name, running ? "some nodes have not been upgraded" : stopped);
    (void)json_array_append_new(list, json_pack("{s:s, s:o}", "code", "unverified", "text", text));
    if (hf_copies_tables_at_risk(ask->input, ask->i)) {
        text = json_sprintf(
            "If %s crashed, any %s may have lost rows. Check them after the promotion.", ask->name,
            hf_copies_tables_at_risk(ask->input, ask->i));
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:o}", "code", "crash-unsafe", "text", text));
    }
    return list;
}

static json_t *adopt(struct hf_copy_ask *ask)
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
                   "until you run `holdfast rebuild`.",
                   ask->name, data);
    if (ask->site[0]) {
        (void)snprintf(ask->loss.typed, sizeof(ask->loss.typed), "all at the other site");
        hf_strbuf_addf(&ask->text,
                       " THE OTHER SITE (%s) MUST NOT HAVE A PRIMARY; otherwise both sites will "
                       "accept writes (split brain).",
                       ask->site);
    }
    return NULL;
}

static json_t *promote_vacant(struct hf_copy_ask *ask)
{
    hf_strbuf_addf(&ask->text,
                   "%s is synchronized and will become the primary without being compared with "
                   "the other members. If its node was restored from a snapshot, or another "
                   "member continued without it, the commits since then will be lost.",
                   ask->name);
    say_blocked_commits(ask);
    return NULL;
}

/* Promoting a member that cannot start would only take the votes from the others. */
static json_t *refuse_node(const struct hf_copy_ask *ask)
{
    if (!hf_member_is_excused(ask->state, ask->i))
        return NULL;
    uint8_t node = hf_member_node(&ask->state->spec.instances[ask->i]);
    if (ask->state->nodes[node].up && ask->one->phase == HF_ONLINE)
        return NULL;
    struct hf_reason reason = hf_status_obstacle(ask->state, ask->i, node);
    return hf_control_refusal(&reason, &ask->state->spec, ask->i);
}

static json_t *refuse_unusable(struct hf_copy_ask *ask)
{
    hf_remedy_advise(ask->input, ask->i, &ask->text);
    return hf_control_errorf(hf_reason_word(HF_REASON_COPY_NOT_MADE), ask->text.data,
                             "cannot promote %s: %s", ask->name,
                             hf_remedy_obstacle(ask->input, ask->i));
}

static json_t *promote_primary(struct hf_copy_ask *ask)
{
    if (hf_is_member(ask->state, ask->i) && ask->one->reason.code == HF_REASON_COPY_IN_DOUBT) {
        ask->event->verb = HF_VERB_ONLINE;
        return promote_unsafe(ask);
    }
    ask->unchanged = true;
    hf_strbuf_addf(&ask->text, "%s is already the primary.", ask->name);
    if (ask->one->stamp.refused)
        hf_strbuf_addf(
            &ask->text,
            " To start it with its older data, run: holdfast offline %s; holdfast online %s",
            ask->name, ask->name);
    else if (!ask->one->wanted || hf_gave_up(ask->one))
        hf_strbuf_addf(&ask->text, " To start it, run: holdfast online %s", ask->name);
    return NULL;
}

/* Any member that keeps up can be the target, because the switchover verifies its position. */
static json_t *switch_to_member(struct hf_copy_ask *ask)
{
    hf_strbuf_addf(&ask->text,
                   "%s will stop, which disconnects its clients. %s will become the primary once "
                   "it has every commit.",
                   ask->lead_name, ask->name);
    const struct hf_instance_spec *spec = &ask->state->spec.instances[ask->i];
    struct hf_reason never = hf_reason_node(HF_REASON_NEVER_PROMOTED, hf_member_node(spec));
    never.instance = hf_copy_root(ask->state, ask->i);
    if (ask->one->copy.role == HF_COPY_KEPT)
        return hf_ask_refuse(ask, HF_REASON_SOURCE_SERVES, ask->leader);
    if (spec->copies.never_promoted || spec->copies.delay_ms)
        return hf_control_refusal(&never, &ask->state->spec, ask->i);
    if (ask->one->phase != HF_ONLINE)
        return hf_ask_refuse(ask, HF_REASON_NO_REPLICA_READY, hf_copy_root(ask->state, ask->i));
    if (!ask->request->force && hf_json_bool(hf_copies_now(ask->input, ask->i), "replay_paused"))
        return hf_control_replay_paused(ask->name);
    if (!ask->request->force && hf_is_unreached(&ask->assessment, ask->i))
        return hf_control_unreachable(ask->name);
    if (!ask->request->force && hf_assessed_member(&ask->assessment, ask->i)->faulty)
        return hf_control_unhealthy(ask->name);
    json_t *refusal = check_switchover(ask);
    return refusal ? refusal : check_slots(ask);
}

static json_t *promote(struct hf_copy_ask *ask)
{
    const struct hf_copy_state *copy = &ask->one->copy;
    bool unsure = ask->state->instances[hf_copy_root(ask->state, ask->i)].copy.unsure;
    bool serves = primary_serves(ask);
    bool member = hf_is_member(ask->state, ask->i),
         standby = hf_copy_is_standby(ask->state, ask->i);
    if (copy->role == HF_COPY_PRIMARY && !unsure)
        return promote_primary(ask);
    if (hf_is_group(ask->state, ask->leader) && !ask->lead->copy.term && !standby)
        return adopt(ask);
    if (serves ? !copy->made : !hf_copy_has_data(ask->state, ask->i))
        return hf_ask_refuse(ask, HF_REASON_COPY_NOT_MADE, ask->i);
    if (!serves && hf_remedy_obstacle(ask->input, ask->i))
        return refuse_unusable(ask);
    if (serves && member && ask->i != ask->leader)
        return switch_to_member(ask);
    if (!member && (ask->i == ask->leader || ask->lead->copy.role != HF_COPY_PRIMARY))
        return hf_promote_site(ask);
    json_t *refusal = refuse_node(ask);
    if (refusal)
        return refusal;
    if (standby || copy->role == HF_COPY_PRIMARY)
        return hf_promote_site(ask);
    if (!hf_member_is_lossless(ask->state, ask->i))
        return serves ? hf_ask_refuse(ask, HF_REASON_SOURCE_SERVES, ask->leader)
                      : promote_unsafe(ask);
    hf_copies_loss(ask->input, ask->i, &ask->loss);
    if (ask->loss.typed[0] && ask->one->phase == HF_ONLINE)
        return promote_unsafe(ask);
    if (hf_copy_is_vacant(ask->state, ask->i))
        return promote_vacant(ask);
    if (serves && ask->one->phase != HF_ONLINE)
        return hf_ask_refuse(ask, HF_REASON_IN_TRANSITION, ask->i);
    if (ask->loss.typed[0])
        return promote_crashed(ask);
    refusal = serves ? check_switchover(ask) : NULL;
    if (serves && !refusal)
        refusal = check_slots(ask);
    if (refusal || is_failover(ask))
        return refusal;
    json_auto_t *caveats = promotion_caveats(ask);
    hf_strbuf_addf(
        &ask->text, "%s is synchronized and will replace %s as primary%s. %s %s.", ask->name,
        ask->lead_name, json_array_size(caveats) ? "" : ": nothing is lost", ask->lead_name,
        serves ? "will stop first, which disconnects its clients, and will then become a replica"
               : former_fate(ask));
    if (ask->request->force && !hf_state_has_majority(ask->state))
        hf_strbuf_add(
            &ask->text,
            " The replica's synchronized state is known only from the nodes that are up. If they "
            "were isolated from the other nodes, the replica might be missing commits.");
    return NULL;
}

/* With a primary that is down, --failover falls back to an ordinary promotion. */
static bool wants_failover(const struct hf_copy_ask *ask)
{
    if (!ask->request->failover ||
        (ask->i == ask->leader && ask->i != hf_copy_root(ask->state, ask->i)))
        return false;
    return primary_serves(ask) || hf_failover_target(&ask->assessment, ask->i) != HF_INSTANCE_NONE;
}

static json_t *refuse_group(struct hf_copy_ask *ask)
{
    json_t *refusal = hf_ask_refuse(ask, HF_REASON_IS_GROUP, ask->i);
    if (primary_serves(ask) || !ask->one->copy.term)
        return refusal;
    if (ask->one->copy.unsure)
        hf_strbuf_addf(&ask->text,
                       "No primary has been elected yet. When `holdfast status` shows that the "
                       "primary is waiting for the other site, repeat this command. If no election "
                       "is possible:");
    hf_remedy_advise(ask->input, ask->i, &ask->text);
    (void)json_object_set_new(json_object_get(refusal, "error"), "hint",
                              hf_control_text(ask->text.data));
    return refusal;
}

json_t *hf_promote_check(struct hf_copy_ask *ask)
{
    if (wants_failover(ask))
        return fail_over(ask);
    if (!hf_is_group(ask->state, ask->i))
        return promote(ask);
    bool waits = ask->one->copy.unsure && ask->lead->copy.role == HF_COPY_PRIMARY;
    json_t *refusal =
        waits || ask->one->copy.standby ? hf_promote_choose_member(ask) : refuse_group(ask);
    return refusal ? refusal : promote(ask);
}

void hf_promote_describe(const struct hf_copy_ask *ask, json_t *part)
{
    if (ask->source_stopped)
        (void)json_object_set_new(part, "source_stopped", json_true());
    (void)json_object_update_new(
        part, json_pack("{s:o, s:b}", "caveats", promotion_caveats(ask), "failover",
                        is_failover(ask) ||
                            !(primary_serves(ask) || ask->unchanged || ask->swaps_sites)));
}
