/*
 * copy_mirror.c - keeps the primary's application replication slots on a replica.
 *
 * A physical slot is created here and follows the primary's position. MIRRORED_FILE lists these
 * slots, so that one which an administrator created on the replica is never dropped. PostgreSQL 17
 * synchronizes logical failover slots itself; a marker file turns that on (copy_settings.c).
 * After a promotion, MIRRORED_FILE shows which failover slots the new primary should have.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/server/copy.h"
#include "driver/process/process.h"
#include "driver/ship/ship.h"

#define MIRRORED_FILE "holdfast.slots"
#define ASK_MS 2000u
#define CATCH_UP_MS 200u
#define LOST_TEXT                                                                                  \
    "failover slots did not carry over to this primary: %.90s. Create them again and "             \
    "resynchronize their consumers, or delete " MIRRORED_FILE " from the data directory"

const char hf_postgresql_slots_sql[] =
    "SELECT coalesce(json_object_agg(slot_name, json_build_object('type', slot_type, 'lsn', "
    "CASE WHEN wal_status <> 'lost' THEN restart_lsn - '0/0' END)), '{}') "
    "FROM pg_replication_slots s WHERE NOT temporary AND slot_name !~ '^" HF_COPY_PREFIX
    "' AND " HF_SLOT_CARRIES_SQL;

const char hf_postgresql_member_slots_sql[] =
    "SELECT json_object_agg(slot_name, json_build_object('lsn', restart_lsn - '0/0', "
    "'active', active)) FROM pg_replication_slots "
    "WHERE slot_name ~ '^" HF_COPY_PREFIX "'";

/* Evaluates an expression for the slot if it meets the condition. Returns whether it did. */
static bool on_slot(struct hf_connection *own, const char *name, const char *expression,
                    const char *condition)
{
    struct hf_ship_path statement =
        hf_ship_path("SELECT 1, %s FROM pg_replication_slots s WHERE slot_name = '%s' AND %s",
                     expression, name, condition);
    return hf_postgresql_own_ask(own, statement.text, hf_monotonic_ms() + ASK_MS) && own->value[0];
}

bool hf_postgresql_is_slot_name(const char *name)
{
    return !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")];
}

/* position: 0 if the slot reserves no WAL. Advancing to the same position keeps
 * idle_replication_slot_timeout from invalidating the slot. */
static bool mirror_physical(struct hf_connection *own, const char *name, uint64_t position)
{
    struct hf_ship_path lsn = hf_ship_path("least('%X/%X', pg_last_wal_replay_lsn())",
                                           (unsigned)(position >> 32), (unsigned)position);
    const char *reserves = position ? "true" : "false";
    (void)on_slot(
        own, name, "pg_drop_replication_slot(slot_name)",
        hf_ship_path("NOT active AND (wal_status = 'lost' OR (restart_lsn IS NULL) = %s)", reserves)
            .text);
    if (!on_slot(own, name, "1", "true"))
        (void)hf_postgresql_own_ask(
            own,
            hf_ship_path("SELECT pg_create_physical_replication_slot('%s', %s)", name, reserves)
                .text,
            hf_monotonic_ms() + ASK_MS);
    (void)on_slot(
        own, name, hf_ship_path("pg_replication_slot_advance(slot_name, %s)", lsn.text).text,
        hf_ship_path("NOT active AND slot_type = 'physical' AND restart_lsn <= %s", lsn.text).text);
    return on_slot(
        own, name, "1",
        hf_ship_path("slot_type = 'physical' AND coalesce(restart_lsn, '0/0') <= %s", lsn.text)
            .text);
}

/* PostgreSQL's worker sleeps for up to 30 s between synchronizations. */
static bool wake_worker(struct hf_connection *own)
{
    bool asked = hf_postgresql_own_ask(
        own, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'slotsync worker'",
        hf_monotonic_ms() + ASK_MS);
    pid_t worker = asked ? (pid_t)strtol(own->value, NULL, 10) : 0;
    return worker > 0 && kill(worker, SIGHUP) == 0;
}

/* A copy that ends before its original begins would repeat changes, for example after the slot was
 * dropped and created again. */
static bool is_current(struct hf_connection *own, const char *name, uint64_t position)
{
    struct hf_ship_path condition =
        hf_ship_path("confirmed_flush_lsn - '0/0' >= %llu", (unsigned long long)position);
    if (on_slot(own, name, "1", condition.text))
        return true;
    if (!wake_worker(own))
        return false;
    for (uint64_t until_ms = hf_monotonic_ms() + CATCH_UP_MS; hf_left_ms(until_ms);) {
        hf_process_sleep(hf_monotonic_ms() + CATCH_UP_MS / 10);
        if (on_slot(own, name, "1", condition.text))
            return true;
    }
    return false;
}

/* A former primary still has the original slot, which would block the synchronization. */
static bool mirror_logical(struct hf_connection *own, const char *name, uint64_t position)
{
    (void)on_slot(own, name, "pg_drop_replication_slot(slot_name)",
                  "failover AND NOT synced AND NOT active");
    return on_slot(own, name, "1", "synced AND NOT temporary AND invalidation_reason IS NULL") &&
           is_current(own, name, position);
}

static void enable_logical(const struct hf_driver_request *request, bool on)
{
    struct hf_error error;
    if (on == hf_postgresql_has_file(&request->engine, HF_FAILOVER_SLOTS_FILE))
        return;
    if (on)
        (void)hf_copy_data_touch(request, HF_FAILOVER_SLOTS_FILE);
    else
        (void)hf_postgresql_remove_file(&request->engine, HF_FAILOVER_SLOTS_FILE);
    if (hf_postgresql_copies_write(request, NULL, &error) > 0)
        (void)hf_postgresql_signal(request, SIGHUP);
}

static json_t *read_listed(const struct hf_driver_request *request)
{
    return hf_ship_read(request->engine.user,
                        hf_ship_path("%s/" MIRRORED_FILE, request->engine.data).text);
}

static void write_listed(const struct hf_driver_request *request, const json_t *before,
                         const json_t *types)
{
    char *text = json_equal(before, types) ? NULL : json_dumps(types, JSON_COMPACT);
    if (text)
        (void)hf_copy_data_write(request, MIRRORED_FILE, text);
    free(text);
}

static void add_name(char list[HF_COPY_LIST_MAX], const char *name)
{
    size_t used = strlen(list);
    hf_cut(list + used, HF_COPY_LIST_MAX - used, "%s%s", used ? ", " : "", name);
}

/* A slot stays listed until its copy is gone. A logical slot that is no copy may be the last one
 * with its consumer's position, so it is kept. Returns whether a logical slot is listed. */
static bool drop_removed(const struct hf_driver_request *request, struct hf_connection *own,
                         json_t *types)
{
    json_auto_t *before = read_listed(request);
    const char *name;
    json_t *type;
    bool logical = false;
    json_object_foreach(before, name, type)
    {
        if (json_object_get(types, name) || !hf_postgresql_is_slot_name(name))
            continue;
        if (hf_json_is(before, name, "logical"))
            (void)wake_worker(own);
        (void)on_slot(own, name, "pg_drop_replication_slot(slot_name)",
                      "NOT active AND slot_type = 'physical'");
        if (on_slot(own, name, "1",
                    "NOT temporary AND (slot_type = 'physical' OR to_jsonb(s) @> '{\"synced\": "
                    "true}')") ||
            !own->pg)
            (void)json_object_set(types, name, type);
    }
    json_object_foreach(types, name, type)
    {
        logical |= hf_json_is(types, name, "logical");
    }
    write_listed(request, before, types);
    return logical;
}

/* A slot that exists here leaves the list, because its consumer may drop it later. */
void hf_postgresql_find_lost_slots(const struct hf_driver_request *request,
                                   struct hf_connection *own, char ret[HF_DRIVER_TEXT_MAX])
{
    json_auto_t *before = read_listed(request);
    json_auto_t *types = json_copy(before);
    char lost[HF_COPY_LIST_MAX] = "";
    const char *name;
    json_t *type;
    json_object_foreach(before, name, type)
    {
        if (!hf_json_is(before, name, "logical") || !hf_postgresql_is_slot_name(name))
            continue;
        if (on_slot(own, name, "1", "NOT temporary AND wal_status <> 'lost'"))
            (void)json_object_del(types, name);
        else
            add_name(lost, name);
    }
    if (types)
        write_listed(request, before, types);
    hf_cut(ret, HF_DRIVER_TEXT_MAX, lost[0] ? LOST_TEXT : "%s", lost);
}

bool hf_postgresql_mirror_slots(const struct hf_driver_request *request, struct hf_connection *own,
                                json_t *slots, char ret[HF_COPY_LIST_MAX],
                                char ret_logical[HF_COPY_LIST_MAX])
{
    json_auto_t *types = json_object();
    const char *name;
    json_t *slot;
    bool any_logical = false;
    ret[0] = ret_logical[0] = '\0';
    json_object_foreach(slots, name, slot)
    {
        if (!hf_postgresql_is_slot_name(name))
            continue;
        const char *type = hf_json_text(slot, "type");
        bool logical = strcmp(type, "logical") == 0;
        bool ready = logical ? mirror_logical(own, name, hf_json_uint(slot, "lsn"))
                             : mirror_physical(own, name, hf_json_uint(slot, "lsn"));
        hf_ship_set_text(types, name, type);
        if (!ready)
            add_name(ret, hf_ship_path("replication slot %s (not synchronized yet)", name).text);
        if (!logical || !hf_json_uint(slot, "lsn"))
            continue;
        any_logical = true;
        if (!ready)
            add_name(ret_logical, name);
    }
    /* The feedback of a delayed replica would hold back VACUUM for the whole delay. */
    enable_logical(request, drop_removed(request, own, types) && !request->copy.delay_ms);
    return any_logical && !ret_logical[0];
}

/* A primary that was itself rewound or rebuilt has new slots, which say nothing about an absent
 * member. The position 1 keeps this server's slot where it is. */
static long long wanted_position(const json_t *slots, const char *name, bool even_if_inactive)
{
    const json_t *slot = json_object_get(slots, name);
    long long position = hf_json_int(slot, "lsn");
    return even_if_inactive || hf_json_bool(slot, "active") ? position : position > 0;
}

/* The replica's own slot follows the primary's own, and keeps the WAL that a rewind would read. A
 * slot with an xmin dates from this server's time as the primary, and would hold back VACUUM. */
void hf_postgresql_mirror_member_slots(const struct hf_driver_request *request,
                                       struct hf_connection *own, const json_t *positions)
{
    const struct hf_driver_copy *copy = &request->copy;
    struct hf_strbuf HF_STRBUF_CLEANUP wanted;
    unsigned primary = 0;
    hf_strbuf_init(&wanted);
    for (unsigned k = 1; k < copy->count; k++)
        primary = strcmp(copy->nodes[k], copy->source) == 0 ? k : primary;
    for (unsigned k = 1; k < copy->count; k++)
        hf_strbuf_addf(&wanted, "%s('%s', '0/0'::pg_lsn + %lld)", k > 1 ? ", " : "",
                       copy->members[k],
                       wanted_position(positions, copy->members[k == copy->self ? primary : k],
                                       k == copy->self || k == primary));
    if (copy->site[0])
        hf_strbuf_addf(&wanted, ", ('" HF_COPY_SITE "', '0/0'::pg_lsn + %lld)",
                       wanted_position(positions, HF_COPY_SITE, true));
    struct hf_ship_path statement = hf_ship_path(
        "SELECT CASE WHEN slot_name IS NULL THEN CASE WHEN lsn > '0/0' THEN "
        "pg_create_physical_replication_slot(name, true)::text END WHEN active THEN '' "
        "WHEN lsn = '0/0' OR restart_lsn IS NULL OR wal_status = 'lost' OR "
        "coalesce(xmin, catalog_xmin) IS NOT NULL THEN "
        "pg_drop_replication_slot(name)::text "
        "WHEN restart_lsn < least(lsn, pg_last_wal_replay_lsn()) THEN "
        "pg_replication_slot_advance(name, lsn)::text END "
        "FROM (VALUES %s) wanted(name, lsn) LEFT JOIN pg_get_replication_slots() ON slot_name = "
        "name",
        wanted.data);
    (void)hf_postgresql_own_ask(own, statement.text, hf_monotonic_ms() + ASK_MS);
}
