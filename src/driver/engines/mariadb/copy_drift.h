/* copy_drift.h - members whose rows differ although their GTIDs agree, in both dialects. */
#ifndef HF_DRIVER_MARIADB_COPY_DRIFT_H
#define HF_DRIVER_MARIADB_COPY_DRIFT_H

#include "driver/engines/mariadb/copy.h"

#define HF_DRIFT_VIEW "holdfast_conflicts"
#define HF_DRIFT_VIEWS "FROM information_schema.tables WHERE table_schema = 'mysql' AND table_name "
/* The SQL condition behind hf_mariadb_source_skipped. */
#define HF_DRIFT_PUBLISHED "EXISTS (SELECT 1 " HF_DRIFT_VIEWS "= '" HF_DRIFT_VIEW "')"

/* Causes for hf_unmanaged_record. Such data is set aside, and the member is rebuilt. */
#define HF_DRIFT_CONFLICTS "its rows conflict with the primary's changes"
#define HF_DRIFT_PRIMARY_SKIPPED "a promotion skipped changes, so the members' rows differ"

/* The cause that is stored with the data after HF_DATA_SET_ASIDE. Later releases must know it. */
#define HF_DRIFT_SET_ASIDE "the replica had skipped changes, or could not apply them"

/* ---- A replica ---- */

/* Looks for changes that an administrator has made the replica skip, and records them. */
void hf_drift_check(struct hf_mariadb *own, const struct hf_driver_request *request);
/* MariaDB: the same for a new gtid_slave_pos, after someone has stopped or started replication. */
void hf_drift_check_position(const struct hf_driver_request *request,
                             const struct hf_replica *replica);
/* The warning about a replica that has skipped changes, or NULL. */
const char *hf_drift_warning(const struct hf_driver_request *request);
/* Returns true, and records HF_DRIFT_PRIMARY_SKIPPED, if the replica and the primary have not
 * skipped the same changes in promotions. */
bool hf_drift_differs(struct hf_mariadb *own, const struct hf_driver_request *request,
                      MYSQL *source);

/* ---- A promotion, and the primary ---- */

/* Applies the relay log with `drain`, if need be by skipping or overriding conflicting changes. */
bool hf_drift_drain(struct hf_mariadb *own, const struct hf_driver_request *request,
                    bool (*drain)(struct hf_mariadb *, const struct hf_driver_request *));
/* Whether a primary's data directory records skipped changes that no administrator has cleared. */
bool hf_drift_is_uncleared(const struct hf_driver_request *request);
/* Makes HF_DRIFT_PUBLISHED agree with that. False: the text of own says why. */
bool hf_drift_publish(struct hf_mariadb *own, const struct hf_driver_request *request);

#endif
