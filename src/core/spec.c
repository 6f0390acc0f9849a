#include "core/spec.h"

#include <string.h>

#include "base/planted.h"

void hf_cluster_spec_init(struct hf_cluster_spec *cluster)
{
    memset(cluster, 0, sizeof(*cluster));
    cluster->edition = HF_EDITION_ENTERPRISE;
    cluster->fencing_count = 2;
    cluster->fencing[0] = HF_FENCING_RESERVATION;
    cluster->fencing[1] = HF_FENCING_WATCHDOG;
    cluster->reserve_percent = 10;
    cluster->token_ms = 500;
    cluster->quorum_loss_stop_ms = 5000;
    cluster->daemon_grace_ms = 5000;
    cluster->watchdog_ms = 15000;
    cluster->key_watch_ms = 250;
    cluster->heartbeat_ms = 100;
    cluster->disk_silence_ms = 1000;
    cluster->quarantine_failures = 3;
    cluster->quarantine_period_ms = 60 * 60 * 1000;
}

void hf_agent_spec_init(struct hf_agent_spec *agent)
{
    memset(agent, 0, sizeof(*agent));
    agent->timeout_ms = 40 * 1000;
}

void hf_node_spec_init(struct hf_node_spec *node)
{
    memset(node, 0, sizeof(*node));
    node->role = HF_ROLE_ACTIVE;
}

void hf_instance_spec_init(struct hf_instance_spec *instance)
{
    memset(instance, 0, sizeof(*instance));
    instance->online = true;
    instance->failback = HF_FAILBACK_NEVER;
    instance->health.level = 3;
    instance->health.timeout_ms = 30 * 1000;
    instance->failure.restarts = 3;
    instance->failure.restart_period_ms = 15 * 60 * 1000;
    instance->failure.failovers = 0;
    instance->failure.failover_period_ms = 6 * 60 * 60 * 1000;
    instance->failure.retry_ms = 60 * 60 * 1000;
    instance->recovery.warm = true;
    instance->copies.preferred = 1;
    instance->start_timeout_ms = 60 * 1000;
    instance->stop_timeout_ms = 60 * 1000;
}

bool hf_spec_other_witness(const struct hf_cluster_spec *from, const struct hf_cluster_spec *to)
{
    return strcmp(from->witness_disk, to->witness_disk) != 0 ||
           strcmp(from->witness_host, to->witness_host) != 0 ||
           from->witness_port != to->witness_port || from->witness_tls != to->witness_tls;
}

void hf_spec_copy(struct hf_spec *to, const struct hf_spec *from, size_t nodes, size_t instances)
{
    to->cluster = from->cluster;
    memcpy(to->nodes, from->nodes, nodes * sizeof(to->nodes[0]));
    memcpy(to->instances, from->instances, instances * sizeof(to->instances[0]));
}

void hf_spec_assign(struct hf_spec *to, const struct hf_spec *from)
{
    hf_spec_copy(to, from, HF_NODES_MAX, 0);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (from->instances[i].name[0])
            to->instances[i] = from->instances[i];
        else if (to->instances[i].name[0])
            memset(&to->instances[i], 0, sizeof(to->instances[i]));
    }
}

uint8_t hf_spec_find_node(const struct hf_spec *spec, const char *name)
{
    if (!name[0])
        return HF_NODE_NONE;
    for (uint8_t i = 0; i < HF_NODES_MAX; i++)
        if (strcmp(spec->nodes[i].name, name) == 0)
            return i;
    return HF_NODE_NONE;
}

uint16_t hf_spec_find_instance(const struct hf_spec *spec, const char *name)
{
    if (!name[0])
        return HF_INSTANCE_NONE;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (strcmp(spec->instances[i].name, name) == 0)
            return i;
    return HF_INSTANCE_NONE;
}

uint64_t hf_spec_nodes(const struct hf_spec *spec)
{
    uint64_t nodes = 0;
    for (unsigned i = 0; i < HF_NODES_MAX; i++)
        if (spec->nodes[i].name[0])
            nodes |= UINT64_C(1) << i;
    return nodes;
}

static uint64_t preferred_set(const struct hf_instance_spec *instance)
{
    uint64_t nodes = 0;
    for (unsigned i = 0; i < instance->preferred_count && i < HF_NODES_MAX; i++)
        if (instance->preferred[i] < HF_NODES_MAX)
            nodes |= UINT64_C(1) << instance->preferred[i];
    return nodes;
}

/* Stated owners; in the standard edition the preferred ones when none are stated; else all nodes.
 */
uint64_t hf_spec_possible(const struct hf_spec *spec, const struct hf_instance_spec *instance)
{
    uint64_t nodes = hf_spec_nodes(spec);
    if (instance->possible)
        return nodes & instance->possible;
    if (spec->cluster.edition == HF_EDITION_STANDARD && instance->preferred_count > 0)
        return nodes & preferred_set(instance);
    return nodes;
}

int32_t hf_spec_priority(const struct hf_instance_spec *instance)
{
    if (instance->priority_stated)
        return instance->priority;
    if (instance->copies.follows)
        return 5;
    if (instance->database_count == 0)
        return 15;
    for (unsigned i = 0; i < instance->database_count && i < HF_DATABASES_MAX; i++)
        if (instance->databases[i].written_by == HF_WRITER_RUNTIME)
            return 20;
    return 10;
}

static bool has_level(const struct hf_cluster_spec *cluster, enum hf_fencing level)
{
    for (unsigned f = 0; f < cluster->fencing_count; f++) {
        if (cluster->fencing[f] == level)
            return true;
    }
    return false;
}

static unsigned count_luns(const struct hf_instance_spec *instance)
{
    unsigned count = 0;
    for (unsigned d = 0; d < instance->disk_count; d++)
        count += instance->disks[d].type != HF_FS_NFS;
    return count;
}

bool hf_spec_uses_nfs(const struct hf_instance_spec *instance)
{
    return count_luns(instance) < instance->disk_count;
}

bool hf_spec_on_array(const struct hf_instance_spec *instance)
{
    return instance->disk_count && (!hf_spec_uses_nfs(instance) || HF_PLANTED(ARRAY_FENCES_NFS));
}

bool hf_spec_is_local(const struct hf_spec *spec, uint16_t i)
{
    uint64_t owners = spec->instances[i].possible;
    return owners && !(owners & (owners - 1)) && !hf_spec_keyed(spec, i);
}

const char *hf_fs_name(uint8_t type)
{
    return type == HF_FS_NFS ? "nfs" : type == HF_FS_XFS ? "xfs" : "ext4";
}

bool hf_spec_reserves(const struct hf_spec *spec, uint16_t i)
{
    return hf_spec_on_array(&spec->instances[i]) &&
           has_level(&spec->cluster, HF_FENCING_RESERVATION);
}

bool hf_spec_keyed(const struct hf_spec *spec, uint16_t i)
{
    return count_luns(&spec->instances[i]) &&
           (has_level(&spec->cluster, HF_FENCING_RESERVATION) || spec->cluster.preempt);
}

const struct hf_agent_spec *hf_spec_agent(const struct hf_cluster_spec *cluster, unsigned level)
{
    unsigned agent = 0;
    if (level >= cluster->fencing_count || cluster->fencing[level] != HF_FENCING_AGENT)
        return NULL;
    for (unsigned f = 0; f < level; f++)
        agent += cluster->fencing[f] == HF_FENCING_AGENT;
    return agent < cluster->agent_count ? &cluster->agents[agent] : NULL;
}
