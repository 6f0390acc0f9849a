/* check.h - the test write of the disk check. */
#ifndef HF_DRIVER_DISK_CHECK_H
#define HF_DRIVER_DISK_CHECK_H

#include "driver/reply.h"

/* Writes and syncs an unnamed file in a local directory, as the calling user. It can hang. An error
 * that says nothing about the disk counts as HF_DRV_OK. */
enum hf_driver_status hf_disk_test_write(const char *directory);

#endif
