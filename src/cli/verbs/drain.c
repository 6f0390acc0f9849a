#include <stdio.h>

#include "cli/plan/admit.h"
#include "cli/verbs.h"
#include "cli/verbs/follow.h"
#include "cli/verbs/preview.h"

static int run(const char *verb, const char *doing, const struct hf_options *options)
{
    char what[160];
    (void)snprintf(what, sizeof(what), "%s %s", doing, options->arguments[0]);
    json_t *request = json_pack("{s:s, s:s}", "verb", verb, "node", options->arguments[0]);
    return options->dry_run ? hf_preview(request, options)
                            : hf_follow_run(request, options, what, NULL);
}

int verb_drain(int argc, char **argv)
{
    struct hf_options options;
    int r = hf_options_parse(
        argc, argv, HF_OPTION_WAITING | HF_OPTION_ADMITTED | HF_OPTION_ANYWAY | HF_OPTION_DRY_RUN,
        1, 1, "a node name", &options);
    if (r == 0 && !options.dry_run)
        r = hf_admit(argv[0], &options);
    return r != 0 ? r : run(argv[0], "draining", &options);
}

int verb_resume(int argc, char **argv)
{
    struct hf_options options;
    int r = hf_options_parse(argc, argv, HF_OPTION_WAITING | HF_OPTION_ANYWAY | HF_OPTION_DRY_RUN,
                             1, 1, "a node name", &options);
    return r != 0 ? r : run(argv[0], "resuming", &options);
}
