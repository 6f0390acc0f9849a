/*
 * rules.h - when is the owner of an instance dead? One pure function of what was seen.
 *
 * Two signs: the counter that it writes on the shared disk, and the answers of its kernel to echo
 * questions. The watcher looks, asks when it is told to, and notes what comes; the verdict follows.
 * A heartbeat that rests (pace.h) is silent with the one that leads, where that is watched here
 * too. The simulator runs the same rules (docs/internals/heartbeat.md). Times: any clock that only
 * grows; when it does not, or the watcher was away, it begins anew.
 */
#ifndef HF_DRIVER_HEARTBEAT_RULES_H
#define HF_DRIVER_HEARTBEAT_RULES_H

#include <stdbool.h>
#include <stdint.h>

#define HF_HEARTBEAT_INTERVALS 3u      /* so many without a new counter are silence */
#define HF_HEARTBEAT_QUESTIONS 3u      /* so many in a row without an answer, too */
#define HF_HEARTBEAT_REACHED_MS 3000u  /* a network that was silent before says nothing now */
#define HF_HEARTBEAT_GREETING_MS 1000u /* so often an owner that is alive is asked */

/* A disk that was away so long for the watcher may have been away for all, and comes back to one
 * node after the other: for so long again, an owner that writes nothing has not lost its path. */
#define HF_HEARTBEAT_STALL_MS 1000u
#define HF_HEARTBEAT_RETURN_MS 6000u

#define HF_HEARTBEAT_MEMORY_MS 60000u /* for so long, at least, the longest gap is remembered */

/* Of a virtual machine: a snapshot, the end of a migration, a crowded host. With the intervals of
 * silence it stays below the time that corosync needs by default. */
#define HF_HEARTBEAT_VIRTUAL_PAUSE_MS 500u

/* How long an owner may stand still: what timings.patience states, else what fits its machine. It
 * tells that with each heartbeat. */
uint16_t hf_heartbeat_pause_ms(bool stated, uint16_t stated_ms, bool is_virtual);

/* The silence after which an owner that may stand still for pause_ms is dead. longest_ms: the
 * longest time between two of its heartbeats lately; 0 = not known. */
uint64_t hf_heartbeat_patience_ms(uint32_t interval_ms, uint16_t pause_ms, uint32_t longest_ms);

/* Of one owner's heartbeats that do not rest, the one that was seen to advance last. All judges of
 * that owner share it. Begins with zeros. */
struct hf_heartbeat_lead {
    uint64_t moved_ms, looked_ms; /* 0 = there is none */
    uint32_t longest_ms;
    uint32_t by; /* the caller's name for its judge */
};

struct hf_heartbeat_judge {
    uint32_t interval_ms;
    uint16_t pause_ms;             /* as the owner told last */
    uint64_t looked_ms;            /* last look; 0 = none yet */
    bool seen;                     /* a block of the owner was there, with this counter */
    bool beats;                    /* and it was seen to advance */
    bool steady;                   /* and since it did last, it was looked at all the time */
    uint8_t punctual;              /* advances in a row that came an interval after the last */
    uint16_t rest_ms;              /* as that block says */
    struct hf_heartbeat_lead lead; /* as it was told last */
    uint64_t counter;
    uint64_t moved_ms;      /* when it was seen to advance last */
    uint32_t longest_ms[2]; /* between two advances of one that lived: lately, and before */
    uint64_t turned_ms;     /* when lately began */
    uint64_t answered_ms;   /* when the owner answered last; 0 = never */
    uint64_t asked_ms;      /* the last question */
    uint64_t unheard_ms; /* the first question since the last answer, or since the counter moved */
    unsigned unheard;    /* and how many */
    uint32_t others;     /* set of the other nodes that answered since the counter moved last */
    uint64_t back_ms;    /* when the disk came back from a stall; 0 = it had none */
    bool beside;         /* this node writes a heartbeat itself, on such a disk, */
    uint64_t beside_counter,
        beside_ms; /* which was seen to advance then; 0 = not since it matters */
};

void hf_heartbeat_begin(struct hf_heartbeat_judge *judge, uint32_t interval_ms);

/* A look at the disk. found: it could be read, and the block is the owner's. */
void hf_heartbeat_look(struct hf_heartbeat_judge *judge, uint64_t now_ms, bool found,
                       uint64_t counter);

/* The read for the next look has taken so long. */
void hf_heartbeat_waited(struct hf_heartbeat_judge *judge, uint64_t now_ms, uint64_t waited_ms);

/* The owner's block says how long it may stand still. */
void hf_heartbeat_told(struct hf_heartbeat_judge *judge, uint16_t pause_ms);

/* Before a look: what is known of the lead. Returns whether the block is to be read; if not, the
 * look finds it as it was. */
bool hf_heartbeat_follow(struct hf_heartbeat_judge *judge, uint64_t now_ms,
                         const struct hf_heartbeat_lead *lead);

/* After a look: the rest that the block announces. This one may be the lead now, or no more. */
void hf_heartbeat_lead(struct hf_heartbeat_judge *judge, uint16_t rest_ms, uint32_t name,
                       struct hf_heartbeat_lead *lead);

/* A look at the heartbeat that this node writes itself: a disk that takes no writes takes none of
 * anybody, and is no sign of a death. To be told from when the owner is late. */
void hf_heartbeat_look_beside(struct hf_heartbeat_judge *judge, uint64_t now_ms, uint64_t counter);

/* Whether the owner is to be asked now: it is late, or was not asked for a while. */
bool hf_heartbeat_to_ask(const struct hf_heartbeat_judge *judge, uint64_t now_ms);
void hf_heartbeat_asked(struct hf_heartbeat_judge *judge, uint64_t now_ms);
void hf_heartbeat_answered(struct hf_heartbeat_judge *judge, uint64_t now_ms);
/* Another node did: a number below 32. */
void hf_heartbeat_heard(struct hf_heartbeat_judge *judge, unsigned other);
bool hf_heartbeat_is_late(const struct hf_heartbeat_judge *judge, uint64_t now_ms);

/* How long the owner has been silent in every way, when that is long enough; else 0. Long enough is
 * longer where it was irregular while it lived: on a crowded machine, on a disk that stalls. */
uint32_t hf_heartbeat_dead(const struct hf_heartbeat_judge *judge, uint64_t now_ms);

/* How long nothing was written, by an owner that may live, to a disk that was read all the time,
 * when that is long enough to ask what is wrong with its path to the disk; else 0. */
uint32_t hf_heartbeat_still(const struct hf_heartbeat_judge *judge, uint64_t now_ms);

#endif
