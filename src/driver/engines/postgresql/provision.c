/* provision.c - PostgreSQL's part of `holdfast create` and `holdfast adopt`. */
#include "driver/provision/provision.h"

#include <signal.h>

#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/provision_config.h"
#include "driver/engines/postgresql/shipper.h"

#define MAIN_FILE "postgresql.conf"

static bool create(struct hf_provision *job)
{
    return hf_postgresql_create(&job->target, job->waldir, job->progress, job->user, &job->error) ==
           0;
}

static pid_t server(const struct hf_provision *job)
{
    struct hf_postgresql_pidfile file;
    return hf_postgresql_read_pidfile(&job->original.engine, &file) == 0 &&
                   hf_member_has_foreign_server(&job->original, file.pid, NULL)
               ? file.pid
               : 0;
}

/* The server might be running on another host. Also, replaying CREATE TABLESPACE would link the
 * copy to the original's directory. */
static bool check_stopped(struct hf_provision *job)
{
    struct hf_postgresql_control control;
    return (hf_postgresql_ask_control(&job->original.engine, &control) == 0 && control.stopped) ||
           hf_provision_fail(job,
                             "the server in %s was not shut down cleanly\n"
                             "  Start it on this node, let it recover, and run this command again.",
                             job->original.engine.data);
}

static bool check_version(struct hf_provision *job)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    unsigned version = hf_postgresql_data_version(&job->original);
    if (!version)
        return hf_provision_fail(job,
                                 "%s is not a PostgreSQL data directory that user %s can read\n"
                                 "  Name the existing data directory with --from.",
                                 engine->data, engine->user);
    if (engine->version && engine->version != version)
        return hf_provision_fail(job, "%s was created by PostgreSQL %u, but engine.version is %u",
                                 engine->data, version, engine->version);
    return hf_postgresql_program(engine, version, NULL).installed ||
           hf_provision_fail(job, "PostgreSQL %u is not installed on this node", version);
}

/* Puts the name of the configuration directory into job->settings. */
static bool find_config(struct hf_provision *job)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    struct hf_ship_path directory = job->config[0] ? hf_ship_path("%s", job->config)
                                                   : hf_postgresql_find_config(&job->original);
    char *last = strrchr(directory.text, '/');
    if (last && strcmp(last, "/" MAIN_FILE) == 0)
        *last = '\0';
    bool imported = job->mode == HF_PROVISION_IN_PLACE && !job->config[0] &&
                    hf_postgresql_has_file(engine, MAIN_FILE);
    const char *found = directory.text[0] && !imported ? directory.text : engine->data;
    hf_strbuf_add(&job->settings, found);
    if (!hf_postgresql_setting_in(&job->original, found, "data_directory").text[0])
        return hf_provision_fail(job,
                                 "%s/" MAIN_FILE " is missing or invalid\n"
                                 "  Correct it, or name the server's file with --config.",
                                 found);
    if (!job->target.copy.replicated &&
        hf_postgresql_setting_in(&job->original, found, "synchronous_standby_names").text[0] &&
        hf_postgresql_find_setting(engine->settings, "synchronous_standby_names", NULL, 0) <= 0)
        return hf_provision_fail(job,
                                 "commits would wait for the original server's standbys\n"
                                 "  Remove synchronous_standby_names from its configuration, or "
                                 "set it under engine.settings.");
    return true;
}

static bool place_tablespace(void *argument, const char *oid)
{
    const struct hf_provision *job = argument;
    const char *data = job->target.engine.data;
    bool whole = false;
    for (uint32_t d = 0; d < job->target.disk_count; d++)
        whole |= strcmp(job->target.disks[d].mount, data) == 0;
    return json_object_set_new(
               job->links, hf_ship_path("pg_tblspc/%s", oid).text,
               json_sprintf("%s%s.tablespaces/%s", data, whole ? "/.holdfast" : "", oid)) == 0;
}

static bool check_places(struct hf_provision *job)
{
    struct hf_server_places places;
    struct hf_strbuf HF_STRBUF_CLEANUP outside;
    hf_strbuf_init(&outside);
    if (hf_server_places_begin(&places, &job->target, &outside, &job->error) < 0)
        return false;
    hf_postgresql_places(&places);
    return !outside.length ||
           hf_provision_fail(job, "%.*s", (int)strcspn(outside.data, "\n"), outside.data);
}

static bool inspect(struct hf_provision *job)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    if (!check_version(job))
        return false;
    if (hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL) ||
        hf_postgresql_has_file(engine, "recovery.signal"))
        return hf_provision_fail(job,
                                 "%s is a standby or in recovery\n"
                                 "  Adopt the primary, or promote this server first.",
                                 engine->data);
    if (hf_postgresql_has_file(engine, "patroni.dynamic.json") && server(job))
        return hf_provision_fail(job,
                                 "Patroni manages the server in %s\n  Stop and disable Patroni "
                                 "on the replicas first, and then on this node.",
                                 engine->data);
    if (!find_config(job) || !hf_postgresql_review_config(job))
        return false;
    if (job->mode == HF_PROVISION_IN_PLACE)
        return check_places(job);
    return hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_tblspc", engine->data).text,
                                    place_tablespace, job) ||
           hf_provision_fail(job, "cannot list the tablespaces of %s", engine->data);
}

static bool clear(struct hf_provision *job)
{
    return hf_postgresql_clear_member(&job->target, hf_copy_judge_unused(&job->target), "",
                                      job->links, "", &job->error) == 0;
}

static bool import_config(struct hf_provision *job)
{
    (void)hf_postgresql_remove_file(&job->target.engine, HF_CLAIMED_FILE);
    return hf_postgresql_import_from(&job->target, &job->original, job->settings.data,
                                     &job->error) == 0 &&
           hf_postgresql_gather_config(job);
}

/* libpq normalizes the password as its clients do. It needs a connection object for that, but no
 * server: "=" is not a valid connection string. */
static void hash_password(const char *password, struct hf_strbuf *out)
{
    PGconn *unconnected = PQconnectStart("=");
    char *hash = PQencryptPasswordConn(unconnected, password, "", "scram-sha-256");
    if (hash)
        hf_strbuf_add(out, hash);
    PQfreemem(hash);
    PQfinish(unconnected);
}

/* Returns the database's owner, and a statement for each missing part. */
static const char missing_sql[] =
    "SELECT (SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = $1::text), "
    "(SELECT format('CREATE ROLE %I LOGIN PASSWORD ', $2::text) "
    "WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = $2)), "
    "(SELECT format('CREATE DATABASE %I OWNER %I', $1, $2) "
    "WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = $1))";

static int add_missing(struct hf_ship *ship, const struct hf_application *wanted,
                       const PGresult *missing, json_t *ret)
{
    const char *owner = PQgetvalue(missing, 0, 0), *role = PQgetvalue(missing, 0, 1);
    const char *database = PQgetvalue(missing, 0, 2);
    if (owner[0] && strcmp(owner, wanted->user) != 0)
        return hf_ship_fail(ship,
                            "the database %s belongs to %s; choose another name, or change its "
                            "owner with ALTER DATABASE",
                            wanted->database, owner);
    (void)json_object_update_new(
        ret, json_pack("{s:b, s:b}", "user", role[0] != '\0', "database", database[0] != '\0'));
    if (!wanted->hash[0])
        return 0;
    char *hash = PQescapeLiteral(ship->connection, wanted->hash, strlen(wanted->hash));
    int r = hash ? 0 : hf_ship_fail(ship, "%s", PQerrorMessage(ship->connection));
    if (r == 0 && role[0])
        r = hf_postgresql_ship_ask(ship, hf_ship_path("%s%s", role, hash).text, NULL);
    PQfreemem(hash);
    return r == 0 && database[0] ? hf_postgresql_ship_ask(ship, database, NULL) : r;
}

static int add_login(struct hf_ship *ship, const struct hf_application *wanted, json_t *ret)
{
    /* The hash stays out of the server log. */
    int r = hf_postgresql_ship_ask(
        ship,
        "SELECT pg_catalog.set_config(name, value, false) FROM (VALUES ('search_path', "
        "'pg_catalog'), ('log_statement', 'none'), ('log_min_duration_statement', '-1'), "
        "('log_min_error_statement', 'panic')) settings(name, value)",
        NULL);
    if (r < 0)
        return r;
    PGresult *missing =
        PQexecParams(ship->connection, missing_sql, 2, NULL,
                     (const char *const[]){wanted->database, wanted->user}, NULL, NULL, 0);
    r = PQntuples(missing) == 1 ? add_missing(ship, wanted, missing, ret)
                                : hf_ship_fail(ship, "%s", PQerrorMessage(ship->connection));
    PQclear(missing);
    return r;
}

const struct hf_provisioner hf_postgresql_provisioner = {
    .vital_file = "global/pg_control",
    .stop_signal = SIGINT,
    .create = create,
    .inspect = inspect,
    .server = server,
    .check_stopped = check_stopped,
    .clear = clear,
    .import_config = import_config,
    .hash_password = hash_password,
    .add_login = add_login,
};
