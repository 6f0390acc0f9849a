#include "cli/drill/engine.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "driver/process/cgroup.h"

#define PROCESSES_MAX 1024u

static pid_t parent_of(pid_t pid)
{
    char path[64], text[256] = "";
    int parent = 0;
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    FILE *stat = fopen(path, "re");
    if (!stat)
        return 0;
    (void)!fgets(text, sizeof(text), stat);
    (void)fclose(stat);
    const char *after_name = strrchr(text, ')'); /* the name may hold anything */
    if (after_name)
        (void)sscanf(after_name, ") %*c %d", &parent);
    return parent;
}

static bool among(const pid_t *list, size_t count, pid_t pid)
{
    for (size_t k = 0; k < count; k++) {
        if (list[k] == pid)
            return true;
    }
    return false;
}

pid_t hf_drill_engine_pid(const char *instance)
{
    pid_t list[PROCESSES_MAX];
    size_t count = 0;
    int pid = 0;
    int fd = hf_cgroup_open(instance, "cgroup.procs", O_RDONLY);
    if (fd < 0) {
        errno = -fd;
        return 0;
    }
    FILE *procs = fdopen(fd, "r");
    if (!procs) {
        (void)close(fd);
        return 0;
    }
    while (count < PROCESSES_MAX && fscanf(procs, "%d", &pid) == 1)
        list[count++] = pid;
    (void)fclose(procs);
    for (size_t k = 0; k < count; k++) {
        if (!among(list, count, parent_of(list[k])))
            return list[k];
    }
    errno = ESRCH;
    return 0;
}
