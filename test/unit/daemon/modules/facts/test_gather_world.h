/*
 * test_gather_world.h - daemons of three nodes in one loop, on a group that delivers in order, for
 * the tests of gathering.
 */
#ifndef HF_TEST_GATHER_WORLD_H
#define HF_TEST_GATHER_WORLD_H

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "daemon/modules/facts/gather.h"
#include "daemon/modules/facts/wire.h"

#define NODES 3u
#define ALL 7ull
#define DEADLINE_MS 20000
#define CONNECTION 77u
#define QUEUED_MAX 256u

struct node {
    unsigned number;
    struct hf_gather *gather;
    const char *configuration; /* NULL: it has none */
    unsigned readings;
    bool deaf; /* a daemon of a version without side messages */
};

struct queued {
    unsigned from;
    size_t length;
    uint8_t *bytes;
};

static uv_loop_t loop;
static uv_idle_t group;
static struct node nodes[NODES];
static struct queued queue[QUEUED_MAX];
static unsigned queued, most_parts;
static uint64_t members, asked_id;
static int send_result;
static bool at_once; /* a group that delivers within the sending */
static json_t *events, *end, *end_of_other;
static bool expired;

/* ---- The group: to every member, the sender included, in one order ---- */

static inline void deliver(unsigned from, const void *data, size_t length)
{
    for (unsigned n = 0; n < NODES; n++)
        if (members >> n & 1 && !nodes[n].deaf)
            assert_true(hf_gather_message(nodes[n].gather, from, data, length));
}

static inline void deliver_one(uv_idle_t *idle)
{
    if (queued == 0) {
        uv_idle_stop(idle);
        return;
    }
    struct queued one = queue[0];
    queued--;
    memmove(queue, queue + 1, queued * sizeof(*queue));
    deliver(one.from, one.bytes, one.length);
    free(one.bytes);
}

static inline void note(unsigned from, const void *data, size_t length)
{
    struct hf_gather_message message;
    unsigned parts = 1;
    assert_true(hf_gather_read(data, length, &message));
    if (message.type == HF_GATHER_ASK)
        asked_id = message.id;
    if (message.type != HF_GATHER_PART)
        return;
    for (unsigned k = 0; k < queued; k++)
        parts += queue[k].from == from && queue[k].bytes[5] == HF_GATHER_PART;
    most_parts = parts > most_parts ? parts : most_parts;
}

static inline int to_all(void *user, const void *data, size_t length)
{
    struct node *from = user;
    if (send_result < 0)
        return send_result;
    note(from->number, data, length);
    if (at_once) {
        deliver(from->number, data, length);
        return 0;
    }
    assert_true(queued < QUEUED_MAX);
    queue[queued] = (struct queued){from->number, length, malloc(length)};
    assert_non_null(queue[queued].bytes);
    memcpy(queue[queued++].bytes, data, length);
    return uv_idle_start(&group, deliver_one);
}

static inline char *configuration(void *user, const char *proposed)
{
    struct node *node = user;
    node->readings++;
    if (proposed[0])
        return strdup(proposed);
    return node->configuration ? strdup(node->configuration) : NULL;
}

/* db3 does not try; the others say what they were given. */
static inline char *trial(void *user, const char *instance, uint64_t with, unsigned round,
                          const char **ret_why)
{
    const struct node *node = user;
    char text[128];
    *ret_why = "the instance is not offline";
    snprintf(text, sizeof(text), "{\"instance\": \"%s\", \"with\": %u, \"round\": %u}", instance,
             (unsigned)with, round);
    return node->number == 2 ? NULL : strdup(text);
}

static inline void answer(void *user, uint64_t connection, json_t *message, bool last)
{
    json_t **ended = connection == CONNECTION ? &end : &end_of_other;
    (void)user;
    assert_non_null(message);
    if (last) {
        assert_null(*ended);
        *ended = message;
    } else {
        json_array_append_new(events, message);
    }
}

static inline const char *name(void *user, unsigned node)
{
    static const char *const names[] = {"db1", "db2", "db3"};
    (void)user;
    return names[node];
}

/* ---- The world ---- */

static inline void out_of_time(uv_timer_t *timer)
{
    (void)timer;
    expired = true;
}

struct times {
    uint32_t wait_ms, heard_ms, program_ms;
};

static const struct times patient = {DEADLINE_MS, DEADLINE_MS, DEADLINE_MS};
static const char *const echo[] = {"/bin/cat", NULL};
static const char *const hangs[] = {"/bin/sleep", "60", NULL};

static inline void make_node(unsigned n, const char *const *argv, const char *text,
                             struct times times)
{
    struct hf_gather_options options = {.argv = argv,
                                        .self = n,
                                        .wait_ms = times.wait_ms,
                                        .heard_ms = times.heard_ms,
                                        .program_ms = times.program_ms,
                                        .tell_ms = 50,
                                        .send = to_all,
                                        .configuration = configuration,
                                        .try_argv = argv,
                                        .trial = trial,
                                        .answer = answer,
                                        .name = name,
                                        .user = &nodes[n]};
    nodes[n] = (struct node){.number = n, .configuration = text};
    assert_int_equal(hf_gather_new(&loop, &options, &nodes[n].gather), 0);
}

static inline int make_world(void **state)
{
    (void)state;
    uv_loop_init(&loop);
    uv_idle_init(&loop, &group);
    for (unsigned n = 0; n < NODES; n++)
        make_node(n, echo, "{\"node\": {\"name\": \"x\"}}", patient);
    members = ALL;
    send_result = 0;
    most_parts = 0;
    at_once = expired = false;
    events = json_array();
    end = end_of_other = NULL;
    return 0;
}

static inline void remake(unsigned n, const char *const *argv, struct times times)
{
    hf_gather_free(nodes[n].gather);
    make_node(n, argv, "{}", times);
}

static inline int end_world(void **state)
{
    (void)state;
    for (unsigned n = 0; n < NODES; n++)
        hf_gather_free(nodes[n].gather);
    uv_close((uv_handle_t *)&group, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    for (; queued > 0; queued--)
        free(queue[queued - 1].bytes);
    json_decref(events);
    json_decref(end);
    json_decref(end_of_other);
    return uv_loop_close(&loop);
}

static inline bool all_quiet(void)
{
    return queued == 0;
}

static inline bool has_ended(void)
{
    return end != NULL;
}

static inline bool both_ended(void)
{
    return end && end_of_other;
}

static inline void run_until(bool (*done)(void))
{
    uv_timer_t timer;
    uv_timer_init(&loop, &timer);
    uv_timer_start(&timer, out_of_time, DEADLINE_MS, 0);
    while (!done() && !expired)
        uv_run(&loop, UV_RUN_ONCE);
    bool reached = done(); /* closing the timer runs the loop, which can queue more messages */
    uv_close((uv_handle_t *)&timer, NULL);
    uv_run(&loop, UV_RUN_NOWAIT);
    assert_true(reached);
}

static inline void ask(unsigned n)
{
    hf_gather_ask(nodes[n].gather, CONNECTION, ALL, NULL);
}

static inline void ask_until_end(unsigned n)
{
    json_decref(end);
    end = NULL;
    json_array_clear(events);
    ask(n);
    run_until(has_ended);
}

/* ---- What was told ---- */

static inline const char *text(const json_t *object, const char *key)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value ? value : "";
}

static inline json_int_t number(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static inline size_t heard(void)
{
    return (size_t)number(json_object_get(end, "data"), "heard");
}

static inline const json_t *event_of(const char *node)
{
    size_t i = 0;
    json_t *event = NULL;
    json_array_foreach(events, i, event)
    {
        if (strcmp(text(event, "node"), node) == 0)
            return event;
    }
    return NULL;
}

static inline const json_t *facts_of(const char *node)
{
    return json_object_get(event_of(node), "facts");
}

/* In the end, and in the event of that node. */
static inline const char *why(const char *node)
{
    size_t i = 0;
    json_t *one = NULL;
    json_array_foreach(json_object_get(json_object_get(end, "data"), "missing"), i, one)
    {
        if (strcmp(text(one, "node"), node) == 0) {
            assert_string_equal(text(event_of(node), "why"), text(one, "why"));
            return text(one, "why");
        }
    }
    return "";
}

static inline const char *refused(void)
{
    return text(json_object_get(end, "error"), "code");
}

#endif
