/* logins.h - keeps a waiting account statement from blocking all logins to a MySQL primary. */
#ifndef HF_DRIVER_MYSQL_LOGINS_H
#define HF_DRIVER_MYSQL_LOGINS_H

#include "driver/engines/mariadb/copy.h"

/* Starts zeroed. */
struct hf_mysql_logins {
    /* A statement behind a rotation of the binary log needs a second release. */
    struct hf_mariadb spares[2][HF_MEMBERS_MAX];
    uint64_t blocked; /* at the last check: 1 + the acknowledged commits; 0 = logins worked */
};

/* Call about once a second, in a process that outlasts changes of the commit rule. */
void hf_mysql_unblock_logins(struct hf_mariadb *own, const struct hf_driver_request *request,
                             struct hf_mysql_logins *logins);

#endif
