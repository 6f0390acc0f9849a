/* What SQL Server can be asked. */
#include "driver/engines/sqlserver/sqlserver.h"

#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/kind.h"

bool hf_sqlserver_is_installed(const struct hf_driver_request *request)
{
    return hf_theirs_access(request->engine.user, HF_SQLSERVER_PROGRAM, X_OK) == 0;
}

const struct hf_engine_driver hf_sqlserver_driver = {
    .start = hf_sqlserver_start,
    .stop = hf_sqlserver_stop,
    .probe = hf_sqlserver_probe,
    .inspect = hf_server_inspect,
    .examine = hf_sqlserver_examine,
    .is_installed = hf_sqlserver_is_installed,
};
