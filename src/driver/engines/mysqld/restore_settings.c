/*
 * restore_settings.c - gives a restored server the configuration of the original.
 *
 * The options come from the backup's my.cnf and persisted settings, and the current
 * engine.settings. A restore point records those that affect query results. The replay runs with
 * only the options that it needs, so that no other one can make a backup unrestorable.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/size.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysqld/option_use.h"

#define FORMAT_FILE "holdfast.format.json"

/* The options that are fixed when a database is created, with their defaults. */
static const char *const format[][2] = {{"innodb_data_file_path", "ibdata1:12M:autoextend"},
                                        {"innodb_page_size", "16384"},
                                        {"lower_case_table_names", "0"}};

int hf_mariadb_record_settings(struct hf_ship *ship, json_t *cut)
{
    /* For a variable without an option of the same name, the default is just its initial value. */
    struct hf_ship_path query = hf_ship_path(
        "SELECT " HF_MARIADB_OPTION_NAME " AS name, global_value FROM " HF_SQL_VARIABLES
        "WHERE variable_name IN ('time_zone', 'character_set_server', 'collation_server') "
        "OR" HF_SQL_IS_CHANGED "HAVING FIND_IN_SET(name, '%s')",
        HF_MARIADB_RESULT_OPTIONS);
    json_auto_t *rows = json_array(), *settings = json_object();
    int r = hf_mariadb_ship_ask(ship, query.text, rows);
    for (size_t n = 0; n < json_array_size(rows); n++)
        hf_ship_set_text(settings, hf_ship_cell(rows, n, 0), hf_ship_cell(rows, n, 1));
    return r < 0 ? r : json_object_set(cut, "settings", settings);
}

struct hf_mysqld_reader hf_mariadb_ship_reader(const struct hf_ship *ship)
{
    return (struct hf_mysqld_reader){.dialect = hf_ship_dialect(ship),
                                     .print_defaults =
                                         hf_mariadb_ship_tool(ship, "my_print_defaults"),
                                     .user = ship->user};
}

static bool affects_results(const char *name)
{
    return strstr(HF_MARIADB_RESULT_OPTIONS, hf_ship_path(",%s,", name).text) != NULL;
}

static json_t *current_settings(const struct hf_ship *ship)
{
    json_t *all = hf_mariadb_parse_settings(
        hf_json_text(json_object_get(ship->order, "settings"), ship->name));
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
        (void)json_object_iter_set_new(
            all, at,
            json_string(hf_mariadb_option_value(json_string_value(json_object_iter_value(at)))));
    return all;
}

/* A server rewrites the file of MySQL 8.0's keyring plugin when it replays a key rotation. Only
 * data that replaces the instance's may add its keys there. */
static void copy_keyrings(const struct hf_ship *ship, json_t *list)
{
    for (const char *const *name = HF_ARGV("keyring_file_data", "keyring_encrypted_file_data");
         *name && !ship->replaces; name++) {
        const char *original = hf_mysqld_value(list, *name);
        struct hf_ship_path copy = hf_ship_path("%s/%s", ship->into, *name);
        struct hf_ship scratch = *ship;
        if (!original)
            continue;
        if (hf_theirs_access(ship->user, copy.text, F_OK) < 0)
            (void)hf_ship_run(&scratch, ship->into,
                              json_pack("[s, s, s, s]", "cp", "-p", original, copy.text));
        hf_mysqld_remove(list, *name);
        hf_mysqld_add(list, *name, copy.text);
    }
}

/* Returns NULL if neither the restore point nor my.cnf gives the options that affect results. */
static json_t *list_options(const struct hf_ship *ship, const json_t *cut, bool replays)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    struct hf_mysqld_reader reader = hf_mariadb_ship_reader(ship);
    const json_t *recorded = json_object_get(cut, "settings");
    json_t *list = hf_mysqld_read_data(&reader, data.text);
    if (!list && recorded)
        list = json_array();
    hf_mysqld_add_persisted(&reader, data.text, list);
    (void)hf_mysqld_override(list, current_settings(ship));
    for (size_t n = json_array_size(list); n-- > 0;) {
        const char *name = hf_mysqld_name_at(list, n);
        bool wanted = affects_results(name) ? !recorded || !reader.dialect->knows_changes
                                            : !replays || hf_mysqld_is(HF_USE_REPLAY, name);
        if (!wanted || !hf_mysqld_is_carried(name, hf_mysqld_value_at(list, n)) ||
            hf_mysqld_is(HF_USE_PRODUCTION, name))
            (void)json_array_remove(list, n);
    }
    (void)hf_mysqld_override(list, json_deep_copy(recorded));
    if (!hf_mysqld_value(list, "ssl_cert")) /* the cluster has provided the certificate */
        hf_mysqld_remove(list, "require_secure_transport");
    hf_mysqld_drop_unusable(ship->user, data.text, false, list, NULL);
    copy_keyrings(ship, list);
    return list;
}

static int write_config(const struct hf_ship *ship, const json_t *list, const char *more)
{
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    hf_strbuf_addf(&file, "!include %s/data/backup-my.cnf\n[mysqld]\n", ship->into);
    hf_mariadb_option_line("init_file", hf_ship_path("%s/" HF_MARIADB_INIT, ship->into).text,
                           &file);
    hf_mysqld_print(list, &file);
    hf_strbuf_add(&file, more);
    return hf_strbuf_ok(&file) ? hf_mariadb_write_file(ship->user, ship->into, "my.cnf", file.data)
                               : -ENOMEM;
}

int hf_mariadb_restore_settings(struct hf_ship *ship, const json_t *cut)
{
    json_auto_t *list = list_options(ship, cut, true);
    if (!list)
        return hf_ship_fail(ship, "my_print_defaults cannot read %s/data/my.cnf", ship->into);
    int r = write_config(ship, list, hf_ship_dialect(ship)->replay_options);
    if (r == 0)
        r = hf_mariadb_write_init(hf_ship_dialect(ship), ship->user, ship->into, NULL, "");
    return r < 0 ? hf_ship_fail(ship, "cannot write to %s: %s", ship->into, strerror(-r)) : 0;
}

json_t *hf_mariadb_configure_restored(const struct hf_ship *ship, const json_t *cut, unsigned port)
{
    json_auto_t *list = list_options(ship, cut, false);
    if (list)
        (void)write_config(ship, list, "");
    return hf_mariadb_restored(ship, cut, port);
}

int hf_mariadb_record_format(struct hf_ship *ship)
{
    json_auto_t *values = json_object();
    for (size_t n = 0; n < sizeof(format) / sizeof(format[0]); n++) {
        json_auto_t *rows = json_array();
        if (hf_mariadb_ship_ask(
                ship, hf_ship_path("SHOW GLOBAL VARIABLES LIKE '%s'", format[n][0]).text, rows) < 0)
            return -EIO;
        hf_ship_set_text(values, format[n][0], hf_ship_cell(rows, 0, 1));
    }
    return hf_ship_write(values, hf_ship_path("%s/data", ship->into).text, FORMAT_FILE, true,
                         &ship->error);
}

/* Returns 1, 0 if the directory has no such file, or a negative errno. */
static int read_config(struct hf_ship *ship, const char *directory, const char *name,
                       struct hf_strbuf *out)
{
    char block[4096];
    ssize_t n = 0;
    struct hf_ship_path path = hf_ship_path("%s/%s", directory, name);
    int fd = hf_theirs_open(ship->user, path.text, O_RDONLY, 0);
    if (fd < 0)
        return errno == ENOENT ? 0 : hf_ship_fail(ship, "%s: %s", path.text, strerror(errno));
    while ((n = read(fd, block, sizeof(block))) > 0)
        hf_strbuf_add_bytes(out, block, (size_t)n);
    (void)close(fd);
    return n < 0 || !hf_strbuf_ok(out) ? hf_ship_fail(ship, "cannot read %s", path.text) : 1;
}

static bool is_same_value(const char *needed, const char *configured)
{
    return needed[strspn(needed, "0123456789")]
               ? strcmp(needed, configured) == 0
               : (uint64_t)hf_size_parse(needed, 1) == (uint64_t)hf_size_parse(configured, 1);
}

/* my.cnf may be a link to a file that the previous data still needs, so it is replaced. */
int hf_mariadb_apply_format(struct hf_ship *ship, const json_t *options)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    json_auto_t *values = hf_ship_read(ship->user, hf_ship_path("%s/" FORMAT_FILE, data.text).text);
    struct hf_strbuf HF_STRBUF_CLEANUP lines, HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&lines);
    hf_strbuf_init(&file);
    for (size_t n = 0; options && n < sizeof(format) / sizeof(format[0]); n++) {
        const char *needed = hf_json_text(values, format[n][0]);
        const char *configured = hf_json_text(options, format[n][0]);
        if (needed[0] && !is_same_value(needed, configured[0] ? configured : format[n][1]))
            hf_mariadb_option_line(format[n][0], needed, &lines);
    }
    if (!lines.length)
        return 0;
    if (read_config(ship, data.text, "my.cnf", &file) < 0)
        return -EIO;
    hf_strbuf_addf(&file, "\n# The restored files need these values.\n[mysqld]\n%s", lines.data);
    (void)hf_theirs_unlink(ship->user, hf_ship_path("%s/my.cnf", data.text).text);
    int r = hf_strbuf_ok(&file) ? hf_mariadb_write_file(ship->user, data.text, "my.cnf", file.data)
                                : -ENOMEM;
    return r < 0 ? hf_ship_fail(ship, "cannot write %s/my.cnf: %s", data.text, strerror(-r)) : 0;
}

int hf_mariadb_config_files(struct hf_ship *ship, json_t *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text, HF_STRBUF_CLEANUP hex;
    hf_strbuf_init(&text);
    hf_strbuf_init(&hex);
    for (const char *const *name = HF_ARGV("my.cnf", hf_ship_dialect(ship)->persisted_file); *name;
         name++) {
        hf_strbuf_clear(&text);
        int r = read_config(ship, ship->data, *name, &text);
        hf_ship_to_hex(&text, &hex);
        if (r < 0 || !hf_strbuf_ok(&hex))
            return r < 0 ? r : hf_ship_fail(ship, "out of memory");
        if (r > 0)
            hf_ship_set_text(ret, *name, hex.length ? hex.data : "");
    }
    return 0;
}
