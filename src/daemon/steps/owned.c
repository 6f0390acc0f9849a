/*
 * owned.c - tells the drivers which disks each instance has where, by the cluster's state: they
 * leave those of the others alone (driver/disk/owned.h).
 */
#include "daemon/steps/owned.h"

#include <stdio.h>
#include <string.h>

#include "driver/disk/owned.h"

_Static_assert(HF_INSTANCES_MAX <= HF_OWNED_MAX, "each has a slot");
_Static_assert(HF_DISKS_MAX <= HF_DRIVER_DISKS_MAX, "all of them go along");

static void fill(const struct hf_state *state, uint16_t i, struct hf_owned *ret)
{
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    const struct hf_instance_state *now = &state->instances[i];
    memset(ret, 0, sizeof(*ret));
    (void)snprintf(ret->instance, sizeof(ret->instance), "%s", spec->name);
    if (!spec->name[0] || now->owner >= HF_NODES_MAX)
        return;
    ret->node = (uint16_t)(now->owner + 1);
    ret->begun = now->phase != HF_ACQUIRING;
    ret->generation = now->generation;
    ret->since_ms = now->since_ms;
    (void)snprintf(ret->where, sizeof(ret->where), "%s", state->spec.nodes[now->owner].name);
    for (unsigned d = 0; d < spec->disk_count; d++)
        (void)snprintf(ret->devices[d], sizeof(ret->devices[d]), "%s", spec->disks[d].device);
}

void hf_daemon_tell_owned(const struct hf_state *state)
{
    static uint64_t told; /* hash of the state that the drivers know */
    struct hf_owned owned;
    if (told == state->hash)
        return;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        fill(state, i, &owned);
        hf_owned_tell(i, &owned);
    }
    told = state->hash;
}
