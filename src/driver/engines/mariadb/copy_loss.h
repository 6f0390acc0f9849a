/* copy_loss.h - notices that a replica has lost relay log that it may have acknowledged. */
#ifndef HF_DRIVER_MARIADB_COPY_LOSS_H
#define HF_DRIVER_MARIADB_COPY_LOSS_H

#include "driver/engines/mariadb/copy.h"

/* Exists in the data directory from a loss until the replica has caught up with a primary. */
#define HF_MARIADB_LOST "holdfast.relay.lost"
#define HF_MARIADB_LOST_TEXT                                                                       \
    "the replica's relay log was discarded, for example by RESET SLAVE, so the replica may lack "  \
    "acknowledged commits until it has fetched them from the primary again"
#define HF_MYSQL_RESET_TEXT                                                                        \
    "the replica's GTIDs were reset, for example by RESET BINARY LOGS AND GTIDS"

/* Call it at every poll. Sets *ret_lost if it finds a new loss. False: the text of own says why. */
bool hf_mariadb_watch_relay(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const struct hf_replica *replica, bool *ret_lost);
/* Reads the relay log of a replica with stopped threads, and records any loss. The result omits a
 * relay log with a gap, because applying it would skip transactions. */
bool hf_mariadb_audit_relay(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const struct hf_replica *replica, struct hf_relay *ret);
/* Call the first before the driver discards the relay log, and the second before it receives. */
void hf_mariadb_unpin_relay(const struct hf_driver_request *request);
void hf_mariadb_pin_relay(struct hf_mariadb *own, const struct hf_driver_request *request);

#endif
