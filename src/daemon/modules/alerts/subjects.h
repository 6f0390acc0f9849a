/* subjects.h - sets of what a sign is about: instances and nodes by their slots, and the cluster.
 */
#ifndef HF_DAEMON_MODULES_ALERTS_SUBJECTS_H
#define HF_DAEMON_MODULES_ALERTS_SUBJECTS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/limits.h"

#define HF_SUBJECT_NODE(node) (HF_INSTANCES_MAX + (unsigned)(node))
#define HF_SUBJECT_CLUSTER (HF_INSTANCES_MAX + HF_NODES_MAX)
#define HF_SUBJECT_WORDS (HF_SUBJECT_CLUSTER / 64u + 1u)

struct hf_subjects {
    uint64_t bits[HF_SUBJECT_WORDS];
};

static inline void hf_subjects_add(struct hf_subjects *set, unsigned subject)
{
    set->bits[subject / 64] |= UINT64_C(1) << subject % 64;
}

static inline bool hf_subjects_has(const struct hf_subjects *set, unsigned subject)
{
    return subject <= HF_SUBJECT_CLUSTER && set->bits[subject / 64] >> subject % 64 & 1;
}

static inline unsigned hf_subjects_count(const struct hf_subjects *set)
{
    unsigned count = 0;
    for (unsigned w = 0; w < HF_SUBJECT_WORDS; w++)
        count += set->bits[w] ? (unsigned)__builtin_popcountll(set->bits[w]) : 0;
    return count;
}

static inline void hf_subjects_join(struct hf_subjects *set, const struct hf_subjects *other)
{
    for (unsigned w = 0; w < HF_SUBJECT_WORDS; w++)
        set->bits[w] |= other->bits[w];
}

static inline void hf_subjects_keep(struct hf_subjects *set, const struct hf_subjects *other)
{
    for (unsigned w = 0; w < HF_SUBJECT_WORDS; w++)
        set->bits[w] &= other->bits[w];
}

static inline void hf_subjects_take(struct hf_subjects *set, const struct hf_subjects *other)
{
    for (unsigned w = 0; w < HF_SUBJECT_WORDS; w++)
        set->bits[w] &= ~other->bits[w];
}

#endif
