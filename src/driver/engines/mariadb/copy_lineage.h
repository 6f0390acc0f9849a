/* copy_lineage.h - records events after which the GTIDs of two members cannot be trusted. */
#ifndef HF_DRIVER_MARIADB_COPY_LINEAGE_H
#define HF_DRIVER_MARIADB_COPY_LINEAGE_H

#include "driver/engines/mariadb/copy.h"

/* On a primary, at every poll. index is @@log_bin_index. Sets *ret_reset if it has just recorded a
 * reset of the binary log. False: the text of own says why. */
bool hf_mariadb_watch_resets(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const char *index, bool *ret_reset);
/* In a promotion: records whether the server may lack commits that it acknowledged as a replica. */
bool hf_mariadb_record_promotion(struct hf_mariadb *own, const struct hf_driver_request *request,
                                 bool incomplete);

enum hf_lineage {
    HF_LINEAGE_UNKNOWN, /* the primary did not answer */
    HF_LINEAGE_SHARED,
    HF_LINEAGE_INCOMPLETE, /* shared, but the primary may lack acknowledged commits */
    HF_LINEAGE_RESET,      /* equal GTIDs can be different transactions */
};

/* Compares the data directory with the primary, and needs no local server. With a NULL source, it
 * makes a brief connection. The error explains every result other than HF_LINEAGE_SHARED. */
enum hf_lineage hf_mariadb_compare_lineage(const struct hf_driver_request *request, MYSQL *source,
                                           struct hf_error *error);

#endif
