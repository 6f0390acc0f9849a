/* remedy.c - chooses the command that restores service, preferring one that loses nothing. It must
 * agree with what control/copy_verbs.c and core/replication/request.c accept. */
#include "daemon/status/remedy.h"

#include <stdarg.h>
#include <string.h>

#include "core/maintenance.h"
#include "core/replication/rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

bool hf_remedy_has_majority(const struct hf_state *state)
{
    uint64_t voters = hf_state_voters(state);
    unsigned witness = hf_state_on_witness(state), up = witness;
    for (unsigned n = 0; n < state->node_end; n++)
        up += voters >> n & 1 && state->nodes[n].up;
    return 2 * up > (unsigned)__builtin_popcountll(voters) + witness;
}

bool hf_remedy_is_lossless(const struct hf_state *state, uint16_t member)
{
    return hf_rule_guarantees(state, member) &&
           !(hf_is_member(state, member) && state->instances[member].stamp.refused);
}

static uint8_t node_of(const struct hf_state *state, uint16_t member)
{
    return hf_member_node(&state->spec.instances[member]);
}

static bool is_down(const struct hf_state *state, uint16_t i)
{
    return hf_is_member(state, i) && !state->nodes[node_of(state, i)].up;
}

static bool is_drained(const struct hf_state *state, uint16_t i)
{
    return hf_member_is_excused(state, i) && !is_down(state, i) &&
           state->instances[i].owner == HF_NODE_NONE;
}

bool hf_remedy_can_run(const struct hf_state *state, uint16_t member)
{
    const struct hf_instance_state *now = &state->instances[member];
    return now->wanted && !hf_gave_up(now) && !is_down(state, member);
}

static bool is_full(const struct hf_status_input *input, uint16_t member)
{
    json_auto_t *rooms = hf_status_instance_room_json(input, member);
    return hf_is_member(input->state, member) && json_array_size(rooms) &&
           hf_json_uint(json_array_get(rooms, 0), "free_bytes") < HF_REMEDY_FULL_BYTES;
}

const char *hf_remedy_obstacle(const struct hf_status_input *input, uint16_t member)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *one = &state->instances[member];
    const json_t *report = hf_status_notes_of(
        input, hf_is_member(state, member) ? node_of(state, member) : one->owner);
    const json_t *cause = json_object_get(json_object_get(report, "unpromotable"),
                                          state->spec.instances[member].name);
    if (one->phase != HF_ONLINE)
        return json_string_value(cause);
    if (is_full(input, member))
        return HF_REMEDY_FULL;
    const json_t *own = hf_copies_now(input, member);
    uint64_t said = hf_json_uint(own, "said");
    bool stuck = said & HF_SAID_DETACHED ? (said & HF_SAID_SKIPPED) == HF_SAID_NO_REPLAY
                                         : hf_json_bool(own, "apply_stuck");
    return stuck ? HF_REMEDY_STUCK : NULL;
}

uint16_t hf_remedy_failover_target(const struct hf_state *state, uint16_t named)
{
    uint16_t members[HF_MEMBERS_MAX], target = HF_INSTANCE_NONE;
    const struct hf_instance_state *lead = &state->instances[hf_copy_leader(state, named)];
    unsigned running = 0;
    for (unsigned k = 0, count = hf_copy_members(state, named, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        if (!one->wanted || one->phase != HF_ONLINE || is_down(state, members[k]))
            continue;
        running |= 1U << k;
        if (target == HF_INSTANCE_NONE && one->copy.stand == HF_STAND_SAFE &&
            (named == members[k] || (named == members[0] && hf_copy_may_vote(state, members[k]))))
            target = members[k];
    }
    bool possible = lead->copy.role == HF_COPY_PRIMARY && lead->wanted &&
                    state->format >= HF_FORMAT_FOURTH &&
                    hf_rule_is_covered(hf_rule_for_elections(state, named), (uint8_t)running);
    return possible ? target : (uint16_t)HF_INSTANCE_NONE;
}

/* Log positions are comparable only between members of equal rank. */
static unsigned rank_of(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *one = &state->instances[i];
    const bool merits[] = {!one->stamp.refused, hf_remedy_is_lossless(state, i),
                           one->copy.role == HF_COPY_FOLLOWS && one->copy.made,
                           !one->copy.history.term}; /* it has followed the latest primary */
    unsigned rank = 0;
    for (size_t m = 0; m < sizeof(merits) / sizeof(merits[0]); m++)
        rank = 2 * rank + merits[m];
    return rank;
}

/* Since format 5, such a member is not retained, but waits to be compared with its successor. */
bool hf_remedy_is_superseded(const struct hf_state *state, uint16_t member)
{
    const struct hf_instance_state *one = &state->instances[member];
    if (one->copy.role == HF_COPY_KEPT)
        return one->reason.code == HF_REASON_SUPERSEDED;
    return hf_is_member(state, member) && one->copy.data == HF_DATA_COMPARE && !one->copy.made &&
           one->copy.history.term &&
           node_of(state, member) == state->instances[hf_copy_root(state, member)].takeover.from;
}

/* After a forced promotion that has failed, the other member has only the former primary's log. */
static bool was_last_primary_of(const struct hf_state *state, uint16_t member, uint16_t other)
{
    const struct hf_instance_state *one = &state->instances[member];
    const struct hf_copy_state *replica = &state->instances[other].copy;
    return hf_remedy_is_superseded(state, member) && !one->stamp.refused &&
           replica->role == HF_COPY_FOLLOWS && replica->history.term &&
           replica->history.term == one->copy.history.term && !hf_remedy_is_lossless(state, other);
}

bool hf_remedy_is_ahead(const struct hf_status_input *input, uint16_t member, uint16_t other)
{
    static const char *const measures[] = {"position", "received", "heard_ms"};
    const struct hf_state *state = input->state;
    if (was_last_primary_of(state, member, other) || was_last_primary_of(state, other, member))
        return was_last_primary_of(state, member, other);
    if (rank_of(state, member) != rank_of(state, other))
        return rank_of(state, member) > rank_of(state, other);
    for (size_t m = 0; m < sizeof(measures) / sizeof(measures[0]); m++) {
        uint64_t own = hf_json_uint(hf_copies_last(input, member), measures[m]);
        uint64_t others = hf_json_uint(hf_copies_last(input, other), measures[m]);
        if (own && others)
            return own > others;
    }
    return state->instances[member].copy.stand != HF_STAND_OUT &&
           state->instances[other].copy.stand == HF_STAND_OUT;
}

static bool has_failed(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].excluded && state->instances[i].phase != HF_ONLINE;
}

/* The configured role only decides between members whose data is equally complete. */
static bool is_better(const struct hf_status_input *input, uint16_t i, uint16_t best)
{
    const struct hf_state *state = input->state;
    bool ahead = hf_remedy_is_ahead(input, i, best);
    bool measured = hf_json_uint(hf_copies_last(input, i), "position") != 0;
    if (has_failed(state, i) != has_failed(state, best))
        return has_failed(state, best);
    if (ahead || hf_remedy_is_ahead(input, best, i))
        return ahead;
    if (measured != (hf_json_uint(hf_copies_last(input, best), "position") != 0))
        return measured;
    return hf_copy_may_vote(state, i) && !hf_copy_may_vote(state, best);
}

uint16_t hf_remedy_candidate(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX], best = HF_INSTANCE_NONE;
    for (unsigned k = 0, count = hf_copy_members(state, instance, members); k < count; k++) {
        uint16_t i = members[k];
        if (state->instances[i].copy.role == HF_COPY_PRIMARY || !hf_copy_has_data(state, i) ||
            is_down(state, i) || hf_remedy_obstacle(input, i))
            continue;
        if (best == HF_INSTANCE_NONE || is_better(input, i, best))
            best = i;
    }
    return best;
}

/* A voter that an administrator has stopped, if starting all of those completes an election. */
static uint16_t stopped_voter(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX], found = HF_INSTANCE_NONE;
    struct hf_commit_rule rule = hf_rule_for_elections(state, instance);
    unsigned possible = 0;
    for (unsigned k = 1, count = hf_copy_members(state, instance, members); k < count; k++) {
        uint16_t i = members[k];
        const struct hf_instance_state *one = &state->instances[i];
        if (!(rule.members >> k & 1) || !hf_is_member(state, i) || is_down(state, i) ||
            one->copy.role != HF_COPY_FOLLOWS || !one->copy.made || hf_remedy_obstacle(input, i))
            continue;
        if (!one->wanted || is_drained(state, i))
            found = i;
        possible |= (unsigned)(found == i || hf_remedy_can_run(state, i)) << k;
    }
    return hf_rule_is_covered(rule, (uint8_t)possible) ? found : (uint16_t)HF_INSTANCE_NONE;
}

/* Appends the command, and returns its purpose. Returns NULL if no command helps. */
static const char *choose(const struct hf_status_input *input, uint16_t instance,
                          struct hf_strbuf *command)
{
    const struct hf_state *state = input->state;
    const char *force = hf_remedy_has_majority(state) ? "" : " --force";
    uint16_t voter = stopped_voter(input, instance), leader = hf_copy_leader(state, instance);
    uint16_t i = voter != HF_INSTANCE_NONE ? voter : hf_remedy_candidate(input, instance);
    if (input->view.unrecorded)
        return NULL;
    if (hf_in_maintenance(state, instance)) {
        hf_strbuf_addf(command, "holdfast maintenance off %s%s",
                       state->spec.instances[hf_copy_root(state, instance)].name, force);
        return "To allow a failover or a promotion";
    }
    if (state->instances[leader].reason.code == HF_REASON_COPY_IN_DOUBT) {
        hf_strbuf_addf(command, "holdfast online %s%s", state->spec.instances[leader].name, force);
        return "To continue without any commits that another primary acknowledged";
    }
    if (i == HF_INSTANCE_NONE)
        return NULL;
    if (is_drained(state, i)) {
        hf_strbuf_addf(command, "holdfast resume %s%s", state->spec.nodes[node_of(state, i)].name,
                       force);
        return "To let the member on a drained or quarantined node start";
    }
    hf_strbuf_addf(command, "holdfast %s %s%s", i == voter ? "online" : "promote",
                   state->spec.instances[i].name, force);
    if (i == voter)
        return "To complete the election without data loss";
    struct hf_loss loss;
    hf_copies_loss(input, i, &loss);
    if (loss.typed[0]) {
        hf_strbuf_addf(command, " --lose '%s'", loss.typed);
        return "To accept the possible loss of acknowledged commits";
    }
    return force[0] || state->instances[i].copy.proof != HF_PROOF_HOLDS
               ? "To promote without checking that no other member has newer commits"
               : "To promote without data loss";
}

bool hf_remedy_any_has(const struct hf_status_input *input, uint16_t instance, const char *cause)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(input->state, instance, members); k < count; k++) {
        const char *obstacle = hf_remedy_obstacle(input, members[k]);
        if (obstacle && strcmp(obstacle, cause) == 0)
            return true;
    }
    return false;
}

void hf_remedy_advise(const struct hf_status_input *input, uint16_t instance,
                      struct hf_strbuf *hint)
{
    struct hf_strbuf HF_STRBUF_CLEANUP command;
    hf_strbuf_init(&command);
    const char *purpose = choose(input, instance, &command);
    if (hf_operation_locking(input->state, instance) &&
        hf_is_held(input->state, hf_copy_leader(input->state, instance))) {
        hf_strbuf_addf(hint, "%sAn operation has stopped it; run: holdfast operation follow",
                       hint->length ? " " : "");
        return;
    }
    hf_strbuf_add(hint, hint->length ? " " : "");
    if (purpose)
        hf_strbuf_addf(hint, "%s, run: %s", purpose, command.data);
    else if (input->view.unrecorded)
        hf_strbuf_add(hint,
                      "No promotion can finish, because too few nodes can write the cluster state. "
                      "Start more nodes, or check the disk of /var/lib/holdfast on each node.");
    else if (hf_remedy_any_has(input, instance, HF_REMEDY_STUCK))
        hf_strbuf_add(
            hint,
            "Bring back the primary, or fix the apply error on the replicas; their server "
            "logs have the details. To lose the unapplied commits instead, including acknowledged "
            "ones, run STOP REPLICA and RESET REPLICA on one replica, and promote it.");
    else if (hf_remedy_any_has(input, instance, HF_REMEDY_FULL))
        hf_strbuf_add(hint, "No member can be promoted while its disk is full. Enlarge the disks, "
                            "or delete files that do not belong to the database.");
    else
        hf_strbuf_add(hint, "No running node has a complete copy of the database. Bring back a "
                            "node that has one, or restore a backup.");
}

void hf_remedy_attach(const struct hf_status_input *input, uint16_t instance, json_t *warning)
{
    struct hf_strbuf HF_STRBUF_CLEANUP command;
    hf_strbuf_init(&command);
    if (!hf_operation_locking(input->state, instance) && choose(input, instance, &command))
        (void)json_object_set_new(warning, "command", json_string(command.data));
}

void hf_remedy_set(const struct hf_state *state, json_t *warning, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_auto_t *arguments = json_vsprintf(format, args);
    va_end(args);
    if (arguments)
        (void)json_object_set_new(warning, "command",
                                  json_sprintf("holdfast %s%s", json_string_value(arguments),
                                               hf_remedy_has_majority(state) ? "" : " --force"));
}

void hf_remedy_attach_start(const struct hf_status_input *input, uint16_t instance, json_t *warning)
{
    const struct hf_state *state = input->state;
    struct hf_reason cause = hf_status_to_mend(state, instance);
    bool failed = cause.code == HF_REASON_TOO_MANY_FAILOVERS ||
                  (cause.code == HF_REASON_NO_OWNER_LEFT && state->instances[instance].excluded);
    bool alone = state->instances[instance].copy.role == HF_COPY_NONE ||
                 hf_remedy_candidate(input, instance) == HF_INSTANCE_NONE;
    if (hf_in_maintenance(state, instance))
        hf_remedy_attach(input, instance, warning);
    else if (cause.code == HF_REASON_NODE_DRAINED || cause.code == HF_REASON_NODE_QUARANTINED)
        hf_remedy_set(state, warning, "resume %s", state->spec.nodes[cause.node].name);
    else if (failed && alone)
        hf_remedy_set(state, warning, "online %s", state->spec.instances[instance].name);
}

bool hf_remedy_failover_is_due(const struct hf_status_input *input, uint16_t primary)
{
    const struct hf_state *state = input->state;
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, primary, members), stalled = 0;
    const struct hf_backoff *backoff = &state->instances[members[0]].copy.backoff;
    for (unsigned k = 1; k < count; k++) {
        const json_t *own = hf_copies_now(input, members[k]);
        if (!own || !hf_stand_votes(state->instances[members[k]].copy.stand))
            continue;
        if (!(hf_json_uint(own, "said") & HF_SAID_PRIMARY_STALLED))
            return false;
        stalled++;
    }
    return stalled && state->spec.instances[primary].health.level >= HF_STALL_LEVEL &&
           !(cluster->patience_stated && cluster->patience_ms > HF_STALL_MS) &&
           backoff->since_ms + backoff->delay_ms < input->wall_ms + HF_STALL_MS &&
           hf_remedy_failover_target(state, members[0]) != HF_INSTANCE_NONE &&
           hf_remedy_has_majority(state) && !hf_in_maintenance(state, primary);
}

bool hf_remedy_attach_failover(const struct hf_state *state, uint16_t primary, json_t *warning)
{
    uint16_t root = hf_copy_root(state, primary), target = hf_remedy_failover_target(state, root);
    if (state->instances[primary].copy.role != HF_COPY_PRIMARY || target == HF_INSTANCE_NONE ||
        !hf_remedy_has_majority(state) || hf_in_maintenance(state, primary))
        return false;
    hf_remedy_set(state, warning, "promote %s --failover",
                  state->spec.instances[hf_is_group(state, root) ? root : target].name);
    return true;
}
