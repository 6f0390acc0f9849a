/*
 * replication.pml - a Spin model of a replicated instance (src/core/replication). Run it with ./check.
 *
 * A decision has only the conditions that safety depends on. Timers, priorities and the configured rule are left
 * out, so the commit rule can change in any direction at any time, and a healthy primary can be deposed.
 */
#include "state.pml"
#include "servers.pml"
#include "decisions.pml"

#define STEP(name, condition, action) d_step { (condition) -> printf(name); printf(" %d\n", m); action; skip }
#define DURABLE_UNLESS(name) (DURABLE || PLANTED(name))
#define LEADS (m == group.leader)
#define REPLICATES (!LEADS && !server[m].primary && !HAS(group.rewinding | group.kept, m))
#define SERVES (group.turn == SERVING && LEADER.primary)
#define STANDS(value) (group.stand[m] == value && SERVES && !LEADS && (!max_changes || changes < max_changes))
#define MAY_SUCCEED (m <= 1 || elections || switchovers || sites) /* the replicas are symmetric at first */
#define DIVERGED (!SUBSET(server[m].log, LEADER.log))
/* With sites, the rule keeps more remote members than slack. */
#define MAY_LEAVE (!HAS(remote, m) || COUNT(in_rule) > group.slack || PLANTED(FAULT_LAST_REMOTE_LEAVES))
#define MAY_ADD (!sites || HAS(remote, m) || COUNT(voters & remote) > group.slack + 1 || PLANTED(FAULT_LOCAL_ADDED))
#define IS_PROVED (HAS(proved, m) && (!HAS(group.lapsed & ~group.rechecked, m) || PLANTED(FAULT_NO_RECHECK)))

inline server_step() {
    if
    :: STEP("commit on", server[m].primary && commits < max_commits, write_commit(m))
    :: STEP("receive on", THOSE(SENDS_TO_M), receive(m))
    :: STEP("flush on", HAS_UNFLUSHED(m), server[m].flushed = server[m].log)
    :: STEP("attach", REPLICATES && LEADER.primary && group.turn != VACANT && !DIVERGED &&
            HAS(cut_off, m) == HAS(cut_off, group.leader) && !HAS(LEADER.followers & ~group.missed, m),
            disconnect(m); ADD(LEADER.followers, m); REMOVE(group.missed, m); REMOVE(group.unproved, m))
    :: STEP("send the rule to", LEADS && SERVES && !rule_sent, send_rule(m); WHEN(!delays, apply_rule(m)))
    :: STEP("apply the rule on", delays && server[m].primary && !(LEADS && rule_seen), apply_rule(m))
    :: STEP("serve on", LEADS && group.turn == SERVING && !server[m].primary && !leader_restored &&
            (!group.resumed || DURABLE_UNLESS(FAULT_RESUMED_BEFORE_DURABLE)), serve(m))
    :: STEP("rewind", HAS(group.rewinding, m) && SERVES, rewind(m))
    :: STEP("restart", server[m].primary || HAS_UNFLUSHED(m) || (max_restores && group.stand[m] != OUT), restart(m))
    :: STEP("cut off the site of", !cut_off && outages < max_outages, cut_off_site(m))
    :: STEP("reconnect the site of", HAS(cut_off, m), cut_off = 0)
    :: max_restores && !restored && server[m].flushed ->
        select(choice : 0 .. commits - 1); skip;
        STEP("restore", true, restore(m, choice))
    fi
}

/* sync_set.c. `choice` is the replica's next state. */
inline sync_set_step() {
    if
    :: STANDS(OUT) -> choice = NAMED
    :: STANDS(NAMED) && (IS_PROVED || PLANTED(FAULT_SAFE_UNPROVED)) && DURABLE_UNLESS(FAULT_SAFE_BEFORE_DURABLE) ->
        choice = SAFE
    :: STANDS(SAFE) && HAS(group.rechecked, m) && IS_PROVED -> choice = SAFE
    :: STANDS(NAMED) || STANDS(SAFE) -> choice = LEAVING
    :: STANDS(LEAVING) && MAY_LEAVE && DURABLE_UNLESS(FAULT_OUT_BEFORE_DURABLE) -> choice = OUT
    :: STANDS(LEAVING) && DURABLE -> choice = NAMED
    :: STANDS(OUT) && HAS(LEADER.followers, m) && voters && MAY_ADD &&
       (group.slack || !(voters & group.missed) || PLANTED(FAULT_HISTORIES_MIXED)) -> choice = ADDED
    :: STANDS(ADDED) && DURABLE_UNLESS(FAULT_ADDED_BEFORE_DURABLE) -> choice = SAFE
    :: STANDS(SAFE) && HAS_SLACK -> choice = RELEASED
    :: STANDS(RELEASED) && (COUNT(proved & voters & awaited) >= ELECTION_K || PLANTED(FAULT_RELEASED_UNPROVED)) &&
       DURABLE_UNLESS(FAULT_RELEASED_BEFORE_DURABLE) -> choice = OUT
    :: STANDS(RELEASED) && HAS(LEADER.followers, m) -> choice = ADDED
    :: STANDS(RELEASED) && HAS(LEADER.followers, m) && DURABLE_UNLESS(FAULT_RECALLED_BEFORE_DURABLE) -> choice = LEAVING
    fi;
    d_step { printm(choice); printf(" %d\n", m); change_stand(m, choice); changes = changes + (max_changes > 0) }
}

/* decide_on_data in decide.c, and prove_again and drop_slack in sync_set.c */
inline data_step() {
    if
    :: STEP("REWIND", SERVES && REPLICATES && DIVERGED && MAY_REWIND(m), ADD(group.rewinding, m); withdraw(m))
    :: STEP("KEEP", SERVES && REPLICATES && DIVERGED && !MAY_REWIND(m),
            REACH(GOAL_ONLY_COPY_KEPT, server[m].log & acknowledged & ~LEADER.log); ADD(group.kept, m); withdraw(m))
    :: STEP("drop the slack of", sites && LEADS && SERVES && group.slack, revoke_votes(NAMED); new_order())
    :: STEP("RECHECK", (STANDS(NAMED) || STANDS(SAFE)) && HAS(group.lapsed & ~group.rechecked, m),
            ADD(group.rechecked, m); new_order())
    fi
}

/* vacancy.c, election.c and promotion.c */
inline promotion_step() {
    if
    :: STEP("VACATE", LEADS && group.turn == SERVING && voters && elections < max_elections,
            group.turn = VACANT; group.stand[m] = SAFE; lapse(m); new_order())
    :: group.turn == VACANT && HAS(CAN_VOTE, m) && MAY_SUCCEED && elections < max_elections &&
       DURABLE_UNLESS(FAULT_VACANCY_NOT_DURABLE) ->
        select(votes : 1 .. EVERYONE);
        if
        :: HAS(votes, m) && SUBSET(votes, CAN_VOTE) && IS_ENOUGH(votes) ->
            select(choice : 0 .. EVERYONE); skip;
            STEP("count the votes for", true, count_votes(votes);
                 WHEN(HAS(complete, m) || PLANTED(FAULT_FURTHEST_IGNORED), elect(m, votes, choice & ~BIT(m))))
        :: else
        fi
    :: STEP("GIVE_WAY to", SERVES && HAS(LEADER.followers, m) && MAY_SUCCEED && switchovers < max_switchovers,
            group.turn = GIVES_WAY; group.successor = m; WHEN(!VOTES(m), group.stand[m] = NAMED);
            switchovers++; new_order())
    :: STEP("STAY", LEADS && group.turn == GIVES_WAY,
            group.turn = SERVING; group.successor = 0; group.resumed = true; new_order())
    :: STEP("PROMOTE", group.turn == GIVES_WAY && m == group.successor && DURABLE && !LEADER.primary &&
            !leader_restored && (POSITION(m) >= POSITION(group.leader) || PLANTED(FAULT_SWITCHOVER_UNVERIFIED)),
            finish_switchover(m))
    :: STEP("GO", LEADS && group.turn == PROMOTED && DURABLE_UNLESS(FAULT_PROMOTED_BEFORE_DURABLE),
            group.turn = SERVING; new_order())
    fi
}

/* Here m numbers a rollback. All daemons restart; each server may restart as well, or keep running. */
inline rollback_step() {
    if
    :: STEP("choose this state for rollback", m >= rollbacks && m < max_rollbacks && !HAS(chosen, m),
            copy_group(comeback[m], group); ADD(chosen, m))
    :: STEP("rollback", m == rollbacks && HAS(outdated, m),
            copy_group(group, comeback[m]); copy_group(comeback[m], blank);
            REMOVE(chosen, m); rollbacks++; new_order())
    fi
}

proctype member(byte m) {
    byte choice, votes;
end: /* a run stops when it has used up its bounds */
    do
    :: atomic {
        if
        :: server_step()
        :: sync_set_step()
        :: data_step()
        :: promotion_step()
        :: rollback_step()
        fi;
        d_step { finish_step(); choice = 0; votes = 0 }
    }
    od
}

/* Member 0 is the primary, and the others are synchronized under any rule. */
init {
    byte m;
    atomic {
        c_code {
            members = atoi(getenv("members"));
            max_commits = atoi(getenv("commits"));
            max_changes = atoi(getenv("changes"));
            max_elections = atoi(getenv("elections"));
            max_switchovers = atoi(getenv("switchovers"));
            max_restores = atoi(getenv("restores"));
            max_rollbacks = atoi(getenv("rollbacks"));
            delays = atoi(getenv("delays"));
            sites = atoi(getenv("sites"));
            max_outages = atoi(getenv("outages"));
            variant = atoi(getenv("variant"));
        };
        select(m : 0 .. members - 2);
        set = EVERYONE & ~PEERS(0);
        group.slack = (sites && m >= COUNT(set) -> 0 : m);
        d_step {
            EACH(i) { group.stand[i] = (i -> SAFE : OUT) }
            group.turn = SERVING; voters = THOSE(VOTES); awaited = voters; server[0].followers = voters;
            locate()
        };
        EACH(m) { run member(m) }
    }
}
