/*
 * copy_replica.c - a MariaDB replica begins to follow, or ends to.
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
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_applier.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/mariadb/copy_drain.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/replication/socket.h"

#define ASK_MS 5000u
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

/* The binary log has what it wrote as a primary, and a statement that a crash kept from being
 * noted. The threads are asked first: one that has ended has applied nothing since. */
bool hf_mariadb_replica_look(struct hf_mariadb *own, const struct hf_driver_request *request,
                             struct hf_replica *ret)
{
    static const char *const positions[] = {"SELECT @@gtid_slave_pos", "SELECT @@gtid_binlog_pos"};
    bool answered = hf_mariadb_replica_status(own, request, ret);
    for (unsigned p = 0; answered && p < 2; p++) {
        answered = ask(own, request, positions[p]);
        if (answered && (strlen(own->value) + 1 >= sizeof(own->value) ||
                         !hf_gtids_add(p ? &ret->logged : &ret->applied, own->value)))
            return fail(own, "more than 8 GTID domains are not supported");
    }
    for (unsigned k = 0; k < ret->logged.count; k++)
        ret->errant |=
            ret->logged.of[k].server == hf_mariadb_server_id(&request->copy, request->copy.edition);
    return answered;
}

static bool start_applier(struct hf_mariadb *own, const struct hf_driver_request *request,
                          const struct hf_relay *relay)
{
    /* The statement needs a host, although nothing connects to it. */
    const char *host = request->copy.source[0] ? request->copy.source : "localhost";
    char statement[448];
    (void)snprintf(statement, sizeof(statement),
                   "CHANGE MASTER TO MASTER_HOST = '%.47s', MASTER_USE_GTID = no, "
                   "RELAY_LOG_FILE = '%s', RELAY_LOG_POS = %" PRIu64 ", " NO_DELAY_OR_FILTER,
                   host, relay->file, relay->offset);
    if (strpbrk(relay->file, "'\\"))
        return fail(own, "the relay log index is corrupt");
    return ask(own, request, statement) && ask(own, request, "START SLAVE SQL_THREAD");
}

static bool apply(struct hf_mariadb *own, const struct hf_driver_request *request,
                  const struct hf_relay *relay)
{
    struct hf_replica now;
    if (!relay->file[0])
        return true;
    if (!start_applier(own, request, relay))
        return false;
    struct hf_drain watch = hf_drain_begin(request);
    while (hf_mariadb_replica_look(own, request, &now)) {
        if (!hf_drain_continues(&watch, own, hf_gtids_sum(&now.applied),
                                hf_gtids_sum(&relay->last)))
            return false;
        if (hf_gtids_cover(&now.applied, &relay->pending))
            return hf_mariadb_replica_stop(own, request, "");
        if (!now.applies) {
            hf_cut(own->text, sizeof(own->text), HF_APPLIER_TEXT, now.apply_text);
            return false;
        }
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    return false;
}

/* RESET MASTER empties the GTID state, against which the others are compared after a promotion. */
static bool restore_state(struct hf_mariadb *own, const struct hf_driver_request *request,
                          const struct hf_replica *replica)
{
    char position[HF_GTID_TEXT];
    if (replica->logged.count || !replica->applied.count)
        return true;
    hf_gtids_text(&replica->applied, position);
    return hf_mariadb_set_position(own, request, position);
}

/* A late acknowledgement would make a suspended primary resume beside its successor. A replica that
 * has restarted no longer knows which member it followed, or on which port. */
static void abort_closed_connections(const struct hf_driver_request *request)
{
    uint16_t port = request->engine.port ? request->engine.port : MYSQL_PORT;
    uint16_t reserved_port = (uint16_t)hf_mariadb_reserved_port(request);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        if (k == request->copy.self)
            continue;
        hf_socket_abort_closed(request->copy.nodes[k], port);
        hf_socket_abort_closed(request->copy.nodes[k], reserved_port);
    }
}

static bool stop_replica(struct hf_mariadb *own, const struct hf_driver_request *request,
                         struct hf_relay *ret)
{
    struct hf_replica now;
    if (!hf_mariadb_replica_stop(own, request, ""))
        return false;
    if (request->copy.detach || request->copy.role == HF_COPY_PRIMARY)
        abort_closed_connections(request);
    return ask(own, request, faithful) && hf_mariadb_replica_look(own, request, &now) &&
           hf_mariadb_audit_relay(own, request, &now, ret) && restore_state(own, request, &now);
}

bool hf_mariadb_replica_detach(struct hf_mariadb *own, const struct hf_driver_request *request,
                               struct hf_relay *ret)
{
    return stop_replica(own, request, ret) &&
           (!ret->file[0] || ret->conflict || start_applier(own, request, ret));
}

struct contact {
    struct hf_strbuf tls; /* the options that the primary needs */
    bool admitted, behind;
};

/* Also ends this replica's old senders. A replica that has more than a primary that is still being
 * promoted would be refused. */
static bool contact_source(struct hf_mariadb *own, const struct hf_driver_request *request,
                           const struct hf_gtids *has, struct contact *ret)
{
    struct hf_error error;
    MYSQL *source = NULL;
    bool gated = hf_gate_applies(&request->copy);
    enum hf_source_said said =
        gated ? hf_mariadb_source_reach(request, &source, &error)
              : hf_mariadb_source_open(request, BRIEF_S, BRIEF_S, &source, &error);
    bool in = said == HF_SOURCE_ADMITS;
    ret->admitted = hf_gate_enter(request, in ? source : NULL);
    hf_mariadb_tls_replication(request, in ? source : NULL, &ret->tls);
    ret->behind = in && hf_mariadb_find_backlog(source, has, NULL) != HF_BACKLOG_NONE;
    mysql_close(source);
    return !gated || said != HF_SOURCE_REFUSES || fail(own, error.text);
}

static bool name_source(struct hf_mariadb *own, const struct hf_driver_request *request,
                        const struct contact *contact)
{
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    hf_strbuf_init(&statement);
    hf_strbuf_addf(
        &statement,
        "CHANGE MASTER TO MASTER_HOST = '%s', MASTER_PORT = %u, MASTER_USE_GTID = "
        "slave_pos, MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = 0.5, " NO_DELAY_OR_FILTER
        "%s",
        request->copy.source, hf_mariadb_source_port(request), contact->tls.data);
    return hf_mariadb_replica_log_in(own, request, "MASTER", contact->admitted, &statement);
}

static bool is_comparable(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    struct hf_error error;
    return (!hf_mariadb_has_unrecorded_reset(request, &error) &&
            hf_mariadb_compare_lineage(request, NULL, &error) != HF_LINEAGE_RESET) ||
           fail(own, error.text);
}

bool hf_mariadb_replica_begin(struct hf_mariadb *own, const struct hf_driver_request *request,
                              MYSQL *donor, uint64_t *ret_said)
{
    struct hf_relay relay;
    char text[HF_GTID_TEXT], statement[HF_GTID_TEXT + 40];
    *ret_said = is_comparable(own, request) ? 0 : HF_SAID_FOREIGN;
    if (*ret_said || !hf_mariadb_replica_stop(own, request, "") ||
        !hf_mariadb_drop_errant(own, request) || !stop_replica(own, request, &relay))
        return false;
    *ret_said = relay.conflict ? HF_SAID_UNMANAGED : 0;
    if (relay.conflict)
        return fail(own, "the replica has diverged: a local transaction has the same GTID sequence "
                         "number as a transaction from the primary");
    if (!apply(own, request, &relay))
        return false;
    struct contact contact = {0};
    hf_strbuf_init(&contact.tls);
    hf_gtids_text(&relay.last, text);
    (void)snprintf(statement, sizeof(statement), "SET GLOBAL gtid_slave_pos = '%s'", text);
    if (donor)
        hf_mariadb_tls_replication(request, donor, &contact.tls);
    bool named = donor || contact_source(own, request, &relay.last, &contact);
    if (named)
        hf_mariadb_unpin_relay(request);
    named = named && ask(own, request, statement) && name_source(own, request, &contact);
    hf_strbuf_release(&contact.tls);
    /* The first thread that starts replaces the relay log once more. */
    if (!named || !ask(own, request, streaming) ||
        ((contact.behind || !contact.admitted) && !ask(own, request, HF_MARIADB_CATCH_UP)) ||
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

bool hf_mariadb_replica_end(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    if (!hf_drift_drain(own, request, drain) ||
        !hf_mariadb_record_promotion(own, request,
                                     hf_mariadb_has_file(&request->engine, HF_MARIADB_LOST)))
        return false;
    hf_mariadb_unpin_relay(request);
    return ask(own, request, "RESET SLAVE ALL");
}
