/*
 * copy_access.c - the replication login, and a replicated instance's rules in pg_hba.conf.
 *
 * The primary compares both with what the members need and changes only what differs, so an idle
 * server writes no WAL. These commits do not wait for replicas, which cannot connect without them.
 * If a failover loses one, the next primary repeats it. The server never sees the password.
 *
 * On shared disks the administrator sets up the login, its grants and its rules. Only the role is
 * repaired there, once a replica has a slot.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>

#include <gnutls/crypto.h>

#include "base/clock.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/server/tls.h"

#define ASK_MS 2000U
#define SALT "holdfast"
#define DIGEST_BYTES 32U

/* Returns the statements that are needed. A login from copies.credentials keeps its password. */
#define REPAIR_SQL                                                                                 \
    "SELECT concat(CASE WHEN r.oid IS NULL THEN format('CREATE ROLE %%I;', login) END, "           \
    "CASE WHEN r.oid IS NULL OR derived AND rolpassword IS DISTINCT FROM secret "                  \
    "THEN format('ALTER ROLE %%I PASSWORD %%L;', login, secret) END, "                             \
    "CASE WHEN (rolcanlogin AND rolreplication) IS NOT TRUE "                                      \
    "THEN format('ALTER ROLE %%I LOGIN REPLICATION;', login) END, "                                \
    "CASE WHEN rolvaliduntil < now() + '1 min' "                                                   \
    "THEN format('ALTER ROLE %%I VALID UNTIL ''infinity'';', login) END, "                         \
    "CASE WHEN rolconnlimit = 0 OR member AND rolconnlimit > 0 "                                   \
    "THEN format('ALTER ROLE %%I CONNECTION LIMIT -1;', login) END, "                              \
    "(SELECT string_agg(format('ALTER ROLE %%I %%s RESET %%I;', login, (SELECT format('IN "        \
    "DATABASE "                                                                                    \
    "%%I', datname) FROM pg_database d WHERE d.oid = setdatabase), split_part(line, '=', 1)), "    \
    "'') "                                                                                         \
    "FROM pg_db_role_setting, unnest(setconfig) line WHERE member AND setrole = r.oid AND "        \
    "line ~ '^(session|local)_preload_libraries='), "                                              \
    "CASE WHEN member AND has_database_privilege(r.oid, 'postgres', 'CONNECT') IS NOT TRUE "       \
    "THEN format('GRANT CONNECT ON DATABASE postgres TO %%I;', login) END, "                       \
    "CASE WHEN member AND pg_has_role(r.oid, 'pg_read_all_stats', 'MEMBER') IS NOT TRUE "          \
    "THEN format('GRANT pg_read_all_stats TO %%I;', login) END, "                                  \
    "(SELECT string_agg(format('GRANT EXECUTE ON FUNCTION %%s TO %%I;', p.oid::regprocedure, "     \
    "login), '') FROM pg_proc p WHERE pronamespace = 'pg_catalog'::regnamespace AND proname IN "   \
    "('pg_ls_dir', 'pg_stat_file', 'pg_read_binary_file') "                                        \
    "AND member AND has_function_privilege(r.oid, p.oid, 'EXECUTE') IS NOT TRUE)) "                \
    "FROM (VALUES (%s, %s, %s, %s)) wanted(login, secret, derived, member) "                       \
    "LEFT JOIN pg_authid r ON rolname = login WHERE member OR EXISTS (SELECT FROM "                \
    "pg_get_replication_slots() WHERE starts_with(slot_name, '" HF_COPY_PREFIX "'))"

/* These changes would lock Holdfast out of every member as soon as its open sessions end. */
static const char own_repair_sql[] =
    "SELECT concat((SELECT format('ALTER ROLE %I LOGIN;', rolname) FROM pg_authid "
    "WHERE rolname = session_user AND NOT rolcanlogin), (SELECT 'ALTER DATABASE postgres "
    "ALLOW_CONNECTIONS true;' FROM pg_database WHERE datname = 'postgres' AND NOT datallowconn))";

static void add_base64(struct hf_strbuf *sql, const void *bytes, size_t length)
{
    hf_strbuf_add(sql, ", encode(decode('");
    for (size_t n = 0; n < length; n++)
        hf_strbuf_addf(sql, "%02x", ((const unsigned char *)bytes)[n]);
    hf_strbuf_add(sql, "', 'hex'), 'base64')");
}

/* An SQL expression for the SCRAM verifier (RFC 5802). A derived password has 128 random bits, so
 * more iterations or a random salt would add no strength, and would slow down every failover. */
static bool add_derived_verifier(struct hf_strbuf *sql, const char *password)
{
    static const char block[] = SALT "\0\0\0\1";
    unsigned char salted[DIGEST_BYTES], client[DIGEST_BYTES];
    unsigned char stored[DIGEST_BYTES] = {0}, server[DIGEST_BYTES] = {0};
    bool ok =
        gnutls_hmac_fast(GNUTLS_MAC_SHA256, password, strlen(password), block, sizeof(block) - 1,
                         salted) == 0 &&
        gnutls_hmac_fast(GNUTLS_MAC_SHA256, salted, DIGEST_BYTES, "Client Key", 10, client) == 0 &&
        gnutls_hmac_fast(GNUTLS_MAC_SHA256, salted, DIGEST_BYTES, "Server Key", 10, server) == 0 &&
        gnutls_hash_fast(GNUTLS_DIG_SHA256, client, DIGEST_BYTES, stored) == 0;
    explicit_bzero(salted, sizeof(salted));
    explicit_bzero(client, sizeof(client));
    hf_strbuf_add(sql, "format('SCRAM-SHA-256$1:%s$%s:%s'");
    add_base64(sql, SALT, strlen(SALT));
    add_base64(sql, stored, DIGEST_BYTES);
    add_base64(sql, server, DIGEST_BYTES);
    hf_strbuf_add(sql, ")");
    return ok;
}

/* Hashing is slow, so it is skipped for a role that exists. */
static bool add_verifier(struct hf_strbuf *sql, struct hf_connection *own, const char *literal,
                         const struct hf_credentials *login)
{
    struct hf_ship_path exists =
        hf_ship_path("SELECT 1 FROM pg_authid WHERE rolname = %s", literal);
    if (!hf_postgresql_own_ask(own, exists.text, hf_monotonic_ms() + ASK_MS))
        return false;
    char *verifier = own->value[0] ? NULL
                                   : PQencryptPasswordConn(own->pg, login->password, login->login,
                                                           "scram-sha-256");
    bool ok = own->value[0] || verifier;
    hf_strbuf_addf(sql, "'%s'", verifier ? verifier : "");
    PQfreemem(verifier);
    return ok;
}

/* Runs the statements that the query returns. */
static bool repair(struct hf_connection *own, const char *query)
{
    struct hf_strbuf HF_STRBUF_CLEANUP repairs;
    hf_strbuf_init(&repairs);
    hf_strbuf_add(&repairs, "SET TRANSACTION READ WRITE; SET LOCAL lock_timeout = 100; ");
    own->rows = &repairs;
    bool ok = hf_postgresql_own_ask(own, query, hf_monotonic_ms() + ASK_MS);
    own->rows = NULL;
    return ok &&
           (!own->value[0] || hf_postgresql_own_ask(own, repairs.data, hf_monotonic_ms() + ASK_MS));
}

static bool repair_login(const struct hf_driver_copy *copy, struct hf_connection *own,
                         const struct hf_credentials *login)
{
    struct hf_strbuf HF_STRBUF_CLEANUP verifier;
    bool derived = !copy->credentials[0];
    hf_strbuf_init(&verifier);
    char *name = PQescapeLiteral(own->pg, login->login, strlen(login->login));
    bool ok = name && (derived ? add_derived_verifier(&verifier, login->password)
                               : add_verifier(&verifier, own, name, login));
    ok = ok && repair(own, hf_ship_path(REPAIR_SQL, name, verifier.data, derived ? "true" : "false",
                                        copy->replicated ? "true" : "false")
                               .text);
    PQfreemem(name);
    return ok;
}

static void add_quoted(const char *login, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "\"");
    for (const char *c = login; *c; c++)
        hf_strbuf_addf(out, "%s%c", *c == '"' ? "\"" : "", *c);
    hf_strbuf_add(out, "\"");
}

/* The method md5 also accepts SCRAM; an existing login may have either kind of password. */
static void add_rule(const struct hf_driver_copy *copy, const char *login, bool tls,
                     const char *address, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "host%s replication,postgres ", tls ? "ssl" : "");
    add_quoted(login, out);
    hf_strbuf_addf(out, " %s/%d %s" HF_MEMBER_RULE_MARK "\n", address,
                   strchr(address, ':') ? 128 : 32, copy->credentials[0] ? "md5" : "scram-sha-256");
}

static void add_rules(const struct hf_driver_copy *copy, const char *login, bool tls,
                      struct hf_strbuf *out)
{
    char site[sizeof(copy->site)];
    memcpy(site, copy->site, sizeof(site));
    for (unsigned k = 1; k < copy->count; k++)
        add_rule(copy, login, tls, copy->nodes[k], out);
    for (char *rest = site[0] ? site : NULL; rest;)
        add_rule(copy, login, tls, strsep(&rest, ","), out);
    /* Other programs may share a login from the administrator. */
    if (tls && !copy->credentials[0])
        hf_strbuf_add(out, "hostnossl replication,all " HF_MEMBER_LOGIN
                           " all reject" HF_MEMBER_RULE_MARK "\n");
}

/* With `tls: off`, the administrator can require TLS by changing these rules to hostssl. A server
 * that rejects all clients without TLS makes no exception for replicas, even if it has lost TLS. */
static bool requires_tls(const struct hf_driver_request *request, struct hf_connection *own,
                         const char *login)
{
    char *name = PQescapeLiteral(own->pg, login, strlen(login));
    const char *on = hf_tls_policy(request, "").on ? "true" : "false";
    struct hf_ship_path query = hf_ship_path(
        "SELECT 1 WHERE current_setting('ssl') = 'on' AND (%s OR EXISTS (SELECT FROM "
        "pg_hba_file_rules WHERE type = 'hostssl' AND user_name = ARRAY[%s])) OR %s AND "
        "EXISTS (SELECT FROM pg_hba_file_rules WHERE type = 'hostnossl' AND address = 'all' AND "
        "user_name = '{all}' AND auth_method = 'reject')",
        on, name ? name : "''", on);
    PQfreemem(name);
    return hf_postgresql_own_ask(own, query.text, hf_monotonic_ms() + ASK_MS) && own->value[0];
}

int hf_postgresql_maintain_access(const struct hf_driver_request *request,
                                  struct hf_connection *own, struct hf_error *error)
{
    struct hf_credentials login;
    struct hf_strbuf HF_STRBUF_CLEANUP rules;
    hf_strbuf_init(&rules);
    if (!request->copy.standby)
        (void)repair(own, own_repair_sql);
    if (!request->copy.replicated && !request->copy.credentials[0])
        return 0;
    int r = hf_copy_login(request, &login, error);
    if (r < 0) /* on shared disks, only the replicas' nodes need the file */
        return request->copy.replicated ? r : 0;
    bool ok = request->copy.standby || repair_login(&request->copy, own, &login);
    if (ok && request->copy.replicated)
        add_rules(&request->copy, login.login, requires_tls(request, own, login.login), &rules);
    explicit_bzero(&login, sizeof(login));
    if (!ok || !hf_postgresql_own_ask(own, "SHOW hba_file", hf_monotonic_ms() + ASK_MS)) {
        hf_error_set(error, "cannot set up the replication login: %s", own->text);
        return -EIO;
    }
    if (request->copy.replicated)
        r = hf_postgresql_install_rules(request, own->value, HF_MEMBER_RULE_MARK, rules.data);
    if (r > 0)
        (void)hf_postgresql_signal(request, SIGHUP);
    if (r < 0)
        hf_error_set(error, "cannot add the replication rules to %s: %s", own->value, strerror(-r));
    return r < 0 ? r : 0;
}

void hf_postgresql_member_started(const struct hf_driver_request *request)
{
    struct hf_connection own;
    struct hf_error error;
    hf_connection_init(&own);
    hf_copy_remove_lost_found(request);
    (void)hf_postgresql_own_session(request, &own, hf_monotonic_ms() + ASK_MS);
    hf_postgresql_drop_patroni_slots(request, &own);
    bool standby_leader = request->copy.standby && request->copy.leads;
    if (own.pg && (request->copy.role == HF_COPY_PRIMARY || standby_leader)) {
        hf_postgresql_make_slots(request, &own, hf_monotonic_ms() + ASK_MS);
        if (standby_leader || !hf_postgresql_has_file(&request->engine, HF_STANDBY_SIGNAL))
            (void)hf_postgresql_maintain_access(request, &own, &error);
    }
    hf_connection_close(&own);
}
