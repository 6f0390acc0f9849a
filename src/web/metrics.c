/* What this node sees itself; and what the cluster has decided of nodes and instances. */
#include "web/metrics_text.h"

/* A field of an answer that is a metric as it is. */
struct field {
    const char *metric, *key;
    double per;
    const char *help;
};
#define COUNT(list) (sizeof(list) / sizeof((list)[0]))

static const struct field of_quorum[] = {
    {"quorate", "quorate", 1, "Whether the observer has quorum."},
    {"state_current", "current", 1,
     "Whether the observer has the cluster's state. Without it, it tells only what it sees "
     "itself."},
    {"votes", "votes", 1,
     "Votes that the observer counts; quorum is more than half of the expected."},
    {"votes_expected", "expected", 1, "Votes of all nodes and the witness."},
};

static const struct field of_witness[] = {
    {"witness_answers", "answers", 1, "Whether the witness answers the observer."},
    {"witness_voting", "votes", 1, "Whether the observer counts the witness's vote."},
};

static const struct field of_node[] = {
    {"node_drained", "drained", 1, "Whether the node is drained: it takes no instances."},
    {"node_quarantined", "quarantined", 1, "Whether the node failed too often to take instances."},
};

static const struct field of_instance[] = {
    {"instance_wanted", "wanted", 1, "Whether the instance is to be online."},
    {"instance_degraded", "degraded", 1, "Whether the instance serves with its degraded profile."},
    {"instance_generation", "generation", 1,
     "The instance's generation: it grows with every new owner, planned or not, and never falls."},
    {"instance_recovery_expected_seconds", "recovery_ms", 1000,
     "How long clients would wait if the instance's node failed now, as its owner expects."},
};

static const struct field of_copy[] = {
    {"copy_safe", "safe", 1, "Whether the copy has every acknowledged commit."},
    {"copy_streams", "streams", 1, "Whether the copy gets the log of its source."},
};

static const struct field of_lag[] = {
    {"copy_lag_bytes", "bytes", 1, "Log of its source that the copy lacks."},
    {"copy_lag_seconds", "ms", 1000, "Since the copy last had all that its source had."},
    {"copy_apply_lag_bytes", "apply_bytes", 1,
     "Log that the replica received and has not applied."},
    {"copy_apply_lag_seconds", "apply_ms", 1000, "How long received log waits to be applied."},
};

static const struct field of_primary[] = {
    {"copies_safe", "safe_copies", 1, "How many copies of the primary are safe."},
    {"copies_wanted", "wanted", 1, "How many are to be, by copies.required and copies.preferred."},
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
                             hf_metrics_text(one, "name"), NULL);
        }
    }
}

/* ---- What this node sees ---- */

static void put_links(struct hf_metrics *m)
{
    static const char *const networks[] = {"private", "public"};
    const json_t *node = NULL;
    hf_metrics_family(m, "link_up", "Whether the observer reaches the node over the network.");
    HF_METRICS_EACH(node, m->nodes)
    {
        for (size_t k = 0; k < COUNT(networks); k++)
            hf_metrics_known(m, json_object_get(json_object_get(node, "links"), networks[k]), 1,
                             "observer", m->self, "node", hf_metrics_text(node, "name"), "network",
                             networks[k], NULL);
    }
}

static void put_warnings(struct hf_metrics *m)
{
    json_t *counts = json_object(), *count = NULL;
    const json_t *warning = NULL;
    const char *code = NULL;
    HF_METRICS_EACH(warning, json_object_get(m->picture->status, "warnings"))
    {
        code = hf_metrics_text(warning, "code");
        json_int_t before = json_integer_value(json_object_get(counts, code));
        m->out->failed |= json_object_set_new(counts, code, json_integer(before + 1)) != 0;
    }
    hf_metrics_family(m, "warnings",
                      "Warnings that `holdfast status` shows on the observer; a code without any "
                      "has no series.");
    json_object_foreach(counts, code, count)
    {
        hf_metrics_known(m, count, 1, "observer", m->self, "code", code, NULL);
    }
    json_decref(counts);
}

static void put_seen(struct hf_metrics *m, const json_t *cluster)
{
    const json_t *disk = json_object_get(cluster, "witness_disk");
    hf_metrics_family(m, "build_info", "The version of holdfast-web on the observer.");
    hf_metrics_put(m, 1, "observer", m->self, "version", HF_VERSION, NULL);
    put_own(m, of_quorum, COUNT(of_quorum), cluster);
    put_own(m, of_witness, COUNT(of_witness),
            json_is_object(disk) ? disk : json_object_get(cluster, "witness_host"));
    put_links(m);
    put_warnings(m);
    hf_metrics_counters(m);
}

/* ---- What the cluster has decided ---- */

static void put_plan(struct hf_metrics *m)
{
    const json_t *survives = json_object_get(m->picture->plan, "survives_one_failure");
    const json_t *loss = NULL;
    if (!json_is_boolean(survives))
        return;
    hf_metrics_family(
        m, "survives_one_failure",
        "Whether everything can be served now and after the loss of any one node: with "
        "quorum, by nodes that could run it now, within their capacity.");
    hf_metrics_known(m, survives, 1, NULL);
    hf_metrics_family(m, "node_loss_carried",
                      "The same of the loss of this node, which is in service.");
    HF_METRICS_EACH(loss, json_object_get(m->picture->plan, "losses"))
    {
        bool fits = json_is_true(json_object_get(loss, "carried")) &&
                    !json_is_true(json_object_get(loss, "slowly"));
        if (hf_metrics_is(loss, "kind", "node"))
            hf_metrics_put(m, fits, "node", hf_metrics_text(loss, "name"), NULL);
    }
}

static void put_nodes(struct hf_metrics *m, const json_t *cluster)
{
    const json_t *node = NULL;
    hf_metrics_family(m, "config_version", "The version of the configuration that is in force.");
    hf_metrics_known(m, json_object_get(cluster, "config_version"), 1, NULL);
    hf_metrics_family(m, "node_up", "Whether the node is a member that has the cluster's state.");
    HF_METRICS_EACH(node, m->nodes)
    {
        hf_metrics_put(m, hf_metrics_is(node, "state", "up"), "node", hf_metrics_text(node, "name"),
                       NULL);
    }
    put_each(m, of_node, COUNT(of_node), m->nodes, "node");
}

static void put_instances(struct hf_metrics *m)
{
    const json_t *one = NULL;
    hf_metrics_family(m, "instance_phase", "1 for the phase that the instance is in, else 0.");
    HF_METRICS_EACH(one, m->instances)
    {
        for (size_t p = 0; p < COUNT(phases); p++)
            hf_metrics_put(m, hf_metrics_is(one, "phase", phases[p]), "name",
                           hf_metrics_text(one, "name"), "phase", phases[p], NULL);
    }
    hf_metrics_family(m, "instance_owner",
                      "1 for the node that owns the instance; other nodes have no series.");
    HF_METRICS_EACH(one, m->instances)
    {
        if (hf_metrics_text(one, "owner")[0])
            hf_metrics_put(m, 1, "name", hf_metrics_text(one, "name"), "node",
                           hf_metrics_text(one, "owner"), NULL);
    }
    put_each(m, of_instance, COUNT(of_instance), m->instances, "name");
}

/* Of those that have the role. part: of "copy"; NULL = itself. */
static void put_of_role(struct hf_metrics *m, const struct field *fields, size_t count,
                        const char *role, const char *part)
{
    const json_t *one = NULL;
    for (const struct field *field = fields; field < fields + count; field++) {
        hf_metrics_family(m, field->metric, field->help);
        HF_METRICS_EACH(one, m->instances)
        {
            const json_t *copy = json_object_get(one, "copy");
            if (hf_metrics_is(copy, "role", role))
                hf_metrics_known(
                    m, json_object_get(part ? json_object_get(copy, part) : copy, field->key),
                    field->per, "name", hf_metrics_text(one, "name"), NULL);
        }
    }
}

static void put_copies(struct hf_metrics *m)
{
    const json_t *one = NULL;
    hf_metrics_family(
        m, "instance_role",
        "1 for the role of an instance that has copies or is one: primary, copy, kept.");
    HF_METRICS_EACH(one, m->instances)
    {
        const json_t *copy = json_object_get(one, "copy");
        if (json_is_object(copy))
            hf_metrics_put(m, 1, "name", hf_metrics_text(one, "name"), "role",
                           hf_metrics_text(copy, "role"), "source", hf_metrics_text(copy, "source"),
                           NULL);
    }
    put_of_role(m, of_copy, COUNT(of_copy), "copy", NULL);
    put_of_role(m, of_lag, COUNT(of_lag), "copy", "lag");
    put_of_role(m, of_primary, COUNT(of_primary), "primary", NULL);
}

void hf_web_metrics(const struct hf_web_picture *picture, struct hf_strbuf *out)
{
    const json_t *cluster = json_object_get(picture->status, "cluster");
    struct hf_metrics m = {.picture = picture,
                           .out = out,
                           .self =
                               hf_metrics_text(json_object_get(picture->status, "self"), "name"),
                           .nodes = json_object_get(picture->status, "nodes"),
                           .instances = json_object_get(picture->status, "instances")};
    hf_metrics_family(&m, "up",
                      "Whether holdfastd answers on this node. If not, nothing is known.");
    hf_metrics_put(&m, picture->status != NULL, NULL);
    if (!picture->status)
        return;
    m.cluster = json_string_value(json_object_get(cluster, "name"));
    put_seen(&m, cluster);
    if (!json_is_true(json_object_get(cluster, "current")))
        return;
    put_plan(&m);
    put_nodes(&m, cluster);
    put_instances(&m);
    put_copies(&m);
    hf_metrics_newest(&m);
    hf_metrics_use(&m);
    hf_metrics_shipping(&m);
}
