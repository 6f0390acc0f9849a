/* other_site.c - reads the figures about the other site (daemon/modules/replica_stats). */
#include "daemon/status/other_site.h"

#include <stdio.h>
#include <string.h>

#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/remedy.h"
#include "daemon/words/json.h"
#include "driver/copy.h"

struct hf_site_text hf_other_site_addresses(const struct hf_state *state, uint16_t instance)
{
    const struct hf_copies_spec *spec =
        &state->spec.instances[hf_copy_root(state, instance)].copies;
    struct hf_site_text ret;
    char more[sizeof(spec->site_more)];
    memcpy(more, spec->site_more, sizeof(more));
    (void)snprintf(ret.text, sizeof(ret.text), "%s", spec->site);
    for (char *rest = more[0] ? more : NULL; rest;) {
        size_t used = strlen(ret.text);
        (void)snprintf(ret.text + used, sizeof(ret.text) - used, ", %s", strsep(&rest, ","));
    }
    return ret;
}

static const json_t *leader_figures(const struct hf_status_input *input, uint16_t instance,
                                    enum hf_copy_role role)
{
    const struct hf_state *state = input->state;
    uint16_t leader = hf_copy_leader(state, instance);
    bool leads = state->spec.instances[hf_copy_root(state, instance)].copies.site[0] &&
                 state->instances[leader].copy.role == role && !hf_copy_is_vacant(state, instance);
    return leads ? hf_copies_now(input, leader) : NULL;
}

const json_t *hf_other_site_follower(const struct hf_status_input *input, uint16_t instance)
{
    return json_array_get(json_object_get(leader_figures(input, instance, HF_COPY_PRIMARY), "of"),
                          HF_SITE_INDEX(hf_copy_is_replicated(input->state, instance)));
}

const json_t *hf_other_site_view(const struct hf_status_input *input, uint16_t instance)
{
    return leader_figures(input, instance, HF_COPY_FOLLOWS);
}

static const json_t *figures_of_follower(const struct hf_status_input *input, uint16_t member)
{
    return input->state->instances[member].copy.role == HF_COPY_FOLLOWS
               ? hf_copies_last(input, member)
               : NULL;
}

/* A member's own "heard_ms" is about its upstream server, which can be the leader. */
struct hf_site_gap hf_other_site_gap(const struct hf_status_input *input, uint16_t member)
{
    uint16_t members[HF_MEMBERS_MAX];
    struct hf_site_gap gap = {0};
    uint64_t end = 0;
    for (unsigned k = 1, count = hf_copy_members(input->state, member, members); k < count; k++) {
        const json_t *figures = figures_of_follower(input, members[k]);
        if (hf_json_uint(figures, "site_seen_ms") <= gap.seen_ms)
            continue;
        gap.seen_ms = hf_json_uint(figures, "site_seen_ms");
        end = hf_json_uint(figures, "site_position");
    }
    const json_t *own = figures_of_follower(input, member);
    uint64_t position = hf_json_uint(own, "position");
    if (input->state->instances[member].stamp.refused)
        return gap;
    gap.after_ms = hf_json_uint(own, "site_heard_ms");
    gap.measured = position && end;
    gap.bytes = gap.measured && end > position ? end - position : 0;
    return gap;
}

static bool is_candidate(const struct hf_status_input *input, uint16_t member)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *one = &state->instances[member];
    const struct hf_copies_spec *role = &state->spec.instances[member].copies;
    return one->copy.role == HF_COPY_FOLLOWS && one->copy.made && !one->stamp.refused &&
           !role->never_promoted && !role->delay_ms && !hf_member_is_excused(state, member) &&
           !hf_gave_up(one) && !hf_remedy_obstacle(input, member);
}

uint16_t hf_other_site_candidate(const struct hf_status_input *input, uint16_t instance)
{
    uint16_t members[HF_MEMBERS_MAX], best = HF_INSTANCE_NONE;
    uint16_t leader = hf_copy_leader(input->state, instance);
    uint64_t most = 0;
    for (unsigned k = 1, count = hf_copy_members(input->state, instance, members); k < count; k++) {
        uint64_t position = hf_json_uint(hf_copies_last(input, members[k]), "position");
        if (is_candidate(input, members[k]) && (best == HF_INSTANCE_NONE || position > most ||
                                                (position == most && members[k] == leader))) {
            best = members[k];
            most = position;
        }
    }
    return best;
}

bool hf_other_site_explain_vacancy(const struct hf_status_input *input, uint16_t group,
                                   struct hf_strbuf *text, struct hf_strbuf *hint)
{
    const struct hf_state *state = input->state;
    const char *name = state->spec.instances[group].name;
    uint16_t members[HF_MEMBERS_MAX];
    bool retained = false, automatic = false;
    hf_strbuf_addf(text, "no member of %s replicates from the other site:", name);
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++) {
        const struct hf_instance_spec *spec = &state->spec.instances[members[k]];
        const struct hf_instance_state *one = &state->instances[members[k]];
        bool kept = one->copy.role == HF_COPY_KEPT;
        hf_strbuf_addf(text, "%s %s (%s)", k > 1 ? "," : "",
                       state->spec.nodes[hf_member_node(spec)].name,
                       kept ? "data retained" : hf_member_state(input, members[k]));
        retained |= kept;
        automatic |= !kept && one->wanted && !spec->copies.delay_ms &&
                     !hf_member_is_excused(state, members[k]) &&
                     (!hf_gave_up(one) || one->reason.code == HF_REASON_WAITS_FOR);
    }
    if (automatic)
        return false;
    if (retained)
        hf_strbuf_addf(hint,
                       "Save any commits that the other site lacks (docs/how-to/retained-data.md). "
                       "To discard them and replicate from that site, run: holdfast recopy %s",
                       name);
    else
        hf_strbuf_addf(hint,
                       "Start or repair a member that has no delay. For details, run: "
                       "holdfast why %s",
                       name);
    return true;
}
