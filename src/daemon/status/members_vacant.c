/* members_vacant.c - explains why a replicated instance has no primary. The rules themselves are in
 * core/replication/election.c. */
#include "base/json.h"
#include "core/replication/rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/other_site.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

#define ELECTION_MS 3000U /* a normal election is over by then */
#define OVERDUE_MS 20000U /* so is one that waits for nodes to boot */

static const char *node_name(const struct hf_state *state, uint16_t member)
{
    return state->spec.nodes[hf_member_node(&state->spec.instances[member])].name;
}

static void describe_directory(const struct hf_status_input *input, uint16_t member,
                               struct hf_strbuf *text)
{
    static const char *const words[] = {[HF_HOLDS_UNKNOWN] = "not inspected",
                                        [HF_HOLDS_NOTHING] = "empty",
                                        [HF_HOLDS_PRIMARY] = "a primary's database",
                                        [HF_HOLDS_REPLICA] = "a replica's database",
                                        [HF_HOLDS_OTHER] = "not usable"};
    enum hf_holds holds = hf_member_holds(input, member);
    hf_strbuf_addf(text, "%s: %s", node_name(input->state, member), words[holds]);
    if (holds == HF_HOLDS_OTHER && hf_copies_start_text(input, member)[0])
        hf_strbuf_addf(text, " (%s)", hf_copies_start_text(input, member));
    else if (holds == HF_HOLDS_UNKNOWN)
        hf_strbuf_addf(text, " (%s)", hf_member_state(input, member));
}

static bool explain_adoption(const struct hf_status_input *input, uint16_t group,
                             struct hf_strbuf *text, struct hf_strbuf *hint)
{
    const struct hf_instance_spec *spec = &input->state->spec.instances[group];
    uint16_t members[HF_MEMBERS_MAX];
    unsigned found[HF_HOLDS_OTHER + 1] = {0}, absent = 0;
    hf_strbuf_addf(text, "%s has no primary yet. Contents of %s on ", spec->name,
                   spec->engine.data);
    for (unsigned k = 1, count = hf_copy_members(input->state, group, members); k < count; k++) {
        found[hf_member_holds(input, members[k])]++;
        absent += !hf_remedy_can_run(input->state, members[k]);
        hf_strbuf_add(text, k > 1 ? "; " : "");
        describe_directory(input, members[k], text);
    }
    if (found[HF_HOLDS_OTHER])
        hf_strbuf_add(
            hint,
            "Check that engine.data is the data directory itself, that the database user owns it, "
            "and that no server is running in it. Holdfast then continues automatically. If you "
            "empty the directory on all nodes, Holdfast creates a new database.");
    else if (absent)
        hf_strbuf_add(hint,
                      "Bring every member online, because any of them might have the database.");
    else if (found[HF_HOLDS_PRIMARY] > 1)
        hf_strbuf_add(
            hint, "Several nodes have a database, and Holdfast does not guess which one you need.");
    else if (!found[HF_HOLDS_UNKNOWN] && !found[HF_HOLDS_PRIMARY] && found[HF_HOLDS_REPLICA])
        hf_strbuf_add(hint, "Only replicas were found, and they might lack the latest commits.");
    else
        return false;
    if (found[HF_HOLDS_REPLICA] && spec->copies.site[0])
        hf_strbuf_add(hint, " If the other site has the primary, remove the instance, and add it "
                            "again with replicas.follows_site.");
    if (found[HF_HOLDS_PRIMARY] || found[HF_HOLDS_REPLICA])
        hf_strbuf_addf(hint, " To choose the primary yourself, run: holdfast promote %s NODE",
                       spec->name);
    return true;
}

static bool is_overdue(const struct hf_status_input *input, uint16_t group)
{
    return input->wall_ms >= input->state->instances[group].takeover.noticed_ms + OVERDUE_MS;
}

/* Returns whether the members that can run are enough for an election. */
static bool describe_votes(const struct hf_status_input *input, uint16_t group,
                           struct hf_strbuf *text)
{
    const struct hf_state *state = input->state;
    struct hf_commit_rule rule = hf_rule_for_elections(state, group);
    uint16_t members[HF_MEMBERS_MAX];
    unsigned count = hf_copy_members(state, group, members), available = 0, listed = 0;
    unsigned former = state->instances[group].copy.lead;
    hf_strbuf_addf(text, "An election needs the former primary on %s (%s)",
                   node_name(state, members[former]), hf_member_state(input, members[former]));
    for (unsigned k = 1; k < count; k++) {
        if (!(rule.members >> k & 1))
            continue;
        uint64_t said = hf_json_uint(hf_copies_now(input, members[k]), "said");
        bool voted = said & HF_SAID_DETACHED && !(said & HF_SAID_NO_REPLAY);
        available |=
            (unsigned)(hf_remedy_can_run(state, members[k]) && !(said & HF_SAID_NO_REPLAY) &&
                       !hf_remedy_obstacle(input, members[k]))
            << k;
        if (k == former)
            continue;
        if (!listed)
            hf_strbuf_addf(text, ", or %u of these replicas:", hf_rule_slack(rule) + 1U);
        const char *cause = voted ? "" : hf_copies_amiss(input, members[k]);
        hf_strbuf_addf(text, "%s %s (%s%s%s)", listed++ ? "," : "", node_name(state, members[k]),
                       hf_member_state(input, members[k]), cause[0] ? ": " : "", cause);
    }
    return available >> former & 1 || hf_rule_is_covered(rule, (uint8_t)available);
}

static bool explain_election(const struct hf_status_input *input, uint16_t group,
                             struct hf_strbuf *text, struct hf_strbuf *hint)
{
    const struct hf_state *state = input->state;
    bool automatic = false;
    hf_strbuf_addf(text, "%s has no primary. ", state->spec.instances[group].name);
    if (!state->instances[group].copy.lead || !hf_rule_for_elections(state, group).members) {
        hf_strbuf_add(text, "No remaining member is known to have every acknowledged commit, so "
                            "none is promoted automatically");
    } else if (describe_votes(input, group, text)) {
        automatic = true;
        hf_strbuf_add(hint, "The member with the newest data is promoted automatically once it has "
                            "replayed its log and a majority of nodes has recorded the change.");
    } else {
        hf_strbuf_add(hint, "Start or repair the missing members to avoid data loss.");
    }
    if (!automatic || is_overdue(input, group))
        hf_remedy_advise(input, group, hint);
    return !automatic;
}

/* Such a group is offline although no administrator took it offline. */
static bool has_only_retained(const struct hf_state *state, uint16_t group)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++) {
        if (state->instances[members[k]].copy.role != HF_COPY_KEPT)
            return false;
    }
    return true;
}

bool hf_vacancy_explain(const struct hf_status_input *input, uint16_t group, struct hf_strbuf *text,
                        struct hf_strbuf *hint)
{
    if (hf_copy_is_standby(input->state, group))
        return hf_other_site_explain_vacancy(input, group, text, hint);
    return input->state->instances[group].copy.term ? explain_election(input, group, text, hint)
                                                    : explain_adoption(input, group, text, hint);
}

void hf_warn_vacancy(const struct hf_status_input *input, json_t *list, uint16_t group)
{
    const struct hf_instance_state *now = &input->state->instances[group];
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&text);
    hf_strbuf_init(&hint);
    if (!hf_copy_is_vacant(input->state, group) ||
        !(hf_group_wanted(input->state, group) || has_only_retained(input->state, group)))
        return;
    bool slow = now->copy.term && input->wall_ms >= now->takeover.noticed_ms + ELECTION_MS;
    bool stuck = hf_vacancy_explain(input, group, &text, &hint);
    if (!stuck && !slow)
        return;
    json_t *warning = hf_warning(list, HF_WARNING_NO_PRIMARY, "%s", text.data);
    hf_warning_hint(warning, hint.data);
    if (now->copy.term && (stuck || is_overdue(input, group)))
        hf_remedy_attach(input, group, warning);
    (void)json_object_set_new(warning, "instance", hf_json_instance(&input->state->spec, group));
}
