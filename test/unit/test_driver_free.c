/* After a stop a disk is free, whatever used it: on a loop device, in real namespaces. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "skip.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/swap.h>
#include <sys/wait.h>
#include <unistd.h>

#include "driver/disk/disk.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/owned.h"
#include "driver/disk/uses.h"
#include "driver/driver.h"
#include "test_driver_loop.h"

static char root[64];
static struct loop_disk loop;
static struct hf_driver_request request;
static struct hf_driver_reply reply;
static pid_t child; /* 0 = none */

static int run(const char *command)
{
    char text[512];
    (void)snprintf(text, sizeof(text), "%s", command);
    char *const arguments[] = {(char[]){"sh"}, (char[]){"-c"}, text, NULL};
    return run_program(arguments);
}

__attribute__((format(printf, 1, 2))) static int shell(const char *format, ...)
{
    char text[400];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    return run(text);
}

static const char *in_root(const char *name)
{
    static char paths[4][128];
    static unsigned next;
    char *path = paths[next++ % 4];
    (void)snprintf(path, sizeof(paths[0]), "%s/%s", root, name);
    return path;
}

static void do_mount(void)
{
    memset(&reply, 0, sizeof(reply));
    hf_filesystem_mount(&request, &reply);
    assert_string_equal(reply.text, "");
    assert_int_equal(reply.status, HF_DRV_OK);
}

/* A disk with a file system, mounted through a link. */
static int make_disk(void **unused)
{
    (void)unused;
    (void)snprintf(root, sizeof(root), "/tmp/hf-test-free-XXXXXX");
    assert_non_null(mkdtemp(root));
    assert_int_equal(mount("none", root, "tmpfs", 0, ""), 0);
    assert_int_equal(mount(NULL, root, NULL, MS_PRIVATE, NULL), 0);
    loop_attach(&loop, 64);
    assert_int_equal(shell("mkfs.ext4 -q %s", loop.device), 0);
    request = (struct hf_driver_request){.disk_count = 1, .deadline_ms = 600000, .reserve = true};
    struct hf_driver_disk *disk = &request.disks[0];
    (void)snprintf(disk->device, sizeof(disk->device), "%s", loop.device);
    (void)snprintf(disk->mount, sizeof(disk->mount), "%s", in_root("link"));
    (void)snprintf(disk->type, sizeof(disk->type), "ext4");
    assert_int_equal(mkdir(in_root("real"), 0755), 0);
    assert_int_equal(mkdir(in_root("other"), 0755), 0);
    assert_int_equal(symlink("real", disk->mount), 0);
    do_mount();
    return 0;
}

static void end_child(void)
{
    if (child) {
        (void)kill(child, SIGKILL);
        (void)waitpid(child, NULL, 0);
    }
    child = 0;
}

static int drop_disk(void **unused)
{
    (void)unused;
    end_child();
    (void)shell("swapoff %s/real/swap; umount -R %s", root, root);
    loop_detach(&loop);
    return rmdir(root);
}

/* Nothing has it: a new mount would not share an old one's cache. */
static void assert_free(void)
{
    struct hf_uses uses;
    dev_t number;
    bool held = true;
    assert_int_equal(hf_disk_in_use(loop.device, &held), 0);
    assert_false(held);
    assert_int_equal(hf_disk_number(loop.device, &number), 0);
    assert_false(hf_uses_is_alive(number));
    hf_uses_find(number, &uses);
    assert_int_equal(uses.count, 0);
}

static void unmount_to_free(void)
{
    memset(&reply, 0, sizeof(reply));
    hf_filesystem_unmount(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_free();
}

static void assert_told(const char *what)
{
    if (!strstr(reply.text, what))
        fail_msg("\"%s\" is not in \"%s\"", what, reply.text);
}

/* Waits until it is ready; do_this returns whether that went well. */
static void start_child(bool (*do_this)(void))
{
    int ready[2];
    char byte = 0;
    assert_int_equal(pipe(ready), 0);
    child = fork();
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)prctl(PR_SET_NAME, "backup");
        byte = do_this() ? 'y' : 'n';
        if (write(ready[1], &byte, 1) != 1)
            _exit(1);
        for (;;)
            (void)pause();
    }
    (void)close(ready[1]);
    assert_int_equal(read(ready[0], &byte, 1), 1);
    assert_int_equal(byte, 'y');
    (void)close(ready[0]);
}

static int keep_last(void *user, const struct hf_driver_reply *said)
{
    *(struct hf_driver_reply *)user = *said;
    return 0;
}

static void through_a_link(void **unused)
{
    (void)unused;
    do_mount(); /* it is recognised */
    request.engine = (struct hf_driver_engine){.type = "postgresql"};
    request.reserve = false;
    hf_inspect(&request, keep_last, &reply);
    assert_true(reply.inspect.mounted);
    request.barred = request.wanted = true; /* a disk of that name, and not the instance's */
    hf_inspect(&request, keep_last, &reply);
    assert_false(reply.inspect.mounted);
    request.barred = request.wanted = false;
    request.reserve = true;
    unmount_to_free();
    assert_string_equal(reply.text, "");
    do_mount();
    assert_int_equal(unlink(in_root("link")), 0); /* the link leads elsewhere by now */
    assert_int_equal(symlink("other", in_root("link")), 0);
    unmount_to_free();
}

static void to_nowhere(void **unused)
{
    (void)unused;
    unmount_to_free();
    assert_int_equal(rmdir(in_root("real")), 0);
    hf_filesystem_mount(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    assert_told("is a symbolic link to a missing directory");
}

static void second_mount(void **unused)
{
    (void)unused;
    assert_int_equal(mount(in_root("real"), in_root("other"), NULL, MS_BIND, NULL), 0);
    unmount_to_free();
    assert_told("other");
}

static bool in_own_namespace(void)
{
    return unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_PRIVATE | MS_REC, NULL) == 0;
}

static void in_a_container(void **unused)
{
    (void)unused;
    start_child(in_own_namespace);
    unmount_to_free();
    assert_string_equal(reply.text, "");                /* nothing was ended */
    assert_int_equal(waitpid(child, NULL, WNOHANG), 0); /* it only lost the mount */
}

static bool in_own_namespace_at_work(void)
{
    return in_own_namespace() && chdir(in_root("real")) == 0;
}

static void in_a_container_at_work(void **unused)
{
    (void)unused;
    start_child(in_own_namespace_at_work);
    unmount_to_free();
    assert_told("backup (");
    assert_int_equal(waitpid(child, NULL, 0), child);
    child = 0;
}

static bool in_own_user_namespace(void)
{
    return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 &&
           mount(NULL, "/", NULL, MS_PRIVATE | MS_REC, NULL) == 0;
}

/* A container without rights: its mounts are locked together, and go with its processes. */
static void in_a_container_of_a_user(void **unused)
{
    (void)unused;
    start_child(in_own_user_namespace);
    unmount_to_free();
    assert_told("backup (");
    assert_int_equal(waitpid(child, NULL, 0), child);
    child = 0;
}

static bool works_below(void)
{
    return chdir(in_root("real/below")) == 0;
}

/* What is mounted below is taken out of the way; its users may go on, wherever that lives. */
static void mounted_below(void **unused)
{
    (void)unused;
    assert_int_equal(mkdir(in_root("real/below"), 0755), 0);
    assert_int_equal(mount("none", in_root("real/below"), "tmpfs", 0, ""), 0);
    start_child(works_below);
    unmount_to_free();
    assert_told("mounted on ");
    assert_int_equal(waitpid(child, NULL, WNOHANG), 0);
}

static void in_an_overlay(void **unused)
{
    (void)unused;
    int r = shell("cd %s && mkdir real/a real/b real/c && mount -t overlay -o "
                  "lowerdir=%s/real/a,upperdir=%s/real/b,workdir=%s/real/c none other",
                  root, root, root, root);
    if (r != 0)
        skip_because("cannot mount an overlay");
    unmount_to_free();
}

/* An image on the disk, mounted: by a loop device, which keeps the file open. */
static void by_a_loop_device(void **unused)
{
    (void)unused;
    assert_int_equal(shell("cd %s && truncate -s 8M real/image && mkfs.ext4 -q -F real/image && "
                           "mount -o loop real/image other",
                           root),
                     0);
    unmount_to_free();
    assert_told("loop device /dev/loop");
}

static char opened[32];

static bool has_a_device_open(void)
{
    return open(opened, O_RDONLY | O_CLOEXEC) >= 0;
}

static void by_a_loop_device_in_use(void **unused)
{
    (void)unused;
    assert_int_equal(
        shell("cd %s && truncate -s 8M real/image && losetup -f --show real/image > name", root),
        0);
    FILE *file = fopen(in_root("name"), "re");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "%31s", opened), 1);
    (void)fclose(file);
    start_child(has_a_device_open);
    unmount_to_free();
    assert_told("backup (");
}

/* O_EXCL does not tell these. */
static void by_a_loop_device_of_the_disk(void **unused)
{
    (void)unused;
    assert_int_equal(shell("losetup -r -f %s", loop.device), 0);
    unmount_to_free();
    assert_told("loop device /dev/loop");
}

static void by_swap(void **unused)
{
    (void)unused;
    int r = shell("cd %s/real && dd if=/dev/zero of=swap bs=1M count=2 && chmod 600 swap && "
                  "mkswap swap && swapon swap",
                  root);
    if (r != 0)
        skip_because("cannot enable a swap file");
    unmount_to_free();
    assert_told("real/swap");
}

static const char *look(bool here)
{
    request.here = here;
    memset(&reply, 0, sizeof(reply));
    hf_disk_uses(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    return reply.text;
}

/* What is told before it matters: here what a stop could not end at once; elsewhere all of it. */
static void looked_at_before(void **unused)
{
    (void)unused;
    assert_string_equal(look(true), "");
    assert_non_null(strstr(look(false), "real (umount "));
    int r = shell("cd %s/real && dd if=/dev/zero of=swap bs=1M count=2 && chmod 600 swap && "
                  "mkswap swap && swapon swap",
                  root);
    if (r == 0)
        assert_non_null(strstr(look(true), "(swapoff "));
    struct hf_owned other;
    memset(&other, 0, sizeof(other));
    assert_int_equal(hf_owned_open(), 0);
    other.node = request.node = 1;
    (void)snprintf(other.instance, sizeof(other.instance), "main");
    (void)snprintf(other.devices[0], sizeof(other.devices[0]), "%s", request.disks[0].device);
    hf_owned_tell(0, &other); /* what uses it is that instance's, and not to be ended */
    assert_string_equal(look(false), "the disk belongs to instance main");
    memset(&other, 0, sizeof(other));
    hf_owned_tell(0, &other);
    request.node = 0;
    unmount_to_free();
    assert_string_equal(look(false), "");
}

static bool keeps_a_file(void)
{
    return open(in_root("real/file"), O_CREAT | O_RDWR | O_CLOEXEC, 0600) >= 0;
}

/* It is in no mount table, and lives. */
static void detached_in_use(void **unused)
{
    (void)unused;
    start_child(keeps_a_file);
    assert_int_equal(umount2(in_root("real"), MNT_DETACH), 0);
    unmount_to_free();
    assert_told("backup (");
}

/* Uninterruptible: on a file system that stands still. */
static bool writes_where_nothing_moves(void)
{
    if (chdir(in_root("real")) < 0)
        return false;
    if (fork() != 0)
        return true;
    (void)prctl(PR_SET_NAME, "stuck");
    _exit(open(in_root("other/file"), O_CREAT | O_RDWR | O_CLOEXEC, 0600) < 0);
}

static bool is_stuck(void)
{
    return shell("ps -eo stat=,comm= | grep -q '^D.* stuck$'") == 0;
}

/* Others need not wait for it: they take the disk by reservation. */
static void by_a_process_that_cannot_die(void **unused)
{
    (void)unused;
    struct loop_disk second;
    loop_attach(&second, 32);
    assert_int_equal(
        shell("mkfs.ext4 -q %s && mount %s %s/other", second.device, second.device, root), 0);
    assert_int_equal(shell("fsfreeze -f %s/other", root), 0);
    assert_int_equal(shell("echo written > %s/real/late", root), 0);
    start_child(writes_where_nothing_moves);
    bool stuck = false;
    for (int i = 0; i < 1000 && !stuck; i++)
        stuck = is_stuck();
    memset(&reply, 0, sizeof(reply));
    hf_filesystem_unmount(&request, &reply);
    struct hf_driver_reply first = reply;
    request.stop_mode = HF_STOP_KILL; /* as the core does next */
    hf_filesystem_unmount(&request, &reply);
    assert_int_equal(shell("fsfreeze -u %s/other", root), 0);
    assert_int_equal(reply.status, HF_DRV_BUSY);
    reply = first;
    assert_int_equal(reply.status, HF_DRV_BUSY);
    assert_told("held by stuck (");
    unmount_to_free();
    do_mount();
    assert_int_equal(shell("grep -q written %s/real/late", root), 0);
    unmount_to_free();
    assert_int_equal(shell("umount %s/other", root), 0);
    loop_detach(&second);
}

/* The disk went away under its mount: nothing but its place tells which one it was. */
static void disk_is_gone(void **unused)
{
    (void)unused;
    (void)snprintf(request.disks[0].device, sizeof(request.disks[0].device), "/dev/hf-test-none");
    unmount_to_free();
}

static void refused_with_names(void **unused)
{
    (void)unused;
    request.deadline_ms = 500;
    int fd = open(in_root("real"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(mount(in_root("real"), in_root("other"), NULL, MS_BIND, NULL), 0);
    assert_int_equal(umount2(in_root("real"), MNT_DETACH), 0);
    memset(&reply, 0, sizeof(reply));
    hf_filesystem_mount(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_BUSY);
    assert_told("other (umount ");
    assert_told("held by test_driver_fre");
    assert_int_equal(close(fd), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_disk, drop_disk)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(through_a_link),
        TEST(to_nowhere),
        TEST(second_mount),
        TEST(in_a_container),
        TEST(in_a_container_at_work),
        TEST(in_a_container_of_a_user),
        TEST(mounted_below),
        TEST(in_an_overlay),
        TEST(by_a_loop_device),
        TEST(by_a_loop_device_in_use),
        TEST(by_a_loop_device_of_the_disk),
        TEST(by_swap),
        TEST(looked_at_before),
        TEST(detached_in_use),
        TEST(by_a_process_that_cannot_die),
        TEST(disk_is_gone),
        TEST(refused_with_names),
    };
    if (geteuid() != 0 || access("/dev/loop-control", R_OK | W_OK) < 0) {
        (void)printf("skipped: needs root and loop devices\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
