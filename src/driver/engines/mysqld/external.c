/* external.c - finds tables whose files are outside the data directory. */
#include "driver/engines/mysqld/external.h"

#include <errno.h>
#include <fnmatch.h>
#include <string.h>

#include "base/match.h"
#include "base/theirs.h"
#include "driver/ship/ship.h"

struct search {
    const char *user, *pattern;
    const char *skipped; /* a directory, or NULL */
    json_t *directories; /* grows during the search */
    json_t *found;
};

static void search_directory(struct search *search, const char *path)
{
    if (search->skipped && hf_path_within(path, search->skipped))
        return;
    DIR *directory = hf_theirs_opendir(search->user, path);
    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        if (fnmatch(search->pattern, entry->d_name, FNM_EXTMATCH) == 0)
            hf_ship_add(search->found, "%s/%s", path, entry->d_name);
        else if (entry->d_name[0] != '.' &&
                 (entry->d_type == DT_DIR || entry->d_type == DT_UNKNOWN))
            hf_ship_add(search->directories, "%s/%s", path, entry->d_name);
    }
    (void)closedir(directory);
}

static int search_all(void *argument)
{
    struct search *search = argument;
    for (size_t n = 0; n < json_array_size(search->directories); n++)
        search_directory(search, json_string_value(json_array_get(search->directories, n)));
    return 0;
}

static json_t *find(struct search search)
{
    search.found = json_array();
    (void)hf_theirs_do(search.user, search_all, &search);
    return search.found;
}

/* A database's directory can be a symbolic link, which the search follows only at its start. */
json_t *hf_external_links(const char *user, const char *data)
{
    json_auto_t *names = hf_ship_names(user, data);
    json_auto_t *databases = json_array();
    for (size_t n = 0; n < json_array_size(names); n++)
        hf_ship_add(databases, "%s/%s", data, json_string_value(json_array_get(names, n)));
    return find((struct search){.user = user, .pattern = "*.isl", .directories = databases});
}

bool hf_external_unlink(const char *user, const char *backup, struct hf_error *error)
{
    json_auto_t *links = hf_external_links(user, backup);
    for (size_t n = 0; n < json_array_size(links); n++) {
        const char *path = json_string_value(json_array_get(links, n));
        if (hf_theirs_unlink(user, path) < 0) {
            hf_error_set(error, "cannot remove %s: %s", path, strerror(errno));
            return false;
        }
    }
    return true;
}

json_t *hf_external_tablespaces(const char *user, const char *data, const char *directories)
{
    json_auto_t *roots = json_array();
    struct hf_ship_path list = hf_ship_path("%s", directories);
    for (char *rest = list.text; rest;) {
        char *root = strsep(&rest, ";");
        for (size_t length = strlen(root); length > 1 && root[length - 1] == '/';)
            root[--length] = '\0';
        if (root[0] == '/')
            hf_ship_add(roots, "%s", root);
    }
    return find((struct search){
        .user = user, .pattern = "*.@(ibd|ibu)", .skipped = data, .directories = roots});
}
