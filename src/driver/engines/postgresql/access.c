/*
 * access.c - Holdfast's own sessions, and its rules in pg_hba.conf.
 *
 * Normal sequence: log in over the instance's socket as the engine's user, without a password.
 * Failure modes: pg_hba.conf refuses that -> add a peer rule, which gives the user nothing that
 * owning the data does not, and reload; the file is not writable, or the role or the database
 * refuses logins -> the caller reports it.
 */
#include "driver/engines/postgresql/access.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define OWN_RULE_MARK " # required by Holdfast"
#define ASK_MS 5000U
#define RELOAD_MS 50U

struct rules_file {
    char path[PATH_MAX];
    struct hf_strbuf text;
};

/* Runs as the engine's user. The health check and the replication stream can write at once. */
static int write_rules(void *argument)
{
    const struct rules_file *rules = argument;
    struct hf_ship_path temporary = hf_ship_path("%s.XXXXXX", rules->path);
    struct stat like;
    if (stat(rules->path, &like) < 0)
        return -errno;
    like.st_uid = geteuid();
    like.st_gid = getegid();
    const struct hf_durable_file file = {.data = rules->text.data,
                                         .length = rules->text.length,
                                         .like = &like,
                                         .unique = temporary.text};
    return hf_durable_file_write_at(AT_FDCWD, rules->path, &file);
}

static bool has_mark(const char *line, const char *mark)
{
    return memmem(line, strcspn(line, "\n"), mark, strlen(mark)) != NULL;
}

/* The rules stay where they are among Holdfast's other rules, so that neither kind keeps moving. */
static void merge_rules(const char *old, const char *mark, const char *rules, struct hf_strbuf *out)
{
    for (const char *line = old; *line;) {
        size_t length = strcspn(line, "\n");
        length += line[length] == '\n';
        bool ours = has_mark(line, OWN_RULE_MARK) || has_mark(line, HF_MEMBER_RULE_MARK) ||
                    has_mark(line, HF_TLS_RULE_MARK);
        if (!ours || has_mark(line, mark) || !line[length]) {
            hf_strbuf_add(out, rules);
            rules = "";
        }
        if (!has_mark(line, mark))
            hf_strbuf_add_bytes(out, line, length);
        line += length;
    }
    hf_strbuf_add(out, rules);
}

int hf_postgresql_install_rules(const struct hf_driver_request *request, const char *path,
                                const char *mark, const char *rules)
{
    struct hf_strbuf HF_STRBUF_CLEANUP old;
    struct rules_file file;
    hf_strbuf_init(&old);
    int r = hf_theirs_realpath(request->engine.user, path, file.path)
                ? hf_copy_data_read(request, file.path, &old)
                : -errno;
    if (r < 0)
        return r;
    hf_strbuf_init(&file.text);
    merge_rules(old.data, mark, rules, &file.text);
    bool changed = strcmp(old.data, file.text.data) != 0;
    if (changed)
        r = hf_strbuf_ok(&file.text) ? hf_theirs_do(request->engine.user, write_rules, &file)
                                     : -ENOMEM;
    hf_strbuf_release(&file.text);
    return r < 0 ? r : changed;
}

bool hf_postgresql_admit_self(const struct hf_driver_request *request)
{
    const char *user = request->engine.user;
    struct hf_server_command command;
    struct hf_error error;
    char text[8192];
    if (hf_postgresql_command(request, hf_postgresql_data_version(request), &command, &error) < 0 ||
        !hf_server_add(&command, "-Chba_file") ||
        hf_server_ask_program(&command, user, hf_monotonic_ms() + ASK_MS, text, sizeof(text)) !=
            0 ||
        !text[0])
        hf_cut(text, sizeof(text), "%s/pg_hba.conf\n", request->engine.data);
    text[strlen(text) - 1] = '\0';
    const char *last = strrchr(text, '\n'); /* warnings come first */
    struct hf_ship_path rule = hf_ship_path("local all \"%s\" peer" OWN_RULE_MARK "\n", user);
    bool installed = hf_postgresql_install_rules(request, last ? last + 1 : text, OWN_RULE_MARK,
                                                 rule.text) >= 0 &&
                     hf_postgresql_signal(request, SIGHUP);
    hf_process_sleep(hf_monotonic_ms() + RELOAD_MS);
    return installed;
}

const char *hf_postgresql_refusal(const struct hf_connection *connection)
{
    const char *state = connection->sqlstate, *reason = strstr(connection->text, "FATAL:  ");
    if (connection->unauthenticated)
        return "pg_hba.conf needs a `local` rule with the method `peer` for engine.user";
    if (!state[0] || strncmp(state, "57", 2) == 0)
        return NULL;
    return reason ? reason : connection->text;
}

static bool log_in(const struct hf_driver_request *request, struct hf_connection *connection,
                   uint64_t until_ms)
{
    const struct hf_driver_engine *engine = &request->engine;
    char directory[HF_DRIVER_PATH_MAX];
    struct hf_process_user user;
    hf_connection_close(connection);
    connection->reserved = true;
    connection->unauthenticated = false;
    if (hf_server_directory(request->instance, directory, sizeof(directory)) < 0 ||
        hf_process_find_user(engine->user, &user) < 0 || hf_process_borrow(&user) < 0)
        return false;
    enum hf_answer answer =
        hf_connection_open(connection, directory, engine->port, engine->user, until_ms);
    hf_process_give_back();
    return answer == HF_ANSWER_YES;
}

bool hf_postgresql_own_session(const struct hf_driver_request *request,
                               struct hf_connection *connection, uint64_t until_ms)
{
    bool ok = log_in(request, connection, until_ms) ||
              (connection->unauthenticated && hf_postgresql_admit_self(request) &&
               log_in(request, connection, until_ms));
    int version = PQserverVersion(connection->pg);
    struct hf_ship_path settings =
        hf_ship_path("%s%sSET search_path = pg_catalog; SET synchronous_commit = local; "
                     "SET log_statement = none; SET log_min_duration_statement = -1; SET jit = off",
                     version >= 170000 ? "SET transaction_timeout = 0; " : "",
                     version >= 140000 ? "SET idle_session_timeout = 0; " : "");
    if (ok && hf_postgresql_own_ask(connection, settings.text, until_ms))
        return true;
    hf_connection_close(connection);
    return false;
}
