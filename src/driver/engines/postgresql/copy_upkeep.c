/*
 * copy_upkeep.c - maintains a running replica's settings, slots, TLS and disk space once a second.
 *
 * Failure mode: a step fails -> the reply names the most serious problem, and the step is repeated.
 */
#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_follow.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"

#define SETTINGS_MS 10000U
#define STALLED_MS 30000U
#define ACCESS_MS 5000U

static void save_progress(struct follow *f)
{
    if (f->reply.copies.streams && f->saved != f->facts[RECEIVED]) {
        f->saved = f->facts[RECEIVED];
        bool level =
            f->source.serves && f->source.position && f->facts[REPLAYED] >= f->source.position;
        if (level && hf_postgresql_lost_received(f->request))
            hf_postgresql_forget_received(f->request); /* the WAL has arrived again */
        hf_postgresql_note_received(f->request, f->timeline, f->saved);
    }
    if (f->relinked != f->facts[REPLAYED]) {
        f->relinked = f->facts[REPLAYED];
        hf_postgresql_relink_tablespaces(f->request);
    }
}

/* A pause, a delay or a blocking reader does not count, because a promotion ends those. */
bool hf_follow_is_stalled(const struct follow *f)
{
    return f->main.pg && (f->reply.copies.streams || f->source.offers) && f->replays_ms &&
           hf_monotonic_ms() >= f->replays_ms + STALLED_MS;
}

/* Reports the most serious problem. */
static void tend(struct follow *f)
{
    const struct hf_driver_request *request = f->request;
    const char *amiss = f->catch_up.text[0] ? f->catch_up.text
                        : f->of_source[0]   ? f->of_source
                                            : f->raised;
    enum hf_copy_replay replay = hf_postgresql_limits_watch(request, &f->main);
    f->reply.copies.replay_paused = replay == HF_REPLAY_PAUSED;
    switch (replay) {
    case HF_REPLAY_GOES_ON:
        if (hf_follow_is_stalled(f))
            amiss =
                "WAL replay has stalled, so the replica cannot be promoted; check its server log";
        break;
    case HF_REPLAY_PAUSED:
        f->replays_ms = hf_monotonic_ms();
        amiss =
            "WAL replay is paused, so queries return old data; run SELECT pg_wal_replay_resume()";
        break;
    case HF_REPLAY_OUTGROWN:
        amiss =
            "restarting the replica to match the primary's higher limits, such as max_connections";
        break;
    }
    hf_cut(f->reply.text, sizeof(f->reply.text), "%s", amiss[0] ? amiss : f->audit.stale);
    if (hf_monotonic_ms() >= f->settings_ms && hf_postgresql_disinherit_running(request, &f->main))
        f->settings_ms = hf_monotonic_ms() + SETTINGS_MS;
    if (!amiss[0] && f->audit.scanned[0])
        hf_cut(f->reply.text, sizeof(f->reply.text),
               "the replica's node lacks %s; install it before a promotion", f->audit.scanned);
    if (!f->reply.text[0] && !f->sync.error[0] && f->sync.differs[0] && f->reply.copies.streams)
        hf_cut(f->reply.text, sizeof(f->reply.text),
               "a promotion would change %.120s; reload the primary, or move the setting to a file "
               "in its data directory",
               f->sync.differs);
    save_progress(f);
    bool site_follows = request->copy.leads ? !f->reply.copies.source_serves
                                            : request->copy.replicated && request->copy.site[0];
    if (f->main.pg)
        hf_postgresql_tend_slots(request, &f->main, site_follows, 0, &f->reply);
}

/* The other members connect to a standby's leader. */
static void maintain_access(struct follow *f, uint64_t now_ms)
{
    struct hf_error error;
    if (!f->request->copy.standby || !f->request->copy.leads || now_ms < f->access_ms)
        return;
    hf_postgresql_grant_requests(&f->main, false);
    if (hf_postgresql_maintain_access(f->request, &f->main, &error) == 0)
        f->access_ms = now_ms + ACCESS_MS;
    else
        hf_cut(f->reply.text, sizeof(f->reply.text), "%s", error.text);
}

/* A server on a full disk may accept no session. */
static void repair_full_disk(struct follow *f, uint64_t now_ms)
{
    hf_postgresql_free_wal(f->request);
    f->moved_ms = f->moved_ms ? f->moved_ms : now_ms;
    if (now_ms < f->moved_ms + STUCK_MS || f->reply.copies.replay_paused ||
        f->reply.copies.readers_block || !hf_postgresql_is_full_of_wal(f->request))
        return;
    hf_cut(f->source.text, sizeof(f->source.text), HF_FULL_OF_WAL_TEXT);
    uint64_t said = hf_follow_confirm_log_gone(f);
    if (hf_source_is_upstream(&f->source))
        hf_follow_conclude(f, said, f->source.text);
    hf_source_close(&f->source);
}

/* libpq negotiates TLS only when it connects. New settings make the WAL receiver do that. */
static void update_tls(struct follow *f)
{
    if (hf_postgresql_tls_is_outdated(f->request)) {
        hf_follow_write_settings(f);
        hf_source_close(&f->source);
        hf_source_init(&f->source, f->request, f->request->copy.source);
        hf_connection_close(&f->sync.primary);
        f->sync.lacks_tls = false;
    } else if (f->sync.lacks_tls && !f->tried_tls && !f->reply.copies.unapplied) {
        f->tried_tls = true;
        hf_connection_close(&f->sync.primary);
        if (f->facts[RECEIVER])
            (void)hf_postgresql_terminate(f->request->instance, (pid_t)f->facts[RECEIVER]);
    }
}

/* Such a receiver never notices its timeout, and keeps the next one from starting. */
static void end_stopped_receiver(struct follow *f, uint64_t now_ms)
{
    pid_t receiver = (pid_t)f->facts[RECEIVER];
    if (!f->receiver_ms || !receiver || !hf_server_is_stopped(receiver))
        f->receiver_ms = now_ms;
    if (now_ms < f->receiver_ms + STALLED_MS)
        return;
    f->receiver_ms = now_ms;
    if (hf_postgresql_terminate(f->request->instance, receiver))
        hf_cut(f->reply.text, sizeof(f->reply.text), "ended a WAL receiver that had been stopped");
}

void hf_follow_maintain(struct follow *f, uint64_t now_ms)
{
    update_tls(f);
    if (f->main.pg)
        tend(f);
    if (f->main.pg)
        maintain_access(f, now_ms);
    end_stopped_receiver(f, now_ms);
    if (!f->reply.text[0] && hf_postgresql_has_file(&f->request->engine, HF_WAL_DAMAGED_FILE))
        hf_cut(f->reply.text, sizeof(f->reply.text),
               "a failed promotion left " HF_WAL_DAMAGED_FILE ", which prevents the next; delete "
               "that file from the data directory once the replica has caught up");
    hf_postgresql_check_login(f->request, &f->login, now_ms);
    if (f->login.lock_out[0])
        hf_cut(f->reply.text, sizeof(f->reply.text), "%s", f->login.lock_out);
    if (!f->main.pg || !f->reply.copies.streams)
        repair_full_disk(f, now_ms);
}
