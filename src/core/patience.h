/*
 * patience.h - how long an owner may stand still before its instance is taken over. Pure.
 *
 * A takeover costs clients the recovery; waiting costs them the pause, and nobody knows a pause
 * from a death until it ends. Who knew would wait for min(pause, signs + cost), where signs is the
 * silence that any takeover needs. Who does not, and gives up after signs + patience, has clients
 * wait at most twice that, whatever comes, exactly when
 *
 *     cost - signs <= patience <= cost + signs
 *
 * So the patience is the least of this band, or as much of it as bears the pauses that were seen.
 * A physical machine that never stood still gets none: its silence is its death. Nor does one
 * whose takeover costs so little that none is within the band.
 *
 * Where all instances of a node are taken over together, each waits for the most patient one. A
 * recovery time that one of them states bounds the patience of all.
 */
#ifndef HF_CORE_PATIENCE_H
#define HF_CORE_PATIENCE_H

#include <stdbool.h>
#include <stdint.h>

#define HF_PATIENCE_VIRTUAL_MS 500u /* a snapshot, the end of a migration: always borne */
#define HF_PATIENCE_COST_MS 300u    /* no takeover is cheaper: sessions end, caches are cold */
#define HF_PATIENCE_MAX_MS 10000u   /* soon after that its watchdog resets it anyway */
#define HF_PATIENCE_INTERVALS 3u    /* so many heartbeats of silence are the signs */
#define HF_PATIENCE_SEEN 24u

struct hf_patience_case {
    bool stated; /* timings.patience */
    uint16_t stated_ms;
    bool is_virtual;
    bool key_renewal;
    bool bounded; /* by a stated recovery time */
    uint16_t bound_ms;
    uint32_t heartbeat_ms;
    uint64_t cost_ms;                   /* of a takeover, once it has begun; 0 = not known */
    uint32_t seen_ms[HF_PATIENCE_SEEN]; /* pauses of this machine, in any order; 0 = none */
};

/* What decided it. The numbers travel: new ones go to the end. */
enum hf_patience_ground {
    HF_PATIENCE_STATED,
    HF_PATIENCE_STEADY, /* a physical machine that never stood still */
    HF_PATIENCE_VIRTUAL,
    HF_PATIENCE_PAUSES,
    HF_PATIENCE_RECOVERY,
    HF_PATIENCE_CHEAP, /* a physical one that did: a takeover costs less than the signs */
    HF_PATIENCE_BOUNDED,
    HF_PATIENCE_KEY_RENEWAL,
};

struct hf_patience {
    uint16_t ms;
    enum hf_patience_ground ground;
};

struct hf_patience hf_patience_of(const struct hf_patience_case *of);

#endif
