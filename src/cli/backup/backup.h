/*
 * backup.h - shared by `holdfast backup`, `restore`, `upgrade` and `marks`.
 *
 * Functions that return int return an exit code, and have reported any failure.
 */
#ifndef HF_CLI_BACKUP_BACKUP_H
#define HF_CLI_BACKUP_BACKUP_H

#include "cli/answer.h"
#include "cli/options.h"
#include "core/spec.h"
#include "ship/jobs.h"

/* ---- common.c ---- */

/* The job description from a configuration file, or from the cluster if file is NULL. */
int hf_backup_cluster_order(const char *verb, const char *file, json_t **ret);
json_t *hf_backup_names(const json_t *order); /* of the archived instances */
int hf_backup_need_root(const char *verb);
__attribute__((format(printf, 2, 3))) int hf_backup_fail(const char *verb, const char *format, ...);
/* Prints the text, and asks at a terminal unless --yes was given. */
struct hf_backup_cluster;
int hf_backup_confirm(const struct hf_backup_cluster *cluster, const char *text);
int hf_backup_print(const struct hf_options *options, bool changes, json_t *data,
                    const struct hf_strbuf *text);

/* ---- cluster.c ---- */

/* A command's view of the cluster. */
struct hf_backup_cluster {
    const char *verb;
    const struct hf_options *options;
    struct hf_spec *spec;
    json_t *status;
    json_int_t job; /* the ID of the running job, or 0 */
};

#define HF_BACKUP_CLEANUP __attribute__((cleanup(hf_backup_close)))
int hf_backup_open(struct hf_backup_cluster *cluster); /* may be repeated */
void hf_backup_close(struct hf_backup_cluster *cluster);
void hf_backup_say(const struct hf_backup_cluster *cluster, const char *name, const char *step);

/* The status of an instance or member, and of its current primary; NULL if there is none. Both are
 * valid until the next hf_backup_open. */
json_t *hf_backup_status(const struct hf_backup_cluster *cluster, const char *name);
json_t *hf_backup_primary(const struct hf_backup_cluster *cluster, const char *name);
/* The name with which `online` and `offline` affect an instance's primary. */
const char *hf_backup_subject(const struct hf_backup_cluster *cluster, const char *name);

/* A job of holdfast-ship (daemon/modules/backup_jobs). */
struct hf_backup_step {
    const char *word, *instance, *member;
    json_t *nodes, *request;
    bool quiet; /* a failure is not reported */
};

/* Runs a job to its end on those nodes, and merges their output into ret, which may be NULL. */
int hf_backup_run(struct hf_backup_cluster *cluster, const struct hf_backup_step *step,
                  json_t *ret);

/* Runs a job to its end on the instance's primary, which must be online. */
int hf_backup_on_primary(struct hf_backup_cluster *cluster, struct hf_backup_step step,
                         json_t *ret);

/* ---- latest.c ---- */

/* For an instance whose primary is online. Fails unless `latest` then has all its commits. */
int hf_latest_prepare(struct hf_backup_cluster *cluster, const json_t *order, const char *name);

/* ---- take_over.c ---- */

/* Changes nothing. For each instance whose archive has changes that its data may lack, it sets the
 * time of the last one in `newer`, and asks for confirmation. A dry run reports to `out` instead.
 */
int hf_take_over_check(struct hf_backup_cluster *cluster, const json_t *names, json_t *newer,
                       struct hf_strbuf *out);
/* Sets "warnings" and "trust_inherited" in `ret`, for the instance's report. */
int hf_take_over(struct hf_backup_cluster *cluster, const char *name, bool confirmed, json_t *ret);

/* The same fields from the output of a job that inherits the certificate authority. */
#define HF_TRUST_INHERITED "clients and guards keep their CA certificate and API token"
void hf_take_over_report_trust(const json_t *found, json_t *report);

/* ---- replace.c ---- */

/* Replaces the data of instances and prints the report. Each element of report.instances has a
 * "name", a "request" for ship/replace_job.c and a "summary" for the user. */
int hf_backup_replace(struct hf_backup_cluster *cluster, json_t *report);

/* ---- replace_check.c ---- */

/* Adds "primary", "replicas", "checked" and the results of the checks to such an element. Sets
 * "current" if there is nothing to do, and "source" if a member other than the primary has the data
 * for a rollback. Changes nothing. */
int hf_backup_check(struct hf_backup_cluster *cluster, json_t *plan);
int hf_backup_find_members(struct hf_backup_cluster *cluster, json_t *plan);

/* ---- replace_loss.c ---- */

/* Adds "unproved" to a checked element: the members that may have commits which neither the archive
 * nor the primary has. */
void hf_backup_find_loss(const struct hf_backup_cluster *cluster, json_t *plan);
/* What the operation will lose, including those members; and only those members. */
void hf_backup_show_loss(const json_t *plan, struct hf_strbuf *out);
void hf_backup_show_unproved(const json_t *plan, struct hf_strbuf *out);

/* ---- rolling.c ---- */

/* The part of hf_backup_check for a request with a "series". Adds the "outdated" members. */
int hf_rolling_check(struct hf_backup_cluster *cluster, json_t *plan);
void hf_rolling_show(const json_t *plan, struct hf_strbuf *out);

#endif
