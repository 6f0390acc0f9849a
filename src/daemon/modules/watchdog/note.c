#include "daemon/modules/watchdog/note.h"

#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "base/durable_file.h"

#define FIRST_FEEDS 30u /* the previous daemon's process can still write during these */

static void write_reason(const char *path, const char *boot, const char *why)
{
    char text[256];
    int length = snprintf(text, sizeof(text), "%.100s\n%s\n", boot, why);
    (void)hf_durable_file_write(path, text, (size_t)length, 0600);
}

static int watch(void *user, int fd)
{
    const char *const *texts = user, *path = texts[0], *boot = texts[1];
    struct pollfd daemon = {.fd = fd, .events = POLLIN};
    uint32_t silence_ms = 0;
    for (uint64_t feeds = 0;; feeds++) {
        bool late = poll(&daemon, 1, silence_ms ? (int)silence_ms : -1) == 0;
        if (late)
            write_reason(path, boot, "holdfastd stalled");
        if (recv(daemon.fd, &silence_ms, sizeof(silence_ms), 0) != sizeof(silence_ms))
            break;
        if ((late || feeds < FIRST_FEEDS) && access(path, F_OK) == 0)
            (void)hf_durable_file_remove(path);
    }
    if (silence_ms)
        write_reason(path, boot, "holdfastd did not restart");
    return 0;
}

int hf_watchdog_note_start(const char *path, const char *boot)
{
    const char *texts[] = {path, boot};
    const struct hf_child_spec spec = {
        .run = watch, .user = texts, .name = "hf:watchdog", .fd = HF_CHILD_PACKETS};
    struct hf_child child;
    int r = hf_child_spawn(&spec, &child);
    return r < 0 ? r : child.fd;
}

void hf_watchdog_note_fed(int fd, uint32_t silence_ms)
{
    if (fd >= 0)
        (void)send(fd, &silence_ms, sizeof(silence_ms), MSG_DONTWAIT | MSG_NOSIGNAL);
}
