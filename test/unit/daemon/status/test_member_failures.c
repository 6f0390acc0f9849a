/* What status and alerts report when the primary of a replicated instance fails. */
#include "base/finding_wire.h"
#include "daemon/modules/alerts/letter.h"
#include "daemon/status/remedy.h"
#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"
#include "test_members_world.h"

static json_t *notes[HF_NODES_MAX];

static void promote_member(uint8_t node, enum hf_reason_code code, uint64_t synchronized)
{
    decide(node, HF_COPY_PROMOTE, code, synchronized);
    input.wall_ms += 300;
    enter(node, HF_ONLINE);
    state->instances[slot(node)].takeover.online_ms = input.wall_ms;
}

static void fail_over(uint8_t from, uint8_t to, enum hf_reason_code cause)
{
    decide(from, HF_COPY_VACATE, cause, 0);
    promote_member(to, HF_REASON_PROMOTED, UINT8_MAX);
}

static const json_t *last(void)
{
    (void)orders();
    return json_object_get(status, "last");
}

static void an_incomplete_member_is_not_promoted(void **unused)
{
    (void)unused;
    become_healthy();
    enter(DB2, HF_RECOVERING);
    decide(DB3, HF_COPY_KEEP, HF_REASON_COPY_FORKED, 0);
    lose(DB1);
    assert_non_null(strstr(advice("no-promotion", "command"), "orders@db2"));
    json_auto_t *report = json_pack("{s:{s:s}}", "unpromotable", "orders@db2", "it is empty");
    notes[DB2] = report;
    input.notes = notes;
    assert_non_null(strstr(advice("no-promotion", "command"), "orders@db3"));
    assert_string_equal(str(PROMOTE(slot(DB2), .lose = UNKNOWN_LOSS), "code"), "copy-not-made");
    notes[DB2] = NULL;
}

static void a_member_with_a_full_disk_is_not_promoted(void **unused)
{
    (void)unused;
    become_healthy();
    lose(DB1);
    lose(DB3);
    state->nodes[DB3].up = true;
    json_auto_t *running =
        json_pack("{s:{s:[{s:i, s:i}]}}", "rooms", "orders@db2", "bytes", 1 << 30, "free", 0);
    json_auto_t *stopped = json_pack("{s:{s:s}}", "unpromotable", "orders@db3", HF_REMEDY_FULL);
    notes[DB2] = running;
    notes[DB3] = stopped;
    input.notes = notes;
    assert_non_null(strstr(str(PROMOTE(slot(DB2), .dry_run = false), "hint"), "Enlarge"));
    notes[DB2] = NULL;
    assert_null(PROMOTE(slot(DB2), .dry_run = false));
    notes[DB3] = NULL;
}

static void a_drain_avoids_paused_replay(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    report_figure(figures, DB2, "position", 1);
    json_object_set_new(json_object_get(figures, "orders@db2"), "replay_paused", json_true());
    assert_null(hf_status_refuse_drain(&input, DB1));
    lose(DB3);
    json_auto_t *refusal = hf_status_refuse_drain(&input, DB1);
    assert_non_null(refusal);
}

static void a_switchover_needs_the_failover_slots(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    report_figure(figures, DB2, "position", 1);
    report_figure(figures, DB3, "position", 1);
    json_t *second = json_object_get(figures, "orders@db2");
    json_object_set_new(second, "streams", json_true());
    json_object_set_new(json_object_get(figures, "orders@db3"), "slots_ready", json_true());
    assert_null(hf_status_refuse_move(&input, slot(DB1), DB2));
    json_object_set_new(figures, "orders@db1", json_pack("{s:s}", "failover_slots", "cdc, feed"));
    json_auto_t *unknown = hf_status_refuse_move(&input, slot(DB1), DB2);
    assert_non_null(strstr(str(json_object_get(unknown, "error"), "text"), ": cdc, feed"));
    assert_null(hf_status_refuse_move(&input, slot(DB1), DB3));
    json_object_set_new(second, "failover_slots", json_string("feed"));
    assert_string_equal(str(json_object_get(member("db2"), "copy"), "missing_slots"), "feed");
    assert_string_equal(str(PROMOTE(slot(DB2), .dry_run = true), "code"), "slot-not-synchronized");
    assert_null(PROMOTE(slot(DB2), .force = true));
}

static void no_recovery_time_is_shown_without_a_target(void **unused)
{
    (void)unused;
    use_quorum_commit();
    json_auto_t *report = json_pack("{s:{s:i}}", "recovery", "orders@db1", 1400);
    notes[DB1] = report;
    input.notes = notes;
    assert_int_equal(hf_json_int(orders(), "recovery_ms"), 1400);
    lose(DB3);
    assert_true(json_is_null(json_object_get(orders(), "recovery_ms")));
    notes[DB1] = NULL;
}

static void a_full_disk_recommends_a_failover(void **unused)
{
    (void)unused;
    become_healthy();
    json_auto_t *report = json_pack("{s:{s:{s:{s:s, s:s}}}}", HF_HEALTH_NOTE, "disk", "orders@db1",
                                    "code", "commits-blocked", "text", "a disk is full");
    json_auto_t *warnings = json_array();
    notes[DB1] = report;
    input.notes = notes;
    hf_warn_health(&input, warnings);
    notes[DB1] = NULL;
    assert_string_equal(str(json_array_get(warnings, 0), "command"),
                        "holdfast promote orders --failover");
}

static void a_stall_is_not_blamed_on_the_replicas(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    use_quorum_commit();
    report_figure(figures, DB1, "said", HF_SAID_IN_FORCE | HF_SAID_SILENT(2) | HF_SAID_SILENT(3));
    json_object_set_new(json_object_get(figures, "orders@db1"), "role",
                        json_integer(HF_COPY_PRIMARY));
    report_figure(figures, DB2, "said", HF_SAID_PRIMARY_STALLED);
    report_figure(figures, DB3, "said", HF_SAID_PRIMARY_ANSWERS);
    assert_true(warns("commits-wait") && !warns("commits-blocked"));
    report_figure(figures, DB3, "said", 0); /* hung itself */
    assert_true(warns("commits-blocked"));
    report_figure(figures, DB3, "said", HF_SAID_PRIMARY_STALLED);
    assert_false(warns("commits-wait"));
    state->spec.instances[slot(DB1)].health.level = HF_STALL_LEVEL;
    assert_string_equal(advice("commits-blocked", "command"), "");
    state->spec.instances[slot(DB1)].health.level = 1;
    assert_string_equal(advice("commits-blocked", "command"), "holdfast promote orders --failover");
    /* Without a second voter no failover is possible, and the advice must not undo itself. */
    struct hf_instance_state *stopped = &state->instances[hf_copy_member_on(state, ORDERS, DB2)];
    stopped->wanted = false;
    stopped->owner = HF_NODE_NONE;
    stopped->phase = HF_OFFLINE;
    stopped->since_ms = input.wall_ms;
    stopped->copy.stand = HF_STAND_RELEASED;
    assert_string_equal(advice("commits-wait", "command"),
                        "holdfast offline orders@db3 --yes --no-wait");
    report_figure(figures, DB1, "said", HF_SAID_SILENT(3) | HF_SAID_UNREACHED);
    json_object_set_new(json_object_get(figures, "orders@db1"), "role",
                        json_integer(HF_COPY_PRIMARY));
    assert_true(warns("commits-wait"));
    assert_string_equal(advice("commits-wait", "command"), "");
    json_t *primary = json_object_get(figures, "orders@db1");
    json_int_t said = hf_json_int(primary, "said");
    json_object_set_new(primary, "said", json_integer(said | (json_int_t)HF_SAID_REACHES_NONE));
    assert_string_equal(advice("commits-wait", "command"),
                        "holdfast offline orders@db3 --yes --no-wait");
    json_object_set_new(primary, "said", json_integer(said));
    state->instances[slot(DB3)].copy.stand = HF_STAND_OUT;
    assert_false(warns("commits-blocked"));
    report_figure(figures, DB3, "said", HF_SAID_PRIMARY_STALLED | HF_SAID_PRIMARY_ANSWERS);
    assert_true(warns("commits-blocked"));
}

static void a_replica_that_cannot_take_over_still_reports_a_blocked_port(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    use_quorum_commit();
    report_figure(figures, DB2, "said", 0);
    assert_false(warns("commits-blocked"));
    json_object_set_new(json_object_get(figures, "orders@db2"), "unanswered_ms", json_integer(1));
    assert_true(warns("commits-blocked"));
    assert_string_equal(advice("commits-blocked", "command"), "");
    report_figure(figures, DB3, "said", HF_SAID_PRIMARY_ANSWERS);
    assert_false(warns("commits-blocked"));
    report_figure(figures, DB3, "said", 0);
    state->instances[slot(DB2)].copy.stand = HF_STAND_OUT;
    assert_false(warns("commits-blocked"));
}

static bool primary_is_not_responding(void)
{
    json_auto_t *warnings = json_array();
    hf_warn_health(&input, warnings);
    return hf_warnings_have(warnings, HF_WARNING_NOT_RESPONDING, "orders@db1");
}

static void a_hung_primary_is_reported_before_the_next_probe(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    report_figure(figures, DB1, "role", HF_COPY_PRIMARY);
    assert_false(primary_is_not_responding());
    json_t *own = json_object_get(figures, "orders@db1");
    json_object_set_new(own, "unanswered_ms", json_integer((json_int_t)input.wall_ms));
    assert_false(primary_is_not_responding());
    json_object_set_new(own, "unanswered_ms", json_integer((json_int_t)input.wall_ms - 3000));
    assert_true(primary_is_not_responding());
    report_figure(figures, DB2, "said", HF_SAID_PRIMARY_ANSWERS);
    assert_false(primary_is_not_responding());
}

static void a_failsafe_primary_waits_without_a_streaming_replica(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    use_quorum_commit();
    state->nodes[DB1].up = false;
    report_figure(figures, DB2, "position", 1);
    report_figure(figures, DB3, "position", 1);
    assert_true(warns("failsafe") && warns("commits-wait"));
    json_object_set_new(json_object_get(figures, "orders@db3"), "streams", json_true());
    assert_false(warns("commits-wait"));
}

static void a_replica_without_statistics_may_confirm_a_failsafe_primary(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    use_quorum_commit();
    state->nodes[DB1].up = false;
    report_figure(figures, DB2, "position", 1);
    assert_true(warns("failsafe"));
    assert_false(warns("commits-wait"));
    assert_int_equal(hf_status_assess(&input, slot(DB1)).commits, HF_COMMITS_UNKNOWN);
    enter(DB3, HF_RECOVERING);
    assert_true(warns("commits-wait"));
}

static void no_offline_is_advised_if_a_retained_member_would_be_awaited(void **unused)
{
    (void)unused;
    become_healthy();
    decide(DB2, HF_COPY_KEEP, HF_REASON_COPY_FORKED, 0);
    decide(DB2, HF_COPY_STAND, HF_REASON_NONE, HF_STAND_OUT);
    json_auto_t *figures = json_object();
    report_figure(figures, DB1, "said", HF_SAID_IN_FORCE | HF_SAID_SILENT(3));
    json_object_set_new(json_object_get(figures, "orders@db1"), "role",
                        json_integer(HF_COPY_PRIMARY));
    assert_non_null(strstr(advice("commits-wait", "hint"), "lower replicas.required from 1 to 0"));
    lose(DB3);
    assert_non_null(strstr(advice("commits-wait", "text"), "orders@db3"));
    assert_non_null(strstr(advice("commits-wait", "hint"), "lower replicas.required from 1 to 0"));
    assert_string_equal(advice("commits-wait", "command"), "");
}

static void a_replica_that_lost_confirmed_log_needs_an_accepted_loss(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    assert_null(PROMOTE(slot(DB2), .dry_run = false));
    report_figure(figures, DB2, "said", HF_SAID_NO_REPLAY);
    assert_non_null(PROMOTE(slot(DB2), .dry_run = false));
    assert_non_null(strstr(str(PROMOTE(slot(DB2), .dry_run = true), "text"), "cannot apply"));
    assert_null(PROMOTE(slot(DB2), .lose = UNKNOWN_LOSS));
}

static void a_pending_restart_delays_backup_warnings(void **unused)
{
    (void)unused;
    become_healthy();
    json_auto_t *report =
        json_pack("{s:{s:{s:[s]}}}", "settings", "orders@db1", "pending", "archive_mode");
    json_auto_t *jobs =
        json_pack("{s:{s:s}, s:{s:s}}", "look orders", "fault", "x", "schedule ", "fault", "x");
    state->spec.instances[ORDERS].ship = HF_SHIP_COMMANDS;
    state->spec.cluster.shipping.mark_ms = 60000;
    world_remember(state,
                   &(struct hf_history_record){.type = HF_CHANGE_CONFIG, .wall_ms = input.wall_ms});
    notes[DB1] = report;
    input.notes = notes;
    input.shipping = jobs;
    assert_false(warns("shipping-fails") || warns("mark-failed"));
    input.wall_ms += 1800000;
    assert_true(warns("shipping-fails") && warns("mark-failed"));
    notes[DB1] = NULL;
}

static void a_new_primary_is_not_behind_with_its_old_logs(void **unused)
{
    (void)unused;
    become_healthy();
    json_auto_t *jobs = json_pack("{s:{s:i}}", "look orders", "lag_ms", 540000);
    state->spec.instances[ORDERS].ship = HF_SHIP_COMMANDS;
    input.shipping = jobs;
    assert_true(warns("shipping-behind"));
    fail_over(DB1, DB2, HF_REASON_NODE_LOST);
    assert_false(warns("shipping-behind"));
    input.wall_ms += 300000;
    assert_true(warns("shipping-behind"));
}

static void a_forced_promotion_is_a_failover(void **unused)
{
    (void)unused;
    become_healthy();
    world_remember(state,
                   &(struct hf_history_record){.type = HF_CHANGE_CLEARED,
                                               .instance = slot(DB1),
                                               .wall_ms = input.wall_ms,
                                               .reason = hf_reason_node(HF_REASON_NODE_LOST, DB1)});
    lose(DB1);
    assert_string_equal(str(member("db2"), "state"), "waiting");
    input.wall_ms += 18000;
    decide(DB1, HF_COPY_GIVE_WAY, HF_REASON_REQUESTED_PROMOTION, slot(DB2));
    promote_member(DB2, HF_REASON_PROMOTED_UNSAFE, 0);
    decide(DB3, HF_COPY_STAND, HF_REASON_COPY_SAFE, HF_STAND_SAFE);
    assert_string_equal(str(last(), "text"), "orders failed over db1 -> db2");
    assert_int_equal(hf_json_int(last(), "outage_ms"), DETECT_MS + 18300);
    assert_true(why_says("\"planned\": false") && why_says("the primary stopped serving: db1"));
}

static void the_outage_lasts_until_the_required_replica_has_caught_up(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    use_quorum_commit();
    state->format = HF_FORMAT_FIFTH;
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    promote_member(DB2, HF_REASON_PROMOTED, 0);
    input.wall_ms += 12000;
    report_figure(figures, DB2, "said", HF_SAID_IN_FORCE | HF_SAID_LAGS(3));
    json_object_set_new(json_object_get(figures, "orders@db2"), "role",
                        json_integer(HF_COPY_PRIMARY));
    assert_string_equal(str(member("db3"), "state"), "streaming");
    assert_non_null(strstr(advice("commits-wait", "text"), "catching up"));
    assert_string_equal(advice("commits-wait", "command"), "");
    assert_non_null(strstr(advice("commits-wait", "hint"), "Wait: orders@db3 is catching up"));
    assert_int_equal(hf_json_int(last(), "outage_ms"), 0);
    json_auto_t *why = hf_why_json(&input, ORDERS);
    assert_int_equal(hf_json_int(why, "outage_ms"), 0);
    decide(DB3, HF_COPY_STAND, HF_REASON_COPY_SAFE, HF_STAND_SAFE);
    assert_int_equal(hf_json_int(last(), "outage_ms"), DETECT_MS + 12300);
    int64_t recorded_ms = hf_json_int(last(), "outage_ms");
    state->spec.instances[ORDERS].copies.required = 0;
    state->spec.cluster.token_ms += 1000;
    assert_int_equal(hf_json_int(last(), "outage_ms"), recorded_ms);
}

static void the_outage_includes_a_slow_first_confirmation(void **unused)
{
    (void)unused;
    use_quorum_commit();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    promote_member(DB2, HF_REASON_PROMOTED, 1U << slot(DB3));
    input.wall_ms += 7000;
    decide(DB3, HF_COPY_FOLLOWED, HF_REASON_COPY_SAFE, 0);
    assert_int_equal(hf_json_int(last(), "outage_ms"), DETECT_MS + 7300);
}

static void the_outage_includes_a_failed_promotion(void **unused)
{
    static const struct hf_history_record attempts[] = {
        {.type = HF_CHANGE_PHASE, .phase = HF_FAILED},
        {.type = HF_CHANGE_WANTED, .reason.code = HF_REASON_RETRY},
        {.type = HF_CHANGE_ASSIGN, .reason.code = HF_REASON_RETRY}};
    (void)unused;
    use_quorum_commit();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    decide(DB2, HF_COPY_PROMOTE, HF_REASON_PROMOTED, UINT8_MAX);
    for (unsigned n = 0; n < 3; n++) {
        struct hf_history_record record = attempts[n];
        record.instance = slot(DB2);
        record.wall_ms = input.wall_ms += 2000;
        world_remember(state, &record);
    }
    enter(DB2, HF_ONLINE);
    assert_int_equal(hf_last_outage(state, slot(DB2)).ms, DETECT_MS + 6000);
}

static void the_outage_includes_the_repair_of_a_diverged_replica(void **unused)
{
    (void)unused;
    use_quorum_commit();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    lose(DB1);
    promote_member(DB2, HF_REASON_PROMOTED, 1U << slot(DB3));
    decide(DB3, HF_COPY_COMPARE, HF_REASON_COPY_FORKED, 0);
    input.wall_ms += 20000;
    enter(DB3, HF_ONLINE);
    decide(DB3, HF_COPY_STAND, HF_REASON_COPY_SAFE, HF_STAND_SAFE);
    assert_int_equal(hf_json_int(last(), "outage_ms"), DETECT_MS + 20300);
}

static void quarantine_does_not_hide_a_missing_replica(void **unused)
{
    (void)unused;
    state->spec.instances[ORDERS].copies.preferred = 2;
    become_healthy();
    state->instances[slot(DB3)].copy.stand = HF_STAND_OUT;
    state->nodes[DB3].quarantined = true;
    assert_true(warns("copies-few"));
    assert_non_null(strstr(advice("node-quarantined", "text"), "can still promote"));
}

static const char *command_during_start(const char *progress)
{
    json_auto_t *report = json_pack("{s:{s:{s:b, s:s}}}", "conditions", "orders@db3", "starts",
                                    true, "text", progress);
    (void)hf_finding_attach(json_object_get(json_object_get(report, "conditions"), "orders@db3"),
                            "text", strstr(progress, "waiting") ? HF_FINDING_START_BLOCKED : 0);
    notes[DB3] = report;
    input.notes = notes;
    const char *command = advice("commits-wait", "command");
    notes[DB3] = NULL;
    return command;
}

static void only_a_copy_that_advances_is_awaited(void **unused)
{
    struct hf_instance_state *copied = &state->instances[slot(DB3)];
    (void)unused;
    become_healthy();
    lose(DB2);
    state->instances[slot(DB2)].copy.stand = HF_STAND_OUT;
    input.wall_ms += 1000;
    enter(DB3, HF_RECOVERING);
    copied->copy.made = false;
    input.wall_ms += 60000;
    assert_string_equal(command_during_start("21 of 22 MiB"), "");
    assert_non_null(strstr(command_during_start("waiting for the primary"), "offline orders@db3"));
    copied->reason.code = HF_REASON_RETRY;
    assert_string_equal(command_during_start("21 of 22 MiB"), "");
    state->nodes[DB2].up = true;
    state->instances[slot(DB2)].wanted = false;
    assert_string_equal(command_during_start("21 of 22 MiB"), "holdfast online orders@db2");
    for (uint16_t i = 0; i < state->instance_end; i++)
        state->instances[i].maintenance = HF_MAINTENANCE_ON;
    assert_string_equal(command_during_start("21 of 22 MiB"), "holdfast maintenance off orders");
}

static void a_deposed_primary_that_does_not_stop_is_not_awaited(void **unused)
{
    struct hf_instance_state *deposed = &state->instances[slot(DB1)];
    (void)unused;
    use_quorum_commit();
    decide(DB1, HF_COPY_VACATE, HF_REASON_PRIMARY_STALLED, 0);
    lose(DB2);
    enter(DB1, HF_STOPPING);
    promote_member(DB3, HF_REASON_PROMOTED, 0);
    deposed->copy.made = false; /* it is to be rewound */
    assert_non_null(strstr(advice("commits-wait", "hint"), "Wait: orders@db1"));
    input.wall_ms += 4000;
    assert_non_null(strstr(advice("commits-wait", "command"), "holdfast offline orders@db"));
}

static void watch_for(unsigned seconds, struct hf_book *book, const json_t *warnings)
{
    static struct hf_sight sight;
    static struct hf_watch watch;
    for (; seconds; seconds--) {
        input.wall_ms += 1000;
        hf_sight_begin(&sight, state, book, input.wall_ms);
        hf_sight_add(&sight, state, warnings, HF_NODE_NONE);
        struct hf_desk desk = {state, "demo", "db3", input.wall_ms, sight.items};
        struct hf_pen pen = {DB3, 1, 0, hf_letter_head, hf_letter_body, &desk};
        if (hf_rule_watch(&watch, book, &sight.scene, (struct hf_mood){.shaken = true},
                          input.wall_ms))
            assert_true(hf_rule_write(&watch, book, &sight.scene, &pen));
        hf_sight_end(&sight);
    }
}

static const json_t *newest(const struct hf_book *book, const char *key)
{
    return json_object_get(book->letters[book->letter_count - 1].body, key);
}

static void an_open_incident_hides_no_promotion(void **unused)
{
    json_auto_t *warnings = json_pack("[{s:s, s:s, s:s}]", "code", "commits-wait", "text",
                                      "blocked", "instance", "orders");
    struct hf_book *book = hf_book_new();
    (void)unused;
    become_healthy();
    watch_for(8, book, warnings);
    for (unsigned round = 0; round < 4; round++) {
        fail_over(DB1, DB2, HF_REASON_PRIMARY_STALLED);
        fail_over(DB2, DB1, HF_REASON_ENGINE_EXITED);
        watch_for(8, book, warnings);
        assert_int_equal(book->letter_count, 2 + round);
        assert_int_equal(json_array_size(newest(book, "promotions")), 2);
        assert_string_equal(str(json_array_get(newest(book, "promotions"), 0), "reason"),
                            "primary-stalled");
        assert_string_equal(str(json_array_get(newest(book, "promotions"), 1), "to"), "db1");
    }
    watch_for(12, book, NULL);
    assert_string_equal(json_string_value(newest(book, "title")), "orders: commits complete again");
    assert_true(
        hf_json_contains(newest(book, "done"),
                         "orders failed over db1 -> db2 and was available again after 0.30 s"));
    hf_book_free(book);
}

static void the_end_of_a_failover_names_a_later_outage(void **unused)
{
    json_auto_t *warnings = json_pack("[{s:s, s:s, s:s}]", "code", "commits-wait", "text",
                                      "commits are blocked", "instance", "orders");
    struct hf_book *book = hf_book_new();
    unsigned ends = 0;
    (void)unused;
    become_healthy();
    watch_for(2, book, NULL);
    fail_over(DB1, DB2, HF_REASON_ENGINE_EXITED);
    json_auto_t *first = json_pack("[{s:s, s:s, s:s}]", "code", "stranded", "text", "stranded",
                                   "instance", "orders");
    watch_for(8, book, first);
    watch_for(40, book, warnings);
    for (unsigned n = 0; n < book->letter_count; n++) {
        const char *title = hf_json_text(book->letters[n].body, "title");
        assert_null(strstr(title, "is available again"));
        ends += strstr(title, "another remains: commits are blocked") != NULL;
    }
    assert_int_equal(ends, 1);
    hf_book_free(book);
}

static void a_replica_without_data_is_being_built(void **unused)
{
    (void)unused;
    become_healthy();
    enter(DB3, HF_RECOVERING);
    json_auto_t *report = json_pack("{s:{s:{s:b, s:s}}}", "conditions", "orders@db3", "starts", 1,
                                    "text", "connecting");
    notes[DB3] = report;
    input.notes = notes;
    assert_non_null(strstr(advice("engine-starts", "text"), "orders@db3 is starting on db3"));
    state->instances[slot(DB3)].copy.made = false;
    assert_non_null(strstr(advice("engine-starts", "text"), "orders@db3 is being built on db3"));
    notes[DB3] = NULL;
}

static void a_new_instance_inherits_no_outage(void **unused)
{
    (void)unused;
    enter(DB1, HF_ONLINE); /* a removed instance that had the same slot */
    enter(DB1, HF_STRANDED);
    input.wall_ms += 600000;
    decide(DB1, HF_COPY_ADOPT, HF_REASON_ADOPTED, 0);
    enter(DB1, HF_ONLINE);
    struct hf_outage outage = hf_last_outage(state, slot(DB1));
    assert_false(outage.failed);
    assert_int_equal(outage.ms, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_incomplete_member_is_not_promoted),
        TEST(only_a_copy_that_advances_is_awaited),
        TEST(quarantine_does_not_hide_a_missing_replica),
        TEST(a_member_with_a_full_disk_is_not_promoted),
        TEST(a_drain_avoids_paused_replay),
        TEST(a_switchover_needs_the_failover_slots),
        TEST(no_recovery_time_is_shown_without_a_target),
        TEST(a_full_disk_recommends_a_failover),
        TEST(a_stall_is_not_blamed_on_the_replicas),
        TEST(a_replica_that_cannot_take_over_still_reports_a_blocked_port),
        TEST(a_hung_primary_is_reported_before_the_next_probe),
        TEST(a_failsafe_primary_waits_without_a_streaming_replica),
        TEST(a_replica_without_statistics_may_confirm_a_failsafe_primary),
        TEST(no_offline_is_advised_if_a_retained_member_would_be_awaited),
        TEST(a_replica_that_lost_confirmed_log_needs_an_accepted_loss),
        TEST(a_pending_restart_delays_backup_warnings),
        TEST(a_new_primary_is_not_behind_with_its_old_logs),
        TEST(a_forced_promotion_is_a_failover),
        TEST(the_outage_lasts_until_the_required_replica_has_caught_up),
        TEST(the_outage_includes_a_slow_first_confirmation),
        TEST(the_outage_includes_a_failed_promotion),
        TEST(a_deposed_primary_that_does_not_stop_is_not_awaited),
        TEST(the_outage_includes_the_repair_of_a_diverged_replica),
        TEST(an_open_incident_hides_no_promotion),
        TEST(the_end_of_a_failover_names_a_later_outage),
        TEST(a_replica_without_data_is_being_built),
        TEST(a_new_instance_inherits_no_outage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
