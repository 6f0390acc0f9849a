/* events.c - changes the status of scheduled events for mariadb/copy_events.c. */
#include "base/clock.h"
#include "driver/engines/mysql/mysql.h"

#define ASK_MS 2000U
#define QUOTED(name) "'`', REPLACE(" name ", '`', '``'), '`'"
#define HOST "SUBSTRING_INDEX(definer, '@', -1)"

/* ALTER EVENT overwrites the definer and the character sets with those of the session. */
void hf_mysql_alter_events(struct hf_mariadb *own, const struct hf_driver_request *request,
                           const char *condition, const char *action)
{
    struct hf_strbuf HF_STRBUF_CLEANUP query;
    struct hf_strbuf HF_STRBUF_CLEANUP statements;
    hf_strbuf_init(&query);
    hf_strbuf_init(&statements);
    /* clang-format off */
    hf_strbuf_addf(&query,
        "SELECT CONCAT('SET character_set_client = ', character_set_client, "
        "', collation_connection = ', collation_connection), CONCAT('ALTER DEFINER = ', "
        "QUOTE(LEFT(definer, CHAR_LENGTH(definer) - CHAR_LENGTH(" HOST ") - 1)), '@', QUOTE(" HOST "), "
        "' EVENT ', " QUOTED("event_schema") ", '.', " QUOTED("event_name") ", ' %s') "
        "FROM information_schema.events WHERE %s", action, condition);
    /* clang-format on */
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    if (!hf_strbuf_ok(&query) || !hf_mariadb_do(own, request, "SET NAMES utf8mb4", until_ms) ||
        !hf_mariadb_read(own, request, query.data, until_ms, &statements) || !statements.length)
        return;
    (void)hf_mysql_write(own, &statements);
    (void)hf_mariadb_do(own, request, "SET NAMES utf8mb4", hf_monotonic_ms() + ASK_MS);
}
