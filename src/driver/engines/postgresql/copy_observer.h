/* copy_observer.h - PostgreSQL's part of the observer. */
#ifndef HF_DRIVER_POSTGRESQL_COPY_OBSERVER_H
#define HF_DRIVER_POSTGRESQL_COPY_OBSERVER_H

#include "driver/engines/server/copy_observer.h"

extern const struct hf_observer_kind hf_postgresql_observer;

#endif
