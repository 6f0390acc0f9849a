#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/plan/admit.h"
#include "cli/verbs.h"
#include "cli/verbs/follow.h"
#include "cli/verbs/preview.h"

/* The replica to suggest for promotion: the named instance itself, or else one of its replicas,
 * preferably a synchronized one. NULL if there is none. */
static const char *find_replica(const json_t *instances, const char *name)
{
    const char *found = NULL;
    for (size_t i = 0; i < json_array_size(instances); i++) {
        const json_t *instance = json_array_get(instances, i);
        const json_t *copy = json_object_get(instance, "copy");
        if (!hf_json_is(copy, "role", "copy"))
            continue;
        if (hf_json_is(instance, "name", name))
            return name;
        if (hf_json_is(copy, "leader", name) && (!found || hf_json_bool(copy, "safe")))
            found = hf_json_text(instance, "name");
    }
    return found;
}

/* In Patroni, a switchover exchanges primary and replica. The move reports any connection error. */
static void suggest_promote(const char *name)
{
    struct hf_error error = {0};
    json_auto_t *request = json_pack("{s:s}", "verb", "status"), *reply = NULL;
    if (hf_control_call(request, &reply, &error) != 0)
        return;
    const char *replica =
        find_replica(json_object_get(json_object_get(reply, "data"), "instances"), name);
    if (replica)
        (void)fprintf(stderr,
                      "note: switchover moves %s to another node; it does not promote a replica.\n"
                      "  To make the replica the primary: holdfast promote %s\n",
                      name, replica);
}

static int move(int argc, char **argv, bool suggests_promote)
{
    struct hf_options options;
    bool if_needed = false;
    const struct hf_own_option own[] = {{"if-needed", &if_needed, NULL}, {0}};
    int r = hf_options_parse_own(
        argc, argv, HF_OPTION_WAITING | HF_OPTION_ADMITTED | HF_OPTION_ANYWAY | HF_OPTION_DRY_RUN,
        own, 1, 2, "an instance name", &options);
    if (r != 0)
        return r;
    if (if_needed && options.argument_count < 2)
        return hf_answer_usage(argv[0], "--if-needed requires a target node");
    json_auto_t *request =
        json_pack("{s:s, s:s}", "verb", "move", "instance", options.arguments[0]);
    if (options.argument_count == 2)
        (void)json_object_set_new(request, "node", json_string(options.arguments[1]));
    if (if_needed && hf_preview_satisfied(request))
        return hf_preview_unchanged(&options);
    if (suggests_promote)
        suggest_promote(options.arguments[0]);
    if (options.dry_run)
        return hf_preview(json_incref(request), &options);
    char what[160];
    (void)snprintf(what, sizeof(what), "moving %s", options.arguments[0]);
    r = hf_admit("move", &options);
    return r != 0 ? r : hf_follow_run(json_incref(request), &options, what, options.arguments[0]);
}

int verb_move(int argc, char **argv)
{
    return move(argc, argv, false);
}

int verb_switchover(int argc, char **argv)
{
    return move(argc, argv, true);
}
