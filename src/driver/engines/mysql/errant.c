/*
 * errant.c - transactions that a replica has logged itself.
 *
 * They have the server's UUID, like those from its time as a primary. A file records how many of
 * those it had when it became a replica, so that later ones count in no election.
 * super_read_only still allows FLUSH, which changes no rows. If such a GTID stayed, every other
 * member would need it after a promotion, long after its binary log was purged. It is therefore
 * removed, which empties the replica's binary log.
 * Failure mode: that is interrupted -> a second file has the set to restore.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define OWN_FILE "holdfast.gtids.own"
#define HARMLESS_FILE "holdfast.gtids.harmless" /* the last errant GTID that was examined */
#define PENDING_FILE "holdfast.gtids.pending"
#define ASK_MS 30000U

static uint64_t read_count(const struct hf_driver_request *request, const char *file,
                           const char *uuid)
{
    char text[80];
    size_t length = strlen(uuid);
    if (hf_server_read_file(request->engine.user, request->engine.data, file, text, sizeof(text)) <
            0 ||
        strncmp(text, uuid, length) != 0)
        return UINT64_MAX;
    return strtoull(text + length, NULL, 10);
}

static bool write_count(const struct hf_driver_request *request, const char *file,
                        const struct hf_mysql_sets *sets)
{
    struct hf_ship_path text =
        hf_ship_path("%s %" PRIu64 "\n", sets->uuid, hf_mysql_count(sets->executed, sets->uuid));
    return hf_copy_data_write(request, file, text.text) == 0;
}

uint64_t hf_mysql_own_count(const struct hf_driver_request *request, const char *uuid)
{
    return read_count(request, OWN_FILE, uuid);
}

bool hf_mysql_record_own(const struct hf_driver_request *request, const struct hf_mysql_sets *sets)
{
    return write_count(request, OWN_FILE, sets);
}

void hf_mysql_forget_own(const struct hf_driver_request *request)
{
    (void)hf_copy_data_remove(request, HARMLESS_FILE);
    (void)hf_copy_data_remove(request, OWN_FILE);
}

struct tally {
    const struct hf_mysql_sets *sets;
    uint64_t known, found, harmless;
};

static void count(void *argument, const struct hf_mysql_transaction *one)
{
    struct tally *tally = argument;
    if (one->gtid.number <= tally->known || strcmp(one->gtid.uuid, tally->sets->uuid) != 0)
        return;
    tally->found++;
    tally->harmless += hf_mariadb_is_harmless(one->statement);
}

bool hf_mysql_errant_is_harmless(const struct hf_driver_request *request,
                                 const struct hf_mysql_sets *sets)
{
    struct tally tally = {.sets = sets, .known = read_count(request, HARMLESS_FILE, sets->uuid)};
    uint64_t last = hf_mysql_count(sets->executed, sets->uuid);
    if (tally.known > last || tally.known < sets->own)
        tally.known = sets->own;
    uint64_t errant = last - tally.known;
    if (!errant)
        return true;
    json_auto_t *logs = hf_mariadb_list_logs(request);
    for (size_t n = json_array_size(logs); n && tally.found < errant; n--)
        (void)hf_mysql_scan(request->engine.user, json_string_value(json_array_get(logs, n - 1)),
                            count, &tally);
    if (tally.found < errant || tally.harmless != tally.found)
        return false;
    (void)write_count(request, HARMLESS_FILE, sets);
    return true;
}

bool hf_mysql_errant_is_logged(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    if (!hf_mariadb_do(own, request, "SELECT @@server_uuid", until_ms))
        return false;
    struct hf_ship_path query =
        hf_ship_path("SELECT GTID_SUBSET('%.36s:%" PRIu64 "', @@global.gtid_purged)", own->value,
                     hf_mysql_own_count(request, own->value) + 1);
    return hf_mariadb_do(own, request, query.text, until_ms) && own->value[0] == '0';
}

bool hf_mysql_finish_drop(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP set;
    struct hf_strbuf HF_STRBUF_CLEANUP restore;
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    hf_strbuf_init(&set);
    hf_strbuf_init(&restore);
    if (hf_copy_data_read(request, PENDING_FILE, &set) < 0)
        return true;
    hf_strbuf_add(&restore, "SET GLOBAL gtid_purged = ");
    hf_mariadb_quote(set.data, &restore);
    if (!hf_strbuf_ok(&restore) || !hf_mariadb_do(own, request, "DO 0", until_ms))
        return false;
    bool renamed = strstr(hf_dialect_log_status(own->client), "BINARY") != NULL;
    if (!hf_mariadb_do(own, request, renamed ? "RESET BINARY LOGS AND GTIDS" : "RESET MASTER",
                       until_ms) ||
        !hf_mariadb_do(own, request, restore.data, until_ms) ||
        !hf_mariadb_do(own, request, "FLUSH LOCAL ENGINE LOGS", until_ms))
        return false;
    hf_cut(own->text, sizeof(own->text), "the data directory is not writable");
    return hf_copy_data_remove(request, HARMLESS_FILE) == 0 &&
           hf_copy_data_remove(request, PENDING_FILE) == 0;
}

static bool record_pending(struct hf_mariadb *own, const struct hf_driver_request *request,
                           const struct hf_mysql_sets *sets)
{
    struct hf_strbuf HF_STRBUF_CLEANUP kept;
    struct hf_ship_path query = hf_ship_path(
        "SELECT GTID_SUBTRACT(@@global.gtid_executed, '%.36s:%" PRIu64 "-%" PRIu64 "')", sets->uuid,
        sets->own + 1, hf_mysql_count(sets->executed, sets->uuid));
    hf_strbuf_init(&kept);
    if (!hf_mariadb_read(own, request, query.text, hf_monotonic_ms() + ASK_MS, &kept))
        return false;
    hf_cut(own->text, sizeof(own->text), "the data directory is not writable");
    return hf_copy_data_write(request, PENDING_FILE, kept.data) == 0;
}

/* The applier stops first, so that the set cannot change. */
bool hf_mysql_drop_errant(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    struct hf_mysql_sets sets;
    if (!hf_mariadb_do(own, request, "STOP REPLICA SQL_THREAD", hf_monotonic_ms() + ASK_MS))
        return false;
    bool done = hf_mysql_read_sets(own, request, &sets);
    if (done && hf_mysql_count(sets.executed, sets.uuid) > sets.own &&
        hf_mysql_errant_is_harmless(request, &sets))
        done = record_pending(own, request, &sets) && hf_mysql_finish_drop(own, request);
    hf_strbuf_release(&sets.cells);
    return done;
}
