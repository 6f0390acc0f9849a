/* copy_rebuild.c - checks that a full copy can succeed, and ends one that has lost its primary. */
#include "driver/engines/mariadb/copy_rebuild.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "driver/engines/server/copy_previous.h"

#define QUIET_MS 3000U
#define REST_FACTOR 20U /* limits the time for measuring a directory with many files */
#define ANSWER_S 3U
#define ROTATION_MS 500U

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

/* clang-format off */
#define STATUS(name) "MAX(IF(variable_name = '" name "', variable_value, NULL))"
#define SNAPSHOT_NOW \
    STATUS("BINLOG_SNAPSHOT_FILE") " AS name, " STATUS("BINLOG_SNAPSHOT_POSITION") " AS at, " \
    STATUS("RPL_SEMI_SYNC_MASTER_WAIT_SESSIONS") " AS waiting FROM information_schema.global_status"

/* SHOW BINLOG EVENTS blocks behind waiting commits, so the event's length identifies it. */
#define FOLLOWS_CHECKPOINT \
    "BINLOG_GTID_POS(name, at - LENGTH(name) - IF(@@binlog_checksum = 'NONE', 23, 27)) IS NOT NULL"
/* clang-format on */

/* A snapshot's position normally follows the latest visible commit. But a binary log checkpoint,
 * which also begins each log, moves it past the commits that wait for a replica. A new replica
 * would get those neither from the dump nor by replication.
 *
 * `snapshot` selects the columns name and at, and `doubtful` is a condition on them. A doubtful
 * position is accepted only if `committed` covers it. An accepted one replaces `committed`. */
static bool accept_snapshot(MYSQL *source, const char *snapshot, const char *doubtful,
                            char committed[HF_GTID_TEXT], const char *refusal,
                            struct hf_error *error)
{
    struct hf_gtids gtids = {0};
    struct hf_gtids known = {0};
    json_auto_t *answer = hf_mariadb_source_pairs(
        source, hf_ship_path("SELECT IF(%s, 'doubtful', 'exact'), BINLOG_GTID_POS(name, at) "
                             "FROM (SELECT %s) AS s",
                             doubtful, snapshot)
                    .text);
    const char *exact = json_string_value(json_object_get(answer, "exact"));
    const char *text = exact ? exact : json_string_value(json_object_get(answer, "doubtful"));
    if (!text || !hf_gtids_add(&gtids, text)) {
        hf_error_set(error, "cannot find the dump's position in the primary's binary log");
        return false;
    }
    if (!exact && !(hf_gtids_add(&known, committed) && hf_gtids_cover(&known, &gtids))) {
        hf_error_set(error, "%s", refusal);
        return false;
    }
    hf_gtids_text(&gtids, committed);
    return true;
}

/* A commit that rotates the log counts as waiting only when the rotation has ended. A doubtful
 * position therefore needs two readings without a waiting commit. */
bool hf_mariadb_check_snapshot(MYSQL *source, char committed[HF_GTID_TEXT], struct hf_error *error)
{
    static const char doubtful[] =
        FOLLOWS_CHECKPOINT " OR (waiting > 0 AND BINLOG_GTID_POS(name, at) = @@gtid_binlog_pos)";
    char first[HF_GTID_TEXT] = "", second[HF_GTID_TEXT] = "";
    if (accept_snapshot(source, SNAPSHOT_NOW, doubtful, committed, HF_MARIADB_RELEASE, error))
        return true;
    if (!accept_snapshot(source, SNAPSHOT_NOW, "waiting > 0", first, HF_MARIADB_RELEASE, error))
        return false;
    hf_process_sleep(hf_monotonic_ms() + ROTATION_MS);
    if (!accept_snapshot(source, SNAPSHOT_NOW, "waiting > 0", second, HF_MARIADB_RELEASE, error))
        return false;
    memcpy(committed, first, sizeof(first));
    return true;
}

bool hf_mariadb_check_dump(MYSQL *source, const struct hf_replica *loaded,
                           char committed[HF_GTID_TEXT], struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP snapshot;
    hf_strbuf_init(&snapshot);
    hf_mariadb_quote(loaded->file, &snapshot);
    hf_strbuf_addf(&snapshot, " AS name, %" PRIu64 " AS at", loaded->offset);
    hf_error_set(error, "cannot read the dump's position");
    return loaded->file[0] && hf_strbuf_ok(&snapshot) &&
           accept_snapshot(source, snapshot.data, FOLLOWS_CHECKPOINT, committed,
                           "the dump may lack a commit that was waiting for a replica", error);
}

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
                         char ret_committed[HF_GTID_TEXT], struct hf_error *error)
{
    ret_committed[0] = '\0';
    return hf_mariadb_source_check(source, HF_MARIADB_DUMP_OBSTACLES, error) &&
           hf_mariadb_check_snapshot(source, ret_committed, error) &&
           hf_mariadb_source_check(source, read_accounts, error) &&
           hf_mariadb_has_no_prepared(source, error) &&
           hf_mariadb_has_tools(engine, HF_ARGV("mariadb-install-db", "mariadb-dump", "mariadb"),
                                error);
}

uint64_t hf_mariadb_estimate_size(MYSQL *source)
{
    static const char query[] = HF_SQL(
        "SET STATEMENT lock_wait_timeout = 1, max_statement_time = 10 FOR",
        "") "SELECT 'bytes', SUM(data_length + index_length) FROM information_schema.tables WHERE "
            "engine IN ('InnoDB', 'MyISAM', 'Aria') AND create_options NOT LIKE "
            "'%page_compressed%' "
            "AND " HF_MARIADB_OF_USERS;
    json_auto_t *answer = hf_mariadb_source_pairs(source, query);
    return strtoull(hf_json_text(answer, "bytes"), NULL, 10);
}

/* The estimate is a lower bound, so that it prevents no copy that would fit. */
enum hf_data_space hf_mariadb_copy_space(const struct hf_driver_request *request, MYSQL *source,
                                         struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    if (!hf_mariadb_has_database(engine))
        return HF_SPACE_INSTEAD;
    const struct hf_copy_share share = {engine->data, hf_mariadb_estimate_size(source),
                                        (uint64_t)hf_copy_data_bytes(engine, "")};
    return hf_previous_space(request, &share, 1, error);
}

struct transfer {
    const struct hf_driver_request *request;
    const struct hf_mariadb_backup *backup;
    struct hf_advance advance;
    int64_t first_bytes;
    uint64_t began_ms, alive_ms, measure_ms;
};

/* After a reboot the primary answers again, but the transfer's connection stays silent. */
static bool source_is_lost(struct transfer *transfer)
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
    if (said != HF_SOURCE_SILENT)
        transfer->alive_ms = hf_monotonic_ms();
    return status ? strtoull(hf_json_text(status, "Uptime"), NULL, 10) < elapsed_s
                  : !hf_left_ms(transfer->alive_ms + HF_MARIADB_OUTAGE_MS);
}

static void measure(struct transfer *transfer)
{
    uint64_t now_ms = hf_monotonic_ms();
    if (now_ms < transfer->measure_ms)
        return;
    int64_t grown = hf_copy_data_bytes(&transfer->request->engine, "") - transfer->first_bytes;
    uint64_t done = grown > 0 ? (uint64_t)grown : 0;
    uint64_t total = transfer->backup->bytes;
    hf_advance_note(&transfer->advance, done, done < total ? total : 0, now_ms);
    transfer->measure_ms = now_ms + REST_FACTOR * (hf_monotonic_ms() - now_ms);
    if (transfer->advance.moved_ms == now_ms)
        transfer->alive_ms = now_ms;
}

static int watch(void *user, const struct hf_driver_reply *reply)
{
    struct transfer *transfer = user;
    char amount[96];
    (void)reply;
    measure(transfer);
    if (!hf_left_ms(transfer->alive_ms + QUIET_MS) && source_is_lost(transfer))
        return -EHOSTDOWN;
    hf_advance_text(&transfer->advance, amount, sizeof(amount));
    return hf_copy_tell(
        transfer->backup->send, transfer->backup->user, "building the replica: %s%s", amount,
        hf_left_ms(transfer->alive_ms + QUIET_MS) ? "" : "; the primary is not responding");
}

bool hf_mariadb_transfer(const struct hf_driver_request *request,
                         const struct hf_server_command *writer, int input,
                         const struct hf_server_command *reader,
                         const struct hf_mariadb_backup *backup, struct hf_error *error)
{
    struct transfer transfer = {.request = request,
                                .backup = backup,
                                .first_bytes = hf_copy_data_bytes(&request->engine, ""),
                                .began_ms = hf_monotonic_ms()};
    int r = hf_copy_data_pipe(request, writer, input, reader, watch, &transfer, error);
    if (r == -EHOSTDOWN)
        hf_error_set(error, "the primary restarted or stopped responding during the rebuild");
    return r == 0;
}
