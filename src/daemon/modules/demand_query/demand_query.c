/*
 * demand_query.c - `holdfast demand`: what the journal of this node has of what instances used.
 *
 * Happy path: a child process reads the journal (read-only, beside its writer, which SQLite's
 * write-ahead log allows) and leaves its answer as JSON in memory that this process reads when the
 * child has ended. Failure modes: the disk hangs - the child is killed at its deadline, and the
 * loop never waited; there is more than fits an answer - refused, with what to ask for instead; no
 * table yet, for nothing was measured so far - no instances.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "daemon/measure/measures.h"
#include "daemon/module/module.h"
#include "daemon/words/reply.h"

#define DEADLINE_MS 10000u
#define BUSY_MS 2000

enum { READ_FAILED = 1 };

#define QUERIES_MAX 4u

struct hf_demand_ask {
    struct hf_host *host;

    uint64_t connection;
    char instance[HF_NAME_MAX]; /* "" = all */
    enum hf_measure_level level;
    uint32_t count;
    uint64_t asked_ms; /* wall clock */

    struct hf_task *child;
};

struct queries {
    struct hf_host *host;
    struct hf_demand_ask asks[QUERIES_MAX];
};

static sqlite3 *open_journal(const char *dir)
{
    char path[1100];
    sqlite3 *db = NULL;
    (void)snprintf(path, sizeof(path), "%s/journal.db", dir);
    if (sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL) == SQLITE_OK)
        return db;
    (void)sqlite3_close(db);
    return NULL;
}

/* In the child. */
static int read_rows(void *user)
{
    const struct hf_demand_ask *ask = user;
    sqlite3 *db = open_journal(ask->host->state_dir);
    if (!db)
        return READ_FAILED;
    (void)sqlite3_busy_timeout(db, BUSY_MS);
    struct hf_measures_question question = {
        .level = ask->level, .count = ask->count, .now_s = ask->asked_ms / 1000};
    memcpy(question.instance, ask->instance, sizeof(question.instance));
    json_t *json = hf_measures_json(db, &question);
    int rc = json ? json_dumpf(json, stdout, JSON_COMPACT) : -1;
    json_decref(json);
    (void)sqlite3_close(db);
    return rc == 0 && fflush(stdout) == 0 ? 0 : READ_FAILED;
}

static void add_stated(const struct hf_spec *spec, json_t *instances)
{
    size_t k = 0;
    json_t *one = NULL;
    json_array_foreach(instances, k, one)
    {
        const char *name = json_string_value(json_object_get(one, "name"));
        uint16_t i = name ? hf_spec_find_instance(spec, name) : HF_INSTANCE_NONE;
        json_t *stated =
            i == HF_INSTANCE_NONE ? json_null() : hf_status_amounts(spec->instances[i].demand);
        (void)json_object_set_new(one, "stated", stated);
    }
}

/* Of an instance that was removed there may be rows; of one that never was there is nothing. */
static json_t *answer_of(const struct hf_demand_ask *ask, json_t *read)
{
    struct hf_host *host = ask->host;
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    json_t *instances = json_object_get(read, "instances");
    if (ask->instance[0] && json_array_size(instances) == 0 &&
        hf_spec_find_instance(spec, ask->instance) == HF_INSTANCE_NONE)
        return hf_control_errorf(
            "unknown-instance", "Run `holdfast status` to list the instances.",
            "instance %s does not exist, and this node has no measurements for it", ask->instance);
    add_stated(spec, instances);
    json_t *data = json_pack("{s:o, s:I, s:s, s:O}", "node", hf_control_text(host->node.name),
                             "time_ms", (json_int_t)ask->asked_ms, "per",
                             hf_measure_level_word(ask->level), "instances", instances);
    return hf_control_ok(data);
}

static json_t *refusal_of(int result)
{
    static const char hint[] =
        "Check the disk that holds /var/lib/holdfast. Failover does not depend on this query.";
    if (result == -EFBIG)
        return hf_control_error("too-much", "the result is too large for one response",
                                "Request a single instance (--instance) or fewer rows (-n).");
    if (result == -ETIMEDOUT)
        return hf_control_error("journal", "timed out reading this node's journal", hint);
    return hf_control_error("journal", "cannot read the measurements from this node's journal",
                            hint);
}

static void ended(void *user, int status, const char *output)
{
    struct hf_demand_ask *ask = user;
    json_auto_t *read = hf_task_json(status, output);
    hf_host_answer(ask->host, ask->connection, read ? answer_of(ask, read) : refusal_of(status));
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    struct queries *queries = HF_STATE(host, demand_query);
    struct hf_demand_ask *ask = queries->asks;
    while (ask->child) {
        if (++ask == queries->asks + QUERIES_MAX) {
            hf_host_answer(host, connection,
                           hf_control_error("busy",
                                            "too many resource usage queries are in progress",
                                            "Wait for them to finish, then try again."));
            return;
        }
    }
    *ask = (struct hf_demand_ask){.host = host,
                                  .connection = connection,
                                  .level = request->per,
                                  .count = request->count,
                                  .asked_ms = hf_wall_ms() / 1000 * 1000};
    memcpy(ask->instance, request->instance, sizeof(ask->instance));
    hf_host_run(host, &ask->child,
                &(struct hf_task_options){
                    .function = read_rows, .timeout_ms = DEADLINE_MS, .done = ended, .user = ask});
}

const struct hf_module hf_demand_query_module = {
    .size = sizeof(struct queries),
    .commands = HF_COMMAND(DEMAND),
    .command = on_command,
};
