/*
 * lacks.c - what the instances that this node may own would need here, and do not find.
 *
 * Every few seconds, from the kernel's own files and the programs' places: no disk is touched, so
 * nothing can hang; what might, workers have looked at (uses.c, looks.c). The core hears of each
 * change and tells all nodes (core/lacks.c); `status` warns of it while nothing has failed yet.
 * While a computer boots its disks may come after this daemon: only what is missing at several
 * looks is missing; a disk that was there and has gone, and what is back, count at once. Of what
 * runs here the core hears whether it would start again, from the looks of examined.c.
 */
#include <string.h>

#include "core/hash.h"
#include "core/node_set.h"
#include "daemon/daemon.h"
#include "daemon/examined.h"
#include "daemon/notes.h"
#include "driver/disk/disk.h"
#include "driver/disk/mark.h"
#include "driver/engines/kind.h"

#define EVERY_TICKS 5u /* while nothing is missing; else each second */
#define LOOKS 10u
#define AT_ONCE (HF_LACKS_OTHER | HF_LACKS_REST) /* these bar no node, and need not be sure */
#define FAILED_S 600u /* so long a start that failed here is expected to fail again */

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

/* That is no disk that is late. */
static bool is_pathless(const struct hf_daemon *daemon, uint16_t i)
{
    const struct hf_instance_spec *instance = &hf_core_state(daemon->core)->spec.instances[i];
    for (unsigned d = 0; instance->name[0] && d < instance->disk_count; d++)
        if (hf_notes_pathless(daemon->notes, instance->disks[d].device))
            return true;
    return false;
}

static uint8_t lacking(struct hf_daemon *daemon, uint16_t i)
{
    const struct hf_spec *spec = &hf_core_state(daemon->core)->spec;
    const struct hf_instance_spec *instance = &spec->instances[i];
    uint8_t self = hf_core_self(daemon->core);
    bool seen = !is_pathless(daemon, i);
    if (!instance->name[0] || !(hf_spec_possible(spec, instance) & hf_bit(self)))
        return 0;
    for (unsigned d = 0; d < instance->disk_count; d++)
        seen &= hf_disk_is_seen(instance->disks[d].device);
    bool there = seen;
    struct hf_driver_request request;
    const struct hf_action asked = {.step = HF_STEP_INSPECT, .instance = i};
    hf_daemon_request(daemon, &asked, &request);
    seen = seen && !is_another(daemon, i, &request);
    if (there)
        daemon->had_disks[i] = seen;
    if (!request.engine.version)
        request.engine.version = hf_notes_data_version(daemon->notes, i);
    const struct hf_engine_driver *engine = hf_engine_driver_find(request.engine.type);
    bool installed = !engine || !engine->is_installed || engine->is_installed(&request);
    return (uint8_t)((seen ? 0 : HF_LACKS_DISK) | (installed ? 0 : HF_LACKS_SERVER) |
                     hf_notes_disk_used(daemon->notes, i) |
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
    bool slip = hf_examined_slip(hf_notes_examined(daemon->notes), i).text[0];
    uint8_t what = !looked || slip ? HF_LACKS_RESTART : 0;
    if (what != daemon->lacks[i] && (!looked || runs_here(daemon, i)))
        tell(daemon, i, what);
}

/* Whether it is to be told. */
static bool is_sure(struct hf_daemon *daemon, uint16_t i, uint8_t what)
{
    if (what == daemon->lacks[i] || !(what & ~HF_LACKS_OTHER)) {
        daemon->lacks_looks[i] = 0;
        return what != daemon->lacks[i];
    }
    return ++daemon->lacks_looks[i] >= LOOKS;
}

/* ---- A start that failed ---- */

void hf_lacks_replied(struct hf_daemon *daemon, uint16_t i, const struct hf_driver_reply *reply)
{
    struct hf_failed_start *failed = &daemon->failed_starts[i];
    bool of_start = reply->op == HF_OP_ACQUIRE || reply->op == HF_OP_MOUNT ||
                    reply->op == HF_OP_ADDRESS_UP || reply->op == HF_OP_ENGINE_START;
    daemon->lacks_any |= reply->op == HF_OP_HEARTBEAT_WATCH && reply->status == HF_DRV_IO;
    if (!of_start || reply->status == HF_DRV_OK || reply->status == HF_DRV_NEWER)
        return;
    failed->spec = hf_hash_instance_spec(hf_core_state(daemon->core), i);
    failed->left_s = FAILED_S;
}

/* What starts on no node says nothing of this one. missing: what it is seen to lack. */
static void follow_failed(struct hf_daemon *daemon, uint16_t i, uint8_t missing)
{
    const struct hf_state *state = hf_core_state(daemon->core);
    const struct hf_instance_state *now = &state->instances[i];
    struct hf_failed_start *failed = &daemon->failed_starts[i];
    if (!failed->left_s)
        return;
    bool here = now->owner == hf_core_self(daemon->core), online = now->phase == HF_ONLINE;
    bool nowhere = !failed->counts && (now->phase == HF_STRANDED || now->phase == HF_FAILED);
    bool mended = here ? online : failed->explained && !missing;
    failed->counts |= online;
    failed->explained = missing != 0;
    if (--failed->left_s == 0 || nowhere || mended ||
        failed->spec != hf_hash_instance_spec(state, i))
        *failed = (struct hf_failed_start){0};
}

void hf_lacks_forgive(struct hf_daemon *daemon, uint16_t i)
{
    daemon->failed_starts[i] = (struct hf_failed_start){0};
    if (daemon->lacks[i] & HF_LACKS_OTHER && !hf_notes_unfit(daemon->notes, i))
        tell(daemon, i, daemon->lacks[i] & (uint8_t)~HF_LACKS_OTHER);
}

/* ---- Each second ---- */

/* An unfit node is so while it tries: else the core would hear of a mend, and try again at once. */
static void follow(struct hf_daemon *daemon, uint16_t i)
{
    bool runs = runs_here(daemon, i),
         online = hf_core_state(daemon->core)->instances[i].phase == HF_ONLINE;
    uint8_t missing = runs ? 0 : lacking(daemon, i), told = daemon->lacks[i];
    follow_failed(daemon, i, missing);
    uint8_t what =
        (uint8_t)(runs ? told & (HF_LACKS_RESTART | (online ? 0 : HF_LACKS_OTHER))
                       : missing | (daemon->failed_starts[i].counts ? HF_LACKS_OTHER : 0));
    daemon->lacks_any |= !runs && what != 0;
    uint8_t at_once =
        AT_ONCE | (daemon->had_disks[i] || is_pathless(daemon, i) ? HF_LACKS_DISK : 0);
    if (is_sure(daemon, i, what))
        tell(daemon, i, what);
    else if (what & ~told & at_once)
        tell(daemon, i, told | (what & at_once));
}

void hf_lacks_follow(struct hf_daemon *daemon)
{
    const struct hf_state *state = hf_core_state(daemon->core);
    bool all = daemon->lacks_any || daemon->lacks_ticks++ % EVERY_TICKS == 0;
    daemon->lacks_any = false;
    if (daemon->had_version != state->config_version) /* it may name disks that are yet to come */
        memset(daemon->had_disks, 0, sizeof(daemon->had_disks));
    daemon->had_version = state->config_version;
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (all || daemon->failed_starts[i].left_s || hf_notes_unfit(daemon->notes, i) ||
            hf_notes_disk_used(daemon->notes, i) || is_pathless(daemon, i))
            follow(daemon, i);
}
