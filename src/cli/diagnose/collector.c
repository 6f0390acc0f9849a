/* collector.c - with logging_collector, PostgreSQL logs to a file of its own choice. */
#include <fcntl.h>
#include <stdio.h>

#include "base/theirs.h"
#include "cli/diagnose/diagnose.h"
#include "config/config.h"
#include "driver/engines/postgresql/postgresql.h"

int hf_logs_open_collector(const struct hf_engine_spec *engine)
{
    struct hf_driver_engine server = {0};
    struct hf_postgresql_collected file;
    (void)snprintf(server.user, sizeof(server.user), "%s", hf_config_engine_user(engine));
    (void)snprintf(server.data, sizeof(server.data), "%s", engine->data);
    hf_postgresql_find_collected(&server, &file);
    return file.path[0] ? hf_theirs_open(server.user, file.path, O_RDONLY | O_NOFOLLOW, 0) : -1;
}
