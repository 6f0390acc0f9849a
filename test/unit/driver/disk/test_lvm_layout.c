/* Which physical volumes a logical volume needs, and when its RAID legs are known to be current. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "driver/disk/layers/lvm/layout.h"

#define PVS 6U

static struct hf_lvm_layout layout;
static struct {
    uint64_t events, failed;
} superblocks[PVS];

static void add_volume(const char *name, const char *type, const char *key, const char *rest)
{
    char quoted[32];
    (void)snprintf(quoted, sizeof(quoted), "= \"%s\"", type);
    hf_lvm_layout_visit(&layout, "logical_volumes", name, "id", "= \"x\"");
    hf_lvm_layout_visit(&layout, "logical_volumes", name, "creation_host", "= \"pv5\"");
    hf_lvm_layout_visit(&layout, "logical_volumes", name, "type", quoted);
    hf_lvm_layout_visit(&layout, "logical_volumes", name, key, rest);
}

/* Leg k of the volume "data" is on physical volume k, unless it is in the set removed. */
static void create(const char *type, unsigned legs, unsigned removed)
{
    char one[32];
    char two[32];
    free(layout.links);
    memset(&layout, 0, sizeof(layout));
    hf_lvm_layout_visit(&layout, "", "", "seqno", "= 2");
    hf_lvm_layout_visit(&layout, "", "", "extent_size", "= 8192");
    for (unsigned p = 0; p < PVS; p++) {
        (void)snprintf(one, sizeof(one), "pv%u", p);
        hf_lvm_layout_visit(&layout, "physical_volumes", one, "id", "= \"x\"");
        hf_lvm_layout_visit(&layout, "physical_volumes", one, "pe_start", "= 2048");
        superblocks[p].events = 1;
        superblocks[p].failed = 0;
    }
    for (unsigned k = 0; k < legs; k++) {
        (void)snprintf(one, sizeof(one), "\"data_rmeta_%u\",", k);
        (void)snprintf(two, sizeof(two), "\"data_rimage_%u\",", k);
        add_volume("data", type, one, two);
    }
    for (unsigned k = 0; k < 2 * legs; k++) {
        bool gone = removed >> k / 2 & 1;
        (void)snprintf(one, sizeof(one), "data_%s_%u", k % 2 ? "rimage" : "rmeta", k / 2);
        (void)snprintf(two, sizeof(two), "\"pv%u\",", k / 2);
        add_volume(one, gone ? "error" : "striped", gone ? "tags" : two, k % 2 ? "4" : "3");
    }
}

static bool read_block(void *user, unsigned pv, uint64_t offset,
                       uint8_t ret[HF_LVM_SUPERBLOCK_BYTES])
{
    (void)user;
    assert_int_equal(offset, 13U << 20);
    memset(ret, 0xff, HF_LVM_SUPERBLOCK_BYTES);
    hf_little_put(ret, 4, 0x64526d44U);
    hf_little_put(ret + 16, 8, superblocks[pv].events);
    hf_little_put(ret + 24, 8, superblocks[pv].failed);
    return true;
}

static struct hf_lvm_health without(uint64_t missing, const char *volume)
{
    return hf_lvm_assess(&(struct hf_lvm_survey){&layout, missing, read_block, NULL}, volume);
}

static void each_raid_level_has_its_tolerance(void **unused)
{
    static const struct {
        const char *type;
        unsigned legs, tolerated, fatal;
    } levels[] = {{"raid1", 2, 0x3e, 3}, {"raid1", 3, 5, 7},   {"raid5_ls+RESHAPE", 3, 2, 6},
                  {"raid6_zr", 5, 3, 7}, {"raid10", 4, 6, 12}, {"raid0_meta", 2, 4, 1},
                  {"mirror", 2, 4, 1}};
    (void)unused;
    for (size_t k = 0; k < sizeof(levels) / sizeof(levels[0]); k++) {
        create(levels[k].type, levels[k].legs, 0);
        assert_true(without(levels[k].tolerated, "data").complete);
        assert_false(without(levels[k].fatal, "data").complete);
    }
}

static void only_the_leg_that_recorded_the_failure_is_current(void **unused)
{
    (void)unused;
    create("raid1", 2, 0);
    assert_true(without(1, "data").unproven && without(2, "data").unproven);
    assert_false(without(4, "data").unproven);
    superblocks[0].events = 2;
    superblocks[0].failed = 2;
    assert_false(without(2, "data").unproven);
    assert_true(without(1, "data").unproven);
    assert_true(without(0, "data").leg_returned && !without(0, "data").diverged);
    superblocks[1].failed = 1;
    assert_true(without(0, "data").diverged);
}

static void an_outdated_record_proves_nothing(void **unused)
{
    (void)unused;
    create("raid1", 3, 0);
    superblocks[0].failed = 4;
    superblocks[1].events = 9;
    superblocks[1].failed = 1;
    assert_true(without(4, "data").unproven && without(6, "data").unproven);
}

static void a_removed_leg_needs_no_proof_and_holds_no_data(void **unused)
{
    (void)unused;
    create("raid1", 2, 2);
    struct hf_lvm_health health = without(0, "data");
    assert_true(health.complete && health.unsynchronized && !health.unproven);
    assert_false(without(1, "data").complete);
}

static void stacked_volumes_and_cycles(void **unused)
{
    (void)unused;
    create("raid1", 2, 0);
    add_volume("thin", "thin", "thin_pool", "= \"pool\"");
    add_volume("pool", "thin-pool", "pool", "= \"data\"");
    add_volume("pool", "thin-pool", "metadata", "= \"linear\"");
    add_volume("linear", "striped", "\"pv2\",", "0");
    add_volume("cycle", "thin", "thin_pool", "= \"cycle\"");
    assert_true(without(1, "thin").complete && without(1, "thin").unproven);
    assert_false(without(4, "thin").complete);
    assert_false(without(0, "cycle").complete || without(0, "absent").complete);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_raid_level_has_its_tolerance),
        cmocka_unit_test(only_the_leg_that_recorded_the_failure_is_current),
        cmocka_unit_test(an_outdated_record_proves_nothing),
        cmocka_unit_test(a_removed_leg_needs_no_proof_and_holds_no_data),
        cmocka_unit_test(stacked_volumes_and_cycles),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
