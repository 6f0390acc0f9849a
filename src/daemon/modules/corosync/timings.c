/*
 * timings.c - validates the configured timings with Corosync before they are written.
 *
 * If corosync.conf already has rejected timings, they are replaced at once. Otherwise Corosync
 * could not start, and this node would never become a member and rewrite the file.
 */

#include "base/file.h"
#include "daemon/modules/corosync/corosync.h"
#include "daemon/modules/corosync/internal.h"
#include "group/corosync_conf.h"

#define CHILD_MS 20000u
#define RETRY_MS 10000u

static const char *file_text(void)
{
    static char text[HF_COROSYNC_CONF_MAX];
    return hf_file_text(HF_COROSYNC_CONF_PATH, text, sizeof(text)) < 0 ? "" : text;
}

static bool is_current(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    const struct hf_cluster_spec *cluster = &hf_core_state(host->core)->spec.cluster;
    return corosync->timings.token_ms == cluster->token_ms &&
           corosync->timings.consensus_ms == cluster->consensus_ms;
}

static bool is_default(uint32_t token_ms, uint32_t consensus_ms)
{
    return token_ms == HF_COROSYNC_TOKEN_MS && consensus_ms == 0;
}

void hf_timings_usable(struct hf_host *host, uint32_t *ret_token_ms, uint32_t *ret_consensus_ms)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    const struct hf_cluster_spec *cluster = &hf_core_state(host->core)->spec.cluster;
    const struct hf_timings *timings = &corosync->timings;
    bool validated = is_current(host) && timings->validated;
    *ret_token_ms = cluster->token_ms;
    *ret_consensus_ms = cluster->consensus_ms;
    if (is_default(cluster->token_ms, cluster->consensus_ms))
        return;
    if (!validated && hf_corosync_conf_timings(file_text(), ret_token_ms, ret_consensus_ms))
        return;
    if (!validated || timings->verdict == HF_COROSYNC_REFUSES_TOKEN)
        *ret_token_ms = HF_COROSYNC_TOKEN_MS;
    if (!validated || timings->refusal.text[0])
        *ret_consensus_ms = 0;
}

/* ---- Repairing corosync.conf ---- */

static void corosync_started(void *user, int status, const char *output)
{
    (void)user;
    (void)output;
    if (status != 0)
        hf_log_error("`systemctl start corosync` failed; run it manually");
}

static void corrected(void *user, int rc)
{
    struct hf_host *host = user;
    struct corosync *corosync = HF_STATE(host, corosync);
    corosync->writing = false;
    if (rc < 0)
        hf_log_error(HF_COROSYNC_CONF_PATH " could not be corrected: %s", uv_strerror(rc));
    else if (hf_core_condition(host->core) == HF_CORE_NO_GROUP)
        hf_host_run(host, &corosync->timings.child,
                    &(struct hf_task_options){
                        .argv = HF_ARGV("systemctl", "--no-block", "start", "corosync"),
                        .timeout_ms = CHILD_MS,
                        .done = corosync_started});
    else
        corosync->reload_due = true;
}

static bool has_refused(const struct hf_timings *timings, const char *text)
{
    uint32_t token_ms, consensus_ms;
    return hf_corosync_conf_timings(text, &token_ms, &consensus_ms) &&
           token_ms == timings->token_ms &&
           (timings->verdict == HF_COROSYNC_REFUSES_TOKEN || consensus_ms == timings->consensus_ms);
}

static void repair_file(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    struct hf_corosync_conf conf = {.cluster = hf_core_state(host->core)->spec.cluster.name};
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    const char *old = file_text();
    hf_strbuf_init(&text);
    if (corosync->writing || !has_refused(&corosync->timings, old))
        return;
    hf_timings_usable(host, &conf.token_ms, &conf.consensus_ms);
    int rc = hf_corosync_conf_retime(old, &conf, &text);
    corosync->writing = true;
    if (rc == 0)
        hf_host_persist(host, HF_COROSYNC_CONF_PATH, text.data, 0644, corrected, host);
    else
        corrected(host, rc);
}

/* ---- Validation ---- */

static int validate(void *user)
{
    struct hf_host *host = user;
    struct corosync *corosync = HF_STATE(host, corosync);
    return (int)hf_corosync_judge(corosync->timings.token_ms, corosync->timings.consensus_ms, NULL);
}

static void validated(void *user, int result, const char *output)
{
    struct hf_host *host = user;
    struct corosync *corosync = HF_STATE(host, corosync);
    struct hf_timings *timings = &corosync->timings;
    (void)output;
    if (!is_current(host)) {
        timings->token_ms = 0; /* the timings changed during the check */
        return;
    }
    timings->verdict = result >= 0 && result < HF_COROSYNC_NOT_ASKED
                           ? (enum hf_corosync_verdict)result
                           : HF_COROSYNC_NOT_ASKED;
    if (timings->verdict == HF_COROSYNC_NOT_ASKED) {
        if (!timings->retry_ms)
            hf_log_warning(
                "cannot verify the timings with `corosync -t`; corosync.conf keeps its current "
                "values until the check works");
        timings->retry_ms = hf_host_now_ms(host) + RETRY_MS;
        return;
    }
    timings->validated = timings->changed = true;
    if (timings->verdict == HF_COROSYNC_TAKES)
        return;
    hf_corosync_refusal(timings->verdict, timings->token_ms, timings->consensus_ms,
                        &timings->refusal);
    hf_log_warning("%s: using the default in corosync.conf", timings->refusal.text);
    repair_file(host);
}

void hf_timings_update(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    const struct hf_cluster_spec *cluster = &hf_core_state(host->core)->spec.cluster;
    struct hf_timings *timings = &corosync->timings;
    if (timings->child || corosync->writing || !cluster->token_ms)
        return;
    if (!is_current(host))
        *timings = (struct hf_timings){
            .token_ms = cluster->token_ms,
            .consensus_ms = cluster->consensus_ms,
            .validated = is_default(cluster->token_ms, cluster->consensus_ms),
        };
    if (timings->validated || hf_host_now_ms(host) < timings->retry_ms)
        return;
    hf_host_run(host, &timings->child,
                &(struct hf_task_options){
                    .function = validate, .timeout_ms = CHILD_MS, .done = validated, .user = host});
}
