/*
 * demand.c - measures resource usage on this node and stores it in the journal.
 *
 * A process (driver/measure/meter.h) takes a sample every five seconds. The journal gets them by
 * the minute (measure/measures.h) and returns the computed demand, which goes to the core, as does
 * the host's capacity. Unavailable measurements are omitted, and a crash loses the current minute.
 * After a journal error, the last known demand remains.
 */
#include "daemon/modules/demand/demand.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "core/demand.h"
#include "daemon/journal/journal.h"
#include "daemon/module/system.h"
#include "daemon/status/copies.h"
#include "daemon/words/json.h"
#include "driver/measure/meter.h"

#define SAMPLE_MS 5000u
#define MBIT_BYTES 125000u /* bytes in a megabit */

/* An instance that is being measured; name "" = none. */
struct metered {
    char name[HF_NAME_MAX];
    char address[HF_ADDRESS_MAX];
};

struct hf_demand {
    struct hf_host *host;
    struct hf_meter *meter;
    struct hf_measure_minute *minutes[HF_INSTANCES_MAX]; /* current minute, or NULL */
    struct metered metered[HF_INSTANCES_MAX];
    struct hf_status_use uses[HF_INSTANCES_MAX]; /* from local samples and journal */
    struct hf_status_machine machine;
    uint64_t sent_capacity[HF_RESOURCES]; /* as last submitted to the core */
};

static uint64_t this_minute(void)
{
    return hf_wall_ms() / 60000 * 60;
}

static void flush(struct hf_host *host, uint16_t instance)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    struct hf_measure_minute *minute = usage->minutes[instance];
    if (!minute)
        return;
    usage->minutes[instance] = NULL;
    hf_journal_minute(hf_host_journal(host), minute);
    free(minute);
}

/* Returns NULL if out of memory. */
static struct hf_measure_minute *current_minute(struct hf_host *host, uint16_t instance,
                                                const char *name)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    struct hf_measure_minute **slot = &usage->minutes[instance];
    if (*slot && ((*slot)->start_s != this_minute() || strcmp((*slot)->instance, name) != 0))
        flush(host, instance);
    if (!*slot)
        *slot = calloc(1, sizeof(**slot));
    if (*slot && !(*slot)->instance[0]) {
        memcpy((*slot)->instance, name, sizeof((*slot)->instance));
        (*slot)->start_s = this_minute();
    }
    return *slot;
}

static void add_sample(struct hf_measure_minute *minute, enum hf_measure measure, bool known,
                       uint64_t value)
{
    if (known && minute->count[measure] < HF_MEASURE_SAMPLES)
        minute->samples[measure][minute->count[measure]++] = value;
}

/* Converts rates to an array indexed by enum hf_measure. */
static void amounts_of(const struct hf_rates *rates, struct hf_status_used *ret)
{
    const struct {
        uint32_t flag;
        uint64_t amount;
    } by_measure[HF_MEASURES] = {
        [HF_MEASURE_CPU] = {HF_USAGE_CPU, rates->cpu_milli},
        [HF_MEASURE_MEMORY] = {HF_USAGE_MEMORY, rates->memory_bytes},
        [HF_MEASURE_NETWORK] = {HF_USAGE_NETWORK, rates->network_bytes},
        [HF_MEASURE_IO] = {HF_USAGE_IO, rates->io_count},
        [HF_MEASURE_DISK_BYTES] = {HF_USAGE_IO, rates->io_bytes},
    };
    *ret = (struct hf_status_used){.at_ms = hf_wall_ms()};
    for (unsigned m = 0; m < HF_MEASURES; m++) {
        ret->known |= rates->known & by_measure[m].flag ? 1u << m : 0;
        ret->amount[m] = by_measure[m].amount;
    }
}

/* In the units of the core, rounded up. */
static uint64_t mib(uint64_t bytes)
{
    return (bytes + (UINT64_C(1) << 20) - 1) >> 20;
}

/* Submits this node's capacity to the core when it changes. */
static void submit_capacity(struct hf_host *host, const struct hf_capacity *capacity)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    struct hf_event event = {.type = HF_EVENT_MEASURED};
    event.measured.instance = HF_INSTANCE_NONE;
    event.measured.amount[HF_CPU] = capacity->cpu_milli;
    event.measured.amount[HF_MEMORY] = capacity->memory_bytes >> 20;
    event.measured.amount[HF_NETWORK] = capacity->network_mbit;
    if (!memcmp(usage->sent_capacity, event.measured.amount, sizeof(event.measured.amount)))
        return;
    memcpy(usage->sent_capacity, event.measured.amount, sizeof(event.measured.amount));
    hf_host_submit(host, &event);
}

/* Only for local instances: the owner has the best measurements. */
static void submit_demand(struct hf_host *host, uint16_t i, const struct hf_measure_demand *demand)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    struct hf_event event = {.type = HF_EVENT_MEASURED};
    if (!usage->metered[i].name[0] || !demand->known)
        return;
    event.measured.instance = i;
    event.measured.amount[HF_CPU] = demand->amount[HF_MEASURE_CPU];
    event.measured.amount[HF_MEMORY] = mib(demand->amount[HF_MEASURE_MEMORY]);
    event.measured.amount[HF_NETWORK] =
        (demand->amount[HF_MEASURE_NETWORK] + MBIT_BYTES - 1) / MBIT_BYTES;
    event.measured.amount[HF_IOPS] = demand->amount[HF_MEASURE_IO];
    hf_host_submit(host, &event);
}

static void take_machine(struct hf_host *host, const struct hf_meter_sample *sample)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    submit_capacity(host, &sample->capacity);
    struct hf_status_machine *machine = &usage->machine;
    amounts_of(&sample->rates, &machine->used);
    machine->has.cpu_milli = sample->capacity.cpu_milli;
    machine->has.memory_bytes = sample->capacity.memory_bytes;
    machine->has.network_bytes_s = sample->capacity.network_mbit * MBIT_BYTES;
}

static void add_larger(struct hf_measure_minute *minute, enum hf_measure measure, const json_t *lag,
                       const char *received, const char *applied)
{
    uint64_t a = hf_json_uint(lag, received), b = hf_json_uint(lag, applied);
    add_sample(minute, measure, b || json_is_integer(json_object_get(lag, received)),
               a > b ? a : b);
}

static void sample_lag(struct hf_host *host, uint16_t i, struct hf_measure_minute *minute)
{
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    json_auto_t *copy = hf_copies_json(&input, i);
    const json_t *lag = json_object_get(copy, "lag");
    add_larger(minute, HF_MEASURE_LAG_MS, lag, "ms", "apply_ms");
    add_larger(minute, HF_MEASURE_LAG_BYTES, lag, "bytes", "apply_bytes");
}

static void take_sample(void *user, const struct hf_meter_sample *sample)
{
    struct hf_host *host = user;
    struct hf_demand *usage = HF_STATE(host, demand);
    if (!sample->instance[0]) {
        take_machine(host, sample);
        return;
    }
    uint16_t i = hf_spec_find_instance(&hf_core_state(host->core)->spec, sample->instance);
    /* Drop a sample that arrives after the instance has left. */
    if (i == HF_INSTANCE_NONE || strcmp(usage->metered[i].name, sample->instance) != 0)
        return;
    struct hf_status_used *used = &usage->uses[i].used;
    struct hf_measure_minute *minute = current_minute(host, i, sample->instance);
    amounts_of(&sample->rates, used);
    for (unsigned m = 0; minute && m < HF_MEASURES; m++)
        add_sample(minute, (enum hf_measure)m, used->known >> m & 1, used->amount[m]);
    if (minute && hf_core_state(host->core)->instances[i].copy.role == HF_COPY_FOLLOWS)
        sample_lag(host, i, minute);
}

void hf_demand_known(void *user, const struct hf_measure_demand *demand)
{
    struct hf_host *host = user;
    struct hf_demand *usage = HF_STATE(host, demand);
    uint16_t i = hf_spec_find_instance(&hf_core_state(host->core)->spec, demand->instance);
    if (i == HF_INSTANCE_NONE)
        return;
    usage->uses[i].measured = *demand;
    submit_demand(host, i, demand);
}

static int on_open(struct hf_host *host)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    struct hf_error error = {""};
    if (hf_journal_load_demands(host->state_dir, hf_wall_ms() / 1000, hf_demand_known, host,
                                &error) < 0)
        hf_log_warning(
            "%s; resource usage will be available once an instance has run on this node for a "
            "minute",
            error.text);
    return hf_meter_new(hf_host_loop(host), host->node.public_address, SAMPLE_MS, take_sample, host,
                        &usage->meter);
}

static void update_meter(struct hf_host *host, uint16_t i)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    const struct hf_instance_spec *spec = &hf_core_state(host->core)->spec.instances[i];
    struct metered *metered = &usage->metered[i];
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    const char *address = hf_family_address(hf_core_state(host->core), i);
    bool runs = spec->name[0] && here.engine_up;
    bool same =
        runs && strcmp(metered->name, spec->name) == 0 && strcmp(metered->address, address) == 0;
    if (same || (!runs && !metered->name[0]))
        return;
    if (metered->name[0])
        hf_meter_set(usage->meter, metered->name, metered->address, false);
    memset(metered, 0, sizeof(*metered));
    usage->uses[i].used = (struct hf_status_used){.at_ms = 0};
    if (!runs) {
        flush(host, i);
        return;
    }
    memcpy(metered->name, spec->name, sizeof(metered->name));
    (void)snprintf(metered->address, sizeof(metered->address), "%s", address);
    hf_meter_set(usage->meter, metered->name, metered->address, true);
}

static void on_tick(struct hf_host *host)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    for (uint16_t i = 0; usage->meter && i < hf_core_state(host->core)->instance_end; i++)
        update_meter(host, i);
}

static void on_close(struct hf_host *host)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    hf_meter_free(usage->meter);
    usage->meter = NULL;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        flush(host, i);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    input->uses = usage->uses;
    input->machine = &usage->machine;
}

const struct hf_status_used *hf_demand_now(struct hf_host *host, uint16_t instance)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    return &usage->uses[instance].used;
}

const struct hf_module hf_demand_module = {
    .size = sizeof(struct hf_demand),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .describe = on_describe,
};
