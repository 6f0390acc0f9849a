/* provision.c - PostgreSQL's part of `holdfast create` and `holdfast adopt`. */
#include "driver/provision/provision.h"

#include <signal.h>

#include "driver/engines/postgresql/copy_member.h"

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
    if (!find_config(job))
        return false;
    if (job->mode == HF_PROVISION_IN_PLACE)
        return check_places(job);
    return hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_tblspc", engine->data).text,
                                    place_tablespace, job) ||
           hf_provision_fail(job, "cannot list the tablespaces of %s", engine->data);
}

static bool clear(struct hf_provision *job)
{
    return hf_postgresql_clear_member(&job->target, job->links, "", &job->error) == 0;
}

static bool import_config(struct hf_provision *job)
{
    (void)hf_postgresql_remove_file(&job->target.engine, HF_CLAIMED_FILE);
    return hf_postgresql_import_from(&job->target, &job->original, job->settings.data,
                                     &job->error) == 0;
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
};
