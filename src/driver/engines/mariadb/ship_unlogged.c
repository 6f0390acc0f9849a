/*
 * ship_unlogged.c - keeps a replica from taking a base backup that lacks the primary's unlogged
 * changes (sql_log_bin = 0).
 *
 * Such changes leave no record, and comparing all rows would cost as much as the backup. This
 * compares the table definitions and the times of the last writes. A replica applies a logged write
 * after the primary, so an older time there means that it never got the write. A false alarm only
 * moves the backup to the primary.
 */
#include <stdlib.h>
#include <string.h>

#include "driver/engines/mariadb/shipper.h"

#define TOLERANCE_S 2
#define USER_SCHEMAS                                                                               \
    "table_schema NOT IN ('information_schema', 'performance_schema', 'sys', 'mysql')"
#define DEFINITIONS_SQL                                                                            \
    "SELECT CONCAT((SELECT BIT_XOR(CRC32(CONCAT_WS('.', table_schema, table_name, column_name, "   \
    "column_type))) FROM information_schema.columns WHERE " USER_SCHEMAS "), '.', (SELECT "        \
    "BIT_XOR(CRC32(CONCAT_WS('.', table_schema, table_name, index_name, column_name))) FROM "      \
    "information_schema.statistics WHERE " USER_SCHEMAS "))"
#define TABLES_SQL                                                                                 \
    "SELECT CRC32(CONCAT(table_schema, '.', table_name)), FLOOR(UNIX_TIMESTAMP(update_time)), "    \
    "CONCAT(table_schema, '.', table_name) FROM information_schema.tables WHERE " USER_SCHEMAS
/* Holdfast's request to the replica is limited to 8 KiB. A busy table proves the least. */
#define WRITTEN_SQL TABLES_SQL " AND update_time IS NOT NULL ORDER BY update_time LIMIT 200"

static int read_definitions(struct hf_ship *ship, json_t *rows)
{
    if (hf_ship_dialect(ship)->kind == HF_ENGINE_MYSQL &&
        hf_mariadb_ship_ask(ship, "SET information_schema_stats_expiry = 0", NULL) < 0)
        return -EIO;
    return hf_mariadb_ship_ask(ship, DEFINITIONS_SQL, rows);
}

static json_int_t number_in(const json_t *rows, size_t row, size_t column)
{
    return strtoll(hf_ship_cell(rows, row, column), NULL, 10);
}

int hf_mariadb_summarize_tables(struct hf_ship *ship, json_t *request)
{
    json_auto_t *definitions = json_array();
    json_auto_t *rows = json_array();
    json_auto_t *written = json_object();
    if (read_definitions(ship, definitions) < 0 || hf_mariadb_ship_ask(ship, WRITTEN_SQL, rows) < 0)
        return -EIO;
    for (size_t n = 0; n < json_array_size(rows); n++)
        hf_ship_set_number(written, hf_ship_cell(rows, n, 0), (uint64_t)number_in(rows, n, 1));
    hf_ship_set_text(request, "definitions", hf_ship_cell(definitions, 0, 0));
    return json_object_set(request, "written", written);
}

int hf_mariadb_compare_tables(struct hf_ship *ship, const json_t *request)
{
    json_auto_t *server = json_array();
    json_auto_t *rows = json_array();
    if (!json_object_get(request, "definitions")) /* the primary's node runs an older version */
        return 0;
    if (read_definitions(ship, server) < 0 || hf_mariadb_ship_ask(ship, TABLES_SQL, rows) < 0 ||
        hf_mariadb_ship_ask(ship, "SELECT UNIX_TIMESTAMP()", server) < 0 ||
        hf_mariadb_ship_ask(ship, "SHOW GLOBAL STATUS LIKE 'Uptime'", server) < 0)
        return -EIO;
    if (!hf_json_is(request, "definitions", hf_ship_cell(server, 0, 0)))
        return hf_ship_fail(ship, "its table definitions differ from the primary's, for example "
                                  "after a change with sql_log_bin = 0");
    json_int_t started_s = number_in(server, 1, 0) - number_in(server, 2, 1);
    for (size_t n = 0; n < json_array_size(rows); n++) {
        /* InnoDB forgets the time at a restart. */
        json_int_t own_s = number_in(rows, n, 1) ? number_in(rows, n, 1) : started_s;
        if (hf_json_int(json_object_get(request, "written"), hf_ship_cell(rows, n, 0)) >
            own_s + TOLERANCE_S)
            return hf_ship_fail(ship,
                                "it may lack the primary's last write to %s, for example one with "
                                "sql_log_bin = 0",
                                hf_ship_cell(rows, n, 2));
    }
    return 0;
}
