/* replicas.cross_site in cluster.yaml: defaults, export, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/commit_rule.h"
#include "core/format.h"

#define REPLICATED "    storage: replicated\n"
#define POSTGRESQL "    engine: {type: postgresql, data: /var/lib/orders}\n" REPLICATED
#define TWO "    owners: {possible: [db1, db2]}\n"

static struct hf_spec spec, again;
static struct hf_config_errors errors;
static uint16_t format;

/* One letter for each node's label; '-' for none. */
static int parse(const char *labels, const char *instance, const struct hf_spec *current,
                 struct hf_spec *ret)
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
    hf_strbuf_addf(&text, "instances:\n  orders:\n%s\n", instance);
    return hf_config_parse_for(format, "cluster.yaml", text.data, text.length, current, ret,
                               &errors);
}

static int begin(void **unused)
{
    (void)unused;
    format = HF_FORMAT_FOURTH;
    return 0;
}

static void expect_export_to_round_trip(void)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    assert_int_equal(hf_config_write_for(format, &spec, &text), 0);
    assert_int_equal(
        hf_config_parse_for(format, "export", text.data, text.length, NULL, &again, &errors), 0);
    assert_memory_equal(&spec.instances[0].copies, &again.instances[0].copies,
                        sizeof(spec.instances[0].copies));
}

static void defaults_survive_the_loss_of_a_site(void **unused)
{
    static const struct {
        const char *labels, *instance;
        uint8_t cross_site, required;
    } cases[] = {
        {"abc", POSTGRESQL, HF_CROSS_SITE_REQUIRED, 1},
        {"aabbc", POSTGRESQL, HF_CROSS_SITE_REQUIRED, 1},
        {"aabbc", POSTGRESQL "    members: {db5: {synchronous: false}}", HF_CROSS_SITE_PREFERRED,
         1},
        {"aab", POSTGRESQL, HF_CROSS_SITE_PREFERRED, 0},
        {"aAb", POSTGRESQL, HF_CROSS_SITE_PREFERRED, 0},
        {"ab-", "    engine: {type: mariadb, data: /var/lib/orders}\n" REPLICATED TWO,
         HF_CROSS_SITE_PREFERRED, 0},
        {"abc", POSTGRESQL TWO "    replicas: {cross_site: required}", HF_CROSS_SITE_REQUIRED, 1},
        {"abc", POSTGRESQL "    replicas: {required: 0}", HF_CROSS_SITE_PREFERRED, 0},
        {"abc", POSTGRESQL "    replicas: {required: 0, preferred: 0}", HF_CROSS_SITE_OFF, 0},
        {"abc", POSTGRESQL "    replicas: {cross_site: off}", HF_CROSS_SITE_OFF, 1},
        {"aAa", POSTGRESQL, HF_CROSS_SITE_OFF, 1},
        {"ab-", POSTGRESQL, HF_CROSS_SITE_OFF, 1},
    };
    (void)unused;
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        assert_int_equal(parse(cases[c].labels, cases[c].instance, NULL, &spec), 0);
        assert_int_equal(spec.instances[0].copies.cross_site, cases[c].cross_site);
        assert_int_equal(spec.instances[0].copies.required, cases[c].required);
        expect_export_to_round_trip();
    }
}

static void an_existing_instance_keeps_its_value(void **unused)
{
    (void)unused;
    assert_int_equal(parse("---", POSTGRESQL, NULL, &spec), 0);
    assert_int_equal(parse("abc", POSTGRESQL, &spec, &again), 0);
    assert_int_equal(again.instances[0].copies.cross_site, HF_CROSS_SITE_OFF);
    assert_int_equal(parse("abc", POSTGRESQL, NULL, &spec), 0);
    assert_int_equal(parse("aab", POSTGRESQL, &spec, &again), 0);
    assert_int_equal(again.instances[0].copies.cross_site, HF_CROSS_SITE_REQUIRED);
}

static void the_key_needs_the_fourth_format(void **unused)
{
    (void)unused;
    format = HF_FORMAT_THIRD;
    assert_int_equal(parse("abc", POSTGRESQL, NULL, &spec), 0);
    assert_int_equal(hf_spec_format(&spec), HF_FORMAT_THIRD);
    assert_int_equal(parse("abc", POSTGRESQL "    replicas: {cross_site: required}", NULL, &spec),
                     0);
    assert_int_equal(hf_spec_format(&spec), HF_FORMAT_FOURTH);
}

/* A command that edits the file does not know the cluster's format. */
static void a_rewrite_keeps_what_the_file_states(void **unused)
{
    static const char file[] = "cluster: prod\nnodes:\n"
                               "  db1: {public: 10.0.1.1, site: a}\n"
                               "  db2: {public: 10.0.1.2, site: a}\n"
                               "  db3: {public: 10.0.1.3, site: b}\n"
                               "instances:\n  orders:\n" POSTGRESQL "    replicas: {required: 1}\n";
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    (void)unused;
    hf_strbuf_init(&text);
    assert_int_equal(hf_config_parse("", file, strlen(file), NULL, &spec, &errors), 0);
    assert_int_equal(hf_config_rewrite(&spec, file, strlen(file), &text), 0);
    assert_int_equal(hf_config_parse_for(format, "", text.data, text.length, NULL, &spec, &errors),
                     0);
    assert_int_equal(spec.instances[0].copies.cross_site, HF_CROSS_SITE_PREFERRED);
    assert_int_equal(spec.instances[0].copies.required, 1);
}

static void expect_refusal(const char *labels, const char *instance, const char *words)
{
    assert_int_not_equal(parse(labels, instance, NULL, &spec), 0);
    assert_int_equal(errors.count, 1);
    if (!strstr(errors.items[0].text, words))
        fail_msg("%s", errors.items[0].text);
}

static void unworkable_layouts_are_refused(void **unused)
{
    (void)unused;
    expect_refusal("a--", POSTGRESQL "    replicas: {cross_site: preferred}", "label: db2, db3");
    expect_refusal("aAb", POSTGRESQL TWO "    replicas: {cross_site: required}", "at one site");
    expect_refusal("abc", POSTGRESQL "    replicas: {cross_site: required, required: 0}",
                   "replicas.required is 0");
    expect_refusal("aab", POSTGRESQL "    replicas: {cross_site: preferred, preferred: 0}",
                   "wait for no replica");
    expect_refusal("abc",
                   "    engine: {type: postgresql, data: /srv/orders/data}\n"
                   "    disks: [{device: /dev/disk/by-id/wwn-0x1, mount: /srv/orders}]\n"
                   "    address: 10.0.1.100\n"
                   "    replicas: {cross_site: preferred}",
                   "needs `storage: replicated`");
}

/* A forced quorum removes nodes without a check of the file. */
static void the_remaining_site_can_still_apply_its_file(void **unused)
{
    (void)unused;
    assert_int_equal(parse("aab", POSTGRESQL "    replicas: {cross_site: required}", NULL, &spec),
                     0);
    assert_int_not_equal(parse("aa", POSTGRESQL, &spec, &again), 0);
    memset(&spec.nodes[2], 0, sizeof(spec.nodes[2]));
    memset(&spec.instances[3], 0, sizeof(spec.instances[3]));
    assert_int_equal(parse("aa", POSTGRESQL, &spec, &again), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(defaults_survive_the_loss_of_a_site, begin),
        cmocka_unit_test_setup(an_existing_instance_keeps_its_value, begin),
        cmocka_unit_test_setup(the_key_needs_the_fourth_format, begin),
        cmocka_unit_test_setup(a_rewrite_keeps_what_the_file_states, begin),
        cmocka_unit_test_setup(unworkable_layouts_are_refused, begin),
        cmocka_unit_test_setup(the_remaining_site_can_still_apply_its_file, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
