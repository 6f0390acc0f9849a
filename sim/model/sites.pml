/*
 * sites.pml - two sites that compare their terms (src/core/replication/site.c).
 *
 * A site has a leader and two more members. Site 0 begins as the primary site. Any server can be
 * unreachable, and one former leader can go on repeating an old statement. Clocks are arbitrary.
 */
#define PRIMARY 1 /* a replica in the primary site */
#define DEMOTED 2
#define STANDBY 3
#define SERVES 4

#define SERVE 0
#define WAIT 1
#define YIELD 2
#define CONFLICT 3

#define is(fault) (variant == fault)
#define check(property, holds) property = (holds); assert(property)
#define goal(name, holds) check(goal_not_reached, !(is(name) && (holds)))

typedef Site {
    byte role;     /* PRIMARY, DEMOTED or STANDBY */
    byte term, seen;
    byte over;     /* what it had seen at its promotion */
    bool up, serves, unsure;
    bool failsafe; /* it serves without quorum, and records nothing */
    bool no_daemon;
    bool followed; /* it has seen the other site as a standby since its own promotion */
    bool learned;  /* it has the pair's identity */
    byte database; /* the system identifier, which an upgrade changes */
    byte orphan_role, orphan_term;
    /* These four exist only for the checks. */
    bool last;     /* its promotion was the latest one in real time */
    bool heard;    /* it has heard of the other site's latest promotion */
    bool later;    /* it had heard of that before its own latest promotion */
    bool replaced; /* the other site had a later promotion while this one was down */
}

Site site[2];
byte variant, promotions, upgrades, orphans;
bool one_writer = true, later_site_stays = true, no_stale_start = true, boot_displaces_none = true, goal_not_reached = true;

/* One site's view of the other one. */
byte role, term, verdict;
bool confirmed, stranger, alarm;

#define own site[s]
#define other site[1 - s]
#define paired (site[0].learned && site[1].learned && !is(FAULT_DATABASE_IDENTIFIES))
#define related (paired || site[0].database == site[1].database)
#define stated(one) (one.serves -> SERVES : one.role)

inline note(its_role, its_term) {
    if
    :: its_term > term || (its_term == term && its_role > role) -> role = its_role; term = its_term
    :: else
    fi
}

/* Site s asks every address of the other site. */
inline ask() {
    if
    :: other.up && related -> note(stated(other), other.term); confirmed = true
    :: other.up && related -> note(stated(other), other.term) /* only the leader answers */
    :: other.up && !related ->
        stranger = other.serves;
        confirmed = is(FAULT_STRANGER_CONFIRMS)
    :: other.orphan_role && related ->
        note(other.orphan_role, other.orphan_term);
        confirmed = is(FAULT_ONE_ANSWER_CONFIRMS)
    :: skip
    fi
}

inline judge(serving) {
    if
    :: role == SERVES && term == own.term && term && s == 0 && !is(FAULT_TIE_STAYS) -> verdict = YIELD
    :: else ->
        if
        :: term > own.term && (role == SERVES || (role == PRIMARY && serving && confirmed &&
                                                  (own.followed || is(FAULT_UNFOLLOWED_YIELDS)))) -> verdict = YIELD
        :: else ->
            if
            :: serving -> verdict = (role == SERVES || stranger -> CONFLICT : SERVE)
            :: !serving ->
                verdict = ((term > own.term && role != STANDBY && !is(FAULT_DEMOTED_IGNORED)) ||
                           (stranger && !is(FAULT_STRANGER_CONFIRMS)) ||
                           (role == SERVES && (term == own.term ||
                                               (own.unsure && !(paired && term == own.over) && !is(FAULT_BOOT_DISPLACES)))) ||
                           (own.unsure && !confirmed) -> WAIT : SERVE)
            fi
        fi
    fi
}

inline record() {
    if
    :: !own.failsafe && role ->
        own.seen = (term > own.seen -> term : own.seen);
        own.heard = own.heard || term == other.term;
        if
        :: own.role != PRIMARY && role == SERVES -> own.role = STANDBY; own.learned = other.learned
        :: own.role == PRIMARY && role == STANDBY && confirmed -> own.followed = true
        :: else
        fi
    :: else
    fi
}

inline forget() { role = 0; term = 0; verdict = 0; confirmed = false; stranger = false }

/* Site s acts on its view. */
inline act() {
    if
    :: own.up && !own.no_daemon ->
        record();
        if
        :: own.role == PRIMARY ->
            judge(own.serves);
            alarm = alarm || verdict == CONFLICT;
            if
            :: verdict == YIELD && !(own.failsafe && is(FAULT_FAILSAFE_STAYS)) ->
                check(later_site_stays, !own.later);
                check(boot_displaces_none, other.serves || !own.last);
                goal(GOAL_FAILSAFE_YIELDS, own.failsafe);
                goal(GOAL_YIELD_AFTER_UPGRADE, own.database != other.database);
                own.serves = false; own.unsure = false; own.replaced = false;
                own.failsafe = false; record(); own.role = DEMOTED
            :: verdict == SERVE && !own.serves ->
                check(no_stale_start, !own.replaced || other.role == STANDBY);
                check(boot_displaces_none, !(other.serves && other.last));
                goal(GOAL_SUCCESSOR_RESTARTS, other.serves);
                goal(GOAL_CONFIRMED_START, own.unsure && own.term);
                own.serves = true; own.unsure = false; own.replaced = false
            :: else
            fi
        :: else
        fi
    :: else
    fi;
    forget()
}

/* Connections can be opened from site s only. Its own statement travels with them. */
inline contact() {
    if
    :: related -> note(SERVES, other.term)
    :: else -> stranger = true
    fi;
    act();
    s = 1 - s;
    if
    :: other.serves && !other.no_daemon && paired && !is(FAULT_ONLY_ASKS) -> note(SERVES, other.term)
    :: else
    fi;
    act();
    s = 1 - s;
    /* The site that cannot be stopped has no daemon, or no identity in common with the other one. */
    check(one_writer, !(own.serves && other.serves) ||
                      (alarm && (other.no_daemon || !site[0].learned || !site[1].learned)));
    goal(GOAL_ALARM, own.serves && other.serves)
}

inline promote() {
    promotions--;
    select(term : 1 .. 4); /* the wall clock */
    own.over = own.seen;
    own.term = (own.term > own.seen -> own.term : own.seen);
    own.term = (term > own.term || is(FAULT_CLOCK_DECIDES) -> term : own.term + 1);
    term = 0;
    own.later = own.heard; other.later = false; other.heard = false;
    other.replaced = own.later && !other.up && other.role == PRIMARY;
    own.replaced = false; own.followed = false;
    own.last = true; other.last = false;
    own.role = PRIMARY; own.serves = true; own.unsure = false
}

inline step() {
    if
    :: own.up && !own.no_daemon -> ask(); act()
    :: own.serves && other.serves && !own.no_daemon -> contact()
    :: promotions && own.up && !own.serves -> promote()
    :: own.serves && !own.failsafe && !own.no_daemon -> own.serves = false; own.role = DEMOTED
    :: own.up ->
        own.up = false; own.serves = false; own.failsafe = false; own.no_daemon = false;
        own.orphan_role = 0; own.orphan_term = 0
    :: !own.up -> own.up = true; own.unsure = own.role == PRIMARY
    :: own.serves -> own.failsafe = !own.failsafe
    :: own.serves -> own.no_daemon = !own.no_daemon
    :: orphans && own.up && own.role != PRIMARY ->
        orphans--; own.orphan_role = own.role; own.orphan_term = own.term
    :: upgrades && own.serves -> upgrades--; own.database = 1
    fi;
    alarm = false;
    printf("site %d: up %d serves %d role %d term %d seen %d\n", s, own.up, own.serves, own.role, own.term, own.seen)
}

init {
    bit s;
    atomic {
        c_code { now.variant = atoi(getenv("variant")); };
        promotions = 3; upgrades = 1; orphans = 1;
        site[0].role = PRIMARY; site[0].serves = true; site[0].learned = true;
        site[1].role = DEMOTED;
        site[0].up = true; site[1].up = true; site[0].heard = true; site[1].heard = true
    };
    do
    :: atomic { if :: s = 0 :: s = 1 fi; step(); s = 0 }
    od
}
