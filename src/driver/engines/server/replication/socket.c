/* socket.c - TCP connections through sock_diag(7). A failed request finds nothing. */
#include "driver/engines/server/replication/socket.h"

#include <arpa/inet.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ESTABLISHED 1U
#define SYN_SENT 2U
#define FIN_WAIT1 4U
#define CLOSED_MAX 64U

static struct tcp_info read_info(const char *message, size_t size)
{
    struct rtattr attribute;
    struct tcp_info info = {0};
    for (size_t at = NLMSG_SPACE(sizeof(struct inet_diag_msg)); at + sizeof(attribute) <= size;
         at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, message + at, sizeof(attribute));
        if (attribute.rta_len < sizeof(attribute) || at + attribute.rta_len > size)
            break;
        size_t length = attribute.rta_len - sizeof(attribute);
        if (attribute.rta_type == INET_DIAG_INFO)
            memcpy(&info, message + at + sizeof(attribute),
                   length < sizeof(info) ? length : sizeof(info));
    }
    return info;
}

/* An IPv6 socket shows an IPv4 peer as ::ffff:a.b.c.d. */
static bool has_peer(const struct inet_diag_msg *one, const char *peer)
{
    uint32_t address[4] = {0, 0, htonl(0xffff), 0};
    if (!peer[0])
        return memcmp(one->id.idiag_dst, one->id.idiag_src, sizeof(address)) != 0;
    bool v4 = inet_pton(AF_INET, peer, &address[3]) == 1;
    if (one->idiag_family == AF_INET)
        return v4 && one->id.idiag_dst[0] == address[3];
    return (v4 || inet_pton(AF_INET6, peer, address) == 1) &&
           memcmp(one->id.idiag_dst, address, sizeof(address)) == 0;
}

struct search {
    uint8_t state;
    const char *peer;  /* NULL = any */
    const uid_t *user; /* the same */
    struct hf_socket best;
};

static void take_best(const char *bytes, size_t size, struct search *search)
{
    struct hf_socket *best = &search->best;
    struct {
        struct nlmsghdr header;
        struct inet_diag_msg body;
    } one;
    for (size_t at = 0; at + sizeof(one) <= size; at += NLMSG_ALIGN(one.header.nlmsg_len)) {
        memcpy(&one, bytes + at, sizeof(one));
        if (one.header.nlmsg_type != SOCK_DIAG_BY_FAMILY || one.header.nlmsg_len < sizeof(one) ||
            one.header.nlmsg_len > size - at)
            return;
        struct tcp_info info = read_info(bytes + at, one.header.nlmsg_len);
        uint32_t silent_ms = info.tcpi_last_ack_recv < info.tcpi_last_data_recv
                                 ? info.tcpi_last_ack_recv
                                 : info.tcpi_last_data_recv;
        if (info.tcpi_state == search->state &&
            (!search->peer || has_peer(&one.body, search->peer)) &&
            (!search->user || *search->user == one.body.idiag_uid) &&
            (!best->family || silent_ms < best->silent_ms))
            *best = (struct hf_socket){one.body.idiag_family, one.body.id, silent_ms,
                                       info.tcpi_bytes_acked, info.tcpi_retransmits > 0};
    }
}

static void ask(uint16_t type, uint8_t family, struct inet_diag_sockid id, uint16_t flags,
                struct search *search)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {
        {.nlmsg_len = sizeof(request), .nlmsg_type = type, .nlmsg_flags = NLM_F_REQUEST | flags},
        {.sdiag_family = family,
         .sdiag_protocol = IPPROTO_TCP,
         .idiag_ext = 1U << (INET_DIAG_INFO - 1),
         .idiag_states = 1U << search->state,
         .id = id}};
    char bytes[8192];
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (fd < 0)
        return;
    ssize_t n = send(fd, &request, sizeof(request), 0);
    while (n > 0 && (n = recv(fd, bytes, sizeof(bytes), 0)) > 0)
        take_best(bytes, (size_t)n, search);
    (void)close(fd);
}

static struct hf_socket find(struct search *search, uint16_t port, uint16_t peer_port)
{
    struct inet_diag_sockid id = {.idiag_sport = htons(port), .idiag_dport = htons(peer_port)};
    ask(SOCK_DIAG_BY_FAMILY, AF_INET, id, NLM_F_DUMP, search);
    if (!search->best.family || !peer_port)
        ask(SOCK_DIAG_BY_FAMILY, AF_INET6, id, NLM_F_DUMP, search);
    return search->best;
}

struct hf_socket hf_socket_find(uint16_t port, const char *peer, uint16_t peer_port)
{
    return find(&(struct search){.state = ESTABLISHED, .peer = peer}, port, peer_port);
}

bool hf_socket_refresh(struct hf_socket *known)
{
    struct search search = {.state = ESTABLISHED};
    if (known->family)
        ask(SOCK_DIAG_BY_FAMILY, known->family, known->id, 0, &search);
    *known = search.best;
    return known->family != 0;
}

void hf_socket_abort_connect(uid_t user, const char *peer, uint16_t peer_port)
{
    struct search search = {.state = SYN_SENT, .peer = peer, .user = &user};
    if (peer[0] && peer_port && find(&search, 0, peer_port).family)
        ask(SOCK_DESTROY, search.best.family, search.best.id, 0, &search);
}

void hf_socket_abort_closed(const char *peer, uint16_t peer_port)
{
    uint16_t previous = 0;
    for (unsigned n = 0; peer[0] && peer_port && n < CLOSED_MAX; n++) {
        struct search search = {.state = FIN_WAIT1, .peer = peer};
        if (!find(&search, 0, peer_port).family || search.best.id.idiag_sport == previous)
            return;
        previous = search.best.id.idiag_sport;
        ask(SOCK_DESTROY, search.best.family, search.best.id, 0, &search);
    }
}

bool hf_socket_has_delivered(int fd)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 && !info.tcpi_unacked &&
           !info.tcpi_notsent_bytes && info.tcpi_segs_in;
}
