/*
 * copy_drain.c - distinguishes a hung applier from a slow one during a promotion.
 *
 * A large transaction does not move the position. The applier then still works while its threads
 * use a processor, or while the server reads, writes or waits for its disk. The server's total CPU
 * time would not show a hang, because the driver's polls and the clients' logins count in it.
 */
#include "driver/engines/mariadb/copy_drain.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "driver/ship/ship.h"

#define ASK_MS 500U
#define IDLE_NS 50000000U     /* more than waiting threads use in HF_STALL_MS */
#define IDLE_BYTES (1U << 20) /* the same for the I/O of an idle server */

/* In a stored function, the applier's user is the definer. */
static const char threads[] = "SELECT" HF_SQL(
    "TID FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Slave%'",
    "thread_os_id FROM performance_schema.threads WHERE name LIKE 'thread/sql/replica%'");

/* A session that has connected since the promotion began can hold a lock too. */
static const char readers[] = "COMMAND NOT LIKE 'Slave%' AND USER NOT IN ('system user', "
                              "'event_scheduler', '" HF_MARIADB_ACCOUNT "')";

static _Thread_local struct {
    hf_drain_listener call;
    void *user;
} listening;

void hf_drain_listen(hf_drain_listener listener, void *user)
{
    listening.call = listener;
    listening.user = user;
}

static uint64_t sum_cpu_ns(pid_t server, char *ids)
{
    uint64_t ran_ns = 0;
    while (ids && ids[0]) {
        char text[128] = "";
        (void)hf_file_text(
            hf_ship_path("/proc/%d/task/%s/schedstat", server, strsep(&ids, "\n")).text, text,
            sizeof(text));
        ran_ns += strtoull(text, NULL, 10);
    }
    return ran_ns;
}

static uint64_t measure(void *user)
{
    struct hf_drain *drain = user;
    const struct hf_driver_request *request = drain->watch.request;
    struct hf_strbuf HF_STRBUF_CLEANUP ids;
    struct hf_process_work server;
    struct hf_mariadb other = {0};
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    bool advances = drain->done != drain->checked_done;
    hf_strbuf_init(&ids);
    drain->checked_done = drain->done;
    hf_server_process_look(drain->watch.pid, &server);
    if (advances)
        return 0;
    if (hf_mariadb_read(&other, request, threads, until_ms, &ids)) {
        drain->ran_ns = sum_cpu_ns(drain->watch.pid, ids.data);
        (void)hf_mariadb_end_sessions(&other, request, readers, until_ms);
    } else if (server.ready) { /* the host is overloaded */
        return 0;
    }
    hf_mariadb_close(&other);
    if (server.in_kernel || !server.ran_us)
        return 0;
    if (drain->ran_ns - drain->worked_ns < IDLE_NS &&
        server.io_bytes - drain->worked_bytes < IDLE_BYTES)
        return drain->worked_ns + drain->worked_bytes + 1;
    /* The watch does not count CPU time, which is all that a scan of a cached table needs. */
    if (hf_monotonic_ms() > drain->watch.moved_ms + HF_STALL_MS)
        (void)hf_driver_advanced("applying the relay log: a large transaction", 0);
    drain->worked_ns = drain->ran_ns;
    drain->worked_bytes = server.io_bytes;
    return drain->worked_ns + drain->worked_bytes + 1;
}

struct hf_drain hf_drain_begin(const struct hf_driver_request *request)
{
    return (struct hf_drain){.watch = {.request = request,
                                       .what = "applying the relay log",
                                       .pid = hf_server_main_process(request->instance, 0),
                                       .counts = true}};
}

bool hf_drain_continues(struct hf_drain *drain, struct hf_mariadb *own, uint64_t done,
                        uint64_t total)
{
    const struct hf_advance *advance = &drain->watch.advance;
    uint64_t sampled_ms = advance->sampled_ms;
    (void)hf_server_watch(&drain->watch, done, total);
    if (listening.call && advance->total && advance->sampled_ms != sampled_ms)
        listening.call(listening.user, advance);
    drain->done = done;
    if (drain->watch.request->copy.role != HF_COPY_PRIMARY ||
        !hf_server_hangs(&drain->hang, measure, drain))
        return true;
    hf_mariadb_close(own);
    hf_cut(own->text, sizeof(own->text), "the server makes no progress with its relay log");
    own->hangs = true;
    return false;
}
