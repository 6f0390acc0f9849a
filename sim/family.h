/*
 * family.h - a world with copies: instance 0 and those that follow it, each on an array of its own.
 *
 * family.c has servers, logs and clients; family_steps.c the drivers; family_plan.c what a seed
 * draws, and how it must end; family_stories.c what seeds seldom draw; copies.c is the program.
 */
#ifndef HF_SIM_FAMILY_H
#define HF_SIM_FAMILY_H

#include "case.h"
#include "core/assess/advice.h"
#include "core/replication/suspension.h"
#include "driver/engines/server/replication/stall.h"

#define SIM_LOG_PARTS 48u
#define SIM_WRITERS 256u
#define SIM_ASIDES_MAX 24u

/* What a copy of the data does with the one change of struct sim_drift. */
enum sim_drift_kind {
    SIM_INTACT,
    SIM_CONFLICTS, /* it cannot apply the change */
    SIM_SKIPS,     /* an administrator makes it skip the change */
    SIM_OVERRIDDEN /* a promotion has skipped the change */
};

/* Rows, and who wrote them: two logs that differ before the end of one have forked. */
struct sim_log {
    uint8_t count;
    uint8_t drift; /* enum sim_drift_kind */
    struct {
        uint16_t writer;
        uint32_t end;
    } part[SIM_LOG_PARTS];
};

enum sim_start_fault {
    SIM_STARTS,
    SIM_NEVER_STARTS,
    SIM_NEVER_PRIMARY, /* it runs only as a replica */
    SIM_COMMITS_ONCE,  /* it accepts commits, but that start fails, and so do all later ones */
};

struct sim_member {
    struct sim_log log;
    uint16_t writer;     /* names what a primary on this disk adds */
    uint64_t edition;    /* that it is a copy of; 0 = it is no copy */
    bool gone;           /* its array is */
    uint64_t errors_us;  /* commands hang until then */
    bool cut;            /* its server reaches no other one */
    bool blocked;        /* no other server reaches its port */
    bool frozen_unseen;  /* a replica that is cut seems to keep up, except to its own node */
    bool blocked_unseen; /* its own test of that port passes all the same */
    bool hung;           /* its log writes hang, and no local check notices */
    bool locked_out;     /* the primary refuses all sessions of this replica */
    bool no_session;     /* only the session of this replica's observer */
    bool refuses;        /* the sessions of its replicas' observers */
    bool slow;           /* it gets rows seldom */
    uint8_t skipped;     /* rounds in a row in which it received nothing by chance */
    bool slow_to_detach;
    bool log_gone;     /* its source has thrown away what it needs */
    bool no_replay;    /* it receives rows, and cannot apply them */
    bool relay_lost;   /* it has discarded acknowledged rows that it had not applied */
    bool lost_log;     /* it has given up damaged rows, and has not received them again */
    bool incomparable; /* its driver has recorded that its rows differ from the primary's */
    bool disconnected; /* a conflict keeps it from reconnecting */
    bool relapses;     /* every copy on this disk soon has an apply error */
    bool repaired;     /* its disk has data that HF_DATA_SET_ASIDE has set aside */
    bool precious;     /* it has rows that its source's array lost */
    bool half;         /* a rewind or a build has begun and not ended */
    bool tight;        /* its disk has no space for a second copy */
    bool restored;     /* from a snapshot, once */
    bool accepted;     /* a person has accepted the loss of its promotion */
    bool unmanaged;    /* it has acknowledged commits outside the cluster */

    uint64_t start_us; /* a copy or a crash recovery makes its next starts this much longer */
    uint64_t dirty_us; /* its next checkpoint or stop takes this much longer */
    uint64_t stop_us, archive_us; /* each stop does, before and after its final position */
    uint32_t backlog_ms;          /* a promotion has to apply log for so long */
    uint8_t start_fault;          /* enum sim_start_fault */
};

/* What a server was told about the other site. */
struct sim_site_settings {
    bool standby, leads, offered, proved;
    bool replaced; /* for the checker: the other site had already replaced this one */
    uint32_t term;
    uint64_t demoted_at, leadership, partner;
    struct hf_site own;
};

/* The other site of standby.h. */
struct sim_site {
    bool exists, serves, offers;
    bool newest;              /* it was promoted after this site last began to serve */
    bool split;               /* by mistake, so both sites serve until this one notices */
    bool third_serves;        /* a cluster that this site does not list has been promoted */
    bool rescues;             /* its administrator promotes it when this site is down */
    bool proved[SIM_WRITERS]; /* the promotion that began a writer's timeline, at either site */
    uint64_t site_term, partner;
    uint64_t accepts_us,
        delay_us;       /* when it takes over on an offer; and how much later than usual */
    uint64_t chosen_us; /* an administrator has promoted this site; 0 = not lately */
    uint64_t served_us, quorum_us, commits, term; /* of this site, as last seen */
    /* With a real cluster as the other site (pair.h). `newest` then says that this one has been a
     * standby since it last served. */
    struct sim_pair *pair;
    const struct sim_family *peer;
    const char *name; /* of this site, for traces */
    bool old_format;
    struct sim_log
        given_up; /* the last data that its administrator discarded with commits of its own */
};

/* The stream that asks the other site. */
struct sim_site_watch {
    uint64_t id;
    uint64_t asked_us, told_us; /* its first round ends; its last reply */
    struct hf_site own;
    struct hf_site_view view;
};

/* What the stream of a server remembers (observers.c). */
struct sim_observer {
    bool has_polled;
    uint64_t kept_up_us[HF_MEMBERS_MAX];
    uint64_t tested; /* the HF_SAID_SILENT bits at the primary's last test that passed */
    uint32_t rows;   /* of a replica, at its last poll */
    struct hf_stall stall;
};

/* The sentry of a MariaDB primary (sentry.c). Its sets are sets of slots. */
struct sim_sentry {
    uint32_t engine; /* the server that it belongs to */
    bool watched, released;
    struct hf_suspension_facts facts;
    struct hf_suspension memory;
    uint64_t delivered_us[HF_MEMBERS_MAX];
    uint64_t exposed_us; /* KILL could lose a commit since then; 0 = it cannot */
};

/* A member's server on one node. */
struct sim_server {
    uint8_t role, awaited, slack;
    bool unmanaged; /* started by hand, without the commit rule */
    bool passive;   /* its stream only observes */
    uint32_t term;
    bool writes;              /* its address is the root's, too */
    uint32_t pending;         /* a commit waits, with so many rows; 0 = none */
    uint8_t connected;        /* set of the members that stream from it */
    uint8_t told, told_slack; /* whom its stream wants it to wait for */
    uint64_t id, source_id, incarnation;
    uint64_t said;
    uint32_t backlog_ms; /* last reported */
    uint64_t position;   /* last reported in a switchover */
    uint64_t applies_us; /* a detached replica needs until then for its relay log */
    struct sim_observer observer;
    struct sim_sentry sentry;
    struct hf_copy_step main, side; /* of the steps under way */
    uint64_t edition;
    uint8_t data;
    uint16_t source, next_source; /* replicated: the member that it follows; 0 = none */
    uint64_t survey_id;
    bool made, contested, forked;
    struct sim_site_settings site, next_site;
    struct sim_site_watch watch;
    struct hf_action waiting; /* a start that waits for the other site; id 0 = none */
    uint64_t waiting_incarnation;
};

/* Servers that wait for only one acknowledgement (replicated_single.c). */
struct sim_single {
    bool enabled;
    uint8_t lingering;   /* set of the frozen members whose connections stay open */
    uint64_t order;      /* the latest decision that was checked */
    uint64_t epoch;      /* of that decision, if it left k at 1 or less; otherwise 0 */
    uint64_t blocked_us; /* the coordinator could have lowered k since then; 0 = no */
};

/* The row whose change drifted replicas do not apply (drift.c). */
struct sim_drift {
    uint16_t writer;
    uint32_t row; /* 0 = no replica has drifted */
    uint64_t since_us;
    bool excused; /* as in sim_excuse_lost_rows */
};

/* What the assessment and the clients last agreed on (check_assessment.c). */
struct sim_audit {
    uint64_t next_us, acknowledgements;
    uint64_t agreed_us;
    uint64_t streamed_us[HF_MEMBERS_MAX];
    uint64_t worked_us[HF_MEMBERS_MAX]; /* each server and its disk last worked, or did not run */
    enum hf_commits commits;
};

struct sim_family {
    unsigned count;
    bool replicated, taken_offline, reconfigured, patching;
    bool own_network; /* replication does not use the links of the cluster */
    bool idle;        /* the clients' commits write no row */
    bool has_history; /* the cluster began with format 4 */
    bool damaged;     /* data was restored or changed by hand, so an election may lack votes */
    uint8_t doubted;  /* set of the members whose data may be retained (check_retention.c) */
    uint64_t apart_us[HF_MEMBERS_MAX];     /* when each was last not in step with the primary */
    uint32_t acknowledged_of[SIM_WRITERS]; /* each writer's last acknowledged row, even if lost */
    uint32_t excused_of[SIM_WRITERS];      /* the same when some were given up (check_rows.c) */
    struct sim_log archive;                /* in the repository */
    struct sim_log aside[SIM_ASIDES_MAX];  /* data that was set aside on any disk */
    unsigned asides;
    void (*on_record)(struct sim_world *world, const struct hf_state *state); /* of any journal */
    uint8_t required;      /* replicated: every commit must wait for so many */
    char label[SIM_NODES]; /* each node's site */
    uint8_t must_cross;    /* commits must reach another site while one of these slots is there */
    struct sim_member member[HF_MEMBERS_MAX];
    struct sim_server server[SIM_NODES][HF_MEMBERS_MAX];
    struct sim_log acknowledged;
    uint64_t commits;
    uint64_t acknowledgements; /* includes those of a primary that was given up */
    struct sim_audit audit;
    struct sim_hurry *hurry; /* the administrator of hurried.c, or NULL */
    uint64_t faults;         /* so many have begun */
    uint16_t writers;
    uint32_t term, excused; /* servers of a term below excused were given up by a person */
    bool site_serves, site_cut;
    struct sim_site site;
    struct sim_single single;
    struct sim_drift drift;
    uint32_t primary_says, start_says; /* added to a primary's reports; fails a replica's start */
    uint8_t has_slots;                 /* set of the members with the primary's failover slots */
    unsigned strike_in; /* steps of the family until the power goes; 0 = it does not */
};

#define SIM_STRIKE 1000u /* to on_fault, in place of a fault's number */

/* family.c */
bool sim_log_within(const struct sim_log *log, const struct sim_log *whole);
void sim_log_cut(struct sim_log *log, uint32_t rows);
uint32_t sim_log_rows(const struct sim_log *log);
void sim_add_row(struct sim_member *member);
bool sim_is_member(const struct sim_world *world, uint16_t instance);
/* The node whose server a copy on node n reaches by the root's address, and which member that is.
 */
uint8_t sim_source_of(const struct sim_world *world, uint8_t n, uint16_t copy,
                      uint16_t *ret_member);
/* Whether the network carries replication from that member to the replica on node n. */
bool sim_replication_passes(const struct sim_world *world, uint8_t n, uint16_t replica,
                            uint16_t source);
bool sim_reaches_site(const struct sim_world *world, uint8_t n, uint16_t i);
/* Whether the primary admits no replica, because it cannot wait for as many as its rule needs. */
bool sim_admits_none(const struct sim_family *family, const struct sim_server *server);
bool sim_server_runs(const struct sim_world *world, uint8_t n, uint16_t i);
/* Whether the server still replicates with the latest primary, so that I7 does not apply. */
bool sim_may_outlive_quorum(const struct sim_world *world, uint8_t n, uint16_t i);
void sim_family_work(struct sim_world *world);
void sim_family_tick(struct sim_world *world);
/* The array of the primary forgets its last rows; nothing of it runs. */
void sim_array_lies(struct sim_world *world, uint16_t i);

/* check_replication.c */
uint8_t sim_member_slots(const struct hf_state *state, uint8_t set);
struct sim_stored_rule sim_stored_rule(const struct sim_world *world, const struct hf_state *state);
/* Each running primary must meet the rule of every state that the cluster could restart with. */
void sim_check_stored_rules(struct sim_world *world);
void sim_note_acknowledged(struct sim_family *family, const struct sim_log *log);
/* The member is about to be rewound or rebuilt without an administrator's command. */
void sim_check_discard(struct sim_world *world, uint16_t i, uint16_t primary);

/* check_assessment.c */
/* What `status` on that node would conclude. */
struct hf_assessment sim_assess(const struct sim_world *world, uint8_t n);
/* Whether a server or a disk has failed, and no health check shows it yet. */
bool sim_has_unnoticed_fault(const struct sim_world *world);
void sim_check_assessment(struct sim_world *world);
void sim_check_shared_assessment(struct sim_world *world);

/* check_rows.c */
void sim_check_rows(struct sim_world *world);
void sim_set_aside(struct sim_family *family, const struct sim_log *log);
/* A fault, or an administrator who has confirmed the loss, has just destroyed data. */
void sim_excuse_lost_rows(struct sim_family *family);

/* member_data.c: the start of a replica begins, and ends. False: it fails, and reports *ret_said.
 */
bool sim_data_waits(struct sim_world *world, uint8_t n, uint16_t i); /* for its source */
void sim_data_begin(struct sim_world *world, uint8_t n, uint16_t i);
bool sim_data_end(struct sim_world *world, uint8_t n, uint16_t i, uint64_t *ret_said);

/* drift.c */
/* Makes the replica conflict with, or skip, a change that it has not received yet. */
void sim_drift_begin(struct sim_world *world, uint16_t i, enum sim_drift_kind kind);
/* Whether the log has that change; and whether the change is also missing from the rows. */
bool sim_drift_has_change(const struct sim_family *family, const struct sim_log *log);
bool sim_drift_lacks_change(const struct sim_family *family, const struct sim_log *log);
/* The replica receives its source's log, and keeps its own rows. */
void sim_receive(struct sim_member *replica, const struct sim_log *log);
/* What the driver adds to a vote; and what it reports while it follows that source. */
uint64_t sim_drift_vote(struct sim_world *world, uint8_t n, uint16_t i);
uint64_t sim_drift_observe(struct sim_world *world, uint16_t i, uint16_t source);
/* The same while that source does not answer. */
uint64_t sim_drift_observe_alone(const struct sim_world *world, uint16_t i);
/* The member begins to take writes, for that reason. */
void sim_drift_promote(struct sim_world *world, uint16_t i, uint16_t why);

/* check_retention.c */
/* Something has happened after which the cluster cannot prove that a rewind is safe. */
void sim_doubt_members(struct sim_world *world);
void sim_retention_tick(struct sim_world *world);
/* The set of the members that are retained although the run gave no reason. */
unsigned sim_wrongly_retained(const struct sim_world *world, const struct hf_state *state);

/* replicated_zones.c: checks the rule with which member i acknowledges a commit. */
void sim_zones_check_commit(struct sim_world *world, uint16_t i, const struct sim_server *server);

/* replicated_single.c: checks that a rule which the servers cannot meet does not stay. */
void sim_single_tick(struct sim_world *world);

/* observers.c: the HF_SAID_* bits that a member reports of the other side. */
void sim_observer_begin(const struct sim_world *world, struct sim_server *server);
uint64_t sim_observe_replicas(struct sim_world *world, uint8_t n, uint16_t i);
uint64_t sim_observe_primary(struct sim_world *world, uint8_t n, uint16_t i);

/* sentry.c */
void sim_sentry_tick(struct sim_world *world);
/* The action stops the server. */
void sim_sentry_release(struct sim_world *world, uint8_t n, const struct hf_action *action);

/* family_steps.c. Begin: true = that was all. */
bool sim_family_begin(struct sim_world *world, uint8_t n, const struct hf_action *action);
void sim_family_effect(struct sim_world *world, struct sim_pending *pending);
/* The log position that drivers report for a member; 0 for any other instance. */
uint64_t sim_family_position(const struct sim_world *world, uint16_t i);
void sim_family_streams(struct sim_world *world);

/* standby.c; without a modelled site these change nothing. Begin: true = the step has to wait. */
bool sim_site_begin(struct sim_world *world, uint8_t n, const struct hf_action *action);
void sim_site_tick(struct sim_world *world);
/* Lets the member's stream report what it sees of the other site. */
void sim_site_watch(struct sim_world *world, uint8_t n, uint16_t i);
/* The server begins to take writes. */
void sim_site_serve(struct sim_world *world, uint8_t n, uint16_t i);
/* With HF_SAID_FORKED, what a standby's member finds when it compares itself with its source. */
uint64_t sim_site_compare(const struct sim_family *family, uint16_t i, uint16_t of);
/* Returns a stream's observations, given those that it would make without another site. */
uint64_t sim_site_observe(struct sim_world *world, uint8_t n, uint16_t i, uint64_t said);
/* standby_stories.c: in a golden trace, `site primary|standby` builds the cluster, and
 * `site hand-over|failover|offered` acts on it. False for any other command. */
bool sim_standby_story(struct sim_world *world, char *const *words, unsigned count);

/* family_plan.c */
#define SIM_FAMILY_ALIKE 256u /* so many seeds begin in one cluster */
#define SIM_FAMILY_FAULTS 7u
struct sim_family_cluster {
    uint64_t seed; /* of the delays while it is built */
    uint8_t nodes, members, format, required, preferred;
    uint32_t patience_ms;
    bool watchdog, fence_agent, no_reservations, other_site, neighbour, relay_log;
};

struct sim_family_plan {
    struct sim_family_cluster cluster;
    uint64_t delays; /* their seed */
    unsigned faults;
    struct sim_fault fault[SIM_FAMILY_FAULTS];
};

/* A stage of SIM_STRIKE. `late` is the node that returns last, plus one; 0 = none. */
void sim_family_strike(struct sim_world *world, uint64_t stage, uint64_t late);
void sim_family_draw(void *plan, uint64_t seed);
/* Every order of three faults, numbered from 0; false beyond the last. */
bool sim_family_order(void *plan, uint64_t number);
/* In place of drawn faults: in a cluster of three nodes, with one copy, which is preferred; from
 * variant SIM_FAMILY_ALIKE on in the cluster of that seed. */
typedef void sim_family_story(struct sim_world *world, unsigned variant);
void sim_family_tell(struct sim_world *world, sim_family_story *story, unsigned variant);
/* The same with a seed for the delays. */
void sim_family_tell_with(struct sim_world *world, sim_family_story *story, unsigned variant,
                          uint64_t delays);
/* For planted faults: the stories, then seeds, until one goes wrong; returns how many did. */
unsigned sim_families(struct sim_world *world);

/* driver.c: every stop of a member reports progress. */
void sim_driver_advance(struct sim_world *world);

/* family_stories.c */
unsigned sim_family_stories(struct sim_world *world);

#endif
