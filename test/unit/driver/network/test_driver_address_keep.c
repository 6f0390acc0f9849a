/*
 * test_driver_address_keep.c - an instance's address that somebody took away from a node, between
 * two network namespaces: it is put back, and only where and while it may be.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "driver/driver.h"
#include "driver/network/address.h"
#include "driver/network/guard.h"
#include "driver/network/news.h"
#include "test_driver_network.h"

#define DEADLINE_MS 5000
#define SLOT 3u

static const char *const v4 = "192.0.2.10", *const v6 = "2001:db8::10";

static struct hf_driver_request request_for(const char *address)
{
    struct hf_driver_request request = {.slot = SLOT, .prefix = strchr(address, ':') ? 64 : 24};
    (void)snprintf(request.address, sizeof(request.address), "%s", address);
    return request;
}

static struct hf_driver_reply keep(const char *address)
{
    struct hf_driver_request request = request_for(address);
    struct hf_driver_reply reply = {0};
    hf_address_keep(&request, &reply);
    return reply;
}

static struct hf_driver_reply keep_and_tell(const char *address)
{
    struct hf_driver_request request = request_for(address);
    struct hf_driver_reply reply = {0};
    request.again = true;
    hf_address_keep(&request, &reply);
    return reply;
}

static void take_away(const char *address)
{
    struct hf_driver_request request = request_for(address);
    struct hf_driver_reply reply;
    hf_address_down(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
}

static bool is_up(const char *address)
{
    bool found = false;
    assert_int_equal(hf_address_is_up(address, &found), 0);
    return found;
}

/* As when an instance starts here: its address is up, and may be. */
static int start(void **state)
{
    if (setup(state) < 0 || hf_guard_open() < 0)
        return -1;
    hf_guard_allow(SLOT, false);
    hf_guard_allow(SLOT, true);
    for (unsigned k = 0; k < 2; k++) {
        struct hf_driver_request request = request_for(k ? v6 : v4);
        struct hf_driver_reply reply;
        hf_address_up(&request, &reply);
        assert_int_equal(reply.status, HF_DRV_OK);
        assert_int_equal(keep(request.address).status, HF_DRV_OK);
    }
    return 0;
}

/* ARP of the address that the peer hears from now on. */
static int listen_at_peer(void)
{
    enter(peer_fd);
    struct sockaddr_ll here = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ARP)};
    here.sll_ifindex = (int)if_nametoindex("vpeer");
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, htons(ETH_P_ARP));
    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&here, sizeof(here)), 0);
    enter(node_fd);
    return fd;
}

/* Whether it was announced; with that hardware address. All it sent is there already. */
static bool heard(int fd, const char *hardware)
{
    static const uint8_t wanted[] = {192, 0, 2, 10};
    struct ether_arp packet;
    bool found = false;
    while (recv(fd, &packet, sizeof(packet), MSG_DONTWAIT) == sizeof(packet))
        found |= memcmp(packet.arp_spa, wanted, 4) == 0 && memcmp(packet.arp_tpa, wanted, 4) == 0 &&
                 memcmp(packet.arp_sha, hardware, 6) == 0;
    (void)close(fd);
    return found;
}

static void expect_put_back(const char *address)
{
    assert_false(is_up(address));
    struct hf_driver_reply reply = keep(address);
    assert_string_equal(reply.text, "address announced on vnode");
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_true(reply.address_keep.put_back);
    assert_true(is_up(address));
}

static void test_what_is_there_is_left_alone(void **state)
{
    (void)state;
    int fd = listen_at_peer();
    struct hf_driver_reply reply = keep(v4);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_false(reply.address_keep.put_back);
    assert_string_equal(reply.text, "");
    assert_false(heard(fd, "\2\0\0\0\0\1"));
}

/* The kernel says a little later that it carries. */
static void wait_link(const char *name)
{
    struct hf_address_link link;
    uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;
    do {
        assert_true(hf_monotonic_ms() < until_ms);
        assert_int_equal(hf_address_link(if_nametoindex(name), &link), 0);
    } while (!hf_address_link_carries(&link) && poll(NULL, 0, 1) == 0);
}

/* A switch may not have passed on the first announcement. */
static void test_neighbours_are_told_again(void **state)
{
    (void)state;
    int fd = listen_at_peer();
    struct hf_driver_reply reply = keep_and_tell(v4);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_string_equal(reply.text, "");
    assert_true(heard(fd, "\2\0\0\0\0\1"));
    enter(peer_fd);
    ip("addr add 192.0.2.10/24 dev vpeer");
    enter(node_fd);
    fd = listen_at_peer();
    assert_int_equal(keep_and_tell(v4).status, HF_DRV_ADDRESS_USED);
    assert_false(heard(fd, "\2\0\0\0\0\1"));
}

/* Nothing was seen yet when its link went down. */
static void test_a_link_that_was_down_at_the_first_look(void **state)
{
    (void)state;
    hf_guard_allow(SLOT, false);
    hf_guard_allow(SLOT, true);
    ip("link set vnode down");
    assert_int_equal(keep(v4).status, HF_DRV_NO_INTERFACE);
    ip("link set vnode up");
    wait_link("vnode");
    assert_string_equal(keep(v4).text, "address announced on vnode");
}

static void test_a_deleted_address_comes_back(void **state)
{
    (void)state;
    ip("addr del 192.0.2.10/24 dev vnode");
    int fd = listen_at_peer();
    expect_put_back(v4);
    assert_true(heard(fd, "\2\0\0\0\0\1"));
    ip("addr del 2001:db8::10/64 dev vnode");
    expect_put_back(v6);
}

/* Without the node's own address nobody knows where it belongs. */
static void test_a_flushed_interface(void **state)
{
    (void)state;
    ip("addr flush dev vnode");
    struct hf_driver_reply reply = keep(v4);
    assert_int_equal(reply.status, HF_DRV_NO_INTERFACE);
    assert_string_equal(reply.text,
                        "no interface of this node has an address in the network 192.0.2.0/24");
    ip("addr add 192.0.2.1/24 dev vnode");
    expect_put_back(v4);
}

/* To the peer as well. */
static void add_interface(void)
{
    char line[128];
    ip("link add vother type veth peer name vfar");
    (void)snprintf(line, sizeof(line), "link set vfar netns /proc/%d/fd/%d", getpid(), peer_fd);
    ip(line);
    ip("link set vother up");
    enter(peer_fd);
    ip("link set vfar up");
    enter(node_fd);
    wait_link("vother");
}

static void test_an_interface_made_anew(void **state)
{
    (void)state;
    ip("link del vnode");
    assert_int_equal(keep(v4).status, HF_DRV_NO_INTERFACE);
    add_interface();
    ip("addr add 192.0.2.1/24 dev vother");
    assert_true(keep(v4).address_keep.put_back);
    assert_true(is_up(v4));
}

/* The kernel takes the IPv6 addresses of an interface that goes down. */
static void test_a_link_that_was_down(void **state)
{
    (void)state;
    ip("link set vnode down");
    ip("link set vnode up");
    wait_link("vnode");
    assert_false(is_up(v6));
    assert_int_equal(keep(v6).status, HF_DRV_NO_INTERFACE);
    ip("addr add 2001:db8::1/64 dev vnode nodad");
    expect_put_back(v6);
}

static void test_another_prefix_is_fine(void **state)
{
    (void)state;
    ip("addr del 192.0.2.10/24 dev vnode");
    ip("addr add 192.0.2.10/32 dev vnode");
    struct hf_driver_reply reply = keep(v4);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_false(reply.address_keep.put_back);
}

/* The address stays on an interface that is down, and no packet reaches it there. */
static void test_the_node_goes_to_another_interface(void **state)
{
    (void)state;
    ip("link set vnode down");
    assert_int_equal(keep(v4).status, HF_DRV_NO_INTERFACE);
    add_interface();
    ip("addr add 192.0.2.3/24 dev vother");
    struct hf_driver_reply reply = keep(v4);
    assert_true(reply.address_keep.put_back);
    assert_string_equal(reply.text, "address announced on vother");
    assert_string_equal(keep(v4).text, "");
}

static void test_neighbours_are_told_of_a_changed_interface(void **state)
{
    (void)state;
    ip("link set vnode address 02:00:00:00:00:07");
    int fd = listen_at_peer();
    struct hf_driver_reply reply = keep(v4);
    assert_string_equal(reply.text, "address announced on vnode");
    assert_false(reply.address_keep.put_back);
    assert_true(heard(fd, "\2\0\0\0\0\7"));
    ip("link set vnode down");
    assert_int_equal(keep(v4).status, HF_DRV_NO_INTERFACE);
    ip("link set vnode up");
    wait_link("vnode");
    assert_string_equal(keep(v4).text, "address announced on vnode");
    assert_string_equal(keep(v4).text, "");
}

/* It stands here still, and was taken over while the link was down. */
static void test_taken_over_while_the_link_was_down(void **state)
{
    (void)state;
    ip("link set vnode down");
    assert_int_equal(keep(v4).status, HF_DRV_NO_INTERFACE);
    enter(peer_fd);
    ip("addr add 192.0.2.10/24 dev vpeer");
    enter(node_fd);
    ip("link set vnode up");
    wait_link("vnode");
    int fd = listen_at_peer();
    assert_int_equal(keep(v4).status, HF_DRV_ADDRESS_USED);
    assert_int_equal(keep(v4).status, HF_DRV_ADDRESS_USED);
    assert_false(heard(fd, "\2\0\0\0\0\1"));
}

static void test_somebody_else_has_it_by_now(void **state)
{
    static const char *const all[][2] = {
        {"192.0.2.10", "addr add 192.0.2.10/24 dev vpeer"},
        {"2001:db8::10", "addr add 2001:db8::10/64 dev vpeer nodad"}};
    (void)state;
    ip("addr del 192.0.2.10/24 dev vnode");
    ip("addr del 2001:db8::10/64 dev vnode");
    int fd = listen_at_peer();
    for (unsigned k = 0; k < 2; k++) {
        enter(peer_fd);
        ip(all[k][1]);
        enter(node_fd);
        struct hf_driver_reply reply = keep(all[k][0]);
        assert_int_equal(reply.status, HF_DRV_ADDRESS_USED);
        assert_string_equal(reply.text, "another host on vnode is using the address");
        assert_false(is_up(all[k][0]));
    }
    assert_false(heard(fd, "\2\0\0\0\0\1"));
    enter(peer_fd);
    ip("addr del 192.0.2.10/24 dev vpeer");
    enter(node_fd);
    expect_put_back(v4);
}

/* A switch that answers for others out of its memory gives the hardware address of this node. */
static void test_an_answer_in_our_own_name(void **state)
{
    (void)state;
    ip("addr del 192.0.2.10/24 dev vnode");
    enter(peer_fd);
    ip("link set vpeer address 02:00:00:00:00:01");
    ip("addr add 192.0.2.10/24 dev vpeer");
    enter(node_fd);
    expect_put_back(v4);
}

static void test_what_is_stopped_is_not_put_back(void **state)
{
    (void)state;
    hf_guard_allow(SLOT, false);
    take_away(v4);
    int fd = listen_at_peer();
    assert_int_equal(keep(v4).status, HF_DRV_FAILED);
    assert_false(is_up(v4));
    assert_false(heard(fd, "\2\0\0\0\0\1"));
}

/* Workers are asked to put it back all the time, while it is taken away: whoever has begun ends
 * first, who comes later is turned away. */
static void test_a_race_with_the_stop(void **state)
{
    int ends[2];
    (void)state;
    assert_int_equal(pipe(ends), 0);
    for (unsigned round = 0; round < 20; round++) {
        char began;
        hf_guard_allow(SLOT, true);
        take_away(v4);
        pid_t pid = fork();
        if (pid == 0) {
            for (unsigned k = 0; k < 2; k++) {
                (void)keep(v4);
                if (write(ends[1], "", 1) != 1)
                    _exit(1);
            }
            _exit(0);
        }
        assert_true(pid > 0);
        if (round % 2) /* it has put it back once */
            assert_int_equal(read(ends[0], &began, 1), 1);
        hf_guard_allow(SLOT, false);
        take_away(v4);
        int status;
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_int_equal(status, 0);
        assert_false(is_up(v4));
        for (unsigned k = round % 2; k < 2; k++)
            assert_int_equal(read(ends[0], &began, 1), 1);
    }
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static void test_a_stop_waits_for_who_has_begun(void **state)
{
    int ends[2], status;
    char began;
    (void)state;
    take_away(v4);
    assert_int_equal(pipe(ends), 0);
    pid_t pid = fork();
    if (pid == 0) {
        if (!hf_guard_enter(SLOT) || write(ends[1], "", 1) != 1)
            _exit(1);
        ip("addr add 192.0.2.10/24 dev vnode");
        hf_guard_leave(SLOT);
        _exit(0);
    }
    assert_int_equal(read(ends[0], &began, 1), 1);
    hf_guard_allow(SLOT, false);
    take_away(v4);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_false(is_up(v4));
    (void)close(ends[0]);
    (void)close(ends[1]);
}

/* One that died while it held the guard keeps nobody waiting. */
static void test_a_dead_worker_holds_nothing(void **state)
{
    int status;
    (void)state;
    pid_t pid = fork();
    if (pid == 0) {
        (void)hf_guard_enter(SLOT);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    take_away(v4);
    expect_put_back(v4);
}

/* What the kernel told, and is waited for. */
struct told {
    uv_loop_t loop;
    struct hf_address_news *news;
    unsigned gone, came, link, lost;
};

static void take_news(void *user, unsigned what, const struct hf_address_row *row)
{
    struct told *told = user;
    struct hf_address own;
    assert_int_equal(hf_address_parse(v4, &own), 0);
    told->gone += what == RTM_DELADDR && hf_address_same_network(&row->address, &own, 32);
    told->came += what == RTM_NEWADDR;
    told->link += what == RTM_NEWLINK && row->index == if_nametoindex("vnode");
    told->lost += what == 0;
}

static void begin_news(struct told *told)
{
    assert_int_equal(uv_loop_init(&told->loop), 0);
    assert_int_equal(hf_address_news_new(&told->loop, take_news, told, &told->news), 0);
}

static void too_late(uv_timer_t *timer)
{
    (void)timer;
    fail_msg("the kernel told nothing");
}

static void wait_news(struct told *told, const unsigned *count)
{
    unsigned before = *count;
    uv_timer_t deadline;
    assert_int_equal(uv_timer_init(&told->loop, &deadline), 0);
    assert_int_equal(uv_timer_start(&deadline, too_late, DEADLINE_MS, 0), 0);
    while (*count == before)
        (void)uv_run(&told->loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&deadline, NULL);
    (void)uv_run(&told->loop, UV_RUN_NOWAIT);
}

static void end_news(struct told *told)
{
    hf_address_news_free(told->news);
    (void)uv_run(&told->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&told->loop), 0);
}

static void test_the_kernel_tells(void **state)
{
    struct told told = {0};
    (void)state;
    begin_news(&told);
    ip("addr del 192.0.2.10/24 dev vnode");
    wait_news(&told, &told.gone);
    ip("addr add 192.0.2.77/24 dev vnode");
    wait_news(&told, &told.came);
    ip("link set vnode address 02:00:00:00:00:07");
    wait_news(&told, &told.link);
    end_news(&told);
}

/* The socket of the news holds next to nothing. */
static void shrink(uv_handle_t *handle, void *user)
{
    int fd, room = 1;
    (void)user;
    assert_int_equal(uv_fileno(handle, &fd), 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &room, sizeof(room)), 0);
}

/* What the socket could not hold is told as "all may have changed", and what comes after it is told
 * as ever. */
static void test_more_than_the_kernel_can_tell(void **state)
{
    struct told told = {0};
    struct hf_address_row row = {.index = if_nametoindex("lo"), .prefix = 32};
    (void)state;
    assert_int_equal(hf_address_parse("198.51.100.0", &row.address), 0);
    for (row.address.bytes[3] = 1; row.address.bytes[3] < 100; row.address.bytes[3]++)
        assert_int_equal(hf_address_add(&row), 0);
    begin_news(&told);
    uv_walk(&told.loop, shrink, NULL);
    for (row.address.bytes[3] = 1; row.address.bytes[3] < 100; row.address.bytes[3]++)
        assert_int_equal(hf_address_delete(&row), 0);
    wait_news(&told, &told.lost);
    ip("addr del 192.0.2.10/24 dev vnode");
    wait_news(&told, &told.gone);
    end_news(&told);
}

#define LAB(test) cmocka_unit_test_setup_teardown(test, start, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB(test_what_is_there_is_left_alone),
        LAB(test_neighbours_are_told_again),
        LAB(test_a_link_that_was_down_at_the_first_look),
        LAB(test_a_deleted_address_comes_back),
        LAB(test_a_flushed_interface),
        LAB(test_an_interface_made_anew),
        LAB(test_a_link_that_was_down),
        LAB(test_another_prefix_is_fine),
        LAB(test_the_node_goes_to_another_interface),
        LAB(test_neighbours_are_told_of_a_changed_interface),
        LAB(test_taken_over_while_the_link_was_down),
        LAB(test_somebody_else_has_it_by_now),
        LAB(test_an_answer_in_our_own_name),
        LAB(test_what_is_stopped_is_not_put_back),
        LAB(test_a_race_with_the_stop),
        LAB(test_a_stop_waits_for_who_has_begun),
        LAB(test_a_dead_worker_holds_nothing),
        LAB(test_the_kernel_tells),
        LAB(test_more_than_the_kernel_can_tell),
    };
    if (geteuid() != 0) {
        (void)fprintf(stderr, "network namespaces need root: skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
