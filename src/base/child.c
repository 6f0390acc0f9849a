#include "base/child.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/compat.h"
#include "base/pages.h"

#if __GLIBC_PREREQ(2, 34)
#include <sys/single_threaded.h>
#define MAY_HAVE_THREADS() (!__libc_single_threaded)
#define FORK_WITHOUT_HANDLERS() _Fork()
#define ERROR_TEXT(error) strerrordesc_np(error)
#else
#define MAY_HAVE_THREADS() true
#define FORK_WITHOUT_HANDLERS() ((pid_t)syscall(SYS_clone, (long)SIGCHLD, NULL, NULL, NULL, NULL))
#define ERROR_TEXT(error) strerror(error) /* does not allocate in the C locale */
#endif

#define RETRY_MS 10 /* between checks if no pidfd is available */

/* Unused descriptors are -1. Of each pair, [0] is the parent's end. */
struct launch {
    const struct hf_child_spec *spec;
    int streams[HF_CHILD_FD + 1];
    int channel[2], report[2], null, input;
    sigset_t mask;
    pid_t parent;
    volatile pid_t orphan; /* or a negative errno; written by the vfork child */
};

/* With HF_CHILD_CONFIRM, the child sends one when it starts and another if it fails. */
struct report {
    int error;
    char failure[sizeof((struct hf_child){0}.failure)];
};

/* Set in a child that has closed its parent's descriptors. It must not run fork handlers: libuv's
 * would close descriptor numbers that have been reused. */
static bool skip_fork_handlers;

static void close_fd(int *fd)
{
    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
}

/* ---- In the child. The parent may have threads, so this code must not allocate. ---- */

static void set_signals(struct launch *launch)
{
    if (!(launch->spec->flags & HF_CHILD_INHERIT)) {
        for (int s = 1; s < NSIG; s++)
            (void)sigaction(s, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
        (void)sigemptyset(&launch->mask);
    }
    if (launch->spec->flags & HF_CHILD_NO_SIGPIPE)
        (void)signal(SIGPIPE, SIG_IGN);
    (void)sigprocmask(SIG_SETMASK, &launch->mask, NULL);
}

static void tie(const struct launch *launch)
{
    if (launch->spec->flags & HF_CHILD_TIED &&
        (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != launch->parent))
        _exit(HF_CHILD_NOT_RUN);
}

/* Moves a descriptor out of the range that redirection overwrites. */
static bool move_up(int *fd)
{
    if (*fd < 0 || *fd > STDERR_FILENO)
        return true;
    *fd = fcntl(*fd, F_DUPFD_CLOEXEC, HF_CHILD_FD);
    return *fd >= 0;
}

static bool redirect(struct launch *launch)
{
    bool ok = move_up(&launch->report[1]);
    for (int s = 0; ok && s <= HF_CHILD_FD; s++)
        ok = move_up(&launch->streams[s]);
    for (int s = 0; ok && s <= STDERR_FILENO; s++)
        ok = launch->streams[s] < 0 || dup2(launch->streams[s], s) >= 0;
    return ok;
}

static bool close_others(int *fd, bool function)
{
    skip_fork_handlers = true;
    if (*fd >= 0) {
        *fd = dup2(*fd, HF_CHILD_FD);
        if (*fd < 0 || fcntl(*fd, F_SETFD, function ? FD_CLOEXEC : 0) < 0)
            return false;
    }
    return hf_close_range(*fd < 0 ? HF_CHILD_FD : HF_CHILD_FD + 1, ~0U,
                          function ? 0 : HF_CLOSE_RANGE_CLOEXEC) == 0;
}

/* Returns NULL, or the step that failed. */
static const char *set_up(struct launch *launch)
{
    const struct hf_child_spec *spec = launch->spec;
    tie(launch);
    if (spec->flags & HF_CHILD_SESSION)
        (void)setsid();
    else if (spec->flags & HF_CHILD_GROUP)
        (void)setpgid(0, 0);
    set_signals(launch);
    close_fd(&launch->channel[0]);
    if (!redirect(launch))
        return "cannot redirect its standard streams";
    if (spec->directory && chdir(spec->directory) < 0)
        return "cannot enter its working directory";
    const char *failure = spec->prepare ? spec->prepare(spec->user) : NULL;
    if (failure)
        return failure;
    tie(launch); /* switching the user clears the parent-death signal */
    if (!(spec->flags & HF_CHILD_INHERIT) &&
        !close_others(&launch->streams[HF_CHILD_FD], spec->run != NULL))
        return "cannot close inherited descriptors";
    if (spec->name)
        (void)prctl(PR_SET_NAME, spec->name);
    if (spec->environment)
        environ = (char **)spec->environment;
    return NULL;
}

static bool send_report(const struct launch *launch, int error, const char *failure)
{
    struct report report = {.error = error};
    (void)snprintf(report.failure, sizeof(report.failure), "%s", failure);
    return launch->report[1] >= 0 && write(launch->report[1], &report, sizeof(report)) > 0;
}

_Noreturn static void child_main(struct launch *launch)
{
    const struct hf_child_spec *spec = launch->spec;
    char text[512];
    /* Without fork handlers, another thread's allocator lock stays held and blocks trimming. */
    bool may_be_locked = skip_fork_handlers && MAY_HAVE_THREADS();
    (void)send_report(launch, 0, "");
    const char *failure = set_up(launch);
    if (spec->run && spec->name && !may_be_locked)
        hf_pages_trim_process(); /* inherited pages count twice once the parent writes to them */
    if (spec->run)
        _exit(failure ? HF_CHILD_NOT_RUN : spec->run(spec->user, launch->streams[HF_CHILD_FD]));
    const char *program = spec->program ? spec->program : spec->argv[0];
    if (!failure)
        (void)(strchr(program, '/') ? execv : execvp)(program, (char **)spec->argv);
    int error = errno ? errno : EIO;
    (void)snprintf(text, sizeof(text), "cannot run %s: %s%s\n", program, ERROR_TEXT(error),
                   error == ENOENT && !failure ? ": install it on this node" : "");
    if (!send_report(launch, error, failure ? failure : "cannot be executed"))
        (void)!write(STDERR_FILENO, text, strlen(text));
    _exit(HF_CHILD_NOT_RUN);
}

/* ---- Starting ---- */

static bool open_channel(int kind, size_t limit, int ends[2])
{
    if (kind == HF_CHILD_PIPE)
        return pipe2(ends, O_CLOEXEC) == 0;
    if (kind != HF_CHILD_MEMORY) {
        int type = kind == HF_CHILD_STREAM ? SOCK_STREAM : SOCK_SEQPACKET;
        return socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, ends) == 0;
    }
    ends[0] = memfd_create("output", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    ends[1] = ends[0] < 0 ? -1 : fcntl(ends[0], F_DUPFD_CLOEXEC, 0);
    return ends[1] >= 0 && (!limit || (ftruncate(ends[0], (off_t)limit) == 0 &&
                                       fcntl(ends[0], F_ADD_SEALS, F_SEAL_GROW) == 0));
}

/* Returns the descriptor for the child, or -1 with errno set. */
static int open_stream(struct launch *launch, int wanted)
{
    errno = EBADF;
    if (wanted > HF_CHILD_PACKETS)
        return wanted < 0 ? -1 : wanted;
    if (wanted == HF_CHILD_NULL) {
        if (launch->null < 0)
            launch->null = open("/dev/null", O_RDWR | O_CLOEXEC);
        return launch->null;
    }
    if (launch->channel[1] < 0 && !open_channel(wanted, launch->spec->output_max, launch->channel))
        return -1;
    return launch->channel[1];
}

static int open_streams(struct launch *launch, struct hf_child *child)
{
    const struct hf_child_spec *spec = launch->spec;
    const int wanted[] = {spec->in, spec->out, spec->err, spec->fd};
    for (int s = 0; s <= HF_CHILD_FD; s++) {
        launch->streams[s] = wanted[s] ? open_stream(launch, wanted[s]) : -1;
        if (wanted[s] && launch->streams[s] < 0)
            return -errno;
        child->memory |= wanted[s] == HF_CHILD_MEMORY;
    }
    if (spec->input) {
        size_t length = spec->input_length ? spec->input_length : strlen(spec->input);
        errno = ENOSPC; /* for a short write */
        launch->streams[STDIN_FILENO] = launch->input = memfd_create("input", MFD_CLOEXEC);
        if (launch->input < 0 || pwrite(launch->input, spec->input, length, 0) != (ssize_t)length)
            return -errno;
    }
    return spec->flags & HF_CHILD_CONFIRM && pipe2(launch->report, O_CLOEXEC) < 0 ? -errno : 0;
}

/* Engines start here during a failover. The intermediate process uses vfork so that memory is
 * copied only once, and CLONE_INTO_CGROUP saves about 10 ms over moving the process afterwards. */
static pid_t fork_orphan(struct launch *launch)
{
    struct clone_args args = {.flags = CLONE_INTO_CGROUP,
                              .exit_signal = SIGCHLD,
                              .cgroup = (unsigned)launch->spec->cgroup};
    /* NOLINTBEGIN(clang-analyzer-*fork): the intermediate process writes only launch->orphan */
    pid_t intermediate = vfork();
    if (intermediate == 0) {
        (void)setsid();
        pid_t pid =
            args.cgroup ? (pid_t)syscall(SYS_clone3, &args, sizeof(args)) : FORK_WITHOUT_HANDLERS();
        if (pid == 0)
            child_main(launch);
        launch->orphan = pid < 0 ? -errno : pid;
        _exit(0);
    }
    /* NOLINTEND(clang-analyzer-*fork) */
    if (intermediate < 0)
        return -errno;
    (void)waitpid(intermediate, NULL, 0);
    return launch->orphan ? launch->orphan : -ECHILD;
}

/* A function may allocate, so it needs fork(), which resets the locks of other threads. */
static pid_t fork_child(struct launch *launch)
{
    pid_t pid = launch->spec->run && !skip_fork_handlers ? fork() : FORK_WITHOUT_HANDLERS();
    if (pid == 0)
        child_main(launch);
    return pid < 0 ? -errno : pid;
}

static bool read_report(int fd, struct report *ret)
{
    return fd >= 0 && TEMP_FAILURE_RETRY(read(fd, ret, sizeof(*ret))) == (ssize_t)sizeof(*ret);
}

static int start(struct launch *launch, struct hf_child *child)
{
    unsigned flags = launch->spec->flags;
    struct report report = {0};
    sigset_t all;
    (void)sigfillset(&all); /* the parent's handlers must not run in the child */
    (void)sigprocmask(SIG_SETMASK, &all, &launch->mask);
    pid_t pid = flags & HF_CHILD_DETACH ? fork_orphan(launch) : fork_child(launch);
    (void)sigprocmask(SIG_SETMASK, &launch->mask, NULL);
    if (pid < 0)
        return pid;
    child->pid = pid;
    close_fd(&launch->report[1]);
    if (flags & HF_CHILD_CONFIRM && !read_report(launch->report[0], &report))
        return -ECHILD;
    child->pidfd = flags & HF_CHILD_PIDFD ? hf_pidfd_open(pid) : -1;
    if (flags & HF_CHILD_PIDFD && child->pidfd < 0)
        report = (struct report){errno, "exited immediately"};
    (void)read_report(launch->report[0], &report); /* a successful exec closes the pipe */
    memcpy(child->failure, report.failure, sizeof(child->failure) - 1);
    return -report.error;
}

int hf_child_spawn(const struct hf_child_spec *spec, struct hf_child *ret)
{
    HF_ASSERT(!spec->run != !spec->argv);
    HF_ASSERT(!(spec->flags & HF_CHILD_CONFIRM) || (!spec->run && !spec->fd));
    struct launch launch = {.spec = spec, .channel = {-1, -1}, .report = {-1, -1}};
    *ret = (struct hf_child){.pidfd = -1, .function = !spec->argv, .output_max = spec->output_max};
    ret->group = spec->flags & (HF_CHILD_GROUP | HF_CHILD_SESSION);
    launch.null = launch.input = -1;
    launch.parent = getpid();
    int r = open_streams(&launch, ret);
    if (r == 0)
        r = start(&launch, ret);
    if (r < 0) {
        if (!(spec->flags & HF_CHILD_DETACH))
            (void)hf_child_stop(ret);
        ret->pid = 0;
        close_fd(&ret->pidfd);
        close_fd(&launch.channel[0]);
    }
    ret->fd = launch.channel[0];
    close_fd(&launch.channel[1]);
    close_fd(&launch.report[0]);
    close_fd(&launch.report[1]);
    close_fd(&launch.null);
    close_fd(&launch.input);
    return r;
}

/* ---- Waiting ---- */

int hf_child_poll(int fd, uint64_t until_ms)
{
    for (;;) {
        int n = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, hf_left_ms(until_ms));
        if (n > 0)
            return 0;
        if (n < 0 && errno != EINTR)
            return -errno;
        if (n == 0 && hf_left_ms(until_ms) == 0)
            return -ETIMEDOUT;
    }
}

int hf_child_wait(struct hf_child *child, uint64_t until_ms)
{
    int status = 0;
    int how = until_ms == HF_CHILD_FOREVER ? 0 : WNOHANG;
    long reaped = 0;
    if (child->pid <= 0)
        return -ECHILD;
    while ((reaped = TEMP_FAILURE_RETRY(waitpid(child->pid, &status, how))) == 0) {
        if (hf_left_ms(until_ms) == 0)
            return -ETIMEDOUT;
        int pidfd = hf_pidfd_open(child->pid);
        (void)hf_child_poll(pidfd, pidfd < 0 ? hf_monotonic_ms() + RETRY_MS : until_ms);
        close_fd(&pidfd);
    }
    child->pid = 0;
    child->signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    if (child->signal)
        return child->function ? -EIO : 128 + child->signal;
    return reaped < 0 ? -errno : WEXITSTATUS(status);
}

void hf_child_kill(const struct hf_child *child)
{
    if (child->pid <= 1)
        return;
    (void)kill(child->pid, SIGKILL); /* first, because its group may not exist yet */
    if (child->group)
        (void)kill(-child->pid, SIGKILL);
}

int hf_child_stop(struct hf_child *child)
{
    hf_child_kill(child);
    return hf_child_wait(child, HF_CHILD_FOREVER);
}

void hf_child_collect(struct hf_child *child, struct hf_strbuf *out)
{
    char bytes[4096];
    /* A limited file has its full size from the start; the shared offset marks the end. */
    int whence = child->output_max ? SEEK_CUR : SEEK_END;
    off_t end = out && child->memory ? lseek(child->fd, 0, whence) : 0;
    for (off_t at = 0; at < end;) {
        ssize_t n = pread(child->fd, bytes, sizeof(bytes), at);
        if (n <= 0)
            break;
        hf_strbuf_add_bytes(out, bytes, (size_t)(n < end - at ? n : end - at));
        at += n;
    }
    close_fd(&child->fd);
}

static int drain(const struct hf_child *child, uint64_t until_ms, struct hf_strbuf *out)
{
    char bytes[4096];
    size_t room = child->output_max ? child->output_max : SIZE_MAX;
    while (hf_left_ms(until_ms) > 0 && hf_child_poll(child->fd, until_ms) == 0) {
        ssize_t n = read(child->fd, bytes, sizeof(bytes));
        if (n <= 0)
            return n < 0 ? -errno : 0;
        size_t kept = (size_t)n < room ? (size_t)n : room;
        if (out)
            hf_strbuf_add_bytes(out, bytes, kept);
        room -= kept;
    }
    return -ETIMEDOUT;
}

int hf_child_finish(struct hf_child *child, uint64_t until_ms, struct hf_strbuf *out)
{
    int r = child->fd >= 0 && !child->memory ? drain(child, until_ms, out) : 0;
    if (r == 0)
        r = hf_child_wait(child, until_ms);
    (void)hf_child_stop(child);
    hf_child_collect(child, out);
    return r;
}

int hf_child_run(const struct hf_child_spec *spec, uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_child child;
    int r = hf_child_spawn(spec, &child);
    return r < 0 ? r : hf_child_finish(&child, until_ms, out);
}

int hf_child_read(const struct hf_child_spec *spec, uint64_t until_ms, char *text, size_t size)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int r = hf_child_run(spec, until_ms, &out);
    (void)snprintf(text, size, "%s", out.data);
    return r;
}
