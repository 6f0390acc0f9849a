/* tasks.c - runs the tasks of modules in child processes (module/host.h). */
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/child_uv.h"
#include "daemon/host/daemon.h"

#define OUTPUT_MAX (4U << 20)
#define LINE_BYTES_MAX (6U << 20)

/* At file scope, so that the array outlives spec_of. */
static const char *const *const environment = HF_CHILD_C_ENVIRONMENT;

/* At file scope, so that the array outlives spec_of. */
static const char *const *const environment = HF_CHILD_C_ENVIRONMENT;

struct hf_task {
    struct hf_task *next, **slot;
    struct hf_host *host;
    struct hf_uv_child *child;
    struct hf_task_options options;
    int error; /* of the start */
};

const char *hf_host_program(const char *name)
{
    static const char *const directories[] = {"/bin", "/driver/pooler", "/libexec/holdfast"};
    static char path[PATH_MAX];
    char own[PATH_MAX / 2] = "";
    if (strncmp(name, "holdfast", strlen("holdfast")) != 0 ||
        readlink("/proc/self/exe", own, sizeof(own) - 1) <= 0)
        return name;
    char *directory = dirname(own);
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    directory = dirname(directory);
    for (size_t d = 0; d < 3 && access(path, X_OK) != 0; d++)
        (void)snprintf(path, sizeof(path), "%s%s/%s", directory, directories[d], name);
    return path;
}

static void release(struct hf_task *task)
{
    struct hf_task **link = &hf_daemon_of(task->host)->tasks;
    while (*link != task)
        link = &(*link)->next;
    *link = task->next;
    *task->slot = NULL;
    free(task);
}

static void exited(void *user, int status, const struct hf_strbuf *out)
{
    const struct hf_task_options options = ((struct hf_task *)user)->options;
    release(user);
    if (options.done)
        options.done(options.user, status, out && out->length ? out->data : "");
}

static void not_started(void *user)
{
    exited(user, ((struct hf_task *)user)->error, NULL);
}

static void timed_out(void *user)
{
    struct hf_task *task = user;
    const struct hf_task_options options = task->options;
    task->options.done = NULL;
    options.done(options.user, -ETIMEDOUT, "");
}

static size_t read_line(void *user, const char *data, size_t length)
{
    const struct hf_task *task = user;
    const char *end = memchr(data, '\n', length);
    if (!end)
        return 0;
    json_auto_t *line = json_loadb(data, (size_t)(end - data), 0, NULL);
    if (line)
        task->options.line(task->options.user, line);
    return (size_t)(end - data) + 1;
}

static int call_function(void *user, int fd)
{
    const struct hf_task *task = user;
    (void)fd;
    return task->options.function(task->options.user);
}

static struct hf_child_spec spec_of(struct hf_task *task, const char *input)
{
    const struct hf_task_options *options = &task->options;
    struct hf_child_spec spec = {.user = task, .out = HF_CHILD_PIPE, .output_max = OUTPUT_MAX};
    if (options->function) {
        spec.run = call_function;
        spec.name = "hf:task";
        spec.flags = HF_CHILD_TIED;
        return spec;
    }
    spec.argv = options->argv;
    spec.program = hf_host_program(options->argv[0]);
    spec.environment = environment;
    spec.flags = HF_CHILD_SESSION;
    spec.err = HF_CHILD_NULL;
    if (options->line) {
        spec.in = spec.out = HF_CHILD_STREAM;
        spec.output_max = LINE_BYTES_MAX;
    } else {
        spec.input = input ? input : "";
    }
    return spec;
}

void hf_host_run(struct hf_host *host, struct hf_task **slot, const struct hf_task_options *options)
{
    struct hf_daemon *daemon = hf_daemon_of(host);
    char *input = json_dumps(options->input, JSON_COMPACT);
    struct hf_task *task = malloc(sizeof(*task));
    HF_ASSERT(task);
    hf_task_cancel(slot);
    *task =
        (struct hf_task){.next = daemon->tasks, .slot = slot, .host = host, .options = *options};
    *slot = daemon->tasks = task;
    const struct hf_uv_child_options child = {.spec = spec_of(task, input),
                                              .timeout_ms = options->timeout_ms,
                                              .output = options->line ? read_line : NULL,
                                              .late = options->line ? NULL : timed_out,
                                              .done = exited};
    task->error = hf_uv_child_start(&daemon->loop, &child, &task->child);
    if (task->error < 0) {
        task->child = NULL;
        hf_host_timer(host, not_started, task, 0);
    } else if (options->line && input) {
        hf_task_write(task, input);
        hf_task_write(task, "\n");
    }
    free(input);
    json_decref(options->input);
}

void hf_task_write(struct hf_task *task, const char *line)
{
    hf_uv_child_send(task->child, line, strlen(line));
}

void hf_task_cancel(struct hf_task **slot)
{
    struct hf_task *task = *slot;
    if (!task)
        return;
    hf_host_timer(task->host, not_started, task, HF_TIMER_OFF);
    if (task->host->stopping)
        hf_uv_child_abandon(task->child);
    else
        hf_uv_child_cancel(task->child);
    release(task);
}

void hf_tasks_close(struct hf_daemon *daemon)
{
    for (struct hf_task *task = daemon->tasks, *next = NULL; task; task = next) {
        next = task->next;
        if (task != daemon->writer)
            hf_task_cancel(task->slot);
    }
}
