/*
 * core.h - the decisions of Holdfast: one pure function.
 *
 * hf_core_step takes an event with its time and fills actions; nothing else changes a core. The
 * core makes no system call, reads no clock, allocates nothing, logs nothing and cannot fail. The
 * daemon runs it with real drivers, the simulator with simulated ones.
 *
 * The structure is large (about 20 MiB of address space, little of it touched): allocate it once.
 * All of it is private to src/core except what the functions here return.
 */
#ifndef HF_CORE_CORE_H
#define HF_CORE_CORE_H

#include "core/event.h"
#include "core/state.h"

struct hf_core;

/* A watchdog is opened with this time. One that cannot be as quick is told by its time alone:
 * an earlier version, which does not read that, must not count on it. */
#define HF_WATCHDOG_FIRST_S 15u

/* How this node knows itself when it starts. */
struct hf_core_config {
    uint8_t node;              /* own slot = corosync node id - 1 */
    uint64_t incarnation;      /* differs each time the daemon starts */
    uint16_t speaks;           /* newest format it speaks (format.h); 0 = HF_FORMAT_NEWEST */
    bool watchdog;             /* a hardware or software watchdog guards this node */
    bool prepares;             /* its drivers have HF_STEP_PREPARE */
    uint8_t watchdog_s;        /* the shortest time that it can do; 0 = any that is stated */
    char cluster[HF_NAME_MAX]; /* used only when this node makes a new cluster */
    char name[HF_NAME_MAX];
    char public_address[HF_ADDRESS_MAX];
    char private_address[HF_ADDRESS_MAX];
};

size_t hf_core_size(void);

/* core: hf_core_size() zeroed bytes, aligned like a pointer, or a core that is not used any more:
 * it begins anew. */
void hf_core_init(struct hf_core *core, const struct hf_core_config *config, uint64_t now_ms,
                  uint64_t wall_ms);

/* Before the first step: state from this node's own disk, snapshot records first, then decisions in
 * order, exactly the bytes that were given out to be persisted. Returns false for bytes that do
 * not decode or do not follow (the rest must then not be restored). Of a format that it does not
 * speak a core takes nothing; its first step then asks to halt. */
bool hf_core_restore_snapshot(struct hf_core *core, const uint8_t *bytes, size_t length);
bool hf_core_restore_decision(struct hf_core *core, const uint8_t *bytes, size_t length);

void hf_core_step(struct hf_core *core, const struct hf_event *event, struct hf_actions *actions);

/* The whole state as records of at most HF_MESSAGE_MAX bytes: call with *cursor 0, then again until
 * it returns 0. Valid as long as no step comes in between. */
size_t hf_core_snapshot(const struct hf_core *core, uint32_t *cursor, uint8_t *bytes, size_t room);

/* How far the state is, as PERSIST and SNAPSHOT name it and HF_EVENT_PERSISTED returns it: the
 * index of the newest decision, and above it a number that differs when the state was replaced. It
 * only grows while the core lives. */
uint64_t hf_core_mark(const struct hf_core *core);

/* Views for status, tests and checkers. */
const struct hf_state *hf_core_state(const struct hf_core *core);
uint8_t hf_core_self(const struct hf_core *core);

enum hf_core_condition {
    HF_CORE_NO_GROUP, /* corosync is not there */
    HF_CORE_NO_QUORUM,
    HF_CORE_JOINING, /* quorate, but not yet in the regime */
    HF_CORE_MEMBER   /* holds the state and takes part */
};

struct hf_core_view {
    enum hf_core_condition condition;
    bool coordinator;
    uint64_t members; /* of the group as the engine says */
    uint32_t votes, expected;
    bool unrecorded;       /* enough nodes are up, but too few of them write decisions to disk */
    bool tilted;           /* the clock jumped: observing, not acting */
    struct hf_reason tilt; /* and why, or HF_REASON_NONE */
};

void hf_core_view(const struct hf_core *core, struct hf_core_view *ret);

/* Who would be given an instance if its owner were lost now, as far as it has room: up, in service,
 * with its disks and server, and nothing there that it is kept apart from. HF_NODE_NONE = nobody.
 */
uint8_t hf_core_next(const struct hf_core *core, uint16_t instance);
/* Why the node could not run it now, first of all what it lacks; HF_REASON_NONE: it could. */
enum hf_reason_code hf_core_lacks(const struct hf_core *core, uint16_t instance, uint8_t node);

/* What the nodes have reported about their corosync.conf. */
struct hf_node_lists {
    uint64_t listed[HF_NODES_MAX]; /* the nodes in each node's file; 0 = not reported */
    uint64_t reporting;            /* nodes whose daemon runs and is not too old to report that */
};

/* The nodes whose corosync.conf may still list a removed node. Corosync must not reload while there
 * is one, because that node could then form a ring with the removed node, without the others. */
uint64_t hf_core_reload_awaits(const struct hf_core *core, const struct hf_node_lists *lists);
/* Whether the ring would lose quorum without one of its votes. A removed node stays until then. */
bool hf_quorum_needs_all(const struct hf_event_quorum *quorum);
/* The newest list of the votes is on so many disks that every possible quorum knows it. */
bool hf_core_votes_settled(const struct hf_core *core);
/* Enough to drop a removed node from corosync.conf: the other half of the votes is no quorum by the
 * list in which that one still has its own. */
bool hf_core_removal_settled(const struct hf_core *core);
/* The node of that name whose removal is decided and not yet settled; HF_NODE_NONE = none. */
uint8_t hf_core_removal_pending(const struct hf_core *core, const char *name);
/* The list with a second node's vote, and the witness's, may be written to corosync.conf. */
bool hf_core_second_settled(const struct hf_core *core);
/* The second node gets no vote before the witness disk has taken a write. */
bool hf_core_second_waits(const struct hf_core *core);
/* This node's list is from before the second node had its vote, and costs it its quorum: it is to
 * be written anew all the same. */
bool hf_core_list_outdated(const struct hf_core *core);
enum hf_core_condition hf_core_condition(const struct hf_core *core);

/* What this node itself runs of an instance, whatever the replicated state says. */
struct hf_local_view {
    enum hf_phase phase;
    uint32_t generation;
    bool inspected;    /* false: not yet known after the start of the daemon */
    bool glimpsed;     /* before that: only the disks have not answered */
    bool unseen;       /* it never was known: all is taken to be here, and is being removed */
    uint64_t asked_ms; /* when the daemon began to look */
    bool acquired, mounted, address_up, engine_up;
    bool unclean;         /* something could not be removed yet */
    bool disk_hangs;      /* a test write has made no progress for 5 s */
    bool failsafe;        /* it runs without quorum, because replication still works */
    bool replica;         /* of a replicated instance; no failover depends on its stop */
    uint16_t patience_ms; /* as HF_EVENT_PATIENCE said last */
};

void hf_core_local_view(const struct hf_core *core, uint16_t instance, struct hf_local_view *ret);

/* 0 while a planned stop of the instance is being prepared or advances. If a switchover waits only
 * for replicas to apply their log, the shortest of their backlogs. Otherwise HF_STOP_NOT_COMING. */
#define HF_STOP_NOT_COMING UINT32_MAX
uint32_t hf_core_stop_waits_ms(const struct hf_core *core, uint16_t instance);

static inline bool hf_core_stop_is_coming(const struct hf_core *core, uint16_t instance)
{
    return hf_core_stop_waits_ms(core, instance) != HF_STOP_NOT_COMING;
}

/* A node has left the ring and may only stand still: for how long in all it is not lost. 0 = it is
 * not waited for. */
uint32_t hf_core_awaits_ms(const struct hf_core *core, uint8_t node);
/* Whether the node would be lost only after HF_STALL_MS of silence, because its primaries have just
 * failed over needlessly, or their successors could not commit. */
bool hf_core_waits_longer(const struct hf_core *core, uint8_t node);

/* What a member promises with each feeding of the watchdog: to be a member still at that time, or
 * to serve nothing except in failsafe mode. It outlives the daemon. 0: this node is neither a
 * member nor entirely in failsafe mode. */
uint64_t hf_core_promise_ms(const struct hf_core *core, uint64_t now_ms);

/* Whether this node keeps its promises (what must be stopped is stopped in time). While it is false
 * the daemon must not feed the watchdog. promised_ms: the last promise of a daemon before this one,
 * since the computer started; 0 = none. */
bool hf_core_may_feed_watchdog(const struct hf_core *core, uint64_t now_ms, uint64_t promised_ms);

/* What this node has of the public network, over which clients come. More is better; what is not
 * known is no better than anything. */
enum hf_network {
    HF_NETWORK_UNKNOWN,
    HF_NETWORK_GONE,   /* no link, or no address */
    HF_NETWORK_SILENT, /* a link, and nobody there answers */
    HF_NETWORK_WHOLE
};
enum hf_network hf_core_network(const struct hf_core *core);

/* The witness disk: whether its vote gives these members quorum at all; whether they have none
 * without it; and how long this node lets the other side go first when both try to get it, so that
 * the healthier one wins. */
const char *hf_core_witness_disk(const struct hf_core *core); /* NULL = it has no vote */
bool hf_core_witness_helps(const struct hf_core *core, uint64_t members);
bool hf_core_witness_decides(const struct hf_core *core, uint64_t members);
uint32_t hf_core_witness_delay_ms(const struct hf_core *core);

/* A heartbeat that this node writes itself, without a reservation: whoever watches another one's
 * looks at it, too. False: it writes none. */
bool hf_core_beside(const struct hf_core *core, uint16_t *ret_instance, uint64_t *ret_place);

#endif
