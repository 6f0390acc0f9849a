/*
 * tests.c - the last test alert of each destination, for `holdfast alerts` and `holdfast validate`.
 *
 * Each node stores its own results and adds them to its report. A result has the hash of the
 * destination's settings, and counts only while those are in force.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/codec.h"
#include "daemon/modules/alerts/alerts.h"
#include "daemon/modules/alerts/internal.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/reply.h"

static uint64_t add_text(uint64_t hash, const char *text)
{
    return hf_hash(hash, text, strlen(text) + 1);
}

/* The hash is stored, so it must not depend on the layout of the structure. */
uint64_t hf_alert_settings_hash(struct hf_host *host, unsigned way)
{
    const struct hf_alerts_spec *spec = &hf_core_state(host->core)->spec.cluster.alerts;
    const char *const settings[HF_WAYS][4] = {
        [HF_WAY_WEBHOOK] = {spec->webhook, spec->header, spec->ca_file, spec->routing_key},
        [HF_WAY_MAIL] = {spec->mail, spec->from, spec->user, ""},
        [HF_WAY_COMMAND] = {spec->command, spec->user, "", ""}};
    uint64_t hash = add_text(way == HF_WAY_WEBHOOK ? spec->format : 0, host->node.cluster);
    for (unsigned k = 0; k < 4; k++)
        hash = add_text(hash, settings[way][k]);
    return hash >> 1; /* fits a JSON integer */
}

static void path_of(const struct hf_host *host, char ret[static PATH_MAX])
{
    (void)snprintf(ret, PATH_MAX, "%s/" HF_ALERT_TESTS_FILE, host->state_dir);
}

/* Without a readable file, the destinations count as untested. */
void hf_alert_tests_load(struct hf_host *host)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    char path[PATH_MAX];
    path_of(host, path);
    json_auto_t *file = json_load_file(path, 0, NULL);
    alerts->tests = json_is_object(file) ? json_incref(file) : json_object();
}

void hf_alert_tests_record(struct hf_host *host, unsigned way, uint64_t of, bool ok,
                           const char *text)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    char path[PATH_MAX];
    (void)json_object_set_new(alerts->tests, hf_way_word(way),
                              json_pack("{s:I, s:b, s:o, s:I}", "of", (json_int_t)of, "ok", ok,
                                        "text", hf_control_text(text), "time_ms",
                                        (json_int_t)hf_host_wall_ms(host)));
    char *all = json_dumps(alerts->tests, JSON_COMPACT);
    path_of(host, path);
    if (all)
        hf_host_persist(host, path, all, 0600, NULL, NULL);
    free(all);
    hf_report_send(host);
}

static json_t *current(struct hf_host *host, const json_t *tests, unsigned way)
{
    json_t *test = json_object_get(tests, hf_way_word(way));
    return test && hf_json_uint(test, "of") == hf_alert_settings_hash(host, way) ? test : NULL;
}

void hf_alert_tests_delivered(struct hf_host *host, unsigned way, const char *text)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    const json_t *test = current(host, alerts->tests, way);
    if (test && !hf_json_bool(test, "ok"))
        hf_alert_tests_record(host, way, hf_json_uint(test, "of"), true, text);
}

json_t *hf_alert_tests_json(struct hf_host *host, unsigned way)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    json_t *all = json_object();
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *tests = n == hf_core_self(host->core)
                                  ? alerts->tests
                                  : json_object_get(hf_report_all(host)[n], "alert_tests");
        if (!tests || !spec->nodes[n].name[0])
            continue;
        json_t *test = json_copy(current(host, tests, way));
        (void)json_object_del(test, "of"); /* derived from secrets */
        (void)json_object_set_new(all, spec->nodes[n].name, test ? test : json_null());
    }
    return all;
}
