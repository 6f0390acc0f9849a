/*
 * order.h - which units come before which. order[u] is the set of all that come before u, also by
 * way of others; it begins as zeros.
 */
#ifndef HF_GUARD_ORDER_H
#define HF_GUARD_ORDER_H

#include <stdbool.h>
#include <stdint.h>

#define HF_GUARD_UNITS_MAX 64u

static inline uint64_t hf_guard_bit(unsigned u)
{
    return (uint64_t)1 << u;
}

/* Puts u after each of a set. False: one would have closed a circle, and was left out. */
bool hf_guard_order_add(uint64_t *order, unsigned count, unsigned u, uint64_t after);

/* The place of u in a row that keeps the order, from 0; no two have the same. */
unsigned hf_guard_order_place(const uint64_t *order, unsigned count, unsigned u);

#endif
