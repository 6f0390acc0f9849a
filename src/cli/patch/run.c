/* run.c - the programs that a patch run starts. Nobody can answer them: they read /dev/null. */
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/patch/patch.h"

#define LAST_BYTES 160

static int start(const char *const argv[], int out, pid_t *ret)
{
    posix_spawn_file_actions_t actions;
    int rc = posix_spawn_file_actions_init(&actions);
    if (rc != 0)
        return -rc;
    rc = posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (rc == 0)
        rc = posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
    if (rc == 0)
        rc = posix_spawnp(ret, argv[0], &actions, NULL, (char *const *)(uintptr_t)argv, environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    return -rc;
}

static int end_of(pid_t pid)
{
    int status = 0;
    while (waitpid(pid, &status, 0) < 0)
        if (errno != EINTR)
            return -errno;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int hf_patch_capture(const char *const argv[], struct hf_strbuf *out)
{
    char bytes[4096];
    int ends[2];
    pid_t pid = 0;
    ssize_t got = 0;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return -errno;
    int rc = start(argv, ends[1], &pid);
    (void)close(ends[1]);
    while (rc == 0 && ((got = read(ends[0], bytes, sizeof(bytes))) > 0 || (got && errno == EINTR)))
        hf_strbuf_add_bytes(out, bytes, got > 0 ? (size_t)got : 0);
    (void)close(ends[0]);
    rc = rc == 0 ? end_of(pid) : rc;
    return hf_strbuf_ok(out) ? rc : -ENOMEM;
}

/* Whole lines where there are some, as one. */
static void add_last_words(off_t from, struct hf_strbuf *said)
{
    char bytes[LAST_BYTES + 1] = "";
    off_t end = lseek(STDERR_FILENO, 0, SEEK_END);
    off_t at = end - from > LAST_BYTES ? end - LAST_BYTES : from;
    if (from < 0 || end <= at || pread(STDERR_FILENO, bytes, (size_t)(end - at), at) <= 0)
        return;
    char *rest = bytes, *line = strchr(bytes, '\n');
    if (at > from && line && line[1])
        rest = line;
    while ((line = strsep(&rest, "\r\n")) != NULL) {
        line += strspn(line, " \t");
        if (line[0])
            hf_strbuf_addf(said, "%s%s", said->length ? " " : "", line);
    }
}

int hf_patch_shell(const char *command, struct hf_strbuf *said)
{
    const char *const argv[] = {"/bin/sh", "-c", command, NULL};
    off_t from = lseek(STDERR_FILENO, 0, SEEK_END);
    pid_t pid = 0;
    int rc = start(argv, STDERR_FILENO, &pid);
    rc = rc == 0 ? end_of(pid) : rc;
    add_last_words(from, said);
    return rc;
}
