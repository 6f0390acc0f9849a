/* upgrade.c - holdfast upgrade: a major version upgrade, or its rollback. */
#include <stdlib.h>

#include "base/match.h"
#include "cli/backup/backup.h"
#include "cli/verbs.h"
#include "driver/engines/kind.h"

#define VERSION_MIN 10
#define VERSION_MAX 999

#define NEEDS_MAJOR                                                                                \
    "--to needs a major version such as 17; for minor versions, use `holdfast patch`"
#define NEEDS_SERIES                                                                               \
    "--to needs a release series such as 8.4 or 11.8; for minor versions, use `holdfast patch`"

static int parse(int argc, char **argv, struct hf_options *options, json_t **ret_request)
{
    const char *to = NULL;
    const char *bindir = NULL;
    bool rollback = false;
    bool copy = false;
    bool lift = false;
    char *end = NULL;
    const struct hf_own_option own[] = {
        {"to", NULL, &to},     {"bindir", NULL, &bindir},      {"rollback", &rollback, NULL},
        {"copy", &copy, NULL}, {"lift-required", &lift, NULL}, {0}};
    int code = hf_options_parse_own(argc, argv, HF_OPTION_JSON | HF_OPTION_DRY_RUN | HF_OPTION_YES,
                                    own, 1, 1, "the name of an instance", options);
    if (code != HF_EXIT_OK)
        return code;
    if (rollback ? to || bindir || copy : !to)
        return hf_answer_usage(argv[0], "give either --to VERSION or --rollback");
    long version = to ? strtol(to, &end, 10) : 0;
    const char *series = to && hf_is_series(to) ? to : NULL;
    if (to && !series &&
        (end[strspn(end, " \t\r\n")] || version < VERSION_MIN || version > VERSION_MAX))
        return hf_answer_usage(argv[0],
                               "--to needs a major version such as 17, or a release series "
                               "such as 8.4; for minor versions, use `holdfast patch`");
    if (bindir && (bindir[0] != '/' || strlen(bindir) >= HF_PATH_MAX))
        return hf_answer_usage(argv[0], "--bindir needs an absolute path shorter than %u bytes",
                               HF_PATH_MAX);
    *ret_request =
        json_pack("{s:s, s:i, s:o, s:b, s:b, s:s*}", "action", rollback ? "rollback" : "upgrade",
                  "version", (int)version, "bindir", hf_ship_string(bindir ? bindir : ""), "copy",
                  copy, "lift_required", lift, "series", series);
    return HF_EXIT_OK;
}

static int upgrade_rolling(struct hf_backup_cluster *cluster, const char *name, json_t *request)
{
    const char *series = hf_json_text(request, "series");
    uint16_t i = hf_spec_find_instance(cluster->spec, name);
    const struct hf_instance_spec *spec =
        i == HF_INSTANCE_NONE ? NULL : &cluster->spec->instances[i];
    if (hf_json_is(request, "action", "rollback"))
        return hf_backup_fail(cluster->verb,
                              "cannot roll back %s, because an upgrade converts its data in place. "
                              "Restore a backup from before the upgrade instead; see "
                              "docs/how-to/upgrade-database.md",
                              name);
    if (spec && !hf_spec_is_group(spec) && !hf_spec_is_member(spec))
        return hf_backup_fail(
            cluster->verb,
            "%s is on shared storage, and a rolling upgrade needs `storage: "
            "replicated`. Follow the procedure in docs/how-to/upgrade-database.md",
            name);
    if (!series[0])
        return hf_answer_usage(cluster->verb, NEEDS_SERIES);
    if (hf_json_bool(request, "copy") || hf_json_bool(request, "lift_required"))
        return hf_answer_usage(cluster->verb,
                               "--copy and --lift-required apply only to PostgreSQL");
    if (!hf_json_text(request, "bindir")[0]) /* the packages were replaced in place */
        (void)json_object_del(request, "bindir");
    json_auto_t *report =
        json_pack("{s:[{s:o, s:O, s:s, s:s, s:o}]}", "instances", "name", hf_ship_string(name),
                  "request", request, "mode", "rolling", "series", series, "summary",
                  json_sprintf("upgrade to version %s", series));
    return hf_backup_replace(cluster, report);
}

int verb_upgrade(int argc, char **argv)
{
    struct hf_options options;
    struct hf_backup_cluster HF_BACKUP_CLEANUP cluster = {.verb = argv[0], .options = &options};
    json_auto_t *request = NULL;
    int code = parse(argc, argv, &options, &request);
    if (code == HF_EXIT_OK)
        code = hf_backup_open(&cluster);
    if (code != HF_EXIT_OK)
        return code;
    const char *name = options.arguments[0];
    const json_t *instance = hf_backup_status(&cluster, name);
    const struct hf_engine_driver *driver = hf_engine_driver_find(hf_json_text(instance, "engine"));
    if (driver && driver->series)
        return upgrade_rolling(&cluster, name, request);
    if (instance && (!driver || !driver->shipper || !driver->shipper->upgrade))
        return hf_backup_fail(argv[0],
                              "%s is not a PostgreSQL, MySQL or MariaDB instance; see the manual's "
                              "upgrade guide for other engines",
                              name);
    if (instance && json_object_get(request, "series"))
        return hf_answer_usage(argv[0], NEEDS_MAJOR);
    int version = (int)hf_json_int(request, "version");
    json_t *summary = version
                          ? json_sprintf("upgrade to version %d", version)
                          : json_string("roll back the upgrade, discarding all changes since then");
    json_auto_t *report = json_pack("{s:[{s:o, s:O, s:o}]}", "instances", "name",
                                    hf_ship_string(name), "request", request, "summary", summary);
    return hf_backup_replace(&cluster, report);
}
