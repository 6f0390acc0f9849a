/* Times as people type them: one meaning is read, of two both are said, else the right spelling. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"

static struct hf_spec spec;
static struct hf_config_errors errors;

/* top: a line of the file; own: one of its instance. */
static int parse(const char *top, const char *own)
{
    char text[600];
    (void)snprintf(text, sizeof(text),
                   "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
                   "nodes: {n1: {public: 10.0.0.1}}\n%s\ninstances:\n  a:\n"
                   "    engine: {type: postgresql, data: /srv/a/data}\n"
                   "    disks: [{device: /dev/x, mount: /srv/a}]\n    %s\n",
                   top, own);
    return hf_config_parse("f.yaml", text, strlen(text), NULL, &spec, &errors);
}

static void one_meaning(void **unused)
{
    (void)unused;
    static const struct {
        const char *text;
        uint32_t ms;
    } good[] = {
        {"1min30s", 90000}, {"1m 30s", 90000},
        {"1h30m", 5400000}, {"1 minute 30 secs", 90000},
        {"1s500ms", 1500},  {"1d", 86400000},
        {"00:00:05", 5000}, {"1:02:03.5", 3723500},
        {"5 sec", 5000},    {"1,5s", 1500},
        {"PT2M", 120000},   {"2 hrs", 7200000},
        {"5s", 5000},       {"unlimited", HF_WITHIN_UNLIMITED},
    };
    for (size_t g = 0; g < 2 * sizeof(good) / sizeof(good[0]); g++) {
        char line[100];
        (void)snprintf(line, sizeof(line), "recovery:%s %s", g % 2 ? "\n      within:" : "",
                       good[g / 2].text);
        if (parse("", line))
            fail_msg("%s", errors.items[0].text);
        assert_int_equal(spec.instances[0].recovery.within_ms, good[g / 2].ms);
        assert_true(spec.instances[0].recovery.warm);
    }
    assert_int_equal(parse("timings: {patience: 0}", "recovery: {within: off}"), 0);
    assert_true(spec.cluster.patience_stated && spec.cluster.patience_ms == 0);
    assert_int_equal(spec.instances[0].recovery.within_ms, HF_WITHIN_UNLIMITED);
}

static void what_to_write(void **unused)
{
    (void)unused;
    static const char *const bad[][3] = {
        {"", "recovery: {within: 5}", "Use 5s, 5min or 5h."},
        {"", "recovery: 5", "Use 5s, 5min or 5h."},
        {"", "recovery: {within: 0}", "The valid range is 1s to 24h or unlimited."},
        {"", "recovery: {within: 2d}", "The valid range is 1s to 24h or unlimited."},
        {"", "recovery: {within: 2m}", "Use 2min (minutes) or 2ms (milliseconds)."},
        {"", "recovery: 1:30", "Use 90s (minutes and seconds) or 90min (hours and minutes)."},
        {"", "recovery: {within: never}", "Use unlimited, or remove the key to use the default."},
        {"", "recovery: auto",
         "Remove the key to use the default, or set a duration such as `within: 5s`."},
        {"", "recovery: off", "Use {within: unlimited} or {warm: false}, or both in one map."},
        {"", "recovery: [5s]", "Example: {within: 5s}."},
        {"", "recovery: 1min 30", "Use a value such as `within: 5s`, or unlimited."},
        {"", "recovery: 1s 500m", "Use a value such as `within: 5s`, or unlimited."},
        {"", "recovery: 0:00:75", "Use a value such as `within: 5s`, or unlimited."},
        {"", "recovery: 999999999999w", "Use a value such as `within: 5s`, or unlimited."},
        {"", "recovery.within: 5s",
         "Use nested keys instead of a dotted name: `recovery: {within: ...}`."},
        {"timings.patience: 1s", "",
         "Use nested keys instead of a dotted name: `timings: {patience: ...}`."},
        {"", "within: 5s", "Did you mean `recovery: {within: 5s}`, here?"},
        {"", "patience: 1s",
         "Did you mean `replicas: {failover_delay: 30s}`, here, or `timings: {failover_delay: "
         "500ms}`, at the "
         "top level of the file?"},
        {"timings: {within: 5s}", "", "Did you mean `recovery: {within: 5s}`, in an instance?"},
        {"timings: {patience: 5}", "", "Use 5ms or 5s."},
        {"timings: {patience: 500}", "", "Use 500ms."},
        {"timings: {patience: off}", "", "Use 0s (no delay) or auto (chosen automatically)."},
        {"timings: {patience: long}", "", "Use a value such as `failover_delay: 500ms`, or auto."},
    };
    for (size_t b = 0; b < sizeof(bad) / sizeof(bad[0]); b++) {
        assert_int_equal(parse(bad[b][0], bad[b][1]), HF_CONFIG_INVALID);
        assert_int_equal(errors.count, 1);
        assert_string_equal(strchr(errors.items[0].text, '\n') + 3, bad[b][2]);
        assert_null(strstr(errors.items[0].text, "whole"));
    }
}

static void a_long_patience(void **unused)
{
    (void)unused;
    static const char *const cases[][3] = {
        {"", "recovery: 1s", NULL},
        {"timings: {patience: 1500ms}", "", NULL},
        {"timings: {patience: 2s}", "",
         "most of the recovery time target, recovery.within, of a (3s, the default)"},
        {"timings: {patience: 8s}", "recovery: 5s",
         "all of the recovery time target, recovery.within, of a (5s)"},
        {"timings: {patience: 8s}", "recovery: 30s", NULL},
        {"timings: {patience: 8s}", "recovery: unlimited",
         "the failover delay (timings.failover_delay) is 8s: "},
        {"timings: {patience: 2s}", "recovery: unlimited", NULL},
    };
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        assert_int_equal(parse(cases[c][0], cases[c][1]), 0);
        assert_int_equal(hf_config_doubts_patience(&spec, &out), cases[c][2] != NULL);
        assert_non_null(strstr(out.data, cases[c][2] ? cases[c][2] : ""));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_meaning),
        cmocka_unit_test(what_to_write),
        cmocka_unit_test(a_long_patience),
    };
    return cmocka_run_group_tests_name("config_times", tests, NULL, NULL);
}
