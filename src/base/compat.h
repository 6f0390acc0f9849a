/*
 * compat.h - Linux 5.14 interfaces that older C libraries do not declare.
 *
 * Holdfast builds with glibc 2.31 and the headers of Linux 5.10. Each function makes the system
 * call of the same name, and returns -1 with errno set on failure.
 */
#ifndef HF_BASE_COMPAT_H
#define HF_BASE_COMPAT_H

#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

#define HF_CLOSE_RANGE_CLOEXEC 4U
#define HF_MADV_DONTNEED_LOCKED 24 /* Linux 5.18: the caller needs a fallback */
#define HF_OPEN_TREE_CLONE 1U
#define HF_MOVE_MOUNT_F_EMPTY_PATH 4U
#define HF_FSCONFIG_SET_FLAG 0U
#define HF_FSCONFIG_SET_STRING 1U
#define HF_FSCONFIG_CMD_RECONFIGURE 7U
#define HF_FSOPEN_CLOEXEC 1U
#define HF_FSPICK_CLOEXEC 1U

static inline int hf_close_range(unsigned first, unsigned last, unsigned flags)
{
    return (int)syscall(__NR_close_range, first, last, flags);
}

static inline int hf_pidfd_open(pid_t pid)
{
    return (int)syscall(__NR_pidfd_open, pid, 0);
}

static inline int hf_pidfd_send_signal(int pidfd, int signal)
{
    return (int)syscall(__NR_pidfd_send_signal, pidfd, signal, NULL, 0);
}

static inline int hf_open_tree(int directory, const char *path, unsigned flags)
{
    return (int)syscall(__NR_open_tree, directory, path, flags);
}

static inline int hf_move_mount(int from_directory, const char *from, int to_directory,
                                const char *to, unsigned flags)
{
    return (int)syscall(__NR_move_mount, from_directory, from, to_directory, to, flags);
}

static inline int hf_fsopen(const char *type, unsigned flags)
{
    return (int)syscall(__NR_fsopen, type, flags);
}

static inline int hf_fspick(int directory, const char *path, unsigned flags)
{
    return (int)syscall(__NR_fspick, directory, path, flags);
}

static inline int hf_fsconfig(int fd, unsigned command, const char *key, const void *value, int aux)
{
    return (int)syscall(__NR_fsconfig, fd, command, key, value, aux);
}

#endif
