/*
 * pause.c - a pooler holds the clients of an instance.
 *
 * Happy path: each database that leads there is paused at a calm moment; then its transactions end,
 * and it has no server left. Failure modes: one does not end in time, or the pooler refuses -> a
 * finding. Nothing is resumed here: whoever asked decides that, and knows that it is owed.
 */
#include <string.h>

#include "driver/pooler/inside.h"

#define SPARE_MS 100u /* for all databases: a moment at which no login is near */
#define LOGIN_MS 500u /* for each: one at which none is under way */
#define ANSWER_MS 5u
#define AGAIN_MS 3

/* A login begins when a client finds no idle server, and the pool may grow. */
static bool is_calm(const PGresult *pools, int row, long size, bool with_spare)
{
    long servers = hf_view_servers(pools, row), clients = hf_cell_number(pools, row, "cl_active");
    long idle = servers - hf_cell_number(pools, row, "sv_active");
    if (hf_cell_number(pools, row, "sv_login") > 0)
        return false;
    return !with_spare || idle >= 3 || servers >= size ||
           (servers >= clients && !hf_cell_number(pools, row, "cl_waiting"));
}

static bool wait_calm(struct hf_job *job, int database, uint64_t spare_until_ms)
{
    const char *name = hf_cell(job->databases, database, "name");
    long size = hf_cell_number(job->databases, database, "pool_size");
    uint64_t until_ms = hf_monotonic_ms() + LOGIN_MS;
    for (;;) {
        PGresult *pools = hf_job_ask(job, "SHOW POOLS", NULL);
        bool calm = true, with_spare = hf_left_ms(spare_until_ms) > 0;
        if (!pools)
            return false;
        for (int row = 0; row < PQntuples(pools); row++)
            calm &= strcmp(hf_cell(pools, row, "database"), name) != 0 ||
                    is_calm(pools, row, size, with_spare);
        PQclear(pools);
        if (calm || hf_left_ms(until_ms) == 0 || hf_left_ms(job->until_ms) < (int)LOGIN_MS)
            return true;
        hf_pooler_rest(AGAIN_MS);
    }
}

static bool shows_paused(struct hf_job *job, const char *name)
{
    PGresult *all = hf_view_list(job);
    bool paused = false;
    for (int row = 0; row < PQntuples(all); row++)
        paused |=
            strcmp(hf_cell(all, row, "name"), name) == 0 && hf_cell_number(all, row, "paused");
    PQclear(all);
    return paused;
}

enum paused { PAUSED, PAUSED_WHOLE, PAUSED_NOT };

/* own: the connection for it, which is dropped if the answer does not come at once. */
static enum paused pause_one(struct hf_job *job, struct hf_console *own, int database,
                             uint64_t spare_until_ms)
{
    const char *name = hf_cell(job->databases, database, "name");
    if ((own->pg || hf_console_open(own, json_object_get(job->pooler, "login"), job->until_ms)) &&
        wait_calm(job, database, spare_until_ms))
        (void)hf_console_send(own, "PAUSE", name);
    while (own->asking && job->console.pg) {
        PGresult *answer = hf_console_wait(own, hf_monotonic_ms() + ANSWER_MS);
        if (answer) {
            PQclear(answer);
            return PAUSED;
        }
        if (own->asking && shows_paused(job, name)) {
            hf_console_close(own);
            return PAUSED;
        }
        if (hf_left_ms(job->until_ms) == 0)
            break;
    }
    if (own->refused && strstr(own->why, "already suspended/paused")) {
        hf_job_found(job, "by-hand", HF_NOTE,
                     "To release the clients, run RESUME in the PgBouncer admin console.",
                     ": all databases were paused outside Holdfast and will stay paused");
        return PAUSED_WHOLE;
    }
    if (job->console.pg)
        hf_job_found(job, "command", HF_OBSTACLE, "See the pooler's log.", ": PAUSE %s: %s", name,
                     own->asking ? "timed out" : own->why);
    return PAUSED_NOT;
}

/* Again until none is left: `*` may have made one meanwhile. */
static bool pause_all(struct hf_job *job, struct hf_console *own)
{
    uint64_t spare_until_ms = hf_monotonic_ms() + SPARE_MS;
    for (;;) {
        bool any = false;
        for (int row = 0; row < PQntuples(job->databases); row++) {
            if (!hf_view_leads(job, row) || hf_view_is_paused(job, row))
                continue;
            enum paused how = pause_one(job, own, row, spare_until_ms);
            if (how != PAUSED)
                return how == PAUSED_WHOLE;
            any = true;
        }
        if (!any)
            return true;
        if (!hf_view_databases(job))
            return false;
    }
}

static bool wait_idle(struct hf_job *job, uint64_t began_ms)
{
    uint64_t until_ms = began_ms + hf_json_count(job->task, "wait_ms");
    for (int rest_ms = AGAIN_MS;; rest_ms += rest_ms < 20) {
        PGresult *servers = hf_job_ask(job, "SHOW SERVERS", NULL);
        int row = 0;
        if (!servers)
            return false;
        while (row < PQntuples(servers) && hf_view_database_of(job, servers, row) < 0)
            row++;
        bool idle = row == PQntuples(servers);
        bool late = hf_left_ms(until_ms) == 0 || hf_left_ms(job->until_ms) < 100;
        PGresult *pools = !idle && late ? hf_job_ask(job, "SHOW POOLS", NULL) : NULL;
        if (pools)
            hf_judge_server(job, pools, servers, row, (hf_monotonic_ms() - began_ms + 500) / 1000);
        PQclear(pools);
        PQclear(servers);
        if (idle || late)
            return true;
        hf_pooler_rest(rest_ms);
    }
}

bool hf_job_pause(struct hf_job *job)
{
    struct hf_console own = {0};
    uint64_t began_ms = hf_monotonic_ms();
    bool paused = pause_all(job, &own);
    hf_console_close(&own);
    return paused && wait_idle(job, began_ms);
}
