/*
 * pace.c - a running server keeps the log that a recovery would replay below a limit.
 *
 * Happy path: max_wal_size is lowered in a file that its configuration includes (profile.c), and
 * the server reloads: it then spreads its checkpoints over that much log by itself. Each has it log
 * whole pages again: so, unless people have stated these two, pages are compressed
 * (wal_compression), and checkpoints end sooner (checkpoint_completion_target), which lets them lie
 * further apart. For a standby or a backup without a slot old log is kept as long as before
 * (wal_keep_size). To give the settings back, the file is emptied. Other ways: its own setting is
 * as tight -> nothing is done. It was started without that file, or a reload would put edits into
 * force that nobody has asked for yet -> CHECKPOINT before the limit is reached. The setting is
 * fixed (engine.settings, ALTER SYSTEM) -> the same if the request insists, else nothing. Failure
 * modes: no connection, no answer, no file -> HF_DRV_FAILED; what held before holds on.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/postgresql/connection.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/pace.h"

#define MIB_SHIFT 20
#define LEAST_SEGMENTS 2u /* with less it would not come back from the crash of a backend */
#define LEAST_PERCENT 30u
#define MOST_PERCENT 90u
#define STEP_PERCENT 5u
#define UNSEEN_S 7u /* the next request comes within that */
#define FOR_STANDBY " # a standby has no slot"
#define NOT_REACHED "Holdfast can set max_wal_size only after the next restart"
#define GIVEN_BACK "# The server's own settings apply after the next reload.\n"

/* Bytes, as all files but ours have a setting; a number without a unit is of megabytes. */
#define OWN(name)                                                                                  \
    "coalesce((SELECT pg_size_bytes(CASE WHEN setting ~ '[Bb] *$' THEN setting ELSE setting || "   \
    "'MB' END) FROM pg_file_settings WHERE lower(name) = '" name "' AND sourcefile NOT LIKE "      \
    "'%/" HF_PACE_FILE "' ORDER BY seqno DESC LIMIT 1), (SELECT boot_val::bigint << 20 FROM "      \
    "pg_settings WHERE name = '" name "'), 0)"

/* Whether nobody but we has a word on it, and the server has that value, or any. */
#define OPEN(name, has)                                                                            \
    "(SELECT count(*) FROM pg_settings WHERE name = '" name "' AND " has " AND source IN "         \
    "('default', 'configuration file') AND NOT EXISTS (SELECT FROM pg_file_settings f WHERE "      \
    "lower(f.name) = '" name "' AND f.sourcefile NOT LIKE '%/" HF_PACE_FILE "'))"

enum {
    POSITION,
    LOG,
    SEGMENT,
    IN_FORCE,
    OWN_LIMIT,
    OWN_KEPT,
    ON_COMMAND_LINE,
    ALTERED,
    NO_SLOT,
    FETCHES,
    MAY_COMPRESS,
    MAY_HASTEN,
    FACTS
};

/* A base backup is no standby, nor is a copy's question to its source. One that fetches the log at
 * its end has WAL among its options; before version 14 those are not told. */
/* clang-format off */
static const char facts_question[] =
    "SELECT concat_ws(' ', pg_current_wal_insert_lsn() - '0/0', pg_current_wal_insert_lsn() - "
    "redo_lsn, pg_size_bytes(current_setting('wal_segment_size')), setting::bigint << 20, "
    OWN("max_wal_size") ", " OWN("wal_keep_size") ", (source = 'command line' OR "
    "coalesce(sourcefile LIKE '%/" HF_SETTINGS_FILE "', false))::int, "
    "coalesce(sourcefile LIKE '%/postgresql.auto.conf', false)::int, "
    "(SELECT count(*) FROM pg_stat_replication r WHERE state <> 'backup' AND "
    "application_name NOT IN ('holdfast', 'holdfast-sync', 'pg_basebackup') AND NOT EXISTS "
    "(SELECT FROM pg_replication_slots WHERE active_pid = r.pid)), "
    "(SELECT count(*) FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid) WHERE "
    "r.state = 'backup' AND a.query ~ '^$|[[:<:]]WAL[[:>:]]'), "
    OPEN("wal_compression", "'lz4' = ANY (enumvals)") ", "
    OPEN("checkpoint_completion_target", "true") ") "
    "FROM pg_control_checkpoint(), pg_settings WHERE name = 'max_wal_size'";
/* clang-format on */

#define WORK(buffers, waited, view)                                                                \
    "SELECT concat_ws(' ', " buffers " * current_setting('block_size')::bigint, " waited           \
    "::bigint) FROM " view

static const char records_question[] = /* from version 14 on */
    "SELECT concat_ws(' ', wal_records, wal_bytes, wal_fpi * "
    "current_setting('block_size')::bigint) "
    "FROM pg_stat_wal";

static const char edited_question[] =
    "SELECT path FROM (SELECT sourcefile FROM pg_file_settings UNION SELECT setting FROM "
    "pg_settings WHERE name IN ('hba_file', 'ident_file') UNION SELECT 'postgresql.auto.conf') "
    "files(path) WHERE path NOT LIKE '" HF_SERVER_RUN "/%' AND "
    "(pg_stat_file(path, true)).modification > pg_conf_load_time() LIMIT 1";

static const char included_question[] =
    "SELECT 1 FROM pg_file_settings WHERE sourcefile LIKE '%/" HF_PACE_FILE "'";

/* A session whose worker was given up goes on waiting for its checkpoint. */
static const char waiting_question[] =
    "SELECT 1 FROM pg_stat_activity WHERE wait_event IN ('CheckpointStart', 'CheckpointDone')";

struct pace {
    const struct hf_driver_request *request;
    struct hf_driver_reply *reply;
    struct hf_connection connection;
    uint64_t until_ms;
    bool reached; /* it was started with our file */
    char file[HF_PACE_TEXT_MAX];
    uint64_t facts[FACTS];
};

static bool answered(struct pace *pace, enum hf_answer answer)
{
    if (answer != HF_ANSWER_YES)
        hf_reply_fail(pace->reply, HF_DRV_FAILED, 0, "%s",
                      answer == HF_ANSWER_ERROR ? pace->connection.text
                                                : "the server did not respond in time");
    return answer == HF_ANSWER_YES;
}

static bool ask(struct pace *pace, const char *statement)
{
    return answered(pace, hf_connection_ask(&pace->connection, statement, pace->until_ms));
}

static bool ask_numbers(struct pace *pace, const char *question, uint64_t *ret, size_t count)
{
    if (!ask(pace, question))
        return false;
    if (hf_pace_numbers(pace->connection.value, ret, count))
        return true;
    hf_reply_fail(pace->reply, HF_DRV_FAILED, 0, "unexpected query result: %.200s",
                  pace->connection.value);
    return false;
}

/* Peer authentication wants the engine's user. Names mean what PostgreSQL itself has defined. */
static bool connect_to(struct pace *pace)
{
    const struct hf_driver_engine *engine = &pace->request->engine;
    char directory[HF_DRIVER_PATH_MAX];
    struct hf_process_user user;
    int r = hf_server_directory(pace->request->instance, directory, sizeof(directory));
    if (r == 0)
        r = hf_process_find_user(engine->user, &user);
    if (r == 0)
        r = hf_process_borrow(&user);
    if (r < 0) {
        hf_reply_fail(pace->reply, HF_DRV_FAILED, -r, "cannot switch to user %s: %s", engine->user,
                      strerror(-r));
        return false;
    }
    pace->connection.reserved = true;
    enum hf_answer answer = hf_connection_open(&pace->connection, directory, engine->port,
                                               engine->user, pace->until_ms);
    hf_process_give_back();
    return answered(pace, answer) &&
           ask(pace, "SET search_path = pg_catalog; SET statement_timeout = 0");
}

static bool look(struct pace *pace)
{
    uint64_t work[2], records[3] = {0};
    const char *question =
        PQserverVersion(pace->connection.pg) >= 170000
            ? WORK("buffers_written", "sync_time", "pg_stat_checkpointer")
            : WORK("buffers_checkpoint", "checkpoint_sync_time", "pg_stat_bgwriter");
    if (!ask_numbers(pace, facts_question, pace->facts, FACTS) ||
        !ask_numbers(pace, question, work, 2) ||
        (PQserverVersion(pace->connection.pg) >= 140000 &&
         !ask_numbers(pace, records_question, records, 3)))
        return false;
    if (pace->facts[ON_COMMAND_LINE] || pace->facts[ALTERED])
        pace->facts[OWN_LIMIT] = pace->facts[IN_FORCE];
    pace->reply->log_known = true;
    pace->reply->log_bytes = pace->facts[LOG];
    pace->reply->pace = (struct hf_driver_paced){.position = pace->facts[POSITION],
                                                 .written = work[0],
                                                 .waited_ms = work[1],
                                                 .records = records[0],
                                                 .recorded = records[1],
                                                 .pages = records[2],
                                                 .own_limit = pace->facts[OWN_LIMIT],
                                                 .least = LEAST_SEGMENTS * pace->facts[SEGMENT]};
    return true;
}

static void say(struct pace *pace, enum hf_pace_means means, const char *text)
{
    pace->reply->pace.means = means;
    (void)snprintf(pace->reply->text, sizeof(pace->reply->text), "%.255s", text);
}

static bool write_file(struct pace *pace, const char *text)
{
    return hf_pace_note(pace->request, text, pace->reply);
}

/* Whether a reload would change nothing but ours. If not, the reply says so, or has failed. */
static bool may_reload(struct pace *pace, enum hf_pace_means otherwise)
{
    char text[HF_DRIVER_TEXT_MAX];
    if (!ask(pace, edited_question))
        return false;
    if (!pace->connection.value[0])
        return true;
    (void)snprintf(text, sizeof(text), "%s%.180s was edited but has not been reloaded",
                   otherwise == HF_PACE_SETTINGS ? "the previous max_wal_size, because " : "",
                   pace->connection.value);
    say(pace, otherwise, text);
    return false;
}

/* The file is empty only once the server was told. */
static bool give_back(struct pace *pace)
{
    return !pace->file[0] || (write_file(pace, GIVEN_BACK) && may_reload(pace, HF_PACE_SETTINGS) &&
                              ask(pace, "SELECT pg_reload_conf()") && write_file(pace, ""));
}

/* What the server is told. */
struct limit {
    uint64_t bytes;
    unsigned percent; /* checkpoint_completion_target; 0 = its own */
};

/*
 * A checkpoint begins after max_wal_size / (1 + target), in whole segments, and at its end a
 * recovery would replay (1 + target) times that. With a target of about a half, chosen so that this
 * is what was asked for, the server logs whole pages more seldom than with its own 0.9.
 */
static struct limit limit_of(const struct pace *pace)
{
    uint64_t asked = pace->request->pace.limit;
    uint64_t segment = pace->facts[SEGMENT] ? pace->facts[SEGMENT] : 1;
    uint64_t segments = asked / segment, apart = (asked * 2 / 3 + segment / 2) / segment;
    struct limit plain = {(segments > LEAST_SEGMENTS ? segments : LEAST_SEGMENTS) * segment, 0};
    apart -= apart > LEAST_SEGMENTS && asked * 100 < apart * segment * (100 + LEAST_PERCENT);
    if (!pace->facts[MAY_HASTEN])
        return plain;
    if (apart < LEAST_SEGMENTS) /* one after each segment, however little is asked */
        return (struct limit){LEAST_SEGMENTS * segment, LEAST_PERCENT};
    uint64_t percent = (asked * 100 / (apart * segment) - 100) / STEP_PERCENT * STEP_PERCENT;
    percent = percent < MOST_PERCENT ? percent : MOST_PERCENT;
    uint64_t bytes = (apart * (100 + percent) / 100 + 1) * segment; /* it rounds down */
    return bytes < pace->facts[OWN_LIMIT] ? (struct limit){bytes, (unsigned)percent} : plain;
}

/* So much old log stays. Its own settings leave it half of max_wal_size under load, and a backup
 * all of it. A standby that was seen may come back. Else nobody's disk is filled, but for what a
 * backup that begins would lose until it is seen: in steps, for each is a reload. */
static uint64_t kept_of(const struct pace *pace, uint64_t limit, bool standby)
{
    uint64_t own = pace->facts[OWN_LIMIT], half = limit < own / 2 ? own / 2 : own - limit;
    if (pace->facts[FETCHES])
        return own - limit;
    if (standby)
        return half;
    uint64_t unseen = pace->request->pace.rate * UNSEEN_S, kept = limit;
    while (kept < unseen && kept < half)
        kept *= 4;
    return unseen <= limit ? 0 : kept < half ? kept : half;
}

static void render(const struct pace *pace, const struct limit *told, char ret[HF_PACE_TEXT_MAX])
{
    uint64_t limit = told->bytes;
    bool standby = pace->facts[NO_SLOT] || strstr(pace->file, FOR_STANDBY);
    uint64_t kept = kept_of(pace, limit, standby);
    int used =
        snprintf(ret, HF_PACE_TEXT_MAX,
                 "# Generated by Holdfast to meet recovery.within. Do not edit.\n"
                 "max_wal_size = %" PRIu64 "MB\ncheckpoint_warning = 0\n%s",
                 limit >> MIB_SHIFT, pace->facts[MAY_COMPRESS] ? "wal_compression = lz4\n" : "");
    if (told->percent)
        used += snprintf(ret + used, HF_PACE_TEXT_MAX - (size_t)used,
                         "checkpoint_completion_target = 0.%02u\n", told->percent);
    if (PQserverVersion(pace->connection.pg) >= 130000 && kept > pace->facts[OWN_KEPT])
        (void)snprintf(ret + used, HF_PACE_TEXT_MAX - (size_t)used,
                       "wal_keep_size = %" PRIu64 "MB%s\n", kept >> MIB_SHIFT,
                       standby ? FOR_STANDBY : "");
}

static void set(struct pace *pace, const struct limit *told)
{
    char text[HF_PACE_TEXT_MAX];
    uint64_t limit = told->bytes;
    render(pace, told, text);
    if (strcmp(text, pace->file) != 0 || pace->facts[IN_FORCE] != limit) {
        if (!may_reload(pace, HF_PACE_COMMANDS) || !write_file(pace, text) ||
            !ask(pace, included_question))
            return;
        if (!pace->connection.value[0]) {
            hf_pace_forget(pace->request->instance);
            say(pace, HF_PACE_COMMANDS, NOT_REACHED);
            return;
        }
        if (!ask(pace, "SELECT pg_reload_conf()"))
            return;
    }
    (void)snprintf(text, sizeof(text), "max_wal_size = %" PRIu64 "MB", limit >> MIB_SHIFT);
    say(pace, HF_PACE_SETTINGS, text);
    pace->reply->pace.by_itself = true;
}

static void choose(struct pace *pace)
{
    const struct hf_driver_pace *asked = &pace->request->pace;
    const struct limit limit = limit_of(pace);
    uint64_t own = pace->facts[OWN_LIMIT];
    if (own <= limit.bytes || own <= asked->limit) {
        (void)give_back(pace);
    } else if (pace->facts[ON_COMMAND_LINE] || pace->facts[ALTERED]) {
        if (give_back(pace))
            say(pace, asked->insist ? HF_PACE_COMMANDS : HF_PACE_FIXED,
                pace->facts[ALTERED] ? "max_wal_size is set by ALTER SYSTEM"
                                     : "max_wal_size is set in engine.settings");
    } else if (!pace->reached) {
        say(pace, HF_PACE_COMMANDS, NOT_REACHED);
    } else {
        set(pace, &limit);
    }
}

/* The server looks at max_wal_size when it has filled a segment: never, once the load has ended. */
static bool needs_checkpoint(const struct pace *pace)
{
    const struct hf_driver_pace *asked = &pace->request->pace;
    uint64_t log = pace->facts[LOG];
    if (pace->reply->pace.means == HF_PACE_COMMANDS)
        return log > asked->limit / 4 && log + asked->rate * 3 / 2 > asked->limit;
    return pace->reply->pace.means == HF_PACE_SETTINGS && log > asked->limit &&
           asked->rate < asked->limit / 32;
}

static void keep(struct pace *pace)
{
    if (!look(pace))
        return;
    choose(pace);
    if (pace->reply->status != HF_DRV_OK || !needs_checkpoint(pace) ||
        !ask(pace, waiting_question) || pace->connection.value[0])
        return;
    enum hf_answer answer = hf_connection_ask(&pace->connection, "CHECKPOINT", pace->until_ms);
    if (answer == HF_ANSWER_ERROR)
        (void)answered(pace, answer);
}

void hf_postgresql_pace(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct pace pace = {.request = request,
                        .reply = reply,
                        .until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 7)};
    memset(reply, 0, sizeof(*reply));
    pace.reached = hf_pace_read(request, pace.file) == 0;
    if (hf_pace_is_answered(request, pace.file, reply))
        return;
    hf_connection_init(&pace.connection);
    if (connect_to(&pace)) {
        if (request->pace.limit)
            keep(&pace);
        else
            (void)give_back(&pace);
    }
    hf_connection_close(&pace.connection);
}
