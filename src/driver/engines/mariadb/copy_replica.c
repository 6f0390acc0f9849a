/*
 * copy_replica.c - a copy begins to follow, or ends to.
 *
 * Happy path of both: it receives no more; all whole transactions of its relay log are applied, by
 * file and offset, for by GTID the server would discard them; only then is that log given up.
 * Failure modes: one of them cannot be applied -> the relay log
 * stays, and it neither follows nor is promoted. Whatever is cut short can be repeated.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/server/copy.h"

#define ASK_MS 5000u
#define STOP_MS 600000u /* it finishes the transaction that it applies */
#define LOOK_MS 5u
#define BRIEF_S 1u

/* CHANGE MASTER keeps the options that it does not name. It discards the relay log unless it names
 * a position in it, so these are never reset by a statement of their own. */
#define NO_DELAY_OR_FILTER                                                                         \
    "MASTER_DELAY = 0, IGNORE_SERVER_IDS = (), DO_DOMAIN_IDS = (), IGNORE_DOMAIN_IDS = ()"

/* Nothing is left out, all is applied in order, and what is acknowledged is on its disk. */
static const char faithful[] =
    "SET GLOBAL replicate_do_db = '', GLOBAL replicate_ignore_db = '', "
    "GLOBAL replicate_do_table = '', GLOBAL replicate_ignore_table = '', "
    "GLOBAL replicate_wild_do_table = '', GLOBAL replicate_wild_ignore_table = '', "
    "GLOBAL replicate_events_marked_for_skip = REPLICATE, GLOBAL slave_parallel_threads = 0, "
    "GLOBAL sync_relay_log = 1, GLOBAL sync_binlog = 1, GLOBAL innodb_flush_log_at_trx_commit = 1, "
    "GLOBAL slave_net_timeout = 2, GLOBAL rpl_semi_sync_slave_kill_conn_timeout = 1";

/* The I/O thread holds the relay log's lock during each sync, which starves an SQL thread that both
 * reads and applies. A worker avoids that. With more than one, GTID domains could commit out of
 * order, which copy_relay.c does not support. */
static const char streaming[] =
    "SET GLOBAL slave_parallel_threads = 1, GLOBAL slave_parallel_mode = minimal, "
    "GLOBAL rpl_semi_sync_slave_enabled = 1";

/* The locks of one, as of a dump, would hold up the promotion, or the writers after it. */
static const char end_readers[] = HF_MARIADB_END_WHERE
    "ID <> CONNECTION_ID() AND USER NOT IN ('system user', 'event_scheduler')" HF_MARIADB_END_THEM;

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

void hf_mariadb_end_readers(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    (void)ask(own, request, end_readers);
}

static void take_status(void *user, const char *column, const char *value)
{
    struct hf_replica *replica = user;
    if (!strcmp(column, "Slave_IO_Running")) {
        replica->receives = !strcmp(value, "Yes");
        replica->connects = !replica->receives && strcmp(value, "No") != 0;
    } else if (!strcmp(column, "Slave_SQL_Running")) {
        replica->applies = !strcmp(value, "Yes");
    } else if (!strcmp(column, "SQL_Delay")) {
        replica->delayed = strtoul(value, NULL, 10) != 0;
    } else if (strstr(column, "_Do_") || strstr(column, "_Ignore_")) {
        replica->filtered |= value[0] != '\0';
    } else if (!strcmp(column, "Master_Host")) {
        hf_cut(replica->source, sizeof(replica->source), "%s", value);
    } else if (!strcmp(column, "Master_SSL_CA_File")) {
        replica->has_ca = strncmp(value, HF_SERVER_RUN "/", strlen(HF_SERVER_RUN "/")) == 0;
    } else if (!strcmp(column, "Master_SSL_Verify_Server_Cert")) {
        replica->verifies_name = !strcmp(value, "Yes");
    } else if (!strcmp(column, "Master_Port")) {
        replica->port = (unsigned)strtoul(value, NULL, 10);
    } else if (!strcmp(column, "Gtid_IO_Pos")) {
        (void)hf_gtids_add(&replica->received, value);
    } else if (!strcmp(column, "Master_Log_File")) {
        hf_cut(replica->file, sizeof(replica->file), "%s", value);
    } else if (!strcmp(column, "Read_Master_Log_Pos")) {
        replica->offset = strtoull(value, NULL, 10);
    } else if (!strcmp(column, "Last_IO_Errno")) {
        replica->receive_error = (unsigned)strtoul(value, NULL, 10);
    } else if (!strcmp(column, "Last_IO_Error")) {
        hf_cut(replica->receive_text, sizeof(replica->receive_text), "%s", value);
    } else if (!strcmp(column, "Last_SQL_Error")) {
        hf_cut(replica->apply_text, sizeof(replica->apply_text), "%s", value);
    }
}

/* The binary log has what it wrote as a primary, and a statement that a crash kept from being
 * noted. The threads are asked first: one that has ended has applied nothing since. */
bool hf_mariadb_replica_look(struct hf_mariadb *own, const struct hf_driver_request *request,
                             struct hf_replica *ret)
{
    static const char *const positions[] = {"SELECT @@gtid_slave_pos", "SELECT @@gtid_binlog_pos"};
    memset(ret, 0, sizeof(*ret));
    own->each = take_status;
    own->user = ret;
    bool answered = ask(own, request, "SHOW SLAVE STATUS");
    own->each = NULL;
    own->user = NULL;
    if (ret->filtered && ret->applies)
        (void)hf_copy_data_touch(request, HF_MARIADB_FILTERED);
    for (unsigned p = 0; answered && p < 2; p++) {
        answered = ask(own, request, positions[p]);
        if (answered && (strlen(own->value) + 1 >= sizeof(own->value) ||
                         !hf_gtids_add(p ? &ret->logged : &ret->applied, own->value)))
            return fail(own, "more than 8 GTID domains are not supported");
    }
    return answered;
}

static bool apply(struct hf_mariadb *own, const struct hf_driver_request *request,
                  const struct hf_relay *relay)
{
    /* The statement needs a host, although nothing connects to it. */
    const char *host = request->copy.source[0] ? request->copy.source : "localhost";
    char statement[448];
    struct hf_replica now;
    if (!relay->file[0])
        return true;
    (void)snprintf(statement, sizeof(statement),
                   "CHANGE MASTER TO MASTER_HOST = '%.47s', MASTER_USE_GTID = no, "
                   "RELAY_LOG_FILE = '%s', RELAY_LOG_POS = %" PRIu64 ", " NO_DELAY_OR_FILTER,
                   host, relay->file, relay->offset);
    if (strpbrk(relay->file, "'\\"))
        return fail(own, "the relay log index is corrupt");
    if (!ask(own, request, statement) || !ask(own, request, "START SLAVE SQL_THREAD"))
        return false;
    while (hf_mariadb_replica_look(own, request, &now)) {
        if (hf_gtids_cover(&now.applied, &relay->pending))
            return hf_mariadb_do(own, request, "STOP SLAVE", hf_monotonic_ms() + STOP_MS);
        if (!now.applies) {
            hf_cut(own->text, sizeof(own->text),
                   "cannot apply the relay log (rebuild the replica with holdfast recopy): %s",
                   now.apply_text);
            return false;
        }
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    return false;
}

static bool stop_replica(struct hf_mariadb *own, const struct hf_driver_request *request,
                         struct hf_relay *ret)
{
    struct hf_replica now;
    return hf_mariadb_do(own, request, "STOP SLAVE", hf_monotonic_ms() + STOP_MS) &&
           ask(own, request, faithful) && hf_mariadb_replica_look(own, request, &now) &&
           hf_mariadb_audit_relay(own, request, &now, ret);
}

bool hf_mariadb_replica_detach(struct hf_mariadb *own, const struct hf_driver_request *request,
                               uint64_t *ret_position)
{
    struct hf_relay relay;
    hf_mariadb_end_readers(own, request);
    if (!stop_replica(own, request, &relay))
        return false;
    *ret_position = hf_gtids_position(&relay.last);
    return true;
}

/* Ends this replica's old senders, and finds the TLS options that the primary needs. Returns
 * whether the replica has a backlog to fetch. */
static bool contact_source(const struct hf_driver_request *request, const struct hf_gtids *has,
                           struct hf_strbuf *tls)
{
    struct hf_error error;
    MYSQL *source = NULL;
    bool in =
        hf_mariadb_source_open(request, BRIEF_S, BRIEF_S, &source, &error) == HF_SOURCE_ADMITS;
    if (in)
        hf_mariadb_source_end_senders(request, source);
    hf_mariadb_tls_replication(request, in ? source : NULL, tls);
    bool behind = in && hf_mariadb_find_backlog(source, has, NULL) != HF_BACKLOG_NONE;
    mysql_close(source);
    return behind;
}

static bool name_source(struct hf_mariadb *own, const struct hf_driver_request *request,
                        const char *tls)
{
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    struct hf_credentials login;
    struct hf_error error;
    hf_strbuf_init(&statement);
    if (hf_mariadb_copy_login(request, &login, &error) < 0)
        return fail(own, error.text);
    hf_strbuf_addf(
        &statement,
        "CHANGE MASTER TO MASTER_HOST = '%s', MASTER_PORT = %u, MASTER_USE_GTID = "
        "slave_pos, MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = 0.5, " NO_DELAY_OR_FILTER
        "%s, MASTER_USER = ",
        request->copy.source, hf_mariadb_source_port(request), tls);
    hf_mariadb_quote(login.login, &statement);
    hf_strbuf_add(&statement, ", MASTER_PASSWORD = ");
    hf_mariadb_quote(login.password, &statement);
    explicit_bzero(&login, sizeof(login));
    if (!hf_strbuf_ok(&statement))
        return fail(own, "out of memory");
    bool named = ask(own, request, statement.data);
    explicit_bzero(statement.data, statement.length);
    /* Its words would quote the password. */
    if (!named && strstr(own->text, "MASTER_PASSWORD"))
        return fail(own, "the password in replicas.credentials is too long for replication");
    return named;
}

bool hf_mariadb_replica_begin(struct hf_mariadb *own, const struct hf_driver_request *request,
                              bool *ret_forked)
{
    struct hf_relay relay;
    char text[HF_GTID_TEXT], statement[HF_GTID_TEXT + 40];
    if (!hf_mariadb_do(own, request, "STOP SLAVE", hf_monotonic_ms() + STOP_MS) ||
        !hf_mariadb_drop_errant(own, request) || !stop_replica(own, request, &relay))
        return false;
    *ret_forked = relay.conflict;
    if (relay.conflict)
        return fail(own, "the replica has diverged: a local transaction has the same GTID sequence "
                         "number as a transaction from the primary");
    if (!apply(own, request, &relay))
        return false;
    struct hf_strbuf HF_STRBUF_CLEANUP tls;
    hf_strbuf_init(&tls);
    bool behind = contact_source(request, &relay.last, &tls);
    hf_gtids_text(&relay.last, text);
    (void)snprintf(statement, sizeof(statement), "SET GLOBAL gtid_slave_pos = '%s'", text);
    hf_mariadb_unpin_relay(request);
    /* The first thread that starts replaces the relay log once more. */
    if (!ask(own, request, statement) || !name_source(own, request, tls.data) ||
        !ask(own, request, streaming) || (behind && !ask(own, request, HF_MARIADB_CATCH_UP)) ||
        !ask(own, request, "START SLAVE SQL_THREAD"))
        return false;
    hf_mariadb_pin_relay(own, request);
    return ask(own, request, "START SLAVE IO_THREAD");
}

/* The relay log may be the only record of acknowledged commits, so a promotion applies it even if a
 * local statement such as ANALYZE TABLE has taken a sequence number. */
static bool drain(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    struct hf_relay relay;
    return stop_replica(own, request, &relay) &&
           (!relay.conflict || ask(own, request, "SET GLOBAL gtid_strict_mode = 0")) &&
           apply(own, request, &relay) && ask(own, request, "SET GLOBAL gtid_strict_mode = 1");
}

/* A row that was changed on the replica alone must not keep acknowledged commits from being
 * applied. The primary's version replaces it, and the server logs each such conflict. */
static bool drain_despite_conflicts(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    if (drain(own, request))
        return true;
    bool drained =
        ask(own, request, "SET GLOBAL slave_exec_mode = IDEMPOTENT") && drain(own, request);
    struct hf_error why;
    hf_error_set(&why, "%s", own->text);
    return ask(own, request, "SET GLOBAL slave_exec_mode = STRICT") &&
           (drained || fail(own, why.text));
}

static bool promote(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    enum hf_copy_found found = hf_copy_data_look(request);
    if (found == HF_FOUND_HALF)
        return fail(own, "the replica's initial copy is incomplete");
    if (found != HF_FOUND_COPY && found != HF_FOUND_OTHER)
        return ask(own, request, "SELECT 1");
    hf_mariadb_end_readers(own, request);
    if (!drain_despite_conflicts(own, request) ||
        !hf_mariadb_record_promotion(own, request,
                                     hf_mariadb_has_file(&request->engine, HF_MARIADB_LOST)))
        return false;
    hf_mariadb_unpin_relay(request);
    bool writable = ask(own, request, "RESET SLAVE ALL") &&
                    ask(own, request, "SET GLOBAL rpl_semi_sync_slave_enabled = 0") &&
                    hf_mariadb_await(own, request, hf_monotonic_ms() + ASK_MS) &&
                    ask(own, request, "SET GLOBAL read_only = 0");
    if (!writable)
        return false;
    hf_mariadb_events_start(own, request);
    if (hf_copy_data_promoted(request) != 0)
        return fail(own, "the data directory is not writable");
    if (hf_mariadb_has_file(&request->engine, HF_MARIADB_LOST))
        (void)hf_copy_data_remove(request, HF_MARIADB_LOST);
    return true;
}

void hf_mariadb_promote(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_mariadb own;
    hf_mariadb_init(&own);
    memset(reply, 0, sizeof(*reply));
    if (!promote(&own, request))
        hf_reply_fail(reply, HF_DRV_FAILED, 0, "cannot promote the replica: %s", own.text);
    hf_mariadb_close(&own);
}
