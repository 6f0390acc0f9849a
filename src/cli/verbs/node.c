/*
 * holdfast node add, node remove: the cluster's side of a node that comes or leaves for good. The
 * new node's own side is `holdfast join`; a node that is up when it is removed cleans up by itself.
 */
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "base/name.h"
#include "cli/answer.h"
#include "cli/api/removal.h"
#include "cli/control_client.h"
#include "cli/options.h"
#include "cli/plan/admit.h"
#include "cli/verbs.h"
#include "cli/verbs/preview.h"
#include "cli/verbs/token.h"
#include "core/limits.h"

#define VERB "node"

/* A name of a node that is up is a mistake, and one of a node that is down means: in its place. The
 * daemon decides that when the node joins; here it is told before anybody walks to the machine. */
static int check_name(const char *name)
{
    json_t *reply = NULL;
    struct hf_error error = {""};
    if (hf_name_check("add", name, HF_NAME_MAX, &error) < 0) {
        (void)fprintf(stderr, "holdfast " VERB " %s\n", error.text);
        return HF_EXIT_REFUSED;
    }
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &reply);
    if (code == HF_EXIT_OK)
        code = hf_answer_may(json_object_get(reply, "data"), HF_ROLE_ADMINISTER);
    if (code != HF_EXIT_OK) {
        json_decref(reply);
        return code;
    }
    const json_t *node =
        hf_json_named(json_object_get(json_object_get(reply, "data"), "nodes"), name);
    const char *state = hf_json_text(node, "state");
    bool unseen = strcmp(state, "not seen") == 0; /* there is no quorum */
    if (node && !unseen && strcmp(state, "down") != 0) {
        (void)fprintf(
            stderr,
            "holdfast " VERB
            ": %s is already a node of this cluster (%s); no join token was created.\n"
            "  Choose a different name for the new node, or use --if-needed in a script.\n",
            name, state);
        code = HF_EXIT_REFUSED;
    } else if (node) {
        (void)fprintf(
            stderr,
            "%s is an existing node and is %s. A host that joins with the same addresses will "
            "replace it.\n"
            "  To use different addresses, first run: holdfast node remove %s\n"
            "%s",
            name, state, name,
            unseen ? "  This node has no quorum. No node can join until quorum is restored.\n"
                   : "");
    }
    json_decref(reply);
    return code;
}

static int add(const struct hf_options *options)
{
    int code = check_name(options->arguments[1]);
    return code == HF_EXIT_OK ? hf_token_print(options, options->arguments[1]) : code;
}

/* Before it is removed: whether it is up decides what is left to do there. */
static int look(const char *name, bool *ret_up)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &reply);
    const json_t *status = json_object_get(reply, "data");
    const json_t *node = hf_json_named(json_object_get(status, "nodes"), name);
    *ret_up = node && hf_json_is(node, "state", "up");
    if (code == HF_EXIT_OK)
        code = hf_answer_may(status, HF_ROLE_ADMINISTER);
    json_decref(reply);
    return code;
}

static int ask(const struct hf_options *options, json_t **ret_reply)
{
    struct hf_error error = {""};
    unsigned tries = 0;
    int r = 0;
    json_t *request =
        json_pack("{s:s, s:s, s:b, s:b}", "verb", "remove", "node", options->arguments[1], "force",
                  options->force, "override_survive", options->override);
    do
        r = hf_control_stream(request, options->timeout_s * 1000, NULL, NULL, ret_reply, &error);
    while (r == 0 && hf_answer_again(ret_reply, &tries));
    json_decref(request);
    if (r != 0)
        return hf_answer_failed(r, &error);
    return hf_json_bool(*ret_reply, "ok") ? HF_EXIT_OK : hf_answer_refused(*ret_reply);
}

static int tell_removed(const char *name, bool was_up, const json_t *secrets)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_addf(&out, "%s was removed from the cluster.\n", name);
    if (was_up)
        hf_strbuf_addf(&out,
                       "  The node will disable its cluster services and delete its cluster files "
                       "in a few seconds.\n"
                       "  To add it again: holdfast node add %s\n",
                       name);
    else
        hf_strbuf_addf(&out,
                       "  The node was down and could not be notified. If it starts again, it will "
                       "run no instances. Run there as root:\n"
                       "    systemctl disable --now holdfastd corosync\n"
                       "  To add it again: holdfast node add %s, then holdfast join with --force "
                       "on that node\n",
                       name);
    hf_strbuf_add(&out,
                  "  Adding it again restores its role, capacity and 'owners' entries.\n"
                  "  Delete /var/lib/holdfast on that node: it still contains the configuration, "
                  "including secrets.\n");
    hf_removal_show(secrets, name, &out);
    return hf_answer_print(&out);
}

static int remove_node(const struct hf_options *options)
{
    json_t *reply = NULL;
    bool was_up = false;
    int code = look(options->arguments[1], &was_up);
    if (code == HF_EXIT_OK)
        code = hf_admit(VERB, options);
    json_auto_t *secrets =
        code == HF_EXIT_OK ? hf_removal_secrets_now(options->arguments[1]) : NULL;
    if (code == HF_EXIT_OK)
        code = ask(options, &reply);
    (void)json_object_set(json_object_get(reply, "data"), "secrets", secrets);
    if (code == HF_EXIT_OK && options->json)
        code = hf_answer_print_json(reply);
    else if (code == HF_EXIT_OK)
        code = tell_removed(options->arguments[1], was_up, secrets);
    json_decref(reply);
    return code;
}

int verb_node(int argc, char **argv)
{
    struct hf_options options;
    bool if_needed = false;
    const struct hf_own_option own[] = {{"if-needed", &if_needed, NULL}, {0}};
    int code = hf_options_parse_own(
        argc, argv,
        HF_OPTION_DRY_RUN | HF_OPTION_TTL | HF_OPTION_PUBLIC | HF_OPTION_FORCE |
            HF_OPTION_ADMITTED | HF_OPTION_TIMEOUT,
        own, 2, 2, "add or remove and a node name, for example: holdfast node add db4", &options);
    if (code != HF_EXIT_OK)
        return code;
    bool removes = strcmp(options.arguments[0], "remove") == 0;
    if (!removes && strcmp(options.arguments[0], "add") != 0)
        return hf_answer_usage(VERB, "unknown subcommand '%s'; expected add or remove",
                               options.arguments[0]);
    if (removes && options.ttl_s)
        return hf_answer_usage(VERB, "--ttl is only valid with add");
    if (!removes && (options.force || options.yes || options.override))
        return hf_answer_usage(VERB,
                               "--force, --yes and --override-survive are only valid with remove");
    json_auto_t *request =
        json_pack("{s:s, s:s}", "verb", removes ? "remove" : "token", "node", options.arguments[1]);
    if (if_needed && hf_preview_satisfied(request))
        return hf_preview_unchanged(&options);
    if (removes && options.dry_run)
        return hf_preview(json_incref(request), &options);
    return removes ? remove_node(&options) : add(&options);
}
