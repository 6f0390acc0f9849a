/* state.pml - the parameters, variables and properties of the model in replication.pml. */

/* The runner passes these in the environment, so that one compiled verifier serves all searches. */
hidden byte members;        /* 3 or 4 */
hidden byte max_commits;    /* up to COMMITS */
hidden byte max_elections, max_switchovers, max_restores;
hidden byte max_changes;    /* steps of sync_set.c; 0 = any number */
hidden byte max_rollbacks;  /* cluster restarts that lose decisions; up to 2 */
hidden byte delays;         /* flushing a record and applying a rule are separate steps */
hidden byte sites;          /* two bits for each member's site under cross_site: required; 0 = off */
hidden byte max_outages;    /* sites that are lost or isolated, one at a time */
hidden byte variant;        /* a planted fault or a goal; 0 = none */

/* The runner numbers the names that begin with FAULT_ and GOAL_. */
#define PLANTED(name) (variant == name)
#define REACH(name, condition) goal_not_reached = !(variant == name && (condition)); assert(goal_not_reached)
#define REQUIRE(property, condition) property = (condition); assert(property)
hidden byte no_commit_lost, one_primary, within_slack, rewind_is_safe, failsafe_is_primary, goal_not_reached;
hidden byte commit_is_elsewhere, others_can_elect;

/* Sets of members and sets of commits are bit masks. */
#define MEMBERS 4
#define COMMITS 3
#define BIT(x) (1 << (x))
#define HAS(set, x) (((set) >> (x)) & 1)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3))
#define SUBSET(a, b) (((a) & ~(b)) == 0)
#define ADD(set, x) set = set | BIT(x)
#define REMOVE(set, x) set = set & ~BIT(x)
#define THOSE(test) (test(0) | test(1) << 1 | test(2) << 2 | test(3) << 3)
#define EVERYONE (BIT(members) - 1)
#define EACH(x) for (x : 0 .. members - 1)
#define WHEN(condition, action) if :: (condition) -> action :: else fi
hidden byte i, c, set, former; /* scratch values within one d_step */

/* ---- The replicated state (group.h) ---- */

mtype = { OUT, NAMED, SAFE, LEAVING, ADDED, RELEASED };
mtype = { SERVING, VACANT, GIVES_WAY, PROMOTED };

typedef Group {
    mtype stand[MEMBERS];
    mtype turn;
    byte leader, successor, slack;
    byte lapsed, rechecked;   /* sets: the proof does not hold; a new one is requested */
    byte missed, unproved;    /* sets: history.term and history.unproved */
    byte rewinding, kept;     /* sets */
    bool resumed              /* a switchover was called off, and the primary has not restarted */
};
Group group;

/* comeback[r] is the state that rollback r will load, chosen in advance from the states that occur.
 * The latest decision is durable exactly if no rollback is going to load a different state. */
Group comeback[2];
byte chosen, outdated;        /* sets of rollbacks */
#define DURABLE (outdated == 0)

inline copy_group(to, from) {
    EACH(i) { to.stand[i] = from.stand[i] }
    to.turn = from.turn; to.leader = from.leader; to.successor = from.successor; to.slack = from.slack;
    to.lapsed = from.lapsed; to.rechecked = from.rechecked; to.missed = from.missed; to.unproved = from.unproved;
    to.rewinding = from.rewinding; to.kept = from.kept; to.resumed = from.resumed
}
hidden Group blank;

/* ---- The two rules (rule.c) ---- */

byte voters, awaited;         /* sets, derived from group.stand */
#define IS_SAFE(m) (group.stand[m] == SAFE)
#define VOTES(m) (IS_SAFE(m) || group.stand[m] == ADDED || group.stand[m] == RELEASED)
#define IS_AWAITED(m) (IS_SAFE(m) || group.stand[m] == NAMED || group.stand[m] == LEAVING)
#define COMMIT_K (COUNT(awaited | voters) - group.slack)
#define ELECTION_K (COUNT(voters) - group.slack)
#define HAS_SLACK (COUNT(awaited) > COMMIT_K)

/* ---- Sites (zones.c) ---- */

#define SITE(m) ((sites >> 2 * (m)) & 3)
#define PEERS(m) ((SITE(0) == SITE(m)) | (SITE(1) == SITE(m)) << 1 | (SITE(2) == SITE(m)) << 2 | (SITE(3) == SITE(m)) << 3)
#define IN_RULE(m) (group.stand[m] != OUT && group.stand[m] != LEAVING)
byte remote;                  /* set of the members at other sites than the leader's */
byte in_rule;                 /* set of the remote members that are neither out nor leaving */
byte cut_off;                 /* set of the members at the site that is lost or isolated */

inline locate() {
    remote = EVERYONE & ~PEERS(group.leader);
    in_rule = THOSE(IN_RULE) & remote
}

/* ---- The database servers ---- */

typedef Rule { byte replicas, k };

/* A log is a set of commits, and its position is their count. Each commit extends one log, so a subset is a prefix. */
typedef Server {
    byte log, flushed;
    bool primary;
    byte followers;           /* set of the replicas that are configured to receive its log */
    byte waiting;             /* set of the commits that it has not acknowledged yet */
    Rule rule, next           /* in force, and on its way from the daemon */
};
Server server[MEMBERS];
byte confirmed[COMMITS];      /* sets of the replicas that have confirmed a waiting commit */
#define LEADER server[group.leader]
#define POSITION(m) COUNT(server[m].flushed)

/* The primary's observations. They count only until the next decision. */
bool rule_sent, rule_seen;
byte earlier;                 /* its log when the current rule took effect */
byte proved;                  /* set: HF_SAID_PROVED */

/* ---- What only the checker knows ---- */

byte commits, changes, elections, switchovers, rollbacks, outages;
byte acknowledged;
byte forfeited;               /* commits that the winner of an unproved election lacked after a restore */
byte newest;                  /* the member that most recently began to serve */
byte restored;                /* set */
bool leader_restored;
#define OWED (acknowledged & ~forfeited)
#define LACKS_C(m) (!HAS(server[m].flushed, c))

/* Where a promotion is possible, a planted fault has to lose a commit instead of just breaking this invariant. */
inline check_slack() {
    for (c : 0 .. commits - 1) {
        set = THOSE(LACKS_C) & voters & ~(restored & group.lapsed);
        REQUIRE(within_slack, (variant && max_elections + max_switchovers) ||
                              !HAS(OWED, c) || COUNT(set) <= group.slack)
    }
}
