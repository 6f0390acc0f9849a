/*
 * isolation.c - gives the sentry the daemon's facts about each MariaDB primary on this node.
 *
 * They are the commit rule, the replication connections, and the evidence for and against this
 * node's membership (core/replication/suspension.h). The daemon sends no signal itself.
 *
 * Failure mode: holdfastd hangs or exits -> its facts grow old, which the sentry notices.
 */
#include "daemon/modules/commit_stall/isolation.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "core/maintenance.h"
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

/* The sentry resumes a server that it no longer watches. A deposed one must never run again. */
static void attend(struct hf_isolation *isolation, uint16_t i, uint64_t now_ms)
{
    struct hf_sentry_server *server = &isolation->sentry->of[i];
    const struct hf_host *host = isolation->host;
    if (!server->watched || !is_member(host))
        return;
    if (is_supervised(host, i) && has_voter(hf_core_state(host->core), i)) {
        if (isolation->of[i].observed || server->suspended)
            server->attended_ms = now_ms;
    } else if (!server->suspended || is_primary_here(host, i)) {
        server->watched = false;
    }
}

static void review(void *user)
{
    struct hf_isolation *isolation = user;
    uint64_t now_ms = hf_monotonic_ms();
    bool asks = false, needed = false;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_sentry_server *server = &isolation->sentry->of[i];
        if (!server->watched && !server->suspended)
            continue;
        const struct hf_sentry_evidence *evidence = &isolation->sentry->evidence[i];
        attend(isolation, i, now_ms);
        needed = true;
        asks |= server->suspended || evidence->confirmed_ms < isolation->of[i].risk_ms ||
                evidence->confirmed_ms < evidence->doubted_ms;
    }
    if (!needed)
        return;
    hf_sentry_keep(isolation->sentry, isolation->host, !isolation->has_sentry);
    isolation->has_sentry = true;
    if (asks && is_member(isolation->host))
        (void)hf_message_send(isolation->host, &hf_commit_stall_module,
                              json_pack("{s:I}", "question", (json_int_t)now_ms));
    hf_host_timer(isolation->host, review, isolation, HF_SENTRY_POLL_MS);
}

/* Returns whether an awaited replica is connected. */
static bool brief_sentry(struct hf_sentry_server *server, const struct hf_driver_copies *copies,
                         struct hf_commit_rule rule)
{
    bool linked = false;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        if (copies->links[k].family)
            server->links[k] = copies->links[k];
        linked |= copies->links[k].family && rule.members >> k & 1;
    }
    server->rule = rule;
    return linked;
}

static uint8_t out_of_contact(uint64_t said)
{
    unsigned set = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        set |= (unsigned)!(said & HF_SAID_ATTACHED(k)) << k;
    return (uint8_t)set;
}

bool hf_isolation_observe(struct hf_isolation *isolation, uint16_t i,
                          const struct hf_driver_copies *copies)
{
    struct hf_isolated *one = &isolation->of[i];
    struct hf_sentry_server *server = &isolation->sentry->of[i];
    const struct hf_state *state = hf_core_state(isolation->host->core);
    if (!is_supervised(isolation->host, i))
        return false;
    struct hf_commit_rule rule = hf_rule_for_commits(state, i);
    hf_sentry_identify(isolation->sentry, i, hf_host_server_pid(isolation->host, i),
                       &state->spec.instances[i]);
    if (copies->said & (HF_SAID_IN_FORCE | HF_SAID_DEFIED))
        server->recorder = getpid();
    if (has_voter(state, i) && (brief_sentry(server, copies, rule) || is_member(isolation->host)))
        server->watched = one->observed = true;
    isolation->sentry->evidence[i].unheard &= out_of_contact(copies->said);
    bool at_risk = server->watched && !server->suspended &&
                   hf_suspension_is_at_risk(rule, copies->said, copies->held);
    one->said = copies->said;
    one->risk_ms = at_risk ? hf_monotonic_ms() : 0;
    review(isolation);
    return at_risk;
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

void hf_isolation_pinged(struct hf_isolation *isolation, uint64_t answered)
{
    const struct hf_state *state = hf_core_state(isolation->host->core);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_isolated *one = &isolation->of[i];
        /* The report is judged by its own rule, which the cluster may have changed since. */
        if (one->risk_ms && hf_suspension_doubts(isolation->sentry->of[i].rule, one->said,
                                                 answered != 0, members_on(state, i, answered)))
            hf_sentry_doubt(isolation->sentry, i, one->risk_ms,
                            answered ? 0 : out_of_contact(one->said));
    }
}

void hf_isolation_message(struct hf_isolation *isolation, unsigned node, const json_t *json)
{
    if (node != hf_core_self(isolation->host->core) || !is_member(isolation->host))
        return;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (isolation->sentry->of[i].watched && is_primary_here(isolation->host, i))
            hf_sentry_confirm(isolation->sentry, i, hf_json_uint(json, "question"));
    }
}

/* Only a planned stop needs a running server. */
void hf_isolation_action(struct hf_isolation *isolation, const struct hf_action *action)
{
    uint16_t i = action->instance;
    if (action->type != HF_ACTION_STEP ||
        (!hf_action_stops_server(action) && action->step != HF_STEP_ENGINE_START))
        return;
    isolation->of[i] = (struct hf_isolated){0};
    hf_sentry_release(isolation->sentry, i,
                      action->step == HF_STEP_ENGINE_STOP && is_member(isolation->host) &&
                          is_primary_here(isolation->host, i));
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
