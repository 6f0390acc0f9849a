/*
 * status.h - the answers to status and why, from the replicated state.
 *
 * Pure: the state and the time come in, JSON goes out (docs/reference/control-protocol.md describes
 * it). All times are wall clock, ms since 1970; nothing is shown that is not known. Each returns a
 * new value, or NULL when memory ran out.
 */
#ifndef HF_DAEMON_STATUS_H
#define HF_DAEMON_STATUS_H

#include <jansson.h>

#include "core/core.h"
#include "core/state.h"
#include "daemon/measure/measure.h"
#include "daemon/measure/recovery_model.h"
#include "daemon/words/history.h"

/* The networks between the nodes, numbered as the links in corosync.conf. */
enum { HF_STATUS_PRIVATE, HF_STATUS_PUBLIC, HF_STATUS_NETWORKS };

/* What this node's corosync says of them, by network; bit = node. */
struct hf_status_links {
    uint64_t known[HF_STATUS_NETWORKS];
    uint64_t up[HF_STATUS_NETWORKS];
};

/* What a node saw of the size of an instance (core/size.h). */
struct hf_status_size {
    bool seen, degraded;
    uint64_t since_ms; /* 0 = before this daemon started */
    char waits[256]; /* where its engine runs: "at the next start: shared_buffers"; "" = nothing */
};

/* What a look at the counters said; at_ms 0: there was none. */
struct hf_status_used {
    uint64_t at_ms; /* wall clock */
    uint32_t known; /* bit = enum hf_measure */
    uint64_t amount[HF_MEASURES];
};

/* What this node itself measured of an instance. */
struct hf_status_use {
    struct hf_status_used used;        /* while it runs here: the newest look */
    struct hf_measure_demand measured; /* what it needs, by this node's journal; known 0: nothing */
};

/* And of itself. 0 = not known. */
struct hf_status_machine {
    struct hf_status_used used;
    struct {
        uint64_t cpu_milli, memory_bytes, network_bytes_s;
    } has;
};

/* The witness, a disk or a host, as this node sees it. */
struct hf_status_witness {
    bool answers;        /* it could be read and written, or be reached, when last looked at */
    bool votes;          /* this node counts its vote */
    char text[256];      /* what there is to say of it; "" = nothing yet */
    bool behind;         /* a newer state of another use stands there: this node has to wait */
    char unwritten[256]; /* why this node could not write the state to it; "" = it could */
};

struct hf_past;

struct hf_status_input {
    const struct hf_state *state;
    const struct hf_core *core; /* NULL = only the state and the statistics are known */
    struct hf_core_view view;
    bool outdated; /* this node was paused, and has not heard from the cluster since */
    uint8_t self;
    const char *self_name; /* also known before this node has the state */
    uint64_t wall_ms;
    uint64_t now_ms; /* by the core's clock */
    /* What this node itself runs; NULL = not looked at. */
    void (*local)(void *user, uint16_t instance, struct hf_local_view *ret);
    /* What would follow if the node of instance failed now. False: not known; NULL = never. */
    bool (*recovery)(void *user, uint16_t instance, struct hf_recovery_estimate *ret);
    /* Who is next in line, and what a node lacks to run it, as all nodes tell; NULL = by the state
     * alone, and not known. */
    uint8_t (*next)(void *user, uint16_t instance);
    bool (*stop_is_coming)(void *user, uint16_t instance); /* hf_core_stop_is_coming, or NULL */
    enum hf_reason_code (*lacks)(void *user, uint16_t instance, uint8_t node);
    const struct hf_status_links *links;     /* NULL = not known */
    const struct hf_status_witness *witness; /* as this node sees it; NULL = not looked at */
    const struct hf_status_size *sizes;      /* of each instance; NULL = not looked at */
    const struct hf_status_use *uses;        /* of each instance; NULL = not measured */
    const struct hf_status_machine *machine; /* of this node; NULL = not measured */
    const char *timings_refused;             /* by corosync; NULL or "" = none */
    json_t *const *names;     /* by node: network names it cannot keep; NULL = not looked at */
    json_t *const *notes;     /* by node: its report (modules/node_report), or NULL */
    const json_t *own_health; /* the health section that this node would report, or NULL */
    const json_t *figures;    /* by instance: replication statistics (modules/replica_stats) */
    uint64_t stopped;         /* nodes that are drained only because they were stopped in order */
    uint64_t untargeted;      /* nodes of a version that does not keep recovery.within */
    uint32_t awaits_ms[HF_NODES_MAX]; /* hf_core_awaits_ms */
    const json_t *shipping;           /* hf_shipping_told */
    const struct hf_past *past;       /* NULL = nothing was kept */
    const json_t *said;               /* rows of modules/audit; NULL = none */
    void *local_user;                 /* of local, recovery, next and lacks */
};

/* "private", "public". */
const char *hf_status_network(unsigned network);

/* The whole reply: {"ok":true,"self":{"name","state"},"data":{...}}. */
json_t *hf_status_reply(const struct hf_status_input *input);

/* The field "routes" of status and serving; null on a node without the current state. */
json_t *hf_status_routes_json(const struct hf_status_input *input);

/* The data of the answer to serving. */
json_t *hf_status_serving_json(const struct hf_status_input *input);

/* Its parts. */
json_t *hf_status_self_json(const struct hf_status_input *input);
json_t *hf_status_json(const struct hf_status_input *input);

/* Things that want a person's eye: [{"code","text","hint"?,"node"?,"nodes"?,"instance"?,...}]. */
json_t *hf_status_warnings_json(const struct hf_status_input *input);

/* The newest takeover or move of any instance that has ended, as one line; null = none. */
json_t *hf_status_last_json(const struct hf_state *state);

/* Why instance (which exists) is where it is. */
json_t *hf_why_json(const struct hf_status_input *input, uint16_t instance);

/* target.c: recovery.within, and how it is kept; null: it has none. */
json_t *hf_status_target_json(const struct hf_status_input *input, uint16_t instance);

/* What a failover of instance would take now, 0 = not known; and whether that is a guess. */
uint64_t hf_status_expected_ms(const struct hf_status_input *input, uint16_t instance,
                               bool *ret_assumed);

/* failover.c: the last one from a silent node, beside what was expected; null: there was none. */
json_t *hf_status_failover_json(const struct hf_status_input *input, uint16_t instance);

/* patience.c: its owner is silent and waited for; null: it is not. */
json_t *hf_status_awaited_json(const struct hf_status_input *input, uint16_t instance);

/* Adds all that status and why alike say of its recovery time and its patience. */
void hf_status_add_times(const struct hf_status_input *input, uint16_t instance, json_t *json);

/* Whether this node holds the cluster's current state. */
bool hf_status_current(const struct hf_status_input *input);

/* The word for the phase of instance as this node can know it: without the cluster's state it knows
 * only its own part, and says "unknown" of the rest. */
const char *hf_status_phase(const struct hf_status_input *input, uint16_t instance);

/* Whether instance serves with its degraded profile, as far as this node knows. */
bool hf_status_degraded(const struct hf_status_input *input, uint16_t instance);

/* What of its size waits, where its engine runs on this node; "" = nothing. */
const char *hf_status_waits(const struct hf_status_input *input, uint16_t instance);

/* {"degraded","degraded_since_ms","size_waits"} */
json_t *hf_status_size_json(const struct hf_status_input *input, uint16_t instance);

/* {"stated","measured","used","counts"} of instance, and the same of a node's capacity. */
json_t *hf_status_demand_json(const struct hf_status_input *input, uint16_t instance);
json_t *hf_status_capacity_json(const struct hf_status_input *input, uint8_t node);

/* What the configuration states of demand or capacity, in the units of what is measured
 * (hf_measure_word); null where it states nothing. */
json_t *hf_status_amounts(const uint64_t stated[HF_RESOURCES]);

/* notes.c: since when a node is up, which is never longer than its computer runs. */
uint64_t hf_status_up_since(const struct hf_status_input *input, uint8_t node);

/* What a failover of instance would take, as its owner said; null = not known. */
json_t *hf_status_recovery_ms(const struct hf_status_input *input, uint16_t instance);
/* So long its owner may stand still, as that told; null: not known. */
json_t *hf_status_patience_ms(const struct hf_status_input *input, uint16_t instance);
json_t *hf_status_patience_json(const struct hf_status_input *input, uint16_t instance); /* why */

/* [{"mount","size_bytes","free_bytes"}] of what an instance has mounted; {"path",...} or null:
 * where a node keeps the state. free_bytes: for others than root. */
json_t *hf_status_instance_room_json(const struct hf_status_input *input, uint16_t instance);
json_t *hf_status_node_room_json(const struct hf_status_input *input, uint8_t node);

/* [{"node","time_ms","what","text","log"}]: the newest failure of instance on each node. */
json_t *hf_status_failures_json(const struct hf_status_input *input, uint16_t instance);

/* Why the nodes were not taken, as hf_json_rejections has it; with "detail", what was said there.
 */
json_t *hf_status_rejections_json(const struct hf_status_input *input, uint16_t instance);

/* Adds "detail", what was said of the last failure, and "log", {"node","path"}, where the rest is.
 */
void hf_status_add_said(const struct hf_status_input *input, uint16_t instance, json_t *json);

/* Of what is online and not well: adds "condition", what is the matter, and "hint". */
void hf_status_add_condition(const struct hf_status_input *input, uint16_t instance, json_t *json);
/* How far a long start, promotion, stop or preparation of a stop has got, or "". */
const char *hf_status_progress(const struct hf_status_input *input, uint16_t instance);

/* The same of the newest failure since then, to the answer of a command that failed. */
void hf_status_add_newest(const struct hf_status_input *input, uint16_t instance, uint64_t since_ms,
                          json_t *error);

/* So long an engine that ended by itself is told. */
#define HF_STATUS_ENDED_MS (UINT64_C(600) * 1000u)

/* lacks.c: [{"node","reason"}], possible owners in service that could not run instance now. */
json_t *hf_status_could_not_json(const struct hf_status_input *input, uint16_t instance);

/* votes.c: whether the failure of any node would end the quorum. */
bool hf_status_last_vote(const struct hf_status_input *input);

/* HF_NODE_NONE = nobody. */
uint8_t hf_status_next(const struct hf_status_input *input, uint16_t instance);

/* in_use.c: who has the disk of instance in hand on node, so that it could not take it or, as its
 * owner, give it away soon; "" = nobody, or not known. */
const char *hf_status_in_use(const struct hf_status_input *input, uint16_t instance, uint8_t node);

/* The same as a reason, {"code","text"}; NULL = nobody. */
json_t *hf_status_in_use_json(const struct hf_status_input *input, uint16_t instance, uint8_t node);

/* The refusal of a move to node, HF_NODE_NONE = to the next in line, that would end without service
 * for that reason; NULL = there is none. */
json_t *hf_status_refuse_move(const struct hf_status_input *input, uint16_t instance, uint8_t node);

/* The same of a drain: of the first instance of node that could not move. */
json_t *hf_status_refuse_drain(const struct hf_status_input *input, uint8_t node);
/* Whether an unplanned change of owner or primary is in progress. */
bool hf_status_fails_over(const struct hf_instance_state *now);
/* Why a switchover to that member needs --force, or NULL. */
json_t *hf_status_refuse_target(const struct hf_status_input *input, uint16_t member);

/* not_served.c: of why instance is not served, what a person is to mend. */
struct hf_reason hf_status_to_mend(const struct hf_state *state, uint16_t instance);

/* The refusal to move (to node, or HF_NODE_NONE) what is wanted online, and runs nowhere; NULL = it
 * does, or is offline as people want it. */
json_t *hf_status_refuse_unserved(const struct hf_state *state, uint16_t instance, uint8_t node);

/* Why node could not take instance now; code HF_REASON_NONE = nothing speaks against it. */
struct hf_reason hf_status_obstacle(const struct hf_state *state, uint16_t instance, uint8_t node);

/* "db1 -> db3", "on db1": one sentence about what a takeover did. Always NUL-terminates. */
void hf_takeover_text(const struct hf_state *state, uint16_t instance, char *text, size_t room);

/* Whether the cause was a wish of people, not a failure. */
bool hf_takeover_planned(const struct hf_takeover *takeover);

/* The newest time without service, which a takeover of instance ended. */
struct hf_outage hf_takeover_outage(const struct hf_state *state, uint16_t instance);
bool hf_outage_was_planned(const struct hf_state *state, uint16_t instance);

/* unseen.c: by instance, why this node does not know what of it runs here. */
json_t *hf_status_unseen_json(const struct hf_status_input *input);

#endif
