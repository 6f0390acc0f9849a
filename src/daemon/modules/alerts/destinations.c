/*
 * destinations.c - checks in advance that this node can use each destination. holdfast-alert checks
 * the command, user, sendmail and ca_file without sending. All nodes get the result.
 */
#include <stdio.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "core/codec.h"
#include "daemon/modules/alerts/internal.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define RECHECK_MS 300000u
#define RETRY_MS 15000u

static void checked(struct hf_alerting *alerting, unsigned way, bool ok, const char *text)
{
    struct hf_alert_check *check = &alerting->checks[way];
    (void)snprintf(check->fault, sizeof(check->fault), "%s", ok ? "" : text);
    hf_encoding_clean(check->fault);
    check->running = false;
    check->again_ms = hf_boottime_ms() + (ok ? RECHECK_MS : RETRY_MS);
    alerting->checked_ms = 0;
}

void hf_alert_checks_tick(struct hf_alerting *alerting, unsigned ways, uint64_t now_ms)
{
    const struct hf_alerts_spec *spec = &hf_core_state(alerting->host->core)->spec.cluster.alerts;
    uint64_t of = hf_hash(0, spec, sizeof(*spec));
    for (unsigned way = 0; way < HF_WAYS; way++) {
        struct hf_alert_check *check = &alerting->checks[way];
        if (check->running || (check->of == of && now_ms < check->again_ms))
            continue;
        check->of = of;
        check->running = ways >> way & 1;
        if (check->running)
            hf_alert_job_start(alerting, way, NULL, checked);
        else
            check->fault[0] = '\0';
    }
}

void hf_alert_checks_local(const struct hf_alerting *alerting, json_t *warnings)
{
    for (unsigned way = 0; way < HF_WAYS; way++) {
        const char *fault = alerting->checks[way].fault;
        if (!fault[0])
            continue;
        json_t *warning =
            hf_warning(warnings, HF_WARNING_ALERTS_WAY, "%s cannot send alerts by %s: %s",
                       alerting->host->node.name, hf_way_word(way), fault);
        hf_warning_hint(warning, "Every node must be able to send alerts. Fix that node or "
                                 "cluster.yaml, then run on that node: holdfast alerts test");
        (void)json_object_update_new(warning, json_pack("{s:s, s:o}", "way", hf_way_word(way),
                                                        "fault", hf_control_text(fault)));
    }
}

void hf_alert_checks_warn(const struct hf_alerting *alerting, json_t *warnings)
{
    const struct hf_spec *spec = &hf_core_state(alerting->host->core)->spec;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_word *word = hf_voice_word(alerting->voice, n);
        for (size_t at = 0; word && at < json_array_size(word->sees); at++) {
            json_t *seen = json_array_get(word->sees, at);
            const char *code = json_string_value(json_object_get(seen, "code"));
            if (!code || hf_warning_find(code) != HF_WARNING_ALERTS_WAY)
                continue;
            json_t *warning = json_copy(seen);
            (void)json_object_set_new(warning, "node", hf_json_node(spec, n));
            (void)json_array_append_new(warnings, warning);
        }
    }
}
