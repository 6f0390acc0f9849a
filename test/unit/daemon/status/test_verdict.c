/* The health verdict in `status` and `serving`, and the outage of a promotion. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"
#include "test_health_world.h"

static struct hf_state *state;
static struct hf_status_input input;
static json_t *status, *serving, *figures, *notes[HF_NODES_MAX];

static void set_streaming(uint16_t i, bool streams)
{
    const struct hf_instance_state *now = &state->instances[i];
    json_object_set_new(figures, state->spec.instances[i].name,
                        json_pack("{s:i, s:I, s:i, s:I, s:b}", "role", now->copy.role, "edition",
                                  (json_int_t)now->copy.edition, "generation", now->generation,
                                  "at_ms", (json_int_t)WORLD_NOW_MS, "streams", streams));
}

static int set_up(void **unused)
{
    (void)unused;
    state = world_new();
    world_family(state);
    state->instance_end = SSO + 1;
    input = world_input(state);
    input.view.votes = input.view.expected;
    input.self = DB2;
    input.notes = notes;
    input.figures = figures = json_object();
    status = serving = notes[DB3] = NULL;
    set_streaming(COPY, true);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    json_decref(status);
    json_decref(serving);
    json_decref(figures);
    json_decref(notes[DB3]);
    free(state);
    return 0;
}

/* With one more warning, unless code is NULL. */
static const char *verdict(const char *code, const char *instance)
{
    json_decref(status);
    json_decref(serving);
    status = hf_status_json(&input);
    serving = hf_status_serving_json(&input);
    json_t *warnings = json_object_get(status, "warnings");
    if (code)
        json_object_set_new(hf_warning_named(warnings, code, "text"), "instance",
                            json_string(instance));
    hf_warn_health(&input, warnings);
    hf_verdict_status(&input, status);
    hf_verdict_serving(&input, warnings, serving);
    const char *severity = str(json_object_get(status, "health"), "severity");
    assert_string_equal(str(json_object_get(serving, "health"), "severity"), severity);
    return severity;
}

static const json_t *served(const char *name, const char *key)
{
    return json_object_get(json_object_get(json_object_get(serving, "instances"), name), key);
}

static bool available(const char *name)
{
    return json_is_true(json_object_get(served(name, "health"), "available"));
}

static void the_worst_warning_decides(void **unused)
{
    (void)unused;
    assert_string_equal(verdict(NULL, NULL), "ok");
    assert_string_equal(verdict("unlisted", "msgbox"), "warning");
    assert_string_equal(verdict("shipping-fails", "msgbox"), "warning");
    assert_true(available("msgbox"));
    assert_string_equal(verdict("commits-wait", "msgbox"), "critical");
    assert_string_equal(verdict("connections-full", "standby"), "warning");
    state->instances[MSGBOX].phase = HF_MOUNTING;
    assert_string_equal(verdict("shipping-fails", "msgbox"), "critical");
}

static void the_owners_probe_reaches_every_node(void **unused)
{
    static const char *const codes[] = {"connections-fail", "connections-full", "not-responding",
                                        "commits-blocked"};
    (void)unused;
    for (size_t c = 0; c < sizeof(codes) / sizeof(codes[0]); c++) {
        json_decref(notes[DB3]);
        notes[DB3] = json_pack("{s:{s:b, s:{s:{s:s, s:s}}}}", "health", "web_down", 1, "probe",
                               "msgbox", "code", codes[c], "text", "");
        assert_string_equal(verdict(NULL, NULL), "critical");
        assert_string_equal(str(served("msgbox", "health"), "code"), codes[c]);
        assert_false(available("msgbox"));
    }
    assert_string_equal(str(by(json_object_get(status, "warnings"), "code", "web-down"), "node"),
                        "db3");
}

static void the_replica_check_follows_the_role(void **unused)
{
    (void)unused;
    (void)verdict(NULL, NULL);
    assert_non_null(by(served("msgbox", "replicas"), "name", "standby"));
    set_streaming(MSGBOX, false);
    json_object_set_new(json_object_get(figures, "msgbox"), "said",
                        json_integer(HF_SAID_SILENT(1)));
    assert_string_equal(verdict(NULL, NULL), "warning");
    assert_false(available("standby"));
    json_object_clear(figures);
    set_streaming(COPY, false);
    assert_string_equal(verdict(NULL, NULL), "warning");
    assert_false(available("standby"));
    assert_int_equal(json_array_size(served("msgbox", "replicas")), 0);
    (void)world_promote(state, WORLD_NOW_MS, HF_REASON_REQUESTED_PROMOTION, 0);
    state->instances[MSGBOX].phase = HF_ONLINE;
    state->instances[MSGBOX].owner = DB3;
    set_streaming(MSGBOX, true);
    for (input.self = DB2; input.self <= DB3; input.self++) {
        (void)verdict(NULL, NULL);
        assert_int_equal(json_array_size(served("msgbox", "replicas")), input.self == DB3);
        assert_int_equal(json_array_size(served("standby", "replicas")), input.self == DB3);
    }
}

static void a_manual_promotion_counts_from_the_loss_of_the_primary(void **unused)
{
    (void)unused;
    state->instances[MSGBOX].takeover.noticed_ms = WORLD_NOW_MS - 59000;
    (void)world_promote(state, WORLD_NOW_MS, HF_REASON_REQUESTED_PROMOTION, 79000);
    assert_int_equal(hf_last_outage(state, COPY).ms, 81100);
    assert_int_equal(hf_takeover_outage(state, COPY).ms, 81100);
}

static void expect_reader(const char *name)
{
    (void)verdict(NULL, NULL);
    const json_t *instances = json_object_get(status, "instances");
    assert_int_equal(json_array_size(instances), 3);
    for (size_t i = 0; i < 3; i++) {
        const json_t *one = json_array_get(instances, i);
        const json_t *address = json_object_get(json_object_get(one, "copy"), "reader_address");
        assert_int_equal(json_is_string(address), strcmp(str(one, "name"), name) == 0);
    }
}

static void one_of_several_replicas_has_the_reader_address(void **unused)
{
    const char *second = state->spec.instances[SSO].name;
    (void)unused;
    (void)snprintf(state->spec.instances[MSGBOX].copies.reader, HF_ADDRESS_MAX, "10.77.0.110");
    state->spec.instances[SSO].copies.follows = MSGBOX + 1;
    state->instances[SSO] = state->instances[COPY];
    hf_replication_reconfigure(state, WORLD_NOW_MS);
    expect_reader("standby");
    state->instances[COPY].phase = HF_STOPPING;
    expect_reader(second);
    state->spec.instances[SSO].copies.delay_ms = 60000;
    expect_reader("");
    state->spec.instances[SSO].copies.delay_ms = 0;
    (void)world_promote(state, WORLD_NOW_MS, HF_REASON_REQUESTED_PROMOTION, 0);
    expect_reader(second);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_worst_warning_decides),
        TEST(the_owners_probe_reaches_every_node),
        TEST(the_replica_check_follows_the_role),
        TEST(a_manual_promotion_counts_from_the_loss_of_the_primary),
        TEST(one_of_several_replicas_has_the_reader_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
