/*
 * full_disk.c - wakes the threads of a replica when its disk has space again.
 *
 * After a failed write to a log, MySQL sleeps for a minute in steps of a second. Each step ends at
 * SIGALRM, the signal with which the server wakes its own threads. KILL would end the sleep too,
 * but leaves a partial event in the relay log.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/mysql/mysql.h"

#define ASK_MS 1000U
#define SIGNALS_MAX 180U /* a thread that gets no processor takes several signals as one */
#define PAUSE_MS 5U

/* A thread that waits in the binary log has the same state as in any commit. */
static const char sleepers[] =
    "SELECT thread_os_id FROM performance_schema.threads WHERE name LIKE 'thread/sql/replica%' AND "
    "processlist_state IN ('Waiting for disk space', 'waiting for handler commit')";

bool hf_mysql_wake_writers(const struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP ids;
    struct hf_mariadb own = {0};
    pid_t server = hf_server_main_process(request->instance, 0);
    hf_strbuf_init(&ids);
    for (unsigned n = 0; server > 0 && n < SIGNALS_MAX; n++) {
        if (!hf_mariadb_read(&own, request, sleepers, hf_monotonic_ms() + ASK_MS, &ids))
            return false;
        if (!ids.length)
            break;
        for (char *rest = ids.data; rest && rest[0];)
            (void)tgkill(server, (pid_t)strtol(strsep(&rest, "\n"), NULL, 10), SIGALRM);
        hf_process_sleep(hf_monotonic_ms() + PAUSE_MS);
    }
    hf_mariadb_close(&own);
    return true;
}
