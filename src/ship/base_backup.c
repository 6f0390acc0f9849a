/*
 * base_backup.c - takes a base backup, on a replica if possible.
 *
 * The primary's job always writes the manifest, which describes the backup in terms of the
 * primary's log. A backup without a manifest does not count. In a directory, an unfinished backup
 * also has a name that begins with a dot.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "base/file.h"
#include "base/size.h"
#include "driver/process/process.h"
#include "ship/jobs.h"

#define CATCH_UP_MS 15000U
#define POLL_MS 20U

static int run_copy(struct hf_ship *ship, const char *draft, json_t *manifest)
{
    json_auto_t *bases = hf_store_bases(ship);
    uint64_t bytes = hf_json_uint(json_array_get(bases, json_array_size(bases) - 1), "bytes");
    hf_ship_stage("copying the data", bytes ? bytes : hf_ship_size(ship->data),
                  hf_archive_encodes(ship) ? NULL : draft);
    return hf_store_shipper(ship)->base(ship, draft, manifest);
}

int hf_job_base(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    const json_t *request = json_object_get(ship->order, "request");
    const char *name = hf_json_text(request, "directory");
    uint64_t until_ms = hf_monotonic_ms() + CATCH_UP_MS;
    if (!shipper || hf_ship_mounted(ship->folder, &ship->error) < 0 || shipper->connect(ship) < 0)
        return -EIO;
    if (strlen(name) < strlen("20261231") || strchr(name, '/') || !hf_archive_encodes(ship))
        return hf_ship_fail(ship, "the request is invalid");
    if (!hf_json_is(request, "key", hf_access_key_id().text))
        return hf_ship_fail(ship, "its node has another backup.encryption_key, or none");
    ship->reconnects = true;
    int r = shipper->has_replayed(ship, request);
    for (; r == 0 && hf_left_ms(until_ms); r = shipper->has_replayed(ship, request))
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    if (r <= 0)
        return r < 0 ? r : hf_ship_fail(ship, "it is over %u s behind", CATCH_UP_MS / 1000);
    json_auto_t *manifest = json_object();
    r = run_copy(ship, hf_ship_path("%s/base/%s", ship->home, name).text, manifest);
    if (r == 0 && json_object_get(manifest, "corrupt")) /* the primary's pages may be intact */
        return hf_ship_fail(ship, "it has corrupt pages in %s", hf_json_text(manifest, "corrupt"));
    if (r == 0)
        r = hf_base_export_parts(ship, hf_ship_path("%s/base/%s", ship->home, name).text, manifest);
    return r < 0 ? r : json_object_set(ret, "manifest", manifest);
}

/* The configuration files in the backup are the replica's, so the primary's are archived again. */
static int copy_on_replica(struct hf_ship *ship, struct hf_delegate *delegate, const json_t *before,
                           const char *draft, json_t *base)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *request = json_deep_copy(before);
    hf_ship_set_text(request, "directory", basename(draft));
    hf_ship_set_text(request, "key", hf_access_key_id().text);
    (void)json_object_set(request, HF_BASE_PART_LIST, json_true());
    if (hf_config_files_archive(ship, hf_json_uint(base, "began_ms")) < 0 ||
        shipper->base_request(ship, request) < 0)
        return -EIO;
    json_auto_t *output = hf_delegate_run(ship, delegate, request);
    json_t *manifest = json_object_get(output, "manifest");
    if (!output || hf_base_import_parts(ship, draft, manifest) < 0 ||
        shipper->adopt_base(ship, request, manifest) < 0)
        return -EIO;
    hf_ship_set_text(manifest, "replica",
                     hf_json_text(json_object_get(ship->order, "replica"), "member"));
    return json_object_update(base, manifest);
}

static int copy(struct hf_ship *ship, struct hf_delegate *delegate, const json_t *before,
                const char *draft, json_t *base)
{
    int r = hf_store_make(ship, draft, 0700);
    if (r == 0 && delegate->child.pid) {
        if (copy_on_replica(ship, delegate, before, draft, base) == 0)
            return 0;
        const char *member = hf_json_text(json_object_get(ship->order, "replica"), "member");
        hf_ship_set_text(base, "replica_fault",
                         hf_ship_path("%s: %s", member, ship->error.text).text);
        (void)hf_repo_remove_tree(draft);
        r = hf_store_make(ship, draft, 0700);
    }
    return r < 0 ? r : run_copy(ship, draft, base);
}

static uint64_t sum_of(json_t *files)
{
    uint64_t bytes = 0;
    for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at))
        bytes += hf_json_uint(json_object_iter_value(at), "bytes");
    return bytes;
}

/* Sets the sizes, and checks that this node sees all that was written. */
static int check_files(struct hf_ship *ship, const char *draft, json_t *base)
{
    struct hf_ship_path corrupt;
    int r = hf_ship_is_remote(draft) ? 0 : hf_ship_sync(draft);
    if (r < 0)
        return hf_ship_fail(ship, "%s: %s", draft, strerror(-r));
    if (!json_object_get(base, "streams")) {
        hf_ship_set_number(base, "bytes", hf_ship_size(draft));
        return hf_verify_new_base(ship, draft, base, &corrupt);
    }
    json_t *files = json_object_get(base, "checksums");
    hf_ship_set_number(base, "bytes", sum_of(json_object_get(base, "streams")));
    hf_ship_set_number(base, "stored_bytes", sum_of(files));
    hf_repo_refresh_listings();
    for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at)) {
        struct hf_ship_path path = hf_ship_path("%s/%s", draft, json_object_iter_key(at));
        struct stat found;
        if (hf_repo_stat(NULL, path.text, &found) < 0)
            return hf_store_fail(ship, path.text);
        if (found.st_size != hf_json_int(json_object_iter_value(at), "bytes"))
            return hf_ship_fail(ship, "%s has the wrong size after it was written", path.text);
    }
    return 0;
}

static int fill(struct hf_ship *ship, struct hf_delegate *delegate, const json_t *before,
                const char *draft, const char *path)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *base = json_object();
    hf_ship_set_number(base, "began_ms", hf_wall_ms());
    if (copy(ship, delegate, before, draft, base) < 0 || shipper->point(ship, base) < 0 ||
        shipper->describe(ship, base) < 0)
        return -EIO;
    json_auto_t *was = hf_store_history(before);
    json_auto_t *is = hf_store_history(base);
    if (!json_equal(was, is))
        return hf_ship_fail(ship, "the timeline or the tablespaces changed during the base backup");
    hf_ship_set_text(base, "bindir", hf_json_text(ship->order, "bindir"));
    hf_ship_set_text(base, "first", hf_json_text(before, "file"));
    hf_ship_set_number(base, "time_ms", hf_wall_ms());
    if (check_files(ship, draft, base) < 0 || hf_owner_renew(ship) < 0 ||
        (hf_auth_seals(ship) && hf_auth_seal(ship) < 0))
        return -EIO;
    json_auto_t *bases = hf_store_bases(ship);
    if (!bases)
        return -EIO;
    if (hf_auth_seals(ship))
        (void)json_object_set(base, HF_AUTH_SEALED, json_true());
    const json_t *newest = json_array_get(bases, json_array_size(bases) - 1);
    hf_ship_set_number(base, "number", hf_json_uint(newest, "number") + 1);
    if (hf_owner_id(ship)[0])
        hf_ship_set_text(base, "cluster_id", hf_owner_id(ship));
    hf_ship_set_text(base, "path", draft);
    for (size_t b = json_array_size(bases); b-- > 0;) /* a forged lineage must not get our tag */
        if (hf_json_int(json_array_get(bases, b), "trust") == HF_TRUST_NO_KEY)
            (void)json_array_remove(bases, b);
    (void)json_array_append(bases, base);
    hf_lineage_assign(shipper, bases);
    (void)json_object_del(base, "path");
    json_auto_t *manifest =
        hf_auth_sign(base, hf_ship_path("%s/" HF_SHIP_BASE, path).text, &ship->error);
    return manifest ? hf_repo_write(manifest, draft, HF_SHIP_BASE, false, &ship->error) : -ENOKEY;
}

/* A backup that fills the directory would stop the archiving. */
static int check_space(struct hf_ship *ship)
{
    struct hf_file_room room;
    json_auto_t *bases = hf_store_bases(ship);
    uint64_t bytes = hf_json_uint(json_array_get(bases, json_array_size(bases) - 1),
                                  hf_archive_encodes(ship) ? "stored_bytes" : "bytes");
    if (hf_ship_is_remote(ship->home) || hf_file_room(ship->home, &room) < 0 ||
        room.free >= bytes + bytes / 4)
        return 0;
    return hf_ship_fail(
        ship, "not enough space for a base backup: %s has %s left, and the last one took %s",
        ship->folder, hf_size((double)room.free).text, hf_size((double)bytes).text);
}

static struct hf_ship_path new_name(const char *directory)
{
    json_auto_t *names = hf_repo_names(NULL, directory);
    struct hf_ship_path name;
    struct tm utc;
    time_t now = time(NULL);
    do
        (void)strftime(name.text, sizeof(name.text), "%Y%m%d-%H%M%SZ",
                       gmtime_r(&(time_t){now++}, &utc));
    while (hf_json_contains(names, name.text));
    return name;
}

int hf_base_backup_take(struct hf_ship *ship, struct hf_delegate *delegate, const json_t *now)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    struct hf_ship_path directory = hf_ship_path("%s/base", ship->home);
    struct hf_ship_path name = new_name(directory.text);
    bool renames = !hf_ship_is_remote(ship->home);
    struct hf_ship_path path = hf_ship_path("%s/%s", directory.text, name.text);
    struct hf_ship_path draft = renames ? hf_ship_path("%s/.%s", directory.text, name.text) : path;
    if (check_space(ship) < 0)
        return -EIO;
    bool waited = hf_repo_wait_for_store(true);
    int r = fill(ship, delegate, now, draft.text, path.text);
    hf_ship_stage("", 0, NULL);
    (void)hf_repo_wait_for_store(waited);
    if (r == 0 && renames && (r = hf_durable_file_rename(draft.text, path.text)) < 0)
        (void)hf_ship_fail(ship, "%s: %s", path.text, strerror(-r));
    if (r < 0) {
        (void)hf_repo_remove_tree(draft.text);
        return r;
    }
    /* The backup is unusable until its log is archived. The look job reports a failure. */
    json_auto_t *cut = json_object();
    if (shipper->push && shipper->seal(ship, cut) == 0)
        (void)shipper->push(ship);
    return 0;
}

/* Whether all files of a directory in the repository were written by that time. */
static bool precedes(const char *directory, time_t time_s)
{
    json_auto_t *files = hf_repo_names(NULL, directory);
    struct stat found;
    for (size_t n = 0; n < json_array_size(files); n++)
        if (hf_repo_stat(
                NULL,
                hf_ship_path("%s/%s", directory, json_string_value(json_array_get(files, n))).text,
                &found) < 0 ||
            found.st_ctime > time_s)
            return false;
    return files && !hf_json_contains(files, HF_SHIP_BASE);
}

void hf_base_backup_remove_unfinished(const struct hf_ship *ship, const json_t *bases)
{
    struct hf_ship_path directory = hf_ship_path("%s/base", ship->home);
    const char *newest = hf_json_text(json_array_get(bases, json_array_size(bases) - 1), "path");
    struct stat manifest;
    if (!hf_ship_is_remote(ship->home)) {
        hf_repo_remove_drafts(directory.text, 0);
        return;
    }
    if (hf_repo_stat(NULL, hf_ship_path("%s/" HF_SHIP_BASE, newest).text, &manifest) < 0)
        return;
    json_auto_t *names = hf_repo_names(NULL, directory.text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        struct hf_ship_path path =
            hf_ship_path("%s/%s", directory.text, json_string_value(json_array_get(names, n)));
        if (strcmp(path.text, newest) < 0 && precedes(path.text, manifest.st_ctime))
            (void)hf_repo_remove_tree(path.text);
    }
}

int hf_base_backup_remove(struct hf_ship *ship, const char *path)
{
    bool remote = hf_ship_is_remote(path);
    struct hf_ship_path gone =
        remote ? hf_ship_path("%s", path) : hf_ship_path("%s/base/.0", ship->home);
    int r = remote ? hf_repo_unlink(hf_ship_path("%s/" HF_SHIP_BASE, path).text)
                   : hf_durable_file_rename(path, gone.text);
    if (r == 0)
        r = hf_repo_remove_tree(gone.text);
    return r < 0 ? hf_ship_fail(ship, "cannot remove %s: %s", path, hf_repo_strerror(-r)) : 0;
}
