/* online_older.c - the age of the data is known only after a mount, so the first attempt refuses
 * older data. The instance is offline while the question is open, which prevents retries. */
#include "cli/verbs/online_older.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/control_client.h"
#include "cli/exits.h"
#include "cli/verbs/follow.h"
#include "core/format.h"

bool hf_online_can_ask(const struct hf_options *options)
{
    if (options->yes || options->no_wait || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return false;
    struct hf_error error = {0};
    json_t *request = json_pack("{s:s}", "verb", "status");
    json_t *reply = NULL;
    (void)hf_control_call(request, &reply, &error);
    const json_t *cluster = json_object_get(json_object_get(reply, "data"), "cluster");
    bool too_old = cluster && hf_json_int(cluster, "format") < HF_FORMAT_THIRD;
    json_decref(request);
    json_decref(reply);
    return !too_old;
}

static bool confirmed(const char *instance)
{
    char line[16] = "";
    (void)fprintf(stderr,
                  "The data of %s is older than when the instance last ran, or was replaced.\n"
                  "Start on this data? Any later changes will be missing. [y/N] ",
                  instance);
    if (!fgets(line, sizeof(line), stdin))
        return false;
    line[strcspn(line, "\r\n")] = '\0';
    return strcasecmp(line, "y") == 0 || strcasecmp(line, "yes") == 0;
}

static int run(const char *verb, const struct hf_options *options, const char *what)
{
    const char *instance = options->arguments[0];
    return hf_follow_run(json_pack("{s:s, s:s}", "verb", verb, "instance", instance), options, what,
                         instance);
}

int hf_online_asking(json_t *request, const struct hf_options *options, const char *what)
{
    const char *instance = options->arguments[0];
    (void)json_object_set_new(request, "refuse_older", json_true());
    int code = hf_follow_run(request, options, what, instance);
    if (code != HF_FOLLOW_DATA_OLDER)
        return code;
    code = run("offline", options, what);
    if (code != HF_EXIT_OK)
        return code;
    if (confirmed(instance))
        return run("online", options, what);
    (void)fprintf(stderr, "Not confirmed; %s remains offline.\n", instance);
    return HF_EXIT_REFUSED;
}
