/* replace.c - prepares the replacement of a PostgreSQL data directory. */
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"

/* What the server or Holdfast creates in a data directory, apart from *.conf. */
#define GENERATED                                                                                  \
    "@(base|global|log|pg_*|PG_VERSION|postmaster.*|backup_*|tablespace_map*|current_logfiles|*."  \
    "signal|holdfast[.-]*|lost+found|core*)"

int hf_postgresql_check_replace(struct hf_ship *ship, const json_t *cut)
{
    struct stat wal;
    json_auto_t *tablespaces = hf_ship_names(NULL, hf_ship_path("%s/pg_tblspc", ship->data).text);
    if (json_array_size(tablespaces) || strchr(hf_json_text(cut, "layout"), ' '))
        return hf_ship_fail(ship, "the database has tablespaces");
    if (hf_theirs_lstat(ship->user, hf_ship_path("%s/pg_wal", ship->data).text, &wal) == 0 &&
        S_ISLNK(wal.st_mode))
        return hf_ship_fail(ship, "pg_wal is outside the data directory");
    return 0;
}

void hf_postgresql_archive_rest(struct hf_ship *ship)
{
    json_auto_t *names =
        hf_ship_names(NULL, hf_ship_path("%s/pg_wal/archive_status", ship->data).text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        const char *suffix = strstr(name, ".ready");
        if (suffix &&
            hf_postgresql_put(
                ship, hf_ship_path("%s/pg_wal/%.*s", ship->data, (int)(suffix - name), name).text) <
                0)
            return;
    }
}

/* Other files are copied too, because the settings can refer to certificates and include files. */
int hf_postgresql_copy_settings(struct hf_ship *ship)
{
    json_auto_t *names = hf_ship_names(NULL, ship->data);
    int r = 0;
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (fnmatch("*.@(conf|d)", name, FNM_EXTMATCH) == 0 ||
            fnmatch(GENERATED, name, FNM_EXTMATCH) != 0)
            r = hf_ship_run(ship, ship->data,
                            json_pack("[s, s, s, s, s, o]", "cp", "-a", "--remove-destination",
                                      "--", name, json_sprintf("%s/data", ship->into)));
    }
    return r;
}

/* pg_control begins with the system identifier in every version. */
static uint64_t system_in(const struct hf_ship *ship, const char *data)
{
    uint64_t identifier = 0;
    int fd =
        hf_theirs_open(ship->user, hf_ship_path("%s/global/pg_control", data).text, O_RDONLY, 0);
    if (fd < 0)
        return 0;
    bool complete = read(fd, &identifier, sizeof(identifier)) == (ssize_t)sizeof(identifier);
    (void)close(fd);
    return complete ? identifier : 0;
}

/* The settings of another database or major version might not fit the restored data. */
int hf_postgresql_keep_settings(struct hf_ship *ship)
{
    bool same =
        system_in(ship, ship->data) == system_in(ship, hf_ship_path("%s/data", ship->into).text);
    return same ? hf_postgresql_copy_settings(ship) : 0;
}
