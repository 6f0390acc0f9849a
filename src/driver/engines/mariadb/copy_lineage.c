/*
 * copy_lineage.c - records events after which the GTIDs of two members cannot be trusted.
 *
 * After RESET MASTER, a primary uses its GTIDs again. It then gets a numbered view in the schema
 * mysql, which is not logged. Only a later backup or dump carries that view to another member, so
 * two members share a history if their highest numbers are equal. A view serves as the record
 * because it is visible both in SQL and, as a file, in the directory of a stopped server.
 */
#include "driver/engines/mariadb/copy_lineage.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_pin.h"
#include "driver/ship/ship.h"

#define RESET "holdfast_log_reset_"
#define INCOMPLETE "holdfast_incomplete_promotion"
#define ASK_MS 2000U
#define BRIEF_S 1U

static void raise_to(uint64_t *highest, const char *name)
{
    uint64_t number =
        strncmp(name, RESET, strlen(RESET)) == 0 ? strtoull(name + strlen(RESET), NULL, 10) : 0;
    if (number > *highest)
        *highest = number;
}

/* *ret is 0 if the binary log was never reset. */
static bool find_last_reset(const struct hf_driver_engine *engine, uint64_t *ret)
{
    DIR *schema = hf_theirs_opendir(engine->user, hf_ship_path("%s/mysql", engine->data).text);
    *ret = 0;
    if (!schema)
        return false;
    for (const struct dirent *entry; (entry = readdir(schema)) != NULL;)
        raise_to(ret, entry->d_name);
    (void)closedir(schema);
    return true;
}

static bool create_view(struct hf_mariadb *own, const struct hf_driver_request *request,
                        const char *name)
{
    struct hf_ship_path sql = hf_ship_path(HF_SQL_CREATE_VIEW "mysql.%s AS SELECT 1 AS n", name);
    return hf_mariadb_do(own, request, sql.text, hf_monotonic_ms() + ASK_MS);
}

bool hf_mariadb_watch_resets(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const char *index, bool *ret_reset)
{
    enum hf_pin pin = hf_pin_check(request->engine.user, index);
    /* The index is missing for a moment during the reset. */
    *ret_reset = pin == HF_PIN_REPLACED && hf_pin_is_same(request->engine.user, index, index);
    if (*ret_reset) {
        uint64_t last;
        uint64_t now_ms = hf_wall_ms();
        (void)find_last_reset(&request->engine, &last);
        uint64_t number = now_ms > last ? now_ms : last + 1;
        if (!create_view(own, request, hf_ship_path(RESET "%" PRIu64, number).text))
            return false;
    }
    if (*ret_reset || pin == HF_PIN_NONE)
        hf_pin_set(request->engine.user, index);
    return true;
}

bool hf_mariadb_record_promotion(struct hf_mariadb *own, const struct hf_driver_request *request,
                                 bool incomplete)
{
    if (incomplete)
        return create_view(own, request, INCOMPLETE);
    return !hf_mariadb_has_file(&request->engine, "mysql/" INCOMPLETE ".frm") ||
           hf_mariadb_do(own, request, "DROP VIEW mysql." INCOMPLETE, hf_monotonic_ms() + ASK_MS);
}

/* This query reads only the directory, so no lock blocks it. */
static json_t *fetch_views(MYSQL *source, struct hf_error *error)
{
    json_t *views = hf_mariadb_source_pairs(
        source, "SELECT table_name, table_schema FROM information_schema.tables WHERE "
                "table_schema = 'mysql' AND table_name LIKE 'holdfast%'");
    if (!views)
        hf_error_set(error, "%s", mysql_error(source));
    return views;
}

enum hf_lineage hf_mariadb_compare_lineage(const struct hf_driver_request *request, MYSQL *source,
                                           struct hf_error *error)
{
    MYSQL *opened = NULL;
    if (!source &&
        hf_mariadb_source_open(request, BRIEF_S, BRIEF_S, &opened, error) == HF_SOURCE_ADMITS)
        source = opened;
    json_auto_t *views = source ? fetch_views(source, error) : NULL;
    mysql_close(opened);
    if (!views)
        return HF_LINEAGE_UNKNOWN;
    uint64_t ours;
    uint64_t theirs = 0;
    for (void *at = json_object_iter(views); at; at = json_object_iter_next(views, at))
        raise_to(&theirs, json_object_iter_key(at));
    if (find_last_reset(&request->engine, &ours) && ours != theirs) {
        hf_error_set(error,
                     "%s binary log was reset, for example by RESET MASTER, so the GTIDs of the "
                     "two servers cannot be compared",
                     theirs > ours ? "the primary's" : "this server's");
        return HF_LINEAGE_RESET;
    }
    hf_error_set(error, "the primary was promoted after it had lost relay log, so it may lack "
                        "acknowledged commits that this server has");
    return json_object_get(views, INCOMPLETE) ? HF_LINEAGE_INCOMPLETE : HF_LINEAGE_SHARED;
}
