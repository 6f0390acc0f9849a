/*
 * restore_check.c - checks the result of a recovery, and resolves the statements that it cut short.
 *
 * DROP DATABASE marks the database as invalid, removes its files, and only then commits. DROP
 * TABLESPACE also removes its directory first. Other sessions can commit in between, so a cut that
 * loses no commit may lie within such a statement. If the files still exist, the statement is
 * undone; otherwise it is completed.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"

#define PG_DATABASE 1262U
#define INVALID (-2) /* DATCONNLIMIT_INVALID_DB */
#define BLOCK_MAX 32768U

/* VACUUM ignores an invalid database, so the commit status of its rows may have been removed. */
#define INVALID_DATABASES                                                                          \
    "SELECT oid, quote_ident(datname), (pg_stat_file(CASE dattablespace WHEN 1663 THEN 'base' "    \
    "ELSE format('pg_tblspc/%s/PG_%s_%s', dattablespace, "                                         \
    "current_setting('server_version_num')::int / 10000, catalog_version_no) END || '/' || oid "   \
    "|| '/PG_VERSION', true)).size IS NULL, age(datfrozenxid) <= age(oldest_xid) AND "             \
    "mxid_age(datminmxid) <= mxid_age(oldest_multi_xid) FROM pg_database, pg_control_system(), "   \
    "pg_control_checkpoint() WHERE datconnlimit = -2"

#define REMOVED_TABLESPACES                                                                        \
    "SELECT quote_ident(spcname) FROM pg_tablespace WHERE oid >= 16384 AND oid::text NOT IN "      \
    "(SELECT pg_ls_dir('pg_tblspc'))"

/* The history file of the new timeline ends with "before LSN X/X" or "after LSN X/X". */
#define STOPPED_AT                                                                                 \
    "SELECT substring(pg_read_file('pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) "   \
    "|| '.history') FROM 'LSN ([0-9A-F/]+)[[:space:]]*$')::pg_lsn - '0/0'"

#define EARLIER "To recover it, restore to a time before that statement."

/* pg_filenode.map has a header of two words, and then pairs of an OID and a file number. */
static int open_pg_database(const struct hf_ship *ship)
{
    uint32_t map[128] = {0};
    uint32_t number = PG_DATABASE;
    int fd = hf_theirs_open(
        ship->user, hf_ship_path("%s/data/global/pg_filenode.map", ship->into).text, O_RDONLY, 0);
    if (fd < 0)
        return fd;
    ssize_t length = read(fd, map, sizeof(map));
    (void)close(fd);
    for (size_t n = 2; length == (ssize_t)sizeof(map) && n < sizeof(map) / sizeof(map[0]); n += 2)
        number = map[n] == PG_DATABASE ? map[n + 1] : number;
    return hf_theirs_open(ship->user, hf_ship_path("%s/data/global/%u", ship->into, number).text,
                          O_RDONLY, 0);
}

/* A row is aligned and begins with its OID. A chance match only adds an OID of no database. */
json_t *hf_postgresql_invalid_in_backup(const struct hf_ship *ship)
{
    static uint32_t words[BLOCK_MAX / sizeof(uint32_t)];
    unsigned major = hf_postgresql_version_in(ship, hf_ship_path("%s/data", ship->into).text);
    size_t limit_at = (major < 15 ? 208 : 80) / sizeof(uint32_t); /* of datconnlimit */
    int fd = open_pg_database(ship);
    if (fd < 0)
        return NULL;
    json_t *oids = json_array();
    for (ssize_t length; (length = read(fd, words, sizeof(words))) > 0;)
        for (size_t n = 0; n + limit_at < (size_t)length / sizeof(uint32_t); n++)
            if (words[n + limit_at] == (uint32_t)INVALID)
                hf_ship_add(oids, "%u", words[n]);
    (void)close(fd);
    return oids;
}

static int check_position(struct hf_ship *ship, const json_t *cut)
{
    json_auto_t *rows = json_array();
    if (hf_json_bool(cut, "immediate"))
        return 0;
    if (hf_postgresql_ship_ask(ship, STOPPED_AT, rows) < 0)
        return -EIO;
    uint64_t position = strtoull(hf_ship_cell(rows, 0, 0), NULL, 10);
    if (position == hf_json_uint(cut, json_object_get(cut, "stop") ? "stop" : "position"))
        return 0;
    return hf_ship_fail(ship,
                        "recovery ended at WAL position %X/%X instead of %s, so the archived WAL "
                        "does not belong to this target; see %s/log",
                        (unsigned)(position >> 32), (unsigned)position, hf_json_text(cut, "at"),
                        ship->into);
}

static int complete(struct hf_ship *ship, const char *kind, const char *name)
{
    hf_ship_warn(
        ship, "drop-running",
        "DROP %s %s had removed its files at the target, so the restore completed it. " EARLIER,
        kind, name);
    return hf_postgresql_ship_ask(ship, hf_ship_path("DROP %s %s", kind, name).text, NULL);
}

/* The files are intact only if the WAL of this recovery made the database invalid: production
 * discards the database's dirty buffers at that point, so a later backup lacks them. */
static int resolve_database(struct hf_ship *ship, const json_t *rows, size_t n,
                            const json_t *invalid)
{
    const char *oid = hf_ship_cell(rows, n, 0);
    const char *name = hf_ship_cell(rows, n, 1);
    if (hf_json_contains(invalid, oid))
        return 0;
    if (hf_ship_cell(rows, n, 2)[0] == 't')
        return complete(ship, "DATABASE", name);
    if (!invalid || hf_ship_cell(rows, n, 3)[0] != 't') {
        hf_ship_warn(
            ship, "drop-running",
            "database %s is invalid, because DROP DATABASE began before the target. " EARLIER,
            name);
        return 0;
    }
    hf_ship_warn(ship, "drop-running",
                 "DROP DATABASE %s had begun at the target, and the restore undid it. The "
                 "database is intact, but has lost any CONNECTION LIMIT.",
                 name);
    return hf_postgresql_ship_ask(
        ship, hf_ship_path("UPDATE pg_database SET datconnlimit = -1 WHERE oid = %s", oid).text,
        NULL);
}

int hf_postgresql_check_recovery(struct hf_ship *ship, const json_t *cut, const json_t *invalid)
{
    json_auto_t *databases = json_array();
    json_auto_t *tablespaces = json_array();
    if (hf_postgresql_ship_ask(ship, "SET search_path = pg_catalog", NULL) < 0 ||
        hf_postgresql_ship_ask(ship, "SET default_transaction_read_only = off", NULL) < 0 ||
        check_position(ship, cut) < 0 ||
        hf_postgresql_ship_ask(ship, INVALID_DATABASES, databases) < 0 ||
        hf_postgresql_ship_ask(ship, REMOVED_TABLESPACES, tablespaces) < 0)
        return -EIO;
    int r = 0;
    for (size_t n = 0; r == 0 && n < json_array_size(databases); n++)
        r = resolve_database(ship, databases, n, invalid);
    for (size_t n = 0; r == 0 && n < json_array_size(tablespaces); n++)
        r = complete(ship, "TABLESPACE", hf_ship_cell(tablespaces, n, 0));
    return r;
}
