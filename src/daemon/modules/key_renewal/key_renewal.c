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
#include "daemon/modules/key_renewal/internal.h"
#include "daemon/status/warning.h"
#include "daemon/words/history.h"
#include "daemon/words/reply.h"
#include "tls/authority.h"

#define QUIET_S 5u    /* without a round, until another node starts one */
#define ISOLATED_S 8u /* without quorum, plus jitter, until the other key is tried */
#define ANNOUNCE_S 3u /* before the reload: every owner announces its longer failover delay */
#define SWITCH_S 15u  /* the longer delay ends after this, even if the renewal waits for a node */
#define REJOIN_S 12u  /* a reload waits for a missing node; exceeds the longer delay */

#define CANNOT_STORE "cannot store the new key next to " HF_COROSYNC_KEY_PATH

json_int_t hf_renewal_random_id(void)
{
    uint64_t number = 0;
    randombytes_buf(&number, sizeof(number));
    return (json_int_t)(number >> 1 | 1);
}

void hf_renewal_send(struct renewal *renewal, const char *what, json_int_t id, json_t *json)
{
    (void)json_object_set_new(json, "what", json_string(what));
    (void)json_object_set_new(json, "id", json_integer(id));
    (void)hf_message_send(renewal->host, &hf_key_renewal_module, json);
}

static void refuse(struct renewal *renewal, json_int_t id, const char *why, int rc)
{
    hf_renewal_send(
        renewal, "no", id,
        json_pack("{s:o}", "why",
                  json_sprintf("%s%s%s", why, rc ? ": " : "", rc ? uv_strerror(rc) : "")));
}

/* A reload affects every host in the ring, so each of them needs a daemon. A removed node must have
 * left first, because the members' files can still differ about it. */
bool hf_renewal_may_act(const struct renewal *renewal)
{
    const struct hf_host *host = renewal->host;
    return hf_core_condition(host->core) == HF_CORE_MEMBER && host->members == host->ring_nodes &&
           !(host->ring_nodes & ~hf_spec_nodes(spec_of(renewal)));
}

static void on_begin(struct renewal *renewal, json_int_t id)
{
    char public_key[HF_KEY_PUBLIC_TEXT];
    if (renewal->command.connection && !renewal->command.fingerprint && renewal->command.id != id)
        hf_renewal_answer(
            renewal, hf_control_error("key", "another cluster key renewal is in progress", NULL));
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
        hf_renewal_send(renewal, "ready", id, json_pack("{s:s}", "lock", public_key));
    }
}

static void report_keys(struct renewal *renewal)
{
    renewal->deferred_has = renewal->write.task != NULL;
    if (renewal->deferred_has)
        return;
    (void)hf_key_read(HF_COROSYNC_KEY_PATH, &renewal->own);
    hf_renewal_send(renewal, "has", renewal->round.id,
                    json_pack("{s:I, s:I, s:I, s:b}", "in_file", (json_int_t)renewal->own.in_file,
                              "before", (json_int_t)renewal->own.before, "next",
                              (json_int_t)renewal->own.next, "decided", renewal->own.decided));
}

/* Runs in the child. Returns 0 or a positive errno. */
static int write_files(void *user)
{
    const struct renewal *renewal = user;
    if (renewal->write.change == STORE) {
        const uint8_t *key = renewal->write.key;
        int r = hf_authority_endorse(HF_COROSYNC_KEY_PATH, key, HF_COROSYNC_KEY_BYTES);
        return -(r < 0 ? r : hf_key_offer(HF_COROSYNC_KEY_PATH, key));
    }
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
    hf_renewal_ended(renewal, choice->key);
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
    hf_renewal_send(renewal, "ask", hf_renewal_random_id(),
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
        hf_renewal_ended(renewal, 0);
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
        hf_renewal_on_ready(renewal, number, json);
    else if (strcmp(what, "no") == 0 && ours)
        hf_renewal_on_refusal(renewal, node, json);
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
    if (first && hf_spec_nodes(spec_of(renewal)) & ~host->ring_nodes && hf_host_reload(host) == 0)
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
    hf_renewal_tick_command(renewal);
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
        renewal->isolated_s = ISOLATED_S + (unsigned)(hf_renewal_random_id() >> 1) % ISOLATED_S;
    else if (--renewal->isolated_s == 0 && !HF_PLANTED(OTHER_KEY_UNTRIED))
        try_other(renewal);
    if (renewal->ask_in_s > 1) {
        renewal->ask_in_s--;
    } else if (hf_renewal_may_act(renewal) && !renewal->reloading && !renewal->write.task) {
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
    .command = hf_renewal_command,
};
