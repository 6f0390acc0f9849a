/*
 * profile.c - the configuration file of an instance that has a degraded profile, secrets, or a
 * limit for its log (pace.c).
 *
 * It includes the server's own postgresql.conf and then states what the profile is about: the
 * profile's values while the instance shares a node, else those of the instance's settings. The
 * server is started with config_file = this file, so that a reload can change them: what stands
 * on its command line, no reload can. Only its user reads it. Other instances have none.
 *
 * Values are quoted as PostgreSQL's configuration files want it (documentation 15, 20.1.2: a quote
 * is doubled, a backslash would escape). A key cannot be include, or move a file.
 * Failure modes: a negative errno with a text; the file is replaced as a whole or not at all.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/secret.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/tls.h"
#include "driver/engines/server/pace.h"

#define NAME "postgresql.conf"

/* Words of the file's own, and settings that would lead to other files. */
static const char *const other_files[] = {"include",          "include_dir", "include_if_exists",
                                          "config_file",      "hba_file",    "ident_file",
                                          "external_pid_file"};

int hf_postgresql_profile_path(const char *instance, char *ret, size_t size)
{
    int n = snprintf(ret, size, "%s/%s/" NAME, HF_SERVER_RUN, instance);
    return n < 0 || (size_t)n >= size ? -ENAMETOOLONG : 0;
}

bool hf_postgresql_has_profile(const struct hf_driver_engine *engine)
{
    return engine->reloads || engine->paced || engine->copied || engine->degraded[0] ||
           hf_secrets_in(engine->settings);
}

bool hf_postgresql_is_in_profile(const struct hf_driver_engine *engine,
                                 const struct hf_server_setting *setting)
{
    return hf_is_secret(setting->key, setting->value) ||
           hf_postgresql_find_setting(engine->degraded, setting->key, NULL, 0) > 0;
}

int hf_postgresql_add_quoted(struct hf_strbuf *out, const char *value, struct hf_error *error)
{
    hf_strbuf_add(out, "'");
    for (const char *c = value; *c; c++) {
        if ((unsigned char)*c < ' ' || *c == 0x7f) {
            hf_error_set(error, "a setting's value contains a control character");
            return -EINVAL;
        }
        if (*c == '\'' || *c == '\\')
            hf_strbuf_add_bytes(out, c, 1);
        hf_strbuf_add_bytes(out, c, 1);
    }
    hf_strbuf_add(out, "'\n");
    return 0;
}

static int add_include(const struct hf_driver_engine *engine, struct hf_strbuf *out,
                       struct hf_error *error)
{
    char base[HF_DRIVER_SETTINGS_MAX];
    if (hf_postgresql_find_setting(engine->settings, "config_file", base, sizeof(base)) <= 0)
        (void)snprintf(base, sizeof(base), "%s/" NAME, engine->data);
    hf_strbuf_add(out, "include ");
    return hf_postgresql_add_quoted(out, base, error);
}

/* The lines of settings that are secrets; or the others whose key is in the profile. */
static int add_lines(const struct hf_driver_engine *engine, const char *settings, bool secrets,
                     struct hf_strbuf *out, struct hf_error *error)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    int r;
    (void)snprintf(text, sizeof(text), "%s", settings);
    while ((r = hf_postgresql_next_setting(&rest, &setting, error)) > 0) {
        if (!hf_postgresql_is_in_profile(engine, &setting) ||
            hf_is_secret(setting.key, setting.value) != secrets)
            continue;
        if (hf_server_key_in(setting.key, other_files,
                             sizeof(other_files) / sizeof(*other_files))) {
            hf_error_set(error, "setting \"%s\" cannot be part of a degraded profile", setting.key);
            return -EINVAL;
        }
        hf_strbuf_addf(out, "%s = ", setting.key);
        r = hf_postgresql_add_quoted(out, setting.value, error);
        if (r < 0)
            break;
    }
    return r;
}

/* Before the server's own file, which wins. After a crash the log has each page whole before its
 * first change: there is nothing to fetch, and looking for it only takes time (bench/replay). Not
 * so for a standby. */
static void add_defaults(const struct hf_driver_engine *engine, struct hf_strbuf *out)
{
    unsigned version = 0;
    if (engine->paced && hf_postgresql_read_version(engine, &version) == 0 && version >= 15 &&
        !hf_postgresql_has_file(engine, "standby.signal") &&
        !hf_postgresql_has_file(engine, "recovery.signal"))
        hf_strbuf_add(out, "recovery_prefetch = off\n");
}

int hf_postgresql_profile_render(const struct hf_driver_request *request, struct hf_strbuf *out,
                                 struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    hf_strbuf_addf(out,
                   "# Generated by Holdfast for %s (%s). Do not edit.\n"
                   "# Change settings in cluster.yaml or in the file included below.\n",
                   request->instance, request->degraded ? "degraded profile" : "normal settings");
    add_defaults(engine, out);
    if (request->copy.replicated) /* each member needs a slot, and at times two senders */
        hf_strbuf_add(out, "max_wal_senders = 24\nmax_replication_slots = 24\n");
    int r = add_include(engine, out, error);
    hf_postgresql_tls_settings(request, out);
    if (r == 0)
        r = add_lines(engine, engine->settings, true, out, error);
    if (r == 0)
        r = add_lines(engine, request->degraded ? engine->degraded : engine->settings, false, out,
                      error);
    if (r == 0 && engine->paced)
        hf_strbuf_add(out, "include_if_exists '" HF_PACE_FILE "'\n");
    if (r == 0 && (engine->paced || engine->copied))
        hf_strbuf_add(out, "include_if_exists '" HF_COPIES_FILE "'\n");
    if (r == 0 && engine->reloads)
        hf_strbuf_add(out, "include_if_exists '" HF_SETTINGS_FILE "'\n"
                           "include_if_exists '" HF_OPTIONS_FILE "'\n");
    if (r == 0 && !hf_strbuf_ok(out)) {
        hf_error_set(error, "out of memory");
        r = -ENOMEM;
    }
    return r;
}

/* Each reload logs an error if the files and the command line disagree about a setting that needs
 * a restart, as with Debian's cluster_name. The server checks only the last entry for a setting,
 * so this file repeats the options. */
static int write_options(const struct hf_driver_request *request,
                         const struct hf_process_user *user, struct hf_error *error)
{
    static const char *const repeated[] = {
        "cluster_name",  "listen_addresses", "port", "unix_socket_directories",
        "wal_log_hints", "archive_mode",     NULL};
    struct hf_server_command command;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, "# Generated by Holdfast from the server's command line. Do not edit.\n");
    int r = hf_postgresql_command(request, hf_postgresql_data_version(request), &command, error);
    for (size_t a = 0; r == 0 && a < command.count; a++) {
        const char *option = command.argv[a], *equals = strchr(option, '=');
        if (!equals || !hf_postgresql_sets(option, repeated))
            continue;
        hf_strbuf_addf(&text, "%.*s = ", (int)(equals - option), option);
        r = hf_postgresql_add_quoted(&text, equals + 1, error);
    }
    if (r < 0)
        return r;
    return hf_strbuf_ok(&text)
               ? hf_server_write_own(request->instance, user, HF_OPTIONS_FILE, &text)
               : -ENOMEM;
}

int hf_postgresql_profile_write(const struct hf_driver_request *request,
                                const struct hf_process_user *user, struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!hf_postgresql_has_profile(&request->engine))
        return 0;
    int r = hf_postgresql_profile_render(request, &text, error);
    if (r < 0)
        return r;
    r = hf_server_write_own(request->instance, user, NAME, &text);
    if (r == 0 && request->engine.reloads && request->op != HF_OP_ENGINE_RESIZE)
        r = hf_postgresql_settings_write(request, user);
    if (r == 0 && request->engine.reloads && request->op == HF_OP_ENGINE_START)
        r = write_options(request, user, error);
    if (r < 0)
        hf_error_set(error, "%s/%s/" NAME " cannot be written: %s", HF_SERVER_RUN,
                     request->instance, strerror(-r));
    return r;
}
