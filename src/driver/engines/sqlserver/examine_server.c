/*
 * examine_server.c - what the server that runs here says: of its login's rights, its databases and
 * their files.
 *
 * Happy path: one connection, a question or two, no line. Failure modes: it does not run here ->
 * -ENOENT; it refuses the login, or is silent -> -EIO, and for people a line that says so.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/engine.h"
#include "driver/engines/server/credentials.h"
#include "driver/engines/server/places.h"
#include "driver/engines/sqlserver/examine.h"

#define LOGIN_DISABLED 18470u
#define PASSWORD_EXPIRED 18487u
#define PASSWORD_MUST_CHANGE 18488u
#define VERSION_2022 16

/* The caller closes it, whatever is returned. */
static int open_here(struct hf_sqlserver *connection, const struct hf_driver_request *request,
                     uint64_t until_ms)
{
    hf_sqlserver_init(connection);
    if (hf_server_main_process(request->instance, 0) <= 0 ||
        !hf_sqlserver_is_local(request->address))
        return -ENOENT;
    return hf_sqlserver_open(connection, request, until_ms) == HF_ANSWER_YES ? 0 : -EIO;
}

static bool is_refused(const struct hf_sqlserver *connection)
{
    unsigned error = connection->fault == HF_SQLSERVER_SAID ? connection->error : 0;
    return error == HF_SQLSERVER_LOGIN_FAILED || error == LOGIN_DISABLED ||
           error == PASSWORD_EXPIRED || error == PASSWORD_MUST_CHANGE;
}

/* A refusal quotes the first line of a file that only root may read. */
static int tell_unknown(const struct hf_sqlserver *connection,
                        const struct hf_driver_request *request, const char *what,
                        struct hf_strbuf *out)
{
    if (!hf_examined_for_people(request))
        return -EIO;
    hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_UNKNOWN), "%s cannot be determined: %s\n", what,
                   is_refused(connection) ? "the server refuses the login"
                   : connection->text[0]  ? connection->text
                                          : "timed out waiting for the server");
    return 0;
}

typedef void row_fn(const struct hf_sqlserver_row *row, void *user);

static int each_row(struct hf_sqlserver *connection, const char *question, uint64_t until_ms,
                    row_fn *each, void *user)
{
    struct hf_sqlserver_row row;
    enum hf_answer answer;
    while ((answer = hf_sqlserver_next(connection, question, until_ms, &row)) == HF_ANSWER_YES &&
           connection->state == HF_SQLSERVER_ASKING) {
        if (hf_monotonic_ms() > until_ms)
            return -EIO;
        for (unsigned c = 0; c < row.count; c++)
            hf_encoding_clean(row.values[c]); /* a name may have the end of a line in it */
        each(&row, user);
    }
    return answer == HF_ANSWER_YES ? 0 : -EIO;
}

/* what: for people, when it cannot be asked. */
static int ask_rows(const struct hf_driver_request *request, const char *what, const char *question,
                    uint64_t until_ms, row_fn *each, struct hf_strbuf *out)
{
    struct hf_sqlserver connection;
    int r = open_here(&connection, request, until_ms);
    if (r == 0)
        r = each_row(&connection, question, until_ms, each, out);
    hf_sqlserver_close(&connection);
    return r == -EIO ? tell_unknown(&connection, request, what, out) : r;
}

static void keep_row(const struct hf_sqlserver_row *row, void *user)
{
    *(struct hf_sqlserver_row *)user = *row;
}

/* ---- Rights ---- */

enum { LOGIN, MAJOR, MAY_STATE, MAY_PERFORMANCE, MAY_RENAME, NAME };

/* Of a permission that its version does not know the server says NULL. */
static const char ask_rights[] =
    "SELECT SUSER_NAME(), CAST(SERVERPROPERTY('ProductMajorVersion') AS int), "
    "HAS_PERMS_BY_NAME(NULL, NULL, 'VIEW SERVER STATE'), "
    "HAS_PERMS_BY_NAME(NULL, NULL, 'VIEW SERVER PERFORMANCE STATE'), "
    "IS_SRVROLEMEMBER('setupadmin'), (SELECT name FROM sys.servers WHERE server_id = 0)";

static bool has(const struct hf_sqlserver_row *row, unsigned column)
{
    return strcmp(row->values[column], "1") == 0;
}

static void add_grant(struct hf_strbuf *out, const char *right, const char *login)
{
    hf_strbuf_addf(out, "GRANT %s TO ", right);
    hf_sqlserver_add_name(out, login);
}

static void judge_rights(const struct hf_driver_request *request,
                         const struct hf_sqlserver_row *row, struct hf_strbuf *out)
{
    char name[HF_SQLSERVER_VALUE_MAX];
    bool finer = strtol(row->values[MAJOR], NULL, 10) >= VERSION_2022;
    if (!has(row, MAY_STATE) && !(finer && has(row, MAY_PERFORMANCE))) {
        hf_strbuf_add(out,
                      "the monitoring login lacks permission to run sp_server_diagnostics. Run: ");
        add_grant(out, finer ? "VIEW SERVER PERFORMANCE STATE" : "VIEW SERVER STATE",
                  row->values[LOGIN]);
        hf_strbuf_add(out, "\n");
    }
    hf_sqlserver_name(request, name, sizeof(name));
    if (strcasecmp(row->values[NAME], name) != 0 && !has(row, MAY_RENAME)) {
        hf_strbuf_addf(
            out, "the monitoring login lacks permission to rename the server from %s to %s. Run: ",
            row->values[NAME][0] ? row->values[NAME] : "(no name)", name);
        add_grant(out, "ALTER ANY LINKED SERVER", row->values[LOGIN]);
        hf_strbuf_add(out, "; ALTER SERVER ROLE setupadmin ADD MEMBER ");
        hf_sqlserver_add_name(out, row->values[LOGIN]);
        hf_strbuf_add(out, "\n");
    }
}

static const char ask_checkpoints[] =
    "SELECT name, SUSER_NAME() FROM sys.databases WHERE state_desc = 'ONLINE' AND is_read_only = 0 "
    "AND database_id > 4 AND ISNULL(HAS_PERMS_BY_NAME(QUOTENAME(name), 'DATABASE', 'CHECKPOINT'), "
    "0) = 0 ORDER BY name";

/* A database that was restored from another server may have a user of that name, without a login.
 */
static void tell_no_checkpoint(const struct hf_sqlserver_row *row, void *user)
{
    const char *login = row->values[1];
    hf_strbuf_add(
        hf_strbuf_tag(user, HF_FINDING_MINOR),
        "the monitoring login cannot run CHECKPOINT, so shutdowns take longer. Run: USE ");
    hf_sqlserver_add_name(user, row->values[0]);
    hf_strbuf_add(user, "; IF USER_ID(");
    hf_sqlserver_add_text(user, login);
    static const char *const before[] = {
        ") IS NULL CREATE USER ", " ELSE ALTER USER ",
        " WITH LOGIN = ", "; ALTER ROLE db_backupoperator ADD MEMBER "};
    for (size_t k = 0; k < sizeof(before) / sizeof(before[0]); k++) {
        hf_strbuf_add(user, before[k]);
        hf_sqlserver_add_name(user, login);
    }
    hf_strbuf_add(user, "\n");
}

static void tell_refusal(const struct hf_sqlserver *connection,
                         const struct hf_driver_request *request, struct hf_strbuf *out)
{
    hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_LOGIN_REFUSED),
                   "the server refuses the login of %s (error %u): %s\n",
                   hf_credentials_path(&request->engine), connection->error,
                   connection->error == HF_SQLSERVER_LOGIN_FAILED
                       ? "correct the credentials file (spaces are significant), or run CREATE "
                         "LOGIN name WITH PASSWORD = '...'"
                   : connection->error == LOGIN_DISABLED
                       ? "ALTER LOGIN name ENABLE"
                       : "ALTER LOGIN name WITH PASSWORD = '...', CHECK_EXPIRATION = OFF");
}

/* Without the file nothing was tried, and that is told of the file. */
static bool has_credentials(const struct hf_driver_request *request)
{
    struct hf_credentials credentials;
    struct hf_error error;
    int r = hf_credentials_read(&request->engine, &credentials, &error);
    explicit_bzero(&credentials, sizeof(credentials));
    return r == 0;
}

int hf_sqlserver_rights(const struct hf_driver_request *request, uint64_t until_ms,
                        struct hf_strbuf *out)
{
    struct hf_sqlserver connection;
    struct hf_sqlserver_row row = {0};
    int r = open_here(&connection, request, until_ms);
    if (r == 0)
        r = each_row(&connection, ask_rights, until_ms, keep_row, &row);
    bool told = r == 0 && row.count > NAME;
    if (told) {
        judge_rights(request, &row, out);
        r = each_row(&connection, ask_checkpoints, until_ms, tell_no_checkpoint, out);
    }
    hf_sqlserver_close(&connection);
    if (r == -ENOENT || (told && r == 0))
        return r;
    if (!has_credentials(request))
        hf_strbuf_add(
            hf_strbuf_tag(out, HF_FINDING_UNKNOWN),
            "the login's permissions cannot be determined: no credentials are available\n");
    else if (is_refused(&connection))
        tell_refusal(&connection, request, out);
    else
        return tell_unknown(&connection, request, "the login's permissions", out);
    return 0;
}

/* ---- Databases ---- */

static void tell_delayed(const struct hf_sqlserver_row *row, void *user)
{
    hf_strbuf_add(user,
                  "commits are acknowledged before they are written to disk. Run: ALTER DATABASE ");
    hf_sqlserver_add_name(user, row->values[0]);
    hf_strbuf_add(user, " SET DELAYED_DURABILITY = DISABLED\n");
}

/* With ALLOWED only a transaction that asks for it does without. */
int hf_sqlserver_durable(const struct hf_driver_request *request, uint64_t until_ms,
                         struct hf_strbuf *out)
{
    return ask_rows(request, "delayed durability",
                    "SELECT name FROM sys.databases WHERE delayed_durability_desc = 'FORCED' AND "
                    "name <> 'tempdb' ORDER BY name",
                    until_ms, tell_delayed, out);
}

static void tell_state(const struct hf_sqlserver_row *row, void *user)
{
    hf_strbuf_addf(user, "database %s is %s; see the SQL Server error log\n", row->values[0],
                   row->values[1]);
}

/* The other states are somebody's will, or pass. */
int hf_sqlserver_serves(const struct hf_driver_request *request, uint64_t until_ms,
                        struct hf_strbuf *out)
{
    return ask_rows(request, "the state of the databases",
                    "SELECT name, state_desc FROM sys.databases WHERE state_desc = 'SUSPECT' OR "
                    "state_desc = 'RECOVERY_PENDING' ORDER BY name",
                    until_ms, tell_state, out);
}

/* ---- Places ---- */

#define WHERE "the location of the database files"

static void look_at_file(const struct hf_sqlserver_row *row, void *user)
{
    struct hf_server_places *places = user;
    char what[HF_SQLSERVER_VALUE_MAX + 32], path[PATH_MAX];
    (void)snprintf(what, sizeof(what), "database %s: file", row->values[0]);
    char own[HF_SQLSERVER_VALUE_MAX];
    const char *told = row->values[1];
    /* The server takes the paths of Windows too: its C: is the root. */
    (void)snprintf(own, sizeof(own), "%s", told + (strncasecmp(told, "C:", 2) == 0 ? 2 : 0));
    for (char *at = own; (at = strchr(at, '\\')) != NULL;)
        *at = '/';
    hf_sqlserver_outside(places->request, own, path, sizeof(path));
    if (path[0] == '/') /* else at a URL */
        hf_server_places_check(places, HF_FINDING_DATA_LOCAL, what, path, true);
}

/* tempdb is made anew at each start. Without the right there is no error, and no row. */
static int look_at_files(struct hf_sqlserver *connection, struct hf_server_places *places,
                         uint64_t until_ms)
{
    struct hf_sqlserver_row login = {0};
    int r = each_row(connection,
                     "SELECT DB_NAME(database_id), physical_name FROM sys.master_files WHERE "
                     "database_id <> 2",
                     until_ms, look_at_file, places);
    if (r < 0 || connection->rows > 0 || !hf_examined_for_people(places->request))
        return r;
    r = each_row(connection, "SELECT SUSER_NAME()", until_ms, keep_row, &login);
    if (r == 0) {
        hf_strbuf_add(hf_strbuf_tag(places->out, HF_FINDING_UNKNOWN),
                      WHERE " cannot be determined: ");
        add_grant(places->out, "VIEW ANY DEFINITION", login.values[0]);
        hf_strbuf_add(places->out, "\n");
    }
    return r;
}

/* What was found without the server counts as well. */
int hf_sqlserver_places(const struct hf_driver_request *request, uint64_t until_ms,
                        struct hf_strbuf *out)
{
    struct hf_server_places places;
    struct hf_sqlserver connection;
    if (hf_server_places_begin(&places, request, out, NULL) < 0 || places.count == 0)
        return -ENOENT;
    int r = open_here(&connection, request, until_ms);
    if (r == 0)
        r = look_at_files(&connection, &places, until_ms);
    hf_sqlserver_close(&connection);
    if (r == -ENOENT && hf_examined_for_people(request))
        hf_strbuf_add(hf_strbuf_tag(out, HF_FINDING_UNKNOWN),
                      WHERE " cannot be determined: the server is not running\n");
    else if (r < 0)
        (void)tell_unknown(&connection, request, WHERE, out);
    return 0;
}
