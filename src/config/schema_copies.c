/* The keys of `replicas` and `members`. */
#include "config/schema.h"

#define COPIES(field) HF_FIELD(hf_instance_spec, copies.field)

enum { SECOND = 1000, HOUR = 3600 * SECOND };

static const char *const placement_names[] = {"instance", "primary", NULL};
static const char *const commit_names[] = {"all", "quorum", NULL};
static const char *const cross_site_names[] = {"off", "preferred", "required", NULL};

const struct hf_key hf_copies_keys[] = {
    {.name = "commit",
     .kind = HF_KIND_CHOICE,
     COPIES(quorum),
     .choices = commit_names,
     .unset = "all",
     .varies = "quorum for a new instance with three or more members, else all",
     .engines = HF_CAN_COPY,
     .example = "all",
     .doc = "whether a commit waits for all synchronous replicas, or for any replicas.required of "
            "them (at least one). `quorum` needs replicated storage. If the key is omitted, an "
            "existing instance keeps its rule, but a MariaDB instance changes to `quorum` when it "
            "gets a third member"},
    {.name = "cross_site",
     .kind = HF_KIND_CHOICE,
     COPIES(cross_site),
     .choices = cross_site_names,
     .unset = "off",
     .varies = "for a new instance, required with three or more zones, preferred with two",
     .engines = HF_CAN_COPY,
     .example = "off",
     .doc = "whether a commit waits for a replica in another zone (a node's `site`) than the "
            "primary's. If no such replica responds, `preferred` continues within one zone and "
            "`required` blocks. It needs replicated storage. The default counts the zones of the "
            "synchronous members. If the key is omitted, an existing instance keeps its value"},
    {.name = "required",
     .kind = HF_KIND_NUMBER,
     COPIES(required),
     .unset = "0",
     .varies = "1 with three or more synchronous members, else 0",
     .max = HF_COPIES_MAX,
     .engines = HF_CAN_COPY,
     .example = "1",
     .doc =
         "minimum number of synchronous replicas, enforced once they have caught up. If too few "
         "respond, commits block without a timeout. Taking a failed replica offline unblocks "
         "the commits. With replicas.cross_site, the default is 1 only if that is required, or "
         "if two synchronous members survive the loss of any zone. The maximum for MariaDB is 1"},
    {.name = "preferred",
     .kind = HF_KIND_NUMBER,
     COPIES(preferred),
     .unset = "1",
     .varies = "2 with three or more synchronous, promotable members, else 1",
     .max = HF_COPIES_MAX,
     .engines = HF_CAN_COPY,
     .example = "1",
     .doc = "number of synchronous replicas to maintain when possible. Commits stop waiting for a "
            "replica that lags or fails, unless that would leave fewer than replicas.required"},
    {.name = "credentials",
     .kind = HF_KIND_PATH,
     COPIES(credentials),
     .effect = HF_EFFECT_NEXT_START,
     .unset = "none",
     .engines = HF_CAN_COPY,
     .example = "/etc/holdfast/orders.replication",
     .doc = "file with the replication user on its first line and the password on its second. It "
            "must exist on each node, readable only by root"},
    {.name = "failover_delay",
     .former = "patience",
     .kind = HF_KIND_DURATION,
     COPIES(patience_ms),
     .min = SECOND,
     .max = HOUR,
     .unset = "timings.disk_silence",
     .engines = HF_CAN_COPY,
     .example = "30s",
     .doc = "time to wait for the primary's failed storage to recover before a synchronized "
            "replica is promoted. If unset, an I/O error ends the wait immediately"},
    {.name = "synchronous",
     .kind = HF_KIND_SWITCH,
     COPIES(asynchronous),
     .negated = true,
     .unset = "true",
     .engines = HF_CAN_COPY,
     .example = "false",
     .doc = "whether commits may wait for this replica on shared disks. An asynchronous replica is "
            "never promoted automatically"},
    {.name = "promote",
     .kind = HF_KIND_SWITCH,
     COPIES(never_promoted),
     .negated = true,
     .unset = "true",
     .engines = HF_CAN_COPY,
     .example = "false",
     .doc = "whether a failover or switchover may promote this replica. If false, commits wait for "
            "it only when replicas.required needs it"},
    {.name = "delay",
     .kind = HF_KIND_DURATION,
     COPIES(delay_ms),
     .min = SECOND,
     .max = 14 * 24 * (int64_t)HOUR,
     .unset = "none",
     .engines = HF_COPIES_FAR,
     .example = "1h",
     .doc = "time by which this replica delays applying commits. A delayed replica is never "
            "promoted automatically"},
    {.name = "reader_address",
     .kind = HF_KIND_ADDRESS,
     COPIES(reader),
     .effect = HF_EFFECT_NEXT_START,
     .unset = "none",
     .engines = HF_CAN_COPY,
     .example = "10.77.0.110",
     .doc = "virtual IP address for read-only clients. It is always on a running, non-delayed "
            "replica and never on the primary. Take the replicas offline to change it"},
    {.name = "site",
     .kind = HF_KIND_SITE,
     COPIES(site),
     .effect = HF_EFFECT_NEXT_START,
     .unset = "none",
     .engines = HF_COPIES_FAR,
     .example = "10.88.0.101",
     .doc = "addresses of this instance at the other site: its virtual IP address on shared disks, "
            "or the nodes of its members with replicated storage"},
    {.name = "site_port",
     .kind = HF_KIND_NUMBER,
     COPIES(site_port),
     .effect = HF_EFFECT_NEXT_START,
     .min = 1,
     .max = UINT16_MAX,
     .unset = "engine.port",
     .engines = HF_COPIES_FAR,
     .example = "5433",
     .doc = "port of the database servers at the other site"},
    {.name = "placement_rules",
     .kind = HF_KIND_CHOICE,
     COPIES(rules_follow),
     .choices = placement_names,
     .effect = HF_EFFECT_MAY_MOVE,
     .unset = "instance",
     .varies = "primary, unless the instance already had replicas and placement rules",
     .engines = HF_CAN_COPY,
     .example = "primary",
     .doc = "on shared disks, whether apart_from and together_with mean the current primary, or "
            "this instance even after a promotion. With replicated storage, they always mean the "
            "primary"},
    {.name = "follows_site",
     .kind = HF_KIND_SWITCH,
     COPIES(site_copy),
     .unset = "false",
     .engines = HF_COPIES_FAR,
     .example = "true",
     .doc =
         "whether this instance starts as a replica of the remote instance at replicas.site. Set "
         "it at the disaster recovery site"},
    {0},
};

static const struct hf_key member_engine_keys[] = {
    {.name = "settings",
     .kind = HF_KIND_SETTINGS,
     HF_FIELD(hf_instance_spec, engine.settings),
     .effect = HF_EFFECT_NEXT_START,
     .unset = "none",
     .example = "{work_mem: 256MB}",
     .doc = "settings that are merged over the instance's engine.settings, also while this member "
            "is the primary"},
    {0},
};

const struct hf_key hf_member_keys[] = {
    {.name = "synchronous",
     .kind = HF_KIND_SWITCH,
     COPIES(asynchronous),
     .negated = true,
     .unset = "true",
     .engines = HF_CAN_COPY,
     .example = "false",
     .doc = "whether commits may wait for this member. An asynchronous replica is never promoted "
            "automatically"},
    {.name = "promote",
     .kind = HF_KIND_SWITCH,
     COPIES(never_promoted),
     .negated = true,
     .unset = "true",
     .engines = HF_CAN_COPY,
     .example = "false",
     .doc = "whether a failover or switchover may promote this replica. If false, commits wait for "
            "it only when replicas.required needs it"},
    {.name = "delay",
     .kind = HF_KIND_DURATION,
     COPIES(delay_ms),
     .min = SECOND,
     .max = 14 * 24 * (int64_t)HOUR,
     .unset = "none",
     .engines = HF_COPIES_FAR,
     .example = "1h",
     .doc = "time by which this replica delays applying commits. A delayed replica is never "
            "promoted automatically"},
    {.name = "engine",
     .kind = HF_KIND_MAP,
     .keys = member_engine_keys,
     .doc = "this member's database server"},
    {0},
};
