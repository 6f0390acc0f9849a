/*
 * The examples, the sample and the example in the manual parse. Runs in the source directory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"
#include "config/translate.h"

#define GUIDE "docs/reference/cluster-yaml.md"

static struct hf_spec *spec;
static struct hf_config_errors *errors;

static int setup(void **state)
{
    (void)state;
    spec = calloc(1, sizeof(*spec));
    errors = calloc(1, sizeof(*errors));
    return spec && errors ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    free(spec);
    free(errors);
    return 0;
}

static void read_file(const char *path, struct hf_strbuf *out)
{
    char part[4096];
    FILE *file = fopen(path, "re");
    hf_strbuf_init(out);
    if (!file)
        fail_msg("%s: cannot be read; run this test in the source directory", path);
    for (size_t length; (length = fread(part, 1, sizeof(part), file)) > 0;)
        hf_strbuf_add_bytes(out, part, length);
    assert_int_equal(fclose(file), 0);
}

static void parse(const char *name, const char *text, size_t length)
{
    if (hf_config_parse(name, text, length, NULL, spec, errors) != 0)
        fail_msg("%s", errors->count ? errors->items[0].text : "no memory");
}

/* The export of `spec` with the manual's names parses to the same, and translates back. */
static void expect_round_trip(void)
{
    static struct hf_spec again;
    struct hf_strbuf HF_STRBUF_CLEANUP released, HF_STRBUF_CLEANUP manual, HF_STRBUF_CLEANUP back;
    hf_strbuf_init(&released);
    hf_strbuf_init(&manual);
    hf_strbuf_init(&back);
    assert_int_equal(hf_config_write(spec, &released), 0);
    hf_config_translate(released.data, HF_NAMES_MANUAL, &manual);
    hf_config_translate(manual.data, HF_NAMES_RELEASED, &back);
    assert_string_equal(back.data, released.data);
    assert_int_equal(hf_config_parse("", manual.data, manual.length, NULL, &again, errors), 0);
    assert_memory_equal(&again, spec, sizeof(again));
}

static void parse_file(const char *path)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    read_file(path, &text);
    parse(path, text.data, text.length);
    expect_round_trip();
}

static void test_examples(void **state)
{
    (void)state;
    parse_file("examples/active-active-passive.yaml");
    assert_string_equal(spec->instances[1].name, "main");
    assert_int_equal(spec->nodes[2].role, HF_ROLE_PASSIVE);
    parse_file("examples/two-node.yaml");
    assert_int_equal(spec->instances[0].engine.type, HF_ENGINE_MARIADB);
    parse_file("examples/replicated.yaml");
    assert_int_equal(spec->instances[0].ship, HF_SHIP_FOLDER);
    parse_file("examples/sqlserver.yaml");
    assert_string_equal(spec->instances[1].engine.unit, "/etc/holdfast/tracking.login");
    parse_file("examples/bts-prod.yaml");
    assert_string_equal(spec->cluster.name, "bts-prod");
    assert_string_equal(spec->cluster.agents[0].program, "fence_ipmilan");
    assert_int_equal(spec->instances[0].degraded[HF_MEMORY], 24 * 1024);
    assert_string_equal(spec->instances[0].degraded_settings, "shared_buffers = 6GB\n");
    assert_int_equal(spec->instances[0].failback_to_min, 240);
    assert_int_equal(hf_spec_priority(&spec->instances[1]), 20);
    assert_int_equal(spec->instances[1].after[0], 2);
    assert_string_equal(spec->instances[2].engine.unit, "keyserver.service");
}

/* Parses the sample after removing the "#" of every key, except in lines that begin as in `kept`.
 */
static void parse_uncommented(const char *sample, const char *const *kept, const char *more)
{
    struct hf_strbuf HF_STRBUF_CLEANUP full;
    hf_strbuf_init(&full);
    for (const char *c = sample; *c; c++) {
        bool keeps = *c != '#' || c[1] == ' ';
        for (const char *const *start = kept; *start; start++)
            keeps |= strncmp(c, *start, strlen(*start)) == 0;
        if (keeps)
            hf_strbuf_add_bytes(&full, c, 1);
    }
    hf_strbuf_add(&full, more);
    parse("full.yaml", full.data, full.length);
    expect_round_trip();
}

static void test_sample(void **state)
{
    (void)state;
    struct hf_strbuf HF_STRBUF_CLEANUP sample;
    unsigned lines = 0;
    hf_strbuf_init(&sample);
    assert_int_equal(hf_config_sample(false, &sample), 0);
    for (const char *c = sample.data; *c; c++)
        lines += *c == '\n';
    assert_in_range(lines, 20, 35);
    parse("sample.yaml", sample.data, sample.length);
    assert_true(hf_spec_is_group(&spec->instances[0]));
    parse_uncommented(sample.data, (const char *const[]){NULL}, "");
    assert_int_equal(spec->instances[0].ship, HF_SHIP_FOLDER);
}

static void expect_key(const struct hf_config_key *key, void *sample)
{
    char name[64];
    const char *dot = strrchr(key->path, '.');
    (void)snprintf(name, sizeof(name), "%s:", dot ? dot + 1 : key->path);
    if (!strstr(sample, name))
        fail_msg("the sample lacks %s", key->path);
}

/* The witness is a disk or a host, and these keys are for replicas, other sites or other engines.
 */
#define EXCLUDED                                                                                   \
    "#disk:", "#follows:", "#site: 10.", "#site_port:", "#follows_site:", "#unit:", "#agent:",     \
        "#credentials: /etc/holdfast/orders.login"
#define RELATED                                                                                    \
    "  billing: {engine: {type: service, unit: billing.service}}\n  cache: {engine: {type: "       \
    "service, unit: cache.service}}\n"

static void test_sample_of_all_keys(void **state)
{
    static const char *const replicated[] = {
        EXCLUDED,    "#disks:", "#failover_delay: 30s", "#synchronous:",
        "#promote:", "#delay:", "#placement_rules:",    NULL};
    static const char *const shared[] = {EXCLUDED, "#required:", "#members:", NULL};
    (void)state;
    struct hf_strbuf HF_STRBUF_CLEANUP sample;
    hf_strbuf_init(&sample);
    assert_int_equal(hf_config_sample(true, &sample), 0);
    assert_int_equal(hf_config_keys(expect_key, sample.data), 0);
    parse("sample.yaml", sample.data, sample.length);
    assert_true(hf_spec_is_group(&spec->instances[0]));
    for (const char *line = sample.data; *line; line += strcspn(line, "\n") + 1)
        if (strncmp(line + strspn(line, " "), "# ", 2) == 0)
            assert_in_range(strcspn(line, "\n"), 3, 100);
    parse_uncommented(sample.data, replicated, RELATED);
    assert_true(spec->cluster.shipping.drill_ms > 0);
    memcpy(strstr(sample.data, " storage: replicated\n"), " storage: shared    ", 20);
    parse_uncommented(sample.data, shared, RELATED);
    assert_int_equal(spec->instances[0].failback, HF_FAILBACK_WINDOW);
    assert_int_equal(spec->instances[0].together_with[0], 2);
}

/* The first file of the guide is a file. */
static void test_guide(void **state)
{
    (void)state;
    struct hf_strbuf HF_STRBUF_CLEANUP guide;
    read_file(GUIDE, &guide);
    const char *begin = strstr(guide.data, "```yaml\n");
    assert_non_null(begin);
    begin += strlen("```yaml\n");
    parse(GUIDE, begin, (size_t)(strstr(begin, "```") - begin));
    assert_string_equal(spec->instances[0].name, "orders");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_examples),
        cmocka_unit_test(test_sample),
        cmocka_unit_test(test_sample_of_all_keys),
        cmocka_unit_test(test_guide),
    };
    return cmocka_run_group_tests_name("config documents", tests, setup, teardown);
}
