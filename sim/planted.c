/*
 * planted.c - every checker is shown to bite: each planted fault (base/planted.h) is found within
 * so many seeds.
 *
 * Usage: planted [NAME ...]    without a name: all, and the worlds made for some without a fault
 *        planted part K N      every Nth fault, beginning with number K from 1
 *        planted clean [NAME]  only these worlds, or that of one fault
 *        planted update        all; writes down which seed finds each
 *        planted case NAME     prints the run that detects the fault, as a saved case
 *        planted cases FILE... all saved cases: each detects the fault that it names
 *        planted trace FILE    the trace of a saved case with its fault
 *
 * The seeds in sim/planted.txt are tried first, because a search takes minutes. `--known FILE`
 * before the other arguments names another file.
 */
#include <stdlib.h>
#include <string.h>

#include "base/planted.h"
#include "operations.h"
#include "pair.h"
#include "placement.h"
#include "plan.h"
#include "prefixes.h"
#include "standby.h"

#define WHOLE_EVERY 5u /* some faults need more of a world than most seeds keep */

enum hf_plant hf_planted;
static const char *known_seeds = "sim/planted.txt";

#define ROW(name, within, what) {HF_PLANT_##name, #name, within, what},
static const struct plant {
    enum hf_plant fault;
    const char *name;
    unsigned within; /* seeds */
    const char *what;
} plants[] = {HF_PLANTS_LIST(ROW)};
#undef ROW

#define PLANTS (sizeof(plants) / sizeof(plants[0]))

/* The worlds that are made for a fault. Without one each must be clean, or it would show nothing.
 */
static const struct directed {
    enum hf_plant fault;
    unsigned (*world)(struct sim_world *world); /* returns how many of its runs went wrong */
} directed[] = {
    {HF_PLANT_LAST_NODE_QUARANTINED, sim_last_node},
    {HF_PLANT_RESUME_NOT_AWAITED, sim_boots},
    {HF_PLANT_SHUTDOWN_MOVE_CONTINUED, sim_boots},
    {HF_PLANT_COLD_START_OVERWRITTEN, sim_boots},
    {HF_PLANT_BOOT_DISK_FAILS, sim_boots},
    {HF_PLANT_BOOT_DISK_NOT_AWAITED, sim_boots},
    {HF_PLANT_STOP_BLAMED_ON_ONLINE, sim_boots},
    {HF_PLANT_RETRY_LATE, sim_retries},
    {HF_PLANT_MENDED_IGNORED, sim_retries},
    {HF_PLANT_REPAIR_IGNORED, sim_retries},
    {HF_PLANT_DISK_RETRY_LATE, sim_retries},
    {HF_PLANT_CONTROLLER_IS_LOSS, sim_retries},
    {HF_PLANT_FIRST_BACK_TAKES, sim_retries},
    {HF_PLANT_SLIP_IGNORED, sim_slips},
    {HF_PLANT_STOP_NOT_RESUMED, sim_stops},
    {HF_PLANT_SICKNESS_NOT_COUNTED, sim_storms},
    {HF_PLANT_WITNESS_TERM_IGNORED, sim_turns},
    {HF_PLANT_WITNESS_NOT_LOOKED_AT, sim_turns},
    {HF_PLANT_WITNESS_BEFORE_DISK, sim_turns},
    {HF_PLANT_WITNESS_NOT_ASKED, sim_turns},
    {HF_PLANT_HEIR_NOT_ASKED, sim_heirs},
    {HF_PLANT_PATH_OPENED_AT_ONCE, sim_assumption_02_fabric},
    {HF_PLANT_PATH_OPENED_UNCLEAN, sim_assumption_02_fabric},
    {HF_PLANT_PATH_FENCES_ALL, sim_assumption_02_fabric},
    {HF_PLANT_HUNG_NFS_RESTARTED, sim_hung_nfs},
    {HF_PLANT_CANCELLED_OFF_FORGOTTEN, sim_late_power_off},
    {HF_PLANT_HUNG_NFS_KEPT, sim_hung_nfs},
    {HF_PLANT_STUCK_NOT_FENCED, sim_hung_disk},
    {HF_PLANT_STUCK_OUTRANKS, sim_hung_disk},
    {HF_PLANT_ARRAY_FENCES_NFS, sim_assumption_02_fabric},
    {HF_PLANT_PREEMPT_IS_FENCE, sim_assumption_12_preempt},
    {HF_PLANT_WATCHDOG_AS_STATED, sim_assumption_15_watchdog},
    {HF_PLANT_PAUSE_IS_DEATH, sim_pauses},
    {HF_PLANT_STALL_USES_PATIENCE, sim_pauses},
    {HF_PLANT_PAUSE_IS_NO_PATH, sim_pauses},
    {HF_PLANT_PAUSES_HIDE_NO_PATH, sim_pauses},
    {HF_PLANT_REST_IS_SILENCE, sim_rests},
    {HF_PLANT_LEAD_NOT_FOLLOWED, sim_rests},
    {HF_PLANT_LEAD_STALLS_ALONE, sim_rests},
    {HF_PLANT_ONE_LEAD_FOR_ALL, sim_rests},
    {HF_PLANT_HEIR_IMPATIENT, sim_trades},
    {HF_PLANT_RECOVERY_IGNORED, sim_trades},
    {HF_PLANT_PAUSES_FORGOTTEN, sim_trades},
    {HF_PLANT_NEIGHBOUR_UNBOUNDED, sim_trades},
    {HF_PLANT_STANDBY_NOT_AWAITED, sim_standby_pauses},
    {HF_PLANT_EVERY_PAUSE_AWAITED, sim_trades},
    {HF_PLANT_RING_LOSS_IS_DEATH, sim_swarm_pauses},
    {HF_PLANT_REMOVED_UNHEARD, sim_pair_removal},
    {HF_PLANT_PAIR_LEFT_EARLY, sim_replaced},
    {HF_PLANT_SECOND_COUNTS_EARLY, sim_replaced},
    {HF_PLANT_SLOT_OF_THE_LOST, sim_replaced},
    {HF_PLANT_LIST_FORGOTTEN, sim_replaced},
    {HF_PLANT_SECOND_UNTRIED, sim_replaced},
    {HF_PLANT_OTHER_USE_IGNORED, sim_replaced},
    {HF_PLANT_REMOVAL_NOT_DURABLE, sim_removals},
    {HF_PLANT_FORCE_KEEPS_TAG, sim_forced},
    {HF_PLANT_FORCE_TAKES_WANTED, sim_forced},
    {HF_PLANT_FORCE_FROM_OLDER, sim_forced},
    {HF_PLANT_FORCE_FORGOTTEN, sim_forced},
    {HF_PLANT_FENCED_GOES_ON, sim_forced},
    {HF_PLANT_HALF_KNOWS_ALL, sim_halves},
    {HF_PLANT_VOTE_NOT_DURABLE, sim_votes},
    {HF_PLANT_UNSEEN_HAS_NO_DUTY, sim_unseen},
    {HF_PLANT_UNSEEN_WAITED_FOR, sim_unseen},
    {HF_PLANT_UNSEEN_BEFORE_ITS_TURN, sim_slow_looks},
    {HF_PLANT_UNSEEN_OTHERS_FIRST, sim_slow_looks},
    {HF_PLANT_UNSEEN_FEEDS_WATCHDOG, sim_unseen},
    {HF_PLANT_RESTART_PUTS_OFF, sim_unseen},
    {HF_PLANT_PATCH_BESIDE_LOSS, sim_patches},
    {HF_PLANT_PATCH_UNDRAINED, sim_patches},
    {HF_PLANT_PATCH_NOT_DURABLE, sim_patches},
    {HF_PLANT_PATCH_TWICE, sim_patches},
    {HF_PLANT_PATCH_CUT_UNNOTICED, sim_patches},
    {HF_PLANT_PATCH_FAILURE_IGNORED, sim_patches},
    {HF_PLANT_PATCH_NO_CANARY, sim_patches},
    {HF_PLANT_PATCH_BROKEN_SERVES, sim_patches},
    {HF_PLANT_PATCH_WAITS_FOR_EVER, sim_patches},
    {HF_PLANT_PATCH_NOT_HOME, sim_patches},
    {HF_PLANT_PATCH_RESUMED_EARLY, sim_patches},
    {HF_PLANT_DOUBT_IGNORED, sim_doubts},
    {HF_PLANT_CLOCK_BACK_PUTS_OFF, sim_clocks},
    {HF_PLANT_CLOCK_AHEAD_SHORTENS, sim_clocks},
    {HF_PLANT_WITNESS_TAKEN_LATE, sim_halves},
    {HF_PLANT_WITNESS_COUNTS_EARLY, sim_turns},
    {HF_PLANT_SAFE_BEFORE_AWAITED, sim_families},
    {HF_PLANT_SAFE_BEFORE_DURABLE, sim_families},
    {HF_PLANT_OUT_BEFORE_DURABLE, sim_families},
    {HF_PLANT_OLD_PROOF_COUNTS, sim_families},
    {HF_PLANT_START_WAITS_FOR_NONE, sim_families},
    {HF_PLANT_EARLY_TRUSTS_STATE, sim_families},
    {HF_PLANT_FEW_TRUST_STATE, sim_families},
    {HF_PLANT_DELAYED_KEEPS_NODE, sim_families},
    {HF_PLANT_COPY_MOVES_PRIMARY, sim_families},
    {HF_PLANT_ANY_COPY_PROMOTED, sim_families},
    {HF_PLANT_SOURCE_NOT_STOPPED, sim_families},
    {HF_PLANT_LOST_SOURCE_NOT_AWAITED, sim_families},
    {HF_PLANT_PROMOTED_BEFORE_DURABLE, sim_families},
    {HF_PLANT_AHEAD_MADE_ANEW, sim_families},
    {HF_PLANT_PROMOTED_UNASKED, sim_families},
    {HF_PLANT_SAFE_WITHOUT_REPLAY, sim_families},
    {HF_PLANT_NAMED_BEFORE_LEFT, sim_families},
    {HF_PLANT_CANCEL_RELEASES, sim_families},
    {HF_PLANT_CRASH_RELEASES, sim_families},
    {HF_PLANT_CRASHED_STAYS_SAFE, sim_families},
    {HF_PLANT_SITE_NOT_ASKED, sim_families},
    {HF_PLANT_SWITCHOVER_UNVERIFIED, sim_families},
    {HF_PLANT_SWITCHOVER_UNATTACHED, sim_replicated_stories},
    {HF_PLANT_GREEN_WITHOUT_EVIDENCE, sim_replicated_stories},
    {HF_PLANT_ADVICE_STOPS_REPAIR, sim_replicated_stories},
    {HF_PLANT_ADVICE_FORCES_AT_ONCE, sim_replicated_stories},
    {HF_PLANT_SWITCHOVER_UNREACHED, sim_replicated_stories},
    {HF_PLANT_ADVICE_PROMOTES_BUSY, sim_replicated_stories},
    {HF_PLANT_ADVICE_ENDS_ELECTION, sim_replicated_stories},
    {HF_PLANT_UNTRUSTED_ELECTED, sim_replicated_stories},
    {HF_PLANT_UNTRUSTED_STAYS, sim_replicated_stories},
    {HF_PLANT_SWITCHOVER_UNTRUSTED, sim_replicated_stories},
    {HF_PLANT_UNREACHED_ELECTED, sim_replicated_stories},
    {HF_PLANT_CREATED_UNSURVEYED, sim_replicated_stories},
    {HF_PLANT_FULL_PRIMARY_KEPT, sim_replicated_stories},
    {HF_PLANT_RECOPY_WITHOUT_PRIMARY, sim_replicated_stories},
    {HF_PLANT_PROMOTED_FOLLOWS, sim_replicated_stories},
    {HF_PLANT_MISSED_RING_IGNORED, sim_replicated_stories},
    {HF_PLANT_ANY_MEMBER_ELECTED, sim_replicated_stories},
    {HF_PLANT_ONE_VOTE_ELECTS, sim_replicated_stories},
    {HF_PLANT_ADDED_BEFORE_DURABLE, sim_replicated_stories},
    {HF_PLANT_RELEASED_UNPROVED, sim_replicated_stories},
    {HF_PLANT_LAGGING_STAYS_SAFE, sim_replicated_stories},
    {HF_PLANT_ASYNCHRONOUS_AWAITED, sim_replicated_stories},
    {HF_PLANT_REWOUND_WITHOUT_PROOF, sim_replicated_stories},
    {HF_PLANT_RETAINED_AWAITED, sim_replicated_stories},
    {HF_PLANT_WINNER_STAYS_UNPROVED, sim_replicated_stories},
    {HF_PLANT_NO_QUORUM_WAIT, sim_replicated_stories},
    {HF_PLANT_COMMITTING_PRIMARY_WAITS, sim_replicated_stories},
    {HF_PLANT_WAITING_ADDRESS_STAYS, sim_replicated_stories},
    {HF_PLANT_WAITING_NOT_AWAITED, sim_replicated_stories},
    {HF_PLANT_NEEDLESS_FAILOVER_REPEATS, sim_replicated_stories},
    {HF_PLANT_SUCCESSOR_ALONE_HURRIES, sim_replicated_stories},
    {HF_PLANT_UNOBSERVED_PRIMARY_DEPOSED, sim_replicated_stories},
    {HF_PLANT_NO_FAILSAFE, sim_replicated_stories},
    {HF_PLANT_FAILSAFE_UNPROVED, sim_replicated_stories},
    {HF_PLANT_FAILSAFE_IN_MINORITY, sim_replicated_stories},
    {HF_PLANT_FAILSAFE_ALONE, sim_replicated_stories},
    {HF_PLANT_FAILSAFE_PROMISE_EXPIRES, sim_replicated_stories},
    {HF_PLANT_REPLICA_RESETS_NODE, sim_replicated_stories},
    {HF_PLANT_OBSERVER_RESTARTS, sim_replicated_stories},
    {HF_PLANT_UNTESTED_BLAMES, sim_replicated_stories},
    {HF_PLANT_NON_VOTER_EXCUSED, sim_replicated_stories},
    {HF_PLANT_SUCCESSOR_DROPPED, sim_replicated_stories},
    {HF_PLANT_UNTESTED_OBSERVER_DEPOSES, sim_replicated_stories},
    {HF_PLANT_SUSPENSION_AWAITS_COROSYNC, sim_single_ack},
    {HF_PLANT_SUSPENSION_NEEDS_DAEMON, sim_single_ack},
    {HF_PLANT_CLOSED_LINK_RESUMES, sim_single_ack},
    {HF_PLANT_RECOVERED_LINK_IGNORED, sim_single_ack},
    {HF_PLANT_OBJECTIONS_IGNORED, sim_replicated_stories},
    {HF_PLANT_RETURNING_NODE_IGNORED, sim_replicated_stories},
    {HF_PLANT_STRANDED_PRIMARY_STAYS_OUT, sim_replicated_stories},
    {HF_PLANT_SLOW_START_IS_STALL, sim_replicated_stories},
    {HF_PLANT_FUTILE_FAILOVER, sim_replicated_stories},
    {HF_PLANT_STOP_UNPREPARED, sim_replicated_stories},
    {HF_PLANT_SLOW_STOP_ABORTED, sim_replicated_stories},
    {HF_PLANT_ARCHIVER_AWAITED, sim_replicated_stories},
    {HF_PLANT_BACKLOG_ELECTED, sim_replicated_stories},
    {HF_PLANT_SWITCHOVER_TO_BACKLOG, sim_replicated_stories},
    {HF_PLANT_UNOBSERVED_DISK_HANGS, sim_replicated_stories},
    {HF_PLANT_UNOBSERVED_DISK_FILLS, sim_replicated_stories},
    {HF_PLANT_FULL_DISK_IS_NO_OUTAGE, sim_replicated_stories},
    {HF_PLANT_EXIT_BEGINS_OUTAGE, sim_replicated_stories},
    {HF_PLANT_RECOVERY_IS_NO_OUTAGE, sim_replicated_stories},
    {HF_PLANT_LOCKED_OUT_VOTER_OBJECTS, sim_replicated_stories},
    {HF_PLANT_HUNG_VOTER_STAYS, sim_replicated_stories},
    {HF_PLANT_STALL_IGNORED, sim_replicated_stories},
    {HF_PLANT_SHUT_DOWN_AWAITED, sim_replicated_stories},
    {HF_PLANT_ELECTED_WITHOUT_REPLAY, sim_replicated_stories},
    {HF_PLANT_CONFLICT_ELECTED, sim_replicated_stories},
    {HF_PLANT_ELECTED_WHILE_APPLYING, sim_replicated_stories},
    {HF_PLANT_CONFLICT_AWAITS_NOBODY, sim_replicated_stories},
    {HF_PLANT_CONFLICT_PROVED, sim_replicated_stories},
    {HF_PLANT_CONFLICT_IGNORES_SPARE, sim_replicated_stories},
    {HF_PLANT_SWITCHOVER_TO_SKIPPED, sim_replicated_stories},
    {HF_PLANT_SHUTDOWN_TRUSTED, sim_replicated_stories},
    {HF_PLANT_REPAIR_BLOCKS_COMMITS, sim_replicated_stories},
    {HF_PLANT_OLDER_VOTER_STAYS, sim_replicated_stories},
    {HF_PLANT_OLDER_SUBSTITUTES, sim_replicated_stories},
    {HF_PLANT_REPAIRS_TOGETHER, sim_replicated_stories},
    {HF_PLANT_REPAIR_REPEATS, sim_replicated_stories},
    {HF_PLANT_REPAIR_NEVER_BEGINS, sim_replicated_stories},
    {HF_PLANT_SHARED_LOSS_PROMOTED, sim_families},
    {HF_PLANT_BROKEN_REPLICA_SWAPPED, sim_single_ack},
    {HF_PLANT_STALLED_REELECTED, sim_replicated_stories},
    {HF_PLANT_UNREACHED_PRIMARY_REELECTED, sim_replicated_stories},
    {HF_PLANT_DAMAGED_VOTE_PROVES, sim_replicated_stories},
    {HF_PLANT_DAMAGED_VOTE_REPLACES, sim_replicated_stories},
    {HF_PLANT_STRAY_COMMIT_DATES_STALL, sim_replicated_stories},
    {HF_PLANT_ABSENT_VOTER_DATES_STALL, sim_replicated_stories},
    {HF_PLANT_IDLE_VOTER_OBJECTS, sim_replicated_stories},
    {HF_PLANT_IDLE_VOTER_IGNORED, sim_replicated_stories},
    {HF_PLANT_ONE_OBSERVER_DEPOSES, sim_replicated_stories},
    {HF_PLANT_NO_BACKOFF, sim_replicated_stories},
    {HF_PLANT_LATER_PROOF_COUNTS, sim_replicated_stories},
    {HF_PLANT_FURTHEST_IGNORED, sim_replicated_stories},
    {HF_PLANT_RESTARTED_TRUSTED, sim_replicated_stories},
    {HF_PLANT_CRASHED_PRIMARY_TRUSTED, sim_replicated_stories},
    {HF_PLANT_ELECTED_BEFORE_DURABLE, sim_replicated_stories},
    {HF_PLANT_NEW_PRIMARY_ALONE, sim_replicated_stories},
    {HF_PLANT_LOCAL_ADDED, sim_zones},
    {HF_PLANT_LAST_REMOTE_LEAVES, sim_zones},
    {HF_PLANT_FIRST_RULE_LOCAL, sim_zones},
    {HF_PLANT_SWITCHOVER_KEEPS_SLACK, sim_zones},
    {HF_PLANT_LOCAL_VOTER_STAYS, sim_zones},
    {HF_PLANT_NO_FALLBACK, sim_zones},
    {HF_PLANT_SINGLE_KEEPS_BLOCKING, sim_single_ack},
    {HF_PLANT_SINGLE_NAMES_SECOND, sim_single_ack},
    {HF_PLANT_SINGLE_NEVER_ADDS, sim_single_ack},
    {HF_PLANT_SINGLE_NO_SUCCESSOR, sim_single_ack},
    {HF_PLANT_SINGLE_IGNORES_SITES, sim_single_ack},
    {HF_PLANT_SINGLE_FORGETS_FAILURE, sim_single_ack},
    {HF_PLANT_SINGLE_FIRST_RULE_BLOCKS, sim_single_ack},
    {HF_PLANT_DEPOSED_SHUT_DOWN, sim_replicated_stories},
    {HF_PLANT_DEPOSED_STOP_RESUMED, sim_replicated_stories},
    {HF_PLANT_DEPOSED_ADOPTED, sim_replicated_stories},
    {HF_PLANT_LONE_NODE_RECORDS, sim_replicated_stories},
    {HF_PLANT_LONE_NODE_OUTRANKS, sim_replicated_stories},
    {HF_PLANT_OUTAGE_NOT_DOUBTED, sim_standby_stories},
    {HF_PLANT_FAILOVER_DOUBTED, sim_standby_stories},
    {HF_PLANT_OFFLINE_NOT_DOUBTED, sim_standby_stories},
    {HF_PLANT_CUT_OFF_LEADER_STAYS, sim_standby_stories},
    {HF_PLANT_SITE_BY_CLOCK, sim_pair_hunt},
    {HF_PLANT_SITE_BY_DATABASE, sim_pair_hunt},
    {HF_PLANT_SITE_ONLY_ASKS, sim_pair_hunt},
    {HF_PLANT_SITE_FAILSAFE_STAYS, sim_pair_hunt},
    {HF_PLANT_CHOICE_DOUBTED, sim_standby_stories},
    {HF_PLANT_OFFER_BEFORE_DURABLE, sim_standby_stories},
    {HF_PLANT_DEMOTED_NOT_LEADER, sim_standby_stories},
    {HF_PLANT_LOSS_PROVED, sim_standby_stories},
    {HF_PLANT_OFFER_STAYS, sim_standby_stories},
    {HF_PLANT_STANDBY_LEADER_STAYS, sim_standby_stories},
    {HF_PLANT_RECOPY_REWINDS_DEMOTED, sim_standby_stories},
    {HF_PLANT_SITE_BELIEVES_OUTSIDER, sim_standby_stories},
    {HF_PLANT_SITE_ANY_STANDBY, sim_standby_stories},
    {HF_PLANT_PROOF_OUTLIVES_LEADER, sim_standby_stories},
    {HF_PLANT_REBUILDS_TOGETHER, sim_standby_stories},
    {HF_PLANT_ERASED_BEFORE_BUILT, sim_standby_stories},
    {HF_PLANT_VOTER_BARRED, sim_replicated_stories},
    {HF_PLANT_LACK_OF_SPACE_FINAL, sim_replicated_stories},
    {HF_PLANT_SET_ASIDE_DELETED, sim_replicated_stories},
    {HF_PLANT_LAST_STANDBY_COPY_ERASED, sim_standby_stories},
    {HF_PLANT_COMPANIONS_ON_REPLICA, sim_placement_stories},
    {HF_PLANT_COMPANIONS_BEFORE_PROMOTION, sim_placement_stories},
    {HF_PLANT_COMPANIONS_OVERLAP, sim_placement_stories},
    {HF_PLANT_COMPANIONS_IGNORE_ISOLATED, sim_placement_stories},
    {HF_PLANT_COMPANION_SWITCHES_FOR_EVER, sim_placement_stories},
    {HF_PLANT_PRIMARY_RULES_IGNORED, sim_placement_stories},
    {HF_PLANT_PRIMARY_NOT_FOLLOWED, sim_placement_stories},
    {HF_PLANT_PRIMARY_NEVER_YIELDS, sim_placement_stories},
    {HF_PLANT_OLDER_PRIMARY_FOLLOWED, sim_placement_stories},
    {HF_PLANT_EVERY_PRIMARY_FAILS_BACK, sim_placement_stories},
    {HF_PLANT_SWITCHOVER_BREAKS_RULE, sim_placement_stories},
    {HF_PLANT_ELECTION_IGNORES_RULES, sim_placement_stories},
    {HF_PLANT_RULES_END_AT_PROMOTION, sim_placement_stories},
    {HF_PLANT_RULES_STAY_WITH_NAME, sim_placement_stories},
    {HF_PLANT_OPERATION_JOB_EARLY, sim_operations},
    {HF_PLANT_OPERATION_UNDONE_EARLY, sim_operations},
    {HF_PLANT_OPERATION_NOT_FROZEN, sim_operations},
    {HF_PLANT_OPERATION_IGNORES_FAILOVER, sim_operations},
    {HF_PLANT_OPERATION_OLD_REPLICA_STAYS, sim_operations},
    {HF_PLANT_OPERATION_LIFTS_REQUIRED, sim_operations},
    {HF_PLANT_OPERATION_STAYS_ON_NODE, sim_operations},
    {HF_PLANT_OPERATION_TRUSTS_ABSENT, sim_restores},
    {HF_PLANT_OPERATION_TRUSTS_LOST_PRIMARY, sim_restores},
    {HF_PLANT_OPERATION_INSTALLS_STAGED, sim_restores},
    {HF_PLANT_OPERATION_NEVER_REVERTS, sim_restores},
    {HF_PLANT_OPERATION_REVERTS_COMMITS, sim_restores},
    {HF_PLANT_HOLD_LOST_AT_START, sim_operations},
    {HF_PLANT_MAINTENANCE_SUPERVISED, sim_maintenance},
    {HF_PLANT_MAINTENANCE_UNFENCED, sim_maintenance},
    {HF_PLANT_MANUAL_PRIMARY_TRUSTED, sim_maintenance},
    {HF_PLANT_STAMP_IGNORED, sim_stale},
    {HF_PLANT_STAMP_ONLY_AT_START, sim_stale},
    {HF_PLANT_STAMP_NOT_AT_STOP, sim_stale},
    {HF_PLANT_STAMP_RECORDED_UNWRITTEN, sim_stale},
    {HF_PLANT_POOLERS_NOT_PAUSED, sim_modules},
    {HF_PLANT_PAUSE_RECORD_UNREAD, sim_modules},
    {HF_PLANT_UNSEEN_PAUSE_DROPPED, sim_modules},
    {HF_PLANT_DRAIN_BEFORE_SAVED, sim_modules},
    {HF_PLANT_ANY_DRAIN_UNDONE, sim_modules},
    {HF_PLANT_EXIT_BEFORE_HANDOVER, sim_modules},
    {HF_PLANT_FREEZE_WITHOUT_BARRIER, sim_modules},
    {HF_PLANT_FREEZE_NOT_ENDED, sim_modules},
    {HF_PLANT_NEW_KEY_FOR_MAJORITY, sim_modules},
    {HF_PLANT_OTHER_KEY_UNTRIED, sim_modules},
};

#define DIRECTED (sizeof(directed) / sizeof(directed[0]))

/* only: the world of this fault; HF_PLANT_NONE = all. */
static unsigned clean_worlds(struct sim_world *world, enum hf_plant only)
{
    unsigned bad = 0;
    hf_planted = HF_PLANT_NONE;
    for (unsigned d = 0; d < DIRECTED; d++) {
        bool again = false;
        for (unsigned e = 0; e < d; e++)
            again |= directed[e].world == directed[d].world;
        again = only ? directed[d].fault != only : again;
        bad += again ? 0 : directed[d].world(world);
    }
    printf("%s without a fault: %u violations\n", bad ? "FAIL" : "ok  ", bad);
    return bad;
}

static bool find_directed(struct sim_world *world, const struct plant *plant)
{
    for (unsigned d = 0; d < DIRECTED; d++) {
        if (directed[d].fault != plant->fault)
            continue;
        world->hunting = true;
        unsigned bad = directed[d].world(world);
        world->hunting = false;
        printf("%s %-24s its world: %s\n", bad ? "ok  " : "FAIL", plant->name, plant->what);
        return bad;
    }
    printf("FAIL %-24s only a saved case detects it; see `planted cases`\n", plant->name);
    return false;
}

static bool needs_saved_case(const struct plant *plant)
{
    bool needs = !plant->within;
    for (unsigned d = 0; d < DIRECTED; d++)
        needs &= directed[d].fault != plant->fault;
    return needs;
}

static bool finds(struct sim_world *world, uint64_t k)
{
    struct sim_plan plan;
    sim_plan_draw(&plan, SIM_ALONE | (k % WHOLE_EVERY ? k : SIM_WHOLE | k / WHOLE_EVERY));
    sim_plan_run(world, &plan);
    if (world->violation[0] && sim_case_wanted_for)
        sim_case_report(world, &sim_shared_generator, sim_plan_case(&plan));
    return world->violation[0];
}

/* 0 = none was written down. */
static uint64_t known(const char *name)
{
    FILE *file = fopen(known_seeds, "r");
    char line[128], found[64];
    unsigned long long seed = 0;
    while (file && !seed && fgets(line, sizeof(line), file)) {
        if (sscanf(line, "%63s %llu", found, &seed) != 2 || strcmp(found, name) != 0)
            seed = 0;
    }
    if (file)
        (void)fclose(file);
    return seed;
}

/* update: the first seed of all that finds it goes there; NULL = one that is known will do. */
static bool find(struct sim_world *world, const struct plant *plant, FILE *update)
{
    hf_planted = plant->fault;
    if (!plant->within)
        return find_directed(world, plant);
    uint64_t k = update ? 0 : known(plant->name);
    if (!k || k > plant->within || !finds(world, k)) {
        for (k = 1; k <= plant->within && !finds(world, k);)
            k++;
    }
    if (k > plant->within) {
        printf("FAIL %-24s not found in %u seeds: %s\n", plant->name, plant->within, plant->what);
        return false;
    }
    if (update)
        (void)fprintf(update, "%s %llu\n", plant->name, (unsigned long long)k);
    printf("ok   %-24s %4lluth seed: %s: %.60s\n", plant->name, (unsigned long long)k, plant->what,
           world->violation);
    return true;
}

/* How many random seeds it takes to detect each fault of a replicated instance without a story. */
static int measure(struct sim_coverage *coverage, unsigned seeds)
{
    struct sim_world *world = sim_world_new();
    world->coverage = coverage;
    for (unsigned p = 0; p < PLANTS; p++) {
        for (unsigned d = 0; d < DIRECTED; d++) {
            bool zones = directed[d].world == sim_zones;
            bool single = directed[d].world == sim_single_ack;
            uint64_t first = single ? SIM_SINGLE_SEEDS : zones ? SIM_ZONE_SEEDS : 0;
            if (directed[d].fault != plants[p].fault ||
                (!zones && !single && directed[d].world != sim_replicated_stories))
                continue;
            hf_planted = plants[p].fault;
            unsigned took = sim_replicated_hunt(world, first, seeds);
            printf("%-24s %s%u seeds\n", plants[p].name, took ? "" : "more than ",
                   took ? took : seeds);
        }
    }
    sim_world_free(world);
    return 0;
}

static const struct plant *named(const char *name)
{
    for (unsigned p = 0; p < PLANTS; p++) {
        if (!strcmp(plants[p].name, name))
            return &plants[p];
    }
    return NULL;
}

static bool is(int argc, char **argv, const char *word)
{
    return argc == 2 && !strcmp(argv[1], word);
}

static bool all_named(int argc, char **argv)
{
    for (int a = 1; a < argc; a++) {
        if (named(argv[a]))
            continue;
        (void)fprintf(stderr, "planted: no fault is named %s (src/base/planted.h)\n", argv[a]);
        return false;
    }
    return true;
}

/* A case that has stopped detecting its fault no longer tests the fix. */
static bool case_detects(struct sim_world *world, const char *path,
                         const struct sim_saved_case *saved)
{
    char failure[SIM_TEXT] = "";
    hf_planted = named(saved->planted)->fault;
    unsigned run = sim_case_find(world, saved, saved->violation);
    hf_planted = HF_PLANT_NONE;
    if (run)
        sim_case_run(world, saved, run);
    if (!run)
        (void)snprintf(failure, sizeof(failure),
                       "no run detects %s; raise `runs`, or find another case", saved->planted);
    else if (world->violation[0])
        (void)snprintf(failure, sizeof(failure), "run %u also fails without %s", run,
                       saved->planted);
    return sim_case_verdict(path, failure);
}

static int check_cases(struct sim_world *world, int count, char **paths)
{
    bool has_case[PLANTS] = {false};
    unsigned results[2] = {0};
    for (int k = 0; k < count; k++) {
        struct sim_saved_case saved;
        if (!sim_case_load(paths[k], &saved)) {
            results[false]++;
            continue;
        }
        if (saved.planted[0]) {
            has_case[named(saved.planted) - plants] = true;
            results[case_detects(world, paths[k], &saved)]++;
        }
        free(saved.plan);
    }
    for (unsigned p = 0; p < PLANTS; p++) {
        if (needs_saved_case(&plants[p]) && !has_case[p])
            results[sim_case_verdict(plants[p].name, "no world or saved case detects it")]++;
    }
    printf("%u passed, %u failed\n", results[true], results[false]);
    return results[false] ? 1 : 0;
}

static int trace_case(struct sim_world *world, const char *path)
{
    struct sim_saved_case saved;
    if (!sim_case_load(path, &saved))
        return 2;
    hf_planted = saved.planted[0] ? named(saved.planted)->fault : HF_PLANT_NONE;
    bool passed = sim_case_trace(world, &saved);
    free(saved.plan);
    return passed ? 0 : 1;
}

static int check_plants(struct sim_world *world, int argc, char **argv)
{
    const struct plant *only = argc == 3 && !strcmp(argv[1], "clean") ? named(argv[2]) : NULL;
    bool clean = only || is(argc, argv, "clean"), update = is(argc, argv, "update");
    bool part = argc == 4 && !strcmp(argv[1], "part"), all = argc == 1 || update || part;
    size_t first = part ? strtoul(argv[2], NULL, 10) : 1,
           step = part ? strtoul(argv[3], NULL, 10) : 1;
    if (!first || first > step || (!clean && !all && !all_named(argc, argv)))
        return 2;
    FILE *file = update ? fopen(known_seeds, "w") : NULL;
    if (update && !file) {
        perror(known_seeds);
        return 2;
    }
    unsigned results[2] = {0};
    for (size_t p = first - 1; !clean && p < (all ? PLANTS : (size_t)argc - 1); p += step) {
        if (!all || !needs_saved_case(&plants[p]))
            results[find(world, all ? &plants[p] : named(argv[p + 1]), file)]++;
        (void)fflush(stdout);
    }
    if ((all && !part) || clean)
        results[clean_worlds(world, only ? only->fault : HF_PLANT_NONE) == 0]++;
    if (file && fclose(file) != 0)
        results[false]++;
    printf("%u passed, %u failed\n", results[true], results[false]);
    return results[false] ? 1 : 0;
}

int main(int argc, char **argv)
{
    static struct sim_coverage coverage;
    if (argc >= 3 && !strcmp(argv[1], "--known")) {
        known_seeds = argv[2];
        argc -= 2;
        argv += 2;
    }
    if (argc == 3 && !strcmp(argv[1], "measure"))
        return measure(&coverage, (unsigned)strtoul(argv[2], NULL, 10));
    if (argc == 3 && !strcmp(argv[1], "case")) {
        sim_case_wanted_for = argv[2];
        argc--;
        argv++;
    }
    struct sim_world *world = sim_world_new();
    world->coverage = &coverage;
    int status = 0;
    if (argc >= 3 && !strcmp(argv[1], "cases"))
        status = check_cases(world, argc - 2, argv + 2);
    else if (argc == 3 && !strcmp(argv[1], "trace"))
        status = trace_case(world, argv[2]);
    else
        status = check_plants(world, argc, argv);
    sim_world_free(world);
    return status;
}
