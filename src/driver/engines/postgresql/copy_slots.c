/*
 * copy_slots.c - a slot keeps log for a copy, and must never fill the disk for one that is dead.
 *
 * On a primary, only Holdfast's own slots are touched. One that keeps too much is dropped; its copy
 * finds that the log is gone when it is back, and is made anew. An invalidated slot is dropped too,
 * so that its replica can create it again. Failure modes: no answer - the next look.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/server/copy.h"

#define ASK_MS 200u

static const char question[] =
    "SELECT concat_ws(' ', slot_name, active::int, (wal_status = 'lost' IS TRUE)::int, "
    "greatest(0, CASE WHEN pg_is_in_recovery() THEN "
    "pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - restart_lsn)) FROM "
    "pg_replication_slots WHERE (slot_type = 'physical' AND slot_name ~ '^" HF_COPY_PREFIX
    "(site$|[0-9]+_)') OR (pg_is_in_recovery() AND NOT active)";

static void drop(struct hf_connection *connection, const char *name, bool active)
{
    char statement[256];
    (void)snprintf(statement, sizeof(statement),
                   "SELECT %s FROM pg_replication_slots WHERE slot_name = '%s'",
                   active ? "pg_terminate_backend(active_pid), pg_sleep(0.02), "
                            "pg_drop_replication_slot(slot_name)"
                          : "pg_drop_replication_slot(slot_name)",
                   name);
    if (connection->state == HF_CONNECTION_IDLE)
        (void)hf_connection_ask(connection, statement, hf_monotonic_ms() + 10 * ASK_MS);
}

static bool is_ours(const char *name)
{
    int end = 0;
    (void)sscanf(name, HF_COPY_PREFIX "%*[0-9]_%n", &end);
    return end > 0 || strcmp(name, HF_COPY_SITE) == 0;
}

/* Its place in hf_driver_copies.of; beyond that: nobody follows through it. */
static unsigned whose(const struct hf_driver_copy *copy, const char *name, bool site_follows)
{
    for (unsigned k = 0; k < copy->count && (copy->leads || copy->replicated); k++) {
        if ((k != copy->self || copy->replicated) && !strcmp(copy->members[k], name))
            return k;
    }
    return site_follows && !strcmp(name, HF_COPY_SITE) ? HF_SITE_INDEX(copy->replicated)
                                                       : HF_MEMBERS_MAX;
}

static void make_slot(struct hf_connection *own, const char *name, uint64_t until_ms)
{
    struct hf_ship_path statement =
        hf_ship_path("SELECT pg_create_physical_replication_slot('%s', true) WHERE NOT EXISTS "
                     "(SELECT FROM pg_get_replication_slots() WHERE slot_name = '%s')",
                     name, name);
    (void)hf_postgresql_own_ask(own, statement.text, until_ms);
}

static void make_missing_slot(const struct hf_driver_request *request, struct hf_connection *own,
                              const char *name, uint64_t until_ms)
{
    if (!hf_postgresql_has_file(&request->engine, hf_ship_path("pg_replslot/%s", name).text) &&
        (own->pg || hf_postgresql_own_session(request, own, until_ms)))
        make_slot(own, name, until_ms);
}

void hf_postgresql_make_slots(const struct hf_driver_request *request, struct hf_connection *own,
                              uint64_t until_ms)
{
    const struct hf_driver_copy *copy = &request->copy;
    for (unsigned k = 0; k < copy->count; k++) {
        if (copy->replicated ? k > 0 : k != copy->self)
            make_missing_slot(request, own, copy->members[k], until_ms);
    }
    if (copy->site[0] && !copy->standby)
        make_missing_slot(request, own, HF_COPY_SITE, until_ms);
}

/* Restored data has no slots, and its base backup can remove WAL before a replica has connected. */
void hf_postgresql_make_slots_at_start(const struct hf_driver_request *request)
{
    struct hf_connection own;
    hf_connection_init(&own);
    hf_postgresql_make_slots(request, &own, hf_monotonic_ms() + 10 * ASK_MS);
    hf_connection_close(&own);
}

/* The start of the oldest segment that waits for the archiver, or NULL. A waiting history file
 * stands for all WAL from before the promotion. */
#define UNARCHIVED_SQL                                                                             \
    "(SELECT min(CASE WHEN length(name) = 30 THEN (substr(name, 9, 8) || '/' || "                  \
    "to_hex(('x' || substr(name, 17, 8))::bit(32)::bigint * "                                      \
    "pg_size_bytes(current_setting('wal_segment_size'))))::pg_lsn ELSE '0/0' END) "                \
    "FROM pg_ls_archive_statusdir() WHERE name ~ '^[0-9A-F]+([.]history)?[.]ready$')"

/* pg_rewind reads back to the last checkpoint that the next primary also has. The primary's own
 * slot therefore moves to a checkpoint only when the synchronous replicas have received it. The
 * replicas mirror this slot, so it also makes them keep the WAL that is not archived yet. */
static void advance_own_slot(const struct hf_driver_request *request, struct hf_connection *own)
{
    const struct hf_driver_copy *copy = &request->copy;
    bool archives = request->engine.ship[0] && !copy->standby;
    uint64_t until_ms = hf_monotonic_ms() + 10 * ASK_MS;
    struct hf_ship_path statement = hf_ship_path(
        "SELECT CASE WHEN slot_name = '%s' AND restart_lsn < kept AND (SELECT count(*) FROM "
        "pg_stat_get_wal_senders() WHERE sync_priority > 0 AND flush_lsn > checkpoint_lsn) >= %d "
        "THEN pg_replication_slot_advance(slot_name, kept)::text END "
        "FROM pg_get_replication_slots(), (SELECT checkpoint_lsn, least(redo_lsn, %s) AS kept "
        "FROM pg_control_checkpoint() OFFSET 0) last "
        "WHERE NOT active AND starts_with(slot_name, '" HF_COPY_PREFIX "')",
        copy->members[copy->self], __builtin_popcount(copy->awaited),
        archives ? UNARCHIVED_SQL : "NULL");
    make_slot(own, copy->members[copy->self], until_ms);
    if (!archives || !hf_postgresql_has_unarchived_history(&request->engine))
        (void)hf_postgresql_own_ask(own, statement.text, until_ms);
}

void hf_postgresql_tend_slots(const struct hf_driver_request *request,
                              struct hf_connection *connection, bool site_follows, uint8_t spared,
                              struct hf_driver_reply *reply)
{
    struct hf_strbuf HF_STRBUF_CLEANUP rows;
    char name[64], folder[HF_DRIVER_PATH_MAX + 8];
    hf_strbuf_init(&rows);
    (void)snprintf(folder, sizeof(folder), "%s/pg_wal", request->engine.data);
    connection->rows = &rows;
    enum hf_answer answer =
        hf_connection_ask(connection, question, hf_monotonic_ms() + 10 * ASK_MS);
    connection->rows = NULL;
    for (char *rest = answer == HF_ANSWER_YES && rows.length ? rows.data : NULL; rest;) {
        uint64_t kept;
        int active, lost;
        if (sscanf(strsep(&rest, "\n"), "%63[a-z0-9_] %d %d %" SCNu64, name, &active, &lost,
                   &kept) != 4)
            continue;
        unsigned k = whose(&request->copy, name, site_follows);
        /* A slot that a former primary had for an application holds WAL that nobody will fetch. */
        bool wanted = (k < HF_MEMBERS_MAX && !lost) || !is_ours(name);
        bool reserve = request->copy.replicated && is_ours(name) &&
                       (!request->copy.leads || k == request->copy.self);
        if (k < HF_MEMBERS_MAX && !reserve)
            reply->copies.of[k].kept = kept;
        if (wanted && (spared >> k & 1 || !hf_copy_keeps_too_much(request, folder, kept)))
            continue;
        drop(connection, name, active);
        if (wanted && !reserve)
            hf_cut(reply->text, sizeof(reply->text),
                   "dropping replication slot %s: it retains %" PRIu64
                   " MiB of WAL and could fill the disk",
                   name, kept >> 20);
    }
    if (connection->state == HF_CONNECTION_ASKING)
        hf_connection_close(connection);
    if (request->copy.replicated && request->copy.leads)
        advance_own_slot(request, connection);
}
