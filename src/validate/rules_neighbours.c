/* System: programs beside the cluster that restart its parts, or are slow to come back to it. */
#include <ctype.h>
#include <stdio.h>

#include "validate/rules.h"

#define LOGIN_RETRY_MS_MAX 1000

/* For a pattern of Perl or Python that means this name alone. */
static void quote(const char *name, char ret[HF_VALUE_MAX])
{
    size_t at = 0;
    for (; *name && at + 4 < HF_VALUE_MAX; name++) {
        bool plain = isalnum((unsigned char)*name) || *name == '-' || *name == '_';
        const char *before = plain ? "" : *name == '\\' || *name == '@' ? "\\" : "[";
        at += (size_t)snprintf(ret + at, HF_VALUE_MAX - at, "%s%c%s", before, *name,
                               before[0] == '[' ? "]" : "");
    }
    ret[at] = '\0';
}

void hf_rule_needrestart(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *node = hf_node_name(run, n);
    const json_t *found = hf_fact(facts, "updates.needrestart");
    const json_t *units = hf_fact(found, "restarts");
    if (!found)
        hf_saw(run, HF_RESULT_PASS, node, "needrestart is not installed");
    else if (!units)
        hf_saw(run, HF_RESULT_NOT_RUN, node,
               "cannot parse /etc/needrestart/needrestart.conf with Perl");
    else if (json_array_size(units) == 0)
        hf_saw(run, HF_RESULT_PASS, node, "needrestart does not restart cluster services");
    for (size_t k = 0; k < json_array_size(units); k++) {
        char pattern[HF_VALUE_MAX];
        const char *unit = json_string_value(json_array_get(units, k));
        quote(unit ? unit : "", pattern);
        hf_saw(run, HF_RESULT_WARNING, node,
               "needrestart %s %s; to prevent this, add: push @{$nrconf{blacklist_rc}}, qr(^%s$);",
               json_is_true(hf_fact(found, "asks")) ? "offers to restart" : "restarts",
               unit ? unit : "", pattern);
    }
}

void hf_rule_unattended(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *node = hf_node_name(run, n), *package = NULL;
    const json_t *found = hf_fact(facts, "updates.unattended");
    const json_t *upgrades = hf_fact(found, "upgrades");
    json_t *unit = NULL;
    if (!found)
        hf_saw(run, HF_RESULT_PASS, node, "unattended-upgrades is not installed");
    else if (!upgrades)
        hf_saw(run, HF_RESULT_NOT_RUN, node, "apt-config or dpkg-query failed or timed out");
    else if (json_object_size(upgrades) == 0)
        hf_saw(run, HF_RESULT_PASS, node, "unattended-upgrades does not upgrade cluster packages");
    json_object_foreach((json_t *)(uintptr_t)upgrades, package, unit)
    {
        char pattern[HF_VALUE_MAX];
        const char *what = json_is_string(unit) ? json_string_value(unit) : "its service";
        quote(package, pattern);
        hf_saw(run, HF_RESULT_WARNING, node,
               "unattended-upgrades may upgrade %s, which %s %s; to prevent this, add: "
               "Unattended-Upgrade::Package-Blacklist:: \"%s$\";",
               package, strncmp(what, "instance ", 9) == 0 ? "is used by" : "restarts", what,
               pattern);
    }
}

void hf_rule_pooler(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *node = hf_node_name(run, n);
    const json_t *poolers = hf_fact(facts, "poolers");
    if (json_array_size(poolers) == 0)
        hf_no_need_on(run, node,
                      "no PgBouncer configured in /etc/pgbouncer connects to an instance");
    for (size_t k = 0; k < json_array_size(poolers); k++) {
        const json_t *one = json_array_get(poolers, k);
        json_int_t retry_ms = hf_fact_number(one, "retry_ms", -1);
        if (retry_ms < 0)
            hf_saw(run, HF_RESULT_NOT_RUN, node, "cannot read %s or a file that it includes",
                   hf_fact_text(one, "file"));
        else
            hf_saw(run, retry_ms > LOGIN_RETRY_MS_MAX ? HF_RESULT_WARNING : HF_RESULT_PASS, node,
                   "PgBouncer waits %g s before reconnecting to instance %s (%s)",
                   (double)retry_ms / 1000, hf_fact_text(one, "instance"),
                   hf_fact_text(one, "file"));
    }
}

void hf_rule_stated_poolers(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *node = hf_node_name(run, n);
    const json_t *poolers = hf_fact(facts, "stated_poolers");
    if (!poolers && run->spec->cluster.pooler_count)
        hf_saw(run, HF_RESULT_NOT_RUN, node, "the connection poolers were not checked");
    else if (!poolers)
        hf_no_need_on(run, node, "no connection poolers are configured");
    for (size_t p = 0; p < json_array_size(poolers); p++) {
        const json_t *one = json_array_get(poolers, p), *findings = hf_fact(one, "findings");
        if (json_array_size(findings) == 0)
            hf_saw(run, HF_RESULT_PASS, node,
                   "pooler %s accepts admin commands; databases to pause during a switchover: %lld",
                   hf_fact_text(one, "label"), (long long)hf_fact_number(one, "leads", 0));
        for (size_t f = 0; f < json_array_size(findings); f++) {
            const json_t *found = json_array_get(findings, f);
            bool obstacle = strcmp(hf_fact_text(found, "weight"), "obstacle") == 0;
            hf_saw(run, obstacle ? HF_RESULT_FAIL : HF_RESULT_WARNING, node, "%s",
                   hf_fact_text(found, "text"));
            hf_advise(run, "%s", hf_fact_text(found, "hint"));
        }
    }
}

/* One that ends at once is started after each pause; the start after the last of a burst is
 * refused when it still falls into the interval. */
void hf_rule_start_limit(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *node = hf_node_name(run, n);
    const json_t *units = hf_fact(facts, "dependents");
    if (json_array_size(units) == 0)
        hf_saw(run, HF_RESULT_PASS, node,
               "no automatically restarted systemd service depends on an instance");
    for (size_t k = 0; k < json_array_size(units); k++) {
        const json_t *one = json_array_get(units, k);
        const char *unit = hf_fact_text(one, "unit"), *instance = hf_fact_text(one, "instance");
        json_int_t burst = hf_fact_number(one, "burst", 0);
        double lasts_ms = (double)burst * (double)hf_fact_number(one, "pause_ms", 0);
        if (burst <= 0 || lasts_ms >= (double)hf_fact_number(one, "interval_ms", 0))
            hf_saw(run, HF_RESULT_PASS, node, "systemd restarts %s without a limit", unit);
        else
            hf_saw(run, HF_RESULT_WARNING, node,
                   "%s depends on %s%s, but systemd stops restarting the service after %lld "
                   "attempts (%g s)",
                   unit, instance[0] ? "instance " : "the cluster", instance, (long long)burst,
                   lasts_ms / 1000);
    }
}
