/* Which excluded nodes a member ignores in a partial partition. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "daemon/modules/routes/bridge.h"

enum { EXCLUDED = 0x03, RING = 0x1c, ALL = 0x1f, HOLD_MS = 5000 };

static struct hf_bridge bridge;
static uint64_t now_ms;

static uint64_t ignored_after(uint64_t ms, uint64_t reached)
{
    now_ms += ms;
    return hf_bridge_review(&bridge, reached, now_ms, HOLD_MS, now_ms);
}

static int begin(void **state)
{
    (void)state;
    bridge = (struct hf_bridge){0};
    now_ms = 1000;
    hf_bridge_ring(&bridge, ALL, true, now_ms);
    hf_bridge_ring(&bridge, RING, false, now_ms);
    return 0;
}

static void disturb(void)
{
    hf_bridge_ring(&bridge, RING, false, now_ms);
}

static void test_a_node_that_fails_or_returns_is_not_ignored(void **state)
{
    (void)state;
    assert_int_equal(ignored_after(3000, ALL), 0);
    assert_int_equal(hf_bridge_objections(&bridge, EXCLUDED, now_ms), 0);
    disturb();
    assert_int_equal(ignored_after(0, RING), 0);
    assert_int_equal(ignored_after(60000, ALL), 0);
}

static void test_stale_link_states_are_not_used(void **state)
{
    (void)state;
    disturb();
    assert_int_equal(ignored_after(600, ALL), 0);
    assert_int_equal(ignored_after(2400, RING), 0);
    assert_int_equal(hf_bridge_objections(&bridge, EXCLUDED, now_ms), EXCLUDED);
    hf_bridge_ring(&bridge, ALL, true, now_ms);
    hf_bridge_ring(&bridge, RING, false, now_ms);
    assert_int_equal(hf_bridge_objections(&bridge, EXCLUDED, now_ms), 0);
}

static void test_only_a_reading_after_the_disturbance_counts(void **state)
{
    (void)state;
    uint64_t read_ms = now_ms += 10000;
    now_ms += 500;
    disturb();
    now_ms += 3000;
    assert_int_equal(hf_bridge_review(&bridge, ALL, read_ms, HOLD_MS, now_ms), 0);
    assert_int_equal(hf_bridge_review(&bridge, RING, read_ms, HOLD_MS, now_ms), 0);
    assert_int_equal(ignored_after(0, ALL), EXCLUDED);
}

static void test_ignored_for_as_long_as_a_member_objects(void **state)
{
    (void)state;
    disturb();
    assert_int_equal(ignored_after(3000, ALL), EXCLUDED);
    for (int second = 0; second < 600; second++) {
        hf_bridge_extend(&bridge, EXCLUDED, 0, HOLD_MS, now_ms);
        assert_int_equal(ignored_after(1000, RING), EXCLUDED);
    }
    hf_bridge_extend(&bridge, 0x01, 0, HOLD_MS, now_ms);
    assert_int_equal(ignored_after(HOLD_MS - 1, RING), 0x01);
    assert_int_equal(ignored_after(1, RING), 0);
}

static void test_two_bridges_do_not_keep_each_other_ignoring(void **state)
{
    (void)state;
    disturb();
    assert_int_equal(ignored_after(3000, ALL), EXCLUDED);
    assert_int_equal(hf_bridge_objections(&bridge, EXCLUDED, now_ms + 2000), 0);
    assert_int_equal(hf_bridge_objections(&bridge, EXCLUDED, now_ms + HOLD_MS + 2000), 0);
    assert_int_equal(hf_bridge_objections(&bridge, EXCLUDED, now_ms + 60000), EXCLUDED);
}

static void test_a_stranded_node_gets_another_attempt(void **state)
{
    (void)state;
    disturb();
    uint64_t ignored = ignored_after(3000, ALL);
    for (int second = 0; second < 50; second++) {
        hf_bridge_extend(&bridge, EXCLUDED, 0x01, HOLD_MS, now_ms);
        ignored = ignored_after(1000, RING);
    }
    assert_int_equal(ignored, 0x02);
}

static void test_a_member_is_never_ignored(void **state)
{
    (void)state;
    disturb();
    assert_int_equal(ignored_after(3000, ALL), EXCLUDED);
    hf_bridge_ring(&bridge, 0x13, false, now_ms);
    assert_int_equal(ignored_after(0, ALL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_a_node_that_fails_or_returns_is_not_ignored, begin),
        cmocka_unit_test_setup(test_stale_link_states_are_not_used, begin),
        cmocka_unit_test_setup(test_only_a_reading_after_the_disturbance_counts, begin),
        cmocka_unit_test_setup(test_ignored_for_as_long_as_a_member_objects, begin),
        cmocka_unit_test_setup(test_two_bridges_do_not_keep_each_other_ignoring, begin),
        cmocka_unit_test_setup(test_a_stranded_node_gets_another_attempt, begin),
        cmocka_unit_test_setup(test_a_member_is_never_ignored, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
