/*
 * exposure.c - connects as a client, and checks that the accounts admit clients, with a password.
 *
 * A server blocks a host after max_connect_errors failed handshakes, which would also stop that
 * node's replica. It does not count those from a loopback address. The node that has an address
 * therefore connects to it from a loopback address, and the other nodes skip it. Holdfast's own
 * account (login.c) makes the server admit that address, also with skip_name_resolve.
 */
#include "driver/engines/mariadb/exposure.h"

#include <errno.h>
#include <string.h>

#include <errmsg.h>
#include <mysqld_error.h>

#include "driver/engines/mariadb/access.h"
#include "driver/engines/server/copy_member.h"

/* Failed logins can lock an account, so the name must not be that of a real one. */
#define NO_ACCOUNT "holdfast_validate"

/* For an unknown user, the server picks any authentication plugin, which the client may lack. */
static bool is_about_login(unsigned error)
{
#ifdef CR_PLUGIN_NOT_ALLOWED
    if (error == CR_PLUGIN_NOT_ALLOWED)
        return true;
#endif
    return error == ER_ACCESS_DENIED_ERROR || error == ER_ACCESS_DENIED_NO_PASSWORD_ERROR ||
           error == ER_NOT_SUPPORTED_AUTH_MODE || error == ER_PLUGIN_IS_NOT_LOADED ||
           error == CR_AUTH_PLUGIN_CANNOT_LOAD;
}

/* A client that requires TLS gets the server's error only as part of its own. */
static bool is_host_refused(MYSQL *client)
{
    return mysql_errno(client) == ER_HOST_NOT_PRIVILEGED ||
           (mysql_errno(client) == CR_CONNECTION_ERROR && strstr(mysql_error(client), "1130 - "));
}

static const char *fix_for(MYSQL *client, const struct hf_connect_target *target)
{
    if (!is_host_refused(client))
        return "";
    return target->local
               ? "; the server lacks the account " HF_MARIADB_ACCOUNT ", which Holdfast creates "
                 "at the next start of the instance"
               : "; no account matches that host, so run CREATE USER holdfast_node@'HOST' "
                 "IDENTIFIED BY 'PASSWORD' ACCOUNT LOCK";
}

static void set_options(MYSQL *client, const struct hf_connect_target *target)
{
    const unsigned tcp = MYSQL_PROTOCOL_TCP, no_files = 0;
    const my_bool tls = (my_bool)(target->ca != NULL);
    (void)mysql_options(client, MYSQL_OPT_PROTOCOL, &tcp);
    (void)mysql_options(client, MYSQL_OPT_LOCAL_INFILE, &no_files);
    (void)mysql_options(client, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &tls);
    (void)mysql_options(client, MYSQL_OPT_SSL_ENFORCE, &tls);
    if (target->ca)
        (void)mysql_options(client, MYSQL_OPT_SSL_CA, target->ca);
    if (target->local)
        (void)mysql_options(client, MYSQL_OPT_BIND,
                            strchr(target->local, ':') ? "::1" : "127.0.0.1");
#if MARIADB_PACKAGE_VERSION_ID >= 30300
    (void)mysql_options(client, MARIADB_OPT_RESTRICTED_AUTH,
                        "mysql_native_password,caching_sha2_password");
#endif
}

enum hf_connect_result hf_mariadb_connect(const struct hf_connect_target *target,
                                          struct hf_error *ret_text)
{
    if (target->other_node)
        return HF_CONNECT_SKIPPED;
    MYSQL *client = mysql_init(NULL);
    if (!client) {
        hf_error_set(ret_text, "out of memory");
        return HF_CONNECT_FAILED;
    }
    set_options(client, target);
    enum hf_connect_result result = HF_CONNECT_OPEN;
    if (!mysql_real_connect(client, target->host, NO_ACCOUNT, "", NULL, target->port, NULL, 0))
        result = is_about_login(mysql_errno(client)) ? HF_CONNECT_REACHED : HF_CONNECT_FAILED;
    hf_error_set(ret_text, "%s%s",
                 result == HF_CONNECT_OPEN ? "an unknown user" : mysql_error(client),
                 fix_for(client, target));
    mysql_close(client);
    return result;
}

#define LOOPBACK "'^(localhost|::1|127[.][0-9.%_]+(/255[.][0-9.]+|/([89]|[1-3][0-9]))?)$'"

/* Each query has the unlocked accounts that use a password plugin, with the column `is_empty`. An
 * account that requires a client certificate needs no password. */
#define ACCOUNTS(accounts)                                                                         \
    "SELECT DISTINCT CONCAT('the account ', account, IF(User = '', ' is anonymous; run DROP USER " \
    "', ' has no password; run ALTER USER '), account, IF(User = '', '', ' IDENTIFIED BY "         \
    "''PASSWORD''')) FROM (SELECT User, Host, CONCAT(QUOTE(User), '@', QUOTE(Host)) AS "           \
    "account, " accounts ") accounts WHERE User = '' OR is_empty AND Host NOT RLIKE " LOOPBACK     \
    " ORDER BY 1 LIMIT 20"

/* auth_or lists alternative methods, in which an empty object stands for the row's own. The
 * constant is the ed25519 key of an empty password. */
static const char mariadb_accounts[] = ACCOUNTS(
    "IFNULL(JSON_VALUE(method, '$.authentication_string'), '') IN ('', "
    "'4LH+dBF+G5W2CKTyId8xR3SyDqZoQjUNUVNxx8aWbG4') AND IFNULL(JSON_VALUE(Priv, '$.ssl_type'), 0) "
    "<> 2 AND CONCAT_WS('', JSON_VALUE(Priv, '$.x509_issuer'), JSON_VALUE(Priv, "
    "'$.x509_subject')) = '' AS is_empty FROM (SELECT User, Host, Priv, IF(JSON_LENGTH(Priv, "
    "path) > 0, JSON_EXTRACT(Priv, path), Priv) AS method FROM mysql.global_priv, (SELECT "
    "'$.auth_or[0]' AS path UNION SELECT '$.auth_or[1]' UNION SELECT '$.auth_or[2]' UNION SELECT "
    "'$.auth_or[3]') paths) methods WHERE IFNULL(JSON_VALUE(method, '$.plugin'), '') IN ('', "
    "'mysql_native_password', 'mysql_old_password', 'ed25519', 'caching_sha2_password') AND "
    "IFNULL(JSON_VALUE(Priv, '$.is_role'), '0') IN ('0', 'false') AND IFNULL(JSON_VALUE(Priv, "
    "'$.account_locked'), '0') IN ('0', 'false')");

static const char mysql_accounts[] =
    ACCOUNTS("IFNULL(authentication_string, '') = '' AND ssl_type <> 'X509' AND x509_issuer = '' "
             "AND x509_subject = '' AS is_empty FROM mysql.user WHERE account_locked = 'N' AND "
             "plugin IN ('mysql_native_password', 'caching_sha2_password', 'sha256_password')");

/* Counts the unlocked accounts for other hosts. An account with the privilege REPLICATION SLAVE
 * (bit 19) but without INSERT (bit 1) is for replicas. */
#define CLIENTS(accounts)                                                                          \
    "SELECT COUNT(*) FROM " accounts " AND User NOT IN ('" HF_MARIADB_ACCOUNT                      \
    "', '" HF_MEMBER_LOGIN "') AND Host NOT RLIKE " LOOPBACK

static const char mariadb_clients[] = CLIENTS(
    "mysql.global_priv WHERE IFNULL(JSON_VALUE(Priv, '$.is_role'), '0') IN ('0', 'false') AND "
    "IFNULL(JSON_VALUE(Priv, '$.account_locked'), '0') IN ('0', 'false') AND (CAST(IFNULL("
    "JSON_VALUE(Priv, '$.access'), 0) AS UNSIGNED) & (1 << 19 | 1 << 1)) <> 1 << 19");

static const char mysql_clients[] = CLIENTS(
    "mysql.user WHERE account_locked = 'N' AND (Repl_slave_priv = 'N' OR Insert_priv = 'Y')");

/* Not every version has a variable for this option, but such a session has no real account. */
static const char skips_grants[] = "SELECT CURRENT_USER() RLIKE '@(skip-grants host)?$'";

int hf_mariadb_open_accounts(const struct hf_driver_request *request, uint64_t until_ms,
                             struct hf_strbuf *out)
{
    struct hf_mariadb own;
    if (hf_server_main_process(request->instance, 0) <= 0)
        return -ENOENT;
    bool mysql = hf_dialect(request)->kind == HF_ENGINE_MYSQL;
    const char *accounts = mysql ? mysql_accounts : mariadb_accounts;
    const char *clients = mysql ? mysql_clients : mariadb_clients;
    hf_mariadb_init(&own);
    bool answered = hf_mariadb_open(&own, request->instance, until_ms) == HF_ANSWER_YES &&
                    hf_mariadb_ask_all(&own, accounts, until_ms, out) == HF_ANSWER_YES &&
                    hf_mariadb_ask(&own, clients, until_ms) == HF_ANSWER_YES;
    if (answered && own.value[0] == '0')
        hf_strbuf_add(out, "the server admits no client from the network; run CREATE USER "
                           "NAME@'HOST' IDENTIFIED BY 'PASSWORD' for your application\n");
    answered = answered && hf_mariadb_ask(&own, skips_grants, until_ms) == HF_ANSWER_YES;
    if (answered && own.value[0] == '1')
        hf_strbuf_add(out, "the server checks no passwords; remove skip_grant_tables from its "
                           "settings and restart it\n");
    hf_mariadb_close(&own);
    return answered ? 0 : -EIO;
}
