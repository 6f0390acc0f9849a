/* `alerts:` in cluster.yaml: slips, secrets, and what apply refuses of a sound file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "config/config.h"
#include "daemon/modules/alerts/alerts.h"

#define SECRET "s3same"
#define KEY SECRET "abcdefghijklmnopqrstuvwxyz"
#define HOOK "{webhook: 'https://chat.example.org/" SECRET "', header: 'Key: " SECRET "'}"

static struct hf_spec one, other;
static struct hf_config_errors errors;

static int parse(const char *alerts, struct hf_spec *ret)
{
    char text[2048];
    snprintf(text, sizeof(text),
             "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
             "nodes: {db1: {public: 10.0.0.1}, db2: {public: 10.0.0.2}}\n%s%s\n",
             alerts[0] ? "alerts: " : "", alerts);
    return hf_config_parse("f", text, strlen(text), NULL, ret, &errors);
}

static void slips_are_told_and_quote_no_secret(void **unused)
{
    (void)unused;
    static const char *const slips[][2] = {
        {"{webhook: chat.example.org/" SECRET "}", "not a valid URL"},
        {"{webhook: 'ftp://a/" SECRET "'}", "not a valid URL"},
        {"{webhook: 'https:///" SECRET "'}", "not a valid URL"},
        {"{webhook: 'https://a:99999/" SECRET "'}", "not a valid URL"},
        {"{webhook: 'https://me:" SECRET "/x@a/'}", "not a valid URL"},
        {"{webhook: 'https://a/" SECRET " b'}", "not a valid URL"},
        {"{webhook: 'http://a', header: 'Bearer " SECRET "'}", "not a valid HTTP header"},
        {"{webhook: 'http://a', header: {Key: " SECRET "}}", "not a valid HTTP header"},
        {"{webhook: 'http://a', header: \"Key: " SECRET "\\r\\nHost: b\"}", "f:4:"},
        {"{header: 'Key: " SECRET "'}", "requires alerts.webhook"},
        {"{webhook: 'http://a', ca_file: /a}", "HTTPS webhook"},
        {"{format: slack}", "requires alerts.webhook"},
        {"{webhook: 'http://a', format: pagerduty}", "requires alerts.routing_key"},
        {"{webhook: 'http://a', routing_key: " SECRET "}", "32 characters"},
        {"{webhook: 'http://a', routing_key: " KEY "}", "only to PagerDuty"},
        {"{mail: 'Anna <a@b>'}", "not a valid email address"},
        {"{mail: -oQ}", "not a valid email address"},
        {"{mail: '|x'}", "not a valid email address"},
        {"{mail: a@b@c}", "not a valid email address"},
        {"{mail: ''}", "not a valid email address"},
        {"{mail: a, from: 'b, c'}", "The maximum is 1"},
        {"{from: a}", "requires alerts.mail"},
        {"{command: page}", "not an absolute path"},
        {"{command: '/opt/page --urgent'}", "cannot have arguments"},
        {"{webhok: 'http://a'}", "Did you mean `webhook`"},
    };
    for (size_t s = 0; s < sizeof(slips) / sizeof(slips[0]); s++)
        if (parse(slips[s][0], &one) != HF_CONFIG_INVALID ||
            !strstr(errors.items[0].text, slips[s][1]) || strstr(errors.items[0].text, SECRET))
            fail_msg("%s: %s", slips[s][0], errors.count ? errors.items[0].text : "taken");
}

static void mail_is_one_address_or_several(void **unused)
{
    (void)unused;
    assert_int_equal(parse("{mail: [a@example.org, root]}", &one), 0);
    assert_int_equal(parse("{mail: 'a@example.org,root'}", &other), 0);
    assert_string_equal(one.cluster.alerts.mail, "a@example.org, root");
    assert_string_equal(other.cluster.alerts.mail, "a@example.org, root");
}

static void only_the_host_is_shown(void **unused)
{
    (void)unused;
    static const char *const shown[][2] = {
        {"https://a.org/" SECRET, "https://a.org/(hidden)"},
        {"https://a.org?t=" SECRET, "https://a.org/(hidden)"},
        {"HTTP://me:" SECRET "@[fd00::1]:81", "HTTP://[fd00::1]:81/(hidden)"},
        {"http://a.org:81/", "http://a.org:81/"},
    };
    for (size_t s = 0; s < sizeof(shown) / sizeof(shown[0]); s++) {
        char alerts[256];
        snprintf(alerts, sizeof(alerts), "{webhook: '%s'}", shown[s][0]);
        assert_int_equal(parse(alerts, &one), 0);
        assert_int_equal(hf_config_hide_secrets(&one), strstr(shown[s][0], SECRET) != NULL);
        assert_string_equal(one.cluster.alerts.webhook, shown[s][1]);
    }
}

static void the_routing_key_is_masked(void **unused)
{
    (void)unused;
    assert_int_equal(parse("{webhook: 'http://a', format: pagerduty, routing_key: " KEY "}", &one),
                     0);
    assert_true(hf_config_hide_secrets(&one));
    assert_string_equal(one.cluster.alerts.routing_key, "(hidden)");
}

static void note(const struct hf_config_change *change, void *out)
{
    hf_config_what_text(change, out);
}

static void differences_show_no_secret(void **unused)
{
    (void)unused;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    assert_int_equal(parse("", &one), 0);
    assert_int_equal(parse(HOOK, &other), 0);
    assert_int_equal(hf_config_diff(&one, &other, note, &text), 0);
    assert_non_null(strstr(text.data, "Key: (hidden)"));
    assert_int_equal(parse("{webhook: 'https://chat.example.org/2" SECRET "'}", &one), 0);
    assert_int_equal(hf_config_diff(&other, &one, note, &text), 0);
    assert_non_null(strstr(text.data, "alerts.webhook: a secret was changed"));
    assert_int_equal(parse("{webhook: 'http://a', format: PagerDuty, routing_key: " KEY "}", &one),
                     0);
    assert_int_equal(hf_config_diff(&other, &one, note, &text), 0);
    assert_null(strstr(text.data, SECRET));
}

/* "" = it is taken. */
static const char *refusal(const char *from, const char *to, json_t *of_db2)
{
    static char text[HF_ERROR_TEXT_MAX];
    json_t *told[HF_NODES_MAX] = {NULL, of_db2};
    assert_int_equal(parse(from, &one), 0);
    assert_int_equal(parse(to, &other), 0);
    json_t *answer = hf_alerts_refuse(&one, &other, 0, told);
    const char *said = json_string_value(json_object_get(json_object_get(answer, "error"), "text"));
    snprintf(text, sizeof(text), "%s", said ? said : "");
    json_decref(answer);
    json_decref(of_db2);
    return text;
}

static void what_was_hidden_is_not_applied(void **unused)
{
    (void)unused;
    assert_non_null(strstr(refusal("", "{webhook: 'http://a/(hidden)'}", NULL), "(hidden)"));
    assert_non_null(
        strstr(refusal("", "{webhook: 'http://a', header: 'K: (hidden)'}", NULL), "(hidden)"));
}

/* The first release keeps 128 bytes that it does not know, with 3 for the head of each field. */
static void an_older_node_is_spared(void **unused)
{
    (void)unused;
    char fits[256], more[256];
    snprintf(fits, sizeof(fits), "{webhook: 'http://a/%0116d'}", 0);
    snprintf(more, sizeof(more), "{webhook: 'http://a/%0117d'}", 0);
    assert_string_equal(refusal("", fits, json_object()), "");
    assert_non_null(strstr(refusal("", more, json_object()), "db2 runs an older version"));
    assert_non_null(strstr(refusal(fits, more, NULL), "db2 is down"));
    assert_string_equal(refusal("", more, json_pack("{s:b}", "alerts", 1)), "");
    assert_string_equal(refusal(more, more, NULL), "");
}

static void a_command_that_others_could_change_is_refused(void **unused)
{
    (void)unused;
    char path[] = "/tmp/holdfast-test-XXXXXX", alerts[128];
    int fd = mkstemp(path);
    assert_true(fd >= 0 && fchmod(fd, 0777) == 0 && close(fd) == 0);
    snprintf(alerts, sizeof(alerts), "{command: %s}", path);
    bool refused = strstr(refusal("", alerts, NULL), "chmod go-w") != NULL;
    bool in_force = refusal(alerts, alerts, NULL)[0] == '\0';
    unlink(path);
    assert_true(refused && in_force);
    assert_string_equal(refusal("", alerts, NULL), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(slips_are_told_and_quote_no_secret),
        cmocka_unit_test(mail_is_one_address_or_several),
        cmocka_unit_test(only_the_host_is_shown),
        cmocka_unit_test(the_routing_key_is_masked),
        cmocka_unit_test(differences_show_no_secret),
        cmocka_unit_test(what_was_hidden_is_not_applied),
        cmocka_unit_test(an_older_node_is_spared),
        cmocka_unit_test(a_command_that_others_could_change_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
