#include "cli/plan/admit_timings.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/exits.h"
#include "config/config.h"
#include "group/corosync_conf.h"
#include "group/corosync_judge.h"

static int judge(const char *verb, const char *name, const struct hf_cluster_spec *cluster)
{
    struct hf_error refusal, words;
    if (cluster->token_ms == HF_COROSYNC_TOKEN_MS && cluster->consensus_ms == 0)
        return HF_EXIT_OK;
    enum hf_corosync_verdict verdict =
        hf_corosync_judge(cluster->token_ms, cluster->consensus_ms, &words);
    if (verdict == HF_COROSYNC_TAKES || verdict == HF_COROSYNC_NOT_ASKED)
        return HF_EXIT_OK;
    hf_corosync_refusal(verdict, cluster->token_ms, cluster->consensus_ms, &refusal);
    (void)fprintf(stderr,
                  "holdfast %s: %s: %s, and would not start on any node.\n"
                  "  Corosync reports: %s\n"
                  "  Increase the value, or remove the key to use the default.\n"
                  "nothing was changed.\n",
                  verb, name, refusal.text, words.text);
    return HF_EXIT_FILE;
}

int hf_admit_timings(const char *verb, const char *name, const char *text, size_t length)
{
    struct hf_spec *spec = hf_config_try_parse(text, length);
    int code = spec ? judge(verb, name, &spec->cluster) : HF_EXIT_OK;
    free(spec);
    return code;
}
