/*
 * archiver.c - `holdfast-ship put`, which is PostgreSQL's archive_command.
 *
 * The command names only the repository, so a new key, credential or layout needs no restart. The
 * daemon's jobs publish the rest in a file that only the engine's user can read.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "driver/process/process.h"
#include "ship/jobs.h"

#define WAIT_MS 15000U
#define POLL_MS 100U

void hf_archiver_publish(const struct hf_ship *ship)
{
    struct hf_ship_path path = hf_scratch_path(ship->home, "settings");
    struct hf_ship_path draft = hf_scratch_path(ship->home, "XXXXXX");
    if (ship->by_commands)
        return;
    json_auto_t *settings = json_pack("{s:o}", "access", hf_access_export(ship->home));
    for (const char *const *key = HF_ARGV("encoded", "cluster_id", "address", "addresses", "site");
         *key; key++)
        (void)json_object_set(settings, *key, json_object_get(ship->order, *key));
    char *text = json_dumps(settings, JSON_COMPACT);
    const struct hf_durable_file file = {.data = text,
                                         .length = text ? strlen(text) : 0,
                                         .sync = HF_FSYNC_NONE,
                                         .unique = draft.text};
    /* Outdated settings could leave a file unencrypted. */
    if (!text || hf_durable_file_write_at(AT_FDCWD, path.text, &file) < 0)
        (void)unlink(path.text);
    free(text);
}

static uint64_t modified_ms(const char *path)
{
    struct stat found;
    return stat(path, &found) < 0
               ? 0
               : (uint64_t)found.st_mtim.tv_sec * 1000 + (uint64_t)found.st_mtim.tv_nsec / 1000000;
}

/* An archive without an owner has only plain files, which need no settings. */
static bool needs_settings(const struct hf_ship *ship)
{
    return hf_ship_is_remote(ship->home) ||
           access(hf_ship_path("%s/" HF_OWNER_FILE, ship->home).text, F_OK) == 0;
}

/* The tidy job creates the instance's directory as root, and then changes its owner. */
static bool is_being_created(const struct hf_ship *ship)
{
    struct stat home;
    if (hf_ship_is_remote(ship->home))
        return false;
    if (stat(ship->home, &home) < 0)
        return errno == ENOENT;
    return access(hf_ship_path("%s/log", ship->home).text, F_OK) < 0 &&
           (errno == ENOENT || home.st_uid == 0);
}

/* Version 0.3.0 has written the settings, and provided no key for tags. */
static bool lacks_tag_keys(const char *path)
{
    json_auto_t *settings = hf_ship_read(NULL, path);
    const json_t *access = json_object_get(settings, "access");
    return hf_json_text(access, "key")[0] && !json_object_get(access, "tag_keys");
}

/* Shortly after the server has started, the jobs create a new archive's directories, and replace
 * settings that may be from the server's last time on this node. */
static void wait_for_jobs(struct hf_ship *ship, const char *settings)
{
    uint64_t until_ms = hf_monotonic_ms() + WAIT_MS;
    uint64_t started_ms = modified_ms("postmaster.opts");
    if (hf_ship_mounted(ship->folder, &ship->error) < 0)
        return;
    while (hf_left_ms(until_ms) && (is_being_created(ship) || lacks_tag_keys(settings) ||
                                    (needs_settings(ship) && modified_ms(settings) < started_ms &&
                                     hf_wall_ms() < started_ms + WAIT_MS)))
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
}

int hf_archiver_put(struct hf_ship *ship, json_t *order, const char *file)
{
    struct hf_ship_path path = hf_scratch_path(ship->home, "settings");
    wait_for_jobs(ship, path.text);
    json_auto_t *settings = hf_ship_read(NULL, path.text);
    if (!settings && needs_settings(ship))
        return hf_ship_fail(
            ship, "holdfastd has not provided the settings for %s; check that it runs", ship->home);
    (void)json_object_update(order, settings);
    hf_access_import(json_object_get(settings, "access"));
    hf_repo_use_cache(NULL);
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    return shipper ? shipper->put(ship, file) : -ENOTSUP;
}
