/* Asks `corosync -t`. A refusal counts only when the same file is taken with other timings. */
#include "group/corosync_judge.h"

#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "group/corosync_conf.h"

#define TRY_MS 5000u
#define SAID_MAX 2048

enum answer { TAKEN, REFUSED, NONE };

static int trial_file(uint32_t token_ms, uint32_t consensus_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_corosync_conf_trial(token_ms, consensus_ms, &text);
    int fd = hf_strbuf_ok(&text) ? memfd_create("corosync.conf", MFD_CLOEXEC) : -1;
    if (fd < 0 || write(fd, text.data, text.length) == (ssize_t)text.length)
        return fd;
    (void)close(fd);
    return -1;
}

/* Where packages and `make install` put it: who is not root has neither in PATH. */
static pid_t start(int file, int out)
{
    static const char *const programs[] = {"/usr/local/sbin/corosync", "/usr/sbin/corosync"};
    static const char *const argv[] = {"corosync", "-t", "-c", "/proc/self/fd/0", NULL};
    static const char *const environment[] = {"LC_ALL=C", NULL};
    const char *program = programs[access(programs[0], X_OK) != 0];
    posix_spawn_file_actions_t actions;
    pid_t pid = -1;
    if (posix_spawn_file_actions_init(&actions) != 0)
        return -1;
    bool started = posix_spawn_file_actions_adddup2(&actions, file, STDIN_FILENO) == 0 &&
                   posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO) == 0 &&
                   posix_spawn_file_actions_adddup2(&actions, out, STDERR_FILENO) == 0 &&
                   posix_spawn(&pid, program, &actions, NULL, (char *const *)(uintptr_t)argv,
                               (char *const *)(uintptr_t)environment) == 0;
    (void)posix_spawn_file_actions_destroy(&actions);
    return started ? pid : -1;
}

/* False: it did not come to an end. */
static bool read_all(int fd, char said[SAID_MAX])
{
    uint64_t until_ms = hf_monotonic_ms() + TRY_MS;
    struct pollfd poller = {.fd = fd, .events = POLLIN};
    size_t length = 0;
    while (length < SAID_MAX - 1 && poll(&poller, 1, hf_left_ms(until_ms)) > 0) {
        ssize_t got = read(fd, said + length, SAID_MAX - 1 - length);
        if (got <= 0)
            return got == 0;
        length += (size_t)got;
        said[length] = '\0';
    }
    return false;
}

static enum answer answer_of(pid_t pid, int fd, char said[SAID_MAX])
{
    int status = 0;
    if (!read_all(fd, said))
        (void)kill(pid, SIGKILL);
    if (waitpid(pid, &status, 0) != pid || !WIFEXITED(status))
        return NONE;
    return WEXITSTATUS(status) == 0 ? TAKEN : REFUSED;
}

static enum answer ask(uint32_t token_ms, uint32_t consensus_ms, char said[SAID_MAX])
{
    int ends[2];
    said[0] = '\0';
    int file = trial_file(token_ms, consensus_ms);
    if (file < 0)
        return NONE;
    if (pipe2(ends, O_CLOEXEC) < 0) {
        (void)close(file);
        return NONE;
    }
    pid_t pid = start(file, ends[1]);
    (void)close(file);
    (void)close(ends[1]);
    enum answer answer = pid < 0 ? NONE : answer_of(pid, ends[0], said);
    (void)close(ends[0]);
    return answer;
}

static void take_words(const char *said, struct hf_error *why)
{
    static const char mark[] = "parse error in config: ";
    const char *words = strstr(said, mark);
    words = words ? words + strlen(mark) : said;
    if (why)
        hf_error_set(why, "%.*s", (int)strcspn(words, "\n"), words);
}

enum hf_corosync_verdict hf_corosync_judge(uint32_t token_ms, uint32_t consensus_ms,
                                           struct hf_error *why)
{
    char said[SAID_MAX];
    enum answer answer = ask(token_ms, consensus_ms, said);
    if (answer != REFUSED)
        return answer == TAKEN ? HF_COROSYNC_TAKES : HF_COROSYNC_NOT_ASKED;
    take_words(said, why);
    if (consensus_ms && ask(token_ms, 0, said) == TAKEN)
        return HF_COROSYNC_REFUSES_CONSENSUS;
    return ask(HF_COROSYNC_TOKEN_MS, 0, said) == TAKEN ? HF_COROSYNC_REFUSES_TOKEN
                                                       : HF_COROSYNC_NOT_ASKED;
}

void hf_corosync_refusal(enum hf_corosync_verdict verdict, uint32_t token_ms, uint32_t consensus_ms,
                         struct hf_error *ret)
{
    bool token = verdict == HF_COROSYNC_REFUSES_TOKEN;
    hf_error_set(ret, "corosync refuses timings.%s of %" PRIu32 "ms", token ? "token" : "consensus",
                 token ? token_ms : consensus_ms);
}
