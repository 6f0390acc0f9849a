/* Different spellings of a file give the same configuration, and near misses get a useful hint. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/commit_rule.h"
#include "config/config.h"

#define BACKUP "backup: {folder: /mnt/b}"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct hf_spec spec;
static struct hf_config_errors errors;
static char text[2000];

/* `top` is line 4 of the file, and `own` is line 9, in a replicated instance. */
static int parse(const char *top, const char *own)
{
    (void)snprintf(text, sizeof(text),
                   "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
                   "nodes: {a: {public: 10.0.0.1}, b: {public: 10.0.0.2}, c: {public: 10.0.0.3}}\n"
                   "%s\ninstances:\n  orders:\n    storage: replicated\n"
                   "    engine: {type: postgresql, data: /srv/orders}\n    %s\n",
                   top, own);
    return hf_config_parse("f", text, strlen(text), NULL, &spec, &errors);
}

static void export_of(const char *top, const char *own, struct hf_strbuf *out)
{
    if (parse(top, own) != 0)
        fail_msg("%s", errors.items[0].text);
    hf_strbuf_init(out);
    assert_int_equal(hf_config_write(&spec, out), 0);
}

static void expect_error(const char *part)
{
    assert_int_equal(errors.count, 1);
    if (!strstr(errors.items[0].text, part))
        fail_msg("\"%s\" is not in: %s", part, errors.items[0].text);
}

static void new_names_are_exported_as_released(void **unused)
{
    (void)unused;
    static const char *const cases[][4] = {
        {"", "replicas: {required: 0}", "", "copies: {required: 0}"},
        {"", "replicas: {preferred: 1}", "", "copies: {preferred: 1}"},
        {"x-d: &d {replicas: {required: 2}}", "<<: *d", "", "copies: {required: 2}"},
        {"timings: {failover_delay: 1s}", "", "timings: {patience: 1s}", ""},
        {BACKUP, "backup: folder", "shipping: {folder: /mnt/b}", "ship: folder"},
        {BACKUP, "ship: folder", "shipping: {folder: /mnt/b}", "ship: folder"},
        {"backup: /mnt/b", "backup: true", "shipping: {folder: /mnt/b}", "ship: folder"},
        {BACKUP, "backup: On", "shipping: {folder: /mnt/b}", "ship: folder"},
        {"", "backup: off", "", ""},
        {"", "backup: false", "", ""},
    };
    for (size_t k = 0; k < COUNT(cases); k++) {
        struct hf_strbuf HF_STRBUF_CLEANUP new, HF_STRBUF_CLEANUP old;
        export_of(cases[k][0], cases[k][1], &new);
        export_of(cases[k][2], cases[k][3], &old);
        assert_string_equal(new.data, old.data);
        assert_non_null(strstr(new.data, cases[k][2]));
        assert_non_null(strstr(new.data, cases[k][3]));
    }
}

static void errors_quote_the_file(void **unused)
{
    (void)unused;
    static const char *const cases[][3] = {
        {"", "copies: {required: 1}\n    replicas: {preferred: 1}",
         "f:10:5: instance orders: \"replicas\" and \"copies\" on line 9 are two names"},
        {"timings: {failover_delay: 1s, patience: 1s}", "", "Keep only `failover_delay`."},
        {"", "copies: {required: x}", ": copies.required \"x\" is not"},
        {"", "replicas: {required: x}", ": replicas.required \"x\" is not"},
        {"", "replicas: {required: 3}", "f:9:15: "},
        {"", "replicas: {failover_delay: 5s}", "cannot be used with `storage: replicated`"},
        {"", "replicas: 2", "list three nodes in owners.possible"},
        {"", "backup: {folder: /mnt/b}", "Use `backup: true` here"},
        {"", "backup: true", "f:9:13: instance orders: no destination"},
        {"backup: {folder: here}", "backup: true", "backup.folder \"here\" is not"},
        {"", "copys: {required: 1}", "Did you mean `replicas`?"},
    };
    for (size_t k = 0; k < COUNT(cases); k++) {
        assert_int_equal(parse(cases[k][0], cases[k][1]), HF_CONFIG_INVALID);
        expect_error(cases[k][2]);
    }
}

static void lookups_find_either_name(void **unused)
{
    (void)unused;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(parse("", "replicas:\n      commit: all"), 0);
    assert_int_equal(hf_config_line(text, strlen(text), "orders", "copies.commit"), 10);
    assert_int_equal(hf_config_rewrite(&spec, text, strlen(text), &out), 0);
    assert_non_null(strstr(out.data, "copies: {commit: all}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_names_are_exported_as_released),
        cmocka_unit_test(errors_quote_the_file),
        cmocka_unit_test(lookups_find_either_name),
    };
    return cmocka_run_group_tests_name("config spelling", tests, NULL, NULL);
}
