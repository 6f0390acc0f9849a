/*
 * copy_evidence.c - notices that a server was started outside Holdfast.
 *
 * Such a server may write no binary log. However, every server creates a certain file if it is
 * missing, and leaves it behind: multi-master.info in MariaDB, and auto.cnf in MySQL. Holdfast
 * renames that file after each of its own starts and renames it back before the next one. If both
 * names exist by then, another server has run in between.
 */
#include <string.h>
#include <sys/stat.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"

static struct hf_ship_path renamed(const struct hf_driver_request *request)
{
    return hf_ship_path("holdfast.%s", hf_dialect(request)->created_file);
}

void hf_mariadb_watch_starts(const struct hf_driver_request *request)
{
    if (request->copy.role != HF_COPY_NONE &&
        !hf_mariadb_has_file(&request->engine, renamed(request).text))
        (void)hf_copy_data_rename(request, hf_dialect(request)->created_file,
                                  renamed(request).text);
}

void hf_mariadb_unwatch_starts(const struct hf_driver_request *request)
{
    (void)hf_copy_data_rename(request, renamed(request).text, hf_dialect(request)->created_file);
    if (hf_mariadb_has_file(&request->engine, HF_MARIADB_STOPPED))
        (void)hf_copy_data_remove(request, HF_MARIADB_STOPPED);
}

bool hf_mariadb_is_incomparable(const struct hf_driver_request *request)
{
    struct hf_unmanaged record = hf_unmanaged_read(request);
    return strcmp(record.cause, HF_UNMANAGED_UNLOGGED) == 0 ||
           strcmp(record.cause, HF_DRIFT_CONFLICTS) == 0 ||
           strcmp(record.cause, HF_DRIFT_PRIMARY_SKIPPED) == 0;
}

bool hf_mariadb_has_logged(const struct hf_driver_request *request, const char *words)
{
    static const char ready[] = "ready for connections";
    char path[HF_DRIVER_PATH_MAX];
    char text[HF_SERVER_LOG_MAX + 1];
    (void)hf_server_log(request->instance, request->engine.type, path, sizeof(path));
    text[hf_server_read_log(path, 0, text)] = '\0';
    const char *run = text;
    for (const char *at = strstr(text, ready); at; at = strstr(at + 1, ready))
        run = at;
    return strstr(run, words) != NULL;
}

/* Holdfast ends a primary's stream before it stops the server. */
uint64_t hf_mariadb_note_shutdown(const struct hf_driver_request *request)
{
    bool is_mariadb = hf_dialect(request) == &hf_mariadb_dialect;
    if (!request->copy.awaited ||
        !hf_mariadb_has_logged(request, is_mariadb ? "Normal shutdown" : "Received SHUTDOWN"))
        return 0;
    if (!hf_unmanaged_read(request).cause[0])
        (void)hf_unmanaged_record(request, HF_UNMANAGED_SHUT_DOWN, &(struct hf_error){0});
    return HF_SAID_SHUTS_DOWN;
}

bool hf_mariadb_changed_since(const char *user, const char *path, struct timespec since)
{
    struct stat file;
    if (!path || hf_theirs_stat(user, path, &file) < 0)
        return false;
    return file.st_mtim.tv_sec == since.tv_sec ? file.st_mtim.tv_nsec >= since.tv_nsec
                                               : file.st_mtim.tv_sec > since.tv_sec;
}

const char *hf_mariadb_judge_start(const struct hf_driver_request *request,
                                   const struct timespec *created)
{
    if (!created)
        return hf_copy_data_look(request) == HF_FOUND_OWN &&
                       !hf_mariadb_has_file(&request->engine, HF_MARIADB_STOPPED) &&
                       hf_mariadb_log_is_closed(request)
                   ? HF_UNMANAGED_SHUT_DOWN
                   : NULL;
    json_auto_t *logs = hf_mariadb_list_logs(request);
    const char *newest = json_string_value(json_array_get(logs, json_array_size(logs) - 1));
    return hf_mariadb_changed_since(request->engine.user, newest, *created) ? HF_UNMANAGED_STARTED
                                                                            : HF_UNMANAGED_UNLOGGED;
}

const char *hf_mariadb_unmanaged_cause(const struct hf_driver_request *request)
{
    const struct hf_mariadb_dialect *dialect = hf_dialect(request);
    const struct hf_driver_engine *engine = &request->engine;
    struct stat created;
    if (!hf_mariadb_has_file(engine, renamed(request).text) || hf_mariadb_is_incomparable(request))
        return NULL;
    bool ran = hf_theirs_stat(engine->user,
                              hf_ship_path("%s/%s", engine->data, dialect->created_file).text,
                              &created) == 0;
    return dialect->unmanaged_cause(request, ran ? &created.st_mtim : NULL);
}
