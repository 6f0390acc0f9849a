/*
 * copy_senders.c - keeps a slow or frozen replica from blocking the shutdown of its primary.
 *
 * PostgreSQL waits until every connected replica has confirmed the last record. A replica that is
 * more than 0.5 s behind, and that the commit rule does not need, is disconnected at once, or after
 * 5 s if it is the target of the switchover. Any other is disconnected when its WAL sender has sent
 * nothing for 5 s. The server accepts no session by then, so the position comes from the sender's
 * process title. The other site counts as a replica: after a demotion, it fetches the rest from the
 * restarted server.
 */
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/family.h"
#include "driver/engines/postgresql/copy_link.h"
#include "driver/engines/server/pace.h"

#define ASK_MS 500U
#define POLL_MS 5U
#define STALLED_MS 500U
#define REPORTED_MS (3 * HF_SILENT_MS) /* for the core to learn that a replica lags */
#define SHUTDOWN_MS 5000U

enum { PID, CONFIRMED, DUE, AWAITED, SUCCEEDS, FACTS };

static bool read_senders(struct hf_connection *own, const char *successor, struct hf_senders *ret)
{
    char question[512];
    hf_cut(question, sizeof(question),
           "SELECT concat_ws(' ', pid, coalesce(flush_lsn - '0/0', 0), CASE WHEN "
           "pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END "
           "- '0/0', (sync_priority > 0)::int, (slot_name = '%s')::int) "
           "FROM pg_stat_get_wal_senders() JOIN pg_get_replication_slots() ON active_pid = pid "
           "WHERE slot_name ~ '^" HF_COPY_PREFIX "([0-9]+_|site$)'",
           successor);
    struct hf_strbuf HF_STRBUF_CLEANUP rows;
    uint64_t facts[FACTS];
    hf_strbuf_init(&rows);
    own->rows = &rows;
    bool answered = hf_postgresql_own_ask(own, question, hf_monotonic_ms() + ASK_MS);
    own->rows = NULL;
    ret->count = 0;
    for (char *rest = rows.length ? rows.data : NULL; rest && ret->count < HF_MEMBERS_MAX;) {
        if (hf_pace_numbers(strsep(&rest, "\n"), facts, FACTS))
            ret->of[ret->count++] = (struct hf_sender){.pid = (pid_t)facts[PID],
                                                       .confirmed = facts[CONFIRMED],
                                                       .due = facts[DUE],
                                                       .stalled = true,
                                                       .awaited = facts[AWAITED],
                                                       .succeeds = facts[SUCCEEDS]};
    }
    return answered;
}

/* Returns whether any sender still lacks the WAL that was flushed at the first check. */
static bool compare(struct hf_senders *senders, const struct hf_senders *now)
{
    bool any = false;
    for (struct hf_sender *one = senders->of; one < senders->of + senders->count; one++) {
        bool behind = false;
        for (unsigned n = 0; n < now->count; n++)
            behind |= now->of[n].pid == one->pid && now->of[n].confirmed < one->due;
        one->stalled &= behind;
        any |= one->stalled;
    }
    return any;
}

static void await_flush(struct hf_connection *own, struct hf_senders *senders, uint32_t most_ms)
{
    uint64_t until_ms = hf_monotonic_ms() + most_ms;
    for (struct hf_senders now = *senders;
         compare(senders, &now) && hf_monotonic_ms() < until_ms;) {
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
        (void)read_senders(own, "", &now);
    }
}

void hf_postgresql_await_senders(struct hf_connection *own)
{
    struct hf_senders senders;
    if (read_senders(own, "", &senders))
        await_flush(own, &senders, REPORTED_MS);
}

void hf_postgresql_list_senders(const struct hf_driver_request *request, struct hf_connection *own,
                                struct hf_senders *ret)
{
    const struct hf_driver_copy *copy = &request->copy;
    int missing = __builtin_popcount(copy->awaited) - copy->slack;
    const char *successor = copy->successor ? copy->members[__builtin_ctz(copy->successor)] : "";
    ret->count = 0;
    if ((copy->role != HF_COPY_PRIMARY && !copy->leads) || !read_senders(own, successor, ret))
        return;
    await_flush(own, ret, STALLED_MS);
    int spared = 0; /* the rule needs no other replica in place of a slow target */
    for (unsigned n = 0; n < ret->count; n++) {
        missing -= ret->of[n].awaited && !ret->of[n].stalled;
        spared += ret->of[n].awaited && ret->of[n].stalled && ret->of[n].succeeds;
    }
    for (unsigned n = 0; n < ret->count; n++)
        ret->of[n].stalled &= !ret->of[n].awaited || missing <= (ret->of[n].succeeds ? 0 : spared);
}

void hf_postgresql_end_stalled_senders(const char *instance, struct hf_senders *senders,
                                       uint64_t since_ms)
{
    uint64_t now_ms = hf_monotonic_ms();
    for (struct hf_sender *one = senders->of; one < senders->of + senders->count; one++) {
        char title[HF_POSTGRESQL_TITLE_MAX] = "";
        hf_server_title(one->pid, title, sizeof(title));
        if (strcmp(title, one->title) != 0)
            one->moved_ms = now_ms;
        memcpy(one->title, title, sizeof(title));
        bool overdue = now_ms >= since_ms + SHUTDOWN_MS &&
                       (one->stalled || now_ms >= one->moved_ms + SHUTDOWN_MS);
        if ((one->stalled && !one->succeeds) || overdue)
            (void)hf_postgresql_terminate(instance, one->pid);
    }
}
