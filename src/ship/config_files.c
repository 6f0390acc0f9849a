/*
 * config_files.c - archives a database server's configuration files, which its log does not carry.
 *
 * INSTANCE/config/TIME_MS.json has the whole set after each change. The files can contain
 * passwords and private keys, so only the engine's user can read them, like a base backup.
 */
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "ship/jobs.h"

#define DIRECTORY HF_ARCHIVE_CONFIG
#define VERSION "%015" PRIu64 ".json"

static json_t *list_versions(const struct hf_ship *ship)
{
    hf_archive_forget();
    return hf_archive_names(ship, DIRECTORY);
}

static json_t *read_version(struct hf_ship *ship, uint64_t time_ms)
{
    int fd = hf_archive_open(ship, DIRECTORY, hf_ship_path(VERSION, time_ms).text);
    FILE *file = fd < 0 || lseek(fd, 0, SEEK_SET) < 0 ? NULL : fdopen(fd, "r");
    json_t *version = file ? json_loadf(file, 0, NULL) : NULL;
    if (file)
        (void)fclose(file);
    return version;
}

/* 0 if there is no such entry. */
static uint64_t time_of(const json_t *names, size_t n)
{
    const char *name = json_string_value(json_array_get(names, n));
    return name ? strtoull(name, NULL, 10) : 0;
}

/* A base backup has the files as they were at some moment after it began. */
static uint64_t began_ms(const json_t *base)
{
    return hf_json_uint(base, json_object_get(base, "began_ms") ? "began_ms" : "time_ms");
}

/* An encoded version is compared by the checksum in its name. */
static bool is_stored(struct hf_ship *ship, uint64_t time_ms, const json_t *version,
                      const char *text)
{
    struct hf_stored stored;
    if (hf_archive_find(ship, DIRECTORY, hf_ship_path(VERSION, time_ms).text, &stored))
        return strncmp(hf_ship_digest_of(text, strlen(text)).hex, stored.content,
                       HF_ARCHIVE_SUM_LENGTH) == 0;
    json_auto_t *last = time_ms ? read_version(ship, time_ms) : NULL;
    return json_equal(version, last);
}

static int store(struct hf_ship *ship, uint64_t time_ms, const char *text)
{
    int fd = hf_access_descriptor(text, strlen(text));
    json_auto_t *files =
        json_pack("[[o, o]]", json_sprintf("/proc/self/fd/%d", fd), json_sprintf(VERSION, time_ms));
    int r = hf_store_make(ship, hf_ship_path("%s/" DIRECTORY, ship->home).text, 0700);
    if (r == 0)
        r = hf_archive_put(ship, DIRECTORY, files, NULL);
    hf_ship_close(&fd);
    return r;
}

/* The time of the last version, or 0. It looks only at tags, so that it needs no request to a
 * remote repository. A forged version from the future must not move the times of the later ones. */
static uint64_t last_version_ms(const struct hf_ship *ship, const json_t *files, bool *ret_tagged)
{
    for (size_t n = json_array_size(files); n-- > 0;) {
        const char *file = json_string_value(json_array_get(files, n));
        if (!time_of(files, n))
            continue;
        *ret_tagged =
            hf_archive_check_tag(hf_ship_path("%s/" DIRECTORY "/%s", ship->home, file).text) ==
            HF_TRUST_FULL;
        if (*ret_tagged || time_of(files, n) <= hf_wall_ms() + HF_SHIP_SKEW_MS)
            return time_of(files, n);
    }
    return 0;
}

/* With the recipient in it, the checksum of a version does not help to guess a password. */
int hf_config_files_archive(struct hf_ship *ship, uint64_t since_ms)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *point = json_object();
    json_auto_t *files = json_object();
    if (!ship->folder[0] || !hf_store_has_bases(ship) ||
        (!hf_ship_is_remote(ship->home) &&
         access(hf_ship_path("%s/base", ship->home).text, F_OK) < 0))
        return 0;
    if (shipper->point(ship, point) < 0 || shipper->config_files(ship, files) < 0)
        return hf_ship_fail(ship, "cannot archive the configuration files: %s", ship->error.text);
    hf_archive_forget();
    json_auto_t *names = hf_repo_names(ship->user, hf_ship_path("%s/" DIRECTORY, ship->home).text);
    if (!names && errno == EREMOTEIO)
        return hf_store_fail(ship, ship->home);
    bool tagged = false;
    uint64_t last_ms = last_version_ms(ship, names, &tagged);
    uint64_t now_ms = hf_wall_ms();
    json_auto_t *version = json_pack("{s:s, s:O, s:s*}", "database", hf_store_identity(point).text,
                                     "files", files, "recipient", hf_access_recipient(NULL));
    char *text = json_dumps(version, JSON_COMPACT | JSON_SORT_KEYS);
    int r = text ? 0 : hf_ship_fail(ship, "cannot archive the configuration files");
    if (text && (last_ms || json_object_size(files)) &&
        (last_ms < since_ms || !tagged || !is_stored(ship, last_ms, version, text)))
        r = store(ship, now_ms > last_ms ? now_ms : last_ms + 1, text);
    free(text);
    return r;
}

void hf_config_files_expire(const struct hf_ship *ship, const json_t *bases)
{
    uint64_t oldest_ms = UINT64_MAX;
    for (size_t b = 0; b < json_array_size(bases); b++) {
        const json_t *base = json_array_get(bases, b);
        if (json_object_get(base, "kept") && began_ms(base) < oldest_ms)
            oldest_ms = began_ms(base);
    }
    if (oldest_ms == UINT64_MAX)
        return;
    struct hf_ship_path directory = hf_ship_path("%s/" DIRECTORY, ship->home);
    json_auto_t *files = hf_repo_names(NULL, directory.text), *expired = json_array();
    for (size_t n = 0; n < json_array_size(files) && time_of(files, n) < oldest_ms; n++) {
        const char *file = json_string_value(json_array_get(files, n));
        if (file && hf_archive_trust(ship, hf_ship_path("%s/%s", directory.text, file).text) >
                        HF_TRUST_REFUSED)
            hf_ship_add(expired, "%s", file);
    }
    (void)hf_repo_remove(directory.text, expired);
}

/* include_dir would read a file that was deleted after the base backup. */
static void remove_deleted(const char *data, const json_t *files)
{
    glob_t found = {0};
    (void)glob(hf_ship_path("%s/*/*.conf", data).text, 0, NULL, &found);
    for (size_t n = 0; n < found.gl_pathc; n++)
        if (!json_object_get(files, found.gl_pathv[n] + strlen(data) + 1))
            (void)unlink(found.gl_pathv[n]);
    globfree(&found);
}

static int install(struct hf_ship *ship, const char *data, const char *name, const char *hex)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_ship_path path = hf_ship_path("%s/%s", data, name);
    hf_strbuf_init(&text);
    hf_ship_from_hex(hex, &text);
    if (strstr(path.text + strlen(data), "/.") || !hf_strbuf_ok(&text))
        return hf_ship_fail(ship, "cannot restore the configuration file %s", name);
    if (strchr(name, '/'))
        (void)mkdir(hf_ship_path("%s/%.*s", data, (int)strcspn(name, "/"), name).text, 0700);
    int r = hf_durable_file_write(path.text, text.data, text.length, 0600);
    return r < 0 ? hf_ship_fail(ship, "%s: %s", path.text, strerror(-r)) : 0;
}

/* The last version of the base backup's database, or NULL if the base backup is newer. */
static json_t *find_version(struct hf_ship *ship, const json_t *base, uint64_t until_ms)
{
    json_auto_t *names = list_versions(ship);
    for (size_t n = json_array_size(names); n-- > 0 && time_of(names, n) >= began_ms(base);) {
        if (time_of(names, n) > until_ms)
            continue;
        struct hf_ship_path path =
            hf_ship_path("%s/" DIRECTORY "/" VERSION, ship->home, time_of(names, n));
        json_auto_t *version = read_version(ship, time_of(names, n));
        if (hf_json_is(version, "database", hf_store_identity(base).text))
            return json_incref(version);
        if (!version)
            hf_ship_warn(ship, "config-outdated",
                         "cannot read %s, so the restored configuration files may be outdated",
                         path.text);
    }
    return NULL;
}

int hf_config_files_restore(struct hf_ship *ship, const char *base_path, uint64_t until_ms)
{
    json_auto_t *base = hf_base_manifest(ship, base_path);
    if (!base)
        return -EIO;
    json_auto_t *version = find_version(ship, base, until_ms);
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    json_t *files = json_object_get(version, "files");
    if (files)
        remove_deleted(data.text, files);
    for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at))
        if (install(ship, data.text, json_object_iter_key(at),
                    json_string_value(json_object_iter_value(at))) < 0)
            return -EIO;
    return 0;
}
