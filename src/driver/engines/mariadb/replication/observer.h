/* observer.h - MariaDB's part of the observer. */
#ifndef HF_DRIVER_MARIADB_REPLICATION_OBSERVER_H
#define HF_DRIVER_MARIADB_REPLICATION_OBSERVER_H

#include "driver/engines/server/replication/observer.h"

extern const struct hf_observer_kind hf_mariadb_observer;

/* Whether the server's account lacks a permission for its data directory. */
bool hf_mariadb_directory_is_closed(const struct hf_driver_engine *engine);

/* The primary's watcher holds the first lock while that is so, and the second while the directory's
 * disk is full. */
#define HF_MARIADB_CLOSED_LOCK "'holdfast_closed'"
#define HF_MARIADB_FULL_LOCK "'holdfast_full'"

#endif
