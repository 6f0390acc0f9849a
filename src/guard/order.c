/* order.c - a partial order, kept closed. */
#include "guard/order.h"

bool hf_guard_order_add(uint64_t *order, unsigned count, unsigned u, uint64_t after)
{
    bool all = true;
    for (unsigned before = 0; before < count; before++) {
        if (!(after & hf_guard_bit(before)))
            continue;
        uint64_t more = order[before] | hf_guard_bit(before);
        if (more & hf_guard_bit(u)) {
            all = false;
            continue;
        }
        for (unsigned v = 0; v < count; v++)
            if (v == u || order[v] & hf_guard_bit(u))
                order[v] |= more;
    }
    return all;
}

/* What comes after another has more before it. */
unsigned hf_guard_order_place(const uint64_t *order, unsigned count, unsigned u)
{
    unsigned place = 0;
    int own = __builtin_popcountll(order[u]);
    for (unsigned v = 0; v < count; v++) {
        int other = __builtin_popcountll(order[v]);
        place += other < own || (other == own && v < u);
    }
    return place;
}
