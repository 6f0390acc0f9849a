/*
 * copy_source.c - questions to the server that a copy follows, or to the other site, with no more
 * rights than a copy has (documentation 15, 55.4: the streaming replication protocol).
 *
 * Failure modes: no answer within seconds, or a refusal -> HF_ANSWER_ERROR; the text says what to
 * do.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "driver/engines/postgresql/copy_link.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_site.h"

#define LOOK_MS 3000u

/* STANDBY comes first: the timeline of a server that counts as a primary must be its new one. */
enum { STANDBY, IDENTITY, PROMOTED, BEGAN, ROLE, QUESTIONS };

static const char *const questions[QUESTIONS] = {"SHOW in_hot_standby", "IDENTIFY_SYSTEM",
                                                 "SHOW holdfast.promoted", "SHOW holdfast.began",
                                                 "SHOW holdfast.standby"};

static void init(struct hf_source *source, const struct hf_driver_request *request,
                 const char *address, struct hf_site_address one, bool idles)
{
    struct hf_error error;
    char conninfo[HF_CONNINFO_MAX];
    *source = (struct hf_source){.request = request, .address = one};
    hf_connection_init(&source->connection);
    source->connection.conninfo = source->conninfo;
    const char *host = one.text[0] ? one.text : address;
    source->refuses = hf_postgresql_conninfo_at(request, address, host, conninfo, &error) < 0;
    if (source->refuses)
        hf_cut(source->text, sizeof(source->text), "%s", error.text);
    else
        (void)snprintf(source->conninfo, sizeof(source->conninfo),
                       "%s replication=true application_name=holdfast keepalives_idle=5 "
                       "keepalives_interval=2 tcp_user_timeout=23000%s",
                       conninfo, idles ? " options=-cidle_session_timeout=0" : "");
}

void hf_source_init(struct hf_source *source, const struct hf_driver_request *request,
                    const char *address)
{
    bool site = hf_site_is(&request->copy, address);
    /* The connection stays idle for as long as a replica reads its own WAL. */
    bool idles = request->copy.role == HF_COPY_FOLLOWS && hf_postgresql_data_version(request) >= 14;
    init(source, request, address, site ? hf_site_candidate(request) : (struct hf_site_address){""},
         idles);
}

void hf_source_init_watch(struct hf_source *source, const struct hf_driver_request *request,
                          struct hf_site_address address)
{
    init(source, request, request->copy.site, address, false);
    source->watches = true;
}

void hf_source_close(struct hf_source *source)
{
    hf_connection_close(&source->connection);
    source->until_ms = 0;
}

static enum hf_answer failed(struct hf_source *source, bool late)
{
    const struct hf_connection *connection = &source->connection;
    const char *said = strstr(connection->text, "FATAL:  "), *advice = "";
    if (!strcmp(connection->sqlstate, "28000"))
        advice = "; add `host replication LOGIN SUBNET scram-sha-256` to the primary's pg_hba.conf";
    if (!strcmp(connection->sqlstate, "28P01") || strstr(connection->text, "no password supplied"))
        advice = "; check the file named by replicas.credentials";
    if (!strcmp(connection->sqlstate, "42501"))
        advice = "; run ALTER ROLE ... REPLICATION";
    source->refuses = !late && advice[0];
    if (source->request->copy.replicated && !source->request->copy.credentials[0])
        advice = ""; /* the primary repairs the login itself */
    hf_cut(source->text, sizeof(source->text), "%.170s%s",
           late   ? "the upstream server is not responding"
           : said ? said
                  : connection->text,
           late ? "" : advice);
    hf_source_close(source);
    if (source->address.text[0])
        hf_site_missed();
    return HF_ANSWER_ERROR;
}

/* The password file is in the user's folder, and read as that user. */
static enum hf_answer reach(struct hf_source *source, uint64_t until_ms)
{
    struct hf_process_user user;
    if (source->connection.state >= HF_CONNECTION_IDLE)
        return HF_ANSWER_YES;
    if (hf_process_find_user(source->request->engine.user, &user) < 0 ||
        hf_process_borrow(&user) < 0)
        return HF_ANSWER_ERROR;
    enum hf_answer answer = hf_connection_open(&source->connection, NULL, 0, NULL, until_ms);
    hf_process_give_back();
    return answer;
}

static void take(struct hf_source *source, const char *value)
{
    unsigned high = 0, low = 0;
    if (source->asked == IDENTITY) {
        source->system = 0;
        (void)sscanf(value, "%" SCNu64 " %u %X/%X", &source->system, &source->timeline, &high,
                     &low);
        source->position = (uint64_t)high << 32 | low;
    } else if (source->asked == STANDBY) {
        source->serves = strcmp(value, "on") != 0;
    } else if (source->asked == PROMOTED) {
        source->site = hf_site_parse(value);
        if (sscanf(value, "%*s %*s %*s %" SCNu64 " %" SCNu64, &source->leadership,
                   &source->partner) != 2)
            source->leadership = source->partner = 0;
    } else if (source->asked == ROLE) {
        char *rest = NULL;
        source->demoted_at = strtoull(value, &rest, 10);
        source->offers = strcmp(rest, " offered") == 0;
        source->role = rest != value ? HF_SOURCE_STANDBY_LEADER
                       : value[0]    ? HF_SOURCE_MEMBER
                                     : HF_SOURCE_UNSTATED;
    } else {
        source->began = source->resumed = 0;
        source->began_whole =
            sscanf(value, "%" SCNu64 " %" SCNu64, &source->began, &source->resumed) != 1;
    }
}

/* Each question costs a round trip, and the other server logs an error for a setting that it lacks.
 */
static bool is_needless(const struct hf_source *source)
{
    if (!source->watches)
        return source->asked == PROMOTED && !source->address.text[0];
    return source->asked == BEGAN || (source->asked == ROLE && source->serves);
}

enum hf_answer hf_source_look(struct hf_source *source, uint64_t until_ms)
{
    struct hf_connection *connection = &source->connection;
    if (!source->conninfo[0])
        return HF_ANSWER_ERROR;
    if (!source->until_ms) {
        source->until_ms = hf_monotonic_ms() + LOOK_MS;
        source->asked = 0;
    }
    until_ms = until_ms < source->until_ms ? until_ms : source->until_ms;
    unsigned count = source->address.text[0] ? QUESTIONS : ROLE;
    enum hf_answer answer = reach(source, until_ms);
    for (; answer == HF_ANSWER_YES && source->asked < count; source->asked++) {
        if (is_needless(source))
            continue;
        answer = hf_connection_ask(connection, questions[source->asked], until_ms);
        if (answer == HF_ANSWER_NOT_YET)
            break;
        take(source, answer == HF_ANSWER_YES ? connection->value : "");
        if (answer == HF_ANSWER_ERROR && !strcmp(connection->sqlstate, "42704") && connection->pg)
            answer = HF_ANSWER_YES; /* it has no such setting */
    }
    if (answer == HF_ANSWER_NOT_YET && hf_monotonic_ms() < source->until_ms)
        return answer;
    if (answer != HF_ANSWER_YES)
        return failed(source, answer == HF_ANSWER_NOT_YET);
    if (source->address.text[0] && !source->watches && !hf_site_accept(source)) {
        hf_cut(connection->text, sizeof(connection->text),
               "%s is a %s at the other site, and no primary has answered", source->address.text,
               hf_site_leads(source) ? "former leader" : "replica");
        connection->sqlstate[0] = '\0';
        return failed(source, false);
    }
    source->until_ms = 0;
    source->text[0] = '\0';
    return answer;
}

static bool tell(struct hf_source *source, const char *command, const char *more)
{
    char text[160];
    (void)snprintf(text, sizeof(text), "%s %s%s", command,
                   hf_postgresql_slot(&source->request->copy), more);
    return source->connection.state == HF_CONNECTION_IDLE &&
           hf_connection_ask(&source->connection, text, hf_monotonic_ms() + LOOK_MS) ==
               HF_ANSWER_YES;
}

static bool is_too_busy_to_drop(struct hf_source *source)
{
    return !tell(source, "DROP_REPLICATION_SLOT", "") &&
           !strcmp(source->connection.sqlstate, "55006");
}

/* The WAL sender from before a power cut may still hold the slot. */
static void drop_slot(struct hf_source *source)
{
    struct hf_source claim;
    uint64_t until_ms = hf_monotonic_ms() + LOOK_MS;
    if (!is_too_busy_to_drop(source))
        return;
    hf_postgresql_claim_init(&claim, source->request);
    bool claimed = hf_source_look(&claim, until_ms) == HF_ANSWER_YES;
    while (claimed && is_too_busy_to_drop(source) && hf_monotonic_ms() < until_ms)
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS / 10);
    hf_source_close(&claim);
}

bool hf_source_slot(struct hf_source *source, bool anew)
{
    if (anew)
        drop_slot(source);
    if (tell(source, "CREATE_REPLICATION_SLOT", " PHYSICAL RESERVE_WAL") ||
        !strcmp(source->connection.sqlstate, "42710"))
        return true;
    hf_cut(source->text, sizeof(source->text),
           "cannot create a replication slot on the primary: %s", source->connection.text);
    return false;
}

bool hf_postgresql_hear(PGconn *pg, uint64_t until_ms)
{
    return PQflush(pg) >= 0 && hf_file_wait(PQsocket(pg), POLLIN, until_ms) > 0 &&
           PQconsumeInput(pg);
}

PGresult *hf_postgresql_next_result(PGconn *pg, uint64_t until_ms)
{
    while (PQisBusy(pg)) {
        if (!hf_postgresql_hear(pg, until_ms))
            return NULL;
    }
    return PQgetResult(pg);
}

bool hf_source_history(struct hf_source *source, uint32_t timeline, struct hf_strbuf *out)
{
    PGconn *pg = source->connection.pg;
    uint64_t until_ms = hf_monotonic_ms() + LOOK_MS;
    char command[32];
    bool answered = false;
    hf_strbuf_clear(out);
    if (timeline <= 1)
        return true;
    (void)snprintf(command, sizeof(command), "TIMELINE_HISTORY %" PRIu32, timeline);
    bool sent = source->connection.state == HF_CONNECTION_IDLE && PQsendQuery(pg, command);
    for (PGresult *result; sent && (result = hf_postgresql_next_result(pg, until_ms)) != NULL;
         PQclear(result)) {
        const char *code = PQresultErrorField(result, PG_DIAG_SQLSTATE);
        if (PQntuples(result) == 1 && PQnfields(result) == 2)
            hf_strbuf_add(out, PQgetvalue(result, 0, 1));
        answered |= PQntuples(result) == 1 || (code && !strcmp(code, "58P01"));
    }
    if (answered && !PQisBusy(pg) && hf_strbuf_ok(out))
        return true;
    (void)failed(source, true);
    return false;
}

/* A replication login can list tablespaces only by starting a base backup: its second result has
 * them. The checkpoint is not wasted, because it shortens that of the real backup. The login
 * cannot see its progress, so only the loss of the connection ends the wait. */
bool hf_source_tablespaces(struct hf_source *source, json_t *locations, json_t *sizes)
{
    PGconn *pg = source->connection.pg;
    char command[64];
    if (PQserverVersion(pg) >= 150000)
        hf_cut(command, sizeof(command), "BASE_BACKUP (CHECKPOINT 'fast', PROGRESS %d)",
               sizes != NULL);
    else
        hf_cut(command, sizeof(command), "BASE_BACKUP FAST%s", sizes ? " PROGRESS" : "");
    bool ok = PQsendQuery(pg, command);
    for (int n = 0; ok && n < 2; n++) {
        PGresult *result = PQgetResult(pg);
        ok = PQresultStatus(result) == PGRES_TUPLES_OK;
        for (int row = 0; ok && n == 1 && row < PQntuples(result); row++) {
            if (sizes)
                (void)json_object_set_new(
                    sizes, PQgetvalue(result, row, 0),
                    json_integer(1024 * strtoll(PQgetvalue(result, row, 2), NULL, 10)));
            if (PQgetvalue(result, row, 1)[0] == '/')
                (void)json_object_set_new(locations, PQgetvalue(result, row, 0),
                                          json_string_nocheck(PQgetvalue(result, row, 1)));
        }
        PQclear(result);
    }
    const char *why = PQerrorMessage(pg)[0] ? PQerrorMessage(pg) : "no result";
    if (!ok)
        hf_cut(source->text, sizeof(source->text),
               "cannot start a base backup of the primary: %.*s", (int)strcspn(why, "\n"), why);
    hf_source_close(source);
    return ok;
}

struct sample {
    char bytes[64];
    size_t length;
};

/* Fills *ret with the first of the log, or returns the error that comes in its place. */
static PGresult *first_sent(PGconn *pg, uint64_t until_ms, struct sample *ret)
{
    enum { HEADER = 25 }; /* of an XLogData message */
    for (;;) {
        char *bytes = NULL;
        int n = PQgetCopyData(pg, &bytes, 1);
        if (n > HEADER && bytes[0] == 'w') {
            size_t length = (size_t)n - HEADER;
            ret->length = length < sizeof(ret->bytes) ? length : sizeof(ret->bytes);
            memcpy(ret->bytes, bytes + HEADER, ret->length);
        }
        PQfreemem(bytes);
        if (n < 0)
            return hf_postgresql_next_result(pg, until_ms);
        if (ret->length || (n == 0 && !hf_postgresql_hear(pg, until_ms)))
            return NULL;
    }
}

/* The server refuses a segment that it still has once a checkpoint has removed a later one, or its
 * counterpart on another timeline. The SQLSTATE of that error depends on an unrelated errno. */
int hf_postgresql_wal_error(const PGresult *result)
{
    const char *code = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *where = PQresultErrorField(result, PG_DIAG_SOURCE_FUNCTION);
    if (where && !strcmp(where, "CheckXLogRemoved"))
        return -ESTALE;
    return code && !strcmp(code, "58P01") ? -ENOENT : 0;
}

static uint64_t request_wal(struct hf_source *source, uint64_t position, uint64_t timeline,
                            uint64_t until_ms, struct sample *ret)
{
    PGconn *pg = source->connection.pg;
    char command[96];
    (void)snprintf(command, sizeof(command), "START_REPLICATION PHYSICAL %X/%X TIMELINE %" PRIu64,
                   (unsigned)(position >> 32), (unsigned)position, timeline);
    bool idle = source->connection.state == HF_CONNECTION_IDLE;
    PGresult *result =
        idle && PQsendQuery(pg, command) ? hf_postgresql_next_result(pg, until_ms) : NULL;
    if (PQresultStatus(result) == PGRES_COPY_BOTH) {
        PQclear(result);
        result = first_sent(pg, until_ms, ret);
    }
    const char *code = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *where = PQresultErrorField(result, PG_DIAG_SOURCE_FUNCTION);
    uint64_t said = hf_postgresql_wal_error(result) ? HF_SAID_LOG_GONE : 0;
    /* It has no code for "not in my history" and "ahead of me", and its words may be translated. */
    if (code && where && !strcmp(code, "XX000") &&
        (!strcmp(where, "StartReplication") || !strcmp(where, "tliSwitchPoint")))
        said = HF_SAID_FORKED;
    if (said)
        hf_cut(source->text, sizeof(source->text), "%s",
               PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY));
    PQclear(result);
    hf_source_close(source);
    return said;
}

uint64_t hf_source_would_send(struct hf_source *source, uint64_t position, uint64_t timeline)
{
    return request_wal(source, position, timeline, hf_monotonic_ms() + 500, &(struct sample){0});
}

int hf_source_has_wal(struct hf_source *source, uint64_t position, uint32_t timeline,
                      const char *bytes, size_t length)
{
    struct sample sent = {0};
    uint64_t said = request_wal(source, position, timeline, hf_monotonic_ms() + LOOK_MS, &sent);
    if (said)
        return said == HF_SAID_LOG_GONE ? -ENOENT : -ERANGE;
    if (sent.length < length)
        return -EAGAIN;
    return memcmp(sent.bytes, bytes, length) == 0 ? 0 : -ERANGE;
}

bool hf_source_is_upstream(const struct hf_source *source)
{
    const struct hf_driver_request *request = source->request;
    return source->serves || (request->copy.standby && !request->copy.leads) ||
           hf_site_offer_binds(&request->copy.own_site, source->offers,
                               source->timeline >
                                   hf_postgresql_timelines(&request->engine).written);
}
