/* What the nodes of a running cluster are like: this node's daemon asks all of them. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/control_client.h"
#include "cli/validate/source.h"
#include "config/config.h"
#include "validate/facts.h"

/* The daemons give each other 40 s (daemon/modules/facts/gather.h). */
#define WAIT_MS 60000
#define NAMES_SHOWN 3u

struct listener {
    struct hf_progress *progress;
    json_t *answers;
};

/* "..., waiting for db1, db2, db3 and 4 more" */
static void add_waiting(const json_t *names, struct hf_strbuf *out)
{
    size_t i = 0;
    json_t *name = NULL;
    size_t count = json_array_size(names);
    json_array_foreach(names, i, name)
    {
        if (i < NAMES_SHOWN)
            hf_strbuf_addf(out, "%s%s", i ? ", " : ", waiting for ", json_string_value(name));
    }
    if (count > NAMES_SHOWN)
        hf_strbuf_addf(out, " and %zu more", count - NAMES_SHOWN);
}

static bool on_line(void *user, const json_t *line)
{
    struct listener *listener = user;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "collecting system information from the nodes: %u of %u answered",
                   (unsigned)hf_json_int(line, "heard"), (unsigned)hf_json_int(line, "of"));
    add_waiting(json_object_get(line, "waiting"), &text);
    hf_progress_say(listener->progress, text.data);
    if (json_object_get(line, "node"))
        (void)json_array_append_new(listener->answers, json_deep_copy(line));
    return true;
}

/* A daemon of another version may know facts of another format. */
static const char *why_unusable(json_t *answer, const json_t *facts)
{
    int format = (int)hf_json_int(facts, "format");
    if (!facts)
        return hf_json_text(answer, "why");
    if (format == HF_FACTS_FORMAT)
        return NULL;
    (void)json_object_set_new(
        answer, "why",
        json_sprintf("the node runs a different Holdfast version (%s) and reports facts in format "
                     "%d instead of %d; validate again when all nodes run the same version",
                     hf_json_text(facts, "holdfast"), format, HF_FACTS_FORMAT));
    return hf_json_text(answer, "why");
}

static void take_answer(struct hf_validate_source *source, json_t *answer)
{
    const char *name = hf_json_text(answer, "node");
    json_t *facts = json_object_get(answer, "facts");
    uint8_t slot = hf_spec_find_node(source->spec, name);
    if (slot == HF_NODE_NONE) {
        (void)fprintf(stderr,
                      "skipping node %s: it is a cluster member but is not listed in the file\n",
                      name);
        return;
    }
    source->input.missing[slot] = why_unusable(answer, facts);
    if (source->input.missing[slot] || source->facts[slot])
        return;
    source->facts[slot] = json_incref(facts);
    source->input.facts[slot] = facts;
}

static void take_answers(struct hf_validate_source *source)
{
    size_t i = 0;
    json_t *answer = NULL;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        source->input.missing[n] =
            "the node is down, or holdfastd or corosync is not running on it";
    json_array_foreach(source->answers, i, answer)
    {
        take_answer(source, answer);
    }
}

/* An older daemon knows only the verb, and a long text cannot be sent: then as things are. */
static bool must_ask_again(struct hf_validate_source *source, json_t *request, const json_t *reply)
{
    const char *code = hf_json_text(json_object_get(reply, "error"), "code");
    if (json_object_size(request) == 1 || strcmp(code, "bad-request") != 0)
        return false;
    if (source->proposed)
        (void)fprintf(stderr, "holdfast %s: cannot test the changes on the nodes: %s\n",
                      source->verb, hf_json_text(json_object_get(reply, "error"), "text"));
    (void)json_object_del(request, "text");
    (void)json_object_del(request, "storage_only");
    return true;
}

/* The other nodes may run an earlier release, so they get the text that `export` would write. */
static json_t *proposed_text(const struct hf_validate_source *source)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    struct hf_spec *spec = hf_config_try_parse(source->proposed, source->proposed_length);
    bool written = spec && hf_config_write(spec, &text) == 0;
    free(spec);
    return written ? json_stringn(text.data, text.length)
                   : json_stringn(source->proposed, source->proposed_length);
}

bool hf_validate_ask(struct hf_validate_source *source, struct hf_progress *progress,
                     struct hf_error *error)
{
    struct listener listener = {progress, json_array()};
    json_t *request = json_pack("{s:s}", "verb", "facts");
    json_t *reply = NULL;
    if (source->proposed)
        (void)json_object_set_new(request, "text", proposed_text(source));
    else if (source->storage_only)
        (void)json_object_set_new(request, "storage_only", json_true());
    int r = request && listener.answers
                ? hf_control_stream(request, WAIT_MS, on_line, &listener, &reply, error)
                : -ENOMEM;
    if (r == 0 && must_ask_again(source, request, reply)) {
        json_decref(reply);
        reply = NULL;
        r = hf_control_stream(request, WAIT_MS, on_line, &listener, &reply, error);
    }
    bool asked = r == 0 && hf_json_bool(reply, "ok");
    source->answers = listener.answers;
    if (asked)
        take_answers(source);
    else if (r == -ENOMEM)
        hf_error_set(error, "out of memory");
    else if (r == 0)
        hf_error_set(error, "%s", hf_json_text(json_object_get(reply, "error"), "text"));
    json_decref(request);
    json_decref(reply);
    return asked;
}

void hf_validate_ask_alerts(struct hf_validate_source *source)
{
    json_auto_t *request = json_pack("{s:s}", "verb", "alerts");
    json_auto_t *reply = NULL;
    const struct hf_alerts_spec *alerts = &source->spec->cluster.alerts;
    struct hf_error error;
    if (source->input.from_file || !(alerts->webhook[0] || alerts->mail[0] || alerts->command[0]))
        return;
    if (source->status && request && hf_control_call(request, &reply, &error) == 0)
        source->input.alerts = source->alerts = json_incref(json_object_get(reply, "data"));
}

void hf_validate_release(struct hf_validate_source *source)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        json_decref(source->facts[n]);
    json_decref(source->answers);
    json_decref(source->status);
    json_decref(source->alerts);
    free(source->spec);
    free(source->text);
}
