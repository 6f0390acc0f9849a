/*
 * upgrade.c - the checks before a member changes its release series, and mariadb-upgrade.
 *
 * MySQL upgrades its data when it starts. MariaDB starts with the old system tables, so
 * mariadb-upgrade runs before the member replicates or is promoted. Every member runs it for
 * itself, without the binary log. It records the series last, so an interrupted run is repeated at
 * the next start.
 */
#include "driver/engines/mariadb/upgrade.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/json.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define ASK_MS 30000U
#define CONNECT_S 3U
#define ANSWER_S 20U
#define FRM_VERSION_AT 51           /* in a table definition: the server that wrote it */
#define RECORD "mysql_upgrade_info" /* every version of mariadb-upgrade reads this name */
#define NAMED_MAX "10"
#define UTF8_SINCE "11.6"

/* ---- mariadb-upgrade ---- */

/* `id` is a version such as 101106. */
static struct hf_server_version series_of(unsigned long id)
{
    struct hf_server_version series = {""};
    if (id)
        hf_cut(series.text, sizeof(series.text), "%lu.%lu", id / 10000, id / 100 % 100);
    return series;
}

/* A replica that was built from a physical backup has no record. */
static struct hf_server_version series_of_data(const struct hf_driver_engine *engine)
{
    const char *const *names = hf_engine(HF_ENGINE_MARIADB)->data_version;
    for (unsigned n = 0; n < HF_ENGINE_FILES_MAX && names[n]; n++) {
        char text[128] = "";
        (void)hf_server_read_file(engine->user, engine->data, names[n], text, sizeof(text));
        if (hf_server_version_parse(text).text[0])
            return hf_server_version_parse(text);
    }
    uint32_t id = 0;
    int fd = hf_theirs_open(
        engine->user, hf_ship_path("%s/%s", engine->data, hf_mariadb_dialect.system_file).text,
        O_RDONLY, 0);
    if (fd >= 0 && pread(fd, &id, sizeof(id), FRM_VERSION_AT) != sizeof(id))
        id = 0;
    hf_ship_close(&fd);
    return series_of(le32toh(id));
}

/* A dump has replaced the system tables by those of the primary. */
static struct hf_server_version series_of_dump(const struct hf_driver_request *request)
{
    MYSQL *source = NULL;
    struct hf_error ignored;
    bool admits =
        hf_mariadb_source_open(request, CONNECT_S, ANSWER_S, &source, &ignored) == HF_SOURCE_ADMITS;
    struct hf_server_version series = series_of(admits ? mysql_get_server_version(source) : 0);
    mysql_close(source);
    return series;
}

/* The run changes the table definitions, and cannot write a record that belongs to root. */
static bool record_old_series(struct hf_mariadb_start *start, struct hf_server_version old)
{
    const struct hf_driver_engine *engine = &start->request->engine;
    const char *const *names = hf_engine(HF_ENGINE_MARIADB)->data_version;
    for (unsigned n = 0; n < HF_ENGINE_FILES_MAX && names[n]; n++) {
        struct hf_ship_path path = hf_ship_path("%s/%s", engine->data, names[n]);
        if (strcmp(names[n], RECORD) != 0 || hf_theirs_access(engine->user, path.text, W_OK) < 0)
            (void)hf_theirs_unlink(engine->user, path.text);
    }
    int r = hf_mariadb_write_file(engine->user, engine->data, RECORD,
                                  hf_ship_path("%s.0-MariaDB", old.text).text);
    if (r < 0)
        hf_error_set(&start->error, "cannot write %s/" RECORD ": %s", engine->data, strerror(-r));
    return r == 0;
}

/* The check of the tables is one phase, with a line for each table. */
static bool find_phase(const char *line, char *ret, size_t size)
{
    const char *last = strrchr(line, ' ');
    if (last && strcmp(last, " OK") == 0) {
        hf_cut(ret, size, "checked %.*s", (int)strcspn(line, " "), line);
        return true;
    }
    if (strncmp(line, "Phase ", strlen("Phase ")) != 0)
        return false;
    hf_cut(ret, size, "%s", line);
    return true;
}

static bool run_upgrade(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    const struct hf_copy_task task = {"running mariadb-upgrade", "run mariadb-upgrade", find_phase};
    struct hf_server_command command = {0};
    struct hf_mariadb_argument login;
    char directory[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(request->instance, directory, sizeof(directory));
    if (hf_mariadb_client_options(request->engine.user, directory, &login, &start->error) < 0)
        return false;
    (void)hf_server_add(&command, "%s", hf_mariadb_tool(&request->engine, "mariadb-upgrade").path);
    (void)hf_server_add(&command, "%s", login.text);
    (void)hf_server_add(&command, "--tmpdir=%s", directory); /* it stores the password there */
    (void)hf_mariadb_add_options(&command, HF_ARGV("force", "skip-write-binlog"));
    return hf_copy_run_task(request, &command, &task, start->send, start->user, &start->error) == 0;
}

bool hf_mariadb_upgrade_data(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    char running[sizeof(struct hf_server_version)];
    struct hf_error ignored;
    if (!request->copy.replicated || hf_dialect(request) != &hf_mariadb_dialect)
        return true;
    struct hf_server_version data = start->loads && !start->physical
                                        ? series_of_dump(request)
                                        : series_of_data(&request->engine);
    /* A server that has no free connection still starts. */
    if (!data.text[0] || hf_mariadb_series(request, running, sizeof(running), &ignored) < 0 ||
        strverscmp(data.text, running) >= 0)
        return true;
    return record_old_series(start, data) && run_upgrade(start);
}

/* ---- Checks ---- */

int hf_mariadb_series(const struct hf_driver_request *request, char *ret, size_t size,
                      struct hf_error *error)
{
    struct hf_mariadb own;
    hf_mariadb_init(&own);
    bool answered = hf_mariadb_do(&own, request, "SELECT @@version", hf_monotonic_ms() + ASK_MS);
    if (answered)
        hf_cut(ret, size, "%s", hf_server_version_parse(own.value).text);
    else
        hf_error_set(error, "cannot read the version of the running server: %s", own.text);
    hf_mariadb_close(&own);
    return answered ? 0 : -EIO;
}

static bool is_supported(const struct hf_driver_request *request, const char *running,
                         const char *wanted, struct hf_error *error)
{
    const struct hf_mariadb_dialect *dialect = hf_dialect(request);
    if (strverscmp(wanted, running) < 0)
        hf_error_set(error,
                     "%s %s is running, and cannot be downgraded to %s; restore a backup instead",
                     hf_engine(dialect->kind)->name, running, wanted);
    else if (dialect == &hf_mysql_dialect && strcmp(running, wanted) != 0 &&
             (strcmp(running, "8.0") != 0 || strcmp(wanted, "8.4") != 0))
        hf_error_set(error, "cannot upgrade MySQL from %s to %s; only 8.0 to 8.4 is supported",
                     running, wanted);
    else
        return true;
    return false;
}

static bool is_installed(const struct hf_driver_request *request, const char *wanted,
                         struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    const char *name = hf_engine(hf_dialect(request)->kind)->name;
    struct hf_server_version found = hf_mariadb_version(engine, hf_monotonic_ms() + ASK_MS);
    if (strcmp(found.text, wanted) == 0)
        return hf_dialect(request) != &hf_mariadb_dialect ||
               hf_mariadb_has_tools(engine, HF_ARGV("mariadb-upgrade", "mariadb-check", "mariadb"),
                                    error);
    hf_error_set(error,
                 "%s %s is not installed: %s %s%s. Install it on the node of every member, or name "
                 "its directory with --bindir",
                 name, wanted, hf_mariadb_tool(engine, NULL).path,
                 found.text[0] ? "has version " : "cannot be run", found.text);
    return false;
}

static bool accepts_settings(const struct hf_driver_request *request, const char *wanted,
                             struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    hf_strbuf_init(&found);
    int r = hf_mariadb_examine(request, HF_EXAMINE_SETTINGS, hf_monotonic_ms() + ASK_MS, &found);
    if (r < 0)
        hf_error_set(error, "cannot check the settings with version %s: %s", wanted, strerror(-r));
    else if (found.length)
        hf_error_set(error,
                     "version %s would not start: %.*s. Correct engine.settings or %s/my.cnf",
                     wanted, (int)strcspn(found.data, "\n"), found.data, request->engine.data);
    return r == 0 && !found.length;
}

/* `names` is a query for the column `name`. Fails with the first of those, if there are any. */
static bool finds_none(const struct hf_driver_request *request, const char *names,
                       const char *problem, const char *advice, struct hf_error *error)
{
    struct hf_mariadb own;
    struct hf_strbuf HF_STRBUF_CLEANUP list;
    struct hf_ship_path query = hf_ship_path(
        "SELECT GROUP_CONCAT(IF(n > " NAMED_MAX ", '...', name) ORDER BY n SEPARATOR ', ') FROM "
        "(SELECT name, ROW_NUMBER() OVER (ORDER BY name) AS n FROM (%s) AS a) AS b "
        "WHERE n <= " NAMED_MAX " + 1",
        names);
    hf_strbuf_init(&list);
    hf_mariadb_init(&own);
    bool answered = hf_mariadb_read(&own, request, query.text, hf_monotonic_ms() + ASK_MS, &list);
    int length = list.length ? (int)strcspn(list.data, "\n") : 0;
    if (!answered)
        hf_error_set(error, "cannot check the running server: %s", own.text);
    else if (length)
        hf_error_set(error, "%s: %.*s. %s", problem, length, list.data, advice);
    hf_mariadb_close(&own);
    return answered && !length;
}

static bool suits_mysql_8_4(const struct hf_driver_request *request, struct hf_error *error)
{
    static const char accounts[] =
        "SELECT CONCAT(User, '@', Host) AS name FROM mysql.user WHERE plugin = "
        "'mysql_native_password' AND account_locked = 'N'";
    static const char counters[] =
        "SELECT CONCAT(table_schema, '.', table_name) AS name FROM information_schema.columns "
        "WHERE extra LIKE '%auto_increment%' AND data_type IN ('float', 'double')";
    json_auto_t *options = hf_mariadb_configured(&request->engine);
    bool enabled = hf_word_in(strcasecmp, hf_json_text(options, "mysql_native_password"),
                              HF_ARGV("on", "true", "1", "force", "force_plus_permanent"));
    return (enabled ||
            finds_none(request, accounts,
                       "MySQL 8.4 would lock out these accounts, which use mysql_native_password",
                       "Change them to caching_sha2_password, or add "
                       "`loose_mysql_native_password: on` to engine.settings",
                       error)) &&
           finds_none(request, counters,
                      "MySQL 8.4 rejects AUTO_INCREMENT on a FLOAT or DOUBLE column, as in",
                      "Change those columns to an integer type", error);
}

/* A replica's my.cnf has the value that its primary had, so only some members would change. */
static bool keeps_character_set(const struct hf_driver_request *request, const char *running,
                                const char *wanted, struct hf_error *error)
{
    if (strverscmp(running, UTF8_SINCE) >= 0 || strverscmp(wanted, UTF8_SINCE) < 0)
        return true;
    json_auto_t *options = hf_mariadb_configured(&request->engine);
    if (json_object_get(options, "character_set_server"))
        return true;
    hf_error_set(error,
                 "MariaDB %s changes the default of character_set_server from latin1 to utf8mb4, "
                 "and this member does not set it. Add one of them to engine.settings, so that all "
                 "members agree",
                 wanted);
    return false;
}

int hf_mariadb_check_series(const struct hf_driver_request *request, const char *running,
                            const char *wanted, struct hf_error *error)
{
    if (!is_supported(request, running, wanted, error) || !is_installed(request, wanted, error) ||
        !accepts_settings(request, wanted, error))
        return -EINVAL;
    if (strcmp(running, wanted) == 0)
        return 0;
    bool fit = hf_dialect(request) == &hf_mysql_dialect
                   ? suits_mysql_8_4(request, error)
                   : keeps_character_set(request, running, wanted, error);
    return fit ? 0 : -EINVAL;
}
