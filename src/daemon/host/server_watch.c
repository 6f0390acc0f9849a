/* server_watch.c - detects the exit of a server's main process by polling its pidfd. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/maintenance.h"
#include "daemon/host/daemon.h"
#include "daemon/module/system.h"

struct hf_server_watch {
    uv_poll_t poll; /* first: each converts to the other */
    struct hf_host *host;
    uint16_t instance;
    uint32_t generation;
    pid_t pid;
    int pidfd;
};

static void closed(uv_handle_t *handle)
{
    struct hf_server_watch *watch = (struct hf_server_watch *)handle;
    (void)close(watch->pidfd);
    free(watch);
}

void hf_server_watch_stop(struct hf_host *host, uint16_t instance)
{
    struct hf_server_watch **slot = &hf_daemon_of(host)->watches[instance];
    if (!*slot)
        return;
    uv_close((uv_handle_t *)*slot, closed);
    *slot = NULL;
}

pid_t hf_host_server_pid(struct hf_host *host, uint16_t instance)
{
    const struct hf_server_watch *watch = hf_daemon_of(host)->watches[instance];
    return watch ? watch->pid : 0;
}

static void submit_exit(struct hf_host *host, uint16_t instance, uint32_t generation)
{
    struct hf_event event = {.type = HF_EVENT_EXITED};
    event.exited.instance = instance;
    event.exited.generation = generation;
    hf_server_watch_stop(host, instance);
    hf_host_submit(host, &event);
}

/* Modules are not notified of an exit during a start, a restart or maintenance. */
static void exited(uv_poll_t *poll, int status, int events)
{
    struct hf_server_watch *watch = (struct hf_server_watch *)poll;
    struct hf_local_view local;
    (void)status;
    (void)events;
    hf_core_local_view(watch->host->core, watch->instance, &local);
    if (local.phase == HF_ONLINE &&
        !hf_in_maintenance(hf_core_state(watch->host->core), watch->instance))
        HF_NOTIFY(watch->host, exited, watch->host, watch->instance);
    submit_exit(watch->host, watch->instance, watch->generation);
}

void hf_server_watch_start(struct hf_host *host, uint16_t instance, pid_t pid)
{
    hf_server_watch_stop(host, instance);
    struct hf_local_view local;
    hf_core_local_view(host->core, instance, &local);

    int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
    struct hf_server_watch *watch = pidfd >= 0 ? malloc(sizeof(*watch)) : NULL;
    if (!watch) {
        if (pidfd >= 0)
            (void)close(pidfd);
        submit_exit(host, instance, local.generation); /* it has already exited */
        return;
    }
    watch->host = host;
    watch->instance = instance;
    watch->pid = pid;
    watch->pidfd = pidfd;
    (void)uv_poll_init(hf_host_loop(host), &watch->poll, pidfd);
    (void)uv_poll_start(&watch->poll, UV_READABLE, exited);
    watch->generation = local.generation;
    hf_daemon_of(host)->watches[instance] = watch;
}
