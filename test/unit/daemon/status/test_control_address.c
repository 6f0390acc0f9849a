/*
 * What history and status say of an instance's address that its owner lost.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/status/status.h"
#include "daemon/words/history.h"
#include "test_control_world.h"

static json_t *with_address(const struct hf_state *state, int64_t time_ms, const char *instance,
                            uint32_t count)
{
    json_t *all = hf_history_json(state, HF_INSTANCE_NONE, count);
    json_t *kept = json_pack("{s:i, s:I, s:s, s:s}", "index", 7, "time_ms", (json_int_t)time_ms,
                             "code", "address-put-back", "by", "msgbox db1");
    hf_history_add_address(all, kept, instance, count);
    json_decref(kept);
    return all;
}

static void expect_address(const struct hf_state *state, int64_t time_ms, const char *instance,
                           uint32_t count, size_t size, int place)
{
    json_t *all = with_address(state, time_ms, instance, count);
    const json_t *records = json_object_get(all, "records");
    assert_int_equal(json_array_size(records), size);
    for (size_t i = 0; i < size; i++) {
        const json_t *one = json_array_get(records, i);
        assert_int_equal(strcmp(str(one, "kind"), "address-put-back") == 0, (int)i == place);
        if ((int)i != place)
            continue;
        assert_string_equal(str(one, "instance"), "msgbox");
        assert_string_equal(str(one, "node"), "db1");
        assert_string_equal(str(one, "text"),
                            "the virtual IP address disappeared from db1 and was restored");
    }
    json_decref(all);
}

/* Where its time puts it, and never one more than was asked for. */
static void an_address_that_was_put_back(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    for (unsigned n = 1; n <= 3; n++) {
        struct hf_history_record lost = {
            .type = HF_CHANGE_NODE_LOST, .node = DB1, .node2 = HF_NODE_NONE, .wall_ms = n * 100};
        world_remember(state, &lost);
    }
    expect_address(state, 250, "", 10, 4, 2);
    expect_address(state, 350, "msgbox", 10, 4, 3);
    expect_address(state, 250, "main", 10, 3, -1);
    expect_address(state, 250, "", 3, 3, 1);
    expect_address(state, 50, "", 10, 4, 0);
    expect_address(state, 50, "", 3, 3, -1);
    free(state);
}

static const json_t *lost_address(const json_t *warnings)
{
    for (size_t i = 0; i < json_array_size(warnings); i++)
        if (strcmp(str(json_array_get(warnings, i), "code"), "address-lost") == 0)
            return json_array_get(warnings, i);
    return NULL;
}

/* By what its owner tells, and only by that. */
static void an_address_that_cannot_be_put_back(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    uint8_t owner = state->instances[MSGBOX].owner, other = owner == DB3 ? DB1 : DB3;
    input.notes = notes;
    for (unsigned round = 0; round < 4; round++) {
        uint8_t node = round ? owner : other;
        notes[node] = json_pack("{s:{s:{s:s, s:b, s:b}}}", "addresses", "msgbox", "text",
                                "it is down", "used", round == 2, "removed", round == 3);
        json_t *warnings = hf_status_warnings_json(&input);
        const json_t *lost = lost_address(warnings);
        assert_int_equal(lost != NULL, round > 0);
        if (lost) {
            assert_string_equal(str(lost, "instance"), "msgbox");
            assert_non_null(strstr(str(lost, "text"), "it is down"));
            assert_int_equal(strstr(str(lost, "hint"), "arping") != NULL, round == 2);
            assert_int_equal(strstr(str(lost, "hint"), "that removes the address") != NULL,
                             round == 3);
        }
        json_decref(warnings);
        json_decref(notes[node]);
        notes[node] = NULL;
    }
    free(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_address_that_was_put_back),
        cmocka_unit_test(an_address_that_cannot_be_put_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
