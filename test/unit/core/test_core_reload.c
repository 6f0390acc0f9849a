/* Which nodes a reload of Corosync waits for, after the fourth of four nodes was removed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/inside.h"

enum { DB2 = 2, DB3 = 4, NEW = 7, OLD = 15 };

static uint64_t awaited(struct hf_event_quorum quorum, struct hf_node_lists lists)
{
    static const struct hf_core_config config = {.node = 0, .incarnation = 1};
    struct hf_core *core = calloc(1, hf_core_size());
    hf_core_init(core, &config, 1000, 1000000);
    for (unsigned n = 0; n < 3; n++) {
        (void)snprintf(core->state.spec.nodes[n].name, HF_NAME_MAX, "db%u", n + 1);
        core->state.nodes[n].joined_epoch = 1;
    }
    core->quorum = quorum;
    uint64_t nodes = hf_core_reload_awaits(core, &lists);
    free(core);
    return nodes;
}

static struct hf_event_quorum ring(uint64_t nodes, uint32_t expected)
{
    return (struct hf_event_quorum){.quorate = true, .nodes = nodes, .expected = expected};
}

static void waits_for_an_old_list(void **state)
{
    (void)state;
    const struct hf_node_lists late = {{NEW, OLD, NEW, OLD}, OLD};
    assert_int_equal(awaited(ring(OLD, 4), late), DB2);
    assert_int_equal(awaited(ring(NEW, 4), late), DB2); /* the removed node could return */
    assert_int_equal(awaited(ring(OLD & ~DB2, 4), late), 0);
    assert_int_equal(awaited(ring(OLD, 4), (struct hf_node_lists){{NEW, NEW, NEW, OLD}, OLD}), 0);
}

static void waits_for_a_report_that_is_due(void **state)
{
    (void)state;
    const struct hf_node_lists restarted = {{NEW, NEW}, NEW};
    assert_int_equal(awaited(ring(NEW, 4), restarted), DB3);
    assert_int_equal(awaited(ring(NEW, 3), restarted), 0); /* no removal is in progress */
}

static void waits_for_a_silent_node_until_the_removed_one_has_left(void **state)
{
    (void)state;
    const struct hf_node_lists older_version = {{NEW, NEW}, NEW & ~DB3};
    assert_int_equal(awaited(ring(OLD, 4), older_version), DB3);
    assert_int_equal(awaited(ring(NEW, 4), older_version), 0);
}

static void does_not_wait_without_quorum(void **state)
{
    (void)state;
    const struct hf_event_quorum half = {.nodes = NEW & ~DB3, .expected = 4};
    assert_int_equal(awaited(half, (struct hf_node_lists){{NEW, OLD}, NEW}), 0);
}

static bool needs_all(bool quorate, uint32_t votes, uint32_t expected)
{
    return hf_quorum_needs_all(
        &(struct hf_event_quorum){.quorate = quorate, .votes = votes, .expected = expected});
}

static void a_removed_node_keeps_a_vote_that_is_needed(void **state)
{
    (void)state;
    assert_true(needs_all(true, 2, 2));
    assert_true(needs_all(true, 2, 3));
    assert_true(needs_all(true, 3, 4));
    assert_false(needs_all(true, 3, 3));
    assert_false(needs_all(true, 4, 4));
    assert_false(needs_all(false, 1, 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(waits_for_an_old_list),
        cmocka_unit_test(waits_for_a_report_that_is_due),
        cmocka_unit_test(waits_for_a_silent_node_until_the_removed_one_has_left),
        cmocka_unit_test(does_not_wait_without_quorum),
        cmocka_unit_test(a_removed_node_keeps_a_vote_that_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
