/*
 * The rule of recovery.within, against a server that is played here; and what status says of it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/measure/recovery_target.h"
#include "unit/daemon/status/test_control_world.h"

#define MB UINT64_C(1000000)
#define TURN_S 2u

struct played {
    struct hf_target target;
    struct hf_target_ask ask;
    struct hf_target_look look;
    uint64_t limit;
    uint64_t rate;   /* of log, a second */
    uint64_t hot;    /* written by each checkpoint */
    uint64_t record; /* bytes of one; 0 = it does not say */
    double pages;    /* of 8 KiB, whole in the log, for each record */
    uint64_t least;  /* the disk lets the log become no less */
};

/* 1 s passes before the replay, which takes 50 MB a second. */
static struct played begin(uint32_t within_ms, bool stated)
{
    return (struct played){.ask = {.within_ms = within_ms,
                                   .stated = stated,
                                   .processors = 2,
                                   .expected = {.rate = 50 * MB,
                                                .detect_ms = 500,
                                                .takeover_ms = 300,
                                                .start_ms = 200}},
                           .look = {.at_ms = 1000, .own_limit = 1000 * MB, .ours = true}};
}

static void play(struct played *p, unsigned seconds)
{
    for (unsigned s = 0; s < seconds; s += TURN_S) {
        uint64_t grown = p->rate * TURN_S, most = p->limit > p->least ? p->limit : p->least;
        p->look.at_ms += TURN_S * 1000;
        p->look.position += grown;
        p->look.log_bytes += grown;
        p->look.recorded += p->record ? grown : 0;
        p->look.records += p->record ? grown / p->record : 0;
        p->look.pages += p->record ? (uint64_t)((double)(grown / p->record) * p->pages * 8192) : 0;
        if (p->limit && p->look.log_bytes > most)
            p->look.log_bytes = most;
        if (p->limit)
            p->look.written += p->hot * grown / p->limit;
        p->ask.expected.log_bytes = p->look.log_bytes;
        p->limit = hf_target_limit(&p->target, &p->ask, p->look.at_ms);
        if (p->limit)
            hf_target_looked(&p->target, &p->ask, &p->look);
    }
}

static enum hf_target_miss miss(const struct played *p)
{
    return hf_target_miss(&p->target, &p->ask);
}

static void held_under_load_and_given_back(void **unused)
{
    (void)unused;
    struct played p = begin(3000, false);
    p.rate = 1000;
    play(&p, 3600);
    assert_int_equal(p.limit, 0);
    p.rate = 10 * MB;
    p.hot = 100 * MB;
    play(&p, 600);
    assert_int_equal(p.limit, 100 * MB);
    assert_int_equal(miss(&p), HF_TARGET_KEPT);
    assert_int_equal(p.target.cost_permille, 11); /* 10 MB/s: 24 ms of two processors, less 10 % */
    assert_false(hf_target_rests(&p.target, &p.ask));
    p.rate = 0;
    play(&p, 120);
    assert_int_equal(p.limit, 100 * MB);
    assert_true(hf_target_rests(&p.target, &p.ask));
    play(&p, 200);
    assert_int_equal(p.limit, 0);
    play(&p, 20); /* the log that was left is no reason */
    assert_int_equal(p.limit, 0);
    p.rate = 10 * MB;
    play(&p, 2);
    assert_int_equal(p.limit, 100 * MB);
}

static void only_the_default_gives_way(void **unused)
{
    (void)unused;
    struct played by_default = begin(3000, false), stated = begin(3000, true);
    by_default.rate = stated.rate = 20 * MB;
    by_default.hot = stated.hot = 600 * MB;
    play(&by_default, 300);
    play(&stated, 300);
    assert_in_range(by_default.target.cost_permille, 20, HF_TARGET_COST_PERMILLE);
    assert_in_range(by_default.limit, 200 * MB, 400 * MB);
    assert_int_equal(miss(&by_default), HF_TARGET_COSTLY);
    assert_true(stated.target.cost_permille > 100);
    assert_int_equal(stated.limit, 100 * MB);
    assert_int_equal(miss(&stated), HF_TARGET_KEPT);
    by_default.hot = 50 * MB;
    play(&by_default, 300);
    assert_int_equal(by_default.limit, 100 * MB);
    assert_int_equal(miss(&by_default), HF_TARGET_KEPT);
}

static void page_writes_cost_disk_time(void **unused)
{
    (void)unused;
    struct played fast = begin(3000, false);
    fast.ask.processors = 64;
    fast.ask.expected.speed.write = 400 * MB;
    fast.rate = 10 * MB;
    fast.hot = 200 * MB;
    struct played slow = fast;
    slow.ask.expected.speed.write = 50 * MB;
    struct played stated = slow;
    stated.ask.stated = true;
    play(&fast, 300);
    play(&slow, 300);
    play(&stated, 300);
    assert_int_equal(hf_target_cost(&fast.target), 90); /* 20 MB/s twice, less 10 % */
    assert_int_equal(miss(&fast), HF_TARGET_KEPT);
    assert_in_range(hf_target_cost(&slow.target), 100, HF_TARGET_DISK_PERMILLE);
    assert_int_equal(miss(&slow), HF_TARGET_COSTLY);
    assert_int_equal(hf_target_cost(&stated.target), 720);
    assert_int_equal(miss(&stated), HF_TARGET_KEPT);
    slow.hot = 20 * MB;
    play(&slow, 300);
    assert_int_equal(miss(&slow), HF_TARGET_KEPT);
}

static void costly_page_writes_get_time_from_the_delay(void **unused)
{
    (void)unused;
    struct played p = begin(3000, false);
    p.ask.expected.detect_ms += p.ask.spare_ms = 1000;
    p.ask.expected.speed.write = 400 * MB;
    p.rate = 10 * MB;
    p.hot = 60 * MB;
    struct played wide = p;
    wide.ask.expected.spread = 0.8;
    play(&wide, 60);
    assert_int_equal(wide.limit, 50 * MB);
    for (unsigned round = 0; round < 10; round++) {
        play(&p, 30);
        assert_int_equal(p.limit, 85 * MB);
    }
    wide = p;
    wide.ask.expected.spread = 0.9;
    play(&wide, 30);
    assert_int_equal(wide.limit, 50 * MB);
    assert_int_equal(miss(&p), HF_TARGET_KEPT);
    p.least = 300 * MB;
    play(&p, 60);
    assert_int_equal(miss(&p), HF_TARGET_DISK);
    p.least = p.hot = 0;
    play(&p, 60);
    assert_int_equal(p.limit, 50 * MB);
}

static void a_guessed_rate_has_a_margin(void **unused)
{
    (void)unused;
    struct played p = begin(3000, true);
    p.rate = 10 * MB;
    p.least = 80 * MB;
    p.ask.guessed = true;
    play(&p, 60);
    assert_int_equal(p.limit, 50 * MB);
    assert_int_equal(miss(&p), HF_TARGET_KEPT); /* to use the margin is no miss */
    p.ask.guessed = false;
    play(&p, 2);
    assert_int_equal(p.limit, 100 * MB);
}

/* On a virtual machine that has so much patience just now. */
static struct played virtually(const struct hf_patience_case *of, uint16_t patience_ms)
{
    struct played p = begin(3000, true);
    p.ask.expected.detect_ms = 300u + patience_ms;
    p.ask.expected.start_ms = of->cost_ms - p.ask.expected.takeover_ms;
    p.ask.expected.patience_ms = patience_ms;
    (void)hf_target_await(&p.ask, of);
    p.rate = 10 * MB;
    play(&p, 60);
    return p;
}

static void patience_and_replay_share_the_target(void **unused)
{
    (void)unused;
    for (uint32_t seen_ms = 0; seen_ms <= 1500; seen_ms += 1500) {
        for (uint64_t cost_ms = 300; cost_ms <= 750; cost_ms += 50) {
            struct hf_patience_case of = {
                .is_virtual = true, .heartbeat_ms = 100, .cost_ms = cost_ms, .seen_ms = {seen_ms}};
            struct played p = virtually(&of, 500);
            assert_int_equal(miss(&p), HF_TARGET_KEPT);
            assert_int_equal(virtually(&of, 4000).limit, p.limit);
            of.cost_ms += p.limit * 1000 / p.ask.expected.rate;
            assert_true(300 + hf_patience_of(&of).ms + of.cost_ms <= 3000);
            of.cost_ms++;
            assert_true(300 + hf_patience_of(&of).ms + of.cost_ms > 3000);
        }
    }
    const struct hf_patience_case slow = {.is_virtual = true, .heartbeat_ms = 100, .cost_ms = 1200};
    struct played p = virtually(&slow, 1000);
    assert_int_equal(miss(&p), HF_TARGET_KEPT); /* with a shorter delay */
    const struct hf_patience_case slower = {
        .is_virtual = true, .heartbeat_ms = 100, .cost_ms = 2000};
    p = virtually(&slower, 1000);
    assert_int_equal(miss(&p), HF_TARGET_SHORT);
    p.least = 300 * MB; /* then most of it is log */
    play(&p, 60);
    assert_int_equal(miss(&p), HF_TARGET_DISK);
    const struct hf_patience_case stated = {.stated = true, .stated_ms = 200, .cost_ms = 500};
    assert_int_equal(virtually(&stated, 200).limit, 100 * MB);
}

static void a_disk_that_does_not_keep_up(void **unused)
{
    (void)unused;
    struct played p = begin(3000, true);
    p.rate = 100 * MB;
    p.least = 300 * MB;
    play(&p, 18);
    assert_int_equal(miss(&p), HF_TARGET_KEPT); /* it has its time */
    play(&p, 12);
    assert_int_equal(miss(&p), HF_TARGET_DISK);
    p.look.least = p.least;
    play(&p, 2);
    assert_int_equal(miss(&p), HF_TARGET_LEAST); /* no disk would do better */
    p.least = p.look.least = 0;
    play(&p, 32);
    assert_int_equal(miss(&p), HF_TARGET_KEPT);
    p.least = 300 * MB;
    play(&p, 12);
    p.least = p.rate = 0;
    play(&p, 2);
    assert_int_equal(miss(&p), HF_TARGET_KEPT); /* as soon as the load is over */
}

static void a_target_that_no_checkpoint_reaches(void **unused)
{
    (void)unused;
    struct played p = begin(1000, true);
    assert_int_equal(miss(&p), HF_TARGET_SHORT);
    assert_int_equal(hf_target_budget(&p.ask), 333 * 50000);
}

static void very_much_log_goes_in_steps(void **unused)
{
    (void)unused;
    struct played p = begin(3000, false);
    p.look.own_limit = 64000 * MB;
    p.look.log_bytes = 40000 * MB;
    p.rate = 10 * MB;
    play(&p, 2);
    assert_true(p.limit >= 20000 * MB);
    play(&p, 300);
    assert_int_equal(p.limit, 100 * MB);
}

static void counters_that_were_reset(void **unused)
{
    (void)unused;
    struct played p = begin(3000, false);
    p.rate = 10 * MB;
    p.hot = 100 * MB;
    play(&p, 60);
    p.look.written = 0;
    play(&p, 12);
    assert_int_equal(p.target.cost_permille, 11);
}

static void whole_pages_in_the_log_are_a_cost(void **unused)
{
    (void)unused;
    struct played p = begin(3000, false);
    p.rate = 20 * MB;
    p.hot = 0;
    p.record = 70;
    play(&p, 60);
    assert_int_equal(p.target.cost_permille, 0);
    /* bench/busy on two processors: 2,523 transactions a second, each 6.7 records in 5.4 KB with
     * 0.6 pages, cost 6 % of throughput and 8 % more of one processor. */
    p.ask.expected.rate = 200 * MB;
    p.rate = 2523 * 5400;
    p.record = 806;
    p.pages = 0.09;
    play(&p, 120);
    assert_in_range(p.target.cost_permille, 40, HF_TARGET_COST_PERMILLE);
    assert_int_equal(miss(&p), HF_TARGET_KEPT);
}

/* As PostgreSQL counted them, between two checkpoints of pgbench and half the way to the next:
 * 558,714 records with 51,719 pages in 100.8 MB. */
static void the_limit_returns_after_a_burst(void **unused)
{
    (void)unused;
    struct played p = begin(3000, false);
    p.rate = 4 * 2600 * 1200;
    p.record = 180;
    p.pages = 0.0926;
    play(&p, 24);
    assert_true(p.limit >= 150 * MB);
    p.rate /= 4; /* what a burst made it give up comes back */
    play(&p, 120);
    assert_int_equal(p.limit, 100 * MB);
    assert_in_range(p.target.cost_permille, 20, 40);
    assert_int_equal(miss(&p), HF_TARGET_KEPT);
}

/* Nearly every change hits a new page, so fewer checkpoints would save few page images. */
static void a_large_database_keeps_its_limit(void **unused)
{
    (void)unused;
    struct played small = begin(3000, false);
    small.rate = 10 * MB;
    small.record = 300;
    small.pages = 0.2;
    struct played large = small;
    large.ask.expected.spread = 0.9;
    play(&small, 120);
    play(&large, 120);
    assert_int_equal(miss(&small), HF_TARGET_COSTLY);
    assert_int_equal(miss(&large), HF_TARGET_KEPT);
    assert_int_equal(large.limit, 100 * MB);
    assert_in_range(large.target.cost_permille, HF_TARGET_COST_PERMILLE + 1, 100);
    large.rate *= 4;
    play(&large, 120);
    assert_int_equal(miss(&large), HF_TARGET_COSTLY);
}

static void the_delay_never_breaks_a_reachable_target(void **unused)
{
    (void)unused;
    for (uint64_t cost_ms = 100; cost_ms <= 60000; cost_ms += 100) {
        const struct hf_recovery_estimate now = {.total_ms = 300 + 4000 + cost_ms,
                                                 .patience_ms = 4000};
        const struct hf_patience_case of = {.is_virtual = true,
                                            .heartbeat_ms = 100,
                                            .cost_ms = cost_ms,
                                            .bounded = true,
                                            .bound_ms = (uint16_t)hf_target_delay_ms(3000, &now)};
        uint64_t delay_ms = hf_patience_of(&of).ms;
        if (300 + HF_PATIENCE_VIRTUAL_MS + cost_ms <= 3000)
            assert_in_range(delay_ms, HF_PATIENCE_VIRTUAL_MS, 3000 - 300 - cost_ms);
        else
            assert_in_range(delay_ms, cost_ms / 10, HF_PATIENCE_VIRTUAL_MS + cost_ms / 10);
    }
}

/* notes: of the owner. why_not, text, warning: "(null)" = none. */
static void expect_status(uint32_t within_ms, const char *notes, const char *why_not,
                          const char *text, bool warns)
{
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *told[HF_NODES_MAX] = {[DB3] = json_loads(notes, 0, NULL)};
    assert_non_null(told[DB3]);
    input.notes = told;
    input.untargeted = json_object_get(told[DB3], "targets") ? 0 : 1u << DB3;
    state->spec.instances[MSGBOX].recovery.within_ms = within_ms;
    json_t *status = hf_status_json(&input);
    const json_t *target = json_object_get(
        by(json_object_get(status, "instances"), "name", "msgbox"), "recovery_target");
    assert_string_equal(str(target, "why_not"), why_not);
    assert_string_equal(str(target, "text"), text);
    char *warnings = json_dumps(json_object_get(status, "warnings"), 0);
    assert_int_equal(strstr(warnings, "recovery-not-kept") != NULL, warns);
    free(warnings);
    json_decref(status);
    json_decref(told[DB3]);
    free(state);
}

static void status_says_it(void **unused)
{
    static const char slow[] = "{\"targets\":{\"msgbox\":{\"miss\":\"disk\"}}}";
    (void)unused;
    expect_status(5000,
                  "{\"targets\":{\"msgbox\":{\"by\":\"settings\",\"how\":\"max_wal_size = 96MB\","
                  "\"cost_permille\":23}},\"recovery\":{\"msgbox\":900}}",
                  "(null)",
                  "recovery time target of 5 s is met; the transaction log is limited by "
                  "max_wal_size = 96MB, which costs about 2.3 % of throughput",
                  false);
    expect_status(5000, "{\"targets\":{},\"recovery\":{\"msgbox\":900}}", "(null)",
                  "recovery time target of 5 s is met without extra checkpoints", false);
    expect_status(1500, "{\"targets\":{}}", "(null)",
                  "recovery time target of 1.5 s has not been evaluated yet", false);
    expect_status(
        5000, slow, "disk",
        "recovery time target of 5 s is not met: checkpoints cannot keep up with the write load",
        true);
    expect_status(
        5000, "{\"targets\":{\"msgbox\":{\"miss\":\"disk\",\"achievable_ms\":7400}}}", "disk",
        "recovery time target of 5 s is not met: checkpoints cannot keep up with the write load; "
        "about 7.4 s is achievable",
        true);
    expect_status(0, slow, "disk",
                  "recovery time target of 3 s (the default) is not met: checkpoints cannot keep "
                  "up with the write load",
                  false);
    expect_status(5000, "{}", "version",
                  "recovery time target of 5 s is not met: the instance's node runs an older "
                  "Holdfast version",
                  true);
    expect_status(5000, "{\"targets\":{\"msgbox\":{\"miss\":\"new\",\"by\":7,\"how\":[]}}}", "new",
                  "recovery time target of 5 s is not met: new", true);
    expect_status(HF_WITHIN_UNLIMITED, slow, "(null)", "(null)", false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(held_under_load_and_given_back),
        cmocka_unit_test(only_the_default_gives_way),
        cmocka_unit_test(patience_and_replay_share_the_target),
        cmocka_unit_test(page_writes_cost_disk_time),
        cmocka_unit_test(costly_page_writes_get_time_from_the_delay),
        cmocka_unit_test(a_guessed_rate_has_a_margin),
        cmocka_unit_test(a_disk_that_does_not_keep_up),
        cmocka_unit_test(a_target_that_no_checkpoint_reaches),
        cmocka_unit_test(very_much_log_goes_in_steps),
        cmocka_unit_test(counters_that_were_reset),
        cmocka_unit_test(whole_pages_in_the_log_are_a_cost),
        cmocka_unit_test(a_large_database_keeps_its_limit),
        cmocka_unit_test(the_delay_never_breaks_a_reachable_target),
        cmocka_unit_test(the_limit_returns_after_a_burst),
        cmocka_unit_test(status_says_it),
    };
    return cmocka_run_group_tests_name("recovery_target", tests, NULL, NULL);
}
