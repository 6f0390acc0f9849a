/*
 * multipathd.h - one command to multipathd, as `multipathd fail path sdb` gives it.
 *
 * Over its socket: the program takes longer to load than a key watch may pause.
 */
#ifndef HF_DRIVER_DISK_MULTIPATHD_H
#define HF_DRIVER_DISK_MULTIPATHD_H

#include <stdint.h>

/* 0: it has answered, whatever; -ECONNREFUSED: none runs; -ETIMEDOUT: it may still do it. */
int hf_multipathd_tell(const char *command, const char *device, uint32_t patience_ms);

#endif
