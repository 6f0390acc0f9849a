/*
 * votes.c - whether the quorum outlives the next node: without it nothing is served, however many
 * nodes could run it.
 */
#include "daemon/status/warning.h"

bool hf_status_last_vote(const struct hf_status_input *input)
{
    const struct hf_core_view *view = &input->view;
    return view->condition == HF_CORE_MEMBER && view->votes &&
           view->votes <= view->expected / 2 + 1;
}

void hf_warn_votes(const struct hf_status_input *input, json_t *list)
{
    const struct hf_core_view *view = &input->view;
    uint64_t nodes = hf_spec_nodes(&input->state->spec);
    int here = __builtin_popcountll(view->members & nodes);
    uint32_t needed = view->expected / 2 + 1;
    if (here < 2 || !hf_status_last_vote(input))
        return;
    json_t *warning = hf_warning(list, HF_WARNING_LAST_VOTE,
                                 "one more node failure would stop all instances: %u of %u votes "
                                 "are present, and quorum requires %u",
                                 view->votes, view->expected, needed);
    hf_warning_hint(
        warning,
        view->members == nodes && view->votes == view->expected
            ? "Add a node or a witness (`witness` in cluster.yaml; a small shared disk is enough)."
            : "Bring back the missing node or witness. To remove a permanently lost node, run: "
              "holdfast node remove NAME");
}
