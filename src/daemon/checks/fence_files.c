#include "daemon/checks/fence_files.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/roots.h"
#include "config/fence_file.h"
#include "daemon/words/reply.h"
#include "driver/power/fence_kind.h"
#include "driver/power/fence_options.h"

#define TEXT_MAX (HF_FENCE_FILE_MAX + 1)

/* The length, 0 = nothing. Only of a plain file: nothing else may keep the daemon waiting. */
static size_t read_text(const char *path, char *text)
{
    struct stat found;
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    ssize_t length = -1;
    if (fd >= 0 && fstat(fd, &found) == 0 && S_ISREG(found.st_mode))
        length = read(fd, text, TEXT_MAX);
    if (fd >= 0)
        (void)close(fd);
    text[length > 0 ? length : 0] = '\0';
    return length > 0 ? (size_t)length : 0;
}

/* One that is missing here may be installed later. It may hang, so only its name tells what it is.
 */
static void look_at_program(const char *program, struct hf_strbuf *faults)
{
    char path[HF_PATH_MAX + 16];
    struct hf_error error;
    (void)snprintf(path, sizeof(path), "%s%s", program[0] == '/' ? "" : "/usr/sbin/", program);
    char real[PATH_MAX];
    struct hf_agent_traits traits = hf_agent_traits_of(path, "");
    if (!hf_agent_refusal(&traits) && realpath(path, real))
        traits = hf_agent_traits_of(real, "");
    if (hf_agent_refusal(&traits))
        hf_strbuf_addf(faults, "the fence agent %s %s\n", program, hf_agent_refusal(&traits));
    if (access(path, F_OK) == 0 && hf_roots_alone(path, &error) == -EPERM)
        hf_strbuf_addf(faults,
                       "refusing to run the fence agent %s as root: %s\n"
                       "  Fix this on every node, or copy the agent to /usr/local/sbin as root and "
                       "configure that path.\n",
                       program, error.text);
}

json_t *hf_fence_files_refuse(const struct hf_spec *spec)
{
    struct hf_strbuf HF_STRBUF_CLEANUP faults;
    char *text = malloc(TEXT_MAX + 1);
    hf_strbuf_init(&faults);
    for (unsigned level = 0; text && level < spec->cluster.fencing_count; level++) {
        const struct hf_agent_spec *agent = hf_spec_agent(&spec->cluster, level);
        size_t length = agent ? read_text(agent->options_file, text) : 0;
        if (agent)
            look_at_program(agent->program, &faults);
        if (length > HF_FENCE_FILE_MAX)
            hf_strbuf_addf(&faults, "%s: the file is larger than %u bytes\n", agent->options_file,
                           HF_FENCE_FILE_MAX);
        else if (length)
            hf_config_fence_file(agent->options_file, text, spec, &faults);
    }
    if (text)
        explicit_bzero(text, TEXT_MAX);
    free(text);
    return faults.length ? hf_control_error("bad-file", faults.data, NULL) : NULL;
}
