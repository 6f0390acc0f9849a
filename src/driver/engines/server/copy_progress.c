/* copy_progress.c - measures how replicas advance, and how much they delay commits. */
#include "driver/engines/server/copy_progress.h"

#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SLOW_MS 5000U
#define POLL_MAX_MS 500U
#define ESTABLISHED (1U << 1)

void hf_copy_progress_note(struct hf_copy_progress *p, uint64_t target, uint64_t reached,
                           uint64_t activity, uint64_t now_ms)
{
    bool level = reached >= target, arrived = level || reached >= p->due;
    if (arrived || activity != p->activity)
        p->moved_ms = now_ms;
    if (arrived) {
        p->measured = level || p->polled_ms;
        p->took_ms = level ? 0 : p->polled_ms - p->due_ms;
        p->due = target;
        p->due_ms = now_ms;
    }
    p->lag_ms = now_ms - p->due_ms > p->took_ms ? now_ms - p->due_ms : p->took_ms;
    p->activity = activity;
    p->polled_ms = now_ms;
}

bool hf_copy_slowness_note(struct hf_copy_slowness *s, bool delays, uint64_t now_ms)
{
    uint64_t passed_ms = now_ms - s->polled_ms < POLL_MAX_MS ? now_ms - s->polled_ms : POLL_MAX_MS;
    s->polled_ms = now_ms;
    if (delays)
        s->excess_ms = s->excess_ms + passed_ms < SLOW_MS ? s->excess_ms + passed_ms : SLOW_MS;
    else
        s->excess_ms -= passed_ms < s->excess_ms ? passed_ms : s->excess_ms;
    s->slow = s->excess_ms == SLOW_MS || (s->slow && s->excess_ms);
    return s->slow;
}

static uint64_t bytes_acked(const char *message, size_t size)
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
    return info.tcpi_bytes_acked;
}

static uint64_t delivered_in(uint8_t family, uint16_t port, uint16_t peer_port)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {{.nlmsg_len = sizeof(request),
                  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                  .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 {.sdiag_family = family,
                  .sdiag_protocol = IPPROTO_TCP,
                  .idiag_ext = 1U << (INET_DIAG_INFO - 1),
                  .idiag_states = ESTABLISHED,
                  .id = {.idiag_sport = htons(port), .idiag_dport = htons(peer_port)}}};
    union {
        struct nlmsghdr header;
        char bytes[4096];
    } answer = {0};
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (fd < 0)
        return 0;
    ssize_t n =
        send(fd, &request, sizeof(request), 0) > 0 ? recv(fd, &answer, sizeof(answer), 0) : 0;
    (void)close(fd);
    bool found = n > 0 && answer.header.nlmsg_type == SOCK_DIAG_BY_FAMILY &&
                 answer.header.nlmsg_len <= (size_t)n;
    return found ? bytes_acked(answer.bytes, answer.header.nlmsg_len) : 0;
}

uint64_t hf_copy_delivered_bytes(uint16_t port, uint16_t peer_port)
{
    uint64_t bytes = delivered_in(AF_INET, port, peer_port);
    return bytes ? bytes : delivered_in(AF_INET6, port, peer_port);
}
