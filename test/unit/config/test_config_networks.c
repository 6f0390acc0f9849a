/* Network layouts in cluster.yaml, and what diff, export and databases make of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/endpoint/show.h"
#include "config/config.h"
#include "core/format.h"

#define ROUTED "nodes: {n1: {public: 10.0.1.1}, n2: {public: 10.0.2.1}}\n"
#define FLAT "networks: {public: {subnet: 10.0.0.0/16}}\n" ROUTED
#define PRIVATE(second)                                                                            \
    "nodes: {n1: {public: 10.0.1.1, private: 10.1.0.1}, n2: {public: 10.0.2.1" second "}}\n"
#define AGENT(ip) "{ip: " ip ", agent: lab/route, settings: {password: hunter2}}"

static struct hf_spec spec, other;
static struct hf_config_errors errors;

/* Instances a and b have the same engine type and port. */
static int parse(const char *head, const char *type, const char *a, const char *b,
                 const struct hf_spec *current, struct hf_spec *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "cluster: c\n%sinstances:\n", head);
    for (int name = 'a'; name <= (b ? 'b' : 'a'); name++)
        hf_strbuf_addf(
            &text,
            "  %c:\n    engine: {type: %s, data: /srv/%c/data}\n"
            "    disks: [{device: /dev/disk/by-id/wwn-%c, mount: /srv/%c}]\n    address: %s\n",
            name, type, name, name, name, name == 'a' ? a : b);
    return hf_config_parse("f", text.data, text.length, current, ret, &errors);
}

static void load(const char *head, const char *address, struct hf_spec *ret)
{
    if (parse(head, "postgresql", address, NULL, ret == &other ? &spec : NULL, ret) != 0)
        fail_msg("%s", errors.items[0].text);
}

static void new_layouts_round_trip_and_need_format_3(void **unused)
{
    static const char *const forms[] = {"none",
                                        "[NONE]",
                                        "FD00::0:9",
                                        "[10.0.1.9, 'fd00::9', 192.168.0.9]",
                                        AGENT("10.0.9.9"),
                                        "[10.0.1.9, " AGENT("10.9.9.9") "]"};
    (void)unused;
    for (size_t k = 0; k < sizeof(forms) / sizeof(forms[0]); k++) {
        struct hf_strbuf HF_STRBUF_CLEANUP text;
        hf_strbuf_init(&text);
        load(FLAT, forms[k], &spec);
        assert_int_equal(hf_spec_format(&spec), 3);
        assert_int_equal(hf_config_write(&spec, &text), 0);
        assert_int_equal(hf_config_parse("f", text.data, text.length, NULL, &other, &errors), 0);
        assert_memory_equal(&spec.instances[0], &other.instances[0], sizeof(spec.instances[0]));
    }
    assert_true(hf_config_hide_secrets(&spec));
    assert_null(strstr(spec.instances[0].addresses.agents[0].settings, "hunter2"));
    load(FLAT, "[{ip: 10.0.1.9}]", &spec);
    assert_int_equal(hf_spec_format(&spec), 1);
    assert_int_equal(spec.instances[0].prefix, 16);
    load(ROUTED, "10.0.1.9", &spec);
    assert_int_equal(hf_spec_format(&spec), 3);
    assert_int_equal(spec.instances[0].prefix, 0);
    assert_true(hf_spec_is_configured(&spec.cluster));
}

static void mistakes_are_refused(void **unused)
{
    static const struct {
        const char *head, *type, *a, *b, *error;
    } rows[] = {
        {ROUTED, "postgresql", "[]", NULL, "empty list"},
        {ROUTED, "postgresql", "[none, 10.0.1.9]", NULL, "cannot combine"},
        {ROUTED, "postgresql", "[1, 2, 3, 4, 5, 6, 7, 8, 9]", NULL, "maximum is 8"},
        {ROUTED, "postgresql", "[10.0.1.9, 10.0.2.1]", NULL, "used by node n2"},
        {ROUTED, "postgresql", "[10.0.1.9, 'fd00::9']", "FD00:0::9", "used by instance a"},
        {ROUTED, "postgresql", "fe80::9", NULL, "cannot be a virtual"},
        {ROUTED, "postgresql", "{ip: 10.0.1.9, settings: {a: b}}", NULL, "requires an agent"},
        {ROUTED, "postgresql",
         "[" AGENT("10.9.0.1") "," AGENT("10.9.0.2") "," AGENT("10.9.0.3") "]", NULL,
         "more than 2"},
        {ROUTED, "postgresql", "none", "none", "port 5432"},
        {ROUTED, "postgresql", "none", "none\n    apart_from: [a]", "port 5432"},
        {ROUTED, "sqlserver", "[10.0.1.8, 10.0.1.9]", "10.0.1.7", "port 1433"},
        {PRIVATE(""), "postgresql", "none", NULL, "private is missing"},
        {PRIVATE(", private: 'fd00::2'"), "postgresql", "none", NULL, "mix IPv4 and IPv6"},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        assert_int_equal(parse(rows[k].head, rows[k].type, rows[k].a, rows[k].b, NULL, &spec),
                         HF_CONFIG_INVALID);
        if (!strstr(errors.items[0].text, rows[k].error))
            fail_msg("expected %s: %s", rows[k].error, errors.items[0].text);
    }
    assert_int_equal(parse(ROUTED, "postgresql", "none", "10.0.1.9", NULL, &spec), 0);
}

static void note_effect(const struct hf_config_change *change, void *user)
{
    *(unsigned *)user |= 1U << change->effect;
}

static void expect_effect(const struct hf_spec *from, const struct hf_spec *to,
                          enum hf_config_effect effect)
{
    unsigned effects = 0;
    assert_int_equal(hf_config_diff(from, to, note_effect, &effects), 0);
    assert_int_equal(effects, 1U << effect);
}

static void only_the_second_link_can_change(void **unused)
{
    (void)unused;
    load(ROUTED, "none", &spec);
    load(PRIVATE(", private: 10.1.0.2"), "none", &other);
    assert_true(hf_spec_public_first(&other));
    expect_effect(&spec, &other, HF_EFFECT_NONE);
    expect_effect(&other, &spec, HF_EFFECT_NONE);
    load(PRIVATE(", private: 10.1.0.2"), "none", &spec);
    load(ROUTED, "none", &other);
    expect_effect(&spec, &other, HF_EFFECT_REJOIN);
    load(FLAT, "none", &spec);
    expect_effect(&spec, &other, HF_EFFECT_NONE);
}

static void strings_list_all_owners(void **unused)
{
    static const struct {
        const char *type;
        enum hf_driver driver;
        const char *part; /* NULL = no string */
    } rows[] = {
        {"postgresql", HF_DRIVER_LIBPQ, "//10.0.1.1:5432,10.0.2.1:5432/?target_session_attrs="},
        {"postgresql", HF_DRIVER_LIBPQ, "&connect_timeout=2&"},
        {"postgresql", HF_DRIVER_LIBPQ, "&tcp_user_timeout=4000"},
        {"postgresql", HF_DRIVER_ODBC, " tcp_user_timeout=4000}"},
        {"postgresql", HF_DRIVER_JDBC, "&connectTimeout=1&loginTimeout=10&socketTimeout=30&"},
        {"mariadb", HF_DRIVER_JDBC, "?connectTimeout=2000&socketTimeout=30000&"},
        {"postgresql", HF_DRIVER_ODBC, "Server=10.0.1.1,10.0.2.1;Port=5432;"},
        {"postgresql", HF_DRIVER_DOTNET, ";Target Session Attributes=primary;"},
        {"postgresql", HF_DRIVER_JAVASCRIPT, NULL},
        {"mariadb", HF_DRIVER_JDBC, "jdbc:mariadb:sequential://10.0.1.1:3306,10.0.2.1:3306/"},
        {"mariadb", HF_DRIVER_LIBMARIADB, "host=10.0.1.1:3306,10.0.2.1:3306;"},
        {"mysql", HF_DRIVER_JDBC, "jdbc:mysql://10.0.1.1:3306,10.0.2.1:3306/?connectTimeout=2000&"},
        {"mysql", HF_DRIVER_JDBC, "&failOverReadOnly=false&"},
        {"mysql", HF_DRIVER_ODBC, NULL},
        {"sqlserver", HF_DRIVER_DOTNET, NULL},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        struct hf_strbuf HF_STRBUF_CLEANUP text;
        size_t count = 0;
        hf_strbuf_init(&text);
        assert_int_equal(parse(ROUTED, rows[k].type, "none", NULL, NULL, &spec), 0);
        struct hf_endpoint *list = hf_endpoints(&spec, NULL, &count);
        assert_int_equal(hf_endpoint_string(list, rows[k].driver, &text) == NULL,
                         rows[k].part != NULL);
        assert_true(!rows[k].part || strstr(text.data, rows[k].part));
        free(list);
    }
}

static void proxies_get_separate_ports(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    size_t count = 0;
    (void)unused;
    hf_strbuf_init(&text);
    assert_int_equal(parse(ROUTED, "postgresql", "none", "fd00::9", NULL, &spec), 0);
    struct hf_endpoint *list = hf_endpoints(&spec, NULL, &count);
    hf_endpoint_haproxy(list, count, &text, &text);
    free(list);
    assert_non_null(strstr(text.data, "server n2 10.0.2.1:5432 tcp-ut 10s check port 5411\n"));
    assert_non_null(strstr(text.data, "listen b\n    bind *:5433\n"));
    assert_non_null(
        strstr(text.data, "server n2 [fd00::9]:5432 tcp-ut 10s check addr 10.0.2.1 port 5411\n"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_layouts_round_trip_and_need_format_3),
        cmocka_unit_test(mistakes_are_refused),
        cmocka_unit_test(only_the_second_link_can_change),
        cmocka_unit_test(strings_list_all_owners),
        cmocka_unit_test(proxies_get_separate_ports),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
