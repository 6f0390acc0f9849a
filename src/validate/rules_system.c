/* System: clocks, units, watchdogs, kernel settings. */
#include <stdio.h>
#include <stdlib.h>

#include "base/boot_unit.h"
#include "base/match.h"
#include "base/warning_code.h"
#include "validate/platform.h"
#include "validate/rules.h"

#define CLOCKS_MS 1000

static void one_synchronised(struct hf_run *run, unsigned n, const json_t *facts)
{
    bool good = json_is_true(hf_fact(facts, "clock.synchronised"));
    hf_saw(run, good ? HF_RESULT_PASS : HF_RESULT_WARNING, hf_node_name(run, n),
           "the system clock is %s", good ? "synchronized" : "not synchronized with a time source");
}

/* The clock of a node was read between asking it and hearing from it, by the asker's clock. Its
 * daemon said the time at once; without one it is the time of the facts, which took a while. */
static void one_offset(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t its =
        hf_fact_number(facts, "gathered.clock_ms", hf_fact_number(facts, "clock.time_ms", 0));
    json_int_t from = hf_fact_number(facts, "gathered.asked_ms", 0);
    json_int_t until = hf_fact_number(facts, "gathered.heard_ms", 0);
    json_int_t off = its < from ? from - its : its > until ? its - until : 0;
    hf_saw(run, off > CLOCKS_MS ? HF_RESULT_FAIL : HF_RESULT_PASS, hf_node_name(run, n),
           off ? "the system clock is at least %lld ms %s"
               : "the system clock has no measurable offset",
           (long long)off, its < from ? "behind" : "ahead");
}

/* ---- What starts at boot ---- */

static void enabled(struct hf_run *run, unsigned n, const json_t *facts, const char *unit)
{
    bool on = hf_fact_has(facts, "units", unit);
    if (!hf_fact(facts, "node.file"))
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "this node has not joined a cluster yet");
    else
        hf_saw(run, on ? HF_RESULT_PASS : HF_RESULT_WARNING, hf_node_name(run, n), "%s %s at boot",
               unit, on ? "starts" : "does not start");
}

static void one_holdfastd(struct hf_run *run, unsigned n, const json_t *facts)
{
    enabled(run, n, facts, "holdfastd.service");
}

static void one_corosync(struct hf_run *run, unsigned n, const json_t *facts)
{
    enabled(run, n, facts, "corosync.service");
}

static void one_other(struct hf_run *run, unsigned n, const json_t *facts)
{
    static const char *const others[] = {"pacemaker.service",  "sbd.service",
                                         "keepalived.service", "heartbeat.service",
                                         "patroni.service",    "repmgrd.service"};
    for (size_t k = 0; k < sizeof(others) / sizeof(others[0]); k++)
        if (hf_fact_has(facts, "units", others[k])) {
            hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s starts at boot", others[k]);
            return;
        }
    hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "no other cluster manager starts at boot");
}

/* A cluster of PostgreSQL whose data is on an instance's disk, and that would be started at boot.
 */
static const json_t *started_by_debian(const json_t *facts, const struct hf_instance_spec *instance)
{
    size_t i = 0;
    json_t *cluster = NULL;
    json_array_foreach(hf_fact(facts, "pg_clusters"), i, cluster)
    {
        const char *data = hf_fact_text(cluster, "data");
        bool clustered = strcmp(data, instance->engine.data) == 0;
        for (unsigned d = 0; d < instance->disk_count; d++)
            clustered |= hf_path_within(data, instance->disks[d].mount);
        if (clustered && strcmp(hf_fact_text(cluster, "start"), "auto") == 0)
            return cluster;
    }
    return NULL;
}

/* The unit of the engine's package, if it is enabled. */
static const char *enabled_boot_unit(const json_t *facts, unsigned kind)
{
    for (unsigned n = 0; hf_engine_boot_unit(kind, n); n++)
        if (hf_fact_has(facts, "units", hf_engine_boot_unit(kind, n)))
            return hf_engine_boot_unit(kind, n);
    return NULL;
}

static void one_engine_unit(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                            const json_t *facts)
{
    const json_t *cluster = started_by_debian(facts, instance);
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    const char *unit = instance->engine.unit;
    const char *packaged = enabled_boot_unit(facts, instance->engine.type);
    const char *companion = NULL;
    for (unsigned c = 0; c < instance->companion_count; c++) {
        if (hf_fact_has(facts, "units", instance->companions[c].unit))
            companion = instance->companions[c].unit;
    }
    const char *enabled = (engine->is & HF_IS_UNIT) && hf_fact_has(facts, "units", unit) ? unit
                          : companion                                                    ? companion
                                                                                         : packaged;
    if (cluster)
        hf_advise(run, "Set the start mode to `manual` in /etc/postgresql/%s/%s/start.conf.",
                  hf_fact_text(cluster, "version"), hf_fact_text(cluster, "name"));
    else if (enabled)
        hf_advise(run, "Run `systemctl disable %s` on that node.", enabled);
    if (cluster)
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "PostgreSQL %s/%s of instance %s starts at boot", hf_fact_text(cluster, "version"),
               hf_fact_text(cluster, "name"), instance->name);
    else if ((engine->is & HF_IS_UNIT) && hf_fact_has(facts, "units", unit))
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n), "%s of instance %s starts at boot", unit,
               instance->name);
    else if (companion)
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "%s, a companion service of instance %s, starts at boot", companion, instance->name);
    else if (packaged)
        hf_saw(run, HF_RESULT_FAIL, hf_node_name(run, n),
               "%s starts at boot and can conflict with instance %s, which also runs %s", packaged,
               instance->name, engine->name);
    else
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "only Holdfast starts instance %s",
               instance->name);
}

/* ---- Watchdogs ---- */

/* Nothing but the watchdog fences. */
static bool needs_watchdog(const struct hf_run *run)
{
    const struct hf_cluster_spec *cluster = &run->spec->cluster;
    return run->in->configured && cluster->fencing_count == 1 &&
           cluster->fencing[0] == HF_FENCING_WATCHDOG;
}

static void one_watchdog(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *dog = json_array_get(hf_fact(facts, "watchdogs"), 0);
    enum hf_result without = needs_watchdog(run) ? HF_RESULT_FAIL : HF_RESULT_WARNING;
    if (!dog && hf_all_replicated(run)) {
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "replicated instances need no watchdog");
        return;
    }
    if (dog && hf_rule_watchdog_of_guest(run, n, facts))
        return;
    hf_saw(run, dog ? HF_RESULT_PASS : without, hf_node_name(run, n), "%s%s",
           dog ? hf_fact_text(dog, "name") : "no watchdog device was found",
           dog || without == HF_RESULT_WARNING ? "" : ", and no other fencing method is available");
}

static void watchdog(struct hf_run *run)
{
    if (run->in->configured && run->spec->cluster.watchdog_ms == 0)
        hf_no_need(run, "the watchdog is disabled (timings.watchdog is 0)");
    else
        hf_each_with(run, hf_all_nodes(run), "watchdogs", one_watchdog);
}

/* Only who has armed it knows what it made of the time. NULL: nothing is said of that. */
static const char *rounding(const struct hf_run *run, unsigned n)
{
    size_t k;
    const json_t *warning;
    json_array_foreach(hf_fact(run->in->status, "warnings"), k, warning)
    {
        if (hf_warning_is(warning, HF_WARNING_WATCHDOG_TIME) &&
            strcmp(hf_fact_text(warning, "node"), hf_node_name(run, n)) == 0)
            return hf_fact_text(warning, "text");
    }
    return NULL;
}

/* Some drivers take any time (max_timeout 0); softdog 65,535 s. */
static void one_watchdog_time(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *dog = json_array_get(hf_fact(facts, "watchdogs"), 0);
    json_int_t most = hf_fact_number(dog, "max_timeout", 0);
    json_int_t wanted = (json_int_t)run->spec->cluster.watchdog_ms / 1000;
    if (!dog)
        hf_no_need_on(run, hf_node_name(run, n), "no watchdog device was found");
    else if (rounding(run, n))
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n), "%s", rounding(run, n));
    else
        hf_saw(run, most && most < wanted ? HF_RESULT_FAIL : HF_RESULT_PASS, hf_node_name(run, n),
               "%s: the configured timeout is %lld s, and the device supports %lld s",
               hf_fact_text(dog, "name"), (long long)wanted, (long long)(most ? most : wanted));
}

static void one_armed(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *dog = json_array_get(hf_fact(facts, "watchdogs"), 0);
    const char *state = hf_fact_text(dog, "state");
    const json_t *known = hf_fact_find(run->in->status, "nodes", "name", hf_node_name(run, n));
    if (!known || strcmp(hf_fact_text(known, "state"), "up") != 0)
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "holdfastd is not running, so it cannot arm the watchdog");
    else if (!dog)
        hf_no_need_on(run, hf_node_name(run, n), "no watchdog device was found");
    else if (!state[0])
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "the kernel does not report whether the watchdog is armed");
    else
        hf_saw(run, strcmp(state, "active") == 0 ? HF_RESULT_PASS : HF_RESULT_WARNING,
               hf_node_name(run, n), "%s is %s", hf_fact_text(dog, "name"), state);
}

static void armed(struct hf_run *run)
{
    if (run->in->configured && run->spec->cluster.watchdog_ms == 0)
        hf_no_need(run, "the watchdog is disabled (timings.watchdog is 0)");
    else
        hf_each_with(run, hf_all_nodes(run), "watchdogs", one_armed);
}

/* ---- The kernel ---- */

static void one_cgroup(struct hf_run *run, unsigned n, const json_t *facts)
{
    bool there = json_is_true(hf_fact(facts, "system.cgroup2"));
    hf_saw(run, there ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
           "cgroup v2 is %s at /sys/fs/cgroup", there ? "mounted" : "not mounted");
}

static void one_panic(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t wait = hf_fact_number(facts, "sysctl.kernel/panic", 0);
    hf_saw(run, wait ? HF_RESULT_PASS : HF_RESULT_WARNING, hf_node_name(run, n),
           "kernel.panic is %lld", (long long)wait);
}

static void one_overcommit(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t mode = hf_fact_number(facts, "sysctl.vm/overcommit_memory", 0);
    hf_saw(run, mode == 1 ? HF_RESULT_WARNING : HF_RESULT_PASS, hf_node_name(run, n),
           "vm.overcommit_memory is %lld", (long long)mode);
}

static bool setting(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                    char *value)
{
    const char *text = json_string_value(json_object_get(hf_fact(facts, "sysctl"), user));
    (void)run;
    (void)n;
    (void)snprintf(value, HF_VALUE_MAX, "%s", text ? text : "");
    return text != NULL;
}

static void settings(struct hf_run *run)
{
    static const char *const names[] = {"vm/swappiness",        "vm/nr_hugepages",
                                        "vm/dirty_ratio",       "vm/dirty_background_ratio",
                                        "vm/overcommit_ratio",  "net/ipv4/tcp_keepalive_time",
                                        "net/ipv4/tcp_retries2"};
    for (size_t k = 0; k < sizeof(names) / sizeof(names[0]); k++)
        hf_alike(run, hf_all_nodes(run), names[k], HF_RESULT_WARNING, setting, names[k]);
}

static void one_scheduling(struct hf_run *run, unsigned n, const json_t *facts)
{
    json_int_t late_us = hf_fact_number(facts, "system.scheduling_us", 0);
    json_int_t most_us = (json_int_t)run->spec->cluster.token_ms * 1000 / 5;
    hf_saw(run, late_us > most_us ? HF_RESULT_WARNING : HF_RESULT_PASS, hf_node_name(run, n),
           "the CPU scheduling delay was %lld us; up to %lld us is safe with the configured "
           "Corosync token timeout",
           (long long)late_us, (long long)most_us);
}

const struct hf_check hf_checks_system[] = {
    {"system.clock-synchronised", "Every node's clock is synchronized",
     "Database timestamps and logs from different nodes are comparable only if the clocks agree.",
     "Install chrony (or systemd-timesyncd) with the same servers on all nodes.",
     .node = one_synchronised, .section = "clock"},
    {"system.clock-agree", "The nodes' clocks agree within a second",
     "If the nodes' clocks differ, database timestamps can jump backwards after a failover.",
     "Run `chronyc makestep` on the node with the wrong time.", .node = one_offset,
     .section = "gathered"},
    {"system.timezone", "Every node has the same time zone",
     "Failback windows and logs use local time, so nodes in different time zones disagree about "
     "them.",
     "Run `timedatectl set-timezone ZONE`.",
     .alike = {"system.timezone", "time zone", HF_RESULT_WARNING}},
    {"system.holdfastd", "holdfastd starts at boot",
     "Unless the service starts at boot, a rebooted node does not rejoin the cluster and is not "
     "available for failover.",
     "Run `systemctl enable holdfastd`.", .node = one_holdfastd, .section = "units"},
    {"system.corosync", "Corosync starts at boot",
     "Unless the service starts at boot, a rebooted node does not rejoin the cluster and is not "
     "available for failover.",
     "Run `systemctl enable corosync`.", .node = one_corosync, .section = "units"},
    {"system.other-manager", "No other cluster manager starts at boot",
     "Two cluster managers would start, stop and fence the same resources independently.",
     "Run `systemctl disable --now UNIT`.", .node = one_other, .section = "units"},
    {"system.engine-unit", "Only Holdfast starts the clustered servers",
     "A server that starts at boot can run at the same time as the clustered instance, or prevent "
     "the instance from starting on this node.",
     "Disable the service that starts the server at boot.", .owner = one_engine_unit,
     .section = "pg_clusters"},
    {"system.needrestart", "needrestart does not restart cluster services",
     "needrestart restarts services after a library update. If it restarts Corosync, the node "
     "leaves the cluster and its instances fail over.",
     "Add the lines shown to /etc/needrestart/conf.d/holdfast-local.conf. Restart these services "
     "manually, after `holdfast drain`.",
     .node = hf_rule_needrestart, .section = "updates"},
    {"system.unattended-upgrades", "unattended-upgrades does not restart cluster services",
     "Upgrading a package restarts its service, and automatic upgrades run on all nodes at about "
     "the same time.",
     "Add the lines shown to /etc/apt/apt.conf.d/51holdfast. Use `holdfast patch` to upgrade these "
     "packages.",
     .node = hf_rule_unattended, .section = "updates"},
    {"system.dnf-automatic", "dnf-automatic does not upgrade cluster packages",
     "Automatic upgrades run on all nodes at about the same time, without moving instances away.",
     "Set `excludepkgs = corosync* holdfast` under [base] in /etc/dnf/automatic.conf, and add your "
     "database server's packages. Use `holdfast patch` to upgrade them.",
     .node = hf_rule_dnf_automatic, .section = "platform.dnf_automatic"},
    {"system.selinux", "SELinux does not restrict the cluster",
     "Holdfast has no SELinux policy and does not label its disks. A confined server can be denied "
     "access to its data, socket or port, which may first show at a failover.",
     "Move each instance to each node, and check `ausearch -m avc -ts recent` for denials. If "
     "there are none, no change is needed. Otherwise label the paths and ports with `semanage`.",
     .node = hf_rule_selinux, .section = "platform.selinux"},
    {"system.network-manager", "NetworkManager does not interfere with the cluster's addresses",
     "Corosync needs the node's addresses at all times. A virtual IP address in a connection "
     "profile comes up even while another node runs the instance.",
     "Correct the connection profile with `nmcli connection modify`.",
     .node = hf_rule_network_manager, .section = "platform.network_manager"},
    {"system.pooler", "PgBouncer retries a failed server connection within a second",
     "A longer retry interval keeps clients waiting after a failover has finished.",
     "Set `server_login_retry = 1` under [pgbouncer] in PgBouncer's configuration file, then run "
     "`systemctl reload pgbouncer`. Do the same on other hosts that run PgBouncer.",
     .node = hf_rule_pooler, .section = "poolers"},
    {"system.pooler-pause", "Every node can pause and resume the configured connection poolers",
     "Poolers hold client requests during a switchover. If a pooler cannot be paused, transactions "
     "fail or the switchover is refused.",
     "Fix the reported problem, or remove the pooler from `poolers`.",
     .node = hf_rule_stated_poolers, .section = "node"},
    {"system.start-limit", "systemd keeps restarting services that depend on an instance",
     "A service that exits while its database is down can reach systemd's start limit, and then "
     "stays stopped after the database returns.",
     "Run `systemctl edit UNIT`, and set StartLimitIntervalSec=0 under [Unit] and RestartSec=1s "
     "under [Service]. Do the same on application hosts.",
     .node = hf_rule_start_limit, .section = "dependents"},
    {"system.watchdog", "Every node has a watchdog",
     "The watchdog resets a node that hangs or cannot stop its instances.",
     "Load the hardware watchdog driver (such as ipmi_watchdog or iTCO_wdt), or softdog if the "
     "node has no hardware watchdog.",
     .run = watchdog},
    {"system.watchdog-time", "The watchdog device supports the configured timeout",
     "A watchdog that fires early can reset a healthy node. The other nodes also rely on the "
     "configured timeout for fencing.",
     "Set timings.watchdog in cluster.yaml to a timeout that the device supports.",
     .node = one_watchdog_time, .section = "watchdogs"},
    {"system.watchdog-armed", "The watchdog is armed while holdfastd runs",
     "A watchdog that is not armed cannot reset a hung node.",
     "Check `journalctl -u holdfastd` to see why the watchdog device could not be opened.",
     .run = armed},
    {"system.cgroup", "cgroup v2 is mounted",
     "Holdfast runs each instance in a cgroup so that it can kill all of the instance's processes.",
     "Boot with systemd.unified_cgroup_hierarchy=1.", .node = one_cgroup,
     .section = "system.cgroup2"},
    {"system.panic", "Every node reboots automatically after a kernel panic",
     "With kernel.panic = 0, a node stays down after a panic until it is reset manually.",
     "Set `kernel.panic = 10` in /etc/sysctl.d/holdfast.conf, then run `sysctl --system`.",
     .node = one_panic, .section = "sysctl.kernel/panic"},
    {"system.overcommit", "Memory overcommit is limited",
     "With vm.overcommit_memory = 1, allocations never fail, so the OOM killer may end the "
     "database server when memory runs out.",
     "Set `vm.overcommit_memory = 2` (or 0) in /etc/sysctl.d/holdfast.conf, then run `sysctl "
     "--system`.",
     .node = one_overcommit, .section = "sysctl.vm/overcommit_memory"},
    {"system.settings", "Kernel settings that affect databases are the same on all nodes",
     "If kernel settings differ, an instance that was tuned on one node behaves differently after "
     "a failover.",
     "Set the same values in /etc/sysctl.d/ on all nodes.", .run = settings},
    {"system.scheduling", "CPU scheduling delays are well below the Corosync token timeout",
     "If Corosync does not get CPU time before the token timeout expires, the node is declared "
     "failed.",
     "Reduce the CPU load or increase timings.token. On a virtual machine, also check the CPU "
     "steal time.",
     .node = one_scheduling, .section = "system.scheduling_us"},
};
HF_TABLE_OF(system);
