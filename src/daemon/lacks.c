/*
 * lacks.c - what the instances that this node may own would need here, and do not find.
 *
 * Every few seconds, from the kernel's own files and the programs' places: no disk is touched, so
 * nothing can hang; what might, workers have looked at (uses.c, looks.c). The core hears of each
 * change and tells all nodes (core/lacks.c); `status` warns of it while nothing has failed yet.
 * While a computer boots its disks may come after this daemon: only what is missing at several
 * looks is missing; what is back counts at once. Of what runs here the core hears whether it would
 * start again, from the looks of examined.c.
 */
#include "core/node_set.h"
#include "daemon/daemon.h"
#include "daemon/examined.h"
#include "daemon/notes.h"
#include "driver/disk/disk.h"
#include "driver/disk/mark.h"
#include "driver/engines/kind.h"

#define EVERY_TICKS 5u /* while nothing is missing; else each second */
#define LOOKS 10u

static bool runs_here(const struct hf_daemon *daemon, uint16_t i)
{
    struct hf_local_view view;
    hf_core_local_view(daemon->core, i, &view);
    return view.acquired || view.mounted || view.engine_up;
}

/* As the name is another one on the node that runs it. */
static bool is_another(const struct hf_daemon *daemon, uint16_t i,
                       struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    hf_strbuf_init(&found);
    hf_notes_needs(daemon->notes, i, request->needs, sizeof(request->needs));
    hf_mark_compare(request, &found);
    return found.length > 0;
}

static uint8_t lacking(const struct hf_daemon *daemon, uint16_t i)
{
    const struct hf_spec *spec = &hf_core_state(daemon->core)->spec;
    const struct hf_instance_spec *instance = &spec->instances[i];
    uint8_t self = hf_core_self(daemon->core);
    bool seen = true;
    if (!instance->name[0] || !(hf_spec_possible(spec, instance) & hf_bit(self)))
        return 0;
    for (unsigned d = 0; d < instance->disk_count; d++)
        seen &= hf_disk_is_seen(instance->disks[d].device);
    struct hf_driver_request request;
    const struct hf_action asked = {.step = HF_STEP_INSPECT, .instance = i};
    hf_daemon_request(daemon, &asked, &request);
    seen = seen && !is_another(daemon, i, &request);
    if (!request.engine.version)
        request.engine.version = hf_notes_data_version(daemon->notes, i);
    const struct hf_engine_driver *engine = hf_engine_driver_find(request.engine.type);
    bool used = hf_notes_disk_used(daemon->notes, i);
    bool installed = !engine || !engine->is_installed || engine->is_installed(&request);
    return (uint8_t)((seen ? 0 : HF_LACKS_DISK) | (installed ? 0 : HF_LACKS_SERVER) |
                     (used ? HF_LACKS_FREE : 0) |
                     (hf_notes_unfit(daemon->notes, i) ? HF_LACKS_OTHER : 0));
}

static void tell(struct hf_daemon *daemon, uint16_t i, uint8_t what)
{
    struct hf_event event = {.type = HF_EVENT_LACKS, .lacks = {i, what}};
    daemon->lacks[i] = what;
    daemon->lacks_looks[i] = 0;
    hf_daemon_step(daemon, &event);
}

void hf_lacks_restarts(struct hf_daemon *daemon, uint16_t i, bool looked)
{
    bool slip = hf_examined_slip(hf_notes_examined(daemon->notes), i)[0];
    uint8_t what = !looked || slip ? HF_LACKS_RESTART : 0;
    if (what != daemon->lacks[i] && (!looked || runs_here(daemon, i)))
        tell(daemon, i, what);
}

/* Whether it is to be told. */
static bool is_sure(struct hf_daemon *daemon, uint16_t i, uint8_t what)
{
    if (what == daemon->lacks[i] || !what) {
        daemon->lacks_looks[i] = 0;
        return what != daemon->lacks[i];
    }
    return ++daemon->lacks_looks[i] >= LOOKS;
}

void hf_lacks_follow(struct hf_daemon *daemon)
{
    const struct hf_state *state = hf_core_state(daemon->core);
    if (!daemon->lacks_any && daemon->lacks_ticks++ % EVERY_TICKS)
        return;
    daemon->lacks_any = false;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        bool runs = runs_here(daemon, i);
        uint8_t what = runs ? daemon->lacks[i] & HF_LACKS_RESTART : lacking(daemon, i);
        daemon->lacks_any |= !runs && what != 0;
        if (is_sure(daemon, i, what))
            tell(daemon, i, what);
    }
}
