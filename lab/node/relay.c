/* Relays one request to a Unix socket in the node, and its one-line reply back to the lab.
 *
 * This starts no program, so a test can poll a daemon often.
 * Failures: an error of the socket is sent as a frame F. If the daemon hangs, the relay ends when
 * the lab closes the connection. */
#include "node.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static struct frame frame;

static int relay_reply(int client, int fd)
{
    for (;;) {
        struct pollfd both[] = {{.fd = fd, .events = POLLIN}, {.fd = client, .events = POLLIN}};

        if (poll(both, 2, -1) < 0)
            continue;
        if (both[1].revents)
            return -EPIPE;

        ssize_t n = read(fd, frame.data, sizeof frame.data - 1);

        if (n <= 0)
            return n < 0 ? -errno : -EPIPE;

        int r = frame_send(client, 'O', frame.data, (uint32_t)n);

        if (r < 0 || frame.data[n - 1] == '\n')
            return r;
    }
}

static int exchange(int client, int fd, const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int r = frame_receive(client, &frame);

    if (r < 0)
        return r;
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
    if (connect(fd, (struct sockaddr *)&address, sizeof address) < 0 ||
        send(fd, frame.data, frame.length, MSG_NOSIGNAL) < 0)
        return -errno;
    return relay_reply(client, fd);
}

int relay_serve(int client, const char *path)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int r = fd < 0 ? -errno : exchange(client, fd, path);

    if (fd >= 0)
        close(fd);
    return r < 0 ? frame_send(client, 'F', strerror(-r), (uint32_t)strlen(strerror(-r)))
                 : frame_send(client, 'X', "0", 1);
}
