/*
 * driver.h - what a driver can be asked; what it answers is in reply.h.
 *
 * A driver is the one file that knows an outside thing (a reservation, a file system, an address,
 * an engine). Each operation is a request and one or more replies, both plain fixed-size values, so
 * that they can cross a socket: every operation that may hang runs in a worker process (worker.h)
 * with a deadline, and a worker that does not answer is given up without harm to the daemon.
 *
 * Drivers know base and nothing else of Holdfast: not the core, not the configuration.
 * Units: milliseconds. Text is NUL-terminated. Nothing here owns memory.
 */
#ifndef HF_DRIVER_DRIVER_H
#define HF_DRIVER_DRIVER_H

#include <stdbool.h>
#include <stdint.h>

#include "driver/addresses.h"
#include "driver/reply.h"

#define HF_DRIVER_NAME_MAX 64u
#define HF_DRIVER_PATH_MAX 128u
#define HF_DRIVER_ADDRESS_MAX 48u
#define HF_DRIVER_SETTINGS_MAX 18432u
#define HF_DRIVER_SETTINGS_COUNT_MAX 1024u
#define HF_DRIVER_DEGRADED_MAX 2048u
#define HF_DRIVER_OPTIONS_MAX 256u
#define HF_DRIVER_PEERS_MAX 8u
#define HF_DRIVER_OTHERS_MAX 8u
#define HF_DRIVER_COMPANIONS_MAX 4u
#define HF_DRIVER_NEEDS_MAX 1024u
#define HF_DRIVER_SHIP_MAX 1024u

/* Operations. "stream" ones answer many times until they are cancelled. */
enum hf_driver_op {
    HF_OP_ACQUIRE,       /* take the reservation of all disks: this is the fence */
    HF_OP_RELEASE,       /* give up reservation and registration of all disks */
    HF_OP_KEY_WATCH,     /* stream: is our key still registered, do the disks answer? */
    HF_OP_MOUNT,         /* check and mount all disks of an instance that have a mount point */
    HF_OP_UNMOUNT,       /* unmount them, killing whoever holds them */
    HF_OP_ADDRESS_UP,    /* add the virtual address and announce it */
    HF_OP_ADDRESS_DOWN,  /* remove it */
    HF_OP_ANNOUNCE,      /* announce it again: gratuitous ARP / unsolicited NA */
    HF_OP_ADDRESS_KEEP,  /* put it back, if it is gone and this node may have it */
    HF_OP_ENGINE_START,  /* start the engine; HF_REPLY_MORE when its process runs, then the end */
    HF_OP_ENGINE_STOP,   /* the stopping ladder up to the kill of the cgroup */
    HF_OP_ENGINE_PROBE,  /* stream: one dedicated connection asks the engine */
    HF_OP_ENGINE_RESIZE, /* a running engine takes its degraded profile, or gives it back */
    HF_OP_DISK_CHECK,    /* stream: can the file systems of the instance be written? */
    HF_OP_NETWORK,       /* stream, of no instance: is the public network there? */
    HF_OP_CLIENTS, /* stream: who is connected? answers when that has changed (network/clients.h) */
    HF_OP_INSPECT, /* what of an instance is on this node now? up to two replies */
    HF_OP_COMPANIONS, /* stream: keeps its companions up; says which are down */
    HF_OP_COMPANIONS_STOP,
    HF_OP_HEARTBEAT, /* stream: writes a sign of life on the disk; answers say where it stands */
    HF_OP_HEARTBEAT_WATCH, /* stream: reads another node's, and says when that node is dead */
    HF_OP_POWER_OFF,       /* of another node, by its fence agent, and see that it is */
    HF_OP_POWER_ON,
    HF_OP_ROOM, /* of no instance: how much has root at each mount? none = nothing is there */
    HF_OP_USES, /* who has its disks in hand that would keep this node from giving, or taking them?
                 */
    HF_OP_WRITERS, /* of what runs nowhere: whose work would be lost if its disks were taken? */
    HF_OP_ENGINE_RECHECK,  /* would the engine that runs here start again as its files are now? */
    HF_OP_ENGINE_LOOK,     /* what of a database would a failover lose, or end at? many replies */
    HF_OP_ENGINE_PACE,     /* a running database keeps its log below a limit, or no longer */
    HF_OP_ENGINE_REMEMBER, /* notes on its disk what of a running database is in memory */
    HF_OP_ENGINE_WARM,     /* reads that again */
    HF_OP_ENGINE_COPIES,   /* stream: a primary waits for its copies, a copy follows: how is it? */
    HF_OP_ENGINE_PROMOTE,  /* a copy that runs takes writes from now on; again does no harm */
    HF_OP_DISK_ANSWERS,    /* stream: can disks be read that another node has? */
    HF_OP_ENGINE_SETTLE,   /* before a planned stop: its checkpoint; who has a long transaction? */
    HF_OP_STAMP,           /* advance the data stamp (disk/stamp.h) */
    HF_OP_ENGINE_RELOAD,   /* apply changed settings; the text lists those that need a restart */
    HF_OP_STORAGE_SPEED,   /* measure the storage of the data directory */
    HF_OP_ENGINE_SITE,     /* stream: asks the other site; the text names an address that fails */
    HF_OP_ENGINE_MANUAL,   /* maintenance mode: inspect a server that may have been started manually
                            */
};

/* The instance an operation is for: everything a driver needs, resolved by the daemon. */
struct hf_driver_disk {
    char device[HF_DRIVER_PATH_MAX];
    char mount[HF_DRIVER_PATH_MAX];      /* "" = used raw */
    char type[16];                       /* "ext4" or "xfs" */
    char options[HF_DRIVER_OPTIONS_MAX]; /* mount options, "" = defaults */

    /* LUKS: the configured device, which is opened as `device`; "" = not encrypted. */
    char encrypted[HF_DRIVER_PATH_MAX], key_file[HF_DRIVER_PATH_MAX];
    bool enclosed;  /* LVM: physical volumes can be inside other, encrypted disks of the instance */
    bool unmanaged; /* LVM: the volume group has other users, and is never deactivated */
};

/* The instance's `tls` and `certificate` (engines/server/tls.h). */
struct hf_driver_tls {
    bool on, required;
    uint64_t lifetime_ms; /* 0 = default */
    char certificate[HF_DRIVER_PATH_MAX], key[HF_DRIVER_PATH_MAX], ca[HF_DRIVER_PATH_MAX];
    char names[2048]; /* for an issued certificate: host names and addresses, each after a comma */
    char verified[HF_DRIVER_ADDRESS_MAX]; /* the address at which replicas reach this server */
    char printed[2 * HF_DRIVER_PATH_MAX]; /* the hosts in connection strings, separated by commas */
    /* Of a server on another node that clients accept: its hf_driver_served.issuer and .trusted. */
    struct {
        bool exists;
        char issuer[10], trusted[128];
    } accepted;
    bool clients_use_ca;           /* the connection strings name `ca` */
    bool needs_address;            /* replicas reject a certificate that lacks `verified` */
    uint32_t config;               /* identifies the TLS configuration; the reply repeats it */
    char kept[HF_DRIVER_PATH_MAX]; /* file for the last good certificate; "" = none is kept */
};

struct hf_driver_engine {
    char type[16];    /* the word of a row of base/engines.def */
    uint16_t version; /* major; 0 = not stated */
    uint16_t port;
    char data[HF_DRIVER_PATH_MAX];
    char user[HF_DRIVER_NAME_MAX];
    char unit[HF_DRIVER_PATH_MAX];         /* as engine.unit, .agent or .credentials state it */
    char settings[HF_DRIVER_SETTINGS_MAX]; /* "key = value" lines */
    char degraded[HF_DRIVER_DEGRADED_MAX]; /* the same: while it shares a node; "" = none */
    char ship[HF_DRIVER_SHIP_MAX]; /* the shell's command that ships a log file; "" = none is */
    bool paced;                    /* it is started so that HF_OP_ENGINE_PACE can reach it */
    bool reloads;                  /* it is started so that HF_OP_ENGINE_RELOAD can reach it */
    bool copied;                   /* it has copies, or is one */
    bool port_shared;              /* another instance may use the same port on this node */

    char bindir[HF_DRIVER_PATH_MAX]; /* "" = search the package layouts */
    /* JSON for hf_ship_check_unused: the backup repository, and the instance's directory in it */
    char backups[6 * HF_DRIVER_PATH_MAX + 2 * HF_DRIVER_NAME_MAX];
};

/* Bytes of the engine's log. */
struct hf_driver_pace {
    uint64_t limit; /* that a recovery may have to replay; 0 = its own settings hold again */
    uint64_t rate;  /* that it writes a second; the next request comes within seconds */
    bool insist;    /* also where the administrator has fixed the setting */
    bool only_tell; /* whether it has a limit from before (HF_PACE_SETTINGS); nothing is changed */
};

/* A question to the engine; its first value must be the expected one, if one is stated. */
#define HF_DRIVER_CHECKS_MAX 8u
#define HF_DRIVER_QUERY_MAX 512u

struct hf_driver_check {
    char name[HF_DRIVER_NAME_MAX];
    char database[HF_DRIVER_NAME_MAX]; /* "" = the engine's own */
    char query[HF_DRIVER_QUERY_MAX];
    char expect[HF_DRIVER_NAME_MAX]; /* "" = anything */
};

enum hf_stop_mode {
    HF_STOP_PLANNED, /* checkpoint while serving, fast stop, immediate stop, kill */
    HF_STOP_KILL,    /* kill the cgroup at once (fenced, or no time left) */
};

struct hf_driver_request {
    uint64_t id;          /* the core's action id; replies carry it */
    uint64_t renews;      /* for the pool: the id of the stream that this one continues */
    uint32_t op;          /* enum hf_driver_op */
    uint32_t deadline_ms; /* for the whole operation; 0 for streams */
    uint32_t generation;  /* of the instance */
    uint16_t node;        /* this node: corosync node id, 1.. */
    uint16_t cluster_tag; /* 16-bit tag of the cluster, part of every key */
    uint16_t mark;        /* of the forced quorum that is in that tag (base/mark.h), 0 = none */
    char instance[HF_DRIVER_NAME_MAX];
    uint16_t slot; /* its place in the daemon's tables */
    bool reserve;  /* its disks are taken by reservation; else another fence stands before that */
    bool
        no_abort; /* no reservation fences; a key is taken by PREEMPT alone, behind another fence */
    bool wanted;  /* people want it served */
    bool barred;  /* this node may not run it: what its disks are called may be others here */
    bool glance;  /* engine look, uses: without what only another process can tell */
    bool here;    /* uses, engine look: it runs on this node. Recheck: its places, too */
    bool again;   /* address-keep: the neighbours are told also if they know */
    bool settled; /* engine stop, settle: HF_OP_ENGINE_SETTLE has run a moment ago */
    bool urgent;  /* engine stop, settle: progress does not extend the deadline */
    bool resumes; /* engine stop: clients wait for the next start or for a promotion */
    bool capture; /* any server in the data directory belongs to the instance (server/manual.h) */
    bool all_activate; /* every node runs a version that activates logical volumes itself */
    uint32_t disk_count;
    struct hf_driver_disk disks[HF_DRIVER_DISKS_MAX];
    char address[HF_DRIVER_ADDRESS_MAX]; /* "" = none */
    uint8_t prefix;
    struct hf_driver_addresses addresses;
    struct hf_driver_engine engine;
    char needs[HF_DRIVER_NEEDS_MAX]; /* engine start and look, where it did not run: what the last
                                        server read of its node, "setting path" lines */
    uint32_t interval_ms;            /* streams: how often */
    uint32_t log_interval_ms; /* probe: how often it looks at the engine's log; 0 = a default */
    uint32_t health_level;    /* probe: from 4 on resources, at 5 the checks */
    uint32_t check_count;
    struct hf_driver_check checks[HF_DRIVER_CHECKS_MAX];
    uint32_t peer_count; /* network: neighbours who should answer, beside the gateway */
    char peers[HF_DRIVER_PEERS_MAX][HF_DRIVER_ADDRESS_MAX];
    uint32_t companion_count;
    char companions[HF_DRIVER_COMPANIONS_MAX][HF_DRIVER_PATH_MAX]; /* systemd units */
    struct hf_driver_pace pace;
    struct hf_driver_copy copy;
    struct hf_driver_tls tls;
    uint32_t stop_mode; /* enum hf_stop_mode */
    bool degraded;      /* engine start, resize: with the settings of its degraded profile */
    uint16_t owner;    /* heartbeat watch: whose, a corosync node id; its addresses are the peers */
    uint64_t place;    /* and where it stands (heartbeat/block.h) */
    uint64_t print;    /* engine recheck: what the last one answered; 0 = look at all of it */
    uint64_t stamp;    /* mount: the expected data stamp, 0 = none; stamp: the least to write */
    uint16_t pause_ms; /* heartbeat: so long this node may stand still */
    uint32_t other_count; /* heartbeat watch: nodes whose answers count, each on both networks */
    char others[HF_DRIVER_OTHERS_MAX][2][HF_DRIVER_ADDRESS_MAX];
    char beside_device[HF_DRIVER_PATH_MAX]; /* and a heartbeat of this node itself, "" = none */
    uint64_t beside_place;
    char agent[HF_DRIVER_PATH_MAX]; /* power: the program, its options, and whose power */
    char agent_options[HF_DRIVER_PATH_MAX];
    char target[HF_DRIVER_NAME_MAX];
    bool path; /* it is known that this agent shuts and opens a path; else such a one is not run */
};

/* Reservation key: cluster tag (16 bit), node id (16 bit), generation (32 bit). A key never is 0.
 */
static inline uint64_t hf_key_make(uint16_t cluster_tag, uint16_t node, uint32_t generation)
{
    return ((uint64_t)cluster_tag << 48) | ((uint64_t)node << 32) | generation;
}

static inline uint16_t hf_key_cluster(uint64_t key)
{
    return (uint16_t)(key >> 48);
}

static inline uint16_t hf_key_node(uint64_t key)
{
    return (uint16_t)(key >> 32);
}

static inline uint32_t hf_key_generation(uint64_t key)
{
    return (uint32_t)key;
}

/* The time when so many eighths of the request's deadline are over: who works in steps shares it
 * out so that the last step ends before the worker is given up. */
uint64_t hf_driver_eighths(const struct hf_driver_request *request, uint64_t began_ms,
                           unsigned count);

/* In an operation that answers once: tells the daemon of progress, which restarts the deadline.
 * `position` is the final position of a primary that has stopped writing, or 0. Returns false if
 * the deadline stays as it is. */
bool hf_driver_advanced(const char *text, uint64_t position);
/* Whether the operation uses that function. */
bool hf_driver_can_advance(enum hf_driver_op op);

/* Name of an operation in logs and in the process list of its worker. */
const char *hf_driver_op_name(enum hf_driver_op op);

/* Runs the operation of the request to its end; the last reply has more = false. A stream ends when
 * send fails. */
void hf_driver_run(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);

/* Loads what operations need that is slow the first time. May hang: for a process that nobody waits
 * for. */
void hf_driver_warm_up(void);

/* The operations: each fills replies and hands them to send. They block; they run in a worker. */
void hf_reservation_acquire(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_reservation_release(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_reservation_watch(const struct hf_driver_request *request, hf_driver_reply_fn send,
                          void *user);
void hf_filesystem_mount(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_filesystem_unmount(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_address_up(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_address_down(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_address_announce(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_address_keep(const struct hf_driver_request *request, struct hf_driver_reply *reply);
/* addresses.c: runs one of these operations for every virtual IP address of the request. */
void hf_each_address(const struct hf_driver_request *request,
                     void (*does)(const struct hf_driver_request *, struct hf_driver_reply *),
                     struct hf_driver_reply *reply);
void hf_disk_room(const struct hf_driver_request *request, struct hf_driver_reply *reply);
/* Its text says who, and how each is ended, or HF_FINDING_DISK_TAKEN; "" = nobody. */
void hf_disk_uses(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_disk_writers(const struct hf_driver_request *request, struct hf_driver_reply *reply);
/* Whether one of them is mounted for writing on this node, or a program has it open so. */
bool hf_disk_is_written(const struct hf_driver_request *request);
void hf_disk_check(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
void hf_inspect_engine(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_engine_recheck(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_disk_answers(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
/* HF_DRV_OK, HF_DRV_NO_INTERFACE (no link), HF_DRV_NO_ANSWER (a link, and nobody there). */
void hf_neighbours_watch(const struct hf_driver_request *request, hf_driver_reply_fn send,
                         void *user);
void hf_clients_watch(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
void hf_companions_keep(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user);
void hf_companions_stop(const struct hf_driver_request *request, struct hf_driver_reply *reply);
/* "/run/holdfast"; a test has its own. */
extern const char *hf_companions_run;
/* Whether some were started for the instance on this node, and not stopped since. */
bool hf_companions_may_run(const char *instance);
void hf_heartbeat_write(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user);
void hf_heartbeat_watch(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user);
void hf_power_off(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_power_on(const struct hf_driver_request *request, struct hf_driver_reply *reply);
/* look.c */
void hf_engine_look(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
void hf_inspect(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);

#endif
