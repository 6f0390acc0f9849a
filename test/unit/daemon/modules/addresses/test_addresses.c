/*
 * test_addresses.c - when the daemon looks after the addresses of the instances that run here, and
 * when it leaves them alone. The core, the workers and the kernel's news are played by the test.
 */
#include <linux/rtnetlink.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/journal/journal.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/routes/routes.h"
#include "daemon/words/history.h"
#include "driver/network/guard.h"
#include "driver/network/news.h"
#include "fake_host.h"

#define SELF 1
#define INSTANCES 20u
#define INTERFACE 7u

static struct hf_host *host;
static struct hf_state *state;
static struct hf_local_view here[INSTANCES];
static hf_address_news_fn tell;
static void *tell_user;
static struct hf_driver_request asked[INSTANCES]; /* what workers have in hand */
static unsigned asked_count;

/* ---- What the daemon has around it ---- */

static void local_view(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    (void)node;
    *ret = here[instance];
}

static void driver_start(const struct hf_driver_request *request)
{
    assert_int_equal(request->op, HF_OP_ADDRESS_KEEP);
    assert_true(asked_count < INSTANCES);
    asked[asked_count++] = *request;
}

int hf_address_news_new(uv_loop_t *loop, hf_address_news_fn fn, void *user,
                        struct hf_address_news **ret)
{
    (void)loop;
    tell = fn;
    tell_user = user;
    *ret = NULL;
    return 0;
}

void hf_address_news_free(struct hf_address_news *news)
{
    (void)news;
}

void hf_report_changed(struct hf_host *of)
{
    (void)of;
}

json_t *const *hf_report_all(struct hf_host *of)
{
    static json_t *const none[HF_NODES_MAX];
    (void)of;
    return none;
}

void hf_routes_refresh(struct hf_host *of)
{
    (void)of;
}

void hf_journal_asked(struct hf_journal *journal, const struct hf_journal_asked *row)
{
    (void)journal;
    (void)row;
}

int hf_journal_load_asked(const char *dir, hf_journal_asked_fn fn, void *user,
                          struct hf_error *error)
{
    (void)dir;
    (void)fn;
    (void)user;
    (void)error;
    return 0;
}

/* ---- Helpers ---- */

static void second(void)
{
    fake_tick(host);
}

/* The worker that was asked first answers. */
static void answer(enum hf_driver_status status, bool put_back)
{
    assert_true(asked_count > 0);
    struct hf_driver_reply reply = {.id = asked[0].id, .status = status};
    reply.address_keep.put_back = put_back;
    reply.address_keep.interface = INTERFACE;
    (void)snprintf(reply.text, sizeof(reply.text), "%s", put_back ? "announced on public0" : "");
    memmove(asked, asked + 1, --asked_count * sizeof(asked[0]));
    assert_true(hf_modules_reply(host, &reply));
}

static void answer_all(void)
{
    while (asked_count > 0)
        answer(HF_DRV_OK, false);
}

static void gone(unsigned i)
{
    struct hf_address_row row = {.index = INTERFACE};
    assert_int_equal(hf_address_parse(state->spec.instances[i].address, &row.address), 0);
    tell(tell_user, RTM_DELADDR, &row);
}

static void link_changed(unsigned index)
{
    const struct hf_address_row row = {.index = index};
    tell(tell_user, RTM_NEWLINK, &row);
}

static bool may_have(unsigned i)
{
    bool may = hf_guard_enter(i) != NULL;
    if (may)
        hf_guard_leave(i);
    return may;
}

static const char *warned(unsigned i)
{
    static char text[HF_DRIVER_TEXT_MAX];
    json_t *all = json_object_get(fake_report(host), "addresses");
    const json_t *one = json_object_get(all, state->spec.instances[i].name);
    (void)snprintf(text, sizeof(text), "%s",
                   one ? json_string_value(json_object_get(one, "text")) : "");
    return text;
}

/* All run here, and were looked at. */
static int set_up(void **unused)
{
    (void)unused;
    state = calloc(1, sizeof(*state));
    state->instance_end = INSTANCES;
    fake_begin(state);
    fake.local_view = local_view;
    fake.driver_start = driver_start;
    for (unsigned i = 0; i < INSTANCES; i++) {
        struct hf_instance_spec *spec = &state->spec.instances[i];
        (void)snprintf(spec->name, sizeof(spec->name), "i%u", i);
        (void)snprintf(spec->address, sizeof(spec->address), "192.0.2.%u", i + 1);
        state->instances[i].owner = SELF;
        state->instances[i].goal = HF_GOAL_RUN;
        state->instances[i].generation = 5;
        here[i] = (struct hf_local_view){.phase = HF_ONLINE, .generation = 5, .address_up = true};
    }
    asked_count = 0;
    if (hf_guard_open() < 0)
        return -1;
    host = FAKE_HOST(SELF, &hf_audit_module, &hf_addresses_module);
    HF_NOTIFY(host, decided, host);
    unsigned alone = 0; /* soon after a start others are asked whether they have it, too */
    for (unsigned s = 0; s < 15; s++) {
        second();
        for (; asked_count > 0; answer(HF_DRV_OK, false))
            alone += asked[0].again;
    }
    return alone == INSTANCES ? 0 : -1;
}

static int tear_down(void **unused)
{
    (void)unused;
    fake_end();
    free(state);
    return 0;
}

/* ---- Which may be kept ---- */

static void no_quorum(void)
{
    fake.view.condition = HF_CORE_NO_QUORUM;
}

static void clock_jumped(void)
{
    fake.view.tilted = true;
}

static void moved(void)
{
    state->instances[0].owner = SELF + 1;
}

static void wanted_offline(void)
{
    state->instances[0].goal = HF_GOAL_STOP;
}

static void stopping(void)
{
    here[0].phase = HF_STOPPING;
}

static void taken_down(void)
{
    here[0].address_up = false;
}

static void owned_anew(void)
{
    state->instances[0].generation++;
}

/* One that goes then stays away: no worker is asked, and one that was asked before is turned away.
 */
static void test_what_may_not_be_here_is_left_away(void **unused)
{
    static void (*const all[])(void) = {no_quorum, clock_jumped, moved,     wanted_offline,
                                        stopping,  taken_down,   owned_anew};
    for (size_t c = 0; c < sizeof(all) / sizeof(all[0]); c++) {
        gone(0);
        assert_int_equal(asked_count, 1);
        assert_true(may_have(0));
        all[c]();
        HF_NOTIFY(host, decided, host);
        assert_false(may_have(0));
        answer(HF_DRV_FAILED, false);
        gone(0);
        for (unsigned s = 0; s < 10; s++) {
            second();
            for (unsigned a = 0; a < asked_count; a++)
                assert_int_not_equal(asked[a].slot, 0);
            answer_all();
        }
        assert_string_equal(warned(0), "");
        assert_int_equal(tear_down(unused), 0);
        assert_int_equal(set_up(unused), 0);
    }
}

/* ---- How often ---- */

static void test_one_that_goes_again_and_again(void **unused)
{
    unsigned waited[8];
    (void)unused;
    for (unsigned n = 0; n < 8; n++) {
        gone(0);
        for (waited[n] = 0; asked_count == 0; waited[n]++)
            second();
        answer(HF_DRV_OK, true);
        answer_all();
        assert_int_equal(warned(0)[0] != '\0', n >= 3);
    }
    static const unsigned wanted[] = {0, 0, 0, 0, 1, 2, 4, 4};
    assert_memory_equal(waited, wanted, sizeof(wanted));
    unsigned calm;
    for (calm = 0; warned(0)[0]; calm++) {
        second();
        answer_all();
    }
    assert_in_range(calm, 50, 70);
    gone(0);
    assert_int_equal(asked_count, 1); /* at once again */
}

static void test_neighbours_are_told_more_than_once(void **unused)
{
    unsigned times = 0, last = 0;
    (void)unused;
    gone(0);
    answer(HF_DRV_OK, true);
    for (unsigned s = 1; s < 100; s++) {
        second();
        if (asked_count && asked[0].again) {
            times++;
            last = s;
        }
        answer_all();
    }
    assert_int_equal(times, 6);
    assert_int_equal(last, 32);
}

/* It was given to two: it serves, and people are told until the other computer has let go of it. */
static void test_one_that_others_have_too(void **unused)
{
    unsigned told_s = 0, until_s = 0;
    (void)unused;
    for (unsigned s = 1; s < 2000; s++) {
        second();
        while (asked_count > 0) {
            bool taken = asked[0].again && (asked[0].id & 0xffff) == 1 && s < 1000;
            answer(taken ? HF_DRV_ADDRESS_USED : HF_DRV_OK, false);
        }
        told_s = !told_s && warned(1)[0] ? s : told_s;
        until_s = warned(1)[0] ? s : until_s;
        assert_string_equal(warned(0), "");
    }
    assert_in_range(told_s, 500, 700);
    assert_in_range(until_s, 999, 1005);
}

static void test_other_interfaces_are_no_news(void **unused)
{
    const struct hf_address_row row = {.index = INTERFACE};
    (void)unused;
    link_changed(INTERFACE + 1);
    tell(tell_user, RTM_NEWADDR, &row);
    second();
    assert_int_equal(asked_count, 0);
}

/* Starts need workers meanwhile. */
static void test_few_are_looked_at_at_once(void **unused)
{
    unsigned looked = 0;
    (void)unused;
    link_changed(INTERFACE);
    for (; asked_count > 0; looked++) {
        assert_in_range(asked_count, 1, 3);
        answer(HF_DRV_OK, false);
    }
    assert_int_equal(looked, INSTANCES);
}

/* ---- What history knows ---- */

static void told_by_group(unsigned index, const char *code, const char *by)
{
    json_t *list = json_pack("[{s:i, s:i, s:s, s:s}]", "index", index, "time_ms", 1000 + index,
                             "code", code, "by", by);
    assert_true(hf_message_send(host, &hf_audit_module, list));
    assert_int_equal(fake_deliver(SELF), 1);
}

static void test_addresses_do_not_push_out_who_asked(void **unused)
{
    (void)unused;
    state->nodes[SELF].drained = true;
    state->history[0] = (struct hf_history_record){.type = HF_CHANGE_NODE_FLAGS,
                                                   .node = SELF,
                                                   .index = 1,
                                                   .wall_ms = 1001,
                                                   .reason = {.code = HF_REASON_DRAINED}};
    state->history_count = 1;
    told_by_group(1, hf_reason_word(HF_REASON_DRAINED), "for the reboot of db2");
    for (unsigned n = 2; n < 400; n++)
        told_by_group(n, HF_ASKED_ADDRESS, "i0 db2");
    assert_true(hf_audit_stopped(host, SELF));
}

#define WORLD(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD(test_what_may_not_be_here_is_left_away),
        WORLD(test_one_that_goes_again_and_again),
        WORLD(test_one_that_others_have_too),
        WORLD(test_neighbours_are_told_more_than_once),
        WORLD(test_other_interfaces_are_no_news),
        WORLD(test_few_are_looked_at_at_once),
        WORLD(test_addresses_do_not_push_out_who_asked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
