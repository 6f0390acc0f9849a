/*
 * copy_events.c - keeps scheduled events running across a promotion.
 *
 * Replication gives every event the status SLAVESIDE_DISABLED, whether it is enabled or disabled
 * on the primary. The replica therefore copies each status from the primary. Its scheduler stays
 * off until the promotion. An event of unknown status stays disabled, and copy_schema.c reports it.
 */
#include <string.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mysql/mysql.h"

#define ASK_MS 2000u
#define KEY "HEX(CONCAT(" HF_SQL("db, CHAR(0), name", "event_schema, CHAR(0), event_name") "))"
#define QUOTED(name) "'`', REPLACE(" name ", '`', '``'), '`'"

/* Only ALTER EVENT updates the scheduler's queue. It also overwrites the definer and the character
 * sets with those of the session, so they are preserved explicitly. */
static void alter(struct hf_mariadb *own, const struct hf_driver_request *request,
                  const char *condition, const char *action)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    if (hf_dialect(request) == &hf_mysql_dialect) {
        hf_mysql_alter_events(own, request, condition, action);
        return;
    }
    /* clang-format off */
    hf_strbuf_addf(&sql,
        "BEGIN NOT ATOMIC FOR e IN (SELECT db, name, definer, modified, character_set_client AS cs, "
        "collation_connection AS co, db_collation AS dc, SUBSTRING_INDEX(definer, '@', -1) AS host "
        "FROM mysql.event WHERE %s) DO "
        "EXECUTE IMMEDIATE CONCAT('ALTER DEFINER = ', "
        "QUOTE(LEFT(e.definer, CHAR_LENGTH(e.definer) - CHAR_LENGTH(e.host) - 1)), "
        "IF(e.host = '', '', CONCAT('@', QUOTE(e.host))), "
        "' EVENT ', " QUOTED("e.db") ", '.', " QUOTED("e.name") ", ' %s'); "
        "UPDATE mysql.event SET created = created, modified = e.modified, "
        "character_set_client = e.cs, collation_connection = e.co, db_collation = e.dc "
        "WHERE db = e.db AND name = e.name; END FOR; END", condition, action);
    /* clang-format on */
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    if (hf_strbuf_ok(&sql) && hf_mariadb_do(own, request, "SET NAMES utf8mb4", until_ms))
        (void)hf_mariadb_do(own, request, sql.data, until_ms);
}

static void copy_status(struct hf_mariadb *own, const struct hf_driver_request *request,
                        json_t *events, const char *status, const char *action)
{
    const char *key;
    const json_t *value;
    struct hf_strbuf HF_STRBUF_CLEANUP condition;
    hf_strbuf_init(&condition);
    hf_strbuf_addf(&condition, "status <> '%s' AND " KEY " IN (''", status);
    json_object_foreach(events, key, value)
    {
        if (!strcmp(json_string_value(value), status) && !key[strspn(key, "0123456789ABCDEF")])
            hf_strbuf_addf(&condition, ", '%s'", key);
    }
    hf_strbuf_add(&condition, ")");
    if (hf_strbuf_ok(&condition))
        alter(own, request, condition.data, action);
}

void hf_mariadb_events_sync(struct hf_mariadb *own, const struct hf_driver_request *request,
                            MYSQL *source)
{
    json_auto_t *events = hf_mariadb_source_pairs(
        source, "SELECT " KEY ", status FROM" HF_SQL("mysql.event", "information_schema.events"));
    if (!json_object_size(events))
        return;
    copy_status(own, request, events, "DISABLED", "DISABLE");
    copy_status(own, request, events, "ENABLED", "ENABLE");
}

bool hf_mariadb_events_configured(const struct hf_driver_engine *engine)
{
    static const char *const on[] = {"on", "1", "true"};
    json_auto_t *options = hf_mariadb_configured(engine);
    const char *value = json_string_value(json_object_get(options, "event_scheduler"));
    if (!value) /* the default */
        return hf_dialect_named(engine->type) == &hf_mysql_dialect;
    return hf_server_key_in(value, on, sizeof(on) / sizeof(on[0]));
}

void hf_mariadb_events_start(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    if (!hf_mariadb_events_configured(&request->engine))
        return;
    /* The former primary may already have run a one-time event that is due. */
    alter(own, request,
          "status = 'ENABLED' AND" HF_SQL(
              "execute_at", "CONVERT_TZ(execute_at, time_zone, '+00:00')") "<= UTC_TIMESTAMP()",
          "DISABLE ON SLAVE");
    (void)hf_mariadb_do(own, request, "SET GLOBAL event_scheduler = ON",
                        hf_monotonic_ms() + ASK_MS);
}
