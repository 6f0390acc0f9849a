/* The failover delay that a virtual machine announces for a database with a recovery time target.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/patience.h"
#include "daemon/modules/key_renewal/key_renewal.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/recovery/recovery.h"
#include "fake_host.h"
#include "unit/daemon/status/test_control_world.h"

#define DETECT_MS 300U

static struct {
    uv_loop_t loop;
    struct hf_host *host;
    struct hf_state *state;
    uint64_t replay_ms;
    uint16_t delay_ms;
} w;

bool hf_recovery_now(struct hf_host *host, uint16_t instance, struct hf_recovery_estimate *ret)
{
    (void)host, (void)instance;
    *ret = (struct hf_recovery_estimate){.patience_ms = w.delay_ms,
                                         .detect_ms = DETECT_MS + w.delay_ms,
                                         .total_ms = DETECT_MS + w.delay_ms + w.replay_ms};
    return true;
}

void hf_recovery_set_delay(struct hf_host *host, uint16_t longest_ms)
{
    (void)host;
    assert_int_equal(longest_ms, w.delay_ms);
}

bool hf_recovery_waits_for_all(const struct hf_spec *spec, uint16_t instance)
{
    (void)spec, (void)instance;
    return false;
}

bool hf_key_renewal_switching(struct hf_host *host)
{
    (void)host;
    return false;
}

void hf_report_changed(struct hf_host *host)
{
    (void)host;
}

void hf_host_persist(struct hf_host *host, const char *path, const char *text, mode_t mode,
                     void (*done)(void *user, int rc), void *user)
{
    (void)host, (void)path, (void)text, (void)mode;
    done(user, 0);
}

static void local_view(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    (void)node;
    if (instance == MSGBOX)
        *ret = (struct hf_local_view){.phase = HF_ONLINE, .patience_ms = w.delay_ms};
}

static void submit(struct hf_host *host, const struct hf_event *event)
{
    (void)host;
    assert_int_equal(event->type, HF_EVENT_PATIENCE);
    w.delay_ms = event->patience.ms;
}

/* The estimate includes the delay, so this also checks that the two do not oscillate. */
static uint16_t delay_for(uint32_t within_ms, uint64_t replay_ms)
{
    w.state->spec.instances[MSGBOX].recovery.within_ms = within_ms;
    w.replay_ms = replay_ms;
    fake_tick(w.host);
    uint16_t first_ms = w.delay_ms;
    fake_tick(w.host);
    assert_int_equal(w.delay_ms, first_ms);
    return first_ms;
}

static int begin(void **unused)
{
    (void)unused;
    memset(&w, 0, sizeof(w));
    assert_int_equal(uv_loop_init(&w.loop), 0);
    w.state = world_new();
    w.state->spec.cluster.heartbeat_ms = 100;
    fake_begin(w.state);
    fake.loop = &w.loop;
    fake.local_view = local_view;
    fake.submit = submit;
    w.host = FAKE_HOST(DB3, &hf_failover_delay_module);
    w.host->is_virtual = true;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    fake_end();
    free(w.state);
    return uv_loop_close(&w.loop);
}

static void delay_fits_into_the_target(void **unused)
{
    (void)unused;
    for (uint64_t replay_ms = 0; replay_ms <= 2000; replay_ms += 50) {
        assert_in_range(delay_for(0, replay_ms), HF_PATIENCE_VIRTUAL_MS,
                        3000 - DETECT_MS - replay_ms);
        assert_in_range(delay_for(6000, 2 * replay_ms), HF_PATIENCE_VIRTUAL_MS,
                        6000 - DETECT_MS - 2 * replay_ms);
    }
}

static void distant_target_leaves_the_delay_alone(void **unused)
{
    (void)unused;
    uint16_t unlimited_ms = delay_for(HF_WITHIN_UNLIMITED, 2000);
    assert_in_range(unlimited_ms, 1500, 2000);
    assert_int_equal(delay_for(60000, 2000), unlimited_ms);
}

static void impossible_target_still_tolerates_a_short_pause(void **unused)
{
    (void)unused;
    assert_int_equal(delay_for(200, 2000), HF_PATIENCE_VIRTUAL_MS);
}

static void configured_delay_is_never_shortened(void **unused)
{
    (void)unused;
    w.state->spec.cluster.patience_stated = true;
    w.state->spec.cluster.patience_ms = 5000;
    assert_int_equal(delay_for(3000, 2000), 5000);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(delay_fits_into_the_target),
        TEST(distant_target_leaves_the_delay_alone),
        TEST(impossible_target_still_tolerates_a_short_pause),
        TEST(configured_delay_is_never_shortened),
    };
    return cmocka_run_group_tests_name("failover_delay", tests, NULL, NULL);
}
