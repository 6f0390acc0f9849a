/* The cluster, clock and alert book that test_alerts.c works with. */
#ifndef HF_TEST_ALERTS_FIXTURE_H
#define HF_TEST_ALERTS_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/alerts/letter.h"
#include "daemon/modules/alerts/outages.h"
#include "daemon/status/warning.h"
#include "unit/daemon/status/test_health_world.h"

static struct hf_state *state;
static struct hf_book *book;
static struct hf_watch watch;
static json_t *seen;           /* warnings beside those of the state */
static json_t *links[DB3 + 1]; /* what each node says of them */
static json_t *untold;
static struct hf_mood mood;
static uint64_t now_ms, stopped;
static struct hf_outage_watch outages;

static void check_outages(struct hf_status_input *input)
{
    static const struct hf_book no_quorum;
    struct hf_status_input own = *input;
    own.now_ms = now_ms;
    own.self = DB2;
    (void)hf_outages_check(&outages, &own, book, &no_quorum);
}

static void pass(unsigned seconds)
{
    static struct hf_sight sight;
    for (; seconds; seconds--) {
        struct hf_status_input input = world_input(state);
        input.view.votes = input.view.expected - !state->nodes[DB1].up;
        input.wall_ms += now_ms += 1000;
        input.stopped = stopped;
        json_t *warnings = hf_status_warnings_json(&input);
        hf_outages_warn(&outages, &input, warnings); /* the other nodes hear of changes late */
        check_outages(&input);
        hf_sight_begin(&sight, state, book, input.wall_ms);
        hf_sight_add(&sight, state, warnings, HF_NODE_NONE);
        hf_sight_add(&sight, state, seen, DB3);
        for (uint8_t n = DB1; n <= (uint8_t)DB3; n++)
            hf_sight_add(&sight, state, links[n], n);
        hf_sight_close(&sight, state, book);
        struct hf_desk desk = {state, "demo", "db3", input.wall_ms, sight.items};
        struct hf_pen pen = {DB3, 1, 0, hf_letter_head, hf_letter_body, &desk};
        if (hf_rule_watch(&watch, book, &sight.scene, mood, now_ms))
            assert_true(hf_rule_write(&watch, book, &sight.scene, &pen));
        json_decref(untold);
        untold = hf_letter_untold(&desk, &watch);
        hf_sight_end(&sight);
        json_decref(warnings);
    }
}

/* `main` is a primary that serves for a second, and then keeps running without quorum. */
static void lose_quorum(unsigned seconds)
{
    state->instances[MAIN].copy.role = HF_COPY_PRIMARY;
    state->instances[MAIN].goal = HF_GOAL_RUN;
    for (pass(1); seconds; seconds--) {
        struct hf_status_input input = world_input(state);
        input.view.condition = HF_CORE_NO_GROUP;
        input.wall_ms += now_ms += 1000;
        check_outages(&input);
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
    for (uint16_t i = 0; i <= (uint16_t)SSO; i++)
        state->spec.instances[i].possible = 0;
    book = hf_book_new();
    memset(&watch, 0, sizeof(watch));
    memset(&outages, 0, sizeof(outages));
    seen = json_array();
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++)
        links[n] = json_array();
    mood = (struct hf_mood){0};
    now_ms = stopped = 0;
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
    for (uint8_t n = DB1; n <= (uint8_t)DB3; n++)
        json_decref(links[n]);
    free(state);
    return 0;
}

#endif
