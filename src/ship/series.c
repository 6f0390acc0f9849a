/* series.c - a member's part in the checks of a rolling upgrade. It changes nothing. */
#include "ship/series.h"

#include <stdlib.h>

#include "base/cut.h"
#include "driver/engines/kind.h"

static void describe(const struct hf_ship *ship, const json_t *asked, struct hf_driver_request *ret)
{
    const json_t *order = ship->order;
    struct hf_driver_engine *engine = &ret->engine;
    ret->op = HF_OP_ENGINE_RECHECK;
    engine->copied = true;
    engine->port = (uint16_t)hf_json_int(order, "port");
    hf_cut(ret->instance, sizeof(ret->instance), "%s", hf_json_text(order, "serves"));
    hf_cut(engine->type, sizeof(engine->type), "%s", hf_json_text(order, "type"));
    hf_cut(engine->user, sizeof(engine->user), "%s", ship->user);
    hf_cut(engine->data, sizeof(engine->data), "%s", ship->data);
    hf_cut(engine->settings, sizeof(engine->settings), "%s", hf_json_text(order, "own_settings"));
    hf_cut(engine->bindir, sizeof(engine->bindir), "%s",
           hf_json_text(json_object_get(asked, "bindir") ? asked : order, "bindir"));
}

int hf_job_series(struct hf_ship *ship, json_t *ret)
{
    const json_t *asked = json_object_get(ship->order, "request");
    const char *wanted = hf_json_text(asked, "series");
    const struct hf_engine_driver *driver =
        hf_engine_driver_find(hf_json_text(ship->order, "type"));
    char running[32] = "";
    if (!driver || !driver->series)
        return hf_ship_fail(ship, "this engine has no rolling upgrade");
    struct hf_driver_request *request = calloc(1, sizeof(*request));
    if (!request)
        return hf_ship_fail(ship, "out of memory");
    describe(ship, asked, request);
    int r = driver->series(request, running, sizeof(running), &ship->error);
    if (r == 0 && wanted[0])
        r = driver->check_series(request, running, wanted, &ship->error);
    hf_ship_set_text(ret, "running", running);
    free(request);
    return r;
}
