/* Replicated instances of an engine that can wait for only one acknowledgement. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "config/commit_rule.h"
#include "core/format.h"

#define TWO "owners: {possible: [db1, db2]}"
#define STAND_IN "members: {db3: {promote: false}}"

static struct hf_spec spec, again;
static struct hf_config_errors errors;

/* One letter for each node's label; '-' for none. */
static int parse(uint16_t format, const char *labels, const char *more,
                 const struct hf_spec *current, struct hf_spec *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, "cluster: prod\nnodes:\n");
    for (unsigned n = 0; labels[n]; n++) {
        hf_strbuf_addf(&text, "  db%u: {public: 10.0.1.%u", n + 1, n + 1);
        if (labels[n] != '-')
            hf_strbuf_addf(&text, ", site: %c", labels[n]);
        hf_strbuf_add(&text, "}\n");
    }
    hf_strbuf_addf(&text,
                   "instances:\n  orders: {storage: replicated, "
                   "engine: {type: mariadb, data: /var/lib/orders}, %s}\n",
                   more);
    return hf_config_parse_for(format, "f", text.data, text.length, current, ret, &errors);
}

static const struct hf_copies_spec *accept(const char *labels, const char *more,
                                           const struct hf_spec *current)
{
    if (parse(HF_FORMAT_FOURTH, labels, more, current, &spec) != 0)
        fail_msg("%s: %s", more, errors.items[0].text);
    return &spec.instances[0].copies;
}

/* Returns whether the exported file states the commit rule. */
static bool export_and_apply(void)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(hf_config_write_for(HF_FORMAT_FOURTH, &spec, &out), 0);
    if (hf_config_parse_for(HF_FORMAT_FOURTH, "f", out.data, out.length, &spec, &again, &errors))
        fail_msg("%s", errors.items[0].text);
    return strstr(out.data, "commit:") != NULL;
}

static void defaults_wait_for_one_replica(void **unused)
{
    static const char *const layouts[] = {"---", "-------", "abc", "aab", "aabbc"};
    (void)unused;
    for (size_t k = 0; k < sizeof(layouts) / sizeof(layouts[0]); k++) {
        const struct hf_copies_spec *rule = accept(layouts[k], "", NULL);
        assert_true(rule->single_ack && rule->quorum);
        assert_int_equal(rule->required, strcmp(layouts[k], "aab") != 0);
        assert_int_equal(rule->preferred, 2);
        assert_false(spec.instances[1].copies.single_ack);
        assert_int_equal(hf_spec_format(&spec), HF_FORMAT_FOURTH);
        assert_true(export_and_apply());
        assert_memory_equal(rule, &again.instances[0].copies, sizeof(*rule));
    }
    assert_int_equal(accept("aab", STAND_IN, NULL)->cross_site, HF_CROSS_SITE_OFF);
    assert_int_equal(accept("abc", STAND_IN, NULL)->cross_site, HF_CROSS_SITE_REQUIRED);
}

static void a_pair_stays_as_it_is(void **unused)
{
    static const struct hf_copies_spec stored = {.preferred = 1};
    (void)unused;
    assert_int_equal(parse(HF_FORMAT_THIRD, "---", TWO, NULL, &spec), 0);
    assert_int_equal(hf_spec_format(&spec), HF_FORMAT_THIRD);
    assert_memory_equal(accept("---", TWO, &spec), &stored, sizeof(stored));
    assert_false(export_and_apply());
    assert_memory_equal(&again.instances[0].copies, &stored, sizeof(stored));
    (void)accept("---", TWO ", replicas: {preferred: 2}", NULL);
}

static void a_third_member_brings_quorum_commit(void **unused)
{
    (void)unused;
    assert_false(accept("---", TWO, NULL)->quorum);
    assert_true(accept("---", "", &spec)->quorum);
    assert_false(accept("---", "replicas: {commit: all, preferred: 1}", &spec)->quorum);
    assert_false(accept("---", "replicas: {preferred: 1}", &spec)->quorum);
    assert_false(accept("---", TWO, &spec)->single_ack);
}

static void a_reader_without_the_state_adds_no_rule(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)unused;
    hf_strbuf_init(&out);
    assert_int_equal(parse(0, "---", "", NULL, &spec), 0);
    assert_int_equal(hf_config_write(&spec, &out), 0);
    assert_null(strstr(out.data, "commit"));
}

static void export_applies_after_a_node_is_removed(void **unused)
{
    (void)unused;
    (void)accept("---", "", NULL);
    memset(&spec.nodes[2], 0, sizeof(spec.nodes[0]));
    memset(&spec.instances[3], 0, sizeof(spec.instances[0]));
    (void)export_and_apply();
    (void)accept("aabc", STAND_IN, NULL);
    memset(&spec.nodes[3], 0, sizeof(spec.nodes[0]));
    memset(&spec.instances[4], 0, sizeof(spec.instances[0]));
    (void)export_and_apply();
}

static void a_second_acknowledgement_is_refused(void **unused)
{
    static const char *const cases[][3] = {
        {"---", "replicas: {required: 2}", "Set replicas.required to 1"},
        {"---", "replicas: {commit: all}", "all with 2 synchronous replicas"},
        {"-----", "replicas: {commit: all, preferred: 7}", "all with 4 synchronous replicas"},
        {"aab", STAND_IN ", replicas: {cross_site: required}", "cannot wait for both"},
        {"aab", STAND_IN ", replicas: {cross_site: preferred}", "cannot wait for both"},
        {"--------", "", "the maximum is 7"},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        assert_int_equal(parse(HF_FORMAT_FOURTH, cases[k][0], cases[k][1], NULL, &spec),
                         HF_CONFIG_INVALID);
        if (!strstr(errors.items[0].text, cases[k][2]))
            fail_msg("%s: %s", cases[k][1], errors.items[0].text);
    }
    (void)accept("---", "members: {db3: {synchronous: false}}, replicas: {commit: all}", NULL);
    assert_int_equal(parse(HF_FORMAT_THIRD, "---", "", NULL, &spec), HF_CONFIG_INVALID);
    assert_non_null(strstr(errors.items[0].text, "until all nodes are upgraded"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_wait_for_one_replica),
        cmocka_unit_test(a_pair_stays_as_it_is),
        cmocka_unit_test(a_third_member_brings_quorum_commit),
        cmocka_unit_test(a_reader_without_the_state_adds_no_rule),
        cmocka_unit_test(export_applies_after_a_node_is_removed),
        cmocka_unit_test(a_second_acknowledgement_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
