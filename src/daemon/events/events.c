#include "daemon/events/events.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "daemon/events/writer.h"

#define CLOSE_WAIT_MS 2000
#define AGAIN_AFTER 60u /* seconds until what did not work is tried again */

struct hf_events {
    struct hf_recorder recorder;
    struct hf_events_ring *ring;
    char dir[1024];
    int wake; /* to the writer; -1 = there is none */
    struct hf_child writer;
    pid_t daemon;
    unsigned wait; /* seconds until it is tried again, 0 = it works */
    int told;      /* errno that was told last */
    char text[1200];
};

static void wake_writer(const struct hf_events *events, bool pressing)
{
    static const uint8_t byte = 1;
    if (pressing)
        atomic_store(&events->ring->pressing, true);
    /* A pipe that is full has woken it already; one that is broken is seen by hf_events_check. */
    if (atomic_exchange(&events->ring->asleep, false) || hf_events_ring_urgent(events->ring) ||
        (pressing && atomic_exchange(&events->ring->dozes, false)))
        (void)!write(events->wake, &byte, 1);
}

static bool sink(void *user, bool begins, const uint8_t *head, size_t head_length,
                 const uint8_t *payload, size_t length)
{
    struct hf_events *events = user;
    /* After a loss a log begins only when everything before it is out, so that it fits. */
    bool blocked = begins && events->recorder.lost && !hf_events_ring_empty(events->ring);
    bool busy = payload[0] == HF_LOG_RESULT;
    if (events->wake < 0 || blocked || atomic_load(&events->ring->problem) ||
        !hf_events_ring_put(events->ring, begins, busy, head, head_length, payload, length))
        return false;
    wake_writer(events, busy || begins);
    return true;
}

static int run_writer(void *user, int wake)
{
    const struct hf_events *events = user;
    (void)setpriority(PRIO_PROCESS, 0, 10);
    int parent = (int)syscall(SYS_pidfd_open, events->daemon, 0);
    if (getppid() != events->daemon)
        return 1;
    return hf_events_writer(events->ring, wake, parent, events->dir);
}

static int writer_start(struct hf_events *events)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    atomic_store(&events->ring->head, 0);
    atomic_store(&events->ring->tail, 0);
    atomic_store(&events->ring->asleep, false);
    atomic_store(&events->ring->dozes, false);
    atomic_store(&events->ring->problem, 0);
    events->daemon = getpid();
    const struct hf_child_spec spec = {
        .run = run_writer, .user = events, .name = "holdfast-events", .fd = ends[0]};
    int rc = hf_child_spawn(&spec, &events->writer);
    (void)close(ends[0]);
    if (rc == 0 && fcntl(ends[1], F_SETFL, O_NONBLOCK) == 0)
        events->wake = ends[1];
    else
        (void)close(ends[1]);
    events->recorder.broken = true;
    return rc;
}

int hf_events_new(const char *state_dir, struct hf_events **ret)
{
    struct hf_events *events = calloc(1, sizeof(*events));
    if (!events)
        return -ENOMEM;
    void *ring = mmap(NULL, sizeof(*events->ring), PROT_READ | PROT_WRITE,
                      MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    events->ring = ring == MAP_FAILED ? NULL : ring;
    events->wake = -1;
    (void)snprintf(events->dir, sizeof(events->dir), "%s/events", state_dir);
    hf_recorder_init(&events->recorder, sink, events);
    int rc = events->ring ? writer_start(events) : -ENOMEM;
    if (rc < 0) {
        hf_events_free(events);
        return rc;
    }
    *ret = events;
    return 0;
}

static void stop_writer(struct hf_events *events, int wait_ms)
{
    if (events->wake < 0)
        return;
    (void)close(events->wake);
    events->wake = -1;
    (void)hf_child_wait(&events->writer, hf_monotonic_ms() + (uint64_t)wait_ms);
}

/* A log that has no end is taken for one of a daemon that crashed. */
static void wait_for_room(const struct hf_events *events)
{
    for (int ms = 0; ms < CLOSE_WAIT_MS && events->wake >= 0 && hf_events_ring_urgent(events->ring);
         ms++)
        (void)poll(NULL, 0, 1);
}

void hf_events_free(struct hf_events *events)
{
    if (!events)
        return;
    wait_for_room(events);
    hf_recorder_end(&events->recorder);
    stop_writer(events, CLOSE_WAIT_MS);
    if (events->ring)
        (void)munmap(events->ring, sizeof(*events->ring));
    free(events);
}

struct hf_recorder *hf_events_recorder(struct hf_events *events)
{
    return events ? &events->recorder : NULL;
}

static const char *writer_ended(struct hf_events *events)
{
    (void)close(events->wake);
    events->wake = -1;
    events->recorder.broken = true;
    events->wait = AGAIN_AFTER;
    return "event log: the writer process exited and will be restarted in a minute";
}

static const char *cannot_write(struct hf_events *events, int problem)
{
    bool known = events->told == problem;
    events->told = problem;
    events->wait = AGAIN_AFTER;
    (void)snprintf(events->text, sizeof(events->text),
                   "event log: cannot write to %s: %s; events are not being recorded", events->dir,
                   strerror(problem));
    return known ? NULL : events->text;
}

/* The time to try again has come. */
static void again(struct hf_events *events)
{
    if (events->wake < 0 && writer_start(events) < 0)
        events->wait = AGAIN_AFTER;
    else
        atomic_store(&events->ring->problem, 0);
}

const char *hf_events_check(struct hf_events *events)
{
    if (!events)
        return NULL;
    if (events->wake >= 0 && hf_child_wait(&events->writer, 0) != -ETIMEDOUT)
        return writer_ended(events);
    if (events->wait) {
        if (--events->wait == 0)
            again(events);
        return NULL;
    }
    int problem = atomic_load(&events->ring->problem);
    return problem ? cannot_write(events, problem) : NULL;
}
