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
    X(FIRST_START, "first-start", "the instance was added to the configuration")                   \
    X(COLD_START, "cold-start",                                                                    \
      "the cluster started and the instance was not running on any node")                          \
    X(NODE_LOST, "node-lost", "%n stopped responding on all networks")                             \
    X(DAEMON_LOST, "daemon-lost",                                                                  \
      "holdfastd or corosync on %n stopped and did not restart in time, or that node is off")      \
    X(NODE_BACK, "node-back", "%n is a member of the cluster")                                     \
    X(NEW_REGIME, "new-regime", "cluster membership changed (members: %d, coordinator: %n)")       \
    X(REQUESTED_MOVE, "requested-move", "an administrator requested a move to %n")                 \
    X(REQUESTED_ONLINE, "requested-online", "an administrator brought the instance online")        \
    X(REQUESTED_OFFLINE, "requested-offline", "an administrator took the instance offline")        \
    X(DRAINED, "drained", "%n is being drained")                                                   \
    X(RESUMED, "resumed", "%n is back in service")                                                 \
    X(FAILBACK, "failback", "preferred owner %n is available again")                               \
    X(CONFIGURED, "configured", "the configuration was changed")                                   \
    X(NODE_ADDED, "node-added", "%n joined the cluster")                                           \
    X(CONFIRMED_FENCED, "confirmed-fenced",                                                        \
      "an administrator confirmed that %n can no longer write")                                    \
    X(RETRY, "retry", "the retry delay has expired")                                               \
    X(TAKES_OVER_NEXT, "takes-over-next", "%n takes over as the next preferred owner")             \
    X(TAKES_OVER_POSSIBLE, "takes-over-possible",                                                  \
      "%n takes over as a possible owner because no preferred owner is available")                 \
    X(STAYS, "stays", "the instance stays on %n, where it last ran")                               \
    X(ENGINE_EXITED, "engine-exited", "the server process on %n exited unexpectedly")              \
    X(ENGINE_SILENT, "engine-silent",                                                              \
      "the server on %n did not respond to health checks for %d ms")                               \
    X(ENGINE_START_FAILED, "engine-start-failed", "the server failed to start on %n")              \
    X(ENGINE_STUCK, "engine-stuck", "crash recovery on %n stopped making progress")                \
    X(RESTARTED_IN_PLACE, "restarted-in-place",                                                    \
      "restarting the server on %n (restart %d in the current failure period)")                    \
    X(KEY_LOST, "key-lost", "%n lost its disk reservation to another node")                        \
    X(DISK_LOST, "disk-lost", "%n lost its path to the disk")                                      \
    X(DISK_MISSING, "disk-missing", "the disk is not visible on %n")                               \
    X(NO_RESERVATIONS, "no-reservations", "the disk does not support persistent reservations")     \
    X(FOREIGN_KEY, "foreign-key", "the disk is reserved by a host outside this cluster")           \
    X(GENERATION_BEHIND, "generation-behind",                                                      \
      "the disk's SCSI reservation is newer than expected (generation %d); retrying with a "       \
      "higher generation")                                                                         \
    X(FILESYSTEM_WRONG, "filesystem-wrong",                                                        \
      "%n did not find the configured file system on the disk")                                    \
    X(FILESYSTEM_CORRUPT, "filesystem-corrupt",                                                    \
      "the file system is damaged and needs manual repair")                                        \
    X(MOUNT_FAILED, "mount-failed", "the file system could not be mounted on %n")                  \
    X(ADDRESS_FAILED, "address-failed", "the virtual IP address could not be added on %n")         \
    X(STEP_TIMED_OUT, "step-timed-out", "a start or stop operation timed out on %n")               \
    X(STEP_FAILED, "step-failed", "a start or stop operation failed on %n")                        \
    X(STOP_STUCK, "stop-stuck",                                                                    \
      "%n could not stop the instance completely; the node released its disk reservation and is "  \
      "cleaning up")                                                                               \
    X(QUORUM_LOST, "quorum-lost", "%n lost quorum and stopped the instance")                       \
    X(STOPPED_ON_OWNER, "stopped-on-owner", "the instance is no longer running on %n")             \
    X(TOO_MANY_FAILOVERS, "too-many-failovers",                                                    \
      "the instance failed over %d times within the failure period and will be retried later")     \
    X(NO_OWNER_LEFT, "no-owner-left", "no eligible node can run the instance")                     \
    X(WAITS_FOR, "waits-for", "waiting for %i to come online")                                     \
    X(WAITS_FENCE, "waits-fence",                                                                  \
      "waiting for the watchdog to reset %n, which might still be writing")                        \
    X(NOT_FENCED, "not-fenced",                                                                    \
      "%n might still be writing and no fencing method is left to try; make sure that it is "      \
      "powered off, then run 'holdfast confirm-fenced %n'")                                        \
    X(NOT_POSSIBLE, "not-possible", "%n is not a possible owner")                                  \
    X(NODE_DOWN, "node-down", "%n is down")                                                        \
    X(NODE_DRAINED, "node-drained", "%n is drained")                                               \
    X(NODE_QUARANTINED, "node-quarantined", "%n is quarantined after repeated failures")           \
    X(NODE_UNCLEAN, "node-unclean", "%n is still cleaning up after running the instance")          \
    X(NODE_FAILED_HERE, "node-failed-here", "the instance already failed on %n")                   \
    X(NO_CAPACITY, "no-capacity", "%n does not have enough capacity (it would be %d %% full)")     \
    X(KEPT_APART, "kept-apart", "the instance must not share a node with %i, which runs on %n")    \
    X(ALREADY_THERE, "already-there", "the instance is already running on %n")                     \
    X(UNKNOWN_INSTANCE, "unknown-instance", "the instance does not exist")                         \
    X(UNKNOWN_NODE, "unknown-node", "the node does not exist")                                     \
    X(NAME_TAKEN, "name-taken", "the cluster already has a node with that name")                   \
    X(CLUSTER_FULL, "cluster-full", "the cluster already has the maximum number of nodes")         \
    X(IS_OFFLINE, "is-offline", "the instance is offline; start it with 'holdfast online'")        \
    X(IN_TRANSITION, "in-transition", "the instance is being moved or started; try again later")   \
    X(NOT_ENOUGH_NODES, "not-enough-nodes",                                                        \
      "a majority of the configured nodes is not up (nodes up: %d), so the change could be lost; " \
      "start more nodes or use --force")                                                           \
    X(NO_QUORUM, "no-quorum", "this node has no quorum and cannot make changes")                   \
    X(NOT_SYNCED, "not-synced",                                                                    \
      "this node has not received the cluster state yet; try again later")                         \
    X(TOO_MANY_REQUESTS, "too-many-requests",                                                      \
      "too many commands are in progress; try again later")                                        \
    X(CONFIG_CONFLICT, "config-conflict",                                                          \
      "someone else changed the configuration in the meantime; review it and try again")           \
    X(CONFIG_BUSY, "config-busy", "another configuration change is in progress; try again later")  \
    X(CONFIG_RUNNING, "config-running",                                                            \
      "%i must be offline for this change; run 'holdfast offline' first")                          \
    X(CONFIG_MEMBERS, "config-members",                                                            \
      "apply cannot add nodes or change their addresses; add nodes with 'holdfast join'")          \
    X(UNCHANGED, "unchanged", "nothing to change")                                                 \
    X(INTERRUPTED, "interrupted",                                                                  \
      "cluster membership changed while the command was in progress; try again")                   \
    X(NODE_IS_UP, "node-is-up",                                                                    \
      "%n is a running member of the cluster and cannot be confirmed as fenced")                   \
    X(STATE_DIFFERS, "state-differs",                                                              \
      "the cluster state on this node differs from the coordinator's; holdfastd is exiting")       \
    X(CLOCK_JUMPED, "clock-jumped",                                                                \
      "%n was paused or its clock jumped by %d ms; the node waits briefly before making "          \
      "decisions")                                                                                 \
    X(JOIN_NEEDS_ALL, "join-needs-all", "%n is down, and all nodes must be up to add a node")      \
    X(JOIN_BUSY, "join-busy",                                                                      \
      "%n is still joining the cluster; wait until it is up or remove it, then try again")         \
    X(UNKNOWN_COMMAND, "unknown-command",                                                          \
      "the coordinator %n runs an older Holdfast version that does not support this command; "     \
      "upgrade %n, then try again")                                                                \
    X(CONFIG_UNREADABLE, "config-unreadable",                                                      \
      "Holdfast on %n cannot read the applied configuration; upgrade %n to the version that the "  \
      "other nodes run, then start holdfastd there")                                               \
    X(FORMAT_RAISED, "format-raised",                                                              \
      "all nodes support cluster state format %d, which is now in use; older Holdfast versions "   \
      "can no longer join")                                                                        \
    X(FORMAT_TOO_NEW, "format-too-new",                                                            \
      "the cluster uses state format %d, which Holdfast on %n is too old to read; upgrade %n to "  \
      "the version that the other nodes run, then start holdfastd there")                          \
    X(FORMAT_NEEDED, "format-needed",                                                              \
      "the file has settings that require a newer Holdfast version on: %s; upgrade those nodes, "  \
      "then apply the file again")                                                                 \
    X(FORMAT_WAITS, "format-waits",                                                                \
      "the file has settings that require a newer cluster state format, which is enabled once "    \
      "all nodes are up; start %s, then apply the file again")                                     \
    X(MAKES_ROOM, "makes-room", "the instance moves to free capacity for %i")                      \
    X(STOPPED_FOR, "stopped-for",                                                                  \
      "the instance was stopped to free capacity for %i, which has a higher priority")             \
    X(MOVES_ALONG, "moves-along",                                                                  \
      "the instance moves with %i because they must run on the same node")                         \
    X(NO_ROOM, "no-room",                                                                          \
      "no node has enough capacity without stopping an instance of equal or higher priority")      \
    X(WAITS_ROOM, "waits-room", "waiting for %i to stop and free capacity on %n")                  \
    X(KEPT_TOGETHER, "kept-together",                                                              \
      "the instance must run on the same node as %i, which is placed on %n")                       \
    X(MATE_CANNOT, "mate-cannot",                                                                  \
      "the instance must run on the same node as %i, which cannot run on %n")                      \
    X(NOT_BEST, "not-best", "%n is eligible, but another node gives a better overall placement")   \
    X(STOP_HANGS, "stop-hangs",                                                                    \
      "%n cannot stop the instance, and no disk reservation protects it; it "                      \
      "cannot start elsewhere until it has stopped on %n")                                         \
    X(NO_ROOM_FOUND, "no-room-found",                                                              \
      "the placement search reached its limit without finding enough capacity; run 'holdfast "     \
      "plan' for a longer search")                                                                 \
    X(MEASURED, "measured", "%n reported new resource measurements")                               \
    X(DISK_FULL, "disk-full", "the server on %n could not write because its disk is full")         \
    X(READ_ONLY, "read-only", "the file system became read-only on %n")                            \
    X(EXHAUSTED, "exhausted", "the server on %n was out of connections or memory for %d ms")       \
    X(CHECK_FAILED, "check-failed", "a query in health.checks failed on %n for %d ms")             \
    X(NETWORK_LOST, "network-lost",                                                                \
      "%n lost the public (client) network, which another node can still reach")                   \
    X(NETWORK_BAD, "network-bad", "%n is not reachable on the public (client) network")            \
    X(COMPANION_ENDED, "companion-ended",                                                          \
      "companion service %c exited or failed to start on %n; retrying")                            \
    X(COMPANION_BACK, "companion-back", "companion service %c is running again on %n")             \
    X(COMPANION_FAILS, "companion-fails",                                                          \
      "companion service %c keeps failing on %n and is configured with failover: true")            \
    X(WITNESS_NEEDS_ALL, "witness-needs-all",                                                      \
      "%n is down, and all nodes must be up to change the witness")                                \
    X(HEARTBEAT_STOPPED, "heartbeat-stopped",                                                      \
      "%n stopped writing its disk heartbeat and did not respond on any network for %d ms "        \
      "(detected by %m)")                                                                          \
    X(WAITS_POWER, "waits-power",                                                                  \
      "waiting for the fence device to power off %n, which might still be writing")                \
    X(POWER_BEGINS, "power-begins", "%m is powering off %n")                                       \
    X(POWER_IS_OFF, "power-is-off", "%m powered off %n, as confirmed by the fence device")         \
    X(POWER_WAS_OFF, "power-was-off",                                                              \
      "the fence device reported to %m that %n is already powered off")                            \
    X(POWER_FAILED, "power-failed", "%m could not power off %n: the fence agent failed")           \
    X(POWER_LATE, "power-late", "the fence agent for %n timed out on %m")                          \
    X(POWER_STILL_ON, "power-still-on",                                                            \
      "%m tried to power off %n, but the fence device reports that it is still on")                \
    X(POWER_RUNNER_LOST, "power-runner-lost", "%m left the cluster before it had powered off %n")  \
    X(POWER_ON_AGAIN, "power-on-again", "%m is powering %n back on")                               \
    X(POWER_ON_FAILED, "power-on-failed", "%m could not power %n back on")                         \
    X(POWER_LEFT_OFF, "power-left-off", "no node could power %n back on; power it on manually")    \
    X(NODE_REMOVED, "node-removed", "%n was removed from the cluster")                             \
    X(REMOVE_RUNS, "remove-runs",                                                                  \
      "%n runs %i or is its move or failover target; run 'holdfast drain %n' first")               \
    X(REMOVE_ONLY_OWNER, "remove-only-owner",                                                      \
      "%n is the only possible owner of %i; add other owners or remove the instance in "           \
      "cluster.yaml, then apply the file")                                                         \
    X(REMOVE_LAST, "remove-last", "%n is the only node of the cluster")                            \
    X(REMOVE_ELSEWHERE, "remove-elsewhere",                                                        \
      "%n cannot remove itself; run the command on another node")                                  \
    X(REMOVE_NO_QUORUM, "remove-no-quorum",                                                        \
      "removing %n would leave the running nodes without a majority; start another node first")    \
    X(REMOVE_NEEDS_ALL, "remove-needs-all",                                                        \
      "all other nodes must be up to remove %n; start them or use --force; missing: %s")           \
    X(VOTES_BUSY, "votes-busy",                                                                    \
      "a node or witness is being added, drained or removed; try again later")                     \
    X(REMOVE_WITNESS, "remove-witness",                                                            \
      "only one node would remain, and %n could form a separate quorum with the witness; first "   \
      "remove the witness from cluster.yaml and apply the file while both nodes are up")           \
    X(RESTARTED_UNLIMITED, "restarted-unlimited",                                                  \
      "restarting the server on %n (failure.restarts is unlimited)")                               \
    X(FENCE_IN_DOUBT, "fence-in-doubt",                                                            \
      "%n might have restarted while the rest of the cluster had no quorum, so it must be fenced " \
      "again")                                                                                     \
    X(GOES_BACK, "goes-back", "the instance returns to %n, where it last ran")                     \
    X(NODE_NO_DISK, "node-no-disk", "the instance's disk is not visible on %n")                    \
    X(NODE_NO_SERVER, "node-no-server", "the server software is not installed on %n")              \
    X(NODE_DISK_USED, "node-disk-used", "the instance's disk is in use by something else on %n")   \
    X(DISK_TAKEN, "disk-taken", "the disk belongs to another instance")                            \
    X(MENDED, "mended", "%n meets the instance's requirements again")                              \
    X(NODE_UNFIT, "node-unfit", "%n does not meet the instance's requirements")                    \
    X(REPAIR, "repair",                                                                            \
      "the instance's disk is in use outside Holdfast on %n, possibly for a repair")               \
    X(PATH_BEGINS, "path-begins",                                                                  \
      "%m is blocking storage access for %n (the fence agent does not control power)")             \
    X(PATH_IS_SHUT, "path-is-shut",                                                                \
      "%m blocked storage access for %n until %n has rejoined and cleaned up")                     \
    X(PATH_NO_FENCE, "path-no-fence",                                                              \
      "failover requires another fencing method: the agent only blocks storage access for %n, "    \
      "and the instance has no disks")                                                             \
    X(PATH_OPENS, "path-opens",                                                                    \
      "%m will restore storage access for %n once that node has stopped using the disks")          \
    X(PATH_IS_OPEN, "path-is-open", "%m restored storage access for %n")                           \
    X(PATH_OPEN_FAILED, "path-open-failed", "%m could not restore storage access for %n")          \
    X(PATH_LEFT_SHUT, "path-left-shut",                                                            \
      "storage access for %n remains blocked; restore it manually once %n has no shared disk "     \
      "mounted")                                                                                   \
    X(NODE_PATH_SHUT, "node-path-shut",                                                            \
      "storage access for %n is blocked until the node has cleaned up")                            \
    X(ENGINE_UNWELL, "engine-unwell", "the server on %n reported an internal error for %d ms")     \
    X(QUORUM_FORCED, "quorum-forced",                                                              \
      "an administrator forced quorum on %n and declared these nodes lost: %s")                    \
    X(OWNERS_LOST, "owners-lost",                                                                  \
      "all possible owners were declared lost when quorum was forced; any node can run the "       \
      "instance once you bring it online")                                                         \
    X(PATCH_BEGUN, "patch-begun", "an administrator started a patch run")                          \
    X(PATCH_PAUSED, "patch-paused", "an administrator paused the patch run before the next node")  \
    X(PATCH_RESUMED, "patch-resumed", "an administrator resumed the patch run")                    \
    X(PATCH_ABORTED, "patch-aborted", "an administrator aborted the patch run")                    \
    X(PATCH_DONE, "patch-done", "all nodes are patched")                                           \
    X(PATCH_SAID, "patch-said", "a node finished a step of the patch run")                         \
    X(PATCH_OPEN, "patch-open",                                                                    \
      "an earlier patch run is unfinished; check 'holdfast patch status', then resume or abort "   \
      "it")                                                                                        \
    X(PATCH_NONE, "patch-none", "no patch run is in progress")                                     \
    X(PATCH_FORMAT, "patch-format",                                                                \
      "some nodes run a Holdfast version that does not support patch runs; upgrade them first")    \
    X(PATCH_HOLDS, "patch-holds",                                                                  \
      "%n is being patched; wait for it to finish, or run 'holdfast patch abort'")                 \
    X(PATCH_KEPT, "patch-kept",                                                                    \
      "%n stays drained after its update because an administrator drained it")                     \
    X(PATCH_TRIES, "patch-tries", "the patch run is testing the instance on the updated node %n")  \
    X(PATCH_HOME, "patch-home", "the patch run is moving the instance back to %n")                 \
    X(PATCH_UNTRIED, "patch-untried", "no instance could be moved to %n to test the update")       \
    X(PATCH_QUORUM, "patch-quorum", "the cluster would lose quorum without %n")                    \
    X(PATCH_NO_RESTART, "patch-no-restart", "%i might not start again if it were stopped on %n")   \
    X(PATCH_STAYS, "patch-stays", "%i could not be moved off %n")                                  \
    X(PATCH_VERDICT, "patch-verdict",                                                              \
      "taking %n out of service now would put availability at risk")                               \
    X(PATCH_UPDATE_FAILED, "patch-update-failed", "the update of %n failed")                       \
    X(PATCH_CUT_OFF, "patch-cut-off",                                                              \
      "the update of %n was interrupted by a power loss or a signal and might be incomplete")      \
    X(PATCH_CHECK_FAILED, "patch-check-failed", "%n failed validation after the update")           \
    X(PATCH_LATE, "patch-late",                                                                    \
      "%n did not finish this step within %d s; the step might still be running")                  \
    X(PATCH_NOT_BACK, "patch-not-back", "%n did not rejoin the cluster within %d s")               \
    X(PATCH_NOT_SERVED, "patch-not-served", "%i failed to run on %n after the update")             \
    X(COPY_SAFE, "copy-safe", "the replica is synchronized and confirms the commits of %i")        \
    X(COPY_SILENT, "copy-silent",                                                                  \
      "the replica is not responding, so commits on %i no longer wait for it")                     \
    X(COPY_OFFLINE, "copy-offline",                                                                \
      "the replica was taken offline, so commits on %i no longer wait for it")                     \
    X(COPY_SPARE, "copy-spare", "%i no longer needs this replica to be synchronous")               \
    X(COPY_DEFIED, "copy-defied", "a setting on %i prevents commits from waiting for replicas")    \
    X(COPY_ANEW, "copy-anew",                                                                      \
      "the replica cannot resume replication from %i and is being rebuilt")                        \
    X(COPY_AHEAD, "copy-ahead",                                                                    \
      "the replica has commits that the primary lost in a crash: THE PRIMARY'S STORAGE LOSES "     \
      "ACKNOWLEDGED WRITES; the replica's data is retained")                                       \
    X(COPY_FORKED, "copy-forked",                                                                  \
      "the replica has diverged: it has commits that the primary does not have; its data is "      \
      "retained")                                                                                  \
    X(COPY_FOREIGN, "copy-foreign",                                                                \
      "the replica's disk holds data that cannot be used to replicate from the primary; the data " \
      "is retained")                                                                               \
    X(GIVES_WAY, "gives-way",                                                                      \
      "the primary lost its disk and is failing over to %i, which is synchronized")                \
    X(REQUESTED_PROMOTION, "requested-promotion",                                                  \
      "an administrator requested the promotion of %i")                                            \
    X(PROMOTION_OFF, "promotion-off", "%i became unavailable before it could be promoted")         \
    X(PROMOTED, "promoted",                                                                        \
      "the replica replaced %i as primary and has every acknowledged commit")                      \
    X(PROMOTED_UNSAFE, "promoted-unsafe",                                                          \
      "the replica replaced %i as primary; an administrator accepted that commits might be "       \
      "missing")                                                                                   \
    X(PROMOTED_IN_PLACE, "promoted-in-place", "the replica on %n was selected as primary")         \
    X(SITE_PROMOTED, "site-promoted",                                                              \
      "an administrator promoted the instance to replace the primary at the other site")           \
    X(SUPERSEDED, "superseded",                                                                    \
      "%i is now the primary; the former primary keeps its data until it can rejoin")              \
    X(FOLLOWS_NOW, "follows-now", "the former primary now replicates from %i")                     \
    X(DEMOTED, "demoted", "an administrator demoted the instance to a replica of the other site")  \
    X(OTHER_SITE_SERVES, "other-site-serves",                                                      \
      "the other site was promoted, or this one demoted; the former primary keeps its data and "   \
      "will not start automatically")                                                              \
    X(REQUESTED_ANEW, "requested-anew",                                                            \
      "an administrator requested a rebuild of the replica, which discards its data")              \
    X(NO_COPY, "no-copy", "%i is not a replica and has no replicas")                               \
    X(NO_SITE, "no-site", "%i has no other site configured (replicas.site)")                       \
    X(COPY_NOT_MADE, "copy-not-made", "%i has not finished its initial copy of the data")          \
    X(COPY_NOT_SAFE, "copy-not-safe",                                                              \
      "%i might be missing acknowledged commits; you must accept that loss to promote it")         \
    X(SOURCE_SERVES, "source-serves",                                                              \
      "the primary %i is running and this replica might be missing commits; wait until it is "     \
      "synchronized, or run 'holdfast offline %i' first")                                          \
    X(IS_PRIMARY, "is-primary", "%i is the primary, not a replica")                                \
    X(IS_KEPT, "is-kept",                                                                          \
      "%i is stopped with its data retained; run 'holdfast rebuild %i' to discard the data and "   \
      "rebuild it as a replica, or 'holdfast promote %i' to make it the primary")                  \
    X(PROMOTION_BUSY, "promotion-busy", "a replica of %i is being promoted; try again later")      \
    X(COPY_IN_DOUBT, "copy-in-doubt",                                                              \
      "the lost nodes might have promoted a replica; if a replica has newer data, run 'holdfast "  \
      "promote' on it, otherwise run 'holdfast online %i'")                                        \
    X(CONFIG_LEADER, "config-leader",                                                              \
      "%i is the current primary and its replicas depend on it; promote a replica that stays in "  \
      "the configuration, or remove the replicas too")                                             \
    X(CONFIG_NO_PRIMARY, "config-no-primary",                                                      \
      "cannot remove replicas.site while %i is not the primary; run 'holdfast promote %i' first")  \
    X(ASKS_SITE, "asks-other-site", "the other site must first confirm that it was not promoted")  \
    X(COPY_CRASH_UNSAFE, "copy-crash-unsafe",                                                      \
      "the replica stopped while it had tables that are not crash-safe, such as MyISAM tables")    \
    X(SWITCHOVER_UNDONE, "switchover-rolled-back",                                                 \
      "the switchover was rolled back: %i did not confirm that it received the primary's whole "   \
      "transaction log")                                                                           \
    X(DATA_OLDER, "data-older",                                                                    \
      "the data on %n is older than the data that the cluster last served, or was replaced")       \
    X(DATA_OLDER_ACCEPTED, "data-older-accepted",                                                  \
      "an administrator brought the instance online on %n with older or replaced data")            \
    X(COPY_NO_REPLAY, "copy-cannot-replay",                                                        \
      "the replica cannot apply the log from %i and is no longer synchronized")                    \
    X(ADOPTED, "adopted", "the existing database on %n became the primary")                        \
    X(CREATED, "created", "no node had a database, so a new one is created on %n")                 \
    X(ELECTION, "election",                                                                        \
      "the primary on %n stopped; the member with the newest data takes over")                     \
    X(COPY_REWIND, "copy-rewind",                                                                  \
      "the member discards unacknowledged changes and then replicates from %i")                    \
    X(NO_REPLICA_READY, "no-replica-ready",                                                        \
      "no eligible replica of %i is streaming and up to date")                                     \
    X(IS_GROUP, "is-replicated",                                                                   \
      "%i is a replicated instance; name one of its members, as in %i@NODE")                       \
    X(MAINTENANCE_ON, "maintenance-on", "an administrator turned maintenance mode on")             \
    X(MAINTENANCE_OFF, "maintenance-off", "an administrator turned maintenance mode off")          \
    X(IN_MAINTENANCE, "in-maintenance", "%i is in maintenance mode")                               \
    X(REQUESTED_RESTART, "requested-restart", "an administrator requested a restart")              \
    X(UPGRADE_UNFINISHED, "upgrade-unfinished",                                                    \
      "this command requires all nodes to have been upgraded to this Holdfast version")            \
    X(PROMOTED_UNPROVED, "promoted-unproved",                                                      \
      "the member is now the primary, but too few members were compared to prove that it has "     \
      "every acknowledged commit")                                                                 \
    X(COPY_COMPARE, "copy-compare",                                                                \
      "the member replicates from %i if that has all its commits; otherwise its data is "          \
      "preserved")                                                                                 \
    X(REQUESTED_FAILOVER, "requested-failover", "an administrator forced a failover")              \
    X(NEVER_PROMOTED, "never-promoted",                                                            \
      "the member of %i on %n is configured as delayed or never promoted")                         \
    X(PRIMARY_STALLED, "primary-stalled",                                                          \
      "the replicas found that the primary on %n could not serve commits")                         \
    X(OPERATION, "operation", "an administrator started an operation")                             \
    X(OPERATION_BUSY, "operation-busy", "operation %d is in progress")                             \
    X(OPERATION_ABORTED, "operation-aborted", "an administrator aborted the operation")            \
    X(OPERATION_COMMITTED, "operation-committed",                                                  \
      "operation %d has passed its point of no return")                                            \
    X(OPERATION_JOB_FAILED, "operation-job-failed", "a step of the operation failed on %n")        \
    X(OPERATION_UNAVAILABLE, "operation-unavailable", "%i is not available for the operation")     \
    X(OPERATION_FAILOVER, "operation-failover", "the primary of %i changed during the operation")  \
    X(ELECTION_ABSENT, "election-absent", "the member on %n did not report its log position")      \
    X(ELECTION_BEHIND, "election-behind", "the member on %n had received less log than %m")        \
    X(ELECTION_TIED, "election-tied",                                                              \
      "the member on %n had the same data as %m, which comes first in the order of owners")        \
    X(ELECTION_FORMER, "election-former",                                                          \
      "the member on %n had the same data as %m, which was the primary before")                    \
    X(COPY_SAME_SITE, "copy-same-site", "commits wait for a replica at another site instead")      \
    X(SITE_LEADER, "site-leader", "the member on %n now replicates from the other site")           \
    X(SITE_SWITCHOVER, "site-switchover", "an administrator switched over to the other site")      \
    X(SITE_HANDED_OVER, "site-handed-over",                                                        \
      "the other site handed over the primary role, and all its commits have arrived")             \
    X(IS_STANDBY, "is-standby", "%i is a standby of the other site")                               \
    X(PROMOTED_CONFLICT, "promoted-with-conflicts",                                                \
      "the replica replaced %i as primary although its rows conflict with the log, so it might "   \
      "lack acknowledged changes")                                                                 \
    X(ELECTION_CONFLICT, "election-conflict",                                                      \
      "the member on %n has skipped changes, or has rows that conflict with them")                 \
    X(PRIMARY_SHUT_DOWN, "primary-shut-down", "the server on %n was shut down outside Holdfast")   \
    X(REPLICA_BACKLOG, "replica-backlog", "the replica on %n needs %d s or more to apply its log") \
    X(COPY_DRIFTED, "copy-drifted",                                                                \
      "the replica has skipped or cannot apply changes from %i, so its data is set aside")         \
    X(CERTIFICATE_REJECTED, "certificate-rejected", "clients reject the certificate on %n")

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

/* The number of a PROMOTED_UNSAFE that needed no `--lose`. */
#define HF_NO_LOSS_STATED 1u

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
