/* policy.c - keeps each instance's minimum, and writes what its replicas verify. */
#include "daemon/modules/certificates/policy.h"

#include <string.h>

#include "base/cut.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/reply.h"
#include "driver/engines/server/tls.h"

#define MINIMUMS_FILE "%s/tls-minimums"

static const json_t *last_report(struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint8_t owner = state->instances[i].owner;
    return json_object_get(
        json_object_get(owner < HF_NODES_MAX ? hf_report_all(host)[owner] : NULL, "tls"),
        state->spec.instances[i].name);
}

const json_t *hf_tls_report_of(struct hf_host *host, uint16_t i)
{
    return hf_core_state(host->core)->instances[i].phase == HF_ONLINE ? last_report(host, i) : NULL;
}

static struct hf_tls_record record_in(const json_t *minimums, const char *name)
{
    const json_t *entry = json_object_get(minimums, name);
    uint64_t minimum = hf_json_uint(entry, "minimum");
    return (struct hf_tls_record){
        (uint32_t)hf_json_uint(entry, "config"), hf_json_uint(entry, "since"),
        minimum < HF_STRENGTH_FULL ? (enum hf_strength)minimum : HF_STRENGTH_FULL};
}

struct hf_tls_members hf_tls_members_of(struct hf_host *host, const json_t *minimums, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_spec *root = &state->spec.instances[hf_copy_root(state, i)];
    struct hf_tls_members ret = {.view = {.config = hf_tls_config(root), .complete = true}};
    uint16_t members[HF_MEMBERS_MAX];
    ret.view.now_ms = hf_host_wall_ms(host);
    ret.view.primary = hf_tls_report_of(host, hf_copy_leader(state, i));
    ret.view.minimum = hf_tls_merge((struct hf_tls_record){.config = ret.view.config},
                                    record_in(minimums, root->name))
                           .minimum;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        const json_t *report = hf_tls_report_of(host, members[k]);
        if (report) {
            ret.members[ret.view.count] = members[k];
            ret.view.reports[ret.view.count++] = report;
        } else if (one->wanted && one->copy.role != HF_COPY_GROUP &&
                   one->copy.role != HF_COPY_KEPT) {
            ret.view.complete = false;
        }
    }
    return ret;
}

/* ---- The minimums ---- */

json_t *hf_tls_minimums_load(const struct hf_host *host)
{
    char path[HF_PATH_MAX + sizeof(MINIMUMS_FILE)];
    hf_cut(path, sizeof(path), MINIMUMS_FILE, host->state_dir);
    json_auto_t *stored = json_load_file(path, 0, NULL);
    return json_is_object(stored) ? json_incref(stored) : json_object();
}

static void add_minimum(struct hf_host *host, const json_t *before, uint16_t root, bool witnessed,
                        json_t *out)
{
    const struct hf_state *state = hf_core_state(host->core);
    const char *name = state->spec.instances[root].name;
    struct hf_tls_view view = hf_tls_members_of(host, before, root).view;
    struct hf_tls_record record = record_in(before, name);
    if (record.config != view.config)
        record = (struct hf_tls_record){.config = view.config,
                                        .since = witnessed ? state->config_version : 0};
    for (unsigned n = 0; n < state->node_end; n++)
        record = hf_tls_merge(
            record, record_in(json_object_get(hf_report_all(host)[n], "tls_minimums"), name));
    view.minimum = record.minimum;
    (void)json_object_set_new(out, name,
                              json_pack("{s:I, s:I, s:i}", "config", (json_int_t)view.config,
                                        "since", (json_int_t)record.since, "minimum",
                                        hf_tls_minimum(&view)));
}

void hf_tls_minimums_update(struct hf_host *host, json_t *minimums, bool witnessed)
{
    const struct hf_state *state = hf_core_state(host->core);
    json_auto_t *now = json_object();
    char path[HF_PATH_MAX + sizeof(MINIMUMS_FILE)];
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *one = &state->spec.instances[i];
        if (one->name[0] && !one->copies.follows && one->tls.mode &&
            state->instances[i].copy.role != HF_COPY_NONE)
            add_minimum(host, minimums, i, witnessed, now);
    }
    if (json_equal(now, minimums))
        return;
    (void)json_object_clear(minimums);
    (void)json_object_update(minimums, now);
    char *text = json_dumps(now, JSON_COMPACT);
    hf_cut(path, sizeof(path), MINIMUMS_FILE, host->state_dir);
    if (text)
        hf_host_persist(host, path, text, 0600, NULL, NULL);
    free(text);
    hf_report_changed(host);
}

/* ---- A replica's file ---- */

/* A new primary's authority is needed before its promotion has ended. */
bool hf_tls_policy_text(struct hf_host *host, const struct hf_tls_view *view, uint16_t i,
                        struct hf_strbuf *out)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_tls_spec *tls = hf_spec_tls(&state->spec, &state->spec.instances[i]);
    const json_t *primary = last_report(host, hf_copy_leader(state, i));
    struct hf_tls_view all = *view;
    if (tls->mode && (!primary || hf_tls_is_outdated(view, primary)))
        return false;
    if (primary && !view->primary && all.count < HF_MEMBERS_MAX)
        all.reports[all.count++] = primary;
    enum hf_strength strength = tls->mode ? hf_tls_strength(&all) : HF_STRENGTH_PLAIN;
    enum hf_verify verify = strength == HF_STRENGTH_FULL     ? HF_VERIFY_FULL
                            : strength == HF_STRENGTH_ISSUER ? HF_VERIFY_ISSUER
                                                             : HF_VERIFY_NOTHING;
    hf_strbuf_addf(out, "%d%d%d%s\n%s", tls->mode != HF_TLS_OFF, verify, tls->ca[0] != 0,
                   strength == HF_STRENGTH_PLAIN ? "" : HF_TLS_ENCRYPTS,
                   hf_json_text(primary, "authority"));
    return true;
}
