/* The simulator's guide: it finds more meetings, returns to those that lead far, and what it chose
 * can be run again by its name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "guide.h"

#define FIRST SIM_ALIKE /* the cluster before it is a whole one */
#define DRAWN 20000u

static struct sim_guide guide;
static struct sim_coverage coverage;

static int forget(void **state)
{
    (void)state;
    memset(&guide, 0, sizeof(guide));
    memset(&coverage, 0, sizeof(coverage));
    return 0;
}

static unsigned meetings_drawn(bool guided)
{
    forget(NULL);
    for (uint64_t seed = FIRST; seed < FIRST + DRAWN; seed++) {
        struct sim_plan plan;
        if (guided)
            sim_guide_choose(&guide, seed, &plan);
        else
            sim_plan_draw(&plan, seed);
        sim_guide_learn(&guide, &plan, &coverage);
    }
    return sim_guide_meetings(&guide, 1);
}

static void test_more_meetings(void **state)
{
    (void)state;
    unsigned plain = meetings_drawn(false), guided = meetings_drawn(true);
    print_message("%u meetings without the guide, %u with it\n", plain, guided);
    assert_true(guided > plain + plain / 5);
}

/* Each variant of a seed is run once, and one of them reaches a reason; the one chosen then. */
static unsigned chosen_after(uint64_t seed, unsigned reaches, bool rare)
{
    struct sim_plan plan;
    forget(NULL);
    guide.reached[HF_REASON_NODE_LOST] = !rare;
    for (unsigned variant = 0; variant < SIM_VARIANTS; variant++) {
        sim_plan_draw(&plan, sim_seed_variant(seed, variant));
        coverage.reasons[HF_REASON_NODE_LOST] += variant == reaches;
        sim_guide_learn(&guide, &plan, &coverage);
    }
    sim_guide_choose(&guide, seed, &plan);
    return plan.variant;
}

static void test_back_to_what_was_rare(void **state)
{
    (void)state;
    unsigned rare = 0, common = 0;
    for (uint64_t seed = FIRST; seed < FIRST + 200; seed++) {
        rare += chosen_after(seed, 3, true) == 3;
        common += chosen_after(seed, 3, false) == 3;
    }
    assert_true(rare > 3 * common);
}

static struct sim_world *new_world(void)
{
    struct sim_world *world = sim_world_new();
    world->coverage = &coverage;
    world->fingerprinted = true;
    return world;
}

static uint64_t fingerprint(struct sim_world *world, const struct sim_plan *plan)
{
    sim_plan_run(world, plan);
    return sim_fingerprint_end(world);
}

/* Nothing of the seeds before is left in a world, whether they shared its cluster or not. */
static void test_the_same_by_its_name(void **state)
{
    (void)state;
    struct sim_world *used = new_world();
    unsigned variants = 0;
    for (uint64_t seed = FIRST; seed < FIRST + 20 * SIM_ALIKE; seed += 13) {
        struct sim_plan chosen, named;
        char text[SIM_SEED_TEXT];
        sim_guide_choose(&guide, seed, &chosen);
        sim_plan_draw(&named, sim_seed_read(sim_seed_text(&chosen, text)));
        struct sim_world *fresh = new_world();
        assert_int_equal(fingerprint(used, &chosen), fingerprint(fresh, &named));
        sim_world_free(fresh);
        variants |= 1u << chosen.variant;
    }
    assert_int_equal(variants, (1u << SIM_VARIANTS) - 1);
    sim_world_free(used);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_more_meetings),
        cmocka_unit_test(test_back_to_what_was_rare),
        cmocka_unit_test_setup(test_the_same_by_its_name, forget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
