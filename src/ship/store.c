/*
 * store.c - what stands in the folder, and the jobs record and list.
 *
 *   FOLDER/CLUSTER/holdfast.marks/NAME.json      root's; everybody may read
 *   FOLDER/CLUSTER/holdfast.drill                the last drill
 *   FOLDER/CLUSTER/INSTANCE/log/FILE             the engine's user's; see driver/ship/archive.h
 *   FOLDER/CLUSTER/INSTANCE/base/TIME/           with holdfast.json; see driver/ship/base.h
 *   FOLDER/CLUSTER/INSTANCE/config/TIME.json     the server's configuration files
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "base/name.h"
#include "base/theirs.h"
#include "daemon/words/orders.h"
#include "driver/engines/kind.h"
#include "driver/process/process.h"
#include "ship/jobs.h"

#define RESTORING "restoring"
#define FAULT "." /* among the instances' names: why the repository could not be read */

void hf_job_say(const json_t *line)
{
    (void)json_dumpf(line, stdout, JSON_COMPACT);
    (void)putchar('\n');
    (void)fflush(stdout);
}

const struct hf_shipper *hf_store_shipper(struct hf_ship *ship)
{
    const char *type = hf_json_text(ship->order, "type");
    const struct hf_engine_driver *driver = hf_engine_driver_find(type);
    if (!driver || !driver->shipper)
        (void)hf_ship_fail(ship, "this version of Holdfast cannot restore engine type '%s'", type);
    return driver ? driver->shipper : NULL;
}

bool hf_store_has_bases(const struct hf_ship *ship)
{
    return !hf_json_text(ship->order, "unpack")[0];
}

json_t *hf_store_history(const json_t *point)
{
    return json_sprintf("%lld %s", (long long)hf_json_int(point, "line"),
                        hf_json_text(point, "layout"));
}

struct hf_ship_path hf_store_identity(const json_t *point)
{
    const char *layout = hf_json_text(point, "layout");
    return hf_ship_path("%.*s", (int)strcspn(layout, " "), layout);
}

int hf_store_fail(struct hf_ship *ship, const char *path)
{
    if (errno == EACCES)
        return hf_ship_fail(
            ship,
            "user %s cannot access %s: %s. If the backups were copied, run `chown -R "
            "%s: %s`, and check the modes of the parent directories",
            ship->user, path, strerror(errno), ship->user, ship->home);
    return hf_ship_fail(ship, "%s: %s", path,
                        errno == ESRCH ? "the account in engine.user does not exist on this node"
                                       : hf_repo_strerror(errno));
}

int hf_store_make(struct hf_ship *ship, const char *path, mode_t mode)
{
    if (hf_ship_is_remote(path))
        return 0;
    if (mkdir(path, mode) < 0)
        return errno == EEXIST ? 0
                               : hf_ship_fail(ship, "%s: %s%s", path, strerror(errno),
                                              errno == EACCES && geteuid() == 0
                                                  ? " (NFS: export it with no_root_squash)"
                                                  : "");
    (void)hf_durable_file_sync(AT_FDCWD, hf_ship_path("%s/..", path).text);
    return 0;
}

/* errno is EKEYREJECTED for a refused restore point. */
static json_t *read_mark(const struct hf_ship *ship, const char *home, const char *file)
{
    struct hf_ship_path path = hf_ship_path("%s/" HF_SHIP_MARKS "/%s", home, file);
    json_auto_t *mark = hf_repo_read(NULL, path.text);
    if (!mark)
        return NULL;
    json_auto_t *stored = json_deep_copy(mark);
    bool sound = json_object_size(json_object_get(mark, "instances")) > 0 &&
                 hf_mark_name_is(hf_json_text(mark, "name")) &&
                 strcmp(hf_ship_path("%s.json", hf_json_text(mark, "name")).text, file) == 0;
    const char *name;
    json_t *cut;
    json_object_foreach(json_object_get(mark, "instances"), name, cut)
    {
        sound &= hf_name_is(name) && hf_json_int(cut, "position") > 0;
        (void)json_object_set(cut, "marked_ms", json_object_get(mark, "time_ms"));
    }
    int trust = sound ? hf_authenticity_mark(ship, home, path.text, stored) : -EBADMSG;
    if (trust <= HF_TRUST_REFUSED) {
        errno = trust < 0 ? -trust : EKEYREJECTED;
        return NULL;
    }
    hf_ship_set_number(mark, "trust", (uint64_t)trust);
    return json_incref(mark);
}

json_t *hf_store_mark(struct hf_ship *ship, const char *name)
{
    json_t *mark = hf_mark_name_is(name)
                       ? read_mark(ship, ship->home, hf_ship_path("%s.json", name).text)
                       : (errno = ENOENT, NULL);
    if (!mark && errno == EKEYREJECTED)
        (void)hf_ship_fail(ship,
                           "%s/" HF_SHIP_MARKS "/%s.json " HF_AUTH_REFUSED
                           ". Restore to a time or to `latest` instead",
                           ship->home, name);
    else if (!mark && errno != ENOENT)
        (void)hf_ship_fail(ship, "%s/" HF_SHIP_MARKS "/%s.json cannot be read: %s", ship->home,
                           name,
                           errno == EBADMSG ? "the file is damaged" : hf_repo_strerror(errno));
    else if (!mark && hf_ship_mounted(ship->folder, &ship->error) == 0)
        (void)hf_ship_fail(ship,
                           "restore point %s does not exist in %s; list restore points with "
                           "`holdfast restore-points`, or restore to a time or to `latest`",
                           name, ship->home);
    return mark;
}

/* Base backups are numbered since version 0.2, so their order does not depend on the clock. */
static bool is_later(const json_t *a, const json_t *b)
{
    const char *key = hf_json_int(a, "number") != hf_json_int(b, "number") ? "number" : "time_ms";
    return hf_json_int(a, key) > hf_json_int(b, key);
}

static void insert_by_time(json_t *list, json_t *one)
{
    size_t at = json_array_size(list);
    while (at > 0 && is_later(json_array_get(list, at - 1), one))
        at--;
    (void)json_array_insert_new(list, at, one);
}

int hf_store_make_home(struct hf_ship *ship)
{
    struct hf_process_user user;
    struct stat found;
    if (hf_ship_is_remote(ship->home))
        return 0;
    int r = hf_ship_mounted(ship->folder, &ship->error);
    if (r < 0 || (r = hf_store_make(ship, hf_json_text(ship->order, "cluster_home"), 0755)) < 0 ||
        (r = hf_store_make(ship, ship->home, 0700)) < 0)
        return r;
    if ((r = hf_process_find_user(ship->user, &user)) < 0 ||
        (lstat(ship->home, &found) == 0 && found.st_uid == 0 &&
         (r = lchown(ship->home, user.uid, user.gid) < 0 ? -errno : 0) < 0))
        return hf_ship_fail(ship, "cannot change the owner of %s to %s: %s", ship->home, ship->user,
                            strerror(-r));
    return 0;
}

json_t *hf_store_marks(struct hf_ship *ship, const char *home, json_t *unread)
{
    struct hf_ship_path folder = hf_ship_path("%s/" HF_SHIP_MARKS, home);
    json_auto_t *names = hf_repo_names(NULL, folder.text), *marks = NULL;
    if (!names && errno != ENOENT) {
        (void)hf_ship_fail(ship, "%s: %s", folder.text, hf_repo_strerror(errno));
        return NULL;
    }
    marks = json_array();
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *file = json_string_value(json_array_get(names, n));
        json_t *mark = read_mark(ship, home, file);
        if (mark) {
            insert_by_time(marks, mark);
        } else if (errno == EREMOTEIO) {
            (void)hf_ship_fail(ship, "%s: %s", folder.text, hf_repo_strerror(errno));
            return NULL;
        } else if (errno != ENOENT && unread) {
            hf_ship_add(unread, "%s/%s", folder.text, file);
        } else if (errno != ENOENT && errno != EKEYREJECTED) {
            (void)hf_ship_fail(ship, "cannot read restore point file %s/%s; repair or remove it",
                               folder.text, file);
            return NULL;
        }
    }
    return json_incref(marks);
}

json_t *hf_store_bases(struct hf_ship *ship)
{
    struct hf_ship_path folder = hf_ship_path("%s/base", ship->home);
    json_auto_t *names = hf_repo_names(ship->user, folder.text);
    if (!names && errno != ENOENT) {
        (void)hf_store_fail(ship, folder.text);
        return NULL;
    }
    json_t *bases = json_array();
    for (size_t n = 0; n < json_array_size(names); n++) {
        struct hf_ship_path path =
            hf_ship_path("%s/%s", folder.text, json_string_value(json_array_get(names, n)));
        json_t *base = hf_base_describe(ship, path.text);
        if (base) {
            insert_by_time(bases, base);
        } else if (errno != ENOENT && errno != ENOTDIR && errno != EBADMSG) {
            (void)hf_store_fail(ship, path.text);
            json_decref(bases);
            return NULL;
        }
    }
    return bases;
}

int hf_store_lock(const struct hf_ship *ship, bool exclusive)
{
    int fd = hf_theirs_open(ship->user, hf_ship_path("%s/.lock", ship->home).text,
                            O_CREAT | (exclusive ? O_RDWR : O_RDONLY), 0600);
    if (fd < 0)
        return -errno;
    if (flock(fd, LOCK_NB | (exclusive ? LOCK_EX : LOCK_SH)) == 0)
        return fd;
    int r = -errno;
    (void)close(fd);
    return r;
}

struct hf_ship_path hf_store_mark_restore(const struct hf_ship *ship)
{
    struct hf_ship_path directory = hf_ship_path("%s/" RESTORING, ship->home);
    struct hf_ship_path name = hf_ship_path("%" PRIu64 "-%d", hf_wall_ms(), (int)getpid());
    json_auto_t *empty = json_object();
    return hf_repo_write(empty, directory.text, name.text, true, NULL) == 0
               ? hf_ship_path("%s/%s", directory.text, name.text)
               : (struct hf_ship_path){""};
}

bool hf_store_is_restoring(const struct hf_ship *ship)
{
    struct hf_ship_path directory = hf_ship_path("%s/" RESTORING, ship->home);
    json_auto_t *names = hf_repo_names(NULL, directory.text);
    for (size_t n = 0; n < json_array_size(names); n++)
        if (strtoull(json_string_value(json_array_get(names, n)), NULL, 10) + HF_SHIP_RESTORE_MS >
            hf_wall_ms())
            return true;
    (void)hf_repo_remove(directory.text, names);
    return false;
}

/* ---- A mark, for people ---- */

/* What is known of each instance while marks are described, the newest first. */
static json_t *known_of(struct hf_ship *ship, json_t *known)
{
    json_t *one = json_object_get(known, ship->name);
    if (one || json_object_set_new(known, ship->name, json_object()) < 0)
        return one;
    one = json_object_get(known, ship->name);
    if (json_object_set_new(one, "bases", hf_store_bases(ship)) < 0 &&
        hf_ship_is_remote(ship->home))
        hf_ship_set_text(known, FAULT, ship->error.text);
    return one;
}

/* A store behind commands is not asked: log is shipped in order, so a later mark tells. */
static json_t *is_shipped(const struct hf_ship *ship, enum hf_log_state log, const json_t *cut,
                          json_t *known)
{
    if (!ship->by_commands)
        return json_boolean(log == HF_LOG_COMPLETE);
    if (hf_json_bool(cut, "shipped"))
        (void)json_object_set(known, "line", json_object_get(cut, "line"));
    return json_equal(json_object_get(known, "line"), json_object_get(cut, "line")) ? json_true()
                                                                                    : json_null();
}

static json_t *last_cells(const json_t *rows)
{
    json_t *list = json_array();
    for (size_t r = 0; r < json_array_size(rows); r++)
        hf_ship_add(list, "%s",
                    hf_ship_cell(rows, r, json_array_size(json_array_get(rows, r)) - 1));
    return list;
}

static json_t *describe_cut(const json_t *cluster, const char *name, const json_t *cut, json_t *all)
{
    struct hf_ship ship;
    json_auto_t *order = hf_order_marked(cluster, name, cut);
    hf_ship_init(&ship, order);
    const struct hf_shipper *shipper = hf_store_shipper(&ship);
    json_t *known = known_of(&ship, all), *lines = json_array();
    bool own = hf_store_has_bases(&ship);
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_verifier_init(&verifier, &ship, HF_VERIFY_QUICK);
    const json_t *base =
        own ? hf_verify_base_for(&verifier, json_object_get(known, "bases"), cut) : NULL;
    enum hf_log_state log = hf_verify_log(&verifier, base, cut);
    struct hf_ship_path file = verifier.file;
    const char *damaged =
        log == HF_LOG_DAMAGED ? file.text : json_string_value(json_object_get(base, "damaged"));
    bool missing =
        damaged && hf_repo_stat(ship.user, damaged, &(struct stat){0}) < 0 && errno == ENOENT;
    json_t *shipped =
        hf_backlog_blocks(&ship, base, cut) ? json_false() : is_shipped(&ship, log, cut, known);
    if (shipper && !own)
        hf_ship_add(lines, "# restore a base backup taken before the restore point: %s",
                    hf_json_text(order, "unpack"));
    if (shipper && (base || !own))
        shipper->by_hand(&ship, cut, base, lines);
    bool authenticated = hf_json_int(base, "trust") == HF_TRUST_FULL && !verifier.older.text[0];
    bool lacks_key = base && hf_access_encrypts() && hf_verify_keys(&verifier, base, cut) < 0;
    return json_pack("{s:s, s:o, s:o, s:o, s:I, s:o, s:s?, s:o, s:o, s:s?, s:b, s:O, s:o*, s:o*}",
                     "name", name, "type", hf_ship_string(hf_json_text(cut, "type")), "at",
                     hf_ship_string(hf_json_text(cut, "at")), "file",
                     hf_ship_string(hf_json_text(cut, "file")), "frozen_ms",
                     (json_int_t)hf_json_int(cut, "frozen_ms"), "shipped", shipped, "base",
                     !own   ? "backup.unpack"
                     : base ? hf_json_text(base, "path")
                            : NULL,
                     "prepared", last_cells(json_object_get(cut, "prepared")), "by_hand", lines,
                     "damaged", damaged, "missing", missing, "restorable",
                     damaged || (own && !base) ? json_false() : shipped, "authenticated",
                     hf_access_encrypts() && !ship.by_commands ? json_boolean(authenticated) : NULL,
                     "key_missing", lacks_key ? json_true() : NULL);
}

bool hf_store_restorable(const json_t *cluster, const char *name, const json_t *cut, json_t *known)
{
    json_auto_t *described = describe_cut(cluster, name, cut, known);
    return hf_json_bool(described, "restorable");
}

static json_t *describe(const json_t *cluster, json_t *mark, json_t *known)
{
    json_t *json = json_copy(mark), *list = json_array(), *cut;
    const char *name;
    json_object_foreach(json_object_get(mark, "instances"), name, cut)
    {
        json_t *one = describe_cut(cluster, name, cut, known);
        if (json_object_get(mark, "trust") && hf_json_int(mark, "trust") != HF_TRUST_FULL)
            (void)json_object_set(one, "authenticated", json_false());
        if (hf_json_int(mark, "trust") == HF_TRUST_NO_KEY)
            (void)json_object_set(one, "key_missing", json_true());
        /* Not in describe_cut, because retention must keep what another node can restore. */
        if (hf_json_bool(one, "key_missing"))
            (void)json_object_set(one, "restorable", json_false());
        (void)json_array_append_new(list, one);
    }
    (void)json_object_del(json, "mac");
    (void)json_object_del(json, "trust");
    (void)json_object_set_new(json, "instances", list);
    return json;
}

int hf_job_list(struct hf_ship *ship, json_t *ret)
{
    const char *name = hf_json_text(ship->order, "mark");
    json_auto_t *known = json_object(), *marks = NULL, *unread = json_array(), *list = json_array();
    if (name[0])
        marks = json_pack("[o]", hf_store_mark(ship, name));
    else if ((marks = hf_store_marks(ship, ship->home, unread)) && !json_array_size(marks) &&
             hf_ship_mounted(ship->folder, &ship->error) < 0)
        return -ENODEV;
    if (!marks)
        return -EIO;
    for (size_t m = json_array_size(marks);
         m-- > 0 && (json_int_t)json_array_size(list) < hf_json_int(ship->order, "count");)
        (void)json_array_append_new(list, describe(ship->order, json_array_get(marks, m), known));
    if (json_object_get(known, FAULT))
        return hf_ship_fail(ship, "%s", hf_json_text(known, FAULT));
    return json_object_update_new(ret,
                                  json_pack("{s:O, s:I, s:O}", "marks", list, "total",
                                            (json_int_t)json_array_size(marks), "unread", unread));
}

/* Another node has shipped what this one must see: that shows that the folder is one. */
static int check_restorable(struct hf_ship *ship, const json_t *described)
{
    const json_t *list = json_object_get(described, "instances");
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        const char *name = hf_json_text(one, "name");
        if (hf_json_text(one, "damaged")[0])
            return hf_ship_fail(
                ship,
                "%s: the backup file %s is missing or damaged. Check that all nodes use the same "
                "repository, and run `holdfast backup` to take a new base backup",
                name, hf_json_text(one, "damaged"));
        if (!hf_json_text(one, "base")[0])
            return hf_ship_fail(
                ship,
                "%s: there is no base backup yet, or none since the last promotion or new "
                "tablespace; try again when `holdfast status` shows a new one",
                name);
    }
    return 0;
}

int hf_job_record(struct hf_ship *ship, json_t *ret)
{
    json_t *mark = json_object_get(ship->order, "mark");
    const char *name = hf_json_text(mark, "name");
    struct hf_ship_path folder = hf_ship_path("%s/" HF_SHIP_MARKS, ship->home);
    int r = hf_ship_mounted(ship->folder, &ship->error);
    if (r < 0 || (r = hf_store_make(ship, ship->home, 0755)) < 0 ||
        (r = hf_store_make(ship, folder.text, 0755)) < 0)
        return r;
    json_auto_t *known = json_object(), *described = describe(ship->order, mark, known);
    if (json_object_get(known, FAULT))
        return hf_ship_fail(ship, "%s", hf_json_text(known, FAULT));
    if ((r = check_restorable(ship, described)) < 0)
        return r;
    (void)json_object_set(mark, "cluster_id", json_object_get(ship->order, "cluster_id"));
    r = hf_auth_write(mark, folder.text, hf_ship_path("%s.json", name).text, false, &ship->error);
    if (r == -EEXIST)
        return hf_ship_fail(ship, "restore point %s already exists; choose another name", name);
    return r < 0 ? r : json_object_update(ret, described);
}
