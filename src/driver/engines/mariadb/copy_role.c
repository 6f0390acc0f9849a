/* copy_role.c - a replica's status, its login, its stop and its promotion, in both dialects. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/copy_drain.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/replication/socket.h"
#include "driver/ship/ship.h"

#define ASK_MS 5000u
#define STOP_MS 600000U /* then a stream reports, and repeats the statement */
#define CONNECT_MS 20U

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

/* The locks of a reader, such as a dump, would hold up the promotion, or the writers after it. */
void hf_mariadb_end_readers(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    (void)hf_mariadb_end_sessions(own, request, "USER NOT IN ('system user', 'event_scheduler')",
                                  hf_monotonic_ms() + ASK_MS);
}

/* MySQL writes Replica and Source for Slave and Master. */
static bool is(const char *column, const char *name)
{
    for (;; column++, name++) {
        if (!strncmp(column, "Replica_", 8) && !strncmp(name, "Slave_", 6)) {
            column += 8;
            name += 6;
        } else if (!strncmp(column, "Source_", 7) && !strncmp(name, "Master_", 7)) {
            column += 7;
            name += 7;
        }
        if (*column != *name || !*name)
            return *column == *name;
    }
}

static void take_status(void *user, const char *column, const char *value)
{
    struct hf_replica *replica = user;
    if (is(column, "Slave_IO_Running")) {
        replica->receives = !strcmp(value, "Yes");
        replica->connects = !replica->receives && strcmp(value, "No") != 0;
    } else if (is(column, "Slave_SQL_Running")) {
        replica->applies = !strcmp(value, "Yes");
    } else if (is(column, "SQL_Delay")) {
        replica->delayed = strtoul(value, NULL, 10) != 0;
    } else if (strstr(column, "_Do_") || strstr(column, "_Ignore_")) {
        replica->filtered |= value[0] != '\0';
    } else if (is(column, "Master_Host")) {
        hf_cut(replica->source, sizeof(replica->source), "%s", value);
    } else if (is(column, "Master_SSL_CA_File")) {
        replica->has_ca = strncmp(value, HF_SERVER_RUN "/", strlen(HF_SERVER_RUN "/")) == 0;
    } else if (is(column, "Master_SSL_Verify_Server_Cert")) {
        replica->verifies_name = !strcmp(value, "Yes");
    } else if (is(column, "Master_User")) {
        hf_cut(replica->login, sizeof(replica->login), "%s", value);
    } else if (is(column, "Master_Port")) {
        replica->port = (unsigned)strtoul(value, NULL, 10);
    } else if (is(column, "Gtid_IO_Pos")) {
        (void)hf_gtids_add(&replica->received, value);
    } else if (is(column, "Master_Log_File")) {
        hf_cut(replica->file, sizeof(replica->file), "%s", value);
    } else if (is(column, "Read_Master_Log_Pos")) {
        replica->offset = strtoull(value, NULL, 10);
    } else if (is(column, "Last_IO_Errno")) {
        replica->receive_error = (unsigned)strtoul(value, NULL, 10);
    } else if (is(column, "Last_IO_Error")) {
        hf_cut(replica->receive_text, sizeof(replica->receive_text), "%s", value);
    } else if (is(column, "Last_SQL_Errno")) {
        replica->apply_error = (unsigned)strtoul(value, NULL, 10);
    } else if (is(column, "Last_SQL_Error")) {
        hf_cut(replica->apply_text, sizeof(replica->apply_text), "%s", value);
    }
}

bool hf_mariadb_replica_status(struct hf_mariadb *own, const struct hf_driver_request *request,
                               struct hf_replica *ret)
{
    memset(ret, 0, sizeof(*ret));
    own->each = take_status;
    own->user = ret;
    bool answered = ask(own, request, "SHOW" HF_SQL("SLAVE STATUS", "REPLICA STATUS"));
    own->each = NULL;
    own->user = NULL;
    if (ret->filtered && ret->applies)
        (void)hf_copy_data_touch(request, HF_MARIADB_FILTERED);
    return answered;
}

/* MariaDB's receiver connects to the primary once more when it stops, and either dialect's may be
 * reconnecting. If that host is lost, the timeout would add at least a second to the failover. */
bool hf_mariadb_replica_stop(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const char *thread)
{
    struct hf_ship_path statement = hf_ship_path("STOP" HF_SQL_REPLICA "%s", thread);
    uint64_t until_ms = hf_monotonic_ms() + STOP_MS;
    struct hf_process_user user;
    struct hf_replica now;
    if (!hf_mariadb_replica_status(own, request, &now))
        return false;
    bool deposed = request->copy.detach || strcmp(now.source, request->copy.source) != 0;
    bool aborts = deposed && hf_process_find_user(request->engine.user, &user) >= 0;
    uint64_t abort_ms = aborts ? hf_monotonic_ms() + ASK_MS : 0;
    struct hf_drain drain = hf_drain_begin(request);
    while (hf_drain_continues(&drain, own, 0, 0)) {
        if (request->copy.role != HF_COPY_PRIMARY && !hf_left_ms(abort_ms))
            return hf_mariadb_do(own, request, statement.text, until_ms);
        enum hf_answer answer = hf_mariadb_ask(own, statement.text, hf_monotonic_ms() + CONNECT_MS);
        if (answer == HF_ANSWER_ERROR)
            hf_mariadb_close(own);
        if (answer != HF_ANSWER_NOT_YET)
            return answer == HF_ANSWER_YES;
        if (aborts && hf_left_ms(abort_ms))
            hf_socket_abort_connect(user.uid, now.source, (uint16_t)now.port);
    }
    return false;
}

bool hf_mariadb_replica_log_in(struct hf_mariadb *own, const struct hf_driver_request *request,
                               const char *word, bool acknowledges, struct hf_strbuf *statement)
{
    struct hf_credentials login;
    struct hf_error error;
    if (hf_gate_login(request, acknowledges, &login, &error) < 0)
        return fail(own, error.text);
    hf_strbuf_addf(statement, ", %s_USER = ", word);
    hf_mariadb_quote(login.login, statement);
    hf_strbuf_addf(statement, ", %s_PASSWORD = ", word);
    hf_mariadb_quote(login.password, statement);
    explicit_bzero(&login, sizeof(login));
    if (!hf_strbuf_ok(statement))
        return fail(own, "out of memory");
    bool named = ask(own, request, statement->data);
    explicit_bzero(statement->data, statement->length);
    /* Its words would quote the password. */
    if (!named && strstr(own->text, "MASTER_PASSWORD"))
        return fail(own, "the password in replicas.credentials is too long for replication");
    return named;
}

static bool promote(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    const struct hf_mariadb_dialect *dialect = hf_dialect(request);
    enum hf_copy_found found = hf_copy_data_look(request);
    if (found == HF_FOUND_HALF)
        return fail(own, "the replica's initial copy is incomplete");
    if (found != HF_FOUND_COPY && found != HF_FOUND_OTHER)
        return ask(own, request, "SELECT 1");
    hf_mariadb_end_readers(own, request);
    if (own->hangs || !dialect->end(own, request) ||
        (hf_drift_is_uncleared(request) && !hf_drift_publish(own, request)) ||
        !ask(own, request, "SET GLOBAL" HF_SQL_ACKNOWLEDGES("") "= 0") ||
        !hf_mariadb_await(own, request, hf_monotonic_ms() + ASK_MS) ||
        !ask(own, request, "DO GET_LOCK(" HF_MARIADB_READ_ONLY_LOCK ", 2)") ||
        !ask(own, request, "SET GLOBAL read_only = 0"))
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
    else
        (void)hf_mysqld_end_alignment(request, true);
    hf_mariadb_close(&own);
}
