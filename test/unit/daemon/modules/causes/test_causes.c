/* What a driver said of a failure or a forced stop reaches status, why and the command. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/control/follow.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/status/said.h"
#include "driver/driver.h"
#include "fake_host.h"
#include "unit/daemon/status/test_control_world.h"

#define SAID "check typo: Could not find stored procedure 'SELEKT'"

static struct hf_state *state;
static struct hf_host *host;
static struct hf_status_input input;
static json_t *rows;

static void add_row(const struct hf_history_record *record, const char *code, const char *text)
{
    json_array_append_new(rows, json_pack("{s:I, s:I, s:s, s:s}", "index",
                                          (json_int_t)record->index, "time_ms",
                                          (json_int_t)record->wall_ms, "code", code, "by", text));
}

void hf_audit_cause(struct hf_host *of, const struct hf_history_record *record, const char *text)
{
    (void)of;
    add_row(record, "cause msgbox", text);
}

void hf_audit_forced(struct hf_host *of, uint16_t instance, const char *text)
{
    (void)of, (void)instance;
    add_row(&state->history[(state->history_count - 1) % HF_HISTORY_MAX], "force msgbox", text);
}

void hf_audit_ended(struct hf_host *of, uint16_t instance, const char *text)
{
    (void)of, (void)instance;
    fail_msg("no disk was unmounted: %s", text);
}

static void decide(uint8_t type, uint8_t phase, enum hf_reason_code why)
{
    input.wall_ms += 1000;
    world_remember(state, &(struct hf_history_record){.type = type,
                                                      .phase = phase,
                                                      .instance = MSGBOX,
                                                      .index = ++state->index,
                                                      .wall_ms = input.wall_ms,
                                                      .reason = hf_reason_node(why, DB3)});
    state->instances[MSGBOX].phase = phase;
    hf_modules_stepped(host);
}

static bool is_logged(const struct hf_driver_reply *one)
{
    fake.log_count = 0;
    HF_NOTIFY(host, observe, host, MSGBOX, one);
    return fake.log_count > 0;
}

static bool reply(enum hf_driver_op op, enum hf_driver_status status, const char *text)
{
    struct hf_driver_reply one = {.op = op, .status = status};
    (void)snprintf(one.text, sizeof(one.text), "%s", text);
    return is_logged(&one);
}

static void expect_why(const char *key, const char *text)
{
    json_t *why = hf_why_json(&input, MSGBOX);
    assert_string_equal(str(why, key), text);
    json_decref(why);
}

/* text: NULL = there is none. */
static void expect_warning(const char *text, const char *detail)
{
    json_t *list = json_array();
    hf_warn_engine_failed(&input, list, MSGBOX);
    assert_int_equal(json_array_size(list), text != NULL);
    if (text) {
        assert_non_null(strstr(str(json_array_get(list, 0), "text"), text));
        assert_string_equal(str(json_array_get(list, 0), "detail"), detail);
    }
    json_decref(list);
}

static int set_up(void **unused)
{
    (void)unused;
    state = world_new();
    input = world_input(state);
    input.said = rows = json_array();
    fake_begin(state);
    host = FAKE_HOST(DB3, &hf_causes_module);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    json_decref(rows);
    fake_end();
    free(state);
    return 0;
}

static void the_cause_outlasts_a_restart_and_a_failover(void **unused)
{
    (void)unused;
    reply(HF_OP_ENGINE_PROBE, HF_DRV_CHECK_FAILED, SAID);
    reply(HF_OP_DISK_CHECK, HF_DRV_DISK_FULL, "no room");
    decide(HF_CHANGE_RESTART, HF_RECOVERING, HF_REASON_CHECK_FAILED);
    expect_why("detail", SAID);
    decide(HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    expect_why("detail", SAID);
    expect_warning("msgbox failed and is running again on db3", SAID);

    reply(HF_OP_ENGINE_PROBE, HF_DRV_EXHAUSTED, "97 of 100");
    decide(HF_CHANGE_PHASE, HF_FAILED, HF_REASON_EXHAUSTED);
    decide(HF_CHANGE_GOAL_STOP, HF_STOPPING, HF_REASON_EXHAUSTED);
    decide(HF_CHANGE_ASSIGN, HF_ACQUIRING, HF_REASON_EXHAUSTED);
    decide(HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    expect_why("detail", "97 of 100");
    expect_warning("failed 2 times within 10 minutes", "97 of 100");
    input.wall_ms += HF_STATUS_ENDED_MS;
    expect_warning(NULL, NULL);

    reply(HF_OP_ENGINE_PROBE, HF_DRV_NO_ANSWER, "of another failure");
    decide(HF_CHANGE_RESTART, HF_RECOVERING, HF_REASON_ENGINE_EXITED);
    expect_why("detail", "(null)");
    decide(HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    expect_why("detail", "(null)");
}

static void a_forced_stop_is_told(void **unused)
{
    struct hf_control_follow follow;
    (void)unused;
    hf_control_follow_begin(&follow, HF_CONTROL_OFFLINE, MSGBOX, HF_NODE_NONE, state);
    decide(HF_CHANGE_GOAL_STOP, HF_STOPPING, HF_REASON_REQUESTED_OFFLINE);
    assert_false(reply(HF_OP_ENGINE_STOP, HF_DRV_OK, "killed"));
    assert_false(reply(HF_OP_ENGINE_STOP, HF_DRV_OK, "fast stop after a checkpoint"));
    struct hf_driver_reply forced = {
        .op = HF_OP_ENGINE_STOP, .finding = HF_FINDING_FORCED_STOP, .text = "too long"};
    assert_true(is_logged(&forced));
    decide(HF_CHANGE_CLEARED, HF_OFFLINE, HF_REASON_REQUESTED_OFFLINE);
    state->instances[MSGBOX].wanted = false;
    state->instances[MSGBOX].owner = HF_NODE_NONE;
    expect_why("forced_stop", "msgbox did not stop cleanly (too long)");
    json_t *end = hf_control_follow_end(&follow, &input);
    assert_non_null(strstr(str(json_object_get(end, "data"), "text"), "did not stop cleanly"));
    json_decref(end);
}

static void a_start_under_way_begins_when_it_was_asked_for(void **unused)
{
    struct hf_takeover *takeover = &state->instances[MSGBOX].takeover;
    (void)unused;
    decide(HF_CHANGE_WANTED, HF_STOPPING, HF_REASON_REQUESTED_OFFLINE);
    takeover->noticed_ms = input.wall_ms;
    decide(HF_CHANGE_WANTED, HF_RECOVERING, HF_REASON_REQUESTED_ONLINE);
    takeover->cause = hf_reason_make(HF_REASON_REQUESTED_ONLINE);
    takeover->decided_ms = input.wall_ms;
    takeover->online_ms = 0;
    takeover->timings[HF_TIMING_STOP] = 100;
    json_t *why = hf_why_json(&input, MSGBOX), *timeline = json_object_get(why, "timeline");
    assert_int_equal(json_integer_value(json_object_get(json_array_get(timeline, 0), "time_ms")),
                     input.wall_ms);
    assert_string_equal(str(json_array_get(timeline, 1), "kind"), "decided");
    json_decref(why);
}

static void assign(uint8_t from, uint8_t to, enum hf_reason_code why)
{
    struct hf_takeover *takeover = &state->instances[MSGBOX].takeover;
    takeover->cause = hf_reason_node(why, from);
    takeover->from = from;
    takeover->to = to;
    world_remember(state, &(struct hf_history_record){.type = HF_CHANGE_ASSIGN,
                                                      .instance = MSGBOX,
                                                      .node = to,
                                                      .node2 = from,
                                                      .reason = takeover->cause});
}

static void expect_because(const char *code, const char *text)
{
    json_t *why = hf_why_json(&input, MSGBOX);
    assert_string_equal(str(json_object_get(why, "because"), "code"), code);
    assert_string_equal(str(json_object_get(why, "because"), "text"), text);
    const json_t *timeline = json_object_get(why, "timeline"), *first = json_array_get(timeline, 0);
    if (strcmp(str(first, "kind"), "silent") == 0)
        first = json_array_get(timeline, 1);
    assert_int_equal(strcmp(str(first, "kind"), "tried") == 0, strchr(text, ';') != NULL);
    json_decref(why);
}

static void a_standby_that_failed_does_not_hide_a_death(void **unused)
{
    (void)unused;
    decide(HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    assign(DB1, DB2, HF_REASON_NODE_LOST);
    decide(HF_CHANGE_PHASE, HF_FAILED, HF_REASON_DISK_MISSING);
    decide(HF_CHANGE_PHASE, HF_STRANDED, HF_REASON_NO_OWNER_LEFT);
    state->instances[MSGBOX].reason = hf_reason_make(HF_REASON_NO_OWNER_LEFT);
    expect_because("no-owner-left", "db1 stopped responding on all networks; db2 failed to take "
                                    "over; no eligible node can run the instance");
    assign(DB2, DB3, HF_REASON_DISK_MISSING);
    decide(HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    expect_because("node-lost", "db1 stopped responding on all networks; db2 failed to take over; "
                                "the disk is not visible on db2");
    assign(DB3, DB1, HF_REASON_NODE_LOST);
    decide(HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    expect_because("node-lost", "db3 stopped responding on all networks");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_cause_outlasts_a_restart_and_a_failover, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_standby_that_failed_does_not_hide_a_death, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_forced_stop_is_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_start_under_way_begins_when_it_was_asked_for, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
