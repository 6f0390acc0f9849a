/* What status derives from the assessment of a replicated instance. */
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/verdict.h"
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

static void report_primary(json_t *figures, uint64_t said)
{
    report_figure(figures, DB3, "said", (json_int_t)said);
    json_object_set_new(json_object_get(figures, "orders@db3"), "role",
                        json_integer(HF_COPY_PRIMARY));
}

static void a_new_primary_without_a_replica_is_not_available(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    use_quorum_commit();
    decide(DB1, HF_COPY_VACATE, HF_REASON_PRIMARY_STALLED, 0);
    enter(DB1, HF_STOPPING);
    decide(DB3, HF_COPY_PROMOTE, HF_REASON_PROMOTED, 0);
    enter(DB3, HF_ONLINE);
    assert_int_equal(state->instances[slot(DB2)].copy.stand, HF_STAND_NAMED);
    input.wall_ms += 1000;
    report_primary(figures, HF_SAID_IN_FORCE);
    const struct hf_assessment alone = hf_status_assess(&input, ORDERS);
    assert_int_equal(alone.commits, HF_COMMITS_STOPPED);
    assert_true(hf_advise(&alone).waits);
    report_primary(figures, HF_SAID_IN_FORCE | HF_SAID_ATTACHED(2));
    assert_int_equal(hf_status_assess(&input, ORDERS).commits, HF_COMMITS_FLOW);
    input.figures = NULL;
}

static void a_crash_loop_does_not_suggest_erasing_a_voter(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    report_figure(figures, DB2, "position", 1);
    json_object_set_new(json_object_get(figures, "orders@db2"), "source_serves", json_true());
    assert_null(strstr(advice("copy-cut-off", "hint"), "holdfast rebuild"));
    json_object_set_new(json_object_get(figures, "orders@db2"), "apply_fails", json_true());
    assert_non_null(strstr(advice("copy-cut-off", "hint"), "holdfast rebuild orders@db2"));
    state->instances[slot(DB1)].since_ms = input.wall_ms - 5000;
    assert_null(strstr(advice("copy-cut-off", "hint"), "holdfast rebuild"));
    state->instances[ORDERS].copy.standby = true;
    state->instances[slot(DB1)].copy.role = HF_COPY_FOLLOWS;
    enter(DB1, HF_STRANDED);
    input.wall_ms += 60000;
    const struct hf_assessment standby = hf_status_assess(&input, ORDERS);
    assert_int_equal(hf_advise_rebuild(&standby, slot(DB1)).verb, HF_VERB_NONE);
    assert_int_equal(hf_advise_rebuild(&standby, slot(DB2)).verb, HF_VERB_NONE);
}

static void expect_rebuild(uint64_t said, const char *word, bool by_hand)
{
    json_auto_t *figures = json_object();
    report_figure(figures, DB2, "said", (json_int_t)(HF_SAID_NO_REPLAY | HF_SAID_DRIFTED | said));
    json_object_set_new(json_object_get(figures, "orders@db2"), "apply_fails", json_true());
    assert_string_equal(advice("copy-cut-off", "rebuild"), word);
    assert_int_equal(strstr(advice("copy-cut-off", "hint"), "holdfast rebuild orders@db2") != NULL,
                     by_hand);
    input.figures = NULL;
}

static void a_drifted_replica_has_a_command_unless_its_rebuild_is_due(void **unused)
{
    (void)unused;
    become_healthy();
    state->format = HF_FORMAT_FOURTH;
    expect_rebuild(0, "upgrade", true);
    state->format = HF_FORMAT_FIFTH;
    expect_rebuild(0, "pending", false);
    expect_rebuild(HF_SAID_NO_SPACE, "no-space", true);
    expect_rebuild(HF_SAID_RELAPSED, "repeated", true);
    state->instances[slot(DB2)].copy.stand = HF_STAND_NAMED;
    expect_rebuild(0, "needed", true);
    expect_rebuild(HF_SAID_CANNOT_RECEIVE, "pending", false);
    decide(DB3, HF_COPY_SET_ASIDE, HF_REASON_COPY_DRIFTED, 0);
    expect_rebuild(0, "queued", true);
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

static json_t *health_note(const char *check, const char *member, const char *code)
{
    return json_pack("{s:{s:{s:s, s:s}}}", check, member, "code", code, "text", "the cause");
}

static json_t *report_health(uint8_t node, json_t *note)
{
    input.notes = notes;
    return notes[node] = json_pack("{s:o}", HF_HEALTH_NOTE, note);
}

static void a_rejected_login_does_not_hide_a_full_disk(void **unused)
{
    (void)unused;
    become_healthy();
    json_t *note = health_note("probe", "orders@db1", "health-unchecked");
    json_auto_t *report = report_health(DB1, note);
    assert_int_equal(hf_status_assess(&input, ORDERS).commits, HF_COMMITS_FLOW);
    json_object_update_new(note, health_note("disk", "orders@db1", "commits-blocked"));
    assert_int_equal(hf_status_assess(&input, ORDERS).commits, HF_COMMITS_STOPPED);
    notes[DB1] = NULL;
}

static void no_failover_is_advised_if_every_disk_is_full(void **unused)
{
    json_auto_t *reports = json_array();
    (void)unused;
    become_healthy();
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++) {
        const char *name = state->spec.instances[slot(n)].name;
        json_array_append_new(reports,
                              report_health(n, health_note("disk", name, "commits-blocked")));
        const struct hf_assessment a = hf_status_assess(&input, ORDERS);
        assert_int_equal(hf_advise(&a).verb, n == DB3 ? HF_VERB_NONE : HF_VERB_FAILOVER);
    }
    memset(notes, 0, sizeof(notes));
}

static void a_voter_without_a_login_prevents_the_election(void **unused)
{
    (void)unused;
    use_quorum_commit();
    json_auto_t *report =
        report_health(DB2, health_note("probe", "orders@db2", "health-unchecked"));
    assert_true(json_is_false(json_object_get(orders(), "can_fail_over")));
    assert_true(why_says("rejects Holdfast's login"));
    notes[DB2] = NULL;
}

static void in_failsafe_mode(void *unused, uint16_t i, struct hf_local_view *ret)
{
    (void)unused;
    *ret = (struct hf_local_view){.failsafe = i == slot(DB1)};
}

static bool is_available(void)
{
    (void)orders();
    hf_warn_health(&input, json_object_get(status, "warnings"));
    hf_verdict_status(&input, status);
    const json_t *instance = json_array_get(json_object_get(status, "instances"), 0);
    return hf_json_bool(json_object_get(instance, "health"), "available");
}

static void a_node_without_quorum_uses_its_own_checks(void **unused)
{
    json_auto_t *note = health_note("disk", "orders@db1", "commits-blocked");
    (void)unused;
    become_healthy();
    input.self = DB1;
    input.view.condition = HF_CORE_NO_GROUP;
    input.local = in_failsafe_mode;
    assert_true(is_available());
    input.own_health = note;
    assert_false(is_available());
}

static void an_election_may_apply_a_long_relay_log(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    use_quorum_commit();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    input.wall_ms += 600000;
    assert_non_null(strstr(advice("no-primary", "command"), "holdfast promote"));
    report_figure(figures, DB2, "said", HF_SAID_DETACHED | HF_SAID_APPLYING);
    assert_string_equal(advice("no-primary", "command"), "");
    assert_non_null(strstr(advice("no-primary", "hint"), "orders@db2 is applying the log"));
}

static void a_conflict_is_a_stated_loss(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    report_figure(figures, DB2, "said", HF_SAID_DETACHED | HF_SAID_CONFLICT);
    assert_string_equal(str(PROMOTE(slot(DB2), .dry_run = false), "code"), "not-accepted");
}

static void a_switchover_to_an_unreachable_replica_is_refused(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    report_figure(figures, DB2, "position", 1);
    report_figure(figures, DB3, "unreached", 1 << slot(DB2));
    json_object_set_new(json_object_get(figures, "orders@db2"), "streams", json_true());
    json_object_set_new(json_object_get(figures, "orders@db3"), "streams", json_true());
    assert_string_equal(str(PROMOTE(slot(DB2), .dry_run = true), "code"), "replica-unreachable");
    assert_null(PROMOTE(slot(DB2), .force = true));
    json_auto_t *refusal = hf_status_refuse_move(&input, ORDERS, DB2);
    assert_string_equal(str(json_object_get(refusal, "error"), "code"), "replica-unreachable");
    assert_null(hf_status_refuse_move(&input, ORDERS, DB3));
}

static void a_slow_clock_does_not_hide_a_report(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    report_figure(figures, DB2, "arrived_ms", (json_int_t)input.wall_ms);
    json_object_set_new(json_object_get(figures, "orders@db2"), "at_ms",
                        json_integer((json_int_t)input.wall_ms - 300000));
    assert_true(hf_status_assess(&input, ORDERS).evidence.of[slot(DB2)].measured);
    input.wall_ms += 60000;
    assert_false(hf_status_assess(&input, ORDERS).evidence.of[slot(DB2)].measured);
}

static void an_outage_that_apply_ends_keeps_its_length(void **unused)
{
    (void)unused;
    use_quorum_commit();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    decide(DB2, HF_COPY_PROMOTE, HF_REASON_PROMOTED, 0);
    input.wall_ms += 300;
    enter(DB2, HF_ONLINE);
    input.wall_ms += 600000;
    world_remember(state,
                   &(struct hf_history_record){.type = HF_CHANGE_CONFIG, .wall_ms = input.wall_ms});
    assert_int_equal(hf_last_outage(state, slot(DB2)).ms, DETECT_MS + 600300);
}

static void commits_wait_for_a_replica_that_has_yet_to_follow(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    lose(DB3);
    state->instances[slot(DB3)].copy.stand = HF_STAND_OUT;
    input.wall_ms += 5000;
    report_figure(figures, DB1, "said", (json_int_t)HF_SAID_IN_FORCE);
    json_t *own = json_object_get(figures, "orders@db1");
    json_object_set_new(own, "role", json_integer(HF_COPY_PRIMARY));
    json_object_set_new(own, "generation", json_integer(state->instances[slot(DB1)].generation));
    assert_int_equal(hf_status_assess(&input, ORDERS).commits, HF_COMMITS_FLOW);
    state->instances[slot(DB2)].copy.history.term = 1;
    assert_int_equal(hf_status_assess(&input, ORDERS).commits, HF_COMMITS_STOPPED);
}

/* Its disk is full, for example. */
static void a_former_primary_that_cannot_replicate_is_not_awaited(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    state->instances[slot(DB2)].copy.stand = HF_STAND_OUT;
    state->instances[slot(DB2)].copy.history.term = 1;
    lose(DB3);
    input.wall_ms += 30000;
    report_figure(figures, DB1, "said", (json_int_t)(HF_SAID_IN_FORCE | HF_SAID_SILENT(1 + DB3)));
    json_t *own = json_object_get(figures, "orders@db1");
    json_object_set_new(own, "role", json_integer(HF_COPY_PRIMARY));
    json_object_set_new(own, "generation", json_integer(state->instances[slot(DB1)].generation));
    assert_non_null(strstr(advice("commits-wait", "command"), "offline orders@db3"));
}

static void a_forced_release_states_its_risk(void **unused)
{
    (void)unused;
    become_healthy();
    for (uint8_t n = DB2; n <= (uint8_t)DB3; n++) {
        lose(n);
        state->nodes[n].since_ms = input.wall_ms;
    }
    assert_string_equal(advice("commits-wait", "command"), "");
    input.wall_ms += 30000;
    assert_non_null(strstr(advice("commits-wait", "command"), "--force"));
    assert_non_null(strstr(advice("commits-wait", "hint"), "NEW COMMITS ARE LOST"));
}

static void a_forced_promotion_warns_of_a_second_primary(void **unused)
{
    (void)unused;
    become_healthy();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    lose(DB3);
    input.wall_ms += 30000;
    assert_non_null(strstr(advice("no-primary", "command"), "--force"));
    assert_non_null(strstr(advice("no-primary", "hint"), "might still run a primary"));
}

static void retained_data_is_given_up_only_after_a_stated_loss(void **unused)
{
    (void)unused;
    become_healthy();
    lose(DB3);
    decide(DB2, HF_COPY_PROMOTE, HF_REASON_PROMOTED_UNSAFE, 0);
    struct hf_history_record *promotion =
        (struct hf_history_record *)hf_copies_newest(state, slot(DB2), HF_COPY_PROMOTE);
    enter(DB2, HF_ONLINE);
    decide(DB1, HF_COPY_KEEP, HF_REASON_COPY_FORKED, 0);
    enter(DB1, HF_OFFLINE);
    state->instances[slot(DB1)].copy.stand = HF_STAND_OUT;
    state->instances[slot(DB3)].copy.stand = HF_STAND_NAMED;
    input.wall_ms += 60000;
    assert_string_equal(advice("commits-wait", "command"), "holdfast recopy orders@db1 --yes");
    promotion->reason.number = HF_NO_LOSS_STATED;
    assert_string_equal(advice("commits-wait", "command"), "");
    assert_null(strstr(advice("commits-wait", "hint"), "holdfast rebuild"));
}

static void a_stopped_primary_in_maintenance_mode_has_a_command(void **unused)
{
    json_auto_t *report = json_pack("{s:{s:{s:b}}}", "maintenance", "orders@db1", "running", false);
    json_auto_t *warnings = json_array();
    (void)unused;
    become_healthy();
    state->instances[ORDERS].maintenance = HF_MAINTENANCE_ON;
    notes[DB1] = report;
    input.notes = notes;
    assert_false(is_available());
    hf_warn_health(&input, warnings);
    assert_string_equal(str(by(warnings, "code", "connections-fail"), "command"),
                        "holdfast maintenance off orders");
    notes[DB1] = NULL;
}

static void a_switchover_to_a_full_disk_is_refused(void **unused)
{
    (void)unused;
    become_healthy();
    json_auto_t *report = report_health(DB2, health_note("disk", "orders@db2", "commits-blocked"));
    assert_string_equal(str(json_object_get(member("db2"), "switchover_error"), "code"),
                        "no-replica-ready");
    assert_true(json_is_null(json_object_get(member("db3"), "switchover_error")));
    assert_string_equal(str(PROMOTE(slot(DB2), .dry_run = true), "code"), "no-replica-ready");
    notes[DB2] = NULL;
}

static void a_full_primary_is_unavailable_but_stays(void **unused)
{
    (void)unused;
    become_healthy();
    json_auto_t *report =
        report_health(DB1, health_note("probe", "orders@db1", "connections-full"));
    const struct hf_assessment a = hf_status_assess(&input, ORDERS);
    assert_int_equal(a.commits, HF_COMMITS_STOPPED);
    assert_int_equal(hf_advise(&a).verb, HF_VERB_NONE);
    assert_false(is_available());
    notes[DB1] = NULL;
}

static void a_lost_address_stops_commits(void **unused)
{
    json_auto_t *report = json_pack("{s:{s:{s:s}}}", "addresses", "orders@db1", "text", "no link");
    (void)unused;
    become_healthy();
    notes[DB1] = report;
    input.notes = notes;
    assert_false(is_available());
    notes[DB1] = NULL;
}

static void no_forced_promotion_is_advised_at_once(void **unused)
{
    (void)unused;
    become_healthy();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    lose(DB3);
    state->nodes[DB3].since_ms = input.wall_ms;
    struct hf_assessment a = hf_status_assess(&input, ORDERS);
    assert_true(hf_advise_promotion(&a).waits);
    a.evidence.wall_ms += 30000;
    assert_int_equal(hf_advise_promotion(&a).verb, HF_VERB_PROMOTE);
    a.evidence.unheard = 1U << DB1;
    assert_true(hf_advise_promotion(&a).waits);
}

static void no_promotion_is_advised_before_the_vacancy_is_durable(void **unused)
{
    (void)unused;
    use_quorum_commit();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    input.wall_ms += 600000;
    struct hf_assessment a = hf_status_assess(&input, ORDERS);
    assert_int_equal(hf_advise(&a).verb, HF_VERB_PROMOTE);
    a.evidence.recording = true;
    assert_true(hf_advise(&a).waits);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_silent_port_counts_only_without_clients),
        TEST(a_new_primary_without_a_replica_is_not_available),
        TEST(a_crash_loop_does_not_suggest_erasing_a_voter),
        TEST(only_the_first_copy_is_expected),
        TEST(a_failover_needs_an_election),
        TEST(a_service_needs_a_fence),
        TEST(a_refused_switchover_names_its_target),
        TEST(a_rejected_login_does_not_hide_a_full_disk),
        TEST(no_failover_is_advised_if_every_disk_is_full),
        TEST(a_voter_without_a_login_prevents_the_election),
        TEST(a_node_without_quorum_uses_its_own_checks),
        TEST(an_election_may_apply_a_long_relay_log),
        TEST(no_promotion_is_advised_before_the_vacancy_is_durable),
        TEST(a_conflict_is_a_stated_loss),
        TEST(a_stopped_primary_in_maintenance_mode_has_a_command),
        TEST(a_switchover_to_a_full_disk_is_refused),
        TEST(a_switchover_to_an_unreachable_replica_is_refused),
        TEST(a_full_primary_is_unavailable_but_stays),
        TEST(a_drifted_replica_has_a_command_unless_its_rebuild_is_due),
        TEST(a_lost_address_stops_commits),
        TEST(no_forced_promotion_is_advised_at_once),
        TEST(a_slow_clock_does_not_hide_a_report),
        TEST(an_outage_that_apply_ends_keeps_its_length),
        TEST(a_former_primary_that_cannot_replicate_is_not_awaited),
        TEST(a_forced_release_states_its_risk),
        TEST(commits_wait_for_a_replica_that_has_yet_to_follow),
        TEST(a_forced_promotion_warns_of_a_second_primary),
        TEST(retained_data_is_given_up_only_after_a_stated_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
