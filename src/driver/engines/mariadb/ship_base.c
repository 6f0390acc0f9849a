/*
 * ship_base.c - takes a base backup with mariadb-backup.
 *
 * A replica's backup has a position in the replica's own binary log. The GTIDs there lead to the
 * position in the primary's log, which is the archived one.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/backup_tool.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/ship/stream.h"

#define FIRST_EVENT 4
#define TAIL_BYTES 16384
#define IDENTITY "mysql/transaction_registry.frm"
#define BAD_PAGE " retries. File "
#define POSITION "binlog position: filename '"

/* MariaDB has no system identifier, but each table definition contains a UUID. mariadb-install-db
 * creates this table, and mariadb-upgrade does not alter it. */
static struct hf_ship_path identifier_in(const char *directory)
{
    json_auto_t *checksum = hf_ship_checksum(hf_ship_path("%s/" IDENTITY, directory).text);
    return hf_ship_path("%.16s", hf_json_text(checksum, "sha256"));
}

struct hf_ship_path hf_mariadb_identify(const json_t *manifest)
{
    return json_object_get(manifest, "streams")
               ? hf_ship_path("%s", hf_json_text(manifest, "identifier"))
               : identifier_in(hf_json_text(manifest, "path"));
}

/* ---- Streaming ---- */

static int copy_all(int from, int to)
{
    const struct hf_stream stream = {
        hf_stream_read_fd, &from, hf_stream_write_fd, &to, false, false};
    return hf_stream_encode(&stream, 0, NULL);
}

static int relay_stream(struct hf_ship *ship, int from, int to)
{
    int r = hf_backup_relay(ship->user, hf_mariadb_ship_directory(ship).text, from, to);
    return r < 0 ? hf_ship_fail(ship,
                                "cannot write the base backup or its buffer in " HF_BACKUP_SPOOL
                                ": %s",
                                strerror(-r))
                 : 0;
}

/* Returns NULL with an error in `ship`. */
static json_t *command(struct hf_ship *ship, const char *target)
{
    struct hf_mariadb_argument options;
    if (hf_mariadb_client_options(ship->user, hf_mariadb_ship_directory(ship).text, &options,
                                  &ship->error) < 0)
        return NULL;
    hf_backup_raise_file_limit();
    return json_pack("[s, s, s, o]", hf_mariadb_ship_tool(ship, "mariadb-backup").path,
                     options.text, "--backup", json_sprintf("--target-dir=%s", target));
}

/* The GTID position at an offset of one of the server's binary logs, or NULL. */
static json_t *gtids_at(struct hf_ship *ship, uint64_t number, uint64_t offset)
{
    json_auto_t *rows = json_array();
    (void)hf_mariadb_ship_ask(
        ship,
        hf_ship_path("SELECT BINLOG_GTID_POS(CONCAT(SUBSTRING_INDEX(@@log_bin_basename, '/', -1), "
                     "'.%06llu'), %llu)",
                     (unsigned long long)number, (unsigned long long)offset)
            .text,
        rows);
    json_t *gtids = json_array_get(json_array_get(rows, 0), 0);
    return json_is_string(gtids) ? json_incref(gtids) : NULL;
}

/* The GTID that mariadb-backup prints can lag behind a replica's data; its log position cannot. */
static void note_position(struct hf_ship *ship, int errors, json_t *manifest)
{
    char text[TAIL_BYTES + 1];
    off_t end = lseek(errors, 0, SEEK_END);
    ssize_t length = pread(errors, text, TAIL_BYTES, end > TAIL_BYTES ? end - TAIL_BYTES : 0);
    text[length > 0 ? length : 0] = '\0';
    char *rest = strstr(text, POSITION);
    rest = rest ? rest + strlen(POSITION) : NULL;
    const char *file = strsep(&rest, "'");
    (void)strsep(&rest, "'");
    if (!rest)
        return;
    hf_ship_set_number(manifest, "start_file", hf_mariadb_file_number(file));
    hf_ship_set_number(manifest, "start_position", strtoull(rest, NULL, 10));
    (void)json_object_set_new(manifest, "gtids",
                              gtids_at(ship, hf_json_uint(manifest, "start_file"),
                                       hf_json_uint(manifest, "start_position")));
}

static void note_corruption(int errors, json_t *manifest)
{
    char line[PATH_MAX];
    FILE *output = lseek(errors, 0, SEEK_SET) == 0 ? fdopen(dup(errors), "r") : NULL;
    while (output && fgets(line, sizeof(line), output)) {
        const char *name = strstr(line, BAD_PAGE);
        char *end = name ? strstr(name, " seems to be corrupted") : NULL;
        if (!end)
            continue;
        *end = '\0';
        hf_base_note_corrupt(manifest, name + strlen(BAD_PAGE));
    }
    if (output)
        (void)fclose(output);
}

static int run_backup(struct hf_ship *ship, int to, json_t *manifest)
{
    char words[700];
    int ends[2];
    json_t *argv = command(ship, hf_mariadb_ship_directory(ship).text);
    if (!argv)
        return -EIO;
    int errors = memfd_create("errors", MFD_CLOEXEC);
    if (errors < 0 || hf_stream_pipe(ends) < 0) {
        json_decref(argv);
        hf_ship_close(&errors);
        return hf_ship_fail(ship, "cannot start mariadb-backup: %s", strerror(errno));
    }
    hf_ship_add(argv, "--stream=xbstream");
    hf_ship_add(argv, "--log-innodb-page-corruption");
    pid_t pid =
        hf_ship_start(ship, &(struct hf_ship_program){argv, .out = ends[1], .errors = errors});
    hf_ship_close(&ends[1]);
    int r = pid < 0 ? pid : relay_stream(ship, ends[0], to);
    hf_ship_close(&ends[0]);
    if (pid > 0 && r < 0)
        (void)kill(pid, SIGKILL);
    int status = pid > 0 ? hf_ship_wait(pid) : 0;
    hf_ship_last_words(errors, words, sizeof(words));
    if (r == 0 && status != 0)
        r = hf_ship_fail(ship, "mariadb-backup exited with status %d: %s", status, words);
    if (r == 0)
        note_position(ship, errors, manifest);
    note_corruption(errors, manifest);
    hf_ship_close(&errors);
    return r;
}

static int stream_file(struct hf_ship *ship, const char *path, int to)
{
    int from = hf_theirs_open(ship->user, path, O_RDONLY, 0);
    int r = from < 0 ? -errno : copy_all(from, to);
    hf_ship_close(&from);
    return r < 0 ? hf_ship_fail(ship, "cannot back up %s: %s", path, strerror(-r)) : 0;
}

int hf_mariadb_back_up_file(struct hf_ship *ship, const char *path, const char *directory,
                            const char *name, json_t *manifest)
{
    struct hf_base_stream stream;
    int r = hf_base_open(ship, directory, name, &stream);
    if (r == 0)
        r = stream_file(ship, path, stream.fd);
    return hf_base_close(ship, &stream, r == 0, manifest) < 0 ? -EIO : r;
}

int hf_mariadb_back_up_settings(struct hf_ship *ship, const char *directory, json_t *manifest)
{
    struct hf_ship_path settings = hf_ship_path("%s/my.cnf", ship->data);
    return hf_theirs_access(ship->user, settings.text, F_OK) < 0
               ? 0
               : hf_mariadb_back_up_file(ship, settings.text, directory, "my.cnf", manifest);
}

int hf_mariadb_base(struct hf_ship *ship, const char *directory, json_t *manifest)
{
    struct hf_ship_path settings = hf_ship_path("%s/my.cnf", ship->data);
    struct hf_base_stream stream;
    bool has_settings = hf_theirs_access(ship->user, settings.text, F_OK) == 0;
    if (!hf_archive_encodes(ship)) {
        json_t *argv = command(ship, directory);
        int r = argv ? hf_ship_run(ship, NULL, argv) : -EIO;
        return r < 0 || !has_settings
                   ? r
                   : hf_ship_put(settings.text, directory, "my.cnf", &ship->error);
    }
    hf_ship_set_text(manifest, "identifier", identifier_in(ship->data).text);
    int r = hf_base_open(ship, directory, HF_MARIADB_STREAM, &stream);
    if (r == 0)
        r = run_backup(ship, stream.fd, manifest);
    if (hf_base_close(ship, &stream, r == 0, manifest) < 0 || r < 0)
        return -EIO;
    return hf_mariadb_back_up_settings(ship, directory, manifest);
}

/* ---- From a replica ---- */

static uint64_t offset_in(uint64_t position)
{
    return position & ((UINT64_C(1) << HF_MARIADB_OFFSET_BITS) - 1);
}

int hf_mariadb_base_request(struct hf_ship *ship, json_t *point)
{
    uint64_t position = hf_json_uint(point, "position");
    return json_object_set_new(
               point, "gtids",
               gtids_at(ship, position >> HF_MARIADB_OFFSET_BITS, offset_in(position))) < 0
               ? hf_ship_fail(ship, "cannot read the primary's GTID position")
               : 0;
}

int hf_mariadb_has_replayed(struct hf_ship *ship, const json_t *request)
{
    const char *gtids = hf_json_text(request, "gtids");
    json_auto_t *rows = json_array();
    if (gtids[strspn(gtids, "0123456789-,")] ||
        hf_mariadb_ship_ask(ship, hf_ship_path("SELECT MASTER_GTID_WAIT('%s', 0)", gtids).text,
                            rows) < 0)
        return hf_ship_fail(ship, "cannot compare the replica's position with the primary's");
    return strcmp(hf_ship_cell(rows, 0, 0), "0") == 0;
}

/* The order of the domains in a GTID position is arbitrary. */
static json_t *as_set(const json_t *gtids)
{
    json_t *set = json_is_string(gtids) ? json_object() : NULL;
    for (const char *at = json_string_value(gtids); at; at = strchr(at, ',')) {
        at += *at == ',';
        (void)json_object_set(set, hf_ship_path("%.*s", (int)strcspn(at, ","), at).text,
                              json_true());
    }
    return set;
}

/* The first transaction since the request that the backup lacks, or the end of the log. */
static int find_start(struct hf_ship *ship, const json_t *request, json_t *manifest)
{
    json_auto_t *rows = json_array();
    if (hf_mariadb_ship_ask(ship, "SELECT @@log_bin_basename", rows) < 0 ||
        hf_mariadb_ship_ask(ship, "SHOW MASTER STATUS", rows) < 0)
        return -EIO;
    unsigned last = hf_mariadb_file_number(hf_ship_cell(rows, 1, 0));
    off_t end = (off_t)strtoull(hf_ship_cell(rows, 1, 1), NULL, 10);
    unsigned number = (unsigned)(hf_json_uint(request, "position") >> HF_MARIADB_OFFSET_BITS);
    off_t offset = (off_t)offset_in(hf_json_uint(request, "position"));
    for (;; number++, offset = FIRST_EVENT) {
        struct hf_ship_path path = hf_ship_path("%s.%06u", hf_ship_cell(rows, 0, 0), number);
        int fd = hf_theirs_open(ship->user, path.text, O_RDONLY, 0);
        if (fd < 0)
            return hf_ship_fail(ship, "cannot read %s: %s", path.text, strerror(errno));
        offset = hf_mariadb_find_after(fd, offset, hf_json_text(manifest, "gtids"));
        hf_ship_close(&fd);
        if (offset >= 0 || number >= last)
            break;
    }
    hf_ship_set_number(manifest, "start_file", number);
    hf_ship_set_number(manifest, "start_position", (uint64_t)(offset < 0 ? end : offset));
    return 0;
}

int hf_mariadb_adopt_base(struct hf_ship *ship, const json_t *request, json_t *manifest)
{
    if (find_start(ship, request, manifest) < 0)
        return -EIO;
    json_auto_t *gtids = gtids_at(ship, hf_json_uint(manifest, "start_file"),
                                  hf_json_uint(manifest, "start_position"));
    json_auto_t *primary = as_set(gtids);
    json_auto_t *replica = as_set(json_object_get(manifest, "gtids"));
    hf_ship_set_text(manifest, "identifier", identifier_in(ship->data).text);
    return json_equal(primary, replica)
               ? 0
               : hf_ship_fail(ship, "the primary's binary log does not have the position '%s'",
                              hf_json_text(manifest, "gtids"));
}
