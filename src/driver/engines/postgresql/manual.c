/* manual.c - checks a PostgreSQL server in maintenance mode. `pg_ctl restart` reuses Holdfast's
 * options from postmaster.opts, so that server can be kept. `pg_ctl start` does not. */
#include "driver/engines/server/manual.h"

#include <string.h>

#include "base/cut.h"
#include "driver/engines/postgresql/postgresql.h"

void hf_postgresql_check_manual(const struct hf_driver_request *request,
                                struct hf_driver_reply *reply)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_server_command running;
    char directory[HF_DRIVER_PATH_MAX];
    if (!hf_manual_was_captured(request->instance) ||
        !hf_server_running_command(reply->inspect.engine_pid, &running) ||
        hf_server_directory(request->instance, directory, sizeof(directory)) < 0)
        return;
    const char *sockets = hf_server_argument(&running, "unix_socket_directories=");
    reply->inspect.needs_restart = !sockets || strcmp(sockets, directory) != 0;
    if (reply->inspect.needs_restart)
        hf_cut(reply->text, sizeof(reply->text),
               "the server was started without Holdfast's options and will be restarted when "
               "maintenance ends%s%s",
               engine->copied ? "; replication is not managed" : "",
               engine->ship[0] ? "; WAL is not archived, so take a new backup afterwards" : "");
}
