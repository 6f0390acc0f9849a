/*
 * ship.h - log shipping, marks and restores of one instance: what its kind of engine does for that.
 *
 * All of it blocks, and runs in a process that has one instance to work on and becomes its engine's
 * user. Functions that return int give 0, or a negative errno with a sentence in ship->error.
 *
 * A *point* of a log is a JSON object: "line" (which history: it changes when a copy is promoted),
 * "position" (grows within a line), "file" (the log file, by its shipped name), "layout" (a base
 * backup serves only points with its own). A *cut* is the point of a mark, with "at" for people,
 * "prepared" (transactions), "forks" (by earlier line: where this one left it), and whatever else
 * its kind wants to know at a restore.
 */
#ifndef HF_DRIVER_SHIP_H
#define HF_DRIVER_SHIP_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include <jansson.h>

#include "base/error.h"
#include "base/json.h"
#include "base/program.h"
#include "base/strbuf.h"

#define HF_SHIP_MARKS "holdfast.marks" /* in the cluster's directory, NAME.json each */
#define HF_SHIP_JOINED "joined.json"   /* in an instance's directory; see ship/gaps.c */
#define HF_SHIP_SWITCH_S 60 /* a log file with something in it is finished after so long */

#define HF_SHIP_ENVIRONMENT                                                                        \
    ((const char *const[]){"PATH=/usr/local/bin:/usr/bin:/bin", "TZ=UTC", "HOME=/nonexistent",     \
                           NULL})
#define HF_SHIP_EXISTS                                                                             \
    "already exists with different contents. If the database was re-created or restored, rename "  \
    "the instance's backup directory"

struct hf_ship_path {
    char text[PATH_MAX];
};

struct hf_ship {
    const json_t *order; /* daemon/words/orders.h; borrowed, as are its texts below */
    const char *name, *user, *data;
    const char *folder; /* as stated; "" = none */
    const char *home;   /* the instance's part of it */
    bool by_commands;
    const char *into; /* of a restore: its own folder, with data/ in it */
    bool replaces;    /* that data is to replace the instance's */
    pid_t server;     /* the restored one; 0 = none runs */
    void *connection; /* the kind's */
    bool reconnects;  /* a statement whose session was lost is repeated in a new one */
    bool saw_damage;  /* in a file that was decoded */
    json_t *warnings; /* of a restore; borrowed, may be NULL */
    struct hf_error error;
};

/* A request has the new "version" and "bindir". `facts` passes what `prepare` has learned about the
 * database to the later steps. All run as the engine's user, and the first three in ship->into. */
struct hf_upgrader {
    /* Initializes into/data. Starts the old server for a moment unless it `runs`. */
    int (*prepare)(struct hf_ship *ship, const json_t *request, bool runs, json_t *facts);
    /* Tries the upgrade of the running server without its data. Spoils into/data. */
    int (*try_out)(struct hf_ship *ship, const json_t *request, json_t *facts);
    /* Converts the stopped data. The new files are hard links where possible, and the old data
     * stays usable until a server has run on the new data. */
    int (*convert)(struct hf_ship *ship, const json_t *request, const json_t *facts);
    /* Checks that this node can load the request's "libraries", which come from the facts. */
    int (*installed)(struct hf_ship *ship, const json_t *request);
    /* A connected replica replays all that it has. If that stalls, only a `strict` call fails. */
    int (*catch_up)(struct hf_ship *ship, bool strict);
    /* For a file of the primary that a replica lacks: whether that is normal. It may create `to`.
     */
    bool (*do_without)(struct hf_ship *ship, const char *missing, const char *to);
    int (*finish)(struct hf_ship *ship, const json_t *facts); /* connected to the new server */
    int (*analyze)(struct hf_ship *ship);
};

/* What a directory without a running server contains. */
enum hf_ship_data {
    HF_SHIP_NO_DATABASE,
    HF_SHIP_UNCLEAN, /* a database whose log may be incomplete */
    HF_SHIP_CLEAN,
};

struct hf_shipper {
    /* To the instance's server; as root, which it is no longer afterwards. */
    int (*connect)(struct hf_ship *ship);
    /* Fails unless the server was started to ship as the order says. */
    int (*check)(struct hf_ship *ship);
    /* Adds "waiting_bytes", "lag_ms" (of the oldest finished file that waits), "last" (file),
     * "shipped_ms"; and "fault" where the server ships by itself and cannot. Asks no store. */
    int (*look)(struct hf_ship *ship, json_t *ret);
    /* Archives finished files for some seconds. Returns 1 if more wait. NULL: the server archives.
     */
    int (*push)(struct hf_ship *ship);
    int (*point)(struct hf_ship *ship, json_t *ret); /* where its log ends now */
    /* Writes the streams of a base backup (base.h), also on a replica. */
    int (*base)(struct hf_ship *ship, const char *directory, json_t *manifest);

    /* A base backup from a replica. `base_request` runs on the primary after `point`, and adds to
     * that point what the replica must have replayed. `has_replayed` returns 1 or 0 there.
     * `adopt_base` then checks on the primary that its own log continues the backup. */
    int (*base_request)(struct hf_ship *ship, json_t *point);
    int (*has_replayed)(struct hf_ship *ship, const json_t *request);
    int (*adopt_base)(struct hf_ship *ship, const json_t *request, json_t *manifest);
    /* Adds the configuration files of the data directory: relative paths, hex-encoded contents. */
    int (*config_files)(struct hf_ship *ship, json_t *ret);

    /* Only for a server with its own archiver. `put` stores a file in the backup directory.
     * `fill_spool` moves the files that a former primary will not archive to `spool`, which is
     * relative to the data. `archived` is like `point`, with "forks", for the last archived file.
     */
    int (*put)(struct hf_ship *ship, const char *path);
    int (*fill_spool)(struct hf_ship *ship);
    int (*archived)(struct hf_ship *ship, json_t *ret);
    const char *spool;

    /* After a promotion; either may be NULL. On any member, `archive_received` archives the missing
     * files that it has from a former primary. On the primary, `join` continues the former line
     * from its archived `end` up to the first base backup of the current line, and records that in
     * `joined`. If it cannot, it names the first file with transactions that stay missing. */
    int (*archive_received)(struct hf_ship *ship);
    int (*join)(struct hf_ship *ship, const json_t *end, const json_t *base, json_t *joined,
                struct hf_ship_path *ret_missing);

    /* Before a takeover: fails if the server would need a name that another
     * cluster has used for one of these archived files. May be NULL. */
    int (*check_continuation)(struct hf_ship *ship, const json_t *archived_names);

    /* For a backup directory with the log of several databases; either may be NULL. The first
     * replaces the names of a point's log files by those under which they are stored. The second
     * returns whether a file belongs neither to this database nor to a kept base backup. */
    void (*stored_names)(const struct hf_ship *ship, const json_t *point, json_t *names);
    bool (*is_orphan)(const struct hf_ship *ship, const json_t *bases, const char *name);

    /* `identify` returns the identifier of the data in a stored base backup, or "" if it is
     * unknown. `continues` returns whether a backup with a new identifier is of the same database
     * as the preceding backup, for example after a major upgrade. */
    struct hf_ship_path (*identify)(const json_t *base);
    bool (*continues)(const json_t *base, const json_t *preceding);

    /* The engine's own checks, as its user; either may be NULL. The second returns the name of a
     * corrupt file in the base backup, or "". */
    bool (*log_is_corrupt)(struct hf_ship *ship, const char *path);
    struct hf_ship_path (*base_is_corrupt)(struct hf_ship *ship, const char *path,
                                           const json_t *base);
    /* Checks what shipping.unpack wrote to into/data. Sets *ret_limit if the check is incomplete.
     */
    int (*verify_external)(struct hf_ship *ship, const char **ret_limit);

    /* A mark: aim while it runs, cut while it is frozen, seal after the thaw. Seal finishes the log
     * file, and succeeds only if this very server has the log up to the cut on its disk. */
    int (*aim)(struct hf_ship *ship);
    int (*cut)(struct hf_ship *ship);
    int (*seal)(struct hf_ship *ship, json_t *cut);
    bool (*is_shipped)(struct hf_ship *ship, const json_t *cut);

    /* A log file's place among the others; 0 = it stays for ever. *ret_line 0: among all lines'. */
    uint64_t (*sequence)(const char *file, json_int_t *ret_line);
    /* Appends the names of the log files from first up to the cut. */
    void (*needs)(const json_t *cut, const char *first, json_t *files);
    /* Appends the steps of a manual restore. base: a manifest; NULL for the user's own backup. */
    void (*by_hand)(const struct hf_ship *ship, const json_t *cut, const json_t *base,
                    json_t *lines);

    /* Point-in-time recovery. `describe` adds to a base backup's point what a cut has for a
     * restore. `extend` moves "file" and "line" of a copy of that point to the end of its archived
     * history. `locate` then makes it a cut that has every commit before time_ms and no later
     * change. It returns 1, or 0 if the log ends before time_ms. It sets "commit_ms" to the last
     * included commit, and "resume" to the position at which a scan for a later time can begin.
     * If recovery cannot pass an earlier record, it stops there, sets "blocked" and fails. It sets
     * "running_ms" to the start of an included statement that may have ended after time_ms.
     */
    int (*describe)(struct hf_ship *ship, json_t *point);
    void (*extend)(struct hf_ship *ship, const json_t *archived_names, json_t *point);
    int (*locate)(struct hf_ship *ship, uint64_t time_ms, json_t *point);

    /* Replacing ship->data by into/data, as the engine's user. `archive_rest` archives the log of
     * the stopped server, and fails if some of it stays unarchived. `keep_settings` copies the
     * current configuration files to the restored data. */
    int (*archive_rest)(struct hf_ship *ship);
    json_int_t (*stopped_line)(struct hf_ship *ship); /* the "line" of that log; 0 = unknown */
    int (*keep_settings)(struct hf_ship *ship);
    enum hf_ship_data (*classify)(const struct hf_ship *ship, const char *data);

    /* `fingerprint` describes the stopped data in a directory; equal objects mean the same position
     * in the same history. It may be NULL. `serves` needs a connection, and fails unless the server
     * has continued from such data. */
    int (*fingerprint)(struct hf_ship *ship, const char *data, json_t *ret);
    int (*serves)(struct hf_ship *ship, const json_t *fingerprint);
    /* True only if the log of the stopped server proves that nothing was committed since new data
     * with that fingerprint was installed. As the engine's user. */
    bool (*has_no_commits)(struct hf_ship *ship, const json_t *fingerprint);

    /* Major upgrades; NULL if the engine has none. */
    unsigned (*version)(const struct hf_ship *ship, const char *data); /* 0 = no database */
    const struct hf_upgrader *upgrade;

    /* A restore, as the engine's user: unpack fills into/data; recover leaves ship->server running
     * at the cut, on a socket alone, and connected. It fails if the data is not that of the cut.
     * If the order "stages", recover may stop the server, and leaves data that it can continue to a
     * later cut. The order for that has "staged_base". */
    int (*unpack)(struct hf_ship *ship, const char *base);
    int (*recover)(struct hf_ship *ship, const json_t *cut);
    /* Its command line afterwards; port 0 = none. */
    json_t *(*command)(const struct hf_ship *ship, const json_t *cut, unsigned port);
    /* Connects to it, once it serves. database: NULL = any. */
    int (*reach)(struct hf_ship *ship, unsigned port, const char *database);
    /* Appends a list of texts for each row; the statement can change nothing. */
    int (*query)(struct hf_ship *ship, const char *statement, json_t *rows);
    const char *databases, *prepared; /* such statements: the name is in the last column */
    int stop_signal;                  /* for a stop in order */
};

/* ---- ship.c ---- */

void hf_ship_init(struct hf_ship *ship, const json_t *order);
__attribute__((format(printf, 2, 3))) int hf_ship_fail(struct hf_ship *ship, const char *format,
                                                       ...);
__attribute__((format(printf, 3, 4))) void hf_ship_warn(struct hf_ship *ship, const char *code,
                                                        const char *format, ...);
int hf_ship_become(struct hf_ship *ship); /* the engine's user, for good */

/* A field; "" or 0 when it is missing. */
const char *hf_ship_cell(const json_t *rows, size_t row, size_t column);

/* Sets a point's "layout": where its log goes, and two things of its kind's. */
void hf_ship_set_layout(const struct hf_ship *ship, const char *identity, const char *more,
                        json_t *point);

/* Texts from outside: what is not UTF-8, or would steer a terminal, becomes '?'. */
json_t *hf_ship_string(const char *text);
void hf_ship_set_text(json_t *object, const char *key, const char *text);
void hf_ship_set_number(json_t *object, const char *key, uint64_t number);
__attribute__((format(printf, 2, 3))) void hf_ship_add(json_t *list, const char *format, ...);

/* The first replaces the contents of `out`, and the second appends to them. */
void hf_ship_to_hex(const struct hf_strbuf *text, struct hf_strbuf *out);
void hf_ship_from_hex(const char *hex, struct hf_strbuf *out);

/* One that is too long is "", which no call takes. */
__attribute__((format(printf, 1, 2))) struct hf_ship_path hf_ship_path(const char *format, ...);

/* Closes a descriptor unless it is -1, which it is afterwards. Keeps errno. */
void hf_ship_close(int *fd);

/* ---- files.c ---- */

/* Whether a path in the backup repository is one for rclone (repository.h). */
static inline bool hf_ship_is_remote(const char *path)
{
    return path[0] && path[0] != '/';
}

/* Fails unless the folder is remote, or is there on a mounted file system other than the root. */
int hf_ship_mounted(const char *folder, struct hf_error *error);

/* Fails if `home` has base backups or cannot be checked, because the backups of a new, empty
 * database would supersede them. An unavailable remote repository passes; owner.c and
 * ship/lineage.c protect its backups later. As root. order: a JSON text with "folder", which may be
 * "", "home", "endpoint" and "credentials". */
int hf_ship_check_unused(const char *order, struct hf_error *error);

/* Copies a file into a folder, whole and synced or not at all. One of that name that is there
 * stays: fine when it has the same bytes, else -EEXIST. Runs of zeros take no room. The copy
 * is read back and compared, and hf_ship_record_checksum is called for it. */
int hf_ship_put(const char *from, const char *folder, const char *name, struct hf_error *error);

/* Likewise JSON, which everybody may read; replace: one of that name gives way. */
int hf_ship_write(const json_t *json, const char *folder, const char *name, bool replace,
                  struct hf_error *error);

/* An object, or NULL with errno (EBADMSG: it is none). user: as whom; NULL = the caller. */
json_t *hf_ship_read(const char *user, const char *path);

/* The names in a folder that begin with no dot, sorted; NULL with errno. */
json_t *hf_ship_names(const char *user, const char *folder);
json_t *hf_ship_sorted_keys(json_t *object);

/* Of all below path, without following links: bytes on the disk; gone; on the disk. */
uint64_t hf_ship_size(const char *path);
int hf_ship_remove(const char *path);
int hf_ship_sync(const char *path);

/* ---- checksum.c ---- */

#define HF_SHIP_CHECKSUMS ".checksums"

struct hf_ship_digest {
    char hex[65];
};

/* SHA-256 in steps. The last function frees the hash. All take NULL, whose digest is "". */
struct hf_ship_hash *hf_ship_hash_new(void);
void hf_ship_hash_add(struct hf_ship_hash *hash, const void *data, size_t size);
struct hf_ship_digest hf_ship_hash_end(struct hf_ship_hash *hash);
struct hf_ship_digest hf_ship_digest_of(const void *data, size_t size);

/* The HMAC-SHA256 of a line, a newline and the data; "" after an error. */
struct hf_ship_digest hf_ship_hmac(const char *key, const char *line, const void *data,
                                   size_t size);

/* Returns "bytes" and "sha256" of a file, or NULL with errno. */
json_t *hf_ship_checksum(const char *path);

/* The same for every file below a directory, by relative path. */
json_t *hf_ship_checksums(const char *directory);

/* Stores the checksum of `from` as directory/HF_SHIP_CHECKSUMS/name, if that subdirectory exists.
 * closed_ms, stored with it, is when the server last wrote to the original; 0 = unknown. */
int hf_ship_record_checksum(const char *from, const char *directory, const char *name,
                            uint64_t closed_ms, struct hf_error *error);

/* ---- run.c ---- */

struct hf_ship_program {
    json_t *argv;       /* taken over; the first is looked for in the usual folders */
    const char *folder; /* where it works; NULL = / */
    int in, out;        /* 0 = /dev/null; 0 = with its errors */
    int errors;
    bool stays; /* when its starter has ended */
};

/* Like hf_program_find. A restore prefers the installation that made the restore point, and falls
 * back to the one that is configured now. */
struct hf_program hf_ship_tool(const struct hf_ship *ship, enum hf_engine_kind kind, unsigned major,
                               const char *name);

/* Its pid, or a negative errno. */
pid_t hf_ship_start(struct hf_ship *ship, const struct hf_ship_program *program);
int hf_ship_wait(pid_t pid); /* its exit status; 128 and the signal */

/* Runs it to its end; fails with its last words. */
int hf_ship_run(struct hf_ship *ship, const char *folder, json_t *argv);

/* The same of one of the order's commands, by the shell. values: a letter and what stands for it
 * after a %, and so on, then NULL. */
int hf_ship_shell(struct hf_ship *ship, const char *key, const char *folder,
                  const char *const *values);

/* The last lines of such a file, as one. */
void hf_ship_last_words(int fd, char *ret, size_t size);

/* Appends text as one word of the shell. */
void hf_ship_quote(const char *text, struct hf_strbuf *out);

/* The restored server, with its output in into/log. Ended: whether it has, by itself. */
int hf_ship_start_server(struct hf_ship *ship, json_t *argv, bool stays);
bool hf_ship_server_ended(struct hf_ship *ship);
int hf_ship_server_failed(struct hf_ship *ship); /* with its last words */

#endif
