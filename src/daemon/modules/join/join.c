/*
 * join.c - creates join tokens and passes join requests to the core.
 *
 * A host with the name and addresses of a node that is down replaces that node. With other
 * addresses it is refused, because the node might only be rebooting: the administrator must remove
 * it first. The client retries after a temporary refusal.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/name.h"
#include "daemon/checks/subnets.h"
#include "daemon/join/join.h"
#include "daemon/module/system.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/corosync/corosync.h"
#include "daemon/modules/key_renewal/key_renewal.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/words/hint.h"
#include "daemon/words/history.h"
#include "daemon/words/reply.h"
#include "group/corosync_conf.h"

struct joins {
    struct hf_host *host;
    struct hf_join_server *join;
};

/* False if the private network is known to reach no other member. */
static bool private_works(struct hf_host *host)
{
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    uint64_t others = host->members & ~(UINT64_C(1) << hf_core_self(host->core));
    uint64_t known = input.links->known[0] & others;
    return !known || input.links->up[0] & known;
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    struct joins *joins = HF_STATE(host, join);
    const struct hf_node_spec *self =
        &hf_core_state(host->core)->spec.nodes[hf_core_self(host->core)];
    const char *addresses[] = {self->private_address, self->public_address};
    struct hf_strbuf HF_STRBUF_CLEANUP token;
    struct hf_error error = {""};
    unsigned skipped = !self->private_address[0];
    unsigned count = skipped || request->also_public || !private_works(host) ? 2 : 1;
    int rc = -EADDRNOTAVAIL;
    char about[HF_NAME_MAX];
    hf_strbuf_init(&token);
    if (hf_key_renewal_unfinished(host)) {
        hf_host_answer(host, connection,
                       hf_control_error(
                           "token",
                           "cannot create a join token while the cluster key is being renewed",
                           "Try again when `holdfast status` no longer warns about the renewal."));
        return;
    }
    hf_history_token_about(request->node, request->ttl_s, about);
    for (; self->name[0] && rc == -EADDRNOTAVAIL && count <= 2; count++)
        rc = hf_join_server_token(joins->join, request->node, request->ttl_s, addresses + skipped,
                                  count - skipped, HF_JOIN_PORT, &token, &error);
    json_t *message =
        !self->name[0]
            ? hf_control_error("not-synced", "this node is not yet a member of a cluster",
                               "Run `holdfast status` to see what the node is waiting for.")
        : rc < 0 ? hf_control_error("token", error.text, NULL)
                 : hf_control_ok(
                       json_pack("{s:s, s:i}", "token", token.data, "ttl_s", (int)request->ttl_s));
    if (rc == 0)
        hf_audit_deed(host, HF_DEED_TOKEN, about, hf_control_user(host->control, connection));
    if (token.length)
        explicit_bzero(token.data, token.length);
    hf_host_answer(host, connection, message);
}

static struct hf_event_request translate(const struct hf_join_request *request)
{
    struct hf_event_request out = {
        .verb = HF_VERB_JOIN, .instance = HF_INSTANCE_NONE, .node = HF_NODE_NONE};
    (void)snprintf(out.text, sizeof(out.text), "%s", request->name);
    (void)snprintf(out.address, sizeof(out.address), "%s", request->public_address);
    (void)snprintf(out.address2, sizeof(out.address2), "%s", request->private_address);
    return out;
}

/* Refusals that end when the membership settles. */
static bool is_temporary(uint16_t code)
{
    return code == HF_REASON_INTERRUPTED || code == HF_REASON_JOIN_BUSY ||
           code == HF_REASON_NO_QUORUM || code == HF_REASON_NOT_SYNCED ||
           code == HF_REASON_TOO_MANY_REQUESTS || code == HF_REASON_VOTES_BUSY;
}

/* The name belongs to a node that is down and has other addresses. */
static void refuse_other(const struct hf_state *state, struct hf_join_conn *conn, uint8_t node)
{
    const struct hf_node_spec *spec = &state->spec.nodes[node];
    time_t since = (time_t)(state->nodes[node].since_ms / 1000);
    struct tm tm = {0};
    char when[32], text[640];
    (void)localtime_r(&since, &tm);
    (void)strftime(when, sizeof(when), "%F %T %z", &tm);
    (void)snprintf(
        text, sizeof(text),
        "the cluster already has a node %s, with %s %s%s%s, which has been down since "
        "%s.\n"
        "  If that host is permanently lost, run on a node that is up: holdfast node remove %s\n"
        "  Then join again.",
        spec->name, spec->private_address[0] ? "addresses" : "address", spec->public_address,
        spec->private_address[0] ? " and " : "", spec->private_address, when, spec->name);
    hf_join_answer(conn, -EACCES, NULL, text);
}

static void refuse(struct hf_host *host, struct hf_join_conn *conn, const struct hf_reason *reason)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_spec *spec = &state->spec;
    if (reason->code == HF_REASON_NAME_TAKEN && !state->nodes[reason->node].up) {
        refuse_other(state, conn, reason->node);
        return;
    }
    char text[512], hint[512], both[sizeof(text) + sizeof(hint) + 4];
    (void)hf_reason_text(reason, spec, text, sizeof(text));
    bool more = hf_hint_text(reason, spec, HF_INSTANCE_NONE, hint, sizeof(hint));
    (void)snprintf(both, sizeof(both), "%s%s%s", text, more ? "\n  " : "", hint);
    hf_join_answer(conn, is_temporary(reason->code) ? -EAGAIN : -EACCES, NULL, both);
}

static int read_key(uint8_t key[HF_JOIN_KEY_BYTES])
{
    int fd = open(HF_COROSYNC_KEY_PATH, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : read(fd, key, HF_JOIN_KEY_BYTES);
    if (fd >= 0)
        (void)close(fd);
    return got == (ssize_t)HF_JOIN_KEY_BYTES ? 0 : -EIO;
}

static void list_nodes(const struct hf_state *state, struct hf_join_bundle *bundle)
{
    for (uint32_t n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_node_spec *spec = &state->spec.nodes[n];
        if (!spec->name[0])
            continue;
        struct hf_join_node *node = &bundle->nodes[bundle->node_count++];
        node->id = n + 1;
        memcpy(node->name, spec->name, sizeof(node->name));
        memcpy(node->public_address, spec->public_address, sizeof(node->public_address));
        memcpy(node->private_address, spec->private_address, sizeof(node->private_address));
    }
}

static void admit(struct hf_host *host, struct hf_join_conn *conn, uint8_t node)
{
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_error error = {""};
    hf_strbuf_init(&text);
    struct hf_join_bundle *bundle = calloc(1, sizeof(*bundle));
    int rc = bundle ? hf_corosync_render(host, &text, &error) : -ENOMEM;
    if (rc == 0) {
        bundle->node_id = node + 1u;
        memcpy(bundle->cluster, state->spec.cluster.name, sizeof(bundle->cluster));
        bundle->corosync_conf = strdup(text.data);
        list_nodes(state, bundle);
        rc = bundle->corosync_conf ? read_key(bundle->authkey) : -ENOMEM;
    }
    hf_join_answer(conn, rc, rc == 0 ? bundle : NULL,
                   error.text[0] ? error.text : "this node could not read its cluster key");
    if (bundle)
        hf_join_bundle_release(bundle);
    free(bundle);
}

static void answered(struct hf_host *host, const struct hf_command *command,
                     const struct hf_action *action)
{
    if (action->ok)
        admit(host, command->user, action->reason.node);
    else
        refuse(host, command->user, &action->reason);
}

static void requested(void *user, struct hf_join_conn *conn, const struct hf_join_request *request)
{
    struct hf_host *host = user;

    struct hf_error error = {""};
    if (hf_name_check("--node", request->name, sizeof(request->name), &error) < 0 ||
        hf_subnets_check_join(&hf_core_state(host->core)->spec, hf_core_self(host->core),
                              request->public_address, request->private_address, &error) < 0) {
        hf_join_answer(conn, -EACCES, NULL, error.text);
        return;
    }
    if (hf_key_renewal_unfinished(host)) {
        hf_join_answer(conn, -EAGAIN, NULL,
                       "the cluster key is being renewed; see `holdfast status`");
        return;
    }
    struct hf_command *command = hf_command_new(host, 0);
    if (!command) {
        hf_join_answer(conn, -EAGAIN, NULL, "too many commands are in progress; try again later");
        return;
    }
    command->answered = answered;
    command->user = conn;
    struct hf_event_request out = translate(request);
    hf_command_submit(host, command, &out);
}

static void log_event(void *user, enum hf_join_event event, const char *who)
{
    (void)user;
    hf_log("join token: %s%s%s", hf_join_event_text(event), who[0] ? ": " : "", who);
}

/* An old token must not fetch the new key. */
static void on_tick(struct hf_host *host)
{
    struct joins *joins = HF_STATE(host, join);
    if (hf_key_renewal_unfinished(host) && hf_join_server_withdraw(joins->join) > 0)
        hf_log("revoked all join tokens because the cluster key is being renewed");
}

static int on_open(struct hf_host *host)
{
    struct joins *joins = HF_STATE(host, join);
    static const struct hf_join_callbacks callbacks = {requested, log_event};
    return hf_join_server_new(hf_host_loop(host), &callbacks, host, &joins->join);
}

static void on_close(struct hf_host *host)
{
    struct joins *joins = HF_STATE(host, join);
    hf_join_server_free(joins->join);
}

const struct hf_module hf_join_module = {
    .size = sizeof(struct joins),
    .commands = HF_COMMAND(TOKEN),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .command = on_command,
};
