#include "daemon/journal/store.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"

#define VERSION 1

static const char *const schema =
    "PRAGMA journal_mode = WAL;"
    "PRAGMA synchronous = FULL;"
    "CREATE TABLE IF NOT EXISTS snapshot (part INTEGER PRIMARY KEY, bytes BLOB NOT NULL);"
    "CREATE TABLE IF NOT EXISTS decision (id INTEGER PRIMARY KEY AUTOINCREMENT,"
    " state_index INTEGER NOT NULL, bytes BLOB NOT NULL);"
    "CREATE TABLE IF NOT EXISTS recovery (id INTEGER PRIMARY KEY AUTOINCREMENT,"
    " instance TEXT NOT NULL, wall_ms INTEGER NOT NULL, log_bytes INTEGER, engine_ms INTEGER,"
    " takeover_ms INTEGER, calculated_ms INTEGER);"
    "CREATE TABLE IF NOT EXISTS asked (id INTEGER PRIMARY KEY AUTOINCREMENT,"
    " state_index INTEGER NOT NULL, wall_ms INTEGER NOT NULL, reason TEXT NOT NULL,"
    " who TEXT NOT NULL);"
    "CREATE TABLE IF NOT EXISTS history (number INTEGER PRIMARY KEY, wall_ms INTEGER NOT NULL,"
    " subject TEXT NOT NULL, json TEXT NOT NULL);";

static int run(struct hf_store *store, const char *sql)
{
    return sqlite3_exec(store->db, sql, NULL, NULL, NULL) == SQLITE_OK ? 0 : -EIO;
}

static int version_of(sqlite3 *db)
{
    sqlite3_stmt *statement = NULL;
    int version = -1;
    if (sqlite3_prepare_v2(db, "PRAGMA user_version", -1, &statement, NULL) == SQLITE_OK &&
        sqlite3_step(statement) == SQLITE_ROW)
        version = sqlite3_column_int(statement, 0);
    (void)sqlite3_finalize(statement);
    return version;
}

/* Where all of it is there nothing is written: a start that waits for the disk costs the node its
 * instances. */
static bool is_made(struct hf_store *store)
{
    return run(store, schema) == 0 &&
           (run(store, "SELECT calculated_ms FROM recovery LIMIT 0") == 0 ||
            run(store, "ALTER TABLE recovery ADD COLUMN calculated_ms INTEGER") == 0) &&
           (version_of(store->db) == VERSION || run(store, "PRAGMA user_version = 1") == 0);
}

static bool is_full(const char *dir)
{
    struct hf_file_room room;
    return hf_file_room(dir, &room) == 0 && room.root < 1u << 20;
}

/* A full disk spoils nothing: who moved the journal away for that would lose what it has. */
static void explain(const struct hf_store *store, const char *dir, struct hf_error *error)
{
    const char *why = store->db ? sqlite3_errmsg(store->db) : "out of memory";
    if (is_full(dir))
        hf_error_set(error,
                     "cannot use %s/journal.db: the disk is full (%s). Free some space, but do not "
                     "remove the journal: df -h %s; du -xh -d 2 /var | sort -h | tail",
                     dir, why, dir);
    else
        hf_error_set(error,
                     "cannot use %s/journal.db: %s. This file holds the node's copy of the cluster "
                     "state. If it is damaged and the other nodes are healthy, move it away and "
                     "restart holdfastd, which then fetches the state from them",
                     dir, why);
}

/* The configuration in it may have secrets. SQLite gives its further files the mode of the first.
 * No descriptor of one that is there is closed: that would end this process's locks on it. */
static void keep_private(const char *path)
{
    static const char *const ends[] = {"", "-wal", "-shm"};
    (void)mknod(path, S_IFREG | 0600, 0);
    for (size_t e = 0; e < sizeof(ends) / sizeof(ends[0]); e++) {
        char name[4200];
        (void)snprintf(name, sizeof(name), "%s%s", path, ends[e]);
        (void)chmod(name, 0600);
    }
}

static int open_file(struct hf_store *store, const char *path)
{
    int rc = sqlite3_open_v2(
        path, &store->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, NULL);
    return rc == SQLITE_OK ? sqlite3_busy_timeout(store->db, 10000) : rc;
}

/* Holdfast 0.1.0 created STRICT tables, which SQLite before 3.37 reports as a malformed schema.
 * The keyword does not affect how rows are stored. Returns true if the file must be reopened. */
static bool remove_strict(struct hf_store *store)
{
    if (sqlite3_libversion_number() >= 3037000 ||
        sqlite3_exec(store->db, "SELECT 1 FROM sqlite_master", NULL, NULL, NULL) != SQLITE_CORRUPT)
        return false;
    (void)run(store, "PRAGMA writable_schema = ON;"
                     "UPDATE sqlite_master SET sql = replace(replace(sql, ') STRICT,', ')'),"
                     " ') STRICT', ')') WHERE sql LIKE '%) STRICT%'");
    return true;
}

int hf_store_open(struct hf_store *store, const char *dir, struct hf_error *error)
{
    char path[4096];
    *store = (struct hf_store){0};
    if (mkdir(dir, 0700) < 0 && errno != EEXIST) {
        int rc = -errno;
        hf_error_set(error, "cannot create the state directory %s: %m", dir);
        return rc;
    }
    (void)snprintf(path, sizeof(path), "%s/journal.db", dir);
    keep_private(path);
    int rc = open_file(store, path);
    if (rc == SQLITE_OK && remove_strict(store)) {
        hf_store_close(store); /* reloads the schema */
        rc = open_file(store, path);
    }
    bool ok =
        rc == SQLITE_OK && is_made(store) &&
        sqlite3_prepare_v2(store->db, "INSERT INTO decision (state_index, bytes) VALUES (?, ?)", -1,
                           &store->append, NULL) == SQLITE_OK &&
        sqlite3_prepare_v2(store->db, "INSERT INTO snapshot (part, bytes) VALUES (?, ?)", -1,
                           &store->part, NULL) == SQLITE_OK &&
        sqlite3_prepare_v2(store->db,
                           "INSERT INTO recovery (instance, wall_ms, log_bytes, engine_ms,"
                           " takeover_ms, calculated_ms) VALUES (?, ?, ?, ?, ?, ?)",
                           -1, &store->recovery, NULL) == SQLITE_OK;
    if (ok)
        return 0;
    explain(store, dir, error);
    hf_store_close(store);
    return -EIO;
}

void hf_store_close(struct hf_store *store)
{
    (void)sqlite3_finalize(store->append);
    (void)sqlite3_finalize(store->part);
    (void)sqlite3_finalize(store->recovery);
    (void)sqlite3_close(store->db);
    *store = (struct hf_store){0};
}

int hf_store_begin(struct hf_store *store)
{
    return run(store, "BEGIN IMMEDIATE");
}

int hf_store_commit(struct hf_store *store)
{
    return run(store, "COMMIT");
}

int hf_store_rollback(struct hf_store *store)
{
    return run(store, "ROLLBACK");
}

static int insert(sqlite3_stmt *statement, uint64_t number, const void *bytes, size_t length)
{
    (void)sqlite3_reset(statement);
    bool ok = sqlite3_bind_int64(statement, 1, (sqlite3_int64)number) == SQLITE_OK &&
              sqlite3_bind_blob64(statement, 2, bytes, length, SQLITE_STATIC) == SQLITE_OK &&
              sqlite3_step(statement) == SQLITE_DONE;
    (void)sqlite3_reset(statement);
    (void)sqlite3_clear_bindings(statement);
    return ok ? 0 : -EIO;
}

int hf_store_append(struct hf_store *store, uint64_t index, const void *bytes, size_t length)
{
    return insert(store->append, index, bytes, length);
}

int hf_store_clear(struct hf_store *store)
{
    store->parts = 0;
    return run(store, "DELETE FROM snapshot; DELETE FROM decision");
}

int hf_store_part(struct hf_store *store, const void *bytes, size_t length)
{
    return insert(store->part, store->parts++, bytes, length);
}

static int read_table(struct hf_store *store, const char *sql, bool snapshot,
                      hf_journal_record_fn record, void *user)
{
    sqlite3_stmt *statement = NULL;
    if (sqlite3_prepare_v2(store->db, sql, -1, &statement, NULL) != SQLITE_OK)
        return -EIO;
    int rc;
    bool go_on = true;
    while (go_on && (rc = sqlite3_step(statement)) == SQLITE_ROW)
        go_on = record(user, snapshot, sqlite3_column_blob(statement, 0),
                       (size_t)sqlite3_column_bytes(statement, 0));
    (void)sqlite3_finalize(statement);
    return !go_on || rc == SQLITE_DONE ? 0 : -EIO;
}

int hf_store_read(struct hf_store *store, hf_journal_record_fn record, void *user)
{
    int rc = read_table(store, "SELECT bytes FROM snapshot ORDER BY part", true, record, user);
    if (rc < 0)
        return rc;
    return read_table(store, "SELECT bytes FROM decision ORDER BY id", false, record, user);
}

/* What is not known is NULL. */
static bool bind_known(sqlite3_stmt *statement, int place, uint64_t number)
{
    int rc = number > INT64_MAX ? sqlite3_bind_null(statement, place)
                                : sqlite3_bind_int64(statement, place, (sqlite3_int64)number);
    return rc == SQLITE_OK;
}

static int drop_old_recoveries(struct hf_store *store)
{
    char sql[128];
    (void)snprintf(sql, sizeof(sql), "DELETE FROM recovery WHERE id <= %lld",
                   (long long)sqlite3_last_insert_rowid(store->db) - (long long)HF_RECOVERY_KEPT);
    return run(store, sql);
}

int hf_store_recovery(struct hf_store *store, const struct hf_recovery_sample *sample)
{
    sqlite3_stmt *statement = store->recovery;
    (void)sqlite3_reset(statement);
    bool ok =
        sqlite3_bind_text(statement, 1, sample->instance,
                          (int)strnlen(sample->instance, sizeof(sample->instance)),
                          SQLITE_STATIC) == SQLITE_OK &&
        bind_known(statement, 2, sample->wall_ms) && bind_known(statement, 3, sample->log_bytes) &&
        bind_known(statement, 4, sample->engine_ms) &&
        bind_known(statement, 5, sample->takeover_ms) &&
        bind_known(statement, 6, sample->calculated_ms) && sqlite3_step(statement) == SQLITE_DONE;
    (void)sqlite3_reset(statement);
    (void)sqlite3_clear_bindings(statement);
    return ok ? drop_old_recoveries(store) : -EIO;
}

/* A number that is no number, or less than none, is not known either. */
static uint64_t known_of(sqlite3_stmt *statement, int column)
{
    sqlite3_int64 number = sqlite3_column_int64(statement, column);
    bool known = sqlite3_column_type(statement, column) == SQLITE_INTEGER && number >= 0;
    return known ? (uint64_t)number : HF_RECOVERY_UNKNOWN;
}

static struct hf_recovery_sample recovery_of(sqlite3_stmt *statement)
{
    struct hf_recovery_sample sample = {
        .wall_ms = known_of(statement, 1),
        .log_bytes = known_of(statement, 2),
        .engine_ms = known_of(statement, 3),
        .takeover_ms = known_of(statement, 4),
        .calculated_ms = (uint64_t)sqlite3_column_int64(statement, 5),
    };
    const char *name = (const char *)sqlite3_column_text(statement, 0);
    (void)snprintf(sample.instance, sizeof(sample.instance), "%s", name ? name : "");
    return sample;
}

int hf_store_read_recoveries(struct hf_store *store, hf_journal_recovery_fn recovery, void *user)
{
    static const char sql[] = "SELECT instance, wall_ms, log_bytes, engine_ms, takeover_ms,"
                              " max(calculated_ms, 0) FROM recovery ORDER BY id";
    sqlite3_stmt *statement = NULL;
    int rc;
    if (sqlite3_prepare_v2(store->db, sql, -1, &statement, NULL) != SQLITE_OK)
        return -EIO;
    while ((rc = sqlite3_step(statement)) == SQLITE_ROW) {
        struct hf_recovery_sample sample = recovery_of(statement);
        recovery(user, &sample);
    }
    (void)sqlite3_finalize(statement);
    return rc == SQLITE_DONE ? 0 : -EIO;
}
