/* Log shipping and marks: what an instance asks for is stated, and outlives the instance's disks.
 */
#include <stdio.h>
#include <string.h>

#include "base/match.h"
#include "base/secret.h"
#include "config/check.h"

/* Where the file has a key of the manual, under either of its names. */
static const struct hf_yaml *at_path(const struct hf_reader *r, const char *path)
{
    char manual[HF_READER_PATH_MAX];
    const struct hf_key *key = hf_key_manual_path(hf_cluster_keys, path, manual, sizeof(manual));
    const struct hf_yaml *yaml = hf_yaml_at(r->root, path);
    if (!yaml && key && key->twin)
        yaml = hf_yaml_at(r->root, key->twin);
    return yaml ? yaml : hf_check_at(r->root, "backup");
}

static void check_place(struct hf_reader *r, const char *key, const char *path)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &r->spec->instances[i];
        for (unsigned d = 0; r->instances[i] && d < instance->disk_count; d++)
            if (hf_path_within(path, instance->disks[d].mount))
                hf_fault(r, at_path(r, key),
                         "%s is on a disk of instance %s, so it would move with the instance "
                         "and be lost if that disk fails.\n"
                         "  Use a directory on separate storage.",
                         key, instance->name);
    }
}

/* The working directory is no password. */
static bool has_secret(const char *command)
{
    char text[HF_SHIP_COMMAND_MAX];
    (void)snprintf(text, sizeof(text), "%s", command);
    for (char *at = text; (at = strstr(at, "$PWD")) != NULL;)
        memset(at, '.', strlen("$PWD"));
    return hf_is_secret("command", text);
}

/* letters: what may follow a %, each of needed must. */
static void check_command(struct hf_reader *r, const char *key, const char *command,
                          const char *letters, const char *needed)
{
    const struct hf_yaml *yaml = hf_check_at(hf_check_at(r->root, "backup"), key);
    for (const char *c = strchr(command, '%'); c; c = strchr(c + 2, '%'))
        if (!c[1] || !strchr(letters, c[1])) {
            hf_fault(
                r, yaml,
                "backup.%s contains an unknown %% placeholder.\n"
                "  The valid placeholder letters are \"%s\". Use %%%% for a literal percent sign.",
                key, letters + 1);
            return;
        }
    for (; command[0] && *needed; needed++)
        if (!strstr(command, (char[]){'%', *needed, '\0'}))
            hf_fault(r, yaml,
                     "backup.%s must contain the placeholder %%%c.\n"
                     "  See `holdfast sample --all` for examples.",
                     key, *needed);
    if (has_secret(command))
        hf_fault(r, yaml,
                 "backup.%s appears to contain a secret, which every user on a node could read.\n"
                 "  Move the secret to the backup tool's configuration file or to a script.",
                 key);
}

static void check_settings(struct hf_reader *r, const struct hf_instance_spec *instance,
                           const struct hf_yaml *yaml)
{
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    char text[HF_SETTINGS_MAX], *rest = text, *line;
    (void)snprintf(text, sizeof(text), "%s", instance->engine.settings);
    while ((line = strsep(&rest, "\n")) != NULL) {
        line[strcspn(line, " =")] = '\0';
        for (unsigned s = 0; s < HF_ENGINE_SHIPPING_MAX && engine->shipping[s]; s++)
            if (hf_engine_same_setting(line, engine->shipping[s]))
                hf_fault(
                    r, yaml,
                    "the setting %s is managed by Holdfast when archiving (`backup`) is enabled.\n"
                    "  Remove it from engine.settings. To use a custom archive command, set "
                    "backup.archive.",
                    line);
    }
}

static void check_instance(struct hf_reader *r, unsigned i, unsigned by_commands)
{
    const struct hf_shipping_spec *shipping = &r->spec->cluster.shipping;
    const struct hf_instance_spec *instance = &r->spec->instances[i];
    const struct hf_yaml *yaml = hf_check_at(r->instances[i], "ship");
    bool commands = instance->ship == HF_SHIP_COMMANDS;
    hf_reader_enter(r, "instance", instance->name);
    if (commands && (!shipping->archive[0] || !shipping->fetch[0]))
        hf_fault(r, yaml,
                 "`backup: commands` requires an archive command and a fetch command.\n"
                 "  Set backup.archive and backup.fetch at the top level of the file.");
    else if (!shipping->folder[0] && !hf_yaml_get(hf_yaml_get(r->root, "shipping"), "folder") &&
             !(commands && shipping->unpack[0]))
        hf_fault(r, yaml,
                 "no destination is configured for %s.\n"
                 "  Add `backup: {repository: s3://BUCKET/PREFIX}` or `backup: {repository: "
                 "/mnt/backup}` at the top level of the file%s.",
                 commands ? "base backups" : "archived WAL or binary logs",
                 commands ? ", or set backup.unpack if you take base backups yourself" : "");
    else if (commands && by_commands > 1 &&
             (!strstr(shipping->archive, "%i") || !strstr(shipping->fetch, "%i")))
        hf_fault(r, yaml,
                 "the archived log files would have the same names as those of another instance.\n"
                 "  Add %%i (the instance name) to backup.archive and backup.fetch.");
    check_settings(r, instance, yaml);
}

static void check_copy(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *copy = &r->spec->instances[i];
    const struct hf_instance_spec *source = &r->spec->instances[copy->copies.follows - 1];
    hf_reader_enter(r, "instance", copy->name);
    if (copy->ship != HF_SHIP_NO)
        hf_fault(
            r, hf_check_at(r->instances[i], "ship"),
            "`backup` cannot be set on a replica.\n"
            "  Set it on %s; whichever instance is the current primary then archives the logs.",
            source->name);
    else if (source->ship != HF_SHIP_NO)
        check_settings(r, copy, hf_check_at(hf_check_at(r->instances[i], "engine"), "settings"));
}

static bool is_endpoint(const char *text)
{
    const char *host = strstr(text, "://");
    return (!host || strncmp(text, "https://", strlen("https://")) == 0 ||
            strncmp(text, "http://", strlen("http://")) == 0) &&
           !strpbrk(text, "@?# ") && (!host || host[3]);
}

static void check_repository(struct hf_reader *r)
{
    struct hf_shipping_spec *shipping = &r->spec->cluster.shipping;
    if (!shipping->folder[0] && hf_yaml_get(hf_yaml_get(r->root, "shipping"), "folder"))
        return; /* it is invalid */
    shipping->remote = shipping->folder[0] && shipping->folder[0] != '/';
    if (shipping->endpoint[0] && strncmp(shipping->folder, "s3://", strlen("s3://")) != 0)
        hf_fault(r, at_path(r, "backup.endpoint"),
                 "backup.endpoint requires an s3:// URL in backup.repository.\n"
                 "  An rclone remote has its endpoint in the rclone configuration.");
    else if (!is_endpoint(shipping->endpoint))
        hf_fault(r, at_path(r, "backup.endpoint"),
                 "backup.endpoint is not the URL of a server.\n"
                 "  Use a URL such as https://s3.example.com:9000, and put the access key in the "
                 "file backup.credentials.");
    if (shipping->credentials[0] && !shipping->remote)
        hf_fault(r, at_path(r, "backup.credentials"),
                 "backup.credentials requires object storage in backup.repository.\n"
                 "  Use s3://BUCKET/PREFIX, or REMOTE:PATH for an rclone remote.");
    if (shipping->key[0] && !shipping->folder[0])
        hf_fault(r, at_path(r, "backup.encryption_key"),
                 "backup.encryption_key applies only to backup.repository, which is not set.\n"
                 "  Configure encryption in your own backup tool.");
    if (shipping->compression == HF_COMPRESSION_NONE &&
        (shipping->remote || shipping->key[0] || shipping->rate_mbit))
        hf_fault(r, at_path(r, "backup.compression"),
                 "object storage, backup.encryption_key and backup.rate require compression.\n"
                 "  Remove backup.compression.");
}

void hf_check_shipping(struct hf_reader *r)
{
    const struct hf_shipping_spec *shipping = &r->spec->cluster.shipping;
    unsigned shipped = 0, by_commands = 0;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        bool is_copy = r->instances[i] && r->spec->instances[i].copies.follows;
        if (is_copy)
            check_copy(r, i);
        if (!r->instances[i] || is_copy || r->spec->instances[i].ship == HF_SHIP_NO)
            continue;
        shipped++;
        by_commands += r->spec->instances[i].ship == HF_SHIP_COMMANDS;
        check_instance(r, i, by_commands);
    }
    hf_reader_enter(r, "", "");
    check_repository(r);
    check_place(r, "backup.repository", shipping->folder);
    check_place(r, "backup.restore_test.directory", shipping->scratch);
    check_command(r, "archive", shipping->archive, "%ipf", "p");
    check_command(r, "fetch", shipping->fetch, "%ipf", "fp");
    check_command(r, "unpack", shipping->unpack, "%idtl", "d");
    if (shipping->mark_ms && (!shipped || !shipping->folder[0]))
        hf_fault(r, at_path(r, "backup.restore_point_interval"),
                 "backup.restore_point_interval: %s",
                 shipped ? "restore points require a repository.\n"
                           "  Set backup.repository."
                         : "restore points require at least one instance with archiving enabled.\n"
                           "  Add `backup: true` to the instances that you want to back up.");
    if (shipping->drill_ms && (!shipping->mark_ms || !shipping->scratch[0]))
        hf_fault(r, at_path(r, "backup.restore_test.interval"),
                 "restore tests require scheduled restore points and a directory to restore into.\n"
                 "  Set backup.restore_point_interval and backup.restore_test.directory.");
}
