/*
 * demand.c - what the instances of this node use: gathered by the minute, kept in the journal.
 *
 * Happy path: a process (driver/measure/meter.h) looks every five seconds at what runs here; the
 * looks of a minute go to the journal together (measure/measures.h), and the demand that follows
 * from all that was measured comes back, and is told to the core, as is what this computer has.
 * Failure modes: what cannot be measured is left out; a minute in which the daemon ends is lost;
 * the journal cannot keep it: that is told in the log, and the demand stays as it was known last.
 */
#include "daemon/modules/demand/demand.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "core/demand.h"
#include "daemon/journal/journal.h"
#include "daemon/module/system.h"
#include "daemon/words/json.h"
#include "driver/measure/meter.h"

#define LOOK_MS 5000u
#define MBIT_BYTES 125000u /* a second */

/* An instance that is being measured; name "" = none. */
struct hf_demand_told {
    char name[HF_NAME_MAX];
    char address[HF_ADDRESS_MAX];
};

struct hf_demand {
    struct hf_host *host;
    struct hf_meter *meter;

    struct hf_measure_minute *minutes[HF_INSTANCES_MAX]; /* being gathered; NULL = nothing */
    struct hf_demand_told told[HF_INSTANCES_MAX];
    struct hf_status_use uses[HF_INSTANCES_MAX]; /* by this node's own looks and journal */
    struct hf_status_machine machine;
    uint64_t told_capacity[HF_RESOURCES]; /* the core was told */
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

/* The minute that is being gathered; NULL when memory ran out. */
static struct hf_measure_minute *gathered(struct hf_host *host, uint16_t instance, const char *name)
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

static void note(struct hf_measure_minute *minute, enum hf_measure measure, bool known,
                 uint64_t value)
{
    if (known && minute->count[measure] < HF_MEASURE_SAMPLES)
        minute->samples[measure][minute->count[measure]++] = value;
}

/* The rates as the journal and people have them: by enum hf_measure. */
static void amounts_of(const struct hf_rates *rates, struct hf_status_used *ret)
{
    const struct {
        uint32_t figure;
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
        ret->known |= rates->known & by_measure[m].figure ? 1u << m : 0;
        ret->amount[m] = by_measure[m].amount;
    }
}

/* In the units of the core, rounded up. */
static uint64_t mib(uint64_t bytes)
{
    return (bytes + (UINT64_C(1) << 20) - 1) >> 20;
}

/* The core is told what this node has once that is known, and when it becomes another one. */
static void tell_capacity(struct hf_host *host, const struct hf_capacity *capacity)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    struct hf_event event = {.type = HF_EVENT_MEASURED};
    event.measured.instance = HF_INSTANCE_NONE;
    event.measured.amount[HF_CPU] = capacity->cpu_milli;
    event.measured.amount[HF_MEMORY] = capacity->memory_bytes >> 20;
    event.measured.amount[HF_NETWORK] = capacity->network_mbit;
    if (!memcmp(usage->told_capacity, event.measured.amount, sizeof(event.measured.amount)))
        return;
    memcpy(usage->told_capacity, event.measured.amount, sizeof(event.measured.amount));
    hf_host_submit(host, &event);
}

/* Of what runs here only: of the others their owners know more. */
static void tell_demand(struct hf_host *host, uint16_t i, const struct hf_measure_demand *demand)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    struct hf_event event = {.type = HF_EVENT_MEASURED};
    if (!usage->told[i].name[0] || !demand->known)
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
    tell_capacity(host, &sample->capacity);
    struct hf_status_machine *machine = &usage->machine;
    amounts_of(&sample->rates, &machine->used);
    machine->has.cpu_milli = sample->capacity.cpu_milli;
    machine->has.memory_bytes = sample->capacity.memory_bytes;
    machine->has.network_bytes_s = sample->capacity.network_mbit * MBIT_BYTES;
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
    /* One that was on its way when the instance left is of no more use. */
    if (i == HF_INSTANCE_NONE || strcmp(usage->told[i].name, sample->instance) != 0)
        return;
    struct hf_status_used *used = &usage->uses[i].used;
    struct hf_measure_minute *minute = gathered(host, i, sample->instance);
    amounts_of(&sample->rates, used);
    for (unsigned m = 0; minute && m < HF_MEASURES; m++)
        note(minute, (enum hf_measure)m, used->known >> m & 1, used->amount[m]);
}

void hf_demand_known(void *user, const struct hf_measure_demand *demand)
{
    struct hf_host *host = user;
    struct hf_demand *usage = HF_STATE(host, demand);
    uint16_t i = hf_spec_find_instance(&hf_core_state(host->core)->spec, demand->instance);
    if (i == HF_INSTANCE_NONE)
        return;
    usage->uses[i].measured = *demand;
    tell_demand(host, i, demand);
}

static int on_open(struct hf_host *host)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    struct hf_error error = {""};
    if (hf_journal_load_demands(host->state_dir, hf_wall_ms() / 1000, hf_demand_known, host,
                                &error) < 0)
        hf_log("%s; resource usage will be available once an instance has run on this node for a "
               "minute",
               error.text);
    return hf_meter_new(hf_host_loop(host), host->node.public_address, LOOK_MS, take_sample, host,
                        &usage->meter);
}

static void follow(struct hf_host *host, uint16_t i)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    const struct hf_instance_spec *spec = &hf_core_state(host->core)->spec.instances[i];
    struct hf_demand_told *told = &usage->told[i];
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    const char *address = hf_family_address(hf_core_state(host->core), i);
    bool runs = spec->name[0] && here.engine_up;
    bool same = runs && strcmp(told->name, spec->name) == 0 && strcmp(told->address, address) == 0;
    if (same || (!runs && !told->name[0]))
        return;
    if (told->name[0])
        hf_meter_set(usage->meter, told->name, told->address, false);
    memset(told, 0, sizeof(*told));
    usage->uses[i].used = (struct hf_status_used){.at_ms = 0};
    if (!runs) {
        flush(host, i);
        return;
    }
    memcpy(told->name, spec->name, sizeof(told->name));
    (void)snprintf(told->address, sizeof(told->address), "%s", address);
    hf_meter_set(usage->meter, told->name, told->address, true);
}

static void on_tick(struct hf_host *host)
{
    struct hf_demand *usage = HF_STATE(host, demand);
    for (uint16_t i = 0; usage->meter && i < hf_core_state(host->core)->instance_end; i++)
        follow(host, i);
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
