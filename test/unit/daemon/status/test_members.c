/* How status, why, history and waiting commands present a replicated instance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/json.h"
#include "daemon/control/follow.h"
#include "daemon/words/apply_refusal.h"
#include "daemon/words/hint.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "test_control_world.h"
#include "unit/config/test_replicated_file.h"

enum { ORDERS };

static struct hf_state *state;
static struct hf_status_input input;
static json_t *status;

static uint16_t slot(uint8_t node)
{
    return hf_copy_member_on(state, ORDERS, node);
}

static void decide(uint8_t node, enum hf_copy_change what, enum hf_reason_code code,
                   uint64_t number)
{
    struct hf_change change = {.type = HF_CHANGE_COPY,
                               .instance = slot(node),
                               .phase = what,
                               .node = HF_NODE_NONE,
                               .number = number,
                               .reason = hf_reason_node(code, node)};
    change.reason.instance = hf_copy_leader(state, ORDERS);
    state->index++;
    assert_true(hf_copy_apply(state, &change, input.wall_ms));
}

static void enter(uint8_t node, enum hf_phase phase)
{
    struct hf_instance_state *now = &state->instances[slot(node)];
    now->phase = phase;
    now->goal = HF_GOAL_RUN;
    now->owner = phase == HF_STRANDED || phase == HF_OFFLINE ? HF_NODE_NONE : node;
    now->since_ms = input.wall_ms;
    now->copy.turn = HF_TURN_NONE;
    now->copy.made |= phase == HF_ONLINE;
    world_remember(state, &(struct hf_history_record){
                              .type = HF_CHANGE_PHASE,
                              .instance = slot(node),
                              .node = node,
                              .phase = phase,
                              .number = phase == HF_ONLINE, /* ms of the start itself */

                              .wall_ms = input.wall_ms});
}

static int begin(void **unused)
{
    (void)unused;
    state = malloc(sizeof(*state));
    assert_non_null(state);
    hf_state_init(state);
    replicated_parse(&state->spec);
    state->format = HF_FORMAT_NEWEST;
    state->node_end = 3;
    state->members = 7;
    state->coordinator = DB2;
    for (uint16_t i = 0; i <= state->node_end; i++) {
        hf_state_used(state, i);
        state->instances[i].wanted = i != ORDERS;
        state->nodes[i].up = i < state->node_end;
    }
    hf_replication_reconfigure(state, WORLD_NOW_MS);
    input = world_input(state);
    input.view.expected = input.view.votes;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    json_decref(status);
    status = NULL;
    free(state);
    return 0;
}

static void become_healthy(void)
{
    decide(DB1, HF_COPY_ADOPT, HF_REASON_NONE, 0);
    enter(DB1, HF_ONLINE);
    for (uint8_t n = DB2; n <= (uint8_t)DB3; n++) {
        enter(n, HF_ONLINE);
        decide(n, HF_COPY_STAND, HF_REASON_NONE, HF_STAND_NAMED);
        decide(n, HF_COPY_STAND, HF_REASON_NONE, HF_STAND_SAFE);
    }
    input.wall_ms += 600000;
}

static void lose(uint8_t node)
{
    state->nodes[node].up = false;
    enter(node, HF_STRANDED);
}

static const json_t *orders(void)
{
    json_decref(status);
    status = hf_status_json(&input);
    assert_int_equal(json_array_size(json_object_get(status, "instances")), 1);
    return by(json_object_get(status, "instances"), "name", "orders");
}

static const json_t *member(const char *node)
{
    return by(json_object_get(orders(), "members"), "node", node);
}

static bool warns(const char *code)
{
    json_auto_t *all = hf_status_warnings_json(&input);
    for (size_t w = 0; w < json_array_size(all); w++)
        if (hf_json_is(json_array_get(all, w), "code", code))
            return true;
    return false;
}

static bool why_says(const char *words)
{
    json_auto_t *why = hf_why_json(&input, ORDERS);
    char *text = json_dumps(why, 0);
    assert_non_null(text);
    bool found = strstr(text, words) != NULL;
    free(text);
    return found;
}

static void one_instance_has_the_state_of_its_primary(void **unused)
{
    (void)unused;
    become_healthy();
    assert_string_equal(str(orders(), "phase"), "online");
    assert_string_equal(str(orders(), "owner"), "db1");
    assert_string_equal(str(orders(), "address"), "10.0.0.101");
    assert_string_equal(str(member("db1"), "role"), "primary");
    assert_true(hf_json_bool(member("db2"), "synchronized"));
}

static void a_drained_replica_is_not_stranded(void **unused)
{
    (void)unused;
    become_healthy();
    state->nodes[DB3].drained = true;
    enter(DB3, HF_STRANDED);
    assert_string_equal(str(member("db3"), "state"), "drained");
    assert_false(warns("stranded"));
}

static void adoption_reports_a_missing_node(void **unused)
{
    (void)unused;
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++)
        enter(n, HF_RECOVERING);
    assert_string_equal(str(member("db1"), "state"), "surveying");
    assert_false(warns("no-primary"));
    lose(DB1);
    assert_true(warns("no-primary"));
}

static void the_outage_includes_the_election(void **unused)
{
    (void)unused;
    become_healthy();
    lose(DB1);
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    input.wall_ms += 5000;
    assert_true(json_is_null(json_object_get(orders(), "primary")));
    assert_true(warns("no-primary"));
    decide(DB2, HF_COPY_PROMOTE, HF_REASON_PROMOTED, 0);
    assert_true(why_says("the replica on db2 was selected as primary"));
    input.wall_ms += 700;
    enter(DB2, HF_ONLINE);
    assert_string_equal(str(orders(), "primary"), "orders@db2");
    assert_int_equal(hf_last_outage(state, slot(DB2)).ms, 5700);
}

static void offline_waits_for_every_member(void **unused)
{
    struct hf_control_follow follow;
    (void)unused;
    become_healthy();
    hf_control_follow_begin(&follow, HF_CONTROL_OFFLINE, ORDERS, HF_NODE_NONE, state);
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++) {
        assert_null(hf_control_follow_end(&follow, &input));
        state->instances[slot(n)].wanted = false;
        enter(n, HF_OFFLINE);
    }
    json_auto_t *answer = hf_control_follow_end(&follow, &input);
    assert_true(hf_json_bool(answer, "ok"));
    assert_string_equal(str(orders(), "phase"), "offline");
}

static void a_new_data_directory_needs_the_whole_instance_offline(void **unused)
{
    static struct hf_spec to;
    (void)unused;
    become_healthy();
    struct hf_reason reason = hf_reason_make(HF_REASON_CONFIG_RUNNING);
    reason.instance = slot(DB1);
    to = state->spec;
    to.instances[slot(DB1)].engine.data[1] = 'x';
    json_auto_t *reply = hf_apply_refusal(&reason, state, &to);
    const json_t *error = json_object_get(reply, "error");
    assert_string_equal(str(error, "text"), "orders must be offline to change engine.data");
    assert_non_null(strstr(str(error, "hint"), "`holdfast offline orders`"));
}

static void an_unusable_directory_might_be_a_wrong_path(void **unused)
{
    static json_t *notes[HF_NODES_MAX];
    (void)unused;
    json_auto_t *report =
        json_pack("{s:{s:{s:I}}}", "conditions", "orders@db1", "holds", (json_int_t)0);
    notes[DB1] = report;
    input.notes = notes;
    enter(DB1, HF_RECOVERING);
    assert_true(why_says("db1: not usable;"));
    assert_true(why_says("Check that engine.data"));
}

static void a_reelected_primary_does_not_replace_itself(void **unused)
{
    (void)unused;
    become_healthy();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    decide(DB1, HF_COPY_PROMOTE, HF_REASON_PROMOTED, 0);
    assert_true(why_says("orders@db1 became the primary again"));
}

static void a_rebuild_is_advised_only_for_replicas(void **unused)
{
    char hint[HF_ERROR_TEXT_MAX];
    struct hf_reason reason = hf_reason_make(HF_REASON_NO_OWNER_LEFT);
    (void)unused;
    assert_true(hf_hint_text(&reason, &state->spec, slot(DB1), hint, sizeof(hint)));
    assert_non_null(strstr(hint, "If the member is a replica"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static void quorum_commit_needs_one_replica_and_a_failover_both(void **unused)
{
    (void)unused;
    become_healthy();
    state->instances[ORDERS].copy.slack = 1;
    assert_string_equal(
        hf_json_text(json_object_get(json_object_get(orders(), "copy"), "rule"), "text"),
        "commits wait for any 1 of orders@db2, orders@db3");
    assert_true(json_is_null(json_object_get(json_object_get(member("db2"), "lag"), "ms")));
    assert_string_equal(hf_json_text(orders(), "next"), "db2");
    lose(DB3);
    assert_string_equal(hf_json_text(orders(), "next"), "");
    assert_false(warns("commits-wait"));
    lose(DB2);
    assert_true(warns("commits-wait"));
}

static void an_asynchronous_member_is_not_missed(void **unused)
{
    (void)unused;
    become_healthy();
    state->instances[slot(DB3)].copy.stand = HF_STAND_OUT;
    assert_true(warns("copies-few"));
    state->spec.instances[slot(DB3)].copies.asynchronous = true;
    assert_false(warns("copies-few"));
    assert_int_equal(hf_json_int(json_object_get(orders(), "copy"), "wanted"), 1);
    assert_true(json_is_false(json_object_get(member("db3"), "synchronous")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_instance_has_the_state_of_its_primary),
        TEST(quorum_commit_needs_one_replica_and_a_failover_both),
        TEST(an_asynchronous_member_is_not_missed),
        TEST(a_drained_replica_is_not_stranded),
        TEST(adoption_reports_a_missing_node),
        TEST(the_outage_includes_the_election),
        TEST(offline_waits_for_every_member),
        TEST(a_new_data_directory_needs_the_whole_instance_offline),
        TEST(an_unusable_directory_might_be_a_wrong_path),
        TEST(a_reelected_primary_does_not_replace_itself),
        TEST(a_rebuild_is_advised_only_for_replicas),
    };
    return cmocka_run_group_tests_name("members", tests, NULL, NULL);
}
