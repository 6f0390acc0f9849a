/* copy_observer.h - PostgreSQL's part of the observer. */
#ifndef HF_DRIVER_POSTGRESQL_COPY_OBSERVER_H
#define HF_DRIVER_POSTGRESQL_COPY_OBSERVER_H

#include "driver/engines/postgresql/connection.h"
#include "driver/engines/server/copy_observer.h"

extern const struct hf_observer_kind hf_postgresql_observer;

/* On a primary: shows the replicas whether its disk is full. Nothing can be written then, so the
 * sign is the application_name of `own`, which must be a superuser's session. */
void hf_postgresql_publish_space(const struct hf_driver_request *request,
                                 struct hf_connection *own);

#endif
