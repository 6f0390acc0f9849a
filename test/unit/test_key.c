/*
 * A renewal of the cluster's key: its files and boxes, and its rules in a world where power fails
 * and networks part at any moment.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/durable_file.h"
#include "daemon/modules/key_renewal/files.h"
#include "daemon/modules/key_renewal/seal.h"

#define OLD 1u
#define NEW 2u
#define NODES_MAX 5u
#define SEEDS 20000u

/* Each takes one of the rules away: the world must then go wrong. */
enum slip { NONE, GOES_ON_UNSURE, FORGETS_EARLY, NEVER_TRIES_OTHER, SLIPS };

struct world {
    unsigned count, seed;
    enum slip slip;
    struct node {
        struct hf_key_set has;
        uint64_t runs, reloaded;
        bool on, cut_off;
    } node[NODES_MAX];
    unsigned risk; /* per cent, that a node loses its power before one step of its own */
};

static bool chance(struct world *world, unsigned percent)
{
    return (unsigned)rand_r(&world->seed) % 100 < percent;
}

static bool lives(struct world *world, struct node *node)
{
    node->on &= !chance(world, world->risk);
    return node->on;
}

/* Who hears that node. */
static unsigned ring_of(struct world *world, unsigned n, struct node **ret)
{
    unsigned count = 0;
    for (unsigned m = 0; m < world->count; m++) {
        struct node *other = &world->node[m];
        bool heard = m == n || (!other->cut_off && !world->node[n].cut_off);
        if (other->on && heard && other->runs == world->node[n].runs)
            ret[count++] = other;
    }
    return count;
}

static void reload(struct world *world, struct node **ring, unsigned count)
{
    for (unsigned m = 0; m < count; m++)
        if (lives(world, ring[m]))
            ring[m]->runs = ring[m]->has.in_file;
}

/* What key_renewal.c does when that node asks. */
static void turn(struct world *world, unsigned n)
{
    struct node *ring[NODES_MAX], *asker = &world->node[n];
    struct hf_key_set has[NODES_MAX];
    unsigned count = ring_of(world, n, ring);
    bool whole = count == world->count;
    if (!asker->on || !asker->has.next)
        return;
    if (2 * count <= world->count) {
        if (world->slip != NEVER_TRIES_OTHER && chance(world, 30)) {
            asker->has.in_file = hf_key_other(&asker->has);
            asker->reloaded = 0;
            reload(world, ring, count);
        }
        return;
    }
    for (unsigned m = 0; m < count; m++)
        has[m] = ring[m]->has;
    struct hf_key_choice verdict =
        hf_key_choose(has, count, whole || world->slip == GOES_ON_UNSURE);
    bool ends = verdict.in_all && asker->reloaded == verdict.key && asker->runs == verdict.key;
    for (unsigned m = 0; verdict.key && !verdict.in_all && m < count; m++) {
        if (lives(world, ring[m]) && ring[m]->has.next)
            ring[m]->has.decided |= verdict.decided;
        if (lives(world, ring[m]))
            ring[m]->has.in_file = verdict.key;
    }
    if (verdict.key && verdict.in_all && !ends) {
        asker->reloaded = verdict.key;
        reload(world, ring, count);
    }
    for (unsigned m = 0;
         verdict.key && ends && (whole || world->slip == FORGETS_EARLY) && m < count; m++)
        if (lives(world, ring[m]))
            ring[m]->has = (struct hf_key_set){.in_file = ring[m]->has.in_file};
}

static void switch_on(struct node *node)
{
    if (!node->on)
        *node = (struct node){.has = node->has, .runs = node->has.in_file, .on = true};
}

static void begin(struct world *world)
{
    for (unsigned n = 0; n < world->count; n++) {
        struct node *node = &world->node[n];
        *node = (struct node){.has.in_file = OLD, .runs = OLD, .on = true};
        if (lives(world, node) && !chance(world, world->risk)) /* or its disk is full */
            node->has = (struct hf_key_set){OLD, OLD, NEW, false};
    }
}

/* The key that all have and run with, and no other; 0: they have not come to that. */
static uint64_t settled(const struct world *world)
{
    for (unsigned n = 0; n < world->count; n++) {
        const struct node *node = &world->node[n];
        if (node->has.next || node->runs != world->node[0].runs || node->has.in_file != node->runs)
            return 0;
    }
    return world->node[0].runs;
}

static uint64_t renew_amid_faults(unsigned seed, enum slip slip)
{
    struct world world = {.count = 2 + seed % 4, .seed = seed, .slip = slip, .risk = 8};
    begin(&world);
    for (unsigned t = seed % 60; t > 0; t--) {
        struct node *node = &world.node[(unsigned)rand_r(&world.seed) % world.count];
        if (chance(&world, 30))
            switch_on(node);
        node->cut_off ^= chance(&world, 10);
        turn(&world, (unsigned)rand_r(&world.seed) % world.count);
    }
    world.risk = 0;
    for (unsigned n = 0; n < world.count; n++) {
        switch_on(&world.node[n]);
        world.node[n].cut_off = false;
    }
    for (unsigned t = 0; t < 2000 && !settled(&world); t++)
        turn(&world, (unsigned)rand_r(&world.seed) % world.count);
    return settled(&world);
}

static void all_end_with_one_key(void **unused)
{
    unsigned ends[3] = {0};
    (void)unused;
    for (unsigned seed = 1; seed <= SEEDS; seed++)
        ends[renew_amid_faults(seed, NONE)]++;
    assert_int_equal(ends[0], 0);
    assert_true(ends[OLD] > SEEDS / 10 && ends[NEW] > SEEDS / 10);
}

static void each_rule_is_needed(void **unused)
{
    (void)unused;
    for (enum slip slip = GOES_ON_UNSURE; slip < SLIPS; slip++) {
        unsigned seed = 1;
        while (seed <= SEEDS && renew_amid_faults(seed, slip))
            seed++;
        assert_in_range(seed, 1, SEEDS);
    }
}

static void without_a_fault_nobody_is_parted(void **unused)
{
    struct node *ring[NODES_MAX];
    (void)unused;
    for (unsigned count = 1; count <= NODES_MAX; count++) {
        struct world world = {.count = count};
        begin(&world);
        for (unsigned t = 0; t < 3; t++) {
            turn(&world, 0);
            assert_int_equal(ring_of(&world, 0, ring), count);
        }
        assert_int_equal(settled(&world), NEW);
    }
}

static void only_its_node_opens_a_box(void **unused)
{
    struct hf_key_pair ours, other;
    uint8_t key[HF_COROSYNC_KEY_BYTES], opened[HF_COROSYNC_KEY_BYTES];
    char lock[HF_KEY_PUBLIC_TEXT], box[HF_KEY_BOX_TEXT];
    (void)unused;
    assert_int_equal(hf_corosync_key_make(key), 0);
    assert_true(hf_key_pair_make(&other, lock) && hf_key_pair_make(&ours, lock));
    assert_true(hf_key_seal(key, lock, box) && hf_key_open(&ours, box, opened));
    assert_memory_equal(key, opened, sizeof(key));
    assert_false(hf_key_open(&other, box, opened));
    box[100] = box[100] == '0' ? '1' : '0';
    assert_false(hf_key_open(&ours, box, opened));
    assert_false(hf_key_open(&ours, "", opened) || hf_key_seal(key, "abc", box));
}

static void both_are_kept_until_they_are_forgotten(void **unused)
{
    char folder[] = "/tmp/hf_key.XXXXXX", path[64];
    uint8_t old[128] = {1}, new[HF_COROSYNC_KEY_BYTES] = {2};
    uint64_t before = hf_key_fingerprint(old, sizeof(old)),
             next = hf_key_fingerprint(new, sizeof(new));
    struct hf_key_set has;
    (void)unused;
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof(path), "%s/authkey", folder);
    assert_int_equal(hf_key_offer(path, new), -ENOENT);
    assert_int_equal(hf_durable_file_write(path, old, sizeof(old), 0400), 0);
    assert_int_equal(hf_key_offer(path, new), 0);
    for (unsigned t = 0; t < 4; t++) {
        assert_int_equal(hf_key_read(path, &has), 0);
        assert_true(has.before == before && has.next == next && has.decided == (t > 1));
        assert_int_equal(has.in_file, t % 2 ? next : before);
        assert_int_equal(t ? hf_key_decide(path) : 0, 0);
        assert_int_equal(hf_key_use(path, t < 3 ? hf_key_other(&has) : next), 0);
    }
    assert_int_equal(hf_key_use(path, 7), -ENOKEY);
    assert_int_equal(hf_corosync_key_forget(path), 0);
    assert_int_equal(hf_key_read(path, &has), 0);
    assert_true(has.in_file == next && !has.before && !has.next);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(folder), 0); /* no copy of either is left */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_end_with_one_key),
        cmocka_unit_test(each_rule_is_needed),
        cmocka_unit_test(without_a_fault_nobody_is_parted),
        cmocka_unit_test(only_its_node_opens_a_box),
        cmocka_unit_test(both_are_kept_until_they_are_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
