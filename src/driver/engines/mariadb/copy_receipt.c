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
#include <string.h>
#include <unistd.h>

#include <mariadb_rpl.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/theirs.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define CHECK_MS 1000U
#define PROGRESS_MS 100U
#define IDLE_MS 30000U
#define ANSWER_S 1U

static bool commits_wait(MYSQL *source)
{
    json_auto_t *status = hf_mariadb_source_pairs(
        source, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_wait_sessions'");
    return hf_json_text(status, "Rpl_semi_sync_master_wait_sessions")[0] > '0';
}

/* The request has server_id 0, so it does not displace the replica's own connection. */
static void request_log(MYSQL *source, const struct hf_replica *replica)
{
    if (mysql_select_db(source, HF_MARIADB_RECEIPT_DB) != 0 ||
        mysql_query(source, "SET @rpl_semi_sync_slave = 1, @mariadb_slave_capability = 4, "
                            "@master_binlog_checksum = @@global.binlog_checksum") != 0)
        return;
    MARIADB_RPL *log = mariadb_rpl_init(source);
    if (!log)
        return;
    (void)mariadb_rpl_optionsv(log, MARIADB_RPL_FILENAME, replica->file, strlen(replica->file));
    (void)mariadb_rpl_optionsv(log, MARIADB_RPL_START, (unsigned long)replica->offset);
    (void)mariadb_rpl_optionsv(log, MARIADB_RPL_FLAGS, MARIADB_RPL_BINLOG_DUMP_NON_BLOCK);
    if (mariadb_rpl_open(log) == 0)
        (void)mysql_net_read_packet(source);
    mariadb_rpl_close(log);
}

bool hf_mariadb_acknowledge(struct hf_mariadb_receipt *receipt, const struct hf_replica *replica,
                            MYSQL *source)
{
    if (receipt->offset != replica->offset || !replica->file[0]) {
        *receipt = (struct hf_mariadb_receipt){.offset = replica->offset};
        return false;
    }
    if (hf_left_ms(receipt->due_ms))
        return false;
    bool waits = commits_wait(source), lost = waits && receipt->waited;
    if (lost)
        request_log(source, replica);
    receipt->waited = waits && !lost;
    receipt->due_ms = receipt->waited ? 0 : hf_monotonic_ms() + CHECK_MS;
    return lost;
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
    if (hf_mariadb_source_open(request, ANSWER_S, ANSWER_S, &source, &error) == HF_SOURCE_ADMITS &&
        mysql_select_db(source, HF_MARIADB_RECEIPT_DB) == 0)
        return source;
    mysql_close(source);
    hf_process_sleep(hf_monotonic_ms() + CHECK_MS);
    return NULL;
}

static int report(void *request, int fd)
{
    struct relay relay = {.index = -1, .log = -1};
    MYSQL *source = NULL;
    (void)fd;
    hf_theirs_glance(true);
    for (uint64_t idle_ms = 0;; hf_process_sleep(hf_monotonic_ms() + PROGRESS_MS)) {
        if (relay.index < 0 || has_changed(relay.index, &relay.index_status))
            open_newest(request, &relay);
        if (has_changed(relay.log, &relay.log_status)) {
            source = source ? source : connect_source(request);
            /* Any statement would do. This one also ends the session if this node fails. */
            bool sent = source && mysql_query(source, "SET wait_timeout = 60") == 0;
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
