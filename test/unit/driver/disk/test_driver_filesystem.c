/* Mount and unmount of real file systems on loop devices. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "driver/disk/disk.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/filesystem_options.h"
#include "driver/disk/owned.h"
#include "driver/driver.h"
#include "test_driver_loop.h"

#define DISKS 2

static char root[64];
static struct loop_disk disks[DISKS];

struct fixture {
    struct hf_driver_request request;
    struct hf_driver_reply reply;
};

static int make_fixture(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    (void)snprintf(root, sizeof(root), "/tmp/hf-test-mounts-XXXXXX");
    assert_non_null(mkdtemp(root));
    f->request.deadline_ms = 5000;
    *state = f;
    return 0;
}

static int drop_fixture(void **state)
{
    struct fixture *f = *state;
    for (int i = DISKS; i-- > 0;) {
        char *mount = f->request.disks[i].mount;
        while (mount[0] && umount2(mount, MNT_DETACH) == 0) {
        }
        loop_detach(&disks[i]);
    }
    char *const arguments[] = {(char[]){"rm"}, (char[]){"-r"}, root, NULL};
    (void)run_program(arguments);
    free(f);
    return 0;
}

static void make_filesystem(const char *type, char *device)
{
    char program[32];
    (void)snprintf(program, sizeof(program), "mkfs.%s", type);
    char force[] = "-F";
    if (strcmp(type, "xfs") == 0)
        force[1] = 'f';
    char *const arguments[] = {program, (char[]){"-q"}, force, device, NULL};
    assert_int_equal(run_program(arguments), 0);
}

/* Adds a disk with a file system to the request; type "" leaves it blank. */
static struct hf_driver_disk *add_disk(struct fixture *f, const char *type)
{
    uint32_t i = f->request.disk_count++;
    struct hf_driver_disk *disk = &f->request.disks[i];
    loop_attach(&disks[i], strcmp(type, "xfs") == 0 ? 320 : 32);
    if (type[0])
        make_filesystem(type, disks[i].device);
    (void)snprintf(disk->device, sizeof(disk->device), "%s", disks[i].device);
    (void)snprintf(disk->mount, sizeof(disk->mount), "%s/a/disk%u", root, i);
    (void)snprintf(disk->type, sizeof(disk->type), "%s", type[0] ? type : "ext4");
    return disk;
}

static enum hf_driver_status do_mount(struct fixture *f)
{
    memset(&f->reply, 0, sizeof(f->reply));
    hf_filesystem_mount(&f->request, &f->reply);
    return f->reply.status;
}

static enum hf_driver_status do_unmount(struct fixture *f)
{
    memset(&f->reply, 0, sizeof(f->reply));
    hf_filesystem_unmount(&f->request, &f->reply);
    return f->reply.status;
}

static bool is_mounted(const struct hf_driver_disk *disk)
{
    struct hf_mount mount;
    return hf_mount_find(disk->mount, &mount) == 0;
}

static void mounts_and_unmounts(struct fixture *f, const char *type)
{
    struct statvfs st;
    struct hf_driver_disk *first = add_disk(f, type);
    struct hf_driver_disk *second = add_disk(f, "ext4");
    (void)snprintf(second->options, sizeof(second->options), "noexec,,data=ordered,dev");
    assert_int_equal(do_mount(f), HF_DRV_OK);
    assert_true(is_mounted(first) && is_mounted(second));
    assert_int_equal(statvfs(first->mount, &st), 0);
    assert_int_equal(st.f_flag & (ST_NOATIME | ST_NODEV | ST_NOSUID | ST_NOEXEC),
                     ST_NOATIME | ST_NODEV | ST_NOSUID);
    assert_int_equal(statvfs(second->mount, &st), 0);
    assert_int_equal(st.f_flag & (ST_NOATIME | ST_NODEV | ST_NOSUID | ST_NOEXEC),
                     ST_NOATIME | ST_NOSUID | ST_NOEXEC);
    assert_int_equal(do_mount(f), HF_DRV_OK); /* again: nothing to do */
    assert_int_equal(do_unmount(f), HF_DRV_OK);
    assert_false(is_mounted(first) || is_mounted(second));
    assert_int_equal(do_unmount(f), HF_DRV_OK);
}

static void ext4(void **state)
{
    mounts_and_unmounts(*state, "ext4");
}

static void xfs(void **state)
{
    mounts_and_unmounts(*state, "xfs");
}

static void configure(const char *one, const char *other)
{
    const char *const names[] = {one, other};
    for (unsigned i = 0; i < 2; i++) {
        struct hf_owned owned;
        memset(&owned, 0, sizeof(owned));
        (void)snprintf(owned.instance, sizeof(owned.instance), "%s", names[i]);
        hf_owned_tell(i, &owned);
    }
}

static enum hf_driver_status mount_for(struct fixture *f, const char *instance)
{
    (void)snprintf(f->request.instance, sizeof(f->request.instance), "%s", instance);
    enum hf_driver_status status = do_mount(f);
    char text[sizeof(f->reply.text)];
    memcpy(text, f->reply.text, sizeof(text));
    assert_int_equal(do_unmount(f), HF_DRV_OK);
    memcpy(f->reply.text, text, sizeof(text));
    return status;
}

/* /dev/loop0 is another disk today: that of an instance which is offline. */
static void name_of_another_disk(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(hf_owned_open(), 0);
    configure("main", "msgbox");
    (void)add_disk(f, "ext4");
    assert_int_equal(mount_for(f, "main"), HF_DRV_OK);
    assert_int_equal(mount_for(f, "msgbox"), HF_DRV_TAKEN);
    assert_non_null(strstr(f->reply.text, "contains the data of instance main for "));
    assert_int_equal(mount_for(f, "main"), HF_DRV_OK);
    configure("msgbox", ""); /* main is gone, or has another name now */
    assert_int_equal(mount_for(f, "msgbox"), HF_DRV_OK);
    configure("msgbox", "main");
    assert_int_equal(mount_for(f, "main"), HF_DRV_TAKEN);
    configure("", "");
}

/* Two disks of one instance have changed their names. */
static void names_that_were_exchanged(void **state)
{
    struct fixture *f = *state;
    char device[HF_DRIVER_PATH_MAX];
    struct hf_driver_disk *one = add_disk(f, "ext4"), *two = add_disk(f, "xfs");
    assert_int_equal(mount_for(f, "msgbox"), HF_DRV_OK);
    (void)snprintf(one->type, sizeof(one->type), "xfs");
    (void)snprintf(two->type, sizeof(two->type), "ext4");
    memcpy(device, one->device, sizeof(device));
    memcpy(one->device, two->device, sizeof(device));
    memcpy(two->device, device, sizeof(device));
    assert_int_equal(mount_for(f, "msgbox"), HF_DRV_TAKEN);
    assert_non_null(strstr(f->reply.text, two->mount));
}

/* A table of partitions, as fdisk writes it: one of Linux, from sector 64 on. */
static void make_partition(const char *device)
{
    uint8_t table[512] = {[450] = 0x83, [454] = 64, [459] = 64, [510] = 0x55, [511] = 0xaa};
    int fd = open(device, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, table, sizeof(table), 0), sizeof(table));
    assert_int_equal(close(fd), 0);
}

static void wrong_file_system(void **state)
{
    struct fixture *f = *state;
    struct hf_driver_disk *disk = add_disk(f, "");
    assert_int_equal(do_mount(f), HF_DRV_WRONG_FS);
    assert_non_null(strstr(f->reply.text, "has no file system; expected ext4"));
    make_partition(disks[0].device);
    assert_int_equal(do_mount(f), HF_DRV_WRONG_FS);
    assert_non_null(strstr(f->reply.text, "but has partitions, which mkfs would destroy"));
    make_filesystem("ext2", disks[0].device);
    assert_int_equal(do_mount(f), HF_DRV_WRONG_FS);
    assert_non_null(strstr(f->reply.text, "contains ext2; expected ext4"));
    (void)snprintf(disk->device, sizeof(disk->device), "/dev/hf-test-none");
    assert_int_equal(do_mount(f), HF_DRV_NO_DEVICE);
    (void)snprintf(disk->device, sizeof(disk->device), "/dev/null");
    assert_int_equal(do_mount(f), HF_DRV_NO_DEVICE);
}

/* Without a disk, and as a mount takes them. */
/* Nobody is to make a file system on it: its data may be there again later. */
static void disk_without_size_is_not_blank(void **state)
{
    struct fixture *f = *state;
    struct hf_driver_disk *disk = add_disk(f, "ext4");
    struct loop_info64 info;
    int fd = open(disk->device, O_RDWR | O_CLOEXEC);
    assert_int_equal(ioctl(fd, LOOP_GET_STATUS64, &info), 0);
    info.lo_sizelimit = 512;
    assert_int_equal(ioctl(fd, LOOP_SET_STATUS64, &info), 0);
    assert_int_equal(close(fd), 0);
    assert_int_not_equal(do_mount(f), HF_DRV_WRONG_FS);
    assert_non_null(strstr(f->reply.text, "cannot read the superblock"));
}

static void options_are_tried(void **state)
{
    static const char *const cases[][3] = {
        {"ext4", "noatime,commit=30,data=ordered", NULL}, {"ext4", "noatme", "'noatme'"},
        {"ext4", "noatime,data=none", "'data'"},          {"xfs", "noatime,logbufs=8", NULL},
        {"xfs", "logbufs=8,nobarrier", "'nobarrier'"},
    };
    (void)state;
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        char why[128] = "";
        int r = hf_mount_options_try(cases[c][0], cases[c][1], why, sizeof(why));
        assert_int_equal(r, cases[c][2] ? 1 : 0);
        assert_non_null(strstr(why, cases[c][2] ? cases[c][2] : ""));
    }
}

static void bad_options_undo_earlier_disks(void **state)
{
    struct fixture *f = *state;
    struct hf_driver_disk *first = add_disk(f, "ext4");
    struct hf_driver_disk *second = add_disk(f, "ext4");
    (void)snprintf(second->options, sizeof(second->options), "no_such_option");
    assert_int_equal(do_mount(f), HF_DRV_FAILED);
    assert_int_equal(f->reply.error, EINVAL);
    assert_false(is_mounted(first) || is_mounted(second));
}

static void place_is_taken(void **state)
{
    struct fixture *f = *state;
    struct hf_driver_disk *disk = add_disk(f, "ext4");
    assert_int_equal(do_mount(f), HF_DRV_OK);
    assert_int_equal(mount("none", disk->mount, "tmpfs", 0, ""), 0);
    assert_int_equal(do_mount(f), HF_DRV_FAILED);
    assert_non_null(strstr(f->reply.text, "is mounted there"));
    assert_int_equal(do_unmount(f), HF_DRV_OK); /* all that is stacked there */
    assert_false(is_mounted(disk));
}

/* A mount that is no longer to be seen, but lives: the kernel would share it. */
static void hidden_mount_is_found(void **state)
{
    struct fixture *f = *state;
    struct hf_driver_disk *disk = add_disk(f, "ext4");
    assert_int_equal(do_mount(f), HF_DRV_OK);
    int fd = open(disk->mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(umount2(disk->mount, MNT_DETACH), 0);
    assert_int_equal(do_mount(f), HF_DRV_BUSY);
    (void)close(fd);
    assert_int_equal(do_mount(f), HF_DRV_OK);
}

/* The ways to hold a file system. */
enum hold { HOLD_FILE, HOLD_DIRECTORY, HOLD_ROOT, HOLD_MAP, HOLD_KINDS };

static bool take_hold(enum hold how, const char *path)
{
    char file[256];
    (void)snprintf(file, sizeof(file), "%s/file", path);
    int fd = open(file, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || write(fd, "x", 1) != 1)
        return false;
    switch (how) {
    case HOLD_FILE:
        return true;
    case HOLD_DIRECTORY:
        return close(fd) == 0 && chdir(path) == 0;
    case HOLD_ROOT:
        return close(fd) == 0 && chroot(path) == 0;
    case HOLD_MAP:
        return mmap(NULL, 4096, PROT_READ, MAP_SHARED, fd, 0) != MAP_FAILED && close(fd) == 0;
    case HOLD_KINDS:
        break;
    }
    return false;
}

static pid_t start_holder(enum hold how, const char *path)
{
    int ready[2];
    char byte = 0;
    assert_int_equal(pipe(ready), 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)signal(SIGTERM, SIG_IGN);
        byte = take_hold(how, path) ? 'y' : 'n';
        if (write(ready[1], &byte, 1) != 1)
            _exit(1);
        for (;;)
            (void)pause();
    }
    assert_int_equal(read(ready[0], &byte, 1), 1);
    assert_int_equal(byte, 'y');
    (void)close(ready[0]);
    (void)close(ready[1]);
    return pid;
}

static void kills_holders(struct fixture *f, const char *type)
{
    pid_t pids[HOLD_KINDS];
    struct hf_driver_disk *disk = add_disk(f, type);
    assert_int_equal(do_mount(f), HF_DRV_OK);
    for (int how = 0; how < HOLD_KINDS; how++)
        pids[how] = start_holder((enum hold)how, disk->mount);
    pid_t bystander = start_holder(HOLD_FILE, root);
    assert_int_equal(do_unmount(f), HF_DRV_OK);
    assert_false(is_mounted(disk));
    for (int how = 0; how < HOLD_KINDS; how++) {
        int status;
        assert_int_equal(waitpid(pids[how], &status, 0), pids[how]);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    }
    assert_int_equal(waitpid(bystander, NULL, WNOHANG), 0);
    (void)kill(bystander, SIGKILL);
    (void)waitpid(bystander, NULL, 0);
}

static void holders_ext4(void **state)
{
    kills_holders(*state, "ext4");
}

static void holders_xfs(void **state)
{
    kills_holders(*state, "xfs");
}

/* This process may not be killed: it is named. */
static void busy_names_the_holder(void **state)
{
    struct fixture *f = *state;
    char me[32];
    struct hf_driver_disk *disk = add_disk(f, "ext4");
    f->request.deadline_ms = 600000; /* it does not wait so long for what will not end */
    assert_int_equal(do_mount(f), HF_DRV_OK);
    int fd = open(disk->mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(do_unmount(f), HF_DRV_BUSY);
    (void)snprintf(me, sizeof(me), "(%d)", (int)getpid());
    assert_non_null(strstr(f->reply.text, me));
    (void)close(fd);
    assert_int_equal(do_unmount(f), HF_DRV_OK);
}

/* With a kill the file system is shut down: what it had not written, it never will. */
static void kill_writes_nothing_more(struct fixture *f, const char *type)
{
    char path[256];
    struct hf_driver_disk *disk = add_disk(f, type);
    assert_int_equal(do_mount(f), HF_DRV_OK);
    (void)snprintf(path, sizeof(path), "%s/late", disk->mount);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, "late", 4), 4);
    (void)close(fd);
    f->request.stop_mode = HF_STOP_KILL;
    assert_int_equal(do_unmount(f), HF_DRV_OK);
    assert_false(is_mounted(disk));
    assert_int_equal(do_mount(f), HF_DRV_OK); /* the journal makes good */
    assert_int_equal(access(path, F_OK), -1);
    f->request.stop_mode = HF_STOP_PLANNED;
    assert_int_equal(do_unmount(f), HF_DRV_OK);
}

static void kill_ext4(void **state)
{
    kill_writes_nothing_more(*state, "ext4");
}

static void kill_xfs(void **state)
{
    kill_writes_nothing_more(*state, "xfs");
}

static void poke(const char *device, off_t at, const void *bytes, size_t size)
{
    int fd = open(device, O_RDWR | O_CLOEXEC | O_SYNC);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, bytes, size, at), size);
    (void)close(fd);
}

/* Sets the error mark (and clears "clean") in the superblock, as the kernel does. e2fsck reads no
 * checksum of the superblock where mkfs was told to make none. */
static void mark_error(char *device)
{
    char *const arguments[] = {(char[]){"mkfs.ext4"},
                               (char[]){"-q"},
                               (char[]){"-F"},
                               (char[]){"-O"},
                               (char[]){"^metadata_csum"},
                               device,
                               NULL};
    assert_int_equal(run_program(arguments), 0);
    poke(device, 1024 + 0x3a, (uint8_t[]){0x02, 0x00}, 2);
}

static void error_mark_is_repaired(void **state)
{
    struct fixture *f = *state;
    struct hf_driver_disk *disk = add_disk(f, "ext4");
    mark_error(disks[0].device);
    assert_int_equal(do_mount(f), HF_DRV_OK);
    assert_true(is_mounted(disk));
    assert_non_null(strstr(f->reply.text, "repaired"));
}

/* The root directory is gone: e2fsck -p leaves that to a person. */
static void corruption_is_for_people(void **state)
{
    struct fixture *f = *state;
    struct hf_driver_disk *disk = add_disk(f, "ext4");
    mark_error(disks[0].device);
    char *const arguments[] = {(char[]){"debugfs"},  (char[]){"-w"},  (char[]){"-R"},
                               (char[]){"clri <2>"}, disks[0].device, NULL};
    assert_int_equal(run_program(arguments), 0);
    assert_int_equal(do_mount(f), HF_DRV_CORRUPT_FS);
    assert_non_null(strstr(f->reply.text, "run: e2fsck -f /dev/loop"));
    assert_false(is_mounted(disk));
}

static void disk_facts(void **state)
{
    struct fixture *f = *state;
    uint64_t bytes = 0;
    bool in_use = true;
    int fd = -1;
    dev_t number;
    add_disk(f, "ext4");
    const char *device = disks[0].device;
    assert_int_equal(hf_disk_open(device, &fd), 0);
    assert_int_equal(hf_disk_size(fd, &bytes), 0);
    assert_int_equal(bytes, 32u * 1024 * 1024);
    assert_int_equal(hf_disk_flush(fd), 0);
    (void)close(fd);
    assert_int_equal(hf_disk_in_use(device, &in_use), 0);
    assert_false(in_use);
    assert_int_equal(hf_disk_number(device, &number), 0);
    assert_false(hf_disk_is_partition(number));
    assert_int_equal(hf_disk_open("/dev/null", &fd), -ENOTBLK);
    assert_int_equal(hf_disk_number("/dev/hf-test-none", &number), -ENOENT);
}

/* A loop device has no reservations: said so where they are asked for, nothing changed. */
static void no_reservations(void **state)
{
    struct fixture *f = *state;
    add_disk(f, "ext4");
    f->request.cluster_tag = 7;
    f->request.node = 1;
    f->request.generation = 1;
    hf_reservation_acquire(&f->request, &f->reply);
    assert_int_equal(f->reply.status, HF_DRV_OK); /* where another fence stands before it */
    f->request.reserve = true;
    hf_reservation_acquire(&f->request, &f->reply);
    assert_int_equal(f->reply.status, HF_DRV_UNSUPPORTED);
    memset(&f->reply, 0, sizeof(f->reply));
    hf_reservation_release(&f->request, &f->reply);
    assert_int_equal(f->reply.status, HF_DRV_UNSUPPORTED);
    (void)snprintf(f->request.disks[0].device, HF_DRIVER_PATH_MAX, "/dev/hf-test-none");
    hf_reservation_acquire(&f->request, &f->reply);
    assert_int_equal(f->reply.status, HF_DRV_NO_DEVICE);
}

static bool others_may_read(const char *device)
{
    int fd = open(device, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    bool free = flock(fd, LOCK_SH | LOCK_NB) == 0;
    (void)close(fd);
    return free;
}

/* A command that aborts waits for this node's reads, but not for one that hangs. */
static void reads_and_aborts_take_turns(void **state)
{
    struct fixture *f = *state;
    int reads = -1, aborts = -1;
    const char *device = add_disk(f, "")->device;
    assert_int_equal(hf_disk_open(device, &reads), 0);
    assert_int_equal(hf_disk_open(device, &aborts), 0);

    hf_disk_read_begin(reads);
    hf_disk_alone(aborts);
    assert_true(others_may_read(device));
    hf_disk_turn_end(reads);

    hf_disk_alone(aborts);
    assert_false(others_may_read(device));
    hf_disk_turn_end(aborts);
    assert_true(others_may_read(device));
    (void)close(reads);
    (void)close(aborts);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_fixture, drop_fixture)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(ext4),
        TEST(name_of_another_disk),
        TEST(names_that_were_exchanged),
        TEST(xfs),
        TEST(wrong_file_system),
        TEST(disk_without_size_is_not_blank),
        TEST(options_are_tried),
        TEST(bad_options_undo_earlier_disks),
        TEST(place_is_taken),
        TEST(hidden_mount_is_found),
        TEST(holders_ext4),
        TEST(holders_xfs),
        TEST(busy_names_the_holder),
        TEST(kill_ext4),
        TEST(kill_xfs),
        TEST(error_mark_is_repaired),
        TEST(corruption_is_for_people),
        TEST(disk_facts),
        TEST(no_reservations),
        TEST(reads_and_aborts_take_turns),
    };
    if (geteuid() != 0 || access("/dev/loop-control", R_OK | W_OK) < 0) {
        (void)printf("skipped: needs root and loop devices\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
