/*
 * copy_base.c - copies the source with pg_basebackup.
 *
 * A second connection receives the WAL through the replica's slot meanwhile, so the source need not
 * retain it. Failure modes: no second WAL sender, even on request -> the WAL is fetched at the end;
 * a connection is closed -> pg_basebackup cannot resume, so the next start begins again.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/advance.h"
#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_member.h"

#define STREAM_ATTEMPTS 2

/* "  1234/56789 kB (2%), 0/1 tablespace" */
bool hf_postgresql_progress(const char *line, char *ret, size_t size)
{
    static const char *const steps[][2] = {{": initiating base backup", ""},
                                           {": checkpoint completed", "starting"},
                                           {": waiting for background process", ""},
                                           {": syncing", "writing to disk"}};
    static struct hf_advance advance;
    for (size_t n = 0; n < sizeof(steps) / sizeof(steps[0]); n++) {
        if (strstr(line, steps[n][0])) {
            advance = (struct hf_advance){0};
            hf_cut(ret, size, "%s", steps[n][1]);
            return true;
        }
    }
    char *rest = NULL;
    uint64_t done = strtoull(line, &rest, 10);
    uint64_t all = *rest == '/' ? strtoull(rest + 1, &rest, 10) : 0;
    if (strncmp(rest, " kB", 3) != 0)
        return false;
    hf_advance_note(&advance, done << 10, all << 10, hf_monotonic_ms());
    hf_advance_text(&advance, ret, size);
    return true;
}

static int compose(const struct hf_driver_request *request, const struct hf_base_copy *base,
                   bool streams, struct hf_server_command *command, struct hf_error *error)
{
    char conninfo[HF_CONNINFO_MAX];
    int r = hf_postgresql_conninfo(request, request->copy.source, conninfo, error);
    if (r < 0)
        return r;
    (void)hf_server_add(
        command, "%s",
        hf_postgresql_program(&request->engine, (unsigned)base->version, "pg_basebackup").path);
    (void)hf_server_add(command,
                        "--dbname=%s application_name=holdfast " HF_TRANSFER_OPTIONS
                        " options='-cwal_sender_timeout=0 -ctcp_keepalives_idle=5 "
                        "-ctcp_user_timeout=" HF_TRANSFER_TIMEOUT_MS "%s'",
                        conninfo, base->version >= 14 ? " -cidle_session_timeout=0" : "");
    (void)hf_server_add(command, "--pgdata=%s/" HF_COPY_MAKING, request->engine.data);
    (void)hf_server_add(command, "--wal-method=%s", streams ? "stream" : "fetch");
    if (streams)
        (void)hf_server_add(command, "--slot=%s", hf_postgresql_slot(&request->copy));
    (void)hf_server_add(command, "--status-interval=1");
    (void)hf_server_add(command, "--checkpoint=fast");
    (void)hf_server_add(command, "--progress");
    (void)hf_server_add(command, "--verbose");
    if (base->wal.text[0])
        (void)hf_server_add(command, "--waldir=%s", base->wal.text);
    else if (!request->copy.replicated || !json_object_size(base->tablespaces))
        (void)hf_server_add(command, "--no-sync"); /* hf_copy_data_end syncs one file system */
    (void)hf_server_add(command, "--no-password");
    if (base->version >= 13)
        (void)hf_server_add(command, "--no-manifest");
    for (void *at = json_object_iter(base->tablespaces); at && r == 0 && !request->copy.replicated;
         at = json_object_iter_next(base->tablespaces, at))
        r = hf_postgresql_map_tablespace(request, json_string_value(json_object_iter_value(at)),
                                         command, error);
    return r;
}

/* pg_basebackup opens both connections before it receives a file. */
int hf_postgresql_copy_base(const struct hf_driver_request *request,
                            const struct hf_base_copy *base, hf_driver_reply_fn send, void *user,
                            struct hf_error *error)
{
    static const struct hf_copy_task task = {.doing = "building the replica",
                                             .verb = "build the replica",
                                             .progress = hf_postgresql_progress};
    for (int attempt = 0;; attempt++) {
        struct hf_server_command command = {0};
        bool streams = attempt < STREAM_ATTEMPTS;
        int r = compose(request, base, streams, &command, error);
        r = r < 0 ? r : hf_copy_run_task(request, &command, &task, send, user, error);
        if (r != -EIO || !streams || !strstr(error->text, "max_wal_senders"))
            return r;
        hf_postgresql_request_sender(request);
    }
}
