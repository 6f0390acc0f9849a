/* history.c - stores history records for longer than the replicated state holds them. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>

#include "daemon/journal/store.h"

#define BUSY_MS 2000

/* A number is reused for a different record only after a forced quorum has discarded decisions. */
int hf_store_event(struct hf_store *store, const struct hf_journal_event *event)
{
    long long number = (long long)event->number, wall_ms = (long long)event->wall_ms;
    char *sql = sqlite3_mprintf("DELETE FROM history WHERE number <= %lld;"
                                "DELETE FROM history WHERE number = %lld AND wall_ms != %lld;"
                                "INSERT OR IGNORE INTO history VALUES (%lld, %lld, %Q, %Q)",
                                number - HF_EVENTS_KEPT, number, wall_ms, number, wall_ms,
                                event->subject, event->json);
    int rc = sql ? sqlite3_exec(store->db, sql, NULL, NULL, NULL) : SQLITE_NOMEM;
    sqlite3_free(sql);
    return rc == SQLITE_OK ? 0 : -EIO;
}

int hf_store_read_events(const char *dir, hf_store_event_fn each, void *user)
{
    static const char sql[] =
        "SELECT number, wall_ms, subject, json FROM history ORDER BY number DESC";
    char path[PATH_MAX];
    struct hf_journal_event event;
    sqlite3 *db = NULL;
    sqlite3_stmt *rows = NULL;
    (void)snprintf(path, sizeof(path), "%s/journal.db", dir);
    int rc = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
    rc = rc ? rc : sqlite3_busy_timeout(db, BUSY_MS);
    rc = rc ? rc : sqlite3_prepare_v2(db, sql, -1, &rows, NULL);
    while (rows && (rc = sqlite3_step(rows)) == SQLITE_ROW) {
        event.number = (uint64_t)sqlite3_column_int64(rows, 0);
        event.wall_ms = (uint64_t)sqlite3_column_int64(rows, 1);
        (void)sqlite3_snprintf(sizeof(event.subject), event.subject, "%s",
                               sqlite3_column_text(rows, 2));
        (void)sqlite3_snprintf(sizeof(event.json), event.json, "%s", sqlite3_column_text(rows, 3));
        each(user, &event);
    }
    (void)sqlite3_finalize(rows);
    (void)sqlite3_close(db);
    return rc == SQLITE_DONE ? 0 : -EIO;
}
