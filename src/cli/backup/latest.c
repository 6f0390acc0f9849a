/*
 * latest.c - makes `restore --to latest` include every commit of a running primary.
 *
 * The primary archives its current log file. After a failover, a restore may not reach that file
 * until there is a new base backup, which the tidy job takes if it is due.
 */
#include "cli/backup/backup.h"

enum reach { FAILED, PENDING, REACHED };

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
    return hf_range_reaches(&ship, name, hf_json_text(output, "file")) ? REACHED : PENDING;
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
    if (reach == REACHED)
        return HF_EXIT_OK;
    return hf_backup_fail(
        cluster->verb,
        "the latest changes of %s cannot be restored; see `holdfast status`. To "
        "restore without them, give the last time from `holdfast backup --list`, or "
        "first run `holdfast offline %s`",
        name, name);
}

int hf_latest_recheck(struct hf_backup_cluster *cluster, const json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    const json_t *request = json_object_get(plan, "request");
    json_auto_t *order = NULL;
    if (hf_json_int(request, "target_ms") != HF_SHIP_LATEST || !hf_json_bool(plan, "checked") ||
        json_object_get(request, "from_base"))
        return HF_EXIT_OK;
    int code = hf_backup_open(cluster);
    if (code == HF_EXIT_OK)
        code = hf_backup_cluster_order(cluster->verb, NULL, &order);
    if (code != HF_EXIT_OK || flush(cluster, order, name) == REACHED)
        return code;
    return hf_backup_fail(cluster->verb,
                          "`latest` no longer has every commit of %s, for example after a "
                          "failover. Nothing was changed; repeat the command",
                          name);
}
