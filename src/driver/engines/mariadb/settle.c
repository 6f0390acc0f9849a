/*
 * settle.c - flushes InnoDB's dirty pages before a planned stop, while clients are still served.
 *
 * Normal sequence: note the flush settings in a file, raise them, wait until few pages are dirty or
 * their number no longer falls, and restore the settings. Then wait briefly for the replicas, so
 * that the core knows which of them lag.
 * The target of a switchover instead applies the relay log that it has received.
 * Failure modes: the worker dies -> the next health probe that connects restores the settings.
 */
#include "driver/engines/mariadb/settle.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/family.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/watch.h"

#define LITTLE 1000U /* pages of 16 KiB that a stop writes without delay */
#define POLL_MS 50U
#define NOTE "flush-settings"
#define LOCK "'holdfast_flush'"

enum { CAPACITY, CAPACITY_MAX, DIRTY, LOW_WATER, SETTINGS };

static const char settings_question[] =
    "SELECT CONCAT_WS(' ', @@GLOBAL.innodb_io_capacity, @@GLOBAL.innodb_io_capacity_max, "
    "CAST(@@GLOBAL.innodb_max_dirty_pages_pct * 1000000 AS UNSIGNED), "
    "CAST(@@GLOBAL.innodb_max_dirty_pages_pct_lwm * 1000000 AS UNSIGNED))";
static const char write_all[] =
    "SET GLOBAL innodb_io_capacity_max=100000, GLOBAL innodb_io_capacity=100000, "
    "GLOBAL innodb_max_dirty_pages_pct_lwm=0, GLOBAL innodb_max_dirty_pages_pct=0";
static const char dirty_question[] = "SELECT VARIABLE_VALUE FROM" HF_SQL_STATUS
                                     "WHERE VARIABLE_NAME='INNODB_BUFFER_POOL_PAGES_DIRTY'";

static bool ask(struct hf_mariadb *own, const char *statement, uint64_t until_ms)
{
    return own->state == HF_MARIADB_IDLE &&
           hf_mariadb_ask(own, statement, until_ms) == HF_ANSWER_YES;
}

static bool read_note(const struct hf_driver_request *request, uint64_t ret[SETTINGS])
{
    char directory[HF_DRIVER_PATH_MAX], text[128];
    return hf_server_directory(request->instance, directory, sizeof(directory)) == 0 &&
           hf_server_read_file(request->engine.user, directory, NOTE, text, sizeof(text)) >= 0 &&
           hf_pace_numbers(text, ret, SETTINGS);
}

bool hf_mariadb_is_flushing(const struct hf_driver_request *request)
{
    uint64_t settings[SETTINGS];
    return read_note(request, settings);
}

static bool write_note(struct hf_mariadb *own, const struct hf_driver_request *request,
                       uint64_t until_ms)
{
    struct hf_process_user user;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!ask(own, settings_question, until_ms) ||
        hf_process_find_user(request->engine.user, &user) < 0)
        return false;
    hf_strbuf_add(&text, own->value);
    return hf_server_write_own(request->instance, &user, NOTE, &text) == 0;
}

/* A server that has restarted since the note has its own settings again. */
void hf_mariadb_end_flush(struct hf_mariadb *own, const struct hf_driver_request *request,
                          uint64_t until_ms)
{
    uint64_t to[SETTINGS];
    char statement[320], path[HF_DRIVER_PATH_MAX + sizeof("/" NOTE)];
    if (!read_note(request, to) ||
        !ask(own,
             "SELECT IF(IS_USED_LOCK(" LOCK ") <> CONNECTION_ID(), 'busy', "
             "@@GLOBAL.innodb_max_dirty_pages_pct = 0)",
             until_ms) ||
        own->value[0] == 'b')
        return;
    (void)snprintf(statement, sizeof(statement),
                   "SET GLOBAL innodb_io_capacity = %" PRIu64
                   ", GLOBAL innodb_io_capacity_max = %" PRIu64
                   ", GLOBAL innodb_max_dirty_pages_pct = %" PRIu64
                   "e-6, GLOBAL innodb_max_dirty_pages_pct_lwm = %" PRIu64 "e-6",
                   to[CAPACITY], to[CAPACITY_MAX], to[DIRTY], to[LOW_WATER]);
    if (own->value[0] == '1' && !ask(own, statement, until_ms))
        return;
    (void)snprintf(path, sizeof(path), HF_SERVER_RUN "/%s/" NOTE, request->instance);
    (void)hf_theirs_unlink(request->engine.user, path);
}

enum hf_answer hf_mariadb_flush(struct hf_mariadb *own, const struct hf_driver_request *request,
                                uint64_t *until_ms)
{
    struct hf_server_watch watch = {
        .request = request, .what = "flushing dirty pages", .counts = true};
    uint64_t first = 0, least = UINT64_MAX;
    enum hf_answer answer = hf_mariadb_ask(own, write_all, *until_ms);
    while (answer == HF_ANSWER_YES) {
        answer = hf_mariadb_ask(own, dirty_question, *until_ms);
        uint64_t dirty = strtoull(own->value, NULL, 10);
        if (answer != HF_ANSWER_YES || dirty <= LITTLE)
            return answer;
        first = first ? first : dirty;
        least = dirty < least ? dirty : least;
        *until_ms += hf_server_watch(&watch, first - least, first);
        uint64_t next_ms = hf_monotonic_ms() + POLL_MS;
        if (next_ms >= *until_ms)
            return HF_ANSWER_NOT_YET;
        hf_mariadb_rest(own, next_ms);
        if (own->state != HF_MARIADB_IDLE)
            return HF_ANSWER_ERROR;
    }
    return answer;
}

struct catch_up {
    const struct hf_driver_request *request;
    struct hf_mariadb own;
    struct hf_gtids received;
};

/* The switchover itself ends the readers whose locks block the applier. */
static bool has_applied(void *user, bool first, uint64_t until_ms)
{
    static const char blocked[] =
        "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = "
        "'system user' AND STATE LIKE 'Waiting for % lock'";
    struct catch_up *state = user;
    struct hf_replica now;
    bool lost = false;
    if (!hf_dialect(state->request)->look(&state->own, state->request, &now, &lost))
        return true;
    if (first)
        state->received = now.received;
    return !now.applies || hf_gtids_cover(&now.applied, &state->received) ||
           !ask(&state->own, blocked, until_ms) || state->own.value[0] != '0';
}

static void await_senders(struct hf_mariadb *own)
{
    static const char behind[] =
        "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE " HF_MARIADB_BEHIND;
    uint64_t until_ms = hf_monotonic_ms() + HF_MARIADB_LAGS_MS + 2 * HF_SILENT_MS;
    while (hf_left_ms(until_ms) && ask(own, behind, until_ms) && own->value[0] != '0')
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
}

void hf_mariadb_settle(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_mariadb own;
    if (request->copy.role == HF_COPY_FOLLOWS) {
        struct catch_up state = {.request = request};
        hf_mariadb_init(&state.own);
        hf_server_catch_up(has_applied, &state);
        hf_mariadb_close(&state.own);
        return;
    }
    uint64_t until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 2);
    hf_mariadb_init(&own);
    bool done = hf_mariadb_open(&own, request->instance, until_ms) == HF_ANSWER_YES &&
                ask(&own, dirty_question, until_ms);
    if (done && strtoull(own.value, NULL, 10) > LITTLE) {
        hf_mariadb_end_flush(&own, request, until_ms);
        done = ask(&own, "SELECT GET_LOCK(" LOCK ", 0)", until_ms) && own.value[0] == '1' &&
               write_note(&own, request, until_ms);
        /* Under load, the number of dirty pages levels off above the aim. */
        until_ms = hf_monotonic_ms() + HF_STALL_MS;
        done = done && hf_mariadb_flush(&own, request, &until_ms) != HF_ANSWER_ERROR;
        hf_mariadb_close(&own);
        until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 2);
        if (hf_mariadb_open(&own, request->instance, until_ms) == HF_ANSWER_YES &&
            ask(&own, "DO GET_LOCK(" LOCK ", 2)", until_ms))
            hf_mariadb_end_flush(&own, request, until_ms);
    }
    if (!done)
        hf_reply_fail(reply, HF_DRV_NO_ANSWER, 0, "cannot flush the dirty pages in advance");
    if (hf_server_awaits_replicas(request))
        await_senders(&own);
    hf_mariadb_close(&own);
}
