/*
 * exposure.c - connects as a client, and finds the accounts that need no password.
 *
 * A server blocks a host after max_connect_errors failed handshakes, which would also stop that
 * node's replica. It does not count those from a loopback address. The node that has an address
 * therefore connects to it from a loopback address, and the other nodes skip it.
 */
#include "driver/engines/mariadb/exposure.h"

#include <errno.h>
#include <string.h>

#include <errmsg.h>
#include <mysqld_error.h>

#include "driver/engines/mariadb/mariadb.h"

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
    hf_error_set(ret_text, "%s",
                 result == HF_CONNECT_OPEN ? "an unknown user" : mysql_error(client));
    mysql_close(client);
    return result;
}

/* Each query has the unlocked accounts that use a password plugin, with the column `is_empty`. An
 * account that requires a client certificate needs no password. */
#define ACCOUNTS(accounts)                                                                         \
    "SELECT DISTINCT CONCAT('the account ', account, IF(User = '', ' is anonymous; run DROP USER " \
    "', ' has no password; run ALTER USER '), account, IF(User = '', '', ' IDENTIFIED BY "         \
    "''PASSWORD''')) FROM (SELECT User, Host, CONCAT(QUOTE(User), '@', QUOTE(Host)) AS "           \
    "account, " accounts ") accounts WHERE User = '' OR is_empty AND Host NOT RLIKE "              \
    "'^(localhost|::1|127[.][0-9.%_]+(/255[.][0-9.]+|/([89]|[1-3][0-9]))?)$' ORDER BY 1 LIMIT 20"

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

/* Not every version has a variable for this option, but such a session has no real account. */
static const char skips_grants[] = "SELECT CURRENT_USER() RLIKE '@(skip-grants host)?$'";

int hf_mariadb_open_accounts(const struct hf_driver_request *request, uint64_t until_ms,
                             struct hf_strbuf *out)
{
    struct hf_mariadb own;
    if (hf_server_main_process(request->instance, 0) <= 0)
        return -ENOENT;
    const char *accounts =
        hf_dialect(request)->kind == HF_ENGINE_MYSQL ? mysql_accounts : mariadb_accounts;
    hf_mariadb_init(&own);
    bool answered = hf_mariadb_open(&own, request->instance, until_ms) == HF_ANSWER_YES &&
                    hf_mariadb_ask_all(&own, accounts, until_ms, out) == HF_ANSWER_YES &&
                    hf_mariadb_ask(&own, skips_grants, until_ms) == HF_ANSWER_YES;
    if (answered && own.value[0] == '1')
        hf_strbuf_add(out, "the server checks no passwords; remove skip_grant_tables from its "
                           "settings and restart it\n");
    hf_mariadb_close(&own);
    return answered ? 0 : -EIO;
}
