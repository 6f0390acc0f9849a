/*
 * test_next.c - who is next in line, as `status` says it: not a node whose public address is gone,
 * nor one where the instance failed to start, until it is online, nor one that is full or has what
 * it is kept apart from. Cores in the simulated world.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "world.h"

#define NODES 3u
#define SOON (60 * SIM_S)

static struct sim_world *world;

static const struct hf_instance_state *instance(void)
{
    return &hf_core_state(world->node[0].core)->instances[0];
}

/* Each node says the same, or there is none yet. */
static uint8_t next(void)
{
    uint8_t first = hf_core_next(world->node[0].core, 0);
    for (unsigned n = 1; n < NODES; n++)
        if (hf_core_next(world->node[n].core, 0) != first)
            return HF_NODE_NONE;
    return first;
}

static void run_until_next(uint8_t node)
{
    uint64_t end = world->now + SOON;
    while (next() != node && world->now < end)
        sim_run(world, world->now + 10 * SIM_MS);
    assert_int_equal(next(), node);
}

static int begin(void **unused)
{
    static struct sim_coverage coverage;
    (void)unused;
    world = sim_world_new();
    world->coverage = &coverage;
    sim_world_reset(world, 7, NODES, false);
    assert_true(sim_bootstrap(world, NODES));
    *world->spec = hf_core_state(world->node[0].core)->spec;
    sim_spec_instance(world->spec, 0, "msgbox");
    assert_true(sim_apply(world, world->spec));
    sim_run(world, world->now + 10 * SIM_S);
    assert_int_equal(instance()->phase, HF_ONLINE);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    assert_string_equal(world->violation, "");
    sim_world_free(world);
    return 0;
}

/* The third node: neither the owner nor the one next in line. */
static uint8_t other_than(uint8_t node)
{
    return (uint8_t)(NODES - instance()->owner - node); /* 0 + 1 + 2 */
}

static void without_its_public_address(void **unused)
{
    (void)unused;
    uint8_t first = next();
    assert_true(first < NODES && first != instance()->owner);
    sim_network_set(world, first, HF_NETWORK_GONE);
    run_until_next(other_than(first));
    sim_network_set(world, first, HF_NETWORK_WHOLE);
    run_until_next(first);
}

static void after_a_failed_start(void **unused)
{
    (void)unused;
    uint8_t first = next(), owner = instance()->owner;
    uint64_t until = world->now + SOON;
    assert_true(first < NODES);
    world->mood.start_fail = 1000; /* of a thousand */
    (void)sim_ask(world, owner, HF_VERB_MOVE, 0, first, NULL);
    while (!(instance()->excluded >> first & 1) && world->now < until)
        sim_run(world, world->now + SIM_MS);
    world->mood.start_fail = 0;
    assert_true(instance()->excluded >> first & 1);
    bool passed_over = false;
    for (; instance()->phase != HF_ONLINE && world->now < until;
         sim_run(world, world->now + SIM_MS)) {
        assert_int_not_equal(next(), first);
        passed_over |= next() == other_than(first);
    }
    assert_true(passed_over);
    assert_int_equal(instance()->phase, HF_ONLINE);
    assert_int_not_equal(instance()->owner, first);
}

static void second(uint8_t node)
{
    *world->spec = hf_core_state(world->node[0].core)->spec;
    sim_spec_instance(world->spec, 1, "archive");
    world->spec->instances[1].possible = sim_bit(node);
}

static void beside_a_rival(void **unused)
{
    (void)unused;
    uint8_t first = next();
    second(first);
    world->spec->instances[1].apart_from[0] = 0; /* who states it is enough */
    world->spec->instances[1].apart_count = 1;
    assert_true(sim_apply(world, world->spec));
    run_until_next(other_than(first));
}

/* What is less important there makes room; what is as important does not. */
static void where_there_is_no_room(void **unused)
{
    (void)unused;
    uint8_t first = next();
    second(first);
    for (unsigned i = 0; i < 2; i++)
        world->spec->instances[i].demand[HF_MEMORY] = 600;
    for (unsigned n = 0; n < NODES; n++)
        world->spec->nodes[n].capacity[HF_MEMORY] = 1000;
    assert_true(sim_apply(world, world->spec));
    run_until_next(other_than(first));
    *world->spec = hf_core_state(world->node[0].core)->spec;
    world->spec->instances[0].priority = 99;
    world->spec->instances[0].priority_stated = true;
    assert_true(sim_apply(world, world->spec));
    run_until_next(first);
}

static void lacks(uint8_t node, uint8_t what)
{
    struct hf_event event = {.type = HF_EVENT_LACKS, .lacks = {0, what}};
    sim_step(world, node, &event);
}

/* The owner's power is cut: who serves it then, as that other node knows it. */
static uint8_t taken_over(uint8_t asked)
{
    const struct hf_instance_state *now = &hf_core_state(world->node[asked].core)->instances[0];
    uint8_t owner = now->owner;
    uint64_t until = world->now + SOON;
    sim_power_off(world, owner);
    while ((now->owner == owner || now->phase != HF_ONLINE) && world->now < until)
        sim_run(world, world->now + 10 * SIM_MS);
    assert_int_equal(now->phase, HF_ONLINE);
    assert_int_not_equal(now->owner, owner);
    return now->owner;
}

static void unfit_is_passed_over(void **unused)
{
    (void)unused;
    uint8_t first = next(), third = other_than(first), owner = instance()->owner;
    lacks(first, HF_LACKS_OTHER);
    run_until_next(third);
    assert_int_equal(hf_core_lacks(world->node[0].core, 0, first), HF_REASON_NODE_UNFIT);
    (void)sim_ask(world, owner, HF_VERB_MOVE, 0, first, NULL);
    sim_run(world, world->now + 5 * SIM_S);
    assert_int_equal(instance()->owner, owner);
    assert_int_equal(taken_over(third), third);
}

/* What serves is not stopped for such a try. */
static void unfit_is_better_than_none(void **unused)
{
    (void)unused;
    uint8_t first = next(), owner = instance()->owner;
    lacks(first, HF_LACKS_OTHER);
    lacks(other_than(first), HF_LACKS_OTHER);
    sim_run(world, world->now + SIM_S);
    assert_int_equal(hf_core_next(world->node[0].core, 0), HF_NODE_NONE);
    (void)sim_ask(world, owner, HF_VERB_DRAIN, HF_INSTANCE_NONE, owner, NULL);
    sim_run(world, world->now + 5 * SIM_S);
    assert_true(hf_core_state(world->node[0].core)->nodes[owner].drained);
    assert_int_equal(instance()->owner, owner);
    (void)taken_over(first);
}

static void unfit_is_tried_by_force(void **unused)
{
    (void)unused;
    uint8_t first = next();
    lacks(first, HF_LACKS_OTHER);
    run_until_next(other_than(first));
    world->force = true;
    (void)sim_ask(world, instance()->owner, HF_VERB_MOVE, 0, first, NULL);
    sim_run(world, world->now + 20 * SIM_S);
    assert_int_equal(instance()->owner, first);
    assert_int_equal(instance()->phase, HF_ONLINE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_its_public_address, begin, end),
        cmocka_unit_test_setup_teardown(after_a_failed_start, begin, end),
        cmocka_unit_test_setup_teardown(beside_a_rival, begin, end),
        cmocka_unit_test_setup_teardown(where_there_is_no_room, begin, end),
        cmocka_unit_test_setup_teardown(unfit_is_passed_over, begin, end),
        cmocka_unit_test_setup_teardown(unfit_is_better_than_none, begin, end),
        cmocka_unit_test_setup_teardown(unfit_is_tried_by_force, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
