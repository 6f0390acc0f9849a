/*
 * key_renewal.c - replaces the cluster key without downtime. rules.h explains why that is safe.
 *
 * After "begin", each node sends "ready" with a public key, and "key" carries the new key sealed
 * for each. Rounds of "ask" and "has" follow: the nodes install the key, the asker reloads
 * Corosync, and the nodes delete the old key. If one node cannot store the new key, all discard it.
 *
 * After an interruption, a node with two keys starts rounds while it has quorum and alternates
 * between the keys while it has none. A child process changes the files. The node reports nothing
 * until that child has finished, so other nodes rely only on durable keys.
 */
#include "daemon/modules/key_renewal/key_renewal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/planted.h"
#include "core/node_set.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/key_renewal/files.h"
#include "daemon/modules/key_renewal/seal.h"
#include "daemon/status/warning.h"
#include "daemon/words/history.h"
#include "daemon/words/reply.h"

#define READY_S 10u   /* for all nodes to send "ready" */
#define ANSWER_S 40u  /* until the command times out */
#define LONG_S 8u     /* until the command reports progress */
#define SETTLE_S 3u   /* after a reload, until a node with another key has left the ring */
#define QUIET_S 5u    /* without a round, until another node starts one */
#define ISOLATED_S 8u /* without quorum, plus jitter, until the other key is tried */
#define ANNOUNCE_S 3u /* before the reload: every owner announces its longer failover delay */
#define SWITCH_S 15u  /* the longer delay ends after this, even if the renewal waits for a node */
#define REJOIN_S 12u  /* a reload waits for a missing node; exceeds the longer delay */

#define CANNOT_STORE "cannot store the new key next to " HF_COROSYNC_KEY_PATH

enum change { STORE, INSTALL, TRY_OTHER, FORGET };

struct renewal {
    struct hf_host *host;
    struct hf_key_set own;
    struct hf_key_pair pair;
    json_int_t begun; /* ID of the renewal that `pair` belongs to, or 0 */
    struct {
        uint64_t connection; /* 0 if no command is running */
        json_int_t id;
        json_t *public_keys; /* by node number */
        uint64_t fingerprint;
        unsigned seconds;
        char by[HF_NAME_MAX], why[HF_ERROR_TEXT_MAX];
    } command;
    struct {
        json_int_t id;
        unsigned asker;
        uint64_t members, answered; /* sets of nodes */
        uint64_t reloaded;          /* key that the asker has made Corosync load */
        struct hf_key_set has[HF_NODES_MAX];
    } round;
    struct { /* the change of the key files that is in progress */
        struct hf_task *task;
        enum change change;
        struct hf_key_choice choice;
        uint8_t key[HF_COROSYNC_KEY_BYTES];
        json_int_t id; /* of the round that caused it */
        bool asker;
    } write;
    json_int_t deferred_begin; /* answers that wait for the write */
    bool deferred_has;
    uint64_t reloading, reloaded, reloaded_members; /* fingerprints; members at that reload */
    unsigned ask_in_s, isolated_s, switching_s, rejoin_s;
    bool announce_again; /* the membership changed, so the longer delay may have expired */
    bool reload_agreed;  /* by all nodes, and the key files have not changed since */
};

static json_int_t random_id(void)
{
    uint64_t number = 0;
    randombytes_buf(&number, sizeof(number));
    return (json_int_t)(number >> 1 | 1);
}

static const struct hf_spec *spec_of(const struct renewal *renewal)
{
    return &hf_core_state(renewal->host->core)->spec;
}

/* Consumes json. */
static void send_message(struct renewal *renewal, const char *what, json_int_t id, json_t *json)
{
    (void)json_object_set_new(json, "what", json_string(what));
    (void)json_object_set_new(json, "id", json_integer(id));
    (void)hf_message_send(renewal->host, &hf_key_renewal_module, json);
}

static void refuse(struct renewal *renewal, json_int_t id, const char *why, int rc)
{
    send_message(renewal, "no", id,
                 json_pack("{s:o}", "why",
                           json_sprintf("%s%s%s", why, rc ? ": " : "", rc ? uv_strerror(rc) : "")));
}

/* A reload affects every host in the ring, so each of them needs a daemon. */
static bool may_act(const struct renewal *renewal)
{
    const struct hf_host *host = renewal->host;
    return hf_core_condition(host->core) == HF_CORE_MEMBER && host->members == host->ring_nodes;
}

/* ---- The command ---- */

static void answer(struct renewal *renewal, json_t *message)
{
    uint64_t connection = renewal->command.connection;
    json_decref(renewal->command.public_keys);
    memset(&renewal->command, 0, sizeof(renewal->command));
    hf_host_answer(renewal->host, connection, message);
}

static const char *first_of(const struct renewal *renewal, uint64_t set)
{
    return spec_of(renewal)->nodes[__builtin_ctzll(set)].name;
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
    if (renewal->command.connection || renewal->own.next || !may_act(renewal) ||
        renewal->host->members != hf_spec_nodes(spec_of(renewal)))
        return hf_control_error(
            "votes-busy",
            "a cluster key renewal is still in progress, or a node is joining or leaving",
            "Try again in a minute. `holdfast status` shows an unfinished renewal.");
    return NULL;
}

static void command(struct hf_host *host, uint64_t connection,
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
    renewal->command.id = random_id();
    renewal->command.public_keys = json_object();
    (void)snprintf(renewal->command.by, sizeof(renewal->command.by), "%s",
                   hf_control_user(renewal->host->control, connection));
    send_message(renewal, "begin", renewal->command.id, json_object());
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
        send_message(renewal, "key", renewal->command.id, json_pack("{s:O}", "boxes", boxes));
    } else {
        answer(renewal,
               hf_control_error(
                   "key", "cannot generate a new cluster key; the old key remains in use", NULL));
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

static void on_ready(struct renewal *renewal, const char *node, const json_t *json)
{
    (void)json_object_set_new(renewal->command.public_keys, node,
                              json_string(hf_json_text(json, "lock")));
    if (!not_ready(renewal))
        send_key(renewal);
}

static void on_refusal(struct renewal *renewal, unsigned node, const json_t *json)
{
    (void)snprintf(renewal->command.why, sizeof(renewal->command.why), "%s: %.300s",
                   spec_of(renewal)->nodes[node].name, hf_json_text(json, "why"));
    if (!renewal->command.fingerprint)
        answer(renewal, hf_control_errorf("key", NULL, "%s; the cluster key was not changed",
                                          renewal->command.why));
}

static void ended(struct renewal *renewal, uint64_t key)
{
    if (!renewal->command.fingerprint)
        return;
    if (key == renewal->command.fingerprint)
        answer(renewal,
               hf_control_ok(json_pack("{s:i}", "nodes", hf_count_bits(renewal->round.members))));
    else
        answer(renewal,
               hf_control_errorf("key", "Fix the problem, then renew the key again.",
                                 "%s; all nodes continue to use the old key",
                                 renewal->command.why[0] ? renewal->command.why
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

static void tick_command(struct renewal *renewal)
{
    unsigned seconds = renewal->command.connection ? ++renewal->command.seconds : 0;
    if (seconds > READY_S && !renewal->command.fingerprint)
        answer(renewal,
               hf_control_errorf(
                   "key", "The node might run an older Holdfast version. Upgrade all nodes first.",
                   "%s is not responding; the cluster key was not changed",
                   not_ready(renewal) ? first_of(renewal, not_ready(renewal)) : "a node"));
    else if (seconds > ANSWER_S)
        answer(renewal,
               hf_control_errorf("timed-out",
                                 "The renewal continues automatically when all nodes are "
                                 "up. `holdfast status` shows a warning until then.",
                                 "the cluster key renewal is not finished%s%s",
                                 renewal->command.why[0] ? ": " : "", renewal->command.why));
    else if (seconds >= (renewal->command.fingerprint ? LONG_S : SETTLE_S))
        send_progress(renewal);
}

/* ---- Protocol ---- */

static void on_begin(struct renewal *renewal, json_int_t id)
{
    char public_key[HF_KEY_PUBLIC_TEXT];
    if (renewal->command.connection && !renewal->command.fingerprint && renewal->command.id != id)
        answer(renewal,
               hf_control_error("key", "another cluster key renewal is in progress", NULL));
    renewal->begun = 0;
    renewal->deferred_begin = renewal->write.task ? id : 0;
    if (renewal->deferred_begin)
        return;
    if (hf_key_read(HF_COROSYNC_KEY_PATH, &renewal->own) < 0) {
        refuse(renewal, id, HF_COROSYNC_KEY_PATH " cannot be read", 0);
    } else if (renewal->own.next) {
        refuse(renewal, id, "the previous key renewal is not finished on that node", 0);
    } else if (hf_key_pair_make(&renewal->pair, public_key)) {
        renewal->begun = id;
        send_message(renewal, "ready", id, json_pack("{s:s}", "lock", public_key));
    }
}

static void report_keys(struct renewal *renewal)
{
    renewal->deferred_has = renewal->write.task != NULL;
    if (renewal->deferred_has)
        return;
    (void)hf_key_read(HF_COROSYNC_KEY_PATH, &renewal->own);
    send_message(renewal, "has", renewal->round.id,
                 json_pack("{s:I, s:I, s:I, s:b}", "in_file", (json_int_t)renewal->own.in_file,
                           "before", (json_int_t)renewal->own.before, "next",
                           (json_int_t)renewal->own.next, "decided", renewal->own.decided));
}

/* Runs in the child. Returns 0 or a positive errno. */
static int write_files(void *user)
{
    const struct renewal *renewal = user;
    if (renewal->write.change == STORE)
        return -hf_key_offer(HF_COROSYNC_KEY_PATH, renewal->write.key);
    if (renewal->write.change == FORGET)
        return -hf_corosync_key_forget(HF_COROSYNC_KEY_PATH);
    int rc = renewal->write.choice.decided ? hf_key_decide(HF_COROSYNC_KEY_PATH) : 0;
    return -(rc < 0 ? rc : hf_key_use(HF_COROSYNC_KEY_PATH, renewal->write.choice.key));
}

static void finish(struct renewal *renewal, const struct hf_key_choice *choice)
{
    if (renewal->own.next)
        hf_log("%s", choice->decided ? "the cluster key was renewed"
                                     : "the cluster key renewal was cancelled because some nodes "
                                       "did not receive the new key");
    if (renewal->write.asker)
        hf_audit_deed(renewal->host, choice->decided ? HF_DEED_KEY_NEW : HF_DEED_KEY_OLD, "", "");
    renewal->reloaded = 0;
    ended(renewal, choice->key);
}

static void files_written(void *user, int status, const char *output)
{
    struct renewal *renewal = user;
    enum change change = renewal->write.change;
    int rc = -abs(status);
    (void)output;
    explicit_bzero(renewal->write.key, sizeof(renewal->write.key));
    if (change == FORGET)
        finish(renewal, &renewal->write.choice);
    else if (rc < 0 && change == STORE)
        refuse(renewal, renewal->write.id, CANNOT_STORE, rc);
    else if (rc < 0)
        hf_log_error("cannot write the cluster key to " HF_COROSYNC_KEY_PATH ": %s",
                     uv_strerror(rc));
    else if (change == INSTALL && renewal->write.asker)
        renewal->ask_in_s = ANNOUNCE_S;
    else if (change == TRY_OTHER && hf_core_condition(renewal->host->core) == HF_CORE_NO_QUORUM)
        (void)hf_host_reload(renewal->host);
    (void)hf_key_read(HF_COROSYNC_KEY_PATH, &renewal->own);
    if (renewal->deferred_has)
        report_keys(renewal);
    if (renewal->deferred_begin)
        on_begin(renewal, renewal->deferred_begin);
}

/* Does nothing during another change. A later round then repeats the decision. */
static void change_files(struct renewal *renewal, enum change change, struct hf_key_choice choice)
{
    if (renewal->write.task)
        return;
    renewal->reload_agreed = false;
    renewal->write.change = change;
    renewal->write.choice = choice;
    renewal->write.id = renewal->round.id;
    renewal->write.asker = renewal->round.asker == hf_core_self(renewal->host->core);
    struct hf_task_options options = {
        .function = write_files, .done = files_written, .user = renewal};
    hf_host_run(renewal->host, &renewal->write.task, &options);
}

static void begin_round(struct renewal *renewal, unsigned node, json_int_t id, uint64_t reloaded)
{
    memset(&renewal->round, 0, sizeof(renewal->round));
    renewal->round.id = id;
    renewal->round.asker = node;
    renewal->round.members = renewal->host->members;
    renewal->round.reloaded = reloaded;
    renewal->ask_in_s = QUIET_S + hf_core_self(renewal->host->core) % QUIET_S;
}

static void on_ask(struct renewal *renewal, unsigned node, json_int_t id, uint64_t reloaded)
{
    begin_round(renewal, node, id, reloaded);
    report_keys(renewal);
}

static void on_key(struct renewal *renewal, unsigned node, json_int_t id, const json_t *json)
{
    char self[8];
    (void)snprintf(self, sizeof(self), "%u", hf_core_self(renewal->host->core));
    const char *box = hf_json_text(json_object_get(json, "boxes"), self);
    begin_round(renewal, node, id, 0);
    if (renewal->begun == id && !renewal->write.task &&
        hf_key_open(&renewal->pair, box, renewal->write.key))
        change_files(renewal, STORE, (struct hf_key_choice){0});
    else
        refuse(renewal, id, CANNOT_STORE, -ECANCELED);
    if (renewal->begun == id) {
        explicit_bzero(&renewal->pair, sizeof(renewal->pair));
        renewal->begun = 0;
    }
    report_keys(renewal);
}

static void ask(struct renewal *renewal)
{
    bool same = renewal->reloaded_members == renewal->host->members;
    send_message(renewal, "ask", random_id(),
                 json_pack("{s:I}", "reloaded", (json_int_t)(same ? renewal->reloaded : 0)));
}

static void end_round(struct renewal *renewal)
{
    struct hf_key_set has[HF_NODES_MAX];
    unsigned count = 0;
    bool asker = renewal->round.asker == hf_core_self(renewal->host->core);
    bool whole = renewal->round.members == hf_spec_nodes(spec_of(renewal)) ||
                 HF_PLANTED(NEW_KEY_FOR_MAJORITY);
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        if (renewal->round.members & hf_bit(n))
            has[count++] = renewal->round.has[n];
    struct hf_key_choice choice = hf_key_choose(has, count, whole);
    unsigned skew_s = asker ? 0 : 2; /* no node may wait longer than the asker */
    if (choice.decided && choice.in_all && !whole && renewal->rejoin_s > skew_s)
        return; /* a reload would lock out the missing node, which may still use the old key */
    bool announce = !choice.in_all || (choice.decided && renewal->announce_again);
    renewal->announce_again = false;
    if (choice.key && announce)
        renewal->switching_s = SWITCH_S;
    if (!choice.key) {
        ended(renewal, 0);
    } else if (!choice.in_all) {
        change_files(renewal, INSTALL, choice);
    } else if (renewal->round.reloaded != choice.key) {
        renewal->reload_agreed = whole && !announce;
        if (asker && announce)
            renewal->ask_in_s = ANNOUNCE_S;
        else if (asker && hf_host_reload(renewal->host) == 0)
            renewal->reloading = choice.key;
    } else if (whole) {
        change_files(renewal, FORGET, choice);
    } else if (asker) {
        renewal->ask_in_s = QUIET_S - 1; /* ask before the others, who would reload again */
    }
}

static void on_has(struct renewal *renewal, unsigned node, const json_t *json)
{
    renewal->round.has[node] =
        (struct hf_key_set){hf_json_uint(json, "in_file"), hf_json_uint(json, "before"),
                            hf_json_uint(json, "next"), hf_json_bool(json, "decided")};
    renewal->round.answered |= hf_bit((uint8_t)node);
    if (renewal->round.answered == renewal->round.members &&
        renewal->round.members == renewal->host->members)
        end_round(renewal);
}

static void receive(struct hf_host *host, unsigned node, json_t *json)
{
    struct renewal *renewal = HF_STATE(host, key_renewal);
    char number[8];
    const char *what = hf_json_text(json, "what");
    json_int_t id = (json_int_t)hf_json_uint(json, "id");
    bool ours = renewal->command.connection && renewal->command.id == id;
    (void)snprintf(number, sizeof(number), "%u", node);
    if (strcmp(what, "begin") == 0)
        on_begin(renewal, id);
    else if (strcmp(what, "ready") == 0 && ours && !renewal->command.fingerprint)
        on_ready(renewal, number, json);
    else if (strcmp(what, "no") == 0 && ours)
        on_refusal(renewal, node, json);
    else if (strcmp(what, "key") == 0)
        on_key(renewal, node, id, json);
    else if (strcmp(what, "ask") == 0)
        on_ask(renewal, node, id, hf_json_uint(json, "reloaded"));
    else if (strcmp(what, "has") == 0 && id == renewal->round.id)
        on_has(renewal, node, json);
}

static void on_reloaded(struct hf_host *host, int rc)
{
    struct renewal *renewal = HF_STATE(host, key_renewal);
    if (!renewal->reloading)
        return;
    renewal->reloaded = rc == 0 ? renewal->reloading : 0;
    renewal->reloaded_members = renewal->round.members;
    renewal->reloading = 0;
    renewal->ask_in_s = SETTLE_S;
    if (rc < 0 && renewal->command.connection)
        (void)snprintf(renewal->command.why, sizeof(renewal->command.why),
                       "corosync failed to reload its configuration (see journalctl -u corosync)");
}

static void on_members(struct hf_host *host)
{
    struct renewal *renewal = HF_STATE(host, key_renewal);
    renewal->rejoin_s = REJOIN_S;
    renewal->announce_again = true;
}

/* A reload reaches only the asker's side of a partition. The first node of each side repeats it. */
static void repeat_reload(struct renewal *renewal)
{
    struct hf_host *host = renewal->host;
    bool first = host->members && __builtin_ctzll(host->members) == hf_core_self(host->core);
    if (first && host->ring_nodes != hf_spec_nodes(spec_of(renewal)) && hf_host_reload(host) == 0)
        renewal->reload_agreed = false;
}

static void try_other(struct renewal *renewal)
{
    hf_log_warning(
        "no quorum during the cluster key renewal; alternating between the old and new keys to "
        "reach the other nodes");
    renewal->reloaded = 0;
    change_files(renewal, TRY_OTHER, (struct hf_key_choice){.key = hf_key_other(&renewal->own)});
}

static void tick(struct hf_host *host)
{
    struct renewal *renewal = HF_STATE(host, key_renewal);
    tick_command(renewal);
    if (renewal->switching_s)
        renewal->switching_s--;
    if (!renewal->own.next)
        return;
    if (renewal->rejoin_s)
        renewal->rejoin_s--;
    if (renewal->reload_agreed && hf_core_condition(host->core) != HF_CORE_NO_GROUP)
        repeat_reload(renewal);
    if (renewal->reloaded_members != renewal->host->members)
        renewal->reloaded = 0;
    if (hf_core_condition(renewal->host->core) != HF_CORE_NO_QUORUM)
        renewal->isolated_s = 0;
    else if (!renewal->isolated_s)
        renewal->isolated_s = ISOLATED_S + (unsigned)(random_id() >> 1) % ISOLATED_S;
    else if (--renewal->isolated_s == 0 && !HF_PLANTED(OTHER_KEY_UNTRIED))
        try_other(renewal);
    if (renewal->ask_in_s > 1) {
        renewal->ask_in_s--;
    } else if (may_act(renewal) && !renewal->reloading && !renewal->write.task) {
        renewal->ask_in_s = QUIET_S;
        ask(renewal);
    }
}

bool hf_key_renewal_unfinished(struct hf_host *host)
{
    const struct renewal *renewal = HF_STATE(host, key_renewal);
    return renewal->own.next || renewal->write.task;
}

bool hf_key_renewal_switching(struct hf_host *host)
{
    const struct renewal *renewal = HF_STATE(host, key_renewal);
    return renewal->own.next && renewal->switching_s;
}

static void warn(struct hf_host *host, json_t *warnings)
{
    const struct renewal *renewal = HF_STATE(host, key_renewal);
    uint64_t away = hf_spec_nodes(spec_of(renewal)) & ~renewal->host->members;
    if (!renewal->own.next)
        return;
    hf_warning_hint(
        hf_warning(
            warnings, HF_WARNING_KEY_UNFINISHED,
            "the cluster key renewal is not finished%s%s; the old key is kept until it finishes",
            away ? ": waiting for " : "", away ? first_of(renewal, away) : ""),
        "The renewal finishes automatically when all nodes are up. If a node is permanently lost, "
        "run `holdfast node remove`, then renew the key again.");
}

static int open_module(struct hf_host *host)
{
    struct renewal *renewal = HF_STATE(host, key_renewal);
    renewal->ask_in_s = SETTLE_S;
    (void)hf_key_read(HF_COROSYNC_KEY_PATH, &renewal->own);
    return 0;
}

static void close_module(struct hf_host *host)
{
    struct renewal *renewal = HF_STATE(host, key_renewal);
    json_decref(renewal->command.public_keys);
    explicit_bzero(&renewal->pair, sizeof(renewal->pair));
    explicit_bzero(renewal->write.key, sizeof(renewal->write.key));
}

const struct hf_module hf_key_renewal_module = {
    .size = sizeof(struct renewal),
    .open = open_module,
    .close = close_module,
    .tick = tick,
    .members = on_members,
    .reloaded = on_reloaded,
    .tag = "HFSK",
    .message = receive,
    .warn = warn,
    .commands = HF_COMMAND(RENEW_KEY),
    .command = command,
};
