#include <stdio.h>
#include <string.h>

#include "cli/plan/admit.h"
#include "cli/verbs.h"
#include "cli/verbs/follow.h"
#include "cli/verbs/online_older.h"
#include "cli/verbs/preview.h"

static int run(int argc, char **argv, const char *doing)
{
    struct hf_options options;
    int r = hf_options_parse(argc, argv, HF_OPTION_WAITING | HF_OPTION_ADMITTED | HF_OPTION_DRY_RUN,
                             1, 1, "an instance name", &options);
    if (r == 0 && !options.dry_run)
        r = hf_admit(argv[0], &options);
    if (r != 0)
        return r;
    char what[160];
    (void)snprintf(what, sizeof(what), "%s %s", doing, options.arguments[0]);
    json_t *request = json_pack("{s:s, s:s}", "verb", argv[0], "instance", options.arguments[0]);
    if (options.dry_run)
        return hf_preview(request, &options);
    if (strcmp(argv[0], "online") == 0 && !options.json && hf_online_can_ask(&options))
        return hf_online_asking(request, &options, what);
    return hf_follow_run(request, &options, what, options.arguments[0]);
}

int verb_online(int argc, char **argv)
{
    return run(argc, argv, "starting");
}

int verb_offline(int argc, char **argv)
{
    return run(argc, argv, "stopping");
}
