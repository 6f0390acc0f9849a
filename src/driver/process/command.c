#include "driver/process/command.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "driver/process/cgroup.h"
#include "driver/process/process.h"

static const char *const plain_environment[] = {"PATH=" HF_PROCESS_PATH, "LANG=C.UTF-8", NULL};

static const char *prepare(void *user)
{
    const int *procs = user;
    hf_process_be_ordinary(0);
    (void)umask(0022);
    return *procs < 0 || hf_cgroup_enter(*procs) == 0 ? NULL : "cannot join its cgroup";
}

int hf_command_begin(const struct hf_command *command, struct hf_child *ret)
{
    int procs = -1, output = command->output == -1 ? HF_CHILD_NULL : command->output;
    const struct hf_child_spec spec = {
        .argv = command->argv,
        .environment = command->environment ? command->environment : plain_environment,
        .prepare = prepare,
        .user = &procs,
        .directory = "/",
        .in = command->reads ? command->reads : HF_CHILD_NULL,
        .out = command->writes ? command->writes : output,
        .err = output,
        .flags = HF_CHILD_TIED | HF_CHILD_SESSION | HF_CHILD_CONFIRM};
    int r = command->instance ? hf_cgroup_open_procs(command->instance, &procs) : 0;
    ret->pid = 0;
    if (r == 0)
        r = hf_child_spawn(&spec, ret);
    if (procs >= 0)
        (void)close(procs);
    return r;
}

int hf_command_read(const struct hf_command *command, uint64_t until_ms, char *text, size_t size)
{
    struct hf_command with = *command;
    struct hf_child child;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    with.output = HF_CHILD_MEMORY;
    int r = hf_command_begin(&with, &child);
    if (r == 0)
        r = hf_child_finish(&child, until_ms, &out);
    (void)snprintf(text, size, "%s", out.data);
    return r;
}
