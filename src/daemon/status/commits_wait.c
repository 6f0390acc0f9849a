/* commits_wait.c - warns that a primary's commits wait for a replica, and names the way out. */
#include <stdio.h>

#include "base/error.h"
#include "core/replication/rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/status/zones.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

#define VERDICT_MS 15000U /* the replicas have reported a stalled primary by then */

struct of {
    const struct hf_status_input *input;
    const struct hf_state *state;
    uint16_t i, members[HF_MEMBERS_MAX];
    unsigned count;
    const char *name;
    json_t *list;
};

static json_t *about(const struct of *of, json_t *warning, const char *hint)
{
    (void)json_object_set_new(warning, "instance", hf_json_instance(&of->state->spec, of->i));
    hf_warning_hint(warning, hint);
    return warning;
}

/* A member that commits could wait for, and that was taken offline before that time; or NULL. */
static const char *offline_replica(const struct of *of, uint64_t before_ms)
{
    for (unsigned k = 1; k < of->count; k++) {
        uint16_t i = of->members[k];
        const struct hf_instance_state *one = &of->state->instances[i];
        if (hf_is_member(of->state, i) && one->copy.role == HF_COPY_FOLLOWS && !one->wanted &&
            one->owner == HF_NODE_NONE && one->since_ms < before_ms &&
            hf_copy_may_be_awaited(of->state, i) && !hf_member_is_excused(of->state, i))
            return of->state->spec.instances[i].name;
    }
    return NULL;
}

static bool responds(const struct of *of, unsigned k)
{
    return of->state->instances[of->members[k]].phase == HF_ONLINE &&
           !hf_copies_catching_up(of->input, of->members[k]) &&
           !(hf_json_uint(hf_copies_now(of->input, of->i), "said") & HF_SAID_SILENT(k));
}

/* A retained member is already offline, so `holdfast offline` does not release the commits. */
static void advise_on_retained(const struct of *of, const char *name, json_t *warning)
{
    unsigned required = of->state->spec.instances[of->members[0]].copies.required, running = 0;
    char hint[HF_ERROR_TEXT_MAX];
    for (unsigned k = 0; k < of->count; k++)
        running += hf_copies_needed(of->state, of->members[k]) && responds(of, k);
    (void)snprintf(hint, sizeof(hint),
                   "To continue with less redundancy and keep that data, lower replicas.required "
                   "from %u to %u in cluster.yaml and run holdfast apply. If the data is not "
                   "needed, also run: holdfast recopy %s",
                   required, running, name);
    const char *offline = offline_replica(of, UINT64_MAX);
    if (offline)
        (void)snprintf(hint, sizeof(hint),
                       "To let another replica take its place, run: holdfast online %s", offline);
    (void)about(of, warning, hint);
    /* Without an accepted loss, the retained data may be the only copy of acknowledged commits. */
    const struct hf_history_record *promotion = hf_copies_newest(of->state, of->i, HF_COPY_PROMOTE);
    if (offline)
        hf_remedy_set(of->state, warning, "online %s", offline);
    else if (promotion && promotion->reason.code == HF_REASON_PROMOTED_UNSAFE)
        hf_remedy_set(of->state, warning, "recopy %s --yes", name);
}

/* It cannot be let off without a majority. A primary that has started among too few says nothing,
 * and waits for every copy that may have become safe. */
static bool is_held(const struct of *of, uint16_t copy)
{
    bool unheard = !hf_copies_now(of->input, of->i) && !hf_copies_just_started(of->input, of->i) &&
                   copy != of->i && !hf_is_group(of->state, copy) &&
                   hf_copy_wanted(of->state, of->i) && hf_copy_may_be_awaited(of->state, copy);
    return (of->state->instances[copy].copy.stand == HF_STAND_LEAVING || unheard) &&
           !hf_remedy_has_majority(of->state);
}

static uint8_t responding_members(const struct of *of)
{
    unsigned set = 0;
    for (unsigned k = 0; k < of->count; k++)
        set |= (unsigned)responds(of, k) << k;
    return (uint8_t)set;
}

/* Under quorum commit, commits can block although no single replica is required. */
static bool lacks_quorum(const struct of *of)
{
    struct hf_commit_rule rule = hf_rule_for_commits(of->state, of->i);
    return hf_rule_slack(rule) &&
           rule.needed <= of->state->spec.instances[of->members[0]].copies.required &&
           !hf_rule_is_met(rule, responding_members(of));
}

static bool is_cut_off_from_all(const struct of *of)
{
    for (unsigned k = 0; k < of->count; k++) {
        if (hf_copies_streaming(of->input, of->members[k]) ||
            hf_copies_catching_up(of->input, of->members[k]))
            return false;
    }
    return true;
}

/* Taking a replica offline gives up a failover target. */
static void advise_waits(const struct of *of, uint16_t replica, bool required,
                         char ret[HF_ERROR_TEXT_MAX])
{
    const char *name = of->state->spec.instances[replica].name;
    char failover[HF_NAME_MAX + 128] = "";
    if (is_cut_off_from_all(of) && hf_remedy_failover_target(of->state, replica) == replica &&
        hf_remedy_has_majority(of->state))
        (void)snprintf(
            failover, sizeof(failover),
            " If clients cannot reach the primary either, run `holdfast promote %s --failover`.",
            name);
    (void)snprintf(ret, HF_ERROR_TEXT_MAX,
                   "%s%s To continue without this replica, with less redundancy for new commits, "
                   "run: holdfast offline %s%s",
                   required ? "Commits continue when the replica is back and has caught up."
                            : "Start more nodes.",
                   failover, name, hf_remedy_has_majority(of->state) ? "" : " --force");
}

/* Whether the replicas may be about to depose the primary. Taking one offline would prevent that.
 */
static bool may_fail_over(const struct of *of, uint64_t heard_ms)
{
    return hf_is_member(of->state, of->i) && is_cut_off_from_all(of) &&
           hf_remedy_failover_target(of->state, of->members[0]) != HF_INSTANCE_NONE &&
           of->input->wall_ms < heard_ms + VERDICT_MS;
}

/* Commits without the replica would then help no client. */
static bool is_unreachable(const struct of *of)
{
    uint64_t said = 0;
    for (unsigned k = 0; k < of->count; k++)
        said |= hf_json_uint(hf_copies_now(of->input, of->members[k]), "said");
    return said & HF_SAID_PRIMARY_STALLED && said & HF_SAID_UNREACHED;
}

/* A replica that was taken offline during this outage is no substitute. */
static void attach_command(const struct of *of, uint16_t replica, json_t *warning)
{
    uint64_t heard_ms = hf_json_uint(hf_copies_last(of->input, replica), "heard_ms");
    const char *offline =
        offline_replica(of, heard_ms ? heard_ms : of->state->instances[of->i].since_ms);
    if (may_fail_over(of, heard_ms) || is_unreachable(of))
        return;
    if (offline && hf_remedy_has_majority(of->state))
        hf_remedy_set(of->state, warning, "online %s", offline);
    else /* commits resume at once, but a hung server may never stop */
        hf_remedy_set(of->state, warning, "offline %s --yes --no-wait",
                      of->state->spec.instances[replica].name);
}

/* The retained member that commits wait for, or would wait for without this replica; or NULL. */
static const char *retained_successor(const struct of *of, uint16_t replica)
{
    uint16_t i = replica;
    if (of->state->instances[i].copy.role != HF_COPY_KEPT && hf_is_member(of->state, i))
        i = hf_copy_substitute(of->state, of->i);
    return i != HF_INSTANCE_NONE && of->state->instances[i].copy.role == HF_COPY_KEPT
               ? of->state->spec.instances[i].name
               : NULL;
}

static const char *describe_required(const struct of *of, uint16_t replica)
{
    if (of->state->instances[replica].copy.role == HF_COPY_KEPT)
        return "which is stopped with its data retained and is needed for ";
    if (hf_json_uint(hf_copies_now(of->input, replica), "said") & HF_SAID_NO_REPLAY)
        return "which cannot apply its log and is needed for ";
    return hf_copies_catching_up(of->input, replica) ? "which is catching up and is needed for "
                                                     : "which is not responding and is needed for ";
}

static bool warn_waits(const struct of *of)
{
    unsigned blocking = lacks_quorum(of) ? hf_copy_awaited(of->state, of->i) : 0;
    unsigned remote = hf_zones_blocking(of->state, of->i, responding_members(of));
    bool any = false;
    for (unsigned k = 0; k < of->count; k++) {
        const char *name = of->state->spec.instances[of->members[k]].name;
        bool required = (blocking | remote) >> k & 1 || hf_copies_needed(of->state, of->members[k]);
        bool held = is_held(of, of->members[k]);
        char hint[HF_ERROR_TEXT_MAX];
        if (!(required || held) || responds(of, k))
            continue;
        any = true;
        const char *why = describe_required(of, of->members[k]);
        const char *key = remote >> k & 1 ? "replicas.cross_site" : "replicas.required";
        json_t *warning = hf_warning(
            of->list, HF_WARNING_COMMITS_WAIT, "commits on %s are blocked waiting for %s, %s%s",
            of->name, name,
            required ? why
                     : "until a majority of nodes can record that the replica is not synchronized",
            required ? key : "");
        const char *retained = required ? retained_successor(of, of->members[k]) : NULL;
        if (retained) {
            advise_on_retained(of, retained, warning);
        } else {
            advise_waits(of, of->members[k], required, hint);
            attach_command(of, of->members[k], about(of, warning, hint));
        }
        if (remote >> k & 1 && hf_remedy_has_majority(of->state))
            hf_zones_advise_wait(of->state, warning, of->i);
    }
    return any;
}

/* If the replicas find the primary stalled, none of them is to blame. A replica that is neither in
 * contact nor synchronized may be the one at fault, and one without a verdict may be hung itself.
 * A replica that fails its own test gives no verdict, but still sees a blocked port.
 * Returns true if a failover can end the stall. */
static bool warn_stalled(const struct of *of)
{
    const char *cause = NULL;
    bool all = true, unreached = false;
    for (unsigned k = 0; k < of->count; k++) {
        uint16_t i = of->members[k];
        const json_t *own = hf_copies_now(of->input, i);
        uint64_t said = hf_json_uint(own, "said");
        bool votes = hf_stand_votes(of->state->instances[i].copy.stand);
        if (i == of->i || !own)
            continue;
        if (said & HF_SAID_PRIMARY_STALLED && (votes || said & HF_SAID_PRIMARY_ANSWERS))
            cause = hf_copies_amiss(of->input, i);
        else if (votes && said & HF_SAID_PRIMARY_ANSWERS)
            return false;
        else
            all &= !votes;
        unreached |= votes && hf_json_uint(own, "unanswered_ms");
    }
    if (!cause && unreached)
        (void)about(of,
                    hf_warning(of->list, HF_WARNING_COMMITS_BLOCKED,
                               "the primary of %s does not answer new connections from a "
                               "synchronized replica",
                               of->name),
                    "Check the primary's server and firewall. A failover also needs a replica "
                    "whose own server and disk work.");
    if (!cause)
        return false;
    json_t *warning = about(of,
                            hf_warning(of->list, HF_WARNING_COMMITS_BLOCKED,
                                       "the replicas of %s report a stall%s%s", of->name,
                                       cause[0] ? ": " : "", cause),
                            "Fix the cause on the primary's node, or in the network.");
    if (hf_remedy_failover_is_due(of->input, of->i)) {
        hf_warning_hint(warning, "The instance is about to fail over automatically.");
        return true;
    }
    if (!all || !hf_remedy_attach_failover(of->state, of->i, warning))
        return false;

    (void)json_object_set_new(
        warning, "hint",
        json_sprintf("If the instance does not fail over automatically, run: %s",
                     hf_json_text(warning, "command")));
    return true;
}

/* A primary in failsafe mode sends no reports and cannot change its commit rule, so only the
 * replicas' reports count, and no command releases the commits. */
static bool warn_failsafe_waits(const struct of *of, uint8_t node)
{
    struct hf_commit_rule rule = hf_rule_for_commits(of->state, of->i);
    unsigned responding = 0;
    for (unsigned k = 1; k < of->count; k++) {
        uint8_t owner = of->state->instances[of->members[k]].owner;
        if (owner != HF_NODE_NONE &&
            (!of->state->nodes[owner].up || hf_copies_streaming(of->input, of->members[k])))
            responding |= 1U << k;
    }
    if (hf_rule_is_met(rule, (uint8_t)responding))
        return false;
    const char *name = hf_name_node(&of->state->spec, node);
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint),
                   "Repair the replica, or bring %s back by starting corosync and holdfastd there "
                   "or by repairing the cluster network.",
                   name);
    (void)about(of,
                hf_warning(of->list, HF_WARNING_COMMITS_WAIT,
                           "commits on %s are blocked waiting for a replica that is not "
                           "responding, while %s is out of the cluster",
                           of->name, name),
                hint);
    return true;
}

bool hf_warn_commits_wait(const struct hf_status_input *input, json_t *list, uint16_t primary)
{
    const struct hf_state *state = input->state;
    struct of of = {.input = input,
                    .state = state,
                    .i = primary,
                    .name = state->spec.instances[hf_group_served(state, primary)].name,
                    .list = list};
    of.count = hf_copy_members(state, primary, of.members);
    uint8_t node = state->instances[primary].owner;
    if (hf_is_member(state, primary) && node != HF_NODE_NONE && !state->nodes[node].up)
        return warn_stalled(&of) || warn_failsafe_waits(&of, node);
    return warn_stalled(&of) || warn_waits(&of);
}
