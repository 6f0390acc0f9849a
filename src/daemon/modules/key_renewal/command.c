/* command.c - holdfast key renew: distributes a new key and reports the progress to the client. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/node_set.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/key_renewal/internal.h"
#include "daemon/words/history.h"
#include "daemon/words/reply.h"

#define READY_S 10u  /* for all nodes to send "ready" */
#define ANSWER_S 40u /* until the command times out */
#define LONG_S 8u    /* until the command reports progress */

void hf_renewal_answer(struct renewal *renewal, json_t *message)
{
    uint64_t connection = renewal->command.connection;
    json_decref(renewal->command.public_keys);
    memset(&renewal->command, 0, sizeof(renewal->command));
    hf_host_answer(renewal->host, connection, message);
}

static json_t *find_obstacle(const struct renewal *renewal)
{
    uint64_t away = hf_spec_nodes(spec_of(renewal)) & ~renewal->host->members;
    if (hf_core_condition(renewal->host->core) != HF_CORE_MEMBER)
        return hf_control_error("no-quorum",
                                "this node has no quorum; the cluster key was not changed",
                                "Run `holdfast status` to see the cause.");
    if (away)
        return hf_control_errorf(
            "node-down", "Start the node, or remove it permanently with: holdfast node remove",
            "%s is not up and would be locked out; the cluster key was not changed",
            first_of(renewal, away));
    if (renewal->command.connection || renewal->own.next || !hf_renewal_may_act(renewal) ||
        renewal->host->members != hf_spec_nodes(spec_of(renewal)))
        return hf_control_error(
            "votes-busy",
            "a cluster key renewal is still in progress, or a node is joining or leaving",
            "Try again in a minute. `holdfast status` shows an unfinished renewal.");
    return NULL;
}

void hf_renewal_command(struct hf_host *host, uint64_t connection,
                        const struct hf_control_request *request)
{
    struct renewal *renewal = HF_STATE(host, key_renewal);
    (void)request;
    json_t *refusal = find_obstacle(renewal);
    if (refusal) {
        hf_host_answer(renewal->host, connection, refusal);
        return;
    }
    renewal->command.connection = connection;
    renewal->command.id = hf_renewal_random_id();
    renewal->command.public_keys = json_object();
    (void)snprintf(renewal->command.by, sizeof(renewal->command.by), "%s",
                   hf_control_user(renewal->host->control, connection));
    hf_renewal_send(renewal, "begin", renewal->command.id, json_object());
}

static void send_key(struct renewal *renewal)
{
    uint8_t key[HF_COROSYNC_KEY_BYTES];
    char box[HF_KEY_BOX_TEXT];
    json_t *boxes = json_object(), *public_key;
    const char *node;
    bool sealed = hf_corosync_key_make(key) == 0;
    json_object_foreach(renewal->command.public_keys, node, public_key)
    {
        sealed = sealed && hf_key_seal(key, json_string_value(public_key), box) &&
                 json_object_set_new(boxes, node, json_string(box)) == 0;
    }
    renewal->command.fingerprint = hf_key_fingerprint(key, sizeof(key));
    explicit_bzero(key, sizeof(key));
    if (sealed) {
        hf_audit_deed(renewal->host, HF_DEED_KEY, "", renewal->command.by);
        hf_renewal_send(renewal, "key", renewal->command.id, json_pack("{s:O}", "boxes", boxes));
    } else {
        hf_renewal_answer(
            renewal,
            hf_control_error("key", "cannot generate a new cluster key; the old key remains in use",
                             NULL));
    }
    json_decref(boxes);
}

static uint64_t not_ready(const struct renewal *renewal)
{
    uint64_t left = hf_spec_nodes(spec_of(renewal));
    const char *node;
    json_t *public_key;
    json_object_foreach(renewal->command.public_keys, node, public_key)
    {
        left &= ~hf_bit((uint8_t)strtoul(node, NULL, 10));
    }
    return left;
}

void hf_renewal_on_ready(struct renewal *renewal, const char *node, const json_t *json)
{
    (void)json_object_set_new(renewal->command.public_keys, node,
                              json_string(hf_json_text(json, "lock")));
    if (!not_ready(renewal))
        send_key(renewal);
}

void hf_renewal_on_refusal(struct renewal *renewal, unsigned node, const json_t *json)
{
    (void)snprintf(renewal->command.why, sizeof(renewal->command.why), "%s: %.300s",
                   spec_of(renewal)->nodes[node].name, hf_json_text(json, "why"));
    if (!renewal->command.fingerprint)
        hf_renewal_answer(renewal,
                          hf_control_errorf("key", NULL, "%s; the cluster key was not changed",
                                            renewal->command.why));
}

void hf_renewal_ended(struct renewal *renewal, uint64_t key)
{
    if (!renewal->command.fingerprint)
        return;
    if (key == renewal->command.fingerprint)
        hf_renewal_answer(renewal, hf_control_ok(json_pack("{s:i}", "nodes",
                                                           hf_count_bits(renewal->round.members))));
    else
        hf_renewal_answer(renewal,
                          hf_control_errorf("key", "Fix the problem, then renew the key again.",
                                            "%s; all nodes continue to use the old key",
                                            renewal->command.why[0]
                                                ? renewal->command.why
                                                : "a node did not receive the new key"));
}

static void send_progress(const struct renewal *renewal)
{
    uint64_t all = hf_spec_nodes(spec_of(renewal)), away = all & ~renewal->host->members;
    uint64_t silent = renewal->command.fingerprint
                          ? renewal->round.members & ~renewal->round.answered
                          : not_ready(renewal);
    json_t *text = away ? json_sprintf("waiting for %s to be up again", first_of(renewal, away))
                   : silent
                       ? json_sprintf("waiting for %s to respond", first_of(renewal, silent))
                       : json_string("waiting for corosync to switch to the new key on all nodes");
    (void)hf_control_reply(renewal->host->control, renewal->command.connection,
                           json_pack("{s:s, s:o}", "event", "waiting", "text", text), false);
}

void hf_renewal_tick_command(struct renewal *renewal)
{
    unsigned seconds = renewal->command.connection ? ++renewal->command.seconds : 0;
    if (seconds > READY_S && !renewal->command.fingerprint)
        hf_renewal_answer(
            renewal,
            hf_control_errorf(
                "key", "The node might run an older Holdfast version. Upgrade all nodes first.",
                "%s is not responding; the cluster key was not changed",
                not_ready(renewal) ? first_of(renewal, not_ready(renewal)) : "a node"));
    else if (seconds > ANSWER_S)
        hf_renewal_answer(
            renewal, hf_control_errorf("timed-out",
                                       "The renewal continues automatically when all nodes are "
                                       "up. `holdfast status` shows a warning until then.",
                                       "the cluster key renewal is not finished%s%s",
                                       renewal->command.why[0] ? ": " : "", renewal->command.why));
    else if (seconds >= (renewal->command.fingerprint ? LONG_S : SETTLE_S))
        send_progress(renewal);
}
