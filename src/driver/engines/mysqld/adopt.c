/*
 * adopt.c - imports the options of a server that is being adopted.
 *
 * my_print_defaults resolves the original's option files. The result becomes DATA/my.cnf, without
 * the options that Holdfast sets or that would make the copy write to the original's files. Each
 * option that does not stay in effect on every member is announced.
 */
#include <string.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/manual.h"
#include "driver/provision/provision.h"

#define PACKAGE_DATA "/var/lib/mysql"
#define HEADER "# Imported by holdfast adopt. You can edit this file.\n[mysqld]\n"
#define ASK_MS 10000U

enum notice { DROPPED, OVERRIDDEN, LOCAL, INSIDE, OUTSIDE, ARGUMENTS, NOTICES };

static const char *const notices[NOTICES] = {
    [DROPPED] = "these options are not imported, because Holdfast controls them",
    [OVERRIDDEN] = "Holdfast or engine.settings overrides these options",
    [LOCAL] = "replicas and restores do not get these options",
    [INSIDE] = "replicas and restores get neither these options nor their files, which are in the "
               "data directory",
    [OUTSIDE] = "every node needs these paths, or its server runs without the option",
    [ARGUMENTS] = "these options are only on the server's command line; to keep them, add them to "
                  "engine.settings",
};

struct adoption {
    struct hf_provision *job;
    struct hf_mysqld_reader reader;
    bool is_copied; /* to replicas or backups */
    json_t *imported;
    struct hf_strbuf noticed[NOTICES];
};

static bool is_original(const struct hf_provision *job, const char *path)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    struct stat one;
    struct stat other;
    return hf_theirs_stat(engine->user, path, &one) == 0 &&
           hf_theirs_stat(engine->user, engine->data, &other) == 0 && one.st_dev == other.st_dev &&
           one.st_ino == other.st_ino;
}

static json_t *read_file(struct adoption *a, const char *path)
{
    json_t *list = hf_mysqld_read_file(&a->reader, path);
    if (!list)
        (void)hf_provision_fail(a->job, "my_print_defaults cannot read %s as user %s",
                                path[0] ? path : "the option files", a->reader.user);
    return list;
}

static json_t *read_original(struct adoption *a)
{
    struct hf_provision *job = a->job;
    const struct hf_driver_engine *engine = &job->original.engine;
    json_auto_t *system = read_file(a, "");
    if (!system && !job->config[0])
        return NULL;
    const char *data = hf_mysqld_value(system, "datadir");
    bool packaged = is_original(job, data ? data : PACKAGE_DATA);
    if (packaged)
        hf_cut(job->unit, sizeof(job->unit), "%s", hf_engine(a->reader.dialect->kind)->boot_unit);
    if (job->config[0])
        return read_file(a, job->config);
    if (hf_mariadb_has_file(engine, "my.cnf") && (!packaged || job->mode == HF_PROVISION_IN_PLACE))
        return read_file(a, hf_ship_path("%s/my.cnf", engine->data).text);
    if (!packaged)
        (void)hf_provision_fail(job,
                                "cannot find the option file of the server in %s\n"
                                "  Name it with --config, or use --config /dev/null if "
                                "the server has none.",
                                engine->data);
    return packaged ? json_incref(system) : NULL;
}

static bool is_on(const char *value)
{
    return !value || !hf_word_in(strcasecmp, value, HF_ARGV("0", "off", "false"));
}

static bool has_directory(const char *value)
{
    return value && strchr(value, '/') && strcmp(value, "./") != 0;
}

static bool is_location(const char *name)
{
    return hf_mariadb_is_location(name) || strcmp(name, "innodb_data_file_path") == 0;
}

static bool is_dropped(const struct adoption *a, const char *name, const char *value)
{
    const struct hf_mariadb_dialect *dialect = a->reader.dialect;
    return hf_engine_owned(dialect->kind, name) ||
           (dialect->is_managed && dialect->is_managed(name)) ||
           hf_word_in(strcmp, name, HF_ARGV("basedir", "tmpdir", "relay_log", "relay_log_index")) ||
           (a->is_copied && hf_mysqld_is(HF_USE_FILTER, name)) ||
           (!a->job->target.disk_count && strcmp(name, "read_only") == 0) ||
           (has_directory(value) && (strcmp(name, "log_bin_index") == 0 ||
                                     (is_location(name) && is_original(a->job, value))));
}

static bool is_supported(const struct adoption *a, const char *name, const char *value)
{
    struct hf_provision *job = a->job;
    const char *original = job->original.engine.data;
    const char *path = hf_mysqld_path(name, value);
    if (strcmp(name, "group_replication_group_name") == 0)
        return hf_provision_fail(job, "the server uses Group Replication, which Holdfast does not "
                                      "support\n  Stop it, and remove its options.");
    if (strcmp(name, "wsrep_on") == 0 && is_on(value))
        return hf_provision_fail(job,
                                 "the server is a Galera node, which Holdfast does not support");
    if (a->is_copied && is_on(value) &&
        hf_word_in(strcmp, name, HF_ARGV("encrypt_binlog", "binlog_encryption")))
        return hf_provision_fail(job,
                                 "cannot adopt a server with %s: replication and backups must read "
                                 "the binary log\n  Turn it off. Encrypted tables can stay.",
                                 name);
    if (a->is_copied && hf_mysqld_is(HF_USE_FILTER, name) && job->mode == HF_PROVISION_IN_PLACE &&
        !job->config[0] && hf_mariadb_has_file(&job->original.engine, "my.cnf"))
        return hf_provision_fail(job,
                                 "%s would keep changes from the replicas and backups\n  Remove it "
                                 "from %s/my.cnf, which the instance goes on using.",
                                 name, original);
    if (a->is_copied && path && hf_mysqld_is(HF_USE_KEYS, name) && hf_path_within(path, original))
        return hf_provision_fail(job,
                                 "the key file %s is in the data directory, where replicas and "
                                 "backups would lack it\n  Move it out, and change %s.",
                                 path, name);
    return !has_directory(value) || !is_location(name) || strcmp(name, "log_bin") == 0 ||
           is_dropped(a, name, value) ||
           hf_provision_fail(job,
                             "cannot adopt a server with %s = %s\n  Move those files into "
                             "%s, and remove the option.",
                             name, value, original);
}

static void import_option(struct adoption *a, const char *name, const char *value)
{
    const struct hf_provision *job = a->job;
    const char *original = job->original.engine.data;
    if (is_dropped(a, name, value)) {
        hf_mysqld_mention(&a->noticed[DROPPED], name);
    } else if (strcmp(name, "log_bin") == 0 && (!value || has_directory(value))) {
        /* The old index has the original's paths, and a default name depends on the host. */
        hf_mysqld_add(a->imported, name, "adopted-bin");
        (void)hf_provision_step(job, "warning",
                                "warning: the instance starts a new binary log, "
                                "so external replicas must be set up again");
    } else if (value && hf_path_within(value, original)) {
        hf_mysqld_add(a->imported, name,
                      hf_ship_path("%s%s", job->target.engine.data, value + strlen(original)).text);
    } else {
        hf_mysqld_add(a->imported, name, value);
    }
}

/* The options on the command line of the instance's primary. */
static json_t *read_passed(const struct adoption *a)
{
    struct hf_driver_request request = a->job->original;
    struct hf_server_command command = {0};
    request.engine.copied = !a->job->target.disk_count;
    request.copy.role = request.engine.copied ? HF_COPY_PRIMARY : HF_COPY_NONE;
    (void)hf_mariadb_command(&request, "mysqld", &command, &(struct hf_error){""});
    return hf_mariadb_passed_options(&command);
}

static bool is_same(const char *one, const char *other)
{
    const char *const *on = HF_ARGV("1", "on", "true");
    return strcasecmp(one, other) == 0 || (!is_on(one) && !is_on(other)) ||
           (hf_word_in(strcasecmp, one, on) && hf_word_in(strcasecmp, other, on));
}

static void notice_overridden(struct adoption *a, const json_t *passed)
{
    json_auto_t *options = hf_mysqld_by_name(a->imported);
    for (void *at = json_object_iter(options); at; at = json_object_iter_next(options, at)) {
        const char *name = json_object_iter_key(at);
        const char *value = json_string_value(json_object_get(passed, name));
        if (value && strcmp(name, "plugin_load_add") != 0 &&
            !is_same(value, hf_json_text(options, name)))
            hf_mysqld_mention(&a->noticed[OVERRIDDEN], name);
    }
}

static void notice_uncarried(struct adoption *a, const json_t *passed)
{
    for (size_t n = 0; n < json_array_size(a->imported); n++) {
        const char *name = hf_mysqld_name_at(a->imported, n);
        const char *value = hf_mysqld_value_at(a->imported, n);
        const char *path = hf_mysqld_path(name, value);
        bool inside = path && (path[0] != '/' || hf_path_within(path, a->job->target.engine.data));
        if (json_object_get(passed, name))
            continue;
        if (a->is_copied && !hf_mysqld_is_carried(name, value))
            hf_mysqld_mention(&a->noticed[LOCAL], name);
        else if (a->is_copied && inside && !hf_mysqld_is_output(name))
            hf_mysqld_mention(&a->noticed[INSIDE], name);
        else if (path && !inside)
            hf_mysqld_mention(&a->noticed[OUTSIDE], hf_ship_path("%s (%s)", path, name).text);
    }
}

static void notice_arguments(struct adoption *a, pid_t server)
{
    struct hf_server_command command = {0};
    (void)(server && hf_server_running_command(server, &command));
    json_auto_t *passed = hf_mariadb_passed_options(&command);
    json_auto_t *options = hf_mysqld_by_name(a->imported);
    for (void *at = json_object_iter(passed); at; at = json_object_iter_next(passed, at)) {
        const char *name = json_object_iter_key(at);
        if (hf_mysqld_is_carried(name, "") && strcmp(name, "plugin_dir") != 0 &&
            !hf_mysqld_is(HF_USE_LOCAL, hf_ship_path("skip_%s", name).text) &&
            !is_same(hf_json_text(passed, name), hf_json_text(options, name)))
            hf_mysqld_mention(&a->noticed[ARGUMENTS], name);
    }
    const char *file = hf_json_text(passed, "defaults_extra_file");
    if (file[0] || json_object_get(passed, "defaults_group_suffix"))
        hf_mysqld_mention(&a->noticed[ARGUMENTS],
                          file[0] ? "those in defaults_extra_file" : "those of its group suffix");
}

/* Persisted settings stay in their own file, which is copied with the data. */
static void announce(struct adoption *a, pid_t server)
{
    json_auto_t *passed = read_passed(a);
    hf_mysqld_add_persisted(&a->reader, a->job->original.engine.data, a->imported);
    notice_overridden(a, passed);
    notice_uncarried(a, passed);
    notice_arguments(a, server);
    for (unsigned n = 0; n < NOTICES; n++) {
        if (a->noticed[n].length)
            (void)hf_provision_step(a->job, "warning", "warning: %s: %s", notices[n],
                                    a->noticed[n].data);
    }
}

static bool import(struct adoption *a, pid_t server)
{
    json_auto_t *list = read_original(a);
    for (size_t n = 0; n < json_array_size(list); n++) {
        if (!is_supported(a, hf_mysqld_name_at(list, n), hf_mysqld_value_at(list, n)))
            return false;
        import_option(a, hf_mysqld_name_at(list, n), hf_mysqld_value_at(list, n));
    }
    if (!list)
        return false;
    hf_strbuf_add(&a->job->settings, HEADER);
    hf_mysqld_print(a->imported, &a->job->settings);
    announce(a, server);
    return hf_strbuf_ok(&a->job->settings) || hf_provision_fail(a->job, "out of memory");
}

bool hf_mysqld_import(struct hf_provision *job, pid_t server)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    json_auto_t *imported = json_array();
    struct adoption a = {.job = job,
                         .reader = hf_mysqld_reader(engine),
                         .is_copied = !job->target.disk_count || job->target.engine.ship[0],
                         .imported = imported};
    a.reader.series = hf_mariadb_version(engine, hf_monotonic_ms() + ASK_MS);
    for (unsigned n = 0; n < NOTICES; n++)
        hf_strbuf_init(&a.noticed[n]);
    bool done = import(&a, server);
    for (unsigned n = 0; n < NOTICES; n++)
        hf_strbuf_release(&a.noticed[n]);
    return done;
}
