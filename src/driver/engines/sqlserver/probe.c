/*
 * probe.c - sp_server_diagnostics tells on one connection, again and again, how the server is.
 *
 * Happy path: it logs in, asks for the server's name, and has the procedure repeat at the probe's
 * interval; each result is a reply, by health.h. The procedure repeats no faster than every 5 s:
 * with a shorter interval a second connection asks SELECT 1 in between, but only while no result is
 * overdue. Failure modes: the connection is lost -> a new one. Nothing comes -> HF_DRV_NO_ANSWER,
 * or HF_DRV_SLOW while its processes are at work; how long that may last is the core's to say. It
 * admits nobody yet -> HF_DRV_RECOVERS while that advances. It refuses the login, or the procedure
 * -> it lives, HF_DRV_AILING, and is asked again each interval. So it is when it would refuse a new
 * login, or the machine key has changed under it: a start would meet that. It ends when nobody
 * takes its replies. Databases that it still recovers when it takes the login -> HF_DRV_RECOVERS.
 */
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "driver/engines/sqlserver/health.h"
#include "driver/engines/sqlserver/key.h"

#define INTERVAL_DEFAULT_MS 1000u
#define LOG_INTERVAL_MS 8000u
#define LOGIN_INTERVALS 60u /* between new logins, while they are taken */
#define LOGIN_MAX_MS 60000u
#define REPEAT_MIN_S 5u
#define LATE_MS 2000u  /* a result may be, beyond its turn */
#define ROWS_MS 200u   /* for the other rows of a result */
#define AGAIN_MS 1000u /* between connections to a server that is away */
#define CRASH_MS 1000u /* between checks for a crash */

struct probe {
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    bool unheard; /* nobody takes the replies */
    uint32_t interval_ms, repeat_s;
    char statement[64];
    struct hf_sqlserver stream, between, anew;
    bool streams;                     /* the procedure was called */
    uint64_t open_ms;                 /* when a closed stream is opened */
    uint64_t result_ms;               /* of the last result, or the call */
    uint64_t answered_ms;             /* of the last answer of any kind */
    uint64_t between_ms;              /* when the next question in between is due */
    uint64_t look_ms;                 /* when its silence is looked at */
    uint64_t checks_ms, log_ms;       /* when they are due */
    uint64_t login_ms;                /* when a new login is tried */
    char refusal[HF_DRIVER_TEXT_MAX]; /* of the last one; "" = it was taken */
    bool served, rekeyed;             /* it has answered; the node's key is not the one that fits */
    struct hf_sqlserver_keys keys;
    bool may_recover; /* databases: it has not said otherwise since it took this login */
    uint32_t doubts;
    struct hf_sqlserver_health health;
    struct hf_server_work work; /* while it is silent: at the last look; at_ms 0 = none */
    struct hf_sqlserver_progress progress;
};

static uint64_t least(uint64_t one, uint64_t two)
{
    return one < two ? one : two;
}

static void tell(struct probe *probe, struct hf_driver_reply *reply)
{
    reply->id = probe->request->id;
    reply->op = probe->request->op;
    reply->more = true;
    reply->probe.doubts = probe->doubts;
    probe->unheard |= probe->send(probe->user, reply) != 0;
}

/* Whatever was told, its silence begins now. */
static void expect_next(struct probe *probe)
{
    probe->answered_ms = hf_monotonic_ms();
    probe->between_ms = probe->answered_ms + probe->interval_ms;
    probe->look_ms = probe->between_ms + least(probe->interval_ms / 2, LATE_MS);
    probe->work.at_ms = 0;
}

static void tell_health(struct probe *probe)
{
    struct hf_driver_reply reply = {0};
    hf_sqlserver_health_judge(&probe->health, probe->request->health_level, &reply);
    if (reply.status == HF_DRV_OK && probe->refusal[0])
        hf_reply_fail(&reply, HF_DRV_AILING, 0, "the server refuses new connections: %s",
                      probe->refusal);
    else if (reply.status == HF_DRV_OK && probe->rekeyed)
        hf_reply_fail(&reply, HF_DRV_AILING, 0,
                      HF_SQLSERVER_KEY_FILE " has changed since the server started; back it up, "
                                            "then restore the correct key (sha256sum: %s...)",
                      probe->keys.fits);
    tell(probe, &reply);
    expect_next(probe);
}

/* Where the start's key failed, that is told of the server (key.c). */
static void look_at_key(struct probe *probe)
{
    char print[HF_SQLSERVER_PRINT_MAX];
    if (!probe->served) {
        hf_sqlserver_ran_serves(probe->request);
        hf_sqlserver_keys_known(probe->request, &probe->keys);
    }
    probe->served = true;
    if (!probe->keys.fits[0] || probe->keys.fails[0])
        return;
    int r = hf_sqlserver_key_print(probe->request, print);
    if (r == 0 || r == -ENOENT || r == -ENODATA)
        probe->rekeyed = strcmp(print, probe->keys.fits) != 0;
}

static void expect_login(struct probe *probe)
{
    uint64_t intervals = probe->refusal[0] ? 1 : LOGIN_INTERVALS;
    probe->login_ms = hf_monotonic_ms() + least(intervals * probe->interval_ms, LOGIN_MAX_MS);
}

/* The stream outlives a change of its password. Nothing waits for this: the next answer asks on. */
static void try_login(struct probe *probe)
{
    if (!probe->streams) {
        hf_sqlserver_close(&probe->anew);
        probe->refusal[0] = '\0';
        expect_login(probe);
    }
    if (hf_monotonic_ms() < probe->login_ms)
        return;
    enum hf_answer answer = hf_sqlserver_open(&probe->anew, probe->request, 0);
    if (answer == HF_ANSWER_NOT_YET)
        return;
    bool refuses =
        answer == HF_ANSWER_ERROR && hf_sqlserver_sign(&probe->anew) >= HF_SQLSERVER_DENIES;
    (void)snprintf(probe->refusal, sizeof(probe->refusal), "%s", refuses ? probe->anew.text : "");
    hf_sqlserver_close(&probe->anew);
    expect_login(probe);
}

/* A database that fails leaves the diagnostics clean. When the log has such news the daemon has the
 * databases looked at (engines/recheck.c). */
static void look_at_log(struct probe *probe)
{
    uint32_t interval_ms = probe->request->log_interval_ms;
    if (hf_monotonic_ms() < probe->log_ms)
        return;
    look_at_key(probe);
    uint32_t doubts = hf_sqlserver_log_doubts(probe->request);
    probe->doubts = doubts ? doubts : probe->doubts;
    probe->log_ms = hf_monotonic_ms() + (interval_ms ? interval_ms : LOG_INTERVAL_MS);
}

/* The answer does not wait for the checks. */
static void answered(struct probe *probe)
{
    memset(&probe->progress, 0, sizeof(probe->progress));
    look_at_log(probe);
    try_login(probe);
    if (probe->may_recover)
        probe->may_recover = hf_sqlserver_health_recovers(
            &probe->health, probe->request, hf_monotonic_ms() + least(probe->interval_ms, LATE_MS));
    tell_health(probe);
    uint64_t now_ms = hf_monotonic_ms();
    if (now_ms < probe->checks_ms ||
        !hf_sqlserver_health_check(&probe->health, probe->request, now_ms + probe->interval_ms))
        return;
    probe->checks_ms = hf_monotonic_ms() + probe->interval_ms / 2;
    tell_health(probe);
}

/* ---- No answer ---- */

static bool is_at_work(struct probe *probe)
{
    struct hf_server_work now;
    hf_server_work_look(probe->request->instance, &now);
    bool works = hf_server_works(&probe->work, &now);
    for (unsigned p = 0; works && p < now.count; p++)
        works = !hf_server_is_stopped(now.of[p].pid);
    probe->work = now;
    return works;
}

/* After a crash, the first process stops the server and stays alive to dump it. A dump that is not
 * fatal also stops the server, so the log decides. */
static void look_for_crash(struct probe *probe)
{
    struct hf_driver_reply reply = {0};
    pid_t pids[HF_SERVER_WORK_MAX];
    int count = hf_server_processes(probe->request->instance, pids, HF_SERVER_WORK_MAX);
    bool stopped = false;
    for (int p = 0; p < count; p++)
        stopped |= hf_server_is_stopped(pids[p]);
    if (!stopped || !hf_sqlserver_log_crashed(probe->request))
        return;
    hf_reply_fail(&reply, HF_DRV_ENGINE_EXIT, 0, "the server crashed and is writing a dump");
    tell(probe, &reply);
}

/* The first look only notes what it has done. */
static void look_at_silence(struct probe *probe)
{
    struct hf_driver_reply reply = {0};
    probe->look_ms = hf_monotonic_ms() + probe->interval_ms / 2;
    if (!probe->work.at_ms) {
        hf_server_work_look(probe->request->instance, &probe->work);
        return;
    }
    hf_reply_fail(&reply, is_at_work(probe) ? HF_DRV_SLOW : HF_DRV_NO_ANSWER, 0,
                  "no response for %llu ms to %s",
                  (unsigned long long)(hf_monotonic_ms() - probe->answered_ms),
                  probe->streams ? "sp_server_diagnostics" : "a new connection");
    tell(probe, &reply);
}

/* A daemon may adopt a server in the middle of its start. */
static void look_at_start(struct probe *probe, struct hf_driver_reply *reply)
{
    probe->progress.asked++;
    bool advances = hf_sqlserver_advances(probe->request, 0, &probe->progress);
    hf_reply_fail(reply, advances ? HF_DRV_RECOVERS : HF_DRV_NO_ANSWER, 0, "server startup %s: %s",
                  advances ? "is in progress" : "has stalled", probe->stream.text);
    reply->probe.recovers = true;
}

/* An error ended the stream, or came in its place. */
static void refused(struct probe *probe)
{
    struct hf_driver_reply reply = {0};
    struct hf_sqlserver_health *health = &probe->health;
    enum hf_sqlserver_sign sign = hf_sqlserver_sign(&probe->stream);
    bool called = probe->streams;
    hf_sqlserver_close(&probe->stream);
    probe->streams = false;
    if (sign == HF_SQLSERVER_DENIES || sign == HF_SQLSERVER_OBJECTS) {
        memset(health->states, 0, sizeof(health->states));
        (void)snprintf(health->unasked, sizeof(health->unasked), "cannot check server health%s: %s",
                       called && sign == HF_SQLSERVER_DENIES ? " (GRANT VIEW SERVER STATE)" : "",
                       probe->stream.text);
        answered(probe);
        return;
    }
    if (sign == HF_SQLSERVER_STARTS)
        look_at_start(probe, &reply);
    else
        hf_reply_fail(&reply, HF_DRV_NO_ANSWER, 0, "%s", probe->stream.text);
    if (sign == HF_SQLSERVER_AWAY)
        probe->open_ms = least(probe->open_ms, hf_monotonic_ms() + (called ? ROWS_MS : AGAIN_MS));
    tell(probe, &reply);
    expect_next(probe);
}

/* ---- The stream ---- */

static void compare_name(struct probe *probe)
{
    char name[HF_SQLSERVER_VALUE_MAX];
    const char *has = probe->stream.value;
    hf_sqlserver_name(probe->request, name, sizeof(name));
    probe->health.misnamed[0] = '\0';
    if (strcasecmp(name, has) != 0)
        (void)snprintf(probe->health.misnamed, sizeof(probe->health.misnamed),
                       "the server name is %.40s instead of %.40s; restart the instance to rename "
                       "it, and check the server log if that fails",
                       has[0] ? has : "not set", name);
}

/* Each step as far as it goes without waiting. */
static enum hf_answer begin(struct probe *probe)
{
    enum hf_answer answer = HF_ANSWER_YES;
    if (probe->stream.state == HF_SQLSERVER_CLOSED)
        probe->open_ms = hf_monotonic_ms() + probe->interval_ms;
    if (probe->stream.state <= HF_SQLSERVER_OPENING)
        answer = hf_sqlserver_open(&probe->stream, probe->request, 0);
    if (answer == HF_ANSWER_YES)
        answer = hf_sqlserver_ask(&probe->stream, HF_SQLSERVER_NAME_QUESTION, 0, NULL);
    if (answer != HF_ANSWER_YES)
        return answer;
    compare_name(probe);
    probe->may_recover = true;
    answered(probe);
    probe->streams = true;
    probe->result_ms = hf_monotonic_ms();
    return HF_ANSWER_YES;
}

static enum hf_answer take_result(struct probe *probe)
{
    struct hf_sqlserver_row row;
    enum hf_answer answer;
    uint64_t until_ms = 0;
    while ((answer = hf_sqlserver_next(&probe->stream, probe->statement, until_ms, &row)) ==
           HF_ANSWER_YES) {
        if (probe->stream.state == HF_SQLSERVER_IDLE) { /* it has ceased to repeat */
            hf_sqlserver_close(&probe->stream);
            probe->streams = false;
            break;
        }
        until_ms = until_ms ? until_ms : hf_monotonic_ms() + ROWS_MS;
        if (hf_sqlserver_health_take(&probe->health, &row) || hf_monotonic_ms() > until_ms)
            break;
    }
    if (until_ms) {
        probe->health.unasked[0] = '\0';
        probe->result_ms = hf_monotonic_ms();
        answered(probe);
    }
    return answer;
}

static void follow(struct probe *probe)
{
    if (probe->stream.state == HF_SQLSERVER_CLOSED && hf_monotonic_ms() < probe->open_ms)
        return;
    enum hf_answer answer = probe->streams ? HF_ANSWER_YES : begin(probe);
    if (answer == HF_ANSWER_YES)
        answer = take_result(probe);
    if (answer == HF_ANSWER_ERROR)
        refused(probe);
}

/* ---- In between ---- */

static bool may_bridge(const struct probe *probe)
{
    uint64_t repeat_ms = probe->repeat_s * UINT64_C(1000);
    return probe->streams && probe->interval_ms < repeat_ms &&
           hf_monotonic_ms() < probe->result_ms + repeat_ms + LATE_MS;
}

static void bridge(struct probe *probe)
{
    struct hf_sqlserver *between = &probe->between;
    enum hf_answer answer = HF_ANSWER_YES;
    if (!may_bridge(probe)) {
        hf_sqlserver_close(between);
        return;
    }
    if (between->state == HF_SQLSERVER_CLOSED || between->state == HF_SQLSERVER_IDLE) {
        if (hf_monotonic_ms() < probe->between_ms)
            return;
        probe->between_ms = hf_monotonic_ms() + probe->interval_ms / 2; /* if it is lost */
    }
    if (between->state <= HF_SQLSERVER_OPENING)
        answer = hf_sqlserver_open(between, probe->request, 0);
    if (answer == HF_ANSWER_YES)
        answer = hf_sqlserver_ask(between, "SELECT 1", 0, NULL);
    if (answer == HF_ANSWER_YES ||
        (answer == HF_ANSWER_ERROR && hf_sqlserver_sign(between) >= HF_SQLSERVER_DENIES))
        answered(probe);
}

static int awaited(const struct hf_sqlserver *connection)
{
    bool busy =
        connection->state == HF_SQLSERVER_OPENING || connection->state == HF_SQLSERVER_ASKING;
    return busy ? connection->talker.fd : -1;
}

static void await(const struct probe *probe)
{
    struct pollfd wait[] = {{.fd = awaited(&probe->stream), .events = POLLIN},
                            {.fd = awaited(&probe->between), .events = POLLIN}};
    uint64_t until_ms = least(probe->look_ms, hf_monotonic_ms() + CRASH_MS);
    if (probe->stream.state == HF_SQLSERVER_CLOSED)
        until_ms = least(until_ms, probe->open_ms);
    if (may_bridge(probe) && wait[1].fd < 0)
        until_ms = least(until_ms, probe->between_ms);
    (void)poll(wait, 2, hf_left_ms(until_ms));
}

void hf_sqlserver_probe(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    struct probe probe = {.request = request, .send = send, .user = user};
    probe.interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS;
    probe.repeat_s =
        probe.interval_ms / 1000 > REPEAT_MIN_S ? probe.interval_ms / 1000 : REPEAT_MIN_S;
    (void)snprintf(probe.statement, sizeof(probe.statement),
                   "EXEC sp_server_diagnostics @repeat_interval = %u", probe.repeat_s);
    expect_next(&probe);
    /* An engine that has just said that it is ready has its clients to serve first. */
    probe.open_ms = hf_monotonic_ms() + hf_process_first_ms(probe.interval_ms);
    while (!probe.unheard) {
        await(&probe);
        look_for_crash(&probe);
        follow(&probe);
        bridge(&probe);
        if (hf_monotonic_ms() >= probe.look_ms)
            look_at_silence(&probe);
    }
    hf_sqlserver_close(&probe.stream);
    hf_sqlserver_close(&probe.between);
    hf_sqlserver_close(&probe.anew);
}
