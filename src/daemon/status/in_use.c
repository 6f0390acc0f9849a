/*
 * in_use.c - disks that somebody else has in hand, as the nodes told (daemon/modules/disk_use): a
 * warning, and the refusal of what would end without service.
 */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/finding_wire.h"
#include "base/json.h"
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/hint.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"
#include "driver/reply.h"

static struct hf_finding use_of(const struct hf_status_input *input, uint16_t instance,
                                uint8_t node)
{
    const struct hf_state *state = input->state;
    const json_t *one = json_object_get(json_object_get(hf_status_notes_of(input, node), "uses"),
                                        state->spec.instances[instance].name);
    bool owner = state->instances[instance].owner == node;
    bool told_as_owner = hf_json_bool(one, "here");
    /* A report with the wrong role predates a move. */
    return hf_finding_get(owner == told_as_owner ? one : NULL, "text", 0);
}

const char *hf_status_in_use(const struct hf_status_input *input, uint16_t instance, uint8_t node)
{
    return use_of(input, instance, node).text;
}

static enum hf_warning_code describe(struct hf_finding use, bool owner, char ret[HF_ERROR_TEXT_MAX])
{
    bool taken = use.code == HF_FINDING_DISK_TAKEN;
    (void)snprintf(ret, HF_ERROR_TEXT_MAX,
                   taken   ? "%s, which is using it on that node"
                   : owner ? "moving the instance would be delayed: its disk has %s"
                           : "the disk is in use on that node: %s",
                   use.text);
    return taken ? HF_WARNING_DISK_TAKEN : HF_WARNING_DISK_IN_USE;
}

json_t *hf_status_in_use_json(const struct hf_status_input *input, uint16_t instance, uint8_t node)
{
    struct hf_finding use = use_of(input, instance, node);
    char text[HF_ERROR_TEXT_MAX];
    if (!use.text[0])
        return NULL;
    enum hf_warning_code code =
        describe(use, node == input->state->instances[instance].owner, text);
    return json_pack("{s:s, s:o}", "code", hf_warning_name(code), "text", hf_control_text(text));
}

/* ret: HF_ERROR_TEXT_MAX */
static void advise(const struct hf_spec *spec, uint16_t i, uint8_t node, struct hf_finding use,
                   char *ret)
{
    const struct hf_reason taken = hf_reason_make(HF_REASON_DISK_TAKEN);
    if (use.code == HF_FINDING_DISK_TAKEN)
        (void)hf_hint_text(&taken, spec, i, ret, HF_ERROR_TEXT_MAX);
    else
        (void)snprintf(ret, HF_ERROR_TEXT_MAX,
                       "Release the disk on %s with the command shown in parentheses",
                       spec->nodes[node].name);
}

void hf_warn_in_use(const struct hf_status_input *input, json_t *list, uint16_t instance)
{
    const struct hf_spec *spec = &input->state->spec;
    const char *name = spec->instances[instance].name;
    uint64_t possible = hf_spec_possible(spec, &spec->instances[instance]);
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        struct hf_finding use = use_of(input, instance, possible >> n & 1 ? n : HF_NODE_NONE);
        bool owner = input->state->instances[instance].owner == n;
        char text[HF_ERROR_TEXT_MAX], advice[HF_ERROR_TEXT_MAX];
        if (!use.text[0])
            continue;
        enum hf_warning_code code = describe(use, owner, text);
        json_t *warning =
            owner ? hf_warning(list, code, "moving %s off %s would be delayed: its disk has %s",
                               name, spec->nodes[n].name, use.text)
                  : hf_warning(list, code, "%s cannot take over %s: %s", spec->nodes[n].name, name,
                               text);
        advise(spec, instance, n, use, advice);
        hf_warning_hint(warning, advice);
        (void)json_object_set_new(warning, "instance", hf_json_instance(spec, instance));
        (void)json_object_set_new(warning, "node", hf_json_node(spec, n));
    }
}

static json_t *refuse(const struct hf_status_input *input, uint16_t i, uint8_t node)
{
    const struct hf_spec *spec = &input->state->spec;
    const char *name = spec->instances[i].name, *text = hf_status_in_use(input, i, node);
    bool owner = input->state->instances[i].owner == node; /* the core gives it to no other one */
    char advice[HF_ERROR_TEXT_MAX], hint[HF_ERROR_TEXT_MAX + 100];
    if (!text[0])
        return NULL;
    advise(spec, i, node, use_of(input, i, node), advice);
    (void)snprintf(hint, sizeof(hint), "%s. Holdfast detects the change within seconds.%s", advice,
                   owner ? " Use --force to try anyway." : "");
    return hf_control_errorf("disk-in-use", hint, "cannot move %s: its disk is in use on %s: %s",
                             name, spec->nodes[node].name, text);
}

/* Without replay, the switchover would stop the primary, wait, and then be rolled back. */
json_t *hf_status_refuse_target(const struct hf_status_input *input, uint16_t member)
{
    const char *name = input->state->spec.instances[member].name;
    const struct hf_assessment a = hf_status_assess(input, member);
    const struct hf_member_evidence *own = hf_assessed_member(&a, member);
    if (member == a.leader)
        return NULL;
    if (own->apply_fails)
        return hf_control_apply_fails(name);
    if (hf_is_unreached(&a, member))
        return hf_control_unreachable(name);
    if (own->runs && own->faulty)
        return hf_control_unhealthy(name);
    const json_t *figures = hf_copies_now(input, member);
    if (hf_json_bool(figures, "replay_paused"))
        return hf_control_replay_paused(name);
    if (own->backlog && !input->state->spec.instances[member].copies.delay_ms)
        return hf_control_errorf(
            "copy-apply-lag",
            "The primary was not stopped. Wait until the replica has caught up, or name another "
            "node.",
            "cannot switch over: %s needs about %u s to apply the log that it has received", name,
            (unsigned)((hf_json_uint(figures, "backlog_ms") + 999) / 1000));
    return hf_control_slots_missing(name, hf_copies_missing_slots(input, member));
}

static json_t *refuse_member(const struct hf_status_input *input, uint16_t primary, uint8_t node)
{
    const struct hf_state *state = input->state;
    uint8_t target = node != HF_NODE_NONE ? node
                     : input->next        ? input->next(input->local_user, primary)
                                          : hf_status_next(input, primary);
    uint16_t member = target == HF_NODE_NONE ? (uint16_t)HF_INSTANCE_NONE
                                             : hf_copy_member_on(state, primary, target);
    return member == HF_INSTANCE_NONE ? NULL : hf_status_refuse_target(input, member);
}

json_t *hf_status_refuse_move(const struct hf_status_input *input, uint16_t instance, uint8_t node)
{
    const struct hf_instance_state *now = &input->state->instances[instance];
    if (hf_copy_is_standby(input->state, instance) &&
        hf_copy_meant(input->state, instance) == hf_copy_leader(input->state, instance))
        return NULL; /* a change of leader stops no server */
    if (hf_is_replica_member(input->state, instance))
        return hf_control_errorf(hf_reason_word(HF_REASON_IS_GROUP),
                                 "To switch over, name the instance: holdfast move INSTANCE NODE. "
                                 "To keep a replica on another node, change owners.possible.",
                                 "cannot move %s: a member stays on its node",
                                 input->state->spec.instances[instance].name);
    uint16_t server = hf_group_server(input->state, instance);
    if (hf_status_current(input) && hf_is_member(input->state, server))
        return refuse_member(input, server, node);
    if (!hf_status_current(input) || now->phase != HF_ONLINE)
        return NULL;
    json_t *refusal = refuse(input, instance, now->owner);
    if (refusal)
        return refusal;
    return refuse(input, instance, node == HF_NODE_NONE ? hf_status_next(input, instance) : node);
}

json_t *hf_status_refuse_drain(const struct hf_status_input *input, uint8_t node)
{
    json_t *refusal = NULL;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX && !refusal; i++)
        if (input->state->spec.instances[i].name[0] && input->state->instances[i].owner == node &&
            !hf_is_replica_member(input->state, i))
            refusal = hf_status_refuse_move(input, i, HF_NODE_NONE);
    return refusal;
}
