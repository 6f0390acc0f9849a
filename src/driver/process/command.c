#include "driver/process/command.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/close_range.h>
#include <signal.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"

static const char *const plain_environment[] = {"PATH=" HF_PROCESS_PATH, "LANG=C.UTF-8", NULL};

/* In the child: becomes the program, or says through the pipe why it could not. */
_Noreturn static void become(const struct hf_command *command, int procs, int report, pid_t worker)
{
    const char *const *environment =
        command->environment ? command->environment : plain_environment;
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int output = command->output >= 0 ? command->output : null;
    hf_child_signals();
    hf_process_be_ordinary(0);
    (void)umask(0022);
    (void)setsid();
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    bool ready = getppid() == worker && (procs < 0 || hf_cgroup_enter(procs) == 0) &&
                 dup2(command->reads ? command->reads : null, STDIN_FILENO) >= 0 &&
                 dup2(command->writes ? command->writes : output, STDOUT_FILENO) >= 0 &&
                 dup2(output, STDERR_FILENO) >= 0 && chdir("/") == 0 &&
                 close_range(3, ~0u, CLOSE_RANGE_CLOEXEC) == 0;
    if (ready)
        (void)execve(command->argv[0], (char *const *)(uintptr_t)command->argv,
                     (char *const *)(uintptr_t)environment);
    int error = errno;
    if (write(report, &error, sizeof(error)) < 0) {
        /* the exit status says it as well */
    }
    _exit(127);
}

/* 0 when the program runs: exec has closed the pipe. */
static int read_report(int fd)
{
    int error = 0;
    ssize_t n;
    do
        n = read(fd, &error, sizeof(error));
    while (n < 0 && errno == EINTR);
    return n == (ssize_t)sizeof(error) ? -(error ? error : EIO) : 0;
}

static int reap(struct hf_command_child *child)
{
    int status = 0;
    while (waitpid(child->pid, &status, 0) < 0) {
        if (errno != EINTR)
            return -errno;
    }
    (void)close(child->pidfd);
    *child = (struct hf_command_child){0};
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static int fork_program(const struct hf_command *command, int procs, struct hf_command_child *ret)
{
    int ends[2];
    pid_t worker = getpid();
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    pid_t pid = _Fork();
    if (pid == 0)
        become(command, procs, ends[1], worker);
    int r = pid < 0 ? -errno : 0;
    (void)close(ends[1]);
    if (r == 0) {
        *ret = (struct hf_command_child){.pid = pid, .pidfd = hf_process_pidfd(pid)};
        r = ret->pidfd < 0 ? ret->pidfd : read_report(ends[0]);
    }
    (void)close(ends[0]);
    if (r < 0 && pid > 0)
        hf_command_kill(ret);
    return r;
}

int hf_command_begin(const struct hf_command *command, struct hf_command_child *ret)
{
    int procs = -1;
    int r = command->instance ? hf_cgroup_open_procs(command->instance, &procs) : 0;
    *ret = (struct hf_command_child){0};
    if (r == 0)
        r = fork_program(command, procs, ret);
    if (procs >= 0)
        (void)close(procs);
    return r;
}

int hf_command_wait(struct hf_command_child *child, uint64_t until_ms)
{
    int r = hf_process_wait(child->pidfd, until_ms);
    return r < 0 ? r : reap(child);
}

void hf_command_kill(struct hf_command_child *child)
{
    if (child->pid <= 0)
        return;
    (void)kill(-child->pid, SIGKILL);
    (void)kill(child->pid, SIGKILL);
    (void)reap(child);
}

int hf_command_run(const struct hf_command *command, uint64_t until_ms)
{
    struct hf_command_child child;
    int r = hf_command_begin(command, &child);
    if (r < 0)
        return r;
    r = hf_command_wait(&child, until_ms);
    hf_command_kill(&child);
    return r;
}

int hf_command_read(const struct hf_command *command, uint64_t until_ms, char *text, size_t size)
{
    struct hf_command with = *command;
    text[0] = '\0';
    with.output = memfd_create("output", MFD_CLOEXEC);
    if (with.output < 0)
        return -errno;
    int r = hf_command_run(&with, until_ms);
    ssize_t n = pread(with.output, text, size - 1, 0);
    text[n > 0 ? n : 0] = '\0';
    (void)close(with.output);
    return r;
}
