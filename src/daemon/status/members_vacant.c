/* members_vacant.c - explains why a replicated instance has no primary. The rules themselves are in
 * core/replication/election.c. */
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

#define ELECTION_MS 3000U /* a normal election is over by then */

static const char *node_name(const struct hf_state *state, uint16_t member)
{
    return state->spec.nodes[hf_member_node(&state->spec.instances[member])].name;
}

static bool cannot_run(const struct hf_state *state, uint16_t member)
{
    const struct hf_instance_state *now = &state->instances[member];
    return !now->wanted || hf_gave_up(now) ||
           !state->nodes[hf_member_node(&state->spec.instances[member])].up;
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
        absent += cannot_run(input->state, members[k]);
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
    if (found[HF_HOLDS_PRIMARY] || found[HF_HOLDS_REPLICA])
        hf_strbuf_addf(hint, " To choose the primary yourself, run: holdfast promote %s NODE",
                       spec->name);
    return true;
}

static bool explain_election(const struct hf_status_input *input, uint16_t group,
                             struct hf_strbuf *text, struct hf_strbuf *hint)
{
    const struct hf_state *state = input->state;
    const char *name = state->spec.instances[group].name;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned synchronized = 0, available = 0;
    hf_strbuf_addf(text, "%s has no primary. Members with every acknowledged commit: ", name);
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++) {
        if (state->instances[members[k]].copy.stand != HF_STAND_SAFE)
            continue;
        available += !cannot_run(state, members[k]);
        hf_strbuf_addf(text, "%s%s (%s)", synchronized++ ? ", " : "", node_name(state, members[k]),
                       hf_member_state(input, members[k]));
    }
    hf_strbuf_add(text, synchronized ? "" : "none known");
    if (available) {
        hf_strbuf_add(hint, "The member with the newest data is promoted automatically once it has "
                            "replayed its log and a majority of nodes has recorded the change.");
        return false;
    }
    hf_strbuf_addf(
        hint,
        "%sTo see what promoting a member might lose, run: holdfast promote %s NODE --dry-run",
        synchronized ? "Start or repair one of these members to avoid data loss. " : "", name);
    return true;
}

bool hf_vacancy_explain(const struct hf_status_input *input, uint16_t group, struct hf_strbuf *text,
                        struct hf_strbuf *hint)
{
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
    if (!hf_copy_is_vacant(input->state, group) || !hf_group_wanted(input->state, group))
        return;
    bool slow = now->copy.term && input->wall_ms >= now->takeover.noticed_ms + ELECTION_MS;
    if (!hf_vacancy_explain(input, group, &text, &hint) && !slow)
        return;
    json_t *warning = hf_warning(list, HF_WARNING_NO_PRIMARY, "%s", text.data);
    hf_warning_hint(warning, hint.data);
    (void)json_object_set_new(warning, "instance", hf_json_instance(&input->state->spec, group));
}
