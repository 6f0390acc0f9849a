/* Copies in cluster.yaml: their keys, what is refused, and what diff, export, plan and databases
 * make of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/endpoint/endpoint.h"
#include "cli/plan/show.h"
#include "cli/plan/source.h"
#include "test_copies_file.h"

static struct hf_spec spec, again;
static struct hf_plan_input input;

static void keys_mean_what_they_say(void **unused)
{
    (void)unused;
    assert_int_equal(family_parse("", "", &spec), 0);
    assert_int_equal(spec.instances[0].copies.required, 1);
    assert_int_equal(spec.instances[0].copies.patience_ms, 30000);
    assert_string_equal(spec.instances[0].copies.credentials, "/etc/a.copies");
    assert_int_equal(spec.instances[1].copies.follows, 1);
    assert_int_equal(spec.instances[1].apart_count, 1);
    assert_int_equal(spec.instances[2].copies.follows, 0);
    assert_int_equal(family_parse("    address: 10.0.0.102\n", "", &spec), 0); /* nobody reads it */
}

static void slips_are_refused_with_the_mend(void **unused)
{
    static const struct {
        const char *piece, *other, *said;
    } slips[] = {
        {"follows: a", "follows: b", "is itself a replica"},
        {"follows: a", "follows: z", "z"},
        {"/srv/c/data}", "/srv/c/data, follows: b}", "is itself a replica"},
        {"follows: a", "follows: a, port: 5433",
         "engine.port differs between this replica and its primary a"},
        {"follows: a", "follows: a, user: other",
         "engine.user differs between this replica and its primary a"},
        {"required: 1", "required: 2",
         "replicas.required is 2, but the number of non-delayed replicas in this cluster is 1"},
        {"required: 1", "follows_site: true", "requires replicas.site"},
        {"required: 1", "site: 10.0.0.101", "instance's own address"},
        {"10.0.0.102\n", "10.0.0.102\n    copies: {delay: 1h}\n",
         "non-delayed replicas in this cluster is 0"},
        {"10.0.0.102\n", "10.0.0.102\n    copies: {required: 1}\n", "Set it on the primary, a"},
        {"10.0.0.102\n", "10.0.0.102\n    after: [a]\n", "`after` cannot link"},
        {"required: 1", "reader_address: 10.0.0.102", "10.0.0.102"},
        {"required: 1", "reader_address: 224.0.0.1", "224.0.0.1"},
        {"10.0.0.102\n", "10.0.0.102\n    copies: {reader_address: 10.0.0.9}\n", "reader_address"},
        {"10.0.0.102\n", "10.0.0.102\n    together_with: [a]\n", "together_with"},
        {"10.0.0.102\n", "10.0.0.102\n    companions: [{unit: x.service}]\n", "companions"},
        {"    address: 10.0.0.101\n", "", "needs a virtual IP address"},
        {", n2: {public: 10.0.0.2}, n3: {public: 10.0.0.3}", "", "separate nodes"},
        {"postgresql, data: /srv/b/data", "mariadb, data: /srv/b/data", "engine.type differs"},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(slips) / sizeof(slips[0]); k++) {
        bool said = false;
        for (size_t e = 0, count = family_parse(slips[k].piece, slips[k].other, &spec); e < count;
             e++)
            said |= strstr(family_errors.items[e].text, slips[k].said) != NULL;
        if (!said)
            fail_msg("%s: not \"%s\", but: %s", slips[k].other, slips[k].said,
                     family_errors.items[0].text);
    }
}

/* As force-quorum leaves it: `plan`, `validate` and `databases` read what the cluster exports. */
static void what_a_cluster_has_is_read_with_too_few_nodes(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    (void)unused;
    hf_strbuf_init(&text);
    assert_int_equal(family_parse("", "", &spec), 0);
    memset(&spec.nodes[1], 0, 2 * sizeof(spec.nodes[0]));
    assert_int_equal(hf_config_write(&spec, &text), 0);
    assert_int_equal(hf_config_parse("f", text.data, text.length, NULL, &spec, &family_errors),
                     HF_CONFIG_INVALID);
    assert_int_equal(hf_config_parse_in_force("f", text.data, text.length, &spec, &family_errors),
                     0);
}

static void collect(const struct hf_config_change *change, void *user)
{
    hf_config_change_text(change, user);
    hf_strbuf_add(user, "\n");
}

static void an_export_is_the_same_cluster(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text, HF_STRBUF_CLEANUP changes;
    (void)unused;
    hf_strbuf_init(&text);
    hf_strbuf_init(&changes);
    assert_int_equal(
        family_parse("patience: 30s", "preferred: 2, site: 10.9.0.1, follows_site: true", &spec),
        0);
    assert_int_equal(hf_config_write(&spec, &text), 0);
    assert_int_equal(hf_config_parse("", text.data, text.length, NULL, &again, &family_errors), 0);
    assert_memory_equal(spec.instances, again.instances, 3 * sizeof(spec.instances[0]));
    memset(&again.instances[1], 0, sizeof(again.instances[1]));
    again.instances[0].copies.required = 0;
    assert_int_equal(hf_config_diff(&again, &spec, collect, &changes), 0);
    assert_string_equal(changes.data,
                        "instance a: replicas.required: 0 -> 1 (nothing restarts)\ninstance b: "
                        "added, as a replica of a (b will be started)\n");
}

static void a_copy_has_strings_for_reading(void **unused)
{
    size_t count = 0;
    (void)unused;
    assert_int_equal(family_parse("", "", &spec), 0);
    struct hf_endpoint *list = hf_endpoints(&spec, NULL, &count);
    assert_int_equal(count, 3);
    for (enum hf_driver driver = HF_DRIVER_LIBPQ; driver <= HF_DRIVER_ODBC; driver++)
        for (unsigned i = 0; i < 2; i++) {
            struct hf_strbuf HF_STRBUF_CLEANUP text;
            hf_strbuf_init(&text);
            assert_null(hf_endpoint_string(&list[i], driver, &text));
            assert_int_equal(strstr(text.data, "read-write") || strstr(text.data, "primary"),
                             i == 0);
            assert_non_null(strstr(text.data, i ? "10.0.0.102" : "10.0.0.101"));
            assert_non_null(strstr(text.data, "shop"));
            assert_null(strpbrk(text.data, "<>"));
        }
    free(list);
}

static void says_of_arrays(const char *wanted)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_plan_say_arrays(&input, &text);
    assert_string_equal(text.data, wanted);
}

#define BARE "c: no replica; unavailable until the storage array is back\n"

static void a_plan_knows_who_leads(void **unused)
{
    (void)unused;
    assert_int_equal(family_parse("", "", &spec), 0);
    hf_plan_input_from_spec(&spec, &input);
    int32_t priority = input.instances[0].priority;
    says_of_arrays("a: b is promoted automatically, and no commit is lost\n" BARE);
    json_t *status = json_pack("{s:[{s:s, s:s, s:b, s:{s:s, s:s, s:b}}, {s:s, s:b, s:{s:s, s:s}}]}",
                               "instances", "name", "a", "phase", "online", "wanted", 1, "copy",
                               "role", "copy", "leader", "b", "made", 1, "name", "b", "wanted", 1,
                               "copy", "role", "primary", "leader", "b");
    hf_plan_take_status(status, &input);
    json_decref(status);
    says_of_arrays("b: a must be promoted manually, and recent commits may be lost\n" BARE);
    assert_int_equal(input.instances[1].priority, priority);
    assert_true(input.instances[0].priority < priority);
    spec.instances[2].copies = (struct hf_copies_spec){.follows = 1, .delay_ms = 1000};
    hf_plan_input_from_spec(&spec, &input);
    assert_true(input.instances[2].priority < input.instances[1].priority);
    spec.instances[1].copies.follows = spec.instances[2].copies.follows = 0;
    hf_plan_input_from_spec(&spec, &input);
    says_of_arrays("");
}

static void assert_promotion(const char *promotion, const char *replica)
{
    json_t *arrays = hf_plan_arrays_json(&input);
    const json_t *first = json_array_get(arrays, 0);
    assert_string_equal(json_string_value(json_object_get(first, "promotion")), promotion);
    assert_string_equal(json_string_value(json_object_get(first, "copy")), replica);
    json_decref(arrays);
}

static void automatic_promotion_needs_a_possible_owner_of_the_primary(void **unused)
{
    struct hf_plan_instance *primary = &input.instances[0], *replica = &input.instances[1];
    (void)unused;
    assert_int_equal(family_parse("", "", &spec), 0);
    hf_plan_input_from_spec(&spec, &input);
    assert_promotion("itself", "b");
    primary->owners = 1;
    replica->owners = 2;
    assert_promotion("person", "b");
    says_of_arrays(
        "a: b has every commit, but may have to be promoted manually\n"
        "  For automatic promotion, add the replica's nodes to owners.possible of a.\n" BARE);

    /* With overlapping owners, the result depends on where the replica runs. */
    primary->owners = 1 | 2;
    replica->owners = 2 | 4;
    assert_promotion("person", "b");
    replica->now = 1;
    assert_promotion("itself", "b");
    hf_plan_input_unable(primary, 1); /* still a possible owner */
    assert_promotion("itself", "b");
    replica->now = 2;
    assert_promotion("person", "b");

    /* A second replica that can monitor the disk is chosen instead. */
    input.instances[2].copy = replica->copy;
    input.instances[2].now = 1;
    assert_promotion("itself", "c");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_mean_what_they_say),
        cmocka_unit_test(slips_are_refused_with_the_mend),
        cmocka_unit_test(what_a_cluster_has_is_read_with_too_few_nodes),
        cmocka_unit_test(an_export_is_the_same_cluster),
        cmocka_unit_test(a_copy_has_strings_for_reading),
        cmocka_unit_test(a_plan_knows_who_leads),
        cmocka_unit_test(automatic_promotion_needs_a_possible_owner_of_the_primary),
    };
    return cmocka_run_group_tests_name("copies in the file", tests, NULL, NULL);
}
