/*
 * copy_evidence.c - notices that a server was started outside Holdfast.
 *
 * Such a server may write no binary log. However, every server creates multi-master.info, keeps it
 * open, and leaves it behind. Holdfast renames that file after each of its own starts and renames
 * it back before the next one. If both names exist by then, another server has run in between.
 */
#include <string.h>
#include <sys/stat.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"

#define CREATED "multi-master.info"
#define RENAMED "holdfast." CREATED

void hf_mariadb_watch_starts(const struct hf_driver_request *request)
{
    if (request->copy.role != HF_COPY_NONE && !hf_mariadb_has_file(&request->engine, RENAMED))
        (void)hf_copy_data_rename(request, CREATED, RENAMED);
}

void hf_mariadb_unwatch_starts(const struct hf_driver_request *request)
{
    (void)hf_copy_data_rename(request, RENAMED, CREATED);
}

bool hf_mariadb_ran_unlogged(const struct hf_driver_request *request)
{
    return strcmp(hf_unmanaged_read(request).cause, HF_UNMANAGED_UNLOGGED) == 0;
}

static bool has_logged_since(const struct hf_driver_request *request, struct timespec since)
{
    json_auto_t *logs = hf_mariadb_list_logs(request);
    const char *newest = json_string_value(json_array_get(logs, json_array_size(logs) - 1));
    struct stat log;
    if (!newest || hf_theirs_stat(request->engine.user, newest, &log) < 0)
        return false;
    return log.st_mtim.tv_sec == since.tv_sec ? log.st_mtim.tv_nsec >= since.tv_nsec
                                              : log.st_mtim.tv_sec > since.tv_sec;
}

const char *hf_mariadb_unmanaged_cause(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct stat created;
    if (!hf_mariadb_has_file(engine, RENAMED) || hf_mariadb_ran_unlogged(request) ||
        hf_theirs_stat(engine->user, hf_ship_path("%s/" CREATED, engine->data).text, &created) < 0)
        return NULL;
    return has_logged_since(request, created.st_mtim) ? HF_UNMANAGED_STARTED
                                                      : HF_UNMANAGED_UNLOGGED;
}
