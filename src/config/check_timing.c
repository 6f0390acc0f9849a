#include <string.h>

#include "config/check.h"

static bool has_watchdog_level(const struct hf_cluster_spec *cluster)
{
    for (unsigned i = 0; i < cluster->fencing_count; i++)
        if (cluster->fencing[i] == HF_FENCING_WATCHDOG)
            return true;
    return false;
}

/* corosync asks the others for 50 ms before it counts who answered, and refuses less. */
#define CONSENSUS_MS_MIN 100u

/* A heartbeat is an access to the disk, and its silence is one of three of them. */
#define HEARTBEAT_MS_MIN 20u

/* An owner hears from its disk twice a second: less would be silence while all is well. */
#define DISK_SILENCE_MS_MIN 1000u

/* Two nodes that lost each other: one lets the other go first for up to 2.5 s (core/witness.c). A
 * host gives the vote of a dead node away after up to 2 s (group/corosync_conf.h). */
#define QUORUM_LOSS_STOP_MS_MIN 3000u

void hf_check_timings(struct hf_reader *r)
{
    const struct hf_cluster_spec *cluster = &r->spec->cluster;
    const struct hf_yaml *timings = hf_check_at(r->root, "timings");
    const struct hf_yaml *at = hf_check_at(timings, "watchdog");
    hf_reader_enter(r, "", "");
    if (cluster->consensus_ms && cluster->consensus_ms < CONSENSUS_MS_MIN)
        hf_fault(r, hf_check_at(timings, "consensus"),
                 "timings.consensus is too short for an answer.\n"
                 "  Give it 100ms or more, or leave it out for 1.2 times the token.");
    if (cluster->heartbeat_ms && cluster->heartbeat_ms < HEARTBEAT_MS_MIN)
        hf_fault(r, hf_check_at(timings, "heartbeat"),
                 "timings.heartbeat is shorter than a disk can be relied on to answer.\n"
                 "  Give it 20ms or more, or 0s for none.");
    if (cluster->disk_silence_ms && cluster->disk_silence_ms < DISK_SILENCE_MS_MIN)
        hf_fault(r, hf_check_at(timings, "disk_silence"),
                 "timings.disk_silence is too short to tell a lost path from a busy disk.\n"
                 "  Give it 1s or more, or 0s to wait until commands fail.");
    if ((cluster->witness_disk[0] || cluster->witness_host[0]) &&
        cluster->quorum_loss_stop_ms < QUORUM_LOSS_STOP_MS_MIN)
        hf_fault(
            r, hf_check_at(timings, "quorum_loss_stop"),
            "timings.quorum_loss_stop is too short for a cluster with a witness.\n"
            "  The node that gets its vote may need 3 s for it, and would stop everything before: "
            "give it 3s or more.");
    if (cluster->watchdog_ms == 0 && has_watchdog_level(cluster))
        hf_fault(r, at,
                 "timings.watchdog is 0s, but fencing counts on the watchdog.\n"
                 "  Give it a time, or write `fencing:` without watchdog.");
    if (cluster->watchdog_ms == 0)
        return;
    if (cluster->watchdog_ms <= cluster->daemon_grace_ms)
        hf_fault(r, at,
                 "timings.watchdog must be longer than timings.daemon_grace.\n"
                 "  A restart of the daemon would reset its node: raise the one or lower "
                 "the other.");
    if (cluster->watchdog_ms <= cluster->quorum_loss_stop_ms)
        hf_fault(r, at,
                 "timings.watchdog must be longer than timings.quorum_loss_stop.\n"
                 "  A node must be able to stop cleanly before it is reset: raise the one or "
                 "lower the other.");
}
