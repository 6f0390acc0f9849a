/*
 * copy_drift.c - finds and records skipped changes, which a member's GTIDs do not show.
 *
 * The record is a file in the data directory, which an administrator can delete. Other members can
 * only query the primary, so it also has an unlogged view while that file exists.
 *
 * A promotion that skips changes also creates a numbered view, which stays. Only a later full copy
 * carries that view to another member, so a replica without it may have the skipped rows.
 */
#include "driver/engines/mariadb/copy_drift.h"

#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/json.h"
#include "driver/engines/mariadb/copy_applier.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"

#define ASK_MS 5000U
#define NUMBERED "holdfast_skipped_"
#define EXEC_MODE(prefix) HF_SQL(prefix "slave_exec_mode", prefix "replica_exec_mode")

/* MySQL skips a transaction whose GTID was added to the executed set by one of these statements.
 * Holdfast sets gtid_purged too, but never with a plus sign. */
#define SKIPS                                                                                      \
    HF_SQL("@@global.sql_slave_skip_counter > 0",                                                  \
           "EXISTS (SELECT 1 FROM performance_schema.events_statements_summary_by_digest WHERE "   \
           "count_star > sum_errors AND digest_text LIKE 'SET %' AND "                             \
           "(LOWER(digest_text) LIKE '%gtid_next%' OR "                                            \
           "LOWER(query_sample_text) LIKE '%gtid_purged%+%'))")

static bool ask(struct hf_mariadb *own, const struct hf_driver_request *request,
                const char *statement)
{
    return hf_mariadb_do(own, request, statement, hf_monotonic_ms() + ASK_MS);
}

/* Also works on a read-only server. */
static bool write_view(struct hf_mariadb *own, const struct hf_driver_request *request,
                       const char *name, bool exists)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    if (exists)
        hf_strbuf_addf(&sql, HF_SQL_CREATE_VIEW "mysql.%s AS SELECT 1 AS n", name);
    else
        hf_strbuf_addf(&sql, "DROP VIEW IF EXISTS mysql.%s", name);
    return ask(own, request, "SET lock_wait_timeout = 1") && hf_dialect(request)->write(own, &sql);
}

/* ---- A replica ---- */

static void record_skip(const struct hf_driver_request *request)
{
    if (!hf_mariadb_has_file(&request->engine, HF_MARIADB_SKIPPED))
        (void)hf_copy_data_touch(request, HF_MARIADB_SKIPPED);
}

/* MariaDB's skip counter is used up at once, but leaves a line in the server log. */
void hf_drift_check(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    if (hf_mariadb_has_logged(request, "'SQL_SLAVE_SKIP_COUNTER="))
        record_skip(request);
    if (!ask(own, request, "SELECT CONCAT(" EXEC_MODE("@@") "<> 'STRICT'," SKIPS ")") ||
        !strchr(own->value, '1'))
        return;
    record_skip(request);
    if (own->value[0] == '1')
        (void)ask(own, request, "SET GLOBAL" EXEC_MODE("") "= STRICT");
}

void hf_drift_check_position(const struct hf_driver_request *request,
                             const struct hf_replica *replica)
{
    if (hf_dialect(request) == &hf_mariadb_dialect &&
        hf_mariadb_log_has_gap(request, &replica->applied))
        record_skip(request);
}

const char *hf_drift_warning(const struct hf_driver_request *request)
{
    if (hf_mariadb_has_file(&request->engine, HF_MARIADB_SKIPPED))
        return "the replica was made to skip changes, so it is not synchronized and is not "
               "promoted automatically until it is rebuilt";
    if (hf_mariadb_has_file(&request->engine, HF_MARIADB_FILTERED))
        return "the replica had a replication filter, so it is not synchronized; if the filter "
               "skipped any changes, rebuild the replica; otherwise "
               "delete " HF_MARIADB_FILTERED " from its data directory";
    return NULL;
}

bool hf_drift_differs(struct hf_mariadb *own, const struct hf_driver_request *request,
                      MYSQL *source)
{
#define CHECKSUM "CONCAT(IFNULL(SUM(CRC32(table_name)), 0)) " HF_DRIFT_VIEWS "LIKE '" NUMBERED "%'"
    json_auto_t *answer = hf_mariadb_source_pairs(source, "SELECT 'views', " CHECKSUM);
    return answer && ask(own, request, "SELECT " CHECKSUM) &&
           strcmp(hf_json_text(answer, "views"), own->value) != 0 &&
           hf_unmanaged_record(request, HF_DRIFT_PRIMARY_SKIPPED, &(struct hf_error){0}) == 0;
}

/* ---- A promotion, and the primary ---- */

static bool record_conflicts(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    if (!write_view(own, request, hf_ship_path(NUMBERED "%" PRIu64, hf_wall_ms()).text, true))
        return false;
    hf_cut(own->text, sizeof(own->text), "the data directory is not writable");
    return hf_copy_data_touch(request, HF_MARIADB_CONFLICTS) == 0 &&
           hf_copy_data_remove(request, HF_MARIADB_SKIPPED) == 0;
}

/* The core chooses such a replica only if no other member can apply the changes. The primary's
 * version replaces a conflicting row, and the server logs each case. */
bool hf_drift_drain(struct hf_mariadb *own, const struct hf_driver_request *request,
                    bool (*drain)(struct hf_mariadb *, const struct hf_driver_request *))
{
    struct hf_replica now;
    struct hf_error why;
    if (hf_mariadb_has_file(&request->engine, HF_MARIADB_SKIPPED) &&
        !record_conflicts(own, request))
        return false;
    if (drain(own, request))
        return true;
    if (own->hangs)
        return false;
    if (!hf_dialect(request)->look(own, request, &now, NULL) ||
        !hf_applier_is_conflict(now.apply_error))
        return drain(own, request);
    bool drained = record_conflicts(own, request) && hf_mariadb_replica_stop(own, request, "") &&
                   ask(own, request, "SET GLOBAL" EXEC_MODE("") "= IDEMPOTENT") &&
                   drain(own, request);
    hf_error_set(&why, "%s", own->text);
    if (!ask(own, request, "SET GLOBAL" EXEC_MODE("") "= STRICT"))
        return false;
    hf_cut(own->text, sizeof(own->text), "%s", why.text);
    return drained;
}

bool hf_drift_is_uncleared(const struct hf_driver_request *request)
{
    return hf_mariadb_has_file(&request->engine, HF_MARIADB_CONFLICTS) ||
           hf_mariadb_has_file(&request->engine, HF_MARIADB_FILTERED);
}

bool hf_drift_publish(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    return write_view(own, request, HF_DRIFT_VIEW, hf_drift_is_uncleared(request));
}

bool hf_mariadb_source_skipped(MYSQL *source)
{
    json_auto_t *answer = hf_mariadb_source_pairs(source, "SELECT 'view', " HF_DRIFT_PUBLISHED);
    return strcmp(hf_json_text(answer, "view"), "0") != 0;
}
