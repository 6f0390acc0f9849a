/*
 * replica.c - a MySQL replica begins to follow, or ends to.
 *
 * Normal sequence: the receiver stops, the GTID sets are compared, and the receiver starts with the
 * primary's address. The applier keeps running, because MySQL discards the relay log if the address
 * changes while both threads are stopped. If the applier has stopped, it first applies that log.
 * Failure mode: a transaction cannot be applied -> the relay log stays, and the replica neither
 * follows a new primary nor is promoted. Whatever is interrupted can be repeated.
 */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/copy_applier.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/mariadb/copy_drain.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

/* Has one GTID of the retrieved set, which shrinks only when the relay log is discarded. */
#define WITNESS_FILE "holdfast.relay.received"
#define ASK_MS 5000U
#define FOLLOWS_ERROR "3030" /* a worker has stopped because an earlier one failed */
#define LOOK_MS 5U

static bool ask(struct hf_mariadb *own, const struct hf_driver_request *request,
                const char *statement)
{
    return hf_mariadb_do(own, request, statement, hf_monotonic_ms() + ASK_MS);
}

static bool fail(struct hf_mariadb *own, const char *text)
{
    hf_cut(own->text, sizeof(own->text), "%s", text);
    return false;
}

static struct hf_gtids without_errant(const struct hf_mysql_sets *sets, const char *set)
{
    uint64_t own = hf_mysql_count(sets->executed, sets->uuid);
    uint64_t errant = own > sets->own ? own - sets->own : 0;
    return (struct hf_gtids){1, {{.number = hf_mysql_count(set, NULL) - errant}}};
}

static bool watch_relay(const struct hf_driver_request *request, const char *retrieved,
                        bool *ret_lost)
{
    char text[HF_MYSQL_UUID_SIZE + 32];
    if (hf_server_read_file(request->engine.user, request->engine.data, WITNESS_FILE, text,
                            sizeof(text)) >= 0) {
        struct hf_mysql_gtid witness = hf_mysql_first(text, "");
        *ret_lost = !hf_mysql_contains(retrieved, &witness);
        return !*ret_lost || (hf_copy_data_touch(request, HF_MARIADB_LOST) == 0 &&
                              hf_copy_data_remove(request, WITNESS_FILE) == 0);
    }
    struct hf_mysql_gtid first = hf_mysql_first(retrieved, "");
    hf_cut(text, sizeof(text), "%s:%" PRIu64, first.uuid, first.number);
    return !first.number || hf_copy_data_write(request, WITNESS_FILE, text) == 0;
}

/* The replica's status says only that a worker has failed. */
static void read_worker_error(struct hf_mariadb *own, const struct hf_driver_request *request,
                              struct hf_replica *replica)
{
    static const char query[] =
        "SELECT CONCAT(last_error_number, ' ', TRIM(SUBSTRING(last_error_message, LOCATE(';', "
        "last_error_message) + 1))) FROM performance_schema.replication_applier_status_by_worker "
        "WHERE last_error_number AND channel_name = '' ORDER BY last_error_number = " FOLLOWS_ERROR
        ", last_error_timestamp LIMIT 1";
    char *text = NULL;
    if (!replica->apply_error || !ask(own, request, query) || !own->value[0])
        return;
    replica->apply_error = (unsigned)strtoul(own->value, &text, 10);
    hf_cut(replica->apply_text, sizeof(replica->apply_text), "%s", text + (*text == ' '));
}

bool hf_mysql_look(struct hf_mariadb *own, const struct hf_driver_request *request,
                   struct hf_replica *ret, bool *ret_lost)
{
    struct hf_mysql_sets sets;
    if (!hf_mysql_finish_drop(own, request) || !hf_mariadb_replica_status(own, request, ret))
        return false;
    read_worker_error(own, request, ret);
    bool done = hf_mysql_read_sets(own, request, &sets);
    if (done) {
        ret->applied = ret->logged = without_errant(&sets, sets.executed);
        ret->received = without_errant(&sets, sets.all);
        done = ((sets.own != UINT64_MAX || hf_mysql_record_own(request, &sets)) &&
                hf_mysql_watch_reset(request, sets.executed, hf_gtids_sum(&ret->applied)) &&
                (!ret_lost || watch_relay(request, sets.retrieved, ret_lost))) ||
               fail(own, "the data directory is not writable");
        ret->errant = hf_mysql_count(sets.executed, sets.uuid) > sets.own;
        ret->reset = hf_mysql_was_reset(request, sets.executed);
    }
    hf_strbuf_release(&sets.cells);
    return done;
}

/* Naming a position keeps the relay log. */
static bool undo_delay_and_filters(struct hf_mariadb *own, const struct hf_driver_request *request,
                                   const struct hf_replica *replica)
{
    static const char no_filters[] =
        "CHANGE REPLICATION FILTER REPLICATE_DO_DB = (), REPLICATE_IGNORE_DB = (), "
        "REPLICATE_DO_TABLE = (), REPLICATE_IGNORE_TABLE = (), REPLICATE_WILD_DO_TABLE = (), "
        "REPLICATE_WILD_IGNORE_TABLE = (), REPLICATE_REWRITE_DB = ()";
    static const char no_delay[] =
        "SELECT CONCAT('CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 0, SOURCE_DELAY = 0, "
        "RELAY_LOG_FILE = ', QUOTE(Relay_log_name), ', RELAY_LOG_POS = ', Relay_log_pos) FROM "
        "mysql.slave_relay_log_info WHERE Channel_name = ''";
    return hf_mariadb_replica_stop(own, request, "") && ask(own, request, no_filters) &&
           (!replica->delayed || (ask(own, request, no_delay) &&
                                  ask(own, request, hf_ship_path("%s", own->value).text)));
}

/* After a reset, the executed set lacks transactions that the replica has applied. */
static bool has_applied_all(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const struct hf_replica *replica)
{
    static const char read_all[] =
        "SELECT 1 FROM information_schema.PROCESSLIST WHERE " HF_MYSQL_APPLIER
        " AND STATE LIKE '%has read all relay log%'";
    static const char pending[] =
        "SELECT 1 FROM performance_schema.replication_applier_status_by_coordinator WHERE "
        "last_processed_transaction NOT IN (SELECT last_applied_transaction FROM "
        "performance_schema.replication_applier_status_by_worker)";
    return hf_gtids_cover(&replica->applied, &replica->received) ||
           (replica->reset && ask(own, request, read_all) && own->value[0] &&
            ask(own, request, pending) && !own->value[0]);
}

/* Needs a stopped receiver. */
static bool drain(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    struct hf_replica now;
    if (!hf_mysql_look(own, request, &now, NULL) ||
        ((now.delayed || now.filtered) && !undo_delay_and_filters(own, request, &now)))
        return false;
    struct hf_drain watch = hf_drain_begin(request);
    for (bool started = false; !has_applied_all(own, request, &now); started = true) {
        if (!hf_drain_continues(&watch, own, hf_gtids_sum(&now.applied),
                                hf_gtids_sum(&now.received)))
            return false;
        if (!started && !ask(own, request, "START REPLICA SQL_THREAD"))
            return false;
        if (started && !now.applies) {
            hf_cut(own->text, sizeof(own->text), HF_APPLIER_TEXT, now.apply_text);
            return false;
        }
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
        if (!hf_mysql_look(own, request, &now, NULL))
            return false;
    }
    return true;
}

bool hf_mysql_reset_replica(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    (void)hf_mariadb_end_sessions(own, request, HF_MYSQL_APPLIER, hf_monotonic_ms() + ASK_MS);
    return hf_mariadb_replica_stop(own, request, "") &&
           (hf_copy_data_remove(request, WITNESS_FILE) == 0 ||
            fail(own, "the data directory is not writable")) &&
           ask(own, request, "RESET REPLICA ALL");
}

/* Removes harmless errant transactions, which leaves the applier stopped. That empties the binary
 * log, so it waits while another member may need that log. */
static bool judge(struct hf_mariadb *own, const struct hf_driver_request *request, MYSQL *source,
                  struct hf_mysql_comparison *ret, struct hf_error *error)
{
    *ret = (struct hf_mysql_comparison){0};
    if (!hf_mysql_compare_sets(own, request, source, ret, error))
        return false;
    if (!ret->harmless)
        return true;
    ret->history = HF_BINLOG_CONTAINED;
    if (hf_mariadb_logs_are_needed(request, source) && hf_mysql_errant_is_logged(own, request)) {
        ret->harmless = false;
        return true;
    }
    bool dropped = hf_mysql_drop_errant(own, request);
    hf_error_set(error, "%s", own->text);
    return dropped;
}

static uint64_t verdict_of(enum hf_mariadb_history history)
{
    switch (history) {
    case HF_BINLOG_UNRELATED:
    case HF_BINLOG_UNKNOWN:
        return HF_SAID_FOREIGN;
    case HF_BINLOG_DIVERGED:
        return HF_SAID_FORKED;
    case HF_BINLOG_UNMANAGED:
        return HF_SAID_UNMANAGED;
    case HF_BINLOG_CONTAINED:
        break;
    }
    return 0;
}

uint64_t hf_mysql_check(struct hf_mariadb *own, const struct hf_driver_request *request,
                        MYSQL *source, struct hf_error *error)
{
    struct hf_mysql_comparison found;
    if (!judge(own, request, source, &found, error))
        return 0;
    if (found.harmless)
        (void)ask(own, request, "START REPLICA SQL_THREAD");
    if (found.history != HF_BINLOG_CONTAINED)
        (void)hf_mariadb_replica_stop(own, request, "IO_THREAD");
    return verdict_of(found.history);
}

static bool is_configured(struct hf_mariadb *own, const struct hf_driver_request *request,
                          const struct hf_replica *replica)
{
    return !replica->delayed && !replica->filtered &&
           ask(own, request,
               "SELECT auto_position = '1' AND @@replica_preserve_commit_order FROM "
               "performance_schema.replication_connection_configuration WHERE channel_name = ''") &&
           own->value[0] == '1';
}

/* Commits may need a replica that cannot apply. It can reconnect only with its stored settings,
 * because a change would discard the relay log. */
static bool receive_alone(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    struct hf_replica now;
    struct hf_error why;
    hf_error_set(&why, "%s", own->text);
    if (!hf_mysql_look(own, request, &now, NULL) || !hf_applier_fails_alone(&now) ||
        strcmp(now.source, request->copy.source) != 0 || hf_gate_bars(request, &now) ||
        hf_mariadb_needs_other_port(request, &now) || hf_mariadb_tls_is_outdated(request, &now) ||
        !is_configured(own, request, &now))
        return fail(own, why.text);
    return hf_mariadb_choose_mode(own, request, false) &&
           ask(own, request, "START REPLICA IO_THREAD");
}

static bool follow(struct hf_mariadb *own, const struct hf_driver_request *request, MYSQL *source)
{
    static const char durable[] = "SET GLOBAL sync_binlog = 1, GLOBAL super_read_only = 1, "
                                  "GLOBAL innodb_flush_log_at_trx_commit = 1";
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    struct hf_replica now;
    hf_strbuf_init(&statement);
    if (!hf_mysql_look(own, request, &now, NULL))
        return false;
    bool admitted = hf_gate_enter(request, source);
    bool behind = hf_mariadb_find_backlog(source, &now.received, NULL) != HF_BACKLOG_NONE;
    hf_strbuf_addf(&statement,
                   "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %u, "
                   "SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 1000000000, "
                   "SOURCE_HEARTBEAT_PERIOD = 0.5, GET_SOURCE_PUBLIC_KEY = 1",
                   request->copy.source, hf_mariadb_source_port(request));
    hf_mariadb_tls_replication(request, source, &statement);
    if (!ask(own, request, durable) || !hf_mariadb_replica_status(own, request, &now))
        return false;
    if (!now.applies || !is_configured(own, request, &now)) {
        hf_strbuf_add(&statement, ", SOURCE_AUTO_POSITION = 1");
        if (!drain(own, request))
            return admitted && receive_alone(own, request);
        if (!hf_mysql_reset_replica(own, request) ||
            !ask(own, request, "SET GLOBAL replica_preserve_commit_order = 1"))
            return false;
    }
    return hf_mariadb_replica_log_in(own, request, "SOURCE", admitted, &statement) &&
           hf_mariadb_choose_mode(own, request, behind || !admitted) &&
           ask(own, request, "START REPLICA");
}

static bool compare_and_follow(struct hf_mariadb *own, const struct hf_driver_request *request,
                               MYSQL *source, uint64_t *ret_said)
{
    struct hf_mysql_comparison found;
    struct hf_error error;
    if (!hf_mariadb_replica_stop(own, request, "IO_THREAD"))
        return false;
    if (!judge(own, request, source, &found, &error))
        return fail(own, error.text);
    *ret_said = verdict_of(found.history);
    if (*ret_said)
        return fail(own, error.text);
    if (!found.gone)
        return follow(own, request, source);
    *ret_said = HF_SAID_LOG_GONE;
    return fail(own, "the primary has purged binary logs that the replica needs");
}

static bool resume_applier(struct hf_mariadb *own, const struct hf_driver_request *request,
                           const struct hf_replica *now)
{
    return now->applies || now->filtered || hf_gtids_cover(&now->applied, &now->received) ||
           ask(own, request, "START REPLICA SQL_THREAD");
}

/* Without a primary, the applier shows whether a promotion could succeed. */
static bool apply_alone(struct hf_mariadb *own, const struct hf_driver_request *request,
                        const char *why)
{
    struct hf_replica now;
    if (hf_mysql_look(own, request, &now, NULL) && !now.reset)
        (void)resume_applier(own, request, &now);
    return fail(own, why);
}

bool hf_mysql_begin(struct hf_mariadb *own, const struct hf_driver_request *request, MYSQL *donor,
                    uint64_t *ret_said)
{
    struct hf_error error;
    MYSQL *source = NULL;
    if (donor)
        return compare_and_follow(own, request, donor, ret_said);
    bool begun = hf_mariadb_source_reach(request, &source, &error) == HF_SOURCE_ADMITS
                     ? compare_and_follow(own, request, source, ret_said)
                     : apply_alone(own, request, error.text);
    mysql_close(source);
    return begun;
}

bool hf_mysql_detach(struct hf_mariadb *own, const struct hf_driver_request *request,
                     struct hf_relay *ret)
{
    struct hf_replica now;
    bool lost = false;
    if (!hf_mariadb_replica_stop(own, request, "IO_THREAD") ||
        !hf_mysql_look(own, request, &now, &lost))
        return false;
    *ret = (struct hf_relay){.last = now.received, .pending = now.received};
    if (now.reset)
        return fail(own, HF_MYSQL_RESET_TEXT);
    if (now.delayed || now.filtered) {
        if (!undo_delay_and_filters(own, request, &now))
            return false;
        now.applies = now.filtered = false;
    }
    return resume_applier(own, request, &now);
}

bool hf_mysql_end(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    if (!hf_mariadb_replica_stop(own, request, "IO_THREAD") ||
        !hf_drift_drain(own, request, drain) || !hf_mysql_reset_replica(own, request) ||
        !ask(own, request, "SET GLOBAL offline_mode = 0"))
        return false;
    hf_mysql_forget_reset(request);
    hf_mysql_forget_own(request);
    return true;
}
