/*
 * relay.c - forwards a clone's connections, with one process for each.
 *
 * The relay only copies bytes, so TLS and the login remain between the two servers. If either side
 * fails, the relay closes the other, and the clone plugin connects again.
 */
#include "driver/engines/mysql/relay.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "driver/engines/server/server.h"

#define BLOCK_BYTES 65536
#define BACKLOG 128
#define CONNECT_S 10

struct target {
    struct sockaddr_storage address;
    socklen_t length;
};

static bool pass(int from, int to)
{
    char block[BLOCK_BYTES];
    ssize_t length = read(from, block, sizeof(block));
    return length > 0 && send(to, block, (size_t)length, MSG_NOSIGNAL) == length;
}

static bool limit_wait(int fd, time_t limit_s)
{
    const struct timeval limit = {.tv_sec = limit_s};
    return setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0;
}

static int forward(void *user, int client)
{
    const struct target *target = user;
    const int on = 1;
    int server = socket(target->address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct pollfd ends[] = {{.fd = client, .events = POLLIN}, {.fd = server, .events = POLLIN}};
    bool open = server >= 0 && limit_wait(server, CONNECT_S) &&
                connect(server, (const struct sockaddr *)&target->address, target->length) == 0 &&
                limit_wait(server, 0);
    for (size_t n = 0; open && n < 2; n++)
        (void)setsockopt(ends[n].fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    while (open && poll(ends, 2, -1) > 0)
        open = (!ends[0].revents || pass(client, server)) &&
               (!ends[1].revents || pass(server, client));
    if (server >= 0)
        (void)close(server);
    return 0;
}

static int serve(void *target, int listener)
{
    (void)signal(SIGCHLD, SIG_IGN);
    for (;;) {
        struct hf_child child;
        int client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (client < 0 && errno != ECONNABORTED)
            return 1;
        if (client < 0)
            continue;
        (void)hf_child_spawn(
            &(struct hf_child_spec){
                .run = forward, .user = target, .fd = client, .flags = HF_CHILD_TIED},
            &child);
        (void)close(client);
    }
}

int hf_mysql_relay(const char *address, uint16_t port, struct hf_child *ret)
{
    struct target target;
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof(own);
    target.length = hf_server_socket_address(address, port, &target.address);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (listener < 0)
        return -errno;
    const struct hf_child_spec spec = {.run = serve,
                                       .user = &target,
                                       .name = "hf:clone-relay",
                                       .fd = listener,
                                       .flags = HF_CHILD_TIED};
    bool listens = bind(listener, (struct sockaddr *)&own, length) == 0 &&
                   listen(listener, BACKLOG) == 0 &&
                   getsockname(listener, (struct sockaddr *)&own, &length) == 0;
    int r = listens ? hf_child_spawn(&spec, ret) : -errno;
    (void)close(listener);
    return r < 0 ? r : ntohs(own.sin_port);
}
