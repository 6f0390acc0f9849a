/*
 * original.c - takes the original server out of service.
 *
 * Disabling its service is not enough, because a person or a package upgrade can start it. So a
 * file that the server needs is renamed, as pg_upgrade does. A dangling link takes its place, which
 * names the instance and keeps the server from creating the file again.
 */
#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/provision/provision.h"

#define LOCK_TARGET "adopted-by-holdfast/"
#define POLL_MS 100U

static struct hf_ship_path vital_path(const struct hf_provision *job, const char *suffix)
{
    return hf_ship_path("%s/%s%s", job->original.engine.data, job->engine->vital_file, suffix);
}

struct hf_ship_path hf_provision_adopter(const struct hf_provision *job)
{
    char target[sizeof(LOCK_TARGET) + HF_DRIVER_NAME_MAX] = "";
    (void)hf_theirs_readlink(job->original.engine.user, vital_path(job, "").text, target,
                             sizeof(target) - 1);
    bool locked = memcmp(target, LOCK_TARGET, strlen(LOCK_TARGET)) == 0;
    return hf_ship_path("%s", locked ? target + strlen(LOCK_TARGET) : "");
}

/* A server that was started by hand can be in an unrelated service, such as ssh.service. */
static void find_service(struct hf_provision *job, pid_t pid)
{
    char groups[4096];
    (void)hf_file_text(hf_ship_path("/proc/%d/cgroup", pid).text, groups, sizeof(groups));
    const char *last = strrchr(groups, '/');
    if (last && fnmatch(hf_ship_path("/%s*.service\n", job->target.engine.type).text, last, 0) == 0)
        hf_cut(job->unit, sizeof(job->unit), "%.*s", (int)strlen(last) - 2, last + 1);
}

bool hf_provision_stop(struct hf_provision *job)
{
    pid_t pid = job->engine->server(job);
    if (!hf_provision_progress(job, 0, job->bytes))
        return false;
    if (!pid)
        return true;
    find_service(job, pid);
    if (!hf_provision_step(job, "stop", "stop the server in %s (pid %d)", job->original.engine.data,
                           pid))
        return true;
    if (job->unit[0])
        (void)hf_provision_command(job, HF_ARGV("systemctl", "stop", job->unit));
    if (job->engine->server(job) == pid && kill(pid, job->engine->stop_signal) < 0 &&
        errno != ESRCH)
        return hf_provision_fail(job, "cannot stop process %d: %s", pid, strerror(errno));
    while (hf_member_has_foreign_server(&job->original, pid, NULL)) {
        if (hf_copy_tell(job->progress, job->user, "waiting for the server to shut down") < 0)
            return hf_provision_fail(job, "interrupted; the original server is shutting down");
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    }
    return job->engine->check_stopped(job);
}

/* The file has its usual name until the last step, so an interruption does no harm. */
static int lock_as_user(void *argument)
{
    const struct hf_provision *job = argument;
    struct hf_ship_path file = vital_path(job, ""), kept = vital_path(job, HF_ADOPTED_SUFFIX);
    struct hf_ship_path temporary = vital_path(job, ".adopting");
    (void)unlink(temporary.text);
    if (access(file.text, F_OK) < 0 || (unlink(kept.text) < 0 && errno != ENOENT) ||
        link(file.text, kept.text) < 0 ||
        symlink(hf_ship_path(LOCK_TARGET "%s", job->target.instance).text, temporary.text) < 0)
        return errno;
    return -hf_durable_file_rename(temporary.text, file.text);
}

static int unlock_as_user(void *job)
{
    return hf_durable_file_rename(vital_path(job, HF_ADOPTED_SUFFIX).text,
                                  vital_path(job, "").text);
}

bool hf_provision_lock(struct hf_provision *job)
{
    struct hf_ship_path file = vital_path(job, "");
    if (hf_provision_adopter(job).text[0] ||
        !hf_provision_step(job, "lock",
                           "add the suffix " HF_ADOPTED_SUFFIX
                           " to %s, so that the original server cannot start",
                           file.text))
        return true;
    int r = hf_theirs_do(job->original.engine.user, lock_as_user, job);
    if (r != 0)
        return hf_provision_fail(job, "cannot rename %s: %s", file.text,
                                 strerror(r < 0 ? errno : r));
    return !job->engine->server(job) ||
           hf_provision_fail(job,
                             "another program restarted the original server; disable it first");
}

bool hf_provision_unlock(struct hf_provision *job)
{
    return !hf_provision_adopter(job).text[0] ||
           hf_theirs_do(job->original.engine.user, unlock_as_user, job) == 0;
}

/* The database is down at this point, so a failure is only reported. */
void hf_provision_disable_service(struct hf_provision *job)
{
    if (job->unit[0] && hf_provision_step(job, "disable", "disable %s", job->unit) &&
        !hf_provision_command(job, HF_ARGV("systemctl", "disable", job->unit)))
        (void)hf_provision_step(job, "warning", "warning: %s", job->error.text);
}
