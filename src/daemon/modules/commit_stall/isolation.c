/*
 * isolation.c - keeps an isolated MariaDB primary from acknowledging commits after a KILL.
 *
 * KILL ends the wait for the replicas, and the whole commit group reports success. A member of the
 * cluster records that, and the replicas lose their votes. An isolated node cannot, so its server
 * is suspended with SIGSTOP until its data reaches enough replicas for the commit rule, or a
 * message has made a round trip through a ring with quorum. Otherwise the server is killed without
 * running again.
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
        hf_log_warning("%s: neither the replicas nor the cluster respond; the server is suspended, "
                       "so that KILL cannot acknowledge waiting commits",
                       hf_core_state(isolation->host->core)->spec.instances[i].name);
}

/* Whether a replica could replace the primary. */
static bool has_voter(const struct hf_state *state, uint16_t i)
{
    return hf_rule_for_elections(state, i).members;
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
    if (!is_supervised(host, i) || !has_voter(hf_core_state(host->core), i))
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

/* Sets of awaited replicas. */
struct replicas {
    uint8_t attached, silent, linked;
};

static struct replicas read_report(const struct hf_driver_copies *copies, uint8_t awaited)
{
    struct replicas replicas = {0};
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        uint8_t bit = awaited & (uint8_t)(1U << k);
        replicas.attached |= copies->said & HF_SAID_ATTACHED(k) ? bit : 0;
        replicas.silent |= copies->said & HF_SAID_SILENT(k) ? bit : 0;
        replicas.linked |= copies->links[k].family ? bit : 0;
    }
    return replicas;
}

/* A report can be old, for example after this daemon was hung. */
static uint8_t delivering_now(const struct hf_driver_copies *copies, uint8_t attached)
{
    unsigned delivering = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        struct hf_socket link = copies->links[k];
        if (attached >> k & 1 && hf_socket_refresh(&link) && !link.retransmits)
            delivering |= 1U << k;
    }
    return (uint8_t)delivering;
}

static void brief_sentry(struct hf_sentry_server *server, const struct hf_driver_copies *copies,
                         struct hf_commit_rule rule)
{
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        if (copies->links[k].family)
            server->links[k] = copies->links[k];
    }
    server->rule = rule;
}

bool hf_isolation_observe(struct hf_isolation *isolation, uint16_t i,
                          const struct hf_driver_copies *copies)
{
    struct hf_isolated *one = &isolation->of[i];
    struct hf_sentry_server *server = &isolation->sentry->of[i];
    const struct hf_state *state = hf_core_state(isolation->host->core);
    if (!is_supervised(isolation->host, i))
        return false;
    bool replaceable = has_voter(state, i);
    struct hf_commit_rule rule = hf_rule_for_commits(state, i);
    struct replicas replicas = read_report(copies, rule.members);
    hf_sentry_identify(server, hf_host_server_pid(isolation->host, i), &state->spec.instances[i]);
    if (replaceable)
        brief_sentry(server, copies, rule);
    if (copies->said & (HF_SAID_IN_FORCE | HF_SAID_DEFIED))
        server->recorder = getpid();
    if (replaceable && (replicas.linked || is_member(isolation->host)))
        server->watched = one->observed = true;
    bool delivered = replaceable && hf_rule_is_met(rule, replicas.attached) &&
                     !(copies->said & HF_SAID_UNDELIVERED);
    if ((!replaceable && (is_member(isolation->host) || !server->watched)) ||
        (delivered && server->suspended &&
         hf_rule_is_met(rule, delivering_now(copies, replicas.attached)))) {
        resume(isolation, i);
    } else if (!server->suspended) {
        one->undelivered = copies->said & HF_SAID_UNDELIVERED;
        one->at_risk = !delivered && (one->undelivered || copies->held || replicas.silent ||
                                      copies->said & HF_SAID_DEFIED);
    }
    bool asks = one->at_risk && !server->suspended;
    if (asks) {
        isolation->question += !isolation->unanswered;
        isolation->unanswered = true;
    }
    review(isolation);
    return asks;
}

static uint8_t members_on(const struct hf_state *state, uint16_t i, uint64_t nodes)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned set = 0;
    for (unsigned k = 1, count = hf_copy_members(state, i, members); k < count; k++) {
        uint8_t owner = state->instances[members[k]].owner;
        if (owner < HF_NODES_MAX && nodes >> owner & 1)
            set |= 1U << k;
    }
    return (uint8_t)set;
}

/* If only the nodes of the replicas are silent, they have probably failed, and reads need not
 * pause. */
void hf_isolation_pinged(struct hf_isolation *isolation, uint64_t answered)
{
    const struct hf_state *state = hf_core_state(isolation->host->core);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!isolation->of[i].at_risk)
            continue;
        bool nodes_answer = has_voter(state, i) && hf_rule_is_met(hf_rule_for_commits(state, i),
                                                                  members_on(state, i, answered));
        if (!answered || (isolation->of[i].undelivered && nodes_answer))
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
