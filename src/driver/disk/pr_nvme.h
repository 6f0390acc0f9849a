/* pr_nvme.h - what a namespace says of its reservation: the answer to Reservation Report. */
#ifndef HF_DRIVER_DISK_PR_NVME_H
#define HF_DRIVER_DISK_PR_NVME_H

#include <stddef.h>

#include "driver/disk/pr.h"

/*
 * All of the answer, from any bytes; pure. extended: the form for host identifiers of 128 bits was
 * asked for. A registrant may have the key 0, and may write like any other: it is among the keys.
 * Returns 0; -EMSGSIZE: there are more registrants than the bytes hold; -E2BIG: more than a state
 * does; -EAGAIN: it is reserved, and none of them holds it: the report was made amid a change.
 */
int hf_pr_nvme_decode(const uint8_t *report, size_t size, bool extended, struct hf_pr_answer *ret);

#endif
