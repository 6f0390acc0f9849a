/*
 * shipper.h - what ship.c and restore.c share; the contracts are those of driver/ship/ship.h.
 *
 * A binary log is archived as LINE.NUMBER. A line is one unbroken sequence of logs: the server_id
 * at first, and a new value after a promotion or restore. A position is the file's number above 40
 * bits of the offset in it.
 */
#ifndef HF_DRIVER_MARIADB_SHIPPER_H
#define HF_DRIVER_MARIADB_SHIPPER_H

#include "driver/engines/mariadb/dialect.h"
#include "driver/ship/archive.h"
#include "driver/ship/base.h"
#include "driver/ship/layout.h"

#define HF_MARIADB_RECORD "holdfast-shipped.json" /* in the data directory */
#define HF_MARIADB_SHIPPED "%u.%06u"
#define HF_MARIADB_RESTORED_PLUGINS "plugin" /* beside restored data: its own plugin directory */
#define HF_MARIADB_OFFSET_BITS 40
#define HF_MARIADB_KEEP_S 86400U /* for which an archived instance keeps logs without an expiry */

extern const struct hf_shipper hf_mariadb_shipper;

static inline const struct hf_mariadb_dialect *hf_ship_dialect(const struct hf_ship *ship)
{
    return hf_dialect_named(hf_json_text(ship->order, "type"));
}

/* A program of the instance's engine, or its server if name is NULL. */
static inline struct hf_program hf_mariadb_ship_tool(const struct hf_ship *ship, const char *name)
{
    return hf_ship_tool(ship, hf_ship_dialect(ship)->kind, 0, name);
}

/* The directory with the socket of the instance's server. */
struct hf_ship_path hf_mariadb_ship_directory(const struct hf_ship *ship);

/* `directory` has the server's socket. Returns -ENOTCONN if no server answers there. */
int hf_mariadb_ship_open(struct hf_ship *ship, const char *directory, const char *database);
int hf_mariadb_ship_ask(struct hf_ship *ship, const char *statement, json_t *rows);
/* Begins a new binary log. */
int hf_mariadb_ship_rotate(struct hf_ship *ship);

/* What follows the last dot of a file's name; 0 = no number. */
unsigned hf_mariadb_file_number(const char *name);
/* Whether the next file to archive was created anew since `record` (HF_MARIADB_RECORD) was written.
 * `stem` is the path of the binary logs without their number. */
bool hf_mariadb_log_was_replaced(const struct hf_ship *ship, const json_t *record,
                                 const char *stem);

struct hf_mysqld_reader hf_mariadb_ship_reader(const struct hf_ship *ship);

/* Adds "settings" to a cut; writes into/my.cnf for the replay up to a cut. The third function
 * gives the restored server its full configuration, and returns its command line. */
int hf_mariadb_record_settings(struct hf_ship *ship, json_t *cut);
int hf_mariadb_restore_settings(struct hf_ship *ship, const json_t *cut);
json_t *hf_mariadb_configure_restored(const struct hf_ship *ship, const json_t *cut, unsigned port);

/* Records the options without which no server can open the restored files. The second function
 * adds those to into/data/my.cnf in which the member's `options` differ. */
int hf_mariadb_record_format(struct hf_ship *ship);
int hf_mariadb_apply_format(struct hf_ship *ship, const json_t *options);

int hf_mariadb_config_files(struct hf_ship *ship, json_t *ret);

/* Splits very large statements between two offsets of a file. Moves *to by the bytes inserted. */
int hf_mariadb_split(struct hf_ship *ship, const char *path, unsigned long long from,
                     unsigned long long *to);

/* Reads the binary log file number and offset at which a backup is consistent. */
bool hf_mariadb_backup_position(const char *user, const char *directory, unsigned *ret_number,
                                unsigned long long *ret_offset);

struct hf_binlog_shape {
    off_t last, end; /* offsets of the last complete event */
    bool closed;     /* that event is a rotation or a shutdown */
    bool continues;  /* the server did not restart since the previous file */
    bool changes;    /* it has other events than those that begin and end every file */
};

struct hf_binlog_shape hf_mariadb_log_shape(int fd);
bool hf_mariadb_log_is_corrupt(struct hf_ship *ship, const char *path);
struct hf_ship_path hf_mariadb_base_is_corrupt(struct hf_ship *ship, const char *path,
                                               const json_t *base);
int hf_mariadb_verify_external(struct hf_ship *ship, const char **ret_limit);

void hf_mariadb_needs(const json_t *cut, const char *first, json_t *files);
void hf_mariadb_by_hand(const struct hf_ship *ship, const json_t *cut, const json_t *base,
                        json_t *lines);
int hf_mariadb_unpack(struct hf_ship *ship, const char *base);
int hf_mariadb_recover(struct hf_ship *ship, const json_t *cut);
json_t *hf_mariadb_restored(const struct hf_ship *ship, const json_t *cut, unsigned port);
int hf_mariadb_reach(struct hf_ship *ship, unsigned port, const char *database);
int hf_mariadb_query(struct hf_ship *ship, const char *statement, json_t *rows);

/* ---- ship_base.c ---- */

#define HF_MARIADB_STREAM "base.xb"

int hf_mariadb_base(struct hf_ship *ship, const char *directory, json_t *manifest);
/* Adds a file to a base backup, as the stream `name`. */
int hf_mariadb_back_up_file(struct hf_ship *ship, const char *path, const char *directory,
                            const char *name, json_t *manifest);
/* Adds DATA/my.cnf to a base backup, if it exists. */
int hf_mariadb_back_up_settings(struct hf_ship *ship, const char *directory, json_t *manifest);
int hf_mariadb_base_request(struct hf_ship *ship, json_t *point);
int hf_mariadb_has_replayed(struct hf_ship *ship, const json_t *request);
int hf_mariadb_adopt_base(struct hf_ship *ship, const json_t *request, json_t *manifest);
struct hf_ship_path hf_mariadb_identify(const json_t *manifest);

/* ---- ship_join.c ---- */

int hf_mariadb_join(struct hf_ship *ship, const json_t *end, const json_t *base, json_t *joined,
                    struct hf_ship_path *ret_missing);

/* ---- ship_rest.c ---- */

int hf_mariadb_archive_missing(struct hf_ship *ship);

/* ---- ship_unlogged.c ---- */

/* On the primary, adds a summary of its tables to a request for a base backup. On a replica that
 * has replayed the request, fails if the summary shows a change that was not replicated. */
int hf_mariadb_summarize_tables(struct hf_ship *ship, json_t *request);
int hf_mariadb_compare_tables(struct hf_ship *ship, const json_t *request);

/* ---- restore_time.c ---- */

/* Archives a binary log file under that name. */
int hf_mariadb_archive(struct hf_ship *ship, const char *path, const char *name);

/* The offset of the first transaction from `offset` on that a GTID position lacks; -1 if none. */
off_t hf_mariadb_find_after(int fd, off_t offset, const char *gtids);

void hf_mariadb_extend(struct hf_ship *ship, const json_t *names, json_t *point);
int hf_mariadb_locate(struct hf_ship *ship, uint64_t time_ms, json_t *point);

/* ---- replace.c ---- */

extern const struct hf_data_layout hf_mariadb_layout;
int hf_mariadb_archive_rest(struct hf_ship *ship);
json_int_t hf_mariadb_stopped_line(struct hf_ship *ship);
int hf_mariadb_keep_settings(struct hf_ship *ship);
enum hf_ship_data hf_mariadb_classify_data(const struct hf_ship *ship, const char *data);
bool hf_mariadb_has_no_commits(struct hf_ship *ship, const json_t *fingerprint);
int hf_mariadb_serves(struct hf_ship *ship, const json_t *fingerprint);

#endif
