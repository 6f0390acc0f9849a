#include "daemon/words/hint.h"

#include <stdio.h>
#include <string.h>

#include "core/state.h"

struct hint {
    uint16_t code;
    const char *text; /* {node}, {instance}, {other}, {device}, {clients}, {checks}: filled in */
};

static const struct hint hints[] = {
    {HF_REASON_DATA_OLDER, "A node found older or replaced data. Check for a reverted snapshot or "
                           "a cloned disk, or promote a replica. To use this data and lose later "
                           "changes: holdfast offline {instance}; holdfast online {instance}"},
    {HF_REASON_NODE_LOST,
     "Check the power and network of {node}. The node rejoins automatically when it is back."},
    {HF_REASON_DAEMON_LOST, "On {node}, run: systemctl status corosync holdfastd; journalctl -u "
                            "corosync -u holdfastd -n 50"},
    {HF_REASON_ENGINE_EXITED, "On {node}, check the server log and run: journalctl -u holdfastd"},
    {HF_REASON_ENGINE_SILENT, "On {node}, check the server log and the system load (top, iostat)."},
    {HF_REASON_PRIMARY_STALLED,
     "On {node}, check the firewall, the disk (dmesg, iostat) and the server log."},
    {HF_REASON_ENGINE_UNWELL, "On {node}, check the server log and crash dumps. 'health.level' "
                              "sets which errors count as failures."},
    {HF_REASON_ENGINE_START_FAILED,
     "Check the server log on {node}. After fixing the cause, run: holdfast online {instance}"},
    {HF_REASON_ENGINE_STUCK, "Check the server log on {node}, and check dmesg for I/O errors."},
    {HF_REASON_DISK_FULL, "Free up space on {node} (df -h). Holdfast restarts the server once to "
                          "remove files left by failed queries, and then leaves it running."},
    {HF_REASON_READ_ONLY, "Check dmesg on {node} to see why the file system became read-only. "
                          "After fixing the cause, run: holdfast online {instance}"},
    {HF_REASON_EXHAUSTED,
     "Check the open connections {clients}, and the memory on {node}: cat /proc/pressure/memory"},
    {HF_REASON_CHECK_FAILED, "Run the query from 'health.checks' manually (`holdfast export` shows "
                             "it), and check the server log."},
    {HF_REASON_NETWORK_LOST,
     "On {node}, check the interface (ip -br link; ip -br addr), cable and switch."},
    {HF_REASON_NETWORK_BAD,
     "On {node}, check the interface (ip -br link; ip -br addr), cable and switch."},
    {HF_REASON_DISK_LOST, "On {node}, check the path to the storage: dmesg; ls -l {device}"},
    {HF_REASON_DISK_MISSING, "On {node}, check the path to the storage: ls -l {device}; iscsiadm "
                             "-m session; multipath -ll"},
    {HF_REASON_NO_RESERVATIONS,
     "Use a disk that supports SCSI-3 persistent reservations (sg_persist -c {device}), or add a "
     "fence agent under 'fencing'. If only PREEMPT AND ABORT is unsupported, set fencing: "
     "[preempt, AGENT]"},
    {HF_REASON_DISK_TAKEN,
     "Each instance needs its own disk. To reassign this disk, first remove the other instance "
     "from cluster.yaml. To list free disks, run: holdfast disks"},
    {HF_REASON_FOREIGN_KEY, "Find the holder with `sg_persist -r -k {device}`. If the reservation "
                            "is stale, clear it, then run: holdfast online {instance}"},
    {HF_REASON_FILESYSTEM_WRONG,
     "On {node}, check the contents with `lsblk -f {device}`. If the disk has data or partitions, "
     "mkfs would destroy them: correct 'device' or 'type', or copy the data to an unpartitioned "
     "disk. Only if you are sure that the disk is empty, create a file system from {node}, which "
     "holds the reservation."},
    {HF_REASON_FILESYSTEM_CORRUPT,
     "Run `holdfast offline {instance}`, then repair {device} on {node}, which holds the "
     "reservation. On other nodes, even an intact file system returns errors. Then run: holdfast "
     "online {instance}"},
    {HF_REASON_MOUNT_FAILED,
     "On {node}, stop whatever is using the disk (see the error details). Holdfast retries "
     "automatically. To retry now, run: holdfast online {instance}"},
    {HF_REASON_ADDRESS_FAILED, "On {node}, run `ip addr`. Check whether another host uses the "
                               "address or the public network is down."},
    {HF_REASON_STEP_TIMED_OUT,
     "The storage might be slow or hung. On {node}, run: journalctl -u holdfastd; dmesg"},
    {HF_REASON_STEP_FAILED, "On {node}, run: journalctl -u holdfastd"},
    {HF_REASON_STOP_STUCK, "No data is at risk, because the disk rejects writes from {node}. If "
                           "the cleanup does not finish, reboot {node}."},
    {HF_REASON_STOP_HANGS, "On {node}, check `journalctl -u holdfastd` and dmesg. If the problem "
                           "persists, reboot {node} so that the instance can start elsewhere."},
    {HF_REASON_QUORUM_LOST, "Start more nodes or repair the network between them. To check the "
                            "votes, run: corosync-quorumtool -s"},
    {HF_REASON_NO_QUORUM,
     "Start more nodes or repair the network between them (check with `corosync-quorumtool -s`). "
     "If a majority is permanently lost, run: holdfast force-quorum --dry-run"},
    {HF_REASON_TOO_MANY_FAILOVERS,
     "Find the cause in `holdfast history --instance {instance}` and the server log before "
     "retrying. {checks}Then run: holdfast online {instance}"},
    {HF_REASON_NO_OWNER_LEFT,
     "Fix the problem reported above. To edit a file on the instance's disk, run `holdfast offline "
     "{instance}`, mount the disk on the node named in its output, edit the file and unmount. "
     "{checks}To retry now, run: holdfast online {instance}"},
    {HF_REASON_NO_ROOM, "Run `holdfast plan` to see which change would free enough capacity. For a "
                        "quick fix, take a less important instance offline, or correct 'demand' "
                        "and 'capacity'. The instance then starts automatically."},
    {HF_REASON_NO_ROOM_FOUND, "Run `holdfast plan` to search for a placement that fits, then move "
                              "the instances manually. For a quick fix, take a less important "
                              "instance offline. The instance then starts automatically."},
    {HF_REASON_KEPT_TOGETHER, "Free capacity on {node}, or change 'together_with'."},
    {HF_REASON_MATE_CANNOT, "To see the cause, run: holdfast why {other}"},
    {HF_REASON_STOPPED_FOR, "The instance starts automatically when capacity is available. For "
                            "details, run: holdfast plan"},
    {HF_REASON_NOT_FENCED, "Check the power and console of {node}. Only if you are sure that it is "
                           "off, run: holdfast confirm-fenced {node}"},
    {HF_REASON_WITNESS_NEEDS_ALL, "Start {node}, wait until it is up, then apply the file again. "
                                  "If it is permanently lost, run: holdfast node remove {node}"},
    {HF_REASON_JOIN_NEEDS_ALL, "Start {node}, wait until it is up, then join again. If it is "
                               "permanently lost, run: holdfast node remove {node}"},
    {HF_REASON_REMOVE_WITNESS,
     "If {node} is permanently lost and the witness is a disk, you can remove the node once that "
     "disk is writable. To replace it with a new host that has the same name and addresses, run: "
     "holdfast node add {node}"},
    {HF_REASON_NAME_TAKEN, "{node} is up. Choose a different name for the new node."},
    {HF_REASON_JOIN_BUSY,
     "Wait until {node} is up. If it will not finish joining, run: holdfast node remove {node}"},
    {HF_REASON_WAITS_FOR, "To see the cause of the delay, run: holdfast why {other}"},
    {HF_REASON_ASKS_SITE,
     "If that site is down and was not promoted, run: holdfast promote {other}"},
    {HF_REASON_OPERATION_BUSY, "To wait for it, run: holdfast operation follow"},
    {HF_REASON_OPERATION_COMMITTED, "Let it finish. To stop it without an undo, add --force."},
    {HF_REASON_OPERATION_UNAVAILABLE, "For the state of the members, run: holdfast status"},
    {HF_REASON_IN_MAINTENANCE, "To resume supervision, run: holdfast maintenance off {instance}"},
    {HF_REASON_REQUESTED_OFFLINE, "To start the instance, run: holdfast online {instance}"},
    {HF_REASON_IS_OFFLINE, "To start the instance, run: holdfast online {instance}"},
    {HF_REASON_NODE_DRAINED, "When maintenance is finished, run: holdfast resume {node}"},
    {HF_REASON_DRAINED, "When maintenance is finished, run: holdfast resume {node}"},
    {HF_REASON_NODE_QUARANTINED, "Find the cause of the failures with `holdfast history`. After "
                                 "fixing it, run: holdfast resume {node}"},
    {HF_REASON_NODE_NO_DISK, "Check the path to the storage array (holdfast disks; journalctl -k "
                             "on {node}). The node becomes eligible again automatically."},
    {HF_REASON_NODE_NO_SERVER, "Install the same server version on {node} as on the other nodes."},
    {HF_REASON_NODE_UNFIT, "`holdfast status` shows what is missing. To try anyway, run: holdfast "
                           "move --force {instance} {node}"},
    {HF_REASON_REPAIR,
     "Holdfast retries when the disk is no longer in use. To take the disk now, interrupting "
     "whatever is using it, run: holdfast online --force {instance}"},
    {HF_REASON_NODE_UNCLEAN, "The cleanup continues automatically. If it does not finish, run on "
                             "{node}: journalctl -u holdfastd"},
    {HF_REASON_NODE_FAILED_HERE,
     "Fix the cause on {node}. Then, to retry on all nodes, run: holdfast online {instance}"},
    {HF_REASON_UNKNOWN_INSTANCE, "Run `holdfast status` to list the instances."},
    {HF_REASON_UNKNOWN_NODE, "Run `holdfast status` to list the nodes."},
    {HF_REASON_CONFIG_CONFLICT, "Run `holdfast export` to see the current configuration."},
    {HF_REASON_CONFIG_RUNNING, "Run `holdfast offline {other}`, then apply the file again."},
    {HF_REASON_COPY_NO_REPLAY,
     "Run `holdfast status` to see the error, and whether the replica is rebuilt automatically."},
    {HF_REASON_COPY_CRASH_UNSAFE,
     "If the replica does not start again, take it offline and run holdfast rebuild."},
    {HF_REASON_COPY_SILENT, "The replica is synchronized again automatically when it catches up."},
    {HF_REASON_COPY_DEFIED, "Remove the setting that disables synchronous commits from {other}; "
                            "`holdfast status` shows which one."},
    {HF_REASON_COPY_AHEAD,
     "{other} is missing acknowledged commits that only this replica has. Recover them from the "
     "replica's disk, or make the replica the primary: holdfast offline {other}; holdfast promote "
     "{instance}. Check the write cache of the primary's array. To discard those commits, run: "
     "holdfast rebuild {instance}"},
    {HF_REASON_COPY_FORKED,
     "Extract the rows that you need, or make the replica the primary "
     "(docs/how-to/retained-data.md). To discard its data, run: holdfast rebuild {instance}"},
    {HF_REASON_COPY_FOREIGN, "Check that this is the right disk. If the primary was upgraded, set "
                             "the same engine.version. If the data is not needed, run: "
                             "holdfast rebuild {instance}"},
    {HF_REASON_SUPERSEDED, "If it does not rejoin when its disk is back, and its data is not "
                           "needed, run `holdfast rebuild {instance}`. To switch back once it is "
                           "synchronized, run: holdfast promote {instance}"},
    {HF_REASON_OTHER_SITE_SERVES,
     "If the other site was not promoted, promote this one again to keep every commit. Recover "
     "from the disk any writes that did "
     "not reach the other site. Then, to rebuild the instance as a replica of that site, run: "
     "holdfast rebuild {instance}"},
    {HF_REASON_NO_COPY,
     "`holdfast status` lists the replicas. To add one, set engine.follows in cluster.yaml."},
    {HF_REASON_IS_STANDBY,
     "Run the command at the other site. To see what a promotion of this site would lose, run: "
     "holdfast promote {other} --dry-run"},
    {HF_REASON_NO_SITE, "To switch roles within one cluster, run: holdfast promote REPLICA"},
    {HF_REASON_COPY_NOT_MADE, "To see the progress, run: holdfast why {other}"},
    {HF_REASON_COPY_NOT_SAFE,
     "To see how much data might be lost, run: holdfast promote {other} --dry-run"},
    {HF_REASON_SOURCE_SERVES, "Run `holdfast status` to see the replication lag."},
    {HF_REASON_CONFIG_LEADER, "To remove the other instances of this replication group and keep "
                              "{other}, see man holdfast-promote."},
    {HF_REASON_IS_PRIMARY, "To rebuild this instance, first promote one of its replicas."},
    {HF_REASON_PROMOTION_BUSY, "To see what the promotion is waiting for, run: holdfast status"},
    {HF_REASON_REPLICA_BACKLOG, "Wait until the replica has caught up, or name another node."},
    {HF_REASON_NO_REPLICA_READY,
     "A switchover needs a streaming replica, and enough running members for replicas.required. "
     "A lock on a replica can hold it back. To "
     "see the members' state, run `holdfast why {other}`. If the primary is hung or unreachable, "
     "run: "
     "holdfast promote {other} --failover"},
    {HF_REASON_NEVER_PROMOTED,
     "Choose another node, or change the member's role in cluster.yaml. While no primary is "
     "running, `holdfast promote` accepts any member."},
    {HF_REASON_PROMOTED_UNPROVED,
     "Start the other members. A member that has newer commits stops with its data retained."},
    {HF_REASON_PROMOTED_CONFLICT,
     "The primary's server log lists the skipped changes. The other members keep their previous "
     "data, "
     "from which you can recover the rows. See docs/concepts/replication.md#drifted-replicas."},
    {HF_REASON_IS_GROUP, "`holdfast status` lists the members. To switch over to any replica, run: "
                         "holdfast move {other}"},
    {HF_REASON_STATE_DIFFERS, "Run `systemctl restart holdfastd` to fetch the cluster state from "
                              "the other nodes. Please report this as a bug."},
};

/* These replace the hints about shared disks for a member of a replicated instance. */
static const struct hint member_hints[] = {
    {HF_REASON_NO_OWNER_LEFT,
     "Fix the problem on the member's node. {checks}To retry now, run `holdfast online "
     "{instance}`."},
    {HF_REASON_NODE_DOWN, "Check the power and network of {node}, and bring that node back."},
    {HF_REASON_DISK_LOST, "On {node}, check dmesg and the file system of {device}."},
    {HF_REASON_DISK_MISSING, "On {node}, check that the file system of {device} is mounted."},
    {HF_REASON_MOUNT_FAILED,
     "On {node}, check that {device} is writable. Then run: holdfast online {instance}"},
    {HF_REASON_STOP_STUCK, "If the cleanup does not finish, reboot {node}."},
    {HF_REASON_COPY_FOREIGN,
     "{device} on that node has other data, which Holdfast has not changed. Save it if you need "
     "it. To erase it and build the replica, run: holdfast rebuild {instance}"},
    {HF_REASON_OTHER_SITE_SERVES,
     "Save any commits that did not reach the other site (docs/how-to/retained-data.md). "
     "`holdfast status` shows the command that rejoins that site."},
    {HF_REASON_SUPERSEDED, "{device} on that node might have commits that the new primary lacks. "
                           "Recover those that you need (docs/how-to/retained-data.md). Then run: "
                           "holdfast rebuild {instance}"},
};

/* The first command of each hint that changes something, if the core has a dry run for it. */
static const struct {
    uint16_t code;
    enum hf_verb verb;
} commands[] = {
    {HF_REASON_DATA_OLDER, HF_VERB_OFFLINE},
    {HF_REASON_ENGINE_START_FAILED, HF_VERB_ONLINE},
    {HF_REASON_READ_ONLY, HF_VERB_ONLINE},
    {HF_REASON_FOREIGN_KEY, HF_VERB_ONLINE},
    {HF_REASON_FILESYSTEM_CORRUPT, HF_VERB_OFFLINE},
    {HF_REASON_MOUNT_FAILED, HF_VERB_ONLINE},
    {HF_REASON_TOO_MANY_FAILOVERS, HF_VERB_ONLINE},
    {HF_REASON_NO_OWNER_LEFT, HF_VERB_ONLINE},
    {HF_REASON_NOT_FENCED, HF_VERB_CONFIRM_FENCED},
    {HF_REASON_ASKS_SITE, HF_VERB_PROMOTE},
    {HF_REASON_REQUESTED_OFFLINE, HF_VERB_ONLINE},
    {HF_REASON_IS_OFFLINE, HF_VERB_ONLINE},
    {HF_REASON_NODE_DRAINED, HF_VERB_RESUME},
    {HF_REASON_DRAINED, HF_VERB_RESUME},
    {HF_REASON_NODE_QUARANTINED, HF_VERB_RESUME},
    {HF_REASON_NODE_FAILED_HERE, HF_VERB_ONLINE},
    {HF_REASON_COPY_AHEAD, HF_VERB_RECOPY},
    {HF_REASON_COPY_FORKED, HF_VERB_RECOPY},
    {HF_REASON_COPY_FOREIGN, HF_VERB_RECOPY},
    {HF_REASON_SUPERSEDED, HF_VERB_RECOPY},
    {HF_REASON_OTHER_SITE_SERVES, HF_VERB_RECOPY},
};

struct hf_advice hf_hint_command(const struct hf_reason *reason, uint16_t instance)
{
    struct hf_advice advice = {.instance = instance, .node = reason->node};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        advice.verb = commands[i].code == reason->code ? commands[i].verb : advice.verb;
    return advice;
}

static bool is_member(const struct hf_spec *spec, uint16_t instance)
{
    return instance < HF_INSTANCES_MAX && hf_spec_is_member(&spec->instances[instance]);
}

static const char *find(uint16_t code, bool member)
{
    for (size_t i = 0; member && i < sizeof(member_hints) / sizeof(member_hints[0]); i++)
        if (member_hints[i].code == code)
            return member_hints[i].text;
    for (size_t i = 0; i < sizeof(hints) / sizeof(hints[0]); i++)
        if (hints[i].code == code)
            return hints[i].text;
    return NULL;
}

static const char *node_name(const struct hf_spec *spec, uint8_t node)
{
    return node < HF_NODES_MAX && spec->nodes[node].name[0] ? spec->nodes[node].name : "the node";
}

static const char *instance_name(const struct hf_spec *spec, uint16_t instance)
{
    bool known = instance < HF_INSTANCES_MAX && spec->instances[instance].name[0];
    return known ? spec->instances[instance].name : "INSTANCE";
}

static const char *device_name(const struct hf_spec *spec, uint16_t instance)
{
    if (is_member(spec, instance))
        return spec->instances[instance].engine.data;
    bool known = instance < HF_INSTANCES_MAX && spec->instances[instance].disk_count > 0;
    return known ? spec->instances[instance].disks[0].device : "the disk";
}

static const char *clients(const struct hf_spec *spec, uint16_t instance)
{
    bool known = instance < HF_INSTANCES_MAX && spec->instances[instance].name[0];
    const char *own =
        known ? hf_engine(spec->instances[instance].engine.type)->advice.exhausted : NULL;
    return own ? own : "to the server, its connection limit";
}

/* What a check reads cannot be mended while the server is down. */
static const char *checks(const struct hf_spec *spec, uint16_t instance)
{
    bool has = instance < HF_INSTANCES_MAX && spec->instances[instance].health.check_count;
    return has ? "A failing query in health.checks does not appear in the server log; change or "
                 "remove the query in cluster.yaml, or lower health.level, and run holdfast apply. "
               : "";
}

/* The value for the placeholder at text; *ret_length is its length in the template, 0 = none. */
static const char *value(const char *text, const struct hf_reason *reason,
                         const struct hf_spec *spec, uint16_t instance, size_t *ret_length)
{
    static const char *const words[] = {"{node}",   "{instance}", "{other}",
                                        "{device}", "{clients}",  "{checks}"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        *ret_length = strlen(words[i]);
        if (strncmp(text, words[i], *ret_length) != 0)
            continue;
        return i == 0   ? node_name(spec, reason->node)
               : i == 1 ? instance_name(spec, instance)
               : i == 2 ? instance_name(spec, reason->instance)
               : i == 3 ? device_name(spec, instance)
               : i == 4 ? clients(spec, instance)
                        : checks(spec, instance);
    }
    *ret_length = 0;
    return NULL;
}

bool hf_hint_text(const struct hf_reason *reason, const struct hf_spec *spec, uint16_t instance,
                  char *text, size_t room)
{
    const char *from = find(reason->code, is_member(spec, instance));
    size_t used = 0;
    text[0] = '\0';
    while (from && *from && used + 1 < room) {
        size_t length = 0;
        const char *fill = *from == '{' ? value(from, reason, spec, instance, &length) : NULL;
        int added = fill ? snprintf(text + used, room - used, "%s", fill)
                         : snprintf(text + used, room - used, "%c", *from);
        used += added > 0 ? (size_t)added : 0;
        from += fill ? length : 1;
    }
    return text[0] != '\0';
}
