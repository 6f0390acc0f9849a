/*
 * Corosync is told to count anew: what fails is tried again, and not at once. No corosync is asked.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <corosync/cfg.h>

#include "group/corosync_private.h"

#define VOTES 2u
#define NODES UINT64_C(3)

static unsigned failures;

/* This one stands before that of the library. */
cs_error_t corosync_cfg_initialize(corosync_cfg_handle_t *handle,
                                   const corosync_cfg_callbacks_t *callbacks)
{
    (void)handle;
    (void)callbacks;
    return CS_ERR_LIBRARY;
}

static void reloaded(void *user, int rc)
{
    (void)user;
    failures += rc < 0;
}

static void test_failure_is_not_repeated_at_once(void **state)
{
    uv_loop_t loop;
    struct hf_group group = {.loop = &loop, .callbacks = {.reloaded = reloaded}};
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    group.quorum_known = true;
    group.statement = (struct hf_group_quorum){
        .quorate = true, .ring = {1, 8}, .nodes = NODES, .votes = VOTES, .expected_votes = 3};

    assert_int_equal(hf_group_recount(&group, VOTES, NODES, true), 0);
    assert_non_null(group.reload);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(failures, 1);

    assert_int_equal(hf_group_recount(&group, VOTES, NODES, true), 0);
    assert_null(group.reload);

    group.recount_ms = uv_now(&loop); /* that time has come */
    assert_int_equal(hf_group_recount(&group, VOTES, NODES, true), 0);
    assert_non_null(group.reload);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(failures, 2);
    assert_int_equal(uv_loop_close(&loop), 0);
}

cs_error_t votequorum_getinfo(votequorum_handle_t handle, unsigned node,
                              struct votequorum_info *info)
{
    (void)handle, (void)node;
    function_called();
    info->highest_expected = 3;
    return CS_OK;
}

static void test_votes_that_rose_in_silence(void **state)
{
    struct hf_group group = {.votequorum = 1, .statement = {.votes = 3, .expected_votes = 2}};
    (void)state;
    expect_function_call(votequorum_getinfo);
    hf_group_check_votes(&group, 3);
    assert_int_equal(group.statement.expected_votes, 3);
    hf_group_check_votes(&group, 3);
}

static void test_votes_that_fell_in_silence(void **state)
{
    struct hf_group group = {.votequorum = 1, .statement = {.votes = 3, .expected_votes = 4}};
    (void)state;
    expect_function_call(votequorum_getinfo);
    hf_group_check_votes(&group, 3);
    assert_int_equal(group.statement.expected_votes, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_failure_is_not_repeated_at_once),
                                       cmocka_unit_test(test_votes_that_rose_in_silence),
                                       cmocka_unit_test(test_votes_that_fell_in_silence)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
