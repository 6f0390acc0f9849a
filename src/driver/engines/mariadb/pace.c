/*
 * pace.c - a running server keeps the log that a recovery would replay below a limit, and notes
 * what its buffer pool has.
 *
 * Happy path: InnoDB is told (SET GLOBAL, which ends with the server) to write changed pages all
 * the time, the oldest first, and so many a second that each is written before the log reaches the
 * limit; its checkpoint follows. It is never told to write less than by its own settings, nor
 * more than a configured innodb_io_capacity_max unless the request insists. Those settings are
 * noted first, to be given back; a value that is not the one we set is somebody's new own one.
 * Failure modes: no connection, no answer, no file -> HF_DRV_FAILED; what held before holds on.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mariadb/settle.h"
#include "driver/engines/server/pace.h"

#define ALWAYS 1000u   /* millionths of a per cent of changed pages from which it writes */
#define CATCH_UP_S 4.0 /* for the log that exceeds the aim */
#define AIM 0.9        /* of the limit */
#define MARGIN_S 3.0   /* of log: InnoDB flushes once a second, and its checkpoint follows later */
#define LOOK_MS 20u
#define DEFAULT_CAPACITY_MAX 2000U
#define PAGES_MOST 200000u /* a second */

#define STATUS(name)                                                                               \
    "(SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='" name "')"

/* In the order in which they can be raised. */
enum { CAPACITY_MAX, CAPACITY, LOW_WATER, SETTINGS };
enum { POSITION = SETTINGS, LOG, OWN_LIMIT, DIRTY, WRITTEN, PAGE, FACTS };

/* clang-format off */
static const char facts_question[] =
    "SELECT CONCAT_WS(' ', @@GLOBAL.innodb_io_capacity_max, @@GLOBAL.innodb_io_capacity, "
    "CAST(@@GLOBAL.innodb_max_dirty_pages_pct_lwm * 1000000 AS UNSIGNED), "
    HF_INNODB("LSN_CURRENT") ", " HF_INNODB("CHECKPOINT_AGE") ", " HF_INNODB("CHECKPOINT_MAX_AGE") ", "
    HF_INNODB("BUFFER_POOL_PAGES_DIRTY") ", " HF_INNODB("BUFFER_POOL_PAGES_FLUSHED") ", "
    "@@GLOBAL.innodb_page_size) FROM information_schema.GLOBAL_STATUS";

/* Its file; "" = it is not read at a start, or is being read now. */
static const char list_question[] =
    "SELECT IF(@@GLOBAL.innodb_buffer_pool_load_at_startup AND "
    STATUS("INNODB_BUFFER_POOL_LOAD_STATUS") " NOT LIKE 'Load%', "
    "CONCAT_WS('/', NULLIF(@@GLOBAL.innodb_data_home_dir, ''), "
    "@@GLOBAL.innodb_buffer_pool_filename), '')";
/* clang-format on */

/* In the file, for each setting. A worker may be given up between noting and setting. */
enum { OWN, BEFORE, OURS, NOTED };

struct pace {
    const struct hf_driver_request *request;
    struct hf_driver_reply *reply;
    struct hf_mariadb connection;
    uint64_t until_ms;
    uint64_t facts[FACTS];
    uint64_t own[SETTINGS];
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
    return answered(pace, hf_mariadb_ask(&pace->connection, statement, pace->until_ms));
}

static bool connect_to(struct pace *pace)
{
    pace->until_ms = hf_driver_eighths(pace->request, hf_monotonic_ms(), 7);
    hf_mariadb_init(&pace->connection);
    return answered(pace,
                    hf_mariadb_open(&pace->connection, pace->request->instance, pace->until_ms));
}

static bool look(struct pace *pace, const char *file)
{
    uint64_t noted[SETTINGS * NOTED];
    bool known = hf_pace_numbers(file, noted, SETTINGS * NOTED);
    if (!ask(pace, facts_question))
        return false;
    if (!hf_pace_numbers(pace->connection.value, pace->facts, FACTS)) {
        hf_reply_fail(pace->reply, HF_DRV_FAILED, 0, "cannot read the InnoDB checkpoint status");
        return false;
    }
    for (size_t s = 0; s < SETTINGS; s++) {
        const uint64_t *one = noted + s * NOTED;
        uint64_t now = pace->facts[s];
        pace->own[s] = known && (now == one[OURS] || now == one[BEFORE]) ? one[OWN] : now;
    }
    const uint64_t *capacity = noted + CAPACITY * NOTED, most = pace->facts[CAPACITY_MAX];
    if (known && pace->facts[CAPACITY] == most && capacity[OURS] > most && capacity[OWN] < most)
        pace->own[CAPACITY] = capacity[OWN]; /* ours went down with somebody's lower maximum */
    pace->reply->log_known = true;
    pace->reply->log_bytes = pace->facts[LOG];
    pace->reply->pace =
        (struct hf_driver_paced){.position = pace->facts[POSITION],
                                 .written = pace->facts[WRITTEN] * pace->facts[PAGE],
                                 .own_limit = pace->facts[OWN_LIMIT]};
    return true;
}

static bool note(struct pace *pace, const uint64_t *before, const uint64_t *ours)
{
    char text[HF_PACE_TEXT_MAX];
    size_t used = 0;
    for (size_t s = 0; s < SETTINGS; s++)
        used +=
            (size_t)snprintf(text + used, sizeof(text) - used, "%s%" PRIu64 " %" PRIu64 " %" PRIu64,
                             s ? " " : "", pace->own[s], before[s], ours[s]);
    return hf_pace_note(pace->request, text, pace->reply);
}

/* The server lowers innodb_io_capacity with its maximum, where it must. */
static bool set(struct pace *pace, const uint64_t to[SETTINGS])
{
    char statement[256], maximum[64] = "";
    if (memcmp(to, pace->facts, SETTINGS * sizeof(*to)) == 0)
        return true;
    if (to[CAPACITY_MAX] != pace->facts[CAPACITY_MAX]) /* SET would erase the value's origin */
        (void)snprintf(maximum, sizeof(maximum), "GLOBAL innodb_io_capacity_max = %" PRIu64 ", ",
                       to[CAPACITY_MAX]);
    (void)snprintf(statement, sizeof(statement),
                   "SET %sGLOBAL innodb_io_capacity = %" PRIu64
                   ", GLOBAL innodb_max_dirty_pages_pct_lwm = %" PRIu64 "e-6",
                   maximum, to[CAPACITY], to[LOW_WATER]);
    return note(pace, pace->facts, to) && ask(pace, statement) && note(pace, to, to);
}

/* The longer a page stays dirty, the more changes share one write. */
static uint64_t pages_needed(const struct pace *pace)
{
    const struct hf_driver_pace *asked = &pace->request->pace;
    double limit = (double)asked->limit, log = (double)pace->facts[LOG];
    double aim = limit * AIM - (double)asked->rate * MARGIN_S;
    if (aim < limit / 2)
        aim = limit / 2;
    double rounds = (double)asked->rate / aim; /* through all changed pages, a second */
    if (log > aim)
        rounds += (log - aim) / log / CATCH_UP_S;
    double pages = rounds * (double)pace->facts[DIRTY];
    return pages < PAGES_MOST ? (uint64_t)pages : PAGES_MOST;
}

/* The server's default says nothing about the storage, and is too low for a large database. */
static bool maximum_is_default(struct pace *pace)
{
    static const char question[] =
        "SELECT GLOBAL_VALUE_ORIGIN IN ('CONFIG', 'COMMAND-LINE') FROM "
        "information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME = 'INNODB_IO_CAPACITY_MAX'";
    if (pace->own[CAPACITY_MAX] != DEFAULT_CAPACITY_MAX)
        return false;
    return pace->facts[CAPACITY_MAX] > DEFAULT_CAPACITY_MAX ||
           (ask(pace, question) && pace->connection.value[0] == '0');
}

static void keep(struct pace *pace)
{
    uint64_t to[SETTINGS], pages = pages_needed(pace);
    memcpy(to, pace->own, sizeof(to));
    bool bounded =
        pages > to[CAPACITY_MAX] && !pace->request->pace.insist && !maximum_is_default(pace);
    if (bounded)
        pages = to[CAPACITY_MAX];
    if (pages > to[CAPACITY_MAX])
        to[CAPACITY_MAX] = pages;
    if (pages > to[CAPACITY])
        to[CAPACITY] = pages;
    if (to[LOW_WATER] == 0 || to[LOW_WATER] > ALWAYS) /* 0 is never */
        to[LOW_WATER] = ALWAYS;
    if (!set(pace, to))
        return;
    pace->reply->pace.means = HF_PACE_SETTINGS;
    (void)snprintf(
        pace->reply->text, sizeof(pace->reply->text),
        "early page flushing (innodb_max_dirty_pages_pct_lwm) at innodb_io_capacity = %" PRIu64
        "%s",
        to[CAPACITY], bounded ? ", limited by innodb_io_capacity_max" : "");
}

void hf_mariadb_pace(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct pace pace = {.request = request, .reply = reply};
    char file[HF_PACE_TEXT_MAX];
    memset(reply, 0, sizeof(*reply));
    (void)hf_pace_read(request, file);
    if (hf_pace_is_answered(request, file, reply))
        return;
    if (connect_to(&pace) && look(&pace, file)) {
        if (hf_mariadb_is_flushing(request))
            reply->pace.means = file[0] ? HF_PACE_SETTINGS : HF_PACE_OWN;
        else if (request->pace.limit && request->pace.limit < pace.facts[OWN_LIMIT])
            keep(&pace);
        else if (set(&pace, pace.own))
            hf_pace_forget(request->instance);
    }
    hf_mariadb_close(&pace.connection);
}

static bool is_another(const struct stat *was, const struct stat *is)
{
    return was->st_ino != is->st_ino || memcmp(&was->st_mtim, &is->st_mtim, sizeof(is->st_mtim));
}

/* The server does not sync its list: a power cut would leave an empty one. Nothing tells when it is
 * written. */
static void dump(struct pace *pace, const char *path)
{
    const char *user = pace->request->engine.user;
    struct stat was = {0}, is;
    (void)hf_theirs_stat(user, path, &was);
    if (!ask(pace, "SET GLOBAL innodb_buffer_pool_dump_now = ON"))
        return;
    while (hf_theirs_stat(user, path, &is) < 0 || !is_another(&was, &is)) {
        if (hf_monotonic_ms() >= pace->until_ms) {
            hf_reply_fail(pace->reply, HF_DRV_FAILED, 0,
                          "timed out waiting for the buffer pool dump %.200s", path);
            return;
        }
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    int fd = hf_theirs_open(user, path, O_RDONLY, 0);
    if (fd < 0 || fsync(fd) < 0)
        hf_reply_fail(pace->reply, HF_DRV_FAILED, errno, "%.180s: %s", path, strerror(errno));
    if (fd >= 0)
        (void)close(fd);
}

/* By itself it writes the list only when it is stopped, and reads it at each start. */
void hf_mariadb_remember(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct pace pace = {.request = request, .reply = reply};
    char name[sizeof(pace.connection.value)], path[sizeof(name) + HF_DRIVER_PATH_MAX];
    memset(reply, 0, sizeof(*reply));
    if (connect_to(&pace) && ask(&pace, list_question) && pace.connection.value[0]) {
        memcpy(name, pace.connection.value, sizeof(name));
        (void)snprintf(path, sizeof(path), "%s/%s", name[0] == '/' ? "" : request->engine.data,
                       name);
        dump(&pace, path);
    }
    hf_mariadb_close(&pace.connection);
}
