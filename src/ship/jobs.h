/*
 * jobs.h - what holdfast-ship does. Each takes an order (daemon/words/orders.h) and fills its last
 * line; it returns 0, or a negative errno with a sentence in ship->error.
 */
#ifndef HF_SHIP_JOBS_H
#define HF_SHIP_JOBS_H

#include "driver/ship/archive.h"
#include "driver/ship/base.h"
#include "driver/ship/progress.h"

#define HF_SHIP_CLOCK "retention.json" /* in an instance's directory */
#define HF_SHIP_RESTORE_MS 86400000U   /* for which a restore's marker suspends retention */
#define HF_SHIP_SKEW_MS 300000         /* tolerated between the clocks of nodes */

/* Of an instance that runs here. */
int hf_job_look(struct hf_ship *ship, json_t *ret);
int hf_job_tidy(struct hf_ship *ship, json_t *ret);
int hf_job_part(struct hf_ship *ship, json_t *ret);
int hf_job_backlog(struct hf_ship *ship, json_t *ret); /* also of a replica */
int hf_job_base(struct hf_ship *ship, json_t *ret);  /* of a replica, for the primary's tidy job */
int hf_job_flush(struct hf_ship *ship, json_t *ret); /* archives the current log file */

/* Takes the directory over from another cluster. If the archive has changes that the data may lack,
 * it sets "newer_ms" to their end, and acts only on a "confirmed" request. A "dry_run" only checks.
 * "restored_ms" is the target of a restore whose data has not been archived yet. */
int hf_job_take_over(struct hf_ship *ship, json_t *ret);

/* replace_job.c. The order also has "cluster" and "request", whose "action" is "restore", "upgrade"
 * or "rollback". The first two come before an operation, and change nothing. */
int hf_job_installed(struct hf_ship *ship, json_t *ret);
int hf_job_check(struct hf_ship *ship, json_t *ret);
/* A member's "job" in an operation. README.md lists the further fields of the order. */
int hf_job_operation(struct hf_ship *ship, json_t *ret);

/* For `holdfast create`: adds the request's "database" and "user" on a primary. Without the "hash"
 * of a password, it only reports what is missing. */
int hf_job_login(struct hf_ship *ship, json_t *ret);

/* Saves "text" as cluster.yaml in the backup directory. */
int hf_job_configuration(struct hf_ship *ship, json_t *ret);

/* Of the cluster. Record: "mark" is written. List: the one named "mark", or the newest "count". */
int hf_job_record(struct hf_ship *ship, json_t *ret);
int hf_job_list(struct hf_ship *ship, json_t *ret);
int hf_job_drill(struct hf_ship *ship, json_t *ret);

/* For a running replica. Sets "note" to the options that it could not take from its primary. */
int hf_job_align(struct hf_ship *ship, json_t *ret);

/* "mark", "into", and as wished "only" (a list), "queries" (a list), "port", "progress". When some
 * instances fail it fails, and ret has all the same what came of each. */
int hf_job_restore(struct hf_ship *ship, json_t *ret);

/* Restores the only instance of the order into an existing directory, as the engine's user. */
int hf_restore_into(struct hf_ship *cluster, const char *into, json_t *ret);

/* ---- restore_base.c ---- */

struct hf_verifier;

/* Fails if replaying the log from the base backup to the cut would write to a production directory.
 * Raises the cut's limits to those that this log needs. */
int hf_restore_scan(struct hf_ship *ship, const json_t *base, json_t *cut);

/* The newest base backup for the cut, or NULL. An older one that reaches the cut is preferred if it
 * avoids corrupt pages, or if it is already unpacked ("staged_base"). */
const json_t *hf_restore_base(struct hf_verifier *verifier, const json_t *bases, json_t *cut);

/* ---- restore_progress.c ---- */

void hf_restore_say(const struct hf_ship *ship, const char *text);
void hf_restore_report(void *user, const char *text); /* for a monitor whose user is the ship */

/* ---- tested.c ---- */

/* Records a successful restore test, unless another cluster owns the directory. The first runs as
 * the engine's user. The job does it for a command, whose request names the "base". */
int hf_tested_record(struct hf_ship *ship, const char *base_path);
int hf_job_tested(struct hf_ship *ship, json_t *ret);

/* Sets "tested_ms" (0 = never), and "tested_newest" if the test restored that base backup. */
void hf_tested_describe(const struct hf_ship *ship, const json_t *newest, json_t *ret);

/* ---- archiver.c ---- */

/* As the engine's user: passes the order's settings to the server's archiver. */
void hf_archiver_publish(const struct hf_ship *ship);

/* The archiver itself. It adds those settings to `order`, which is the ship's. */
int hf_archiver_put(struct hf_ship *ship, json_t *order, const char *file);

/* ---- delegate.c ---- */

struct hf_delegate {
    struct hf_child child; /* not started if the order has no "replica" */
};

void hf_delegate_start(struct hf_ship *ship, struct hf_delegate *ret); /* as root */
/* Runs hf_job_base on the replica, at most once. Returns its output, or NULL with an error. */
json_t *hf_delegate_run(struct hf_ship *ship, struct hf_delegate *delegate, const json_t *request);
void hf_delegate_end(struct hf_delegate *delegate);

/* ---- base_backup.c, as the engine's user ---- */

/* now: the primary's current point. */
int hf_base_backup_take(struct hf_ship *ship, struct hf_delegate *delegate, const json_t *now);
int hf_base_backup_remove(struct hf_ship *ship, const char *path);
void hf_base_backup_remove_unfinished(const struct hf_ship *ship, const json_t *bases);

/* ---- range.c ---- */

#define HF_SHIP_LATEST INT64_MAX

/* The recoverable time ranges and last verification of an instance, or NULL with an error. */
json_t *hf_range_list(struct hf_ship *cluster, const char *name);

/* For the tidy job: sets "ranges" to the newest ranges, and saves how far the log has been read.
 * Returns whether recovery from the newest base backup is blocked or ambiguous, so that a new one
 * is needed. */
bool hf_range_update(struct hf_ship *ship, json_t *ret);

/* The restore point that an order asks for: computed for "target_ms", or else the stored "mark".
 * "from_base" names a base backup, and thereby chooses among several histories. */
json_t *hf_range_target(struct hf_ship *cluster);

/* Returns 1 if a restore of the instance to `latest` would replay the point's "file", or without
 * one would end on its "line". Otherwise 0, or a negative errno if the archive cannot be read. */
int hf_range_reaches(struct hf_ship *cluster, const char *name, const json_t *point);

/* ---- histories.c, as the engine's user ---- */

/* Describes the history of each base backup, and judges it. names: the archived log files. joined:
 * the contents of HF_SHIP_JOINED, or NULL.
 *   time_ms, cluster_id  from the manifest
 *   database, line       identify the backup's database, and its line in that
 *   history              the line that its log leads to, through promotions
 *   ended_ms             when the last file of that was closed; 0 = unknown
 *   promoted_to          the line of a promotion that the backup's own line has continued beyond,
 *   outlives             and whether it has continued for longer than that line */
json_t *hf_histories_read(struct hf_ship *ship, const json_t *bases, const json_t *names,
                          const json_t *joined);

/* The pure part. It sets:
 *   cluster    the admitted cluster that wrote the history; "" = unknown
 *   foreign    another cluster took the backup
 *   stays      another cluster made the promotion, which a restore must not follow
 *   ambiguous  a restore from the backup might follow another cluster's history */
void hf_histories_judge(json_t *histories);

/* The names without those that lead a shipper's `extend` to another line. */
json_t *hf_histories_without_promotions(const struct hf_shipper *shipper, const json_t *names);

/* When the server finished a log file; 0 = not recorded. */
uint64_t hf_histories_closed_ms(const struct hf_ship *ship, const char *name);

/* ---- store.c; what returns JSON is the caller's, or NULL with ship->error ---- */

/* A line before the last. */
void hf_job_say(const json_t *line);

/* What the order's engine does; NULL with ship->error. */
const struct hf_shipper *hf_store_shipper(struct hf_ship *ship);

/* Whether Holdfast takes its base backups. */
bool hf_store_has_bases(const struct hf_ship *ship);

/* What tells a point's base backups from others'. */
json_t *hf_store_history(const json_t *point);

/* The part of a point's layout that stays the same while its database exists. */
struct hf_ship_path hf_store_identity(const json_t *point);

/* Fails with errno for a path in the instance's directory, and explains a wrong owner. */
int hf_store_fail(struct hf_ship *ship, const char *path);

/* Makes a folder that is not there, and syncs the one above. */
int hf_store_make(struct hf_ship *ship, const char *path, mode_t mode);
int hf_store_make_home(struct hf_ship *ship); /* the instance's directory; as root */

/* The oldest first. home: the cluster's part of the folder. A mark that cannot be read fails it,
 * unless unread is given, which gets the file's name then. Each has its "trust"; a refused one is
 * omitted, and also added to unread. */
json_t *hf_store_marks(struct hf_ship *ship, const char *home, json_t *unread);
json_t *hf_store_mark(struct hf_ship *ship, const char *name);

/* The instance's, the oldest first, each with its "path". */
json_t *hf_store_bases(struct hf_ship *ship);

/* Whether an instance's part of a restore point can be restored, by a quick check. `known` is an
 * object that caches the base backups between calls. */
bool hf_store_restorable(const json_t *cluster, const char *name, const json_t *cut, json_t *known);

/* Locks the instance's backups without waiting: shared for a restore, exclusive for retention.
 * Returns the descriptor that holds the lock, -EWOULDBLOCK, or another negative errno. */
int hf_store_lock(const struct hf_ship *ship, bool exclusive);

/* A remote repository has no locks. A restore leaves a marker instead, which suspends retention for
 * a day or until it is removed. Returns the marker's path, or "". */
struct hf_ship_path hf_store_mark_restore(const struct hf_ship *ship);
bool hf_store_is_restoring(const struct hf_ship *ship);

/* ---- backlog.c ---- */

/* For each former primary with unarchived log files: "first", "last", and the note's "path". */
json_t *hf_backlog_notes(const struct hf_ship *ship);

/* Whether a restore needs one of those files. base: NULL if it is not known. */
bool hf_backlog_blocks(struct hf_ship *ship, const json_t *base, const json_t *cut);

/* ---- verify.c ---- */

enum hf_verify_mode {
    HF_VERIFY_QUICK,   /* names, sizes, and the result of the last pass */
    HF_VERIFY_RESTORE, /* also checksums */
    HF_VERIFY_CHANGED, /* a pass over new and changed files */
    HF_VERIFY_ALL,     /* a full pass */
};

enum hf_log_state { HF_LOG_COMPLETE, HF_LOG_PENDING, HF_LOG_DAMAGED };

struct hf_verifier {
    struct hf_ship *ship;
    enum hf_verify_mode mode;
    bool lazy;                 /* a restore checks the checksums later, while it downloads */
    const char *archived;      /* the last log file that the server has archived; may be NULL */
    json_t *last;              /* the result of the last pass, with "full_ms"; may be NULL */
    json_t *damaged;           /* every problem found, by the file's path relative to ship->home */
    struct hf_ship_path file;  /* the damaged file found last */
    const char *problem;       /* for example "is missing" */
    uint64_t log_bytes;        /* set by hf_verify_log, */
    struct hf_ship_path older; /* as is this: a log file without a tag, or "" */
};

#define HF_VERIFIER_CLEANUP __attribute__((cleanup(hf_verifier_free)))
void hf_verifier_init(struct hf_verifier *v, struct hf_ship *ship, enum hf_verify_mode mode);
void hf_verifier_free(struct hf_verifier *v);

/* Checks the archived log from a base backup to a point; without a base, the point's file only. */
enum hf_log_state hf_verify_log(struct hf_verifier *v, const json_t *base, const json_t *point);

/* Identifies the content of the archived file that contains the point; "" if it has no checksum.
 * A restored server can archive different content under the same name in a new directory. */
struct hf_ship_path hf_verify_fingerprint(struct hf_ship *ship, const json_t *point);

/* Returns false for a damaged base backup, and sets "damaged" (a path) and "problem" in it. */
bool hf_verify_base(struct hf_verifier *v, json_t *base);

/* The newest intact base backup for a point, or else the newest damaged one, or NULL. Borrowed. */
json_t *hf_verify_base_for(struct hf_verifier *v, const json_t *bases, const json_t *point);

/* Reports the base backups that hf_store_bases omits, because their manifests are damaged. */
void hf_verify_manifests(struct hf_verifier *v);

/* Fails unless this node has the keys of a base backup and of its log up to the point. Sets
 * v->file and v->problem. base or point may be NULL, to check all logs or none. */
int hf_verify_keys(struct hf_verifier *v, const json_t *base, const json_t *point);

/* Runs the engine's check on a base backup and stores its checksums. As the engine's user. */
int hf_verify_new_base(struct hf_ship *ship, const char *path, const json_t *base,
                       struct hf_ship_path *ret_corrupt);

/* Checks the instance's directory and stores the result. As the engine's user. */
int hf_verify_pass(struct hf_verifier *v, enum hf_verify_mode mode);

/* Adds v->damaged to that result as "reported", so that `backup --list` agrees with the status. */
void hf_verify_save_report(struct hf_verifier *v);

/* ---- authenticity.c ---- */

/* Like hf_auth_judge, for a restore point. home: the cluster's directory. */
int hf_authenticity_mark(const struct hf_ship *ship, const char *home, const char *path,
                         json_t *mark);

/* These report the files in ship->home that this process has ignored: as a warning of a restore, in
 * the error of a failed restore, which the function returns, or in v->damaged. */
void hf_authenticity_warn_refused(struct hf_ship *ship);
int hf_authenticity_explain(struct hf_ship *ship);
void hf_authenticity_report(struct hf_verifier *v);

/* Warns if the restore uses a file that was written with a former key after a newer key's first
 * use.
 */
void hf_authenticity_warn_former_key(struct hf_ship *ship, const json_t *bases, const json_t *base,
                                     const json_t *cut);

/* With encryption, sets "unauthenticated" to the names of the base backups without a valid tag, and
 * "refused" to the number of ignored files. */
void hf_authenticity_describe(const struct hf_ship *ship, const json_t *bases, json_t *ret);

/* ---- gaps.c, as the engine's user ---- */

/* Lets the primary supply the log before its first base backup. cuts: of all restore points. */
int hf_gaps_close(struct hf_ship *ship, const json_t *cuts, const json_t *now);

/* Adds the files that are missing between base backups within the retention period to v->damaged.
 */
void hf_gaps_report(struct hf_verifier *v, const json_t *bases);

/* ---- config_files.c, as the engine's user ---- */

/* Stores the server's configuration files if they have changed, or were last stored before
 * since_ms. Needs a connection to the server. */
int hf_config_files_archive(struct hf_ship *ship, uint64_t since_ms);
void hf_config_files_expire(const struct hf_ship *ship, const json_t *bases); /* with "kept" */

/* Updates the files in into/data from those of the base backup to those of until_ms. */
int hf_config_files_restore(struct hf_ship *ship, const char *base_path, uint64_t until_ms);

/* ---- external.c ---- */

/* Reads back newly archived files with shipping.fetch, and records gaps as backlog notes. Needs a
 * connection to the server. Lowers *next_ms if work remains. */
int hf_verify_external(struct hf_ship *ship, uint64_t *next_ms);
/* Removes the notes of gaps whose files can be fetched now. */
void hf_recheck_external(struct hf_ship *ship);

/* ---- lineage.c, as the engine's user ---- */

/* Sets "lineage" in the base backups that lack it. */
void hf_lineage_assign(const struct hf_shipper *shipper, json_t *bases);

/* Returns the last backup of each database other than that of the newest backup, newest first. If
 * such a backup is "damaged", the list also has the one before it. */
json_t *hf_lineage_others(const struct hf_shipper *shipper, json_t *bases);

/* ---- clock.c ---- */

/* Advances the instance's retention clock. Returns its time, which is never after the system's. */
uint64_t hf_retention_now(struct hf_ship *ship);

/* The pure part of that. boot: the identifier of the node's current boot. */
uint64_t hf_retention_advance(json_t *clock, const char *boot, uint64_t uptime_ms,
                              uint64_t wall_ms);

/* ---- retention.c, pure ---- */

bool hf_base_serves(const json_t *base, const json_t *cut);

/* Raises the "time_ms" of each base backup that is dated before an earlier one, because the clock
 * was behind. Dates after now_ms are ignored. */
void hf_retention_correct_dates(json_t *bases, uint64_t now_ms);

/* The newest base backup from which the cut can be reached; borrowed, NULL = none. */
json_t *hf_base_for(const json_t *bases, const json_t *cut);

/* Sets "kept" in the base backups that are needed to reach any time since since_ms, or one of the
 * cuts. Returns the spans of log that are: objects with "first", and "last" unless it is open.
 * A base backup with "damaged" never replaces an older one. A base backup with "pinned" is always
 * kept, with its log up to the file of that name, or without end for "". */
json_t *hf_retention(json_t *bases, const json_t *cuts, uint64_t since_ms);

/* Whether a log file is in one of the spans, or must stay for another reason. */
bool hf_retention_keeps(const struct hf_shipper *shipper, const json_t *spans, const char *file);

#endif
