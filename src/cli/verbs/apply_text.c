#include "cli/verbs/apply_text.h"

#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/plan/admit.h"
#include "cli/progress.h"
#include "cli/result.h"
#include "cli/spec_text.h"
#include "cli/validate/settings.h"
#include "cli/verbs/apply_members.h"
#include "cli/verbs/apply_replicas.h"

static json_t *make_request(const struct hf_apply_text *what, bool dry_run)
{
    const struct hf_options *options = what->options;
    json_t *content = json_stringn(what->text, what->length);
    if (!content)
        return NULL;
    json_t *request =
        json_pack("{s:s, s:s, s:o, s:b, s:b}", "verb", "apply", "file_name", what->name, "text",
                  content, "dry_run", dry_run, "force", options->force);
    if (what->edits)
        (void)json_object_set_new(request, "edits", json_integer(what->edits));
    if (options->override && !dry_run)
        (void)json_object_set_new(request, "override_survive", json_true());
    return request;
}

static bool changes_alerts(const json_t *changes)
{
    for (size_t at = 0; at < json_array_size(changes); at++) {
        const char *change = json_string_value(json_array_get(changes, at));
        if (change && strstr(change, "cluster ") == change && strstr(change, ": alerts.") &&
            !strstr(change, "-> none"))
            return true;
    }
    return false;
}

static void add_warnings(const json_t *warnings, struct hf_strbuf *out)
{
    for (size_t w = 0; w < json_array_size(warnings); w++) {
        const json_t *warning = json_array_get(warnings, w);
        const char *detail = hf_json_text(warning, "detail");
        hf_strbuf_addf(out, "! %s%s%s.\n  %s\n", hf_json_text(warning, "text"),
                       detail[0] ? ": " : "", detail, hf_json_text(warning, "hint"));
    }
}

static int tell(const json_t *reply, bool dry_run)
{
    const json_t *data = json_object_get(reply, "data");
    const json_t *changes = json_object_get(data, "changes");
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    size_t i = 0;
    json_t *change = NULL;
    json_array_foreach((json_t *)(uintptr_t)changes, i, change)
        hf_strbuf_addf(&out, "  %s\n", json_string_value(change) ? json_string_value(change) : "?");
    const char *text = hf_json_text(data, "text");
    if (text[0])
        hf_strbuf_addf(&out, "%s\n", text);
    else if (i == 0)
        hf_strbuf_add(&out, "nothing to change: the cluster already has this configuration.\n");
    else
        hf_strbuf_addf(&out, "%zu change%s %s.\n", i, i == 1 ? "" : "s",
                       dry_run ? "would be made; nothing was changed" : "made");
    add_warnings(json_object_get(data, "warnings"), &out);
    if (!dry_run && changes_alerts(changes))
        hf_strbuf_add(
            &out, "The alert settings changed. Test them on every node: holdfast alerts test\n");
    return hf_answer_print(&out);
}

/* The daemon's answer, and for programs what it does to the verdict (NULL: not known). */
static int answer(const struct hf_options *options, json_t *reply, json_t *admission)
{
    if (!options->json)
        return tell(reply, options->dry_run);
    if (admission)
        (void)json_object_set(json_object_get(reply, "data"), "admission", admission);
    return hf_answer_print_json(reply);
}

/* Text output lists the changes before the progress. JSON output is one document at the end. */
static int answer_and_follow(const struct hf_options *options, json_t *reply, json_t *admission,
                             const json_t *before)
{
    json_auto_t *warnings = json_array();
    json_t *data = json_object_get(reply, "data");
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int code = options->json ? HF_EXIT_OK : answer(options, reply, admission);
    if (code == HF_EXIT_OK)
        code = hf_apply_follow_members(before, options, warnings);
    add_warnings(warnings, &out);
    if (json_array_size(warnings) &&
        json_array_extend(json_object_get(data, "warnings"), warnings) < 0)
        (void)json_object_set(data, "warnings", warnings);
    int printed = options->json ? answer(options, reply, admission) : hf_answer_print(&out);
    return code == HF_EXIT_OK ? printed : code;
}

static int ask(const struct hf_apply_text *what, bool dry_run, json_t **ret_reply)
{
    json_t *request = make_request(what, dry_run);
    struct hf_progress progress = hf_progress_begin();
    if (request) {
        hf_progress_wait(&progress,
                         dry_run ? "comparing with the current configuration"
                                 : "waiting for a majority of nodes to store the configuration");
        int code = hf_answer_get(request, ret_reply);
        hf_progress_end(&progress);
        return code;
    }
    (void)fprintf(stderr, "holdfast %s: %s is not UTF-8 text\nnothing was changed.\n", what->verb,
                  what->name);
    return HF_EXIT_FILE;
}

/* No daemon, which has been told: the file by itself can be judged all the same. */
static int dry_run_alone(const struct hf_apply_text *what)
{
    json_t *admission = NULL;
    int code = hf_admit_file_alone(what->options, what->text, what->length, &admission);
    if (code == HF_EXIT_OK) {
        hf_spec_print_doubts(what->verb, NULL, what->text, what->length);
        hf_settings_tell(what->verb, what->text, what->length);
    }
    if (code == HF_EXIT_OK && what->options->json) {
        json_t *reply = json_pack("{s:{s:n}}", "data", "changes");
        code = answer(what->options, reply, admission);
        json_decref(reply);
    }
    json_decref(admission);
    return code;
}

static int dry_run(const struct hf_apply_text *what)
{
    json_t *reply = NULL;
    json_t *admission = NULL;
    int code = ask(what, true, &reply);
    if (code == HF_EXIT_UNREACHABLE)
        return dry_run_alone(what);
    if (code == HF_EXIT_OK)
        hf_result_would_change(
            json_array_size(json_object_get(json_object_get(reply, "data"), "changes")) > 0);
    if (code == HF_EXIT_OK && !what->options->json)
        code = answer(what->options, reply, NULL);
    if (code == HF_EXIT_OK)
        code = hf_settings_try(what->verb, what->text, what->length);
    if (code == HF_EXIT_OK)
        code = hf_admit_file(what->verb, what->name, what->options, what->text, what->length,
                             &admission);
    if (code == HF_EXIT_OK && what->options->json)
        code = answer(what->options, reply, admission);
    json_decref(admission);
    json_decref(reply);
    return code;
}

static void print_refused(const json_t *admission)
{
    json_t *reply = json_pack("{s:{s:O}}", "data", "admission", admission);
    (void)hf_answer_print_json(reply);
    json_decref(reply);
}

static int make_changes(const struct hf_apply_text *what, bool *ret_changed)
{
    json_t *reply = NULL;
    json_t *admission = NULL;
    struct hf_progress progress = hf_progress_begin();
    hf_progress_wait(&progress,
                     "checking the settings for values that the database servers would reject");
    int code = hf_settings_try(what->verb, what->text, what->length);
    hf_progress_end(&progress);
    if (code == HF_EXIT_OK)
        code = hf_admit_file(what->verb, what->name, what->options, what->text, what->length,
                             &admission);
    if (code != HF_EXIT_OK && what->options->json && admission)
        print_refused(admission);
    bool follows = code == HF_EXIT_OK && what->options->timeout_s && !what->options->no_wait &&
                   memmem(what->text, what->length, "storage", strlen("storage"));
    json_auto_t *before = follows ? hf_apply_status() : NULL;
    if (code == HF_EXIT_OK)
        code = ask(what, false, &reply);
    *ret_changed = code == HF_EXIT_OK;
    if (code == HF_EXIT_OK && memmem(what->text, what->length, "follows", strlen("follows")))
        hf_apply_check_replicas(json_object_get(reply, "data"));
    if (code == HF_EXIT_OK)
        code = before ? answer_and_follow(what->options, reply, admission, before)
                      : answer(what->options, reply, admission);
    json_decref(admission);
    json_decref(reply);
    return code;
}

/* What it would change is asked for first: what is wrong with the file comes before any question,
 * and where nothing changes there is nothing to ask. */
static int apply(const struct hf_apply_text *what, bool *ret_changed)
{
    json_t *would = NULL;
    int code = ask(what, true, &would);
    if (code != HF_EXIT_OK)
        return code;
    if (json_array_size(json_object_get(json_object_get(would, "data"), "changes")) == 0)
        code = answer(what->options, would, NULL);
    else
        code = make_changes(what, ret_changed);
    json_decref(would);
    return code;
}

int hf_apply_text(const struct hf_apply_text *what, bool *ret_changed)
{
    bool changed = false;
    int code = what->options->dry_run ? dry_run(what) : apply(what, &changed);
    if (ret_changed)
        *ret_changed = changed;
    return code;
}
