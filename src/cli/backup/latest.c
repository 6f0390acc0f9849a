/*
 * latest.c - makes `restore --to latest` include every commit of a running primary.
 *
 * The primary archives its current log file. After a failover, a restore may not reach that file
 * until there is a new base backup, which the tidy job takes if it is due. An in-place restore
 * checks again when the primary has stopped (ship/replace_build.c).
 */
#include "cli/backup/backup.h"

enum reach { UNREADABLE, FAILED, PENDING, REACHED };

static enum reach flush(struct hf_backup_cluster *cluster, const json_t *order, const char *name)
{
    struct hf_ship ship;
    json_auto_t *output = json_object();
    const struct hf_backup_step step = {.word = "flush", .instance = name};
    const json_t *part = json_object_get(json_object_get(order, "archived"), name);
    if (hf_backup_on_primary(cluster, step, output) != HF_EXIT_OK)
        return FAILED;
    if (json_object_get(order, "from_base") || hf_json_is(part, "way", "commands"))
        return REACHED;
    hf_repo_refresh();
    hf_ship_init(&ship, order);
    int r = hf_range_reaches(&ship, name, output);
    if (r >= 0)
        return r ? REACHED : PENDING;
    (void)hf_backup_fail(cluster->verb, "%s", ship.error.text);
    return UNREADABLE;
}

int hf_latest_prepare(struct hf_backup_cluster *cluster, const json_t *order, const char *name)
{
    const struct hf_backup_step tidy = {.word = "tidy", .instance = name, .quiet = true};
    enum reach reach = flush(cluster, order, name);
    if (reach == PENDING && cluster->options->dry_run) {
        hf_backup_say(cluster, name,
                      "the latest changes need a new base backup, which a real run waits for");
        return HF_EXIT_OK;
    }
    if (reach == PENDING) {
        hf_backup_say(cluster, name, "waiting for a base backup that has the latest changes");
        (void)hf_backup_on_primary(cluster, tidy, NULL);
        reach = flush(cluster, order, name);
    }
    if (reach == REACHED || reach == UNREADABLE)
        return reach == REACHED ? HF_EXIT_OK : HF_EXIT_REFUSED;
    struct hf_ship_path offline =
        hf_ship_path(", or first run `holdfast offline %s`", hf_backup_subject(cluster, name));
    return hf_backup_fail(
        cluster->verb,
        "the latest changes of %s cannot be restored; see `holdfast status`. To "
        "restore without them, give the last time from `holdfast backup --list`%s",
        name, hf_json_bool(order, "in-place") ? offline.text : "");
}
