/* The placement optimiser on tight problems whose optimum is known (bench/planner_tight.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "core/arrange.h"
#include "planner_gen.h"
#include "planner_tight.h"

static struct hf_place_workspace ws;
static struct hf_place_problem problem;
static struct hf_place_result result;
static struct hf_place_result again;
static struct hf_planner_optimum optimum;

struct tally {
    unsigned served; /* problems in which as much is served as can be */
    unsigned moves;  /* and no more is moved than needed */
};

/* What the optimiser says of its answer must agree with what is known. */
static void assert_honest(unsigned reached)
{
    const struct hf_place_values *best = &optimum.values;

    for (unsigned c = 0; c < best->n_classes; c++) {
        assert_true(result.served_bound[c] >= best->served[c]);
        assert_true(result.values.served[c] <= best->served[c]);
        if (result.values.served[c] < best->served[c]) {
            assert_true(result.n_classes_proved <= c);
            return;
        }
    }
    assert_true(result.values.moved + result.values.stopped >= best->moved);
    assert_true(result.bound[HF_PLACE_MOVES] <= best->moved);
    assert_true(reached == 2 || !result.proved[HF_PLACE_MOVES]);
}

/* steps: 0 is the default. */
static struct tally solve_some(unsigned n_nodes, unsigned n_instances, unsigned count,
                               uint64_t steps)
{
    struct tally tally = {0};
    unsigned index;

    for (unsigned seed = 1; seed <= count; seed++) {
        hf_planner_tight(seed, n_nodes, n_instances, &problem, &optimum);
        assert_true(hf_place_feasible(&problem, optimum.node, &index));
        uint64_t budget = steps ? steps : hf_place_default_steps(&problem);
        hf_place_solve(&problem, &ws, budget, &result);
        assert_true(hf_place_feasible(&problem, result.node, &index));
        assert_in_range(result.steps, 0, budget + budget / 10);
        unsigned reached = hf_planner_reached(&optimum, &result.values);
        assert_honest(reached);
        tally.served += reached >= 1;
        tally.moves += reached == 2;
    }
    return tally;
}

static void test_16_by_100(void **state)
{
    (void)state;
    struct tally tally = solve_some(16, 100, 40, 0);
    assert_int_equal(tally.served, 40);
    assert_in_range(tally.moves, 35, 40);
}

static void test_64_by_1000(void **state)
{
    (void)state;
    struct tally tally = solve_some(64, 1000, 4, 0);
    assert_int_equal(tally.served, 4);
    assert_in_range(tally.moves, 3, 4);
}

static void test_with_the_steps_of_a_decision(void **state)
{
    (void)state;
    assert_in_range(solve_some(16, 100, 40, HF_ARRANGE_STEPS).served, 32, 40);
}

/* Far more is wanted than there is: the large ones go, although they run, and that is proved. */
static void test_few_large_make_room_for_many_small(void **state)
{
    (void)state;
    memset(&problem, 0, sizeof(problem));
    problem.n_nodes = 64;
    problem.n_instances = 1000;
    problem.n_resources = 1;
    for (unsigned n = 0; n < problem.n_nodes; n++) {
        problem.nodes[n] = (struct hf_place_node){.up = true, .cap = {150}};
    }
    for (unsigned i = 0; i < problem.n_instances; i++) {
        bool large = i < 40;
        problem.instances[i] = (struct hf_place_instance){.demand = {large ? 50 : 10},
                                                          .owners = HF_PLACE_EVERY_NODE,
                                                          .current = large ? (int)i : HF_PLACE_NONE,
                                                          .last = HF_PLACE_NONE};
    }
    hf_place_solve(&problem, &ws, hf_place_default_steps(&problem) / 4, &result);
    assert_int_equal(result.values.served[0], 960);
    assert_int_equal(result.n_classes_proved, 1);
}

/* Groups, pairs, passive nodes, degraded demands, and amounts near the largest. */
static void make_with_every_rule(unsigned seed)
{
    struct hf_planner_spec spec;

    hf_planner_draw(seed, 8, 48, &spec);
    spec.extras = spec.apart = true;
    spec.tightness = 950 + seed % 200;
    hf_planner_generate(seed, &spec, &problem);
    for (unsigned i = 0; i + 7 < problem.n_instances; i += 3) {
        problem.pairs[problem.n_pairs++] = (struct hf_place_pair){i, i + 1 + seed % 7};
    }
    for (unsigned r = 0; seed % 2 && r < problem.n_resources; r++) {
        for (unsigned n = 0; n < problem.n_nodes; n++) {
            problem.nodes[n].cap[r] <<= 20;
        }
        for (unsigned i = 0; i < problem.n_instances; i++) {
            problem.instances[i].demand[r] <<= 20;
            problem.instances[i].degraded[r] <<= 20;
        }
    }
}

static void test_every_rule_is_kept_whatever_the_workspace_held(void **state)
{
    unsigned index;

    (void)state;
    for (unsigned seed = 0; seed < 100; seed++) {
        make_with_every_rule(seed);
        hf_place_solve(&problem, &ws, 200000, &result);
        assert_true(hf_place_feasible(&problem, result.node, &index));
        memset(&ws, 0xa5, sizeof(ws));
        hf_place_solve(&problem, &ws, 200000, &again);
        assert_memory_equal(result.node, again.node, sizeof(result.node));
        assert_true(result.steps == again.steps);
    }
}

/* No proof of moves is claimed, and to tidy makes nothing worse. */
static void test_a_sketch_serves_and_is_tidied(void **state)
{
    unsigned index, tidier = 0, served = 0;

    (void)state;
    for (unsigned seed = 1; seed <= 40; seed++) {
        make_with_every_rule(seed);
        hf_place_sketch(&problem, &ws, 200000, 0, &again);
        hf_place_sketch(&problem, &ws, 200000, 50000, &result);
        assert_true(hf_place_feasible(&problem, result.node, &index));
        assert_true(hf_place_compare(&result.values, &again.values) <= 0);
        tidier += hf_place_compare(&result.values, &again.values) < 0;
        hf_planner_tight(seed, 16, 100, &problem, &optimum);
        hf_place_sketch(&problem, &ws, HF_ARRANGE_STEPS, 50000, &result);
        assert_int_equal(result.status, HF_PLACE_FEASIBLE);
        assert_honest(hf_planner_reached(&optimum, &result.values));
        served += hf_planner_reached(&optimum, &result.values) >= 1;
    }
    assert_in_range(tidier, 20, 40);
    assert_in_range(served, 32, 40);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_16_by_100),
        cmocka_unit_test(test_64_by_1000),
        cmocka_unit_test(test_with_the_steps_of_a_decision),
        cmocka_unit_test(test_few_large_make_room_for_many_small),
        cmocka_unit_test(test_every_rule_is_kept_whatever_the_workspace_held),
        cmocka_unit_test(test_a_sketch_serves_and_is_tidied),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
