/*
 * copy_rewind.c - removes unacknowledged transactions from the data of a crashed primary.
 *
 * A commit that waits for the replica is in the binary log, but InnoDB has only prepared it. Crash
 * recovery rolls such a transaction back if the log lacks it. So the log is truncated, and a
 * temporary server must report the rollback of every removed transaction. MariaDB's own truncation
 * (init_rpl_role=SLAVE) is not used, because it can also remove acknowledged transactions.
 * Failure modes: the tail has DDL or non-transactional changes -> nothing changes. A transaction
 * was already committed, or the rewind is interrupted -> the data stays marked as incomplete.
 */
#include "driver/engines/mariadb/copy_rewind.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <errmsg.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_senders.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define ROLLED_BACK "[Note] Rolled back transaction with xid " /* needs log_warnings = 3 */
#define BACKUP_LOG "holdfast-backup"
#define FLAGS_OFFSET 21 /* of the first event; its checksum ignores IN_USE */
#define IN_USE 1U
#define ASK_MS 30000U
#define ELECTION_MS 5000U
#define POLL_MS 100U

struct recovery {
    struct hf_driver_request request;
    hf_driver_reply_fn send;
    void *user;
    struct hf_error *error;
    bool serves;
};

static bool fail(struct hf_error *error, const char *text)
{
    hf_error_set(error, "cannot roll back unacknowledged transactions: %s", text);
    return false;
}

static bool add_settings(struct hf_driver_engine *engine, const char *lines, struct hf_error *error)
{
    size_t used = strlen(engine->settings), left = sizeof(engine->settings) - used;
    return (size_t)snprintf(engine->settings + used, left, "\n%s", lines) < left ||
           fail(error, "engine.settings is too long");
}

bool hf_mariadb_truncate_log(const char *user, struct hf_data_verdict verdict, const char *path,
                             off_t offset)
{
    HF_ASSERT(hf_verdict_discards(verdict));
    const uint8_t flags = IN_USE;
    int fd = hf_theirs_open(user, path, O_WRONLY, 0);
    if (fd < 0)
        return false;
    bool done =
        pwrite(fd, &flags, 1, FLAGS_OFFSET) == 1 && ftruncate(fd, offset) == 0 && fsync(fd) == 0;
    (void)close(fd);
    return done;
}

/* The daemon must not learn the temporary server's pid, or it would report the exit as a failure.
 */
static int take_reply(void *user, const struct hf_driver_reply *reply)
{
    struct recovery *recovery = user;
    if (reply->more)
        return hf_copy_tell(recovery->send, recovery->user, "rewinding: running crash recovery");
    recovery->serves = reply->status == HF_DRV_OK || fail(recovery->error, reply->text);
    return 0;
}

static void remove_rolled_back(const char *user, const char *path, off_t from, json_t *xids)
{
    char line[512];
    int fd = hf_theirs_open(user, path, O_RDONLY, 0);
    if (fd < 0)
        return;
    FILE *log = lseek(fd, from, SEEK_SET) < 0 ? NULL : fdopen(fd, "r");
    if (!log) {
        (void)close(fd);
        return;
    }
    while (fgets(line, sizeof(line), log)) {
        char *found = strstr(line, ROLLED_BACK);
        if (found)
            (void)json_object_del(xids, strsep(&found, "\n") + strlen(ROLLED_BACK));
    }
    (void)fclose(log);
}

static bool is_flushed_at(const struct hf_driver_request *request, const struct hf_gtids *expected)
{
    struct hf_gtids found = {0};
    struct hf_mariadb own;
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    hf_mariadb_init(&own);
    bool answered = hf_mariadb_do(&own, request, "FLUSH LOCAL ENGINE LOGS", until_ms) &&
                    hf_mariadb_do(&own, request, "SELECT @@gtid_binlog_pos", until_ms) &&
                    hf_gtids_add(&found, own.value);
    hf_mariadb_close(&own);
    return answered && hf_gtids_cover(&found, expected) && hf_gtids_cover(expected, &found);
}

static bool recover(struct recovery *recovery, const struct hf_mariadb_tail *tail)
{
    struct hf_driver_request *request = &recovery->request;
    struct hf_driver_reply stopped;
    struct stat before = {0};
    char log[HF_DRIVER_PATH_MAX];
    (void)hf_server_log(request->instance, "mariadb", log, sizeof(log));
    (void)hf_theirs_stat(request->engine.user, log, &before);
    hf_mariadb_unwatch_starts(request);
    hf_mariadb_start(request, take_reply, recovery);
    remove_rolled_back(request->engine.user, log, before.st_size, tail->xids);
    bool verified =
        recovery->serves &&
        (!json_object_size(tail->xids) || fail(recovery->error, "some are already committed")) &&
        (is_flushed_at(request, &tail->kept) || fail(recovery->error, "unexpected GTID position"));
    request->stop_mode = verified ? HF_STOP_PLANNED : HF_STOP_KILL;
    hf_mariadb_stop(request, &stopped);
    return verified && (stopped.status == HF_DRV_OK || fail(recovery->error, stopped.text));
}

bool hf_mariadb_rewind(const struct hf_driver_request *request, struct hf_data_verdict verdict,
                       const char *state, hf_driver_reply_fn send, void *user,
                       struct hf_error *error)
{
    struct recovery recovery = {.request = *request, .send = send, .user = user, .error = error};
    json_auto_t *logs = hf_mariadb_list_logs(request);
    json_auto_t *xids = json_object();
    struct hf_mariadb_tail tail = {.xids = xids};
    HF_ASSERT(hf_verdict_discards(verdict));
    if (!hf_mariadb_find_tail(request->engine.user, logs, state, &tail))
        return fail(error, "some are already committed");
    if (!add_settings(&recovery.request.engine, "log_warnings = 3", error) ||
        !hf_mysqld_save_config(request, request->copy.edition, error) ||
        hf_copy_data_invalidate(request, error) < 0)
        return false;
    if (tail.offset &&
        !(hf_mariadb_keep_logs(request, tail.file + 1) &&
          hf_mariadb_truncate_log(request->engine.user, verdict,
                                  json_string_value(json_array_get(logs, tail.file)), tail.offset)))
        return fail(error, "cannot truncate the binary log");
    return recover(&recovery, &tail);
}

/* The logs have the primary's names, which may differ from those of the replica's own logs. */
static bool index_backup(const struct hf_driver_request *request)
{
    json_auto_t *names = hf_ship_names(request->engine.user, request->engine.data);
    struct hf_strbuf HF_STRBUF_CLEANUP index;
    hf_strbuf_init(&index);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n)), *dot = strrchr(name, '.');
        if (dot && !dot[1 + strspn(dot + 1, "0123456789")] && strstr(name, "aria_log.") != name &&
            strstr(name, HF_COPY_NOTE) != name)
            hf_strbuf_addf(&index, "./%s\n", name);
    }
    return index.length && hf_copy_data_write(request, BACKUP_LOG ".index", index.data) == 0;
}

bool hf_mariadb_rewind_backup(const struct hf_driver_request *request,
                              struct hf_data_verdict verdict,
                              const struct hf_mariadb_backup *backup, struct hf_error *error)
{
    static const char settings[] = "log_bin = " BACKUP_LOG "\nlog_bin_index = " BACKUP_LOG ".index";
    struct hf_driver_request temporary = *request;
    if (!index_backup(request))
        return fail(error, "the backup has no binary log");
    if (!add_settings(&temporary.engine, settings, error) ||
        !hf_mariadb_rewind(&temporary, verdict, backup->state.data, backup->send, backup->user,
                           error))
        return false;
    (void)hf_mariadb_keep_logs(&temporary, 0);
    (void)hf_copy_data_remove(request, BACKUP_LOG ".index");
    (void)hf_copy_data_remove(request, BACKUP_LOG ".state");
    return true;
}

int hf_mariadb_log_in_use(const char *user, const json_t *logs)
{
    const char *newest = json_string_value(json_array_get(logs, json_array_size(logs) - 1));
    uint8_t flags = 0;
    int fd = newest ? hf_theirs_open(user, newest, O_RDONLY, 0) : -1;
    if (fd < 0)
        return -1;
    int in_use = pread(fd, &flags, 1, FLAGS_OFFSET) == 1 ? (flags & IN_USE) != 0 : -1;
    (void)close(fd);
    return in_use;
}

bool hf_mariadb_has_crashed(const struct hf_driver_request *request)
{
    json_auto_t *logs = hf_mariadb_list_logs(request);
    return hf_mariadb_log_in_use(request->engine.user, logs) == 1;
}

/* A login that an election interrupts can end with any other error, such as one from TLS. */
static bool is_unreachable(unsigned error)
{
    return error == CR_CONNECTION_ERROR || error == CR_CONN_HOST_ERROR ||
           hf_mariadb_is_denied(error);
}

/* Sets other->copy.source. Each poll needs a new session, because an election ends the sessions of
 * a replica. A member that does not answer is not asked again. */
static bool find_winner(struct hf_driver_request *other)
{
    static const char query[] = "SELECT IF(CONCAT(@@read_only) IN ('0', 'OFF'), '', 'read-only')";
    struct hf_driver_copy *copy = &other->copy;
    uint64_t until_ms = hf_monotonic_ms() + ELECTION_MS;
    unsigned running = hf_senders_expected(copy);
    for (unsigned turn = 0; running && hf_left_ms(until_ms); turn++) {
        struct hf_error error;
        MYSQL *source;
        unsigned k = turn % HF_MEMBERS_MAX;
        if (!(running >> k & 1))
            continue;
        hf_cut(copy->source, sizeof(copy->source), "%s", copy->nodes[k]);
        bool won = hf_mariadb_source_open(other, 1, 1, &source, &error) == HF_SOURCE_ADMITS &&
                   hf_mariadb_source_check(source, query, &error);
        bool runs = source && !is_unreachable(mysql_errno(source));
        mysql_close(source);
        if (won)
            return true;
        if (!runs && turn < HF_MEMBERS_MAX)
            running &= ~(1U << k);
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    }
    return false;
}

bool hf_mariadb_has_diverged(const struct hf_driver_request *request, struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP state;
    hf_strbuf_init(&state);
    return hf_mariadb_fetch_state(request, &state, error) &&
           hf_mariadb_compare_history(request, state.data, error) == HF_BINLOG_DIVERGED;
}

bool hf_mariadb_is_superseded(const struct hf_driver_request *request, struct hf_error *error)
{
    struct hf_driver_request other = *request;
    return hf_mariadb_has_crashed(request) && find_winner(&other) &&
           hf_dialect(request)->has_diverged(&other, error);
}
