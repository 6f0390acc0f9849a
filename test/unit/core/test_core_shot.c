/* When a fence agent that began before the loss was decided goes on, and when it is stopped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/shot.h"
#include "test_core_room.h"

#define OWNER 1
#define AGENT 77u
#define SIGN_MS 5000u

/* Of three nodes this one switches the next off, whose heartbeat has just stopped. */
static int make(void **state)
{
    struct room *room = room_make(0);
    struct hf_core *core = room->core;
    core->group_up = core->synced_self = core->membership.settled = core->quorum.quorate = true;
    core->quorum.nodes = core->membership.members = core->synced = 7;
    core->state.node_end = 3;
    core->state.spec.cluster.heartbeat_ms = 100;
    core->state.nodes[OWNER].up = true;
    core->now_ms = SIGN_MS;
    core->shot[OWNER] = (struct hf_shot){.id = AGENT, .seen_ms = SIGN_MS};
    core->out = room->actions;
    *state = room;
    return 0;
}

static bool goes_on(struct room *room)
{
    room->actions->count = 0;
    hf_shots_run(room->core);
    bool cancelled = false;
    for (unsigned a = 0; a < room->actions->count; a++)
        cancelled |=
            room->actions->list[a].type == HF_ACTION_CANCEL && room->actions->list[a].id == AGENT;
    const struct hf_shot *shot = &room->core->shot[OWNER];
    assert_int_equal(shot->id, cancelled ? 0 : AGENT);
    assert_int_equal(shot->report, cancelled); /* how far it came is told */
    return !cancelled;
}

static void decide(struct room *room, uint8_t by)
{
    struct hf_node_state *owner = &room->core->state.nodes[OWNER];
    owner->up = false;
    owner->power = HF_POWER_OFF;
    owner->power_by = by;
}

static void test_signs(void **state)
{
    struct room *room = *state;
    assert_true(goes_on(room));
    room->core->now_ms += 3ull * room->core->state.spec.cluster.heartbeat_ms;
    assert_true(goes_on(room));
    room->core->now_ms++;
    assert_false(goes_on(room)); /* the owner writes again */
}

/* Corosync has given it up: no heartbeat is watched any more, and none is needed. */
static void test_ring_without_it(void **state)
{
    struct room *room = *state;
    room->core->quorum.nodes = room->core->membership.members = 5;
    room->core->now_ms += 60000;
    assert_true(goes_on(room));
}

/* The decision that this node is to do it may come before its own word of quorum. */
static void test_decided_before_quorum(void **state)
{
    struct room *room = *state;
    decide(room, 0);
    assert_true(goes_on(room));
}

static void test_another_does_it(void **state)
{
    struct room *room = *state;
    decide(room, 2);
    assert_false(goes_on(room));
}

static void test_no_quorum(void **state)
{
    struct room *room = *state;
    room->core->quorum.quorate = false;
    assert_false(goes_on(room));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_signs, make, room_drop),
        cmocka_unit_test_setup_teardown(test_ring_without_it, make, room_drop),
        cmocka_unit_test_setup_teardown(test_decided_before_quorum, make, room_drop),
        cmocka_unit_test_setup_teardown(test_another_does_it, make, room_drop),
        cmocka_unit_test_setup_teardown(test_no_quorum, make, room_drop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
