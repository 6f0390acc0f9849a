/*
 * primaries.c - placement rules that name an instance with replicas, as core/placement.h has them.
 *
 * The optimiser has no row for a replicated instance. Its primary is therefore chosen beforehand,
 * and limits the possible owners of the other instances. That choice ignores capacity, so a plan
 * can miss a switchover that would make room, but never counts on one that cannot happen.
 */
#include "plan/impl.h"

struct prediction {
    const struct hf_plan_input *input;
    uint64_t left; /* nodes in service */
    int8_t *place; /* of the replicated instances and their members */
    const int8_t *from;
};

static uint64_t bit_of(int8_t node)
{
    return node < 0 ? 0 : hf_plan_bit((unsigned)node);
}

static bool are_together(const struct hf_plan_input *input, unsigned a, unsigned b)
{
    return input->instances[a].together &&
           input->instances[a].together == input->instances[b].together;
}

bool hf_plan_has_primary_rules(const struct hf_plan_input *input)
{
    for (unsigned i = 0; i < input->n_instances; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        if (hf_plan_is_group(input, i) && (one->together || one->n_apart))
            return true;
        for (unsigned k = 0; k < one->n_apart; k++) {
            if (hf_plan_is_group(input, one->apart[k]))
                return true;
        }
    }
    return false;
}

uint64_t hf_plan_owners_beside(const struct hf_plan_input *input, const int8_t *primary, unsigned i)
{
    uint64_t owners = input->instances[i].owners;
    for (unsigned g = 0; !input->instances[i].group && g < input->n_instances; g++) {
        if (!hf_plan_is_group(input, g) || primary[g] < 0)
            continue;
        if (are_together(input, i, g))
            owners &= bit_of(primary[g]);
        else if (hf_plan_is_apart(input, i, g))
            owners &= ~bit_of(primary[g]);
    }
    return owners;
}

static uint64_t usable(const struct prediction *p, unsigned i)
{
    if (hf_plan_is_group(p->input, i))
        return p->place[i] < 0
                   ? 0
                   : hf_plan_switchover_targets(p->input, i, p->place) | bit_of(p->place[i]);
    return p->input->instances[i].wanted ? p->input->instances[i].owners & p->left : 0;
}

/* The nodes that the rivals of i occupy as primaries, or need because they have no other. */
static uint64_t taken_by_rivals(const struct prediction *p, unsigned i)
{
    uint64_t taken = 0;
    for (unsigned j = 0; j < p->input->n_instances; j++) {
        if (!hf_plan_is_apart(p->input, i, j))
            continue;
        uint64_t nodes = hf_plan_is_group(p->input, j) ? bit_of(p->place[j]) : usable(p, j);
        taken |= nodes & (nodes - 1) ? 0 : nodes;
    }
    return taken;
}

static int8_t node_before(const struct prediction *p, unsigned i)
{
    return (int8_t)(p->from ? p->from[i] : p->input->instances[i].now);
}

/* A new primary avoids these nodes if it can. Otherwise the rival moves. */
static uint64_t held_by_rivals(const struct prediction *p, unsigned i)
{
    uint64_t held = 0;
    for (unsigned j = 0; j < p->input->n_instances; j++) {
        if (!hf_plan_is_group(p->input, j) && hf_plan_is_apart(p->input, i, j))
            held |= bit_of(node_before(p, j));
    }
    return held;
}

static int8_t choose(const struct hf_plan_instance *group, uint64_t nodes)
{
    for (unsigned k = 0; k < group->n_preferred; k++) {
        if (nodes & hf_plan_bit(group->preferred[k]))
            return (int8_t)group->preferred[k];
    }
    return (int8_t)__builtin_ctzll(nodes);
}

/* Takes the primaries that are kept together with g to a node that meets all their rules. */
static void gather(const struct prediction *p, unsigned g)
{
    const struct hf_plan_input *input = p->input;
    uint64_t nodes = usable(p, g), occupied = 0, contested = 0;
    for (unsigned j = 0; j < input->n_instances; j++) {
        if ((j != g && !are_together(input, g, j)) || !usable(p, j))
            continue;
        nodes &= usable(p, j) & ~taken_by_rivals(p, j);
        occupied |= bit_of(node_before(p, j));
        contested |= held_by_rivals(p, j);
    }
    if (!nodes)
        return;
    if (p->place[g] != node_before(p, g) && nodes & ~contested)
        nodes &= ~contested;
    nodes = nodes & occupied ? nodes & occupied : nodes;
    int8_t node =
        (int8_t)(nodes & bit_of(p->place[g]) ? p->place[g] : choose(&input->instances[g], nodes));
    for (unsigned j = 0; j < input->n_instances; j++) {
        if (hf_plan_is_group(input, j) && p->place[j] >= 0 && (j == g || are_together(input, g, j)))
            p->place[j] = node;
    }
}

void hf_plan_predict_primaries(const struct hf_plan_input *input, uint64_t lost, const int8_t *from,
                               int8_t *primary)
{
    struct prediction p = {input, hf_plan_in_service(input) & ~lost, primary, from};
    for (unsigned i = 0; i < input->n_instances; i++) {
        uint64_t node = hf_plan_is_member(input, i) ? usable(&p, i) : 0;
        primary[i] = (int8_t)(node ? __builtin_ctzll(node) : HF_PLAN_NOWHERE);
    }
    hf_plan_place_groups(input, lost, from, primary);
    /* Those that change anyway come first, so that a surviving primary stays if it can. */
    for (unsigned stays = 0; stays < 2; stays++) {
        for (unsigned g = 0; g < input->n_instances; g++) {
            if (hf_plan_is_group(input, g) && primary[g] >= 0 &&
                (primary[g] == node_before(&p, g)) == stays)
                gather(&p, g);
        }
    }
    for (unsigned i = 0; i < input->n_instances; i++) {
        if (!hf_plan_is_group(input, i))
            primary[i] = HF_PLAN_NOWHERE;
    }
}

void hf_plan_pass_rules(struct hf_plan_input *input, unsigned root, unsigned leader)
{
    struct hf_plan_instance *old = &input->instances[root], *now = &input->instances[leader];
    uint16_t own = now->together;
    uint8_t kept = 0;
    for (unsigned j = 0; j < input->n_instances; j++) {
        struct hf_plan_instance *other = &input->instances[j];
        for (unsigned k = 0; other->copy.family != old->copy.family && k < other->n_apart; k++)
            other->apart[k] = other->apart[k] == root ? (uint16_t)leader : other->apart[k];
        if (old->together && (j == leader || (own && other->together == own)))
            other->together = old->together;
    }
    for (unsigned k = 0; k < old->n_apart; k++) {
        if (input->instances[old->apart[k]].copy.family == old->copy.family)
            old->apart[kept++] = old->apart[k];
        else if (now->n_apart < HF_RELATIONS_MAX)
            now->apart[now->n_apart++] = old->apart[k];
    }
    old->n_apart = kept;
    old->together = 0;
}
