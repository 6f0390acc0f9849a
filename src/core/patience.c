/* patience.c - the rule: see patience.h. */
#include "core/patience.h"
#include "base/planted.h"

#define STEP_MS 50u /* less of a change is not worth a message */

static void at_least(struct hf_patience *patience, uint64_t ms, enum hf_patience_ground ground)
{
    ms = ms < HF_PATIENCE_MAX_MS ? ms : HF_PATIENCE_MAX_MS;
    if (ms > patience->ms)
        *patience = (struct hf_patience){(uint16_t)ms, ground};
}

/* The longest pause that is worth waiting for; 0 = none. */
static uint64_t longest_within(const struct hf_patience_case *of, uint64_t most_ms)
{
    uint64_t longest_ms = 0;
    for (unsigned s = 0; s < HF_PATIENCE_SEEN; s++) {
        if (of->seen_ms[s] > longest_ms && of->seen_ms[s] <= most_ms)
            longest_ms = of->seen_ms[s];
    }
    return HF_PLANTED(PAUSES_FORGOTTEN) ? 0 : longest_ms;
}

static struct hf_patience for_pauses(const struct hf_patience_case *of)
{
    struct hf_patience patience = {0, HF_PATIENCE_STEADY};
    if (of->stated)
        return (struct hf_patience){of->stated_ms, HF_PATIENCE_STATED};
    if (!of->is_virtual && !longest_within(of, UINT64_MAX))
        return patience;
    /* A pause begins up to one interval after the last heartbeat: so much less is sure. */
    uint64_t signs_ms = (HF_PATIENCE_INTERVALS - 1ull) * of->heartbeat_ms;
    uint64_t cost_ms = of->cost_ms < UINT32_MAX ? of->cost_ms : UINT32_MAX;
    if (!of->is_virtual && cost_ms <= signs_ms)
        return (struct hf_patience){0, HF_PATIENCE_CHEAP};
    if (cost_ms < HF_PATIENCE_COST_MS || HF_PLANTED(RECOVERY_IGNORED))
        cost_ms = HF_PATIENCE_COST_MS;
    uint64_t least_ms = cost_ms > signs_ms ? cost_ms - signs_ms : 0;
    uint64_t most_ms = HF_PLANTED(EVERY_PAUSE_AWAITED) ? UINT64_MAX : cost_ms + signs_ms;
    if (of->is_virtual && !HF_PLANTED(PAUSE_IS_DEATH))
        at_least(&patience, HF_PATIENCE_VIRTUAL_MS, HF_PATIENCE_VIRTUAL);
    uint16_t bound_ms = of->bound_ms > patience.ms ? of->bound_ms : patience.ms;
    at_least(&patience, longest_within(of, most_ms), HF_PATIENCE_PAUSES);
    at_least(&patience, (least_ms + STEP_MS - 1) / STEP_MS * STEP_MS, HF_PATIENCE_RECOVERY);
    if (of->bounded && patience.ms > bound_ms && !HF_PLANTED(NEIGHBOUR_UNBOUNDED))
        return (struct hf_patience){bound_ms, HF_PATIENCE_BOUNDED};
    return patience;
}

struct hf_patience hf_patience_of(const struct hf_patience_case *of)
{
    struct hf_patience patience = for_pauses(of);
    if (of->key_renewal) /* a node that Corosync drops is back after about three token timeouts */
        at_least(&patience, HF_PATIENCE_MAX_MS, HF_PATIENCE_KEY_RENEWAL);
    return patience;
}
