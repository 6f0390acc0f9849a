/*
 * isolation.c - keeps an isolated MariaDB primary from acknowledging commits after a KILL.
 *
 * KILL ends the wait for the replica, and the whole commit group reports success. A member of the
 * cluster records that, and the replica loses its vote. An isolated node cannot, so its server is
 * suspended with SIGSTOP until a message has made a round trip through a ring with quorum. If the
 * node has lost quorum or the primary was replaced, the server is killed without running again.
 *
 * Failure mode: holdfastd crashes meanwhile -> the server counts as hung.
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

/* The replica then proves that no election has begun. */
static bool is_in_failsafe_mode(const struct hf_host *host, uint16_t i)
{
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    return here.proved_alone;
}

static void ask(struct hf_isolation *isolation)
{
    if (is_member(isolation->host))
        (void)hf_message_send(isolation->host, &hf_commit_stall_module,
                              json_pack("{s:I}", "question", (json_int_t)isolation->question));
}

static void resume(struct hf_isolation *isolation, uint16_t i)
{
    if (isolation->suspended[i] && hf_host_signal_server(isolation->host, i, SIGCONT) == 0)
        hf_log("%s: the server is resumed",
               hf_core_state(isolation->host->core)->spec.instances[i].name);
    isolation->at_risk[i] = isolation->suspended[i] = false;
}

static void review(void *user)
{
    struct hf_isolation *isolation = user;
    bool any = false;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (isolation->suspended[i] && is_in_failsafe_mode(isolation->host, i))
            resume(isolation, i);
        any |= isolation->suspended[i];
    }
    if (!any)
        return;
    ask(isolation);
    hf_host_timer(isolation->host, review, isolation, REVIEW_MS);
}

bool hf_isolation_observe(struct hf_isolation *isolation, uint16_t i,
                          const struct hf_driver_copies *copies)
{
    const struct hf_state *state = hf_core_state(isolation->host->core);
    if (!(hf_engine(state->spec.instances[i].engine.type)->is & HF_KILL_COMMITS) ||
        !hf_copy_is_replicated(state, i) || !is_primary_here(isolation->host, i) ||
        hf_in_maintenance(state, i) || isolation->suspended[i] || isolation->exiting)
        return false;
    uint8_t voters = hf_rule_for_elections(state, i).members;
    bool waits = copies->held & voters || (voters && copies->said & HF_SAID_DEFIED);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        waits |= voters >> k & 1 && copies->said & HF_SAID_SILENT(k);
    isolation->at_risk[i] = waits;
    if (waits) {
        isolation->question += !isolation->unanswered;
        isolation->unanswered = true;
        ask(isolation);
    }
    return waits;
}

void hf_isolation_suspect(struct hf_isolation *isolation)
{
    struct hf_host *host = isolation->host;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!isolation->at_risk[i] || isolation->suspended[i] || is_in_failsafe_mode(host, i) ||
            hf_host_signal_server(host, i, SIGSTOP) < 0)
            continue;
        isolation->suspended[i] = true;
        hf_log_warning("%s: commits are waiting and no other node responds; the server is "
                       "suspended, so that KILL cannot acknowledge them",
                       hf_core_state(host->core)->spec.instances[i].name);
        hf_host_timer(host, review, isolation, REVIEW_MS);
    }
}

void hf_isolation_message(struct hf_isolation *isolation, unsigned node, const json_t *json)
{
    if (node != hf_core_self(isolation->host->core) || !is_member(isolation->host) ||
        hf_json_uint(json, "question") != isolation->question)
        return;
    isolation->unanswered = false;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (isolation->at_risk[i] && is_primary_here(isolation->host, i))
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
    isolation->at_risk[i] = isolation->suspended[i] = false;
}

void hf_isolation_terminate(struct hf_isolation *isolation)
{
    isolation->exiting = true;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        resume(isolation, i);
}
