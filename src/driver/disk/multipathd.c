#include "driver/disk/multipathd.h"

#include <errno.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define NAME "\0/org/kernel/linux/storage/multipathd"

static int converse(int fd, const char *command, const char *device, uint32_t patience_ms)
{
    static const struct sockaddr_un address = {AF_UNIX, NAME};
    struct {
        size_t length; /* of the text, with its NUL */
        char text[96];
    } packet;
    struct pollfd answer = {.fd = fd, .events = POLLIN};
    if (connect(fd, (const struct sockaddr *)&address,
                offsetof(struct sockaddr_un, sun_path) + sizeof(NAME) - 1) < 0)
        return errno == EAGAIN ? -ETIMEDOUT : -errno;
    packet.length =
        (size_t)snprintf(packet.text, sizeof(packet.text), "%.24s %.64s", command, device) + 1;
    if (send(fd, &packet, sizeof(packet.length) + packet.length, MSG_NOSIGNAL) < 0)
        return -errno;
    return poll(&answer, 1, (int)patience_ms) == 1 ? 0 : -ETIMEDOUT;
}

int hf_multipathd_tell(const char *command, const char *device, uint32_t patience_ms)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    int r = converse(fd, command, device, patience_ms);
    (void)close(fd);
    return r;
}
