#include "daemon/gather/program.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/child_uv.h"
#include "daemon/gather/wire.h"

#define OUT_MAX (HF_GATHER_PART_BYTES * HF_GATHER_PARTS_MAX)

struct hf_gather_program {
    struct hf_uv_child *child;
    hf_gather_ended_fn ended;
    hf_gather_gone_fn gone;
    void *user;
};

static void done(void *user, int status, const struct hf_strbuf *out)
{
    struct hf_gather_program *program = user;
    char why[80] = "out of memory";
    if (status == -EFBIG)
        (void)snprintf(why, sizeof(why), "the validation data exceeds %u bytes", OUT_MAX);
    else if (status != -ENOMEM)
        (void)snprintf(why, sizeof(why), "the validation process exited with status %d", status);
    program->gone(program->user);
    if (status != -ETIMEDOUT)
        program->ended(program->user, out, status ? why : NULL);
    free(program);
}

static void late(void *user)
{
    const struct hf_gather_program *program = user;
    program->ended(program->user, &(struct hf_strbuf){.data = ""},
                   "validation timed out: a disk or program is hung");
}

int hf_gather_program_start(uv_loop_t *loop, const char *const argv[], const char *input,
                            uint64_t timeout_ms, hf_gather_ended_fn ended, hf_gather_gone_fn gone,
                            void *user, struct hf_gather_program **ret)
{
    struct hf_gather_program *program = malloc(sizeof(*program));
    if (!program)
        return -ENOMEM;
    *program = (struct hf_gather_program){NULL, ended, gone, user};
    const struct hf_uv_child_options options = {
        .spec = {.argv = argv,
                 .environment = HF_CHILD_C_ENVIRONMENT,
                 .user = program,
                 .input = input,
                 .out = HF_CHILD_PIPE,
                 .err = HF_CHILD_NULL,
                 .output_max = OUT_MAX,
                 .flags = HF_CHILD_SESSION | HF_CHILD_CONFIRM},
        .timeout_ms = timeout_ms,
        .late = late,
        .done = done};
    int rc = hf_uv_child_start(loop, &options, &program->child);
    if (rc < 0)
        free(program);
    else
        *ret = program;
    return rc;
}

void hf_gather_program_kill(const struct hf_gather_program *program)
{
    if (program)
        hf_uv_child_kill(program->child);
}

void hf_gather_program_cancel(struct hf_gather_program *program)
{
    if (program)
        hf_uv_child_abandon(program->child);
    free(program);
}
