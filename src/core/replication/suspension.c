/* suspension.c - turns what the daemon and the kernel know into a case for hf_primary_judge. */
#include "core/replication/suspension.h"

#include "base/planted.h"
#include "core/replication/primary.h"

#define UNATTENDED_POLLS 4U
#define UNATTENDED_MS (UNATTENDED_POLLS * HF_SENTRY_POLL_MS)
#define RECONNECT_MS HF_SILENT_MS /* for a daemon without quorum to report a new connection */

bool hf_suspension_is_at_risk(struct hf_commit_rule rule, uint64_t said, uint8_t held)
{
    unsigned attached = 0, silent = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        attached |= (unsigned)((said & HF_SAID_ATTACHED(k)) != 0) << k;
        silent |= (unsigned)((said & HF_SAID_SILENT(k)) != 0) << k;
    }
    return said & HF_SAID_UNDELIVERED || (!hf_rule_is_met(rule, (uint8_t)attached) &&
                                          (held || silent & rule.members || said & HF_SAID_DEFIED));
}

/* If only the nodes of the replicas are silent, they have probably failed, and reads need not
 * pause. If they answer while replication does not get through, a filter may block Corosync too. */
bool hf_suspension_doubts(struct hf_commit_rule rule, uint64_t said, bool any_answer,
                          uint8_t members)
{
    return (!any_answer || (said & HF_SAID_UNDELIVERED && hf_rule_is_met(rule, members))) &&
           !HF_PLANTED(SUSPENSION_AWAITS_COROSYNC);
}

/* A pause of the host stops the daemon too, so it must also have missed enough polls. */
static bool is_attended(struct hf_suspension *suspension, uint64_t attended_ms, uint64_t now_ms)
{
    if (attended_ms != suspension->attended_ms && suspension->attended_ms)
        suspension->grace = UNATTENDED_POLLS;
    else if (suspension->grace)
        suspension->grace--;
    suspension->attended_ms = attended_ms;
    return suspension->grace || now_ms < attended_ms + UNATTENDED_MS ||
           HF_PLANTED(SUSPENSION_NEEDS_DAEMON);
}

static void note_suspended(struct hf_suspension *suspension, bool suspended, uint64_t now_ms)
{
    if (!suspended || !suspension->suspended_ms)
        suspension->suspended_ms = suspended ? now_ms : 0;
}

/* A daemon that resumes after a hang still believes that it is a member. Only a message that it
 * has sent since the suspension therefore ends that. */
static bool is_in_cluster(struct hf_suspension *suspension, const struct hf_suspension_facts *facts,
                          uint64_t now_ms)
{
    note_suspended(suspension, facts->suspended, now_ms);
    return is_attended(suspension, facts->attended_ms, now_ms) &&
           facts->confirmed_ms >= facts->doubted_ms &&
           facts->confirmed_ms >= suspension->suspended_ms;
}

/* A promotion closes the connection too, so only a running server gets time for a new one. */
static uint8_t linked_replicas(struct hf_suspension *suspension,
                               const struct hf_suspension_facts *facts, uint64_t now_ms)
{
    unsigned reconnecting = 0, unheard = facts->unheard & ~(unsigned)facts->heard;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        uint64_t *closed_ms = &suspension->closed_ms[k];
        bool closed = (facts->rule.members & ~(unsigned)facts->open) >> k & 1;
        if (!closed || !*closed_ms)
            *closed_ms = closed ? now_ms : 0;
        reconnecting |= (unsigned)(closed && now_ms < *closed_ms + RECONNECT_MS) << k;
    }
    if (facts->suspended && !HF_PLANTED(CLOSED_LINK_RESUMES))
        reconnecting = 0;
    if (facts->suspended && HF_PLANTED(RECOVERED_LINK_IGNORED))
        return 0;
    return (uint8_t)(((facts->open & ~(unsigned)facts->retransmitting) | reconnecting) & ~unheard);
}

bool hf_suspension_review(struct hf_suspension *suspension, const struct hf_suspension_facts *facts,
                          uint64_t now_ms)
{
    /* A new sentry cannot tell how long a connection has been closed. */
    for (unsigned k = 0; !suspension->attended_ms && k < HF_MEMBERS_MAX; k++)
        suspension->closed_ms[k] = 1;
    const struct hf_primary_case primary = {.in_cluster = is_in_cluster(suspension, facts, now_ms),
                                            .rule = facts->rule,
                                            .linked = linked_replicas(suspension, facts, now_ms),
                                            .enforces_rule = true,
                                            .kill_commits = true};
    bool suspends = hf_primary_judge(&primary) == HF_PRIMARY_SUSPENDED;
    note_suspended(suspension, suspends, now_ms);
    return suspends;
}
