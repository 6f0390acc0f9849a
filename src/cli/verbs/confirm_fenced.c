#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/answer.h"
#include "cli/options.h"
#include "cli/verbs.h"
#include "cli/verbs/preview.h"

/* The name has to be typed: a reflex "y" must not be enough. */
static bool ask(const char *node)
{
    (void)fprintf(
        stderr,
        "You are about to confirm that %s can no longer write to any shared disk.\n\n"
        "Other nodes will then mount its disks. If %s is still running (hung, slow or\n"
        "disconnected from the network), two nodes will write to the same file system and\n"
        "THE DATABASES WILL BE DESTROYED. A node that does not respond may still be running.\n\n"
        "Verify that the node is powered off, or was reset after it left the cluster.\n"
        "Disabling its storage port is not enough: this confirmation enables the port again.\n"
        "Type the node name to confirm, or anything else to cancel: ",
        node, node);
    char line[256];
    if (!fgets(line, sizeof(line), stdin))
        return false;
    line[strcspn(line, "\r\n")] = '\0';
    return strcmp(line, node) == 0;
}

int verb_confirm_fenced(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, HF_OPTION_YES | HF_OPTION_FORCE | HF_OPTION_DRY_RUN, 1,
                                1, "a node name", &options);
    if (code != 0)
        return code;
    const char *node = options.arguments[0];
    if (options.dry_run)
        return hf_preview(json_pack("{s:s, s:s}", "verb", "confirm-fenced", "node", node),
                          &options);
    code = options.yes ? HF_EXIT_OK : hf_answer_ask_may(HF_ROLE_ADMINISTER);
    if (code != HF_EXIT_OK)
        return code;
    if (!options.yes && !isatty(STDIN_FILENO))
        return hf_answer_usage(argv[0],
                               "cannot ask for confirmation without a terminal; use --yes if you "
                               "have verified that %s is powered off",
                               node);
    if (!options.yes && !ask(node)) {
        (void)fprintf(stderr, "not confirmed; nothing was changed.\n");
        return HF_EXIT_REFUSED;
    }
    json_t *request = json_pack("{s:s, s:s}", "verb", "confirm-fenced", "node", node);
    if (options.force)
        (void)json_object_set_new(request, "force", json_true());
    json_t *reply = NULL;
    code = hf_answer_get(request, &reply);
    if (code != HF_EXIT_OK)
        return code;
    json_decref(reply);
    (void)printf("%s is confirmed as fenced; its instances can now start on other nodes.\n"
                 "  To follow the progress: holdfast status --watch\n",
                 node);
    return HF_EXIT_OK;
}
