/*
 * copy_source.c - a copy's own way to its source, and the senders that it has left there.
 *
 * A source that meets a replica again ends the sender which that one had before. Where the old
 * connection is silent, as after a power cut, MariaDB 10.11 then waits for it with a lock that
 * every new session needs (Ack_receiver::remove_slave). KILL shuts the connection, so that is
 * done first. Failure modes: no answer, or a refusal -> the error says what to do.
 */
#include <string.h>

#include <errmsg.h>
#include <mysqld_error.h>

#include "base/clock.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/ship/ship.h"

#define RESERVED_MS 10000u

/* The primary's reserved port, if this process needed it recently. A full server has a free
 * connection now and then, which does not mean that the next attempt gets one. */
static struct {
    unsigned port;
    uint64_t until_ms;
} reserved;

static unsigned client_port(const struct hf_driver_request *request)
{
    return request->engine.port ? request->engine.port : MYSQL_PORT;
}

unsigned hf_mariadb_source_port(const struct hf_driver_request *request)
{
    return hf_monotonic_ms() < reserved.until_ms ? reserved.port : client_port(request);
}

bool hf_mariadb_needs_other_port(const struct hf_driver_request *request,
                                 const struct hf_replica *replica)
{
    return !replica->receives && replica->receive_error &&
           (replica->port != client_port(request) ||
            hf_mariadb_is_full(replica->receive_error, replica->receive_text));
}

static enum hf_source_said open_port(const struct hf_driver_request *request, unsigned port,
                                     unsigned connect_s, unsigned answer_s, MYSQL **ret,
                                     struct hf_error *error)
{
    const unsigned no_files = 0;
    struct hf_credentials login;
    *ret = mysql_init(NULL);
    if (!*ret) {
        hf_error_set(error, "out of memory");
        return HF_SOURCE_SILENT;
    }
    if (hf_mariadb_copy_login(request, &login, error) < 0)
        return HF_SOURCE_REFUSES;
    (void)mysql_options(*ret, MYSQL_OPT_CONNECT_TIMEOUT, &connect_s);
    (void)mysql_options(*ret, MYSQL_OPT_READ_TIMEOUT, &answer_s);
    (void)mysql_options(*ret, MYSQL_OPT_LOCAL_INFILE, &no_files);
    hf_mariadb_tls_client(request, *ret);
    bool in = mysql_real_connect(*ret, request->copy.source, login.login, login.password, NULL,
                                 port, NULL, CLIENT_REMEMBER_OPTIONS);
    /* Connector/C 3.4 uses TLS if the primary offers it, but also rejects one that does not. */
    if (!in && mysql_errno(*ret) == CR_SSL_CONNECTION_ERROR &&
        !((*ret)->server_capabilities & CLIENT_SSL) &&
        hf_tls_policy(request, request->copy.source).verify == HF_VERIFY_NOTHING) {
        hf_mariadb_without_tls(*ret);
        in = mysql_real_connect(*ret, request->copy.source, login.login, login.password, NULL, port,
                                NULL, 0);
    }
    explicit_bzero(&login, sizeof(login));
    if (in)
        return HF_SOURCE_ADMITS;
    bool denied = mysql_errno(*ret) == ER_ACCESS_DENIED_ERROR;
    hf_error_set(error, "%s%s", mysql_error(*ret),
                 denied
                     ? "; check replicas.credentials, and drop any anonymous account that matches "
                       "before this login"
                     : "");
    return denied ? HF_SOURCE_REFUSES : HF_SOURCE_SILENT;
}

enum hf_source_said hf_mariadb_source_open(const struct hf_driver_request *request,
                                           unsigned connect_s, unsigned answer_s, MYSQL **ret,
                                           struct hf_error *error)
{
    enum hf_source_said said =
        open_port(request, client_port(request), connect_s, answer_s, ret, error);
    if (said != HF_SOURCE_SILENT || !*ret ||
        !hf_mariadb_is_full(mysql_errno(*ret), mysql_error(*ret)))
        return said;
    MYSQL *second = NULL;
    struct hf_error why = {"extra_port is 0"};
    struct hf_ship_path same = hf_ship_path(
        "SELECT IF(@@port = %u, '', 'another server listens there')", client_port(request));
    reserved.port = hf_mariadb_reserved_port(request);
    reserved.until_ms = 0;
    if (!reserved.port ||
        open_port(request, reserved.port, connect_s, answer_s, &second, &why) != HF_SOURCE_ADMITS ||
        !hf_mariadb_source_check(second, same.text, &why)) {
        hf_error_set(error, "Too many connections, and reserved port %u is unavailable: %s",
                     reserved.port, why.text);
        mysql_close(second);
        return said;
    }
    reserved.until_ms = hf_monotonic_ms() + RESERVED_MS;
    mysql_close(*ret);
    *ret = second;
    return HF_SOURCE_ADMITS;
}

json_t *hf_mariadb_source_pairs(MYSQL *source, const char *query)
{
    if (mysql_query(source, "SET NAMES utf8mb4, sql_mode = ''") != 0 ||
        mysql_query(source, query) != 0)
        return NULL;
    MYSQL_RES *result = mysql_store_result(source);
    json_t *pairs = result && mysql_num_fields(result) == 2 ? json_object() : NULL;
    for (MYSQL_ROW row; pairs && (row = mysql_fetch_row(result)) != NULL;)
        (void)json_object_set_new(pairs, row[0], json_string(row[1]));
    mysql_free_result(result);
    return pairs;
}

bool hf_mariadb_source_check(MYSQL *source, const char *query, struct hf_error *error)
{
    MYSQL_RES *result = mysql_query(source, query) == 0 ? mysql_store_result(source) : NULL;
    MYSQL_ROW row = result ? mysql_fetch_row(result) : NULL;
    bool none = row && row[0] && !row[0][0];
    if (!none)
        hf_error_set(error, "%s", row && row[0] ? row[0] : mysql_error(source));
    mysql_free_result(result);
    return none;
}

/* Everybody may end the sessions of his own login. */
static bool end_of_senders(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_credentials login;
    struct hf_error error;
    if (hf_mariadb_copy_login(request, &login, &error) < 0)
        return false;
    hf_strbuf_add(out, HF_MARIADB_END_WHERE "COMMAND = 'Binlog Dump' AND USER = ");
    hf_mariadb_quote(login.login, out);
    hf_strbuf_add(out, HF_MARIADB_END_THEM);
    explicit_bzero(&login, sizeof(login));
    return hf_strbuf_ok(out);
}

void hf_mariadb_source_end_senders(const struct hf_driver_request *request, MYSQL *source)
{
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    hf_strbuf_init(&statement);
    if (end_of_senders(request, &statement) && mysql_query(source, "SET sql_mode = ''") == 0)
        (void)mysql_query(source, statement.data);
}
