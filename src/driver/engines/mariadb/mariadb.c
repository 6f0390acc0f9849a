/* What MariaDB and MySQL can be asked. */
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/server/copy_previous.h"

#include <errno.h>

#include "driver/engines/kind.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/exposure.h"
#include "driver/engines/mariadb/replication/observer.h"
#include "driver/engines/mariadb/settle.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mariadb/upgrade.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/copy_unmanaged.h"

static void watch(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    hf_mariadb_watch_starts(request); /* an older release may have started the server */
    if (request->copy.role == HF_COPY_PRIMARY)
        hf_unmanaged_lead(request, hf_mariadb_lead, send, user);
    else
        hf_mariadb_follow(request, send, user);
}

static void copies(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    hf_observer_run(request, &hf_mariadb_observer, watch, send, user);
}

static const char *promotion_obstacle(const struct hf_driver_request *request)
{
    if (hf_previous_is_pending(request))
        return NULL;
    if (hf_copy_data_look(request) == HF_FOUND_HALF)
        return "its rebuild is incomplete";
    if (!hf_mariadb_has_database(&request->engine) && errno == ENOENT)
        return "its data directory contains no database";
    return NULL;
}

#define SHARED                                                                                     \
    .start = hf_mariadb_start_member, .stop = hf_mariadb_stop, .probe = hf_mariadb_probe,          \
    .resize = hf_mariadb_resize, .reload = hf_mariadb_reload,                                      \
    .check_manual = hf_mariadb_check_manual,                                                       \
    .programs = (const char *const[]){"mariadbd", "mysqld", NULL}, .copies = copies,               \
    .promote = hf_mariadb_promote, .promotion_obstacle = promotion_obstacle,                       \
    .inspect = hf_server_inspect, .examine = hf_mariadb_examine, .connect = hf_mariadb_connect,    \
    .is_installed = hf_mariadb_is_installed, .shipper = &hf_mariadb_shipper,                       \
    .series = hf_mariadb_series, .check_series = hf_mariadb_check_series,                          \
    .settle = hf_mariadb_settle, .align = hf_mysqld_request_alignment,                             \
    .layout = &hf_mariadb_layout

const struct hf_engine_driver hf_mariadb_driver = {
    SHARED,
    .pace = hf_mariadb_pace,
    .remember = hf_mariadb_remember,
    .provisioner = &hf_mariadb_provisioner,
};

const struct hf_engine_driver hf_mysql_driver = {SHARED, .provisioner = &hf_mysql_provisioner};
