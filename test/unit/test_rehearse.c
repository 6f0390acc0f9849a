/*
 * Whether databases would start again: asked before people stop them, looked at while they serve,
 * told when their node stops. One daemon, db3, hears what it says; the test plays its workers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/premove_check/premove_check.h"
#include "daemon/modules/restart_check/restart_check.h"
#include "daemon/status/status.h"
#include "test_rehearse_world.h"

#define SLIP "unrecognized \"shared_bufers\" in file \"/srv/msgbox/postgresql.conf\" line 816"

/* ---- Steps ---- */

static void stop_node(void)
{
    hf_restart_check_stop(world.host);
    hf_report_stop(world.host);
}

static void seconds(unsigned count)
{
    for (; count > 0; count--) {
        fake_tick(world.host);
        fake_deliver(DB3);
    }
}

/* All looks that were begun end so. print: 0 = the engine did not answer. */
static void looked(const char *text, uint64_t print)
{
    unsigned count = world.look_count;
    world.look_count = 0;
    for (unsigned l = 0; l < count; l++) {
        struct hf_driver_reply reply = {.id = world.looks[l].id, .op = HF_OP_ENGINE_RECHECK};
        reply.recheck.print = print;
        reply.recheck.starts = world.starts;
        reply.recheck.whole = world.whole;
        reply.recheck.stays = world.stays;
        (void)snprintf(reply.text, sizeof(reply.text), "%s", text);
        assert_true(hf_modules_reply(world.host, &reply));
    }
    fake_deliver(DB3);
}

/* Whether it waits until engines were asked. */
static bool command(const char *text)
{
    struct hf_control_request request;
    struct hf_error error;
    json_t *json = json_loads(text, 0, NULL);
    assert_int_equal(hf_control_parse(json, &request, &error), 0);
    bool waits = hf_premove_check_module.intercept(world.host, 7, json, &request);
    json_decref(json);
    fake_deliver(DB3);
    return waits;
}

#define MOVE "{\"verb\":\"move\",\"instance\":\"msgbox\",\"node\":\"db2\"}"

static const char *known(const char *name)
{
    const json_t *told = hf_report_all(world.host)[DB3];
    return str(json_object_get(json_object_get(told, "examined"), name), "text");
}

static int begin(void **state)
{
    (void)state;
    rehearse_begin();
    fake_members(world.host, 1u << DB2 | 1u << DB3);
    seconds(4); /* its notes are told */
    return 0;
}

static int end(void **state)
{
    (void)state;
    fake_end();
    json_decref(world.refusal);
    free(world.state);
    return 0;
}

/* ---- Tests ---- */

static void a_slip_keeps_it_where_it_is(void **state)
{
    static const char *const commands[] = {MOVE, "{\"verb\":\"drain\",\"node\":\"db3\"}",
                                           "{\"verb\":\"resume\",\"node\":\"db1\"}"};
    for (unsigned c = 0; c < sizeof(commands) / sizeof(commands[0]); c++) {
        (void)end(state);
        (void)begin(state);
        struct hf_instance_spec *msgbox = &world.state->spec.instances[MSGBOX];
        msgbox->failback = HF_FAILBACK_IMMEDIATE;
        msgbox->preferred[0] = DB1;
        msgbox->preferred_count = 1;
        assert_true(command(commands[c]));
        assert_int_equal(world.look_count, 1);
        assert_true(world.looks[0].print == 0 && !world.gone_on);
        looked(SLIP, 5);
        const json_t *error = json_object_get(world.refusal, "error");
        assert_string_equal(str(error, "code"), "would-not-start");
        assert_string_equal(str(error, "text"),
                            "cannot move msgbox because it would not start again: " SLIP);
        assert_non_null(strstr(str(error, "hint"), "cannot start on any node until"));
        seconds(1);
        assert_string_equal(known("msgbox"), SLIP); /* status need not wait for its own look */
        seconds(20);
        assert_int_equal(world.gone_on, 0);
    }
}

static void nothing_found_goes_on(void **state)
{
    (void)state;
    assert_true(command(MOVE));
    looked("", 5);
    assert_true(world.gone_on == 1 && !world.refusal);
    assert_true(command("{\"verb\":\"drain\",\"node\":\"db3\"}"));
    seconds(7);
    assert_int_equal(world.gone_on, 1);
    seconds(1); /* a server that hangs keeps nobody for ever */
    assert_true(world.gone_on == 2 && !world.refusal);
    assert_false(command("{\"verb\":\"offline\",\"instance\":\"msgbox\"}"));
    assert_false(
        command("{\"verb\":\"move\",\"instance\":\"msgbox\",\"node\":\"db2\",\"force\":true}"));
}

#define DRAIN "{\"verb\":\"drain\",\"node\":\"db3\"}"

static void expect_refusal(const char *code)
{
    assert_int_equal(world.gone_on, 0);
    assert_string_equal(str(json_object_get(world.refusal, "error"), "code"), code);
    json_decref(world.refusal);
    world.refusal = NULL;
}

static void what_is_known_holds_without_an_answer(void **state)
{
    (void)state;
    assert_true(command(MOVE));
    looked("cannot read /etc/a takeover would lose it", 5);
    expect_refusal("would-not-start");
    assert_true(command(DRAIN));
    seconds(8);
    expect_refusal("would-not-start");
}

static void tell_elsewhere(const char *text)
{
    (void)json_object_set_new(hf_report_all(world.host)[DB3], "engines",
                              json_pack("{s:{s:[s]}}", "msgbox", "elsewhere", text));
}

static void no_data_is_left_behind(void **state)
{
    (void)state;
    tell_elsewhere("the table /var/a: a takeover would lose it");
    assert_true(command(DRAIN));
    assert_true(world.looks[0].here);
    looked("", 5);
    expect_refusal("data-elsewhere");
    world.whole = true; /* mended just now */
    assert_true(command(MOVE));
    looked("", 5);
    assert_int_equal(world.gone_on, 1);
    world.whole = false;
    tell_elsewhere(
        "the table /var/a: it stayed on a node that served before"); /* it may go back there */
    assert_true(command(MOVE));
    looked("", 5);
    assert_int_equal(world.gone_on, 2);
}

/* No look of the round has seen it, and one is under way that will not. */
static void what_was_just_put_elsewhere(void **state)
{
    (void)state;
    seconds(16);
    assert_true(world.look_count == 1 && !world.looks[0].here);
    assert_true(command(MOVE));
    assert_true(world.look_count == 1 && world.looks[0].here);
    world.stays = true;
    looked("any wording, /var/it stayed on a node that served before", 0);
    expect_refusal("data-elsewhere");
    seconds(1);
    assert_string_equal(known("msgbox"), "(null)"); /* it would start again */
}

/* Its notes have not come yet. An older version never sends any. */
static void a_daemon_that_has_just_started_is_asked(void **state)
{
    (void)state;
    fake_members(world.host, 0);
    fake_members(world.host, 1u << DB2 | 1u << DB3);
    assert_true(command(MOVE));
    looked(SLIP, 5);
    expect_refusal("would-not-start");
    assert_true(hf_report_may_have(world.host, DB2, "examined"));
    seconds(8);
    assert_false(hf_report_may_have(world.host, DB2, "examined"));
}

static void new_doubts_of_the_probe_are_looked_into(void **state)
{
    struct hf_driver_reply reply = {.op = HF_OP_ENGINE_PROBE, .more = true};
    (void)state;
    for (unsigned turn = 0; turn < 4; turn++) {
        reply.probe.doubts = turn / 2;
        HF_NOTIFY(world.host, observe, world.host, MSGBOX, &reply);
        assert_int_equal(world.look_count, turn == 2);
        looked("", 5);
    }
}

static void whole_looks_are_apart_and_reach_all(void **state)
{
    unsigned whole[10] = {0}, last_s = 0;
    (void)state;
    world.state->instance_end = 10;
    for (unsigned i = 0; i < 10; i++) {
        world.state->spec.instances[i] = world.state->spec.instances[MSGBOX];
        world.state->instances[i] = world.state->instances[MSGBOX];
    }
    for (unsigned s = 1; s <= 3600; s++) {
        seconds(1);
        if (world.look_count && !world.looks[0].print && whole[world.looks[0].id & 0xffff]++) {
            assert_true(s >= last_s + 120);
            last_s = s;
        }
        looked("", 5);
    }
    for (unsigned i = 0; i < 10; i++)
        assert_in_range(whole[i], 3, 4);
}

/* It waited while its instance failed over: that is not stopped once more. */
static void a_move_does_not_follow_a_failover(void **state)
{
    (void)state;
    assert_true(command(MOVE));
    world.state->instances[MSGBOX].owner = DB1;
    looked("", 5);
    expect_refusal("not-moved");
}

/* Its notes lack what this version looks at. */
static void a_node_of_an_older_version_is_not_asked(void **state)
{
    (void)state;
    static const char old[] = "HFSO\x01{\"boot_ms\":1}";
    assert_true(hf_message_dispatch(world.host, DB3, old, sizeof(old) - 1));
    assert_false(command(MOVE));
}

static void only_an_answer_withdraws_a_finding(void **state)
{
    (void)state;
    assert_true(command(MOVE));
    looked(SLIP, 5);
    for (unsigned l = 0; l < 2; l++) {
        seconds(16);
        assert_int_equal(world.look_count, 1);
        looked("", l == 0 ? 0 : 5);
        seconds(1);
        assert_string_equal(known("msgbox"), l == 0 ? SLIP : "(null)");
    }
}

/* A busy server did not say how durable it is; that it would start is known. */
static void what_was_mended_is_withdrawn(void **state)
{
    (void)state;
    assert_true(command(MOVE));
    looked(SLIP, 5);
    assert_true(command(MOVE));
    world.starts = true;
    looked("", 0);
    world.starts = false;
    seconds(1);
    assert_string_equal(known("msgbox"), "(null)");
    assert_int_equal(world.gone_on, 1);
}

static void history_tells_of_a_stop(void **state)
{
    (void)state;
    for (unsigned corrected = 0; corrected < 2; corrected++) {
        (void)end(NULL);
        (void)begin(NULL);
        assert_true(command(MOVE));
        looked(SLIP, 5);
        stop_node();
        assert_int_equal(world.look_count, 1); /* it may have been corrected just now */
        world.state->instances[MSGBOX].phase = HF_STOPPING;
        world.stopped = true;
        seconds(2);
        assert_int_equal(world.noted, 0);
        looked("", corrected ? 5 : 0); /* else its server had gone before */
        seconds(2);
        assert_int_equal(world.noted, corrected ? 0 : 1);
    }
}

/* More than a message holds. */
static void many_findings_silence_nobody(void **state)
{
    (void)state;
    for (uint16_t i = 3; i < 403; i++) {
        world.state->spec.instances[i] = world.state->spec.instances[MSGBOX];
        world.state->instances[i] = world.state->instances[MSGBOX];
        (void)snprintf(world.state->spec.instances[i].name, HF_NAME_MAX, "more%u", i);
    }
    world.state->instance_end = 403;
    assert_true(command("{\"verb\":\"drain\",\"node\":\"db3\"}"));
    assert_int_equal(world.look_count, 401);
    for (unsigned l = 0; l < 401; l++) {
        struct hf_driver_reply reply = {.id = world.looks[l].id, .op = HF_OP_ENGINE_RECHECK};
        memset(reply.text, 'x', sizeof(reply.text) - 1);
        assert_true(hf_modules_reply(world.host, &reply));
    }
    world.look_count = 0;
    fake_deliver(DB3);
    stop_node();
    assert_true(fake_deliver(DB3) > 1);
    assert_int_equal(strlen(known("more402")), HF_DRIVER_TEXT_MAX - 1);
    assert_true(hf_report_stops(world.host, DB3));
}

/* ---- What a command stops ---- */

static void expect_stopped(const char *text, const char *names)
{
    struct hf_control_request request;
    struct hf_error error;
    json_t *json = json_loads(text, 0, NULL);
    assert_int_equal(hf_control_parse(json, &request, &error), 0);
    json_t *stopped = hf_stopped_by(world.state, &request);
    char *all = json_dumps(stopped, JSON_COMPACT | JSON_SORT_KEYS);
    assert_string_equal(all, names);
    free(all);
    json_decref(stopped);
    json_decref(json);
}

static void what_a_command_stops(void **state)
{
    (void)state;
    static const char resume[] = "{\"verb\":\"resume\",\"node\":\"db1\"}";
    struct hf_instance_spec *msgbox = &world.state->spec.instances[MSGBOX];
    expect_stopped(MOVE, "{\"msgbox\":2}");
    expect_stopped("{\"verb\":\"move\",\"instance\":\"msgbox\",\"node\":\"db3\"}", "{}");
    msgbox->preferred[0] = DB1;
    msgbox->preferred_count = 1;
    expect_stopped(resume, "{}");
    msgbox->failback = HF_FAILBACK_WINDOW; /* it goes back tonight */
    expect_stopped(resume, "{}");
    msgbox->failback = HF_FAILBACK_IMMEDIATE;
    expect_stopped(resume, "{\"msgbox\":2}");

    /* What is kept together with it goes along; the two are so by way of a third. */
    struct hf_instance_spec *sso = &world.state->spec.instances[SSO];
    world.state->instances[SSO].phase = HF_ONLINE;
    world.state->instances[SSO].owner = DB3;
    expect_stopped(MOVE, "{\"msgbox\":2}");
    sso->together_with[sso->together_count++] = MAIN;
    msgbox->together_with[msgbox->together_count++] = MAIN;
    expect_stopped(MOVE, "{\"msgbox\":2,\"sso\":2}");
    expect_stopped(resume, "{\"msgbox\":2,\"sso\":2}");
    expect_stopped("{\"verb\":\"move\",\"instance\":\"sso\",\"node\":\"db2\"}",
                   "{\"msgbox\":2,\"sso\":2}");
}

static size_t failures_told(void)
{
    return json_array_size(json_object_get(hf_report_all(world.host)[DB3], "failures"));
}

static void a_failure_goes_with_its_configuration(void **state)
{
    (void)state;
    const struct hf_driver_reply reply = {.op = HF_OP_ACQUIRE, .status = HF_DRV_FAILED};
    HF_NOTIFY(world.host, observe, world.host, MSGBOX, &reply);
    world.state->spec.instances[MAIN].disk_count++;
    seconds(3);
    assert_int_equal(failures_told(), 1);
    (void)snprintf(world.state->spec.instances[MSGBOX].disks[0].device, HF_PATH_MAX, "/dev/sdz");
    seconds(3);
    assert_int_equal(failures_told(), 0);
}

/* The warning of status about msgbox after this reply: its code, "" = none. why says the same. */
static void expect_condition(enum hf_driver_op op, enum hf_driver_status status, const char *text,
                             const char *code)
{
    struct hf_driver_reply reply = {.op = op, .status = status};
    struct hf_status_input input = world_input(world.state);
    const json_t *found = NULL, *one;
    size_t at;
    reply.probe.recovers = strstr(text, "recovery");
    (void)snprintf(reply.text, sizeof(reply.text), "%s", text);
    HF_NOTIFY(world.host, observe, world.host, MSGBOX, &reply);
    seconds(3);
    input.notes = hf_report_all(world.host);
    json_t *warnings = hf_status_warnings_json(&input), *why = hf_why_json(&input, MSGBOX);
    json_array_foreach(warnings, at, one)
    {
        found = strncmp(str(one, "code"), "engine-", 7) == 0 ? one : found;
    }
    assert_string_equal(found ? str(found, "code") : "", code);
    assert_int_equal(json_object_get(why, "condition") != NULL, found != NULL);
    if (found) {
        assert_non_null(strstr(str(found, "text"), text));
        assert_string_equal(str(why, "condition"), str(found, "text"));
        assert_string_equal(str(why, "hint"), str(found, "hint"));
    }
    json_decref(warnings);
    json_decref(why);
}

static void an_engine_that_is_not_well_is_told_of(void **state)
{
    const enum hf_driver_op probe = HF_OP_ENGINE_PROBE;
    (void)state;
    expect_condition(probe, HF_DRV_NO_ANSWER, "refused", "");
    expect_condition(probe, HF_DRV_RECOVERS, "its recovery advances", "engine-recovers");
    expect_condition(probe, HF_DRV_SLOW, "", "engine-recovers");
    expect_condition(HF_OP_DISK_CHECK, HF_DRV_OK, "", "engine-recovers");
    expect_condition(probe, HF_DRV_NO_ANSWER, "its recovery stands still", "engine-recovers");
    expect_condition(HF_OP_ENGINE_STOP, HF_DRV_OK, "killed", "");
    expect_condition(probe, HF_DRV_AILING, "one fan is left", "engine-ailing");
    expect_condition(probe, HF_DRV_UNWELL, "one fan is left", "engine-unwell");
    expect_condition(probe, HF_DRV_OK, "", "");
    expect_condition(probe, HF_DRV_CHECK_FAILED, "check typo: no such table", "engine-unwell");
    expect_condition(probe, HF_DRV_EXHAUSTED, "too many clients", "");
    world.state->spec.instances[MSGBOX].health.level = 4;
    expect_condition(probe, HF_DRV_EXHAUSTED, "too many clients", "engine-unwell");
    world.state->instances[MSGBOX].phase = HF_RECOVERING;
    expect_condition(HF_OP_ENGINE_START, HF_DRV_RECOVERS, "40% complete", "engine-starts");
    expect_condition(HF_OP_ENGINE_START, HF_DRV_OK, "", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_slip_keeps_it_where_it_is, begin, end),
        cmocka_unit_test_setup_teardown(nothing_found_goes_on, begin, end),
        cmocka_unit_test_setup_teardown(a_move_does_not_follow_a_failover, begin, end),
        cmocka_unit_test_setup_teardown(a_node_of_an_older_version_is_not_asked, begin, end),
        cmocka_unit_test_setup_teardown(only_an_answer_withdraws_a_finding, begin, end),
        cmocka_unit_test_setup_teardown(what_was_mended_is_withdrawn, begin, end),
        cmocka_unit_test_setup_teardown(history_tells_of_a_stop, begin, end),
        cmocka_unit_test_setup_teardown(many_findings_silence_nobody, begin, end),
        cmocka_unit_test_setup_teardown(what_a_command_stops, begin, end),
        cmocka_unit_test_setup_teardown(a_failure_goes_with_its_configuration, begin, end),
        cmocka_unit_test_setup_teardown(what_is_known_holds_without_an_answer, begin, end),
        cmocka_unit_test_setup_teardown(no_data_is_left_behind, begin, end),
        cmocka_unit_test_setup_teardown(what_was_just_put_elsewhere, begin, end),
        cmocka_unit_test_setup_teardown(a_daemon_that_has_just_started_is_asked, begin, end),
        cmocka_unit_test_setup_teardown(an_engine_that_is_not_well_is_told_of, begin, end),
        cmocka_unit_test_setup_teardown(whole_looks_are_apart_and_reach_all, begin, end),
        cmocka_unit_test_setup_teardown(new_doubts_of_the_probe_are_looked_into, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
