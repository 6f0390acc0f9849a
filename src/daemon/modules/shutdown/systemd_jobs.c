#include "daemon/modules/shutdown/systemd_jobs.h"

#include <stdio.h>
#include <string.h>

struct job {
    char unit[64], type[24];
};

/* Parses "NUMBER UNIT TYPE STATE". The units of interest all fit the buffer. */
static const char *next_job(const char *line, struct job *ret)
{
    const char *end = strchr(line, '\n');
    char text[256];
    size_t length = end ? (size_t)(end - line) : strlen(line);
    memset(ret, 0, sizeof(*ret));
    (void)snprintf(text, sizeof(text), "%.*s", (int)length, line);
    (void)sscanf(text, "%*u %63s %23s", ret->unit, ret->type);
    return end ? end + 1 : line + length;
}

static const char *host_action(const struct job *job)
{
    static const struct {
        const char *unit, *what;
    } ways[] = {
        {"reboot.target", "the reboot of"},
        {"soft-reboot.target", "the reboot of"},
        {"kexec.target", "the reboot of"},
        {"poweroff.target", "the power-off of"},
        {"halt.target", "the halt of"},
        {"rescue.target", "the rescue mode of"},
        {"emergency.target", "the emergency mode of"},
    };
    for (size_t w = 0; w < sizeof(ways) / sizeof(ways[0]); w++)
        if (strcmp(job->type, "start") == 0 && strcmp(job->unit, ways[w].unit) == 0)
            return ways[w].what;
    return NULL;
}

enum hf_shutdown_kind hf_shutdown_kind(const char *jobs, const char **ret_what)
{
    enum hf_shutdown_kind end = HF_SHUTDOWN_SIGNAL;
    struct job job;
    *ret_what = HF_SHUTDOWN_DAEMON_ONLY;
    while (*jobs) {
        jobs = next_job(jobs, &job);
        const char *what = host_action(&job);
        if (what)
            *ret_what = what;
        if (strcmp(job.unit, HF_SHUTDOWN_UNIT) != 0)
            continue;
        if (strcmp(job.type, "stop") == 0)
            end = HF_SHUTDOWN_STOP;
        else if (strstr(job.type, "restart"))
            end = HF_SHUTDOWN_RESTART;
    }
    return end;
}
