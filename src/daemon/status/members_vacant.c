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
        absent += !hf_member_can_run(input->state, members[k]);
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

static void describe_votes(const struct hf_status_input *input, const struct hf_assessment *a,
                           struct hf_strbuf *text)
{
    const struct hf_state *state = input->state;
    struct hf_commit_rule rule = hf_rule_for_elections(state, a->leader);
    unsigned listed = 0;
    hf_strbuf_addf(text, "An election needs the former primary on %s (%s)",
                   node_name(state, a->leader), hf_member_state(input, a->leader));
    for (unsigned k = 1; k < a->count; k++) {
        uint16_t i = a->members[k];
        if (!(rule.members >> k & 1) || k == a->lead)
            continue;
        if (!listed)
            hf_strbuf_addf(text, ", or %u of these replicas:", hf_rule_slack(rule) + 1U);
        bool voted =
            (a->evidence.of[k].said & (HF_SAID_DETACHED | HF_SAID_NO_REPLAY)) == HF_SAID_DETACHED;
        const char *cause = voted ? "" : hf_copies_amiss(input, i);
        hf_strbuf_addf(text, "%s %s (%s%s%s)", listed++ ? "," : "", node_name(state, i),
                       voted                        ? "has voted"
                       : a->evidence.of[k].detaches ? "has not stopped replicating yet"
                                                    : hf_member_state(input, i),
                       cause[0] ? ": " : "", cause);
    }
}

static bool explain_election(const struct hf_status_input *input, uint16_t group,
                             struct hf_strbuf *text, struct hf_strbuf *hint)
{
    const struct hf_state *state = input->state;
    const struct hf_assessment a = hf_status_assess(input, group);
    const struct hf_advice advice = hf_advise(&a);
    hf_strbuf_addf(text, "%s has no primary. ", state->spec.instances[group].name);
    if (!a.lead || !hf_rule_for_elections(state, group).members) {
        hf_strbuf_add(text, "No remaining member is known to have every acknowledged commit, so "
                            "none is promoted automatically");
    } else {
        describe_votes(input, &a, text);
        hf_strbuf_add(hint,
                      a.will_elect
                          ? "The member with the newest data is promoted automatically once it has "
                            "replayed its log and a majority of nodes has recorded the change."
                          : "Start or repair the missing members to avoid data loss.");
    }
    if (!advice.waits || a.evidence.unheard) {
        hf_remedy_advise(input, group, hint);
    } else if (advice.instance != HF_INSTANCE_NONE) {
        hf_strbuf_add(hint, " Wait: ");
        hf_remedy_say_progress(input, advice.instance, hint);
        hf_strbuf_add(hint, ".");
    }
    return !a.will_elect;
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
    uint64_t deposed_ms =
        input->state->instances[hf_copy_leader(input->state, group)].copy.since_ms;
    bool slow = now->copy.term && input->wall_ms >= now->takeover.noticed_ms + ELECTION_MS &&
                input->wall_ms >= deposed_ms + ELECTION_MS;
    bool stuck = hf_vacancy_explain(input, group, &text, &hint);
    if (!stuck && !slow)
        return;
    json_t *warning = hf_warning(list, HF_WARNING_NO_PRIMARY, "%s", text.data);
    hf_warning_hint(warning, hint.data);
    const struct hf_assessment a = hf_status_assess(input, group);
    if (!hf_operation_locking(input->state, group))
        (void)hf_remedy_set(input, warning, hf_advise(&a));
    (void)json_object_set_new(warning, "instance", hf_json_instance(&input->state->spec, group));
}
