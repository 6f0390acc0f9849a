/* Whatever is done to the file of a heartbeat: it goes on where its writer says, on the raw disk.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/driver.h"
#include "driver/heartbeat/block.h"
#include "driver/heartbeat/heartbeat.h"
#include "test_driver_loop.h"

#define DEADLINE_MS 20000
#define BEATS 15 /* more than a writer puts up with a block that does not stay */
#define FILE_NAME HF_HEARTBEAT_FILE

static struct loop_disk disk;
static struct hf_driver_request request;
static pid_t writer;

/* What the writer has said; shared memory. */
static volatile struct {
    uint64_t place;
    unsigned replies;
    bool ended;
    char text[HF_DRIVER_TEXT_MAX];
} * heard;

static const char *at_each_reply; /* a command; NULL = none */

static int shell(const char *command)
{
    char line[400];
    (void)snprintf(line, sizeof(line), "cd %s && %s", request.disks[0].mount, command);
    char *const argv[] = {(char[]){"sh"}, (char[]){"-c"}, line, NULL};
    return run_program(argv);
}

static int note(void *user, const struct hf_driver_reply *reply)
{
    (void)user;
    for (size_t i = 0; i < sizeof(reply->text); i++)
        heard->text[i] = reply->text[i];
    heard->place = reply->heartbeat.place;
    heard->replies++;
    heard->ended = !reply->more;
    return at_each_reply ? -shell(at_each_reply) : 0;
}

static void begin(const char *type)
{
    char program[16];
    char *folder = request.disks[0].mount;
    request = (struct hf_driver_request){
        .op = HF_OP_HEARTBEAT, .disk_count = 1, .node = 1, .generation = 5, .interval_ms = 20};
    heard = mmap(NULL, sizeof(*heard), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(heard != MAP_FAILED);
    (void)snprintf(folder, HF_DRIVER_PATH_MAX, "/tmp/hf-test-heartbeat-XXXXXX");
    assert_non_null(mkdtemp(folder));
    loop_attach(&disk, strcmp(type, "xfs") == 0 ? 320 : 520); /* both with blocks of 4 KiB */
    (void)snprintf(program, sizeof(program), "mkfs.%s", type);
    char *const make[] = {program, (char[]){"-q"}, disk.device, NULL};
    assert_int_equal(run_program(make), 0);
    assert_int_equal(mount(disk.device, folder, type, 0, NULL), 0);
    writer = fork();
    assert_true(writer >= 0);
    if (writer > 0)
        return;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    hf_driver_run(&request, note, NULL);
    _exit(0);
}

static int end(void **state)
{
    (void)state;
    if (writer > 0 && kill(writer, SIGKILL) == 0)
        (void)waitpid(writer, NULL, 0);
    writer = 0;
    at_each_reply = NULL;
    (void)umount2(request.disks[0].mount, MNT_DETACH);
    loop_detach(&disk);
    (void)rmdir(request.disks[0].mount);
    return munmap((void *)(uintptr_t)heard, sizeof(*heard));
}

/* As the next in line reads it; 0 = none is there. */
static uint64_t counter_at(uint64_t place)
{
    static _Alignas(HF_HEARTBEAT_BLOCK) uint8_t block[HF_HEARTBEAT_BLOCK];
    struct hf_heartbeat found;
    int fd = open(disk.device, O_RDONLY | O_DIRECT | O_CLOEXEC);
    assert_true(fd >= 0);
    ssize_t n = pread(fd, block, sizeof(block), (off_t)hf_heartbeat_offset(place));
    (void)close(fd);
    return n == (ssize_t)sizeof(block) && hf_heartbeat_get(block, &found) ? found.counter : 0;
}

/* The place that was told last, once the counter has been seen to advance there. */
static uint64_t wait_beating(void)
{
    uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS, place = 0, first = 0;
    for (; hf_monotonic_ms() < until_ms && !heard->ended; (void)usleep(5000)) {
        if (place != heard->place || !first) {
            place = heard->place;
            first = counter_at(place);
        }
        if (first && counter_at(place) >= first + BEATS)
            return place;
    }
    fail_msg("the heartbeat stands still where it is said to be, at %llu",
             (unsigned long long)place);
    return 0;
}

static void hold_writer(void)
{
    assert_int_equal(kill(writer, SIGSTOP), 0);
    assert_int_equal(waitpid(writer, NULL, WUNTRACED), writer);
}

static void assumption_23_heartbeat_after_a_reflink(void **state)
{
    (void)state;
    begin("xfs");
    uint64_t place = wait_beating();
    for (unsigned copy = 1; copy <= 2; copy++) {
        uint64_t before = place;
        assert_int_equal(shell("cp --reflink=always " FILE_NAME " $(mktemp -p .)"), 0);
        place = wait_beating();
        assert_int_not_equal(place, before);
        assert_int_equal(heard->replies, 1 + copy);
    }
}

/* What xfs_fsr does with a file; it gives up on one that is written meanwhile. */
static void assumption_23_heartbeat_after_defragmenting_xfs(void **state)
{
    (void)state;
    begin("xfs");
    uint64_t before = wait_beating();
    hold_writer();
    assert_int_equal(shell("dd if=" FILE_NAME " of=donor conv=fsync && "
                           "xfs_io -c 'swapext donor' " FILE_NAME " && rm donor"),
                     0);
    assert_int_equal(kill(writer, SIGCONT), 0);
    assert_int_not_equal(wait_beating(), before);
}

/* What e4defrag does with one: EXT4_IOC_MOVE_EXT, which Debian 12 has in no header. */
static void assumption_23_heartbeat_after_defragmenting_ext4(void **state)
{
    struct {
        uint32_t reserved, donor;
        uint64_t from, to, blocks, moved;
    } move = {.blocks = 1};
    (void)state;
    begin("ext4");
    uint64_t before = wait_beating();
    int folder = open(request.disks[0].mount, O_PATH | O_CLOEXEC);
    int file = openat(folder, FILE_NAME, O_RDWR | O_CLOEXEC);
    int donor = openat(folder, ".", O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
    move.donor = (uint32_t)donor;
    int r = fallocate(donor, 0, 0, HF_HEARTBEAT_BLOCK) | ioctl(file, _IOWR('f', 15, move), &move);
    assert_int_equal(r | close(donor) | close(file) | close(folder), 0);
    assert_int_not_equal(wait_beating(), before);
}

/* Emptied, while another file takes the block; overwritten; replaced; removed. */
static void disturb(const char *type)
{
    static const char *const deeds[] = {
        ": >" FILE_NAME " && sync -f . && dd if=/dev/zero of=other bs=4k count=1 conv=fsync",
        "echo restored >" FILE_NAME,
        "echo restored >new && mv new " FILE_NAME,
        "rm " FILE_NAME,
    };
    begin(type);
    (void)wait_beating();
    for (size_t d = 0; d < sizeof(deeds) / sizeof(deeds[0]); d++) {
        hold_writer();
        assert_int_equal(shell(deeds[d]), 0);
        assert_int_equal(kill(writer, SIGCONT), 0);
        (void)wait_beating();
    }
}

static void assumption_23_heartbeat_emptied_replaced_removed_on_xfs(void **state)
{
    (void)state;
    disturb("xfs");
}

static void assumption_23_heartbeat_emptied_replaced_removed_on_ext4(void **state)
{
    (void)state;
    disturb("ext4");
}

/* Nobody could watch it, and each new place is a message to all. */
static void assumption_23_heartbeat_that_moves_at_every_write_ends(void **state)
{
    char text[HF_DRIVER_TEXT_MAX];
    (void)state;
    at_each_reply = "cp --reflink=always " FILE_NAME " $(mktemp -p .)";
    begin("xfs");
    for (uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS; !heard->ended; (void)usleep(5000))
        assert_true(hf_monotonic_ms() < until_ms);
    for (size_t i = 0; i < sizeof(text); i++)
        text[i] = heard->text[i];
    assert_non_null(strstr(text, "keeps moving the heartbeat file"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(assumption_23_heartbeat_after_a_reflink, end),
        cmocka_unit_test_teardown(assumption_23_heartbeat_after_defragmenting_xfs, end),
        cmocka_unit_test_teardown(assumption_23_heartbeat_after_defragmenting_ext4, end),
        cmocka_unit_test_teardown(assumption_23_heartbeat_emptied_replaced_removed_on_xfs, end),
        cmocka_unit_test_teardown(assumption_23_heartbeat_emptied_replaced_removed_on_ext4, end),
        cmocka_unit_test_teardown(assumption_23_heartbeat_that_moves_at_every_write_ends, end),
    };
    if (geteuid() != 0 || access("/dev/loop-control", F_OK) < 0)
        return 77;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
