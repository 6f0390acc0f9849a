#include "driver/network/netlink.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <netinet/in.h>

#include "base/strbuf.h"

/* Big enough for the longest dump message the kernel makes. */
#define ROOM 32768
#define LIST_TRIES 2000 /* each that fails needs a change: more than there can be instances */

static int ask(struct mnl_socket *socket, struct nlmsghdr *request, mnl_cb_t callback, void *user)
{
    char room[ROOM];
    request->nlmsg_seq = 1;
    if (mnl_socket_sendto(socket, request, request->nlmsg_len) < 0)
        return -errno;
    for (;;) {
        ssize_t n = mnl_socket_recvfrom(socket, room, sizeof(room));
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        int r = mnl_cb_run(room, (size_t)n, 1, mnl_socket_get_portid(socket), callback, user);
        if (r == MNL_CB_ERROR)
            return -errno;
        if (r == MNL_CB_STOP)
            return 0;
    }
}

int hf_netlink_ask(int bus, struct nlmsghdr *request, mnl_cb_t callback, void *user)
{
    struct mnl_socket *socket = mnl_socket_open2(bus, SOCK_CLOEXEC);
    if (!socket)
        return -errno;
    int r = mnl_socket_bind(socket, 0, MNL_SOCKET_AUTOPID) < 0
                ? -errno
                : ask(socket, request, callback, user);
    (void)mnl_socket_close(socket);
    return r;
}

static int keep(const struct nlmsghdr *message, void *list)
{
    hf_strbuf_add_bytes(list, message, NLMSG_ALIGN(message->nlmsg_len));
    return MNL_CB_OK;
}

/* libmnl reports NLM_F_DUMP_INTR as EINTR. */
int hf_netlink_list(struct nlmsghdr *request, mnl_cb_t callback, void *user)
{
    struct hf_strbuf HF_STRBUF_CLEANUP list;
    hf_strbuf_init(&list);
    int r = -EINTR;
    for (int tries = 0; r == -EINTR && tries < LIST_TRIES; tries++) {
        hf_strbuf_clear(&list);
        r = hf_netlink_ask(NETLINK_ROUTE, request, keep, &list);
    }
    if (r < 0)
        return r;
    if (!hf_strbuf_ok(&list))
        return -ENOMEM;
    return list.length && mnl_cb_run(list.data, list.length, 0, 0, callback, user) == MNL_CB_ERROR
               ? -errno
               : 0;
}

/* The newer request (SOCK_DIAG_BY_FAMILY) has the kernel walk its table once for each family. */
int hf_netlink_connections(uint32_t states, uint16_t port, uint8_t attributes, mnl_cb_t callback,
                           void *user)
{
    char room[256];
    struct nlmsghdr *request = mnl_nlmsg_put_header(room);
    request->nlmsg_type = TCPDIAG_GETSOCK;
    request->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
    struct inet_diag_req *wanted = mnl_nlmsg_put_extra_header(request, sizeof(*wanted));
    *wanted = (struct inet_diag_req){
        .idiag_ext = attributes, .id.idiag_sport = htons(port), .idiag_states = states};
    return hf_netlink_ask(NETLINK_SOCK_DIAG, request, callback, user);
}
