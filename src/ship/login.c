/* login.c - creates an application's database and login on the primary. */
#include "driver/engines/kind.h"
#include "driver/provision/provision.h"
#include "ship/jobs.h"

int hf_job_login(struct hf_ship *ship, json_t *ret)
{
    const json_t *request = json_object_get(ship->order, "request");
    const struct hf_engine_driver *driver =
        hf_engine_driver_find(hf_json_text(ship->order, "type"));
    const struct hf_application wanted = {.database = hf_json_text(request, "database"),
                                          .user = hf_json_text(request, "user"),
                                          .hash = hf_json_text(request, "hash")};
    if (!driver || !driver->provisioner || !driver->shipper)
        return hf_ship_fail(ship, "Holdfast cannot create a login for this engine type");
    int r = driver->shipper->connect(ship);
    return r < 0 ? r : driver->provisioner->add_login(ship, &wanted, ret);
}
