/*
 * stamp.h - data stamps, which keep an instance from starting on an older copy of its data (I14).
 *
 * A stamp is a counter stored with the data. The owner increases it, and the cluster records the
 * new value only after every disk has synced it. Current data therefore never has a lower stamp
 * than the recorded one. docs/how-to/storage-layouts.md describes the behaviour.
 */
#ifndef HF_CORE_STAMP_H
#define HF_CORE_STAMP_H

#include <stdbool.h>
#include <stdint.h>

#define HF_STAMP_INTERVAL_MS 30000U
#define HF_STAMP_REFUSE_OLDER "refuse-older" /* text of an HF_VERB_ONLINE request */
#define HF_FLAG_ACCEPT_OLDER 512U            /* HF_CHANGE_WANTED */

/* Replicated, since format 3. */
struct hf_stamp_state {
    uint64_t value;            /* 0 = none is recorded */
    uint64_t older_ms;         /* wall clock: when older data was last accepted; 0 = never */
    uint32_t older_generation; /* the generation that accepted it */
    bool accept_older;         /* set by `online` after `offline`, until the instance is online */
    bool refused;              /* a node has refused older data since the last start or command */
    bool relocated;            /* the configuration names new locations, which have no stamp yet */
};

/* The owner's progress. */
struct hf_local_stamp {
    uint32_t generation; /* that value and older refer to */
    bool older;          /* the mounted data is older than expected, and that is permitted */
    bool unchecked;      /* it is older, and was mounted only for an operation to replace it */
    bool final_due;      /* a clean stop has yet to write the last stamp */
    uint64_t value;      /* every location has at least this stamp */
    uint64_t expected;   /* by the mount in progress */
    uint64_t id;         /* of the periodic write in progress */
    uint64_t next_ms;
};

struct hf_case;
struct hf_change;
struct hf_core;
struct hf_event_step;
struct hf_instance_spec;
struct hf_report;
struct hf_state;

/* stamp.c */

/* The lowest stamp that the instance may start with; 0 = any data. */
uint64_t hf_stamp_expected(const struct hf_state *state, uint16_t i);
/* Proposes to record what the owner has reported, if that is new. */
void hf_stamp_propose(const struct hf_case *v, const struct hf_report *report);
/* Applies HF_CHANGE_STAMP. */
bool hf_stamp_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);
/* Applies the effect that any other change of an instance has on its stamp. */
void hf_stamp_follow(struct hf_state *state, const struct hf_change *change);
void hf_stamp_reconfigure(struct hf_stamp_state *stamp, const struct hf_instance_spec *from,
                          const struct hf_instance_spec *to);

/* local_stamp.c */

/* The value of hf_action.stamp for a step (enum hf_step) that is being requested. */
uint64_t hf_local_stamp_request(struct hf_core *core, uint16_t i, uint8_t step);
/* Whether the engine may use the data that a successful mount found. */
bool hf_local_stamp_admit(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
/* Whether the engine must wait until the cluster has recorded that its data is older. */
bool hf_local_stamp_waits(const struct hf_core *core, uint16_t i);
/* Requests the periodic write for an instance that is online. */
void hf_local_stamp_run(struct hf_core *core, uint16_t i);
/* Requests the last write after the engine has stopped. Returns false if none is needed. */
bool hf_local_stamp_finish(struct hf_core *core, uint16_t i);
void hf_local_stamp_written(struct hf_core *core, uint16_t i, const struct hf_event_step *step);

#endif
