/*
 * config_files.c - archives a database server's configuration files, which its log does not carry.
 *
 * INSTANCE/config/TIME_MS.json has the whole set after each change. The files can contain
 * passwords and private keys, so only the engine's user can read them, like a base backup.
 */
#include <glob.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "ship/jobs.h"

#define VERSION "%s/config/%015" PRIu64 ".json"

static json_t *list_versions(const struct hf_ship *ship)
{
    return hf_ship_names(NULL, hf_ship_path("%s/config", ship->home).text);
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

int hf_config_files_archive(struct hf_ship *ship)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *point = json_object();
    json_auto_t *files = json_object();
    if (!ship->folder[0] || !hf_store_has_bases(ship) ||
        access(hf_ship_path("%s/base", ship->home).text, F_OK) < 0)
        return 0;
    if (shipper->point(ship, point) < 0 || shipper->config_files(ship, files) < 0)
        return hf_ship_fail(ship, "cannot archive the configuration files: %s", ship->error.text);
    json_auto_t *names = list_versions(ship);
    uint64_t last_ms = time_of(names, json_array_size(names) - 1);
    json_auto_t *last = hf_ship_read(NULL, hf_ship_path(VERSION, ship->home, last_ms).text);
    json_auto_t *version =
        json_pack("{s:s, s:O}", "database", hf_store_identity(point).text, "files", files);
    if (json_equal(version, last) || (!last_ms && !json_object_size(files)))
        return 0;
    if (hf_store_make(ship, hf_ship_path("%s/config", ship->home).text, 0700) < 0)
        return -EIO;
    uint64_t now_ms = hf_wall_ms();
    struct hf_ship_path path =
        hf_ship_path(VERSION, ship->home, now_ms > last_ms ? now_ms : last_ms + 1);
    char *text = json_dumps(version, JSON_COMPACT);
    int r = text ? hf_durable_file_write(path.text, text, strlen(text), 0600) : -ENOMEM;
    free(text);
    return r < 0 ? hf_ship_fail(ship, "%s: %s", path.text, strerror(-r)) : 0;
}

void hf_config_files_expire(const struct hf_ship *ship, const json_t *oldest_base)
{
    json_auto_t *names = list_versions(ship);
    for (size_t n = 0; n < json_array_size(names) && time_of(names, n) < began_ms(oldest_base); n++)
        (void)unlink(hf_ship_path(VERSION, ship->home, time_of(names, n)).text);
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
        struct hf_ship_path path = hf_ship_path(VERSION, ship->home, time_of(names, n));
        json_auto_t *version = hf_ship_read(NULL, path.text);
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
    json_auto_t *base = hf_ship_read(NULL, hf_ship_path("%s/" HF_SHIP_BASE, base_path).text);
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
