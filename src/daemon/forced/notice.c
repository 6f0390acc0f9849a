#include "daemon/forced/notice.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#define AT_ONCE 16u /* datagrams; the daemon has more to do */

union place {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

/* address NULL: every one of this node. 0: it is of another family. */
static socklen_t place_of(int family, const char *address, union place *ret)
{
    *ret = (union place){.six = {.sin6_family = AF_INET6, .sin6_port = htons(HF_NOTICE_PORT)}};
    if (family == AF_INET6)
        return !address || inet_pton(family, address, &ret->six.sin6_addr) == 1 ? sizeof(ret->six)
                                                                                : 0;
    ret->four = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(HF_NOTICE_PORT)};
    return !address || inet_pton(family, address, &ret->four.sin_addr) == 1 ? sizeof(ret->four) : 0;
}

int hf_notice_open(int family, bool listens)
{
    union place place;
    const int on = 1;
    int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    if (family == AF_INET6)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
    socklen_t length = place_of(family, NULL, &place);
    if (!listens || bind(fd, &place.any, length) == 0)
        return fd;
    int rc = -errno;
    (void)close(fd);
    return rc;
}

static void send_note(int fd, const struct hf_forced_note *note, const union place *to,
                      socklen_t length)
{
    uint8_t bytes[HF_FORCED_BYTES];
    hf_forced_encode(note, bytes);
    (void)sendto(fd, bytes, sizeof(bytes), MSG_DONTWAIT, &to->any, length);
}

void hf_notice_ask(int fd, int family, const char *address)
{
    union place place;
    socklen_t length = place_of(family, address, &place);
    if (length)
        send_note(fd, &(struct hf_forced_note){0}, &place, length);
}

bool hf_notice_take(int fd, const struct hf_forced_note *own, const char *key_path,
                    struct hf_forced_note *ret)
{
    for (unsigned taken = 0; taken < AT_ONCE; taken++) {
        uint8_t bytes[HF_FORCED_BYTES + 1];
        union place from;
        socklen_t length = sizeof(from);
        ssize_t got = recvfrom(fd, bytes, sizeof(bytes), MSG_DONTWAIT, &from.any, &length);
        if (got < 0)
            return false;
        if (!hf_forced_decode(bytes, (size_t)got, ret))
            continue;
        if (ret->stage == HF_FORCE_NONE && own->stage == HF_FORCE_DONE)
            send_note(fd, own, &from, length);
        if (ret->stage == HF_FORCE_DONE && hf_forced_is_proved(ret, key_path))
            return true;
    }
    return false;
}
