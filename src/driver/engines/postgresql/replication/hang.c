/*
 * hang.c - measures the work of a server in recovery, from the kernel's statistics.
 *
 * A recovery works while its startup process runs or its checkpointer writes. It also works while
 * any process waits for the disk, or while the server runs a command such as recovery_end_command.
 * Failure mode: the kernel keeps no scheduler statistics, or the server has too many processes to
 * list -> the recovery never counts as hung.
 */
#include "driver/engines/postgresql/replication/hang.h"

#include <string.h>

#include "driver/engines/postgresql/copy.h"

/* Returns 0 if the recovery is working at this moment, or cannot be measured. */
static uint64_t measure(void *instance)
{
    pid_t pids[HF_SERVER_WORK_MAX];
    uint64_t ran_us = 0, io_bytes = 0;
    unsigned programs = 0; /* the postmaster is one */
    int count = hf_server_processes(instance, pids, HF_SERVER_WORK_MAX);
    if (count >= HF_SERVER_WORK_MAX)
        return 0;
    for (int k = 0; k < count; k++) {
        char title[HF_POSTGRESQL_TITLE_MAX];
        struct hf_process_work process;
        hf_server_title(pids[k], title, sizeof(title));
        bool startup = strstr(title, ": startup") != NULL;
        programs += title[0] && strncmp(title, "postgres:", strlen("postgres:")) != 0;
        bool recovers = startup || strstr(title, ": checkpointer");
        hf_server_process_look(pids[k], &process);
        if (process.in_kernel || (recovers && process.ready))
            return 0;
        ran_us += startup ? process.ran_us : 0;
        io_bytes += recovers ? process.io_bytes : 0;
    }
    return ran_us && programs <= 1 ? ran_us + io_bytes : 0;
}

bool hf_postgresql_recovery_hangs(const char *instance, struct hf_hang_check *check)
{
    return hf_server_hangs(check, measure, (void *)instance);
}

bool hf_postgresql_recovery_is_stopped(const char *instance)
{
    pid_t pids[HF_SERVER_WORK_MAX];
    int count = hf_server_processes(instance, pids, HF_SERVER_WORK_MAX);
    for (int k = 0; k < count && k < HF_SERVER_WORK_MAX; k++) {
        char title[HF_POSTGRESQL_TITLE_MAX];
        hf_server_title(pids[k], title, sizeof(title));
        if (strstr(title, ": startup"))
            return hf_server_is_stopped(pids[k]);
    }
    return false;
}
