/*
 * unseen.c - instances of which a node does not know yet whether they run there, and why.
 */
#include <stdio.h>
#include <string.h>

#include "daemon/status/warning.h"
#include "daemon/words/json.h"

#define USUAL_MS 1500u /* it is known long before */

/* NULL: it is known, or soon will be. */
static const char *why_here(const struct hf_status_input *input, uint16_t instance)
{
    struct hf_local_view here;
    if (!input->local)
        return NULL;
    input->local(input->local_user, instance, &here);
    if (here.unseen)
        return "given-up";
    if (here.inspected || input->now_ms < here.asked_ms + USUAL_MS)
        return NULL;
    return here.glimpsed ? "disks" : "silent";
}

json_t *hf_status_unseen_json(const struct hf_status_input *input)
{
    json_t *all = json_object();
    for (uint16_t i = 0; i < input->state->instance_end; i++) {
        const char *name = input->state->spec.instances[i].name;
        const char *why = name[0] ? why_here(input, i) : NULL;
        if (why)
            (void)json_object_set_new(all, name, json_string(why));
    }
    return all;
}

static void warn(const struct hf_status_input *input, json_t *list, uint16_t i, uint8_t node,
                 const char *why)
{
    const struct hf_spec *spec = &input->state->spec;
    const char *name = hf_name_node(spec, node);
    bool disks = strcmp(why, "disks") == 0;
    char hint[2 * HF_NAME_MAX + 128];
    json_t *warning = hf_warning(
        list, HF_WARNING_NOT_INSPECTED,
        "%s: the instance's state on %s has been unknown since holdfastd started there: %s. %s",
        spec->instances[i].name, name,
        disks ? "its disks are not responding" : "the status check fails or hangs",
        strcmp(why, "given-up") == 0 ? "The instance is assumed to be running and is being "
                                       "stopped; if that hangs, the watchdog resets the node"
                                     : "The instance is assumed to be running and will be stopped "
                                       "unless its state is known within 10 s");
    (void)snprintf(
        hint, sizeof(hint), "On %s, %s", name,
        disks
            ? "check the path to the storage array (dmesg, multipath -ll)."
            : "run `journalctl -u holdfastd -n 50`, and check `ps` for hung processes in state D.");
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, i));
    (void)json_object_set_new(warning, "node", hf_json_node(spec, node));
}

void hf_warn_unseen(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    const char *name = input->state->spec.instances[i].name;
    for (uint8_t n = 0; n < input->state->node_end; n++) {
        const json_t *told = json_object_get(hf_status_notes_of(input, n), "unseen");
        bool heard = hf_status_current(input) && input->state->nodes[n].up;
        const char *why = n == input->self ? why_here(input, i)
                          : heard          ? json_string_value(json_object_get(told, name))
                                           : NULL;
        if (why)
            warn(input, list, i, n, why);
    }
}
