/*
 * test_driver_dead_end.c - what corosync sends while its interface is down, or has lost its
 * address.
 */
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include "driver/network/dead_end.h"
#include "test_driver_network.h"

#define COROSYNC 5405
#define ANOTHER 6000
#define DEADLINE_MS 5000

struct family {
    const char *own, *other;
    const char *take, *give; /* the address off its interface, and on it */
};

static const struct family families[] = {
    {"192.0.2.1", "192.0.2.2", "addr del 192.0.2.1/24 dev vnode",
     "addr replace 192.0.2.1/24 dev vnode"},
    {"2001:db8::1", "2001:db8::2", "addr del 2001:db8::1/64 dev vnode",
     "addr replace 2001:db8::1/64 dev vnode nodad"},
};

static socklen_t at(const char *text, uint16_t port, struct sockaddr_storage *ret)
{
    struct hf_address address;
    assert_int_equal(hf_address_parse(text, &address), 0);
    memset(ret, 0, sizeof(*ret));
    ret->ss_family = (sa_family_t)address.family;
    struct sockaddr_in *four = (struct sockaddr_in *)ret;
    struct sockaddr_in6 *six = (struct sockaddr_in6 *)ret;
    four->sin_port = htons(port); /* at the same place in both */
    if (address.family == AF_INET)
        memcpy(&four->sin_addr, address.bytes, 4);
    else
        memcpy(&six->sin6_addr, address.bytes, 16);
    return address.family == AF_INET ? sizeof(*four) : sizeof(*six);
}

static int open_at(const char *text, uint16_t port)
{
    struct sockaddr_storage own;
    socklen_t length = at(text, port, &own);
    int fd = socket(own.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&own, length), 0);
    return fd;
}

/* 0 or the errno of sending to the other node. */
static int send_from(int fd, const struct family *family)
{
    struct sockaddr_storage other;
    socklen_t length = at(family->other, COROSYNC, &other);
    return sendto(fd, "x", 1, 0, (struct sockaddr *)&other, length) == 1 ? 0 : errno;
}

static void check(const struct family *family)
{
    struct hf_address own;
    ip(family->give); /* an interface that goes down loses those of IPv6 */
    int corosync = open_at(family->own, COROSYNC), another = open_at(family->own, ANOTHER);
    assert_int_equal(hf_address_parse(family->own, &own), 0);
    ip("link set vnode down");
    assert_int_equal(send_from(corosync, family), ENETUNREACH);

    assert_int_equal(hf_dead_end_make(&own), 0);
    assert_int_equal(hf_dead_end_make(&own), 0);
    assert_int_equal(send_from(corosync, family), 0);
    assert_int_equal(send_from(another, family), ENETUNREACH);
    ip("link set vnode up");
    ip(family->give);
    ip(family->take);
    assert_int_equal(send_from(corosync, family), 0);

    hf_dead_end_remove(&own);
    hf_dead_end_remove(&own);
    assert_int_not_equal(send_from(corosync, family), 0);
    (void)close(corosync);
    (void)close(another);
}

static void test_sending_does_not_fail(void **state)
{
    (void)state;
    for (size_t f = 0; f < sizeof(families) / sizeof(families[0]); f++)
        check(&families[f]);
}

/* It is the last resort: what can arrive does. */
static void test_packets_arrive(void **state)
{
    struct hf_address own;
    char got;
    (void)state;
    for (size_t f = 0; f < sizeof(families) / sizeof(families[0]); f++) {
        assert_int_equal(hf_address_parse(families[f].own, &own), 0);
        assert_int_equal(hf_dead_end_make(&own), 0);
        enter(peer_fd);
        int peer = open_at(families[f].other, COROSYNC);
        enter(node_fd);
        int corosync = open_at(families[f].own, COROSYNC);
        assert_int_equal(send_from(corosync, &families[f]), 0);
        struct pollfd wait = {.fd = peer, .events = POLLIN};
        assert_int_equal(poll(&wait, 1, DEADLINE_MS), 1);
        assert_int_equal(recv(peer, &got, 1, 0), 1);
        (void)close(corosync);
        (void)close(peer);
        hf_dead_end_remove(&own);
    }
}

int main(void)
{
    if (geteuid() != 0)
        return 77;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_packets_arrive),
        cmocka_unit_test(test_sending_does_not_fail),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
