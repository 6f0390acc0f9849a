/* test_looks.c - what a node knows of databases that run elsewhere, and when it looks for it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/failover_check/failover_check.h"
#include "daemon/modules/node_report/node_report.h"
#include "fake_host.h"

#define NEEDS "{\"engines\":{\"msgbox\":{\"needs\":[\"hba_file /h\",\"tablespace temporary /f\"]}}}"

/* ---- The rest of the daemon ---- */

static struct hf_state state;
static struct hf_driver_request asked; /* the newest look, id 0 = none */
static bool here;
static json_t *told[HF_NODES_MAX];

static void local_view(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    (void)node;
    *ret = (struct hf_local_view){.engine_up = here && instance == 0};
}

const struct hf_engine_driver *hf_engine_driver_find(const char *type)
{
    (void)type;
    return NULL;
}

static void driver_start(const struct hf_driver_request *request)
{
    asked = *request;
}

json_t *const *hf_report_all(struct hf_host *of)
{
    (void)of;
    return told;
}

void hf_report_changed(struct hf_host *of)
{
    (void)of;
}

/* ---- Tests ---- */

/* db1, this node, may own msgbox or not; it runs on db2, which told something. */
static struct hf_host *begin(uint64_t possible, const char *text)
{
    memset(&state, 0, sizeof(state));
    (void)strcpy(state.spec.nodes[0].name, "db1");
    (void)strcpy(state.spec.nodes[1].name, "db2");
    (void)strcpy(state.spec.instances[0].name, "msgbox");
    state.instance_end = 1;
    state.spec.instances[0].engine.type = HF_ENGINE_POSTGRESQL;
    state.spec.instances[0].possible = possible;
    state.instances[0].owner = 1;
    state.instances[0].phase = HF_ONLINE;
    asked.id = 0;
    here = false;
    told[1] = json_loads(text, 0, NULL);
    assert_non_null(told[1]);
    fake_begin(&state);
    fake.local_view = local_view;
    fake.driver_start = driver_start;
    return FAKE_HOST(0, &hf_failover_check_module);
}

static void end(void)
{
    json_decref(told[1]);
    fake_end();
}

static void expect_needs(struct hf_host *host, const char *lines)
{
    char needs[256];
    hf_failover_check_needs(host, 0, needs, sizeof(needs));
    assert_string_equal(needs, lines);
}

static void answer(struct hf_host *host, enum hf_driver_status status)
{
    const struct hf_driver_reply reply = {
        .id = asked.id, .op = HF_OP_ENGINE_LOOK, .status = status};
    asked.id = 0;
    assert_true(hf_modules_reply(host, &reply));
}

/* For a file that makes it one, as for a start after the owner is gone. */
static void known_on_a_node_that_may_not_own_it(void **unused)
{
    struct hf_host *host = begin(2, NEEDS);
    (void)unused;
    fake_tick(host);
    assert_int_equal(asked.id, 0);
    expect_needs(host, "hba_file /h\ntablespace temporary /f\n");
    json_decref(told[1]);
    told[1] = NULL;
    fake_tick(host);
    expect_needs(host, "hba_file /h\ntablespace temporary /f\n");
    here = true; /* what ran here last has all, and its folders say what is in them */
    fake_tick(host);
    expect_needs(host, "");
    end();
}

static void one_that_hangs_is_left_alone(void **unused)
{
    struct hf_host *host = begin(3, NEEDS);
    (void)unused;
    fake_tick(host);
    assert_int_not_equal(asked.id, 0);
    assert_string_equal(asked.needs, "hba_file /h\ntablespace temporary /f\n");
    answer(host, HF_DRV_TIMEOUT);
    fake.driver_hangs = true;
    for (unsigned s = 0; s < 200; s++)
        fake_tick(host);
    assert_int_equal(asked.id, 0);
    fake.driver_hangs = false;
    for (unsigned s = 0; s < 200; s++)
        fake_tick(host);
    assert_int_not_equal(asked.id, 0);
    end();
}

static void say(struct hf_host *host, enum hf_look_about about, const char *text)
{
    struct hf_driver_reply reply = {.id = asked.id, .op = HF_OP_ENGINE_LOOK, .more = true};
    reply.look.about = about;
    (void)strcpy(reply.text, text);
    assert_true(hf_modules_reply(host, &reply));
}

static void expect_told(struct hf_host *host, const char *text)
{
    json_t *all = json_object_get(fake_report(host), "engines"),
           *expected = json_loads(text, 0, NULL);
    assert_true(json_equal(all, expected));
    json_decref(expected);
}

/* The others forget what was said before where the server does not say whether tables have come to
 * a tablespace. */
static void no_old_word_of_a_tablespace(void **unused)
{
    struct hf_host *host = begin(3, "{}");
    (void)unused;
    here = true;
    fake_tick(host);
    say(host, HF_LOOK_NEEDS, "");
    say(host, HF_LOOK_NEEDS, "tablespace temporary /f");
    answer(host, HF_DRV_OK);
    expect_told(host, "{\"msgbox\":{\"needs\":[\"tablespace temporary /f\"]}}");
    for (unsigned s = 0; s < 200; s++)
        fake_tick(host);
    say(host, HF_LOOK_ELSEWHERE, "the tablespace /f");
    answer(host, HF_DRV_OK);
    expect_told(host, "{\"msgbox\":{\"elsewhere\":[\"the tablespace /f\"],\"needs\":[]}}");
    end();
}

/* Also of an instance that keeps no data. */
static void what_is_mended_counts_soon(void **unused)
{
    struct hf_host *host = begin(3, "{}");
    (void)unused;
    state.spec.instances[0].engine.type = HF_ENGINE_SERVICE;
    for (unsigned s = 0; s < 60; s++)
        fake_tick(host);
    assert_int_not_equal(asked.id, 0);
    say(host, HF_LOOK_LACKS, "unit a.service: systemd says masked");
    answer(host, HF_DRV_OK);
    assert_true(hf_failover_check_failed(host, 0));
    for (unsigned s = 0; s < 3; s++)
        fake_tick(host);
    assert_int_not_equal(asked.id, 0);
    answer(host, HF_DRV_OK);
    assert_false(hf_failover_check_failed(host, 0));
    end();
}

static void nothing_stays_of_one_that_was_removed(void **unused)
{
    struct hf_host *host = begin(3, NEEDS);
    char first = state.spec.instances[0].name[0];
    (void)unused;
    fake_tick(host);
    say(host, HF_LOOK_LACKS, "hba_file /h: it is not there");
    answer(host, HF_DRV_OK);
    assert_true(hf_failover_check_failed(host, 0));
    state.spec.instances[0].name[0] = '\0';
    fake_tick(host);
    state.spec.instances[0].name[0] = first;
    assert_false(hf_failover_check_failed(host, 0));
    expect_needs(host, "");
    end();
}

/* And systemd is asked no more often for that. */
static void a_standby_looks_thrice_a_minute(void **unused)
{
    struct hf_host *host = begin(3, "{}");
    unsigned last[10] = {0}, whole = 0;
    (void)unused;
    state.spec.instances[0].engine.type = HF_ENGINE_SERVICE;
    for (unsigned i = 1; i < 10; i++)
        state.spec.instances[i] = state.spec.instances[0];
    state.instance_end = 10;
    for (unsigned s = 1; s <= 180; s++) {
        fake_tick(host);
        for (unsigned i = 0; i < 10; i++)
            assert_in_range(s - last[i], 0, 25);
        if (!asked.id)
            continue;
        last[asked.id & 0xffff] = s;
        whole += !asked.glance;
        answer(host, HF_DRV_OK);
    }
    assert_int_equal(whole, 30);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(known_on_a_node_that_may_not_own_it),
        cmocka_unit_test(one_that_hangs_is_left_alone),
        cmocka_unit_test(no_old_word_of_a_tablespace),
        cmocka_unit_test(what_is_mended_counts_soon),
        cmocka_unit_test(nothing_stays_of_one_that_was_removed),
        cmocka_unit_test(a_standby_looks_thrice_a_minute),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
