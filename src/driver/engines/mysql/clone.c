/*
 * clone.c - creates a MySQL database, and builds a replica with the clone plugin.
 *
 * Normal sequence: the primary is checked, and the old data is moved out or erased. An empty helper
 * server then clones the primary into HF_COPY_MAKING, and is deleted. The replica's first start
 * recovers the files. A named lock tells the primary that the clone runs (primary.c). Failure
 * modes: the primary has something that a clone would omit -> the start waits, and says what. The
 * network is interrupted -> the plugin resumes. The primary restarts -> the start fails, and the
 * next one begins again.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/json.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/mysql/keyring.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/mysql/relay.h"
#include "driver/engines/mysqld/external.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/pace.h"
#include "driver/ship/ship.h"

#define HELPER "holdfast.helper"
#define ROOT_FILE "holdfast.root.sql"
#define DONOR_IS_BUSY ": 3634 :"
#define ASK_MS 30000U
#define TELL_MS 1000U
#define CONNECT_S 3U
#define ANSWER_S 20U
#define ANY_PATCH 80037UL /* from this version on, only the series must be equal */

/* clang-format off */
static const char obstacles[] =
    "SELECT CONCAT_WS('; ', "
    "IF(@@log_bin AND @@gtid_mode = 'ON', NULL, 'the primary has no binary log with GTIDs (restart "
    "the instance)'), IF(@@binlog_encryption, 'turn off binlog_encryption', NULL), "
    "IF(CONCAT_WS('', @@innodb_data_home_dir, @@innodb_log_group_home_dir, @@innodb_undo_directory, "
    "@@innodb_data_file_path) RLIKE '[^.]/|^/|[.][.]', 'move the InnoDB files into the data directory', NULL), "
    "IF(COUNT(DISTINCT privilege_type) = 6, NULL, 'the replication login needs "
    "GRANT " HF_MYSQL_PRIVILEGES " ON *.*'), " HF_MYSQL_NOT_CLONED ") FROM "
    "information_schema.user_privileges WHERE REPLACE(grantee, CHAR(39 USING utf8mb3), '') = CURRENT_USER() AND "
    "privilege_type IN ('SELECT', 'EVENT', 'PROCESS', 'REPLICATION CLIENT', 'REPLICATION SLAVE', "
    "'BACKUP_ADMIN')";
/* clang-format on */

/* Without a password, any local user could log in as root. */
static const char root_by_socket[] =
    "UPDATE mysql.user SET plugin = 'auth_socket' WHERE User = 'root';\n";

static bool initialize(struct hf_mariadb_start *start, const char *directory)
{
    static const char *const lasting[] = {"innodb_page_size", "innodb_data_file_path",
                                          "lower_case_table_names"};
    const struct hf_driver_engine *engine = &start->request->engine;
    const struct hf_copy_task task = {"creating the data directory", "create the data directory",
                                      NULL};
    struct hf_server_command command = {0};
    char value[256];
    if (hf_copy_data_write(start->request, ROOT_FILE, root_by_socket) < 0)
        return hf_start_fail(start, 0, "the data directory is not writable");
    (void)hf_server_add(&command, "%s", hf_mariadb_tool(engine, NULL).path);
    (void)hf_server_add(&command, "--no-defaults");
    (void)hf_server_add(&command, "--initialize-insecure");
    (void)hf_server_add(&command, "--datadir=%s/%s", engine->data, directory);
    (void)hf_server_add(&command, "--init-file=%s/" ROOT_FILE, engine->data);
    /* The first start creates the keys that it needs, and the caller syncs the files. */
    (void)hf_mariadb_add_options(
        &command, HF_ARGV("innodb-redo-log-capacity=8M", "innodb-doublewrite=OFF",
                          "innodb-flush-log-at-trx-commit=0", "auto-generate-certs=OFF",
                          "caching-sha2-password-auto-generate-rsa-keys=OFF",
                          "sha256-password-auto-generate-rsa-keys=OFF"));
    for (size_t s = 0; s < sizeof(lasting) / sizeof(lasting[0]); s++) {
        const char *inherited = hf_mysqld_value(start->config, lasting[s]);
        if (hf_mariadb_find_setting(engine->settings, lasting[s], value, sizeof(value)))
            (void)hf_server_add(&command, "--%s=%s", lasting[s], value);
        else if (inherited)
            (void)hf_server_add(&command, "--%s=%s", lasting[s], inherited);
    }
    int r =
        hf_copy_run_task(start->request, &command, &task, start->send, start->user, &start->error);
    (void)hf_copy_data_remove(start->request, ROOT_FILE);
    return r == 0;
}

bool hf_mysql_install(struct hf_mariadb_start *start)
{
    return initialize(start, HF_COPY_MAKING);
}

struct brief {
    struct hf_mariadb_start *start;
    const char *doing;
    bool serves;
};

static int take_reply(void *user, const struct hf_driver_reply *reply)
{
    struct brief *brief = user;
    if (reply->more)
        return hf_copy_tell(brief->start->send, brief->start->user, "%s", brief->doing);
    brief->serves = reply->status == HF_DRV_OK || hf_start_fail(brief->start, 0, reply->text);
    return 0;
}

bool hf_mysql_start_briefly(struct hf_mariadb_start *start, const struct hf_driver_request *request,
                            const char *doing)
{
    struct brief brief = {start, doing, false};
    hf_error_set(&start->error, "the start was cancelled");
    hf_mariadb_start(request, take_reply, &brief);
    return brief.serves;
}

static bool has_same_version(struct hf_mariadb_start *start, MYSQL *source)
{
    const struct hf_driver_engine *engine = &start->request->engine;
    struct hf_server_command command = {0};
    char text[1024] = "";
    (void)hf_server_add(&command, "%s", hf_mariadb_tool(engine, NULL).path);
    (void)hf_server_add(&command, "--no-defaults");
    (void)hf_server_add(&command, "--version");
    (void)hf_server_ask_program(&command, engine->user, hf_monotonic_ms() + ASK_MS, text,
                                sizeof(text));
    char *at = strstr(text, "Ver ");
    unsigned long ours = 0;
    unsigned long theirs = mysql_get_server_version(source);
    at = at ? at + strlen("Ver") : NULL;
    for (unsigned part = 0; at && *at && part < 3; part++)
        ours = ours * 100 + strtoul(at + 1, &at, 10);
    if (ours == theirs || (ours / 100 == theirs / 100 && ours >= ANY_PATCH && theirs >= ANY_PATCH))
        return true;
    hf_error_set(&start->error, "a clone needs the primary's version of MySQL, %s, on this node",
                 mysql_get_server_info(source));
    return false;
}

/* start->state gets the settings without which a clone is refused. */
static bool fetch_options(struct hf_mariadb_start *start, MYSQL *source)
{
    static const char query[] =
        "SELECT DISTINCT CONCAT('plugin_load_add = ', plugin_library), '' FROM "
        "information_schema.plugins WHERE plugin_library RLIKE '^[[:alnum:]_.-]+$' AND "
        "plugin_status = 'ACTIVE' AND plugin_type <> 'KEYRING' AND " HF_SQL_IS_USERS_PLUGIN(
            "plugin_library") " UNION ALL "
                              "SELECT CONCAT(variable_name, ' = ', variable_value), '' FROM "
                              "performance_schema.global_variables WHERE variable_name IN "
                              "('character_set_server', "
                              "'collation_server', 'character_set_filesystem')";
    json_auto_t *lines = hf_mariadb_source_pairs(source, query);
    hf_strbuf_clear(&start->state);
    for (void *at = json_object_iter(lines); at; at = json_object_iter_next(lines, at))
        hf_strbuf_addf(&start->state, "%s\n", json_object_iter_key(at));
    return lines ? hf_start_fetch_config(start, source)
                 : hf_start_fail(start, 0, mysql_error(source));
}

/* A clone puts such a file at the primary's path, and never overwrites one. */
static bool has_free_paths(struct hf_mariadb_start *start, MYSQL *source)
{
    json_auto_t *files =
        hf_mariadb_source_pairs(source, "SELECT path, '' " HF_MYSQL_EXTERNAL_FILES);
    for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at)) {
        if (hf_theirs_access(start->request->engine.user, json_object_iter_key(at), F_OK) == 0) {
            hf_error_set(&start->error,
                         "the tablespace %s is outside the data directory, and this node has an "
                         "earlier copy; rename that file on the replica's node",
                         json_object_iter_key(at));
            return false;
        }
    }
    return files || hf_start_fail(start, 0, mysql_error(source));
}

/* A donor serves one clone at a time, so replicas take turns with the lock. */
static bool wait_for_turn(struct hf_mariadb_start *start, MYSQL *source)
{
    while (!hf_mariadb_source_check(source, HF_MYSQL_AWAITS_TURN, &start->error)) {
        if (mysql_errno(source) ||
            hf_copy_tell(start->send, start->user, "waiting for the clone of another replica") < 0)
            return false;
    }
    return true;
}

static bool source_answers(struct hf_mariadb_start *start)
{
    MYSQL *source = NULL;
    bool ready = hf_mariadb_source_open(start->request, CONNECT_S, ANSWER_S, &source,
                                        &start->error) == HF_SOURCE_ADMITS &&
                 hf_mariadb_source_check(source, obstacles, &start->error) &&
                 has_same_version(start, source) && fetch_options(start, source) &&
                 hf_keyring_plan(start, source) && has_free_paths(start, source) &&
                 hf_start_measure(start, source);
    bool erases =
        start->verdict.action == HF_VERDICT_ERASE && start->data.contents != HF_CONTENTS_NONE;
    ready = ready && (!erases || wait_for_turn(start, source));
    mysql_close(source);
    return ready;
}

static bool describe_helper(struct hf_mariadb_start *start, struct hf_driver_request *ret)
{
    const struct hf_driver_engine *engine = &start->request->engine;
    *ret = *start->request;
    ret->copy.role = HF_COPY_NONE;
    ret->copy.replicated = ret->engine.copied = ret->degraded = false;
    ret->engine.ship[0] = '\0';
    ret->stop_mode = HF_STOP_KILL;
    int data = snprintf(ret->engine.data, sizeof(ret->engine.data), "%s/" HELPER, engine->data);
    int settings = snprintf(
        ret->engine.settings, sizeof(ret->engine.settings),
        "%s\n%sdefault_time_zone = SYSTEM\nevent_scheduler = OFF\n"
        "innodb_buffer_pool_size = 128M\ninnodb_redo_log_capacity = 8M\ninit_file = /dev/null\n"
        "skip_log_bin = ON\nauto_generate_certs = OFF\ninnodb_doublewrite = OFF\n"
        "caching_sha2_password_auto_generate_rsa_keys = OFF\n"
        "sha256_password_auto_generate_rsa_keys = OFF\n",
        engine->settings, start->state.data);
    return ((size_t)data < sizeof(ret->engine.data) &&
            (size_t)settings < sizeof(ret->engine.settings)) ||
           hf_start_fail(start, 0, "engine.data or engine.settings is too long for a clone");
}

/* The caller wipes `out`, and stops the relay. */
static bool add_statement(struct hf_mariadb_start *start, struct hf_mariadb *own,
                          struct hf_child *relay, struct hf_strbuf *out)
{
    const struct hf_driver_request *request = start->request;
    struct hf_tls_policy policy = hf_tls_policy(request, request->copy.source);
    bool verifies = policy.verify != HF_VERIFY_NOTHING;
    const char *host = request->copy.source;
    int port = (int)hf_mariadb_source_port(request);
    if (strchr(host, ':')) {
        port = hf_mysql_relay(host, (uint16_t)port, relay);
        host = HF_MYSQL_RELAY_ADDRESS;
    }
    if (port < 0) {
        hf_error_set(&start->error, "cannot relay the clone over IPv6: %s", strerror(-port));
        return false;
    }
    struct hf_credentials login;
    struct hf_ship_path donor =
        hf_ship_path("SET GLOBAL clone_valid_donor_list = '%s:%d', GLOBAL clone_ssl_ca = '%s'",
                     host, port, verifies ? policy.authorities.text : "");
    if (!hf_mariadb_do(own, request, donor.text, hf_monotonic_ms() + ASK_MS))
        return hf_start_fail(start, 0, own->text);
    if (hf_mariadb_copy_login(request, &login, &start->error) < 0)
        return false;
    hf_strbuf_add(out, "CLONE INSTANCE FROM ");
    hf_mariadb_quote(login.login, out);
    hf_strbuf_addf(out, "@'%s':%d IDENTIFIED BY ", host, port);
    hf_mariadb_quote(login.password, out);
    hf_strbuf_add(out, " DATA DIRECTORY = ");
    hf_mariadb_quote(hf_ship_path("%s/" HF_COPY_MAKING, request->engine.data).text, out);
    hf_strbuf_add(out, policy.encrypts ? " REQUIRE SSL" : "");
    explicit_bzero(&login, sizeof(login));
    return hf_strbuf_ok(out) || hf_start_fail(start, 0, "out of memory");
}

static void remove_directory(const struct hf_driver_engine *engine, const char *name)
{
    struct hf_server_command command = {0};
    char text[256];
    (void)hf_server_add(&command, "/bin/rm");
    (void)hf_server_add(&command, "-rf");
    (void)hf_server_add(&command, "%s/%s", engine->data, name);
    (void)hf_server_ask_program(&command, engine->user, hf_monotonic_ms() + ASK_MS, text,
                                sizeof(text));
}

struct clone {
    struct hf_mariadb_start *start;
    struct hf_mariadb other; /* reads the progress */
    MYSQL *source;           /* holds the lock */
    struct hf_advance advance;
    uint64_t began_ms, alive_ms;
};

/* The timeout frees the lock if this node fails. */
static bool open_source(struct clone *clone, struct hf_error *error)
{
    mysql_close(clone->source);
    return hf_mariadb_source_open(clone->start->request, CONNECT_S, HF_STALL_MS / 1000,
                                  &clone->source, error) == HF_SOURCE_ADMITS &&
           (mysql_query(clone->source, "SET wait_timeout = 60") == 0 ||
            hf_start_fail(clone->start, 0, mysql_error(clone->source)));
}

/* Takes the lock again after an interruption. The plugin would wait for a restarted primary. */
static bool has_source(struct clone *clone)
{
    static const char query[] =
        "SELECT 'uptime', variable_value FROM performance_schema.global_status WHERE variable_name "
        "= 'Uptime' "
        "UNION ALL SELECT 'lock', IFNULL(IS_USED_LOCK(" HF_MARIADB_BACKUP_LOCK
        "), GET_LOCK(" HF_MARIADB_BACKUP_LOCK ", 0))";
    uint64_t elapsed_s = (hf_monotonic_ms() - clone->began_ms) / 1000;
    bool open =
        (clone->source && !mysql_errno(clone->source)) || open_source(clone, &(struct hf_error){0});
    json_auto_t *answer = open ? hf_mariadb_source_pairs(clone->source, query) : NULL;
    if (!answer)
        return hf_left_ms(clone->alive_ms + HF_MARIADB_OUTAGE_MS);
    clone->alive_ms = hf_monotonic_ms();
    return strtoull(hf_json_text(answer, "uptime"), NULL, 10) >= elapsed_s;
}

static bool report(struct clone *clone)
{
    static const char query[] =
        "SELECT CONCAT_WS(' ', SUM(data), SUM(estimate)) FROM performance_schema.clone_progress";
    struct hf_mariadb_start *start = clone->start;
    uint64_t bytes[2];
    char amount[96];
    if (hf_mariadb_do(&clone->other, start->request, query, hf_monotonic_ms() + TELL_MS) &&
        hf_pace_numbers(clone->other.value, bytes, 2))
        hf_advance_note(&clone->advance, bytes[0], bytes[1], hf_monotonic_ms());
    if (clone->advance.moved_ms > clone->alive_ms)
        clone->alive_ms = clone->advance.moved_ms;
    hf_advance_text(&clone->advance, amount, sizeof(amount));
    return hf_copy_tell(start->send, start->user, "cloning the primary: %s%s", amount,
                        hf_left_ms(clone->alive_ms + HF_STALL_MS)
                            ? ""
                            : "; the primary is not responding") >= 0;
}

static bool watch(struct clone *clone, struct hf_mariadb *own, const char *statement)
{
    struct hf_mariadb_start *start = clone->start;
    enum hf_answer answer = HF_ANSWER_NOT_YET;
    clone->began_ms = clone->alive_ms = hf_monotonic_ms();
    while (answer == HF_ANSWER_NOT_YET && has_source(clone) && report(clone)) {
        answer = hf_mariadb_ask(own, statement, hf_monotonic_ms() + TELL_MS);
        if (answer == HF_ANSWER_ERROR && strstr(own->text, DONOR_IS_BUSY)) { /* with a backup */
            remove_directory(&start->request->engine, HF_COPY_MAKING);
            hf_process_sleep(hf_monotonic_ms() + TELL_MS);
            answer = HF_ANSWER_NOT_YET;
        }
    }
    if (answer == HF_ANSWER_ERROR)
        hf_error_set(&start->error, "cannot clone the primary: %s", own->text);
    else if (answer == HF_ANSWER_NOT_YET)
        hf_error_set(&start->error, "the primary restarted or stopped responding during the clone");
    return answer == HF_ANSWER_YES;
}

/* A table can change its engine during the clone. Returns false if the primary does not answer. */
static bool check_again(struct hf_mariadb_start *start)
{
    MYSQL *source = NULL;
    bool admits = hf_mariadb_source_open(start->request, CONNECT_S, ANSWER_S, &source,
                                         &start->error) == HF_SOURCE_ADMITS;
    start->backup_failed = !admits || !hf_mariadb_source_check(source, obstacles, &start->error) ||
                           !fetch_options(start, source);
    bool answered = admits && !mysql_errno(source);
    mysql_close(source);
    return answered;
}

static bool run_clone(struct hf_mariadb_start *start)
{
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    struct hf_mariadb own = {0};
    struct hf_child relay = {0};
    struct clone clone = {.start = start};
    hf_strbuf_init(&statement);
    bool cloned = open_source(&clone, &start->error) && wait_for_turn(start, clone.source) &&
                  add_statement(start, &own, &relay, &statement) &&
                  watch(&clone, &own, statement.data);
    explicit_bzero(statement.data, statement.length);
    hf_mariadb_close(&own);
    (void)hf_child_stop(&relay);
    hf_mariadb_close(&clone.other);
    mysql_close(clone.source);
    return cloned && hf_start_wait(start, check_again) && !start->backup_failed;
}

bool hf_mysql_build(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_driver_request helper;
    if (!hf_start_wait(start, source_answers) || !describe_helper(start, &helper) ||
        !hf_start_clear(start))
        return false;
    bool cloned = initialize(start, HELPER) && hf_keyring_configure(start, helper.engine.data) &&
                  hf_mysqld_write_config(&helper, start->config, NULL, &start->error) &&
                  hf_mysql_start_briefly(start, &helper, "cloning the primary: starting") &&
                  run_clone(start);
    hf_mariadb_stop(&helper, &(struct hf_driver_reply){0});
    remove_directory(&request->engine, HELPER);
    return cloned && hf_copy_data_end(request, &start->error) == 0 &&
           hf_keyring_configure(start, request->engine.data) &&
           hf_mysqld_write_config(request, start->config, NULL, &start->error);
}

/* The identity is a commit, so it is written only while commits wait for nobody. */
bool hf_mysql_started(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    if (!hf_keyring_verify(start))
        return false;
    if (start->loads)
        return hf_copy_data_sync(request, &start->error) == 0 &&
               hf_copy_data_note(request, &start->error) == 0;
    if ((request->engine.copied || request->engine.ship[0]) && !start->promotes &&
        request->copy.role != HF_COPY_FOLLOWS && !hf_gate_needed(&request->copy))
        hf_mysql_identify(request);
    return true;
}
