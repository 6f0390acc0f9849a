/* helper.c - passes a request to a new execution of this program, on its standard input. */
#include "driver/engines/server/helper.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/cut.h"
#include "driver/engines/server/copy_member.h"

static struct {
    struct hf_driver_request request;
    unsigned option;
    char key_path[PATH_MAX];
} input;

void hf_helper_enter(const char *name, hf_helper_fn function, int argc, char **argv)
{
    if (argc != 1 || strcmp(argv[0], name) != 0)
        return;
    if (pread(STDIN_FILENO, &input, sizeof(input), 0) != (ssize_t)sizeof(input))
        _exit(HF_CHILD_NOT_RUN);
    hf_cluster_key_path = input.key_path;
    (void)prctl(PR_SET_NAME, name);
    (void)fcntl(HF_CHILD_FD, F_SETFD, FD_CLOEXEC);
    _exit(function(&input.request, input.option));
}

int hf_helper_spawn(struct hf_child_spec spec, const struct hf_driver_request *request,
                    unsigned option, struct hf_child *ret)
{
    const char *const argv[] = {spec.name, NULL};
    input.request = *request;
    input.option = option;
    hf_cut(input.key_path, sizeof(input.key_path), "%s", hf_cluster_key_path);
    spec.program = "/proc/self/exe";
    spec.argv = argv;
    spec.input = (const char *)&input;
    spec.input_length = sizeof(input);
    return hf_child_spawn(&spec, ret);
}
