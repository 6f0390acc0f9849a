/*
 * freeze.h - all processes of an instance stand still, for a moment that has an end.
 *
 * Happy path: a guard, a process of its own that touches no disk, freezes the instance's cgroup and
 * thaws it: when it is told to, when its starter has ended, or at the deadline.
 * Failure modes: a process waits for its disk and does not freeze in time, -ETIMEDOUT; the deadline
 * came before the word to thaw, likewise. Both leave the instance running.
 */
#ifndef HF_DRIVER_SHIP_FREEZE_H
#define HF_DRIVER_SHIP_FREEZE_H

#include <stdint.h>

/* Less than two thirds of the shortest health.timeout: no probe takes it for silence. */
#define HF_FREEZE_MS 400u

/* Starts the guard, as root. Returns a descriptor for the calls below, or a negative errno. */
int hf_freeze_guard(const char *instance, uint32_t deadline_ms);

/* Returns when all stand still. 0 or a negative errno. */
int hf_freeze(int guard);

/* For how many ms they stood, if that was without a break until now; else a negative errno. */
int hf_thaw(int guard);

/* For whom a guard may have been killed. Does nothing to an instance that runs. */
void hf_thaw_anyway(const char *instance);

#endif
