/* Long node reports, as current and released nodes receive them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "daemon/modules/node_report/node_report.h"
#include "fake_host.h"

#define FAILURES 1000U

static struct hf_state state;
static struct hf_host *sender, *receiver;
static json_t *extra; /* another module's section */

static void add_extra(struct hf_host *host, json_t *report)
{
    (void)host;
    json_object_set(report, "extra", extra);
}

static int set_up(void **unused)
{
    static const struct hf_module other = {.report = add_extra};
    (void)unused;
    hf_state_init(&state);
    fake_begin(&state);
    extra = json_pack("{s:i}", "small", 1);
    sender = FAKE_HOST(0, &hf_failures_module, &other, &hf_node_report_module);
    receiver = FAKE_HOST(1, &hf_node_report_module);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    fake_end();
    json_decref(extra);
    return 0;
}

/* Each failure sends a report. instance_end is set last to keep those reports short. */
static void fail_instances(uint16_t count)
{
    struct hf_driver_reply reply = {.op = HF_OP_MOUNT, .status = HF_DRV_FAILED};
    memset(reply.text, 'x', sizeof(reply.text) - 1);
    for (uint16_t i = 0; i < count; i++) {
        (void)snprintf(state.spec.instances[i].name, HF_NAME_MAX, "i%u", i);
        reply.id = i;
        assert_false(hf_modules_reply(sender, &reply));
    }
    state.instance_end = count;
    json_array_clear(fake.sent);
}

/* A released node reads only version 1 frames. Only the last frame may be one. */
static json_t *read_as_released(void)
{
    const char *frame = "";
    for (size_t f = 0, count = json_array_size(fake.sent); f < count; f++) {
        frame = json_string_value(json_array_get(fake.sent, f));
        assert_memory_equal(frame, f + 1 < count ? "HFSO\2" : "HFSO\1", 5);
    }
    assert_in_range(strlen(frame), 7, FAKE_FRAME_MAX);
    json_t *report = json_loads(frame + 5, 0, NULL);
    assert_int_equal(hf_json_int(report, "boot_ms"), fake.wall_ms);
    assert_true(hf_json_bool(report, "stops"));
    return report;
}

static void a_short_report_is_sent_once(void **unused)
{
    (void)unused;
    fail_instances(2);
    hf_report_stop(sender);
    json_auto_t *released = read_as_released();
    assert_int_equal(json_array_size(json_object_get(released, "failures")), 2);
    assert_int_equal(fake_deliver(0), 1);
    assert_true(json_equal(hf_report_all(receiver)[0], released));
}

static void a_long_report_arrives_whole_and_is_followed_by_a_shortened_copy(void **unused)
{
    (void)unused;
    fail_instances(FAILURES);
    hf_report_stop(sender);
    json_auto_t *released = read_as_released();
    assert_true(fake_deliver(0) > 2);

    const json_t *all = json_object_get(hf_report_all(receiver)[0], "failures");
    assert_int_equal(json_array_size(all), FAILURES);
    for (unsigned i = 0; i < FAILURES; i++) {
        const json_t *one = json_array_get(all, i);
        assert_string_equal(hf_json_text(one, "instance"), state.spec.instances[i].name);
        assert_int_equal(strlen(hf_json_text(one, "text")), HF_DRIVER_TEXT_MAX - 1);
    }

    const json_t *some = json_object_get(released, "failures");
    assert_in_range(json_array_size(some), 20, FAILURES - 1);
    for (size_t i = 0; i < json_array_size(some); i++)
        assert_true(json_equal(json_array_get(some, i), json_array_get(all, i)));
    assert_true(json_equal(json_object_get(released, "extra"), extra));
}

static void all_nodes_use_the_shortened_copy_of_an_oversized_report(void **unused)
{
    (void)unused;
    fail_instances(2);
    json_object_set_new(extra, "huge", json_sprintf("%*s", 4 << 20, ""));
    hf_report_stop(sender);
    json_auto_t *released = read_as_released();
    assert_int_equal(json_array_size(json_object_get(released, "failures")), 2);
    assert_int_equal(fake_deliver(0), 1);
    assert_true(json_equal(hf_report_all(receiver)[0], released));
    assert_int_equal(json_object_size(extra), 2); /* the module's own data is intact */
}

static void long_reports_are_sent_once_a_second(void **unused)
{
    (void)unused;
    fail_instances(FAILURES);
    hf_report_send(sender);
    size_t frames = fake_deliver(0);
    hf_report_send(sender);
    assert_int_equal(fake_deliver(0), 0);
    hf_node_report_module.tick(sender);
    assert_int_equal(fake_deliver(0), frames);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static bool is_outdated(void)
{
    struct hf_status_input input;
    hf_modules_describe(sender, &input);
    return input.outdated;
}

static void a_paused_node_is_outdated_until_its_report_returns(void **unused)
{
    (void)unused;
    fake.now_ms += 1000;
    fake_tick(sender);
    fake.now_ms += 1500;
    assert_false(is_outdated());
    fake.now_ms += 10000;
    assert_true(is_outdated());
    fake_tick(sender);
    assert_true(is_outdated());
    assert_int_equal(fake_deliver(1), 1); /* another node's report can be from before the pause */
    assert_true(is_outdated());
    fake_tick(sender);
    assert_int_equal(fake_deliver(0), 1);
    assert_false(is_outdated());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_paused_node_is_outdated_until_its_report_returns, set_up,
                                        tear_down),
        TEST(a_short_report_is_sent_once),
        TEST(a_long_report_arrives_whole_and_is_followed_by_a_shortened_copy),
        TEST(long_reports_are_sent_once_a_second),
        TEST(all_nodes_use_the_shortened_copy_of_an_oversized_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
