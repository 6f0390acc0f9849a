/* The keys of the cluster and of a node. */
#include "config/alerts.h"
#include "config/poolers.h"
#include "config/schema.h"

#define CLUSTER(field) HF_FIELD(hf_cluster_spec, field)
#define NODE(field) HF_FIELD(hf_node_spec, field)

enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE };

static const char *const edition_names[] = {"enterprise", "standard", NULL};
static const char *const role_names[] = {"active", "passive", NULL};

static const struct hf_key public_keys[] = {
    {.name = "subnet",
     .kind = HF_KIND_SUBNET,
     .required = true,
     CLUSTER(public_subnet),
     .effect = HF_EFFECT_FIXED,
     .unset = "none",
     .example = "10.77.0.0/24",
     .doc = "subnet of the client network"},
    {0},
};

static const struct hf_key private_keys[] = {
    {.name = "subnet",
     .kind = HF_KIND_SUBNET,
     .required = true,
     CLUSTER(private_subnet),
     .effect = HF_EFFECT_FIXED,
     .unset = "none",
     .example = "10.77.1.0/24",
     .doc = "subnet used only between the nodes"},
    {0},
};

static const struct hf_key network_keys[] = {
    {.name = "public",
     .kind = HF_KIND_MAP,
     .required = true,
     .keys = public_keys,
     .doc = "network for clients and for one Corosync link"},
    {.name = "private",
     .kind = HF_KIND_MAP,
     .shown = true,
     .keys = private_keys,
     .doc = "optional network for a second Corosync link"},
    {0},
};

static const char *const tls_names[] = {"required", "off", NULL};

static const struct hf_key witness_keys[] = {
    {.name = "disk",
     .kind = HF_KIND_DEVICE,
     .shown = true,
     CLUSTER(witness_disk),
     .unset = "none",
     .example = "/dev/disk/by-id/wwn-0x6001405a11ce0000",
     .doc = "small shared disk that adds one vote. In a two-node cluster it also stores the "
            "cluster state"},
    {.name = "host",
     .kind = HF_KIND_HOST,
     CLUSTER(witness_host),
     .unset = "none",
     .example = "qnetd.example.org",
     .doc =
         "host outside the cluster that runs corosync-qnetd, as an alternative to a witness disk"},
    {.name = "port",
     .kind = HF_KIND_NUMBER,
     CLUSTER(witness_port),
     .min = 1,
     .max = 65535,
     .unset = "5403",
     .example = "5403",
     .doc = "TCP port of corosync-qnetd"},
    {.name = "tls",
     .kind = HF_KIND_CHOICE,
     CLUSTER(witness_tls),
     .choices = tls_names,
     .example = "required",
     .doc = "whether the connection to the witness host uses TLS with certificates on both sides. "
            "Use off only on an isolated network"},
    {0},
};

static const char *const measured_uses[] = {"planned", "counts", "shown", NULL};

static const struct hf_key policy_keys[] = {
    {.name = "survive",
     .kind = HF_KIND_NUMBER,
     CLUSTER(survive),
     .min = 1,
     .max = 8,
     .unset = "none",
     .example = "1",
     .doc = "number of simultaneous node failures that the cluster must tolerate. Commands that "
            "would give up this tolerance are refused. Values above 2 count as 2"},
    {.name = "measured",
     .kind = HF_KIND_CHOICE,
     CLUSTER(measured),
     .choices = measured_uses,
     .example = "planned",
     .doc = "how measurements are used when `demand` or `capacity` is not set. With `shown` they "
            "are only displayed, with `planned` holdfast plan uses them, and with `counts` they "
            "also decide which node runs an instance"},
    {.name = "reserve",
     .kind = HF_KIND_NUMBER,
     CLUSTER(reserve_percent),
     .max = 50,
     .example = "10",
     .doc = "percentage of each node's capacity that is reserved for the operating system"},
    {0},
};

static const struct hf_key quarantine_keys[] = {
    {.name = "failures",
     .kind = HF_KIND_NUMBER,
     CLUSTER(quarantine_failures),
     .min = 0,
     .max = HF_RESTARTS_KEPT,
     .example = "3",
     .doc = "number of failures within quarantine.period after which a node is quarantined: it "
            "receives no instance that another node could run, until you run holdfast resume. "
            "0 disables quarantine"},
    {.name = "period",
     .kind = HF_KIND_DURATION,
     CLUSTER(quarantine_period_ms),
     .min = MINUTE,
     .max = 24 * HOUR,
     .example = "1h",
     .doc = "period in which node failures are counted"},
    {0},
};

static const struct hf_key timing_keys[] = {
    {.name = "token",
     .kind = HF_KIND_DURATION,
     CLUSTER(token_ms),
     .min = 100,
     .max = 30 * SECOND,
     .example = "500ms",
     .doc = "Corosync token timeout. An unresponsive node leaves the membership after about twice "
            "this time"},
    {.name = "consensus",
     .kind = HF_KIND_DURATION,
     CLUSTER(consensus_ms),
     .min = 0,
     .max = 30 * SECOND,
     .example = "200ms",
     .doc = "time that Corosync waits for agreement on a new membership; 0s means 1.2 times "
            "timings.token"},
    {.name = "quorum_loss_stop",
     .kind = HF_KIND_DURATION,
     CLUSTER(quorum_loss_stop_ms),
     .min = SECOND,
     .max = 5 * MINUTE,
     .example = "5s",
     .doc = "time within which a node that has lost quorum stops its instances, except in failsafe "
            "mode. A member of a replicated instance that cannot commit may run for twice as long"},
    {.name = "daemon_grace",
     .kind = HF_KIND_DURATION,
     CLUSTER(daemon_grace_ms),
     .min = SECOND,
     .max = 5 * MINUTE,
     .example = "5s",
     .doc = "how long holdfastd may be stopped, for example during a restart, before the node's "
            "instances fail over"},
    {.name = "watchdog",
     .kind = HF_KIND_DURATION,
     CLUSTER(watchdog_ms),
     .min = 0,
     .max = 10 * MINUTE,
     .example = "15s",
     .doc = "time after which the watchdog resets a node whose holdfastd is unresponsive; 0s "
            "disables the watchdog"},
    {.name = "key_watch",
     .kind = HF_KIND_DURATION,
     CLUSTER(key_watch_ms),
     .min = 50,
     .max = 10 * SECOND,
     .example = "250ms",
     .doc = "interval at which the node that runs an instance checks that its reservation key is "
            "still on the disk"},
    {.name = "heartbeat",
     .kind = HF_KIND_DURATION,
     CLUSTER(heartbeat_ms),
     .min = 0,
     .max = SECOND,
     .example = "100ms",
     .doc = "interval of the disk heartbeat. Failover begins when a node sends no disk or network "
            "heartbeat for three intervals plus timings.failover_delay; 0s leaves detection to "
            "Corosync"},
    {.name = "failover_delay",
     .former = "patience",
     .kind = HF_KIND_DURATION,
     CLUSTER(patience_ms),
     .stated_offset = offsetof(struct hf_cluster_spec, patience_stated),
     .min = 0,
     .max = 10 * SECOND,
     .example = "500ms",
     .doc = "extra time to wait for an unresponsive node, so that a short pause "
            "causes no failover; auto derives it from the machine type, past pauses and the "
            "expected recovery time"},
    {.name = "disk_silence",
     .kind = HF_KIND_DURATION,
     CLUSTER(disk_silence_ms),
     .min = 0,
     .max = MINUTE,
     .example = "1s",
     .doc = "how long disk I/O may hang on an instance's node before the instance fails over to a "
            "node that can still read the disk; 0s waits for I/O errors instead"},
    {.name = "certificate_lifetime",
     .kind = HF_KIND_DURATION,
     CLUSTER(certificate_ms),
     .min = 15 * INT64_C(1000),
     .max = 824 * INT64_C(86400000),
     .unset = "90d for databases, 824d for the console",
     .example = "720h",
     .doc = "validity of the certificates that the cluster issues. They are renewed when a third "
            "of it is left"},
    {0},
};

static const struct hf_key dns_keys[] = {
    {.name = "server",
     .kind = HF_KIND_HOST,
     .required = true,
     CLUSTER(dns_server),
     .unset = "none",
     .example = "10.77.0.2",
     .doc = "name server that accepts dynamic updates for the zone (RFC 2136)"},
    {.name = "zone",
     .kind = HF_KIND_HOST,
     .required = true,
     CLUSTER(dns_zone),
     .unset = "none",
     .example = "example.com",
     .doc = "DNS zone that contains the network names"},
    {.name = "key_file",
     .kind = HF_KIND_PATH,
     CLUSTER(dns_key_file),
     .unset = "not signed",
     .example = "/etc/holdfast/dns.key",
     .doc =
         "TSIG key file that signs the updates, as for `nsupdate -k`. It must exist on every node"},
    {0},
};

static const struct hf_key names_keys[] = {
    {.name = "dns",
     .kind = HF_KIND_MAP,
     .keys = dns_keys,
     .doc = "publish each instance's network_name in DNS. The node that brings up a virtual IP "
            "address sends the update"},
    {.name = "hosts",
     .kind = HF_KIND_PATH,
     CLUSTER(names_hosts),
     .unset = "none",
     .example = "/etc/hosts",
     .doc = "hosts file in which every node publishes each instance's network_name. Holdfast "
            "changes only its own block of lines"},
    {0},
};

const struct hf_key hf_cluster_keys[] = {
    {.name = "cluster",
     .kind = HF_KIND_NAME,
     .required = true,
     CLUSTER(name),
     .effect = HF_EFFECT_FIXED,
     .unset = "none",
     .example = "prod",
     .doc = "name of the cluster, used in disk reservation keys and reports"},
    {.name = "edition",
     .kind = HF_KIND_CHOICE,
     CLUSTER(edition),
     .choices = edition_names,
     .example = "enterprise",
     .doc = "limits how many nodes may run each instance: two with `standard`, any number with "
            "`enterprise`"},
    {.name = "networks",
     .kind = HF_KIND_MAP,
     .shown = true,
     .keys = network_keys,
     .doc = "subnets that contain all nodes. Omit this key if the nodes are in different subnets"},
    {.name = "names",
     .kind = HF_KIND_MAP,
     .keys = names_keys,
     .doc = "where Holdfast publishes each instance's network_name. If unset, you maintain the "
            "names yourself"},
    {.name = "nodes",
     .kind = HF_KIND_NODES,
     .required = true,
     .max = HF_NODES_MAX,
     .keys = hf_node_keys,
     .alone = "public",
     .doc = "hosts that form the cluster, by node name"},
    {.name = "witness",
     .kind = HF_KIND_MAP,
     .keys = witness_keys,
     .doc = "a disk or host that adds a tie-breaking vote. Use one with an even number of nodes"},
    {.name = "fencing",
     .kind = HF_KIND_FENCING,
     CLUSTER(fencing),
     .example = "[reservation, watchdog]",
     .doc = "fencing methods, in the order in which they are tried: reservation, watchdog, {agent: "
            "NAME, options_file: PATH}. Use preempt instead of reservation if the array lacks "
            "PREEMPT AND ABORT"},
    {.name = "policy",
     .kind = HF_KIND_MAP,
     .keys = policy_keys,
     .doc = "capacity and fault tolerance policy"},
    {.name = "quarantine",
     .kind = HF_KIND_MAP,
     .keys = quarantine_keys,
     .doc = "handling of a node that fails repeatedly"},
    {.name = "timings",
     .kind = HF_KIND_MAP,
     .keys = timing_keys,
     .doc = "failure detection timeouts. The defaults suit most clusters"},
    {.name = "alerts", .kind = HF_KIND_MAP, .keys = hf_alerts_keys, .doc = "channels for alerts"},
    {.name = "backup",
     .former = "shipping",
     .alone = "repository",
     .kind = HF_KIND_MAP,
     .keys = hf_shipping_keys,
     .doc = "base backups and archiving of WAL or binary logs. Enable them for an instance with "
            "its own `backup` key"},
    {.name = "marks", .only = HF_NAMES_RELEASED, .kind = HF_KIND_MAP, .keys = hf_marks_keys},
    {.name = "poolers",
     .kind = HF_KIND_LIST,
     CLUSTER(poolers),
     .max = HF_POOLERS_MAX,
     .keys = hf_pooler_keys,
     .count_offset = offsetof(struct hf_cluster_spec, pooler_count),
     .stride = sizeof(struct hf_pooler_spec),
     .unset = "none",
     .doc = "PgBouncer processes that Holdfast pauses during a switchover, so that clients wait "
            "instead of failing"},
    {.name = "instances",
     .kind = HF_KIND_INSTANCES,
     .max = HF_INSTANCES_MAX,
     .keys = hf_instance_keys,
     .doc = "clustered database servers and services, by instance name"},
    {0},
};

static const struct hf_key capacity_keys[] = {
    {.name = "cpu",
     .kind = HF_KIND_CPU,
     NODE(capacity[HF_CPU]),
     .min = 1,
     .max = 100000000,
     .unset = "measured",
     .example = "16",
     .doc = "CPU cores of the node"},
    {.name = "memory",
     .kind = HF_KIND_SIZE,
     NODE(capacity[HF_MEMORY]),
     .min = 1,
     .max = 1 << 30,
     .unset = "measured",
     .example = "128GiB",
     .doc = "memory of the node"},
    {.name = "network",
     .kind = HF_KIND_NETWORK,
     NODE(capacity[HF_NETWORK]),
     .min = 1,
     .max = 100000000,
     .unset = "measured",
     .example = "10Gbit",
     .doc = "bandwidth of the node's public network interface"},
    {.name = "iops",
     .kind = HF_KIND_RATE,
     NODE(capacity[HF_IOPS]),
     .min = 1,
     .max = 1000000000,
     .unset = "no limit",
     .example = "60k",
     .doc = "disk operations per second available to the node. Holdfast cannot measure this limit"},
    {0},
};

const struct hf_key hf_node_keys[] = {
    {.name = "public",
     .kind = HF_KIND_NODE_ADDRESS,
     .required = true,
     NODE(public_address),
     .effect = HF_EFFECT_REJOIN,
     .unset = "none",
     .example = "10.77.0.11",
     .doc = "the node's own IP address in the public network"},
    {.name = "private",
     .kind = HF_KIND_NODE_ADDRESS,
     .shown = true,
     NODE(private_address),
     .effect = HF_EFFECT_REJOIN,
     .unset = "none",
     .example = "10.77.1.11",
     .doc = "the node's IP address in the private network, set for all nodes or for none. A "
            "cluster with one network can add it while running"},
    {.name = "site",
     .also = "zone",
     .kind = HF_KIND_WORD,
     NODE(site),
     .unset = "none",
     .example = "a",
     .doc = "the node's zone, such as a room or an availability zone. It determines the default of "
            "replicas.cross_site, and holdfast plan reports the loss of each zone. The key can "
            "also be written as `zone`"},
    {.name = "role",
     .kind = HF_KIND_CHOICE,
     NODE(role),
     .choices = role_names,
     .example = "active",
     .doc = "an active node runs instances in normal operation; a passive node stays empty until a "
            "failover needs it"},
    {.name = "capacity",
     .kind = HF_KIND_MAP,
     .keys = capacity_keys,
     .doc =
         "resources that the node offers to instances. Configured values override measured ones"},
    {0},
};
