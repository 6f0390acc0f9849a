/*
 * restore.c - the instances of a mark, rebuilt side by side: INTO/INSTANCE/{data, log, start}.
 *
 * Happy path: all that can be known before is looked at before: the folder is empty and on no
 * instance's disk, base backups and log files are there, the room will do. Then a process for each
 * instance, in which no instance's disk is mounted, so that not even a path in the log leads to an
 * original; it becomes the engine's user, restores, asks, and stops the server.
 * Failure modes: what failed stays as it is, to be looked at; the others are finished.
 */
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <time.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/size.h"
#include "base/theirs.h"
#include "daemon/words/orders.h"
#include "driver/process/process.h"
#include "ship/jobs.h"

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+"
#define SOCKET_FOLDER_MAX 90u             /* a socket's path has 107 bytes */
#define SPARE_BYTES (UINT64_C(128) << 20) /* of each: what a server makes at its start */
#define LOCK_WAIT_MS 60000u
#define LOCK_POLL_MS 100u
#define NOT_LOCKED                                                                                 \
    "warning: cannot lock the backups, so expired backups may be deleted during this restore"

/* ---- Before anything is written. A task has "order", "cut", "base", "into", "port", "bytes". ----
 */

/* Suspends retention. The restore proceeds without the lock if necessary: the directory may be
 * read-only, or the file server may still hold the lock of a node that was lost. */
static void lock_backups(const struct hf_ship *ship, json_t *task)
{
    uint64_t until_ms = hf_monotonic_ms() + LOCK_WAIT_MS;
    int lock;
    while ((lock = hf_store_lock(ship, false)) == -EWOULDBLOCK && hf_monotonic_ms() < until_ms)
        hf_process_sleep(hf_monotonic_ms() + LOCK_POLL_MS);
    if (lock >= 0)
        hf_ship_set_number(task, "lock", (uint64_t)lock);
    else
        hf_restore_say(ship, NOT_LOCKED);
}

/* The newest base backup stays for at least shipping.keep. */
static void mark_restore(const struct hf_ship *ship, bool newest, json_t *task)
{
    if (hf_json_bool(ship->order, "dry_run") ||
        (newest && hf_json_uint(ship->order, "keep_ms") >= HF_SHIP_RESTORE_MS))
        return;
    hf_ship_set_text(task, "marker", hf_store_mark_restore(ship).text);
    if (!hf_json_text(task, "marker")[0])
        hf_restore_say(ship, NOT_LOCKED);
}

static void free_tasks(json_t **tasks)
{
    for (size_t t = 0; t < json_array_size(*tasks); t++)
        if (json_object_get(json_array_get(*tasks, t), "lock"))
            (void)close((int)hf_json_int(json_array_get(*tasks, t), "lock"));
        else if (hf_json_text(json_array_get(*tasks, t), "marker")[0])
            (void)hf_repo_unlink(hf_json_text(json_array_get(*tasks, t), "marker"));
    json_decref(*tasks);
}

/* older: a log file without a tag, or "". */
static void collect_warnings(const struct hf_ship *ship, json_t *task, const json_t *bases,
                             const json_t *base, const char *older)
{
    json_t *warnings = json_array();
    struct hf_ship warned = *ship;
    warned.warnings = warnings;
    if (json_object_get(base, "corrupt"))
        hf_ship_warn(&warned, "base-corrupt",
                     "the database had corrupt pages in %s when this base backup was taken. Check "
                     "those tables.",
                     hf_json_text(base, "corrupt"));
    if (json_object_get(task, "older_mark"))
        hf_auth_warn(&warned, hf_json_text(task, "older_mark"));
    if (hf_json_int(base, "trust") == HF_TRUST_OLDER)
        hf_auth_warn(&warned, hf_json_text(base, "path"));
    if (older[0])
        hf_auth_warn(&warned, older);
    if (base)
        hf_authenticity_warn_former_key(&warned, bases, base, json_object_get(task, "cut"));
    hf_authenticity_warn_refused(&warned);
    /* Last, because those of a forged cut could otherwise stand in for the ones above. */
    (void)json_array_extend(warnings, json_object_get(json_object_get(task, "cut"), "warnings"));
    (void)json_object_set_new(task, "warnings", warnings);
}

static int plan_one(struct hf_ship *ship, json_t *task)
{
    json_t *cut = json_object_get(task, "cut");
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    struct hf_process_user user;
    if (!shipper)
        return -ENOTSUP;
    if (hf_process_find_user(ship->user, &user) < 0)
        return hf_ship_fail(
            ship, "user %s does not exist on this node; install the database server", ship->user);
    if (ship->by_commands && !hf_json_text(ship->order, "fetch")[0])
        return hf_ship_fail(
            ship, "the log was archived with `backup: commands`, but backup.fetch is not set");
    if (!hf_store_has_bases(ship)) {
        collect_warnings(ship, task, NULL, NULL, "");
        return 0;
    }
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_verifier_init(&verifier, ship,
                     hf_json_bool(ship->order, "quick") ? HF_VERIFY_QUICK : HF_VERIFY_RESTORE);
    bool remote = hf_ship_is_remote(ship->home);
    bool again = json_object_get(task, "base");
    verifier.lazy = remote && !again && !hf_json_bool(ship->order, "dry_run");
    if (!remote)
        lock_backups(ship, task);
    hf_restore_say(ship, "verifying the backup");
    json_auto_t *bases = hf_store_bases(ship);
    const json_t *base = hf_restore_base(&verifier, bases, cut);
    if (!base)
        return bases ? hf_ship_fail(ship, "%s/base has no base backup for this restore point",
                                    ship->home)
                     : -EIO;
    if (json_object_get(base, "damaged"))
        return hf_ship_fail(ship, "the base backup file %s %s", hf_json_text(base, "damaged"),
                            hf_json_text(base, "problem"));
    if (hf_verify_log(&verifier, base, cut) != HF_LOG_COMPLETE)
        return hf_ship_fail(ship, "the archived log file %s %s", verifier.file.text,
                            verifier.problem);
    if (hf_verify_keys(&verifier, base, cut) < 0)
        return -EIO;
    if (remote && !again)
        mark_restore(ship, base == json_array_get(bases, json_array_size(bases) - 1), task);
    /* An in-place restore can see the production directories. A time has been scanned for. */
    if (hf_json_bool(ship->order, "scan_log") && !json_object_get(ship->order, "target_ms") &&
        hf_restore_scan(ship, base, cut) < 0)
        return -EIO;
    hf_ship_set_text(task, "base", hf_json_text(base, "path"));
    collect_warnings(ship, task, bases, base, verifier.older.text);
    hf_ship_set_number(task, "log_bytes", verifier.log_bytes);
    hf_ship_set_number(task, "bytes", verifier.log_bytes + hf_json_uint(base, "bytes"));
    return 0;
}

static int plan(struct hf_ship *ship, json_t *mark, const char *into, json_t *tasks)
{
    const json_t *only = json_object_get(ship->order, "only");
    json_t *cuts = json_object_get(mark, "instances"), *cut;
    json_int_t port = hf_json_int(ship->order, "port");
    const char *name;
    struct hf_error cause;
    struct hf_ship_path path =
        hf_ship_path("%s/" HF_SHIP_MARKS "/%s.json", ship->home, hf_json_text(mark, "name"));
    if (hf_json_int(mark, "trust") == HF_TRUST_NO_KEY &&
        hf_access_check_key(hf_auth_key_of(mark).text, &cause) < 0)
        return hf_ship_fail(ship, "the backup of %s %s", path.text, cause.text);
    for (size_t n = 0; (name = json_string_value(json_array_get(only, n))) != NULL; n++) {
        const char *why = hf_json_text(json_object_get(mark, "left_out"), name);
        if (!json_object_get(cuts, name))
            return hf_ship_fail(ship, "%s is not part of the restore point%s%s", name,
                                why[0] ? ": " : "", why);
    }
    json_object_foreach(cuts, name, cut)
    {
        if (only && !hf_json_contains(only, name))
            continue;
        struct hf_ship one;
        json_t *task = json_pack("{s:o, s:O, s:o, s:I}", "order",
                                 hf_order_marked(ship->order, name, cut), "cut", cut, "into",
                                 json_sprintf("%s/%s", into, name), "port", port ? port++ : 0);
        (void)json_array_append_new(tasks, task);
        if (hf_json_int(mark, "trust") == HF_TRUST_OLDER)
            hf_ship_set_text(task, "older_mark", path.text);
        hf_ship_init(&one, json_object_get(task, "order"));
        if (strlen(hf_json_text(task, "into")) > SOCKET_FOLDER_MAX)
            return hf_ship_fail(
                ship, "the path %s/%s is too long for a Unix socket; choose a shorter one", into,
                name);
        if (plan_one(&one, task) < 0)
            return hf_ship_fail(ship, "%s: %s", name, one.error.text);
    }
    return 0;
}

static bool is_below(const char *path, const char *folder)
{
    char real[PATH_MAX];
    const char *above = realpath(folder, real) ? real : folder;
    size_t length = strlen(above);
    return length && strncmp(path, above, length) == 0 && (!path[length] || path[length] == '/');
}

/* Its real path; it need not be there, the folder above must. */
static int find_scratch(struct hf_ship *ship, const char *given, char ret[PATH_MAX])
{
    const json_t *mounts = json_object_get(ship->order, "mounts");
    struct hf_ship_path above = hf_ship_path("%s%s", given[0] == '/' ? "/" : "./", given);
    char real[PATH_MAX];
    for (size_t n = strlen(above.text); n > 1 && above.text[n - 1] == '/'; n--)
        above.text[n - 1] = '\0';
    if (!realpath(given, ret)) {
        char *slash = strrchr(above.text, '/');
        if (slash)
            *slash = '\0';
        if (errno != ENOENT || !slash || !realpath(above.text[0] ? above.text : "/", real))
            return hf_ship_fail(ship, "%s: %s", given, strerror(errno));
        memcpy(ret, hf_ship_path("%s/%s", real[1] ? real : "", slash + 1).text, PATH_MAX);
    }
    if (ret[strspn(ret, PLAIN)])
        return hf_ship_fail(ship, "invalid path %s: use only letters, digits and / . _ - +", ret);
    for (size_t m = 0; m < json_array_size(mounts); m++)
        if (is_below(ret, json_string_value(json_array_get(mounts, m))))
            return hf_ship_fail(ship, "%s is on an instance's disk; restore to a spare disk", ret);
    return is_below(ret, ship->home)
               ? hf_ship_fail(ship, "%s is inside the backup directory; restore to a spare disk",
                              ret)
               : 0;
}

static int make_scratch(struct hf_ship *ship, const char *into, const json_t *tasks)
{
    struct hf_file_room room;
    uint64_t bytes = 0;
    bool made = mkdir(into, 0755) == 0;
    json_auto_t *there = made || errno == EEXIST ? hf_ship_names(NULL, into) : NULL;
    if (!there)
        return hf_ship_fail(
            ship, "%s: %s", into,
            errno == ENOENT
                ? "the parent directory does not exist; create it, or mount the spare disk"
                : strerror(errno));
    if (json_array_size(there) > hf_json_contains(there, "lost+found"))
        return hf_ship_fail(ship, "%s is not empty; restore to a new or empty directory", into);
    for (size_t t = 0; t < json_array_size(tasks); t++)
        bytes += hf_json_uint(json_array_get(tasks, t), "bytes") + SPARE_BYTES;
    if (hf_file_room(into, &room) < 0 || room.free >= bytes)
        return 0;
    if (made)
        (void)rmdir(into);
    return hf_ship_fail(ship, "not enough space: %s has %s free, but about %s are needed", into,
                        hf_size((double)room.free).text, hf_size((double)bytes).text);
}

/* ---- In an instance's own process ---- */

static int move_in(struct hf_ship *ship)
{
    const json_t *mounts = json_object_get(ship->order, "mounts");
    struct hf_process_user user;
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return hf_ship_fail(ship, "cannot isolate the restore from the production disks: %s",
                            strerror(errno));
    for (size_t m = 0; m < json_array_size(mounts); m++)
        while (umount2(json_string_value(json_array_get(mounts, m)), MNT_DETACH) == 0)
            continue;
    if (hf_process_find_user(ship->user, &user) < 0 || mkdir(ship->into, 0700) < 0 ||
        lchown(ship->into, user.uid, user.gid) < 0)
        return hf_ship_fail(ship, "%s: %s", ship->into, strerror(errno));
    int r = hf_ship_become(ship);
    (void)umask(0077);
    if (r == 0 && mkdir(hf_ship_path("%s/data", ship->into).text, 0700) < 0)
        return hf_ship_fail(ship, "user %s cannot write to %s: %s", ship->user, ship->into,
                            strerror(errno));
    return r;
}

static int unpack(struct hf_ship *ship, const struct hf_shipper *shipper, const json_t *task)
{
    char when[40];
    struct tm at;
    if (json_object_get(ship->order, "staged_base"))
        return hf_json_is(ship->order, "staged_base", hf_json_text(task, "base"))
                   ? 0
                   : hf_ship_fail(ship, "the target needs another base backup now");
    if (hf_store_has_bases(ship))
        return shipper->unpack(ship, hf_json_text(task, "base"));
    (void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S+00",
                   gmtime_r(&(time_t){(time_t)(hf_json_int(task, "time_ms") / 1000)}, &at));
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    return hf_ship_shell(ship, "unpack", ship->into,
                         (const char *[]){"d", data.text, "t", when, "l",
                                          hf_json_text(json_object_get(task, "cut"), "at"), NULL});
}

/* Checks an external base backup, and reports what could not be verified. */
static int finish_verification(struct hf_ship *ship, const json_t *task)
{
    const json_t *cut = json_object_get(task, "cut");
    const char *limit = NULL;
    if (!hf_store_has_bases(ship) && hf_store_shipper(ship)->verify_external(ship, &limit) < 0)
        return hf_ship_fail(ship, "the base backup from backup.unpack failed verification: %s",
                            ship->error.text);
    if (limit)
        hf_ship_warn(ship, "base-unverified",
                     "cannot fully verify the base backup from backup.unpack: %s. "
                     "Verify it with your backup tool.",
                     limit);
    if (json_object_get(cut, "marked_ms") && !hf_json_text(cut, "fingerprint")[0])
        hf_ship_warn(ship, "log-unverified",
                     "this restore point has no checksum of its last log file, so a file that was "
                     "replaced in the archive cannot be detected. Check the restored data.");
    return 0;
}

static int list_names(struct hf_ship *ship, const struct hf_shipper *shipper, const char *statement,
                      const char *key, json_t *ret)
{
    json_auto_t *rows = json_array(), *names = json_array();
    int r = shipper->query(ship, statement, rows);
    for (size_t n = 0; n < json_array_size(rows); n++)
        hf_ship_add(names, "%s",
                    hf_ship_cell(rows, n, json_array_size(json_array_get(rows, n)) - 1));
    (void)json_object_set(ret, key, names);
    return r;
}

/* "INSTANCE:STATEMENT", "INSTANCE/DATABASE:STATEMENT", or a statement for all. A question that
 * fails leaves the restore as good as it is. */
static void ask(struct hf_ship *ship, const struct hf_shipper *shipper, const json_t *names,
                const char *query, json_t *answers)
{
    const char *colon = strchr(query, ':');
    struct hf_ship_path name = hf_ship_path("%.*s", colon ? (int)(colon - query) : 0, query);
    char *database = strchr(name.text, '/');
    if (database)
        *database++ = '\0';
    bool aimed = colon && json_object_get(names, name.text);
    if (aimed && strcmp(name.text, ship->name) != 0)
        return;
    json_t *rows = json_array();
    json_t *answer =
        json_pack("{s:o, s:o}", "query", hf_ship_string(aimed ? colon + 1 : query), "rows", rows);
    if (shipper->reach(ship, 0, aimed ? database : NULL) < 0 ||
        shipper->query(ship, aimed ? colon + 1 : query, rows) < 0)
        hf_ship_set_text(answer, "fault", ship->error.text);
    (void)json_array_append_new(answers, answer);
}

static int write_start(struct hf_ship *ship, json_t *argv)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_ship_path path = hf_ship_path("%s/start", ship->into);
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text,
                   "#!/bin/sh\n"
                   "# Starts the restored server. Run as user %s.\n"
                   "exec",
                   ship->user);
    for (size_t a = 0; a < json_array_size(argv); a++) {
        hf_strbuf_add(&text, a ? " \\\n  " : " ");
        hf_ship_quote(json_string_value(json_array_get(argv, a)), &text);
    }
    json_decref(argv);
    int fd = open(path.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0700);
    int r = fd < 0 || dprintf(fd, "%s \"$@\"\n", text.data) < 0
                ? hf_ship_fail(ship, "%s: %s", path.text, strerror(errno))
                : 0;
    if (fd >= 0)
        (void)close(fd);
    return r;
}

static int stop(struct hf_ship *ship, const struct hf_shipper *shipper)
{
    pid_t server = ship->server;
    ship->server = 0;
    return server && kill(server, shipper->stop_signal) == 0 ? hf_ship_wait(server) : 0;
}

static void begin_stage(const struct hf_ship *ship, const char *what, uint64_t bytes,
                        const char *directory)
{
    hf_restore_say(ship, what);
    hf_ship_stage(what, bytes, directory);
}

static int restore_one(struct hf_ship *ship, const json_t *task, const json_t *mark, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    const json_t *cut = json_object_get(task, "cut");
    const json_t *queries = json_object_get(ship->order, "queries");
    unsigned port = (unsigned)hf_json_int(task, "port");
    bool stages = hf_json_bool(ship->order, "stages");
    json_t *answers = json_array();
    (void)json_object_set_new(ret, "answers", answers);
    ship->warnings = json_array();
    (void)json_object_set_new(ret, "warnings", ship->warnings);
    (void)json_array_extend(ship->warnings, json_object_get(task, "warnings"));
    __attribute__((cleanup(hf_ship_monitor_stop))) struct hf_ship_monitor monitor = {
        .report = hf_restore_report, .user = ship};
    hf_ship_monitor_start(&monitor);
    begin_stage(ship, "unpacking the base backup",
                hf_json_uint(task, "bytes") - hf_json_uint(task, "log_bytes"), ship->into);
    (void)hf_repo_wait_for_store(true);
    int r = unpack(ship, shipper, task);
    if (r < 0 || (r = finish_verification(ship, task)) < 0)
        return r;
    begin_stage(ship, "replaying the archived log", 0, NULL);
    if ((r = shipper->recover(ship, cut)) == 0 && !stages &&
        (r = list_names(ship, shipper, shipper->databases, "databases", ret)) == 0)
        r = list_names(ship, shipper, shipper->prepared, "prepared", ret);
    for (size_t q = 0; r == 0 && q < json_array_size(queries); q++)
        ask(ship, shipper, json_object_get(mark, "instances"),
            json_string_value(json_array_get(queries, q)), answers);
    if (stop(ship, shipper) != 0 && r == 0)
        return hf_ship_server_failed(ship);
    if (stages)
        return r;
    /* After the recovery, which a faulty edit of these files must not prevent. */
    bool latest = hf_json_int(ship->order, "target_ms") == HF_SHIP_LATEST;
    if (r == 0 && hf_store_has_bases(ship))
        r = hf_config_files_restore(ship, hf_json_text(task, "base"),
                                    latest ? HF_SHIP_LATEST : hf_json_uint(task, "time_ms"));
    if (r == 0)
        r = hf_owner_mark_restored(ship, hf_ship_path("%s/data", ship->into).text,
                                   hf_json_uint(task, "time_ms"));
    if (r < 0 || (r = write_start(ship, shipper->command(ship, cut, 0))) < 0 || !port)
        return r;
    if ((r = hf_ship_start_server(ship, shipper->command(ship, cut, port), true)) < 0 ||
        (r = shipper->reach(ship, port, NULL)) < 0)
        return r;
    hf_ship_set_number(ret, "port", port);
    hf_ship_set_number(ret, "pid", (uint64_t)ship->server);
    return 0;
}

/* A restore from a remote repository finds damage only while it downloads. A full verification
 * then records the damage for the next pass, and chooses an older base backup if that helps. */
static int restore_or_fall_back(struct hf_ship *ship, json_t *task, const json_t *mark, json_t *ret)
{
    int r = restore_one(ship, task, mark, ret);
    if (r == 0 || !ship->saw_damage || !hf_ship_is_remote(ship->home) || !hf_store_has_bases(ship))
        return r;
    json_auto_t *names = hf_ship_names(NULL, ship->into);
    hf_restore_say(ship, ship->error.text);
    if (plan_one(ship, task) < 0)
        return -EIO;
    for (size_t n = 0; n < json_array_size(names); n++)
        (void)hf_ship_remove(
            hf_ship_path("%s/%s", ship->into, json_string_value(json_array_get(names, n))).text);
    (void)mkdir(hf_ship_path("%s/data", ship->into).text, 0700);
    (void)json_object_set(ret, "base", json_object_get(task, "base"));
    return restore_one(ship, task, mark, ret);
}

static int work(void *user, int report)
{
    json_t *const *inputs = user, *task = inputs[0], *mark = inputs[1];
    struct hf_ship ship;
    json_t *result = json_object();
    uint64_t began_ms = hf_monotonic_ms();
    hf_ship_init(&ship, json_object_get(task, "order"));
    ship.into = hf_json_text(task, "into");
    if (move_in(&ship) < 0 || restore_or_fall_back(&ship, task, mark, result) < 0)
        hf_ship_set_text(result, "fault", ship.error.text);
    else if (hf_json_bool(ship.order, "is_test"))
        (void)hf_tested_record(&ship, hf_json_text(task, "base"));
    hf_ship_set_number(result, "took_ms", hf_monotonic_ms() - began_ms);
    hf_repo_drop_prefetched();
    char *text = json_dumps(result, JSON_COMPACT);
    return text && dprintf(report, "%s", text) > 0 ? 0 : 1;
}

/* ---- All of them ---- */

static json_t *collect(const json_t *task)
{
    int report = (int)hf_json_int(task, "report");
    pid_t pid = (pid_t)hf_json_int(task, "pid");
    FILE *file = pid > 0 && hf_ship_wait(pid) == 0 && lseek(report, 0, SEEK_SET) == 0
                     ? fdopen(report, "r")
                     : NULL;
    json_t *result = file ? json_loadf(file, 0, NULL) : NULL;
    if (file)
        (void)fclose(file);
    return result ? result
                  : json_pack("{s:s}", "fault", "the restore process failed or was killed");
}

static json_t *describe(const json_t *task, json_t *result)
{
    const json_t *cut = json_object_get(task, "cut");
    (void)json_object_update_missing_new(
        result,
        json_pack("{s:O?, s:O?, s:O*, s:O*}", "last_commit_ms", json_object_get(cut, "commit_ms"),
                  "bytes", json_object_get(task, "bytes"), "layout", json_object_get(cut, "layout"),
                  "warnings", json_object_get(task, "warnings")));
    (void)json_object_update_missing_new(
        result, json_pack("{s:s, s:s, s:s, s:o, s:s}", "name",
                          hf_json_text(json_object_get(task, "order"), "name"), "user",
                          hf_json_text(json_object_get(task, "order"), "user"), "folder",
                          hf_json_text(task, "into"), "at",
                          hf_ship_string(hf_json_text(json_object_get(task, "cut"), "at")), "base",
                          hf_json_text(task, "base")));
    return result;
}

int hf_restore_into(struct hf_ship *cluster, const char *into, json_t *ret)
{
    struct hf_ship ship;
    json_auto_t *mark = hf_range_target(cluster);
    __attribute__((cleanup(free_tasks))) json_t *tasks = json_array();
    if (!mark || plan(cluster, mark, "", tasks) < 0)
        return hf_authenticity_explain(cluster);
    json_t *task = json_array_get(tasks, 0);
    (void)json_object_set(task, "time_ms", json_object_get(mark, "time_ms"));
    hf_ship_init(&ship, json_object_get(task, "order"));
    ship.into = into;
    int r = restore_one(&ship, task, mark, ret);
    (void)hf_repo_wait_for_store(false);
    if (r < 0)
        return hf_ship_fail(cluster, "%s", ship.error.text);
    for (const char *const *key = HF_ARGV("name", "user", "at", "base"); *key; key++)
        (void)json_object_del(ret, *key);
    (void)json_object_set(describe(task, ret), "bindir", json_object_get(ship.order, "bindir"));
    hf_repo_drop_prefetched();
    (void)json_object_del(ret, "folder");
    (void)unlink(hf_ship_path("%s/start", into).text);
    return 0;
}

int hf_job_restore(struct hf_ship *ship, json_t *ret)
{
    char into[PATH_MAX] = "";
    json_auto_t *mark = hf_range_target(ship);
    __attribute__((cleanup(free_tasks))) json_t *tasks = json_array();
    json_auto_t *results = json_array();
    bool dry_run = hf_json_bool(ship->order, "dry_run");
    int r = mark ? 0 : -ENOENT;
    if (r == 0 && (!dry_run || json_object_get(ship->order, "into")))
        r = find_scratch(ship, hf_json_text(ship->order, "into"), into);
    (void)umask(0022);
    if (!mark || (r == 0 && plan(ship, mark, into, tasks) < 0))
        return hf_authenticity_explain(ship);
    if (r < 0 || (!dry_run && (r = make_scratch(ship, into, tasks)) < 0))
        return r;
    (void)fflush(NULL);
    for (size_t t = 0; !dry_run && t < json_array_size(tasks); t++) {
        json_t *task = json_array_get(tasks, t);
        (void)json_object_set(task, "time_ms", json_object_get(mark, "time_ms"));
        const struct hf_child_spec spec = {.run = work,
                                           .user = (json_t *[]){task, mark},
                                           .fd = HF_CHILD_MEMORY,
                                           .flags = HF_CHILD_INHERIT | HF_CHILD_TIED |
                                                    HF_CHILD_NO_SIGPIPE};
        struct hf_child child;
        (void)hf_child_spawn(&spec, &child);
        (void)json_object_update_new(task,
                                     json_pack("{s:i, s:i}", "pid", child.pid, "report", child.fd));
    }
    for (size_t t = 0; t < json_array_size(tasks); t++) {
        json_t *task = json_array_get(tasks, t);
        json_t *result = describe(task, dry_run ? json_object() : collect(task));
        if (r == 0 && json_object_get(result, "fault"))
            r = hf_ship_fail(ship, "%s: %s", hf_json_text(result, "name"),
                             hf_json_text(result, "fault"));
        (void)json_array_append_new(results, result);
    }
    (void)json_object_update_new(
        ret, json_pack("{s:s, s:I, s:O, s:O?}", "mark", hf_json_text(mark, "name"), "time_ms",
                       (json_int_t)hf_json_int(mark, "time_ms"), "instances", results, "left_out",
                       json_object_get(mark, "left_out")));
    return r;
}
