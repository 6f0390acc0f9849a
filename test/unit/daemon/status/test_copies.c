/* What people see of copies, and what becomes of their commands: states by hand, and by changes. */
#include "test_copies_steps.h"

static void a_family_at_rest(void **unused)
{
    (void)unused;
    tell(MSGBOX, (struct hf_driver_copies){.of[1] = {true, 4096, 0}}, "");
    const json_t *copy = json_object_get(instance("standby"), "copy");
    assert_string_equal(str(copy, "role"), "copy");
    assert_string_equal(str(copy, "stand"), "safe");
    assert_string_equal(str(copy, "source"), "msgbox");
    assert_string_equal(str(copy, "leader"), "msgbox");
    assert_int_equal(hf_json_uint(json_object_get(copy, "lag"), "bytes"), 4096);
    assert_true(json_is_null(json_object_get(instance("sso"), "copy")));
    assert_int_equal(json_array_size(keep(hf_status_warnings_json(input()))), 0);
    tell(MSGBOX, (struct hf_driver_copies){.said = HF_SAID_LAGS(1), .of[1].streams = true}, "");
    copy = json_object_get(instance("standby"), "copy");
    assert_true(json_is_null(json_object_get(json_object_get(copy, "lag"), "bytes")));
    tell(MSGBOX, (struct hf_driver_copies){.of[1].streams = true}, "");
    tell(COPY, (struct hf_driver_copies){.streams = true, .lacks_log = true}, "");
    copy = json_object_get(instance("standby"), "copy");
    assert_true(json_is_null(json_object_get(json_object_get(copy, "lag"), "bytes")));
}

static void figures_are_told_when_they_change_or_age(void **unused)
{
    (void)unused;
    fake_members(own, 7);
    for (unsigned s = 0; s < 5; s++)
        tick();
    assert_int_equal(messages, 0);
    for (unsigned s = 0; s < 10; s++, fake.wall_ms += 1000)
        assert_false(tell(MSGBOX, (struct hf_driver_copies){.transactions = 7}, ""));
    assert_int_equal(messages, 2);
    assert_true(tell(MSGBOX, (struct hf_driver_copies){0}, "it is amiss"));
    assert_false(tell(MSGBOX, (struct hf_driver_copies){0}, "it is amiss"));
    HAS(warning("copy-amiss"), "text", "msgbox: it is amiss");
    other = FAKE_HOST(DB1, &hf_replica_stats_module); /* its daemon begins anew */
    fake_members(own, 7);
    for (unsigned s = 0; s < 3; s++)
        tick();
    assert_int_equal(hf_json_uint(hf_copies_last(input(), MSGBOX), "transactions"), 7);
    fake.wall_ms += 60000;
    assert_null(warning("copy-amiss"));
}

static void a_copy_that_is_down_is_no_outage(void **unused)
{
    (void)unused;
    leave_safe_set();
    stop(COPY, HF_STRANDED);
    assert_null(warning("stranded"));
    assert_non_null(warning("copy-down"));
    HAS(warning("copies-few"), "text", "0 synchronized replicas but should have 1");
    HAS(warning("copies-few"), "hint", "standby: the replica is not running");
}

static void commits_wait_for_a_required_copy(void **unused)
{
    (void)unused;
    tell(MSGBOX, (struct hf_driver_copies){.said = HF_SAID_SILENT(1)}, "");
    assert_null(warning("commits-wait"));
    state->spec.instances[MSGBOX].copies.required = 1;
    HAS(warning("commits-wait"), "hint", "holdfast offline standby");
    assert_true(hf_json_bool(json_object_get(instance("standby"), "copy"), "needed"));
    assert_string_equal(str(ask(HF_CONTROL_RECOPY, COPY, "", false), "code"), "not-accepted");
    tell(MSGBOX, (struct hf_driver_copies){.of[1].kept = UINT64_C(3) << 30}, "");
    assert_null(warning("commits-wait"));
    HAS(warning("copy-log-kept"), "text", "3 GiB of transaction log for standby");
}

static void commits_wait_among_too_few(void **unused)
{
    (void)unused;
    leave_safe_set();
    stop(COPY, HF_STRANDED);
    fake.wall_ms += 60000;
    assert_null(warning("commits-wait"));
    state->nodes[DB2].up = state->nodes[DB3].up = false;
    HAS(warning("commits-wait"), "hint", "holdfast offline standby --force");
    tell(MSGBOX, (struct hf_driver_copies){.said = HF_SAID_IN_FORCE}, "");
    assert_null(warning("commits-wait"));
}

static void a_copy_that_is_ahead_is_told_loudly(void **unused)
{
    (void)unused;
    decide(COPY, HF_COPY_KEEP, HF_REASON_COPY_AHEAD, MSGBOX, 0, 0);
    HAS(warning("copy-ahead"), "text", "LOSES ACKNOWLEDGED WRITES");
    HAS(warning("copy-ahead"), "hint", "holdfast offline msgbox; holdfast promote standby");
}

static void retained_data_is_reported_with_its_history(void **unused)
{
    (void)unused;
    decide(COPY, HF_COPY_KEEP, HF_REASON_COPY_FORKED, MSGBOX, 0, 0);
    stop(COPY, HF_OFFLINE);
    state->instances[COPY].copy.history = (struct hf_data_history){.term = 3, .position = 4096};
    HAS(warning("copy-kept"), "text", "may hold acknowledged commits");
    HAS(warning("copy-kept"), "text", "term 3 began at log position 4096");
    const json_t *history = json_object_get(keep(hf_copies_json(input(), COPY)), "history");
    assert_int_equal(json_integer_value(json_object_get(history, "position")), 4096);
    state->spec.instances[MSGBOX].copies.required = 1;
    state->instances[COPY].copy.stand = HF_STAND_NAMED;
    HAS(warning("commits-wait"), "hint", "lower replicas.required from 1 to 0");
}

static void a_promotion_says_what_it_waits_for(void **unused)
{
    (void)unused;
    state->nodes[DB3].up = false;
    decide(MSGBOX, HF_COPY_GIVE_WAY, HF_REASON_GIVES_WAY, COPY, COPY, 0);
    HAS(warning("promotion-waits"), "hint", "holdfast confirm-fenced db3");
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, COPY, "", false), "code"), "promotion-busy");
    decide(COPY, HF_COPY_PROMOTE, HF_REASON_PROMOTED, MSGBOX, 0, 0);
    fake.wall_ms += 5000;
    HAS(warning("promotion-waits"), "text", "a majority of nodes has recorded");
}

static void serves_on_db2(void *user, uint16_t i, struct hf_local_view *ret)
{
    (void)user;
    *ret = (struct hf_local_view){.inspected = true,
                                  .phase = i == COPY ? HF_ONLINE : HF_OFFLINE,
                                  .generation = state->instances[i].generation};
}

static bool is_primary_on_db2(const char *name)
{
    struct hf_status_input there = *input();
    there.self = DB2;
    there.local = serves_on_db2;
    const json_t *all = json_object_get(keep(hf_status_serving_json(&there)), "instances");
    return hf_json_bool(json_object_get(all, name), "here");
}

static void the_name_and_address_go_with_a_promotion(void **unused)
{
    (void)unused;
    struct hf_control_follow follow;
    assert_false(is_primary_on_db2("msgbox") || is_primary_on_db2("standby"));
    promote_by_itself();
    assert_true(is_primary_on_db2("msgbox") && is_primary_on_db2("standby"));
    assert_string_equal(str(instance("standby"), "address"), "10.77.0.101");
    assert_true(json_is_null(json_object_get(instance("msgbox"), "address")));
    HAS(warning("superseded"), "hint", "holdfast rebuild msgbox");
    assert_null(warning("offline"));
    hf_control_follow_begin(&follow, HF_CONTROL_OFFLINE, MSGBOX, HF_NODE_NONE, state);
    HAS(json_object_get(keep(hf_control_follow_end(&follow, input())), "data"), "text",
        "served by standby");
    HAS(json_object_get(keep(hf_copies_tell_leader(
                            state, MSGBOX, json_pack("{s:{s:s}}", "error", "code", "is-offline"))),
                        "error"),
        "hint", "holdfast move standby");
}

static const char *story(uint16_t i)
{
    static char text[4096];
    const json_t *why = keep(hf_why_json(input(), i));
    text[json_dumpb(json_object_get(json_object_get(why, "copy"), "story"), text, 4095, 0)] = '\0';
    return text;
}

static void why_tells_who_promoted_and_why_nobody_does(void **unused)
{
    (void)unused;
    stop(MSGBOX, HF_STRANDED);
    HAS(keep(hf_why_json(input(), MSGBOX)), "hint",
        "To promote without data loss, run: holdfast promote standby");
    leave_safe_set();
    assert_non_null(strstr(story(COPY), "no longer synchronized: the replica is not responding"));
    assert_non_null(strstr(story(MSGBOX), "standby might be missing acknowledged commits"));
    state->instances[COPY].copy.stand = HF_STAND_SAFE;
    promote_by_itself();
    assert_non_null(strstr(story(MSGBOX), "standby was promoted automatically"));
    decide(COPY, HF_COPY_GIVE_WAY, HF_REASON_REQUESTED_PROMOTION, MSGBOX, MSGBOX, HF_FLAG_ON);
    decide(MSGBOX, HF_COPY_PROMOTE, HF_REASON_PROMOTED_UNSAFE, COPY, 0, 0);
    assert_non_null(strstr(story(MSGBOX), "msgbox was promoted by an administrator"));
    assert_int_equal(
        json_array_size(json_object_get(keep(hf_history_json(state, COPY, 50)), "records")), 3);
}

static unsigned traits(bool *ret_promoted)
{
    static struct hf_sight sight;
    static struct hf_book book = {.mark = 1};
    unsigned all = 0;
    hf_sight_begin(&sight, state, &book, fake.wall_ms);
    hf_sight_add(&sight, state, keep(hf_status_warnings_json(input())), HF_NODE_NONE);
    for (unsigned s = 0; s < sight.scene.count; s++)
        all |= sight.scene.signs[s].traits;
    *ret_promoted =
        strstr(str(json_array_get(sight.items, 0), "text"), "standby was promoted") != NULL;
    hf_sight_end(&sight);
    return all;
}

static void alerts_are_grave_only_when_nobody_takes_commits(void **unused)
{
    (void)unused;
    bool promoted;
    world_remember(state, &(struct hf_history_record){.type = HF_CHANGE_REGIME});
    promote_by_itself();
    assert_false(traits(&promoted) & HF_SIGN_GRAVE);
    assert_true(promoted);
    decide(MSGBOX, HF_COPY_ANEW, HF_REASON_REQUESTED_ANEW, MSGBOX, 0, HF_FLAG_ON);
    stop(MSGBOX, HF_STRANDED);
    assert_false(traits(&promoted) & HF_SIGN_GRAVE);
    state->spec.instances[MSGBOX].copies.required = 1;
    state->instances[MSGBOX].copy.stand = HF_STAND_NAMED;
    assert_true(traits(&promoted) & HF_SIGN_GRAVE);
}

/* ---- Commands ---- */

static void a_safe_copy_is_promoted_without_a_word(void **unused)
{
    (void)unused;
    struct hf_control_follow follow;
    HAS(ask(HF_CONTROL_PROMOTE, COPY, "", true), "text", "nothing is lost");
    assert_null(ask(HF_CONTROL_PROMOTE, COPY, "", false));
    assert_string_equal(loss, "");
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, COPY, "up to 3 s", false), "code"),
                        "not-accepted");
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, SSO, "", false), "code"), "no-copy");
    hf_control_follow_begin(&follow, HF_CONTROL_PROMOTE, COPY, HF_NODE_NONE, state);
    decide(MSGBOX, HF_COPY_GIVE_WAY, HF_REASON_REQUESTED_PROMOTION, COPY, COPY, HF_FLAG_PLANNED);
    assert_null(hf_control_follow_end(&follow, input()));
    decide(MSGBOX, HF_COPY_STAY, HF_REASON_PROMOTION_OFF, COPY, 0, 0);
    HAS(json_object_get(keep(hf_control_follow_end(&follow, input())), "error"), "code",
        "not-promoted");
    decide(MSGBOX, HF_COPY_GIVE_WAY, HF_REASON_REQUESTED_PROMOTION, COPY, COPY, HF_FLAG_PLANNED);
    decide(COPY, HF_COPY_PROMOTE, HF_REASON_PROMOTED, MSGBOX, 0, 0);
    decide(COPY, HF_COPY_GO, HF_REASON_NONE, HF_INSTANCE_NONE, 0, 0);
    assert_null(hf_control_follow_end(&follow, input()));
    state->instances[COPY].phase = HF_ONLINE;
    HAS(json_object_get(keep(hf_control_follow_end(&follow, input())), "data"), "text",
        "standby is the primary, on db2 at 10.77.0.101; msgbox is now a replica");
}

static void a_loss_is_a_bound_that_stands_still(void **unused)
{
    (void)unused;
    const char *figure = "up to 28 s, 41 or more transactions"; /* 20 s, and 7 s for its stop */
    tell(COPY, (struct hf_driver_copies){.streams = true, .transactions = 1000}, "");
    leave_safe_set();
    fake.wall_ms += 20000;
    tell(MSGBOX, (struct hf_driver_copies){.transactions = 1041}, "");
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, COPY, "", true), "code"), "source-serves");
    stop(MSGBOX, HF_FAILED);
    assert_string_equal(typed(COPY), figure);
    for (unsigned round = 1; round < 4; round++) { /* it applies what it has; its source is tried */
        fake.wall_ms += 600000;
        tell(COPY, (struct hf_driver_copies){.transactions = 1000 + round}, "");
        stop(MSGBOX, HF_STRANDED);
        assert_string_equal(typed(COPY), figure);
    }
    HAS(ask(HF_CONTROL_PROMOTE, COPY, "", false), "hint",
        "holdfast promote standby --lose 'up to 28 s, 41 or more transactions'");
    HAS(ask(HF_CONTROL_PROMOTE, COPY, "up to 27 s, 41 or more transactions", false), "code",
        "not-accepted");
    assert_null(ask(HF_CONTROL_PROMOTE, COPY, figure, false));
    assert_string_equal(loss, figure);
}

static void what_is_not_known_is_not_guessed(void **unused)
{
    (void)unused;
    leave_safe_set();
    stop(MSGBOX, HF_STRANDED);
    assert_string_equal(typed(COPY), "up to 8 s, transactions not known");
    state->history[state->history_count - 1].reason.code = HF_REASON_NOT_FENCED; /* it may go on */
    assert_string_equal(typed(COPY), "all after 2023-11-14 22:13:20 UTC");
    state->instances[COPY].copy.was_safe = false;
    assert_string_equal(typed(COPY), "seconds and transactions not known");
    state->instances[COPY].copy.made = false;
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, COPY, "", true), "code"), "copy-not-made");
}

static void a_loss_takes_the_role_administer(void **unused)
{
    (void)unused;
    struct hf_control_request request;
    struct hf_error error;
    json_t *json = keep(json_pack("{s:s, s:s}", "verb", "promote", "instance", "standby"));
    assert_int_equal(hf_control_parse(json, &request, &error), 0);
    assert_int_equal(hf_control_needs(&request), HF_ROLE_OPERATE);
    json_object_set_new(json, "lose", json_string("up to 8 s"));
    assert_int_equal(hf_control_parse(json, &request, &error), 0);
    assert_int_equal(hf_control_needs(&request), HF_ROLE_ADMINISTER);
    json_object_set_new(json, "lose", json_string(""));
    assert_true(hf_control_parse(json, &request, &error) < 0);
}

static void sites_swap_only_when_the_other_rests_and_all_is_here(void **unused)
{
    (void)unused;
    struct hf_driver_copies said = {.source_serves = true,
                                    .streams = true,
                                    .position = 90,
                                    .source_position = 100,
                                    .heard_ms = WORLD_NOW_MS};
    assert_string_equal(str(ask(HF_CONTROL_DEMOTE, MSGBOX, "", false), "code"), "no-site");
    follow_a_site();
    tell(MSGBOX, said, "");
    HAS(ask(HF_CONTROL_PROMOTE, MSGBOX, "anything", false), "hint", "holdfast demote msgbox");
    HAS(ask(HF_CONTROL_PROMOTE, COPY, "anything", false), "code", "other-site-serves");
    said.source_serves = false;
    said.source_rests = true;
    tell(MSGBOX, said, "");
    assert_true(hf_json_bool(ask(HF_CONTROL_PROMOTE, MSGBOX, "", true), "settles"));
    HAS(ask(HF_CONTROL_PROMOTE, MSGBOX, "", false), "text", "MUST BE OFF");
    said.position = 100;
    tell(MSGBOX, said, "");
    assert_null(ask(HF_CONTROL_PROMOTE, MSGBOX, "", false));
    assert_string_not_equal(loss, "");
    assert_non_null(warning("no-primary"));
    fake.wall_ms += 60000; /* what was heard so long ago proves nothing */
    assert_string_equal(typed(MSGBOX), "all after 2023-11-14 22:13:20 UTC");
    tell(MSGBOX, (struct hf_driver_copies){0}, "its source does not answer");
    assert_string_equal(typed(MSGBOX), "all after 2023-11-14 22:13:20 UTC");
    HAS(warning("copy-cut-off"), "detail", "its source does not answer");
}

static void no_site_is_demoted_that_nobody_follows(void **unused)
{
    (void)unused;
    snprintf(state->spec.instances[MSGBOX].copies.site, HF_ADDRESS_MAX, "10.88.0.101");
    tell(MSGBOX, (struct hf_driver_copies){0}, "");
    HAS(ask(HF_CONTROL_DEMOTE, MSGBOX, "", false), "code", "site-behind");
    fake.wall_ms += 1000;
    tell(MSGBOX, (struct hf_driver_copies){.of[HF_SITE_INDEX(false)].streams = true}, "");
    assert_null(ask(HF_CONTROL_DEMOTE, MSGBOX, "", false));
    follow_a_site();
    HAS(ask(HF_CONTROL_PROMOTE, COPY, "", true), "text",
        "To swap the sites instead, run `holdfast promote msgbox");
    fake.wall_ms += 5000;
    tell(COPY, (struct hf_driver_copies){.source_rests = true}, "not in this server's history");
    HAS(warning("copy-cut-off"), "hint", "holdfast rebuild standby");
}

static void who_waits_for_room_has_not_given_up(void **unused)
{
    (void)unused;
    leave_safe_set();
    stop(MSGBOX, HF_STRANDED);
    assert_true(hf_gave_up(&state->instances[MSGBOX]));
    assert_false(hf_member_can_run(state, MSGBOX));
    HAS(warning("no-promotion"), "command", "--lose");
    /* The core keeps the reason for the failure, and records the wait as the only rejection. */
    struct hf_takeover *takeover = &state->instances[MSGBOX].takeover;
    takeover->rejection_count = 1;
    takeover->rejections[0] = (struct hf_rejection){DB2, hf_reason_node(HF_REASON_WAITS_ROOM, DB2)};
    assert_null(warning("no-promotion"));
    assert_false(hf_gave_up(&state->instances[MSGBOX]));
    assert_true(hf_member_can_run(state, MSGBOX));
}

static void a_primary_that_waits_for_the_other_site(void **unused)
{
    (void)unused;
    snprintf(state->spec.instances[MSGBOX].copies.site, HF_ADDRESS_MAX, "10.88.0.101");
    HAS(ask(HF_CONTROL_PROMOTE, MSGBOX, "", false), "text", "already the primary");
    decide(MSGBOX, HF_COPY_DOUBT, HF_REASON_NONE, HF_INSTANCE_NONE, 1, 0);
    state->instances[MSGBOX].phase = HF_RECOVERING;
    HAS(warning("site-unheard"), "hint", "holdfast promote msgbox");
    assert_string_equal(typed(MSGBOX), "seconds and transactions not known");
}

static void what_was_kept_is_discarded_only_by_its_name(void **unused)
{
    (void)unused;
    HAS(ask(HF_CONTROL_RECOPY, COPY, "", false), "text", "the only synchronized replica");
    assert_null(ask(HF_CONTROL_RECOPY, COPY, "standby", false));
    assert_string_equal(str(ask(HF_CONTROL_RECOPY, MSGBOX, "msgbox", false), "code"), "is-primary");
    promote_by_itself();
    HAS(ask(HF_CONTROL_RECOPY, MSGBOX, "", false), "text", "PERMANENTLY LOST");
    HAS(ask(HF_CONTROL_RECOPY, MSGBOX, "standby", false), "code", "not-accepted");
    assert_null(ask(HF_CONTROL_RECOPY, MSGBOX, "msgbox", false));
    fake.wall_ms += 100000;
    stop(COPY, HF_STRANDED);
    HAS(ask(HF_CONTROL_RECOPY, MSGBOX, "msgbox", false), "code", "waits-for");
}

static void a_switchover_needs_a_replica_that_keeps_up(void **unused)
{
    (void)unused;
    struct hf_driver_copies replica = {.applied = 1, .unapplied = 4096, .apply_lag_ms = 40000};
    fake.wall_ms += 10000;
    tell(COPY, replica, "");
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, COPY, "", false), "code"), "copy-cut-off");
    replica.streams = true;
    tell(COPY, replica, "");
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, COPY, "", false), "code"), "copy-apply-lag");
    const json_t *lag = json_object_get(json_object_get(instance("standby"), "copy"), "lag");
    assert_int_equal(hf_json_uint(lag, "apply_bytes"), 4096);
    assert_int_equal(hf_json_uint(lag, "apply_ms"), 40000);
    assert_non_null(warning("copy-apply-lag"));
    state->spec.instances[COPY].copies.delay_ms = 60000;
    assert_null(warning("copy-apply-lag"));
    replica.readers_block = true;
    tell(COPY, replica, "");
    assert_null(ask(HF_CONTROL_PROMOTE, COPY, "", false));
    tell(MSGBOX, (struct hf_driver_copies){.said = HF_SAID_SILENT(1)}, "");
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, COPY, "", false), "code"), "copy-cut-off");
    tell(MSGBOX, (struct hf_driver_copies){0}, "");
    replica.unapplied = 1u << 30;
    tell(COPY, replica, "");
    assert_string_equal(str(ask(HF_CONTROL_PROMOTE, COPY, "", false), "code"), "copy-apply-lag");
}

static void a_replica_with_an_apply_error_is_no_switchover_target(void **unused)
{
    (void)unused;
    struct hf_driver_copies retrying = {.applied = 1, .streams = true, .apply_fails = true};
    tell(COPY, retrying, "");
    HAS(ask(HF_CONTROL_PROMOTE, COPY, "", false), "text", "cannot apply");
    fake.wall_ms += 10000;
    retrying.streams = false;
    tell(COPY, retrying, "");
    HAS(warning("copy-cut-off"), "hint", "holdfast rebuild standby");
}

static void an_old_prepared_transaction_is_reported(void **unused)
{
    (void)unused;
    tell(MSGBOX, (struct hf_driver_copies){.prepared_ms = 299000}, "");
    assert_null(warning("prepared-old"));
    tell(MSGBOX, (struct hf_driver_copies){.prepared_ms = 420000}, "");
    HAS(warning("prepared-old"), "text", "7 minutes");
    tell(MSGBOX, (struct hf_driver_copies){0}, "");
    assert_null(warning("prepared-old"));
}

static void what_a_promotion_loses_is_reported(void **unused)
{
    (void)unused;
    tell(COPY, (struct hf_driver_copies){.streams = true, .rules_sum = 1, .settings_sum = 1}, "");
    tell(MSGBOX,
         (struct hf_driver_copies){.unprotected = "database app",
                                   .not_replicated = "slot cdc",
                                   .rules_sum = 2,
                                   .settings_sum = 2},
         "");
    HAS(warning("copy-unprotected"), "text", "database app");
    assert_non_null(warning("copy-rules-differ"));
    const json_t *caveats = json_object_get(ask(HF_CONTROL_PROMOTE, COPY, "", true), "caveats");
    assert_int_equal(json_array_size(caveats), 4);
    HAS(by(caveats, "code", "not-replicated"), "text", "slot cdc");
    tell(MSGBOX, (struct hf_driver_copies){.rules_sum = 1}, "");
    assert_int_equal(json_array_size(keep(hf_copies_caveats(input(), COPY))), 0);
    assert_int_equal(json_array_size(keep(hf_status_warnings_json(input()))), 0);
    state->spec.instances[MSGBOX].possible = 1u << DB3;
    assert_non_null(warning("copy-cannot-watch"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_family_at_rest),
        TEST(a_switchover_needs_a_replica_that_keeps_up),
        TEST(a_replica_with_an_apply_error_is_no_switchover_target),
        TEST(what_a_promotion_loses_is_reported),
        TEST(an_old_prepared_transaction_is_reported),
        TEST(figures_are_told_when_they_change_or_age),
        TEST(a_copy_that_is_down_is_no_outage),
        TEST(commits_wait_for_a_required_copy),
        TEST(commits_wait_among_too_few),
        TEST(no_site_is_demoted_that_nobody_follows),
        TEST(who_waits_for_room_has_not_given_up),
        TEST(a_copy_that_is_ahead_is_told_loudly),
        TEST(retained_data_is_reported_with_its_history),
        TEST(a_promotion_says_what_it_waits_for),
        TEST(the_name_and_address_go_with_a_promotion),
        TEST(why_tells_who_promoted_and_why_nobody_does),
        TEST(alerts_are_grave_only_when_nobody_takes_commits),
        TEST(a_safe_copy_is_promoted_without_a_word),
        TEST(a_loss_is_a_bound_that_stands_still),
        TEST(what_is_not_known_is_not_guessed),
        TEST(a_loss_takes_the_role_administer),
        TEST(sites_swap_only_when_the_other_rests_and_all_is_here),
        TEST(a_primary_that_waits_for_the_other_site),
        TEST(what_was_kept_is_discarded_only_by_its_name),
    };
    return cmocka_run_group_tests_name("copies", tests, NULL, NULL);
}
