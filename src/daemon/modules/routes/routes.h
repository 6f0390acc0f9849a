/* routes.h - fallback routes for this node's addresses. */
#ifndef HF_DAEMON_MODULES_ROUTES_ROUTES_H
#define HF_DAEMON_MODULES_ROUTES_ROUTES_H

#include "daemon/module/module.h"

/* Adds the routes again within a second. Call it when an interface has changed. */
void hf_routes_refresh(struct hf_host *host);

/* Removes the routes when this node leaves the cluster. */
void hf_routes_remove(struct hf_host *host);

#endif
