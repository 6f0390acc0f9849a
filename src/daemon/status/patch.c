/* patch.c - how a patch run stands, in words and as JSON, and how to go on when it has stopped. */
#include "daemon/status/patch.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/json.h"
#include "base/strbuf.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

static void add_reason(struct hf_strbuf *out, const struct hf_state *state,
                       const struct hf_reason *reason)
{
    char text[HF_ERROR_TEXT_MAX];
    (void)hf_reason_text(reason, &state->spec, text, sizeof(text));
    hf_strbuf_add(out, text);
}

static unsigned count_nodes(const struct hf_patch_run *run, enum hf_patch_step least)
{
    unsigned count = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        count += run->steps[n] >= least;
    return count;
}

static void add_window(struct hf_strbuf *out, const struct hf_patch_terms *terms)
{
    hf_strbuf_addf(out, "%02u:%02u-%02u:%02u", terms->from_min / 60u, terms->from_min % 60u,
                   terms->to_min / 60u, terms->to_min % 60u);
}

static void add_wait(struct hf_strbuf *out, const struct hf_state *state)
{
    const struct hf_patch_run *run = &state->patch;
    uint64_t up = 0;
    for (uint8_t n = 0; n < state->node_end; n++)
        up |= (uint64_t)state->nodes[n].up << n;
    struct hf_reason reason = hf_patch_hinders(state, run->node, up);
    uint16_t unsettled = hf_patch_unsettled(state, up);
    enum hf_patch_step step = hf_patch_step_now(run);
    if (reason.code != HF_REASON_NONE && (step != HF_PATCH_REBOOTING || reason.node != run->node)) {
        hf_strbuf_add(out, "; waiting: ");
        add_reason(out, state, &reason);
    } else if (unsettled != HF_INSTANCE_NONE && step == HF_PATCH_WAITING) {
        hf_strbuf_addf(out, "; waiting for %s to %s", state->spec.instances[unsettled].name,
                       hf_is_replica_member(state, unsettled) &&
                               !hf_copy_is_standby(state, unsettled)
                           ? "be synchronized"
                           : "come online");
    }
}

static void add_running(struct hf_strbuf *out, const struct hf_state *state)
{
    static const char *const doing[HF_PATCH_STEPS] = {
        [HF_PATCH_WAITING] = "is next",
        [HF_PATCH_JUDGING] = "is checking whether the cluster can run without it",
        [HF_PATCH_DRAINING] = "is being drained",
        [HF_PATCH_UPDATING] = "is being updated",
        [HF_PATCH_REBOOTING] = "is rebooting",
        [HF_PATCH_CHECKING] = "is being validated",
        [HF_PATCH_TRYING] = "is starting one instance to test the update",
        [HF_PATCH_SERVING] = "is running one instance to test the update",
        [HF_PATCH_RETURNING] = "is updated, and instances are moving back"};
    const struct hf_patch_run *run = &state->patch;
    const char *now = doing[hf_patch_step_now(run)];
    if (now) {
        hf_strbuf_addf(out, "%s %s", hf_name_node(&state->spec, run->node), now);
        add_wait(out, state);
        hf_strbuf_add(out, run->paused ? "; the run will pause after this node" : "");
    } else if (run->paused) {
        hf_strbuf_add(out, "paused");
    } else if (run->terms.from_min != run->terms.to_min) {
        hf_strbuf_add(out, "the next node will start in the window ");
        add_window(out, &run->terms);
    } else {
        hf_strbuf_add(out, "selecting the next node");
    }
}

static bool is_left_drained(const struct hf_state *state)
{
    const struct hf_patch_run *run = &state->patch;
    return run->node != HF_NODE_NONE && run->touched && state->nodes[run->node].drained;
}

static json_t *text_json(const struct hf_state *state)
{
    const struct hf_patch_run *run = &state->patch;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_addf(&out, "patch run, %u of %u nodes done: ", count_nodes(run, HF_PATCH_PATCHED),
                   count_nodes(run, HF_PATCH_WAITING));
    if (run->state == HF_PATCH_RUNNING)
        add_running(&out, state);
    else if (run->state == HF_PATCH_DONE)
        hf_strbuf_add(&out, "finished");
    else
        hf_strbuf_add(&out, run->state == HF_PATCH_FAILED ? "stopped" : "aborted");
    if (run->state != HF_PATCH_RUNNING && run->node != HF_NODE_NONE)
        hf_strbuf_addf(&out, " at %s (%s)", hf_name_node(&state->spec, run->node),
                       hf_patch_step_word((uint8_t)hf_patch_step_now(run)));
    if (run->reason.code != HF_REASON_NONE) {
        hf_strbuf_add(&out, ": ");
        add_reason(&out, state, &run->reason);
    }
    return hf_control_text(out.data);
}

static void add_mending(struct hf_strbuf *out, const struct hf_state *state)
{
    const struct hf_patch_run *run = &state->patch;
    const char *node = hf_name_node(&state->spec, run->reason.node);
    if (run->reason.instance != HF_INSTANCE_NONE)
        hf_strbuf_addf(out, "See holdfast why %s. ",
                       hf_name_instance(&state->spec, run->reason.instance));
    else if (run->reason.code == HF_REASON_PATCH_VERDICT)
        hf_strbuf_add(out, "See holdfast patch --dry-run. To accept the risk, resume with --yes. ");
    else if (run->reason.code == HF_REASON_PATCH_NOT_BACK ||
             run->reason.code == HF_REASON_NODE_DOWN)
        hf_strbuf_addf(out, "Check the power and console of %s. ", node);
    else if (run->touched)
        hf_strbuf_addf(out, "See /var/log/holdfast/patch.log on %s. ", node);
}

/* NULL = there is nothing to do. */
static json_t *hint_json(const struct hf_state *state)
{
    const struct hf_patch_run *run = &state->patch;
    const char *node = hf_name_node(&state->spec, run->node);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (run->state == HF_PATCH_FAILED) {
        if (is_left_drained(state))
            hf_strbuf_addf(&out, "%s stays drained; the remaining nodes were not changed. ", node);
        add_mending(&out, state);
        hf_strbuf_add(&out, "After fixing the cause, run `holdfast patch resume` to retry that "
                            "node. To end the run instead, use `holdfast patch abort`.");
    } else if (run->state == HF_PATCH_ABORTED && is_left_drained(state)) {
        hf_strbuf_addf(&out,
                       "%s stays drained. When its update has finished (systemctl status "
                       "holdfast-patch) and `holdfast validate` passes, run: holdfast resume %s",
                       node, node);
    } else if (run->paused) {
        hf_strbuf_add(&out, "To continue, run: holdfast patch resume");
    }
    return out.length ? hf_control_text(out.data) : NULL;
}

static json_t *brief_json(const struct hf_state *state)
{
    const struct hf_patch_run *run = &state->patch;
    return json_pack(
        "{s:s, s:b, s:o, s:o?, s:o, s:s?, s:I, s:o?, s:o?}", "state",
        hf_patch_state_word(run->state), "paused", run->paused, "text", text_json(state), "hint",
        hint_json(state), "node", hf_json_node(&state->spec, run->node), "step",
        run->node == HF_NODE_NONE ? NULL : hf_patch_step_word((uint8_t)hf_patch_step_now(run)),
        "since_ms", (json_int_t)(run->ended_ms ? run->ended_ms : run->since_ms), "reason",
        run->reason.code ? hf_json_reason(&run->reason, &state->spec) : NULL, "detail",
        run->detail[0] ? hf_control_text(run->detail) : NULL);
}

json_t *hf_status_patch_json(const struct hf_status_input *input)
{
    return hf_patch_is_open(&input->state->patch) ? brief_json(input->state) : NULL;
}

void hf_warn_patch(const struct hf_status_input *input, json_t *list)
{
    const struct hf_state *state = input->state;
    const struct hf_patch_run *run = &state->patch;
    if (run->state != HF_PATCH_FAILED)
        return;
    json_t *text = text_json(state), *detail = hf_control_text(run->detail);
    json_t *warning =
        hf_warning(list, HF_WARNING_PATCH_FAILED, "%s%s%s", text ? json_string_value(text) : "",
                   run->detail[0] ? ": " : "", detail ? json_string_value(detail) : "");
    (void)json_object_set_new(warning, "hint", hint_json(state));
    (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)run->ended_ms));
    if (run->node != HF_NODE_NONE)
        (void)json_object_set_new(warning, "node", hf_json_node(&state->spec, run->node));
    json_decref(text);
    json_decref(detail);
}

/* ---- The report ---- */

static json_t *packages_json(const json_t *told)
{
    const json_t *changes = json_object_get(told, "changes");
    json_t *list = json_array();
    for (size_t k = 0; k < json_array_size(changes); k++) {
        const json_t *one = json_array_get(changes, k);
        (void)json_array_append_new(
            list, json_pack("{s:o, s:o, s:o}", "name",
                            hf_control_text(json_string_value(json_array_get(one, 0))), "before",
                            hf_control_text(json_string_value(json_array_get(one, 1))), "after",
                            hf_control_text(json_string_value(json_array_get(one, 2)))));
    }
    return list;
}

static json_t *node_json(const struct hf_state *state, uint8_t n, const json_t *told)
{
    const struct hf_patch_run *run = &state->patch;
    bool known = hf_json_uint(told, "run") == run->begun_ms && !hf_json_bool(told, "unknown");
    return json_pack("{s:o, s:s, s:b, s:b, s:o, s:o?, s:I}", "name", hf_json_node(&state->spec, n),
                     "step", hf_patch_step_word(run->steps[n]), "drained", state->nodes[n].drained,
                     "rebooted", (int)(run->rebooted >> n & 1), "served",
                     hf_json_instance(&state->spec, (uint16_t)(run->served[n] - 1u)), "packages",
                     known ? packages_json(told) : NULL, "packages_left_out",
                     known ? json_integer_value(json_object_get(told, "more")) : (json_int_t)0);
}

struct outages {
    uint64_t count, total_ms, longest_ms;
};

/* The state counts the restarts of each member. Those of replicas are not outages. */
static struct outages outages_of_group(const struct hf_state *state, uint16_t group)
{
    const struct hf_patch_run *run = &state->patch;
    struct outages sum = {0};
    uint64_t end = state->history_count;
    for (uint64_t n = end > HF_HISTORY_MAX ? end - HF_HISTORY_MAX : 0; n < end; n++) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        if (record->type != HF_CHANGE_PHASE || record->phase != HF_ONLINE ||
            record->wall_ms < run->begun_ms || (run->ended_ms && record->wall_ms > run->ended_ms) ||
            hf_group_of(state, record->instance) != group || hf_record_is_of_replica(state, n))
            continue;
        uint64_t ms = hf_history_outage(state, n).ms;
        sum.count += ms > 0;
        sum.total_ms += ms;
        sum.longest_ms = ms > sum.longest_ms ? ms : sum.longest_ms;
    }
    return sum;
}

static json_t *instance_json(const struct hf_state *state, uint16_t i)
{
    HF_ASSERT(i < HF_INSTANCES_MAX);
    const struct hf_instance_state *now = &state->instances[i];
    struct outages outages = {now->patch_outages, now->patch_outage_ms, now->patch_longest_ms};
    if (hf_is_group(state, i))
        outages = outages_of_group(state, i);
    return json_pack("{s:o, s:o, s:o, s:I, s:I, s:I}", "name", hf_json_instance(&state->spec, i),
                     "home", hf_json_node(&state->spec, (uint8_t)(now->patch_home - 1u)), "owner",
                     hf_json_node(&state->spec, state->instances[hf_group_server(state, i)].owner),
                     "outages", (json_int_t)outages.count, "outage_ms",
                     (json_int_t)outages.total_ms, "longest_ms", (json_int_t)outages.longest_ms);
}

static json_t *terms_json(const struct hf_patch_run *run, bool commands)
{
    static const char *const keys[] = {"command", "before", "after"};
    static const char *const despite[HF_DESPITES] = {NULL, "verdict", "policy"};
    struct hf_strbuf HF_STRBUF_CLEANUP window;
    char lines[HF_PATCH_WORDS_MAX], *rest = lines;
    hf_strbuf_init(&window);
    if (run->terms.from_min != run->terms.to_min)
        add_window(&window, &run->terms);
    json_t *terms = json_pack(
        "{s:s, s:s?, s:s?, s:I, s:I}", "reboot", hf_patch_reboot_word(run->terms.reboot), "window",
        window.length ? window.data : NULL, "despite", despite[run->terms.despite], "reboot_s",
        (json_int_t)run->terms.reboot_s, "update_s", (json_int_t)run->terms.update_s);
    memcpy(lines, run->commands, sizeof(lines));
    for (unsigned k = 0; k < 3; k++) {
        const char *line = strsep(&rest, "\n");
        (void)json_object_set_new(terms, keys[k],
                                  hf_control_text(!line || !line[0] ? NULL
                                                  : commands        ? line
                                                                    : "(hidden)"));
    }
    return terms;
}

json_t *hf_status_patch_report(const struct hf_status_input *input,
                               json_t *const packages[HF_NODES_MAX], bool commands)
{
    const struct hf_state *state = input->state;
    const struct hf_patch_run *run = &state->patch;
    json_t *report = run->state == HF_PATCH_NEVER ? json_pack("{s:s, s:s}", "state", "none", "text",
                                                              "no patch run has been started")
                                                  : brief_json(state);
    (void)json_object_update_new(report,
                                 json_pack("{s:I, s:b}", "time_ms", (json_int_t)input->wall_ms,
                                           "current", hf_status_current(input)));
    if (run->state == HF_PATCH_NEVER)
        return report;
    json_t *nodes = json_array(), *instances = json_array();
    for (uint8_t n = 0; n < state->node_end; n++)
        if (run->steps[n] != HF_PATCH_OUTSIDE && state->spec.nodes[n].name[0])
            (void)json_array_append_new(nodes, node_json(state, n, packages[n]));
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (state->spec.instances[i].name[0] && !hf_is_member(state, i))
            (void)json_array_append_new(instances, instance_json(state, i));
    (void)json_object_update_new(
        report,
        json_pack("{s:I, s:o?, s:o, s:o, s:o, s:o}", "begun_ms", (json_int_t)run->begun_ms,
                  "ended_ms", run->ended_ms ? json_integer((json_int_t)run->ended_ms) : NULL, "by",
                  hf_control_text(run->who), "terms", terms_json(run, commands), "nodes", nodes,
                  "instances", instances));
    return report;
}
