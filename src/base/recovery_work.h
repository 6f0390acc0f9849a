/* recovery_work.h - what the drivers measure, and the daemon uses, to predict a crash recovery. */
#ifndef HF_BASE_RECOVERY_WORK_H
#define HF_BASE_RECOVERY_WORK_H

#include <stdint.h>

/* A stretch of a transaction log. A server reports running totals, so a stretch is a difference. */
struct hf_recovery_work {
    uint64_t log_bytes;
    uint64_t records;
    uint64_t read_bytes;  /* of data pages that a recovery reads */
    uint64_t write_bytes; /* of data pages that it writes before it accepts clients */
};

/* Bytes per second through the page cache, including the wait for the disk. All 0 if unknown. */
struct hf_storage_speed {
    uint64_t read, write;
    uint64_t scattered_read, scattered_write; /* of single pages, many at a time */
};

#endif
