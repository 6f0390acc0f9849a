/* copy_drift.h - members whose rows differ although their GTIDs agree, in both dialects. */
#ifndef HF_DRIVER_MARIADB_COPY_DRIFT_H
#define HF_DRIVER_MARIADB_COPY_DRIFT_H

#include "driver/engines/mariadb/copy.h"

#define HF_DRIFT_VIEW "holdfast_conflicts"
#define HF_DRIFT_VIEWS "FROM information_schema.tables WHERE table_schema = 'mysql' AND table_name "
/* The SQL condition behind hf_mariadb_source_skipped. */
#define HF_DRIFT_PUBLISHED "EXISTS (SELECT 1 " HF_DRIFT_VIEWS "= '" HF_DRIFT_VIEW "')"

/* Whether a primary's data directory records skipped changes that no administrator has cleared. */
bool hf_drift_is_uncleared(const struct hf_driver_request *request);
/* Makes HF_DRIFT_PUBLISHED agree with that. False: the text of own says why. */
bool hf_drift_publish(struct hf_mariadb *own, const struct hf_driver_request *request);

#endif
