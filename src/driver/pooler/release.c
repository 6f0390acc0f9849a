/*
 * release.c - a pooler lets the clients of an instance through, at once.
 *
 * Happy path: what we have paused is resumed, and the clients are watched until the one that waited
 * longest is served. Of a new server, what was not held (a takeover, a pooler that was restarted)
 * gets rid of its old connections and of the retry delay. Failure modes: each is a finding, and the
 * answer says that it was not reached: it is owed still. What somebody else has paused stays so.
 */
#include <string.h>

#include "driver/pooler/inside.h"

#define SERVED_MS 1000u /* so long clients are watched */
#define AGAIN_MS 5

struct seen {
    uint64_t wait_ms; /* of the client that waits longest */
    bool waits;
    bool stuck; /* clients wait, and the pool neither has a server nor asks for one */
};

static bool see(struct hf_job *job, struct seen *ret)
{
    PGresult *pools = hf_job_ask(job, "SHOW POOLS", NULL);
    *ret = (struct seen){0};
    for (int row = 0; row < PQntuples(pools); row++) {
        int database = hf_view_database_of(job, pools, row);
        if (database < 0 || !hf_cell_number(pools, row, "cl_waiting") ||
            (hf_view_is_paused(job, database) && !hf_view_is_ours(job, database)))
            continue;
        uint64_t wait_ms = (uint64_t)(hf_cell_number(pools, row, "maxwait") * 1000 +
                                      hf_cell_number(pools, row, "maxwait_us") / 1000);
        ret->wait_ms = wait_ms > ret->wait_ms ? wait_ms : ret->wait_ms;
        ret->waits = true;
        ret->stuck |= !hf_view_servers(pools, row) && !hf_cell_number(pools, row, "sv_login");
    }
    if (ret->wait_ms > hf_json_count(job->answer, "waited_ms"))
        hf_job_set(job, "waited_ms", ret->wait_ms);
    bool answered = pools != NULL;
    PQclear(pools);
    return answered;
}

static bool resume(struct hf_job *job, const char *name)
{
    if (!job->console.pg)
        return false;
    PGresult *answer = hf_console_ask(&job->console, "RESUME", name, job->until_ms);
    bool done = answer || (job->console.refused && (strstr(job->console.why, "is not paused") ||
                                                    strstr(job->console.why, "no such database")));
    PQclear(answer);
    if (!done)
        hf_job_found(job, "command", HF_OBSTACLE, "See the pooler's log.", ": RESUME %s: %s", name,
                     job->console.why);
    return done;
}

static bool release_one(struct hf_job *job, int row, bool anew)
{
    const char *name = hf_cell(job->databases, row, "name");
    if (!hf_view_is_paused(job, row))
        return !anew || (hf_job_order(job, "RECONNECT", name) && hf_retry_shorten(job));
    if (!hf_view_is_ours(job, row)) {
        hf_judge_database(job, row);
        return true;
    }
    /* A transaction that the pause did not outlast has a dead connection. */
    if (anew && hf_cell_number(job->databases, row, "current_connections") > 0)
        (void)hf_job_order(job, "RECONNECT", name);
    return resume(job, name);
}

static void watch_clients(struct hf_job *job)
{
    uint64_t until_ms = hf_monotonic_ms() + SERVED_MS, before_ms = 0;
    struct seen seen;
    while (see(job, &seen) && seen.waits && seen.wait_ms >= before_ms) {
        if (seen.stuck && !hf_retry_shorten(job))
            return;
        if (hf_left_ms(until_ms) == 0 || hf_left_ms(job->until_ms) < 100)
            return;
        before_ms = seen.wait_ms;
        hf_pooler_rest(AGAIN_MS);
    }
}

bool hf_job_release(struct hf_job *job)
{
    bool anew = hf_json_bool(job->task, "anew"), done = true;
    struct seen seen;
    if (!hf_json_count(job->answer, "leads"))
        return true;
    if (!see(job, &seen))
        return false;
    for (int row = 0; row < PQntuples(job->databases); row++)
        if (hf_view_leads(job, row))
            done &= release_one(job, row, anew);
    if (done)
        watch_clients(job);
    return done;
}
