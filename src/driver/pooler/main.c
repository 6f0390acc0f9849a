/*
 * holdfast-pooler - does one task at the poolers, for holdfastd: JSON in, JSON out (pooler.h).
 *
 * It ends with the daemon: a pause must not follow the next daemon's release.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "driver/pooler/inside.h"
#include "driver/pooler/pooler.h"

/* For the case that all nodes lose their power. A full disk stops no move: the others know it. */
static void write_note(const char *path, const json_t *note)
{
    char folder[512];
    const char *slash = strrchr(path, '/');
    if (!slash || !note)
        return;
    (void)snprintf(folder, sizeof(folder), "%.*s", (int)(slash - path), path);
    (void)mkdir(folder, 0700);
    char *text = json_dumps(note, JSON_COMPACT);
    if (text)
        (void)hf_durable_file_write_at(
            AT_FDCWD, path, &(struct hf_durable_file){.data = text, .length = strlen(text)});
    free(text);
}

int main(void)
{
    pid_t daemon = getppid();
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != daemon)
        return 1;
    json_t *task = isatty(STDIN_FILENO) ? NULL : json_loadf(stdin, 0, NULL);
    if (!json_is_object(task)) {
        (void)fprintf(stderr, "holdfast-pooler is an internal program of holdfastd. To check the "
                              "poolers, run: holdfast validate\n");
        return 2;
    }
    write_note(hf_json_text(task, "file"), json_object_get(task, "note"));
    json_t *answers = hf_poolers_do(task);
    /* No handlers of libraries run: a thread may still be inside one. */
    _exit(!answers || json_dumpf(answers, stdout, JSON_COMPACT) < 0 || fflush(stdout) != 0);
}
