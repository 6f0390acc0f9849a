/* observer.h - MariaDB's part of the observer. */
#ifndef HF_DRIVER_MARIADB_REPLICATION_OBSERVER_H
#define HF_DRIVER_MARIADB_REPLICATION_OBSERVER_H

#include "driver/engines/server/replication/observer.h"

extern const struct hf_observer_kind hf_mariadb_observer;

#endif
