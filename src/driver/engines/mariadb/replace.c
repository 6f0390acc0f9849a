/* replace.c - prepares the replacement of a MariaDB data directory. */
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysqld/option_list.h"
#include "driver/engines/server/locations.h"

static int add(const struct hf_ship *ship, const char *role, const char *directory,
               const char *files, json_t *ret)
{
    struct hf_ship_path path = directory[0] == '/' ? hf_ship_path("%s", directory)
                                                   : hf_ship_path("%s/%s", ship->data, directory);
    struct stat own;
    struct stat data;
    if (hf_theirs_stat(ship->user, path.text, &own) == 0 &&
        hf_theirs_stat(ship->user, ship->data, &data) == 0 && own.st_dev == data.st_dev &&
        own.st_ino == data.st_ino)
        return 0;
    return json_object_set_new(
        ret, role, json_pack("{s:s, s:s, s:i}", "path", path.text, "files", files, "bytes", 0));
}

/* The binary log of the previous data has transactions that the restored data lacks. */
static int add_log(const struct hf_ship *ship, const json_t *options, const char *key, json_t *ret)
{
    struct hf_ship_path path = hf_ship_path("%s", hf_json_text(options, key));
    char *name = strrchr(path.text, '/');
    if (!name)
        return 0;
    *name++ = '\0';
    return add(
        ship, key, path.text,
        hf_ship_path("%.*s?(.*).@(+([0-9])|index|state|idx)", (int)strcspn(name, "."), name).text,
        ret);
}

/* `directory` has the my.cnf to read. */
static json_t *read_options(const struct hf_ship *ship, const char *directory)
{
    struct hf_mysqld_reader reader = hf_mariadb_ship_reader(ship);
    return hf_mariadb_options(&reader, directory, hf_ship_settings(ship));
}

static int describe(struct hf_ship *ship, const char *directory, json_t *ret)
{
    json_auto_t *options = read_options(ship, directory);
    if (!options)
        return hf_ship_fail(ship, "my_print_defaults cannot read %s/my.cnf", directory);
    struct hf_ship_path list = hf_ship_path("%s", hf_json_text(options, "innodb_data_file_path"));
    struct hf_ship_path names = hf_ship_path("ibdata1|ib_buffer_pool");
    if (strchr(list.text, '/'))
        return hf_ship_fail(ship, "innodb_data_file_path contains a directory");
    for (char *rest = list.text; rest;) {
        const char *file = strsep(&rest, ";");
        names = hf_ship_path("%s|%.*s", names.text, (int)strcspn(file, ":"), file);
    }
    names = hf_ship_path("@(%s)", names.text);
    const char *const kinds[][2] = {
        {"innodb_data_home_dir", names.text},
        {"innodb_log_group_home_dir", hf_ship_dialect(ship)->redo_files},
        {"innodb_undo_directory", hf_ship_dialect(ship)->undo_files},
        {"aria_log_dir_path", "aria_log@(.*|_control)"}};
    int r = 0;
    for (size_t n = 0; n < sizeof(kinds) / sizeof(kinds[0]); n++)
        r |= add(ship, kinds[n][0], hf_json_text(options, kinds[n][0]), kinds[n][1], ret);
    for (const char *const *key =
             HF_ARGV("log_bin", "log_bin_index", "relay_log", "relay_log_index");
         *key; key++)
        r |= add_log(ship, options, *key, ret);
    return r ? hf_ship_fail(ship, "a directory in the settings is not UTF-8") : 0;
}

static int locations(struct hf_ship *ship, const json_t *request, json_t *ret)
{
    const char *base = hf_json_text(request, "base");
    bool own = hf_theirs_access(ship->user, hf_ship_path("%s/my.cnf", ship->data).text, F_OK) == 0;
    json_auto_t *manifest = own || !base[0] ? NULL : hf_base_manifest(ship, base);
    const json_t *streams = json_object_get(manifest, "streams");
    if (!json_object_get(streams, "my.cnf"))
        return describe(ship, manifest && !streams ? base : ship->data, ret);
    struct hf_ship_path copy = hf_base_copy_out(ship, manifest, "my.cnf");
    int r = copy.text[0] ? describe(ship, copy.text, ret) : -EIO;
    (void)hf_ship_remove(copy.text);
    return r;
}

static int distribute(struct hf_ship *ship)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    json_auto_t *names = hf_ship_names(NULL, data.text);
    json_auto_t *all = json_object();
    int r = describe(ship, data.text, all);
    for (void *at = json_object_iter(all); at && r == 0; at = json_object_iter_next(all, at)) {
        struct hf_ship_path to = hf_ship_path("%s/%s", ship->into, json_object_iter_key(at));
        if (hf_theirs_access(ship->user, to.text, F_OK) < 0)
            return hf_ship_fail(ship, "the backup's my.cnf sets %s; add it to engine.settings",
                                json_object_iter_key(at));
        for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
            const char *name = json_string_value(json_array_get(names, n));
            if (fnmatch(hf_json_text(json_object_iter_value(at), "files"), name, FNM_EXTMATCH) == 0)
                r = hf_ship_run(ship, data.text,
                                json_pack("[s, s, s, s]", "mv", "--", name, to.text));
        }
    }
    return r;
}

const struct hf_data_layout hf_mariadb_layout = {locations, distribute, "data"};

/* A restore that was interrupted leaves data that no server has used. */
static bool has_nothing_to_archive(struct hf_ship *ship)
{
    struct hf_ship_path record = hf_ship_path("%s/" HF_REPLACE_RECORD, ship->data);
    return hf_mariadb_classify_data(ship, ship->data) == HF_SHIP_NO_DATABASE ||
           (hf_theirs_access(ship->user, record.text, F_OK) == 0 &&
            hf_mariadb_has_no_commits(ship, NULL));
}

/* After a crash, the next start changes the last file. The archiver then begins a new line. */
int hf_mariadb_archive_rest(struct hf_ship *ship)
{
    json_auto_t *record =
        hf_ship_read(NULL, hf_ship_path("%s/" HF_MARIADB_RECORD, ship->data).text);
    unsigned line = (unsigned)hf_json_int(record, "line");
    const char *stem = hf_json_text(record, "stem");
    if (!hf_json_is(record, "to", ship->home))
        return has_nothing_to_archive(ship)
                   ? 0
                   : hf_ship_fail(ship,
                                  "the server has not archived here since it became the primary");
    if (hf_mariadb_log_was_replaced(ship, record, stem))
        return hf_ship_fail(ship, "the binary log was reset after it was last archived");
    for (unsigned next = (unsigned)hf_json_int(record, "next");; next++) {
        struct hf_ship_path path = hf_ship_path("%s.%06u", stem, next);
        if (hf_theirs_access(ship->user, path.text, F_OK) < 0 && errno == ENOENT)
            return 0;
        if (hf_mariadb_archive(ship, path.text, hf_ship_path(HF_MARIADB_SHIPPED, line, next).text) <
            0)
            return -EIO;
    }
}

json_int_t hf_mariadb_stopped_line(struct hf_ship *ship)
{
    json_auto_t *record =
        hf_ship_read(NULL, hf_ship_path("%s/" HF_MARIADB_RECORD, ship->data).text);
    return hf_json_int(record, "line");
}

static int keep_files(struct hf_ship *ship, const char *const *names)
{
    int r = 0;
    for (; r == 0 && names && *names; names++) {
        struct hf_ship_path file = hf_ship_path("%s/%s", ship->data, *names);
        if (hf_theirs_access(ship->user, file.text, F_OK) == 0)
            r = hf_ship_run(ship, ship->into,
                            json_pack("[s, s, s, s, s]", "cp", "-a", "--remove-destination",
                                      file.text, "data"));
    }
    return r;
}

int hf_mariadb_keep_settings(struct hf_ship *ship)
{
    const struct hf_mariadb_dialect *dialect = hf_ship_dialect(ship);
    int r = keep_files(ship, HF_ARGV("my.cnf", dialect->persisted_file));
    if (r == 0)
        r = keep_files(ship, dialect->keyring_files);
    json_auto_t *options = read_options(ship, hf_ship_path("%s/data", ship->into).text);
    return r < 0 ? r : hf_mariadb_apply_format(ship, options);
}

/* The caller has checked what is in the data directory. */
int hf_mariadb_serves(struct hf_ship *ship, const json_t *fingerprint)
{
    json_auto_t *rows = json_array();
    struct stat served;
    struct stat data;
    (void)fingerprint;
    if (hf_mariadb_ship_ask(ship, "SELECT @@datadir", rows) < 0)
        return -EIO;
    if (hf_theirs_stat(ship->user, hf_ship_cell(rows, 0, 0), &served) == 0 &&
        hf_theirs_stat(ship->user, ship->data, &data) == 0 && served.st_dev == data.st_dev &&
        served.st_ino == data.st_ino)
        return 0;
    return hf_ship_fail(ship, "the server uses %s, which is not the new data",
                        hf_ship_cell(rows, 0, 0));
}

/* The binary log needs no clean shutdown. Without the archiver's record, its extent is unknown. */
enum hf_ship_data hf_mariadb_classify_data(const struct hf_ship *ship, const char *data)
{
    if (hf_theirs_access(ship->user, hf_ship_path("%s/mysql", data).text, F_OK) < 0)
        return HF_SHIP_NO_DATABASE;
    return hf_theirs_access(ship->user, hf_ship_path("%s/" HF_MARIADB_RECORD, data).text, F_OK) == 0
               ? HF_SHIP_CLEAN
               : HF_SHIP_UNCLEAN;
}

/* A file that cannot be read to its end, such as an encrypted one, proves nothing. */
static bool is_empty_log(const struct hf_ship *ship, const char *path)
{
    int fd = hf_theirs_open(ship->user, path, O_RDONLY, 0);
    if (fd < 0)
        return false;
    struct hf_binlog_shape shape = hf_mariadb_log_shape(fd);
    bool empty = !shape.changes && shape.end >= lseek(fd, 0, SEEK_END);
    (void)close(fd);
    return empty;
}

/* Restored data is installed without a binary log, and an archived instance always writes one. */
bool hf_mariadb_has_no_commits(struct hf_ship *ship, const json_t *fingerprint)
{
    json_auto_t *options = read_options(ship, ship->data);
    const char *stem = hf_json_text(options, "log_bin");
    const char *slash = strrchr(stem, '/');
    const char *name = slash ? slash + 1 : "";
    struct hf_ship_path directory = hf_ship_path("%s/%.*s", stem[0] == '/' ? "" : ship->data,
                                                 slash ? (int)(slash - stem) : 0, stem);
    struct hf_ship_path pattern = hf_ship_path("%.*s*.+([0-9])", (int)strcspn(name, "."), name);
    json_auto_t *names = hf_ship_names(ship->user, directory.text);
    (void)fingerprint;
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *file = json_string_value(json_array_get(names, n));
        if (fnmatch(pattern.text, file, FNM_EXTMATCH) == 0 && !strstr(file, "aria_log.") &&
            !is_empty_log(ship, hf_ship_path("%s/%s", directory.text, file).text))
            return false;
    }
    return options && names;
}
