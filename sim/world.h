/*
 * world.h - a simulated world: nodes with real cores, corosync, disks, drivers, clients, faults.
 *
 * Deterministic: one seed, one event queue in virtual time (microseconds), one source of chance.
 * The pieces: world.c (time and queue), group*.c (rings, agreed order, virtual synchrony),
 * conf.c (corosync.conf), node.c (power, daemon, actions of the core), journal.c (what a power cut
 * leaves), driver.c (the steps), client.c (engines that write, clients that commit), check_*.c (the
 * invariants), record.c (event logs, replayed), trace.c (text).
 */
#ifndef HF_SIM_WORLD_H
#define HF_SIM_WORLD_H

#include <stdio.h>

#include "core/inside.h"
#include "disk.h"
#include "draw.h"
#include "fault.h"
#include "force.h"
#include "heartbeat.h"
#include "hooks.h"
#include "path.h"
#include "rng.h"
#include "sick.h"
#include "witness.h"

#define SIM_INSTANCES 40u
#define SIM_MS 1000ull
#define SIM_S 1000000ull
#define SIM_RINGS 4096u
#define SIM_PENDING 4096u
#define SIM_NEVER UINT64_MAX
#define SIM_SEEN_MAX 65536u

enum sim_event_type {
    SIM_EV_WAKE,     /* a core asked to be stepped */
    SIM_EV_INBOX,    /* something from corosync for a daemon */
    SIM_EV_QUORUM,   /* votequorum tells a daemon */
    SIM_EV_ORDER,    /* the oldest queued message of a node gets its place in the order */
    SIM_EV_REFORM,   /* corosync notices who can be reached */
    SIM_EV_CONNECT,  /* a daemon reaches its corosync */
    SIM_EV_DAEMON,   /* a daemon starts */
    SIM_EV_COROSYNC, /* corosync starts */
    SIM_EV_EFFECT,   /* a driver step does its work */
    SIM_EV_ANSWER,   /* a driver step answers */
    SIM_EV_STREAM,   /* a key watch or a probe answers */
    SIM_EV_SYNCED,   /* the journal reached the disk */
    SIM_EV_EXITED,   /* the daemon hears of an engine's end */
    SIM_EV_WATCHDOG, /* is it fed? */
    SIM_EV_CLIENT,   /* engines write, clients commit */
    SIM_EV_FAULT,    /* of a swarm or of a script */
    SIM_EV_CHECK,
    SIM_EV_JOINED,  /* a joiner that is switched on starts its services anew */
    SIM_EV_MEASURE, /* every daemon tells its core what it measured */
    SIM_EV_WITNESS, /* a node looks at the witness disk, or does something to it */
    SIM_EV_POWER,   /* a fence agent reaches its switch, or answers */
    SIM_EV_LEFT,    /* a node that was removed stops its corosync, too */
    SIM_EV_STATE,   /* the state on the witness disk was read, or written */
    SIM_EV_HOOK,    /* calls hooks->wake */
};

struct sim_event {
    uint64_t at, order;
    uint8_t type, node;
    uint64_t guard; /* of the life it belongs to */
    uint64_t a, b;
};

/* One entry of a ring's agreed order. */
enum sim_entry_kind { SIM_ENTRY_MESSAGE, SIM_ENTRY_JOIN, SIM_ENTRY_LEAVE, SIM_ENTRY_RELOAD };

struct sim_entry {
    uint8_t kind, node;
    uint64_t incarnation;
    uint64_t view; /* JOIN: the group with it, and which processes these are (bytes) */
    const uint8_t *bytes;
    uint32_t length;
};

struct sim_ring {
    struct hf_ring id;
    uint64_t members;   /* computers */
    uint64_t processes; /* in the group, by the end of the log */
    uint64_t incarnations[SIM_NODES];
    bool broken;
    bool dead; /* somebody moved on to another ring */
    uint32_t count, room;
    struct sim_entry *log;
};

/* What waits between corosync and the daemon of a node. */
struct sim_item {
    uint64_t at;
    bool membership;
    uint32_t ring, index;             /* an entry of the order */
    struct hf_event_membership event; /* a configuration change */
    uint64_t view;                    /* and the view after it */
    uint64_t incarnations[SIM_NODES];
};

struct sim_record {
    const uint8_t *bytes;
    uint32_t length;
    uint16_t part, parts;  /* of a snapshot; parts 0 = a decision */
    uint64_t epoch, index; /* of the state with it */
    struct sim_stored_rule rule;
};

struct sim_journal {
    uint32_t count, room, synced; /* synced: a prefix */
    struct sim_record *records;
    uint64_t busy_until;
};

struct sim_queue {
    uint32_t head, count, room;
    struct sim_entry *entries;
};

/* What corosync.conf says: the nodes, and those of them that have a vote. */
struct sim_conf {
    uint64_t nodes, votes;
    bool witness; /* one vote more, */
    bool host;    /* that of a host */
    uint16_t key; /* corosync's, beside it: the mark that it came with */
};

/* What really is on a node of an instance. */
struct sim_real {
    uint32_t mounted; /* generation + 1, 0 = not mounted */
    uint32_t mounts;  /* how often it was mounted */
    uint32_t engine;  /* generation + 1, 0 = no process */
    bool ready;       /* accepts clients */
    bool recovers;    /* from a crash, with progress */
    bool degraded;    /* with the settings of its degraded profile */
    bool address;
    uint8_t broken;                       /* enum sim_broken: what does not work here */
    uint8_t seen_phase;                   /* for coverage */
    uint64_t announced;                   /* when */
    uint64_t fenced_us;                   /* its key is gone and its engine runs, since; 0 = no */
    uint64_t stuck_us;                    /* for I7: nothing could be done with it, last */
    uint64_t rows;                        /* as this engine counts them */
    uint64_t watch_id, probe_id, disk_id; /* streams of the daemon, 0 = none */
    uint8_t sick;                         /* enum sim_sick */
    bool companions;                      /* its companions were started, and not stopped since */
    uint16_t companions_bad;              /* as their stream tells it */
    uint64_t companion_id;
    uint64_t beat_id, heir_id; /* streams of heartbeats: writes one, watches one */
    uint32_t beat_generation, heir_generation;
    uint8_t heir_of;
    struct sim_beat beat;
    struct hf_heartbeat_judge judge;
    uint64_t away_us;  /* the watched owner could not be reached, last */
    bool failed;       /* as its daemon saw it last */
    uint64_t alive_ms; /* by its own clock: its daemon heard that it lives */
    uint32_t watch_generation;
    uint32_t acquired; /* generation of the newest acquire that answered ok */
};

/* What becomes of an inspection. */
enum sim_blind {
    SIM_BLIND_NOT,
    SIM_BLIND_MUTE,  /* it never answers */
    SIM_BLIND_DISKS, /* only with what the kernel knows */
    SIM_BLIND_FAILS,
    SIM_BLIND_NUMB, /* it never answers, and no engine or mount can be removed */
    SIM_BLIND_KINDS
};

struct sim_node {
    bool exists, powered, frozen, corosync, daemon, connected, joined;
    bool disk_path;              /* sees the shared disks */
    uint8_t hung_mounts;         /* a set of instances; until the next boot */
    uint64_t path_us, errors_us; /* lost it then; commands fail since, and hang until then */
    uint64_t path_before_us, mended_before_us; /* the loss before that one */
    uint64_t mended_us;                        /* got it back then */
    uint64_t detour_us;  /* until then its commands wait for the other one of two */
    bool slow;           /* everything takes longer there */
    uint64_t lacking;    /* instances whose disks its daemon said it does not see, */
    uint64_t lacking_us; /* and when it said something of that last */
    bool watchdog;
    bool taken_for_off; /* a switch said so, and meant another computer */
    bool is_virtual;    /* a virtual machine */
    uint32_t seen_ms;   /* it has stood still for so long before */
    uint16_t bound_ms;  /* of all patience here; 0 = none */
    bool port_shut;     /* a fence agent has shut its path to the disks */
    uint8_t watchdog_s; /* its watchdog cannot be quicker; 0 = it does what is stated */
    uint64_t silent_from_us,
        silent_us;               /* the array answers it nothing between these; 0 = it does */
    bool switch_path;            /* reaches the power switches */
    uint8_t blind;               /* enum sim_blind */
    uint64_t look_us, looked_us; /* it begins an inspection only so often; the last one then */
    struct sim_agent agents[SIM_NODES];
    uint8_t network;            /* enum hf_network: of its public one; 0 = whole */
    uint64_t network_us;        /* since */
    uint64_t network_id;        /* the stream of its daemon that watches it */
    uint64_t frozen_us;         /* since */
    bool paused;                /* frozen, and its clock with it */
    uint64_t stood_us, woke_us; /* its clock has lost so much lately, until then */
    uint64_t life;              /* raised with each loss of power */
    bool leaves_unseen;         /* scripted: Corosync never reports that its daemon left */
    uint64_t discards;          /* set of the nodes to which it sends no Corosync packets */
    uint64_t corosync_life;
    uint64_t incarnation; /* of the daemon */
    uint64_t wake_guard;
    uint64_t boot_us, mono_base_ms;
    int64_t wall_shift_ms;
    uint64_t wall_set_us; /* when somebody set it */
    uint64_t decided_us;  /* when it sent its last decision */
    int32_t drift_ppm;
    struct hf_core *core;
    struct sim_journal journal;
    uint32_t ring;        /* index of the ring its corosync is in, 0 = none */
    uint32_t pos;         /* next entry of it to be put in the inbox */
    uint32_t gap_to;      /* entries from pos up to here were missed when the ring broke */
    uint64_t order_free;  /* when its next message may be ordered */
    uint64_t inbox_free;  /* nothing is delivered before */
    uint64_t quorum_free; /* nor is it told of quorum */
    struct sim_queue out; /* not yet ordered */
    struct sim_item *inbox;
    uint32_t inbox_head, inbox_count, inbox_room;
    struct sim_conf file, live;  /* on the disk; as its corosync read it */
    uint64_t file_key, live_key; /* the same for a renewed cluster key */
    struct sim_voter voter;
    struct sim_forced forced;
    struct sim_beats paces;
    uint64_t conf_seen; /* version of the nodes' list that its daemon wrote */
    bool reload_due;    /* it has written its file, and not yet requested a reload */
    bool told_quorate;  /* what votequorum said last */
    uint64_t view, view_incarnations[SIM_NODES];
    uint64_t ring_seq;                 /* highest it knows; on its disk */
    uint64_t unfed_us;                 /* watchdog not fed since, 0 = fed */
    uint64_t promised_ms, promised_us; /* hf_core_promise_ms, by its clock and the world's */
    uint64_t unserved_us;              /* for I7: no quorum since */
    struct sim_real real[SIM_INSTANCES];
    uint64_t engines, addresses; /* instances of real[] that have one here */
    uint64_t beats, heirs;       /* and that may have such a stream */
    struct hf_core_config config;
    struct sim_event *deferred; /* what happens when it thaws */
    uint32_t deferred_count, deferred_room;
    bool released;          /* it is of the released version, which does not say HF_HEAD_OUT */
    bool put_back;          /* its package was replaced by an older one, once or more */
    bool shut_out;          /* its daemon halted: it is too old for the format in use */
    bool armed;             /* a daemon opened the watchdog since the node was switched on */
    uint64_t seen_index;    /* for coverage */
    uint64_t seen_place[5]; /* for I3: what was compared last */
};

struct sim_pending {
    bool used, effect_done, answered, late, cancelled;
    bool glimpse; /* an inspection whose first answer is still to come */
    uint8_t node, step, status;
    uint16_t instance;
    uint32_t generation, found, mounts;
    uint64_t id, incarnation, life, key, begun;
    bool mounted, address, running, held, degraded;
};

/* How likely drivers misbehave, in per mille. */
struct sim_mood {
    uint32_t fail, hang, slow, start_fail, crash;
};

struct sim_coverage {
    uint64_t reasons[HF_REASON_COUNT];
    uint64_t moves[HF_PHASE_COUNT][HF_PHASE_COUNT];
    uint64_t phases[HF_PHASE_COUNT];
    uint64_t changes[HF_CHANGE_TYPES];
    uint64_t steps[HF_STEPS];
    uint64_t statuses[HF_STEP_STATUSES];
    uint64_t replayed, checkpoints; /* events that were replayed, logs that began in between */
    uint64_t early, shots;          /* takeovers begun, nodes switched off before it was decided */
    uint64_t beats;                 /* heartbeats that were written */
    uint64_t pauses;                /* that had to move nothing */
    uint64_t left_out[2];           /* looked at for I5: not to the end, to the end */
};

struct sim_request {
    bool used, done, ok;
    uint8_t node, verb, target;
    uint16_t instance, reason;
    bool forced;     /* and, once it is answered: fewer than a majority were up to hold it */
    uint16_t format; /* APPLY: that the specification needs */
    uint64_t id, at, marker;
    uint64_t asked, order; /* places in the world's order: of the question, of the answer */
    uint64_t incarnation;
};

#define SIM_REQUESTS 512u
#define SIM_TEXT 512u

struct sim_world {
    uint64_t seed;
    struct sim_rng rng;
    uint64_t now, order;
    struct sim_event *heap;
    uint32_t heap_count, heap_room;
    struct sim_event wake[SIM_NODES]; /* beside the heap: each step replaces that of its core */
    uint8_t woken;                    /* whose comes first */
    unsigned nodes;
    bool link[SIM_NODES][SIM_NODES]; /* link[a][b]: b hears a */
    bool reform_soon;
    bool models_links; /* see partial.c */
    struct sim_node node[SIM_NODES];
    struct sim_ring *ring;
    uint32_t ring_count;
    struct sim_witness witness;
    struct sim_disk disk[SIM_INSTANCES];
    struct sim_pending pending[SIM_PENDING];
    uint32_t pending_next, pending_end; /* from pending_end on none was used in this run */
    uint16_t
        instance_end; /* from here on no driver was asked for anything: all of real[] is empty */
    struct sim_mood mood;
    struct sim_request request[SIM_REQUESTS];
    uint32_t request_count;
    uint64_t first, joined; /* nodes of the first day; those that were let in since */
    uint64_t marker, marker_acked[64];
    uint32_t marker_acked_count;
    bool measured; /* nothing is stated: what is needed and there is measured */
    uint64_t needs[SIM_INSTANCES][HF_RESOURCES], has[SIM_NODES][HF_RESOURCES]; /* then, about */
    uint64_t taken_out;    /* instances that somebody asked to leave out of the file */
    uint64_t removals;     /* nodes that somebody asked to remove */
    bool force;            /* the next command is forced */
    uint16_t aimed, slots; /* faults are of the first so many instances; changes of the file */
    uint64_t faults;       /* injected so far, for the bound on moves */
    uint64_t assigned[SIM_INSTANCES];
    uint64_t changed_us;            /* when the last decision was applied */
    uint64_t hard_stops;            /* kills, and unmounts that write nothing more */
    uint64_t regime_us, thawed_us;  /* the last regime began; the last frozen node went on */
    uint64_t token_us, assessed_us; /* the second: of the latest sim_check_shared_assessment */
    bool cut_on_ack;                /* all power goes right after the first acknowledged apply */
    bool stale;                     /* the next apply is based on an older configuration */
    enum sim_switch switches;
    bool fabric;     /* the agent of the first level shuts paths, and switches no power */
    bool steady;     /* golden traces: all delays fixed */
    bool calm;       /* faults have ended */
    bool all_tried;  /* what failed for a while was tried again by now */
    bool patient;    /* it has all the time that it is given to be whole again */
    bool brisk;      /* in the end nothing is asked for, or waited for, that is there already */
    bool hunting;    /* one run that goes wrong is enough */
    bool trying;     /* what the checkers say now is no violation */
    bool versions;   /* nodes of two versions, side by side */
    bool finish;     /* the administrators bring all to the newer one in the end */
    bool windows;    /* some fail back in a window only */
    uint16_t format; /* the newest one that was put in use */
    int32_t utc_offset_s;

    struct hf_actions *actions;
    bool stepping;        /* they are being carried out */
    struct hf_spec *spec; /* room to build one */
    uint64_t *seen;       /* for I3: table of (ring, epoch, index) -> hash */
    uint32_t *seen_slots; /* those of it that are in use */
    uint32_t seen_count;
    uint64_t history_done; /* history records already traced */
    uint64_t history_epoch;
    struct sim_recording *recording; /* NULL = nothing is recorded */
    struct sim_family *family;       /* NULL = no instance has copies */
    struct sim_saved *saved;         /* saved.c */
    bool record_all;                 /* every seed is recorded, not some */
    FILE *trace;
    bool trace_steps;
    bool disks_late;    /* an unreachable disk has no device file yet, so it gives no I/O error */
    bool fingerprinted; /* fingerprint and events are kept */
    uint64_t fingerprint, events; /* of all that happened so far */
    char violation[SIM_TEXT];     /* the first one, "" = none */
    uint64_t violation_at;
    struct sim_coverage *coverage;
    void (*on_fault)(struct sim_world *, uint64_t a, uint64_t b);
    const struct sim_hooks *hooks; /* NULL = the nodes run only their cores */
    void *user;
    uint8_t *arena;
    size_t arena_used;
};

/* world.c */
struct sim_world *sim_world_new(void);
void sim_world_free(struct sim_world *world);
void sim_world_reset(struct sim_world *world, uint64_t seed, unsigned nodes, bool steady);
void sim_at(struct sim_world *world, uint64_t at, enum sim_event_type type, uint8_t node,
            uint64_t guard, uint64_t a, uint64_t b);
/* A core is stepped then, and not when it asked for before. SIM_NEVER = by no timer. */
void sim_wake_at(struct sim_world *world, uint8_t node, uint64_t at);
/* Runs until the time, or until a violation. */
void sim_run(struct sim_world *world, uint64_t until);
uint64_t sim_delay(struct sim_world *world, uint64_t from, uint64_t to);
/* The same for work on a node, which may be slow. */
uint64_t sim_work(struct sim_world *world, uint8_t n, uint64_t from, uint64_t to);
const uint8_t *sim_keep(struct sim_world *world, const void *bytes, size_t length);
void sim_violation(struct sim_world *world, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Rings, and what I3 has seen, from a number on: as if there had been no more. */
void sim_rings_forget(struct sim_world *world, uint32_t from);
void sim_seen_forget(struct sim_world *world, uint32_t from);

/* saved.c: the world as it is now, under a key that is not 0; and back to that. False: nothing is
 * kept under that key. */
void sim_save(struct sim_world *world, uint64_t key);
bool sim_saved_back(struct sim_world *world, uint64_t key);
void sim_saved_forget(struct sim_world *world);
void sim_saved_free(struct sim_world *world);

/* group.c, group_process.c, group_quorum.c, group_ring.c */
void sim_group_start(struct sim_world *world, uint8_t node);
void sim_group_stop(struct sim_world *world, uint8_t node);
void sim_group_connect(struct sim_world *world, uint8_t node);
void sim_group_disconnect(struct sim_world *world, uint8_t node);
void sim_group_send(struct sim_world *world, uint8_t node, const uint8_t *bytes, size_t length);
void sim_group_changed(struct sim_world *world); /* links, power, freezing */
void sim_group_order(struct sim_world *world, const struct sim_event *event);
void sim_group_reform(struct sim_world *world);
void sim_group_inbox(struct sim_world *world, uint8_t node);
void sim_group_quorum(struct sim_world *world, uint8_t node, const struct sim_event *event);
void sim_group_renew(struct sim_world *world, uint8_t node); /* a new ring, the same members */
/* Whether a node's corosync has quorum in its ring: with the witness, each counts for itself. */
bool sim_quorate(const struct sim_world *world, uint8_t node);
void sim_tell_quorum(struct sim_world *world, uint8_t node, uint64_t delay);

/* conf.c */
void sim_conf_follow(struct sim_world *world, uint8_t node);
void sim_conf_reload(struct sim_world *world, uint32_t ring);
void sim_joined(struct sim_world *world, uint8_t node, uint8_t joiner);
void sim_services_anew(struct sim_world *world, uint8_t node);
/* Its daemon heard that it was removed: nothing of the cluster is left on it. */
void sim_left(struct sim_world *world, uint8_t node);
/* A computer that is one of the cluster's nodes, as a member has it. */
bool sim_is_node(const struct sim_world *world, uint8_t node);

/* node.c */
void sim_power_on(struct sim_world *world, uint8_t node);
void sim_burn(struct sim_world *world, uint8_t node);
void sim_power_off(struct sim_world *world, uint8_t node);
void sim_freeze(struct sim_world *world, uint8_t node);
void sim_thaw(struct sim_world *world, uint8_t node);
void sim_daemon_start(struct sim_world *world, uint8_t node);
void sim_daemon_kill(struct sim_world *world, uint8_t node);
/* The package that its next daemon is of. */
void sim_version(struct sim_world *world, uint8_t node, uint16_t speaks);
void sim_step(struct sim_world *world, uint8_t node, struct hf_event *event);
/* Of a core alone. False: one of its assertions failed. */
bool sim_core_step(struct sim_world *world, uint8_t node, const struct hf_event *event);
void sim_wake(struct sim_world *world, const struct sim_event *event);
void sim_watchdog(struct sim_world *world, const struct sim_event *event);
uint64_t sim_mono_ms(const struct sim_world *world, uint8_t node);
/* Its clock goes back, at most to zero. */
void sim_mono_back(struct sim_world *world, uint8_t node, uint64_t ms);
uint64_t sim_wall_ms(const struct sim_world *world, uint8_t node);
uint64_t sim_ask(struct sim_world *world, uint8_t node, enum hf_verb verb, uint16_t instance,
                 uint8_t target, const struct hf_spec *spec);
void sim_replied(struct sim_world *world, uint8_t node, const struct hf_action *action);

/* journal.c */
void sim_journal_append(struct sim_world *world, uint8_t node, const struct hf_action *action);
void sim_journal_snapshot(struct sim_world *world, uint8_t node, const struct hf_action *action);
void sim_journal_synced(struct sim_world *world, const struct sim_event *event);
void sim_journal_lose(struct sim_world *world, uint8_t node, bool power);
/* What a node says of its own disk must be true. */
void sim_journal_check_ack(struct sim_world *world, uint8_t node, const struct hf_action *action);
void sim_journal_restore(struct sim_world *world, uint8_t node);

/* record.c: what each core is given and asks for, replayed at the end. Without a begin, nothing. */
/* log_bytes: a log of events that is longer is followed by another, from a checkpoint. */
void sim_record_begin(struct sim_world *world, uint64_t log_bytes);
void sim_record_free(struct sim_world *world);
void sim_record_start(struct sim_world *world, uint8_t node);
void sim_record_restored(struct sim_world *world, uint8_t node, bool snapshot, bool taken,
                         const uint8_t *bytes, size_t length);
void sim_record_ready(struct sim_world *world, uint8_t node);
void sim_record_event(struct sim_world *world, uint8_t node, const struct hf_event *event);
void sim_record_result(struct sim_world *world, uint8_t node, const struct hf_event *event);
void sim_record_check(struct sim_world *world);
/* The bytes of a node's log; 0 is its oldest. False when it has fewer. */
bool sim_record_log(const struct sim_world *world, uint8_t node, unsigned log,
                    const uint8_t **ret_bytes, size_t *ret_length);

/* driver.c */
void sim_driver_begin(struct sim_world *world, uint8_t node, const struct hf_action *action);
void sim_driver_cancel(struct sim_world *world, uint8_t node, uint64_t id);
void sim_driver_effect(struct sim_world *world, const struct sim_event *event);
void sim_driver_answer(struct sim_world *world, const struct sim_event *event);
/* driver_streams.c. Not keyed: nothing of its node stands on the disk, and all may write it. */
void sim_driver_stream(struct sim_world *world, const struct sim_event *event);
bool sim_has_disks(const struct sim_world *world, uint8_t n, uint16_t instance);
bool sim_mount_hangs(const struct sim_world *world, uint8_t n, uint16_t i);
bool sim_is_keyed(const struct sim_world *world, uint8_t n, uint16_t instance);
/* slips.c: its owner has looked at its files: it would start nowhere once it stops; or would. */
void sim_slip(struct sim_world *world, uint16_t instance, bool there);
void sim_engine_exit(struct sim_world *world, uint8_t node, uint16_t instance);
/* The only ones that change real[].engine (generation + 1, 0 = none) and real[].address. */
void sim_engine_set(struct sim_node *node, uint16_t instance, uint32_t engine);
void sim_address_set(struct sim_node *node, uint16_t instance, bool address);
void sim_driver_orphans(struct sim_world *world, uint8_t node); /* their daemon died */
void sim_driver_power_off(struct sim_world *world, uint8_t node);

/* stamps.c */
uint64_t sim_stamp_read(struct sim_world *world, uint8_t n, uint16_t i);
void sim_stamp_write(struct sim_world *world, struct sim_pending *pending);

/* power.c */
void sim_power_begin(struct sim_world *world, uint8_t node, const struct hf_action *action);
void sim_power_cancel(struct sim_world *world, uint8_t node, uint64_t id);
void sim_power_event(struct sim_world *world, const struct sim_event *event);

/* client.c */
void sim_client(struct sim_world *world);
void sim_engine_write(struct sim_world *world, uint8_t node, uint16_t instance);
void sim_take_unreserved(struct sim_world *world, uint16_t instance, uint32_t generation);
void sim_find_unreserved(struct sim_world *world, uint8_t node, uint16_t instance);
bool sim_reachable(const struct sim_world *world, uint8_t node);

/* measure.c: what the daemons measure, and what counts, by a rule of its own. */
void sim_measure_begin(struct sim_world *world, struct hf_spec *spec);
void sim_measure(struct sim_world *world);
uint64_t sim_needs(const struct hf_state *state, uint16_t i, unsigned r);
uint64_t sim_capacity(const struct hf_state *state, uint8_t n, unsigned r);

/* whole.c: until everything is as it has to be, at most so long. */
void sim_run_until_whole(struct sim_world *world, uint64_t within);
bool sim_whole(struct sim_world *world);

/* coverage.c: says what was never reached, and why not. Returns how many have no explanation. */
unsigned sim_coverage_print(const struct sim_coverage *coverage);

/* trace.c */
void sim_trace(struct sim_world *world, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void sim_trace_action(struct sim_world *world, uint8_t node, const struct hf_action *action);
void sim_trace_history(struct sim_world *world, uint8_t node);
const char *sim_step_word(uint8_t step);
const char *sim_status_word(uint8_t status);
const char *sim_node_name(const struct sim_world *world, uint8_t node);

/* fingerprint.c: of runs whose world has fingerprinted set. */
void sim_fingerprint_event(struct sim_world *world, const struct sim_event *event);
void sim_fingerprint_step(struct sim_world *world, uint8_t node);
uint64_t sim_fingerprint_end(struct sim_world *world);

/* specs.c */
void sim_spec_companions(struct hf_instance_spec *instance, unsigned count);
void sim_spec_instance(struct hf_spec *spec, uint16_t instance, const char *name);
/* Sizes nodes and instances so that all, or nearly all, fit when every node is there. */
void sim_spec_tighten(struct sim_world *world, struct hf_spec *spec, unsigned nodes,
                      unsigned instances);
const struct hf_state *sim_state_of(const struct sim_world *world);
uint8_t sim_member(const struct sim_world *world);

/* plan.c */
/* Runs the plan. A violation is left in world->violation. */
void sim_plan_run(struct sim_world *world, const struct sim_plan *plan);

/* faults.c: a fault, and its end. */
const char *sim_fault_word(uint8_t kind);
void sim_fault_start(struct sim_world *world, const struct sim_fault *fault);
void sim_fault_end(struct sim_world *world, const struct sim_fault *fault);
void sim_network_say(struct sim_world *world, uint8_t n);
void sim_network_stream(struct sim_world *world, const struct sim_event *event);
void sim_network_set(struct sim_world *world, uint8_t node, uint8_t level);
/* What is not well with an instance where it runs, or would. */
void sim_sick_set(struct sim_world *world, uint8_t node, uint16_t instance, uint8_t sick);
void sim_heal(struct sim_world *world);
/* Every node gets the newer version where that is to be finished, or cannot be taken back. */
void sim_upgrade_all(struct sim_world *world);

/* companion.c */
void sim_companions_begin(struct sim_world *world, uint8_t n, const struct hf_action *action);
bool sim_companions_stream(struct sim_world *world, const struct sim_event *event);
void sim_companions_set(struct sim_world *world, uint8_t n, uint16_t instance, uint16_t bad);
void sim_companions_fault(struct sim_world *world, const struct sim_fault *fault, bool set);
void sim_check_companions_order(struct sim_world *world, uint8_t n, const struct hf_action *action);
void sim_check_companions(struct sim_world *world, const struct hf_state *state, uint16_t instance);
void sim_check_companion_moves(struct sim_world *world, uint8_t n,
                               const struct hf_history_record *record);

/* setup.c: the administrator's first day. Return false when it did not work in time. */
bool sim_bootstrap(struct sim_world *world, unsigned nodes);
/* Who was let in, and has not been up since, asks once more. */
void sim_join_again(struct sim_world *world);
/* Asks members to let the node join, for up to 10 s; true = it was let in. */
bool sim_join(struct sim_world *world, uint8_t joiner);
bool sim_wait_reply(struct sim_world *world, uint64_t id, uint64_t within);
bool sim_apply(struct sim_world *world, const struct hf_spec *spec);

static inline uint64_t sim_bit(unsigned node)
{
    return 1ull << node;
}

/* inspect.c. Queued, begin: return how long it waits for its turn, and for the disks. */
uint64_t sim_inspect_queued(struct sim_world *world, const struct sim_pending *pending);
bool sim_blind_hangs(const struct sim_world *world, const struct sim_pending *pending);
uint64_t sim_inspect_begin(struct sim_world *world, struct sim_pending *pending, uint32_t slot);
void sim_inspect_kernel(const struct sim_world *world, const struct sim_pending *pending,
                        struct hf_event_step *step);
void sim_inspect_disks(struct sim_world *world, const struct sim_pending *pending,
                       struct hf_event_step *step);
/* driver.c: a mount that was given up is still in the hands of the kernel. */
bool sim_mounts_late(const struct sim_world *world, uint8_t node, uint16_t instance);

#include "check.h"

#endif
