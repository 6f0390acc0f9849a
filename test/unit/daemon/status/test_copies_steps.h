/* The fixture of test_copies.c: a primary with a replica, and the steps that change them. */
#ifndef HF_TEST_COPIES_STEPS_H
#define HF_TEST_COPIES_STEPS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/control/copy_verbs.h"
#include "daemon/modules/alerts/signs.h"
#include "daemon/status/copies.h"
#include "daemon/words/json.h"
#include "driver/driver.h"
#include "fake_host.h"
#include "test_copies_world.h"

static struct hf_state *state;
static struct hf_host *own, *other; /* of the node that tells, and of one that hears */
static unsigned messages;
static json_t *kept; /* answers, until the test ends */
static char loss[HF_NAME_MAX];

static void tick(void)
{
    fake_tick(own);
    messages += fake_deliver(DB3);
}

static int begin(void **unused)
{
    (void)unused;
    state = world_new();
    world_family(state);
    fake_begin(state);
    fake.wall_ms = WORLD_NOW_MS;
    messages = 0;
    kept = json_array();
    own = FAKE_HOST(DB3, &hf_replica_stats_module);
    other = FAKE_HOST(DB1, &hf_replica_stats_module);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    fake_end();
    json_decref(kept);
    free(state);
    return 0;
}

static json_t *keep(json_t *json)
{
    if (json)
        json_array_append_new(kept, json);
    return json;
}

static const struct hf_status_input *input(void)
{
    static struct hf_status_input made;
    made = world_input(state);
    made.view.votes = made.view.expected;
    made.wall_ms = fake.wall_ms;
    HF_NOTIFY(other, describe, other, &made);
    return &made;
}

static bool tell(uint16_t i, struct hf_driver_copies copies, const char *text)
{
    struct hf_driver_reply reply = {.op = HF_OP_ENGINE_COPIES, .more = true, .copies = copies};
    snprintf(reply.text, sizeof(reply.text), "%s", text);
    fake.log_count = 0;
    HF_NOTIFY(own, observe, own, i, &reply);
    tick();
    return fake.log_count > 0;
}

static void decide(uint16_t i, enum hf_copy_change what, enum hf_reason_code code, uint16_t of,
                   uint64_t number, unsigned flags)
{
    struct hf_change change = {.type = HF_CHANGE_COPY,
                               .instance = i,
                               .phase = what,
                               .node = HF_NODE_NONE,
                               .number = number,
                               .flags = flags,
                               .reason = hf_reason_make(code)};
    uint16_t leader = hf_copy_leader(state, i);
    change.reason.instance = of;
    if (what == HF_COPY_PROMOTE && leader != i) {
        change.choice = hf_reason_make(
            state->instances[leader].copy.planned ? HF_REASON_FOLLOWS_NOW : HF_REASON_SUPERSEDED);
        change.choice.instance = i;
    }
    state->index++;
    assert_true(hf_copy_apply(state, &change, fake.wall_ms));
}

static void stop(uint16_t i, enum hf_phase phase)
{
    state->instances[i].phase = phase;
    state->instances[i].owner = HF_NODE_NONE;
    state->instances[i].since_ms = fake.wall_ms;
    world_remember(state, &(struct hf_history_record){.type = HF_CHANGE_PHASE,
                                                      .instance = i,
                                                      .phase = phase,
                                                      .wall_ms = fake.wall_ms});
}

static void promote_by_itself(void)
{
    decide(MSGBOX, HF_COPY_GIVE_WAY, HF_REASON_GIVES_WAY, COPY, COPY, 0);
    stop(MSGBOX, HF_OFFLINE);
    decide(COPY, HF_COPY_PROMOTE, HF_REASON_PROMOTED, MSGBOX, 0, 0);
    decide(COPY, HF_COPY_GO, HF_REASON_NONE, HF_INSTANCE_NONE, 0, 0);
    state->instances[COPY].phase = HF_ONLINE;
}

static void leave_safe_set(void)
{
    decide(COPY, HF_COPY_STAND, HF_REASON_COPY_SILENT, MSGBOX, HF_STAND_LEAVING, 0);
    decide(COPY, HF_COPY_STAND, HF_REASON_NONE, MSGBOX, HF_STAND_OUT, 0);
}

static void follow_a_site(void)
{
    snprintf(state->spec.instances[MSGBOX].copies.site, HF_ADDRESS_MAX, "10.88.0.101");
    decide(MSGBOX, HF_COPY_DEMOTE, HF_REASON_DEMOTED, MSGBOX, 0, 0);
}

static const json_t *instance(const char *name)
{
    return by(json_object_get(keep(hf_status_json(input())), "instances"), "name", name);
}

static const json_t *warning(const char *code)
{
    const json_t *all = keep(hf_status_warnings_json(input()));
    for (size_t w = 0; w < json_array_size(all); w++)
        if (strcmp(str(json_array_get(all, w), "code"), code) == 0)
            return json_array_get(all, w);
    return NULL;
}

#define HAS(json, key, words)                                                                      \
    do {                                                                                           \
        const char *text_ = str(json, key);                                                        \
        if (!strstr(text_, words))                                                                 \
            fail_msg("%s has no \"%s\": %s", key, words, text_);                                   \
    } while (0)

/* The error or the data; NULL: it goes to the core, with the text in loss. */
static const json_t *ask(enum hf_control_verb verb, uint16_t i, const char *lose, bool dry_run)
{
    struct hf_control_request request = {.verb = verb, .dry_run = dry_run};
    snprintf(request.lose, sizeof(request.lose), "%s", lose);
    struct hf_event_request event = {.instance = i};
    json_t *answer = keep(hf_copy_verb_judge(input(), &request, &event));
    memcpy(loss, event.text, sizeof(loss));
    return json_object_get(answer, json_is_true(json_object_get(answer, "ok")) ? "data" : "error");
}

static const char *typed(uint16_t i)
{
    return str(ask(HF_CONTROL_PROMOTE, i, "", true), "lose");
}

/* ---- status ---- */

#endif
