/*
 * decide.h - what is to be done to each unit now. Pure: all that is known is compared with all that
 * should be, each time. Times are milliseconds of this computer's monotonic clock.
 */
#ifndef HF_GUARD_DECIDE_H
#define HF_GUARD_DECIDE_H

#include "guard/order.h"

#define HF_GUARD_TRIES 3u       /* to pause, to recycle; resuming is never given up */
#define HF_GUARD_WATCH_MS 10000 /* what fails so soon afterwards has failed of the outage */
#define HF_GUARD_BEFORE_MS                                                                         \
    60000 /* and so has what failed so shortly before the cluster said so                          \
           */
#define HF_GUARD_NEVER INT64_MAX

/* How the instances of a unit are, taken together: a stamp of their incarnations while all serve,
 * else one of these. */
enum { HF_GUARD_UNSEEN, HF_GUARD_DOWN, HF_GUARD_UNKNOWN, HF_GUARD_FIRST_STAMP };

struct hf_guard_need {
    uint64_t stamp;
    int64_t since_ms; /* all serve since then at the latest */
};

enum hf_guard_state {
    HF_UNIT_MISSING,
    HF_UNIT_STOPPED, /* by a person, or it has ended well */
    HF_UNIT_RUNNING,
    HF_UNIT_STARTING,
    HF_UNIT_CHANGING, /* somebody stops, restarts or reloads it */
    HF_UNIT_LOOPING,  /* has ended by itself, and systemd is not through with it */
    HF_UNIT_FAILED,
};

struct hf_guard_facts {
    enum hf_guard_state state;
    bool frozen, watchdog;
    int64_t started_ms, ended_ms;
    uint64_t invocation; /* another one with each start */
    uint64_t after;      /* set of units: systemd's order */
    uint64_t tied;       /* set of units that systemd restarts with it */
};

enum hf_guard_hold { HF_HOLD_NONE, HF_HOLD_BEGUN, HF_HOLD_DONE };

/* What has to outlast the process. It is on the disk before a deed begins. */
struct hf_guard_debt {
    uint64_t stamp; /* with which the unit is in order; another one is a takeover to make up for */
    enum hf_guard_hold hold;
    bool by_command;     /* the hold; else by freezing */
    uint64_t invocation; /* that was paused */
    uint64_t restarted;  /* the stamp for which it was recycled, though not yet seen to last */
    bool reviving;       /* reset-failed may have made it look stopped */
};

enum hf_guard_deed { HF_DEED_NONE, HF_DEED_PAUSE, HF_DEED_RESUME, HF_DEED_RECYCLE };

/* Why nothing is done, or no more. */
enum hf_guard_note {
    HF_NOTE_NONE,
    HF_NOTE_MISSING,
    HF_NOTE_STOPPED,
    HF_NOTE_FROZEN,
    HF_NOTE_TIED_FROZEN,
    HF_NOTE_THAWED,
    HF_NOTE_FAILED_BEFORE,
    HF_NOTE_WATCHDOG,
    HF_NOTE_FRESH,
    HF_NOTE_GIVEN_UP,
};

struct hf_guard_unit {
    /* As stated. */
    bool pauses, has_commands;
    uint64_t after;
    /* As seen last. */
    struct hf_guard_need need;
    struct hf_guard_facts facts;

    struct hf_guard_debt debt;

    /* Of decide.c; they begin as zeros. */
    uint64_t aim; /* the stamp that it works towards */
    int64_t back_ms, good_ms, retry_ms, watch_ms, aimed_ms;
    unsigned tries;
    bool left, acted; /* for this aim: it is left alone; something was done */
    enum hf_guard_deed busy;
    uint64_t busy_aim;

    /* What hf_guard_decide has for the caller. */
    enum hf_guard_deed deed; /* begin it, and tell hf_guard_done */
    enum hf_guard_note note; /* say it */
};

struct hf_guard_world {
    int64_t now_ms;
    bool trusted;     /* the needs are of a cluster that is believed now */
    int64_t heard_ms; /* when one was last; else when this process began */
    bool ending;
    int64_t spread_ms, lost_after_ms;
    unsigned host_permille; /* where in its share of the spread this computer acts */
    unsigned count;
    struct hf_guard_unit units[HF_GUARD_UNITS_MAX];
};

/* Takes in how the cluster is. True: there may be something to do; get the facts, and decide. */
bool hf_guard_aim(struct hf_guard_world *world);

/* Sets deed and note of each unit. Returns when to decide again if nothing else happens. */
int64_t hf_guard_decide(struct hf_guard_world *world);

void hf_guard_done(struct hf_guard_unit *unit, bool well, int64_t now_ms);

#endif
