/*
 * places.c - where a data directory has what the server keeps for good. No setting but
 * data_directory moves any of it: a link or a mount does.
 */
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/postgresql.h"

/* What is not there in a version was not moved. Statistics and the server's log are no loss. */
static const char *const parts[][2] = {
    {"pg_wal", "the write-ahead log"},
    {"base", "the base directory"},
    {"global", "the shared catalog directory"},
    {"pg_tblspc", "the tablespace directory"},
    {"pg_xact", "the commit log"},
    {"pg_multixact", "the multixact directory"},
    {"pg_twophase", "the prepared transaction directory"},
    {"pg_commit_ts", "the commit timestamp directory"},
    {"pg_subtrans", "the subtransaction directory"},
    {"pg_logical", "the logical decoding directory"},
    {"pg_replslot", "the replication slot directory"},
};

bool hf_postgresql_each_entry(const char *as, const char *folder,
                              bool (*each)(void *user, const char *name), void *user)
{
    DIR *entries = hf_theirs_opendir(as, folder);
    const struct dirent *entry;
    bool goes_on = true;
    while (entries && goes_on && (entry = readdir(entries)) != NULL)
        goes_on = entry->d_name[0] == '.' || each(user, entry->d_name);
    if (entries)
        (void)closedir(entries);
    return goes_on;
}

struct walk {
    struct hf_server_places *places;
    const char *folder, *what;
};

static bool one_link(void *user, const char *name)
{
    const struct walk *walk = user;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s/%s", walk->places->request->engine.data, walk->folder,
                   name);
    bool tablespace = strcmp(walk->folder, "pg_tblspc") == 0;
    if (!hf_server_places_has(walk->places, path) &&
        !(tablespace && hf_postgresql_is_temporary(walk->places->request, name)))
        hf_server_places_check(walk->places,
                               tablespace ? HF_FINDING_TABLESPACE_LOCAL : HF_FINDING_DATA_LOCAL,
                               walk->what, path, false);
    return true;
}

static void look_below(struct hf_server_places *places, const char *folder, const char *what)
{
    struct walk walk = {places, folder, what};
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", places->request->engine.data, folder);
    (void)hf_postgresql_each_entry(places->request->engine.user, path, one_link, &walk);
}

static int look_at_all(void *argument)
{
    struct hf_server_places *places = argument;
    for (size_t p = 0; p < sizeof(parts) / sizeof(parts[0]); p++)
        hf_server_places_look(places, parts[p][1], parts[p][0]);
    look_below(places, "pg_tblspc", "the tablespace");
    look_below(places, "base", "the database");
    return 0;
}

/* One process for all of it: there may be thousands of databases. */
void hf_postgresql_places(struct hf_server_places *places)
{
    if (places->count > 0)
        (void)hf_theirs_do(places->request->engine.user, look_at_all, places);
}
