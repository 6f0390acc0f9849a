/*
 * test_driver_address.c - the virtual address between two network namespaces, a node and a peer
 * that are joined by a veth pair. Both namespaces end with the process.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netinet/ip6.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>

#include "base/clock.h"
#include "driver/driver.h"
#include "driver/network/address.h"
#include "driver/network/claimants.h"
#include "driver/process/process.h"
#include "test_driver_network.h"

#define DEADLINE_MS 5000

static struct hf_driver_request request_for(const char *address, uint8_t prefix)
{
    struct hf_driver_request request = {.id = 7, .op = HF_OP_ADDRESS_UP, .prefix = prefix};
    (void)snprintf(request.address, sizeof(request.address), "%s", address);
    return request;
}

static struct hf_driver_reply up(const char *address, uint8_t prefix)
{
    struct hf_driver_request request = request_for(address, prefix);
    struct hf_driver_reply reply;
    hf_address_up(&request, &reply);
    assert_int_equal(reply.id, 7);
    assert_false(reply.more);
    return reply;
}

static struct hf_driver_reply down(const char *address)
{
    struct hf_driver_request request = request_for(address, 24);
    struct hf_driver_reply reply;
    hf_address_down(&request, &reply);
    return reply;
}

static bool is_up(const char *address)
{
    bool found = false;
    assert_int_equal(hf_address_is_up(address, &found), 0);
    return found;
}

/* A socket of the peer that hears every packet of that protocol on its interface. */
static int listen_at_peer(uint16_t protocol)
{
    enter(peer_fd);
    struct sockaddr_ll here = {.sll_family = AF_PACKET, .sll_protocol = htons(protocol)};
    here.sll_ifindex = (int)if_nametoindex("vpeer");
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, htons(protocol));
    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&here, sizeof(here)), 0);
    enter(node_fd);
    return fd;
}

static struct mnl_socket *watch_neighbours(void)
{
    enter(peer_fd);
    struct mnl_socket *socket = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);
    assert_non_null(socket);
    assert_int_equal(mnl_socket_bind(socket, RTMGRP_NEIGH, MNL_SOCKET_AUTOPID), 0);
    enter(node_fd);
    return socket;
}

static ssize_t receive(int fd, void *room, size_t size, uint64_t until_ms)
{
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    if (poll(&wait, 1, hf_left_ms(until_ms)) != 1)
        fail_msg("nothing came in time");
    return recv(fd, room, size, 0);
}

struct neighbour {
    const struct hf_address *address;
    bool changed;
};

static int check_neighbour(const struct nlmsghdr *message, void *user)
{
    static const uint8_t node[6] = {2, 0, 0, 0, 0, 1};
    struct neighbour *neighbour = user;
    struct nlattr *attribute;
    bool same = false;
    bool ours = false;
    if (message->nlmsg_type != RTM_NEWNEIGH)
        return MNL_CB_OK;
    for (attribute = mnl_nlmsg_get_payload_offset(message, sizeof(struct ndmsg)); mnl_attr_ok(
             attribute, (int)((char *)mnl_nlmsg_get_payload_tail(message) - (char *)attribute));
         attribute = mnl_attr_next(attribute)) {
        const void *value = mnl_attr_get_payload(attribute);
        if (mnl_attr_get_type(attribute) == NDA_DST)
            same = mnl_attr_get_payload_len(attribute) == neighbour->address->length &&
                   memcmp(value, neighbour->address->bytes, neighbour->address->length) == 0;
        if (mnl_attr_get_type(attribute) == NDA_LLADDR)
            ours = memcmp(value, node, sizeof(node)) == 0;
    }
    neighbour->changed = neighbour->changed || (same && ours);
    return MNL_CB_OK;
}

/* Waits until the peer's neighbour table has the node's hardware address for it. */
static void expect_neighbour(struct mnl_socket *socket, const char *text)
{
    struct hf_address address;
    struct neighbour neighbour = {.address = &address};
    char room[8192];
    uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;
    assert_int_equal(hf_address_parse(text, &address), 0);
    while (!neighbour.changed) {
        ssize_t n = receive(mnl_socket_get_fd(socket), room, sizeof(room), until_ms);
        assert_true(n > 0);
        (void)mnl_cb_run(room, (size_t)n, 0, 0, check_neighbour, &neighbour);
    }
    (void)mnl_socket_close(socket);
}

static void expect_arp(int fd, uint16_t form)
{
    struct ether_arp packet;
    struct in_addr address;
    uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;
    assert_int_equal(inet_pton(AF_INET, "192.0.2.10", &address), 1);
    for (;;) {
        ssize_t n = receive(fd, &packet, sizeof(packet), until_ms);
        if (n == sizeof(packet) && memcmp(packet.arp_spa, &address, 4) == 0)
            break;
    }
    assert_int_equal(ntohs(packet.arp_op), form);
    assert_memory_equal(packet.arp_tpa, &address, 4);
    assert_memory_equal(packet.arp_sha, "\2\0\0\0\0\1", 6);
}

static void expect_advertisement(int fd)
{
    struct {
        struct ip6_hdr ip;
        struct nd_neighbor_advert advert;
        uint8_t option[8];
    } packet;
    struct in6_addr address;
    uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;
    assert_int_equal(inet_pton(AF_INET6, "2001:db8::10", &address), 1);
    for (;;) {
        ssize_t n = receive(fd, &packet, sizeof(packet), until_ms);
        if (n == sizeof(packet) && packet.ip.ip6_nxt == IPPROTO_ICMPV6 &&
            packet.advert.nd_na_type == ND_NEIGHBOR_ADVERT &&
            memcmp(&packet.advert.nd_na_target, &address, 16) == 0)
            break;
    }
    assert_int_equal(packet.ip.ip6_hlim, 255);
    assert_int_equal(packet.advert.nd_na_flags_reserved, ND_NA_FLAG_OVERRIDE);
    assert_memory_equal(packet.option, "\2\1\2\0\0\0\0\1", 8);
}

static void test_ipv4_is_added_and_announced(void **state)
{
    (void)state;
    int fd = listen_at_peer(ETH_P_ARP);
    struct mnl_socket *neighbours = watch_neighbours();
    struct hf_driver_reply reply = up("192.0.2.10", 24);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_string_equal(reply.text, "address announced on vnode");
    assert_true(is_up("192.0.2.10"));
    expect_arp(fd, ARPOP_REQUEST);
    expect_arp(fd, ARPOP_REPLY);
    expect_neighbour(neighbours, "192.0.2.10");
    (void)close(fd);
}

static void test_ipv6_is_added_and_announced(void **state)
{
    (void)state;
    int fd = listen_at_peer(ETH_P_IPV6);
    struct mnl_socket *neighbours = watch_neighbours();
    assert_int_equal(up("2001:db8::10", 64).status, HF_DRV_OK);
    assert_true(is_up("2001:db8::10"));
    expect_advertisement(fd);
    expect_neighbour(neighbours, "2001:db8::10");
    assert_int_equal(down("2001:db8::10").status, HF_DRV_OK);
    assert_false(is_up("2001:db8::10"));
    (void)close(fd);
}

static void test_again_is_fine(void **state)
{
    (void)state;
    assert_int_equal(up("192.0.2.10", 24).status, HF_DRV_OK);
    assert_int_equal(up("192.0.2.10", 24).status, HF_DRV_OK);
    assert_int_equal(down("192.0.2.10").status, HF_DRV_OK);
    assert_false(is_up("192.0.2.10"));
    assert_int_equal(down("192.0.2.10").status, HF_DRV_OK);
}

static void test_prefix_of_the_interface(void **state)
{
    (void)state;
    assert_int_equal(up("192.0.2.10", 0).status, HF_DRV_OK);
    assert_true(is_up("192.0.2.10"));
    assert_int_equal(up("198.51.100.10", 0).status, HF_DRV_NO_INTERFACE);
}

static void test_announce_repeats(void **state)
{
    (void)state;
    struct hf_driver_request request = request_for("192.0.2.10", 24);
    struct hf_driver_reply reply;
    hf_address_announce(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_NO_INTERFACE);
    assert_int_equal(up("192.0.2.10", 24).status, HF_DRV_OK);
    int fd = listen_at_peer(ETH_P_ARP);
    hf_address_announce(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    expect_arp(fd, ARPOP_REQUEST);
    expect_arp(fd, ARPOP_REPLY);
    (void)close(fd);
}

static void test_no_interface_names_the_network(void **state)
{
    (void)state;
    struct hf_driver_reply reply = up("198.51.100.10", 24);
    assert_int_equal(reply.status, HF_DRV_NO_INTERFACE);
    assert_string_equal(reply.text,
                        "no interface of this node has an address in the network 198.51.100.0/24");
}

static void test_no_carrier(void **state)
{
    (void)state;
    enter(peer_fd);
    ip("link set vpeer down");
    enter(node_fd);
    struct hf_driver_reply reply = up("192.0.2.10", 24);
    assert_int_equal(reply.status, HF_DRV_NO_INTERFACE);
    assert_string_equal(reply.text, "interface vnode of the network 192.0.2.0/24 has no carrier");
    assert_false(is_up("192.0.2.10"));
}

static void test_down_keeps_the_nodes_own_address(void **state)
{
    (void)state;
    assert_int_equal(up("192.0.2.10", 24).status, HF_DRV_OK);
    ip("addr del 192.0.2.1/24 dev vnode");
    ip("addr replace 192.0.2.10/24 dev vnode");
    ip("addr add 192.0.2.1/24 dev vnode");
    assert_int_equal(down("192.0.2.10").status, HF_DRV_OK);
    assert_true(is_up("192.0.2.1"));
    assert_false(is_up("192.0.2.10"));
}

static void test_loopback_needs_no_announcement(void **state)
{
    (void)state;
    assert_string_equal(up("127.0.0.9", 8).text, "address announcements are not supported on lo");
    assert_int_equal(down("127.0.0.9").status, HF_DRV_OK);
}

static int told_fd;

static int tell(void *user, const struct hf_driver_reply *reply)
{
    (void)user;
    uint8_t status = (uint8_t)reply->status;
    return write(told_fd, &status, 1) == 1 ? 0 : -EPIPE;
}

static pid_t watch_two_neighbours(int *ret_fd)
{
    struct hf_driver_request request = {.address = "192.0.2.1", .interval_ms = 50, .peer_count = 2};
    int ends[2];
    (void)snprintf(request.peers[0], sizeof(request.peers[0]), "192.0.2.2");
    (void)snprintf(request.peers[1], sizeof(request.peers[1]), "192.0.2.3");
    assert_int_equal(pipe(ends), 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        told_fd = ends[1];
        hf_neighbours_watch(&request, tell, NULL);
        _exit(0);
    }
    assert_true(pid > 0);
    (void)close(ends[1]);
    *ret_fd = ends[0];
    return pid;
}

static void expect_status(int fd, enum hf_driver_status status)
{
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    uint8_t told;
    assert_int_equal(poll(&wait, 1, DEADLINE_MS), 1);
    assert_int_equal(read(fd, &told, 1), 1);
    assert_int_equal(told, status);
}

/* So many ARP packets, of whichever kind. */
static unsigned count_arp(int fd, unsigned wanted, int wait_ms)
{
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    struct ether_arp packet;
    unsigned n = 0;
    while (n < wanted && poll(&wait, 1, wait_ms) == 1 && recv(fd, &packet, sizeof(packet), 0) > 0)
        n++;
    return n;
}

/* Both answer each question, one answer is enough: the others must not count for later looks. */
static void test_neighbours_that_fall_silent(void **state)
{
    (void)state;
    int said;
    enter(peer_fd);
    ip("addr add 192.0.2.3/24 dev vpeer");
    enter(node_fd);
    int fd = listen_at_peer(ETH_P_ARP);
    pid_t pid = watch_two_neighbours(&said);
    expect_status(said, HF_DRV_OK);
    assert_int_equal(count_arp(fd, 60, DEADLINE_MS), 60); /* a question a look */
    enter(peer_fd);
    ip("addr flush dev vpeer scope global");
    (void)count_arp(fd, 1000, 0);
    enter(node_fd);
    expect_status(said, HF_DRV_NO_ANSWER);
    assert_in_range(count_arp(fd, 1000, 0), 4, 20);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    (void)close(said);
    (void)close(fd);
}

/* Whether ten questions in a row are for that address. */
static bool asks_only(int fd, uint8_t last_byte)
{
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    struct ether_arp packet;
    unsigned in_a_row = 0;
    for (unsigned n = 0; n < 400 && in_a_row < 10; n++) {
        assert_int_equal(poll(&wait, 1, DEADLINE_MS), 1);
        assert_int_equal(recv(fd, &packet, sizeof(packet), 0), sizeof(packet));
        in_a_row = packet.arp_tpa[3] == last_byte ? in_a_row + 1 : 0;
    }
    return in_a_row == 10;
}

/* Who answers is asked again, and nobody else; when it is gone another one will do. */
static void test_one_neighbour_is_enough(void **state)
{
    (void)state;
    int said, fd = listen_at_peer(ETH_P_ARP);
    pid_t pid = watch_two_neighbours(&said);
    expect_status(said, HF_DRV_OK);
    assert_true(asks_only(fd, 2));
    enter(peer_fd);
    ip("addr add 192.0.2.3/32 dev vpeer");
    ip("route add 192.0.2.1/32 dev vpeer src 192.0.2.3");
    ip("addr del 192.0.2.2/24 dev vpeer");
    enter(node_fd);
    assert_true(asks_only(fd, 3));
    assert_int_equal(poll(&(struct pollfd){.fd = said, .events = POLLIN}, 1, 0), 0);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    (void)close(said);
    (void)close(fd);
}

/* Who else has it is told, also where this node has it: its own answers do not count. */
static void test_holders_of_an_address(void **state)
{
    static const char *const wanted[] = {"192.0.2.10", "2001:db8::10", "192.0.2.11", "2001:db8::11",
                                         "198.51.100.1"};
    struct hf_claimants list[5] = {0};
    (void)state;
    for (unsigned k = 0; k < 5; k++)
        assert_int_equal(hf_address_parse(wanted[k], &list[k].address), 0);
    enter(peer_fd);
    ip("addr add 192.0.2.10/24 dev vpeer");
    ip("addr add 2001:db8::10/64 dev vpeer nodad");
    enter(node_fd);
    for (unsigned round = 0; round < 2; round++) {
        hf_claimants_find(list, 5);
        for (unsigned k = 0; k < 5; k++) {
            assert_int_equal(list[k].asked, k < 4);
            assert_int_equal(list[k].count, k < 2);
        }
        assert_memory_equal(list[0].hardware[0], "\2\0\0\0\0\2", 6);
        assert_memory_equal(list[1].hardware[0], "\2\0\0\0\0\2", 6);
        for (unsigned k = 0; k < 4 && round == 0; k++)
            assert_int_equal(up(wanted[k], k % 2 ? 64 : 24).status, HF_DRV_OK);
    }
}

static void test_no_address(void **state)
{
    (void)state;
    assert_int_equal(up("192.0.2.300", 24).status, HF_DRV_FAILED);
    assert_int_equal(up("", 24).status, HF_DRV_FAILED);
    assert_int_equal(down("").status, HF_DRV_OK); /* of an instance that has none */
}

static void test_same_network(void **state)
{
    struct hf_address a;
    struct hf_address b;
    (void)state;
    assert_int_equal(hf_address_parse("10.1.2.3", &a), 0);
    assert_int_equal(hf_address_parse("10.1.3.3", &b), 0);
    assert_true(hf_address_same_network(&a, &b, 0));
    assert_true(hf_address_same_network(&a, &b, 23));
    assert_false(hf_address_same_network(&a, &b, 24));
    assert_false(hf_address_same_network(&a, &b, 33));
    assert_int_equal(hf_address_parse("::1", &b), 0);
    assert_false(hf_address_same_network(&a, &b, 0));
}

static struct hf_address_row crowd_row(unsigned n)
{
    return (struct hf_address_row){.address = {.family = AF_INET,
                                               .length = 4,
                                               .bytes = {198, 18, (uint8_t)(n >> 8), (uint8_t)n}},
                                   .index = if_nametoindex("lo"),
                                   .prefix = 32};
}

static void count_crowd(void *count, const struct hf_address_row *row)
{
    *(unsigned *)count += row->address.bytes[0] == 198;
}

/* Many instances start side by side, and the list is longer than one message of the kernel's. */
static void test_list_while_others_come(void **state)
{
    enum { BEFORE = 500, ALL = 1500 };
    int status = 0;
    (void)state;
    for (unsigned n = 0; n < BEFORE; n++) {
        const struct hf_address_row row = crowd_row(n);
        assert_int_equal(hf_address_add(&row), 0);
    }
    pid_t other = fork();
    assert_true(other >= 0);
    for (unsigned n = BEFORE; other == 0; n++) {
        const struct hf_address_row row = crowd_row(n);
        if (n == ALL || hf_address_add(&row) < 0)
            _exit(n != ALL);
    }
    unsigned last = BEFORE;
    for (bool ended = false; !ended;) {
        unsigned count = 0;
        ended = waitpid(other, &status, WNOHANG) == other;
        assert_int_equal(hf_address_list(AF_INET, count_crowd, &count), 0);
        assert_in_range(count, BEFORE, ALL);
        last = count;
    }
    assert_int_equal(status, 0);
    assert_int_equal(last, ALL);
}

#define LAB(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_same_network),
        LAB(test_ipv4_is_added_and_announced),
        LAB(test_ipv6_is_added_and_announced),
        LAB(test_again_is_fine),
        LAB(test_prefix_of_the_interface),
        LAB(test_announce_repeats),
        LAB(test_no_interface_names_the_network),
        LAB(test_no_carrier),
        LAB(test_down_keeps_the_nodes_own_address),
        LAB(test_loopback_needs_no_announcement),
        LAB(test_neighbours_that_fall_silent),
        LAB(test_one_neighbour_is_enough),
        LAB(test_no_address),
        LAB(test_list_while_others_come),
        LAB(test_holders_of_an_address),
    };
    if (geteuid() != 0) {
        (void)fprintf(stderr, "network namespaces need root: skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
