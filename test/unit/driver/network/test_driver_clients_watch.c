/* What the lists of clients cost, and how soon a new one is on them. The connections are real; the
 * clock is the test's, and goes on only while the watch sleeps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <libmnl/libmnl.h>

#include "base/file.h"
#include "driver/network/arrivals.h"

#define PORT 5432
#define STEP_MS 50u

static struct world {
    uint64_t now_ms; /* since the watch began */
    void (*script)(void);
    unsigned wake_ups, walks;
    int family, server;
    unsigned awaited_count;        /* clients that are on no list yet, */
    uint64_t since_ms, longest_ms; /* since when, and the longest that this ever took */
    bool dumb;                     /* the kernel answers no question about one connection */
} world;

/* These three are in place of the libraries'. */
int clock_gettime(clockid_t clock, struct timespec *ret)
{
    (void)clock;
    *ret = (struct timespec){(time_t)(1000 + world.now_ms / 1000),
                             (long)(world.now_ms % 1000) * 1000000};
    return 0;
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *until, struct timespec *left)
{
    (void)clock, (void)flags, (void)left;
    uint64_t until_ms =
        (uint64_t)(until->tv_sec - 1000) * 1000 + (uint64_t)until->tv_nsec / 1000000;
    for (; world.now_ms < until_ms; world.now_ms += STEP_MS)
        world.script();
    world.wake_ups++;
    return 0;
}

ssize_t mnl_socket_sendto(const struct mnl_socket *socket, const void *message, size_t length)
{
    const struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
    bool walks = ((const struct nlmsghdr *)message)->nlmsg_flags & NLM_F_DUMP;
    world.walks += walks;
    if (!walks && world.dumb)
        return -1;
    return sendto(mnl_socket_get_fd(socket), message, length, 0, (const struct sockaddr *)&kernel,
                  sizeof(kernel));
}

static struct sockaddr_in6 address_of(int family, uint16_t port)
{
    struct sockaddr_in four = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {0}};
    struct sockaddr_in6 address = {AF_INET6, htons(port), 0, IN6ADDR_LOOPBACK_INIT, 0};
    if (family == AF_INET)
        memcpy(&address, &four, sizeof(four));
    return address;
}

/* For both families, as a server that listens on `*` does. */
static int serve(uint16_t port)
{
    struct sockaddr_in6 any = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    int fd = socket(AF_INET6, SOCK_STREAM, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&any, sizeof(any)), 0);
    assert_int_equal(listen(fd, 1000), 0);
    return fd;
}

/* It stays. */
static void come(void)
{
    struct sockaddr_in6 address = address_of(world.family, PORT);
    int fd = socket(world.family, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_true(accept(world.server, NULL, NULL) >= 0);
    world.since_ms = world.awaited_count ? world.since_ms : world.now_ms;
    world.awaited_count++;
}

/* Each list is what a walk would find, in its order. */
static int told(void *user, const struct hf_driver_reply *reply)
{
    static struct hf_clients listed, real;
    unsigned walks = world.walks;
    assert_int_equal(reply->status, HF_DRV_OK);
    assert_int_equal(hf_clients_load("msgbox", &listed), 0);
    assert_int_equal(hf_clients_look(user, PORT, &real), 0);
    assert_true(hf_clients_same(&listed, &real));
    world.walks = walks;
    if (world.awaited_count && world.now_ms - world.since_ms > world.longest_ms)
        world.longest_ms = world.now_ms - world.since_ms;
    world.awaited_count = 0;
    return 0;
}

static bool is_tapped(void)
{
    char text[4096];
    assert_true(hf_file_text("/proc/net/packet", text, sizeof(text)) > 0);
    return strchr(text, '\n')[1];
}

static bool at(uint64_t ms)
{
    return world.now_ms == ms;
}

static void count_anew(void)
{
    world.longest_ms = world.wake_ups = world.walks = 0;
}

static void expect_all_listed_within(uint64_t ms)
{
    assert_int_equal(world.awaited_count, 0);
    assert_in_range(world.longest_ms, 1, ms);
}

/* A watch has no end: it has a process, and a network, of its own. */
static void play(int family, void (*script)(void))
{
    int status;
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        struct hf_driver_request request = {.instance = "msgbox", .engine.port = PORT};
        struct ifreq up = {.ifr_name = "lo", .ifr_flags = IFF_UP};
        (void)setenv("CMOCKA_TEST_ABORT", "1", 1);
        (void)alarm(120);
        assert_int_equal(unshare(CLONE_NEWNET), 0);
        assert_int_equal(ioctl(socket(AF_INET, SOCK_DGRAM, 0), SIOCSIFFLAGS, &up), 0);
        world = (struct world){.script = script, .family = family, .server = serve(PORT)};
        (void)strcpy(request.address, family == AF_INET ? "127.0.0.1" : "::1");
        hf_clients_watch(&request, told, request.address);
        _exit(1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void calm(void)
{
    if (at(1000) || at(30000) || at(31000))
        come();
    if (at(10000))
        assert_true(world.wake_ups >= 99 && is_tapped());
    if (at(20000) || at(31000))
        count_anew();
    if (at(30000))
        assert_true(world.wake_ups == 20 && world.walks == 0 && !is_tapped());
    if (at(30950))
        expect_all_listed_within(500);
    if (at(32000)) {
        expect_all_listed_within(100);
        _exit(0);
    }
}

static void calm_is_two_readings_a_second_until_somebody_comes(void **state)
{
    (void)state;
    play(AF_INET, calm);
}

static void steady(void)
{
    if (world.now_ms < 13000)
        come();
    if (at(3000))
        count_anew();
    if (at(13000))
        assert_true(world.wake_ups == 50 && world.walks <= 10);
    if (at(13500)) {
        expect_all_listed_within(200);
        _exit(0);
    }
}

static void twenty_clients_a_second_cost_one_walk(void **state)
{
    (void)state;
    play(AF_INET, steady);
    play(AF_INET6, steady);
}

/* All of it between two of the walks that come each second. */
static void crowd(void)
{
    if (at(1000))
        come();
    if (at(1400))
        count_anew();
    for (unsigned c = 0; at(1400) && c < HF_ARRIVALS_MAX + 10; c++)
        come();
    if (at(1700))
        come();
    if (at(2000)) {
        expect_all_listed_within(100);
        _exit(0);
    }
}

static void too_many_at_once_are_listed_as_soon(void **state)
{
    (void)state;
    play(AF_INET, crowd);
}

static void unanswered(void)
{
    world.dumb = true;
    if (at(1000) || at(1400) || at(1700))
        come();
    if (at(2000)) {
        expect_all_listed_within(100);
        _exit(0);
    }
}

static void who_is_counted_and_not_found_is_listed_as_soon(void **state)
{
    (void)state;
    play(AF_INET, unanswered);
}

/* It has no checksum, and so no connection comes of it. */
static void forge(void)
{
    struct tcphdr header = {.source = htons(999), .dest = htons(PORT), .doff = 5, .syn = 1};
    struct sockaddr_in6 to = address_of(AF_INET, 0);
    int fd = socket(AF_INET, SOCK_RAW, IPPROTO_TCP);
    assert_int_equal(sendto(fd, &header, sizeof(header), 0, (struct sockaddr *)&to, sizeof(to)),
                     sizeof(header));
    (void)close(fd);
}

static void forged(void)
{
    if (at(1400))
        forge();
    if (at(1000) || at(1400))
        come();
    if (at(2000)) {
        expect_all_listed_within(100);
        _exit(0);
    }
}

static void a_packet_alone_lists_nobody(void **state)
{
    (void)state;
    play(AF_INET, forged);
}

int main(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test(calm_is_two_readings_a_second_until_somebody_comes),
        cmocka_unit_test(twenty_clients_a_second_cost_one_walk),
        cmocka_unit_test(too_many_at_once_are_listed_as_soon),
        cmocka_unit_test(who_is_counted_and_not_found_is_listed_as_soon),
        cmocka_unit_test(a_packet_alone_lists_nobody),
    };
    if (geteuid() != 0 || unshare(CLONE_NEWNET | CLONE_NEWNS) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("tmpfs", "/run", "tmpfs", 0, NULL) < 0 || mkdir("/run/holdfast", 0755) < 0) {
        (void)fprintf(stderr, "networks and mounts of our own need root: skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(all, NULL, NULL);
}
