/* YAML anchors, aliases, merge keys and nulls in cluster.yaml. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"

#define SERVICE "engine: {type: service, unit: a.service}"
#define AGENT "instances:\n a:\n  engine:\n   type: ocf\n   agent: a/b\n   settings:\n"

static struct hf_spec spec;
static struct hf_config_errors errors;

/* The required keys follow the text, so line numbers are those of the text. */
static int parse(const char *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    hf_strbuf_addf(&file,
                   "%s\ncluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
                   "nodes: {n1: {public: 10.0.0.1}}\n",
                   text);
    return hf_config_parse("f.yaml", file.data, file.length, NULL, &spec, &errors);
}

static void export(const char *text, struct hf_strbuf *out)
{
    hf_strbuf_init(out);
    if (parse(text) != 0)
        fail_msg("%s", errors.items[0].text);
    assert_int_equal(hf_config_write(&spec, out), 0);
}

static void equal_to_the_expanded_form(void **unused)
{
    static const char *const pairs[][2] = {
        {"x-t: &t 2s\ntimings: {token: *t}", "timings: {token: 2s}"},
        {"x-t: [&t 1s, &t 2s]\ntimings: {token: *t}", "timings: {token: 2s}"},
        {"x-f: &f [reservation]\nfencing: *f", "fencing: [reservation]"},
        {"x-i: &i {" SERVICE "}\ninstances: {a: *i}", "instances: {a: {" SERVICE "}}"},
        {"x-a: &a {p: 1, q: 1}\n" AGENT "    {q: 2, <<: *a}", AGENT "    {p: 1, q: 2}"},
        {"x-a: [&a {q: 1}, &b {p: 2, q: 2}]\n" AGENT "    <<: [*a, *b]", AGENT "    {p: 2, q: 1}"},
        {"x-a: [&a {p: 1}, &b {<<: *a, q: 2}]\n" AGENT "    <<: *b", AGENT "    {p: 1, q: 2}"},
        {"x-a: &a {p: 1, q: 1}\n" AGENT "    {<<: *a, p: null}", AGENT "    {q: 1}"},
        {"x-a: [&a {p: ~}, &b {p: 2, q: 2}]\n" AGENT "    <<: [*a, *b]", AGENT "    {q: 2}"},
        {"x-a: [&a {p: 1}, {<<: *a, p: 2, q: 2}]\n" AGENT "    *a", AGENT "    {p: 1}"},
        {"witness: null\nedition: ~\nfencing:\ninstances: NULL\ntimings: {<<: []}", ""},
    };
    (void)unused;
    for (size_t p = 0; p < sizeof(pairs) / sizeof(pairs[0]); p++) {
        struct hf_strbuf HF_STRBUF_CLEANUP got;
        struct hf_strbuf HF_STRBUF_CLEANUP expected;
        export(pairs[p][0], &got);
        export(pairs[p][1], &expected);
        assert_string_equal(got.data, expected.data);
    }
}

static void errors_name_the_line(void **unused)
{
    static const struct {
        const char *text;
        unsigned line;
        const char *says;
    } cases[] = {
        {"x-a: &a\n - *a", 2, "inside the value"},
        {"x-a: &a 1\ntimings: {<<: *a}", 2, "needs a map"},
        {"timings:\n <<: {}\n <<: {}", 3, "twice"},
        {"x-a: &a\n token: soon\ntimings: *a", 2, "timings.token"},
        {"x-a: &a soon\ntimings: {token: *a}", 2, "timings.token"},
        {"timings: {'<<': {}}", 1, "unknown key"},
        {"witnes: null", 1, "unknown key"},
        {"edition: 'null'", 1, "edition"},
        {"edition: null\nedition: standard", 2, "first is on line 1"},
        {"edition: standard\nedition: null", 2, "first is on line 1"},
        {"timings: {token}", 1, "has no value"},
        {"instances:\n a: null", 2, "has no definition"},
        {"instances:\n a: {engine: null}", 2, "engine is missing"},
        {AGENT "    flag:", 7, "has no value"},
    };
    (void)unused;
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        assert_int_equal(parse(cases[c].text), HF_CONFIG_INVALID);
        if (errors.items[0].line != cases[c].line || !strstr(errors.items[0].text, cases[c].says))
            fail_msg("%s\ngives %s", cases[c].text, errors.items[0].text);
    }
}

static void expansion_is_bounded(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    (void)unused;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, "x-0: &a0 []\n");
    for (int k = 0; k < 80; k++)
        hf_strbuf_addf(&text, "x-%d: &a%d [*a%d, *a%d]\n", k + 1, k + 1, k, k);
    assert_int_equal(parse(text.data), HF_CONFIG_INVALID);
    assert_non_null(strstr(errors.items[0].text, "expand the file"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_to_the_expanded_form),
        cmocka_unit_test(errors_name_the_line),
        cmocka_unit_test(expansion_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
