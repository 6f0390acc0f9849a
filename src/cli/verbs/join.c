/* holdfast join: this node becomes one of an existing cluster, by a token from `holdfast token`. */
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/exits.h"
#include "cli/result.h"
#include "cli/setup/setup.h"
#include "cli/verbs.h"
#include "daemon/join/client.h"

#define AGAIN_MS 1000

#ifndef HF_VERSION
#define HF_VERSION "0"
#endif

static int make_request(const struct hf_setup_options *o, struct hf_join_request *r,
                        struct hf_error *error)
{
    *r = (struct hf_join_request){.holdfast_version = HF_VERSION};
    if (strlen(o->node) >= sizeof(r->name)) {
        hf_error_set(error, "--node: the name is longer than %zu characters", sizeof(r->name) - 1);
        return -EINVAL;
    }
    (void)snprintf(r->name, sizeof(r->name), "%s", o->node);
    (void)snprintf(r->public_address, sizeof(r->public_address), "%s", o->public_address);
    (void)snprintf(r->private_address, sizeof(r->private_address), "%s", o->private_address);
    return hf_setup_corosync_version(r->corosync_version, sizeof(r->corosync_version), error);
}

/* Files and services; or everything as before. */
static int take_bundle(const struct hf_setup_options *o, const struct hf_join_bundle *bundle,
                       struct hf_error *error)
{
    struct hf_setup_files files = {0};
    struct hf_node_file node = {.id = bundle->node_id};
    (void)snprintf(node.name, sizeof(node.name), "%s", o->node);
    (void)snprintf(node.cluster, sizeof(node.cluster), "%s", bundle->cluster);
    (void)snprintf(node.public_address, sizeof(node.public_address), "%s", o->public_address);
    (void)snprintf(node.private_address, sizeof(node.private_address), "%s", o->private_address);
    int rc = hf_setup_files_write(&files, bundle->corosync_conf, bundle->authkey,
                                  sizeof(bundle->authkey), &node, error);
    if (rc < 0)
        return rc;
    rc = hf_setup_services_start(error);
    if (rc < 0) {
        hf_setup_services_stop();
        hf_setup_files_undo(&files);
    }
    hf_setup_files_release(&files);
    return rc;
}

/* Others come and go just now, say: the same request is good again in a moment. */
static int ask(const struct hf_setup_options *o, const struct hf_join_token *token,
               const struct hf_join_request *request, struct hf_join_tls *tls,
               struct hf_join_bundle *bundle, struct hf_error *error)
{
    uint64_t until = hf_monotonic_ms() + o->timeout_s * UINT64_C(1000);
    struct hf_error told = {""};
    int rc = hf_join_client_ask(token, request, tls, bundle, error);
    while (rc == -EAGAIN && hf_monotonic_ms() < until) {
        if (strcmp(told.text, error->text) != 0)
            printf("cannot join yet: %s\n"
                   "  retrying for up to %u s\n",
                   error->text, o->timeout_s);
        (void)fflush(stdout);
        told = *error;
        hf_join_tls_close(tls);
        (void)poll(NULL, 0, AGAIN_MS);
        rc = hf_join_client_ask(token, request, tls, bundle, error);
    }
    return rc;
}

/* Asks, sets up, confirms. The token is spent only when this node's services run. */
static int join(const struct hf_setup_options *o, struct hf_join_bundle *bundle,
                struct hf_error *error)
{
    struct hf_join_token token;
    struct hf_join_request request;
    struct hf_join_tls tls;
    int rc = make_request(o, &request, error);
    if (rc == 0)
        rc = hf_setup_token_read(o->token_file, &token, error);
    if (rc < 0)
        return rc;
    printf("contacting the cluster at %s\n", token.endpoints[0].address);
    (void)fflush(stdout);
    rc = ask(o, &token, &request, &tls, bundle, error);
    explicit_bzero(&token, sizeof(token));
    if (rc == 0) {
        printf("cluster %s accepted this node as %s, id %u\n", bundle->cluster, o->node,
               (unsigned)bundle->node_id);
        (void)fflush(stdout);
        rc = take_bundle(o, bundle, error);
    }
    if (rc == 0 && hf_join_client_confirm(&tls, error) < 0)
        fprintf(stderr, "holdfast join: %s; the join token remains valid until it expires\n",
                error->text);
    hf_join_tls_close(&tls);
    return rc;
}

/* The cluster counts on the node by now: nothing is undone when it takes long. */
static int wait_member(const struct hf_setup_options *o, const char *cluster)
{
    struct hf_error error = {""};
    if (hf_setup_wait_up(hf_control_call, o->node, o->timeout_s, &error) == 0) {
        printf("%s is up in the cluster %s\n", o->node, cluster);
        return HF_EXIT_OK;
    }
    fprintf(stderr,
            "holdfast join: %s\n"
            "  The node is configured and keeps trying to join. Check with `holdfast status`.\n",
            error.text);
    return HF_EXIT_TIMED_OUT;
}

/* The text of the configuration; node: with what that one had before it was removed. */
static int get_text(const char *node, json_t **ret_reply, struct hf_error *error)
{
    json_t *request = node ? json_pack("{s:s, s:s}", "verb", "export", "node", node)
                           : json_pack("{s:s}", "verb", "export");
    int rc = hf_control_call(request, ret_reply, error);
    json_decref(request);
    return rc;
}

static void tell_given_back(const char *node, const json_t *reply)
{
    const json_t *changes = json_object_get(json_object_get(reply, "data"), "changes");
    size_t k = 0;
    json_t *one = NULL;
    if (!hf_json_bool(reply, "ok")) {
        fprintf(stderr,
                "cannot restore the settings that %s had before it was removed: %s\n"
                "  Set its role, capacity and 'owners' entries in cluster.yaml. For the old "
                "values: holdfast config history\n",
                node, hf_json_text(json_object_get(reply, "error"), "text"));
        return;
    }
    printf("restored the settings that this node had before it was removed:\n");
    json_array_foreach(changes, k, one) printf("  %s\n", json_string_value(one));
}

static void name_missing_members(const char *node)
{
    struct hf_error error = {""};
    json_auto_t *request = json_pack("{s:s}", "verb", "status");
    json_auto_t *reply = NULL;
    (void)hf_control_call(request, &reply, &error);
    const json_t *instances = json_object_get(json_object_get(reply, "data"), "instances");
    for (size_t i = 0; i < json_array_size(instances); i++) {
        const json_t *one = json_array_get(instances, i),
                     *members = json_object_get(one, "members");
        bool missing = members != NULL;
        for (size_t k = 0; k < json_array_size(members); k++)
            missing &= !hf_json_is(json_array_get(members, k), "node", node);
        if (missing)
            printf("%s has no replica on %s. If cluster.yaml allows one there, build it with: "
                   "holdfast apply cluster.yaml\n",
                   hf_json_text(one, "name"), node);
    }
}

/* A name that was removed and joins again is the same node to whoever planned with it. */
static void give_back(const char *node)
{
    struct hf_error error = {""};
    json_t *now = NULL, *then = NULL, *reply = NULL;
    if (get_text(NULL, &now, &error) == 0 && get_text(node, &then, &error) == 0) {
        const char *text = hf_json_text(json_object_get(then, "data"), "text");
        if (text[0] && strcmp(text, hf_json_text(json_object_get(now, "data"), "text")) != 0) {
            json_t *request = json_pack("{s:s, s:s, s:s}", "verb", "apply", "text", text,
                                        "file_name", "the node's previous settings");
            if (hf_control_call(request, &reply, &error) == 0)
                tell_given_back(node, reply);
            json_decref(request);
        }
    }
    if (error.text[0])
        fprintf(stderr, "holdfast join: %s\n", error.text);
    json_decref(reply);
    json_decref(then);
    json_decref(now);
    name_missing_members(node);
}

/* What is left to do; counted: the cluster has this node in its list, or may have it. */
static void tell_failed(const struct hf_error *error, const char *node, bool counted)
{
    fprintf(stderr,
            "holdfast join: %s\n"
            "this node was not changed.\n",
            error->text);
    if (counted)
        fprintf(stderr,
                "  The cluster may already list %s as a node. Run holdfast join again with the "
                "same token.\n"
                "  If the token has expired, run this on a cluster node: holdfast node add %s\n"
                "  To cancel the join, run this on a cluster node: holdfast node remove %s\n",
                node, node, node);
}

int verb_join(int argc, char **argv)
{
    struct hf_setup_options options;
    struct hf_setup_subnets subnets;
    struct hf_join_bundle bundle = {0};
    struct hf_error error = {""};
    if (hf_setup_options_read(argc, argv, &options, &error) < 0) {
        fprintf(stderr, "%s\n", error.text);
        return HF_EXIT_USAGE;
    }
    if (!hf_setup_options_resolve(argv[0], &options))
        return HF_EXIT_REFUSED;
    if (hf_setup_is_repeat(&options))
        return hf_setup_repeat(argv[0], &options);
    int rc = hf_setup_check(&options, &subnets, &error);
    if (rc == 0 && options.dry_run) {
        printf("This host would join as %s. The join token was not read or checked.\n",
               options.node);
        return hf_answer_dry_run(options.json, true);
    }
    if (rc == 0)
        rc = join(&options, &bundle, &error);
    if (bundle.node_id || rc == -EINPROGRESS)
        hf_result_changed();
    int code = HF_EXIT_REFUSED;
    if (rc == 0)
        code = wait_member(&options, bundle.cluster);
    else
        tell_failed(&error, options.node, bundle.node_id || rc == -EINPROGRESS);
    if (code == HF_EXIT_OK)
        give_back(options.node);
    hf_join_bundle_release(&bundle);
    return rc == -EPERM ? HF_EXIT_NOT_PERMITTED : code;
}
