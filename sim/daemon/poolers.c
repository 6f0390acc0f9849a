/* poolers.c - models PgBouncer and holdfast-pooler, and checks the poolers module. */
#include "core/case.h"
#include "host.h"

#define EXCUSE_US (40 * SIM_S) /* a failed attempt can affect a stop this much later */
#define PAUSED_MAX_S 20U

static json_t *obstacle(const char *code)
{
    return json_pack("[{s:s, s:s, s:s}]", "code", code, "weight", "obstacle", "text", code);
}

static json_t *serve(const json_t *input, const json_t *entry, uint16_t i)
{
    const char *label = hf_json_text(entry, "label");
    struct sim_pooler *pooler = &sim.poolers[label[0] - 'a'];
    bool pause = hf_json_is(input, "do", "pause"), held = hf_json_bool(entry, "held");
    if (sim.world->now < pooler->down_us)
        return json_pack("{s:s, s:o}", "label", label, "findings", obstacle("unreachable"));
    /* As in the real program, a pause that no record explains belongs to an administrator. */
    json_t *by_hand = pooler->paused[i] && !held ? json_pack("[s]", "db") : json_array();
    if (held && !json_array_size(json_object_get(entry, "by_hand")) &&
        (pause || hf_json_is(input, "do", "release"))) {
        sim_trace(sim.world, "%s: %s pg%u on pooler %s", sim.current->host.node.name,
                  pause ? "PAUSE" : "RESUME", i, label);
        pooler->paused[i] = pause;
        pooler->paused_s[i] = 0;
    }
    bool busy = pause && sim.world->now < pooler->busy_us;
    return json_pack("{s:s, s:b, s:i, s:o, s:o*}", "label", label, "reached", true, "leads", 1,
                     "by_hand", by_hand, "findings", busy ? obstacle("long-transaction") : NULL);
}

static void print_answers(struct hf_task *task)
{
    char text[1024] = "";
    (void)json_dumpb(task->options.input, text, sizeof(text) - 1, 0);
    sim_task_exit(task, 0, text);
}

void sim_pooler_program(struct hf_task *task)
{
    json_auto_t *input = task->options.input;
    const json_t *poolers = json_object_get(input, "poolers");
    const char *name = hf_json_text(json_array_get(json_object_get(input, "instances"), 0), "name");
    uint16_t i = hf_spec_find_instance(sim.world->spec, name);
    if (json_object_get(input, "file"))
        (void)json_dump_file(json_object_get(input, "note"), hf_json_text(input, "file"), 0);
    task->options.input = json_array(); /* now holds the answers */
    for (size_t p = 0; p < json_array_size(poolers); p++)
        (void)json_array_append_new(task->options.input,
                                    serve(input, json_array_get(poolers, p), i));
    sim_task_after(task, sim_child_delay(task->host), print_answers);
}

static bool is_recent(uint64_t fault_end_us)
{
    return fault_end_us && sim.world->now < fault_end_us + EXCUSE_US;
}

static bool is_impaired(const struct sim_daemon *host, const struct sim_pooler *pooler)
{
    return is_recent(host->bad_children_us) || is_recent(host->child_timeout_us) ||
           is_recent(pooler->down_us);
}

void sim_poolers_stop_requested(struct sim_daemon *host, uint16_t i)
{
    const struct hf_instance_state *state = &hf_core_state(host->host.core)->instances[i];
    host->stop_requested_us[i] = sim.world->now;
    host->stop_is_planned[i] = sim_host_is_member(host) && state->goal == HF_GOAL_STOP &&
                               state->target != HF_NODE_NONE &&
                               !hf_reason_is_failure(state->reason.code) &&
                               sim.world->node[host->n].real[i].seen_phase == HF_ONLINE;
}

/* With quorum, a planned stop starts only when the poolers are paused, or after half of its
 * timeout. */
void sim_poolers_check_stop(const struct sim_daemon *host, uint16_t i)
{
    uint64_t waited_ms = (sim.world->now - host->stop_requested_us[i]) / SIM_MS + 2; /* rounding */
    if (!host->stop_is_planned[i] || !sim_host_is_member(host) ||
        waited_ms >= host->stops[i].deadline_ms / 2)
        return;
    for (unsigned p = 0; p < SIM_POOLERS; p++)
        if (!sim.poolers[p].paused[i] && !is_impaired(host, &sim.poolers[p]))
            sim_violation(sim.world, "poolers: %s stops pg%u while pooler %c is not paused",
                          host->host.node.name, i, 'a' + p);
    sim.counts.paused_stops += sim.poolers[0].paused[i];
}

/* No pooler stays paused while its instance is online, and none is paused at the end. */
void sim_poolers_check(bool final)
{
    const struct hf_state *state = sim_state_of(sim.world);
    bool complete = true; /* a missing node might have the only record */
    for (unsigned n = 0; n < sim.world->nodes; n++)
        complete &= sim_host_is_member(&sim.hosts[n]);
    for (unsigned p = 0; state && p < SIM_POOLERS; p++) {
        struct sim_pooler *pooler = &sim.poolers[p];
        for (unsigned i = 0; i < SIM_DATABASES; i++) {
            const struct hf_instance_state *instance = &state->instances[i];
            bool due = complete && instance->phase == HF_ONLINE &&
                       !is_impaired(&sim.hosts[instance->owner], pooler);
            if (pooler->paused[i] && (final || (due && ++pooler->paused_s[i] > PAUSED_MAX_S)))
                sim_violation(sim.world, "poolers: pg%u stays paused on pooler %c", i, 'a' + p);
        }
    }
}
