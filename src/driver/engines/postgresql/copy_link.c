/*
 * copy_link.c - replaces a dead replication connection, and keeps one that has only stalled.
 *
 * PostgreSQL starts a new WAL receiver only after it has replayed all received WAL. A replica with
 * such a backlog therefore keeps a silent connection for 60 s, and otherwise for 5 s.
 *
 * The primary cannot know which applies, so its WAL sender always waits for 60 s, holding the slot.
 * A replica without a WAL receiver claims the slot with an idle replication connection named
 * "SLOT claim", and the primary's node then ends the old sender. That needs no further privileges
 * and no free client connection. Failure mode: the claim does not get through -> the 60 s apply.
 */
#include "driver/engines/postgresql/copy_link.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"

#define SUFFIX " claim"
#define ASK_MS 2000U
#define STEP_MS 20U
#define CLAIM_MS 1500U /* the primary's node checks at least once a second */
#define PAUSE_MS 300U  /* between claims, in case the receiver needs the last of max_wal_senders */
#define HEARD_MS 2000U
#define BACKLOG_MS 500U
#define CAUGHT_UP_MS 30000U /* limits the number of reloads */

/* A sender that is about as new as the claim belongs to a receiver that has just connected. */
const char hf_postgresql_grant_claims_sql[] =
    "SELECT count(pg_terminate_backend(holder.pid)) FROM pg_stat_get_wal_senders() w, "
    "pg_stat_get_activity(w.pid) claim, pg_get_replication_slots() s, "
    "pg_stat_get_activity(s.active_pid) holder WHERE w.state = 'startup' AND "
    "starts_with(s.slot_name, '" HF_COPY_PREFIX "') AND claim.application_name = s.slot_name || "
    "'" SUFFIX "' AND holder.pid = s.active_pid AND "
    "holder.backend_start < claim.backend_start - interval '1 s'";

void hf_postgresql_claim_init(struct hf_source *claim, const struct hf_driver_request *request)
{
    hf_source_init(claim, request, request->copy.source);
    size_t used = strlen(claim->conninfo);
    if (used)
        hf_cut(claim->conninfo + used, sizeof(claim->conninfo) - used,
               " application_name='%s" SUFFIX "'", hf_postgresql_slot(&request->copy));
}

/* A receiver that began to connect during an outage retries at ever longer intervals. */
static void restart_connecting(const struct hf_driver_request *request, struct hf_connection *own)
{
    static const char connecting[] =
        "SELECT pid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'walreceiver' AND "
        "backend_start < now() - interval '1 s' AND NOT EXISTS (TABLE pg_stat_wal_receiver)";
    if (hf_postgresql_own_ask(own, connecting, hf_monotonic_ms() + ASK_MS) && own->value[0])
        (void)hf_postgresql_terminate(request->instance, (pid_t)strtol(own->value, NULL, 10));
}

static void claim_slot(const struct hf_driver_request *request, struct hf_connection *own,
                       struct hf_link *link, uint64_t now_ms)
{
    if (!link->claim.connection.pg)
        hf_postgresql_claim_init(&link->claim, request);
    /* A login at another site takes more round trips than a leader without a stream has polls. */
    enum hf_answer answer =
        hf_source_look(&link->claim, request->copy.leads ? UINT64_MAX : now_ms + STEP_MS);
    if (answer == HF_ANSWER_NOT_YET)
        return;
    if (answer == HF_ANSWER_YES && link->was_unreachable)
        restart_connecting(request, own);
    link->was_unreachable = answer != HF_ANSWER_YES;
    link->claim_ms = now_ms + (link->was_unreachable && !link->claim.refuses ? PAUSE_MS : CLAIM_MS);
}

static void choose_timeout(const struct hf_driver_request *request, struct hf_link *link, bool on)
{
    struct hf_error error;
    if (link->timeout_known && link->long_timeout == on)
        return;
    int changed = hf_postgresql_set_long_timeout(request, on, &error);
    link->timeout_known = changed == 0 || (changed > 0 && hf_postgresql_signal(request, SIGHUP));
    link->long_timeout = on;
}

void hf_postgresql_link_poll(const struct hf_driver_request *request, struct hf_connection *own,
                             struct hf_link *link, bool no_claim,
                             const struct hf_driver_copies *copies)
{
    uint64_t now_ms = hf_monotonic_ms();
    bool backlog = copies->apply_lag_ms >= BACKLOG_MS || request->copy.delay_ms;
    if (backlog || !link->backlog_ms)
        link->backlog_ms = now_ms;
    /* The short timeout would at once end a connection that is merely idle. */
    bool heard = hf_wall_ms() < copies->heard_ms + HEARD_MS;
    /* Another site has fixed timeouts. Its slot can still be held by a former leader. */
    bool site = request->copy.leads;
    if (!site && (backlog || (heard && now_ms >= link->backlog_ms + CAUGHT_UP_MS)))
        choose_timeout(request, link, backlog);
    bool open = link->claim.connection.pg && !link->claim.until_ms;
    if (no_claim || (site && !copies->source_serves) || !link->claim_ms ||
        (open && now_ms >= link->claim_ms)) {
        hf_source_close(&link->claim);
        link->claim_ms = now_ms + PAUSE_MS;
    } else if (now_ms >= link->claim_ms) {
        claim_slot(request, own, link, now_ms);
    }
}
