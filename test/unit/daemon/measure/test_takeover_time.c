/* Which part of an outage is expected of the next takeover, from made states. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/measure/takeover_time.h"

#define NOTICED UINT64_C(1700000000000)
#define NIGHT (UINT64_C(8) * 3600 * 1000)
#define TAKING 250u /* reservation, mount, address */
#define ENGINE 400u

enum { MINE = 3, OTHER = 4 };

static struct hf_state made;
static struct hf_takeover *const takeover = &made.instances[MINE].takeover;

static int begin(void **state)
{
    (void)state;
    memset(&made, 0, sizeof(made));
    made.history_count = HF_HISTORY_MAX - 1; /* what follows goes round */
    *takeover = (struct hf_takeover){
        .cause.code = HF_REASON_NODE_LOST, .from = 0, .to = 2, .noticed_ms = NOTICED};
    takeover->timings[HF_TIMING_ENGINE] = ENGINE;
    return 0;
}

static void waits(uint16_t instance, uint64_t wall_ms, enum hf_reason_code code)
{
    made.history[made.history_count++ % HF_HISTORY_MAX] =
        (struct hf_history_record){.wall_ms = wall_ms,
                                   .type = HF_CHANGE_PHASE,
                                   .instance = instance,
                                   .phase = HF_STRANDED,
                                   .reason.code = code};
}

static uint64_t decided_after(uint64_t ms)
{
    takeover->decided_ms = NOTICED + ms;
    return hf_takeover_time_ms(&made, MINE, ms + TAKING + ENGINE);
}

static void test_all_but_the_engine(void **state)
{
    (void)state;
    assert_int_equal(decided_after(7), 7 + TAKING);
    takeover->cause.code = HF_REASON_HEARTBEAT_STOPPED;
    assert_int_equal(decided_after(0), TAKING);
    assert_int_equal(hf_takeover_time_ms(&made, MINE, ENGINE), HF_RECOVERY_UNKNOWN);
}

static void test_no_node_was_lost(void **state)
{
    (void)state;
    takeover->to = takeover->from;
    assert_int_equal(decided_after(7), HF_RECOVERY_UNKNOWN);
    takeover->to = 2;
    takeover->cause.code = HF_REASON_REQUESTED_MOVE;
    assert_int_equal(decided_after(7), HF_RECOVERY_UNKNOWN);
}

static void test_a_fence_comes_again(void **state)
{
    (void)state;
    waits(MINE, NOTICED + 5, HF_REASON_WAITS_POWER);
    waits(OTHER, NOTICED + 9, HF_REASON_NOT_FENCED);
    waits(MINE, NOTICED + 8000, HF_REASON_WAITS_FENCE);
    assert_int_equal(decided_after(22000), 22000 + TAKING);
}

static void test_a_night_without_quorum_does_not(void **state)
{
    (void)state;
    waits(MINE, NOTICED - NIGHT, HF_REASON_WAITS_FENCE); /* of an earlier takeover */
    waits(OTHER, NOTICED + 5, HF_REASON_WAITS_FENCE);
    assert_int_equal(decided_after(NIGHT), TAKING);
    waits(MINE, NOTICED + NIGHT, HF_REASON_WAITS_POWER);
    assert_int_equal(decided_after(NIGHT + 3000), 3000 + TAKING);
}

static void test_nor_does_the_wait_for_a_person(void **state)
{
    (void)state;
    waits(MINE, NOTICED + 5, HF_REASON_WAITS_POWER);
    waits(MINE, NOTICED + 8000, HF_REASON_NOT_FENCED);
    assert_int_equal(decided_after(NIGHT), TAKING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_all_but_the_engine, begin),
        cmocka_unit_test_setup(test_no_node_was_lost, begin),
        cmocka_unit_test_setup(test_a_fence_comes_again, begin),
        cmocka_unit_test_setup(test_a_night_without_quorum_does_not, begin),
        cmocka_unit_test_setup(test_nor_does_the_wait_for_a_person, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
