/* replicas.site with `storage: replicated`: what is refused, and what a change needs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"

#define LOGIN "credentials: /etc/login, "

static struct hf_spec spec, next;
static struct hf_config_errors errors;

static int parse(const char *type, const char *replicas, struct hf_spec *ret)
{
    char text[1024];
    (void)snprintf(text, sizeof(text),
                   "cluster: prod\n"
                   "nodes: {db1: {public: 10.0.1.11}, db2: {public: 10.0.1.12}}\n"
                   "instances:\n"
                   "  orders:\n"
                   "    engine: {type: %s, data: /var/lib/orders}\n"
                   "    storage: replicated\n"
                   "    address: 10.0.1.100\n"
                   "    replicas: {%s}\n",
                   type, replicas);
    return hf_config_parse("cluster.yaml", text, strlen(text), NULL, ret, &errors);
}

static void mistakes_are_refused(void **unused)
{
    static const char *const cases[][2] = {
        {"site: 10.9.0.1", "requires replicas.credentials"},
        {LOGIN "site: [10.9.0.1, 10.9.0.2, 10.9.0.1]", "10.9.0.1 twice"},
        {LOGIN "site: ['fd00::1', 'FD00:0::1']", "twice"},
        {LOGIN "site: [10.9.0.1, 10.0.1.12]", "node db2 of this cluster"},
        {LOGIN "site: [10.9.0.1, 10.0.1.100]", "own address"},
        {LOGIN "site: []", "empty list"},
        {LOGIN "follows_site: true", "replicas.follows_site requires replicas.site"},
        {LOGIN "site_port: 5433", "replicas.site_port requires replicas.site"},
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        assert_int_not_equal(parse("postgresql", cases[k][0], &spec), 0);
        if (!strstr(errors.items[0].text, cases[k][1]))
            fail_msg("%s: %s", cases[k][0], errors.items[0].text);
    }
    assert_int_not_equal(parse("mariadb", LOGIN "site: 10.9.0.1", &spec), 0);
    assert_non_null(strstr(errors.items[0].text, "site"));
}

static void count_live_change(const struct hf_config_change *change, void *user)
{
    assert_int_equal(change->effect, HF_EFFECT_NONE);
    ++*(unsigned *)user;
}

static void changing_the_site_restarts_nothing(void **unused)
{
    unsigned changes = 0;
    (void)unused;
    assert_int_equal(parse("postgresql", LOGIN "site: 10.9.0.1", &spec), 0);
    assert_int_equal(parse("postgresql",
                           "credentials: /etc/new, site: [10.9.0.1, 10.9.0.2], site_port: 5433",
                           &next),
                     0);
    assert_int_equal(hf_config_diff(&spec, &next, count_live_change, &changes), 0);
    assert_int_equal(changes, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(mistakes_are_refused),
        cmocka_unit_test(changing_the_site_restarts_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
