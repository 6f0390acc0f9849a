/* commits_wait.c - words the warnings about a running primary that cannot commit. */
#include "core/replication/rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"
#include "daemon/status/zones.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

struct of {
    const struct hf_status_input *input;
    const struct hf_state *state;
    struct hf_assessment a;
    struct hf_advice advice;
    const char *name;
    json_t *list;
};

static json_t *about(const struct of *of, json_t *warning, const char *hint)
{
    (void)json_object_set_new(warning, "instance",
                              hf_json_instance(&of->state->spec, of->a.leader));
    hf_warning_hint(warning, hint);
    return warning;
}

static void say_lower_required(const struct of *of, struct hf_strbuf *hint)
{
    unsigned responding = hf_assessed_as(&of->a, HF_ACTIVITY_RESPONDS) &
                          hf_rule_for_commits(of->state, of->a.leader).members;
    hf_strbuf_addf(hint,
                   "lower replicas.required from %u to %d in cluster.yaml and run holdfast apply.",
                   of->state->spec.instances[of->a.members[0]].copies.required,
                   __builtin_popcount(responding));
}

static void advise_patience(const struct of *of, struct hf_strbuf *hint)
{
    if (of->advice.instance == HF_INSTANCE_NONE) {
        if (hf_failover_is_due(&of->a))
            hf_strbuf_add(hint, "Wait: the instance is about to fail over automatically.");
        else
            hf_remedy_say_absent(&of->a, hint);
        return;
    }
    hf_strbuf_add(hint, "Wait: ");
    hf_remedy_say_progress(of->input, of->advice.instance, hint);
    hf_strbuf_add(hint, ", and commits continue when it has caught up.");
    hf_strbuf_add(hint, " To continue sooner, with less redundancy, ");
    if (!hf_state_has_majority(of->state))
        hf_strbuf_add(hint, "start more nodes first.");
    else if (of->a.remote)
        hf_strbuf_add(hint, "set replicas.cross_site to preferred and apply the file.");
    else
        say_lower_required(of, hint);
}

/* Taking a replica offline gives up a failover target. */
static void advise_release(const struct of *of, unsigned k, struct hf_strbuf *hint)
{
    uint16_t replica = of->a.members[k];
    const char *name = of->state->spec.instances[replica].name;
    hf_strbuf_add(hint, of->a.required >> k & 1
                            ? "Commits continue when the replica is back and has caught up."
                            : "Start more nodes.");
    if (of->a.activity[k] == HF_ACTIVITY_STARTS || of->a.activity[k] == HF_ACTIVITY_CATCHES_UP)
        return;
    if (of->advice.verb != HF_VERB_OFFLINE && hf_member_is_down(of->state, replica))
        return;
    if (of->advice.verb != HF_VERB_OFFLINE)
        hf_strbuf_add(
            hint,
            " The primary might be at fault: check its firewall, access rules and certificate.");
    else if (hf_state_has_majority(of->state))
        hf_strbuf_addf(hint,
                       " To continue without this replica, with less redundancy for new commits, "
                       "run: holdfast offline %s",
                       name);
    else
        hf_strbuf_addf(hint,
                       " You can also continue without this replica, but NEW COMMITS ARE LOST if "
                       "the absent nodes later start without this one and promote it. To accept "
                       "that, run: holdfast offline %s --force",
                       name);
}

/* A retained member is already offline, so `holdfast offline` does not release the commits. */
static void advise(const struct of *of, unsigned k, struct hf_strbuf *hint)
{
    const struct hf_spec *spec = &of->state->spec;
    uint16_t retained = hf_retained_substitute(&of->a, of->a.members[k]);
    if (of->a.evidence.unheard) {
        hf_remedy_say_absent(&of->a, hint);
    } else if (of->advice.waits) {
        advise_patience(of, hint);
    } else if (hf_operation_locking(of->state, of->a.leader)) {
        hf_strbuf_add(hint, "Bring the replica back. An operation is in progress and blocks other "
                            "commands; run: holdfast operation follow");
    } else if (of->advice.verb == HF_VERB_NONE && of->a.evidence.unrecorded) {
        hf_strbuf_add(hint, "No command can release the commits, because " HF_REMEDY_UNRECORDED);
    } else if (of->advice.verb == HF_VERB_RESUME) {
        hf_strbuf_addf(hint, "To let another replica take its place, run: holdfast resume %s",
                       hf_name_node(spec, of->advice.node));
    } else if (of->advice.verb == HF_VERB_FAILOVER) {
        hf_strbuf_addf(
            hint, "The primary is at fault. To replace it, run: holdfast promote %s --failover",
            spec->instances[of->advice.instance].name);
    } else if (of->advice.verb == HF_VERB_MAINTENANCE_OFF) {
        hf_strbuf_addf(
            hint,
            "Start the replica again. To let Holdfast do that, run: holdfast maintenance off %s",
            spec->instances[of->advice.instance].name);
    } else if (of->advice.verb == HF_VERB_ONLINE) {
        hf_strbuf_addf(hint, "To let another replica take its place, run: holdfast online %s",
                       spec->instances[of->advice.instance].name);
    } else if (of->a.required >> k & 1 && retained != HF_INSTANCE_NONE) {
        hf_strbuf_add(hint, "To continue with less redundancy and keep that data, ");
        say_lower_required(of, hint);
        if (of->advice.verb == HF_VERB_RECOPY)
            hf_strbuf_addf(hint, " If the data is not needed, also run: holdfast rebuild %s",
                           spec->instances[retained].name);
        else
            hf_strbuf_add(hint, " To recover or discard it, see docs/how-to/retained-data.md.");
    } else {
        advise_release(of, k, hint);
    }
}

static const char *describe(const struct of *of, unsigned k)
{
    if (of->state->instances[of->a.members[k]].copy.role == HF_COPY_KEPT)
        return "is stopped with its data retained";
    if (of->a.evidence.of[k].said & HF_SAID_NO_REPLAY)
        return "cannot apply its log";
    if (of->a.activity[k] == HF_ACTIVITY_STARTS)
        return "is rejoining";
    return of->a.activity[k] == HF_ACTIVITY_CATCHES_UP ? "is catching up" : "is not responding";
}

static void warn_waits(const struct of *of, unsigned k)
{
    const char *name = of->state->spec.instances[of->a.members[k]].name;
    bool remote = of->a.remote >> k & 1;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&hint);
    json_t *warning =
        of->a.required >> k & 1
            ? hf_warning(of->list, HF_WARNING_COMMITS_WAIT,
                         "commits on %s are blocked waiting for %s, which %s and is needed for %s",
                         of->name, name, describe(of, k),
                         remote ? "replicas.cross_site" : "replicas.required")
            : hf_warning(of->list, HF_WARNING_COMMITS_WAIT,
                         "commits on %s are blocked waiting for %s, until a majority of nodes can "
                         "record that the replica is not synchronized",
                         of->name, name);
    advise(of, k, &hint);
    (void)about(of, warning, hint.data);
    if (of->advice.verb != HF_VERB_OFFLINE || of->advice.instance == of->a.members[k])
        (void)hf_remedy_set(of->input, warning, of->advice);
    bool hinted = of->advice.verb == HF_VERB_ONLINE || of->advice.verb == HF_VERB_RESUME ||
                  of->advice.verb == HF_VERB_MAINTENANCE_OFF || of->advice.verb == HF_VERB_FAILOVER;
    if (remote && !of->advice.waits && !hinted && hf_state_has_majority(of->state))
        hf_zones_advise_wait(of->state, warning, of->a.leader, of->advice.verb == HF_VERB_OFFLINE);
}

static void warn_stalled(const struct of *of)
{
    const char *cause = hf_copies_amiss(of->input, of->a.stall_witness);
    json_t *warning = about(of,
                            hf_warning(of->list, HF_WARNING_COMMITS_BLOCKED,
                                       "the replicas of %s report a stall%s%s", of->name,
                                       cause[0] ? ": " : "", cause),
                            "Fix the cause on the primary's node, or in the network.");
    if (hf_failover_is_due(&of->a))
        hf_warning_hint(warning, "The instance is about to fail over automatically.");
    else if (of->advice.verb == HF_VERB_FAILOVER && hf_remedy_set(of->input, warning, of->advice))
        (void)json_object_set_new(
            warning, "hint",
            json_sprintf("If the instance does not fail over automatically, run: %s",
                         hf_json_text(warning, "command")));
}

static void warn_unanswered(const struct of *of)
{
    (void)about(
        of,
        hf_warning(of->list, HF_WARNING_COMMITS_BLOCKED,
                   "the primary of %s does not answer new connections from another node", of->name),
        "Check the primary's server and firewall. A failover also needs a replica whose own server "
        "and disk work.");
}

/* A primary in failsafe mode cannot change its commit rule, so no command releases the commits. */
static void warn_failsafe_waits(const struct of *of)
{
    const char *node = hf_name_node(&of->state->spec, of->state->instances[of->a.leader].owner);
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&hint);
    hf_strbuf_addf(&hint,
                   "Repair the replica, or bring %s back by starting corosync and holdfastd there "
                   "or by repairing the cluster network.",
                   node);
    (void)about(of,
                hf_warning(of->list, HF_WARNING_COMMITS_WAIT,
                           "commits on %s are blocked waiting for a replica that is not "
                           "responding, while %s is out of the cluster",
                           of->name, node),
                hint.data);
}

bool hf_warn_commits_wait(const struct hf_status_input *input, json_t *list, uint16_t primary)
{
    const struct hf_state *state = input->state;
    struct of of = {.input = input,
                    .state = state,
                    .a = hf_status_assess(input, primary),
                    .name = state->spec.instances[hf_group_served(state, primary)].name,
                    .list = list};
    of.advice = hf_advise(&of.a);
    if (of.advice.verb != HF_VERB_NONE && !hf_remedy_is_accepted(input, of.advice))
        of.advice.verb = HF_VERB_NONE;
    if (of.a.stall_witness != HF_INSTANCE_NONE)
        warn_stalled(&of);
    if (of.a.unanswered && !hf_health_is_stopped(input, primary))
        warn_unanswered(&of);
    if (of.a.blocker == HF_BLOCKER_FAILSAFE)
        warn_failsafe_waits(&of);
    for (unsigned k = 0; k < of.a.count; k++) {
        if ((of.a.required | of.a.held) >> k & 1)
            warn_waits(&of, k);
    }
    return of.a.blocker == HF_BLOCKER_PRIMARY
               ? of.a.stall_agreed && hf_can_fail_over(&of.a)
               : of.a.blocker != HF_BLOCKER_NONE && of.a.blocker != HF_BLOCKER_UNUSABLE;
}
