/*
 * What NVMe namespaces answer. The reports in test/fuzz/corpus/nvme were recorded from the target
 * of Linux 7.2 (test/nvme/hf_nvme_tool.c). That has no plain form, which is made here from its
 * layout.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>
#include <linux/pr.h>

#include "base/bytes.h"
#include "driver/disk/nvme.h"
#include "driver/disk/pr_nvme.h"

#define RECORDED 192u
#define DB1 0x0007000100000001u
#define DB2 0x0007000200000002u

static uint8_t report[RECORDED];
static struct hf_pr_answer answer;
static const struct hf_reservation_state *const state = &answer.state;

static int decode(void)
{
    return hf_pr_nvme_decode(report, sizeof(report), true, &answer);
}

static void recorded(const char *name)
{
    char path[96];
    (void)snprintf(path, sizeof(path), "test/fuzz/corpus/nvme/%s", name);
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    assert_int_equal(fread(report, 1, sizeof(report), file), sizeof(report));
    (void)fclose(file);
    assert_int_equal(decode(), 0);
}

static void db2_holds_beside_db1(void)
{
    assert_int_equal(state->key_count, 2);
    assert_int_equal(state->keys[0], DB1);
    assert_int_equal(state->keys[1], DB2);
    assert_int_equal(state->holder, DB2);
    assert_int_equal(state->type, PR_WRITE_EXCLUSIVE_REG_ONLY);
}

static void assumption_07_a_report_is_read(void **unused)
{
    (void)unused;
    recorded("held");
    db2_holds_beside_db1();
    assert_false(answer.persists);
    recorded("all-registrants");
    assert_int_equal(state->type, PR_WRITE_EXCLUSIVE_ALL_REGS);
    assert_int_equal(state->holder, 0);
}

/* Also from a controller that was asked for the other. */
static void the_plain_form_is_read(void **unused)
{
    uint8_t plain[72] = {[4] = 3, [5] = 2, [9] = 1, [48 + 2] = 1};
    (void)unused;
    hf_little_put(plain + 24 + 16, 8, DB1);
    hf_little_put(plain + 48 + 16, 8, DB2);
    for (int extended = 0; extended < 2; extended++) {
        answer = (struct hf_pr_answer){0};
        assert_int_equal(hf_pr_nvme_decode(plain, sizeof(plain), extended, &answer), 0);
        db2_holds_beside_db1();
        assert_true(answer.persists);
    }
}

/* As the released version left it. */
static void assumption_08_the_key_0_is_a_registrant(void **unused)
{
    (void)unused;
    recorded("key-0");
    assert_int_equal(state->key_count, 1);
    assert_int_equal(state->keys[0], 0);
    assert_int_equal(state->type, 0);
}

/* The target's own count is 2 in both. */
static void a_new_holder_is_a_change(void **unused)
{
    (void)unused;
    recorded("registered");
    uint32_t before = state->changes;
    recorded("held");
    uint32_t held = state->changes;
    assert_int_not_equal(held, before);
    report[64 + 2] = 1;
    report[128 + 2] = 0;
    assert_int_equal(decode(), 0);
    assert_int_not_equal(state->changes, held);
    recorded("held");
    assert_int_equal(state->changes, held);
    report[0]++;
    assert_int_equal(decode(), 0);
    assert_int_not_equal(state->changes, held);
}

static void what_is_not_whole_is_refused(void **unused)
{
    (void)unused;
    recorded("held");
    for (size_t size = 0; size < sizeof(report); size++)
        assert_int_equal(hf_pr_nvme_decode(report, size, true, &answer), -EMSGSIZE);
    report[128 + 2] = 0;
    assert_int_equal(decode(), -EAGAIN);
    report[4] = 9;
    assert_int_equal(decode(), 0);
    assert_int_equal(state->type, UINT32_MAX);
    report[6] = 1;
    assert_int_equal(decode(), -E2BIG);
}

/* Linux's target answered 0x4083 to a second key, and 0x6001 where it has no reservations. */
static void assumption_09_a_status_is_read_without_its_flags(void **unused)
{
    static const int meanings[][2] = {
        {0, 0},
        {0x0083, HF_PR_CONFLICT},
        {0x4083, HF_PR_CONFLICT},
        {0x7883, HF_PR_CONFLICT},
        {0x4183, -EIO}, /* the same code, of another type */
        {0x6001, -EOPNOTSUPP},
        {0x4002, -EOPNOTSUPP},
        {0x400b, -ENXIO},
        {0x0082, -EAGAIN}, /* not ready */
        {0x4082, -EIO},
        {0x4302, -EAGAIN}, /* ANA: inaccessible */
        {0x0303, -EAGAIN}, /* ANA: in transition */
        {0x0370, -EAGAIN},
        {-EINTR, -EAGAIN},
        {-ENODEV, -ENODEV},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++)
        assert_int_equal(hf_nvme_meaning(meanings[i][0]), meanings[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(assumption_07_a_report_is_read),
        cmocka_unit_test(the_plain_form_is_read),
        cmocka_unit_test(assumption_08_the_key_0_is_a_registrant),
        cmocka_unit_test(a_new_holder_is_a_change),
        cmocka_unit_test(what_is_not_whole_is_refused),
        cmocka_unit_test(assumption_09_a_status_is_read_without_its_flags),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
