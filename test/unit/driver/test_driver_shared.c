/* The workers that run the streams of all instances: what they cost, and that a disk which hangs
 * keeps no other waiting. Through the pool, on real file systems. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/fs.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <libmnl/libmnl.h>

#include "base/clock.h"
#include "base/file.h"
#include "driver/disk/board.h"
#include "driver/disk/filesystem_holders.h"
#include "driver/heartbeat/block.h"
#include "driver/network/clients.h"
#include "driver/worker.h"
#include "unit/driver/disk/test_driver_loop.h"

#define MOST 100u
#define PATIENCE_MS 60000u
#define ROUNDS 6u
#define INTERVAL_MS 50u
#define PORT 5432

/* Runs the loop until it is so. */
#define AWAIT(condition)                                                                           \
    for (uint64_t until_ms = hf_monotonic_ms() + PATIENCE_MS; !(condition); run_a_little())        \
        if (hf_monotonic_ms() > until_ms)                                                          \
    fail_msg("never: %s", #condition)

static const enum hf_driver_op kinds[] = {HF_OP_HEARTBEAT, HF_OP_KEY_WATCH, HF_OP_DISK_CHECK,
                                          HF_OP_CLIENTS};

static uv_loop_t loop;
static struct hf_pool *pool;
static struct loop_disk disks[2];
static const char *const mounts[2] = {"/run/one", "/run/two"};
static struct {
    unsigned count;
    struct hf_driver_reply last;
} heard[HF_OP_ENGINE_LOOK + 1][MOST];
static bool switched;      /* no reservation fences */
static atomic_uint *walks; /* of the kernel's table of connections, by any worker */

/* In place of the library's. */
ssize_t mnl_socket_sendto(const struct mnl_socket *socket, const void *message, size_t length)
{
    const struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
    *walks += (((const struct nlmsghdr *)message)->nlmsg_flags & NLM_F_DUMP) != 0;
    return sendto(mnl_socket_get_fd(socket), message, length, 0, (const struct sockaddr *)&kernel,
                  sizeof(kernel));
}

static void run_a_little(void)
{
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    (void)usleep(2000);
}

static uint64_t id_of(enum hf_driver_op op, unsigned i)
{
    return (uint64_t)op << 16 | i;
}

static void on_reply(void *user, const struct hf_driver_reply *reply)
{
    (void)user;
    heard[reply->op][reply->id & 0xffff].count++;
    heard[reply->op][reply->id & 0xffff].last = *reply;
}

/* Instance i has a folder of that disk for its file system. */
static void begin(enum hf_driver_op op, unsigned i, unsigned disk)
{
    struct hf_driver_request request = {.id = id_of(op, i),
                                        .op = op,
                                        .slot = (uint16_t)i,
                                        .node = 1,
                                        .generation = 1,
                                        .no_abort = switched,
                                        .disk_count = 1,
                                        .interval_ms = op == HF_OP_DISK_CHECK ? 500 : INTERVAL_MS,
                                        .engine = {.user = "root", .port = PORT},
                                        .owner = 1,
                                        .place = heard[HF_OP_HEARTBEAT][i].last.heartbeat.place,
                                        .peer_count = 1,
                                        .peers = {"127.0.0.1"}};
    (void)snprintf(request.instance, sizeof(request.instance), "i%u", i);
    (void)snprintf(request.address, sizeof(request.address), "127.0.1.%u", i + 1);
    (void)snprintf(request.disks[0].device, HF_DRIVER_PATH_MAX, "%s", disks[disk].device);
    (void)snprintf(request.disks[0].mount, HF_DRIVER_PATH_MAX, "%s/%u", mounts[disk], i);
    (void)mkdir(request.disks[0].mount, 0755);
    hf_pool_submit(pool, &request);
}

static void await_well(enum hf_driver_op op, unsigned i)
{
    AWAIT(heard[op][i].count && heard[op][i].last.status != HF_DRV_SLOW);
    assert_string_equal(heard[op][i].last.text, "");
    assert_true(heard[op][i].last.more);
}

/* As the next in line reads it. */
static struct hf_heartbeat block_of(unsigned i, unsigned disk)
{
    static _Alignas(HF_HEARTBEAT_BLOCK) uint8_t block[HF_HEARTBEAT_BLOCK];
    struct hf_heartbeat found;
    uint64_t place = heard[HF_OP_HEARTBEAT][i].last.heartbeat.place;
    int fd = open(disks[disk].device, O_RDONLY | O_DIRECT | O_CLOEXEC);
    ssize_t n = pread(fd, block, sizeof(block), (off_t)hf_heartbeat_offset(place));
    (void)close(fd);
    return n == (ssize_t)sizeof(block) && hf_heartbeat_get(block, &found)
               ? found
               : (struct hf_heartbeat){0};
}

static uint64_t counter_of(unsigned i, unsigned disk)
{
    return block_of(i, disk).counter;
}

static void await_rounds(unsigned i, unsigned disk)
{
    uint64_t before = counter_of(i, disk);
    AWAIT(counter_of(i, disk) >= before + ROUNDS);
}

/* ---- What /proc says ---- */

/* How many workers have that name, or any; the last of them. */
static unsigned find_workers(const char *name, pid_t *ret)
{
    char path[64], list[8192] = "", found[32];
    unsigned count = 0;
    (void)snprintf(path, sizeof(path), "/proc/self/task/%d/children", (int)getpid());
    (void)hf_file_text(path, list, sizeof(list));
    for (char *at = list, *end; strtol(at, &end, 10) > 0; at = end) {
        hf_holder_name(atoi(at), found, sizeof(found));
        if (name && strcmp(found, name) != 0)
            continue;
        count++;
        *ret = atoi(at);
    }
    return count;
}

static pid_t worker_of(const char *name)
{
    pid_t pid = 0;
    assert_int_equal(find_workers(name, &pid), 1);
    return pid;
}

/* The sum of a number in files of a worker. */
static uint64_t sum_of(const char *name, const char *files, const char *word)
{
    char pattern[64], text[4096];
    uint64_t sum = 0;
    glob_t found;
    (void)snprintf(pattern, sizeof(pattern), "/proc/%d/%s", (int)worker_of(name), files);
    assert_int_equal(glob(pattern, 0, NULL, &found), 0);
    for (size_t f = 0; f < found.gl_pathc; f++) {
        const char *at =
            hf_file_text(found.gl_pathv[f], text, sizeof(text)) > 0 ? strstr(text, word) : NULL;
        sum += at ? strtoull(at + strlen(word), NULL, 10) : 0;
    }
    globfree(&found);
    return sum;
}

static uint64_t wake_ups(const char *name)
{
    return sum_of(name, "task/*/status", "\nvoluntary_ctxt_switches:");
}

static uint64_t own_kib(void)
{
    static const char *const names[] = {"hf:heartbeat", "hf:key-watch", "hf:disk-check",
                                        "hf:clients"};
    uint64_t sum = 0;
    for (unsigned k = 0; k < 4; k++)
        sum += sum_of(names[k], "smaps_rollup", "\nAnonymous:");
    return sum;
}

/* ---- The cost ---- */

/* Whether some rounds have cost no more than those of one instance. On a busy machine a round may
 * be late, and then all threads are woken: so it is asked until it is so. */
static bool rounds_are_shared(void)
{
    uint64_t beats = wake_ups("hf:heartbeat"), looks = wake_ups("hf:clients");
    uint64_t reads = sum_of("hf:clients", "io", "syscr:"), rounds = counter_of(0, 0);
    await_rounds(0, 0);
    beats = wake_ups("hf:heartbeat") - beats;
    looks = wake_ups("hf:clients") - looks;
    reads = sum_of("hf:clients", "io", "syscr:") - reads;
    rounds = counter_of(0, 0) - rounds;
    return beats <= rounds * 3 / 2 && looks <= rounds && reads <= rounds;
}

static bool walks_rest(void)
{
    unsigned before = *walks;
    await_rounds(0, 0);
    return *walks == before;
}

/* One connection costs two looks at most, however many instances there are, and is in the list of
 * its own.
 */
static void connect_to(unsigned i)
{
    static struct hf_clients clients;
    char name[16];
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(PORT),
                             .sin_addr = {htonl(INADDR_LOOPBACK + 256 + i)}};
    int server = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    unsigned before = *walks, told = heard[HF_OP_CLIENTS][i].count;
    (void)setsockopt(server, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    assert_int_equal(bind(server, (struct sockaddr *)&to, sizeof(to)), 0);
    assert_int_equal(listen(server, 1), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&to, sizeof(to)), 0);
    AWAIT(heard[HF_OP_CLIENTS][i].count > told && walks_rest());
    assert_in_range(*walks - before, 0, 3);
    (void)snprintf(name, sizeof(name), "i%u", i);
    assert_true(hf_clients_load(name, &clients) == 0 && clients.count == 1);
    assert_true(close(server) == 0 && close(client) == 0);
    AWAIT(hf_clients_load(name, &clients) == 0 && clients.count == 0 && walks_rest());
}

static void an_instance_costs_no_process_and_no_wake_up(void **state)
{
    (void)state;
    pid_t pid;
    uint64_t first_kib = 0;
    for (unsigned count = 1, i = 0; count <= MOST; count *= 10) {
        for (unsigned from = i; from < count; from++)
            for (unsigned k = 0; k < 4; k++)
                begin(kinds[k], from, 0); /* more at once than a socket holds */
        for (; i < count; i++)
            for (unsigned k = 0; k < 4; k++)
                await_well(kinds[k], i);
        assert_int_equal(find_workers(NULL, &pid), 4);
        AWAIT(rounds_are_shared());
        AWAIT(walks_rest());
        connect_to(count - 1);
        first_kib = first_kib ? first_kib : own_kib();
        print_message("%u instances: %llu KiB\n", count, (unsigned long long)own_kib());
#ifndef __SANITIZE_ADDRESS__
        assert_true(own_kib() <= first_kib + 256 + (count - 1) * 200);
#endif
    }
    assert_int_equal(heard[HF_OP_CLIENTS][1].count, 1); /* it never had a client */
    for (unsigned i = 0; i < MOST; i++)
        for (unsigned k = 0; k < 4; k++)
            hf_pool_cancel(pool, id_of(kinds[k], i));
    AWAIT(find_workers(NULL, &pid) == 0);
}

/* ---- A disk that hangs ---- */

static int freeze(unsigned disk, bool on)
{
    int fd = open(mounts[disk], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = ioctl(fd, on ? FIFREEZE : FITHAW, 0);
    (void)close(fd);
    return r;
}

/* Instance 1 is on a disk that works; who comes before and after it in a round, on one that hangs.
 */
static void begin_beside_a_frozen_one(void)
{
    for (unsigned i = 0; i < 3; i++)
        for (unsigned k = 0; k < 3; k++) {
            begin(kinds[k], i, i == 1);
            await_well(kinds[0], i);
        }
    for (unsigned i = 0; i < 3; i++)
        await_well(HF_OP_DISK_CHECK, i);
    begin(HF_OP_HEARTBEAT_WATCH, 1, 1);
    await_well(HF_OP_HEARTBEAT_WATCH, 1);
    await_rounds(0, 0);
    assert_int_equal(freeze(0, true), 0);
    await_rounds(1, 1);
}

static void a_disk_that_hangs_stalls_no_other(void **state)
{
    (void)state;
    begin_beside_a_frozen_one();
    uint64_t still = counter_of(0, 0);
    unsigned checks = heard[HF_OP_DISK_CHECK][1].count;
    begin(HF_OP_HEARTBEAT, 3, 1);
    await_well(HF_OP_HEARTBEAT, 3);
    await_rounds(3, 1);
    AWAIT(heard[HF_OP_DISK_CHECK][1].count > checks + 1);
    assert_int_equal(counter_of(0, 0), still);
    /* The watch goes on as well: it says when that heartbeat stands still. */
    hf_pool_cancel(pool, id_of(HF_OP_HEARTBEAT, 1));
    AWAIT(heard[HF_OP_HEARTBEAT_WATCH][1].last.status == HF_DRV_SLOW);
    assert_int_equal(freeze(0, false), 0);
    await_rounds(0, 0);
    await_rounds(2, 0);
}

static void a_disk_that_hangs_keeps_no_other_mounted(void **state)
{
    (void)state;
    begin_beside_a_frozen_one();
    hf_pool_cancel(pool, id_of(HF_OP_HEARTBEAT, 1));
    hf_pool_cancel(pool, id_of(HF_OP_DISK_CHECK, 1));
    AWAIT(umount2(mounts[1], 0) == 0);
}

static void nor_when_the_daemon_has_gone(void **state)
{
    (void)state;
    begin_beside_a_frozen_one();
    hf_pool_free(pool);
    pool = NULL;
    AWAIT(umount2(mounts[1], 0) == 0);
}

/* It would end the heartbeats of all disks, and free none. */
static void an_unmount_does_not_kill_the_writer_of_all(void **state)
{
    (void)state;
    struct hf_driver_request request = {.id = id_of(HF_OP_UNMOUNT, 0),
                                        .op = HF_OP_UNMOUNT,
                                        .deadline_ms = 1500,
                                        .disk_count = 1,
                                        .disks = {{.mount = "/run/one", .type = "ext4"}}};
    (void)snprintf(request.disks[0].device, HF_DRIVER_PATH_MAX, "%s", disks[0].device);
    begin(HF_OP_HEARTBEAT, 0, 0);
    await_well(HF_OP_HEARTBEAT, 0);
    pid_t writer = worker_of("hf:heartbeat");
    hf_pool_submit(pool, &request);
    AWAIT(heard[HF_OP_UNMOUNT][0].count);
    assert_int_not_equal(heard[HF_OP_UNMOUNT][0].last.status, HF_DRV_OK);
    assert_int_equal(worker_of("hf:heartbeat"), writer);
}

/* ---- Heartbeats that rest ---- */

/* Instance 0 leads. Asked until it is so: on a busy machine the lead is late at times. */
static bool rests(void)
{
    uint64_t before = counter_of(1, 1);
    await_rounds(0, 0);
    return counter_of(1, 1) <= before + 1 && block_of(1, 1).rest_ms == (switched ? 2000 : 500);
}

static void begin_resting(void)
{
    for (unsigned i = 0; i < 2; i++) {
        begin(HF_OP_HEARTBEAT, i, i);
        await_well(HF_OP_HEARTBEAT, i);
    }
    hf_board_let_rest(1, true);
    AWAIT(rests());
    assert_int_equal(block_of(0, 0).rest_ms, 0);
}

static void none_rests_while_the_lead_hangs_or_when_it_ends(void **state)
{
    (void)state;
    begin_resting();
    assert_int_equal(freeze(0, true), 0);
    AWAIT(block_of(1, 1).rest_ms == 0);
    for (unsigned k = 0; k < 10; k++) { /* longer than an alarm lasts */
        await_rounds(1, 1);
        assert_int_equal(block_of(1, 1).rest_ms, 0);
    }
    assert_int_equal(freeze(0, false), 0);
    AWAIT(rests());
    hf_pool_cancel(pool, id_of(HF_OP_HEARTBEAT, 0));
    AWAIT(block_of(1, 1).rest_ms == 0);
}

static uint64_t reads_of(unsigned disk)
{
    char path[64], text[256];
    (void)snprintf(path, sizeof(path), "/sys/block%s/stat", strrchr(disks[disk].device, '/'));
    assert_true(hf_file_text(path, text, sizeof(text)) > 0);
    return strtoull(text, NULL, 10);
}

/* Of disk 1, while its key watch gives two signs of life. */
static uint64_t reads_between_signs(void)
{
    uint64_t reads = reads_of(1);
    unsigned signs = heard[HF_OP_KEY_WATCH][1].count;
    AWAIT(heard[HF_OP_KEY_WATCH][1].count >= signs + 2);
    return reads_of(1) - reads;
}

static void a_disk_is_read_for_a_sign_of_life_only_without_a_heartbeat(void **state)
{
    (void)state;
    begin_resting();
    begin(HF_OP_KEY_WATCH, 1, 1);
    await_well(HF_OP_KEY_WATCH, 1);
    AWAIT(reads_between_signs() == 0);
    assert_int_equal(freeze(1, true), 0);
    AWAIT(reads_between_signs() > 0);
    assert_int_equal(freeze(1, false), 0);
}

static void all_rests_longer_where_no_reservation_fences(void **state)
{
    (void)state;
    switched = true;
    begin_resting();
    begin(HF_OP_KEY_WATCH, 1, 1);
    await_well(HF_OP_KEY_WATCH, 1);
    assert_int_equal(heard[HF_OP_KEY_WATCH][1].last.key_watch.rest_ms, 1500);
    AWAIT(reads_between_signs() == 0);
}

/* A rest is no silence; and it is told of when the writes do end. */
static void a_watch_knows_a_rest(void **state)
{
    (void)state;
    begin_resting();
    for (unsigned i = 0; i < 2; i++) {
        begin(HF_OP_HEARTBEAT_WATCH, i, i);
        await_well(HF_OP_HEARTBEAT_WATCH, i);
    }
    bool seldom = false;
    for (uint64_t until_ms = hf_monotonic_ms() + PATIENCE_MS; !seldom;) {
        uint64_t reads = reads_of(1);
        unsigned said = heard[HF_OP_HEARTBEAT_WATCH][1].count;
        for (unsigned k = 0; k < 4; k++)
            await_rounds(0, 0);
        seldom = reads_of(1) - reads < 2 * ROUNDS && heard[HF_OP_HEARTBEAT_WATCH][1].count == said;
        assert_true(hf_monotonic_ms() < until_ms);
    }
    hf_pool_cancel(pool, id_of(HF_OP_HEARTBEAT, 1));
    AWAIT(heard[HF_OP_HEARTBEAT_WATCH][1].last.status == HF_DRV_SLOW);
}

/* ---- A worker that dies ---- */

static void streams_outlive_their_worker_but_not_each(void **state)
{
    (void)state;
    pid_t first, pid;
    for (unsigned i = 0; i < 2; i++) {
        begin(HF_OP_KEY_WATCH, i, i);
        await_well(HF_OP_KEY_WATCH, i);
    }
    assert_int_equal(kill(first = worker_of("hf:key-watch"), SIGKILL), 0);
    AWAIT(find_workers("hf:key-watch", &pid) == 1 && pid != first);
    for (unsigned i = 0; i < 2; i++) {
        heard[HF_OP_KEY_WATCH][i].count = 0;
        await_well(HF_OP_KEY_WATCH, i);
    }
    AWAIT(!heard[HF_OP_KEY_WATCH][1].last.more ||
          (find_workers("hf:key-watch", &pid) && kill(pid, SIGKILL) < 0));
    assert_int_equal(heard[HF_OP_KEY_WATCH][1].last.status, HF_DRV_CRASHED);
}

static int set_up(void **state)
{
    (void)state;
    memset(heard, 0, sizeof(heard));
    switched = false;
    for (unsigned d = 0; d < 2; d++) {
        loop_attach(&disks[d], 520); /* with blocks of 4 KiB */
        char *const make[] = {(char[]){"mkfs.ext4"}, (char[]){"-q"}, disks[d].device, NULL};
        (void)mkdir(mounts[d], 0755);
        if (run_program(make) != 0 || mount(disks[d].device, mounts[d], "ext4", 0, NULL) < 0)
            return -1;
    }
    return uv_loop_init(&loop) || hf_pool_new(&loop, 0, on_reply, NULL, &pool);
}

static int tear_down(void **state)
{
    (void)state;
    pid_t pid;
    (void)freeze(0, false);
    (void)freeze(1, false);
    hf_board_let_rest(1, false);
    hf_pool_free(pool);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    while (find_workers(NULL, &pid) && kill(pid, SIGKILL) == 0)
        (void)waitpid(pid, NULL, 0);
    for (unsigned d = 0; d < 2; d++) {
        (void)umount2(mounts[d], MNT_DETACH);
        loop_detach(&disks[d]);
    }
    return uv_loop_close(&loop);
}

static bool have_a_place_of_our_own(void)
{
    struct ifreq up = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    return geteuid() == 0 && unshare(CLONE_NEWNET | CLONE_NEWNS) == 0 &&
           ioctl(socket(AF_INET, SOCK_DGRAM, 0), SIOCSIFFLAGS, &up) == 0 &&
           mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("tmpfs", "/run", "tmpfs", 0, NULL) == 0 && mkdir("/run/holdfast", 0755) == 0;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest all[] = {
        TEST(an_instance_costs_no_process_and_no_wake_up),
        TEST(a_disk_that_hangs_stalls_no_other),
        TEST(a_disk_that_hangs_keeps_no_other_mounted),
        TEST(nor_when_the_daemon_has_gone),
        TEST(an_unmount_does_not_kill_the_writer_of_all),
        TEST(none_rests_while_the_lead_hangs_or_when_it_ends),
        TEST(a_disk_is_read_for_a_sign_of_life_only_without_a_heartbeat),
        TEST(all_rests_longer_where_no_reservation_fences),
        TEST(a_watch_knows_a_rest),
        TEST(streams_outlive_their_worker_but_not_each),
    };
    if (!have_a_place_of_our_own()) {
        (void)fprintf(stderr, "networks and mounts of our own need root: skipped\n");
        return 77;
    }
    walks = mmap(NULL, sizeof(*walks), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return walks == MAP_FAILED ? 1 : cmocka_run_group_tests(all, NULL, NULL);
}
