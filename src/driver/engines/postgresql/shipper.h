/* shipper.h - what ship.c and restore.c share; the contracts are those of driver/ship/ship.h. */
#ifndef HF_DRIVER_POSTGRESQL_SHIPPER_H
#define HF_DRIVER_POSTGRESQL_SHIPPER_H

#include "driver/driver.h"
#include "driver/ship/archive.h"
#include "driver/ship/base.h"
#include "driver/ship/layout.h"

extern const struct hf_shipper hf_postgresql_shipper;

struct hf_ship_path hf_postgresql_ship_sockets(const struct hf_ship *ship);
int hf_postgresql_ship_open(struct hf_ship *ship, const char *sockets, unsigned port,
                            const char *database);
int hf_postgresql_ship_ask(struct hf_ship *ship, const char *statement, json_t *rows);

void hf_postgresql_needs(const json_t *cut, const char *first, json_t *files);
void hf_postgresql_by_hand(const struct hf_ship *ship, const json_t *cut, const json_t *base,
                           json_t *lines);
int hf_postgresql_unpack(struct hf_ship *ship, const char *base);
int hf_postgresql_recover(struct hf_ship *ship, const json_t *cut);
json_t *hf_postgresql_restored(const struct hf_ship *ship, const json_t *cut, unsigned port);
int hf_postgresql_reach(struct hf_ship *ship, unsigned port, const char *database);
int hf_postgresql_query(struct hf_ship *ship, const char *statement, json_t *rows);
uint64_t hf_postgresql_position_of(const char *file, uint64_t file_bytes); /* 0 = no segment */
uint32_t hf_postgresql_timeline_at(const json_t *cut, uint64_t end);

/* ---- ship_base.c ---- */

int hf_postgresql_base(struct hf_ship *ship, const char *directory, json_t *manifest);
int hf_postgresql_base_request(struct hf_ship *ship, json_t *point);
int hf_postgresql_has_replayed(struct hf_ship *ship, const json_t *request);
int hf_postgresql_adopt_base(struct hf_ship *ship, const json_t *request, json_t *manifest);

/* ---- ship_received.c ---- */

/* Whether the member may still have files of earlier timelines that the archive lacks. */
bool hf_postgresql_has_unarchived_history(const struct hf_driver_engine *engine);
int hf_postgresql_archive_received(struct hf_ship *ship);

/* ---- ship_summary.c ---- */

struct hf_archive_summary hf_postgresql_summarize(struct hf_ship *ship, const char *path);

/* hf_postgresql_promoted_at for an archived history file. */
uint64_t hf_postgresql_archived_promotion(const struct hf_ship *ship, const char *name,
                                          uint64_t *ret_parent);

/* ---- restore_feed.c ---- */

/* Serves the restore_command of a recovering server from the archive. */
struct hf_postgresql_feed {
    const json_t *cut;
    int requests, answers;
    json_t *chain;             /* the stored names of the segments, from the first one requested */
    size_t place;              /* of the last one that was looked up */
    struct hf_ship_path ready; /* the segment that was fetched ahead, */
    const char *ahead;         /* and the file that has it */
};

/* Appends the restore_command to `command`. Close the feed also after a failure. */
int hf_postgresql_feed_open(struct hf_ship *ship, struct hf_postgresql_feed *feed,
                            struct hf_strbuf *command);
/* Answers a request, if one arrives in time. After a failure, the recovery must not continue. */
int hf_postgresql_feed_serve(struct hf_ship *ship, struct hf_postgresql_feed *feed,
                             uint64_t until_ms);
void hf_postgresql_feed_close(const struct hf_ship *ship, struct hf_postgresql_feed *feed);

/* ---- restore_check.c ---- */

/* Before recovery: the OIDs of the unpacked backup's invalid databases, or NULL if not known. */
json_t *hf_postgresql_invalid_in_backup(const struct hf_ship *ship);
/* After recovery, with a connection to the server. `invalid` is that list. */
int hf_postgresql_check_recovery(struct hf_ship *ship, const json_t *cut, const json_t *invalid);

/* ---- restore_time.c ---- */

/* The switch point in a history file, and the timeline that ends there. Returns 0 unless a
 * promotion wrote the file. A restore does not count, because the WAL after its switch point
 * remains recoverable. */
uint64_t hf_postgresql_promoted_at(const struct hf_ship *ship, const char *history,
                                   uint64_t *ret_parent);
void hf_postgresql_extend(struct hf_ship *ship, const json_t *names, json_t *point);
int hf_postgresql_locate(struct hf_ship *ship, uint64_t time_ms, json_t *point);

/* ---- replace.c ---- */

extern const struct hf_data_layout hf_postgresql_layout;
int hf_postgresql_archive_rest(struct hf_ship *ship);
json_int_t hf_postgresql_stopped_line(struct hf_ship *ship);
int hf_postgresql_keep_settings(struct hf_ship *ship);
int hf_postgresql_copy_settings(struct hf_ship *ship);
uint64_t hf_postgresql_system_in(const struct hf_ship *ship, const char *data); /* 0 = unknown */
int hf_postgresql_fingerprint(struct hf_ship *ship, const char *data, json_t *ret);
enum hf_ship_data hf_postgresql_classify_data(const struct hf_ship *ship, const char *data);
bool hf_postgresql_has_no_commits(struct hf_ship *ship, const json_t *fingerprint);
int hf_postgresql_serves(struct hf_ship *ship, const json_t *fingerprint);

/* ---- upgrade.c ---- */

extern const struct hf_upgrader hf_postgresql_upgrader;

/* ---- upgrade_check.c; `sockets` is that of the server to which the ship is connected ---- */

/* Collects the facts about the old server, and refuses what an upgrade would lose. */
int hf_postgresql_upgrade_facts(struct hf_ship *ship, const char *sockets, json_t *facts);
/* Warns about extensions of the new server that `ALTER EXTENSION` can update. */
int hf_postgresql_outdated_extensions(struct hf_ship *ship, const char *sockets);
int hf_postgresql_libraries_load(struct hf_ship *ship, const json_t *request);

/* ---- ship_continuity.c ---- */

struct hf_postgresql_control;
void hf_postgresql_ship_engine(const struct hf_ship *ship, struct hf_driver_engine *ret);
int hf_postgresql_ship_control(const struct hf_ship *ship, struct hf_postgresql_control *ret);
int hf_postgresql_put(struct hf_ship *ship, const char *path);
/* Returns 1 if the archive and pg_wal have different histories of a timeline, 0 if not, or a
 * negative errno. */
int hf_postgresql_archive_conflicts(struct hf_ship *ship, uint32_t timeline, uint64_t system);
int hf_postgresql_check_continuation(struct hf_ship *ship, const json_t *names);
void hf_postgresql_stored_names(const struct hf_ship *ship, const json_t *point, json_t *names);
bool hf_postgresql_is_orphan(const struct hf_ship *ship, const json_t *bases, const char *name);
struct hf_ship_path hf_postgresql_identify(const json_t *base);
bool hf_postgresql_continues(const json_t *base, const json_t *preceding);

#define HF_POSTGRESQL_SPOOL "pg_wal/holdfast-backlog"
int hf_postgresql_fill_spool(struct hf_ship *ship);
/* The same as root, before a standby starts. The backlog job retries and reports a failure. */
void hf_postgresql_save_unarchived(const struct hf_driver_engine *engine);

/* A recovery with archive_mode = off does not archive the history of its new timeline, so the next
 * recovery would choose the same timeline. This queues the newest history file for the archiver. */
void hf_postgresql_queue_history(const char *user, const char *data);

/* The name under which a file of a point's database is archived. */
struct hf_ship_path hf_postgresql_stored_name(const struct hf_ship *ship, const json_t *point,
                                              const char *name);

/* What hf_postgresql_put may have appended to the names of this cut's plain files, or "". */
struct hf_ship_path hf_postgresql_name_suffix(const struct hf_ship *ship, const json_t *cut);

/* ---- ship_verify.c ---- */

/* XLogLongPageHeaderData, at the start of each WAL segment. */
struct hf_segment_header {
    uint8_t page_header[24];
    uint64_t system;
    uint32_t segment_bytes, page_bytes;
};

/* Returns false if the segment cannot be read or has the wrong size. */
bool hf_postgresql_read_segment(const char *user, const char *path, struct hf_segment_header *ret);
bool hf_postgresql_is_segment(const char *name);

unsigned hf_postgresql_version_in(const struct hf_ship *ship, const char *data);

/* The path of a program of the major version that this data directory has. */
struct hf_ship_path hf_postgresql_tool(const struct hf_ship *ship, const char *data,
                                       const char *name);

bool hf_postgresql_log_is_corrupt(struct hf_ship *ship, const char *path);
struct hf_ship_path hf_postgresql_base_is_corrupt(struct hf_ship *ship, const char *path,
                                                  const json_t *base);
int hf_postgresql_verify_unpacked(struct hf_ship *ship, const char *base);
int hf_postgresql_verify_external(struct hf_ship *ship, const char **ret_limit);

#endif
