/* copy_drain.h - watches a replica that applies the rest of its relay log, in both dialects. */
#ifndef HF_DRIVER_MARIADB_COPY_DRAIN_H
#define HF_DRIVER_MARIADB_COPY_DRAIN_H

#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/watch.h"

struct hf_drain {
    struct hf_server_watch watch;
    struct hf_hang_check hang;
    uint64_t done, checked_done; /* transactions: now, and at the previous measurement */
    uint64_t ran_ns;             /* CPU time of the replication threads */
    uint64_t worked_ns,
        worked_bytes; /* that time and the server's I/O, when either last grew enough */
};

struct hf_drain hf_drain_begin(const struct hf_driver_request *request);

/* Call at every poll. Reports the progress; both numbers are 0 if it is not known. Returns false
 * with own->text and own->hangs if a promotion must be given up. */
bool hf_drain_continues(struct hf_drain *drain, struct hf_mariadb *own, uint64_t done,
                        uint64_t total);

/* A replica's stream has no operation to report to, and gets each new sample here. NULL ends that.
 */
typedef void (*hf_drain_listener)(void *user, const struct hf_advance *advance);
void hf_drain_listen(hf_drain_listener listener, void *user);

#endif
