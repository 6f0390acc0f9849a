/* copy_rebuild.c - checks that a full copy can succeed, and ends one that has lost its primary. */
#include "driver/engines/mariadb/copy_rebuild.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "driver/engines/server/copy_previous.h"

#define QUIET_MS 3000U
#define LOST_MS 15000U
#define ANSWER_S 3U

bool hf_mariadb_has_tools(const struct hf_driver_engine *engine, const char *const *names,
                          struct hf_error *error)
{
    for (; *names; names++) {
        if (!hf_mariadb_tool(engine, *names).installed) {
            hf_error_set(error, "install %s on the replica's node", *names);
            return false;
        }
    }
    return true;
}

/* A log rotation moves the position of a snapshot past the commits that wait for the replica, so
 * the replica would get them neither from the dump nor by replication. */
/* clang-format off */
#define STATUS(name) "MAX(IF(variable_name = '" name "', variable_value, NULL))"
static const char doubtful_snapshot[] =
    "SELECT IF(waiting > 0 AND BINLOG_GTID_POS(name, at) IN (BINLOG_GTID_POS(name, 4), @@gtid_binlog_pos), "
    "'" HF_MARIADB_RELEASE "', '') FROM (SELECT " STATUS("BINLOG_SNAPSHOT_FILE") " AS name, "
    STATUS("BINLOG_SNAPSHOT_POSITION") " AS at, " STATUS("RPL_SEMI_SYNC_MASTER_WAIT_SESSIONS")
    " AS waiting FROM information_schema.global_status) AS s";
/* clang-format on */

/* A waiting account change keeps these tables locked. */
static const char read_accounts[] =
    HF_MARIADB_SKIP_LOCKED "SELECT LEFT(COUNT(*), 0) FROM mysql.global_priv, mysql.db";

bool hf_mariadb_has_no_prepared(MYSQL *source, struct hf_error *error)
{
    MYSQL_RES *prepared =
        mysql_query(source, "XA RECOVER") == 0 ? mysql_store_result(source) : NULL;
    bool none = prepared && !mysql_num_rows(prepared);
    if (!none)
        hf_error_set(error, "%s",
                     prepared ? "a dump omits prepared XA transactions" : mysql_error(source));
    mysql_free_result(prepared);
    return none;
}

bool hf_mariadb_can_dump(const struct hf_driver_engine *engine, MYSQL *source,
                         struct hf_error *error)
{
    return hf_mariadb_source_check(source, HF_MARIADB_DUMP_OBSTACLES, error) &&
           hf_mariadb_source_check(source, doubtful_snapshot, error) &&
           hf_mariadb_source_check(source, read_accounts, error) &&
           hf_mariadb_has_no_prepared(source, error) &&
           hf_mariadb_has_tools(engine, HF_ARGV("mariadb-install-db", "mariadb-dump", "mariadb"),
                                error);
}

/* The estimate is a lower bound, so that it prevents no copy that would fit. */
enum hf_data_space hf_mariadb_copy_space(const struct hf_driver_request *request, MYSQL *source,
                                         struct hf_error *error)
{
    static const char query[] = HF_SQL(
        "SET STATEMENT lock_wait_timeout = 1, max_statement_time = 10 FOR",
        "") "SELECT 'bytes', SUM(data_length + index_length) FROM information_schema.tables WHERE "
            "engine IN ('InnoDB', 'MyISAM', 'Aria') AND create_options NOT LIKE "
            "'%page_compressed%' "
            "AND " HF_MARIADB_OF_USERS;
    const struct hf_driver_engine *engine = &request->engine;
    if (!hf_mariadb_has_database(engine))
        return HF_SPACE_INSTEAD;
    json_auto_t *answer = hf_mariadb_source_pairs(source, query);
    const struct hf_copy_share share = {engine->data,
                                        strtoull(hf_json_text(answer, "bytes"), NULL, 10),
                                        (uint64_t)hf_copy_data_bytes(engine, "")};
    return hf_previous_space(request, &share, 1, error);
}

struct transfer {
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    char progress[HF_DRIVER_TEXT_MAX];
    uint64_t began_ms, alive_ms;
};

/* After a reboot the primary answers again, but the transfer's connection stays silent. */
static bool source_is_alive(const struct transfer *transfer)
{
    struct hf_error error;
    MYSQL *source;
    json_auto_t *status = NULL;
    uint64_t elapsed_s = (hf_monotonic_ms() - transfer->began_ms) / 1000;
    enum hf_source_said said =
        hf_mariadb_source_open(transfer->request, ANSWER_S, ANSWER_S, &source, &error);
    if (said == HF_SOURCE_ADMITS)
        status = hf_mariadb_source_pairs(source, "SHOW GLOBAL STATUS LIKE 'Uptime'");
    mysql_close(source);
    return said == HF_SOURCE_REFUSES ||
           strtoull(hf_json_text(status, "Uptime"), NULL, 10) >= elapsed_s;
}

static int watch(void *user, const struct hf_driver_reply *reply)
{
    struct transfer *transfer = user;
    if (strcmp(reply->text, transfer->progress) != 0 ||
        (!hf_left_ms(transfer->alive_ms + QUIET_MS) && source_is_alive(transfer)))
        transfer->alive_ms = hf_monotonic_ms();
    memcpy(transfer->progress, reply->text, sizeof(transfer->progress));
    return hf_left_ms(transfer->alive_ms + LOST_MS) ? transfer->send(transfer->user, reply)
                                                    : -EHOSTDOWN;
}

bool hf_mariadb_transfer(const struct hf_driver_request *request,
                         const struct hf_server_command *writer, int input,
                         const struct hf_server_command *reader, hf_driver_reply_fn send,
                         void *user, struct hf_error *error)
{
    struct transfer transfer = {
        .request = request, .send = send, .user = user, .began_ms = hf_monotonic_ms()};
    int r = hf_copy_data_pipe(request, writer, input, reader, watch, &transfer, error);
    if (r == -EHOSTDOWN)
        hf_error_set(error, "the primary stopped responding during the copy");
    return r == 0;
}
