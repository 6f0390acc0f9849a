/* evidence.c - adds the statistics and health checks to the core's evidence, and has it assessed.
 */
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

/* From modules/port_check. One answer is enough. */
static bool is_port_silent(const struct hf_status_input *input, uint16_t i)
{
    bool silent = false;
    for (uint8_t n = 0; n < input->state->node_end; n++) {
        const json_t *report = input->state->nodes[n].up ? hf_status_notes_of(input, n) : NULL;
        const json_t *answers = json_object_get(json_object_get(report, "port_answers"),
                                                input->state->spec.instances[i].name);
        if (json_is_true(answers))
            return false;
        silent |= json_is_false(answers);
    }
    return silent;
}

bool hf_status_is_unusable(const struct hf_status_input *input, uint16_t i)
{
    if (!hf_status_current(input)) /* only this node's own health check is recent */
        return hf_status_failsafe_here(input, i) && hf_health_stops_clients(input, i);
    return hf_health_stops_clients(input, i) || hf_condition_is_recovery(input, i) ||
           hf_address_is_lost(input, i);
}

static struct hf_member_evidence describe(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *one = &input->state->instances[i];
    bool runs = one->phase == HF_ONLINE && !hf_member_is_down(input->state, i);
    struct hf_member_evidence own = {.runs = runs && one->wanted,
                                     .seen = runs,
                                     .faulty = hf_health_is_faulty(input, i),
                                     .unusable = hf_status_is_unusable(input, i)};
    if (one->copy.role == HF_COPY_NONE || one->copy.role == HF_COPY_GROUP)
        return own;
    const json_t *now = hf_copies_now(input, i), *last = hf_copies_last(input, i);
    own.said = hf_json_uint(now, "said") |
               (hf_json_bool(now, "replay_paused") ? HF_SAID_REPLAY_PAUSED : 0);
    struct hf_finding start = hf_copies_start_progress(input, i);
    own.blocked = start.code == HF_FINDING_START_BLOCKED;
    own.advances = start.text[0] && !own.blocked && start.code != HF_FINDING_CONNECTING;
    own.measured = now != NULL;
    own.streams = hf_copies_streaming(input, i);
    own.catches_up = hf_copies_catching_up(input, i) || hf_copies_applies_first(input, i);
    own.unanswered = hf_json_uint(now, "unanswered_ms") != 0;
    own.unpromotable = hf_remedy_obstacle(input, i) != NULL;
    own.locked_out = hf_health_is_locked_out(input, i);
    own.apply_fails = hf_json_bool(now, "apply_fails");
    own.unreached = (uint8_t)hf_json_uint(now, "unreached");
    own.port_silent = one->copy.role == HF_COPY_PRIMARY && is_port_silent(input, i);
    own.position = hf_json_uint(last, "position");
    own.received = hf_json_uint(last, "received");
    own.heard_ms = hf_json_uint(last, "heard_ms");
    return own;
}

struct hf_assessment hf_status_assess(const struct hf_status_input *input, uint16_t instance)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX];
    uint8_t node = state->instances[hf_copy_leader(state, instance)].owner;
    struct hf_evidence evidence = {.wall_ms = input->wall_ms,
                                   .paused = node < HF_NODES_MAX && input->awaits_ms[node],
                                   .outdated = input->outdated,
                                   .unrecorded = input->view.unrecorded};
    for (unsigned k = 0, count = hf_copy_members(state, instance, members); k < count; k++)
        evidence.of[k] = describe(input, members[k]);
    if (input->core)
        hf_evidence_collect(input->core, instance, &evidence);
    return hf_assess(state, instance, &evidence);
}
