/* The commit rule, the roles of replicas and their own settings in cluster.yaml. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/commit_rule.h"
#include "config/member_settings.h"
#include "core/format.h"

#define REPLICATED(type, more)                                                                     \
    "  orders: {storage: replicated, engine: {type: " type                                         \
    ", data: /srv/a/d, settings: {work_mem: 5MB, max_connections: 50}}, " more "}\n"
#define ORDERS(more) REPLICATED("postgresql", more)
#define DB3(keys) ORDERS("members: {db3: {" keys "}}")
#define SHARED(settings, more, own, own_more)                                                      \
    "  a: {engine: {type: postgresql, data: /srv/a/d, settings: {" settings                        \
    "}}, address: 10.0.1.9, disks: [{device: /dev/disk/by-id/wwn-1, mount: /srv/a}], " more "}\n"  \
    "  b: {engine: {type: postgresql, data: /srv/b/d, follows: a, settings: {" own                 \
    "}}, disks: [{device: /dev/disk/by-id/wwn-2, mount: /srv/b}], " own_more "}\n"

static struct hf_spec spec, again, empty;
static struct hf_config_errors errors;
static char text[2048];

static int parse(uint16_t format, const char *instances, const struct hf_spec *current,
                 struct hf_spec *ret)
{
    (void)snprintf(text, sizeof(text),
                   "cluster: prod\nnodes: {db1: {public: 10.0.1.11}, db2: {public: 10.0.1.12}, "
                   "db3: {public: 10.0.1.13}}\ninstances:\n%s",
                   instances);
    return hf_config_parse_for(format, "f", text, strlen(text), current, ret, &errors);
}

static const struct hf_copies_spec *accept(const char *instances, const struct hf_spec *current)
{
    if (parse(HF_FORMAT_FOURTH, instances, current, &spec) != 0)
        fail_msg("%s", errors.items[0].text);
    return &spec.instances[0].copies;
}

static void only_a_new_instance_defaults_to_quorum(void **unused)
{
    (void)unused;
    assert_true(accept(ORDERS(""), &empty)->quorum);
    assert_true(accept(ORDERS("owners: {possible: [db1, db2]}"), &spec)->quorum);
    assert_false(accept(ORDERS("owners: {possible: [db1, db2]}"), &empty)->quorum);
    assert_false(accept(ORDERS(""), &spec)->quorum);
    assert_int_equal(parse(HF_FORMAT_THIRD, ORDERS(""), &empty, &spec), 0);
    assert_int_equal(hf_spec_format(&spec), HF_FORMAT_THIRD);
    assert_false(accept(ORDERS(""), &spec)->quorum);
}

static void a_rewrite_neither_adds_nor_drops_the_rule(void **unused)
{
    (void)unused;
    for (int stated = 0; stated < 2; stated++) {
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        assert_int_equal(
            parse(0, stated ? ORDERS("copies: {commit: all}") : ORDERS(""), NULL, &spec), 0);
        assert_int_equal(hf_config_write_for(HF_FORMAT_THIRD, &spec, &out), 0);
        assert_null(strstr(out.data, "commit"));
        assert_int_equal(hf_config_rewrite(&spec, text, strlen(text), &out), 0);
        assert_int_equal(strstr(out.data, "commit") != NULL, stated);
    }
}

static void defaults_count_suitable_members(void **unused)
{
    (void)unused;
    assert_int_equal(accept(DB3("promote: false"), NULL)->required, 1);
    assert_int_equal(spec.instances[0].copies.preferred, 1);
    assert_int_equal(accept(DB3("delay: 1h"), NULL)->required, 0);
    assert_int_equal(spec.instances[0].copies.preferred, 1);
}

static void expect_round_trip(const struct hf_spec *current)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(hf_config_write_for(HF_FORMAT_FOURTH, &spec, &out), 0);
    if (hf_config_parse_for(HF_FORMAT_FOURTH, "f", out.data, out.length, current, &again, &errors))
        fail_msg("%s", errors.items[0].text);
    assert_memory_equal(spec.instances, again.instances, 4 * sizeof(spec.instances[0]));
}

static void count_change(const struct hf_config_change *change, void *count)
{
    assert_string_equal(change->name, "orders@db3");
    assert_null(strstr(change->to, "hunter2"));
    ++*(unsigned *)count;
}

static void roles_need_format_4_and_survive_export(void **unused)
{
    static const char *const cases[] = {
        DB3("promote: false"),
        DB3("synchronous: false"),
        DB3("delay: 1h"),
        DB3("engine: {settings: {work_mem: 5MB}}"),
        DB3("promote: false, engine: {settings: {max_connections: 90}}"),
        SHARED("", "", "", "copies: {synchronous: false, promote: false}")};
    (void)unused;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        assert_int_equal(parse(HF_FORMAT_THIRD, cases[k], NULL, &spec), 0);
        assert_int_equal(hf_spec_format(&spec), HF_FORMAT_FOURTH);
        expect_round_trip(NULL);
    }
}

static void a_member_has_only_its_own_changes(void **unused)
{
    unsigned count = 0;
    (void)unused;
    (void)accept(ORDERS(""), NULL);
    for (unsigned i = 1; i <= 3; i++) /* as version 0.2.0 stored them */
        spec.instances[i].engine = spec.instances[0].engine;
    assert_int_equal(parse(0, DB3("engine: {settings: {app.password: hunter2}}"), &spec, &again),
                     0);
    assert_int_equal(hf_config_diff(&spec, &again, count_change, &count), 0);
    assert_int_equal(count, 1);
}

static void export_applies_after_nodes_are_lost(void **unused)
{
    (void)unused;
    (void)accept(DB3("promote: false"), NULL);
    memset(spec.nodes, 0, 2 * sizeof(spec.nodes[0]));
    memset(&spec.instances[1], 0, 2 * sizeof(spec.instances[0]));
    expect_round_trip(&spec);
    (void)accept(SHARED("", "", "", ""), NULL);
    memset(spec.nodes, 0, 2 * sizeof(spec.nodes[0]));
    expect_round_trip(&spec);
}

static void settings_are_merged(void **unused)
{
    static const char *const cases[][2] = {
        {ORDERS("members: {db1: {engine: {settings: {Work-Mem: 7MB}}}}"),
         "max_connections = 50\nWork-Mem = 7MB\n"},
        {SHARED("x: /srv/a/log", "", "", ""), "x = /srv/a/log\n"},
        {SHARED("x: /srv/a/log, y: /srv/ab, config_file: /etc/a", "", "z: 1", ""),
         "y = /srv/ab\nz = 1\n"},
        {SHARED("x: /etc/x, y: 2", "owners: {possible: [db1]}", "z: 1", ""), "y = 2\nz = 1\n"},
        {SHARED("ssl: on, ssl_key_file: /srv/a/k", "", "z: 1", ""), "z = 1\n"},
        {SHARED("ssl: on, ssl_key_file: /srv/a/k", "", "ssl_key_file: k", ""),
         "ssl = on\nssl_key_file = k\n"},
    };
    static char merged[HF_SETTINGS_MAX];
    (void)unused;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        (void)accept(cases[k][0], NULL);
        assert_true(hf_settings_merge(&spec, &spec.instances[1], merged));
        assert_string_equal(merged, cases[k][1]);
    }
}

static void impossible_combinations_are_refused(void **unused)
{
    static const char *const cases[][2] = {
        {SHARED("", "copies: {commit: quorum}", "", ""), "not supported on shared disks"},
        {REPLICATED("mariadb", "members: {db2: {delay: 1h}}, owners: {possible: [db1, db2]}"),
         "only to engine type"},
        {SHARED("", "members: {db1: {}}", "", ""), "needs `storage: replicated`"},
        {SHARED("", "copies: {required: 1}", "", "copies: {synchronous: false}"),
         "too few replicas"},
        {SHARED("wal_level: logical", "", "wal_level: replica", ""), "must be the same"},
        {ORDERS("copies: {promote: false}"), "under `members"},
        {ORDERS("members: [db1]"), "must be a map"},
        {ORDERS("members: {db4: {}}"), "not a possible owner"},
        {ORDERS("members: {db1: {}, db1: {}}"), "appears twice"},
        {ORDERS("members: {db1: {promote: no}, db2: {delay: 1h}, db3: {synchronous: no}}"),
         "no member can be"},
        {ORDERS("members: {db3: {delay: 1h}}, copies: {required: 2}"), "not counting asynchronous"},
        {ORDERS(
             "members: {db2: {delay: 1h}, db3: {delay: 1h}}, copies: {reader_address: 10.0.1.8}"),
         "without a delay"},
        {DB3("delay: 1h, synchronous: true"), "cannot be combined"},
        {DB3("engine: {settings: {port: 1}}"), "managed by Holdfast"},
        {DB3("engine: {settings: {fsync: off}}"), "must be the same"},
        {DB3("engine: {settings: {max_connections: 90}}"), "at least its primary's"},
        {DB3("promote: no, engine: {settings: {max_connections: 9}}"), "at least its primary's"},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        assert_int_equal(parse(HF_FORMAT_FOURTH, cases[k][0], &empty, &spec), HF_CONFIG_INVALID);
        if (!strstr(errors.items[0].text, cases[k][1]))
            fail_msg("%s: %s", cases[k][0], errors.items[0].text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_new_instance_defaults_to_quorum),
        cmocka_unit_test(a_rewrite_neither_adds_nor_drops_the_rule),
        cmocka_unit_test(defaults_count_suitable_members),
        cmocka_unit_test(roles_need_format_4_and_survive_export),
        cmocka_unit_test(a_member_has_only_its_own_changes),
        cmocka_unit_test(export_applies_after_nodes_are_lost),
        cmocka_unit_test(settings_are_merged),
        cmocka_unit_test(impossible_combinations_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
