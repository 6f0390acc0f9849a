/*
 * copy_start.c - what has to be before and after the server of a member is started.
 *
 * A replica without data is built from a physical backup (copy_backup.c). If that is not possible,
 * for example because the primary's node runs 0.1.0, a dump is loaded into an empty server. No data
 * is removed before the primary has responded. A primary that was a replica until now is started as
 * a replica and then promoted.
 * Failure modes: data that is nobody's to remove -> HF_SAID_FOREIGN; a source that does not answer,
 * refuses, or cannot be copied as it is -> it waits, and says why.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/server/copy_member.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"

#define LOGIN_FILE "copies.cnf"
#define AGAIN_MS 1000u
#define ASK_MS 30000u
#define CONNECT_S 3u
#define ANSWER_S 20u

/* clang-format off */
/* Obstacles to any replica. A dump silently omits what its login cannot see. */
static const char obstacles[] =
    "SELECT CONCAT_WS('; ', "
    "IF(@@log_bin, NULL, 'the binary log is off (restart the primary with holdfast move)'), "
    "IF(@@encrypt_binlog, 'turn off encrypt_binlog', NULL), "
    "IF(COUNT(DISTINCT privilege_type) = 6, NULL, 'the login in replicas.credentials needs "
    "GRANT " HF_MARIADB_PRIVILEGES " ON *.*')) FROM "
    "information_schema.user_privileges WHERE REPLACE(grantee, CHAR(39), '') = CURRENT_USER() AND "
    "privilege_type IN ('SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT', 'BINLOG MONITOR', "
    "'REPLICATION SLAVE')";
/* clang-format on */

struct start {
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    struct hf_process_user owner;
    struct hf_error error;
    json_t *config; /* the options that a new replica inherits */
    struct hf_mariadb_backup backup;
    struct hf_error backup_error;
    bool physical, backup_failed;
    enum hf_mariadb_history history;
    struct hf_strbuf state; /* the primary's GTID state at that comparison */
    uint64_t said;
    bool loads, promotes; /* once its server answers */
    bool serves;
    struct hf_driver_reply last;
};

static bool fail(struct start *start, uint64_t said, const char *text)
{
    hf_error_set(&start->error, "%s", text);
    start->said = said;
    return false;
}

static bool fetch_config(struct start *start, MYSQL *source)
{
    json_decref(start->config);
    start->config = hf_mariadb_config_fetch(source);
    return start->config || fail(start, 0, mysql_error(source));
}

static bool write_login(struct start *start, const struct hf_credentials *login)
{
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    hf_strbuf_add(&file, "[client]\nuser = ");
    hf_mariadb_quote(login->login, &file);
    hf_strbuf_add(&file, "\npassword = ");
    hf_mariadb_quote(login->password, &file);
    hf_strbuf_add(&file, "\n");
    hf_mariadb_tls_client_options(start->request, &file);
    int r = hf_strbuf_ok(&file)
                ? hf_server_write_own(start->request->instance, &start->owner, LOGIN_FILE, &file)
                : -ENOMEM;
    if (r < 0)
        hf_error_set(&start->error, "cannot write " LOGIN_FILE ": %s", strerror(-r));
    return r >= 0;
}

/* After a backup has failed midway, a dump is preferred to another attempt. */
static bool choose_method(struct start *start, MYSQL *source)
{
    struct hf_error dump;
    start->physical =
        !start->backup_failed && hf_mariadb_backup_open(start->request, source, &start->backup,
                                                        start->config, &start->backup_error);
    start->backup_failed = false;
    if (start->physical || hf_mariadb_can_dump(&start->request->engine, source, &dump))
        return true;
    hf_error_set(&start->error, "cannot use mariadb-backup: %s. Cannot use a dump: %s",
                 start->backup_error.text, dump.text);
    return false;
}

static bool source_answers(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_credentials login;
    MYSQL *source;
    bool in =
        hf_mariadb_source_open(request, CONNECT_S, ANSWER_S, &source, &start->error) ==
            HF_SOURCE_ADMITS &&
        hf_mariadb_source_check(source, obstacles, &start->error) && fetch_config(start, source) &&
        hf_mariadb_copy_login(request, &login, &start->error) >= 0 && write_login(start, &login);
    explicit_bzero(&login, sizeof(login));
    start->backup.held =
        in && !hf_mariadb_source_check(
                  source, "SELECT IF(@@rpl_semi_sync_master_enabled, 'held', '')", &start->error);
    in = in && hf_mariadb_copy_fits(request, source, &start->error) && choose_method(start, source);
    /* A waiting account change blocks even the queries of these checks. */
    if (!in && start->backup.held && mysql_ping(source) != 0)
        hf_error_set(&start->error, "a query timed out; " HF_MARIADB_RELEASE);
    mysql_close(source);
    return in;
}

/* Another node would fare no better, and a file that is put right counts at once. */
static bool wait_for_source(struct start *start, bool (*attempt)(struct start *start))
{
    struct hf_driver_reply *waiting = &start->backup.waiting;
    *waiting = (struct hf_driver_reply){.status = HF_DRV_RECOVERS,
                                        .more = true,
                                        .finding = HF_FINDING_CONNECTING,
                                        .text = "connecting to the primary"};
    while (start->send(start->user, waiting) >= 0) {
        if (attempt(start))
            return true;
        waiting->finding = HF_FINDING_START_BLOCKED;
        hf_cut(waiting->text, sizeof(waiting->text), "waiting for the primary: %s",
               start->error.text);
        hf_process_sleep(hf_monotonic_ms() + AGAIN_MS);
    }
    return fail(start, 0, "the start was cancelled");
}

/* What would be written elsewhere would fill this node's own disk. */
static bool is_on_its_disk(struct start *start)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    struct hf_server_places places;
    hf_strbuf_init(&out);
    if (hf_server_places_begin(&places, start->request, &out, &start->error) < 0)
        return false;
    if (out.length)
        out.data[strcspn(out.data, "\n")] = '\0';
    return !out.length || fail(start, 0, out.data);
}

static bool install(struct start *start)
{
    static const char *const lasting[] = {"innodb_page_size", "innodb_log_file_size",
                                          "lower_case_table_names"};
    const struct hf_driver_engine *engine = &start->request->engine;
    struct hf_server_command command = {0};
    char value[32];
    (void)hf_server_add(&command, "%s", hf_mariadb_tool(engine, "mariadb-install-db").path);
    (void)hf_server_add(&command, "--no-defaults");
    (void)hf_server_add(&command, "--datadir=%s/" HF_COPY_MAKING, engine->data);
    (void)hf_server_add(&command, "--auth-root-socket-user=%s", engine->user);
    (void)hf_server_add(&command, "--skip-test-db");
    (void)hf_server_add(&command, "--skip-name-resolve");
    for (size_t s = 0; s < sizeof(lasting) / sizeof(lasting[0]); s++) {
        const char *inherited = json_string_value(json_object_get(start->config, lasting[s]));
        if (hf_mariadb_find_setting(engine->settings, lasting[s], value, sizeof(value)))
            (void)hf_server_add(&command, "--%s=%s", lasting[s], value);
        else if (inherited)
            (void)hf_server_add(&command, "--%s=%s", lasting[s], inherited);
    }
    const struct hf_copy_task task = {"creating the data directory", "create the data directory",
                                      NULL};
    return hf_copy_run_task(start->request, &command, &task, start->send, start->user,
                            &start->error) == 0;
}

static bool fill(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    bool filled =
        wait_for_source(start, source_answers) && hf_mariadb_config_save(request, &start->error) &&
        hf_copy_data_begin(request, &start->owner, &start->error) == 0 &&
        (start->physical ? hf_mariadb_backup_unpack(request, &start->backup, &start->error)
                         : install(start));
    hf_mariadb_backup_close(&start->backup);
    return filled && hf_copy_data_end(request, &start->error) == 0 &&
           hf_mariadb_config_write(request, start->config, &start->error) &&
           (!start->physical || !start->backup.held ||
            hf_mariadb_rewind_backup(request, &start->backup, &start->error));
}

static bool find_owner(struct start *start)
{
    return hf_process_find_user(start->request->engine.user, &start->owner) >= 0 ||
           fail(start, 0, "the operating system user (engine.user) does not exist on this node");
}

static bool create(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    return find_owner(start) && hf_copy_data_begin(request, &start->owner, &start->error) == 0 &&
           install(start) && hf_copy_data_end(request, &start->error) == 0 &&
           (hf_copy_data_promoted(request) == 0 ||
            fail(start, 0, "the data directory is not writable"));
}

bool hf_mariadb_create(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user,
                       struct hf_error *error)
{
    struct start start = {.request = request, .send = send, .user = user};
    bool created = create(&start);
    *error = start.error;
    return created;
}

static bool make(struct start *start)
{
    start->loads = true;
    if (!find_owner(start) || !is_on_its_disk(start))
        return false;
    bool filled = fill(start);
    if (!filled && start->physical) {
        start->backup_failed = true;
        start->backup_error = start->error;
        filled = fill(start);
    }
    return filled;
}

static bool compare_history(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    if (!hf_mariadb_fetch_state(request, &start->state, &start->error))
        return false;
    enum hf_lineage lineage = hf_mariadb_compare_lineage(request, NULL, &start->error);
    if (lineage == HF_LINEAGE_UNKNOWN || lineage == HF_LINEAGE_RESET) {
        start->history = HF_BINLOG_UNRELATED;
        return lineage == HF_LINEAGE_RESET;
    }
    struct hf_error incomplete = start->error;
    start->history = hf_mariadb_compare_history(request, start->state.data, &start->error);
    if (start->history == HF_BINLOG_DIVERGED && lineage == HF_LINEAGE_INCOMPLETE) {
        start->history = HF_BINLOG_UNMANAGED;
        start->error = incomplete;
    }
    if (start->history == HF_BINLOG_DIVERGED && request->copy.data == HF_DATA_REWIND)
        hf_mariadb_save_discarded(request, start->state.data);
    return true;
}

/* Why the data must stay as it is, or 0. A start that is no comparison adds HF_SAID_FOREIGN,
 * because the core could otherwise answer with a rewind. */
static uint64_t objection(const struct start *start)
{
    uint8_t data = start->request->copy.data;
    uint64_t forked = data == HF_DATA_COMPARE ? HF_SAID_FORKED : HF_SAID_FORKED | HF_SAID_FOREIGN;
    switch (start->history) {
    case HF_BINLOG_UNRELATED:
        return HF_SAID_FOREIGN;
    case HF_BINLOG_UNKNOWN:
        return data == HF_DATA_COMPARE ? HF_SAID_FORKED : HF_SAID_FOREIGN;
    case HF_BINLOG_DIVERGED:
        return data == HF_DATA_REWIND ? 0 : forked;
    case HF_BINLOG_UNMANAGED:
        return HF_SAID_UNMANAGED;
    case HF_BINLOG_CONTAINED:
        break;
    }
    return 0;
}

static bool can_keep_data(const struct start *start)
{
    const struct hf_driver_copy *copy = &start->request->copy;
    return (copy->data == HF_DATA_COMPARE || (copy->replicated && copy->data == HF_DATA_REWIND)) &&
           start->history == HF_BINLOG_CONTAINED &&
           hf_mariadb_is_crash_safe(&start->request->engine);
}

static bool rebuild(struct start *start)
{
    if (start->request->copy.made)
        return fail(start, HF_SAID_LOG_GONE, HF_COPY_NOT_THERE);
    if (!make(start))
        return false;
    hf_unmanaged_clear(start->request);
    return true;
}

/* A restart empties MEMORY tables, and only a dump fills them again. */
static bool has_memory_tables(struct start *start)
{
    MYSQL *source;
    json_auto_t *answer = NULL;
    if (hf_mariadb_source_open(start->request, CONNECT_S, ANSWER_S, &source, &start->error) ==
        HF_SOURCE_ADMITS)
        answer = hf_mariadb_source_pairs(source, HF_MARIADB_SKIP_LOCKED
                                         "SELECT 'tables', " HF_MARIADB_MEMORY_TABLES);
    mysql_close(source);
    return json_object_size(answer);
}

/* Only HF_DATA_REWIND proves that the primary has every acknowledged commit. */
static bool rewind_data(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    return request->copy.data == HF_DATA_REWIND && hf_mariadb_is_crash_safe(&request->engine) &&
           !has_memory_tables(start) &&
           hf_mariadb_rewind(request, start->state.data, start->send, start->user, &start->error) &&
           hf_mariadb_compare_history(request, start->state.data, &start->error) ==
               HF_BINLOG_CONTAINED;
}

static bool rejoin(struct start *start)
{
    if (!wait_for_source(start, compare_history))
        return false;
    start->said = objection(start);
    if (start->said)
        return false;
    hf_unmanaged_clear(start->request);
    return can_keep_data(start) || rewind_data(start)
               ? hf_copy_data_note(start->request, &start->error) == 0
               : rebuild(start);
}

static const char *const everything[] = {"--all-databases",
                                         "--single-transaction",
                                         "--master-data=1",
                                         "--gtid",
                                         "--routines",
                                         "--events",
                                         "--hex-blob",
                                         "--dump-history",
                                         "--max-allowed-packet=1G",
                                         "--default-character-set=utf8mb4",
                                         "--ignore-table=mysql.gtid_slave_pos",
                                         NULL};

/* Loaded first, because an event cannot be created before its time zone exists. */
static const char *const time_zones[] = {
    "--skip-lock-tables",        "mysql", "time_zone", "time_zone_name", "time_zone_transition",
    "time_zone_transition_type", NULL};

static bool play_dump(struct start *start, const char *const *arguments)
{
    const struct hf_driver_request *request = start->request;
    struct hf_server_command dump = {0}, play = {0};
    char folder[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(request->instance, folder, sizeof(folder));
    (void)hf_server_add(&dump, "%s", hf_mariadb_tool(&request->engine, "mariadb-dump").path);
    (void)hf_server_add(&dump, "--defaults-file=%s/" LOGIN_FILE, folder);
    (void)hf_server_add(&dump, "--host=%s", request->copy.source);
    (void)hf_server_add(&dump, "--port=%u", hf_mariadb_source_port(request));
    for (; *arguments; arguments++)
        (void)hf_server_add(&dump, "%s", *arguments);
    (void)hf_server_add(&play, "%s", hf_mariadb_tool(&request->engine, "mariadb").path);
    (void)hf_server_add(&play, "--no-defaults");
    (void)hf_server_add(&play, "--binary-mode");
    (void)hf_server_add(&play, "--comments");
    (void)hf_server_add(&play, "--database=mysql");
    (void)hf_server_add(&play, "--max-allowed-packet=1G");
    (void)hf_server_add(&play, "--socket=%s/" HF_MARIADB_SOCKET, folder);
    (void)hf_server_add(&play, "--user=%s", request->engine.user);
    (void)hf_server_add(&play, "--init-command=SET sql_log_bin = 0, max_statement_time = 0, "
                               "autocommit = 1, innodb_strict_mode = 0, wait_timeout = 86400");
    return hf_mariadb_transfer(request, &dump, 0, &play, start->send, start->user, &start->error);
}

/* Restores the two settings that were overridden while the dump was loaded. */
static bool end_load(const struct start *start, struct hf_mariadb *own, unsigned long packet_bytes)
{
    const char *zone = json_string_value(json_object_get(start->config, "default_time_zone"));
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    hf_strbuf_addf(&sql, "SET GLOBAL max_allowed_packet = %lu, GLOBAL time_zone = ", packet_bytes);
    hf_mariadb_quote(zone ? zone : "SYSTEM", &sql);
    return hf_strbuf_ok(&sql) &&
           hf_mariadb_do(own, start->request, sql.data, hf_monotonic_ms() + ASK_MS);
}

/* Loads the dump, if any, and starts the binary log at the position of the data. */
static bool load(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_mariadb own;
    hf_mariadb_init(&own);
    bool done =
        hf_mariadb_do(&own, request, "SELECT @@max_allowed_packet", hf_monotonic_ms() + ASK_MS);
    unsigned long packet_bytes = strtoul(own.value, NULL, 10);
    done = done && hf_mariadb_do(&own, request, "SET GLOBAL max_allowed_packet = 1073741824",
                                 hf_monotonic_ms() + ASK_MS);
    if (done && !start->physical &&
        !(play_dump(start, time_zones) && play_dump(start, everything))) {
        hf_mariadb_close(&own);
        return false;
    }
    hf_mariadb_close(&own); /* it may have been idle for too long */
    /* The account tables are not InnoDB tables, so they must be flushed. */
    static const char *const after_dump[] = {"FLUSH LOCAL TABLES", "SELECT @@gtid_slave_pos"};
    char directory[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(request->instance, directory, sizeof(directory));
    done =
        done && hf_mariadb_do(&own, request, "FLUSH LOCAL PRIVILEGES", hf_monotonic_ms() + ASK_MS);
    if (done)
        (void)hf_mariadb_restore_login(own.client, directory);
    for (size_t t = 0; done && t < sizeof(after_dump) / sizeof(after_dump[0]); t++)
        done = hf_mariadb_do(&own, request, after_dump[t], hf_monotonic_ms() + ASK_MS);
    char position[HF_GTID_TEXT];
    hf_cut(position, sizeof(position), "%s", start->physical ? start->backup.position : own.value);
    done = done && hf_mariadb_reset_log(&own, request, position);
    done = done && end_load(start, &own, packet_bytes);
    hf_mariadb_close(&own);
    return done ? hf_copy_data_sync(request, &start->error) == 0 &&
                      hf_copy_data_note(request, &start->error) == 0
                : fail(start, 0, own.text);
}

/* They are not synced, and after a crash may name a relay log that is gone. */
static void forget_positions(const struct hf_driver_engine *engine)
{
    static const char *const names[] = {"master.info", "relay-log.info"};
    char path[HF_DRIVER_PATH_MAX + 32];
    for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++) {
        (void)snprintf(path, sizeof(path), "%s/%s", engine->data, names[n]);
        (void)hf_theirs_unlink(engine->user, path);
    }
}

/* A member whose database files were deleted is rebuilt like an incomplete replica. */
static enum hf_copy_found look(const struct hf_driver_request *request)
{
    enum hf_copy_found found = hf_copy_data_look(request);
    bool emptied =
        request->copy.replicated && (found == HF_FOUND_COPY || found == HF_FOUND_OTHER) &&
        !hf_mariadb_has_file(&request->engine, HF_MARIADB_SYSTEM_TABLE) && errno == ENOENT;
    return emptied ? HF_FOUND_HALF : found;
}

static bool claim_directory(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    if (request->copy.data == HF_DATA_SURVEY) {
        hf_member_survey(request, hf_mariadb_classify, start->send, start->user);
        return fail(start, 0, "the start was cancelled");
    }
    hf_copy_remove_lost_found(request);
    return !hf_mariadb_has_foreign_server(request, &start->error) &&
           hf_server_clear(request->instance, &start->error) == 0;
}

static bool prepare(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    bool member = request->copy.replicated;
    if (member && !claim_directory(start))
        return false;
    enum hf_copy_found found = look(request);
    bool has_data = found != HF_FOUND_NOTHING && found != HF_FOUND_HALF;
    bool is_copy = found == HF_FOUND_COPY || found == HF_FOUND_OTHER;
    if (has_data && request->copy.data != HF_DATA_DISCARD &&
        hf_unmanaged_record(request, hf_mariadb_unmanaged_cause(request), &start->error) < 0)
        return false;
    if (request->copy.role == HF_COPY_PRIMARY) {
        if (request->copy.data == HF_DATA_CREATE && !has_data)
            return hf_ship_check_unused(request->engine.backups, &start->error) == 0 &&
                   create(start);
        start->promotes = is_copy;
        return found != HF_FOUND_HALF ||
               fail(start, 0, "cannot start as primary: the replica was not completely built");
    }
    if (found == HF_FOUND_COPY && hf_mariadb_may_have_lost_rows(&request->engine, &start->error)) {
        start->said = HF_SAID_FOREIGN | HF_SAID_CRASH_UNSAFE;
        return false;
    }
    if (found == HF_FOUND_COPY)
        return true;
    /* A start would commit the waiting transactions, which rules out a rewind. */
    if (member && request->copy.data == HF_DATA_ADOPT && found == HF_FOUND_OWN &&
        hf_mariadb_is_superseded(request, &start->error)) {
        start->said = HF_SAID_FORKED;
        return false;
    }
    if (request->copy.data == HF_DATA_ADOPT && has_data)
        return hf_copy_data_note(request, &start->error) == 0;
    if (member && has_data && request->copy.made)
        return fail(start, HF_SAID_FORKED, "the data directory was replaced");
    if ((request->copy.data == HF_DATA_REWIND && has_data && !request->copy.made) ||
        (request->copy.data == HF_DATA_COMPARE && has_data) ||
        (request->copy.data == HF_DATA_SPARE && is_copy))
        return rejoin(start);
    if (found == HF_FOUND_OWN && request->copy.data != HF_DATA_DISCARD)
        return fail(start, HF_SAID_FOREIGN,
                    "the data directory is not empty and does not contain a replica");
    return rebuild(start);
}

/* The last reply of the server's start is held back. What is left to do is done after that start
 * has closed its socket for news: a server whose news nobody reads stands still. */
static int pass_on(void *user, const struct hf_driver_reply *reply)
{
    struct start *start = user;
    if (!reply->more && reply->status == HF_DRV_OK)
        hf_mariadb_watch_starts(start->request);
    if (reply->more || reply->status != HF_DRV_OK || (!start->loads && !start->promotes))
        return start->send(start->user, reply);
    start->last = *reply;
    start->serves = true;
    return 0;
}

static void finish(struct start *start)
{
    struct hf_driver_reply promoted = {0};
    if (start->loads && !load(start))
        hf_reply_fail(&start->last, HF_DRV_FAILED, 0, "%s", start->error.text);
    if (start->promotes)
        hf_mariadb_promote(start->request, &promoted);
    if (promoted.status != HF_DRV_OK)
        hf_reply_fail(&start->last, HF_DRV_FAILED, 0, "%s", promoted.text);
    (void)start->send(start->user, &start->last);
}

void hf_mariadb_start_member(const struct hf_driver_request *request, hf_driver_reply_fn send,
                             void *user)
{
    struct start start = {
        .request = request, .send = send, .user = user, .backup = {.send = send, .user = user}};
    struct hf_driver_reply refused = {0};
    hf_strbuf_init(&start.state);
    hf_strbuf_init(&start.backup.state);
    if (request->copy.role == HF_COPY_NONE || prepare(&start)) {
        if (request->copy.role != HF_COPY_NONE)
            hf_mariadb_record_owner(request);
        if (request->copy.role == HF_COPY_FOLLOWS || start.promotes)
            forget_positions(&request->engine);
        if (request->copy.role == HF_COPY_FOLLOWS &&
            (start.loads || !hf_mariadb_has_unrecorded_reset(request, &start.error)))
            hf_mariadb_unpin_log(request);
        hf_mariadb_unwatch_starts(request);
        hf_mariadb_start(request, pass_on, &start);
        if (start.serves)
            finish(&start);
    } else {
        hf_reply_fail(&refused, HF_DRV_FAILED, 0, "%s", start.error.text);
        refused.copies.said = start.said;
        (void)send(user, &refused);
    }
    json_decref(start.config);
    hf_strbuf_release(&start.state);
    hf_strbuf_release(&start.backup.state);
}
