/* remedy.c - puts the core's advice into words and commands. */
#include "daemon/status/remedy.h"

#include <string.h>

#include "base/error.h"
#include "core/maintenance.h"
#include "core/replication/repair.h"
#include "daemon/status/copies.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

static uint8_t node_of(const struct hf_state *state, uint16_t member)
{
    return hf_member_node(&state->spec.instances[member]);
}

static bool is_full(const struct hf_status_input *input, uint16_t member)
{
    json_auto_t *rooms = hf_status_instance_room_json(input, member);
    return hf_is_member(input->state, member) && json_array_size(rooms) &&
           hf_json_uint(json_array_get(rooms, 0), "free_bytes") < HF_REMEDY_FULL_BYTES;
}

const char *hf_remedy_obstacle(const struct hf_status_input *input, uint16_t member)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *one = &state->instances[member];
    const json_t *report = hf_status_notes_of(
        input, hf_is_member(state, member) ? node_of(state, member) : one->owner);
    const json_t *cause = json_object_get(json_object_get(report, "unpromotable"),
                                          state->spec.instances[member].name);
    if (one->phase != HF_ONLINE)
        return json_string_value(cause);
    if (is_full(input, member))
        return HF_REMEDY_FULL;
    const json_t *own = hf_copies_now(input, member);
    uint64_t said = hf_json_uint(own, "said");
    bool stuck = said & HF_SAID_DETACHED ? (said & HF_SAID_SKIPPED) == HF_SAID_NO_REPLAY
                                         : hf_json_bool(own, "apply_stuck");
    return stuck ? HF_REMEDY_STUCK : NULL;
}

bool hf_remedy_any_has(const struct hf_status_input *input, uint16_t instance, const char *cause)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(input->state, instance, members); k < count; k++) {
        const char *obstacle = hf_remedy_obstacle(input, members[k]);
        if (obstacle && strcmp(obstacle, cause) == 0)
            return true;
    }
    return false;
}

bool hf_remedy_is_accepted(const struct hf_status_input *input, struct hf_advice advice)
{
    return !input->core || hf_advice_is_accepted(input->core, &advice);
}

/* Returns false if there is no command, or if the core would refuse it. */
static bool write_command(const struct hf_status_input *input, struct hf_advice advice,
                          struct hf_strbuf *out)
{
    static const struct {
        const char *verb, *options;
    } forms[HF_VERBS] = {
        [HF_VERB_ONLINE] = {"online", ""},
        [HF_VERB_OFFLINE] = {"offline", " --yes --no-wait"}, /* a hung server may never stop */
        [HF_VERB_PROMOTE] = {"promote", ""},
        [HF_VERB_FAILOVER] = {"promote", " --failover"},
        [HF_VERB_RECOPY] = {"recopy", " --yes"}, /* only in JSON; every release has this name */
        [HF_VERB_RESUME] = {"resume", ""},
        [HF_VERB_MAINTENANCE_OFF] = {"maintenance off", ""},
    };
    const struct hf_spec *spec = &input->state->spec;
    struct hf_loss loss = {0};
    if (!forms[advice.verb].verb || !hf_remedy_is_accepted(input, advice))
        return false;
    hf_strbuf_addf(out, "holdfast %s %s%s%s", forms[advice.verb].verb,
                   advice.verb == HF_VERB_RESUME ? hf_name_node(spec, advice.node)
                                                 : hf_name_instance(spec, advice.instance),
                   forms[advice.verb].options,
                   hf_state_has_majority(input->state) ? "" : " --force");
    if (advice.verb == HF_VERB_PROMOTE)
        hf_copies_loss(input, advice.instance, &loss);
    if (loss.typed[0])
        hf_strbuf_addf(out, " --lose '%s'", loss.typed);
    return true;
}

static const char *purpose_of(const struct hf_status_input *input, struct hf_advice advice)
{
    struct hf_loss loss;
    if (advice.verb == HF_VERB_MAINTENANCE_OFF)
        return "To allow a failover or a promotion";
    if (advice.verb == HF_VERB_RESUME)
        return "To use a drained or quarantined node again";
    const struct hf_instance_state *one = &input->state->instances[advice.instance];
    if (advice.verb == HF_VERB_ONLINE)
        return one->reason.code == HF_REASON_COPY_IN_DOUBT
                   ? "To continue without any commits that another primary acknowledged"
                   : "To complete the election without data loss";
    hf_copies_loss(input, advice.instance, &loss);
    if (loss.typed[0])
        return "To accept the possible loss of acknowledged commits";
    return !hf_state_has_majority(input->state) || one->copy.proof != HF_PROOF_HOLDS
               ? "To promote without checking that no other member has newer commits"
               : "To promote without data loss";
}

void hf_remedy_say_absent(const struct hf_assessment *a, struct hf_strbuf *hint)
{
    if (a->evidence.unheard)
        hf_strbuf_addf(
            hint,
            "Start holdfastd on %s, which is running and might have a newer primary. If that is "
            "impossible, power that node off.",
            hf_name_node(&a->state->spec, (uint8_t)__builtin_ctzll(a->evidence.unheard)));
    else
        hf_strbuf_add(hint, "Wait: a majority was lost only seconds ago. Start the missing nodes "
                            "if they do not return.");
}

void hf_remedy_say_room(const struct hf_state *state, uint16_t i, struct hf_strbuf *out)
{
    const struct hf_instance_state *one = &state->instances[i];
    char wait[HF_ERROR_TEXT_MAX];
    if (!hf_waits_for_room(one) || !hf_state_has_majority(state) || hf_in_maintenance(state, i) ||
        !state->nodes[one->takeover.rejections[0].node].up)
        return;
    (void)hf_reason_text(&one->takeover.rejections[0].reason, &state->spec, wait, sizeof(wait));
    hf_strbuf_addf(out, "%s%s is %s; it starts automatically if that succeeds.",
                   out->length ? " " : "", state->spec.instances[i].name, wait);
}

void hf_remedy_advise(const struct hf_status_input *input, uint16_t instance,
                      struct hf_strbuf *hint)
{
    struct hf_strbuf HF_STRBUF_CLEANUP command;
    hf_strbuf_init(&command);
    const struct hf_assessment a = hf_status_assess(input, instance);
    const struct hf_advice advice = hf_advise_promotion(&a);
    uint16_t leader = hf_copy_leader(input->state, instance);
    if (hf_operation_locking(input->state, instance) && hf_is_held(input->state, leader)) {
        hf_strbuf_addf(hint, "%sAn operation has stopped it; run: holdfast operation follow",
                       hint->length ? " " : "");
        return;
    }
    hf_remedy_say_room(input->state, leader, hint);
    hf_strbuf_add(hint, hint->length ? " " : "");
    if (advice.verb == HF_VERB_PROMOTE && !hf_state_has_majority(input->state))
        hf_strbuf_add(hint, "An absent node might still run a primary; first make sure that it "
                            "does not. ");
    if (write_command(input, advice, &command))
        hf_strbuf_addf(hint, "%s, run: %s", purpose_of(input, advice), command.data);
    else if (advice.verb != HF_VERB_NONE)
        hf_strbuf_add(
            hint,
            "The cluster would refuse a promotion now. For the cause, run it with --dry-run.");
    else if (advice.waits)
        hf_remedy_say_absent(&a, hint);
    else if (input->view.unrecorded)
        hf_strbuf_add(hint, "No promotion can finish, because " HF_REMEDY_UNRECORDED);
    else if (hf_remedy_any_has(input, instance, HF_REMEDY_STUCK))
        hf_strbuf_add(
            hint,
            "Bring back the primary, or fix the apply error on the replicas; their server "
            "logs have the details. To lose the unapplied commits instead, including acknowledged "
            "ones, run STOP REPLICA and RESET REPLICA on one replica, and promote it.");
    else if (hf_remedy_any_has(input, instance, HF_REMEDY_FULL))
        hf_strbuf_add(hint, "No member can be promoted while its disk is full. Enlarge the disks, "
                            "or delete files that do not belong to the database.");
    else
        hf_strbuf_add(hint, "No member can be promoted now. Start or repair the last primary, or "
                            "wait if it is starting. You can also bring back a node that has a "
                            "replica. Restore a backup only if the data of all members is lost.");
}

bool hf_remedy_set(const struct hf_status_input *input, json_t *warning, struct hf_advice advice)
{
    struct hf_strbuf HF_STRBUF_CLEANUP command;
    hf_strbuf_init(&command);
    return write_command(input, advice, &command) &&
           json_object_set_new(warning, "command", json_string(command.data)) == 0;
}

/* Returns what becomes of the replica, and adds that to the warning. */
static enum hf_repair explain_repair(const struct hf_status_input *input, uint16_t replica,
                                     json_t *warning)
{
    static const struct {
        const char *word, *text;
    } forms[] = {
        [HF_REPAIR_DUE] = {"pending",
                           "Holdfast is about to set the replica's data aside and rebuild it."},
        [HF_REPAIR_QUEUED] =
            {"queued",
             "Holdfast rebuilds the replica when the rebuild of another member is complete."},
        [HF_REPAIR_NEEDED] = {"needed", "Holdfast does not rebuild the replica while commits need "
                                        "it, because they would block during the rebuild."},
        [HF_REPAIR_NO_SPACE] =
            {"no-space",
             "Holdfast rebuilds the replica when a second copy of the data fits on its disk."},
        [HF_REPAIR_RELAPSED] =
            {"repeated", "The replica has failed again after an automatic rebuild. Holdfast "
                         "repeats that rebuild only after you remove the data that it set aside."},
        [HF_REPAIR_MAINTENANCE] = {"maintenance",
                                   "Holdfast rebuilds the replica when maintenance mode ends."},
        [HF_REPAIR_OLD_FORMAT] = {"upgrade",
                                  "Holdfast rebuilds the replica when all nodes are upgraded."},
    };
    uint16_t leader = hf_copy_leader(input->state, replica);
    enum hf_repair repair =
        hf_repair_judge(input->state, replica, hf_json_uint(hf_copies_now(input, replica), "said"),
                        hf_json_uint(hf_copies_now(input, leader), "said"));
    const char *hint = hf_json_text(warning, "hint");
    if (repair == HF_REPAIR_NONE)
        return repair;
    (void)json_object_set_new(warning, "rebuild", json_string(forms[repair].word));
    (void)json_object_set_new(warning, "hint",
                              json_sprintf("%s%s%s", forms[repair].text, hint[0] ? " " : "", hint));
    return repair;
}

void hf_remedy_offer_rebuild(const struct hf_status_input *input, uint16_t replica, json_t *warning)
{
    const struct hf_assessment a = hf_status_assess(input, replica);
    const struct hf_advice advice = hf_advise_rebuild(&a, replica);
    enum hf_repair repair = explain_repair(input, replica, warning);
    if (repair == HF_REPAIR_DUE)
        return;
    const char *hint = hf_json_text(warning, "hint");
    if (advice.verb == HF_VERB_RECOPY && hf_remedy_is_accepted(input, advice))
        (void)json_object_set_new(
            warning, "hint",
            json_sprintf(
                "%s%sIf the problem persists, erase and rebuild the replica: holdfast rebuild %s",
                hint, hint[0] ? " " : "", input->state->spec.instances[replica].name));
}

void hf_remedy_attach(const struct hf_status_input *input, uint16_t instance, json_t *warning)
{
    const struct hf_assessment a = hf_status_assess(input, instance);
    if (!hf_operation_locking(input->state, instance))
        (void)hf_remedy_set(input, warning, hf_advise_promotion(&a));
}

void hf_remedy_attach_start(const struct hf_status_input *input, uint16_t instance, json_t *warning)
{
    const struct hf_assessment a = hf_status_assess(input, instance);
    (void)hf_remedy_set(input, warning, hf_advise_start(&a, instance));
}

void hf_remedy_say_progress(const struct hf_status_input *input, uint16_t member,
                            struct hf_strbuf *out)
{
    const struct hf_instance_state *one = &input->state->instances[member];
    const char *progress = hf_copies_start_text(input, member);
    const char *doing = one->copy.made ? "starting" : "being rewound or copied";
    if (one->phase == HF_ONLINE)
        doing = hf_copy_is_vacant(input->state, member) ? "applying the log that it has received"
                                                        : "catching up";
    hf_strbuf_addf(out, "%s is %s", input->state->spec.instances[member].name, doing);
    if (progress[0])
        hf_strbuf_addf(out, " (%s)", progress);
}
