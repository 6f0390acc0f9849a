/* copies_why.c - how a member of a family came to be what it is, and the way on. */
#include <string.h>

#include "base/error.h"
#include "core/maintenance.h"
#include "core/replication/rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/other_site.h"
#include "daemon/status/remedy.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/promotion.h"
#include "daemon/words/reply.h"

bool hf_copies_say_unpromoted(const struct hf_status_input *input, uint16_t i,
                              struct hf_strbuf *text, struct hf_strbuf *hint)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[i];
    if (now->copy.role != HF_COPY_PRIMARY || !now->wanted || !hf_gave_up(now))
        return false;
    const struct hf_assessment a = hf_status_assess(input, i);
    uint16_t next = hf_promotion_candidate(&a);
    if (next == HF_INSTANCE_NONE && !hf_remedy_any_has(input, i, HF_REMEDY_STUCK))
        return false;
    const char *name = next == HF_INSTANCE_NONE ? NULL : state->spec.instances[next].name;
    hf_strbuf_addf(
        text, "no replica of %s can be promoted automatically: ", state->spec.instances[i].name);
    if (hf_in_maintenance(state, i)) {
        hf_strbuf_add(text, "the instance is in maintenance mode");
    } else if (!name) {
        hf_strbuf_add(text, "a replica cannot apply its relay log");
    } else if (!hf_member_is_lossless(state, next)) {
        const struct hf_copy_state *copy = &state->instances[next].copy;
        hf_strbuf_addf(text, "%s might be missing acknowledged commits", name);
        if (copy->role == HF_COPY_FOLLOWS && copy->stand != HF_STAND_SAFE) {
            hf_strbuf_add(text, " because ");
            hf_copies_say_unsafe(input, next, text);
        }
        hf_strbuf_add(hint, "Repair the primary to avoid data loss.");
    } else if (state->instances[next].phase != HF_ONLINE) {
        hf_strbuf_addf(text, "%s is synchronized but is not running", name);
    } else {
        hf_strbuf_addf(
            text, "%s is synchronized, but the loss of the primary's disk is not confirmed", name);
    }
    hf_remedy_advise(input, i, hint);
    return true;
}

/* Takes what stands in text. time_ms 0: it is so now. */
static void tell(json_t *story, uint64_t time_ms, struct hf_strbuf *text)
{
    (void)json_array_append_new(story, json_pack("{s:I, s:o}", "time_ms", (json_int_t)time_ms,
                                                 "text", hf_control_text(text->data)));
    hf_strbuf_clear(text);
}

static void tell_record(const struct hf_state *state, const struct hf_history_record *record,
                        const char *what, json_t *story)
{
    char why[HF_ERROR_TEXT_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_own_reason_text(&record->reason, &state->spec, record->instance, why, sizeof(why));
    hf_strbuf_addf(&text, "%s %s: %s", hf_name_instance(&state->spec, record->instance), what, why);
    tell(story, record->wall_ms, &text);
}

static void tell_promotion(const struct hf_state *state, uint16_t leader, json_t *story)
{
    const struct hf_history_record *promoted = hf_copies_newest(state, leader, HF_COPY_PROMOTE);
    if (!promoted || state->instances[leader].copy.role != HF_COPY_PRIMARY)
        return;
    if (hf_is_member(state, leader)) { /* the timeline has the cause */
        tell_record(state, promoted, "was promoted", story);
        return;
    }
    const struct hf_history_record *gave =
        promoted->reason.instance != leader
            ? hf_copies_newest(state, promoted->reason.instance, HF_COPY_GIVE_WAY)
            : NULL;
    bool by_itself = gave && gave->reason.code == HF_REASON_GIVES_WAY;
    if (gave)
        tell_record(state, gave, "was stopped", story);
    tell_record(state, promoted,
                by_itself ? "was promoted automatically"
                : gave    ? "was promoted by an administrator"
                          : "was promoted",
                story);
}

static void tell_copy(const struct hf_status_input *input, uint16_t i, json_t *story)
{
    const struct hf_state *state = input->state;
    const struct hf_copy_state *copy = &state->instances[i].copy;
    const struct hf_history_record *left = hf_copies_newest(state, i, HF_COPY_STAND);
    uint16_t leader = hf_copy_leader(state, i);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (copy->was_safe && left && left->number != HF_STAND_SAFE && copy->stand != HF_STAND_SAFE)
        tell_record(state, left, "is no longer synchronized", story);
    hf_strbuf_addf(&text, "The instance is a replica of %s and is ",
                   hf_copy_is_vacant(state, i) ? state->spec.instances[hf_copy_root(state, i)].name
                   : leader == i               ? "the other site"
                                               : state->spec.instances[leader].name);
    if (hf_rule_guarantees(state, i)) {
        hf_strbuf_add(&text, "synchronized: it has every commit that the primary acknowledged");
    } else if (copy->stand == HF_STAND_SAFE) {
        hf_strbuf_add(&text, "synchronized under quorum commit: it can lag, and a failover "
                             "promotes the replica with the most data");
    } else {
        hf_strbuf_add(&text, "not synchronized: ");
        hf_copies_say_unsafe(input, i, &text);
        if (!hf_stand_votes(copy->stand))
            hf_strbuf_add(&text, ". It can only be promoted manually");
    }
    if (hf_copies_amiss(input, i)[0])
        hf_strbuf_addf(&text, ". The replica reports: %s", hf_copies_amiss(input, i));
    tell(story, 0, &text);
}

static void tell_standby(const struct hf_status_input *input, uint16_t i, json_t *story)
{
    const struct hf_state *state = input->state;
    const char *name = state->spec.instances[i].name;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (state->instances[i].copy.role == HF_COPY_KEPT)
        hf_strbuf_addf(&text, "%s is stopped with its data retained", name);
    else if (hf_copy_is_vacant(state, i))
        hf_strbuf_addf(&text, "%s is waiting for a standby leader", name);
    else if (hf_copy_leader(state, i) == i)
        hf_strbuf_addf(&text, "%s replicates asynchronously from the other site (%s)", name,
                       hf_other_site_addresses(state, i).text);
    else
        hf_strbuf_addf(&text, "%s replicates from the standby leader %s", name,
                       state->spec.instances[hf_copy_leader(state, i)].name);
    hf_strbuf_add(&text, ". This site accepts no writes until it is promoted");
    tell(story, 0, &text);
}

static void tell_role(const struct hf_status_input *input, uint16_t i, json_t *story)
{
    const struct hf_state *state = input->state;
    uint16_t leader = hf_copy_leader(state, i);
    uint8_t role = state->instances[i].copy.role;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (hf_copy_is_standby(state, i)) {
        tell_standby(input, i, story);
        return;
    }
    if (role == HF_COPY_FOLLOWS) {
        tell_copy(input, i, story);
        return;
    }
    if (role == HF_COPY_KEPT && leader == i)
        hf_strbuf_add(&text,
                      "The instance is stopped with its data retained; this site has no primary");
    else if (role == HF_COPY_KEPT)
        hf_strbuf_addf(&text, "The instance is stopped with its data retained; %s is the primary",
                       state->spec.instances[leader].name);
    else
        hf_strbuf_addf(&text, "%s is the primary; synchronized replicas: %u of %u",
                       hf_is_member(state, i) ? state->spec.instances[i].name : "The instance",
                       hf_copies_safe(state, i, NULL), hf_copies_to_be_safe(state, i));
    tell(story, 0, &text);
}

/* What status warns of it is the rest of the story; the first with advice has the way on. */
static void tell_troubles(const struct hf_status_input *input, uint16_t i, json_t *story,
                          json_t *why)
{
    json_t *list = json_array();
    hf_warn_copies(input, list, i);
    if (hf_copy_leader(input->state, i) != i &&
        input->state->instances[hf_copy_leader(input->state, i)].phase != HF_ONLINE)
        hf_warn_copies(input, list, hf_copy_leader(input->state, i));
    const char *before = json_string_value(json_object_get(why, "hint"));
    const char *hint = json_string_value(json_object_get(json_array_get(list, 0), "hint"));
    bool instead = !before || input->state->instances[i].copy.role == HF_COPY_KEPT;
    for (size_t w = 0; w < json_array_size(list); w++)
        (void)json_array_append_new(story,
                                    json_pack("{s:i, s:O}", "time_ms", 0, "text",
                                              json_object_get(json_array_get(list, w), "text")));
    if (hint)
        (void)json_object_set_new(
            why, "hint",
            instead ? json_string(hint)
                    : json_sprintf("%s%s Otherwise: %s", hint,
                                   hint[0] && hint[strlen(hint) - 1] == '.' ? "" : ".", before));
    json_decref(list);
}

void hf_copies_why(const struct hf_status_input *input, uint16_t i, json_t *why)
{
    json_t *copy = hf_copies_json(input, i);
    if (json_is_object(copy) && !hf_is_group(input->state, i) && hf_status_current(input)) {
        json_t *story = json_array();
        tell_promotion(input->state, hf_copy_leader(input->state, i), story);
        tell_role(input, i, story);
        tell_troubles(input, i, story, why);
        (void)json_object_set_new(copy, "story", story);
    }
    (void)json_object_set_new(why, "copy", copy);
}
