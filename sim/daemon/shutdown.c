/* shutdown.c - models systemd, and checks the shutdown module. */
#include "host.h"

#define SHUTDOWN_MAX_US (300 * SIM_S) /* every simulated fault is much shorter */

void sim_systemctl_program(struct hf_task *task)
{
    static const char *const jobs[] = {
        [SIM_NO_SIGNAL] = "",
        [SIM_RESTART] = "1 holdfastd.service restart running\n",
        [SIM_STOP] = "1 holdfastd.service stop running\n",
        [SIM_REBOOT] = "1 holdfastd.service stop running\n2 reboot.target start waiting\n",
    };
    sim_task_exit(task, 0, jobs[task->host->signal]);
}

static void deliver(struct hf_task *task)
{
    HF_NOTIFY(&task->host->host, terminate, &task->host->host);
}

void sim_shutdown_signal(struct sim_daemon *host, enum sim_signal signal)
{
    if (!host->running || host->signal)
        return;
    sim_trace(sim.world, "%s gets SIGTERM", host->host.node.name);
    host->signal = signal;
    host->signal_us = sim.world->now;
    (void)sim_task_new(host, 0, deliver);
}

void hf_host_stop(struct hf_host *host)
{
    host->stopping = true;
}

/* A daemon that stops leaves no server or address behind. One that restarts hands nothing over. */
void sim_shutdown_exit(struct sim_daemon *host)
{
    const struct sim_node *node = &sim.world->node[host->n];
    bool restart = host->signal == SIM_RESTART;
    if (host->hands_over && (node->engines || node->addresses))
        sim_violation(sim.world, "shutdown: %s exits with a running instance",
                      host->host.node.name);
    if (sim.world->now > host->signal_us + SHUTDOWN_MAX_US && sim.world->now < sim.flushed_us)
        sim_violation(sim.world, "shutdown: %s gives up a checkpoint that advances",
                      host->host.node.name);
    if (host->hands_over && restart)
        sim_violation(sim.world, "shutdown: %s drains for a restart", host->host.node.name);
    sim.counts.handovers += host->hands_over;
    uint8_t kind = host->signal == SIM_REBOOT ? SIM_F_POWER : SIM_F_DAEMON;
    sim_daemon_kill(sim.world, host->n);
    sim_modules_fault((struct sim_fault){
        .kind = kind, .a = host->n, .lasts = sim_draw(100, restart ? 1000 : 30000) * SIM_MS});
}

/* A returning node can recognize an administrator's drain once its peers have the audit record. */
static void confirm_admin_drain(void)
{
    unsigned informed = 1;
    for (unsigned n = 1; n < sim.world->nodes; n++) {
        bool found = false;
        for (size_t r = 0; r < json_array_size(sim.hosts[n].audit); r++)
            found |= hf_json_is(json_array_get(sim.hosts[n].audit, r), "by", "root");
        informed += found;
    }
    uint8_t member = sim_member(sim.world);
    if (sim.hosts[0].admin_drain == SIM_DRAIN_ACKNOWLEDGED && informed == sim.world->nodes &&
        member != HF_NODE_NONE && sim_state_of(sim.world)->nodes[0].drained)
        sim.hosts[0].admin_drain = SIM_DRAIN_CONFIRMED;
}

/* Every shutdown ends. Its own changes are undone, and an administrator's drain is kept. */
void sim_shutdown_check(bool final)
{
    const struct hf_state *state = final ? sim_state_of(sim.world) : NULL;
    bool all_saved = true; /* a node that cannot write its undo file only logs that */
    confirm_admin_drain();
    for (unsigned n = 0; n < sim.world->nodes; n++) {
        const struct sim_daemon *host = &sim.hosts[n];
        const char *name = host->host.node.name;
        if (host->signal && sim.world->now > host->signal_us + SHUTDOWN_MAX_US &&
            sim.world->now > sim.flushed_us + SHUTDOWN_MAX_US)
            sim_violation(sim.world, "shutdown: %s does not exit", name);
        all_saved &= !host->bad_disk_us;
        if (!state || host->bad_disk_us || state->nodes[n].quarantined)
            continue;
        if (state->nodes[n].drained && host->admin_drain == SIM_DRAIN_NEVER)
            sim_violation(sim.world, "shutdown: %s stays drained", name);
        if (!state->nodes[n].drained && host->admin_drain == SIM_DRAIN_CONFIRMED)
            sim_violation(sim.world, "shutdown: %s undid an administrator's drain", name);
    }
    for (unsigned i = 0; state && all_saved && i < SIM_DATABASES; i++)
        if (!state->instances[i].wanted)
            sim_violation(sim.world, "shutdown: pg%u stays offline", i);
}
