/* zones.c - queries about the sites of a replicated instance's members. */
#include "core/replication/zones.h"

#include "core/node_set.h"
#include "core/replication/rule.h"
#include "core/state.h"

static int lower(char c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

bool hf_same_site(const char *a, const char *b)
{
    while (*a && lower(*a) == lower(*b)) {
        a++;
        b++;
    }
    return lower(*a) == lower(*b);
}

const char *hf_zones_site(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_spec *member = &state->spec.instances[i];
    return hf_spec_is_member(member) ? state->spec.nodes[hf_member_node(member)].site : "";
}

enum hf_cross_site hf_zones_mode(const struct hf_state *state, uint16_t i)
{
    return (enum hf_cross_site)state->spec.instances[hf_copy_root(state, i)].copies.cross_site;
}

uint8_t hf_zones_remote(const struct hf_state *state, uint16_t primary)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned set = 0;
    if (hf_zones_mode(state, primary) == HF_CROSS_SITE_OFF ||
        !hf_spec_is_member(&state->spec.instances[primary]))
        return 0;
    for (unsigned k = 1, count = hf_copy_members(state, primary, members); k < count; k++) {
        const char *site = hf_zones_site(state, members[k]);
        if (site[0] && !hf_same_site(site, hf_zones_site(state, primary)))
            set |= 1U << k;
    }
    return (uint8_t)set;
}

uint8_t hf_zones_in_rule(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned set = hf_zones_remote(state, hf_copy_leader(state, i));
    for (unsigned k = 1, count = hf_copy_members(state, i, members); k < count; k++) {
        uint8_t stand = state->instances[members[k]].copy.stand;
        if (stand == HF_STAND_OUT || stand == HF_STAND_LEAVING)
            set &= ~(1U << k);
    }
    return (uint8_t)set;
}

int hf_zones_margin(const struct hf_state *state, uint16_t i, uint8_t set)
{
    return (int)hf_count_bits(set) - state->instances[hf_copy_root(state, i)].copy.slack;
}

bool hf_zones_needs(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned awaited = hf_zones_in_rule(state, i) & hf_copy_awaited(state, i);
    (void)hf_copy_members(state, i, members);
    return hf_zones_mode(state, i) == HF_CROSS_SITE_REQUIRED && hf_count_bits(awaited) == 1 &&
           members[__builtin_ctz(awaited)] == i;
}

unsigned hf_zones_wanted(const struct hf_state *state, uint16_t i)
{
    return hf_zones_wanted_of(state, i, UINT8_MAX);
}

unsigned hf_zones_wanted_of(const struct hf_state *state, uint16_t i, uint8_t set)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned remote = set & hf_zones_remote(state, hf_copy_leader(state, i));
    unsigned wanted = hf_copy_wanted(state, i), voters = 0;
    bool stand_in = false;
    for (unsigned k = 1, count = hf_copy_members(state, i, members); k < count; k++) {
        voters += remote >> k & 1 && hf_copy_may_vote(state, members[k]);
        stand_in |= remote >> k & 1 && hf_copy_may_be_awaited(state, members[k]);
    }
    if (!wanted || !stand_in)
        return wanted;
    unsigned places = hf_rule_configured(state, i) + (voters ? voters - 1 : 0);
    return places < wanted ? places : wanted;
}
