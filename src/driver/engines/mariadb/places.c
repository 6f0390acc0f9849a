/*
 * places.c - where a server keeps what it writes for good: folders and files that settings name,
 * and what links have led out of the data directory.
 *
 * What DATA/my.cnf says is asked of the server's own program, which knows the groups, includes and
 * the order; only when there is such a file, for that takes a process. What it calls a place it
 * may name by a folder, a file, the beginning of files' names, or a list of files.
 */
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/needs.h"

#define ASK_MS 5000u
#define DEFAULTS "--defaults-file="

/* Settings that move something; what is only for people or for the moment is no loss. */
static const char *const moving[] = {
    "innodb_data_home_dir",
    "innodb_log_group_home_dir",
    "innodb_undo_directory",
    "log_bin",
    "log_bin_index",
    "relay_log",
    "relay_log_index",
    "aria_log_dir_path",
    "log_tc",
    "rocksdb_datadir",
    "rocksdb_wal_dir",
};

bool hf_mariadb_is_location(const char *name)
{
    return hf_server_key_in(name, moving, sizeof(moving) / sizeof(moving[0]));
}

void hf_mariadb_doubt_places(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    hf_server_doubt_places(request, moving, sizeof(moving) / sizeof(moving[0]), out);
}

/* The options of the file that the command names, as its program lists them: "--a=b --c". */
static void read_defaults(const struct hf_server_command *command, const char *user, char *text,
                          size_t size)
{
    struct hf_server_command ask = {.count = 0};
    text[0] = '\0';
    if (strncmp(command->argv[1], DEFAULTS, strlen(DEFAULTS)) != 0 ||
        !hf_server_add(&ask, "%s", command->argv[0]) ||
        !hf_server_add(&ask, "%s", command->argv[1]) || !hf_server_add(&ask, "--print-defaults") ||
        hf_server_ask_program(&ask, user, hf_monotonic_ms() + ASK_MS, text, size) != 0)
        return;
    const char *options = strstr(text, "\n--");
    memmove(text, options ? options : "", options ? strlen(options) + 1 : 1);
}

/* The value of an option "--name=value"; NULL: it is another one. */
static const char *value_of(const char *option, const char *name)
{
    char key[64];
    size_t length = strcspn(option, "= ");
    (void)snprintf(key, sizeof(key), "%.*s", (int)length, option);
    hf_mariadb_name(key);
    const char *plain = strncmp(key, "__loose_", 8) == 0 ? key + 8 : key + 2;
    if (strncmp(key, "__", 2) != 0 || strcmp(plain, name) != 0)
        return NULL;
    return option[length] == '=' ? option + length + 1 : "";
}

/* The last one counts, and the command line comes after the file. */
static void find_value(const struct hf_server_command *command, const char *defaults,
                       const char *name, char *ret, size_t size)
{
    ret[0] = '\0';
    for (const char *at = defaults; at && *at; at = strstr(at + 1, " --")) {
        const char *value = value_of(at + 1, name);
        const char *end = value ? strstr(value, " --") : NULL;
        if (value)
            (void)snprintf(ret, size, "%.*s", (int)(end ? (size_t)(end - value) : strlen(value)),
                           value);
    }
    for (size_t a = 2; a < command->count; a++) {
        const char *value = value_of(command->argv[a], name);
        if (value)
            (void)snprintf(ret, size, "%s", value);
    }
    for (size_t length = strlen(ret); length > 0 && strchr(" \n", ret[length - 1]);)
        ret[--length] = '\0';
}

/* "ibdata1:12M;/fast/ibdata2:50M:autoextend": below innodb_data_home_dir, unless it begins with /.
 */
static void look_at_files(struct hf_server_places *places, char *list)
{
    char *rest = list;
    const char *file;
    while ((file = strsep(&rest, ";")) != NULL) {
        char path[PATH_MAX];
        (void)snprintf(path, sizeof(path), "%.*s", (int)strcspn(file, ":"), file);
        if (path[0] == '/')
            hf_server_places_look(places, "innodb_data_file_path:", path);
    }
}

/* Configuration, keys and what is for people may be anywhere. */
static bool is_kept(const char *name)
{
    static const char *const others[] = {".cnf", ".err", ".log", ".pem", ".pid"};
    const char *end = strrchr(name, '.');
    for (size_t k = 0; end && k < sizeof(others) / sizeof(others[0]); k++)
        if (strcmp(end, others[k]) == 0)
            return false;
    return name[0] != '.';
}

/* Databases, logs and tablespaces are entries of the data directory. */
static int look_at_links(void *argument)
{
    struct hf_server_places *places = argument;
    DIR *entries = hf_theirs_opendir(places->request->engine.user, places->request->engine.data);
    const struct dirent *entry;
    while (entries && (entry = readdir(entries)) != NULL)
        if (entry->d_type != DT_REG && is_kept(entry->d_name))
            hf_server_places_look(places, "the database or file", entry->d_name);
    if (entries)
        (void)closedir(entries);
    return 0;
}

void hf_mariadb_places(const struct hf_server_command *command, struct hf_server_places *places)
{
    char defaults[16384], value[PATH_MAX], what[64];
    if (places->count == 0)
        return;
    read_defaults(command, places->request->engine.user, defaults, sizeof(defaults));
    for (size_t m = 0; m < sizeof(moving) / sizeof(moving[0]); m++) {
        find_value(command, defaults, moving[m], value, sizeof(value));
        (void)snprintf(what, sizeof(what), "%s:", moving[m]);
        if (value[0])
            hf_server_places_look(places, what, value);
    }
    find_value(command, defaults, "innodb_data_file_path", value, sizeof(value));
    look_at_files(places, value);
    (void)hf_theirs_do(places->request->engine.user, look_at_links, places);
}

/* ---- Tables ---- */

/* InnoDB keeps the path of one that is elsewhere in TABLE.isl; the other engines have links. */
static void look_at_table(struct hf_server_places *places, const char *database,
                          const struct dirent *entry)
{
    char folder[PATH_MAX], name[PATH_MAX], path[PATH_MAX];
    const char *end = strrchr(entry->d_name, '.');
    (void)snprintf(name, sizeof(name), "%s/%s", database, entry->d_name);
    if (entry->d_type == DT_LNK)
        hf_server_places_check(places, HF_FINDING_TABLE_LOCAL, "the table", name, false);
    if (!end || strcmp(end, ".isl") != 0)
        return;
    (void)snprintf(folder, sizeof(folder), "%s/%s", places->request->engine.data, database);
    if (hf_server_read_file(places->request->engine.user, folder, entry->d_name, path,
                            sizeof(path)) < 0)
        return;
    path[strcspn(path, "\r\n")] = '\0';
    if (path[0] == '/')
        hf_server_places_check(places, HF_FINDING_TABLE_LOCAL, "the table", path, true);
}

static void look_at_database(struct hf_server_places *places, const char *database)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", places->request->engine.data, database);
    DIR *entries = hf_theirs_opendir(places->request->engine.user, path);
    const struct dirent *entry;
    while (entries && (entry = readdir(entries)) != NULL)
        look_at_table(places, database, entry);
    if (entries)
        (void)closedir(entries);
}

void hf_mariadb_table_places(struct hf_server_places *places)
{
    DIR *entries = hf_theirs_opendir(places->request->engine.user, places->request->engine.data);
    const struct dirent *entry;
    while (entries && (entry = readdir(entries)) != NULL)
        if (entry->d_name[0] != '.' && entry->d_type != DT_REG)
            look_at_database(places, entry->d_name);
    if (entries)
        (void)closedir(entries);
}
