/*
 * restore.c - a PostgreSQL server at a mark, in a folder of its own.
 *
 * The data keeps its own configuration files, for the day when it is to serve again; they are not
 * read, but for postgresql.auto.conf, and the command line wins over that. Nothing runs that
 * reaches out: no archiver, no subscription, no worker of an extension.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <libpq-fe.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/engines/server/server.h"
#include "driver/ship/progress.h"

#define OWN_PORT 5432u /* names its socket */
#define LOOK_MS 20u
#define ORIGINS_MAX 65535u /* an origin's identifier has 16 bits */
#define MAX_WAL_MB 1024U
#define PROGRESS_MS 1000U
#define RESTORED "restored log file \""
#define NOT_FETCHED "holdfast: not fetched: "

/* The newest timeline that has begun by the end of the file at that position. */
uint32_t hf_postgresql_timeline_at(const json_t *cut, uint64_t end)
{
    uint32_t found = (uint32_t)hf_json_int(cut, "line");
    const char *line;
    json_t *left;
    json_object_foreach(json_object_get(cut, "forks"), line, left)
    {
        if ((uint64_t)json_integer_value(left) >= end && strtoul(line, NULL, 10) < found)
            found = (uint32_t)strtoul(line, NULL, 10);
    }
    return found;
}

uint64_t hf_postgresql_position_of(const char *file, uint64_t file_bytes)
{
    unsigned high = 0, low = 0;
    return sscanf(file, "%*8X%8X%8X", &high, &low) == 2 ? ((uint64_t)high << 32) + low * file_bytes
                                                        : 0;
}

void hf_postgresql_needs(const json_t *cut, const char *first, json_t *files)
{
    char name[HF_WAL_NAME_MAX];
    uint64_t bytes = hf_json_uint(cut, "file_bytes");
    uint64_t last = hf_postgresql_position_of(hf_json_text(cut, "file"), bytes);
    for (uint64_t at = hf_postgresql_position_of(first, bytes); bytes && at && at <= last;
         at += bytes) {
        hf_wal_name(hf_postgresql_timeline_at(cut, at + bytes), at, bytes, name);
        if (!hf_archive_chain_add(files, name))
            return;
    }
}

static void add_file(const char *home, const char *suffix, struct hf_strbuf *out)
{
    for (const char *c = home; *c; c++)
        hf_strbuf_addf(out, "%s%c", *c == '%' ? "%" : "", *c);
    hf_strbuf_addf(out, "/log/%%f%s", suffix);
}

/* A restore_command that needs only standard tools. home: quoted for the shell. */
static void add_fetch(const struct hf_ship *ship, const json_t *cut, const char *home,
                      struct hf_strbuf *out)
{
    struct hf_ship_path suffix = hf_postgresql_name_suffix(ship, cut);
    if (hf_archive_has_encoded(ship)) {
        hf_strbuf_add(out, "for f in ");
        add_file(home, hf_ship_path(".%s-*", hf_postgresql_identify(cut).text).text, out);
        hf_strbuf_add(out, "; do [ -f \"$f\" ] && ");
        hf_base_add_decoder(out);
        hf_strbuf_add(out, " > %p && exit; done; ");
    }
    if (suffix.text[0]) {
        hf_strbuf_add(out, "cp ");
        add_file(home, suffix.text, out);
        hf_strbuf_add(out, " %p 2>/dev/null || ");
    }
    hf_strbuf_add(out, "cp ");
    add_file(home, "", out);
    hf_strbuf_add(out, " %p");
}

void hf_postgresql_by_hand(const struct hf_ship *ship, const json_t *cut, const json_t *base,
                           json_t *lines)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text, HF_STRBUF_CLEANUP quoted;
    hf_strbuf_init(&text);
    hf_strbuf_init(&quoted);
    struct hf_ship_path home =
        base ? hf_base_explain_download(ship, base, lines) : hf_ship_path(".");
    hf_ship_quote(hf_json_text(base, "path"), &text);
    if (json_object_get(base, "streams"))
        hf_ship_add(lines, "%s | tar -x -C DATA", hf_base_command(base, "base.tar").text);
    else if (base)
        hf_ship_add(lines, "tar -xf %s/base.tar -C DATA", text.data);
    if (base && strchr(hf_json_text(cut, "layout"), ' '))
        hf_ship_add(
            lines,
            "# extract each OID.tar into a new directory, and list it in DATA/tablespace_map");
    if (json_object_get(base, "replica"))
        hf_ship_add(lines, "rm -f DATA/standby.signal");
    hf_strbuf_clear(&text);
    if (ship->by_commands)
        hf_strbuf_add(&text, hf_json_text(ship->order, "fetch"));
    else
        add_fetch(ship, cut, home.text, &text);
    for (const char *c = text.data; *c; c++)
        hf_strbuf_addf(&quoted, "%.*s%c", *c == '\'' || *c == '\\', c, *c);
    hf_ship_add(lines, "touch DATA/recovery.signal");
    hf_ship_add(lines, "# add these lines to DATA/postgresql.auto.conf, then start the server:");
    hf_ship_add(lines, "restore_command = '%s'", quoted.data);
    hf_ship_add(lines, "recovery_target_lsn = '%s'", hf_json_text(cut, "at"));
    hf_ship_add(lines, "recovery_target_inclusive = off");
    hf_ship_add(lines, "recovery_target_timeline = %u", (unsigned)hf_json_int(cut, "line"));
    hf_ship_add(lines, "recovery_target_action = promote");
}

static int write_text(struct hf_ship *ship, const char *name, const char *text)
{
    struct hf_ship_path path = hf_ship_path("%s/%s", ship->into, name);
    int fd = hf_theirs_open(ship->user, path.text, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    int r = fd < 0 || dprintf(fd, "%s", text) < 0
                ? hf_ship_fail(ship, "%s: %s", path.text, strerror(errno))
                : 0;
    if (fd >= 0)
        (void)close(fd);
    return r;
}

static int untar(struct hf_ship *ship, const json_t *manifest, const char *name, const char *to)
{
    (void)hf_theirs_mkdir(ship->user, to, 0700);
    if (json_object_get(manifest, "streams")) /* tar must read to the end, for the checksums */
        return hf_base_extract(
            ship, manifest, name, to,
            json_pack("[s, s, s, s]", "tar", "-xB", "--ignore-zeros", "--record-size=128K"));
    return hf_ship_run(ship, to,
                       json_pack("[s, s, o]", "tar", "-xf",
                                 json_sprintf("%s/%s", hf_json_text(manifest, "path"), name)));
}

int hf_postgresql_unpack(struct hf_ship *ship, const char *base)
{
    struct hf_strbuf HF_STRBUF_CLEANUP map;
    json_auto_t *manifest = hf_base_manifest(ship, base);
    json_t *streams = json_object_get(manifest, "streams");
    json_auto_t *names = streams ? hf_ship_sorted_keys(streams) : hf_ship_names(NULL, base);
    hf_strbuf_init(&map);
    if (!manifest)
        return -EIO;
    int r = untar(ship, manifest, "base.tar", hf_ship_path("%s/data", ship->into).text);
    if (r == 0 && !streams)
        r = hf_postgresql_verify_unpacked(ship, base);
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        int digits = (int)strspn(name, "0123456789");
        if (!digits || strcmp(name + digits, ".tar") != 0)
            continue;
        struct hf_ship_path to = hf_ship_path("%s/tablespace-%.*s", ship->into, digits, name);
        hf_strbuf_addf(&map, "%.*s %s\n", digits, name, to.text);
        r = untar(ship, manifest, name, to.text);
    }
    return r == 0 && map.length ? write_text(ship, "data/tablespace_map", map.data) : r;
}

/* The defaults are too small for large segments. Every release has recorded the segment size. */
static void add_wal_sizes(const json_t *cut, json_t *argv)
{
    unsigned least_mb = 2 * (unsigned)(hf_json_uint(cut, "file_bytes") >> 20);
    hf_ship_add(argv, "--min_wal_size=%uMB", least_mb);
    hf_ship_add(argv, "--max_wal_size=%uMB", least_mb > MAX_WAL_MB ? least_mb : MAX_WAL_MB);
}

/* Without track_commit_timestamp, the server would delete the restored timestamps. The limits end
 * up in pg_control, and a replica does not start with lower ones. */
json_t *hf_postgresql_restored(const struct hf_ship *ship, const json_t *cut, unsigned port)
{
    static const char *const always[] = {"archive_mode=off",
                                         "hot_standby=off",
                                         "ssl=off",
                                         "wal_log_hints=on",
                                         "track_commit_timestamp=on",
                                         "superuser_reserved_connections=0",
                                         "max_wal_senders=0",
                                         "logging_collector=off",
                                         "log_destination=stderr",
                                         "lc_messages=C",
                                         "external_pid_file=",
                                         "shared_buffers=128MB",
                                         "huge_pages=off",
                                         "max_worker_processes=0",
                                         "primary_conninfo=",
                                         "synchronous_standby_names=",
                                         "recovery_end_command=",
                                         "archive_cleanup_command=",
                                         "recovery_min_apply_delay=0",
                                         "max_logical_replication_workers=0"};
    const char *key;
    json_t *argv = json_array(), *value;
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    hf_ship_add(argv, "%s", hf_postgresql_tool(ship, data.text, "postgres").text);
    hf_ship_add(argv, "--data_directory=%s/data", ship->into);
    hf_ship_add(argv, "--config_file=%s/empty.conf", ship->into);
    hf_ship_add(argv, "--ident_file=%s/empty.conf", ship->into);
    hf_ship_add(argv, "--hba_file=%s/hba.conf", ship->into);
    hf_ship_add(argv, "--unix_socket_directories=%s", ship->into);
    hf_ship_add(argv, "--listen_addresses=%s", port ? "127.0.0.1" : "");
    hf_ship_add(argv, "--port=%u", port ? port : OWN_PORT);
    json_object_foreach(json_object_get(cut, "settings"), key, value)
    {
        hf_ship_add(argv, "--%s=%s", key, json_is_string(value) ? json_string_value(value) : "");
    }
    add_wal_sizes(cut, argv);
    /* Replay needs room for each origin, and neither a backup nor the WAL has production's limit.
     */
    hf_ship_add(argv, "--%s=%u",
                hf_postgresql_version_in(ship, data.text) < 18 ? "max_replication_slots"
                                                               : "max_active_replication_origins",
                ORIGINS_MAX);
    for (size_t a = 0; a < sizeof(always) / sizeof(always[0]); a++)
        hf_ship_add(argv, "--%s", always[a]);
    return argv;
}

/* Only the engine's user, and root, get into the folder with the socket. */
static int lay_out(struct hf_ship *ship)
{
    static const char *const stale[] = {"standby.signal", "postmaster.pid"};
    struct stat wal;
    /* In an in-place restore, the link could lead to the production WAL. */
    if (json_object_get(ship->order, "action") &&
        hf_theirs_lstat(ship->user, hf_ship_path("%s/data/pg_wal", ship->into).text, &wal) == 0 &&
        S_ISLNK(wal.st_mode))
        return hf_ship_fail(ship, "backup.unpack must create pg_wal as a directory, not as a link");
    for (size_t s = 0; s < sizeof(stale) / sizeof(stale[0]); s++)
        (void)hf_theirs_unlink(ship->user, hf_ship_path("%s/data/%s", ship->into, stale[s]).text);
    int r = write_text(ship, "empty.conf", "");
    if (r == 0)
        r = write_text(ship, "hba.conf", "local all all trust\nhost all all 127.0.0.1/32 md5\n");
    return r < 0 ? r : write_text(ship, "data/recovery.signal", "");
}

/* The store lacks the history of a timeline that began before its log was shipped. */
static int write_history(struct hf_ship *ship, const json_t *cut)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    unsigned line = (unsigned)hf_json_int(cut, "line");
    hf_strbuf_init(&text);
    for (unsigned before = 1; before < line; before++) {
        uint64_t left =
            hf_json_uint(json_object_get(cut, "forks"), hf_ship_path("%u", before).text);
        if (left)
            hf_strbuf_addf(&text, "%u\t%X/%X\n", before, (unsigned)(left >> 32), (unsigned)left);
    }
    return text.length
               ? write_text(ship, hf_ship_path("data/pg_wal/%08X.history", line).text, text.data)
               : 0;
}

/* The last lines of the log are about the shutdown that followed the cause. */
static int server_failed(struct hf_ship *ship, char *log)
{
    const char *cause = NULL;
    for (const char *line; (line = strsep(&log, "\n")) != NULL;)
        if (strstr(line, "PANIC:  ") ||
            (strstr(line, "FATAL:  ") && !strstr(line, "the database system is")))
            cause = line;
    return cause ? hf_ship_fail(ship, "the restored server exited (see %s/log): %s", ship->into,
                                cause)
                 : hf_ship_server_failed(ship);
}

/* A recovery also asks for files that never were: one counts when the log has ended too early. */
static int why_not(struct hf_ship *ship)
{
    static char text[HF_SERVER_LOG_MAX + 1];
    const char *file = NULL;
    text[hf_server_read_log(hf_ship_path("%s/log", ship->into).text, 0, text)] = '\0';
    for (const char *at = text; (at = strstr(at, NOT_FETCHED)) != NULL;) {
        at += strlen(NOT_FETCHED);
        file = strspn(at, "0123456789ABCDEF") == 24 ? at : file;
    }
    if (!file || (!strstr(text, "recovery ended before") && !strstr(text, "could not locate")))
        return server_failed(ship, text);
    return hf_ship_fail(ship, "WAL segment %.24s could not be fetched or is damaged; see %s/log",
                        file, ship->into);
}

static void note_progress(const struct hf_ship *ship, const json_t *cut)
{
    static char text[HF_SERVER_LOG_MAX + 1];
    uint64_t bytes = hf_json_uint(cut, "file_bytes");
    uint64_t end = hf_postgresql_position_of(hf_json_text(cut, "file"), bytes);
    uint64_t position = 0;
    text[hf_server_read_log(hf_ship_path("%s/log", ship->into).text, 0, text)] = '\0';
    for (const char *at = text; (at = strstr(at, RESTORED)) != NULL; at++)
        position = hf_postgresql_position_of(at + strlen(RESTORED), bytes);
    if (position && position <= end)
        hf_ship_stage_left(end - position + bytes);
}

/* cut and feed may be NULL. */
static int await_server(struct hf_ship *ship, unsigned port, const json_t *cut,
                        struct hf_postgresql_feed *feed)
{
    struct hf_ship_path where =
        hf_ship_path("host=%s port=%u dbname=postgres", ship->into, port ? port : OWN_PORT);
    char said[1024];
    uint64_t note_ms = 0;
    /* Each question to a server that recovers is a line in its log: its own file says when. */
    while (hf_theirs_text(ship->user, hf_ship_path("%s/data/postmaster.pid", ship->into).text, said,
                          sizeof(said)) < 0 ||
           !strstr(said, "\nready") || PQping(where.text) != PQPING_OK) {
        if (hf_ship_server_ended(ship))
            return why_not(ship);
        if (cut && !hf_left_ms(note_ms)) {
            note_progress(ship, cut);
            note_ms = hf_monotonic_ms() + PROGRESS_MS;
        }
        int r = feed ? hf_postgresql_feed_serve(ship, feed, hf_monotonic_ms() + LOOK_MS) : 0;
        if (r < 0)
            return r;
        if (!feed)
            hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    return 0;
}

int hf_postgresql_reach(struct hf_ship *ship, unsigned port, const char *database)
{
    int r = await_server(ship, port, NULL, NULL);
    return r < 0 ? r : hf_postgresql_ship_open(ship, ship->into, port ? port : OWN_PORT, database);
}

static json_t *recovery_command(const struct hf_ship *ship, const json_t *cut, const char *fetch)
{
    static const char *const others[] = {"", "_name", "_time", "_xid"}; /* before the one that is */
    json_t *argv = hf_postgresql_restored(ship, cut, 0);
    /* Recovery reads ahead, and would fail on a truncated segment that it does not need. */
    const char *last = hf_json_text(cut, "file");
    hf_ship_add(argv,
                "--restore_command=case %%f in *.history) ;; *) [ %%f '>' '%.*s' ] && exit 1;; "
                "esac; (%s) || { s=$?; echo " NOT_FETCHED "%%f >&2; exit $s; }",
                (int)strspn(last, "0123456789ABCDEF"), last, fetch);
    for (size_t o = 0; o < sizeof(others) / sizeof(others[0]); o++)
        hf_ship_add(argv, "--recovery_target%s=", others[o]);
    bool immediate = hf_json_bool(cut, "immediate");
    hf_ship_add(argv, "--recovery_target_lsn=%s", immediate ? "" : hf_json_text(cut, "at"));
    if (immediate)
        hf_ship_add(argv, "--recovery_target=immediate");
    hf_ship_add(argv, "--recovery_target_inclusive=%s",
                hf_json_bool(cut, "inclusive") ? "on" : "off");
    hf_ship_add(argv, "--recovery_target_timeline=%u", (unsigned)hf_json_int(cut, "line"));
    hf_ship_add(argv, "--recovery_target_action=%s",
                hf_json_bool(ship->order, "stages") ? "shutdown" : "promote");
    return argv;
}

static bool has_shut_down_at_target(const struct hf_ship *ship)
{
    static char text[HF_SERVER_LOG_MAX + 1];
    text[hf_server_read_log(hf_ship_path("%s/log", ship->into).text, 0, text)] = '\0';
    return !ship->server && strstr(text, "shutdown at recovery target");
}

int hf_postgresql_recover(struct hf_ship *ship, const json_t *cut)
{
    struct hf_postgresql_feed feed = {.cut = cut, .requests = -1, .answers = -1};
    struct hf_strbuf HF_STRBUF_CLEANUP fetch;
    hf_strbuf_init(&fetch);
    int r = lay_out(ship);
    if (r < 0 || (r = write_history(ship, cut)) < 0)
        return r;
    json_auto_t *invalid = hf_postgresql_invalid_in_backup(ship);
    if (ship->by_commands)
        hf_strbuf_add(&fetch, hf_json_text(ship->order, "fetch"));
    else
        r = hf_postgresql_feed_open(ship, &feed, &fetch);
    if (r == 0)
        r = hf_ship_start_server(ship, recovery_command(ship, cut, fetch.data), false);
    if (r == 0)
        r = await_server(ship, 0, cut, ship->by_commands ? NULL : &feed);
    hf_postgresql_feed_close(ship, &feed);
    if (hf_json_bool(ship->order, "stages") && has_shut_down_at_target(ship))
        return 0;
    if (r < 0 || (r = hf_postgresql_reach(ship, 0, NULL)) < 0)
        return r;
    return hf_postgresql_check_recovery(ship, cut, invalid);
}

int hf_postgresql_query(struct hf_ship *ship, const char *statement, json_t *rows)
{
    int r = hf_postgresql_ship_ask(ship, "SET default_transaction_read_only = on", NULL);
    return r < 0 ? r : hf_postgresql_ship_ask(ship, statement, rows);
}
