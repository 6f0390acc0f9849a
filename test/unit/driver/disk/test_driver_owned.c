/*
 * Whose is a disk? By planted folders of /sys, whether two devices are one; by two loop devices
 * that the test attaches, whether another instance has one.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "driver/disk/disk.h"
#include "driver/disk/kin.h"
#include "driver/disk/owned.h"
#include "driver/disk/uses.h"
#include "test_driver_loop.h"

/* ---- Kin ---- */

static char sys[] = "/tmp/hf-sys-XXXXXX";

static void make_folders(const char *path)
{
    char part[512];
    for (const char *at = strchr(path + 1, '/'); at; at = strchr(at + 1, '/')) {
        snprintf(part, sizeof(part), "%.*s", (int)(at - path), path);
        assert_true(mkdir(part, 0755) == 0 || errno == EEXIST);
    }
}

static void plant(const char *folder, const char *file, const char *text)
{
    char path[512];
    snprintf(path, sizeof(path), "%s/devices/%s/%s", sys, folder, file);
    make_folders(path);
    FILE *out = fopen(path, "we");
    assert_non_null(out);
    assert_true(fprintf(out, "%s\n", text) > 0);
    assert_int_equal(fclose(out), 0);
}

/* A device in its folder, and under its number. */
static dev_t device(const char *folder, unsigned first, unsigned second)
{
    char path[512];
    char target[512];
    char number[32];
    snprintf(number, sizeof(number), "%u:%u", first, second);
    plant(folder, "dev", number);
    snprintf(path, sizeof(path), "%s/dev/block/%s", sys, number);
    snprintf(target, sizeof(target), "../../devices/%s", folder);
    make_folders(path);
    assert_int_equal(symlink(target, path), 0);
    return makedev(first, second);
}

static void stands_on(const char *folder, const char *name, const char *number)
{
    char file[128];
    snprintf(file, sizeof(file), "slaves/%s/dev", name);
    plant(folder, file, number);
}

static enum hf_kin kin(dev_t one, dev_t two)
{
    static struct hf_kin_line first, second;
    hf_kin_read_in(sys, one, &first);
    hf_kin_read_in(sys, two, &second);
    enum hf_kin found = hf_kin_compare(&first, &second);
    assert_int_equal(hf_kin_compare(&second, &first), found);
    return found;
}

static void one_disk_by_what_it_is(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(sys));
    dev_t sdb = device("sdb", 8, 16), sdc = device("sdc", 8, 32), sdd = device("sdd", 8, 48);
    dev_t sdb1 = device("sdb/sdb1", 8, 17), sdb2 = device("sdb/sdb2", 8, 18);
    dev_t sdc1 = device("sdc/sdc1", 8, 33);
    dev_t mapped = device("dm-0", 253, 0), volume = device("dm-1", 253, 1);
    dev_t second = device("dm-2", 253, 2), vda = device("vda", 254, 0),
          vdb = device("vdb", 254, 16);
    plant("sdb", "device/wwid", "naa.6001");
    plant("sdc", "device/wwid", "naa.6001"); /* another path */
    plant("sdd", "device/wwid", "naa.6002");
    plant("sdb/sdb1", "partition", "1");
    plant("sdb/sdb2", "partition", "2");
    plant("sdc/sdc1", "partition", "1");
    plant("dm-0", "dm/uuid", "mpath-36001");
    stands_on("dm-0", "sdb", "8:16");
    stands_on("dm-0", "sdc", "8:32");
    plant("dm-1", "dm/uuid", "LVM-a");
    stands_on("dm-1", "sdd", "8:48");
    plant("dm-2", "dm/uuid", "LVM-b");
    stands_on("dm-2", "sdd", "8:48");
    assert_int_equal(kin(sdb, sdb), HF_KIN_SAME);
    assert_int_equal(kin(sdb, sdc), HF_KIN_ALIKE);
    assert_int_equal(kin(sdb, sdd), HF_KIN_NONE);
    assert_int_equal(kin(sdb, sdb1), HF_KIN_SAME);
    assert_int_equal(kin(sdc, sdb1), HF_KIN_ALIKE);
    assert_int_equal(kin(sdb1, sdc1), HF_KIN_ALIKE);
    assert_int_equal(kin(sdb1, sdb2), HF_KIN_PARTS);
    assert_int_equal(kin(mapped, sdc), HF_KIN_SAME);
    assert_int_equal(kin(mapped, sdb1), HF_KIN_PARTS);
    assert_int_equal(kin(volume, sdd), HF_KIN_SAME);
    assert_int_equal(kin(volume, second), HF_KIN_PARTS);
    assert_int_equal(kin(volume, mapped), HF_KIN_NONE);
    assert_int_equal(kin(vda, vda), HF_KIN_SAME);
    assert_int_equal(kin(vda, vdb), HF_KIN_NONE); /* that they tell no number is none in common */
}

static int remove_sys(void **state)
{
    char command[64];
    (void)state;
    snprintf(command, sizeof(command), "rm -r -- %s", sys);
    return system(command);
}

/* ---- Instances ---- */

static struct loop_disk loops[2];

#define DISK loops[0].device
#define OTHER loops[1].device
#define TAG 7

static char alias[] = "/tmp/hf-alias-XXXXXX"; /* a second name of DISK */

static void tell(unsigned slot, const char *instance, uint16_t node, uint32_t generation,
                 bool begun, uint64_t since_ms, const char *disk)
{
    struct hf_owned owned;
    memset(&owned, 0, sizeof(owned));
    owned.node = node;
    owned.generation = generation;
    owned.begun = begun;
    owned.since_ms = since_ms;
    snprintf(owned.instance, sizeof(owned.instance), "%s", instance);
    snprintf(owned.devices[0], sizeof(owned.devices[0]), "%s", disk);
    hf_owned_tell(slot, &owned);
}

static struct hf_driver_request request_of(const char *instance, uint16_t node, uint32_t generation,
                                           bool reserve)
{
    struct hf_driver_request request = {
        .node = node, .generation = generation, .cluster_tag = TAG, .reserve = reserve};
    snprintf(request.instance, sizeof(request.instance), "%s", instance);
    return request;
}

static int open_owned(void **state)
{
    (void)state;
    if (geteuid() != 0 || access("/dev/loop-control", R_OK | W_OK) < 0) {
        print_message("skipped: needs root and loop devices\n");
        exit(77);
    }
    loop_attach(&loops[0], 1);
    loop_attach(&loops[1], 1);
    int fd = mkstemp(alias);
    assert_true(fd >= 0 && close(fd) == 0 && unlink(alias) == 0);
    assert_int_equal(symlink(DISK, alias), 0);
    return hf_owned_open();
}

static int remove_disks(void **state)
{
    (void)state;
    loop_detach(&loops[0]);
    loop_detach(&loops[1]);
    return unlink(alias);
}

static void a_key_is_the_other_instances(void **state)
{
    struct hf_driver_request b = request_of("b", 2, 9, true);
    struct hf_owned other;
    (void)state;
    assert_false(hf_owned_key(&b, DISK, hf_key_make(TAG, 1, 4), &other));
    tell(3, "a", 1, 4, true, 0, alias);
    assert_true(hf_owned_key(&b, DISK, hf_key_make(TAG, 1, 4), &other));
    assert_string_equal(other.instance, "a");
    assert_false(hf_owned_key(&b, OTHER, hf_key_make(TAG, 1, 4), &other));
    assert_false(hf_owned_key(&b, DISK, hf_key_make(TAG, 1, 3), &other)); /* one of its past */
    assert_false(hf_owned_key(&b, DISK, hf_key_make(TAG, 2, 4), &other));
    assert_false(hf_owned_key(&b, DISK, hf_key_make(8, 1, 4), &other));
    struct hf_driver_request a = request_of("a", 2, 5, true);
    assert_false(hf_owned_key(&a, DISK, hf_key_make(TAG, 1, 4), &other));
    tell(3, "a", 0, 4, true, 0, ""); /* it is offline: what stands there is left over */
    assert_false(hf_owned_key(&b, DISK, hf_key_make(TAG, 1, 4), &other));
}

/* Of two that are given to nodes at once, without keys or with the same one, exactly one goes on.
 */
static void one_of_two_is_first(void **state)
{
    struct hf_owned other;
    (void)state;
    for (int reserve = 0; reserve < 2; reserve++) {
        for (uint64_t since_a = 10; since_a <= 12; since_a++) {
            struct hf_driver_request a = request_of("a", 1, 1, reserve);
            struct hf_driver_request b = request_of("b", 1, 1, reserve);
            tell(0, "a", 1, 1, false, since_a, DISK);
            tell(1, "b", 1, 1, false, 11, alias);
            assert_int_equal(hf_owned_first(&a, DISK, &other), since_a == 12);
            assert_int_equal(hf_owned_first(&b, alias, &other), since_a != 12);
            assert_false(hf_owned_first(&a, OTHER, &other));
        }
    }
    /* What has begun has the disk, whoever was first. */
    struct hf_driver_request a = request_of("a", 1, 1, false);
    tell(0, "a", 1, 1, false, 10, DISK);
    tell(1, "b", 2, 5, true, 11, alias);
    assert_true(hf_owned_first(&a, DISK, &other));
    /* With reservations its key tells. */
    a.reserve = true;
    assert_false(hf_owned_first(&a, DISK, &other));
}

/* What another instance has on this node is nothing of this one's that could be ended. */
static void disks_of_others_are_left(void **state)
{
    static struct hf_driver_request a, own;
    (void)state;
    a = request_of("a", 1, 1, true);
    snprintf(a.disks[a.disk_count++].device, HF_DRIVER_PATH_MAX, "%s", DISK);
    snprintf(a.disks[a.disk_count++].device, HF_DRIVER_PATH_MAX, "%s", OTHER);
    tell(0, "a", 0, 1, true, 10, "");
    tell(1, "b", 2, 5, true, 11, alias);
    assert_int_equal(hf_owned_leave(&a, &own)->disk_count, 2);
    tell(1, "b", 1, 5, false, 11, alias);
    assert_int_equal(hf_owned_leave(&a, &own)->disk_count, 2);
    tell(1, "b", 1, 5, true, 11, alias);
    assert_int_equal(hf_owned_leave(&a, &own)->disk_count, 1);
    assert_string_equal(own.disks[0].device, OTHER);
    assert_string_equal(own.instance, "a");
}

/* Who looks for what uses a disk is told of the instance, not of its processes and mounts. */
static void a_disk_in_use_is_an_instances(void **state)
{
    static struct hf_driver_request a;
    struct hf_driver_reply reply = {0};
    char text[HF_DRIVER_TEXT_MAX];
    (void)state;
    a = request_of("a", 1, 1, true);
    snprintf(a.disks[a.disk_count++].device, HF_DRIVER_PATH_MAX, "%s", DISK);
    tell(0, "a", 1, 1, false, 10, DISK);
    tell(1, "b", 2, 5, true, 11, alias);
    assert_int_equal(hf_uses_explain(&a, DISK, text, sizeof(text)), HF_FINDING_OTHER);
    tell(1, "b", 1, 5, true, 11, alias);
    assert_int_equal(hf_uses_explain(&a, DISK, text, sizeof(text)), HF_FINDING_DISK_TAKEN);
    assert_string_equal(text, "the disk belongs to instance b");
    assert_int_equal(hf_uses_explain(&a, OTHER, text, sizeof(text)), HF_FINDING_OTHER);
    hf_disk_uses(&a, &reply); /* nothing holds it, so there is nothing to tell */
    assert_string_equal(reply.text, "");
}

int main(void)
{
    const struct CMUnitTest kin_tests[] = {
        cmocka_unit_test_teardown(one_disk_by_what_it_is, remove_sys),
    };
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_is_the_other_instances),
        cmocka_unit_test(one_of_two_is_first),
        cmocka_unit_test(disks_of_others_are_left),
        cmocka_unit_test(a_disk_in_use_is_an_instances),
    };
    int failed = cmocka_run_group_tests_name("kin", kin_tests, NULL, NULL);
    return failed ? failed : cmocka_run_group_tests_name("owned", tests, open_owned, remove_disks);
}
