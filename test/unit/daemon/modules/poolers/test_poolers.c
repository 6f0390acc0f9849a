/* `poolers:` in cluster.yaml, the notes of pauses, and what is read of a pooler's lists. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"
#include "core/format.h"
#include "daemon/modules/poolers/record.h"
#include "daemon/poolers/task.h"
#include "driver/pooler/inside.h"

#define JSON_CLEANUP __attribute__((cleanup(json_decrefp)))

static struct hf_spec one, other;
static struct hf_config_errors errors;

static int parse(const char *poolers, struct hf_spec *ret)
{
    char text[2048];
    snprintf(text, sizeof(text),
             "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
             "nodes: {db1: {public: 10.0.0.1}, db2: {public: 10.0.0.2}}\npoolers: %s\n"
             "instances:\n  shop:\n    engine: {type: postgresql, data: /srv/shop/data}\n"
             "    disks: [{device: /dev/disk/by-id/a, mount: /srv/shop}]\n"
             "    address: 10.0.0.9\n    network_name: shop.example.org\n",
             poolers);
    return hf_config_parse("f", text, strlen(text), NULL, ret, &errors);
}

static void slips_are_told(void **unused)
{
    static const char *const slips[][2] = {
        {"[app1]", "{host: app1}"},
        {"[{host: app1}]", "user"},
        {"[{host: 'app1:6432', user: u}]", "with the `port` key"},
        {"[{host: app1, user: u, password: s3same}]", "password"},
        {"[{host: app1, user: u, sslmode: yes}]", "verify-full"},
        {"[{host: 127.0.0.1, user: u}]", "a different host on each node"},
        {"[{host: 10.0.0.9, user: u}]", "moves with instance shop"},
        {"[{host: Shop.example.org, user: u}]", "moves with instance shop"},
        {"[{host: app1, user: u}, {host: APP1, port: 6432, user: v}]", "listed twice"},
        {"[{host: app1, user: u, routes: {shpo: 'a:1'}}]", "shpo is not an instance"},
        {"[{host: app1, user: u, routes: {shop: 5432}}]", "not HOST:PORT"},
        {"[{host: app1, user: u, routes: {shop: 'a:65536'}}]", "not HOST:PORT"},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(slips) / sizeof(slips[0]); k++) {
        assert_int_equal(parse(slips[k][0], &one), HF_CONFIG_INVALID);
        if (!strstr(errors.items[0].text, slips[k][1]) || strstr(errors.items[0].text, "s3same"))
            fail_msg("%s: %s", slips[k][0], errors.items[0].text);
    }
}

static void export_keeps_them(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    (void)unused;
    hf_strbuf_init(&text);
    assert_int_equal(parse("[{host: 'fd00::5', user: 'a b', sslmode: verify-full, sslkey: /k},"
                           " {host: app1, port: 1, user: u, passfile: /p}]",
                           &one),
                     0);
    assert_int_equal(hf_config_write(&one, &text), 0);
    assert_int_equal(hf_config_parse("f", text.data, text.length, NULL, &other, &errors), 0);
    assert_int_equal(other.cluster.pooler_count, 2);
    assert_memory_equal(one.cluster.poolers, other.cluster.poolers, sizeof(one.cluster.poolers));
    json_t *task JSON_CLEANUP = hf_pooler_watch_task(&one, 1);
    const json_t *first = json_array_get(json_object_get(task, "poolers"), 0);
    assert_string_equal(hf_json_text(first, "label"), "[fd00::5]:6432");
    assert_string_equal(hf_json_text(json_object_get(first, "login"), "sslmode"), "verify-full");
    assert_int_equal(json_array_size(json_object_get(task, "instances")), 1);
}

static json_t *answers(bool a, bool b)
{
    return json_pack("[{s:s, s:b, s:i, s:[s]}, {s:s, s:b, s:i, s:[], s:[{s:s, s:s}]}]", "label",
                     "a", "reached", a, "leads", 2, "by_hand", "theirs", "label", "b", "reached", b,
                     "leads", 1, "by_hand", "findings", "weight", b ? "note" : "obstacle", "text",
                     "t");
}

static void what_is_held_is_owed_until_it_is_reached(void **unused)
{
    json_t *both JSON_CLEANUP = answers(true, true), *only_a JSON_CLEANUP = answers(true, false);
    json_t *shop JSON_CLEANUP = json_pack("{s:s}", "name", "shop");
    json_t *begun JSON_CLEANUP = hf_pause_begin(NULL, json_incref(shop), both, 1000);
    json_t *half JSON_CLEANUP = hf_pause_released(begun, only_a, 2);
    json_t *again JSON_CLEANUP = hf_pause_released(half, only_a, 2);
    json_t *done JSON_CLEANUP = hf_pause_released(begun, both, 2);
    json_t *next JSON_CLEANUP = hf_pause_begin(half, json_incref(shop), only_a, 5); /* set back */
    json_t *none JSON_CLEANUP = json_array();
    json_t *unstated JSON_CLEANUP = hf_pause_released(half, none, 2);
    (void)unused;
    assert_true(hf_pause_needs_resume(half) && !hf_pause_is_open(half) &&
                json_object_get(half, "owed"));
    assert_false(hf_pause_needs_resume(done) || hf_pause_needs_resume(unstated));
    assert_true(hf_pause_is_newer(half, begun) && hf_pause_is_newer(done, again));
    assert_false(hf_pause_is_newer(again, done) || hf_pause_is_newer(begun, done));
    assert_true(hf_pause_is_newer(next, done));
    assert_non_null(json_object_get(json_object_get(next, "held"), "b"));

    /* A record replaces the pauses that it follows. Any other pause still has to be resumed. */
    json_t *aware JSON_CLEANUP = hf_pause_unplanned(done, json_incref(shop), 2000);
    json_t *unaware JSON_CLEANUP = hf_pause_unplanned(NULL, json_incref(shop), 2000);
    json_t *merged JSON_CLEANUP = hf_pause_merge(begun, unaware);
    assert_null(hf_pause_merge(begun, aware));
    assert_true(hf_pause_is_newer(merged, unaware));
    assert_true(json_equal(json_object_get(merged, "held"), json_object_get(begun, "held")));
    assert_null(hf_pause_merge(merged, begun));
    (void)json_object_del(unaware, "follows"); /* as version 0.1.0 sends it */
    assert_null(hf_pause_merge(begun, unaware));
}

static void the_short_delay_says_what_it_was(void **unused)
{
    (void)unused;
    for (uint64_t us = 200000; us <= 700000000; us += 100000) {
        assert_in_range(hf_retry_lent(us), 20000, 99999);
        assert_int_equal(hf_retry_own(hf_retry_lent(us)), us);
    }
    for (uint64_t us = 0; us <= 20000000; us += 1000) /* what people write */
        assert_int_equal(hf_retry_own(us), 0);
    assert_int_equal(hf_retry_lent(100000) + hf_retry_lent(250000) + hf_retry_lent(701000000), 0);
}

/* The first row names the columns. */
static PGresult *rows_of(const char *const (*cells)[2], int count)
{
    PGresult *rows = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
    PGresAttDesc columns[2] = {{.name = (char *)(uintptr_t)cells[0][0]},
                               {.name = (char *)(uintptr_t)cells[0][1]}};
    assert_true(PQsetResultAttrs(rows, 2, columns));
    for (int k = 2; k < count * 2; k++)
        assert_true(PQsetvalue(rows, k / 2 - 1, k % 2, (char *)(uintptr_t)cells[k / 2][k % 2],
                               (int)strlen(cells[k / 2][k % 2])));
    return rows;
}

static void a_database_leads_by_address_or_name_and_port(void **unused)
{
    static const char *const databases[][2] = {{"host", "port"},
                                               {"10.0.0.9", "5432"},
                                               {"SHOP.example.org.", "5432"},
                                               {"10.0.0.8,10.0.0.9", "5432"},
                                               {"alias", "5432"},
                                               {"fd00:0::9", "5432"},
                                               {"six", "5432"},
                                               {"10.0.0.9", "5433"},
                                               {"10.0.0.90", "5432"},
                                               {"shop.example.org.uk", "5432"},
                                               {"other", "5432"},
                                               {"", "5432"}};
    static const char *const names[][2] = {{"hostname", "addrs"},
                                           {"alias", "10.0.0.7:0,10.0.0.9:0"},
                                           {"six", "[fd00::9]:0"},
                                           {"other", "10.0.0.99:0"}};
    json_t *task JSON_CLEANUP = json_pack("{s:[{s:s, s:s, s:i}, {s:s, s:i}]}", "instances",
                                          "address", "10.0.0.9", "network_name", "shop.example.org",
                                          "port", 5432, "address", "fd00::9", "port", 5432);
    struct hf_job job = {
        .task = task, .databases = rows_of(databases, 12), .names = rows_of(names, 4)};
    (void)unused;
    for (int row = 0; row < 11; row++)
        if ((hf_view_leads(&job, row) != NULL) != (row < 6))
            fail_msg("%s", databases[row + 1][0]);
    PQclear(job.databases);
    PQclear(job.names);
}

static void a_route_stands_in_for_the_address(void **unused)
{
    static const char *const databases[][2] = {
        {"host", "port"}, {"::1", "6000"}, {"::1", "5432"}, {"127.0.0.1", "6000"}};
    (void)unused;
    assert_int_equal(parse("[{host: app1, user: u}]", &other), 0);
    assert_int_equal(parse("[{host: app1, user: u, routes: {shop: '[::1]:6000'}}]", &one), 0);
    assert_true(hf_spec_format(&other) < HF_FORMAT_FOURTH);
    assert_int_equal(hf_spec_format(&one), HF_FORMAT_FOURTH);
    one.instances[0].address[0] = '\0';
    assert_false(hf_pooler_may_lead(&other.cluster, &one.instances[0]));
    json_t *task JSON_CLEANUP = hf_pooler_watch_task(&one, 1);
    struct hf_job job = {.task = task,
                         .pooler = json_array_get(json_object_get(task, "poolers"), 0),
                         .databases = rows_of(databases, 4)};
    for (int row = 0; row < 3; row++)
        assert_int_equal(hf_view_leads(&job, row) != NULL, row == 0);
    PQclear(job.databases);
}

static void a_poolers_words_stay_text(void **unused)
{
    json_t *escape JSON_CLEANUP = hf_pooler_plain("\x1b[2J\xc3\xbc\xc2\x9b");
    json_t *latin JSON_CLEANUP = hf_pooler_plain("m\xfcller");
    (void)unused;
    assert_string_equal(json_string_value(escape), "%1B[2J\xc3\xbc%C2%9B");
    assert_string_equal(json_string_value(latin), "m%FCller");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(slips_are_told),
        cmocka_unit_test(export_keeps_them),
        cmocka_unit_test(what_is_held_is_owed_until_it_is_reached),
        cmocka_unit_test(the_short_delay_says_what_it_was),
        cmocka_unit_test(a_database_leads_by_address_or_name_and_port),
        cmocka_unit_test(a_route_stands_in_for_the_address),
        cmocka_unit_test(a_poolers_words_stay_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
