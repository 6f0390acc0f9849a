/* host.c - holdfastd's log, clocks, timers and access to its subsystems (module/host.h). */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "base/encoding.h"
#include "daemon/host/daemon.h"
#include "daemon/module/system.h"
#include "driver/worker.h"

struct hf_timer {
    uv_timer_t handle; /* first: it is freed by this address */
    struct hf_timer *next;
    void (*fn)(void *user);
    void *user;
};

void hf_log_at(enum hf_log_level level, const char *format, ...)
{
    if (!hf_systemd_has_journal()) {
        uint64_t now_ms = hf_wall_ms();
        time_t now = (time_t)(now_ms / 1000);
        struct tm tm;
        char text[32];
        (void)localtime_r(&now, &tm);
        (void)strftime(text, sizeof(text), "%F %T", &tm);
        (void)fprintf(stderr, "%s.%03u ", text, (unsigned)(now_ms % 1000));
    }
    char message[4096];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    const char *line;
    for (char *rest = message;
         (line = rest) != NULL;) { /* the text can come from other programs or nodes */
        hf_encoding_clean(strsep(&rest, "\n"));
        (void)fprintf(stderr, "%s%s\n", hf_systemd_prefix(level), line);
    }
}

uint64_t hf_host_wall_ms(struct hf_host *host)
{
    struct hf_daemon *daemon = hf_daemon_of(host);
    uint64_t since_ms = daemon->clock.since_ms, wall_ms = hf_wall_ms();
    uint64_t kept_ms = hf_kept_wall_ms(&daemon->clock, hf_boottime_ms(), wall_ms);
    if (daemon->clock.since_ms && daemon->clock.since_ms != since_ms)
        hf_log_warning(
            "the system clock changed by %+lld s; the new time will be used if it is stable for "
            "%u minutes",
            (long long)(wall_ms - kept_ms) / 1000, HF_CLOCK_HOLDS_MS / 60000);
    return kept_ms;
}

uint64_t hf_host_now_ms(const struct hf_host *host)
{
    (void)host;
    return hf_boottime_ms();
}

static void free_timer(uv_handle_t *handle)
{
    free(handle);
}

static void fire(uv_timer_t *handle)
{
    struct hf_timer *timer = (struct hf_timer *)handle;
    hf_host_timer(handle->data, timer->fn, timer->user, HF_TIMER_OFF);
    timer->fn(timer->user);
}

void hf_host_timer(struct hf_host *host, void (*fn)(void *user), void *user, uint64_t in_ms)
{
    struct hf_timer **link = &hf_daemon_of(host)->timers;
    while (*link && ((*link)->fn != fn || (*link)->user != user))
        link = &(*link)->next;
    if (*link) {
        uv_close((uv_handle_t *)*link, free_timer);
        *link = (*link)->next;
    }
    if (in_ms == HF_TIMER_OFF)
        return;
    struct hf_timer *timer = malloc(sizeof(*timer));
    HF_ASSERT(timer);
    *timer = (struct hf_timer){.handle.data = host, .next = *link, .fn = fn, .user = user};
    *link = timer;
    uv_update_time(hf_host_loop(host));
    (void)uv_timer_init(hf_host_loop(host), &timer->handle);
    (void)uv_timer_start(&timer->handle, fire, in_ms, 0);
}

void hf_timers_close(struct hf_daemon *daemon)
{
    while (daemon->timers)
        hf_host_timer(&daemon->host, daemon->timers->fn, daemon->timers->user, HF_TIMER_OFF);
}

int hf_host_send(struct hf_host *host, const void *data, size_t length)
{
    return hf_host_group(host) ? hf_group_send(hf_host_group(host), data, length) : -ENOTCONN;
}

int hf_host_reload(struct hf_host *host)
{
    return hf_group_reload(hf_host_group(host));
}

void hf_host_stop(struct hf_host *host)
{
    host->stopping = true;
    uv_stop(hf_host_loop(host));
}

void hf_host_driver_start(struct hf_host *host, const struct hf_driver_request *request)
{
    hf_pool_submit(hf_daemon_of(host)->pool, request);
}

void hf_host_driver_cancel(struct hf_host *host, uint64_t id)
{
    hf_pool_cancel(hf_daemon_of(host)->pool, id);
}

bool hf_host_driver_hangs(struct hf_host *host, uint64_t id)
{
    return hf_pool_hangs(hf_daemon_of(host)->pool, id);
}

uv_loop_t *hf_host_loop(struct hf_host *host)
{
    return &hf_daemon_of(host)->loop;
}

struct hf_group *hf_host_group(struct hf_host *host)
{
    return hf_daemon_of(host)->group;
}

struct hf_journal *hf_host_journal(struct hf_host *host)
{
    return hf_daemon_of(host)->journal;
}
