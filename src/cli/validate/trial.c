/*
 * validate --storage: has the daemons try the disks of instances that are offline, an instance at a
 * time, and puts what they say to the facts of each node, where the rules find it.
 */
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/validate/source.h"

/* The daemons give each other 55 s (daemon/modules/facts/gather.h). */
#define WAIT_MS 70000

struct listener {
    struct hf_validate_source *source;
    struct hf_progress *progress;
    const char *instance;
};

static void put(json_t *facts, json_t *result)
{
    if (!json_object_get(facts, "trial"))
        (void)json_object_set_new(facts, "trial", json_array());
    (void)json_array_append_new(json_object_get(facts, "trial"), result);
}

static void put_refusal(json_t *facts, const char *instance, const char *why)
{
    put(facts, json_pack("{s:s, s:s}", "instance", instance, "refused", why));
}

static void refuse(struct hf_validate_source *source, const char *instance, const char *why)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (source->facts[n])
            put_refusal(source->facts[n], instance, why);
}

static bool on_line(void *user, const json_t *line)
{
    const struct listener *listener = user;
    char doing[HF_NAME_MAX + 80];
    uint8_t n = hf_spec_find_node(listener->source->spec, hf_json_text(line, "node"));
    const json_t *answer = json_object_get(line, "facts");
    size_t i = 0;
    json_t *result = NULL;
    (void)snprintf(doing, sizeof(doing), "testing the disks of %s: %u of %u nodes are done",
                   listener->instance, (unsigned)hf_json_int(line, "heard"),
                   (unsigned)hf_json_int(line, "of"));
    hf_progress_say(listener->progress, doing);
    if (n == HF_NODE_NONE || !listener->source->facts[n])
        return true;
    if (!answer)
        put_refusal(listener->source->facts[n], listener->instance, hf_json_text(line, "why"));
    json_array_foreach(json_object_get(answer, "trial"), i, result)
    {
        put(listener->source->facts[n], json_incref(result));
    }
    return true;
}

static void try_instance(struct hf_validate_source *source, const char *instance,
                         struct hf_progress *progress)
{
    struct listener listener = {source, progress, instance};
    struct hf_error error = {""};
    json_t *reply = NULL;
    json_t *request = json_pack("{s:s, s:s}", "verb", "trial", "instance", instance);
    int r = hf_control_stream(request, WAIT_MS, on_line, &listener, &reply, &error);
    if (r != 0)
        refuse(source, instance, error.text);
    else if (!hf_json_bool(reply, "ok"))
        refuse(source, instance, hf_json_text(json_object_get(reply, "error"), "text"));
    json_decref(request);
    json_decref(reply);
}

int hf_validate_try(struct hf_validate_source *source, const char *only,
                    struct hf_progress *progress)
{
    char why[320];
    if (!source->status || !source->answers) {
        (void)fprintf(stderr, "holdfast validate: --storage requires a running cluster because all "
                              "nodes take part in the test\n"
                              "  Create the cluster with `holdfast init` and `holdfast join`, and "
                              "leave its instances offline.\n");
        return HF_EXIT_UNREACHABLE;
    }
    if (only && hf_spec_find_instance(source->spec, only) == HF_INSTANCE_NONE) {
        (void)fprintf(stderr, "holdfast validate: instance %s does not exist\n", only);
        return HF_EXIT_USAGE;
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &source->spec->instances[i];
        if (!instance->name[0] || instance->disk_count == 0)
            continue;
        if (only && strcmp(only, instance->name) != 0)
            refuse(source, instance->name, "--instance selects another instance");
        else if (hf_validate_may_try(&source->input, instance, why, sizeof(why)))
            try_instance(source, instance->name, progress);
        else
            refuse(source, instance->name, why);
    }
    return HF_EXIT_OK;
}
