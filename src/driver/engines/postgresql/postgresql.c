/* What PostgreSQL can be asked. */
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/postgresql/exposure.h"
#include "driver/engines/server/copy_previous.h"

#include <errno.h>

#include "driver/engines/kind.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/replication/observer.h"
#include "driver/engines/postgresql/shipper.h"

static void watch(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    if (request->copy.role == HF_COPY_PRIMARY)
        hf_unmanaged_lead(request, hf_postgresql_lead, send, user);
    else
        hf_postgresql_follow(request, send, user);
}

static void copies(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    hf_observer_run(request, &hf_postgresql_observer, watch, send, user);
}

static const char *promotion_obstacle(const struct hf_driver_request *request)
{
    if (hf_previous_is_pending(request))
        return NULL;
    if (hf_copy_data_look(request) == HF_FOUND_HALF)
        return "its rebuild is incomplete";
    if (hf_postgresql_is_half_rewound(request))
        return "its rewind is incomplete";
    if (!hf_postgresql_has_file(&request->engine, "global/pg_control") && errno == ENOENT)
        return "its data directory contains no database";
    return NULL;
}

const struct hf_engine_driver hf_postgresql_driver = {
    .start = hf_postgresql_start,
    .stop = hf_postgresql_stop,
    .settle = hf_postgresql_settle,
    .probe = hf_postgresql_probe,
    .resize = hf_postgresql_resize,
    .reload = hf_postgresql_reload,
    .check_manual = hf_postgresql_check_manual,
    .programs = (const char *const[]){"postgres", "postmaster", NULL},
    .pace = hf_postgresql_pace,
    .remember = hf_postgresql_remember,
    .warm = hf_postgresql_warm,
    .copies = copies,
    .watch_site = hf_postgresql_watch_site,
    .promote = hf_postgresql_promote,
    .promotion_obstacle = promotion_obstacle,
    .inspect = hf_server_inspect,
    .examine = hf_postgresql_examine,
    .connect = hf_postgresql_connect,
    .together = hf_postgresql_together,
    .is_installed = hf_postgresql_is_installed,
    .data_version = hf_postgresql_data_version,
    .shipper = &hf_postgresql_shipper,
    .layout = &hf_postgresql_layout,
    .provisioner = &hf_postgresql_provisioner,
};
