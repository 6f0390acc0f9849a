/* job.c - runs the code of a command as the job of an operation (daemon/modules/operations). */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/exits.h"
#include "cli/operation/operation.h"
#include "cli/result.h"
#include "daemon/words/reply.h"

#define ERROR_MAX 4096

static int lines = -1;

bool hf_operation_is_job(void)
{
    return lines >= 0;
}

void hf_operation_say(json_t *line)
{
    if (json_dumpfd(line, lines, JSON_COMPACT) == 0)
        (void)dprintf(lines, "\n");
    json_decref(line);
}

static json_t *printed_error(int errors)
{
    char text[ERROR_MAX + 1];
    off_t end = lseek(errors, 0, SEEK_END);
    ssize_t length = pread(errors, text, ERROR_MAX, end > ERROR_MAX ? end - ERROR_MAX : 0);
    while (length > 0 && text[length - 1] == '\n')
        length--;
    text[length > 0 ? length : 0] = '\0';
    json_t *exact = json_string(text);
    return exact ? exact : hf_control_text(text);
}

int hf_operation_job(hf_job_fn *run)
{
    char *line = NULL;
    size_t room = 0;
    json_auto_t *order = getline(&line, &room, stdin) > 0 ? json_loads(line, 0, NULL) : NULL;
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int errors = memfd_create("errors", MFD_CLOEXEC);
    free(line);
    lines = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (!order || lines < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(null, STDOUT_FILENO) < 0 ||
        dup2(errors, STDERR_FILENO) < 0 ||
        setenv("HOLDFAST_SOCKET", hf_json_text(order, "socket"), 1) < 0)
        return HF_EXIT_REFUSED;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)umask(0022);
    json_t *output = json_pack("{s:b}", "done", true);
    int code = run(order, output);
    if (code == HF_EXIT_NO_QUORUM) { /* without a result, the job is repeated */
        json_decref(output);
        return code;
    }
    if (code != HF_EXIT_OK)
        (void)json_object_update_new(output, json_pack("{s:o, s:i, s:O*}", "fault",
                                                       printed_error(errors), "exit", code, "error",
                                                       hf_result_recorded_error(code)));
    hf_operation_say(output);
    return code;
}
