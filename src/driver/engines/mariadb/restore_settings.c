/*
 * restore_settings.c - gives a restored server the settings that affect replay and query results.
 *
 * A restore point records their values. For an older restore point they come from the my.cnf of its
 * base backup and the current engine.settings. Other settings are left out: paths could point into
 * the production instance, and memory sizes might not fit beside it.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/size.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mariadb/shipper.h"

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
        "WHERE" HF_SQL_IS_CHANGED "HAVING FIND_IN_SET(name, '%s')",
        HF_MARIADB_RESULT_OPTIONS);
    json_auto_t *rows = json_array(), *settings = json_object();
    int r = hf_mariadb_ship_ask(ship, query.text, rows);
    for (size_t n = 0; n < json_array_size(rows); n++)
        hf_ship_set_text(settings, hf_ship_cell(rows, n, 0), hf_ship_cell(rows, n, 1));
    return r < 0 ? r : json_object_set(cut, "settings", settings);
}

int hf_mariadb_restore_settings(struct hf_ship *ship, const json_t *cut)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    const char *current = hf_json_text(json_object_get(ship->order, "settings"), ship->name), *name;
    json_auto_t *settings = json_incref(json_object_get(cut, "settings"));
    const json_t *value;
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    if (!settings)
        settings = hf_mariadb_options(hf_ship_dialect(ship),
                                      hf_mariadb_ship_tool(ship, "my_print_defaults").path,
                                      ship->user, data.text, current);
    if (!settings)
        return hf_ship_fail(ship, "my_print_defaults cannot read %s/my.cnf", data.text);
    hf_strbuf_addf(&file, "!include %s/backup-my.cnf\n[mysqld]\n", data.text);
    hf_mariadb_option_line("init_file", hf_ship_path("%s/" HF_MARIADB_INIT, ship->into).text,
                           &file);
    json_object_foreach(settings, name, value)
    {
        if (json_is_string(value) && strstr(HF_MARIADB_RESULT_OPTIONS "lower_case_table_names,",
                                            hf_ship_path(",%s,", name).text))
            hf_mariadb_option_line(name, json_string_value(value), &file);
    }
    int r = hf_strbuf_ok(&file) ? hf_mariadb_write_file(ship->user, ship->into, "my.cnf", file.data)
                                : -ENOMEM;
    if (r == 0)
        r = hf_mariadb_write_init(hf_ship_dialect(ship), ship->user, ship->into, NULL, "");
    return r < 0 ? hf_ship_fail(ship, "cannot write to %s: %s", ship->into, strerror(-r)) : 0;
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

/* Returns 1, 0 if the directory has no my.cnf, or a negative errno. */
static int read_config(struct hf_ship *ship, const char *directory, struct hf_strbuf *out)
{
    char block[4096];
    ssize_t n = 0;
    struct hf_ship_path path = hf_ship_path("%s/my.cnf", directory);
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
    if (read_config(ship, data.text, &file) < 0)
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
    int r = read_config(ship, ship->data, &text);
    if (r <= 0)
        return r;
    hf_ship_to_hex(&text, &hex);
    if (!hf_strbuf_ok(&hex))
        return hf_ship_fail(ship, "out of memory");
    hf_ship_set_text(ret, "my.cnf", hex.data);
    return 0;
}
