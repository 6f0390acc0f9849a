/* Data stamps on real file systems: a database on ext4, with a second disk on XFS. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "driver/disk/stamp.h"
#include "test_driver_loop.h"

#define DISKS 2

static char root[32];
static struct loop_disk disks[DISKS];
static struct hf_driver_request request;

/* Runs in the directory that contains the mount points d0 and d1. */
static void shell(const char *command)
{
    char line[256];
    (void)snprintf(line, sizeof(line), "cd %s && %s", root, command);
    char *const arguments[] = {(char[]){"sh"},  (char[]){"-ec"}, line, (char[]){"sh"},
                               disks[0].device, disks[1].device, NULL};
    assert_int_equal(run_program(arguments), 0);
}

static void expect_mount(uint64_t lowest, uint32_t missing)
{
    struct hf_driver_reply reply = {0};
    hf_filesystem_mount(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_int_equal(reply.stamp.value, lowest);
    assert_int_equal(reply.stamp.missing, missing);
}

/* Returns 0 if the write failed. */
static uint64_t advance(uint64_t least)
{
    struct hf_driver_reply reply = {0};
    request.stamp = least;
    hf_disk_stamp_write(&request, &reply);
    assert_int_equal(reply.status == HF_DRV_OK, reply.stamp.value != 0);
    return reply.stamp.value;
}

static int set_up(void **state)
{
    (void)state;
    request = (struct hf_driver_request){.instance = "shop",
                                         .disk_count = DISKS,
                                         .stamp = 1,
                                         .disks = {{.type = "ext4"}, {.type = "xfs"}},
                                         .engine = {.type = "mariadb", .user = "nobody"}};
    (void)snprintf(root, sizeof(root), "/tmp/hf-test-stamp-XXXXXX");
    assert_non_null(mkdtemp(root));
    (void)snprintf(request.engine.data, sizeof(request.engine.data), "%s/d0/data", root);
    for (unsigned d = 0; d < DISKS; d++) {
        loop_attach(&disks[d], d ? 320 : 16);
        (void)snprintf(request.disks[d].device, HF_DRIVER_PATH_MAX, "%.64s", disks[d].device);
        (void)snprintf(request.disks[d].mount, HF_DRIVER_PATH_MAX, "%s/d%u", root, d);
    }
    shell("chmod 755 .; mkfs.ext4 -qF $1; mkfs.xfs -qf $2");
    expect_mount(UINT64_MAX, DISKS);
    shell("install -d -o nobody -m 750 d0/data");
    assert_int_equal(advance(10), 10);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned d = 0; d < DISKS; d++) {
        (void)umount2(request.disks[d].mount, MNT_DETACH);
        loop_detach(&disks[d]);
    }
    shell("rm -r $PWD");
    return 0;
}

static void one_disk_is_reverted(void **state)
{
    (void)state;
    shell("umount d0; cp $1 snapshot");
    assert_int_equal(advance(20), 0);
    expect_mount(10, 0);
    assert_int_equal(advance(5), 11);
    shell("umount d0 d1; dd if=snapshot of=$1 bs=1M conv=fsync status=none");
    expect_mount(10, 0);
    assert_int_equal(advance(5), 12);
}

static void data_directory_is_restored(void **state)
{
    (void)state;
    shell("cp -a d0/data backup; test $(stat -c %U:%a backup/*) = nobody:640");
    assert_int_equal(advance(20), 20);
    shell("rm d0/data/*");
    expect_mount(20, 1);
    shell("cp -a backup/. d0/data");
    expect_mount(10, 0);
    shell("sed -i s/shop/shop2/ d0/data/*");
    expect_mount(20, 1);
}

static void full_and_read_only_disks(void **state)
{
    (void)state;
    shell("cat /dev/zero >d0/filler 2>/dev/null || sync -f d0");
    assert_int_equal(advance(20), 20);
    shell("mount -o remount,ro d1");
    assert_int_equal(advance(30), 0);
    expect_mount(20, 0);
    memcpy(request.disks[1].options, "ro", 3);
    assert_int_equal(advance(40), 40);
    expect_mount(40, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_disk_is_reverted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(data_directory_is_restored, set_up, tear_down),
        cmocka_unit_test_setup_teardown(full_and_read_only_disks, set_up, tear_down),
    };
    if (geteuid() != 0 || access("/dev/loop-control", R_OK | W_OK) < 0) {
        (void)printf("skipped: needs root and loop devices\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
