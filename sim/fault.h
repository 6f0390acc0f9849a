/* fault.h - what a simulated world can suffer: a seed draws these. */
#ifndef HF_SIM_FAULT_H
#define HF_SIM_FAULT_H

#include <stdbool.h>
#include <stdint.h>

#define SIM_FAULTS_MAX 60u

enum sim_fault_kind {
    SIM_F_POWER,
    SIM_F_FREEZE,
    SIM_F_DAEMON,
    SIM_F_COROSYNC,
    SIM_F_PARTITION,
    SIM_F_LINK,
    SIM_F_FLAP,
    SIM_F_DISK,
    SIM_F_ENGINE,
    SIM_F_BROKEN,
    SIM_F_MOOD,
    SIM_F_CLOCK,
    SIM_F_COMMAND,
    SIM_F_APPLY,
    SIM_F_BLACKOUT,
    SIM_F_RING,
    SIM_F_JOIN,
    SIM_F_FOREIGN,
    SIM_F_MONO,
    SIM_F_DRAWN, /* from here on: only where versions are drawn */
    SIM_F_UPGRADE = SIM_F_DRAWN,
    SIM_F_DOWNGRADE,
    SIM_F_SICK,
    SIM_F_NETWORK,
    SIM_F_COMPANION,
    SIM_F_SWITCH,
    SIM_F_REMOVE,
    SIM_F_BLIND,   /* its daemon starts anew, and cannot look what runs */
    SIM_F_SLOW,    /* everything takes five times as long there */
    SIM_F_DETOUR,  /* one of its two paths to the disks is gone: commands wait for the other */
    SIM_F_CHANGED, /* it is switched off, and has a watchdog, or none, when it is back */
    SIM_F_CROSSED, /* each computer hangs on the outlet of another one */
    SIM_F_KINDS
};

struct sim_fault {
    uint8_t kind;
    uint64_t at, lasts, a, b;
    uint8_t variant;   /* for a kind that has variants; 0 = a or b selects one */
    bool on_owner;     /* replicas on shared disks: a is a member, and the fault strikes its node */
    uint32_t decision; /* it begins at this decision of the cluster; 0 = at the time `at` */
};

/* The variants of SIM_F_COMMAND. */
enum { SIM_ASK_MOVE = 1, SIM_ASK_ONLINE, SIM_ASK_OFFLINE, SIM_ASK_DRAIN, SIM_ASK_RESUME };

/* The names by which a saved case refers to a kind of fault. Variants count from 1. */
struct sim_kind {
    const char *name;
    const char *const *variants;
    unsigned variant_count;
};

#define SIM_WITH_VARIANTS(names)                                                                   \
    .variants = (names), .variant_count = sizeof(names) / sizeof(*(names))

/* fault_kinds.c */
extern const struct sim_kind sim_fault_kinds[SIM_F_KINDS];
uint8_t sim_fault_variant(const struct sim_fault *fault);

#endif
