/*
 * cause.c - why something was started.
 *
 * The cause of a start may be what kept the instance down until then: that holds no longer, and
 * there was no node that it left.
 */
#include <stdio.h>

#include "base/error.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

bool hf_reason_planned(uint16_t code)
{
    switch (code) {
    case HF_REASON_REQUESTED_MOVE:
    case HF_REASON_REQUESTED_RESTART:
    case HF_REASON_MAINTENANCE_OFF:
    case HF_REASON_OPERATION:
    case HF_REASON_REQUESTED_ONLINE:
    case HF_REASON_DRAINED:
    case HF_REASON_PATCH_TRIES:
    case HF_REASON_PATCH_HOME:
    case HF_REASON_FAILBACK:
    case HF_REASON_CERTIFICATE_REJECTED:
    case HF_REASON_KEPT_APART:
    case HF_REASON_KEPT_TOGETHER:
    case HF_REASON_MATE_CANNOT:
    case HF_REASON_CONFIGURED:
    case HF_REASON_REQUESTED_PROMOTION:
    case HF_REASON_SITE_PROMOTED:
    case HF_REASON_SITE_SWITCHOVER:
    case HF_REASON_SITE_HANDED_OVER:
    case HF_REASON_FOLLOWS_NOW:
    case HF_REASON_DEMOTED:
    case HF_REASON_REQUESTED_ANEW:
    case HF_REASON_ADOPTED:
    case HF_REASON_CREATED:
    case HF_REASON_FIRST_START:
        return true;
    default:
        return false;
    }
}

bool hf_reason_was_down(uint16_t code)
{
    switch (code) {
    case HF_REASON_ADOPTED:
    case HF_REASON_CREATED:
    case HF_REASON_FIRST_START:
    case HF_REASON_COLD_START:
    case HF_REASON_REQUESTED_ONLINE:
    case HF_REASON_RETRY:
    case HF_REASON_MENDED:
    case HF_REASON_TOO_MANY_FAILOVERS:
    case HF_REASON_NO_OWNER_LEFT:
    case HF_REASON_NO_ROOM:
    case HF_REASON_NO_ROOM_FOUND:
    case HF_REASON_STOPPED_FOR:
    case HF_REASON_WAITS_FOR:
    case HF_REASON_WAITS_FENCE:
    case HF_REASON_WAITS_POWER:
    case HF_REASON_NOT_FENCED:
        return true;
    default:
        return false;
    }
}

void hf_cause_text(const struct hf_reason *cause, const struct hf_spec *spec, char *text,
                   size_t room)
{
    const char *node = hf_name_node(spec, cause->node);
    const char *other = hf_name_instance(spec, cause->instance);
    switch (cause->code) {
    case HF_REASON_NO_OWNER_LEFT:
        (void)snprintf(text, room, "the instance had been waiting for an eligible node");
        return;
    case HF_REASON_NO_ROOM:
    case HF_REASON_NO_ROOM_FOUND:
        (void)snprintf(text, room, "the instance had been waiting for a node with enough capacity");
        return;
    case HF_REASON_STOPPED_FOR:
        (void)snprintf(text, room, "the instance had been stopped to free capacity for %s", other);
        return;
    case HF_REASON_WAITS_FOR:
        if (cause->instance < HF_INSTANCES_MAX &&
            hf_spec_is_group(&spec->instances[cause->instance]))
            (void)snprintf(
                text, room, "a primary%s was selected for %s",
                spec->instances[cause->instance].copies.site[0] ? " or standby leader" : "", other);
        else
            (void)snprintf(text, room, "the instance was waiting for %s to come online", other);
        return;
    case HF_REASON_WAITS_FENCE:
    case HF_REASON_WAITS_POWER:
    case HF_REASON_NOT_FENCED:
        (void)snprintf(text, room, "the instance had been waiting for %s to be fenced", node);
        return;
    default:
        (void)hf_reason_text(cause, spec, text, room);
    }
}

json_t *hf_json_cause(const struct hf_reason *cause, const struct hf_spec *spec)
{
    char text[HF_ERROR_TEXT_MAX];
    if (cause->code == HF_REASON_NONE)
        return json_null();
    hf_cause_text(cause, spec, text, sizeof(text));
    return json_pack("{s:s, s:o}", "code", hf_reason_word(cause->code), "text",
                     hf_control_text(text));
}

void hf_choice_text(const struct hf_reason *choice, const struct hf_reason *cause,
                    const struct hf_spec *spec, char *text, size_t room)
{
    const char *node = hf_name_node(spec, choice->node);
    bool by_order =
        choice->code == HF_REASON_TAKES_OVER_NEXT || choice->code == HF_REASON_TAKES_OVER_POSSIBLE;
    if (by_order && cause->code == HF_REASON_REQUESTED_MOVE && cause->node == choice->node)
        (void)snprintf(text, room, "%s takes over as the target of the move", node);
    else if (by_order && cause->code == HF_REASON_MOVES_ALONG)
        (void)snprintf(
            text, room,
            "%s takes over the instance to keep it on the same node as %s (together_with)", node,
            hf_name_instance(spec, cause->instance));
    else
        (void)hf_reason_text(choice, spec, text, room);
}
