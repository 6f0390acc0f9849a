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
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/ship/ship.h"

#define RESERVED_MS 10000u
#define BRIEF_S 1U
#define PROMOTION_MS 2000U
#define POLL_MS 10U
#define MYSQL_ACCOUNT_LOCKED 3118U
#define MARIADB_ACCOUNT_LOCKED 4151U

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

bool hf_mariadb_is_denied(unsigned error)
{
    return error == ER_ACCESS_DENIED_ERROR || error == MYSQL_ACCOUNT_LOCKED ||
           error == MARIADB_ACCOUNT_LOCKED;
}

static enum hf_source_said open_port(const struct hf_driver_request *request, bool acknowledges,
                                     unsigned port, unsigned connect_s, unsigned answer_s,
                                     MYSQL **ret, struct hf_error *error)
{
    const unsigned no_files = 0;
    struct hf_credentials login;
    *ret = mysql_init(NULL);
    if (!*ret) {
        hf_error_set(error, "out of memory");
        return HF_SOURCE_SILENT;
    }
    if (hf_gate_login(request, acknowledges, &login, error) < 0)
        return HF_SOURCE_REFUSES;
    (void)mysql_options(*ret, MYSQL_OPT_CONNECT_TIMEOUT, &connect_s);
    (void)mysql_options(*ret, MYSQL_OPT_READ_TIMEOUT, &answer_s);
    (void)mysql_options(*ret, MYSQL_OPT_LOCAL_INFILE, &no_files);
    hf_mariadb_tls_client(request, *ret);
    bool encrypts = hf_tls_policy(request, request->copy.source).encrypts;
    bool in = mysql_real_connect(*ret, request->copy.source, login.login, login.password, NULL,
                                 port, NULL, CLIENT_REMEMBER_OPTIONS);
    /* Connector/C 3.4 uses TLS if the primary offers it, but also rejects one that does not. */
    if (!in && mysql_errno(*ret) == CR_SSL_CONNECTION_ERROR &&
        !((*ret)->server_capabilities & CLIENT_SSL) && !encrypts) {
        hf_mariadb_without_tls(*ret);
        in = mysql_real_connect(*ret, request->copy.source, login.login, login.password, NULL, port,
                                NULL, 0);
    }
    explicit_bzero(&login, sizeof(login));
    if (in && encrypts && !mysql_get_ssl_cipher(*ret)) { /* older libraries continue without it */
        hf_error_set(error, "the server does not offer TLS");
        return HF_SOURCE_SILENT;
    }
    if (in)
        return HF_SOURCE_ADMITS;
    bool denied = hf_mariadb_is_denied(mysql_errno(*ret));
    hf_error_set(error, "%s%s", mysql_error(*ret),
                 denied
                     ? "; check replicas.credentials, and drop any anonymous account that matches "
                       "before this login"
                     : "");
    return denied ? HF_SOURCE_REFUSES : HF_SOURCE_SILENT;
}

enum hf_source_said hf_mariadb_source_open_as(const struct hf_driver_request *request,
                                              bool acknowledges, unsigned connect_s,
                                              unsigned answer_s, MYSQL **ret,
                                              struct hf_error *error)
{
    enum hf_source_said said =
        open_port(request, acknowledges, client_port(request), connect_s, answer_s, ret, error);
    if (said != HF_SOURCE_SILENT || !*ret ||
        !hf_mariadb_is_full(mysql_errno(*ret), mysql_error(*ret)))
        return said;
    MYSQL *second = NULL;
    struct hf_error why = {"the port is set to 0"};
    struct hf_ship_path same = hf_ship_path(
        "SELECT IF(@@port = %u, '', 'another server listens there')", client_port(request));
    reserved.port = hf_mariadb_reserved_port(request);
    reserved.until_ms = 0;
    if (!reserved.port ||
        open_port(request, acknowledges, reserved.port, connect_s, answer_s, &second, &why) !=
            HF_SOURCE_ADMITS ||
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

enum hf_source_said hf_mariadb_source_open(const struct hf_driver_request *request,
                                           unsigned connect_s, unsigned answer_s, MYSQL **ret,
                                           struct hf_error *error)
{
    return hf_mariadb_source_open_as(request, false, connect_s, answer_s, ret, error);
}

/* A promotion ends the sessions of the replica. An administrator can make a primary read-only. */
enum hf_source_said hf_mariadb_source_reach(const struct hf_driver_request *request, MYSQL **ret,
                                            struct hf_error *error)
{
    static const char promoted[] =
        "SELECT IF(CONCAT(@@read_only) IN ('0', 'OFF') OR IS_USED_LOCK(" HF_GATE_RULE
        "), '', 'the primary is still being promoted')";
    uint64_t until_ms = hf_monotonic_ms() + PROMOTION_MS;
    enum hf_source_said said = hf_mariadb_source_open(request, BRIEF_S, BRIEF_S, ret, error);
    while (said == HF_SOURCE_ADMITS && !hf_mariadb_source_check(*ret, promoted, error)) {
        if (!hf_left_ms(until_ms))
            return HF_SOURCE_REFUSES;
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
        if (mysql_errno(*ret)) {
            mysql_close(*ret);
            said = hf_mariadb_source_open(request, BRIEF_S, BRIEF_S, ret, error);
        }
    }
    return said;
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

/* Everybody may end the sessions of his own login, which replicas on other nodes can share. MySQL
 * ends an old sender without that wait. */
void hf_mariadb_source_end_senders(const struct hf_driver_request *request, MYSQL *source)
{
    struct hf_ship_path statement =
        hf_ship_path(HF_MARIADB_END_WHERE
                     "COMMAND = 'Binlog Dump' AND USER = LEFT(USER(), CHAR_LENGTH(USER()) - "
                     "CHAR_LENGTH(SUBSTRING_INDEX(USER(), '@', -1)) - 1)%s" HF_MARIADB_END_THEM,
                     hf_gate_applies(&request->copy)
                         ? " AND HOST LIKE CONCAT(SUBSTRING_INDEX(USER(), '@', -1), ':%')"
                         : "");
    if (mariadb_connection(source) && mysql_query(source, "SET sql_mode = ''") == 0)
        (void)mysql_query(source, statement.text);
}
