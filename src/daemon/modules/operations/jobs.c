/*
 * jobs.c - runs each job for as long as the core says that it is due here.
 *
 * A member's job is `holdfast-ship operation`, and a node's job is `holdfast operation job`. Both
 * print JSON lines, the last with "done", and with "fault" after a failure. The result is sent
 * again until the job is no longer due.
 */
#include <stdlib.h>
#include <string.h>

#include "base/pages.h"
#include "daemon/modules/backups/backups.h"
#include "daemon/modules/operations/internal.h"
#include "daemon/words/json.h"
#include "daemon/words/orders.h"

#define TRIES_MAX 3U
#define AGAIN_MS 900U
#define CLEANUP_AGAIN_MS 10000U
#define CONFIGURE_MS 20000U

static const struct hf_state *state_of(const struct hf_operation_job *job)
{
    return hf_core_state(job->host->core);
}

static const char *member_name(const struct hf_operation_job *job)
{
    return job->member == HF_INSTANCE_NONE ? "" : state_of(job)->spec.instances[job->member].name;
}

static bool is_job(const struct hf_operation_job *job, const char *name)
{
    return strcmp(job->name, name) == 0;
}

static void release(struct hf_operation_job *job)
{
    hf_task_cancel(&job->task);
    json_decref(job->output);
    *job = (struct hf_operation_job){0};
}

/* ---- Starting ---- */

static json_t *member_order(const struct hf_operation_job *job, json_t *arguments)
{
    static const char *const roles[] = {[HF_PART_NONE] = "",
                                        [HF_PART_SOURCE] = "source",
                                        [HF_PART_REPLICA] = "replica",
                                        [HF_PART_KEEPER] = "keeper"};
    static const char *const previous[HF_PREVIOUS_KINDS] = {[HF_PREVIOUS_UNPROVED] = "unproved",
                                                            [HF_PREVIOUS_FOLLOWED] = "followed",
                                                            [HF_PREVIOUS_CONTAINED] = "contained",
                                                            [HF_PREVIOUS_SERVED] = "served",
                                                            [HF_PREVIOUS_COMPLETE] = "served"};
    const struct hf_state *state = state_of(job);
    uint16_t i = job->member;
    const struct hf_part *part = &state->instances[i].part;
    uint16_t source = hf_operation_member(state, i, HF_PART_SOURCE);
    uint8_t node = source == HF_INSTANCE_NONE ? HF_NODE_NONE : state->instances[source].owner;
    uint8_t ship = state->spec.instances[hf_copy_root(state, i)].ship;
    json_t *order = hf_order_member(state, i, hf_host_program(HF_BACKUP_PROGRAM),
                                    job->host->node.name, arguments);
    (void)json_object_update_new(
        order,
        json_pack("{s:s?, s:s, s:s, s:b, s:b, s:b, s:b, s:b}", "role",
                  part->role <= HF_PART_KEEPER ? roles[part->role] : "", "source_address",
                  node == HF_NODE_NONE ? "" : state->spec.nodes[node].public_address, "previous",
                  previous[part->previous], "leads", hf_copy_leader(state, i) == i, "outdated",
                  (part->flags & HF_PART_OUTDATED) != 0, "stopped", hf_is_held(state, i),
                  "backed_up", ship != HF_SHIP_NO, "archives",
                  ship == HF_SHIP_FOLDER && hf_copy_leader(state, i) == i));
    return order;
}

static json_t *order_of(const struct hf_operation_job *job)
{
    const struct hf_operation *operation = hf_operation_find(state_of(job), job->id);
    const char *kind = operation ? hf_operation_types[hf_operation_shown_kind(operation)].word : "";
    json_auto_t *arguments = json_pack("{s:s}", "action", kind);
    (void)json_object_update_missing_new(
        arguments, operation ? json_loads(operation->arguments, 0, NULL) : NULL);
    json_t *order = job->member != HF_INSTANCE_NONE ? member_order(job, arguments)
                                                    : json_pack("{s:O, s:s}", "request", arguments,
                                                                "socket", job->host->socket_path);
    (void)json_object_update_new(order, json_pack("{s:s, s:s}", "job", job->name, "kind", kind));
    if (operation)
        (void)json_object_update_new(
            order, json_pack("{s:o, s:I, s:I, s:o, s:s}", "operation",
                             json_sprintf("%u-%llu", operation->id,
                                          (unsigned long long)operation->begun_ms),
                             "begun_ms", (json_int_t)operation->begun_ms, "options",
                             (json_int_t)operation->options, "instance",
                             hf_json_instance(&state_of(job)->spec, operation->instance), "reason",
                             hf_reason_word(operation->reason.code)));
    return order;
}

static void tend(void *user);

static void on_line(void *user, json_t *line)
{
    struct hf_operation_job *job = user;
    bool done = hf_json_bool(line, "done");
    if (job->output ||
        !(done || json_object_get(line, "progress") || json_object_get(line, "text")))
        return;
    if (json_object_get(line, "fault"))
        (void)json_object_set_new(line, "failed_step", json_string(job->name));
    if (job->id ? !(done && job->serves) : done)
        (void)hf_message_send(job->host, &hf_operations_module,
                              json_pack("{s:I, s:s, s:O}", "id", (json_int_t)job->id, "member",
                                        member_name(job), "line", line));
    if (!done)
        return;
    job->output = json_incref(line);
    job->ended_ms = job->due_ms = hf_host_now_ms(job->host);
    if (json_object_get(line, "fault"))
        hf_log_warning("%s%sthe step '%s' of an operation failed: %s", member_name(job),
                       member_name(job)[0] ? ": " : "", job->name, hf_json_text(line, "fault"));
    else if (is_job(job, "replace") && json_object_get(line, "previous"))
        hf_log("%s: the previous data is in %s", member_name(job), hf_json_text(line, "previous"));
    if (is_job(job, "backup"))
        hf_backups_refresh(
            job->host,
            state_of(job)->spec.instances[hf_copy_root(state_of(job), job->member)].name);
    hf_host_timer(job->host, tend, job, 0);
}

/* A job dies with its instance's server, for example, and can be repeated. */
static void on_done(void *user, int status, const char *output)
{
    struct hf_operation_job *job = user;
    (void)output;
    if (job->output)
        return;
    job->due_ms = hf_host_now_ms(job->host) + AGAIN_MS;
    json_auto_t *line = json_pack(
        "{s:o, s:b}", "fault",
        json_sprintf("its process ended with status %d and no result", status), "done", true);
    if (job->tries >= TRIES_MAX)
        on_line(job, line);
}

static void start(struct hf_operation_job *job)
{
    const char *const *for_node = HF_ARGV("holdfast", "operation", "job");
    const char *const *for_member = HF_ARGV(HF_BACKUP_PROGRAM, "operation");
    const struct hf_task_options options = {.argv = job->member == HF_INSTANCE_NONE ? for_node
                                                                                    : for_member,
                                            .input = order_of(job),
                                            .line = on_line,
                                            .done = on_done,
                                            .user = job};
    job->tries++;
    hf_host_run(job->host, &job->task, &options);
}

/* ---- Results ---- */

/* The new data must not start before the configuration names its version. Returns whether it does.
 * After CONFIGURE_MS the start goes ahead, and reports the mismatch. */
static bool configure(struct hf_operation_job *job)
{
    const struct hf_state *state = state_of(job);
    const struct hf_operation *operation = hf_operation_find(state, job->id);
    if (!operation)
        return false;
    uint16_t root =
        hf_copy_root(state, job->member == HF_INSTANCE_NONE ? operation->instance : job->member);
    struct hf_spec *spec = hf_pages_calloc(sizeof(*spec));
    if (!spec)
        return false;
    *spec = state->spec;
    bool changes = hf_order_set_version(spec, root, job->output) &&
                   hf_host_now_ms(job->host) < job->ended_ms + CONFIGURE_MS;
    struct hf_event_request request = {.verb = HF_VERB_APPLY,
                                       .instance = HF_INSTANCE_NONE,
                                       .node = HF_NODE_NONE,
                                       .config_version = state->config_version,
                                       .spec = spec};
    if (changes && hf_host_now_ms(job->host) >= job->due_ms) {
        job->due_ms = hf_host_now_ms(job->host) + AGAIN_MS;
        (void)snprintf(request.text, sizeof(request.text), "%s", operation->who);
        (void)snprintf(request.address2, sizeof(request.address2), "%s",
                       hf_operation_types[hf_operation_shown_kind(operation)].word);
        hf_command_submit(job->host, NULL, &request);
    }
    free(spec);
    return !changes;
}

/* An outdated member whose data may not be deleted stays stopped until that is set aside. */
static bool must_succeed(const struct hf_operation_job *job)
{
    if (job->id)
        return job->serves;
    const struct hf_part *part = &state_of(job)->instances[job->member].part;
    return job->tries < TRIES_MAX ||
           (part->flags & HF_PART_OUTDATED && part->previous != HF_PREVIOUS_CONTAINED);
}

static void report(struct hf_operation_job *job)
{
    bool failed = json_object_get(job->output, "fault");
    uint64_t now_ms = hf_host_now_ms(job->host);
    if (failed && must_succeed(job)) {
        json_decref(job->output);
        job->output = NULL;
        job->due_ms = now_ms + (job->serves ? AGAIN_MS : CLEANUP_AGAIN_MS);
        return;
    }
    if (!failed && (is_job(job, "replace") || is_job(job, "revert") || is_job(job, "select")) &&
        job->configures) {
        if (!configure(job))
            return;
        job->configures = false;
        job->due_ms = now_ms;
    }
    if (now_ms < job->due_ms)
        return;
    job->due_ms = now_ms + AGAIN_MS;
    uint32_t options = (uint32_t)hf_json_int(job->output, "options");
    if (is_job(job, "replace") && hf_json_bool(job->output, "complete"))
        options |= HF_WITH_PREVIOUS_COMPLETE;
    uint8_t what = failed ? HF_OPERATION_JOB_FAILED : HF_OPERATION_SUCCEEDED;
    hf_command_submit(
        job->host, NULL,
        &(struct hf_event_request){.verb = HF_VERB_OPERATION,
                                   .instance = job->member,
                                   .node = HF_NODE_NONE,
                                   .operation = {.what = job->id ? what : HF_OPERATION_CLEANED,
                                                 .id = job->id,
                                                 .order = job->order,
                                                 .options = options},
                                   .words = hf_json_text(job->output, "fault")});
}

static void tend(void *user)
{
    struct hf_operation_job *job = user;
    if (job->name && job->output)
        report(job);
    else if (job->name && !job->task && hf_host_now_ms(job->host) >= job->due_ms)
        start(job);
}

static bool follow(struct hf_host *host, struct hf_operation_job *job, const struct hf_job *due,
                   uint16_t member)
{
    if (job->name && (!due || !is_job(job, due->name) || job->order != due->order))
        release(job);
    if (due && !job->name)
        *job = (struct hf_operation_job){.host = host,
                                         .name = due->name,
                                         .order = due->order,
                                         .id = due->operation ? due->operation->id : 0,
                                         .member = member,
                                         .serves = due->serves,
                                         .configures = true};
    tend(job);
    return due != NULL;
}

bool hf_operation_jobs_run(struct hf_operations *all)
{
    struct hf_host *host = all->host;
    struct hf_job due;
    bool any = false;
    for (uint16_t i = 0; i < hf_core_state(host->core)->instance_end; i++)
        any |= follow(host, &all->members[i], hf_core_member_job(host->core, i, &due) ? &due : NULL,
                      i);
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++)
        any |= follow(host, &all->nodes[slot],
                      hf_core_node_job(host->core, slot, &due) ? &due : NULL, HF_INSTANCE_NONE);
    return any;
}

void hf_operation_jobs_close(struct hf_operations *all)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        json_decref(all->members[i].output);
    for (unsigned slot = 0; slot < HF_OPERATIONS_MAX; slot++)
        json_decref(all->nodes[slot].output);
}
