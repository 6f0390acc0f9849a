/* observer.h - PostgreSQL's part of the observer. */
#ifndef HF_DRIVER_POSTGRESQL_REPLICATION_OBSERVER_H
#define HF_DRIVER_POSTGRESQL_REPLICATION_OBSERVER_H

#include "driver/engines/postgresql/connection.h"
#include "driver/engines/server/replication/idle.h"
#include "driver/engines/server/replication/observer.h"

extern const struct hf_observer_kind hf_postgresql_observer;

/* On a primary: shows the replicas a stall that only this node can see, such as a full disk. `own`
 * must be a superuser's session. sender_hangs: commits wait because a WAL sender hangs. */
void hf_postgresql_report_stall(const struct hf_driver_request *request, struct hf_connection *own,
                                bool sender_hangs);

struct hf_idle hf_postgresql_idle(const struct hf_driver_request *request);

#endif
