/* holdfast import pacemaker: a cluster.yaml out of what another cluster manager has. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/options.h"
#include "cli/read_file.h"
#include "cli/verbs.h"
#include "config/config.h"
#include "import/pacemaker.h"

#define VERB "import"
#define CIB_MIB                                                                                    \
    32u /* with the status of thousands of resources, which `cibadmin --query` prints              \
         */
#define COROSYNC "/etc/corosync/corosync.conf"

/* The file that was named, or this machine's when there is one: the CIB's nodes may be others. */
static int read_corosync(const struct hf_options *options, char **ret)
{
    size_t length = 0;
    *ret = NULL;
    if (options->argument_count < 3 && access(COROSYNC, R_OK) != 0)
        return HF_EXIT_OK;
    *ret = hf_read_file(VERB, options->argument_count > 2 ? options->arguments[2] : COROSYNC,
                        &length, "");
    return *ret ? HF_EXIT_OK : HF_EXIT_FILE;
}

/* On standard error: the file itself goes to standard output. */
static void tell_left(const json_t *left)
{
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach((json_t *)(uintptr_t)left, i, one)
    {
        const char *where = hf_json_text(one, "where");
        json_int_t line = hf_json_int(one, "line");
        (void)fprintf(stderr, "%s", where);
        if (line > 0)
            (void)fprintf(stderr, " (line %lld)", (long long)line);
        (void)fprintf(stderr, "%s%s\n  %s\n", where[0] ? ": " : "", hf_json_text(one, "what"),
                      hf_json_text(one, "do"));
    }
}

/* What apply would say of the file. */
struct findings {
    json_t *errors; /* texts; not more than are read at once */
    unsigned places;
};

static int check(const struct hf_strbuf *text, struct findings *ret)
{
    struct hf_spec *spec = calloc(1, sizeof(*spec));
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    int r = spec && errors
                ? hf_config_parse("cluster.yaml", text->data, text->length, NULL, spec, errors)
                : -ENOMEM;
    ret->errors = json_array();
    for (unsigned e = 0; r > 0 && e < errors->count; e++)
        (void)json_array_append_new(ret->errors, json_string(errors->items[e].text));
    if (r > 0)
        ret->places = errors->count + errors->left_out;
    if (r > 0 && errors->left_out)
        (void)json_array_append_new(
            ret->errors,
            json_sprintf("additional errors that will be shown after these are fixed: %u",
                         errors->left_out));
    free(errors);
    free(spec);
    return r < 0 ? r : 0;
}

static int answer_json(const struct hf_import *import, const struct findings *found)
{
    json_t *reply =
        json_pack("{s:{s:s, s:i, s:O, s:O}}", "data", "text", import->text.data, "instances",
                  (int)import->instances, "left", import->left, "errors", found->errors);
    int code = hf_answer_print_json(reply);
    json_decref(reply);
    return code;
}

static int answer_text(const struct hf_import *import, const struct findings *found)
{
    size_t i = 0;
    json_t *error = NULL;
    int code = hf_answer_print(&import->text);
    tell_left(import->left);
    json_array_foreach(found->errors, i, error)(void)
        fprintf(stderr, "%s\n", json_string_value(error));
    (void)fprintf(stderr, "%u instance%s, %zu note%s", import->instances,
                  import->instances == 1 ? "" : "s", json_array_size(import->left),
                  json_array_size(import->left) == 1 ? "" : "s");
    if (i)
        (void)fprintf(stderr, "; the file is not complete: fill in the %u value%s listed above",
                      found->places, found->places == 1 ? "" : "s");
    if (import->lost)
        (void)fprintf(stderr, "%s see %u note%s on what could not be imported",
                      i ? ", and" : "; the file is not complete:", import->lost,
                      import->lost == 1 ? "" : "s");
    if (i || import->lost)
        (void)fprintf(stderr, "\n");
    else
        (void)fprintf(stderr,
                      "; the file is complete. To check it: holdfast apply --dry-run FILE\n");
    return code;
}

static int import(const struct hf_options *options, const char *xml, size_t length,
                  const char *corosync)
{
    struct hf_import import;
    struct hf_error error;
    struct findings found = {0};
    int r = hf_import_pacemaker(xml, length, corosync, &import, &error);
    if (r == -EINVAL) {
        (void)fprintf(stderr, "%s: %s\n", hf_read_file_name(options->arguments[1]), error.text);
        return HF_EXIT_FILE;
    }
    int code = HF_EXIT_REFUSED;
    if (r < 0 || check(&import.text, &found) < 0)
        (void)fprintf(stderr, "holdfast " VERB ": out of memory\n");
    else
        code = options->json ? answer_json(&import, &found) : answer_text(&import, &found);
    if (code == HF_EXIT_OK && (json_array_size(found.errors) > 0 || import.lost > 0))
        code = HF_EXIT_FILE;
    json_decref(found.errors);
    if (r == 0)
        hf_import_release(&import);
    return code;
}

int verb_import(int argc, char **argv)
{
    struct hf_options options;
    size_t length = 0;
    char *corosync = NULL;
    int code = hf_options_parse(
        argc, argv, HF_OPTION_JSON, 2, 3,
        "a format and a file name, for example: holdfast import pacemaker cib.xml", &options);
    if (code != HF_EXIT_OK)
        return code;
    if (strcmp(options.arguments[0], "pacemaker") != 0)
        return hf_answer_usage(VERB, "unknown format '%s'; expected pacemaker",
                               options.arguments[0]);
    char *xml = hf_read_raw(VERB, options.arguments[1], CIB_MIB, &length, "");
    code = xml ? read_corosync(&options, &corosync) : HF_EXIT_FILE;
    if (code == HF_EXIT_OK)
        code = import(&options, xml, length, corosync);
    free(corosync);
    free(xml);
    return code;
}
