/* toy.c - an example module. It logs its hooks, writes a file and adds a field to `status`. */
#include <limits.h>
#include <stdio.h>

#include "daemon/module/module.h"

/* The row in modules.def declares this too. It is repeated so that the file can be linted here. */
extern const struct hf_module hf_toy_module;

struct toy {
    struct hf_host *host;
    unsigned ticks;
};

static int on_open(struct hf_host *host)
{
    hf_log("toy: open on %s", host->node.name);
    return 0;
}

static void saved(void *user, int rc)
{
    (void)user;
    hf_log("toy: saved %d", rc);
}

static void on_tick(struct hf_host *host)
{
    struct toy *toy = HF_STATE(host, toy);
    char path[PATH_MAX];
    if (toy->ticks++)
        return;
    (void)snprintf(path, sizeof(path), "%s/toy", host->state_dir);
    hf_host_persist(host, path, host->node.cluster, 0600, saved, toy);
}

static void on_status(struct hf_host *host, json_t *status)
{
    const struct toy *toy = HF_STATE(host, toy);
    (void)json_object_set_new(status, "toy_ticks", json_integer(toy->ticks));
}

static void on_close(struct hf_host *host)
{
    hf_log("toy: close on %s", host->node.name);
}

const struct hf_module hf_toy_module = {
    .size = sizeof(struct toy),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .status = on_status,
};
