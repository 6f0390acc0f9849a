/*
 * copy_admission.c - gets a replica a connection to a primary that has none free.
 *
 * max_connections and max_wal_senders are separate limits. A replica that is refused by one opens a
 * connection of the other kind, whose application_name is the request. The primary's node ends the
 * fewest connections that will do, and then that one as its answer. Only pg_rewind needs a client
 * connection, because a WAL sender rejects prepared statements.
 * Failure modes: both limits are reached -> WAL senders are ended only if commits are blocked;
 * no client is idle -> a full copy replaces the rewind.
 */
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/access.h"
#include "driver/ship/ship.h"

#define NEEDS_SENDER "holdfast-needs-sender"
#define NEEDS_SESSION "holdfast-needs-session"
#define ASK_MS 2000U
#define EXIT_MS 50U /* for the ended processes */

/* clang-format off */
#define REQUESTS(names) \
    "FROM pg_stat_activity JOIN pg_roles r ON r.oid = usesysid " \
    "WHERE (rolreplication OR rolsuper) AND application_name IN ('" names "')"
#define FREE(setting, type) \
    "(current_setting('" setting "')::int - " \
    "(SELECT count(*) FROM pg_stat_activity WHERE backend_type = '" type "'))"

/* A replica uses up to three WAL senders while it attaches. A base backup cannot be resumed, so it
 * is ended last. */
#define END_SENDERS \
    "SELECT count(pg_terminate_backend(pid)) FROM (SELECT pid FROM pg_stat_replication " \
    "WHERE application_name !~ '^holdfast(?!-site )' OR application_name = '" HF_SYNC_APPLICATION "' " \
    "ORDER BY state = 'backup', backend_start DESC LIMIT greatest(0, " \
    "CASE WHEN EXISTS (SELECT " REQUESTS(NEEDS_SENDER) ") THEN 3 " \
    "WHEN %s AND " FREE("max_wal_senders", "walsender") " = 0 THEN 3 ELSE 0 END - " \
    FREE("max_wal_senders", "walsender") ")) surplus; "
#define END_SESSIONS \
    "SELECT count(pg_terminate_backend(pid)) FROM (SELECT pid FROM pg_stat_activity " \
    "WHERE backend_type = 'client backend' AND state = 'idle' AND application_name !~ '^holdfast' " \
    "AND EXISTS (SELECT " REQUESTS(NEEDS_SESSION) ") AND pid NOT IN " \
    "(SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND pid IS NOT NULL) " \
    "ORDER BY state_change LIMIT greatest(0, " \
    "3 + current_setting('superuser_reserved_connections')::int + " \
    "coalesce(current_setting('reserved_connections', true)::int, 0) - " \
    FREE("max_connections", "client backend") ")) surplus; "
#define ANSWER "SELECT count(pg_terminate_backend(pid)) " REQUESTS(NEEDS_SENDER "', '" NEEDS_SESSION)
/* clang-format on */

void hf_postgresql_grant_requests(struct hf_connection *own, bool blocked)
{
    struct hf_ship_path statements =
        hf_ship_path(END_SENDERS END_SESSIONS ANSWER, blocked ? "true" : "false");
    (void)hf_postgresql_own_ask(own, statements.text, hf_monotonic_ms() + ASK_MS);
}

int hf_postgresql_session_conninfo(const struct hf_driver_request *request,
                                   char ret[HF_SESSION_CONNINFO_MAX], struct hf_error *error)
{
    char conninfo[HF_CONNINFO_MAX];
    unsigned version = hf_postgresql_data_version(request);
    int r = hf_postgresql_conninfo(request, request->copy.source, conninfo, error);
    hf_cut(ret, HF_SESSION_CONNINFO_MAX,
           "%s dbname=postgres application_name=holdfast options='" HF_SESSION_OPTIONS
           " -csearch_path=pg_catalog -cjit=off%s%s'",
           conninfo, version >= 14 ? " -cidle_session_timeout=0" : "",
           version >= 17 ? " -ctransaction_timeout=0" : "");
    return r;
}

bool hf_postgresql_primary_session(const struct hf_driver_request *request, const char *parameters,
                                   struct hf_connection *session)
{
    char common[HF_SESSION_CONNINFO_MAX];
    struct hf_process_user user;
    struct hf_error error;
    if (hf_postgresql_session_conninfo(request, common, &error) < 0 ||
        hf_process_find_user(request->engine.user, &user) < 0 || hf_process_borrow(&user) < 0)
        return false;
    struct hf_ship_path conninfo = hf_ship_path("%s %s", common, parameters);
    session->conninfo = conninfo.text;
    enum hf_answer answer = hf_connection_open(session, NULL, 0, NULL, hf_monotonic_ms() + ASK_MS);
    session->conninfo = NULL;
    hf_process_give_back();
    return answer == HF_ANSWER_YES;
}

static void send_request(const struct hf_driver_request *request, const char *parameters)
{
    struct hf_connection connection = {0};
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    bool sent = hf_postgresql_primary_session(request, parameters, &connection);
    if (sent)
        hf_connection_rest(&connection, until_ms);
    hf_connection_close(&connection);
    hf_process_sleep(hf_monotonic_ms() + (sent ? EXIT_MS : ASK_MS / 4));
}

void hf_postgresql_request_sender(const struct hf_driver_request *request)
{
    send_request(request, "application_name=" NEEDS_SENDER);
}

void hf_source_request_sender(const struct hf_source *source)
{
    if (strcmp(source->connection.sqlstate, HF_SERVER_FULL) == 0 &&
        source->request->copy.role == HF_COPY_FOLLOWS)
        hf_postgresql_request_sender(source->request);
}

void hf_postgresql_request_session(const struct hf_driver_request *request)
{
    send_request(request, "replication=true application_name=" NEEDS_SESSION);
}
