/*
 * copy_access.c - the replication login of a replicated instance, and its rules in pg_hba.conf.
 *
 * The primary compares both with what the members need and changes only what differs, so an idle
 * server writes no WAL. These commits do not wait for replicas, which cannot connect without them.
 * If a failover loses one, the next primary repeats it. The server never sees the password.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>

#include <gnutls/crypto.h>

#include "base/clock.h"
#include "driver/engines/postgresql/copy_member.h"

#define ASK_MS 2000U
#define RULE_SUFFIX " # managed by Holdfast\n"
#define SALT "holdfast"
#define DIGEST_BYTES 32U

/* Returns the statements that are needed. A login from copies.credentials keeps its password. */
#define REPAIR_SQL                                                                                 \
    "SELECT concat(CASE WHEN r.oid IS NULL THEN format('CREATE ROLE %%I;', login) END, "           \
    "CASE WHEN r.oid IS NULL OR derived AND rolpassword IS DISTINCT FROM secret "                  \
    "THEN format('ALTER ROLE %%I PASSWORD %%L;', login, secret) END, "                             \
    "CASE WHEN (rolcanlogin AND rolreplication) IS NOT TRUE "                                      \
    "THEN format('ALTER ROLE %%I LOGIN REPLICATION;', login) END, "                                \
    "CASE WHEN has_database_privilege(r.oid, 'postgres', 'CONNECT') IS NOT TRUE "                  \
    "THEN format('GRANT CONNECT ON DATABASE postgres TO %%I;', login) END, "                       \
    "CASE WHEN pg_has_role(r.oid, 'pg_read_all_stats', 'MEMBER') IS NOT TRUE "                     \
    "THEN format('GRANT pg_read_all_stats TO %%I;', login) END, "                                  \
    "(SELECT string_agg(format('GRANT EXECUTE ON FUNCTION %%s TO %%I;', p.oid::regprocedure, "     \
    "login), '') FROM pg_proc p WHERE pronamespace = 'pg_catalog'::regnamespace AND proname IN "   \
    "('pg_ls_dir', 'pg_stat_file', 'pg_read_binary_file') "                                        \
    "AND has_function_privilege(r.oid, p.oid, 'EXECUTE') IS NOT TRUE)) "                           \
    "FROM (VALUES (%s, %s, %s)) wanted(login, secret, derived) "                                   \
    "LEFT JOIN pg_authid r ON rolname = login"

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

static bool repair_login(struct hf_connection *own, const struct hf_credentials *login,
                         bool derived)
{
    struct hf_strbuf HF_STRBUF_CLEANUP verifier, HF_STRBUF_CLEANUP repairs;
    hf_strbuf_init(&verifier);
    hf_strbuf_init(&repairs);
    char *name = PQescapeLiteral(own->pg, login->login, strlen(login->login));
    bool ok = name && (derived ? add_derived_verifier(&verifier, login->password)
                               : add_verifier(&verifier, own, name, login));
    hf_strbuf_add(&repairs, "SET TRANSACTION READ WRITE; SET LOCAL lock_timeout = 100; ");
    own->rows = &repairs;
    ok = ok &&
         hf_postgresql_own_ask(
             own, hf_ship_path(REPAIR_SQL, name, verifier.data, derived ? "true" : "false").text,
             hf_monotonic_ms() + ASK_MS);
    own->rows = NULL;
    PQfreemem(name);
    return ok &&
           (!own->value[0] || hf_postgresql_own_ask(own, repairs.data, hf_monotonic_ms() + ASK_MS));
}

/* The method md5 also accepts SCRAM; an existing login may have either kind of password. */
static void add_rules(const struct hf_driver_copy *copy, const char *login, struct hf_strbuf *out)
{
    for (unsigned k = 1; k < copy->count; k++) {
        hf_strbuf_add(out, "host replication,postgres \"");
        for (const char *c = login; *c; c++)
            hf_strbuf_addf(out, "%s%c", *c == '"' ? "\"" : "", *c);
        hf_strbuf_addf(out, "\" %s/%d %s" RULE_SUFFIX, copy->nodes[k],
                       strchr(copy->nodes[k], ':') ? 128 : 32,
                       copy->credentials[0] ? "md5" : "scram-sha-256");
    }
}

/* Puts `rules` first, in place of the managed ones, and reloads if that changes the file. */
static int install_rules(const struct hf_driver_request *request, const char *path,
                         struct hf_strbuf *rules)
{
    struct hf_strbuf HF_STRBUF_CLEANUP old;
    hf_strbuf_init(&old);
    int r = hf_copy_data_read(request, path, &old);
    for (const char *line = old.data; r == 0 && *line;) {
        size_t length = strcspn(line, "\n");
        length += line[length] == '\n';
        if (!memmem(line, length, RULE_SUFFIX, strlen(RULE_SUFFIX) - 1))
            hf_strbuf_add_bytes(rules, line, length);
        line += length;
    }
    if (r < 0 || strcmp(old.data, rules->data) == 0)
        return r;
    r = hf_strbuf_ok(rules) ? hf_copy_file_write(request, path, rules->data) : -ENOMEM;
    if (r == 0)
        (void)hf_postgresql_signal(request, SIGHUP);
    return r;
}

int hf_postgresql_maintain_access(const struct hf_driver_request *request,
                                  struct hf_connection *own, struct hf_error *error)
{
    struct hf_credentials login;
    struct hf_strbuf HF_STRBUF_CLEANUP rules;
    hf_strbuf_init(&rules);
    int r = hf_copy_login(request, &login, error);
    if (r < 0)
        return r;
    bool ok = repair_login(own, &login, !request->copy.credentials[0]);
    add_rules(&request->copy, login.login, &rules);
    explicit_bzero(&login, sizeof(login));
    if (!ok || !hf_postgresql_own_ask(own, "SHOW hba_file", hf_monotonic_ms() + ASK_MS)) {
        hf_error_set(error, "cannot set up the replication login: %s", own->text);
        return -EIO;
    }
    r = install_rules(request, own->value, &rules);
    if (r < 0)
        hf_error_set(error, "cannot add the replication rules to %s: %s", own->value, strerror(-r));
    return r;
}

/* An adopted server may ask local superusers for a password, which Holdfast does not have. */
static void admit_self(const struct hf_driver_request *request, struct hf_connection *own)
{
    struct hf_strbuf HF_STRBUF_CLEANUP rule;
    hf_strbuf_init(&rule);
    hf_strbuf_addf(&rule, "local all \"%s\" peer # required by Holdfast\n", request->engine.user);
    if (install_rules(request, hf_ship_path("%s/pg_hba.conf", request->engine.data).text, &rule) <
        0)
        return;
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    while (!hf_postgresql_own_session(request, own, until_ms) && hf_monotonic_ms() < until_ms)
        hf_process_sleep(hf_monotonic_ms() + 50);
}

void hf_postgresql_member_started(const struct hf_driver_request *request)
{
    struct hf_connection own;
    struct hf_error error;
    hf_connection_init(&own);
    hf_copy_remove_lost_found(request);
    if (!hf_postgresql_own_session(request, &own, hf_monotonic_ms() + ASK_MS) &&
        (strncmp(own.sqlstate, "28", 2) == 0 || strstr(own.text, "no password supplied")))
        admit_self(request, &own);
    hf_postgresql_drop_patroni_slots(request, &own);
    if (own.pg && request->copy.role == HF_COPY_PRIMARY) {
        hf_postgresql_make_slots(&request->copy, &own, hf_monotonic_ms() + ASK_MS);
        if (!hf_postgresql_has_file(&request->engine, HF_STANDBY_SIGNAL))
            (void)hf_postgresql_maintain_access(request, &own, &error);
    }
    hf_connection_close(&own);
}
