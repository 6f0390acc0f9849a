/* copies_warn.c - what of a family wants a person's eye. */
#include <inttypes.h>
#include <stdio.h>

#include "base/error.h"
#include "base/size.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/other_site.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/status/zones.h"
#include "daemon/words/hint.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"
#include "driver/copy.h"

#define MOMENT_MS 3000u /* what passes within that is on its way */
#define APPLY_LAG_MS 30000u
#define MIB (UINT64_C(1) << 20)
#define SLOT_MUCH (1024 * MIB)
#define PREPARED_OLD_MS 300000u
#define SLOT_LITTLE (64 * MIB)
#define FULL (32 * MIB) /* two files of log */

struct of {
    const struct hf_status_input *input;
    const struct hf_state *state;
    const struct hf_instance_state *now;
    uint16_t i, members[HF_MEMBERS_MAX];
    unsigned count;
    const char *name;
    json_t *list;
};

static json_t *about(const struct of *of, json_t *warning, const char *hint)
{
    (void)json_object_set_new(warning, "instance", hf_json_instance(&of->state->spec, of->i));
    if (hint)
        hf_warning_hint(warning, hint);
    return warning;
}

static void since(json_t *warning, uint64_t since_ms)
{
    (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)since_ms));
}

static void said(json_t *warning, const char *text)
{
    if (text[0])
        (void)json_object_set_new(warning, "detail", hf_control_text(text));
}

static bool lasts(const struct of *of, uint64_t since_ms)
{
    return of->input->wall_ms >= since_ms + MOMENT_MS;
}

static void say_history(const struct hf_data_history *history, struct hf_strbuf *out)
{
    hf_strbuf_add(out, ". It may hold acknowledged commits that exist nowhere else");
    if (history->term)
        hf_strbuf_addf(out, ", and has not replicated since term %" PRIu32 " began", history->term);
    if (history->term && history->position)
        hf_strbuf_addf(out, " at log position %" PRIu64, history->position);
}

static void warn_kept(const struct of *of)
{
    const struct hf_reason *reason = &of->now->reason;
    bool superseded =
        reason->code == HF_REASON_SUPERSEDED || reason->code == HF_REASON_OTHER_SITE_SERVES;
    bool ahead = reason->code == HF_REASON_COPY_AHEAD;
    bool own =
        ahead || reason->code == HF_REASON_COPY_FORKED || reason->code == HF_REASON_COPY_FOREIGN;
    struct hf_reason kept = hf_reason_make(HF_REASON_SUPERSEDED);
    char text[HF_ERROR_TEXT_MAX] = "its data is retained, and it will not start automatically";
    if (superseded || own)
        (void)hf_reason_text(reason, &of->state->spec, text, sizeof(text));
    if (hf_other_site_is_stopped(of->input, of->i))
        return;
    bool rejoins = hf_copy_rejoiner(of->state, of->i) == of->i;
    struct hf_strbuf HF_STRBUF_CLEANUP history;
    hf_strbuf_init(&history);
    if (!rejoins && !ahead && reason->code != HF_REASON_COPY_FOREIGN)
        say_history(&of->now->copy.history, &history);
    json_t *warning = hf_warning(of->list,
                                 ahead        ? HF_WARNING_COPY_AHEAD
                                 : superseded ? HF_WARNING_SUPERSEDED
                                              : HF_WARNING_COPY_KEPT,
                                 "%s is stopped: %s%s", of->name, text, history.data);
    struct hf_advice command = {.verb = HF_VERB_RECOPY, .instance = of->i};
    (void)about(of, warning, NULL);
    if (of->now->copy.history.lacks_space) {
        (void)snprintf(text, sizeof(text),
                       "Free space and run `holdfast online %s`, which sets the data aside and "
                       "rebuilds the member. Or save any commits that you need "
                       "(docs/how-to/retained-data.md), and discard the data: holdfast rebuild %s",
                       of->name,
                       hf_copy_is_standby(of->state, of->i)
                           ? of->state->spec.instances[of->members[0]].name
                           : of->name);
        command.verb = HF_VERB_ONLINE;
    } else if (hf_copy_is_standby(of->state, of->i)) {
        (void)snprintf(text, sizeof(text),
                       "Save any commits that you need (docs/how-to/retained-data.md). To discard "
                       "them and replicate again, run: holdfast rebuild %s",
                       of->state->spec.instances[of->members[0]].name);
        command.instance = of->members[0];
    } else if (rejoins) {
        (void)snprintf(text, sizeof(text),
                       "Repair the disk. The instance rejoins as a replica when the primary's node "
                       "can read that disk. If it does not, run: holdfast rebuild %s",
                       of->name);
    } else {
        (void)hf_hint_text(superseded || own ? reason : &kept, &of->state->spec, of->i, text,
                           sizeof(text));
    }
    hf_warning_hint(warning, text);
    hf_warning_check(of->input, warning, command);
    since(warning, of->now->copy.since_ms);
    said(warning, own ? of->now->detail : "");
}

static uint64_t least_free(const struct of *of)
{
    json_t *rooms = hf_status_instance_room_json(of->input, of->i);
    uint64_t least = UINT64_MAX;
    for (size_t d = 0; d < json_array_size(rooms); d++) {
        uint64_t free_bytes = hf_json_uint(json_array_get(rooms, d), "free_bytes");
        least = free_bytes < least ? free_bytes : least;
    }
    json_decref(rooms);
    return least;
}

static void advise_cut_off(const struct of *of, const json_t *own, bool site, json_t *warning)
{
    bool answers = hf_json_bool(own, "source_serves") || hf_json_bool(own, "source_rests");
    if (hf_json_uint(own, "said") & (HF_SAID_FORKED | HF_SAID_UNMANAGED)) {
        hf_warning_hint(warning,
                        "This server might have commits that the primary lacks. Keep clients from "
                        "writing to it, and see docs/how-to/retained-data.md.");
    } else if (least_free(of) < FULL) {
        hf_warning_hint(warning,
                        "The replica's disk is full. Enlarge it, or reduce transaction log "
                        "retention in engine.settings.");
    } else if (hf_copies_applies_first(of->input, of->i)) {
        hf_warning_hint(warning, "Wait: the replica connects when it has applied its relay log.");
    } else if (hf_json_bool(own, "apply_fails")) {
        hf_warning_hint(warning, HF_REMEDY_APPLY);
        hf_remedy_offer_rebuild(of->input, of->i, warning);
    } else if ((answers || hf_is_member(of->state, of->i)) &&
               of->state->spec.instances[of->i].copies.delay_ms) {
        hf_warning_hint(warning,
                        "A delayed replica reconnects only after it has applied the WAL that it "
                        "already received. The primary retains newer WAL until then.");
    } else if (answers && site) {
        hf_warning_hint(warning,
                        "The other site answers, and the replica keeps retrying. Check this "
                        "replica's server log, and pg_stat_replication at the other site.");
    } else if (answers) {
        hf_warning_hint(warning, "The primary is reachable and the replica keeps retrying.");
        hf_remedy_offer_rebuild(of->input, of->i, warning);
    } else {
        (void)json_object_set_new(
            warning, "hint",
            json_sprintf(
                "The replica keeps retrying. Check the network, replicas.credentials and the "
                "primary's access rules.%s%s",
                site ? " If the other site is lost, run: holdfast promote " : "",
                site ? of->state->spec.instances[hf_group_of(of->state, of->i)].name : ""));
        if (site)
            hf_other_site_check(of->input, warning, HF_VERB_PROMOTE, of->i);
    }
}

static void warn_differences(const struct of *of)
{
    json_t *warning = hf_warning(of->list, HF_WARNING_COPY_AMISS,
                                 "%s: these settings differ from the primary's: %s", of->name,
                                 hf_copies_differences(of->input, of->i));
    (void)json_object_set_new(
        about(of, warning, NULL), "hint",
        json_sprintf("A failover would change them. The replica's node needs the primary's "
                     "plugins, files and time zone. If this replica has the right values, move the "
                     "instance to it first. To give the replicas the primary's values, run: "
                     "holdfast restart %s --align",
                     of->state->spec.instances[of->members[0]].name));
}

static void warn_following(const struct of *of)
{
    uint16_t leader = hf_copy_leader(of->state, of->i);
    const json_t *own = hf_copies_now(of->input, of->i);
    const char *amiss = hf_copies_amiss(of->input, of->i);
    bool site = leader == of->i, there = site || of->state->instances[leader].phase == HF_ONLINE;
    if (!own || !there || hf_copy_is_vacant(of->state, of->i) || !lasts(of, of->now->since_ms) ||
        !lasts(of, of->state->instances[leader].since_ms))
        return;
    if (site && (hf_json_bool(hf_other_site_view(of->input, of->i), "source_rests") ||
                 of->state->instances[of->members[0]].copy.offered))
        return; /* other_site_warn.c reports that neither site is the primary */
    if (!hf_json_bool(own, "streams")) {
        json_t *warning =
            hf_warning(of->list, HF_WARNING_COPY_CUT_OFF, "%s is not replicating from %s", of->name,
                       site ? "the other site" : of->state->spec.instances[leader].name);
        said(about(of, warning, NULL), amiss);
        advise_cut_off(of, own, site, warning);
    } else if (amiss[0]) {
        json_t *warning =
            about(of, hf_warning(of->list, HF_WARNING_COPY_AMISS, "%s: %s", of->name, amiss), NULL);
        if (hf_json_uint(own, "said") & HF_SAID_NO_REPLAY)
            hf_remedy_offer_rebuild(of->input, of->i, warning);
    } else if (hf_copies_differences(of->input, of->i)) {
        warn_differences(of);
    }
}

/* What would delay or prevent the promotion of a running replica. */
static void warn_readiness(const struct of *of)
{
    const struct hf_spec *spec = &of->state->spec;
    const struct hf_instance_spec *primary = &spec->instances[hf_copy_leader(of->state, of->i)];
    const json_t *own = hf_copies_now(of->input, of->i);
    const char *sync_error = json_string_value(json_object_get(own, "sync_error"));
    if (sync_error && !hf_copies_amiss(of->input, of->i)[0] &&
        (hf_copies_differ(of->input, of->i, "rules_sum") ||
         hf_copies_differ(of->input, of->i, "settings_sum")))
        (void)about(of,
                    hf_warning(of->list, HF_WARNING_COPY_AMISS,
                               "%s cannot copy the configuration of %s: %s", of->name,
                               primary->name, sync_error),
                    NULL);
    uint64_t lag_ms = hf_json_uint(own, "apply_lag_ms");
    if (lag_ms >= (uint64_t)spec->instances[of->i].copies.delay_ms + APPLY_LAG_MS)
        (void)about(of,
                    hf_warning(of->list, HF_WARNING_COPY_APPLY_LAG,
                               "%s is more than %u s late in applying the log it received",
                               of->name, APPLY_LAG_MS / 1000),
                    hf_json_bool(own, "readers_block")
                        ? "Queries on the replica are blocking log replay. End the long "
                          "transactions on the replica."
                        : "Check the replica's server log and load.");
    if (own && hf_copies_differ(of->input, of->i, "rules_sum"))
        (void)about(
            of,
            hf_warning(of->list, HF_WARNING_COPY_RULES_DIFFER,
                       "the access rules of %s differ from those of %s", of->name, primary->name),
            "A promotion changes who can log in. The primary's rules are copied after it has "
            "reloaded them; a copy-amiss warning reports any error.");
    if (of->now->copy.stand == HF_STAND_SAFE && !hf_is_member(of->state, of->i) &&
        of->now->owner != HF_NODE_NONE && !(hf_spec_possible(spec, primary) >> of->now->owner & 1))
        (void)about(of,
                    hf_warning(of->list, HF_WARNING_COPY_CANNOT_WATCH,
                               "%s is not promoted automatically if all nodes of %s fail", of->name,
                               primary->name),
                    "The replica's node cannot check the primary's disk. Add that node to the "
                    "primary's owners.possible, or run holdfast promote after such a failure.");
}

/* ---- The primary ---- */

/* A forced quorum can remove members without lowering copies.required. */
static bool warn_few_members(const struct of *of)
{
    unsigned required = of->state->spec.instances[of->members[0]].copies.required, replicas = 0;
    for (unsigned k = 1; k < of->count; k++)
        replicas += of->members[k] != of->i && hf_copy_may_be_awaited(of->state, of->members[k]);
    if (!hf_is_member(of->state, of->i) || replicas >= required)
        return false;
    (void)about(
        of,
        hf_warning(of->list, HF_WARNING_COPIES_FEW,
                   "%s has %u replica%s that commits can wait for, but replicas.required is %u%s",
                   of->name, replicas, replicas == 1 ? "" : "s", required,
                   replicas ? "" : ": new commits might exist only on the primary's disk"),
        "Add a node as a synchronous member of the instance, or lower replicas.required.");
    return true;
}

/* Whether the instance is new, and each of its missing replicas is getting its first copy. */
static bool is_first_copy(const struct of *of)
{
    const struct hf_assessment a = hf_status_assess(of->input, of->i);
    unsigned building = 0;
    for (unsigned k = 1; k < a.count; k++) {
        const struct hf_copy_state *copy = &of->state->instances[a.members[k]].copy;
        if (k == a.lead || copy->stand == HF_STAND_SAFE ||
            !hf_copy_may_vote(of->state, a.members[k]))
            continue;
        if (copy->made || copy->since_ms > of->now->copy.since_ms ||
            a.activity[k] != HF_ACTIVITY_STARTS)
            return false;
        building++;
    }
    return building && of->state->instances[a.members[0]].copy.term == 1;
}

static void warn_few(const struct of *of)
{
    unsigned safe = hf_copies_safe(of->state, of->i, NULL),
             wanted = hf_copies_to_be_safe(of->state, of->i);
    bool member = hf_is_member(of->state, of->i);
    struct hf_strbuf HF_STRBUF_CLEANUP why;
    hf_strbuf_init(&why);
    /* A node that is down or drained has its own warning. */
    if (safe >= wanted || (member && safe && safe >= hf_members_expected(of->state, of->i)))
        return;
    for (unsigned k = member; k < of->count; k++) {
        const struct hf_copy_state *copy = &of->state->instances[of->members[k]].copy;
        if (of->members[k] == of->i || copy->stand == HF_STAND_SAFE ||
            (member && !hf_copy_may_vote(of->state, of->members[k])))
            continue;
        hf_strbuf_addf(&why, "%s%s: ", why.length ? " " : "",
                       of->state->spec.instances[of->members[k]].name);
        if (copy->role == HF_COPY_KEPT)
            hf_strbuf_add(&why, "stopped with its data retained");
        else
            hf_copies_say_unsafe(of->input, of->members[k], &why);
        hf_strbuf_add(&why, ".");
    }
    json_t *warning = about(
        of,
        hf_warning(of->list, HF_WARNING_COPIES_FEW,
                   "%s has %u synchronized replica%s but should have %u%s", of->name, safe,
                   safe == 1 ? "" : "s", wanted,
                   safe     ? ""
                   : member ? ": if the primary fails now, there will be no automatic failover"
                            : ": if its disk fails now, no replica will be promoted automatically"),
        why.length
            ? why.data
            : "Add a replica (engine.follows), or lower replicas.preferred or replicas.required.");
    if (is_first_copy(of))
        (void)json_object_set_new(warning, "expected", json_true());
}

static void warn_slots(const struct of *of)
{
    const json_t *all = json_object_get(hf_copies_now(of->input, of->i), "of");
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        uint64_t kept = hf_json_uint(json_array_get(all, k), "kept");
        if (kept < SLOT_LITTLE || (kept < SLOT_MUCH && kept < least_free(of) / 4))
            continue;
        (void)about(of,
                    hf_warning(of->list, HF_WARNING_COPY_LOG_KEPT,
                               "%s is retaining %s of transaction log for %s", of->name,
                               hf_size((double)kept).text,
                               k < of->count && k != HF_SITE_INDEX(hf_is_member(of->state, of->i))
                                   ? of->state->spec.instances[of->members[k]].name
                                   : "the other site"),
                    "Let the replica catch up. If the log has to be discarded to keep the disk "
                    "from filling, the replica must be rebuilt.");
    }
}

static void warn_unprotected(const struct of *of)
{
    const char *list =
        json_string_value(json_object_get(hf_copies_now(of->input, of->i), "unprotected"));
    if (list)
        (void)about(
            of,
            hf_warning(of->list, HF_WARNING_COPY_UNPROTECTED, "replicas of %s do not protect: %s",
                       of->name, list),
            "A promotion can lose the listed commits. Reset the settings, or convert the "
            "MariaDB or MySQL tables to InnoDB. For cancelled commits and subscriptions, install "
            "holdfast-postgresql-VERSION on all nodes and restart the instance. A "
            "consumer needs PostgreSQL 17, a slot with `failover`, and no "
            "synchronized_standby_slots of your own.");
}

static void warn_prepared(const struct of *of)
{
    uint64_t age_ms = hf_json_uint(hf_copies_now(of->input, of->i), "prepared_ms");
    if (age_ms >= PREPARED_OLD_MS)
        (void)about(
            of,
            hf_warning(of->list, HF_WARNING_PREPARED_OLD,
                       "a transaction in %s has been prepared for %u minutes", of->name,
                       (unsigned)(age_ms / 60000)),
            "The transaction holds its locks and keeps VACUUM from removing rows. Find it "
            "in pg_prepared_xacts, and let its transaction manager commit or roll it back.");
}

static void warn_unreachable(const struct of *of)
{
    const struct hf_spec *spec = &of->state->spec;
    const struct hf_assessment a = hf_status_assess(of->input, of->i);
    for (unsigned k = 0; k < a.count; k++) {
        if (!a.unreached_by[k])
            continue;
        uint16_t other = a.members[__builtin_ctz(a.unreached_by[k])];
        json_t *warning = hf_warning(of->list, HF_WARNING_REPLICA_UNREACHABLE,
                                     "%s cannot open a replication connection to %s, so a failover "
                                     "to that replica might not restore service",
                                     hf_name_node(spec, of->state->instances[other].owner),
                                     spec->instances[a.members[k]].name);
        bool first = (unsigned)__builtin_ctz(hf_assessed_member(&a, other)->unreached) == k;
        said(warning, first ? hf_json_text(hf_copies_now(of->input, other), "login_error") : "");
        hf_warning_hint(warning, "Check the firewall between the two nodes, and the replica's "
                                 "access rules and certificate.");
        (void)json_object_set_new(warning, "instance", hf_json_instance(spec, a.members[k]));
    }
}

static void warn_primary(const struct of *of)
{
    const char *amiss = hf_copies_amiss(of->input, of->i);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&text);
    hf_strbuf_init(&hint);
    if (hf_copies_say_unpromoted(of->input, of->i, &text, &hint))
        hf_remedy_attach(
            of->input, of->i,
            about(of, hf_warning(of->list, HF_WARNING_NO_PROMOTION, "%s", text.data), hint.data));
    if (of->now->phase != HF_ONLINE)
        return;
    if (!hf_warn_commits_wait(of->input, of->list, of->i) && !warn_few_members(of) &&
        !hf_warn_one_site(of->input, of->list, of->i))
        warn_few(of);
    warn_unreachable(of);
    warn_unprotected(of);
    warn_prepared(of);
    if (amiss[0])
        (void)about(of, hf_warning(of->list, HF_WARNING_COPY_AMISS, "%s: %s", of->name, amiss),
                    NULL);
}

/* ---- On the way to another primary ---- */

static uint8_t lost_holder(const struct of *of)
{
    const struct hf_state *state = of->state;
    uint64_t nodes = hf_spec_possible(&state->spec, &state->spec.instances[of->i]);
    nodes |= of->now->owner != HF_NODE_NONE ? UINT64_C(1) << of->now->owner : 0;
    for (nodes &= hf_state_voters(state); nodes; nodes &= nodes - 1) {
        uint8_t n = (uint8_t)__builtin_ctzll(nodes);
        if (!state->nodes[n].up && !state->nodes[n].fenced)
            return n;
    }
    return HF_NODE_NONE;
}

static void warn_gives_way(const struct of *of)
{
    const char *next = hf_name_instance(&of->state->spec, of->now->copy.successor);
    uint8_t lost = lost_holder(of);
    struct hf_reason reason = hf_reason_node(HF_REASON_NOT_FENCED, lost);
    if (lost == HF_NODE_NONE && !lasts(of, of->now->since_ms))
        return;
    json_t *warning =
        of->now->copy.successor == of->i
            ? hf_warning(of->list, HF_WARNING_PROMOTION_WAITS,
                         "%s will become a replica of the other site as soon as it has stopped",
                         of->name)
        : lost == HF_NODE_NONE
            ? hf_warning(of->list, HF_WARNING_PROMOTION_WAITS,
                         "%s will be promoted as soon as %s has stopped", next,
                         of->state->spec.instances[of->i].name)
            : hf_warning(of->list, HF_WARNING_PROMOTION_WAITS,
                         "%s will be promoted once the lost node %s can no longer be running %s",
                         next, of->state->spec.nodes[lost].name, of->name);
    if (lost != HF_NODE_NONE)
        hf_warning_advise(of->input, warning, &reason, of->i);
    since(about(of, warning, NULL), of->now->since_ms);
}

static void warn_promoted(const struct of *of)
{
    if (hf_state_has_majority(of->state) && !lasts(of, of->now->copy.since_ms))
        return;
    uint8_t former = of->now->takeover.from;
    if (hf_is_member(of->state, of->i) && hf_state_has_majority(of->state) &&
        !of->input->view.unrecorded && former < HF_NODES_MAX && !of->state->nodes[former].up) {
        since(about(of,
                    hf_warning(
                        of->list, HF_WARNING_PROMOTION_WAITS,
                        "%s will accept writes once the former primary on %s must have stopped",
                        of->name, of->state->spec.nodes[former].name),
                    "Wait: this ends twice timings.quorum_loss_stop after the loss of that node."),
              of->now->copy.since_ms);
        return;
    }
    since(about(of,
                hf_warning(
                    of->list, HF_WARNING_PROMOTION_WAITS,
                    "%s will accept writes once a majority of nodes has recorded its promotion",
                    of->name),
                "Start more nodes, or repair the network between them. If they are permanently "
                "lost, run: holdfast force-quorum --dry-run"),
          of->now->copy.since_ms);
}

static void warn_in_doubt(const struct of *of)
{
    char text[HF_ERROR_TEXT_MAX];
    (void)hf_reason_text(&of->now->reason, &of->state->spec, text, sizeof(text));
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&hint);
    hf_remedy_advise(of->input, of->i, &hint);
    json_t *warning =
        hf_warning(of->list, HF_WARNING_COPY_IN_DOUBT, "%s is not running: %s", of->name, text);
    hf_remedy_attach(of->input, of->i, about(of, warning, hint.data));
}

void hf_warn_copies(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_state *state = input->state;
    struct of of = {.input = input,
                    .state = state,
                    .now = &state->instances[i],
                    .i = i,
                    .name = state->spec.instances[hf_group_served(state, i)].name,
                    .list = list};
    const struct hf_copy_state *copy = &of.now->copy;
    if (copy->role == HF_COPY_NONE || copy->role == HF_COPY_GROUP)
        return;
    of.count = hf_copy_members(state, i, of.members);
    bool unsure = state->instances[of.members[0]].copy.unsure;
    if (copy->turn == HF_TURN_GIVES_WAY)
        warn_gives_way(&of);
    else if (copy->turn == HF_TURN_PROMOTED)
        warn_promoted(&of);
    else if (copy->role == HF_COPY_KEPT)
        warn_kept(&of);
    else if (copy->role == HF_COPY_FOLLOWS)
        warn_following(&of);
    else if (!of.now->wanted && of.now->reason.code == HF_REASON_COPY_IN_DOUBT)
        warn_in_doubt(&of);
    else if (unsure && of.now->wanted && of.now->phase != HF_ONLINE &&
             of.now->phase != HF_STRANDED && !hf_other_site_permits_start(input, i))
        hf_warn_site_unheard(input, list, i);
    else
        warn_primary(&of);
    if (copy->role == HF_COPY_FOLLOWS)
        warn_readiness(&of);
    if (copy->turn == HF_TURN_NONE)
        hf_warn_other_site(input, list, i);
    warn_slots(&of);
}
