/*
 * manual.c - checks a MariaDB server in maintenance mode.
 *
 * Holdfast's options are written to a file with which an administrator can start the server.
 * Without them, a replica would accept writes and a primary would write no binary log, so such a
 * server is shut down. Holdfast's own start does more than pass options, so any manually started
 * server is restarted when maintenance ends.
 */
#include "driver/engines/server/manual.h"

#include <signal.h>
#include <string.h>

#include "base/cut.h"
#include "driver/engines/mariadb/tls.h"

#define OPTION_FILE "manual.cnf"

static const char *program_of(const struct hf_driver_request *request)
{
    return hf_engine(hf_dialect(request)->kind)->program;
}

static void write_options(const struct hf_driver_request *request)
{
    struct hf_server_command command;
    struct hf_process_user user;
    struct hf_error error;
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    if (hf_process_find_user(request->engine.user, &user) < 0 ||
        hf_mariadb_command(request, program_of(request), &command, &error) < 0 ||
        hf_mariadb_give_secrets(request, &user, &command) < 0 ||
        !hf_mariadb_tls_options(request, &command))
        return;
    const char *defaults = hf_server_argument(&command, "--defaults-file=");
    if (defaults)
        hf_strbuf_addf(&file, "!include %s\n", defaults);
    hf_strbuf_add(&file, "[mysqld]\n");
    for (size_t a = 2; a < command.count; a++) {
        char *value = command.argv[a] + 2;
        const char *name = strsep(&value, "=");
        hf_mariadb_option_line(name, value ? value : "ON", &file);
    }
    if (hf_strbuf_ok(&file))
        (void)hf_server_write_own(request->instance, &user, OPTION_FILE, &file);
}

void hf_mariadb_check_manual(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_server_command running;
    pid_t pid = reply->inspect.engine_pid;
    bool needs_log = request->engine.copied || request->engine.ship[0];
    reply->inspect.needs_restart = hf_manual_was_captured(request->instance);
    if (request->op != HF_OP_ENGINE_MANUAL)
        return;
    if (pid <= 0 && request->tls.on) {
        json_auto_t *options = hf_mariadb_configured(&request->engine);
        hf_mariadb_tls_provide(request, options);
    }
    write_options(request);
    if (pid <= 0 || !hf_server_running_command(pid, &running)) {
        hf_cut(reply->text, sizeof(reply->text),
               "the server is stopped; to start it manually, run as %s: %s "
               "--defaults-file=" HF_SERVER_RUN "/%s/" OPTION_FILE,
               request->engine.user, program_of(request), request->instance);
        return;
    }
    if (!reply->inspect.needs_restart)
        return;
    const char *defaults = hf_server_argument(&running, "--defaults-file=");
    bool has_options = (defaults && strstr(defaults, OPTION_FILE)) ||
                       hf_server_argument(&running, "--binlog-format=ROW");
    reply->inspect.rejected = needs_log && !has_options && kill(pid, SIGTERM) == 0;
    hf_cut(reply->text, sizeof(reply->text), "%s",
           reply->inspect.rejected
               ? "a server that was started without " OPTION_FILE
                 " was shut down, because its changes would not be replicated or archived"
               : "the server was started manually and will be restarted when maintenance ends");
}
