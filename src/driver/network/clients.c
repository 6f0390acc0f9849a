#include "driver/network/clients.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "driver/network/netlink.h"

/* An instance's name begins with a letter: its own folder beside this one is another. */
#define FOLDER "/run/holdfast/.clients"
#define ESTABLISHED (1u << 1)

/* An address of the kernel's answer; an IPv4 connection of a socket for both has it mapped. */
static bool take_address(const struct inet_diag_msg *message, const __be32 *from, int family,
                         uint8_t ret[16])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    const uint8_t *bytes = (const uint8_t *)from;
    bool is_mapped =
        message->idiag_family == AF_INET6 && memcmp(bytes, mapped, sizeof(mapped)) == 0;
    int found = message->idiag_family == AF_INET || is_mapped ? AF_INET : AF_INET6;
    memset(ret, 0, 16);
    memcpy(ret, is_mapped ? bytes + sizeof(mapped) : bytes, found == AF_INET ? 4 : 16);
    return found == family;
}

static void offer(const struct inet_diag_msg *message, const struct hf_clients_wanted *wanted)
{
    struct hf_clients *clients = wanted->clients;
    uint8_t own[16];
    if (ntohs(message->id.idiag_sport) != wanted->port || clients->count == HF_CLIENTS_MAX ||
        !take_address(message, message->id.idiag_src, wanted->address.family, own) ||
        memcmp(own, wanted->address.bytes, wanted->address.length) != 0)
        return;
    struct hf_client *client = &clients->list[clients->count++];
    (void)take_address(message, message->id.idiag_dst, wanted->address.family, client->bytes);
    client->port = ntohs(message->id.idiag_dport);
}

static int take_connection(const struct nlmsghdr *header, void *user)
{
    if (mnl_nlmsg_get_payload_len(header) < sizeof(struct inet_diag_msg))
        return MNL_CB_OK;
    for (const struct hf_clients_wanted *wanted = user; wanted; wanted = wanted->next)
        offer(mnl_nlmsg_get_payload(header), wanted);
    return MNL_CB_OK;
}

static int by_place(const void *a, const void *b)
{
    const struct hf_client *x = a, *y = b;
    int order = memcmp(x->bytes, y->bytes, sizeof(x->bytes));
    return order ? order : (int)x->port - (int)y->port;
}

int hf_clients_look_all(struct hf_clients_wanted *list)
{
    uint16_t port = list->port; /* of all; 0 = they differ */
    for (const struct hf_clients_wanted *wanted = list; wanted; wanted = wanted->next) {
        memset(wanted->clients, 0, offsetof(struct hf_clients, list));
        wanted->clients->family = (uint8_t)wanted->address.family;
        wanted->clients->port = wanted->port;
        port = wanted->port == port ? port : 0;
    }
    int r = hf_netlink_connections(ESTABLISHED, port, 0, take_connection, list);
    for (const struct hf_clients_wanted *wanted = list; wanted; wanted = wanted->next)
        qsort(wanted->clients->list, wanted->clients->count, sizeof(struct hf_client), by_place);
    return r;
}

int hf_clients_look(const char *address, uint16_t port, struct hf_clients *ret)
{
    struct hf_clients_wanted wanted = {.port = port, .clients = ret};
    memset(ret, 0, sizeof(*ret));
    int r = hf_address_parse(address, &wanted.address);
    return r < 0 ? r : hf_clients_look_all(&wanted);
}

bool hf_clients_add(struct hf_clients *clients, const struct hf_client *client)
{
    unsigned at = 0;
    while (at < clients->count && by_place(&clients->list[at], client) < 0)
        at++;
    if (at < clients->count && by_place(&clients->list[at], client) == 0)
        return true;
    if (clients->count == HF_CLIENTS_MAX)
        return false;
    memmove(&clients->list[at + 1], &clients->list[at], (clients->count++ - at) * sizeof(*client));
    clients->list[at] = *client;
    return true;
}

size_t hf_clients_bytes(const struct hf_clients *clients)
{
    return offsetof(struct hf_clients, list) + clients->count * sizeof(clients->list[0]);
}

bool hf_clients_same(const struct hf_clients *a, const struct hf_clients *b)
{
    return a->elsewhere == b->elsewhere && a->family == b->family && a->port == b->port &&
           a->count == b->count && memcmp(a->list, b->list, a->count * sizeof(a->list[0])) == 0;
}

const char *hf_clients_name(const char *instance, unsigned index, char ret[HF_CLIENTS_NAME_MAX])
{
    (void)snprintf(ret, HF_CLIENTS_NAME_MAX, "%s@%u", instance, index);
    return index ? ret : instance;
}

static int path_of(const char *instance, char *ret, size_t size)
{
    int length = snprintf(ret, size, "%s/%s", FOLDER, instance);
    bool fits = length > 0 && (size_t)length < size && instance[0] && !strchr(instance, '/');
    return fits ? 0 : -ENAMETOOLONG;
}

int hf_clients_save(const char *instance, const struct hf_clients *clients)
{
    char path[HF_DRIVER_PATH_MAX];
    int r = path_of(instance, path, sizeof(path));
    if (r < 0)
        return r;
    (void)mkdir(FOLDER, 0700);
    const struct hf_durable_file file = {
        .data = clients, .length = hf_clients_bytes(clients), .sync = HF_FSYNC_NONE};
    return hf_durable_file_write_at(AT_FDCWD, path, &file);
}

int hf_clients_load(const char *instance, struct hf_clients *ret)
{
    char path[HF_DRIVER_PATH_MAX];
    int r = path_of(instance, path, sizeof(path));
    int fd = r < 0 ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return r < 0 ? r : -errno;
    memset(ret, 0, sizeof(*ret));
    ssize_t n = read(fd, ret, sizeof(*ret));
    (void)close(fd);
    bool whole = n >= (ssize_t)offsetof(struct hf_clients, list) && ret->count <= HF_CLIENTS_MAX &&
                 n == (ssize_t)hf_clients_bytes(ret);
    return whole ? 0 : -EBADMSG;
}
