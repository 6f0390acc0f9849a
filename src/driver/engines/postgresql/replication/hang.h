/* hang.h - distinguishes a hung startup process from a slow one during a promotion. */
#ifndef HF_DRIVER_POSTGRESQL_REPLICATION_HANG_H
#define HF_DRIVER_POSTGRESQL_REPLICATION_HANG_H

#include "driver/engines/server/watch.h"

#define HF_HANG_TEXT "the server's startup process hangs"

/* Call at every poll. Returns whether the recovery has done nothing for HF_STALL_MS. */
bool hf_postgresql_recovery_hangs(const char *instance, struct hf_hang_check *check);

/* Whether a signal or a debugger has stopped the startup process. */
bool hf_postgresql_recovery_is_stopped(const char *instance);

#endif
