/*
 * history.c - compares the GTID set of a running server with the primary's.
 *
 * MySQL lets a replica follow although it has transactions that the primary lacks, so the driver
 * compares before every connection, and then once a second. A database is identified by one empty
 * transaction with a UUID of its own. RESET BINARY LOGS AND GTIDS removes that too, so reused GTIDs
 * are never taken for the old ones.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/json.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"

#define ASK_MS 5000U

static const char sets_question[] =
    "SELECT @@server_uuid, @@global.gtid_executed, received, GTID_SUBTRACT(CONCAT_WS(',', "
    "NULLIF(@@global.gtid_executed, ''), NULLIF(received, '')), '') FROM (SELECT IFNULL((SELECT "
    "received_transaction_set FROM performance_schema.replication_connection_status WHERE "
    "channel_name = ''), '') AS received) AS relay";

bool hf_mysql_read_sets(struct hf_mariadb *own, const struct hf_driver_request *request,
                        struct hf_mysql_sets *ret)
{
    hf_strbuf_init(&ret->cells);
    if (!hf_mariadb_read(own, request, sets_question, hf_monotonic_ms() + ASK_MS, &ret->cells))
        return false;
    char *rest = ret->cells.data;
    ret->uuid = strsep(&rest, "\n");
    ret->executed = strsep(&rest, "\n");
    ret->retrieved = strsep(&rest, "\n");
    ret->all = strsep(&rest, "\n");
    ret->own = hf_mysql_own_count(request, ret->uuid);
    return ret->all != NULL;
}

static bool add_set(MYSQL *source, const char *expression, struct hf_strbuf *out,
                    struct hf_error *error)
{
    json_auto_t *answer =
        hf_mariadb_source_pairs(source, hf_ship_path("SELECT 'set', %s", expression).text);
    const char *set = json_string_value(json_object_get(answer, "set"));
    if (!set)
        hf_error_set(error, "cannot read the primary's GTIDs: %s", mysql_error(source));
    else if (set[0])
        hf_strbuf_addf(out, "%s%s", out->length ? "," : "", set);
    return set && hf_strbuf_ok(out);
}

/* A waiting commit moves from the first set to the second, so they are read in that order. */
bool hf_mysql_fetch_state(MYSQL *source, struct hf_strbuf *out, struct hf_error *error)
{
    hf_strbuf_clear(out);
    return add_set(source, "REGEXP_REPLACE(@@global.gtid_owned, '#[0-9]+', '')", out, error) &&
           add_set(source, "@@global.gtid_executed", out, error);
}

static bool subtract(struct hf_mariadb *own, const struct hf_driver_request *request,
                     const char *set, const char *other, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP query;
    hf_strbuf_init(&query);
    hf_strbuf_add(&query, "SELECT GTID_SUBTRACT(");
    hf_mariadb_quote(set, &query);
    hf_strbuf_add(&query, ", ");
    hf_mariadb_quote(other, &query);
    hf_strbuf_add(&query, ")");
    return hf_strbuf_ok(&query) &&
           hf_mariadb_read(own, request, query.data, hf_monotonic_ms() + ASK_MS, out);
}

static enum hf_mariadb_history describe(const struct hf_driver_request *request,
                                        const struct hf_mysql_sets *sets, const char *extra,
                                        bool *ret_harmless, struct hf_error *error)
{
    uint64_t has = hf_mysql_count(sets->executed, sets->uuid);
    uint64_t errant = has > sets->own ? has - sets->own : 0;
    bool shares = hf_mysql_count(extra, NULL) < hf_mysql_count(sets->all, NULL);
    if (hf_mysql_first(extra, HF_MYSQL_IDENTITY).number || !shares) {
        hf_error_set(error, "the data directory contains a different database, or the primary's "
                            "GTIDs were reset, for example by RESET BINARY LOGS AND GTIDS");
        return HF_BINLOG_UNRELATED;
    }
    *ret_harmless =
        errant == hf_mysql_count(extra, NULL) && hf_mysql_errant_is_harmless(request, sets);
    hf_error_set(error, "the primary lacks its %stransactions %.*s", errant ? "errant " : "",
                 (int)strcspn(extra, "\n"), extra);
    return hf_unmanaged_verdict(request, error) == HF_SAID_UNMANAGED || errant ? HF_BINLOG_UNMANAGED
                                                                               : HF_BINLOG_DIVERGED;
}

/* The server's own set is read first, because both sets grow. */
static bool compare(struct hf_mariadb *own, const struct hf_driver_request *request, MYSQL *source,
                    const struct hf_mysql_sets *sets, struct hf_mysql_comparison *ret,
                    struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP state;
    struct hf_strbuf HF_STRBUF_CLEANUP purged;
    struct hf_strbuf HF_STRBUF_CLEANUP extra;
    struct hf_strbuf HF_STRBUF_CLEANUP missing;
    hf_strbuf_init(&state);
    hf_strbuf_init(&purged);
    hf_strbuf_init(&extra);
    hf_strbuf_init(&missing);
    if (!hf_mysql_fetch_state(source, &state, error) ||
        !add_set(source, "@@global.gtid_purged", &purged, error))
        return false;
    if (!subtract(own, request, sets->all, state.data, &extra) ||
        !subtract(own, request, purged.data, sets->all, &missing)) {
        hf_error_set(error, "%s", own->text);
        return false;
    }
    ret->gone = hf_mysql_count(missing.data, NULL) > 0;
    ret->has_lacked = hf_mysql_contains(extra.data, &ret->lacked);
    ret->history = HF_BINLOG_CONTAINED;
    if (hf_mysql_count(extra.data, NULL))
        ret->history = describe(request, sets, extra.data, &ret->harmless, error);
    else if (hf_mysql_count(sets->executed, sets->uuid) > sets->own)
        (void)hf_mysql_record_own(request, sets); /* the primary has got them too */
    return true;
}

bool hf_mysql_compare_sets(struct hf_mariadb *own, const struct hf_driver_request *request,
                           MYSQL *source, struct hf_mysql_comparison *ret, struct hf_error *error)
{
    struct hf_mysql_sets sets;
    bool read = hf_mysql_read_sets(own, request, &sets);
    hf_error_set(error, "%s", own->text);
    bool compared = read && compare(own, request, source, &sets, ret, error);
    bool empty = read && !hf_mysql_count(sets.all, NULL);
    bool reset = read && hf_mysql_was_reset(request, sets.executed);
    hf_strbuf_release(&sets.cells);
    if (compared && reset) {
        hf_error_set(error, HF_MYSQL_RESET_TEXT ", so it cannot be compared with the primary");
        *ret = (struct hf_mysql_comparison){.history = HF_BINLOG_UNRELATED};
    } else if (compared && empty && hf_copy_data_look(request) == HF_FOUND_OWN) {
        hf_error_set(error, "the data has no GTIDs, so it cannot be compared with the primary");
        ret->history = HF_BINLOG_UNRELATED;
    } else if (compared && hf_mariadb_is_incomparable(request)) {
        hf_error_set(error, "its changes cannot be compared with the primary");
        (void)hf_unmanaged_verdict(request, error);
        *ret = (struct hf_mysql_comparison){.history = HF_BINLOG_UNMANAGED};
    }
    return compared;
}

void hf_mysql_identify(const struct hf_driver_request *request)
{
    struct hf_mariadb own = {0};
    struct hf_strbuf HF_STRBUF_CLEANUP executed;
    uint64_t random = 0;
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    hf_strbuf_init(&executed);
    bool lacks =
        hf_mariadb_read(&own, request, "SELECT @@global.gtid_executed", until_ms, &executed) &&
        !hf_mysql_first(executed.data, HF_MYSQL_IDENTITY).number &&
        getrandom(&random, sizeof(random), 0) == (ssize_t)sizeof(random);
    struct hf_ship_path next =
        hf_ship_path("SET gtid_next = '" HF_MYSQL_IDENTITY "%04x-%012llx:1'",
                     (unsigned)(random >> 48U), (unsigned long long)(random << 16U >> 16U));
    const char *const statements[] = {"SET sql_log_bin = 1", next.text, "BEGIN", "COMMIT"};
    for (size_t n = 0; lacks && n < sizeof(statements) / sizeof(statements[0]); n++)
        lacks = hf_mariadb_do(&own, request, statements[n], until_ms);
    hf_mariadb_close(&own);
}
