/* When a node leaves the ring to admit the node of a stranded primary. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/node_set.h"
#include "daemon/modules/routes/stranded.h"

enum { GROUP, REPLICA, PRIMARY, OTHER };
enum { SELF, EXCLUDED, THIRD, FOURTH, FIFTH };

static struct hf_state cluster;
static struct hf_partition partition;

static void add_node(uint8_t n)
{
    (void)snprintf(cluster.spec.nodes[n].name, sizeof(cluster.spec.nodes[n].name), "db%d", n + 1);
    cluster.nodes[n].joined_epoch = 1;
    cluster.node_end = (uint8_t)(n + 1);
    partition.ring |= n == EXCLUDED ? 0 : hf_bit(n);
}

static void add_instance(uint16_t i, uint8_t role, uint8_t possible, uint8_t owner)
{
    struct hf_instance_spec *spec = &cluster.spec.instances[i];
    *spec = (struct hf_instance_spec){.name = "orders", .possible = hf_bit(possible)};
    if (role != HF_COPY_NONE)
        spec->storage = HF_STORAGE_REPLICATED;
    spec->copies.follows = role == HF_COPY_PRIMARY || role == HF_COPY_FOLLOWS;
    cluster.instances[i] =
        (struct hf_instance_state){.wanted = true, .owner = owner, .copy.role = role};
    cluster.instance_end = (uint16_t)(i + 1);
}

static int begin(void **state)
{
    (void)state;
    memset(&cluster, 0, sizeof(cluster));
    partition = (struct hf_partition){
        .self = SELF, .unreached = hf_bit(EXCLUDED), .reached[THIRD] = hf_bit(EXCLUDED)};
    add_node(SELF);
    add_node(EXCLUDED);
    add_node(THIRD);
    add_instance(GROUP, HF_COPY_GROUP, SELF, HF_NODE_NONE);
    add_instance(REPLICA, HF_COPY_FOLLOWS, SELF, SELF);
    add_instance(PRIMARY, HF_COPY_PRIMARY, EXCLUDED, HF_NODE_NONE);
    return 0;
}

static bool leaves(void)
{
    return hf_stranded_by_self(&cluster, &partition) == EXCLUDED;
}

static void test_only_in_a_partial_partition(void **state)
{
    (void)state;
    assert_true(leaves());
    partition.unreached = 0;
    assert_false(leaves());
    partition.unreached = hf_bit(EXCLUDED);
    partition.reached[THIRD] = 0;
    assert_false(leaves());
}

static void test_only_for_a_primary_that_would_start(void **state)
{
    (void)state;
    cluster.instances[PRIMARY].owner = EXCLUDED; /* failsafe mode */
    assert_false(leaves());
    add_instance(PRIMARY, HF_COPY_FOLLOWS, EXCLUDED, HF_NODE_NONE);
    assert_false(leaves());
    add_instance(PRIMARY, HF_COPY_PRIMARY, EXCLUDED, HF_NODE_NONE);
    cluster.instances[PRIMARY].wanted = false;
    assert_false(leaves());
}

static void test_no_other_instance_loses_quorum(void **state)
{
    (void)state;
    add_instance(OTHER, HF_COPY_NONE, SELF, SELF);
    assert_false(leaves());
    add_instance(OTHER, HF_COPY_NONE, THIRD, THIRD);
    assert_false(leaves());
}

static void test_five_nodes(void **state)
{
    (void)state;
    add_node(FOURTH);
    add_node(FIFTH);
    assert_false(leaves());
    partition.reached[FOURTH] = hf_bit(EXCLUDED);
    assert_true(leaves());
    add_instance(OTHER, HF_COPY_NONE, THIRD, THIRD);
    assert_false(leaves());
    partition.reached[FIFTH] = hf_bit(EXCLUDED);
    assert_true(leaves());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_only_in_a_partial_partition, begin),
        cmocka_unit_test_setup(test_only_for_a_primary_that_would_start, begin),
        cmocka_unit_test_setup(test_no_other_instance_loses_quorum, begin),
        cmocka_unit_test_setup(test_five_nodes, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
