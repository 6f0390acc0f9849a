#include "cli/plan/admit_words.h"

#include <string.h>

#include "cli/plan/source.h"
#include "cli/plan/words.h"

#define LOSSES_TOLD 5u
#define INSTANCES_TOLD 4u
#define NAMES_BYTES 90u

void hf_admit_say_action(const struct hf_admit_action *action, struct hf_strbuf *out)
{
    hf_strbuf_add(out, action->verb);
    for (int k = 0; k < action->options->argument_count; k++)
        hf_strbuf_addf(out, " %s", action->options->arguments[k]);
    if (action->options->instance) /* databases set */
        hf_strbuf_addf(out, " --instance %s", action->options->instance);
    if (action->options->from)
        hf_strbuf_addf(out, " --from %s", action->options->from);
}

/* "bam needs 24 GiB memory; db3, which comes closest, has 11.2 GiB left for it" */
static void say_left_out(const struct hf_plan *plan, const struct hf_plan_left_out *out_of,
                         struct hf_strbuf *out)
{
    int64_t left = out_of->need - out_of->short_by;
    hf_strbuf_addf(out, "    %s", plan->input->instances[out_of->instance].name);
    if (out_of->why != HF_PLAN_NO_ROOM && out_of->why != HF_PLAN_TOO_BIG) {
        hf_strbuf_add(out, ": ");
        hf_plan_say_why(plan, out_of, out);
    } else {
        hf_strbuf_add(out, " needs ");
        hf_plan_say_amount(out_of->resource, out_of->need, out);
        hf_strbuf_addf(out, " %s; the closest fit, %s, has ", hf_plan_resource(out_of->resource),
                       plan->input->nodes[out_of->node].name);
        hf_plan_say_amount(out_of->resource, left > 0 ? left : 0, out);
        hf_strbuf_add(out, out_of->why == HF_PLAN_TOO_BIG ? " even with no other instances"
                                                          : " available");
    }
    hf_strbuf_add(out, "\n");
}

static void say_consequence(const struct hf_plan *plan, const struct hf_plan_case *c,
                            struct hf_strbuf *out)
{
    if (!c->quorum || !hf_plan_left(plan->input, c)) {
        hf_plan_say_no_quorum(plan, c, out);
        hf_strbuf_add(out, "\n");
        return;
    }
    hf_plan_say_left_out(plan, c, NAMES_BYTES, out);
    hf_strbuf_add(out, c->proved ? "\n" : " (search incomplete; a better placement may exist)\n");
    for (unsigned k = 0; k < c->n_left_out && k < INSTANCES_TOLD; k++)
        say_left_out(plan, &c->left_out[k], out);
}

static void say_loss(const struct hf_plan *plan, const struct hf_plan_worse *worse,
                     struct hf_strbuf *out)
{
    const struct hf_plan_case *c = &plan->cases[worse->number];
    const char *how = worse->was_carried
                          ? "is tolerated now, but would then leave no node for "
                          : "would affect more instances than now, leaving no node for ";
    hf_strbuf_add(out, "  ");
    if (hf_plan_say_stays(plan, c, NAMES_BYTES, out)) {
        hf_strbuf_add(out, "\n");
        return;
    }
    if (c->kind == HF_PLAN_NORMAL)
        hf_strbuf_addf(out, "even without a failure: %s",
                       worse->was_carried ? "this leaves no node for " : how);
    else
        hf_strbuf_addf(out, "the loss of %s %s", c->name, how);
    say_consequence(plan, c, out);
}

/* Whether all that becomes worse is that the instance which is put online would be left out. */
static bool risks_only_itself(const struct hf_admit_action *action,
                              const struct hf_admit_plans *plans)
{
    const struct hf_plan *plan = plans->after;
    if (strcmp(action->verb, "online") != 0 || plans->compared.breaks_rule)
        return false;
    const char *name = action->options->arguments[0];
    for (unsigned k = 0; k < plans->compared.n_worse; k++) {
        const struct hf_plan_case *c = &plan->cases[plans->compared.worse[k].number];
        if (!c->quorum || c->n_left_out != 1 ||
            strcmp(plan->input->instances[c->left_out[0].instance].name, name) != 0)
            return false;
    }
    return true;
}

void hf_admit_say_worse(const struct hf_admit_action *action, const struct hf_admit_plans *plans,
                        struct hf_strbuf *out)
{
    const struct hf_plan_comparison *compared = &plans->compared;
    hf_admit_say_action(action, out);
    hf_strbuf_add(out, ": this change reduces the cluster's failure tolerance.\n");
    bool member = (plans->stands_in || plans->bares) && strchr(action->options->arguments[0], '@');
    if (plans->routine) {
        hf_strbuf_addf(out,
                       "  Until you resume %s, the failure of another member would block commits "
                       "(replicas.required). No acknowledged commit would be lost.\n",
                       action->options->arguments[0]);
        return;
    }
    if (member)
        hf_strbuf_add(out, plans->stands_in
                               ? "  this member is the primary, and taking it offline causes no "
                                 "failover. To switch over first, run holdfast move.\n"
                               : "  this member is needed for replicas.required. While it is "
                                 "offline, new commits might exist only on the primary's disk\n");
    if (plans->stands_in && !member)
        hf_strbuf_add(out, "  this instance was promoted and is now the primary, so clients of the "
                           "original primary would lose service. To switch back first, run "
                           "holdfast promote for the original primary.\n");
    if (plans->bares && !member)
        hf_strbuf_add(out,
                      "  this replica is needed for replicas.required. While it is offline, the "
                      "primary would not wait for it, so any new commits could be lost if the "
                      "primary's storage array failed\n");
    for (unsigned k = 0; k < compared->n_worse && k < LOSSES_TOLD; k++)
        say_loss(plans->after, &compared->worse[k], out);
    if (compared->n_worse > LOSSES_TOLD)
        hf_strbuf_addf(out, "  other affected failure scenarios: %u\n",
                       compared->n_worse - LOSSES_TOLD);
    if (risks_only_itself(action, plans))
        hf_strbuf_addf(out,
                       "  The risk affects only %s, which is not running now; no other instance "
                       "would lose its node. Confirm to start it.\n",
                       action->options->arguments[0]);
}

/* Nothing is left out for what was only measured: that is told, and not asked for. */
static void say_crowds(const struct hf_plan *plan, const struct hf_plan_case *c,
                       struct hf_strbuf *out)
{
    struct hf_plan_fullest fullest;
    if (!hf_plan_fullest(plan, c, hf_plan_left(plan->input, c), &fullest))
        return;
    if (c->kind == HF_PLAN_NORMAL)
        hf_strbuf_add(out, "after this change, all instances can run");
    else
        hf_strbuf_addf(out, "after this change, all instances can still run if %s fails", c->name);
    hf_strbuf_addf(out, ", but a node would be overloaded: measured demand is ");
    hf_plan_say_permille(fullest.permille, out);
    hf_strbuf_addf(out, " of the %s capacity of %s\n", hf_plan_resource(fullest.resource),
                   plan->input->nodes[fullest.node].name);
}

static bool stays_now(const struct hf_plan *before, const char *name)
{
    int i = hf_plan_find_instance(before->input, name);
    return i >= 0 && before->cases[0].place[i] == before->input->instances[i].now;
}

void hf_admit_say_moves(const struct hf_admit_action *action, const struct hf_admit_plans *plans,
                        struct hf_strbuf *out)
{
    const struct hf_plan_input *input = plans->after->input;
    unsigned count = 0;
    for (unsigned i = 0; strcmp(action->verb, "apply") == 0 && i < input->n_instances; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        int8_t to = plans->after->cases[0].place[i];
        if (one->now < 0 || to < 0 || to == one->now || !stays_now(plans->before, one->name) ||
            count++ >= INSTANCES_TOLD)
            continue;
        hf_strbuf_addf(
            out, "this change is expected to %s %s from %s to %s, which disconnects its clients\n",
            hf_plan_is_group(input, i) ? "switch over" : "move", one->name,
            input->nodes[one->now].name, input->nodes[to].name);
    }
    if (count > INSTANCES_TOLD)
        hf_strbuf_addf(out, "other instances that are expected to move: %u\n",
                       count - INSTANCES_TOLD);
}

void hf_admit_say_good(const struct hf_admit_plans *plans, struct hf_strbuf *out)
{
    const struct hf_plan_comparison *compared = &plans->compared;
    if (plans->supposed) /* the daemon will most likely refuse it */
        return;
    if (!compared->was.holds && compared->will.holds) {
        hf_admit_say_verdict("afterwards", plans, out);
    } else if (compared->crowds >= 0) {
        say_crowds(plans->after, &plans->after->cases[compared->crowds], out);
    } else if (compared->moves_more >= 0) {
        const char *name = plans->after->cases[compared->moves_more].name;
        hf_strbuf_addf(out,
                       "after this change, all instances can still run if %s fails, but %u of the "
                       "instances on "
                       "other nodes must move to free capacity (currently %u)\n",
                       name, compared->moved_after, compared->moved_before);
    }
}

void hf_admit_say_verdict(const char *word, const struct hf_admit_plans *plans,
                          struct hf_strbuf *out)
{
    bool partly = plans->partly && plans->compared.will.holds;
    hf_strbuf_addf(out, "%s%s: ", word,
                   plans->supposed ? ", assuming that the target node can run the instance"
                   : partly
                       ? ", once the required database version is installed on every possible owner"
                       : "");
    hf_plan_say_verdict(plans->after, &plans->compared.will, out);
    hf_strbuf_add(out, "\n");
    size_t length = out->length;
    hf_plan_say_slowly(&plans->compared.will, out);
    if (out->length > length)
        hf_strbuf_add(out, "\n");
    length = out->length;
    hf_plan_say_unknown(&plans->compared.will, out);
    if (out->length > length)
        hf_strbuf_add(out, "\n");
    length = out->length;
    hf_plan_say_unable(plans->after->input, out);
    if (out->length > length)
        hf_strbuf_add(out, "\n");
}
