/*
 * copy_purge.c - binary logs of a member never fill its disk.
 *
 * Logs that exist only for replication are removed once all members have them, except for the last
 * RECENT_BYTES, or after the server's expiry time if one is set. Any log is removed if it endangers
 * the disk; a replica that needed it is rebuilt. A primary that archives its logs removes only
 * archived ones, and its replicas keep theirs for a day in case they must supply them
 * (ship_join.c). Logs that were deleted by hand are replaced and removed from the index.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/server/copy.h"

#define ASK_MS 400u
#define RECENT_BYTES (UINT64_C(64) << 20)
#define RECENT_FILES 16u

struct logs {
    char newest[200];
    unsigned first;
    uint64_t bytes, sizes[RECENT_FILES]; /* by file number, modulo RECENT_FILES */
    uint64_t expiry_s;                   /* 0 = none */
    struct hf_ship_path stem;
};

static void take_log(void *user, const char *column, const char *value)
{
    struct logs *logs = user;
    if (!strcmp(column, "File_size")) {
        uint64_t size = strtoull(value, NULL, 10);
        logs->sizes[hf_mariadb_file_number(logs->newest) % RECENT_FILES] = size;
        logs->bytes += size;
    } else if (!strcmp(column, "expiry")) {
        logs->expiry_s = strtoull(value, NULL, 10);
    } else if (!strcmp(column, "stem")) {
        logs->stem = hf_ship_path("%s", value);
    }
    if (strcmp(column, "Log_name") != 0)
        return;
    (void)snprintf(logs->newest, sizeof(logs->newest), "%.199s", value);
    logs->first = logs->first ? logs->first : hf_mariadb_file_number(value);
}

/* A log that people have asked for is theirs, and one that is shipped its shipper's. */
static bool is_for_the_copy(const struct hf_driver_request *request, const char *name, bool ships)
{
    char value[8];
    return !ships && !strncmp(name, HF_MARIADB_BINLOG ".", strlen(HF_MARIADB_BINLOG ".")) &&
           !hf_mariadb_find_setting(request->engine.settings, "log_bin", value, sizeof(value)) &&
           !hf_mariadb_names_log(&request->engine);
}

/* The file before the newest always stays, because what was sent may not have arrived. */
static unsigned first_recent(const struct logs *logs, unsigned newest)
{
    unsigned n = newest - 1;
    uint64_t bytes = logs->sizes[n % RECENT_FILES];
    while (n > logs->first && newest - n < RECENT_FILES - 1 && bytes < RECENT_BYTES)
        bytes += logs->sizes[--n % RECENT_FILES];
    return n;
}

/* From 11.4 on, a server does not apply its expiry time unless a replica is connected. */
static unsigned first_unexpired(const char *user, const struct logs *logs, unsigned newest)
{
    struct stat file;
    unsigned n = logs->first;
    while (n + 1 < newest &&
           hf_theirs_stat(user, hf_ship_path("%s.%06u", logs->stem.text, n).text, &file) == 0 &&
           (uint64_t)file.st_mtime + logs->expiry_s < hf_wall_ms() / 1000)
        n++;
    return n;
}

static unsigned first_to_stay(const struct hf_driver_request *request, const struct logs *logs,
                              bool needed)
{
    const struct hf_driver_engine *engine = &request->engine;
    unsigned newest = hf_mariadb_file_number(logs->newest), stays = 0;
    bool ships = engine->ship[0] && request->copy.role == HF_COPY_PRIMARY;
    if (hf_copy_keeps_too_much(request, engine->data, logs->bytes))
        stays = (logs->first + newest + needed) / 2;
    else if (!needed && is_for_the_copy(request, logs->newest, ships))
        stays = logs->expiry_s ? first_unexpired(engine->user, logs, newest)
                               : first_recent(logs, newest);
    if (!ships || !stays)
        return stays;
    json_auto_t *record =
        hf_ship_read(engine->user, hf_ship_path("%s/" HF_MARIADB_RECORD, engine->data).text);
    json_int_t next = hf_json_int(record, "next");
    return next < stays ? (unsigned)next : stays;
}

bool hf_mariadb_logs_are_needed(const struct hf_driver_request *request, MYSQL *source)
{
    static const char query[] = "SELECT IF(IS_USED_LOCK(" HF_GATE_NEAR "), '', 'needed')";
    return hf_gate_applies(&request->copy) &&
           !(source && hf_mariadb_source_check(source, query, &(struct hf_error){0}));
}

uint64_t hf_mariadb_purge(const struct hf_driver_request *request, bool needed)
{
    static const char settings[] = "SELECT" HF_SQL_EXPIRY_S "AS expiry, @@log_bin_basename AS stem";
    struct hf_mariadb own;
    struct logs logs = {0};
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    hf_mariadb_init(&own);
    own.each = take_log;
    own.user = &logs;
    bool listed = hf_mariadb_do(&own, request, settings, until_ms) &&
                  hf_mariadb_do(&own, request, "SHOW BINARY LOGS", until_ms) && logs.first &&
                  !strpbrk(logs.newest, "'\\");
    if (!logs.expiry_s && request->engine.ship[0])
        logs.expiry_s = HF_MARIADB_KEEP_S;
    unsigned stays = listed ? first_to_stay(request, &logs, needed) : 0;
    if (stays > logs.first) {
        char statement[256];
        (void)snprintf(statement, sizeof(statement), "PURGE BINARY LOGS TO '%.*s.%06u'",
                       (int)(strrchr(logs.newest, '.') - logs.newest), logs.newest, stays);
        (void)hf_mariadb_do(&own, request, statement, until_ms);
    }
    hf_mariadb_close(&own);
    return logs.bytes;
}

static bool is_deleted(const struct hf_driver_request *request, const json_t *logs, size_t n)
{
    const char *path = json_string_value(json_array_get(logs, n));
    return path && hf_theirs_access(request->engine.user, path, F_OK) != 0 && errno == ENOENT;
}

/* The server keeps writing to a deleted log. A replica then cannot reconnect, and the server cannot
 * recover from a crash. */
void hf_mariadb_repair_logs(const struct hf_driver_request *request)
{
    struct hf_mariadb own;
    json_auto_t *logs = hf_mariadb_list_logs(request);
    size_t first = 0, count = json_array_size(logs);
    while (first < count && is_deleted(request, logs, first))
        first++;
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    hf_strbuf_init(&statement);
    if (is_deleted(request, logs, count - 1)) {
        hf_strbuf_add(&statement, "FLUSH LOCAL BINARY LOGS");
    } else if (first && first < count) {
        hf_strbuf_add(&statement, "PURGE BINARY LOGS TO ");
        hf_mariadb_quote(strrchr(json_string_value(json_array_get(logs, first)), '/') + 1,
                         &statement);
    }
    hf_mariadb_init(&own);
    if (statement.length && hf_strbuf_ok(&statement))
        (void)hf_mariadb_do(&own, request, statement.data, hf_monotonic_ms() + ASK_MS);
    hf_mariadb_close(&own);
}
