/*
 * start.c - what is SQL Server's own in the start of a server (engines/server/start.h).
 *
 * It tells nobody that it is ready, so it is asked, less often the longer it takes. It serves once
 * it takes the login and none of its databases is being recovered; then it gets its name (name.c).
 * One that refuses the login or a right serves as well, and the start says so. Failure modes: no
 * master in the data directory, or no machine key -> HF_DRV_NO_ENGINE: the program would make new
 * ones, and serve.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/server/start.h"
#include "driver/engines/server/version.h"
#include "driver/engines/sqlserver/examine.h"
#include "driver/engines/sqlserver/key.h"

#define LOOK_MS 50u
#define PAUSE_SHARE 20u /* of the time so far: between two questions */
#define PAUSE_MAX_MS 1000u
#define DATABASES_MS 30000u /* for the log to report that all databases have been started */
#define LOGIN_MS 5000u      /* for a refused login to be accepted after that */
#define MACHINE_KEY HF_SQLSERVER_KEY_FILE

struct own {
    char port[32], address[HF_DRIVER_ADDRESS_MAX + 32];
    const char *more[3];
    struct hf_sqlserver connection;
    struct hf_sqlserver_progress progress;
    char last[HF_DRIVER_TEXT_MAX]; /* line of its log */
    uint64_t launched_ms, ask_ms;
    uint64_t answers_ms;   /* since when the server has seemed ready; 0 = it does not */
    uint64_t recovered_ms; /* when the log reported the end of recovery; 0 = not yet */
    unsigned version;      /* that is installed */
};

/* 0, or why it is no file with something in it that its user can read. */
static int lacks(const struct hf_server_start *start, const char *path)
{
    struct stat found;
    if (hf_theirs_stat(start->user.name, path, &found) < 0 ||
        hf_theirs_access(start->user.name, path, R_OK) < 0)
        return errno;
    return S_ISREG(found.st_mode) && found.st_size > 0 ? 0 : ENODATA;
}

static enum hf_driver_status find_files(struct hf_server_start *start)
{
    char path[PATH_MAX];
    const char *data = start->request->engine.data;
    (void)snprintf(path, sizeof(path), "%s/master.mdf", data);
    int error = lacks(start, path);
    if (error != 0)
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, error,
                                "%s is not a SQL Server data directory (move the system databases "
                                "there): master.mdf: %s",
                                data, strerror(error));
    if ((error = lacks(start, MACHINE_KEY)) != 0)
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, error,
                                MACHINE_KEY ": %s. Copy the key from the node that created the "
                                            "databases, and make it readable by %s",
                                strerror(error), start->user.name);
    return HF_DRV_OK;
}

/* A newer one would convert the data, for good. */
static enum hf_driver_status check_version(struct hf_server_start *start)
{
    struct hf_strbuf HF_STRBUF_CLEANUP why;
    hf_strbuf_init(&why);
    unsigned ran = hf_sqlserver_ran_version(start->request),
             stated = start->request->engine.version;
    unsigned has = hf_sqlserver_version(start->began_ms + start->deadline_ms / 2);
    ((struct own *)start->own)->version = has;
    if (!has && (stated || (ran && !hf_sqlserver_ran_unpackaged(start->request))))
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, 0,
                                "version %u is required, but the installed version is unknown "
                                "because no mssql-server package was found",
                                stated ? stated : ran);
    hf_server_version_judge(start->request, hf_server_version_major(has),
                            hf_server_version_major(ran), &why);
    if (!why.length)
        return HF_DRV_OK;
    start->reply.finding = HF_FINDING_OTHER_VERSION;
    return hf_server_refuse(start, HF_DRV_NO_ENGINE, 0, "%.*s%s", (int)why.length - 1, why.data,
                            has < ran && (!stated || has == stated)
                                ? ". If you restored older files, remove " HF_SQLSERVER_VERSION_FILE
                                  " from the data directory"
                                : "");
}

static enum hf_driver_status find(struct hf_server_start *start)
{
    if (!hf_sqlserver_is_installed(start->request))
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, ENOENT,
                                "SQL Server is not installed on this node: " HF_SQLSERVER_PROGRAM);
    if (!hf_sqlserver_can_talk())
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, ENOENT, HF_SQLSERVER_NO_LIBRARY);
    if (hf_sqlserver_is_enabled(start->request, HF_SQLSERVER_STRICT))
        return hf_server_refuse(start, HF_DRV_FAILED, EINVAL,
                                "setting " HF_SQLSERVER_STRICT ": " HF_SQLSERVER_STRICT_TEXT);
    if (strchr(start->request->address, ':') && hf_sqlserver_binds_address(start->request))
        return hf_server_refuse(start, HF_DRV_FAILED, EAFNOSUPPORT,
                                "SQL Server cannot bind to a single IPv6 address; use an IPv4 "
                                "address, or a list with both");
    (void)hf_server_add(&start->command, HF_SQLSERVER_PROGRAM);
    enum hf_driver_status status = find_files(start);
    return status == HF_DRV_OK ? check_version(start) : status;
}

static void places(const struct hf_server_start *start, struct hf_server_places *ret)
{
    static const char *const keys[] = {"filelocation.defaultdatadir", "filelocation.defaultlogdir"};
    hf_server_places_look(ret, "the database", "master.mdf");
    hf_server_places_look(ret, "the transaction log", "mastlog.ldf");
    for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
        char stated[HF_DRIVER_SETTINGS_MAX], path[PATH_MAX];
        if (!hf_sqlserver_setting(start->request, keys[k], stated, sizeof(stated)))
            continue;
        hf_sqlserver_outside(start->request, stated, path, sizeof(path));
        hf_server_places_look(ret, keys[k], path);
    }
}

/* Another server at its port would answer in its place, and get its name. The environment goes
 * before mssql.conf. */
static enum hf_driver_status prepare(struct hf_server_start *start)
{
    struct own *own = start->own;
    const struct hf_driver_request *request = start->request;
    char taken[HF_DRIVER_TEXT_MAX];
    if (hf_server_port_taken(request, taken, sizeof(taken)))
        return hf_server_refuse(start, HF_DRV_ENGINE_EXIT, EADDRINUSE, "%s", taken);
    /* If another program has the port on some address, serving matters more than Agent jobs. */
    bool binds = hf_sqlserver_binds_address(request) ||
                 (request->address[0] && !request->addresses.more_count &&
                  hf_server_is_bound("0.0.0.0", request->engine.port));
    *own = (struct own){.launched_ms = hf_monotonic_ms(), .version = own->version};
    (void)snprintf(own->port, sizeof(own->port), "MSSQL_TCP_PORT=%u", request->engine.port);
    (void)snprintf(own->address, sizeof(own->address), "MSSQL_IP_ADDRESS=%s", request->address);
    own->more[0] = own->port;
    own->more[1] = binds ? own->address : NULL;
    start->more = own->more;
    hf_sqlserver_ran_launch(request, &start->user, own->version);
    int r = hf_sqlserver_furnish(start);
    return r < 0 ? hf_server_fail(start, r) : HF_DRV_OK;
}

static bool advances(struct hf_server_start *start)
{
    return hf_sqlserver_advances(start->request, start->log_offset,
                                 &((struct own *)start->own)->progress);
}

static enum hf_answer ask(struct hf_server_start *start, uint64_t until_ms)
{
    struct hf_sqlserver *connection = &((struct own *)start->own)->connection;
    enum hf_answer answer = HF_ANSWER_YES;
    if (connection->state <= HF_SQLSERVER_OPENING)
        answer = hf_sqlserver_open(connection, start->request, until_ms);
    return answer == HF_ANSWER_YES
               ? hf_sqlserver_ask(connection, HF_SQLSERVER_RECOVERING, until_ms, NULL)
               : answer;
}

static void note(struct hf_server_start *start, const char *text)
{
    size_t used = strlen(start->note);
    (void)snprintf(start->note + used, sizeof(start->note) - used, "%s%s", used ? "; " : "", text);
    hf_sqlserver_log_note(start->request, text);
}

/* The server listens before it starts its databases, and can briefly refuse a valid login. Both
 * waits are limited: the log line can be missed, and a wrong password must not cause an outage. */
static bool has_settled(const struct hf_server_start *start, bool refused, uint64_t now_ms)
{
    const struct own *own = start->own;
    uint64_t waited_ms = now_ms - own->answers_ms;
    return waited_ms >= DATABASES_MS || waited_ms >= start->deadline_ms / 2 ||
           (own->recovered_ms && (!refused || now_ms >= own->recovered_ms + LOGIN_MS));
}

static bool serves(struct hf_server_start *start)
{
    struct own *own = start->own;
    if (!own->progress.at_ms)
        (void)advances(start);
    if (!own->recovered_ms && hf_sqlserver_log_recovered(start->log, start->log_offset))
        own->recovered_ms = hf_monotonic_ms();
    if (hf_monotonic_ms() < own->ask_ms)
        return false;
    enum hf_answer answer = ask(start, hf_monotonic_ms() + PAUSE_MAX_MS);
    if (answer == HF_ANSWER_NOT_YET)
        return false;
    uint64_t now_ms = hf_monotonic_ms(), pause_ms = (now_ms - own->launched_ms) / PAUSE_SHARE;
    own->ask_ms = now_ms + (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
    bool said = answer == HF_ANSWER_ERROR && own->connection.fault == HF_SQLSERVER_SAID;
    bool refused = said && hf_sqlserver_sign(&own->connection) >= HF_SQLSERVER_DENIES;
    own->progress.asked += said;
    if (!refused && (answer != HF_ANSWER_YES || own->connection.rows)) {
        own->answers_ms = 0;
        return false;
    }
    own->answers_ms = own->answers_ms ? own->answers_ms : now_ms;
    if (refused)
        own->ask_ms = now_ms + PAUSE_MAX_MS / 2;
    if (!has_settled(start, refused, now_ms))
        return false;
    if (refused) {
        char text[HF_DRIVER_TEXT_MAX];
        (void)snprintf(text, sizeof(text),
                       "the server is running, but Holdfast cannot query it: %s",
                       own->connection.text);
        note(start, text);
    }
    return true;
}

static const char *progress(const struct hf_server_start *start)
{
    struct own *own = start->own;
    hf_sqlserver_log_last(start->request, start->log_offset, own->last, sizeof(own->last));
    return own->connection.fault == HF_SQLSERVER_OURS ? own->connection.text : own->last;
}

static bool again(struct hf_server_start *start)
{
    struct own *own = start->own;
    char text[HF_DRIVER_TEXT_MAX];
    if (own->connection.state != HF_SQLSERVER_IDLE)
        return false;
    bool renamed = hf_sqlserver_rename(start->request, &own->connection,
                                       hf_monotonic_ms() + start->deadline_ms, text, sizeof(text));
    hf_sqlserver_close(&own->connection);
    if (text[0])
        note(start, text);
    if (renamed)
        (void)hf_sqlserver_end(start->request->instance, hf_monotonic_ms() + start->deadline_ms);
    return renamed;
}

static void served(struct hf_server_start *start)
{
    hf_sqlserver_ran_serves(start->request);
}

static void reason(const struct hf_server_start *start, char *ret, size_t size)
{
    hf_sqlserver_log_reason(start->log, start->log_offset, ret, size);
}

void hf_sqlserver_start(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    static const struct hf_server_kind kind = {.name = "sqlserver",
                                               .find = find,
                                               .places = places,
                                               .prepare = prepare,
                                               .serves = serves,
                                               .look_ms = LOOK_MS,
                                               .progress = progress,
                                               .advances = advances,
                                               .again = again,
                                               .replayed = served,
                                               .reason = reason};
    struct own own = {0};
    hf_server_start(request, &kind, &own, send, user);
    hf_sqlserver_close(&own.connection);
}
