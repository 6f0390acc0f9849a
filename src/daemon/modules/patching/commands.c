/* commands.c - the commands that show, start, pause, resume and abort a patch run. */
#include <stdio.h>
#include <string.h>

#include "config/unit.h"
#include "daemon/modules/patching/internal.h"
#include "daemon/modules/poolers/poolers.h"
#include "daemon/status/patch.h"
#include "daemon/words/reply.h"

static void answer_report(struct hf_host *host, uint64_t connection)
{
    struct hf_patching *patching = HF_STATE(host, patching);
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    bool administers = hf_control_role(host->control, connection) == HF_ROLE_ADMINISTER;
    json_t *report = hf_status_patch_report(&input, patching->packages, administers);
    hf_poolers_report(host, report);
    hf_host_answer(host, connection, hf_control_ok(report));
}

/* At most three lines, without control characters. */
static bool are_commands(const char *text)
{
    unsigned lines = 1, length = 0;
    for (; *text; text++) {
        lines += *text == '\n';
        length = *text == '\n' ? 0 : length + 1;
        if (lines > 3 || length > HF_PATCH_COMMAND_MAX || *text == 0x7f ||
            ((unsigned char)*text < ' ' && *text != '\n'))
            return false;
    }
    return true;
}

/* Returns an error text, or NULL. */
static const char *read_terms(const struct hf_control_patch *given, struct hf_patch_terms *ret)
{
    *ret =
        (struct hf_patch_terms){.reboot_s = given->reboot_s ? given->reboot_s : HF_PATCH_REBOOT_S,
                                .update_s = given->update_s ? given->update_s : HF_PATCH_UPDATE_S};
    while (given->reboot && ret->reboot < HF_REBOOTS &&
           strcmp(given->reboot, hf_patch_reboot_word(ret->reboot)) != 0)
        ret->reboot++;
    if (ret->reboot == HF_REBOOTS)
        return "the field 'reboot' must be auto, never or always";
    if (given->despite && strcmp(given->despite, "verdict") == 0)
        ret->despite = HF_DESPITE_VERDICT;
    else if (given->despite && strcmp(given->despite, "policy") == 0)
        ret->despite = HF_DESPITE_RULE;
    else if (given->despite)
        return "the field 'despite' must be verdict or policy";
    if (given->window && (!hf_window_parse(given->window, &ret->from_min, &ret->to_min) ||
                          ret->from_min == ret->to_min || !hf_patch_terms_valid(ret)))
        return "the field 'window' must be two different times of day, as in 01:00-04:00";
    if (given->commands && !are_commands(given->commands))
        return "the field 'commands' must be at most three lines of at most 250 bytes, without "
               "control characters";
    return NULL;
}

/* Sessions cannot pass commands: that would give holdfast-web a root shell. */
static json_t *refusal_of(struct hf_host *host, uint64_t connection,
                          const struct hf_control_patch *given, struct hf_patch_terms *ret)
{
    const char *wrong = read_terms(given, ret);
    if (wrong)
        return hf_control_error("bad-request", wrong, NULL);
    if (given->commands && !hf_control_account(host->control, connection)[0])
        return hf_control_error(
            "not-permitted",
            "custom patch commands run as root and cannot be submitted through the console or the "
            "API. Nothing was changed",
            "Log in to a node and pass the commands to `holdfast patch start`.");
    return NULL;
}

void hf_command_patch(struct hf_host *host, uint64_t connection,
                      const struct hf_control_request *request)
{
    if (request->verb == HF_CONTROL_PATCH && !request->dry_run) {
        answer_report(host, connection);
        return;
    }
    if (request->verb == HF_CONTROL_PATCH) {
        hf_poolers_foresee(host, connection, request);
        return;
    }
    struct hf_event_request out = {.verb = HF_VERB_PATCH,
                                   .instance = HF_INSTANCE_NONE,
                                   .node = HF_NODE_NONE,
                                   .words = request->patch.commands};
    out.patch.op = request->verb == HF_CONTROL_PATCH_START    ? HF_PATCH_OP_START
                   : request->verb == HF_CONTROL_PATCH_PAUSE  ? HF_PATCH_OP_PAUSE
                   : request->verb == HF_CONTROL_PATCH_RESUME ? HF_PATCH_OP_RESUME
                                                              : HF_PATCH_OP_ABORT;
    json_t *refusal = refusal_of(host, connection, &request->patch, &out.patch.terms);
    if (refusal) {
        hf_host_answer(host, connection, refusal);
        return;
    }
    struct hf_command *command = hf_command_new(host, connection);
    if (!command)
        return;
    (void)snprintf(out.text, sizeof(out.text), "%.63s", hf_control_user(host->control, connection));
    if (out.patch.terms.despite == HF_DESPITE_RULE)
        hf_log_warning("patch: %s overrides policy.survive", out.text);
    hf_poolers_submit(host, command, request, &out);
}
