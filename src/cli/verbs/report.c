/* holdfast report: writes the state and logs of all nodes to one archive, without secrets. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/diagnose/diagnose.h"
#include "cli/diagnose/redact.h"
#include "cli/options.h"
#include "cli/show/show.h"
#include "cli/verbs.h"
#include "config/config.h"

#define VERB "report"
#define HISTORY_MS (INT64_C(30) * 86400 * 1000)

struct report {
    struct hf_diagnosis diagnosis;
    char name[48];
    json_t *files;
    struct hf_strbuf tar;
};

/* Every file passes through here. Consumes content: a string for a text file, or other JSON. */
static void add(struct report *report, const char *node, const char *name, json_t *content)
{
    char directory[160];
    (void)snprintf(directory, sizeof(directory), "%s%s%s", report->name, node ? "/" : "",
                   node ? node : "");
    hf_redact_json(report->diagnosis.secrets, "", content);
    char *dump = json_dumps(content, JSON_INDENT(2));
    const char *text = dump ? dump : json_string_value(content);
    if (text) {
        hf_archive_add(&report->tar, directory, name, text);
        (void)json_array_append_new(report->files, json_sprintf("%s/%s", directory, name));
    }
    free(dump);
    json_decref(content);
}

static json_t *ask(struct report *report, const char *verb)
{
    struct hf_error error = {""};
    json_t *data = hf_diagnose_ask(json_pack("{s:s}", "verb", verb), &error);
    if (!data)
        hf_diagnosis_miss(&report->diagnosis, report->diagnosis.self, verb, error.text);
    return data;
}

/* Logs can still contain a secret that was removed from the configuration. */
static void learn_former_secrets(struct report *report, const json_t *versions)
{
    for (size_t k = 0; k < json_array_size(versions); k++) {
        struct hf_error error;
        json_int_t version = hf_json_int(json_array_get(versions, k), "version");
        json_auto_t *data =
            hf_diagnose_ask(json_pack("{s:s, s:I}", "verb", "export", "version", version), &error);
        const char *text = hf_json_text(data, "text");
        struct hf_spec *spec = hf_config_try_parse(text, strlen(text));
        if (spec)
            hf_redact_learn(report->diagnosis.secrets, spec);
        free(spec);
    }
}

static json_t *as_text(const json_t *data, hf_answer_show_fn show)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    show(data, &(struct hf_terminal){0}, &text);
    return json_string(text.data);
}

static void add_cluster(struct report *report)
{
    json_t *versions = ask(report, "versions");
    json_auto_t *reply = NULL;
    learn_former_secrets(report, json_object_get(versions, "versions"));
    add(report, NULL, "versions.json", versions);
    add(report, NULL, "alerts.json", ask(report, "alerts"));
    add(report, NULL, "status.json", json_incref(report->diagnosis.status));
    add(report, NULL, "status.txt", as_text(report->diagnosis.status, hf_show_status_all));
    int code = hf_history_since(NULL, (int64_t)hf_wall_ms() - HISTORY_MS, 0, &reply);
    json_auto_t *history =
        code ? ask(report, "history") : json_incref(json_object_get(reply, "data"));
    add(report, NULL, "history.json", json_incref(history));
    add(report, NULL, "history.txt", history ? as_text(history, hf_show_history) : NULL);
}

static void add_configuration(struct report *report)
{
    struct hf_diagnosis *diagnosis = &report->diagnosis;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (diagnosis->spec)
        (void)hf_config_hide_secrets(diagnosis->spec);
    if (diagnosis->spec && hf_config_write(diagnosis->spec, &text) == 0)
        add(report, NULL, "cluster.yaml", json_string(text.data));
    else
        hf_diagnosis_miss(diagnosis, diagnosis->self, "configuration",
                          "it cannot be read, so secrets were recognized only by their context");
}

/* Logs come first, because collecting facts can block on a failed disk. */
static void add_nodes(struct report *report)
{
    json_auto_t *query = json_pack("{s:b, s:i}", "all", true, "lines", HF_LOG_LINES_MAX);
    json_auto_t *logs = hf_diagnosis_gather(&report->diagnosis, query);
    json_auto_t *facts = hf_diagnosis_gather(&report->diagnosis, NULL);
    const char *node = NULL;
    json_t *answer = NULL;
    json_object_foreach(logs, node, answer)
    {
        const json_t *log = NULL;
        for (size_t k = 0; (log = json_array_get(json_object_get(answer, "logs"), k)); k++)
            add(report, node, hf_json_text(log, "name"), json_incref(json_object_get(log, "text")));
    }
    json_object_foreach(facts, node, answer)
    {
        add(report, node, "facts.json", json_incref(answer));
    }
}

static void collect(struct report *report)
{
    const struct hf_diagnosis *diagnosis = &report->diagnosis;
    if (diagnosis->spec)
        hf_redact_learn(report->diagnosis.secrets, diagnosis->spec);
    if (diagnosis->status)
        add_cluster(report);
    add_configuration(report);
    add_nodes(report);
    add(report, NULL, "report.json",
        json_pack("{s:s, s:s, s:I, s:O}", "version", HF_VERSION, "node", diagnosis->self, "time_ms",
                  (json_int_t)hf_wall_ms(), "missing", diagnosis->missing));
}

static int cannot_write(const char *path, int rc)
{
    (void)fprintf(stderr, "holdfast " VERB ": cannot create %s: %s\n", path,
                  rc < 0 ? strerror(-rc) : "gzip failed");
    return HF_EXIT_FILE;
}

static int print_result(const struct report *report, const char *path,
                        const struct hf_options *options)
{
    const json_t *missing = report->diagnosis.missing;
    json_auto_t *reply = json_pack("{s:{s:b, s:o?, s:O, s:O}}", "data", "changed", false, "path",
                                   options->dry_run ? NULL : json_string(path), "files",
                                   report->files, "missing", missing);
    if (options->json)
        return hf_answer_print_json(reply);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_diagnosis_print_missing(&report->diagnosis, VERB);
    for (size_t k = 0; options->dry_run && k < json_array_size(report->files); k++)
        hf_strbuf_addf(&out, "  %s\n", json_string_value(json_array_get(report->files, k)));
    hf_strbuf_addf(&out,
                   "%s %s (%zu files).\nSecrets are masked, but server logs can contain queries "
                   "and table data. Review them before sharing.\n",
                   options->dry_run ? "Would write" : "Wrote", path,
                   json_array_size(report->files));
    if (json_array_size(missing))
        hf_strbuf_add(&out, "The report is incomplete. If possible, also run holdfast report on "
                            "the nodes that are missing.\n");
    return hf_answer_print(&out);
}

int verb_report(int argc, char **argv)
{
    struct hf_options options;
    struct report report = {0};
    char default_path[64];
    struct tm utc;
    time_t now = time(NULL);
    int code = hf_options_parse(argc, argv, HF_OPTION_JSON | HF_OPTION_DRY_RUN, 0, 1, "", &options);
    if (code != HF_EXIT_OK)
        return code;
    (void)strftime(report.name, sizeof(report.name), "holdfast-report-%Y%m%dT%H%M%SZ",
                   gmtime_r(&now, &utc));
    (void)snprintf(default_path, sizeof(default_path), "%s.tar.gz", report.name);
    const char *path = options.argument_count ? options.arguments[0] : default_path;
    if (strcmp(path, "-") == 0)
        return hf_answer_usage(VERB, "the archive cannot be written to standard output");
    if (access(path, F_OK) == 0)
        return cannot_write(path, -EEXIST);
    json_auto_t *files = json_array();
    report.files = files;
    hf_strbuf_init(&report.tar);
    code = hf_diagnosis_open(&report.diagnosis);
    if (code == HF_EXIT_OK) {
        collect(&report);
        int rc = options.dry_run ? 0 : hf_archive_write(&report.tar, path);
        code = rc ? cannot_write(path, rc) : print_result(&report, path, &options);
    }
    hf_diagnosis_close(&report.diagnosis);
    hf_strbuf_release(&report.tar);
    return code;
}
