/*
 * What status and why tell of failures that are over: an instance runs, and failed elsewhere or
 * before.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/finding.h"
#include "daemon/status/said.h"
#include "daemon/status/status.h"
#include "daemon/status/warning.h"
#include "daemon/words/hint.h"
#include "test_control_world.h"

/* What db2 and db3 told of themselves; the rest is what another version may say. */
static json_t *told(const char *text)
{
    json_t *json = json_loads(text, 0, NULL);
    assert_non_null(json);
    return json;
}

static bool has_warning(const struct hf_status_input *input, const char *code)
{
    json_t *list = hf_status_warnings_json(input), *one = NULL;
    size_t i = 0;
    bool found = false;
    json_array_foreach(list, i, one) found = found || strcmp(str(one, "code"), code) == 0;
    json_decref(list);
    return found;
}

/* A move that failed leaves the instance online: its cause is told all the same, whole. */
static void what_failed_is_told_with_its_log(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    char text[1000];
    (void)snprintf(
        text, sizeof(text),
        "{\"failures\":[1,{\"instance\":\"msgbox\",\"time_ms\":%llu,\"what\":\"the "
        "engine ended while starting\",\"text\":\"FATAL: no such file\",\"log\":"
        "\"/var/log/holdfast/msgbox-postgresql.log\"},{\"instance\":\"main\","
        "\"time_ms\":%llu,\"what\":\"x\",\"text\":\"FATAL: data directory is missing ? "
        "and the cause at its end\",\"log\":\"/var/log/holdfast/main-postgresql.log\"}]}",
        WORLD_NOW_MS - 5000, WORLD_NOW_MS - 5000);
    notes[DB2] = told(text);
    input.notes = notes;
    (void)snprintf(state->instances[MAIN].detail, HF_PATH_MAX, "FATAL: data directory is missing");
    json_t *list = hf_status_warnings_json(&input);
    const json_t *warning = by(list, "code", "start-failed");
    assert_string_equal(
        str(warning, "text"),
        "msgbox failed on db2: the engine ended while starting; it is now running on db3");
    assert_string_equal(str(warning, "detail"), "FATAL: no such file");
    assert_string_equal(str(json_object_get(warning, "log"), "path"),
                        "/var/log/holdfast/msgbox-postgresql.log");
    warning = by(list, "code", "stranded");
    assert_string_equal(str(warning, "detail"),
                        "FATAL: data directory is missing ? and the cause at its end");
    assert_string_equal(str(json_object_get(warning, "log"), "node"), "db2");
    assert_string_equal(str(by(json_object_get(warning, "rejected"), "node", "db2"), "detail"),
                        "FATAL: data directory is missing ? and the cause at its end");
    json_decref(list);
    json_t *why = hf_why_json(&input, MSGBOX);
    assert_string_equal(str(by(json_object_get(why, "failures"), "node", "db2"), "text"),
                        "FATAL: no such file");
    json_decref(why);
    json_t *error = json_object();
    hf_status_add_newest(&input, MSGBOX, WORLD_NOW_MS + 60000, error); /* it is an older one */
    assert_int_equal(json_object_size(error), 0);
    hf_status_add_newest(&input, MSGBOX, WORLD_NOW_MS - 6000, error);
    assert_string_equal(str(error, "detail"), "FATAL: no such file");
    json_decref(error);
    input.wall_ms += 2 * 3600 * 1000;
    assert_false(has_warning(&input, "start-failed"));
    json_decref(notes[DB2]);
    free(state);
}

#define CONVERTS "X 17 is installed on this node, and would convert the data of 16 for good"

static json_t *failed_with(const char *text, uint64_t ago_ms)
{
    return json_pack("{s:[{s:s, s:I, s:s, s:s, s:s}]}", "failures", "instance", "main", "time_ms",
                     (json_int_t)(WORLD_NOW_MS - ago_ms), "what", "x", "text", text, "log", "/l");
}

static void expect_leading(const struct hf_status_input *input, const char *text, const char *node)
{
    json_t *list = hf_status_warnings_json(input), *why = hf_why_json(input, MAIN);
    const json_t *all[] = {by(list, "code", "stranded"), why};
    for (size_t k = 0; k < 2; k++) {
        assert_string_equal(str(all[k], "detail"), text);
        assert_string_equal(str(json_object_get(all[k], "log"), "node"), node);
    }
    assert_string_equal(hf_said_detail(input, MAIN), text);
    json_decref(list);
    json_decref(why);
}

/* Who mends the refusal of the last resort converts the data. */
static void another_version_does_not_hide_the_cause(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {
        [DB1] = failed_with(CONVERTS, 1000), [DB3] = failed_with("no key", 2000)};
    json_t *error = json_object();
    input.notes = notes;
    (void)snprintf(state->instances[MAIN].detail, HF_PATH_MAX, CONVERTS);
    state->instances[MAIN].excluded = 1u << DB1 | 1u << DB3;
    expect_leading(&input, "no key", "db3");
    hf_status_add_newest(&input, MAIN, WORLD_NOW_MS - 3000, error);
    assert_string_equal(str(error, "detail"), "no key");
    state->instances[MAIN].excluded = 1u << DB1; /* that of db3 is of another time */
    expect_leading(&input, CONVERTS, "db1");
    json_decref(error);
    json_decref(notes[DB1]);
    json_decref(notes[DB3]);
    free(state);
}

/* Who put it online again has mended it; what failed after that is told. */
static void what_was_put_online_since_has_not_failed(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    notes[DB2] = json_pack("{s:[{s:s, s:I, s:s, s:s}]}", "failures", "instance", "msgbox",
                           "time_ms", (json_int_t)(WORLD_NOW_MS - 60000), "what",
                           "another one has its disk", "text", "");
    input.notes = notes;
    struct hf_history_record record = {.type = HF_CHANGE_WANTED,
                                       .wall_ms = WORLD_NOW_MS - 70000,
                                       .instance = MSGBOX,
                                       .reason = hf_reason_make(HF_REASON_REQUESTED_ONLINE)};
    world_remember(state, &record);
    assert_true(has_warning(&input, "start-failed"));
    record.wall_ms = WORLD_NOW_MS - 30000;
    record.instance = MAIN;
    world_remember(state, &record);
    assert_true(has_warning(&input, "start-failed"));
    record.instance = MSGBOX;
    world_remember(state, &record);
    assert_false(has_warning(&input, "start-failed"));
    json_decref(notes[DB2]);
    free(state);
}

/* Of the instance before that of the node; a ground of a later version is none. */
static void patience_is_the_instances_own(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {
        [DB3] = told("{\"patience_ms\": 500, \"patience\": {\"pause_ms\": 900, \"of\": "
                     "{\"msgbox\": [2800, 4, 3000]}}}"),
        [DB2] = told("{\"patience\": {\"of\": {\"main\": [700, 99, 0]}}}")};
    input.notes = notes;
    json_t *why = hf_why_json(&input, MSGBOX), *patience = json_object_get(why, "patience");
    assert_int_equal(json_integer_value(json_object_get(why, "patience_ms")), 2800);
    assert_string_equal(json_string_value(json_object_get(patience, "ground")), "recovery");
    assert_int_equal(json_integer_value(json_object_get(patience, "takeover_ms")), 3000);
    assert_int_equal(json_integer_value(json_object_get(patience, "pause_ms")), 900);
    assert_ptr_equal(hf_status_patience_json(&input, MAIN), json_null());
    json_decref(why);
    json_decref(notes[DB2]);
    json_decref(notes[DB3]);
    free(state);
}

/* Its owner's, which an older version does not tell. */
static void patience_is_as_the_owner_told(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {[DB3] = told("{\"patience_ms\": 500}"), [DB2] = told("{}")};
    input.notes = notes;
    json_t *why = hf_why_json(&input, MSGBOX);
    assert_int_equal(json_integer_value(json_object_get(why, "patience_ms")), 500);
    assert_ptr_equal(hf_status_patience_ms(&input, MAIN), json_null());
    json_decref(why);
    json_decref(notes[DB2]);
    json_decref(notes[DB3]);
    free(state);
}

/* It is online, and was so a moment ago: only that it ended again and again tells. */
static void an_engine_that_ends_again_and_again(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    notes[DB3] = json_pack("{s:[{s:s, s:I, s:i, s:s, s:s, s:s}]}", "failures", "instance", "msgbox",
                           "time_ms", (json_int_t)(WORLD_NOW_MS - 5000), "ended", 4, "what",
                           "ended", "text", "", "log", "/var/log/holdfast/msgbox-postgresql.log");
    input.notes = notes;
    struct hf_history_record record = {.type = HF_CHANGE_RESTART,
                                       .wall_ms = WORLD_NOW_MS - 4990,
                                       .instance = MSGBOX,
                                       .reason = hf_reason_node(HF_REASON_DISK_FULL, DB3)};
    world_remember(state, &record);
    json_t *list = hf_status_warnings_json(&input);
    char *all = json_dumps(list, 0);
    assert_null(strstr(all, "engine-ended")); /* that was not why it was started anew */
    free(all);
    json_decref(list);
    record.reason.code = HF_REASON_ENGINE_EXITED;
    world_remember(state, &record);
    list = hf_status_warnings_json(&input);
    const json_t *warning = by(list, "code", "engine-ended");
    assert_string_equal(
        str(warning, "text"),
        "msgbox: the server on db3 exited unexpectedly 4 times and was restarted each time");
    assert_string_equal(str(json_object_get(warning, "log"), "node"), "db3");
    json_decref(list);
    state->instances[MSGBOX].owner = DB2;
    list = hf_status_warnings_json(&input);
    assert_string_equal(
        str(by(list, "code", "engine-ended"), "text"),
        "msgbox: the server on db3 exited unexpectedly 4 times and now runs on db2");
    json_decref(list);
    json_decref(notes[DB3]);
    free(state);
}

static void what_a_check_keeps_down_has_a_way_out(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    char text[1024];
    for (unsigned k = 0; k < 4; k++) {
        struct hf_reason reason =
            hf_reason_make(k < 2 ? HF_REASON_TOO_MANY_FAILOVERS : HF_REASON_NO_OWNER_LEFT);
        state->spec.instances[MAIN].health.check_count = k % 2;
        assert_true(hf_hint_text(&reason, &state->spec, MAIN, text, sizeof(text)));
        assert_int_equal(strstr(text, "or lower health.level, and run") != NULL, k % 2);
    }
    free(state);
}

/* The warning with this code after db2 has sent the report. The caller owns it. */
static json_t *warning_for(const char *report, const char *code)
{
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    state->node_end = DB3 + 1;
    json_t *notes[HF_NODES_MAX] = {[DB2] = told(report), [DB3] = told("{\"paths_most\":2}")};
    input.notes = notes;
    json_t *list = hf_status_warnings_json(&input);
    json_t *warning = json_deep_copy(by(list, "code", code));
    assert_non_null(warning);
    json_decref(list);
    json_decref(notes[DB2]);
    json_decref(notes[DB3]);
    free(state);
    return warning;
}

static void lost_paths_are_counted(void **unused)
{
    static const struct {
        int paths, working;
        const char *down, *text;
    } cases[] = {
        {2, 1, "sdb", "1 of 2 paths to the disks of msgbox (sdb)"},
        {2, 0, "sdb, sdc", "2 of 2 paths"},
        {2, 1, "", "no longer listed by multipath"},
        {1, 1, "", "only one path"},
    };
    (void)unused;
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        char report[200];
        (void)snprintf(report, sizeof(report),
                       "{\"paths\":{\"/dev/a\":{\"of\":\"msgbox\",\"count\":%d,\"working\":%d,"
                       "\"down\":\"%s\"}}}",
                       cases[c].paths, cases[c].working, cases[c].down);
        json_t *warning = warning_for(report, "path-down");
        assert_int_equal(json_integer_value(json_object_get(warning, "paths")), cases[c].paths);
        assert_int_equal(json_integer_value(json_object_get(warning, "working")), cases[c].working);
        assert_non_null(strstr(str(warning, "text"), cases[c].text));
        json_decref(warning);
    }
}

static void another_major_version_prevents_a_start(void **unused)
{
    (void)unused;
    json_t *warning =
        warning_for("{\"engines\":{\"msgbox\":{\"lacks\":[\"17 is installed on this node, and "
                    "16 is needed\"]}}}",
                    "file-missing");
    assert_non_null(strstr(str(warning, "hint"), "db2 cannot start the instance"));
    json_decref(warning);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_failed_is_told_with_its_log),
        cmocka_unit_test(another_version_does_not_hide_the_cause),
        cmocka_unit_test(what_was_put_online_since_has_not_failed),
        cmocka_unit_test(an_engine_that_ends_again_and_again),
        cmocka_unit_test(what_a_check_keeps_down_has_a_way_out),
        cmocka_unit_test(patience_is_the_instances_own),
        cmocka_unit_test(patience_is_as_the_owner_told),
        cmocka_unit_test(lost_paths_are_counted),
        cmocka_unit_test(another_major_version_prevents_a_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
