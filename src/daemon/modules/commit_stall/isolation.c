/*
 * isolation.c - keeps an isolated MariaDB primary from acknowledging commits after a KILL.
 *
 * KILL ends the wait for the replica, and the whole commit group reports success. A member of the
 * cluster records that, and the replica loses its vote. An isolated node cannot, so its server is
 * suspended with SIGSTOP until its data reaches the replica again, or a message has made a round
 * trip through a ring with quorum. Otherwise the server is killed without running again.
 *
 * Failure mode: holdfastd hangs or exits -> sentry.c takes over. This daemon or the next one then
 * treats the sentry's suspension as its own.
 */
#include "daemon/modules/commit_stall/isolation.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "core/maintenance.h"
#include "core/replication/rule.h"
#include "daemon/module/system.h"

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
    if (hf_sentry_resume(&isolation->sentry->of[i]))
        hf_log("%s: the server is resumed",
               hf_core_state(isolation->host->core)->spec.instances[i].name);
    isolation->of[i].at_risk = isolation->of[i].undelivered = false;
}

static void suspend(struct hf_isolation *isolation, uint16_t i)
{
    if (hf_host_server_pid(isolation->host, i) && hf_sentry_suspend(&isolation->sentry->of[i]))
        hf_log_warning("%s: neither the replica nor the cluster responds; the server is suspended, "
                       "so that KILL cannot acknowledge waiting commits",
                       hf_core_state(isolation->host->core)->spec.instances[i].name);
}

/* The number of the replica that could replace the primary, or 0. */
static unsigned voter_of(const struct hf_state *state, uint16_t i)
{
    uint8_t voters = hf_rule_for_elections(state, i).members;
    return voters ? (unsigned)__builtin_ctz(voters) : 0;
}

static bool is_supervised(const struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    return hf_engine(state->spec.instances[i].engine.type)->is & HF_KILL_COMMITS &&
           hf_copy_is_replicated(state, i) && is_primary_here(host, i) &&
           !hf_in_maintenance(state, i);
}

/* Returns whether the sentry watches the server. */
static bool attend(struct hf_isolation *isolation, uint16_t i)
{
    struct hf_sentry_server *server = &isolation->sentry->of[i];
    const struct hf_host *host = isolation->host;
    if (server->suspended && !isolation->of[i].at_risk) { /* not suspended by this daemon */
        isolation->of[i].at_risk = isolation->unanswered = true;
        isolation->question++;
    }
    if (!server->watched || !is_member(host))
        return server->watched;
    if (!is_supervised(host, i) || !voter_of(hf_core_state(host->core), i))
        server->watched = false;
    else if (isolation->of[i].observed)
        server->attended_ms = hf_monotonic_ms();
    return server->watched;
}

static void review(void *user)
{
    struct hf_isolation *isolation = user;
    bool at_risk = false;
    bool watched = false;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        watched |= attend(isolation, i);
        if (isolation->of[i].undelivered && !is_member(isolation->host))
            suspend(isolation, i);
        at_risk |= isolation->of[i].at_risk;
    }
    if (watched)
        hf_sentry_keep(isolation->sentry, isolation->host, !isolation->has_sentry);
    isolation->has_sentry |= watched;
    if (at_risk)
        ask(isolation);
    if (at_risk || watched)
        hf_host_timer(isolation->host, review, isolation, HF_SENTRY_POLL_MS);
}

/* A report can be old, for example after this daemon was hung. */
static bool delivers_now(const struct hf_driver_copies *copies)
{
    struct hf_socket link = copies->link;
    return hf_socket_refresh(&link) && !link.retransmits;
}

bool hf_isolation_observe(struct hf_isolation *isolation, uint16_t i,
                          const struct hf_driver_copies *copies)
{
    struct hf_isolated *one = &isolation->of[i];
    struct hf_sentry_server *server = &isolation->sentry->of[i];
    if (!is_supervised(isolation->host, i))
        return false;
    unsigned k = voter_of(hf_core_state(isolation->host->core), i);
    hf_sentry_identify(server, hf_host_server_pid(isolation->host, i),
                       &hf_core_state(isolation->host->core)->spec.instances[i]);
    if (k && copies->link.family)
        server->link = copies->link;
    if (copies->said & (HF_SAID_IN_FORCE | HF_SAID_DEFIED))
        server->recorder = getpid();
    if (k && (copies->link.family || is_member(isolation->host)))
        server->watched = one->observed = true;
    bool delivered = copies->said & HF_SAID_ATTACHED(k) && !(copies->said & HF_SAID_UNDELIVERED);
    if ((!k && (is_member(isolation->host) || !server->watched)) ||
        (delivered && server->suspended && delivers_now(copies))) {
        resume(isolation, i);
    } else if (!server->suspended) {
        one->undelivered = copies->said & HF_SAID_UNDELIVERED;
        one->at_risk = !delivered && (one->undelivered || copies->held ||
                                      copies->said & (HF_SAID_SILENT(k) | HF_SAID_DEFIED));
    }
    bool asks = one->at_risk && !server->suspended;
    if (asks) {
        isolation->question += !isolation->unanswered;
        isolation->unanswered = true;
    }
    review(isolation);
    return asks;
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
        if (!isolation->of[i].at_risk || !is_primary_here(isolation->host, i))
            continue;
        isolation->sentry->of[i].attended_ms = hf_monotonic_ms();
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
    memset(&isolation->sentry->of[i], 0, sizeof(isolation->sentry->of[i]));
}

int hf_isolation_open(struct hf_isolation *isolation, struct hf_host *host)
{
    isolation->host = host;
    isolation->sentry = hf_sentry_open(host);
    if (!isolation->sentry)
        return -ENOMEM;
    hf_host_timer(host, review, isolation, 0);
    return 0;
}
