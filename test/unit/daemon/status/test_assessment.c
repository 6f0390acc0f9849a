/* What status derives from the assessment of a replicated instance. */
#include "daemon/status/remedy.h"
#include "test_members_world.h"

static json_t *notes[HF_NODES_MAX];

static void a_silent_port_counts_only_without_clients(void **unused)
{
    json_auto_t *figures = json_object();
    json_auto_t *report = json_pack("{s:{s:b}}", "port_answers", "orders@db1", false);
    json_auto_t *answer = json_pack("{s:{s:b}}", "port_answers", "orders@db1", true);
    (void)unused;
    become_healthy();
    report_figure(figures, DB1, "unreached", 1 << slot(DB1));
    json_t *own = json_object_get(figures, "orders@db1");
    json_object_set_new(own, "role", json_integer(HF_COPY_PRIMARY));
    json_object_set_new(own, "generation", json_integer(state->instances[slot(DB1)].generation));
    assert_int_equal(hf_status_assess(&input, ORDERS).commits, HF_COMMITS_FLOW);
    notes[DB3] = report;
    input.notes = notes;
    assert_int_equal(hf_status_assess(&input, ORDERS).commits, HF_COMMITS_STOPPED);
    assert_true(warns("commits-blocked"));
    notes[DB2] = answer;
    assert_false(warns("commits-blocked"));
    notes[DB2] = NULL;
    json_object_del(own, "unreached");
    assert_int_equal(hf_status_assess(&input, ORDERS).commits, HF_COMMITS_FLOW);
    notes[DB3] = NULL;
}

static void a_crash_loop_does_not_suggest_erasing_a_voter(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    report_figure(figures, DB2, "position", 1);
    json_object_set_new(json_object_get(figures, "orders@db2"), "source_serves", json_true());
    assert_null(strstr(advice("copy-cut-off", "hint"), "recopy"));
    json_object_set_new(json_object_get(figures, "orders@db2"), "apply_fails", json_true());
    assert_non_null(strstr(advice("copy-cut-off", "hint"), "holdfast recopy orders@db2"));
    state->instances[slot(DB1)].since_ms = input.wall_ms - 5000;
    assert_null(strstr(advice("copy-cut-off", "hint"), "recopy"));
    state->instances[ORDERS].copy.standby = true;
    state->instances[slot(DB1)].copy.role = HF_COPY_FOLLOWS;
    enter(DB1, HF_STRANDED);
    input.wall_ms += 60000;
    const struct hf_assessment standby = hf_status_assess(&input, ORDERS);
    assert_int_equal(hf_advise_rebuild(&standby, slot(DB1)).verb, HF_VERB_NONE);
    assert_int_equal(hf_advise_rebuild(&standby, slot(DB2)).verb, HF_VERB_NONE);
}

static bool lack_of_replicas_is_expected(void)
{
    (void)orders();
    return hf_json_bool(by(json_object_get(status, "warnings"), "code", "copies-few"), "expected");
}

static void only_the_first_copy_is_expected(void **unused)
{
    (void)unused;
    decide(DB1, HF_COPY_ADOPT, HF_REASON_NONE, 0);
    enter(DB1, HF_ONLINE);
    enter(DB2, HF_RECOVERING);
    enter(DB3, HF_RECOVERING);
    input.wall_ms += 600000;
    assert_true(lack_of_replicas_is_expected());
    enter(DB3, HF_ONLINE);
    decide(DB3, HF_COPY_ANEW, HF_REASON_COPY_ANEW, 0);
    enter(DB3, HF_RECOVERING);
    assert_false(lack_of_replicas_is_expected());
}

static void a_failover_needs_an_election(void **unused)
{
    (void)unused;
    use_quorum_commit();
    assert_true(json_is_true(json_object_get(orders(), "can_fail_over")));
    lose(DB3);
    assert_true(json_is_false(json_object_get(orders(), "can_fail_over")));
}

static void a_service_needs_a_fence(void **unused)
{
    const uint16_t service = 9;
    (void)unused;
    state->instances[service].owner = DB1;
    state->spec.cluster.watchdog_ms = 10000;
    state->spec.cluster.fencing[0] = HF_FENCING_WATCHDOG;
    state->spec.cluster.fencing_count = 1;
    assert_false(hf_owner_can_be_fenced(state, service));
    state->nodes[DB1].watchdog = true;
    assert_true(hf_owner_can_be_fenced(state, service));
}

static void a_refused_switchover_names_its_target(void **unused)
{
    char text[HF_ERROR_TEXT_MAX];
    struct hf_reason reason = hf_reason_node(HF_REASON_NO_REPLICA_READY, DB2);
    (void)unused;
    reason.instance = ORDERS;
    (void)hf_reason_text(&reason, &state->spec, text, sizeof(text));
    assert_non_null(strstr(text, "the replica of orders on db2"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_silent_port_counts_only_without_clients),
        TEST(a_crash_loop_does_not_suggest_erasing_a_voter),
        TEST(only_the_first_copy_is_expected),
        TEST(a_failover_needs_an_election),
        TEST(a_service_needs_a_fence),
        TEST(a_refused_switchover_names_its_target),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
