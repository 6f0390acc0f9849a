/*
 * port.c - why a server could not listen: somebody else has its port.
 *
 * The kernel is asked in the server's own way, by a socket that is closed at once. Who has it
 * stands in /proc: the number of the listening socket, and the process that has that open.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "driver/disk/filesystem_holders.h"
#include "driver/engines/server/server.h"

#define LISTENS 0x0a

socklen_t hf_server_socket_address(const char *text, uint16_t port, struct sockaddr_storage *ret)
{
    struct sockaddr_in *four = (struct sockaddr_in *)ret;
    struct sockaddr_in6 *six = (struct sockaddr_in6 *)ret;
    memset(ret, 0, sizeof(*ret));
    if (inet_pton(AF_INET, text, &four->sin_addr) == 1) {
        four->sin_family = AF_INET;
        four->sin_port = htons(port);
        return sizeof(*four);
    }
    six->sin6_family = AF_INET6;
    six->sin6_port = htons(port);
    return inet_pton(AF_INET6, text, &six->sin6_addr) == 1 ? sizeof(*six) : 0;
}

/* As the server does: the address may not be up yet, and old connections may linger. */
bool hf_server_is_bound(const char *text, uint16_t port)
{
    struct sockaddr_storage address;
    socklen_t length = hf_server_socket_address(text, port, &address);
    int on = 1, fd = length ? socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0) : -1;
    bool taken = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
                 setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on)) == 0 &&
                 bind(fd, (struct sockaddr *)&address, length) < 0 && errno == EADDRINUSE;
    if (fd >= 0)
        (void)close(fd);
    return taken;
}

/* The sockets that listen on the port, on any address. */
static size_t find_sockets(const char *table, uint16_t port, unsigned long *ret, size_t max)
{
    char line[512];
    size_t count = 0;
    FILE *file = fopen(table, "re");
    while (file && count < max && fgets(line, sizeof(line), file)) {
        unsigned local = 0, state = 0;
        unsigned long socket = 0;
        if (sscanf(line, " %*d: %*[0-9A-F]:%x %*[0-9A-F]:%*x %x %*s %*s %*s %*u %*u %lu", &local,
                   &state, &socket) == 3 &&
            local == port && state == LISTENS)
            ret[count++] = socket;
    }
    if (file)
        (void)fclose(file);
    return count;
}

static bool has_open(const char *pid, const unsigned long *sockets, size_t count)
{
    char path[320], target[64], wanted[64];
    const struct dirent *entry;
    bool found = false;
    (void)snprintf(path, sizeof(path), "/proc/%.20s/fd", pid);
    DIR *dir = opendir(path);
    while (dir && !found && (entry = readdir(dir)) != NULL) {
        ssize_t length = readlinkat(dirfd(dir), entry->d_name, target, sizeof(target) - 1);
        target[length > 0 ? length : 0] = '\0';
        for (size_t s = 0; s < count && !found; s++) {
            (void)snprintf(wanted, sizeof(wanted), "socket:[%lu]", sockets[s]);
            found = strcmp(target, wanted) == 0;
        }
    }
    if (dir)
        (void)closedir(dir);
    return found;
}

/* Children have what their parent opened: the oldest one is who listens. */
static pid_t find_process(const unsigned long *sockets, size_t count)
{
    DIR *dir = opendir("/proc");
    const struct dirent *entry;
    pid_t first = 0;
    while (dir && (entry = readdir(dir)) != NULL) {
        pid_t pid =
            isdigit((unsigned char)entry->d_name[0]) ? (pid_t)strtol(entry->d_name, NULL, 10) : 0;
        if (pid > 0 && (!first || pid < first) && has_open(entry->d_name, sockets, count))
            first = pid;
    }
    if (dir)
        (void)closedir(dir);
    return first;
}

bool hf_server_port_taken(const struct hf_driver_request *request, char *ret, size_t size)
{
    unsigned long sockets[16];
    char who[64] = "another program";
    uint16_t port = (uint16_t)request->engine.port;
    const char *address = request->addresses.node;
    for (unsigned k = 0; port && address && !hf_server_is_bound(address, port); k++)
        address = hf_driver_address(request, k);
    if (!port || !address)
        return false;
    size_t count = find_sockets("/proc/net/tcp", port, sockets, 8);
    count += find_sockets("/proc/net/tcp6", port, sockets + count, 8);
    pid_t pid = find_process(sockets, count);
    if (pid) {
        char name[32];
        hf_holder_name(pid, name, sizeof(name));
        (void)snprintf(who, sizeof(who), "%s (%d)", name, (int)pid);
    }
    (void)snprintf(ret, size,
                   "port %u on %s is already in use on this node by %s; stop that process or use a "
                   "different port",
                   port, address, who);
    return true;
}
