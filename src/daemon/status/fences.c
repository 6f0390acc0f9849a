/*
 * fences.c - what a fence has left behind on a node, or is not as the file says: a path to the
 * disks that is shut, a watchdog with another time.
 */
#include <stdio.h>

#include "base/error.h"
#include "core/path.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

/* The agent of the first bit that is set; NULL = it is no longer in the file. */
static const struct hf_agent_spec *shut_by(const struct hf_state *state, uint8_t n)
{
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    for (unsigned f = 0; f < cluster->fencing_count; f++) {
        if (hf_path_shut(&state->nodes[n]) & hf_path_bit(cluster, f))
            return hf_spec_agent(cluster, f);
    }
    return NULL;
}

static json_t *warn_shut(const struct hf_status_input *input, json_t *list, uint8_t n)
{
    const struct hf_node_state *node = &input->state->nodes[n];
    const struct hf_agent_spec *agent = shut_by(input->state, n);
    const char *name = input->state->spec.nodes[n].name;
    bool back = input->view.members >> n & 1;
    char hint[HF_ERROR_TEXT_MAX];
    json_t *warning =
        hf_warning(list, HF_WARNING_PATH_SHUT, "storage access for %s %s blocked by %s", name,
                   back || node->power_level & HF_PATH_SURE ? "is" : "might be",
                   agent ? agent->program : "a fence agent");
    if (!agent || agent->leave_off)
        (void)snprintf(hint, sizeof(hint),
                       "Restore access manually, but only after %s has been reset or has unmounted "
                       "all shared disks.",
                       name);
    else if (back)
        (void)snprintf(hint, sizeof(hint),
                       "%s has rejoined and will restore access once it has unmounted all shared "
                       "disks. If that hangs, reboot the node. Do not restore access manually.",
                       name);
    else
        (void)snprintf(hint, sizeof(hint),
                       "Holdfast restores access when %s has rejoined and cleaned up. Do not "
                       "restore it manually, because the node might still write. Only if you are "
                       "sure that the node is off or was reset, run: holdfast confirm-fenced %s",
                       name, name);
    hf_warning_hint(warning, hint);
    if (agent && !agent->leave_off && !back)
        hf_warning_check(input, warning,
                         (struct hf_advice){.verb = HF_VERB_CONFIRM_FENCED, .node = n});
    return warning;
}

/* The last that was done about its power was to give up its path. */
static bool was_left_shut(const struct hf_state *state, uint8_t n)
{
    const struct hf_history_record *record;
    for (uint64_t age = 0; (record = hf_history_at(state, age)) != NULL; age++) {
        if (record->type == HF_CHANGE_POWER && record->node == n)
            return record->reason.code == HF_REASON_PATH_LEFT_SHUT ||
                   record->choice.code == HF_REASON_PATH_LEFT_SHUT;
    }
    return false;
}

static bool lacks_a_disk(const struct hf_status_input *input, uint8_t n)
{
    for (uint16_t i = 0; input->lacks && i < input->state->instance_end; i++) {
        if (input->state->spec.instances[i].name[0] &&
            input->lacks(input->local_user, i, n) == HF_REASON_NODE_NO_DISK)
            return true;
    }
    return false;
}

static json_t *warn_path(const struct hf_status_input *input, json_t *list, uint8_t n)
{
    if (hf_path_shut(&input->state->nodes[n]))
        return warn_shut(input, list, n);
    if (!was_left_shut(input->state, n) || !lacks_a_disk(input, n))
        return NULL;
    json_t *warning =
        hf_warning(list, HF_WARNING_PATH_SHUT,
                   "storage access for %s was blocked by a fence agent and has not been restored",
                   input->state->spec.nodes[n].name);
    hf_warning_hint(
        warning,
        "Restore access manually on the storage switch, once the node has no shared disk mounted.");
    return warning;
}

static json_t *warn_watchdog(const struct hf_status_input *input, json_t *list, uint8_t n)
{
    const struct hf_state *state = input->state;
    long long has_s =
        json_integer_value(json_object_get(hf_status_notes_of(input, n), "watchdog_s"));
    long long wanted_s = (state->spec.cluster.watchdog_ms + 999) / 1000;
    long long waits_s = (hf_watchdog_ms(state, n) + 999) / 1000;
    char hint[HF_ERROR_TEXT_MAX];
    if (has_s <= 0 || !wanted_s || has_s == wanted_s || !state->nodes[n].up)
        return NULL;
    json_t *warning = hf_warning(list, HF_WARNING_WATCHDOG_TIME,
                                 "the watchdog on %s does not support a timeout of %lld s: it "
                                 "resets the node after %lld s, %s",
                                 state->spec.nodes[n].name, wanted_s, has_s,
                                 !waits_s           ? "and fencing does not rely on it"
                                 : has_s > wanted_s ? "and the other nodes wait that long"
                                                    : "which is sooner than configured");
    (void)snprintf(hint, sizeof(hint),
                   "To match the device, set in cluster.yaml: timings: {watchdog: %llds}", has_s);
    hf_warning_hint(warning, hint);
    return warning;
}

void hf_warn_fences(const struct hf_status_input *input, json_t *list, uint8_t n)
{
    json_t *path = warn_path(input, list, n), *watchdog = warn_watchdog(input, list, n);
    (void)json_object_set_new(path, "node", hf_json_node(&input->state->spec, n));
    (void)json_object_set_new(watchdog, "node", hf_json_node(&input->state->spec, n));
}
