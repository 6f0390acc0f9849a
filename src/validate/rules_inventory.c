/* Inventory: are the nodes alike, and were they all looked at? */
#include <stdio.h>
#include <stdlib.h>

#include "base/size.h"
#include "validate/rules.h"

#define OLD_MS (24LL * 3600 * 1000)

static void one_complete(struct hf_run *run, unsigned n, const json_t *facts)
{
    if (json_is_true(hf_fact(facts, "root")))
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n),
               "the node's system information was collected as root");
    else
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
               "the node's system information was not collected as root, so key files, firewall "
               "rules and data directories cannot be checked");
}

static void complete(struct hf_run *run)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (hf_all_nodes(run) >> n & 1 && !run->in->facts[n])
            hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
                   "no system information was collected from this node: %s",
                   run->in->missing[n] ? run->in->missing[n] : "the node was not queried");
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (hf_all_nodes(run) >> n & 1 && run->in->facts[n])
            one_complete(run, n, run->in->facts[n]);
}

static void one_age(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t age = run->in->now_ms - hf_fact_number(facts, "clock.time_ms", 0);
    if (age > OLD_MS)
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
               "the node's system information was collected %lld hours ago",
               (long long)(age / 3600000));
    else
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n),
               "the node's system information is less than a day old");
}

/* The firmware keeps a little for itself: to a sixteenth, alike. */
static void memory(struct hf_run *run)
{
    json_int_t most = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        json_int_t has = hf_fact_number(run->in->facts[n], "system.memory_mib", 0);
        most = has > most ? has : most;
    }
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        json_int_t has = hf_fact_number(run->in->facts[n], "system.memory_mib", 0);
        bool asked = hf_all_nodes(run) >> n & 1;
        if (!asked)
            continue;
        if (has == 0)
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
                   "cannot determine the amount of memory");
        else
            hf_saw(run, has < most - most / 16 ? HF_RESULT_WARNING : HF_RESULT_PASS,
                   hf_node_name(run, n), "this node has %s of memory; the largest node has %s",
                   hf_size((double)has * (1 << 20)).text, hf_size((double)most * (1 << 20)).text);
    }
}

static void one_corosync(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *has = hf_fact_text(facts, "tools.corosync");
    if (json_is_null(hf_fact(facts, "tools.corosync"))) {
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "timed out reading the version of corosync");
        return;
    }
    hf_saw(run, has[0] ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n), "corosync %s",
           has[0] ? has : "is not installed");
}

/* No value twice. */
static void unique(struct hf_run *run, const char *path, const char *what)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *own = hf_fact_text(run->in->facts[n], path);
        const char *twin = NULL;
        if (!(hf_all_nodes(run) >> n & 1))
            continue;
        for (unsigned k = 0; own[0] && k < n; k++)
            if (strcmp(hf_fact_text(run->in->facts[k], path), own) == 0)
                twin = hf_node_name(run, k);
        if (!own[0])
            hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "cannot determine the %s", what);
        else if (twin)
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s %s is also used by %s", what, own,
                   twin);
        else
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "%s %s", what, own);
    }
}

static void machine_id(struct hf_run *run)
{
    unique(run, "node.machine_id", "machine ID");
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *own = hf_fact_text(run->in->facts[n], "node.initiator");
        for (unsigned k = 0; own[0] && k < n; k++)
            if (strcmp(hf_fact_text(run->in->facts[k], "node.initiator"), own) == 0)
                hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
                       "storage initiator name %s is also used by %s, so neither node can fence "
                       "the other",
                       own, hf_node_name(run, k));
    }
}

static void host_names(struct hf_run *run)
{
    unique(run, "node.hostname", "host name");
}

const struct hf_check hf_checks_inventory[] = {
    {"inventory.complete", "Facts (system information) were collected from every node as root",
     "Problems on an unchecked node may go unnoticed until an instance fails over to it.",
     "Run `holdfast validate` in the running cluster. Alternatively, run `holdfast inspect facts "
     "FILE` as root on each node and pass the output with --facts.",
     .run = complete},
    {"inventory.age", "The collected facts (system information) are less than a day old",
     "A node may have changed since its system information was collected, so the results may be "
     "out of date.",
     "Collect the system information again with `holdfast inspect facts FILE`.", .node = one_age,
     .section = "clock.time_ms"},
    {"inventory.holdfast", "Every node has the same version of Holdfast",
     "Mixed versions are intended only for the duration of a rolling upgrade.",
     "Upgrade the nodes to the same version, one at a time (docs/how-to/upgrade-holdfast.md).",
     .alike = {"holdfast", "Holdfast", HF_RESULT_WARNING}},
    {"inventory.kernel", "Every node runs the same kernel",
     "Storage and network drivers vary between kernels, so an instance may behave differently "
     "after a failover.",
     "Install the same kernel package and reboot, one node at a time.",
     .alike = {"system.kernel", "kernel", HF_RESULT_WARNING}},
    {"inventory.machine", "Every node has the same CPU architecture",
     "Data directories are not portable between CPU architectures.",
     "Use nodes with the same architecture, or remove the differing node from `owners.possible`.",
     .alike = {"system.machine", "CPU architecture", HF_RESULT_FAIL}},
    {"inventory.page-size", "Every node has the same memory page size",
     "A node cannot mount a file system whose block size exceeds its page size.",
     "Boot all nodes with kernels that use the same page size.",
     .alike = {"system.page_bytes", "page size in bytes", HF_RESULT_FAIL}},
    {"inventory.os", "Every node has the same release of the operating system",
     "Different releases have different libraries, which can change the collation order of text.",
     "Upgrade the nodes to the same release, one at a time.",
     .alike = {"system.os", "operating system", HF_RESULT_WARNING}},
    {"inventory.cpus", "Every node has the same number of CPUs",
     "An instance has fewer resources after it fails over to a smaller node.",
     "Set each node's `capacity` in cluster.yaml, then check the result with `holdfast plan`.",
     .alike = {"system.cpus", "CPUs", HF_RESULT_WARNING}},
    {"inventory.memory", "Every node has about the same amount of memory",
     "An instance has fewer resources after it fails over to a smaller node.",
     "Set each node's `capacity` in cluster.yaml, then check the result with `holdfast plan`.",
     .run = memory},
    {"inventory.corosync-installed", "Corosync is installed on every node",
     "A node cannot join the cluster without Corosync.", "Install the package corosync.",
     .node = one_corosync, .section = "tools"},
    {"inventory.corosync", "Every node has the same version of Corosync",
     "Different major versions of Corosync cannot communicate with each other.",
     "Upgrade the nodes to the same version, one at a time.",
     .alike = {"tools.corosync", "corosync", HF_RESULT_WARNING}},
    {"inventory.machine-id", "Machine IDs and storage initiator names are unique",
     "A cloned node has the same DHCP, systemd journal and iSCSI identities as the original.",
     "On the clone, remove /etc/machine-id and run `systemd-machine-id-setup`. Put unique values "
     "in /etc/iscsi/initiatorname.iscsi, /etc/nvme/hostid and /etc/nvme/hostnqn, then reboot.",
     .run = machine_id},
    {"inventory.hostname", "No two nodes have the same host name",
     "Nodes with the same host name cannot be distinguished in logs, initiator names or "
     "certificates.",
     "Give each node a unique name with `hostnamectl set-hostname NAME`.", .run = host_names},
};
HF_TABLE_OF(inventory);
