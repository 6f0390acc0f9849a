/* A replicated instance with a second site: its commands, status and warnings. The figures pass
 * through the replica_stats module, as a driver reports them. */
#include "daemon/status/copies.h"
#include "daemon/status/verdict.h"
#include "driver/driver.h"
#include "fake_host.h"
#include "test_members_world.h"

#define MIB (UINT64_C(1) << 20)
#define SITE_TEST(name) cmocka_unit_test_setup_teardown(name, begin_site, end_site)
#define TELL(node, ...) tell(node, (struct hf_driver_copies){__VA_ARGS__})
#define see(...) see_from(DB1, __VA_ARGS__)
#define ASK(command, i, ...) ask(HF_CONTROL_##command, i, (struct hf_control_request){__VA_ARGS__})

static struct hf_host *host;

static int begin_site(void **unused)
{
    (void)begin(unused);
    struct hf_copies_spec *copies = &state->spec.instances[ORDERS].copies;
    (void)snprintf(copies->site, sizeof(copies->site), "10.9.0.1");
    (void)snprintf(copies->site_more, sizeof(copies->site_more), "10.9.0.2,10.9.0.3");
    fake_begin(state);
    host = FAKE_HOST(DB1, &hf_replica_stats_module);
    become_healthy();
    return 0;
}

static int end_site(void **unused)
{
    fake_end();
    return end(unused);
}

static void tell(uint8_t node, struct hf_driver_copies copies)
{
    struct hf_driver_reply reply = {.op = HF_OP_ENGINE_COPIES, .more = true, .copies = copies};
    fake.wall_ms = input.wall_ms;
    HF_NOTIFY(host, observe, host, slot(node), &reply);
    fake_tick(host);
    (void)fake_deliver(DB1);
    HF_NOTIFY(host, describe, host, &input);
}

static void see_from(uint8_t node, enum hf_site_role role, uint64_t term, uint8_t facts,
                     const char *failure)
{
    struct hf_driver_reply reply = {.op = HF_OP_ENGINE_SITE, .more = true};
    uint64_t own_id = state->instances[ORDERS].copy.site_id;
    reply.copies.other_site = (struct hf_site_view){
        {own_id ? own_id ^ 1 : 0, term, (uint8_t)role, 0}, facts | HF_SITE_ASKED};
    (void)snprintf(reply.text, sizeof(reply.text), "%s", failure);
    fake.wall_ms = input.wall_ms;
    HF_NOTIFY(host, observe, host, slot(node), &reply);
    fake_tick(host);
    (void)fake_deliver(DB1);
    HF_NOTIFY(host, describe, host, &input);
}

static const json_t *ask(enum hf_control_verb verb, uint16_t i, struct hf_control_request request)
{
    request.verb = verb;
    event = (struct hf_event_request){.verb = hf_control_verbs[verb].core_verb, .instance = i};
    json_decref(status);
    status = hf_copy_verb_judge(&input, &request, &event);
    return json_object_get(status, hf_json_bool(status, "ok") ? "data" : "error");
}

static void expect_text(const json_t *json, const char *key, const char *words)
{
    if (!strstr(hf_json_text(json, key), words))
        fail_msg("no \"%s\" in %s: %s", words, key, hf_json_text(json, key));
}

static void demote(void)
{
    decide(DB1, HF_COPY_DEMOTE, HF_REASON_DEMOTED, 0);
    enter(DB1, HF_ONLINE);
    input.wall_ms += 60000;
}

/* Every member has the log up to `position`, which is all that the other site has. */
static void stream(uint64_t position)
{
    TELL(DB1, .streams = true, .source_serves = true, .position = position,
         .source_position = position, .heard_ms = input.wall_ms);
    for (uint8_t n = DB2; n <= (uint8_t)DB3; n++)
        TELL(n, .streams = true, .source_rests = true, .position = position,
             .source_position = position, .heard_ms = input.wall_ms);
}

static void supersede(void)
{
    decide(DB1, HF_COPY_KEEP, HF_REASON_OTHER_SITE_SERVES, 0);
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++)
        enter(n, HF_OFFLINE);
}

static const json_t *end_of(const struct hf_control_follow *follow)
{
    json_decref(status);
    status = hf_control_follow_end(follow, &input);
    return json_object_get(status, hf_json_bool(status, "ok") ? "data" : "error");
}

static size_t count_warnings(void)
{
    json_auto_t *all = hf_status_warnings_json(&input);
    return json_array_size(all);
}

static const json_t *other_site(void)
{
    return json_object_get(json_object_get(orders(), "copy"), "other_site");
}

static void a_standby_is_healthy_and_takes_no_writes(void **unused)
{
    (void)unused;
    demote();
    stream(1000);
    assert_int_equal(count_warnings(), 0);
    assert_true(json_is_null(json_object_get(orders(), "primary")));
    assert_string_equal(str(orders(), "leader"), "orders@db1");
    assert_string_equal(str(orders(), "next"), "db2");
    assert_int_equal(json_array_size(json_object_get(orders(), "addresses")), 0);
    assert_string_equal(str(json_object_get(orders(), "copy"), "site"), "10.9.0.1");
    assert_true(hf_json_bool(json_object_get(orders(), "copy"), "standby"));
    assert_int_equal(json_array_size(json_object_get(other_site(), "addresses")), 3);
    assert_true(hf_json_bool(member("db1"), "standby_leader"));
    assert_true(why_says("orders is a standby with its leader on db1"));
    hf_verdict_status(&input, status);
    assert_string_equal(str(json_object_get(status, "health"), "severity"), "ok");

    input.self = DB1;
    json_auto_t *serving = hf_status_serving_json(&input), *routes = hf_status_routes_json(&input);
    hf_verdict_serving(&input, NULL, serving);
    const json_t *one = json_object_get(json_object_get(serving, "instances"), "orders");
    assert_false(hf_json_bool(one, "here"));
    assert_true(hf_json_bool(json_object_get(one, "health"), "available"));
    assert_int_equal(json_array_size(json_object_get(one, "replicas")), 1);
    one = json_object_get(json_object_get(routes, "instances"), "orders");
    assert_true(json_is_null(json_object_get(one, "primary")));
    assert_int_equal(json_array_size(json_object_get(one, "replicas")), 3);
}

static void the_standby_warns_of_lag_and_of_a_broken_link(void **unused)
{
    (void)unused;
    demote();
    stream(1000);
    input.wall_ms += 40000;
    TELL(DB1, .streams = true, .source_serves = true, .position = 2000, .source_position = 9000);
    TELL(DB2, .streams = true, .position = 1500, .source_position = 2000,
         .heard_ms = input.wall_ms);
    assert_true(warns("site-behind"));
    assert_int_equal(hf_json_int(json_object_get(member("db2"), "lag"), "bytes"), 7500);
    assert_int_equal(hf_json_int(json_object_get(member("db2"), "lag"), "ms"), 40000);
    TELL(DB1, .position = 2000);
    assert_false(warns("site-behind"));
    assert_non_null(strstr(advice("copy-cut-off", "hint"), "run: holdfast promote orders"));
}

static void the_primary_site_warns_too(void **unused)
{
    (void)unused;
    TELL(DB1, .position = 1000, .of[0].streams = true);
    assert_int_equal(count_warnings(), 0);
    TELL(DB1, .position = 5000, .of[0] = {.streams = true, .behind = 4000});
    input.wall_ms += 40000;
    TELL(DB1, .position = 9000, .of[0] = {.streams = true, .behind = 7000});
    assert_true(warns("site-behind"));
    assert_int_equal(hf_json_int(json_object_get(other_site(), "lag"), "ms"), 40000);
    TELL(DB1, .position = 9000, .of[0] = {.behind = 7000, .kept = 2048 * MIB});
    assert_false(warns("copy-cut-off")); /* it may be connecting to a new primary */
    input.wall_ms += 11000;
    assert_non_null(strstr(advice("copy-cut-off", "text"), "10.9.0.1, 10.9.0.2, 10.9.0.3"));
    assert_non_null(strstr(advice("copy-log-kept", "text"), "for the other site"));
}

static void a_switchover_needs_a_ready_site(void **unused)
{
    (void)unused;
    TELL(DB1, .position = 100 * MIB);
    assert_string_equal(str(ASK(DEMOTE, ORDERS, .switchover = true, .anyway = true), "code"),
                        "site-behind");
    TELL(DB1, .position = 100 * MIB, .site_ready = true,
         .of[0] = {.streams = true, .behind = 90 * MIB});
    assert_string_equal(str(ASK(DEMOTE, ORDERS, .switchover = true), "code"), "site-behind");
    TELL(DB1, .position = 100 * MIB, .of[0].streams = true);
    assert_string_equal(str(ASK(DEMOTE, ORDERS, .switchover = true), "code"), "site-not-ready");
    assert_null(ASK(DEMOTE, ORDERS, 0));
    assert_int_equal(event.verb, HF_VERB_DEMOTE);
    TELL(DB1, .position = 100 * MIB, .site_ready = true, .of[0].streams = true);
    see(HF_SITE_UNKNOWN, 0, 0, "10.9.0.1: certificate verify failed");
    expect_text(ASK(DEMOTE, ORDERS, .switchover = true), "text", "certificate verify failed");
    see(HF_SITE_STANDBY, 0, HF_SITE_REACHED, "");
    assert_null(ASK(DEMOTE, ORDERS, .switchover = true));
    assert_int_equal(event.verb, HF_VERB_HAND_OVER);
}

static void a_broken_direction_is_a_warning(void **unused)
{
    (void)unused;
    for (unsigned second = 0; second <= 10; second++, input.wall_ms += 1000) {
        TELL(DB1, .position = 100 * MIB, .of[0].streams = true);
        see(HF_SITE_STANDBY, 0, HF_SITE_REACHED, "10.9.0.3: connection refused");
        assert_int_equal(warns("site-unreachable"), second == 10);
    }
    assert_non_null(strstr(advice("site-unreachable", "text"), "10.9.0.3: connection refused"));
}

static void a_switchover_needs_both_directions(void **unused)
{
    (void)unused;
    state->instances[ORDERS].copy.site_id = 2;
    TELL(DB1, .position = 100 * MIB, .site_ready = true, .of[0].streams = true);
    see(HF_SITE_STANDBY, 0, HF_SITE_REACHED, "");
    assert_string_equal(str(ASK(DEMOTE, ORDERS, .switchover = true), "code"), "site-unreachable");
    see(HF_SITE_STANDBY, 0, HF_SITE_REACHED | HF_SITE_TOLD, "");
    assert_null(ASK(DEMOTE, ORDERS, .switchover = true));
    state->config_version++; /* the addresses may have changed */
    assert_string_equal(str(ASK(DEMOTE, ORDERS, .switchover = true), "code"), "site-unreachable");
}

static void the_cause_is_shown_while_nothing_replicates(void **unused)
{
    (void)unused;
    for (unsigned second = 0; second <= 10; second++, input.wall_ms += 1000)
        see(HF_SITE_UNKNOWN, 0, 0, "10.9.0.1: connection refused");
    assert_false(warns("site-unreachable")); /* the standby does not exist yet */
    state->instances[ORDERS].copy.site_heard = true;
    assert_non_null(strstr(advice("site-unreachable", "text"), "connection refused"));
}

static void a_former_primary_that_rejects_the_login_is_critical(void **unused)
{
    struct hf_copy_state *root = &state->instances[ORDERS].copy;
    (void)unused;
    root->site_term = 2;
    root->site_heard = true;
    see(HF_SITE_UNKNOWN, 0, 0, "10.9.0.1: connection refused");
    assert_false(warns("two-primaries"));
    see(HF_SITE_UNKNOWN, 0, HF_SITE_REJECTS, "10.9.0.1: password authentication failed");
    assert_non_null(strstr(advice("two-primaries", "text"), "password authentication failed"));
    root->site_followed = true;
    /* The standby may have been promoted, and have removed replicas.site. */
    for (unsigned second = 0; second <= 10; second++, input.wall_ms += 1000) {
        TELL(DB1, .position = 100 * MIB);
        see(HF_SITE_UNKNOWN, 0, HF_SITE_REJECTS, "10.9.0.1: no pg_hba.conf entry");
        assert_int_equal(warns("two-primaries"), second == 10);
    }
    TELL(DB1, .position = 100 * MIB, .of[0].streams = true);
    assert_false(warns("two-primaries"));
}

static void a_replica_can_see_the_second_primary(void **unused)
{
    (void)unused;
    state->instances[ORDERS].copy.site_term = 2;
    see(HF_SITE_UNKNOWN, 0, 0, "10.9.0.1: no route to host");
    see_from(DB2, HF_SITE_SERVES, 1, HF_SITE_TOLD, "");
    assert_true(warns("two-primaries"));
    see(HF_SITE_STANDBY, 1, HF_SITE_REACHED | HF_SITE_TOLD, "");
    assert_false(warns("two-primaries"));
}

static void promote_names_a_later_promotion_of_the_other_site(void **unused)
{
    (void)unused;
    state->instances[ORDERS].copy.unsure = true;
    enter(DB1, HF_RECOVERING);
    see(HF_SITE_PRIMARY, 5, 0, "");
    expect_text(ASK(PROMOTE, ORDERS, .dry_run = true), "text", "WAS PROMOTED LATER");
}

static void two_primaries_are_critical(void **unused)
{
    (void)unused;
    see(HF_SITE_SERVES, 1, HF_SITE_REACHED, "");
    state->instances[ORDERS].copy.site_term = 2;
    assert_false(warns("two-primaries")); /* that view is from before the switchover */
    see(HF_SITE_STANDBY, 1, HF_SITE_REACHED, "");
    assert_false(warns("two-primaries"));
    see(HF_SITE_SERVES, 1, HF_SITE_REACHED, "");
    assert_int_equal(hf_code_severity("two-primaries"), HF_SEVERITY_CRITICAL);
    assert_non_null(strstr(advice("two-primaries", "hint"), "This site was promoted later"));
    see(HF_SITE_UNKNOWN, 0, HF_SITE_STRANGER, "");
    assert_non_null(strstr(advice("two-primaries", "hint"), "cannot tell"));
}

static void a_switchover_ends_when_the_other_site_serves(void **unused)
{
    struct hf_control_follow follow;
    (void)unused;
    hf_control_follow_begin(&follow, HF_CONTROL_DEMOTE, ORDERS, HF_NODE_NONE, state);
    decide(DB1, HF_COPY_GIVE_WAY, HF_REASON_SITE_SWITCHOVER, slot(DB1));
    assert_null(end_of(&follow));
    demote();
    expect_text(end_of(&follow), "text", "run at that site: holdfast promote orders");
    follow.hands_over = state->instances[ORDERS].copy.offered = true;
    expect_text(end_of(&follow), "text", "is not known to accept writes");
    state->instances[slot(DB1)].since_ms = input.wall_ms - 29000;
    assert_null(end_of(&follow));
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++)
        state->instances[slot(n)].phase = HF_STRANDED;
    assert_null(end_of(&follow));
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++)
        state->instances[slot(n)].phase = HF_ONLINE;
    TELL(DB1, .streams = true, .source_rests = true, .rested_ms = input.wall_ms, .position = 1000,
         .source_position = 1000);
    assert_non_null(strstr(advice("no-primary", "text"), "the switchover of orders is waiting"));
    assert_string_equal(str(ASK(PROMOTE, ORDERS, 0), "code"), "not-accepted");
    expect_text(ASK(PROMOTE, ORDERS, .dry_run = true), "text", "MIGHT BE PROMOTING ITSELF");
    assert_string_equal(str(ASK(DEMOTE, ORDERS, .switchover = true), "code"), "is-standby");
    decide(DB1, HF_COPY_SURE, HF_REASON_NONE, 0);
    expect_text(end_of(&follow), "text", "orders switched over to the other site");
}

static void a_demotion_that_is_rolled_back_fails(void **unused)
{
    struct hf_control_follow follow;
    (void)unused;
    hf_control_follow_begin(&follow, HF_CONTROL_DEMOTE, ORDERS, HF_NODE_NONE, state);
    decide(DB1, HF_COPY_GIVE_WAY, HF_REASON_DEMOTED, slot(DB1));
    decide(DB1, HF_COPY_STAY, HF_REASON_SWITCHOVER_UNDONE, 0);
    enter(DB1, HF_ONLINE);
    assert_string_equal(str(end_of(&follow), "code"), "not-demoted");
    expect_text(end_of(&follow), "text", "rolled back");
}

static void a_primary_that_cannot_start_is_demoted_anyway(void **unused)
{
    struct hf_control_follow follow;
    (void)unused;
    state->instances[slot(DB1)].phase = HF_STRANDED;
    state->instances[slot(DB1)].owner = HF_NODE_NONE;
    assert_string_equal(str(ASK(DEMOTE, ORDERS, 0), "code"), "in-transition");
    expect_text(ASK(DEMOTE, ORDERS, .anyway = true, .dry_run = true), "text", "keep its data");
    assert_null(ASK(DEMOTE, ORDERS, .anyway = true));
    assert_string_equal(event.text, "anyway");
    hf_control_follow_begin(&follow, HF_CONTROL_DEMOTE, ORDERS, HF_NODE_NONE, state);
    decide(DB1, HF_COPY_KEEP, HF_REASON_OTHER_SITE_SERVES, 0);
    assert_null(end_of(&follow));
    state->instances[slot(DB2)].owner = state->instances[slot(DB3)].owner = HF_NODE_NONE;
    expect_text(end_of(&follow), "text", "holdfast rebuild orders");
}

static void promote_needs_no_confirmation_after_a_demotion(void **unused)
{
    (void)unused;
    demote();
    stream(1000);
    assert_string_equal(str(ASK(PROMOTE, ORDERS, 0), "code"), "other-site-serves");
    assert_string_equal(str(ASK(PROMOTE, slot(DB2), 0), "code"), "other-site-serves");
    TELL(DB1, .source_rests = true, .rested_ms = input.wall_ms, .position = 1000,
         .source_position = 1200);
    assert_string_equal(str(ASK(PROMOTE, ORDERS, 0), "code"), "not-accepted");
    TELL(DB1, .source_rests = true, .rested_ms = input.wall_ms, .position = 1200,
         .source_position = 1200);
    assert_null(ASK(PROMOTE, ORDERS, 0));
    assert_int_equal(event.instance, slot(DB1));
    assert_string_not_equal(event.text, "");
    assert_string_equal(str(ASK(PROMOTE, slot(DB2), 0), "code"), "not-accepted");
}

static void promote_chooses_the_eligible_member_with_the_most_log(void **unused)
{
    (void)unused;
    demote();
    TELL(DB1, .position = 1000);
    TELL(DB2, .position = 2000);
    TELL(DB3, .position = 3000);
    state->spec.instances[slot(DB3)].copies.never_promoted = true;
    assert_null(ASK(PROMOTE, ORDERS, .lose = UNKNOWN_LOSS));
    assert_int_equal(event.instance, slot(DB2));
    assert_null(ASK(PROMOTE, slot(DB3), .lose = UNKNOWN_LOSS));
    assert_int_equal(event.instance, slot(DB3));
    lose(DB1);
    lose(DB2);
    assert_string_equal(str(ASK(PROMOTE, ORDERS, 0), "code"), "no-replica-ready");
}

/* The other members keep hearing from the leader after the other site is gone. */
static void the_loss_survives_a_change_of_leader(void **unused)
{
    (void)unused;
    demote();
    stream(1000);
    uint64_t complete_ms = input.wall_ms;
    input.wall_ms += 2000;
    TELL(DB1, .streams = true, .source_serves = true, .position = 1000,
         .source_position = 1000 + 3 * MIB, .heard_ms = complete_ms);
    input.wall_ms += 100000;
    TELL(DB1, .position = 1000);
    TELL(DB2, .streams = true, .source_rests = true, .position = 1000, .source_position = 1000,
         .heard_ms = input.wall_ms);
    lose(DB1);
    decide(DB2, HF_COPY_LEAD, HF_REASON_SITE_LEADER, 0);
    TELL(DB2, .streams = true, .source_rests = true, .position = 1000, .source_position = 1000,
         .heard_ms = input.wall_ms); /* a late sample from the previous stream */
    TELL(DB2, .position = 1000);
    const json_t *answer = ASK(PROMOTE, ORDERS, .dry_run = true);
    assert_int_equal(hf_json_uint(answer, "after_ms"), complete_ms);
    expect_text(answer, "text", "orders@db2 might be missing acknowledged commits: all after");
    expect_text(answer, "text", "last answered 101 s ago");
    expect_text(answer, "text", "At least 3");
}

static void a_new_leader_does_not_take_the_old_one_for_the_other_site(void **unused)
{
    (void)unused;
    demote();
    stream(1000);
    decide(DB2, HF_COPY_LEAD, HF_REASON_SITE_LEADER, 0);
    assert_int_equal(count_warnings(), 0);
    assert_true(json_is_null(json_object_get(other_site(), "role")));
    assert_string_equal(str(ASK(PROMOTE, ORDERS, 0), "code"), "not-accepted");
}

static void a_member_that_lags_does_not_inherit_the_leaders_time(void **unused)
{
    (void)unused;
    demote();
    stream(1000);
    uint64_t complete_ms = input.wall_ms;
    input.wall_ms += 20000;
    TELL(DB1, .streams = true, .source_serves = true, .position = 5000, .source_position = 5000,
         .heard_ms = input.wall_ms);
    TELL(DB2, .streams = true, .position = 3000, .source_position = 5000);
    TELL(DB1, .position = 5000);
    const json_t *answer = ASK(PROMOTE, slot(DB2), .dry_run = true);
    assert_int_equal(hf_json_uint(answer, "after_ms"), complete_ms);
    expect_text(answer, "text", "orders@db1 has more complete data");
}

static void a_clean_shutdown_needs_only_a_confirmation(void **unused)
{
    (void)unused;
    demote();
    stream(1000);
    TELL(DB1, .source_stopped = true, .position = 1200);
    const json_t *answer = ASK(PROMOTE, ORDERS, 0);
    assert_true(hf_json_bool(answer, "source_stopped"));
    expect_text(answer, "text", "Nothing is lost, provided that");
    expect_text(answer, "hint", "--yes");
    assert_null(ASK(PROMOTE, ORDERS, .lose = "the old primary stays stopped"));
    assert_false(hf_json_bool(ASK(PROMOTE, slot(DB2), 0), "source_stopped"));
}

static void promote_ends_the_wait_for_the_other_site(void **unused)
{
    (void)unused;
    decide(DB1, HF_COPY_DOUBT, HF_REASON_NONE, 1);
    enter(DB1, HF_RECOVERING);
    assert_non_null(strstr(advice("site-unheard", "hint"), "`holdfast promote orders`"));
    expect_text(ASK(PROMOTE, ORDERS, 0), "text", "MUST BE OFF");
    assert_null(ASK(PROMOTE, ORDERS, .lose = UNKNOWN_LOSS));
    assert_int_equal(event.instance, slot(DB1));
    decide(DB1, HF_COPY_VACATE, HF_REASON_NODE_LOST, 0);
    expect_text(ASK(PROMOTE, ORDERS, 0), "hint", "No primary has been elected yet");
}

static void engine_is_up(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    (void)node;
    (void)instance;
    ret->engine_up = true;
}

static void a_permitted_start_does_not_wait_for_the_other_site(void **unused)
{
    struct hf_control_follow follow;
    (void)unused;
    decide(DB1, HF_COPY_DOUBT, HF_REASON_NONE, 1);
    enter(DB1, HF_RECOVERING);
    hf_control_follow_begin(&follow, HF_CONTROL_ONLINE, ORDERS, HF_NODE_NONE, state);
    see(HF_SITE_UNKNOWN, 0, 0, "10.9.0.1: connection refused");
    assert_true(warns("site-unheard"));
    see(HF_SITE_STANDBY, 0, HF_SITE_REACHED | HF_SITE_CONFIRMED, "");
    assert_false(warns("site-unheard"));
    fake.local_view = engine_is_up;
    for (unsigned second = 0; second <= 40; second++, input.wall_ms += 1000) {
        see(HF_SITE_UNKNOWN, 0, 0, "10.9.0.1: connection refused");
        assert_false(warns("site-unheard"));
        assert_null(end_of(&follow));
    }
    fake.local_view = NULL; /* the next start needs a new answer */
    see(HF_SITE_UNKNOWN, 0, 0, "10.9.0.1: connection refused");
    assert_string_equal(str(end_of(&follow), "code"), "site-unheard");
}

static void a_superseded_site_rejoins_with_recopy(void **unused)
{
    struct hf_control_follow follow;
    (void)unused;
    assert_string_equal(str(ASK(RECOPY, ORDERS, 0), "code"), "is-replicated");
    supersede();
    assert_int_equal(count_warnings(), 1);
    assert_non_null(strstr(advice("superseded", "hint"), "run: holdfast rebuild orders"));
    assert_true(why_says("holdfast rebuild orders"));
    hf_control_follow_begin(&follow, HF_CONTROL_ONLINE, ORDERS, HF_NODE_NONE, state);
    expect_text(end_of(&follow), "hint", "holdfast rebuild orders");
    expect_text(ASK(RECOPY, ORDERS, 0), "text", "PERMANENTLY LOST");
    assert_null(ASK(RECOPY, ORDERS, .lose = "orders"));

    hf_control_follow_begin(&follow, HF_CONTROL_RECOPY, ORDERS, HF_NODE_NONE, state);
    struct hf_change rejoin = {.type = HF_CHANGE_COPY, .instance = ORDERS, .phase = HF_COPY_REJOIN};
    assert_true(hf_copy_apply(state, &rejoin, input.wall_ms));
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++) {
        assert_null(end_of(&follow));
        enter(n, HF_ONLINE);
    }
    assert_null(end_of(&follow));
    stream(1000);
    expect_text(end_of(&follow), "text", "orders is replicating from the other site");
}

static void move_and_drain_do_not_wait_for_a_primary(void **unused)
{
    struct hf_control_follow move, drain;
    (void)unused;
    demote();
    assert_null(hf_status_refuse_move(&input, ORDERS, DB2));
    hf_control_follow_begin(&move, HF_CONTROL_MOVE, ORDERS, DB2, state);
    hf_control_follow_begin(&drain, HF_CONTROL_DRAIN, HF_INSTANCE_NONE, DB1, state);
    state->nodes[DB1].drained = true;
    assert_null(end_of(&drain));
    decide(DB2, HF_COPY_LEAD, HF_REASON_SITE_LEADER, 0);
    expect_text(end_of(&move), "text", "with its leader on db2");
    enter(DB1, HF_STRANDED);
    expect_text(end_of(&drain), "text", "1 replica stopped");
}

static void removing_the_site_names_the_instance(void **unused)
{
    struct hf_reason reason = hf_reason_make(HF_REASON_CONFIG_NO_PRIMARY);
    (void)unused;
    reason.instance = slot(DB2);
    json_auto_t *refusal = hf_apply_refusal(&reason, state, &state->spec);
    expect_text(json_object_get(refusal, "error"), "text", "'holdfast promote orders'");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SITE_TEST(a_standby_is_healthy_and_takes_no_writes),
        SITE_TEST(the_standby_warns_of_lag_and_of_a_broken_link),
        SITE_TEST(the_primary_site_warns_too),
        SITE_TEST(a_switchover_needs_a_ready_site),
        SITE_TEST(a_broken_direction_is_a_warning),
        SITE_TEST(a_switchover_needs_both_directions),
        SITE_TEST(the_cause_is_shown_while_nothing_replicates),
        SITE_TEST(a_former_primary_that_rejects_the_login_is_critical),
        SITE_TEST(a_replica_can_see_the_second_primary),
        SITE_TEST(promote_names_a_later_promotion_of_the_other_site),
        SITE_TEST(two_primaries_are_critical),
        SITE_TEST(a_switchover_ends_when_the_other_site_serves),
        SITE_TEST(a_demotion_that_is_rolled_back_fails),
        SITE_TEST(a_primary_that_cannot_start_is_demoted_anyway),
        SITE_TEST(promote_needs_no_confirmation_after_a_demotion),
        SITE_TEST(promote_chooses_the_eligible_member_with_the_most_log),
        SITE_TEST(the_loss_survives_a_change_of_leader),
        SITE_TEST(a_new_leader_does_not_take_the_old_one_for_the_other_site),
        SITE_TEST(a_member_that_lags_does_not_inherit_the_leaders_time),
        SITE_TEST(a_clean_shutdown_needs_only_a_confirmation),
        SITE_TEST(promote_ends_the_wait_for_the_other_site),
        SITE_TEST(a_permitted_start_does_not_wait_for_the_other_site),
        SITE_TEST(a_superseded_site_rejoins_with_recopy),
        SITE_TEST(move_and_drain_do_not_wait_for_a_primary),
        SITE_TEST(removing_the_site_names_the_instance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
