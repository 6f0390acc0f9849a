/*
 * host.h - runs real daemon modules on the nodes of a simulated world.
 *
 * host.c and tasks.c implement daemon/module/host.h. Each simulated module has a file with a model
 * of what it controls, and its checker. run.c runs the commands and faults that draw.c draws.
 */
#ifndef HF_SIM_DAEMON_HOST_H
#define HF_SIM_DAEMON_HOST_H

#include "case.h"
#include "daemon/modules/key_renewal/rules.h"
#include "daemon/modules/requests/requests.h"

#define SIM_HOSTS 5U
#define SIM_DATABASES 3U
#define SIM_POOLERS 2U

/* Anything that completes later: a child, a timer, a write or a driver operation. */
struct hf_task {
    struct hf_task *next, **slot;
    struct sim_daemon *host;
    uint64_t id;
    bool ended;
    struct hf_task_options options;
    void (*step)(struct hf_task *task); /* runs at step_us */
    uint64_t step_us, deadline_us;
    void (*on_line)(struct hf_task *task); /* runs after the next hf_task_write */
    unsigned unread_lines;
    void (*on_end)(struct hf_task *task); /* also runs if the task is killed */
    void (*timer)(void *user);
    void (*written)(void *user, int rc);
    uint64_t request_id;
    uint16_t instance;
};

struct sim_freeze {
    uint64_t since_us; /* 0 = not frozen */
    uint32_t mounts;   /* identifies the server process */
    unsigned seconds;
};

struct sim_daemon {
    struct hf_host host; /* first, so that the pointers convert */
    uint8_t n;
    bool running;
    struct hf_task *tasks;
    char state_dir[128];
    uint64_t writes_done_us, child_timeout_us;
    uint64_t bad_children_us, bad_disk_us; /* these faults last until then */
    struct hf_action step, stops[SIM_DATABASES];
    uint64_t stop_requested_us[SIM_DATABASES];
    bool stop_is_planned[SIM_DATABASES];
    struct sim_freeze freezes[SIM_DATABASES];
    struct hf_key_set keys;
    json_t *audit; /* survives restarts */
    enum sim_signal { SIM_NO_SIGNAL, SIM_RESTART, SIM_STOP, SIM_REBOOT } signal;
    uint64_t signal_us;
    bool hands_over; /* it learned that the signal means a stop */
    enum {
        SIM_DRAIN_NEVER,
        SIM_DRAIN_POSSIBLE,
        SIM_DRAIN_ACKNOWLEDGED,
        SIM_DRAIN_CONFIRMED
    } admin_drain;
};

/* Shows that the seeds reach what the checkers examine. */
struct sim_module_counts {
    unsigned paused_stops, handovers, restore_points, renewals;
};

/* The current run. It is global because functions such as hf_log take no host. */
extern struct sim_cluster {
    struct sim_world *world;
    struct sim_daemon hosts[SIM_HOSTS], *current;
    uint64_t last_id;
    struct sim_pooler {
        uint64_t down_us, busy_us; /* unreachable, or blocked by a transaction, until then */
        bool paused[SIM_DATABASES];
        unsigned paused_s[SIM_DATABASES];
    } poolers[SIM_POOLERS];
    struct sim_client {
        enum hf_control_verb verb;
        uint8_t node;
        uint64_t incarnation, old_key;
        bool answered;
    } clients[64]; /* by connection */
    unsigned client_count;
    uint64_t flushed_us; /* see checkpoint_ms */
    struct sim_module_counts counts;
} sim;

static inline uint64_t sim_draw(uint64_t from, uint64_t to)
{
    return sim_between(&sim.world->rng, from, to);
}

static inline bool sim_one_in(uint64_t count)
{
    return sim_draw(1, count) == 1;
}

static inline struct sim_daemon *sim_host_of(struct hf_host *host)
{
    return (struct sim_daemon *)host;
}

static inline bool sim_host_is_member(const struct sim_daemon *host)
{
    return host->running && !sim.world->node[host->n].frozen &&
           hf_core_condition(host->host.core) == HF_CORE_MEMBER;
}

/* host.c */
extern const struct sim_hooks sim_host_hooks;

/* tasks.c */
struct hf_task *sim_task_new(struct sim_daemon *host, uint64_t in_us,
                             void (*step)(struct hf_task *));
void sim_task_after(struct hf_task *task, uint64_t in_us, void (*step)(struct hf_task *));
void sim_task_read(struct hf_task *task, void (*step)(struct hf_task *)); /* waits for a line */
void sim_task_print(struct hf_task *task, json_t *line);                  /* consumes line */
void sim_task_exit(struct hf_task *task, int status, const char *output);
void sim_task_end(struct hf_task *task); /* without a callback */
void sim_tasks_run(struct sim_daemon *host, uint64_t id);
void sim_tasks_kill(struct sim_daemon *host);
uint64_t sim_child_delay(const struct sim_daemon *host);
bool sim_write_fails(const struct sim_daemon *host);

/* poolers.c */
void sim_pooler_program(struct hf_task *task);
void sim_poolers_stop_requested(struct sim_daemon *host, uint16_t instance);
void sim_poolers_check_stop(const struct sim_daemon *host, uint16_t instance);
void sim_poolers_check(bool final);

/* shutdown.c */
void sim_systemctl_program(struct hf_task *task);
void sim_shutdown_signal(struct sim_daemon *host, enum sim_signal signal);
void sim_shutdown_exit(struct sim_daemon *host);
void sim_shutdown_check(bool final);

/* backups.c */
void sim_ship_part(struct hf_task *task);
void sim_ship_record(struct hf_task *task);
void sim_ship_periodic(struct hf_task *task);
void sim_backups_check(void);

/* keys.c */
void sim_keys_init(void);
void sim_keys_interrupt(struct hf_task *task);
void sim_keys_check_renewed(uint64_t old_key);
void sim_keys_check(bool final);

/* Events beside those of fault.h. The target is a node, or else a pooler. */
enum sim_module_event {
    SIM_M_MOVE = SIM_F_KINDS, /* b: twice the instance, plus 1 for --anyway */
    SIM_M_DRAIN,              /* b: 1 for --anyway */
    SIM_M_RESTORE_POINT,
    SIM_M_RENEW_KEY,
    SIM_M_RESTART,
    SIM_M_STOP,
    SIM_M_REBOOT,
    SIM_M_REBOOT_ALL,
    SIM_M_CHILDREN_FAIL,
    SIM_M_WRITES_FAIL,
    SIM_M_POOLER_DOWN,
    SIM_M_POOLER_BUSY,
    SIM_M_KINDS
};

struct sim_modules_plan {
    uint64_t delays; /* their seed */
    unsigned nodes, events;
    uint16_t stop_timeout_ms[SIM_DATABASES];
    uint32_t mark_ms;
    uint32_t checkpoint_ms; /* preparations last until then; 0 = stops are not prepared */
    uint64_t ends_us;       /* the faults are repaired then at the earliest */
    struct sim_fault event[24];
};

/* draw.c */
void sim_modules_draw(struct sim_modules_plan *plan, uint64_t seed);
/* Prints the seeds with a violation and returns their number. */
unsigned sim_modules_seeds(struct sim_world *world, uint64_t first, uint64_t count);

/* run.c */
void sim_modules_fault(struct sim_fault fault); /* fault.at is relative to now */

#endif
