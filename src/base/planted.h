/*
 * planted.h - faults that the simulator must find.
 *
 * A checker that never bites proves nothing. The build for sim/planted defines HF_PLANTS, and each
 * HF_PLANTED(NAME) in the code becomes a fault that can be switched on; everywhere else it is false
 * and the compiler removes it. A name that the list does not have does not compile.
 */
#ifndef HF_BASE_PLANTED_H
#define HF_BASE_PLANTED_H

/* X(NAME, within, "what goes wrong"): the checkers find it within so many seeds; 0 = a world that
 * is made for it does (sim/planted.c), or a saved case (sim/cases). */
#define HF_PLANTS_LIST(X)                                                                          \
    X(KEY_LOSS_IGNORED, 500, "a node whose key was taken does not clear up")                       \
    X(MOUNT_WITHOUT_KEY, 50, "the file system is mounted without the reservation")                 \
    X(DECIDE_WITHOUT_QUORUM, 500, "decisions are made without quorum")                             \
    X(SERVE_WITHOUT_QUORUM, 500, "a node without quorum serves on")                                \
    X(ACK_BEFORE_SYNC, 2000, "a decision is acknowledged before it is synced")                     \
    X(ONE_COPY_ENOUGH, 2000, "one copy of a decision is enough")                                   \
    X(GENERATION_REUSED, 100, "a new owner gets the old generation")                               \
    X(ANY_STATE_NEWEST, 500, "any member's state counts as the newest")                            \
    X(OWNER_WITHOUT_REASON, 50, "an owner is chosen without a reason")                             \
    X(MOVED_ON_AT_ONCE, 100, "an instance is moved on as soon as it is online")                    \
    X(HASH_WRONG, 500, "the hash is not that of the state")                                        \
    X(APPLIED_DIFFERENTLY, 500, "members apply a change differently")                              \
    X(HALF_SNAPSHOT, 200, "a joiner gets half a snapshot")                                         \
    X(UNSEEN_HAS_NO_DUTY, 0, "what could not be inspected need not stop without quorum")           \
    X(UNSEEN_WAITED_FOR, 0, "with quorum an inspection is waited for without end")                 \
    X(UNSEEN_BEFORE_ITS_TURN, 0, "an inspection is given up while others before it answer")        \
    X(UNSEEN_OTHERS_FIRST, 0, "without quorum, what others own is given up before its turn")       \
    X(UNSEEN_FEEDS_WATCHDOG, 0, "what could not be inspected does not count for the watchdog")     \
    X(RESTART_PUTS_OFF, 0, "each new daemon has the whole time to stop anew")                      \
    X(DOUBT_IGNORED, 0, "a step in doubt is taken for one that did nothing")                       \
    X(ADDRESS_LEFT, 100, "the address is not removed")                                             \
    X(ANSWER_BEFORE_DURABLE, 3000,                                                                 \
      "a command is answered when it is decided, not when it is durable")                          \
    X(LOW_PRIORITY_FIRST, 2000, "low priority goes first")                                         \
    X(OWNER_NOT_AWAITED, 2000, "an owner without reservation is not waited for")                   \
    X(KEY_RELEASED, 5000, "the reservation is given up after a clean stop")                        \
    X(REGIME_OF_TOO_FEW, 3000, "a regime is opened by too few")                                    \
    X(VOTE_NOT_DURABLE, 0, "votes are added without waiting for the last one to be durable")       \
    X(JOIN_NOT_KNOWN, 1000, "a node is let in that others do not know of")                         \
    X(JOIN_BEFORE_DROPPED, 0, "a node gets the ID of a removed node that is still in the ring")    \
    X(MOVE_JOINS_DISPLACED, 0, "an instance moves to a member of its group that is being stopped") \
    X(OLD_FORMAT_HIDES_STALL, 0, "before format 5, only a voter can report a blocked primary")     \
    X(CLOCK_BACK_PUTS_OFF, 0, "a clock that goes back puts off what was promised")                 \
    X(CLOCK_AHEAD_SHORTENS, 0, "a clock that runs ahead shortens the wait for a fence")            \
    X(TIME_STANDS_STILL, 2000, "history waits for a clock that ran ahead")                         \
    X(REQUEST_FORGOTTEN, 1000, "a command that the membership's change caught is forgotten")       \
    X(COMEBACK_UNANSWERED, 3000,                                                                   \
      "a member that begins anew without having been seen to leave gets no answer")                \
    X(PROGRESS_IGNORED, 2000, "progress does not excuse silence")                                  \
    X(LEVELS_COUNT_ALL, 2000, "every level counts everything")                                     \
    X(FULL_DISK_RESTARTED, 3000, "a full disk is met by one start after the other")                \
    X(QUARANTINE_IGNORED, 2000, "a quarantined node is given instances")                           \
    X(LAST_NODE_QUARANTINED, 0, "the last node that carries anything is quarantined")              \
    X(NETWORKS_NOT_COMPARED, 3000,                                                                 \
      "a node without public network is given nothing, whatever the others have")                  \
    X(ENGINE_BEFORE_COMPANIONS, 1000, "the engine is stopped before its companions")               \
    X(EVERY_COMPANION_MOVES, 2000, "every companion that fails moves its instance")                \
    X(FENCE_FAILURE_BELIEVED, 3000, "a fence agent that failed is believed all the same")          \
    X(PATH_OPENED_AT_ONCE, 0, "a path that was shut is opened as if its node had been reset")      \
    X(PATH_OPENED_UNCLEAN, 0, "a node opens its path before it has cleaned up")                    \
    X(ARRAY_FENCES_NFS, 0, "a reservation or a disabled storage port counts as a fence for NFS")   \
    X(HUNG_NFS_RESTARTED, 0, "a server is restarted in place although its NFS mount hangs")        \
    X(CANCELLED_OFF_FORGOTTEN, 0, "a node that rejoins during its power-off is left off")          \
    X(HUNG_NFS_KEPT, 0, "a node that cannot unmount NFS blocks the failover indefinitely")         \
    X(STUCK_NOT_FENCED, 0, "a node that cannot release a disk is not powered off")                 \
    X(STUCK_OUTRANKS, 0, "a hung stop resets a node that runs a more important instance")          \
    X(MAINTENANCE_SUPERVISED, 0, "a server that is stopped in maintenance mode has failed")        \
    X(MAINTENANCE_UNFENCED, 0, "a server in maintenance mode keeps running without quorum")        \
    X(MANUAL_PRIMARY_TRUSTED, 0, "replicas of a manually started primary stay synchronized")       \
    X(NO_FAILSAFE, 0, "a replicated primary stops when only Corosync has failed")                  \
    X(FAILSAFE_UNPROVED, 0, "a primary without quorum serves after its replicas have left")        \
    X(FAILSAFE_IN_MINORITY, 0, "a primary without quorum serves beside a separate majority")       \
    X(FAILSAFE_ALONE, 0, "a primary that waits for no replica serves without quorum")              \
    X(FAILSAFE_PROMISE_EXPIRES, 0, "a daemon restart in failsafe mode resets the node")            \
    X(REPLICA_RESETS_NODE, 0, "the watchdog resets a node whose replica is slow to stop")          \
    X(ELECTED_WITHOUT_REPLAY, 0, "a replica that cannot apply its log wins an election")           \
    X(CONFLICT_ELECTED, 0, "a replica with a conflict wins over one that can apply the change")    \
    X(ELECTED_WHILE_APPLYING, 0, "a replica wins before it has reached a conflict in its backlog") \
    X(CONFLICT_AWAITS_NOBODY, 0, "a change is skipped although the former primary is starting")    \
    X(CONFLICT_PROVED, 0, "a promotion that skips a change counts as proved")                      \
    X(CONFLICT_IGNORES_SPARE, 0, "a change is skipped although a replica outside the rule has it") \
    X(SWITCHOVER_TO_SKIPPED, 0, "a switchover promotes a replica that has skipped changes")        \
    X(SHUTDOWN_TRUSTED, 0, "a primary that was shut down by hand is left out of the election")     \
    X(REPAIR_BLOCKS_COMMITS, 0, "a drifted replica is rebuilt although commits need it")           \
    X(REPAIRS_TOGETHER, 0, "all drifted replicas are rebuilt at the same time")                    \
    X(REPAIR_REPEATS, 0, "a replica is rebuilt after each return of its apply error")              \
    X(REPAIR_NEVER_BEGINS, 0, "a drifted replica waits for an administrator")                      \
    X(SHARED_LOSS_PROMOTED, 0, "on shared disks, a replica that lost relay log is promoted")       \
    X(BROKEN_REPLICA_SWAPPED, 0, "a replica that cannot apply its log yields to a worse one")      \
    X(STALLED_REELECTED, 0, "a stalled primary wins the election because a replica is slow")       \
    X(UNREACHED_PRIMARY_REELECTED, 0, "a primary with a blocked port wins its own election")       \
    X(DAMAGED_VOTE_PROVES, 0, "the vote of a replica that has lost log proves an election")        \
    X(DAMAGED_VOTE_REPLACES, 0, "a replica that has lost log replaces a blocked primary")          \
    X(LOST_PROMOTION_DENIED, 0, "a primary that has lost its last record counts as stopped")       \
    X(STRAY_COMMIT_DATES_STALL, 0, "an outage counts from a commit that was never acknowledged")   \
    X(ABSENT_VOTER_DATES_STALL, 0, "an outage counts from the return of a voter")                  \
    X(IDLE_VOTER_OBJECTS, 0, "a voter without a session or commits prevents a failover")           \
    X(IDLE_VOTER_IGNORED, 0, "an idle primary is deposed although a voter reaches its port")       \
    X(SHUT_DOWN_AWAITED, 0, "a promotion waits for a node that has stopped its member and daemon") \
    X(OBSERVER_RESTARTS, 0, "each decision makes a primary forget which replicas are silent")      \
    X(UNTESTED_BLAMES, 0,                                                                          \
      "a primary that fails its own test drops the replica that could replace it")                 \
    X(SUCCESSOR_DROPPED, 0, "a primary that all replicas have lost drops its last voter")          \
    X(UNTESTED_OBSERVER_DEPOSES, 0, "replicas that are no better than their primary depose it")    \
    X(SUSPENSION_AWAITS_COROSYNC, 0, "an isolated primary runs until its node has lost quorum")    \
    X(SUSPENSION_NEEDS_DAEMON, 0, "an isolated primary runs while its daemon is down")             \
    X(CLOSED_LINK_RESUMES, 0, "a suspended primary resumes when its replica is promoted")          \
    X(RECOVERED_LINK_IGNORED, 0, "only the daemon can end a suspension")                           \
    X(OBJECTIONS_IGNORED, 0, "a node that only some members reach keeps disturbing the ring")      \
    X(MEMBERS_IGNORE_IN_TURN, 0, "a node stays excluded after the repair of its links")            \
    X(OLD_LINKS_TRUSTED, 0, "a node acts on links that it read before the ring was disturbed")     \
    X(RETURNING_NODE_IGNORED, 0, "a node is ignored while its links are still coming up")          \
    X(STRANDED_PRIMARY_STAYS_OUT, 0, "a partial partition keeps the only possible primary down")   \
    X(SLOW_START_IS_STALL, 0, "a primary is deposed as soon as a slow restart has finished")       \
    X(FUTILE_FAILOVER, 0, "members that cannot reach each other depose one primary after another") \
    X(STOP_UNPREPARED, 0, "a planned stop begins before its checkpoint is written")                \
    X(SLOW_STOP_ABORTED, 0, "the coordinator gives up a stop that makes progress")                 \
    X(ARCHIVER_AWAITED, 0, "a switchover waits for the former primary's archiver")                 \
    X(BACKLOG_ELECTED, 0, "an election ignores the log that a replica has yet to apply")           \
    X(SWITCHOVER_TO_BACKLOG, 0, "a switchover stops the primary for a replica with a backlog")     \
    X(UNOBSERVED_DISK_HANGS, 0, "a primary that refuses its observers keeps a hung disk for long") \
    X(UNOBSERVED_DISK_FILLS, 0, "a primary that refuses its observers keeps a full disk for long") \
    X(FULL_DISK_IS_NO_OUTAGE, 0, "an outage omits the detection of an unobserved full disk")       \
    X(HUNG_VOTER_STAYS, 0, "a frozen replica keeps its vote, and blocks the next election")        \
    X(STALL_IGNORED, 0, "a primary that runs but cannot commit is not replaced")                   \
    X(ONE_OBSERVER_DEPOSES, 0, "one replica with a broken link deposes the primary")               \
    X(NO_BACKOFF, 0, "repeated failures do not delay a failover or a readmission")                 \
    X(RECOVERY_IS_NO_OUTAGE, 0, "an outage omits a crash recovery that failed")                    \
    X(EXIT_BEGINS_OUTAGE, 0, "an outage omits the silence before the exit of a server")            \
    X(FAULTY_VOUCHES, 0, "a failed replica's last report shows a lost primary as available")       \
    X(MINORITY_RELEASES, 0, "a lost replica counts as released, although no majority can do so")   \
    X(CUT_OFF_PRIMARY_SERVES, 0, "a primary without its public network counts as available")       \
    X(UNRECORDED_LOSS_SERVES, 0, "an owner counts as serving until its loss is recorded")          \
    X(BROKEN_STAYS_RELEASED, 0, "commits wait although a drifted, released replica could confirm") \
    X(OLDER_VOTER_STAYS, 0, "a replica with older data keeps its vote, and never starts")          \
    X(OLDER_SUBSTITUTES, 0, "a replica with older data replaces a drained one that works")         \
    X(ADOPTED_NEEDS_NOBODY, 0, "an adopted primary is available without its replicas")             \
    X(NON_VOTER_STALL_IGNORED, 0, "a stalled primary without a voter counts as available")         \
    X(NON_VOTER_EXCUSED, 0, "commits wait for a silent replica that could not take over")          \
    X(LOCKED_OUT_VOTER_OBJECTS, 0, "a voter that cannot log in keeps a stalled primary")           \
    X(FULL_PRIMARY_KEPT, 0, "a primary with a full disk stays if its predecessor's was full too")  \
    X(RECOPY_WITHOUT_PRIMARY, 0, "recopy discards a replica after the primary's node was lost")    \
    X(SHUTDOWN_MOVE_CONTINUED, 0, "a cold start continues a move that the shutdown interrupted")   \
    X(PATH_FENCES_ALL, 0, "a shut path counts as a fence of an instance without disks")            \
    X(PREEMPT_IS_FENCE, 0, "PREEMPT without ABORT counts as a fence")                              \
    X(WATCHDOG_AS_STATED, 0, "a watchdog that takes longer is waited for as long as stated")       \
    X(FORMAT_TOO_SOON, 300, "a newer format is put in use before every node speaks it")            \
    X(NEWER_FIELDS_WRITTEN, 1000, "newer fields are written in the older format")                  \
    X(NEWER_FIELDS_COUNT, 1000, "what only newer members knew counts when a format is put in use") \
    X(TOO_OLD_GOES_ON, 1000, "a daemon that is too old for the format in use goes on")             \
    X(SETTINGS_LOST, 1000, "settings that the format in use cannot say are accepted, and lost")    \
    X(SIZE_NOT_RESTORED, 3000, "an engine does not get back its full size")                        \
    X(CHECKPOINT_CUT, 100, "a checkpoint of the event log lacks what runs on the node")            \
    X(EQUAL_IS_STOPPED, 3000, "what runs is stopped for something as important")                   \
    X(OPTIMISER_NOT_ASKED, 500, "the optimiser is never asked")                                    \
    X(ROOM_NOT_FREE, 500, "a place is taken before it is free")                                    \
    X(ROOM_WASTED, 500, "some of the room is never used")                                          \
    X(APART_ONE_WAY, 1000, "apart_from binds only the one that states it")                         \
    X(GROUP_NOT_LOOKED_FOR, 1000, "the group's place is not looked for")                           \
    X(WINDOW_IGNORED, 1000, "failback does not wait for its window")                               \
    X(WITNESS_TAKEN_LATE, 0,                                                                       \
      "whoever registered late may take the witness away from who votes with it")                  \
    X(WITNESS_COUNTS_EARLY, 0, "what the witness does not have yet counts as if it stood there")   \
    X(WITNESS_TERM_IGNORED, 0, "who gets the witness after others decides in no later epoch")      \
    X(WITNESS_NOT_LOOKED_AT, 0, "what stands on the witness is not looked at")                     \
    X(WITNESS_BEFORE_DISK, 0, "the witness is given what the node's own disk does not have yet")   \
    X(WITNESS_NOT_ASKED, 0, "one of two nodes that speaks alone does not ask the witness")         \
    X(WITNESS_SHARED, 500, "a node votes with the witness while others are registered on it")      \
    X(STALL_IS_DEATH, 1000, "an owner whose disk stalls is taken for dead although it answers")    \
    X(CUT_OFF_IS_DEATH, 1000, "an owner that is cut off is taken for dead although it writes")     \
    X(REST_IS_SILENCE, 0, "a heartbeat that rests is taken to stand still")                        \
    X(LEAD_NOT_FOLLOWED, 0, "of a heartbeat that rests only its own block tells")                  \
    X(LEAD_STALLS_ALONE, 0, "heartbeats go on resting although the one that leads has stalled")    \
    X(ONE_LEAD_FOR_ALL, 0, "one heartbeat leads also those that another node watches")             \
    X(STALL_USES_PATIENCE, 0, "the patience passes while only the disk is silent")                 \
    X(PAUSE_IS_DEATH, 0, "a virtual machine that stands still for a moment is taken for dead")     \
    X(HEIR_IMPATIENT, 0, "the next in line begins before the owner's patience is over")            \
    X(RING_LOSS_IS_DEATH, 0, "a pause that corosync does not bear is taken for a death")           \
    X(RECOVERY_IGNORED, 0, "a long recovery is begun as readily as a short one")                   \
    X(PAUSES_FORGOTTEN, 0, "a machine that stood still before is taken for dead again")            \
    X(NEIGHBOUR_UNBOUNDED, 0, "a stated recovery time waits for the patience of another")          \
    X(STANDBY_NOT_AWAITED, 0, "a node that runs nothing is lost within a stated patience")         \
    X(EVERY_PAUSE_AWAITED, 0, "a pause is waited for that costs more than a takeover")             \
    X(EARLY_NEVER_ENDS, 1000, "what was begun early goes on, whatever is decided")                 \
    X(SILENCE_IS_NO_PATH, 1000,                                                                    \
      "an owner whose heartbeat has ended is taken for one without its disk")                      \
    X(PAUSE_IS_NO_PATH, 0, "a daemon reports its own pause as a disk that does not answer")        \
    X(PAUSES_HIDE_NO_PATH, 0, "a daemon that is always late never reports its silent disk")        \
    X(HEIR_NOT_ASKED, 0, "an heir is not asked whether it has begun")                              \
    X(OTHER_DISK_IGNORED, 5000,                                                                    \
      "who is silent on one disk is switched off, although it writes to another")                  \
    X(HEIR_WITHOUT_FENCE, 3000, "an heir begins although the fence agent failed")                  \
    X(MEASURED_IGNORED, 1000, "what was measured does not count")                                  \
    X(FULL_SIZE_ALWAYS, 2000, "room is looked for at full size, whatever is degraded")             \
    X(REMOVAL_NOT_DURABLE, 0,                                                                      \
      "votes are taken away without waiting for the last change to be durable")                    \
    X(REMOVED_UNHEARD, 0, "a node that was removed leaves although nobody else heard of it")       \
    X(PAIR_LEFT_EARLY, 0, "one of two is removed, and the witness does not have to know")          \
    X(SLOT_OF_THE_LOST, 0, "who comes for the lost one of two nodes passes for that one")          \
    X(SECOND_COUNTS_EARLY, 0,                                                                      \
      "a second node's and the witness's vote count before the first knows")                       \
    X(SECOND_UNTRIED, 0, "a second node gets its vote while the witness takes no writes")          \
    X(LIST_FORGOTTEN, 0, "a daemon that starts anew takes nobody for listed in corosync.conf")     \
    X(RELOAD_UNCONFIRMED, 1000, "Corosync reloads while a member still lists a removed node")      \
    X(OTHER_USE_IGNORED, 0, "a newer state of another use of the witness disk says nothing")       \
    X(REMOVED_GOES_ON, 1000, "a node that was removed goes on")                                    \
    X(HALF_KNOWS_ALL, 0, "half of the cluster does not doubt what it knows of the other half")     \
    X(MENDED_IGNORED, 0, "what a node has again does not bring back what could run nowhere")       \
    X(REPAIR_IGNORED, 0, "what could run nowhere is tried again while somebody repairs its disk")  \
    X(CONTROLLER_IS_LOSS, 0, "an array that changes its controller counts as lost")                \
    X(FIRST_BACK_TAKES, 0, "who finds the array again first takes what the others run")            \
    X(DISK_RETRY_LATE, 0, "a disk that was away for a moment is tried again after a minute")       \
    X(RESUME_NOT_AWAITED, 0, "the first node to resume after a full shutdown gets everything")     \
    X(COLD_START_OVERWRITTEN, 0, "a late node with a newer state hides the cold start")            \
    X(BOOT_DISK_FAILS, 0, "a start fails on a disk that is still appearing after a cold start")    \
    X(BOOT_DISK_NOT_AWAITED, 0, "the first node to see its disks gets everything")                 \
    X(STOP_BLAMED_ON_ONLINE, 0, "the history explains a shutdown's stop by a start request")       \
    X(RETRY_LATE, 0, "what could run nowhere is tried again only after the whole time")            \
    X(LACKS_IGNORED, 500, "a node that said it has no disk for it is given an instance")           \
    X(SLIP_IGNORED, 0, "what would not start again is stopped to go back to a better owner")       \
    X(STOP_NOT_RESUMED, 0, "a new daemon kills what the last one was stopping in order")           \
    X(SICKNESS_NOT_COUNTED, 0, "what answers and is not well is moved without a limit")            \
    X(AFTER_FORGOTTEN, 500, "what starts after others is taken over at once with them")            \
    X(FORCE_KEEPS_TAG, 0, "the survivors of a forced quorum only have a higher generation")        \
    X(FORCE_TAKES_WANTED, 0, "a forced quorum leaves the disks of what is offline")                \
    X(FORCE_FROM_OLDER, 0, "a quorum is forced although another survivor has a newer state")       \
    X(FORCE_FORGOTTEN, 0, "that the quorum was forced is not in the journal")                      \
    X(FENCED_GOES_ON, 0, "a node that knows of a forced quorum goes on with the old majority")     \
    X(PATCH_BESIDE_LOSS, 0, "a node is patched while another one is down")                         \
    X(PATCH_UNDRAINED, 0, "a node is updated before its instances have left")                      \
    X(PATCH_NOT_DURABLE, 0, "an update begins before a majority holds its order")                  \
    X(PATCH_TWICE, 0, "an update begins while an earlier one still runs")                          \
    X(PATCH_CUT_UNNOTICED, 0, "an update that was cut off is begun again unasked")                 \
    X(PATCH_FAILURE_IGNORED, 0, "a patch run goes on after a failed update")                       \
    X(PATCH_NO_CANARY, 0, "the next node is patched before one has served")                        \
    X(PATCH_BROKEN_SERVES, 0, "a node on which the canary failed stays in service")                \
    X(PATCH_WAITS_FOR_EVER, 0, "a node that never returns is waited for without end")              \
    X(PATCH_NOT_HOME, 0, "instances stay where a patch run left them")                             \
    X(PATCH_RESUMED_EARLY, 0, "a node can be resumed amid its update")                             \
    X(CLEAN_NOT_TOLD, 200, "a node does not say that it has removed what it found")                \
    X(SAFE_BEFORE_AWAITED, 0, "a copy is safe before its primary waits for it")                    \
    X(SAFE_BEFORE_DURABLE, 0, "a copy is safe before a majority knows that it is waited for")      \
    X(OUT_BEFORE_DURABLE, 0,                                                                       \
      "a primary is let off a copy before a majority knows that it is not safe")                   \
    X(OLD_PROOF_COUNTS, 0, "what a primary said of an earlier safe set counts")                    \
    X(START_WAITS_FOR_NONE, 0, "a primary waits for its copies only some time after its start")    \
    X(EARLY_TRUSTS_STATE, 0,                                                                       \
      "who begins early waits only for the copies that it knows to be safe")                       \
    X(DELAYED_KEEPS_NODE, 0, "a delayed copy keeps the node that a required one needs")            \
    X(COPY_MOVES_PRIMARY, 0, "a primary is moved to make room for its copy")                       \
    X(FEW_TRUST_STATE, 0,                                                                          \
      "too few to know the newest state wait only for the copies safe in theirs")                  \
    X(PROMOTED_FOLLOWS, 0, "a server that may already be promoted gets a replica's settings")      \
    X(MISSED_RING_IGNORED, 0, "a node that missed a ring trusts its old list of members")          \
    X(ANY_COPY_PROMOTED, 0, "a copy that is not safe is promoted by itself")                       \
    X(SOURCE_NOT_STOPPED, 0, "a copy is promoted while its source is still reached")               \
    X(LOST_SOURCE_NOT_AWAITED, 0,                                                                  \
      "a copy is promoted while its source's lost node may still serve")                           \
    X(PROMOTED_BEFORE_DURABLE, 0,                                                                  \
      "a copy takes writes before a majority knows that it was promoted")                          \
    X(AHEAD_MADE_ANEW, 0, "a copy that has what its source lost is made anew")                     \
    X(PROMOTED_UNASKED, 0, "a promotion that outlasts a cold start does not ask the other site")   \
    X(SAFE_WITHOUT_REPLAY, 0, "a replica that cannot replay stays synchronized")                   \
    X(NAMED_BEFORE_LEFT, 0, "a spare copy is named while commits wait for a silent one")           \
    X(CANCEL_RELEASES, 0, "a cancelled commit wait releases a required replica")                   \
    X(CRASH_RELEASES, 0, "a required replica with damaged tables is no longer waited for")         \
    X(CRASHED_STAYS_SAFE, 0, "a crashed replica with MyISAM tables counts as synchronized")        \
    X(SITE_NOT_ASKED, 0, "a site serves after a cold start without a word of the other one")       \
    X(OUTAGE_NOT_DOUBTED, 0, "a site serves after a long outage without asking the other site")    \
    X(OLD_REPORT_SERVES, 0, "a report from before a loss of quorum hides a site's outage")         \
    X(CHOICE_DOUBTED, 0, "a site that an administrator promoted waits for the other site")         \
    X(FAILOVER_DOUBTED, 0, "a slow failover waits for an unreachable standby")                     \
    X(OFFLINE_NOT_DOUBTED, 0, "an offline site starts without asking the other site")              \
    X(SITE_BY_CLOCK, 0, "the wall clock decides which site was promoted later")                    \
    X(SITE_BY_DATABASE, 0, "sites are comparable only while they have the same database")          \
    X(SITE_ONLY_ASKS, 0, "a primary ignores what the other site tells it")                         \
    X(SITE_ONE_ANSWER, 0, "one server's answer speaks for its site")                               \
    X(SITE_DIVERGED_WAITS, 0, "a standby that has diverged never accepts an offer")                \
    X(OPERATION_BESIDE_PAIR, 0, "a restore relies on stopping a replica that is lost too")         \
    X(SITE_TERM_MISSED, 0, "a standby in maintenance mode records no term")                        \
    X(SITE_NEEDS_DAEMON, 0, "nobody asks the other site for a primary without a daemon")           \
    X(SITE_ANY_STANDBY, 0, "a standby that the other site does not list accepts its offer")        \
    X(SITE_REPLICAS_STAY, 0, "replicas keep a superseded primary in failsafe mode")                \
    X(UNOBSERVED_PRIMARY_DEPOSED, 0, "a primary is deposed while no replica can be observed")      \
    X(NO_QUORUM_WAIT, 0, "a primary that cannot commit stops after a short loss of quorum")        \
    X(COMMITTING_PRIMARY_WAITS, 0, "a primary that can commit waits for quorum")                   \
    X(WAITING_ADDRESS_STAYS, 0, "a primary keeps its address while it waits for quorum")           \
    X(WAITING_NOT_AWAITED, 0, "a manual promotion ignores a primary that waits for quorum")        \
    X(NEEDLESS_FAILOVER_REPEATS, 0, "every pause of the primary causes a failover")                \
    X(SUCCESSOR_ALONE_HURRIES, 0, "a pause causes a failover to a member that cannot commit")      \
    X(STALE_NODE_ASSESSES, 0, "a node with an old state denies that another primary commits")      \
    X(GREEN_WITHOUT_EVIDENCE, 0, "a primary counts as serving although its node has not reported") \
    X(ADVICE_STOPS_REPAIR, 0, "the advice is to stop the replica that is being rebuilt")           \
    X(ADVICE_FORCES_AT_ONCE, 0, "the advice is to force a command while a majority returns")       \
    X(SWITCHOVER_UNREACHED, 0, "a drain chooses a replica that another one cannot connect to")     \
    X(ADVICE_PROMOTES_BUSY, 0, "the advice is to promote a replica that has not detached")         \
    X(ADVICE_ENDS_ELECTION, 0, "the advice is to promote while a voter recovers")                  \
    X(UNTRUSTED_ELECTED, 0, "an election ignores that clients reject a candidate's certificate")   \
    X(UNTRUSTED_STAYS, 0, "a primary whose certificate clients reject keeps its role")             \
    X(SWITCHOVER_UNTRUSTED, 0, "a drain or failback chooses a member with a bad certificate")      \
    X(UNREACHED_ELECTED, 0, "an election ignores that a candidate cannot be reached")              \
    X(SITE_BELIEVES_OUTSIDER, 0, "a promoted third cluster stops the primary")                     \
    X(SITE_LEADER_BY_NUMBER, 0, "a former standby leader counts as much as its site's primary")    \
    X(OPERATION_BESIDE_FROZEN, 0, "a restore assumes that a silent primary has stopped")           \
    X(SITE_FOLLOWS_DEPOSED, 0, "a standby follows a former leader whose daemon is down")           \
    X(SITE_BOOT_DISPLACES, 0, "a site that was down starts beside a running primary")              \
    X(SITE_UNFOLLOWED_YIELDS, 0, "a newly promoted site yields to one that has only booted")       \
    X(SITE_ONLY_LEADERS, 0, "a primary's replicas do not watch the other site for it")             \
    X(SITE_YIELD_UNTOLD, 0, "a yield outside the cluster is never reported")                       \
    X(OPERATION_AWAITS_SITE, 0, "an undo waits without end for the other site")                    \
    X(OPERATION_BESIDE_PRIMARY, 0, "a restore ignores a lost primary that commits alone")          \
    X(SITE_FAILSAFE_STAYS, 0, "a superseded primary keeps running without quorum")                 \
    X(CUT_OFF_LEADER_STAYS, 0, "a leader without a route to the other site stays the leader")      \
    X(OFFER_BEFORE_DURABLE, 0, "a site offers the primary role before its demotion is durable")    \
    X(DEMOTED_NOT_LEADER, 0, "the only member with the last commits does not make the offer")      \
    X(LOSS_PROVED, 0, "a promotion that lost commits lets the other site rewind")                  \
    X(OFFER_STAYS, 0, "a site keeps offering the primary role after the other site took it")       \
    X(STANDBY_LEADER_STAYS, 0, "a standby keeps a leader that has failed")                         \
    X(LAST_STANDBY_COPY_ERASED, 0, "a standby erases its last data for a rebuild")                 \
    X(SWITCHOVER_UNVERIFIED, 0, "a switchover promotes a replica that lacks the last record")      \
    X(SWITCHOVER_UNATTACHED, 0, "a switchover begins before a restarted replica has connected")    \
    X(CREATED_UNSURVEYED, 0, "a database is created before every node has reported its data")      \
    X(ANY_MEMBER_ELECTED, 0, "a member that is not synchronized is elected")                       \
    X(ONE_VOTE_ELECTS, 0, "one detached voter decides an election under quorum commit")            \
    X(ADDED_BEFORE_DURABLE, 0, "a new voter confirms commits before its vote is durable")          \
    X(RELEASED_UNPROVED, 0, "a voter is removed before the others have its commits")               \
    X(LAGGING_STAYS_SAFE, 0, "a lagging voter stays synchronized after an election")               \
    X(ASYNCHRONOUS_AWAITED, 0, "commits wait for an asynchronous member")                          \
    X(REWOUND_WITHOUT_PROOF, 0, "a member is rewound after an unproved promotion")                 \
    X(LATER_PROOF_COUNTS, 0, "a proved promotion hides an earlier unproved one")                   \
    X(FURTHEST_IGNORED, 0, "an election ignores how much log the members have")                    \
    X(RESTARTED_TRUSTED, 0, "a restarted member is elected without a comparison")                  \
    X(CRASHED_PRIMARY_TRUSTED, 0, "a crashed primary restarts without an election")                \
    X(ELECTED_BEFORE_DURABLE, 0, "an elected member serves before the decision is durable")        \
    X(NEW_PRIMARY_ALONE, 0, "a new primary acknowledges alone despite copies.required")            \
    X(LOCAL_ADDED, 0, "a replica at the primary's site joins the quorum")                          \
    X(LAST_REMOTE_LEAVES, 0, "commits stop waiting for the last remote replica")                   \
    X(FIRST_RULE_LOCAL, 0, "a new primary's first rule ignores the sites")                         \
    X(SWITCHOVER_KEEPS_SLACK, 0, "a switchover leaves a quorum within one site")                   \
    X(LOCAL_VOTER_STAYS, 0, "a local voter stays after the other site has returned")               \
    X(NO_FALLBACK, 0, "cross_site: preferred blocks without the other site")                       \
    X(SINGLE_KEEPS_BLOCKING, 0, "a rule that needs two acknowledgements stays")                    \
    X(SINGLE_NAMES_SECOND, 0, "a second member is named beside a working one")                     \
    X(SINGLE_NEVER_ADDS, 0, "a working voter is not replaced through a quorum")                    \
    X(SINGLE_NO_SUCCESSOR, 0, "the last required replica leaves without a successor")              \
    X(SINGLE_IGNORES_SITES, 0, "a local replica succeeds the last remote one")                     \
    X(SINGLE_FORGETS_FAILURE, 0, "a frozen replica is named again and again")                      \
    X(SINGLE_FIRST_RULE_BLOCKS, 0, "a new primary awaits a local and a remote replica")            \
    X(DEPOSED_SHUT_DOWN, 0, "a restarted daemon stops a deposed primary cleanly")                  \
    X(DEPOSED_STOP_RESUMED, 0, "a deposed primary's stop counts as planned after a restart")       \
    X(DEPOSED_ADOPTED, 0, "a restarted daemon takes a deposed primary for a replica")              \
    X(LONE_NODE_RECORDS, 0, "any node with the vote of a witness host decides alone")              \
    X(LONE_NODE_OUTRANKS, 0, "an outdated node with that vote opens a newer epoch")                \
    X(STAMP_IGNORED, 0, "an instance starts on an older copy of its data")                         \
    X(STAMP_ONLY_AT_START, 0, "the data stamp does not advance while an instance runs")            \
    X(STAMP_NOT_AT_STOP, 0, "a clean stop does not advance the data stamp")                        \
    X(STAMP_RECORDED_UNWRITTEN, 0, "a data stamp is recorded although its write failed")           \
    X(OPERATION_JOB_EARLY, 0, "a job runs before its step is durable")                             \
    X(COMPANIONS_ON_REPLICA, 0, "companions also run beside a replica")                            \
    X(COMPANIONS_BEFORE_PROMOTION, 0, "companions start before the promotion has finished")        \
    X(RECOPY_IGNORES_OFFER, 0, "recopy rebuilds the demoted primary during a switchover")          \
    X(RECOPY_REWINDS_DEMOTED, 0, "recopy of a standby rewinds the demoted primary")                \
    X(DEMOTION_ENDS_PROOF, 0, "a former primary is not rewound after a site switchover")           \
    X(PROOF_OUTLIVES_LEADER, 0, "a standby's member is rewound on a proof about another leader")   \
    X(REBUILDS_TOGETHER, 0, "two running replicas are erased at the same time")                    \
    X(LACK_OF_SPACE_FINAL, 0, "a member that lacked space can rejoin only by discarding its data") \
    X(SET_ASIDE_DELETED, 0, "data that is not proved to be expendable is rebuilt")                 \
    X(ERASED_BEFORE_BUILT, 0, "data is erased although the new copy fits beside it")               \
    X(VOTER_BARRED, 0, "a voter becomes never-promoted during an election")                        \
    X(NEVER_PROMOTED_VOTES, 0, "a never-promoted member keeps its vote at an election")            \
    X(NEVER_PROMOTED_RETAINED, 0, "a never-promoted member that is ahead is not rewound")          \
    X(FAILED_INSPECTION_STAYS, 0, "a failed inspection in maintenance blocks a restart")           \
    X(ADDED_NOT_PROMOTABLE, 0, "a member added without a primary cannot be promoted")              \
    X(RETAINED_STARTS, 0, "a member that was just retained starts as a primary")                   \
    X(RETAINED_AWAITED, 0, "a promoted member waits for the retained former primary")              \
    X(SILENT_AFTER_ELECTION, 0, "a replica that is silent since an election is awaited")           \
    X(WINNER_STAYS_UNPROVED, 0, "the winner of an unproved election is retained later")            \
    X(RULES_END_AT_PROMOTION, 0, "after a promotion, rules between other instances lapse")         \
    X(COMPANIONS_IGNORE_ISOLATED, 0, "companions start while an isolated node still runs them")    \
    X(COMPANIONS_OVERLAP, 0, "companions start while the former primary stops its own")            \
    X(COMPANION_SWITCHES_FOR_EVER, 0, "a failing companion causes switchovers without limit")      \
    X(PRIMARY_RULES_IGNORED, 0, "an instance starts regardless of a replicated primary")           \
    X(PRIMARY_NOT_FOLLOWED, 0, "an instance stays where it is when the primary changes")           \
    X(PRIMARY_NEVER_YIELDS, 0, "a primary that breaks a rule is never switched over")              \
    X(OLDER_PRIMARY_FOLLOWED, 0, "a rule undoes a requested switchover")                           \
    X(EVERY_PRIMARY_FAILS_BACK, 0, "primaries that are kept together fail back in turn")           \
    X(SWITCHOVER_BREAKS_RULE, 0, "a failback ignores the placement rules")                         \
    X(ELECTION_IGNORES_RULES, 0, "placement rules break no tie in an election")                    \
    X(RULES_STAY_WITH_NAME, 0, "a rule stays with a former primary on shared disks")               \
    X(OPERATION_UNDONE_EARLY, 0, "the old data serves before the undo is durable")                 \
    X(OPERATION_NOT_FROZEN, 0, "a replica is elected while the primary is converted")              \
    X(OPERATION_IGNORES_FAILOVER, 0, "an operation continues after a change of primary")           \
    X(OPERATION_OLD_REPLICA_STAYS, 0, "a replica with the old data stays synchronized")            \
    X(OPERATION_LIFTS_REQUIRED, 0, "new data accepts commits without its required replicas")       \
    X(OPERATION_TRUSTS_ABSENT, 0, "a restore erases a replica that was not seen to follow")        \
    X(OPERATION_TRUSTS_LOST_PRIMARY, 0, "a restore erases the replicas of an emptied primary")     \
    X(OPERATION_INSTALLS_STAGED, 0, "a restore to latest omits the commits during its build")      \
    X(OPERATION_NEVER_REVERTS, 0, "restored data that does not start stays in place")              \
    X(OPERATION_REVERTS_COMMITS, 0, "restored data with commits is replaced by the old data")      \
    X(OPERATION_STAYS_ON_NODE, 0, "an operation waits for the node that started it")               \
    X(HOLD_LOST_AT_START, 0, "a server starts while its data is being replaced")                   \
    X(POOLERS_NOT_PAUSED, 0, "a planned stop does not wait for the poolers to pause")              \
    X(PAUSE_RECORD_UNREAD, 0, "a restarted daemon ignores the pause records on its disk")          \
    X(UNSEEN_PAUSE_DROPPED, 0, "a pause record replaces one that its author never saw")            \
    X(DRAIN_BEFORE_SAVED, 0, "a shutdown drains the node before its undo file is durable")         \
    X(ANY_DRAIN_UNDONE, 0, "a node that returns undoes an administrator's drain")                  \
    X(EXIT_BEFORE_HANDOVER, 0, "a shutdown does not wait for its instances to stop")               \
    X(FREEZE_WITHOUT_BARRIER, 0, "an instance thaws before the others are frozen")                 \
    X(FREEZE_NOT_ENDED, 0, "an instance stays frozen after its job was killed")                    \
    X(NEW_KEY_FOR_MAJORITY, 0, "a key renewal continues without the absent nodes")                 \
    X(OTHER_KEY_UNTRIED, 0, "a node without quorum never tries its other cluster key")

#define HF_PLANT_NAME(name, within, what) HF_PLANT_##name,
enum hf_plant { HF_PLANT_NONE, HF_PLANTS_LIST(HF_PLANT_NAME) };
#undef HF_PLANT_NAME

#ifdef HF_PLANTS
extern enum hf_plant hf_planted;
#define HF_PLANTED(name) (hf_planted == HF_PLANT_##name)
#else
#define HF_PLANTED(name) (HF_PLANT_NONE == HF_PLANT_##name)
#endif

#endif
