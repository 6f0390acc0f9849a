/*
 * An instance of PostgreSQL that states no version runs that of its data: this one has to be on
 * every possible owner, and what else is installed there says nothing.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"
#include "validate/validate.h"

#define OLD "{\"major\": 15, \"version\": \"15.6\"}"
#define NEW "{\"major\": 16, \"version\": \"16.2\"}"

static const char yaml[] =
    "cluster: c\n"
    "nodes:\n"
    "  db1: {public: 10.77.0.11, private: 10.77.1.11}\n"
    "  db2: {public: 10.77.0.12, private: 10.77.1.12}\n"
    "networks: {public: {subnet: 10.77.0.0/24}, private: {subnet: 10.77.1.0/24}}\n"
    "instances:\n"
    "  msgbox:\n"
    "    engine: {type: postgresql, data: /srv/msgbox/data}\n"
    "    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce0001, mount: /srv/msgbox}]\n"
    "    address: 10.77.0.101\n";

static struct hf_spec *spec;
static char said[HF_SEEN_MAX]; /* what the last check saw first */

static int load(void **state)
{
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    spec = calloc(1, sizeof(*spec));
    (void)state;
    if (!errors || !spec)
        return -1;
    int r = hf_config_parse("cluster.yaml", yaml, strlen(yaml), NULL, spec, errors);
    if (r != 0)
        print_error("%s\n", errors->items[0].text);
    free(errors);
    return r;
}

static int unload(void **state)
{
    (void)state;
    free(spec);
    return 0;
}

/* What a check says when db1, which sees the data of version 15, and db2 have these installed. */
static enum hf_result result_of(const char *id, const char *first, const char *second)
{
    static const char form[] = "{\"engines\": {\"postgresql\": [%s]}, \"data\": {%s}}";
    struct hf_validate_input input = {.spec = spec, .configured = true};
    const char *installed[] = {first, second}, *data[] = {"\"msgbox\": \"15\"", ""};
    struct hf_outcome outcome = {0};
    size_t count = 0;
    const struct hf_check *checks = hf_checks(&count);
    json_t *facts[2];
    for (unsigned n = 0; n < 2; n++) {
        char text[1024];
        snprintf(text, sizeof(text), form, installed[n], data[n]);
        input.facts[n] = facts[n] = json_loads(text, 0, NULL);
        assert_non_null(facts[n]);
    }
    while (count > 0 && strcmp(checks[count - 1].id, id) != 0)
        count--;
    assert_true(count > 0);
    assert_int_equal(hf_check_run(&checks[count - 1], &input, &outcome), 0);
    enum hf_result result = outcome.result;
    snprintf(said, sizeof(said), "%s", outcome.n_seen ? outcome.seen[0].text : "");
    hf_outcome_release(&outcome);
    json_decref(facts[0]);
    json_decref(facts[1]);
    return result;
}

static void a_newer_one_beside_it_changes_nothing(void **state)
{
    (void)state;
    assert_int_equal(result_of("engine.installed", OLD ", " NEW, OLD), HF_RESULT_PASS);
    assert_int_equal(result_of("engine.version", OLD ", " NEW, OLD), HF_RESULT_PASS);
    assert_int_equal(result_of("engine.data-version", OLD ", " NEW, OLD), HF_RESULT_PASS);
}

static void a_node_with_only_a_newer_one_cannot_run_it(void **state)
{
    (void)state;
    assert_int_equal(result_of("engine.installed", OLD, NEW), HF_RESULT_FAIL);
}

/* Facts may be of a file from anywhere; what is told of them goes to a terminal, and into JSON. */
static void what_is_told_is_clean(void **state)
{
    char version[800] = "{\"major\": 15, \"version\": \"15\\u001b[2J";
    (void)state;
    for (unsigned k = 0; k < 200; k++)
        strcat(version, "\xc3\xbc"); /* cut off at the end */
    strcat(version, "\"}");
    assert_int_equal(result_of("engine.installed", version, OLD), HF_RESULT_PASS);
    assert_non_null(strstr(said, "15?[2J\xc3\xbc"));
    json_t *json = json_string(said);
    assert_non_null(json);
    json_decref(json);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_newer_one_beside_it_changes_nothing),
        cmocka_unit_test(a_node_with_only_a_newer_one_cannot_run_it),
        cmocka_unit_test(what_is_told_is_clean),
    };
    return cmocka_run_group_tests(tests, load, unload);
}
