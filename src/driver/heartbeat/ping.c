#include "driver/heartbeat/ping.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "driver/process/process.h"

#define FLAGS (SOCK_CLOEXEC | SOCK_NONBLOCK)

static bool has_family(const struct hf_ping *ping, int family)
{
    for (unsigned t = 0; t < ping->count; t++) {
        if (ping->targets[t].family == family)
            return true;
    }
    return false;
}

/* Only answers to echo questions are handed up. */
static int open4(void)
{
    const struct icmp_filter filter = {.data = ~(1u << ICMP_ECHOREPLY)};
    int fd = socket(AF_INET, SOCK_RAW | FLAGS, IPPROTO_ICMP);
    if (fd >= 0)
        (void)setsockopt(fd, SOL_RAW, ICMP_FILTER, &filter, sizeof(filter));
    return fd < 0 ? -errno : fd;
}

static int open6(void)
{
    struct icmp6_filter filter;
    int fd = socket(AF_INET6, SOCK_RAW | FLAGS, IPPROTO_ICMPV6);
    ICMP6_FILTER_SETBLOCKALL(&filter);
    ICMP6_FILTER_SETPASS(ICMP6_ECHO_REPLY, &filter);
    if (fd >= 0)
        (void)setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &filter, sizeof(filter));
    return fd < 0 ? -errno : fd;
}

/* A raw socket gets the answers to everybody's questions; those of many watches would crowd out
 * its own. What it gets of IPv4 begins with the header of the packet. */
static void keep_own(int fd, bool header, uint16_t id)
{
    struct sock_filter code[] = {
        BPF_STMT((uint16_t)(header ? BPF_LDX | BPF_B | BPF_MSH : BPF_LDX | BPF_IMM), 0),
        BPF_STMT(BPF_LD | BPF_H | BPF_IND, 4),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohs(id), 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog program = {sizeof(code) / sizeof(code[0]), code};
    if (fd >= 0)
        (void)setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

int hf_ping_open(struct hf_ping *ping)
{
    static atomic_uint opened;
    ping->fd4 = ping->fd6 = -1;
    ping->id = (uint16_t)((unsigned)getpid() + 251u * opened++);
    if (has_family(ping, AF_INET))
        ping->fd4 = open4();
    if (has_family(ping, AF_INET6))
        ping->fd6 = open6();
    keep_own(ping->fd4, true, ping->id);
    keep_own(ping->fd6, false, ping->id);
    if (ping->fd4 < -1)
        return ping->fd4;
    return ping->fd6 < -1 ? ping->fd6 : 0;
}

void hf_ping_close(struct hf_ping *ping)
{
    if (ping->fd4 >= 0)
        (void)close(ping->fd4);
    if (ping->fd6 >= 0)
        (void)close(ping->fd6);
    ping->fd4 = ping->fd6 = -1;
}

static uint16_t checksum(const void *data, size_t length)
{
    const uint8_t *bytes = data;
    uint32_t sum = 0;
    for (size_t i = 0; i + 1 < length; i += 2)
        sum += (uint32_t)bytes[i] | (uint32_t)bytes[i + 1] << 8;
    while (sum >> 16)
        sum = (sum & 0xffff) + (sum >> 16);
    return (uint16_t)~sum;
}

static void ask4(const struct hf_ping *ping, const struct hf_address *target)
{
    struct icmphdr question = {.type = ICMP_ECHO};
    struct sockaddr_in to = {.sin_family = AF_INET};
    question.un.echo.id = ping->id;
    question.un.echo.sequence = ping->sequence;
    question.checksum = checksum(&question, sizeof(question));
    memcpy(&to.sin_addr, target->bytes, sizeof(to.sin_addr));
    (void)sendto(ping->fd4, &question, sizeof(question), 0, (const struct sockaddr *)&to,
                 sizeof(to));
}

static void ask6(const struct hf_ping *ping, const struct hf_address *target)
{
    struct icmp6_hdr question = {.icmp6_type = ICMP6_ECHO_REQUEST}; /* the kernel sums it up */
    struct sockaddr_in6 to = {.sin6_family = AF_INET6};
    question.icmp6_id = ping->id;
    question.icmp6_seq = ping->sequence;
    memcpy(&to.sin6_addr, target->bytes, sizeof(to.sin6_addr));
    (void)sendto(ping->fd6, &question, sizeof(question), 0, (const struct sockaddr *)&to,
                 sizeof(to));
}

void hf_ping_ask(struct hf_ping *ping, unsigned count)
{
    HF_ASSERT(count <= ping->count && ping->count <= HF_PING_TARGETS_MAX);
    ping->sequence++;
    for (unsigned t = 0; t < count; t++) {
        if (ping->targets[t].family == AF_INET)
            ask4(ping, &ping->targets[t]);
        else
            ask6(ping, &ping->targets[t]);
    }
}

static int target_at(const struct hf_ping *ping, int family, const void *bytes)
{
    for (unsigned t = 0; t < ping->count; t++) {
        const struct hf_address *target = &ping->targets[t];
        if (target->family == family && memcmp(target->bytes, bytes, target->length) == 0)
            return (int)t;
    }
    return -1;
}

/* Raw sockets of IPv4 hand up the header of the packet, too. */
static int read4(const struct hf_ping *ping)
{
    uint8_t packet[128];
    struct icmphdr answer;
    struct sockaddr_in from = {0};
    socklen_t length = sizeof(from);
    ssize_t n = recvfrom(ping->fd4, packet, sizeof(packet), 0, (struct sockaddr *)&from, &length);
    size_t header = (packet[0] & 0x0fu) * 4u;
    if (n <= 0 || (size_t)n < header + sizeof(answer))
        return -1;
    memcpy(&answer, packet + header, sizeof(answer));
    bool ours = answer.type == ICMP_ECHOREPLY && answer.un.echo.id == ping->id;
    return ours ? target_at(ping, AF_INET, &from.sin_addr) : -1;
}

static int read6(const struct hf_ping *ping)
{
    struct icmp6_hdr answer;
    struct sockaddr_in6 from = {0};
    socklen_t length = sizeof(from);
    ssize_t n = recvfrom(ping->fd6, &answer, sizeof(answer), 0, (struct sockaddr *)&from, &length);
    bool ours = n == (ssize_t)sizeof(answer) && answer.icmp6_type == ICMP6_ECHO_REPLY &&
                answer.icmp6_id == ping->id;
    return ours ? target_at(ping, AF_INET6, &from.sin6_addr) : -1;
}

int hf_ping_hear(struct hf_ping *ping, uint64_t until_ms)
{
    struct pollfd wait[2] = {{.fd = ping->fd4, .events = POLLIN},
                             {.fd = ping->fd6, .events = POLLIN}};
    for (;;) {
        int n = poll(wait, 2, hf_left_ms(until_ms));
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return -1;
        int from = wait[0].revents ? read4(ping) : -1;
        if (from < 0 && wait[1].revents)
            from = read6(ping);
        if (from >= 0)
            return from;
    }
}
