/*
 * copy_applier.c - finds out during an election whether a replica can apply its relay log.
 *
 * The detached replica applies the whole log, and reports that it is applying, has finished, or has
 * met an error. A restart clears the server's last error, so an SQL thread that was not running is
 * tried briefly before the first report.
 */
#include "driver/engines/mariadb/copy_applier.h"

#include <string.h>

#include <mysqld_error.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/server/copy_unmanaged.h"

#define MYSQL_NO_MASTER_KEY 3185U /* ER_CANNOT_FIND_KEY_IN_KEYRING */

#define TRY_MS 300U
#define RETRY_MS 2000U

bool hf_applier_is_conflict(unsigned error)
{
    switch (error) {
    case ER_DUP_ENTRY:
    case ER_DUP_KEY:
    case ER_DUP_UNIQUE:
    case ER_KEY_NOT_FOUND:
    case ER_NO_REFERENCED_ROW_2:
    case ER_ROW_IS_REFERENCED_2:
    case ER_GTID_STRICT_OUT_OF_ORDER:
        return true;
    default:
        return false;
    }
}

/* Errant transactions are judged with both threads stopped. */
bool hf_applier_fails_alone(const struct hf_replica *replica)
{
    return !replica->applies && replica->apply_error && !replica->reset &&
           replica->apply_error != ER_GTID_STRICT_OUT_OF_ORDER &&
           hf_gtids_cover(&replica->applied, &replica->logged);
}

/* These errors end with a lock or a shortage, or would also stop a new copy on the same host. */
static bool is_of_host(unsigned error)
{
    static const unsigned errors[] = {
        /* Locks and interruptions */
        ER_LOCK_WAIT_TIMEOUT, ER_LOCK_DEADLOCK, ER_LOCK_TABLE_FULL, ER_QUERY_INTERRUPTED,
        ER_SERVER_SHUTDOWN, ER_CONNECTION_KILLED,
        /* Space, memory and files */
        ER_DISK_FULL, ER_RECORD_FILE_FULL, ER_OUTOFMEMORY, ER_OUT_OF_SORTMEMORY,
        ER_OUT_OF_RESOURCES, ER_CANT_CREATE_THREAD, ER_CANT_CREATE_FILE, ER_CANT_CREATE_TABLE,
        ER_CANT_CREATE_DB, ER_ERROR_ON_WRITE, ER_GET_ERRNO, ER_ERROR_DURING_COMMIT,
        /* Plugins and settings */
        ER_UNKNOWN_STORAGE_ENGINE, ER_CANT_OPEN_LIBRARY, ER_PLUGIN_IS_NOT_LOADED,
        ER_OPTION_PREVENTS_STATEMENT, ER_NET_PACKET_TOO_LARGE, ER_TRANS_CACHE_FULL,
        MYSQL_NO_MASTER_KEY};
    bool found = error < ER_ERROR_FIRST; /* an error of the operating system */
    for (size_t n = 0; n < sizeof(errors) / sizeof(errors[0]); n++)
        found |= error == errors[n];
    return found;
}

bool hf_applier_has_drifted(const struct hf_replica *replica)
{
    return hf_applier_fails_alone(replica) && !is_of_host(replica->apply_error);
}

/* A replica can change its source only after it has applied its relay log. */
bool hf_applier_give_up(const struct hf_driver_request *request, const struct hf_replica *replica)
{
    return request->copy.replicated && hf_applier_fails_alone(replica) &&
           hf_applier_is_conflict(replica->apply_error) &&
           strcmp(replica->source, request->copy.source) != 0 &&
           hf_unmanaged_record(request, HF_DRIFT_CONFLICTS, &(struct hf_error){0}) == 0;
}

/* Only an administrator can remove such an error. A promotion ends the readers that hold locks. */
static bool needs_repair(const struct hf_replica *replica)
{
    return hf_applier_fails_alone(replica) && !hf_applier_is_conflict(replica->apply_error) &&
           replica->apply_error != ER_LOCK_WAIT_TIMEOUT;
}

/* The server clears its error while it retries. */
void hf_applier_note(const struct hf_replica *replica, struct hf_driver_copies *copies)
{
    if (replica->applies && copies->applied == hf_gtids_position(&replica->applied) &&
        !hf_gtids_cover(&replica->applied, &replica->received))
        return;
    copies->apply_fails = hf_applier_fails_alone(replica);
    copies->apply_stuck = needs_repair(replica);
}

/* Only progress shows that an error is gone, because a retry can take long to fail again. */
static void judge(const struct hf_replica *replica, struct hf_applier_vote *vote)
{
    uint64_t applied = hf_gtids_position(&replica->applied);
    vote->finished = hf_gtids_cover(&replica->applied, &vote->relay.pending);
    if (applied != vote->stuck_at || vote->finished)
        vote->stuck_at = 0;
    if (!replica->applies && replica->apply_error && !vote->finished && !vote->relay.conflict) {
        vote->stuck_at = applied;
        vote->conflicts = hf_applier_is_conflict(replica->apply_error);
        hf_error_set(&vote->error, HF_APPLIER_TEXT, replica->apply_text);
    }
}

static bool watch_attempt(struct hf_mariadb *own, const struct hf_driver_request *request,
                          struct hf_applier_vote *vote)
{
    uint64_t until_ms = hf_monotonic_ms() + TRY_MS;
    struct hf_replica now;
    bool lost = false;
    while (hf_dialect(request)->look(own, request, &now, &lost)) {
        judge(&now, vote);
        if (!now.applies || vote->finished || !hf_left_ms(until_ms))
            return true;
        hf_process_sleep(hf_monotonic_ms() + HF_APPLIER_LOOK_MS);
    }
    return false;
}

bool hf_applier_vote(struct hf_mariadb *own, const struct hf_driver_request *request,
                     const struct hf_replica *replica, struct hf_applier_vote *vote)
{
    bool attached = replica->receives || replica->connects;
    if (vote->position)
        judge(replica, vote);
    bool retries = vote->position && !vote->finished && !vote->relay.conflict &&
                   !replica->applies && !hf_left_ms(vote->retry_ms);
    if (vote->position && !attached && !replica->reset && !retries)
        return true;
    /* An administrator may be repairing the replica, and needs a session for that. */
    if (!retries && !replica->reset && !needs_repair(replica))
        hf_mariadb_end_readers(own, request);
    bool tries = !replica->applies || !attached;
    bool done = hf_dialect(request)->detach(own, request, &vote->relay);
    vote->retry_ms = hf_monotonic_ms() + RETRY_MS;
    if (done)
        judge(replica, vote);
    done = done && (!tries || vote->finished || watch_attempt(own, request, vote));
    vote->position = done ? hf_gtids_position(&vote->relay.last) : 0;
    return done;
}

/* If another member wins, this one cannot follow it, so its data is marked to be set aside. A local
 * transaction with the GTID of a pending one may be harmless, which `begin` finds out later. */
uint64_t hf_applier_said(const struct hf_driver_request *request,
                         const struct hf_applier_vote *vote)
{
    if (vote->finished) {
        if (strcmp(hf_unmanaged_read(request).cause, HF_DRIFT_CONFLICTS) == 0)
            hf_unmanaged_clear(request);
        return 0;
    }
    if (vote->relay.conflict)
        return HF_SAID_CONFLICT;
    if (!vote->stuck_at)
        return HF_SAID_APPLYING;
    if (!vote->conflicts)
        return HF_SAID_NO_REPLAY;
    (void)hf_unmanaged_record(request, HF_DRIFT_CONFLICTS, &(struct hf_error){0});
    return HF_SAID_CONFLICT;
}
