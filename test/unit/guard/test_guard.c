/* What the host guard decides, in a world of three units whose deeds the test carries out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "guard/decide.h"
#include "guard/trust.h"

enum { IN, WORK, OWN, COUNT }; /* frozen; recycled; paused by its command */
enum { FIRST = 100, SECOND, THIRD };

static struct hf_guard_world w;
static int64_t wake_ms;

/* The deed of each unit: "P-P". */
static const char *turn(int64_t later_ms)
{
    static char deeds[COUNT + 1];
    w.now_ms += later_ms;
    w.heard_ms = w.trusted ? w.now_ms : w.heard_ms;
    bool business = hf_guard_aim(&w);
    wake_ms = hf_guard_decide(&w);
    for (unsigned i = 0; i < COUNT; i++) {
        assert_true(business || !w.units[i].deed);
        deeds[i] = "-PRC"[w.units[i].deed];
    }
    return deeds;
}
#define AFTER(ms, deeds) assert_string_equal(turn(ms), deeds)

static void done(unsigned i, bool well)
{
    struct hf_guard_unit *u = &w.units[i];
    assert_int_not_equal(u->busy, HF_DEED_NONE);
    if (well && u->busy == HF_DEED_RECYCLE) {
        u->facts.state = HF_UNIT_RUNNING;
        u->facts.started_ms = w.now_ms;
        u->facts.invocation++;
    } else if (well && !u->has_commands) {
        u->facts.frozen = u->busy == HF_DEED_PAUSE;
    }
    hf_guard_done(u, well, w.now_ms);
}

static void cluster(uint64_t stamp)
{
    for (unsigned i = 0; i < COUNT; i++)
        w.units[i].need = (struct hf_guard_need){stamp, w.now_ms};
}

static int at_rest(void **unused)
{
    (void)unused;
    w = (struct hf_guard_world){
        .now_ms = 1000000, .trusted = true, .lost_after_ms = 60000, .count = COUNT};
    for (unsigned i = 0; i < COUNT; i++)
        w.units[i] = (struct hf_guard_unit){
            .pauses = i != WORK, .has_commands = i == OWN, .facts.state = HF_UNIT_RUNNING};
    cluster(FIRST);
    AFTER(0, "---");
    assert_false(hf_guard_aim(&w));
    return 0;
}

static void outage(void)
{
    cluster(HF_GUARD_DOWN);
    AFTER(1, "P-P");
    assert_int_equal(w.units[IN].debt.hold, HF_HOLD_BEGUN);
    done(IN, true);
    done(OWN, true);
}

static void new_process(void)
{
    for (struct hf_guard_unit *u = w.units; u < w.units + COUNT; u++)
        *u = (struct hf_guard_unit){.pauses = u->pauses,
                                    .has_commands = u->has_commands,
                                    .need = u->need,
                                    .facts = u->facts,
                                    .debt = u->debt};
}

static void nothing_comes_back_before_it_serves_and_then_once(void **unused)
{
    (void)unused;
    outage();
    AFTER(3600000, "---");
    cluster(SECOND);
    AFTER(1, "RCR");
    AFTER(1, "---");
    for (unsigned i = 0; i < COUNT; i++)
        done(i, true);
    AFTER(HF_GUARD_WATCH_MS, "---");
    assert_false(hf_guard_aim(&w));
    assert_true(wake_ms == HF_GUARD_NEVER);
}

static void the_order_is_kept_both_ways_and_the_stated_one_wins(void **unused)
{
    (void)unused;
    w.units[IN].after = hf_guard_bit(WORK);
    w.units[WORK].facts.after = hf_guard_bit(OWN) | hf_guard_bit(IN);
    cluster(HF_GUARD_DOWN);
    AFTER(1, "P--");
    done(IN, true);
    AFTER(1, "--P");
    done(OWN, true);
    cluster(SECOND);
    AFTER(1, "--R");
    done(OWN, true);
    AFTER(1, "-C-");
    AFTER(5000, "---");
    done(WORK, false);
    AFTER(1, "R--");
}

static void nobody_waits_for_one_whose_instance_is_away(void **unused)
{
    (void)unused;
    w.units[IN].after = hf_guard_bit(OWN);
    w.units[IN].need.stamp = w.units[OWN].need.stamp = HF_GUARD_DOWN;
    AFTER(1, "P--");
    done(IN, true);
    AFTER(1, "--P");
    done(OWN, true);
    w.units[IN].need.stamp = SECOND;
    AFTER(1, "R--");
}

static void units_and_hosts_are_spread(void **unused)
{
    for (unsigned permille = 100; permille < 1000; permille += 800) {
        at_rest(unused);
        w.spread_ms = 3000;
        w.host_permille = permille;
        outage();
        cluster(SECOND);
        AFTER(1, "---");
        assert_int_equal(wake_ms - w.now_ms, permille);
        AFTER(permille, "R--");
        AFTER(999, "---");
        AFTER(1, "-C-");
        cluster(HF_GUARD_DOWN); /* again, before the last one's time */
        AFTER(1000, "---");
    }
}

static void a_takeover_between_two_looks_or_two_guards_is_made_up_for(void **unused)
{
    (void)unused;
    cluster(SECOND);
    AFTER(1, "-C-");
    done(WORK, true);
    new_process();
    w.now_ms += 1;
    cluster(SECOND);
    AFTER(1, "---");
    AFTER(HF_GUARD_WATCH_MS, "---");
    new_process();
    AFTER(1, "---");
    new_process();
    cluster(THIRD);
    AFTER(1, "-C-");
}

static void what_was_started_since_is_not_restarted(void **unused)
{
    (void)unused;
    cluster(SECOND);
    w.units[WORK].facts.started_ms = w.now_ms + 1;
    AFTER(2, "---");
    AFTER(HF_GUARD_WATCH_MS, "---");
    assert_int_equal(w.units[WORK].note, HF_NOTE_FRESH);
}

static void without_trust_nothing_is_done_but_to_resume_at_the_limit(void **unused)
{
    (void)unused;
    outage();
    w.trusted = false;
    cluster(SECOND);
    AFTER(59999, "---");
    assert_int_equal(wake_ms, w.now_ms + 1);
    AFTER(1, "R-R");
    done(IN, true);
    done(OWN, true);
    cluster(HF_GUARD_DOWN);
    AFTER(1, "---");
    w.trusted = true;
    AFTER(1, "P-P");
}

static void at_the_end_no_command_keeps_anything_frozen(void **unused)
{
    (void)unused;
    outage();
    w.units[IN].after = hf_guard_bit(OWN);
    w.ending = true;
    w.spread_ms = 60000;
    AFTER(1, "R-R");
    assert_int_equal(w.units[WORK].debt.stamp, HF_GUARD_DOWN);
}

static void what_a_person_did_stays(void **unused)
{
    (void)unused;
    w.units[IN].facts.frozen = true;
    w.units[WORK].facts.state = w.units[OWN].facts.state = HF_UNIT_STOPPED;
    cluster(HF_GUARD_DOWN);
    AFTER(1, "---");
    cluster(SECOND);
    AFTER(1, "---");
    assert_int_equal(w.units[IN].note, HF_NOTE_FROZEN);
    assert_int_equal(w.units[WORK].note, HF_NOTE_STOPPED);
    w.ending = true;
    AFTER(1, "---");
}

static void what_a_person_thawed_and_froze_again_is_his(void **unused)
{
    (void)unused;
    outage();
    w.units[IN].facts.frozen = false;
    AFTER(1, "---");
    assert_int_equal(w.units[IN].note, HF_NOTE_THAWED);
    w.units[IN].facts.frozen = true;
    cluster(SECOND);
    AFTER(1, "-CR");
}

static void what_starts_during_the_outage_is_paused_again(void **unused)
{
    (void)unused;
    outage();
    w.units[IN].facts = w.units[OWN].facts =
        (struct hf_guard_facts){.state = HF_UNIT_RUNNING, .invocation = 7};
    AFTER(1, "P-P");
}

static void a_guard_that_dies_amid_a_deed_loses_nothing(void **unused)
{
    (void)unused;
    cluster(HF_GUARD_DOWN);
    AFTER(1, "P-P");
    new_process();
    AFTER(1, "P-P");
    w.units[IN].facts.frozen = true;
    w.units[WORK].facts.state = HF_UNIT_FAILED;
    new_process();
    cluster(SECOND);
    AFTER(1, "RCR");
    w.units[WORK].facts.state = HF_UNIT_STOPPED; /* by reset-failed */
    new_process();
    AFTER(1, "RCR");
}

static void recycling_is_given_up_and_resuming_never(void **unused)
{
    (void)unused;
    outage();
    cluster(SECOND);
    AFTER(1, "RCR");
    done(IN, true);
    for (unsigned n = 1; n < 20; n++) {
        done(OWN, false);
        if (n <= HF_GUARD_TRIES)
            done(WORK, false);
        AFTER(1, "---");
        AFTER(30000, n < HF_GUARD_TRIES ? "-CR" : "--R");
    }
}

static void what_failed_of_the_outage_comes_back_and_nothing_else(void **unused)
{
    (void)unused;
    w.units[WORK].facts.state = HF_UNIT_FAILED;
    w.units[WORK].facts.ended_ms = w.now_ms - HF_GUARD_BEFORE_MS - 1;
    outage();
    w.units[OWN].facts = (struct hf_guard_facts){.state = HF_UNIT_FAILED, .ended_ms = w.now_ms};
    cluster(SECOND);
    AFTER(1, "R-C");
    assert_int_equal(w.units[WORK].note, HF_NOTE_FAILED_BEFORE);
    done(IN, true);
    done(OWN, true);
    w.units[IN].facts.state = HF_UNIT_FAILED;
    AFTER(2000, "C-R");
}

static void what_systemd_restarts_with_another_is_thawed_first(void **unused)
{
    (void)unused;
    outage();
    w.units[WORK].facts.tied = hf_guard_bit(IN);
    w.units[IN].facts.after = hf_guard_bit(WORK);
    w.units[WORK].need.stamp = SECOND;
    AFTER(1, "---");
    w.units[IN].need.stamp = SECOND;
    AFTER(1, "R--");
    done(IN, true);
    AFTER(1, "-C-");
}

/* Both are online on one node, in one generation: only who leads tells them apart. */
static uint64_t stamp_of_source(const char *leader, const char *role)
{
    const json_t *one = NULL;
    json_t *all = json_array();
    for (const char *const *name = (const char *const[]){"a", "b", NULL}; *name; name++)
        json_array_append_new(all,
                              json_pack("{s:s, s:s, s:{s:s, s:s, s:s}}", "name", *name, "phase",
                                        "online", "copy", "source", "a", "leader", leader, "role",
                                        strcmp(*name, leader) == 0 ? role : "copy"));
    json_t *status = json_pack("{s:o}", "instances", all);
    uint64_t stamp = hf_guard_serves(status, "a", &one);
    json_decref(status);
    return stamp;
}

static void the_name_of_a_source_means_its_primary(void **unused)
{
    (void)unused;
    assert_int_not_equal(stamp_of_source("b", "primary"), HF_GUARD_DOWN);
    assert_int_not_equal(stamp_of_source("b", "primary"), stamp_of_source("a", "primary"));
    assert_int_equal(stamp_of_source("a", "copy"), HF_GUARD_DOWN);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, at_rest)
    const struct CMUnitTest tests[] = {
        TEST(nothing_comes_back_before_it_serves_and_then_once),
        TEST(the_order_is_kept_both_ways_and_the_stated_one_wins),
        TEST(nobody_waits_for_one_whose_instance_is_away),
        TEST(units_and_hosts_are_spread),
        TEST(a_takeover_between_two_looks_or_two_guards_is_made_up_for),
        TEST(what_was_started_since_is_not_restarted),
        TEST(without_trust_nothing_is_done_but_to_resume_at_the_limit),
        TEST(at_the_end_no_command_keeps_anything_frozen),
        TEST(what_a_person_did_stays),
        TEST(what_a_person_thawed_and_froze_again_is_his),
        TEST(what_starts_during_the_outage_is_paused_again),
        TEST(a_guard_that_dies_amid_a_deed_loses_nothing),
        TEST(recycling_is_given_up_and_resuming_never),
        TEST(what_failed_of_the_outage_comes_back_and_nothing_else),
        TEST(what_systemd_restarts_with_another_is_thawed_first),
        TEST(the_name_of_a_source_means_its_primary),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
