/*
 * moves.c - refuses a switchover to a member whose certificate clients reject.
 *
 * The reports of the certificates arrive a few seconds after a node has joined or a server has
 * started, and a switchover is possible sooner. A move therefore waits for them, up to WAIT_S.
 */
#include "daemon/modules/certificates/moves.h"

#include "base/json.h"
#include "core/lacks.h"
#include "daemon/modules/certificates/policy.h"
#include "daemon/words/reply.h"

#define WAIT_S 8U

/* The member that the command would switch over to, or HF_INSTANCE_NONE if it needs no check. */
static uint16_t target_of(struct hf_host *host, const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    bool promotes = request->verb == HF_CONTROL_PROMOTE && !request->failover;
    if ((request->verb != HF_CONTROL_MOVE && !promotes) || request->force ||
        hf_core_condition(host->core) != HF_CORE_MEMBER)
        return HF_INSTANCE_NONE;
    uint16_t i = hf_spec_find_instance(&state->spec, request->instance);
    if (i == HF_INSTANCE_NONE || !hf_copy_is_replicated(state, i))
        return HF_INSTANCE_NONE;
    uint16_t leader = hf_copy_leader(state, i);
    const struct hf_instance_state *lead = &state->instances[leader];
    if (lead->phase != HF_ONLINE || (promotes && lead->copy.role != HF_COPY_PRIMARY))
        return HF_INSTANCE_NONE;
    if (!promotes) {
        uint8_t node = request->node[0] ? hf_spec_find_node(&state->spec, request->node)
                                        : hf_core_next(host->core, hf_copy_root(state, i));
        i = node == HF_NODE_NONE ? HF_INSTANCE_NONE : hf_copy_member_on(state, i, node);
    }
    return i != HF_INSTANCE_NONE && i != leader && state->instances[i].phase == HF_ONLINE &&
                   hf_spec_is_member(&state->spec.instances[i])
               ? i
               : HF_INSTANCE_NONE;
}

/* Clients accept the certificates that the cluster issues, so a move does not wait for those. A
 * third member's report matters only if another member lacks the target's authority. */
static bool lacks_report(struct hf_host *host, const json_t *minimums, uint16_t target)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_tls_spec *tls = hf_spec_tls(&state->spec, &state->spec.instances[target]);
    struct hf_tls_view view = hf_tls_members_of(host, minimums, target).view;
    const json_t *report = hf_tls_report_of(host, target);
    bool has_files = tls->certificate[0] || tls->ca[0];
    for (unsigned k = 0; k < view.count; k++)
        has_files |= json_object_get(view.reports[k], "file") != NULL;
    if (!has_files || !report || !view.primary)
        return has_files;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned online = 0;
    for (unsigned k = 1, count = hf_copy_members(state, target, members); k < count; k++)
        online += state->instances[members[k]].phase == HF_ONLINE;
    return view.count < online && hf_tls_find_distrust(&view, report) < view.count;
}

/* The core has the verdict of the target's own node, which outlasts the loss of other reports. */
static json_t *refusal_for(struct hf_host *host, const json_t *minimums, uint16_t target)
{
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_tls_view view = hf_tls_members_of(host, minimums, target).view;
    const json_t *report = hf_tls_report_of(host, target);
    bool untrusted = hf_lacks_trust(host->core, target);
    if (report && view.primary)
        untrusted = hf_tls_is_untrusted(&view, report, untrusted);
    if (!untrusted)
        return NULL;
    return hf_control_errorf("certificate-rejected",
                             "Fix the certificate first; `holdfast status` names the cause. With "
                             "--force, clients that verify the server cannot connect.",
                             "cannot move %s: clients reject the certificate on %s",
                             state->spec.instances[hf_copy_root(state, target)].name,
                             state->spec.nodes[state->instances[target].owner].name);
}

bool hf_tls_moves_intercept(struct hf_host *host, struct hf_tls_moves *moves,
                            const json_t *minimums, uint64_t connection, const json_t *json,
                            const struct hf_control_request *request)
{
    uint16_t target = target_of(host, request);
    if (target == HF_INSTANCE_NONE)
        return false;
    json_t *refusal = refusal_for(host, minimums, target);
    if (refusal) {
        hf_host_answer(host, connection, refusal);
        return true;
    }
    unsigned w = 0;
    while (w < HF_COMMANDS_MAX && moves->waiting[w].command)
        w++;
    if (w == HF_COMMANDS_MAX || !lacks_report(host, minimums, target))
        return false;
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t leader = hf_copy_leader(state, target);
    moves->waiting[w] = (struct hf_tls_move){.command = json_deep_copy(json),
                                             .connection = connection,
                                             .generation = state->instances[leader].generation,
                                             .leader = leader};
    return moves->waiting[w].command != NULL;
}

/* A delayed move must not stop a primary that has just taken over. */
static bool has_same_primary(const struct hf_state *state, const struct hf_tls_move *move)
{
    const struct hf_instance_state *lead = &state->instances[move->leader];
    return state->spec.instances[move->leader].name[0] && lead->phase == HF_ONLINE &&
           lead->generation == move->generation &&
           hf_copy_leader(state, move->leader) == move->leader;
}

static void resume(struct hf_host *host, struct hf_tls_move *move, const json_t *minimums)
{
    struct hf_control_request request;
    struct hf_error error;
    json_t *refusal = NULL;
    uint16_t target = hf_control_parse(move->command, &request, &error) == 0
                          ? target_of(host, &request)
                          : HF_INSTANCE_NONE;
    if (!has_same_primary(hf_core_state(host->core), move)) {
        refusal = hf_control_moved_meanwhile(hf_json_text(move->command, "instance"));
    } else if (target != HF_INSTANCE_NONE) {
        refusal = refusal_for(host, minimums, target);
        if (!refusal && lacks_report(host, minimums, target) && ++move->seconds < WAIT_S)
            return;
    }
    json_auto_t *command = move->command;
    move->command = NULL;
    if (refusal)
        hf_host_answer(host, move->connection, refusal);
    else
        hf_modules_command(host, &hf_certificates_module, move->connection, command);
}

void hf_tls_moves_tick(struct hf_host *host, struct hf_tls_moves *moves, const json_t *minimums)
{
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++) {
        if (moves->waiting[w].command)
            resume(host, &moves->waiting[w], minimums);
    }
}

/* The move still runs if the client disconnects. */
void hf_tls_moves_hangup(struct hf_tls_moves *moves, uint64_t connection)
{
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++) {
        if (moves->waiting[w].command && moves->waiting[w].connection == connection)
            (void)json_object_del(moves->waiting[w].command, "follow");
    }
}

void hf_tls_moves_close(struct hf_tls_moves *moves)
{
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++)
        json_decref(moves->waiting[w].command);
}
