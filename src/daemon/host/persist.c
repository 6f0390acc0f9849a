/* persist.c - writes files for modules in a child process, so that a stalled system disk stops
 * neither decisions nor the watchdog. A write has no deadline: if it were abandoned, it could still
 * replace the result of a later one. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/durable_file.h"
#include "daemon/host/daemon.h"

struct hf_write {
    struct hf_write *next;
    char *path, *text;
    mode_t mode;
    void (*done)(void *user, int rc);
    void *user;
};

static void start_next(struct hf_daemon *daemon);

static int write_first(void *user)
{
    const struct hf_write *first = ((struct hf_daemon *)user)->writes;
    if (!first->text)
        return -hf_durable_file_remove(first->path);
    return -hf_durable_file_write(first->path, first->text, strlen(first->text), first->mode);
}

static void written(void *user, int status, const char *output)
{
    struct hf_daemon *daemon = user;
    struct hf_write *first = daemon->writes;
    (void)output;
    daemon->writes = first->next;
    if (first->done && !daemon->host.stopping)
        first->done(first->user, -abs(status));
    free(first->path);
    free(first->text);
    free(first);
    start_next(daemon);
}

static void start_next(struct hf_daemon *daemon)
{
    if (daemon->writes && !daemon->writer)
        hf_host_run(
            &daemon->host, &daemon->writer,
            &(struct hf_task_options){.function = write_first, .done = written, .user = daemon});
}

void hf_host_persist(struct hf_host *host, const char *path, const char *text, mode_t mode,
                     void (*done)(void *user, int rc), void *user)
{
    struct hf_write **last = &hf_daemon_of(host)->writes;
    while (*last)
        last = &(*last)->next;
    *last = malloc(sizeof(**last));
    HF_ASSERT(*last);
    **last = (struct hf_write){NULL, strdup(path), text ? strdup(text) : NULL, mode, done, user};
    HF_ASSERT((*last)->path && (!text || (*last)->text));
    start_next(hf_daemon_of(host));
}
