/*
 * monitor.c - checks in advance that this node could pause and resume the poolers.
 *
 * Each node checks once a minute, after a configuration change, before a patch run, and more often
 * while there is a problem. Changed results go to all nodes for `status`. The check also restores
 * server_login_retry, whichever node lowered it.
 */
#include <string.h>

#include "daemon/modules/poolers/internal.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

#define WATCH_MS 5000u
#define EVERY_MS 60000u
#define PROBLEM_MS 5000u
#define PROBLEMS_MAX 32u

static void publish(struct hf_poolers *poolers, json_t *problems)
{
    const json_t *previous = poolers->problems[hf_core_self(poolers->host->core)];
    if ((json_array_size(problems) || json_array_size(previous)) && !json_equal(problems, previous))
        (void)hf_poolers_send(poolers, json_pack("{s:O}", "troubles", problems));
    json_decref(problems);
}

/* A patch run moves instances at unknown times, so session pooling is an obstacle too. */
static const json_t *obstacle_to_run(const json_t *answers)
{
    const json_t *obstacle = hf_pause_obstacle(answers);
    for (size_t a = 0; a < json_array_size(answers); a++) {
        const json_t *findings = json_object_get(json_array_get(answers, a), "findings");
        for (size_t f = 0; !obstacle && f < json_array_size(findings); f++)
            if (hf_json_is(json_array_get(findings, f), "code", "session"))
                obstacle = json_array_get(findings, f);
    }
    return obstacle;
}

static void answer_all(struct hf_poolers *poolers, json_t **waiting, const json_t *obstacle)
{
    const char *self =
        hf_name_node(&hf_poolers_state(poolers)->spec, hf_core_self(poolers->host->core));
    json_t *all = *waiting;
    *waiting = NULL;
    for (size_t k = 0; k < json_array_size(all); k++) {
        const json_t *one = json_array_get(all, k);
        hf_poolers_answer(poolers, self, (uint8_t)json_integer_value(json_array_get(one, 0)),
                          (uint64_t)json_integer_value(json_array_get(one, 1)), false, obstacle);
    }
    json_decref(all);
}

/* Findings of weight "warning" concern deliberate settings. Only `validate` shows them. */
static void watched(void *user, const json_t *answers)
{
    struct hf_poolers *poolers = user;
    json_t *problems = json_array();
    for (size_t a = 0; a < json_array_size(answers); a++) {
        const json_t *findings = json_object_get(json_array_get(answers, a), "findings");
        for (size_t f = 0; f < json_array_size(findings); f++) {
            json_t *finding = json_array_get(findings, f);
            bool maybe_ours = poolers->records_stored != poolers->records_checked &&
                              hf_json_is(finding, "code", "by-hand");
            if (!hf_json_is(finding, "weight", "warning") && !maybe_ours &&
                json_array_size(problems) < PROBLEMS_MAX)
                (void)json_array_append(problems, finding);
        }
    }
    uint64_t next_ms =
        hf_host_now_ms(poolers->host) + (json_array_size(problems) ? PROBLEM_MS : EVERY_MS);
    poolers->watch_ms = next_ms < poolers->watch_ms ? next_ms : poolers->watch_ms;
    publish(poolers, problems);
    answer_all(poolers, &poolers->wait_now, obstacle_to_run(answers));
}

static void watch(struct hf_poolers *poolers)
{
    json_t *task = hf_pooler_watch_task(&hf_poolers_state(poolers)->spec, WATCH_MS);
    json_t *instances = json_object_get(task, "instances");
    bool lent = hf_poolers_left_ms(poolers, poolers->fast_retry_ms) > 0;
    for (const struct hf_pooler_target *target = poolers->targets; target; target = target->next)
        for (size_t i = 0; hf_pause_needs_resume(target->record) && i < json_array_size(instances);
             i++)
            if (hf_json_is(json_array_get(instances, i), "name", target->name))
                (void)json_object_set_new(json_array_get(instances, i), "held", json_true());
    (void)json_object_set_new(task, "give_back", json_boolean(!lent));
    poolers->records_checked = poolers->records_stored;
    poolers->wait_now = poolers->wait_next;
    poolers->wait_next = NULL;
    poolers->watch_ms = lent ? poolers->fast_retry_ms : UINT64_MAX;
    hf_pooler_run(poolers, &poolers->watch, task, watched, poolers);
}

void hf_pooler_monitor_tick(struct hf_poolers *poolers)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    bool changed = state->config_version != poolers->watch_version;
    bool member = hf_core_condition(poolers->host->core) == HF_CORE_MEMBER;
    if (poolers->wait_next && (!member || !state->spec.cluster.pooler_count))
        answer_all(poolers, &poolers->wait_next, NULL);
    if (poolers->watch.task || !member)
        return;
    poolers->watch_version = state->config_version;
    if (state->spec.cluster.pooler_count &&
        (changed || poolers->wait_next || hf_poolers_left_ms(poolers, poolers->watch_ms) == 0))
        watch(poolers);
    else if (!state->spec.cluster.pooler_count && changed)
        publish(poolers, json_array());
}

void hf_pooler_monitor_requested(struct hf_poolers *poolers, uint8_t node, const json_t *message)
{
    if (!poolers->wait_next)
        poolers->wait_next = json_array();
    (void)json_array_append_new(poolers->wait_next,
                                json_pack("[i, O]", node, json_object_get(message, "ask")));
    hf_pooler_monitor_tick(poolers);
}

void hf_pooler_monitor_members(struct hf_poolers *poolers)
{
    json_t *own = poolers->problems[hf_core_self(poolers->host->core)];
    if (json_array_size(own))
        (void)hf_poolers_send(poolers, json_pack("{s:O}", "troubles", own));
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (poolers->host->members >> n & 1)
            continue;
        json_decref(poolers->problems[n]);
        poolers->problems[n] = NULL;
    }
}

/* Returns the set of nodes that report this problem. */
static uint64_t who_found(const struct hf_poolers *poolers, const json_t *problem)
{
    uint64_t nodes = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        for (size_t t = 0; t < json_array_size(poolers->problems[n]); t++)
            if (json_equal(json_array_get(poolers->problems[n], t), problem))
                nodes |= UINT64_C(1) << n;
    return nodes;
}

static void warn(const struct hf_poolers *poolers, json_t *warnings, const json_t *problem,
                 uint64_t nodes)
{
    struct hf_strbuf HF_STRBUF_CLEANUP who;
    hf_strbuf_init(&who);
    for (; nodes; nodes &= nodes - 1)
        hf_strbuf_addf(
            &who, "%s%s", who.length ? ", " : "",
            hf_name_node(&hf_poolers_state(poolers)->spec, (uint8_t)__builtin_ctzll(nodes)));
    bool paused = hf_json_is(problem, "code", "by-hand");
    json_t *warning = hf_warning(warnings, paused ? HF_WARNING_POOLER_PAUSED : HF_WARNING_POOLER,
                                 "%s (reported by %s)", hf_json_text(problem, "text"), who.data);
    hf_warning_hint(warning, hf_json_text(problem, "hint"));
    (void)json_object_set(warning, "finding", json_object_get(problem, "code"));
}

void hf_poolers_warn(struct hf_host *host, json_t *warnings)
{
    const struct hf_poolers *poolers = HF_STATE(host, poolers);
    for (const struct hf_pooler_target *target = poolers->targets; target; target = target->next) {
        const json_t *owed = json_object_get(target->record, "owed");
        if (!owed)
            continue;
        json_t *warning = hf_warning(warnings, HF_WARNING_POOLER_PAUSED,
                                     "clients of %s might still be paused: %s", target->name,
                                     hf_json_text(owed, "text"));
        (void)json_object_set_new(warning, "instance", json_string(target->name));
        hf_warning_hint(warning, "Holdfast keeps retrying. To release the clients now, run RESUME "
                                 "DATABASE in the pooler's admin console.");
    }
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        for (size_t t = 0; t < json_array_size(poolers->problems[n]); t++) {
            const json_t *problem = json_array_get(poolers->problems[n], t);
            uint64_t nodes = who_found(poolers, problem);
            if ((unsigned)__builtin_ctzll(nodes) == n)
                warn(poolers, warnings, problem, nodes);
        }
}
