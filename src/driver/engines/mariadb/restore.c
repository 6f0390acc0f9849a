/*
 * restore.c - a MariaDB server at a mark, in a folder of its own: the base backup is prepared, a
 * server started on it, and the binary log played into that. It has no log of its own, follows
 * nobody and runs no events.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/backup_tool.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/server/apparmor.h"
#include "driver/ship/progress.h"

#define LOOK_MS 50u
#define PROFILE_MS 5000u
#define BINLOG_INFO "mariadb_backup_binlog_info"

struct span {
    unsigned line, first, last;
    unsigned long long from, to; /* offsets in the first and the last */
};

static unsigned long long offset_of(const json_t *cut)
{
    return (unsigned long long)hf_json_int(cut, "position") &
           ((1ull << HF_MARIADB_OFFSET_BITS) - 1);
}

void hf_mariadb_needs(const json_t *cut, const char *first, json_t *files)
{
    unsigned last = hf_mariadb_file_number(hf_json_text(cut, "file"));
    unsigned line = (unsigned)hf_json_int(cut, "line");
    for (unsigned n = hf_mariadb_file_number(first); n && n <= last; n++)
        if (!hf_archive_chain_add(files, hf_ship_path(HF_MARIADB_SHIPPED, line, n).text))
            return;
}

static void explain_logs(const struct hf_ship *ship, const json_t *cut, const char *home,
                         json_t *lines)
{
    struct hf_strbuf HF_STRBUF_CLEANUP decoder;
    hf_strbuf_init(&decoder);
    hf_base_add_decoder(&decoder);
    if (ship->by_commands || !hf_archive_has_encoded(ship)) {
        hf_ship_add(lines, "# get the binary logs from: %s%s",
                    ship->by_commands ? hf_json_text(ship->order, "fetch") : ship->home,
                    ship->by_commands ? "" : "/log");
        return;
    }
    hf_ship_add(lines, "# in an empty directory:");
    hf_ship_add(lines,
                "for f in %s/log/%u.*; do n=${f##*/}; case $n in *.zst*) %s;; *) cat \"$f\";; esac "
                "> ${n%%%%-*}; done",
                home, (unsigned)hf_json_int(cut, "line"), decoder.data);
}

void hf_mariadb_by_hand(const struct hf_ship *ship, const json_t *cut, const json_t *base,
                        json_t *lines)
{
    const struct hf_mariadb_dialect *dialect = hf_ship_dialect(ship);
    struct hf_strbuf HF_STRBUF_CLEANUP quoted;
    hf_strbuf_init(&quoted);
    hf_ship_quote(hf_json_text(base, "path"), &quoted);
    struct hf_ship_path home =
        base ? hf_base_explain_download(ship, base, lines) : hf_ship_path(".");
    if (json_object_get(base, "streams"))
        hf_ship_add(lines, "%s | %s -x -C DATA", hf_base_command(base, dialect->stream).text,
                    dialect->unpacker);
    else if (base)
        hf_ship_add(lines, "cp -a %s DATA", quoted.data);
    if (json_object_get(base, "corrupt"))
        hf_ship_add(lines, "rm -f DATA/innodb_corrupted_pages");
    if (json_object_get(json_object_get(base, "streams"), "keyring")) {
        hf_ship_add(lines, "# configure component_keyring_file with the path of KEYRING");
        hf_ship_add(lines, "(umask 077; %s > KEYRING)", hf_base_command(base, "keyring").text);
    }
    if (dialect->preparer)
        hf_ship_add(lines, "rm -f DATA/*/*.isl");
    if (dialect->preparer)
        hf_ship_add(lines, "%s --prepare --target-dir=DATA", dialect->preparer);
    else
        hf_ship_add(
            lines,
            "# the server needs log-bin, gtid-mode=ON and enforce-gtid-consistency=ON; GTIDS is "
            "its @@gtid_executed");
    if (json_object_get(base, "start_file"))
        hf_ship_add(
            lines,
            "# start the server with the instance's settings and skip-slave-start; FIRST is "
            "%u and START is %lld",
            (unsigned)hf_json_int(base, "start_file"),
            (long long)hf_json_int(base, "start_position"));
    else
        hf_ship_add(lines, "# start the server with the instance's settings; take the log file "
                           "number FIRST and the position START from DATA/*_binlog_info");
    explain_logs(ship, cut, home.text, lines);
    hf_ship_add(lines,
                "%s%s --start-position=START --stop-position=%llu $(seq -f %u.%%06.0f "
                "FIRST %u) | %s --binary-mode%s",
                dialect->log_reader, dialect->preparer ? "" : " --exclude-gtids=GTIDS",
                offset_of(cut), (unsigned)hf_json_int(cut, "line"),
                hf_mariadb_file_number(hf_json_text(cut, "file")), dialect->client,
                dialect->preparer ? "" : " --skip-comments");
}

/* A backup from a replica names a position in the replica's own log, which is not archived. */
static int write_position(struct hf_ship *ship, const json_t *manifest, const char *data)
{
    struct hf_ship_path text =
        hf_ship_path(HF_MARIADB_SHIPPED "\t%lld\n", (unsigned)hf_json_int(manifest, "line"),
                     (unsigned)hf_json_int(manifest, "start_file"),
                     (long long)hf_json_int(manifest, "start_position"));
    int r = hf_mariadb_write_file(ship->user, data, BINLOG_INFO, text.text);
    return r < 0 ? hf_ship_fail(ship, "cannot write to %s: %s", data, strerror(-r)) : 0;
}

/* The next replay continues from the cut. */
static int write_reached(struct hf_ship *ship, const json_t *cut)
{
    json_auto_t *start = json_pack("{s:O}", "line", json_object_get(cut, "line"));
    hf_ship_set_number(start, "start_file", hf_mariadb_file_number(hf_json_text(cut, "file")));
    hf_ship_set_number(start, "start_position", offset_of(cut));
    return write_position(ship, start, hf_ship_path("%s/data", ship->into).text);
}

int hf_mariadb_unpack(struct hf_ship *ship, const char *base)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    json_auto_t *manifest = hf_base_manifest(ship, base);
    const json_t *streams = json_object_get(manifest, "streams");
    const struct hf_mariadb_dialect *dialect = hf_ship_dialect(ship);
    if (!manifest)
        return -EIO;
    if (!streams) {
        int r =
            hf_ship_run(ship, ship->into,
                        json_pack("[s, s, o, s]", "cp", "-r", json_sprintf("%s/.", base), "data"));
        return r < 0 ? r : dialect->unpacked(ship, manifest);
    }
    struct hf_program own = hf_mariadb_ship_tool(ship, dialect->unpacker);
    int r = hf_base_extract(
        ship, manifest, dialect->stream, data.text,
        json_pack("[s, s]", dialect->preparer ? own.path : dialect->unpacker, "-x"));
    /* With this list, --prepare would fail. The restore warns about those pages. */
    (void)hf_theirs_unlink(ship->user, hf_ship_path("%s/innodb_corrupted_pages", data.text).text);
    if (r == 0 && json_object_get(streams, "my.cnf"))
        r = hf_base_extract(ship, manifest, "my.cnf", data.text,
                            json_pack("[s, s]", "dd", "of=my.cnf"));
    if (r == 0)
        r = dialect->unpacked(ship, manifest);
    return r == 0 && json_object_get(manifest, "start_file")
               ? write_position(ship, manifest, data.text)
               : r;
}

json_t *hf_mariadb_restored(const struct hf_ship *ship, const json_t *cut, unsigned port)
{
    static const char *const always[] = {"skip-log-bin",
                                         "event-scheduler=OFF",
                                         "max-allowed-packet=1G",
                                         "innodb-undo-directory=.",
                                         "bind-address=127.0.0.1",
                                         "innodb-buffer-pool-load-at-startup=0",
                                         "innodb-flush-log-at-trx-commit=2"};
    const struct hf_mariadb_dialect *dialect = hf_ship_dialect(ship);
    const char *word = hf_engine(dialect->kind)->word;
    const char *const *lists[] = {dialect->options, dialect->log_options, dialect->restore_options};
    json_t *argv = json_pack("[s]", hf_mariadb_ship_tool(ship, NULL).path);
    hf_ship_add(argv, "--defaults-file=%s/my.cnf", ship->into);
    hf_ship_add(argv, "--datadir=%s/data", ship->into);
    hf_ship_add(argv, "--tmpdir=%s", ship->into);
    hf_ship_add(argv, "--socket=%s/" HF_MARIADB_SOCKET, ship->into, word);
    hf_ship_add(argv, "--pid-file=%s/" HF_MARIADB_PIDFILE, ship->into, word);
    if (hf_json_text(cut, "lower_case")[0])
        hf_ship_add(argv, "--lower-case-table-names=%s", hf_json_text(cut, "lower_case"));
    struct hf_ship_path plugins = hf_ship_path("%s/" HF_MARIADB_RESTORED_PLUGINS, ship->into);
    if (hf_theirs_access(ship->user, plugins.text, F_OK) == 0)
        hf_ship_add(argv, "--plugin-dir=%s", plugins.text);
    if (port)
        hf_ship_add(argv, "--port=%u", port);
    else
        hf_ship_add(argv, "--skip-networking");
    for (size_t a = 0; a < sizeof(always) / sizeof(always[0]); a++)
        hf_ship_add(argv, "--%s", always[a]);
    for (size_t n = 0; n < sizeof(lists) / sizeof(lists[0]); n++) {
        for (const char *const *option = lists[n]; option && *option; option++)
            hf_ship_add(argv, "--%s", *option);
    }
    return argv;
}

static int explain_exit(struct hf_ship *ship)
{
    struct hf_strbuf HF_STRBUF_CLEANUP denied;
    struct hf_apparmor apparmor = hf_apparmor_find(hf_mariadb_ship_tool(ship, NULL).path,
                                                   ship->user, hf_monotonic_ms() + PROFILE_MS);
    hf_strbuf_init(&denied);
    hf_apparmor_check_directory(&apparmor, "the restored data", ship->into, &denied);
    int r = hf_ship_server_failed(ship);
    struct hf_error logged = ship->error;
    return denied.length ? hf_ship_fail(ship, "%s%s", denied.data, logged.text) : r;
}

int hf_mariadb_reach(struct hf_ship *ship, unsigned port, const char *database)
{
    int r;
    (void)port;
    while ((r = hf_mariadb_ship_open(ship, ship->into, database)) == -ENOTCONN) {
        if (hf_ship_server_ended(ship))
            return explain_exit(ship);
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    return r;
}

int hf_mariadb_query(struct hf_ship *ship, const char *statement, json_t *rows)
{
    int r = hf_mariadb_ship_ask(ship, "SET SESSION TRANSACTION READ ONLY", NULL);
    return r < 0 ? r : hf_mariadb_ship_ask(ship, statement, rows);
}

bool hf_mariadb_backup_position(const char *user, const char *directory, unsigned *ret_number,
                                unsigned long long *ret_offset)
{
    static const char *const names[] = {BINLOG_INFO, "xtrabackup_binlog_info"};
    char text[1024] = "", file[512];
    for (size_t n = 0; n < 2 && !text[0]; n++)
        (void)hf_theirs_text(user, hf_ship_path("%s/%s", directory, names[n]).text, text,
                             sizeof(text));
    *ret_number =
        sscanf(text, "%511s %llu", file, ret_offset) == 2 ? hf_mariadb_file_number(file) : 0;
    return *ret_number != 0;
}

static int find_span(struct hf_ship *ship, const json_t *cut, struct span *ret)
{
    *ret = (struct span){.line = (unsigned)hf_json_int(cut, "line"),
                         .last = hf_mariadb_file_number(hf_json_text(cut, "file")),
                         .to = offset_of(cut)};
    if (!hf_mariadb_backup_position(ship->user, hf_ship_path("%s/data", ship->into).text,
                                    &ret->first, &ret->from))
        return hf_ship_fail(ship, "the base backup does not record a binary log position");
    if (ret->first > ret->last || (ret->first == ret->last && ret->from > ret->to))
        return hf_ship_fail(ship, "the base backup is newer than the restore point");
    return 0;
}

/* *closed: of the file before, then of this one. One that is not was the last of its server. */
static int fetch(struct hf_ship *ship, const struct span *span, unsigned number, bool *closed)
{
    struct hf_ship_path name = hf_ship_path(HF_MARIADB_SHIPPED, span->line, number);
    struct hf_ship_path folder = hf_ship_path("%s/binlog", ship->into);
    struct hf_ship_path path = hf_ship_path("%s/%s", folder.text, name.text);
    int r = ship->by_commands
                ? hf_ship_shell(ship, "fetch", folder.text,
                                (const char *[]){"p", path.text, "f", name.text, NULL})
                : hf_archive_get(ship, HF_ARCHIVE_LOG, name.text, path.text);
    int fd = r < 0 ? -1 : hf_theirs_open(ship->user, path.text, O_RDWR, 0);
    if (fd < 0)
        return hf_ship_fail(ship, "cannot fetch binary log %s: %s", name.text,
                            r < 0 ? ship->error.text : strerror(errno));
    struct hf_binlog_shape shape = hf_mariadb_log_shape(fd);
    bool follows = *closed || (!shape.continues && shape.end > shape.last);
    /* Removes an event that a crash left incomplete. */
    bool whole =
        ftruncate(fd, shape.end) == 0 && (number < span->last || shape.end >= (off_t)span->to);
    *closed = shape.closed;
    (void)close(fd);
    if (follows && whole)
        return 0;
    return hf_ship_fail(ship, "binary log " HF_MARIADB_SHIPPED " is damaged: the file is truncated",
                        span->line, follows ? number : number - 1);
}

static int split(struct hf_ship *ship, struct span *span, unsigned number)
{
    unsigned long long whole = LLONG_MAX;
    return hf_mariadb_split(
        ship, hf_ship_path("%s/binlog/" HF_MARIADB_SHIPPED, ship->into, span->line, number).text,
        number == span->first ? span->from : 4, number == span->last ? &span->to : &whole);
}

/* A clone already has the first transactions of the span. The server would skip them, except for
 * their USE statements, which fail if the database was dropped before the backup. */
static int exclude_cloned(struct hf_ship *ship, json_t *reader)
{
    json_auto_t *rows = json_array();
    int r = hf_mariadb_ship_ask(ship, "SELECT @@global.gtid_executed", rows);
    if (hf_ship_cell(rows, 0, 0)[0])
        hf_ship_add(reader, "--exclude-gtids=%s", hf_ship_cell(rows, 0, 0));
    return r;
}

static int replay(struct hf_ship *ship, const struct span *span)
{
    const struct hf_mariadb_dialect *dialect = hf_ship_dialect(ship);
    char words[700];
    struct hf_mariadb_argument options;
    int r = hf_mariadb_client_options(ship->user, ship->into, &options, &ship->error);
    if (r < 0)
        return r;
    json_auto_t *reader =
        json_pack("[s, s, s]", hf_mariadb_ship_tool(ship, dialect->log_reader).path,
                  "--no-defaults", "--local-load=.");
    if (dialect->kind == HF_ENGINE_MYSQL && exclude_cloned(ship, reader) < 0)
        return -EIO;
    int ends[2], said = memfd_create("said", MFD_CLOEXEC);
    if (said < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return hf_ship_fail(ship, "cannot start %s: %s", dialect->log_reader, strerror(errno));
    struct hf_ship_path folder = hf_ship_path("%s/binlog", ship->into);
    hf_ship_add(reader, "--verify-binlog-checksum");
    json_t *player = json_pack("[s, s, s, s]", hf_mariadb_ship_tool(ship, dialect->client).path,
                               options.text, "--binary-mode", "--max-allowed-packet=1G");
    hf_ship_add(reader, "--start-position=%llu", span->from);
    hf_ship_add(reader, "--stop-position=%llu", span->to);
    for (unsigned n = span->first; n <= span->last; n++)
        hf_ship_add(reader, HF_MARIADB_SHIPPED, span->line, n);
    /* MySQL 8.4 would send comments as statements, which CREATE TABLE ... SELECT does not allow. */
    hf_ship_add(player, "--skip-comments");
    hf_ship_add(player, "--init-command=%s", dialect->replay_session);
    pid_t reads = hf_ship_start(ship, &(struct hf_ship_program){json_incref(reader), folder.text,
                                                                .out = ends[1], .errors = said});
    pid_t plays = hf_ship_start(
        ship, &(struct hf_ship_program){player, folder.text, .in = ends[0], .errors = said});
    (void)close(ends[0]);
    (void)close(ends[1]);
    hf_ship_stage_left(hf_ship_size(folder.text));
    hf_ship_stage_reader(reads);
    bool failed = reads < 0 || hf_ship_wait(reads) != 0;
    failed |= plays < 0 || hf_ship_wait(plays) != 0;
    hf_ship_last_words(said, words, sizeof(words));
    (void)close(said);
    return failed ? hf_ship_fail(ship, "cannot replay the binary log: %s", words) : 0;
}

/* Without a binary log, MySQL cannot replay CREATE TABLE ... SELECT with a GTID. It gets one in the
 * temporary folder. A rotation then saves the GTIDs in the data. */
static int start_and_replay(struct hf_ship *ship, const json_t *cut, const struct span *span)
{
    bool logs = hf_ship_dialect(ship)->kind == HF_ENGINE_MYSQL;
    json_t *argv = hf_mariadb_restored(ship, cut, 0);
    if (logs) {
        hf_ship_add(argv, "--log-bin=%s/binlog/replay", ship->into);
        hf_ship_add(argv, "--sync-binlog=0");
    }
    int r = hf_ship_start_server(ship, argv, false);
    if (r == 0)
        r = hf_mariadb_reach(ship, 0, NULL);
    if (r == 0 && (span->first < span->last || span->from < span->to))
        r = replay(ship, span);
    return r == 0 && logs ? hf_mariadb_ship_ask(ship, "FLUSH LOCAL BINARY LOGS", NULL) : r;
}

int hf_mariadb_recover(struct hf_ship *ship, const json_t *cut)
{
    struct span span;
    struct hf_ship_path folder = hf_ship_path("%s/binlog", ship->into);
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    bool closed = true;
    int r = find_span(ship, cut, &span);
    (void)hf_theirs_mkdir(ship->user, folder.text, 0700);
    json_auto_t *names = json_array();
    hf_mariadb_needs(cut, hf_ship_path(".%u", span.first).text, names);
    for (unsigned n = span.first; r == 0 && n <= span.last; n++) {
        if (!ship->by_commands)
            hf_archive_prefetch(ship, names, n - span.first);
        r = fetch(ship, &span, n, &closed);
    }
    for (unsigned n = span.first; r == 0 && n <= span.last; n++)
        r = split(ship, &span, n);
    if (r == 0)
        r = hf_mariadb_restore_settings(ship, cut);
    const char *preparer = hf_ship_dialect(ship)->preparer;
    hf_backup_raise_file_limit();
    if (r == 0 && preparer && !json_object_get(ship->order, "staged_base"))
        r = hf_ship_run(ship, ship->into,
                        json_pack("[s, o, s, s, o]", hf_mariadb_ship_tool(ship, preparer).path,
                                  json_sprintf(HF_BACKUP_DEFAULTS, data.text), "--prepare",
                                  hf_backup_memory_option(ship->user, data.text).text,
                                  json_sprintf("--target-dir=%s", data.text)));
    if (r == 0)
        r = start_and_replay(ship, cut, &span);
    if (r == 0 && hf_ship_dialect(ship)->recovered)
        r = hf_ship_dialect(ship)->recovered(ship);
    if (r == 0)
        r = hf_mariadb_record_format(ship);
    if (r == 0)
        (void)hf_mariadb_restore_login(ship->connection, ship->into);
    if (r == 0 && hf_json_bool(ship->order, "stages"))
        r = write_reached(ship, cut);
    /* Several members can receive these files, and each MySQL server needs a UUID of its own. */
    (void)hf_theirs_unlink(ship->user, hf_ship_path("%s/data/auto.cnf", ship->into).text);
    return r < 0                             ? r
           : hf_ship_remove(folder.text) < 0 ? hf_ship_fail(ship, "cannot remove %s", folder.text)
                                             : 0;
}
