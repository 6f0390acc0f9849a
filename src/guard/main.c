/* main.c - holdfast-guard: its command line. */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "cli/exits.h"
#include "guard/guard.h"

#define FILE_PATH "/etc/holdfast-guard/guard.yaml"
#define STATE_PATH "/var/lib/holdfast-guard"
#define RUN_PATH "/run/holdfast-guard"

static const char help[] =
    "usage: holdfast-guard status | check | run | release [OPTIONS]\n"
    "       holdfast-guard setup [INSTANCE --nodes LIST] [OPTIONS] < TOKEN\n"
    "Routes connections to a database, and pauses or restarts services when it fails over.\n\n"
    "  setup           create a route and start it, or renew the token and certificates\n"
    "  status          show the state of nodes, instances, routes and guarded services\n"
    "  check           check the configuration against the cluster and systemd\n"
    "  run             monitor the cluster (used by holdfast-guard.service)\n"
    "  release         resume all services that the guard left paused\n\n"
    "  --json          with status or check: print JSON\n"
    "  --file-only     with check: do not contact the cluster or systemd\n"
    "  --nodes LIST    with setup: the addresses of all nodes, separated by commas\n"
    "  --port PORT     with setup: the local write port; the read port is the next one\n"
    "  --certificates FILE  with setup: trust these, instead of the token's fingerprints\n"
    "  --trust-nodes   with setup: replace the stored certificates; if the token has no\n"
    "                  fingerprints, accept those that the nodes present, unverified\n"
    "  --file FILE     configuration file (" FILE_PATH ")\n"
    "  --state DIR     directory for persistent state (" STATE_PATH ")\n"
    "  --run DIR       directory for the lock and status files (" RUN_PATH ")\n";

static int usage(const char *what, const char *word)
{
    (void)fprintf(stderr, "holdfast-guard: %s%s; see holdfast-guard --help\n", what, word);
    return HF_EXIT_USAGE;
}

/* A release does not depend on the file: that gives it the order, if it is sound. */
static int run(struct hf_guard *guard, bool follows)
{
    static struct hf_config_errors errors;
    if (hf_guard_settings_read(guard->options->file, &guard->settings, &errors))
        return hf_guard_run(guard, follows);
    for (unsigned e = 0; follows && e < errors.count; e++)
        (void)fprintf(stderr, "%s\n", errors.items[e].text);
    hf_guard_settings_release(&guard->settings);
    guard->settings.node_count = 0;
    return follows ? HF_EXIT_FILE : hf_guard_run(guard, false);
}

static int carry_out(const char *verb, const struct hf_guard_options *options)
{
    static struct hf_guard guard;
    guard.options = options;
    bool sets_up = strcmp(verb, "setup") == 0;
    if (!sets_up &&
        (options->nodes || options->port || options->certificates || options->trust_nodes))
        return usage("--nodes, --port, --certificates and --trust-nodes are valid only with setup",
                     "");
    if (strcmp(verb, "check") == 0)
        return hf_guard_check(&guard);
    if (options->file_only)
        return usage("--file-only is valid only with the check command", "");
    if (strcmp(verb, "status") == 0)
        return hf_guard_status(&guard);
    if (sets_up && !options->json)
        return hf_guard_setup(&guard);
    if (!sets_up && strcmp(verb, "run") != 0 && strcmp(verb, "release") != 0)
        return usage("unknown command ", verb);
    return options->json ? usage("--json is valid only with the status and check commands", "")
                         : run(&guard, strcmp(verb, "run") == 0);
}

int main(int argc, char **argv)
{
    static const struct option known[] = {
        {"json", no_argument, NULL, 'j'},        {"file-only", no_argument, NULL, 'o'},
        {"file", required_argument, NULL, 'f'},  {"state", required_argument, NULL, 's'},
        {"run", required_argument, NULL, 'r'},   {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'v'},     {"nodes", required_argument, NULL, 'n'},
        {"port", required_argument, NULL, 'p'},  {"certificates", required_argument, NULL, 'c'},
        {"trust-nodes", no_argument, NULL, 't'}, {NULL, 0, NULL, 0}};
    static struct hf_guard_options options = {
        .file = FILE_PATH, .state = STATE_PATH, .run = RUN_PATH};
    opterr = 0;
    for (int letter; (letter = getopt_long(argc, argv, ":h", known, NULL)) != -1;) {
        if (letter == '?' || letter == ':')
            return usage(letter == '?' ? "unknown option " : "missing value for option ",
                         argv[optind - 1]);
        if (letter == 'h' || letter == 'v')
            return fputs(letter == 'h' ? help : "holdfast-guard " HF_VERSION "\n", stdout) < 0;
        options.json |= letter == 'j';
        options.file_only |= letter == 'o';
        options.file = letter == 'f' ? optarg : options.file;
        options.state = letter == 's' ? optarg : options.state;
        options.run = letter == 'r' ? optarg : options.run;
        options.nodes = letter == 'n' ? optarg : options.nodes;
        options.port = letter == 'p' ? optarg : options.port;
        options.certificates = letter == 'c' ? optarg : options.certificates;
        options.trust_nodes |= letter == 't';
    }
    if (optind == argc)
        return usage("missing command: setup, status, check, run or release", "");
    const char *verb = argv[optind];
    if (strcmp(verb, "setup") == 0 && optind + 1 < argc)
        options.instance = argv[++optind];
    if (optind + 1 < argc)
        return usage("unexpected argument (use --file to specify a file): ", argv[optind + 1]);
    return carry_out(verb, &options);
}
