/* ship_verify.c - checks WAL segments, and base backups with tar and pg_verifybackup. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"

unsigned hf_postgresql_version_in(const struct hf_ship *ship, const char *data)
{
    char version[16] = "";
    (void)hf_theirs_text(ship->user, hf_ship_path("%s/PG_VERSION", data).text, version,
                         sizeof(version));
    return (unsigned)strtoul(version, NULL, 10);
}

struct hf_ship_path hf_postgresql_tool(const struct hf_ship *ship, const char *data,
                                       const char *name)
{
    unsigned version = hf_postgresql_version_in(ship, data);
    return hf_ship_path("%s", hf_ship_tool(ship, HF_ENGINE_POSTGRESQL, version, name).path);
}

bool hf_postgresql_is_segment(const char *name)
{
    return strspn(name, "0123456789ABCDEF") == 24 && !name[24];
}

bool hf_postgresql_read_segment(const char *user, const char *path, struct hf_segment_header *ret)
{
    int fd = hf_theirs_open(user, path, O_RDONLY, 0);
    if (fd < 0)
        return false;
    bool complete = read(fd, ret, sizeof(*ret)) == (ssize_t)sizeof(*ret) &&
                    lseek(fd, 0, SEEK_END) == (off_t)ret->segment_bytes;
    (void)close(fd);
    return complete;
}

/* The last switch point within a segment, according to the history files in a directory, or 0. */
static uint64_t find_switch(const struct hf_ship *ship, const char *directory, const char *segment,
                            uint64_t segment_bytes)
{
    json_auto_t *names = hf_ship_names(ship->user, directory);
    uint32_t timeline = (uint32_t)strtoul(hf_ship_path("%.8s", segment).text, NULL, 16);
    uint64_t last = 0;
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        char containing[HF_WAL_NAME_MAX];
        if (!strstr(name, ".history"))
            continue;
        uint64_t parent = 0;
        uint64_t at =
            hf_postgresql_promoted_at(ship, hf_ship_path("%s/%s", directory, name).text, &parent);
        hf_wal_name(timeline, at, segment_bytes, containing);
        if (parent == timeline && at > last && strcmp(containing, segment) == 0)
            last = at;
    }
    return last;
}

struct segment {
    const char *user, *path;
    uint64_t position;
};

static int open_only(void *context, uint64_t position)
{
    const struct segment *segment = context;
    if (position == segment->position)
        return hf_theirs_open(segment->user, segment->path, O_RDONLY, 0);
    errno = ENOENT;
    return -1;
}

/* The last segment of a timeline has valid records only up to the switch point. */
bool hf_postgresql_log_is_corrupt(struct hf_ship *ship, const char *path)
{
    struct hf_segment_header header;
    if (!hf_postgresql_is_segment(basename(path)))
        return false;
    if (!hf_postgresql_read_segment(ship->user, path, &header))
        return true;
    struct segment segment = {ship->user, path,
                              hf_postgresql_position_of(basename(path), header.segment_bytes)};
    struct hf_wal wal = {.file_bytes = header.segment_bytes,
                         .page_bytes = header.page_bytes,
                         .open_segment = open_only,
                         .context = &segment};
    uint64_t valid = hf_wal_valid_until(&wal, segment.position);
    if (valid == segment.position + header.segment_bytes)
        return false;
    uint64_t end = find_switch(ship, hf_ship_path("%s/pg_wal", ship->data).text, basename(path),
                               header.segment_bytes);
    if (!end)
        end = find_switch(ship, hf_ship_path("%s/log", ship->home).text, basename(path),
                          header.segment_bytes);
    return !end || (valid < end && end > segment.position);
}

/* The layout ends with the OIDs of the tablespaces, each of which has its own tar file. */
struct hf_ship_path hf_postgresql_base_is_corrupt(struct hf_ship *ship, const char *path,
                                                  const json_t *base)
{
    struct hf_ship_path names =
        hf_ship_path("base%s", strchrnul(hf_json_text(base, "layout"), ' '));
    for (char *rest = names.text; rest;) {
        struct hf_ship_path name = hf_ship_path("%s.tar", strsep(&rest, " "));
        struct stat found;
        json_auto_t *argv = json_pack("[s, s, s]", "tar", "-tf", name.text);
        if (strcmp(name.text, "base.tar") == 0)
            hf_ship_add(argv, "global/pg_control"); /* the last member */
        if (hf_theirs_stat(ship->user, hf_ship_path("%s/%s", path, name.text).text, &found) < 0 ||
            !found.st_size || hf_ship_run(ship, path, json_incref(argv)) < 0)
            return name;
    }
    return (struct hf_ship_path){""};
}

/* Versions before 13 write no manifest. Tablespaces are not linked until recovery starts. */
int hf_postgresql_verify_unpacked(struct hf_ship *ship, const char *base)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    struct hf_ship_path manifest = hf_ship_path("%s/backup_manifest", base);
    if (hf_theirs_access(ship->user, manifest.text, F_OK) < 0)
        return 0;
    int r = hf_ship_run(
        ship, NULL,
        json_pack("[s, s, s, s, s, s]", hf_postgresql_tool(ship, data.text, "pg_verifybackup").text,
                  "--no-parse-wal", "--ignore=pg_tblspc", "-m", manifest.text, data.text));
    return r < 0 ? hf_ship_fail(ship, "%s/base.tar failed verification: %s", base, ship->error.text)
                 : 0;
}

/* A backup can contain the obsolete manifest of the backup from which its server was created. */
static bool has_own_manifest(struct hf_ship *ship, const char *data)
{
    char label[2048] = "";
    char lsn[32];
    (void)hf_theirs_text(ship->user, hf_ship_path("%s/backup_label", data).text, label,
                         sizeof(label));
    return sscanf(label, "START WAL LOCATION: %31s", lsn) == 1 &&
           hf_ship_run(ship, data,
                       json_pack("[s, s, o, s]", "grep", "-qF",
                                 json_sprintf("\"Start-LSN\": \"%s\"", lsn), "backup_manifest")) ==
               0;
}

/* Backup tools add their own files and edit the configuration, so only the data is checked. */
int hf_postgresql_verify_external(struct hf_ship *ship, const char **ret_limit)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    if (!has_own_manifest(ship, data.text)) {
        *ret_limit = "it has no matching backup_manifest for pg_verifybackup";
        return 0;
    }
    DIR *directory = hf_theirs_opendir(ship->user, data.text);
    if (!directory)
        return hf_ship_fail(ship, "cannot open %s: %s", data.text, strerror(errno));
    json_t *argv = json_pack("[s, s]", hf_postgresql_tool(ship, data.text, "pg_verifybackup").text,
                             "--no-parse-wal");
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (!strstr("/base/global/pg_xact/pg_multixact/", hf_ship_path("/%s/", entry->d_name).text))
            hf_ship_add(argv, "--ignore=%s", entry->d_name);
    (void)closedir(directory);
    hf_ship_add(argv, "--ignore=tablespace_map");
    hf_ship_add(argv, "%s", data.text);
    struct stat map;
    json_auto_t *links = hf_ship_names(NULL, hf_ship_path("%s/pg_tblspc", data.text).text);
    if (json_array_size(links) ||
        (hf_theirs_stat(ship->user, hf_ship_path("%s/tablespace_map", data.text).text, &map) == 0 &&
         map.st_size))
        *ret_limit = "tablespaces were not checked";
    return hf_ship_run(ship, NULL, argv);
}
