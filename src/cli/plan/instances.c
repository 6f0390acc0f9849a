/* instances.c - how each instance of a file is protected: commit rule, TLS and backups. */
#include "cli/output/table.h"
#include "cli/plan/show.h"
#include "cli/plan/source.h"
#include "cli/plan/words.h"
#include "config/member_settings.h"

static void say_rule(const struct hf_spec *spec, const struct hf_instance_spec *one,
                     struct hf_strbuf *out)
{
    const struct hf_copies_spec *rule = &one->copies;
    if (rule->follows)
        hf_strbuf_addf(out, "replica of %s", spec->instances[rule->follows - 1].name);
    else if (hf_settings_replicate(spec, one))
        hf_strbuf_addf(out, "%s (required %u, preferred %u)", rule->quorum ? "quorum" : "all",
                       rule->required, rule->preferred);
    else if (hf_engine(one->engine.type)->is & HF_IS_DATABASE)
        hf_strbuf_add(out, "no replicas");
    if (rule->cross_site != HF_CROSS_SITE_OFF && !rule->follows)
        hf_strbuf_addf(out, ", cross_site %s",
                       rule->cross_site == HF_CROSS_SITE_REQUIRED ? "required" : "preferred");
}

static const char *tls_text(const struct hf_spec *spec, const struct hf_instance_spec *one)
{
    unsigned mode = hf_spec_tls(spec, one)->mode;
    if (!(hf_engine(one->engine.type)->is & HF_HAS_TLS))
        return "";
    return mode == HF_TLS_REQUIRED ? "required" : mode == HF_TLS_ON ? "on" : "off";
}

static const char *repository_text(const struct hf_spec *spec, const struct hf_instance_spec *one)
{
    if (one->copies.follows || !(hf_engine(one->engine.type)->is & HF_IS_SHIPPED))
        return "";
    if (one->ship == HF_SHIP_NO)
        return "no backups";
    return one->ship == HF_SHIP_COMMANDS ? "backup.archive" : spec->cluster.shipping.folder;
}

static void add_row(const struct hf_plan_report *report, const struct hf_instance_spec *one,
                    struct hf_table *table)
{
    const struct hf_plan_input *input = report->plan->input;
    int i = hf_plan_find_instance(input, one->name);
    int home = i < 0 ? HF_PLAN_NOWHERE : hf_plan_home(report->plan, (unsigned)i);
    struct hf_strbuf HF_STRBUF_CLEANUP rule;
    hf_strbuf_init(&rule);
    say_rule(report->spec, one, &rule);
    hf_table_cell(table, HF_PLAIN, one->name);
    hf_table_cell(table, HF_PLAIN, home >= 0 ? input->nodes[home].name : "");
    hf_table_cell(table, HF_PLAIN, rule.data);
    hf_table_cell(table, HF_PLAIN, tls_text(report->spec, one));
    hf_table_cell(table, HF_PLAIN, repository_text(report->spec, one));
}

void hf_plan_show_instances(const struct hf_plan_report *report, const struct hf_terminal *terminal,
                            struct hf_strbuf *out)
{
    static const struct hf_table_column columns[] = {
        {"INSTANCE", 0}, {"NODE", 1}, {"COMMIT RULE", 0}, {"TLS", 0}, {"REPOSITORY", 0}};
    struct hf_table *table = hf_table_new(columns, sizeof(columns) / sizeof(columns[0]));
    for (unsigned i = 0; table && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &report->spec->instances[i];
        if (one->name[0] && !hf_spec_is_member(one))
            add_row(report, one, table);
    }
    hf_table_render(table, terminal, out);
    hf_table_free(table);
}
