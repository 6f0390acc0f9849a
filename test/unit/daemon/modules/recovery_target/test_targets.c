/*
 * When the daemon sends a worker for recovery.within and recovery.warm, and when it does not. The
 * core, the workers and the clock are played here.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/demand/demand.h"
#include "daemon/modules/failover_delay/failover_delay.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/recovery/recovery.h"
#include "fake_host.h"
#include "unit/daemon/status/test_control_world.h"

#define MB UINT64_C(1000000)

static struct {
    struct hf_host *host;
    struct hf_state *state;
    struct hf_recovery_now recovery;
    struct hf_status_used used;
    enum hf_phase phase;
    uint64_t log_bytes, position;
    bool refuses, hangs, full, fixed, edited, guessed;
    uint64_t calculated_rate;
    struct hf_driver_request open[2]; /* id 0 = none */
    unsigned paces, reads, notes, cancels;
    uint64_t limit;
    uint16_t others_ms;
} w;

static void local_view(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    (void)node, (void)instance;
    *ret = (struct hf_local_view){.phase = w.phase};
}

bool hf_recovery_now(struct hf_host *host, uint16_t i, struct hf_recovery_estimate *ret)
{
    *ret = (struct hf_recovery_estimate){.log_bytes = hf_recovery_of(host, i)->log_bytes,
                                         .rate = 50 * MB,
                                         .detect_ms = 1000,
                                         .total_ms = 1000u + w.others_ms,
                                         .others_ms = w.others_ms,
                                         .rate_samples = !w.guessed};
    if (w.calculated_rate)
        ret->rate = ret->calculated_rate = w.calculated_rate;
    return true;
}

uint16_t hf_failover_delay_at_target(struct hf_host *host, struct hf_target_ask *ask)
{
    (void)host, (void)ask;
    return 0;
}

struct hf_recovery_now *hf_recovery_of(struct hf_host *host, uint16_t instance)
{
    (void)host;
    assert_int_equal(instance, MSGBOX);
    return &w.recovery;
}

const struct hf_status_used *hf_demand_now(struct hf_host *host, uint16_t instance)
{
    (void)host;
    assert_int_equal(instance, MSGBOX);
    return &w.used;
}

static void driver_start(const struct hf_driver_request *request)
{
    bool paces = request->op == HF_OP_ENGINE_PACE;
    assert_int_equal(w.open[paces].id, 0);
    w.open[paces] = *request;
    w.paces += paces;
    w.reads += request->op == HF_OP_ENGINE_WARM;
    w.notes += request->op == HF_OP_ENGINE_REMEMBER;
    w.limit = paces && !request->pace.only_tell ? request->pace.limit : w.limit;
}

static void driver_cancel(uint64_t id)
{
    w.cancels += id && (id == w.open[0].id || id == w.open[1].id);
}

void hf_report_changed(struct hf_host *of)
{
    (void)of;
}

bool hf_report_may_have(struct hf_host *host, unsigned node, const char *section)
{
    (void)host, (void)node, (void)section;
    return true;
}

static void answer(struct hf_driver_reply reply)
{
    (void)hf_modules_reply(w.host, &reply);
}

static void pass(unsigned seconds, uint64_t rate)
{
    while (seconds-- > 0) {
        fake.now_ms += 1000;
        w.position += rate;
        w.log_bytes = w.limit && w.log_bytes + rate > w.limit ? w.limit / 2 : w.log_bytes + rate;
        w.used = (struct hf_status_used){.known = 1, .amount = {rate ? 900 : 3}};
        if (fake.now_ms % 10000 == 0) {
            w.recovery.log_bytes = w.log_bytes;
            answer((struct hf_driver_reply){.id = MSGBOX, .op = HF_OP_ENGINE_PROBE, .more = true});
        }
        fake_tick(w.host);
        for (int o = 0; o < 2 && !w.hangs; o++) {
            struct hf_driver_reply reply = {.id = w.open[o].id,
                                            .op = w.open[o].op,
                                            .status = w.refuses ? HF_DRV_FAILED : HF_DRV_OK,
                                            .log_known = true,
                                            .log_bytes = w.log_bytes};
            if (o)
                reply.pace = (struct hf_driver_paced){
                    .means = w.limit || w.edited ? HF_PACE_SETTINGS : HF_PACE_OWN,
                    .position = w.position,
                    .at_file = w.full};
            if (o && w.fixed && !w.open[o].pace.insist)
                reply.pace.means = HF_PACE_FIXED;
            reply.error = w.full ? ENOSPC : 0;
            w.open[o].id = 0;
            if (reply.id)
                answer(reply);
        }
    }
}

static void start(void)
{
    answer((struct hf_driver_reply){.id = MSGBOX, .op = HF_OP_ENGINE_START, .more = true});
    answer((struct hf_driver_reply){.id = MSGBOX, .op = HF_OP_ENGINE_START});
}

static int begin(void **unused)
{
    (void)unused;
    memset(&w, 0, sizeof(w));
    w.state = world_new();
    fake_begin(w.state);
    fake.local_view = local_view;
    fake.driver_start = driver_start;
    fake.driver_cancel = driver_cancel;
    w.host = FAKE_HOST(DB3, &hf_recovery_target_module, &hf_prewarm_module);
    w.state->spec.instances[MSGBOX].recovery.warm = true;
    w.phase = HF_ONLINE;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    fake_end();
    free(w.state);
    return 0;
}

static void nothing_runs_at_rest(void **unused)
{
    (void)unused;
    start();
    pass(3600, 0);
    assert_int_equal(w.reads, 1);
    assert_int_equal(w.paces + w.notes, 0);
    pass(60, 10 * MB);
    assert_int_equal(w.limit, 100 * MB);
    assert_in_range(w.notes, 2, 3);
    pass(30, 0);
    w.paces = w.notes = 0;
    pass(3600, 0);
    assert_int_equal(w.limit, 0);
    assert_int_equal(w.paces + w.notes, 1);
}

static void an_adopted_engine_is_looked_at_once(void **unused)
{
    (void)unused;
    w.refuses = true;
    pass(15, 0);
    w.refuses = false;
    pass(600, 0);
    assert_int_equal(w.paces, 2);
    assert_int_equal(w.limit + w.reads, 0);
}

/* Just after a checkpoint its log says nothing of its load. */
static void a_limit_outlasts_the_daemon(void **unused)
{
    (void)unused;
    w.limit = 100 * MB;
    for (int s = 0; s < 60; s++) {
        pass(1, 0);
        assert_int_equal(w.limit, 100 * MB);
    }
    pass(300, 0);
    assert_int_equal(w.limit, 0);
}

static void unlimited_ends_the_last_daemons_limit(void **unused)
{
    (void)unused;
    w.limit = 100 * MB;
    w.state->spec.instances[MSGBOX].recovery.within_ms = HF_WITHIN_UNLIMITED;
    pass(11, 0);
    assert_int_equal(w.limit, 0);
}

static void a_change_of_the_file_counts_at_once(void **unused)
{
    struct hf_recovery_spec *spec = &w.state->spec.instances[MSGBOX].recovery;
    (void)unused;
    start();
    pass(20, 10 * MB);
    spec->within_ms = 5000;
    pass(1, 10 * MB);
    assert_int_equal(w.limit, 200 * MB);
    w.guessed = true;
    pass(1, 10 * MB);
    assert_int_equal(w.limit, 100 * MB);
    *spec = (struct hf_recovery_spec){.within_ms = HF_WITHIN_UNLIMITED};
    w.paces = w.notes = 0;
    pass(600, 10 * MB);
    assert_int_equal(w.limit + w.notes, 0);
    assert_int_equal(w.paces, 1);
}

static void a_failure_is_told(void **unused)
{
    (void)unused;
    start();
    w.refuses = true;
    pass(20, 10 * MB);
    json_t *told = json_object_get(fake_report(w.host), "targets");
    assert_string_equal(str(json_object_get(told, "msgbox"), "miss"), "failed");
}

static void expect_told(const char *key, const char *word)
{
    json_t *told = json_object_get(fake_report(w.host), "targets");
    assert_string_equal(str(json_object_get(told, "msgbox"), key), word);
}

static void a_full_run_is_told_as_that(void **unused)
{
    (void)unused;
    start();
    w.refuses = true;
    pass(20, 10 * MB);
    expect_told("file", "(null)");
    w.full = true;
    pass(10, 10 * MB);
    expect_told("file", "full");
}

static void a_setting_that_defeats_the_default_is_told_at_once(void **unused)
{
    (void)unused;
    start();
    w.fixed = true;
    pass(11, 10 * MB);
    expect_told("miss", "fixed");
    w.state->spec.instances[MSGBOX].recovery.within_ms = 3000;
    pass(1, 10 * MB);
    expect_told("miss", "(null)");
    assert_int_equal(w.paces, 2);
}

static void the_patience_of_others_is_told_as_that(void **unused)
{
    (void)unused;
    start();
    w.others_ms = 1500;
    pass(1, 0);
    expect_told("miss", "(null)");
    w.others_ms = 8000;
    pass(1, 0);
    expect_told("miss", "others");
}

static void a_limit_that_stays_is_told(void **unused)
{
    (void)unused;
    start();
    pass(20, 10 * MB);
    w.edited = true;
    w.state->spec.instances[MSGBOX].recovery.within_ms = HF_WITHIN_UNLIMITED;
    pass(1, 0);
    expect_told("stays", "edited");
    w.edited = false;
    pass(11, 0);
    expect_told("stays", "(null)");
}

static void the_limit_follows_the_calculated_rate_in_steps(void **unused)
{
    (void)unused;
    start();
    w.guessed = true;
    w.calculated_rate = 200 * MB;
    pass(30, 10 * MB);
    assert_int_equal(w.limit, 400 * MB);
    w.calculated_rate = 190 * MB;
    pass(100, 10 * MB);
    assert_int_equal(w.limit, 400 * MB);
    w.calculated_rate = 20 * MB;
    pass(30, 10 * MB);
    assert_in_range(w.limit, 40 * MB, 48 * MB);
}

static void warming_waits_for_the_end_of_recovery(void **unused)
{
    (void)unused;
    w.phase = HF_RECOVERING;
    answer((struct hf_driver_reply){.id = MSGBOX, .op = HF_OP_ENGINE_START, .more = true});
    pass(5, 0);
    assert_int_equal(w.reads, 0);
    answer((struct hf_driver_reply){.id = MSGBOX, .op = HF_OP_ENGINE_START});
    assert_int_equal(w.reads, 1);
}

static void no_worker_outlives_the_engine(void **unused)
{
    (void)unused;
    start();
    w.hangs = true;
    pass(60, 10 * MB);
    w.phase = HF_STOPPING;
    pass(1, 0);
    assert_int_equal(w.cancels, 2);
}

#define PLAYED(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        PLAYED(nothing_runs_at_rest),
        PLAYED(an_adopted_engine_is_looked_at_once),
        PLAYED(a_limit_outlasts_the_daemon),
        PLAYED(unlimited_ends_the_last_daemons_limit),
        PLAYED(a_change_of_the_file_counts_at_once),
        PLAYED(a_failure_is_told),
        PLAYED(a_full_run_is_told_as_that),
        PLAYED(a_setting_that_defeats_the_default_is_told_at_once),
        PLAYED(the_patience_of_others_is_told_as_that),
        PLAYED(a_limit_that_stays_is_told),
        PLAYED(the_limit_follows_the_calculated_rate_in_steps),
        PLAYED(warming_waits_for_the_end_of_recovery),
        PLAYED(no_worker_outlives_the_engine),
    };
    return cmocka_run_group_tests_name("targets", tests, NULL, NULL);
}
