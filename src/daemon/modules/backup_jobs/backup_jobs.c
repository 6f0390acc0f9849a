/*
 * backup_jobs.c - runs the jobs of `backup`, `restore`, `upgrade` and `create` outside operations.
 *
 * The text of the command backup-job is a JSON object with an "id", which is sent to all nodes.
 * With "job", "member", "nodes" and "request", it starts holdfast-ship on those nodes. With
 * "cancel" it ends the job. Otherwise it renews the job's lease. The answer has each node's output
 * so far. A job whose command was interrupted is killed when its lease expires.
 */
#include "config/member_settings.h"
#include "daemon/modules/backup_jobs/internal.h"
#include "daemon/modules/backups/backups.h"
#include "daemon/modules/sessions/sessions.h"
#include "daemon/words/orders.h"
#include "daemon/words/reply.h"
#include "group/corosync_conf.h"

#define JOBS 16U
#define LEASE_MS 40000U
#define TEXT_MAX 8192U

struct job {
    struct hf_host *host;
    struct hf_task *task;
    json_t *start;   /* the message; NULL = a free slot */
    json_t *outputs; /* by node */
    uint64_t renewed_ms;
    bool done;
};

struct backup_jobs {
    struct hf_host *host;
    struct job jobs[JOBS];
    struct hf_saved_configuration configuration;
    struct hf_backup_key key;
};

static struct job *find(struct hf_host *host, int64_t id)
{
    struct backup_jobs *all = HF_STATE(host, backup_jobs);
    for (struct job *job = all->jobs; job < all->jobs + JOBS; job++)
        if (hf_json_int(job->start, "id") == id)
            return job;
    return NULL;
}

/* Base backups run for hours, so they leave slots for the administrator's commands. */
static unsigned free_slots(struct hf_host *host)
{
    const struct backup_jobs *all = HF_STATE(host, backup_jobs);
    unsigned count = 0;
    for (unsigned j = 0; j < JOBS; j++)
        count += !all->jobs[j].start;
    return count;
}

static void release(struct job *job)
{
    hf_task_cancel(&job->task);
    json_decref(job->start);
    json_decref(job->outputs);
    *job = (struct job){0};
}

static void on_line(void *user, json_t *line)
{
    struct job *job = user;
    if (job->done)
        return;
    job->done = hf_json_bool(line, "done");
    if (json_array_size(json_object_get(line, "revoked")))
        hf_sessions_revoke(job->host, json_object_get(line, "revoked"));
    if (job->done && hf_json_is(job->start, "job", "take-over")) {
        struct backup_jobs *all = HF_STATE(job->host, backup_jobs);
        hf_saved_configuration_forget(&all->configuration);
    }
    (void)hf_message_send(job->host, &hf_backup_jobs_module,
                          json_pack("{s:O, s:s, s:O}", "id", json_object_get(job->start, "id"),
                                    "node", job->host->node.name, "output", line));
    if (job->done &&
        (hf_json_is(job->start, "job", "tidy") || hf_json_is(job->start, "job", "tested")))
        hf_backups_refresh(job->host, hf_json_text(job->start, "instance"));
}

static void fail(struct job *job, const char *text, bool busy)
{
    json_auto_t *line = json_pack("{s:s, s:b, s:b}", "fault", text, "busy", busy, "done", true);
    on_line(job, line);
}

static void on_done(void *user, int status, const char *output)
{
    (void)status;
    (void)output;
    fail(user, "holdfast-ship was killed, or the instance was stopped during the job", false);
}

static void run(struct job *job)
{
    const struct hf_state *state = hf_core_state(job->host->core);
    const char *word = hf_json_text(job->start, "job");
    uint16_t member = hf_spec_find_instance(&state->spec, hf_json_text(job->start, "member"));
    json_auto_t *known =
        json_pack("[s, s, s, s, s, s, s, s, s, s, s]", "tidy", "flush", "installed", "check",
                  "base", "login", "series", "take-over", "tested", "align", "trust");
    json_t *request = json_object_get(job->start, "request");
    if (member == HF_INSTANCE_NONE || !hf_json_contains(known, word)) {
        fail(job, "the instance or the job is unknown", false);
        return;
    }
    /* Version 0.2.0 asks this first, and would then stop the instance itself. */
    if (strcmp(word, "installed") == 0 && !hf_json_bool(request, "operations")) {
        fail(job, "this node runs a newer version of Holdfast; upgrade the other nodes first",
             false);
        return;
    }
    const struct hf_instance_state *one = &state->instances[member];
    if (strcmp(word, "check") == 0 &&
        (hf_operation_of(state, member) ||
         (one->part.flags & HF_PART_CLEANS && one->phase == HF_ONLINE))) {
        fail(job, "an operation on this instance is running; see `holdfast operation list`", true);
        return;
    }
    json_t *input = hf_order_member(state, member, hf_host_program(HF_BACKUP_PROGRAM),
                                    job->host->node.name, request);
    (void)json_object_set_new(input, "cluster_key", json_string(HF_COROSYNC_KEY_PATH));
    if (strcmp(word, "series") == 0) {
        char settings[HF_SETTINGS_MAX];
        (void)hf_settings_merge(&state->spec, &state->spec.instances[member], settings);
        (void)json_object_set_new(input, "own_settings", json_string(settings));
    }
    const struct hf_task_options options = {.argv = HF_ARGV(HF_BACKUP_PROGRAM, word),
                                            .input = input,
                                            .line = on_line,
                                            .done = on_done,
                                            .user = job};
    json_auto_t *started = json_object();
    on_line(job, started);
    hf_host_run(job->host, &job->task, &options);
}

static void on_message(struct hf_host *host, unsigned node, json_t *message)
{
    (void)node;
    struct job *job = find(host, hf_json_int(message, "id"));
    json_t *output = json_object_get(message, "output");
    if (!job) {
        job = json_object_get(message, "job") ? find(host, 0) : NULL;
        if (!job)
            return;
        *job = (struct job){.host = host,
                            .start = json_incref(message),
                            .outputs = json_object(),
                            .renewed_ms = hf_host_now_ms(host)};
        if (hf_json_contains(json_object_get(message, "nodes"), host->node.name))
            run(job);
    } else if (output) {
        (void)json_object_set(job->outputs, hf_json_text(message, "node"), output);
    } else if (hf_json_bool(message, "cancel")) {
        release(job);
    } else {
        job->renewed_ms = hf_host_now_ms(host);
    }
}

/* A daemon that restarts has lost its jobs. */
static void on_members(struct hf_host *host)
{
    struct backup_jobs *all = HF_STATE(host, backup_jobs);
    for (struct job *job = all->jobs; job < all->jobs + JOBS; job++)
        for (unsigned n = 0; job->start && n < HF_NODES_MAX; n++)
            if (!(host->members >> n & 1))
                (void)json_object_del(job->outputs, hf_core_state(host->core)->spec.nodes[n].name);
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    json_auto_t *message =
        request->text_length < TEXT_MAX ? json_loads(request->text, 0, NULL) : NULL;
    const struct job *job = find(host, hf_json_int(message, "id"));
    json_t *answer = NULL;
    if (!hf_json_int(message, "id"))
        answer = hf_control_error("bad-request", "text must be a JSON object with an id", NULL);
    else if (json_object_get(message, "job") &&
             free_slots(host) <= (hf_json_is(message, "job", "base") ? JOBS / 2 : 0))
        answer = hf_control_error("busy", "too many backup jobs are running", "Try again later.");
    else if (!hf_message_send(host, &hf_backup_jobs_module, json_incref(message)))
        answer = hf_control_error("no-quorum", "this node is not connected to the cluster", NULL);
    else
        answer = hf_control_ok(job ? json_copy(job->outputs) : json_object());
    hf_host_answer(host, connection, answer);
}

/* A base backup would keep the disk of a stopping replica busy. */
static void end_if_stopped(struct job *job)
{
    const struct hf_state *state = hf_core_state(job->host->core);
    uint16_t member = hf_spec_find_instance(&state->spec, hf_json_text(job->start, "member"));
    if (member != HF_INSTANCE_NONE && state->instances[member].phase == HF_ONLINE)
        return;
    hf_task_cancel(&job->task);
    fail(job, "the replica was stopped", false);
}

static void on_tick(struct hf_host *host)
{
    struct backup_jobs *all = HF_STATE(host, backup_jobs);
    for (struct job *job = all->jobs; job < all->jobs + JOBS; job++)
        if (job->start && hf_host_now_ms(host) > job->renewed_ms + LEASE_MS)
            release(job);
        else if (job->task && hf_json_is(job->start, "job", "base"))
            end_if_stopped(job);
    if (hf_backup_key_tick(&all->key))
        hf_saved_configuration_tick(host, &all->configuration, &all->key);
}

static void on_report(struct hf_host *host, json_t *report)
{
    const struct backup_jobs *all = HF_STATE(host, backup_jobs);
    hf_backup_key_report(&all->key, report);
}

static void on_reported(struct hf_host *host, uint8_t node, const json_t *report)
{
    struct backup_jobs *all = HF_STATE(host, backup_jobs);
    (void)node;
    hf_backup_key_reported(&all->key, report);
}

static int on_open(struct hf_host *host)
{
    struct backup_jobs *all = HF_STATE(host, backup_jobs);
    hf_backup_key_open(host, &all->key);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct backup_jobs *all = HF_STATE(host, backup_jobs);
    for (struct job *job = all->jobs; job < all->jobs + JOBS; job++)
        release(job);
    hf_saved_configuration_forget(&all->configuration);
    json_decref(all->key.record);
}

const struct hf_module hf_backup_jobs_module = {
    .size = sizeof(struct backup_jobs),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .members = on_members,
    .tag = "HFBJ",
    .message = on_message,
    .report = on_report,
    .reported = on_reported,
    .warn = hf_backup_key_warn,
    .commands = HF_COMMAND(BACKUP_JOB),
    .command = on_command,
};
