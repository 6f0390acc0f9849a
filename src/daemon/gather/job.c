#include "daemon/gather/job.h"

#include <stdlib.h>
#include <string.h>

#include "base/child_uv.h"

#define LINE_MAX_BYTES (6u << 20)

struct hf_job {
    struct hf_uv_child *child;
    hf_job_fn fn;
    void *user;
};

static void done(void *user, int status, const struct hf_strbuf *out)
{
    struct hf_job *job = user;
    (void)status, (void)out;
    job->child = NULL;
    job->fn(job->user, NULL);
    free(job);
}

static size_t take_line(void *user, const char *data, size_t length)
{
    const struct hf_job *job = user;
    const char *end = memchr(data, '\n', length);
    json_auto_t *line = end ? json_loadb(data, (size_t)(end - data), 0, NULL) : NULL;
    if (json_is_object(line))
        job->fn(job->user, line);
    return end ? (size_t)(end - data) + 1 : 0;
}

struct hf_job *hf_job_start(uv_loop_t *loop, const char *program, const char *word, json_t *order,
                            uint64_t timeout_ms, hf_job_fn fn, void *user)
{
    char *text = order ? json_dumps(order, JSON_COMPACT) : NULL;
    struct hf_job *job = text ? calloc(1, sizeof(*job)) : NULL;
    const struct hf_uv_child_options options = {
        .spec = {.argv = HF_ARGV(program, word),
                 .environment = HF_CHILD_C_ENVIRONMENT,
                 .user = job,
                 .in = HF_CHILD_STREAM,
                 .out = HF_CHILD_STREAM,
                 .err = HF_CHILD_NULL,
                 .output_max = LINE_MAX_BYTES,
                 .flags = HF_CHILD_SESSION | HF_CHILD_CONFIRM},
        .timeout_ms = timeout_ms,
        .output = take_line,
        .done = done};
    json_decref(order);
    if (job && hf_uv_child_start(loop, &options, &job->child) == 0) {
        job->fn = fn;
        job->user = user;
        hf_job_tell(job, text);
        hf_job_tell(job, "\n");
    } else {
        free(job);
        job = NULL;
    }
    free(text);
    return job;
}

void hf_job_tell(struct hf_job *job, const char *line)
{
    hf_uv_child_send(job->child, line, strlen(line));
}

void hf_job_cancel(struct hf_job *job)
{
    if (!job || !job->child)
        return;
    hf_uv_child_cancel(job->child);
    free(job);
}

void hf_job_abandon(struct hf_job *job)
{
    if (!job || !job->child)
        return;
    hf_uv_child_abandon(job->child);
    free(job);
}
