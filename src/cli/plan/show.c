#include "cli/plan/show.h"

#include <stdio.h>
#include <string.h>

#include "cli/output/table.h"
#include "cli/plan/words.h"

#define WHY_LINES 12u
#define CELL 140u

bool hf_plan_shown(const struct hf_plan_report *report, const struct hf_plan_case *c)
{
    return report->all || c->kind != HF_PLAN_PAIR || !hf_plan_fits(c);
}

/* A running cluster measures its capacities, but a file often states none. */
static bool shows_load(const struct hf_plan_report *report)
{
    const struct hf_plan_input *input = report->plan->input;
    for (unsigned n = 0; n < input->n_nodes; n++)
        for (unsigned r = 0; r < HF_RESOURCES; r++)
            if (input->nodes[n].capacity[r])
                return true;
    return !report->spec;
}

static void head(const struct hf_terminal *terminal, const char *text, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "\n");
    hf_terminal_add(terminal, out, HF_BOLD, text);
    hf_strbuf_add(out, "\n");
}

static void cell(struct hf_table *table, enum hf_colour colour, struct hf_strbuf *text)
{
    hf_table_cell(table, colour, text->data);
    hf_strbuf_clear(text);
}

/* ---- Nodes ---- */

static enum hf_colour warmth(const struct hf_plan *plan, int permille)
{
    return permille > 1000 - 10 * plan->input->reserve ? HF_RED
           : permille > 750                            ? HF_YELLOW
                                                       : HF_PLAIN;
}

static void show_node(const struct hf_plan *plan, unsigned n, struct hf_table *table)
{
    const struct hf_plan_node *node = &plan->input->nodes[n];
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "%s%s", node->name,
                   !node->up           ? " (down)"
                   : !node->in_service ? " (drained)"
                   : node->passive     ? " (passive)"
                                       : "");
    cell(table, HF_PLAIN, &text);
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        int now = hf_plan_permille(plan->cases[0].load[n][r], node->capacity[r]);
        int worst = hf_plan_worst_single(plan, n, r);
        hf_plan_say_permille(now, &text);
        if (worst > now && now >= 0) {
            hf_strbuf_add(&text, " to ");
            hf_plan_say_permille(worst, &text);
        }
        cell(table, warmth(plan, worst > now ? worst : now), &text);
    }
    unsigned count = 0;
    for (unsigned i = 0; i < plan->input->n_instances; i++) {
        bool primary = hf_plan_is_member(plan->input, i) &&
                       hf_plan_home(plan, plan->input->instances[i].group - 1u) == (int)n;
        if (hf_plan_home(plan, i) != (int)n || primary) /* which has its group's name */
            continue;
        if (text.length > CELL - 30)
            count++;
        else
            hf_strbuf_addf(&text, "%s%s", text.length ? ", " : "", plan->input->instances[i].name);
    }
    if (count)
        hf_strbuf_addf(&text, " and %u more", count);
    cell(table, HF_PLAIN, &text);
}

static void show_nodes(const struct hf_plan *plan, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"NODE", 0}, {"CPU", 0}, {"MEMORY", 0}, {"NETWORK", 0}, {"DISK I/O", 0}, {"INSTANCES", 1}};
    struct hf_table *table = hf_table_new(columns, 6);
    head(terminal, "Utilisation, from normal operation to the worst single node failure", out);
    for (unsigned n = 0; table && n < plan->input->n_nodes; n++)
        show_node(plan, n, table);
    hf_table_render(table, terminal, out);
    hf_table_free(table);
    hf_strbuf_addf(
        out, "values are percentages of capacity; %d %% is reserved for the operating system\n",
        plan->input->reserve);
}

/* ---- Losses ---- */

static void say_fullest(const struct hf_plan *plan, const struct hf_plan_case *c,
                        struct hf_strbuf *out)
{
    struct hf_plan_fullest fullest;
    if (!c->quorum || !hf_plan_fullest(plan, c, hf_plan_left(plan->input, c), &fullest))
        return;
    hf_strbuf_addf(out, "%s %s ", plan->input->nodes[fullest.node].name,
                   hf_plan_resource(fullest.resource));
    hf_plan_say_permille(fullest.permille, out);
}

static void say_recovery(const struct hf_plan *plan, const struct hf_plan_case *c,
                         struct hf_strbuf *out)
{
    int64_t ms = 0;
    if (!hf_plan_recovery(plan, c, &ms))
        hf_strbuf_add(out, "unknown");
    else if (ms)
        hf_strbuf_addf(out, "%lld.%lld s", (long long)(ms / 1000), (long long)(ms / 100 % 10));
}

/* What a cell may take: on a terminal the moves get what the other columns leave. */
struct room {
    size_t moves, left_out;
};

static struct room room_on(const struct hf_terminal *terminal)
{
    int rest = terminal->width - 60; /* names of losses and nodes, a resource, what is left out */
    if (!terminal->width)
        return (struct room){CELL, CELL};
    return (struct room){rest < 24 ? 24 : rest > (int)CELL ? CELL : (size_t)rest, 26};
}

static void show_case(const struct hf_plan_report *report, const struct hf_plan_case *c,
                      bool recovery, struct room room, struct hf_table *table)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, c->name[0] ? c->name : "(none)");
    cell(table, HF_PLAIN, &text);
    if (c->quorum && (c->kind != HF_PLAN_NORMAL || report->live))
        hf_plan_say_moves(report->plan, c, room.moves, &text);
    cell(table, HF_PLAIN, &text);
    if (shows_load(report)) {
        say_fullest(report->plan, c, &text);
        cell(table, HF_PLAIN, &text);
    }
    if (recovery) {
        if (c->quorum)
            say_recovery(report->plan, c, &text);
        cell(table, HF_PLAIN, &text);
    }
    if (c->quorum)
        hf_plan_say_left_out(report->plan, c, room.left_out, &text);
    else
        hf_plan_say_no_quorum(report->plan, c, &text);
    cell(table, hf_plan_fits(c) ? HF_PLAIN : hf_plan_carried(c) ? HF_YELLOW : HF_RED, &text);
}

static bool any_recovery(const struct hf_plan *plan)
{
    for (unsigned i = 0; i < plan->input->n_instances; i++)
        if (plan->input->instances[i].recovery_ms != HF_PLAN_RECOVERY_UNKNOWN)
            return true;
    return false;
}

static void show_losses(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                        struct hf_strbuf *out)
{
    struct hf_table_column columns[5] = {{"FAILURE", 0}, {"MOVES", 1}};
    unsigned count = 2;
    const struct hf_plan *plan = report->plan;
    bool recovery = any_recovery(plan);
    if (shows_load(report))
        columns[count++] = (struct hf_table_column){"PEAK LOAD", 2};
    if (recovery)
        columns[count++] = (struct hf_table_column){"RECOVERY", 3};
    columns[count++] = (struct hf_table_column){"CANNOT RUN", 0};
    struct hf_table *table = hf_table_new(columns, count);
    unsigned hidden = 0;
    head(terminal, "Effect of each failure", out);
    for (unsigned k = 0; table && k < plan->n_cases; k++) {
        if (hf_plan_shown(report, &plan->cases[k]))
            show_case(report, &plan->cases[k], recovery, room_on(terminal), table);
        else
            hidden++;
    }
    hf_table_render(table, terminal, out);
    hf_table_free(table);
    if (hidden)
        hf_strbuf_addf(out, "tolerated two-node failures not shown: %u (use --all)\n", hidden);
    if (!recovery)
        hf_strbuf_add(out, report->live
                               ? "expected recovery times: not known yet\n"
                               : "expected recovery times: available only for a running cluster\n");
}

static void show_why(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                     struct hf_strbuf *out)
{
    unsigned lines = 0;
    unsigned more = 0;
    for (unsigned k = 0; k < report->plan->n_cases; k++) {
        const struct hf_plan_case *c = &report->plan->cases[k];
        for (unsigned j = 0; c->quorum && j < c->n_left_out; j++) {
            struct hf_strbuf HF_STRBUF_CLEANUP text;
            hf_strbuf_init(&text);
            if (lines == WHY_LINES) {
                more++;
                continue;
            }
            if (lines++ == 0)
                head(terminal, "Why instances cannot run", out);
            hf_strbuf_addf(&text, "%s: %s: ", c->name[0] ? c->name : "(no failure)",
                           report->plan->input->instances[c->left_out[j].instance].name);
            hf_plan_say_why(report->plan, &c->left_out[j], &text);
            hf_terminal_wrap(terminal, out, 0, 2, text.data);
        }
    }
    if (more)
        hf_strbuf_addf(out, "and %u more (use --json to list all)\n", more);
}

/* ---- Verdict and proposals ---- */

static void show_verdict(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                         struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_terminal_add(terminal, out, report->verdict.holds ? HF_GREEN : HF_RED,
                    report->verdict.holds ? "verdict" : "VERDICT");
    hf_plan_say_verdict(report->plan, &report->verdict, &text);
    hf_strbuf_add(out, ": ");
    hf_terminal_wrap(terminal, out, 9, 2, text.data);
    hf_strbuf_clear(&text);
    hf_plan_say_slowly(&report->verdict, &text);
    if (text.length)
        hf_terminal_wrap(terminal, out, 0, 2, text.data);
    hf_strbuf_clear(&text);
    hf_plan_say_unknown(&report->verdict, &text);
    if (text.length)
        hf_terminal_wrap(terminal, out, 0, 2, text.data);
    hf_strbuf_clear(&text);
    hf_plan_say_unable(report->plan->input, &text);
    if (text.length)
        hf_terminal_wrap(terminal, out, 0, 2, text.data);
}

static void show_heal(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                      struct hf_strbuf *out)
{
    const struct hf_plan_heal *heal = &report->heal;
    const char *goal =
        heal->goal == HF_PLAN_PAIR ? "any two-node failure" : "any single node failure";
    if (!heal->wanted)
        return;
    if (heal->n_changes == 0) {
        hf_strbuf_addf(out, "found no single change that lets the cluster tolerate %s%s\n", goal,
                       heal->cut_short ? " (the search stopped early, so such a change may exist)"
                                       : "");
        return;
    }
    hf_strbuf_addf(out, "smallest change to tolerate %s%s:\n", goal,
                   heal->goal == HF_PLAN_PAIR ? " that keeps quorum" : "");
    for (unsigned k = 0; k < heal->n_changes; k++) {
        struct hf_strbuf HF_STRBUF_CLEANUP text;
        hf_strbuf_init(&text);
        hf_strbuf_add(&text, k ? "  or " : "  ");
        hf_plan_say_change(report->plan, &heal->changes[k], &text);
        hf_terminal_wrap(terminal, out, 0, 5, text.data);
    }
}

static void show_arrays(const struct hf_plan_input *input, const struct hf_terminal *terminal,
                        struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    hf_strbuf_init(&lines);
    hf_plan_say_arrays(input, &lines);
    if (!lines.length)
        return;
    head(terminal, "If an instance's storage array fails and its replica's array survives", out);
    hf_strbuf_add(out, lines.data);
}

static void show_sites(const struct hf_plan *plan, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    hf_strbuf_init(&lines);
    hf_plan_say_sites(plan, &lines);
    if (!lines.length)
        return;
    head(terminal, "If a whole site fails", out);
    hf_strbuf_add(out, lines.data);
}

void hf_plan_show(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                  struct hf_strbuf *out)
{
    const struct hf_plan *plan = report->plan;
    hf_strbuf_addf(out, "cluster %s   nodes: %u%s, instances: %u, %s\n", plan->input->cluster,
                   plan->input->n_nodes, plan->input->witness ? " + witness" : "",
                   hf_plan_count_instances(plan->input),
                   report->live ? "current placement" : "as configured");
    if (report->n_topologies == 0) {
        bool load = shows_load(report);
        if (load) {
            show_nodes(plan, terminal, out);
        } else if (plan->input->n_instances) {
            head(terminal, "Instances, with the defaults of a new instance", out);
            hf_plan_show_instances(report, terminal, out);
        }
        show_losses(report, terminal, out);
        if (load) {
            head(terminal,
                 "Heat map: each node's most heavily used resource after each failure, in percent",
                 out);
            hf_plan_show_heat(report, terminal, out);
        }
        show_why(report, terminal, out);
        show_arrays(plan->input, terminal, out);
        show_sites(plan, terminal, out);
    } else {
        head(terminal, "Topologies, assuming that all nodes have the capacity of the first node",
             out);
        hf_plan_show_topologies(report, terminal, out);
    }
    hf_strbuf_add(out, "\n");
    show_verdict(report, terminal, out);
    show_heal(report, terminal, out);
}
