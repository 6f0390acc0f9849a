/*
 * demand_query.c - answers `holdfast demand` from this node's journal.
 *
 * A child process opens the journal read-only, which SQLite's WAL mode allows during writes, and
 * prints JSON. It is killed if the disk hangs. A result that is too large is refused. Before the
 * first measurement, the list of instances is empty.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "daemon/measure/measures.h"
#include "daemon/module/module.h"
#include "daemon/words/group.h"
#include "daemon/words/reply.h"

#define DEADLINE_MS 10000u
#define BUSY_MS 2000

enum { READ_FAILED = 1 };

#define QUERIES_MAX 4u

struct query {
    struct hf_host *host;
    uint64_t connection;
    char instance[HF_NAME_MAX]; /* "" = all */
    enum hf_measure_level level;
    uint32_t count;
    uint64_t started_ms; /* wall clock */
    struct hf_task *child;
};

struct queries {
    struct hf_host *host;
    struct query slots[QUERIES_MAX];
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

/* Runs in the child process. */
static int read_rows(void *user)
{
    const struct query *query = user;
    sqlite3 *db = open_journal(query->host->state_dir);
    if (!db)
        return READ_FAILED;
    (void)sqlite3_busy_timeout(db, BUSY_MS);
    struct hf_measures_question question = {
        .level = query->level, .count = query->count, .now_s = query->started_ms / 1000};
    memcpy(question.instance, query->instance, sizeof(question.instance));
    json_t *json = hf_measures_json(db, &question);
    int rc = json ? json_dumpf(json, stdout, JSON_COMPACT) : -1;
    json_decref(json);
    (void)sqlite3_close(db);
    return rc == 0 && fflush(stdout) == 0 ? 0 : READ_FAILED;
}

static void add_configured(const struct hf_spec *spec, json_t *instances)
{
    size_t k = 0;
    json_t *one = NULL;
    json_array_foreach(instances, k, one)
    {
        const char *name = json_string_value(json_object_get(one, "name"));
        uint16_t i = name ? hf_spec_find_instance(spec, name) : HF_INSTANCE_NONE;
        json_t *configured =
            i == HF_INSTANCE_NONE ? json_null() : hf_status_amounts(spec->instances[i].demand);
        (void)json_object_set_new(one, "stated", configured);
    }
}

/* A removed instance can still have rows. */
static json_t *answer_of(const struct query *query, json_t *read)
{
    struct hf_host *host = query->host;
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    json_t *instances = json_object_get(read, "instances");
    if (query->instance[0] && json_array_size(instances) == 0 &&
        hf_spec_find_instance(spec, query->instance) == HF_INSTANCE_NONE)
        return hf_control_errorf(
            "unknown-instance", "Run `holdfast status` to list the instances.",
            "instance %s does not exist, and this node has no measurements for it",
            query->instance);
    add_configured(spec, instances);
    json_t *data = json_pack("{s:o, s:I, s:s, s:O}", "node", hf_control_text(host->node.name),
                             "time_ms", (json_int_t)query->started_ms, "per",
                             hf_measure_level_word(query->level), "instances", instances);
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
    struct query *query = user;
    json_auto_t *read = hf_task_json(status, output);
    hf_host_answer(query->host, query->connection,
                   read ? answer_of(query, read) : refusal_of(status));
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    struct queries *queries = HF_STATE(host, demand_query);
    struct query *query = queries->slots;
    while (query->child) {
        if (++query == queries->slots + QUERIES_MAX) {
            hf_host_answer(host, connection,
                           hf_control_error("busy",
                                            "too many resource usage queries are in progress",
                                            "Wait for them to finish, then try again."));
            return;
        }
    }
    *query = (struct query){.host = host,
                            .connection = connection,
                            .level = request->per,
                            .count = request->count,
                            .started_ms = hf_wall_ms() / 1000 * 1000};
    memcpy(query->instance, request->instance, sizeof(query->instance));
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t named = hf_spec_find_instance(&state->spec, request->instance);
    uint16_t local = hf_is_group(state, named)
                         ? hf_copy_member_on(state, named, hf_core_self(host->core))
                         : HF_INSTANCE_NONE;
    if (local != HF_INSTANCE_NONE)
        memcpy(query->instance, state->spec.instances[local].name, sizeof(query->instance));
    hf_host_run(
        host, &query->child,
        &(struct hf_task_options){
            .function = read_rows, .timeout_ms = DEADLINE_MS, .done = ended, .user = query});
}

const struct hf_module hf_demand_query_module = {
    .size = sizeof(struct queries),
    .commands = HF_COMMAND(DEMAND),
    .command = on_command,
};
