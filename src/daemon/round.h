/*
 * round.h - looks that go round the instances, at most one a second.
 */
#ifndef HF_DAEMON_ROUND_H
#define HF_DAEMON_ROUND_H

#include <stdbool.h>
#include <stdint.h>

/* Whether one is due in this second, so that count of them take round_s and no less. */
static inline bool hf_round_has_turn(uint64_t second, unsigned count, unsigned round_s)
{
    return second * count % round_s < count;
}

#endif
