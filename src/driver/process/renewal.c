/* renewal.c - reads a stream's next request from the worker's socket. */
#include "driver/process/renewal.h"

#include <poll.h>
#include <sys/socket.h>

#include "base/file.h"
#include "base/pages.h"

static int socket_fd = -1;
static struct hf_driver_request *current;

void hf_renewal_listen(int fd, struct hf_driver_request *request)
{
    socket_fd = fd;
    current = request;
}

int hf_renewal_fd(void)
{
    return socket_fd;
}

bool hf_renewal_is_due(void)
{
    return socket_fd >= 0 && hf_file_wait(socket_fd, POLLIN, 0) > 0;
}

bool hf_renewal_take(void)
{
    bool taken = false;
    while (socket_fd >= 0 &&
           recv(socket_fd, current, sizeof(*current), MSG_DONTWAIT) == (ssize_t)sizeof(*current))
        taken = true;
    if (taken)
        hf_pages_trim(current, sizeof(*current));
    return taken;
}
