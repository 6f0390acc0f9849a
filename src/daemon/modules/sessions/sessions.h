/* sessions.h - the revocation list, which the backup repository keeps for a rebuilt cluster. */
#ifndef HF_DAEMON_MODULES_SESSIONS_SESSIONS_H
#define HF_DAEMON_MODULES_SESSIONS_SESSIONS_H

#include "daemon/module/module.h"

/* A list as in ended.h. Borrowed. */
json_t *hf_sessions_revoked(struct hf_host *host);

/* Adds such a list on all nodes. */
void hf_sessions_revoke(struct hf_host *host, const json_t *list);

#endif
