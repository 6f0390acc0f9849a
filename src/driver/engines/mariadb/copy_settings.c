/* copy_settings.c - what the server of a member is told, and as whom a copy logs in. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <mysqld_error.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/server/copy_member.h"

#define COUNT "rpl_semi_sync_source_wait_for_replica_count"
#define FINISH_MS 250U /* for running statements, before their sessions are ended */

static const char *const of_all[] = {"sync-binlog=1", "innodb-flush-log-at-trx-commit=1", NULL};

static const char *const of_copy[] = {"read-only=1",
                                      "event-scheduler=OFF",
                                      "relay-log=" HF_MARIADB_RELAY,
                                      "relay-log-index=" HF_MARIADB_RELAY ".index",
                                      "relay-log-recovery=0",
                                      NULL};

/* Another one with each edition: what is made anew numbers its binary logs from 1 again. */
uint32_t hf_mariadb_server_id(const struct hf_driver_copy *copy, uint64_t edition)
{
    return (uint32_t)((edition % 536870909u + 1) * HF_SHARED_MEMBERS_MAX + copy->self);
}

static bool counts_replicas(const struct hf_driver_request *request)
{
    return !hf_engine(hf_dialect(request)->kind)->single_ack;
}

static bool add_commit_rule(const struct hf_driver_request *request, bool serves,
                            struct hf_server_command *command)
{
    const char *prefix = hf_dialect(request)->semi_sync;
    unsigned needed = serves ? hf_gate_needed(&request->copy) : 0;
    bool counts = counts_replicas(request);
    return hf_server_add(command, "--%s-enabled=%d", prefix, needed > 0) &&
           hf_server_add(command, "--%s-wait-point=AFTER_SYNC", prefix) &&
           hf_server_add(command, "--%s-timeout=%s", prefix,
                         counts ? HF_MYSQL_FOR_EVER : HF_MARIADB_FOR_EVER) &&
           (!counts ||
            hf_server_add(command, "--%s-wait-for-replica-count=%u", prefix, needed ? needed : 1));
}

bool hf_mariadb_copy_arguments(const struct hf_driver_request *request,
                               struct hf_server_command *command)
{
    const struct hf_driver_copy *copy = &request->copy;
    if (copy->role == HF_COPY_NONE)
        return true;
    const struct hf_mariadb_dialect *dialect = hf_dialect(request);
    bool leads = copy->role == HF_COPY_PRIMARY;
    bool is_copy = !leads || hf_copy_data_look(request) != HF_FOUND_OWN;
    bool fits =
        hf_server_add(command, "--server-id=%" PRIu32, hf_mariadb_server_id(copy, copy->edition)) &&
        hf_server_add(command, "--report-host=%s", copy->members[copy->self]) &&
        add_commit_rule(request, !is_copy, command) && hf_mariadb_add_options(command, of_all) &&
        hf_mariadb_add_options(command, dialect->member_options) &&
        hf_mariadb_add_options(command, is_copy ? of_copy : NULL) &&
        hf_mariadb_add_options(command, is_copy ? dialect->replica_options : NULL);
    /* A named time zone is unknown until the dump has filled the time zone tables. */
    if (fits && !leads && dialect == &hf_mariadb_dialect &&
        hf_copy_data_look(request) == HF_FOUND_HALF)
        fits = hf_server_add(command, "--default-time-zone=SYSTEM");
    return fits;
}

int hf_mariadb_copy_login(const struct hf_driver_request *request, struct hf_credentials *ret,
                          struct hf_error *error)
{
    memset(ret, 0, sizeof(*ret));
    (void)snprintf(ret->login, sizeof(ret->login), "%s", request->engine.user);
    return request->copy.credentials[0] || request->copy.replicated
               ? hf_copy_login(request, ret, error)
               : 0;
}

void hf_mariadb_quote(const char *value, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "\"");
    for (; *value; value++)
        hf_strbuf_addf(out, "%s%c", strchr("\\\"", *value) ? "\\" : "", *value);
    hf_strbuf_add(out, "\"");
}

/* `out` may be NULL. */
bool hf_mariadb_read(struct hf_mariadb *own, const struct hf_driver_request *request,
                     const char *statement, uint64_t until_ms, struct hf_strbuf *out)
{
    enum hf_answer answer = HF_ANSWER_YES;
    if (own->state == HF_MARIADB_CLOSED) {
        answer = hf_mariadb_open(own, request->instance, until_ms);
        if (answer == HF_ANSWER_YES)
            answer = hf_mariadb_ask(own, HF_MARIADB_SESSION, until_ms);
    }
    if (answer == HF_ANSWER_YES)
        answer = out ? hf_mariadb_ask_all(own, statement, until_ms, out)
                     : hf_mariadb_ask(own, statement, until_ms);
    own->hangs = answer == HF_ANSWER_NOT_YET;
    if (answer == HF_ANSWER_YES)
        return true;
    if (own->hangs)
        hf_cut(own->text, sizeof(own->text), "the server is not responding");
    hf_mariadb_close(own);
    return false;
}

bool hf_mariadb_do(struct hf_mariadb *own, const struct hf_driver_request *request,
                   const char *statement, uint64_t until_ms)
{
    return hf_mariadb_read(own, request, statement, until_ms, NULL);
}

bool hf_mariadb_position(struct hf_mariadb *own, const struct hf_driver_request *request,
                         struct hf_gtids *ret, uint64_t until_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    return hf_mariadb_read(own, request, "SELECT" HF_SQL_POSITION, until_ms, &text) &&
           hf_gtids_add(ret, text.data);
}

static bool kill_sessions(struct hf_mariadb *own, const struct hf_driver_request *request,
                          const char *mode, const char *condition, uint64_t until_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP query;
    struct hf_strbuf HF_STRBUF_CLEANUP kills;
    hf_strbuf_init(&query);
    hf_strbuf_init(&kills);
    hf_strbuf_addf(&query,
                   "SELECT CONCAT('KILL %s CONNECTION ', ID) FROM information_schema.PROCESSLIST "
                   "WHERE ID <> CONNECTION_ID() AND %s",
                   mode, condition);
    bool done = hf_strbuf_ok(&query) && hf_mariadb_read(own, request, query.data, until_ms, &kills);
    for (char *rest = kills.data; done && rest && rest[0];) {
        enum hf_answer answer = hf_mariadb_ask(own, strsep(&rest, "\n"), until_ms);
        done = answer == HF_ANSWER_YES ||
               (answer == HF_ANSWER_ERROR && own->error == ER_NO_SUCH_THREAD);
    }
    if (!done)
        hf_mariadb_close(own);
    return done;
}

bool hf_mariadb_end_sessions(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const char *condition, uint64_t until_ms)
{
    return kill_sessions(own, request, "", condition, until_ms);
}

/* Without SOFT, MariaDB would release a whole group of waiting commits. */
bool hf_mariadb_end_clients(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const char *condition, uint64_t until_ms)
{
    struct hf_credentials login;
    struct hf_strbuf HF_STRBUF_CLEANUP clients;
    hf_strbuf_init(&clients);
    (void)hf_mariadb_copy_login(request, &login, &(struct hf_error){0});
    hf_strbuf_addf(&clients, "%s AND %s AND USER NOT LIKE %s AND USER <> ", condition,
                   HF_MARIADB_CLIENTS, HF_GATE_LOGINS);
    hf_mariadb_quote(request->engine.copied ? login.login : "", &clients);
    explicit_bzero(&login, sizeof(login));
    const char *mode = hf_dialect(request) == &hf_mariadb_dialect ? "SOFT" : "";
    return hf_strbuf_ok(&clients) && kill_sessions(own, request, mode, clients.data, until_ms);
}

bool hf_mariadb_take_lock(struct hf_mariadb *own, const struct hf_driver_request *request,
                          const char *statement, uint64_t until_ms)
{
    struct hf_mariadb other = {0};
    char others[32];
    enum hf_answer answer = HF_ANSWER_NOT_YET;
    hf_cut(others, sizeof(others), "ID <> %lu", mysql_thread_id(own->client));
    while (answer == HF_ANSWER_NOT_YET && hf_left_ms(until_ms)) {
        answer = hf_mariadb_ask(own, statement, hf_monotonic_ms() + FINISH_MS);
        if (answer == HF_ANSWER_NOT_YET)
            (void)hf_mariadb_end_clients(&other, request, others, until_ms);
    }
    hf_mariadb_close(&other);
    return answer == HF_ANSWER_YES;
}

/* The number is not lowered if the SQL condition `keeps` holds. */
static bool set_needed(struct hf_mariadb *own, const struct hf_driver_request *request,
                       const char *keeps, uint64_t until_ms)
{
    static const char name[] = COUNT;
    char statement[2 * sizeof(name) + 160];
    hf_cut(statement, sizeof(statement),
           "SET GLOBAL %s = CAST(GREATEST(%u, (%s) * @@%s) AS UNSIGNED)", name,
           hf_gate_needed(&request->copy), keeps, name);
    return !counts_replicas(request) || hf_mariadb_do(own, request, statement, until_ms);
}

void hf_mariadb_lower_needed(struct hf_mariadb *own, const struct hf_driver_request *request,
                             bool disconnects, uint64_t until_ms)
{
    if (!disconnects || hf_mariadb_end_sessions(own, request, HF_MYSQL_COMMITTING, until_ms))
        (void)set_needed(own, request, "FALSE", until_ms);
}

/* MySQL keeps the acknowledgement of a replica that leaves the rule. With that of its substitute,
 * it could release a commit that a synchronized replica lacks. Commits therefore wait for every
 * replica until the number is lowered. If only the slack shrinks, the core waits for a proof. */
static bool outnumber_leavers(struct hf_mariadb *own, const struct hf_driver_request *request,
                              uint64_t until_ms)
{
    const struct hf_driver_copy *copy = &request->copy;
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    if (!counts_replicas(request) || !hf_gate_applies(copy))
        return true;
    hf_strbuf_addf(&sql,
                   "SET GLOBAL " COUNT " = (SELECT CAST(GREATEST(@@" COUNT ", IF(@@" COUNT " > 1 "
                   "AND SUM(was > will) AND (@@" COUNT " > %u OR SUM(was < will)), COUNT(*) - 1, "
                   "0)) AS UNSIGNED) FROM (SELECT account_locked = 'N' AS was, User IN (''",
                   hf_gate_needed(copy));
    for (unsigned k = 1; k < copy->count; k++) {
        if (copy->awaited >> k & 1)
            hf_strbuf_addf(&sql, ", '%s'", hf_gate_name(copy, k, HF_GATE_LOGIN).text);
    }
    hf_strbuf_add(&sql, ") AS will FROM mysql.user WHERE User LIKE " HF_GATE_LOGINS ") logins)");
    return hf_strbuf_ok(&sql) && hf_mariadb_do(own, request, sql.data, until_ms);
}

/* Two members have no logins of their own, unless a third has been removed. Their commit rule does
 * not wait for a lock on the account tables. */
static bool set_gate(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    return !request->copy.replicated || hf_gate_apply(own, request) ||
           !hf_gate_applies(&request->copy);
}

bool hf_mariadb_await(struct hf_mariadb *own, const struct hf_driver_request *request,
                      uint64_t until_ms)
{
    /* clang-format off */
    static const char waits[] =
        "SET GLOBAL sync_binlog = 1, GLOBAL" HF_SQL_SEMI_SYNC("", "wait_point") "= AFTER_SYNC, "
        "GLOBAL" HF_SQL("rpl_semi_sync_master_wait_no_slave", "rpl_semi_sync_source_wait_no_replica")
        "= 1, GLOBAL" HF_SQL_SEMI_SYNC("", "timeout") "=" HF_SQL_FOR_EVER;
    static const char on[] = "SET GLOBAL" HF_SQL_SEMI_SYNC("", "enabled") "= 1";
    static const char off[] = "SET GLOBAL" HF_SQL_SEMI_SYNC("", "enabled") "= 0";
    /* clang-format on */
    if (!hf_gate_needed(&request->copy))
        return hf_mariadb_do(own, request, off, until_ms) && set_gate(own, request);
    if (!hf_mariadb_do(own, request, "SELECT" HF_SQL_WAITS, until_ms))
        return false;
    /* One that waits already is left as it is: what people have changed is to be seen. */
    bool waited = own->value[0] == '1';
    return (!waited || outnumber_leavers(own, request, until_ms)) &&
           set_needed(own, request, "TRUE", until_ms) && set_gate(own, request) &&
           set_needed(own, request, waited ? "@@global.gtid_owned <> ''" : "FALSE", until_ms) &&
           (waited || (hf_mariadb_do(own, request, waits, until_ms) &&
                       hf_mariadb_do(own, request, on, until_ms)));
}
