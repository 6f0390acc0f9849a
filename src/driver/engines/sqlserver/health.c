#include "driver/engines/sqlserver/health.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/server/checks.h"
#include "driver/engines/sqlserver/sqlserver.h"

#define NEVER 6u

enum { COLUMN_TYPE = 1, COLUMN_NAME, COLUMN_STATE };
enum { STATE_WARNING = 2, STATE_ERROR };

static const struct component {
    const char *name;
    unsigned level;
} components[HF_SQLSERVER_COMPONENTS] = {
    {"system", 3},
    {"resource", 4},
    {"query_processing", 5},
    {"io_subsystem", NEVER},
};

/* Other rows are of availability groups, which may have any name. */
bool hf_sqlserver_health_take(struct hf_sqlserver_health *health,
                              const struct hf_sqlserver_row *row)
{
    const char *name = row->values[COLUMN_NAME];
    if (row->count <= COLUMN_STATE || strcasecmp(row->values[COLUMN_TYPE], "instance") != 0)
        return false;
    for (unsigned c = 0; c < HF_SQLSERVER_COMPONENTS; c++)
        if (strcasecmp(name, components[c].name) == 0)
            health->states[c] = (unsigned)strtoul(row->values[COLUMN_STATE], NULL, 10);
    return strcasecmp(name, "events") == 0;
}

/* ---- The checks ---- */

/* The transaction is never committed. A login into the database would not tell one that is down
 * from a right that is missing; USE does. */
static enum hf_answer ask_check(struct hf_sqlserver *connection,
                                const struct hf_driver_request *request,
                                const struct hf_driver_check *check, uint64_t until_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP use;
    hf_strbuf_init(&use);
    hf_strbuf_add(&use, "USE ");
    hf_sqlserver_add_name(&use, check->database);
    enum hf_answer answer = hf_sqlserver_open(connection, request, until_ms);
    if (answer == HF_ANSWER_YES && check->database[0])
        answer = hf_sqlserver_ask(connection, hf_strbuf_ok(&use) ? use.data : "", until_ms, NULL);
    if (answer == HF_ANSWER_YES)
        answer = hf_sqlserver_ask(connection, "BEGIN TRANSACTION", until_ms, NULL);
    return answer == HF_ANSWER_YES ? hf_sqlserver_ask(connection, check->query, until_ms, NULL)
                                   : answer;
}

static void run_check(struct hf_sqlserver_health *health, const struct hf_driver_request *request,
                      const struct hf_driver_check *check, uint64_t until_ms)
{
    struct hf_sqlserver connection;
    char *text = health->check;
    size_t size = sizeof(health->check);
    hf_sqlserver_init(&connection);
    enum hf_answer answer = ask_check(&connection, request, check, until_ms);
    hf_sqlserver_close(&connection);
    if (answer == HF_ANSWER_YES &&
        (!check->expect[0] || strcmp(connection.value, check->expect) == 0))
        return;
    bool early = hf_sqlserver_sign(&connection) == HF_SQLSERVER_STARTS;
    health->check_failed = answer != HF_ANSWER_ERROR ||
                           (!early && hf_sqlserver_sign(&connection) != HF_SQLSERVER_DENIES);
    if (answer == HF_ANSWER_NOT_YET)
        (void)snprintf(text, size, "check %s: timed out", check->name);
    else if (answer == HF_ANSWER_ERROR)
        hf_cut(text, size, "check %s%s: %s", check->name,
               health->check_failed ? "" : " cannot be run", connection.text);
    else
        (void)snprintf(text, size, "check %s: the query returned '%.60s', expected '%s'",
                       check->name, connection.value, check->expect);
}

bool hf_sqlserver_health_check(struct hf_sqlserver_health *health,
                               const struct hf_driver_request *request, uint64_t until_ms)
{
    uint32_t count = request->health_level >= HF_CHECKS_LEVEL ? request->check_count : 0;
    health->check[0] = '\0';
    health->check_failed = false;
    for (uint32_t c = 0; c < count && !health->check_failed; c++) {
        uint64_t most_ms = hf_monotonic_ms() + HF_CHECK_MS;
        run_check(health, request, &request->checks[c], most_ms < until_ms ? most_ms : until_ms);
    }
    return count > 0;
}

static bool passes(void *user, const struct hf_driver_request *request,
                   const struct hf_driver_check *check, uint64_t until_ms, char *text, size_t size)
{
    struct hf_sqlserver_health health = {0};
    (void)user;
    run_check(&health, request, check, until_ms);
    hf_cut(text, size, "%s", health.check);
    return !health.check[0];
}

int hf_sqlserver_health_try(const struct hf_driver_request *request, uint64_t until_ms,
                            struct hf_strbuf *out)
{
    if (!hf_sqlserver_is_local(request->address))
        return -ENOENT;
    return hf_server_try_checks(request, passes, NULL, until_ms, out);
}

/* ---- Databases that are not there yet ---- */

bool hf_sqlserver_health_recovers(struct hf_sqlserver_health *health,
                                  const struct hf_driver_request *request, uint64_t until_ms)
{
    struct hf_sqlserver connection;
    char last[HF_DRIVER_TEXT_MAX] = "";
    hf_sqlserver_init(&connection);
    enum hf_answer answer = hf_sqlserver_open(&connection, request, until_ms);
    if (answer == HF_ANSWER_YES)
        answer = hf_sqlserver_ask(&connection, HF_SQLSERVER_RECOVERING, until_ms, NULL);
    unsigned rows = answer == HF_ANSWER_YES ? connection.rows : 0;
    hf_sqlserver_close(&connection);
    if (answer == HF_ANSWER_NOT_YET ||
        (answer == HF_ANSWER_ERROR && hf_sqlserver_sign(&connection) == HF_SQLSERVER_STARTS))
        return true;
    health->recovering[0] = '\0';
    if (!rows)
        return false;
    hf_sqlserver_log_last(request, 0, last, sizeof(last));
    hf_cut(health->recovering, sizeof(health->recovering), "the database %s%s being recovered%s%s",
           connection.value, rows > 1 ? " and others are" : " is", last[0] ? ": " : "", last);
    return true;
}

/* ---- The verdict ---- */

static void warn(struct hf_driver_reply *reply, const char *text)
{
    size_t used = strlen(reply->text);
    if (!text[0])
        return;
    reply->status = HF_DRV_AILING;
    hf_cut(reply->text + used, sizeof(reply->text) - used, "%s%s", used ? "; " : "", text);
}

static bool fails(const struct hf_sqlserver_health *health, unsigned level,
                  struct hf_driver_reply *reply)
{
    for (unsigned c = 0; c < HF_SQLSERVER_COMPONENTS; c++) {
        if (health->states[c] != STATE_ERROR || level < components[c].level)
            continue;
        hf_reply_fail(reply, HF_DRV_UNWELL, 0,
                      "sp_server_diagnostics reports an error in component %s", components[c].name);
        return true;
    }
    if (health->check_failed)
        hf_reply_fail(reply, HF_DRV_CHECK_FAILED, 0, "%s", health->check);
    return health->check_failed;
}

void hf_sqlserver_health_judge(const struct hf_sqlserver_health *health, unsigned level,
                               struct hf_driver_reply *reply)
{
    reply->status = HF_DRV_OK;
    reply->text[0] = '\0';
    if (fails(health, level, reply))
        return;
    if (health->recovering[0]) {
        hf_reply_fail(reply, HF_DRV_RECOVERS, 0, "%s", health->recovering);
        reply->probe.recovers = true;
        return;
    }
    warn(reply, health->unasked);
    for (unsigned c = 0; c < HF_SQLSERVER_COMPONENTS; c++) {
        char text[96];
        if (health->states[c] != STATE_WARNING && health->states[c] != STATE_ERROR)
            continue;
        (void)snprintf(text, sizeof(text), "sp_server_diagnostics reports %s in component %s",
                       health->states[c] == STATE_ERROR ? "an error" : "a warning",
                       components[c].name);
        warn(reply, text);
    }
    warn(reply, health->check);
    warn(reply, health->misnamed);
}
