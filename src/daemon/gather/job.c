#include "daemon/gather/job.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/strbuf.h"

#define LINE_MAX_BYTES (6u << 20)

struct hf_job {
    uv_process_t process;
    uv_pipe_t in, out;
    uv_timer_t timer;
    uv_write_t write;
    char *order;
    struct hf_strbuf text;
    hf_job_fn fn; /* NULL: cancelled */
    void *user;
    unsigned handles;
    bool running, reading;
    char piece[16384];
};

static void closed(uv_handle_t *handle)
{
    struct hf_job *job = handle->data;
    if (--job->handles > 0)
        return;
    hf_strbuf_release(&job->text);
    free(job->order);
    free(job);
}

static void close_all(struct hf_job *job)
{
    if (uv_is_closing((uv_handle_t *)&job->in))
        return;
    uv_close((uv_handle_t *)&job->in, closed);
    uv_close((uv_handle_t *)&job->out, closed);
    uv_close((uv_handle_t *)&job->timer, closed);
    uv_close((uv_handle_t *)&job->process, closed);
}

static void kill_all(const struct hf_job *job)
{
    if (job->running && job->process.pid > 1)
        (void)kill(-job->process.pid, SIGKILL);
}

static void end(struct hf_job *job)
{
    hf_job_fn fn = job->fn;
    if (job->running || job->reading)
        return;
    job->fn = NULL;
    close_all(job);
    if (fn)
        fn(job->user, NULL);
}

static void exited(uv_process_t *process, int64_t status, int signal)
{
    struct hf_job *job = process->data;
    (void)status, (void)signal;
    job->running = false;
    end(job);
}

static void stop(struct hf_job *job)
{
    kill_all(job);
    job->reading = false;
    (void)uv_read_stop((uv_stream_t *)&job->out);
    end(job);
}

static void late(uv_timer_t *timer)
{
    stop(timer->data);
}

static void give_room(uv_handle_t *handle, size_t wanted, uv_buf_t *ret)
{
    struct hf_job *job = handle->data;
    (void)wanted;
    *ret = uv_buf_init(job->piece, sizeof(job->piece));
}

static void was_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buffer)
{
    struct hf_job *job = stream->data;
    for (ssize_t at = 0; at < got && job->fn;) {
        const char *from = buffer->base + at, *behind = memchr(from, '\n', (size_t)(got - at));
        size_t length = (size_t)(behind ? behind - from : got - at);
        hf_strbuf_add_bytes(&job->text, from, length);
        at += (ssize_t)length + 1;
        json_t *line = behind ? json_loadb(job->text.data, job->text.length, 0, NULL) : NULL;
        if (behind)
            hf_strbuf_clear(&job->text);
        if (json_is_object(line))
            job->fn(job->user, line);
        json_decref(line);
    }
    if (job->text.length > LINE_MAX_BYTES) {
        stop(job);
    } else if (got < 0) {
        job->reading = false;
        (void)uv_read_stop(stream);
        end(job);
    }
}

static int spawn(struct hf_job *job, const char *program, const char *word)
{
    const char *argv[] = {program, word, NULL};
    char *environment[] = {"LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", NULL};
    uv_stdio_container_t streams[3] = {
        {.flags = UV_CREATE_PIPE | UV_READABLE_PIPE, .data.stream = (uv_stream_t *)&job->in},
        {.flags = UV_CREATE_PIPE | UV_WRITABLE_PIPE, .data.stream = (uv_stream_t *)&job->out},
        {.flags = UV_IGNORE},
    };
    uv_process_options_t options = {.exit_cb = exited,
                                    .file = program,
                                    .args = (char **)(uintptr_t)argv,
                                    .env = environment,
                                    .stdio_count = 3,
                                    .stdio = streams,
                                    .flags = UV_PROCESS_DETACHED};
    return uv_spawn(job->timer.loop, &job->process, &options);
}

struct hf_job *hf_job_start(uv_loop_t *loop, const char *program, const char *word, json_t *order,
                            uint64_t timeout_ms, hf_job_fn fn, void *user)
{
    char *text = order ? json_dumps(order, JSON_COMPACT) : NULL;
    struct hf_job *job = text ? calloc(1, sizeof(*job)) : NULL;
    json_decref(order);
    if (!job) {
        free(text);
        return NULL;
    }
    job->order = text;
    job->handles = 4;
    hf_strbuf_init(&job->text);
    (void)uv_pipe_init(loop, &job->in, 0);
    (void)uv_pipe_init(loop, &job->out, 0);
    (void)uv_timer_init(loop, &job->timer);
    job->process.data = job->in.data = job->out.data = job->timer.data = job;
    if (spawn(job, program, word) < 0) {
        close_all(job);
        return NULL;
    }
    job->fn = fn;
    job->user = user;
    job->running = job->reading = true;
    uv_buf_t line[] = {uv_buf_init(text, (unsigned)strlen(text)), uv_buf_init("\n", 1)};
    (void)uv_timer_start(&job->timer, late, timeout_ms, 0);
    (void)uv_read_start((uv_stream_t *)&job->out, give_room, was_read);
    (void)uv_write(&job->write, (uv_stream_t *)&job->in, line, 2, NULL);
    return job;
}

void hf_job_tell(struct hf_job *job, const char *line)
{
    uv_buf_t buffer = uv_buf_init((char *)(uintptr_t)line, (unsigned)strlen(line));
    (void)uv_try_write((uv_stream_t *)&job->in, &buffer, 1);
}

void hf_job_cancel(struct hf_job *job)
{
    if (!job)
        return;
    job->fn = NULL;
    stop(job);
}

void hf_job_abandon(struct hf_job *job)
{
    hf_job_cancel(job);
    if (job)
        close_all(job);
}
