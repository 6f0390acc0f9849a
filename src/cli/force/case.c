/* case.c - what this node's files and its daemon say: who is lost, and whether it may be forced. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/json.h"
#include "base/mark.h"
#include "cli/control_client.h"
#include "cli/exits.h"
#include "cli/force/force.h"
#include "core/node_set.h"
#include "daemon/forced/notice.h"
#include "daemon/journal/store.h"
#include "group/corosync_conf.h"

int hf_force_refuse(struct hf_force *force, const char *code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    hf_vcut(force->error.text, sizeof(force->error.text), format, arguments);
    va_end(arguments);
    force->code = code;
    return HF_EXIT_REFUSED;
}

const char *hf_force_name(const struct hf_force *force, uint8_t node)
{
    const struct hf_node_spec *spec = &hf_force_state(force)->spec.nodes[node % HF_NODES_MAX];
    return spec->name[0] ? spec->name : spec->former[0] ? spec->former : "another node";
}

static bool restore(void *user, bool snapshot, const uint8_t *bytes, size_t length)
{
    return snapshot ? hf_core_restore_snapshot(user, bytes, length)
                    : hf_core_restore_decision(user, bytes, length);
}

int hf_force_read_journal(struct hf_force *force)
{
    const struct hf_core_config config = {.node = (uint8_t)(force->node.id - 1)};
    struct hf_store store;
    if (!force->core && !(force->core = calloc(1, hf_core_size())))
        return hf_force_refuse(force, "failed", "out of memory while loading the cluster state");
    hf_core_init(force->core, &config, hf_boottime_ms(), hf_wall_ms());
    force->code = "journal";
    if (hf_store_open(&store, HF_DAEMON_STATE, &force->error) < 0)
        return HF_EXIT_REFUSED;
    int rc = hf_store_read(&store, restore, force->core);
    hf_store_close(&store);
    if (rc < 0 || !hf_force_state(force)->spec.nodes[config.node].name[0])
        return hf_force_refuse(force, "no-state",
                               "%s has no readable cluster state in " HF_DAEMON_STATE
                               "/journal.db\n"
                               "  Power off this node, then force quorum on another surviving node "
                               "and list this one with --lost.",
                               force->node.name);
    return HF_EXIT_OK;
}

/* A command that was cut off may have stopped the daemon: then nothing runs, and nobody is heard.
 */
static int ask_daemon(struct hf_force *force, struct hf_force_view *ret)
{
    json_t *request = json_pack("{s:s}", "verb", "status"), *reply = NULL;
    int rc = hf_control_call(request, &reply, &force->error);
    const json_t *data = json_object_get(reply, "data"), *told = json_object_get(data, "minority");
    bool current = hf_json_bool(json_object_get(data, "cluster"), "current");
    *ret = (struct hf_force_view){.member = current && !told,
                                  .holds = hf_json_bool(told, "holds"),
                                  .ring = hf_json_uint(told, "ring"),
                                  .heard = hf_json_uint(told, "heard"),
                                  .newer = hf_json_uint(told, "newer"),
                                  .older = hf_json_uint(told, "older")};
    bool answered = current || told;
    json_decref(request);
    json_decref(reply);
    if (answered || (rc == HF_CLIENT_UNREACHABLE && force->follows))
        return HF_EXIT_OK;
    if (rc == 0)
        return hf_force_refuse(force, "too-old",
                               "the running holdfastd is too old for this command\n"
                               "  Run systemctl restart holdfastd, then try again.");
    force->code = "unreachable";
    return HF_EXIT_UNREACHABLE;
}

static int refuse_for(struct hf_force *force, enum hf_force_obstacle obstacle, const char *name)
{
    switch (obstacle) {
    case HF_FORCE_MAY:
        break;
    case HF_FORCE_HAS_QUORUM:
        return hf_force_refuse(
            force, "has-quorum",
            "%s already has quorum\n"
            "  To remove a node that will not return, run: holdfast node remove NAME",
            force->node.name);
    case HF_FORCE_ANSWERS:
        return hf_force_refuse(force, "node-answers",
                               "%s is not lost: Corosync on that node is responding\n"
                               "  Start holdfastd on that node, or power it off.",
                               name);
    case HF_FORCE_NO_VOTE:
        return hf_force_refuse(force, "no-vote",
                               "%s has never been a cluster member and cannot be a surviving node\n"
                               "  Power it off, force quorum on another node and list it with "
                               "--lost, then join it again.",
                               name);
    case HF_FORCE_UNHEARD:
        return hf_force_refuse(
            force, "node-unheard",
            "holdfastd on %s is not responding, but that node is not listed as lost\n"
            "  Start holdfastd there, or add --lost %s. If quorum was already forced on that node, "
            "check that the firewall allows UDP port %u.",
            name, name, HF_NOTICE_PORT);
    case HF_FORCE_MAJORITY:
        return hf_force_refuse(
            force, "has-quorum",
            "the reachable nodes are a majority, so there is no need to force quorum\n"
            "  Run holdfast status to see what they are waiting for.");
    case HF_FORCE_TOO_OLD:
        return hf_force_refuse(
            force, "too-old",
            "%s runs a Holdfast version that does not support forced quorum\n"
            "  Upgrade that node and restart its holdfastd. This does not require quorum.",
            name);
    case HF_FORCE_NEWER:
        return hf_force_refuse(force, "newer-state",
                               "%s has a newer cluster state than %s\n"
                               "  Run this command on that node first, then on this node.",
                               name, force->node.name);
    case HF_FORCE_HOLDS:
        return hf_force_refuse(force, "still-runs",
                               "instances may still be running on %s\n"
                               "  A node without quorum stops them within seconds, so try again. "
                               "If the error persists, check holdfast status or reboot the node.",
                               force->node.name);
    }
    return HF_EXIT_OK;
}

int hf_force_judge(struct hf_force *force)
{
    struct hf_force_view view;
    uint8_t node;
    int code = ask_daemon(force, &view);
    if (code != HF_EXIT_OK)
        return code;
    enum hf_force_obstacle obstacle = hf_force_hindered(
        hf_force_state(force), &view, force->note.survivors, force->follows, &node);
    return refuse_for(force, obstacle, hf_force_name(force, node));
}

/* Once the journal is written the lost nodes have only their former names. */
static int find_named(struct hf_force *force, const char *const *names, unsigned count,
                      uint64_t *ret)
{
    const struct hf_state *state = hf_force_state(force);
    bool written = force->note.stage != HF_FORCE_NONE && state->forced == force->note.mark;
    for (unsigned k = 0; k < count; k++) {
        uint8_t n = hf_spec_find_node(&state->spec, names[k]);
        bool former = false;
        for (uint8_t m = 0; m < state->node_end && written; m++)
            former |= names[k][0] && !strcmp(state->spec.nodes[m].former, names[k]);
        if (n == hf_core_self(force->core))
            return hf_force_refuse(
                force, "node-answers",
                "%s is the local node; use --lost only for nodes that will not return",
                force->node.name);
        if (n == HF_NODE_NONE && !former)
            return hf_force_refuse(force, "unknown-node",
                                   "node %.63s does not exist\n"
                                   "  Run holdfast status to list the nodes.",
                                   names[k]);
        *ret |= n == HF_NODE_NONE ? 0 : hf_bit(n);
    }
    return HF_EXIT_OK;
}

static int read_files(struct hf_force *force)
{
    if (geteuid() != 0) {
        (void)hf_force_refuse(force, "not-permitted",
                              "this command must be run as root, because it rewrites this node's "
                              "files and restarts its services");
        return HF_EXIT_NOT_PERMITTED;
    }
    force->code = "no-state";
    if (hf_node_file_read(HF_NODE_FILE_PATH, &force->node, &force->error) < 0)
        return HF_EXIT_REFUSED;
    int rc = hf_forced_read(HF_DAEMON_STATE, &force->note);
    if (rc < 0)
        return hf_force_refuse(force, "journal",
                               HF_DAEMON_STATE
                               "/" HF_FORCED_FILE " cannot be read: %s\n"
                               "  If the file is damaged, remove it and restart holdfastd.",
                               strerror(-rc));
    return hf_force_read_journal(force);
}

static int follow(struct hf_force *force, uint64_t named, unsigned count)
{
    uint64_t nodes = hf_spec_nodes(&hf_force_state(force)->spec);
    if (!(force->note.survivors & hf_bit(hf_core_self(force->core))))
        return hf_force_refuse(force, "fenced-for-good",
                               "%s is fenced: quorum was forced on %s without this node\n"
                               "  Run holdfast status to see how to rejoin as a new node.",
                               force->node.name,
                               hf_force_name(force, hf_mark_node(force->note.mark)));
    force->lost = nodes & ~force->note.survivors;
    if (!count || named == force->lost)
        return hf_force_judge(force);
    uint8_t n = (uint8_t)__builtin_ctzll(named ^ force->lost);
    return hf_force_refuse(force, "other-nodes",
                           "quorum is already being forced, with %s %s\n"
                           "  Use the same --lost options on every surviving node.",
                           hf_force_name(force, n),
                           force->lost & hf_bit(n) ? "listed as lost" : "as a surviving node");
}

static int lead(struct hf_force *force, uint64_t lost)
{
    const struct hf_state *state = hf_force_state(force);
    force->lost = lost;
    force->note = (struct hf_forced_note){.survivors = hf_spec_nodes(&state->spec) & ~lost,
                                          .wall_ms = hf_wall_ms()};
    force->note.mark = hf_force_mark(state, force->note.survivors);
    int code = hf_force_judge(force);
    if (code != HF_EXIT_OK)
        return code;
    if (!lost)
        return hf_force_refuse(force, "has-quorum",
                               "no node is lost\n"
                               "  Run holdfast status to see what the nodes are waiting for.");
    if (!force->note.mark)
        return hf_force_refuse(force, "failed",
                               "cannot force quorum again: it has already been forced the maximum "
                               "number of times for this cluster\n"
                               "  Create a new cluster from the output of `holdfast export`.");
    int rc = hf_forced_prove(&force->note, HF_COROSYNC_KEY_PATH);
    return rc == 0 ? HF_EXIT_OK
                   : hf_force_refuse(force, "failed", HF_COROSYNC_KEY_PATH " cannot be read: %s",
                                     strerror(-rc));
}

int hf_force_begin(struct hf_force *force, const char *const *names, unsigned count)
{
    struct hf_force_view view;
    uint64_t named = 0;
    int code = read_files(force);
    if (code == HF_EXIT_OK)
        code = find_named(force, names, count, &named);
    if (code != HF_EXIT_OK)
        return code;
    force->follows = hf_force_bars(force->note.stage);
    force->told = force->note.stage == HF_FORCE_FENCED;
    if (force->follows)
        return follow(force, named, count);
    bool was = force->note.stage == HF_FORCE_DONE && !named;
    code = ask_daemon(force, &view);
    force->done = was && (count || code == HF_EXIT_UNREACHABLE);
    if (force->done)
        return HF_EXIT_OK;
    if (code != HF_EXIT_OK)
        return code;
    if (view.member)
        return refuse_for(force, HF_FORCE_HAS_QUORUM, "");
    uint64_t away = hf_spec_nodes(&hf_force_state(force)->spec) & ~view.ring &
                    ~hf_bit(hf_core_self(force->core));
    return lead(force, count ? named : away);
}
