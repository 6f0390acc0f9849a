#include "cli/options.h"

#include <errno.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "cli/answer.h"
#include "config/duration.h"

#define TIMEOUT_S 120
#define DAY_S 86400

#define OWN_MAX 16
#define OWN_FIRST 0x101 /* distinct values let getopt find ambiguous abbreviations */

static const struct option all_options[] = {
    {"json", no_argument, NULL, HF_OPTION_JSON},
    {"watch", no_argument, NULL, HF_OPTION_WATCH},
    {"force", no_argument, NULL, HF_OPTION_FORCE},
    {"anyway", no_argument, NULL, (int)HF_OPTION_ANYWAY},
    {"no-wait", no_argument, NULL, HF_OPTION_NO_WAIT},
    {"timeout", required_argument, NULL, HF_OPTION_TIMEOUT},
    {"dry-run", no_argument, NULL, HF_OPTION_DRY_RUN},
    {"yes", no_argument, NULL, HF_OPTION_YES},
    {"instance", required_argument, NULL, HF_OPTION_INSTANCE},
    {"database", required_argument, NULL, HF_OPTION_DATABASE},
    {"count", required_argument, NULL, HF_OPTION_COUNT},
    {"mermaid", no_argument, NULL, HF_OPTION_MERMAID},
    {"ttl", required_argument, NULL, HF_OPTION_TTL},
    {"html", required_argument, NULL, HF_OPTION_HTML},
    {"topology", required_argument, NULL, HF_OPTION_TOPOLOGY},
    {"all", no_argument, NULL, HF_OPTION_ALL},
    {"from", required_argument, NULL, HF_OPTION_FROM},
    {"facts", required_argument, NULL, HF_OPTION_FACTS},
    {"only", required_argument, NULL, HF_OPTION_ONLY},
    {"list", no_argument, NULL, HF_OPTION_LIST},
    {"file", required_argument, NULL, HF_OPTION_FILE},
    {"env", no_argument, NULL, HF_OPTION_ENV},
    {"libpq", no_argument, NULL, HF_OPTION_LIBPQ},
    {"jdbc", no_argument, NULL, HF_OPTION_JDBC},
    {"odbc", no_argument, NULL, HF_OPTION_ODBC},
    {"dotnet", no_argument, NULL, HF_OPTION_DOTNET},
    {"javascript", no_argument, NULL, HF_OPTION_JAVASCRIPT},
    {"libmariadb", no_argument, NULL, HF_OPTION_LIBMARIADB},
    {"haproxy", no_argument, NULL, HF_OPTION_HAPROXY},
    {"per", required_argument, NULL, HF_OPTION_PER},
    {"answers", required_argument, NULL, HF_OPTION_ANSWERS},
    {"override-survive", no_argument, NULL, HF_OPTION_OVERRIDE},
    {"public", no_argument, NULL, HF_OPTION_PUBLIC},
    {"storage", no_argument, NULL, HF_OPTION_STORAGE},
    {"check", no_argument, NULL, HF_OPTION_CHECK},
    {"power", required_argument, NULL, HF_OPTION_POWER},
    {NULL, 0, NULL, 0},
};

static int take_number(const char *verb, const char *option, int max, int *ret)
{
    char *end = NULL;
    errno = 0;
    long number = strtol(optarg, &end, 10);
    if (errno || end == optarg || *end || number < 1 || number > max)
        return hf_answer_usage(verb, "%s must be an integer from 1 to %d, not '%s'", option, max,
                               optarg);
    *ret = (int)number;
    return 0;
}

/* Accepts a number of seconds, or a duration of whole seconds such as 30s or 5min. */
static int take_seconds(const char *verb, const char *option, int *ret)
{
    uint64_t ms = 0;
    if (!hf_duration_parse(optarg, &ms) || ms == 0 || ms % 1000 || ms / 1000 > DAY_S)
        return take_number(verb, option, DAY_S, ret);
    *ret = (int)(ms / 1000);
    return 0;
}

static void take_flag(unsigned option, struct hf_options *ret)
{
    ret->json |= option == HF_OPTION_JSON;
    ret->watch |= option == HF_OPTION_WATCH;
    ret->force |= option == HF_OPTION_FORCE;
    ret->anyway |= option == HF_OPTION_ANYWAY;
    ret->no_wait |= option == HF_OPTION_NO_WAIT;
    ret->dry_run |= option == HF_OPTION_DRY_RUN;
    ret->yes |= option == HF_OPTION_YES;
    ret->override |= option == HF_OPTION_OVERRIDE;
    ret->also_public |= option == HF_OPTION_PUBLIC;
    ret->storage |= option == HF_OPTION_STORAGE;
    ret->check |= option == HF_OPTION_CHECK;
    ret->mermaid |= option == HF_OPTION_MERMAID;
    ret->all |= option == HF_OPTION_ALL;
    ret->list |= option == HF_OPTION_LIST;
    ret->env |= option == HF_OPTION_ENV;
    ret->libpq |= option == HF_OPTION_LIBPQ;
    ret->jdbc |= option == HF_OPTION_JDBC;
    ret->javascript |= option == HF_OPTION_JAVASCRIPT;
    ret->libmariadb |= option == HF_OPTION_LIBMARIADB;
    ret->haproxy |= option == HF_OPTION_HAPROXY;
    ret->odbc |= option == HF_OPTION_ODBC;
    ret->dotnet |= option == HF_OPTION_DOTNET;
}

static int take_option(const char *verb, unsigned option, struct hf_options *ret)
{
    take_flag(option, ret);
    if (option == HF_OPTION_INSTANCE)
        ret->instance = optarg;
    if (option == HF_OPTION_DATABASE)
        ret->database = optarg;
    if (option == HF_OPTION_HTML)
        ret->html = optarg;
    if (option == HF_OPTION_TOPOLOGY)
        ret->topology = optarg;
    if (option == HF_OPTION_FROM)
        ret->from = optarg;
    if (option == HF_OPTION_POWER)
        ret->power = optarg;
    if (option == HF_OPTION_ONLY)
        ret->only = optarg;
    if (option == HF_OPTION_FILE)
        ret->file = optarg;
    if (option == HF_OPTION_ANSWERS)
        ret->answers = optarg;
    if (option == HF_OPTION_PER)
        ret->per = optarg;
    if (option == HF_OPTION_PER && strcmp(optarg, "minute") != 0 && strcmp(optarg, "hour") != 0 &&
        strcmp(optarg, "day") != 0)
        return hf_answer_usage(verb, "--per must be minute, hour or day, not '%s'", optarg);
    if (option == HF_OPTION_FACTS && ret->facts_count == HF_FACTS_FILES_MAX)
        return hf_answer_usage(verb, "--facts was given more than %d times", HF_FACTS_FILES_MAX);
    if (option == HF_OPTION_FACTS)
        ret->facts[ret->facts_count++] = optarg;
    if (option == HF_OPTION_TIMEOUT)
        return take_seconds(verb, "--timeout", &ret->timeout_s);
    if (option == HF_OPTION_COUNT)
        return take_number(verb, "-n", 512, &ret->count);
    if (option == HF_OPTION_TTL)
        return take_seconds(verb, "--ttl", &ret->ttl_s);
    return 0;
}

static int take_arguments(int argc, char **argv, int min, int max, const char *wanted,
                          struct hf_options *ret)
{
    for (; optind < argc; optind++) {
        if (ret->argument_count == max)
            return hf_answer_usage(argv[0], "unexpected argument '%s'", argv[optind]);
        if (!argv[optind][0])
            return hf_answer_usage(argv[0],
                                   "an argument is empty; check for an unset shell variable");
        ret->arguments[ret->argument_count++] = argv[optind];
    }
    if (ret->argument_count < min)
        return hf_answer_usage(argv[0], "expected %s", wanted);
    return 0;
}

static unsigned short_option(int letter)
{
    return letter == 'n'   ? HF_OPTION_COUNT
           : letter == 'f' ? HF_OPTION_FORCE
           : letter == 'y' ? HF_OPTION_YES
                           : HF_OPTION_WATCH;
}

int hf_options_parse(int argc, char **argv, unsigned accepted, int arguments_min, int arguments_max,
                     const char *wanted, struct hf_options *ret)
{
    return hf_options_parse_own(argc, argv, accepted, NULL, arguments_min, arguments_max, wanted,
                                ret);
}

int hf_options_parse_own(int argc, char **argv, unsigned accepted, const struct hf_own_option *own,
                         int arguments_min, int arguments_max, const char *wanted,
                         struct hf_options *ret)
{
    struct option table[OWN_MAX + sizeof(all_options) / sizeof(all_options[0])];
    int count = 0;
    for (; own && count < OWN_MAX && own[count].name; count++)
        table[count] =
            (struct option){own[count].name, own[count].value ? required_argument : no_argument,
                            NULL, OWN_FIRST + count};
    memcpy(table + count, all_options, sizeof(all_options));
    *ret = (struct hf_options){.timeout_s = TIMEOUT_S};
    opterr = 0;
    optind = 0; /* glibc: start anew */
    for (;;) {
        int index = -1;
        int option = getopt_long(argc, argv, ":fn:yw", table, &index);
        if (option == -1)
            break;
        if (option == ':')
            return hf_answer_usage(argv[0], "%s requires a value", argv[optind - 1]);
        if (option == '?')
            return hf_answer_usage(argv[0], "unknown option '%s'", argv[optind - 1]);
        if (index >= 0 && index < count) {
            if (own[index].value)
                *own[index].value = optarg;
            else
                *own[index].flag = true;
            continue;
        }
        unsigned bit = index >= 0 ? (unsigned)option : short_option(option);
        if (!(bit & (accepted | HF_OPTION_JSON)))
            return hf_answer_usage(argv[0], "unknown option '%s%s'", index >= 0 ? "--" : "-",
                                   index >= 0 ? table[index].name : (char[]){(char)option, 0});
        int r = take_option(argv[0], bit, ret);
        if (r != 0)
            return r;
    }
    return take_arguments(argc, argv, arguments_min, arguments_max, wanted, ret);
}
