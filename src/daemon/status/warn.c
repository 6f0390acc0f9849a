#include <stdio.h>

#include "base/error.h"
#include "base/strbuf.h"
#include "core/companion.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/other_site.h"
#include "daemon/status/patch.h"
#include "daemon/status/placement.h"
#include "daemon/status/remedy.h"
#include "daemon/status/stale.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

static void warn_names(const struct hf_status_input *input, json_t *list, uint8_t n)
{
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(input->names[n], i, one)
    {
        const char *name = json_string_value(json_object_get(one, "name"));
        const char *where = json_string_value(json_object_get(one, "where"));
        const char *why = json_string_value(json_object_get(one, "why"));
        if (!name || !where || !why)
            continue;
        json_t *warning = hf_warning(
            list, HF_WARNING_NAME_NOT_KEPT, "%s cannot update %s in %s: %s",
            input->state->spec.nodes[n].name, name[0] ? name : "the network names", where, why);
        hf_warning_hint(warning, "Holdfast retries automatically. Until then, clients might reach "
                                 "the instance only by IP address. Check `names` in cluster.yaml.");
        (void)json_object_set_new(warning, "node", hf_json_node(&input->state->spec, n));
    }
}

static void warn_timings(const struct hf_status_input *input, json_t *list)
{
    if (input->timings_refused && input->timings_refused[0])
        hf_warning_hint(hf_warning(list, HF_WARNING_TIMINGS_REFUSED,
                                   "%s: %s is using the default instead", input->timings_refused,
                                   input->self_name),
                        "Raise or remove the value in cluster.yaml, then run `holdfast apply`. Do "
                        "this before restarting a node with an older Holdfast version, where "
                        "corosync would fail to start.");
}

static void warn_self(const struct hf_status_input *input, json_t *list)
{
    const char *name = input->self_name;
    switch (input->view.condition) {
    case HF_CORE_NO_GROUP:
        hf_warning_hint(hf_warning(list, HF_WARNING_NO_COROSYNC,
                                   "%s: corosync is not responding; this node is out of the "
                                   "cluster and cannot start instances",
                                   name),
                        "Run: systemctl status corosync; journalctl -u corosync -n 50");
        break;
    case HF_CORE_NO_QUORUM:
        hf_warning_hint(
            hf_warning(list, HF_WARNING_NO_QUORUM,
                       "%s has no quorum: it has %u of %u votes, so it cannot start instances or "
                       "make changes",
                       name, input->view.votes, input->view.expected),
            "Start more nodes or repair the network between them (check with `corosync-quorumtool "
            "-s`). If a majority is permanently lost, run: holdfast force-quorum --dry-run");
        break;
    case HF_CORE_JOINING:
        hf_warning_hint(hf_warning(list, HF_WARNING_NOT_SYNCED,
                                   "%s has quorum but has not received the cluster state yet",
                                   name),
                        "This normally takes a second or two. If it persists, run: journalctl -u "
                        "holdfastd -n 50");
        break;
    case HF_CORE_MEMBER:
        break;
    }
    char tilt[HF_ERROR_TEXT_MAX];
    (void)hf_reason_text(&input->view.tilt, &input->state->spec, tilt, sizeof(tilt));
    if (input->view.tilted)
        hf_warning_hint(hf_warning(list, HF_WARNING_CLOCK_JUMPED, "%s", tilt),
                        "If this happens again, check whether the host is overloaded or its "
                        "virtual machine is being suspended.");
}

/* Of a node of which nothing answers nobody knows whether its daemon is to blame. */
static struct hf_reason why_down(const struct hf_status_input *input, uint8_t n)
{
    const struct hf_status_links *links = input->links;
    struct hf_reason reason = input->state->nodes[n].reason;
    bool heard = !links;
    for (unsigned network = 0; links && network < HF_STATUS_NETWORKS; network++)
        if (network == HF_STATUS_PUBLIC || input->state->spec.nodes[n].private_address[0])
            heard |= !(links->known[network] >> n & 1) || links->up[network] >> n & 1;
    if (!heard && reason.code == HF_REASON_DAEMON_LOST)
        reason.code = HF_REASON_NODE_LOST;
    return reason;
}

static bool runs_member(const struct hf_state *state, uint8_t node)
{
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (hf_is_member(state, i) && state->instances[i].owner == node)
            return true;
    }
    return false;
}

static void warn_node(const struct hf_status_input *input, json_t *list, uint8_t n)
{
    const struct hf_spec *spec = &input->state->spec;
    const struct hf_node_state *node = &input->state->nodes[n];
    const char *name = spec->nodes[n].name;
    json_t *warning = NULL;
    bool stopped = input->stopped >> n & 1;
    if (!node->up && stopped) {
        warning =
            hf_warning(list, HF_WARNING_NODE_DOWN, "%s is down: it was shut down cleanly", name);
        hf_warning_hint(warning, "The node rejoins automatically when it starts.");
        (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)node->since_ms));
        (void)json_object_set_new(warning, "node", hf_json_node(spec, n));
    } else if (!node->up && !(input->view.members >> n & 1)) {
        char text[HF_ERROR_TEXT_MAX];
        struct hf_reason reason = why_down(input, n);
        (void)hf_reason_text(&reason, spec, text, sizeof(text));
        warning = hf_warning(list, HF_WARNING_NODE_DOWN, "%s is down%s%s", name,
                             text[0] ? ": " : "", text);
        hf_warning_advise(input, warning, &reason, HF_INSTANCE_NONE);
        (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)node->since_ms));
        (void)json_object_set_new(warning, "node", hf_json_node(spec, n));
    }
    enum hf_reason_code code = node->quarantined           ? HF_REASON_NODE_QUARANTINED
                               : node->drained && !stopped ? HF_REASON_NODE_DRAINED
                                                           : HF_REASON_NONE;
    if (code == HF_REASON_NONE)
        return;
    struct hf_reason reason = hf_reason_node(code, n);
    warning =
        hf_warning(list, node->quarantined ? HF_WARNING_NODE_QUARANTINED : HF_WARNING_NODE_DRAINED,
                   "%s is %s and does not accept instances%s", name,
                   node->quarantined ? "quarantined after repeated failures" : "drained",
                   node->quarantined && runs_member(input->state, n)
                       ? "; its members of replicated instances keep running, and a failover can "
                         "still promote them"
                       : "");
    const struct hf_patch_run *run = &input->state->patch;
    if (!node->quarantined && hf_patch_is_open(run) && run->node == n && run->drained)
        hf_warning_hint(warning,
                        "The patch run drained this node. For details, run: holdfast patch status");
    else if (!node->quarantined && run->state == HF_PATCH_ABORTED && run->node == n && run->touched)
        hf_warning_hint(warning, "The node's update might still be running. Before resuming the "
                                 "node, run: holdfast patch status");
    else
        hf_warning_advise(input, warning, &reason, HF_INSTANCE_NONE);
    (void)json_object_set_new(warning, "node", hf_json_node(spec, n));
}

/*
 * Members that are reached over the other network only: if that fails too, it looks like their
 * death. One that is reached over none is about to be lost, which is told then.
 */
static uint64_t reached_over_one(const struct hf_status_input *input, unsigned without)
{
    const struct hf_status_links *links = input->links;
    unsigned other = HF_STATUS_PUBLIC + HF_STATUS_PRIVATE - without;
    return input->view.members & links->known[without] & ~links->up[without] & links->known[other] &
           links->up[other] & hf_spec_nodes(&input->state->spec);
}

#define NAMES_MAX 4 /* for people; all of them stand in "nodes" */

/* "db2, db3"; adds all of them to list. */
static void name_nodes(const struct hf_spec *spec, uint64_t nodes, struct hf_strbuf *text,
                       json_t *list)
{
    int count = __builtin_popcountll(nodes);
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (!(nodes >> n & 1))
            continue;
        size_t before = json_array_size(list);
        if (before < NAMES_MAX)
            hf_strbuf_addf(text, "%s%s", before ? ", " : "", spec->nodes[n].name);
        (void)json_array_append_new(list, hf_json_node(spec, n));
    }
    if (count > NAMES_MAX)
        hf_strbuf_addf(text, " and %d more", count - NAMES_MAX);
}

static void warn_network(const struct hf_status_input *input, json_t *list, unsigned network)
{
    const struct hf_spec *spec = &input->state->spec;
    uint64_t without = reached_over_one(input, network);
    uint64_t others = input->view.members & hf_spec_nodes(spec) & ~(UINT64_C(1) << input->self);
    if (!without)
        return;
    const char *word = hf_status_network(network);
    const char *left = hf_status_network(HF_STATUS_PUBLIC + HF_STATUS_PRIVATE - network);
    json_t *nodes = json_array(), *warning;
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    hf_strbuf_init(&names);
    name_nodes(spec, without, &names, nodes);
    if (without == others && json_array_size(nodes) > 1)
        warning = hf_warning(
            list, HF_WARNING_LINK_DOWN,
            "%s cannot reach any other node over the %s network; only the %s one is working",
            input->self_name, word, left);
    else
        warning = hf_warning(list, HF_WARNING_LINK_DOWN,
                             "the %s network between %s and %s is down; only the %s one is working",
                             word, input->self_name, names.data, left);
    hf_warning_hint(
        warning,
        network == HF_STATUS_PUBLIC
            ? "Clients use this network, so instances fail over from a node that loses it. Check "
              "the interface (ip -br link), cable and switch. For the link status, run: "
              "corosync-cfgtool -s"
            : "The nodes can still communicate, but without redundancy. Check the interface (ip "
              "-br link), cable and switch. For the link status, run: corosync-cfgtool -s");
    (void)json_object_set_new(warning, "network", json_string(word));
    (void)json_object_set_new(warning, "nodes", nodes);
}

/* What is known of an instance that is not as it should be. */
static void tell_more(const struct hf_status_input *input, uint16_t i, json_t *warning)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[i];
    const struct hf_reason mend = hf_status_to_mend(state, i);
    hf_warning_advise(input, warning, &mend, i);
    if (mend.code == HF_REASON_NO_OWNER_LEFT && now->copy.role == HF_COPY_FOLLOWS)
        hf_remedy_offer_rebuild(input, i, warning);
    if (now->copy.role != HF_COPY_FOLLOWS)
        hf_remedy_attach_start(input, i, warning);
    (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, i));
    (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)now->since_ms));
    (void)json_object_set_new(warning, "retry_ms", json_integer((json_int_t)now->retry_ms));
    hf_status_add_said(input, i, warning);
    if (now->phase != HF_OFFLINE)
        (void)json_object_set_new(warning, "rejected", hf_status_rejections_json(input, i));
}

static void warn_not_served(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[i];
    enum hf_phase phase = hf_phase_of(now);
    bool down = phase == HF_STRANDED || phase == HF_FAILED || (phase == HF_OFFLINE && now->wanted);
    bool waits = hf_is_replica_member(state, i) && now->reason.code == HF_REASON_WAITS_FOR;
    if (!down || waits || hf_member_is_excused(state, i))
        return;
    char text[HF_ERROR_TEXT_MAX];
    (void)hf_reason_text(&now->reason, &state->spec, text, sizeof(text));
    const char *word = phase == HF_OFFLINE ? "offline but should be online" : hf_phase_word(phase);
    bool copy = now->copy.role == HF_COPY_FOLLOWS; /* nobody's commits are turned away for that */
    enum hf_warning_code code = phase == HF_STRANDED ? HF_WARNING_STRANDED
                                : phase == HF_FAILED ? HF_WARNING_FAILED
                                                     : HF_WARNING_OFFLINE;
    tell_more(input, i,
              hf_warning(list, copy ? HF_WARNING_COPY_DOWN : code, "%s%s is %s%s%s",
                         state->spec.instances[i].name, copy ? " (a replica)" : "", word,
                         text[0] ? ": " : "", text));
}

static bool copy_has_its_node(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    uint64_t possible = hf_spec_possible(&state->spec, &state->spec.instances[i]);
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        if (members[k] != i && one->owner != HF_NODE_NONE && possible >> one->owner & 1)
            return true;
    }
    return false;
}

static void warn_no_next(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[i];
    bool alone = __builtin_popcountll(hf_spec_nodes(&state->spec)) < 2;
    if (now->phase != HF_ONLINE || alone || now->copy.role == HF_COPY_FOLLOWS ||
        hf_status_next(input, i) != HF_NODE_NONE)
        return;
    if (hf_is_member(state, i) && hf_copies_to_be_safe(state, i))
        return; /* copies-few or commits-wait gives the cause */
    const char *name = state->spec.instances[hf_group_of(state, i)].name;
    bool displaces = copy_has_its_node(state, i);
    json_t *warning =
        hf_warning(list, HF_WARNING_NO_NEXT, "%s has no %snode to fail over to: if %s fails, %s",
                   name, displaces ? "free " : "", hf_name_node(&state->spec, now->owner),
                   displaces ? "one of its replicas will be stopped to free a node for it"
                             : "the instance will be down");
    char hint[HF_NAME_MAX + 64];
    (void)snprintf(hint, sizeof(hint), "To see the cause, run: holdfast why %s", name);
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, i));
}

static void warn_unclean(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    struct hf_local_view here;
    if (!input->local)
        return;
    input->local(input->local_user, i, &here);
    if (!here.unclean)
        return;
    const struct hf_spec *spec = &input->state->spec;
    struct hf_reason reason = hf_reason_node(HF_REASON_NODE_UNCLEAN, input->self);
    json_t *warning = hf_warning(
        list, HF_WARNING_UNCLEAN,
        "%s: %s has not finished cleaning up after the instance and cannot run it until then",
        spec->instances[i].name, input->self_name);
    hf_warning_advise(input, warning, &reason, i);
    hf_warning_failure(input, i, input->self, warning);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
}

/* A size that is not reached while the engine runs: nothing restarts it for that but a person. */
static void warn_size(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const struct hf_spec *spec = &input->state->spec;
    const char *waits = hf_status_waits(input, i);
    const char *name = spec->instances[i].name;
    const char *owner = hf_name_node(spec, input->state->instances[i].owner);
    if (!waits[0])
        return;
    json_t *warning = hf_status_degraded(input, i)
                          ? hf_warning(list, HF_WARNING_SIZE_WAITS,
                                       "%s shares %s with other instances, but its reduced "
                                       "settings (degraded profile) are only partly applied: %s",
                                       name, owner, waits)
                          : hf_warning(list, HF_WARNING_SIZE_WAITS,
                                       "%s is alone on %s and returns to its normal settings %s",
                                       name, owner, waits);
    char hint[2 * HF_NAME_MAX + 128];
    (void)snprintf(hint, sizeof(hint),
                   "The instance is running. To restart it when convenient, run: holdfast offline "
                   "%s, then holdfast online %s",
                   name, name);
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
}

/* The instance serves all the same. */
static void warn_companions(const struct hf_state *state, json_t *list, uint16_t i)
{
    const struct hf_instance_spec *spec = &state->spec.instances[hf_group_of(state, i)];
    const struct hf_instance_state *now = &state->instances[i];
    for (unsigned c = 0; now->phase == HF_ONLINE && c < hf_companion_count(state, i); c++) {
        char hint[HF_PATH_MAX + HF_NAME_MAX + 64];
        const char *owner = hf_name_node(&state->spec, now->owner);
        const char *unit = hf_companions_of(state, i)[c].unit;
        if (!(now->companions_down >> c & 1))
            continue;
        json_t *warning = hf_warning(list, HF_WARNING_COMPANION_DOWN,
                                     "%s: companion service %s is not running on %s; retrying",
                                     spec->name, unit, owner);
        (void)snprintf(hint, sizeof(hint), "On %s, run: journalctl -u %s -n 50", owner, unit);
        hf_warning_hint(warning, hint);
        (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, i));
    }
}

/* What is advised must be accepted now: src/core/stage.c. */
static const char *lost_witness_hint(const struct hf_status_input *input, bool quorate)
{
    bool host = input->state->spec.cluster.witness_host[0];
    uint64_t away = 0, voters = hf_state_voters(input->state);
    for (unsigned n = 0; n < input->state->node_end; n++)
        away |= voters >> n & 1 && !input->state->nodes[n].up ? 1ull << n : 0;
    if (!quorate)
        return host ? "Start more nodes, or repair the connection to the witness host (journalctl "
                      "-u corosync-qdevice -n 50). The witness can be replaced only with all nodes "
                      "up."
                    : "Start more nodes, or repair the path to the witness disk (ls -l, dmesg). "
                      "The witness can be replaced only with all nodes up.";
    if (away)
        return "Repair the witness, or start the nodes that are down and then configure another "
               "witness. Until then, you can remove it from cluster.yaml and run: holdfast apply";
    return host ? "Check `holdfast validate` and `journalctl -u corosync-qdevice -n 50`. To "
                  "replace the witness, set witness in cluster.yaml and run: holdfast apply"
                : "To replace the witness, choose a free disk from `holdfast disks`, set it as "
                  "witness in cluster.yaml and run: holdfast apply";
}

static void warn_witness(const struct hf_status_input *input, json_t *list)
{
    const struct hf_status_witness *seen = input->witness;
    const struct hf_cluster_spec *cluster = &input->state->spec.cluster;
    bool quorate = input->view.condition >= HF_CORE_JOINING;
    const char *host = cluster->witness_host;
    uint64_t voters = hf_state_voters(input->state);
    bool one = !(voters & (voters - 1));
    if ((!cluster->witness_disk[0] && !host[0]) || !seen || !seen->text[0])
        return;
    if (!seen->answers)
        hf_warning_hint(hf_warning(list, HF_WARNING_WITNESS_LOST,
                                   "witness %s, as seen from %s: %s%s", host[0] ? host : "disk",
                                   input->self_name, seen->text,
                                   quorate ? "; another failure could cause a loss of quorum" : ""),
                        lost_witness_hint(input, quorate));
    else if (!quorate && (!seen->votes || seen->behind))
        (void)hf_warning(list, HF_WARNING_WITNESS_ELSEWHERE, "witness %s: %s",
                         host[0] ? host : "disk", seen->text);
    else if (quorate && seen->unwritten[0] && (one || hf_state_on_witness(input->state)))
        (void)hf_warning(list, HF_WARNING_WITNESS_UNWRITTEN,
                         "witness disk: cannot write the cluster state: %s; %s", seen->unwritten,
                         one ? "a second node cannot get a vote until this is fixed"
                             : "changes will be refused while one node is down");
}

json_t *hf_status_warnings_json(const struct hf_status_input *input)
{
    const struct hf_spec *spec = &input->state->spec;
    json_t *list = json_array();
    bool current = hf_status_current(input);
    warn_self(input, list);
    warn_timings(input, list);
    for (uint8_t n = 0; current && input->names && n < HF_NODES_MAX; n++)
        if (spec->nodes[n].name[0])
            warn_names(input, list, n);
    warn_witness(input, list);
    hf_warn_votes(input, list);
    if (current)
        hf_warn_patch(input, list);
    if (current)
        hf_warn_placement(input->state, list);
    hf_warn_shipping(input, list);
    for (uint8_t n = 0; current && n < HF_NODES_MAX; n++)
        if (spec->nodes[n].name[0])
            warn_node(input, list, n);
    for (uint8_t n = 0; current && n < HF_NODES_MAX; n++)
        if (spec->nodes[n].name[0]) {
            hf_warn_awaited(input, list, n);
            hf_warn_fences(input, list, n);
            hf_warn_node_notes(input, list, n);
            hf_warn_paths(input, list, n);
            hf_warn_lacks(input, list, n);
        }
    for (unsigned network = 0; current && input->links && network < HF_STATUS_NETWORKS; network++)
        warn_network(input, list, network);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!spec->instances[i].name[0])
            continue;
        if (hf_is_group(input->state, i)) {
            if (current && hf_copy_is_standby(input->state, i))
                hf_warn_standby_stopped(input, list, i);
            else if (current)
                hf_warn_vacancy(input, list, i);
            continue;
        }
        if (current) {
            warn_not_served(input, list, i);
            warn_no_next(input, list, i);
            hf_warn_copies(input, list, i);
            hf_warn_set_aside(input, list, i);
            warn_size(input, list, i);
            warn_companions(input->state, list, i);
            hf_warn_address(input, list, i);
            hf_warn_stale(input, list, i);
            hf_warn_instance_notes(input, list, i);
        }
        hf_warn_failsafe(input, list, i);
        hf_warn_unseen(input, list, i);
        warn_unclean(input, list, i);
    }
    return list;
}
