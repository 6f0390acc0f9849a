/* Identity: who the nodes and the engines' users are. A shared disk carries numbers, not names. */
#include <stdio.h>

#include "validate/rules.h"

static bool uses_directory(const json_t *facts)
{
    const char *places = hf_fact_text(facts, "nsswitch.passwd");
    size_t length = 0;
    for (; *places; places += length + strspn(places + length, " ")) {
        length = strcspn(places, " ");
        bool local = (length == 5 && !strncmp(places, "files", length)) ||
                     (length == 6 && !strncmp(places, "compat", length)) ||
                     (length == 7 && !strncmp(places, "systemd", length));
        if (!local && places[0] != '[')
            return true;
    }
    return false;
}

/* A file may name somebody for whom no node has asked the directory yet. */
static bool may_be_in_directory(const json_t *facts, const char *user)
{
    return hf_fact(facts, "asked_users") && !hf_fact_has(facts, "asked_users", user) &&
           uses_directory(facts);
}

/* A lookup that times out is a failure, because the server needs the same lookup to start. */
static void one_user(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                     const json_t *facts)
{
    const char *user = hf_engine_user(instance);
    bool there = hf_fact_find(facts, "users", "name", user) != NULL;
    if (!there && may_be_in_directory(facts, user))
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "the user %s of instance %s is not a local user, and the directory service was not "
               "queried",
               user, instance->name);
    else if (!there && uses_directory(facts))
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "the user %s of instance %s does not exist, or the directory service did not answer",
               user, instance->name);
    else
        hf_saw(run, there ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
               "the user %s of instance %s %s", user, instance->name,
               there ? "exists" : "does not exist");
}

/* The nodes of a replicated instance share no files, except the archive. */
static bool ids_may_differ(struct hf_run *run, const struct hf_instance_spec *instance,
                           const char *node)
{
    bool local = hf_spec_is_group(instance) && instance->ship == HF_SHIP_NO;
    if (local)
        hf_saw(run, HF_RESULT_PASS, node,
               "instance %s has only local files, so user IDs may differ", instance->name);
    return local;
}

struct number {
    const char *user, *key;
};

static bool number_of(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                      char *value)
{
    const struct number *number = user;
    const json_t *entry = hf_fact_find(facts, "users", "name", number->user);
    (void)run;
    (void)n;
    (void)snprintf(value, HF_VALUE_MAX, "%lld", (long long)hf_fact_number(entry, number->key, -1));
    return entry != NULL;
}

static void each_user_number(struct hf_run *run, const char *key)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        char what[HF_VALUE_MAX];
        struct number number = {hf_engine_user(instance), key};
        any = true;
        (void)snprintf(what, sizeof(what), "instance %s: %s of %s", instance->name, key,
                       number.user);
        if (!ids_may_differ(run, instance, ""))
            hf_alike(run, hf_owners(run, instance), what, HF_RESULT_FAIL, number_of, &number);
    }
    if (!any)
        hf_no_need(run, "no instances are configured");
}

static void user_uid(struct hf_run *run)
{
    each_user_number(run, "uid");
}

static void user_gid(struct hf_run *run)
{
    each_user_number(run, "gid");
}

/* System numbers that packages draw as they are installed: 100 to 999 (Debian policy, 9.2.2). */
static void one_pinned(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                       const json_t *facts)
{
    const char *user = hf_engine_user(instance);
    const json_t *entry = hf_fact_find(facts, "users", "name", user);
    json_int_t uid = hf_fact_number(entry, "uid", -1);
    json_int_t pinned = hf_fact_number(entry, "pinned", uid);
    const char *node = hf_node_name(run, n);
    if (ids_may_differ(run, instance, node))
        return;
    if (!entry)
        hf_saw(run, HF_RESULT_NOT_RUN, node, "the user %s does not exist", user);
    else if (strcmp(hf_fact_text(entry, "from"), "directory") == 0)
        hf_saw(run, HF_RESULT_PASS, node, "user %s comes from a directory service", user);
    else if (pinned != uid)
        hf_saw(run, HF_RESULT_WARNING, node,
               "user %s is assigned UID %lld in sysusers.d but has UID %lld", user,
               (long long)pinned, (long long)uid);
    else if (uid >= 100 && uid <= 999 && !hf_fact(entry, "pinned"))
        hf_saw(
            run, HF_RESULT_WARNING, node,
            "user %s has UID %lld, which was allocated dynamically when the package was installed",
            user, (long long)uid);
    else
        hf_saw(run, HF_RESULT_PASS, node, "user %s has the fixed UID %lld", user, (long long)uid);
}

static void one_ipc(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                    const json_t *facts)
{
    const char *user = hf_engine_user(instance);
    bool removes = hf_fact(hf_fact_find(facts, "users", "name", user), "remove_ipc") != NULL;
    hf_saw(run, removes ? HF_RESULT_FAIL : HF_RESULT_PASS, hf_node_name(run, n),
           "systemd-logind %s the shared memory of %s at logout", removes ? "deletes" : "keeps",
           user);
}

/* The number of an engine's user is somebody else's on another node. */
static void one_clash(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                      const json_t *facts)
{
    const char *user = hf_engine_user(instance);
    size_t i = 0;
    json_t *entry = NULL;
    if (ids_may_differ(run, instance, hf_node_name(run, n)))
        return;
    for (unsigned k = 0; k < HF_NODES_MAX; k++) {
        const json_t *theirs = hf_fact_find(run->in->facts[k], "users", "name", user);
        json_int_t uid = hf_fact_number(theirs, "uid", -1);
        if (!theirs || !(hf_owners(run, instance) >> k & 1))
            continue;
        json_array_foreach(hf_fact(facts, "users"), i, entry)
        {
            if (hf_fact_number(entry, "uid", -2) != uid ||
                strcmp(hf_fact_text(entry, "name"), user) == 0)
                continue;
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                   "UID %lld belongs to %s on %s, but to %s on this node", (long long)uid, user,
                   hf_node_name(run, k), hf_fact_text(entry, "name"));
            return;
        }
    }
    hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "no other user has the UID of %s", user);
}

static void one_hostname(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *has = hf_fact_text(facts, "node.hostname");
    const char *name = hf_node_name(run, n);
    size_t length = strcspn(has, ".");
    bool same = strlen(name) == length && strncmp(has, name, length) == 0;
    hf_saw(run, same ? HF_RESULT_PASS : HF_RESULT_WARNING, name, "the host name is %s", has);
}

static void one_group(struct hf_run *run, unsigned n, const json_t *facts)
{
    bool there = hf_fact_find(facts, "groups", "name", "holdfast") != NULL;
    hf_saw(run, there ? HF_RESULT_PASS : HF_RESULT_WARNING, hf_node_name(run, n), "%s",
           there ? "the group holdfast exists" : "the group holdfast does not exist");
}

static void one_node_file(struct hf_run *run, unsigned n, const json_t *facts)
{
    const struct hf_node_spec *node = &run->spec->nodes[n];
    const char *name = hf_fact_text(facts, "node.file.name");
    const char *cluster = hf_fact_text(facts, "node.file.cluster");
    if (!hf_fact(facts, "node.file"))
        hf_saw(run, HF_RESULT_NOT_RUN, node->name, "this node has not joined a cluster yet");
    else if (strcmp(name, node->name) != 0)
        hf_saw(run, HF_RESULT_FAIL, node->name, "/etc/holdfast/node identifies this node as %s",
               name);
    else if (run->in->configured && strcmp(cluster, run->spec->cluster.name) != 0)
        hf_saw(run, HF_RESULT_FAIL, node->name,
               "/etc/holdfast/node assigns this node to cluster %s instead of %s", cluster,
               run->spec->cluster.name);
    else
        hf_saw(run, HF_RESULT_PASS, node->name, "node %s of cluster %s",
               hf_fact_text(facts, "node.file.id"), cluster);
}

static void node_ids(struct hf_run *run)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *own = hf_fact_text(run->in->facts[n], "node.file.id");
        const char *twin = NULL;
        for (unsigned k = 0; own[0] && k < n; k++)
            if (strcmp(hf_fact_text(run->in->facts[k], "node.file.id"), own) == 0)
                twin = hf_node_name(run, k);
        if (own[0] && twin)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "node ID %s is also used by %s", own,
                   twin);
        else if (own[0])
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "the node ID is %s", own);
        else if (hf_all_nodes(run) >> n & 1)
            hf_saw(
                run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                "the node ID is unknown: the node was not checked or has not joined a cluster yet");
    }
}

#define PIN                                                                                        \
    "Give the user the same UID and GID on all nodes before creating data. Use a directory "       \
    "service (LDAP), or add `u USER UID` to a file in /etc/sysusers.d on every node before "       \
    "installing the package. For an existing user, run `usermod -u` and `chown` the user's files."

const struct hf_check hf_checks_identity[] = {
    {"identity.remove-ipc", "A logout does not delete the server's shared memory",
     "With RemoveIPC=yes, the default, systemd-logind deletes the shared memory of a user with a "
     "UID above 999 at logout. The server may then reject all new connections.",
     "Set RemoveIPC=no in /etc/systemd/logind.conf and restart systemd-logind, or give the user a "
     "UID below 1000.",
     .owner = one_ipc, .section = "users"},
    {"identity.engine-user", "The server's operating system user exists on every possible owner",
     "The server cannot start on a node where its user does not exist.",
     "Install the server package on that node, or create the user with the same UID as on the "
     "other nodes.",
     .owner = one_user, .section = "users"},
    {"identity.engine-uid", "The server's user has the same UID on every possible owner",
     "The shared disk records file ownership by UID. On a node with a different UID, the server "
     "cannot read its data, and another user may be able to.",
     PIN, .run = user_uid},
    {"identity.engine-gid", "The server's group has the same GID on every possible owner",
     "The shared disk records group ownership by GID, so a different GID changes who can access "
     "the files.",
     PIN, .run = user_gid},
    {"identity.engine-pinned",
     "The server's user has a fixed UID or comes from a directory service",
     "Dynamically allocated UIDs match only by chance. A node that you add later may get a "
     "different UID.",
     PIN, .owner = one_pinned, .section = "users"},
    {"identity.uid-clash", "No other user has the same UID as the server's user",
     "A user with the same UID could read and write the database files after a failover.",
     "Change the other user's UID with `usermod -u`, and `chown` that user's files.",
     .owner = one_clash, .section = "users"},
    {"identity.directory", "Every node looks up users in the same sources",
     "A user from a directory service does not exist on nodes that do not query that service.",
     "Use the same `passwd:` line in /etc/nsswitch.conf on all nodes.",
     .alike = {"nsswitch.passwd", "passwd sources in nsswitch.conf", HF_RESULT_WARNING}},
    {"identity.hostname", "Each node's host name matches its name in the cluster",
     "Logs, backups and administrators identify a node by its host name.",
     "Run `hostnamectl set-hostname NAME`, or use the host name as the node name in cluster.yaml.",
     .node = one_hostname, .section = "node.hostname"},
    {"identity.group", "The group holdfast exists on every node",
     "Members of the group holdfast can manage the cluster. Without the group, only root can.",
     "Run `groupadd --system holdfast`.", .node = one_group, .section = "groups"},
    {"identity.node-file", "Each node's identity matches the configuration",
     "A node with the wrong node name or cluster name is rejected, or can disrupt the cluster.",
     "Remove the node from the cluster that it is registered in, then rejoin it with `holdfast "
     "join --force`.",
     .node = one_node_file, .section = "node"},
    {"identity.node-id", "Node IDs are unique",
     "Corosync and the disk reservation keys identify a node by its ID.",
     "Rejoin the cloned node with `holdfast join --force`.", .run = node_ids},
};
HF_TABLE_OF(identity);
