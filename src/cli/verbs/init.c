/* holdfast init: a new cluster of one node, this one. */
#include <stdio.h>
#include <string.h>

#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/exits.h"
#include "cli/result.h"
#include "cli/setup/setup.h"
#include "cli/verbs.h"
#include "group/corosync_conf.h"

static int write_files(const struct hf_setup_options *o, struct hf_setup_files *files,
                       struct hf_error *error)
{
    const struct hf_corosync_node self = {1, o->node, o->private_address, o->public_address, false};
    const struct hf_corosync_conf conf = {
        .cluster = o->cluster,
        .token_ms = HF_COROSYNC_TOKEN_MS,
        .node_count = 1,
        .nodes = &self,
    };
    struct hf_node_file node = {.id = 1};
    uint8_t key[HF_COROSYNC_KEY_BYTES];
    struct hf_strbuf text HF_STRBUF_CLEANUP;
    hf_strbuf_init(&text);
    int rc = hf_corosync_conf_render(&conf, &text, error);
    if (rc < 0)
        return rc;
    (void)snprintf(node.name, sizeof(node.name), "%s", o->node);
    (void)snprintf(node.cluster, sizeof(node.cluster), "%s", o->cluster);
    (void)snprintf(node.public_address, sizeof(node.public_address), "%s", o->public_address);
    (void)snprintf(node.private_address, sizeof(node.private_address), "%s", o->private_address);
    rc = hf_corosync_key_make(key);
    if (rc < 0)
        hf_error_set(error, "cannot get random data for the cluster key: %s", strerror(-rc));
    else
        rc = hf_setup_files_write(files, text.data, key, sizeof(key), &node, error);
    explicit_bzero(key, sizeof(key));
    return rc;
}

/* Files, services, up; or everything as before. */
static int set_up(const struct hf_setup_options *o, struct hf_error *error)
{
    struct hf_setup_files files = {0};
    int rc = write_files(o, &files, error);
    if (rc < 0)
        return rc;
    rc = hf_setup_services_start(error);
    if (rc == 0)
        rc = hf_setup_wait_up(hf_control_call, o->node, o->timeout_s, error);
    if (rc < 0) {
        hf_setup_services_stop();
        hf_setup_files_undo(&files);
    }
    hf_setup_files_release(&files);
    return rc;
}

static void print_next(const struct hf_setup_options *o, const struct hf_setup_subnets *subnets)
{
    bool private = o->private_address[0] != '\0';
    printf(
        "\nNext steps:\n"
        "  1. For each additional node, run `holdfast node add NAME` here, then on the new node:\n"
        "     holdfast join --node NAME --public ADDRESS%s\n"
        "  2. Describe all nodes and your instance in cluster.yaml, starting with:\n"
        "       cluster: %s\n",
        private ? " --private ADDRESS" : "", o->cluster);
    if (private || o->public_subnet[0])
        printf("       networks:\n"
               "         public:  {subnet: %s}\n",
               subnets->public_subnet);
    if (private)
        printf("         private: {subnet: %s}\n", subnets->private_subnet);
    printf("       nodes:\n"
           "         %s: {public: %s%s%s}\n"
           "  3. holdfast create INSTANCE cluster.yaml --database NAME --user NAME\n",
           o->node, o->public_address, private ? ", private: " : "", o->private_address);
}

int hf_setup_init(int argc, char **argv, bool guided)
{
    struct hf_setup_options options;
    struct hf_setup_subnets subnets;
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
        printf("This host would become %s, the first node of the new cluster %s.\n", options.node,
               options.cluster);
        return hf_answer_dry_run(options.json, true);
    }
    if (rc == 0)
        rc = set_up(&options, &error);
    if (rc == 0) {
        hf_result_changed();
        printf("%s is up: the cluster %s has one node.\n", options.node, options.cluster);
        if (!guided && !options.json)
            print_next(&options, &subnets);
        return HF_EXIT_OK;
    }
    fprintf(stderr,
            "holdfast init: %s\n"
            "this node was not changed.\n",
            error.text);
    if (rc == -EPERM)
        return HF_EXIT_NOT_PERMITTED;
    return rc == -ETIMEDOUT ? HF_EXIT_TIMED_OUT : HF_EXIT_REFUSED;
}

int verb_init(int argc, char **argv)
{
    return hf_setup_init(argc, argv, false);
}
