/* members_why.c - `why` for a replicated instance: the primary's story, and which nodes could take
 * over. */
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/other_site.h"
#include "daemon/status/remedy.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

/* Returns JSON null if the member on that node could be promoted. */
static json_t *obstacle_json(const struct hf_status_input *input, uint16_t group, uint8_t node)
{
    const struct hf_state *state = input->state;
    uint16_t member = hf_copy_member_on(state, group, node);
    struct hf_reason reason = member == HF_INSTANCE_NONE
                                  ? hf_reason_node(HF_REASON_NOT_POSSIBLE, node)
                                  : hf_status_obstacle(state, member, node);
    if (member == HF_INSTANCE_NONE || reason.code != HF_REASON_NONE)
        return hf_json_reason(&reason, &state->spec);
    const struct hf_instance_state *now = &state->instances[member];
    if (hf_waits_for_room(now))
        return hf_json_reason(&now->takeover.rejections[0].reason, &state->spec);
    bool may_lead =
        hf_copy_is_standby(state, group) && !state->spec.instances[member].copies.delay_ms;
    const struct hf_assessment a = hf_status_assess(input, group);
    bool runs = (now->copy.stand == HF_STAND_SAFE || may_lead) && now->phase == HF_ONLINE;
    if (runs && (may_lead || hf_is_eligible(&a, member)))
        return json_null();
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (hf_copy_is_standby(state, group))
        hf_strbuf_add(&text, may_lead ? "the member is not running" : "the member is delayed");
    else if (runs && hf_remedy_obstacle(input, member))
        hf_strbuf_add(&text, hf_remedy_obstacle(input, member));
    else if (runs)
        hf_strbuf_add(&text, hf_assessed_member(&a, member)->locked_out
                                 ? "its server rejects Holdfast's login"
                                 : "the member is not running");
    else if (now->copy.role == HF_COPY_FOLLOWS)
        hf_copies_say_unsafe(input, member, &text);
    else
        hf_strbuf_add(&text, "the member is stopped");
    return json_pack("{s:s, s:o}", "code", hf_reason_word(HF_REASON_COPY_NOT_SAFE), "text",
                     hf_control_text(text.data));
}

static json_t *candidates_json(const struct hf_status_input *input, uint16_t group)
{
    const struct hf_state *state = input->state;
    uint16_t server = hf_group_server(state, group);
    uint8_t owner = state->instances[server].owner;
    uint8_t next = owner == HF_NODE_NONE ? HF_NODE_NONE : hf_status_next(input, server);
    json_t *list = json_array();
    for (uint64_t nodes = hf_spec_nodes(&state->spec); nodes; nodes &= nodes - 1) {
        uint8_t n = (uint8_t)__builtin_ctzll(nodes);
        json_t *obstacle = n == owner ? json_null() : obstacle_json(input, group, n);
        const char *role = json_is_null(obstacle) ? "could" : "not";
        if (n == owner || n == next)
            role = n == owner ? "owner" : "next";
        (void)json_array_append_new(list, json_pack("{s:o, s:s, s:o}", "node",
                                                    hf_json_node(&state->spec, n), "role", role,
                                                    "reason", obstacle));
    }
    return list;
}

static void explain_vacancy(const struct hf_status_input *input, uint16_t group, json_t *why)
{
    const struct hf_state *state = input->state;
    const struct hf_takeover *vacancy = &state->instances[group].takeover;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&text);
    hf_strbuf_init(&hint);
    (void)hf_vacancy_explain(input, group, &text, &hint);
    if (hf_copy_is_standby(state, group)) {
        (void)json_object_update_new(
            why,
            json_pack(
                "{s:I, s:o, s:n, s:o, s:o}", "since_ms",
                (json_int_t)state->instances[hf_copy_leader(state, group)].since_ms, "what",
                json_sprintf("%s is a standby without a leader", state->spec.instances[group].name),
                "because", "condition", hf_control_text(text.data), "hint",
                hf_control_text(hint.length ? hint.data : NULL)));
        return;
    }
    (void)json_object_update_new(
        why,
        json_pack("{s:o, s:o, s:o, s:o, s:I, s:n}", "what",
                  json_sprintf("%s is waiting for a primary", state->spec.instances[group].name),
                  "because", hf_json_reason(&vacancy->cause, &state->spec), "condition",
                  hf_control_text(text.data), "hint",
                  hf_control_text(hint.length ? hint.data : NULL), "since_ms",
                  (json_int_t)vacancy->noticed_ms, "copy"));
}

void hf_members_why(const struct hf_status_input *input, uint16_t group, json_t *why)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX], server = hf_group_server(state, group);
    json_t *list = json_array();
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++)
        (void)json_array_append_new(list, hf_member_json(input, members[k]));
    (void)json_object_update_new(why, json_pack("{s:o, s:b, s:o}", "instance",
                                                hf_json_instance(&state->spec, group), "wanted",
                                                hf_group_wanted(state, group), "members", list));
    (void)json_object_update_new(why, hf_group_roles_json(state, group));
    if (!hf_status_current(input))
        return;
    (void)json_object_set_new(why, "nodes", candidates_json(input, group));
    bool retained = hf_copy_is_standby(state, group) &&
                    hf_other_site_retained(state, group) != HF_INSTANCE_NONE;
    if (server == group && (hf_group_wanted(state, group) || retained))
        explain_vacancy(input, group, why);
}
