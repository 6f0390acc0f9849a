/* holdfast sample: prints a cluster.yaml to start from. */
#include <stdio.h>

#include "cli/answer.h"
#include "cli/options.h"
#include "cli/verbs.h"
#include "config/config.h"

int verb_sample(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, HF_OPTION_ALL, 0, 0, "", &options);
    if (code != HF_EXIT_OK)
        return code;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    (void)hf_config_sample(options.all, &out); /* without memory out says so */
    return hf_answer_print(&out);
}
