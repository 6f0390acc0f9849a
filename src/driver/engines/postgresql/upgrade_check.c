/* upgrade_check.c - what a major upgrade needs to know about a database, and what it would lose. */
#include <dlfcn.h>
#include <string.h>

#include "base/cut.h"
#include "driver/engines/postgresql/preload.h"
#include "driver/engines/postgresql/shipper.h"

#define OLD "current_setting('server_version_num')::int < 170000"

/* pg_upgrade would succeed, or fail only after the server has stopped. */
static const char losses[] =
    "SELECT format('pg_upgrade cannot keep the position of the subscription %s, so it would skip "
    "incoming rows. Stop the writes on its publisher, let it catch up and drop it. After the "
    "upgrade, create it again with copy_data = false', subname) FROM pg_subscription WHERE " OLD
    " UNION ALL SELECT format('pg_upgrade would lose the logical replication slot %s; let its "
    "consumer catch up, then drop the slot', slot_name) FROM pg_replication_slots "
    "WHERE slot_type = 'logical' AND NOT temporary AND " OLD
    " UNION ALL SELECT format('the logical replication slot %s has no consumer, which must read it "
    "to the end when the server stops; start the consumer, or drop the slot', slot_name) "
    "FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT active"
    " UNION ALL SELECT format('the transaction %L is prepared; commit it or roll it back', gid) "
    "FROM pg_prepared_xacts"
    " UNION ALL SELECT format('pg_upgrade would lose the replication origin %s; note its position "
    "and drop it', roname) FROM pg_replication_origin WHERE roname !~ '^pg_[0-9_]+$'";

static const char locale[] =
    "SELECT unnest(ARRAY['--encoding=' || pg_encoding_to_char(encoding), '--lc-collate=' || "
    "datcollate, '--lc-ctype=' || datctype]) FROM pg_database WHERE datname = 'template0'";

/* Holdfast passes some of these on the command line, so the files do not have them. */
static const char limits[] =
    "SELECT format('--%s=%s', name, setting) FROM pg_settings WHERE name IN ('max_connections', "
    "'max_locks_per_transaction', 'max_prepared_transactions', 'max_replication_slots', "
    "'max_wal_senders', 'max_worker_processes', 'track_commit_timestamp', 'wal_level', "
    "'wal_log_hints', 'archive_mode')";

static const char physical_slots[] =
    "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary AND "
    "slot_name !~ '^holdfast_'";

static const char libraries[] =
    "SELECT probin FROM pg_proc p JOIN pg_language l ON l.oid = prolang WHERE lanname = 'c' AND "
    "p.oid >= 16384 UNION SELECT plugin::text FROM pg_replication_slots WHERE plugin IS NOT NULL "
    "UNION SELECT btrim(one, ' \"') FROM pg_settings, unnest(string_to_array(" HF_WITHOUT_MODULE_SQL
    ", ',')) one WHERE name LIKE '%\\_preload\\_libraries'";

static const char outdated[] =
    "SELECT format('%s in %s', name, current_database()) FROM pg_available_extensions "
    "WHERE installed_version <> default_version ORDER BY 1";

/* Adds the first column to a list, without duplicates. */
static int collect(struct hf_ship *ship, const char *statement, json_t *list)
{
    json_auto_t *rows = json_array();
    int r = hf_postgresql_ship_ask(ship, statement, rows);
    for (size_t n = 0; n < json_array_size(rows); n++)
        if (!hf_json_contains(list, hf_ship_cell(rows, n, 0)))
            hf_ship_add(list, "%s", hf_ship_cell(rows, n, 0));
    return r;
}

static int collect_everywhere(struct hf_ship *ship, const char *sockets, const char *statement,
                              json_t *list)
{
    json_auto_t *databases = json_array();
    int r =
        collect(ship, "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2",
                databases);
    for (size_t n = 0; r == 0 && n < json_array_size(databases); n++) {
        r = hf_postgresql_ship_open(ship, sockets, (unsigned)hf_json_int(ship->order, "port"),
                                    json_string_value(json_array_get(databases, n)));
        if (r == 0)
            r = collect(ship, statement, list);
    }
    return r;
}

static json_t *new_list(json_t *facts, const char *key)
{
    json_t *list = json_array();
    (void)json_object_set_new(facts, key, list);
    return list;
}

int hf_postgresql_upgrade_facts(struct hf_ship *ship, const char *sockets, json_t *facts)
{
    json_auto_t *lost = json_array();
    json_auto_t *superuser = json_array();
    if (collect(ship, losses, lost) < 0)
        return -EIO;
    if (json_array_size(lost))
        return hf_ship_fail(ship, "%s", json_string_value(json_array_get(lost, 0)));
    if (collect(ship, "SELECT rolname FROM pg_roles WHERE oid = 10", superuser) < 0 ||
        collect(ship, locale, new_list(facts, "locale")) < 0 ||
        collect(ship, limits, new_list(facts, "limits")) < 0 ||
        collect(ship, "SELECT 1 WHERE " HF_MODULE_LOADED_SQL, new_list(facts, "module")) < 0 ||
        collect(ship, physical_slots, new_list(facts, "slots")) < 0)
        return -EIO;
    (void)json_object_set(facts, "superuser", json_array_get(superuser, 0));
    return collect_everywhere(ship, sockets, libraries, new_list(facts, "libraries"));
}

int hf_postgresql_outdated_extensions(struct hf_ship *ship, const char *sockets)
{
    json_auto_t *names = json_array();
    int r = collect_everywhere(ship, sockets, outdated, names);
    for (size_t n = 0; n < json_array_size(names); n++)
        hf_ship_warn(ship, "extension-outdated",
                     "after the upgrade, run ALTER EXTENSION ... UPDATE for %s",
                     json_string_value(json_array_get(names, n)));
    return r;
}

/* Outside a server, its symbols are missing. The loader has then found every dependency. */
int hf_postgresql_libraries_load(struct hf_ship *ship, const json_t *request)
{
    static struct hf_driver_engine engine;
    const json_t *names = json_object_get(request, "libraries");
    hf_cut(engine.bindir, sizeof(engine.bindir), "%s", hf_json_text(request, "bindir"));
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (!name || !name[0])
            continue;
        name += strncmp(name, "$libdir/", strlen("$libdir/")) == 0 ? strlen("$libdir/") : 0;
        const char *suffix = strrchr(name, '.');
        struct hf_ship_path file =
            hf_ship_path("%s%s", name, suffix && strcmp(suffix, ".so") == 0 ? "" : ".so");
        struct hf_ship_path path = file;
        if (name[0] != '/')
            hf_postgresql_library(&engine, (unsigned)hf_json_int(request, "version"), file.text,
                                  path.text, sizeof(path.text));
        const char *problem = dlopen(path.text, RTLD_LAZY | RTLD_LOCAL) ? NULL : dlerror();
        if (problem && !strstr(problem, "undefined symbol"))
            return hf_ship_fail(ship,
                                "the new version cannot load a library that the database "
                                "uses: %s. Install it on every possible owner",
                                problem);
    }
    return 0;
}
