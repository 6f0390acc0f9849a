/* Copies: who may follow whom, and what a copy has to have in common with its source. */
#include <string.h>

#include "config/check.h"

static const struct hf_yaml *follows_at(const struct hf_reader *r, unsigned i)
{
    return hf_check_at(hf_check_at(r->instances[i], "engine"), "follows");
}

static const struct hf_yaml *copies_at(const struct hf_reader *r, unsigned i, const char *key)
{
    return hf_check_at(hf_check_at(r->instances[i], "copies"), key);
}

static bool names(const uint16_t *slots, unsigned count, unsigned slot)
{
    for (unsigned k = 0; k < count; k++) {
        if (slots[k] == slot)
            return true;
    }
    return false;
}

/* Each listens at the source's address, to be promoted without a restart: never two on a node. */
static void keep_apart(struct hf_reader *r, unsigned i, unsigned other)
{
    struct hf_instance_spec *copy = &r->spec->instances[i];
    const struct hf_instance_spec *with = &r->spec->instances[other];
    if (names(copy->apart_from, copy->apart_count, other) ||
        names(with->apart_from, with->apart_count, i))
        return;
    if (copy->apart_count < HF_RELATIONS_MAX)
        copy->apart_from[copy->apart_count++] = (uint16_t)other;
    else
        hf_fault(r, hf_check_at(r->instances[i], "apart_from"),
                 "the apart_from list is full, so Holdfast cannot add the entry that keeps this "
                 "replica off the node of %s.\n"
                 "  Remove one instance from the list, and add this replica to that instance's "
                 "apart_from instead.",
                 with->name);
}

static const char *differs(const struct hf_engine_spec *copy, const struct hf_engine_spec *source)
{
    if (copy->type != source->type)
        return "type";
    if (copy->version && source->version && copy->version != source->version)
        return "version";
    if (hf_config_engine_port(copy) != hf_config_engine_port(source))
        return "port";
    return strcmp(hf_config_engine_user(copy), hf_config_engine_user(source)) != 0 ? "user" : NULL;
}

static void check_copy(struct hf_reader *r, unsigned i, unsigned root)
{
    const struct hf_instance_spec *copy = &r->spec->instances[i],
                                  *source = &r->spec->instances[root];
    static const char *const of_source[] = {"required",       "preferred",    "credentials",
                                            "failover_delay", "follows_site", "site",
                                            "reader_address", "commit",       "site_port"};
    if (root == i || source->copies.follows) {
        hf_fault(r, follows_at(r, i),
                 "engine.follows refers to %s, which is itself a replica.\n"
                 "  Specify the originally configured primary, even after a promotion.",
                 source->name);
        return;
    }
    const char *key = differs(&copy->engine, &source->engine);
    if (key)
        hf_fault(r, follows_at(r, i),
                 "engine.%s differs between this replica and its primary %s.\n"
                 "  Use the same value for both, so that the replica can replace the primary.",
                 key, source->name);
    for (unsigned k = 0; k < sizeof(of_source) / sizeof(of_source[0]); k++) {
        if (hf_yaml_get(hf_yaml_get(r->instances[i], "copies"), of_source[k]))
            hf_fault(r, copies_at(r, i, of_source[k]),
                     "replicas.%s cannot be set on a replica.\n"
                     "  Set it on the primary, %s; it then applies to all replicas.",
                     of_source[k], source->name);
    }
    if (names(copy->after, copy->after_count, root) || names(source->after, source->after_count, i))
        hf_fault(r, follows_at(r, i),
                 "`after` cannot link this replica and its primary %s in a start order: each must "
                 "be able to start while the other is down.\n"
                 "  Remove that entry.",
                 source->name);
    hf_check_overrides(r, copy, r->instances[i]);
    keep_apart(r, i, root);
    for (unsigned other = 0; other < i; other++) {
        if (r->instances[other] && r->spec->instances[other].copies.follows == root + 1)
            keep_apart(r, i, other);
    }
}

static void check_member(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *one = &r->spec->instances[i];
    hf_check_role(r, one, hf_yaml_get(r->instances[i], "copies"));
    if (one->companion_count && one->copies.follows)
        hf_fault(r, hf_check_at(r->instances[i], "companions"),
                 "companions cannot be set on a replica.\n"
                 "  Set them on the primary, %s; they then run beside the current primary.",
                 r->spec->instances[one->copies.follows - 1].name);
    if (!one->disk_count)
        hf_fault(r, r->instances[i],
                 "a primary and each of its replicas need their own disks.\n"
                 "  Add `disks` to this instance.");
}

/* Removing a node or forcing quorum can leave too few nodes. A file may describe that state. */
static bool has_replicas_already(const struct hf_reader *r, const char *name, unsigned copies)
{
    unsigned count = 0;
    for (unsigned i = 0; r->current && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &r->current->instances[i];
        count += one->name[0] && one->copies.follows &&
                 strcmp(r->current->instances[one->copies.follows - 1].name, name) == 0;
    }
    return r->in_force ||
           (r->current && count >= copies && hf_spec_nodes(r->current) == hf_spec_nodes(r->spec));
}

static void check_source(struct hf_reader *r, unsigned i, unsigned copies, unsigned prompt,
                         unsigned synchronous)
{
    const struct hf_instance_spec *source = &r->spec->instances[i];
    const struct hf_copies_spec *spec = &source->copies;
    unsigned nodes = (unsigned)__builtin_popcountll(hf_spec_nodes(r->spec));
    if (spec->required > prompt)
        hf_fault(r, copies_at(r, i, "required"),
                 "replicas.required is %u, but the number of non-delayed replicas in this cluster "
                 "is %u.\n"
                 "  Add an instance with `engine: {follows: %s}`, or lower replicas.required.",
                 spec->required, prompt, source->name);
    else if (spec->required && (unsigned)spec->required + spec->asynchronous > synchronous)
        hf_fault(r, copies_at(r, i, "required"),
                 "replicas.required is %u, but `synchronous: false` leaves too few replicas to "
                 "wait for.\n"
                 "  Remove replicas.synchronous, or lower replicas.required.",
                 spec->required);
    if (spec->reader[0] && copies && !prompt)
        hf_fault(r, copies_at(r, i, "reader_address"),
                 "replicas.reader_address needs a replica without replicas.delay.\n"
                 "  Add an instance with `engine: {follows: %s}`, or remove the key.",
                 source->name);
    const char *one_copy = hf_engine(source->engine.type)->one_copy;
    if (one_copy && copies > 1)
        hf_fault(r, r->instances[i],
                 "%u replicas are configured, but %s.\n"
                 "  Keep only one replica.",
                 copies, one_copy);
    else if (copies > HF_FOLLOWERS_MAX)
        hf_fault(r, r->instances[i], "%u replicas are configured; the maximum is %u.", copies,
                 HF_FOLLOWERS_MAX);
    if (!copies && !spec->site[0])
        return;
    check_member(r, i);
    if (!source->address[0])
        hf_fault(r, r->instances[i],
                 "a primary needs a virtual IP address for its replicas to connect to.\n"
                 "  Add `address` to this instance.");
    if (nodes && copies >= nodes && !has_replicas_already(r, source->name, copies))
        hf_fault(r, r->instances[i],
                 "the primary and its replicas need %u separate nodes, but the cluster has %u.\n"
                 "  Remove a replica, or add a node.",
                 copies + 1, nodes);
    if (synchronous && (spec->required || spec->preferred) && nodes == 2 && !r->in_force &&
        r->spec->cluster.witness_host[0])
        hf_fault(r, r->instances[i],
                 "synchronous replication is not supported with two nodes and a witness host: the "
                 "witness host cannot record that a replica is no longer synchronized.\n"
                 "  Use a witness disk, a third node, or `replicas: {preferred: 0}`.");
}

static const char *node_with(const struct hf_spec *spec, const char *address)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_node_spec *node = &spec->nodes[n];
        if (node->name[0] && (strcmp(node->public_address, address) == 0 ||
                              strcmp(node->private_address, address) == 0))
            return node->name;
    }
    return NULL;
}

#define SITE_HINT                                                                                  \
    "  Set replicas.site to the instance's virtual IP address at the other site or, with "         \
    "replicated storage, to the addresses of its nodes there."

static void check_site_addresses(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *one = &r->spec->instances[i];
    char more[sizeof(one->copies.site_more)];
    const char *all[HF_COPIES_MAX] = {one->copies.site};
    unsigned count = 1;
    memcpy(more, one->copies.site_more, sizeof(more));
    for (char *rest = more[0] ? more : NULL; rest && count < HF_COPIES_MAX;)
        all[count++] = strsep(&rest, ",");
    for (unsigned k = 0; k < count; k++) {
        const char *node =
            hf_spec_is_group(one) && !r->in_force ? node_with(r->spec, all[k]) : NULL;
        unsigned first = 0;
        while (strcmp(all[first], all[k]) != 0)
            first++;
        if (first < k)
            hf_fault(r, copies_at(r, i, "site"),
                     "replicas.site lists %s twice.\n  Remove the duplicate.", all[k]);
        else if (hf_spec_has_address(one, all[k]))
            hf_fault(r, copies_at(r, i, "site"),
                     "replicas.site lists %s, which is this instance's own address.\n" SITE_HINT,
                     all[k]);
        else if (node)
            hf_fault(r, copies_at(r, i, "site"),
                     "replicas.site lists %s, which is node %s of this cluster.\n" SITE_HINT,
                     all[k], node);
    }
}

static void check_site(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *one = &r->spec->instances[i];
    const char *key = one->copies.site_copy   ? "follows_site"
                      : one->copies.site_port ? "site_port"
                                              : NULL;
    if (key && !one->copies.site[0])
        hf_fault(r, copies_at(r, i, key), "replicas.%s requires replicas.site.\n" SITE_HINT, key);
    if (!one->copies.site[0])
        return;
    check_site_addresses(r, i);
    if (hf_spec_is_group(one) && !one->copies.credentials[0])
        hf_fault(r, copies_at(r, i, "site"),
                 "replicas.site requires replicas.credentials with `storage: replicated`, because "
                 "each cluster generates a different replication password.\n"
                 "  Put the same login and password in a file on all nodes of both sites, and set "
                 "replicas.credentials to its path.");
}

static void check_rule(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *one = &r->spec->instances[i];
    if (one->copies.quorum && !hf_spec_is_group(one))
        hf_fault(r, copies_at(r, i, "commit"),
                 "`commit: quorum` is not supported on shared disks, where a replica is promoted "
                 "without an election.\n  Remove replicas.commit.");
}

void hf_check_copies(struct hf_reader *r)
{
    uint16_t copies[HF_INSTANCES_MAX] = {0}, prompt[HF_INSTANCES_MAX] = {0};
    uint16_t synchronous[HF_INSTANCES_MAX] = {0};
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &r->spec->instances[i];
        if (!r->instances[i] || !one->copies.follows)
            continue;
        hf_reader_enter(r, "instance", one->name);
        check_copy(r, i, one->copies.follows - 1u);
        check_member(r, i);
        copies[one->copies.follows - 1]++;
        if (!one->copies.delay_ms)
            prompt[one->copies.follows - 1]++;
        if (!one->copies.delay_ms && !one->copies.asynchronous)
            synchronous[one->copies.follows - 1]++;
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!r->instances[i] || r->spec->instances[i].copies.follows)
            continue;
        hf_reader_enter(r, "instance", r->spec->instances[i].name);
        check_rule(r, i);
        check_site(r, i);
        if (!hf_spec_is_group(&r->spec->instances[i]))
            check_source(r, i, copies[i], prompt[i], synchronous[i]);
    }
}
