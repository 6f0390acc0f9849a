/*
 * copy_drift.c - records that a member has skipped changes, which its GTIDs do not show.
 *
 * The record is a file in the data directory, which an administrator can delete. Other members can
 * only query the primary, so it also has an unlogged view while that file exists.
 */
#include "driver/engines/mariadb/copy_drift.h"

#include <string.h>

#include "base/clock.h"
#include "base/json.h"

#define ASK_MS 5000U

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
        hf_strbuf_addf(
            &sql, "CREATE OR REPLACE SQL SECURITY INVOKER VIEW mysql.%s AS SELECT 1 AS n", name);
    else
        hf_strbuf_addf(&sql, "DROP VIEW IF EXISTS mysql.%s", name);
    return ask(own, request, "SET lock_wait_timeout = 1") && hf_dialect(request)->write(own, &sql);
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
