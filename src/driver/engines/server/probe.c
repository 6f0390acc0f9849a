#include "driver/engines/server/probe.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/pages.h"
#include "driver/engines/server/checks.h"
#include "driver/engines/server/pace.h"
#include "driver/process/process.h"
#include "driver/process/turns.h"

#define INTERVAL_DEFAULT_MS 1000u
#define FRESH_MS 3000u
#define STUCK_MS 10000u       /* after that, the session may be at fault and not the server */
#define ASK_MS 5000u          /* for a question beside the first one */
#define LOG_INTERVAL_MS 8000u /* less than the usual interval, so that each one looks */
#define LOG_PAUSE 6u          /* intervals, after a question about the log that was not answered */
#define LOG_WAIT_MS 1000u
#define BLOCKED_MS 5000u /* a shorter wait is not reported */
#define RECHECK_MS 2000u /* while commits may be blocked, or the server reports an error */
#define LOG_MUCH (UINT64_C(4) << 20)
#define SAMPLE_MS 250u
#define SAMPLE_BYTES (UINT64_C(16) << 10)
#define SAMPLE_TRIES 8u

struct probe {
    const struct hf_driver_request *request;
    const struct hf_probe_kind *kind;
    struct hf_probe_connection main, checks;
    uint32_t interval_ms;
    uint64_t opened_ms;   /* when the connection was begun */
    uint64_t asked_ms;    /* when the question that is not answered yet was begun, 0 = none */
    uint64_t turn_ms;     /* when this interval ends */
    uint64_t compared_ms; /* when a second session was last tried */
    uint64_t log_due_ms;
    bool log_known; /* at the last look */
    uint64_t log_bytes;
    uint64_t sampled_bytes; /* log_bytes at the last sample */
    unsigned samples_left;  /* unless the log changes again */
    bool no_counters;       /* the server rejects work_question */
    uint64_t doubts_due_ms;
    uint32_t doubts;
    struct hf_server_work work; /* while it gives no answer: at the last look; at_ms 0 = none */
    struct hf_server_recovery recovery;
    uint64_t silent_ms; /* start of the first unanswered check; 0 = the last one was answered */
    char obstacle[HF_DRIVER_TEXT_MAX]; /* the last answer to commits_question */
    uint64_t obstacle_ms;              /* when that answer first came */
};

static enum hf_answer ask_until(struct probe *probe, uint64_t until_ms)
{
    const struct hf_probe_kind *kind = probe->kind;
    void *of = probe->main.of;
    uint64_t now = hf_monotonic_ms();
    if (kind->state(of) == HF_PROBE_IDLE && now >= probe->opened_ms + FRESH_MS)
        kind->close(of);
    if (probe->asked_ms == 0)
        probe->asked_ms = now;
    if (kind->state(of) <= HF_PROBE_OPENING) {
        if (kind->state(of) == HF_PROBE_CLOSED)
            probe->opened_ms = now;
        enum hf_answer answer = kind->open(of, probe->request, until_ms);
        if (answer != HF_ANSWER_YES)
            return answer;
    }
    return kind->ask(of, "SELECT 1", until_ms);
}

/* The session stays unless another one gets an answer, because a hung server can still refuse a new
 * connection promptly. */
static void replace_stuck_session(struct probe *probe)
{
    const struct hf_probe_kind *kind = probe->kind;
    void *other = probe->checks.of;
    uint64_t now = hf_monotonic_ms(), until_ms = probe->turn_ms - probe->interval_ms / 2;
    if (!probe->asked_ms || now < probe->asked_ms + STUCK_MS || now < probe->compared_ms + STUCK_MS)
        return;
    probe->compared_ms = now;
    kind->restrain(other, "");
    if (kind->open(other, probe->request, until_ms) == HF_ANSWER_YES &&
        kind->ask(other, "SELECT 1", until_ms) == HF_ANSWER_YES)
        kind->close(probe->main.of);
    kind->close(other);
}

/* When half of the interval brings nothing, the other half shows whether it is at work. */
static enum hf_answer ask(struct probe *probe)
{
    enum hf_answer answer = HF_ANSWER_NOT_YET;
    if (probe->work.at_ms == 0) {
        answer = ask_until(probe, probe->turn_ms - probe->interval_ms / 2);
        if (answer == HF_ANSWER_NOT_YET)
            hf_server_work_look(probe->request->instance, &probe->work);
    }
    return answer == HF_ANSWER_NOT_YET ? ask_until(probe, probe->turn_ms) : answer;
}

/* ---- What an engine that answers may lack all the same ---- */

/* So many ms from now, within this interval: the next question of health is never late. */
static uint64_t within(const struct probe *probe, uint64_t most_ms)
{
    uint64_t most = hf_monotonic_ms() + most_ms;
    return most < probe->turn_ms ? most : probe->turn_ms;
}

/* A question beside the first one. An answer that comes later must not be taken for the next one's.
 */
static bool ask_beside(const struct probe *probe, const char *question, uint64_t most_ms)
{
    if (probe->kind->state(probe->main.of) != HF_PROBE_IDLE)
        return false;
    enum hf_answer answer = probe->kind->ask(probe->main.of, question, within(probe, most_ms));
    if (answer == HF_ANSWER_NOT_YET)
        probe->kind->close(probe->main.of);
    return answer == HF_ANSWER_YES && probe->main.value[0];
}

static bool lacks_connections(const struct probe *probe, char *text, size_t size)
{
    if (!ask_beside(probe, probe->kind->connections_question, ASK_MS))
        return false;
    (void)snprintf(text, size, "%.60s connections are in use", probe->main.value);
    return true;
}

static bool passes(void *user, const struct hf_driver_request *request,
                   const struct hf_driver_check *check, uint64_t until_ms, char *text, size_t size)
{
    const struct probe *probe = user;
    const struct hf_probe_kind *kind = probe->kind;
    const struct hf_probe_connection *own = &probe->checks;
    kind->restrain(own->of, check->database);
    enum hf_answer answer = kind->open(own->of, request, until_ms);
    if (answer == HF_ANSWER_YES)
        answer = kind->ask(own->of, check->query, until_ms);
    bool passed =
        answer == HF_ANSWER_YES && (!check->expect[0] || strcmp(own->value, check->expect) == 0);
    if (answer == HF_ANSWER_NOT_YET)
        (void)snprintf(text, size, "check %s: timed out", check->name);
    else if (answer == HF_ANSWER_ERROR)
        hf_cut(text, size, "check %s: %s", check->name, own->text);
    else if (!passed)
        (void)snprintf(text, size, "check %s: the query returned '%.60s', expected '%s'",
                       check->name, own->value, check->expect);
    kind->close(own->of);
    return passed;
}

int hf_server_probe_try(const struct hf_driver_request *request, const struct hf_probe_kind *kind,
                        const struct hf_probe_connection *connection, uint64_t until_ms,
                        struct hf_strbuf *out)
{
    struct probe probe = {.request = request, .kind = kind, .checks = *connection};
    return hf_server_try_checks(request, passes, &probe, until_ms, out);
}

static enum hf_driver_status lacks(struct probe *probe, bool full, char *text, size_t size)
{
    const struct hf_driver_request *request = probe->request;
    if (request->health_level >= 4 &&
        (full || hf_server_lacks_memory(request->instance, text, size)))
        return HF_DRV_EXHAUSTED;
    for (uint32_t c = 0; request->health_level >= HF_CHECKS_LEVEL && c < request->check_count;
         c++) {
        if (!passes(probe, request, &request->checks[c], within(probe, HF_CHECK_MS), text, size))
            return HF_DRV_CHECK_FAILED;
    }
    return HF_DRV_OK;
}

/* Observes the clients' commits. A test write would make an idle server produce and archive log.
 * A stuck commit can hold a lock that the query needs, so a missing answer counts too. */
static bool commits_blocked(struct probe *probe, char *text, size_t size)
{
    if (probe->request->copy.role == HF_COPY_FOLLOWS)
        return false;
    const char *obstacle = "";
    if (ask_beside(probe, probe->kind->commits_question, ASK_MS))
        obstacle = probe->main.value;
    else if (probe->kind->state(probe->main.of) != HF_PROBE_IDLE)
        obstacle = "queries for the server's status get no answer";
    if (strcmp(obstacle, probe->obstacle) != 0) {
        (void)snprintf(probe->obstacle, sizeof(probe->obstacle), "%s", obstacle);
        probe->obstacle_ms = hf_monotonic_ms();
    }
    if (!obstacle[0] || hf_monotonic_ms() < probe->obstacle_ms + BLOCKED_MS)
        return false;
    (void)snprintf(text, size, "%.*s", (int)strcspn(obstacle, "#"), obstacle);
    return true;
}

/* Blocked commits come first, because they soon use up the connections too. */
static void judge_answer(struct probe *probe, struct hf_driver_reply *reply)
{
    bool full = lacks_connections(probe, reply->text, sizeof(reply->text));
    if (commits_blocked(probe, reply->text, sizeof(reply->text)))
        reply->error = probe->kind->state(probe->main.of) == HF_PROBE_IDLE ? EROFS : ETIMEDOUT;
    else if (full)
        reply->error = EUSERS;
    reply->status = lacks(probe, full, reply->text, sizeof(reply->text));
}

static bool other_database_fails(const struct probe *probe)
{
    const struct hf_probe_kind *kind = probe->kind;
    void *of = probe->checks.of;
    kind->restrain(of, kind->other_database);
    bool fails = kind->open(of, probe->request, within(probe, ASK_MS)) == HF_ANSWER_ERROR &&
                 kind->judge(of) == HF_DRV_UNWELL;
    kind->close(of);
    return fails;
}

static void judge_error(const struct probe *probe, struct hf_driver_reply *reply)
{
    enum hf_driver_status status = probe->kind->judge(probe->main.of);
    if (status == HF_DRV_UNWELL && !other_database_fails(probe))
        status = HF_DRV_OK;
    if (status == HF_DRV_OK)
        reply->error = EACCES;
    else if (status == HF_DRV_EXHAUSTED)
        reply->error = EUSERS;
    else if (status != HF_DRV_NO_ANSWER)
        reply->error = ECONNREFUSED;
    reply->status = status == HF_DRV_DISK_FULL ? HF_DRV_OK : status; /* left to the disk check */
    (void)snprintf(reply->text, sizeof(reply->text), "%s", probe->main.text);
}

static void judge_silence(struct probe *probe, struct hf_driver_reply *reply)
{
    uint64_t now = hf_monotonic_ms();
    if ((reply->status != HF_DRV_NO_ANSWER && reply->status != HF_DRV_SLOW) ||
        reply->probe.recovers)
        probe->silent_ms = 0;
    else if (!probe->silent_ms)
        probe->silent_ms = now - reply->took_ms;
    if (probe->silent_ms && now >= probe->silent_ms + BLOCKED_MS)
        reply->error = ETIMEDOUT;
}

/* ---- The stream ---- */

/* Whether it is at work although it does not answer. */
static bool at_work(struct probe *probe)
{
    struct hf_server_work now;
    hf_server_work_look(probe->request->instance, &now);
    bool works = hf_server_works(&probe->work, &now);
    probe->work = now;
    return works && !hf_server_is_stopped(probe->kind->main_process(probe->request));
}

/* It turned the question away, or was not there for it. */
static void look_for_recovery(struct probe *probe, struct hf_driver_reply *reply)
{
    struct hf_recoverers who = {0};
    probe->kind->recoverers(probe->main.of, probe->request, &who);
    reply->probe.recovers = who.replays > 0;
    if (reply->probe.recovers)
        reply->status = hf_server_recovery_look(&probe->recovery, &probe->request->engine, &who,
                                                reply->text, sizeof(reply->text));
}

static void fill(struct probe *probe, enum hf_answer answer, struct hf_driver_reply *reply)
{
    const struct hf_probe_kind *kind = probe->kind;
    memset(reply, 0, sizeof(*reply));
    reply->id = probe->request->id;
    reply->op = probe->request->op;
    reply->more = true;
    reply->took_ms = (uint32_t)(hf_monotonic_ms() - probe->asked_ms);
    reply->log_known = probe->log_known;
    reply->log_bytes = probe->log_bytes;
    reply->probe.doubts = probe->doubts;
    reply->status = HF_DRV_NO_ANSWER;
    switch (answer) {
    case HF_ANSWER_YES:
        judge_answer(probe, reply);
        break;
    case HF_ANSWER_NOT_YET:
        if (at_work(probe))
            reply->status = HF_DRV_SLOW;
        (void)snprintf(
            reply->text, sizeof(reply->text), "no answer for %u ms to %s", reply->took_ms,
            kind->state(probe->main.of) == HF_PROBE_OPENING ? "a new connection" : "SELECT 1");
        return;
    case HF_ANSWER_ERROR:
        judge_error(probe, reply);
        break;
    }
    if (reply->status == HF_DRV_NO_ANSWER)
        look_for_recovery(probe, reply);
    else
        memset(&probe->recovery, 0, sizeof(probe->recovery));
    probe->asked_ms = 0;
    probe->work.at_ms = 0;
}

static bool parse_bytes(const char *text, uint64_t *ret)
{
    char *end;
    errno = 0;
    *ret = strtoull(text, &end, 10);
    return isdigit((unsigned char)text[0]) && *end == '\0' && errno == 0;
}

static void look_at_log(struct probe *probe)
{
    uint64_t now = hf_monotonic_ms();
    uint32_t interval = probe->request->log_interval_ms;
    interval = interval ? interval : LOG_INTERVAL_MS;
    if (probe->kind->state(probe->main.of) != HF_PROBE_IDLE || now < probe->log_due_ms)
        return;
    probe->log_known = ask_beside(probe, probe->kind->log_question, LOG_WAIT_MS) &&
                       parse_bytes(probe->main.value, &probe->log_bytes);
    probe->log_due_ms = now + (probe->log_known ? interval : LOG_PAUSE * interval);
}

static void note_doubts(struct probe *probe, const char *text)
{
    probe->doubts = 0;
    for (; *text; text++)
        probe->doubts = probe->doubts * 31 + (unsigned char)*text;
}

/* A statement changes these, and no file shows it. */
static void look_at_doubts(struct probe *probe)
{
    uint64_t now = hf_monotonic_ms();
    uint32_t interval = probe->request->log_interval_ms;
    if (probe->kind->state(probe->main.of) != HF_PROBE_IDLE || now < probe->doubts_due_ms)
        return;
    probe->doubts_due_ms = now + (interval ? interval : LOG_INTERVAL_MS);
    bool some = ask_beside(probe, probe->kind->doubts_question, LOG_WAIT_MS);
    if (probe->kind->state(probe->main.of) != HF_PROBE_IDLE) /* no answer */
        return;
    note_doubts(probe, some ? probe->main.value : "");
}

/* While both are answered, one question is enough. */
static void look_at_both(struct probe *probe)
{
    char bytes[24];
    uint64_t now = hf_monotonic_ms();
    uint32_t interval = probe->request->log_interval_ms;
    if (!probe->kind->both_question || !probe->log_known || now < probe->log_due_ms ||
        probe->kind->state(probe->main.of) != HF_PROBE_IDLE)
        return;
    const char *value = probe->main.value;
    bool some = ask_beside(probe, probe->kind->both_question, LOG_WAIT_MS);
    size_t length = strcspn(value, " ");
    (void)snprintf(bytes, sizeof(bytes), "%.*s", (int)length, value);
    probe->log_known = some && value[length] && parse_bytes(bytes, &probe->log_bytes);
    if (!probe->log_known)
        return;
    note_doubts(probe, value + length + 1);
    probe->log_due_ms = probe->doubts_due_ms = now + (interval ? interval : LOG_INTERVAL_MS);
}

/* What is new or has moved much does not wait for the next turn: its limit may depend on it. */
static int tell_log(const struct probe *probe, struct hf_driver_reply *reply,
                    hf_driver_reply_fn send, void *user)
{
    uint64_t told = reply->log_bytes, now = probe->log_bytes;
    if (!probe->log_known ||
        (reply->log_known && (now > told ? now - told : told - now) < LOG_MUCH))
        return 0;
    reply->log_known = true;
    reply->log_bytes = now;
    return send(user, reply);
}

static void note_log_change(struct probe *probe, uint64_t least_bytes)
{
    uint64_t was = probe->sampled_bytes, now = probe->log_bytes;
    if ((now > was ? now - was : was - now) >= least_bytes)
        probe->samples_left = SAMPLE_TRIES;
}

static bool take_sample(struct probe *probe, struct hf_driver_reply *reply)
{
    uint64_t n[5];
    probe->samples_left--;
    if (!ask_beside(probe, probe->kind->work_question, LOG_WAIT_MS) ||
        !hf_pace_numbers(probe->main.value, n, 5)) {
        probe->no_counters = probe->kind->state(probe->main.of) == HF_PROBE_IDLE;
        probe->sampled_bytes = probe->log_bytes;
        return false;
    }
    reply->log_bytes = probe->log_bytes = n[0];
    reply->log_known = reply->probe.is_sample = true;
    reply->probe.totals = (struct hf_recovery_work){n[1], n[2], n[3], n[4]};
    note_log_change(probe, SAMPLE_BYTES);
    probe->sampled_bytes = n[0];
    return true;
}

/* Waits for the next health check, or until the connection ends. Checkpoints can be seconds apart
 * under load, so the log is sampled meanwhile for as long as it changes quickly. */
static int rest(struct probe *probe, struct hf_driver_reply *reply, hf_driver_reply_fn send,
                void *user)
{
    const struct hf_probe_kind *kind = probe->kind;
    const struct hf_driver_request *request = probe->request;
    bool amiss = probe->obstacle[0] || reply->status == HF_DRV_UNWELL;
    uint64_t until_ms = amiss ? within(probe, RECHECK_MS) : probe->turn_ms;
    bool samples = kind->work_question && reply->status == HF_DRV_OK && probe->log_known &&
                   !request->copy.replicated && kind->state(probe->main.of) == HF_PROBE_IDLE;
    note_log_change(probe, 16 * SAMPLE_BYTES);
    while (samples && probe->samples_left && !probe->no_counters &&
           hf_monotonic_ms() + SAMPLE_MS < until_ms) {
        int r = take_sample(probe, reply) ? send(user, reply) : 0;
        if (r == 0 && kind->state(probe->main.of) == HF_PROBE_IDLE)
            kind->rest(probe->main.of, within(probe, SAMPLE_MS));
        if (r < 0 || kind->state(probe->main.of) != HF_PROBE_IDLE)
            return r;
    }
    kind->rest(probe->main.of, until_ms);
    return 0;
}

void hf_server_probe(const struct hf_driver_request *request, const struct hf_probe_kind *kind,
                     const struct hf_probe_connection connections[2], hf_driver_reply_fn send,
                     void *user)
{
    struct probe probe = {
        .request = request, .kind = kind, .main = connections[0], .checks = connections[1]};
    struct hf_driver_reply reply;
    int r;
    probe.interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS;
    probe.samples_left = 1; /* the baseline for the first burst of writes */
    hf_pages_trim(&probe, sizeof(probe));
    /* An engine that has just said that it is ready has its clients to serve first. */
    hf_process_sleep(hf_monotonic_ms() + hf_process_first_ms(probe.interval_ms));
    do {
        probe.turn_ms = hf_turns_again(hf_monotonic_ms(), probe.interval_ms);
        replace_stuck_session(&probe);
        fill(&probe, ask(&probe), &reply);
        judge_silence(&probe, &reply);
        r = send(user, &reply);
        if (r == 0 && reply.status == HF_DRV_OK) {
            look_at_both(&probe);
            look_at_log(&probe);
            look_at_doubts(&probe);
            r = tell_log(&probe, &reply, send, user);
        }
        if (r == 0)
            r = rest(&probe, &reply, send, user);
    } while (r == 0);
    kind->close(probe.main.of);
}
