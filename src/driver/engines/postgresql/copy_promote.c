/*
 * copy_promote.c - a copy that runs takes writes from now on.
 *
 * Happy path: slots for the other members, so that they find the log from before; the settings of a
 * primary; all received WAL is applied (copy_replay.c); pg_promote; the note that it is a copy
 * goes. Of a primary nothing is left to do. Failure modes: no answer, the recovery hangs
 * (replication/hang.c), or it makes no progress within the deadline -> HF_DRV_FAILED.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/postgresql/copy_fetch.h"
#include "driver/engines/postgresql/replication/hang.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/watch.h"

#define LOOK_MS 2u
#define LOOKS_A_WATCH 100u

static bool ask(struct hf_connection *own, const char *statement, uint64_t until_ms)
{
    return hf_connection_ask(own, statement, until_ms) == HF_ANSWER_YES;
}

/* A member's replicas get time to attach from now on, as after a start. */
static bool write_settings(const struct hf_driver_request *request, struct hf_connection *own)
{
    struct hf_ship_path began = hf_ship_path("%" PRIu64 " 0", hf_wall_ms());
    struct hf_error error;
    if (hf_postgresql_copies_write(request, request->copy.replicated ? began.text : NULL, &error) >=
        0)
        return true;
    (void)snprintf(own->text, sizeof(own->text), "%.199s", error.text);
    return false;
}

/* The first commit must already wait for the right replicas, whatever ALTER SYSTEM has set. */
static bool enforce_awaited(const struct hf_driver_request *request, struct hf_connection *own,
                            uint64_t until_ms)
{
    char awaited[HF_AWAITED_MAX];
    hf_postgresql_awaited(&request->copy, awaited);
    struct hf_ship_path question =
        hf_ship_path("SELECT 1 WHERE current_setting('synchronous_standby_names') = '%s'", awaited);
    for (unsigned looks = 1; hf_monotonic_ms() < until_ms; looks++) {
        if (!hf_postgresql_own_ask(own, question.text, until_ms))
            return false;
        if (own->value[0])
            return true;
        if (looks == LOOKS_A_WATCH &&
            hf_postgresql_own_ask(own, "ALTER SYSTEM RESET synchronous_standby_names", until_ms))
            (void)hf_postgresql_signal(request, SIGHUP);
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    (void)snprintf(own->text, sizeof(own->text),
                   "the server did not apply synchronous_standby_names; see the server log");
    return false;
}

/* An elected member may accept no session until it is promoted (see promote_by_signal in start.c).
 */
static bool open_session(const struct hf_driver_request *request, struct hf_connection *own,
                         uint64_t *deadline_ms)
{
    struct hf_server_watch watch = {.request = request, .what = "applying the received WAL"};
    char title[HF_POSTGRESQL_TITLE_MAX];
    if (hf_postgresql_own_session(request, own, *deadline_ms))
        return true;
    if (!request->copy.replicated || strcmp(own->sqlstate, "57P03") != 0 ||
        hf_postgresql_is_rewinding(request) || !write_settings(request, own))
        return false;
    hf_postgresql_tag_timeline(request);
    if (!hf_postgresql_signal(request, SIGHUP) || hf_copy_data_touch(request, "promote") < 0 ||
        !hf_postgresql_signal(request, SIGUSR1))
        return false;
    while (!hf_postgresql_own_session(request, own, *deadline_ms) && hf_left_ms(*deadline_ms) &&
           strcmp(own->sqlstate, "57P03") == 0) {
        watch.pid = hf_postgresql_find_title(request->instance, ": startup", title);
        *deadline_ms += hf_server_watch(&watch, 0, 0);
        hf_process_sleep(hf_monotonic_ms() + 10 * LOOK_MS);
    }
    return own->pg != NULL;
}

static bool promote(const struct hf_driver_request *request, struct hf_connection *own,
                    uint64_t until_ms)
{
    static const char waits[] = "SELECT 1 WHERE pg_is_in_recovery()";
    struct hf_hang_check hang = {0};
    struct hf_server_watch watch = {.request = request, .what = "ending the recovery"};
    char title[HF_POSTGRESQL_TITLE_MAX];
    if (!ask(own, waits, until_ms))
        return false;
    if (!own->value[0])
        return true;
    if (hf_postgresql_has_file(&request->engine, HF_WAL_DAMAGED_FILE)) {
        (void)snprintf(own->text, sizeof(own->text), HF_WAL_DAMAGED_TEXT);
        return false;
    }
    /* An election has already done this for a member. */
    if (!request->copy.replicated && hf_postgresql_has_file(&request->engine, HF_FETCH_MARKER)) {
        uint64_t began_ms = hf_monotonic_ms();
        hf_postgresql_note_received(request, hf_postgresql_timelines(&request->engine).written,
                                    hf_postgresql_wal_end(request, &(uint64_t){0}));
        until_ms += hf_monotonic_ms() - began_ms;
    }
    hf_postgresql_config_undo(request);
    if (!hf_postgresql_disinherit_running(request, own))
        return false;
    hf_postgresql_make_slots(request, own, until_ms);
    hf_postgresql_tag_timeline(request);
    if (!write_settings(request, own) ||
        !hf_postgresql_own_ask(own, "SELECT pg_reload_conf()", until_ms) ||
        !hf_postgresql_replay_all(request, own, &until_ms) ||
        (request->copy.replicated && !enforce_awaited(request, own, until_ms)) ||
        !hf_postgresql_own_ask(own, "SELECT pg_promote(false)", until_ms))
        return false;
    for (unsigned looks = 1; own->pg && ask(own, waits, until_ms) && hf_monotonic_ms() < until_ms;
         looks++) {
        if (!own->value[0])
            return true;
        if (hf_postgresql_recovery_hangs(request->instance, &hang)) {
            (void)snprintf(own->text, sizeof(own->text), HF_HANG_TEXT);
            return false;
        }
        if (looks % LOOKS_A_WATCH == 0) {
            watch.pid = hf_postgresql_find_title(request->instance, ": startup", title);
            until_ms += hf_server_watch(&watch, 0, 0);
            (void)hf_postgresql_limits_watch(request, own);
            (void)hf_postgresql_own_ask(own, HF_END_READERS_SQL " AND " HF_REPLAY_WAIT_SQL " = 2",
                                        until_ms);
        }
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    return false;
}

void hf_postgresql_promote(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    uint64_t until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 7);
    struct hf_connection own;
    hf_connection_init(&own);
    memset(reply, 0, sizeof(*reply));
    if (open_session(request, &own, &until_ms) && promote(request, &own, until_ms)) {
        hf_postgresql_relink_tablespaces(request);
        hf_postgresql_untag_timeline(request);
        hf_postgresql_forget_received(request);
        (void)hf_copy_data_promoted(request);
    } else {
        hf_reply_fail(reply, HF_DRV_FAILED, 0, "cannot promote the replica: %s",
                      own.text[0] ? own.text : "timed out");
    }
    hf_connection_close(&own);
}
