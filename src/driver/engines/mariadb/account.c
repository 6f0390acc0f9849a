/*
 * account.c - creates and repairs the accounts of Holdfast and of replication.
 *
 * The rows of mysql.global_priv are written directly, because password validation plugins can
 * reject a generated or repeated password in CREATE USER. The changes are not logged: they would be
 * errant transactions on a replica, and on a primary they would wait for a replica that is locked
 * out. No statement waits for a lock; the next check tries again.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gnutls/crypto.h>
#include <mysqld_error.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"

#define ASK_MS 1000U
#define ANNOUNCE_MS 300U
#define SHA1_BYTES 20U
#define NEW_ROW "{\"version_id\":101100}" /* an older row would imply further privileges */
#define NO_WAIT "SET STATEMENT lock_wait_timeout = 0 FOR "
#define ACCESS "CAST(IFNULL(JSON_VALUE(Priv, '$.access'), 0) AS UNSIGNED)"

/* Only the hash is sent, so that no query log contains the password. */
void hf_mariadb_hash_password(const char *password, struct hf_strbuf *out)
{
    unsigned char once[SHA1_BYTES] = {0};
    unsigned char twice[SHA1_BYTES] = {0};
    (void)gnutls_hash_fast(GNUTLS_DIG_SHA1, password, strlen(password), once);
    (void)gnutls_hash_fast(GNUTLS_DIG_SHA1, once, sizeof(once), twice);
    explicit_bzero(once, sizeof(once));
    for (size_t n = 0; password[0] && n < sizeof(twice); n++)
        hf_strbuf_addf(out, "%s%02X", n ? "" : "*", twice[n]);
}

static void add_attributes(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "JSON_OBJECT('account_locked', %s, 'password_lifetime', 0",
                   account->locked ? "TRUE" : "FALSE");
    if (account->password || strcmp(account->name, HF_MARIADB_ACCOUNT) == 0)
        hf_strbuf_addf(out, ", 'ssl_type', %d", account->needs_tls);
    if (account->password) {
        hf_strbuf_add(out, ", 'max_questions', 0, 'max_updates', 0, 'max_connections', 0, "
                           "'max_user_connections', 0, 'plugin', 'mysql_native_password', "
                           "'authentication_string', '");
        hf_mariadb_hash_password(account->password, out);
        hf_strbuf_add(out, "'");
    }
    hf_strbuf_add(out, ")");
}

void hf_mariadb_add_check(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    unsigned count = 0;
    while (account->hosts[count])
        count++;
    hf_strbuf_addf(out, "SELECT IF(COUNT(*) < %u, -1, MIN((JSON_CONTAINS(Priv, ", count);
    add_attributes(account, out);
    hf_strbuf_addf(out,
                   ") AND JSON_VALUE(Priv, '$.password_last_changed') <> 0 AND (~" ACCESS
                   " & %" PRIu64 ") = 0) IS TRUE)) FROM mysql.global_priv WHERE User = ",
                   account->privileges);
    hf_mariadb_quote(account->name, out);
    for (unsigned h = 0; h < count; h++) {
        hf_strbuf_add(out, h ? ", " : " AND Host IN (");
        hf_mariadb_quote(account->hosts[h], out);
    }
    hf_strbuf_add(out, ")");
}

static void add_repaired_row(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "JSON_MERGE_PATCH(Priv, ");
    add_attributes(account, out);
    hf_strbuf_addf(
        out,
        ", CONCAT('{\"password_last_changed\":', UNIX_TIMESTAMP(), ',\"access\":', " ACCESS
        " | %" PRIu64 ", '}'))",
        account->privileges);
}

static void add_updates(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    for (const char *const *host = account->hosts; *host; host++) {
        hf_strbuf_add(out, NO_WAIT "INSERT IGNORE INTO mysql.global_priv VALUES (");
        hf_mariadb_quote(*host, out);
        hf_strbuf_add(out, ", ");
        hf_mariadb_quote(account->name, out);
        hf_strbuf_add(out, ", ");
        hf_mariadb_quote(account->definition ? account->definition : NEW_ROW, out);
        hf_strbuf_add(out, "); " NO_WAIT "UPDATE mysql.global_priv SET Priv = ");
        add_repaired_row(account, out);
        hf_strbuf_add(out, " WHERE Host = ");
        hf_mariadb_quote(*host, out);
        hf_strbuf_add(out, " AND User = ");
        hf_mariadb_quote(account->name, out);
        hf_strbuf_add(out, "; ");
    }
    /* With skip_grant_tables, a flush would turn authentication on. */
    hf_strbuf_add(out, "IF TRUE /*M!101001 AND NOT @@skip_grant_tables */ THEN " NO_WAIT
                       "FLUSH LOCAL PRIVILEGES; END IF; ");
}

void hf_mariadb_add_repair(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "BEGIN NOT ATOMIC ");
    add_updates(account, out);
    hf_strbuf_add(out, "END;\n");
}

void hf_mariadb_account_sql(const struct hf_mariadb_dialect *dialect,
                            const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    if (dialect != &hf_mariadb_dialect) {
        dialect->add_repair(account, out);
        return;
    }
    /* An error would keep the server from running the administrator's statements. */
    hf_strbuf_add(out, "BEGIN NOT ATOMIC DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN END; IF (");
    hf_mariadb_add_check(account, out);
    hf_strbuf_add(out, ") < 1 THEN ");
    add_updates(account, out);
    hf_strbuf_add(out, "END IF; END;\n");
}

bool hf_mariadb_account_ask(struct hf_mariadb *own, const struct hf_strbuf *sql)
{
    if (!hf_strbuf_ok(sql) || own->state != HF_MARIADB_IDLE)
        return false;
    own->error = 0;
    enum hf_answer answer = hf_mariadb_ask(own, sql->data, hf_monotonic_ms() + ASK_MS);
    if (answer == HF_ANSWER_NOT_YET) {
        hf_cut(own->text, sizeof(own->text), "the server is not responding");
        hf_mariadb_close(own);
    }
    return answer == HF_ANSWER_YES;
}

bool hf_mariadb_account_run(struct hf_mariadb *own, const struct hf_strbuf *statements)
{
    struct hf_strbuf HF_STRBUF_CLEANUP one;
    bool done = hf_strbuf_ok(statements);
    hf_strbuf_init(&one);
    for (const char *at = statements->data; done && at && *at; at += strspn(at, "\n")) {
        hf_strbuf_clear(&one);
        hf_strbuf_add_bytes(&one, at, strcspn(at, "\n"));
        at += strcspn(at, "\n");
        done = hf_mariadb_account_ask(own, &one);
    }
    return done;
}

/* Leaves the result in own->value. */
static bool check(struct hf_mariadb *own, const struct hf_mariadb_account *account)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    if (own->state != HF_MARIADB_IDLE)
        return false;
    hf_strbuf_add(&sql, HF_SQL_NO_WAIT);
    hf_dialect_connected(own->client)->add_check(account, &sql);
    return hf_mariadb_account_ask(own, &sql);
}

static bool repair(struct hf_mariadb *own, const struct hf_mariadb_account *account)
{
    const struct hf_mariadb_dialect *dialect = hf_dialect_connected(own->client);
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    dialect->add_repair(account, &sql);
    return dialect->write(own, &sql);
}

bool hf_mariadb_account_apply(struct hf_mariadb *own, const struct hf_mariadb_account *account,
                              bool force)
{
    return check(own, account) && ((own->value[0] == '1' && !force) || repair(own, account));
}

/* A primary logs that a dropped account exists again. Otherwise a second DROP USER would fail when
 * a restore replays the binary log. The statement changes nothing on this server. */
static void announce(const struct hf_driver_request *request,
                     const struct hf_mariadb_account *account)
{
    static const char commits[] =
        "SELECT CONCAT(@@read_only) IN ('0', 'OFF') AND NOT EXISTS (SELECT 1 FROM" HF_SQL_STATUS
        "WHERE (variable_name = 'SLAVES_RUNNING' AND variable_value <> '0') OR (" HF_SQL_WAITS
        "AND variable_name =" HF_SQL_COUNTER("CLIENTS") "AND variable_value = '0'))";
    struct hf_mariadb session;
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    hf_strbuf_add(&sql, "CREATE USER IF NOT EXISTS ");
    for (unsigned h = 0; account->hosts[h]; h++) {
        hf_strbuf_add(&sql, h ? ", " : "");
        hf_mariadb_quote(account->name, &sql);
        hf_strbuf_add(&sql, "@");
        hf_mariadb_quote(account->hosts[h], &sql);
        hf_strbuf_add(&sql, hf_dialect(request) == &hf_mariadb_dialect
                                ? " IDENTIFIED VIA unix_socket"
                                : " IDENTIFIED WITH auth_socket");
    }
    hf_mariadb_init(&session);
    if (hf_strbuf_ok(&sql) &&
        hf_mariadb_do(&session, request, "SET sql_log_bin = 1", hf_monotonic_ms() + ASK_MS) &&
        hf_mariadb_do(&session, request, commits, hf_monotonic_ms() + ASK_MS) &&
        session.value[0] == '1')
        (void)hf_mariadb_do(&session, request, sql.data, hf_monotonic_ms() + ANNOUNCE_MS);
    hf_mariadb_close(&session);
}

bool hf_mariadb_account_keep(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const struct hf_mariadb_account *account,
                             struct hf_mariadb_upkeep *upkeep)
{
    if (!check(own, account))
        return own->error == ER_LOCK_WAIT_TIMEOUT;
    bool dropped = upkeep->was_intact && own->value[0] == '-';
    /* A script that drops the account and creates it again gets the time of one check to finish. */
    bool waits = upkeep->was_intact && !upkeep->damaged;
    upkeep->damaged = own->value[0] != '1' || upkeep->unflushed;
    upkeep->was_intact |= !upkeep->damaged;
    if (!upkeep->damaged || waits)
        return true;
    upkeep->damaged = upkeep->unflushed = !repair(own, account);
    if (upkeep->unflushed)
        return own->error == ER_LOCK_WAIT_TIMEOUT;
    upkeep->was_intact = true;
    if (dropped)
        announce(request, account);
    return true;
}
