/* What has nothing to do does nothing, and goes on when it has: counts of small things. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <libmnl/libmnl.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/theirs.h"
#include "daemon/events/events.h"
#include "daemon/module/round.h"
#include "driver/disk/direct.h"
#include "driver/measure/traffic.h"
#include "driver/process/process.h"

#define PATIENCE_MS 60000u

#define AWAIT(condition)                                                                           \
    for (uint64_t until_ms = hf_monotonic_ms() + PATIENCE_MS; !(condition); (void)usleep(2000))    \
        if (hf_monotonic_ms() > until_ms)                                                          \
    fail_msg("never: %s", #condition)

static unsigned walks, listings;
static gid_t other_group = 7;

/* These two are in place of the libraries'. */
ssize_t mnl_socket_sendto(const struct mnl_socket *socket, const void *message, size_t length)
{
    const struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
    walks++;
    return sendto(mnl_socket_get_fd(socket), message, length, 0, (const struct sockaddr *)&kernel,
                  sizeof(kernel));
}

int getgrouplist(const char *user, gid_t group, gid_t *groups, int *count)
{
    (void)user;
    listings++;
    groups[0] = group;
    groups[1] = other_group;
    return *count = 2;
}

/* ---- The user database ---- */

static gid_t second_group(const char *name)
{
    struct hf_process_user user;
    assert_int_equal(hf_process_find_user(name, &user), 0);
    assert_true(user.group_count == 2 && user.groups[0] == user.gid);
    return user.groups[1];
}

static bool ten_calls_list_once_at_most(void)
{
    listings = 0;
    for (unsigned k = 0; k < 5; k++)
        assert_true(second_group("nobody") && hf_theirs_access("nobody", "/", X_OK) == 0);
    return listings <= 1;
}

static void one_operation_lists_groups_once(void **state)
{
    (void)state;
    AWAIT(ten_calls_list_once_at_most());
    other_group = 8;
    AWAIT(second_group("nobody") == 8);
    other_group = 9;
    assert_int_equal(second_group("daemon"), 9);
}

/* ---- The meter ---- */

static unsigned walks_of(unsigned looks, struct hf_traffic *traffic, struct hf_traffic_address *of)
{
    walks = 0;
    while (looks--)
        assert_int_equal(hf_traffic_look(traffic, of, 1), 0);
    return walks;
}

static void connections_are_measured_only_while_there_are_some(void **state)
{
    struct sockaddr_in to = {AF_INET, htons(5432), {htonl(INADDR_LOOPBACK + 1)}, {0}};
    struct hf_traffic_address of = {0};
    struct hf_traffic *traffic;
    int server = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    (void)state;
    assert_true(hf_address_parse("127.0.0.2", &of.address) == 0 && hf_traffic_new(&traffic) == 0);
    assert_true(bind(server, (struct sockaddr *)&to, sizeof(to)) == 0 && listen(server, 1) == 0);
    assert_int_equal(walks_of(10, traffic, &of), 2);
    assert_int_equal(connect(client, (struct sockaddr *)&to, sizeof(to)), 0);
    int accepted = accept(server, NULL, NULL);
    assert_int_equal(walks_of(10, traffic, &of), 10);
    assert_int_equal(send(client, "hello", 5, 0), 5);
    AWAIT(walks_of(1, traffic, &of) && of.in_bytes == 5);
    assert_true(close(client) == 0 && close(accepted) == 0 && close(server) == 0);
    AWAIT(walks_of(1, traffic, &of) == 0);
    hf_traffic_free(traffic);
}

/* ---- The event log ---- */

/* Of this process's only child: each time that it is woken it reads. */
static unsigned long times_woken(void)
{
    char path[64], text[1024];
    (void)snprintf(path, sizeof(path), "/proc/self/task/%d/children", (int)getpid());
    assert_true(hf_file_text(path, text, sizeof(text)) > 0);
    (void)snprintf(path, sizeof(path), "/proc/%d/io", atoi(text));
    assert_true(hf_file_text(path, text, sizeof(text)) > 0);
    return strtoul(strstr(text, "syscr:") + 6, NULL, 10);
}

static void record(struct hf_events *events, bool begins, uint8_t kind)
{
    const struct hf_recorder *recorder = hf_events_recorder(events);
    assert_true(recorder->sink(recorder->user, begins, &kind, 1, &kind, 1));
}

static int bytes_written(void)
{
    char text[4096];
    return hf_file_text("/run/events/00000001", text, sizeof(text));
}

/* Whether events of a second were left lying, and one at which the core asks for something then
 * wakes the writer. */
static bool only_a_result_wakes(struct hf_events *events, int *bytes)
{
    AWAIT(bytes_written() == *bytes);
    for (unsigned k = 0; k < 10; k++) {
        record(events, false, HF_LOG_EVENT);
        (void)usleep(100000);
    }
    bool lie = bytes_written() == *bytes;
    unsigned long before = times_woken();
    record(events, false, HF_LOG_RESULT);
    *bytes += 22;
    AWAIT(bytes_written() == *bytes);
    return lie && times_woken() > before;
}

static void events_that_ask_for_nothing_wake_no_writer(void **state)
{
    struct hf_events *events;
    int bytes = 2;
    (void)state;
    assert_int_equal(hf_events_new("/run", &events), 0);
    record(events, true, HF_LOG_EVENT);
    AWAIT(only_a_result_wakes(events, &bytes));
    record(events, false, HF_LOG_EVENT);
    AWAIT(bytes_written() == bytes + 2); /* in the end they are written all the same */
    hf_events_free(events);
}

/* ---- Timers ---- */

static void unused(uv_timer_t *timer)
{
    (void)timer;
}

static void a_timer_finds_the_beat_and_is_never_late(void **state)
{
    uv_loop_t loop;
    uv_timer_t timer;
    (void)state;
    assert_true(uv_loop_init(&loop) == 0 && uv_timer_init(&loop, &timer) == 0);
    uv_timer_set_repeat(&timer, 1000);
    for (uint64_t first_ms = 5000; first_ms < 6000; first_ms += 37) {
        loop.time = first_ms;
        for (unsigned k = 0; k < 4; k++) {
            hf_round_keep_beat(&timer, unused);
            assert_in_range(uv_timer_get_due_in(&timer), 750, 1000);
            loop.time += uv_timer_get_due_in(&timer);
        }
        assert_int_equal(loop.time % 1000, 0);
    }
    uv_close((uv_handle_t *)&timer, NULL);
    assert_true(uv_run(&loop, UV_RUN_DEFAULT) == 0 && uv_loop_close(&loop) == 0);
}

/* ---- Ends of reads ---- */

/* Many more than the kernel's ring holds; each has its own end. */
static void each_read_has_its_end(void **state)
{
    struct hf_direct direct = {0};
    char bytes[100] = "";
    int fd = open("/run", O_TMPFILE | O_RDWR, 0600);
    (void)state;
    assert_int_equal(write(fd, bytes, sizeof(bytes)), sizeof(bytes));
    for (unsigned k = 0; k < 20000; k++) {
        assert_true(hf_direct_read(&direct, fd, bytes, sizeof(bytes), k % 97));
        assert_int_equal(hf_direct_end(&direct, k % 2), sizeof(bytes) - k % 97);
    }
    assert_true(hf_direct_read(&direct, fd, NULL, 1, 0));
    assert_int_equal(hf_direct_end(&direct, true), -EFAULT);
    hf_direct_close(&direct);
    (void)close(fd);
}

int main(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test(one_operation_lists_groups_once),
        cmocka_unit_test(connections_are_measured_only_while_there_are_some),
        cmocka_unit_test(events_that_ask_for_nothing_wake_no_writer),
        cmocka_unit_test(a_timer_finds_the_beat_and_is_never_late),
        cmocka_unit_test(each_read_has_its_end),
    };
    struct ifreq up = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    if (geteuid() != 0 || unshare(CLONE_NEWNET | CLONE_NEWNS) < 0 ||
        ioctl(socket(AF_INET, SOCK_DGRAM, 0), SIOCSIFFLAGS, &up) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("tmpfs", "/run", "tmpfs", 0, NULL) < 0) {
        (void)fprintf(stderr, "networks and mounts of our own need root: skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(all, NULL, NULL);
}
