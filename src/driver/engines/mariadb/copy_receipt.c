/*
 * copy_receipt.c - repeats lost acknowledgements, and reports progress within a transaction.
 *
 * A replica that reconnects by GTID does not acknowledge what it already has, and two waiting
 * commit groups keep all later commits out of the binary log. However, the primary counts a
 * semi-synchronous request for a file and offset as an acknowledgement of everything before it.
 * Failure mode: the primary does not answer -> the next poll tries again.
 */
#include "driver/engines/mariadb/copy_receipt.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <mariadb_rpl.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define CHECK_MS 1000U
#define PROGRESS_MS 100U
#define IDLE_MS 30000U
#define ANSWER_S 1U

/* *ret_rule is the holder of the lock "rule", or 0. */
static bool commits_wait(MYSQL *source, unsigned long long *ret_rule)
{
    json_auto_t *status =
        hf_mariadb_source_pairs(source, "SELECT 'rule', IS_USED_LOCK(" HF_GATE_RULE ") UNION ALL "
                                        "SELECT 'sessions', VARIABLE_VALUE FROM" HF_SQL_STATUS
                                        "WHERE VARIABLE_NAME =" HF_SQL_COUNTER("WAIT_SESSIONS"));
    *ret_rule = strtoull(hf_json_text(status, "rule"), NULL, 10);
    return hf_json_text(status, "sessions")[0] > '0';
}

/* The server releases the lock, so a replica that freezes cannot keep it. */
static bool hold_briefly(const struct hf_driver_request *request, MYSQL *source, const char *lock,
                         const char *suffix)
{
    struct hf_ship_path name =
        hf_ship_path("%s%s", hf_gate_name(&request->copy, request->copy.self, lock).text, suffix);
    return mysql_query(source, hf_ship_path("DO GET_LOCK('%s', 0), SLEEP(0.15), RELEASE_LOCK('%s')",
                                            name.text, name.text)
                                   .text) == 0;
}

void hf_mariadb_request_log(MYSQL *source, const char *file, uint64_t offset, uint32_t server_id)
{
    if (mysql_select_db(source, HF_MARIADB_RECEIPT_DB) != 0 ||
        mysql_query(source, "SET @rpl_semi_sync_slave = 1, @rpl_semi_sync_replica = 1, "
                            "@mariadb_slave_capability = 4, "
                            "@master_binlog_checksum = @@global.binlog_checksum") != 0)
        return;
    MARIADB_RPL *log = mariadb_rpl_init(source);
    if (!log)
        return;
    (void)mariadb_rpl_optionsv(log, MARIADB_RPL_FILENAME, file, strlen(file));
    (void)mariadb_rpl_optionsv(log, MARIADB_RPL_START, (unsigned long)offset);
    (void)mariadb_rpl_optionsv(log, MARIADB_RPL_SERVER_ID, server_id);
    (void)mariadb_rpl_optionsv(log, MARIADB_RPL_FLAGS, MARIADB_RPL_BINLOG_DUMP_NON_BLOCK);
    if (mariadb_rpl_open(log) == 0)
        (void)mysql_net_read_packet(source);
    mariadb_rpl_close(log);
}

/* MySQL counts one acknowledgement for each server_id. In MariaDB, a request with the replica's own
 * id would displace its connection. */
static void repeat(const struct hf_driver_request *request, const struct hf_replica *replica)
{
    const struct hf_driver_copy *copy = &request->copy;
    struct hf_error error;
    MYSQL *source;
    if (hf_mariadb_source_open_as(request, true, ANSWER_S, ANSWER_S, &source, &error) ==
        HF_SOURCE_ADMITS)
        hf_mariadb_request_log(
            source, replica->file, replica->offset,
            mariadb_connection(source) ? 0 : hf_mariadb_server_id(copy, copy->edition));
    mysql_close(source);
}

static bool is_at_end_of_log(MYSQL *source, const struct hf_replica *replica)
{
    MYSQL_RES *result =
        mysql_query(source, hf_dialect_log_status(source)) == 0 ? mysql_store_result(source) : NULL;
    MYSQL_ROW row = result ? mysql_fetch_row(result) : NULL;
    bool level =
        row && strcmp(row[0], replica->file) == 0 && strtoull(row[1], NULL, 10) == replica->offset;
    mysql_free_result(result);
    return level;
}

/* The position in the log is unavailable while a rotation waits for the commits, so GTIDs come
 * first. A replica can lack some that are not in the log, as after SET gtid_next or gtid_purged. */
static bool has_everything(MYSQL *source, const struct hf_replica *replica, bool stands)
{
    struct hf_strbuf HF_STRBUF_CLEANUP state;
    struct hf_gtids all = {0};
    struct hf_error error;
    hf_strbuf_init(&state);
    bool covers = hf_mysql_fetch_state(source, &state, &error) && state.length &&
                  hf_gtids_add(&all, state.data) && hf_gtids_cover(&replica->received, &all);
    return covers || (stands && is_at_end_of_log(source, replica));
}

void hf_mariadb_acknowledge(struct hf_mariadb_receipt *receipt,
                            const struct hf_driver_request *request,
                            const struct hf_replica *replica, MYSQL *source)
{
    /* If commits wait for several replicas, the primary cannot see which of them is late. */
    bool among_others = hf_gate_applies(&request->copy) && !mariadb_connection(source);
    bool moved = receipt->offset != replica->offset || !replica->file[0];
    if (moved)
        *receipt = (struct hf_mariadb_receipt){.offset = replica->offset};
    if ((moved && !among_others) || hf_left_ms(receipt->due_ms))
        return;
    unsigned long long rule = 0;
    bool waits = commits_wait(source, &rule);
    if (waits && receipt->waited && !hf_left_ms(receipt->repeat_ms)) {
        repeat(request, replica);
        receipt->repeat_ms = hf_monotonic_ms() + CHECK_MS;
    }
    if (waits && among_others && has_everything(source, replica, receipt->waited))
        (void)hold_briefly(request, source, "level", hf_ship_path("_%llu", rule).text);
    receipt->waited = waits && !moved;
    receipt->due_ms = waits || moved ? 0 : hf_monotonic_ms() + CHECK_MS;
}

/* The files are polled because SHOW SLAVE STATUS waits for a lock that a busy I/O thread holds. */
struct relay {
    int index, log;
    struct stat index_status, log_status;
};

static bool has_changed(int fd, struct stat *last)
{
    struct stat before = *last;
    return fd >= 0 && fstat(fd, last) == 0 &&
           (last->st_size != before.st_size || last->st_ctim.tv_sec != before.st_ctim.tv_sec ||
            last->st_ctim.tv_nsec != before.st_ctim.tv_nsec);
}

static void reopen(const struct hf_driver_engine *engine, const char *name, int *fd)
{
    if (*fd >= 0)
        (void)close(*fd);
    *fd = hf_theirs_open(engine->user, hf_ship_path("%s/%s", engine->data, name).text, O_RDONLY, 0);
}

static void open_newest(const struct hf_driver_request *request, struct relay *relay)
{
    struct hf_strbuf HF_STRBUF_CLEANUP index;
    hf_strbuf_init(&index);
    reopen(&request->engine, HF_MARIADB_RELAY ".index", &relay->index);
    (void)has_changed(relay->index, &relay->index_status);
    (void)hf_copy_data_read(request, HF_MARIADB_RELAY ".index", &index);
    char *name = index.length ? strrchr(index.data, '/') : NULL;
    if (name)
        reopen(&request->engine, strsep(&name, "\n") + 1, &relay->log);
}

static MYSQL *connect_source(const struct hf_driver_request *request)
{
    struct hf_error error;
    MYSQL *source;
    /* The timeout ends the session if this node fails. */
    if (hf_mariadb_source_open(request, ANSWER_S, ANSWER_S, &source, &error) == HF_SOURCE_ADMITS &&
        mysql_query(source, "SET wait_timeout = 60") == 0)
        return source;
    mysql_close(source);
    hf_process_sleep(hf_monotonic_ms() + CHECK_MS);
    return NULL;
}

struct space {
    uint64_t due_ms;
    bool awake; /* no thread has waited for space since the disk was last full */
};

/* The stream cannot do this, because its statements can wait for the sleeping thread. */
static void watch_space(const struct hf_driver_request *request, struct space *space)
{
    if (hf_left_ms(space->due_ms))
        return;
    space->awake = !hf_mariadb_disk_is_full(&request->engine) &&
                   (space->awake || hf_dialect(request)->wake_writers(request));
    space->due_ms = hf_monotonic_ms() + CHECK_MS / 2;
}

static int report(void *request, int fd)
{
    struct relay relay = {.index = -1, .log = -1};
    struct space space = {.awake = !hf_mariadb_has_logged(request, "Disk is full")};
    MYSQL *source = NULL;
    (void)fd;
    hf_theirs_glance(true);
    for (uint64_t idle_ms = 0, next_ms = 0;; hf_process_sleep(next_ms)) {
        next_ms = hf_monotonic_ms() + PROGRESS_MS;
        watch_space(request, &space);
        /* MySQL replaces the index, which changes the link count of the open one. */
        if (relay.index < 0 || has_changed(relay.index, &relay.index_status))
            open_newest(request, &relay);
        if (has_changed(relay.log, &relay.log_status)) {
            source = source ? source : connect_source(request);
            bool sent = source && hold_briefly(request, source, "progress", "");
            idle_ms = sent ? hf_monotonic_ms() + IDLE_MS : 0;
        }
        if (!hf_left_ms(idle_ms)) {
            mysql_close(source);
            source = NULL;
        }
    }
    return 0;
}

void hf_mariadb_report_progress(const struct hf_driver_request *request, struct hf_child *ret)
{
    const struct hf_child_spec spec = {
        .run = report, .user = (void *)request, .name = "hf:progress", .flags = HF_CHILD_TIED};
    (void)hf_child_spawn(&spec, ret);
}
