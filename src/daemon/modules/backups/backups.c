/*
 * backups.c - schedules holdfast-ship (src/ship) and sends its results to all nodes.
 *
 * The owner of an archived instance runs the job `look` every few seconds to check or perform
 * archiving, and `tidy` for base backups and retention. One node runs the restore drill. Jobs keep
 * their state in the archive or on the instance's disk, so they can restart on any node. Hung
 * storage blocks only its job and is reported as a failure.
 */
#include "daemon/modules/backups/backups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/child.h"
#include "daemon/modules/backups/internal.h"
#include "daemon/words/orders.h"
#include "daemon/words/reply.h"
#include "driver/ship/freeze.h"

#define PROGRAM "holdfast-ship"
#define MINUTE_MS UINT64_C(60000)
#define LOOK_MS 5000u
#define RETRY_MS 10000u
#define STALLED_MS (2 * MINUTE_MS)
#define LOOK_STALL_MS (30 * MINUTE_MS)
#define LONG_STALL_MS (60 * MINUTE_MS)
#define MIXED_STALL_MS (48 * 60 * MINUTE_MS) /* a replica of version 0.3.0 reports no progress */
#define FORKS_MS 200u /* for starting jobs in one tick; the others wait for the next */
#define LISTS 4u

/* A repeating job. "next_ms" in its last line is the delay until the next run. */
struct periodic {
    struct hf_host *host;
    const char *name; /* of the instance; NULL for a cluster-wide job */
    const char *word;
    struct hf_backup_job job;
    uint64_t due_ms, began_ms, advanced_ms, published_ms;
    json_t *result;
    bool answered;
};

struct archiver {
    char name[HF_NAME_MAX];
    uint16_t serving;
    uint32_t generation, attempt;
    struct periodic look, tidy;
    bool outdated;              /* the repository has changed since tidy last began */
    uint64_t tidied_shipped_ms; /* look's "shipped_ms" when tidy last began */
};

/* Every member may be a former primary, so the job backlog runs after each of its starts. */
struct backlog {
    char name[HF_NAME_MAX];
    uint32_t generation, attempt;
    uint16_t serving;
    struct periodic periodic;
};

struct list {
    struct hf_host *host;
    struct hf_backup_job job;
    uint64_t connection; /* 0 = answered */
};

struct backups {
    struct hf_host *host;
    struct hf_restore_points *points; /* NULL until backups are first used */
    struct archiver *archiver[HF_INSTANCES_MAX];
    struct backlog backlogs[HF_INSTANCES_MAX];
    uint16_t end; /* highest instance index used, plus 1 */
    struct periodic drill;
    struct list lists[LISTS];
    uint64_t config_version, tick_ms;
    unsigned turn; /* rotates the instance whose jobs start first */
    json_t *results;
};

json_t *hf_backups_input(struct hf_host *host, uint16_t instance)
{
    const struct hf_state *state = hf_core_state(host->core);
    return hf_order_instance(state, instance, hf_order_serving(state, instance),
                             hf_host_program(PROGRAM));
}

static void set_archive_command(struct hf_host *host, const struct hf_action *action,
                                struct hf_driver_request *request)
{
    char *ret = request->engine.ship;
    size_t size = sizeof(request->engine.ship);
    /* A replica is promoted without a restart, so it starts with the primary's archive command. */
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t root = hf_copy_root(state, action->instance);
    bool ships = state->spec.instances[root].ship != HF_SHIP_NO;
    json_auto_t *input = ships ? hf_backups_input(host, root) : NULL;
    json_auto_t *repository = json_object();
    for (const char *const *key =
             HF_ARGV("folder", "home", "endpoint", "credentials", "key", "authenticated");
         *key; key++)
        (void)json_object_set(repository, *key, json_object_get(input, *key));
    (void)json_dumpb(repository,
                     memset(request->engine.backups, 0, sizeof(request->engine.backups)),
                     sizeof(request->engine.backups) - 1, JSON_COMPACT);
    /* Never run a truncated command. With "false", the server retains its log. */
    if ((size_t)snprintf(ret, size, "%s", hf_json_text(input, "command")) >= size ||
        (ships && !ret[0]))
        (void)snprintf(ret, size, "false");
}

static void job_line(void *user, json_t *line)
{
    const struct hf_backup_job *job = user;
    job->output(job->user, line);
}

static void job_done(void *user, int status, const char *output)
{
    (void)status;
    (void)output;
    job_line(user, NULL);
}

void hf_backups_run(struct hf_host *host, struct hf_backup_job *job, const char *word,
                    json_t *input, uint64_t timeout_ms, hf_backup_output_fn *output, void *user)
{
    struct hf_task_options options = {.argv = (const char *[]){PROGRAM, word, NULL},
                                      .input = input,
                                      .timeout_ms = timeout_ms,
                                      .line = job_line,
                                      .done = job_done,
                                      .user = job};
    *job = (struct hf_backup_job){.output = output, .user = user};
    hf_host_run(host, &job->task, &options);
}

bool hf_backups_send(struct hf_host *host, json_t *message)
{
    return hf_message_send(host, &hf_backups_module, message);
}

uint8_t hf_backups_node(struct hf_host *host, uint16_t instance)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *now = &state->instances[hf_order_serving(state, instance)];
    return now->phase == HF_ONLINE && !hf_order_follows(state, instance) ? now->owner
                                                                         : HF_NODE_NONE;
}

bool hf_backups_runs_schedules(struct hf_host *host)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t members = host->members & hf_state_voters(state), fit = members;
    for (uint8_t n = 0; n < state->node_end; n++)
        if (state->nodes[n].drained)
            fit &= ~(UINT64_C(1) << n);
    return members && hf_core_condition(host->core) == HF_CORE_MEMBER &&
           __builtin_ctzll(fit ? fit : members) == hf_core_self(host->core);
}

/* Returns NULL if memory ran out. */
static struct backups *activate(struct hf_host *host)
{
    struct backups *backups = HF_STATE(host, backups);
    if (!backups->points && (backups->points = hf_restore_points_new(host)) != NULL) {
        backups->results = json_object();
        backups->drill = (struct periodic){.host = host, .word = "drill"};
    }
    return backups->points ? backups : NULL;
}

/* ---- Periodic jobs ---- */

static void publish(struct periodic *periodic)
{
    periodic->published_ms = hf_host_now_ms(periodic->host);
    if (periodic->result)
        (void)hf_backups_send(periodic->host, json_pack("{s:s, s:s, s:O}", "tell", periodic->word,
                                                        "of", periodic->name ? periodic->name : "",
                                                        "said", periodic->result));
}

/* Progress lines are merged into the previous result. The last line replaces it. */
static void periodic_output(void *user, json_t *line)
{
    struct periodic *periodic = user;
    if (!line && periodic->answered)
        return;
    json_t *result =
        line ? json_copy(line)
             : json_pack("{s:s, s:i}", "fault", HF_BACKUPS_NO_RESPONSE, "next_ms", RETRY_MS);
    const json_t *next = json_object_get(result, "next_ms");
    const char *fault = hf_json_text(result, "fault");
    if (fault[0] && strcmp(fault, hf_json_text(periodic->result, "fault")) != 0)
        hf_log_error("%s: backup job \"%s\" failed: %s",
                     periodic->name ? periodic->name : "cluster", periodic->word, fault);
    if (hf_json_bool(line, "advances"))
        periodic->advanced_ms = hf_host_now_ms(periodic->host);
    periodic->answered = next != NULL;
    if (next)
        periodic->due_ms = hf_host_now_ms(periodic->host) + (uint64_t)json_integer_value(next);
    else if (periodic->result)
        (void)json_object_update_missing(result, periodic->result);
    json_decref(periodic->result);
    periodic->result = result;
    if (next || !periodic->name ||
        hf_host_now_ms(periodic->host) >= periodic->published_ms + 2 * LOOK_MS)
        publish(periodic);
}

static bool is_due(const struct periodic *periodic)
{
    const struct backups *backups = HF_STATE(periodic->host, backups);
    uint64_t now_ms = hf_host_now_ms(periodic->host);
    return !periodic->job.task && now_ms >= periodic->due_ms &&
           now_ms < backups->tick_ms + FORKS_MS;
}

/* The job's monitor kills it after stall_ms without progress (driver/ship/progress.h). */
static void begin(struct periodic *periodic, json_t *input, uint64_t stall_ms)
{
    (void)json_object_set_new(input, "stall_ms", json_integer((json_int_t)stall_ms));
    periodic->began_ms = periodic->advanced_ms = hf_host_now_ms(periodic->host);
    periodic->answered = false;
    hf_backups_run(periodic->host, &periodic->job, periodic->word, input, 0, periodic_output,
                   periodic);
}

static void reset(struct periodic *periodic)
{
    hf_task_cancel(&periodic->job.task);
    json_decref(periodic->result);
    *periodic =
        (struct periodic){.host = periodic->host, .name = periodic->name, .word = periodic->word};
}

static void free_archiver(struct archiver **archiver)
{
    if (!*archiver)
        return;
    reset(&(*archiver)->look);
    reset(&(*archiver)->tidy);
    free(*archiver);
    *archiver = NULL;
}

/* A base backup can finish before its last log file is archived, and has no range until then. */
static bool awaits_first_range(const struct archiver *archiver)
{
    const json_t *ranges = json_object_get(archiver->tidy.result, "ranges");
    return ranges && !json_array_size(ranges) && !hf_json_text(archiver->tidy.result, "fault")[0] &&
           hf_json_uint(archiver->tidy.result, "bases") == 1 &&
           hf_json_uint(archiver->look.result, "shipped_ms") != archiver->tidied_shipped_ms;
}

static void run_archiver(struct hf_host *host, uint16_t i, struct archiver *archiver)
{
    uint64_t now_ms = hf_host_now_ms(host);
    const json_t *kind = json_object_get(archiver->look.result, "history");
    const json_t *based = json_object_get(archiver->tidy.result, "history");
    if (kind && based && !json_equal(kind, based) && now_ms >= archiver->tidy.began_ms + RETRY_MS)
        archiver->tidy.due_ms = 0; /* the new log history needs a base backup */
    if (awaits_first_range(archiver) && now_ms >= archiver->tidy.began_ms + RETRY_MS)
        archiver->tidy.due_ms = 0;
    if (archiver->outdated)
        archiver->tidy.due_ms = 0;
    if (is_due(&archiver->tidy)) {
        archiver->outdated = false;
        archiver->tidied_shipped_ms = hf_json_uint(archiver->look.result, "shipped_ms");
        begin(&archiver->tidy, hf_backups_input(host, i),
              hf_core_state(host->core)->format < HF_FORMAT_FIFTH ? MIXED_STALL_MS : LONG_STALL_MS);
    }
    if (is_due(&archiver->look))
        begin(&archiver->look, hf_backups_input(host, i), LOOK_STALL_MS);
    else if (archiver->look.job.task && now_ms >= archiver->look.advanced_ms + STALLED_MS &&
             now_ms >= archiver->look.published_ms + RETRY_MS) {
        json_auto_t *line = json_pack("{s:s}", "fault",
                                      "the archive storage has not responded for several minutes");
        periodic_output(&archiver->look, line);
    }
    if (now_ms >= archiver->tidy.published_ms + 2 * RETRY_MS) /* for nodes that joined since */
        publish(&archiver->tidy);
}

/* Ends the jobs of a server that no longer runs here. Returns this node's view of the primary. */
static struct hf_local_view end_old_archiver(struct hf_host *host, uint16_t i)
{
    struct backups *backups = HF_STATE(host, backups);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    struct archiver **archiver = &backups->archiver[i];
    struct hf_local_view view = {.phase = HF_OFFLINE};
    uint16_t serving = hf_order_serving(state, i);
    /* During its promotion, a replica is online locally but still a standby. */
    if (spec->name[0] && spec->ship != HF_SHIP_NO && hf_backups_node(host, i) != HF_NODE_NONE)
        hf_core_local_view(host->core, serving, &view);
    if (*archiver && (view.phase != HF_ONLINE || serving != (*archiver)->serving ||
                      view.generation != (*archiver)->generation ||
                      state->instances[serving].attempt != (*archiver)->attempt))
        free_archiver(archiver);
    return view;
}

/* The next tick would be too late: after `offline`, an administrator can mount the disk at once. */
static void on_history(struct hf_host *host, const struct hf_history_record *record)
{
    struct backups *backups = HF_STATE(host, backups);
    struct hf_local_view view;
    if (record->instance >= HF_INSTANCES_MAX)
        return;
    hf_core_local_view(host->core, record->instance, &view);
    if (view.phase != HF_ONLINE)
        reset(&backups->backlogs[record->instance].periodic);
    uint16_t root = hf_copy_root(hf_core_state(host->core), record->instance);
    if (backups->archiver[root])
        (void)end_old_archiver(host, root);
}

static void update_archiver(struct hf_host *host, uint16_t i)
{
    struct backups *backups = HF_STATE(host, backups);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    struct archiver **archiver = &backups->archiver[i];
    struct hf_local_view view = end_old_archiver(host, i);
    uint16_t serving = hf_order_serving(state, i);
    if (!*archiver && view.phase == HF_ONLINE &&
        (*archiver = calloc(1, sizeof(**archiver))) != NULL) {
        memcpy((*archiver)->name, spec->name, HF_NAME_MAX);
        (*archiver)->serving = serving;
        (*archiver)->generation = view.generation;
        (*archiver)->attempt = state->instances[serving].attempt;
        (*archiver)->look =
            (struct periodic){.host = host, .name = (*archiver)->name, .word = "look"};
        (*archiver)->tidy =
            (struct periodic){.host = host, .name = (*archiver)->name, .word = "tidy"};
        hf_thaw_anyway(state->spec.instances[serving].name);
    }
    if (*archiver && backups->config_version != state->config_version) {
        (*archiver)->look.due_ms = 0;
        (*archiver)->outdated = true; /* also if a job with the old configuration is running */
    }
    if (*archiver)
        run_archiver(host, i, *archiver);
}

void hf_backups_refresh(struct hf_host *host, const char *name)
{
    struct backups *backups = HF_STATE(host, backups);
    uint16_t i = hf_spec_find_instance(&hf_core_state(host->core)->spec, name);
    if (i != HF_INSTANCE_NONE && backups->archiver[i])
        backups->archiver[i]->outdated = true;
}

static void update_backlog(struct hf_host *host, uint16_t i)
{
    struct backups *backups = HF_STATE(host, backups);
    const struct hf_state *state = hf_core_state(host->core);
    struct backlog *backlog = &backups->backlogs[i];
    struct hf_local_view view = {.phase = HF_OFFLINE};
    uint16_t root = hf_copy_root(state, i), serving = hf_order_serving(state, root);
    if (state->spec.instances[i].name[0] && state->spec.instances[root].ship != HF_SHIP_NO &&
        !hf_order_follows(state, root))
        hf_core_local_view(host->core, i, &view);
    if (view.phase != HF_ONLINE || view.generation != backlog->generation ||
        state->instances[i].attempt != backlog->attempt || serving != backlog->serving)
        reset(&backlog->periodic);
    if (view.phase != HF_ONLINE)
        return;
    if (!backlog->periodic.began_ms) {
        *backlog =
            (struct backlog){.generation = view.generation,
                             .attempt = state->instances[i].attempt,
                             .serving = serving,
                             .periodic = {.host = host, .name = backlog->name, .word = "backlog"}};
        memcpy(backlog->name, state->spec.instances[i].name, HF_NAME_MAX);
    }
    if (backups->config_version != state->config_version)
        backlog->periodic.due_ms = 0; /* the job also updates the archiver's settings */
    if (is_due(&backlog->periodic))
        begin(&backlog->periodic, hf_order_instance(state, root, i, hf_host_program(PROGRAM)),
              LOOK_STALL_MS);
    if (hf_host_now_ms(host) >= backlog->periodic.published_ms + MINUTE_MS)
        publish(&backlog->periodic);
}

static void update_drill(struct hf_host *host, struct periodic *drill)
{
    struct backups *backups = HF_STATE(host, backups);
    const struct hf_state *state = hf_core_state(host->core);
    if (!state->spec.cluster.shipping.drill_ms ||
        (!drill->job.task && !hf_backups_runs_schedules(host))) {
        reset(drill);
        return;
    }
    if (backups->config_version != state->config_version)
        drill->due_ms = 0;
    if (is_due(drill)) {
        json_t *input = hf_order_cluster(&state->spec);
        (void)json_object_set_new(input, "node", json_string(host->node.name));
        hf_order_add_writer(state, HF_INSTANCE_NONE, input);
        begin(drill, input, LONG_STALL_MS);
    }
    if (hf_host_now_ms(host) >= drill->published_ms + 2 * RETRY_MS)
        publish(drill);
}

static void tick(struct hf_host *host)
{
    struct backups *backups = HF_STATE(host, backups);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_shipping_spec *spec = &state->spec.cluster.shipping;
    if (spec->folder[0] || spec->archive[0])
        (void)activate(host);
    if (!backups->points)
        return;
    if (backups->end < state->instance_end)
        backups->end = state->instance_end;
    backups->tick_ms = hf_host_now_ms(host);
    backups->turn++;
    for (unsigned k = 0; k < backups->end; k++) {
        uint16_t i = (uint16_t)((backups->turn + k) % backups->end);
        update_archiver(host, i);
        update_backlog(host, i);
    }
    update_drill(host, &backups->drill);
    if (backups->config_version && backups->config_version != state->config_version)
        json_object_clear(backups->results); /* instances or the directory might have changed */
    backups->config_version = state->config_version;
    hf_restore_points_tick(backups->points);
}

/* ---- Messages and commands ---- */

/* The tidy jobs report which base backups a new restore test has used. */
static void note_drill(struct backups *backups, const json_t *before, const json_t *result)
{
    if (!before || hf_json_int(result, "time_ms") <= hf_json_int(before, "time_ms"))
        return;
    for (uint16_t i = 0; i < backups->end; i++)
        if (backups->archiver[i])
            backups->archiver[i]->outdated = true;
}

static void receive(struct hf_host *host, unsigned node, json_t *message)
{
    (void)node;
    struct backups *backups = activate(host);
    char key[2 * HF_NAME_MAX];
    (void)snprintf(key, sizeof(key), "%.30s %.63s", hf_json_text(message, "tell"),
                   hf_json_text(message, "of"));
    if (backups && hf_json_is(message, "tell", "drill"))
        note_drill(backups, json_object_get(backups->results, key),
                   json_object_get(message, "said"));
    if (backups && json_object_get(message, "tell"))
        (void)json_object_set(backups->results, key, json_object_get(message, "said"));
    else if (backups)
        hf_restore_points_message(backups->points, message);
}

static void describe(struct hf_host *host, struct hf_status_input *input)
{
    const struct backups *backups = HF_STATE(host, backups);
    input->shipping = backups->results;
}

static void listed(void *user, json_t *line)
{
    struct list *list = user;
    const char *fault = line ? hf_json_text(line, "fault") : HF_BACKUPS_NO_RESPONSE;
    if (list->connection)
        hf_host_answer(list->host, list->connection,
                       fault[0] ? hf_control_error("no-marks", fault, NULL)
                                : hf_control_ok(json_incref(line)));
    list->connection = 0;
}

static json_t *begin_list(struct hf_host *host, uint64_t connection,
                          const struct hf_control_request *request)
{
    struct backups *backups = HF_STATE(host, backups);
    struct list *list = backups->lists;
    while (list->job.task)
        if (++list == backups->lists + LISTS)
            return hf_control_error("busy", "too many requests are reading the archive directory",
                                    "Try again. If the error persists, check whether the mount of "
                                    "backup.repository is hung.");
    json_t *input = hf_order_cluster(&hf_core_state(host->core)->spec);
    (void)json_object_update_new(
        input, json_pack("{s:s, s:i}", "mark", request->mark, "count", (int)request->count));
    *list = (struct list){.host = host, .connection = connection};
    hf_backups_run(host, &list->job, "list", input, 25000, listed, list);
    return NULL;
}

static void command(struct hf_host *host, uint64_t connection,
                    const struct hf_control_request *request)
{
    struct backups *backups = HF_STATE(host, backups);
    json_t *refusal = NULL;
    if (request->mark[0] && !hf_mark_name_is(request->mark))
        refusal = hf_control_errorf("bad-request", "Use " HF_MARK_RULE ".",
                                    "'%s' is not a valid restore point name", request->mark);
    else if (request->verb == HF_CONTROL_MARK && hf_mark_name_is_reserved(request->mark))
        refusal = hf_control_error("bad-request", HF_MARK_RESERVED, "Choose another name.");
    else if (!hf_core_state(host->core)->spec.cluster.shipping.folder[0])
        refusal =
            hf_control_error("no-marks", "no archive directory is configured for restore points",
                             "Set backup.repository in cluster.yaml, and set `backup` for each "
                             "instance. See man holdfast-restore-points.");
    else if (!activate(host))
        refusal = hf_control_error("busy", "out of memory", NULL);
    else if (request->verb == HF_CONTROL_MARK)
        hf_restore_points_create(backups->points, connection, request);
    else
        refusal = begin_list(host, connection, request);
    if (refusal)
        hf_host_answer(host, connection, refusal);
}

static void close_module(struct hf_host *host)
{
    struct backups *backups = HF_STATE(host, backups);
    if (!backups->points)
        return;
    for (uint16_t i = 0; i < backups->end; i++) {
        free_archiver(&backups->archiver[i]);
        reset(&backups->backlogs[i].periodic);
    }
    reset(&backups->drill);
    hf_restore_points_free(backups->points);
    json_decref(backups->results);
}

const struct hf_module hf_backups_module = {
    .size = sizeof(struct backups),
    .close = close_module,
    .tick = tick,
    .history = on_history,
    .prepare = set_archive_command,
    .tag = "HFSM",
    .message = receive,
    .describe = describe,
    .commands = HF_COMMAND(MARK) | HF_COMMAND(MARKS),
    .command = command,
};
