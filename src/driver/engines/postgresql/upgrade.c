/* upgrade.c - runs initdb and pg_upgrade, and tries the schema in the new version beforehand. */
#include <libgen.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <libpq-fe.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/preload.h"
#include "driver/engines/postgresql/shipper.h"

#define CHECKSUMS_BY_DEFAULT 18
#define NO_SYNC_SINCE 15
#define TRANSACTION_TIMEOUT_SINCE 17
#define KEEPS_STATISTICS_SINCE 18
#define ANALYZE_JOBS_MAX 4
#define OUTPUT_MAX 16384
#define POLL_MS 20U
#define FULL_BYTES (UINT64_C(16) << 20) /* less than one WAL segment is free */
#define CATCH_UP_MS 10000U              /* without progress */
#define JOBS_MAX 16

static unsigned port_of(const struct hf_ship *ship)
{
    return (unsigned)hf_json_int(ship->order, "port");
}

static struct hf_program new_tool(const json_t *request, const char *name)
{
    return hf_program_find(HF_ENGINE_POSTGRESQL, hf_json_text(request, "bindir"),
                           (unsigned)hf_json_int(request, "version"), name);
}

static unsigned long number_behind(const char *text, const char *label)
{
    const char *at = strstr(text, label);
    return at ? strtoul(at + strlen(label), NULL, 10) : 0;
}

/* For the programs that this process runs. Commits do not wait, because some replicas may still
 * have to be rebuilt. */
static void lift_timeouts(const struct hf_ship *ship)
{
    unsigned version = hf_postgresql_version_in(ship, ship->data);
    struct hf_ship_path options = hf_ship_path(
        HF_SESSION_OPTIONS " -cdefault_transaction_read_only=off -csynchronous_commit=local%s%s",
        version >= 14 ? " -cidle_session_timeout=0" : "",
        version >= TRANSACTION_TIMEOUT_SINCE ? " -ctransaction_timeout=0" : "");
    (void)setenv("PGOPTIONS", options.text, 1);
}

static int initialize(struct hf_ship *ship, const json_t *request, const json_t *facts)
{
    char control[OUTPUT_MAX];
    struct hf_ship_path tool = hf_postgresql_tool(ship, ship->data, "pg_controldata");
    const struct hf_child_spec spec = {.argv = HF_ARGV(tool.text, ship->data),
                                       .out = HF_CHILD_PIPE};
    if (hf_child_read(&spec, HF_CHILD_FOREVER, control, sizeof(control)) != 0)
        return hf_ship_fail(ship, "%s cannot read %s", tool.text, ship->data);
    json_t *argv = json_pack("[s, s, s, s]", new_tool(request, "initdb").path, "--pgdata=data",
                             "--no-sync", "--auth=trust");
    (void)json_array_extend(argv, json_object_get(facts, "locale"));
    hf_ship_add(argv, "--username=%s", hf_json_text(facts, "superuser"));
    hf_ship_add(argv, "--wal-segsize=%lu", number_behind(control, "Bytes per WAL segment:") >> 20);
    if (number_behind(control, "Data page checksum version:"))
        hf_ship_add(argv, "--data-checksums");
    else if (hf_json_int(request, "version") >= CHECKSUMS_BY_DEFAULT)
        hf_ship_add(argv, "--no-data-checksums");
    if (hf_ship_run(ship, ship->into, argv) < 0)
        return -EIO;
    unsigned version = hf_postgresql_version_in(ship, hf_ship_path("%s/data", ship->into).text);
    if (version != hf_json_uint(request, "version"))
        return hf_ship_fail(ship, "%s belongs to PostgreSQL %u; correct --to or --bindir",
                            new_tool(request, "initdb").path, version);
    return 0;
}

/* Only the upgrade's own servers use these rules. Their socket is in this private directory. */
static int write_rules(struct hf_ship *ship)
{
    return hf_ship_run(ship, ship->into,
                       json_pack("[s, s, s]", "sh", "-c", "echo local all all trust >hba.conf"));
}

/* The old server keeps its WAL for the archiver, in case the upgrade is undone. */
static json_t *server_options(const struct hf_ship *ship, const json_t *facts, bool old)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    struct hf_server_setting setting;
    struct hf_error error;
    json_t *options = json_array();
    hf_cut(text, sizeof(text), "%s", hf_ship_settings(ship));
    for (char *rest = text; hf_postgresql_next_setting(&rest, &setting, &error) > 0;)
        hf_ship_add(options, "--%s=%s", setting.key, setting.value);
    (void)json_array_extend(options, json_object_get(facts, "limits"));
    hf_ship_add(options, "--data_directory=%s%s", old ? ship->data : ship->into,
                old ? "" : "/data");
    hf_ship_add(options, "--unix_socket_directories=%s", ship->into);
    hf_ship_add(options, old ? "--archive_command=" : "--archive_mode=off");
    hf_ship_add(options, "--hba_file=%s/hba.conf", ship->into);
    for (const char *const *fixed = HF_ARGV(
             "ssl=off", "synchronous_standby_names=", "external_pid_file=", "shared_buffers=128MB",
             "huge_pages=off", "listen_addresses=", "logging_collector=off");
         *fixed; fixed++)
        hf_ship_add(options, "--%s", *fixed);
    return options;
}

/* pg_upgrade puts the options in double quotes for one shell, and pg_ctl passes them to another. */
static void add_options(json_t *argv, const char *flag, const json_t *options)
{
    struct hf_strbuf HF_STRBUF_CLEANUP inner;
    struct hf_strbuf HF_STRBUF_CLEANUP outer;
    hf_strbuf_init(&inner);
    hf_strbuf_init(&outer);
    for (size_t n = 0; n < json_array_size(options); n++) {
        hf_strbuf_add(&inner, " ");
        hf_ship_quote(json_string_value(json_array_get(options, n)), &inner);
    }
    for (const char *c = inner.data; *c; c++)
        hf_strbuf_addf(&outer, "%s%c", strchr("\"\\$`", *c) ? "\\" : "", *c);
    hf_ship_add(argv, "%s=%s", flag, outer.data);
}

static int check_settings(struct hf_ship *ship, const json_t *request, json_t *options)
{
    json_t *argv =
        json_pack("[s, s, s, s, s]", new_tool(request, NULL).path, "-C", "port", "-D", "data");
    (void)json_array_extend(argv, options);
    if (hf_ship_run(ship, ship->into, argv) < 0)
        return hf_ship_fail(ship, "the new version rejects the current settings: %s",
                            ship->error.text);
    return 0;
}

/* pg_upgrade only names the file with the cause. */
static int add_cause(struct hf_ship *ship)
{
    char cause[200] = "";
    const struct hf_child_spec spec = {
        .argv = HF_ARGV("grep", "-rhE", "-m1", "--include=pg_upgrade_dump_*.log",
                        "--include=loadable_libraries.txt", "error:|ERROR:", ship->into),
        .out = HF_CHILD_PIPE};
    struct hf_file_room room;
    (void)hf_child_read(&spec, HF_CHILD_FOREVER, cause, sizeof(cause));
    if (!cause[0] && hf_theirs_room(ship->user, ship->into, &room) == 0 && room.free < FULL_BYTES)
        hf_cut(cause, sizeof(cause), "the disk with %.160s is full: ", ship->into);
    return hf_ship_fail(ship, "%s%s", cause, ship->error.text);
}

/* Starts a server in binary upgrade mode, in which it runs no workers. Consumes the options. */
static int start_server(struct hf_ship *ship, const char *program, json_t *options, bool old)
{
    struct hf_ship_path data =
        old ? hf_ship_path("%s", ship->data) : hf_ship_path("%s/data", ship->into);
    struct hf_ship_path where =
        hf_ship_path("host=%s port=%u dbname=postgres", ship->into, port_of(ship));
    json_t *argv = json_pack("[s, s, s, s]", program, "-b", "-D", data.text);
    (void)json_array_extend(argv, options);
    json_decref(options);
    hf_ship_add(argv, "--port=%u", port_of(ship));
    if (!old)
        hf_ship_add(argv, "--fsync=off");
    if (hf_ship_start_server(ship, argv, false) < 0)
        return -EIO;
    while (PQping(where.text) != PQPING_OK) {
        if (hf_ship_server_ended(ship))
            return hf_ship_server_failed(ship);
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    }
    return 0;
}

static int stop_server(struct hf_ship *ship, int signal, int result)
{
    if (ship->server && kill(ship->server, signal) == 0)
        (void)hf_ship_wait(ship->server);
    ship->server = 0;
    return result;
}

static int learn_facts(struct hf_ship *ship, bool runs, json_t *facts)
{
    struct hf_ship_path sockets =
        runs ? hf_postgresql_ship_sockets(ship) : hf_ship_path("%s", ship->into);
    json_auto_t *assumed =
        json_pack("{s:[s, s, s, s]}", "limits", "--wal_level=logical",
                  "--max_replication_slots=1000", "--wal_log_hints=on", "--archive_mode=on");
    int r = runs ? 0
                 : start_server(ship, hf_postgresql_tool(ship, ship->data, "postgres").text,
                                server_options(ship, assumed, true), true);
    if (r == 0 && (r = hf_postgresql_ship_open(ship, sockets.text, port_of(ship), NULL)) == 0)
        r = hf_postgresql_upgrade_facts(ship, sockets.text, facts);
    return stop_server(ship, SIGINT, r);
}

static int prepare(struct hf_ship *ship, const json_t *request, bool runs, json_t *facts)
{
    if (write_rules(ship) < 0 || learn_facts(ship, runs, facts) < 0 ||
        initialize(ship, request, facts) < 0 || hf_postgresql_copy_settings(ship) < 0)
        return -EIO;
    json_auto_t *options = server_options(ship, facts, false);
    return check_settings(ship, request, options);
}

static json_t *pg_upgrade(struct hf_ship *ship, const json_t *request, const json_t *facts)
{
    struct hf_ship_path old_server = hf_postgresql_tool(ship, ship->data, "pg_ctl");
    json_auto_t *old_options = server_options(ship, facts, true);
    json_auto_t *new_options = server_options(ship, facts, false);
    long jobs = sysconf(_SC_NPROCESSORS_ONLN);
    json_t *argv = json_pack("[s, s, s, s, s, s, o, s, s, s]", new_tool(request, "pg_upgrade").path,
                             "-b", dirname(old_server.text), "-d", ship->data, "-D",
                             json_sprintf("%s/data", ship->into), "-U",
                             hf_json_text(facts, "superuser"), "--link");
    hf_ship_add(argv, "--jobs=%ld", jobs < JOBS_MAX ? jobs : JOBS_MAX);
    add_options(argv, "--old-options", old_options);
    add_options(argv, "--new-options", new_options);
    (void)setenv("PGCTLTIMEOUT", "86400", 1); /* pg_ctl would allow a checkpoint only 60 s */
    return argv;
}

/* The running server's rules may not let the engine's user log in as the first superuser. */
static int check_live(struct hf_ship *ship, const json_t *request, const json_t *facts)
{
    struct hf_ship as_superuser = *ship;
    as_superuser.user = hf_json_text(facts, "superuser");
    as_superuser.connection = NULL;
    int r = hf_postgresql_ship_open(&as_superuser, hf_postgresql_ship_sockets(ship).text,
                                    port_of(ship), NULL);
    PQfinish(as_superuser.connection);
    if (r < 0) {
        hf_ship_warn(ship, "not-checked",
                     "pg_upgrade --check cannot log in as %s, so its checks run after the stop",
                     as_superuser.user);
        return 0;
    }
    json_t *argv = pg_upgrade(ship, request, facts);
    hf_ship_add(argv, "--check");
    hf_ship_add(argv, "--old-port=%u", port_of(ship));
    return hf_ship_run(ship, ship->into, argv) == 0 ? 0 : add_cause(ship);
}

static int load_schema(struct hf_ship *ship, const json_t *request, const json_t *facts)
{
    json_t *dump = json_pack(
        "[s, s, s, s, s, s, s, s, s, s, s]", new_tool(request, "pg_dumpall").path,
        "--binary-upgrade", "--schema-only", "--no-tablespaces", "--no-role-passwords",
        "--no-password", "--file=schema.sql", "--host", hf_postgresql_ship_sockets(ship).text,
        "--role", hf_json_text(facts, "superuser"));
    hf_ship_add(dump, "--port=%u", port_of(ship));
    hf_ship_add(dump, "--no-sync");
    if (hf_ship_run(ship, ship->into, dump) < 0 ||
        start_server(ship, new_tool(request, NULL).path, server_options(ship, facts, false),
                     false) < 0)
        return -EIO;
    json_t *load = json_pack("[s, s, s, s, s, s, s, s, s, s, s]", new_tool(request, "psql").path,
                             "-Xq", "--set=ON_ERROR_STOP=1", "--set=VERBOSITY=default",
                             "--output=/dev/null", "--file=schema.sql", "--dbname=postgres",
                             "--host", ship->into, "--username", hf_json_text(facts, "superuser"));
    hf_ship_add(load, "--port=%u", port_of(ship));
    if (hf_ship_run(ship, ship->into, load) < 0)
        return hf_ship_fail(ship, "the new version rejects the schema: %s", ship->error.text);
    return hf_postgresql_ship_open(ship, ship->into, port_of(ship), NULL) < 0
               ? -EIO
               : hf_postgresql_outdated_extensions(ship, ship->into);
}

static int installed(struct hf_ship *ship, const json_t *request)
{
    static struct hf_driver_engine engine;
    char path[PATH_MAX];
    unsigned version = (unsigned)hf_json_int(request, "version");
    hf_cut(engine.bindir, sizeof(engine.bindir), "%s", hf_json_text(request, "bindir"));
    hf_cut(engine.user, sizeof(engine.user), "%s", ship->user);
    if (json_array_size(json_object_get(request, "module")) &&
        !hf_postgresql_find_module(&engine, version, path))
        hf_ship_warn(ship, "module-missing",
                     "version %u lacks " HF_MODULE ", so a failover could lose cancelled commits; "
                     "install holdfast-postgresql-%u on all nodes before the upgrade",
                     version, version);
    return hf_postgresql_libraries_load(ship, request);
}

static int try_out(struct hf_ship *ship, const json_t *request, json_t *facts)
{
    lift_timeouts(ship);
    return check_live(ship, request, facts) < 0
               ? -EIO
               : stop_server(ship, SIGQUIT, load_schema(ship, request, facts));
}

/* pg_upgrade disables the old data by renaming pg_control. That has no effect while the new name is
 * a link to the same file. The caller syncs the result. */
static int convert(struct hf_ship *ship, const json_t *request, const json_t *facts)
{
    struct hf_ship_path control = hf_ship_path("%s/global/pg_control", ship->data);
    struct hf_ship_path disabled = hf_ship_path("%s.old", control.text);
    (void)unlink(disabled.text);
    if (link(control.text, disabled.text) < 0)
        return hf_ship_fail(ship, "cannot create %s: %s", disabled.text, strerror(errno));
    json_t *argv = pg_upgrade(ship, request, facts);
    lift_timeouts(ship);
    if (hf_json_int(request, "version") >= NO_SYNC_SINCE)
        hf_ship_add(argv, "--no-sync");
    int r = hf_ship_run(ship, ship->into, argv);
    if (access(control.text, F_OK) < 0)
        (void)rename(disabled.text, control.text);
    (void)unlink(disabled.text);
    return r == 0 ? 0 : add_cause(ship);
}

/* A paused replay resumes, as for a switchover. The checkpoint shortens the replica's stop.
 * An idle primary can flush only the full pages of a record, and replay then waits for the rest. */
static int catch_up(struct hf_ship *ship, bool strict)
{
    struct hf_ship_path last = {""};
    json_auto_t *target = json_array();
    if (hf_postgresql_ship_ask(
            ship, "SELECT coalesce(pg_last_wal_receive_lsn(), '0/0'), pg_wal_replay_resume()",
            target) < 0)
        return -EIO;
    struct hf_ship_path question =
        hf_ship_path("SELECT lsn < target AND NOT (%s = %d AND "
                     "(target - '0/0') %% current_setting('wal_block_size')::int = 0), lsn "
                     "FROM pg_last_wal_replay_lsn() lsn, CAST('%s' AS pg_lsn) target",
                     HF_REPLAY_WAIT_SQL, HF_WAIT_WAL, hf_ship_cell(target, 0, 0));
    for (uint64_t until_ms = UINT64_MAX; hf_monotonic_ms() < until_ms;) {
        json_auto_t *rows = json_array();
        if (hf_postgresql_ship_ask(ship, question.text, rows) < 0)
            return -EIO;
        if (hf_ship_cell(rows, 0, 0)[0] != 't')
            return hf_postgresql_ship_ask(ship, "CHECKPOINT", NULL);
        if (strcmp(last.text, hf_ship_cell(rows, 0, 1)) != 0)
            until_ms = hf_monotonic_ms() + CATCH_UP_MS;
        last = hf_ship_path("%s", hf_ship_cell(rows, 0, 1));
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    }
    return strict
               ? hf_ship_fail(
                     ship, "the replica's replay makes no progress; end the queries that block it")
               : 0;
}

/* The maps, and the pages that nothing has written to yet, are not replicated. An unlogged relation
 * is reset to its initial fork, because this member can become the primary without a recovery. */
static bool do_without(struct hf_ship *ship, const char *missing, const char *to)
{
    const char *name = strrchr(missing, '/') + 1;
    struct hf_ship_path initial = hf_ship_path("%s_init", missing);
    if (strstr(name, "_fsm") || strstr(name, "_vm") || strchr(name, '.'))
        return true;
    return access(initial.text, F_OK) == 0 &&
           hf_ship_run(ship, NULL, json_pack("[s, s, s]", "cp", initial.text, to)) == 0;
}

static int finish(struct hf_ship *ship, const json_t *facts)
{
    const json_t *slots = json_object_get(facts, "slots");
    for (size_t n = 0; n < json_array_size(slots); n++) {
        const char *slot = json_string_value(json_array_get(slots, n));
        struct hf_ship_path create =
            hf_ship_path("SELECT pg_create_physical_replication_slot('%s') WHERE '%s' NOT IN "
                         "(SELECT slot_name FROM pg_replication_slots)",
                         slot, slot);
        if (slot && hf_postgresql_is_slot_name(slot) &&
            hf_postgresql_ship_ask(ship, create.text, NULL) < 0)
            hf_ship_warn(ship, "slot-lost", "cannot create the replication slot %s again: %s", slot,
                         ship->error.text);
    }
    return 0;
}

static int run_vacuumdb(struct hf_ship *ship, long jobs, const char *const *options)
{
    json_t *argv =
        json_pack("[s, s, s, s, s]", hf_postgresql_tool(ship, ship->data, "vacuumdb").text, "--all",
                  "--no-password", "-h", hf_postgresql_ship_sockets(ship).text);
    hf_ship_add(argv, "--port=%u", port_of(ship));
    hf_ship_add(argv, "--jobs=%ld", jobs);
    for (; *options; options++)
        hf_ship_add(argv, "%s", *options);
    return hf_ship_run(ship, NULL, argv);
}

/* The first stage would replace the statistics that pg_upgrade has kept with minimal ones. */
static int analyze_with(struct hf_ship *ship, long jobs)
{
    if (hf_postgresql_version_in(ship, ship->data) < KEEPS_STATISTICS_SINCE)
        return run_vacuumdb(ship, jobs, HF_ARGV("--analyze-in-stages"));
    int r = run_vacuumdb(ship, jobs, HF_ARGV("--analyze-in-stages", "--missing-stats-only"));
    return r < 0 ? r : run_vacuumdb(ship, jobs, HF_ARGV("--analyze-only")); /* for autovacuum */
}

/* Clients are back, and may leave only one connection free. */
static int analyze(struct hf_ship *ship)
{
    long jobs = sysconf(_SC_NPROCESSORS_ONLN);
    lift_timeouts(ship);
    if (jobs > 1 && analyze_with(ship, jobs < ANALYZE_JOBS_MAX ? jobs : ANALYZE_JOBS_MAX) == 0)
        return 0;
    return analyze_with(ship, 1);
}

const struct hf_upgrader hf_postgresql_upgrader = {
    .prepare = prepare,
    .try_out = try_out,
    .convert = convert,
    .installed = installed,
    .catch_up = catch_up,
    .do_without = do_without,
    .finish = finish,
    .analyze = analyze,
};
