/*
 * progress.h - reports how far a job is, and ends a job that has stalled (I20).
 *
 * A job blocks in libraries and in other programs, so a child process monitors it. The job advances
 * while its stage does, or while its process group writes data or reads it from a disk.
 */
#ifndef HF_DRIVER_SHIP_PROGRESS_H
#define HF_DRIVER_SHIP_PROGRESS_H

#include "base/child.h"

/* The caller sets the first three fields, and zeroes the others. */
struct hf_ship_monitor {
    /* Runs in the child, every 2 s while the job advances. text is NULL before the first stage. */
    void (*report)(void *user, const char *text);
    void *user;
    uint64_t stall_ms; /* without progress, after which the job is killed; 0 = never */
    pid_t job;
    struct hf_child child;
    struct hf_ship_stage *outer;
};

/* Monitors can be nested. Stages go to the innermost one, and its progress counts for all. */
void hf_ship_monitor_start(struct hf_ship_monitor *monitor);
void hf_ship_monitor_stop(struct hf_ship_monitor *monitor);

/* The following also work in a forked child of the job, and do nothing without a monitor. */

/* what: "" ends the stage. total_bytes: an estimate, or 0. The size of `directory`, unless that is
 * NULL, shows how much is done. */
void hf_ship_stage(const char *what, uint64_t total_bytes, const char *directory);
void hf_ship_stage_add(uint64_t bytes);
void hf_ship_stage_left(uint64_t bytes);
void hf_ship_stage_reader(pid_t pid); /* what that process has read is done */

/* For reads that the kernel may not count, such as those from a FUSE file system. */
void hf_ship_note_work(uint64_t bytes);

#endif
