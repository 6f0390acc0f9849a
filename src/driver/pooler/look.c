/*
 * look.c - could a pooler be paused? Nothing is changed, and no client is held.
 *
 * Before a move: what is known to last (a transaction that the engine calls long, a session) is
 * waited for; the first that is still there then is the obstacle. For status and validate: what
 * would be one some day.
 */
#include <stdlib.h>
#include <string.h>

#include "driver/pooler/inside.h"

#define AGAIN_MS 50
#define WAIT_S_MIN 30 /* that a client should be allowed to wait */

static void judge_databases(struct hf_job *job)
{
    for (int row = 0; row < PQntuples(job->databases); row++)
        if (hf_view_leads(job, row))
            hf_judge_database(job, row);
}

static bool lasts(const struct hf_job *job, const PGresult *pools, const PGresult *servers, int row)
{
    return json_object_get(json_object_get(job->task, "long"),
                           hf_cell(servers, row, "remote_pid")) ||
           hf_judge_is_by_session(job, pools, hf_cell(servers, row, "database"),
                                  hf_cell(servers, row, "user"));
}

/* {server: its client} of those that last; after the first look, of those that are as they were.
 * ret_first: a row of one. */
static json_t *lasting(const struct hf_job *job, const PGresult *pools, const PGresult *servers,
                       const json_t *before, int *ret_first)
{
    json_t *now = json_object();
    for (int row = PQntuples(servers) - 1; row >= 0; row--) {
        const char *server = hf_cell(servers, row, "ptr"), *client = hf_cell(servers, row, "link");
        if (!client[0] || hf_view_database_of(job, servers, row) < 0 ||
            !(before ? hf_json_is(before, server, client) : lasts(job, pools, servers, row)))
            continue;
        (void)json_object_set_new(now, server, json_string(client));
        *ret_first = row;
    }
    return now;
}

static bool wait_for_lasting(struct hf_job *job, const PGresult *pools)
{
    uint64_t began_ms = hf_monotonic_ms(),
             until_ms = began_ms + hf_json_count(job->task, "wait_ms");
    json_t *before = NULL;
    PGresult *servers;
    while ((servers = hf_job_ask(job, "SHOW SERVERS", NULL)) != NULL) {
        int first = -1;
        json_t *now = lasting(job, pools, servers, before, &first);
        json_decref(before);
        before = now;
        bool over = first < 0 || hf_left_ms(until_ms) == 0 || hf_left_ms(job->until_ms) < 300;
        if (over && first >= 0)
            hf_judge_server(job, pools, servers, first,
                            hf_json_count(json_object_get(job->task, "long"),
                                          hf_cell(servers, first, "remote_pid")) +
                                (hf_monotonic_ms() - began_ms) / 1000);
        PQclear(servers);
        if (over) {
            json_decref(before);
            return true;
        }
        hf_pooler_rest(AGAIN_MS);
    }
    json_decref(before);
    return false;
}

bool hf_job_look(struct hf_job *job)
{
    if (!hf_json_count(job->answer, "leads"))
        return true;
    judge_databases(job);
    PGresult *pools = hf_job_ask(job, "SHOW POOLS", NULL);
    bool reached = pools && wait_for_lasting(job, pools);
    PQclear(pools);
    return reached;
}

static void judge_timeouts(struct hf_job *job)
{
    static const char *const keys[] = {"query_wait_timeout", "query_timeout"};
    for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
        double seconds = strtod(hf_view_setting(job, keys[k]), NULL);
        if (seconds > 0 && seconds < WAIT_S_MIN)
            hf_job_found(job, "timeout", HF_WARNING,
                         "Set the timeout to at least 30 s, or to 0 to disable it.",
                         " disconnects clients that are paused for %g s (%s)", seconds, keys[k]);
    }
}

static void judge_place(struct hf_job *job)
{
    const json_t *instances = json_object_get(job->task, "instances");
    const char *address = PQhostaddr(job->console.pg);
    for (size_t i = 0; address && i < json_array_size(instances); i++)
        if (hf_view_is_same_address(address, hf_json_text(json_array_get(instances, i), "address")))
            hf_job_found(
                job, "moves", HF_OBSTACLE,
                "Run the pooler on the application hosts, or on each node's own IP address.",
                " uses the virtual IP address of instance %s, so its clients are disconnected when "
                "the instance moves",
                hf_json_text(json_array_get(instances, i), "name"));
}

/* A load balancer hides which instance an entry reaches. The finding is therefore a note, which
 * status shows, only if an entry names one of the nodes or the pooler can serve no other instance.
 */
static void judge_missing_addresses(struct hf_job *job)
{
    const json_t *instances = json_object_get(job->task, "no_address");
    for (size_t i = 0; i < json_array_size(instances); i++) {
        const json_t *instance = json_array_get(instances, i);
        bool used = json_array_size(json_object_get(job->task, "instances")) == 0;
        for (int row = 0; !used && row < PQntuples(job->databases); row++)
            used = hf_view_points_to(job, row, instance);
        hf_job_found(
            job, "no-address", used ? HF_NOTE : HF_WARNING,
            "Connect the pooler through holdfast-guard and set `routes` in its entry under "
            "`poolers`, or set `address` for the instance and point the pooler to it.",
            " is not paused or redirected when %s moves, because the instance has no "
            "virtual IP address and no route",
            hf_json_text(instance, "name"));
    }
}

/* A mistyped route would otherwise pause nothing, without a sign. */
static void judge_routes(struct hf_job *job)
{
    const json_t *instances = json_object_get(job->task, "instances");
    for (size_t i = 0; i < json_array_size(instances); i++) {
        const json_t *instance = json_array_get(instances, i);
        const char *name = hf_json_text(instance, "name");
        const json_t *route = json_object_get(json_object_get(job->pooler, "routes"), name);
        bool used = !route;
        for (int row = 0; !used && row < PQntuples(job->databases); row++)
            used = hf_view_points_to(job, row, instance);
        if (!used && hf_json_count(job->answer, "leads"))
            hf_job_found(job, "idle", HF_WARNING,
                         "Correct `routes` in cluster.yaml. Entries that use `*` are detected only "
                         "after their first use.",
                         " has no database entry with host %s and port %lld, its route to %s",
                         hf_json_text(route, "host"), (long long)hf_json_int(route, "port"), name);
    }
}

bool hf_job_watch(struct hf_job *job)
{
    if (hf_json_bool(job->task, "give_back"))
        hf_retry_give_back(job);
    judge_place(job);
    judge_databases(job);
    judge_timeouts(job);
    if (!hf_json_count(job->answer, "leads"))
        hf_job_found(job, "idle", HF_WARNING,
                     "Add an instance's address and port to the [databases] section. Entries that "
                     "use `*` or another host name are detected only after their first use.",
                     " has no database entry that points to an instance");
    PGresult *pools = hf_job_ask(job, "SHOW POOLS", NULL);
    for (int row = 0; pools && row < PQntuples(job->databases); row++) {
        const char *name = hf_cell(job->databases, row, "name");
        if (hf_view_leads(job, row) && hf_judge_is_by_session(job, pools, name, NULL))
            hf_job_found(job, "session", HF_WARNING,
                         "Set pool_mode = transaction for the database.",
                         " uses session pooling for database %s, which cannot be paused while a "
                         "client is connected",
                         name);
    }
    judge_missing_addresses(job);
    judge_routes(job);
    bool reached = pools != NULL;
    PQclear(pools);
    return reached;
}
