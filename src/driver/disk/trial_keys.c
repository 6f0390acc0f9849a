/* What the keys of a trial say, and who has a disk. */
#include "driver/disk/trial_keys.h"

#include "driver/driver.h"

/* The node's half of a key: round (6 bits, never 0), how far the node is (3), its id (7). */
#define NODE_BITS 7u
#define FAR_BITS 3u

uint64_t hf_trial_key(const struct hf_trial *trial, unsigned node, enum far far)
{
    unsigned half = (unsigned)trial->round << (NODE_BITS + FAR_BITS) | far << NODE_BITS | node;
    return hf_key_make(trial->cluster_tag, (uint16_t)half, trial->generation);
}

bool hf_trial_owns(const struct hf_trial *trial, uint64_t key)
{
    return hf_key_cluster(key) == trial->cluster_tag &&
           hf_key_node(key) >= 1u << (NODE_BITS + FAR_BITS) &&
           hf_key_generation(key) <= trial->generation;
}

unsigned hf_trial_node(uint64_t key)
{
    return hf_key_node(key) & ((1u << NODE_BITS) - 1);
}

bool hf_trial_is_now(const struct hf_trial *trial, uint64_t key)
{
    return hf_trial_owns(trial, key) && hf_key_node(key) >> (NODE_BITS + FAR_BITS) == trial->round;
}

/* A key of a trial that is not this node's. 0: there is none. */
uint64_t hf_trial_remains(const struct hf_trial *trial, const struct hf_reservation_state *state)
{
    for (uint32_t i = 0; i < state->key_count; i++) {
        uint64_t key = state->keys[i];
        if (key != trial->key && hf_trial_owns(trial, key))
            return key;
    }
    return 0;
}

enum far hf_trial_far(const struct hf_trial *trial, const struct hf_reservation_state *state,
                      unsigned node)
{
    enum far far = FAR_ABSENT;
    for (uint32_t i = 0; i < state->key_count; i++) {
        uint64_t key = state->keys[i];
        unsigned said = hf_key_node(key) >> NODE_BITS & ((1u << FAR_BITS) - 1);
        if (hf_trial_is_now(trial, key) && hf_trial_node(key) == node && said > far &&
            said != FAR_SWEEPS)
            far = said;
    }
    return far;
}

/* Nodes of the set that are not yet so far. */
uint64_t hf_trial_behind(const struct hf_trial *trial, const struct hf_reservation_state *state,
                         uint64_t nodes, enum far far)
{
    uint64_t late = 0;
    for (unsigned node = 1; node <= 64; node++)
        if (nodes >> (node - 1) & 1 && hf_trial_far(trial, state, node) < far)
            late |= 1ull << (node - 1);
    return late;
}

static bool is_of_others(const struct hf_trial *trial, uint64_t key)
{
    return hf_key_cluster(key) != trial->cluster_tag || hf_key_generation(key) > trial->generation;
}

/* A key of another cluster, or of a later generation. False: there is none. */
bool hf_trial_taken(const struct hf_trial *trial, const struct hf_reservation_state *state,
                    uint64_t *ret)
{
    for (uint32_t i = 0; i < state->key_count; i++) {
        *ret = state->keys[i];
        if (*ret && is_of_others(trial, *ret)) /* 0 is nobody's: reservation_rules.h */
            return true;
    }
    *ret = state->holder;
    return state->type != 0 && is_of_others(trial, state->holder);
}
