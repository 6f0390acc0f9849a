/*
 * show.h - a plan as text for people, as JSON for programs, as a page with pictures.
 */
#ifndef HF_CLI_PLAN_SHOW_H
#define HF_CLI_PLAN_SHOW_H

#include <jansson.h>

#include "base/strbuf.h"
#include "cli/output/terminal.h"
#include "plan/plan.h"

#define HF_PLAN_SHAPES_MAX 8u

/* All that is shown. */
struct hf_plan_report {
    const struct hf_plan *plan;
    const struct hf_spec *spec; /* the file that was planned; NULL for a running cluster */
    struct hf_plan_verdict verdict;
    struct hf_plan_heal heal;
    bool live;  /* from where the cluster is now; otherwise from a file alone */
    bool all;   /* also the pairs that are carried */
    bool brief; /* JSON: no utilisation, and no moves of pairs */
    unsigned n_topologies;
    struct hf_plan_topology topologies[HF_PLAN_SHAPES_MAX];
};

/* Tables, heat map, verdict. Colours only where the terminal has them. */
void hf_plan_show(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                  struct hf_strbuf *out);

/* The heat map: fullest resource of each node after each loss. */
void hf_plan_show_heat(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                       struct hf_strbuf *out);

/* instances.c: the commit rule, TLS mode and repository of each instance in report->spec. */
void hf_plan_show_instances(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                            struct hf_strbuf *out);

/* arrays.c: what the loss of each instance's array would do, a line each, and as a list. Nothing,
 * and NULL, where no instance has a copy. */
void hf_plan_say_arrays(const struct hf_plan_input *input, struct hf_strbuf *out);
json_t *hf_plan_arrays_json(const struct hf_plan_input *input);

/* sites.c: what the loss of each site would do. Nothing, and NULL, unless the cluster has several
 * sites and a replicated instance. */
void hf_plan_say_sites(const struct hf_plan *plan, struct hf_strbuf *out);
json_t *hf_plan_sites_json(const struct hf_plan *plan);

/* The comparison of topologies. */
void hf_plan_show_topologies(const struct hf_plan_report *report,
                             const struct hf_terminal *terminal, struct hf_strbuf *out);

/* Is this loss worth a row? Everything but pairs that are carried, unless all is wanted. */
bool hf_plan_shown(const struct hf_plan_report *report, const struct hf_plan_case *c);

/* The report as JSON; NULL when memory ran out. */
json_t *hf_plan_json(const struct hf_plan_report *report);
/* The same to standard output, with one loss in memory at a time. False: not all of it. */
bool hf_plan_print_json(const struct hf_plan_report *report);

/* Parts of it: a verdict, one loss. */
json_t *hf_plan_verdict_json(const struct hf_plan *plan, const struct hf_plan_verdict *verdict);
json_t *hf_plan_case_json(const struct hf_plan *plan, const struct hf_plan_case *c);

/* One self-contained page: no script, no address outside, light and dark. */
void hf_plan_html(const struct hf_plan_report *report, struct hf_strbuf *out);

#endif
