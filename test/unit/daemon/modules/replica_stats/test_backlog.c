/* The lag that the predicted outage of a replicated instance includes. */
#include "daemon/modules/replica_stats/replica_stats.h"
#include "driver/driver.h"
#include "fake_host.h"
#include "unit/daemon/status/test_members_world.h"

#define MIB (UINT64_C(1) << 20)
#define LAG_TEST(name) cmocka_unit_test_setup_teardown(name, begin_host, end_host)

static struct hf_host *host;

static int begin_host(void **unused)
{
    (void)begin(unused);
    fake_begin(state);
    host = FAKE_HOST(DB1, &hf_replica_stats_module);
    use_quorum_commit();
    state->spec.instances[ORDERS].copies.required = 1;
    return 0;
}

static int end_host(void **unused)
{
    fake_end();
    return end(unused);
}

static uint64_t observe(uint8_t node, const struct hf_driver_copies *copies)
{
    struct hf_driver_reply reply = {.op = HF_OP_ENGINE_COPIES, .more = true, .copies = *copies};
    HF_NOTIFY(host, observe, host, slot(node), &reply);
    fake_tick(host);
    (void)fake_deliver(DB1);
    return hf_replica_stats_backlog_ms(host, slot(DB1));
}

/* The primary reports db3 this far behind, and db2 as current. */
static uint64_t write_for(uint64_t ms, uint64_t position, uint64_t behind)
{
    struct hf_driver_copies copies = {.position = position};
    copies.of[1 + DB2].streams = copies.of[1 + DB3].streams = true;
    copies.of[1 + DB3].behind = behind;
    fake.wall_ms += ms;
    return observe(DB1, &copies);
}

static void a_required_replica_on_a_slow_link_delays_the_first_commit(void **unused)
{
    (void)unused;
    assert_int_equal(write_for(0, 100 * MIB, 50 * MIB), 0);
    assert_int_equal(write_for(30000, 130 * MIB, 60 * MIB), 30000);
    assert_int_equal(write_for(1000, 131 * MIB, 0), 0);
}

static void a_replica_that_commits_do_not_need_delays_nothing(void **unused)
{
    (void)unused;
    (void)write_for(0, 100 * MIB, 50 * MIB);
    state->spec.instances[ORDERS].copies.required = 0;
    assert_int_equal(write_for(30000, 130 * MIB, 60 * MIB), 0);
    state->spec.instances[ORDERS].copies.required = 1;
    state->spec.instances[slot(DB3)].copies.asynchronous = true;
    assert_int_equal(write_for(1000, 131 * MIB, 60 * MIB), 0);
}

static void log_in_flight_is_no_lag(void **unused)
{
    (void)unused;
    for (uint64_t n = 1; n < 10; n++)
        assert_int_equal(write_for(1000, n * MIB, 100), 0);
}

static void a_replica_without_a_byte_position_reports_its_own_lag(void **unused)
{
    (void)unused;
    struct hf_driver_copies copies = {
        .streams = true, .lacks_log = true, .heard_ms = fake.wall_ms - 20000};
    assert_int_equal(observe(DB3, &copies), 20000);
    copies.lacks_log = false;
    assert_int_equal(observe(DB3, &copies), 0);
}

static void the_first_moments_of_a_replay_give_no_rate(void **unused)
{
    struct hf_advance replay = {0};
    (void)unused;
    (void)hf_apply_backlog_ms(&replay, 0, 5000, 0, 1000);
    assert_int_equal(hf_apply_backlog_ms(&replay, 750, 5000, 50, 1750), 750);
    assert_int_equal(hf_apply_backlog_ms(&replay, 4000, 5000, 1000, 5000), 16000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_moments_of_a_replay_give_no_rate),
        LAG_TEST(a_required_replica_on_a_slow_link_delays_the_first_commit),
        LAG_TEST(a_replica_that_commits_do_not_need_delays_nothing),
        LAG_TEST(log_in_flight_is_no_lag),
        LAG_TEST(a_replica_without_a_byte_position_reports_its_own_lag),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
