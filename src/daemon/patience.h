/* patience.h - how long this node may stand still with each instance that runs here. */
#ifndef HF_DAEMON_PATIENCE_H
#define HF_DAEMON_PATIENCE_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

struct hf_daemon;
struct hf_patient;
struct hf_target_ask;

/* NULL: no memory. What is freed is gone once the loop has run. */
struct hf_patient *hf_patient_new(struct hf_daemon *daemon, const char *state_dir);
void hf_patient_free(struct hf_patient *patient);

/* Each second. True: the others are to be told. */
bool hf_patient_follow(struct hf_patient *patient);

/* hf_target_await, for an instance that serves on this machine. */
uint16_t hf_patient_at_target(const struct hf_daemon *daemon, struct hf_target_ask *ask);

/* For its notes: "virtual", "pause_ms" and "pause_time_ms" of the longest pause, and in "of", by
 * instance, [patience in ms, enum hf_patience_ground, cost in ms]. brief: without that. */
json_t *hf_patient_json(const struct hf_patient *patient, bool brief);

#endif
