/* copy_schema.c - finds tables, events and channels that a replica does not fully protect. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mysqld/external.h"

#define EVERY_MS 10000u
#define REST_FACTOR 100u /* with many tables, the query runs 1 % of the time */
#define REST_MAX_MS 600000u
#define WAIT_MS 10u

static const char query[] = HF_SQL(
    "SET STATEMENT max_statement_time = 0 FOR",
    "") "SELECT "
        "(SELECT GROUP_CONCAT('table ', table_schema, '.', table_name, ' (', engine, ')' "
        "ORDER BY table_schema, table_name SEPARATOR ', '" HF_SQL(
            "LIMIT 10",
            "") ") FROM information_schema.tables "
                "WHERE "
                "engine IN ('MyISAM', 'Aria', 'CSV', 'ARCHIVE', 'MEMORY') AND " HF_MARIADB_OF_USERS
                ") AS unprotected, (" HF_MARIADB_NON_INNODB ") AS no_dump, "
                "CONCAT_WS('; ', "
                "(SELECT CONCAT('replication disabled these events (use ALTER EVENT to enable or "
                "disable "
                "them): ', " HF_SQL(
                    "GROUP_CONCAT(db, '.', name SEPARATOR ', ' LIMIT 5)) FROM mysql.event",
                    "GROUP_CONCAT(event_schema, '.', event_name SEPARATOR ', ')) FROM "
                    "information_schema.events") "WHERE status LIKE '%SIDE_DISABLED'), "
                                                 "IF(@@global.binlog_format = 'ROW', NULL, "
                                                 "'binlog_format is not ROW, so the replica can "
                                                 "get "
                                                 "different values')) AS "
                                                 "advice, " HF_DRIFT_PUBLISHED
                                                 " AS published, " HF_CHANNELS_RECORDED
                                                 " AS channels, " HF_SQL(
                                                     "NULL", HF_MYSQL_EXTERNAL) " AS outside";

static void take_cell(void *user, const char *column, const char *value)
{
    struct hf_mariadb_schema *schema = user;
    if (!strcmp(column, "unprotected"))
        hf_cut(schema->unprotected, sizeof(schema->unprotected), "%s", value);
    else if (!strcmp(column, "published"))
        schema->published = value[0] == '1';
    else if (!strcmp(column, "no_dump"))
        schema->no_dump = value[0] != '\0' && mariadb_connection(schema->connection.client);
    else if (!strcmp(column, "channels"))
        hf_cut(schema->channels.recorded, sizeof(schema->channels.recorded), "%s", value);
    else if (!strcmp(column, "advice") || !schema->found[0])
        hf_cut(schema->found, sizeof(schema->found), "%s", value);
}

static enum hf_answer check(struct hf_mariadb_schema *schema, uint64_t until_ms)
{
    struct hf_mariadb *own = &schema->connection;
    enum hf_answer answer = HF_ANSWER_YES;
    if (!schema->has_tables) {
        own->each = take_cell;
        own->user = schema;
        answer = hf_mariadb_ask(own, query, until_ms);
    }
    if (answer != HF_ANSWER_YES)
        return answer;
    answer = hf_channels_check(&schema->channels, own, until_ms);
    schema->has_tables = answer == HF_ANSWER_NOT_YET;
    if (answer != HF_ANSWER_YES)
        return answer;
    hf_channels_list(&schema->channels, schema->not_replicated, sizeof(schema->not_replicated));
    hf_channels_warn(&schema->channels, schema->advice, sizeof(schema->advice));
    if (!schema->advice[0])
        hf_cut(schema->advice, sizeof(schema->advice), "%s", schema->found);
    return answer;
}

void hf_mariadb_schema_poll(struct hf_mariadb_schema *schema,
                            const struct hf_driver_request *request)
{
    struct hf_mariadb *own = &schema->connection;
    uint64_t now_ms = hf_monotonic_ms();
    if (now_ms < schema->due_ms)
        return;
    if (own->state == HF_MARIADB_CLOSED)
        schema->began_ms = now_ms;
    enum hf_answer answer = own->state < HF_MARIADB_IDLE
                                ? hf_mariadb_open(own, request->instance, now_ms + WAIT_MS)
                                : HF_ANSWER_YES;
    if (answer == HF_ANSWER_YES)
        answer = check(schema, now_ms + WAIT_MS);
    if (answer == HF_ANSWER_NOT_YET) {
        if (!schema->has_tables) /* the rest can wait for a replica */
            schema->took_ms = now_ms - schema->began_ms;
        return;
    }
    if (answer == HF_ANSWER_ERROR)
        hf_cut(schema->advice, sizeof(schema->advice), "cannot check the tables: %s", own->text);
    if (!schema->advice[0] && hf_mariadb_has_file(&request->engine, HF_MARIADB_FILTERED))
        hf_cut(schema->advice, sizeof(schema->advice),
               "the primary had a replication filter while it was a replica, and may lack changes; "
               "check its data, then delete " HF_MARIADB_FILTERED " from its data directory");
    if (!schema->advice[0] && hf_mariadb_has_file(&request->engine, HF_MARIADB_CONFLICTS))
        hf_cut(schema->advice, sizeof(schema->advice),
               "the promotion overwrote or skipped conflicting rows; see the primary's server log, "
               "recover "
               "the rows from the other members' previous data, then delete " HF_MARIADB_CONFLICTS
               " from its data directory");
    hf_mariadb_close(own);
    if (answer == HF_ANSWER_YES && schema->published != hf_drift_is_uncleared(request)) {
        struct hf_mariadb writer = {0};
        (void)hf_drift_publish(&writer, request);
        hf_mariadb_close(&writer);
    }
    uint64_t rest_ms = EVERY_MS + REST_FACTOR * schema->took_ms;
    schema->due_ms = now_ms + (rest_ms < REST_MAX_MS ? rest_ms : REST_MAX_MS);
    schema->took_ms = 0;
}

struct search {
    const struct hf_driver_engine *engine;
    char table[128];
};

static void search_database(struct search *search, const char *database)
{
    static const char *const suffixes[] = {".MYD", ".MAD", ".CSV", ".ARZ"};
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", search->engine->data, database);
    DIR *directory = hf_theirs_opendir(search->engine->user, path);
    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        const char *name = entry->d_name, *suffix = strrchr(name, '.');
        if (suffix && name[0] != '#' &&
            hf_server_key_in(suffix, suffixes, sizeof(suffixes) / sizeof(suffixes[0])))
            hf_cut(search->table, sizeof(search->table), "%s.%.*s", database, (int)(suffix - name),
                   name);
    }
    (void)closedir(directory);
}

static int search_data(void *argument)
{
    struct search *search = argument;
    DIR *data = hf_theirs_opendir(search->engine->user, search->engine->data);
    if (!data)
        return -1;
    for (const struct dirent *entry; !search->table[0] && (entry = readdir(data)) != NULL;) {
        const char *name = entry->d_name;
        if (!strchr(name, '.') && strcmp(name, "mysql") != 0 && strcmp(name, "sys") != 0)
            search_database(search, name);
    }
    (void)closedir(data);
    return 0;
}

bool hf_mariadb_is_crash_safe(const struct hf_driver_engine *engine)
{
    struct search search = {.engine = engine};
    return hf_theirs_do(engine->user, search_data, &search) == 0 && !search.table[0];
}

bool hf_mariadb_may_have_lost_rows(const struct hf_driver_engine *engine, struct hf_error *error)
{
    struct search search = {.engine = engine};
    const struct hf_gtids none = {0};
    struct hf_relay relay;
    (void)hf_theirs_do(engine->user, search_data, &search);
    if (!search.table[0] ||
        (hf_mariadb_relay_read(engine, &none, &none, &relay, error) == 0 && !relay.open))
        return false;
    hf_error_set(
        error, "table %s may have lost rows when the replica crashed; the replica must be rebuilt",
        search.table);
    return true;
}
