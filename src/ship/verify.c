/*
 * verify.c - checks archived log files and base backups against their checksums.
 *
 *   INSTANCE/log/.checksums/FILE         for a plain log file; an encoded one has it in its name
 *   INSTANCE/base/TIME/.checksums.json   for a plain base backup; otherwise in its manifest
 *   INSTANCE/verified.json               the result of the last verification pass
 *
 * A pass reads the files whose inodes have changed since the last pass; a full pass reads all. A
 * file that version 0.1 wrote has no checksum, and gets one after passing the engine's own check.
 * A pass over a remote repository downloads only files that were written again after an earlier
 * pass had seen them.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "ship/jobs.h"

#define MANIFEST ".checksums.json"
#define RESULT "verified.json"

#define MISSING "is missing"
#define UNREADABLE "cannot be read"
#define WRONG_SIZE "has the wrong size"
#define WRONG_CHECKSUM "does not match its checksum"
#define REPLACED "was replaced by a different log after the restore point was created"
#define INVALID "is truncated or corrupt"
#define TWICE "has a second version with different contents"
#define NO_KEY "is encrypted with a key that backup.encryption_key does not have"
#define NOT_ENCODED "is uncompressed, and can be restored only from a directory"
#define UPLOAD_S 60  /* for which a remote file may be overtaken by a later one */
#define EXPANSION 4U /* estimates the size of a decoded log file */

/* Files are named relative to the instance's directory, which may be mounted elsewhere later. */
static struct hf_ship_path path_of(const struct hf_verifier *v, const char *file)
{
    return hf_ship_path("%s/%s", v->ship->home, file);
}

void hf_verifier_init(struct hf_verifier *v, struct hf_ship *ship, enum hf_verify_mode mode)
{
    *v = (struct hf_verifier){.ship = ship, .mode = mode, .damaged = json_object()};
    hf_archive_forget();
    v->last = hf_repo_read(ship->user, path_of(v, RESULT).text);
}

void hf_verifier_free(struct hf_verifier *v)
{
    json_decref(v->last);
    json_decref(v->damaged);
}

static bool is_remote(const struct hf_verifier *v)
{
    return hf_ship_is_remote(v->ship->home);
}

static bool is_pass(const struct hf_verifier *v)
{
    return v->mode == HF_VERIFY_CHANGED || v->mode == HF_VERIFY_ALL;
}

static bool has_changed(const struct hf_verifier *v, const struct stat *found)
{
    return v->last && found->st_ctime >= hf_json_int(v->last, "began_s");
}

static const char *last_problem(const struct hf_verifier *v, const char *file)
{
    return json_string_value(json_object_get(json_object_get(v->last, "damaged"), file));
}

static bool must_read(const struct hf_verifier *v, const char *file, const struct stat *found)
{
    const char *last = last_problem(v, file);
    if (v->mode != HF_VERIFY_CHANGED && !(is_pass(v) && is_remote(v)))
        return v->mode != HF_VERIFY_QUICK && !v->lazy;
    return has_changed(v, found) ||
           (last && (strcmp(last, UNREADABLE) == 0 || strcmp(last, MISSING) == 0));
}

/* Returns true if problem is NULL. */
static bool report(struct hf_verifier *v, const char *file, const char *problem)
{
    if (!problem)
        return true;
    hf_ship_set_text(v->damaged, file, problem);
    v->file = path_of(v, file);
    v->problem = problem;
    return false;
}

static const char *compare(const struct hf_verifier *v, const char *file, const struct stat *found,
                           const json_t *expected)
{
    if (expected && found->st_size != hf_json_int(expected, "bytes"))
        return WRONG_SIZE;
    if (!must_read(v, file, found))
        return last_problem(v, file);
    if (!expected)
        return is_pass(v) || has_changed(v, found) ? NULL : last_problem(v, file);
    const char *sum = hf_json_text(expected, "sha256");
    json_auto_t *actual = hf_repo_checksum(path_of(v, file).text);
    if (actual && sum[0] && strncmp(hf_json_text(actual, "sha256"), sum, strlen(sum)) == 0)
        return NULL;
    const char *problem = actual ? WRONG_CHECKSUM : UNREADABLE;
    if (v->mode != HF_VERIFY_RESTORE)
        return problem;
    if (!is_remote(v)) /* so that the next pass reads and reports the file */
        (void)utimensat(AT_FDCWD, path_of(v, file).text, NULL, 0);
    else if (actual && json_object_set_new(json_object_get(v->last, "damaged"), file,
                                           json_string(problem)) == 0)
        (void)hf_repo_write(v->last, v->ship->home, RESULT, true, NULL);
    return problem;
}

static const char *find(const struct hf_verifier *v, const char *file, struct stat *ret)
{
    if (hf_repo_stat(NULL, path_of(v, file).text, ret) == 0)
        return NULL;
    return errno == ENOENT ? MISSING : UNREADABLE;
}

static bool is_recent(const struct hf_verifier *v, const struct stat *found)
{
    return is_remote(v) &&
           (!found->st_ctime || (uint64_t)found->st_ctime + UPLOAD_S > hf_wall_ms() / 1000);
}

/* ---- Log files ---- */

static const char *check_plain_log(struct hf_verifier *v, const char *name,
                                   const struct stat *found)
{
    struct hf_ship_path file = hf_ship_path("log/%s", name), log = path_of(v, "log");
    bool reads = must_read(v, file.text, found);
    json_auto_t *expected =
        reads || has_changed(v, found)
            ? hf_ship_read(NULL, hf_ship_path("%s/" HF_SHIP_CHECKSUMS "/%s", log.text, name).text)
            : NULL;
    const char *problem = found->st_size ? compare(v, file.text, found, expected) : WRONG_SIZE;
    if (problem || !reads || !is_pass(v) ||
        (expected && v->last && !has_changed(v, found) && !last_problem(v, file.text)))
        return problem;
    const struct hf_shipper *shipper = hf_store_shipper(v->ship);
    if (shipper->log_is_corrupt && shipper->log_is_corrupt(v->ship, path_of(v, file.text).text))
        return INVALID;
    if (!expected)
        (void)hf_ship_record_checksum(path_of(v, file.text).text, log.text, name, 0, NULL);
    return NULL;
}

static const char *check_encoded_log(struct hf_verifier *v, const struct hf_stored *stored,
                                     struct stat found)
{
    json_auto_t *expected =
        json_pack("{s:I, s:s}", "bytes", (json_int_t)stored->bytes, "sha256", stored->checksum);
    if (is_remote(v) && stored->closed_ms > hf_json_uint(v->last, "closed_ms"))
        found.st_ctime = 0; /* new, and not written again */
    if (stored->twice)
        return TWICE;
    if (strcmp(stored->note, HF_NOTE_CORRUPT) == 0)
        return INVALID;
    return compare(v, hf_ship_path("log/%s", stored->file).text, &found, expected);
}

/* Returns MISSING without a report if the file is not there yet; otherwise it reports a problem. */
static const char *check_log(struct hf_verifier *v, const char *name, struct stat *ret)
{
    struct hf_stored stored;
    bool encoded = hf_archive_find(v->ship, HF_ARCHIVE_LOG, name, &stored);
    struct hf_ship_path file = hf_ship_path("log/%s", stored.file);
    if (find(v, file.text, ret) ||
        (!encoded && hf_archive_trust(v->ship, path_of(v, file.text).text) < HF_TRUST_OLDER))
        return MISSING;
    if (hf_access_encrypts() && stored.trust != HF_TRUST_FULL && !v->older.text[0])
        v->older = path_of(v, file.text);
    bool stray = !hf_store_shipper(v->ship)->sequence(name, &(json_int_t){0});
    const char *problem = stray ? NULL : NOT_ENCODED;
    if (encoded)
        problem = check_encoded_log(v, &stored, *ret);
    else if (!is_remote(v))
        problem = check_plain_log(v, name, ret);
    v->log_bytes += encoded ? stored.bytes * EXPANSION : (uint64_t)ret->st_blocks * 512;
    (void)report(v, file.text, problem);
    return problem;
}

struct hf_ship_path hf_verify_fingerprint(struct hf_ship *ship, const json_t *point)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *names = json_pack("[s]", hf_json_text(point, "file"));
    struct hf_stored stored;
    if (shipper->stored_names)
        shipper->stored_names(ship, point, names);
    const char *name = json_string_value(json_array_get(names, 0));
    if (hf_archive_find(ship, HF_ARCHIVE_LOG, name, &stored) || hf_ship_is_remote(ship->home))
        return hf_ship_path("%s", stored.content);
    json_auto_t *checksum =
        hf_ship_read(NULL, hf_ship_path("%s/log/" HF_SHIP_CHECKSUMS "/%s", ship->home, name).text);
    return hf_ship_path("%.16s", hf_json_text(checksum, "sha256"));
}

/* A base backup that was taken after a restore point, but at an earlier log position, shows that
 * the server has reused log file names. A fingerprint is better evidence, as it needs no clock. */
static bool postdates(const json_t *base, const json_t *point)
{
    uint64_t marked_ms = hf_json_count(point, "marked_ms");
    return marked_ms && !hf_json_text(point, "fingerprint")[0] &&
           hf_json_count(base, "time_ms") > marked_ms + HF_SHIP_SKEW_MS;
}

/* The file itself is intact, and later restore points may use it. */
static bool is_replaced(struct hf_verifier *v, const json_t *base, const json_t *point,
                        const json_t *names)
{
    const char *expected = hf_json_text(point, "fingerprint");
    struct hf_ship_path found =
        expected[0] ? hf_verify_fingerprint(v->ship, point) : (struct hf_ship_path){""};
    if (!postdates(base, point) && (!found.text[0] || strcmp(found.text, expected) == 0))
        return false;
    const char *last = json_string_value(json_array_get(names, json_array_size(names) - 1));
    struct hf_stored stored;
    (void)hf_archive_find(v->ship, HF_ARCHIVE_LOG, last ? last : hf_json_text(point, "file"),
                          &stored);
    v->file = path_of(v, hf_ship_path("log/%s", stored.file).text);
    v->problem = REPLACED;
    return true;
}

struct chain {
    struct hf_verifier *verifier;
    const json_t *base, *point;
    json_t *names;
    bool archived;
};

static int check_chain(void *argument)
{
    const struct chain *chain = argument;
    struct hf_verifier *v = chain->verifier;
    const char *absent = NULL;
    bool gap = chain->archived;
    const struct hf_shipper *shipper = hf_store_shipper(v->ship);
    size_t archived = 0; /* so many of the files must be there */
    for (size_t n = 0; v->archived && n < json_array_size(chain->names); n++)
        if (strcmp(json_string_value(json_array_get(chain->names, n)), v->archived) == 0)
            archived = n + 1;
    if (shipper->stored_names)
        shipper->stored_names(v->ship, chain->point, chain->names);
    for (size_t n = 0; n < json_array_size(chain->names) && !(absent && gap); n++) {
        const char *name = json_string_value(json_array_get(chain->names, n));
        struct stat found;
        if (v->mode == HF_VERIFY_RESTORE && !v->lazy)
            hf_archive_prefetch(v->ship, chain->names, n);
        const char *problem = check_log(v, name, &found);
        if (problem && strcmp(problem, MISSING) == 0) {
            absent = absent ? absent : name;
            gap |= n < archived;
        } else if (problem)
            return HF_LOG_DAMAGED;
        else if (absent && !is_recent(v, &found))
            gap = true;
    }
    if (!absent)
        return is_replaced(v, chain->base, chain->point, chain->names) ? HF_LOG_DAMAGED
                                                                       : HF_LOG_COMPLETE;
    if (gap)
        (void)report(v, hf_ship_path("log/%s", absent).text, MISSING);
    return gap ? HF_LOG_DAMAGED : HF_LOG_PENDING;
}

enum hf_log_state hf_verify_log(struct hf_verifier *v, const json_t *base, const json_t *point)
{
    const struct hf_shipper *shipper = hf_store_shipper(v->ship);
    json_auto_t *names = json_array();
    v->log_bytes = 0;
    v->older.text[0] = '\0';
    if (!shipper || v->ship->by_commands)
        return HF_LOG_COMPLETE;
    shipper->needs(point, base ? hf_json_text(base, "first") : hf_json_text(point, "file"), names);
    struct chain chain = {v, base, point, names,
                          v->mode == HF_VERIFY_RESTORE || hf_json_bool(point, "shipped")};
    int state = hf_repo_as(v->ship->user, v->ship->home, check_chain, &chain);
    return report(v, "log", state < 0 ? UNREADABLE : NULL) ? (enum hf_log_state)state
                                                           : HF_LOG_DAMAGED;
}

/* ---- Base backups ---- */

int hf_verify_new_base(struct hf_ship *ship, const char *path, const json_t *base,
                       struct hf_ship_path *ret_corrupt)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    ret_corrupt->text[0] = '\0';
    if (shipper->base_is_corrupt)
        *ret_corrupt = shipper->base_is_corrupt(ship, path, base);
    if (ret_corrupt->text[0])
        return hf_ship_fail(ship, "%s/%s " INVALID, path, ret_corrupt->text);
    json_auto_t *manifest = hf_ship_checksums(path);
    if (!manifest)
        return hf_ship_fail(ship, "%s " UNREADABLE ": %s", path, strerror(errno));
    (void)json_object_del(manifest, MANIFEST);
    (void)json_object_del(manifest, HF_SHIP_BASE);
    return hf_ship_write(manifest, path, MANIFEST, true, &ship->error);
}

static bool check_without_manifest(struct hf_verifier *v, const json_t *base, const char *prefix)
{
    const char *file;
    json_t *problem;
    struct stat found;
    struct hf_ship_path corrupt;
    bool again = v->mode == HF_VERIFY_ALL;
    json_object_foreach(json_object_get(v->last, "damaged"), file, problem)
    {
        if (again || strncmp(file, prefix, strlen(prefix)) != 0)
            continue;
        if (find(v, file, &found) || !has_changed(v, &found))
            return report(v, file, json_string_value(problem));
        again = is_pass(v);
    }
    if (!again || hf_verify_new_base(v->ship, hf_json_text(base, "path"), base, &corrupt) == 0 ||
        !corrupt.text[0])
        return true;
    struct hf_ship_path bad = hf_ship_path("%s%s", prefix, corrupt.text);
    return report(v, bad.text, find(v, bad.text, &found) ? MISSING : INVALID);
}

struct backup {
    struct hf_verifier *verifier;
    const json_t *base;
};

static int check_base(void *argument)
{
    const struct backup *backup = argument;
    struct hf_verifier *v = backup->verifier;
    const char *path = hf_json_text(backup->base, "path"), *name;
    struct hf_ship_path prefix = hf_ship_path("%s/", path + strlen(v->ship->home) + 1);
    json_auto_t *manifest = json_incref(json_object_get(backup->base, "checksums"));
    bool is_new = hf_json_uint(backup->base, "number") > hf_json_uint(v->last, "base");
    if (!manifest && is_remote(v))
        return report(v, prefix.text, NOT_ENCODED);
    if (!manifest)
        manifest = hf_ship_read(NULL, hf_ship_path("%s/" MANIFEST, path).text);
    json_t *expected;
    bool intact = manifest || check_without_manifest(v, backup->base, prefix.text);
    json_object_foreach(manifest, name, expected)
    {
        struct hf_ship_path file = hf_ship_path("%s%s", prefix.text, name);
        struct stat found;
        const char *problem = find(v, file.text, &found);
        if (is_remote(v) && is_new)
            found.st_ctime = 0;
        intact &= report(v, file.text, problem ? problem : compare(v, file.text, &found, expected));
    }
    return intact;
}

bool hf_verify_base(struct hf_verifier *v, json_t *base)
{
    if (!json_object_get(base, "checked") &&
        hf_repo_as(v->ship->user, v->ship->home, check_base, &(struct backup){v, base}) != 1) {
        hf_ship_set_text(base, "damaged", v->problem ? v->file.text : hf_json_text(base, "path"));
        hf_ship_set_text(base, "problem", v->problem ? v->problem : UNREADABLE);
    }
    (void)json_object_set(base, "checked", json_true());
    return !json_object_get(base, "damaged");
}

json_t *hf_verify_base_for(struct hf_verifier *v, const json_t *bases, const json_t *point)
{
    for (size_t b = json_array_size(bases); b-- > 0;)
        if (hf_base_serves(json_array_get(bases, b), point) &&
            !postdates(json_array_get(bases, b), point) &&
            hf_verify_base(v, json_array_get(bases, b)))
            return json_array_get(bases, b);
    return hf_base_for(bases, point);
}

void hf_verify_manifests(struct hf_verifier *v)
{
    json_auto_t *names = hf_repo_names(NULL, path_of(v, "base").text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        struct hf_ship_path file =
            hf_ship_path("base/%s/" HF_SHIP_BASE, json_string_value(json_array_get(names, n)));
        json_auto_t *manifest = hf_repo_read(NULL, path_of(v, file.text).text);
        if (!manifest && errno == EBADMSG)
            (void)report(v, file.text, INVALID);
    }
}

/* ---- Keys ---- */

static int check_key(struct hf_verifier *v, const char *file, const char *key)
{
    struct hf_error cause;
    if (hf_access_check_key(key, &cause) == 0)
        return 0;
    (void)report(v, file, NO_KEY);
    return hf_ship_fail(v->ship, "%s %s", v->file.text, cause.text);
}

int hf_verify_keys(struct hf_verifier *v, const json_t *base, const json_t *point)
{
    const struct hf_shipper *shipper = hf_store_shipper(v->ship);
    if (!shipper) /* a restore point can name any engine */
        return 0;
    json_auto_t *names = base ? json_array() : hf_archive_names(v->ship, HF_ARCHIVE_LOG);
    int r = base ? check_key(v, hf_json_text(base, "path") + strlen(v->ship->home) + 1,
                             hf_json_text(base, "key"))
                 : 0;
    if (point && !v->ship->by_commands)
        shipper->needs(point, hf_json_text(base, "first"), names);
    if (point && shipper->stored_names)
        shipper->stored_names(v->ship, point, names);
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_stored stored;
        if (shipper->sequence(name, &(json_int_t){0}) &&
            hf_archive_find(v->ship, HF_ARCHIVE_LOG, name, &stored))
            r = check_key(v, hf_ship_path("log/%s", stored.file).text, stored.key);
    }
    return r;
}

/* ---- A pass ---- */

/* The file server's clock, which sets the change times of files. */
static json_int_t file_system_time_s(const struct hf_verifier *v)
{
    struct stat found;
    return utimensat(AT_FDCWD, v->ship->home, NULL, 0) == 0 && stat(v->ship->home, &found) == 0
               ? found.st_ctime
               : hf_json_int(v->last, "began_s");
}

/* What a pass over a remote repository has seen, by the store's clock and by the server's. */
static void note_seen(const struct hf_verifier *v, const json_t *bases, json_t *result)
{
    json_auto_t *files = hf_repo_names(NULL, path_of(v, "log").text);
    const json_t *newest = json_array_get(bases, json_array_size(bases) - 1);
    struct stat found = {0};
    uint64_t closed_ms = 0;
    for (size_t n = 0; n < json_array_size(files); n++) {
        struct hf_stored stored;
        if (hf_archive_parse(json_string_value(json_array_get(files, n)), &stored) &&
            !find(v, hf_ship_path("log/%s", stored.file).text, &found) && found.st_ctime &&
            stored.closed_ms > closed_ms)
            closed_ms = stored.closed_ms;
    }
    hf_ship_set_number(result, "began_s", (uint64_t)hf_repo_latest_change(v->ship->home) + 1);
    hf_ship_set_number(result, "closed_ms", closed_ms);
    hf_ship_set_number(result, "base", hf_json_uint(newest, "number"));
}

int hf_verify_pass(struct hf_verifier *v, enum hf_verify_mode mode)
{
    json_int_t began_s = is_remote(v) ? 0 : file_system_time_s(v);
    hf_archive_forget();
    json_auto_t *bases = hf_store_bases(v->ship);
    json_auto_t *names = bases ? hf_archive_names(v->ship, HF_ARCHIVE_LOG) : NULL;
    if (!bases || !names)
        return bases ? hf_store_fail(v->ship, path_of(v, "log").text) : -EIO;
    v->mode = mode;
    json_object_clear(v->damaged);
    for (size_t b = 0; b < json_array_size(bases); b++)
        (void)hf_verify_base(v, json_array_get(bases, b));
    for (size_t n = 0; n < json_array_size(names); n++)
        (void)check_log(v, json_string_value(json_array_get(names, n)), &(struct stat){0});
    json_t *result = json_pack("{s:I, s:I, s:o}", "began_s", began_s, "full_ms",
                               mode == HF_VERIFY_ALL ? (json_int_t)hf_wall_ms()
                                                     : (json_int_t)hf_json_int(v->last, "full_ms"),
                               "damaged", json_copy(v->damaged));
    if (is_remote(v))
        note_seen(v, bases, result);
    (void)json_object_set(result, "reported", json_object_get(v->last, "reported"));
    json_decref(v->last);
    v->last = result;
    v->mode = HF_VERIFY_QUICK;
    v->problem = NULL;
    return hf_repo_write(result, v->ship->home, RESULT, true, &v->ship->error);
}

void hf_verify_save_report(struct hf_verifier *v)
{
    if (!json_equal(v->damaged, json_object_get(v->last, "reported")) &&
        json_object_set_new(v->last, "reported", json_copy(v->damaged)) == 0)
        (void)hf_repo_write(v->last, v->ship->home, RESULT, true, NULL);
}
