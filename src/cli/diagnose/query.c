/* query.c - asks holdfastd for diagnostic data, and uses this node's files if it cannot answer. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/diagnose/diagnose.h"
#include "cli/diagnose/redact.h"
#include "cli/force/force.h"
#include "cli/progress.h"
#include "config/config.h"
#include "driver/engines/examine.h"

#define ASK_MS 15000
#define GATHER_MS 60000

static json_t *data_of(int result, const json_t *reply, struct hf_error *error)
{
    if (result == 0 && !hf_json_bool(reply, "ok"))
        hf_error_set(error, "%s", hf_json_text(json_object_get(reply, "error"), "text"));
    return json_incref(json_object_get(reply, "data"));
}

json_t *hf_diagnose_ask(json_t *request, struct hf_error *error)
{
    json_auto_t *reply = NULL;
    int result = hf_control_stream(request, ASK_MS, NULL, NULL, &reply, error);
    json_decref(request);
    return data_of(result, reply, error);
}

/* Also lists the secrets of earlier versions, which cannot be requested without a daemon. */
static struct hf_spec *stored_spec(struct hf_force *local, json_t *secrets)
{
    struct hf_spec *spec = NULL;
    if (local->node.id && access(HF_DAEMON_STATE "/journal.db", R_OK) == 0 &&
        hf_force_read_journal(local) == HF_EXIT_OK && (spec = calloc(1, sizeof(*spec)))) {
        const struct hf_state *state = hf_force_state(local);
        for (uint64_t v = hf_versions_oldest(state); v < state->config_version; v++)
            if (hf_versions_spec(state, v, spec))
                hf_redact_learn(secrets, spec);
        hf_spec_assign(spec, &state->spec);
    }
    free(local->core);
    return spec;
}

struct hf_spec *hf_diagnose_spec(void)
{
    struct hf_error error;
    json_auto_t *data = hf_diagnose_ask(json_pack("{s:s}", "verb", "export"), &error);
    const char *text = hf_json_text(data, "text");
    return hf_config_try_parse(text, strlen(text));
}

int hf_diagnosis_open(struct hf_diagnosis *ret)
{
    struct hf_force local = {0};
    struct hf_error error = {""};
    json_auto_t *request = json_pack("{s:s}", "verb", "status"), *reply = NULL;
    int result = hf_control_stream(request, ASK_MS, NULL, NULL, &reply, &error);
    *ret = (struct hf_diagnosis){.status = data_of(result, reply, &error),
                                 .secrets = json_object(),
                                 .missing = json_array()};
    if (!ret->status && geteuid() != 0)
        return result ? hf_answer_failed(result, &error) : hf_answer_refused(reply);
    (void)hf_node_file_read(HF_NODE_FILE_PATH, &local.node, &local.error);
    (void)snprintf(ret->self, sizeof(ret->self), "%s",
                   ret->status     ? hf_json_text(json_object_get(ret->status, "self"), "name")
                   : local.node.id ? local.node.name
                                   : "localhost");
    ret->spec = ret->status ? hf_diagnose_spec() : stored_spec(&local, ret->secrets);
    if (ret->status)
        return hf_answer_may(ret->status, HF_ROLE_ADMINISTER);
    hf_diagnosis_miss(ret, ret->self, "status", error.text);
    return HF_EXIT_OK;
}

void hf_diagnosis_close(struct hf_diagnosis *diagnosis)
{
    json_decref(diagnosis->status);
    json_decref(diagnosis->missing);
    json_decref(diagnosis->secrets);
    free(diagnosis->spec);
}

void hf_diagnosis_miss(struct hf_diagnosis *diagnosis, const char *node, const char *what,
                       const char *why)
{
    (void)json_array_append_new(
        diagnosis->missing,
        json_pack("{s:s, s:s, s:s%}", "node", node, "what", what, "why", why, strcspn(why, "\n")));
}

void hf_diagnosis_print_missing(const struct hf_diagnosis *diagnosis, const char *verb)
{
    for (size_t k = 0; k < json_array_size(diagnosis->missing); k++) {
        const json_t *one = json_array_get(diagnosis->missing, k);
        (void)fprintf(stderr, "holdfast %s: no %s from %s: %s\n", verb, hf_json_text(one, "what"),
                      hf_json_text(one, "node"), hf_json_text(one, "why"));
    }
}

static bool keep_event(void *events, const json_t *event)
{
    if (json_object_get(event, "node"))
        (void)json_object_set(events, hf_json_text(event, "node"), (json_t *)event);
    return true;
}

/* error receives the explanation for nodes that sent nothing. */
static void ask_nodes(const json_t *query, json_t *events, struct hf_error *error)
{
    struct hf_progress progress = hf_progress_begin();
    char *line = json_dumps(query, JSON_COMPACT | JSON_ENSURE_ASCII);
    json_auto_t *reply = NULL;
    json_auto_t *request = json_pack("{s:s, s:o*}", "verb", "facts", "text",
                                     line ? json_sprintf(HF_EXAMINE_LOGS "%s\n", line) : NULL);
    free(line);
    if (!json_object_get(query, "after"))
        hf_progress_wait(&progress, query ? "collecting logs" : "collecting system information");
    int result = hf_control_stream(request, GATHER_MS, keep_event, events, &reply, error);
    hf_progress_end(&progress);
    json_auto_t *data = data_of(result, reply, error);
    if (data)
        hf_error_set(error, "the node is down, or holdfastd or corosync is not running on it");
}

/* An object with a key for each node, in the configured order. */
static json_t *node_slots(const struct hf_diagnosis *diagnosis)
{
    json_t *slots = json_object();
    for (unsigned n = 0; diagnosis->spec && n < HF_NODES_MAX; n++)
        if (diagnosis->spec->nodes[n].name[0])
            (void)json_object_set_new(slots, diagnosis->spec->nodes[n].name, json_null());
    (void)json_object_set_new(slots, diagnosis->self, json_null());
    return slots;
}

json_t *hf_diagnosis_gather(struct hf_diagnosis *diagnosis, const json_t *query)
{
    struct hf_error error = {"holdfastd is not responding on this node"};
    json_auto_t *events = node_slots(diagnosis);
    json_t *answers = json_object(), *event = NULL;
    const char *node = NULL;
    if (diagnosis->status)
        ask_nodes(query, events, &error);
    json_object_foreach(events, node, event)
    {
        json_t *answer = json_object_get(event, "facts");
        struct hf_error why = error;
        if (json_object_get(query, "node") && !hf_json_is(query, "node", node))
            continue;
        if (json_is_object(event))
            hf_error_set(&why, "%s%s", answer ? "unexpected response" : hf_json_text(event, "why"),
                         query ? " (older Holdfast versions cannot send logs)" : "");
        if (query ? json_object_get(answer, "logs") : answer)
            (void)json_object_set(answers, node, answer);
        else if (query && strcmp(node, diagnosis->self) == 0 && geteuid() == 0)
            (void)json_object_set_new(answers, node, hf_logs_local(diagnosis->spec, query));
        else
            hf_diagnosis_miss(diagnosis, node, query ? "logs" : "facts", why.text);
    }
    return answers;
}
