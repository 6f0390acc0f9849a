/* The manual's key names and the released ones mean the same, and translate into each other. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "config/commit_rule.h"
#include "config/translate.h"
#include "core/format.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define HEAD                                                                                       \
    "cluster: c\nnodes:\n  a: {public: 10.0.0.1, site: x}\n  b: {public: 10.0.0.2, site: y}\n"
#define ORDERS                                                                                     \
    "instances:\n  orders:\n    engine: {type: postgresql, data: /srv/orders, settings: {folder: " \
    "\"a, b\", keep: 1}}\n    storage: replicated\n    tls: on\n"
#define MEMBERS "    members:\n      b: {promote: false}\n"
#define BACKED_UP ORDERS "    backup: true\n"

static const char manual[] = HEAD
    "timings: {failover_delay: 1s}\n"
    "backup: {repository: \"s3://b/p\", retention: 48h, interval: 12h, restore_point_interval: "
    "15min, restore_test: {interval: 24h, directory: /srv/test}}\n" ORDERS
    "    replicas: {commit: all, cross_site: off}\n" MEMBERS "    backup: true\n";
static const char released[] =
    HEAD "timings: {patience: 1s}\n"
         "shipping: {folder: \"s3://b/p\", keep: 48h, base_every: 12h}\n"
         "marks: {every: 15min, drill: 24h, scratch: /srv/test}\n" ORDERS
         "    copies: {commit: all, cross_site: off}\n" MEMBERS "    ship: folder\n";

static struct hf_spec spec, other;
static struct hf_config_errors errors;

static void parse(const char *text, struct hf_spec *ret)
{
    if (hf_config_parse_for(HF_FORMAT_NEWEST, "f", text, strlen(text), NULL, ret, &errors) != 0)
        fail_msg("%s", errors.items[0].text);
}

static void expect_translation(const char *text, enum hf_key_names names, const char *expected)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_config_translate(text, names, &out);
    assert_string_equal(out.data, expected);
}

static void both_names_are_stored_and_exported_alike(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)unused;
    hf_strbuf_init(&out);
    parse(manual, &spec);
    parse(released, &other);
    assert_memory_equal(&spec, &other, sizeof(spec));
    assert_int_equal(hf_config_write_for(HF_FORMAT_NEWEST, &spec, &out), 0);
    assert_string_equal(out.data, released);
}

static void translation_round_trips(void **unused)
{
    (void)unused;
    expect_translation(released, HF_NAMES_MANUAL, manual);
    expect_translation(manual, HF_NAMES_MANUAL, manual);
    expect_translation(manual, HF_NAMES_RELEASED, released);
    expect_translation(released, HF_NAMES_RELEASED, released);
}

static void translation_keeps_the_meaning(void **unused)
{
    static const char *const cases[][3] = {
        {"marks: {scratch: /s}", "backup: {restore_test: {directory: /s}}\n",
         "marks: {scratch: /s}\n"},
        {"backup: /b\nmarks: {every: 1h}", "backup: {repository: /b, restore_point_interval: 1h}\n",
         "shipping: {folder: /b}\nmarks: {every: 1h}\n"},
        {"nodes: {a: {zone: x}, b: b.example}",
         "nodes:\n  a: {site: x}\n  b: {public: b.example}\n", NULL},
        {"# one\r\ncluster: c # two\r\nedition: ~\r\n# holdfast resolved: a\r\n",
         "# one\ncluster: c\n# holdfast resolved: a\n", NULL},
        {"x-a: &a {ship: No}\ninstances: {i: {<<: *a}}",
         "instances:\n  i:\n    backup: false\nx-a: {ship: No}\n",
         "instances:\n  i:\n    ship: nowhere\nx-a: {ship: No}\n"},
        {"alerts:\n  header: 'A: \"b\"'\n  newer: a,b",
         "alerts: {header: \"A: \\\"b\\\"\", newer: \"a,b\"}\n", NULL},
        {"not: [yaml", "not: [yaml", NULL},
    };
    (void)unused;
    for (size_t k = 0; k < COUNT(cases); k++) {
        expect_translation(cases[k][0], HF_NAMES_MANUAL, cases[k][1]);
        expect_translation(cases[k][0], HF_NAMES_RELEASED, cases[k][cases[k][2] ? 2 : 1]);
    }
}

static void names_can_be_mixed(void **unused)
{
    (void)unused;
    parse("cluster: c\nnodes: {a: {public: 10.0.0.1, zone: x}, b: {public: 10.0.0.2, site: y}}\n"
          "shipping: {repository: /b, keep: 2d, restore_test: {interval: 1d}}\n"
          "marks: {every: 1h, scratch: /s}\n" BACKED_UP,
          &spec);
    assert_string_equal(spec.nodes[0].site, "x");
    assert_int_equal(spec.cluster.shipping.drill_ms, 86400000);
    assert_string_equal(spec.cluster.shipping.scratch, "/s");
}

static void errors_use_the_manuals_names(void **unused)
{
    static const char *const cases[][2] = {
        {HEAD "backup: {folder: /a, repository: /a}",
         "\"repository\" and \"folder\" on line 5 are two names"},
        {HEAD "backup: {retention: 1d, keep: 1d}", "\"keep\" and \"retention\" on line 5"},
        {HEAD "backup: {interval: 1d, base_every: 1d}",
         "\"base_every\" and \"interval\" on line 5"},
        {HEAD "  c: {public: 10.0.0.3, site: z, zone: z}", "\"zone\" and \"site\" on line 5"},
        {HEAD "backup: {folder: /b, restore_point_interval: 1h}\nmarks: {every: 1h}\n" BACKED_UP,
         "f:6:9: \"marks.every\" and \"backup.restore_point_interval\" on line 5 are two names"},
        {HEAD "marks: {scratch: /s}\nshipping: {restore_test: {directory: /s}}",
         "\"marks.scratch\" and \"backup.restore_test.directory\" on line 6"},
        {HEAD "backup:\n  restore_test: {interval: 1d}", "f:6:28: restore tests require"},
        {HEAD "marks: {every: 1h}",
         "This file uses the name `marks.every` for `backup.restore_point_interval`."},
        {HEAD "backup: {repo_sitory: /b}", "Did you mean `repository`?"},
        {HEAD "backup: {xyz: 1}",
         "unpack, retention, interval, restore_point_interval, restore_test."},
        {HEAD "retention: 1d", "`backup: {retention: 14d}`"},
        {HEAD "xyzxyz: 1", "backup, poolers"},
        {HEAD ORDERS "    backup: s3", "Valid values: false, true, commands."},
    };
    (void)unused;
    for (size_t k = 0; k < COUNT(cases); k++) {
        const char *text = cases[k][0];
        assert_int_equal(hf_config_parse("f", text, strlen(text), NULL, &spec, &errors),
                         HF_CONFIG_INVALID);
        if (errors.count != 1 || !strstr(errors.items[0].text, cases[k][1]))
            fail_msg("%u errors; \"%s\" is not in: %s", errors.count, cases[k][1],
                     errors.items[0].text);
    }
}

static void add_change(const struct hf_config_change *change, void *out)
{
    hf_strbuf_addf(out, "%s=%s | ", change->key, change->to);
    hf_config_what_text(change, out);
    hf_strbuf_add(out, "\n");
}

static void changes_have_released_keys_and_the_manuals_text(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)unused;
    hf_strbuf_init(&out);
    parse(HEAD ORDERS, &spec);
    parse(HEAD "backup: {repository: /b, restore_point_interval: 1h, restore_test: {directory: "
               "/s}}\n" BACKED_UP,
          &other);
    assert_int_equal(hf_config_diff(&spec, &other, add_change, &out), 0);
    assert_string_equal(out.data,
                        "shipping.folder=/b | cluster c: backup.repository: none -> /b\n"
                        "marks.every=1h | cluster c: backup.restore_point_interval: never -> 1h\n"
                        "marks.scratch=/s | cluster c: backup.restore_test.directory: none -> /s\n"
                        "ship=folder | instance orders: backup: false -> true\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_names_are_stored_and_exported_alike),
        cmocka_unit_test(translation_round_trips),
        cmocka_unit_test(translation_keeps_the_meaning),
        cmocka_unit_test(names_can_be_mixed),
        cmocka_unit_test(errors_use_the_manuals_names),
        cmocka_unit_test(changes_have_released_keys_and_the_manuals_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
