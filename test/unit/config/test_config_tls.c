/* The keys `tls` and `certificate`, and their defaults for new and existing instances. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/commit_rule.h"
#include "core/format.h"

#define SHARED(name, type, more)                                                                   \
    "  " name ": {engine: {type: " type ", data: /srv/" name "/d}, disks: [{device: "              \
    "/dev/disk/by-id/wwn-" name ", mount: /srv/" name "}], " more "}\n"
#define ORDERS(more) SHARED("a", "postgresql", "address: 10.0.0.9, " more)
#define REPLICA(more) SHARED("b", "postgresql, follows: a", more)

static struct hf_spec spec, before;
static struct hf_config_errors errors;

static int parse(uint16_t format, const char *instances, const struct hf_spec *current,
                 struct hf_spec *ret)
{
    char text[2048];
    (void)snprintf(text, sizeof(text),
                   "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\nnodes: {db1: {public: "
                   "10.0.0.1}, db2: {public: 10.0.0.2}, db3: {public: 10.0.0.3}}\ninstances:\n%s",
                   instances);
    return hf_config_parse_for(format, "f", text, strlen(text), current, ret, &errors);
}

static int mode_of(uint16_t format, const char *instances, const struct hf_spec *current)
{
    assert_int_equal(parse(format, instances, current, &spec), 0);
    return hf_spec_tls(&spec, &spec.instances[0])->mode;
}

static void only_new_instances_get_tls_by_default(void **state)
{
    (void)state;
    assert_int_equal(mode_of(HF_FORMAT_FOURTH, ORDERS(""), NULL), HF_TLS_ON);
    assert_int_equal(mode_of(HF_FORMAT_FOURTH, SHARED("a", "mariadb", ""), NULL), HF_TLS_ON);
    assert_int_equal(mode_of(HF_FORMAT_THIRD, ORDERS(""), NULL), HF_TLS_OFF);
    assert_true(hf_spec_format(&spec) < HF_FORMAT_FOURTH);
    hf_spec_assign(&before, &spec);
    assert_int_equal(mode_of(HF_FORMAT_FOURTH, ORDERS("") REPLICA(""), &before), HF_TLS_OFF);
    assert_int_equal(mode_of(HF_FORMAT_FOURTH, ORDERS("tls: required") REPLICA(""), &before),
                     HF_TLS_REQUIRED);
    assert_int_equal(hf_spec_tls(&spec, &spec.instances[1])->mode, HF_TLS_REQUIRED);
    assert_int_equal(hf_spec_format(&spec), HF_FORMAT_FOURTH);
    hf_spec_assign(&before, &spec);
    assert_int_equal(mode_of(HF_FORMAT_FOURTH, ORDERS(""), &before), HF_TLS_ON);
}

static void booleans_and_certificates_choose_a_mode(void **state)
{
    (void)state;
    assert_int_equal(mode_of(0, ORDERS("tls: True"), NULL), HF_TLS_ON);
    assert_int_equal(mode_of(HF_FORMAT_FOURTH, ORDERS("tls: false"), NULL), HF_TLS_OFF);
    assert_int_equal(mode_of(0, ORDERS("certificate: {file: /etc/a.pem}"), NULL), HF_TLS_ON);
}

/* A rollback to a version without TLS must turn it off again. */
static void export_states_the_mode(void **state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)state;
    hf_strbuf_init(&out);
    assert_int_equal(mode_of(0, ORDERS("") REPLICA(""), NULL), HF_TLS_OFF);
    assert_int_equal(hf_config_write_for(HF_FORMAT_THIRD, &spec, &out), 0);
    assert_null(strstr(out.data, "tls"));
    assert_int_equal(hf_config_write_for(HF_FORMAT_FOURTH, &spec, &out), 0);
    assert_non_null(strstr(out.data, "tls: off"));
    assert_null(strstr(strstr(out.data, "  b:"), "tls: on"));
}

static void contradictions_are_refused(void **state)
{
    static const char *const refused[] = {
        ORDERS("tls: off, certificate: {file: /etc/a.pem}"), ORDERS("certificate: {key: /etc/k}"),
        ORDERS("") REPLICA("tls: on"), SHARED("a", "sqlserver", "tls: on"),
        SHARED("a", "postgresql, settings: {ssl: Off}", "tls: required")};
    (void)state;
    for (size_t n = 0; n < sizeof(refused) / sizeof(refused[0]); n++) {
        assert_int_equal(parse(HF_FORMAT_FOURTH, refused[n], NULL, &spec), HF_CONFIG_INVALID);
        assert_int_equal(errors.count, 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_new_instances_get_tls_by_default),
        cmocka_unit_test(booleans_and_certificates_choose_a_mode),
        cmocka_unit_test(export_states_the_mode),
        cmocka_unit_test(contradictions_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
