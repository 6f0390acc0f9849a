/*
 * copy_backup.c - fills a replica's data directory from a physical backup of the primary.
 *
 * The backup is requested (copy_transfer.c), extracted with mbstream and prepared. The request
 * succeeds only when data arrives, so the old data is not removed for a backup that cannot start.
 */
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/backup_tool.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysqld/external.h"
#include "driver/engines/server/copy.h"

#define TELL_MS 1000
#define EXIT_MS 5000u
#define CONNECT_S 3U
#define ASK_S 20u

/* A held backup is consistent only for InnoDB. A backup does not contain the rows of MEMORY tables.
 */
/* clang-format off */
#define OBSTACLES \
    HF_MARIADB_SKIP_LOCKED "SELECT CONCAT_WS('; ', " \
    "IF(%d, " \
    "IF(" HF_MARIADB_NON_INNODB " IS NULL, NULL, '" HF_MARIADB_RELEASE "'), NULL), " \
    "IF(SUBSTRING_INDEX(@@version, '.', 2) = SUBSTRING_INDEX('%.*s', '.', 2), NULL, " \
    "CONCAT('install mariadb-backup ', SUBSTRING_INDEX(@@version, '.', 2))), " \
    "IF(@@innodb_data_file_path LIKE '%%/%%', 'innodb_data_file_path contains a directory', NULL), " \
    HF_MARIADB_MEMORY_TABLES ")"
/* clang-format on */

static bool is_possible(const struct hf_driver_request *request, MYSQL *source, bool held,
                        struct hf_error *error)
{
    struct hf_server_command command = {0};
    char text[1024] = "";
    (void)hf_server_add(&command, "%s", hf_mariadb_tool(&request->engine, "mariadb-backup").path);
    (void)hf_server_add(&command, "--no-defaults");
    (void)hf_server_add(&command, "--version");
    (void)hf_server_ask_program(&command, request->engine.user,
                                hf_monotonic_ms() + request->deadline_ms, text, sizeof(text));
    const char *words = strchrnul(text, ' '); /* the program's path can contain digits */
    const char *version = words + strcspn(words, "123456789");
    char query[sizeof(OBSTACLES) + sizeof(text)];
    (void)snprintf(query, sizeof(query), OBSTACLES, held, (int)strspn(version, "0123456789."),
                   version);
    return hf_mariadb_source_check(source, query, error) &&
           hf_mariadb_has_tools(&request->engine, HF_ARGV("mbstream"), error);
}

/* A held backup cannot be rewound if another replica acknowledges commits meanwhile. A lost replica
 * can still count as a client. */
static bool can_release(const struct hf_driver_request *request, MYSQL *source)
{
    static const char query[] =
        "SELECT IF(variable_value > 0 AND NOT " HF_MARIADB_STUCK ", '', 'held') FROM" HF_SQL_STATUS
        "WHERE variable_name =" HF_SQL_COUNTER("CLIENTS");
    struct hf_error unused;
    return hf_gate_applies(&request->copy) && hf_mariadb_source_check(source, query, &unused);
}

static bool request_backup(const struct hf_driver_request *request, MYSQL *source, bool released,
                           struct hf_mariadb_backup *backup, struct hf_error *error)
{
    struct hf_gtids position = {0};
    if (backup->held && !(hf_mariadb_fetch_state(request, &backup->state, error) &&
                          hf_gtids_add(&position, backup->state.data)))
        return false;
    hf_gtids_text(&position, backup->position);
    const char *lock = backup->held ? HF_MARIADB_HELD_BACKUP_LOCK : HF_MARIADB_BACKUP_LOCK;
    lock = released ? HF_MARIADB_UNHELD_BACKUP_LOCK : lock;
    return hf_mariadb_source_check(
        source, hf_ship_path("SELECT LEFT(GET_LOCK(%s, 0), 0)", lock).text, error);
}

void hf_mariadb_backup_close(struct hf_mariadb_backup *backup)
{
    (void)hf_child_stop(&backup->receiver);
    if (backup->input > 0)
        (void)close(backup->input);
    backup->input = 0;
}

/* Leaves the error unchanged if the transfer was not the cause of a failure. */
static bool end_transfer(const struct hf_driver_request *request, struct hf_mariadb_backup *backup,
                         struct hf_error *error)
{
    int result = hf_child_wait(&backup->receiver, hf_monotonic_ms() + EXIT_MS);
    hf_mariadb_backup_close(backup);
    if (result == HF_TRANSFER_UNREACHABLE)
        hf_error_set(error, "cannot connect to %s port %d", request->copy.source, HF_BACKUP_PORT);
    else if (result == HF_TRANSFER_DENIED)
        hf_error_set(error, "TLS handshake with the cluster key failed");
    else if (result == HF_TRANSFER_INCOMPLETE)
        hf_error_set(error, "transfer failed (see " HF_SERVER_LOGS "/*-backup.log on the primary)");
    return result == HF_TRANSFER_COMPLETE;
}

bool hf_mariadb_backup_open(const struct hf_driver_request *request, MYSQL *source,
                            struct hf_mariadb_backup *backup, struct hf_error *error)
{
    bool released = backup->held && can_release(request, source);
    backup->held &= !released;
    if (!is_possible(request, source, backup->held, error) ||
        !request_backup(request, source, released, backup, error))
        return false;
    backup->input = hf_mariadb_backup_receive(request, &backup->receiver);
    if (backup->input < 0) {
        hf_error_set(error, "cannot start the process that receives the backup: %s",
                     strerror(-backup->input));
        return false;
    }
    struct pollfd data = {.fd = backup->input, .events = POLLIN};
    while (poll(&data, 1, TELL_MS) == 0 && backup->send(backup->user, &backup->waiting) >= 0)
        continue;
    if (data.revents & POLLIN)
        return true;
    hf_error_set(error, "the primary sent no backup data");
    (void)end_transfer(request, backup, error);
    if (backup->held)
        hf_error_set(error, "%s", hf_ship_path(HF_MARIADB_RELEASE "; %s", error->text).text);
    return false;
}

static bool await_source(const struct hf_driver_request *request,
                         const struct hf_mariadb_backup *backup, MYSQL **ret,
                         struct hf_error *error)
{
    uint64_t until_ms = hf_monotonic_ms() + HF_MARIADB_OUTAGE_MS;
    while (hf_mariadb_source_open(request, CONNECT_S, ASK_S, ret, error) != HF_SOURCE_ADMITS) {
        if (!hf_left_ms(until_ms) || hf_copy_tell(backup->send, backup->user,
                                                  "waiting for the primary: %s", error->text) < 0)
            return false;
        mysql_close(*ret);
        hf_process_sleep(hf_monotonic_ms() + TELL_MS);
    }
    return true;
}

/* The backup records gtid_current_pos, which omits transactions logged under an earlier server_id.
 * The primary therefore translates the file and offset. */
static bool find_position(const struct hf_driver_request *request, const char *directory,
                          struct hf_mariadb_backup *backup, struct hf_error *error)
{
    struct hf_gtids gtids = {0};
    unsigned number = 0;
    unsigned long long offset = 0;
    MYSQL *source = NULL;
    json_auto_t *answer = NULL;
    hf_error_set(error, "cannot find the backup's position in the primary's binary log");
    if (hf_mariadb_backup_position(request->engine.user, directory, &number, &offset) &&
        await_source(request, backup, &source, error))
        answer = hf_mariadb_source_pairs(
            source, hf_ship_path("SELECT 'gtids', BINLOG_GTID_POS(CONCAT(SUBSTRING_INDEX("
                                 "@@log_bin_basename, '/', -1), '.%06u'), %llu)",
                                 number, offset)
                        .text);
    mysql_close(source);
    const char *text = json_string_value(json_object_get(answer, "gtids"));
    if (!text || !hf_gtids_add(&gtids, text))
        return false;
    hf_gtids_text(&gtids, backup->position);
    return true;
}

bool hf_mariadb_backup_unpack(const struct hf_driver_request *request,
                              struct hf_mariadb_backup *backup, struct hf_error *error)
{
    struct hf_ship_path directory = hf_ship_path("%s/" HF_COPY_MAKING, request->engine.data);
    struct hf_server_command extract = {0}, prepare = {0};
    (void)hf_server_add(&extract, "%s", hf_mariadb_tool(&request->engine, "mbstream").path);
    (void)hf_server_add(&extract, "--extract");
    (void)hf_server_add(&extract, "--directory=%s", directory.text);
    (void)hf_server_add(&prepare, "%s", hf_mariadb_tool(&request->engine, "mariadb-backup").path);
    (void)hf_server_add(&prepare, HF_BACKUP_DEFAULTS, directory.text);
    (void)hf_server_add(&prepare, "--prepare");
    (void)hf_server_add(&prepare, "--target-dir=%s", directory.text);
    (void)hf_theirs_mkdir(request->engine.user, directory.text, 0700);
    hf_error_set(error, "the backup transfer was interrupted");
    hf_backup_raise_file_limit();
    bool extracted = hf_mariadb_transfer(request, NULL, backup->input, &extract, backup, error);
    (void)hf_server_add(&prepare, "%s",
                        hf_backup_memory_option(request->engine.user, directory.text).text);
    return end_transfer(request, backup, error) && extracted &&
           hf_external_unlink(request->engine.user, directory.text, error) &&
           (backup->held || find_position(request, directory.text, backup, error)) &&
           hf_copy_data_pipe(request, NULL, 0, &prepare, backup->send, backup->user, error) == 0;
}
