/* A forced quorum: which keys on a disk give way to which. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/mark.h"
#include "driver/disk/reservation_rules.h"
#include "driver/driver.h"

#define TAG 0x9bcbu

static uint64_t key_of(uint16_t tag, uint16_t mark, uint32_t more)
{
    return hf_key_make(hf_mark_tag(tag, mark), 1, hf_mark_generation(mark) + more);
}

static enum hf_reservation_step meets(uint64_t ours, uint64_t theirs)
{
    struct hf_reservation_state disk = {
        .key_count = 2, .keys = {theirs, ours}, .holder = theirs, .type = 3};
    return hf_reservation_next(&disk, ours, true).step;
}

static void only_earlier_keys_of_this_cluster_are_displaced(void **unused)
{
    (void)unused;
    assert_int_equal(meets(key_of(TAG, 3, 0), key_of(TAG, 0, 999)), HF_STEP_PREEMPT);
    assert_int_equal(meets(key_of(TAG, 65, 0), key_of(TAG, 3, 9)), HF_STEP_PREEMPT);
    assert_int_equal(meets(key_of(TAG, 0, 999), key_of(TAG, 3, 0)), HF_STEP_FOREIGN);
    assert_int_equal(meets(key_of(TAG, 3, 1), key_of(TAG, 1, 1)),
                     HF_STEP_FOREIGN); /* both forced */
    assert_int_equal(meets(key_of(TAG, 1, 1), key_of(TAG, 3, 1)), HF_STEP_FOREIGN);
    for (uint32_t tag = 1; tag <= UINT16_MAX; tag++) {
        if (tag == TAG || tag == hf_mark_tag(TAG, 3)) /* one tag, as two names may have */
            continue;
        assert_int_equal(meets(key_of(TAG, 3, 1), key_of((uint16_t)tag, 0, 5)), HF_STEP_FOREIGN);
        assert_false(hf_mark_after(key_of((uint16_t)tag, 3, 5), TAG, 0));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_earlier_keys_of_this_cluster_are_displaced)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
