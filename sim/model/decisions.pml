/* decisions.pml - the effects of the cluster's decisions. The names are those in src/core/replication. */

inline new_order() {
    outdated = chosen;
    rule_sent = false;
    WHEN(!PLANTED(FAULT_OLD_PROOF_COUNTS), forget_observations())
}

/* ---- apply.c ---- */

inline revoke_votes(to) {
    group.slack = 0;
    EACH(i) { WHEN(VOTES(i), group.stand[i] = to) }
}

inline change_stand(m, to) {
    if
    :: group.stand[m] == OUT && to == ADDED -> group.slack++
    :: group.stand[m] == RELEASED && to == OUT -> group.slack--
    :: group.stand[m] != ADDED && to == SAFE -> REMOVE(group.lapsed, m)
    :: else
    fi;
    group.stand[m] = to;
    voters = THOSE(VOTES);
    WHEN(group.slack && ELECTION_K <= 0, revoke_votes(LEAVING));
    new_order()
}

/* The member stops replicating, to be rewound or retained. */
inline withdraw(m) {
    set = (group.slack && (!IS_SAFE(m) || HAS_SLACK) -> RELEASED : LEAVING);
    WHEN(VOTES(m), change_stand(m, set));
    new_order()
}

/* ---- history.c ---- */

#define MAY_REWIND(m) (HAS(group.missed & ~group.unproved, m) || PLANTED(FAULT_REWOUND_WITHOUT_PROOF))

inline record_promotion(winner, is_proved) {
    group.missed = EVERYONE & ~BIT(winner);
    if
    :: is_proved -> WHEN(PLANTED(FAULT_LATER_PROOF_COUNTS), group.unproved = 0)
    :: else -> group.unproved = EVERYONE; group.rewinding = 0
    fi;
    REMOVE(group.unproved, winner);
    former = group.leader;
    group.leader = winner; group.successor = 0; group.turn = PROMOTED; group.resumed = false;
    leader_restored = false;
    new_order()
}

/* ---- election.c and apply_promotion.c ---- */

#define IS_PRIMARY(m) server[m].primary
#define HAS_UNFLUSHED(m) (server[m].log != server[m].flushed)
#define CAN_VOTE (voters & ~(THOSE(IS_PRIMARY) | THOSE(HAS_UNFLUSHED) | group.rewinding | group.kept | cut_off))
#define IS_ENOUGH(votes) (HAS(votes, group.leader) || COUNT(votes) > group.slack || \
                          (PLANTED(FAULT_ONE_VOTE_ELECTS) && (votes)))
hidden byte furthest, complete, ballot_proved;

/* Sets `complete` to the members for which has_every_commit is true, and `ballot_proved`. */
inline count_votes(ballot) {
    furthest = 0; complete = 0; ballot_proved = true;
    set = (PLANTED(FAULT_RESTARTED_TRUSTED) -> 0 : ballot & group.lapsed);
    EACH(i) {
        WHEN(HAS(ballot, i) && POSITION(i) > furthest, furthest = POSITION(i));
        WHEN(HAS(set, i) && !IS_ENOUGH(ballot & ~BIT(i)), ballot_proved = false)
    }
    EACH(i) { WHEN(HAS(ballot, i) && (POSITION(i) == furthest || (!group.slack && !HAS(set, i))), ADD(complete, i)) }
}

/* hf_update_await_remote. The members of `named` are the remote ones that run. */
inline await_remote(named) {
    locate();
    EACH(i) {
        WHEN(HAS(remote, i) && group.stand[i] == OUT && COUNT(in_rule) <= group.slack && (HAS(named, i) || !in_rule) &&
             !PLANTED(FAULT_FIRST_RULE_LOCAL), group.stand[i] = NAMED; ADD(in_rule, i))
    }
    WHEN(sites && COUNT(in_rule) <= group.slack && !PLANTED(FAULT_SWITCHOVER_KEEPS_SLACK), revoke_votes(NAMED))
}

/* The members of `ballot` detach. The new primary awaits the members of `first`. */
inline elect(winner, ballot, first) {
    EACH(i) { WHEN(!PLANTED(FAULT_ATTACHED_VOTES), server[i].followers = server[i].followers & ~ballot) }
    WHEN(PLANTED(FAULT_LAGGING_STAYS_SAFE), complete = ballot);
    EACH(i) { group.stand[i] = (HAS(first, i) -> (HAS(complete, i) -> SAFE : NAMED) : OUT) }
    group.slack = 0;
    record_promotion(winner, ballot_proved);
    WHEN(!HAS(ballot, former) && MAY_REWIND(former), ADD(group.rewinding, former));
    WHEN(!ballot_proved && restored, forfeited = forfeited | ((BIT(commits) - 1) & ~server[winner].flushed));
    await_remote(ballot);
    elections++
}

inline finish_switchover(target) {
    EACH(i) { WHEN(!VOTES(i), group.stand[i] = OUT) }
    record_promotion(target, true);
    WHEN(group.slack, group.stand[former] = group.stand[target]; lapse(former));
    group.stand[target] = OUT;
    await_remote(~cut_off)
}
