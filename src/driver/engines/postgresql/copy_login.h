/* copy_login.h - checks that a replica still accepts new sessions from Holdfast. */
#ifndef HF_DRIVER_POSTGRESQL_COPY_LOGIN_H
#define HF_DRIVER_POSTGRESQL_COPY_LOGIN_H

#include "driver/engines/postgresql/copy.h"

struct hf_login_check {
    uint64_t next_ms;
    unsigned refusals;                 /* consecutive */
    char lock_out[HF_DRIVER_TEXT_MAX]; /* why no session is possible; "" = one is */
};

/* Opens a session if a check is due. */
void hf_postgresql_check_login(const struct hf_driver_request *request,
                               struct hf_login_check *check, uint64_t now_ms);

#endif
