/*
 * mark.h - the mark of a forced quorum, and how it stands in every reservation key from then on.
 *
 * A higher generation alone would not keep out an old majority that wakes: it takes the next one
 * above. What it never displaces is a key of another cluster. So the survivors have another tag,
 * that of the name with their mark mixed in, and their generations begin at a million times the
 * mark. Two keys alone then tell whether they are of one cluster, and which is of the later time.
 *
 * A mark counts the forcings, and names the first of the survivors: two sides that were both forced
 * are strangers to each other. 0: the quorum never was.
 */
#ifndef HF_BASE_MARK_H
#define HF_BASE_MARK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/planted.h"

#define HF_MARK_GENERATIONS 1000000u
#define HF_MARK_NODES 64u
#define HF_MARK_MAX (60u * HF_MARK_NODES)

/* How often the quorum was forced. */
static inline unsigned hf_mark_count(uint16_t mark)
{
    return (mark + HF_MARK_NODES - 1) / HF_MARK_NODES;
}

/* Slot of the first survivor; the mark is not 0. */
static inline uint8_t hf_mark_node(uint16_t mark)
{
    return (uint8_t)((mark - 1u) % HF_MARK_NODES);
}

static inline uint32_t hf_mark_generation(uint16_t mark)
{
    return mark * HF_MARK_GENERATIONS;
}

static inline uint16_t hf_mark_of_key(uint64_t key)
{
    return (uint16_t)((uint32_t)key / HF_MARK_GENERATIONS);
}

/* The tag of a name with a mark; and back. */
static inline uint16_t hf_mark_tag(uint16_t tag, uint16_t mark)
{
    return HF_PLANTED(FORCE_KEEPS_TAG) ? tag : tag ^ mark;
}

/* Whether a key has another tag than ours, and is of this cluster all the same. */
static inline bool hf_mark_related(uint64_t key, uint16_t our_tag, uint16_t our_mark)
{
    uint16_t tag = (uint16_t)(key >> 48);
    return tag != our_tag &&
           hf_mark_tag(tag, hf_mark_of_key(key)) == hf_mark_tag(our_tag, our_mark);
}

/* It is from before our quorum was forced. */
static inline bool hf_mark_before(uint64_t key, uint16_t our_tag, uint16_t our_mark)
{
    return hf_mark_related(key, our_tag, our_mark) &&
           hf_mark_count(hf_mark_of_key(key)) < hf_mark_count(our_mark);
}

/* It is of nodes that went on without us. */
static inline bool hf_mark_after(uint64_t key, uint16_t our_tag, uint16_t our_mark)
{
    return hf_mark_related(key, our_tag, our_mark) &&
           hf_mark_count(hf_mark_of_key(key)) > hf_mark_count(our_mark);
}

#endif
