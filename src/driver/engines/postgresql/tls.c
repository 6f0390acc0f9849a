/*
 * tls.c - gives PostgreSQL its certificate, and rejects clients without TLS.
 *
 * The settings are in the profile, so a reload applies them. ALTER SYSTEM overrides them, which is
 * reported. `tls: required` is a pair of rules at the top of pg_hba.conf. They lock everyone out of
 * a server without TLS, so they are added only while it offers TLS. ALTER SYSTEM SET ssl = off
 * would cut off the replicas and verifying clients, so it is reset.
 */
#include "driver/engines/postgresql/tls.h"

#include <limits.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/access.h"
#include "driver/ship/ship.h"

#define ASK_MS 10000U
#define REJECT_RULES                                                                               \
    "hostnossl all all all reject" HF_TLS_RULE_MARK "\n"                                           \
    "hostnossl replication all all reject" HF_TLS_RULE_MARK "\n"

/* A setting as the administrator has configured it, without the profile. */
static struct hf_ship_path configured(const struct hf_driver_request *request, const char *name)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_server_command command = {0};
    char text[8192];
    if (hf_postgresql_find_setting(engine->settings, name, text, sizeof(text)) > 0)
        return hf_ship_path("%s", text);
    (void)hf_server_add(
        &command, "%s",
        hf_postgresql_program(engine, hf_postgresql_data_version(request), NULL).path);
    (void)hf_server_add(&command, "-C%s", name);
    (void)hf_server_add(&command, "-D%s", engine->data);
    if (hf_postgresql_find_setting(engine->settings, "config_file", text, sizeof(text)) > 0)
        (void)hf_server_add(&command, "--config_file=%s", text);
    if (hf_server_ask_program(&command, engine->user, hf_monotonic_ms() + ASK_MS, text,
                              sizeof(text)) != 0 ||
        !text[0])
        return (struct hf_ship_path){""};
    text[strlen(text) - 1] = '\0';
    const char *last = strrchr(text, '\n'); /* warnings come first */
    return hf_ship_path("%s", last ? last + 1 : text);
}

bool hf_postgresql_tls_provide(const struct hf_driver_request *request,
                               struct hf_driver_served *ret)
{
    static const char *const on[] = {"on", "true", "yes", "1"};
    if (!request->tls.on)
        return hf_tls_remove(request);
    if (request->tls.certificate[0])
        return hf_tls_install(request, ret) > 0;
    struct hf_ship_path ssl = configured(request, "ssl");
    if (!ssl.text[0] && request->op == HF_OP_ENGINE_RELOAD &&
        hf_theirs_access(request->engine.user, hf_tls_server_file(request).text, R_OK) < 0)
        return false; /* the files are invalid now, and may name a certificate */
    if (hf_server_key_in(ssl.text, on, sizeof(on) / sizeof(on[0])) &&
        hf_tls_is_own(request, configured(request, "ssl_cert_file").text))
        return hf_tls_remove(request);
    return hf_tls_install(request, ret) > 0;
}

void hf_postgresql_tls_settings(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_tls_path path = hf_tls_server_file(request);
    if (request->tls.on && hf_theirs_access(request->engine.user, path.text, R_OK) == 0)
        hf_strbuf_addf(out, "ssl = on\nssl_cert_file = '%s'\nssl_key_file = '%s'\n", path.text,
                       path.text);
}

static void update_rules(const struct hf_driver_request *request, const char *path, bool offers_tls,
                         struct hf_driver_served *ret)
{
    if (request->tls.required && !offers_tls)
        return;
    int r = hf_postgresql_install_rules(request, path, HF_TLS_RULE_MARK,
                                        request->tls.required ? REJECT_RULES : "");
    if (r > 0)
        (void)hf_postgresql_signal(request, SIGHUP);
    if (r < 0 && request->tls.required)
        hf_cut(ret->problem, sizeof(ret->problem),
               "clients without TLS are not rejected: cannot write %s: %s", path, strerror(-r));
}

static void reset_ssl_off(const struct hf_driver_request *request, struct hf_connection *own,
                          uint64_t until_ms)
{
    static const char altered[] =
        "SELECT 1 FROM pg_settings WHERE name = 'ssl' AND sourcefile LIKE '%/postgresql.auto.conf'";
    if (hf_postgresql_own_ask(own, altered, until_ms) && own->value[0] &&
        hf_postgresql_own_ask(own, "ALTER SYSTEM RESET ssl", until_ms))
        (void)hf_postgresql_signal(request, SIGHUP);
}

/* pg_basebackup cannot leave a file out. */
static void check_key_in_data(const struct hf_driver_request *request, struct hf_connection *own,
                              uint64_t until_ms, struct hf_driver_served *ret)
{
    static const char key[] = "SELECT name FROM current_setting('ssl_key_file') name WHERE name !~ "
                              "'^(/|[.][.]/|$)' AND (pg_stat_file(name, true)).size > 0";
    if (request->engine.copied && !ret->problem[0] && hf_postgresql_own_ask(own, key, until_ms) &&
        own->value[0])
        hf_cut(ret->problem, sizeof(ret->problem),
               "a new replica would receive the private key %s in clear text; set `tls: on`, or "
               "move that file out of the data directory",
               own->value);
}

bool hf_postgresql_tls_check(const struct hf_driver_request *request, struct hf_connection *own,
                             uint64_t until_ms, struct hf_driver_served *ret)
{
    static const char served[] =
        "SELECT current_setting('ssl_cert_file') WHERE current_setting('ssl') = 'on'";
    struct hf_tls_path ours = hf_tls_server_file(request);
    char path[sizeof(own->value)];
    if (!hf_postgresql_own_ask(own, served, until_ms))
        return false;
    memcpy(path, own->value, sizeof(path));
    if (!hf_postgresql_own_ask(own, "SHOW hba_file", until_ms))
        return false;
    update_rules(request, own->value, path[0], ret);
    if (request->tls.on && !path[0])
        reset_ssl_off(request, own, until_ms);
    if (request->tls.on && !ret->problem[0] && strcmp(path, ours.text) != 0 &&
        hf_theirs_access(request->engine.user, ours.text, R_OK) == 0)
        hf_cut(ret->problem, sizeof(ret->problem),
               "%s; remove the ssl settings from ALTER SYSTEM and engine.settings, or restart a "
               "server that was started manually",
               path[0] ? "the server uses another certificate" : "the server does not offer TLS");
    hf_tls_describe(request, path, ret);
    if (!path[0])
        check_key_in_data(request, own, until_ms, ret);
    if (path[0] && hf_postgresql_own_ask(own, "SHOW ssl_ciphers", until_ms))
        hf_tls_check_ciphers(request, own->value, ret);
    return true;
}
