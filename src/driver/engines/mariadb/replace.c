/* replace.c - prepares the replacement of a MariaDB data directory. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mariadb/shipper.h"

static int check_directories(struct hf_ship *ship, const char *data)
{
    const json_t *settings = json_object_get(json_object_get(ship->order, "cluster"), "settings");
    json_auto_t *options =
        hf_mariadb_options(hf_ship_tool(ship, HF_ENGINE_MARIADB, 0, "my_print_defaults").path,
                           ship->user, data, hf_json_text(settings, ship->name));
    if (!options)
        return hf_ship_fail(ship, "my_print_defaults cannot read %s/my.cnf", data);
    for (const char *const *key = HF_ARGV("innodb_data_home_dir", "innodb_log_group_home_dir",
                                          "innodb_undo_directory", "aria_log_dir_path");
         *key; key++) {
        const char *path = hf_json_text(options, *key);
        if (path[0] && strcmp(path, ".") != 0 && strcmp(path, "./") != 0 &&
            strcmp(path, ship->data) != 0)
            return hf_ship_fail(ship, "%s is not the data directory", *key);
    }
    return 0;
}

int hf_mariadb_check_replace(struct hf_ship *ship, const json_t *cut)
{
    (void)cut;
    return check_directories(ship, ship->data);
}

/* After a crash, the next start changes the last file. The archiver then begins a new line. */
void hf_mariadb_archive_rest(struct hf_ship *ship)
{
    json_auto_t *record =
        hf_ship_read(NULL, hf_ship_path("%s/" HF_MARIADB_RECORD, ship->data).text);
    unsigned line = (unsigned)hf_json_int(record, "line");
    unsigned next = (unsigned)hf_json_int(record, "next");
    while (hf_json_is(record, "to", ship->home) &&
           hf_ship_put(hf_ship_path("%s.%06u", hf_json_text(record, "stem"), next).text,
                       hf_ship_path("%s/log", ship->home).text,
                       hf_ship_path(HF_MARIADB_SHIPPED, line, next).text, &ship->error) == 0)
        next++;
}

int hf_mariadb_keep_settings(struct hf_ship *ship)
{
    struct hf_ship_path file = hf_ship_path("%s/my.cnf", ship->data);
    if (hf_theirs_access(ship->user, file.text, F_OK) < 0)
        return check_directories(ship, hf_ship_path("%s/data", ship->into).text);
    return hf_ship_run(
        ship, ship->into,
        json_pack("[s, s, s, s, s]", "cp", "-a", "--remove-destination", file.text, "data"));
}
