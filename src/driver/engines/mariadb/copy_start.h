/* copy_start.h - the start of a member, which copy_start.c shares with the dialects. */
#ifndef HF_DRIVER_MARIADB_COPY_START_H
#define HF_DRIVER_MARIADB_COPY_START_H

#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/copy.h"

struct hf_mariadb_start {
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    struct hf_process_user owner;
    struct hf_error error;
    json_t *config; /* the options that a new replica inherits (mysqld/option_list.h) */
    char keyring[HF_DRIVER_PATH_MAX]; /* MySQL: a new replica's keyring file, or "" */
    struct hf_mariadb_backup backup;
    struct hf_error backup_error;
    bool physical, backup_failed;
    enum hf_mariadb_history history;
    struct hf_strbuf state; /* the primary's GTID state at that comparison */
    struct hf_data_case data;
    struct hf_data_verdict verdict; /* the latest one about `data` */
    struct hf_error cause;          /* the result of the comparison */
    uint64_t said;
    bool adopts;          /* the data is a replica that Holdfast has not managed yet */
    bool loads, promotes; /* once its server answers */
    bool serves;
    struct hf_driver_reply last;
};

/* Sets the error and what the failed start reports. Returns false. */
bool hf_start_fail(struct hf_mariadb_start *start, uint64_t said, const char *text);
/* Repeats the attempt, and shows its error, until it succeeds or the start is cancelled. */
bool hf_start_wait(struct hf_mariadb_start *start, bool (*attempt)(struct hf_mariadb_start *start));
bool hf_start_fetch_config(struct hf_mariadb_start *start, MYSQL *source);
/* Measures the space for a copy, and renews the verdict. False: the start has to wait. */
bool hf_start_measure(struct hf_mariadb_start *start, MYSQL *source);
/* Empties the data directory for a copy as that verdict says. False if it says to retain the data.
 */
bool hf_start_clear(struct hf_mariadb_start *start);

/* copy_build.c: MariaDB's part of the dialect. */
bool hf_mariadb_install(struct hf_mariadb_start *start);
bool hf_mariadb_build(struct hf_mariadb_start *start);
bool hf_mariadb_compare(struct hf_mariadb_start *start);
bool hf_mariadb_rewind_data(struct hf_mariadb_start *start);
bool hf_mariadb_load(struct hf_mariadb_start *start);

#endif
