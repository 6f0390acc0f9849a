#include "cli/validate/source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/host_name.h"
#include "cli/read_file.h"
#include "cli/spec_text.h"
#include "validate/facts.h"

/* ---- Whose facts are these? ---- */

static bool has_address(const json_t *facts, const char *address)
{
    size_t i = 0, k = 0;
    json_t *interface = NULL;
    json_t *entry = NULL;
    json_array_foreach(json_object_get(facts, "interfaces"), i, interface)
    {
        json_array_foreach(json_object_get(interface, "addresses"), k, entry)
        {
            if (address[0] && hf_json_is(entry, "address", address))
                return true;
        }
    }
    return false;
}

/* By its name, its host name, or an address that is one node's. */
static uint8_t slot_of(const struct hf_spec *spec, const json_t *facts)
{
    char host[HF_NAME_MAX];
    const json_t *node = json_object_get(facts, "node");
    uint8_t slot = hf_spec_find_node(spec, hf_json_text(node, "name"));
    const char *hostname = hf_json_text(node, "hostname");
    (void)snprintf(host, sizeof(host), "%.*s", (int)strcspn(hostname, "."), hostname);
    if (slot == HF_NODE_NONE)
        slot = hf_spec_find_node(spec, host);
    for (unsigned n = 0; slot == HF_NODE_NONE && n < HF_NODES_MAX; n++)
        if (spec->nodes[n].name[0] && (has_address(facts, spec->nodes[n].public_address) ||
                                       has_address(facts, spec->nodes[n].private_address)))
            slot = (uint8_t)n;
    return slot;
}

/* Without a configuration, the nodes are those whose facts were given. */
static uint8_t make_slot(struct hf_spec *spec, const json_t *facts)
{
    const char *name = hf_json_text(json_object_get(facts, "node"), "name");
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (spec->nodes[n].name[0])
            continue;
        hf_node_spec_init(&spec->nodes[n]);
        (void)snprintf(spec->nodes[n].name, sizeof(spec->nodes[n].name), "%s",
                       name[0] ? name : "this-node");
        return (uint8_t)n;
    }
    return HF_NODE_NONE;
}

static int take(struct hf_validate_source *source, json_t *facts, const char *from)
{
    uint8_t slot = slot_of(source->spec, facts);
    if (slot == HF_NODE_NONE && !source->input.configured)
        slot = make_slot(source->spec, facts);
    if (slot != HF_NODE_NONE && !source->facts[slot]) {
        source->facts[slot] = facts;
        source->input.facts[slot] = facts;
        return HF_EXIT_OK;
    }
    const char *name = hf_json_text(json_object_get(facts, "node"), "name");
    if (slot == HF_NODE_NONE)
        (void)fprintf(stderr,
                      "holdfast %s: %s describes the node '%s', which is not in the configuration\n"
                      "  Run the command on a configured node, or pass that node's `holdfast "
                      "inspect facts` output with --facts FILE.\n"
                      "  If the node should be in the configuration, check its name and addresses "
                      "in the file.\n",
                      source->verb, from, name);
    else
        (void)fprintf(stderr,
                      "holdfast %s: %s contains duplicate facts for the node %s\n"
                      "  Pass only one facts file for each node.\n",
                      source->verb, from, source->spec->nodes[slot].name);
    json_decref(facts);
    return HF_EXIT_FILE;
}

static int take_file(struct hf_validate_source *source, const char *name)
{
    json_error_t error;
    json_t *facts = hf_read_json(name, 0, &error);
    if (!facts)
        (void)fprintf(stderr, "holdfast %s: %s: %s (line %d)\n", source->verb, name, error.text,
                      error.line);
    else if (hf_json_int(facts, "format") != HF_FACTS_FORMAT)
        (void)fprintf(stderr,
                      "holdfast %s: %s: not a facts file in format %d\n"
                      "  Create the file on the node with `holdfast inspect facts FILE`, using "
                      "this version of Holdfast.\n",
                      source->verb, name, HF_FACTS_FORMAT);
    else
        return take(source, facts, name);
    json_decref(facts);
    return HF_EXIT_FILE;
}

/* ---- The configuration ---- */

static int spec_of_file(struct hf_validate_source *source, const char *name)
{
    size_t length = 0;
    char *text = hf_read_cluster_file(source->verb, name, &length, "");
    if (!text)
        return HF_EXIT_FILE;
    int code = hf_spec_of_text(source->verb, hf_read_file_name(name), text, length, &source->spec);
    if (code == HF_EXIT_OK)
        hf_spec_print_doubts(source->verb, NULL, text, length);
    source->proposed = source->text = text;
    source->proposed_length = length;
    source->input.from_file = true;
    source->input.configured = code == HF_EXIT_OK;
    return code;
}

static int spec_of_cluster(struct hf_validate_source *source)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    const json_t *text = json_object_get(json_object_get(reply, "data"), "text");
    code = hf_spec_in_force(source->verb, json_string_value(text) ? json_string_value(text) : "",
                            &source->spec);
    source->input.configured = code == HF_EXIT_OK;
    json_decref(reply);
    return code;
}

static int spec_of_nothing(struct hf_validate_source *source)
{
    source->spec = calloc(1, sizeof(*source->spec));
    if (!source->spec) {
        (void)fprintf(stderr, "holdfast %s: out of memory\n", source->verb);
        return HF_EXIT_REFUSED;
    }
    hf_cluster_spec_init(&source->spec->cluster);
    return HF_EXIT_OK;
}

/* ---- Facts ---- */

static int take_this_node(struct hf_validate_source *source, struct hf_progress *progress)
{
    hf_progress_say(progress, "collecting system information from this node");
    json_int_t asked_ms = (json_int_t)hf_wall_ms();
    json_t *facts = hf_facts_here(source->input.configured ? source->spec : NULL, NULL);
    if (!facts) {
        (void)fprintf(stderr, "holdfast %s: out of memory\n", source->verb);
        return HF_EXIT_REFUSED;
    }
    (void)json_object_set_new(
        facts, "gathered",
        json_pack("{s:I, s:I}", "asked_ms", asked_ms, "heard_ms", (json_int_t)hf_wall_ms()));
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        source->input.missing[n] = "only this node was checked";
    return take(source, facts, "the local system information");
}

static void tell_refusal(const char *verb, const json_t *reply)
{
    const json_t *error = json_object_get(reply, "error");
    (void)fprintf(stderr,
                  "holdfast %s: cannot query holdfastd on this node: %s\n"
                  "  %s\n"
                  "  Only this node will be checked, without any cluster state.\n",
                  verb, hf_json_text(error, "text"), hf_json_text(error, "hint"));
}

/* The status, if a daemon serves the socket of this node. tries: disks are to be, which is of no
 * use without the role. An exit code. */
static int take_status(struct hf_validate_source *source, bool tries)
{
    json_t *request = json_pack("{s:s}", "verb", "status");
    json_t *reply = NULL;
    struct hf_error error = {""};
    int code = HF_EXIT_OK;
    bool answers = request && hf_control_call(request, &reply, &error) == 0;
    bool runs = answers && hf_json_bool(reply, "ok");
    json_decref(request);
    if (runs)
        source->status = json_incref(json_object_get(reply, "data"));
    if (tries && answers)
        code = runs ? hf_answer_may(source->status, HF_ROLE_ADMINISTER) : hf_answer_refused(reply);
    else if (answers && !runs)
        tell_refusal(source->verb, reply);
    source->alone = answers && !runs;
    source->input.status = source->status;
    json_decref(reply);
    return code;
}

/* All nodes, or this one where they cannot be asked. */
static int take_cluster(struct hf_validate_source *source, struct hf_progress *progress)
{
    struct hf_error error = {""};
    if (hf_validate_ask(source, progress, &error)) {
        hf_disks_here(source);
        return HF_EXIT_OK;
    }
    hf_progress_end(progress);
    (void)fprintf(stderr,
                  "holdfast %s: cannot query the other nodes: %s\n"
                  "  Only this node will be checked.\n",
                  source->verb, error.text);
    source->alone = true;
    return take_this_node(source, progress);
}

static int gather(const struct hf_options *options, struct hf_progress *progress,
                  struct hf_validate_source *ret)
{
    ret->input.now_ms = (json_int_t)hf_wall_ms();
    int code = options->facts_count ? HF_EXIT_OK : take_status(ret, options->storage);
    if (code != HF_EXIT_OK)
        return code;
    bool runs = ret->status != NULL;
    code = options->argument_count ? spec_of_file(ret, options->arguments[0])
           : runs                  ? spec_of_cluster(ret)
                                   : spec_of_nothing(ret);
    ret->input.spec = ret->spec;
    for (int k = 0; code == HF_EXIT_OK && k < options->facts_count; k++)
        code = take_file(ret, options->facts[k]);
    if (code == HF_EXIT_OK && options->facts_count == 0)
        code = runs ? take_cluster(ret, progress) : take_this_node(ret, progress);
    return code;
}

int hf_validate_gather(const char *verb, const struct hf_options *options,
                       struct hf_progress *progress, struct hf_validate_source *ret)
{
    *ret = (struct hf_validate_source){.verb = verb};
    return gather(options, progress, ret);
}

int hf_validate_gather_storage(const char *verb, const struct hf_options *options,
                               struct hf_progress *progress, struct hf_validate_source *ret)
{
    *ret = (struct hf_validate_source){.verb = verb, .storage_only = true};
    return gather(options, progress, ret);
}
