/*
 * copy_audit.c - finds what a promotion would lose or change.
 *
 * Every member reports checksums of its access rules and settings. A primary also lists
 * unprotected commits, replication slots and unlogged tables. A replica lists missing libraries and
 * locales, settings that need a restart, and unused logical slots. Tables and libraries need a
 * connection to each database; that scan advances a little at each poll, so that it does not delay
 * the detection of a failed replica. A failed query keeps the previous result.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/preload.h"
#include "driver/engines/server/pace.h"
#include "driver/ship/ship.h"

#define ASK_MS 2000u
#define AUDIT_MS 5000u
#define SLOTS_MS 1000u
#define SNAPSHOTS 30u
#define SCAN_MS 60000u
#define SCAN_STEP_MS 5u
#define STALE_TEXT                                                                                 \
    "logical failover slots deliver nothing, because synchronized_standby_slots lists the "        \
    "inactive or missing slot %.80s; remove that setting"
#define ARCHIVER_TEXT                                                                              \
    "the server's own archive_command has never succeeded, so WAL will fill the disk; correct or " \
    "remove it"
#define STRANDED_TEXT                                                                              \
    "logical slot %.64s has no consumer and retains WAL on this replica; if it was made on the "   \
    "primary, move the instance back here to resume its feed, or else drop it"

/* clang-format off */
#define CHECKSUM(text) "1 + hashtext(coalesce(" text ", ''))::bigint + 2147483648"

static const char sums[] =
    "SELECT concat_ws(' ', (SELECT "
    CHECKSUM("string_agg((type, database, user_name, address, netmask, auth_method, "
             "options)::text, '')")
    " FROM pg_hba_file_rules), (SELECT "
    CHECKSUM("string_agg((name, setting)::text, '' ORDER BY name, seqno)")
    " FROM pg_file_settings WHERE sourcefile NOT LIKE '" HF_SERVER_RUN "/%' AND name !~* "
    "'^(recovery_|primary_|restore_|archive_cleanup|promote_|hot_standby|max_standby_|"
    "wal_receiver_|wal_retrieve_|synchronous_standby)'))";

/* The setting exists from version 17 on. */
#define STANDBY_SLOTS "FROM pg_settings WHERE name = 'synchronized_standby_slots'"
#define IS_MANAGED "(sourcefile LIKE '" HF_SERVER_RUN "/%/" HF_COPIES_FILE "' IS TRUE)"

static const char unprotected[] =
    "SELECT string_agg(what, ', ' ORDER BY what) FROM ("
    "SELECT concat_ws(' ', 'database ' || datname, 'role ' || rolname, '(' || line || ')') "
    "FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase "
    "LEFT JOIN pg_roles r ON r.oid = setrole, unnest(setconfig) line "
    "WHERE line ~* '^synchronous_commit=(off|local|remote_write|false|no|0)$' "
    "UNION ALL SELECT 'cancelled commits (" HF_MODULE " is not loaded)' "
    "WHERE NOT " HF_MODULE_LOADED_SQL " "
    "UNION ALL SELECT 'subscription ' || subname FROM pg_subscription "
    "WHERE subenabled AND NOT " HF_MODULE_LOADED_SQL " "
    "UNION ALL SELECT 'consumer of slot ' || slot_name FROM pg_replication_slots s "
    "WHERE slot_type = 'logical' AND NOT temporary AND slot_name !~ '^pg_[0-9]+_sync_' "
    "AND NOT (" HF_SLOT_CARRIES_SQL " AND EXISTS (SELECT " STANDBY_SLOTS " AND " IS_MANAGED "))"
    ") list(what) WHERE current_setting('synchronous_standby_names') <> ''";

static const char stale_slots[] =
    "SELECT string_agg(slot, ', ') FROM regexp_split_to_table((SELECT lower(setting) "
    STANDBY_SLOTS " AND NOT " IS_MANAGED "), '[ \",]+') slot WHERE slot <> '' AND NOT EXISTS ("
    "SELECT FROM pg_replication_slots WHERE slot_name = slot AND active) AND EXISTS ("
    "SELECT FROM pg_replication_slots s WHERE slot_type = 'logical' AND " HF_SLOT_CARRIES_SQL ")";

/* Only a failover slot follows the primary to another node. */
#define LOCAL_SLOTS                                                                                \
    "SELECT string_agg(slot_name, ', ' ORDER BY slot_name) FROM pg_replication_slots s WHERE "     \
    "slot_type = 'logical' AND NOT temporary AND NOT " HF_SLOT_CARRIES_SQL

/* Once a replica has dropped the originals of its primary's slots, any other is stranded. */
static const char stranded_slots[] =
    "SELECT string_agg(slot_name, ', ' ORDER BY slot_name) FROM pg_replication_slots s WHERE "
    "slot_type = 'logical' AND NOT temporary AND NOT active AND "
    "NOT to_jsonb(s) @> '{\"synced\": true}'";

static const char failover_slots[] =
    "SELECT string_agg(slot_name, ', ' ORDER BY slot_name) FROM pg_replication_slots s WHERE "
    "slot_type = 'logical' AND NOT temporary AND wal_status <> 'lost' AND " HF_SLOT_CARRIES_SQL;

/* A command that was copied with the database may work only on the old host. */
static const char archiver_fails[] =
    "SELECT 1 FROM pg_stat_archiver WHERE failed_count >= 6 AND archived_count = 0";

static const char prepared[] =
    "SELECT coalesce(max(greatest(1, extract(epoch FROM now() - prepared) * 1000))::bigint, 0) "
    "FROM pg_prepared_xacts";

static const char slots[] =
    "SELECT string_agg('replication slot ' || slot_name, ', ' ORDER BY slot_name) "
    "FROM pg_replication_slots s WHERE NOT temporary AND slot_name !~ '^" HF_COPY_PREFIX "' "
    "AND NOT (" HF_SLOT_CARRIES_SQL " AND EXISTS (SELECT FROM pg_stat_get_activity(NULL) "
    "WHERE application_name = '" HF_SYNC_APPLICATION "'))";

static const char pending[] =
    "SELECT concat_ws(', ', string_agg(name, ', ' ORDER BY name) || ' (restart the replica)', "
    "CASE WHEN NOT " HF_MODULE_LOADED_SQL " THEN 'module " HF_MODULE "' END) FROM pg_settings s "
    "WHERE pending_restart AND source NOT IN ('command line', 'override') OR "
    HF_PRELOAD_PENDING_SQL;

/* Using a collation whose locale is missing raises an error, and so does connecting to a database
 * with one. */
static const char libraries[] =
    "SET search_path = pg_catalog; SET statement_timeout = '10s'; "
    "SELECT query_to_xml(format('SELECT WHERE ''a'' < ''b'' COLLATE %s', refobjid::regcollation), "
    "false, true, '') FROM (SELECT DISTINCT refobjid FROM pg_depend WHERE refclassid = "
    "'pg_collation'::regclass AND deptype = 'n') used; "
    "SELECT string_agg(format('library %s (database %I)', probin, current_database()), ', ') "
    "FROM (SELECT DISTINCT probin FROM pg_proc WHERE probin <> '') used, pg_config() "
    "WHERE name = 'PKGLIBDIR' AND NOT EXISTS (SELECT FROM unnest(ARRAY['', '.so']) suffix, "
    "unnest(string_to_array(current_setting('dynamic_library_path'), ':')) path, "
    "pg_stat_file(replace(CASE WHEN probin ~ '/' THEN '' ELSE path || '/' END || probin, "
    "'$libdir', setting) || suffix, true) WHERE NOT isdir)";

static const char unlogged[] =
    "SET search_path = pg_catalog; SET statement_timeout = '10s'; "
    "SELECT string_agg(format('rows of unlogged table %I.%s', current_database(), oid::regclass), "
    "', ' ORDER BY oid) FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'";
/* clang-format on */

static bool ask(struct hf_connection *own, const char *statement)
{
    return hf_postgresql_own_ask(own, statement, hf_monotonic_ms() + ASK_MS);
}

/* ret may be the same as first. A list that does not fit ends with "...". */
static void join(char ret[HF_COPY_LIST_MAX], const char *first, const char *second)
{
    char all[2 * HF_COPY_LIST_MAX];
    hf_cut(all, sizeof(all), "%s%s%s", first, first[0] && second[0] ? ", " : "", second);
    hf_cut(ret, HF_COPY_LIST_MAX, "%.*s%s", (int)HF_COPY_LIST_MAX - 4, all,
           strlen(all) > HF_COPY_LIST_MAX - 4 ? "..." : "");
}

static void next_database(struct hf_connection *own, struct hf_audit *audit)
{
    char name[2 * sizeof(audit->database)], statement[320];
    (void)PQescapeStringConn(own->pg, name, audit->database, strlen(audit->database), NULL);
    (void)snprintf(statement, sizeof(statement),
                   "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND "
                   "datname > '%s' ORDER BY 1 LIMIT 1",
                   name);
    bool answered = ask(own, statement);
    hf_cut(audit->database, sizeof(audit->database), "%s", answered ? own->value : "");
    if (audit->database[0])
        return;
    if (answered)
        memcpy(audit->scanned, audit->found, sizeof(audit->scanned));
    audit->found[0] = '\0';
    audit->next_scan_ms = hf_monotonic_ms() + SCAN_MS;
}

static enum hf_answer open_scan(const struct hf_driver_request *request, struct hf_audit *audit,
                                uint64_t until_ms)
{
    char directory[HF_DRIVER_PATH_MAX];
    struct hf_process_user user;
    if (audit->scan.state >= HF_CONNECTION_IDLE)
        return HF_ANSWER_YES;
    if (hf_server_directory(request->instance, directory, sizeof(directory)) < 0 ||
        hf_process_find_user(request->engine.user, &user) < 0 || hf_process_borrow(&user) < 0)
        return HF_ANSWER_ERROR;
    audit->scan.database = audit->database;
    enum hf_answer answer = hf_connection_open(&audit->scan, directory, request->engine.port,
                                               request->engine.user, until_ms);
    hf_process_give_back();
    return answer;
}

/* A refused connection can have the SQLSTATE of an internal error. */
static bool lacks_locale(const struct hf_connection *scan)
{
    return strcmp(scan->sqlstate, "22023") == 0 ||
           (strcmp(scan->sqlstate, "XX000") == 0 && strcasestr(scan->text, "locale"));
}

static void scan(const struct hf_driver_request *request, struct hf_connection *own,
                 struct hf_audit *audit)
{
    uint64_t until_ms = hf_monotonic_ms() + SCAN_STEP_MS;
    bool primary = request->copy.role == HF_COPY_PRIMARY;
    if (audit->database[0]) {
        enum hf_answer answer = open_scan(request, audit, until_ms);
        if (answer == HF_ANSWER_YES)
            answer = hf_connection_ask(&audit->scan, primary ? unlogged : libraries, until_ms);
        if (answer == HF_ANSWER_NOT_YET)
            return;
        if (answer == HF_ANSWER_YES)
            join(audit->found, audit->found, audit->scan.value);
        else if (!primary && lacks_locale(&audit->scan))
            join(audit->found, audit->found,
                 hf_ship_path("a locale (database %s)", audit->database).text);
        hf_connection_close(&audit->scan);
    }
    next_database(own, audit);
}

/* Before the minor releases of May 2025, commits did not wait until the checkpointer had read
 * synchronous_standby_names. */
bool hf_postgresql_starts_unprotected(int version)
{
    static const int fixed[] = {130021, 140018, 150013, 160009, 170005};
    for (size_t n = 0; n < sizeof(fixed) / sizeof(fixed[0]); n++)
        if (version / 10000 <= fixed[n] / 10000)
            return version < fixed[n];
    return false;
}

/* A new copy of a failover slot is usable only when the original has passed a later snapshot, and
 * PostgreSQL logs one every 15 s at most. Each new commit rule starts another audit.
 */
static void audit_primary_slots(const struct hf_driver_request *request, struct hf_connection *own,
                                struct hf_audit *audit, struct hf_driver_copies *copies)
{
    if (ask(own, slots))
        join(audit->slots, own->value, "");
    if (ask(own, failover_slots))
        join(copies->failover_slots, own->value, "");
    copies->slots_ready = copies->failover_slots[0];
    if (copies->slots_ready && audit->snapshots < SNAPSHOTS)
        audit->snapshots += ask(own, "SELECT pg_log_standby_snapshot()");
    if (!audit->none_lost && own->pg) {
        hf_postgresql_find_lost_slots(request, own, audit->stale);
        audit->none_lost = !audit->stale[0];
    }
    if (audit->none_lost && ask(own, stale_slots))
        hf_cut(audit->stale, sizeof(audit->stale), own->value[0] ? STALE_TEXT : "%s", own->value);
    if (!audit->stale[0] && !request->engine.ship[0] && ask(own, archiver_fails) && own->value[0])
        hf_cut(audit->stale, sizeof(audit->stale), ARCHIVER_TEXT);
}

void hf_postgresql_audit(const struct hf_driver_request *request, struct hf_connection *own,
                         struct hf_audit *audit, struct hf_driver_copies *copies)
{
    uint64_t now_ms = hf_monotonic_ms(), numbers[2];
    bool primary = request->copy.role == HF_COPY_PRIMARY;
    if (!own->pg || (primary && request->copy.count < 2))
        return;
    if (now_ms >= audit->next_scan_ms)
        scan(request, own, audit);
    if (now_ms >= audit->next_ms) {
        audit->next_ms = now_ms + AUDIT_MS;
        if (ask(own, sums) && hf_pace_numbers(own->value, numbers, 2)) {
            copies->rules_sum = numbers[0];
            copies->settings_sum = numbers[1];
        }
        if (primary && ask(own, unprotected))
            join(copies->unprotected, own->value,
                 request->copy.awaited && hf_postgresql_starts_unprotected(PQserverVersion(own->pg))
                     ? "commits just after a server start (update PostgreSQL)"
                     : "");
        if (!primary && ask(own, pending))
            join(audit->pending, own->value, "");
        if (primary && ask(own, prepared) && hf_pace_numbers(own->value, numbers, 1))
            copies->prepared_ms = numbers[0];
        if (primary && ask(own, LOCAL_SLOTS))
            join(copies->local_slots, own->value, "");
        if (!primary && ask(own, audit->compared ? stranded_slots : LOCAL_SLOTS " AND NOT active"))
            hf_cut(audit->stale, sizeof(audit->stale), own->value[0] ? STRANDED_TEXT : "%s",
                   own->value);
    }
    if (primary && now_ms >= audit->next_slots_ms) {
        audit_primary_slots(request, own, audit, copies);
        audit->next_slots_ms = now_ms + (copies->slots_ready ? SLOTS_MS : AUDIT_MS);
    }
    join(copies->not_replicated, audit->slots, audit->scanned);
    join(copies->not_replicated, copies->not_replicated, audit->pending);
}
