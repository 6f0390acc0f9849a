/* Which heartbeats of an owner may rest, by what the members told that they watch. The owner is
 * node 0; its core and the notes are played. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/modules/node_report/node_report.h"
#include "driver/disk/board.h"
#include "fake_host.h"

#define COUNT 6u

static struct hf_host *owner;
static struct hf_state state;
static json_t *told[HF_NODES_MAX];
static unsigned online; /* set of slots */

static void local_view(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    (void)node;
    *ret = (struct hf_local_view){.phase = online >> instance & 1 ? HF_ONLINE : HF_OFFLINE};
}

json_t *const *hf_report_all(struct hf_host *of)
{
    (void)of;
    return told;
}

void hf_report_changed(struct hf_host *of)
{
    (void)of;
}

static void tell(unsigned node, unsigned slots)
{
    struct hf_host *watcher = node ? FAKE_HOST(node, &hf_heartbeats_module) : owner;
    for (unsigned i = 0; i < COUNT; i++) {
        const struct hf_driver_reply reply = {
            .id = 1u << 16 | i, .op = HF_OP_HEARTBEAT_WATCH, .more = true};
        if (slots >> i & 1)
            assert_false(hf_modules_reply(watcher, &reply));
    }
    json_decref(told[node]);
    told[node] = json_incref(fake_report(watcher));
}

static unsigned resting(void)
{
    unsigned slots = 0;
    fake_tick(owner);
    for (unsigned i = 0; i < COUNT; i++)
        slots |= (unsigned)hf_board_may_rest(i) << i;
    return slots;
}

/* Node 1 watches slots 0, 1 and 4, node 2 slots 2 and 5, nobody slot 3. */
static int begin(void **unused)
{
    (void)unused;
    int r = hf_board_open();
    state.instance_end = COUNT;
    fake_begin(&state);
    fake.local_view = local_view;
    owner = FAKE_HOST(0, &hf_heartbeats_module);
    owner->members = 0x7;
    online = (1u << COUNT) - 1;
    for (unsigned i = 0; i < COUNT; i++)
        hf_board_arrived(i, 0, 1);
    tell(0, 0);
    tell(1, 0x13);
    tell(2, 0x24);
    return r;
}

static void each_watcher_has_a_lead(void **unused)
{
    (void)unused;
    assert_int_equal(resting(), 0x32);
}

static void none_rests_beside_an_older_version_or_a_newcomer(void **unused)
{
    (void)unused;
    json_object_clear(told[2]);
    assert_int_equal(resting(), 0);
    tell(2, 0x24);
    owner->members = 0xf;
    assert_int_equal(resting(), 0);
}

static void what_is_not_written_here_does_not_lead(void **unused)
{
    (void)unused;
    online &= ~1u;
    hf_board_arrived(2, 0, 0);
    assert_int_equal(resting(), 0x10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_watcher_has_a_lead, begin),
        cmocka_unit_test_setup(none_rests_beside_an_older_version_or_a_newcomer, begin),
        cmocka_unit_test_setup(what_is_not_written_here_does_not_lead, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
