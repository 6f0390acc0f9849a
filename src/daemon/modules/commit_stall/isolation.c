/*
 * isolation.c - keeps an isolated MariaDB primary from acknowledging commits after a KILL.
 *
 * KILL ends the wait for the replica, and the whole commit group reports success. A member of the
 * cluster records that, and the replica loses its vote. An isolated node cannot, so its server is
 * suspended with SIGSTOP until its data reaches the replica again, or a message has made a round
 * trip through a ring with quorum. Otherwise the server is killed without running again.
 *
 * Failure mode: holdfastd crashes meanwhile -> the server counts as hung. holdfastd hangs -> the
 * server keeps running.
 */
#include "daemon/modules/commit_stall/isolation.h"

#include <signal.h>

#include "core/maintenance.h"
#include "core/replication/rule.h"
#include "daemon/module/system.h"

#define REVIEW_MS 100U

static bool is_primary_here(const struct hf_host *host, uint16_t i)
{
    const struct hf_instance_state *one = &hf_core_state(host->core)->instances[i];
    return one->owner == hf_core_self(host->core) && one->copy.role == HF_COPY_PRIMARY;
}

static bool is_member(const struct hf_host *host)
{
    return hf_core_condition(host->core) == HF_CORE_MEMBER;
}

static void ask(struct hf_isolation *isolation)
{
    if (is_member(isolation->host))
        (void)hf_message_send(isolation->host, &hf_commit_stall_module,
                              json_pack("{s:I}", "question", (json_int_t)isolation->question));
}

static void resume(struct hf_isolation *isolation, uint16_t i)
{
    if (isolation->of[i].suspended && hf_host_signal_server(isolation->host, i, SIGCONT) == 0)
        hf_log("%s: the server is resumed",
               hf_core_state(isolation->host->core)->spec.instances[i].name);
    isolation->of[i] = (struct hf_isolated){0};
}

static void suspend(struct hf_isolation *isolation, uint16_t i)
{
    if (isolation->of[i].suspended || hf_host_signal_server(isolation->host, i, SIGSTOP) < 0)
        return;
    isolation->of[i].suspended = true;
    hf_log_warning("%s: neither the replica nor the cluster responds; the server is suspended, so "
                   "that KILL cannot acknowledge waiting commits",
                   hf_core_state(isolation->host->core)->spec.instances[i].name);
}

static void review(void *user)
{
    struct hf_isolation *isolation = user;
    bool any = false;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (isolation->of[i].undelivered && !is_member(isolation->host))
            suspend(isolation, i);
        any |= isolation->of[i].at_risk;
    }
    if (!any)
        return;
    ask(isolation);
    hf_host_timer(isolation->host, review, isolation, REVIEW_MS);
}

/* The number of the replica that could replace the primary, or 0. */
static unsigned voter_of(const struct hf_state *state, uint16_t i)
{
    uint8_t voters = hf_rule_for_elections(state, i).members;
    return voters ? (unsigned)__builtin_ctz(voters) : 0;
}

bool hf_isolation_observe(struct hf_isolation *isolation, uint16_t i,
                          const struct hf_driver_copies *copies)
{
    const struct hf_state *state = hf_core_state(isolation->host->core);
    struct hf_isolated *one = &isolation->of[i];
    if (!(hf_engine(state->spec.instances[i].engine.type)->is & HF_KILL_COMMITS) ||
        !hf_copy_is_replicated(state, i) || !is_primary_here(isolation->host, i) ||
        hf_in_maintenance(state, i) || isolation->exiting)
        return false;
    unsigned k = voter_of(state, i);
    if (!k || (copies->said & HF_SAID_ATTACHED(k) && !(copies->said & HF_SAID_UNDELIVERED))) {
        resume(isolation, i);
    } else if (!one->suspended) {
        one->undelivered = copies->said & HF_SAID_UNDELIVERED;
        one->at_risk =
            one->undelivered || copies->held || copies->said & (HF_SAID_SILENT(k) | HF_SAID_DEFIED);
    }
    if (!one->at_risk || one->suspended)
        return false;
    isolation->question += !isolation->unanswered;
    isolation->unanswered = true;
    ask(isolation);
    hf_host_timer(isolation->host, review, isolation, REVIEW_MS);
    return true;
}

/* If only the replica's node is silent, it has probably failed, and reads need not pause. */
void hf_isolation_pinged(struct hf_isolation *isolation, uint64_t answered)
{
    const struct hf_state *state = hf_core_state(isolation->host->core);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        uint16_t members[HF_MEMBERS_MAX];
        if (!isolation->of[i].at_risk || voter_of(state, i) >= hf_copy_members(state, i, members))
            continue;
        uint8_t replica = state->instances[members[voter_of(state, i)]].owner;
        if (!answered ||
            (isolation->of[i].undelivered && replica < HF_NODES_MAX && answered >> replica & 1))
            suspend(isolation, i);
    }
}

void hf_isolation_message(struct hf_isolation *isolation, unsigned node, const json_t *json)
{
    if (node != hf_core_self(isolation->host->core) || !is_member(isolation->host) ||
        hf_json_uint(json, "question") != isolation->question)
        return;
    isolation->unanswered = false;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (isolation->of[i].at_risk && is_primary_here(isolation->host, i))
            resume(isolation, i);
    }
}

/* Only a planned stop needs a running server. */
void hf_isolation_action(struct hf_isolation *isolation, const struct hf_action *action)
{
    uint16_t i = action->instance;
    if (action->type != HF_ACTION_STEP ||
        (!hf_action_stops_server(action) && action->step != HF_STEP_ENGINE_START))
        return;
    if (action->step == HF_STEP_ENGINE_STOP && is_member(isolation->host) &&
        is_primary_here(isolation->host, i))
        resume(isolation, i);
    isolation->of[i] = (struct hf_isolated){0};
}

void hf_isolation_terminate(struct hf_isolation *isolation)
{
    isolation->exiting = true;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        resume(isolation, i);
}
