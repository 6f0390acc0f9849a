/* upgrade.c - holdfast upgrade: a major version upgrade, or its rollback. */
#include <stdlib.h>

#include "cli/backup/backup.h"
#include "cli/verbs.h"
#include "driver/engines/kind.h"

#define VERSION_MIN 10
#define VERSION_MAX 999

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
    if (to && (end[strspn(end, " \t\r\n")] || version < VERSION_MIN || version > VERSION_MAX))
        return hf_answer_usage(
            argv[0],
            "--to needs a major version such as 17; for minor versions, use `holdfast patch`");
    if (bindir && (bindir[0] != '/' || strlen(bindir) >= HF_PATH_MAX))
        return hf_answer_usage(argv[0], "--bindir needs an absolute path shorter than %u bytes",
                               HF_PATH_MAX);
    *ret_request =
        json_pack("{s:s, s:i, s:o, s:b, s:b}", "action", rollback ? "rollback" : "upgrade",
                  "version", (int)version, "bindir", hf_ship_string(bindir ? bindir : ""), "copy",
                  copy, "lift_required", lift);
    return HF_EXIT_OK;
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
    if (instance && (!driver || !driver->shipper || !driver->shipper->upgrade))
        return hf_backup_fail(
            argv[0],
            "%s is not a PostgreSQL instance; see the manual's upgrade guide for other engines",
            name);
    int version = (int)hf_json_int(request, "version");
    json_t *summary = version
                          ? json_sprintf("upgrade to version %d", version)
                          : json_string("roll back the upgrade, discarding all changes since then");
    json_auto_t *report = json_pack("{s:[{s:o, s:O, s:o}]}", "instances", "name",
                                    hf_ship_string(name), "request", request, "summary", summary);
    return hf_backup_replace(&cluster, report);
}
