/*
 * ship_base.c - takes a base backup of MySQL with the clone plugin.
 *
 * The server clones itself into a temporary directory, which tar then streams to the repository.
 * A restore replays the binary log from the start of the file that was current before the clone.
 * It leaves out the GTIDs that the clone has, so a clone of a replica works in the same way.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/size.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysql/keyring.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/mysqld/external.h"
#include "driver/ship/progress.h"

#define FIRST_EVENT 4

/* Returns NULL with an error in `ship`. */
static json_t *ask(struct hf_ship *ship, const char *statement)
{
    json_auto_t *rows = json_array();
    return hf_mariadb_ship_ask(ship, statement, rows) < 0 ? NULL : json_incref(rows);
}

static json_t *read_gtids(struct hf_ship *ship)
{
    json_auto_t *rows = ask(ship, "SELECT REPLACE(@@global.gtid_executed, '\\n', '')");
    return rows ? json_string(hf_ship_cell(rows, 0, 0)) : NULL;
}

/* The server refuses a directory inside its own. The clone must not fill the database's disk. */
static struct hf_ship_path make_scratch(struct hf_ship *ship, uint64_t bytes)
{
    const struct hf_ship_path choices[] = {
        hf_ship_path("%s.holdfast-clone", ship->data),
        hf_ship_path("/var/tmp/holdfast-%s.clone", hf_json_text(ship->order, "serves"))};
    for (size_t n = 0; n < sizeof(choices) / sizeof(choices[0]); n++)
        (void)hf_ship_remove(choices[n].text);
    for (size_t n = 0; n < sizeof(choices) / sizeof(choices[0]); n++) {
        struct hf_file_room room;
        if (hf_theirs_mkdir(ship->user, choices[n].text, 0700) < 0)
            continue;
        if (hf_theirs_room(ship->user, choices[n].text, &room) == 0 &&
            room.free > bytes + room.size / 10)
            return choices[n];
        (void)hf_ship_remove(choices[n].text);
    }
    (void)hf_ship_fail(ship,
                       "a base backup needs %s of temporary space in %s or in /var/tmp, and leaves "
                       "a tenth of that file system free",
                       hf_size((double)bytes).text, choices[0].text);
    return (struct hf_ship_path){""};
}

/* Writes the options that a restore reads, in the file that mariadb-backup would write. */
static int add_options(struct hf_ship *ship, const char *clone)
{
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    json_auto_t *rows =
        ask(ship, HF_MYSQL_FILE_OPTIONS " OR variable_name = 'innodb_redo_log_capacity'");
    hf_strbuf_init(&file);
    hf_strbuf_add(&file, "[mysqld]\n");
    for (size_t n = 0; n < json_array_size(rows); n++)
        hf_mariadb_option_line(hf_ship_cell(rows, n, 0), hf_ship_cell(rows, n, 1), &file);
    if (!rows)
        return -EIO;
    if (!hf_strbuf_ok(&file) ||
        hf_mariadb_write_file(ship->user, clone, "backup-my.cnf", file.data) < 0)
        return hf_ship_fail(ship, "cannot write to %s", clone);
    for (const char *const *name =
             HF_ARGV(HF_MYSQL_PERSISTED, HF_KEYRING_MANIFEST, HF_KEYRING_CONFIG);
         *name; name++) {
        struct hf_ship_path path = hf_ship_path("%s/%s", ship->data, *name);
        if (hf_theirs_access(ship->user, path.text, F_OK) == 0 &&
            hf_ship_run(ship, clone, json_pack("[s, s, s]", "cp", path.text, ".")) < 0)
            return -EIO;
    }
    return 0;
}

static int run_tar(struct hf_ship *ship, const char *clone, int to)
{
    char words[700];
    int errors = memfd_create("errors", MFD_CLOEXEC);
    pid_t pid =
        hf_ship_start(ship, &(struct hf_ship_program){json_pack("[s, s, s]", "tar", "-c", "."),
                                                      clone, .out = to, .errors = errors});
    int status = pid > 0 ? hf_ship_wait(pid) : 0;
    hf_ship_last_words(errors, words, sizeof(words));
    hf_ship_close(&errors);
    if (pid < 0)
        return pid;
    return status ? hf_ship_fail(ship, "tar exited with status %d: %s", status, words) : 0;
}

static int check_tables(struct hf_ship *ship)
{
    json_auto_t *rows =
        ask(ship, "SELECT COALESCE(" HF_MYSQL_NOT_CLONED ", " HF_MYSQL_EXTERNAL ")");
    if (!rows)
        return -EIO;
    return hf_ship_cell(rows, 0, 0)[0] ? hf_ship_fail(ship, "%s", hf_ship_cell(rows, 0, 0)) : 0;
}

static int clone_and_stream(struct hf_ship *ship, const char *clone, const char *directory,
                            json_t *manifest)
{
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    struct hf_base_stream stream;
    hf_strbuf_init(&statement);
    hf_strbuf_add(&statement, "CLONE LOCAL DATA DIRECTORY = ");
    hf_mariadb_quote(clone, &statement);
    if (hf_mariadb_ship_ask(ship, "SET sql_mode = ''", NULL) < 0 ||
        hf_mariadb_ship_ask(ship, statement.data, NULL) < 0 || check_tables(ship) < 0 ||
        json_object_set_new(manifest, "gtids", read_gtids(ship)) < 0 ||
        add_options(ship, clone) < 0 || hf_keyring_back_up(ship, directory, manifest) < 0)
        return -EIO;
    hf_ship_set_text(manifest, "identifier",
                     hf_mysql_first(hf_json_text(manifest, "gtids"), HF_MYSQL_IDENTITY).uuid);
    hf_ship_stage("copying the data", hf_ship_size(clone), NULL);
    int r = hf_base_open(ship, directory, HF_MYSQL_STREAM, &stream);
    if (r == 0)
        r = run_tar(ship, clone, stream.fd);
    return hf_base_close(ship, &stream, r == 0, manifest) < 0 ? -EIO : r;
}

int hf_mysql_base(struct hf_ship *ship, const char *directory, json_t *manifest)
{
    json_auto_t *log = ask(ship, hf_dialect_log_status(ship->connection));
    json_auto_t *size = ask(ship, "SELECT SUM(allocated_size) + @@innodb_redo_log_capacity FROM "
                                  "information_schema.innodb_tablespaces");
    if (!log || !size || check_tables(ship) < 0)
        return -EIO;
    hf_ship_set_number(manifest, "start_file", hf_mariadb_file_number(hf_ship_cell(log, 0, 0)));
    hf_ship_set_number(manifest, "start_position", FIRST_EVENT);
    uint64_t bytes = strtoull(hf_ship_cell(size, 0, 0), NULL, 10);
    struct hf_ship_path scratch = make_scratch(ship, bytes);
    if (!scratch.text[0])
        return -ENOSPC;
    hf_ship_stage("cloning the data", bytes, scratch.text);
    int r = clone_and_stream(ship, hf_ship_path("%s/data", scratch.text).text, directory, manifest);
    (void)hf_ship_remove(scratch.text);
    return r < 0 ? r : hf_mariadb_back_up_settings(ship, directory, manifest);
}

/* A rotation waits for all commits, so the set includes every file before that of the point. */
int hf_mysql_base_request(struct hf_ship *ship, json_t *point)
{
    return json_object_set_new(point, "gtids", read_gtids(ship)) < 0 ? -EIO : 0;
}

/* Returns 1 or 0, or a negative errno. */
static int is_subset(struct hf_ship *ship, const char *set, const char *other)
{
    struct hf_strbuf HF_STRBUF_CLEANUP query;
    hf_strbuf_init(&query);
    hf_strbuf_add(&query, "SELECT GTID_SUBSET(");
    hf_mariadb_quote(set, &query);
    hf_strbuf_add(&query, ", ");
    hf_mariadb_quote(other, &query);
    hf_strbuf_add(&query, ")");
    if (hf_mariadb_ship_ask(ship, "SET sql_mode = ''", NULL) < 0)
        return -EIO;
    json_auto_t *rows = ask(ship, query.data);
    return rows ? hf_ship_cell(rows, 0, 0)[0] == '1' : -EIO;
}

int hf_mysql_has_replayed(struct hf_ship *ship, const json_t *request)
{
    json_auto_t *gtids = read_gtids(ship);
    return gtids ? is_subset(ship, hf_json_text(request, "gtids"), json_string_value(gtids)) : -EIO;
}

int hf_mysql_adopt_base(struct hf_ship *ship, const json_t *request, json_t *manifest)
{
    struct hf_strbuf HF_STRBUF_CLEANUP state;
    hf_strbuf_init(&state);
    hf_ship_set_number(manifest, "start_file",
                       hf_json_uint(request, "position") >> HF_MARIADB_OFFSET_BITS);
    if (!hf_mysql_fetch_state(ship->connection, &state, &ship->error))
        return -EIO;
    if (hf_keyring_check_base(ship, manifest) < 0)
        return -EIO;
    int r = is_subset(ship, hf_json_text(manifest, "gtids"), state.data);
    if (r == 0)
        return hf_ship_fail(ship, "the replica has transactions that the primary lacks");
    return r < 0 ? r : 0;
}
