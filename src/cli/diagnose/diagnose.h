/* diagnose.h - collects history, logs and facts. The caller owns every result. */
#ifndef HF_CLI_DIAGNOSE_DIAGNOSE_H
#define HF_CLI_DIAGNOSE_DIAGNOSE_H

#include <jansson.h>

#include "base/error.h"
#include "base/strbuf.h"
#include "core/spec.h"

#define HF_LOG_LINES_MAX 10000

/* Like hf_answer_get, for all pages of history. instance can be NULL; a limit of 0 means none. */
int hf_history_since(const char *instance, int64_t since_ms, size_t limit, json_t **ret_reply);

/* Consumes the request and prints nothing. Returns the response's data, or NULL with an error. */
json_t *hf_diagnose_ask(json_t *request, struct hf_error *error);

/* Returns the configuration that holdfastd exports, or NULL. Prints nothing. */
struct hf_spec *hf_diagnose_spec(void);

struct hf_diagnosis {
    char self[HF_NAME_MAX];
    json_t *status;       /* NULL if holdfastd does not answer */
    struct hf_spec *spec; /* from holdfastd or its journal; NULL if neither has one */
    json_t *secrets;      /* for redact.h */
    json_t *missing;      /* [{"node", "what", "why"}] */
};

/* Requires the administer role, or root if holdfastd does not answer. Returns an exit code. */
int hf_diagnosis_open(struct hf_diagnosis *ret);
void hf_diagnosis_close(struct hf_diagnosis *diagnosis);
void hf_diagnosis_miss(struct hf_diagnosis *diagnosis, const char *node, const char *what,
                       const char *why);
void hf_diagnosis_print_missing(const struct hf_diagnosis *diagnosis, const char *verb);

/* Returns each node's answer by name: its facts if query is NULL, otherwise as hf_logs_local. */
json_t *hf_diagnosis_gather(struct hf_diagnosis *diagnosis, const json_t *query);

/* query has "lines", and optionally "node", "since_ms" and either "instance" or "all". spec can be
 * NULL. Returns {"logs": [{"name", "source", "text", "truncated"}]}.
 *
 * With "after": {NODE: {SOURCE: CURSOR}}, each log has a "cursor" for the next query, and a listed
 * log has only its new lines. */
json_t *hf_logs_local(const struct hf_spec *spec, const json_t *query);

/* The same for a text that starts with HF_EXAMINE_LOGS. */
json_t *hf_logs_requested(const struct hf_spec *spec, const char *text);

/* Removes a log's lines before the first one with a timestamp of since_ms or later. If no line
 * starts with a timestamp, keeps the text and sets "undated". */
void hf_log_keep_since(json_t *log, int64_t since_ms);

/* Opens the logging collector's current file, or returns -1. Can hang with the instance's disk. */
int hf_logs_open_collector(const struct hf_engine_spec *engine);

/* Appends a file to a tar archive. The name has at most 100 bytes, and the directory 155. */
void hf_archive_add(struct hf_strbuf *tar, const char *directory, const char *name,
                    const char *text);

/* Ends and compresses the archive, and creates a private file. Returns 0, a negative errno, or the
 * exit status of gzip. */
int hf_archive_write(struct hf_strbuf *tar, const char *path);

#endif
