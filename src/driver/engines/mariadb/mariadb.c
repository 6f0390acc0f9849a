/* What MariaDB can be asked. */
#include "driver/engines/mariadb/mariadb.h"

#include "driver/engines/kind.h"
#include "driver/engines/mariadb/shipper.h"

const struct hf_engine_driver hf_mariadb_driver = {
    .start = hf_mariadb_start,
    .stop = hf_mariadb_stop,
    .probe = hf_mariadb_probe,
    .resize = hf_mariadb_resize,
    .pace = hf_mariadb_pace,
    .remember = hf_mariadb_remember,
    .inspect = hf_mariadb_inspect,
    .examine = hf_mariadb_examine,
    .is_installed = hf_mariadb_is_installed,
    .shipper = &hf_mariadb_shipper,
};
