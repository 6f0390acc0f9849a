/* zones.c - reports whether commits reach another site, and how to continue without one. */
#include "daemon/status/zones.h"

#include <stdio.h>

#include "base/strbuf.h"
#include "core/replication/rule.h"
#include "core/replication/zones.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

/* Until its release has completed, a local voter may be the only replica with a commit. */
static bool reaches_other_site(const struct hf_state *state, uint16_t primary)
{
    uint16_t members[HF_MEMBERS_MAX];
    struct hf_commit_rule rule = hf_rule_for_commits(state, primary);
    for (unsigned k = 1, count = hf_copy_members(state, primary, members); k < count; k++)
        rule.members |=
            (uint8_t)((state->instances[members[k]].copy.stand == HF_STAND_RELEASED) << k);
    return !hf_rule_is_met(rule, (uint8_t)~hf_zones_remote(state, primary));
}

json_t *hf_zones_rule_json(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX], primary = hf_copy_leader(state, i);
    enum hf_cross_site mode = hf_zones_mode(state, i);
    if (mode == HF_CROSS_SITE_OFF)
        return json_object();
    json_t *sites = json_object();
    for (unsigned k = 1, count = hf_copy_members(state, i, members); k < count; k++) {
        const char *site = hf_zones_site(state, members[k]);
        (void)json_object_set_new(sites, state->spec.instances[members[k]].name,
                                  site[0] ? json_string(site) : json_null());
    }
    return json_pack("{s:s, s:b, s:o}", "cross_site",
                     mode == HF_CROSS_SITE_REQUIRED ? "required" : "preferred",
                     "reaches_other_site", reaches_other_site(state, primary), "sites", sites);
}

/* The remote members that commits may wait for, whatever their condition. */
static uint8_t remote_candidates(const struct hf_state *state, uint16_t primary)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned set = 0;
    for (unsigned k = 1, count = hf_copy_members(state, primary, members); k < count; k++)
        set |= (unsigned)hf_copy_may_be_awaited(state, members[k]) << k;
    return (uint8_t)set & hf_zones_remote(state, primary);
}

/* Returns the command that the hint names. */
static struct hf_advice advise_one_site(const struct hf_state *state, uint16_t primary,
                                        struct hf_strbuf *hint)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned remote = remote_candidates(state, primary);
    for (unsigned k = 1, count = hf_copy_members(state, primary, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        if (remote >> k & 1 && !one->wanted && one->copy.role == HF_COPY_FOLLOWS &&
            state->nodes[hf_member_node(&state->spec.instances[members[k]])].up) {
            hf_strbuf_addf(hint, "To use another site again, run: holdfast online %s",
                           state->spec.instances[members[k]].name);
            return (struct hf_advice){.verb = HF_VERB_ONLINE, .instance = members[k]};
        }
    }
    unsigned retained = 0;
    for (unsigned k = 1, count = hf_copy_members(state, primary, members); k < count; k++)
        retained |= (unsigned)(state->instances[members[k]].copy.role == HF_COPY_KEPT) << k;
    if (remote && !(remote & ~retained)) {
        hf_strbuf_addf(hint,
                       "The members at the other sites are stopped with their data retained. To "
                       "discard that data and use one again, run: holdfast rebuild %s",
                       state->spec.instances[members[__builtin_ctz(remote)]].name);
        return (struct hf_advice){.verb = HF_VERB_RECOPY,
                                  .instance = members[__builtin_ctz(remote)]};
    }
    if (remote)
        hf_strbuf_addf(hint,
                       "Commits use another site automatically when a replica there has caught "
                       "up. For details, run: holdfast why %s",
                       state->spec.instances[members[__builtin_ctz(remote)]].name);
    else
        hf_strbuf_add(hint, "Add a synchronous member at another site, or set "
                            "replicas.cross_site to off.");
    return (struct hf_advice){0};
}

bool hf_warn_one_site(const struct hf_status_input *input, json_t *list, uint16_t primary)
{
    const struct hf_state *state = input->state;
    struct hf_advice command = {0};
    const char *site = hf_zones_site(state, primary);
    const char *name = state->spec.instances[hf_group_served(state, primary)].name;
    if (hf_zones_mode(state, primary) == HF_CROSS_SITE_OFF ||
        (site[0] && reaches_other_site(state, primary)))
        return false;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    json_t *warning = NULL;
    hf_strbuf_init(&hint);
    if (site[0]) {
        warning = hf_warning(list, HF_WARNING_COMMITS_ONE_SITE,
                             "commits on %s wait for no replica outside site %s: if that site "
                             "fails, there will be no automatic failover and commits can be lost",
                             name, site);
        command = advise_one_site(state, primary, &hint);
    } else {
        warning = hf_warning(list, HF_WARNING_COMMITS_ONE_SITE,
                             "commits on %s might reach only one site, because the primary's node "
                             "has no site label",
                             name);
        hf_strbuf_add(&hint, "Set `site` on that node in cluster.yaml, and run holdfast apply.");
    }
    (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, primary));
    hf_warning_hint(warning, hint.data);
    hf_warning_check(input, warning, command);
    return true;
}

/* A retained member is already offline, and commits would still wait for it. */
void hf_zones_advise_wait(const struct hf_state *state, json_t *warning, uint16_t primary,
                          bool may_stop)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned remote = remote_candidates(state, primary);
    struct hf_strbuf HF_STRBUF_CLEANUP commands;
    bool retained = false;
    unsigned local = 0;
    hf_strbuf_init(&commands);
    for (unsigned k = 1, count = hf_copy_members(state, primary, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        retained |= remote >> k & 1 && one->copy.role == HF_COPY_KEPT;
        local += !(remote >> k & 1) && members[k] != primary && one->phase == HF_ONLINE &&
                 hf_copy_may_be_awaited(state, members[k]);
        if (remote >> k & 1 && one->wanted && may_stop)
            hf_strbuf_addf(
                &commands, "%sholdfast offline %s",
                commands.length ? "; " : ", or run: ", state->spec.instances[members[k]].name);
    }
    char lower[40] = "";
    if (local < state->spec.instances[members[0]].copies.required)
        (void)snprintf(lower, sizeof(lower), " and replicas.required to %u,", local);
    (void)json_object_set_new(
        warning, "hint",
        json_sprintf("Commits continue when a replica at another site has caught up. To continue "
                     "within one site, set replicas.cross_site to preferred%s and apply the file%s",
                     lower, retained || !commands.length ? "." : commands.data));
}
