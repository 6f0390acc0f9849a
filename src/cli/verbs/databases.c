/* holdfast databases: where clients connect. From a file it needs no daemon. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/endpoint/show.h"
#include "cli/host_name.h"
#include "cli/options.h"
#include "cli/read_file.h"
#include "cli/spec_text.h"
#include "cli/verbs.h"
#include "cli/verbs/database_set.h"

static int spec_of_file(const char *name, struct hf_spec **ret)
{
    size_t length = 0;
    char *text = hf_read_cluster_file("databases", name, &length, "");
    if (!text)
        return HF_EXIT_FILE;
    int code = hf_spec_of_text("databases", hf_read_file_name(name), text, length, ret);
    free(text);
    return code;
}

static int spec_of_cluster(struct hf_spec **ret)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    const char *text = hf_json_text(json_object_get(reply, "data"), "text");
    code = hf_spec_in_force("databases", text, ret);
    json_decref(reply);
    return code;
}

static void make(const struct hf_options *options, const struct hf_endpoint *list, size_t count,
                 struct hf_strbuf *out, struct hf_strbuf *notes)
{
    struct hf_terminal terminal = hf_terminal_get();
    if (options->json)
        hf_endpoint_json(list, count, out);
    else if (options->env)
        hf_endpoint_env(list, count, out, notes);
    else if (options->haproxy)
        hf_endpoint_haproxy(list, count, out, notes);
    else if (options->libpq)
        hf_endpoint_lines(list, count, HF_DRIVER_LIBPQ, out, notes);
    else if (options->jdbc)
        hf_endpoint_lines(list, count, HF_DRIVER_JDBC, out, notes);
    else if (options->odbc)
        hf_endpoint_lines(list, count, HF_DRIVER_ODBC, out, notes);
    else if (options->dotnet)
        hf_endpoint_lines(list, count, HF_DRIVER_DOTNET, out, notes);
    else if (options->javascript)
        hf_endpoint_lines(list, count, HF_DRIVER_JAVASCRIPT, out, notes);
    else if (options->libmariadb)
        hf_endpoint_lines(list, count, HF_DRIVER_LIBMARIADB, out, notes);
    else
        hf_endpoint_text(list, count, &terminal, out);
}

/* How many kinds of strings were asked for. */
static int strings_wanted(const struct hf_options *options)
{
    return options->libpq + options->jdbc + options->odbc + options->dotnet + options->javascript +
           options->libmariadb + options->haproxy;
}

/* The configuration does not say who was promoted. */
static void tell_promoted(const struct hf_endpoint *list, size_t count,
                          const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    json_auto_t *status = NULL;
    bool copies = false;
    for (size_t i = 0; i < count; i++)
        copies |= list[i].source != NULL || list[i].instance->copies.site[0];
    if (copies && hf_answer_get(json_pack("{s:s}", "verb", "status"), &status) == HF_EXIT_OK)
        hf_endpoint_promoted(json_object_get(status, "data"), terminal, out);
}

/* Whoever wanted one string and got none must notice. */
static int print(const struct hf_options *options, const struct hf_spec *spec,
                 const struct hf_endpoint *list, size_t count)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    struct hf_strbuf HF_STRBUF_CLEANUP notes;
    hf_strbuf_init(&out);
    hf_strbuf_init(&notes);
    make(options, list, count, &out, &notes);
    bool strings = strings_wanted(options) > 0;
    struct hf_terminal terminal = strings ? (struct hf_terminal){0} : hf_terminal_get();
    if (!options->json && !options->env && out.length)
        hf_endpoint_poolers(list, count, &spec->cluster, &terminal, strings ? &notes : &out);
    if (!options->file)
        tell_promoted(list, count, &terminal,
                      strings || options->json || options->env ? &notes : &out);
    int code = hf_answer_print(&out);
    (void)fputs(notes.data, stderr);
    return code == HF_EXIT_OK && strings && out.length == 0 ? HF_EXIT_REFUSED : code;
}

/* Keeps those of this name, and returns how many they are. */
static size_t keep_named(struct hf_endpoint *list, size_t count, const char *name)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++)
        if (list[i].database && strcmp(list[i].database->name, name) == 0)
            list[kept++] = list[i];
    return kept;
}

static int show(const struct hf_options *options, const struct hf_spec *spec)
{
    size_t count = 0;
    struct hf_endpoint *list = hf_endpoints(spec, options->instance, &count);
    int code = HF_EXIT_REFUSED;
    if (count > 0 && !list)
        (void)fprintf(stderr, "holdfast databases: out of memory\n");
    else if (count == 0 && options->instance)
        (void)fprintf(
            stderr,
            "holdfast databases: unknown instance '%s'; omit --instance to list all instances\n",
            options->instance);
    else if (options->database && (count = keep_named(list, count, options->database)) == 0)
        (void)fprintf(
            stderr,
            "holdfast databases: %s has no database '%s'; omit --database to list all databases\n",
            options->instance ? options->instance : "the configuration", options->database);
    else
        code = print(options, spec, list, count);
    free(list);
    return code;
}

/* What is for the other of the two, listing and setting, is a mistake, not left alone. */
static int check_set(const struct hf_options *options)
{
    if (strcmp(options->arguments[0], "set") != 0)
        return hf_answer_usage("databases",
                               "unknown subcommand '%s'; expected set. To filter the list, use "
                               "--instance INSTANCE or --database NAME",
                               options->arguments[0]);
    if (options->argument_count < 2)
        return hf_answer_usage("databases", "set requires a database name");
    if (!options->instance)
        return hf_answer_usage("databases", "set requires --instance, the instance to assign %s to",
                               options->arguments[1]);
    if (options->database)
        return hf_answer_usage(
            "databases", "--database is not valid with set; use: holdfast databases set NAME");
    if (options->file || options->env || strings_wanted(options) > 0)
        return hf_answer_usage("databases",
                               "--file, --env, --libpq, --jdbc, --odbc, --dotnet, "
                               "--haproxy, --javascript and --libmariadb are not valid with set");
    return HF_EXIT_OK;
}

static int check_list(const struct hf_options *options)
{
    if (options->from || options->dry_run || options->yes || options->force || options->override)
        return hf_answer_usage(
            "databases",
            "--from, --dry-run, --yes, --force and --override-survive are only valid with set");
    if (options->json + options->env + strings_wanted(options) > 1)
        return hf_answer_usage("databases",
                               "choose only one output format: --json, --env, --libpq, --jdbc, "
                               "--odbc, --dotnet, --haproxy, --javascript or --libmariadb");
    return HF_EXIT_OK;
}

int verb_databases(int argc, char **argv)
{
    struct hf_options options;
    struct hf_spec *spec = NULL;
    int code = hf_options_parse(argc, argv,
                                HF_OPTION_JSON | HF_OPTION_FILE | HF_OPTION_INSTANCE |
                                    HF_OPTION_ENV | HF_OPTION_LIBPQ | HF_OPTION_JDBC |
                                    HF_OPTION_ODBC | HF_OPTION_DOTNET | HF_OPTION_FROM |
                                    HF_OPTION_DRY_RUN | HF_OPTION_FORCE | HF_OPTION_ADMITTED,
                                0, 2, "", &options);
    bool set = code == HF_EXIT_OK && options.argument_count > 0;
    if (code == HF_EXIT_OK)
        code = set ? check_set(&options) : check_list(&options);
    if (set)
        return code == HF_EXIT_OK ? hf_database_set(&options) : code;
    if (code == HF_EXIT_OK)
        code = options.file ? spec_of_file(options.file, &spec) : spec_of_cluster(&spec);
    if (code == HF_EXIT_OK)
        code = show(&options, spec);
    free(spec);
    return code;
}
