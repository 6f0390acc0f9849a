/* What replicas verify, for every kind of report that the members can send. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/certificates/verification.h"

#define GOOD "{'config': 7, 'verify': 2, 'file': 'f', 'issuer': 'aa ', 'trusted': 'cc aa '}"
#define OTHER_CA "{'config': 7, 'verify': 2, 'file': 'f', 'issuer': 'bb ', 'trusted': 'cc bb '}"
#define NO_ADDRESS "{'config': 7, 'verify': 1, 'file': 'f', 'issuer': 'aa ', 'trusted': 'cc aa '}"
#define UNVERIFIED "{'config': 7, 'verify': 0, 'file': 'f', 'rejected': true}"
#define ISSUED "{'config': 7, 'verify': 2, 'rejected': true, 'trusted': 'cc aa '}"
#define NO_TLS "{'config': 7, 'verify': 0}"
#define EXPIRING "{'config': 7, 'verify': 2, 'file': 'f', 'expires_ms': 5000}"
#define STALE "{'config': 6, 'verify': 0}"
#define OLD_GOOD "{'verify': 2, 'file': 'f', 'issuer': 'aa ', 'trusted': 'cc aa '}"

static json_t *parsed;

static struct hf_tls_view view_of(enum hf_strength minimum, const char *const *reports)
{
    struct hf_tls_view view = {.config = 7, .minimum = minimum};
    for (; reports[view.count]; view.count++) {
        char text[256];
        (void)snprintf(text, sizeof(text), "%s", reports[view.count]);
        for (char *at = text; (at = strchr(at, '\'')) != NULL;)
            *at = '"';
        json_t *report = json_loads(text, 0, NULL);
        assert_int_equal(json_array_append_new(parsed, report), 0);
        view.reports[view.count] = report;
    }
    view.complete = view.count == 3;
    return view;
}
#define VIEW(minimum, ...) view_of(HF_STRENGTH_##minimum, (const char *const[]){__VA_ARGS__, NULL})

static void expect(struct hf_tls_view view, enum hf_strength strength, enum hf_strength minimum)
{
    assert_int_equal(hf_tls_strength(&view), strength);
    assert_int_equal(hf_tls_minimum(&view), minimum);
}

/* The set of the members that would lose an election for their certificates. */
static unsigned untrusted(struct hf_tls_view view, unsigned before)
{
    unsigned set = 0;
    for (unsigned k = 0; k < view.count; k++)
        set |= (unsigned)hf_tls_is_untrusted(&view, view.reports[k], before >> k & 1) << k;
    return set;
}

static void no_report_lowers_the_minimum(void **state)
{
    static const char *const all[] = {GOOD,   OTHER_CA, NO_ADDRESS, UNVERIFIED,
                                      ISSUED, NO_TLS,   STALE,      OLD_GOOD};
    const size_t count = sizeof(all) / sizeof(all[0]);
    (void)state;
    expect(VIEW(PLAIN, GOOD, GOOD, GOOD), HF_STRENGTH_FULL, HF_STRENGTH_FULL);
    for (size_t n = 0; n < count * count * count; n++)
        expect(VIEW(FULL, all[n % count], all[n / count % count], all[n / count / count]),
               HF_STRENGTH_FULL, HF_STRENGTH_FULL);
}

static void another_authority_does_not_weaken_a_new_instance(void **state)
{
    (void)state;
    expect(VIEW(PLAIN, GOOD, GOOD, OTHER_CA), HF_STRENGTH_FULL, HF_STRENGTH_FULL);
}

static void the_weakest_member_decides_until_there_is_a_minimum(void **state)
{
    (void)state;
    expect(VIEW(PLAIN, GOOD, GOOD, NO_TLS), HF_STRENGTH_PLAIN, HF_STRENGTH_PLAIN);
    expect(VIEW(PLAIN, GOOD, GOOD, UNVERIFIED), HF_STRENGTH_ENCRYPTED, HF_STRENGTH_ENCRYPTED);
    expect(VIEW(ENCRYPTED, GOOD, NO_ADDRESS, GOOD), HF_STRENGTH_ISSUER, HF_STRENGTH_ISSUER);
}

static void a_member_that_may_rely_on_less_delays_the_minimum(void **state)
{
    (void)state;
    expect(VIEW(PLAIN, GOOD, GOOD), HF_STRENGTH_FULL, HF_STRENGTH_PLAIN);
    expect(VIEW(PLAIN, GOOD, GOOD, STALE), HF_STRENGTH_FULL, HF_STRENGTH_PLAIN);
    expect(VIEW(PLAIN, GOOD, GOOD, OLD_GOOD), HF_STRENGTH_FULL, HF_STRENGTH_PLAIN);
    expect(VIEW(PLAIN, OLD_GOOD, GOOD, OTHER_CA), HF_STRENGTH_ENCRYPTED, HF_STRENGTH_PLAIN);
}

static void a_substitute_certificate_does_not_raise_the_minimum(void **state)
{
    (void)state;
    expect(VIEW(ISSUER, ISSUED, ISSUED, ISSUED), HF_STRENGTH_FULL, HF_STRENGTH_ISSUER);
}

static void an_absent_node_does_not_revive_a_minimum(void **state)
{
    const struct hf_tls_record earlier = {7, 3, HF_STRENGTH_FULL}, now = {7, 9, HF_STRENGTH_PLAIN},
                               joined = {.config = 7};
    (void)state;
    assert_int_equal(hf_tls_merge(now, earlier).minimum, HF_STRENGTH_PLAIN);
    assert_int_equal(hf_tls_merge(earlier, now).minimum, HF_STRENGTH_PLAIN);
    assert_int_equal(hf_tls_merge(joined, earlier).minimum, HF_STRENGTH_FULL);
    assert_int_equal(hf_tls_merge(earlier, joined).minimum, HF_STRENGTH_FULL);
    assert_int_equal(hf_tls_merge((struct hf_tls_record){.config = 8}, earlier).minimum,
                     HF_STRENGTH_PLAIN);
}

static void the_primary_or_all_others_show_what_clients_accept(void **state)
{
    (void)state;
    struct hf_tls_view view = VIEW(FULL, OTHER_CA, GOOD, GOOD);
    view.primary = view.reports[1];
    assert_ptr_equal(hf_tls_find_accepted(&view, view.reports[0]), view.primary);
    assert_ptr_equal(hf_tls_find_accepted(&view, NULL), view.primary);
    assert_null(hf_tls_find_accepted(&view, view.primary));
    view.primary = view.reports[0];
    assert_ptr_equal(hf_tls_find_accepted(&view, view.primary), view.reports[2]);
}

static void only_a_member_that_is_worse_than_another_is_untrusted(void **state)
{
    (void)state;
    assert_int_equal(untrusted(VIEW(FULL, GOOD, GOOD, GOOD), 7), 0);
    assert_int_equal(untrusted(VIEW(FULL, GOOD, ISSUED, GOOD), 0), 2);
    assert_int_equal(untrusted(VIEW(FULL, GOOD, GOOD, OTHER_CA), 0), 4);
    assert_int_equal(untrusted(VIEW(FULL, NO_TLS, GOOD, NO_ADDRESS), 0), 5);
    assert_int_equal(untrusted(VIEW(FULL, ISSUED, ISSUED, ISSUED), 7), 0);
    assert_int_equal(untrusted(VIEW(PLAIN, NO_TLS, GOOD, GOOD), 0), 0);
    assert_int_equal(untrusted(VIEW(PLAIN, UNVERIFIED, OLD_GOOD, OLD_GOOD), 0), 0);
}

static void a_change_that_reaches_the_primary_first_causes_no_switchover(void **state)
{
    (void)state;
    struct hf_tls_view view = VIEW(FULL, UNVERIFIED, GOOD, GOOD);
    view.primary = view.reports[0];
    assert_int_equal(untrusted(view, 0), 0);
    assert_int_equal(untrusted(view, 1), 1);
    view = VIEW(FULL, ISSUED, EXPIRING, EXPIRING);
    view.primary = view.reports[0];
    assert_int_equal(untrusted(view, 0), 1);
    view.now_ms = 5000;
    assert_int_equal(untrusted(view, 0), 0);
}

static void the_result_survives_the_loss_of_the_primary(void **state)
{
    (void)state;
    assert_int_equal(untrusted(VIEW(FULL, GOOD, OTHER_CA), 2), 2);
    assert_int_equal(untrusted(VIEW(FULL, OTHER_CA), 1), 1);
    assert_int_equal(untrusted(VIEW(FULL, GOOD, GOOD), 2), 0);
}

static void only_a_change_of_tls_ends_the_minimum(void **state)
{
    static struct hf_instance_spec spec = {.tls.mode = HF_TLS_ON};
    (void)state;
    uint32_t config = hf_tls_config(&spec);
    spec.tls.mode = HF_TLS_REQUIRED;
    strcpy(spec.engine.settings, "work_mem = 8MB\napplication_name = ssl\nssl_ciphers = HIGH\n");
    assert_int_equal(hf_tls_config(&spec), config);
    strcpy(spec.engine.settings, "work_mem = 8MB\nssl = off\n");
    assert_int_not_equal(hf_tls_config(&spec), config);
    spec.engine.settings[0] = '\0';
    strcpy(spec.tls.certificate, "/etc/ssl/other.pem");
    assert_int_not_equal(hf_tls_config(&spec), config);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_report_lowers_the_minimum),
        cmocka_unit_test(another_authority_does_not_weaken_a_new_instance),
        cmocka_unit_test(the_weakest_member_decides_until_there_is_a_minimum),
        cmocka_unit_test(a_member_that_may_rely_on_less_delays_the_minimum),
        cmocka_unit_test(a_substitute_certificate_does_not_raise_the_minimum),
        cmocka_unit_test(an_absent_node_does_not_revive_a_minimum),
        cmocka_unit_test(the_primary_or_all_others_show_what_clients_accept),
        cmocka_unit_test(only_a_member_that_is_worse_than_another_is_untrusted),
        cmocka_unit_test(a_change_that_reaches_the_primary_first_causes_no_switchover),
        cmocka_unit_test(the_result_survives_the_loss_of_the_primary),
        cmocka_unit_test(only_a_change_of_tls_ends_the_minimum),
    };
    json_auto_t *all = json_array();
    parsed = all;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
