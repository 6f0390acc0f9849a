/* What this node sees itself; and what the cluster has decided of nodes and instances. */
#include "base/members_json.h"
#include "web/metrics_text.h"

/* A field of an answer that is a metric as it is. */
struct field {
    const char *metric, *key;
    double per;
    const char *help;
};
#define COUNT(list) (sizeof(list) / sizeof((list)[0]))

static const struct field of_quorum[] = {
    {"quorate", "quorate", 1, "Whether this node has quorum."},
    {"state_current", "current", 1,
     "Whether this node has the current cluster state. If not, it exports only local metrics."},
    {"votes", "votes", 1,
     "Quorum votes currently visible from this node. Quorum requires more than half of the "
     "expected votes."},
    {"votes_expected", "expected", 1, "Total votes of all configured nodes and the witness."},
};

static const struct field of_witness[] = {
    {"witness_answers", "answers", 1, "Whether this node can reach the witness."},
    {"witness_voting", "votes", 1, "Whether the witness's quorum vote is available to this node."},
};

static const struct field of_node[] = {
    {"node_drained", "drained", 1, "Whether the node is drained and accepts no instances."},
    {"node_quarantined", "quarantined", 1,
     "Whether the node is quarantined after repeated failures."},
};

static const struct field of_instance[] = {
    {"instance_wanted", "wanted", 1, "Whether the instance should be online."},
    {"instance_maintenance", "maintenance", 1, "Whether the instance is in maintenance mode."},
    {"instance_degraded", "degraded", 1,
     "Whether the instance is running with reduced resources (its degraded profile) because it "
     "shares a node."},
    {"instance_generation", "generation", 1,
     "Counter that increases each time the instance is assigned to a node (its generation)."},
    {"instance_recovery_expected_seconds", "recovery_ms", 1000,
     "Estimated outage if the instance's node failed now."},
};

static const struct field of_copy[] = {
    {"copy_safe", "safe", 1,
     "Whether the replica is synchronized, so that a failover can promote it."},
    {"copy_streams", "streams", 1, "Whether the replica is streaming from its primary."},
};

static const struct field of_lag[] = {
    {"copy_lag_bytes", "bytes", 1, "WAL or binary log that the replica has not yet received."},
    {"copy_lag_seconds", "ms", 1000,
     "Time since the replica last had all of the primary's WAL or binary log."},
    {"copy_apply_lag_bytes", "apply_bytes", 1,
     "WAL or binary log that the replica has received but not applied."},
    {"copy_apply_lag_seconds", "apply_ms", 1000,
     "Delay between receiving and applying WAL or binary log on the replica."},
};

static const struct field of_primary[] = {
    {"copies_safe", "safe_copies", 1, "Number of synchronized replicas of the primary."},
    {"copies_wanted", "wanted", 1,
     "Configured number of synchronized replicas (the larger of replicas.required and "
     "replicas.preferred, limited by the members' roles)."},
    {"prepared_oldest_seconds", "prepared_ms", 1000,
     "Age of the oldest prepared transaction on a PostgreSQL primary with replicas."},
};

static const struct field of_site[] = {
    {"site_streams", "streams", 1,
     "Whether WAL is streaming between this site and the other site."},
};

static const struct field of_site_lag[] = {
    {"site_lag_bytes", "bytes", 1, "WAL that the replica's site has not yet received."},
    {"site_lag_seconds", "ms", 1000, "How far the replica's site is behind the primary's site."},
};

static const char *const phases[] = {"offline", "acquiring", "mounting", "recovering",
                                     "online",  "stopping",  "failed",   "stranded"};

static void put_own(struct hf_metrics *m, const struct field *fields, size_t count,
                    const json_t *object)
{
    for (const struct field *field = fields; field < fields + count; field++) {
        hf_metrics_family(m, field->metric, field->help);
        hf_metrics_known(m, json_object_get(object, field->key), field->per, "observer", m->self,
                         NULL);
    }
}

static void put_each(struct hf_metrics *m, const struct field *fields, size_t count,
                     const json_t *list, const char *label)
{
    const json_t *one = NULL;
    for (const struct field *field = fields; field < fields + count; field++) {
        hf_metrics_family(m, field->metric, field->help);
        HF_METRICS_EACH(one, list)
        {
            hf_metrics_known(m, json_object_get(one, field->key), field->per, label,
                             hf_json_text(one, "name"), NULL);
        }
    }
}

/* ---- What this node sees ---- */

static void put_links(struct hf_metrics *m)
{
    static const char *const networks[] = {"private", "public"};
    const json_t *node = NULL;
    hf_metrics_family(m, "link_up",
                      "Whether this node can reach the other node on the given network.");
    HF_METRICS_EACH(node, m->nodes)
    {
        for (size_t k = 0; k < COUNT(networks); k++)
            hf_metrics_known(m, json_object_get(json_object_get(node, "links"), networks[k]), 1,
                             "observer", m->self, "node", hf_json_text(node, "name"), "network",
                             networks[k], NULL);
    }
}

static void put_warnings(struct hf_metrics *m, const char *severity)
{
    json_t *counts = json_object(), *count = NULL;
    const json_t *warning = NULL;
    const char *code = NULL;
    HF_METRICS_EACH(warning, json_object_get(m->picture->status, "warnings"))
    {
        if (!hf_json_is(warning, "severity", severity))
            continue;
        code = hf_json_text(warning, "code");
        json_int_t before = json_integer_value(json_object_get(counts, code));
        m->out->failed |= json_object_set_new(counts, code, json_integer(before + 1)) != 0;
    }
    json_object_foreach(counts, code, count)
    {
        hf_metrics_known(m, count, 1, "observer", m->self, "code", code, "severity", severity,
                         NULL);
    }
    json_decref(counts);
}

/* name: of an instance, or NULL for the cluster. */
static void put_health(struct hf_metrics *m, const json_t *of, const char *name)
{
    static const char *const severities[] = {"ok", "warning", "critical"};
    for (unsigned s = 0; s < COUNT(severities); s++)
        if (hf_json_is(json_object_get(of, "health"), "severity", severities[s]))
            hf_metrics_put(m, s, "observer", m->self, name ? "name" : NULL, name, NULL);
}

static void put_seen(struct hf_metrics *m, const json_t *cluster)
{
    const json_t *disk = json_object_get(cluster, "witness_disk");
    hf_metrics_family(m, "build_info", "Version of holdfast-web on this node.");
    hf_metrics_put(m, 1, "observer", m->self, "version", HF_VERSION, NULL);
    put_own(m, of_quorum, COUNT(of_quorum), cluster);
    put_own(m, of_witness, COUNT(of_witness),
            json_is_object(disk) ? disk : json_object_get(cluster, "witness_host"));
    put_links(m);
    hf_metrics_family(m, "health",
                      "Cluster health as seen by this node: 0 ok, 1 warning, 2 critical.");
    put_health(m, m->picture->status, NULL);
    hf_metrics_family(
        m, "warnings",
        "Number of active warnings in `holdfast status` on this node, by code and severity.");
    put_warnings(m, "critical");
    put_warnings(m, "warning");
    put_warnings(m, ""); /* from an older daemon */
    hf_metrics_counters(m);
}

/* ---- What the cluster has decided ---- */

static void put_plan(struct hf_metrics *m)
{
    const json_t *survives = json_object_get(m->picture->plan, "survives_one_failure");
    const json_t *loss = NULL;
    if (!json_is_boolean(survives))
        return;
    hf_metrics_family(m, "survives_one_failure",
                      "Whether all instances can run with quorum and within capacity, now and "
                      "after any one node fails.");
    hf_metrics_known(m, survives, 1, NULL);
    hf_metrics_family(m, "node_loss_carried",
                      "Whether all instances could run with quorum and within capacity if the "
                      "given node failed.");
    HF_METRICS_EACH(loss, json_object_get(m->picture->plan, "losses"))
    {
        bool fits = hf_json_bool(loss, "carried") && !hf_json_bool(loss, "slowly");
        if (hf_json_is(loss, "kind", "node"))
            hf_metrics_put(m, fits, "node", hf_json_text(loss, "name"), NULL);
    }
}

static void put_nodes(struct hf_metrics *m, const json_t *cluster)
{
    const json_t *node = NULL;
    hf_metrics_family(m, "config_version", "Version of the active configuration.");
    hf_metrics_known(m, json_object_get(cluster, "config_version"), 1, NULL);
    hf_metrics_family(m, "node_up", "Whether the node is a cluster member with the current state.");
    HF_METRICS_EACH(node, m->nodes)
    {
        hf_metrics_put(m, hf_json_is(node, "state", "up"), "node", hf_json_text(node, "name"),
                       NULL);
    }
    put_each(m, of_node, COUNT(of_node), m->nodes, "node");
}

static void put_instances(struct hf_metrics *m)
{
    const json_t *one = NULL;
    hf_metrics_family(m, "instance_phase",
                      "1 for the current phase of the instance (such as online or recovering), 0 "
                      "for the other phases.");
    HF_METRICS_EACH(one, m->instances)
    {
        for (size_t p = 0; p < COUNT(phases); p++)
            hf_metrics_put(m, hf_json_is(one, "phase", phases[p]), "name",
                           hf_json_text(one, "name"), "phase", phases[p], NULL);
    }
    hf_metrics_family(m, "instance_owner",
                      "1 for the node that owns the instance; other nodes have no series.");
    HF_METRICS_EACH(one, m->instances)
    {
        if (hf_json_text(one, "owner")[0])
            hf_metrics_put(m, 1, "name", hf_json_text(one, "name"), "node",
                           hf_json_text(one, "owner"), NULL);
    }
    hf_metrics_family(
        m, "instance_health",
        "Instance health: 0 ok, 1 warning, 2 critical (clients cannot connect or commit).");
    HF_METRICS_EACH(one, m->instances)
    {
        put_health(m, one, hf_json_text(one, "name"));
    }
    put_each(m, of_instance, COUNT(of_instance), m->instances, "name");
}

/* Of those that have the role. part: of "copy"; NULL = itself. */
static void put_of_role(struct hf_metrics *m, const json_t *list, const struct field *fields,
                        size_t count, const char *role, const char *part)
{
    const json_t *one = NULL;
    for (const struct field *field = fields; field < fields + count; field++) {
        hf_metrics_family(m, field->metric, field->help);
        HF_METRICS_EACH(one, list)
        {
            const json_t *copy = json_object_get(one, "copy");
            if (hf_json_is(copy, "role", role))
                hf_metrics_known(
                    m, json_object_get(part ? json_object_get(copy, part) : copy, field->key),
                    field->per, "name", hf_json_text(one, "name"), NULL);
        }
    }
}

static void put_members(struct hf_metrics *m)
{
    const json_t *one = NULL, *member = NULL;
    hf_metrics_family(m, "member_state",
                      "1 for the current role and state of a member of a replicated instance.");
    HF_METRICS_EACH(one, m->instances)
    {
        HF_METRICS_EACH(member, json_object_get(one, "members"))
        {
            hf_metrics_put(m, 1, "name", hf_json_text(one, "name"), "node",
                           hf_json_text(member, "node"), "role", hf_json_text(member, "role"),
                           "state", hf_json_text(member, "state"), NULL);
        }
    }
}

/* `part` is a member of "copy.other_site"; NULL = that object itself. */
static void put_of_site(struct hf_metrics *m, const struct field *fields, size_t count,
                        const char *part)
{
    const json_t *one = NULL;
    for (const struct field *field = fields; field < fields + count; field++) {
        hf_metrics_family(m, field->metric, field->help);
        HF_METRICS_EACH(one, m->instances)
        {
            const json_t *site = json_object_get(json_object_get(one, "copy"), "other_site");
            hf_metrics_known(m,
                             json_object_get(part ? json_object_get(site, part) : site, field->key),
                             field->per, "name", hf_json_text(one, "name"), NULL);
        }
    }
}

static void put_sites(struct hf_metrics *m)
{
    const json_t *one = NULL;
    hf_metrics_family(m, "site_standby",
                      "1 at the replica's site and 0 at the primary's, for an instance with a "
                      "second site.");
    HF_METRICS_EACH(one, m->instances)
    {
        const json_t *copy = json_object_get(one, "copy");
        if (json_is_object(json_object_get(copy, "other_site")))
            hf_metrics_put(m,
                           hf_json_bool(copy, "standby") || hf_json_is(copy, "role", "copy") ||
                               hf_json_is(copy, "role", "kept"),
                           "name", hf_json_text(one, "name"), NULL);
    }
    put_of_site(m, of_site, COUNT(of_site), NULL);
    put_of_site(m, of_site_lag, COUNT(of_site_lag), "lag");
}

static void put_copies(struct hf_metrics *m)
{
    json_auto_t *servers = hf_json_servers(m->instances);
    const json_t *one = NULL;
    hf_metrics_family(m, "instance_role",
                      "1 for the instance's replication role: primary, copy (replica) or kept "
                      "(stopped with its data retained).");
    HF_METRICS_EACH(one, servers)
    {
        const json_t *copy = json_object_get(one, "copy");
        if (json_is_object(copy))
            hf_metrics_put(m, 1, "name", hf_json_text(one, "name"), "role",
                           hf_json_text(copy, "role"), "source", hf_json_text(copy, "source"),
                           NULL);
    }
    put_of_role(m, servers, of_copy, COUNT(of_copy), "copy", NULL);
    put_of_role(m, servers, of_lag, COUNT(of_lag), "copy", "lag");
    put_of_role(m, m->instances, of_primary, COUNT(of_primary), "primary", NULL);
    put_sites(m);
}

void hf_web_metrics(const struct hf_web_picture *picture, struct hf_strbuf *out)
{
    const json_t *cluster = json_object_get(picture->status, "cluster");
    struct hf_metrics m = {.picture = picture,
                           .out = out,
                           .self = hf_json_text(json_object_get(picture->status, "self"), "name"),
                           .nodes = json_object_get(picture->status, "nodes"),
                           .instances = json_object_get(picture->status, "instances")};
    hf_metrics_family(
        &m, "up",
        "Whether holdfastd is responding on this node. If not, no cluster metrics are exported.");
    hf_metrics_put(&m, picture->status != NULL, NULL);
    if (!picture->status)
        return;
    m.cluster = json_string_value(json_object_get(cluster, "name"));
    put_seen(&m, cluster);
    if (!hf_json_bool(cluster, "current"))
        return;
    put_plan(&m);
    put_nodes(&m, cluster);
    put_instances(&m);
    put_copies(&m);
    put_members(&m);
    hf_metrics_newest(&m);
    hf_metrics_use(&m);
    hf_metrics_shipping(&m);
}
