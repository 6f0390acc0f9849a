/* guard.yaml: what it means, and each slip with its line. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "guard/settings.h"

static const char sound[] = "cluster: demo\n"
                            "nodes: [Db-1.example.com, 'fd00::1', '[fd00::2]:8443', 10.0.0.3:1]\n"
                            "certificates: /etc/nodes.pem\n"
                            "token_file: /etc/token\n"
                            "spread: 0s\n"
                            "units:\n"
                            "  In.Box@1: {needs: [one, two], rule: pause, after: work.service}\n"
                            "  work: {needs: one, rule: recycle, timeout: 2min}\n";

static struct hf_guard_settings settings;
static struct hf_config_errors errors;

static bool parse(const char *old, const char *instead)
{
    char text[1024];
    const char *at = strstr(sound, old);
    assert_non_null(at);
    (void)snprintf(text, sizeof(text), "%.*s%s%s", (int)(at - sound), sound, instead,
                   at + strlen(old));
    hf_guard_settings_release(&settings);
    memset(&settings, 0, sizeof(settings));
    memset(&errors, 0, sizeof(errors));
    return hf_guard_settings_parse("guard.yaml", text, strlen(text), &settings, &errors);
}

static void a_sound_file_is_read(void **unused)
{
    (void)unused;
    assert_true(parse("", ""));
    assert_string_equal(settings.nodes[0], "Db-1.example.com:5412");
    assert_string_equal(settings.nodes[1], "[fd00::1]:5412");
    assert_string_equal(settings.nodes[2], "[fd00::2]:8443");
    assert_string_equal(settings.rules[0].unit, "In.Box@1.service");
    assert_string_equal(settings.rules[0].needs[1], "two");
    assert_true(settings.rules[0].pauses && !settings.rules[1].pauses);
    assert_int_equal(settings.rules[0].after, hf_guard_bit(1));
    assert_int_equal(settings.rules[1].timeout_ms, 120000);
    assert_int_equal(settings.spread_ms, 0);
    assert_int_equal(settings.lost_after_ms, 60000);
    assert_true(parse("/etc/token", "/etc/../my token"));
    assert_string_equal(settings.token_file, "/etc/../my token");
    assert_int_equal(settings.certificates_line, 3);
    assert_int_equal(settings.token_line, 4);
    assert_false(parse(strstr(sound, "units:"), ""));
    assert_true(parse(strstr(sound, "units:"), "routes: {a: {write: 1, read: '[::1]:2'}}"));
    assert_string_equal(settings.routes[0].write, "127.0.0.1:1");
    assert_string_equal(settings.routes[0].read, "[::1]:2");
}

static void each_slip_is_told_with_its_line(void **unused)
{
    static const struct {
        const char *old, *instead;
        unsigned line;
        const char *words;
    } slips[] = {
        {sound, "", 1, ""},
        {"cluster: demo\n", "", 1, "cluster is missing"},
        {"units:", "units: {}\nother:", 6, "expected 1 to"},
        {"[one, two]", "{a: b}", 7, "not a valid name"},
        {sound, "- a", 1, "keys and values"},
        {"cluster: demo", "cluster:", 1, "cluster must be"},
        {"10.0.0.3:1", "'https://db3'", 2, "invalid node"},
        {"10.0.0.3:1", "a@b/c", 2, "invalid node"},
        {"10.0.0.3:1", "db3:65536", 2, "invalid node"},
        {"10.0.0.3:1", "'['", 2, "invalid node"},
        {"10.0.0.3:1", "'[fd00::1]'", 2, "twice"},
        {"/etc/token", "token", 4, "absolute path"},
        {"spread: 0s", "spread: 5", 5, "not a duration"},
        {"spread: 0s", "lost_after: 0s", 5, "1s to 1h"},
        {"spread: 0s", "spraed: 1s", 5, "Did you mean `spread`"},
        {"spread: 0s", "cluster: other", 5, "twice"},
        {"spread: 0s", "routes: {a: {read: 1}}", 5, "write is missing"},
        {"spread: 0s", "routes: {a: {write: 'db1:1'}}", 5, "IP:PORT"},
        {"spread: 0s", "routes: {a: {write: '::1'}}", 5, "IP:PORT"},
        {"spread: 0s", "routes: {a: {write: 65536}}", 5, "IP:PORT"},
        {"spread: 0s", "routes: {a: {write: 1, read: '127.0.0.1:1'}}", 5, "used twice"},
        {"spread: 0s", "routes: {'a b': {write: 1}}", 5, "not a valid name"},
        {"In.Box@1", "in*", 7, "invalid unit name"},
        {"In.Box@1", "in.socket", 7, "not a service"},
        {"In.Box@1", "in@", 7, "template"},
        {"In.Box@1", "holdfast-guard", 7, "cannot pause or restart itself"},
        {"[one, two]", "[]", 7, "needs is empty"},
        {"[one, two]", "MsgBox", 7, "msgbox"},
        {"after: work.service", "after: idle", 7, "not listed"},
        {"after: work.service", "after: In.Box@1", 7, "circular"},
        {"after: work.service", "pause: [/bin/true]", 7, "both"},
        {"after: work.service", "pause: /bin/a b, resume: [/bin/a]", 7, "expected a list"},
        {"after: work.service", "user: app", 7, "not set"},
        {"timeout: 2min", "after: In.Box@1", 8, "circular"},
        {"timeout: 2min", "pause: [/a], resume: [/b]", 8, "require 'rule: pause'"},
        {"rule: recycle", "rule: ask", 8, "Valid values: recycle, pause"},
        {"2min}\n", "2min}\n  work.service: {needs: a, rule: pause}", 9, "twice"},
    };
    (void)unused;
    for (size_t s = 0; s < sizeof(slips) / sizeof(slips[0]); s++)
        if (parse(slips[s].old, slips[s].instead) || errors.items[0].line != slips[s].line ||
            !strstr(errors.items[0].text, slips[s].words))
            fail_msg("%s: %s", slips[s].instead, errors.items[0].text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sound_file_is_read),
        cmocka_unit_test(each_slip_is_told_with_its_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
