/*
 * witness.c - the witness disk as the core sees it: whether there is one, what its vote is good
 * for, and how long this node lets the other side go first when both try to get it.
 */
#include "base/planted.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/request.h"
#include "core/witness_state.h"

#define ALWAYS_MS 600u /* both live: time to learn what is wrong here */
#define IDLE_MS 300u   /* runs nothing, or nothing that is well */
#define TIE_MS 150u    /* not the first of the nodes: two that are alike do not try at once */
/*
 * Each is half a second above the one below it, tie included: that far apart two nodes may notice
 * that they lost each other. All together stay below the least quorum_loss_stop, 3 s.
 */
#define SILENT_MS 700u   /* nobody answers it: perhaps because all others are cut off */
#define NETWORK_MS 1400u /* no link: clients cannot reach this node */

/* A second node was let in: its vote brings the witness's along, which is tried before that. Who
 * was removed leaves the disk to them. */
static bool second_comes(const struct hf_core *core)
{
    uint64_t nodes = hf_spec_nodes(&core->state.spec);
    return hf_count_bits(hf_state_voters(&core->state)) == 1 && hf_count_bits(nodes) > 1 &&
           nodes & hf_bit(core->config.node);
}

bool hf_core_second_waits(const struct hf_core *core)
{
    return core->state.spec.cluster.witness_disk[0] && second_comes(core) &&
           !hf_witness_has_all(core) && !HF_PLANTED(SECOND_UNTRIED);
}

const char *hf_core_witness_disk(const struct hf_core *core)
{
    bool counts = core->state.spec.cluster.witness_disk[0] &&
                  (hf_state_has_witness_disk(&core->state) || hf_witness_outlives_pair(core) ||
                   second_comes(core));
    return counts ? core->state.spec.cluster.witness_disk : NULL;
}

/* Alone, it would have to ask a witness that its corosync does not know yet. Or the others have let
 * it in and count on its vote, and by its own list it has none: only its new list brings quorum. */
bool hf_core_list_outdated(const struct hf_core *core)
{
    uint64_t voters = hf_state_voters(&core->state);
    bool alone = hf_in_quorate_ring(core) && core->quorum.expected == 1;
    bool let_in = core->sync == HF_SYNC_REGIME && core->synced_self && !core->quorum.quorate &&
                  core->state.members & hf_bit(core->config.node) &&
                  hf_nodes_holding(core, core->vote_index) == hf_count_bits(voters);
    return let_in || (hf_state_has_witness(&core->state) && alone && hf_witness_unread(core));
}

bool hf_core_witness_helps(const struct hf_core *core, uint64_t members)
{
    uint64_t voters = hf_state_voters(&core->state);
    return 2 * (hf_count_bits(members & voters) + 1) > hf_count_bits(voters) + 1;
}

bool hf_core_witness_decides(const struct hf_core *core, uint64_t members)
{
    uint64_t voters = hf_state_voters(&core->state);
    bool alone = 2 * hf_count_bits(members & voters) > hf_count_bits(voters) + 1;
    return !alone && hf_core_witness_helps(core, members);
}

static bool serves_well(const struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_local *local = &core->local[i];
        if (local->phase == HF_ONLINE && !local->engine_sick.status && !local->disk_sick.status)
            return true;
    }
    return false;
}

enum hf_network hf_core_network(const struct hf_core *core)
{
    return (enum hf_network)core->network_own;
}

uint32_t hf_core_witness_delay_ms(const struct hf_core *core)
{
    uint64_t before = hf_state_voters(&core->state) & (hf_bit(core->config.node) - 1);
    uint32_t network_ms = core->network_own == HF_NETWORK_GONE     ? NETWORK_MS
                          : core->network_own == HF_NETWORK_SILENT ? SILENT_MS
                                                                   : 0;
    return ALWAYS_MS + (serves_well(core) ? 0 : IDLE_MS) + network_ms + (before ? TIE_MS : 0);
}
