/*
 * copy_purge.c - binary logs of a member never fill its disk.
 *
 * Those that are there for the copy alone go when it has them; the one before the newest stays, for
 * what was sent may not have arrived. Any go when they endanger the disk: a copy that needed them
 * is made anew. A primary that ships its log removes none that is not shipped.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/server/copy.h"

#define ASK_MS 400u

struct logs {
    char newest[200];
    unsigned first;
    uint64_t bytes;
};

static void take_log(void *user, const char *column, const char *value)
{
    struct logs *logs = user;
    if (!strcmp(column, "File_size"))
        logs->bytes += strtoull(value, NULL, 10);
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

static unsigned first_to_stay(const struct hf_driver_request *request, const struct logs *logs,
                              bool needed)
{
    const struct hf_driver_engine *engine = &request->engine;
    unsigned newest = hf_mariadb_file_number(logs->newest), stays = 0;
    bool ships = engine->ship[0] && request->copy.role == HF_COPY_PRIMARY;
    if (hf_copy_keeps_too_much(request, engine->data, logs->bytes))
        stays = needed ? newest : newest - 1;
    else if (!needed && is_for_the_copy(request, logs->newest, ships))
        stays = newest - 1;
    if (!ships || !stays)
        return stays;
    json_auto_t *record =
        hf_ship_read(engine->user, hf_ship_path("%s/" HF_MARIADB_RECORD, engine->data).text);
    json_int_t next = hf_json_int(record, "next");
    return next < stays ? (unsigned)next : stays;
}

uint64_t hf_mariadb_purge(const struct hf_driver_request *request, bool needed)
{
    struct hf_mariadb own;
    struct logs logs = {0};
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    hf_mariadb_init(&own);
    own.each = take_log;
    own.user = &logs;
    bool listed = hf_mariadb_do(&own, request, "SHOW BINARY LOGS", until_ms) && logs.first &&
                  !strpbrk(logs.newest, "'\\");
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
