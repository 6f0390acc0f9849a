/* fault_kinds.c - the names of the common faults and of their variants in saved cases. */
#include "world.h"

static const char *const commands[] = {
    [SIM_ASK_MOVE] = "move",   [SIM_ASK_ONLINE] = "online", [SIM_ASK_OFFLINE] = "offline",
    [SIM_ASK_DRAIN] = "drain", [SIM_ASK_RESUME] = "resume",
};
static const char *const start_failures[SIM_BROKEN_KINDS] = {
    [SIM_BROKEN_START] = "exits",
    [SIM_BROKEN_STUCK] = "recovery-hangs",
    [SIM_BROKEN_CORRUPT] = "corrupt-file-system",
    [SIM_BROKEN_WRONG] = "wrong-file-system",
    [SIM_BROKEN_RESERVE] = "no-reservations",
};
static const char *const health_failures[SIM_SICK_KINDS] = {
    [SIM_SICK_SILENT] = "silent",
    [SIM_SICK_SLOW] = "busy",
    [SIM_SICK_EXHAUSTED] = "no-connections",
    [SIM_SICK_CHECK] = "check-fails",
    [SIM_SICK_FULL] = "disk-full",
    [SIM_SICK_READ_ONLY] = "read-only",
    [SIM_SICK_HANGS] = "write-hangs",
};
static const char *const fence_failures[] = {
    [SIM_SWITCH_FAILS] = "fails",
    [SIM_SWITCH_LATE] = "answers-late",
    [SIM_SWITCH_LIES] = "false-success",
    [SIM_SWITCH_MIXED] = "mixed",
};
static const char *const inspection_failures[SIM_BLIND_KINDS] = {
    [SIM_BLIND_MUTE] = "hangs",
    [SIM_BLIND_DISKS] = "disks-hang",
    [SIM_BLIND_FAILS] = "fails",
    [SIM_BLIND_NUMB] = "stops-hang-too",
};

const struct sim_kind sim_fault_kinds[SIM_F_KINDS] = {
    [SIM_F_POWER] = {.name = "power-off"},
    [SIM_F_FREEZE] = {.name = "freeze"},
    [SIM_F_DAEMON] = {.name = "kill-daemon"},
    [SIM_F_COROSYNC] = {.name = "kill-corosync"},
    [SIM_F_PARTITION] = {.name = "partition"},
    [SIM_F_LINK] = {.name = "one-way-link"},
    [SIM_F_FLAP] = {.name = "flapping-link"},
    [SIM_F_DISK] = {.name = "lose-disk-paths"},
    [SIM_F_ENGINE] = {.name = "kill-engine"},
    [SIM_F_BROKEN] = {.name = "start-fails", SIM_WITH_VARIANTS(start_failures)},
    [SIM_F_MOOD] = {.name = "unreliable-drivers"},
    [SIM_F_CLOCK] = {.name = "wall-clock-jump"},
    [SIM_F_COMMAND] = {.name = "command", SIM_WITH_VARIANTS(commands)},
    [SIM_F_APPLY] = {.name = "apply"},
    [SIM_F_BLACKOUT] = {.name = "power-off-all"},
    [SIM_F_RING] = {.name = "new-ring"},
    [SIM_F_JOIN] = {.name = "join"},
    [SIM_F_FOREIGN] = {.name = "foreign-reservation"},
    [SIM_F_MONO] = {.name = "monotonic-clock-jump"},
    [SIM_F_UPGRADE] = {.name = "upgrade-node"},
    [SIM_F_DOWNGRADE] = {.name = "downgrade-node"},
    [SIM_F_SICK] = {.name = "unhealthy", SIM_WITH_VARIANTS(health_failures)},
    [SIM_F_NETWORK] = {.name = "lose-public-network"},
    [SIM_F_COMPANION] = {.name = "companion-fails"},
    [SIM_F_SWITCH] = {.name = "fence-device", SIM_WITH_VARIANTS(fence_failures)},
    [SIM_F_REMOVE] = {.name = "remove-node"},
    [SIM_F_BLIND] = {.name = "inspection", SIM_WITH_VARIANTS(inspection_failures)},
    [SIM_F_SLOW] = {.name = "slow-node"},
    [SIM_F_DETOUR] = {.name = "lose-one-disk-path"},
    [SIM_F_CHANGED] = {.name = "change-watchdog"},
    [SIM_F_CROSSED] = {.name = "crossed-outlets"},
};

uint8_t sim_fault_variant(const struct sim_fault *fault)
{
    static const uint8_t drawn[] = {SIM_ASK_MOVE,  SIM_ASK_MOVE,   SIM_ASK_ONLINE, SIM_ASK_OFFLINE,
                                    SIM_ASK_DRAIN, SIM_ASK_RESUME, SIM_ASK_MOVE,   SIM_ASK_ONLINE};
    if (fault->variant || fault->kind >= SIM_F_KINDS || !sim_fault_kinds[fault->kind].variants)
        return fault->variant;
    if (fault->kind == SIM_F_COMMAND)
        return drawn[fault->a % sizeof(drawn)];
    uint64_t bits = fault->b >> (fault->kind == SIM_F_BLIND ? 16 : 8);
    return (uint8_t)(1 + bits % (sim_fault_kinds[fault->kind].variant_count - 1));
}
