/*
 * lag.c - finds out on a primary whether a replica keeps up, lags or is silent.
 *
 * When commits have waited for half a second, a replica lags if it is still receiving, and is
 * otherwise silent. It also lags when it has fetched a backlog for that long, or when commits
 * continue without it and its sender has not reached the end of the log for 2 s.
 */
#include <inttypes.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/replication/primary.h"
#include "driver/engines/server/replication/observer.h"

#define UNHEARD_MS (3 * HF_SILENT_MS) /* three heartbeats */
#define NEAR_MS (2 * HF_SILENT_MS)
#define ASK_MS 2000U
#define BUSY_MS 100U
#define ABANDONED_MS 3000U    /* longer than slave_net_timeout on a replica */
#define HEARTBEAT_BYTES 1024U /* the host of a frozen replica still accepts heartbeats */

/* A silent replica stays silent. Any other gets its full time again, because it signals its
 * progress to one session (copy_gate.h), and first has to find the new one. */
void hf_lead_resume(struct lead *lead, const struct lead *before)
{
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        struct replica *one = &lead->of[k];
        if (before)
            *one = before->of[k];
        one->confirms = one->confirmed = false;
        one->complete_ms = 0;
        if (before && one->silent && is_admitted(before, k) == is_admitted(lead, k))
            continue;
        one->silent = false;
        one->judged_ms = lead->began_ms;
        one->entered_ms = 0;
    }
    if (!before)
        return;
    lead->moved_ms = before->moved_ms;
    lead->acked = before->acked;
    lead->looked = before->looked; /* that query would wait behind the commits */
    lead->filters = before->filters;
    lead->distrust_ms = before->distrust_ms;
}

/* Only a poll notices the brief signals of a replica. */
void hf_lead_discount(struct lead *lead, uint64_t began_ms)
{
    uint64_t now_ms = hf_monotonic_ms();
    for (unsigned k = 0; now_ms >= began_ms + BUSY_MS && k < HF_MEMBERS_MAX; k++) {
        if (!lead->of[k].silent)
            lead->of[k].judged_ms = now_ms;
    }
}

static struct hf_socket find_link(const struct lead *lead, uint16_t peer_port)
{
    struct hf_socket link = hf_socket_find((uint16_t)lead->facts[PORT], NULL, peer_port);
    return !link.acked_bytes && lead->facts[RESERVED_PORT]
               ? hf_socket_find((uint16_t)lead->facts[RESERVED_PORT], NULL, peer_port)
               : link;
}

/* A replica acknowledges only whole transactions. TCP shows progress even within one event. */
void hf_lead_measure_delivery(struct lead *lead, unsigned k, uint64_t now_ms)
{
    struct replica *one = &lead->of[k];
    uint16_t port = lead->senders.of[k].port;
    if (!port)
        return;
    hf_observer_note_port(k, port);
    uint64_t bytes = find_link(lead, port).acked_bytes;
    /* An older reading may be from before the wait. */
    if (now_ms < one->measured_ms + HF_SILENT_MS && one->delivered &&
        bytes > one->delivered + HEARTBEAT_BYTES)
        one->delivered_ms = now_ms;
    one->heard_ms = bytes != one->delivered ? now_ms : one->heard_ms;
    one->delivered = bytes;
    one->measured_ms = now_ms;
}

/* A sender that is blocked in a write ends only when TCP next retransmits. If its replica
 * reconnects before then, MariaDB waits for it with a lock that every new session needs. */
void hf_lead_end_dead_sender(struct lead *lead, unsigned k, uint64_t now_ms)
{
    const struct hf_sender *sender = &lead->senders.of[k];
    struct replica *one = &lead->of[k];
    char condition[32];
    if (!sender->port || sender->level == sender->id || now_ms < one->inspected_ms + HF_SILENT_MS ||
        hf_dialect(lead->request) != &hf_mariadb_dialect)
        return;
    one->inspected_ms = now_ms;
    struct hf_socket link = find_link(lead, sender->port);
    hf_cut(condition, sizeof(condition), "ID = %" PRIu64, sender->id);
    if (link.retransmits && link.silent_ms >= ABANDONED_MS)
        (void)hf_mariadb_end_sessions(&lead->main, lead->request, condition, now_ms + ASK_MS);
}

/* With slack, commits continue without a replica that an election would still need. */
static bool has_dropped_out(struct lead *lead, unsigned k, uint64_t now_ms)
{
    struct replica *one = &lead->of[k];
    if (lead->senders.of[k].syncs && now_ms >= one->measured_ms + HF_SILENT_MS)
        hf_lead_measure_delivery(lead, k, now_ms);
    return now_ms >= one->judged_ms + UNHEARD_MS && now_ms >= one->heard_ms + UNHEARD_MS;
}

/* Returns HF_SAID_SILENT, HF_SAID_LAGS or 0 for an awaited replica. */
static uint64_t judge_wait(struct lead *lead, unsigned k, uint64_t now_ms)
{
    struct replica *one = &lead->of[k];
    uint64_t waits_ms = lead->moved_ms > one->judged_ms ? lead->moved_ms : one->judged_ms;
    uint64_t waited_ms = now_ms - waits_ms;
    if (!is_admitted(lead, k))
        return one->streams || now_ms < one->judged_ms + HF_SILENT_MS ? 0 : HF_SAID_SILENT(k);
    if (lead->gated && one->streams && !lead->senders.of[k].syncs && !one->entered_ms)
        one->entered_ms = now_ms + ENTER_MS;
    if (!lead->senders.of[k].syncs && now_ms < one->entered_ms)
        one->delivered_ms = one->heard_ms = now_ms;
    if (waited_ms && one->streams)
        hf_lead_measure_delivery(lead, k, now_ms);
    uint64_t since_ms = one->delivered_ms > waits_ms ? one->delivered_ms : waits_ms;
    bool silent = now_ms >= since_ms + HF_SILENT_MS;
    lead->reply.copies.held |= (uint8_t)(hf_copy_is_held(since_ms, now_ms) << k);
    if (hf_copy_slowness_note(&one->slowness, waited_ms && !silent, now_ms))
        hf_cut(lead->reply.text, sizeof(lead->reply.text), HF_COPY_SLOW_TEXT,
               lead->copy->members[k]);
    if (silent || (lead->copy->slack && has_dropped_out(lead, k, now_ms)))
        return HF_SAID_SILENT(k);
    return waited_ms >= HF_SILENT_MS && now_ms >= one->complete_ms + HF_SILENT_MS ? HF_SAID_LAGS(k)
                                                                                  : 0;
}

/* Whether it fetches a backlog, and does not acknowledge although it may (copy_catchup.c). */
static bool catches_up(const struct lead *lead, unsigned k)
{
    if (!lead->gated)
        return lead->facts[CLIENTS] < lead->of[k].streams;
    return lead->senders.of[k].syncs && lead->facts[CLIENTS] < lead->senders.syncing &&
           !lead->of[k].confirms;
}

uint64_t hf_lead_judge_replica(struct lead *lead, unsigned k, uint64_t now_ms)
{
    struct replica *one = &lead->of[k];
    const struct hf_sender *sender = &lead->senders.of[k];
    if (sender->level && lead->moved_ms == now_ms)
        one->sender = sender->level;
    uint64_t late = is_awaited(lead, k) ? judge_wait(lead, k, now_ms) : 0;
    one->silent = late == HF_SAID_SILENT(k);
    /* A replica that is level also begins each connection in that mode, for a moment. */
    bool fetches = catches_up(lead, k);
    if (!fetches || !one->fetches_ms)
        one->fetches_ms = fetches ? now_ms : 0;
    if (!late && fetches && now_ms >= one->fetches_ms + HF_SILENT_MS)
        late = HF_SAID_LAGS(k);
    bool steady = one->streams && (lead->gated || lead->facts[CLIENTS] == 1);
    /* A replica that has diverged is also listed, for the moment until it is refused. */
    if (steady && one->was_steady && sender->level)
        one->level_ms = now_ms;
    one->was_steady = steady;
    bool behind = !sender->level && one->level_ms && now_ms >= one->level_ms + HF_MARIADB_LAGS_MS;
    if (!late && steady && behind && lead->copy->slack && is_awaited(lead, k))
        late = HF_SAID_LAGS(k);
    bool near = steady && !late && !fetches && one->level_ms && now_ms < one->level_ms + NEAR_MS;
    bool proved = lead->proved && is_awaited(lead, k) && (!lead->copy->slack || one->confirmed);
    if (now_ms < lead->distrust_ms)
        return late;
    return (near ? HF_SAID_NEAR(k) : 0) | late | (proved ? HF_SAID_PROVED(k) : 0);
}
