/* draw.h - what a seed draws. */
#ifndef HF_SIM_DRAW_H
#define HF_SIM_DRAW_H

#include "core/spec.h"
#include "disk.h"
#include "fault.h"

#define SIM_WHOLE (1ull << 63) /* in a seed: nothing of it is left out, */
#define SIM_ALONE (1ull << 62) /* and its cluster is no other seed's */
#define SIM_VARIANTS 8u        /* of a seed: the same cluster, other faults */
#define SIM_ALIKE 64u          /* so many seeds begin in one cluster */
#define SIM_SEED_TEXT 32u

struct sim_plan {
    uint64_t seed, root; /* of its cluster */
    unsigned variant;
    uint64_t chance;   /* of seed and variant */
    bool alone, whole; /* see draw.c */
    bool patient;      /* see sim_world */
    bool grows;        /* in the end one more node is let in */
    unsigned nodes, instances, faults;
    bool witness, hosted, watchdog; /* hosted: the witness is a host */
    bool versions, finish;          /* see sim_world */
    uint16_t speaks[SIM_NODES];
    bool tight;   /* demand is about what there is room for */
    bool windows; /* see sim_world */
    bool pauses;  /* owners ask for patience */
    bool sick;    /* what runs is not always well, at all levels of health */
    uint8_t fencing_count, fencing[HF_FENCING_MAX]; /* 0 = the default levels */
    int32_t utc_offset_s;
    uint64_t ends;
    bool brisk, cut_on_ack; /* see sim_world */
    bool aimed;             /* faults strike only the instances that exist */
    bool awaits_retries;    /* no administrator starts the failed instances in the end */
    bool recorded;          /* the event logs are replayed */
    uint64_t delays;        /* their seed; with `alone`, those of the setup continue instead */
    const struct sim_configuration *configuration; /* NULL = the run draws one (plan.h) */
    struct sim_fault fault[SIM_FAULTS_MAX];
};

void sim_plan_draw(struct sim_plan *plan, uint64_t seed);
/* 123, or with a mark or a variant: draw.c. 0 = no seed. */
uint64_t sim_seed_read(const char *text);
const char *sim_seed_text(const struct sim_plan *plan, char text[SIM_SEED_TEXT]);
uint64_t sim_seed_variant(uint64_t seed, unsigned variant);

#endif
