/* servers.pml - what the database servers and their drivers do, and how they fail. */

inline disconnect(m) {
    EACH(i) { REMOVE(server[i].followers, m) }
}

inline forget_observations() {
    rule_sent = false; rule_seen = false; earlier = 0; proved = 0
}

/* Without restores no proof lapses, so every election has to be as good as a proved one. */
inline lapse(m) {
    WHEN(max_restores && group.stand[m] != OUT, ADD(group.lapsed, m); REMOVE(group.rechecked, m))
}

/* A primary stops serving. A server that stays down is one that takes no further step. */
inline restart(m) {
    for (c : 0 .. commits - 1) { WHEN(HAS(server[m].waiting, c), confirmed[c] = 0) }
    server[m].log = server[m].flushed;
    server[m].primary = false; server[m].waiting = 0;
    WHEN(m == group.leader, forget_observations());
    lapse(m)
}

inline apply_rule(m) {
    server[m].rule.replicas = server[m].next.replicas;
    server[m].rule.k = server[m].next.k;
    WHEN(m == group.leader && rule_sent, rule_seen = true; earlier = server[m].log)
}

inline send_rule(m) {
    server[m].next.replicas = awaited;
    server[m].next.k = COMMIT_K;
    rule_sent = true
}

inline serve(m) {
    disconnect(m);
    server[m].flushed = server[m].log;
    server[m].primary = true;
    group.resumed = false;
    newest = m;
    send_rule(m);
    apply_rule(m);
    REQUIRE(no_commit_lost, SUBSET(OWED, server[m].log));
    REACH(GOAL_SECOND_FAILOVER, elections == 2 && COUNT(acknowledged) == 2);
    REACH(GOAL_QUORUM_SWITCHOVER, m != 0 && !elections && group.slack && acknowledged);
    REACH(GOAL_FAILOVER_AFTER_ROLLBACKS, m != 0 && rollbacks == 2 && acknowledged)
}

inline write_commit(m) {
    ADD(server[m].log, commits);
    ADD(server[m].waiting, commits);
    commits++
}

/* A primary sends only what it has flushed, oldest first. */
#define SENDS_TO_M(p) (server[p].primary && HAS(server[p].followers, m) && server[p].flushed & ~server[m].log && \
                       SUBSET(server[m].log, server[p].log) && HAS(cut_off, p) == HAS(cut_off, m))
inline receive(m) {
    EACH(i) {
        set = server[i].flushed & ~server[m].log;
        WHEN(SENDS_TO_M(i), server[m].log = server[m].log | (set & -set))
    }
}

inline rewind(m) {
    REQUIRE(rewind_is_safe, SUBSET(server[m].log & acknowledged, LEADER.log));
    REACH(GOAL_REWIND, !SUBSET(server[m].log, LEADER.log));
    server[m].flushed = server[m].flushed & LEADER.flushed;
    restart(m);
    disconnect(m);
    REMOVE(group.rewinding, m)
}

/* An isolated site keeps running. A lost one is the same, except that its servers take no further step. */
inline cut_off_site(m) {
    cut_off = EVERYONE & PEERS(m);
    outages++
}

/* The snapshot has the member's log as it was before that commit. Its confirmations end with its connection. */
inline restore(m, commit) {
    server[m].flushed = server[m].flushed & (BIT(commit) - 1);
    restart(m);
    for (c : 0 .. commits - 1) { REMOVE(confirmed[c], m) }
    ADD(restored, m);
    leader_restored = (m == group.leader)
}

#define CONFIRMS_C(m) HAS((PLANTED(FAULT_UNFLUSHED_CONFIRMED) -> server[m].log : server[m].flushed), c)

/* A deposed primary may still answer for a commit that its successor has, but for no other. */
inline acknowledge(p) {
    confirmed[c] = confirmed[c] | (THOSE(CONFIRMS_C) & server[p].followers);
    if
    :: COUNT(confirmed[c] & server[p].rule.replicas) >= server[p].rule.k ||
       (PLANTED(FAULT_WAIT_TIMES_OUT) && !server[p].followers) ->
        REQUIRE(one_primary, HAS(server[newest].flushed | forfeited, c) || HAS(restored, newest));
        set = PEERS(p);
        REQUIRE(commit_is_elsewhere, !sites || confirmed[c] & ~set);
        REACH(GOAL_COMMIT_AFTER_SITE_LOSS, HAS(cut_off, 0) && !HAS(cut_off, p) && acknowledged);
        REACH(GOAL_QUORUM_COMMIT, !SUBSET(server[p].rule.replicas, confirmed[c]));
        REACH(GOAL_OLD_RULE_COMMIT, group.turn == SERVING && p == group.leader && server[p].rule.k < COMMIT_K);
        REACH(GOAL_DEPOSED_COMMIT, p != newest);
        REACH(GOAL_DEPOSED_WAITS, p != 0 && server[0].primary && server[0].waiting);
        ADD(acknowledged, c);
        REMOVE(server[p].waiting, c);
        confirmed[c] = 0
    :: else
    fi
}

/* failsafe.c: a primary may serve without quorum while the attached replicas meet its rule.
 * Otherwise it waits. No step stops it for that, so the properties hold for a wait of any length. */
inline check_failsafe(p) {
    set = server[p].followers & server[p].rule.replicas;
    if
    :: server[p].primary && set && (COUNT(set) >= server[p].rule.k || PLANTED(FAULT_ANY_REPLICA_PROVES)) ->
        REQUIRE(failsafe_is_primary, p == newest || (variant && !PLANTED(FAULT_ANY_REPLICA_PROVES)))
    :: else
    fi
}

/* Resets what can have no further effect, so that equivalent states are stored once. */
inline normalize(p) {
    if
    :: !server[p].primary || (commits == max_commits && !server[p].waiting) ->
        server[p].rule.replicas = 0; server[p].rule.k = 0; server[p].next.replicas = 0; server[p].next.k = 0;
        WHEN(!server[p].primary && p != group.leader, server[p].followers = 0)
    :: else
    fi
}

#define HAS_EARLIER(m) SUBSET(earlier, server[m].flushed)

/* Acknowledgements and proofs come as early as possible, which is the worst case. */
inline finish_step() {
    voters = THOSE(VOTES);
    awaited = THOSE(IS_AWAITED);
    locate();
    REQUIRE(others_can_elect, !sites || variant || group.turn != SERVING || !SUBSET(awaited, voters) ||
                              COUNT(voters & remote) > group.slack);
    group.lapsed = group.lapsed & (voters | awaited);
    group.rechecked = group.rechecked & group.lapsed;
    EACH(i) { WHEN(!delays, server[i].flushed = server[i].log) }
    EACH(i) {
        for (c : 0 .. commits - 1) { WHEN(HAS(server[i].waiting & server[i].flushed, c), acknowledge(i)) }
        check_failsafe(i);
        normalize(i)
    }
    WHEN(rule_seen, proved = proved | (THOSE(HAS_EARLIER) & LEADER.followers & awaited));
    check_slack()
}
