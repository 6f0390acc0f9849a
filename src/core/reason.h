/*
 * reason.h - why something was decided, or was not.
 *
 * Every decision carries one hf_reason: a code from the table below, and its inputs. The text of
 * the code is the one sentence that log, history, `holdfast why`, console and tests show; in it %n
 * = node name, %m = second node name, %i = the other instance's name, %d = number, %s = the names
 * of a set of nodes (the number), %c = the companion of that number of the other instance.
 */
#ifndef HF_CORE_REASON_H
#define HF_CORE_REASON_H

#include <stddef.h>
#include <stdint.h>

/* X(CODE, "word-of-the-json", "sentence") */
#define HF_REASONS(X)                                                                              \
    X(NONE, "none", "")                                                                            \
    X(FIRST_START, "first-start", "it was configured and wanted online")                           \
    X(COLD_START, "cold-start", "the cluster started and it was not running on any node")          \
    X(NODE_LOST, "node-lost", "%n stopped answering on all networks")                              \
    X(DAEMON_LOST, "daemon-lost", "holdfastd or corosync on %n did not come back in time")         \
    X(NODE_BACK, "node-back", "%n is a member of the cluster")                                     \
    X(NEW_REGIME, "new-regime", "the membership changed: nodes present: %d, %n coordinates")       \
    X(REQUESTED_MOVE, "requested-move", "an administrator asked to move it to %n")                 \
    X(REQUESTED_ONLINE, "requested-online", "an administrator asked for it to be online")          \
    X(REQUESTED_OFFLINE, "requested-offline", "an administrator asked for it to be offline")       \
    X(DRAINED, "drained", "%n is being drained")                                                   \
    X(RESUMED, "resumed", "%n is back in service")                                                 \
    X(FAILBACK, "failback", "%n is preferred and is available again")                              \
    X(CONFIGURED, "configured", "the configuration was changed")                                   \
    X(NODE_ADDED, "node-added", "%n joined the cluster")                                           \
    X(CONFIRMED_FENCED, "confirmed-fenced",                                                        \
      "an administrator confirmed that %n can no longer write")                                    \
    X(RETRY, "retry", "the time to try it again has come")                                         \
    X(TAKES_OVER_NEXT, "takes-over-next", "%n takes over: next in the order of preferred owners")  \
    X(TAKES_OVER_POSSIBLE, "takes-over-possible",                                                  \
      "%n takes over: no preferred owner is available, it is a possible one")                      \
    X(STAYS, "stays", "it stays on %n, where it ran before")                                       \
    X(ENGINE_EXITED, "engine-exited", "the engine process on %n ended unexpectedly")               \
    X(ENGINE_SILENT, "engine-silent", "the engine on %n gave no answer for %d ms")                 \
    X(ENGINE_START_FAILED, "engine-start-failed", "the engine did not start on %n")                \
    X(ENGINE_STUCK, "engine-stuck", "the engine's recovery on %n stood still")                     \
    X(RESTARTED_IN_PLACE, "restarted-in-place",                                                    \
      "the engine is started again on %n (restart %d of those allowed in the period)")             \
    X(KEY_LOST, "key-lost", "%n lost its reservation: another node took the disk")                 \
    X(DISK_LOST, "disk-lost", "%n lost its path to the disk")                                      \
    X(DISK_MISSING, "disk-missing", "%n does not see the disk")                                    \
    X(NO_RESERVATIONS, "no-reservations", "the disk does not support persistent reservations")     \
    X(FOREIGN_KEY, "foreign-key", "the disk is reserved by something that is not this cluster")    \
    X(GENERATION_BEHIND, "generation-behind",                                                      \
      "the disk already carries generation %d; a later one is used")                               \
    X(FILESYSTEM_WRONG, "filesystem-wrong",                                                        \
      "the disk seen from %n has not the stated file system")                                      \
    X(FILESYSTEM_CORRUPT, "filesystem-corrupt", "the file system needs a repair by hand")          \
    X(MOUNT_FAILED, "mount-failed", "mounting failed on %n")                                       \
    X(ADDRESS_FAILED, "address-failed", "the address could not be added on %n")                    \
    X(STEP_TIMED_OUT, "step-timed-out", "a step did not end in time on %n")                        \
    X(STEP_FAILED, "step-failed", "a step failed on %n")                                           \
    X(STOP_STUCK, "stop-stuck",                                                                    \
      "%n could not stop it completely; it gave up its reservation and cleans up")                 \
    X(QUORUM_LOST, "quorum-lost", "%n lost quorum and stopped it")                                 \
    X(STOPPED_ON_OWNER, "stopped-on-owner", "it is not running any more on %n")                    \
    X(TOO_MANY_FAILOVERS, "too-many-failovers",                                                    \
      "it failed over %d times within the period; it is tried again later")                        \
    X(NO_OWNER_LEFT, "no-owner-left", "no node may and can run it now")                            \
    X(WAITS_FOR, "waits-for", "it waits for %i to be online")                                      \
    X(WAITS_FENCE, "waits-fence", "%n may still write: waiting until its watchdog has reset it")   \
    X(NOT_FENCED, "not-fenced",                                                                    \
      "%n may still write and no fence is left to try; see that it is off, then run "              \
      "'holdfast confirm-fenced %n'")                                                              \
    X(NOT_POSSIBLE, "not-possible", "%n is not a possible owner")                                  \
    X(NODE_DOWN, "node-down", "%n is down")                                                        \
    X(NODE_DRAINED, "node-drained", "%n is drained")                                               \
    X(NODE_QUARANTINED, "node-quarantined", "%n failed repeatedly and is quarantined")             \
    X(NODE_UNCLEAN, "node-unclean", "%n still cleans up after it ran there")                       \
    X(NODE_FAILED_HERE, "node-failed-here", "it failed on %n before")                              \
    X(NO_CAPACITY, "no-capacity", "%n has no room: it would be %d %% full")                        \
    X(KEPT_APART, "kept-apart", "it is kept apart from %i, which runs on %n")                      \
    X(ALREADY_THERE, "already-there", "it runs on %n already")                                     \
    X(UNKNOWN_INSTANCE, "unknown-instance", "there is no such instance")                           \
    X(UNKNOWN_NODE, "unknown-node", "there is no such node")                                       \
    X(NAME_TAKEN, "name-taken", "a node of that name is a member already")                         \
    X(CLUSTER_FULL, "cluster-full", "the cluster has as many nodes as it can have")                \
    X(IS_OFFLINE, "is-offline", "it is offline; 'holdfast online' starts it")                      \
    X(IN_TRANSITION, "in-transition", "it is being moved or started just now; try again")          \
    X(NOT_ENOUGH_NODES, "not-enough-nodes",                                                        \
      "nodes up: %d, fewer than a majority of those configured: a change could be lost; "          \
      "start more nodes or use --force")                                                           \
    X(NO_QUORUM, "no-quorum", "this node has no quorum, so nothing can be decided here")           \
    X(NOT_SYNCED, "not-synced", "this node has not yet got the cluster's state; try again")        \
    X(TOO_MANY_REQUESTS, "too-many-requests", "too many commands are under way; try again")        \
    X(CONFIG_CONFLICT, "config-conflict",                                                          \
      "the configuration was changed meanwhile by somebody else; look at it and try again")        \
    X(CONFIG_BUSY, "config-busy", "another change of the configuration is under way; try again")   \
    X(CONFIG_RUNNING, "config-running",                                                            \
      "%i must be offline for this change: 'holdfast offline' first")                              \
    X(CONFIG_MEMBERS, "config-members",                                                            \
      "nodes are added with 'holdfast join' and their addresses do not change by apply")           \
    X(UNCHANGED, "unchanged", "nothing is to be changed")                                          \
    X(INTERRUPTED, "interrupted", "the membership changed while it was being decided; try again")  \
    X(NODE_IS_UP, "node-is-up",                                                                    \
      "%n is a running member of the cluster; there is nothing to confirm")                        \
    X(STATE_DIFFERS, "state-differs",                                                              \
      "this node's state differs from the coordinator's; the daemon stops")                        \
    X(CLOCK_JUMPED, "clock-jumped",                                                                \
      "%n stood still, or its clock jumped, for %d ms; it observes before it acts")                \
    X(JOIN_NEEDS_ALL, "join-needs-all",                                                            \
      "%n is down: every node must be there when one joins, for each of them has to learn of it")  \
    X(JOIN_BUSY, "join-busy",                                                                      \
      "%n was let in and is not up yet; try again when it is, or remove it")                       \
    X(UNKNOWN_COMMAND, "unknown-command",                                                          \
      "%n, which coordinates, does not know this command: its holdfast is older than that of the " \
      "node where it was given; upgrade %n, then try again")                                       \
    X(CONFIG_UNREADABLE, "config-unreadable",                                                      \
      "holdfast on %n cannot read the configuration that was applied; install the version that "   \
      "the other nodes run on %n, then start holdfastd there")                                     \
    X(FORMAT_RAISED, "format-raised",                                                              \
      "every node speaks format %d: it is in use from now on, and older versions cannot come "     \
      "back")                                                                                      \
    X(FORMAT_TOO_NEW, "format-too-new",                                                            \
      "the cluster uses format %d, which the older holdfast on %n cannot read; install the "       \
      "version that the other nodes run on %n, then start holdfastd there")                        \
    X(FORMAT_NEEDED, "format-needed",                                                              \
      "the file has settings that an older holdfast cannot read, and it still runs on: %s; "       \
      "upgrade there, then apply the file again")                                                  \
    X(FORMAT_WAITS, "format-waits",                                                                \
      "the file has settings of a newer format, which is used once all nodes are up; missing: "    \
      "%s; start them, then apply the file again")                                                 \
    X(MAKES_ROOM, "makes-room", "it moves to make room for %i")                                    \
    X(STOPPED_FOR, "stopped-for", "it is stopped to make room for %i, which is more important")    \
    X(MOVES_ALONG, "moves-along", "it moves with %i: the two are kept together")                   \
    X(NO_ROOM, "no-room",                                                                          \
      "there is no room for it, and making some would leave out something as important")           \
    X(WAITS_ROOM, "waits-room", "%n has room for it once %i has stopped there")                    \
    X(KEPT_TOGETHER, "kept-together", "it is kept together with %i, whose place is %n")            \
    X(MATE_CANNOT, "mate-cannot", "%i, which is kept together with it, cannot run on %n")          \
    X(NOT_BEST, "not-best", "%n would do, but what needs a place fits better this way")            \
    X(STOP_HANGS, "stop-hangs",                                                                    \
      "%n cannot stop it, and without a disk nothing cuts it off there: it is started nowhere "    \
      "else until %n has stopped it")                                                              \
    X(NO_ROOM_FOUND, "no-room-found",                                                              \
      "no room was found for it in as many steps as a decision has; there may be some: 'holdfast " \
      "plan' looks longer")                                                                        \
    X(MEASURED, "measured", "%n measured it")                                                      \
    X(DISK_FULL, "disk-full", "its disk is full, so that the engine on %n could not write")        \
    X(READ_ONLY, "read-only", "its file system refused writes on %n")                              \
    X(EXHAUSTED, "exhausted", "on %n it had no connection or memory to spare for %d ms")           \
    X(CHECK_FAILED, "check-failed", "one of health.checks failed on %n for %d ms")                 \
    X(NETWORK_LOST, "network-lost",                                                                \
      "%n lost the public network, over which its clients come, and another node has it")          \
    X(NETWORK_BAD, "network-bad", "%n has no public network, over which clients come")             \
    X(COMPANION_ENDED, "companion-ended",                                                          \
      "its companion %c ended on %n, or does not start there; it is tried again")                  \
    X(COMPANION_BACK, "companion-back", "its companion %c runs again on %n")                       \
    X(COMPANION_FAILS, "companion-fails",                                                          \
      "its companion %c keeps failing on %n, and has failover: true in the file")                  \
    X(WITNESS_NEEDS_ALL, "witness-needs-all",                                                      \
      "%n is down: every node must be there when the witness changes, for each of them counts "    \
      "votes by it")                                                                               \
    X(HEARTBEAT_STOPPED, "heartbeat-stopped",                                                      \
      "%n stopped writing its heartbeat on the disk and answered on no network for %d ms, as %m "  \
      "saw")                                                                                       \
    X(WAITS_POWER, "waits-power", "%n may still write: its power is being switched off")           \
    X(POWER_BEGINS, "power-begins", "%m switches %n off")                                          \
    X(POWER_IS_OFF, "power-is-off", "%m switched %n off, and the power switch says that it is")    \
    X(POWER_WAS_OFF, "power-was-off", "%m asked the power switch: %n is off")                      \
    X(POWER_FAILED, "power-failed", "%m could not switch %n off: the fence agent failed")          \
    X(POWER_LATE, "power-late", "%m got no answer in time from the fence agent for %n")            \
    X(POWER_STILL_ON, "power-still-on",                                                            \
      "%m switched %n off, and the power switch says that it is still on")                         \
    X(POWER_RUNNER_LOST, "power-runner-lost", "%m was lost before it had switched %n off")         \
    X(POWER_ON_AGAIN, "power-on-again", "%m switches %n on again")                                 \
    X(POWER_ON_FAILED, "power-on-failed", "%m could not switch %n on again")                       \
    X(POWER_LEFT_OFF, "power-left-off", "no node could switch %n on again: switch it on by hand")  \
    X(NODE_REMOVED, "node-removed", "%n was removed from the cluster")                             \
    X(REMOVE_RUNS, "remove-runs",                                                                  \
      "%i runs on %n, or is on its way there or away; 'holdfast drain %n' first")                  \
    X(REMOVE_ONLY_OWNER, "remove-only-owner",                                                      \
      "only %n may run %i; give it other owners in the file, or take it out, and apply that")      \
    X(REMOVE_LAST, "remove-last", "%n is the only node of the cluster")                            \
    X(REMOVE_ELSEWHERE, "remove-elsewhere",                                                        \
      "%n cannot remove itself; give the command on another node")                                 \
    X(REMOVE_NO_QUORUM, "remove-no-quorum",                                                        \
      "without %n the nodes that are up would be no majority of the rest; start another one "      \
      "first")                                                                                     \
    X(REMOVE_NEEDS_ALL, "remove-needs-all",                                                        \
      "not all others are there, and each has to learn that %n is gone; start them, or use "       \
      "--force; missing: %s")                                                                      \
    X(VOTES_BUSY, "votes-busy",                                                                    \
      "another vote comes or goes just now, and they do so one at a time; try again")              \
    X(REMOVE_WITNESS, "remove-witness",                                                            \
      "one node would be left, and with the witness's vote %n alone could pass for the "           \
      "cluster; take the witness out of the file and apply that first, while both nodes are up")   \
    X(RESTARTED_UNLIMITED, "restarted-unlimited",                                                  \
      "the engine is started again on %n (failure.restarts is unlimited)")                         \
    X(FENCE_IN_DOUBT, "fence-in-doubt",                                                            \
      "%n may have come back while none of the nodes here had quorum: it counts as one that may "  \
      "still write until it is fenced again")                                                      \
    X(GOES_BACK, "goes-back", "it goes back to %n, where it ran before")                           \
    X(NODE_NO_DISK, "node-no-disk", "%n does not see its disk")                                    \
    X(NODE_NO_SERVER, "node-no-server", "%n does not have its server's program")                   \
    X(NODE_DISK_USED, "node-disk-used", "something else uses its disk on %n")                      \
    X(DISK_TAKEN, "disk-taken", "another instance has its disk")                                   \
    X(MENDED, "mended", "%n has again what it lacked")                                             \
    X(NODE_UNFIT, "node-unfit", "%n lacks something that it needs there")                          \
    X(REPAIR, "repair", "somebody works on its disk on %n")                                        \
    X(PATH_BEGINS, "path-begins",                                                                  \
      "the fence agent switches no power: %m shuts the path of %n to the disks")                   \
    X(PATH_IS_SHUT, "path-is-shut",                                                                \
      "%m shut the path of %n to the disks; it is opened when %n is back and has cleaned up")      \
    X(PATH_NO_FENCE, "path-no-fence",                                                              \
      "the fence agent only shuts the path of %n to the disks, which stops no instance without "   \
      "disks")                                                                                     \
    X(PATH_OPENS, "path-opens",                                                                    \
      "%m opens the path of %n to the disks once nothing of them is in use there")                 \
    X(PATH_IS_OPEN, "path-is-open", "%m opened the path of %n to the disks")                       \
    X(PATH_OPEN_FAILED, "path-open-failed", "%m could not open the path of %n to the disks")       \
    X(PATH_LEFT_SHUT, "path-left-shut",                                                            \
      "the path of %n to the disks is left shut: open it by hand once %n has none of them "        \
      "mounted")                                                                                   \
    X(NODE_PATH_SHUT, "node-path-shut",                                                            \
      "the path of %n to the disks is shut until it has cleaned up")                               \
    X(ENGINE_UNWELL, "engine-unwell", "the engine on %n reported an error of its own for %d ms")   \
    X(QUORUM_FORCED, "quorum-forced", "an administrator forced the quorum on %n, and gave up: %s") \
    X(OWNERS_LOST, "owners-lost",                                                                  \
      "all its possible owners were given up when the quorum was forced; any node may run it "     \
      "once it is put online")                                                                     \
    X(PATCH_BEGUN, "patch-begun", "an administrator began a patch run")                            \
    X(PATCH_PAUSED, "patch-paused",                                                                \
      "an administrator paused the patch run: no further node is begun")                           \
    X(PATCH_RESUMED, "patch-resumed", "an administrator let the patch run go on")                  \
    X(PATCH_ABORTED, "patch-aborted", "an administrator ended the patch run")                      \
    X(PATCH_DONE, "patch-done", "all nodes are patched")                                           \
    X(PATCH_SAID, "patch-said", "work of the patch run has ended on its node")                     \
    X(PATCH_OPEN, "patch-open",                                                                    \
      "a patch run is not over: see 'holdfast patch status', then resume or abort it")             \
    X(PATCH_NONE, "patch-none", "no patch run is under way")                                       \
    X(PATCH_FORMAT, "patch-format",                                                                \
      "a patch run needs this version of holdfast on all nodes; upgrade them first")               \
    X(PATCH_HOLDS, "patch-holds",                                                                  \
      "%n is being patched; wait, or end that with 'holdfast patch abort'")                        \
    X(PATCH_KEPT, "patch-kept", "%n stays drained after its update: an administrator drained it")  \
    X(PATCH_TRIES, "patch-tries", "the patch run tries it on %n, which was updated")               \
    X(PATCH_HOME, "patch-home", "the patch run brings it home to %n")                              \
    X(PATCH_UNTRIED, "patch-untried", "no instance could be moved onto %n to try it")              \
    X(PATCH_QUORUM, "patch-quorum", "without %n the others would have no quorum")                  \
    X(PATCH_NO_RESTART, "patch-no-restart", "%i might not start again if it were stopped on %n")   \
    X(PATCH_STAYS, "patch-stays", "%i did not leave %n")                                           \
    X(PATCH_VERDICT, "patch-verdict", "%n should not be taken out now")                            \
    X(PATCH_UPDATE_FAILED, "patch-update-failed", "the update of %n failed")                       \
    X(PATCH_CUT_OFF, "patch-cut-off",                                                              \
      "the update of %n was cut off, by a loss of power or a kill: it may be half done")           \
    X(PATCH_CHECK_FAILED, "patch-check-failed", "%n failed its check after the update")            \
    X(PATCH_LATE, "patch-late", "%n did not end this step within %d s; it may still be at work")   \
    X(PATCH_NOT_BACK, "patch-not-back", "%n did not come back within %d s")                        \
    X(PATCH_NOT_SERVED, "patch-not-served", "%i did not serve on %n after the update")             \
    X(COPY_SAFE, "copy-safe",                                                                      \
      "it has every commit that %i acknowledged, and each further one waits for it")               \
    X(COPY_SILENT, "copy-silent",                                                                  \
      "it does not keep up with %i, which goes on without it: it is not safe any more")            \
    X(COPY_OFFLINE, "copy-offline",                                                                \
      "it is not to run, and %i goes on without it: it is not safe any more")                      \
    X(COPY_SPARE, "copy-spare", "%i need not wait for it: it is not safe any more")                \
    X(COPY_DEFIED, "copy-defied",                                                                  \
      "a setting of %i keeps its commits from waiting for copies: it is not safe any more")        \
    X(COPY_ANEW, "copy-anew", "it cannot follow %i from where it stands, and is made anew")        \
    X(COPY_AHEAD, "copy-ahead",                                                                    \
      "it has commits that its source lost in a crash: THE DISK OF ITS SOURCE ACKNOWLEDGES "       \
      "WRITES THAT IT DOES NOT KEEP; its data is kept")                                            \
    X(COPY_FORKED, "copy-forked", "it has commits that its source has not; its data is kept")      \
    X(COPY_FOREIGN, "copy-foreign",                                                                \
      "its disk holds data with which it cannot follow its source; that is kept")                  \
    X(GIVES_WAY, "gives-way",                                                                      \
      "its disk is lost: it gives way to %i, which has every commit that it acknowledged")         \
    X(REQUESTED_PROMOTION, "requested-promotion", "an administrator asked to promote %i")          \
    X(PROMOTION_OFF, "promotion-off", "%i was lost before it could be promoted")                   \
    X(PROMOTED, "promoted",                                                                        \
      "it serves in place of %i, and has every commit that was acknowledged")                      \
    X(PROMOTED_UNSAFE, "promoted-unsafe",                                                          \
      "it serves in place of %i: an administrator accepted that commits may be missing")           \
    X(PROMOTED_IN_PLACE, "promoted-in-place", "its server on %n takes writes from now on")         \
    X(SITE_PROMOTED, "site-promoted",                                                              \
      "an administrator promoted it: it serves in place of the other site")                        \
    X(SUPERSEDED, "superseded",                                                                    \
      "%i serves in its place; its data is kept, and never serves again by itself")                \
    X(FOLLOWS_NOW, "follows-now", "%i serves in its place, and it follows that")                   \
    X(DEMOTED, "demoted", "an administrator made it a copy of the other site")                     \
    X(OTHER_SITE_SERVES, "other-site-serves",                                                      \
      "the other site was promoted, and serves; its data is kept, and never serves again by "      \
      "itself")                                                                                    \
    X(REQUESTED_ANEW, "requested-anew",                                                            \
      "an administrator asked to discard its data and copy it anew")                               \
    X(NO_COPY, "no-copy", "%i is no copy of another instance, and has none")                       \
    X(NO_SITE, "no-site", "%i has no other site (copies.site)")                                    \
    X(COPY_NOT_MADE, "copy-not-made",                                                              \
      "%i has not been copied to its end: it has nothing to serve")                                \
    X(COPY_NOT_SAFE, "copy-not-safe",                                                              \
      "%i may lack acknowledged commits: that loss has to be accepted")                            \
    X(SOURCE_SERVES, "source-serves",                                                              \
      "%i serves, and this copy may lack its commits; wait until it is safe, or 'holdfast "        \
      "offline %i' first")                                                                         \
    X(IS_PRIMARY, "is-primary", "%i is the primary: it is no copy of anything")                    \
    X(IS_KEPT, "is-kept",                                                                          \
      "the data of %i is only kept; 'holdfast recopy %i' discards it and makes a copy, 'holdfast " \
      "promote %i' serves with it")                                                                \
    X(PROMOTION_BUSY, "promotion-busy", "a copy of %i is being promoted just now; try again")      \
    X(COPY_IN_DOUBT, "copy-in-doubt",                                                              \
      "the lost nodes may have promoted a copy of it; if none has newer data, 'holdfast online "   \
      "%i', else 'holdfast promote' that one")                                                     \
    X(CONFIG_LEADER, "config-leader",                                                              \
      "%i serves for its source and the other copies, which must not be left without it; promote " \
      "one that stays, or take them out of the file, too")                                         \
    X(CONFIG_NO_PRIMARY, "config-no-primary",                                                      \
      "%i is not the primary, and needs copies.site; 'holdfast promote %i' first")                 \
    X(ASKS_SITE, "asks-other-site",                                                                \
      "it is started anew, and asks the other site before it serves")                              \
    X(SWITCHOVER_UNDONE, "switchover-rolled-back",                                                 \
      "the switchover was rolled back: %i did not confirm the primary's last log record")

enum hf_reason_code {
#define HF_REASON_ENUM(code, word, text) HF_REASON_##code,
    HF_REASONS(HF_REASON_ENUM)
#undef HF_REASON_ENUM
        HF_REASON_COUNT
};

struct hf_reason {
    uint16_t code;     /* enum hf_reason_code */
    uint8_t node;      /* %n: node slot, HF_NODE_NONE = none */
    uint8_t node2;     /* %m */
    uint16_t instance; /* %i: instance slot, HF_INSTANCE_NONE = none */
    uint64_t number;   /* %d; %s: a set of node slots */
};

/* A node that was considered and not taken, and why. */
#define HF_REJECTIONS_MAX 8u

struct hf_rejection {
    uint8_t node;
    struct hf_reason reason;
};

struct hf_spec;

struct hf_reason hf_reason_make(enum hf_reason_code code);
struct hf_reason hf_reason_node(enum hf_reason_code code, uint8_t node);

/* The stable word of a code, for JSON and tests; "unknown" for codes of newer versions. */
const char *hf_reason_word(uint16_t code);

/* Writes the sentence with names from spec filled in; always NUL-terminates; returns its length. */
size_t hf_reason_text(const struct hf_reason *reason, const struct hf_spec *spec, char *text,
                      size_t room);

#endif
