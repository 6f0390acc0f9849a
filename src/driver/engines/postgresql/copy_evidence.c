/*
 * copy_evidence.c - finds the traces of a server that ran outside Holdfast's commit rule.
 *
 * Only PostgreSQL's own files count, so the result is the same for a directory that an older
 * release has run. `pg_ctl restart` leaves no trace, because it keeps Holdfast's options.
 */
#include <string.h>

#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/server/replacing.h"

/* The file is not synced, so an empty one proves nothing. Holdfast passes the sockets last. */
bool hf_postgresql_had_other_options(const struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP options;
    hf_strbuf_init(&options);
    if (hf_copy_data_read(request, "postmaster.opts", &options) < 0 || !strchr(options.data, '\n'))
        return false;
    if (strstr(options.data,
               "." HF_REPLACE_NEW "/")) /* for a restore or an upgrade, without clients */
        return false;
    const char *sockets = strstr(options.data, "unix_socket_directories=" HF_SERVER_RUN "/");
    return !sockets || strcasestr(sockets + strcspn(sockets, "\""), "synchronous") ||
           !strstr(options.data, "config_file=" HF_SERVER_RUN "/");
}

/* The server syncs pg_control before its first commit, so this trace survives any power cut. */
static bool ran_without_hints(const struct hf_driver_request *request)
{
    char text[8192];
    if (!request->copy.replicated ||
        hf_postgresql_find_setting(request->engine.settings, "wal_log_hints", NULL, 0) > 0 ||
        !hf_postgresql_controldata(&request->engine, text, sizeof(text)))
        return false;
    const char *hints = strstr(text, "wal_log_hints setting:");
    return hints && strncmp(strchrnul(hints, '\n') - 4, " off", 4) == 0;
}

static bool overrides_commit_rule(const struct hf_driver_request *request)
{
    static const char *const standbys[] = {"synchronous_standby_names", NULL};
    static const char *const commit[] = {"synchronous_commit", NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    (void)hf_copy_data_read(request, "postgresql.auto.conf", &file);
    for (char *rest = file.length ? file.data : NULL; rest;) {
        const char *line = strsep(&rest, "\n");
        bool local =
            strcasestr(line, "local") || strcasestr(line, "off") || strcasestr(line, "false");
        if (hf_postgresql_sets(line, standbys) || (local && hf_postgresql_sets(line, commit)))
            return true;
    }
    return false;
}

const char *hf_postgresql_unmanaged_cause(const struct hf_driver_request *request)
{
    bool writable = !hf_postgresql_has_file(&request->engine, HF_STANDBY_SIGNAL);
    if (writable && hf_postgresql_has_file(&request->engine, HF_COPY_NOTE) &&
        hf_postgresql_lacks_own_tag(request))
        return "promoted outside Holdfast";
    if (hf_postgresql_had_other_options(request) || (writable && ran_without_hints(request)))
        return HF_UNMANAGED_STARTED;
    return writable && overrides_commit_rule(request) ? "ALTER SYSTEM overrode the commit rule"
                                                      : NULL;
}
