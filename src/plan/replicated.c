/*
 * replicated.c - where a replicated instance has its primary after a failure.
 *
 * The optimiser places the members, each with the full demand of a primary. The group needs no
 * capacity of its own, and is placed on the node of the member that would be promoted. In a running
 * cluster, the core's assessment names that member. The rules here estimate it for a file, and
 * after the loss of several members.
 */
#include "plan/impl.h"

/* Sets of nodes. */
struct members {
    uint64_t running, synchronized;
    uint64_t wanted;               /* not offline */
    uint64_t asynchronous, manual; /* never awaited; not promoted automatically */
    uint64_t voters;               /* synchronized before the failure */
};

bool hf_plan_needs_place(const struct hf_plan_input *input, unsigned i, uint64_t left)
{
    const struct hf_plan_instance *one = &input->instances[i];
    return one->wanted && (!hf_plan_is_member(input, i) || (one->owners | one->unable) & left);
}

static struct members members_of(const struct hf_plan_input *input, unsigned group,
                                 const int8_t *place)
{
    struct members found = {0};
    for (unsigned i = 0; i < input->n_instances; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        if (i == group || one->group != group + 1)
            continue;
        uint64_t node = one->wanted ? one->owners | one->unable : 0;
        found.wanted |= node;
        found.asynchronous |= one->copy.asynchronous ? node : 0;
        found.manual |= one->copy.manual ? node : 0;
        found.voters |= one->copy.safe && !one->copy.stands ? node : 0;
        if (place[i] < 0 || one->broken)
            continue;
        found.running |= hf_plan_bit((unsigned)place[i]);
        found.synchronized |= one->copy.safe ? hf_plan_bit((unsigned)place[i]) : 0;
    }
    return found;
}

static int8_t most_preferred(const struct hf_plan_instance *group, uint64_t nodes)
{
    for (unsigned p = 0; p < group->n_preferred; p++) {
        if (nodes & hf_plan_bit(group->preferred[p]))
            return (int8_t)group->preferred[p];
    }
    return (int8_t)(nodes ? __builtin_ctzll(nodes) : HF_PLAN_NOWHERE);
}

/* Commits do not wait for a member that an administrator took offline. */
static bool blocks_commits(const struct hf_plan_input *input, const struct hf_plan_instance *group,
                           struct members members)
{
    uint64_t primary = group->now < 0 ? 0 : hf_plan_bit((unsigned)group->now);
    uint64_t counted = ~members.asynchronous | primary;
    uint64_t running = members.running & counted;
    if (group->cross_site == HF_CROSS_SITE_REQUIRED && running) {
        uint64_t elsewhere = ~hf_plan_site_nodes(input, (unsigned)__builtin_ctzll(running));
        if (!(running & elsewhere) && members.wanted & counted & elsewhere)
            return true;
    }
    return group->required && __builtin_popcountll(running) <= group->required &&
           members.wanted & counted & ~members.running;
}

/* Any k replicas might be the only ones that have a commit. With cross_site, at most k - 1 of them
 * are at the primary's site. */
static uint64_t electable(const struct hf_plan_instance *group, struct members members,
                          uint64_t lost_replicas, uint64_t site)
{
    int local = __builtin_popcountll(members.voters & lost_replicas & site);
    int remote = __builtin_popcountll(members.voters & lost_replicas & ~site);
    bool crosses = group->cross_site != HF_CROSS_SITE_OFF && members.voters & ~site;
    if (crosses && local >= group->needed)
        local = group->needed - 1;
    if ((group->quorum && local + remote >= group->quorum) ||
        (group->needed && local >= group->needed))
        return 0;
    return crosses && members.synchronized & ~site ? members.synchronized & ~site
                                                   : members.synchronized;
}

/* A member has no other node to go to, so it stays on a quarantined one. */
static void place_quarantined(const struct hf_plan_input *input, uint64_t lost, int8_t *place)
{
    for (unsigned i = 0; i < input->n_instances; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        if (!hf_plan_is_member(input, i) || !one->wanted || !(one->owners & ~lost))
            continue;
        int n = __builtin_ctzll(one->owners);
        if (input->nodes[n].members_only && !input->nodes[n].in_service)
            place[i] = (int8_t)n;
    }
}

void hf_plan_place_groups(const struct hf_plan_input *input, uint64_t lost, const int8_t *from,
                          int8_t *place)
{
    place_quarantined(input, lost, place);
    for (unsigned i = 0; i < input->n_instances; i++) {
        const struct hf_plan_instance *group = &input->instances[i];
        if (!hf_plan_is_group(input, i) || !group->wanted)
            continue;
        struct members members = members_of(input, i, place);
        int8_t at = (int8_t)(from ? from[i] : group->now);
        uint64_t primary = at < 0 ? 0 : hf_plan_bit((unsigned)at);
        if (blocks_commits(input, group, members))
            place[i] = HF_PLAN_NOWHERE;
        else if (members.running & primary)
            place[i] = at;
        else if (group->assessed && primary && at == group->now &&
                 (lost & members.wanted) == primary)
            place[i] = most_preferred(group, group->successor < 0
                                                 ? 0
                                                 : members.running &
                                                       hf_plan_bit((unsigned)group->successor));
        else if (lost & primary || (primary && !input->nodes[at].up))
            place[i] = most_preferred(group, electable(group, members,
                                                       lost & ~primary & hf_plan_in_service(input),
                                                       hf_plan_site_nodes(input, (unsigned)at)));
        else
            place[i] = most_preferred(group, members.running &
                                                 ~members.manual); /* a start or a switchover */
    }
}

uint64_t hf_plan_switchover_targets(const struct hf_plan_input *input, unsigned group,
                                    const int8_t *place)
{
    struct members members = members_of(input, group, place);
    return members.running & ~members.manual;
}

enum hf_plan_why hf_plan_explain_group(const struct hf_plan_input *input, const int8_t *place,
                                       unsigned group)
{
    struct members members = members_of(input, group, place);
    if (!members.running)
        return HF_PLAN_NO_OWNER;
    return blocks_commits(input, &input->instances[group], members) ? HF_PLAN_FEW_REPLICAS
                                                                    : HF_PLAN_NOT_SYNCHRONIZED;
}

static bool is_synchronized(const struct hf_plan *plan, unsigned group)
{
    struct members members = members_of(plan->input, group, plan->cases[0].place);
    int8_t primary = plan->input->instances[group].now;
    return primary >= 0 && !(members.running & ~members.synchronized & ~members.manual &
                             ~hf_plan_bit((unsigned)primary));
}

bool hf_plan_is_maintenance_risk(const struct hf_plan *plan, const struct hf_plan_case *failure)
{
    if (plan->input->survive || !hf_plan_carried(&plan->cases[0]) || !failure->quorum ||
        failure->crowded)
        return false;
    for (unsigned k = 0; k < failure->n_left_out; k++) {
        const struct hf_plan_left_out *one = &failure->left_out[k];
        if (one->why != HF_PLAN_FEW_REPLICAS || !is_synchronized(plan, one->instance))
            return false;
    }
    return failure->n_left_out > 0;
}

unsigned hf_plan_count_instances(const struct hf_plan_input *input)
{
    unsigned count = 0;
    for (unsigned i = 0; i < input->n_instances; i++)
        count += !hf_plan_is_member(input, i);
    return count;
}
