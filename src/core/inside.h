/*
 * inside.h - the inside of a core; private to src/core, its tests and the simulator's checkers.
 *
 * Three parts: the replicated state (changed only by delivered decisions), what is known of the
 * group (membership.c), and what this node itself runs (local*.c). Each step: take the event in,
 * then let the local half act, then let the coordinator's half decide, then say when to wake.
 */
#ifndef HF_CORE_INSIDE_H
#define HF_CORE_INSIDE_H

#include "core/arrange.h"
#include "core/asked.h"
#include "core/core.h"
#include "core/parts.h"
#include "core/tiebreak.h"

#define HF_LATE_MS 100U      /* a wake-up this late can precede answers that are already due */
#define HF_TILT_GAP_MS 2000u /* a wake-up this late means that the node stood still */

enum hf_sync {
    HF_SYNC_NONE,  /* no membership yet */
    HF_SYNC_HELLO, /* members say what they hold */
    HF_SYNC_REGIME /* waiting for, or in, a regime */
};

struct hf_core {
    struct hf_core_config config;
    uint64_t now_ms, wall_ms;
    int64_t clock_lead_ms; /* of wall_ms over the time in the latest decision, when that arrived */
    int32_t utc_offset_s;  /* of local time; of the last event */
    uint64_t started_ms;
    uint64_t next_id;
    uint16_t too_new;   /* a format that is in use and that this daemon does not speak: it halts */
    bool halted;        /* and said so */
    bool shutting_down; /* HF_EVENT_SHUTDOWN */

    struct hf_state state;

    bool group_up;
    uint64_t connections; /* how often the connection to it was lost: whoever lost it begins anew */
    struct hf_event_membership membership;
    struct hf_event_quorum quorum;
    uint64_t settled_seq;                 /* number of the last ring that settled */
    uint64_t ring_since_ms[HF_NODES_MAX]; /* a computer is in the ring since then */
    uint64_t quorum_since_ms; /* this node has quorum without a break since then; 0 = it has not */
    uint64_t quorum_lost_ms;  /* 0 = in a regime, with quorum */
    bool sure; /* since this ring formed: nobody else can have decided what is not known here */
    uint64_t doubted; /* set of nodes that may have been given something then, and not seen since */
    struct hf_tiebreak tiebreak;
    uint64_t tilt_until_ms;
    uint64_t tilt_gap_ms; /* how long it stood still, or how far its clock went back */
    uint64_t behind_ms;   /* so far the clock of the events went back; our own goes on */
    uint64_t due_ms;      /* when the last step asked to be woken */
    uint64_t late_ms;     /* when a step last came more than HF_LATE_MS after that */

    uint8_t sync; /* enum hf_sync */
    uint64_t hello_ms;
    uint64_t hello_ring; /* ring in which it was said */
    uint64_t again_ms;   /* when a member that is left out says so again, 0 = it is not */
    bool hello_sent;
    bool introduced; /* since it connected, or began anew: all answered, or were asked once more */
    struct hf_hello hellos[HF_NODES_MAX];
    struct hf_witness_part witness;
    uint64_t synced;  /* members that hold the newest state of all members */
    bool running;     /* this daemon was in a regime before */
    bool cold;        /* no holder of the newest state was: the cluster starts */
    uint64_t cold_ms; /* wall clock of the regime that was opened then; 0 = none */
    uint64_t boot_ms; /* the same, also if this node joined later (boot.c) */
    bool synced_self; /* this node is in the regime of these members */
    bool behind;      /* the others have gone on from its state: only a snapshot helps */
    bool outsider;    /* one left that the regime does not have: it may have opened its own */
    bool receiving;   /* snapshot records are being installed */
    bool sending;     /* this node sends the snapshot */
    uint32_t send_cursor;
    uint32_t parts_out; /* snapshot messages of ours not yet delivered */
    uint64_t need;      /* members that asked for it */
    struct hf_away away[HF_NODES_MAX];

    bool in_flight;   /* a decision of ours is not yet delivered */
    uint64_t history; /* raised when the state is replaced by another one's: see hf_core_mark */
    uint64_t persisted_index, ack_wanted, ack_sent;
    uint64_t acked[HF_NODES_MAX];
    uint64_t vote_index; /* no vote was added since this decision; it must be durable first */
    uint64_t uncounted;  /* set: nodes that got their vote since corosync expected more than one */
    uint32_t since_snapshot; /* decisions persisted since the last snapshot */
    bool sync_now;           /* the one that is being applied is to be synced at once */
    bool ack_now;            /* and acknowledged: the next one waits for that */

    struct hf_measured own, own_of[HF_INSTANCES_MAX]; /* this node's daemon measured these */
    struct hf_measured heard[HF_NODES_MAX];           /* the nodes said so of themselves, */
    struct hf_measured heard_of[HF_INSTANCES_MAX];    /* and of what they run */
    uint64_t measured_ms;                             /* nothing of it is told before then */

    struct hf_report reports[HF_INSTANCES_MAX];
    uint8_t report_node[HF_INSTANCES_MAX];            /* who reported; HF_NODE_NONE = nothing */
    uint64_t unclean[HF_INSTANCES_MAX];               /* nodes where something of it is left, */
    uint64_t lacks[HF_LACKS_KINDS][HF_INSTANCES_MAX]; /* that lack something for it (lacks.c) */
    uint64_t repairs[HF_INSTANCES_MAX];      /* where somebody writes to its disks by hand */
    uint64_t mended[HF_INSTANCES_MAX];       /* that have it again since the instance failed */
    uint8_t network[HF_NODES_MAX];           /* enum hf_network: what each node says of its own */
    uint64_t network_since_ms[HF_NODES_MAX]; /* it says so since then */
    uint64_t network_told_ms[HF_NODES_MAX];  /* it last said so */
    uint64_t network_mute_ms; /* no regime since then, and no reports; 0 = there is */
    uint64_t network_void_ms; /* what was said before then is too old to go by */
    uint8_t network_own;
    uint64_t network_retry_ms;                     /* the stream ended by itself: not before then */
    bool network_report;                           /* something to tell the others */
    uint64_t network_id;                           /* the stream that watches it */
    uint64_t network_version;                      /* configuration that it was begun with */
    struct hf_power_work power_work[HF_NODES_MAX]; /* by whose power it is */
    struct hf_power_said power_said[HF_NODES_MAX];
    struct hf_local local[HF_INSTANCES_MAX];
    struct hf_ahead ahead[HF_INSTANCES_MAX];
    struct hf_gave_way gave_way[HF_INSTANCES_MAX];
    struct hf_preparation preparation[HF_INSTANCES_MAX];
    struct hf_service service[HF_INSTANCES_MAX];
    uint8_t heir[HF_INSTANCES_MAX];    /* who gets it when its owner is lost (heir.c) */
    bool heirs_stale;                  /* something has changed since they were worked out */
    uint64_t heirs_ms;                 /* when they are worked out again, 0 = nothing to do */
    uint8_t heirs_next;                /* the next owner whose loss is supposed */
    uint64_t yields[HF_INSTANCES_MAX]; /* by which permission its heir holds nothing, as it said */
    uint64_t inherits; /* set of the owners of which this node is a heir, as the state names it */
    uint64_t beside;   /* a heartbeat that this node writes: 16 bits instance + 1, then its place */
    struct hf_shot shot[HF_NODES_MAX];
    struct hf_cut cut[HF_NODES_MAX];
    struct hf_late_off late_off[HF_NODES_MAX];

    uint32_t queue_count;
    struct hf_queued queue[HF_QUEUE_MAX];
    struct hf_waiting waiting[HF_REQUESTS_MAX];
    uint64_t incoming_hash;

    struct hf_asked asked[HF_ASKED_MAX];  /* the newest first */
    uint64_t patch_order, patch_since_ms; /* this node, coordinating, knows that step since then */

    uint64_t stop_since_ms[HF_INSTANCES_MAX]; /* monotonic: when its stop was decided */

    struct hf_actions *out; /* of the step under way; NULL while restoring */

    /* From here on nothing is cleared at the start: what is large is written before it is read. */
    bool state_made,
        incoming_made; /* initialised once; from then on only what is used is touched */
    struct hf_stage stage;
    struct hf_outgoing outgoing;
    struct hf_state incoming; /* a snapshot takes effect only when it is whole */

    /* From here on: worked out from the rest when it is needed, and no part of an image. */
    uint64_t order_version; /* configuration that the next four are for; 0 = none yet */
    uint64_t order_terms;   /* and who leads each family */
    uint16_t order_count;
    uint16_t order[HF_INSTANCES_MAX]; /* instances, most important first */
    int32_t weight[HF_INSTANCES_MAX];
    struct hf_relations relations;
    struct hf_arrange arrange; /* made anew in each round, but for its answers[].known */
};

#endif
