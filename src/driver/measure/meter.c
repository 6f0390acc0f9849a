#include "driver/measure/meter.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/child_uv.h"

#define RESTART_MS 1000u
#define FREE_WAIT_MS 200

struct hf_meter {
    uv_loop_t *loop;
    char public_address[HF_DRIVER_ADDRESS_MAX];
    uint32_t interval_ms;
    hf_meter_sample_fn sample;
    void *user;
    struct hf_uv_child *child; /* NULL: not running */
    uv_timer_t *restart;
    struct hf_meter_target *targets;
    unsigned count, room;
};

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

/* A note that cannot be sent is not lost: the process gets all of them when it is started anew. */
static void send_target(struct hf_meter *meter, const struct hf_meter_target *target)
{
    hf_uv_child_send(meter->child, target, sizeof(*target));
}

static void start_again(uv_timer_t *timer);

static void process_ended(void *user, int status, const struct hf_strbuf *out)
{
    struct hf_meter *meter = user;
    (void)status, (void)out;
    meter->child = NULL;
    (void)uv_timer_start(meter->restart, start_again, RESTART_MS, 0);
}

static size_t take_sample(void *user, const char *data, size_t length)
{
    const struct hf_meter *meter = user;
    struct hf_meter_sample sample;
    if (length < sizeof(sample))
        return 0;
    memcpy(&sample, data, sizeof(sample));
    sample.instance[sizeof(sample.instance) - 1] = '\0';
    meter->sample(meter->user, &sample);
    return sizeof(sample);
}

static int run(void *user, int fd)
{
    const struct hf_meter *meter = user;
    (void)fd;
    hf_meter_main(meter->public_address, meter->interval_ms);
}

static int start_process(struct hf_meter *meter)
{
    const struct hf_uv_child_options options = {.spec = {.run = run,
                                                         .user = meter,
                                                         .name = "hf:meter",
                                                         .fd = HF_CHILD_STREAM,
                                                         .flags = HF_CHILD_TIED},
                                                .output = take_sample,
                                                .done = process_ended};
    int rc = hf_uv_child_start(meter->loop, &options, &meter->child);
    for (unsigned t = 0; t < meter->count; t++)
        send_target(meter, &meter->targets[t]);
    return rc;
}

static void start_again(uv_timer_t *timer)
{
    if (start_process(timer->data) < 0)
        (void)uv_timer_start(timer, start_again, RESTART_MS, 0);
}

int hf_meter_new(uv_loop_t *loop, const char *public_address, uint32_t interval_ms,
                 hf_meter_sample_fn sample, void *user, struct hf_meter **ret)
{
    struct hf_meter *meter = calloc(1, sizeof(*meter));
    if (!meter)
        return -ENOMEM;
    meter->loop = loop;
    meter->interval_ms = interval_ms;
    meter->sample = sample;
    meter->user = user;
    (void)snprintf(meter->public_address, sizeof(meter->public_address), "%s", public_address);
    meter->restart = malloc(sizeof(*meter->restart));
    int rc = meter->restart ? 0 : -ENOMEM;
    if (!rc) {
        (void)uv_timer_init(loop, meter->restart);
        meter->restart->data = meter;
        rc = start_process(meter);
    }
    if (rc) {
        hf_meter_free(meter);
        return rc;
    }
    *ret = meter;
    return 0;
}

void hf_meter_free(struct hf_meter *meter)
{
    if (!meter)
        return;
    if (meter->restart)
        uv_close((uv_handle_t *)meter->restart, free_handle);
    hf_uv_child_kill(meter->child);
    hf_uv_child_close(meter->child, FREE_WAIT_MS);
    free(meter->targets);
    free(meter);
}

static struct hf_meter_target *find_target(struct hf_meter *meter, const char *instance)
{
    for (unsigned t = 0; t < meter->count; t++)
        if (strcmp(meter->targets[t].instance, instance) == 0)
            return &meter->targets[t];
    return NULL;
}

static struct hf_meter_target *add_target(struct hf_meter *meter)
{
    if (meter->count == meter->room) {
        unsigned room = meter->room ? 2 * meter->room : 16;
        struct hf_meter_target *more = realloc(meter->targets, room * sizeof(*more));
        if (!more)
            return NULL;
        meter->targets = more;
        meter->room = room;
    }
    return &meter->targets[meter->count++];
}

void hf_meter_set(struct hf_meter *meter, const char *instance, const char *address, bool here)
{
    struct hf_meter_target *target = find_target(meter, instance);
    if (!here) {
        if (!target)
            return;
        target->here = false;
        send_target(meter, target);
        *target = meter->targets[--meter->count];
        return;
    }
    if (target && strcmp(target->address, address) == 0)
        return;
    if (!target)
        target = add_target(meter);
    if (!target)
        return; /* out of memory: tried again with the next call */
    memset(target, 0, sizeof(*target));
    (void)snprintf(target->instance, sizeof(target->instance), "%s", instance);
    (void)snprintf(target->address, sizeof(target->address), "%s", address);
    target->here = true;
    send_target(meter, target);
}
