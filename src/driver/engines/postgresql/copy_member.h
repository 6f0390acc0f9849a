/*
 * copy_member.h - members of a replicated instance, and rewinding for every kind of replica.
 *
 * A function that returns int gives 0, or a negative errno with an error.
 */
#ifndef HF_DRIVER_POSTGRESQL_COPY_MEMBER_H
#define HF_DRIVER_POSTGRESQL_COPY_MEMBER_H

#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/server/copy_member.h"
#include "driver/engines/server/copy_unmanaged.h"

#define HF_STANDBY_SIGNAL "standby.signal"

extern const struct hf_provisioner hf_postgresql_provisioner;

/* ---- copy_adopt.c ---- */

bool hf_postgresql_has_foreign_server(const struct hf_driver_request *request,
                                      struct hf_error *error);
uint64_t hf_postgresql_classify(const struct hf_driver_request *request, struct hf_error *error);
/* Runs initdb in an empty or missing data directory. wal is a separate WAL directory, or "". */
int hf_postgresql_create(const struct hf_driver_request *request, const char *wal,
                         hf_driver_reply_fn send, void *user, struct hf_error *error);
/* Copies the configuration into a data directory that has none, as after pg_createcluster. */
int hf_postgresql_import_config(const struct hf_driver_request *request, struct hf_error *error);
/* The same from a given directory, which configures the data directory of `original`. */
int hf_postgresql_import_from(const struct hf_driver_request *request,
                              const struct hf_driver_request *original, const char *directory,
                              struct hf_error *error);
/* The same for a standby's leader, from the subdirectory holdfast.config. copied: the data has just
 * come from a server that Holdfast does not manage. */
int hf_postgresql_import_site_config(const struct hf_driver_request *request, bool copied,
                                     struct hf_error *error);
/* Whether an import from that directory disables the line, which names a file of the original. */
bool hf_postgresql_is_local_setting(const struct hf_driver_request *request, const char *directory,
                                    const char *line);
/* The directory of an external configuration, or "". */
struct hf_ship_path hf_postgresql_find_config(const struct hf_driver_request *request);
/* The value of a setting in the configuration that a directory contains, or "". */
struct hf_ship_path hf_postgresql_setting_in(const struct hf_driver_request *request,
                                             const char *directory, const char *name);
/* Drops the slot on the primary that an adopted standby has used so far. */
void hf_postgresql_drop_former_slot(const struct hf_driver_request *request,
                                    struct hf_source *source);
void hf_postgresql_drop_patroni_slots(const struct hf_driver_request *request,
                                      struct hf_connection *own);

/* ---- copy_access.c ---- */

/* On a primary: creates or repairs the replication login, its grants and its rules. On a standby's
 * leader: only the rules. */
int hf_postgresql_maintain_access(const struct hf_driver_request *request,
                                  struct hf_connection *own, struct hf_error *error);
/* Prepares a member that has just started. The primary's stream repeats and reports what fails. */
void hf_postgresql_member_started(const struct hf_driver_request *request);

/* ---- copy_timeline.c ---- */

struct hf_timelines {
    uint32_t written; /* the highest timeline with a WAL segment */
    uint32_t history; /* the highest with a history file */
    uint32_t known;   /* the higher of the two */
};
struct hf_timelines hf_postgresql_timelines(const struct hf_driver_engine *engine);

/* Where an earlier timeline ends according to a history file, or 0 if it is not listed. */
uint64_t hf_postgresql_timeline_end(const char *history, uint32_t timeline);

/* The source's timeline that continues at that position: a later one if `timeline` ends exactly
 * there. The source's connection must be open. */
uint32_t hf_postgresql_next_timeline(struct hf_source *source, uint32_t timeline,
                                     uint64_t position);

enum hf_lineage {
    HF_LINEAGE_UNKNOWN,   /* the source did not answer */
    HF_LINEAGE_ANCESTOR,  /* the source has the local timeline up to *ret_fork */
    HF_LINEAGE_BRANCH,    /* the local timeline, which begins at *ret_fork, is not in its history */
    HF_LINEAGE_AMBIGUOUS, /* a timeline number was reused, or its history is misleading */
};
/* The source's connection must be open. */
enum hf_lineage hf_postgresql_lineage(struct hf_source *source, uint64_t *ret_fork);
/* Where the two histories part, which can be before the local timeline began. False: no answer. */
bool hf_postgresql_common_end(struct hf_source *source, uint64_t *ret);
/* Whether each of the source's promotions since the local timeline kept every acknowledged commit.
 * The source's connection must be open. */
bool hf_postgresql_promotions_proved(struct hf_source *source);
/* Whether one of those promotions gave up damaged WAL, or the source does not answer. */
bool hf_postgresql_promotion_lost_wal(struct hf_source *source);
/* Whether local WAL that the source lacks has diverged. Otherwise the source may yet catch up. */
bool hf_source_can_reject(const struct hf_source *source);
/* Removes the history of timelines that a stopped standby has heard of but never entered. */
void hf_postgresql_forget_timelines(const struct hf_driver_engine *engine);
/* The same, if the newest one branches off before the end of the local WAL. Recovery would
 * otherwise fail, or end at that point. */
void hf_postgresql_forget_branches(const struct hf_driver_request *request);
/* Undoes an interrupted switch to a new timeline. The standby must have no WAL receiver. */
void hf_postgresql_drop_partial_switch(const struct hf_driver_request *request);
/* Call before and after a promotion, to make the new history file unique. */
void hf_postgresql_tag_timeline(const struct hf_driver_request *request);
void hf_postgresql_untag_timeline(const struct hf_driver_request *request);
/* Removes that comment from a parent's history file. Returns 0 or a negative errno. */
int hf_postgresql_untag_history(const char *user, const char *path);
/* Whether two history files with the same name describe different timelines. */
bool hf_postgresql_histories_conflict(const char *first, const char *second);
/* Whether the latest timeline began with a promotion that this node did not tag. */
bool hf_postgresql_lacks_own_tag(const struct hf_driver_request *request);
/* The end of the last complete record in pg_wal, or 0. */
uint64_t hf_postgresql_wal_end(const struct hf_driver_request *request,
                               uint64_t *ret_segment_bytes);

/* ---- copy_compare.c ---- */

/* Returns 0 if the source has all local WAL, -EAGAIN if the caller must ask again, or -ERANGE with
 * an error that says where the two diverge. The source's connection must be open. */
int hf_postgresql_compare(struct hf_source *source, struct hf_error *error);

/* For a standby that has diverged: HF_SAID_FORK_PROVED if its extra WAL was never acknowledged at
 * the other site, or 0. The source's connection must be open. */
uint64_t hf_postgresql_fork_proof(struct hf_source *source);

/* ---- copy_evidence.c ---- */

/* Whether the last server was started with other options than Holdfast's. */
bool hf_postgresql_had_other_options(const struct hf_driver_request *request);

/* How the last server escaped the commit rule, for hf_unmanaged_record. NULL if it did not. */
const char *hf_postgresql_unmanaged_cause(const struct hf_driver_request *request);

/* ---- copy_truncate.c ---- */

/* The position X/X that follows the label, or 0. */
uint64_t hf_postgresql_lsn_after(const char *text, const char *label);
/* How far a standby has to replay before its data files are consistent, or 0. */
uint64_t hf_postgresql_consistent_at(const struct hf_driver_engine *engine);
/* Whether the stopped server is a delayed standby that has applied nothing after the fork. */
bool hf_postgresql_can_truncate(const struct hf_driver_request *request, uint64_t fork);
int hf_postgresql_truncate_wal(const struct hf_driver_request *request,
                               struct hf_data_verdict verdict, uint64_t fork,
                               uint64_t segment_bytes, struct hf_error *error);

/* ---- copy_attach.c ---- */

/* Points a running member at copy.source. Returns true when the caller should monitor it, with any
 * obstacle in reply->copies.said. With copy.detach, it reports the position until `send` fails. */
bool hf_postgresql_retarget(const struct hf_driver_request *request, struct hf_driver_reply *reply,
                            hf_driver_reply_fn send, void *user);

/* ---- copy_base.c ---- */

struct hf_base_copy {
    int version;
    json_t *tablespaces;     /* locations by OID */
    struct hf_ship_path wal; /* a separate WAL directory, or "" */
};
/* Copies the source into HF_COPY_MAKING. The replica's slot must exist. */
int hf_postgresql_copy_base(const struct hf_driver_request *request,
                            const struct hf_base_copy *base, hf_driver_reply_fn send, void *user,
                            struct hf_error *error);

/* ---- copy_rewind.c ---- */

/* Makes the stopped data fit to follow the source, whose connection must be open. After -EAGAIN the
 * source was lost, and the call can be repeated. Any other error calls for a full copy. After
 * -EBUSY, a server that was started by hand during the rewind may have added commits. */
int hf_postgresql_rewind(struct hf_source *source, struct hf_data_verdict verdict,
                         hf_driver_reply_fn send, void *user, struct hf_error *error);

/* copy_rewind_resume.c. Whether that function can complete an interrupted rewind. */
bool hf_postgresql_can_resume_rewind(const struct hf_driver_request *request);
/* Whether an interrupted rewind may have discarded anything. Its crash recovery does not. */
bool hf_postgresql_is_half_rewound(const struct hf_driver_request *request);
void hf_postgresql_abandon_rewind(const struct hf_driver_request *request);

/* ---- copy_rewind_files.c: the directory DATA.rewind, which pg_rewind does not touch ---- */

/* The marker exists from the start of a rewind until the server has become consistent. */
int hf_postgresql_mark_rewind(const struct hf_driver_request *request, struct hf_error *error);
bool hf_postgresql_is_rewinding(const struct hf_driver_request *request);
void hf_postgresql_unmark_rewind(const struct hf_driver_request *request);
/* Saves the WAL between fork and end, earlier WAL that is not archived, and the configuration. */
void hf_postgresql_save_files(const struct hf_driver_request *request, uint64_t fork, uint64_t end,
                              uint64_t segment_bytes);
/* Moves the server logs out of the data directory, and for a rewind what pg_rewind cannot write. */
void hf_postgresql_set_aside(const struct hf_driver_request *request, bool for_rewind);
/* Puts back everything but the discarded WAL, after a rewind or a full copy. */
void hf_postgresql_restore_files(const struct hf_driver_request *request);

/* ---- copy_directories.c ---- */

/* The target of the link pg_wal, or "". */
struct hf_ship_path hf_postgresql_wal_directory(const struct hf_driver_engine *engine);
int hf_postgresql_make_directory(const struct hf_driver_request *request, const char *path,
                                 struct hf_error *error);
/* Empties a member for a full copy, including its directories outside the data directory.
 * tablespaces: locations by OID. wal: may be "". Fails if any of them holds other files. */
int hf_postgresql_clear_member(const struct hf_driver_request *request,
                               struct hf_data_verdict verdict, const char *cause,
                               json_t *tablespaces, const char *wal, struct hf_error *error);
#define HF_CLAIMED_FILE ".holdfast.directories" /* remove it when the copy is complete */

/* Returns a non-empty HF_REPLACE_INSIDE in the WAL directory, a tablespace or (if with_data) the
 * data directory, or "". Removes the empty ones that it finds. */
struct hf_ship_path hf_postgresql_find_kept(const struct hf_driver_engine *engine, bool with_data);

#endif
