/* repeat.c - init and join with --if-needed, on a host that is already set up. */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/result.h"
#include "cli/setup/setup.h"
#include "config/address.h"

static bool same_address(const char *first, const char *second)
{
    struct hf_subnet a, b;
    return strcmp(first, second) == 0 ||
           (hf_config_address_parse(first, &a) && hf_config_address_parse(second, &b) &&
            hf_subnet_contains(&a, &b));
}

bool hf_setup_is_repeat(const struct hf_setup_options *options)
{
    struct hf_node_file node;
    if (!options->if_needed || geteuid() != 0)
        return false;
    hf_setup_wait_left(hf_control_call, HF_NODE_FILE_PATH);
    return hf_node_file_read(HF_NODE_FILE_PATH, &node, NULL) == 0 &&
           strcasecmp(node.name, options->node) == 0 &&
           (!options->cluster || strcasecmp(node.cluster, options->cluster) == 0) &&
           same_address(node.public_address, options->public_address) &&
           same_address(node.private_address, options->private_address);
}

/* Keeps the journal. If there is none, the first attempt was interrupted before holdfastd ran, and
 * Corosync may still be running with its package's configuration. */
static int start_services(struct hf_error *error)
{
    bool has_run = access(HF_DAEMON_STATE "/journal.db", F_OK) == 0;
    const char *const steps[][2] = {{"enable", "corosync"},
                                    {"enable", "holdfastd"},
                                    {has_run ? "start" : "restart", "corosync"},
                                    {"start", "holdfastd"}};
    int rc = 0;
    hf_result_changed();
    for (size_t i = 0; rc == 0 && i < sizeof(steps) / sizeof(steps[0]); i++)
        rc = hf_setup_systemctl(steps[i][0], steps[i][1], error);
    return rc;
}

int hf_setup_repeat(const char *verb, const struct hf_setup_options *options)
{
    struct hf_error error = {""};
    json_auto_t *request = json_pack("{s:s}", "verb", "status"), *reply = NULL;
    bool stopped = hf_control_call(request, &reply, &error) == HF_CLIENT_UNREACHABLE;
    int rc = stopped && !options->dry_run ? start_services(&error) : 0;
    if (rc == 0 && !options->dry_run)
        rc = hf_setup_wait_up(hf_control_call, options->node, options->timeout_s, &error);
    if (rc < 0) {
        (void)fprintf(stderr, "holdfast %s: %s\n", verb, error.text);
        return rc == -ETIMEDOUT ? HF_EXIT_TIMED_OUT : HF_EXIT_REFUSED;
    }
    if (!stopped)
        printf("unchanged: this host is already the node %s.\n", options->node);
    else
        printf("This host is already the node %s. Its cluster services %s started.\n",
               options->node, options->dry_run ? "would be" : "were");
    return options->dry_run ? hf_answer_dry_run(options->json, stopped) : HF_EXIT_OK;
}
