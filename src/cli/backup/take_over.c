/* take_over.c - holdfast backup --take-over: checks all instances and asks, before it takes any. */
#include <stdio.h>

#include "base/ca.h"
#include "cli/backup/backup.h"
#include "cli/output/time_text.h"

static int run_job(struct hf_backup_cluster *cluster, const char *name, const char *flag,
                   json_t *ret)
{
    json_auto_t *request = flag ? json_pack("{s:b}", flag, true) : json_object();
    return hf_backup_on_primary(
        cluster, (struct hf_backup_step){.word = "take-over", .instance = name, .request = request},
        ret);
}

/* Only restored data can be replaced without a loss. Any other may be production's. */
static void describe(const char *name, const char *subject, const json_t *found,
                     struct hf_strbuf *out)
{
    hf_strbuf_addf(out,
                   "%s: the archive has changes until %s, which this cluster may lack\n"
                   "  AFTER THE TAKEOVER, `latest` MEANS THIS CLUSTER'S DATA\n",
                   name, hf_time_zoned(hf_json_int(found, "newer_ms")).text);
    if (hf_json_uint(found, "restored_ms"))
        hf_strbuf_addf(out,
                       "  the data was restored as of %s. To replace it with the newer data, run "
                       "`holdfast offline %s` and restore to `latest` again\n",
                       hf_time_zoned(hf_json_int(found, "restored_ms")).text, subject);
}

int hf_take_over_check(struct hf_backup_cluster *cluster, const json_t *names, json_t *newer,
                       struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    int code = HF_EXIT_OK;
    hf_strbuf_init(&text);
    for (size_t n = 0; code == HF_EXIT_OK && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        json_auto_t *found = json_object();
        code = run_job(cluster, name, "dry_run", found);
        if (json_object_set(newer, name, json_object_get(found, "newer_ms")) == 0)
            describe(name, hf_backup_subject(cluster, name), found,
                     cluster->options->dry_run ? out : &text);
    }
    return code == HF_EXIT_OK && text.length ? hf_backup_confirm(cluster, text.data) : code;
}

void hf_take_over_report_trust(const json_t *found, json_t *report)
{
    if (json_object_get(found, "untrusted"))
        (void)json_array_append_new(
            json_object_get(report, "warnings"),
            json_pack(
                "{s:s, s:o}", "code", "trust-pending", "text",
                json_sprintf(
                    "this cluster has a new certificate authority, because %s. Copy " HF_CA_FILE
                    " from a node to each client that verifies TLS, and to any second site. "
                    "On each host with a guard, pipe the output of `holdfast web token --role "
                    "view` into `holdfast-guard setup --trust-nodes`",
                    hf_json_text(found, "untrusted"))));
    else if (hf_json_bool(found, "rebuilt"))
        (void)json_object_set(report, "trust_inherited", json_true());
}

int hf_take_over(struct hf_backup_cluster *cluster, const char *name, bool confirmed, json_t *ret)
{
    json_auto_t *found = json_object();
    int code = run_job(cluster, name, confirmed ? "confirmed" : NULL, found);
    (void)json_object_set_new(ret, "warnings", json_array());
    if (code == HF_EXIT_OK)
        hf_take_over_report_trust(found, ret);
    /* Now, because a later failure suppresses the report, and a second attempt would not warn. */
    const json_t *warning = json_array_get(json_object_get(ret, "warnings"), 0);
    if (warning)
        (void)fprintf(stderr, "%s: warning: %s\n", name, hf_json_text(warning, "text"));
    if (hf_json_bool(ret, "trust_inherited"))
        hf_backup_say(cluster, name, HF_TRUST_INHERITED);
    if (code != HF_EXIT_OK || confirmed || !json_object_get(found, "newer_ms"))
        return code;
    return hf_backup_fail(
        cluster->verb, "another cluster has just archived changes of %s; repeat the command", name);
}
