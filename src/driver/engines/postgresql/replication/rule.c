/*
 * rule.c - proves that a primary enforces the commit rule.
 *
 * A commit must be seen waiting, because none waits until the checkpointer has read the setting.
 * Each WAL sender must be past its last use of the old setting. A replica that has flushed all WAL
 * up to that moment is HF_SAID_PROVED.
 * Failure mode: the setting is overridden or synchronous_commit is off -> HF_SAID_DEFIED.
 */
#include "driver/engines/postgresql/replication/primary.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/server/pace.h"

#define TAKES_MS 3000U /* a reload */

static const char *defiance(const struct primary *primary)
{
    if (!primary->facts[INCLUDED])
        return "the server was started before replicas were configured; restart it";
    if (!primary->facts[IN_FORCE])
        return "commits might not wait for replicas, because synchronous_standby_names overrides "
               "the "
               "value that Holdfast sets; remove it with ALTER SYSTEM RESET";
    return primary->facts[WAITS]
               ? NULL
               : "commits do not wait for replicas; set synchronous_commit to on or remote_apply";
}

/* No reload ends these. Each HF_SAID_DEFIED brings a new rule, so the message cannot wait for it.
 */
static bool stays_defied(struct primary *primary)
{
    return !primary->facts[WAITS] ||
           (hf_pg_primary_query(
                primary, "SELECT 1 FROM pg_settings WHERE name = 'synchronous_standby_names' AND "
                         "sourcefile LIKE '%/postgresql.auto.conf'") &&
            primary->main.value[0]);
}

uint64_t hf_pg_primary_check_rule(struct primary *primary, uint64_t now_ms, bool all)
{
    const char *why = defiance(primary);
    bool alone = primary->request->copy.count == 1;
    if (!why) {
        primary->was_in_force = true;
        return HF_SAID_IN_FORCE;
    }
    primary->proof = (struct proof){0};
    hf_connection_close(&primary->probe);
    if (!primary->reloaded_ms && !primary->was_in_force &&
        hf_pg_primary_query(primary, "SELECT pg_reload_conf()"))
        primary->reloaded_ms = now_ms;
    bool certain = primary->was_in_force || now_ms >= primary->reloaded_ms + TAKES_MS;
    if (!alone && (certain || (all && primary->request->copy.awaited && stays_defied(primary))))
        hf_cut(primary->reply.text, sizeof(primary->reply.text), "%s", why);
    return certain ? HF_SAID_DEFIED : 0;
}

bool hf_pg_primary_can_commit(const struct primary *primary)
{
    const struct hf_driver_copy *copy = &primary->request->copy;
    unsigned missing = 0;
    for (unsigned k = 0; k < copy->count; k++)
        missing += copy->awaited >> k & 1 && !facts_of(primary, k)[STREAMS];
    return copy->awaited && missing <= copy->slack;
}

/* Commits a transaction that writes a little WAL and leaves nothing, until one is seen to wait. */
static void probe(struct primary *primary, uint64_t until_ms)
{
    static const char commit[] = "BEGIN READ WRITE; SET LOCAL synchronous_commit = on; "
                                 "SELECT lo_unlink(lo_create(0)); COMMIT";
    struct proof *proof = &primary->proof;
    if (!primary->probe.pg &&
        !hf_postgresql_own_session(primary->request, &primary->probe, until_ms + ASK_MS))
        return;
    while (!proof->released && primary->main.pg && hf_monotonic_ms() < until_ms) {
        enum hf_answer answer =
            hf_connection_ask(&primary->probe, commit, proof->caught ? until_ms : 0);
        if (answer == HF_ANSWER_ERROR) {
            hf_cut(primary->reply.text, sizeof(primary->reply.text), "%s", primary->probe.text);
            hf_connection_close(&primary->probe);
            return;
        }
        proof->released = proof->caught && answer == HF_ANSWER_YES;
        if (!proof->caught && answer == HF_ANSWER_NOT_YET)
            proof->caught = hf_pg_primary_commit_waits(primary);
    }
}

/* Each WAL sender with a priority releases commits by its own copy of the setting. Its loop
 * reloads, reads confirmations, sends and sleeps. Once it has been signalled and then sends or
 * sleeps, it therefore reloads before the next confirmation. That needs no answer from its replica.
 */
static bool has_reloaded(struct primary *primary, unsigned k)
{
    const uint64_t *facts = facts_of(primary, k);
    struct proof *proof = &primary->proof;
    char sleeps[128];
    (void)snprintf(sleeps, sizeof(sleeps),
                   "SELECT 1 FROM pg_stat_get_activity(%" PRIu64
                   ") WHERE wait_event = 'WalSenderMain'",
                   facts[SENDER]);
    if (!facts[PRIORITY] || (proof->sent[k] && proof->sent[k] != facts[SENT]) ||
        (hf_pg_primary_query(primary, sleeps) && primary->main.value[0]))
        proof->reloaded |= (uint8_t)(1U << k);
    proof->sent[k] = facts[SENT];
    return proof->reloaded >> k & 1;
}

void hf_pg_primary_prove_rule(struct primary *primary, uint64_t until_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP position;
    bool reloaded = true;
    hf_strbuf_init(&position);
    probe(primary, until_ms);
    if (!primary->proof.released || !hf_pg_primary_poll(primary, false))
        return;
    /* A WAL sender that belongs to no member must not count at all. */
    hf_strbuf_add(&position, "SELECT pg_current_wal_flush_lsn() - '0/0' WHERE NOT EXISTS (SELECT "
                             "FROM pg_stat_get_wal_senders() WHERE sync_priority > 0");
    for (unsigned k = 0; k < primary->request->copy.count; k++) {
        reloaded &= has_reloaded(primary, k);
        hf_strbuf_addf(&position, " AND pid <> %" PRIu64, facts_of(primary, k)[SENDER]);
    }
    hf_strbuf_add(&position, ")");
    if (reloaded && hf_strbuf_ok(&position) && hf_pg_primary_query(primary, position.data) &&
        hf_pace_numbers(primary->main.value, &primary->proof.position, 1))
        hf_connection_close(&primary->probe);
}
