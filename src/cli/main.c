/*
 * holdfast - the command line of a failover cluster for database servers.
 */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/environment.h"
#include "cli/exits.h"
#include "cli/result.h"
#include "cli/verbs.h"

/* Wherever it stands; what follows -- is for somebody else. */
static bool wants_help(int argc, char **argv)
{
    for (int i = 2; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)
            return true;
    }
    return false;
}

/* Advice for commands of patronictl that have another name here. */
static const char *equivalent(const char *name)
{
    static const char *const commands[][2] = {
        {"list", "to list instances and their members, run holdfast status"},
        {"topology", "to list instances and their members, run holdfast status"},
        {"pause", "to suspend automatic failover, run holdfast maintenance on"},
        {"failover",
         "run holdfast switchover, or holdfast promote --failover if the primary is hung or lost"},
        {"show-config", "to print the configuration, run holdfast export"},
        {"edit-config", "to change the configuration, run holdfast config edit"},
        {"dsn", "to print connection strings, run holdfast databases"},
    };
    for (size_t k = 0; k < sizeof(commands) / sizeof(commands[0]); k++)
        if (strcasecmp(name, commands[k][0]) == 0)
            return commands[k][1];
    return NULL;
}

static int no_such_verb(const char *name)
{
    const struct hf_verb *near = hf_verbs_nearest(name);
    const char *advice = equivalent(name);
    (void)fprintf(stderr, "holdfast: unknown command '%s'; ", name);
    if (advice)
        (void)fprintf(stderr, "%s\n", advice);
    else if (near)
        (void)fprintf(stderr, "did you mean %s?\n", near->name);
    else
        (void)fprintf(stderr, "run holdfast help --all to list the commands\n");
    return HF_EXIT_USAGE;
}

static int run(int argc, char **argv)
{
    const char *name = argc > 1 ? argv[1] : "help";
    if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0)
        name = "help";
    if (strcmp(name, "--version") == 0 || strcmp(name, "-V") == 0)
        name = "version";
    const struct hf_verb *verb = hf_verbs_find(name);
    if (!verb)
        return no_such_verb(name);
    char *help[] = {(char[]){"help"}, (char *)(size_t)verb->name, NULL};
    if (wants_help(argc, argv))
        return verb_help(2, help);
    if (argc < 2)
        return verb_help(1, help);
    /* The drill's client stands for an application, which the caller configures. */
    if (strcmp(verb->name, "drill") != 0)
        hf_environment_clean();
    return verb->run(argc - 1, argv + 1);
}

/* Accepts abbreviations, as getopt_long does. verb may be NULL. */
static const struct hf_verb_option *find_option(const struct hf_verb *verb, const char *word)
{
    const struct hf_verb_option *found = NULL;
    if (!verb || word[0] != '-')
        return NULL;
    for (const struct hf_verb_option *option = verb->options; option && option->name; option++) {
        if (strcmp(word, option->name) == 0 ||
            (option->letter && strcmp(word, option->letter) == 0))
            return option;
        if (strlen(word) > 2 && strncmp(word, option->name, strlen(word)) == 0)
            found = option;
    }
    return found;
}

/* Runs before the command's own parser, so that usage errors are reported as JSON too. */
static bool has_option(int argc, char **argv, const char *name)
{
    for (int i = 2; i < argc && strcmp(argv[i], "--") != 0; i++) {
        const struct hf_verb_option *option = find_option(hf_verbs_find(argv[1]), argv[i]);
        if (strcmp(option ? option->name : argv[i], name) == 0)
            return true;
        i += option && option->value;
    }
    return false;
}

int main(int argc, char **argv)
{
    if (!has_option(argc, argv, "--json"))
        return run(argc, argv);
    int rc = hf_result_begin();
    if (rc < 0) {
        (void)fprintf(stderr, "holdfast: cannot write the output: %s\n", strerror(-rc));
        return HF_EXIT_REFUSED;
    }
    if (has_option(argc, argv, "--watch") || has_option(argc, argv, "--follow"))
        hf_result_pass_through();
    return hf_result_end(run(argc, argv));
}
