/*
 * resize.c - a running MariaDB server takes its degraded profile, or gives it back.
 *
 * Happy path: each setting of the profile is set with SET GLOBAL, to its value there or to that of
 * engine.settings, which states each of them too (config/check_degraded.c). The server goes on all
 * the while. The text names what only the next start can change.
 * Failure modes: no process -> HF_DRV_NO_ENGINE; no connection, no answer within the deadline, a
 * value that it refuses -> HF_DRV_FAILED, with its words.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <mysqld_error.h>

#include "base/clock.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/process/process.h"

#define DEADLINE_DEFAULT_MS 10000u

/* The server's command line takes 64M, SET GLOBAL wants the number; words are quoted. */
void hf_mariadb_sql_value(const char *value, char *ret, size_t size)
{
    static const char units[] = "kmgt";
    char *end;
    unsigned long long number = strtoull(value, &end, 10);
    const char *unit = *end ? strchr(units, tolower((unsigned char)*end)) : NULL;
    size_t used = 1;
    if (isdigit((unsigned char)value[0]) && unit && !end[1]) {
        (void)snprintf(ret, size, "%llu", number << (10 * (unit - units + 1)));
        return;
    }
    if (value[0] && value[strspn(value, "0123456789.")] == '\0') {
        (void)snprintf(ret, size, "%s", value);
        return;
    }
    ret[0] = '\'';
    for (; *value && used + 4 < size; value++) {
        if (*value == '\'' || *value == '\\')
            ret[used++] = '\\';
        ret[used++] = *value;
    }
    (void)snprintf(ret + used, size - used, "'");
}

/* SET GLOBAL only warns when it limits the pool. Older servers have no limit and fail the query. */
static bool exceeds_pool_limit(struct hf_mariadb *connection, const char *bytes, uint64_t until_ms)
{
    return mysql_warning_count(connection->client) &&
           hf_mariadb_ask(connection, "SELECT @@innodb_buffer_pool_size_max", until_ms) ==
               HF_ANSWER_YES &&
           strtoull(connection->value, NULL, 10) < strtoull(bytes, NULL, 10);
}

/* Adds the name to the text; false: the server says no, and why. */
static bool set_one(struct hf_mariadb *connection, const char *key, const char *value,
                    uint64_t until_ms, struct hf_driver_reply *reply)
{
    char statement[2 * HF_DRIVER_DEGRADED_MAX], quoted[HF_DRIVER_DEGRADED_MAX];
    size_t used = strlen(reply->text);
    hf_mariadb_sql_value(value, quoted, sizeof(quoted));
    (void)snprintf(statement, sizeof(statement), "SET GLOBAL %s = %s", key, quoted);
    enum hf_answer answer = hf_mariadb_ask(connection, statement, until_ms);
    if (answer == HF_ANSWER_YES && strcmp(key, "innodb_buffer_pool_size") == 0 &&
        exceeds_pool_limit(connection, quoted, until_ms)) {
        hf_reply_fail(reply, HF_DRV_FAILED, 0,
                      "innodb_buffer_pool_size_max limits the buffer pool to %s bytes; raise it "
                      "and restart the instance",
                      connection->value);
        return false;
    }
    if (answer == HF_ANSWER_YES && connection->state == HF_MARIADB_IDLE)
        return true;
    if (answer == HF_ANSWER_ERROR && (connection->error == ER_INCORRECT_GLOBAL_LOCAL_VAR ||
                                      connection->error == ER_UNKNOWN_SYSTEM_VARIABLE)) {
        (void)snprintf(reply->text + used, sizeof(reply->text) - used, "%s%s",
                       used ? ", " : "at the next start: ", key);
        return true;
    }
    reply->status = HF_DRV_FAILED;
    (void)snprintf(reply->text, sizeof(reply->text), "%.60s: %.150s", key,
                   answer == HF_ANSWER_ERROR ? connection->text
                                             : "the server did not respond in time");
    return false;
}

static void set_all(const struct hf_driver_request *request, struct hf_mariadb *connection,
                    uint64_t until_ms, struct hf_driver_reply *reply)
{
    const struct hf_driver_engine *engine = &request->engine;
    char text[HF_DRIVER_DEGRADED_MAX], full[HF_DRIVER_DEGRADED_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    struct hf_error error = {""};
    int r;
    (void)snprintf(text, sizeof(text), "%s", engine->degraded);
    while ((r = hf_server_next_setting(&rest, &setting, &error)) > 0) {
        const char *value = setting.value;
        hf_mariadb_name(setting.key);
        if (!request->degraded)
            value = hf_mariadb_find_setting(engine->settings, setting.key, full, sizeof(full))
                        ? full
                        : NULL;
        if (value && !set_one(connection, setting.key, value, until_ms, reply))
            return;
    }
    if (r < 0) {
        reply->status = HF_DRV_FAILED;
        (void)snprintf(reply->text, sizeof(reply->text), "%.200s", error.text);
    }
}

void hf_mariadb_resize(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    uint64_t began_ms = hf_monotonic_ms();
    uint32_t deadline_ms = request->deadline_ms ? request->deadline_ms : DEADLINE_DEFAULT_MS;
    uint64_t until_ms = began_ms + deadline_ms - deadline_ms / 10;
    struct hf_mariadb connection;
    memset(reply, 0, sizeof(*reply));
    reply->id = request->id;
    reply->op = request->op;
    if (!request->engine.degraded[0])
        return;
    hf_mariadb_init(&connection);
    if (hf_server_main_process(request->instance, 0) <= 0) {
        reply->status = HF_DRV_NO_ENGINE;
        (void)snprintf(reply->text, sizeof(reply->text), "the server is not running");
    } else if (hf_mariadb_open(&connection, request->instance, until_ms) != HF_ANSWER_YES) {
        reply->status = HF_DRV_FAILED;
        (void)snprintf(reply->text, sizeof(reply->text), "cannot connect to the server: %s",
                       connection.text[0] ? connection.text : "connection timed out");
    } else {
        set_all(request, &connection, until_ms, reply);
    }
    hf_mariadb_close(&connection);
    reply->took_ms = (uint32_t)(hf_monotonic_ms() - began_ms);
}
