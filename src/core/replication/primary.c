/* primary.c - the table for a primary whose node may be isolated. */
#include "core/replication/primary.h"

/* An election detaches one of the replicas that meet the rule, so their links exclude it. */
enum hf_primary_verdict hf_primary_judge(const struct hf_primary_case *primary)
{
    if (primary->in_cluster)
        return HF_PRIMARY_SERVES;
    if (hf_rule_is_met(primary->rule, primary->linked))
        return primary->has_rival ? HF_PRIMARY_STOPS : HF_PRIMARY_SERVES;
    if (!primary->enforces_rule)
        return HF_PRIMARY_STOPS;
    return primary->kill_commits ? HF_PRIMARY_SUSPENDED : HF_PRIMARY_WAITS;
}
