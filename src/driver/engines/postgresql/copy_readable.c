/*
 * copy_readable.c - finds files whose permissions or names would make a rewind or a full copy fail.
 *
 * pg_rewind and pg_basebackup stop at a file that the primary cannot read, after the replica's data
 * is gone. Each server's node therefore publishes such a file as the setting holdfast.unreadable,
 * which any replication login can read. Failure modes: the file is in a tablespace, beyond
 * ENTRIES_MAX or newer than the last check -> the copy fails and is retried.
 */
#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define ENTRIES_MAX 10000U
#define ASK_MS 3000U
#define UNREADABLE_TEXT                                                                            \
    "replicas cannot be rewound or rebuilt: user %s cannot read %s in the primary's data "         \
    "directory; move it elsewhere or change its owner"

#define TAR_NAME_MAX 99U
#define LONG_MARK "//" /* before a name that only a full copy rejects */
#define LONG_TEXT                                                                                  \
    "replicas cannot be rebuilt: the name %s... in the primary's data directory is too long for "  \
    "pg_basebackup; rename or move it"

struct walk {
    const struct hf_driver_engine *engine;
    hf_entry_fn each;
    void *context;
};

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool visit(struct walk *walk, const char *prefix, const char *entry)
{
    bool relations = strcmp(prefix, "global/") == 0 || (starts_with(prefix, "base/") && prefix[5]);
    if ((relations && isdigit((unsigned char)entry[0])) || starts_with(entry, "pgsql_tmp") ||
        strcmp(entry, ".") == 0 || strcmp(entry, "..") == 0)
        return false;
    struct hf_ship_path name = hf_ship_path("%s%s", prefix, entry);
    struct hf_ship_path path = hf_ship_path("%s/%s", walk->engine->data, name.text);
    struct stat file;
    if (hf_theirs_lstat(walk->engine->user, path.text, &file) < 0)
        return false;
    bool internal = !prefix[0] && starts_with(entry, "pg_") && !strchr(entry, '.') &&
                    strcmp(entry, "pg_log") != 0 && !S_ISREG(file.st_mode);
    return !internal && walk->each(walk->context, path.text, name.text, file.st_mode) &&
           S_ISDIR(file.st_mode);
}

/* Breadth first, so that the limit applies to the database directories and not to the top level. */
static int walk_all(void *argument)
{
    struct walk *walk = argument;
    json_auto_t *prefixes = json_pack("[s]", "");
    unsigned entries = 0;
    for (size_t n = 0; n < json_array_size(prefixes) && entries < ENTRIES_MAX; n++) {
        const char *prefix = json_string_value(json_array_get(prefixes, n));
        DIR *directory = hf_theirs_opendir(walk->engine->user,
                                           hf_ship_path("%s/%s", walk->engine->data, prefix).text);
        if (!directory)
            continue;
        for (const struct dirent *entry = readdir(directory); entry && entries < ENTRIES_MAX;
             entry = readdir(directory), entries++) {
            if (visit(walk, prefix, entry->d_name))
                hf_ship_add(prefixes, "%s%s/", prefix, entry->d_name);
        }
        (void)closedir(directory);
    }
    return 0;
}

void hf_postgresql_walk(const struct hf_driver_engine *engine, hf_entry_fn each, void *context)
{
    (void)hf_theirs_do(engine->user, walk_all, &(struct walk){engine, each, context});
}

struct search {
    const char *user;
    char name[96], long_name[64];
};

static bool permits(struct search *search, const char *path, const char *name, int rights)
{
    if (!search->name[0] && hf_theirs_access(search->user, path, rights) < 0 && errno == EACCES)
        hf_cut(search->name, sizeof(search->name), "%s", name);
    return !search->name[0];
}

static bool check_reading(void *argument, const char *path, const char *name, mode_t mode)
{
    struct search *search = argument;
    if (strlen(name) > TAR_NAME_MAX && (S_ISREG(mode) || S_ISDIR(mode)))
        hf_cut(search->long_name, sizeof(search->long_name), LONG_MARK "%.60s", name);
    return (S_ISREG(mode) || S_ISDIR(mode)) && permits(search, path, name, R_OK);
}

static bool stop_at_first(void *unused, const char *name)
{
    (void)unused;
    (void)name;
    return false;
}

static bool check_erasing(void *argument, const char *path, const char *name, mode_t mode)
{
    struct search *search = argument;
    return S_ISDIR(mode) && strcmp(name, "lost+found") != 0 && !starts_with(name, ".holdfast") &&
           permits(search, path, name, R_OK) &&
           !hf_postgresql_each_entry(search->user, path, stop_at_first, NULL) &&
           permits(search, path, name, W_OK | X_OK);
}

static bool is_long(const char *published)
{
    return starts_with(published, LONG_MARK);
}

static void explain(const char *user, const char *published, char *ret, size_t size)
{
    if (is_long(published))
        hf_cut(ret, size, LONG_TEXT, published + strlen(LONG_MARK));
    else
        hf_cut(ret, size, UNREADABLE_TEXT, user, published);
}

void hf_postgresql_check_readable(const struct hf_driver_request *request,
                                  char ret[HF_DRIVER_TEXT_MAX])
{
    struct search search = {.user = request->engine.user};
    struct hf_error error;
    hf_copy_remove_lost_found(request);
    hf_postgresql_walk(&request->engine, check_reading, &search);
    if (!search.name[0])
        hf_cut(search.name, sizeof(search.name), "%s", search.long_name);
    for (char *c = search.name; *c; c++) {
        if (!isalnum((unsigned char)*c) && !strchr(" ./_-+~#,:", *c))
            *c = '?';
    }
    if (hf_postgresql_set_unreadable(request, search.name, &error) > 0)
        (void)hf_postgresql_signal(request, SIGHUP);
    ret[0] = '\0';
    if (search.name[0])
        explain(search.user, search.name, ret, HF_DRIVER_TEXT_MAX);
}

bool hf_source_is_readable(struct hf_source *source, bool for_rewind)
{
    struct hf_connection *primary = &source->connection;
    if (hf_postgresql_own_ask(primary, "SHOW holdfast.unreadable", hf_monotonic_ms() + ASK_MS) &&
        primary->value[0] && !(for_rewind && is_long(primary->value))) {
        explain(source->request->engine.user, primary->value, source->text, sizeof(source->text));
        return false;
    }
    if (!primary->pg)
        hf_cut(source->text, sizeof(source->text), "the upstream server is not responding");
    return primary->pg != NULL;
}

bool hf_postgresql_can_erase(const struct hf_driver_request *request, struct hf_error *error)
{
    struct search search = {.user = request->engine.user};
    hf_postgresql_walk(&request->engine, check_erasing, &search);
    if (search.name[0])
        hf_error_set(error,
                     "cannot rebuild the replica: user %s cannot delete %s/%s; move it elsewhere "
                     "or change its owner",
                     search.user, request->engine.data, search.name);
    return !search.name[0];
}
