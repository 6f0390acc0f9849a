#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/json.h"
#include "base/name.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/setup/setup.h"
#include "cli/setup/wizard.h"
#include "cli/setup/wizard_check.h"
#include "cli/verbs.h"
#include "core/limits.h"
#include "daemon/join/node_file.h"

#define JOIN_S 1800 /* somebody walks to the other machine */

struct addresses {
    char public_address[INET6_ADDRSTRLEN];
    char private_address[INET6_ADDRSTRLEN];
};

/* The interface over which the world is reached; clients come from there. */
static void default_interface(char *ret, size_t room)
{
    char line[256], name[IF_NAMESIZE + 1];
    unsigned long to = 1;
    FILE *routes = fopen("/proc/net/route", "re");
    ret[0] = '\0';
    while (routes && !ret[0] && fgets(line, sizeof(line), routes)) {
        if (sscanf(line, "%16s %lx", name, &to) == 2 && to == 0)
            (void)snprintf(ret, room, "%s", name);
    }
    if (routes)
        (void)fclose(routes);
}

/* Two addresses of two interfaces; "" where there is none. */
static void find_addresses(struct addresses *ret)
{
    struct ifaddrs *all = NULL;
    char outside[IF_NAMESIZE + 1];
    *ret = (struct addresses){"", ""};
    default_interface(outside, sizeof(outside));
    if (getifaddrs(&all) < 0)
        return;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
        char text[INET_ADDRSTRLEN];
        if (!one->ifa_addr || one->ifa_addr->sa_family != AF_INET || one->ifa_flags & IFF_LOOPBACK)
            continue;
        const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)one->ifa_addr;
        (void)inet_ntop(AF_INET, &in->sin_addr, text, sizeof(text));
        bool public = outside[0] ? strcmp(one->ifa_name, outside) == 0 : !ret->public_address[0];
        char *to = public ? ret->public_address : ret->private_address;
        if (!to[0])
            (void)snprintf(to, INET6_ADDRSTRLEN, "%s", text);
    }
    freeifaddrs(all);
}

/* An address of this computer, in a network of its own. */
struct own_address {
    const char *which;
    const char *other; /* that of the network asked for before; NULL = none was */
};

static bool is_own_address(void *user, const char *value, char *why, size_t room)
{
    const struct own_address *own = user;
    char subnet[64] = "", other[64] = "";
    struct hf_error error = {""};
    if (own->other && strcasecmp(value, "none") == 0)
        return true;
    if (hf_setup_check_address(own->which, value, subnet, sizeof(subnet), &error) < 0) {
        const char *what = strstr(error.text, ": "); /* behind the option's name */
        (void)snprintf(why, room, "%s", what ? what + 2 : error.text);
        return false;
    }
    if (!own->other ||
        hf_setup_check_address(own->which, own->other, other, sizeof(other), &error) < 0)
        return true;
    (void)snprintf(why, room,
                   "%s and %s are both in %s: use two independent networks, or answer none",
                   own->other, value, subnet);
    return strcmp(subnet, other) != 0;
}

static bool is_name(void *user, const char *value, char *why, size_t room)
{
    struct hf_error error = {""};
    (void)user;
    int rc = hf_name_check("name", value, HF_NAME_MAX, &error);
    (void)snprintf(why, room, "%s", error.text);
    return rc == 0;
}

/* This computer is the first node of a new cluster. */
static int make_cluster(struct hf_ask *ask)
{
    char host[64] = "", own[HF_NAME_MAX], cluster[HF_ASK_VALUE_MAX], node[HF_ASK_VALUE_MAX];
    char public_address[HF_ASK_VALUE_MAX], private_address[HF_ASK_VALUE_MAX];
    struct addresses found;
    bool go = false;
    struct hf_error error = {""};
    struct own_address public = {"public", NULL}, private = {"private", public_address};
    int here = hf_setup_check_here(false, &error);
    if (here < 0) {
        (void)fprintf(stderr, "holdfast setup: %s%s\nnothing was changed.\n", error.text,
                      here == -EEXIST
                          ? " Run holdfast init with --force, then run holdfast setup again."
                          : "");
        return here == -EPERM ? HF_EXIT_NOT_PERMITTED : HF_EXIT_REFUSED;
    }
    find_addresses(&found);
    (void)gethostname(host, sizeof(host) - 1);
    host[strcspn(host, ".")] = '\0';
    hf_name_near(host, own, sizeof(own));
    const struct {
        struct hf_ask_question question;
        char *to;
    } steps[] = {
        {{"cluster", "Name of the new cluster", "databases", false, is_name, NULL}, cluster},
        {{"node", "Node name of this host", own, false, is_name, NULL}, node},
        {{"public", "IP address of this host in the public (client) network", found.public_address,
          false, is_own_address, &public},
         public_address},
        {{"private", "IP address (or none) of this host in the private (cluster) network",
          found.private_address[0] ? found.private_address : "none", false, is_own_address,
          &private},
         private_address},
    };
    (void)printf("This host is not in a cluster yet.\n");
    for (size_t s = 0; s < sizeof(steps) / sizeof(steps[0]); s++) {
        int code = hf_ask(ask, &steps[s].question, steps[s].to);
        if (code != HF_EXIT_OK)
            return code;
    }
    int code =
        hf_ask_yes(ask, "init", "Create the cluster with this host as its first node?", true, &go);
    if (code != HF_EXIT_OK || !go)
        return code != HF_EXIT_OK ? code : HF_EXIT_REFUSED;
    if (strcasecmp(private_address, "none") == 0)
        private_address[0] = '\0';
    char *argv[] = {"init",     "--cluster",    cluster,     "--node",        node,
                    "--public", public_address, "--private", private_address, NULL};
    return hf_setup_init(9, argv, true);
}

static bool is_up(const char *name)
{
    json_t *reply = NULL;
    struct hf_error error = {""};
    json_t *request = json_pack("{s:s}", "verb", "status");
    bool up = false;
    if (hf_control_call(request, &reply, &error) == 0) {
        const json_t *nodes = json_object_get(json_object_get(reply, "data"), "nodes");
        up = hf_json_is(hf_json_named(nodes, name), "state", "up");
    }
    json_decref(request);
    json_decref(reply);
    return up;
}

/* The first line says that nothing is missed from now on: it may have come up before. */
static bool wait_line(void *user, const json_t *line)
{
    const char *name = user, *event = hf_json_text(line, "event");
    if (strcmp(event, "subscribed") == 0)
        return !is_up(name);
    return strcmp(event, "node") != 0 || !hf_json_is(line, "name", name) ||
           !hf_json_is(line, "state", "up");
}

/* The token, and the way to the other machine; then until it is there. */
static int let_in(char *name)
{
    char *argv[] = {"node", "add", name, "--ttl", "1800", NULL};
    struct hf_error error = {""};
    json_t *reply = NULL;
    int code = verb_node(5, argv);
    if (code != HF_EXIT_OK)
        return code;
    (void)printf("waiting until %s is up\n", name);
    (void)fflush(stdout);
    json_t *request = json_pack("{s:s}", "verb", "subscribe");
    (void)hf_control_stream(request, JOIN_S * 1000, wait_line, name, &reply, &error);
    json_decref(request);
    json_decref(reply);
    if (is_up(name))
        return HF_EXIT_OK;
    (void)fprintf(stderr,
                  "%s has not joined. Run `holdfast setup` again to continue from this step.\n",
                  name);
    return HF_EXIT_TIMED_OUT;
}

static int let_others_in(struct hf_ask *ask, const struct hf_options *options)
{
    char names[HF_ASK_VALUE_MAX];
    struct hf_ask_question question = {
        .name = "join",
        .text = "Names of additional nodes to add now (separated by spaces; Enter for none)",
        .fallback = "",
        .optional = true,
        .check = hf_wizard_are_names};
    int code = hf_ask(ask, &question, names);
    char *rest = NULL;
    for (char *at = strtok_r(names, " ,", &rest); at && code == HF_EXIT_OK;
         at = strtok_r(NULL, " ,", &rest)) {
        if (!is_up(at))
            code =
                options->dry_run || options->json
                    ? hf_answer_usage(
                          "setup",
                          "cannot add %s with --dry-run or --json; run holdfast node add first", at)
                    : let_in(at);
    }
    return code;
}

int hf_wizard_start(struct hf_ask *ask, const struct hf_options *options)
{
    json_t *reply = NULL;
    struct hf_error error = {""};
    json_t *request = json_pack("{s:s}", "verb", "status");
    int r = hf_control_call(request, &reply, &error);
    json_decref(request);
    const json_t *cluster = json_object_get(json_object_get(reply, "data"), "cluster");
    bool member = r == 0 && hf_json_bool(reply, "ok");
    int code = HF_EXIT_OK;
    if (r == 0 && !member)
        code = hf_answer_refused(reply);
    else if (member)
        (void)printf("This host is a node of the cluster %s (number of nodes: %lld).\n",
                     hf_json_text(cluster, "name"), (long long)hf_json_int(cluster, "nodes"));
    else if (access(HF_NODE_FILE_PATH, F_OK) == 0)
        code = hf_answer_failed(r, &error); /* a node, and its daemon does not answer */
    else if (options->dry_run)
        code = hf_answer_usage(
            "setup",
            "--dry-run requires a cluster; to preview creating one, run holdfast init --dry-run");
    else
        code = make_cluster(ask);
    json_decref(reply);
    return code == HF_EXIT_OK ? let_others_in(ask, options) : code;
}
