#include "driver/process/process.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/theirs.h"
#include "driver/process/cgroup.h"

#define NO_GROUP 65534U /* owns nothing */
#define ENVIRONMENT_MAX 16
#define FIRST_MS 1000u

struct launch {
    const struct hf_process_spec *spec;
    const char *environment[ENVIRONMENT_MAX + 1];
    char lines[3][320];
    rlim_t files;
    int procs_fd;
    bool in_cgroup; /* the process starts there */
};

void hf_process_sleep(uint64_t until_ms)
{
    const struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000};
    while (hf_monotonic_ms() < until_ms)
        (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
}

uint32_t hf_process_first_ms(uint32_t interval_ms)
{
    return interval_ms < FIRST_MS ? interval_ms : FIRST_MS;
}

int hf_process_find_user(const char *name, struct hf_process_user *ret)
{
    struct passwd entry;
    struct passwd *found = NULL;
    char room[4096];
    int r = getpwnam_r(name, &entry, room, sizeof(room), &found);
    if (r != 0 || !found)
        return r != 0 ? -r : -ENOENT;
    memset(ret, 0, sizeof(*ret));
    ret->uid = entry.pw_uid;
    ret->gid = entry.pw_gid;
    (void)snprintf(ret->name, sizeof(ret->name), "%s", name);
    (void)snprintf(ret->home, sizeof(ret->home), "%s", entry.pw_dir);
    r = hf_theirs_groups(name, ret->uid, ret->gid, ret->groups, HF_PROCESS_GROUPS_MAX);
    ret->group_count = r < 0 ? 0 : r;
    return r < 0 ? r : 0;
}

static int make_parent_directory(const char *path)
{
    char directory[PATH_MAX];
    if (snprintf(directory, sizeof(directory), "%s", path) >= (int)sizeof(directory))
        return -ENAMETOOLONG;
    char *slash = strrchr(directory, '/');
    if (!slash || slash == directory)
        return 0;
    *slash = '\0';
    return mkdir(directory, 0755) < 0 && errno != EEXIST ? -errno : 0;
}

int hf_process_open_log(const char *path, const struct hf_process_user *user)
{
    int r = make_parent_directory(path);
    if (r < 0)
        return r;
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0640);
    if (fd < 0)
        return -errno;
    struct stat found;
    if (fstat(fd, &found) < 0 || !S_ISREG(found.st_mode) || fchown(fd, user->uid, user->gid) < 0 ||
        fcntl(fd, F_SETFL, O_APPEND) < 0) {
        r = errno != 0 ? -errno : -EINVAL;
        (void)close(fd);
        return r;
    }
    return fd;
}

static void build_environment(struct launch *launch)
{
    size_t n = 0;
    (void)snprintf(launch->lines[0], sizeof(launch->lines[0]), "HOME=%s", launch->spec->user->home);
    (void)snprintf(launch->lines[1], sizeof(launch->lines[1]), "USER=%s", launch->spec->user->name);
    (void)snprintf(launch->lines[2], sizeof(launch->lines[2]), "PATH=%s", HF_PROCESS_PATH);
    for (size_t i = 0; i < 3; i++)
        launch->environment[n++] = launch->lines[i];
    launch->environment[n++] = "LANG=C.UTF-8";
    for (const char *const *more = launch->spec->more; more && *more; more++) {
        HF_ASSERT(n < ENVIRONMENT_MAX);
        launch->environment[n++] = *more;
    }
    launch->environment[n] = NULL;
}

void hf_process_be_ordinary(int oom_score_adj)
{
    struct sched_param normal = {.sched_priority = 0};
    (void)sched_setscheduler(0, SCHED_OTHER, &normal);
    (void)setpriority(PRIO_PROCESS, 0, 0);
    char text[16];
    int length = snprintf(text, sizeof(text), "%d", oom_score_adj);
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    if (write(fd, text, (size_t)length) < 0) {
        /* A container may forbid it; the engine runs all the same. */
    }
    (void)close(fd);
}

static int take_user(const struct hf_process_user *user, gid_t saved_gid)
{
    /* The C library's wrappers tell other threads, which a forked child does not have. */
    if (setgroups((size_t)user->group_count, user->groups) < 0)
        return -1;
    if (setresgid(user->gid, user->gid, saved_gid) < 0 && /* a container may lack that group */
        setresgid(user->gid, user->gid, user->gid) < 0)
        return -1;
    return setresuid(user->uid, user->uid, user->uid);
}

/* Never lowers a limit. Without CAP_SYS_RESOURCE, the inherited hard limit is the maximum. */
static void raise_limit(unsigned resource, rlim_t wanted)
{
    struct rlimit now;
    if (getrlimit(resource, &now) < 0 || now.rlim_cur >= wanted)
        return;
    const struct rlimit raised = {wanted, wanted > now.rlim_max ? wanted : now.rlim_max};
    if (setrlimit(resource, &raised) < 0)
        (void)setrlimit(resource, &(struct rlimit){now.rlim_max, now.rlim_max});
}

/* The kernel rejects a limit on open files that exceeds fs.nr_open. */
static rlim_t possible_files(rlim_t wanted)
{
    char text[32];
    if (wanted == 0 || hf_file_text("/proc/sys/fs/nr_open", text, sizeof(text)) <= 0)
        return wanted;
    rlim_t most = strtoull(text, NULL, 10);
    return most < wanted ? most : wanted;
}

static const char *prepare_engine(void *user)
{
    const struct launch *launch = user;
    hf_process_be_ordinary(launch->spec->oom_score_adj);
    raise_limit(RLIMIT_NOFILE, launch->files);
    raise_limit(RLIMIT_NPROC, launch->spec->rlimits.processes);
    raise_limit(RLIMIT_MEMLOCK, launch->spec->rlimits.locked_bytes);
    (void)umask(0077);
    if (!launch->in_cgroup && hf_cgroup_enter(launch->procs_fd) < 0)
        return "cannot join its cgroup";
    if (launch->spec->view && hf_view_enter(launch->spec->view) < 0)
        return "cannot mount its private directory";
    return take_user(launch->spec->user, launch->spec->user->gid) < 0
               ? "cannot switch to the configured user"
               : NULL;
}

/* Some kernels cannot start a process in a cgroup, and 6.10 and later kill it if the cgroup was
 * killed before. The process then starts in our cgroup and moves. */
static int launch_engine(struct launch *launch, int log, struct hf_child *ret)
{
    struct hf_child_spec spec = {.argv = (const char *const *)launch->spec->argv,
                                 .environment = launch->environment,
                                 .prepare = prepare_engine,
                                 .user = launch,
                                 .directory = "/",
                                 .in = HF_CHILD_NULL,
                                 .out = log,
                                 .err = log,
                                 .flags = HF_CHILD_DETACH | HF_CHILD_CONFIRM | HF_CHILD_PIDFD};
    spec.cgroup = hf_cgroup_open(launch->spec->instance, "", O_PATH | O_DIRECTORY);
    if (spec.cgroup > 0) {
        launch->in_cgroup = true;
        int r = hf_child_spawn(&spec, ret);
        (void)close(spec.cgroup);
        if (r == 0 || ret->failure[0])
            return r;
    }
    launch->in_cgroup = false;
    spec.cgroup = 0;
    return hf_child_spawn(&spec, ret);
}

int hf_process_start(const struct hf_process_spec *spec, pid_t *ret_pid, int *ret_pidfd,
                     struct hf_error *error)
{
    HF_ASSERT(spec->argv[0] && spec->argv[0][0] == '/');
    struct launch launch = {.spec = spec, .files = possible_files(spec->rlimits.files)};
    struct hf_child child;
    build_environment(&launch);
    int r = hf_cgroup_open_procs(spec->instance, &launch.procs_fd);
    if (r < 0) {
        hf_error_set(error, "cannot open the cgroup of %s: %s", spec->instance, strerror(-r));
        return r;
    }
    int log = hf_process_open_log(spec->log, spec->user);
    r = log < 0 ? log : launch_engine(&launch, log, &child);
    (void)close(launch.procs_fd);
    if (log < 0) {
        hf_error_set(error, "cannot open log file %s: %s", spec->log, strerror(-r));
        return r;
    }
    (void)close(log);
    if (r < 0) {
        hf_error_set(error, "%s %s: %s", spec->argv[0],
                     child.failure[0] ? child.failure : "cannot be started", strerror(-r));
        return r;
    }
    *ret_pid = child.pid;
    *ret_pidfd = child.pidfd;
    return r;
}

int hf_process_pidfd(pid_t pid)
{
    long fd = syscall(SYS_pidfd_open, pid, 0);
    return fd < 0 ? -errno : (int)fd;
}

int hf_process_signal(int pidfd, int signal)
{
    return syscall(SYS_pidfd_send_signal, pidfd, signal, NULL, 0) < 0 ? -errno : 0;
}

int hf_process_wait(int pidfd, uint64_t until_ms)
{
    return hf_child_poll(pidfd, until_ms);
}

static int parent_death_signal(void)
{
    int number = 0;
    return prctl(PR_GET_PDEATHSIG, &number) < 0 ? 0 : number;
}

static struct {
    gid_t groups[HF_PROCESS_GROUPS_MAX];
    int count; /* below 0: nothing is borrowed */
} own = {.count = -1};

/* The C library's wrappers would change every thread, and deadlock a child that one is forking. */
int hf_process_borrow(const struct hf_process_user *user)
{
    int on_parent_death = parent_death_signal();
    HF_ASSERT(own.count < 0);
    if (geteuid() != 0)
        return geteuid() == user->uid ? 0 : -EPERM;
    own.count = getgroups(HF_PROCESS_GROUPS_MAX, own.groups);
    bool taken = own.count >= 0 && syscall(SYS_setgroups, user->group_count, user->groups) == 0 &&
                 syscall(SYS_setresgid, -1, user->gid, -1) == 0 &&
                 syscall(SYS_setresuid, -1, user->uid, -1) == 0;
    int r = taken ? 0 : -errno;
    (void)prctl(PR_SET_PDEATHSIG, on_parent_death);
    if (r < 0)
        hf_process_give_back();
    return r;
}

void hf_process_give_back(void)
{
    int on_parent_death = parent_death_signal();
    if (own.count < 0)
        return;
    HF_ASSERT(syscall(SYS_setresuid, -1, 0, -1) == 0 && syscall(SYS_setresgid, -1, 0, -1) == 0 &&
              syscall(SYS_setgroups, own.count, own.groups) == 0);
    own.count = -1;
    (void)prctl(PR_SET_PDEATHSIG, on_parent_death);
}

static int become(const struct hf_process_user *user, gid_t saved_gid)
{
    int on_parent_death = parent_death_signal();
    if (take_user(user, saved_gid) < 0)
        return -errno;
    (void)prctl(PR_SET_PDEATHSIG, on_parent_death);
    return 0;
}

int hf_process_become(const struct hf_process_user *user)
{
    return become(user, user->gid);
}

int hf_process_become_with_secret(const struct hf_process_user *user)
{
    return become(user, NO_GROUP);
}

/* Linux lets no other process inspect one whose effective and real groups differ. */
const char *hf_process_conceal(void *unused)
{
    gid_t real = 0, effective = 0, saved = 0;
    (void)unused;
    return getresgid(&real, &effective, &saved) == 0 &&
                   (real != effective || syscall(SYS_setresgid, -1, saved, -1) == 0)
               ? NULL
               : "cannot change its group";
}

/* The kernel is asked directly: the C library would tell the other threads to change as well. */
int hf_process_thread_become(const struct hf_process_user *user)
{
    if (geteuid() != 0)
        return geteuid() == user->uid ? 0 : -EPERM;
    bool taken = syscall(SYS_setgroups, user->group_count, user->groups) == 0 &&
                 syscall(SYS_setresgid, -1, user->gid, -1) == 0 &&
                 syscall(SYS_setresuid, -1, user->uid, -1) == 0;
    return taken ? 0 : -errno;
}
