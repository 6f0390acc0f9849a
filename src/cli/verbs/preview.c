/* preview.c - predicts the effect of a request from the cluster status and the API's dry run. */
#include "cli/verbs/preview.h"

#include <stdio.h>
#include <strings.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/api/api.h"
#include "core/event.h"
#include "daemon/words/reply.h"

static const json_t *find(const json_t *status, const char *list, const char *key,
                          const char *value)
{
    const json_t *items = json_object_get(status, list);
    for (size_t i = 0; value[0] && i < json_array_size(items); i++)
        if (strcasecmp(hf_json_text(json_array_get(items, i), key), value) == 0)
            return json_array_get(items, i);
    return NULL;
}

static bool satisfied(const struct hf_control_request *request, const json_t *status)
{
    const json_t *node = find(status, "nodes", "name", request->node);
    const json_t *instance = find(status, "instances", "name", request->instance);
    bool online = hf_json_bool(instance, "wanted") && hf_json_is(instance, "phase", "online");
    if (request->verb == HF_CONTROL_MOVE)
        return online && node && hf_json_is(instance, "owner", hf_json_text(node, "name"));
    if (request->verb == HF_CONTROL_ONLINE)
        return online;
    if (request->verb == HF_CONTROL_OFFLINE)
        return instance && !hf_json_bool(instance, "wanted");
    if (request->verb == HF_CONTROL_DRAIN)
        return hf_json_bool(node, "drained") && !find(status, "instances", "owner", request->node);
    if (request->verb == HF_CONTROL_RESUME)
        return node && !hf_json_bool(node, "drained") && !hf_json_bool(node, "quarantined");
    if (request->verb == HF_CONTROL_CONFIRM_FENCED)
        return hf_json_bool(node, "fenced");
    if (request->verb == HF_CONTROL_TOKEN)
        return node && !hf_json_is(node, "state", "down");
    if (request->verb == HF_CONTROL_PATCH_PAUSE)
        return hf_json_is(json_object_get(status, "patch"), "state", "paused");
    if (request->verb == HF_CONTROL_PATCH_RESUME)
        return hf_json_is(json_object_get(status, "patch"), "state", "running");
    return request->verb == HF_CONTROL_REMOVE && !node;
}

bool hf_preview_satisfied(const json_t *request)
{
    struct hf_control_request parsed;
    struct hf_error error;
    json_auto_t *reply = hf_api_ask(json_pack("{s:s}", "verb", "status"));
    const json_t *status = json_object_get(reply, "data");
    return hf_control_parse(request, &parsed, &error) == 0 &&
           hf_json_bool(json_object_get(status, "cluster"), "current") &&
           !hf_answer_lacks(status, hf_control_needs(&parsed)) && satisfied(&parsed, status);
}

int hf_preview_unchanged(const struct hf_options *options)
{
    (void)puts(HF_ANSWER_UNCHANGED);
    return options->dry_run ? hf_answer_dry_run(options->json, false) : HF_EXIT_OK;
}

static json_t *check_preconditions(const struct hf_control_request *request, const json_t *status)
{
    const json_t *down = find(status, "nodes", "state", "down");
    if (request->verb == HF_CONTROL_CONFIRM_FENCED &&
        hf_json_is(find(status, "nodes", "name", request->node), "state", "up"))
        return hf_control_errorf(hf_reason_word(HF_REASON_NODE_IS_UP), NULL,
                                 "cannot confirm that %s is fenced: the node is up", request->node);
    if (request->verb == HF_CONTROL_RENEW_KEY && down)
        return hf_control_errorf(hf_reason_word(HF_REASON_NODE_DOWN), "Start or remove the node.",
                                 "cannot renew the cluster key: %s is down",
                                 hf_json_text(down, "name"));
    if (hf_control_verbs[request->verb].core_verb == HF_VERB_PATCH &&
        !json_object_get(status, "patch"))
        return hf_control_error(hf_reason_word(HF_REASON_PATCH_NONE), "no patch run is in progress",
                                NULL);
    return NULL;
}

/* For requests that do not affect placement. */
static json_t *check_unplanned(const struct hf_api_command *command)
{
    struct hf_api_cluster cluster;
    json_t *reply = hf_api_cluster_get(&cluster);
    if (!reply)
        reply = hf_api_foresee(command, &cluster);
    if (!reply)
        reply = check_preconditions(&command->parsed, cluster.data);
    hf_api_cluster_release(&cluster);
    return reply ? reply
                 : hf_control_ok(json_pack("{s:s++}", "text", "Planned action: ",
                                           hf_control_verbs[command->parsed.verb].text, "."));
}

static json_t *predict(const json_t *request, const struct hf_options *options)
{
    struct hf_api_command command = {0};
    struct hf_error error;
    if (hf_control_parse(request, &command.parsed, &error) < 0)
        return hf_control_error("bad-request", error.text, NULL);
    if (!hf_control_verbs[command.parsed.verb].planned)
        return check_unplanned(&command);
    json_auto_t *dry_run = json_deep_copy(request);
    (void)json_object_update_new(dry_run,
                                 json_pack("{s:b, s:b}", "dry_run", true, "force", options->force));
    return hf_api_action(dry_run);
}

int hf_preview(json_t *request, const struct hf_options *options)
{
    json_auto_t *owned = request, *reply = predict(owned, options);
    if (!hf_json_bool(reply, "ok"))
        return hf_answer_refused(reply);
    if (hf_preview_satisfied(owned))
        return hf_preview_unchanged(options);
    if (!options->json)
        (void)puts(hf_json_text(json_object_get(reply, "data"), "text"));
    int code = hf_answer_dry_run(options->json, true);
    return options->json ? hf_answer_print_json(reply) : code;
}
