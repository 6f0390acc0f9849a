/* When hf:sentry and holdfastd suspend a primary that loses its replication connections. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/engine.h"
#include "daemon/module/system.h"
#include "daemon/modules/commit_stall/isolation.h"
#include "fake_host.h"

#define PRIMARY 1U
#define FIRST (1U << 2) /* the replicas; member k runs on node k - 1 */
#define SECOND (1U << 3)
#define BOTH (FIRST | SECOND)

static struct hf_suspension polls;
static uint64_t now_ms;
static unsigned open_links, retransmitting; /* sets of members */
static struct hf_state cluster;
static struct hf_sentry sentry;
static struct hf_sentry_server *const server = &sentry.of[PRIMARY];
static pid_t process;
static struct hf_isolation isolation;

/* Replaces commit_stall.c, which needs Corosync. */
const struct hf_module hf_commit_stall_module = {.tag = "HFIS"};

bool fake_refresh(struct hf_socket *known) __asm__("__wrap_hf_socket_refresh");
bool fake_refresh(struct hf_socket *known)
{
    unsigned k = known->id.idiag_dport;
    known->family = open_links >> k & 1 ? known->family : 0;
    known->retransmits = known->family && retransmitting >> k & 1;
    return known->family;
}

pid_t hf_host_server_pid(struct hf_host *host, uint16_t instance)
{
    (void)host, (void)instance;
    return process;
}

void hf_host_timer(struct hf_host *host, void (*fn)(void *user), void *user, uint64_t in_ms)
{
    (void)host, (void)fn, (void)user, (void)in_ms;
}

static struct hf_socket link_to(unsigned k)
{
    return (struct hf_socket){.family = 1, .id.idiag_dport = (uint16_t)k};
}

static void poll_after(uint64_t ms)
{
    now_ms += ms;
    assert_true(hf_sentry_poll(&sentry, PRIMARY, &polls, now_ms));
}

static void attend_for(unsigned count)
{
    while (count--) {
        server->attended_ms = now_ms;
        poll_after(HF_SENTRY_POLL_MS);
    }
}

static int begin(void **state)
{
    static const struct hf_instance_spec spec = {.engine.user = "nobody"};
    (void)state;
    pid_t pid = fork();
    if (pid == 0) {
        (void)pause();
        _exit(0);
    }
    memset(&sentry, 0, sizeof(sentry));
    process = pid;
    polls = (struct hf_suspension){0};
    now_ms = 10000;
    hf_sentry_identify(&sentry, PRIMARY, pid, &spec);
    server->watched = true;
    server->rule = (struct hf_commit_rule){FIRST, 1};
    open_links = retransmitting = 0;
    return pid < 0;
}

static int end(void **state)
{
    (void)state;
    fake_end();
    return kill(process, SIGKILL) < 0 || waitpid(process, NULL, 0) < 0;
}

static void test_daemon_hangs(void **state)
{
    (void)state;
    attend_for(10);
    for (unsigned count = 0; count < 4; count++) {
        assert_false(server->suspended);
        poll_after(HF_SENTRY_POLL_MS);
    }
    assert_true(server->suspended);
}

static void test_host_pauses(void **state)
{
    (void)state;
    attend_for(10);
    poll_after(1400);
    poll_after(HF_SENTRY_POLL_MS);
    attend_for(10);
    assert_false(server->suspended);
}

static void test_slow_sentry_still_suspends(void **state)
{
    (void)state;
    attend_for(10);
    for (unsigned count = 0; count < 4; count++)
        poll_after(1400);
    assert_true(server->suspended);
}

static void test_new_sentry_grants_no_more_time(void **state)
{
    (void)state;
    attend_for(10);
    polls = (struct hf_suspension){0};
    poll_after(1400);
    assert_true(server->suspended);
}

static void lose_daemon_with_two_replicas(uint8_t needed)
{
    server->rule = (struct hf_commit_rule){BOTH, needed};
    server->links[2] = link_to(2);
    server->links[3] = link_to(3);
    open_links = BOTH;
    attend_for(10);
}

static bool is_suspended_with(unsigned open, unsigned undelivered)
{
    open_links = open;
    retransmitting = undelivered;
    for (unsigned count = 0; count < 10; count++)
        poll_after(HF_SENTRY_POLL_MS);
    return server->suspended;
}

static void test_sentry_needs_one_replica_of_two(void **state)
{
    (void)state;
    lose_daemon_with_two_replicas(1);
    assert_false(is_suspended_with(BOTH, FIRST));
    assert_false(is_suspended_with(BOTH, SECOND));
    assert_true(is_suspended_with(BOTH, BOTH));
    assert_false(is_suspended_with(BOTH, FIRST));
    assert_false(is_suspended_with(SECOND, 0));
    assert_true(is_suspended_with(SECOND, SECOND));
    assert_true(is_suspended_with(0, 0));
}

static void test_sentry_follows_the_commit_rule(void **state)
{
    (void)state;
    lose_daemon_with_two_replicas(2);
    assert_true(is_suspended_with(BOTH, BOTH));
    assert_true(is_suspended_with(BOTH, FIRST));
    assert_false(is_suspended_with(BOTH, 0));
    server->rule = (struct hf_commit_rule){FIRST, 1};
    assert_true(is_suspended_with(SECOND, 0));
}

/* Commits wait for either replica. No sentry process starts. */
static void begin_daemon(enum hf_core_condition condition)
{
    memset(&cluster, 0, sizeof(cluster));
    cluster.instances[0].copy = (struct hf_copy_state){
        .role = HF_COPY_GROUP, .count = 3, .copies = {1, 2, 3}, .lead = PRIMARY, .slack = 1};
    for (uint8_t k = 1; k <= 3; k++) {
        cluster.spec.instances[k].engine.type = HF_ENGINE_MARIADB;
        cluster.spec.instances[k].storage = HF_STORAGE_REPLICATED;
        cluster.spec.instances[k].copies.follows = 1;
        cluster.instances[k].owner = k - 1;
        cluster.instances[k].copy.role = k == PRIMARY ? HF_COPY_PRIMARY : HF_COPY_FOLLOWS;
        cluster.instances[k].copy.stand = k == PRIMARY ? HF_STAND_OUT : HF_STAND_SAFE;
    }
    fake_begin(&cluster);
    fake.view.condition = condition;
    memset(&sentry, 0, sizeof(sentry));
    polls = (struct hf_suspension){0};
    isolation =
        (struct hf_isolation){.host = FAKE_HOST(0, NULL), .sentry = &sentry, .has_sentry = true};
}

/* Reports as the driver does. Returns whether the primary is at risk. */
static bool observe(unsigned open, unsigned undelivered)
{
    const struct hf_driver_copy copy = {.awaited = hf_copy_awaited(&cluster, PRIMARY),
                                        .slack = cluster.instances[0].copy.slack};
    struct hf_driver_copies copies = {.said = HF_SAID_IN_FORCE};
    open_links = open;
    retransmitting = undelivered;
    for (unsigned k = 2; k <= 3; k++) {
        copies.links[k] = open >> k & 1 ? link_to(k) : (struct hf_socket){0};
        copies.said |= (open & ~undelivered) >> k & 1 ? HF_SAID_ATTACHED(k) : HF_SAID_SILENT(k);
    }
    if (hf_copy_is_undelivered(&copy, open & ~undelivered, undelivered))
        copies.said |= HF_SAID_UNDELIVERED;
    sentry.sentry_ms = hf_monotonic_ms();
    return hf_isolation_observe(&isolation, PRIMARY, &copies);
}

static bool is_suspended(void)
{
    (void)hf_sentry_poll(&sentry, PRIMARY, &polls, hf_monotonic_ms());
    return server->suspended;
}

static void answer(uint64_t sent_ms)
{
    json_auto_t *message = json_pack("{s:I}", "question", (json_int_t)sent_ms);
    hf_isolation_message(&isolation, hf_core_self(isolation.host->core), message);
}

static void suspend_a_member(void)
{
    begin_daemon(HF_CORE_MEMBER);
    assert_true(observe(BOTH, BOTH));
    hf_isolation_pinged(&isolation, 0);
    assert_true(is_suspended());
}

static void test_only_a_recent_round_trip_resumes(void **state)
{
    (void)state;
    uint64_t before_ms = hf_monotonic_ms() - 1;
    suspend_a_member();
    answer(before_ms);
    assert_true(is_suspended());
    answer(hf_monotonic_ms());
    assert_false(is_suspended());
}

/* A node has no quorum for a moment while Corosync drops the replica's node. */
static void test_a_change_of_ring_suspends_nothing(void **state)
{
    (void)state;
    begin_daemon(HF_CORE_MEMBER);
    assert_true(observe(BOTH, BOTH));
    fake.view.condition = HF_CORE_NO_QUORUM;
    assert_true(observe(BOTH, BOTH));
    assert_false(is_suspended());
}

static void test_only_a_planned_stop_resumes(void **state)
{
    struct hf_action action = {
        .type = HF_ACTION_STEP, .step = HF_STEP_ENGINE_STOP, .instance = PRIMARY};
    int status = 0;
    (void)state;
    suspend_a_member();
    hf_isolation_action(&isolation, &action);
    assert_false(is_suspended());
    suspend_a_member();
    assert_int_equal(waitpid(process, &status, WUNTRACED), process);
    action.step = HF_STEP_ENGINE_KILL;
    hf_isolation_action(&isolation, &action);
    assert_false(hf_sentry_poll(&sentry, PRIMARY, &polls, hf_monotonic_ms()));
    assert_int_equal(waitpid(process, &status, WCONTINUED | WNOHANG), 0);
}

static void test_one_lost_replica_is_no_risk(void **state)
{
    static const unsigned cases[][2] = {{FIRST, 0}, {SECOND, 0}, {BOTH, FIRST}, {BOTH, SECOND}};
    (void)state;
    for (unsigned c = 0; c < 8; c++) {
        begin_daemon(c < 4 ? HF_CORE_MEMBER : HF_CORE_NO_QUORUM);
        assert_false(observe(cases[c % 4][0], cases[c % 4][1]));
        hf_isolation_pinged(&isolation, 0);
        assert_false(is_suspended());
    }
}

static void test_isolated_primary_resumes_with_one_replica(void **state)
{
    (void)state;
    begin_daemon(HF_CORE_NO_QUORUM);
    assert_true(observe(BOTH, BOTH));
    assert_true(is_suspended());
    assert_false(observe(BOTH, FIRST));
    assert_false(is_suspended());
}

static void test_only_awaited_replicas_count(void **state)
{
    (void)state;
    begin_daemon(HF_CORE_MEMBER);
    cluster.instances[0].copy.slack = 0;
    cluster.instances[2].copy.stand = HF_STAND_OUT;
    assert_false(observe(BOTH, FIRST));
    assert_true(observe(BOTH, SECOND));
    hf_isolation_pinged(&isolation, 1U << 1);
    assert_false(is_suspended());
    hf_isolation_pinged(&isolation, 1U << 2);
    assert_true(is_suspended());
}

/* The cluster drops the lost replica while the pings are under way. The other node answers. */
static void test_a_new_rule_does_not_judge_an_old_report(void **state)
{
    (void)state;
    begin_daemon(HF_CORE_MEMBER);
    cluster.instances[0].copy.slack = 0;
    cluster.instances[3].copy.stand = HF_STAND_OUT;
    assert_true(observe(FIRST, FIRST));
    cluster.instances[2].copy.stand = HF_STAND_OUT;
    hf_isolation_pinged(&isolation, 1U << 2);
    assert_false(is_suspended());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_daemon_hangs, begin, end),
        cmocka_unit_test_setup_teardown(test_host_pauses, begin, end),
        cmocka_unit_test_setup_teardown(test_slow_sentry_still_suspends, begin, end),
        cmocka_unit_test_setup_teardown(test_new_sentry_grants_no_more_time, begin, end),
        cmocka_unit_test_setup_teardown(test_sentry_needs_one_replica_of_two, begin, end),
        cmocka_unit_test_setup_teardown(test_sentry_follows_the_commit_rule, begin, end),
        cmocka_unit_test_setup_teardown(test_only_a_recent_round_trip_resumes, begin, end),
        cmocka_unit_test_setup_teardown(test_a_change_of_ring_suspends_nothing, begin, end),
        cmocka_unit_test_setup_teardown(test_only_a_planned_stop_resumes, begin, end),
        cmocka_unit_test_setup_teardown(test_one_lost_replica_is_no_risk, begin, end),
        cmocka_unit_test_setup_teardown(test_isolated_primary_resumes_with_one_replica, begin, end),
        cmocka_unit_test_setup_teardown(test_only_awaited_replicas_count, begin, end),
        cmocka_unit_test_setup_teardown(test_a_new_rule_does_not_judge_an_old_report, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
