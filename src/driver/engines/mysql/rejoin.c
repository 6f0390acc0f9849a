/*
 * rejoin.c - compares the data of a stopped MySQL server with the primary, and rewinds it.
 *
 * A commit that waits for a replica is in the binary log, but InnoDB has only prepared it. Crash
 * recovery commits it if the log has it, and otherwise rolls it back. So the log of a crashed
 * primary is truncated at the first transaction that the new primary lacks. A temporary, read-only
 * server then recovers, and its GTID set is compared. InnoDB stores the GTID of every transaction
 * that it has committed, so the set shows one that the truncation could not undo.
 * Failure modes: the tail has DDL, XA or compressed transactions -> it stays, and the data is
 * cloned. A transaction was committed -> something bypassed the wait, and the data is retained.
 */
#include <fnmatch.h>
#include <string.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"

#define EMPTY_LOG_MAX 1000000
#define STARTED ") starting as process "
#define RELEASED "SEMISYNC: Forced shutdown"
#define RELEASED_CAUSE "a shutdown may have acknowledged commits without a replica"
#define BYPASSED_CAUSE "it committed without waiting for a replica"

/* The relay log is the only file that shows a replica's configuration. */
bool hf_mysql_is_replica(const struct hf_driver_engine *engine)
{
    json_auto_t *names = hf_ship_names(engine->user, engine->data);
    for (size_t n = 0; n < json_array_size(names); n++) {
        if (fnmatch("*relay*.[0-9][0-9][0-9][0-9][0-9][0-9]",
                    json_string_value(json_array_get(names, n)), 0) == 0)
            return true;
    }
    return false;
}

static bool shutdown_released_commits(const struct hf_driver_request *request)
{
    char path[HF_DRIVER_PATH_MAX];
    char text[HF_SERVER_LOG_MAX + 1];
    (void)hf_server_log(request->instance, request->engine.type, path, sizeof(path));
    text[hf_server_read_log(path, 0, text)] = '\0';
    const char *last_run = text;
    for (const char *at = strstr(text, STARTED); at; at = strstr(at + 1, STARTED))
        last_run = at;
    return strstr(last_run, RELEASED) != NULL;
}

static void find_any(void *found, const struct hf_mysql_transaction *one)
{
    *(bool *)found |= one->gtid.number != 0;
}

/* The error log may be rotated or filtered. A primary that has closed its binary log has finished
 * every commit in it. A temporary server leaves a log without commits. */
static bool was_shut_down(const struct hf_driver_request *request)
{
    json_auto_t *logs = hf_mariadb_list_logs(request);
    const char *newest = json_string_value(json_array_get(logs, json_array_size(logs) - 1));
    struct stat file;
    if (!newest || hf_copy_data_look(request) != HF_FOUND_OWN || hf_mariadb_has_crashed(request) ||
        hf_theirs_stat(request->engine.user, newest, &file) < 0)
        return false;
    bool found = file.st_size > EMPTY_LOG_MAX;
    if (!found)
        (void)hf_mysql_scan(request->engine.user, newest, find_any, &found);
    return found;
}

static void find_anonymous(void *found, const struct hf_mysql_transaction *one)
{
    *(bool *)found |= one->anonymous;
}

/* Without Holdfast's options, a server logs its transactions without GTIDs. */
const char *hf_mysql_unmanaged_cause(const struct hf_driver_request *request,
                                     const struct timespec *created)
{
    if (!created)
        return shutdown_released_commits(request) || was_shut_down(request) ? RELEASED_CAUSE : NULL;
    json_auto_t *logs = hf_mariadb_list_logs(request);
    bool anonymous = false;
    for (size_t n = 0; n < json_array_size(logs); n++) {
        const char *path = json_string_value(json_array_get(logs, n));
        if (hf_mariadb_changed_since(request->engine.user, path, *created))
            (void)hf_mysql_scan(request->engine.user, path, find_anonymous, &anonymous);
    }
    return anonymous ? HF_UNMANAGED_UNLOGGED : hf_mariadb_judge_start(request, created);
}

struct tail {
    const char *state;
    off_t offset;
    struct hf_mysql_gtid first;
    bool irreversible;
};

static void add_to_tail(void *argument, const struct hf_mysql_transaction *one)
{
    struct tail *tail = argument;
    bool lacked = one->gtid.number && !hf_mysql_contains(tail->state, &one->gtid);
    if (!tail->offset && !lacked)
        return;
    if (!tail->offset)
        *tail = (struct tail){tail->state, one->offset, one->gtid, false};
    bool begins = strncmp(one->statement, "BEGIN", strlen("BEGIN")) == 0;
    bool proof = strncmp(one->statement, HF_MYSQL_PROOF, strlen(HF_MYSQL_PROOF)) == 0;
    bool torn = one->last && (begins || !one->statement[0]);
    tail->irreversible |= !lacked || one->opaque || !(proof || torn || (begins && one->commits));
}

/* The tail of the newest log, if this instance's crashed server wrote it. */
static struct tail find_tail(const struct hf_driver_request *request, const char *state,
                             struct hf_ship_path *ret_path)
{
    struct tail tail = {.state = state};
    json_auto_t *logs = hf_mariadb_list_logs(request);
    const char *path = json_string_value(json_array_get(logs, json_array_size(logs) - 1));
    *ret_path = hf_ship_path("%s", path ? path : "");
    if (hf_mariadb_is_owner(request) != 1 || !hf_mariadb_has_crashed(request) ||
        hf_unmanaged_read(request).cause[0] ||
        !hf_mysql_scan(request->engine.user, path, add_to_tail, &tail).end)
        return (struct tail){0};
    return tail;
}

bool hf_mysql_has_diverged(const struct hf_driver_request *request, struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP state;
    struct hf_ship_path path;
    MYSQL *source = NULL;
    hf_strbuf_init(&state);
    bool fetched = hf_mariadb_source_reach(request, &source, error) == HF_SOURCE_ADMITS &&
                   hf_mysql_fetch_state(source, &state, error);
    mysql_close(source);
    struct tail tail = fetched ? find_tail(request, state.data, &path) : (struct tail){0};
    hf_error_set(error, "the primary lacks its transactions from %s:%llu on", tail.first.uuid,
                 (unsigned long long)tail.first.number);
    return tail.offset != 0;
}

/* Returns the first transaction that was removed. The removed ones are saved first. */
static struct hf_mysql_gtid truncate_tail(const struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_ship_path path;
    if (start->verdict.action != HF_VERDICT_REWIND || hf_copy_data_look(request) != HF_FOUND_OWN ||
        !hf_mariadb_is_crash_safe(&request->engine))
        return (struct hf_mysql_gtid){"", 0};
    struct tail tail = find_tail(request, start->state.data, &path);
    bool truncated =
        tail.offset && !tail.irreversible &&
        hf_mariadb_save_discarded(request, start->state.data) &&
        hf_mariadb_truncate_log(request->engine.user, start->verdict, path.text, tail.offset);
    return truncated ? tail.first : (struct hf_mysql_gtid){"", 0};
}

/* The binary log of adopted data keeps the default name. */
static bool write_config(struct hf_mariadb_start *start)
{
    hf_mysqld_remove(start->config, "log_bin");
    return hf_mysqld_write_config(start->request, start->config, NULL, &start->error);
}

/* A replica that was never managed has its settings outside the data directory. */
static bool contact(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    bool inherits = start->adopts && !hf_mariadb_has_file(&request->engine, "my.cnf");
    MYSQL *source = NULL;
    bool done = hf_mariadb_source_reach(request, &source, &start->error) == HF_SOURCE_ADMITS &&
                hf_mysql_fetch_state(source, &start->state, &start->error) &&
                (!inherits || (hf_start_fetch_config(start, source) && write_config(start)));
    mysql_close(source);
    return done;
}

/* Whatever the relay log of contained data has, the primary has too. */
static bool compare_running(struct hf_mariadb_start *start, struct hf_mysql_comparison *ret)
{
    const struct hf_driver_request *request = start->request;
    struct hf_mariadb own = {0};
    MYSQL *source = NULL;
    bool done = hf_mariadb_source_reach(request, &source, &start->error) == HF_SOURCE_ADMITS &&
                hf_mysql_compare_sets(&own, request, source, ret, &start->error);
    mysql_close(source);
    if (done && ret->harmless)
        ret->history = HF_BINLOG_CONTAINED;
    if (done && ret->history == HF_BINLOG_CONTAINED)
        done = ((!ret->harmless || hf_mysql_drop_errant(&own, request)) &&
                hf_mysql_reset_replica(&own, request)) ||
               hf_start_fail(start, 0, own.text);
    hf_mariadb_close(&own);
    return done;
}

/* A rewound server would use its removed GTIDs again, which an absent replica may still have. The
 * directory may also be a copy of another member's. Either way, it needs a new UUID. */
static bool renew_uuid(struct hf_mariadb_start *start)
{
    hf_mysql_forget_own(start->request);
    return hf_copy_data_remove(start->request, hf_mysql_dialect.created_file) == 0 ||
           hf_start_fail(start, 0, "the data directory is not writable");
}

bool hf_mysql_compare(struct hf_mariadb_start *start)
{
    struct hf_driver_request request = *start->request;
    struct hf_driver_reply stopped;
    if (!contact(start))
        return false;
    struct hf_mysql_comparison found = {.lacked = truncate_tail(start)};
    hf_mariadb_unwatch_starts(&request);
    if (!hf_mysql_start_briefly(start, &request, "comparing the data with the primary")) {
        start->history =
            hf_mariadb_is_owner(&request) == 1 ? HF_BINLOG_UNKNOWN : HF_BINLOG_UNRELATED;
        return !hf_mariadb_disk_is_full(&request.engine);
    }
    bool compared = compare_running(start, &found);
    request.stop_mode = HF_STOP_PLANNED;
    hf_mariadb_stop(&request, &stopped);
    start->history = found.history;
    if (compared && found.has_lacked && found.history == HF_BINLOG_DIVERGED) {
        (void)hf_unmanaged_record(&request, BYPASSED_CAUSE, &(struct hf_error){""});
        (void)hf_unmanaged_verdict(&request, &start->error);
        start->history = HF_BINLOG_UNMANAGED;
    }
    if (compared && start->history == HF_BINLOG_CONTAINED)
        return renew_uuid(start);
    hf_mariadb_watch_starts(&request);
    if (compared && start->history == HF_BINLOG_DIVERGED &&
        start->verdict.action == HF_VERDICT_REWIND && !found.lacked.number)
        (void)hf_mariadb_save_discarded(&request, start->state.data);
    return compared;
}

bool hf_mysql_is_rewound(struct hf_mariadb_start *start)
{
    return start->history == HF_BINLOG_CONTAINED;
}
