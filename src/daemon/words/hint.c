#include "daemon/words/hint.h"

#include <stdio.h>
#include <string.h>

#include "core/state.h"

struct hint {
    uint16_t code;
    const char *text; /* {node}, {instance}, {other}, {device}, {clients}, {checks}: filled in */
};

static const struct hint hints[] = {
    {HF_REASON_NODE_LOST,
     "See whether {node} has power and network. When it is back it joins by itself."},
    {HF_REASON_DAEMON_LOST,
     "On {node}: systemctl status corosync holdfastd; journalctl -u corosync "
     "-u holdfastd -n 50"},
    {HF_REASON_ENGINE_EXITED, "On {node}: the engine's own log, and journalctl -u holdfastd"},
    {HF_REASON_ENGINE_SILENT,
     "On {node}: the engine's own log, and the load of the node (top, iostat)"},
    {HF_REASON_ENGINE_UNWELL,
     "On {node}: the engine's own log and its dumps. Which errors count is 'health.level'"},
    {HF_REASON_ENGINE_START_FAILED,
     "Read the engine's log on {node}. When mended: holdfast online {instance}"},
    {HF_REASON_ENGINE_STUCK, "Read the engine's log on {node}, and look for I/O errors: dmesg"},
    {HF_REASON_DISK_FULL,
     "On {node}: df -h, and make room. It is started anew once, for what broken "
     "queries left behind; after that it serves what it can."},
    {HF_REASON_READ_ONLY, "On {node}: dmesg says why its file system was made read-only. "
                          "When mended: holdfast online {instance}"},
    {HF_REASON_EXHAUSTED, "See who has the connections {clients}, and the memory of {node}: cat "
                          "/proc/pressure/memory"},
    {HF_REASON_CHECK_FAILED,
     "Ask the query of 'health.checks' by hand (holdfast export shows it), and the engine's log"},
    {HF_REASON_NETWORK_LOST, "On {node}: ip -br link; ip -br addr, its cable, its switch"},
    {HF_REASON_NETWORK_BAD, "On {node}: ip -br link; ip -br addr, its cable, its switch"},
    {HF_REASON_DISK_LOST, "On {node}, check the path to the storage: dmesg; ls -l {device}"},
    {HF_REASON_DISK_MISSING, "On {node}, check the path to the storage: ls -l {device}; iscsiadm "
                             "-m session; multipath -ll"},
    {HF_REASON_NO_RESERVATIONS,
     "Use a disk that supports SCSI-3 persistent reservations (sg_persist -c {device}), or add a "
     "fence agent under 'fencing'. If only PREEMPT AND ABORT is missing: fencing: [preempt, "
     "AGENT]"},
    {HF_REASON_DISK_TAKEN,
     "Each instance needs a disk of its own: holdfast disks shows free ones. If "
     "this one is to change hands, take the other instance out of "
     "cluster.yaml first."},
    {HF_REASON_FOREIGN_KEY,
     "See who holds it: sg_persist -r -k {device}. If it is a leftover, clear it there, then: "
     "holdfast online {instance}"},
    {HF_REASON_FILESYSTEM_WRONG,
     "On {node}: lsblk -f {device} shows what is on it. If that is data, or "
     "partitions, mkfs would destroy it: correct 'device' or 'type', or copy it to a disk without "
     "partitions. Only a disk that is surely empty gets a file system, on {node}: for that node it "
     "is reserved."},
    {HF_REASON_FILESYSTEM_CORRUPT,
     "holdfast offline {instance}; then repair {device} on {node}, for which it is reserved: on "
     "every other node a sound file system gives errors, too. Then: holdfast online {instance}"},
    {HF_REASON_MOUNT_FAILED, "On {node}, end what has its disk in use, as said with it. Then it is "
                             "tried again by itself; at once: holdfast online {instance}"},
    {HF_REASON_ADDRESS_FAILED,
     "On {node}: ip addr. Is the address used by another computer, or the public network down?"},
    {HF_REASON_STEP_TIMED_OUT,
     "On {node}: journalctl -u holdfastd; dmesg. Storage too slow or hung?"},
    {HF_REASON_STEP_FAILED, "On {node}: journalctl -u holdfastd"},
    {HF_REASON_STOP_STUCK, "Nothing is at risk: the disk refuses {node}'s writes. If it does not "
                           "clean up, reboot {node}."},
    {HF_REASON_STOP_HANGS, "On {node}: journalctl -u holdfastd; dmesg. If it stays, reboot {node}: "
                           "then it starts elsewhere."},
    {HF_REASON_QUORUM_LOST,
     "Start more nodes, or mend the network between them. See: corosync-quorumtool -s"},
    {HF_REASON_NO_QUORUM,
     "Start more nodes, or mend the network between them. See: corosync-quorumtool -s. If a "
     "majority will never return: holdfast force-quorum --dry-run"},
    {HF_REASON_TOO_MANY_FAILOVERS,
     "Find out why it fails before you try it again: holdfast history --instance {instance}; the "
     "engine's own log. {checks}Then: holdfast online {instance}"},
    {HF_REASON_NO_OWNER_LEFT,
     "Mend what is said above. For a file on its disk: holdfast offline {instance}, mount the disk "
     "on the node which that names, correct the file, umount. {checks}To try again at once: "
     "holdfast online {instance}"},
    {HF_REASON_NO_ROOM,
     "holdfast plan says which change would make room. At once: take something that is needed less "
     "offline, or correct 'demand' and 'capacity'; it then starts by itself."},
    {HF_REASON_NO_ROOM_FOUND, "holdfast plan says where everything would fit, if it does: move it "
                              "there by hand. At once: take "
                              "something that is needed less offline; it then starts by itself."},
    {HF_REASON_KEPT_TOGETHER, "Make room on {node}, or change 'together_with'."},
    {HF_REASON_MATE_CANNOT, "See why: holdfast why {other}"},
    {HF_REASON_STOPPED_FOR, "It starts by itself when there is room. See: holdfast plan"},
    {HF_REASON_NOT_FENCED, "Look at {node}: its power, its console. Only when it is surely off: "
                           "holdfast confirm-fenced {node}"},
    {HF_REASON_WITNESS_NEEDS_ALL, "Start {node}, wait until it is up, then apply the file again. "
                                  "If it will never come: holdfast node remove {node}"},
    {HF_REASON_JOIN_NEEDS_ALL, "Start {node}, wait until it is up, then join again. "
                               "If it will never come: holdfast node remove {node}"},
    {HF_REASON_REMOVE_WITNESS,
     "If {node} is gone for good: beside a witness disk it can be removed once that takes writes; "
     "or a new computer with its name and addresses takes its place: holdfast node add {node}"},
    {HF_REASON_NAME_TAKEN, "{node} is up: give the new computer a name of its own."},
    {HF_REASON_JOIN_BUSY,
     "Wait until {node} is up. If it will never come: holdfast node remove {node}"},
    {HF_REASON_WAITS_FOR, "See what holds it up: holdfast why {other}"},
    {HF_REASON_REQUESTED_OFFLINE, "To start it: holdfast online {instance}"},
    {HF_REASON_IS_OFFLINE, "holdfast online {instance}"},
    {HF_REASON_NODE_DRAINED, "When its maintenance is over: holdfast resume {node}"},
    {HF_REASON_DRAINED, "When its maintenance is over: holdfast resume {node}"},
    {HF_REASON_NODE_QUARANTINED,
     "Find out why it failed (holdfast history). When it is mended: holdfast resume {node}"},
    {HF_REASON_NODE_NO_DISK,
     "See its path to the array (holdfast disks; journalctl -k on {node}). It counts again by "
     "itself"},
    {HF_REASON_NODE_NO_SERVER, "Install it on {node}, in the version that the others have"},
    {HF_REASON_NODE_UNFIT,
     "holdfast status names it. To try it all the same: holdfast move --force {instance} {node}"},
    {HF_REASON_REPAIR,
     "It is tried again when that has ended. To take the disk from under it: holdfast online "
     "--force {instance}"},
    {HF_REASON_NODE_UNCLEAN,
     "It goes on by itself. If it lasts, look on {node}: journalctl -u holdfastd"},
    {HF_REASON_NODE_FAILED_HERE,
     "When what failed on {node} is mended: holdfast online {instance} (tries every node again)"},
    {HF_REASON_UNKNOWN_INSTANCE, "holdfast status lists the instances."},
    {HF_REASON_UNKNOWN_NODE, "holdfast status lists the nodes."},
    {HF_REASON_CONFIG_CONFLICT, "holdfast export shows the configuration as it is now."},
    {HF_REASON_CONFIG_RUNNING, "holdfast offline {other}, then apply again."},
    {HF_REASON_COPY_SILENT, "It becomes safe again by itself when it keeps up."},
    {HF_REASON_COPY_DEFIED, "holdfast status names the setting of {other}: remove it."},
    {HF_REASON_COPY_AHEAD,
     "Commits that were acknowledged are missing in {other}, and only this copy has them. Save "
     "them "
     "from its disk, or go back to it: holdfast offline {other}; holdfast promote {instance}. Have "
     "the write cache of that array looked at. To discard them: holdfast recopy {instance}"},
    {HF_REASON_COPY_FORKED,
     "Save from its disk what is needed of them. Then: holdfast recopy {instance}"},
    {HF_REASON_COPY_FOREIGN,
     "Is it the right disk? If what it holds is needed by nobody: holdfast recopy {instance}"},
    {HF_REASON_SUPERSEDED, "When its disk is back, and nothing on it is needed: holdfast recopy "
                           "{instance} makes a copy of "
                           "it. Once that is safe, holdfast promote {instance} is the way back."},
    {HF_REASON_OTHER_SITE_SERVES,
     "Save from its disk what was written here, and did not get there. Then holdfast recopy "
     "{instance} makes a copy of that site of it."},
    {HF_REASON_NO_COPY, "holdfast status lists copies; engine.follows in cluster.yaml makes one."},
    {HF_REASON_NO_SITE, "Within a cluster it is the copy that is named: holdfast promote COPY"},
    {HF_REASON_COPY_NOT_MADE, "How far it is, or what holds it up: holdfast why {other}"},
    {HF_REASON_COPY_NOT_SAFE, "How much may be missing: holdfast promote {other} --dry-run"},
    {HF_REASON_SOURCE_SERVES, "holdfast status tells how far behind it is."},
    {HF_REASON_CONFIG_LEADER, "To keep only {other}: man holdfast-promote."},
    {HF_REASON_IS_PRIMARY, "To copy it anew, promote one of its copies first."},
    {HF_REASON_PROMOTION_BUSY, "What it waits for: holdfast status"},
    {HF_REASON_STATE_DIFFERS, "Restart it: systemctl restart holdfastd. It takes the state from "
                              "the others. Please report it."},
};

static const char *find(uint16_t code)
{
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
    bool known = instance < HF_INSTANCES_MAX && spec->instances[instance].disk_count > 0;
    return known ? spec->instances[instance].disks[0].device : "the disk";
}

static const char *clients(const struct hf_spec *spec, uint16_t instance)
{
    bool known = instance < HF_INSTANCES_MAX && spec->instances[instance].name[0];
    const char *own =
        known ? hf_engine(spec->instances[instance].engine.type)->advice.exhausted : NULL;
    return own ? own : "to the engine, its limit for them";
}

/* What a check reads cannot be mended while the server is down. */
static const char *checks(const struct hf_spec *spec, uint16_t instance)
{
    bool has = instance < HF_INSTANCES_MAX && spec->instances[instance].health.check_count;
    return has ? "If it is one of health.checks that fails (that is in no log of the engine): "
                 "change or remove it, or lower health.level, and apply. "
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
    const char *from = find(reason->code);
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
