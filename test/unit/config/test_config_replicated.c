/* `storage: replicated` in cluster.yaml: members, defaults, export, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"

static struct hf_spec spec, again;
static struct hf_config_errors errors;

static int parse(const char *type, const char *more, const struct hf_spec *current,
                 struct hf_spec *ret)
{
    char text[1024];
    (void)snprintf(text, sizeof(text),
                   "cluster: prod\n"
                   "nodes:\n"
                   "  db1: {public: 10.0.1.11}\n"
                   "  db2: {public: 10.0.1.12}\n"
                   "  db3: {public: 10.0.1.13}\n"
                   "instances:\n"
                   "  orders:\n"
                   "    engine: {type: %s, data: /var/lib/orders}\n"
                   "    storage: replicated\n"
                   "%s\n",
                   type, more);
    return hf_config_parse("cluster.yaml", text, strlen(text), current, ret, &errors);
}

static void each_possible_owner_gets_a_member(void **unused)
{
    (void)unused;
    assert_int_equal(parse("postgresql", "    address: [10.0.1.100, 10.0.1.101]", NULL, &spec), 0);
    assert_int_equal(spec.instances[0].copies.required, 1);
    assert_int_equal(spec.instances[0].copies.preferred, 2);
    assert_string_equal(spec.instances[3].name, "orders@db3");
    for (unsigned i = 1; i <= 3; i++) {
        assert_true(hf_spec_is_member(&spec.instances[i]));
        assert_int_equal(hf_member_node(&spec.instances[i]), i - 1);
        assert_null(hf_spec_address(&spec.instances[i], 0));
        assert_true(hf_spec_listens_on_node(&spec.instances[i]));
    }
}

static void members_keep_their_slots(void **unused)
{
    (void)unused;
    assert_int_equal(parse("postgresql", "", NULL, &spec), 0);
    assert_int_equal(parse("postgresql",
                           "    owners: {possible: [db2, db3]}\n"
                           "  app: {engine: {type: service, unit: a.service}, after: [orders]}",
                           &spec, &again),
                     0);
    assert_string_equal(again.instances[1].name, "");
    assert_string_equal(again.instances[2].name, "orders@db2");
    assert_string_equal(again.instances[4].name, "app");
    assert_int_equal(again.instances[0].copies.required, 0);
}

static void export_keeps_values_and_omits_members(void **unused)
{
    static const char *const cases[] = {"", "    copies: {required: 0, preferred: 1}",
                                        "    failure: {retry: 1h}"};
    (void)unused;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        struct hf_strbuf out;
        hf_strbuf_init(&out);
        assert_int_equal(parse("postgresql", cases[k], NULL, &spec), 0);
        assert_int_equal(hf_config_write(&spec, &out), 0);
        assert_null(strchr(out.data, '@'));
        assert_non_null(strstr(out.data, cases[k]));
        assert_int_equal(hf_config_parse("export", out.data, out.length, &spec, &again, &errors),
                         0);
        assert_memory_equal(spec.instances, again.instances, 5 * sizeof(spec.instances[0]));
        hf_strbuf_release(&out);
    }
}

static void conflicts_are_refused(void **unused)
{
    static const char *const cases[][3] = {
        {"postgresql", "    disks: [{device: /dev/disk/by-id/wwn-1, mount: /srv/a}]",
         "disks cannot be used"},
        {"postgresql", "    copies: {site: 10.9.0.1}", "requires replicas.credentials"},
        {"postgresql", "    copies: {required: 3}", "the number of replicas is 2"},
        {"postgresql",
         "  b: {engine: {type: postgresql, data: /var/lib/orders/b, port: 5433}, storage: "
         "replicated}",
         "overlaps"},
        {"postgresql", "  b: {engine: {type: postgresql, data: /var/lib/b}, storage: replicated}",
         "5432"},
        {"mariadb", "    copies: {required: 2}", "only one acknowledgement"},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        assert_int_equal(parse(cases[k][0], cases[k][1], NULL, &spec), HF_CONFIG_INVALID);
        if (!strstr(errors.items[0].text, cases[k][2]))
            fail_msg("%s: %s", cases[k][1], errors.items[0].text);
    }
}

static void an_instance_without_disks_is_advised_to_replicate(void **unused)
{
    (void)unused;
    assert_int_equal(
        parse("postgresql",
              "  b: {engine: {type: postgresql, data: /var/lib/postgresql/b}, address: 10.0.1.9}",
              NULL, &spec),
        HF_CONFIG_INVALID);
    assert_non_null(strstr(errors.items[0].text, "set `storage: replicated`"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_possible_owner_gets_a_member),
        cmocka_unit_test(members_keep_their_slots),
        cmocka_unit_test(export_keeps_values_and_omits_members),
        cmocka_unit_test(conflicts_are_refused),
        cmocka_unit_test(an_instance_without_disks_is_advised_to_replicate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
