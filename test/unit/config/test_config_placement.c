/* Companions and placement rules of instances with replicas: meaning, format, export and plan. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/commit_rule.h"
#include "config/config.h"
#include "core/format.h"
#include "plan/plan.h"

#define REPLICATED "  a:\n    storage: replicated\n    engine: {type: postgresql, data: /srv/a}\n"
#define REPLICA                                                                                    \
    "  b:\n    engine: {type: postgresql, data: /srv/b/data, follows: a}\n"                        \
    "    disks: [{device: /dev/disk/by-id/wwn-2, mount: /srv/b}]\n"
#define SHARED                                                                                     \
    "  a:\n    engine: {type: postgresql, data: /srv/a/data}\n    address: 10.0.0.101\n"           \
    "    disks: [{device: /dev/disk/by-id/wwn-1, mount: /srv/a}]\n"
#define COMPANION "    companions: [{unit: jobs.service}]\n"
#define APP(rule) "  app: {engine: {type: service, unit: app.service}, " rule "}\n"

static struct hf_spec spec, again;
static struct hf_config_errors errors;

static int parse(uint16_t format, const char *instances, const struct hf_spec *current,
                 struct hf_spec *ret)
{
    char text[2048];
    (void)snprintf(text, sizeof(text),
                   "cluster: prod\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.3}\n"
                   "instances:\n%s",
                   instances);
    return hf_config_parse_for(format, "cluster.yaml", text, strlen(text), current, ret, &errors);
}

static void members_have_no_rules_of_their_own(void **unused)
{
    (void)unused;
    assert_int_equal(
        parse(4, REPLICATED COMPANION "    apart_from: [app]\n" APP("priority: 1"), NULL, &spec),
        0);
    assert_int_equal(spec.instances[0].companion_count, 1);
    assert_int_equal(spec.instances[0].apart_count, 1);
    for (unsigned i = 2; i < 5; i++) {
        assert_true(hf_spec_is_member(&spec.instances[i]));
        assert_int_equal(spec.instances[i].companion_count + spec.instances[i].apart_count, 0);
    }
}

static void following_the_primary_needs_format_four(void **unused)
{
    static const struct {
        const char *instances;
        bool fourth;
    } cases[] = {
        {REPLICATED APP("after: [a]"), false},
        {REPLICATED COMPANION, true},
        {REPLICATED APP("together_with: [a]"), true},
        {REPLICATED "    apart_from: [app]\n" APP("priority: 1"), true},
        {SHARED COMPANION, false},
        {SHARED COMPANION REPLICA, true},
        {SHARED REPLICA APP("together_with: [a]"), false},
        {SHARED "    replicas: {placement_rules: primary}\n" REPLICA, true},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        assert_int_equal(parse(3, cases[k].instances, NULL, &spec), 0);
        assert_int_equal(hf_spec_format(&spec) == HF_FORMAT_FOURTH, cases[k].fourth);
    }
}

static bool follows(const char *before, uint16_t format, const char *after)
{
    assert_int_equal(parse(format, before, NULL, &spec), 0);
    assert_int_equal(parse(4, after, &spec, &again), 0);
    return again.instances[0].copies.rules_follow;
}

static void existing_rules_keep_their_meaning(void **unused)
{
    static const char ruled[] = SHARED REPLICA APP("together_with: [a]");
    (void)unused;
    assert_false(follows(ruled, 3, ruled));
    assert_true(follows(ruled, 4, ruled));
    assert_true(follows(SHARED REPLICA, 3, ruled));
    assert_false(follows(SHARED REPLICA, 4, SHARED REPLICA));
    assert_true(follows(
        ruled, 3,
        SHARED "    replicas: {placement_rules: primary}\n" REPLICA APP("apart_from: [a]")));
}

static void export_states_the_meaning(void **unused)
{
    struct hf_strbuf out;
    (void)unused;
    hf_strbuf_init(&out);
    assert_int_equal(parse(4, SHARED REPLICA APP("apart_from: [a]"), NULL, &spec), 0);
    assert_int_equal(hf_config_write(&spec, &out), 0);
    assert_int_equal(hf_config_parse_in_force("export", out.data, out.length, &again, &errors), 0);
    assert_true(again.instances[0].copies.rules_follow);
    hf_strbuf_release(&out);
}

static void mistakes_are_refused(void **unused)
{
    static const char *const cases[][2] = {
        {SHARED REPLICA COMPANION, "Set them on the primary, a"},
        {SHARED REPLICA "    replicas: {placement_rules: primary}\n", "only on its primary"},
        {REPLICATED "    replicas: {placement_rules: instance}\n", "always means the primary"},
        {REPLICATED APP("together_with: [a], apart_from: [a]"), "Remove one of the two"},
        {REPLICATED
         "    owners: {possible: [n1, n2]}\n" APP("together_with: [a], owners: {possible: [n3]}"),
         "no possible owner in common"},
        {REPLICATED APP("together_with: [a@n1]"), "a@n1"},
    };
    (void)unused;
    assert_int_equal(parse(4, REPLICATED, NULL, &again), 0);
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        assert_int_equal(parse(4, cases[k][0], &again, &spec), HF_CONFIG_INVALID);
        assert_non_null(strstr(errors.items[0].text, cases[k][1]));
    }
}

static void the_plan_passes_rules_to_a_promoted_replica(void **unused)
{
    static struct hf_plan_input input;
    (void)unused;
    for (uint16_t format = 3; format <= 4; format++) {
        unsigned meant = format == 4;
        assert_int_equal(parse(format, SHARED REPLICA APP("together_with: [a]"), NULL, &spec), 0);
        hf_plan_input_from_spec(&spec, &input);
        hf_plan_input_leads(&input, 1);
        assert_int_equal(input.instances[meant].together, input.instances[2].together);
        assert_int_equal(input.instances[!meant].together, 0);
        assert_int_equal(parse(format, SHARED REPLICA APP("apart_from: [a]"), NULL, &spec), 0);
        hf_plan_input_from_spec(&spec, &input);
        hf_plan_input_leads(&input, 1);
        assert_int_equal(input.instances[2].apart[0], meant);
        assert_int_equal(input.instances[1].apart[0], 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_have_no_rules_of_their_own),
        cmocka_unit_test(following_the_primary_needs_format_four),
        cmocka_unit_test(existing_rules_keep_their_meaning),
        cmocka_unit_test(export_states_the_meaning),
        cmocka_unit_test(mistakes_are_refused),
        cmocka_unit_test(the_plan_passes_rules_to_a_promoted_replica),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
