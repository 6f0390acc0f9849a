/* verdict.c - whether the loss of any one node is carried now, as `holdfast plan` works it out. */
#include <stdlib.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/alert/alert.h"
#include "cli/exits.h"
#include "cli/plan/source.h"
#include "cli/plan/words.h"

static void judge(const struct hf_plan *plan, struct hf_error *said)
{
    struct hf_plan_verdict verdict;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_plan_judge(plan, &verdict);
    if (!verdict.normal || verdict.carried[HF_PLAN_NODE] < verdict.total[HF_PLAN_NODE])
        hf_plan_say_verdict(plan, &verdict, &text);
    hf_error_set(said, "%s", text.data);
}

bool hf_alert_verdict(const json_t *order, struct hf_error *said)
{
    const struct hf_plan_options options = {.no_pairs = true};
    struct hf_plan_input *input = malloc(sizeof(*input));
    struct hf_plan *plan = NULL;
    (void)!nice(10);
    if (hf_json_text(order, "socket")[0])
        (void)setenv("HOLDFAST_SOCKET", hf_json_text(order, "socket"), 1);
    bool known = input && hf_plan_from_cluster(input) == HF_EXIT_OK &&
                 hf_plan_make(input, &options, &plan) == 0;
    if (known)
        judge(plan, said);
    else
        hf_error_set(said, "cannot determine whether the cluster tolerates another node failure");
    hf_plan_free(plan);
    free(input);
    return known;
}
