/*
 * examine.c - what speaks against a PostgreSQL instance here (engines/examine.h).
 *
 * `postgres -C NAME` reads the settings as a start would, prints one and ends. Where the data is
 * mounted it reads the files there as well, elsewhere only those of the command line: it looks for
 * its folder once they are taken. Of pg_hba.conf the running server says whether it would take it.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/secret.h"
#include "driver/disk/mark.h"
#include "driver/engines/postgresql/connection.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/exposure.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/postgresql/preload.h"
#include "driver/engines/server/needs.h"
#include "driver/engines/server/slips.h"

#define BLOCK_BYTES 8192
#define NOWHERE "/nonexistent"
#define TAKEN_MS 2000u /* about one round of examinations */
#define TAKEN_MAX 4u

struct library_search {
    const struct hf_driver_engine *engine;
    const char *file;
    unsigned version; /* the newest that has the file; 0 = none */
};

static bool newest_with(void *user, const struct hf_program *server)
{
    struct library_search *search = user;
    char path[PATH_MAX];
    hf_postgresql_library(search->engine, server->major, search->file, path, sizeof(path));
    if (server->major > search->version && access(path, F_OK) == 0)
        search->version = server->major;
    return true;
}

static bool keep_looking(void *user, const struct hf_program *server)
{
    struct hf_program *wanted = user;
    wanted->installed = !wanted->major || !server->major || server->major == wanted->major;
    return !wanted->installed;
}

/* The daemon's event loop calls this, so it runs no program. A server in a directory without a
 * version counts, and lacks_server checks it. */
bool hf_postgresql_is_installed(const struct hf_driver_request *request)
{
    struct hf_program wanted = {.major = request->engine.version};
    if (request->engine.bindir[0])
        return hf_postgresql_program(&request->engine, 0, NULL).installed;
    hf_program_each(HF_ENGINE_POSTGRESQL, "", keep_looking, &wanted);
    return wanted.installed;
}

uint16_t hf_postgresql_data_version(const struct hf_driver_request *request)
{
    unsigned version = 0;
    return hf_postgresql_read_version(&request->engine, &version) == 0 ? (uint16_t)version : 0;
}

/* One set of settings; what a profile says comes as settings, for its file may not be here. */
static int try_settings(const struct hf_driver_request *request, unsigned version,
                        const char *settings, uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_driver_request asked = *request;
    struct hf_server_command command;
    struct hf_error error;
    char text[8192];
    asked.engine.degraded[0] = '\0';
    asked.engine.paced = false;
    (void)snprintf(asked.engine.settings, sizeof(asked.engine.settings), "%s", settings);
    hf_secrets_without(asked.engine.settings);
    if (hf_postgresql_command(&asked, version, &command, &error) < 0 ||
        !hf_server_add(&command, "-C") || !hf_server_add(&command, "port")) {
        hf_strbuf_addf(out, "%s\n", error.text);
        return 0;
    }
    if (access(command.argv[0], X_OK) < 0)
        return -ENOENT;
    int r = hf_server_ask_program(&command, asked.engine.user, until_ms, text, sizeof(text));
    if (r > 0 && !strstr(text, "could not access directory \"" NOWHERE "\""))
        hf_postgresql_add_lines(text, out);
    return r < 0 ? r : 0;
}

/* Without data all depends on program, user and settings: those that were taken just now for
 * another instance need no second process, which costs more than all else that is looked at. */
static int try_once(const struct hf_driver_request *request, unsigned version, const char *settings,
                    uint64_t until_ms, struct hf_strbuf *out)
{
    static struct taken {
        char what[HF_DRIVER_SETTINGS_MAX + sizeof(request->engine.user) + HF_DRIVER_PATH_MAX + 16];
        uint64_t until_ms;
    } taken[TAKEN_MAX];
    static unsigned next;
    struct taken now;
    size_t before = out->length;
    if (strcmp(request->engine.data, NOWHERE) != 0)
        return try_settings(request, version, settings, until_ms, out);
    (void)snprintf(now.what, sizeof(now.what), "%u %s %s\n%s", version, request->engine.user,
                   request->engine.bindir, settings);
    for (unsigned t = 0; t < TAKEN_MAX; t++)
        if (hf_monotonic_ms() < taken[t].until_ms && strcmp(taken[t].what, now.what) == 0)
            return 0;
    int r = try_settings(request, version, settings, until_ms, out);
    now.until_ms = hf_monotonic_ms() + TAKEN_MS;
    if (r == 0 && out->length == before)
        taken[next++ % TAKEN_MAX] = now;
    return r;
}

struct question {
    const char *text;
    struct hf_strbuf *rows; /* gets a line for each */
};

/* Of the running server, in one session, until one fails; -ENOENT: it does not run here. */
static int ask_all(const struct hf_driver_request *request, const struct question *questions,
                   size_t count, uint64_t until_ms);

/* It serves on with the rules that it read before, and would not start with these; but for a rule
 * of connections that cannot come, which it passes over. */
static const char bad_rules[] =
    "(SELECT pg_catalog.concat(error, '; line ', line_number, ' of ', coalesce("
    "pg_catalog.to_jsonb(r) ->> 'file_name', pg_catalog.current_setting('hba_file'))) FROM "
    "pg_catalog.pg_hba_file_rules r WHERE error NOT LIKE '%record cannot match because%' ORDER BY "
    "line_number) UNION ALL SELECT pg_catalog.concat(pg_catalog.current_setting('hba_file'), "
    "' has no rules') WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_hba_file_rules)";

static int settings(const struct hf_driver_request *request, uint64_t until_ms,
                    struct hf_strbuf *out)
{
    struct hf_driver_request asked = *request;
    size_t before = out->length;
    unsigned version = 0;
    if (hf_postgresql_read_version(&request->engine, &version) < 0) {
        version = request->engine.version ? request->engine.version
                                          : hf_postgresql_program(&request->engine, 0, NULL).major;
        (void)snprintf(asked.engine.data, sizeof(asked.engine.data), NOWHERE);
    }
    /* `adopt` and the first start of a member import a configuration that is kept elsewhere. */
    if (!hf_postgresql_has_file(&request->engine, "postgresql.conf") &&
        (request->copy.replicated ||
         (hf_postgresql_data_version(request) && !hf_server_main_process(request->instance, 0) &&
          hf_postgresql_find_config(request).text[0])))
        (void)snprintf(asked.engine.data, sizeof(asked.engine.data), NOWHERE);
    int r = try_once(&asked, version, request->engine.settings, until_ms, out);
    if (r == 0 && request->engine.degraded[0])
        r = try_once(&asked, version, request->engine.degraded, until_ms, out);
    if (r < 0)
        return r;
    bool taken = out->length == before;
    struct hf_strbuf HF_STRBUF_CLEANUP values;
    hf_strbuf_init(&values);
    const struct question questions[] = {{hf_postgresql_next_values, &values}, {bad_rules, out}};
    r = ask_all(request, questions, 2, until_ms);
    if (taken)
        hf_postgresql_slips(request, values.data, out);
    return r == -ENOENT || geteuid() != 0 || out->length > before ? 0 : r;
}

static int places(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_server_places places;
    if (hf_server_places_begin(&places, request, out, NULL) < 0 || places.count == 0)
        return -ENOENT;
    hf_postgresql_places(&places);
    return 0;
}

/* ---- The running server ---- */

/* A row for each; those that a role or a database has hold for its sessions only. */
static const char losing[] =
    "SELECT says FROM (SELECT pg_catalog.concat(name, ' is ', setting, ' (', "
    "coalesce(sourcefile, source), ')') AS says FROM pg_catalog.pg_settings WHERE setting = 'off' "
    "AND name IN ('fsync', 'full_page_writes', 'synchronous_commit') OR setting = 'on' AND name = "
    "'data_sync_retry' UNION ALL SELECT pg_catalog.concat(one, ' for role ', coalesce(r.rolname, "
    "'any'), ' in database ', coalesce(d.datname, 'any')) FROM pg_catalog.pg_db_role_setting s "
    "LEFT JOIN pg_catalog.pg_roles r ON r.oid = setrole LEFT JOIN pg_catalog.pg_database d ON "
    "d.oid = setdatabase, pg_catalog.unnest(setconfig) one WHERE one ~* "
    "'^synchronous_commit=(off|false|no|0)$') all_of_them ORDER BY 1";

/* Ours, in /run, is written at each start. */
static const char read_files[] =
    "SELECT says FROM (SELECT pg_catalog.concat(name, ' ', setting) AS says FROM "
    "pg_catalog.pg_settings WHERE setting LIKE '/%' AND setting NOT LIKE '/run/holdfast/%' AND "
    "(name IN ('config_file', 'hba_file', 'ident_file') OR name LIKE 'ssl%file' AND "
    "pg_catalog.current_setting('ssl') = 'on') UNION SELECT pg_catalog.concat('include ', "
    "sourcefile) FROM pg_catalog.pg_settings WHERE sourcefile NOT LIKE '/run/holdfast/%' AND "
    "sourcefile <> pg_catalog.current_setting('config_file')) all_of_them ORDER BY 1";

/* By its name alone, or below $libdir/, a library is PostgreSQL's own; where it is not found so,
 * nobody knows where else (dynamic_library_path). */
static const char read_libraries[] =
    "SELECT pg_catalog.concat(name, ' ', path) FROM (SELECT s.name, pg_catalog.concat(CASE WHEN "
    "one LIKE '/%' THEN '' ELSE pg_catalog.concat(c.setting, '/') END, "
    "pg_catalog.regexp_replace(one, '^\\$libdir/|\\.so$', '', 'g'), '.so') AS path FROM "
    "pg_catalog.pg_config() c, pg_catalog.pg_settings s, "
    "pg_catalog.regexp_split_to_table(s.setting, '[ \",]+') one WHERE c.name = 'PKGLIBDIR' AND "
    "s.name IN ('shared_preload_libraries', 'session_preload_libraries') AND one <> '' AND "
    "one NOT LIKE '/%/" HF_MODULE ".so') libraries "
    "WHERE (pg_catalog.pg_stat_file(path, true)).size IS NOT NULL ORDER BY 1";

static const char read_buffers[] =
    "SELECT pg_catalog.concat(name, ' ', pg_catalog.current_setting(name)) FROM "
    "pg_catalog.unnest(ARRAY['shared_buffers', 'max_connections', 'huge_pages']) name";

/* While it is not NULL, all questions go over this one: each connection is a process of the server.
 */
static struct hf_connection *kept;

void hf_postgresql_together(bool on)
{
    static struct hf_connection connection;
    if (kept)
        hf_connection_close(kept);
    hf_connection_init(&connection);
    kept = on ? &connection : NULL;
}

/* 0 or a negative errno. */
static int connect_as_user(const struct hf_driver_request *request, uint64_t until_ms,
                           struct hf_connection *connection)
{
    char directory[HF_DRIVER_PATH_MAX];
    struct hf_process_user user;
    const struct hf_driver_engine *engine = &request->engine;
    if (hf_server_main_process(request->instance, 0) <= 0)
        return -ENOENT;
    if (hf_server_directory(request->instance, directory, sizeof(directory)) < 0 ||
        hf_process_find_user(engine->user, &user) < 0 || hf_process_borrow(&user) < 0)
        return -EPERM;
    connection->reserved = true;
    enum hf_answer answer =
        hf_connection_open(connection, directory, engine->port, engine->user, until_ms);
    hf_process_give_back();
    return answer == HF_ANSWER_YES ? 0 : -EIO;
}

static int ask_all(const struct hf_driver_request *request, const struct question *questions,
                   size_t count, uint64_t until_ms)
{
    struct hf_connection own;
    hf_connection_init(&own);
    struct hf_connection *connection = kept ? kept : &own;
    int r = connection->state == HF_CONNECTION_IDLE
                ? 0
                : connect_as_user(request, until_ms, connection);
    for (size_t q = 0; q < count && r == 0; q++) {
        connection->rows = questions[q].rows;
        r = hf_connection_ask(connection, questions[q].text, until_ms) == HF_ANSWER_YES ? 0 : -EIO;
    }
    connection->rows = NULL;
    if (r < 0 || !kept)
        hf_connection_close(connection);
    return r;
}

static int ask_server(const struct hf_driver_request *request, const char *question,
                      uint64_t until_ms, struct hf_strbuf *out)
{
    return ask_all(request, &(struct question){question, out}, 1, until_ms);
}

static int ask_needs(const struct hf_driver_request *request, uint64_t until_ms,
                     struct hf_strbuf *out)
{
    int r = hf_postgresql_tablespaces(request, ask_server, until_ms, out); /* first: a start counts
                                                                              on it */
    if (r == 0)
        hf_mark_tell(request, out);
    if (r == 0)
        r = ask_server(request, read_buffers, until_ms, out);
    if (r == 0)
        r = hf_server_files(request, ask_server, read_files, until_ms, out);
    if (r == 0)
        hf_postgresql_tell_rules(request->engine.user, out);
    return r == 0 ? hf_server_files(request, ask_server, read_libraries, until_ms, out) : r;
}

static int needs(const struct hf_driver_request *request, uint64_t until_ms, struct hf_strbuf *out)
{
    hf_postgresql_together(true);
    int r = ask_needs(request, until_ms, out);
    hf_postgresql_together(false);
    return r;
}

/* Where no server runs that could be asked, of the settings of the instance. While nobody says
 * which version the data is of, any that has a library will do. */
static void lacks_libraries(const struct hf_driver_request *request, const char *name,
                            struct hf_strbuf *out)
{
    char list[HF_DRIVER_SETTINGS_MAX];
    char *rest = list;
    const char *one;
    const char *settings = request->engine.settings;
    unsigned stated = request->engine.version;
    if (!stated)
        (void)hf_postgresql_read_version(&request->engine, &stated);
    if (hf_postgresql_find_setting(settings, name, list, sizeof(list)) <= 0 ||
        hf_postgresql_find_setting(settings, "dynamic_library_path", NULL, 0) > 0)
        return;
    while ((one = strsep(&rest, " \",")) != NULL) {
        char path[HF_DRIVER_SETTINGS_MAX + 64], file[HF_DRIVER_SETTINGS_MAX + 8];
        const char *end = strrchr(one, '.');
        const char *so = end && strcmp(end, ".so") == 0 ? "" : ".so";
        bool own = strncmp(one, "$libdir/", 8) == 0;
        (void)snprintf(file, sizeof(file), "%s%s", own ? one + 8 : one, so);
        struct library_search search = {&request->engine, file, stated};
        if (!stated)
            hf_program_each(HF_ENGINE_POSTGRESQL, "", newest_with, &search);
        hf_postgresql_library(&request->engine, search.version, file, path, sizeof(path));
        if (one[0] == '/')
            (void)snprintf(path, sizeof(path), "%s%s", one, so);
        if (one[0])
            hf_server_need(request, name, path, out);
    }
}

static void lacks_memory(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_postgresql_memory asked = {.block = BLOCK_BYTES};
    hf_server_least(request, "shared_buffers", asked.buffers, sizeof(asked.buffers));
    hf_server_least(request, "max_connections", asked.connections, sizeof(asked.connections));
    hf_server_least(request, "huge_pages", asked.huge_pages, sizeof(asked.huge_pages));
    hf_postgresql_need_memory(&asked, out);
}

static void lacks_server(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    if (request->engine.version && !hf_examined_for_people(request) &&
        hf_postgresql_is_installed(request) &&
        !hf_postgresql_program(&request->engine, 0, NULL).installed)
        hf_strbuf_addf(out, "PostgreSQL %u is not installed on this node\n",
                       request->engine.version);
}

static int lacks(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    static const char *const names[] = {
        "config_file", "hba_file",     "ident_file",  "ssl_cert_file",      "ssl_key_file",
        "ssl_ca_file", "ssl_crl_file", "ssl_crl_dir", "ssl_dh_params_file", NULL};
    hf_server_needs(request, names, out);
    hf_postgresql_compare_rules(request, out);
    lacks_server(request, out);
    lacks_memory(request, out);
    lacks_libraries(request, "shared_preload_libraries", out);
    lacks_libraries(request, "session_preload_libraries", out);
    return 0;
}

/* One that follows another server is meant to be so. */
static const char only_reads[] =
    "SELECT 'the server is read-only: it is in recovery without a primary; to end recovery, run "
    "SELECT pg_promote()' WHERE pg_catalog.pg_is_in_recovery() AND NOT EXISTS (SELECT FROM "
    "pg_catalog.pg_stat_wal_receiver WHERE sender_host <> "
    "pg_catalog.current_setting('listen_addresses'))";

static int serves(const struct hf_driver_request *request, uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_postgresql_control control;
    hf_slips_databases(request, "base", "PG_VERSION", out);
    bool writes = hf_postgresql_ask_control(&request->engine, &control) == 0 && control.crashed;
    return writes ? 0 : ask_server(request, only_reads, until_ms, out);
}

static const char lacks_module[] =
    "SELECT 1 WHERE NOT " HF_MODULE_LOADED_SQL " AND EXISTS (SELECT FROM pg_catalog.pg_settings "
    "WHERE name IN ('synchronous_standby_names', 'primary_slot_name') AND setting ~ "
    "'" HF_COPY_PREFIX "[0-9n]')";

/* The daemon learns about the module from copy_audit.c. */
static int durable(const struct hf_driver_request *request, uint64_t until_ms,
                   struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lacking;
    hf_strbuf_init(&lacking);
    const struct question questions[] = {{losing, out}, {lacks_module, &lacking}};
    int r = ask_all(request, questions, hf_examined_for_people(request) ? 2 : 1, until_ms);
    if (lacking.length)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_MINOR),
                       "a promotion can lose cancelled commits and the rows of subscriptions, "
                       "because the module " HF_MODULE " is not loaded; install the package "
                       "holdfast-postgresql-%u and restart the instance\n",
                       hf_postgresql_data_version(request));
    return r;
}

int hf_postgresql_examine(const struct hf_driver_request *request, enum hf_examination what,
                          uint64_t until_ms, struct hf_strbuf *out)
{
    switch (what) {
    case HF_EXAMINE_SETTINGS:
        return settings(request, until_ms, out);
    case HF_EXAMINE_PLACES:
        return places(request, out);
    case HF_EXAMINE_DURABLE:
        return durable(request, until_ms, out);
    case HF_EXAMINE_FILES:
        return hf_server_files(request, ask_server, read_files, until_ms, out);
    case HF_EXAMINE_NEEDS:
        return needs(request, until_ms, out);
    case HF_EXAMINE_LACKS:
        return lacks(request, out);
    case HF_EXAMINE_SERVES:
        return serves(request, until_ms, out);
    case HF_EXAMINE_CHECKS:
        return hf_postgresql_try_checks(request, until_ms, out);
    case HF_EXAMINE_ACCESS:
        return hf_postgresql_open_rules(request, ask_server, until_ms, out);
    case HF_EXAMINE_STATES:
    case HF_EXAMINE_LOGIN:
    case HF_EXAMINE_RIGHTS:
        return -EOPNOTSUPP;
    }
    return -EINVAL;
}
