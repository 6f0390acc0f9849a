/*
 * spec.h - what the administrator asked for: nodes, instances, timings.
 *
 * A specification is the typed form of cluster.yaml (src/config reads and writes that file). It is
 * part of the replicated state. A node or an instance keeps its slot (its index here) for as long
 * as it exists; references between them are slots. A slot with an empty name is free.
 *
 * Units: times in milliseconds (field names end in _ms), memory in MiB, cpu in millicores, network
 * in Mbit/s, disk I/O in operations a second. A text field is always NUL-terminated.
 */
#ifndef HF_CORE_SPEC_H
#define HF_CORE_SPEC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/engine.h"
#include "core/limits.h"

/* The four resources, in the order of every demand and capacity. */
enum hf_resource { HF_CPU, HF_MEMORY, HF_NETWORK, HF_IOPS, HF_RESOURCES };

enum hf_edition { HF_EDITION_ENTERPRISE, HF_EDITION_STANDARD };
enum hf_role { HF_ROLE_ACTIVE, HF_ROLE_PASSIVE };
enum hf_fs { HF_FS_EXT4, HF_FS_XFS, HF_FS_NFS };
enum hf_storage { HF_STORAGE_SHARED, HF_STORAGE_REPLICATED };
enum hf_writer { HF_WRITER_RUNTIME, HF_WRITER_TOOLS };
enum hf_failback { HF_FAILBACK_NEVER, HF_FAILBACK_IMMEDIATE, HF_FAILBACK_WINDOW };
enum hf_measured_use { HF_MEASURED_PLANNED, HF_MEASURED_COUNTS, HF_MEASURED_SHOWN };
enum hf_ship_way { HF_SHIP_NO, HF_SHIP_FOLDER, HF_SHIP_COMMANDS };
/* Of the connection to a witness host. */
enum hf_witness_tls { HF_WITNESS_TLS_REQUIRED, HF_WITNESS_TLS_OFF };
enum hf_fencing { HF_FENCING_RESERVATION, HF_FENCING_AGENT, HF_FENCING_WATCHDOG };

#define HF_HOST_NAME_MAX 256u

struct hf_node_spec {
    char name[HF_NAME_MAX]; /* "" = the slot is free; slot = corosync node id - 1 */
    char public_address[HF_ADDRESS_MAX];
    char private_address[HF_ADDRESS_MAX];
    char site[HF_NAME_MAX];             /* "" = not stated */
    uint8_t role;                       /* enum hf_role */
    uint64_t capacity[HF_RESOURCES];    /* 0 = measured */
    char public_name[HF_HOST_NAME_MAX]; /* for certificates. Since format 5 */
    char former[HF_NAME_MAX];           /* of a free slot: the node that was removed from it */
    uint8_t ext[HF_EXT_MAX];            /* fields of newer versions, encoded */
    uint16_t ext_len;
};

struct hf_disk_spec {
    char device[HF_PATH_MAX];     /* stable path, /dev/disk/by-id/... */
    char mount[HF_PATH_MAX];      /* where it is mounted; "" = used raw */
    char options[HF_OPTIONS_MAX]; /* mount options, "" = defaults */
    uint8_t type;                 /* enum hf_fs */
    char key_file[HF_PATH_MAX];   /* LUKS; "" = not encrypted. Since format 3 */
};

struct hf_database_spec {
    char name[HF_NAME_MAX];
    uint8_t written_by; /* enum hf_writer */
};

struct hf_engine_spec {
    uint8_t type;                   /* enum hf_engine_kind */
    uint16_t version;               /* major version; 0 = that of the data, or the newest */
    uint16_t port;                  /* 0 = the engine's own default */
    char data[HF_PATH_MAX];         /* data directory */
    char user[HF_NAME_MAX];         /* system user; "" = the engine's own default */
    char unit[HF_PATH_MAX];         /* service: systemd unit; ocf: agent as provider/type */
    char settings[HF_SETTINGS_MAX]; /* "key = value" lines given to the engine at start */
    char bindir[HF_PATH_MAX];       /* the server's programs; "" = search the package layouts */
};

/* A question of the administrator's own: its first value must be the expected one. */
struct hf_check_spec {
    char name[HF_NAME_MAX];
    char database[HF_NAME_MAX]; /* "" = the engine's own */
    char query[HF_QUERY_MAX];
    char expect[HF_NAME_MAX]; /* "" = any answer will do */
};

struct hf_health_spec {
    uint8_t level;       /* 0..5, see DESIGN.md */
    uint32_t timeout_ms; /* silence that counts; the probe runs every third of it */
    uint8_t check_count; /* asked at level 5 */
    struct hf_check_spec checks[HF_CHECKS_MAX];
};

struct hf_failure_spec {
    uint8_t restarts; /* in place, within restart_period_ms; above HF_RESTARTS_KEPT: unlimited */
    uint32_t restart_period_ms;
    uint8_t failovers; /* within failover_period_ms; 0 = nodes - 1; above HF_FAILOVERS_KEPT:
                          unlimited */
    uint32_t failover_period_ms;
    uint32_t retry_ms; /* a failed instance is tried again after this time */
};

#define HF_WITHIN_UNLIMITED UINT32_MAX

struct hf_recovery_spec {
    uint32_t within_ms; /* the outage to expect at most; 0 = not stated; HF_WITHIN_UNLIMITED */
    bool warm;          /* what the engine has in memory is read again after a start */
};

/* Whether a commit must reach a node with another `site` label than the primary's. */
enum hf_cross_site { HF_CROSS_SITE_OFF, HF_CROSS_SITE_PREFERRED, HF_CROSS_SITE_REQUIRED };

#define HF_SITE_ADDRESSES_MAX (HF_COPIES_MAX * HF_ADDRESS_MAX) /* bytes of a list, with commas */

/* Copies (replication/group.h). A copy states follows and delay_ms; all else is its source's. */
struct hf_copies_spec {
    uint16_t follows;     /* the slot of its source, plus one; 0 = it is no copy */
    uint8_t required;     /* so many are waited for, once it has had them, even in vain */
    uint8_t preferred;    /* so many while they keep up */
    uint32_t delay_ms;    /* it applies what it gets so much later */
    uint32_t patience_ms; /* so long its disk may be gone; 0 = timings.disk_silence, errors not */
    char credentials[HF_PATH_MAX]; /* a file on each node: as whom copies log in; "" = its user */
    char site[HF_ADDRESS_MAX];     /* the address of the same database in another cluster */
    bool site_copy;                /* it begins as the copy of that */
    char reader[HF_ADDRESS_MAX];   /* virtual IP address that follows the replica role; "" = none */
    /* Since format 4. */
    bool quorum;         /* root: a commit needs `required` replicas, or one, instead of all */
    bool asynchronous;   /* member: commits never wait for it */
    bool never_promoted; /* member: only an administrator can promote it, if no primary runs */
    bool rules_follow;   /* root on shared disks: placement rules mean the current primary */
    bool single_ack;     /* root, derived: k must not exceed 1, although it has several replicas */
    uint8_t cross_site;  /* root: enum hf_cross_site */
    uint16_t site_port;  /* root: the port of the other site's servers; 0 = engine.port */
    char site_more[HF_SITE_ADDRESSES_MAX - HF_ADDRESS_MAX]; /* root: addresses after `site` */
};

#define HF_ADDRESSES_MAX 8U /* virtual IP addresses of an instance */
#define HF_ADDRESS_AGENTS_MAX 2U

struct hf_address_spec {
    char ip[HF_ADDRESS_MAX];
};

/* An OCF agent that moves one of the instance's virtual IP addresses. */
struct hf_address_agent_spec {
    char ip[HF_ADDRESS_MAX];
    char agent[HF_NAME_MAX]; /* provider/type */
    char settings[384];      /* "key = value" lines */
};

/* The `address` key, apart from its first address. Since format 3. */
struct hf_addresses_spec {
    bool on_node; /* `address: none` */
    bool outside; /* the first address is outside networks.public, which format 2 rejects */
    uint8_t more_count, agent_count;
    struct hf_address_spec more[HF_ADDRESSES_MAX - 1];
    struct hf_address_agent_spec agents[HF_ADDRESS_AGENTS_MAX];
};

/* A service that runs where the instance runs. */
struct hf_companion_spec {
    char unit[HF_PATH_MAX]; /* systemd unit */
    bool failover;          /* when it keeps failing, the instance goes to another node */
};

enum hf_tls { HF_TLS_OFF, HF_TLS_ON, HF_TLS_REQUIRED };

/* Since format 4. The core only carries it. */
struct hf_tls_spec {
    uint8_t mode;                                    /* enum hf_tls */
    char certificate[HF_PATH_MAX], key[HF_PATH_MAX]; /* on each node; "" = the cluster issues it */
    char ca[HF_PATH_MAX];                            /* trusted besides the cluster's authority */
};

struct hf_instance_spec {
    char name[HF_NAME_MAX]; /* "" = the slot is free */
    struct hf_engine_spec engine;
    uint8_t disk_count;
    struct hf_disk_spec disks[HF_DISKS_MAX];
    char address[HF_ADDRESS_MAX]; /* first virtual IP address, "" = none */
    uint8_t prefix;               /* of the public subnet; 0 = taken from the interface */
    struct hf_addresses_spec addresses;
    char network_name[HF_PATH_MAX];
    uint16_t database_count;
    struct hf_database_spec databases[HF_DATABASES_MAX];
    uint64_t possible; /* set of node slots; 0 = every node */
    uint8_t preferred_count;
    uint8_t preferred[HF_NODES_MAX]; /* node slots in order */
    int32_t priority;                /* higher is more important */
    bool priority_stated;            /* false: priority follows from databases (runtime first) */
    bool online;                     /* state wanted when first applied; default true */
    bool start_first;
    uint64_t demand[HF_RESOURCES];   /* 0 = measured */
    uint64_t degraded[HF_RESOURCES]; /* demand while it shares a node; 0 = the same */
    char degraded_settings[HF_DEGRADED_MAX];
    uint8_t failback;           /* enum hf_failback */
    uint16_t failback_from_min; /* window: minutes after midnight, local time */
    uint16_t failback_to_min;
    struct hf_health_spec health;
    struct hf_failure_spec failure;
    struct hf_recovery_spec recovery;
    struct hf_copies_spec copies; /* since format 2 */
    struct hf_tls_spec tls;       /* read it with hf_spec_tls */
    uint8_t storage;              /* enum hf_storage */
    uint8_t ship;                 /* enum hf_ship_way: where its log goes */
    uint32_t start_timeout_ms;    /* of each start step; a recovery that advances is not cut */
    uint32_t stop_timeout_ms;     /* of the whole stopping ladder */
    uint8_t after_count;
    uint16_t after[HF_RELATIONS_MAX]; /* instance slots: start once these are online */
    uint8_t apart_count;
    uint16_t apart_from[HF_RELATIONS_MAX];
    uint8_t together_count;
    uint16_t together_with[HF_RELATIONS_MAX];
    uint8_t companion_count;
    struct hf_companion_spec companions[HF_COMPANIONS_MAX];
    char description[HF_DESCRIPTION_MAX]; /* for people; only in HF_FORMAT_PLANNED */
    uint8_t ext[HF_EXT_MAX];
    uint16_t ext_len;
};

/* A program that switches the power of a node: fence_ipmilan and its like. */
struct hf_agent_spec {
    char program[HF_PATH_MAX];      /* a name in /usr/sbin, or a path */
    char options_file[HF_PATH_MAX]; /* on each node; what is secret stays there */
    uint32_t timeout_ms;            /* of one attempt */
    uint32_t delay_ms; /* before it; the node with the lower id of the two does not wait */
    bool leave_off;    /* else it is switched on again */
};

/* The ways by which people are told of trouble; "" = not stated. The core only carries them. */
struct hf_alerts_spec {
    char webhook[512]; /* its address; this and its header may hold secrets */
    char header[512];  /* "Name: value" */
    char ca_file[HF_PATH_MAX];
    char mail[256]; /* addresses, with ", " between them */
    char from[HF_PATH_MAX];
    char command[HF_PATH_MAX];
    char user[HF_NAME_MAX]; /* who runs sendmail and the command; "" = nobody */
    uint8_t format;         /* enum hf_alert_format (config/alerts.h); since format 3 */
    char routing_key[33];   /* of PagerDuty, a secret; since format 3 */
};

#define HF_SHIP_COMMAND_MAX 256u

enum hf_compression { HF_COMPRESSION_ZSTD, HF_COMPRESSION_NONE };

/* Where logs go, and what is done with them; "" and 0 = not stated. The core only carries it. */
struct hf_shipping_spec {
    char folder[HF_PATH_MAX];
    char archive[HF_SHIP_COMMAND_MAX], fetch[HF_SHIP_COMMAND_MAX], unpack[HF_SHIP_COMMAND_MAX];
    uint64_t keep_ms, base_ms;
    uint64_t mark_ms, drill_ms;
    char scratch[HF_PATH_MAX];
    /* Since format 4. */
    bool remote; /* folder is a location for rclone */
    char endpoint[HF_PATH_MAX], credentials[HF_PATH_MAX], key[HF_PATH_MAX];
    uint8_t compression; /* enum hf_compression */
    uint32_t rate_mbit;
};

/* libpq's sslmode; its default first. */
enum hf_sslmode {
    HF_SSL_PREFER,
    HF_SSL_DISABLE,
    HF_SSL_ALLOW,
    HF_SSL_REQUIRE,
    HF_SSL_VERIFY_CA,
    HF_SSL_VERIFY_FULL
};

#define HF_POOLER_PORT 6432u

/* A PgBouncer that holds its clients while an instance moves. The core only carries it. */
struct hf_pooler_spec {
    char host[HF_PATH_MAX];
    uint16_t port;              /* 0 = HF_POOLER_PORT */
    char user[HF_NAME_MAX];     /* one of its admin_users */
    char passfile[HF_PATH_MAX]; /* on each node; the password stays there. "" = there is none */
    uint8_t sslmode;            /* enum hf_sslmode */
    char sslrootcert[HF_PATH_MAX], sslcert[HF_PATH_MAX], sslkey[HF_PATH_MAX]; /* "" = none */
    char routes[512]; /* "instance = host:port" lines: the proxies that it uses; format 4 */
};

#define HF_FENCE_MARGIN_MS 2000u /* a takeover waits this long beyond the watchdog's timeout */

/* Where corosync-qnetd listens. */
#define HF_WITNESS_PORT 5403u

struct hf_cluster_spec {
    char name[HF_NAME_MAX];             /* "" = no configuration was applied yet */
    uint8_t edition;                    /* enum hf_edition */
    char public_subnet[HF_ADDRESS_MAX]; /* "10.77.0.0/24" */
    char private_subnet[HF_ADDRESS_MAX];
    bool networks_omitted;        /* cluster.yaml has no `networks` */
    bool private_added;           /* the cluster was created without its private network */
    char dns_server[HF_PATH_MAX]; /* where the instances' network names are kept; "" = not in DNS */
    char dns_zone[HF_PATH_MAX];
    char dns_key_file[HF_PATH_MAX]; /* "" = updates are not signed */
    char names_hosts[HF_PATH_MAX];  /* a hosts file of every node that has them; "" = none */
    char witness_disk[HF_PATH_MAX]; /* "" = none */
    char witness_host[HF_PATH_MAX]; /* with corosync-qnetd; "" = none. One of the two at most */
    uint16_t witness_port;          /* 0 = HF_WITNESS_PORT */
    uint8_t witness_tls;            /* enum hf_witness_tls */
    uint8_t fencing_count;
    uint8_t fencing[HF_FENCING_MAX]; /* enum hf_fencing, tried in this order */
    bool preempt; /* without the level of reservations: disks carry one, and it is no fence */
    uint8_t agent_count;
    struct hf_agent_spec agents[HF_AGENTS_MAX]; /* of the levels that are one, in their order */
    uint8_t survive;              /* policy: failures that must be carried; 0 = not stated */
    uint8_t reserve_percent;      /* of each node's capacity, kept for the system */
    uint8_t measured;             /* enum hf_measured_use: where nothing is stated */
    uint32_t token_ms;            /* corosync's token */
    uint32_t consensus_ms;        /* how long it then waits for the others; 0 = 1.2 tokens */
    uint32_t quorum_loss_stop_ms; /* a node without quorum serves nothing after this */
    uint32_t daemon_grace_ms;     /* how long a node's daemon may be away (restart) */
    uint32_t watchdog_ms;         /* the watchdog resets a node after this; 0 = no watchdog */
    uint8_t quarantine_failures;  /* a node lost so often in the period carries nothing; 0 = no */
    uint32_t quarantine_period_ms;
    uint32_t key_watch_ms;    /* how often an owner looks at its own reservation key */
    uint32_t heartbeat_ms;    /* how often it writes a heartbeat on its disk; 0 = never */
    uint32_t disk_silence_ms; /* so long the disk may answer others, and not it; 0 = for ever */
    bool patience_stated;     /* else each owner goes by what machine it is */
    uint16_t patience_ms;     /* so long an owner may stand still */
    uint64_t certificate_ms;  /* lifetime of issued certificates; 0 = default. Since format 4 */
    struct hf_alerts_spec alerts;
    struct hf_shipping_spec shipping;
    uint8_t pooler_count;
    struct hf_pooler_spec poolers[HF_POOLERS_MAX]; /* since format 2 */
    uint8_t ext[HF_EXT_MAX];
    uint16_t ext_len;
};

/* Everything an administrator configured. About 50 MiB of address space, of which only the used
 * slots take memory. Copy it with hf_spec_assign: `=` and memset would touch every page. */
struct hf_spec {
    struct hf_cluster_spec cluster;
    struct hf_node_spec nodes[HF_NODES_MAX];
    struct hf_instance_spec instances[HF_INSTANCES_MAX];
};

/* Defaults, set in one place; config and core start from these. Zeroes the rest. */
void hf_cluster_spec_init(struct hf_cluster_spec *cluster);
void hf_agent_spec_init(struct hf_agent_spec *agent);
void hf_node_spec_init(struct hf_node_spec *node);
void hf_instance_spec_init(struct hf_instance_spec *instance);

/* Whether they have another witness: its vote comes, or goes, or is another one's. */
bool hf_spec_other_witness(const struct hf_cluster_spec *from, const struct hf_cluster_spec *to);

/* Copies the cluster and the first slots of nodes and instances; above them both are alike. */
void hf_spec_copy(struct hf_spec *to, const struct hf_spec *from, size_t nodes, size_t instances);

/* Copies a whole specification without writing to slots that are free in both. `to` must be zeroed
 * or hold a specification. */
void hf_spec_assign(struct hf_spec *to, const struct hf_spec *from);

/* The slot of a name, or HF_NODE_NONE / HF_INSTANCE_NONE. */
uint8_t hf_spec_find_node(const struct hf_spec *spec, const char *name);
uint16_t hf_spec_find_instance(const struct hf_spec *spec, const char *name);

/* Set of the nodes that exist, and of those that may own instance. */
uint64_t hf_spec_nodes(const struct hf_spec *spec);
uint64_t hf_spec_possible(const struct hf_spec *spec, const struct hf_instance_spec *instance);

/* Whether the array itself keeps others from writing its disks: they are taken by reservation. */
bool hf_spec_reserves(const struct hf_spec *spec, uint16_t instance);
/* Whether its disks carry the key of their owner: then, or with `preempt`, which leaves what the
 * old owner has in flight to another fence. */
bool hf_spec_keyed(const struct hf_spec *spec, uint16_t instance);

/* False until the first cluster.yaml is applied. */
bool hf_spec_is_configured(const struct hf_cluster_spec *cluster);
bool hf_spec_has_private(const struct hf_spec *spec);
/* Whether Corosync link 0 is the public network: the cluster was created with one network. */
bool hf_spec_public_first(const struct hf_spec *spec);

/* Virtual IP address number k, or NULL after the last one. */
const char *hf_spec_address(const struct hf_instance_spec *instance, unsigned k);
bool hf_spec_has_address(const struct hf_instance_spec *instance, const char *ip);
bool hf_spec_same_addresses(const struct hf_instance_spec *a, const struct hf_instance_spec *b);
/* NULL if Holdfast moves the address itself. */
const struct hf_address_agent_spec *hf_spec_address_agent(const struct hf_instance_spec *instance,
                                                          const char *ip);
/* Whether an agent moves an address of the instance or of its configured primary. */
bool hf_spec_uses_address_agent(const struct hf_spec *spec, uint16_t instance);
/* The deadline for adding or removing all addresses of the instance. */
uint32_t hf_spec_address_timeout_ms(const struct hf_spec *spec, uint16_t instance);
/* Whether the engine listens on its owner's public address, besides any virtual IP addresses. */
bool hf_spec_listens_on_node(const struct hf_instance_spec *instance);
/* The possible owners of the instance and of its replicas: its addresses can move to any of them.
 */
uint64_t hf_spec_serving_nodes(const struct hf_spec *spec, const struct hf_instance_spec *instance);

/* An instance with `storage: replicated` is a group that never runs itself. Its members follow it,
 * and each has one possible owner. */
static inline bool hf_spec_is_group(const struct hf_instance_spec *instance)
{
    return instance->storage == HF_STORAGE_REPLICATED && !instance->copies.follows;
}

static inline bool hf_spec_is_member(const struct hf_instance_spec *instance)
{
    return instance->storage == HF_STORAGE_REPLICATED && instance->copies.follows;
}

/* Replicas and members use the settings of the configured primary. */
static inline const struct hf_tls_spec *hf_spec_tls(const struct hf_spec *spec,
                                                    const struct hf_instance_spec *instance)
{
    return instance->copies.follows ? &spec->instances[instance->copies.follows - 1].tls
                                    : &instance->tls;
}

static inline bool hf_spec_has_data(const struct hf_instance_spec *instance)
{
    return instance->disk_count || hf_spec_is_member(instance);
}

static inline uint8_t hf_member_node(const struct hf_instance_spec *member)
{
    return (uint8_t)__builtin_ctzll(member->possible);
}

/* Whether it has disks and none is on NFS, so that cutting a node off from the array fences it. */
bool hf_spec_on_array(const struct hf_instance_spec *instance);
bool hf_spec_uses_nfs(const struct hf_instance_spec *instance);
/* Whether its disks can be local ones: it has one possible owner and no reservations. */
bool hf_spec_is_local(const struct hf_spec *spec, uint16_t instance);
/* The name of an enum hf_fs in cluster.yaml. */
const char *hf_fs_name(uint8_t type);

/* The agent of a fencing level; NULL = that level is none. */
const struct hf_agent_spec *hf_spec_agent(const struct hf_cluster_spec *cluster, unsigned level);

/* The priority that counts: stated, or 20 when a database is written by the running system, 10
 * when all are written by tools, 15 when none is listed; 5 of a copy. */
int32_t hf_spec_priority(const struct hf_instance_spec *instance);

/* Corosync reports a silent node after its token and consensus timeouts. */
static inline uint64_t hf_spec_detection_ms(const struct hf_cluster_spec *cluster)
{
    return (uint64_t)cluster->token_ms +
           (cluster->consensus_ms ? cluster->consensus_ms : cluster->token_ms * 6 / 5);
}

#endif
