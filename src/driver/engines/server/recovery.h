/*
 * recovery.h - a server that counts as online, and admits nobody because it recovers from a crash.
 *
 * PostgreSQL does that by itself when one of its processes was killed; and a daemon may adopt any
 * server in the middle of its start. To end such a recovery is to have all of it done again.
 * Only the work of the processes that recover counts: clients that are turned away keep the others
 * busy. A recovery that is begun again and again works, and gets nowhere.
 */
#ifndef HF_DRIVER_SERVER_RECOVERY_H
#define HF_DRIVER_SERVER_RECOVERY_H

#include "driver/engines/server/server.h"

#define HF_RECOVERY_BEGINNINGS 3u /* so often it may begin without an answer in between */

/* Who recovers, as the kind of the server finds it. */
struct hf_recoverers {
    pid_t replays; /* another one at each beginning; 0 = there is no recovery */
    pid_t writes;  /* what was replayed to the disk; 0 = the same one */
    char says[96]; /* how far it is; "" = it does not say */
};

/* All zero at first, and again after each answer of the server. */
struct hf_server_recovery {
    unsigned beginnings;
    struct hf_recoverers who; /* at the last look, and what they had done by then */
    uint64_t at_ms, disk_bytes;
    struct hf_process_work work[2];
};

/* One more look. HF_DRV_RECOVERS: it has begun, or advanced since the last one; else
 * HF_DRV_NO_ANSWER. text: the same for people. */
enum hf_driver_status hf_server_recovery_look(struct hf_server_recovery *recovery,
                                              const struct hf_driver_engine *engine,
                                              const struct hf_recoverers *who, char *text,
                                              size_t size);

#endif
