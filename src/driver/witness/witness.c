#include "driver/witness/witness.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/child.h"
#include "base/clock.h"

#define CHECK_MS 500u

struct hf_witness {
    uv_loop_t *loop;
    struct hf_witness_options options;
    uv_poll_t *pipe; /* NULL: no process that is listened to */
    struct hf_child child;
    uv_timer_t *check;
    uint64_t heard_ms;  /* of the loop */
    uint64_t looked_ms; /* of CLOCK_BOOTTIME, as the process has it: its last look began */
    bool writing;
    uint64_t reading;             /* what was asked for and did not come yet; 0 = nothing */
    struct hf_witness_order ring; /* as told last */
    uint8_t *shared;
};

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

/* A process that hangs in the kernel goes when the disk answers, one way or the other. */
static void end_process(struct hf_witness *witness)
{
    if (witness->pipe) {
        uv_close((uv_handle_t *)witness->pipe, free_handle);
        (void)close(witness->child.fd);
    }
    witness->pipe = NULL;
    witness->writing = false;
    witness->reading = 0;
    hf_child_kill(&witness->child);
}

static void give(struct hf_witness *witness, const struct hf_witness_order *order)
{
    if (witness->pipe)
        (void)send(witness->child.fd, order, sizeof(*order), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void take(struct hf_witness *witness, struct hf_witness_report *report)
{
    report->text[sizeof(report->text) - 1] = '\0';
    witness->heard_ms = uv_now(witness->loop);
    if (report->kind == HF_WITNESS_LOOKED)
        witness->looked_ms = report->looked_ms;
    if (report->kind == HF_WITNESS_WRITTEN)
        witness->writing = false;
    if (report->kind == HF_WITNESS_READ && report->mark == witness->reading)
        witness->reading = 0;
    bool found = report->length && report->length <= HF_WITNESS_STATE_MAX;
    witness->options.report(witness->options.user, report,
                            found ? witness->shared + HF_WITNESS_STATE_MAX : NULL);
}

static void readable(uv_poll_t *pipe, int status, int events)
{
    struct hf_witness *witness = pipe->data;
    (void)status;
    (void)events;
    while (witness->pipe == pipe) {
        struct hf_witness_report report;
        ssize_t got = recv(witness->child.fd, &report, sizeof(report), MSG_DONTWAIT);
        if (got < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (got == (ssize_t)sizeof(report))
            take(witness, &report);
        else
            end_process(witness);
    }
}

static int listen_to(struct hf_witness *witness, int fd)
{
    uv_poll_t *pipe = malloc(sizeof(*pipe));
    HF_ASSERT(!witness->pipe);
    int rc = pipe ? uv_poll_init(witness->loop, pipe, fd) : -ENOMEM;
    if (rc < 0) {
        free(pipe);
        return rc;
    }
    pipe->data = witness;
    witness->pipe = pipe;
    return uv_poll_start(pipe, UV_READABLE | UV_DISCONNECT, readable);
}

static int run(void *user, int fd)
{
    struct hf_witness *witness = user;
    (void)fd;
    hf_witness_main(&witness->options, witness->shared);
}

static int start_process(struct hf_witness *witness)
{
    const struct hf_child_spec spec = {.run = run,
                                       .user = witness,
                                       .name = "hf:witness",
                                       .fd = HF_CHILD_PACKETS,
                                       .flags = HF_CHILD_TIED};
    HF_ASSERT(witness->child.pid == 0); /* two would write the same sign of life */
    int rc = hf_child_spawn(&spec, &witness->child);
    if (rc == 0)
        rc = listen_to(witness, witness->child.fd);
    if (!witness->pipe)
        hf_child_collect(&witness->child, NULL);
    if (rc == 0 && witness->ring.members)
        give(witness, &witness->ring);
    return rc;
}

static uint64_t since_look_ms(const struct hf_witness *witness)
{
    return hf_boottime_ms() - witness->looked_ms;
}

static void check(uv_timer_t *timer)
{
    struct hf_witness *witness = timer->data;
    if (!witness->ring.members) { /* then it has nothing to look for */
        witness->heard_ms = uv_now(witness->loop);
        witness->looked_ms = hf_boottime_ms();
    }
    uint64_t quiet_ms = uv_now(witness->loop) - witness->heard_ms;
    witness->options.quiet(witness->options.user, since_look_ms(witness));
    /* One that hangs is left alone for a while: the next would hang as well. */
    if (witness->pipe && quiet_ms >= HF_WITNESS_HELD_MS)
        end_process(witness);
    if (witness->pipe || hf_child_wait(&witness->child, 0) == -ETIMEDOUT)
        return;
    witness->heard_ms = uv_now(witness->loop);
    (void)start_process(witness);
}

int hf_witness_new(uv_loop_t *loop, const struct hf_witness_options *options,
                   struct hf_witness **ret)
{
    HF_ASSERT(options->report && options->quiet && options->self < HF_WITNESS_NODES);
    struct hf_witness *witness = calloc(1, sizeof(*witness));
    uv_timer_t *timer = malloc(sizeof(*timer));
    void *shared = mmap(NULL, 2 * HF_WITNESS_STATE_MAX, PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (!witness || !timer || shared == MAP_FAILED) {
        free(witness);
        free(timer);
        if (shared != MAP_FAILED)
            (void)munmap(shared, 2 * HF_WITNESS_STATE_MAX);
        return -ENOMEM;
    }
    witness->loop = loop;
    witness->options = *options;
    witness->shared = shared;
    witness->heard_ms = uv_now(loop);
    witness->looked_ms = hf_boottime_ms();
    witness->check = timer;
    (void)uv_timer_init(loop, timer);
    timer->data = witness;
    (void)uv_timer_start(timer, check, 0, CHECK_MS);
    *ret = witness;
    return 0;
}

void hf_witness_free(struct hf_witness *witness)
{
    if (!witness)
        return;
    end_process(witness);
    (void)hf_child_wait(&witness->child, 0);
    uv_close((uv_handle_t *)witness->check, free_handle);
    (void)munmap(witness->shared, 2 * HF_WITNESS_STATE_MAX);
    free(witness);
}

void hf_witness_ring(struct hf_witness *witness, const struct hf_witness_order *ring)
{
    witness->ring = *ring;
    witness->ring.kind = HF_WITNESS_ORDER_RING;
    give(witness, &witness->ring);
}

uint8_t *hf_witness_room(struct hf_witness *witness)
{
    return witness->pipe && !witness->writing && since_look_ms(witness) < HF_WITNESS_STALE_MS
               ? witness->shared
               : NULL;
}

void hf_witness_read(struct hf_witness *witness, uint64_t mark, const struct hf_witness_slot *own,
                     uint64_t above)
{
    const struct hf_witness_order order = {
        .kind = HF_WITNESS_ORDER_READ, .mark = mark, .above = above, .slot = *own};
    if (!witness->pipe || witness->reading == mark)
        return;
    witness->reading = mark;
    give(witness, &order);
}

void hf_witness_write(struct hf_witness *witness, uint64_t mark, const struct hf_witness_slot *slot)
{
    const struct hf_witness_order order = {
        .kind = HF_WITNESS_ORDER_WRITE, .mark = mark, .slot = *slot};
    HF_ASSERT(witness->pipe && !witness->writing); /* hf_witness_room gave it */
    HF_ASSERT(slot->length <= HF_WITNESS_STATE_MAX);
    witness->writing = true;
    give(witness, &order);
}
