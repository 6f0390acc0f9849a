/* manual.c - finds manually started servers by their program name and working directory. */
#include "driver/engines/server/manual.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/theirs.h"
#include "driver/process/cgroup.h"

#define PASSES_MAX 8U /* a server can fork while it is being moved */

struct path {
    char text[PATH_MAX];
};

/* These files are next to the instance's directory, where only root can write. */
static struct path note_path(const char *instance, const char *kind)
{
    struct path path;
    (void)snprintf(path.text, sizeof(path.text), HF_SERVER_RUN "/.%s.%s", instance, kind);
    return path;
}

static struct path proc_path(pid_t pid, const char *name)
{
    struct path path;
    (void)snprintf(path.text, sizeof(path.text), "/proc/%d/%s", pid, name);
    return path;
}

static struct path link_target(const char *link)
{
    struct path target;
    ssize_t length = readlink(link, target.text, sizeof(target.text) - 1);
    target.text[length > 0 ? length : 0] = '\0';
    return target;
}

bool hf_server_running_command(pid_t pid, struct hf_server_command *ret)
{
    int length = hf_file_text(proc_path(pid, "cmdline").text, ret->text, sizeof(ret->text));
    ret->count = 0;
    ret->used = length > 0 ? (size_t)length : 0;
    for (size_t at = 0; at < ret->used && ret->count < HF_SERVER_ARGS_MAX;
         at += strlen(ret->text + at) + 1)
        ret->argv[ret->count++] = ret->text + at;
    ret->argv[ret->count] = NULL;
    return ret->count > 0;
}

const char *hf_server_argument(const struct hf_server_command *command, const char *prefix)
{
    for (size_t a = command->count; a > 0; a--) {
        if (strncmp(command->argv[a - 1], prefix, strlen(prefix)) == 0)
            return command->argv[a - 1] + strlen(prefix);
    }
    return NULL;
}

/* The same path in a container is another directory. Holdfast's configuration checks run the
 * server's program with --help or -C. */
static bool is_server(pid_t pid, const char *const *programs)
{
    struct hf_server_command command;
    char name[32];
    (void)hf_file_text(proc_path(pid, "comm").text, name, sizeof(name));
    name[strcspn(name, "\n")] = '\0';
    while (*programs && strcmp(*programs, name) != 0)
        programs++;
    return *programs &&
           strcmp(link_target(proc_path(pid, "ns/pid").text).text,
                  link_target("/proc/self/ns/pid").text) == 0 &&
           hf_server_running_command(pid, &command) && !hf_server_argument(&command, "--help") &&
           !hf_server_argument(&command, "-C");
}

static bool move_in(const char *instance, pid_t pid)
{
    bool inside = false;
    int fd = -1;
    if (hf_cgroup_contains(instance, pid, &inside) == 0 && inside)
        return false;
    if (hf_cgroup_make(instance) < 0 || hf_cgroup_open_procs(instance, &fd) < 0)
        return false;
    (void)!symlink(".", note_path(instance, "manual").text);
    bool moved = dprintf(fd, "%d", pid) > 0;
    (void)close(fd);
    return moved;
}

static bool capture_once(const struct hf_driver_request *request, const char *const *programs)
{
    struct path resolved = link_target(note_path(request->instance, "data").text);
    DIR *processes = opendir("/proc");
    bool any = false;
    if (!processes)
        return false;
    for (const struct dirent *entry = readdir(processes); entry; entry = readdir(processes)) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        struct path cwd = link_target(proc_path(pid, "cwd").text);
        bool in_data =
            strcmp(cwd.text, request->engine.data) == 0 || strcmp(cwd.text, resolved.text) == 0;
        if (cwd.text[0] && in_data && is_server(pid, programs))
            any |= move_in(request->instance, pid);
    }
    (void)closedir(processes);
    return any;
}

bool hf_manual_capture(const struct hf_driver_request *request, const char *const *programs)
{
    unsigned passes = 0;
    if (!request->capture || !programs)
        return false;
    while (passes < PASSES_MAX && capture_once(request, programs))
        passes++;
    return passes > 0;
}

/* Symbolic links are resolved now, because the disk may hang when the server has to be killed. */
void hf_manual_reset(const struct hf_driver_request *request)
{
    struct path note = note_path(request->instance, "data");
    char resolved[PATH_MAX];
    (void)unlink(note_path(request->instance, "manual").text);
    (void)unlink(note.text);
    if (hf_theirs_realpath(request->engine.user, request->engine.data, resolved) &&
        strcmp(resolved, request->engine.data) != 0)
        (void)!symlink(resolved, note.text);
}

bool hf_manual_was_captured(const char *instance)
{
    return link_target(note_path(instance, "manual").text).text[0] != '\0';
}
