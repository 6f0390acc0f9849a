/* How long an owner may stand still: the rule against the best possible, and the pauses it is fed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/patience.h"
#include "daemon/measure/pauses.h"

#define BEAT 100u
#define DAY (24 * 3600 * UINT64_C(1000))
#define NOW (20000 * DAY)

static void expect(struct hf_patience_case of, uint16_t ms, enum hf_patience_ground ground)
{
    of.heartbeat_ms = BEAT;
    assert_int_equal(hf_patience_of(&of).ms, ms);
    assert_int_equal(hf_patience_of(&of).ground, ground);
}

static void test_each_ground(void **state)
{
    (void)state;
    typedef struct hf_patience_case of;
    expect((of){.cost_ms = 9000}, 0, HF_PATIENCE_STEADY);
    expect((of){.cost_ms = 150, .seen_ms = {500}}, 0, HF_PATIENCE_CHEAP);
    expect((of){.is_virtual = true}, 500, HF_PATIENCE_VIRTUAL);
    expect((of){.is_virtual = true, .cost_ms = 3000}, 2800, HF_PATIENCE_RECOVERY);
    expect((of){.cost_ms = 3000, .seen_ms = {600}}, 2800, HF_PATIENCE_RECOVERY);
    expect((of){.cost_ms = 3000, .seen_ms = {60000, [23] = 3100}}, 3100, HF_PATIENCE_PAUSES);
    expect((of){.is_virtual = true, .cost_ms = UINT64_MAX}, 10000, HF_PATIENCE_RECOVERY);
    expect((of){.stated = true, .is_virtual = true, .cost_ms = 3000}, 0, HF_PATIENCE_STATED);
    expect((of){.stated = true, .stated_ms = 4000}, 4000, HF_PATIENCE_STATED);
    expect((of){.key_renewal = true}, 10000, HF_PATIENCE_KEY_RENEWAL);
    expect((of){.key_renewal = true, .stated = true}, 10000, HF_PATIENCE_KEY_RENEWAL);
}

/* The worst are a pause that ends just after the waiting, and a death; each may begin anywhere
 * between two heartbeats. */
static void never_twice(const struct hf_patience_case *of)
{
    uint64_t patience_ms = hf_patience_of(of).ms, cost_ms = of->cost_ms;
    for (uint64_t signs_ms = 2 * BEAT; signs_ms <= 3 * BEAT; signs_ms += BEAT) {
        uint64_t waited_ms = signs_ms + patience_ms, at_once_ms = signs_ms + cost_ms;
        assert_true(waited_ms + cost_ms <= 2 * (waited_ms < at_once_ms ? waited_ms : at_once_ms));
    }
}

static void test_never_more_than_twice_the_best(void **state)
{
    (void)state;
    for (uint64_t cost_ms = 1; cost_ms <= HF_PATIENCE_MAX_MS; cost_ms += 7) {
        for (uint32_t seen_ms = 0; seen_ms < 12000; seen_ms += 53) {
            struct hf_patience_case of = {
                .heartbeat_ms = BEAT, .cost_ms = cost_ms, .seen_ms = {seen_ms}};
            if (seen_ms && (cost_ms <= 2 * BEAT || cost_ms >= HF_PATIENCE_COST_MS))
                never_twice(&of);
            of.is_virtual = true;
            if (cost_ms >= HF_PATIENCE_COST_MS)
                never_twice(&of);
        }
    }
}

static void test_a_late_look(void **state)
{
    (void)state;
    assert_int_equal(hf_pause_of_sleep(HF_PAUSES_LOOK_MS + 100, HF_PAUSES_LOOK_MS), 0);
    assert_int_equal(hf_pause_of_sleep(500, HF_PAUSES_LOOK_MS), 500);
    assert_int_equal(hf_pause_of_sleep(700, HF_PAUSES_VIRTUAL_LOOK_MS), 0);
    assert_int_equal(hf_pause_of_sleep(750, HF_PAUSES_VIRTUAL_LOOK_MS), 750);
    assert_true(hf_pause_of_sleep(UINT64_C(1) << 32, HF_PAUSES_LOOK_MS) > 500);
}

#define STAT(one, two)                                                                             \
    "cpu  1 2 3 4 5 6 7 99999 0 0\ncpu0 1 2 3 4 5 6 7 " #one " 0 0\ncpu1 1 2 3 4 5 6 7 " #two      \
    " 0 0\nintr 5\n"

static void test_steal_of_one_processor(void **state)
{
    (void)state;
    struct hf_steal steal = {0};
    assert_int_equal(hf_pause_of_steal(&steal, STAT(5000, 7000), 100), 0); /* since its boot */
    assert_int_equal(hf_pause_of_steal(&steal, STAT(5020, 7020), 100), 0);
    assert_int_equal(hf_pause_of_steal(&steal, STAT(5021, 7100), 100), 800);
    assert_int_equal(hf_pause_of_steal(&steal, STAT(3, 7100), 100), 0); /* another host */
    assert_int_equal(hf_pause_of_steal(&steal, "cpu 1\ncpu1 1 2 3 4 5 6 7 7100 0 0\n", 100), 0);
    assert_int_equal(hf_pause_of_steal(&steal, "", 100), 0);
}

static void test_the_longest_are_kept_for_eight_days(void **state)
{
    (void)state;
    struct hf_pauses pauses = {0};
    assert_true(hf_pauses_add(&pauses, NOW, 900));
    assert_false(hf_pauses_add(&pauses, NOW + 1000, 600));
    assert_true(hf_pauses_add(&pauses, NOW + DAY, 600));
    assert_int_equal(hf_pauses_recent(&pauses, NOW + 7 * DAY).ms, 900);
    assert_int_equal(hf_pauses_recent(&pauses, NOW + 8 * DAY).ms, 600);
    assert_int_equal(hf_pauses_recent(&pauses, NOW - 365 * DAY).ms, 0); /* the clock was wrong */
}

static void test_the_file(void **state)
{
    (void)state;
    struct hf_pauses pauses = {0}, again = {0}, damaged = {0};
    char text[HF_PAUSES_TEXT];
    assert_true(hf_pauses_add(&pauses, NOW, 900) && hf_pauses_add(&pauses, NOW + DAY, UINT32_MAX));
    hf_pauses_write(&pauses, text);
    assert_int_equal(strlen(text), sizeof(text) - 1);
    hf_pauses_read(&again, text);
    for (unsigned k = 0; k < HF_PAUSES_KEPT; k++)
        assert_true(again.kept[k].ms == pauses.kept[k].ms &&
                    again.kept[k].wall_ms == pauses.kept[k].wall_ms);
    hf_pauses_read(&damaged, "x\n\n1728000000000 -5\n1728000000000 700\n1728000000000 9000");
    assert_int_equal(hf_pauses_recent(&damaged, NOW).ms, 700);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_ground),
        cmocka_unit_test(test_never_more_than_twice_the_best),
        cmocka_unit_test(test_a_late_look),
        cmocka_unit_test(test_steal_of_one_processor),
        cmocka_unit_test(test_the_longest_are_kept_for_eight_days),
        cmocka_unit_test(test_the_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
