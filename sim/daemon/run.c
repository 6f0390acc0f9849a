/* run.c - runs one plan: builds the cluster, then injects the commands and the faults. */
#include <ftw.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/poolers/poolers.h"
#include "daemon/words/reply.h"
#include "host.h"
#include "prefixes.h"

#define CALM_S 100U        /* exceeds the modules' timeouts */
#define RENEWAL_MAX_S 900U /* isolated nodes find a common key by chance */

static const struct sim_kind kinds[SIM_M_KINDS] = {
    [SIM_M_MOVE] = {.name = "move"},
    [SIM_M_DRAIN] = {.name = "drain"},
    [SIM_M_RESTORE_POINT] = {.name = "restore-point"},
    [SIM_M_RENEW_KEY] = {.name = "renew-key"},
    [SIM_M_RESTART] = {.name = "restart"},
    [SIM_M_STOP] = {.name = "stop"},
    [SIM_M_REBOOT] = {.name = "reboot"},
    [SIM_M_REBOOT_ALL] = {.name = "reboot-all"},
    [SIM_M_CHILDREN_FAIL] = {.name = "children-fail"},
    [SIM_M_WRITES_FAIL] = {.name = "writes-fail"},
    [SIM_M_POOLER_DOWN] = {.name = "pooler-down"},
    [SIM_M_POOLER_BUSY] = {.name = "pooler-busy"},
};

static struct sim_fault faults[128];
static unsigned fault_count;
static uint64_t faults_end_us;

/* ---- Commands ---- */

const char *hf_control_user(const struct hf_control *control, uint64_t connection)
{
    (void)control;
    (void)connection;
    return "root";
}

bool hf_control_reply(struct hf_control *control, uint64_t connection, json_t *message, bool last)
{
    struct sim_client *client = &sim.clients[connection];
    const json_t *error = json_object_get(message, "error");
    (void)control;
    if (!connection || client->answered)
        sim_violation(sim.world, "commands: an answer has no waiting client");
    client->answered = last;
    if (last)
        sim_trace(sim.world, "command %u: %s", (unsigned)connection,
                  error ? hf_json_text(error, "text") : "ok");
    if (last && !error && client->verb == HF_CONTROL_RENEW_KEY)
        sim_keys_check_renewed(client->old_key);
    json_decref(message);
    return true;
}

/* If a shutdown drained a node at the same time, the audit records cannot separate the two. */
static unsigned count_drains(const struct hf_state *state, uint64_t after)
{
    unsigned count = 0;
    for (uint64_t k = 0; k < state->history_count && k < HF_HISTORY_MAX; k++) {
        const struct hf_history_record *record = &state->history[k];
        count += record->index > after && record->type == HF_CHANGE_NODE_FLAGS;
    }
    return count;
}

static void answered(struct hf_host *host, const struct hf_command *command,
                     const struct hf_action *action)
{
    hf_audit_decided(host, &action->reason, HF_INSTANCE_NONE, command->after, "root");
    if (action->ok && action->reason.code == HF_REASON_DRAINED &&
        count_drains(hf_core_state(host->core), command->after) == 1)
        sim.hosts[0].admin_drain = SIM_DRAIN_ACKNOWLEDGED;
    hf_host_answer(host, command->connection,
                   action->ok ? hf_control_ok(NULL) : hf_control_error("refused", "refused", NULL));
}

static void move_or_drain(struct hf_host *host, uint64_t connection,
                          struct hf_control_request *request, uint64_t detail)
{
    struct hf_event_request event = {
        .verb = HF_VERB_MOVE, .instance = HF_INSTANCE_NONE, .node = HF_NODE_NONE};
    struct hf_command *command = hf_command_new(host, connection);
    if (request->verb == HF_CONTROL_MOVE) {
        event.instance = (uint16_t)(detail / 2 % SIM_DATABASES);
        memcpy(request->instance, sim.world->spec->instances[event.instance].name, HF_NAME_MAX);
    } else { /* always the first node, so that the others can run the instances */
        event.verb = HF_VERB_DRAIN;
        event.node = 0;
        memcpy(request->node, sim.world->spec->nodes[0].name, HF_NAME_MAX);
        if (sim.hosts[0].admin_drain == SIM_DRAIN_NEVER)
            sim.hosts[0].admin_drain = SIM_DRAIN_POSSIBLE;
    }
    request->anyway = detail % 2;
    command->answered = answered;
    hf_poolers_submit(host, command, request, &event);
}

static void send_command(struct sim_daemon *host, enum hf_control_verb verb, uint64_t detail)
{
    const struct sim_node *node = &sim.world->node[host->n];
    struct hf_control_request request = {.verb = verb, .mark = "point"};
    if (!host->running || node->frozen)
        return;
    unsigned connection = ++sim.client_count;
    sim.clients[connection] =
        (struct sim_client){verb, host->n, node->incarnation, host->keys.in_file, false};
    sim.current = host;
    sim_trace(sim.world, "command %u on %s: %s", connection, host->host.node.name,
              hf_control_verb_word(verb));
    if (verb == HF_CONTROL_MARK)
        hf_backups_module.command(&host->host, connection, &request);
    else if (verb == HF_CONTROL_RENEW_KEY)
        hf_key_renewal_module.command(&host->host, connection, &request);
    else
        move_or_drain(&host->host, connection, &request, detail);
}

/* ---- Events ---- */

static void begin_event(const struct sim_fault *event)
{
    struct sim_daemon *host = &sim.hosts[event->a % sim.world->nodes];
    struct sim_pooler *pooler = &sim.poolers[event->a % SIM_POOLERS];
    uint64_t end_us = sim.world->now + event->lasts;
    sim_trace(sim.world, "EVENT %s %u", kinds[event->kind].name, (unsigned)event->a);
    switch ((enum sim_module_event)event->kind) {
    case SIM_M_MOVE:
        send_command(host, HF_CONTROL_MOVE, event->b);
        break;
    case SIM_M_DRAIN:
        send_command(host, HF_CONTROL_DRAIN, event->b);
        break;
    case SIM_M_RESTORE_POINT:
        send_command(host, HF_CONTROL_MARK, 0);
        break;
    case SIM_M_RENEW_KEY:
        send_command(host, HF_CONTROL_RENEW_KEY, 0);
        break;
    case SIM_M_RESTART:
        sim_shutdown_signal(host, SIM_RESTART);
        break;
    case SIM_M_STOP:
        sim_shutdown_signal(host, SIM_STOP);
        break;
    case SIM_M_REBOOT:
        sim_shutdown_signal(host, SIM_REBOOT);
        break;
    case SIM_M_REBOOT_ALL:
        for (unsigned n = 0; n < sim.world->nodes; n++)
            sim_shutdown_signal(&sim.hosts[n], SIM_REBOOT);
        break;
    case SIM_M_CHILDREN_FAIL:
        host->bad_children_us = end_us;
        break;
    case SIM_M_WRITES_FAIL:
        host->bad_disk_us = end_us;
        break;
    case SIM_M_POOLER_DOWN:
        pooler->down_us = end_us;
        break;
    case SIM_M_POOLER_BUSY:
        pooler->busy_us = end_us;
        break;
    case SIM_M_KINDS:
        break;
    }
}

static void on_fault(struct sim_world *world, uint64_t index, uint64_t ends)
{
    if (faults[index].kind < SIM_F_KINDS)
        (ends ? sim_fault_end : sim_fault_start)(world, &faults[index]);
    else if (!ends)
        begin_event(&faults[index]);
}

void sim_modules_fault(struct sim_fault fault)
{
    uint64_t start_us = sim.world->now + fault.at, end_us = start_us + fault.lasts;
    HF_ASSERT(fault_count < sizeof(faults) / sizeof(faults[0]));
    sim_at(sim.world, start_us, SIM_EV_FAULT, 0, 0, fault_count, false);
    sim_at(sim.world, end_us, SIM_EV_FAULT, 0, 0, fault_count, true);
    faults[fault_count++] = fault;
    faults_end_us = end_us > faults_end_us ? end_us : faults_end_us;
}

/* ---- A run ---- */

static void check(bool final)
{
    sim_keys_check(final);
    sim_poolers_check(final);
    sim_shutdown_check(final);
    sim_backups_check();
    for (unsigned c = 1; final && c <= sim.client_count; c++) {
        const struct sim_client *client = &sim.clients[c];
        if (!client->answered && sim.world->node[client->node].incarnation == client->incarnation)
            sim_violation(sim.world, "commands: command %u was never answered", c);
    }
}

/* Runs the checkers once a second. Returns false after a violation. */
static bool pass(uint64_t us)
{
    sim_run(sim.world, sim.world->now + us % SIM_S);
    for (; us >= SIM_S && !sim.world->violation[0]; us -= SIM_S) {
        sim_run(sim.world, sim.world->now + SIM_S);
        check(false);
    }
    return !sim.world->violation[0];
}

static bool is_disturbed(void)
{
    for (unsigned n = 0; n < sim.world->nodes; n++)
        if (sim.hosts[n].signal)
            return true;
    return sim.world->now <= faults_end_us;
}

static bool is_renewing(void)
{
    for (unsigned n = 0; n < sim.world->nodes; n++)
        if (sim.hosts[n].keys.next)
            return true;
    return false;
}

static bool create_cluster(struct sim_world *world, const struct sim_modules_plan *plan)
{
    struct hf_spec *spec = world->spec;
    world->first = sim_bit(world->nodes) - 1;
    for (unsigned n = 0; n < world->nodes; n++) {
        sim_version(world, (uint8_t)n, HF_FORMAT_NEWEST);
        world->node[n].config.prepares = plan->checkpoint_ms != 0;
    }
    if (!sim_bootstrap(world, world->nodes) || !pass(2 * SIM_S))
        return false;
    *spec = hf_core_state(world->node[0].core)->spec;
    for (uint16_t i = 0; i < SIM_DATABASES; i++) {
        sim_spec_instance(spec, i, (const char[]){'p', 'g', (char)('0' + i), '\0'});
        spec->instances[i].ship = HF_SHIP_FOLDER;
        spec->instances[i].stop_timeout_ms = plan->stop_timeout_ms[i];
    }
    spec->cluster.pooler_count = SIM_POOLERS;
    for (unsigned p = 0; p < SIM_POOLERS; p++)
        spec->cluster.poolers[p] =
            (struct hf_pooler_spec){.host = {(char)('a' + p)}, .user = "admin"};
    spec->cluster.shipping =
        (struct hf_shipping_spec){.folder = "/archive", .mark_ms = plan->mark_ms};
    return sim_apply(world, spec) && pass(6 * SIM_S);
}

static void exercise(struct sim_world *world, const struct sim_modules_plan *plan)
{
    sim.flushed_us = world->now + plan->checkpoint_ms * SIM_MS;
    faults_end_us = world->now + plan->ends_us;
    for (unsigned e = 0; e < plan->events; e++)
        sim_modules_fault(plan->event[e]);
    while (is_disturbed())
        if (!pass(SIM_S))
            return;
    sim_heal(world);
    for (unsigned s = 0; s < RENEWAL_MAX_S && is_renewing(); s++)
        (void)pass(SIM_S);
    if (!pass(CALM_S * SIM_S))
        return;
    check(true);
    if (!world->violation[0])
        sim_ends_well(world);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status;
    (void)type;
    (void)walk;
    return remove(path);
}

static bool create_host(struct sim_daemon *host, const char *directory)
{
    char paused[sizeof(host->state_dir) + 8];
    host->n = (uint8_t)(host - sim.hosts);
    host->audit = json_array();
    (void)snprintf(host->state_dir, sizeof(host->state_dir), "%s/%u", directory, host->n);
    (void)snprintf(paused, sizeof(paused), "%s/paused", host->state_dir);
    return mkdir(host->state_dir, 0700) == 0 && mkdir(paused, 0700) == 0;
}

static void run_plan(struct sim_world *world, const void *any)
{
    const struct sim_modules_plan *plan = any;
    char directory[] = "/dev/shm/holdfast-sim-XXXXXX";
    unsigned nodes = plan->nodes;
    sim_world_reset(world, plan->delays, nodes, false);
    sim = (struct sim_cluster){.world = world, .counts = sim.counts};
    faults_end_us = fault_count = 0;
    world->hooks = &sim_host_hooks;
    world->on_fault = on_fault;
    sim_keys_init();
    bool ready = mkdtemp(directory) != NULL;
    for (unsigned n = 0; ready && n < nodes; n++)
        ready = create_host(&sim.hosts[n], directory);
    if (ready && create_cluster(world, plan))
        exercise(world, plan);
    else
        sim_violation(world, "cannot create the cluster");
    for (unsigned n = 0; n < nodes; n++) {
        sim_host_hooks.ended((uint8_t)n);
        json_decref(sim.hosts[n].audit);
    }
    world->hooks = NULL;
    world->on_fault = NULL;
    (void)nftw(directory, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
}

static void describe(struct sim_case *c, void *any)
{
    struct sim_modules_plan *plan = any;
    sim_case_required_line(c, "cluster");
    SIM_CASE_RANGE(c, "nodes", plan->nodes, 2, SIM_HOSTS);
    if (sim_case_list(c, "stop-timeouts-ms", plan->stop_timeout_ms, SIM_DATABASES, SIM_DATABASES,
                      UINT16_MAX) != SIM_DATABASES)
        sim_case_error(c, "'stop-timeouts-ms' needs %u numbers", SIM_DATABASES);
    SIM_CASE_FIELD(c, "restore-points-every-ms", plan->mark_ms);
    SIM_CASE_FIELD(c, "checkpoint-ms", plan->checkpoint_ms);
    plan->events =
        sim_case_events(c, plan->event, plan->events, SIM_COUNT(plan->event), kinds, SIM_M_KINDS);
    sim_case_required_line(c, "end");
    SIM_CASE_FIELD(c, "at-us", plan->ends_us);
}

const struct sim_generator sim_modules_generator = {"modules", sizeof(struct sim_modules_plan),
                                                    offsetof(struct sim_modules_plan, delays),
                                                    describe, run_plan};
