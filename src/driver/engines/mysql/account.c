/*
 * account.c - MySQL's statements for the accounts of Holdfast and of replication.
 *
 * They name the hash of a password, which no validation component rejects and no query log reveals.
 * Each member runs them unlogged, and a replica lifts super_read_only for that.
 */
#include <string.h>

#include "base/cut.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/ship/ship.h"

#define STATIC_FOR_ALL                                                                             \
    "Select_priv, Insert_priv, Update_priv, Delete_priv, Create_priv, Drop_priv, Reload_priv, "    \
    "Shutdown_priv, Process_priv, Grant_priv, Super_priv, Repl_slave_priv, Repl_client_priv, "     \
    "Create_user_priv, Event_priv"

/* The hash is checked every second, so it must be repeatable. It takes milliseconds to compute. */
static const char *hash_of(const struct hf_mariadb_account *account)
{
    static struct hf_ship_digest known;
    static char hash[80];
    struct hf_ship_digest asked = hf_ship_digest_of(account->password, strlen(account->password));
    if (strcmp(asked.hex, known.hex) != 0) {
        struct hf_strbuf HF_STRBUF_CLEANUP text;
        hf_strbuf_init(&text);
        hf_mysql_hash_salted(account->password, "holdfast.replication", &text);
        hf_cut(hash, sizeof(hash), "%s", text.data);
        known = asked;
    }
    return hash;
}

static bool has_all(const struct hf_mariadb_account *account)
{
    return strcmp(account->grants, "ALL") == 0;
}

static bool skips_init_connect(const struct hf_mariadb_account *account)
{
    return !has_all(account) && account->privileges & HF_CONNECTION_ADMIN;
}

static void add_privilege_check(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    bool clones = has_all(account) || strstr(account->grants, "BACKUP_ADMIN");
    const char *columns = clones ? "Select_priv, Event_priv, Process_priv, Repl_client_priv, "
                                   "Repl_slave_priv"
                                 : "Repl_slave_priv";
    hf_strbuf_addf(out,
                   "LOCATE('N', CONCAT(%s)) = 0 AND (SELECT COUNT(*) FROM mysql.global_grants AS g "
                   "WHERE g.USER = u.User AND g.HOST = u.Host AND PRIV IN "
                   "('SERVICE_CONNECTION_ADMIN'%s%s)) = %d",
                   has_all(account) ? STATIC_FOR_ALL : columns, clones ? ", 'BACKUP_ADMIN'" : "",
                   skips_init_connect(account) ? ", 'CONNECTION_ADMIN'" : "",
                   1 + clones + skips_init_connect(account));
}

void hf_mysql_add_check(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    unsigned count = 0;
    while (account->hosts[count])
        count++;
    hf_strbuf_addf(out,
                   "SELECT IF(COUNT(*) < %u, -1, MIN((plugin = 'caching_sha2_password' AND "
                   "authentication_string = '%s' AND account_locked = '%c' AND password_expired = "
                   "'N' AND password_lifetime = 0 AND ssl_type = '%s' AND max_questions + "
                   "max_updates + max_connections + max_user_connections = 0 AND ",
                   count, hash_of(account), account->locked ? 'Y' : 'N',
                   account->needs_tls ? "ANY" : "");
    add_privilege_check(account, out);
    hf_strbuf_add(out, ") IS TRUE)) FROM mysql.user AS u WHERE User = ");
    hf_mariadb_quote(account->name, out);
    for (unsigned h = 0; h < count; h++) {
        hf_strbuf_add(out, h ? ", " : " AND Host IN (");
        hf_mariadb_quote(account->hosts[h], out);
    }
    hf_strbuf_add(out, ")");
}

static void add_users(const struct hf_mariadb_account *account, bool identified,
                      struct hf_strbuf *out)
{
    for (unsigned h = 0; account->hosts[h]; h++) {
        hf_strbuf_add(out, h ? ", " : " ");
        hf_mariadb_quote(account->name, out);
        hf_strbuf_add(out, "@");
        hf_mariadb_quote(account->hosts[h], out);
        if (identified)
            hf_strbuf_addf(out, " IDENTIFIED WITH caching_sha2_password AS '%s'", hash_of(account));
    }
}

static void add_grant(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "CREATE USER IF NOT EXISTS");
    add_users(account, true, out);
    hf_strbuf_addf(out, " ACCOUNT LOCK;\nGRANT %s%s ON *.* TO", account->grants,
                   skips_init_connect(account) ? ", CONNECTION_ADMIN" : "");
    add_users(account, false, out);
    hf_strbuf_addf(out, "%s;\n", has_all(account) ? " WITH GRANT OPTION" : "");
}

/* The repairing session uses the first host. If that was dropped, the session has lost SYSTEM_USER,
 * which it needs for the others. */
void hf_mysql_add_repair(const struct hf_mariadb_account *account, struct hf_strbuf *out)
{
    if (has_all(account) && account->hosts[1]) {
        struct hf_mariadb_account first = *account;
        first.hosts[1] = NULL;
        add_grant(&first, out);
    }
    add_grant(account, out);
    hf_strbuf_add(out, "ALTER USER");
    add_users(account, true, out);
    hf_strbuf_addf(out,
                   " REQUIRE %s WITH MAX_QUERIES_PER_HOUR 0 MAX_UPDATES_PER_HOUR 0 "
                   "MAX_CONNECTIONS_PER_HOUR 0 MAX_USER_CONNECTIONS 0 PASSWORD EXPIRE NEVER "
                   "PASSWORD HISTORY 0 PASSWORD REUSE INTERVAL 0 DAY FAILED_LOGIN_ATTEMPTS 0 "
                   "ACCOUNT %s;\n",
                   account->needs_tls ? "SSL" : "NONE", account->locked ? "LOCK" : "UNLOCK");
}

static bool run(struct hf_mariadb *own, const char *statement)
{
    return hf_mariadb_account_run(
        own, &(struct hf_strbuf){.data = (char *)statement, .length = strlen(statement)});
}

/* The lock keeps a promotion from ending between the two changes of the setting. */
bool hf_mysql_write(struct hf_mariadb *own, const struct hf_strbuf *statements)
{
    if (!run(own, "SELECT @@super_read_only AND GET_LOCK(" HF_MARIADB_READ_ONLY_LOCK ", 0)"))
        return false;
    if (own->value[0] != '1')
        return hf_mariadb_account_run(own, statements);
    bool done =
        run(own, "SET GLOBAL super_read_only = 0") && hf_mariadb_account_run(own, statements);
    const struct hf_mariadb result = *own;
    (void)run(own, "SET GLOBAL super_read_only = @@read_only");
    (void)run(own, "DO RELEASE_LOCK(" HF_MARIADB_READ_ONLY_LOCK ")");
    own->error = result.error;
    memcpy(own->text, result.text, sizeof(own->text));
    return done;
}
