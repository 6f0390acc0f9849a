/* Whose rate of replay counts: what nodes tell of their recoveries, and what an owner makes of it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/measure/replays.h"

#define MIB (UINT64_C(1) << 20)
#define NODES 4
#define ASSUMED 0

static struct hf_recovery_sample samples[NODES][8];
static size_t counts[NODES];
static json_t *told[HF_NODES_MAX];

static int end(void **unused)
{
    (void)unused;
    for (unsigned n = 0; n < NODES; n++) {
        json_decref(told[n]);
        told[n] = NULL;
        counts[n] = 0;
    }
    return 0;
}

static const char *engine_of(const void *unused, const char *instance)
{
    (void)unused;
    if (strcmp(instance, "removed") == 0)
        return NULL;
    return strcmp(instance, "shop") == 0 ? "other" : "usual";
}

/* So much log in a second. */
static void replayed(unsigned node, const char *instance, uint64_t mib)
{
    struct hf_recovery_sample *sample = &samples[node][counts[node]++];
    *sample = (struct hf_recovery_sample){
        "", 1, mib * MIB, HF_RECOVERY_START_MS + 1000, HF_RECOVERY_UNKNOWN, 0};
    (void)snprintf(sample->instance, sizeof(sample->instance), "%s", instance);
    const struct hf_recovery_past past = {.samples = samples[node], .count = counts[node]};
    json_decref(told[node]);
    told[node] = json_pack("{s:o}", HF_REPLAYS_NOTE, hf_replays_json(&past, engine_of));
}

/* In MiB a second, for an owner that has measured nothing. */
static uint64_t rate(const char *instance, unsigned next)
{
    const struct hf_recovery_past nothing = {0};
    struct hf_recovery_estimate e;
    hf_recovery_expect(&nothing, instance, 400 * MIB, 0, &e);
    hf_replays_choose(told, next, instance, engine_of(NULL, instance), &e);
    assert_int_equal(e.total_ms, e.takeover_ms + e.start_ms + 400 * MIB * 1000 / e.rate);
    return hf_recovery_is_assumed(&e) ? ASSUMED : e.rate / MIB;
}

static void the_next_in_line_counts_else_the_slowest(void **unused)
{
    (void)unused;
    assert_int_equal(rate("msgbox", 1), ASSUMED);
    replayed(0, "msgbox", 80);
    replayed(1, "msgbox", 20);
    replayed(2, "msgbox", 200);
    assert_int_equal(rate("msgbox", 2), 200);
    assert_int_equal(rate("msgbox", 3), 20);
    assert_int_equal(rate("msgbox", HF_NODE_NONE), 20);
}

static void the_instance_comes_before_its_engine(void **unused)
{
    (void)unused;
    replayed(1, "main", 40);
    replayed(1, "tracking", 100);
    assert_int_equal(rate("msgbox", 1), 40);
    assert_int_equal(rate("shop", 1), ASSUMED);
    replayed(2, "msgbox", 200);
    assert_int_equal(rate("msgbox", 1), 200);
}

static void little_log_and_removed_instances_tell_nothing(void **unused)
{
    (void)unused;
    replayed(1, "msgbox", 2);
    replayed(1, "removed", 100);
    assert_int_equal(rate("msgbox", 1), ASSUMED);
}

static void strange_notes_are_passed_over(void **unused)
{
    static const char *const pairs[] = {"[0, 1]",    "[-5, 1]", "[1048576, 0]",
                                        "[1048576]", "7",       "[9223372036854775807, 1]"};
    (void)unused;
    replayed(2, "msgbox", 80);
    told[0] = json_object();
    for (size_t p = 0; p < sizeof(pairs) / sizeof(pairs[0]); p++) {
        json_decref(told[1]);
        told[1] = json_pack("{s:{s:{s:o}}}", HF_REPLAYS_NOTE, "of", "msgbox",
                            json_loads(pairs[p], JSON_DECODE_ANY, NULL));
        assert_non_null(told[1]);
        assert_int_equal(rate("msgbox", 1), 80);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_next_in_line_counts_else_the_slowest, end),
        cmocka_unit_test_teardown(the_instance_comes_before_its_engine, end),
        cmocka_unit_test_teardown(little_log_and_removed_instances_tell_nothing, end),
        cmocka_unit_test_teardown(strange_notes_are_passed_over, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
