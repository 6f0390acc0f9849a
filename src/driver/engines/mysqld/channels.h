/*
 * channels.h - notices replication from an outside server into the primary.
 *
 * A channel's position and password are only on the primary, so a promotion cannot continue it. The
 * primary records each running channel as a logged view, which replicas and restores also get. Any
 * later primary then warns while that channel does not run.
 */
#ifndef HF_DRIVER_MYSQLD_CHANNELS_H
#define HF_DRIVER_MYSQLD_CHANNELS_H

#include "driver/engines/mariadb/mariadb.h"
#include "driver/ship/ship.h"

#define HF_CHANNEL_VIEW "holdfast_channel_"
#define HF_CHANNEL_NAME_SIZE 48 /* a view's name has at most 64 characters */
#define HF_CHANNELS_SIZE 1024

/* SQL: a column for hf_channels.recorded. A read-only server may still follow its former primary.
 */
#define HF_CHANNELS_RECORDED                                                                       \
    "IF(CONCAT(@@global.read_only) IN ('0', 'OFF'), CONCAT(',', IFNULL((SELECT "                   \
    "GROUP_CONCAT(table_name, ',' SEPARATOR '') FROM information_schema.tables WHERE "             \
    "table_schema = 'mysql' AND table_name LIKE '" HF_CHANNEL_VIEW "%'), '')), '')"

/* Starts zeroed. The lists have names of views, with a comma before and after each. */
struct hf_channels {
    char recorded[HF_CHANNELS_SIZE]; /* "" = do not check this server */
    char running[HF_CHANNELS_SIZE];
    char name[HF_CHANNEL_NAME_SIZE]; /* of the row that is being read */
    char statement[200];
    bool receives, applies;
    enum { HF_CHANNELS_LIST, HF_CHANNELS_LOG, HF_CHANNELS_RECORD } step;
};

/* Starts or continues the check, after the caller has set `recorded`. Close the connection after
 * any answer other than HF_ANSWER_NOT_YET. */
enum hf_answer hf_channels_check(struct hf_channels *channels, struct hf_mariadb *own,
                                 uint64_t until_ms);

/* The results of a check: the running channels, and a warning about a missing one. "" = none. */
void hf_channels_list(const struct hf_channels *channels, char *ret, size_t size);
void hf_channels_warn(const struct hf_channels *channels, char *ret, size_t size);

/* MariaDB: the name of a connection that is configured in the data directory, or "". */
struct hf_ship_path hf_channels_first(const struct hf_driver_engine *engine);

/* MariaDB's `prepare`. The server does not start if a connection's relay log has changed its name,
 * as it does with the role. This removes the connections then, and at every start of a replica. */
bool hf_channels_prepare(const struct hf_driver_request *request, const json_t *options,
                         struct hf_server_command *command);

#endif
