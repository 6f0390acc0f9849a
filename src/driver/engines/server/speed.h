/* speed.h - measures the storage under a data directory with the I/O of a crash recovery. */
#ifndef HF_DRIVER_SERVER_SPEED_H
#define HF_DRIVER_SERVER_SPEED_H

#include "driver/driver.h"

/* Sets reply->speed. */
void hf_server_measure_storage(const struct hf_driver_request *request,
                               struct hf_driver_reply *reply);

#endif
