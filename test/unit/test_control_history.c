/*
 * The answer to history, and what why takes from it, from records written by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "daemon/words/history.h"
#include "test_control_world.h"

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
        expect_newest(state, &wanted, "tried again");
        expect_newest(state, &assign, "started on db3 (generation 18)");
    }
    wanted.reason.code = HF_REASON_REQUESTED_ONLINE;
    expect_newest(state, &wanted, "an administrator changed whether it is to be online");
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
        free(state);
    }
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
    assert_string_equal(str(json_array_get(attempts, 0), "text"), "db2 switches db1 off");
    assert_string_equal(str(json_array_get(attempts, 1), "text"),
                        "db2 could not switch db1 off: the fence agent failed");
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
        cmocka_unit_test(history_is_filtered_and_counted),    cmocka_unit_test(what_is_tried_again),
        cmocka_unit_test(time_offline_is_no_part_of_a_start), cmocka_unit_test(history_of_anything),
        cmocka_unit_test(why_tells_what_was_done_to_fence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
