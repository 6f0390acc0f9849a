/* The table that compares two sites, over all of its inputs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/replication/site.h"

#define TERMS 3U
#define FACTS (2U * HF_SITE_TOLD)

static const struct hf_site own = {.id = 10, .term = 1, .role = HF_SITE_PRIMARY};

static enum hf_site_verdict running(struct hf_site one, struct hf_site other)
{
    other.role = HF_SITE_SERVES;
    return hf_site_judge(&one, &(struct hf_site_view){other, 0}, HF_SITE_RUNNING);
}

static void exactly_one_of_two_primaries_yields(void **unused)
{
    (void)unused;
    for (uint64_t n = 1; n < (uint64_t)TERMS * TERMS; n++) {
        struct hf_site one = {.id = 10, .term = n / TERMS}, other = {.id = 11, .term = n % TERMS};
        enum hf_site_verdict first = running(one, other), second = running(other, one);
        assert_true((first == HF_SITE_YIELD && second == HF_SITE_CONFLICT) ||
                    (first == HF_SITE_CONFLICT && second == HF_SITE_YIELD));
        assert_true(one.term <= other.term || second == HF_SITE_YIELD);
    }
    /* A release without identities does not yield to an equal term. */
    assert_int_equal(running(own, (struct hf_site){.term = own.term}), HF_SITE_YIELD);
    assert_int_equal(running((struct hf_site){.id = 10}, (struct hf_site){.id = 11}),
                     HF_SITE_CONFLICT);
}

static void check(const struct hf_site_view *view, enum hf_site_situation situation)
{
    enum hf_site_verdict verdict = hf_site_judge(&own, view, situation);
    uint8_t role = view->site.role;
    bool newer_data = view->site.term > own.term && role != HF_SITE_STANDBY;
    if (verdict == HF_SITE_YIELD)
        assert_true(view->site.term >= own.term &&
                    (role == HF_SITE_SERVES || role == HF_SITE_PRIMARY));
    assert_int_not_equal(verdict, situation == HF_SITE_RUNNING ? HF_SITE_WAIT : HF_SITE_CONFLICT);
    if (situation == HF_SITE_RUNNING || verdict != HF_SITE_SERVE)
        return;
    assert_false(newer_data || view->facts & HF_SITE_STRANGER);
    assert_true(view->facts & HF_SITE_ASKED);
    assert_true(situation == HF_SITE_STARTING || view->facts & HF_SITE_CONFIRMED);
}

static void only_a_later_site_stops_or_delays_a_primary(void **unused)
{
    (void)unused;
    for (unsigned n = 0; n < TERMS * HF_SITE_ROLES * FACTS; n++) {
        const struct hf_site_view view = {{11, n % TERMS, (uint8_t)(n / TERMS % HF_SITE_ROLES), 0},
                                          (uint8_t)(n / TERMS / HF_SITE_ROLES)};
        check(&view, HF_SITE_RUNNING);
        check(&view, HF_SITE_STARTING);
        check(&view, HF_SITE_UNSURE);
    }
    const struct hf_site_view standby = {{11, 2, HF_SITE_STANDBY, 0},
                                         HF_SITE_ASKED | HF_SITE_CONFIRMED};
    assert_int_equal(hf_site_judge(&own, &standby, HF_SITE_UNSURE), HF_SITE_SERVE);
    assert_int_equal(
        hf_site_judge(&own, &(struct hf_site_view){.facts = HF_SITE_ASKED}, HF_SITE_STARTING),
        HF_SITE_SERVE);
}

static void a_site_that_was_down_displaces_only_the_primary_that_it_replaced(void **unused)
{
    (void)unused;
    const struct hf_site promoted = {.id = 10, .term = 9, .role = HF_SITE_PRIMARY, .replaced = 3};
    struct hf_site_view view = {{11, 3, HF_SITE_SERVES, 0}, HF_SITE_ASKED | HF_SITE_CONFIRMED};
    assert_int_equal(hf_site_judge(&promoted, &view, HF_SITE_UNSURE), HF_SITE_SERVE);
    view.site.term = 4; /* promoted again, with a slower clock */
    assert_int_equal(hf_site_judge(&promoted, &view, HF_SITE_UNSURE), HF_SITE_WAIT);
    view.site = (struct hf_site){20, 3, HF_SITE_SERVES, 0}; /* removed and added again */
    assert_int_equal(hf_site_judge(&promoted, &view, HF_SITE_UNSURE), HF_SITE_WAIT);
}

static void a_confirmation_needs_a_majority(void **unused)
{
    (void)unused;
    struct hf_site_answer answers[] = {{.site = {11, 0, HF_SITE_STANDBY, 0}, .leads = true},
                                       {.site = {11, 2, HF_SITE_PRIMARY, 0}}};
    assert_int_equal(hf_site_summarize(&own, answers, 1, 3).facts, HF_SITE_REACHED);
    struct hf_site_view view = hf_site_summarize(&own, answers, 2, 3);
    assert_int_equal(view.facts, HF_SITE_REACHED | HF_SITE_CONFIRMED);
    assert_int_equal(view.site.term, 2);
    /* A replica of version 0.3.0 shows a promotion only by its timeline. */
    answers[1] = (struct hf_site_answer){.same_database = true};
    assert_true(hf_site_summarize(&own, answers, 2, 3).facts & HF_SITE_CONFIRMED);
    answers[1].timeline = 2;
    assert_false(hf_site_summarize(&own, answers, 2, 3).facts & HF_SITE_CONFIRMED);
}

static void one_stale_server_cannot_stop_the_primary(void **unused)
{
    (void)unused;
    const struct hf_site_answer stale[] = {{.site = {11, 2, HF_SITE_PRIMARY, 0}},
                                           {.site = {11, 2, HF_SITE_PRIMARY, 0}}};
    for (unsigned count = 1; count <= 2; count++) {
        struct hf_site_view view = hf_site_summarize(&own, stale, count, 3);
        assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_SERVE);
        view.facts |= HF_SITE_ASKED;
        assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING),
                         count == 1 ? HF_SITE_SERVE : HF_SITE_YIELD);
        assert_int_equal(hf_site_judge(&own, &view, HF_SITE_UNFOLLOWED), HF_SITE_SERVE);
    }
}

static void an_earlier_release_shows_newer_data_by_its_timeline(void **unused)
{
    (void)unused;
    struct hf_site_answer answers[] = {
        {.site = {0, 2, HF_SITE_DEMOTED, 0}, .leads = true, .same_database = true},
        {.site = {0, 2, HF_SITE_DEMOTED, 0}, .not_ahead = true, .same_database = true}};
    assert_int_equal(hf_site_summarize(&own, answers, 2, 2).site.role, HF_SITE_DEMOTED);
    answers[0].not_ahead = true;
    assert_int_equal(hf_site_summarize(&own, answers, 2, 2).site.role, HF_SITE_STANDBY);
}

static void a_copy_of_the_cluster_cannot_stop_the_primary(void **unused)
{
    (void)unused;
    struct hf_site_answer answer = {
        .site = {20, 2, HF_SITE_SERVES, 0}, .same_database = true, .inbound = true};
    struct hf_site_view view = hf_site_summarize(&own, &answer, 1, 1);
    assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_SERVE);
    answer.site.id = 11;
    view = hf_site_summarize(&own, &answer, 1, 1);
    assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_YIELD);
}

static void a_replica_is_not_adopted_while_its_original_serves(void **unused)
{
    (void)unused;
    const struct hf_site fresh = {.id = 10, .role = HF_SITE_PRIMARY};
    const struct hf_site_answer original = {
        .site.role = HF_SITE_SERVES, .leads = true, .same_database = true};
    struct hf_site_view view = hf_site_summarize(&fresh, &original, 1, 1);
    view.facts |= HF_SITE_ASKED;
    assert_int_equal(hf_site_judge(&fresh, &view, HF_SITE_STARTING), HF_SITE_WAIT);
}

static void an_instance_that_was_added_again_does_not_yield_to_older_data(void **unused)
{
    (void)unused;
    const struct hf_site fresh = {.id = 20, .role = HF_SITE_SERVES};
    struct hf_site_answer former = {
        .site = {11, 2, HF_SITE_SERVES, 0}, .same_database = true, .not_ahead = true};
    struct hf_site_view view = hf_site_summarize(&fresh, &former, 1, 1);
    assert_int_equal(hf_site_judge(&fresh, &view, HF_SITE_RUNNING), HF_SITE_CONFLICT);
    former.not_ahead = false;
    view = hf_site_summarize(&fresh, &former, 1, 1);
    assert_int_equal(hf_site_judge(&fresh, &view, HF_SITE_RUNNING), HF_SITE_YIELD);
}

static void one_configured_address_exposes_a_third_cluster(void **unused)
{
    (void)unused;
    const uint64_t third = 11 + (UINT64_C(1) << 32);
    struct hf_site_answer answers[] = {{.site = {third, 2, HF_SITE_SERVES, 0}, .inbound = true},
                                       {.site = {11, 0, HF_SITE_STANDBY, 0}}};
    struct hf_site_view view = hf_site_summarize(&own, answers, 2, 3);
    assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_SERVE);
    view = hf_site_summarize(&(struct hf_site){10, 1, HF_SITE_SERVES, 0}, answers, 2, 3);
    assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_CONFLICT);
    view = hf_site_summarize(&own, answers, 1, 3); /* the standby has never been reached */
    assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_YIELD);
    answers[0].partner = 11;
    view = hf_site_summarize(&own, answers, 1, 3);
    assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_SERVE);
    answers[1].site.id = third; /* a former leader repeats an old statement */
    view = hf_site_summarize(&own, answers, 2, 3);
    assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_YIELD);
    view = hf_site_summarize(&own, answers, 2, 1); /* the claim is a clone's */
    assert_int_equal(hf_site_judge(&own, &view, HF_SITE_RUNNING), HF_SITE_SERVE);
}

static void the_standby_of_another_cluster_permits_no_start(void **unused)
{
    (void)unused;
    for (uint64_t cluster = 0; cluster < 2; cluster++) {
        const struct hf_site_answer answer = {.site = {11, 2, HF_SITE_STANDBY, 0},
                                              .partner = own.id + (cluster << 32),
                                              .leads = true};
        struct hf_site_view view = hf_site_summarize(&own, &answer, 1, 1);
        view.facts |= HF_SITE_ASKED;
        assert_int_equal(hf_site_judge(&own, &view, HF_SITE_UNSURE),
                         cluster ? HF_SITE_WAIT : HF_SITE_SERVE);
        const struct hf_site promoted = {own.id, 3, HF_SITE_SERVES, 0};
        view = hf_site_summarize(&promoted, &answer, 1, 1);
        assert_int_equal(hf_site_judge(&promoted, &view, HF_SITE_RUNNING),
                         cluster ? HF_SITE_CONFLICT : HF_SITE_SERVE);
    }
}

static void only_a_stated_partner_excludes_a_standby(void **unused)
{
    (void)unused;
    assert_false(hf_site_is_outsider(11, 0)); /* the primary runs version 0.3.0 */
    assert_false(hf_site_is_outsider(0, HF_SITE_ANONYMOUS));
    assert_false(hf_site_is_outsider(11, 11));
    assert_true(hf_site_is_outsider(11, HF_SITE_ANONYMOUS));
    assert_true(hf_site_is_outsider(0, 11));
}

static void a_forced_quorum_outranks_a_term_that_it_has_lost(void **unused)
{
    (void)unused;
    const struct hf_leadership known = {.term = 5, .number = 7};
    assert_true(hf_site_is_deposed(4, 8, known));
    assert_false(hf_site_is_deposed(4, (UINT64_C(1) << 32) + 6, known));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exactly_one_of_two_primaries_yields),
        cmocka_unit_test(only_a_later_site_stops_or_delays_a_primary),
        cmocka_unit_test(a_site_that_was_down_displaces_only_the_primary_that_it_replaced),
        cmocka_unit_test(a_confirmation_needs_a_majority),
        cmocka_unit_test(one_stale_server_cannot_stop_the_primary),
        cmocka_unit_test(an_earlier_release_shows_newer_data_by_its_timeline),
        cmocka_unit_test(an_instance_that_was_added_again_does_not_yield_to_older_data),
        cmocka_unit_test(one_configured_address_exposes_a_third_cluster),
        cmocka_unit_test(the_standby_of_another_cluster_permits_no_start),
        cmocka_unit_test(only_a_stated_partner_excludes_a_standby),
        cmocka_unit_test(a_forced_quorum_outranks_a_term_that_it_has_lost),
        cmocka_unit_test(a_copy_of_the_cluster_cannot_stop_the_primary),
        cmocka_unit_test(a_replica_is_not_adopted_while_its_original_serves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
