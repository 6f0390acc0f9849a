/*
 * examine.c - what speaks against an instance of SQL Server on this node (engines/examine.h).
 *
 * Its program is never run for that: whatever it is given, it may begin to serve, or set itself up.
 */
#include "driver/engines/sqlserver/examine.h"

#include <errno.h>

#include "driver/engines/server/login.h"
#include "driver/engines/server/places.h"
#include "driver/engines/sqlserver/health.h"
#include "driver/engines/sqlserver/key.h"

int hf_sqlserver_examine(const struct hf_driver_request *request, enum hf_examination what,
                         uint64_t until_ms, struct hf_strbuf *out)
{
    switch (what) {
    case HF_EXAMINE_SETTINGS:
        hf_sqlserver_settings_check(request, out);
        hf_sqlserver_folders_check(request, out);
        return 0;
    case HF_EXAMINE_PLACES:
        return hf_sqlserver_places(request, until_ms, out);
    case HF_EXAMINE_DURABLE:
        return hf_sqlserver_durable(request, until_ms, out);
    case HF_EXAMINE_FILES:
        return hf_server_files(request, hf_sqlserver_named_files, "", until_ms, out);
    case HF_EXAMINE_NEEDS:
        hf_sqlserver_needs(request, out);
        return 0;
    case HF_EXAMINE_LACKS:
        hf_sqlserver_lacks(request, until_ms, out);
        return 0;
    case HF_EXAMINE_SERVES:
        hf_sqlserver_key_serves(request, out);
        hf_sqlserver_agent_check(request, out);
        return hf_sqlserver_serves(request, until_ms, out);
    case HF_EXAMINE_CHECKS:
        return hf_sqlserver_health_try(request, until_ms, out);
    case HF_EXAMINE_STATES:
        hf_sqlserver_key_states(request, out);
        hf_sqlserver_state_login(request, out);
        hf_sqlserver_state_edition(request, out);
        hf_sqlserver_state_memory(request, out);
        hf_sqlserver_state_tls(request, out);
        return 0;
    case HF_EXAMINE_LOGIN:
        hf_server_examine_login(request, out);
        return 0;
    case HF_EXAMINE_RIGHTS:
        return hf_sqlserver_rights(request, until_ms, out);
    case HF_EXAMINE_ACCESS:
        return -EOPNOTSUPP;
    }
    return -EINVAL;
}
