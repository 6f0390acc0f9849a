/*
 * unit.h - services of systemd: what one is doing, starting it, ending it.
 *
 * Happy path: `systemctl` asks systemd (README.md says why that program and no library).
 * Each call is a child with a deadline. The calls that change something return 0 when it is done,
 * and a positive value with a text when systemd said no.
 * Failure modes (negative errno): -ENOENT there is no systemctl on this node; -ETIMEDOUT systemd
 * did not answer, or the unit did not get there in time; what was asked for may still happen.
 */
#ifndef HF_DRIVER_UNIT_H
#define HF_DRIVER_UNIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define HF_UNIT_WORD 32
#define HF_UNIT_GROUP 256

struct hf_unit {
    char load[HF_UNIT_WORD];   /* "loaded", "not-found", "masked", ... */
    char active[HF_UNIT_WORD]; /* "active", "inactive", "failed", "activating", ... */
    char result[HF_UNIT_WORD]; /* why it ended: "success", "exit-code", "signal", ... */
    pid_t pid;                 /* its main process, 0 = none */
    char group[HF_UNIT_GROUP]; /* its cgroup as /proc/PID/cgroup has it, "" = none */
};

/* "/usr/bin/systemctl"; a test has its own. */
extern const char *hf_unit_program;

int hf_unit_look(const char *name, uint64_t until_ms, struct hf_unit *ret);

/* Whether it serves; whether nothing of it is left, as far as systemd knows. */
bool hf_unit_runs(const struct hf_unit *unit);
bool hf_unit_is_off(const struct hf_unit *unit);

/* Whether the unit has no processes and Holdfast has not started it. Does not ask systemd. */
bool hf_unit_is_absent(const char *name);

/* Whether there is nothing to stop. If systemd does not answer in time: whether it is absent. */
bool hf_unit_is_stopped(const char *name, uint64_t until_ms);

int hf_unit_start(const char *name, uint64_t until_ms, char *text, size_t size);

/* Asks for its end and does not wait. */
int hf_unit_stop_soon(const char *name, uint64_t until_ms);

/* Ends it: asked to until ask_ms, killed then. 0: no process of it is left. -EBUSY: some cannot be
 * killed. HF_UNIT_KILLED: as 0, but the unit ignored the request to stop. */
enum { HF_UNIT_KILLED = 1 };
int hf_unit_stop(const char *name, uint64_t ask_ms, uint64_t until_ms, char *text, size_t size);

/* Makes "x.service is failed (exit-code)" of what was seen. */
void hf_unit_describe(const char *name, const struct hf_unit *unit, char *text, size_t size);

#endif
