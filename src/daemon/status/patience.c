/* patience.c - how long an owner may stand still, and why, as it told
 * (daemon/modules/failover_delay). */
#include <stdio.h>

#include "base/error.h"
#include "base/json.h"
#include "core/patience.h"
#include "daemon/status/past.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

static const char *const grounds[] = {
    [HF_PATIENCE_STATED] = "stated",     [HF_PATIENCE_STEADY] = "steady",
    [HF_PATIENCE_VIRTUAL] = "virtual",   [HF_PATIENCE_PAUSES] = "pauses",
    [HF_PATIENCE_RECOVERY] = "recovery", [HF_PATIENCE_CHEAP] = "cheap",
    [HF_PATIENCE_BOUNDED] = "bounded",   [HF_PATIENCE_KEY_RENEWAL] = "key-renewal",
};

static const json_t *owners_notes(const struct hf_status_input *input, uint16_t instance)
{
    uint8_t owner = input->state->instances[instance].owner;
    return hf_status_current(input) ? hf_status_notes_of(input, owner) : NULL;
}

/* A place of the instance's row; NULL = it has none. */
static json_t *told(const struct hf_status_input *input, uint16_t instance, size_t place)
{
    const json_t *of =
        json_object_get(json_object_get(owners_notes(input, instance), "patience"), "of");
    json_t *value =
        json_array_get(json_object_get(of, input->state->spec.instances[instance].name), place);
    return json_is_integer(value) && json_integer_value(value) >= 0 ? value : NULL;
}

/* Until its owner has told of the instance: the least, that of the node. */
json_t *hf_status_patience_ms(const struct hf_status_input *input, uint16_t instance)
{
    json_t *ms = told(input, instance, 0);
    if (!ms)
        ms = json_object_get(owners_notes(input, instance), "patience_ms");
    return json_is_integer(ms) ? json_copy(ms) : json_null();
}

static json_t *positive(const json_t *number)
{
    json_int_t value = json_integer_value(number);
    return value > 0 ? json_integer(value) : json_null();
}

json_t *hf_status_patience_json(const struct hf_status_input *input, uint16_t instance)
{
    const json_t *node = json_object_get(owners_notes(input, instance), "patience");
    const json_t *ground = told(input, instance, 1);
    size_t which = (size_t)json_integer_value(ground);
    if (!ground || which >= sizeof(grounds) / sizeof(grounds[0]))
        return json_null();
    return json_pack("{s:s, s:b, s:o, s:o, s:o}", "ground", grounds[which], "virtual",
                     hf_json_bool(node, "virtual"), "takeover_ms",
                     positive(told(input, instance, 2)), "pause_ms",
                     positive(json_object_get(node, "pause_ms")), "pause_time_ms",
                     positive(json_object_get(node, "pause_time_ms")));
}

/* Since it has left the ring. */
static uint64_t waited_ms(const struct hf_status_input *input, uint8_t node)
{
    uint64_t left_ms = input->past ? input->past->left_ms[node] : 0;
    uint64_t ms = left_ms && input->now_ms > left_ms ? input->now_ms - left_ms : 0;
    return ms < input->awaits_ms[node] ? ms : input->awaits_ms[node];
}

static void awaited_text(const struct hf_status_input *input, uint8_t node, char *text, size_t room)
{
    const struct hf_cluster_spec *cluster = &input->state->spec.cluster;
    char why[120] = "is auto, based on the expected failover time and the node's earlier pauses";
    if (cluster->patience_stated)
        (void)snprintf(why, sizeof(why), "is %g s", (double)cluster->patience_ms / 1000);
    (void)snprintf(text, room,
                   "%s is not responding and might be paused. The cluster has waited %.1f s and "
                   "will fail over its instances after at most %.1f s (timings.failover_delay %s)",
                   input->state->spec.nodes[node].name, (double)waited_ms(input, node) / 1000,
                   (double)input->awaits_ms[node] / 1000, why);
}

json_t *hf_status_awaited_json(const struct hf_status_input *input, uint16_t instance)
{
    uint8_t owner = input->state->instances[instance].owner;
    char text[HF_ERROR_TEXT_MAX];
    if (!hf_status_current(input) || owner >= HF_NODES_MAX || !input->awaits_ms[owner])
        return json_null();
    awaited_text(input, owner, text, sizeof(text));
    return json_pack("{s:o, s:I, s:I, s:o}", "node", hf_json_node(&input->state->spec, owner),
                     "waited_ms", (json_int_t)waited_ms(input, owner), "most_ms",
                     (json_int_t)input->awaits_ms[owner], "text", hf_control_text(text));
}

void hf_warn_awaited(const struct hf_status_input *input, json_t *list, uint8_t node)
{
    if (!input->awaits_ms[node])
        return;
    json_t *warning = hf_warning(list, HF_WARNING_NODE_AWAITED,
                                 "%s is not responding and might be paused. Its instances will "
                                 "fail over when the failover delay expires",
                                 input->state->spec.nodes[node].name);
    (void)json_object_set_new(warning, "node", hf_json_node(&input->state->spec, node));
    hf_warning_hint(warning, "No action is needed. The delay is set by timings.failover_delay and "
                             "usually lasts a few seconds.");
}
