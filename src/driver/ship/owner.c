/*
 * owner.c - only an instance's own clusters write to its directory in the repository.
 *
 *   INSTANCE/writers.json  the cluster that wrote last, the addresses of its other site, and the
 *                          restores that its data has been through
 *   INSTANCE/owner.json    the same cluster, for version 0.3.0, which overwrites this file
 *   DATA/holdfast.restored identifies the restore that produced the data, and has its target time
 *
 * A test cluster and a rebuilt cluster look the same: both have the saved configuration and
 * restored data. Neither writes until an administrator runs `holdfast backup --take-over`.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/name.h"
#include "driver/ship/archive.h"

#define WRITERS_FILE "writers.json"
#define REMOTE_CHECK_MS 60000U

typedef json_t *reader(const char *user, const char *path);

static bool is_other_site(const json_t *order, const json_t *writers)
{
    struct hf_ship_path list = hf_ship_path("%s", hf_json_text(writers, "site"));
    for (char *rest = list.text[0] ? list.text : NULL; rest;)
        if (hf_json_contains(json_object_get(order, "addresses"), strsep(&rest, ",")))
            return true;
    return false;
}

bool hf_owner_admits(const json_t *order, const struct hf_ownership *found)
{
    const char *id = hf_json_text(order, "cluster_id");
    const char *owner = hf_json_text(found->owner, "cluster_id");
    bool restored = found->restore[0] != '\0';
    if (strcmp(owner, id) == 0 || hf_json_is(found->writers, "cluster_id", id))
        return true;
    if (!owner[0]) /* an administrator has deleted the file, or version 0.2.0 wrote none */
        return found->writers || !restored || !found->has_backups;
    if (found->writers)
        return is_other_site(order, found->writers) &&
               (!restored ||
                hf_json_contains(json_object_get(found->writers, "restores"), found->restore));
    return strcmp(owner, HF_OWNER_SITES) == 0 && !restored &&
           (hf_json_text(order, "site")[0] || hf_json_contains(json_object_get(order, "addresses"),
                                                               hf_json_text(found->owner, "node")));
}

/* An order from a daemon of version 0.3.0 does not identify a site. */
const char *hf_owner_id(const struct hf_ship *ship)
{
    const char *id = hf_json_text(ship->order, "cluster_id");
    return strcmp(id, HF_OWNER_SITES) == 0 ? "" : id;
}

/* CLUSTER/INSTANCE, which does not depend on where the repository is mounted. */
static const char *directory_name(const struct hf_ship *ship)
{
    const char *name = basename(ship->home);
    const char *slash =
        name > ship->home ? memrchr(ship->home, '/', (size_t)(name - 1 - ship->home)) : NULL;
    return slash ? slash + 1 : ship->home;
}

int hf_owner_mark_restored(struct hf_ship *ship, const char *data, uint64_t time_ms)
{
    uint64_t id = 0;
    if (getrandom(&id, sizeof(id), 0) < 0)
        id = hf_wall_ms();
    json_auto_t *record = json_pack("{s:o, s:s, s:I}", "id", json_sprintf("%016" PRIx64, id),
                                    "from", directory_name(ship), "time_ms", (json_int_t)time_ms);
    return hf_ship_write(record, data, HF_OWNER_RESTORED, true, &ship->error);
}

/* A site with a directory of its own also receives the data that the other site has restored. */
static json_t *read_restore(const struct hf_ship *ship)
{
    json_auto_t *record =
        hf_ship_read(ship->user, hf_ship_path("%s/" HF_OWNER_RESTORED, ship->data).text);
    return hf_json_is(record, "from", directory_name(ship)) ? json_incref(record) : NULL;
}

static struct hf_ship_path restore_of(const struct hf_ship *ship)
{
    json_auto_t *record = read_restore(ship);
    return hf_ship_path("%s", hf_json_text(record, "id"));
}

uint64_t hf_owner_restored_ms(const struct hf_ship *ship)
{
    json_auto_t *record = read_restore(ship);
    json_auto_t *writers =
        hf_repo_read(ship->user, hf_ship_path("%s/" WRITERS_FILE, ship->home).text);
    return hf_json_contains(json_object_get(writers, "restores"), hf_json_text(record, "id"))
               ? 0
               : hf_json_uint(record, "time_ms");
}

static void release(struct hf_ownership *found)
{
    json_decref(found->owner);
    json_decref(found->writers);
}

/* The caller's next step explains a directory that it cannot read. */
static int load(struct hf_ship *ship, reader *read, const char *user, const char *home,
                struct hf_ownership *found)
{
    found->owner = read(user, hf_ship_path("%s/" HF_OWNER_FILE, home).text);
    if (found->owner || errno != EREMOTEIO)
        found->writers = read(user, hf_ship_path("%s/" WRITERS_FILE, home).text);
    if (!found->writers && errno == EREMOTEIO)
        return hf_ship_fail(ship, "cannot read %s: %s", home, hf_repo_strerror(errno));
    if (found->owner || !found->restore[0])
        return 0;
    json_auto_t *bases = hf_repo_names(user, hf_ship_path("%s/base", home).text);
    found->has_backups = bases ? json_array_size(bases) > 0 : errno != ENOENT;
    return 0;
}

static int judge(struct hf_ship *ship, reader *read, struct hf_ownership *found)
{
    int r = load(ship, read, ship->user, ship->home, found);
    if (r < 0 || hf_owner_admits(ship->order, found))
        return r;
    const char *node = hf_json_text(found->owner, "node");
    (void)hf_ship_fail(
        ship,
        "%s belongs to another cluster%s%s, so this cluster does not archive. For a "
        "test cluster, change backup.repository or remove the instance's `backup` key. "
        "If it replaces the other one, run `holdfast backup %s --take-over`",
        ship->home, node[0] ? ", which has a node at " : "", node, basename(ship->home));
    return -EPERM;
}

/* Without the lease that version 0.3.0 has in owner.json, that version cannot take over either. */
static int record(struct hf_ship *ship, const struct hf_ownership *found)
{
    const json_t *known = json_object_get(found->writers, "restores");
    json_t *restores = json_is_array(known) ? json_deep_copy(known) : json_array();
    if (found->restore[0] && !hf_json_contains(restores, found->restore))
        hf_ship_add(restores, "%s", found->restore);
    json_auto_t *writers = json_pack("{s:s, s:s, s:o}", "cluster_id", hf_owner_id(ship), "site",
                                     hf_json_text(ship->order, "site"), "restores", restores);
    json_auto_t *owner = json_pack("{s:s, s:s}", "cluster_id", hf_owner_id(ship), "node",
                                   hf_json_text(ship->order, "address"));
    int r = 0;
    if (!hf_json_is(found->owner, "cluster_id", hf_owner_id(ship)) ||
        json_object_get(found->owner, "renewed_ms"))
        r = hf_repo_write(owner, ship->home, HF_OWNER_FILE, true, &ship->error);
    if (r == 0 && !json_equal(writers, found->writers))
        r = hf_repo_write(writers, ship->home, WRITERS_FILE, true, &ship->error);
    return r;
}

int hf_owner_check(struct hf_ship *ship)
{
    struct hf_ship_path restore = restore_of(ship);
    __attribute__((cleanup(release))) struct hf_ownership found = {.restore = restore.text};
    return hf_owner_id(ship)[0] ? judge(ship, hf_repo_read, &found) : 0;
}

/* The stamp spares the archiver two requests for every log file. */
int hf_owner_renew(struct hf_ship *ship)
{
    bool remote = hf_ship_is_remote(ship->home);
    int r = ship->folder[0] ? hf_ship_mounted(ship->folder, &ship->error) : 0;
    if (r < 0 || !hf_owner_id(ship)[0])
        return r;
    struct hf_ship_path restore = restore_of(ship);
    struct hf_ship_path stamp = hf_scratch_path(
        hf_ship_path("%s %s %s", ship->home, restore.text, hf_json_text(ship->order, "site")).text,
        hf_owner_id(ship));
    struct stat checked;
    if (remote && stat(stamp.text, &checked) == 0 &&
        hf_wall_ms() - (uint64_t)checked.st_mtime * 1000 < REMOTE_CHECK_MS)
        return 0;
    __attribute__((cleanup(release))) struct hf_ownership found = {.restore = restore.text};
    r = judge(ship, hf_repo_fetch, &found);
    if (r < 0)
        return r;
    /* Retention must also run when the repository is full. */
    if (record(ship, &found) < 0)
        return !remote || hf_json_is(found.owner, "cluster_id", hf_owner_id(ship)) ? 0 : -EIO;
    int fd = remote ? open(stamp.text, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600) : -1;
    hf_ship_close(&fd);
    return 0;
}

int hf_owner_take_over(struct hf_ship *ship)
{
    struct hf_ship_path restore = restore_of(ship);
    __attribute__((cleanup(release))) struct hf_ownership found = {.restore = restore.text};
    int r = load(ship, hf_repo_fetch, ship->user, ship->home, &found);
    if (r < 0)
        return r;
    if (!hf_owner_admits(ship->order, &found))
        (void)json_object_del(found.writers, "restores");
    return record(ship, &found);
}

int hf_owner_check_cluster(struct hf_ship *ship, const char *home)
{
    json_auto_t *writer = hf_repo_fetch(NULL, hf_ship_path("%s/" HF_OWNER_OF_CLUSTER, home).text);
    if (!writer && errno == EREMOTEIO)
        return hf_ship_fail(ship, "cannot read %s: %s", home, hf_repo_strerror(errno));
    const char *instance = hf_json_text(writer, "instance");
    if (!hf_owner_id(ship)[0] || !hf_name_is(instance) || strcmp(instance, ship->name) == 0 ||
        hf_json_is(writer, "cluster_id", hf_owner_id(ship)))
        return 0;
    /* The order's other site is that of a different instance. */
    json_auto_t *order = json_pack("{s:s, s:O*}", "cluster_id", hf_owner_id(ship), "addresses",
                                   json_object_get(ship->order, "addresses"));
    __attribute__((cleanup(release))) struct hf_ownership found = {.restore = ""};
    int r = load(ship, hf_repo_fetch, NULL, hf_ship_path("%s/%s", home, instance).text, &found);
    if (r < 0 || hf_owner_admits(order, &found))
        return r;
    return hf_ship_fail(ship,
                        "%s belongs to another cluster, which archives %s. Give this cluster its "
                        "own name or backup.repository",
                        home, instance);
}
