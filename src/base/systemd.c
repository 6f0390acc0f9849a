/* systemd.c - the protocols of sd_notify(3) and sd-daemon(3), without libsystemd. */
#include "base/systemd.h"

#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static struct sockaddr_un manager = {.sun_family = AF_UNIX};
static size_t manager_length; /* of the socket's name; 0 = no service manager is waiting */

/* The variable alone is not enough: a process whose output is redirected inherits it too. */
bool hf_systemd_has_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat file;
    char actual[48];
    if (!stream || fstat(STDERR_FILENO, &file) < 0)
        return false;
    (void)snprintf(actual, sizeof(actual), "%ju:%ju", (uintmax_t)file.st_dev,
                   (uintmax_t)file.st_ino);
    return strcmp(stream, actual) == 0;
}

const char *hf_systemd_prefix(enum hf_log_level level)
{
    static const char *const prefixes[] = {
        [HF_LEVEL_ERROR] = "<3>", [HF_LEVEL_WARNING] = "<4>", [HF_LEVEL_INFO] = "<6>"};
    return hf_systemd_has_journal() ? prefixes[level] : "";
}

void hf_systemd_init(void)
{
    const char *name = getenv("NOTIFY_SOCKET");
    if (!name)
        return;
    manager_length = strlen(name);
    (void)snprintf(manager.sun_path, sizeof(manager.sun_path), "%s", name);
    if (name[0] == '@') /* the abstract namespace */
        manager.sun_path[0] = '\0';
    (void)unsetenv("NOTIFY_SOCKET");
}

static int notify(const char *message, int flags)
{
    if (manager_length == 0)
        return 0;
    if (manager_length >= sizeof(manager.sun_path))
        return -ENAMETOOLONG;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    ssize_t sent =
        sendto(fd, message, strlen(message), MSG_NOSIGNAL | flags, (struct sockaddr *)&manager,
               (socklen_t)(offsetof(struct sockaddr_un, sun_path) + manager_length));
    int r = sent < 0 ? -errno : 0;
    (void)close(fd);
    return r;
}

int hf_systemd_ready(void)
{
    return notify("READY=1", 0);
}

int hf_systemd_extend(unsigned seconds)
{
    char message[48];
    (void)snprintf(message, sizeof(message), "EXTEND_TIMEOUT_USEC=%u000000", seconds);
    return notify(message, MSG_DONTWAIT);
}
