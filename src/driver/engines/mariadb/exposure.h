/* exposure.h - what a client from the network gets from a server, for `holdfast validate`. */
#ifndef HF_DRIVER_MARIADB_EXPOSURE_H
#define HF_DRIVER_MARIADB_EXPOSURE_H

#include "base/error.h"
#include "driver/engines/examine.h"

/* hf_engine_driver.connect */
enum hf_connect_result hf_mariadb_connect(const struct hf_connect_target *target,
                                          struct hf_error *ret_text);

/* HF_EXAMINE_ACCESS */
int hf_mariadb_open_accounts(const struct hf_driver_request *request, uint64_t until_ms,
                             struct hf_strbuf *out);

#endif
