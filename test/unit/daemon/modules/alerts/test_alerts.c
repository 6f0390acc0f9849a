/* From a state and the warnings of `status` to letters: what they say, and the bounds of a book. */
#include "fake_host.h"
#include "test_alerts_fixture.h"

static void a_thousand_failovers_are_one_short_letter(void **unused)
{
    (void)unused;
    for (uint16_t i = SSO + 1; i < 1000; i++) {
        state->spec.instances[i] = state->spec.instances[MSGBOX];
        state->instances[i] = state->instances[MSGBOX];
        snprintf(state->spec.instances[i].name, HF_NAME_MAX, "i%u", i);
    }
    state->instance_end = 1000;
    lose_db1();
    for (uint16_t i = SSO + 1; i < 1000; i++) /* more than history holds */
        take_over(i, HF_REASON_NODE_LOST);
    pass(8);
    assert_int_equal(book->letter_count, 1);
    assert_true(says(0, "title", "db1 is down") && says(0, "title", "997 instances failed over"));
    assert_true(says(0, "what", "994 more") && says(0, "done", "failed over db1 -> db3"));
    assert_true(json_dumpb(letter(0), NULL, 0, 0) < 3000);
    state->nodes[DB1].up = true;
    pass(12);
    assert_int_equal(book->letter_count, 2);
    assert_string_equal(str(letter(1), "kind"), "over");
    assert_string_equal(str(letter(1), "title"), "db1 is back");
    assert_string_equal(str(letter(1), "trouble"), str(letter(0), "trouble"));
}

static void a_failover_is_told_and_a_move_is_not(void **unused)
{
    (void)unused;
    take_over(MAIN, HF_REASON_REQUESTED_MOVE);
    pass(30);
    assert_int_equal(book->letter_count, 0);
    take_over(MAIN, HF_REASON_DISK_LOST);
    pass(60);
    assert_int_equal(book->letter_count, 1);
    assert_int_equal(book->trouble_count, 0);
    assert_true(says(0, "kind", "past") && says(0, "what", "lost its path to the disk"));
}

static void failovers_in_quick_succession_are_all_named(void **unused)
{
    (void)unused;
    take_over(MAIN, HF_REASON_DISK_LOST);
    world_remember(state, &(struct hf_history_record){.type = HF_CHANGE_ASSIGN,
                                                      .instance = MAIN,
                                                      .node = DB2,
                                                      .node2 = DB3,
                                                      .wall_ms = WORLD_NOW_MS + now_ms + 900,
                                                      .reason.code = HF_REASON_NODE_LOST});
    pass(60);
    assert_true(says(0, "done", "main failed over db3 -> db2"));
}

static void a_start_after_a_full_stop_is_told_without_a_time(void **unused)
{
    (void)unused;
    mood.hushed = true; /* an alert about quorum explains only a stop for lack of quorum */
    take_over(MAIN, HF_REASON_QUORUM_LOST);
    pass(30);
    assert_int_equal(book->letter_count, 0);
    take_over(MAIN, HF_REASON_COLD_START);
    pass(8);
    assert_true(says(0, "code", "cold-start") && says(0, "done", "on db3 and is available\""));
}

static void service_that_is_back_is_told_before_the_node_is(void **unused)
{
    (void)unused;
    lose_db1();
    state->instances[MAIN].phase = HF_STRANDED;
    pass(30);
    take_over(MAIN, HF_REASON_NODE_LOST);
    pass(30);
    assert_int_equal(book->letter_count, 2);
    assert_true(says(0, "severity", "critical") && says(0, "title", "main is stranded"));
    assert_true(says(1, "kind", "eased") && says(1, "what", "db1 is down"));
    assert_true(says(1, "done", "main runs on db3"));
}

static json_t *see(const char *code, const char *text, const char *instance)
{
    json_t *warning = hf_warning_named(seen, code, "%s", text);
    if (instance)
        json_object_set_new(warning, "instance", json_string(instance));
    return warning;
}

static void further_warnings_do_not_hide_a_short_outage(void **unused)
{
    (void)unused;
    see("commits-wait", "commits on main are blocked", "main");
    pass(4);
    see("copies-few", "main has no synchronized replica", "main");
    pass(4);
    json_array_clear(seen);
    pass(60);
    assert_true(says(0, "severity", "critical") && says(0, "what", "are blocked"));
}

static void block_commits(unsigned seconds, unsigned pause)
{
    see("commits-wait", "commits on main are blocked", "main");
    pass(seconds);
    json_array_clear(seen);
    pass(pause);
}

static void a_short_break_does_not_hide_an_outage(void **unused)
{
    (void)unused;
    block_commits(4, 10);
    block_commits(4, 2);
    assert_int_equal(book->letter_count, 0);
    block_commits(2, 10);
    assert_true(says(0, "severity", "critical") && says(0, "what", "are blocked"));
}

static void an_outage_without_quorum_is_reported_once_afterwards(void **unused)
{
    (void)unused;
    lose_quorum(4);
    pass(60);
    assert_int_equal(book->letter_count, 0);
    lose_quorum(4);
    lose_quorum(3);
    pass(120);
    assert_int_equal(book->letter_count, 1);
    assert_true(says(0, "kind", "past") && says(0, "code", "\"not-served\""));
    assert_true(says(0, "title", "main was unavailable for about 7 s, because"));
}

static void a_reported_outage_is_not_repeated_afterwards(void **unused)
{
    (void)unused;
    block_commits(7, 0);
    lose_quorum(7);
    pass(120);
    assert_int_equal(book->letter_count, 2);
    assert_true(says(0, "code", "commits-wait") && says(1, "kind", "over"));
}

static void service_is_not_restored_while_commits_are_blocked(void **unused)
{
    (void)unused;
    lose_db1();
    state->instances[MAIN].phase = HF_STRANDED;
    pass(30);
    (void)see("commits-blocked", "main cannot commit", "main");
    take_over(MAIN, HF_REASON_NODE_LOST);
    pass(120);
    for (unsigned n = 0; n < book->letter_count; n++)
        assert_false(says(n, "kind", "eased"));
    json_array_clear(seen);
    pass(120);
    bool eased = false;
    for (unsigned n = 0; n < book->letter_count; n++)
        eased |= says(n, "kind", "eased");
    assert_true(eased);
}

static void restarts_are_one_trouble_with_their_count_and_log(void **unused)
{
    (void)unused;
    struct hf_instance_state *main_ = &state->instances[MAIN];
    main_->takeover.cause = hf_reason_node(HF_REASON_ENGINE_EXITED, DB2);
    json_object_set_new(see("engine-ended", "ended", "main"), "log",
                        json_pack("{s:s, s:s}", "node", "db2", "path", "/var/log/main.log"));
    for (unsigned restart = 0; restart < 5; restart++) {
        main_->restarts[main_->restart_count++] = WORLD_NOW_MS + now_ms;
        main_->attempt++;
        pass(20);
    }
    json_array_clear(seen);
    pass(620);
    assert_int_equal(book->letter_count, 3);
    assert_true(says(0, "what", "exited unexpectedly") && says(1, "kind", "worse"));
    assert_true(says(1, "title", "3 restarts") && says(2, "kind", "over"));
    assert_true(says(2, "done", "restarted 5 times"));
    for (unsigned at = 0; at < 3; at++)
        assert_true(says(at, "todo", "on db2: /var/log/main.log") &&
                    says(at, "trouble", str(letter(0), "trouble")));
}

static void decide(uint8_t type, uint8_t phase, enum hf_reason_code why)
{
    world_remember(state, &(struct hf_history_record){.type = type,
                                                      .phase = phase,
                                                      .instance = MAIN,
                                                      .wall_ms = WORLD_NOW_MS + now_ms,
                                                      .reason = hf_reason_node(why, DB1)});
}

static void failovers_of_a_sick_engine_are_one_trouble(void **unused)
{
    (void)unused;
    for (unsigned failover = 0; failover < 15; failover++) {
        decide(HF_CHANGE_PHASE, HF_FAILED, HF_REASON_CHECK_FAILED);
        take_over(MAIN, HF_REASON_CHECK_FAILED);
        decide(HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
        pass(12);
        assert_int_equal(book->trouble_count, 1);
    }
    unsigned told = book->letter_count;
    assert_in_range(told, 2, 4);
    assert_true(says(0, "kind", "trouble") && says(told - 1, "title", "3 failovers"));
    decide(HF_CHANGE_WANTED, 0, HF_REASON_REQUESTED_OFFLINE);
    decide(HF_CHANGE_GOAL_STOP, 0, HF_REASON_REQUESTED_OFFLINE);
    state->instances[MAIN].wanted = false;
    state->instances[MAIN].phase = HF_OFFLINE;
    pass(30);
    assert_int_equal(book->trouble_count, 0);
    assert_int_equal(book->letter_count, told + 1);
    assert_string_equal(str(letter(told), "title"), "main was taken offline");
    assert_null(json_object_get(letter(told), "offline"));
}

static void what_is_brief_is_not_told_and_the_next_disk_is_at_once(void **unused)
{
    (void)unused;
    see("disk-fills", "first", "msgbox");
    pass(3);
    json_array_clear(seen);
    pass(60);
    assert_int_equal(book->letter_count, 0);
    see("disk-fills", "the root disk", NULL);
    pass(60);
    see("disk-fills", "second", "main");
    pass(2);
    assert_non_null(by(untold, "title", "second"));
    pass(5);
    assert_int_equal(book->letter_count, 2);
    assert_true(says(1, "title", "second"));
}

static void a_flood_is_gathered_in_sight_and_holds_nothing_else_up(void **unused)
{
    (void)unused;
    for (uint16_t i = SSO + 1; i <= SSO + 13; i++) {
        snprintf(state->spec.instances[i].name, HF_NAME_MAX, "i%u", i);
        state->instance_end = i + 1;
        see("disk-fills", "full", state->spec.instances[i].name);
        pass(8);
    }
    assert_int_equal(book->letter_count, 10);
    assert_string_equal(str(by(untold, "why", "gathered"), "title"), "full (and 2 more)");
    see("not-durable", "other", "main");
    pass(3);
    assert_int_equal(book->letter_count, 10);
    pass(4);
    assert_true(says(10, "title", "\"other\""));
    pass(60);
    assert_true(says(11, "title", "full (and 2 more)"));
}

/* ends: as JSON; NULL = that node misses no link. */
static void miss(uint8_t node, const char *network, const char *ends)
{
    json_array_clear(links[node]);
    if (ends)
        json_object_update_new(
            hf_warning(links[node], HF_WARNING_LINK_DOWN, "db%d misses %s", node + 1, network),
            json_pack("{s:s, s:o}", "network", network, "nodes", json_loads(ends, 0, NULL)));
}

static void cut_db2(const char *network, bool cut)
{
    miss(DB1, network, cut ? "[\"db2\"]" : NULL);
    miss(DB2, network, cut ? "[\"db1\", \"db3\"]" : NULL);
    miss(DB3, network, cut ? "[\"db2\"]" : NULL);
}

static void a_cable_is_one_trouble_whoever_comes_and_goes(void **unused)
{
    (void)unused;
    mood.shaken = true;
    for (unsigned round = 0; round < 2; round++) {
        cut_db2("private", true);
        pass(8);
        assert_string_equal(str(letter(2 * round), "title"), "db2 misses private");
        assert_true(says(2 * round, "what", "db3 misses") &&
                    says(2 * round, "code", "\"link-down\""));
        miss(DB3, "private", NULL); /* its daemon is away */
        miss(DB2, "private", "[\"db1\"]");
        pass(60);
        assert_int_equal(book->letter_count, 2 * round + 1);
        cut_db2("private", false);
        pass(12);
        assert_true(says(2 * round + 1, "title", "db2 is on the private network again"));
        assert_int_equal(book->trouble_count, 0);
    }
    cut_db2("private", true);
    pass(8);
    cut_db2("public", true);
    pass(8);
    assert_true(says(5, "title", "db2 misses public"));
}

static void an_end_waits_neither_for_another_one_nor_for_other_daemons(void **unused)
{
    (void)unused;
    see("disk-fills", "db3 is full", NULL);
    pass(8);
    see("disk-fills", "main is full", "main");
    pass(8);
    json_array_remove(seen, 1);
    mood = (struct hf_mood){.shaken = true, .steady = 1 << DB3};
    pass(10);
    json_array_clear(seen);
    pass(32);
    assert_int_equal(book->letter_count, 3);
    assert_true(says(2, "title", "db3: there is enough free disk space again"));
}

static void drain_db1(void)
{
    struct hf_history_record record = {.type = HF_CHANGE_NODE_FLAGS,
                                       .node = DB1,
                                       .instance = HF_INSTANCE_NONE,
                                       .wall_ms = WORLD_NOW_MS + now_ms,
                                       .reason = hf_reason_node(HF_REASON_DRAINED, DB1)};
    state->nodes[DB1].drained = true;
    world_remember(state, &record);
    record.type = HF_CHANGE_ASSIGN;
    record.instance = MAIN;
    record.node = DB3;
    record.node2 = DB1;
    world_remember(state, &record);
}

static void planned_work_wakes_nobody(void **unused)
{
    (void)unused;
    for (stopped = 0; stopped < 2; stopped++) { /* drained by hand; by a stop in order */
        drain_db1();
        pass(200);
        lose_db1();
        pass(600);
        assert_int_equal(book->trouble_count, 1);
        state->nodes[DB1].up = true;
        pass(20);
        state->nodes[DB1].drained = false;
        pass(60);
        assert_int_equal(book->letter_count + book->trouble_count, 0);
    }
}

static void a_node_left_drained_is_told_and_hides_no_failure(void **unused)
{
    (void)unused;
    drain_db1();
    take_over(MSGBOX, HF_REASON_DISK_LOST);
    pass(1700);
    assert_int_equal(book->letter_count, 1);
    assert_true(says(0, "code", "failover"));
    json_t *kept = hf_book_json(book);
    hf_book_free(book);
    book = hf_book_of(kept);
    json_decref(kept);
    pass(200);
    assert_int_equal(book->letter_count, 2);
    assert_true(says(1, "title", "db1 is drained") && says(1, "done", "1 instance moved away"));
    state->nodes[DB1].drained = false;
    pass(12);
    assert_true(says(2, "title", "db1 is back in service") &&
                says(2, "trouble", str(letter(1), "trouble")));
}

static void what_is_taken_offline_is_still_not_served(void **unused)
{
    (void)unused;
    take_over(MAIN, HF_REASON_ENGINE_EXITED);
    state->instances[MAIN].phase = HF_STRANDED;
    pass(30);
    assert_null(strstr(str(letter(0), "title"), "failed over"));
    state->instances[MAIN].phase = HF_OFFLINE;
    state->instances[MAIN].wanted = false;
    pass(30);
    assert_int_equal(book->letter_count, 2);
    assert_string_equal(str(letter(1), "title"), "main is still unavailable: it was taken offline");
    assert_true(says(1, "severity", "warning") && says(1, "todo", "holdfast online main"));
}

static void retained_data_is_not_called_offline(void **unused)
{
    (void)unused;
    take_over(MAIN, HF_REASON_ENGINE_EXITED);
    state->instances[MAIN].phase = HF_STRANDED;
    pass(30);
    state->instances[MAIN].phase = HF_OFFLINE;
    state->instances[MAIN].wanted = false;
    state->instances[MAIN].copy.role = HF_COPY_KEPT;
    pass(30);
    assert_int_equal(book->letter_count, 3); /* a warning, and the end of the outage */
    assert_string_equal(str(letter(2), "title"), "main is stopped with its data retained");
    assert_false(says(2, "done", "taken offline") || says(2, "todo", "holdfast online"));
}

static void a_full_stop_is_called_so_and_a_full_disk_stands_apart(void **unused)
{
    (void)unused;
    take_over(MAIN, HF_REASON_COLD_START);
    take_over(MSGBOX, HF_REASON_COLD_START);
    see("disk-fills", "db3 is full", NULL);
    pass(8);
    assert_string_equal(str(letter(0), "title"), "the whole cluster was down and has restarted");
    assert_true(says(0, "kind", "past") && says(1, "title", "\"db3 is full\""));
}

static void what_is_told_together_is_in_the_title_and_the_end(void **unused)
{
    (void)unused;
    lose_db1();
    see("witness-lost", "no witness", NULL);
    pass(8);
    assert_true(says(0, "title", "db1 is down") && says(0, "title", "; no witness"));
    state->nodes[DB1].up = true;
    json_array_clear(seen);
    pass(40);
    assert_true(says(1, "title", "db1 is back; db3: the witness is reachable again"));
    assert_null(json_object_get(letter(1), "parts"));
}

static void any_text_is_one_line_of_whole_characters(void **unused)
{
    (void)unused;
    char text[1000] = "\"a\"\n";
    while (strlen(text) < 900)
        strcat(text, "\xe6\xbc\xa2");
    see("would-not-start", text, "main");
    pass(8);
    const char *title = str(letter(0), "title");
    assert_memory_equal(title, "\"a\" \xe6", 5);
    assert_true(strlen(title) < 490 && !strchr(title, '?'));
}

static json_t *heard;

static void receive(struct hf_host *host, unsigned node, json_t *json)
{
    (void)host, (void)node;
    heard = json_incref(json);
}

/* Nothing takes the letters, and no trouble ends. */
static void a_book_is_bounded_and_tells_nothing_twice(void **unused)
{
    (void)unused;
    for (uint16_t i = SSO + 1; i < 103; i++) {
        snprintf(state->spec.instances[i].name, HF_NAME_MAX, "i%u", i);
        state->instance_end = i + 1;
        see("address-lost", "lost", state->spec.instances[i].name);
        pass(8);
    }
    pass(60);
    assert_int_equal(book->letter_count, HF_LETTERS_MAX);
    assert_int_equal(book->letters[0].dropped, 100 - HF_LETTERS_MAX);
    assert_true(says(HF_LETTERS_MAX - 1, "instances", "[\"i102\"]"));
    json_t *json = hf_book_json(book);
    assert_true(json_dumpb(json, NULL, 0, JSON_COMPACT) > 32768); /* several parts */
    static const struct hf_module module = {
        .tag = "HFSL", .always_split = true, .message = receive};
    fake_begin(state);
    assert_true(hf_message_send(FAKE_HOST(DB1, &module), &module, json_incref(json)));
    fake_deliver(DB1);
    fake_end();
    hf_book_free(book);
    book = hf_book_of(heard);
    json_t *again = hf_book_json(book);
    assert_true(json_equal(json, again));
    json_decref(again);
    json_decref(heard);
    json_decref(json);
    json_array_clear(seen);
    pass(40);
    assert_int_equal(book->trouble_count + book->hold_count, 0);
}

static void a_node_passes_on_what_only_it_sees(void **unused)
{
    (void)unused;
    hf_warning(seen, HF_WARNING_LINK_DOWN, "own");
    hf_warning(seen, HF_WARNING_LAST_VOTE, "of all");
    see("unclean", "own", "main");
    see("stranded", "of all", "main");
    json_t *own = hf_signs_own(seen);
    assert_true(by(own, "code", "link-down") && by(own, "code", "unclean"));
    assert_int_equal(json_array_size(own), 2);
    assert_int_equal(json_array_size(seen), 2);
    json_decref(own);
}

static void a_promotion_leads_with_its_cause(void **unused)
{
    (void)unused;
    world_family(state);
    (void)world_promote(state, WORLD_NOW_MS + now_ms, HF_REASON_GIVES_WAY, 0);
    json_object_set_new(see("unclean", "cleanup", "msgbox"), "log",
                        json_pack("{s:s, s:s}", "node", "db1", "path", "other.log"));
    pass(8);
    assert_true(says(0, "title", "\"primary msgbox on db3 stopped: its disk failed"));
    assert_true(says(0, "todo", "log of msgbox on db3"));
    assert_true(says(0, "done", "after 1.00 s"));
}

static void a_switchover_alerts_only_if_the_replica_stays_away(void **unused)
{
    (void)unused;
    world_family(state);
    (void)world_promote(state, WORLD_NOW_MS + now_ms, HF_REASON_REQUESTED_PROMOTION, 0);
    serve(MSGBOX, DB3);
    pass(50);
    assert_int_equal(book->letter_count, 0);
    pass(20);
    assert_true(says(0, "code", "copies-few"));
    state->instances[MSGBOX].copy.stand = HF_STAND_SAFE;
    pass(20);
    assert_true(says(1, "title", "standby: enough replicas are synchronized again"));
}

static void older_data_raises_an_alert(void **unused)
{
    (void)unused;
    state->instances[MSGBOX].stamp.older_ms = WORLD_NOW_MS + now_ms;
    pass(8);
    assert_int_equal(book->letter_count, 1);
    assert_true(says(0, "severity", "warning") && says(0, "instances", "msgbox"));
    assert_true(says(0, "what", "older"));
    pass(16 * 60);
    assert_string_equal(str(letter(book->letter_count - 1), "kind"), "over");
}

static void the_severity_is_that_of_the_verdict(void **unused)
{
    (void)unused;
    world_family(state);
    see("connections-full", "replica", "standby");
    pass(8);
    see("connections-full", "primary", "msgbox");
    pass(8);
    assert_true(says(0, "severity", "warning") && says(1, "severity", "critical"));
}

static void maintenance_suspends_only_health_alerts(void **unused)
{
    (void)unused;
    uint16_t i = hf_spec_find_instance(&state->spec, "msgbox");
    state->instances[i].maintenance = HF_MAINTENANCE_ON;
    see("not-responding", "no answer", "msgbox");
    pass(120);
    assert_int_equal(book->letter_count, 0);
    see("disk-fills", "nearly full", "msgbox");
    pass(120);
    assert_int_equal(book->letter_count, 1);
    state->instances[i].maintenance = HF_MAINTENANCE_OFF;
    pass(8);
    assert_true(says(0, "what", "nearly full") && says(1, "what", "no answer"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_thousand_failovers_are_one_short_letter),
        TEST(a_failover_is_told_and_a_move_is_not),
        TEST(failovers_in_quick_succession_are_all_named),
        TEST(a_start_after_a_full_stop_is_told_without_a_time),
        TEST(service_that_is_back_is_told_before_the_node_is),
        TEST(further_warnings_do_not_hide_a_short_outage),
        TEST(a_short_break_does_not_hide_an_outage),
        TEST(an_outage_without_quorum_is_reported_once_afterwards),
        TEST(a_reported_outage_is_not_repeated_afterwards),
        TEST(service_is_not_restored_while_commits_are_blocked),
        TEST(restarts_are_one_trouble_with_their_count_and_log),
        TEST(failovers_of_a_sick_engine_are_one_trouble),
        TEST(what_is_brief_is_not_told_and_the_next_disk_is_at_once),
        TEST(a_flood_is_gathered_in_sight_and_holds_nothing_else_up),
        TEST(a_cable_is_one_trouble_whoever_comes_and_goes),
        TEST(an_end_waits_neither_for_another_one_nor_for_other_daemons),
        TEST(planned_work_wakes_nobody),
        TEST(a_node_left_drained_is_told_and_hides_no_failure),
        TEST(what_is_taken_offline_is_still_not_served),
        TEST(retained_data_is_not_called_offline),
        TEST(a_full_stop_is_called_so_and_a_full_disk_stands_apart),
        TEST(what_is_told_together_is_in_the_title_and_the_end),
        TEST(any_text_is_one_line_of_whole_characters),
        TEST(a_book_is_bounded_and_tells_nothing_twice),
        TEST(a_node_passes_on_what_only_it_sees),
        TEST(a_promotion_leads_with_its_cause),
        TEST(a_switchover_alerts_only_if_the_replica_stays_away),
        TEST(older_data_raises_an_alert),
        TEST(the_severity_is_that_of_the_verdict),
        TEST(maintenance_suspends_only_health_alerts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
