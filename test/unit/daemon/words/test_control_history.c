/*
 * The answer to history, and what why takes from it, from records written by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/words/history.h"
#include "unit/daemon/status/test_control_world.h"

/* Counted from when it was noticed; disks and address side by side, the engine after both. */
static void assert_phases(const json_t *record)
{
    static const struct {
        const char *name;
        int at_ms, took_ms;
    } wanted[] = {{"noticed", 0, 0},    {"decided", 130, 0},     {"reservation taken", 138, 8},
                  {"mounted", 206, 68}, {"address up", 166, 28}, {"recovered", 771, 565},
                  {"online", 810, 0}};
    const json_t *phases = json_object_get(record, "phases");
    assert_int_equal(json_array_size(phases), sizeof(wanted) / sizeof(wanted[0]));
    for (size_t i = 0; i < json_array_size(phases); i++) {
        const json_t *phase = json_array_get(phases, i);
        assert_string_equal(str(phase, "name"), wanted[i].name);
        assert_int_equal(json_integer_value(json_object_get(phase, "at_ms")), wanted[i].at_ms);
        assert_int_equal(json_integer_value(json_object_get(phase, "took_ms")), wanted[i].took_ms);
    }
}

static void history_is_filtered_and_counted(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_history_record lost = {
        .type = HF_CHANGE_NODE_LOST, .node = DB1, .node2 = HF_NODE_NONE};
    struct hf_history_record assign = {
        .type = HF_CHANGE_ASSIGN, .instance = MSGBOX, .node = DB3, .node2 = DB1, .generation = 18};
    struct hf_history_record online = {
        .type = HF_CHANGE_PHASE, .instance = MSGBOX, .phase = HF_ONLINE, .number = 810};
    online.timings[HF_TIMING_ACQUIRE] = 8;
    online.timings[HF_TIMING_MOUNT] = 68;
    online.timings[HF_TIMING_ADDRESS] = 28;
    online.timings[HF_TIMING_ENGINE] = 565;
    online.timings[HF_TIMING_TOTAL] = 680;
    world_remember(state, &lost);
    world_remember(state, &assign);
    world_remember(state, &online);
    json_t *all = hf_history_json(state, HF_INSTANCE_NONE, 10);
    assert_int_equal(json_array_size(json_object_get(all, "records")), 3);
    json_decref(all);
    json_t *msgbox = hf_history_json(state, MSGBOX, 10);
    const json_t *records = json_object_get(msgbox, "records");
    assert_int_equal(json_array_size(records), 2);
    assert_string_equal(str(json_array_get(records, 0), "text"),
                        "db3 takes over from db1 (generation 18)");
    assert_int_equal(json_integer_value(json_object_get(json_array_get(records, 1), "outage_ms")),
                     810);
    assert_phases(json_array_get(records, 1));
    assert_true(json_is_false(json_object_get(json_array_get(records, 1), "planned")));
    json_decref(msgbox);
    json_t *one = hf_history_json(state, HF_INSTANCE_NONE, 1);
    assert_string_equal(str(json_array_get(json_object_get(one, "records"), 0), "text"), "online");
    json_decref(one);
    assign.reason.code = HF_REASON_FIRST_START; /* that interrupted nobody */
    world_remember(state, &assign);
    world_remember(state, &online);
    one = hf_history_json(state, HF_INSTANCE_NONE, 1);
    assert_true(json_is_true(
        json_object_get(json_array_get(json_object_get(one, "records"), 0), "planned")));
    json_decref(one);
    free(state);
}

static void expect_newest(struct hf_state *state, const struct hf_history_record *record,
                          const char *text)
{
    world_remember(state, record);
    json_t *history = hf_history_json(state, HF_INSTANCE_NONE, 1);
    assert_string_equal(str(json_array_get(json_object_get(history, "records"), 0), "text"), text);
    json_decref(history);
}

/* No administrator did it, and the instance left no node. */
static void what_is_tried_again(void **unused)
{
    static const enum hf_reason_code by_itself[] = {HF_REASON_RETRY, HF_REASON_MENDED};
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_history_record wanted = {.type = HF_CHANGE_WANTED, .instance = MSGBOX};
    struct hf_history_record assign = {
        .type = HF_CHANGE_ASSIGN, .instance = MSGBOX, .node = DB3, .node2 = DB1, .generation = 18};
    for (unsigned k = 0; k < 2; k++) {
        wanted.reason.code = assign.reason.code = (uint16_t)by_itself[k];
        expect_newest(state, &wanted, "retrying");
        expect_newest(state, &assign, "started on db3 (generation 18)");
    }
    wanted.reason.code = HF_REASON_REQUESTED_ONLINE;
    expect_newest(state, &wanted, "start requested");
    wanted.reason.code = HF_REASON_REQUESTED_OFFLINE;
    expect_newest(state, &wanted, "stop requested");
    free(state);
}

static void time_offline_is_no_part_of_a_start(void **unused)
{
    static const struct hf_history_record records[] = {
        {.type = HF_CHANGE_WANTED, .wall_ms = 1000, .reason.code = HF_REASON_REQUESTED_OFFLINE},
        {.type = HF_CHANGE_WANTED, .wall_ms = 25700, .reason.code = HF_REASON_REQUESTED_ONLINE},
        {.type = HF_CHANGE_ASSIGN, .wall_ms = 25710, .reason.code = HF_REASON_REQUESTED_ONLINE},
        {.type = HF_CHANGE_PHASE, .wall_ms = 27000, .phase = HF_ONLINE, .number = 26000},
    };
    (void)unused;
    for (unsigned forgotten = 0; forgotten < 2; forgotten++) {
        struct hf_state *state = world_new();
        for (unsigned r = forgotten; r < 4; r++) {
            struct hf_history_record record = records[r];
            record.instance = MSGBOX;
            world_remember(state, &record);
        }
        state->instances[MSGBOX].takeover.noticed_ms = 1000;
        state->instances[MSGBOX].takeover.online_ms = 27000;
        assert_int_equal(hf_last_outage(state, MSGBOX).ms, 1300);
        assert_int_equal(hf_takeover_outage(state, MSGBOX).ms, 1300);
        json_t *last = hf_status_last_json(state);
        assert_string_equal(str(last, "instance"), "msgbox");
        assert_int_equal(json_integer_value(json_object_get(last, "outage_ms")), 0);
        json_decref(last);
        free(state);
    }
}

static void remember(struct hf_state *state, enum hf_change_type type, uint16_t instance,
                     enum hf_reason_code code, uint64_t wall_ms)
{
    struct hf_history_record record = {
        .type = (uint8_t)type, .instance = instance, .wall_ms = wall_ms};
    record.reason = hf_reason_node(code, DB1);
    record.phase = HF_ONLINE;
    record.number = type == HF_CHANGE_PHASE ? 2000 : 0;
    world_remember(state, &record);
}

/* msgbox was served; a regime begins at 59 s; at 69 s it is started, and serves 2 s later. main,
 * cleared: why each was found stopped at 59 s; HF_REASON_NONE = it was not. */
static struct hf_state *served_again(enum hf_reason_code main, enum hf_reason_code cleared,
                                     enum hf_reason_code cause)
{
    struct hf_state *state = world_new();
    remember(state, HF_CHANGE_PHASE, MSGBOX, HF_REASON_NONE, 1000);
    remember(state, HF_CHANGE_REGIME, HF_INSTANCE_NONE, HF_REASON_NEW_REGIME, 59000);
    remember(state, HF_CHANGE_NODE_LOST, HF_INSTANCE_NONE, HF_REASON_NODE_LOST, 59000);
    if (cleared != HF_REASON_NONE)
        remember(state, HF_CHANGE_CLEARED, MSGBOX, cleared, 59000);
    if (main != HF_REASON_NONE)
        remember(state, HF_CHANGE_CLEARED, MAIN, main, 59000);
    remember(state, HF_CHANGE_ASSIGN, MSGBOX, cause, 69000);
    remember(state, HF_CHANGE_PHASE, MSGBOX, HF_REASON_NONE, 71000);
    state->instances[MSGBOX].takeover.cause = hf_reason_node(cause, DB1);
    state->instances[MSGBOX].takeover.noticed_ms = 69000;
    state->instances[MSGBOX].takeover.online_ms = 71000;
    return state;
}

/* By history, why and status alike. Frees state. */
static void expect_outage(struct hf_state *state, int ms)
{
    struct hf_status_input input = world_input(state);
    json_t *history = hf_history_json(state, MSGBOX, 1), *why = hf_why_json(&input, MSGBOX);
    json_t *last = hf_status_last_json(state);
    const json_t *online = json_array_get(json_object_get(history, "records"), 0);
    const json_t *noticed = by(json_object_get(why, "timeline"), "kind", "noticed");
    assert_int_equal(json_integer_value(json_object_get(online, "outage_ms")), ms);
    assert_int_equal(json_integer_value(json_object_get(why, "outage_ms")), ms);
    assert_int_equal(json_integer_value(json_object_get(last, "outage_ms")), ms);
    assert_int_equal(strstr(str(online, "text"), "unknown") != NULL, ms == 0);
    assert_int_equal(strstr(str(noticed, "text"), "unknown") != NULL, ms == 0);
    json_decref(history);
    json_decref(why);
    json_decref(last);
    free(state);
}

static void no_outage_is_too_short(void **unused)
{
    static const enum hf_reason_code undated[] = {HF_REASON_QUORUM_FORCED, HF_REASON_QUORUM_LOST,
                                                  HF_REASON_COLD_START, HF_REASON_STOPPED_ON_OWNER,
                                                  HF_REASON_DAEMON_LOST};
    const enum hf_reason_code none = HF_REASON_NONE, lost = HF_REASON_NODE_LOST;
    (void)unused;
    for (unsigned k = 0; k < sizeof(undated) / sizeof(undated[0]); k++) {
        expect_outage(served_again(none, none, undated[k]), 0);
        expect_outage(served_again(none, undated[k], HF_REASON_WAITS_FOR), 0);
    }
    expect_outage(served_again(none, lost, HF_REASON_WAITS_FOR), 13100);
    expect_outage(served_again(HF_REASON_QUORUM_LOST, lost, HF_REASON_WAITS_FOR), 0);
    expect_outage(served_again(HF_REASON_QUORUM_LOST, none, lost), 3100);
    struct hf_state *four = served_again(HF_REASON_QUORUM_LOST, none, lost);
    strcpy(four->spec.nodes[3].name, "db4");
    expect_outage(four, 0);
}

static void what_was_decided_late_says_so(void **unused)
{
    (void)unused;
    for (unsigned late = 0; late < 2; late++) {
        enum hf_reason_code why = late ? HF_REASON_QUORUM_LOST : HF_REASON_NODE_LOST;
        struct hf_state *state = served_again(HF_REASON_NONE, why, why);
        json_t *history = hf_history_json(state, HF_INSTANCE_NONE, 4);
        for (size_t r = 0; r < 2; r++) {
            const json_t *record = json_array_get(json_object_get(history, "records"), r);
            assert_int_equal(strstr(str(record, "text"), "recorded late") != NULL, late);
        }
        json_decref(history);
        free(state);
    }
}

static void no_order_chose_the_target_of_a_move(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_history_record assign = {.type = HF_CHANGE_ASSIGN, .instance = MSGBOX, .node = DB3};
    assign.choice = hf_reason_node(HF_REASON_TAKES_OVER_NEXT, DB3);
    for (uint8_t asked = DB2; asked <= DB3; asked++) {
        assign.reason = hf_reason_node(HF_REASON_REQUESTED_MOVE, asked);
        world_remember(state, &assign);
        json_t *history = hf_history_json(state, MSGBOX, 1);
        const json_t *choice =
            json_object_get(json_array_get(json_object_get(history, "records"), 0), "choice");
        assert_string_equal(str(choice, "code"), "takes-over-next");
        assert_int_equal(strstr(str(choice, "text"), "target of the move") != NULL, asked == DB3);
        json_decref(history);
    }
    free(state);
}

/* Every record of every kind has a text, also with slots that are empty or out of range. */
static void history_of_anything(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    for (unsigned n = 0; n < HF_HISTORY_MAX + 100; n++) {
        struct hf_history_record record = {.type = (uint8_t)(n % 256), .phase = (uint8_t)(n % 11)};
        record.instance = (uint16_t)(n % 2 ? HF_INSTANCE_NONE : n);
        record.node = (uint8_t)(n % 3 ? n % 256 : HF_NODE_NONE);
        record.node2 = (uint8_t)(n % 5);
        record.reason.code = (uint16_t)n;
        world_remember(state, &record);
    }
    json_t *all = hf_history_json(state, HF_INSTANCE_NONE, HF_HISTORY_MAX);
    assert_int_equal(json_array_size(json_object_get(all, "records")), HF_HISTORY_MAX);
    for (size_t i = 0; i < HF_HISTORY_MAX; i++)
        assert_true(json_is_object(json_array_get(json_object_get(all, "records"), i)));
    json_decref(all);
    free(state);
}

static void remember_power(struct hf_state *state, uint8_t node, enum hf_reason_code code,
                           uint64_t wall_ms)
{
    struct hf_history_record record = {.type = HF_CHANGE_POWER, .node = node, .wall_ms = wall_ms};
    record.reason = hf_reason_node(code, node);
    record.reason.node2 = DB2;
    world_remember(state, &record);
}

static size_t count_attempts(const struct hf_status_input *input)
{
    json_t *why = hf_why_json(input, MSGBOX);
    size_t count = json_array_size(json_object_get(why, "fence_attempts"));
    json_decref(why);
    return count;
}

static uint64_t fenced_ms(const struct hf_status_input *input)
{
    json_auto_t *why = hf_why_json(input, MSGBOX);
    const json_t *attempts = json_object_get(why, "fence_attempts");
    return (uint64_t)json_integer_value(json_object_get(json_array_get(attempts, 0), "time_ms"));
}

static void fencing_precedes_the_early_takeover_that_needed_it(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    struct hf_takeover *takeover = &state->instances[MSGBOX].takeover;
    takeover->to = DB2;
    takeover->cause.code = HF_REASON_HEARTBEAT_STOPPED;
    remember_power(state, DB1, HF_REASON_POWER_WAS_OFF, takeover->decided_ms + 250);
    assert_int_equal(fenced_ms(&input), takeover->decided_ms + 250); /* with a reservation */
    state->spec.instances[MSGBOX].disks[0].type = HF_FS_NFS;
    assert_int_equal(fenced_ms(&input), takeover->decided_ms);
    free(state);
}

/* Of the node that the instance had, since that node was last up. */
static void why_tells_what_was_done_to_fence(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    struct hf_instance_state *msgbox = &state->instances[MSGBOX];
    struct hf_history_record up = {
        .type = HF_CHANGE_NODE_UP, .node = DB1, .wall_ms = WORLD_NOW_MS - 80000};
    msgbox->phase = HF_STRANDED;
    msgbox->owner = HF_NODE_NONE;
    msgbox->last_owner = DB1;
    remember_power(state, DB1, HF_REASON_POWER_BEGINS, WORLD_NOW_MS - 90000);
    world_remember(state, &up);
    remember_power(state, DB1, HF_REASON_POWER_BEGINS, WORLD_NOW_MS - 900);
    remember_power(state, DB3, HF_REASON_POWER_BEGINS, WORLD_NOW_MS - 800);
    remember_power(state, DB1, HF_REASON_POWER_FAILED, WORLD_NOW_MS - 700);
    json_t *why = hf_why_json(&input, MSGBOX);
    const json_t *attempts = json_object_get(why, "fence_attempts");
    assert_int_equal(json_array_size(attempts), 2);
    assert_string_equal(str(json_array_get(attempts, 0), "text"), "db2 is powering off db1");
    assert_string_equal(str(json_array_get(attempts, 1), "text"),
                        "db2 could not power off db1: the fence agent failed");
    json_decref(why);
    up.wall_ms = WORLD_NOW_MS - 100; /* it is back: the takeover is told as before */
    world_remember(state, &up);
    remember_power(state, DB1, HF_REASON_POWER_BEGINS, WORLD_NOW_MS - 50);
    msgbox->phase = HF_ONLINE;
    msgbox->takeover.from = DB1;
    msgbox->takeover.decided_ms = WORLD_NOW_MS - 800;
    assert_int_equal(count_attempts(&input), 2);
    msgbox->takeover.cause.code = HF_REASON_REQUESTED_MOVE;
    assert_int_equal(count_attempts(&input), 0);
    free(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(history_is_filtered_and_counted),
        cmocka_unit_test(what_is_tried_again),
        cmocka_unit_test(time_offline_is_no_part_of_a_start),
        cmocka_unit_test(history_of_anything),
        cmocka_unit_test(why_tells_what_was_done_to_fence),
        cmocka_unit_test(fencing_precedes_the_early_takeover_that_needed_it),
        cmocka_unit_test(no_outage_is_too_short),
        cmocka_unit_test(what_was_decided_late_says_so),
        cmocka_unit_test(no_order_chose_the_target_of_a_move),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
