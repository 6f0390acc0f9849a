/* The gate's verdict for every combination of its inputs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/replication/gate.h"

#define FLAGS 9U
#define CASES ((unsigned)HF_CONTENTS_KINDS * HF_RELATIONS * HF_SPACES * HF_DATA_WAYS << FLAGS)

static struct hf_data_case case_of(unsigned n)
{
    struct hf_data_case data = {.unmanaged = n & 1,
                                .unusable = n & 2,
                                .source_skipped = n & 4,
                                .source_silent = n & 8,
                                .counted = n & 16,
                                .contested = n & 32,
                                .queued = n & 64,
                                .harmless = n & 128,
                                .source_follows = n & 256};
    n >>= FLAGS;
    data.contents = n % HF_CONTENTS_KINDS;
    data.relation = (n /= HF_CONTENTS_KINDS) % HF_RELATIONS;
    data.space = (n /= HF_RELATIONS) % HF_SPACES;
    data.order = n / HF_SPACES;
    return data;
}

static bool has_consent(const struct hf_data_case *data)
{
    return data->order == HF_DATA_DISCARD || data->order == HF_DATA_REJOIN;
}

static bool destroys(const struct hf_data_case *data, enum hf_data_action action)
{
    return data->contents != HF_CONTENTS_NONE &&
           (action == HF_VERDICT_REWIND || action == HF_VERDICT_REBUILD ||
            action == HF_VERDICT_ERASE);
}

static void test_data_is_destroyed_only_with_consent_or_proof(void **state)
{
    (void)state;
    for (unsigned n = 0; n < CASES; n++) {
        const struct hf_data_case data = case_of(n);
        if (!destroys(&data, hf_data_judge(&data).action) || has_consent(&data))
            continue;
        bool proved =
            data.order == HF_DATA_REWIND && !data.unmanaged &&
            (data.relation == HF_RELATION_UNKNOWN || data.relation == HF_RELATION_DIVERGED);
        proved |= data.harmless && !data.unmanaged && data.relation == HF_RELATION_DIVERGED;
        assert_true(proved || data.relation == HF_RELATION_CONTAINED);
        assert_false(data.source_skipped);
        assert_int_not_equal(data.contents, HF_CONTENTS_FILES);
    }
}

static void test_data_that_the_cluster_counts_on_is_not_changed(void **state)
{
    (void)state;
    for (unsigned n = 0; n < CASES; n++) {
        const struct hf_data_case data = case_of(n);
        assert_false(data.counted && hf_verdict_discards(hf_data_judge(&data)));
    }
}

static void test_data_is_erased_first_only_without_space_and_in_turn(void **state)
{
    (void)state;
    for (unsigned n = 0; n < CASES; n++) {
        const struct hf_data_case data = case_of(n);
        enum hf_data_action action = hf_data_judge(&data).action;
        if (action == HF_VERDICT_ERASE && data.contents != HF_CONTENTS_NONE)
            assert_true(data.space == HF_SPACE_INSTEAD && !data.queued);
        if (action == HF_VERDICT_SET_ASIDE || action == HF_VERDICT_REBUILD)
            assert_true(data.space == HF_SPACE_BESIDE || data.space == HF_SPACE_UNMEASURED);
    }
}

/* A driver repeats the question after each measurement, so that has to end. */
static void test_no_verdict_asks_for_a_known_fact(void **state)
{
    (void)state;
    for (unsigned n = 0; n < CASES; n++) {
        const struct hf_data_case data = case_of(n);
        enum hf_data_action action = hf_data_judge(&data).action;
        assert_false(action == HF_VERDICT_COMPARE && data.relation != HF_RELATION_UNKNOWN);
        assert_false(action == HF_VERDICT_REWIND && data.unusable);
    }
}

static void test_a_member_with_space_rejoins_unless_its_data_is_in_dispute(void **state)
{
    (void)state;
    for (unsigned n = 0; n < CASES; n++) {
        const struct hf_data_case data = case_of(n);
        enum hf_data_action action = hf_data_judge(&data).action;
        bool foreign = data.contents == HF_CONTENTS_FILES ||
                       data.relation == HF_RELATION_UNRELATED ||
                       (data.contents == HF_CONTENTS_DATABASE && data.order == HF_DATA_SPARE);
        bool disputed = data.relation == HF_RELATION_AHEAD || (data.contested && !data.unmanaged);
        if (data.space == HF_SPACE_BESIDE && !data.counted && !data.source_follows &&
            !(data.queued && data.order == HF_DATA_SET_ASIDE) &&
            (has_consent(&data) || !(foreign || disputed)))
            assert_true(action != HF_VERDICT_RETAIN && action != HF_VERDICT_WAIT);
    }
}

/* A coordinator rewinds after HF_SAID_FORKED alone, if the promotions were proved. */
static void test_a_report_invites_no_rewind_that_the_node_would_refuse(void **state)
{
    (void)state;
    for (unsigned n = 0; n < CASES; n++) {
        const struct hf_data_case data = case_of(n);
        uint64_t said = hf_data_said(&data);
        assert_int_equal(said == HF_SAID_LOG_GONE, data.contents == HF_CONTENTS_NONE &&
                                                       data.relation != HF_RELATION_UNRELATED);
        if (said & HF_SAID_BLOCKED)
            assert_true(data.space == HF_SPACE_INSTEAD || data.space == HF_SPACE_NONE);
        if ((said & HF_SAID_UNMANAGED) == HF_SAID_FORKED)
            assert_false(data.unmanaged || data.source_skipped ||
                         data.relation == HF_RELATION_UNRELATED);
    }
}

static void test_examples(void **state)
{
#define FORMER .contents = HF_CONTENTS_DATABASE, .relation = HF_RELATION_DIVERGED
#define ERRANT .contents = HF_CONTENTS_CURRENT, .relation = HF_RELATION_DIVERGED
#define DRIFTED .contents = HF_CONTENTS_EARLIER, .order = HF_DATA_SET_ASIDE
#define OUTDATED .contents = HF_CONTENTS_EARLIER, .relation = HF_RELATION_CONTAINED
    static const struct {
        struct hf_data_case data;
        enum hf_data_action action;
    } examples[] = {
        {{.contents = HF_CONTENTS_CURRENT, .counted = true}, HF_VERDICT_FOLLOW},
        {{.contents = HF_CONTENTS_DATABASE, .order = HF_DATA_ADOPT}, HF_VERDICT_FOLLOW},
        {{.contents = HF_CONTENTS_DATABASE, .order = HF_DATA_COMPARE}, HF_VERDICT_COMPARE},
        {{.contents = HF_CONTENTS_DATABASE}, HF_VERDICT_RETAIN},
        {{FORMER, .order = HF_DATA_DISCARD, .source_follows = true}, HF_VERDICT_WAIT},
        {{FORMER, .order = HF_DATA_REJOIN, .source_follows = true}, HF_VERDICT_WAIT},
        {{.contents = HF_CONTENTS_STANDBY, .relation = HF_RELATION_CONTAINED}, HF_VERDICT_FOLLOW},
        {{FORMER, .order = HF_DATA_REWIND}, HF_VERDICT_REWIND},
        {{FORMER, .order = HF_DATA_REWIND, .unusable = true}, HF_VERDICT_REBUILD},
        {{FORMER, .order = HF_DATA_REWIND, .unmanaged = true}, HF_VERDICT_SET_ASIDE},
        {{FORMER, .order = HF_DATA_REWIND, .source_skipped = true}, HF_VERDICT_SET_ASIDE},
        {{FORMER, .order = HF_DATA_COMPARE}, HF_VERDICT_SET_ASIDE},
        {{FORMER, .order = HF_DATA_COMPARE, .space = HF_SPACE_INSTEAD}, HF_VERDICT_RETAIN},
        {{FORMER, .order = HF_DATA_COMPARE, .contested = true}, HF_VERDICT_RETAIN},
        {{ERRANT}, HF_VERDICT_SET_ASIDE},
        {{ERRANT, .harmless = true}, HF_VERDICT_REWIND},
        {{OUTDATED, .order = HF_DATA_COMPARE}, HF_VERDICT_FOLLOW},
        {{DRIFTED, .contested = true}, HF_VERDICT_SET_ASIDE},
        {{DRIFTED, .counted = true}, HF_VERDICT_FOLLOW},
        {{DRIFTED, .queued = true}, HF_VERDICT_WAIT},
        {{DRIFTED, .space = HF_SPACE_INSTEAD}, HF_VERDICT_RETAIN},
        {{.contents = HF_CONTENTS_CURRENT, .order = HF_DATA_SET_ASIDE}, HF_VERDICT_FOLLOW},
        {{OUTDATED, .space = HF_SPACE_BESIDE}, HF_VERDICT_REBUILD},
        {{OUTDATED, .space = HF_SPACE_INSTEAD}, HF_VERDICT_ERASE},
        {{OUTDATED, .space = HF_SPACE_INSTEAD, .queued = true}, HF_VERDICT_WAIT},
        {{OUTDATED, .space = HF_SPACE_NONE}, HF_VERDICT_WAIT},
        {{OUTDATED, .source_silent = true}, HF_VERDICT_FOLLOW},
    };
    (void)state;
    for (size_t n = 0; n < sizeof(examples) / sizeof(examples[0]); n++) {
        if (hf_data_judge(&examples[n].data).action != examples[n].action)
            fail_msg("example %zu has the verdict %d", n, hf_data_judge(&examples[n].data).action);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_data_is_destroyed_only_with_consent_or_proof),
        cmocka_unit_test(test_data_that_the_cluster_counts_on_is_not_changed),
        cmocka_unit_test(test_data_is_erased_first_only_without_space_and_in_turn),
        cmocka_unit_test(test_no_verdict_asks_for_a_known_fact),
        cmocka_unit_test(test_a_member_with_space_rejoins_unless_its_data_is_in_dispute),
        cmocka_unit_test(test_a_report_invites_no_rewind_that_the_node_would_refuse),
        cmocka_unit_test(test_examples),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
