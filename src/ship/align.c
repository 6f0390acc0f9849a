/* align.c - a replica's part in `holdfast restart --align`. */
#include "driver/engines/kind.h"
#include "ship/jobs.h"

int hf_job_align(struct hf_ship *ship, json_t *ret)
{
    const struct hf_engine_driver *driver =
        hf_engine_driver_find(hf_json_text(ship->order, "type"));
    if (!driver || !driver->align)
        return 0;
    int r =
        driver->align(hf_json_text(ship->order, "serves"), ship->user,
                      hf_json_bool(json_object_get(ship->order, "request"), "force"), &ship->error);
    hf_ship_set_text(ret, "note", ship->error.text);
    return r;
}
