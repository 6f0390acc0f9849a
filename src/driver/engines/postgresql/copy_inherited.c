/*
 * copy_inherited.c - keeps inherited recovery settings from taking effect on a replica.
 *
 * Restores and other cluster managers leave such settings behind, and pg_basebackup copies them.
 * With a recovery target, a replica acknowledges commits that its promotion then discards.
 * Targets are overridden on the command line. Settings that Holdfast changes by a reload are in
 * copies.conf, which overrides postgresql.conf but not postgresql.auto.conf or the command line,
 * so they are removed from those two.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/server/copy.h"

#define AUTO_CONF "postgresql.auto.conf"
#define AUTO_CONF_MAX (1u << 20)
#define ASK_MS 10000u

static const char *const pinned[] = {"recovery_target=",
                                     "recovery_target_lsn=",
                                     "recovery_target_name=",
                                     "recovery_target_time=",
                                     "recovery_target_xid=",
                                     "recovery_target_timeline=latest",
                                     NULL};
static const char *const pinned_for_promotion[] = {
    "primary_conninfo=", "recovery_min_apply_delay=0", NULL};
static const char *const managed[] = {"primary_conninfo", "primary_slot_name",
                                      "recovery_min_apply_delay", "hot_standby", NULL};
/* These remain allowed in engine.settings. */
static const char *const leftovers[] = {
    "restore_command",      "archive_cleanup_command",     "recovery_end_command",
    "promote_trigger_file", "recovery_target_action",      "recovery_target_inclusive",
    "wal_receiver_timeout", "wal_retrieve_retry_interval", NULL};

bool hf_postgresql_sets(const char *line, const char *const *names)
{
    line += strspn(line, " \t");
    size_t length = strcspn(line, " \t='\n");
    for (; *names; names++) {
        if (strcspn(*names, "=") == length && strncasecmp(line, *names, length) == 0)
            return true;
    }
    return false;
}

static bool is_inherited(const struct hf_driver_copy *copy, const char *line)
{
    static const char *const standbys[] = {"synchronous_standby_names", NULL};
    return hf_postgresql_sets(line, pinned) || hf_postgresql_sets(line, managed) ||
           hf_postgresql_sets(line, leftovers) ||
           (copy->count > 1 && hf_postgresql_sets(line, standbys));
}

void hf_postgresql_disinherit_text(const struct hf_driver_copy *copy, const char *text,
                                   struct hf_strbuf *out)
{
    for (const char *line = text; *line;) {
        size_t length = strcspn(line, "\n");
        length += line[length] == '\n';
        if (is_inherited(copy, line))
            hf_strbuf_add(out, HF_DISABLED_PREFIX);
        hf_strbuf_add_bytes(out, line, length);
        line += length;
    }
}

static int comment_out(const struct hf_driver_request *request, const char *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_postgresql_disinherit_text(&request->copy, text, &out);
    if (!hf_strbuf_ok(&out))
        return -ENOMEM;
    return out.length == strlen(text) ? 0 : hf_copy_data_write(request, AUTO_CONF, out.data);
}

static int clean_file(const struct hf_driver_request *request)
{
    char *text = malloc(AUTO_CONF_MAX);
    if (!text)
        return -ENOMEM;
    int r = hf_server_read_file(request->engine.user, request->engine.data, AUTO_CONF, text,
                                AUTO_CONF_MAX);
    if (r == 0)
        r = strlen(text) + 1 < AUTO_CONF_MAX ? comment_out(request, text) : -EFBIG;
    free(text);
    return r == -ENOENT ? 0 : r;
}

static bool add_all(struct hf_server_command *command, const char *const *settings)
{
    while (*settings && hf_server_add(command, "--%s", *settings))
        settings++;
    return !*settings;
}

static bool clean_command(struct hf_server_command *command, bool promotes)
{
    size_t kept = 0;
    for (size_t a = 0; a < command->count; a++) {
        char *word = command->argv[a];
        if (kept && strcmp(command->argv[kept - 1], "-c") == 0 &&
            (hf_postgresql_sets(word, pinned) || hf_postgresql_sets(word, managed)))
            kept--;
        else
            command->argv[kept++] = word;
    }
    command->count = kept;
    return add_all(command, pinned) && (!promotes || add_all(command, pinned_for_promotion));
}

int hf_postgresql_disinherit(const struct hf_driver_request *request,
                             struct hf_server_command *command, struct hf_error *error)
{
    /* An archive would give a detached member more WAL, possibly of a timeline that nobody checked.
     */
    bool fits = clean_command(command, request->copy.role == HF_COPY_PRIMARY) &&
                (!request->copy.replicated || hf_server_add(command, "--restore_command="));
    int r = fits ? clean_file(request) : -E2BIG;
    if (r < 0)
        hf_error_set(error, "cannot override the recovery settings of %s: %s", request->engine.data,
                     strerror(-r));
    return r;
}

bool hf_postgresql_disinherit_running(const struct hf_driver_request *request,
                                      struct hf_connection *own)
{
    static const char targets[] =
        "SELECT 1 WHERE pg_is_in_recovery() AND (current_setting('recovery_target_timeline') <> "
        "'latest' OR EXISTS (SELECT FROM unnest(ARRAY['', '_lsn', '_name', '_time', '_xid']) kind "
        "WHERE current_setting('recovery_target' || kind) <> ''))";
    static const char overrides[] =
        "SELECT string_agg(name, ' ') FROM pg_settings WHERE name IN ('primary_conninfo', "
        "'primary_slot_name', 'recovery_min_apply_delay') AND sourcefile LIKE '%/" AUTO_CONF "'";
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    char names[sizeof(own->value)], statement[96];
    if (!hf_postgresql_own_ask(own, targets, until_ms))
        return false;
    if (own->value[0]) {
        (void)hf_postgresql_signal(request, SIGINT);
        hf_connection_close(own);
        (void)snprintf(own->text, sizeof(own->text),
                       "restarting the replica to clear a recovery_target setting");
        return false;
    }
    if (!hf_postgresql_own_ask(own, overrides, until_ms))
        return false;
    memcpy(names, own->value, sizeof(names));
    for (char *rest = names[0] ? names : NULL; rest;) {
        (void)snprintf(statement, sizeof(statement), "ALTER SYSTEM RESET %.63s",
                       strsep(&rest, " "));
        if (hf_postgresql_own_ask(own, statement, until_ms))
            (void)hf_postgresql_signal(request, SIGHUP);
    }
    return own->pg != NULL;
}
