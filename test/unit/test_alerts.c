/* From a state and the warnings of `status` to letters: what they say, and the bounds of a book. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/alerts/letter.h"
#include "daemon/alerts/parts.h"
#include "daemon/status/warning.h"
#include "test_control_world.h"

static struct hf_state *state;
static struct hf_book *book;
static struct hf_watch watch;
static json_t *seen; /* warnings beside those of the state */
static uint64_t now_ms;

static void pass(unsigned seconds)
{
    static struct hf_sight sight;
    for (; seconds; seconds--) {
        struct hf_status_input input = world_input(state);
        input.view.votes = input.view.expected - !state->nodes[DB1].up;
        input.wall_ms += now_ms += 1000;
        json_t *warnings = hf_status_warnings_json(&input);
        hf_sight_begin(&sight, state, book, input.wall_ms);
        hf_sight_add(&sight, state, warnings, HF_NODE_NONE);
        hf_sight_add(&sight, state, seen, DB3);
        struct hf_desk desk = {state, "demo", "db3", input.wall_ms, sight.items};
        struct hf_pen pen = {DB3, 1, 0, hf_letter_head, hf_letter_body, &desk};
        if (hf_rule_watch(&watch, book, &sight.scene, (struct hf_mood){0}, now_ms))
            assert_true(hf_rule_write(&watch, book, &sight.scene, &pen));
        hf_sight_end(&sight);
        json_decref(warnings);
    }
}

static const json_t *letter(unsigned at)
{
    assert_true(at < book->letter_count);
    return book->letters[at].body;
}

static bool says(unsigned at, const char *part, const char *words)
{
    char *text = json_dumps(json_object_get(letter(at), part), JSON_ENCODE_ANY);
    bool found = strstr(text, words) != NULL;
    if (!found)
        print_error("%s has no \"%s\": %s\n", part, words, text);
    free(text);
    return found;
}

static void serve(uint16_t i, uint8_t node)
{
    state->instances[i].phase = HF_ONLINE;
    state->instances[i].owner = node;
    state->instances[i].excluded = 0;
}

static void take_over(uint16_t i, enum hf_reason_code cause)
{
    struct hf_takeover *takeover = &state->instances[i].takeover;
    *takeover = state->instances[MSGBOX].takeover;
    takeover->cause = hf_reason_node(cause, DB1);
    takeover->noticed_ms = takeover->decided_ms = WORLD_NOW_MS + now_ms + 1;
    takeover->online_ms = takeover->decided_ms + 500;
    serve(i, DB3);
    world_remember(state, &(struct hf_history_record){.type = HF_CHANGE_ASSIGN,
                                                      .instance = i,
                                                      .wall_ms = takeover->decided_ms,
                                                      .reason = takeover->cause});
}

static void lose_db1(void)
{
    state->nodes[DB1].up = false;
    state->nodes[DB1].since_ms = WORLD_NOW_MS + now_ms;
}

/* All is well, and nothing is told of that, nor of the takeover before alerts began. */
static int set_up(void **unused)
{
    (void)unused;
    state = world_new();
    state->instance_end = SSO + 1;
    state->node_end = DB3 + 1;
    state->nodes[DB1].up = true;
    for (uint16_t i = 0; i <= SSO; i++)
        state->spec.instances[i].possible = 0;
    book = hf_book_new();
    memset(&watch, 0, sizeof(watch));
    seen = json_array();
    now_ms = 0;
    serve(MAIN, DB2);
    take_over(MSGBOX, HF_REASON_NODE_LOST);
    pass(30);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    hf_book_free(book);
    json_decref(seen);
    free(state);
    return 0;
}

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

static void a_start_after_a_full_stop_is_told_without_a_time(void **unused)
{
    (void)unused;
    take_over(MAIN, HF_REASON_COLD_START);
    pass(8);
    assert_true(says(0, "code", "cold-start") && says(0, "done", "on db3, and is served\""));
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

static void restarts_one_after_the_other_are_one_trouble(void **unused)
{
    (void)unused;
    struct hf_instance_state *main_ = &state->instances[MAIN];
    main_->takeover.cause = hf_reason_node(HF_REASON_ENGINE_EXITED, DB2);
    for (unsigned restart = 0; restart < 5; restart++) {
        main_->restarts[main_->restart_count++] = WORLD_NOW_MS + now_ms;
        main_->attempt++;
        pass(120);
    }
    assert_int_equal(book->letter_count, 1);
    assert_true(says(0, "what", "ended unexpectedly"));
    pass(600);
    assert_true(says(1, "kind", "over"));
}

static void see(const char *code, const char *text, const char *instance)
{
    json_object_set_new(hf_warning(seen, code, "%s", text), "instance", json_string(instance));
}

static void what_is_brief_is_not_told_and_more_of_the_same_is_gathered(void **unused)
{
    (void)unused;
    see("disk-fills", "first", "msgbox");
    pass(3);
    json_array_clear(seen);
    pass(60);
    assert_int_equal(book->letter_count, 0);
    see("disk-fills", "first", "msgbox");
    pass(30);
    see("disk-fills", "second", "main");
    pass(30);
    see("disk-fills", "third", "sso");
    pass(30);
    assert_int_equal(book->letter_count, 1);
    pass(300);
    assert_int_equal(book->letter_count, 2);
    assert_true(says(1, "title", "second (and 1 more)"));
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

static int collect(void *user, const void *data, size_t length)
{
    static struct hf_strbuf begun;
    if (!begun.room)
        hf_strbuf_init(&begun);
    *(json_t **)user = hf_parts_take(&begun, data, length);
    return 0;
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
    json_t *json = hf_book_json(book), *heard = NULL;
    assert_true(json_dumpb(json, NULL, 0, JSON_COMPACT) > 32768); /* several parts */
    assert_true(hf_parts_send(json, collect, &heard));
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
    hf_warning(seen, "link-down", "own");
    hf_warning(seen, "last-vote", "of all");
    see("unclean", "own", "main");
    see("stranded", "of all", "main");
    json_t *own = hf_signs_own(seen);
    assert_true(by(own, "code", "link-down") && by(own, "code", "unclean"));
    assert_int_equal(json_array_size(own), 2);
    assert_int_equal(json_array_size(seen), 2);
    json_decref(own);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_thousand_failovers_are_one_short_letter),
        TEST(a_failover_is_told_and_a_move_is_not),
        TEST(a_start_after_a_full_stop_is_told_without_a_time),
        TEST(service_that_is_back_is_told_before_the_node_is),
        TEST(restarts_one_after_the_other_are_one_trouble),
        TEST(what_is_brief_is_not_told_and_more_of_the_same_is_gathered),
        TEST(any_text_is_one_line_of_whole_characters),
        TEST(a_book_is_bounded_and_tells_nothing_twice),
        TEST(a_node_passes_on_what_only_it_sees),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
