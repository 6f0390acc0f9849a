#include "group/child.h"

#include <errno.h>
#include <stdlib.h>

#include "base/child_uv.h"

struct hf_group_child {
    struct hf_uv_child *process;
    struct hf_group_child_options options;
};

static int run(void *user, int fd)
{
    const struct hf_group_child *child = user;
    return child->options.run(child->options.user, fd);
}

static void done(void *user, int status, const struct hf_strbuf *out)
{
    struct hf_group_child *child = user;
    (void)out;
    child->options.done(child->options.user, status);
    free(child);
}

int hf_group_child_start(uv_loop_t *loop, const struct hf_group_child_options *options,
                         struct hf_group_child **ret)
{
    struct hf_group_child *child = calloc(1, sizeof(*child));
    if (!child)
        return -ENOMEM;
    child->options = *options;
    const struct hf_uv_child_options how = {
        .spec = {.run = run,
                 .user = child,
                 .name = options->name,
                 .fd = options->output < 0 ? 0 : options->output,
                 .flags = HF_CHILD_TIED},
        .timeout_ms = options->timeout_ms,
        .done = done};
    int rc = hf_uv_child_start(loop, &how, &child->process);
    if (rc < 0)
        free(child);
    else
        *ret = child;
    return rc;
}

void hf_group_child_cancel(struct hf_group_child *child)
{
    if (child)
        hf_uv_child_abandon(child->process);
    free(child);
}
