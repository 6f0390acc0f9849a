/* The plan against a dumb twin that tries every placement of every loss. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "test_plan_input.h"

struct values {
    unsigned served[4]; /* per priority 3, 2, 1, 0 */
    unsigned moves, passive, rank;
    int64_t used, cap; /* fullest */
};

static bool fits(const int8_t *place, uint64_t up)
{
    for (unsigned i = 0; i < input.n_instances; i++) {
        if (place[i] < 0)
            continue;
        if (!(input.instances[i].owners & up & hf_plan_bit((unsigned)place[i])))
            return false;
        for (unsigned j = 0; j < i; j++) {
            unsigned group = input.instances[i].together;
            if (place[j] < 0)
                continue;
            if (place[i] == place[j] && hf_plan_is_apart(&input, i, j))
                return false;
            if (group && group == input.instances[j].together && place[i] != place[j])
                return false;
        }
    }
    for (unsigned n = 0; n < input.n_nodes; n++) {
        for (unsigned r = 0; r < HF_RESOURCES; r++) {
            int64_t load = 0;
            for (unsigned i = 0; i < input.n_instances; i++)
                load += place[i] == (int)n ? hf_plan_need(&input.instances[i], r) : 0;
            if (input.nodes[n].capacity[r] && load * 10 > input.nodes[n].capacity[r] * 9)
                return false;
        }
    }
    return true;
}

/* Position of a node in a list of owners; the length of the list where it is not in it. */
static unsigned position(const int *list, unsigned length, int node)
{
    unsigned k = 0;
    while (k < length && list[k] != node)
        k++;
    return k;
}

/* In normal times as stated. After a loss: home while it is there, then down the list, wrapping,
 * then passive nodes. */
static unsigned rank_of(const struct hf_plan_instance *instance, int node, int home, uint64_t up)
{
    int list[3 * HF_NODES_MAX];
    int stated[HF_NODES_MAX];
    unsigned length = 0;
    unsigned count = instance->n_preferred;
    for (unsigned k = 0; k < count; k++)
        stated[k] = instance->preferred[k];
    if (up == hf_plan_bit(input.n_nodes) - 1)
        return position(stated, count, node);
    if (home >= 0 && (up >> home & 1) && (instance->owners >> home & 1))
        list[length++] = home;
    unsigned at = position(stated, count, home);
    for (unsigned k = 0; k < count; k++) {
        int next = stated[at < count ? (at + 1 + k) % count : k];
        if (next != home)
            list[length++] = next;
    }
    for (unsigned n = 0; n < input.n_nodes; n++)
        if (input.nodes[n].passive && (instance->owners >> n & 1) && (int)n != home &&
            position(list, length, (int)n) == length)
            list[length++] = (int)n;
    return position(list, length, node);
}

static struct values value_of(const int8_t *place, const int8_t *from, uint64_t up)
{
    struct values v = {.cap = 1};
    int64_t load[HF_NODES_MAX][HF_RESOURCES];
    for (unsigned i = 0; i < input.n_instances; i++) {
        bool ran = from && from[i] >= 0 && (up & hf_plan_bit((unsigned)from[i]));
        v.moves += ran && place[i] != from[i];
        if (place[i] < 0)
            continue;
        v.served[3 - input.instances[i].priority]++;
        v.passive += up == hf_plan_bit(input.n_nodes) - 1 && input.nodes[place[i]].passive;
        v.rank += rank_of(&input.instances[i], place[i], from ? from[i] : -1, up);
    }
    hf_plan_load(&input, place, load);
    for (unsigned n = 0; n < input.n_nodes; n++) {
        for (unsigned r = 0; (up & hf_plan_bit(n)) && r < HF_RESOURCES; r++) {
            int64_t cap = hf_plan_usable(&input, input.nodes[n].capacity[r]);
            if (cap && load[n][r] * v.cap > v.used * cap) {
                v.used = load[n][r];
                v.cap = cap;
            }
        }
    }
    return v;
}

/* Negative: a is better. */
static int compare(const struct values *a, const struct values *b)
{
    for (unsigned c = 0; c < 4; c++)
        if (a->served[c] != b->served[c])
            return a->served[c] > b->served[c] ? -1 : 1;
    if (a->moves != b->moves)
        return a->moves < b->moves ? -1 : 1;
    if (a->passive != b->passive)
        return a->passive < b->passive ? -1 : 1;
    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    int64_t x = a->used * b->cap;
    int64_t y = b->used * a->cap;
    return x < y ? -1 : x > y;
}

static struct values best_of_all(const int8_t *from, uint64_t up)
{
    int8_t place[8];
    struct values best = {0};
    bool found = false;
    memset(place, HF_PLAN_NOWHERE, sizeof(place));
    for (;;) {
        unsigned i = 0;
        if (fits(place, up)) {
            struct values v = value_of(place, from, up);
            if (!found || compare(&v, &best) < 0)
                best = v;
            found = true;
        }
        while (i < input.n_instances && ++place[i] == (int)input.n_nodes)
            place[i++] = HF_PLAN_NOWHERE;
        if (i == input.n_instances)
            return best;
    }
}

/* The last level is not always proved with degraded demands (docs/internals/placement.md). */
static bool any_degraded(void)
{
    for (unsigned i = 0; i < input.n_instances; i++)
        if (input.instances[i].has_degraded)
            return true;
    return false;
}

static bool all_known(void)
{
    for (unsigned n = 0; n < input.n_nodes; n++)
        if (!input.nodes[n].capacity[HF_CPU])
            return false;
    return true;
}

static void test_twin(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= 600; seed++) {
        random_input(seed);
        struct hf_plan *plan = make();
        for (unsigned k = 0; k < plan->n_cases; k++) {
            const struct hf_plan_case *c = &plan->cases[k];
            const int8_t *from = k ? plan->cases[0].place : NULL;
            uint64_t up = hf_plan_left(&input, c);
            struct values best = best_of_all(from, up);
            struct values found = value_of(c->place, from, up);
            if (!fits(c->place, up))
                fail_msg("seed %u, loss %s: it does not fit", seed, c->name);
            /* Unknown capacities take part in the last level with a large stand-in. */
            if (!all_known())
                best.used = found.used = 0;
            if (c->optimal && compare(&best, &found) != 0)
                fail_msg("seed %u, loss %s: not the best", seed, c->name);
            if (memcmp(best.served, found.served, sizeof(best.served)) != 0)
                fail_msg("seed %u, loss %s: more can be served", seed, c->name);
            assert_true(c->proved);
            if (!any_degraded() && !c->optimal)
                fail_msg("seed %u, loss %s: not proved", seed, c->name);
        }
        hf_plan_free(plan);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_twin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
