/* tolerance.c - runs the planner when the cluster has changed, and keeps its answer. */
#include "daemon/modules/tolerance/tolerance.h"

#include "base/clock.h"
#include "core/codec.h"
#include "daemon/modules/witness/witness.h"
#include "daemon/status/remedy.h"
#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"

#define STEADY_MS 2000U
#define TIMEOUT_MS 120000U
#define SOON_MS 30000U   /* after a negative answer, or a change of demand */
#define AGAIN_MS 600000U /* for changes that the state does not show */
#define REST_FACTOR 9U   /* planning takes at most a tenth of the time */

/* A layout is a hash of the configuration, nodes and placement. */
struct hf_tolerance {
    struct hf_host *host;
    struct hf_task *program;
    json_t *answer; /* {"ok","text"}; the text is empty if a failure is tolerated */
    uint64_t seen_layout, planned_layout, answer_layout;
    uint64_t planned_demand; /* hash of the measured demand and capacity */
    uint64_t successors;     /* hash of which primaries have one */
    uint64_t seen_ms, started_ms, ended_ms;
    bool explained; /* a more specific warning was present at the last check */
};

/* Returns 0 if there is nothing to plan. */
static uint64_t layout_of(struct hf_host *host)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t nodes = hf_spec_nodes(&state->spec);
    uint64_t hash = hf_hash(0, &state->config_version, sizeof(state->config_version));
    if (hf_core_condition(host->core) != HF_CORE_MEMBER || !(nodes & (nodes - 1)) ||
        !state->instance_end)
        return 0;
    hash = hf_hash(hash, &(bool){hf_witness_is_voting(host)}, sizeof(bool));
    for (unsigned n = 0; n < state->node_end; n++) {
        const bool node[] = {state->nodes[n].up, state->nodes[n].drained,
                             state->nodes[n].quarantined, state->nodes[n].watchdog};
        hash = hf_hash(hash, node, sizeof(node));
    }
    for (unsigned i = 0; i < state->instance_end; i++) {
        const struct hf_instance_state *now = &state->instances[i];
        const uint8_t instance[] = {now->owner, now->phase, now->wanted, now->copy.lead,
                                    hf_spec_is_member(&state->spec.instances[i]) &&
                                        now->copy.stand == HF_STAND_SAFE};
        hash = hf_hash(hash, instance, sizeof(instance));
    }
    return hash | 1;
}

static uint64_t successors_of(struct hf_host *host)
{
    struct hf_status_input input;
    uint64_t hash = 0;
    hf_modules_describe(host, &input);
    for (uint16_t i = 0; i < input.state->instance_end; i++) {
        if (!hf_spec_is_group(&input.state->spec.instances[i]))
            continue;
        const struct hf_assessment a = hf_status_assess(&input, i);
        bool has_one = a.successor != HF_INSTANCE_NONE && hf_successor_is_reachable(&a);
        hash = hf_hash(hash, &has_one, sizeof(has_one));
    }
    return hash;
}

static uint64_t measurements_of(const struct hf_state *state)
{
    uint64_t hash = 0;
    for (unsigned n = 0; n < state->node_end; n++)
        hash = hf_hash(hash, state->nodes[n].measured, sizeof(state->nodes[n].measured));
    for (unsigned i = 0; i < state->instance_end; i++)
        hash = hf_hash(hash, state->instances[i].measured, sizeof(state->instances[i].measured));
    return hash;
}

/* Returns "" if a failure is tolerated. */
static const char *problem_of(const struct hf_tolerance *tolerance)
{
    const char *text = json_string_value(json_object_get(tolerance->answer, "text"));
    return text ? text : "holdfast-alert did not return a result";
}

static void ended(void *user, int status, const char *output)
{
    struct hf_tolerance *tolerance = user;
    json_decref(tolerance->answer);
    tolerance->answer = hf_task_json(status, output);
    tolerance->answer_layout = tolerance->planned_layout;
    tolerance->ended_ms = hf_boottime_ms();
}

static void on_tick(struct hf_host *host)
{
    struct hf_tolerance *tolerance = HF_STATE(host, tolerance);
    uint64_t layout = layout_of(host);
    uint64_t now_ms = hf_boottime_ms();
    uint64_t demand = measurements_of(hf_core_state(host->core));
    uint64_t successors = layout ? successors_of(host) : 0;
    if (layout != tolerance->seen_layout || successors != tolerance->successors) {
        tolerance->successors = successors;
        tolerance->seen_layout = layout;
        tolerance->seen_ms = now_ms;
        tolerance->planned_layout = tolerance->answer_layout = 0;
    }
    bool soon = demand != tolerance->planned_demand || problem_of(tolerance)[0];
    bool due = layout != tolerance->answer_layout ||
               now_ms >= tolerance->ended_ms + (soon ? SOON_MS : AGAIN_MS);
    if (!layout || !due || tolerance->program || now_ms < tolerance->seen_ms + STEADY_MS ||
        now_ms < tolerance->ended_ms + REST_FACTOR * (tolerance->ended_ms - tolerance->started_ms))
        return;
    tolerance->planned_layout = layout;
    tolerance->planned_demand = demand;
    tolerance->started_ms = now_ms;
    hf_host_run(host, &tolerance->program,
                &(struct hf_task_options){.argv = HF_ARGV("holdfast-alert", "plan"),
                                          .input = json_pack("{s:s}", "socket", host->socket_path),
                                          .timeout_ms = TIMEOUT_MS,
                                          .done = ended,
                                          .user = tolerance});
}

bool hf_tolerance_pending(struct hf_host *host)
{
    struct hf_tolerance *tolerance = HF_STATE(host, tolerance);
    uint64_t layout = layout_of(host);
    return layout && layout != tolerance->answer_layout;
}

static void on_warn(struct hf_host *host, json_t *warnings)
{
    struct hf_tolerance *tolerance = HF_STATE(host, tolerance);
    bool explained = hf_warnings_have(warnings, HF_WARNING_LAST_VOTE, NULL) ||
                     hf_warnings_have(warnings, HF_WARNING_NO_NEXT, NULL) ||
                     hf_warnings_have(warnings, HF_WARNING_WOULD_NOT_START, NULL) ||
                     hf_warnings_have(warnings, HF_WARNING_DATA_ELSEWHERE, NULL);
    for (size_t w = 0; w < json_array_size(warnings); w++) /* the first copy of a new instance */
        explained |= hf_json_bool(json_array_get(warnings, w), "expected");
    if (tolerance->explained && !explained) /* the answer predates the repair */
        tolerance->planned_layout = tolerance->answer_layout = 0;
    tolerance->explained = explained;
    const char *problem = problem_of(tolerance);
    if (!problem[0] || !layout_of(host) || hf_tolerance_pending(host) || explained)
        return;
    hf_warning_hint(hf_warning(warnings, HF_WARNING_NOT_CARRIED, "%s one more node failure: %s",
                               hf_json_bool(tolerance->answer, "ok")
                                   ? "the cluster would not tolerate"
                                   : "cannot determine whether the cluster would tolerate",
                               problem),
                    "To see the effect of each failure and possible fixes, run: holdfast plan");
}

static void on_close(struct hf_host *host)
{
    struct hf_tolerance *tolerance = HF_STATE(host, tolerance);
    json_decref(tolerance->answer);
}

const struct hf_module hf_tolerance_module = {
    .size = sizeof(struct hf_tolerance),
    .close = on_close,
    .tick = on_tick,
    .warn = on_warn,
};
