/* How status, why, history and waiting commands present a replicated instance. */
#include "test_members_world.h"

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
    assert_int_equal(hf_last_outage(state, slot(DB2)).ms, DETECT_MS + 5700);
}

/* The coordinator has booted meanwhile, so it has not seen the primary's node leave. */
static void an_outage_without_quorum_is_not_understated(void **unused)
{
    (void)unused;
    become_healthy();
    input.wall_ms += 12000;
    world_remember(
        state, &(struct hf_history_record){.type = HF_CHANGE_CLEARED,
                                           .instance = slot(DB3),
                                           .wall_ms = input.wall_ms,
                                           .reason = hf_reason_node(HF_REASON_QUORUM_LOST, DB3)});
    decide(DB1, HF_COPY_VACATE, HF_REASON_DAEMON_LOST, 0);
    lose(DB1);
    input.wall_ms += 10000;
    decide(DB2, HF_COPY_PROMOTE, HF_REASON_PROMOTED_UNPROVED, 0);
    enter(DB2, HF_ONLINE);
    assert_true(hf_last_outage(state, slot(DB2)).undated);
    assert_int_equal(hf_last_outage(state, slot(DB2)).ms, 0);
}

static void expect_primary_route(const char *node)
{
    json_auto_t *routes = hf_status_routes_json(&input);
    const json_t *route = json_object_get(json_object_get(routes, "instances"), "orders");
    assert_int_equal(hf_json_int(route, "port"), 5432);
    assert_int_equal(json_object_size(json_object_get(routes, "nodes")), 3);
    assert_true(json_is_null(json_object_get(route, "address")));
    assert_string_equal(hf_json_text(route, "primary"), node);
    assert_false(hf_json_contains(json_object_get(route, "replicas"), "db1"));
    assert_true(node[0] || hf_json_contains(json_object_get(route, "replicas"), "db3"));
}

static void the_route_leads_only_to_a_writable_server(void **unused)
{
    (void)unused;
    become_healthy();
    expect_primary_route("db1");
    enter(DB1, HF_STOPPING);
    expect_primary_route("db1");
    lose(DB1);
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    expect_primary_route("");
    decide(DB2, HF_COPY_PROMOTE, HF_REASON_PROMOTED, 0);
    expect_primary_route("");
    enter(DB2, HF_ONLINE);
    expect_primary_route("db2");
    input.view.condition = HF_CORE_NO_QUORUM;
    assert_true(json_is_null(hf_status_routes_json(&input)));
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

/* ---- Commands that restore service ---- */

static void an_election_names_the_missing_votes(void **unused)
{
    (void)unused;
    use_quorum_commit();
    lose(DB1);
    enter(DB2, HF_STRANDED);
    state->instances[slot(DB2)].excluded = 1U << DB2;
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    assert_string_equal(advice("no-primary", "text"),
                        "orders has no primary. An election needs the former primary on db1 "
                        "(down), or 2 of these replicas: db2 (failed), db3 (waiting)");
    assert_string_equal(advice("no-primary", "command"),
                        "holdfast promote orders@db3 --lose '" UNKNOWN_LOSS "'");
    assert_non_null(strstr(str(PROMOTE(ORDERS, .failover = true), "hint"), "orders@db3 --lose"));
    assert_non_null(strstr(str(PROMOTE(slot(DB3), .dry_run = true), "text"), "with quorum commit"));
    assert_non_null(strstr(str(PROMOTE(slot(DB3), .dry_run = true), "text"), "commits will wait"));
    assert_string_equal(str(PROMOTE(slot(DB3), .lose = ""), "code"), "not-accepted");
    assert_null(PROMOTE(slot(DB3), .lose = UNKNOWN_LOSS));
    assert_string_equal(str(PROMOTE(slot(DB1), .lose = ""), "code"), "node-down");
    input.view.unrecorded = true;
    assert_string_equal(advice("no-primary", "command"), "");
    assert_non_null(strstr(advice("no-primary", "hint"), "/var/lib/holdfast"));
    input.view.unrecorded = false;
    state->nodes[DB2].drained = true;
    assert_string_equal(advice("no-primary", "command"), "holdfast resume db2");
    state->nodes[DB2].drained = state->instances[slot(DB2)].wanted = false;
    assert_string_equal(advice("no-primary", "command"), "holdfast online orders@db2");
    state->nodes[DB2].up = false;
    assert_non_null(strstr(advice("no-primary", "command"), "orders@db3 --force --lose"));
    state->instances[ORDERS].maintenance = HF_MAINTENANCE_ON;
    assert_string_equal(advice("no-primary", "command"), "holdfast maintenance off orders --force");
}

static void an_election_names_why_a_vote_is_missing(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    use_quorum_commit();
    lose(DB1);
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    input.wall_ms += 5000;
    report_figure(figures, DB2, "said", 0);
    json_object_set_new(json_object_get(figures, "orders@db2"), "text",
                        json_string("No space left"));
    assert_non_null(
        strstr(advice("no-primary", "text"), "db2 (waiting: No space left), db3 (waiting)"));
}

static void any_member_with_data_can_be_promoted(void **unused)
{
    (void)unused;
    become_healthy();
    decide(DB2, HF_COPY_REWIND, HF_REASON_COPY_REWIND, 0);
    lose(DB1);
    state->instances[slot(DB3)].stamp.refused = true;
    assert_non_null(strstr(str(PROMOTE(slot(DB3), .dry_run = true), "text"), "data is older"));
    assert_null(PROMOTE(slot(DB3), .lose = UNKNOWN_LOSS));
    assert_non_null(strstr(str(PROMOTE(slot(DB2), .dry_run = true), "text"), "pending rewind"));
    assert_null(PROMOTE(slot(DB2), .lose = UNKNOWN_LOSS));
    decide(DB2, HF_COPY_KEEP, HF_REASON_COPY_FORKED, 0);
    assert_non_null(strstr(advice("no-promotion", "command"), "orders@db2 --lose"));
    assert_null(PROMOTE(slot(DB2), .lose = UNKNOWN_LOSS));
    hf_copy_forced(state, slot(DB1));
    assert_null(PROMOTE(slot(DB1), .lose = UNKNOWN_LOSS));
    assert_int_equal(event.verb, HF_VERB_ONLINE);
}

static void the_loss_starts_when_the_replica_last_had_everything(void **unused)
{
    (void)unused;
    use_quorum_commit();
    struct hf_copy_state *copy = &state->instances[slot(DB3)].copy;
    json_auto_t *figures =
        json_pack("{s:{s:i, s:I, s:I}}", "orders@db3", "role", HF_COPY_FOLLOWS, "edition",
                  (json_int_t)copy->edition, "heard_ms", (json_int_t)WORLD_NOW_MS);
    input.figures = figures;
    hf_history_clear(copy);
    decide(DB3, HF_COPY_STAND, HF_REASON_COPY_SILENT, HF_STAND_RELEASED);
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    assert_string_equal(str(PROMOTE(slot(DB3), .dry_run = true), "lose"),
                        "all after 2023-11-14 22:13:20 UTC");
    assert_null(PROMOTE(slot(DB3), .lose = UNKNOWN_LOSS));
    assert_null(PROMOTE(slot(DB3), .lose = "all after 2023-11-14 22:13:19 UTC"));
    assert_non_null(PROMOTE(slot(DB3), .lose = "all after 2023-11-14 22:13:21 UTC"));
    assert_non_null(PROMOTE(slot(DB3), .lose = "up to 9999 s, transactions not known"));
}

static void a_forced_failover_needs_enough_voters(void **unused)
{
    (void)unused;
    use_quorum_commit();
    assert_null(PROMOTE(ORDERS, .failover = true));
    assert_int_equal(event.verb, HF_VERB_FAILOVER);
    assert_int_equal(event.instance, ORDERS);
    assert_string_equal(str(PROMOTE(slot(DB1), .failover = true), "text"),
                        "orders@db1 is already the primary.");
    lose(DB3);
    assert_string_equal(str(PROMOTE(slot(DB2), .failover = true), "code"), "no-replica-ready");
    state->format = HF_FORMAT_THIRD;
    assert_string_equal(str(PROMOTE(slot(DB2), .failover = true), "code"), "upgrade-unfinished");
}

static void a_forced_failover_reports_another_winner(void **unused)
{
    struct hf_control_follow follow;
    (void)unused;
    use_quorum_commit();
    assert_non_null(strstr(str(PROMOTE(slot(DB2), .failover = true, .dry_run = true), "text"),
                           "unless another replica has newer data"));
    hf_control_follow_begin(&follow, HF_CONTROL_PROMOTE, slot(DB2), HF_NODE_NONE, state);
    follow.failover = true;
    decide(DB1, HF_COPY_VACATE, HF_REASON_REQUESTED_FAILOVER, 0);
    assert_null(hf_control_follow_end(&follow, &input));
    decide(DB3, HF_COPY_PROMOTE, HF_REASON_PROMOTED, 0);
    enter(DB3, HF_ONLINE);
    input.wall_ms += 60000;
    json_auto_t *answer = hf_control_follow_end(&follow, &input);
    assert_non_null(strstr(str(json_object_get(answer, "data"), "text"),
                           "orders failed over db1 -> db3; orders@db2 was not promoted"));
}

static void an_unproved_promotion_raises_an_alert(void **unused)
{
    static struct hf_sight sight;
    static struct hf_book book;
    (void)unused;
    become_healthy();
    book.mark = state->history_count;
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    input.wall_ms += 10000;
    decide(DB2, HF_COPY_PROMOTE, HF_REASON_PROMOTED_UNPROVED, 0);
    enter(DB2, HF_ONLINE);
    assert_int_equal(hf_last_outage(state, slot(DB2)).ms, DETECT_MS + 10000);
    assert_false(why_says("and has every acknowledged commit"));
    assert_true(why_says("too few members were compared to prove"));
    hf_sight_begin(&sight, state, &book, input.wall_ms);
    assert_non_null(strstr(str(json_array_get(sight.items, 0), "text"), "too few members"));
    hf_sight_end(&sight);
}

static void blocked_commits_have_a_way_out(void **unused)
{
    (void)unused;
    use_quorum_commit();
    json_auto_t *figures = json_pack(
        "{s:{s:i, s:I, s:I, s:I}}", "orders@db1", "role", HF_COPY_PRIMARY, "edition",
        (json_int_t)state->instances[slot(DB1)].copy.edition, "at_ms", (json_int_t)input.wall_ms,
        "said", (json_int_t)(HF_SAID_SILENT(2) | HF_SAID_SILENT(3)));
    input.figures = figures;
    assert_null(strstr(advice("commits-wait", "hint"), "promote orders@db2 --failover"));
    state->instances[slot(DB2)].copy.role = HF_COPY_KEPT;
    assert_non_null(strstr(advice("commits-wait", "hint"), "lower replicas.required"));
    state->instances[slot(DB3)].wanted = false;
    state->instances[slot(DB3)].owner = HF_NODE_NONE;
    assert_non_null(strstr(advice("commits-wait", "hint"), "holdfast online orders@db3"));
}

static void a_reelected_primary_does_not_replace_itself(void **unused)
{
    (void)unused;
    become_healthy();
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    decide(DB1, HF_COPY_PROMOTE, HF_REASON_PROMOTED, 0);
    assert_true(why_says("became the primary again"));
    assert_false(why_says("replaced"));
    json_auto_t *history = hf_history_json(state, slot(DB1), 1);
    const json_t *record = json_array_get(json_object_get(history, "records"), 0);
    assert_non_null(strstr(str(json_object_get(record, "reason"), "text"), "primary again"));
}

static void strand(uint8_t node)
{
    enter(node, HF_STRANDED);
    state->instances[slot(node)].reason = hf_reason_make(HF_REASON_NO_OWNER_LEFT);
    state->instances[slot(node)].excluded = 1U << node;
}

static void a_rebuild_is_advised_only_for_replicas(void **unused)
{
    (void)unused;
    become_healthy();
    strand(DB2);
    /* The primary has not reported, and commits may still wait for the replica. */
    assert_null(strstr(advice("copy-down", "hint"), "holdfast rebuild"));
    state->instances[slot(DB2)].copy.stand = HF_STAND_OUT;
    assert_non_null(strstr(advice("copy-down", "hint"), "holdfast rebuild orders@db2"));
    strand(DB1);
    assert_null(strstr(advice("stranded", "hint"), "holdfast rebuild"));
    lose(DB1);
    assert_non_null(strstr(advice("stranded", "hint"), "power and network of db1"));
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    assert_null(strstr(advice("copy-down", "hint"), "holdfast rebuild"));
}

static void the_most_complete_member_is_recommended(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    state->spec.instances[slot(DB3)].copies.never_promoted = true;
    state->instances[slot(DB2)].copy.stand = HF_STAND_OUT;
    state->instances[slot(DB3)].copy.stand = HF_STAND_NAMED;
    lose(DB1);
    assert_non_null(strstr(advice("no-promotion", "command"), "promote orders@db3"));
    state->instances[slot(DB3)].copy.stand = HF_STAND_OUT;
    for (unsigned k = 0; k < 2; k++) {
        report_figure(figures, DB2, k ? "position" : "heard_ms", 100);
        report_figure(figures, DB3, k ? "position" : "heard_ms", 200);
        assert_non_null(strstr(advice("no-promotion", "command"), "promote orders@db3"));
    }
    const char *text = str(PROMOTE(slot(DB2), .dry_run = true), "text");
    assert_non_null(strstr(text, "orders@db3 has more complete data"));
    assert_non_null(strstr(text, "commits will block"));
    text = str(PROMOTE(slot(DB3), .dry_run = true), "text");
    assert_null(strstr(text, "more complete"));
    assert_null(strstr(text, "commits will block"));
    report_figure(figures, DB2, "position", 200);
    assert_non_null(strstr(advice("no-promotion", "command"), "promote orders@db2"));
}

static void the_replica_that_received_most_is_recommended(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    state->instances[slot(DB2)].copy.stand = state->instances[slot(DB3)].copy.stand = HF_STAND_OUT;
    lose(DB1);
    report_figure(figures, DB2, "received", 5);
    report_figure(figures, DB3, "received", 6);
    assert_non_null(strstr(advice("no-promotion", "command"), "promote orders@db3"));
}

static void the_former_primary_is_recommended_after_a_failed_promotion(void **unused)
{
    (void)unused;
    become_healthy();
    state->instances[slot(DB2)].copy.stand = state->instances[slot(DB3)].copy.stand = HF_STAND_OUT;
    lose(DB1);
    decide(DB1, HF_COPY_GIVE_WAY, HF_REASON_REQUESTED_PROMOTION, slot(DB2));
    decide(DB2, HF_COPY_PROMOTE, HF_REASON_PROMOTED_UNSAFE, 0);
    strand(DB2);
    state->nodes[DB1].up = true;
    assert_non_null(strstr(advice("no-promotion", "command"), "promote orders@db1"));
    state->instances[slot(DB3)].copy.history.term = 0; /* it has followed the new primary */
    assert_non_null(strstr(advice("no-promotion", "command"), "promote orders@db3"));
}

static void force_overrides_only_a_row_conflict(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    input.wall_ms += 10000;
    report_figure(figures, DB2, "received", 5);
    json_t *replica = json_object_get(figures, "orders@db2");
    (void)json_object_set_new(replica, "apply_fails", json_true());
    assert_non_null(strstr(str(PROMOTE(slot(DB2), .dry_run = true), "text"), "cannot apply"));
    assert_null(json_object_get(PROMOTE(slot(DB2), .dry_run = true, .force = true), "code"));
    (void)json_object_set_new(replica, "apply_stuck", json_true());
    assert_non_null(json_object_get(PROMOTE(slot(DB2), .dry_run = true, .force = true), "code"));
}

static void a_manual_promotion_is_not_a_network_fault(void **unused)
{
    json_auto_t *figures = json_object();
    (void)unused;
    become_healthy();
    report_figure(figures, DB2, "said", HF_SAID_FORKED);
    assert_non_null(strstr(advice("copy-cut-off", "hint"), "commits that the primary lacks"));
}

static void an_instance_does_not_wait_for_itself(void **unused)
{
    char text[HF_ERROR_TEXT_MAX];
    struct hf_reason cause = {.code = HF_REASON_WAITS_FOR, .instance = ORDERS};
    (void)unused;
    hf_cause_text(&cause, &state->spec, text, sizeof(text));
    assert_string_equal(text, "a primary was selected for orders");
}

static void a_member_with_a_substitute_is_not_needed(void **unused)
{
    (void)unused;
    become_healthy();
    state->instances[slot(DB3)].copy.stand = HF_STAND_OUT;
    assert_false(hf_json_bool(json_object_get(member("db2"), "copy"), "needed"));
    state->spec.instances[slot(DB3)].copies.asynchronous = true;
    assert_true(hf_json_bool(json_object_get(member("db2"), "copy"), "needed"));
}

static void a_sole_member_cannot_meet_the_requirement(void **unused)
{
    (void)unused;
    decide(DB1, HF_COPY_ADOPT, HF_REASON_NONE, 0);
    enter(DB1, HF_ONLINE);
    state->instances[ORDERS].copy.count = 1;
    assert_non_null(strstr(advice("copies-few", "text"), "replicas.required is 1"));
    state->spec.instances[ORDERS].copies.required = 0;
    assert_false(warns("copies-few"));
}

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

static void a_wait_for_capacity_is_named_before_any_loss(void **unused)
{
    (void)unused;
    const char *wait = "to stop and free capacity on db1; it starts automatically";
    const struct hf_control_request request = {0};
    use_quorum_commit();
    enter(DB1, HF_STRANDED);
    assert_false(why_says("free capacity"));
    assert_non_null(strstr(str(promote(ORDERS, request), "hint"), "--lose"));
    struct hf_takeover *takeover = &state->instances[slot(DB1)].takeover;
    takeover->rejection_count = 1;
    takeover->rejections[0] = (struct hf_rejection){DB1, hf_reason_node(HF_REASON_WAITS_ROOM, DB1)};
    assert_true(why_says(wait));
    assert_false(why_says("the member is stopped"));
    assert_false(why_says("--lose"));
    assert_non_null(strstr(str(promote(ORDERS, request), "hint"), wait));
    /* The other instance may never stop, so the advice stays. */
    assert_non_null(strstr(str(promote(ORDERS, request), "hint"), "--lose"));
    assert_non_null(strstr(str(promote(slot(DB2), request), "text"), wait));
    assert_non_null(strstr(str(promote(slot(DB2), request), "hint"), "--lose"));
    state->nodes[DB1].up = false;
    assert_false(why_says(wait));
}

static void assert_restore_is_the_last_resort(void)
{
    const char *hint = str(promote(ORDERS, (struct hf_control_request){0}), "hint");
    assert_non_null(strstr(hint, "Start or repair the last primary, or wait if it is starting"));
    assert_non_null(strstr(hint, "bring back a node that has a replica"));
    assert_non_null(strstr(hint, "Restore a backup only if the data of all members is lost"));
}

/* A primary that is not running, or an absent replica, can have commits that no backup has. */
static void a_restore_is_advised_only_if_all_data_is_lost(void **unused)
{
    (void)unused;
    const enum hf_phase phases[] = {HF_STRANDED, HF_RECOVERING, HF_FAILED};
    become_healthy();
    lose(DB2);
    lose(DB3);
    for (unsigned k = 0; k < sizeof(phases) / sizeof(phases[0]); k++) {
        enter(DB1, phases[k]);
        assert_restore_is_the_last_resort();
    }
    lose(DB1);
    assert_restore_is_the_last_resort();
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
        TEST(an_outage_without_quorum_is_not_understated),
        TEST(the_route_leads_only_to_a_writable_server),
        TEST(offline_waits_for_every_member),
        TEST(a_new_data_directory_needs_the_whole_instance_offline),
        TEST(an_unusable_directory_might_be_a_wrong_path),
        TEST(an_election_names_the_missing_votes),
        TEST(an_election_names_why_a_vote_is_missing),
        TEST(any_member_with_data_can_be_promoted),
        TEST(the_loss_starts_when_the_replica_last_had_everything),
        TEST(a_forced_failover_needs_enough_voters),
        TEST(a_forced_failover_reports_another_winner),
        TEST(an_unproved_promotion_raises_an_alert),
        TEST(blocked_commits_have_a_way_out),
        TEST(a_reelected_primary_does_not_replace_itself),
        TEST(the_most_complete_member_is_recommended),
        TEST(the_replica_that_received_most_is_recommended),
        TEST(force_overrides_only_a_row_conflict),
        TEST(the_former_primary_is_recommended_after_a_failed_promotion),
        TEST(a_manual_promotion_is_not_a_network_fault),
        TEST(an_instance_does_not_wait_for_itself),
        TEST(a_member_with_a_substitute_is_not_needed),
        TEST(a_sole_member_cannot_meet_the_requirement),
        TEST(a_rebuild_is_advised_only_for_replicas),
        TEST(a_wait_for_capacity_is_named_before_any_loss),
        TEST(a_restore_is_advised_only_if_all_data_is_lost),
    };
    return cmocka_run_group_tests_name("members", tests, NULL, NULL);
}
