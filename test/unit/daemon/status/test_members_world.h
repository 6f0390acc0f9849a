/* A replicated instance on three nodes, and the steps that change its state. */
#ifndef TEST_MEMBERS_WORLD_H
#define TEST_MEMBERS_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/json.h"
#include "core/replication/history.h"
#include "core/state.h"
#include "daemon/control/copy_verbs.h"
#include "daemon/modules/alerts/signs.h"
#include "daemon/words/apply_refusal.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "test_control_world.h"
#include "unit/config/test_replicated_file.h"

#define DETECT_MS 1100 /* the default token and consensus timeouts */
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

enum { ORDERS };

static struct hf_state *state;
static struct hf_status_input input;
static json_t *status;

static inline uint16_t slot(uint8_t node)
{
    return hf_copy_member_on(state, ORDERS, node);
}

static inline void decide(uint8_t node, enum hf_copy_change what, enum hf_reason_code code,
                          uint64_t number)
{
    struct hf_change change = {.type = HF_CHANGE_COPY,
                               .instance = slot(node),
                               .phase = what,
                               .node = HF_NODE_NONE,
                               .number = number,
                               .reason = hf_reason_node(code, node)};
    change.reason.instance = hf_copy_leader(state, ORDERS);
    state->index++;
    assert_true(hf_copy_apply(state, &change, input.wall_ms));
}

static inline void enter(uint8_t node, enum hf_phase phase)
{
    struct hf_instance_state *now = &state->instances[slot(node)];
    now->phase = phase;
    now->goal = HF_GOAL_RUN;
    now->owner = phase == HF_STRANDED || phase == HF_OFFLINE ? HF_NODE_NONE : node;
    now->since_ms = input.wall_ms;
    now->copy.turn = HF_TURN_NONE;
    now->copy.made |= phase == HF_ONLINE;
    const struct hf_change change = {
        .type = HF_CHANGE_PHASE, .instance = slot(node), .node = node, .phase = phase};
    /* The start itself takes 1 ms. */
    hf_state_remember(state, &change, input.wall_ms, 0, phase == HF_ONLINE);
}

static inline int begin(void **unused)
{
    (void)unused;
    state = malloc(sizeof(*state));
    assert_non_null(state);
    hf_state_init(state);
    replicated_parse(&state->spec);
    state->format = HF_FORMAT_NEWEST;
    state->node_end = 3;
    state->members = 7;
    state->coordinator = DB2;
    for (uint16_t i = 0; i <= state->node_end; i++) {
        hf_state_used(state, i);
        state->instances[i].wanted = i != ORDERS;
        state->nodes[i].up = i < state->node_end;
    }
    hf_replication_reconfigure(state, WORLD_NOW_MS);
    input = world_input(state);
    input.view.expected = input.view.votes;
    return 0;
}

static inline int end(void **unused)
{
    (void)unused;
    json_decref(status);
    status = NULL;
    free(state);
    return 0;
}

static inline void become_healthy(void)
{
    decide(DB1, HF_COPY_ADOPT, HF_REASON_NONE, 0);
    enter(DB1, HF_ONLINE);
    for (uint8_t n = DB2; n <= (uint8_t)DB3; n++) {
        enter(n, HF_ONLINE);
        decide(n, HF_COPY_STAND, HF_REASON_NONE, HF_STAND_NAMED);
        decide(n, HF_COPY_STAND, HF_REASON_NONE, HF_STAND_SAFE);
    }
    input.wall_ms += 600000;
}

static inline void lose(uint8_t node)
{
    state->nodes[node].up = false;
    enter(node, HF_STRANDED);
}

static inline const json_t *orders(void)
{
    json_decref(status);
    status = hf_status_json(&input);
    assert_int_equal(json_array_size(json_object_get(status, "instances")), 1);
    return by(json_object_get(status, "instances"), "name", "orders");
}

static inline const json_t *member(const char *node)
{
    return by(json_object_get(orders(), "members"), "node", node);
}

static inline bool warns(const char *code)
{
    json_auto_t *all = hf_status_warnings_json(&input);
    for (size_t w = 0; w < json_array_size(all); w++)
        if (hf_json_is(json_array_get(all, w), "code", code))
            return true;
    return false;
}

static inline bool why_says(const char *words)
{
    json_auto_t *why = hf_why_json(&input, ORDERS);
    char *text = json_dumps(why, 0);
    assert_non_null(text);
    bool found = strstr(text, words) != NULL;
    free(text);
    return found;
}

static struct hf_event_request event;

static inline void use_quorum_commit(void)
{
    become_healthy();
    state->instances[ORDERS].copy.slack = 1;
}

static inline const char *advice(const char *code, const char *key)
{
    (void)orders();
    return hf_json_text(by(json_object_get(status, "warnings"), "code", code), key);
}

/* Returns the data or the error; NULL if the request goes to the core. */
static inline const json_t *promote(uint16_t i, struct hf_control_request request)
{
    request.verb = HF_CONTROL_PROMOTE;
    event = (struct hf_event_request){.verb = HF_VERB_PROMOTE, .instance = i};
    json_decref(status);
    status = hf_copy_verb_judge(&input, &request, &event);
    return json_object_get(status, hf_json_bool(status, "ok") ? "data" : "error");
}

#define PROMOTE(i, ...) promote(i, (struct hf_control_request){__VA_ARGS__})
#define UNKNOWN_LOSS "seconds and transactions not known"

static inline void report_figure(json_t *figures, uint8_t node, const char *key, json_int_t value)
{
    json_object_set_new(figures, state->spec.instances[slot(node)].name,
                        json_pack("{s:i, s:I, s:I, s:I}", "role", HF_COPY_FOLLOWS, "edition",
                                  (json_int_t)state->instances[slot(node)].copy.edition, "at_ms",
                                  (json_int_t)input.wall_ms, key, value));
    input.figures = figures;
}

#endif
