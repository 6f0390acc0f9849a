/*
 * tls.c - gives MariaDB its certificate, and sets up TLS for the connections of a replica.
 *
 * FLUSH SSL loads a renewed certificate, but MariaDB fixes the name of its file at the start. A
 * change of that name is therefore listed as a pending restart. `tls: required` is
 * require_secure_transport, which is turned on only while the server offers TLS.
 */
#include "driver/engines/mariadb/tls.h"

#include <string.h>
#include <unistd.h>

#include <errmsg.h>

#include "base/cut.h"
#include "base/json.h"
#include "base/theirs.h"

#define REQUIRED_FILE "tls-required"  /* exists while Holdfast has set require_secure_transport */
#define VERIFIES_BY_PASSWORD 110400UL /* from this version on, without a CA certificate */

static bool provides(const struct hf_driver_request *request, const json_t *options)
{
    return request->tls.on && !hf_tls_is_own(request, hf_json_text(options, "ssl_cert"));
}

/* Returns the previous state. */
static bool note_required(const struct hf_driver_request *request, bool required)
{
    char directory[HF_DRIVER_PATH_MAX];
    char path[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(request->instance, directory, sizeof(directory));
    hf_cut(path, sizeof(path), "%s/" REQUIRED_FILE, directory);
    bool was = hf_theirs_access(request->engine.user, path, F_OK) == 0;
    if (required && !was)
        (void)hf_mariadb_write_file(request->engine.user, directory, REQUIRED_FILE, "");
    if (was && !required)
        (void)hf_theirs_unlink(request->engine.user, path);
    return was;
}

void hf_mariadb_tls_provide(const struct hf_driver_request *request, const json_t *options)
{
    struct hf_driver_served unused = {0}; /* the next check reports any problem */
    if (provides(request, options))
        (void)hf_tls_install(request, &unused);
    else
        (void)hf_tls_remove(request);
    (void)note_required(request, request->tls.required);
}

bool hf_mariadb_tls_options(const struct hf_driver_request *request,
                            struct hf_server_command *command)
{
    struct hf_tls_path path = hf_tls_server_file(request);
    bool fits = true;
    if (request->tls.on && hf_theirs_access(request->engine.user, path.text, R_OK) == 0)
        fits = (hf_dialect(request)->kind == HF_ENGINE_MYSQL || hf_server_add(command, "--ssl")) &&
               hf_server_add(command, "--ssl-cert=%s", path.text) &&
               hf_server_add(command, "--ssl-key=%s", path.text);
    return fits &&
           (!request->tls.required || hf_server_add(command, "--require-secure-transport=ON"));
}

static bool apply_required(const struct hf_driver_request *request, const json_t *options,
                           struct hf_mariadb *own, uint64_t until_ms)
{
    static const char lapsed[] = "SELECT" HF_SQL_HAS_TLS "AND NOT @@require_secure_transport";
    bool was = note_required(request, request->tls.required);
    if (request->tls.required)
        return hf_mariadb_do(own, request, lapsed, until_ms) &&
               (own->value[0] != '1' ||
                hf_mariadb_do(own, request, "SET GLOBAL require_secure_transport = ON", until_ms));
    if (!was || json_object_get(options, "require_secure_transport") ||
        hf_mariadb_do(own, request, "SET GLOBAL require_secure_transport = OFF", until_ms))
        return true;
    (void)note_required(request, true);
    return false;
}

/* Only MySQL can do that. The next installation then makes it load the file. */
static bool switch_file(const struct hf_driver_request *request, struct hf_mariadb *own,
                        uint64_t until_ms)
{
    struct hf_tls_path path = hf_tls_server_file(request);
    char statement[2 * sizeof(path.text) + 64];
    if (hf_dialect(request)->kind != HF_ENGINE_MYSQL)
        return false;
    (void)hf_tls_remove(request);
    hf_cut(statement, sizeof(statement), "SET GLOBAL ssl_cert = '%s', GLOBAL ssl_key = '%s'",
           path.text, path.text);
    return hf_mariadb_do(own, request, statement, until_ms);
}

bool hf_mariadb_tls_reload(const struct hf_driver_request *request, const json_t *options,
                           struct hf_mariadb *own, uint64_t until_ms, struct hf_driver_reply *reply)
{
    struct hf_driver_served *served = &reply->reload.tls;
    char path[sizeof(own->value)];
    if (!hf_mariadb_do(own, request, "SELECT IF(" HF_SQL_HAS_TLS ", @@ssl_cert, '')", until_ms))
        return false;
    memcpy(path, own->value, sizeof(path));
    bool has_ours = strcmp(path, hf_tls_server_file(request).text) == 0;
    if (!has_ours && provides(request, options) && switch_file(request, own, until_ms)) {
        has_ours = true;
        hf_cut(path, sizeof(path), "%s", hf_tls_server_file(request).text);
    }
    if (has_ours != provides(request, options))
        hf_server_add_pending("ssl_cert", reply);
    /* After a failed flush, the file is issued again, so that the next check repeats the flush. */
    bool changed = has_ours && hf_tls_install(request, served) > 0;
    if (changed &&
        !hf_mariadb_do(own, request, HF_SQL("FLUSH LOCAL SSL", "ALTER INSTANCE RELOAD TLS"),
                       until_ms)) {
        (void)hf_tls_remove(request);
        return false;
    }
    if (changed) /* unblocks the hosts whose handshakes have failed with the old certificate */
        (void)hf_mariadb_do(own, request, "SET GLOBAL host_cache_size = @@host_cache_size",
                            until_ms);
    if (!has_ours && provides(request, options))
        hf_cut(served->problem, sizeof(served->problem),
               "the server has no certificate from the cluster%s until its next restart",
               request->tls.required && !path[0] ? " and may accept clients without TLS" : "");
    hf_tls_describe(request, path, served);
    if (served->verify == HF_VERIFY_ISSUER && request->engine.copied && !served->problem[0] &&
        hf_dialect(request)->kind != HF_ENGINE_MYSQL)
        hf_cut(served->problem, sizeof(served->problem),
               "%s is not valid for %s, so MariaDB replicas would also accept a server without "
               "TLS; add that address to the certificate",
               served->file, request->tls.verified);
    if (has_ours && hf_mariadb_do(own, request, "SELECT IFNULL(@@ssl_cipher, '')", until_ms))
        hf_tls_check_ciphers(request, own->value, served);
    return apply_required(request, options, own, until_ms);
}

void hf_mariadb_tls_client(const struct hf_driver_request *request, MYSQL *client)
{
    struct hf_tls_policy policy = hf_tls_policy(request, request->copy.source);
    const my_bool yes = 1;
    const my_bool by_name = policy.verify == HF_VERIFY_FULL;
    (void)mysql_options(client, MYSQL_OPT_SSL_ENFORCE, &yes);
    if (policy.verify != HF_VERIFY_NOTHING)
        (void)mysql_options(client, MYSQL_OPT_SSL_CA, policy.authorities.text);
    if (policy.on)
        (void)mysql_options(client, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &by_name);
}

void hf_mariadb_tls_client_options(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_tls_policy policy = hf_tls_policy(request, request->copy.source);
    if (policy.verify != HF_VERIFY_NOTHING)
        hf_strbuf_addf(out, "ssl_ca = %s\n", policy.authorities.text);
    hf_strbuf_addf(out, "loose_ssl_verify_server_cert = %d\n", policy.verify == HF_VERIFY_FULL);
}

void hf_mariadb_tls_replication(const struct hf_driver_request *request, MYSQL *source,
                                struct hf_strbuf *out)
{
    struct hf_tls_policy policy = hf_tls_policy(request, request->copy.source);
    bool verifies = policy.verify != HF_VERIFY_NOTHING;
    bool offered = !source || mysql_get_ssl_cipher(source);
    bool by_password =
        !verifies && source && offered && mysql_get_server_version(source) >= VERIFIES_BY_PASSWORD;
    const char *word = hf_dialect(request)->kind == HF_ENGINE_MYSQL ? "SOURCE" : "MASTER";
    hf_strbuf_addf(out, ", %s_SSL = %d, %s_SSL_CA = '%s', %s_SSL_VERIFY_SERVER_CERT = %d", word,
                   policy.encrypts || offered, word, verifies ? policy.authorities.text : "", word,
                   policy.verify == HF_VERIFY_FULL || by_password);
}

bool hf_mariadb_tls_is_outdated(const struct hf_driver_request *request,
                                const struct hf_replica *replica)
{
    struct hf_tls_policy policy = hf_tls_policy(request, request->copy.source);
    if (policy.verify != HF_VERIFY_NOTHING)
        return !replica->has_ca || replica->verifies_name != (policy.verify == HF_VERIFY_FULL);
    /* The primary may have been restarted with or without TLS. */
    return replica->has_ca ||
           (!replica->receives && (replica->receive_error == CR_SSL_CONNECTION_ERROR ||
                                   replica->receive_error == HF_MARIADB_TLS_REQUIRED));
}
